use mesoscloud_marathon_api::ports::{PortFields, fixed};
use serde_json::{Value, json};

use crate::{definition, put};

#[test]
fn the_lenient_reader_finds_the_ports_that_marathon_gives_an_app() {
    let mappings =
        json!([{"containerPort": 80, "servicePort": 10080}, {"containerPort": 53, "hostPort": 31053}]);
    let docker = |network: &str| json!({"image": "a", "network": network, "portMappings": mappings});
    let networks = [
        json!({}),
        json!({"container": {"docker": {"image": "a"}}}),
        json!({"container": {"docker": docker("BRIDGE")}}),
        json!({"container": {"docker": docker("HOST")}}),
        json!({"container": {"docker": docker("USER")}, "ipAddress": {"networkName": "n"}}),
        json!({"container": {"docker": {"image": "a"}, "portMappings": mappings}, "networks": [{"mode": "container/bridge"}]}),
        json!({"ipAddress": {"networkName": "n", "discovery": {"ports": [{"number": 80, "name": "a", "protocol": "tcp"}]}}}),
    ];
    let lists = [
        ("labels", json!({})),
        ("ports", json!([])),
        ("ports", json!([0, 81])),
        ("portDefinitions", json!([])),
        ("portDefinitions", json!([{"port": 82}, {"port": 0}])),
    ];
    let read = |app: &Value| -> Vec<_> {
        let fields = PortFields::of(app);
        let ports = fields.declared().chain(fields.default_port());
        ports
            .map(|port| (port.service_port(), port.container_port))
            .collect()
    };
    let mut accepted = 0;
    for (network, (field, list)) in networks
        .iter()
        .flat_map(|it| lists.iter().map(move |list| (it, list)))
    {
        let mut written = definition(network);
        written[field] = list.clone();
        let Ok(app) = put(None, &written) else { continue };
        let ports = app.ports().into_iter();
        let ports: Vec<_> = ports
            .map(|port| (fixed(Some(port.service.into())), port.container.map(u64::from)))
            .collect();
        assert_eq!(read(&written), ports, "{written}");
        assert_eq!(read(&json!(app)), ports, "the response for {written}");
        accepted += 1;
    }
    assert!(accepted >= 20, "Marathon accepts only {accepted} of the apps");
}
