//! Lets the containers of tasks resolve the cluster's names (`slaves.clusterDns`).

/// The options of `docker run` that give a container the name servers and search domains of this `resolv.conf`. They contain nothing that
/// a shell interprets.
pub fn docker_options(resolv_conf: &str) -> Vec<String> {
    let is_plain = |word: &&str| {
        word.chars()
            .all(|c| c.is_ascii_alphanumeric() || ".-_:".contains(c))
    };
    let mut options = Vec::new();
    for line in resolv_conf.lines() {
        let mut words = line.split_whitespace().take_while(is_plain);
        let option = match words.next() {
            Some("nameserver") => "dns",
            Some("search") => "dns-search",
            _ => continue,
        };
        options.extend(words.map(|value| format!("--{option}={value}")));
    }
    // As in a pod. The slave's own pod has 1, with which musl would not search for `hello.mesoscloud`. Clients of 2016 know only this name
    // of the option.
    options.push("--dns-opt=ndots:5".to_owned());
    options
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_container_gets_the_resolver_of_a_pod() {
        let file = "# by the kubelet\nsearch blue.svc.cluster.local svc.cluster.local $(reboot)\nnameserver 10.96.0.10 # dns\noptions ndots:1\n";
        assert_eq!(
            docker_options(file).join(" "),
            "--dns-search=blue.svc.cluster.local --dns-search=svc.cluster.local --dns=10.96.0.10 --dns-opt=ndots:5"
        );
    }
}
