//! The packages for app developers in `client`, tried with their developers' tools: lints, types, and tests on real nodes and in a
//! real browser.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use node_control::local::find_binary;
use serde_json::Value;
use tests::developer::python_with;
use tests::machine::output;
use tests::{retry, skip};

/// Runs its arguments where no interface comes or goes: a browser gives up what it is loading then, and other tests make networks.
const OWN_NETWORK: &str = r#"ip link set lo up && ip link add eth0 type veth peer name eth1 && ip addr add 192.0.2.1/24 dev eth0 &&
    ip link set eth0 up && ip link set eth1 up && "$0" "$@""#;

fn client() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../client")
}

/// Runs a line of a README, and returns what it printed. What it said of its failures is in the error, or all it said.
fn run(command: &mut Command) -> Result<String> {
    let binary = find_binary().context("cargo build -p campanile")?;
    let output =
        command.env("CAMPANILE_BIN", binary).stdin(Stdio::null()).output().with_context(|| format!("{command:?}"))?;
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    let failures = failures(&said);
    ensure!(output.status.success(), "{command:?}:\n{}", if failures.is_empty() { &said } else { &failures });
    Ok(said)
}

/// What a program says of its tests that fail, in the middle of much else.
fn failures(said: &str) -> String {
    let lines: Vec<&str> = said.lines().collect();
    let failed = (0..lines.len()).filter(|at| lines[*at].trim_start().starts_with("not ok "));
    let block = |at: usize| lines[at..].iter().take_while(|line| line.trim() != "...").take(40);
    failed.flat_map(block).map(|line| format!("{line}\n")).collect()
}

/// Passes on what `node --test` has skipped. A reason that does not begin with `journey: ` or `machine: ` names a missing tool.
fn announce_skips(said: &str) -> Result<()> {
    for (test, reason) in said.lines().filter_map(|line| line.split_once(" - ")?.1.split_once(" # SKIP ")) {
        match reason.split_once(": ") {
            Some(("journey", part)) => skip::journey(&format!("{part} ({test})"))?,
            Some(("machine", reason)) => skip::machine(format!("{reason} ({test})"))?,
            _ => skip::tool(format!("{reason} ({test})"))?,
        }
    }
    Ok(())
}

/// The parts of `npm test`. Each is a test of its own here, so that a failure names it and the parts run side by side.
#[derive(Clone, Copy, PartialEq)]
enum JavaScriptPart {
    /// All that writes or reads the generated types and `dist`. No other part may, and its files run one after the other.
    Packages,
    Client,
    ChatPage,
    /// Video between two browsers.
    Calls,
    Console,
    Backends,
    React,
}

impl JavaScriptPart {
    fn of_file(file: &str) -> Self {
        match file.trim_end_matches(".test.js").split('/').collect::<Vec<_>>()[..] {
            [.., "package" | "apps" | "commonjs" | "guide" | "unread"] => Self::Packages,
            ["js", _, "page", ..] => Self::ChatPage,
            ["js", _, "clinic", ..] => Self::Calls,
            ["js", _, "console" | "identity", ..] => Self::Console,
            ["node" | "mcp", ..] => Self::Backends,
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
    // The first part installs them, and the others wait for it.
    let lock = File::open(client.join("package.json"))?;
    lock.lock()?;
    let changed = |file: &str| fs::metadata(client.join(file)).and_then(|file| file.modified()).ok();
    // npm writes this file at the end of an installation.
    if changed("node_modules/.package-lock.json") < changed("package-lock.json") {
        retry::install(Command::new("npm").args(["ci", "--no-audit", "--no-fund"]).current_dir(client))?;
    }
    Ok(())
}

/// `node`, in a network of its own if this machine allows that.
fn node() -> Command {
    let in_own_network = |program: &str| {
        let mut command = Command::new("unshare");
        command.args(["--net", "sh", "-c", OWN_NETWORK, program]);
        command
    };
    if output(&mut in_own_network("true")).is_ok() { in_own_network("node") } else { Command::new("node") }
}

fn test_javascript(part: JavaScriptPart) -> Result<()> {
    if skip::without(&["npm"])? {
        return Ok(());
    }
    let client = client();
    install_javascript_packages(&client)?;
    let mut files = javascript_test_files(&client)?;
    files.retain(|file| JavaScriptPart::of_file(file) == part);
    ensure!(!files.is_empty(), "this part has no test files");
    let mut node = node();
    node.args(["--test", "--test-reporter=tap"]).current_dir(&client);
    let environment = tempfile::tempdir()?;
    if part == JavaScriptPart::Packages {
        run(Command::new("npm").args(["run", "check"]).current_dir(&client))?;
        // The guide has a backend in Python.
        node.envs(python_with(environment.path(), &["cryptography", "websockets"])?.map(|python| ("PYTHON", python)));
        node.arg("--test-concurrency=1");
    } else {
        node.arg("--test-concurrency=2");
    }
    if part == JavaScriptPart::Backends {
        // The MCP server is tried with a client that shares no code with it.
        node.envs(python_with(environment.path(), &["mcp>=2.3,<3"])?.map(|python| ("PYTHON", python)));
    }
    announce_skips(&run(node.args(files))?)
}

#[test]
fn javascript_passes_its_lints_and_its_packages_install() -> Result<()> {
    test_javascript(JavaScriptPart::Packages)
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
fn javascript_calls_pass_through_a_relay() -> Result<()> {
    test_javascript(JavaScriptPart::Calls)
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
    let python = client().join("python");
    let environment = tempfile::tempdir()?;
    let package = format!("{}[check]", python.display());
    if python_with(environment.path(), &["--editable", &package])?.is_none() {
        return skip::tool("python3-venv");
    }
    let tool = |name: &str, arguments: &[&str]| {
        run(Command::new(environment.path().join("bin").join(name)).args(arguments).current_dir(&python))
    };
    tool("ruff", &["check"])?;
    tool("ruff", &["format", "--check"])?;
    tool("mypy", &[])?;
    let said = tool("python", &["-m", "unittest", "discover", "tests"])?;
    ensure!(!said.contains("(skipped="), "these tests have all that they need, and skip nothing: {said}");
    Ok(())
}

#[test]
fn phones_chat_through_one_library() -> Result<()> {
    if skip::without(&["npm"])? {
        return Ok(());
    }
    let client = client();
    if !client.join("../target/tools/phone/bin/dart").exists() && skip::without(&["kotlinc", "dart"])? {
        return Ok(());
    }
    install_javascript_packages(&client)?;
    let said = run(&mut Command::new(client.join("phone/check")))?;
    // The report of a run looks for skips in it.
    println!("{said}");
    announce_skips(&said)
}
