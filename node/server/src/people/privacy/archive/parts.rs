//! The contents of an archive. Each kind of data is a file of JSON lines for programs, and a page for people. There are
//! several if there is much.

use std::sync::Arc;

use chat::event::Event;
use chat::factor::StoredPasskey;
use chat::ids::{ConversationId, DeviceId, ShardId, UserId};
use chat::sealed::SealedText;
use chat::state::record::Device;
use chat::state::{apps, factors, query};
use chat::user::{ItemKey, ItemValue};
use chat::wire::{EventContent, PushTarget};
use cluster::ShardView;
use futures_util::future::join_all;
use node_auth::Identity;
use node_base::clock::unix_ms;
use node_control::disclosures::ArchivePart;
use node_control::privacy::{DataRead, DataReads};
use serde_json::{Value, json};
use storage::TextKind;
use storage::audit::LogName;
use storage::audit::copies::LogGap;

use super::acts::{self, ActWriter};
use super::names::FileNames;
use super::own_events::OwnEvents;
use super::reading::{self, Chapter, PageWriter};
use super::steps::{SentFile, blocking, to_json_lines};
use super::tables::{TableEntry, TablePages, record_facts};
use super::writer::{ArchiveAborted, ArchiveWriter, NumberedFile};
use super::{Archives, CopyOrder, pictures};
use crate::messaging::history::{HistoryError, HistoryReader, ShownEvent, Viewer, nickname};

/// Data for the pages at the end of the archive.
#[derive(Default)]
pub(super) struct ArchiveSummary {
    /// What the archive lacks of the audit logs.
    pub(super) gaps: Vec<LogGap>,
    pub(super) chapters: Vec<Chapter>,
    pub(super) tables: Vec<TableEntry>,
    /// The user's account and profile, for the first page.
    pub(super) profile: String,
}

pub(super) async fn write_part(
    part: ArchivePart,
    archives: &Arc<Archives>,
    order: &CopyOrder,
    archive: &mut ArchiveWriter,
    summary: &mut ArchiveSummary,
) -> Result<(), ArchiveAborted> {
    let read = match part {
        ArchivePart::Messages => {
            summary.chapters = messages(archives, order, archive, &mut summary.tables).await?;
            let votes = fresh_lines(archives, &order.identity, super::votes::votes).await?;
            add_if_any("votes", "Votes in polls", &votes, order, archive, summary).await?;
            let reports = fresh_lines(archives, &order.identity, super::reports::reports).await?;
            add_if_any("reports", "Reports of messages", &reports, order, archive, summary).await?;
            let calls = blocking(archives, &order.identity, super::calls::calls).await?;
            return add_if_any("calls", "Calls", &calls, order, archive, summary).await;
        }
        ArchivePart::Records => return records(archives, order, archive, summary).await,
        ArchivePart::Readers => return readers(archives, order, archive, summary).await,
        ArchivePart::Profile => profile,
        ArchivePart::Contacts => contacts,
        ArchivePart::Groups => groups,
        ArchivePart::Devices => devices,
        ArchivePart::Consents => consents,
        ArchivePart::Requests => requests,
    };
    let lines = fresh_lines(archives, &order.identity, read).await?;
    let path = archive.data_path(&format!("{}.ndjson", part.name()));
    archive.add_file(&path, to_json_lines(&lines)).await?;
    if part == ArchivePart::Groups {
        Box::pin(pictures::write_of_groups(archives, &order.identity, archive)).await?;
    }
    if part == ArchivePart::Profile {
        Box::pin(pictures::write_own(archives, &order.identity, archive)).await?;
        summary.profile = lines.iter().map(|line| record_facts(line, order.language)).collect();
        return Ok(());
    }
    let mut pages = TablePages::new(part.name(), part.title(), order.language);
    pages.add(archive, &lines).await?;
    summary.tables.push(pages.finish(archive).await?);
    Ok(())
}

