//! Chooses the HTTP proxy for connections to the cluster, by kubectl's rules.

use anyhow::{Context as _, Result};
use axum::http::Uri;
use hyper_util::client::proxy::matcher::Matcher;
use kube::config::Kubeconfig;

/// The proxy for connections to a cluster: the one in the kubeconfig, or else the one in the environment, unless `NO_PROXY` excludes the
/// cluster.
pub fn proxy(
    cluster: &Uri,
    own: Option<String>,
    variable: impl Fn(&str) -> Option<String>,
) -> Result<Option<Uri>> {
    let variable = |name: &str| {
        let found = variable(name).filter(|value| !value.is_empty());
        found.or_else(|| variable(&name.to_lowercase()))
    };
    let of_environment = || {
        let is_encrypted = cluster.scheme_str() == Some("https");
        let proxy = variable(if is_encrypted { "HTTPS_PROXY" } else { "HTTP_PROXY" })?;
        let exceptions = variable("NO_PROXY").unwrap_or_default();
        let rules = Matcher::builder().all(&proxy).no(exceptions).build();
        let is_meant = !cluster.host().is_some_and(is_this_machine) && rules.intercept(cluster).is_some();
        is_meant.then_some(proxy)
    };
    let proxy = own.filter(|own| !own.is_empty()).or_else(of_environment);
    let parse = |proxy: String| {
        let scheme = if proxy.contains("://") { "" } else { "http://" };
        // The message does not quote the proxy, because it may contain a password.
        format!("{scheme}{proxy}")
            .parse()
            .context("the proxy's address is not a URL")
    };
    proxy.map(parse).transpose()
}

/// The `proxy-url` in the kubeconfig for the cluster of a context.
pub fn own_proxy(kubeconfig: &Kubeconfig, context: Option<&String>) -> Option<String> {
    let context = context.or(kubeconfig.current_context.as_ref())?;
    let mut contexts = kubeconfig.contexts.iter();
    let context = contexts.find(|named| named.name == *context)?.context.as_ref()?;
    let mut clusters = kubeconfig.clusters.iter();
    let cluster = clusters.find(|named| named.name == context.cluster)?;
    cluster.cluster.as_ref()?.proxy_url.clone()
}

/// Whether a host is this machine, for which no proxy is used.
pub fn is_this_machine(host: &str) -> bool {
    let address = host.trim_matches(['[', ']']).parse::<std::net::IpAddr>();
    host == "localhost" || address.is_ok_and(|address| address.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_proxy_is_the_same_as_for_kubectl() {
        let (https, http) = (
            ("HTTPS_PROXY", "http://ann:pw@one:1"),
            ("HTTP_PROXY", "http://two:2"),
        );
        let no = |exceptions| ("NO_PROXY", exceptions);
        let (one, two, three) = (
            Some("http://ann:pw@one:1/"),
            Some("http://two:2/"),
            Some("http://three:3/"),
        );
        let lower = ("https_proxy", "three:3");
        let far = "https://far.example:6443";
        let table = [
            (far, None, vec![], None),
            (far, None, vec![https, http], one),
            ("http://far.example:8080", None, vec![https, http], two),
            (far, None, vec![lower], three),
            (far, None, vec![https, lower], one),
            (far, None, vec![("ALL_PROXY", "socks5://one:1")], None),
            // The exceptions are about the cluster, not about the proxy.
            (far, None, vec![https, no("10.0.0.0/8,.example")], None),
            ("https://10.1.2.3:6443", None, vec![https, no("10.0.0.0/8")], None),
            (far, None, vec![https, no("one")], one),
            ("https://127.0.0.1:6443", None, vec![https], None),
            ("https://localhost:6443", None, vec![https], None),
            ("https://[::1]:6443", None, vec![https], None),
            (
                far,
                Some("http://own:4"),
                vec![https, no("*")],
                Some("http://own:4/"),
            ),
            (far, Some(""), vec![https], one),
        ];
        for (cluster, own, variables, expected) in table {
            let variable = |name: &str| {
                let found = variables.iter().find(|(known, _)| *known == name);
                found.map(|(_, value)| value.to_string())
            };
            let found = proxy(&cluster.parse().unwrap(), own.map(str::to_owned), variable).unwrap();
            let found = found.map(|proxy| proxy.to_string());
            assert_eq!(found.as_deref(), expected, "{cluster} {variables:?}");
        }
    }

    #[test]
    fn a_cluster_may_have_a_proxy_of_its_own() {
        let kubeconfig = Kubeconfig::from_yaml(
            "{current-context: far, clusters: [{name: c, cluster: {server: 'https://c', proxy-url: 'http://own:4'}}],
              contexts: [{name: far, context: {cluster: c, user: u}}, {name: near, context: {cluster: d, user: u}}]}",
        );
        let kubeconfig = kubeconfig.unwrap();
        assert_eq!(own_proxy(&kubeconfig, None).as_deref(), Some("http://own:4"));
        assert_eq!(own_proxy(&kubeconfig, Some(&"near".to_owned())), None);
    }
}
