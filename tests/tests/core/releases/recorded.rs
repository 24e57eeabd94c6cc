//! The recorded answers of each release, and the checks that its data must still pass.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tests::attachments::{address, ask, client, fetched};
use tests::cli::{Operator, done};
use tests::http::HttpBackend;
use tests::logins::{login, password};
use tests::search::search_all;
use tests::{TestStage, until};

use super::fixture::{PASSWORD, connected, path};

/// A release, and everything that it had.
pub(super) struct Release {
    /// The name of its fixture.
    pub(super) name: &'static str,
    histories: &'static str,
    /// By conversation, seq and field of the body.
    files: &'static str,
    answers: &'static str,
    commands: &'static str,
}

pub(super) const LEVEL_4: Release = Release {
    name: "level-4",
    histories: include_str!("../../../fixtures/level-4.json"),
    files: "{}",
    answers: "[]",
    commands: "{}",
};
pub(super) const LEVEL_5: Release = Release {
    name: "level-5",
    histories: include_str!("../../../fixtures/level-5.json"),
    files: include_str!("../../../fixtures/level-5-files.json"),
    answers: "[]",
    commands: "{}",
};
pub(super) const LEVEL_6: Release = Release {
    name: "level-6",
    histories: include_str!("../../../fixtures/level-6.json"),
    files: include_str!("../../../fixtures/level-6-files.json"),
    answers: include_str!("../../../fixtures/level-6-answers.json"),
    commands: "{}",
};
pub(super) const LEVEL_7: Release = Release {
    name: "level-7",
    histories: include_str!("../../../fixtures/level-7.json"),
    files: include_str!("../../../fixtures/level-7-files.json"),
    answers: include_str!("../../../fixtures/level-7-answers.json"),
    commands: include_str!("../../../fixtures/level-7-commands.json"),
};
pub(super) const LEVEL_8: Release = Release {
    name: "level-8",
    histories: include_str!("../../../fixtures/level-8.json"),
    files: include_str!("../../../fixtures/level-8-files.json"),
    answers: include_str!("../../../fixtures/level-8-answers.json"),
    commands: include_str!("../../../fixtures/level-8-commands.json"),
};
pub(super) const LEVEL_9: Release = Release {
    name: "level-9",
    histories: include_str!("../../../fixtures/level-9.json"),
    files: include_str!("../../../fixtures/level-9-files.json"),
    answers: include_str!("../../../fixtures/level-9-answers.json"),
    commands: include_str!("../../../fixtures/level-9-commands.json"),
};
pub(super) const LEVEL_10: Release = Release {
    name: "level-10",
    histories: include_str!("../../../fixtures/level-10.json"),
    files: include_str!("../../../fixtures/level-10-files.json"),
    answers: include_str!("../../../fixtures/level-10-answers.json"),
    commands: include_str!("../../../fixtures/level-10-commands.json"),
};

/// Alice's messages to Cara: one after each of the two nightly backups, from level 7 on, and today's.
pub(super) const AFTER_FULL: &str = "after the full backup";
pub(super) const AFTER_INCREMENTAL: &str = "only in the write-ahead log";
pub(super) const TODAY: &str = "and on it goes";

/// The group of Alice, Bob and Cara.
pub(super) const BELL_RINGERS: &str = "01936f3e-7c00-7000-8000-0000000000d1";