/// Many users have no votes or calls, and then no such files.
async fn add_if_any(
    name: &str,
    title: &'static str,
    lines: &[Value],
    order: &CopyOrder,
    archive: &mut ArchiveWriter,
    summary: &mut ArchiveSummary,
) -> Result<(), ArchiveAborted> {
    if lines.is_empty() {
        return Ok(());
    }
    let path = archive.data_path(&format!("{name}.ndjson"));
    archive.add_file(&path, to_json_lines(lines)).await?;
    let mut pages = TablePages::new(name, title, order.language);
    pages.add(archive, lines).await?;
    summary.tables.push(pages.finish(archive).await?);
    Ok(())
}

type JsonLines = Result<Vec<Value>, HistoryError>;

/// Reads on the blocking pool, after this node has applied everything that was committed before.
async fn fresh_lines(
    archives: &Arc<Archives>,
    identity: &Identity,
    read: fn(&Archives, &Identity) -> JsonLines,
) -> Result<Vec<Value>, ArchiveAborted> {
    let shards = (0..=archives.cluster.shards()).map(ShardId);
    let barriers = join_all(shards.map(|shard| archives.cluster.read_barrier(shard))).await;
    if barriers.iter().any(Result::is_err) {
        return Err(ArchiveAborted::Data);
    }
    blocking(archives, identity, read).await
}

fn home(archives: &Archives, identity: &Identity) -> Result<ShardView, HistoryError> {
    archives.cluster.view(archives.cluster.home_shard(&identity.app, &identity.user)).ok_or(HistoryError::NoShard)
}

fn profile(archives: &Archives, identity: &Identity) -> JsonLines {
    let view = home(archives, identity)?;
    let Identity { app, user } = identity;
    let account = query::account(&view, app, user)?
        .map(|account| json!({ "created_ms": account.created_ms, "has_password": account.password.is_some() }));
    let profile = match query::item(&view, app, user, &ItemKey::Profile)? {
        Some(ItemValue::Profile(sealed)) => {
            Some(sealed.map(|name, text| archives.texts.open(app, user, TextKind::Profile(name), &text)))
        }
        _ => None,
    };
    let settings = match query::item(&view, app, user, &ItemKey::Settings)? {
        Some(ItemValue::Settings(settings)) => Some(settings),
        _ => None,
    };
    let mut privacy = json!(query::privacy(&view, app, user)?);
    privacy["read"] = json!(query::read_privacy(&view, app, user)?);
    let address = query::mail_address(&view, app, user)?;
    let address = address.map(|sealed| archives.texts.open(app, user, TextKind::MailAddress, &sealed));
    let factors = factors::of_user(&view, app, user)?;
    let passkey = |passkey: &StoredPasskey| {
        let name = archives.texts.open(app, user, TextKind::Factor, &passkey.name);
        json!({ "name": name, "origin": passkey.origin, "created_ms": passkey.created_ms, "used_ms": passkey.used_ms })
    };
    let second_factor = factors.is_set().then(|| {
        json!({
            "authenticator_app": factors.code.is_some(),
            "recovery_codes_left": factors.recovery.len(),
            "passkeys": factors.passkeys.iter().map(passkey).collect::<Vec<_>>(),
            "proved_ms": factors.proved_ms,
            "proved_on": factors.proved_by,
        })
    });
    Ok(vec![json!({
        "app": app,
        "user": user,
        "mail_address": address,
        "account": account,
        "directory": directory(archives, identity)?,
        "second_factor": second_factor,
        "active": !apps::is_deactivated(&view, app, user)?,
        "last_seen_ms": query::last_seen(&view, app, user)?,
        "account_kind": query::account_kind(&view, app, user)?,
        "mailed_ms": query::mailed_ms(&view, app, user)?,
        "privacy": privacy,
        "profile": profile,
        "settings": settings,
    })])
}

