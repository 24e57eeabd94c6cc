//! Data of earlier releases opens, whole: in its data directory, and from its backup.
//!
//! `tests/fixtures/README.md` describes the data, and the answers that each release gave.

use std::net::Ipv4Addr;
use std::path::Path;

use anyhow::{Context, Error, Result, ensure};
use chat::ids::ShardId;
use flate2::read::GzDecoder;
use node_base::certificates::CertificateAuthority;
use node_base::config::NodeConfig;
use node_control::local::LocalCluster;
use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use storage::damage::Database;
use storage::{DirectoryFormat, Engine, SegmentSizes};
use tempfile::TempDir;
use tests::attachments::{address, ask, client, fetched};
use tests::cli::{Operator, done};
use tests::http::HttpBackend;
use tests::logins::{login, password};
use tests::raw::Raw;
use tests::search::search_all;
use tests::{DEADLINE, TestStage, until};

/// As people log in with it.
const PASSWORD: &str = "correct horse battery";

/// A release, and everything that it had.
struct Release {
    archive: &'static str,
    histories: &'static str,
    /// By conversation, seq and field of the body.
    files: &'static str,
    answers: &'static str,
    commands: &'static str,
}

const LEVEL_4: Release = Release {
    archive: "level-4.tar.gz",
    histories: include_str!("../../../fixtures/level-4.json"),
    files: "{}",
    answers: "[]",
    commands: "{}",
};
const LEVEL_5: Release = Release {
    archive: "level-5.tar.gz",
    histories: include_str!("../../../fixtures/level-5.json"),
    files: include_str!("../../../fixtures/level-5-files.json"),
    answers: "[]",
    commands: "{}",
};
const LEVEL_6: Release = Release {
    archive: "level-6.tar.gz",
    histories: include_str!("../../../fixtures/level-6.json"),
    files: include_str!("../../../fixtures/level-6-files.json"),
    answers: include_str!("../../../fixtures/level-6-answers.json"),
    commands: "{}",
};
const LEVEL_7: Release = Release {
    archive: "level-7.tar.gz",
    histories: include_str!("../../../fixtures/level-7.json"),
    files: include_str!("../../../fixtures/level-7-files.json"),
    answers: include_str!("../../../fixtures/level-7-answers.json"),
    commands: include_str!("../../../fixtures/level-7-commands.json"),
};
const LEVEL_8: Release = Release {
    archive: "level-8.tar.gz",
    histories: include_str!("../../../fixtures/level-8.json"),
    files: include_str!("../../../fixtures/level-8-files.json"),
    answers: include_str!("../../../fixtures/level-8-answers.json"),
    commands: include_str!("../../../fixtures/level-8-commands.json"),
};
const LEVEL_9: Release = Release {
    archive: "level-9.tar.gz",
    histories: include_str!("../../../fixtures/level-9.json"),
    files: include_str!("../../../fixtures/level-9-files.json"),
    answers: include_str!("../../../fixtures/level-9-answers.json"),
    commands: include_str!("../../../fixtures/level-9-commands.json"),
};

/// Unpacks the directory, and gives its node ports that are free here.
fn released(release: &Release) -> Result<(LocalCluster, TempDir)> {
    let dir = tempfile::tempdir()?;
    let fixture = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(release.archive);
    tar::Archive::new(GzDecoder::new(std::fs::File::open(fixture)?)).unpack(dir.path())?;
    let home = dir.path().join("released");
    let config = home.join("node-1/campanile.toml");
    let tens = (LocalCluster::free_port(1)? + 10) / 10;
    let moved = std::fs::read_to_string(&config)?.replace("127.0.0.1:2141", &format!("127.0.0.1:{tens}"));
    std::fs::write(&config, moved)?;
    renew_certificates(&home, &NodeConfig::load(&config)?)?;
    Ok((LocalCluster::open(&home)?, dir))
}

