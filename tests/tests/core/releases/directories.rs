//! The data directory of each release opens, whole, and its backups go on.

use std::path::Path;

use anyhow::{Context, Error, Result, ensure};
use chat::ids::ShardId;
use node_base::config::NodeConfig;
use serde_json::json;
use storage::damage::Database;
use storage::{DirectoryFormat, Engine, SegmentSizes};
use tests::attachments::ask;
use tests::cli::done;
use tests::logins::{login, password};
use tests::{DEADLINE, TestStage, until};
use uuid::Uuid;

use super::fixture::{PASSWORD, connected, path, restored, started_closed, unpack, upgrade, upgraded};
use super::recorded::{
    AFTER_FULL, AFTER_INCREMENTAL, LEVEL_4, LEVEL_5, LEVEL_6, LEVEL_7, LEVEL_8, LEVEL_9, LEVEL_10, Release, TODAY,
    all_is_there, all_with_audit_logs_is_there, is_kept, last_message_of_level_6_is_there, level_9_rules_apply,
    level_10_rules_apply, the_hold_has_kept, the_team_goes_on, write_and_back_up,
};

/// Does at once what a node does with much more history.
async fn move_into_segments(stage: &mut TestStage) -> Result<()> {
    ensure!(stage.cluster.stop(1, DEADLINE).await?);
    let config = NodeConfig::load(Path::new(&stage.config_file(1)))?;
    let options = config.storage_options(&config.load_keys()?);
    let engine = Engine::open(options.clone())?;
    engine.upgrade(DirectoryFormat::Segments)?;
    for shard in (0..=config.cluster.shards).map(ShardId) {
        let state = engine.state(shard)?;
        engine.log(shard)?.purge(state.applied().position.context("an applied entry")?)?;
        while state.seal_history(SegmentSizes { log_bytes: 500, state_records: 1 }, 0)? {}
    }
    engine.close();
    ensure!(options.dir.join("history").exists());
    until("the database is released", async || Ok(storage::damage::is_released(&options.dir))).await?;
    stage.cluster.start(1)?;
    Ok(stage.cluster.wait_ready(1, DEADLINE).await?)
}

/// Whether a key of the stopped node's database does.
fn names_bob(home: &str) -> Result<bool> {
    let database = Database::open(&Path::new(home).join("node-1/data")).map_err(Error::msg)?;
    let records = database.records().map_err(Error::msg)?;
    Ok(records.iter().any(|record| record.key.contains(&storage::hex(b"bob"))))
}