/// What an organization's directory has said about the user.
fn directory(archives: &Archives, identity: &Identity) -> Result<Value, HistoryError> {
    let Identity { app, user } = identity;
    let Some(link) = query::linked_account(&home(archives, identity)?, app, user)? else { return Ok(Value::Null) };
    let shard = archives.cluster.home_shard(app, &chat::directory::shard_key(&link.directory));
    let view = archives.cluster.view(shard).ok_or(HistoryError::NoShard)?;
    let person = query::DirectoryView { view: &view, app, name: &link.directory }.person(user)?;
    let details = person.map(|person| archives.texts.open(app, user, TextKind::Directory, &person.details));
    let details = details.and_then(|details| serde_json::from_str::<Value>(&details).ok());
    let index = archives.cluster.view(archives.cluster.home_shard(app, &chat::directory::index::index_shard_key()));
    let logins = query::indexed_account(&index.ok_or(HistoryError::NoShard)?, app, user)?.logins;
    let logins_ms: Vec<u64> = logins.iter().map(|login| login.since_ms).collect();
    Ok(json!({ "name": link.directory, "disabled": link.is_disabled, "details": details, "logins_ms": logins_ms }))
}

/// Contacts, blocked users, and the user's settings for conversations.
fn contacts(archives: &Archives, identity: &Identity) -> JsonLines {
    let view = home(archives, identity)?;
    let present = query::all_items(&view, &identity.app, &identity.user)?.filter(|item| item.value.is_some());
    let others = present.filter(|item| !matches!(item.key, ItemKey::Profile | ItemKey::Settings));
    Ok(others.map(|item| json!(archives.history.encoder().item(&identity.app, &identity.user, &item))).collect())
}

/// Includes conversations that the user has left, because the user's messages there are part of the archive.
pub(super) fn conversations(archives: &Archives, identity: &Identity) -> Result<Vec<ConversationId>, HistoryError> {
    Ok(query::known_conversations(&home(archives, identity)?, &identity.app, &identity.user)?)
}

fn groups(archives: &Archives, identity: &Identity) -> JsonLines {
    let Identity { app, user } = identity;
    let mut all = Vec::new();
    for conversation in conversations(archives, identity)? {
        let shard = archives.cluster.conversation_shard(app, &conversation);
        let view = archives.cluster.view(shard).ok_or(HistoryError::NoShard)?;
        let Some(member) = query::member(&view, app, &conversation, user)? else { continue };
        let record = query::conversation(&view, app, &conversation)?;
        all.push(json!({
            "conversation": conversation,
            "name": record.and_then(|found| found.name),
            "role": member.role,
            "joined": member.joined,
            "read": member.read,
            "followed_threads": query::followed_threads(&view, app, &conversation, user)?.threads,
            "nickname": nickname(&archives.texts, &view, (app, &conversation, user))?,
        }));
    }
    Ok(all)
}

fn devices(archives: &Archives, identity: &Identity) -> JsonLines {
    let Identity { app, user } = identity;
    let view = home(archives, identity)?;
    let logged_out = query::logged_out_devices(&view, app, user)?;
    let provided = chat::state::provider::sessions(&view, app, user)?;
    let pushes = query::pushes(&view, app, user)?;
    let open = |kind: TextKind<'_>, sealed: &SealedText| archives.texts.open(app, user, kind, sealed);
    let to_json = |(id, device): (DeviceId, Device)| {
        let mut value = json!({ "id": id, "device": device });
        value["device"]["platform"] = open(TextKind::Platform(&id), &device.platform).into();
        value["device"]["name"] = open(TextKind::DeviceName(&id), &device.name).into();
        if let Some(place) = query::device_place(&view, app, user, &id)? {
            value["place"] = open(TextKind::Place(&id), &place).into();
        }
        if let Some((_, since_ms)) = logged_out.iter().find(|(device, _)| *device == id) {
            value["logged_out_ms"] = json!(since_ms);
        }
        if let Some((_, session)) = provided.iter().find(|(device, _)| *device == id) {
            value["provider"] = json!(session);
        }
        if let Some((_, push)) = pushes.iter().find(|(device, _)| *device == id) {
            let stored: Value = serde_json::from_str(&open(TextKind::Push(&id), &push.target)).unwrap_or_default();
            let target = serde_json::from_value(stored.clone()).ok();
            value["push"] = json!(target.map(|target| PushTarget { keys: None, ..target }));
            if let Some(token) = stored.get("call_token") {
                value["push"]["call_token"] = token.clone();
            }
        }
        Ok(value)
    };
    query::devices(&view, app, user)?.into_iter().map(to_json).collect()
}