/// The release's certificates expire. Its authority's key signs new ones.
fn renew_certificates(home: &Path, config: &NodeConfig) -> Result<()> {
    let key =
        CertificateAuthority::open(&config.load_keys()?.node, &config.keys.ca_key, &config.peer.ca)?.private_key();
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    let authority = CertificateAuthority::load(&params.self_signed(&KeyPair::from_pem(&key)?)?.pem(), &key)?;
    let node = authority.node(&config.cluster.id, 1, Ipv4Addr::LOCALHOST.into())?;
    std::fs::write(home.join("ca.pem"), &authority.pem)?;
    std::fs::write(&config.peer.ca, &authority.pem)?;
    std::fs::write(home.join("node-1/node.pem"), node.certificate)?;
    Ok(std::fs::write(home.join("node-1/node.key"), node.private_key)?)
}

async fn connected(stage: &TestStage, user: &str) -> Result<Raw> {
    let mut raw = Raw::connect(&stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await?;
    let auth = json!({"password": {"app": "main", "user": user, "password": PASSWORD}});
    let device = json!({"id": format!("{user}-2"), "platform": "test"});
    raw.text(json!({"id": 1, "type": "login", "auth": auth, "device": device}).to_string()).await?;
    let hello = raw.frame().await?;
    ensure!(hello["type"] == "hello", "{hello}");
    Ok(raw)
}

/// Every field of every event is there as it was, and every byte of every file; a later release may say more.
async fn all_is_there(stage: &TestStage, release: &Release) -> Result<()> {
    let histories: Value = serde_json::from_str(release.histories)?;
    let files: Value = serde_json::from_str(release.files)?;
    for (conversation, before) in histories.as_object().context("conversations")? {
        let user = if conversation.starts_with("p:") { "bob" } else { "cara" };
        let mut reader = connected(stage, user).await?;
        let page = ask(&mut reader, 2, json!({"type": "history", "conversation": conversation})).await?;
        let before = before.as_array().context("events")?;
        let now = page["events"].as_array().context("events")?;
        ensure!(now.len() >= before.len(), "{page}");
        for (before, now) in before.iter().zip(now) {
            ensure!(is_kept(before, now), "{before} is not in {now}");
        }
        for (seq, digests) in files[conversation].as_object().into_iter().flatten() {
            let seq: u64 = seq.parse()?;
            for (field, digest) in digests.as_object().context("files of a message")? {
                let event = now.iter().find(|event| event["seq"] == seq).context("its message")?;
                let file = event["body"][field].as_str().context("its id")?;
                let address = address(&mut reader, conversation, seq, file).await?;
                let bytes = fetched(stage, 1, &address).await?.body;
                ensure!(*digest == storage::hex(&Sha256::digest(&bytes)), "{field} of event {seq} of {conversation}");
            }
        }
    }
    let answers: Vec<Value> = serde_json::from_str(release.answers)?;
    for of_user in answers.chunk_by(|one, next| one["user"] == next["user"]) {
        let mut user = connected(stage, of_user[0]["user"].as_str().context("a user")?).await?;
        for asked in of_user {
            let request = asked["request"].clone();
            let now = if request["type"] == "search" {
                search_all(request, async |page| ask(&mut user, 2, page).await).await?
            } else {
                ask(&mut user, 2, request).await?
            };
            ensure!(is_kept(&asked["answer"], &now), "{asked} is not in {now}");
        }
    }
    Ok(())
}

/// Equal, except that objects may have more fields now.
fn is_kept(before: &Value, now: &Value) -> bool {
    match (before, now) {
        (Value::Object(before), Value::Object(now)) => {
            before.iter().all(|(name, before)| now.get(name).is_some_and(|now| is_kept(before, now)))
        }
        (Value::Array(before), Value::Array(now)) => {
            before.len() == now.len() && before.iter().zip(now).all(|(before, now)| is_kept(before, now))
        }
        _ => before == now,
    }
}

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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn data_without_files_of_an_earlier_release_opens_whole() -> Result<()> {
    let (cluster, dir) = released(&LEVEL_4)?;
    let home = cluster.dir().to_string_lossy().into_owned();
    let mut stage = TestStage::of(cluster, dir).await?;
    all_is_there(&stage, &LEVEL_4).await?;

    // With everything of this release switched on, and with a message more.
    done(&["cluster", "upgrade", "--dir", &home, "--yes"]).await?;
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
async fn data_with_files_of_an_earlier_release_opens_whole() -> Result<()> {
    let (cluster, dir) = released(&LEVEL_5)?;
    let copies = cluster.dir().join("files").to_string_lossy().into_owned();
    let stage = TestStage::of(cluster, dir).await?;
    all_is_there(&stage, &LEVEL_5).await?;
    its_backup_restores_whole(&stage, &LEVEL_5, &["--files", &copies]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn data_with_threads_polls_and_folders_of_an_earlier_release_opens_whole() -> Result<()> {
    let (cluster, dir) = released(&LEVEL_6)?;
    let copies = cluster.dir().join("files").to_string_lossy().into_owned();
    let mut stage = TestStage::of(cluster, dir).await?;
    all_is_there(&stage, &LEVEL_6).await?;
    let history = json!({"type": "history", "conversation": "p:alice:bob", "after": 7});
    let page = ask(&mut connected(&stage, "bob").await?, 2, history).await?;
    ensure!(page["events"][0]["body"]["text"] == "only in the write-ahead log", "{page}");
    move_into_segments(&mut stage).await?;
    all_is_there(&stage, &LEVEL_6).await?;
    its_backup_restores_whole(&stage, &LEVEL_6, &["--files", &copies]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn data_of_format_2_keeps_its_format_until_the_upgrade_and_survives_a_crash_after_it() -> Result<()> {
    let (cluster, dir) = released(&LEVEL_5)?;
    let home = cluster.dir().to_string_lossy().into_owned();
    let identity = cluster.dir().join("node-1/data/identity.toml");
    let has_format =
        |format: u32| std::fs::read_to_string(&identity).map(|text| text.contains(&format!("format = {format}")));
    // Long enough for placeholders in the log.
    let text = "All of this is one message. ".repeat(120) + "The end.";
    let send = |number: u32| {
        let id = format!("01936f3e-7c00-7000-8000-{number:012}");
        json!({"type": "send", "to": {"user": "alice"}, "client_msg_id": id, "body": {"kind": "text", "text": text}})
    };
    let mut stage = TestStage::of(cluster, dir).await?;
    let first = ask(&mut connected(&stage, "bob").await?, 2, send(901)).await?;
    let first_seq = first["seq"].as_u64().with_context(|| first.to_string())?;
    ensure!(has_format(2)?, "the node can still return to its release");

    done(&["cluster", "upgrade", "--dir", &home, "--yes"]).await?;
    until("the data directory has format 4", async || Ok(has_format(4)?)).await?;
    for (number, seq) in [(902, first_seq + 1), (903, first_seq + 2)] {
        let acked = ask(&mut connected(&stage, "bob").await?, 2, send(number)).await?;
        ensure!(acked["seq"] == seq, "{acked}");
        stage.cluster.kill(1)?;
        stage.cluster.start(1)?;
        stage.cluster.wait_ready(1, DEADLINE).await?;
    }
    all_is_there(&stage, &LEVEL_5).await?;
    let history = json!({"type": "history", "conversation": "p:alice:bob"});
    let page = ask(&mut connected(&stage, "bob").await?, 2, history).await?;
    let events = page["events"].as_array().context("events")?;
    ensure!(events.iter().filter(|event| event["body"]["text"] == text.as_str()).count() == 3, "{page}");
    Ok(())
}

async fn its_backup_restores_whole(stage: &TestStage, release: &Release, more: &[&str]) -> Result<()> {
    let home = stage.cluster.dir();
    let people = path(home, "people.keys");
    done(&["keys", "copy", "--config", &stage.config_file(1), "--key", &path(home, "backup.key"), &people]).await?;
    let again = restored(home, "backup", &[&["--people", people.as_str()], more].concat()).await?;
    all_is_there(&again, release).await
}

fn path(home: &Path, name: &str) -> String {
    home.join(name).to_string_lossy().into_owned()
}

/// Verifies a backup in the fixture's directory, and starts a node from it that is closed to users and deletes nothing.
async fn restored_closed(home: &Path, backup: &str, more: &[&str]) -> Result<TestStage> {
    let backup = path(home, backup);
    let key = path(home, "backup.key");
    done(&["backup", "verify", &backup, "--key", &key]).await?;
    let dir = tempfile::tempdir()?;
    let to = path(dir.path(), "again");
    let port = LocalCluster::free_port(1)?.to_string();
    let restore = ["backup", "restore", &backup, "--key", &key, "--to", &to, "--nodes", "1", "--port", &port];
    done(&[&restore[..], &["--closed"], more].concat()).await?;
    std::fs::create_dir_all(dir.path().join("again/apps"))?;
    std::fs::copy(home.join("apps/main.key"), dir.path().join("again/apps/main.key"))?;
    Box::pin(TestStage::of(LocalCluster::open(Path::new(&to))?, dir)).await
}

/// Restores a backup, and opens the cluster.
async fn restored(home: &Path, backup: &str, more: &[&str]) -> Result<TestStage> {
    let stage = restored_closed(home, backup, more).await?;
    let admin = stage.cluster.admin(1)?;
    ensure!(stage.logged_in("alice", "early", 1).await.is_err(), "the cluster is not closed");
    ensure!(admin.open_cluster().await?.changed && admin.allow_deletion().await?.changed);
    Ok(stage)
}

/// The two nightly backups of a level.
const FULL_7: &str = "backups/2026-12-29T135644Z";
const INCREMENTAL_7: &str = "backups/2026-12-30T135657Z";
const FULL_8: &str = "backups/2026-12-30T133932Z";
const INCREMENTAL_8: &str = "backups/2026-12-31T133957Z";
const FULL_9: &str = "backups/2027-01-01T152407Z";
const INCREMENTAL_9: &str = "backups/2027-01-02T152413Z";
/// What Alice wrote to Cara after each of them, and what she writes now.
const AFTER_FULL: &str = "after the full backup";
const AFTER_INCREMENTAL: &str = "only in the write-ahead log";
const TODAY: &str = "and on it goes";

/// Also compares what operators see, the audit records, and Alice's messages to Cara.
async fn all_with_audit_logs_is_there(
    stage: &TestStage,
    release: &Release,
    home: &Path,
    to_cara: &[&str],
) -> Result<()> {
    Box::pin(all_is_there(stage, release)).await?;
    let config = stage.config_file(1);
    let run = async |line: &str| done(&line.split(' ').chain(["--config", &config]).collect::<Vec<_>>()).await;
    let commands: Value = serde_json::from_str(release.commands)?;
    for (command, before) in commands.as_object().context("commands")? {
        let now: Value = run(&format!("{command} --json")).await?.parse()?;
        ensure!(is_kept(before, &now), "{command}: {before} is not in {now}");
    }
    let records = |lines: String| lines.lines().map(str::parse::<Value>).collect::<Result<Value, _>>();
    let before = records(std::fs::read_to_string(home.join("audit.jsonl"))?)?;
    let now = records(run("audit search --all-nodes --log login --user hugo").await?)?;
    ensure!(is_kept(&before, &now), "{before} is not in {now}");

    let history = json!({"type": "history", "conversation": "p:alice:cara"});
    let page = ask(&mut connected(stage, "cara").await?, 2, history).await?;
    let texts = page["events"].as_array().into_iter().flatten().filter_map(|event| event["body"]["text"].as_str());
    ensure!(texts.eq(to_cara.iter().copied()), "{page}");
    Ok(())
}

async fn the_hold_has_kept_a_recalled_text(stage: &TestStage) -> Result<()> {
    let pia = Operator::hired(stage, "pia", "privacy", 1).await?;
    let sam = Operator::hired(stage, "sam", "security", 1).await?;
    let file = path(stage.cluster.dir(), "hugo.zip");
    pia.does(&["disclosure", "ask", "hugo", "--part", "all", "--case", "17", "--reason", "ordered"]).await?;
    sam.does(&["disclosure", "agree", "1"]).await?;
    pia.does(&["disclosure", "fetch", "1", "--to", &file]).await?;
    let mut archive = zip::ZipArchive::new(std::fs::File::open(file)?)?;
    let mut all = String::new();
    for index in 0..archive.len() {
        all += &std::io::read_to_string(archive.by_index(index)?)?;
    }
    ensure!(all.contains("recalled under a hold"), "{all}");
    Ok(())
}

/// Writes one more message, and makes the next nightly backup beside those of the release. Returns its report.
async fn write_and_back_up(stage: &TestStage, home: &Path) -> Result<Value> {
    let body = json!({"kind": "text", "text": TODAY});
    let send = json!({"type": "send", "to": {"user": "cara"}, "client_msg_id": uuid::Uuid::now_v7(), "body": body});
    let acked = ask(&mut connected(stage, "alice").await?, 2, send).await?;
    ensure!(acked["type"] == "ack", "{acked}");
    let key = path(home, "backup.key");
    let to = path(home, "backups");
    Ok(done(&["backup", "run", "--config", &stage.config_file(1), "--key", &key, "--to", &to, "--json"])
        .await?
        .parse()?)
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
    let (cluster, dir) = released(&LEVEL_7)?;
    let stage = TestStage::of(cluster, dir).await?;
    let home = stage.cluster.dir();
    all_with_audit_logs_is_there(&stage, &LEVEL_7, home, &[AFTER_FULL, AFTER_INCREMENTAL]).await?;
    the_hold_has_kept_a_recalled_text(&stage).await?;
    its_logs_verify_and_its_backups_go_on(&stage, &LEVEL_7).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_backup_of_level_7_restores_whole() -> Result<()> {
    let (cluster, _dir) = released(&LEVEL_7)?;
    let stage = restored(cluster.dir(), FULL_7, &[]).await?;
    all_with_audit_logs_is_there(&stage, &LEVEL_7, cluster.dir(), &[]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_incremental_backup_of_level_7_restores_whole_without_its_base() -> Result<()> {
    let (cluster, _dir) = released(&LEVEL_7)?;
    let home = cluster.dir();
    std::fs::remove_dir_all(home.join(FULL_7))?;
    let stage = restored(home, INCREMENTAL_7, &[]).await?;
    write_and_back_up(&stage, home).await?;
    all_with_audit_logs_is_there(&stage, &LEVEL_7, home, &[AFTER_FULL, TODAY]).await?;
    the_hold_has_kept_a_recalled_text(&stage).await
}

/// The incoming webhook of level 8.
const HOOK: &str = "/hooks/cak_d9f35e5b646afa55_5gFalfjsJhs2RfaebmB7hI_Er2IokOrLhf0dPsD-kh8";
/// A client and a colleague who have taken invitations and never logged in, each with the group that awaits them.
const NEWCOMERS: [(&str, &str); 2] = [("u-j3nvh7mk8w", "Case 17"), ("u-q5c8whu47d", "Bell ringers")];

/// It changes the groups, so the release's answers are compared before it.
async fn the_team_goes_on(stage: &TestStage) -> Result<()> {
    let visitor = client(stage, 1)?;
    let logo = visitor.ask("GET", "/logo?app=main", &[], b"").await?;
    ensure!(logo.body.starts_with(b"\x89PNG"), "{logo:?}");
    let posted = visitor.ask("POST", HOOK, &[], json!({"text": TODAY}).to_string().as_bytes()).await?;
    let history = json!({"type": "history", "conversation": "g:01936f3e-7c00-7000-8000-0000000000d1", "after": 12});
    let page = ask(&mut connected(stage, "cara").await?, 2, history).await?;
    let event = &page["events"][0];
    ensure!(event["from"] == "hook-d9f35e5b646afa55" && event["body"]["text"] == TODAY, "{posted:?}: {page}");
    for (user, group) in NEWCOMERS {
        let mut newcomer = connected(stage, user).await?;
        until("the newcomer is in the group", async || {
            Ok(ask(&mut newcomer, 2, json!({"type": "conversations"})).await?["items"][0]["name"] == group)
        })
        .await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn data_with_a_team_of_level_8_opens_whole_and_its_nightly_backups_go_on() -> Result<()> {
    let (cluster, dir) = released(&LEVEL_8)?;
    let stage = TestStage::of(cluster, dir).await?;
    all_with_audit_logs_is_there(&stage, &LEVEL_8, stage.cluster.dir(), &[AFTER_FULL, AFTER_INCREMENTAL]).await?;
    its_logs_verify_and_its_backups_go_on(&stage, &LEVEL_8).await?;
    the_team_goes_on(&stage).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_incremental_backup_of_level_8_restores_whole_without_its_base() -> Result<()> {
    let (cluster, _dir) = released(&LEVEL_8)?;
    let home = cluster.dir();
    std::fs::remove_dir_all(home.join(FULL_8))?;
    let stage = restored(home, INCREMENTAL_8, &[]).await?;
    all_with_audit_logs_is_there(&stage, &LEVEL_8, home, &[AFTER_FULL]).await?;
    the_team_goes_on(&stage).await
}

/// Before it, Bob withdrew C5 and Erik was erased. After it, Cara withdrew C2 and Fay was erased.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_backup_of_level_8_brings_back_no_withdrawn_consent_and_no_erased_user() -> Result<()> {
    let (cluster, _dir) = released(&LEVEL_8)?;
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

/// Reads a JSON file that was recorded into the fixture's directory.
fn recorded(home: &Path, name: &str) -> Result<Value> {
    Ok(std::fs::read_to_string(home.join(name))?.parse()?)
}

/// Uses the address index, the members' right to pin, and the creators of webhooks. It changes the groups, so the
/// release's answers are compared before it.
async fn level_9_rules_apply(stage: &TestStage, home: &Path) -> Result<()> {
    let (_, hello) = login(stage, 1, "by-address", password("ines@example.org", PASSWORD)).await?;
    ensure!(hello["user"] == "ines", "the claimed account is not found by its address: {hello}");

    let ownerless = "g:01936f3e-7c00-7000-8000-0000000000d2";
    let pin = json!({"type": "pin", "conversation": ownerless, "seq": 3, "on": true});
    let pinned = ask(&mut connected(stage, "cara").await?, 2, pin).await?;
    ensure!(pinned["type"] == "ack", "{pinned}");

    let hooks = recorded(home, "hooks.json")?;
    let message = json!({"text": TODAY}).to_string();
    for (creator, status) in [("root", 200), ("revoked", 403)] {
        let hook = hooks[creator].as_str().context("a webhook")?;
        let posted = client(stage, 1)?.ask("POST", hook, &[], message.as_bytes()).await?;
        ensure!(posted.status == status, "the webhook of the {creator} account: {posted:?}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn data_of_level_9_opens_whole() -> Result<()> {
    let (cluster, dir) = released(&LEVEL_9)?;
    let stage = TestStage::of(cluster, dir).await?;
    let home = stage.cluster.dir();
    all_with_audit_logs_is_there(&stage, &LEVEL_9, home, &[AFTER_FULL, AFTER_INCREMENTAL]).await?;
    its_logs_verify_and_its_backups_go_on(&stage, &LEVEL_9).await?;
    level_9_rules_apply(&stage, home).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_incremental_backup_of_level_9_restores_whole_without_its_base() -> Result<()> {
    let (cluster, _dir) = released(&LEVEL_9)?;
    let home = cluster.dir();
    std::fs::remove_dir_all(home.join(FULL_9))?;
    let stage = restored(home, INCREMENTAL_9, &[]).await?;
    all_with_audit_logs_is_there(&stage, &LEVEL_9, home, &[AFTER_FULL]).await?;
    level_9_rules_apply(&stage, home).await
}

/// Zoe's account is older than Adam's. The release let neither log in with the address.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shared_address_of_level_9_logs_in_to_the_older_account() -> Result<()> {
    let (cluster, dir) = released(&LEVEL_9)?;
    let stage = TestStage::of(cluster, dir).await?;
    let (_, hello) = login(&stage, 1, "before", password("family@example.org", PASSWORD)).await?;
    ensure!(hello["user"] == "zoe", "at level 9: {hello}");

    done(&["cluster", "upgrade", "--config", &stage.config_file(1), "--yes"]).await?;
    let (_, hello) = login(&stage, 1, "after", password("family@example.org", PASSWORD)).await?;
    ensure!(hello["user"] == "zoe", "after the upgrade: {hello}");
    all_is_there(&stage, &LEVEL_9).await
}

/// Reviews are deleted after 30 days, so only a cluster that may not delete yet has them at every date.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_backup_of_level_9_restores_reported_messages() -> Result<()> {
    let (cluster, _dir) = released(&LEVEL_9)?;
    let stage = restored_closed(cluster.dir(), FULL_9, &[]).await?;
    let before = recorded(cluster.dir(), "reviews.json")?;
    let now = HttpBackend::of(&stage, 1).await?.get("/v1/reviews").await?;
    ensure!(is_kept(&before, &now), "{before} is not in {now}");
    Ok(())
}
