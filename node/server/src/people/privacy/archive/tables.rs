//! Tables of an archive's pages, made of the records that programs get as JSON.

use node_base::clock::display_utc;
use node_control::privacy::read_phrase;
use serde_json::{Value, json};

use super::index::begin;
use super::writer::{ArchiveAborted, ArchiveWriter, NumberedFile};
use crate::people::html::escaped;
use crate::people::language::Language;

/// Names of fields in words, in the order in which tables have them. Other fields come last, named as in the JSON. A path
/// comes before its last part.
pub(super) const LABELS: &[(&str, &str)] = &[
    ("time_ms", "When"),
    ("item", "Kind"),
    ("name", "Name"),
    ("nickname", "Nickname"),
    ("user", "User"),
    ("mail_address", "Mail address"),
    ("app", "App"),
    ("avatar", "Picture"),
    ("right", "Request"),
    ("platform", "System"),
    ("place", "Place"),
    ("role", "Role"),
    ("state", "State"),
    ("reason", "Reason"),
    ("text", "Text"),
    ("remark", "Note"),
    ("tags", "Tags"),
    ("draft", "Draft"),
    ("policy", "Policy"),
    ("groups", "Agreed to"),
    ("language", "Language"),
    ("child", "Child"),
    ("created_ms", "Account since"),
    ("has_password", "Has a password"),
    ("authenticator_app", "Has an authenticator app"),
    ("recovery_codes_left", "Unused recovery codes"),
    ("passkeys", "Passkeys"),
    ("proved_ms", "Second factor last used"),
    ("proved_on", "Second factor last used on"),
    ("active", "Active"),
    ("since_ms", "Since"),
    ("first_seen_ms", "First seen"),
    ("last_login_ms", "Last login"),
    ("privacy.last_seen", "Who sees when I was last online"),
    ("last_seen_ms", "Last seen"),
    ("privacy.online", "Who sees that I am online"),
    ("privacy.read", "Who learns that I have read"),
    ("strangers", "Strangers"),
    ("pinned", "Pinned"),
    ("muted_until_ms", "Muted until"),
    ("unread", "Unread"),
    ("shelf", "List"),
    ("folders", "Folder"),
    ("poll", "Poll"),
    ("chosen", "Chosen options"),
    ("secret", "Secret"),
    ("video", "Video"),
    ("duration_s", "Length in seconds"),
    ("due_ms", "Due"),
    ("steps", "Steps"),
    ("conversation", "Conversation"),
    ("id", "Device"),
    ("push.carrier", "Notifications by"),
    ("push.token", "Push token"),
    ("push.call_token", "Push token for calls"),
    ("account_kind", "Kind of account"),
    ("mailed_ms", "Last mail about missed messages"),
    ("removed_ms", "Removed"),
    ("archived_file", "File"),
];
/// Fields that only programs use.
const HIDDEN: [&str; 8] =
    ["returns_after", "version", "sha256", "joined", "read", "followed_threads", "request", "archive"];
/// Fields whose values are words of the service, and not of the user.
const CHOICES: [&str; 10] =
    ["shelf", "right", "state", "role", "item", "last_seen", "online", "privacy.read", "strangers", "kind"];

/// What the names of requests mean.
const MEANINGS: [(&str, &str); 4] = [
    ("access", "a copy of the data"),
    ("scope", "collect less"),
    ("restriction", "collect nothing optional"),
    ("review", "a review by staff"),
];

/// A cell of a table: the name of its column, and its text.
type Cell = (String, String);

/// Returns the fields of a record that people read.
fn cells(record: &Value, language: Language) -> Vec<Cell> {
    let mut all = Vec::new();
    add_cells(&mut all, "", record, language);
    all.sort_by_key(|(rank, _)| *rank);
    all.into_iter().map(|(_, cell)| cell).collect()
}

/// Returns the place of a field in [`LABELS`].
fn rank(path: &str) -> usize {
    let last = path.rsplit('.').next().unwrap_or_default();
    let known = |name: &str| LABELS.iter().position(|(known, _)| *known == name);
    known(path).or_else(|| known(last)).unwrap_or(LABELS.len())
}

fn add_cells(all: &mut Vec<(usize, Cell)>, path: &str, value: &Value, language: Language) {
    let last = path.rsplit('.').next().unwrap_or_default();
    if HIDDEN.contains(&last) && !path.starts_with("privacy.") {
        return;
    }
    // A request with its text is one value.
    if let Value::Object(fields) = value
        && path != "right"
    {
        for (name, value) in fields {
            // The fields of a profile have names of their own.
            let is_outer = matches!(name.as_str(), "account" | "profile" | "settings" | "fields" | "device" | "marks");
            let is_outer = is_outer && value.is_object() || path.is_empty() && name == "contact";
            let path = match (is_outer, path) {
                (true, path) => path.to_owned(),
                (false, "") => name.clone(),
                (false, path) => format!("{path}.{name}"),
            };
            add_cells(all, &path, value, language);
        }
        return;
    }
    let text = value_text(path, value, language);
    if !text.is_empty() {
        all.push((rank(path), (label(path, language), text)));
    }
}

