//! The steps by which a Service follows its app.

use k8s_openapi::jiff::SignedDuration;
use serde_json::{Value, from_value, json};

use super::*;

/// An app with two instances, its cloud, and the Service as the plans have left it.
struct World {
    cloud: MesosCloud,
    app: MarathonApp,
    live: Option<Service>,
    now: Timestamp,
}

impl World {
    fn new() -> Self {
        let object = |kind, spec: Value| {
            let metadata = json!({"name": "web", "namespace": "shop", "uid": "1"});
            json!({"apiVersion": "mesoscloud.io/v1alpha1", "kind": kind, "metadata": metadata, "spec": spec})
        };
        let app =
            json!({"id": "web", "instances": 2, "container": {"portMappings": [{"containerPort": 80}]}});
        let spec = json!({"cloudRef": {"name": "web"}, "service": {}, "app": app});
        Self {
            cloud: from_value(object("MesosCloud", json!({}))).unwrap(),
            app: from_value(object("MarathonApp", spec)).unwrap(),
            live: None,
            now: Timestamp::UNIX_EPOCH,
        }
    }

    /// Plans six seconds later. Returns the reason, and where the Service leads then.
    fn step(&mut self, proxy: Proxy<'_>, deployment: Option<&Deployment>) -> String {
        self.now += SignedDuration::from_secs(6);
        let (cloud, app, live, now) = (&self.cloud, &self.app, self.live.as_ref(), self.now);
        let plan = plan(&Situation {
            cloud,
            app,
            proxy,
            live,
            deployment: deployment.cloned().map(Pods::from).as_ref(),
            now,
        });
        if let Some(wanted) = plan.service {
            self.live = from_value(wanted.manifest(cloud, Some(app))).unwrap();
        }
        let leads = self.live.as_ref().map(Wanted::of).map(|live| {
            let (to, owned) = (
                json!(live.ports[0].target_port),
                if live.is_owned { "" } else { " free" },
            );
            format!(" {}:{to}{owned}", live.selector.values().next().unwrap())
        });
        format!(
            "{}{}",
            plan.address.map_or("none", |address| address.condition.reason),
            leads.unwrap_or_default()
        )
    }

    fn aim_at(&mut self, target: ServiceTarget) {
        self.app.spec.service.as_mut().unwrap().target = target;
    }
}

fn routes(tasks: usize) -> AppRoutes {
    AppRoutes {
        ports: [(0, 10000)].into(),
        tasks,
        ..AppRoutes::default()
    }
}

fn deployment(available: i32, port: i32) -> Deployment {
    let pod = json!({"spec": {"containers": [{"name": "app", "ports": [{"containerPort": port}]}]}});
    let spec = json!({"replicas": 2, "selector": {"matchLabels": {"name": "pods"}}, "template": pod});
    from_value(json!({"metadata": {}, "spec": spec, "status": {"availableReplicas": available}})).unwrap()
}

#[test]
fn a_service_leads_only_to_a_port_that_its_app_has() {
    let (mut world, served) = (World::new(), routes(2));
    let refused = AppRoutes {
        refusals: vec!["taken".to_owned()],
        ..AppRoutes::default()
    };
    for (proxy, expected) in [
        (Proxy::Absent, "NoAppsProxy"),
        (Proxy::Unknown, r#"NotRouted web-apps-proxy:"none""#),
        (Proxy::Serves(Some(&served)), "Routed web-apps-proxy:10000"),
        (Proxy::Unknown, "NotRouted web-apps-proxy:10000"),
        (Proxy::Serves(None), r#"NotRouted web-apps-proxy:"none""#),
        (Proxy::Serves(Some(&served)), "Routed web-apps-proxy:10000"),
        (
            Proxy::Serves(Some(&refused)),
            r#"RouteRefused web-apps-proxy:"none""#,
        ),
    ] {
        assert_eq!(world.step(proxy, None), expected, "{proxy:?}");
    }
}

#[test]
fn a_service_port_keeps_its_target_while_the_proxy_has_another_order() {
    let mut world = World::new();
    world.app.spec.app["container"]["portMappings"] = json!([{"servicePort": 81}, {"servicePort": 80}]);
    for ports in [[(0, 80), (1, 81)], [(0, 81), (1, 80)]] {
        let served = AppRoutes {
            ports: ports.into(),
            ..routes(2)
        };
        assert_eq!(
            world.step(Proxy::Serves(Some(&served)), None),
            "Routed web-apps-proxy:81"
        );
    }
}

#[test]
fn a_service_passes_only_to_a_target_that_is_ready() {
    use ServiceTarget::{Deployment, Marathon};
    let mut world = World::new();
    for (target, tasks, found, expected) in [
        (Marathon, 2, None, "Routed web-apps-proxy:10000"),
        (Deployment, 2, None, "Switching web-apps-proxy:10000"),
        (Deployment, 2, Some((1, 80)), "Switching web-apps-proxy:10000"),
        (Deployment, 2, Some((2, 81)), "Switching web-apps-proxy:10000"),
        (Deployment, 2, Some((2, 80)), "Switching pods:80 free"),
        (Deployment, 2, None, "Switching pods:80 free"),
        (Deployment, 0, None, "HandedOver pods:80 free"),
        (Marathon, 1, None, "Switching pods:80 free"),
        (Marathon, 2, None, "Switching web-apps-proxy:10000"),
        (Marathon, 2, None, "Switching web-apps-proxy:10000"),
        (Marathon, 2, None, "Routed web-apps-proxy:10000"),
    ] {
        world.aim_at(target);
        let found = found.map(|(available, port)| deployment(available, port));
        let found = world.step(Proxy::Serves(Some(&routes(tasks))), found.as_ref());
        assert_eq!(found, expected, "{target:?} {tasks}");
    }
}

#[test]
fn a_service_that_somebody_has_pointed_elsewhere_is_left_to_them() {
    let (mut world, served) = (World::new(), routes(2));
    world.step(Proxy::Serves(Some(&served)), None);
    let spec = world.live.as_mut().unwrap().spec.as_mut().unwrap();
    spec.selector = Some([("name".to_owned(), "theirs".to_owned())].into());
    assert_eq!(
        world.step(Proxy::Serves(Some(&served)), None),
        "ServiceTaken theirs:10000 free"
    );
}

#[test]
fn an_app_cannot_have_the_name_of_the_service_with_all_ports() {
    let mut world = World::new();
    world.app.metadata.name = Some("web-apps".to_owned());
    assert_eq!(world.step(Proxy::Serves(Some(&routes(2))), None), "ServiceTaken");
}

#[test]
fn an_app_whose_ports_are_all_disabled_waits_for_nothing() {
    let (mut world, disabled) = (World::new(), AppRoutes::default());
    let proxy = Proxy::Serves(Some(&disabled));
    assert_eq!(world.step(proxy, None), r#"RouteRefused web-apps-proxy:"none""#);
    (world.app.spec.service, world.live) = (None, None);
    assert_eq!(world.step(proxy, None), "none");
}