/// Every field of every event is there as it was, and every byte of every file; a later release may say more.
pub(super) async fn all_is_there(stage: &TestStage, release: &Release) -> Result<()> {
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
pub(super) fn is_kept(before: &Value, now: &Value) -> bool {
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

/// Also compares what operators see, the audit records, and Alice's messages to Cara.
pub(super) async fn all_with_audit_logs_is_there(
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

/// It was sent after the backup, just before the node was killed.
pub(super) async fn last_message_of_level_6_is_there(stage: &TestStage) -> Result<()> {
    let history = json!({"type": "history", "conversation": "p:alice:bob", "after": 7});
    let page = ask(&mut connected(stage, "bob").await?, 2, history).await?;
    ensure!(page["events"][0]["body"]["text"] == "only in the write-ahead log", "{page}");
    Ok(())
}

/// Hugo is under a legal hold.
pub(super) async fn the_hold_has_kept(stage: &TestStage, texts: &[&str]) -> Result<()> {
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
    ensure!(texts.iter().all(|text| all.contains(text)), "{all}");
    Ok(())
}

/// Writes one more message, and makes the next nightly backup beside those of the release. Returns its report.
pub(super) async fn write_and_back_up(stage: &TestStage, home: &Path) -> Result<Value> {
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

/// The incoming webhook of level 8.
const HOOK: &str = "/hooks/cak_d9f35e5b646afa55_5gFalfjsJhs2RfaebmB7hI_Er2IokOrLhf0dPsD-kh8";
/// A client and a colleague who have taken invitations and never logged in, each with the group that awaits them.
const NEWCOMERS: [(&str, &str); 2] = [("u-j3nvh7mk8w", "Case 17"), ("u-q5c8whu47d", "Bell ringers")];

/// It changes the groups, so the release's answers are compared before it.
pub(super) async fn the_team_goes_on(stage: &TestStage) -> Result<()> {
    let visitor = client(stage, 1)?;
    let logo = visitor.ask("GET", "/logo?app=main", &[], b"").await?;
    ensure!(logo.body.starts_with(b"\x89PNG"), "{logo:?}");
    let posted = visitor.ask("POST", HOOK, &[], json!({"text": TODAY}).to_string().as_bytes()).await?;
    let history = json!({"type": "history", "conversation": format!("g:{BELL_RINGERS}"), "after": 12});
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

/// Reads a JSON file that was recorded into the fixture's directory.
pub(super) fn recorded(home: &Path, name: &str) -> Result<Value> {
    Ok(std::fs::read_to_string(home.join(name))?.parse()?)
}

/// Uses the address index, the members' right to pin, and the creators of webhooks. It changes the groups, so the
/// release's answers are compared before it.
pub(super) async fn level_9_rules_apply(stage: &TestStage, home: &Path) -> Result<()> {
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

/// Uses the times of addresses, the attribute index, the networks of keys, the audience of a recalled message and the
/// files under a hold. It changes a group, so the release's answers are compared before it.
pub(super) async fn level_10_rules_apply(stage: &TestStage, home: &Path) -> Result<()> {
    let (_, hello) = login(stage, 1, "by-address", password("family@example.org", PASSWORD)).await?;
    ensure!(hello["user"] == "zoe", "Adam's account is older, but Zoe had the address first: {hello}");

    let before = recorded(home, "backend.json")?;
    let key = |name: &str| before[name].as_str().context("an API key");
    let backend = HttpBackend::new(&stage.cluster.client_url(1)?, stage.cluster.ca_pem(), key("key")?)?;
    for (request, answer) in before["reads"].as_object().context("requests")? {
        let now = backend.get(request).await?;
        ensure!(is_kept(answer, &now), "{request}: {answer} is not in {now}");
    }
    let refused = backend.with_key(key("key_of_another_network")?).ask("GET", "/v1/users/alice", None).await?;
    ensure!(refused.status == 403, "{refused:?}");

    let to = json!({"group": BELL_RINGERS});
    let body = json!({"kind": "text", "text": TODAY});
    let reply = json!({"type": "send", "to": to, "client_msg_id": uuid::Uuid::now_v7(), "body": body, "reply_to": 7});
    let acked = ask(&mut connected(stage, "bob").await?, 2, reply).await?;
    let seq = acked["seq"].as_u64().with_context(|| acked.to_string())?;
    let history = json!({"type": "history", "conversation": format!("g:{BELL_RINGERS}"), "after": seq - 1});
    let page = ask(&mut connected(stage, "cara").await?, 2, history).await?;
    ensure!(page["events"][0]["event"] == "hidden", "the reply has more readers than the recalled message: {page}");
    the_hold_has_kept(stage, &["recalled under a hold", "replaced under a hold"]).await
}