fn label(path: &str, language: Language) -> String {
    match LABELS.get(rank(path)) {
        Some((_, label)) => language.text(label).to_owned(),
        None => path.rsplit('.').next().unwrap_or_default().replace('_', " "),
    }
}

fn meaning(name: &str) -> &str {
    MEANINGS.iter().find(|(known, _)| *known == name).map_or(name, |(_, meaning)| meaning)
}

fn value_text(path: &str, value: &Value, language: Language) -> String {
    let last = path.rsplit('.').next().unwrap_or_default();
    match value {
        Value::Null => String::new(),
        Value::Bool(is_on) => language.text(if *is_on { "yes" } else { "no" }).to_owned(),
        Value::Number(number) => match number.as_u64() {
            Some(0) if last.ends_with("_ms") => String::new(),
            Some(ms) if last.ends_with("_ms") => display_utc(ms),
            _ => number.to_string(),
        },
        Value::String(text) if CHOICES.contains(&last) || CHOICES.contains(&path) => {
            language.text(meaning(&text.replace('_', " "))).to_owned()
        }
        Value::String(text) => text.clone(),
        Value::Array(values) => {
            let texts = values.iter().map(|value| value_text(path, value, language)).filter(|text| !text.is_empty());
            texts.collect::<Vec<_>>().join(if values.iter().any(Value::is_object) { "\n" } else { ", " })
        }
        // Such as a step of a request, or a correction with its text.
        Value::Object(fields) => {
            let mut fields: Vec<_> = fields.iter().collect();
            fields.sort_by_key(|(name, _)| rank(name));
            let texts = fields.into_iter().map(|(name, value)| match value {
                Value::String(text) if path == "right" => format!("{}: {text}", language.text(meaning(name))),
                _ if path == "right" => language.text(meaning(name)).to_owned(),
                value => value_text(name, value, language),
            });
            texts.filter(|text| !text.is_empty()).collect::<Vec<_>>().join(" · ")
        }
    }
}

/// Returns a table with a row for each record. On a phone, each record is a list.
fn table(rows: &[Vec<Cell>]) -> String {
    let mut columns: Vec<&str> = Vec::new();
    for (column, _) in rows.iter().flatten() {
        if !columns.contains(&column.as_str()) {
            columns.push(column);
        }
    }
    let heads: String = columns.iter().map(|column| format!("<th>{}", escaped(column))).collect();
    let row = |row: &Vec<Cell>| {
        let cell = |column: &&str| {
            let text = row.iter().find(|(known, _)| known == column).map_or("", |(_, text)| text);
            format!("<td data-name=\"{}\">{}", escaped(column), escaped(text))
        };
        format!("<tr>{}\n", columns.iter().map(cell).collect::<String>())
    };
    format!("<table><thead><tr>{heads}<tbody>\n{}</table>\n", rows.iter().map(row).collect::<String>())
}

/// Returns a list of what is known in one record: names and values.
pub(super) fn facts(rows: &[Cell]) -> String {
    let row = |(name, text): &Cell| format!("<dt>{}<dd>{}\n", escaped(name), escaped(text));
    format!("<dl>\n{}</dl>\n", rows.iter().map(row).collect::<String>())
}

/// Returns the facts of a record.
pub(super) fn record_facts(record: &Value, language: Language) -> String {
    facts(&cells(record, language))
}

/// Pages with a table, for records that come bit by bit.
pub(super) struct TablePages {
    file: NumberedFile,
    title: &'static str,
    language: Language,
    pages: Vec<String>,
    records: usize,
}

/// A kind of data with its pages, for the table of contents.
pub(super) struct TableEntry {
    pub(super) title: &'static str,
    pub(super) pages: Vec<String>,
    pub(super) records: usize,
}

impl TablePages {
    /// `name` is that of the files, and `title` a phrase of [`Language::text`].
    pub(super) fn new(name: &str, title: &'static str, language: Language) -> Self {
        Self { file: NumberedFile::pages(name), title, language, pages: Vec::new(), records: 0 }
    }

    pub(super) async fn add(&mut self, archive: &mut ArchiveWriter, records: &[Value]) -> Result<(), ArchiveAborted> {
        let language = self.language;
        let rows: Vec<Vec<Cell>> = records.iter().map(|record| readable(record, language)).collect();
        let rows: Vec<Vec<Cell>> = rows.into_iter().filter(|row| !row.is_empty()).collect();
        if rows.is_empty() {
            return Ok(());
        }
        let mut text = String::new();
        if self.file.is_empty() {
            self.pages.push(self.file.path());
            text += &begin(self.language, self.language.text(self.title), true);
        }
        text += &table(&rows);
        self.records += rows.len();
        self.file.add(archive, text.into_bytes()).await
    }

    /// Writes the last page. Without any records there is no page.
    pub(super) async fn finish(mut self, archive: &mut ArchiveWriter) -> Result<TableEntry, ArchiveAborted> {
        self.file.flush(archive).await?;
        Ok(TableEntry { title: self.title, pages: self.pages, records: self.records })
    }
}

