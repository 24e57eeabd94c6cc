//! The packages for app developers in `client`, tried with their developers' tools: lints, types, and tests on real nodes and in a
//! real browser.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use node::local::find_binary;
use tests::developer::python_with;

/// Runs its arguments where no interface comes or goes: a browser gives up what it is loading then, and other tests make networks.
const OWN_NETWORK: &str = r#"ip link set lo up && ip link add eth0 type veth peer name eth1 && ip addr add 192.0.2.1/24 dev eth0 &&
    ip link set eth0 up && ip link set eth1 up && "$0" "$@""#;

fn client() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../client")
}

/// Whether this machine has the program.
fn is_here(program: &str) -> bool {
    let version = Command::new(program).arg("--version").stdout(Stdio::null()).stderr(Stdio::null()).status();
    version.is_ok_and(|status| status.success())
}

/// Runs a line of a README; what it said of its failures is in the error, or all it said.
fn run(folder: &Path, program: impl AsRef<Path>, arguments: &[&str]) -> Result<()> {
    let program = program.as_ref();
    let binary = find_binary().context("cargo build -p campanile")?;
    let output = Command::new(program)
        .args(arguments)
        .current_dir(folder)
        .env("CAMPANILE_BIN", binary)
        .stdin(Stdio::null())
        .output()
        .with_context(|| format!("{} does not run", program.display()))?;
    let said = [output.stdout, output.stderr].concat();
    let said = String::from_utf8_lossy(&said);
    let failures = failures(&said);
    let why = if failures.is_empty() { &*said } else { &failures };
    ensure!(output.status.success(), "{} {arguments:?}:\n{why}", program.display());
    Ok(())
}

/// What a program says of its tests that fail, in the middle of much else.
fn failures(said: &str) -> String {
    let lines: Vec<&str> = said.lines().collect();
    let failed = (0..lines.len()).filter(|at| lines[*at].trim_start().starts_with("not ok "));
    let block = |at: usize| lines[at..].iter().take_while(|line| line.trim() != "...").take(40);
    failed.flat_map(block).map(|line| format!("{line}\n")).collect()
}

#[test]
fn javascript_packages_do_what_they_promise() -> Result<()> {
    if !is_here("npm") {
        println!("SKIPPED JavaScript packages: there is no npm here");
        return Ok(());
    }
    let client = client();
    run(&client, "npm", &["ci", "--no-audit", "--no-fund"])?;
    run(&client, "npm", &["run", "check"])?;
    let has_network = Command::new("unshare").args(["--net", "sh", "-c", OWN_NETWORK, "true"]).output();
    if has_network.is_ok_and(|done| done.status.success()) {
        return run(&client, "unshare", &["--net", "sh", "-c", OWN_NETWORK, "npm", "test"]);
    }
    run(&client, "npm", &["test"])
}

#[test]
fn the_python_package_does_what_it_promises() -> Result<()> {
    if !is_here("python3") {
        println!("SKIPPED Python package: there is no python3 here");
        return Ok(());
    }
    let python = client().join("python");
    let environment = tempfile::tempdir()?;
    let package = format!("{}[check]", python.display());
    if python_with(environment.path(), &["--editable", &package])?.is_none() {
        println!("SKIPPED Python package: no environment can be made");
        return Ok(());
    }
    let tool = |name: &str| environment.path().join("bin").join(name);
    run(&python, tool("ruff"), &["check"])?;
    run(&python, tool("ruff"), &["format", "--check"])?;
    run(&python, tool("mypy"), &[])?;
    run(&python, tool("python"), &["-m", "unittest", "discover", "tests"])
}
