//! Small exports are converted as people have them: packed again, unfinished, and with paths that lead outside.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};

use node_interchange::{FolderReader, FormatLine, LineFate};
use serde_json::{Value, json};
use zip::write::SimpleFileOptions;

use super::args::{
    ConvertDiscordArgs, ConvertDownloadArgs, ConvertMattermostArgs, ConvertOutputArgs, ConvertSlackArgs,
    ConvertTelegramArgs, ConvertWhatsappArgs,
};
use super::exports::{convert_discord, convert_mattermost, convert_slack, convert_telegram, convert_whatsapp};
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
G1 "Group of 3 since 2023-11-14" Work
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
C1 1700000300.000000 bot-B1: "**Build 7**\npassed"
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
                     UnlistedUser 1, AnonymousReaction 1, CustomEmoji 1, LostPart 1, OtherReaders 1";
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
  anna role=Owner
acme/town-square 1700000100000 builds: "**Build 7**"
acme/town-square 1700000100000-2 gone: "at the same time"
acme/town-square 1700000200000 ben: "Ask @anna. Not `@ben` or a@ben 🎉" mentions=anna edited pinned
  👍🏿 anna
file plan.txt
file outside.txt missing
acme/town-square 1700000300000 anna: "Grüße" thread=1700000200000
anna+ben 1700000400000 ben: Action { text: "waves" }"#;
    assert_eq!(shown(&to), expected);
    assert_eq!(
        left_out(&report),
        "UnreadableRecord 2, SystemMessage 1, MissingFile 1, UnlistedUser 1, OtherReaders 1, AppointedOwner 1"
    );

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
user1+user2 2 user2: "Look **here** [now](https://example.org/)"
  👍 user1"#;
    assert_eq!(shown(&to), expected);
    let omissions = "UnsupportedChat 1, UnsupportedMessage 1, SystemMessage 1, Simplified 1, MissingFile 1, \
         AnonymousReaction 1, LostPart 1, OtherReaders 1, NoOwner 1";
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

/// Each part is in the short lines of the folder, or in its reports.
fn assert_has(folder: &Path, parts: &[&str]) {
    let reports = ["left-out.txt", "readers.txt"].map(|name| fs::read_to_string(folder.join(name)).unwrap());
    let all = format!("{}\n{}", shown(folder), reports.concat());
    let missing: Vec<&&str> = parts.iter().filter(|part| !all.contains(**part)).collect();
    assert!(missing.is_empty(), "{missing:#?}\n{all}");
}

#[tokio::test]
async fn what_slack_showed_is_kept_or_counted_and_has_readers() {
    let dir = tempfile::tempdir().unwrap();
    let section = json!({ "type": "section", "text": { "type": "mrkdwn", "text": "Disk full" } });
    let table = json!({ "type": "table", "rows": [[{ "type": "raw_text", "text": "a|b" }]] });
    let elements = json!([
        { "type": "user", "user_id": "U8" },
        { "type": "text", "text": " *plain* un" },
        { "type": "text", "text": "even", "style": { "italic": true } },
    ]);
    let typed = json!({ "type": "rich_text", "elements": [{ "type": "rich_text_section", "elements": elements }] });
    let share = json!({ "is_share": true, "author_name": "Anna", "files": [{ "id": "F9", "name": "contract.pdf" }] });
    let day = json!([
        { "ts": "1", "bot_id": "B1", "text": "Incident", "blocks": [section, table, { "type": "novel" }], "mood": 7 },
        { "ts": "2", "user": "U1", "thread_ts": "0.5", "blocks": [typed] },
        { "ts": "3", "user": "U2", "thread_ts": "0.5", "attachments": [share] },
        { "ts": "4", "user": "U8", "user_profile": { "real_name": "Eve" }, "text": "Hi" },
        { "ts": "5", "user": "U1", "subtype": "group_leave" },
    ]);
    let groups = json!([{ "id": "G7", "name": "fair", "creator": "U3", "is_archived": true, "members": [] }]);
    let mut files = slack_files();
    for (path, list) in [("groups.json", &groups), ("fair/2023-11-14.json", &day), ("fair/other.json", &day)] {
        files.insert(path.to_owned(), list.to_string().into_bytes());
    }
    let to = dir.path().join("history");
    slack(unpacked(dir.path().join("export"), &files), &to).await.unwrap();
    assert_has(
        &to,
        &[
            r#""Incident\nDisk full\n| a\\|b |\n|---|""#,
            r#"G7 2 U1: "@slack-u8 \\*plain\\* uneven" mentions=U8"#,
            "file contract.pdf missing\nG7 3 U2: \"> **Anna**\" thread=2",
            "slack-u8 \"Eve\"",
            "\n  block novel",
            "\n  message.mood\n",
            "\n  format that cannot",
            "\n  fair/other.json\n",
            "whom the export does not list\n  here: jorg (guest)\n",
        ],
    );
}