/// Returns the row of a record. Those of audit logs have too many fields for a table.
fn readable(record: &Value, language: Language) -> Vec<Cell> {
    let event = &record["event"];
    let when = || (language.text("When").to_owned(), display_utc(record["time_ms"].as_u64().unwrap_or(0)));
    let named = |name: &str, text: String| (language.text(name).to_owned(), text);
    let phrase = |text: &Value| language.text(&text.as_str().unwrap_or_default().replace('_', " ")).to_owned();
    if let Some((what, visit)) = visit(event) {
        let mut row = vec![when(), named("What", language.text(what).to_owned())];
        row.extend(visit_cells(visit, language));
        return row;
    }
    if let Some(usage) = event.get("usage") {
        let requests = usage["requests"].as_u64().unwrap_or(0);
        return vec![when(), named("What", format!("{} ({requests})", phrase(&usage["group"])))];
    }
    if let Some(act) = event.get("act") {
        let object = act["object"].as_str().unwrap_or_default().to_owned();
        let row = vec![when(), named("What", phrase(&act["operation"])), named("Note", object)];
        return row.into_iter().filter(|(_, text)| !text.is_empty()).collect();
    }
    // Its id belongs to the column that arrangements name it in.
    if record["item"] == "folder" {
        return cells(
            &json!({ "item": "folder", "name": record["folder"]["name"], "folders": record["id"] }),
            language,
        );
    }
    if let Some(verb) = record["verb"].as_str() {
        let who = record["by"].as_str().unwrap_or_default().to_owned();
        let what = language.text(read_phrase(verb)).to_owned();
        return vec![when(), named("Who", who), named("What", what)];
    }
    cells(record, language)
}

/// Returns what happened, and the connection, for records of logins.
fn visit(event: &Value) -> Option<(&'static str, &Value)> {
    let kinds = [("login", "logged in"), ("logout", "logged out"), ("session_ended", "session ended")];
    let (kind, what) = kinds.into_iter().find(|(kind, _)| event.get(kind).is_some())?;
    let is_refused = event[kind]["result"].get("refused").is_some();
    Some((if is_refused { "login refused" } else { what }, &event[kind]["visit"]))
}

fn visit_cells(visit: &Value, language: Language) -> Vec<Cell> {
    let words = |values: &[&Value]| {
        let texts = values.iter().filter_map(|value| value.as_str()).filter(|text| !text.is_empty());
        texts.collect::<Vec<_>>().join(", ")
    };
    let device = &visit["device"];
    let agent = &visit["agent"];
    let network = &visit["network"];
    [
        ("Device", words(&[&device["name"], &device["platform"], &agent["browser"], &agent["os"]])),
        ("Place", words(&[&network["city"], &network["country"], &network["isp"]])),
        ("Address", words(&[&visit["ip"]])),
    ]
    .map(|(name, text)| (language.text(name).to_owned(), text))
    .into()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_record_is_a_row_in_words() {
        let device = json!({ "id": "d1", "device": { "name": "<b>", "last_login_ms": 1_764_510_305_123_u64 } });
        let row = cells(&device, Language::English);
        let expected = [("Name", "<b>"), ("Last login", "2025-11-30 13:45 UTC"), ("Device", "d1")];
        assert_eq!(row, expected.map(|(name, text)| (name.to_owned(), text.to_owned())));
        assert!(table(&[row]).contains("<td data-name=\"Name\">&lt;b&gt;"));
        let profile = json!({
            "account": { "has_password": true },
            "privacy": { "last_seen": "everyone", "read": "nobody" },
            "profile": { "name": "Zoë", "fields": { "role": "owner" } },
            "settings": null,
        });
        let facts = record_facts(&profile, Language::Chinese);
        for part in ["<dt>有密码<dd>是", "<dt>谁能看到我已读<dd>无人", "<dt>名称<dd>Zoë"] {
            assert!(facts.contains(part), "{part} in {facts}");
        }
    }

    #[test]
    fn requests_tell_their_steps() {
        let request = json!({
            "request": "0193a1b2-7c00-7000-8000-00000000000a",
            "right": { "correction": "I am called Zoë" },
            "state": "delivered",
            "steps": [{ "state": "received", "time_ms": 1_764_510_305_123_u64 }, { "state": "delivered", "reason": "done" }],
        });
        let row = cells(&request, Language::English);
        assert_eq!(row[0], ("Request".to_owned(), "correction: I am called Zoë".to_owned()));
        assert_eq!(row[2].1, "2025-11-30 13:45 UTC · received\ndelivered · done");
    }

    #[test]
    fn a_login_says_when_from_where_and_with_what() {
        let visit = json!({ "ip": "192.0.2.7", "network": { "city": "Munich", "country": "DE" }, "device": { "name": "Phone" } });
        let record = json!({ "time_ms": 0, "event": { "login": { "visit": visit, "result": "accepted" } } });
        let texts: Vec<String> = readable(&record, Language::English).into_iter().map(|(_, text)| text).collect();
        assert_eq!(texts, ["1970-01-01 00:00 UTC", "logged in", "Phone", "Munich, DE", "192.0.2.7"]);
    }
}
