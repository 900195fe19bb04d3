//! Proves that the operator is installed in the place of the newest recorded release, and uninstalled, by the commands that the docs name,
//! typed outside of any checkout; and that nothing happens to a cloud meanwhile.

use std::path::PathBuf;
use std::rc::Rc;

use mesoscloud_e2e::pod::PodIdentities;
use mesoscloud_e2e::{Cloud, Context as _, Fixture, Result, command, operator, test};

/// One way to install the operator.
pub struct Way {
    /// Also in the place of an earlier release.
    pub install: &'static str,
    pub uninstall: &'static str,
    /// The same, for someone who repeats it.
    pub repeat: &'static str,
}

pub const KUBECTL: Way = Way {
    install: "kubectl apply -k operator && kubectl rollout status -n mesoscloud-system deployment/mesoscloud-operator",
    uninstall: DELETE,
    repeat: DELETE,
};

/// kubectl also reports the definitions, which the API server refuses to delete.
const DELETE: &str = "! kubectl delete -k operator --ignore-not-found 2>refused
                      grep -c 'this definition stays when the operator is uninstalled' refused | grep -x 2
                      kubectl wait --for=delete namespace/mesoscloud-system --timeout=1m";

#[test]
fn kubectl_uninstalls_the_operator_and_no_cloud() -> Result {
    test("install", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        let before = cloud.pod_identities().await?;
        let outside = Outside::prepare(fixture, &cloud).await?;
        outside.install_released(&outside.image).await?;
        outside.upgrade_and_uninstall(&KUBECTL, &cloud, &before).await?;
        // The same with the released manifests: people repeat a command that fails.
        for _ in 0..2 {
            let refused = outside.run("kubectl delete -k released --ignore-not-found").await;
            let refused = refused.expect_err("the definition is deleted").to_string();
            assert!(
                refused.contains("stays when the operator is uninstalled"),
                "{refused}"
            );
            assert_untouched(&cloud, &before).await?;
        }
        Ok(())
    })
}

/// A folder outside of any checkout, in which somebody types commands.
pub struct Outside {
    folder: String,
    /// Image of today's operator.
    pub image: String,
}

impl Outside {
    /// Uninstalls the testbed's operator, which comes back after the test.
    pub async fn prepare(fixture: &Fixture, cloud: &Cloud) -> Result<Rc<Self>> {
        let image = operator::image(&fixture.cluster).await?;
        let folder = command::testbed("outside", &[&image, &cloud.namespace]).await?;
        let outside = Rc::new(Self { folder, image });
        let after = outside.clone();
        // The released operator looks after one namespace here, and `install` would keep that.
        let install = "kubectl mesos install --image $IMAGE --watch-namespace ''";
        fixture.defer(async move { after.run(install).await.map(drop) });
        outside.run("kubectl mesos uninstall").await?;
        Ok(outside)
    }

    /// Runs a shell's command line there.
    pub async fn run(&self, line: &str) -> Result<String> {
        let (folder, image) = (&self.folder, &self.image);
        let environment = [
            format!("--chdir={folder}"),
            format!("KUBECONFIG={folder}/kubeconfig"),
            format!("PATH={folder}/cargo/bin:{folder}/bin:{}", std::env::var("PATH")?),
            format!("CARGO_TARGET_DIR={}", target()?.display()),
            format!("IMAGE={image}"),
        ];
        command::shell(&environment, line).await
    }

    /// Installs the manifests of the newest recorded release, with this image.
    pub async fn install_released(&self, image: &str) -> Result {
        let line = format!(
            "kubectl kustomize released | sed 's|image: mesoscloud-operator$|image: {image}|' | kubectl apply --server-side --force-conflicts -f -
            kubectl rollout status -n mesoscloud-system deployment/mesoscloud-operator --timeout=2m"
        );
        self.run(&line).await.map(drop)
    }

    /// Installs today's operator, lets it work, and uninstalls it twice.
    pub async fn upgrade_and_uninstall(&self, way: &Way, cloud: &Cloud, before: &PodIdentities) -> Result {
        self.run(way.install).await?;
        operator::wait_for_image(&cloud.cluster, &self.image).await?;
        operator::provoke_repair(cloud).await?;
        cloud.wait_until_settled().await?;
        assert_untouched(cloud, before).await?;
        for line in [way.uninstall, way.repeat] {
            self.run(line).await?;
            assert_untouched(cloud, before).await?;
        }
        Ok(())
    }
}

/// The cloud is there, and each of its pods has run since then and is ready.
async fn assert_untouched(cloud: &Cloud, before: &PodIdentities) -> Result {
    let object = cloud.api().get(&cloud.name).await?;
    assert_eq!(object.metadata.deletion_timestamp, None);
    assert_eq!(cloud.pod_identities().await?, *before);
    cloud.wait_for_ready_pods(before.len()).await
}

/// Where cargo has compiled this test, and all that it needs.
pub fn target() -> Result<PathBuf> {
    let test = std::env::current_exe()?;
    let target = test
        .ancestors()
        .nth(3)
        .context("a test outside of cargo's folder")?;
    Ok(target.to_owned())
}
