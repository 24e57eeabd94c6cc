//! Helm renders the chart as the manifests that are shipped.

use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};

const NODES: &str = include_str!("../../../../node/deploy/kubernetes/campanile.yaml");
const BACKUP: &str = include_str!("../../../../node/deploy/kubernetes/backup.yaml");

#[test]
fn helm_makes_the_manifests() -> Result<()> {
    let chart = Path::new(env!("CARGO_MANIFEST_DIR")).join("../node/deploy/helm");
    let helm =
        Command::new("helm").args(["template", "campanile", "--set", "backup.enabled=true"]).arg(chart).output()?;
    let made = String::from_utf8(helm.stdout)?;
    let lines = |text: &str| -> Vec<String> {
        let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
        lines.retain(|line| !line.starts_with("# Source: ") && !line.is_empty() && line != "---");
        // It sorts the objects of all files.
        lines.sort();
        lines
    };
    ensure!(lines(&made) == lines(&format!("{NODES}{BACKUP}")), "{}", String::from_utf8_lossy(&helm.stderr));
    Ok(())
}
