//! What `export` and `convert` make of files that people have: a table of files, command and result.

use std::fs;

use tempfile::TempDir;

use super::cluster::run_in;
use super::told;

pub const CONVERT: &[&str] = &["convert", "--from", "apps"];
pub const EXPORT: &[&str] = &["export", "--cloud", "cloud", "--from", "apps"];
const TO_FOLDERS: &[&str] = &["convert", "--from", "apps", "--to", "k8s", "--secrets", "secrets"];

/// Files, a command, and words that are in what it prints. Words after `!` are not.
pub type Case = (
    &'static [(&'static str, &'static str)],
    &'static [&'static str],
    &'static [&'static str],
);

/// A folder with these files below `apps`.
pub fn folder(files: &[(&str, &str)]) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = folder.path().join("apps").join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    folder
}

/// Runs a command for each case, and looks for the words on both outputs.
pub async fn check(cases: &[Case]) {
    for (files, arguments, words) in cases {
        let folder = folder(files);
        let output = run_in(folder.path(), arguments).await;
        let printed = String::from_utf8(output.stdout.clone()).unwrap() + &told(&output);
        for word in *words {
            let is_there = word
                .strip_prefix('!')
                .map_or_else(|| printed.contains(word), |word| !printed.contains(word));
            assert!(is_there, "{arguments:?} {files:?}\n{word:?} in:\n{printed}");
        }
    }
}

#[tokio::test]
async fn apps_run_on_kubernetes_as_in_marathon() {
    const PORTS: &str = r#"{"id": "/mill", "args": ["grind"], "instances": "2", "container": {"docker": {"image": "mill:1"},
        "portMappings": [{"containerPort": 8080.0, "name": "admin"}]}, "healthChecks": [{"protocol": "MESOS_HTTP", "intervalSeconds": 7.0}]}"#;
    const SHOP: &str = r#"{"id": "/shop", "apps": [
        {"id": "till", "env": {"STORE": "postgres://store.shop.marathon.mesos:31007/x"}, "container": {"docker": {"image": "till:1"}}},
        {"id": "store", "container": {"docker": {"image": "store:1", "network": "BRIDGE", "portMappings": [{"containerPort": 5432, "hostPort": 31007}]}}}
    ]}"#;
    const WITHOUT_IMAGE: &str = r#"[{"id": "/db", "cmd": "x"}, {"id": "/web", "env": {"DB": "db.marathon.mesos"}, "container": {"docker": {"image": "web:1"}}}]"#;
    const LABELS: &str = "id: /mill\nlabels: {traefik.frontend.rule: 'Host:mill.example', release: 1.20}\nenv: {LEVEL: 0.50}\ncontainer: {docker: {image: 'mill:1'}}";
    const SANDBOX: &str = r#"{"id": "/mill", "uris": ["http://x/conf.tgz"], "cmd": "", "acceptedResourceRoles": ["slave_public", "*"],
        "container": {"docker": {"image": "mill:1"}, "volumes": [{"containerPath": "/etc/mill", "hostPath": "./conf", "mode": "RO"}]}}"#;
    const DISK: &str = r#"{"id": "/vault", "container": {"type": "MESOS", "docker": {"image": "a.example/vault:1", "credential": {"principal": "ann", "secret": "sesame"}},
        "volumes": [{"containerPath": "/data", "mode": "RW", "external": {"name": "Vault_1", "provider": "dvdi", "size": 5}}]}}"#;
    const ON_NODE: &str = r#"{"id": "/bell", "ports": [31500, 31501, 31502], "requirePorts": true,
        "container": {"docker": {"image": "bell:1", "network": "HOST", "portMappings": [{"containerPort": 80}]}}}"#;
    const POD: &str = r#"{"id": "/duo", "scaling": {"kind": "fixed", "instances": 2}, "environment": {"LEVEL": "info"},
        "volumes": [{"name": "shared"}], "containers": [
        {"name": "web", "image": {"kind": "DOCKER", "id": "web:1"}, "resources": {"cpus": 0.1, "mem": 32}, "volumeMounts": [{"name": "shared", "mountPath": "/a"}],
         "endpoints": [{"name": "http", "containerPort": 80, "protocol": ["tcp"]}], "healthCheck": {"http": {"endpoint": "http", "path": "/up"}}},
        {"name": "log", "image": {"kind": "DOCKER", "id": "log:1"}, "exec": {"command": {"shell": "tail /b/x"}}, "resources": {"cpus": 0.1, "mem": 16},
         "volumeMounts": [{"name": "shared", "mountPath": "/b"}]}]}"#;
    check(&[
        (
            &[("mill.json", PORTS)],
            CONVERT,
            &[
                "enableServiceLinks: false",
                "replicas: 2",
                "containerPort: 8080",
                "name: PORT_ADMIN",
                "periodSeconds: 7",
                "!# -",
            ],
        ),
        (
            &[("shop.json", SHOP)],
            CONVERT,
            &[
                "postgres://shop-store:5432/x",
                "STORE: store.shop.marathon.mesos:31007 does not exist",
                "/shop/store is now at shop-store:5432",
            ],
        ),
        (
            &[("shop.json", SHOP)],
            &["convert", "--from", "apps", "/shop/till"],
            &[
                "postgres://store.shop.marathon.mesos:31007/x",
                "will be at shop-store:5432 when it is converted too",
            ],
        ),
        (
            &[("web.json", WITHOUT_IMAGE)],
            CONVERT,
            &[
                "value: db.marathon.mesos",
                "/db will be at db when it is converted too",
                "/db cannot run on Kubernetes",
            ],
        ),
        (
            &[("mill.yaml", LABELS)],
            CONVERT,
            &[
                "kind: Ingress",
                "host: mill.example",
                "release: \"1.20\"",
                "value: \"0.50\"",
                "name: PORT0",
                "value: \"10000\"",
            ],
        ),
        (
            &[("mill.json", SANDBOX)],
            CONVERT,
            &[
                "emptyDir: {}",
                "/etc/mill is empty",
                "readOnly: true",
                "!hostPath",
                "!/bin/sh",
                "!roles",
            ],
        ),
        (
            &[("vault.json", DISK)],
            CONVERT,
            &[
                "kind: PersistentVolumeClaim",
                "claimName: vault-1",
                "storage: \"5Gi\"",
                "type: Recreate",
                "imagePullSecrets",
                "--docker-server=a.example",
                "!sesame",
            ],
        ),
        (
            &[("bell.json", ON_NODE)],
            CONVERT,
            &[
                "ports 31500 to 31502 on its nodes",
                "containerPort: 31500",
                "!containerPort: 80",
            ],
        ),
        (
            &[("duo.json", POD)],
            CONVERT,
            &[
                "replicas: 2",
                "name: web\n",
                "name: log\n",
                "name: ENDPOINT_HTTP",
                "path: /up",
                "emptyDir: {}",
                "mountPath: /a",
                "mountPath: /b",
                "!PORT0",
            ],
        ),
    ])
    .await;
}

