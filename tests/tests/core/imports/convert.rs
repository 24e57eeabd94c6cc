//! `campanile import convert` for exports in files, each followed by `import check`. The details of each format are in
//! the unit tests of the converters.

use std::collections::HashSet;
use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tests::attachments::content;
use tests::cli::{campanile, done, refused};
use tests::converted::{checked, left_out, lines, text};
use tests::secret;
use tests::slack::{SlackPlan, SlackWorkspace};
use tests::source_server::{SourceAnswer, SourceServer};
use tidy::read;

const SAMPLES: &str = "node/cli/src/import/convert/core/data";

fn write(path: &Path, content: impl AsRef<[u8]>) -> Result<()> {
    fs::create_dir_all(path.parent().context("it is in a folder")?)?;
    Ok(fs::write(path, content)?)
}

#[tokio::test]
async fn each_export_converts_to_a_folder_without_faults() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let dir = dir.path();

    // Slack: everything arrives, and the export of a month later only adds to it.
    let plan = SlackPlan { seed: 7, days: 60, messages_per_day: 10 };
    let first = SlackWorkspace::generate(dir, plan).await?;
    let history = dir.join("slack");
    let report = first.convert(&history).await?;
    let check = checked(&history).await?;
    ensure!(check["counts"] == report["counts"] && check["findings"] == json!([]), "{report} {check}");
    let counts = first.counts;
    let expected = json!([30, counts.messages, counts.reactions, counts.pictures]);
    ensure!(
        json!(["users", "messages", "reactions", "files"].map(|what| &check["counts"][what])) == expected,
        "{check}"
    );
    let earlier = lines(&history)?;
    let with = |field: &str| earlier.iter().filter(|line| line.get(field).is_some()).count();
    ensure!([with("thread"), with("edited"), with("pinned")] == [counts.replies, counts.edits, counts.pins]);
    let second = SlackWorkspace::generate(dir, SlackPlan { days: 90, ..plan }).await?;
    second.convert(&history).await?;
    let later: HashSet<String> = lines(&history)?.iter().map(Value::to_string).collect();
    ensure!(later.len() > earlier.len() && earlier.iter().all(|line| later.contains(&line.to_string())));
    ensure!(counts.pictures > 0 && second.downloads() == second.counts.pictures - counts.pictures, "only new pictures");

    // Mattermost and Telegram: each sample has one file that is missing, and the check says so, too.
    write(&dir.join("mattermost/import.jsonl"), read(&format!("{SAMPLES}/mattermost.jsonl")))?;
    write(&dir.join("mattermost/data/2023/a1/plan.txt"), "the plan")?;
    write(&dir.join("telegram/result.json"), read(&format!("{SAMPLES}/telegram.json")))?;
    write(&dir.join("telegram/chats/chat_2/photos/photo_1.jpg"), "a photo")?;
    for (source, missing) in [("mattermost", "outside.txt in Town Square"), ("telegram", "notes.pdf in Choir")] {
        let history = dir.join(format!("from-{source}"));
        let screen = done(&["import", "convert", source, &text(&dir.join(source)), "--to", &text(&history)]).await?;
        ensure!(screen.contains(missing) && screen.contains("next: campanile import check"), "{screen}");
        ensure!(fs::read_to_string(history.join("left-out.txt"))?.contains(missing));
        let check: Value =
            serde_json::from_str(&campanile(&["import", "check", &text(&history), "--json"]).await?.out)?;
        let faults: Vec<&Value> =
            check["findings"].as_array().into_iter().flatten().filter(|found| found["fate"] == "left_out").collect();
        ensure!(matches!(faults[..], [fault] if fault["count"] == 1) && check["counts"]["files"] == 1, "{check}");
    }

    // WhatsApp and Discord.
    write(&dir.join("whatsapp/WhatsApp Chat with Choir.txt"), read(&format!("{SAMPLES}/whatsapp.txt")))?;
    write(&dir.join("whatsapp/notes.txt"), "notes")?;
    write(&dir.join("discord/general.json"), read(&format!("{SAMPLES}/discord.json")))?;
    write(&dir.join("discord/general.json_Files/notes-1A.txt"), "notes")?;
    for (source, option) in [("whatsapp", "--time-zone=Europe/Berlin"), ("discord", "--json")] {
        let history = dir.join(format!("from-{source}"));
        done(&["import", "convert", source, &text(&dir.join(source)), "--to", &text(&history), option]).await?;
        ensure!(checked(&history).await?["counts"]["files"] == 1);
    }
    refused(&["import", "convert", "zulip"], 2, "import format").await?;
    Ok(())
}

