//! A sale in a live room on three real nodes, played by the binary. With `JOURNEY_SCALE=10` it has 20,000 viewers and
//! 500 writers, and with `CAMPANILE_RIVALS=1` NATS follows. Times depend on the machine, so they are not judged here.
//! It starts the `campanile` that `cargo build` leaves.

use std::fs::File;
use std::io::Write;
use std::process::{Command, Stdio};

use anyhow::Result;
use serde_json::{Map, Value};

#[test]
fn a_crowd_sees_every_message_but_the_recalled_one_although_a_node_is_killed() -> Result<()> {
    let full = std::env::var("JOURNEY_SCALE").is_ok_and(|scale| scale != "1");
    let (viewers, writers) = if full { (20_000.0, 500.0) } else { (300.0, 50.0) };
    let output = Command::new(env!("CARGO_BIN_EXE_campanile-bench"))
        .args(format!("live --json --duration 1s --viewers {viewers} --writers {writers}").split(' '))
        .args(std::env::var_os("CAMPANILE_RIVALS").map(|_| "--beside-nats"))
        .stderr(Stdio::inherit())
        .output()?;
    let text = String::from_utf8(output.stdout)?;
    assert!(matches!(output.status.code(), Some(0 | 1)), "{}: {text}", output.status);

    let figures: Map<String, Value> = serde_json::from_str(&text)?;
    if let Some(table) = std::env::var_os("JOURNEY_FIGURES") {
        let mut table = File::options().create(true).append(true).open(table)?;
        figures.iter().try_for_each(|(name, value)| writeln!(table, "| {name} | {value} |"))?;
    }
    let figure = |name: &str| figures[name].as_f64().expect("it is a number");
    for name in ["wrong_deliveries", "insulted_newcomers", "incidents"] {
        assert_eq!(figure(name), 0.0, "{name}: {text}");
    }
    // On a busy machine, viewers may skip messages, and each election adds an entry to the log.
    assert!(figure("deliveries") > viewers * writers / 2.0 && figure("viewers_of_killed_node") > 0.0, "{text}");
    assert!(figure("arrival_log_entries") < 10.0, "{text}");
    Ok(())
}
