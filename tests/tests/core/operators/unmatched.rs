//! A value that can match nothing draws a warning on standard error, and the command ends as it would without it.

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tests::TestStage;
use tests::cli::{campanile, done, refused};
use tests::http::HttpBackend;

/// Returns what the command has printed.
async fn warns(arguments: &[&str], warning: &str) -> Result<String> {
    let ended = campanile(arguments).await?;
    let is_warned = ended.err.lines().any(|line| line.starts_with("warning: ") && line.contains(warning));
    ensure!(ended.code == Some(0) && is_warned, "{arguments:?} should warn {warning:?}: {ended:?}");
    Ok(ended.out)
}

fn with_config<'a>(line: &'a str, config: &'a str) -> Vec<&'a str> {
    line.split(' ').chain(["--config", config]).collect()
}

#[tokio::test]
async fn misspelt_settings_are_named_although_the_log_is_off() -> Result<()> {
    let settings = "\n[log]\nlevel = 'none,clustr=debug,node::clients=verbose'\n[[notify.apps]]\nid = 'mian'\n";
    let mut stage = TestStage::configured(1, 2, settings).await?;
    let config = stage.config_file(1);
    let question = "did you mean `cluster`?";
    let checked: Value = serde_json::from_str(&warns(&["config", "check", &config, "--json"], question).await?)?;
    assert_eq!(checked["ok"], true);
    let examined = campanile(&["doctor", "--config", &config]).await?.out;
    ensure!(examined.contains(question) && examined.contains("no app mian; did you mean `main`?"), "{examined}");

    let refusal = HttpBackend::of(&stage, 1).await?.ask("GET", "/v1/users/nobody", None).await?.body;
    let trace_id = refusal["trace_id"].as_str().context("a trace id")?;
    // The end of a node writes the rest of its log.
    ensure!(stage.cluster.stop_all(tests::DEADLINE).await, "the node stops in order");
    let log = std::fs::read_to_string(stage.cluster.log(1))?;
    ensure!(log.lines().any(|line| line.contains("setting_unmatched") && line.contains(question)), "{log}");
    ensure!(log.lines().any(|line| line.contains("DEBUG") && line.contains(trace_id)), "{log}");
    Ok(())
}

#[tokio::test]
async fn commands_name_the_nearest_value() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let config = stage.config_file(1);
    let token = stage.cluster.dir().join("anna.token").display().to_string();
    done(&["staff", "add", "anna", "--role", "auditor", "--to", &token, "--config", &config]).await?;
    for (line, meant) in [
        ("audit search --event authn_login_failed", "authn_login_fail"),
        ("audit search --user bob --app mian", "main"),
        ("incident list --app mian", "main"),
        ("privacy requests --app mian", "main"),
        ("privacy instructions --app mian", "main"),
        ("security trial A01.brust --end", "A01.burst"),
        ("security block --staff ana --for 1h --reason lost", "anna"),
        ("filter links main links --action hold --allow https://shop.example/", "shop.example"),
    ] {
        warns(&with_config(line, &config), &format!("did you mean `{meant}`?")).await?;
    }
    for (target, warning) in [
        ("--user nobody", "there is no user nobody"),
        ("--user nobody --how signed-out", "there is no user nobody"),
        ("--group g:01936f3e-7c00-7000-8000-00000000000a", "there is no conversation"),
        ("--token-key lost", "there is no token key lost"),
    ] {
        warns(&with_config(&format!("security block {target} --for 1h --reason test"), &config), warning).await?;
    }
    for (line, code, meant) in [
        ("audit search --log logins", 2, "login"),
        ("security mute A01.brust --for 1h --reason test", 5, "A01.burst"),
        ("security trial A03 --reason test", 5, "A03.ip"),
        ("incident drill --playbook ransomware", 5, "pb.ransomware"),
        ("incident declare --category NA --level IV --reason test --playbook token_leak", 5, "pb.token_leak"),
        ("hooks add main shop https://127.0.0.1:1/ --event message.send", 5, "message.sent"),
    ] {
        refused(&with_config(line, &config), code, &format!("did you mean `{meant}`?")).await?;
    }
    let opened = done(&with_config("audit search --event sys_log_key", &config)).await?;
    ensure!(!opened.is_empty() && opened.lines().all(|line| line.contains("sys_log_key")), "{opened}");

    let file = stage.cluster.dir().join("words").display().to_string();
    std::fs::write(&file, "\u{feff}darn, heck\r\"drat\";\r")?;
    let set =
        warns(&["filter", "words", "main", "mild", &file, "--action", "mask", "--config", &config], "line 1").await;
    ensure!(set?.contains("3 words: \"darn\", \"heck\", \"drat\""));
    assert_eq!(done(&with_config("filter test main darn-heck-drat", &config)).await?.trim(), "mask: ****-****-****");
    Ok(())
}

#[tokio::test]
async fn keys_and_checkpoints_are_read_as_windows_saves_them() -> Result<()> {
    let mut stage = TestStage::start(1, 2).await?;
    ensure!(stage.cluster.stop_all(tests::DEADLINE).await, "the node stops in order");
    let logs = stage.cluster.config(1)?.audit_dir().display().to_string();
    let file = stage.cluster.dir().join("list").display().to_string();
    for (option, print) in
        [("--log-key", &["audit", "keys", &logs][..]), ("--seen", &["audit", "keys", &logs, "--checkpoints"])]
    {
        let text = format!("\u{feff}{}", done(print).await?.trim_end().replace('\n', " \r\n"));
        std::fs::write(&file, text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>())?;
        done(&["audit", "verify", &logs, option, &file]).await?;
        std::fs::write(&file, "")?;
        warns(&["audit", "verify", &logs, option, &file], "is empty").await?;
    }
    Ok(())
}
