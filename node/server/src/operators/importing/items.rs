//! Turns the chosen lines into items of the log, with sealed texts.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use chat::app::{DELETED_USER, SYSTEM};
use chat::body::{BodyKind, FileKey, check_body, for_each_file, kind_of, plain_body, plain_files};
use chat::errors::ErrorCode;
use chat::event::{Forwarded, Life, Relations};
use chat::files::NamedBy;
use chat::group::GroupSettings;
use chat::ids::{ClientMsgId, UserId};
use chat::import::{ImportContent, ImportItem};
use chat::picture::AVATAR;
use chat::wire::{Attachment, Body};
use chat::{limits, text};
use node_base::clock::unix_ms;
use node_base::picture;
use node_control::imports::{HistoryPart, ImportCounts, PartLine};
use node_interchange::{CheckedGroup, CheckedMembership, CheckedMessage};
use storage::vault::Destroyed;
use storage::{BodyContext, BodySealer, Owner, TextKind};
use uuid::Uuid;

use super::selection::{LineChoice, MessageParts, Selection, ids};
use crate::messaging::conversation::ConversationKey;
use crate::messaging::files::FileService;

/// The rest of an entry is for its command.
const ITEM_BYTES: usize = limits::ENTRY_BYTES - 1024;

#[derive(Default)]
pub(super) struct PartItems {
    pub(super) items: Vec<ImportItem>,
    /// The references to files, which must be stored before their messages.
    pub(super) names: Vec<(Uuid, NamedBy)>,
    /// The lines that have no items.
    pub(super) counts: ImportCounts,
}

impl PartItems {
    fn push(&mut self, id: ClientMsgId, user: &UserId, time_ms: u64, content: ImportContent) {
        self.items.push(ImportItem { id, user: user.clone(), time_ms, content });
    }
}

pub(super) struct ItemSealer {
    pub(super) key: ConversationKey,
    pub(super) sealer: BodySealer,
    pub(super) owner: Owner,
    pub(super) files: FileService,
}

fn reserved_user(id: &str) -> UserId {
    UserId::new(id).expect("it is a valid id")
}

impl ItemSealer {
    /// Fails if the address of a file is not valid.
    pub(super) fn seal(&self, part: &HistoryPart, selection: Selection) -> Result<PartItems, ErrorCode> {
        let key_of =
            |(id, address): (&Uuid, &String)| Ok((id.to_string(), self.files.import_key(&self.key.app, address)?));
        let keys = part.files.iter().map(key_of).collect::<Result<BTreeMap<String, FileKey>, ErrorCode>>()?;
        let now_ms = unix_ms();
        let mut sealed = PartItems::default();
        for (line, choice) in part.lines.iter().zip(selection.choices) {
            let added = match (line, choice) {
                (_, LineChoice::Erased) => Err(Destroyed),
                (PartLine::Message(message), LineChoice::Message(parts)) => {
                    sealed.counts.known_messages += u64::from(!parts.is_new);
                    let added = self.add_bodies(&mut sealed, message, &parts, (&keys, now_ms));
                    added.map(|()| add_pin_and_poll(&mut sealed, message, &parts, &selection.present))
                }
                (PartLine::Membership(membership), LineChoice::Membership { .. }) => {
                    self.add_membership(&mut sealed, membership)
                }
                (PartLine::Group(group), LineChoice::Group) => {
                    self.add_group(&mut sealed, group, &selection.present, now_ms);
                    Ok(())
                }
                (PartLine::Open(group), LineChoice::Open) => {
                    let added = self.add_picture(&mut sealed, group, &selection.present);
                    add_plain(&mut sealed, line, LineChoice::Open);
                    added
                }
                (line, choice) => {
                    add_plain(&mut sealed, line, choice);
                    Ok(())
                }
            };
            sealed.counts.erased += u64::from(added.is_err());
        }
        let all = sealed.items.len();
        sealed.items.retain(|item| item.size_bound() <= ITEM_BYTES);
        sealed.counts.refused += (all - sealed.items.len()) as u64;
        Ok(sealed)
    }

