//! Whichever file of a data directory is damaged: no wrong byte is served, no success hides a loss, and either the rest stays
//! usable or the node names the file and the remedy.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use chat::ids::{ConversationId, NodeId, ShardId};
use node_control::local::LocalError;
use serde_json::json;
use storage::audit::copies::{LogCopies, LogSource};
use tests::attachments::{all_files, ask};
use tests::cli::{CommandEnd, campanile, done};
use tests::{DEADLINE, TestStage, app, sample, until, user};
use uuid::Uuid;

use super::rescue::rescue;
use super::site::{Fault, Site, TALK, copy, json_of, reported, sorted_files, text};

/// One file of each kind. Names differ by ids, days and logs, and a segment's name does not show what it has.
fn kinds(data: &Path) -> Result<Vec<PathBuf>> {
    let mut kinds = BTreeMap::new();
    for file in sorted_files(data)? {
        let name = text(file.strip_prefix(data)?);
        let is_variable = |word: &str| word.chars().all(|c| c.is_ascii_hexdigit() || c == '-') && word != "db";
        let is_log = |word: &str| ["admin", "incident", "login", "usage"].contains(&word) && name.starts_with("audit");
        let words = name.split(['/', '.']).filter(|word| !is_variable(word) && !is_log(word));
        let is_unique = name.starts_with("history") || name.starts_with("wal");
        let kind = if is_unique { name.clone() } else { words.collect::<Vec<_>>().join(" ") };
        kinds.entry(kind).or_insert(file);
    }
    Ok(kinds.into_values().collect())
}

/// The directories of a site as they were, to begin each case with.
struct Pristine {
    saved: tempfile::TempDir,
    dirs: Vec<PathBuf>,
    said: BTreeMap<u64, Result<String, Vec<u8>>>,
}

impl Pristine {
    /// The backup has the older half of the messages. The nodes are stopped afterwards.
    async fn of(site: &mut Site) -> Result<Self> {
        for bytes in [300_000, 3_000] {
            site.write(bytes).await?;
            site.write(3_000).await?;
            site.seal().await?;
            if bytes > 3_000 {
                site.back_up_on(1).await?;
            }
        }
        done(&["cluster", "status", "--config", &site.stage.config_file(1), "--wait"]).await?;
        ensure!(site.stage.cluster.stop_all(DEADLINE).await);
        let nodes = site.stage.cluster.nodes().into_iter().map(|node| data_dir(site, node));
        let dirs = nodes.chain([Ok(site.backups())]).collect::<Result<Vec<_>>>()?;
        let saved = tempfile::tempdir()?;
        for (number, dir) in dirs.iter().enumerate() {
            copy(&all_files(dir)?, dir, &saved.path().join(number.to_string()))?;
        }
        Ok(Self { saved, dirs, said: site.said.clone() })
    }

    fn bring_back(&self, site: &mut Site) -> Result<()> {
        for node in site.stage.cluster.nodes() {
            drop(site.stage.cluster.kill(node));
            tests::logs::assert_no_fault(&site.stage.cluster.log(node));
            drop(fs::write(site.stage.cluster.log(node), ""));
        }
        for (number, dir) in self.dirs.iter().enumerate() {
            fs::remove_dir_all(dir)?;
            let saved = self.saved.path().join(number.to_string());
            copy(&all_files(&saved)?, &saved, dir)?;
        }
        site.said.clone_from(&self.said);
        Ok(())
    }
}

fn data_dir(site: &Site, node: NodeId) -> Result<PathBuf> {
    Ok(site.stage.cluster.config(node)?.node.data_dir.clone())
}

/// Returns false if the node refuses to start. It must then name the place of the damage, and what to do.
async fn starts(site: &mut Site, node: NodeId, file: &Path) -> Result<bool> {
    site.stage.cluster.start(node)?;
    match site.stage.cluster.wait_ready(node, DEADLINE).await {
        Ok(()) => Ok(true),
        Err(LocalError::Ended { status, log, .. }) => {
            let said = fs::read_to_string(log)?;
            let is_named = said.contains(&text(file.parent().context("a directory")?));
            ensure!(status.ends_with("78") && is_named && said.contains("docs/operate/verify"), "{status}: {said}");
            Ok(false)
        }
        Err(error) => bail!(error),
    }
}

async fn on_node(site: &Site, node: NodeId, words: &[&str]) -> Result<CommandEnd> {
    campanile(&[words, &["--config", &site.stage.config_file(node)]].concat()).await
}