fn consents(archives: &Archives, identity: &Identity) -> JsonLines {
    let lines = query::consent_lines(&home(archives, identity)?, &identity.app, &identity.user)?;
    let line = |line: chat::state::record::ConsentLine| {
        json!({
            "time_ms": line.time_ms,
            "policy": line.version,
            "sha256": storage::hex(&line.sha256),
            "groups": line.groups.iter().collect::<Vec<_>>(),
            "language": line.language,
            "child": line.child,
        })
    };
    Ok(lines.into_iter().map(line).collect())
}

fn requests(archives: &Archives, identity: &Identity) -> JsonLines {
    let all = query::requests(&home(archives, identity)?, &identity.app, &identity.user)?;
    Ok(all.into_iter().map(|(id, request)| json!(archives.privacy.to_item(identity, id, request))).collect())
}

/// Writes the user's messages in all conversations, page by page, and each file before the message that has it.
async fn messages(
    archives: &Arc<Archives>,
    order: &CopyOrder,
    archive: &mut ArchiveWriter,
    tables: &mut Vec<TableEntry>,
) -> Result<Vec<Chapter>, ArchiveAborted> {
    let language = order.language;
    let titled = move |archives: &Archives, identity: &Identity| {
        let known = conversations(archives, identity)?;
        let title = |conversation: &ConversationId| {
            let name = conversation_name(archives, identity, conversation);
            reading::title(identity, conversation, name, language)
        };
        Ok(known.into_iter().map(|conversation| (title(&conversation), conversation)).collect::<Vec<_>>())
    };
    let mut file = NumberedFile::new("messages", "ndjson");
    let mut reading = PageWriter::new(language);
    let mut act_writer = ActWriter::new(language);
    let mut names = FileNames::default();
    for (title, conversation) in blocking(archives, &order.identity, titled).await? {
        let find =
            move |archives: &Archives, identity: &Identity| OwnEvents::find(&archives.history, identity, conversation);
        let mut unread = blocking(archives, &order.identity, find).await?;
        let mut is_new = true;
        loop {
            let read =
                move |archives: &Archives, identity: &Identity| own_messages(&archives.history, identity, unread);
            let page = blocking(archives, &order.identity, read).await?;
            let Some(OwnMessages { rest, mut lines, files, acts }) = page else { break };
            unread = rest;
            for (line, sent) in files {
                if let Some(path) = sent.write(archives, archive, &mut names, "").await? {
                    lines[line]["archived_file"] = path.into();
                }
            }
            file.add(archive, to_json_lines(&lines)).await?;
            reading.add(archive, (&title, is_new), &lines).await?;
            Box::pin(act_writer.add(archive, &title, &acts)).await?;
            is_new &= lines.is_empty();
        }
    }
    file.finish(archive).await?;
    tables.push(Box::pin(act_writer.finish(archive)).await?);
    tables.push(Box::pin(super::later::write(archives, order, archive, &mut names)).await?);
    reading.finish(archive).await
}

/// A user's own messages in a range of events.
struct OwnMessages {
    rest: OwnEvents,
    lines: Vec<Value>,
    /// Each file has the place of its message among the lines.
    files: Vec<(usize, SentFile)>,
    acts: Vec<Value>,
}

/// Returns the name of a group, or of the other user of a private conversation.
fn conversation_name(archives: &Archives, identity: &Identity, conversation: &ConversationId) -> Option<String> {
    let Identity { app, .. } = identity;
    let Some(other) = reading::other_user(identity, conversation) else {
        let view = archives.cluster.view(archives.cluster.conversation_shard(app, conversation))?;
        return query::conversation(&view, app, conversation).ok()??.name;
    };
    let other = UserId::new(other).ok()?;
    let view = archives.cluster.view(archives.cluster.home_shard(app, &other))?;
    match query::item(&view, app, &other, &ItemKey::Profile).ok()?? {
        ItemValue::Profile(sealed) => Some(archives.texts.open(app, &other, TextKind::Profile("name"), &sealed.name)),
        _ => None,
    }
}