#[tokio::test]
async fn an_export_explains_what_marathon_1_1_lacks() {
    const NEWER: &str = r#"{"id": "/mill", "cmd": "./grind --port $PORT_ADMIN", "networks": [{"mode": "container/bridge"}],
        "env": {"STORE": "store.marathon.l4lb.thisdcos.directory:5432", "RELEASE": 1.20, "KEYSPACE": "mill", "TOKEN": "sesame"},
        "fetch": [{"uri": "http://x/grind-2", "destPath": "grind"}],
        "container": {"type": "MESOS", "docker": {"image": "mill:1"}, "linuxInfo": {"ipcInfo": {"mode": "PRIVATE"}}, "portMappings": [{"containerPort": 80, "name": "admin"}]}}"#;
    const ADDRESS: &str = r#"{"id": "/buoy", "cmd": "", "container": {"docker": {"image": "buoy:1", "network": "USER"}},
        "ipAddress": {"networkName": "dcos"}, "healthChecks": [{"protocol": "TCP", "port": 7000}]}"#;
    check(&[
        (
            &[("mill.json", NEWER)],
            EXPORT,
            &[
                "does not set PORT_ADMIN: use PORT0",
                "grind will be named grind-2",
                "STORE: store.marathon.l4lb",
                "container.linuxInfo: ",
                "RELEASE: \"1.20\"",
                "KEYSPACE: mill",
                "stringData:\n  TOKEN: sesame",
                "!destPath:",
            ],
        ),
        (
            &[("buoy.json", ADDRESS)],
            EXPORT,
            &[
                "containerPort: 7000",
                "portIndex: 0",
                "only the port of its health check",
                "!cmd",
            ],
        ),
    ])
    .await;
}

