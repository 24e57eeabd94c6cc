//! Pages of an archive with the user's messages, and the files that belong to them.

use std::fmt::Write;

use chat::ids::ConversationId;
use node_auth::Identity;
use node_base::clock::display_utc;
use serde_json::Value;

use super::index::{address, begin};
use super::writer::{ArchiveAborted, ArchiveWriter, NumberedFile};
use crate::people::html::escaped;
use crate::people::language::Language;

/// A conversation with messages of the user, and its pages.
pub(super) struct Chapter {
    pub(super) title: String,
    pub(super) pages: Vec<String>,
    pub(super) messages: usize,
}

/// Writes the pages of the conversations.
pub(super) struct PageWriter {
    file: NumberedFile,
    language: Language,
    chapters: Vec<Chapter>,
}

impl PageWriter {
    pub(super) fn new(language: Language) -> Self {
        Self { file: NumberedFile::new("conversations", "html"), language, chapters: Vec::new() }
    }

    /// Adds messages of a conversation, oldest first. `is_new` marks the first ones.
    pub(super) async fn add(
        &mut self,
        archive: &mut ArchiveWriter,
        (title, is_new): (&str, bool),
        messages: &[Value],
    ) -> Result<(), ArchiveAborted> {
        if messages.is_empty() {
            return Ok(());
        }
        if is_new {
            self.file.flush(archive).await?;
            self.chapters.push(Chapter { title: title.to_owned(), pages: Vec::new(), messages: 0 });
        }
        let Some(chapter) = self.chapters.last_mut() else { return Ok(()) };
        let mut text = String::new();
        if self.file.is_empty() {
            text += &begin(self.language, title, true);
            if let Some(earlier) = chapter.pages.last().and_then(|page| page.rsplit('/').next()) {
                text += &format!("<p><a href=\"{earlier}\">{}</a>\n", self.language.text("Earlier messages"));
            }
            chapter.pages.push(self.file.path());
        }
        for message in messages {
            let at = display_utc(message["time_ms"].as_u64().unwrap_or(0));
            let body = message_html(message, self.language);
            // Writing to memory cannot fail.
            let _ = writeln!(text, "<div class=\"said\"><time>{at}</time>{body}</div>");
        }
        chapter.messages += messages.len();
        self.file.add(archive, text.into_bytes()).await
    }

    /// Ends the last page. Without any messages there is no page.
    pub(super) async fn finish(mut self, archive: &mut ArchiveWriter) -> Result<Vec<Chapter>, ArchiveAborted> {
        self.file.flush(archive).await?;
        Ok(self.chapters)
    }
}

/// Returns the title of a conversation. `name` is that of a group, or of the other user.
pub(super) fn title(
    identity: &Identity,
    conversation: &ConversationId,
    name: Option<String>,
    language: Language,
) -> String {
    let name = name.filter(|name| !name.trim().is_empty());
    match (other_user(identity, conversation), name) {
        (Some(user), Some(name)) => language.text("Chat with {user}").replace("{user}", &format!("{name} ({user})")),
        (Some(user), None) => language.text("Chat with {user}").replace("{user}", user.as_str()),
        (None, Some(name)) => name,
        (None, None) if conversation.to_string().starts_with("p:") => language.text("Notes to yourself").to_owned(),
        (None, None) => language.text("A group without a name").to_owned(),
    }
}

/// Returns the other user of a private conversation.
pub(super) fn other_user(identity: &Identity, conversation: &ConversationId) -> Option<String> {
    let users = conversation.to_string();
    let other = users.strip_prefix("p:")?.split(':').find(|user| *user != identity.user.as_str());
    other.map(str::to_owned)
}

/// Says why a message has lost its body.
fn removal(message: &Value, language: Language) -> Option<&'static str> {
    let recalled = message.get("recalled")?;
    let burns = message["burn"] == true;
    Some(match recalled["expired"] == true {
        true if burns && message["expires_ms"].is_null() => language.text("deleted after reading"),
        true if burns => language.text("deleted after reading, or expired"),
        true => language.text("expired"),
        false if recalled["by"].is_null() => language.text("no longer available"),
        false if recalled["by"] == message["from"] => language.text("taken back"),
        false => language.text("removed by a moderator or the app"),
    })
}

fn message_html(message: &Value, language: Language) -> String {
    if let Some(why) = removal(message, language) {
        return format!("<i>{why}</i>");
    }
    let mut html = body_html(&message["body"], message["archived_file"].as_str(), language);
    if message.get("edited_seq").is_some() {
        html += &format!("<span class=\"note\">{}</span>", language.text("edited"));
    }
    html
}

fn body_html(body: &Value, file: Option<&str>, language: Language) -> String {
    let text = |name: &str| escaped(body[name].as_str().unwrap_or_default());
    let named = |kind: &str, text: String| format!("<i>{}</i>: {text}", language.text(kind));
    match body["kind"].as_str().unwrap_or_default() {
        "" => format!("<i>{}</i>", language.text("no longer available")),
        kind @ ("image" | "audio" | "video" | "file") => file_html(kind, body, file, language),
        "location" => named("Location", format!("{} {}, {}", text("label"), body["latitude"], body["longitude"])),
        "contact" => named("Contact", format!("{} ({})", text("name"), text("user"))),
        "custom" => named("Data of the app", escaped(&body["data"].to_string())),
        "merged" => {
            let item = |item: &Value| {
                let from = escaped(item["from"].as_str().unwrap_or_default());
                format!("<blockquote><b>{from}</b>\n{}</blockquote>", body_html(&item["body"], None, language))
            };
            let items = body["items"].as_array().into_iter().flatten().map(item);
            format!("{}{}", text("title"), items.collect::<String>())
        }
        _ => text("text"),
    }
}

