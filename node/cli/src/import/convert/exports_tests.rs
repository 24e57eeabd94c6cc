//! Small exports are converted as people have them: packed again, unfinished, and with paths that lead outside.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};

use node_interchange::FormatLine;
use serde_json::Value;
use zip::write::SimpleFileOptions;

use super::args::{
    ConvertDownloadArgs, ConvertMattermostArgs, ConvertOutputArgs, ConvertSlackArgs, ConvertTelegramArgs,
};
use super::exports::{convert_mattermost, convert_slack, convert_telegram};
use super::report::ConversionReport;
use crate::CommandFailure;

type Files = BTreeMap<String, Vec<u8>>;

fn slack_files() -> Files {
    let files: BTreeMap<String, Value> = serde_json::from_str(include_str!("core/data/slack.json")).unwrap();
    files.into_iter().map(|(path, list)| (path, serde_json::to_vec(&list).unwrap())).collect()
}

fn write(path: &Path, content: impl AsRef<[u8]>) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, content).unwrap();
}

fn unpacked(folder: PathBuf, files: &Files) -> PathBuf {
    files.iter().for_each(|(path, content)| write(&folder.join(path), content));
    folder
}

fn packed(path: PathBuf, files: &Files) -> PathBuf {
    let mut zip = zip::ZipWriter::new(File::create(&path).unwrap());
    for (name, content) in files {
        zip.start_file(name.as_str(), SimpleFileOptions::default()).unwrap();
        zip.write_all(content).unwrap();
    }
    zip.finish().unwrap();
    path
}

fn output(to: &Path) -> ConvertOutputArgs {
    ConvertOutputArgs { to: to.to_owned(), source: None, reader: None, max_file_mib: 1, json: false }
}

async fn slack(export: PathBuf, to: &Path) -> Result<ConversionReport, CommandFailure> {
    let downloads = ConvertDownloadArgs { token_file: None, file_host: Vec::new(), ca: None, no_downloads: true };
    Box::pin(convert_slack(&ConvertSlackArgs { export, output: output(to), downloads })).await
}

async fn telegram(export: PathBuf, zone: Option<&str>, to: &Path) -> Result<ConversionReport, CommandFailure> {
    let time_zone = zone.map(|zone| jiff::tz::TimeZone::get(zone).unwrap());
    Box::pin(convert_telegram(&ConvertTelegramArgs { export, time_zone, output: output(to) })).await
}

/// The lines of a folder in short, one a line.
fn shown(folder: &Path) -> String {
    let flag = |is_set: bool, word: &str| if is_set { format!(" {word}") } else { String::new() };
    let link = |word: &str, id: Option<String>| id.map(|id| format!(" {word}={id}")).unwrap_or_default();
    let short = |line: &str| match serde_json::from_str(line).unwrap() {
        FormatLine::User(user) => {
            format!("{} {:?}{}", user.user.unwrap(), user.name, flag(user.deactivated, "deactivated"))
        }
        FormatLine::Group(group) => {
            format!("{} {:?} {:?}{}", group.id, group.name, group.kind, flag(group.dissolved, "dissolved"))
        }
        FormatLine::Membership(member) => {
            format!("  {}{}", member.user, link("role", member.role.map(|role| format!("{role:?}"))))
        }
        FormatLine::File(file) => format!("file {}{}", file.name, flag(!folder.join(file.path).exists(), "missing")),
        FormatLine::Reaction(reaction) => format!("  {} {}", reaction.reaction, reaction.users.join(" ")),
        FormatLine::Message(message) => {
            let place = message.group.or(message.private.map(|users| users.join("+"))).unwrap();
            let text = message.body.map_or(format!("{:?}", message.text), |body| format!("{body:?}"));
            let mentions = Some(message.mentions.users.join(",")).filter(|users| !users.is_empty());
            let links = [link("thread", message.thread), link("reply", message.reply_to), link("mentions", mentions)];
            let flags = [flag(message.edited.is_some(), "edited"), flag(message.pinned, "pinned")];
            format!("{place} {} {}: {text}{}{}", message.id, message.from, links.concat(), flags.concat())
        }
    };
    fs::read_to_string(folder.join("lines.jsonl")).unwrap().lines().map(short).collect::<Vec<_>>().join("\n")
}

fn left_out(report: &ConversionReport) -> String {
    report
        .left_out
        .iter()
        .map(|omission| format!("{:?} {}", omission.reason, omission.count))
        .collect::<Vec<_>>()
        .join(", ")
}

