//! A conversation with files, its backups, and the faults that strike them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use chat::ids::{NodeId, ShardId};
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use storage::{Engine, SegmentSizes};
use tests::attachments::{address, all_files, ask, brought, client, content, fetched, file_of, send};
use tests::cli::{CommandEnd, campanile, done};
use tests::{DEADLINE, TestStage};
use uuid::Uuid;

pub(super) const TALK: &str = "p:alice:bob";

/// A node on which Alice writes to Bob, and its directory of backups.
pub(super) struct Site {
    pub(super) stage: TestStage,
    pub(super) temp: tempfile::TempDir,
    pub(super) key: String,
    /// By seq: a text, or the content of a file.
    pub(super) said: BTreeMap<u64, Result<String, Vec<u8>>>,
}

pub(super) fn text(path: &Path) -> String {
    path.to_string_lossy().into_owned()
}

pub(super) fn json_of(ended: &CommandEnd) -> Result<Value> {
    ended.out.parse().with_context(|| format!("{ended:?}"))
}

impl Site {
    pub(super) async fn start() -> Result<Self> {
        Self::on(TestStage::start(1, 1).await?).await
    }

    pub(super) async fn on(stage: TestStage) -> Result<Self> {
        drop(stage.logged_in("bob", "desk", 1).await?);
        let temp = tempfile::tempdir()?;
        let key = text(&temp.path().join("key"));
        done(&["backup", "key", "new", &key]).await?;
        fs::create_dir(temp.path().join("backups"))?;
        Ok(Self { stage, temp, key, said: BTreeMap::new() })
    }

    pub(super) fn backups(&self) -> PathBuf {
        self.temp.path().join("backups")
    }

    /// Sends a file and a text, and returns the seq of the file.
    pub(super) async fn write(&mut self, bytes: usize) -> Result<u64> {
        let mut alice = self.stage.logged_in("alice", "desk", 1).await?;
        let to = json!({ "user": "bob" });
        let file = content(bytes, 2 * self.said.len() as u64);
        let url = brought(&client(&self.stage, 1)?, &mut alice, &file).await?;
        let seq = send(&mut alice, &to, &url, json!({})).await?;
        let words = format!("after file {seq}");
        let body = json!({ "kind": "text", "text": words });
        let ack =
            ask(&mut alice, 1, json!({ "type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": body }))
                .await?;
        self.said.extend([(seq, Err(file)), (ack["seq"].as_u64().context("a seq")?, Ok(words))]);
        Ok(seq)
    }

    pub(super) async fn run(&self, to: &Path, more: &[&str]) -> Result<CommandEnd> {
        let config = self.stage.config_file(1);
        campanile(
            &[&["backup", "run", "--config", &config, "--key", &self.key, "--to", &text(to), "--json"], more].concat(),
        )
        .await
    }

    /// Makes a complete backup, and names it after another day, so that the next one does not replace it.
    pub(super) async fn back_up_on(&self, day: u8) -> Result<PathBuf> {
        let ended = self.run(&self.backups(), &[]).await?;
        ensure!(ended.code == Some(0) && ended.err.is_empty(), "{ended:?}");
        let dir = self.backups().join(format!("2020-01-{day:02}T020000Z"));
        fs::rename(json_of(&ended)?["dir"].as_str().context("its directory")?, &dir)?;
        Ok(dir)
    }

    pub(super) async fn verify(&self, backup: &Path) -> Result<CommandEnd> {
        campanile(&["backup", "verify", &text(backup), "--key", &self.key]).await
    }

    /// Restores a backup. If that succeeds, also returns the seqs that Bob cannot read there. No other one may differ.
    pub(super) async fn restore(&self, backup: &Path, more: &[&str]) -> Result<(CommandEnd, BTreeSet<u64>)> {
        let temp = tempfile::tempdir()?;
        let to = temp.path().join("restored");
        let place = ["--to", &text(&to), "--nodes", "1", "--port", &LocalCluster::free_port(1)?.to_string()];
        let ended = campanile(
            &[&["backup", "restore", &text(backup), "--key", &self.key, "--json"], &place[..], more].concat(),
        )
        .await?;
        if ended.code != Some(0) {
            ensure!(!to.exists(), "a refused restore leaves nothing");
            return Ok((ended, BTreeSet::new()));
        }
        fs::write(to.join("apps/main.key"), self.stage.cluster.app_key_pem())?;
        let stage = TestStage::of(LocalCluster::open(&to)?, temp).await?;
        Ok((ended, self.unreadable(&stage, 1).await?))
    }

