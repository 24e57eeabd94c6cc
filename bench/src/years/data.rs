//! The directory of a run: the cluster, a file that says how far it is filled, and scratch space for the steps.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use chat::app::AppChange;
use chat::ids::{AppId, UserId};
use chat::level::SERVED;
use node_base::config::NodeConfig;
use node_control::init::{ClusterLayout, InitOptions, MAIN_APP};
use node_control::local::{LocalCluster, LocalError, find_binary};
use serde::{Deserialize, Serialize};
use storage::{BodySealer, Engine};
use tokio::process::Command;

use super::fill::HistoryFill;
use super::options::YearsOptions;
use super::population::YearsPopulation;
use super::running::{FIRST, YearsNode};
use crate::backends::{backends_at, import};
use crate::progress::Progress;
use crate::target::unix_ms;

pub(super) const YEAR_MS: u64 = 365 * 24 * 3_600 * 1_000;
// These paths are relative to the directory, in which all commands run.
pub(super) const CLUSTER: &str = "cluster";
pub(super) const CONFIG: &str = "cluster/node-1/campanile.toml";
pub(super) const SCRATCH: &str = "scratch";
const FILLED: &str = "years.json";

#[derive(Default, Serialize, Deserialize)]
pub(super) struct FilledSoFar {
    users: usize,
    level: u16,
    pub(super) messages: u64,
    erased: usize,
    /// The times of the first message and of the next one.
    pub(super) first_ms: u64,
    next_ms: u64,
    is_filling: bool,
}

pub(super) struct YearsData {
    pub(super) dir: PathBuf,
    pub(super) population: YearsPopulation,
    pub(super) filled: FilledSoFar,
    through_sled: u64,
    progress: Progress,
}

impl YearsData {
    /// Opens the directory of an earlier run, or creates a cluster with its accounts.
    pub(super) async fn open(dir: &Path, options: &YearsOptions, progress: Progress) -> Result<Self> {
        let dir = std::path::absolute(dir)?;
        let is_new = !dir.join(FILLED).exists();
        let filled: FilledSoFar = if is_new {
            let first_ms = unix_ms() - 10 * YEAR_MS;
            let users = options.users;
            FilledSoFar { users, level: options.level, first_ms, next_ms: first_ms, ..FilledSoFar::default() }
        } else {
            serde_json::from_slice(&fs::read(dir.join(FILLED))?)?
        };
        ensure!(
            filled.level >= SERVED,
            "{} has feature level {}, at which no node serves",
            dir.display(),
            filled.level
        );
        let data = Self {
            dir,
            population: YearsPopulation::new(filled.users)?,
            filled,
            through_sled: options.through_sled,
            progress,
        };
        if is_new {
            data.create(options.shards).await?;
        }
        Ok(data)
    }

    async fn create(&self, shards: u16) -> Result<()> {
        fs::create_dir_all(&self.dir)?;
        ensure!(fs::read_dir(&self.dir)?.next().is_none(), "{} is not empty", self.dir.display());
        let options = InitOptions::local(self.dir.join(CLUSTER), 1, shards, LocalCluster::free_port(1)?);
        LocalCluster::create(&InitOptions { level: self.filled.level, ..options })?;
        let mut node = self.start(CLUSTER).await?;
        node.admin.set_app(&node.app, vec![AppChange::CoolingOffMs(0)]).await?;
        let YearsPopulation { reader, users, leavers, .. } = &self.population;
        let accounts: Vec<UserId> = users.iter().chain(leavers).chain([reader]).cloned().collect();
        import(&backends_at(&node.target(FIRST)?, &node.app).await?, &accounts, None).await?;
        node.stop().await?;
        self.save()
    }

    fn save(&self) -> Result<()> {
        Ok(fs::write(self.dir.join(FILLED), serde_json::to_vec(&self.filled)?)?)
    }

