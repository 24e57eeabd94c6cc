//! What a legal hold has kept of a user. Only staff and authorities get it: the user's own copy must not show the hold.

use std::sync::Arc;

use bytes::Bytes;
use chat::body::FileKey;
use chat::event::{Event, SequencedEvent};
use chat::ids::{ClientMsgId, ConversationId, ShardId, UserId};
use chat::later::LaterStage;
use chat::sealed::SealedText;
use chat::state::hold;
use chat::state::query::Located;
use chat::state::record::{Preserved, PreservedContent};
use chat::user::{Item, ItemKey};
use chat::wire::{Body, EventContent};
use node_auth::Identity;
use node_base::clock::unix_ms;
use node_control::disclosures::ArchivePart;
use serde_json::{Value, json};
use storage::TextKind;

use super::names::FileNames;
use super::own_events::OwnEvents;
use super::parts::conversations;
use super::steps::{SentFile, blocking, to_json_lines};
use super::tables::{TableEntry, TablePages};
use super::writer::{ArchiveAborted, ArchiveWriter, NumberedFile};
use super::{Archives, CopyOrder, Recipient, pictures};
use crate::messaging::history::{HistoryError, ShownEvent};
use crate::people::later::LaterContent;

struct HeldLine {
    /// The line is left out unless the disclosure has this part.
    part: ArchivePart,
    json: Value,
    file: Option<SentFile>,
}

impl HeldLine {
    fn new(part: ArchivePart, kind: &str, content: Value) -> Self {
        Self { part, json: json!({ "kind": kind, "content": content }), file: None }
    }

    fn with_file(self, body: Option<&Body>, keys: Vec<FileKey>) -> Self {
        Self { file: body.and_then(|body| SentFile::of(body, keys, unix_ms())), ..self }
    }
}

/// The place of the next page.
enum HeldSource {
    Preserved { shard: ShardId, after: Option<Bytes> },
    History(ConversationId),
    Events(OwnEvents),
    OpenReviews(ConversationId),
}

/// Writes the folder `held` and its table, if there is anything for them.
pub(super) async fn write(
    archives: &Arc<Archives>,
    order: &CopyOrder,
    archive: &mut ArchiveWriter,
    tables: &mut Vec<TableEntry>,
) -> Result<(), ArchiveAborted> {
    match order.recipient {
        Recipient::User | Recipient::Person { .. } => return Ok(()),
        Recipient::Staff { .. } | Recipient::Authority { .. } => {}
    }
    let mut sources = sources(archives, &order.identity).await?;
    let mut file: Option<NumberedFile> = None;
    let mut names = FileNames::default();
    let mut picture_count = 0;
    let mut pages = TablePages::new("held", "Kept by a legal hold", order.language);
    while let Some(source) = sources.pop() {
        let read = move |archives: &Archives, identity: &Identity| page(archives, identity, source);
        let (lines, next) = blocking(archives, &order.identity, read).await?;
        sources.extend(next);
        let mut rows = Vec::new();
        for mut line in lines {
            if !order.parts.contains(&line.part) {
                continue;
            }
            if let Some(sent) = &line.file {
                line.json["archived_file"] = sent.write(archives, archive, &mut names, "held/").await?.into();
            }
            if line.json["kind"] == "picture" {
                picture_count += 1;
                let stem = format!("held/pictures/{picture_count}");
                let url = line.json["content"].take();
                line.json["archived_file"] =
                    pictures::write(archive, &stem, url.as_str().unwrap_or_default()).await?.into();
            }
            let bytes = to_json_lines(&[&line.json]);
            file.get_or_insert_with(|| NumberedFile::new("held", "ndjson")).add(archive, bytes).await?;
            rows.push(table_row(&line.json));
        }
        pages.add(archive, &rows).await?;
    }
    if let Some(file) = file {
        file.finish(archive).await?;
        tables.push(pages.finish(archive).await?);
    }
    Ok(())
}

/// Gives all kinds of lines the same columns.
fn table_row(line: &Value) -> Value {
    let mut content = line["content"].clone();
    let mut take = |name: &str| content.as_object_mut().and_then(|fields| fields.remove(name));
    let time_ms = take("time_ms");
    let kind = take("event").filter(|_| line["kind"] == "event").or_else(|| take("item"));
    let conversation = take("conversation");
    for for_programs in ["seq", "target", "client_msg_id", "later_id", "version", "by"] {
        take(for_programs);
    }
    let text = match &content["body"] {
        Value::Null => &content,
        body if body["kind"] == "text" => &body["text"],
        body => body,
    };
    json!({
        "time_ms": time_ms,
        "item": kind.as_ref().unwrap_or(&line["kind"]),
        // A table puts all values of a list into one cell.
        "text": [text],
        "conversation": conversation.as_ref().unwrap_or(&line["conversation"]),
        "removed_ms": line["removed_ms"],
        "archived_file": line["archived_file"],
    })
}

