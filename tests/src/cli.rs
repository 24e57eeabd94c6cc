//! The `campanile` command, run to its end as an operator runs it.

use std::process::{Command, Output, Stdio};

use anyhow::{Context, Result, ensure};
use chat::ids::NodeId;
use node_control::local::find_binary;
use serde_json::Value;

use crate::TestStage;

/// What a command printed, and how it ended.
#[derive(Debug)]
pub struct CommandEnd {
    pub code: Option<i32>,
    pub out: String,
    pub err: String,
}

/// Runs `campanile` without a terminal.
pub async fn campanile(arguments: &[&str]) -> Result<CommandEnd> {
    let mut command = Command::new(find_binary().context("cargo build -p campanile")?);
    command.args(arguments).stdin(Stdio::null());
    let Output { status, stdout, stderr } = tokio::task::spawn_blocking(move || command.output()).await??;
    let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
    Ok(CommandEnd { code: status.code(), out: text(stdout), err: text(stderr) })
}

/// It succeeds: what it printed.
pub async fn done(arguments: &[&str]) -> Result<String> {
    let ended = campanile(arguments).await?;
    ensure!(ended.code == Some(0), "{arguments:?}: {ended:?}");
    Ok(ended.out)
}

/// It ends with this code, and says why.
pub async fn refused(arguments: &[&str], code: i32, why: &str) -> Result<()> {
    let ended = campanile(arguments).await?;
    ensure!(ended.code == Some(code) && ended.err.contains(why), "{arguments:?} should say {why:?}: {ended:?}");
    Ok(())
}

/// The arguments with which a staff account runs commands at a node.
pub struct Operator {
    at: Vec<String>,
}

impl Operator {
    pub async fn hired(stage: &TestStage, name: &str, role: &str, node: NodeId) -> Result<Self> {
        let root = stage.config_file(1);
        let config = stage.config_file(node);
        let file = stage.cluster.dir().join(format!("{name}.token")).display().to_string();
        done(&["staff", "add", "--config", &root, name, "--role", role, "--to", &file]).await?;
        let at = ["--config", &config, "--token-file", &file].map(str::to_owned).into();
        Ok(Self { at })
    }

    pub fn with<'a>(&'a self, words: &[&'a str]) -> Vec<&'a str> {
        words.iter().copied().chain(self.at.iter().map(String::as_str)).collect()
    }

    pub async fn does(&self, words: &[&str]) -> Result<String> {
        done(&self.with(words)).await
    }

    /// The same as JSON.
    pub async fn asks(&self, words: &[&str]) -> Result<Value> {
        let all = [words, &["--json"]].concat();
        Ok(serde_json::from_str(&self.does(&all).await?)?)
    }

    pub async fn is_refused(&self, words: &[&str], code: i32, why: &str) -> Result<()> {
        refused(&self.with(words), code, why).await
    }
}
