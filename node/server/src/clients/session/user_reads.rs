//! Reads data about users: stored items, profiles, receipts and unread counts.

use std::collections::BTreeSet;

use bytestring::ByteString;
use chat::app::{DELETED_USER, is_reserved};
use chat::errors::ErrorCode;
use chat::event::Event;
use chat::ids::{ConversationId, ShardId, UserId};
use chat::limits;
use chat::state::{apps, query};
use chat::user::{Contact, ContactState, ItemKey, ItemValue, Profile};
use chat::wire::{ReadMode, Reader as Receipts, ServerFrame, UserProfile};
use node_auth::Identity;
use node_base::net::frames::encode;
use security::detect::{Kind, Signal, SignalFacts};
use storage::TextKind;

use super::reads::{SessionReader, await_barriers, internal, read_all};
use super::standings::UserStandings;
use super::strangers::strangers;
use super::work::{Checked, PageRead, page_limit};

/// Members that are read at once.
const MEMBERS_PAGE: usize = 500;

pub(super) fn sync(after: u64, limit: Option<usize>, list: bool) -> Checked<PageRead> {
    let limit = page_limit(limit, limits::ITEMS_PAGE)?;
    Ok(PageRead::new(async move |reader, re| reader.items(re, after, limit, list).await))
}

pub(super) fn profiles(users: Vec<UserId>) -> PageRead {
    PageRead::new(async move |reader, re| reader.profiles(re, users).await)
}

pub(super) fn readers(
    conversation: ConversationId,
    seq: u64,
    after: Option<UserId>,
    limit: Option<usize>,
) -> Checked<PageRead> {
    let limit = page_limit(limit, limits::LIST_PAGE)?;
    Ok(PageRead::of_conversation(conversation, ReadMode::Linearizable, move |reader, re, conversation| {
        reader.readers(re, conversation, seq, after.as_ref(), limit)
    }))
}

impl SessionReader {
    async fn items(self, re: u64, after: u64, limit: usize, list: bool) -> Result<ByteString, ErrorCode> {
        let home = self.cluster.home_shard(&self.caller.app, &self.caller.user);
        await_barriers(&self.cluster, [home].into()).await?;
        self.gather(move |reader| {
            let Identity { app, user } = &*reader.caller;
            let page = reader.item_pages.lock().read(&reader.view(home)?, app, user, after, limit).map_err(internal)?;
            let query::Items { items, version, more, reset } = page;
            let encoder = reader.history.encoder();
            let wanted = items.into_iter().filter(|item| list || !item.key.is_of_list());
            let items = wanted.map(|item| encoder.item(app, user, &item)).collect();
            Ok(encode(&ServerFrame::Synced { re, items, version, more, reset }))
        })
        .await
    }

    async fn profiles(self, re: u64, users: Vec<UserId>) -> Result<ByteString, ErrorCode> {
        let home = |user: &UserId| self.cluster.home_shard(&self.caller.app, user);
        let shards: BTreeSet<ShardId> = users.iter().map(home).collect();
        await_barriers(&self.cluster, shards).await?;
        let read = move |reader: &Self| {
            let profiles = read_all(&users, |user| reader.profile(user));
            let states = read_all(&users, |user| {
                let app = &reader.caller.app;
                apps::is_deactivated(&reader.view(reader.cluster.home_shard(app, user))?, app, user).map_err(internal)
            });
            // Detection ignores strangers that cannot be determined.
            let (strangers, unchecked) =
                reader.strangers_and_unchecked(&users).unwrap_or_else(|_| (Vec::new(), users.clone()));
            let standings = reader.standings(&users, &strangers, &unchecked);
            let deactivated = users.iter().zip(states?).filter(|(user, is_so)| *is_so && !strangers.contains(user));
            let deactivated = deactivated.map(|(user, _)| user.clone()).collect();
            let profiles = profiles?.into_iter().flatten().collect();
            let UserStandings { limited, apps, addresses } = standings?;
            Ok((ServerFrame::Profiles { re, profiles, deactivated, limited, apps, addresses }, strangers))
        };
        let (frame, strangers) = self.gather(read).await?;
        strangers.iter().for_each(|stranger| self.report_stranger(stranger));
        Ok(encode(&frame))
    }

    pub(super) fn profile(&self, user: &UserId) -> Result<Option<UserProfile>, ErrorCode> {
        let app = &self.caller.app;
        let view = self.view(self.cluster.home_shard(app, user))?;
        let erasure = query::erasure(&view, app, user);
        let item = query::item(&view, app, user, &ItemKey::Profile).map_err(internal)?;
        let erasure = erasure.map_err(internal)?;
        let is_final = erasure.as_ref().is_some_and(|erasure| erasure.begun_ms.is_some());
        if !is_reserved(user) && (is_final || self.services.texts.is_erased(app, user)) {
            // A client that was away learns from this name that it has to drop what it kept of the user.
            let profile = Profile { name: DELETED_USER.to_owned(), ..Profile::default() };
            return Ok(Some(UserProfile { user: user.clone(), profile }));
        }
        // The profile is hidden while the erasure can be cancelled.
        let (None, Some(ItemValue::Profile(sealed))) = (erasure, item) else { return Ok(None) };
        let open = |name: &str, text| self.services.texts.open(app, user, TextKind::Profile(name), &text);
        let mut profile: Profile = sealed.map(open);
        // An app can set this name, and clients would take the user for an erased one.
        if profile.name == DELETED_USER {
            profile.name.clear();
        }
        Ok(Some(UserProfile { user: user.clone(), profile }))
    }