/// The last source is read first. Histories come before the shards, so that a message that is recalled meanwhile is in
/// one of them.
async fn sources(archives: &Arc<Archives>, identity: &Identity) -> Result<Vec<HeldSource>, ArchiveAborted> {
    let cluster = &archives.cluster;
    let mut sources = Vec::new();
    for shard in (1..=cluster.shards()).map(ShardId) {
        cluster.read_barrier(shard).await.map_err(|_| ArchiveAborted::Data)?;
        sources.push(HeldSource::Preserved { shard, after: None });
    }
    if cluster.legal_hold_on(&identity.app, &identity.user).await.map_err(|_| ArchiveAborted::Data)?.is_some() {
        let known = blocking(archives, identity, conversations).await?;
        sources.extend(known.iter().cloned().map(HeldSource::OpenReviews));
        sources.extend(known.into_iter().map(HeldSource::History));
    }
    Ok(sources)
}

fn page(
    archives: &Archives,
    identity: &Identity,
    source: HeldSource,
) -> Result<(Vec<HeldLine>, Option<HeldSource>), HistoryError> {
    let Identity { app, user } = identity;
    match source {
        HeldSource::Preserved { shard, after } => {
            let view = archives.cluster.view(shard).ok_or(HistoryError::NoShard)?;
            let page = hold::preserved(&view, app, user, after.as_deref())?;
            let lines = preserved_lines(archives, identity, page.items)?;
            let next = page.next.map(|last| HeldSource::Preserved { shard, after: Some(last) });
            Ok((lines, next))
        }
        HeldSource::OpenReviews(conversation) => {
            let view = archives.cluster.view(archives.cluster.conversation_shard(app, &conversation));
            let open = hold::open_reviews(&view.ok_or(HistoryError::NoShard)?, app, &conversation, user)?;
            Ok((preserved_lines(archives, identity, open)?, None))
        }
        HeldSource::History(conversation) => {
            let unread = OwnEvents::find(&archives.history, identity, conversation)?;
            Ok((Vec::new(), Some(HeldSource::Events(unread))))
        }
        HeldSource::Events(mut unread) => {
            let Some(events) = unread.next_page(&archives.history, app)? else { return Ok((Vec::new(), None)) };
            let next = Some(HeldSource::Events(unread));
            let own = events.into_iter().filter(|shown| author_of_passing_text(shown) == Some(user));
            Ok((own.map(|shown| event_line(archives, "event", shown.event)).collect::<Result<_, _>>()?, next))
        }
    }
}

/// The author of an event whose text the present state of the conversation may no longer show.
fn author_of_passing_text(shown: &ShownEvent) -> Option<&UserId> {
    match &shown.event.event {
        Event::Message { author, relations, .. } => {
            let is_edited = shown.annotation().is_some_and(|changes| !changes.edits.is_empty());
            let expires = relations.as_ref().is_some_and(|relations| relations.life.expires_in_ms.is_some());
            (is_edited || expires).then_some(author)
        }
        Event::Edited { by, .. }
        | Event::Reacted { by, .. }
        | Event::GroupCreated { by, .. }
        | Event::GroupChanged { by, .. }
        | Event::NicknameChanged { user: by, .. } => Some(by),
        Event::Joined { .. }
        | Event::Left { .. }
        | Event::Kicked { .. }
        | Event::RoleChanged { .. }
        | Event::Banned { .. }
        | Event::Unbanned { .. }
        | Event::Muted { .. }
        | Event::Unmuted { .. }
        | Event::Dissolved { .. }
        | Event::Recalled { .. }
        | Event::Pinned { .. }
        | Event::Unpinned { .. }
        | Event::Expired { .. }
        | Event::CallChanged { .. }
        | Event::PollClosed { .. } => None,
    }
}

fn event_line(archives: &Archives, kind: &str, event: SequencedEvent) -> Result<HeldLine, HistoryError> {
    let encoder = archives.history.encoder();
    let opened = encoder.open(&event)?;
    let body = match &opened.content {
        EventContent::Message { body, .. } | EventContent::Edited { body, .. } => body.as_ref(),
        _ => None,
    };
    Ok(HeldLine::new(ArchivePart::Messages, kind, json!(opened)).with_file(body, encoder.files_as_written(event)?))
}

fn preserved_lines(
    archives: &Archives,
    identity: &Identity,
    all: Vec<Preserved>,
) -> Result<Vec<HeldLine>, HistoryError> {
    all.into_iter().filter_map(|record| preserved_line(archives, identity, record).transpose()).collect()
}

