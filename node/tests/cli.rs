//! Tests the real binary from outside: its output and exit codes.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use tempfile::TempDir;

fn campanile(arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_campanile"));
    // Environment variables can set configuration keys, so those of the test process are removed.
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("CAMPANILE_")) {
        command.env_remove(name);
    }
    command.args(arguments).output().expect("the binary runs")
}

fn out(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn err(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn text(path: &Path) -> &str {
    path.to_str().expect("temporary paths are text")
}

#[test]
fn help_names_commands_exit_codes_and_examples() {
    let help = campanile(&["--help"]);
    assert_eq!(help.status.code(), Some(0));
    for wanted in
        ["Try it:\n  demo", "Run it:\n  cluster", "user", "tail", "Exit codes:", "Examples:", "docs/README.md"]
    {
        assert!(out(&help).contains(wanted), "{wanted}");
    }
    let wrong = campanile(&["cluster", "statsu"]);
    assert_eq!(wrong.status.code(), Some(2));
    assert!(err(&wrong).contains("status"), "{}", err(&wrong));
}

#[test]
fn the_default_configuration_is_the_golden_file() {
    let default = campanile(&["config", "default"]);
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("base/golden/default.toml");
    assert_eq!(out(&default), std::fs::read_to_string(golden).unwrap());
    assert_eq!(default.status.code(), Some(0));
}

#[test]
fn a_misspelt_key_is_shown_with_its_place_and_the_key_that_was_meant() {
    let temp = tempfile::tempdir().unwrap();
    let file = temp.path().join("campanile.toml");
    std::fs::write(&file, "[node]\nid = 1\n[client]\n  lisen = \"127.0.0.1:1\"\n[log]\nformat = 3\n").unwrap();
    let check = campanile(&["config", "check", text(&file)]);
    assert_eq!(check.status.code(), Some(3));
    assert_eq!(out(&check), "");
    for wanted in [
        "error[C2002]",
        "has 2 problem(s)",
        "line 4, column 3: unknown key `lisen` in [client]",
        "did you mean `listen`?",
        "line 6, column 10: log.format",
        "next: campanile config default",
    ] {
        assert!(err(&check).contains(wanted), "{wanted}\nnot in\n{}", err(&check));
    }
}

#[test]
fn a_made_cluster_checks_out_and_is_never_overwritten() {
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path().join("chat");
    let made = campanile(&["cluster", "init", "--dir", text(&dir), "--nodes", "3", "--json"]);
    assert_eq!(made.status.code(), Some(0), "{}", err(&made));
    let summary: serde_json::Value = serde_json::from_str(&out(&made)).unwrap();
    assert_eq!(summary["nodes"].as_array().map(Vec::len), Some(3));

    let config = summary["nodes"][1]["config"].as_str().unwrap();
    let check = campanile(&["config", "check", config]);
    assert_eq!(check.status.code(), Some(0), "{}", err(&check));
    assert!(out(&check).contains("next: campanile node start"));

    let again = campanile(&["cluster", "init", "--dir", text(&dir), "--nodes", "3"]);
    assert_eq!(again.status.code(), Some(1));
    assert!(err(&again).starts_with("error[C2101]") && err(&again).contains("next:"), "{}", err(&again));
    assert_eq!(campanile(&["config", "check", config]).status.code(), Some(0));
}

/// The files exist until the `TempDir` is dropped.
fn cluster_of_one() -> (TempDir, PathBuf) {
    let temp = tempfile::tempdir().expect("a new directory");
    let dir = temp.path().join("chat");
    assert!(campanile(&["cluster", "init", "--dir", text(&dir), "--nodes", "1"]).status.success());
    (temp, dir)
}

#[test]
fn a_configuration_with_guards_and_a_low_level_checks_out_and_the_guards_are_said_to_have_no_effect() {
    let (_temp, dir) = cluster_of_one();
    let file = dir.join("node-1/campanile.toml");
    let made = std::fs::read_to_string(&file).unwrap();
    assert_eq!(err(&campanile(&["config", "check", text(&file)])), "");
    let guards = "guard_users = false\nrefuse_empty_only_to = true\nrefuse_personal_passwords = false\n";
    let old = made.replace("[client]\n", &format!("[client]\n{guards}"));
    let old = old.replace("[admin]\n", "[admin]\nguard_accounts = true\n");
    std::fs::write(&file, old.replace(&format!("level = {}\n", chat::level::NEWEST), "level = 4\n")).unwrap();
    let check = campanile(&["config", "check", text(&file)]);
    assert_eq!(check.status.code(), Some(0), "{}", err(&check));
    assert_eq!(err(&check).matches("it has no effect").count(), 4, "{}", err(&check));
}

#[test]
fn a_level_at_which_no_node_serves_is_refused_with_those_that_are_accepted() {
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path().join("chat");
    let init = |level: u16| campanile(&["cluster", "init", "--dir", text(&dir), "--level", &level.to_string()]);
    for level in [chat::level::SERVED - 1, chat::level::NEWEST + 1] {
        let refused = init(level);
        assert_eq!((refused.status.code(), dir.exists()), (Some(2), false));
        assert!(err(&refused).contains(&format!("at feature level {}", chat::level::SERVED)), "{}", err(&refused));
    }
    assert!(init(chat::level::SERVED).status.success());
}

#[test]
fn the_key_that_signs_tokens_is_one_for_other_peoples_programs() {
    let (_temp, dir) = cluster_of_one();
    let key = std::fs::read_to_string(dir.join("apps/main.key")).unwrap();
    // `openssl genpkey -algorithm ed25519` writes this form, PKCS #8 version 1. Many programs refuse version 2.
    let secret = key.strip_prefix("-----BEGIN PRIVATE KEY-----\nMC4CAQAwBQYDK2VwBCIEI");
    let secret = secret.and_then(|rest| rest.strip_suffix("\n-----END PRIVATE KEY-----\n"));
    assert_eq!(secret.map(str::len), Some(43), "{key}");
}

#[test]
fn a_secret_that_others_can_read_keeps_a_node_from_starting() {
    use std::os::unix::fs::PermissionsExt;
    let (_temp, dir) = cluster_of_one();
    let secret = dir.join("node-1/keys/node.secret");
    std::fs::set_permissions(&secret, std::fs::Permissions::from_mode(0o644)).unwrap();
    let start = campanile(&["node", "start", "--config", text(&dir.join("node-1/campanile.toml"))]);
    assert_eq!(start.status.code(), Some(3));
    assert!(err(&start).contains("error[C2003]") && err(&start).contains("chmod 600"), "{}", err(&start));
}

/// Returns all words of suggested commands that name a file, split as a shell does.
fn files_named(said: &str) -> Vec<String> {
    let commands = said.lines().filter_map(|line| {
        let from = ["campanile ", "chmod "].iter().filter_map(|command| line.find(command)).min()?;
        (line.starts_with("  campanile") || line.contains("next: ") || line.contains("run: ")).then(|| &line[from..])
    });
    commands
        .flat_map(|command| {
            let words = format!("set -- {command}; printf '%s\\n' \"$@\"");
            let shell = Command::new("sh").args(["-c", &words]).output().expect("there is a shell");
            out(&shell).lines().filter(|word| word.contains('/')).map(str::to_owned).collect::<Vec<_>>()
        })
        .collect()
}

#[test]
fn suggested_commands_name_the_files_that_are_meant_whatever_they_are_called() {
    use std::os::unix::fs::PermissionsExt;
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path().join("it's; $(exit) a chat");
    let made = campanile(&["cluster", "init", "--dir", text(&dir), "--nodes", "1", "--port", "0"]);
    let config = dir.join("node-1/campanile.toml");
    assert_eq!(files_named(&out(&made)), [text(&config), text(&dir)], "{}", out(&made));
    let check = campanile(&["config", "check", text(&config)]);
    assert_eq!(files_named(&out(&check)), [text(&config)], "{}", out(&check));

    let secret = dir.join("node-1/keys/node.secret");
    std::fs::set_permissions(&secret, std::fs::Permissions::from_mode(0o644)).unwrap();
    let start = campanile(&["node", "start", "--config", text(&config)]);
    let named = files_named(&err(&start));
    assert!(named.contains(&text(&secret).to_owned()) && named.contains(&text(&config).to_owned()), "{}", err(&start));
}

#[test]
fn an_unreachable_node_has_its_own_exit_code() {
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path().join("chat");
    assert!(campanile(&["cluster", "init", "--dir", text(&dir), "--nodes", "1", "--port", "0"]).status.success());
    let status = campanile(&["cluster", "status", "--dir", text(&dir)]);
    assert_eq!(status.status.code(), Some(4), "{}", err(&status));
    assert!(err(&status).contains("error[C2201]") && err(&status).contains("next:"), "{}", err(&status));
}