const SLACK: &str = r#"anna "Anna Schmidt"
jorg "Jörg Müller"
dora "dora" deactivated
slack-w9 "Anna Schmidt" deactivated
bot-b1 "Builds" deactivated
C1 "büro" Public
  U1 role=Owner
  U2
C2 "old" Public dissolved
  U1
G1 "Anna Schmidt, Jörg Müller, dora" Work
  U1
  U2
  U3
C1 1700000100.000100 U1: "**Grüße** @jorg" mentions=U2 pinned
  :our-logo: U1
  👍 U2 U3
file plan.txt
file F2 missing
file far.txt missing
C1 1700000200.000000 U2: "" thread=1700000100.000100
C1 1700000300.000000 bot-B1: "Build 7\npassed"
C1 1700000400.000000 W9: "second" edited
G1 1700000600.000000 U3: "bye" edited
U1+U2 1700000700.000000 U1: Action { text: "waves" }"#;

#[tokio::test]
async fn a_slack_export_is_the_same_however_it_is_packed() {
    let dir = tempfile::tempdir().unwrap();
    let to = dir.path().join("first");
    let report = slack(unpacked(dir.path().join("export"), &slack_files()), &to).await.unwrap();
    assert_eq!(shown(&to), SLACK);
    let omissions = "UnlistedFolder 1, MissingFolder 1, DeletedMessage 1, SystemMessage 1, DownloadsOff 1, MissingFile 1, \
                     UnlistedUser 1, Guest 1, AnonymousReaction 1, CustomEmoji 1";
    assert_eq!(left_out(&report), omissions);
    let names = fs::read_to_string(to.join("left-out.txt")).unwrap();
    assert!(names.contains("\n  far.txt in büro\n") && !names.contains("xoxe"), "{names}");

    // A Mac has packed the folder that Windows had unpacked.
    let mut repacked = Files::new();
    for (path, content) in slack_files() {
        let path = path.replace('ü', "├╝").replace('ö', "o\u{308}");
        repacked.insert(format!("__MACOSX/Export/{path}"), b"\0\x05\x16\x07".to_vec());
        repacked.insert(format!("Export/{path}"), content);
    }
    let again = dir.path().join("second");
    let report = slack(packed(dir.path().join("export.zip"), &repacked), &again).await.unwrap();
    assert_eq!(left_out(&report), omissions);
    assert_eq!(fs::read(again.join("lines.jsonl")).unwrap(), fs::read(to.join("lines.jsonl")).unwrap());
}

#[tokio::test]
async fn an_unfinished_slack_export_keeps_what_it_has() {
    let dir = tempfile::tempdir().unwrap();
    let mut files = slack_files();
    files.remove("users.json");
    let day = files.get_mut("büro/2023-11-14.json").unwrap();
    day.truncate(day.len() - 20);
    files.insert("D1/2023-11-14 (1).json".to_owned(), files["D1/2023-11-14.json"].clone());
    let to = dir.path().join("history");
    let report = slack(unpacked(dir.path().join("export"), &files), &to).await.unwrap();
    assert_eq!(report.counts.messages, 7, "all, and the one whose deletion is cut off");
    let omissions = left_out(&report);
    assert!(
        ["DamagedFile 2", "RepeatedMessage 1", "UnlistedUser 4"].iter().all(|part| omissions.contains(part)),
        "{omissions}"
    );
}

#[tokio::test]
async fn what_is_no_whole_export_is_refused_with_its_reason() {
    let dir = tempfile::tempdir().unwrap();
    let to = dir.path().join("history");
    let zip = packed(dir.path().join("export.zip"), &slack_files());
    let whole = fs::read(&zip).unwrap();
    // The first entry of the directory states that it unpacks to 2 GiB.
    let mut bomb = whole.clone();
    let entry = bomb.windows(4).position(|bytes| bytes == b"PK\x01\x02").unwrap();
    bomb[entry + 24..entry + 28].copy_from_slice(&(2_u32 << 30).to_le_bytes());
    let cut = whole[..whole.len() / 2].to_vec();
    for (content, reason) in
        [(bomb, "times its size"), (cut, "download it again"), (b"[]".to_vec(), "is not an export of Slack")]
    {
        fs::write(&zip, content).unwrap();
        let failure = slack(zip.clone(), &to).await.unwrap_err().to_string();
        assert!(failure.contains(reason), "{failure}");
    }
    fs::write(&zip, whole).unwrap();
    assert!(slack(zip, dir.path()).await.unwrap_err().message.contains("is not empty"));
}