/// Returns the user's own messages among the next events. `None` at the end.
fn own_messages(
    history: &HistoryReader,
    identity: &Identity,
    mut unread: OwnEvents,
) -> Result<Option<OwnMessages>, HistoryError> {
    let Some(events) = unread.next_page(history, &identity.app)? else { return Ok(None) };
    let viewer = Viewer::backend(&identity.user, unix_ms());
    let mut lines = Vec::new();
    let mut files = Vec::new();
    let is_own =
        |shown: &&ShownEvent| matches!(&shown.event.event, Event::Message { author, .. } if *author == identity.user);
    for shown in events.iter().filter(is_own) {
        let event = history.encoder().show(shown, &viewer)?;
        if let EventContent::Message { body: Some(body), .. } = &event.content
            && body.attachment().is_some()
            && let Some(sent) = SentFile::of(body, history.encoder().files(shown)?, event.time_ms)
        {
            files.push((lines.len(), sent));
        }
        lines.push(json!(event));
    }
    let mut acts = Vec::new();
    for shown in &events {
        acts.extend(acts::in_event(history.encoder(), shown, &identity.user, &viewer)?);
    }
    Ok(Some(OwnMessages { rest: unread, lines, files, acts }))
}

/// Writes the records from all nodes' audit logs. What they lack is added to `gaps`.
async fn records(
    archives: &Arc<Archives>,
    order: &CopyOrder,
    archive: &mut ArchiveWriter,
    summary: &mut ArchiveSummary,
) -> Result<(), ArchiveAborted> {
    let language = order.language;
    let mut files = [
        (LogName::Login, NumberedFile::new("logins", "ndjson"), TablePages::new("logins", "Logins", language)),
        (LogName::Usage, NumberedFile::new("usage", "ndjson"), TablePages::new("usage", "Use", language)),
    ];
    let mut all = archives.records.of_user(&archives.cluster, &order.identity);
    while let Some(page) = all.next_page().await {
        for (log, file, pages) in &mut files {
            let lines: Vec<&str> =
                page.lines.iter().filter(|(of, _)| of == log).map(|(_, line)| line.as_str()).collect();
            file.add(archive, lines.iter().map(|line| format!("{line}\n")).collect::<String>().into_bytes()).await?;
            let records: Vec<Value> = lines.iter().filter_map(|line| serde_json::from_str(line).ok()).collect();
            pages.add(archive, &records).await?;
        }
    }
    summary.gaps.extend(all.gaps);
    for (_, file, pages) in files {
        file.finish(archive).await?;
        summary.tables.push(pages.finish(archive).await?);
    }
    Ok(())
}

/// Writes who looked at the user's data, the newest first.
async fn readers(
    archives: &Arc<Archives>,
    order: &CopyOrder,
    archive: &mut ArchiveWriter,
    summary: &mut ArchiveSummary,
) -> Result<(), ArchiveAborted> {
    let part = ArchivePart::Readers;
    let mut file = NumberedFile::new(part.name(), "ndjson");
    let mut pages = TablePages::new(part.name(), part.title(), order.language);
    let mut until_ms = Some(u64::MAX);
    while let Some(last_ms) = until_ms {
        let found = archives.records.data_reads(&order.identity, 0, last_ms).await;
        let DataReads { reads, gaps, more_until_ms, .. } = found.map_err(|_| ArchiveAborted::AuditLogs)?;
        until_ms = more_until_ms;
        summary.gaps.extend(gaps);
        let told: Vec<Value> = reads.into_iter().filter_map(DataRead::for_the_user).map(|read| json!(read)).collect();
        file.add(archive, to_json_lines(&told)).await?;
        pages.add(archive, &told).await?;
    }
    file.finish(archive).await?;
    summary.tables.push(pages.finish(archive).await?);
    Ok(())
}
