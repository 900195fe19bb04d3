//! The names of apps in Kubernetes.

use std::collections::BTreeSet;

use kube::ResourceExt;
use mesoscloud_common::app::service::{LONGEST_NAME, service_name};

use super::apps::App;

/// Chooses the names of apps in Kubernetes.
#[derive(Debug, Default)]
pub struct Names {
    taken: BTreeSet<String>,
    /// The names of MarathonApps that no app has been given yet. Files can have several of one name, in different namespaces.
    reserved: BTreeSet<String>,
}

impl Names {
    /// For these apps. Apps with a MarathonApp keep its name; the others get names that are not `taken`.
    pub fn new(apps: &[App], taken: impl IntoIterator<Item = String>) -> Self {
        let declared = apps.iter().filter_map(|app| app.declared.as_ref());
        let reserved: BTreeSet<_> = declared.map(ResourceExt::name_any).collect();
        let taken = reserved.iter().cloned().chain(taken).collect();
        Self { taken, reserved }
    }

    /// The name of an app's MarathonApp.
    pub fn of(&mut self, app: &App) -> String {
        let own = app
            .declared
            .as_ref()
            .and_then(|declared| self.reserved.take(&declared.name_any()));
        own.unwrap_or_else(|| self.unused(app.id()))
    }

    /// The name of an app's Service, for which stricter rules apply than for a MarathonApp.
    pub fn of_service(&mut self, app: &App) -> String {
        let name = self.of(app);
        let is_valid = name == service_name(&name, LONGEST_NAME);
        if is_valid { name } else { self.unused(&name) }
    }

    /// A name that is not in use yet and is also valid for a Service: `/shop/Web.v2` becomes `shop-web-v2`.
    fn unused(&mut self, id: &str) -> String {
        let cut = |length| service_name(id, length);
        let mut free = cut(LONGEST_NAME);
        let mut number = 1;
        while !self.taken.insert(free.clone()) {
            number += 1;
            let end = format!("-{number}");
            free = cut(LONGEST_NAME - end.len()) + &end;
        }
        free
    }
}

#[cfg(test)]
mod tests {
    use mesoscloud_crds::MarathonApp;
    use mesoscloud_support::objects::{declared_app, typed};
    use serde_json::json;

    use super::*;
    use crate::marathon::apps::read;

    #[test]
    fn each_app_has_a_name_of_its_own() {
        let mut names = Names::default();
        let free = ["/shop/web", "/shop-Web", "/shop/web-2", "/2048"].map(|id| names.unused(id));
        assert_eq!(free, ["shop-web", "shop-web-2", "shop-web-2-2", "app-2048"]);
        let long = "x".repeat(80);
        for _ in 0..2 {
            assert_eq!(names.unused(&long).len(), LONGEST_NAME);
        }
    }

    /// The MarathonApp of this name, with the app `front`.
    fn marathon_app(name: &str) -> MarathonApp {
        typed(declared_app(name, "blue", json!({"id": "front/"})))
    }

    #[test]
    fn an_app_keeps_the_name_of_its_marathon_app() {
        let shown = json!({"apps": [{"id": "/shop"}, {"id": "/front"}]});
        let apps = read(shown, &[marathon_app("shop")]).unwrap();
        let mut names = Names::new(&apps, ["shop-2".to_owned()]);
        let named: Vec<_> = apps.iter().map(|app| (app.id(), names.of(app))).collect();
        let expected = [("/front", "shop"), ("/shop", "shop-3")];
        assert_eq!(named, expected.map(|(id, name)| (id, name.to_owned())));
    }

    #[test]
    fn a_service_has_a_name_that_kubernetes_accepts() {
        let app = |name: &str| App {
            shown: json!({"id": "/front"}),
            declared: Some(marathon_app(name)),
        };
        let apps = ["shop.web", "shop-web", "2048", "shop-web", "a/b"].map(app);
        let mut names = Names::new(&apps, []);
        let named = apps.each_ref().map(|app| names.of_service(app));
        assert_eq!(named, ["shop-web-2", "shop-web", "app-2048", "front", "a-b"]);
    }
}