#[tokio::test]
async fn history_without_a_reader_is_an_error() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let dir = dir.path();
    write(&dir.join("export/users.json"), r#"[{"id": "U1", "name": "anna"}, {"id": "U2", "deleted": true}]"#)?;
    write(&dir.join("export/channels.json"), r#"[{"id": "C1", "name": "fair", "is_archived": true, "members": []}]"#)?;
    write(&dir.join("export/fair/2023-11-14.json"), r#"[{"user": "U2", "ts": "1700000000.1", "text": "Hall 4"}]"#)?;
    let [export, history] = ["export", "history"].map(|name| text(&dir.join(name)));
    let convert = ["import", "convert", "slack", &export, "--to", &history, "--no-downloads"];
    for command in [&convert[..], &["import", "check", history.as_str()][..]] {
        let ended = campanile(command).await?;
        ensure!(ended.code == Some(1) && ended.err.contains("fair") && ended.err.contains("--reader"), "{ended:?}");
    }
    done(&[&convert[..], &["--reader", "anna"][..]].concat()).await?;
    ensure!(checked(Path::new(&history)).await?["counts"]["memberships"] == 1);
    Ok(())
}

#[tokio::test]
async fn downloads_go_on_and_the_token_stays_with_the_source() -> Result<()> {
    const TOKEN: &str = "xoxp-secret";
    const BYTES: usize = 100_000;
    let dir = tempfile::tempdir()?;
    let dir = dir.path();
    let other = SourceServer::start(|_, _| SourceAnswer::new(200, "not for the converter")).await?;
    let elsewhere = format!("location: http://{}/file", other.host);
    let was_limited = AtomicBool::new(false);
    let slack = SourceServer::start(move |path, request| match (path.split('?').next(), request.header("range")) {
        _ if request.header("authorization") != format!("Bearer {TOKEN}") => {
            SourceAnswer::new(200, "<html>Sign in</html>").with("content-type: text/html")
        }
        (Some("/cut"), "") => SourceAnswer { cut_after: Some(BYTES / 2), ..SourceAnswer::new(200, content(BYTES, 1)) },
        (Some("/cut"), range) => {
            let from: usize = range.trim_matches(|c: char| !c.is_ascii_digit()).parse().unwrap_or(0);
            SourceAnswer::new(206, &content(BYTES, 1)[from..])
                .with(format!("content-range: bytes {from}-{}/{BYTES}", BYTES - 1))
        }
        (Some("/busy"), _) if !was_limited.swap(true, Ordering::Relaxed) => {
            SourceAnswer::new(429, "").with("retry-after: 0")
        }
        (Some("/busy"), _) => SourceAnswer::new(200, "at last"),
        (Some("/moved"), _) => SourceAnswer::new(302, "").with(elsewhere.clone()),
        (Some("/large"), _) => SourceAnswer::new(200, vec![0; (1 << 20) + 1]),
        _ => SourceAnswer::new(404, ""),
    })
    .await?;
    let file = |host: &str, name: &str| json!({ "id": name, "name": name, "url_private": format!("http://{host}/{name}?t=xoxe-secret") });
    let mut files: Vec<Value> = ["cut", "busy", "moved", "large", "gone"].map(|name| file(&slack.host, name)).into();
    files.push(file(&other.host, "foreign"));
    write(&dir.join("export/users.json"), r#"[{"id": "U1", "name": "anna"}]"#)?;
    write(&dir.join("export/channels.json"), r#"[{"id": "C1", "name": "general", "members": ["U1"]}]"#)?;
    write(
        &dir.join("export/general/2023-11-14.json"),
        json!([{ "user": "U1", "ts": "1700000000.1", "files": files }]).to_string(),
    )?;
    secret(&dir.join("wrong"), "xoxp-expired")?;
    secret(&dir.join("right"), TOKEN)?;
    let history = dir.join("history");
    let convert = async |token: &str| {
        let [export, to, token] = [dir.join("export"), history.clone(), dir.join(token)].map(|path| text(&path));
        let places = ["import", "convert", "slack", &export, "--to", &to, "--token-file", &token];
        campanile(&[&places[..], &["--file-host", &slack.host, "--max-file-mib", "1", "--json"][..]].concat()).await
    };

    // With a token that has expired, no login page is taken for a file.
    let refused = convert("wrong").await?;
    ensure!(refused.code == Some(1) && refused.err.contains("5 downloads failed"), "{refused:?}");

    let ended = convert("right").await?;
    let report: Value = serde_json::from_str(&ended.out)?;
    ensure!(ended.code == Some(0) && report["counts"]["files"] == 2, "{ended:?}");
    ensure!(
        ["foreign_host", "large_file", "missing_file"].map(|reason| left_out(&report, reason)) == [2, 1, 1],
        "{report}"
    );
    let all = lines(&history)?;
    let path = all
        .iter()
        .find(|line| line["name"] == "cut")
        .and_then(|line| line["path"].as_str())
        .context("it has a line")?;
    ensure!(fs::read(history.join(path))? == content(BYTES, 1));
    ensure!(slack.requests().iter().any(|request| !request.header("range").is_empty()), "the first half is kept");
    ensure!(other.requests().is_empty(), "neither an address nor a redirect leads to another host");
    let written =
        ["lines.jsonl", "left-out.txt"].map(|name| fs::read_to_string(history.join(name)).unwrap_or_default());
    ensure!(!format!("{refused:?} {ended:?} {written:?}").contains("xox"), "no token is shown");
    Ok(())
}
