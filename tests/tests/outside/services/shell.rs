//! What the program prints for curl, bash and man, tried with these.

use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tests::cli::{campanile, done, refused};
use tests::dev_node::Dev;
use tests::machine::output;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_printed_for_people_works_as_it_is() -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let dir = |name: &str| temporary.path().join(name).display().to_string();
    let mut dev = Dev::start(&dir("my data"), &["--port", "0"])?;
    let mut lines = Vec::new();
    while lines.last().is_none_or(|line: &String| !line.starts_with("Ctrl-C")) {
        lines.push(dev.line()?);
        ensure!(lines.last().is_some_and(|line| !line.is_empty()), "it ended: {lines:?}");
    }
    let curl = lines.iter().find(|line| line.starts_with("curl ")).context("a line to copy")?;
    for seq in 1..=2 {
        let answer = Command::new("sh").args(["-c", curl]).output()?;
        let sent: Value = serde_json::from_slice(&answer.stdout).with_context(|| format!("{answer:?}"))?;
        assert_eq!(sent, json!({"conversation": "p:alice:bob", "seq": seq, "duplicate": false}));
    }
    let address = lines.iter().find_map(|line| line.split_once("ws://")?.1.split('/').next()).context("an address")?;
    let port = address.rsplit(':').next().context("a port")?;
    refused(&["dev", "--dir", &dir("other"), "--port", port], 1, &format!("port {port} is taken")).await?;
    ensure!(dev.end()?.success());
    Ok(())
}

#[tokio::test]
async fn a_shell_completes_commands() -> Result<()> {
    let script = done(&["completions", "bash"]).await?;
    let complete =
        "COMP_WORDS=(campanile nod); COMP_CWORD=1; _campanile campanile nod campanile; echo \"${COMPREPLY[@]}\"";
    // The script is longer than an argument may be.
    let dir = tempfile::tempdir()?;
    let file = dir.path().join("complete.bash");
    std::fs::write(&file, format!("{script}\n{complete}"))?;
    assert_eq!(output(Command::new("bash").arg("--norc").arg(&file))?.trim(), "node");
    ensure!(campanile(&["completions", "tcsh"]).await?.code == Some(2));
    Ok(())
}

#[tokio::test]
async fn the_manual_has_a_page_for_each_command() -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let dir = temporary.path().join("man/man1");
    done(&["manual", dir.to_str().context("a path")?]).await?;
    let page = dir.join("campanile-cluster-init.1");
    ensure!(dir.join("campanile.1").is_file() && page.is_file());
    let shown =
        output(Command::new("man").args(["-l", "-P", "cat"]).arg(page).env("MANWIDTH", "120").env("LC_ALL", "C"))?;
    ensure!(shown.contains("campanile cluster init --dir chat --nodes 3\n"), "examples can be copied:\n{shown}");
    Ok(())
}
