//! What `backup verify` passes can be restored, and no command hides a loss: whichever file of a backup is damaged, and
//! whatever the node has lost.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use tests::attachments::{address, all_files, ask, brought, client, content, fetched, file_of, send};
use tests::cli::{CommandEnd, campanile, done, refused};
use tests::{DEADLINE, TestStage, sample, until};
use uuid::Uuid;

const TALK: &str = "p:alice:bob";

/// A node on which Alice writes to Bob, and its directory of backups.
struct Site {
    stage: TestStage,
    temp: tempfile::TempDir,
    key: String,
    /// By seq: a text, or the content of a file.
    said: BTreeMap<u64, Result<String, Vec<u8>>>,
}

fn text(path: &Path) -> String {
    path.to_string_lossy().into_owned()
}

fn json_of(ended: &CommandEnd) -> Result<Value> {
    ended.out.parse().with_context(|| format!("{ended:?}"))
}

impl Site {
    async fn start() -> Result<Self> {
        let stage = TestStage::start(1, 1).await?;
        drop(stage.logged_in("bob", "desk", 1).await?);
        let temp = tempfile::tempdir()?;
        let key = text(&temp.path().join("key"));
        done(&["backup", "key", "new", &key]).await?;
        fs::create_dir(temp.path().join("backups"))?;
        Ok(Self { stage, temp, key, said: BTreeMap::new() })
    }

    fn backups(&self) -> PathBuf {
        self.temp.path().join("backups")
    }

