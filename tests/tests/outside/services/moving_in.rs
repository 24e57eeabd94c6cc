//! A team moves in from Slack, works, and moves on to another cluster: by the commands that its operator types.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tests::attachments::{self, ask};
use tests::cli::{Operator, done, refused};
use tests::figures::figure;
use tests::raw::Raw;
use tests::search::search_all;
use tests::slack::{self, SlackPlan, SlackWorkspace};
use tests::{TestStage, sample, sized};
use uuid::Uuid;

/// A user who asks for her erasure before the export.
const LEAVER: &str = "lena-leaves";
const GONE: [&str; 2] = ["a recalled remark", "a remark by the user who leaves"];

fn text(path: &Path) -> &str {
    path.to_str().unwrap_or_default()
}

/// Runs another program, and returns what it printed.
fn run(program: &str, arguments: &[&str]) -> Result<String> {
    let output = Command::new(program).args(arguments).output()?;
    ensure!(output.status.success(), "{program}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?)
}

async fn import(stage: &TestStage, folder: &Path, app: &str) -> Result<Value> {
    let config = stage.config_file(1);
    Ok(serde_json::from_str(
        &done(&["import", "run", "--config", &config, "--app", app, text(folder), "--json"]).await?,
    )?)
}

/// A request that must succeed.
async fn granted(raw: &mut Raw, request: Value) -> Result<Value> {
    let answer = ask(raw, 7, request.clone()).await?;
    ensure!(answer["type"] != "error", "{request}: {answer}");
    Ok(answer)
}

/// Sends a message, and returns its seq.
async fn say(raw: &mut Raw, to: &Value, body: Value) -> Result<Value> {
    let request = json!({ "type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": body });
    Ok(granted(raw, request).await?["seq"].clone())
}

/// The user finds the old channel with nothing unread, and last year's answer with its picture. Returns the channel.
async fn finds_the_past(stage: &TestStage, team: &SlackWorkspace, name: &str) -> Result<(String, u64)> {
    let mut raw = stage.logged_in(name, "laptop", 1).await?;
    let list = granted(&mut raw, json!({ "type": "conversations" })).await?;
    let items = list["items"].as_array().context("a list")?;
    ensure!(
        items.iter().all(|item| item["unread"] == 0 && item["mentions"].as_u64().unwrap_or(0) == 0),
        "{name}: {list}"
    );
    let channel =
        items.iter().find(|item| item["name"] == slack::CHANNEL).with_context(|| format!("{name}: {list}"))?;
    let channel = channel["conversation"].as_str().context("an id")?;

    let search = json!({ "type": "search", "text": "stopcock" });
    let found = search_all(search, async |page| granted(&mut raw, page).await).await?;
    ensure!(found["hits"] != json!([]), "{name} finds nothing");
    let answer = &found["hits"][0]["message"];
    ensure!(answer["conversation"] == channel && answer["from"] == team.users[0].as_str(), "{answer}");
    ensure!(answer["time_ms"] == slack::ANSWER_MS && answer["body"]["text"] == slack::ANSWER, "{answer}");
    ensure!(answer["body"]["kind"] == "image" && answer["body"]["name"] == "valve.png", "{answer}");

    let first = answer["thread"].as_u64().with_context(|| format!("not in a thread: {answer}"))?;
    let page = json!({ "type": "history", "conversation": channel, "after": first - 1, "limit": 1 });
    let question = granted(&mut raw, page).await?["events"][0].clone();
    ensure!(question["body"]["text"] == slack::QUESTION && question["pinned"] == true, "{question}");

    let seq = answer["seq"].as_u64().context("a seq")?;
    let address =
        attachments::address(&mut raw, channel, seq, answer["body"]["file"].as_str().context("a file")?).await?;
    ensure!(attachments::fetched(stage, 1, &address).await?.body == slack::answer_picture(), "another picture");
    Ok((channel.to_owned(), seq))
}

/// The team uses what Slack's export does not have.
async fn works(stage: &TestStage, team: &SlackWorkspace, channel: &str, answer: u64) -> Result<()> {
    let to = json!({ "group": channel.trim_start_matches("g:") });
    let mut anna = stage.logged_in(&team.users[0], "phone", 1).await?;
    let mut ben = stage.logged_in(&team.users[1], "phone", 1).await?;
    granted(&mut ben, json!({ "type": "react", "conversation": channel, "seq": answer, "reaction": "🚰", "on": true }))
        .await?;
    let poll =
        say(&mut anna, &to, json!({ "kind": "poll", "question": "Lunch?", "options": ["soup", "salad"] })).await?;
    granted(&mut ben, json!({ "type": "vote", "conversation": channel, "seq": poll, "choices": [1] })).await?;
    let secret = json!({ "kind": "poll", "question": "Raise?", "options": ["yes", "no"], "secret": true });
    let secret = say(&mut anna, &to, secret).await?;
    granted(&mut ben, json!({ "type": "vote", "conversation": channel, "seq": secret, "choices": [0] })).await?;
    granted(&mut ben, json!({ "type": "save", "conversation": channel, "seq": poll, "client_msg_id": Uuid::now_v7() }))
        .await?;
    say(&mut ben, &to, json!({ "kind": "location", "latitude": 52.5163, "longitude": 13.3777, "label": "Here" }))
        .await?;
    let body = json!({ "kind": "text", "text": "Wlecome" });
    let reply = json!({ "type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": body, "reply_to": poll });
    let seq = granted(&mut anna, reply).await?["seq"].clone();
    let body = json!({ "kind": "text", "text": "Welcome" });
    let edit =
        json!({ "type": "edit", "conversation": channel, "seq": seq, "client_msg_id": Uuid::now_v7(), "body": body });
    granted(&mut anna, edit).await?;
    let url =
        attachments::brought(&attachments::client(stage, 1)?, &mut anna, &attachments::content(150_000, 1)).await?;
    attachments::send(&mut anna, &json!({ "user": team.users[1] }), &url, json!({})).await?;

    let seq = say(&mut anna, &to, json!({ "kind": "text", "text": GONE[0] })).await?;
    granted(&mut anna, json!({ "type": "recall", "conversation": channel, "seq": seq })).await?;
    let mut leaver = stage.logged_in(LEAVER, "phone", 1).await?;
    granted(&mut leaver, json!({ "type": "join", "group": to["group"] })).await?;
    say(&mut leaver, &to, json!({ "kind": "text", "text": GONE[1] })).await?;
    done(&["user", "erase", "--config", &stage.config_file(1), LEAVER, "--yes"]).await.map(drop)
}

/// Two members of staff export the app at a node, and the key's owner unpacks it in `dir`.
async fn export(stage: &TestStage, node: u64, key: &Path, dir: &Path) -> Result<PathBuf> {
    std::fs::create_dir(dir)?;
    let sealed = dir.join("export.tar.age");
    let reader = run("age-keygen", &["-y", text(key)])?;
    let request = ["export", "ask", "--reason", "We move on", "--for-reader", reader.trim()];
    let fetch = ["export", "fetch", "1", "--to", text(&sealed)];
    let pia = Operator::hired(stage, "pia", "privacy", node).await?;
    let sam = Operator::hired(stage, "sam", "security", node).await?;

    let config = stage.config_file(node);
    refused(&[&request[..], &["--config", config.as_str()][..]].concat(), 5, "a personal account").await?;
    pia.does(&request).await?;
    pia.is_refused(&["export", "agree", "1"], 5, "a second person has to approve this").await?;
    pia.is_refused(&fetch, 5, "a second person has to approve it").await?;
    sam.is_refused(&["disclosure", "agree", "1"], 5, "the export of a whole app").await?;
    sam.does(&["export", "agree", "1"]).await?;
    let started = Instant::now();
    pia.does(&fetch).await?;
    figure("moving in: an export, ms", started.elapsed().as_millis())?;
    sam.is_refused(&["export", "fetch", "1", "--to", text(&dir.join("again"))], 5, "for one download").await?;

    let bytes = std::fs::read(&sealed)?;
    let entry = sam.asks(&["disclosure", "list"]).await?[0].clone();
    ensure!(entry["asked_by"] == "pia" && entry["agreed_by"] == "sam" && entry["stage"] == "over", "{entry}");
    ensure!(entry["export"]["reason"] == "We move on" && entry["export"]["readers"][0] == reader.trim(), "{entry}");
    ensure!(entry["copies"][0]["sha256"] == *storage::hex(&Sha256::digest(&bytes)), "{entry}");

    let plain = dir.join("export.tar");
    run("age", &["--decrypt", "-i", text(key), "-o", text(&plain), text(&sealed)])?;
    run("tar", &["xf", text(&plain), "-C", text(dir)])?;
    Ok(dir.join("export"))
}

/// All lines of a folder, and the hash of each file that they name.
fn content(folder: &Path) -> Result<(Vec<String>, BTreeMap<String, String>)> {
    let mut parts = std::fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<Result<Vec<PathBuf>>>()?;
    parts.retain(|path| text(path).ends_with(".jsonl"));
    parts.sort();
    let mut lines = Vec::new();
    for part in parts {
        lines.extend(std::fs::read_to_string(part)?.lines().map(str::to_owned));
    }
    let mut files = BTreeMap::new();
    for line in lines.iter().filter(|line| line.starts_with(r#"{"type":"file""#)) {
        let path = serde_json::from_str::<Value>(line)?["path"].as_str().context("a path")?.to_owned();
        files.insert(path.clone(), storage::hex(&Sha256::digest(std::fs::read(folder.join(path))?)));
    }
    Ok((lines, files))
}

async fn checked(folder: &Path) -> Result<Value> {
    Ok(serde_json::from_str(&done(&["import", "check", text(folder), "--json"]).await?)?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_team_moves_in_from_slack_and_on_to_another_cluster() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let plan = SlackPlan { seed: 53, days: slack::THREE_YEARS, messages_per_day: u32::try_from(sized(1, 40))? };
    let team = SlackWorkspace::generate(dir.path(), plan).await?;

    // Friday.
    let stage = TestStage::start(1, 2).await?;
    let history = dir.path().join("history");
    team.convert(&history).await?;
    let expected = checked(&history).await?["counts"]["messages"].as_u64().context("a count")?;
    ensure!(expected == team.counts.messages as u64, "{expected} of {:?}", team.counts);
    let imported = import(&stage, &history, "main").await?;
    ensure!(imported["added"]["messages"] == expected, "{imported}");

    // Monday.
    let (channel, answer) = finds_the_past(&stage, &team, &team.users[0]).await?;
    for name in sample(&team.users[1..], 14) {
        finds_the_past(&stage, &team, name).await?;
    }
    works(&stage, &team, &channel, answer).await?;

    let key = dir.path().join("reader.key");
    run("age-keygen", &["-o", text(&key)])?;
    let first = export(&stage, 1, &key, &dir.path().join("first")).await?;
    let (lines, files) = content(&first)?;
    let has = |words: &str| lines.iter().any(|line| line.contains(words));
    for words in [slack::ANSWER, "🚰", r#""choices":[1]"#, "52.5163", r#""text":"Welcome","edited""#, "reply_to"] {
        ensure!(has(words), "the export lacks {words}");
    }
    ensure!(!GONE.into_iter().chain([LEAVER, "Wlecome"]).any(has), "the export has what was removed");
    ensure!(files.len() == team.counts.pictures + 1, "{} files of {:?}", files.len(), team.counts);
    let left_out: Value = serde_json::from_slice(&std::fs::read(first.join("left-out.json"))?)?;
    ensure!(left_out["users_being_erased"] == 1 && left_out["removed_messages"] == 2, "{left_out}");
    ensure!(left_out["second_factors"] == 0 && left_out["accounts_linked_to_directories"] == 0, "{left_out}");
    ensure!(left_out["saved_messages"] == 1 && left_out["secret_polls_closed"] == 1, "{left_out}");
    ensure!(
        lines.iter().any(|line| line.contains("Raise?") && line.contains(r#""closed":true"#)),
        "an open secret poll"
    );
    let report = checked(&first).await?;
    ensure!(report["findings"] == json!([]) && report["counts"]["messages"] == expected + 5, "{report}");

    // Back into the cluster that it came from, it adds nothing.
    let again = import(&stage, &first, "main").await?;
    ensure!(again["added"].as_object().is_some_and(|added| added.values().all(|count| *count == 0)), "{again}");

    // Another number of shards. With four nodes, each lacks some of them.
    let nodes = if tests::scale() == 1 { 1 } else { 4 };
    let next = TestStage::start(nodes, 2 + nodes).await?;
    import(&next, &first, "main").await?;
    let second = export(&next, nodes.into(), &key, &dir.path().join("second")).await?;
    let (next_lines, next_files) = content(&second)?;
    for (line, next_line) in lines.iter().zip(&next_lines) {
        ensure!(line == next_line, "the exports differ:\n{line}\n{next_line}");
    }
    ensure!(lines.len() == next_lines.len() && files == next_files, "{} and {} lines", lines.len(), next_lines.len());

    // A user who is erased after the export does not return in a cluster that has never heard of it.
    let config = stage.config_file(1);
    let erased = team.users[1].as_str();
    done(&["user", "erase", "--config", &config, erased, "--yes"]).await?;
    done(&["export", "erased", "--config", &config, text(&first)]).await?;
    ensure!(std::fs::read_to_string(first.join("erased.txt"))? == format!("{erased}\n"));
    let own = lines.iter().filter(|line| line.contains(&format!(r#""from":"{erased}""#))).count() as u64;
    let without = checked(&first).await?["counts"].clone();
    ensure!(without["users"].as_u64().map(|users| users + 1) == report["counts"]["users"].as_u64(), "{without}");
    ensure!(own > 0 && without["messages"].as_u64().is_some_and(|left| left + own <= expected + 4), "{without}");
    Ok(())
}
