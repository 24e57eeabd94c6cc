//! The nightly backups of each release restore, and its data directory is rescued. Neither needs an upgrade.

use anyhow::{Result, ensure};
use serde_json::json;
use tests::attachments::ask;
use tests::cli::done;
use tests::http::HttpBackend;

use super::fixture::{connected, path, rescued, restored, restored_closed, unpack};
use super::recorded::{
    AFTER_FULL, AFTER_INCREMENTAL, LEVEL_4, LEVEL_5, LEVEL_6, LEVEL_7, LEVEL_8, LEVEL_9, LEVEL_10, Release, TODAY,
    all_is_there, all_with_audit_logs_is_there, is_kept, last_message_of_level_6_is_there, level_9_rules_apply,
    level_10_rules_apply, recorded, the_hold_has_kept, the_team_goes_on, write_and_back_up,
};

/// The two nightly backups of a level.
const FULL_7: &str = "backups/2026-12-29T135644Z";
const INCREMENTAL_7: &str = "backups/2026-12-30T135657Z";
const FULL_8: &str = "backups/2026-12-30T133932Z";
const INCREMENTAL_8: &str = "backups/2026-12-31T133957Z";
const FULL_9: &str = "backups/2027-01-01T152407Z";
const INCREMENTAL_9: &str = "backups/2027-01-02T152413Z";
const FULL_10: &str = "backups/2027-01-08T024735Z";
const INCREMENTAL_10: &str = "backups/2027-01-09T024810Z";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_backup_of_level_7_restores_whole() -> Result<()> {
    let (cluster, _dir) = unpack(LEVEL_7.name)?;
    let stage = restored(cluster.dir(), FULL_7, &[]).await?;
    all_with_audit_logs_is_there(&stage, &LEVEL_7, cluster.dir(), &[]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_incremental_backup_of_level_7_restores_whole_without_its_base() -> Result<()> {
    let (cluster, _dir) = unpack(LEVEL_7.name)?;
    let home = cluster.dir();
    std::fs::remove_dir_all(home.join(FULL_7))?;
    let stage = restored(home, INCREMENTAL_7, &[]).await?;
    write_and_back_up(&stage, home).await?;
    all_with_audit_logs_is_there(&stage, &LEVEL_7, home, &[AFTER_FULL, TODAY]).await?;
    the_hold_has_kept(&stage, &["recalled under a hold"]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_incremental_backup_of_level_8_restores_whole_without_its_base() -> Result<()> {
    let (cluster, _dir) = unpack(LEVEL_8.name)?;
    let home = cluster.dir();
    std::fs::remove_dir_all(home.join(FULL_8))?;
    let stage = restored(home, INCREMENTAL_8, &[]).await?;
    all_with_audit_logs_is_there(&stage, &LEVEL_8, home, &[AFTER_FULL]).await?;
    the_team_goes_on(&stage).await
}

/// Before it, Bob withdrew C5 and Erik was erased. After it, Cara withdrew C2 and Fay was erased.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_backup_of_level_8_brings_back_no_withdrawn_consent_and_no_erased_user() -> Result<()> {
    let (cluster, _dir) = unpack(LEVEL_8.name)?;
    let home = cluster.dir();
    let [backup, key, to] = [FULL_8, "backup.key", "reported"].map(|name| path(home, name));
    let report = done(&["backup", "restore", &backup, "--key", &key, "--to", &to, "--nodes", "1"]).await?;
    for expected in [
        "of 2026-12-30 13:39:35 UTC\n",
        "the destroyed keys of 1 users",
        "1 erasure(s), and the withdrawals of consent of 1 user(s)",
    ] {
        ensure!(report.contains(expected), "{expected} is not in {report}");
    }

    let stage = restored(home, FULL_8, &[]).await?;
    for (user, groups) in [("alice", json!(["C2", "C5"])), ("bob", json!(["C2"])), ("cara", json!(["C5"]))] {
        let consent = ask(&mut connected(&stage, user).await?, 2, json!({"type": "get_consent"})).await?;
        ensure!(consent["agreed"]["groups"] == groups, "{user}: {consent}");
    }
    for (erased, conversation) in [("Erik", "g:01936f3e-7c00-7000-8000-0000000000d1"), ("Fay", "p:alice:fay")] {
        let history = json!({"type": "history", "conversation": conversation});
        let page = ask(&mut connected(&stage, "alice").await?, 2, history).await?;
        ensure!(page["events"][0].is_object() && !page.to_string().contains(&format!("{erased} is erased")), "{page}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_incremental_backup_of_level_9_restores_whole_without_its_base() -> Result<()> {
    let (cluster, _dir) = unpack(LEVEL_9.name)?;
    let home = cluster.dir();
    std::fs::remove_dir_all(home.join(FULL_9))?;
    let stage = restored(home, INCREMENTAL_9, &[]).await?;
    all_with_audit_logs_is_there(&stage, &LEVEL_9, home, &[AFTER_FULL]).await?;
    level_9_rules_apply(&stage, home).await
}

/// Reviews are deleted after 30 days, so only a cluster that may not delete yet has them at every date.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_backup_of_level_9_restores_reported_messages() -> Result<()> {
    let (cluster, _dir) = unpack(LEVEL_9.name)?;
    let stage = restored_closed(cluster.dir(), FULL_9, &[]).await?;
    let before = recorded(cluster.dir(), "reviews.json")?;
    let now = HttpBackend::of(&stage, 1).await?.get("/v1/reviews").await?;
    ensure!(is_kept(&before, &now), "{before} is not in {now}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_incremental_backup_of_level_10_restores_whole_without_its_base() -> Result<()> {
    let (cluster, _dir) = unpack(LEVEL_10.name)?;
    let home = cluster.dir();
    std::fs::remove_dir_all(home.join(FULL_10))?;
    let stage = restored(home, INCREMENTAL_10, &[]).await?;
    all_with_audit_logs_is_there(&stage, &LEVEL_10, home, &[AFTER_FULL]).await?;
    level_10_rules_apply(&stage, home).await
}

async fn is_rescued_whole(release: &Release) -> Result<()> {
    let (cluster, _dir) = unpack(release.name)?;
    let stage = rescued(&cluster, &[1]).await?;
    all_is_there(&stage, release).await
}

async fn is_rescued_with_its_audit_logs(release: &Release) -> Result<()> {
    let (cluster, _dir) = unpack(release.name)?;
    let stage = rescued(&cluster, &[1]).await?;
    all_with_audit_logs_is_there(&stage, release, cluster.dir(), &[AFTER_FULL, AFTER_INCREMENTAL]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_of_level_4_is_rescued_whole() -> Result<()> {
    is_rescued_whole(&LEVEL_4).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_of_level_5_is_rescued_whole() -> Result<()> {
    is_rescued_whole(&LEVEL_5).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_of_level_6_is_rescued_whole() -> Result<()> {
    let (cluster, _dir) = unpack(LEVEL_6.name)?;
    let stage = rescued(&cluster, &[1]).await?;
    all_is_there(&stage, &LEVEL_6).await?;
    last_message_of_level_6_is_there(&stage).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_of_level_7_is_rescued_whole() -> Result<()> {
    is_rescued_with_its_audit_logs(&LEVEL_7).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_of_level_8_is_rescued_whole() -> Result<()> {
    is_rescued_with_its_audit_logs(&LEVEL_8).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_of_level_9_is_rescued_whole() -> Result<()> {
    is_rescued_with_its_audit_logs(&LEVEL_9).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_of_level_10_is_rescued_whole() -> Result<()> {
    is_rescued_with_its_audit_logs(&LEVEL_10).await
}