/// Sends a message in a shard that does not have the file.
async fn other_shard_goes_on(site: &Site, file: &Path) -> Result<()> {
    let is_elsewhere = |name: &String| {
        let shard = ShardId::of_conversation(&app(), &ConversationId::private(user(name), user("bob")), 2);
        !file.parent().is_some_and(|dir| dir.ends_with(format!("{:04}", shard.0)))
    };
    let from = (0..).map(|number| format!("carol{number}")).find(is_elsewhere).context("a name")?;
    let body = json!({ "kind": "text", "text": "still here" });
    let send = json!({ "type": "send", "to": { "user": "bob" }, "client_msg_id": Uuid::now_v7(), "body": body });
    let answer = ask(&mut site.stage.logged_in(&from, "desk", 1).await?, 1, send).await?;
    ensure!(answer["type"] == "ack", "the other shard does not go on: {answer}");
    Ok(())
}

/// As [`starts`], but a node that refuses because of its audit logs begins new ones.
async fn starts_with_any_logs(site: &mut Site, file: &Path) -> Result<bool> {
    if starts(site, 1, file).await? {
        return Ok(true);
    }
    if !file.starts_with(data_dir(site, 1)?.join("audit")) {
        return Ok(false);
    }
    ensure!(repair(site).await? == (BTreeSet::new(), 0) && starts(site, 1, file).await?);
    let readers = on_node(site, 1, &["privacy", "readers", "bob"]).await?;
    ensure!(readers.out.contains("may be missing: records of node 1"), "{readers:?}");
    Ok(true)
}

/// A backup is either refused with a reason, or restores what its report says.
async fn backs_up(site: &Site, may_lack: &BTreeSet<u64>, more: &[&str]) -> Result<bool> {
    let run = site.run(&site.backups(), more).await?;
    let verified = site.verify(&site.backups()).await?;
    ensure!(run.code == Some(0) || run.err.contains("next:"), "{run:?}");
    if run.code == Some(0) {
        let (restored, lost) = site.restore(&site.backups(), &[]).await?;
        ensure!(verified.code == Some(0) && restored.code == Some(0), "{verified:?} {restored:?}");
        ensure!(lost == *may_lack, "{lost:?} are not in the backup");
    }
    Ok(run.code == Some(0))
}

/// Repairs the stopped node, and returns the seqs that are lost for good.
async fn repair(site: &Site) -> Result<(BTreeSet<u64>, usize)> {
    let oldest = text(&site.backups().join("2020-01-01T020000Z"));
    let command = ["node", "repair", "--backup", &oldest, "--key", &site.key, "--json"];
    let asked = on_node(site, 1, &command).await?;
    let mut lost = json_of(&asked)?["lost"].take();
    if asked.code != Some(0) {
        ensure!(asked.err.contains("--accept-loss"), "{asked:?}");
        let again = json_of(&on_node(site, 1, &command).await?)?;
        ensure!(again["lost"] == lost, "nothing is given up unasked: {again} {lost}");
        let accepted = on_node(site, 1, &[&command[..], &["--accept-loss"]].concat()).await?;
        lost["accepted"] = true.into();
        ensure!(accepted.code == Some(0) && json_of(&accepted)?["lost"] == lost, "{accepted:?} {lost}");
    }
    let talks = lost["messages"].as_array().into_iter().flatten().filter(|talk| talk["conversation"] == TALK);
    let seqs = reported(&json!({ "missing": talks.collect::<Vec<_>>() }));
    Ok((seqs, lost["files"].as_array().map_or(0, Vec::len)))
}