    /// Starts the cluster, or a copy of it.
    pub(super) async fn start(&self, name: &str) -> Result<YearsNode> {
        let app_key_pem = fs::read_to_string(ClusterLayout::new(self.dir.join(CLUSTER)).app_key(MAIN_APP))?;
        Box::pin(YearsNode::open(&self.dir.join(name), &app_key_pem)).await
    }

    /// Adds messages to the stopped node until it has this many. The first fill takes nine of the ten years, and each
    /// later one a part of the time that is left.
    pub(super) fn fill(&mut self, messages: u64) -> Result<()> {
        ensure!(!self.filled.is_filling, "generating the history was interrupted: remove {}", self.dir.display());
        if messages <= self.filled.messages {
            return Ok(());
        }
        let config = NodeConfig::load(&self.dir.join(CONFIG))?;
        let keys = config.load_keys()?;
        let engine = Engine::open(config.storage_options(&keys))?;
        self.filled.is_filling = true;
        self.save()?;
        let share = 0.9 * (messages - self.filled.messages) as f64 / messages as f64;
        let next_ms = self.filled.next_ms + (share * unix_ms().saturating_sub(self.filled.next_ms) as f64) as u64;
        let fill = HistoryFill {
            config: &config,
            app: AppId::new(MAIN_APP)?,
            sealer: BodySealer::new(config.open_vault(&keys)?),
            population: &self.population,
            erased: self.filled.erased,
            level: self.filled.level,
            through_sled: self.through_sled,
            numbers: self.filled.messages..messages,
            times_ms: self.filled.next_ms..next_ms,
        };
        fill.run(&engine, self.progress)?;
        engine.close();
        self.filled = FilledSoFar { messages, next_ms, is_filling: false, ..self.filled };
        self.save()
    }

    /// Returns up to `count` users to erase. They write nothing from now on.
    pub(super) fn take_leavers(&mut self, count: usize) -> Result<Vec<UserId>> {
        let leavers: Vec<_> = self.population.leavers.iter().skip(self.filled.erased).take(count).cloned().collect();
        self.filled.erased += leavers.len();
        self.save()?;
        Ok(leavers)
    }

    /// Runs a command of the program under test, and returns its output.
    pub(super) async fn campanile(&self, arguments: &str) -> Result<String> {
        self.execute(&std::path::absolute(find_binary().ok_or(LocalError::NoBinary)?)?, arguments).await
    }

    async fn execute(&self, program: &Path, arguments: &str) -> Result<String> {
        let line = format!("{} {arguments}", program.display());
        let mut command = Command::new(program);
        command.args(arguments.split_whitespace()).current_dir(&self.dir).stdin(Stdio::null()).kill_on_drop(true);
        let output = command.output().await.with_context(|| format!("cannot run {line}"))?;
        ensure!(output.status.success(), "{line}: {}: {}", output.status, String::from_utf8_lossy(&output.stderr));
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Copies the stopped cluster, and waits for the disk, so that these writes slow down no measurement.
    pub(super) async fn copy_cluster(&self, to: &str) -> Result<()> {
        self.remove(to)?;
        self.execute(Path::new("cp"), &format!("-a {CLUSTER} {to}")).await?;
        self.execute(Path::new("sync"), &format!("-f {to}")).await.map(drop)
    }

    pub(super) fn remove(&self, name: &str) -> Result<()> {
        let path = self.dir.join(name);
        if path.exists() {
            fs::remove_dir_all(path)?;
        }
        Ok(())
    }
}

/// Returns the bytes of the files below `path` that have no other hard link.
pub(super) fn unshared_bytes(path: &Path) -> Result<u64> {
    if !path.exists() {
        return Ok(0);
    }
    let metadata = fs::metadata(path)?;
    if metadata.is_dir() {
        return fs::read_dir(path)?.map(|entry| unshared_bytes(&entry?.path())).sum();
    }
    Ok(if metadata.nlink() == 1 { metadata.len() } else { 0 })
}
