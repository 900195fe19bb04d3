//! The library `marathon` from PyPI.

use super::{FOLDER, packages, python};
use mesoscloud_support::mesos::Mesos;

#[tokio::test]
async fn the_library_from_pypi_manages_apps() {
    let packages = packages("library.txt");
    let mesos = Mesos::shared().await;
    let marathon = mesos.site().await.start();
    marathon.framework_id().await;
    let mut script = python(&packages);
    script.args(["-B", &format!("{FOLDER}/library.py")]);
    script.arg(format!("http://{}", marathon.address()));
    let output = script.output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{}: {errors}", output.status);
}