fn preserved_line(
    archives: &Archives,
    identity: &Identity,
    record: Preserved,
) -> Result<Option<HeldLine>, HistoryError> {
    let Identity { app, user } = identity;
    let Preserved { author, conversation: place, content, removed_ms } = record;
    // All content that needs a conversation to be opened has one.
    let conversation = place.clone().unwrap_or_else(|| ConversationId::private(user.clone(), user.clone()));
    let open = |kind: TextKind<'_>, sealed: &SealedText| archives.texts.open(app, user, kind, sealed);
    let mut line = match content {
        PreservedContent::Event { seq, log_index, position } => {
            let at = Located::Message { seq, log_index, position_in_batch: position };
            match archives.history.preserved_event(app, &conversation, at)? {
                Some(event) => event_line(archives, "event", event)?,
                None => HeldLine::new(ArchivePart::Messages, "lost_event", json!({ "seq": seq })),
            }
        }
        // That version has its line as an event.
        PreservedContent::ReplacedFiles { .. } => return Ok(None),
        PreservedContent::Reviewed { id, body } => {
            let event = Event::Message { author, client_msg_id: id, body: Some(body), relations: None };
            let event = SequencedEvent { app: app.clone(), conversation, seq: 0, time_ms: removed_ms, event };
            event_line(archives, "reviewed_message", event)?
        }
        PreservedContent::Report { seq, text } => {
            let text = open(TextKind::Asked(&conversation), &text);
            HeldLine::new(ArchivePart::Messages, "report", json!({ "seq": seq, "text": text }))
        }
        PreservedContent::JoinRequest(text) => {
            HeldLine::new(ArchivePart::Groups, "join_request", open(TextKind::Asked(&conversation), &text).into())
        }
        PreservedContent::Nickname(text) => {
            HeldLine::new(ArchivePart::Groups, "nickname", open(TextKind::Nickname(&conversation), &text).into())
        }
        PreservedContent::Item { key, value } => {
            let part = if key == ItemKey::Profile { ArchivePart::Profile } else { ArchivePart::Contacts };
            let item = archives.history.encoder().item(app, user, &Item { version: 0, key, value: Some(*value) });
            HeldLine::new(part, "item", json!(item))
        }
        PreservedContent::Later { id, content } => later_line(id, &open(TextKind::Later(id.0), &content)),
        PreservedContent::Device { id, platform, name } => {
            let platform = open(TextKind::Platform(&id), &platform);
            let name = open(TextKind::DeviceName(&id), &name);
            HeldLine::new(ArchivePart::Devices, "device", json!({ "device": id, "platform": platform, "name": name }))
        }
        PreservedContent::Place { device, place } => {
            let place = open(TextKind::Place(&device), &place);
            HeldLine::new(ArchivePart::Devices, "place", json!({ "device": device, "place": place }))
        }
        PreservedContent::Push { device, target } => {
            let mut target: Value = serde_json::from_str(&open(TextKind::Push(&device), &target)).unwrap_or_default();
            // With the device's keys a reader could forge notifications.
            if let Some(fields) = target.as_object_mut() {
                fields.remove("keys");
            }
            HeldLine::new(ArchivePart::Devices, "push", json!({ "device": device, "target": target }))
        }
        PreservedContent::MailAddress(text) => {
            HeldLine::new(ArchivePart::Profile, "mail_address", open(TextKind::MailAddress, &text).into())
        }
        PreservedContent::PasskeyNames(names) => {
            let names = names.iter().map(|name| open(TextKind::Factor, name));
            HeldLine::new(ArchivePart::Profile, "passkeys", names.collect())
        }
        PreservedContent::Directory(text) => {
            let details = serde_json::from_str(&open(TextKind::Directory, &text)).unwrap_or_default();
            HeldLine::new(ArchivePart::Profile, "directory", details)
        }
        PreservedContent::Picture(url) => {
            let part = if place.is_some() { ArchivePart::Groups } else { ArchivePart::Profile };
            HeldLine::new(part, "picture", open(TextKind::Picture(place.as_ref()), &url).into())
        }
        PreservedContent::Request { id, text } => {
            HeldLine::new(ArchivePart::Requests, "request", open(TextKind::Request(id), &text).into())
        }
    };
    line.json["conversation"] = json!(place);
    line.json["removed_ms"] = json!((removed_ms > 0).then_some(removed_ms));
    Ok(Some(line))
}

fn later_line(id: ClientMsgId, opened: &str) -> HeldLine {
    let Ok(content) = serde_json::from_str::<LaterContent>(opened) else {
        return HeldLine::new(ArchivePart::Messages, "later", Value::Null);
    };
    let keys = content.files.clone();
    let item = content.into_item(id, LaterStage::Waiting, false);
    let shown = json!({ "later_id": id, "when": item.when, "message": item.message, "reminder": item.reminder });
    let body = item.message.as_ref().map(|message| &message.body);
    HeldLine::new(ArchivePart::Messages, "later", shown).with_file(body, keys)
}
