//! The Slack export of a team of 30, made from a seed, and a stand-in for the server that has its pictures.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};

use anyhow::Result;
use flate2::write::ZlibEncoder;
use serde_json::{Value, json};
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

use crate::cli::done;
use crate::secret;
use crate::source_server::{SourceAnswer, SourceServer};

pub const THREE_YEARS: u32 = 1_095;
/// Wrote messages, and was deactivated since.
pub const DELETED_USER: &str = "dora";
/// All users are its members.
pub const CHANNEL: &str = "general";
/// A pinned message of the second user in [`CHANNEL`].
pub const QUESTION: &str = "Where do I turn off the water in the kitchen?";
/// The first user's reply in its thread, with [`answer_picture`]. No other message has the word "stopcock".
pub const ANSWER: &str = "The stopcock is behind the dishwasher, see the picture";
pub const ANSWER_MS: u64 = (FIRST_DAY_S + ANSWER_DAY as u64 * DAY_S + 7 * 3_600) * 1_000;
pub const TOKEN: &str = "xoxp-token-of-the-stand-in";

/// Monday, 2 January 2023.
const FIRST_DAY_S: u64 = 1_672_617_600;
const DAY_S: u64 = 86_400;
const ANSWER_DAY: u32 = 800;
/// The last one is [`DELETED_USER`].
const NAMES: [&str; 30] = [
    "Anna Schmidt",
    "Ben Okafor",
    "Chloé Martin",
    "David Cohen",
    "Emre Yılmaz",
    "Fatima Haddad",
    "Greta Lind",
    "Hiro Tanaka",
    "Ines Costa",
    "Jonas Weiß",
    "Kavya Rao",
    "Liam Byrne",
    "Mei Chen",
    "Noah Fischer",
    "Olga Petrova",
    "Pablo Ruiz",
    "Quinn Taylor",
    "Rosa Bianchi",
    "Sami Virtanen",
    "Tara Singh",
    "Uwe Krüger",
    "Vera Novak",
    "Wei Zhang",
    "Ximena Vega",
    "Yusuf Diallo",
    "Zoe Adams",
    "Arne Berg",
    "Bea Lopez",
    "Carl Meyer",
    "Dora Kiss",
];
const SUBJECTS: [&str; 6] = ["The *release*", "Our _invoice_", "The new logo", "`deploy.sh`", "Das Büro", "会议记录"];
const REMARKS: [&str; 6] = [
    "is ready for review",
    "needs another day :sweat_smile:",
    "is described at <https://example.org/wiki?page=1&amp;view=all|the wiki>",
    "costs &lt; 100 &amp; is worth it",
    "was discussed in <#C0|general>",
    "looks good to me :+1:",
];
const REACTIONS: [&str; 4] = ["+1", "tada", "heart", "+1::skin-tone-3"];

#[derive(Debug, Clone, Copy)]
pub struct SlackPlan {
    pub seed: u64,
    /// An export with more days has all messages of one with fewer.
    pub days: u32,
    pub messages_per_day: u32,
}

/// What the export has. Replies are among the messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SlackCounts {
    pub messages: usize,
    pub replies: usize,
    pub reactions: usize,
    pub edits: usize,
    pub pins: usize,
    pub pictures: usize,
}

pub struct SlackWorkspace {
    pub zip: PathBuf,
    pub token_file: PathBuf,
    pub file_host: String,
    /// The ids that the 29 active users get in Campanile.
    pub users: Vec<String>,
    pub counts: SlackCounts,
    files: SourceServer,
}

impl SlackWorkspace {
    /// Writes the export and the token into `dir`. The pictures can be downloaded until the result is dropped.
    pub async fn generate(dir: &Path, plan: SlackPlan) -> Result<Self> {
        let files = SourceServer::start(|path, request| {
            let number = path.split(['-', '/']).find_map(|part| part.strip_prefix('F')?.parse().ok());
            match number {
                Some(number) if request.header("authorization") == format!("Bearer {TOKEN}") => {
                    SourceAnswer::new(200, picture(number)).with("content-type: image/png")
                }
                // Slack does not refuse: it shows its login page.
                _ => SourceAnswer::new(200, "<html>Sign in</html>").with("content-type: text/html; charset=utf-8"),
            }
        })
        .await?;
        let zip = dir.join(format!("Example Slack export {} days.zip", plan.days));
        let token_file = dir.join("slack.token");
        if !token_file.exists() {
            secret(&token_file, TOKEN)?;
        }
        let counts = write_export(&zip, plan, &files.host)?;
        let users = (0..NAMES.len() - 1).map(handle).collect();
        Ok(Self { zip, token_file, file_host: files.host.clone(), users, counts, files })
    }