    /// Sends a file and a text, and returns the seq of the file.
    async fn write(&mut self, bytes: usize) -> Result<u64> {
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

    async fn run(&self, to: &Path, more: &[&str]) -> Result<CommandEnd> {
        let config = self.stage.config_file(1);
        campanile(
            &[&["backup", "run", "--config", &config, "--key", &self.key, "--to", &text(to), "--json"], more].concat(),
        )
        .await
    }

    /// Makes a complete backup, and names it after another day, so that the next one does not replace it.
    async fn back_up_on(&self, day: u8) -> Result<PathBuf> {
        let ended = self.run(&self.backups(), &[]).await?;
        ensure!(ended.code == Some(0) && ended.err.is_empty(), "{ended:?}");
        let dir = self.backups().join(format!("2020-01-{day:02}T020000Z"));
        fs::rename(json_of(&ended)?["dir"].as_str().context("its directory")?, &dir)?;
        Ok(dir)
    }

    async fn verify(&self, backup: &Path) -> Result<CommandEnd> {
        campanile(&["backup", "verify", &text(backup), "--key", &self.key]).await
    }

    /// Restores a backup. If that succeeds, also returns the seqs that Bob cannot read there. No other one may differ.
    async fn restore(&self, backup: &Path, more: &[&str]) -> Result<(CommandEnd, BTreeSet<u64>)> {
        let temp = tempfile::tempdir()?;
        let to = temp.path().join("restored");
        let place = ["--to", &text(&to), "--nodes", "1", "--port", &LocalCluster::free_port(1)?.to_string()];
        let ended = campanile(
            &[&["backup", "restore", &text(backup), "--key", &self.key, "--json"], &place[..], more].concat(),
        )
        .await?;
        let mut lost = BTreeSet::new();
        if ended.code != Some(0) {
            ensure!(!to.exists(), "a refused restore leaves nothing");
            return Ok((ended, lost));
        }
        fs::write(to.join("apps/main.key"), self.stage.cluster.app_key_pem())?;
        let stage = TestStage::of(LocalCluster::open(&to)?, temp).await?;
        let mut bob = stage.logged_in("bob", "desk", 1).await?;
        let page = ask(&mut bob, 1, json!({ "type": "history", "conversation": TALK, "after": 0 })).await?;
        for (seq, said) in &self.said {
            let body = &page["events"][usize::try_from(*seq)? - 1]["body"];
            match said {
                _ if body.is_null() => drop(lost.insert(*seq)),
                Ok(words) => ensure!(body["text"] == **words, "{page}"),
                Err(content) => {
                    let file = file_of(&mut bob, TALK, *seq).await?;
                    let answer = fetched(&stage, 1, &address(&mut bob, TALK, *seq, &file).await?).await?;
                    ensure!(answer.status == 404 || answer.body == *content, "file {seq}: {}", answer.status);
                    lost.extend((answer.status == 404).then_some(*seq));
                }
            }
        }
        Ok((ended, lost))
    }

    async fn restores_whole(&self, backup: &Path) -> Result<()> {
        let (ended, lost) = self.restore(backup, &[]).await?;
        ensure!(ended.code == Some(0) && lost.is_empty(), "{lost:?}: {ended:?}");
        Ok(())
    }

    /// Changes the data directory while the node is stopped.
    async fn change_data(&mut self, change: impl FnOnce(&Path) -> std::io::Result<()>) -> Result<()> {
        ensure!(self.stage.cluster.stop(1, DEADLINE).await?);
        change(&self.stage.cluster.config(1)?.node.data_dir)?;
        self.stage.cluster.start(1)?;
        Ok(self.stage.cluster.wait_ready(1, DEADLINE).await?)
    }
}

/// The seqs that the report of a restore names as lost.
fn reported(report: &Value) -> BTreeSet<u64> {
    let ranges =
        report["missing"].as_array().into_iter().flatten().filter_map(|talk| talk["seqs"].as_array()).flatten();
    let texts = ranges.filter_map(|range| Some(range[0].as_u64()?..=range[1].as_u64()?)).flatten();
    let files = report["missing_files"].as_object().into_iter().flat_map(|files| files.values());
    texts.chain(files.filter_map(|message| message.as_str()?.rsplit(' ').next()?.parse().ok())).collect()
}

fn copy(files: &[PathBuf], from: &Path, to: &Path) -> Result<()> {
    for file in files {
        let target = to.join(file.strip_prefix(from)?);
        fs::DirBuilder::new().recursive(true).mode(0o700).create(target.parent().context("a parent")?)?;
        fs::copy(file, target)?;
    }
    Ok(())
}

fn sorted_files(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut files = all_files(dir)?;
    files.sort();
    Ok(files)
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Fault {
    Flip,
    Cut,
    Delete,
    Stranger,
}

impl Fault {
    fn strike(self, file: &Path) -> Result<()> {
        let mut bytes = fs::read(file)?;
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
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

/// Damages one file in a copy of the backup that has no other backup beside it.
async fn try_fault(site: &Site, backup: &Path, file: &Path, fault: Fault) -> Result<()> {
    let temp = tempfile::tempdir()?;
    let backups = temp.path().join("backups");
    copy(&all_files(backup)?, &site.backups(), &backups)?;
    let file = backups.join(file.strip_prefix(site.backups())?);
    fault.strike(&file)?;
    // Backups of earlier releases have no such manifest, and the key shows that all else is there.
    let is_harmless = fault == Fault::Stranger || (fault == Fault::Delete && file.ends_with("manifest"));

    let without_key = campanile(&["backup", "verify", &text(&backups)]).await?;
    let admits =
        file.ends_with("people.keys") && without_key.out.contains("not checked: the content and the user keys");
    ensure!((without_key.code == Some(0)) == is_harmless || admits, "{without_key:?}");
    let verified = site.verify(&backups).await?;
    let (restored, lost) = site.restore(&backups, &[]).await?;
    ensure!(
        (verified.code == Some(0)) == is_harmless && (restored.code == Some(0)) == is_harmless,
        "{verified:?} {restored:?}"
    );
    ensure!(lost.is_empty(), "{lost:?}");
    if !is_harmless {
        let named = if file.ends_with("manifest.toml") { "manifest".to_owned() } else { text(&file) };
        ensure!(
            [&verified, &restored].iter().all(|ended| ended.err.contains(&named) && ended.err.contains("next:")),
            "{verified:?} {restored:?}"
        );
        let (rest, lost) = site.restore(&backups, &["--accept-loss"]).await?;
        ensure!((rest.code == Some(0)) == verified.err.contains("--accept-loss"), "{verified:?} {rest:?}");
        ensure!(
            rest.code == Some(0)
                || !file.starts_with(backups.join(backup.file_name().context("a name")?).join("files"))
        );
        if rest.code == Some(0) {
            let report = json_of(&rest)?;
            ensure!(
                lost == reported(&report) && report["left_to_do"][0].to_string().contains(&named),
                "{lost:?}: {report}"
            );
        }
    }
    let next = site.run(&backups, &[]).await?;
    ensure!(next.code == Some(0), "{next:?}");
    let verified = site.verify(&backups).await?;
    ensure!(verified.code == Some(0), "the next backup has the damage, too: {verified:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn verify_and_restore_agree_on_every_damaged_file_and_name_every_loss() -> Result<()> {
    let mut site = Site::start().await?;
    site.write(300_000).await?;
    site.back_up_on(1).await?;
    site.write(3_000).await?;
    let backup = site.back_up_on(2).await?;
    let faults = [Fault::Flip, Fault::Cut, Fault::Delete, Fault::Stranger];
    let files = sorted_files(&backup)?;
    for (file, fault) in sample(files.iter().flat_map(|file| faults.map(|fault| (file, fault))), 9) {
        Box::pin(try_fault(&site, &backup, file, fault))
            .await
            .with_context(|| format!("{fault:?} of {}", file.display()))?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_backup_restores_alone_and_beside_half_of_the_next() -> Result<()> {
    let mut site = Site::start().await?;
    site.write(3_000).await?;
    let first = site.back_up_on(1).await?;
    let said = site.said.clone();
    site.write(3_000).await?;
    let second = site.back_up_on(2).await?;
    let arriving = sorted_files(&second)?;
    for count in sample(1..arriving.len(), 4) {
        let temp = tempfile::tempdir()?;
        copy(&[&all_files(&first)?, &arriving[..count]].concat(), &site.backups(), temp.path())?;
        let verified = site.verify(temp.path()).await?;
        let earlier = temp.path().join(first.file_name().context("a name")?);
        ensure!(verified.code == Some(1) && verified.err.contains(&text(&earlier)), "{count} files: {verified:?}");
        ensure!(site.verify(&earlier).await?.code == Some(0), "{count} files");
    }
    let elsewhere = tempfile::tempdir()?;
    fs::rename(&second, elsewhere.path().join("copy"))?;
    site.restores_whole(&elsewhere.path().join("copy")).await?;
    site.said = said;
    site.restores_whole(&site.backups()).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_that_the_node_has_lost_are_named_and_stay_in_the_backups() -> Result<()> {
    let mut site = Site::start().await?;
    site.write(3_000).await?;
    let recalled = site.write(3_000).await?;
    let complete = site.back_up_on(1).await?;
    let never_saved = site.write(3_000).await?;
    let recall = json!({ "type": "recall", "conversation": TALK, "seq": recalled });
    ensure!(ask(&mut site.stage.logged_in("alice", "desk", 1).await?, 1, recall).await?["type"] == "ack");
    site.said.remove(&recalled);
    site.change_data(|data| fs::remove_dir_all(data.join("files"))).await?;

    let backups = site.backups();
    let only_one = ["--keep", "1", "--keep-weekly", "0"];
    let ended = site.run(&backups, &only_one).await?;
    let files = &json_of(&ended)?["files"];
    ensure!(
        ended.code == Some(1) && files["complete"] == false && files["files"] == 1 && complete.exists(),
        "{ended:?}"
    );
    ensure!([1, never_saved].iter().all(|seq| ended.err.contains(&format!("{TALK}: seq {seq}\n"))), "{ended:?}");
    ensure!(!ended.err.contains(&format!("seq {recalled}\n")), "{ended:?}");
    ensure!(site.verify(&backups).await?.err.contains("lacks 1 files"));
    let (restored, lost) = site.restore(&backups, &[]).await?;
    ensure!(lost == [never_saved].into() && reported(&json_of(&restored)?) == lost, "{lost:?}: {restored:?}");

    let saved = complete.join("files");
    site.change_data(|data| {
        copy(&all_files(&saved).unwrap(), &saved, &data.join("files")).map_err(std::io::Error::other)
    })
    .await?;
    for more in [&["--accept-loss"][..], &[]] {
        let ended = site.run(&backups, &[&only_one, more].concat()).await?;
        ensure!(ended.code == Some(0) && json_of(&ended)?["kept"] == 1, "{ended:?}");
    }
    ensure!(site.verify(&backups).await?.out.contains("lacks 1 files of messages, whose loss was accepted"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_leaves_the_nodes_reserve_alone_and_old_ones_go_without_a_new_one() -> Result<()> {
    let mut site = Site::start().await?;
    site.write(3_000).await?;
    let [old, new, broken] = [site.back_up_on(1).await?, site.back_up_on(2).await?, site.back_up_on(3).await?];
    fs::remove_dir_all(broken.join("messages/shard-0001"))?;
    let config = site.stage.config_file(1);
    let reserve = "\n[storage]\nwarn_below = \"900000 GiB\"\nstop_below = \"900000 GiB\"\n";
    fs::write(&config, fs::read_to_string(&config)? + reserve)?;
    let backups = text(&site.backups());
    refused(&["backup", "run", "--config", &config, "--key", &site.key, "--to", &backups], 1, "campanile backup prune")
        .await?;
    ensure!(fs::read_dir(&backups)?.flatten().filter(|entry| entry.path().is_dir()).count() == 3);
    done(&["backup", "prune", "--config", &config, "--to", &backups, "--keep", "1", "--keep-weekly", "0"]).await?;
    ensure!(!old.exists() && site.verify(&new).await?.code == Some(0));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_run_with_old_user_keys_makes_no_backup_worse() -> Result<()> {
    let mut site = Site::start().await?;
    site.write(3_000).await?;
    let config = site.stage.config_file(1);
    let node = Path::new(&config).parent().context("the node's directory")?;
    let stale = site.temp.path().join("stale");
    let but_data: Vec<_> = all_files(node)?.into_iter().filter(|file| !file.starts_with(node.join("data"))).collect();
    copy(&but_data, node, &stale.join("node-1"))?;
    let beside = fs::read_dir(site.stage.cluster.dir())?.flatten().map(|entry| entry.path());
    let beside: Vec<_> =
        beside.filter(|path| path.is_file()).chain(all_files(&site.stage.cluster.dir().join("apps"))?).collect();
    copy(&beside, site.stage.cluster.dir(), &stale)?;
    done(&["keys", "rotate", "--config", &config]).await?;
    let admin = site.stage.cluster.admin(1)?;
    until("the new keys are in use", async || Ok(admin.get::<Value>("/v1/keys").await?["generation"] == 2)).await?;

    let [stale, backups] = [stale.join("node-1/campanile.toml"), site.backups()].map(|path| text(&path));
    let run = ["backup", "run", "--config", &stale, "--key", &site.key, "--to", &backups];
    refused(&run, 1, "not the cluster's current ones").await?;
    let earlier = site.back_up_on(1).await?;
    done(&run).await?;
    ensure!(site.verify(&earlier).await?.code == Some(0) && site.verify(&site.backups()).await?.code == Some(0));
    Ok(())
}