    /// Adds the message and its edit, as far as they are new.
    fn add_bodies(
        &self,
        sealed: &mut PartItems,
        message: &CheckedMessage,
        parts: &MessageParts,
        (keys, now_ms): (&BTreeMap<String, FileKey>, u64),
    ) -> Result<(), Destroyed> {
        if !parts.is_new && !parts.has_edit {
            return Ok(());
        }
        let metadata = message.metadata.as_ref();
        let is_metadata_refused = metadata.is_some_and(|it| it.check().is_err());
        if check_body(&message.body).is_err() || is_metadata_refused {
            sealed.counts.refused += 1;
            return Ok(());
        }
        let ConversationKey { app, conversation } = &self.key;
        let author = &message.from;
        let (kind, plain, files) = encode_body(message.body.clone(), keys);
        let plain = chat::metadata::join(metadata, plain);
        let seal = |client_msg_id| {
            self.sealer.seal(&BodyContext { app, conversation, author, client_msg_id }, self.owner, kind, &plain)
        };
        let time_ms = message.time_ms.min(now_ms);
        if parts.is_new {
            let body = seal(message.id)?;
            let relations = relations_of(message, time_ms);
            let CheckedMessage { thread, reply_to, .. } = *message;
            sealed.push(message.id, author, time_ms, ImportContent::Message { body, relations, thread, reply_to });
        }
        if let Some(edited_ms) = message.edited_ms.filter(|_| parts.has_edit) {
            let id = ids::of_edit(message.id, edited_ms);
            // Directly behind its message, the event has the same time, so that times stay in order.
            let event_ms = if parts.is_new { time_ms } else { edited_ms.min(now_ms) };
            sealed.push(id, author, event_ms, ImportContent::Edit { message: message.id, edited_ms, body: seal(id)? });
        }
        for file in files {
            let conversation = conversation.clone();
            sealed
                .names
                .push((file, NamedBy { conversation, author: author.clone(), message: message.id, at_ms: now_ms }));
        }
        Ok(())
    }

    fn add_group(&self, sealed: &mut PartItems, group: &CheckedGroup, present: &BTreeSet<UserId>, now_ms: u64) {
        let CheckedGroup { name, settings, created_by, created_ms, .. } = group;
        let creator = match created_by {
            Some(user) if present.contains(user) => user.clone(),
            Some(_) => reserved_user(DELETED_USER),
            None => reserved_user(SYSTEM),
        };
        let content = ImportContent::Group { name: name.clone(), settings: first_settings(settings) };
        sealed.push(ids::of_group(group.group, "group"), &creator, created_ms.unwrap_or(now_ms).min(now_ms), content);
    }

    fn add_picture(
        &self,
        sealed: &mut PartItems,
        group: &CheckedGroup,
        present: &BTreeSet<UserId>,
    ) -> Result<(), Destroyed> {
        let avatar = group.settings.attributes.get(AVATAR);
        let avatar = avatar.filter(|url| picture::is_imported(url));
        let Some(url) = &avatar.and_then(|url| picture::cleaned(url).ok()) else { return Ok(()) };
        let uploader = match &group.picture_by {
            Some(user) => present.get(user).ok_or(Destroyed)?.clone(),
            None => reserved_user(SYSTEM),
        };
        let kind = TextKind::Picture(Some(&self.key.conversation));
        let picture = self.sealer.texts().seal(&self.key.app, &uploader, kind, url)?;
        sealed.push(ids::of_group(group.group, "picture"), &uploader, 0, ImportContent::Picture { picture });
        Ok(())
    }

    fn add_membership(&self, sealed: &mut PartItems, membership: &CheckedMembership) -> Result<(), Destroyed> {
        let CheckedMembership { group, user, role, nickname, muted_until_ms, banned_until_ms, .. } = membership;
        let content = match *banned_until_ms {
            0 => {
                let kind = TextKind::Nickname(&self.key.conversation);
                let nickname = nickname.as_deref().filter(|name| text::check_name(name).is_ok());
                let nickname = nickname.map(|name| self.sealer.texts().seal(&self.key.app, user, kind, name));
                ImportContent::Member { role: *role, nickname: nickname.transpose()?, muted_until_ms: *muted_until_ms }
            }
            until_ms => ImportContent::Ban { until_ms },
        };
        sealed.push(ids::of_member(*group, user), user, 0, content);
        Ok(())
    }
}

/// The settings with which a group is created. Its permissions and its picture come with later items.
fn first_settings(settings: &GroupSettings) -> Box<GroupSettings> {
    let mut settings = Box::new(settings.clone());
    settings.permissions.clear();
    settings.attributes.retain(|_, value| !picture::is_imported(value));
    settings
}

/// Adds what a message has besides its bodies, after those.
fn add_pin_and_poll(sealed: &mut PartItems, line: &CheckedMessage, parts: &MessageParts, present: &BTreeSet<UserId>) {
    let message = line.id;
    if parts.has_pin {
        sealed.push(ids::of_pin(message), &line.from, 0, ImportContent::Pin { message });
    }
    let (true, Body::Poll(poll)) = (parts.has_poll_result, &line.body) else { return };
    let result = match &line.poll_result {
        Some(result) => {
            // The result comes last: a run that finds it knows that it has all votes.
            for vote in result.votes.iter().filter(|vote| present.contains(&vote.user)) {
                let content = ImportContent::Vote { message, choices: vote.choices.clone() };
                sealed.push(ids::of_vote(message, &vote.user), &vote.user, vote.time.0, content);
            }
            let counts = result.counts.clone();
            ImportContent::PollResult { message, counts, voters: result.voters, is_closed: result.closed }
        }
        None => {
            let counts = vec![0; usize::from(poll.rules().options)];
            ImportContent::PollResult { message, counts, voters: 0, is_closed: false }
        }
    };
    sealed.push(ids::of_poll_result(message), &line.from, 0, result);
}