async fn try_alone(site: &mut Site, file: &Path, fault: Fault) -> Result<()> {
    fault.strike(file)?;
    if !starts_with_any_logs(site, file).await? {
        ensure!(fault != Fault::Stranger);
        return Ok(());
    }
    let scrub = on_node(site, 1, &["cluster", "scrub"]).await?;
    let unreadable = site.unreadable(&site.stage, 1).await?;
    let mut lost = BTreeSet::new();
    if scrub.code == Some(0) {
        ensure!(unreadable.is_empty(), "the scrub has not found that {unreadable:?} are lost");
    } else if let Ok(log_file) = file.strip_prefix(data_dir(site, 1)?.join("audit")) {
        // A start checks only the end of an audit log. The operator repairs earlier damage by hand.
        let doctor = on_node(site, 1, &["doctor"]).await?.out;
        ensure!([&scrub.out, &doctor].iter().all(|said| said.contains(&text(log_file))), "{scrub:?} {doctor}");
        ensure!(unreadable.is_empty() && scrub.err.contains("verify-audit-logs.md"), "{scrub:?}");
    } else {
        let status = on_node(site, 1, &["cluster", "status"]).await?.out;
        let doctor = on_node(site, 1, &["doctor"]).await?.out;
        let ready = format!("{:?}", site.stage.cluster.admin(1)?.ready().await?);
        for said in [&scrub.err, &status, &doctor, &ready] {
            ensure!(said.contains("node repair"), "{said}");
        }
        other_shard_goes_on(site, file).await?;
        backs_up(site, &lost, &[]).await?;
        ensure!(site.stage.cluster.stop(1, DEADLINE).await?);
        let (seqs, files) = repair(site).await?;
        ensure!(starts(site, 1, file).await?);
        lost = site.unreadable(&site.stage, 1).await?;
        ensure!(lost.is_superset(&seqs) && lost.len() == seqs.len() + files, "{lost:?} {seqs:?} {files}");
        ensure!(lost.first().is_none_or(|seq| *seq > 4), "the backup has {lost:?}");
        let scrub = on_node(site, 1, &["cluster", "scrub"]).await?;
        ensure!(scrub.code == Some(0), "{scrub:?}");
        let audit = on_node(site, 1, &["audit", "search", "--log", "admin"]).await?;
        ensure!(lost.is_empty() || audit.out.contains("node.accept_loss"), "{audit:?}");
    }
    site.write(3_000).await?;
    let is_backed_up = backs_up(site, &lost, if lost.is_empty() { &[] } else { &["--accept-loss"] }).await?;
    ensure!(is_backed_up || file.starts_with(data_dir(site, 1)?.join("audit")));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_single_node_names_every_damaged_file_and_goes_on_after_its_repair() -> Result<()> {
    let mut site = Site::on(TestStage::start(1, 2).await?).await?;
    let pristine = Pristine::of(&mut site).await?;
    let files = kinds(&data_dir(&site, 1)?)?;
    let mut failures = Vec::new();
    for (file, fault) in sample(files.iter().flat_map(|file| Fault::ALL.map(|fault| (file, fault))), 17) {
        pristine.bring_back(&mut site)?;
        let tried = Box::pin(try_alone(&mut site, file, fault)).await;
        failures.extend(tried.err().map(|error| format!("{fault:?} of {}: {error:#}", file.display())));
    }
    ensure!(failures.is_empty(), "{}", failures.join("\n\n"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn backup_of_a_damaged_audit_log_warns_without_removing_the_intact_one() -> Result<()> {
    let mut site = Site::on(TestStage::start(1, 1).await?).await?;
    site.write(3_000).await?;
    let earlier = site.back_up_on(1).await?;

    let files = sorted_files(&data_dir(&site, 1)?.join("audit/login"))?;
    let file = files.iter().find(|file| text(file).ends_with(".seg")).context("a segment")?;
    // In place, because the node goes on writing.
    let segment = fs::File::options().read(true).write(true).open(file)?;
    let mut byte = [0];
    segment.read_exact_at(&mut byte, 200)?;
    segment.write_all_at(&[byte[0] ^ 1], 200)?;
    site.write(3_000).await?;
    // No scrub has run, so the first of these must find the damage.
    for options in [&["--keep", "1", "--keep-weekly", "0"][..], &["--full"]] {
        let run = site.run(&site.backups(), options).await?;
        let warns = run.err.contains("damaged audit log") && run.err.contains("node-1/login/");
        ensure!(run.code == Some(0) && warns && json_of(&run)?["damaged_audit_logs"][0].is_string(), "{run:?}");
    }
    ensure!(earlier.exists(), "the last intact backup was removed");

    // After a kill, the journal would repair the record.
    ensure!(site.stage.cluster.stop(1, DEADLINE).await?);
    let rescued = rescue(&site, &[1], &site.backups()).await?;
    ensure!(rescued.code == Some(0) && rescued.err.contains("node-1/login/"), "{rescued:?}");
    // The drill finds this fault only if the rescue has taken the logs.
    let drilled = campanile(&["backup", "drill", &text(&site.backups()), "--key", &site.key]).await?;
    ensure!(drilled.code == Some(1) && drilled.err.contains("node-1/login/"), "{drilled:?}");
    Ok(())
}

/// The lengths of node 1's audit files in the copy on node 2. The files there are longer if a stop has interrupted a fetch.
fn copied_lengths(site: &Site) -> Result<BTreeMap<String, u64>> {
    let config = site.stage.cluster.config(2)?;
    let source = LogSource { cluster: config.cluster.id.clone(), node: 1 };
    Ok(LogCopies::beside(&config.audit_dir())?.state(&source)?.files)
}

/// How much of node 1's file another node has. The last checkpoint before a stop is copied only after the next start.
fn copied_length(site: &Site, file: &Path) -> Result<usize> {
    let Ok(in_log) = file.strip_prefix(data_dir(site, 1)?.join("audit")) else { return Ok(usize::MAX) };
    Ok(copied_lengths(site)?.get(&text(in_log)).map_or(Ok(usize::MAX), |length| usize::try_from(*length))?)
}

async fn try_among_three(site: &mut Site, file: &Path, fault: Fault) -> Result<()> {
    fault.strike_within(file, copied_length(site, file)?)?;
    site.stage.cluster.start(2)?;
    site.stage.cluster.start(3)?;
    if !starts_with_any_logs(site, file).await? {
        site.stage.cluster.wait_ready(2, DEADLINE).await?;
        ensure!(fault != Fault::Stranger && site.unreadable(&site.stage, 2).await?.is_empty());
        return Ok(());
    }
    site.stage.cluster.wait_all_ready(DEADLINE).await?;
    let scrub = on_node(site, 1, &["cluster", "scrub"]).await?;
    // A cut also takes the last cosignature, of which there is no copy.
    let is_beyond_repair = fault == Fault::Cut && file.extension().is_some_and(|end| end == "cosigned");
    let own_log = file.strip_prefix(data_dir(site, 1)?.join("audit"));
    let is_named = is_beyond_repair && own_log.is_ok_and(|path| scrub.out.contains(&text(path)));
    ensure!(scrub.code == Some(0) || is_named, "{scrub:?}");
    ensure!(site.unreadable(&site.stage, 1).await?.is_empty());
    site.write(3_000).await?;
    ensure!(backs_up(site, &BTreeSet::new(), &[]).await? || file.starts_with(data_dir(site, 1)?.join("audit")));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_three_nodes_gets_back_what_it_has_lost_and_passes_it_on() -> Result<()> {
    let mut site = Site::on(TestStage::start(3, 1).await?).await?;
    let is_cosigned = |path: &String| path.starts_with("admin/") && path.ends_with(".cosigned");
    until("a cosignature is copied", async || Ok(copied_lengths(&site)?.keys().any(is_cosigned))).await?;
    let pristine = Pristine::of(&mut site).await?;
    let data = data_dir(&site, 1)?;
    // The first kind is that of a copy of another node's audit logs.
    let mut files = kinds(&data)?;
    files.sort_by_key(|file| !(file.starts_with(data.join("audit-copies")) && text(file).ends_with(".seg")));
    let faults = [Fault::Cut, Fault::Flip, Fault::Delete, Fault::Stranger];
    let mut failures = Vec::new();
    for (file, fault) in sample(files.iter().flat_map(|file| faults.map(|fault| (file, fault))), usize::MAX) {
        pristine.bring_back(&mut site)?;
        let tried = Box::pin(try_among_three(&mut site, file, fault)).await;
        failures.extend(tried.err().map(|error| format!("{fault:?} of {}: {error:#}", file.display())));
    }
    ensure!(failures.is_empty(), "{}", failures.join("\n\n"));

    // Only the copy for a new node reads the damage. Each node has it in another file.
    pristine.bring_back(&mut site)?;
    for node in [1, 2] {
        let mut segments = all_files(&data_dir(&site, node)?.join("history"))?;
        segments.sort_by_key(|file| file.metadata().map_or(0, |found| found.len()));
        Fault::Flip.strike(if node == 1 { segments.first() } else { segments.last() }.context("a segment")?)?;
        site.stage.cluster.start(node)?;
    }
    site.stage.cluster.wait_all_ready(DEADLINE).await?;
    let removed = on_node(&site, 1, &["node", "remove", "3", "--yes", "--accept-loss"]).await?;
    ensure!(removed.code == Some(0), "{removed:?}");
    site.stage.cluster.forget(3);
    let joined = site.stage.cluster.join("", None).await?;
    site.stage.cluster.start(joined)?;
    site.stage.cluster.wait_ready(joined, DEADLINE).await?;
    let admin = site.stage.cluster.admin(joined)?;
    let votes = async || Ok(admin.status().await?.cluster.shards.iter().all(|shard| shard.voters.contains(&joined)));
    until("the new node has every shard", votes).await?;
    ensure!(site.unreadable(&site.stage, joined).await?.is_empty());
    Ok(())
}
