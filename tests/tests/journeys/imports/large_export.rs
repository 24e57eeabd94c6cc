//! A large export of Slack is converted in bounded memory.

use std::fs;

use anyhow::{Context, Result, ensure};
use tests::converted::checked;
use tests::figures::figure;
use tests::slack::{SlackPlan, SlackWorkspace};

#[tokio::test]
async fn a_million_slack_messages_convert_in_little_memory() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let slack =
        SlackWorkspace::generate(dir.path(), SlackPlan { seed: 1, days: 1_000, messages_per_day: 1_000 }).await?;
    let mut command =
        tokio::process::Command::new(node_control::local::find_binary().context("cargo build -p campanile")?);
    command.args(["import", "convert", "slack"]).arg(&slack.zip).arg("--to").arg(dir.path().join("history"));
    command.arg("--token-file").arg(&slack.token_file).args(["--file-host", &slack.file_host]).kill_on_drop(true);
    let begun = std::time::Instant::now();
    let mut process = command.spawn()?;
    let status = format!("/proc/{}/status", process.id().context("it runs")?);
    let mut peak_kib = 0_u64;
    let mut ticks = tokio::time::interval(std::time::Duration::from_millis(100));
    while process.try_wait()?.is_none() {
        let status = fs::read_to_string(&status).unwrap_or_default();
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB")?.trim().parse().ok());
        peak_kib = peak.unwrap_or(peak_kib);
        ticks.tick().await;
    }
    let what = format!("Converting {} Slack messages with {} pictures", slack.counts.messages, slack.counts.pictures);
    figure(what, format!("{:.0} s, {} MiB", begun.elapsed().as_secs_f64(), peak_kib >> 10))?;
    ensure!(process.wait().await?.success() && peak_kib < 256 << 10, "{peak_kib} KiB");
    ensure!(checked(&dir.path().join("history")).await?["counts"]["messages"] == slack.counts.messages);
    Ok(())
}
