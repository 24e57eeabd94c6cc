//! Runs a small load against each system to compare with, using the binary like a user. NATS and ejabberd must be
//! installed: `bench/systems/install.sh`.

use std::process::Command;

use anyhow::Result;

/// Loads four groups of three users for a second. Every delivery is checked.
fn load(system: &str) -> Result<()> {
    let arguments = ["--groups", "4", "--members", "3", "--senders", "2", "--window", "2"];
    let output = Command::new(env!("CARGO_BIN_EXE_campanile-bench"))
        .args(["group", "--system", system])
        .args(arguments)
        .args(["--duration", "1s", "--warmup", "200ms"])
        .output()?;
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert_eq!(output.status.code(), Some(0), "{text}");
    Ok(())
}

#[test]
fn the_broadcast_server_keeps_every_check() -> Result<()> {
    load("bare")
}

#[test]
fn nats_keeps_every_check() -> Result<()> {
    load("nats-fsync")
}

#[test]
fn ejabberd_keeps_every_check() -> Result<()> {
    load("ejabberd")
}
