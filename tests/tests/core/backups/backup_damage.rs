//! What `backup verify` passes can be restored, and no command hides a loss: whichever file of a backup is damaged, and
//! whatever the node has lost.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tests::attachments::{all_files, ask, brought, client, message, on_disk};
use tests::cli::{campanile, done, refused};
use tests::{TestStage, sample, until};

use super::site::{Fault, Site, TALK, copy, json_of, reported, sorted_files, text};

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
    site.seal().await?;
    site.back_up_on(1).await?;
    site.write(3_000).await?;
    let backup = site.back_up_on(2).await?;
    let files = sorted_files(&backup)?;
    for (file, fault) in sample(files.iter().flat_map(|file| Fault::ALL.map(|fault| (file, fault))), 11) {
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
    ensure!(site.verify(&backups).await?.err.contains("lacks 1 message files"));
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
async fn backup_reports_lost_files_that_only_a_report_or_a_hold_keeps() -> Result<()> {
    let mut site = Site::start().await?;
    let reported = site.write(3_000).await?;
    let held = site.write(3_000).await?;
    site.back_up_on(1).await?;
    let report = json!({ "type": "report", "conversation": TALK, "seq": reported, "text": "rude" });
    let answer = ask(&mut site.stage.logged_in("bob", "desk", 1).await?, 1, report).await?;
    ensure!(answer["type"] != "error", "{answer}");
    let mut alice = site.stage.logged_in("alice", "desk", 1).await?;
    let recall = |seq| json!({ "type": "recall", "conversation": TALK, "seq": seq });
    ensure!(ask(&mut alice, 1, recall(reported)).await?["type"] == "ack");
    let config = site.stage.config_file(1);
    done(&["security", "block", "--config", &config, "--user", "alice", "--how", "kept", "--reason", "case-1"]).await?;
    ensure!(ask(&mut alice, 2, recall(held)).await?["type"] == "ack");
    site.change_data(|data| fs::remove_dir_all(data.join("files"))).await?;

    let ended = site.run(&site.backups(), &[]).await?;
    let names_both = ["a message for review", "a removed message"].iter().all(|kind| ended.err.contains(kind));
    ensure!(ended.code == Some(1) && names_both, "{ended:?}");
    ensure!(json_of(&ended)?["files"]["files"] == 2, "the earlier backup had both: {ended:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn backup_reports_a_lost_file_of_an_edit_only_if_a_hold_kept_it() -> Result<()> {
    let mut site = Site::on(TestStage::configured(1, 1, "\n[retention]\nsweep_every = \"100ms\"\n").await?).await?;
    let freed = site.write(3_000).await?;
    let held = site.write(3_000).await?;
    site.back_up_on(1).await?;
    let mut alice = site.stage.logged_in("alice", "desk", 1).await?;
    let files = client(&site.stage, 1)?;
    let mut replace_file = async |seq: u64| {
        let sent = message(&Value::Null, &brought(&files, &mut alice, b"another file").await?);
        let edit = json!({
            "type": "edit", "conversation": TALK, "seq": seq, "client_msg_id": sent["client_msg_id"],
            "body": sent["body"],
        });
        let answer = ask(&mut alice, 1, edit).await?;
        ensure!(answer["type"] == "ack", "{answer}");
        Ok(())
    };
    let before = on_disk(&site.stage, 1)?;
    replace_file(freed).await?;
    until("the freed file is removed", async || Ok(!on_disk(&site.stage, 1)?.is_superset(&before))).await?;
    let config = site.stage.config_file(1);
    done(&["security", "block", "--config", &config, "--user", "alice", "--how", "kept", "--reason", "case-1"]).await?;
    replace_file(held).await?;
    // Another hold that covers the conversation takes the place of the first, before any backup has seen either.
    done(&["security", "block", "--config", &config, "--user", "bob", "--how", "kept", "--reason", "case-1"]).await?;
    done(&["security", "unblock", "--config", &config, "--user", "alice", "--how", "kept"]).await?;
    site.change_data(|data| fs::remove_dir_all(data.join("files"))).await?;

    let ended = site.run(&site.backups(), &[]).await?;
    let is_named = |seq| ended.err.contains(&format!("seq {seq}, before an edit"));
    ensure!(ended.code == Some(1) && is_named(held) && !is_named(freed), "{ended:?}");
    ensure!(json_of(&ended)?["files"]["files"] == 1, "the earlier backup had it: {ended:?}");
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_week_one_backup_shares_no_file_with_the_earlier_ones() -> Result<()> {
    let mut site = Site::start().await?;
    site.write(3_000).await?;
    let mut own = Vec::new();
    for day in 1..=9 {
        let files = all_files(&site.back_up_on(day).await?)?;
        own.extend(files.iter().all(|file| file.metadata().is_ok_and(|found| found.nlink() == 1)).then_some(day));
    }
    ensure!(own == [1, 8], "{own:?}");
    Ok(())
}
