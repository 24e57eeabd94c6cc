//! The shipped rules with thresholds that a test reaches, and what they have found.

use std::collections::BTreeSet;

use anyhow::Result;
use chat::ids::NodeId;
use serde_json::Value;

use crate::TestStage;

/// The text of a rules file. No count is above 3.
pub fn lowered() -> String {
    let lower = |line: &str| match line.split_once(" = ") {
        Some((key @ ("at_least" | "capacity"), count)) if count != "1" && count != "2" => format!("{key} = 3\n"),
        Some(("below", _)) => "below = 0.5\n".to_owned(),
        // The silence of a node.
        Some(("window", "\"120s\"")) => "window = \"20s\"\n".to_owned(),
        _ => ["2000", "200", "16"]
            .iter()
            .fold(format!("{line}\n"), |line, count| line.replace(&format!("amount > {count}\""), "amount > 2\"")),
    };
    security::detect::file::SHIPPED.lines().map(lower).collect()
}

/// The rules that have an alert in this node's log.
pub async fn fired(stage: &TestStage, node: NodeId) -> Result<BTreeSet<String>> {
    let records: Vec<Value> = stage.cluster.admin(node)?.get("/v1/security/log?limit=1000").await?;
    let rules = records.iter().filter_map(|record| record["event"]["alert"]["alert"]["rule"].as_str());
    Ok(rules.map(str::to_owned).collect())
}