async fn its_backup_restores_whole(stage: &TestStage, release: &Release, more: &[&str]) -> Result<()> {
    let home = stage.cluster.dir();
    let people = path(home, "people.keys");
    done(&["keys", "copy", "--config", &stage.config_file(1), "--key", &path(home, "backup.key"), &people]).await?;
    let again = restored(home, "backup", &[&["--people", people.as_str()], more].concat()).await?;
    all_is_there(&again, release).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn data_without_files_of_level_4_opens_whole() -> Result<()> {
    let mut stage = upgraded(LEVEL_4.name).await?;
    let home = stage.cluster.dir().to_string_lossy().into_owned();
    all_is_there(&stage, &LEVEL_4).await?;

    let id = "01936f3e-7c00-7000-8000-000000000109";
    let body = json!({"kind": "text", "text": "and on it goes"});
    let more = json!({"type": "send", "to": {"user": "alice"}, "client_msg_id": id, "body": body});
    let acked = ask(&mut connected(&stage, "bob").await?, 2, more).await?;
    ensure!((&acked["type"], &acked["seq"]) == (&json!("ack"), &json!(8)), "{acked}");
    until("nobody is named in the database's keys", async || {
        ensure!(stage.cluster.stop(1, DEADLINE).await?);
        let named = names_bob(&home)?;
        stage.cluster.start(1)?;
        stage.cluster.wait_ready(1, DEADLINE).await?;
        Ok(!named)
    })
    .await?;
    all_is_there(&stage, &LEVEL_4).await?;
    its_backup_restores_whole(&stage, &LEVEL_4, &[]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn data_with_files_of_level_5_keeps_its_format_until_the_upgrade_and_survives_a_crash_after_it() -> Result<()> {
    let (cluster, dir) = started_closed(LEVEL_5.name).await?;
    let identity = cluster.dir().join("node-1/data/identity.toml");
    let has_format =
        |format: u32| std::fs::read_to_string(&identity).map(|text| text.contains(&format!("format = {format}")));
    ensure!(has_format(2)?, "the format has changed while the node is closed");
    let mut stage = upgrade(cluster, dir).await?;
    all_is_there(&stage, &LEVEL_5).await?;
    until("the data directory has format 4", async || Ok(has_format(4)?)).await?;

    // Long enough for placeholders in the log.
    let body = json!({"kind": "text", "text": "All of this is one message. ".repeat(120) + "The end."});
    let mut seqs = Vec::new();
    for _ in 0..2 {
        let send = json!({"type": "send", "to": {"user": "alice"}, "client_msg_id": Uuid::now_v7(), "body": body});
        let acked = ask(&mut connected(&stage, "bob").await?, 2, send).await?;
        seqs.push(acked["seq"].as_u64().with_context(|| acked.to_string())?);
        stage.cluster.kill(1)?;
        stage.cluster.start(1)?;
        stage.cluster.wait_ready(1, DEADLINE).await?;
    }
    all_is_there(&stage, &LEVEL_5).await?;
    let history = json!({"type": "history", "conversation": "p:alice:bob", "after": seqs[0] - 1});
    let page = ask(&mut connected(&stage, "bob").await?, 2, history).await?;
    let written = json!([{"seq": seqs[0], "body": body}, {"seq": seqs[1], "body": body}]);
    ensure!(is_kept(&written, &page["events"]), "{page}");
    its_backup_restores_whole(&stage, &LEVEL_5, &["--files", &path(stage.cluster.dir(), "files")]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn data_with_threads_polls_and_folders_of_level_6_opens_whole() -> Result<()> {
    let mut stage = upgraded(LEVEL_6.name).await?;
    let copies = path(stage.cluster.dir(), "files");
    all_is_there(&stage, &LEVEL_6).await?;
    last_message_of_level_6_is_there(&stage).await?;
    move_into_segments(&mut stage).await?;
    all_is_there(&stage, &LEVEL_6).await?;
    its_backup_restores_whole(&stage, &LEVEL_6, &["--files", &copies]).await
}

async fn its_logs_verify_and_its_backups_go_on(stage: &TestStage, release: &Release) -> Result<()> {
    let home = stage.cluster.dir();
    let [logs, keys, seen] = ["node-1/data/audit", "audit.keys", "audit.seen"].map(|name| path(home, name));
    done(&["audit", "verify", &logs, "--log-key", &keys, "--seen", &seen]).await?;

    let report = write_and_back_up(stage, home).await?;
    let made = report["dir"].as_str().context("its directory")?;
    // How many chunks are reused depends on the date, because the node merges segments as they age.
    let manifest = std::fs::read_to_string(Path::new(made).join("messages/manifest.toml"))?;
    let has_base = manifest.lines().any(|line| line == "round = 2") && report["files"]["copied"] == 0;
    ensure!(has_base, "the release's backup is not its base: {report}");
    let again = restored(home, made, &[]).await?;
    all_with_audit_logs_is_there(&again, release, home, &[AFTER_FULL, AFTER_INCREMENTAL, TODAY]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn data_with_segments_of_level_7_opens_whole_and_its_nightly_backups_go_on() -> Result<()> {
    let stage = upgraded(LEVEL_7.name).await?;
    let home = stage.cluster.dir();
    all_with_audit_logs_is_there(&stage, &LEVEL_7, home, &[AFTER_FULL, AFTER_INCREMENTAL]).await?;
    the_hold_has_kept(&stage, &["recalled under a hold"]).await?;
    its_logs_verify_and_its_backups_go_on(&stage, &LEVEL_7).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn data_with_a_team_of_level_8_opens_whole_and_its_nightly_backups_go_on() -> Result<()> {
    let stage = upgraded(LEVEL_8.name).await?;
    all_with_audit_logs_is_there(&stage, &LEVEL_8, stage.cluster.dir(), &[AFTER_FULL, AFTER_INCREMENTAL]).await?;
    its_logs_verify_and_its_backups_go_on(&stage, &LEVEL_8).await?;
    the_team_goes_on(&stage).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn data_of_level_9_opens_whole() -> Result<()> {
    let stage = upgraded(LEVEL_9.name).await?;
    let home = stage.cluster.dir();
    all_with_audit_logs_is_there(&stage, &LEVEL_9, home, &[AFTER_FULL, AFTER_INCREMENTAL]).await?;
    its_logs_verify_and_its_backups_go_on(&stage, &LEVEL_9).await?;
    // Zoe's account is older than Adam's. The release let neither log in with the address.
    let (_, hello) = login(&stage, 1, "shared", password("family@example.org", PASSWORD)).await?;
    ensure!(hello["user"] == "zoe", "{hello}");
    level_9_rules_apply(&stage, home).await
}

/// Its configuration has the four keys of the guards, which have no effect.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn data_of_level_10_opens_whole_without_an_upgrade() -> Result<()> {
    let (cluster, dir) = unpack(LEVEL_10.name)?;
    let stage = TestStage::of(cluster, dir).await?;
    let home = stage.cluster.dir();
    all_with_audit_logs_is_there(&stage, &LEVEL_10, home, &[AFTER_FULL, AFTER_INCREMENTAL]).await?;
    its_logs_verify_and_its_backups_go_on(&stage, &LEVEL_10).await?;
    level_10_rules_apply(&stage, home).await
}
