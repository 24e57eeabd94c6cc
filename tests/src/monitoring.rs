//! The alerts and dashboards that are shipped.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::Value;

pub const RULES: &str = include_str!("../../node/deploy/prometheus/alerts.yml");

pub fn shipped(place: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../node/deploy").join(place)
}

/// A query of a dashboard.
pub struct Panel {
    /// Of dashboard and panel.
    pub name: String,
    pub query: String,
    /// It says what it means when there is nothing to show.
    pub may_be_empty: bool,
}

pub fn panels() -> Result<Vec<Panel>> {
    let mut panels = Vec::new();
    for file in fs::read_dir(shipped("grafana"))? {
        let dashboard: Value = serde_json::from_slice(&fs::read(file?.path())?)?;
        for panel in dashboard["panels"].as_array().context("panels")? {
            let name = format!("{}: {}", dashboard["title"], panel["title"]);
            let may_be_empty = panel["fieldConfig"]["defaults"]["noValue"].is_string();
            for target in panel["targets"].as_array().into_iter().flatten() {
                let query = target["expr"].as_str().context("a query")?.to_owned();
                panels.push(Panel { name: name.clone(), query, may_be_empty });
            }
        }
    }
    Ok(panels)
}
