//! The packages for app developers in `client`, tried with their developers' tools: lints, types, and tests on real nodes and in a
//! real browser.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use node_control::local::find_binary;
use serde_json::Value;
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

/// The parts of `npm test`. Each is a test of its own here, so that a failure names it and only that part is repeated.
#[derive(Clone, Copy, PartialEq)]
enum JavaScriptPart {
    Client,
    ChatPage,
    Console,
    Backends,
    React,
}

impl JavaScriptPart {
    fn of_file(file: &str) -> Self {
        match file.split('/').collect::<Vec<_>>()[..] {
            ["js", _, "page", ..] => Self::ChatPage,
            ["js", _, "console" | "identity", ..] => Self::Console,
            ["node", ..] => Self::Backends,
            ["react", ..] => Self::React,
            _ => Self::Client,
        }
    }
}

/// The files that `npm test` runs.
fn javascript_test_files(client: &Path) -> Result<Vec<String>> {
    let package: Value = serde_json::from_slice(&fs::read(client.join("package.json"))?)?;
    let script = package["scripts"]["test"].as_str().context("package.json has a test script")?;
    let listed = Command::new("sh").arg("-c").arg(format!("echo {script}")).current_dir(client).output()?;
    let words = String::from_utf8(listed.stdout)?;
    Ok(words.split_whitespace().filter(|word| word.ends_with(".test.js")).map(str::to_owned).collect())
}

fn install_javascript_packages(client: &Path) -> Result<()> {
    let changed = |file: &str| fs::metadata(client.join(file)).and_then(|file| file.modified()).ok();
    // npm writes this file at the end of an installation.
    if changed("node_modules/.package-lock.json") < changed("package-lock.json") {
        run(client, "npm", &["ci", "--no-audit", "--no-fund"])?;
    }
    Ok(())
}

#[expect(clippy::print_stdout, reason = "tests that are skipped say so")]
fn test_javascript(part: JavaScriptPart) -> Result<()> {
    if !is_here("npm") {
        println!("SKIPPED JavaScript packages: there is no npm here");
        return Ok(());
    }
    let client = client();
    // The parts share the installed packages and the generated types, so they run one after the other.
    let lock = File::open(client.join("package.json"))?;
    lock.lock()?;
    install_javascript_packages(&client)?;
    run(&client, "npm", &["run", "check"])?;
    let mut files = javascript_test_files(&client)?;
    files.retain(|file| JavaScriptPart::of_file(file) == part);
    ensure!(!files.is_empty(), "this part has no test files");
    let mut test = vec!["--test", "--test-concurrency=2"];
    test.extend(files.iter().map(String::as_str));
    let has_network = Command::new("unshare").args(["--net", "sh", "-c", OWN_NETWORK, "true"]).output();
    if has_network.is_ok_and(|done| done.status.success()) {
        return run(&client, "unshare", &[&["--net", "sh", "-c", OWN_NETWORK, "node"][..], &test].concat());
    }
    run(&client, "node", &test)
}

#[test]
fn javascript_client_does_what_it_promises() -> Result<()> {
    test_javascript(JavaScriptPart::Client)
}

#[test]
fn javascript_chat_page_works_in_a_browser() -> Result<()> {
    test_javascript(JavaScriptPart::ChatPage)
}

#[test]
fn javascript_console_and_logins_at_providers_work_in_a_browser() -> Result<()> {
    test_javascript(JavaScriptPart::Console)
}

#[test]
fn javascript_package_for_backends_does_what_it_promises() -> Result<()> {
    test_javascript(JavaScriptPart::Backends)
}

#[test]
fn javascript_package_for_react_does_what_it_promises() -> Result<()> {
    test_javascript(JavaScriptPart::React)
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
