//! The Kubernetes objects of a cloud: itself, its MarathonApps, the ConfigMaps and Secrets that they refer to, and the Roles that let
//! the operator read those Secrets.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result};
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::api::rbac::v1::{Role, RoleBinding};
use kube::api::{ApiResource, DynamicObject, ListParams, PostParams};
use kube::core::GroupVersionKind;
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_common::cloud::names::MANAGER;
use mesoscloud_common::cloud::names::PAUSED_ANNOTATION;
use mesoscloud_crds::named_objects::{SECRET, named_by};
use mesoscloud_crds::{MarathonApp, MesosCloud};
use serde_json::{Value, json};

use super::archive::Archive;
use super::mark::RESTORING;
use crate::cluster::cloud::Cloud;
use crate::output::json::fields;
use crate::output::text::{counted, escaped};

/// Annotation in which kubectl keeps another copy of the object.
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// The objects of a cloud, and the names of the Secrets that are not among them.
pub async fn collect(cloud: &Cloud, with_secrets: bool) -> Result<(Vec<Value>, Vec<String>)> {
    let (name, namespace) = (cloud.object.name_any(), cloud.object.namespace());
    let namespace = namespace.unwrap_or_default();
    // The Rust types lack the fields of later releases.
    let of_kind = |kind| Api::<DynamicObject>::namespaced_with(cloud.client.clone(), &namespace, &kind);
    let own = of_kind(ApiResource::erase::<MesosCloud>(&())).get(&name).await?;
    let mut apps = of_kind(ApiResource::erase::<MarathonApp>(&()))
        .list(&ListParams::default())
        .await?
        .items;
    apps.retain(|app| app.data["spec"]["cloudRef"]["name"] == name.as_str());

    let named = apps
        .iter()
        .chain([&own])
        .flat_map(|object| named_by(&json!(object)));
    let named: BTreeSet<_> = named.collect();
    let (mut objects, mut left_out) = (vec![cleaned(json!(own))], Vec::new());
    if apps
        .iter()
        .flat_map(|app| named_by(&json!(app)))
        .any(|(kind, _)| kind == SECRET)
    {
        objects.extend(permissions(cloud).await?.into_iter().map(cleaned));
    }
    for (kind, name) in named {
        if kind == SECRET && !with_secrets {
            left_out.push(name);
            continue;
        }
        let of_it = of_kind(ApiResource::from_gvk(&GroupVersionKind::gvk("", "v1", kind)));
        let found = of_it.get_opt(&name).await;
        let found = found.with_context(|| format!("{kind} {name} cannot be read"))?;
        // One that does not exist may be optional.
        objects.extend(found.map(|found| cleaned(json!(found))));
    }
    objects.extend(apps.into_iter().map(|app| cleaned(json!(app))));
    Ok((objects, left_out))
}

/// The Roles that let the operator read Secrets, and their bindings.
async fn permissions(cloud: &Cloud) -> Result<Vec<Value>> {
    let everything = ListParams::default();
    let (roles, bindings) = (cloud.api::<Role>(), cloud.api::<RoleBinding>());
    let (roles, bindings) = match tokio::try_join!(roles.list(&everything), bindings.list(&everything)) {
        Err(kube::Error::Api(status)) if status.code == 403 => {
            eprintln!(
                "warning: the Roles that let the operator read Secrets are not saved, because this account may not list Roles"
            );
            return Ok(Vec::new());
        }
        listed => listed?,
    };
    let mut found = Vec::new();
    for role in roles {
        let mut resources = role
            .rules
            .iter()
            .flatten()
            .flat_map(|rule| rule.resources.iter().flatten());
        let binds_operator = |binding: &&RoleBinding| {
            let mut subjects = binding.subjects.iter().flatten();
            (binding.role_ref.kind == "Role" && binding.role_ref.name == role.name_any())
                && subjects.any(|subject| subject.kind == "ServiceAccount" && subject.name == MANAGER)
        };
        let bindings: Vec<_> = bindings
            .iter()
            .filter(binds_operator)
            .map(|binding| json!(binding))
            .collect();
        if !bindings.is_empty() && resources.any(|resource| resource == "secrets") {
            found.push(json!(role));
            found.extend(bindings);
        }
    }
    Ok(found)
}

/// An object as somebody would write it, without its namespace and what the cluster adds.
fn cleaned(mut object: Value) -> Value {
    let mut metadata = json!({"name": object["metadata"]["name"]});
    for field in ["labels", "annotations"] {
        let mut entries = object["metadata"][field].take();
        if let Some(entries) = entries.as_object_mut() {
            entries.retain(|name, _| ![LAST_APPLIED, PAUSED_ANNOTATION, RESTORING].contains(&name.as_str()));
        }
        if fields(&entries).next().is_some() {
            metadata[field] = entries;
        }
    }
    object["metadata"] = metadata;
    if let Some(object) = object.as_object_mut() {
        object.remove("status");
    }
    object
}