    /// Those of `users` who are neither contacts of the reader nor share a conversation with the reader, as far as this
    /// node knows, and those who were not checked.
    pub(super) fn strangers_and_unchecked(&self, users: &[UserId]) -> Result<(Vec<UserId>, Vec<UserId>), ErrorCode> {
        let Identity { app, user: reader } = &*self.caller;
        let home = self.view(self.cluster.home_shard(app, reader))?;
        let others = read_all(users.iter().filter(|user| *user != reader), |user| {
            // Both are read by key, so that the list is read only for other people.
            let has_chat = self.is_in(&ConversationId::private(reader.clone(), user.clone()), reader);
            let item = query::item(&home, app, reader, &ItemKey::Contact(user.clone())).map_err(internal)?;
            let is_contact = matches!(item, Some(ItemValue::Contact(Contact { state: ContactState::Contact, .. })));
            Ok((!has_chat? && !is_contact).then(|| user.clone()))
        })?;
        let others: Vec<UserId> = others.into_iter().flatten().collect();
        if others.is_empty() {
            return Ok(Default::default());
        }
        let listed = query::conversations(&home, app, reader, None, limits::LISTED_AT_ONCE).map_err(internal)?;
        let mut missed = None;
        let is_member = |group: &ConversationId, user: &UserId| {
            let view = self.view(self.shard(group))?;
            // The search continues after missing data, so that all of it is requested at once.
            let member = query::member(&view, app, group, user).map_err(internal).unwrap_or_else(|code| {
                missed = Some(code);
                None
            });
            Ok(member.is_some())
        };
        let strangers = strangers(reader, &others, listed.items, is_member);
        missed.map_or(strangers, Err)
    }

    pub(super) fn report_stranger(&self, stranger: &UserId) {
        let read = self.signal(Kind::ProfileRead);
        let facts = SignalFacts { object: Some(stranger.as_str().into()), ..read.facts };
        self.services.detector.observe(Signal { facts, ..read });
    }

    /// Counts by reading the members, because nothing is written per message when a user reads it.
    fn readers(
        &self,
        re: u64,
        conversation: &ConversationId,
        seq: u64,
        after: Option<&UserId>,
        limit: usize,
    ) -> Result<ByteString, ErrorCode> {
        let (head, visible) = self.readable_range(conversation)?;
        if seq < visible || seq > head {
            return Err(ErrorCode::EventNotFound);
        }
        let view = self.view(self.shard(conversation))?;
        let app = &self.caller.app;
        let record = query::conversation(&view, app, conversation).map_err(internal)?.ok_or(ErrorCode::NotAMember)?;
        if record.members > limits::READERS_MEMBERS {
            return Err(ErrorCode::LimitReached);
        }
        let span = self.history.events(app, conversation, seq, 1, usize::MAX).map_err(internal)?;
        let shown = span.events.first().filter(|shown| shown.seq() == seq);
        let is_for = |user: &UserId| shown.is_none_or(|shown| shown.is_for(user));
        if !is_for(&self.caller.user) {
            return Err(ErrorCode::EventNotFound);
        }
        let message = shown.map(|shown| &shown.event.event).filter(|event| matches!(event, Event::Message { .. }));
        let author = message.and_then(Event::actor);
        let hidden =
            query::hidden_reads(&view, app, conversation, limits::READERS_MEMBERS as usize).map_err(internal)?;
        let are_shown = apps::shows_receipts(&self.view(ShardId::META)?, app).map_err(internal)?;
        let viewer = &self.caller.user;
        let shown_read = |user: &UserId, read: u64| match hidden.get(user) {
            _ if user == viewer => read,
            _ if !are_shown => 0,
            Some(hidden) => hidden.shown_to(viewer, read),
            None => read,
        };
        let mut read = 0;
        let mut delivered = 0;
        let mut more = false;
        let mut readers: Vec<Receipts> = Vec::new();
        let mut last: Option<UserId> = None;
        loop {
            let page = query::members(&view, app, conversation, last.as_ref(), MEMBERS_PAGE).map_err(internal)?;
            last = page.items.last().map(|(user, _)| user.clone());
            for (user, member) in page.items.into_iter().filter(|(user, _)| is_for(user)) {
                // The author has read the message, even if earlier ones are unread.
                let author_seq = if author == Some(&user) { seq } else { 0 };
                let has_read = shown_read(&user, member.read).max(author_seq);
                let receipts = Receipts { user, read: has_read, delivered: member.delivered.max(has_read) };
                read += u64::from(receipts.read >= seq);
                delivered += u64::from(receipts.delivered >= seq);
                let is_listed = receipts.delivered >= seq && after.is_none_or(|after| receipts.user > *after);
                more |= is_listed && readers.len() == limit;
                if is_listed && !more {
                    readers.push(receipts);
                }
            }
            if !page.more {
                break;
            }
        }
        let conversation = conversation.clone();
        Ok(encode(&ServerFrame::Readers { re, conversation, seq, read, delivered, readers, more }))
    }
}