/// Shows a file where it was sent, with its caption. Without a path, it could not be read.
fn file_html(kind: &str, body: &Value, file: Option<&str>, language: Language) -> String {
    let name = escaped(body["name"].as_str().unwrap_or_default());
    let caption = escaped(body["text"].as_str().unwrap_or_default());
    let Some(file) = file else {
        return format!("{name}\n<i>{}</i>\n{caption}", language.text("This file cannot be read any more."));
    };
    let link = format!("../{}", address(file));
    let shown = match kind {
        "image" => format!("<a href=\"{link}\"><img src=\"{link}\" alt=\"{name}\" loading=\"lazy\"></a>"),
        "audio" => format!("<audio controls preload=\"none\" src=\"{link}\"></audio>"),
        "video" => format!("<video controls preload=\"metadata\" src=\"{link}\"></video>"),
        _ => String::new(),
    };
    format!("{shown}{caption}<a class=\"note\" href=\"{link}\">{name}</a>")
}

#[cfg(test)]
mod tests {
    use chat::ids::{AppId, UserId};
    use serde_json::json;
    use tokio::sync::mpsc;

    use super::*;
    use crate::people::privacy::archive::writer::{ArchiveFormat, sent};

    fn alice() -> Identity {
        Identity { app: AppId::new("main").unwrap(), user: UserId::new("alice").unwrap() }
    }

    #[actix_web::test]
    async fn what_was_written_is_a_page_and_stays_text() {
        let (sender, pieces) = mpsc::channel(64);
        let mut archive = ArchiveWriter::new(ArchiveFormat::Tar, sender, || false);
        let mut reading = PageWriter::new(Language::English);
        let message = |body: Value| json!({ "time_ms": 1_764_510_305_123_u64, "body": body });
        let first = [message(json!({ "kind": "text", "text": "<b>5 > 3</b> & \"so\"\non" })), json!({ "time_ms": 0 })];
        reading.add(&mut archive, ("Chat with bob", true), &first).await.unwrap();
        reading.add(&mut archive, ("Chat with bob", false), &[message(json!({ "kind": "location" }))]).await.unwrap();
        reading.add(&mut archive, ("Empty", true), &[]).await.unwrap();
        reading.add(&mut archive, ("The <choir>", true), &first[..1]).await.unwrap();
        let chapters = reading.finish(&mut archive).await.unwrap();
        archive.end().await.unwrap();
        let page = String::from_utf8_lossy(&sent(pieces).await).into_owned();
        for part in
            ["&lt;b&gt;5 &gt; 3&lt;/b&gt; &amp; &quot;so&quot;\non", "no longer", "Location", "2025-11-30 13:45 UTC"]
        {
            assert!(page.contains(part), "{part} in {page}");
        }
        let found: Vec<_> = chapters.iter().map(|one| (&*one.title, &*one.pages[0], one.messages)).collect();
        let expected = [("Chat with bob", "conversations/0001.html", 3), ("The <choir>", "conversations/0002.html", 1)];
        assert_eq!(found, expected);
    }

    #[test]
    fn a_removed_message_says_why() {
        for (recalled, burn, why) in [
            (json!({ "by": "alice" }), false, "taken back"),
            (json!({ "by": "bob" }), false, "removed by a moderator or the app"),
            (json!({ "expired": true }), false, "expired"),
            (json!({ "expired": true }), true, "deleted after reading"),
        ] {
            let message = json!({ "from": "alice", "recalled": recalled, "burn": burn });
            assert_eq!(removal(&message, Language::English), Some(why));
        }
    }

    #[test]
    fn a_picture_stands_where_it_was_sent() {
        let body = json!({ "kind": "image", "name": "a \"b\".jpg", "text": "Holidays <3" });
        let message = json!({ "body": body, "archived_file": "files/a _b_.jpg", "edited_seq": 7 });
        let html = message_html(&message, Language::English);
        for part in ["<img src=\"../files/a%20_b_.jpg\" alt=\"a &quot;b&quot;.jpg\"", "Holidays &lt;3", "edited"] {
            assert!(html.contains(part), "{part} in {html}");
        }
        let lost = message_html(&json!({ "body": body }), Language::English);
        assert!(lost.contains("cannot be read any more") && lost.contains("Holidays") && !lost.contains("<img"));
    }

    #[test]
    fn a_conversation_is_called_by_who_else_is_in_it() {
        let title = |id: &str, name: Option<&str>| {
            title(&alice(), &id.parse().unwrap(), name.map(str::to_owned), Language::English)
        };
        assert_eq!(title("p:alice:bob", None), "Chat with bob");
        assert_eq!(title("p:alice:u-7f3a91", Some("Jürgen Müller")), "Chat with Jürgen Müller (u-7f3a91)");
        assert_eq!(title("p:alice:alice", None), "Notes to yourself");
        assert_eq!(title("g:01936f3e-7c00-7000-8000-00000000000b", Some("The choir")), "The choir");
    }
}