/// The archive's objects that the namespace lacks, for a cloud that may have another name now. Those that exist stay as they are.
pub async fn missing(client: &Client, cloud: &MesosCloud, archive: &Archive) -> Result<Vec<DynamicObject>> {
    let (name, mut missing) = (cloud.name_any(), Vec::new());
    let apps = ApiResource::erase::<MarathonApp>(&());
    let apps = Api::<DynamicObject>::default_namespaced_with(client.clone(), &apps);
    let apps = apps.list(&ListParams::default()).await?.items;
    let apps: BTreeMap<_, _> = apps
        .iter()
        .map(|app| (app.name_any(), &app.data["spec"]))
        .collect();
    let own = apps
        .values()
        .filter(|spec| spec["cloudRef"]["name"] == name.as_str());
    let declared: BTreeSet<_> = own.map(|spec| app_id(spec["app"].get("id"))).collect();
    for object in &archive.objects {
        let mut object: DynamicObject = serde_json::from_value(object.clone())?;
        if is_app(&object) {
            object.data["spec"]["cloudRef"]["name"] = json!(name);
            // The original of a copy in the same namespace keeps its names.
            if apps
                .get(&object.name_any())
                .is_some_and(|spec| spec["cloudRef"]["name"] != name.as_str())
            {
                object.metadata.name = Some(format!("{name}-{}", object.name_any()));
            }
            // One that was renamed since still declares the app.
            if !apps.contains_key(&object.name_any())
                && !declared.contains(&app_id(object.data["spec"]["app"].get("id")))
            {
                missing.push(object);
            }
            continue;
        }
        if kind(&object) == "MesosCloud" {
            object.metadata.name = Some(name.clone());
        }
        match api_of(client, &object)?.get_opt(&object.name_any()).await {
            Ok(Some(_)) => {}
            Ok(None) => missing.push(object),
            // Creating it will tell.
            Err(kube::Error::Api(status)) if status.code == 403 => missing.push(object),
            Err(error) => return Err(error).context(format!("{} cannot be read", title(&object))),
        }
    }
    // Then a cloud that exists has everything that it needs, also after an interruption.
    missing.sort_by_key(|object| (is_app(object), kind(object) == "MesosCloud"));
    Ok(missing)
}

/// Those of these objects that belong to one app.
pub fn of_app(mut objects: Vec<DynamicObject>, id: &str) -> Vec<DynamicObject> {
    let declares =
        |object: &DynamicObject| is_app(object) && app_id(object.data["spec"]["app"].get("id")) == id;
    let named: BTreeSet<_> = objects
        .iter()
        .filter(|object| declares(object))
        .flat_map(|app| named_by(&app.data))
        .collect();
    objects.retain(|object| {
        declares(object)
            || named
                .iter()
                .any(|(of, name)| *of == kind(object) && *name == object.name_any())
    });
    objects
}

/// The Secrets that the archive's objects name, and that neither it nor the namespace has.
pub async fn missing_secrets(client: &Client, archive: &Archive) -> Vec<String> {
    let secrets = Api::<Secret>::default_namespaced(client.clone());
    let named: BTreeSet<_> = archive.objects.iter().flat_map(named_by).collect();
    let mut missing = Vec::new();
    for (_, name) in named.into_iter().filter(|(kind, _)| *kind == SECRET) {
        let is_archived =
            |object: &Value| object["kind"] == SECRET && object["metadata"]["name"] == name.as_str();
        if !archive.objects.iter().any(is_archived) && matches!(secrets.get_opt(&name).await, Ok(None)) {
            missing.push(name);
        }
    }
    missing
}

/// Creates objects, unless they exist by now.
pub async fn create(client: &Client, objects: &[DynamicObject]) -> Result<()> {
    let mut created = 0;
    for object in objects {
        match api_of(client, object)?
            .create(&PostParams::default(), object)
            .await
        {
            Ok(_) => created += 1,
            Err(kube::Error::Api(status)) if status.is_already_exists() => {}
            // Only the apps with Secrets need them, and their conditions say so too.
            Err(kube::Error::Api(status)) if status.code == 403 && kind(object).starts_with("Role") => {
                let warning = format!(
                    "warning: ask an administrator to create the {}: {}",
                    title(object),
                    status.message
                );
                eprintln!("{}", escaped(&warning));
            }
            Err(error) => return Err(error).context(format!("{} cannot be created", title(object))),
        }
    }
    if created > 0 {
        println!("created {} in Kubernetes", counted(created, "object"));
    }
    Ok(())
}

fn api_of(client: &Client, object: &DynamicObject) -> Result<Api<DynamicObject>> {
    let types = object.types.clone().unwrap_or_default();
    let kind = GroupVersionKind::try_from(&types).with_context(|| title(object))?;
    Ok(Api::default_namespaced_with(
        client.clone(),
        &ApiResource::from_gvk(&kind),
    ))
}

fn kind(object: &DynamicObject) -> &str {
    object.types.as_ref().map_or("", |types| &types.kind)
}

/// Whether it is a MarathonApp.
pub fn is_app(object: &DynamicObject) -> bool {
    kind(object) == "MarathonApp"
}

/// Its kind and its name.
pub fn title(object: &DynamicObject) -> String {
    format!("{} {}", kind(object), object.name_any())
}

/// The absolute id in the field `id` of an app.
fn app_id(id: Option<&Value>) -> String {
    format!(
        "/{}",
        id.and_then(Value::as_str).unwrap_or_default().trim_matches('/')
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn objects_can_be_applied_again() {
        let object = json!({
            "apiVersion": "v1", "kind": "ConfigMap", "data": {"a": "b"}, "status": {},
            "metadata": {
                "name": "rules", "namespace": "shop", "uid": "1", "resourceVersion": "2", "labels": {"team": "shop"},
                "annotations": {LAST_APPLIED: "{}", PAUSED_ANNOTATION: "true"},
            },
        });
        let expected = json!({
            "apiVersion": "v1", "kind": "ConfigMap", "data": {"a": "b"},
            "metadata": {"name": "rules", "labels": {"team": "shop"}},
        });
        assert_eq!(cleaned(object), expected);
    }
}
