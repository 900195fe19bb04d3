//! Runs programs of the machine, such as docker. Only tests of the user interface run kubectl.

use std::process::{Output, Stdio};
use std::time::Duration;

use mesoscloud_support::testbed::remove_package_variables;
use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;

use crate::{CONTEXT, Context as _, Error, Result};

/// Time for a program to end. `go run` compiles its program first, which took two minutes on a slow machine.
const TIMEOUT: Duration = Duration::from_secs(600);

/// Runs a program with `input`; returns its standard output, or an error if the program fails.
pub async fn run(program: &str, arguments: &[&str], input: &str) -> Result<String> {
    let output = output(program, arguments, input).await?;
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() {
        return Ok(stdout);
    }
    Err(Error::new(format!(
        "{program} {} ended with {}: {}{stdout}",
        arguments.join(" "),
        output.status,
        String::from_utf8_lossy(&output.stderr)
    )))
}

/// Runs a program with `input`; returns its exit status and output.
pub async fn output(program: &str, arguments: &[&str], input: &str) -> Result<Output> {
    let what = format!("{program} {}", arguments.join(" "));
    let mut command = Command::new(program);
    remove_package_variables(command.as_std_mut());
    let mut child = command
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .context(&what)?;
    let mut stdin = child.stdin.take().context("the program has an input")?;
    let write_input = async {
        // A program may end without reading all its input. Only its exit status matters.
        let _ = stdin.write_all(input.as_bytes()).await;
        drop(stdin);
    };
    let finished = async { tokio::join!(write_input, child.wait_with_output()).1 };
    tokio::time::timeout(TIMEOUT, finished)
        .await
        .context(&what)?
        .context(&what)
}

/// Runs a command line in bash with these variables and options of `env`; returns its standard output.
pub async fn shell(environment: &[String], line: &str) -> Result<String> {
    let mut arguments: Vec<_> = environment.iter().map(String::as_str).collect();
    arguments.extend(["bash", "-euo", "pipefail", "-c", line]);
    run("env", &arguments, "").await
}

/// Runs a script of `e2e/testbed`; returns what it prints.
pub async fn testbed(script: &str, arguments: &[&str]) -> Result<String> {
    let script = mesoscloud_support::testbed::script(script);
    let printed = run(&script.display().to_string(), arguments, "").await?;
    Ok(printed.trim().to_owned())
}

/// Runs kubectl, as a user would.
pub async fn kubectl(arguments: &[&str], input: &str) -> Result<Output> {
    let arguments = [&["--context", CONTEXT], arguments].concat();
    output("kubectl", &arguments, input).await
}

/// Runs kubectl in a namespace, with arguments that contain no spaces. It has to succeed.
pub async fn kubectl_in(namespace: &str, line: &str, input: &str) -> Result {
    let mut arguments = vec!["--context", CONTEXT, "-n", namespace];
    arguments.extend(line.split(' '));
    run("kubectl", &arguments, input).await.map(drop)
}