#[tokio::test]
async fn a_mattermost_export_gets_its_files_only_from_its_own_folder() {
    let dir = tempfile::tempdir().unwrap();
    let export = dir.path().join("export/import.jsonl");
    let lines = include_str!("core/data/mattermost.jsonl");
    write(&export, format!("{lines}\n{{\"type\":\"board\"}}\n{{\"type\":\"post\",\"po"));
    write(&dir.path().join("export/data/2023/a1/plan.txt"), "the plan");
    write(&dir.path().join("outside.txt"), "a secret");
    let to = dir.path().join("history");
    let args = ConvertMattermostArgs { export, output: output(&to) };
    let report = Box::pin(convert_mattermost(&args)).await.unwrap();
    let expected = r#"anna "Anna Schmidt"
ben "Bén" deactivated
builds "Builds" deactivated
mattermost-gone "gone" deactivated
acme/town-square "Town Square" Public
  anna role=Admin
acme/town-square 1700000100000 builds: "Build 7"
acme/town-square 1700000100000-2 gone: "at the same time"
acme/town-square 1700000200000 ben: "Ask @anna. Not `@ben` or a@ben 🎉" mentions=anna edited pinned
  👍🏿 anna
file plan.txt
file outside.txt missing
acme/town-square 1700000300000 anna: "Grüße" thread=1700000200000
anna+ben 1700000400000 ben: Action { text: "waves" }"#;
    assert_eq!(shown(&to), expected);
    assert_eq!(left_out(&report), "UnreadableRecord 2, SystemMessage 1, MissingFile 1, UnlistedUser 1");

    // Neither a link nor a file over the limit is copied.
    let plan = dir.path().join("export/data/2023/a1/plan.txt");
    fs::write(&plan, vec![0; (1 << 20) + 1]).unwrap();
    let args = ConvertMattermostArgs { output: output(&dir.path().join("large")), ..args };
    assert!(left_out(&Box::pin(convert_mattermost(&args)).await.unwrap()).contains("LargeFile 1"));
    fs::remove_file(&plan).unwrap();
    std::os::unix::fs::symlink(dir.path().join("outside.txt"), &plan).unwrap();
    assert_eq!(Box::pin(convert_mattermost(&args)).await.unwrap().counts.files, 0);
}

#[tokio::test]
async fn a_telegram_account_has_its_chats_without_login_codes() {
    let dir = tempfile::tempdir().unwrap();
    write(&dir.path().join("export/result.json"), include_str!("core/data/telegram.json"));
    write(&dir.path().join("export/chats/chat_2/photos/photo_1.jpg"), "a photo");
    let to = dir.path().join("history");
    let report = telegram(dir.path().join("export"), None, &to).await.unwrap();
    let expected = r#"tg1 "Anna Schmidt"
tg2 "Bén"
tg3 "Carl"
tg4 "Deleted account" deactivated
channel5 "Choir" Work
  user1
  user2
channel5 1 user2: "Dates"
channel5 2 user3: "When?\n- Friday (2)" thread=1 pinned
file notes.pdf missing
channel5 3 user4: "@tg2" thread=1 reply=2 mentions=user2 edited
file photo_1.jpg
user1+user2 2 user2: "Look **here** now (https://example.org/)"
  👍 user1"#;
    assert_eq!(shown(&to), expected);
    let omissions =
        "UnsupportedChat 1, UnsupportedMessage 1, SystemMessage 1, Simplified 1, MissingFile 1, AnonymousReaction 1";
    assert_eq!(left_out(&report), omissions);
}

#[tokio::test]
async fn an_old_telegram_chat_needs_its_time_zone_and_may_be_cut_short() {
    let dir = tempfile::tempdir().unwrap();
    let export = dir.path().join("result.json");
    let message = r#"{"id": 7, "type": "message", "date": "2020-08-01T22:00:00", "from": "Anna", "from_id": 4294967297, "text": "Hi"}"#;
    write(
        &export,
        format!(r#"{{"name": "Ben", "type": "personal_chat", "id": 4294967298, "messages": [{message}, {{"id"#),
    );
    let to = dir.path().join("history");
    assert!(telegram(export.clone(), None, &to).await.unwrap_err().to_string().contains("--time-zone"));
    let report = telegram(export, Some("Europe/Berlin"), &to).await.unwrap();
    assert_eq!(shown(&to), "tg1 \"Anna\"\ntg2 \"Ben\"\nuser1+user2 7 user1: \"Hi\"");
    assert!(fs::read_to_string(to.join("lines.jsonl")).unwrap().contains("2020-08-01T20:00:00"));
    assert_eq!(left_out(&report), "DamagedFile 1");
}