    /// Runs `campanile import convert slack`, and returns its report.
    pub async fn convert(&self, to: &Path) -> Result<Value> {
        let [zip, to, token] =
            [self.zip.as_path(), to, self.token_file.as_path()].map(|path| path.display().to_string());
        let command = ["import", "convert", "slack", zip.as_str(), "--to", &to, "--json"];
        let files = ["--token-file", token.as_str(), "--file-host", &self.file_host];
        Ok(serde_json::from_str(&done(&[&command[..], &files[..]].concat()).await?)?)
    }

    /// The number of requests for pictures so far.
    pub fn downloads(&self) -> usize {
        self.files.requests().len()
    }
}

pub fn answer_picture() -> Vec<u8> {
    picture(0)
}

/// A PNG picture of 16 by 16 pixels that differs for each number.
pub fn picture(number: u64) -> Vec<u8> {
    let mut chance = Chance(number);
    let rows: Vec<u8> = (0..16 * 49).map(|at| if at % 49 == 0 { 0 } else { chance.below(256) as u8 }).collect();
    let mut pixels = ZlibEncoder::new(Vec::new(), flate2::Compression::none());
    pixels.write_all(&rows).expect("a vector takes all bytes");
    let pixels = pixels.finish().expect("a vector takes all bytes");
    let mut png = b"\x89PNG\r\n\x1a\n".to_vec();
    let header = [0, 0, 0, 16, 0, 0, 0, 16, 8, 2, 0, 0, 0];
    for (kind, data) in [(b"IHDR", &header[..]), (b"IDAT", &pixels[..]), (b"IEND", &[][..])] {
        let chunk = [&kind[..], data].concat();
        let mut sum = flate2::Crc::new();
        sum.update(&chunk);
        png.extend((data.len() as u32).to_be_bytes());
        png.extend(chunk);
        png.extend(sum.sum().to_be_bytes());
    }
    png
}

/// SplitMix64.
struct Chance(u64);

impl Chance {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) % limit as u64) as usize
    }

    fn pick<'a, T>(&mut self, all: &'a [T]) -> &'a T {
        &all[self.below(all.len())]
    }
}

struct SlackChannel {
    /// The file that lists it.
    list: &'static str,
    id: String,
    folder: String,
    members: Vec<usize>,
}

fn handle(user: usize) -> String {
    NAMES[user].split(' ').next().unwrap_or_default().to_lowercase().replace('é', "e")
}

fn user_id(user: usize) -> String {
    format!("U{user:08}")
}

fn channels() -> Vec<SlackChannel> {
    let named = [
        ("channels.json", CHANNEL, 0..30),
        ("channels.json", "random", 0..30),
        ("channels.json", "design", 0..12),
        ("channels.json", "support", 10..30),
        ("channels.json", "old-office", 0..20),
        ("groups.json", "leads", 0..5),
        ("mpims.json", "mpdm-anna--ben--chloe-1", 0..3),
    ];
    let named = named.into_iter().enumerate().map(|(number, (list, name, members))| SlackChannel {
        list,
        id: format!("C{number}"),
        folder: name.to_owned(),
        members: members.collect(),
    });
    let private = (0..10).map(|number| SlackChannel {
        list: "dms.json",
        id: format!("D{number}"),
        folder: format!("D{number}"),
        members: vec![3 * number, 3 * number + 1 + number / 9],
    });
    named.chain(private).collect()
}

fn lists(channels: &[SlackChannel]) -> BTreeMap<String, Vec<Value>> {
    let user = |(number, name): (usize, &&str)| {
        let profile =
            json!({ "real_name": name, "display_name": "", "email": format!("{}@example.org", handle(number)) });
        let is_deleted = handle(number) == DELETED_USER;
        json!({ "id": user_id(number), "name": handle(number), "deleted": is_deleted, "is_bot": false, "profile": profile })
    };
    let mut lists = BTreeMap::from([("users.json".to_owned(), NAMES.iter().enumerate().map(user).collect::<Vec<_>>())]);
    for channel in channels {
        let members: Vec<String> = channel.members.iter().copied().map(user_id).collect();
        let mut entry = json!({ "id": channel.id, "created": FIRST_DAY_S, "members": members });
        if channel.list != "dms.json" {
            entry["name"] = json!(channel.folder);
            entry["creator"] = json!(members[0]);
            entry["is_archived"] = json!(channel.folder == "old-office");
            entry["topic"] = json!({ "value": "" });
            entry["purpose"] = json!({ "value": format!("All about {}", channel.folder) });
        }
        lists.entry(channel.list.to_owned()).or_default().push(entry);
    }
    lists
}

