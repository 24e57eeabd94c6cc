//! Selects the cluster for a run: a new one, or one that is already running.

use std::path::PathBuf;

use anyhow::Context;
use chat::ids::AppId;
use clap::Args;
use node_control::client::AdminClient;

use super::args;
use crate::spawn::SpawnOptions;
use crate::target::{TargetOptions, has_tls};
use crate::usage::WatchedProcess;

#[derive(Args)]
pub(super) struct ClusterArgs {
    /// Start a cluster of this many nodes in a temporary directory, and stop it afterwards.
    #[arg(long, value_name = "NODES", conflicts_with = "target", value_parser = args::nodes())]
    pub(super) spawn: Option<u16>,
    /// Shards of the spawned cluster.
    #[arg(long, default_value_t = chat::limits::SHARDS_DEFAULT, value_parser = clap::value_parser!(u16).range(1..=1024))]
    pub(super) shards: u16,
    /// A node of a running cluster, wss://host:port, or ws://127.0.0.1:port without TLS; give every node.
    #[arg(long, value_name = "URL", requires = "app_key")]
    pub(super) target: Vec<String>,
    /// The CA that signed the nodes' certificates (PEM). Needed for wss:// and for --admin.
    #[arg(long, value_name = "FILE")]
    pub(super) ca: Option<PathBuf>,
    /// The key that signs the app's tokens (Ed25519, PKCS#8 PEM).
    #[arg(long, value_name = "FILE")]
    pub(super) app_key: Option<PathBuf>,
    /// The app whose users chat.
    #[arg(long, default_value = "main")]
    pub(super) app: AppId,
    /// A node's admin listener, https://host:port; give every node, to measure their CPU and compare their replicas.
    #[arg(long, value_name = "URL", requires = "admin_token")]
    pub(super) admin: Vec<String>,
    /// The file that holds the admin token.
    #[arg(long, value_name = "FILE")]
    pub(super) admin_token: Option<PathBuf>,
    /// A server's process on this machine, to measure its CPU and memory; give every node.
    #[arg(long, value_name = "NAME=PID", value_parser = args::process, requires = "target")]
    pub(super) server_pid: Vec<WatchedProcess>,
    /// Each spawned node gets a network of its own, so that it can be cut off.
    #[arg(skip)]
    pub(super) apart: bool,
    /// Another build of the server for the spawned nodes.
    #[arg(skip)]
    pub(super) program: Option<PathBuf>,
}

impl ClusterArgs {
    pub(super) fn spawn(&self, tls: bool) -> Option<SpawnOptions> {
        self.spawn.map(|nodes| SpawnOptions { nodes, shards: self.shards, tls })
    }

    pub(super) fn target(&self) -> anyhow::Result<TargetOptions> {
        anyhow::ensure!(!self.target.is_empty(), "no cluster given: add --spawn 3, or --target for each node");
        let needs_ca = has_tls(&self.target) || !self.admin.is_empty();
        anyhow::ensure!(self.ca.is_some() || !needs_ca, "wss:// and --admin need the cluster's CA: add --ca");
        let ca_pem = self.ca.as_ref().map(read).transpose()?.unwrap_or_default();
        let app_key = read(self.app_key.as_ref().context("--app-key is missing")?)?;
        let token = match &self.admin_token {
            Some(path) => String::from_utf8(read(path)?).context("the admin token is not text")?,
            None => String::new(),
        };
        let admin = |url: &String| AdminClient::new(url, &ca_pem, token.trim());
        Ok(TargetOptions {
            urls: self.target.clone(),
            app_key_pem: String::from_utf8(app_key).context("the app key is not PEM")?,
            app: self.app.clone(),
            admins: self.admin.iter().map(admin).collect::<Result<_, _>>()?,
            ca_pem,
        })
    }
}

fn read(path: &PathBuf) -> anyhow::Result<Vec<u8>> {
    std::fs::read(path).with_context(|| format!("cannot read {}", path.display()))
}
