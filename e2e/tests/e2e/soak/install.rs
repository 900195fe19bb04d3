//! Proves that a cloud of the newest recorded release lives through every way to install a newer operator and to uninstall it.

use mesoscloud_e2e::cloud::small_spec;
use mesoscloud_e2e::{Cloud, Result, command, test};
use serde_json::json;

use crate::install::{KUBECTL, Outside, Way};

const WAYS: [Way; 4] = [
    Way {
        install: "kubectl mesos install --image $IMAGE",
        uninstall: "kubectl mesos uninstall",
        repeat: "kubectl mesos uninstall",
    },
    Way {
        install: "helm upgrade --install mesoscloud mesoscloud-*.tgz -n mesoscloud-system --create-namespace --set image=$IMAGE \
                  --take-ownership --wait",
        uninstall: "helm uninstall mesoscloud -n mesoscloud-system --wait",
        repeat: "helm uninstall mesoscloud -n mesoscloud-system --ignore-not-found",
    },
    KUBECTL,
    Way {
        // The cloud needs the processors, too.
        install:
            "nice cargo install --git file://$PWD/operator.git --locked --debug --root cargo kubectl-mesos
                  [[ $(command -v kubectl-mesos) == $PWD/cargo/bin/* ]]
                  kubectl mesos install --image $IMAGE",
        uninstall: "kubectl mesos uninstall",
        repeat: "kubectl mesos uninstall",
    },
];

#[test]
fn a_released_cloud_lives_through_every_way() -> Result {
    test("install_ways", async |fixture| {
        let cloud = Cloud::new(&fixture.cluster, &fixture.create_namespace().await?, "blue");
        let outside = Outside::prepare(fixture, &cloud).await?;
        outside
            .install_released(&command::testbed("outside", &["released"]).await?)
            .await?;
        let spec = small_spec(json!({
            // Compilers keep the machine busy meanwhile.
            "zookeeper": {"maxSessionTimeout": 20000},
            // An operator of one namespace does not know the ports of the sample cloud.
            "slaves": {"basePort": 5081, "taskPorts": {"begin": 31900, "end": 31950}},
        }));
        cloud.create(&spec).await?;
        cloud.wait_until_settled().await?;
        let before = cloud.pod_identities().await?;
        for (round, way) in WAYS.iter().enumerate() {
            if round > 0 {
                // Its program would not know what today's has written for the cloud since.
                outside.install_released(&outside.image).await?;
            }
            outside.upgrade_and_uninstall(way, &cloud, &before).await?;
        }
        Ok(())
    })
}
