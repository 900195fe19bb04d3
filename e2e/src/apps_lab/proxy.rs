//! What only the apps proxy needs of a [`ProxyPod`].

use mesoscloud_common::app::routes::AppRoutes;
use mesoscloud_sidecars::haproxy::{self, Access, AppsSettings, Following, Kind, Server};
use mesoscloud_sidecars::proxy_agent::Secrets;
use mesoscloud_support::http::raw::Client;

use crate::proxy_pod::ProxyPod;

impl ProxyPod {
    /// Starts a proxy in front of the Marathon at this address, and waits until it serves the apps.
    pub async fn for_apps(settings: AppsSettings, address: &str) -> Self {
        let (name, address) = ("marathon-0".to_owned(), address.to_owned());
        let following = Following {
            place: None,
            hold_timeout_ms: 5000,
        };
        let config = haproxy::config(
            Kind::Apps,
            &[Server { name, address }],
            None,
            following,
            Access::default(),
            None,
        );
        let config = haproxy::apps::config(config.state, settings);
        let mut proxy = Self::new(Secrets::default());
        proxy.write_settings(proxy.localize(Kind::Apps, config));
        proxy.start_agent();
        proxy.start_haproxy().await;
        proxy
            .wait_until("the apps are served", async || proxy.status.routes().is_some())
            .await;
        proxy
    }

    /// Waits until the agent reports routes of this app that are as `expected`, and returns them.
    pub async fn routes(&self, id: &str, expected: impl Fn(&AppRoutes) -> bool) -> AppRoutes {
        let routes = || self.status.routes()?.apps.remove(id).filter(&expected);
        self.wait_until(&format!("{id} has its routes"), async || routes().is_some())
            .await;
        routes().unwrap()
    }

    /// Waits until these tasks, and no others, respond at a service port.
    pub async fn wait_until_served_by(&self, port: u16, expected: &str) {
        self.wait_until(&format!("{expected} responds"), async || {
            self.responders(port).await == expected
        })
        .await;
    }

    /// The names of the tasks that respond to some connections.
    pub async fn responders(&self, port: u16) -> String {
        let mut names = std::collections::BTreeSet::new();
        for _ in 0..6 {
            names.insert(
                Client::new(port)
                    .get("any", "/")
                    .await
                    .unwrap_or_else(|error| error),
            );
        }
        Vec::from_iter(names).join(" ")
    }
}
