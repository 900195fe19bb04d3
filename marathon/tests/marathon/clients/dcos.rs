//! The command line of DC/OS, whose `dcos marathon` needs nothing but a Marathon.

use std::path::PathBuf;

use mesoscloud_support::mesos::Mesos;
use mesoscloud_support::{eventually, seconds};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{packages, python};

struct Dcos {
    packages: PathBuf,
    marathon: String,
    home: TempDir,
}

impl Dcos {
    /// Runs `dcos marathon` with these words, and returns what it prints.
    fn run(&self, words: &str) -> String {
        let start = "import sys; from dcoscli.main import main; sys.exit(main())";
        let mut dcos = python(&self.packages);
        dcos.args(["-c", start, "marathon"])
            .args(words.split_whitespace())
            .current_dir(self.home.path())
            .env("DCOS_DIR", self.home.path())
            .env("DCOS_MARATHON_URL", &self.marathon);
        let output = dcos.output().unwrap();
        assert!(output.status.success(), "{words}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    fn read(&self, words: &str) -> Value {
        let printed = self.run(words);
        serde_json::from_str(&printed).unwrap_or_else(|error| panic!("{words}: {error}: {printed}"))
    }

    /// Runs a command that starts a deployment, and waits for its end.
    fn deploy(&self, words: &str) {
        let printed = self.run(words);
        let id = printed.strip_prefix("Created deployment ").unwrap().trim();
        self.run(&format!("deployment watch --max-count=60 --interval=1 {id}"));
    }

    fn write(&self, file: &str, content: &Value) {
        std::fs::write(self.home.path().join(file), content.to_string()).unwrap();
    }
}

#[tokio::test]
#[ignore = "its packages take a minute to install, so `make soak` runs it"]
async fn the_command_line_of_dcos_manages_apps() {
    let packages = packages("dcos.txt");
    let mesos = Mesos::shared().await;
    let marathon = mesos.site().await.start();
    marathon.framework_id().await;
    let dcos = Dcos {
        packages,
        marathon: format!("http://{}", marathon.address()),
        home: TempDir::new().unwrap(),
    };
    assert_eq!(dcos.read("about")["version"], "1.11.24");

    let app = json!({"id": "/shop/web", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32});
    dcos.write("app.json", &app);
    dcos.deploy("app add app.json");
    dcos.deploy("app update /shop/web instances=2 mem=33");
    let apps = dcos.read("app list --json");
    assert_eq!(
        json!([apps[0]["id"], apps[0]["mem"], apps[0]["tasksRunning"]]),
        json!(["/shop/web", 33.0, 2])
    );
    assert_eq!(
        dcos.read("app version list /shop/web").as_array().unwrap().len(),
        2
    );
    assert_eq!(dcos.read("app show --app-version=-1 /shop/web")["mem"], 32.0);

    let ids = || -> Vec<String> {
        let ids = dcos.run("task list --quiet /shop/web");
        ids.lines().map(str::to_owned).collect()
    };
    let before = ids();
    dcos.deploy("app restart /shop/web");
    let restarted = ids();
    assert!(restarted.len() == 2 && restarted.iter().all(|id| !before.contains(id)));
    assert_eq!(
        dcos.read(&format!("task show {}", restarted[0]))["state"],
        "TASK_RUNNING"
    );
    dcos.run(&format!("task kill {}", restarted[0]));
    eventually("another task takes its place", seconds(30), async || {
        let ids = ids();
        (ids.len() == 2 && !ids.contains(&restarted[0])).then_some(())
    })
    .await;

    // It fits nowhere.
    dcos.run("app update /shop/web cpus=100000");
    assert_eq!(dcos.read("debug list --json")[0]["app"]["id"], "/shop/web");
    let deployment = dcos.run("deployment list --quiet /shop/web");
    dcos.run(&format!("deployment rollback {deployment}"));
    marathon.wait_for_tasks("/shop/web").await;
    dcos.deploy("app stop /shop/web");
    assert!(ids().is_empty());

    let app = json!({"id": "db", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32});
    dcos.write("group.json", &json!({"id": "/blog", "apps": [app]}));
    dcos.deploy("group add group.json");
    dcos.deploy("group scale /blog 2");
    assert_eq!(dcos.read("group show /blog")["apps"][0]["instances"], 2);
    dcos.run("group remove /blog");
    dcos.run("app remove /shop/web");
    assert_eq!(dcos.read("app list --json"), json!([]));
}
