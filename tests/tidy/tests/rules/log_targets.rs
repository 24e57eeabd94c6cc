//! The targets of a node's log lines, with which it checks `[log] level`. A program cannot list them while it runs.

use std::collections::BTreeSet;

use tidy::{Source, read, sources, workspace};

const LIST: &str = "node/base/golden/log-targets.txt";

/// The crates whose lines have their module as the target. The other crates of a node name theirs.
const CRATES: [(&str, &str); 4] = [
    ("node/server/src/", "node"),
    ("node/security/src/", "security"),
    ("cluster/src/", "cluster"),
    ("storage/src/", "storage"),
];

fn module_of(source: &Source) -> Option<String> {
    let (file, name) = CRATES.iter().find_map(|(folder, name)| Some((source.path.strip_prefix(folder)?, *name)))?;
    let modules = file.trim_end_matches(".rs").split('/').filter(|part| !["mod", "lib"].contains(part));
    Some(std::iter::once(name).chain(modules).collect::<Vec<_>>().join("::"))
}

fn targets_of(source: &Source) -> Vec<String> {
    let calls = ["trace!(", "debug!(", "info!(", "warn!(", "error!("];
    let logs = |line: &str, test: bool| !test && calls.iter().any(|call| line.contains(call));
    let target = |line: usize| {
        let call: String = source.raw[line - 1..].iter().take(2).map(|line| line.trim()).collect();
        match call.split_once("!(target: \"") {
            Some((_, rest)) => rest.split('"').next().map(str::to_owned),
            None => module_of(source),
        }
    };
    source.lines(logs).filter_map(target).collect()
}

/// Packages of others that can log.
fn libraries() -> Vec<String> {
    let lock = read("Cargo.lock");
    let logs = |package: &&str| package.contains("\n \"log\",") || package.contains("\n \"tracing\",");
    let packages = lock.split("[[package]]").filter(|package| package.contains("\nsource = ")).filter(logs);
    let names = packages.filter_map(|package| package.split('"').nth(1)).filter(|name| !name.starts_with("tracing"));
    names.map(|name| format!("{}::*", name.replace('-', "_"))).collect()
}

#[test]
fn generated_list_has_the_targets_of_the_log() {
    let is_of_node = |source: &&Source| source.path.starts_with("node/") || module_of(source).is_some();
    let targets: BTreeSet<String> =
        sources().iter().filter(is_of_node).flat_map(targets_of).chain(libraries()).collect();
    let list = targets.into_iter().collect::<Vec<_>>().join("\n") + "\n";
    if list != read(LIST) && std::env::var_os("GOLDEN").is_some_and(|value| value == "write") {
        std::fs::write(workspace().join(LIST), &list).unwrap();
    }
    assert!(list == read(LIST), "a module has begun or ceased to log: `just generate` updates {LIST}");
}