/// Adds a line without a text of a user.
fn add_plain(sealed: &mut PartItems, line: &PartLine, choice: LineChoice) {
    match (line, choice) {
        (_, LineChoice::Expired) => sealed.counts.expired += 1,
        (PartLine::Message(message), choice) => {
            sealed.counts.known_messages += 1;
            if let LineChoice::Sent(seq) = choice {
                sealed.push(message.id, &message.from, 0, ImportContent::Sent { seq });
            }
        }
        (PartLine::Reaction(line), LineChoice::Reaction(users)) => {
            for user in users {
                let content = ImportContent::Reaction { message: line.message, reaction: line.reaction.clone() };
                sealed.push(ids::of_reaction(line.message, &line.reaction, &user), &user, 0, content);
            }
        }
        (PartLine::JoinsLater { user, .. }, LineChoice::JoinsLater(id)) => {
            sealed.push(id, user, 0, ImportContent::JoinsLater);
        }
        (PartLine::Open(group), LineChoice::Open) => {
            let permissions = group.settings.permissions.clone();
            let content = ImportContent::Open {
                is_findable: group.findable,
                is_dissolved: group.settings.dissolved,
                permissions,
            };
            let owner = group.default_owner.clone().unwrap_or_else(|| reserved_user(SYSTEM));
            sealed.push(ids::of_group(group.group, "open"), &owner, 0, content);
        }
        _ => {}
    }
}

fn relations_of(message: &CheckedMessage, time_ms: u64) -> Option<Box<Relations>> {
    let relations = Relations {
        mentions: message.mentions.clone(),
        forwarded: message.forwarded_from.clone().map(|from| Forwarded { from, conversation: None, seq: None }),
        only_to: message.only_to.clone(),
        life: Life { expires_in_ms: message.expires_ms.map(|at_ms| at_ms.saturating_sub(time_ms)), burn: false },
        ..Relations::default()
    };
    (relations != Relations::default()).then(|| Box::new(relations))
}

/// Returns the bytes to seal, and the ids of the files in them. `keys` are the uploaded files by their ids in the body.
fn encode_body(mut body: Body, keys: &BTreeMap<String, FileKey>) -> (BodyKind, Bytes, Vec<Uuid>) {
    replace_missing_files(&mut body, keys);
    if kind_of(&body) != BodyKind::File {
        let (kind, plain) = plain_body(body);
        return (kind, plain, Vec::new());
    }
    let mut used = BTreeMap::new();
    let mut stored_id = |id: &str| {
        let key = keys.get(id)?;
        used.insert(key.id, key.clone());
        Some(key.id.to_string())
    };
    let rename = &mut |attachment: &mut Attachment| {
        attachment.size = keys.get(&attachment.file).map_or(0, |key| key.size);
        attachment.file = stored_id(&attachment.file).unwrap_or_default();
        attachment.thumbnail = attachment.thumbnail.as_deref().and_then(&mut stored_id);
        Ok::<(), std::convert::Infallible>(())
    };
    let Ok(()) = for_each_file(&mut body, rename);
    let ids = used.keys().copied().collect();
    (BodyKind::File, plain_files(body, used.into_values().collect()), ids)
}

/// A file that the app does not allow becomes its name and its caption.
fn replace_missing_files(body: &mut Body, keys: &BTreeMap<String, FileKey>) {
    if let Body::Merged { items, .. } = body {
        items.iter_mut().for_each(|item| replace_missing_files(&mut item.body, keys));
    }
    if let Some(missing) = body.attachment().filter(|attachment| !keys.contains_key(&attachment.file)) {
        let text = format!("{}\n{}", missing.name, missing.text).trim_end().to_owned();
        *body = Body::Text { text };
    }
}

#[cfg(test)]
mod tests {
    use chat::body::{files_of, open_body};

    use super::*;

    #[test]
    fn a_body_gets_the_keys_of_its_files_and_a_missing_file_leaves_its_name() {
        let key = FileKey { id: Uuid::from_u128(7), key: [1; 32], size: 12 };
        let keys = BTreeMap::from([("cat".to_owned(), key.clone())]);
        let picture = |file: &str| {
            let name = "cat.png".to_owned();
            let thumbnail = Some("small".to_owned());
            let text = "Look".to_owned();
            Body::Image(Box::new(Attachment { file: file.to_owned(), name, thumbnail, text, ..Attachment::default() }))
        };
        let (kind, plain, files) = encode_body(picture("cat"), &keys);
        assert_eq!(files, [key.id]);
        let opened = open_body(kind, &plain).unwrap();
        let attachment = opened.attachment().unwrap();
        assert_eq!((&attachment.file, attachment.size, &attachment.thumbnail), (&key.id.to_string(), 12, &None));
        assert_eq!(files_of(&plain).unwrap(), [key]);

        let (kind, plain, files) = encode_body(picture("dog"), &keys);
        assert_eq!((kind, &plain[..], files.len()), (BodyKind::Text, &b"cat.png\nLook"[..], 0));
    }
}
