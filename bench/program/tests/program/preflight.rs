//! Wrong targets and places for results are found before any load.

use std::net::TcpListener;

use node_control::local::LocalCluster;

use super::{OneNode, assert_fails, bench_command, text};

/// The options that name a file to read. Every other file or directory gets a result.
const INPUTS: [&str; 4] = ["--ca", "--app-key", "--admin-token", "--rules"];

struct ListedCommand {
    /// Its name, and a word for each argument that it requires.
    words: Vec<String>,
    /// Each with the name of its value.
    options: Vec<(String, String)>,
}

impl ListedCommand {
    fn words(&self) -> impl Iterator<Item = &str> {
        self.words.iter().map(String::as_str)
    }
}

/// All commands, as clap shows its tree.
fn commands() -> Vec<ListedCommand> {
    let help = |words: &[&str]| text(&bench_command(words.iter().copied()).arg("-h").output().unwrap().stdout);
    let command = |name: &str| {
        let help = help(&[name]);
        let usage = help.lines().find(|line| line.starts_with("Usage:")).unwrap();
        let required = usage.matches('<').map(|_| "unread");
        let lines = help.lines().map(str::trim).filter(|line| line.starts_with("--"));
        let option = |line: &str| {
            let mut words = line.split(' ').map(str::to_owned);
            Some((words.next()?, words.next()?))
        };
        ListedCommand {
            words: std::iter::once(name).chain(required).map(str::to_owned).collect(),
            options: lines.filter_map(option).collect(),
        }
    };
    let all = help(&[]);
    let names =
        all.split("\nOptions:").next().unwrap().lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    names.filter(|name| !name.is_empty()).map(command).collect()
}

#[test]
fn every_command_tries_the_places_of_its_results_first() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut tried = 0;
    for command in commands() {
        let paths = command.options.iter().filter(|(_, value)| ["<DIR>", "<FILE>"].contains(&value.as_str()));
        for (option, _) in paths.filter(|(option, _)| !INPUTS.contains(&option.as_str())) {
            let output = bench_command(command.words()).arg(option).arg(file.path().join("below")).output().unwrap();
            assert_fails(&output, 2, &format!("{option}: cannot write to"));
            tried += 1;
        }
    }
    assert!(tried >= 14, "{tried}");
}

#[test]
fn trying_a_directory_leaves_nothing_behind_and_finds_a_file_that_cannot_be_replaced() {
    let dir = tempfile::tempdir().unwrap();
    assert_fails(
        &bench_command(["group", "--out"]).arg(dir.path().join("a/b")).output().unwrap(),
        2,
        "no cluster given",
    );
    assert_eq!(dir.path().read_dir().unwrap().count(), 0);
    std::fs::create_dir(dir.path().join("timeline.csv")).unwrap();
    assert_fails(&bench_command(["group", "--out"]).arg(dir.path()).output().unwrap(), 2, "--out: cannot write to");
}

#[test]
fn every_command_tries_each_of_its_targets_first() {
    let secure = OneNode::start(true);
    let plain = OneNode::start(false);
    let closed = format!("wss://127.0.0.1:{}", LocalCluster::free_port(1).unwrap() + 11);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let silent = format!("wss://{}", listener.local_addr().unwrap());
    let without_tls = secure.url.replace("wss:", "ws:");
    let with_tls = plain.url.replace("ws:", "wss:");
    let admin = LocalCluster::open(&secure.spawned.dir()).unwrap().admin_url(1).unwrap();
    let other_token = plain.spawned.dir().join("admin.token").display().to_string();
    let OneNode { url, ca, app_key, .. } = &secure;
    let cases: [(&[&str], i32, &str); 8] = [
        (
            &["--target", url, "--target", &closed, "--ca", ca, "--app-key", app_key],
            3,
            &format!("cannot connect to {closed}"),
        ),
        (&["--target", &silent, "--ca", ca, "--app-key", app_key], 3, "did not respond"),
        (&["--target", url, "--ca", &plain.ca, "--app-key", app_key], 3, "Is --ca the CA of this cluster"),
        (&["--target", url, "--ca", ca, "--app-key", &plain.app_key], 2, "check --app and --app-key"),
        (&["--target", &without_tls, "--app-key", app_key], 3, "A node with TLS needs wss://"),
        (&["--target", &with_tls, "--ca", &plain.ca, "--app-key", &plain.app_key], 3, "A node without TLS needs ws://"),
        (&["--target", url, "--app-key", app_key], 2, "add --ca"),
        (
            &["--target", url, "--ca", ca, "--app-key", app_key, "--admin", &admin, "--admin-token", &other_token],
            2,
            "check --admin-token",
        ),
    ];
    let mut commands = commands();
    commands.retain(|command| command.options.iter().any(|(option, _)| option == "--target"));
    assert!(commands.len() >= 12, "{}", commands.len());
    for (options, code, reason) in cases {
        let running: Vec<_> =
            commands.iter().map(|command| bench_command(command.words()).args(options).spawn().unwrap()).collect();
        for child in running {
            let output = child.wait_with_output().unwrap();
            assert_fails(&output, code, reason);
            assert_eq!(text(&output.stdout), "");
        }
    }
}