fn write_export(path: &Path, plan: SlackPlan, host: &str) -> Result<SlackCounts> {
    let mut zip = ZipWriter::new(BufWriter::new(File::create(path)?));
    let options = SimpleFileOptions::default().compression_method(CompressionMethod::Stored);
    let mut write = |files: BTreeMap<String, Vec<Value>>| -> Result<()> {
        for (name, entries) in files {
            zip.start_file(name, options)?;
            zip.write_all(&serde_json::to_vec(&entries)?)?;
        }
        Ok(())
    };
    let channels = channels();
    write(lists(&channels))?;
    let mut counts = SlackCounts::default();
    for day in 0..plan.days {
        let mut files = messages_of(day, plan, &channels, host);
        if let Some(message) = landmark(day, host) {
            files.entry(format!("{CHANNEL}/{}.json", date(day))).or_default().insert(0, message);
        }
        files.values().flatten().for_each(|message| count(message, &mut counts));
        write(files)?;
    }
    zip.finish()?.flush()?;
    Ok(counts)
}

fn count(message: &Value, counts: &mut SlackCounts) {
    let has = |field: &str| usize::from(message.get(field).is_some());
    let reactions = message["reactions"].as_array().into_iter().flatten();
    counts.messages += 1;
    counts.replies += has("parent_user_id");
    counts.reactions += reactions.map(|reaction| reaction["users"].as_array().map_or(0, Vec::len)).sum::<usize>();
    counts.edits += has("edited");
    counts.pins += has("pinned_to");
    counts.pictures += has("files");
}

/// The question, and the answer on the next day. Both are sent before the other messages of their day.
fn landmark(day: u32, host: &str) -> Option<Value> {
    let asked = format!("{}.000000", ANSWER_MS / 1_000 - DAY_S);
    if day + 1 == ANSWER_DAY {
        return Some(json!({
            "type": "message", "user": user_id(1), "ts": asked, "thread_ts": asked, "text": QUESTION, "pinned_to": ["C0"],
        }));
    }
    (day == ANSWER_DAY).then(|| {
        json!({
            "type": "message", "user": user_id(0), "ts": format!("{}.000000", ANSWER_MS / 1_000), "text": ANSWER,
            "thread_ts": asked, "parent_user_id": user_id(1), "files": [file(0, "valve.png", host)],
        })
    })
}

fn file(number: u64, name: &str, host: &str) -> Value {
    json!({
        "id": format!("F{number}"), "name": name, "mimetype": "image/png", "mode": "hosted", "size": picture(number).len(),
        "original_w": 16, "original_h": 16, "url_private": format!("http://{host}/files-pri/T1-F{number}/{name}"),
    })
}

/// The messages of one day, by the names of their files. They do not depend on other days.
fn messages_of(day: u32, plan: SlackPlan, channels: &[SlackChannel], host: &str) -> BTreeMap<String, Vec<Value>> {
    let mut chance = Chance((plan.seed << 32) | u64::from(day));
    let mut files: BTreeMap<String, Vec<Value>> = BTreeMap::new();
    let date = date(day);
    for number in 0..u64::from(plan.messages_per_day) {
        // Half of all messages are in the two channels of the whole team.
        let among = if chance.below(2) == 0 { 2 } else { channels.len() };
        let channel = chance.pick(&channels[..among]);
        let second =
            FIRST_DAY_S + u64::from(day) * DAY_S + 8 * 3_600 + number * 36_000 / u64::from(plan.messages_per_day);
        let author = user_id(*chance.pick(&channel.members));
        let mut text = format!("{} {} ({day}/{number})", chance.pick(&SUBJECTS), chance.pick(&REMARKS));
        if chance.below(8) == 0 {
            text = format!("<@{}> {text}", user_id(*chance.pick(&channel.members)));
        }
        let mut message =
            json!({ "type": "message", "user": author, "ts": format!("{second}.{number:06}"), "text": text });
        if chance.below(12) == 0 {
            message["edited"] = json!({ "user": author, "ts": format!("{}.000000", second + 60) });
        }
        if chance.below(6) == 0 {
            let users: Vec<String> = channel.members.iter().take(1 + chance.below(3)).copied().map(user_id).collect();
            message["reactions"] = json!([{ "name": chance.pick(&REACTIONS), "count": users.len(), "users": users }]);
        }
        if chance.below(100) == 0 {
            message["files"] = json!([file(1 + u64::from(day) * 1_000_000 + number, "screenshot.png", host)]);
        }
        if number == 0 && day % 100 == 50 {
            message["pinned_to"] = json!([channel.id]);
        }
        let earlier = files.entry(format!("{}/{date}.json", channel.folder)).or_default();
        if let Some(root) = earlier.first_mut().filter(|_| chance.below(3) == 0) {
            root["thread_ts"] = root["ts"].clone();
            message["thread_ts"] = root["ts"].clone();
            message["parent_user_id"] = root["user"].clone();
        }
        earlier.push(message);
    }
    files
}

/// Such as `2023-01-02`.
fn date(day: u32) -> String {
    let mut left = day + 1;
    let mut year = 2023_u32;
    loop {
        let february = if year.is_multiple_of(4) { 29 } else { 28 };
        for (month, days) in [31, february, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31].into_iter().enumerate() {
            if left < days {
                return format!("{year}-{:02}-{:02}", month + 1, left + 1);
            }
            left -= days;
        }
        year += 1;
    }
}