    /// The seqs that Bob cannot read on a node. No other one may differ.
    pub(super) async fn unreadable(&self, stage: &TestStage, node: NodeId) -> Result<BTreeSet<u64>> {
        let mut lost = BTreeSet::new();
        let mut bob = stage.logged_in("bob", "desk", node).await?;
        let page = ask(&mut bob, 1, json!({ "type": "history", "conversation": TALK, "after": 0 })).await?;
        for (seq, said) in &self.said {
            let body = &page["events"][usize::try_from(*seq)? - 1]["body"];
            match said {
                _ if body.is_null() => drop(lost.insert(*seq)),
                Ok(words) => ensure!(body["text"] == **words, "{page}"),
                Err(content) => {
                    let file = file_of(&mut bob, TALK, *seq).await?;
                    let answer = fetched(stage, node, &address(&mut bob, TALK, *seq, &file).await?).await.ok();
                    let answer = answer.filter(|answer| answer.status == 200);
                    ensure!(answer.as_ref().is_none_or(|answer| answer.body == *content), "file {seq} differs");
                    lost.extend(answer.is_none().then_some(*seq));
                }
            }
        }
        Ok(lost)
    }

    pub(super) async fn restores_whole(&self, backup: &Path) -> Result<()> {
        let (ended, lost) = self.restore(backup, &[]).await?;
        ensure!(ended.code == Some(0) && lost.is_empty(), "{lost:?}: {ended:?}");
        Ok(())
    }

    /// Restarts the nodes with their history in segments, as after some days.
    pub(super) async fn seal(&mut self) -> Result<()> {
        let cluster = &mut self.stage.cluster;
        ensure!(cluster.stop_all(DEADLINE).await);
        for node in cluster.nodes() {
            let config = cluster.config(node)?;
            let engine = Engine::open(config.storage_options(&config.load_keys()?))?;
            for shard in (1..=config.cluster.shards).map(ShardId) {
                let state = engine.state(shard)?;
                engine.log(shard)?.purge(state.applied().position.context("an entry")?)?;
                let sizes = SegmentSizes { log_bytes: 2_500, state_records: 1 };
                while state.seal_history(sizes, node_base::clock::unix_ms())? {}
            }
            engine.close();
        }
        cluster.start_all()?;
        Ok(cluster.wait_all_ready(DEADLINE).await?)
    }

    /// Changes the data directory while the node is stopped.
    pub(super) async fn change_data(&mut self, change: impl FnOnce(&Path) -> std::io::Result<()>) -> Result<()> {
        ensure!(self.stage.cluster.stop(1, DEADLINE).await?);
        change(&self.stage.cluster.config(1)?.node.data_dir)?;
        self.stage.cluster.start(1)?;
        Ok(self.stage.cluster.wait_ready(1, DEADLINE).await?)
    }
}

/// The seqs that the report of a restore names as lost.
pub(super) fn reported(report: &Value) -> BTreeSet<u64> {
    let ranges =
        report["missing"].as_array().into_iter().flatten().filter_map(|talk| talk["seqs"].as_array()).flatten();
    let texts = ranges.filter_map(|range| Some(range[0].as_u64()?..=range[1].as_u64()?)).flatten();
    let files = report["missing_files"].as_object().into_iter().flat_map(|files| files.values());
    texts.chain(files.filter_map(|message| message.as_str()?.rsplit(' ').next()?.parse().ok())).collect()
}

pub(super) fn copy(files: &[PathBuf], from: &Path, to: &Path) -> Result<()> {
    for file in files {
        let target = to.join(file.strip_prefix(from)?);
        fs::DirBuilder::new().recursive(true).mode(0o700).create(target.parent().context("a parent")?)?;
        fs::copy(file, target)?;
    }
    Ok(())
}

pub(super) fn sorted_files(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut files = all_files(dir)?;
    files.sort();
    Ok(files)
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Fault {
    Flip,
    Cut,
    Delete,
    Stranger,
}

impl Fault {
    pub(super) const ALL: [Self; 4] = [Self::Flip, Self::Cut, Self::Delete, Self::Stranger];

    pub(super) fn strike(self, file: &Path) -> Result<()> {
        self.strike_within(file, usize::MAX)
    }

    /// Damages the file in the middle of its first `length` bytes.
    pub(super) fn strike_within(self, file: &Path, length: usize) -> Result<()> {
        let mut bytes = fs::read(file)?;
        // The database's file ends with unused space.
        let middle = bytes.iter().rposition(|byte| *byte != 0).unwrap_or(0).min(length) / 2;
        bytes.get_mut(middle).into_iter().for_each(|byte| *byte ^= 1);
        Ok(match self {
            Self::Flip => fs::write(file, bytes),
            Self::Cut => fs::write(file, &bytes[..middle]),
            Self::Delete => fs::remove_file(file),
            Self::Stranger => {
                file.ancestors().skip(1).take(2).try_for_each(|dir| fs::write(dir.join(".DS_Store"), "x"))
            }
        }?)
    }
}