#[tokio::test]
async fn a_webhook_of_mattermost_is_not_its_maker() {
    let dir = tempfile::tempdir().unwrap();
    let export = dir.path().join("import.jsonl");
    let card =
        json!({ "fields": [{ "title": "Tests", "value": 7 }], "actions": [{ "options": [{ "text": "Undo" }] }] });
    let props = json!({ "from_webhook": "true", "override_username": "Jenkins", "attachments": [card] });
    let post = json!({ "team": "acme", "channel": "town-square", "user": "anna", "create_at": 5, "props": props });
    write(
        &export,
        format!("{}{}", include_str!("core/data/mattermost.jsonl"), json!({ "type": "post", "post": post })),
    );
    let to = dir.path().join("history");
    Box::pin(convert_mattermost(&ConvertMattermostArgs { export, output: output(&to) })).await.unwrap();
    assert_has(&to, &["webhook~jenkins \"Jenkins\" deactivated", r#" 5 webhook Jenkins: "**Tests**: 7\nUndo""#]);
}

#[tokio::test]
async fn telegram_names_groups_with_one_voice_and_refuses_other_exports() {
    let dir = tempfile::tempdir().unwrap();
    let export = dir.path().join("result.json");
    let to = dir.path().join("history");
    write(&export, include_str!("core/data/discord.json"));
    assert!(telegram(export.clone(), None, &to).await.unwrap_err().message.contains("no conversation"));
    let message = json!({ "id": 1, "date_unixtime": "5", "from": "Anna", "from_id": "user1", "text": "*plain*" });
    let chat = json!({ "id": 5, "name": "Choir", "type": "private_group", "messages": [message] });
    write(&export, format!(r#"{{"personal_information": {{"user_id": 1}}, "chats": {{"list": [{chat}]}}}}"#));
    assert!(left_out(&telegram(export, None, &to).await.unwrap()).starts_with("OwnMessagesOnly 1"));
    assert_has(&to, &["tg1 \"Anna\"\n", r#""\\*plain\\*""#]);
}

#[tokio::test]
async fn whatsapp_chats_of_both_phones_are_converted() {
    let dir = tempfile::tempdir().unwrap();
    let export = dir.path().join("chats");
    write(&export.join("a/WhatsApp Chat with Choir.txt"), include_str!("core/data/whatsapp.txt"));
    write(&export.join("a/notes.txt"), "6/30/23, 4:00 PM - Dora: this is a file");
    let iphone = "[01.07.23, 10:00:00] Ben: \u{200e}Ben ist ein Kontakt.\r\n\
                  \u{200e}[01.07.23, 10:00:01] Ben: Da \u{200e}<Anhang: 1-PHOTO.jpg>\r\n\
                  [01.07.23, 10:00:02] Anna: Schön\r\n";
    write(&export.join("WhatsApp Chat - Ben/_chat.txt"), iphone);
    write(&export.join("WhatsApp Chat - Ben/1-PHOTO.jpg"), "a photo");
    let to = dir.path().join("history");
    let time_zone = jiff::tz::TimeZone::get("Europe/Berlin").unwrap();
    let args = ConvertWhatsappArgs { export, time_zone, choices: Default::default(), output: output(&to) };
    let report = Box::pin(convert_whatsapp(&args)).await.unwrap();
    let expected = r#"wa-anna "Anna"
wa-ben "Ben"
wa-cleo "Cleo"
Choir "Choir" Work
  Anna role=Owner
  Ben
Choir 28135561-Anna-1 Anna: "**Dates**\n\\# of songs: 8\n[16:00, 29/06/2023] Dora: pasted"
file notes.txt
Choir 28135561-Anna-2 Anna: "Read this"
Choir 28135562-Ben-1 Ben: "<Media omitted>"
Choir 28136580-Cleo-1 Cleo: "Bye" edited
file 1-PHOTO.jpg
Anna+Ben 28136640-Ben-1 Ben: "Da"
Anna+Ben 28136640-Anna-1 Anna: "Schön""#;
    assert_eq!(shown(&to), expected);
    assert!(left_out(&report).starts_with("DeletedMessage 1, SystemMessage 3, MissingFile 1,"));

    write(&args.export.join("short.txt"), "1/2/23, 10:00 - Anna: When?");
    assert!(Box::pin(convert_whatsapp(&args)).await.unwrap_err().to_string().contains("--date-order"));
}

#[tokio::test]
async fn what_whatsapp_writes_under_a_name_is_counted_and_is_no_message() {
    let dir = tempfile::tempdir().unwrap();
    let export = dir.path().join("chats");
    let texts = [
        "null",
        "Ben updated the message timer. New messages will disappear from this chat 7 days after they're sent.",
        "You turned off disappearing messages. Tap to change.",
        "null is returned",
        "You turned off disappearing messages. Why?",
    ];
    write(&export.join("Choir.txt"), texts.map(|text| format!("30/6/2023, 16:15 - Ben: {text}")).join("\n"));
    let output = output(&dir.path().join("history"));
    let args = ConvertWhatsappArgs { export, time_zone: jiff::tz::TimeZone::UTC, choices: Default::default(), output };
    let report = Box::pin(convert_whatsapp(&args)).await.unwrap();
    assert_eq!(report.counts.messages, 2);
    assert!(left_out(&report).starts_with("UnsupportedMessage 1, SystemMessage 2,"), "{report:?}");
}

#[tokio::test]
async fn a_skipped_file_is_no_fault_and_a_lost_one_is() {
    let dir = tempfile::tempdir().unwrap();
    let to = dir.path().join("history");
    slack(unpacked(dir.path().join("export"), &slack_files()), &to).await.unwrap();
    let mut reader = FolderReader::open(&to, 1_800_000_000_000).unwrap();
    while reader.read().unwrap().is_some() {}
    let report = reader.report();
    let fate =
        |name: &str| report.findings.iter().find(|found| found.examples[0].contains(name)).map(|found| found.fate);
    assert_eq!(fate(": far.txt"), Some(LineFate::Changed), "{report}");
    assert_eq!(fate(": F2 (files/"), Some(LineFate::LeftOut), "{report}");
}

#[tokio::test]
async fn a_private_thread_of_discord_stays_out_of_its_channel() {
    let dir = tempfile::tempdir().unwrap();
    let export = dir.path().join("export");
    write(&export.join("general.json"), include_str!("core/data/discord.json"));
    write(&export.join("general.json_Files/notes-1A.txt"), "notes");
    for (id, kind) in [("101", "GuildPublicThread"), ("11", "GuildPrivateThread")] {
        let channel = json!({ "id": id, "type": kind, "categoryId": "10", "name": "Dates" });
        let time = "2023-07-01T10:00:00Z";
        let message =
            json!({ "id": "200", "type": "Default", "timestamp": time, "content": "May", "author": { "id": "2" } });
        write(&export.join(format!("{kind}.json")), json!({ "channel": channel, "messages": [message] }).to_string());
    }
    let to = dir.path().join("history");
    Box::pin(convert_discord(&ConvertDiscordArgs { export, output: output(&to) })).await.unwrap();
    let expected = r#"10 "general" Work
  1
  2
11 "Dates" Work
  2
file notes.txt
10 101 1: "Ask @ben." mentions=2 pinned
  👍 2
10 102 4: "[Build 7](https://ci.example/7)\npassed" reply=101
10 200 2: "**Dates**\nMay" thread=101
11 200 2: "May""#;
    assert_has(&to, &[expected, "message.components", "anna loses the role Board"]);
}