#[tokio::test]
async fn a_whole_repository_is_read_at_once() {
    const WEB: &str = r#"{"id": "/web", "cmd": "x", "container": {"docker": {"image": "web:1"}}}"#;
    const TWO: &str = "{\"id\": \"/ebb\", \"cmd\": \"x\"}\n{\"id\": \"/flow\", \"cmd\": \"x\"}\n";
    const TEMPLATE: &str = "id: /gate\ncontainer:\n  docker: {image: 'gate:1'}\nenv:\n  STORE: {{store}}";
    let others: &[_] = &[
        ("web.json", WEB),
        (
            "jobs/tidy.json",
            r#"{"name": "tidy", "schedule": "R//P1D", "command": "x", "cpus": "0.1"}"#,
        ),
        (
            "chart/templates/service.yaml",
            "{{- if .Values.x }}\nkind: Service\n{{- end }}",
        ),
        (
            "ci/app.json",
            "{\"id\": \"/app\",\n\"cmd\": \"x\", \"cpus\": $CPUS}",
        ),
    ];
    let named: &[_] = &[
        "name: web",
        "tidy.json: this is a Chronos job",
        "service.yaml, line 1: {{- if .Values.x }} is a placeholder",
        "app.json, line 2: $CPUS is a placeholder",
    ];
    let environments: &[_] = &[
        (
            "live/web.json",
            r#"{"id": "/web", "cmd": "x", "instances": 3, "container": {"docker": {"image": "web:1"}}}"#,
        ),
        ("test/web.json", WEB),
    ];
    check(&[
        (others, EXPORT, named),
        (others, CONVERT, named),
        (&[("both.json", TWO)], EXPORT, &["id: /ebb", "id: /flow"]),
        (
            &[("gate.yaml", TEMPLATE)],
            EXPORT,
            &["error: apps/gate.yaml, line 5: {{store}} is a placeholder"],
        ),
        (
            &[
                ("web.json", WEB),
                ("bad.json", r#"{"id": "/a", "cmd": "x", "mem": "much"}"#),
            ],
            CONVERT,
            &["error: apps/bad.json: /a: mem is \"much\"", "!kind"],
        ),
        (
            environments,
            EXPORT,
            &["different versions of /web: choose one of them, for example --from apps/live\n"],
        ),
        (
            environments,
            CONVERT,
            &["--from apps/live, or convert them all with --to DIRECTORY"],
        ),
    ])
    .await;
}

#[tokio::test]
async fn each_environment_keeps_its_own_folder() {
    let web = |instances: u32| {
        format!(
            r#"{{"id": "/web", "instances": {instances}, "env": {{"PASSWORD": "sesame"}}, "container": {{"docker": {{"image": "web:1"}}}}}}"#
        )
    };
    let (live, test) = (web(3), web(1));
    let folder = folder(&[("live/web.json", &live), ("test/web.json", &test)]);
    let run = async || run_in(folder.path(), TO_FOLDERS).await;
    let read = |path: &str| fs::read_to_string(folder.path().join(path)).unwrap();
    assert!(run().await.status.success());
    let first = read("k8s/live/web.yaml");
    assert!(
        first.contains("replicas: 3") && !first.contains("sesame"),
        "{first}"
    );
    assert!(read("k8s/test/web.yaml").contains("replicas: 1"));
    assert!(read("secrets/live/web.yaml").contains("sesame"));

    fs::write(folder.path().join("apps/live/web.json"), web(4)).unwrap();
    assert!(run().await.status.success());
    assert_eq!(
        read("k8s/live/web.yaml"),
        first.replace("replicas: 3", "replicas: 4")
    );

    fs::write(folder.path().join("k8s/live/web.yaml"), "# mine").unwrap();
    assert!(told(&run().await).contains("k8s/live/web.yaml was not written by this command"));
    assert_eq!(read("k8s/live/web.yaml"), "# mine");
}

#[tokio::test]
async fn converting_again_names_what_it_leaves_alone() {
    let app = |id: &str, env: &str| {
        format!(r#"{{"id": "/{id}", "env": {env}, "container": {{"docker": {{"image": "web:1"}}}}}}"#)
    };
    let old = app("ale", r#"{"PASSWORD": "sesame"}"#);
    let bun = app("bun", r#"{"SIZE": "small"}"#);
    let gone = old.replace("ale", "gone");
    let folder = folder(&[("ale.json", &old), ("bun.json", &bun), ("gone.json", &gone)]);
    let run = async |more: &[&str]| {
        let output = run_in(folder.path(), &[TO_FOLDERS, more].concat()).await;
        (output.status.success(), told(&output))
    };
    let path = |name: &str| folder.path().join(name);
    let read = |name: &str| fs::read_to_string(path(name)).unwrap();
    assert_eq!(run(&[]).await, (true, String::new()));

    fs::write(path("apps/ale.json"), old.replace("sesame", "poppy")).unwrap();
    fs::write(path("apps/bun.json"), bun.replace("small", "large")).unwrap();
    fs::remove_file(path("apps/gone.json")).unwrap();
    let (succeeds, told) = run(&[]).await;
    assert!(
        !succeeds && told.contains("secrets/ale.yaml has changed: delete this file"),
        "{told}"
    );
    assert!(told.contains(":\nk8s/gone.yaml\nsecrets/gone.yaml\n"), "{told}");
    assert!(read("k8s/bun.yaml").contains("large"));
    assert!(read("secrets/ale.yaml").contains("sesame"));

    // The others were not asked for.
    assert_eq!(run(&["/bun"]).await, (true, String::new()));
    for file in ["secrets/ale.yaml", "secrets/gone.yaml", "k8s/gone.yaml"] {
        fs::remove_file(path(file)).unwrap();
    }
    assert_eq!(run(&[]).await, (true, String::new()));
    assert!(read("secrets/ale.yaml").contains("poppy"));
}

#[tokio::test]
async fn the_folder_of_secrets_exists_even_without_any() {
    let folder = folder(&[(
        "web.json",
        r#"{"id": "/web", "container": {"docker": {"image": "web:1"}}}"#,
    )]);
    assert!(run_in(folder.path(), TO_FOLDERS).await.status.success());
    assert_eq!(fs::read_dir(folder.path().join("secrets")).unwrap().count(), 0);
}
