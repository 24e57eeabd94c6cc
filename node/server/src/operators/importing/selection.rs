//! Finds what is new in a part of a conversation. The shard decides that again. But texts that it would ignore, such as
//! those of recalled messages, must not enter its log, and only other shards know who is erased.

use std::collections::BTreeSet;

use chat::app::{DELETED_USER, is_reserved, is_system};
use chat::ids::{ClientMsgId, ConversationId, GroupId, ShardId, UserId};
use chat::import::item_id;
use chat::state::query;
use chat::state::record::{ImportedHistory, ImportedId};
use chat::wire::Body;
use cluster::ShardView;
use node_base::clock::unix_ms;
use node_control::imports::{HistoryPart, PartLine};
use node_interchange::{CheckedMessage, CheckedReaction};
use storage::vault::Vault;

use crate::messaging::conversation::ConversationKey;
use crate::messaging::history::{HistoryError, HistoryReader};

/// What is to be written of a line.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum LineChoice {
    /// It is there already.
    Nothing,
    Erased,
    Expired,
    /// The message was sent here with this seq, or with an unknown one (0).
    Sent(u64),
    Message(MessageParts),
    /// The users whose reaction is new.
    Reaction(Vec<UserId>),
    Group,
    /// The member reads nothing up to here. It has the id of the item that says so.
    JoinsLater(ClientMsgId),
    Membership {
        is_member: bool,
    },
    Open,
}

/// The parts of a message that are new.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct MessageParts {
    pub(super) id: ClientMsgId,
    pub(super) is_new: bool,
    pub(super) has_edit: bool,
    pub(super) has_pin: bool,
    pub(super) has_poll_result: bool,
}

pub(super) struct Selection {
    /// One for each line.
    pub(super) choices: Vec<LineChoice>,
    /// The part's users who have an account, and the reserved ones.
    pub(super) present: BTreeSet<UserId>,
    /// The conversation's last event, and its time unless it is imported.
    pub(super) head: (u64, u64),
    pub(super) members: u64,
}

impl Selection {
    /// The messages whose bodies are written.
    pub(super) fn written_messages(&self) -> Vec<ClientMsgId> {
        let written = |choice: &LineChoice| match choice {
            LineChoice::Message(parts) if parts.is_new || parts.has_edit => Some(parts.id),
            _ => None,
        };
        self.choices.iter().filter_map(written).collect()
    }

    pub(super) fn creates_group(&self) -> bool {
        self.choices.contains(&LineChoice::Group)
    }

    pub(super) fn new_members(&self) -> u64 {
        self.choices.iter().filter(|choice| **choice == LineChoice::Membership { is_member: true }).count() as u64
    }
}

/// The ids of items that have none in the source. They are stored, so they never change.
pub(super) mod ids {
    use super::{ClientMsgId, GroupId, UserId, item_id};

    pub(crate) fn of_group(group: GroupId, step: &str) -> ClientMsgId {
        item_id(group.0, &[step.as_bytes()])
    }

    pub(crate) fn of_member(group: GroupId, user: &UserId) -> ClientMsgId {
        item_id(group.0, &[b"member", user.as_str().as_bytes()])
    }

    pub(crate) fn of_edit(message: ClientMsgId, edited_ms: u64) -> ClientMsgId {
        item_id(message.0, &[b"edit", &edited_ms.to_be_bytes()])
    }

    pub(crate) fn of_reaction(message: ClientMsgId, reaction: &str, user: &UserId) -> ClientMsgId {
        item_id(message.0, &[b"reaction", reaction.as_bytes(), user.as_str().as_bytes()])
    }

    pub(crate) fn of_pin(message: ClientMsgId) -> ClientMsgId {
        item_id(message.0, &[b"pin"])
    }

    pub(crate) fn of_vote(message: ClientMsgId, user: &UserId) -> ClientMsgId {
        item_id(message.0, &[b"vote", user.as_str().as_bytes()])
    }

    pub(crate) fn of_poll_result(message: ClientMsgId) -> ClientMsgId {
        item_id(message.0, &[b"poll"])
    }
}

/// The users who act in a part, and those of a private conversation.
pub(super) fn users_of(conversation: &ConversationId, part: &HistoryPart) -> BTreeSet<UserId> {
    let mut users: BTreeSet<&UserId> = BTreeSet::new();
    if let ConversationId::Private(first, second) = conversation {
        users.extend([first, second]);
    }
    for line in &part.lines {
        match line {
            PartLine::Group(group) => users.extend(&group.created_by),
            PartLine::Message(message) => {
                users.insert(&message.from);
                users.extend(message.poll_result.iter().flat_map(|result| &result.votes).map(|vote| &vote.user));
            }
            PartLine::Reaction(reaction) => users.extend(&reaction.users),
            PartLine::JoinsLater { user, .. } => users.extend([user]),
            PartLine::Membership(membership) => users.extend([&membership.user]),
            PartLine::Open(group) => users.extend(&group.picture_by),
        }
    }
    users.into_iter().cloned().collect()
}

/// Reads the state of a conversation for one part. It blocks on storage.
pub(super) struct PartReader<'a> {
    pub(super) history: &'a HistoryReader,
    pub(super) key: &'a ConversationKey,
    view: ShardView,
    pub(super) present: BTreeSet<UserId>,
    pub(super) imported: ImportedHistory,
    pub(super) head: (u64, u64),
    members: u64,
    oldest_seq: u64,
    now_ms: u64,
    /// Retention would delete older messages at once.
    kept_from_ms: u64,
}

impl<'a> PartReader<'a> {
    pub(super) fn new(
        history: &'a HistoryReader,
        vault: &Vault,
        key: &'a ConversationKey,
        users: &BTreeSet<UserId>,
    ) -> Result<Self, HistoryError> {
        let ConversationKey { app, conversation } = key;
        let cluster = history.cluster();
        let view_of = |shard| cluster.view(shard).ok_or(HistoryError::NoShard);
        let is_present = |user: &UserId| -> Result<bool, HistoryError> {
            let home = view_of(cluster.home_shard(app, user))?;
            let erasure = query::erasure(&home, app, user);
            let has_account = query::account(&home, app, user)?.is_some() && erasure?.is_none();
            Ok(is_reserved(user) || has_account && vault.subject(app, user).is_ok())
        };
        // All are read before the first failure is returned, so that missing data is requested at once.
        let answers: Vec<_> = users.iter().map(is_present).collect();
        let mut present = BTreeSet::new();
        for (user, answer) in users.iter().zip(answers) {
            present.extend(answer?.then(|| user.clone()));
        }
        let view = view_of(cluster.conversation_shard(app, conversation))?;
        let (head, members) = query::conversation(&view, app, conversation)?.map_or((0, 0), |it| (it.head, it.members));
        let imported = query::imported_history(&view, app, conversation)?.unwrap_or_default();
        let oldest_seq = query::oldest_seq(&view, app, conversation)?;
        let time_at = |seq| -> Result<u64, HistoryError> {
            let events = history.events(app, conversation, seq, 1, usize::MAX)?.events;
            Ok(events.first().map_or(0, |shown| shown.event.time_ms))
        };
        let head_ms = if head > imported.last_seq { time_at(head)? } else { 0 };
        let retention = match query::conversation_retention(&view, app, conversation)? {
            Some(own) => own,
            None => query::app_retention(&view_of(ShardId::META)?, app)?,
        };
        let now_ms = unix_ms();
        let mut kept_from_ms = retention.oldest_time_ms(now_ms).unwrap_or(0);
        // Where the number of events is limited, old messages must not push out newer ones.
        if retention.max_count.is_some() && oldest_seq > 1 && imported.has_others_up_to(head) {
            kept_from_ms = kept_from_ms.max(time_at(oldest_seq)?);
        }
        Ok(Self {
            history,
            key,
            view,
            present,
            imported,
            head: (head, head_ms),
            members,
            oldest_seq,
            now_ms,
            kept_from_ms,
        })
    }

    pub(super) fn select(self, part: &HistoryPart) -> Result<Selection, HistoryError> {
        let choices: Vec<_> = part.lines.iter().map(|line| self.choose(line)).collect();
        let mut choices = choices.into_iter().collect::<Result<Vec<_>, _>>()?;
        self.place_late_members(&part.lines, &mut choices)?;
        Ok(Selection { choices, present: self.present, head: self.head, members: self.members })
    }

    fn choose(&self, line: &PartLine) -> Result<LineChoice, HistoryError> {
        let is_party = |user: &UserId| self.present.contains(user) && (is_system(user) || !is_reserved(user));
        if matches!(&self.key.conversation, ConversationId::Private(one, other) if !is_party(one) || !is_party(other)) {
            return Ok(LineChoice::Erased);
        }
        let unless_known = |id: ClientMsgId, choice| -> Result<LineChoice, HistoryError> {
            Ok(if self.is_new_in_group(id)? { choice } else { LineChoice::Nothing })
        };
        match line {
            PartLine::Group(_) => Ok(if self.head.0 == 0 { LineChoice::Group } else { LineChoice::Nothing }),
            PartLine::Message(message) => self.choose_message(message),
            PartLine::Reaction(reaction) => self.choose_reaction(reaction),
            // That depends on the choices of the lines before it.
            PartLine::JoinsLater { .. } => Ok(LineChoice::Nothing),
            PartLine::Membership(membership) if !self.present.contains(&membership.user) => Ok(LineChoice::Erased),
            PartLine::Membership(membership) => {
                let choice = LineChoice::Membership { is_member: membership.banned_until_ms == 0 };
                unless_known(ids::of_member(membership.group, &membership.user), choice)
            }
            PartLine::Open(group) => unless_known(ids::of_group(group.group, "open"), LineChoice::Open),
        }
    }

    /// An import adds an item only once, and changes only a group that an import has created.
    pub(super) fn is_new_in_group(&self, id: ClientMsgId) -> Result<bool, HistoryError> {
        Ok((self.head.0 == 0 || self.imported.is_created) && self.known(id)?.is_none())
    }

    pub(super) fn known(&self, id: ClientMsgId) -> Result<Option<ImportedId>, HistoryError> {
        if self.head.0 == 0 {
            return Ok(None);
        }
        Ok(query::imported_id(&self.view, &self.key.app, &self.key.conversation, id)?)
    }

    fn choose_message(&self, message: &CheckedMessage) -> Result<LineChoice, HistoryError> {
        let ConversationKey { app, conversation } = self.key;
        let id = message.id;
        if !self.present.contains(&message.from) {
            return Ok(LineChoice::Erased);
        }
        // The event of an edit would show the text to all members, and for longer than the message.
        let edited_ms = message.edited_ms.filter(|_| message.only_to.is_empty() && message.expires_ms.is_none());
        let is_poll = matches!(message.body, Body::Poll(_));
        let Some(known) = self.known(id)? else {
            if self.imported.has_others_up_to(self.head.0) {
                if let Some(seq) = query::seq_of_message(&self.view, app, conversation, &message.from, id)? {
                    return Ok(LineChoice::Sent(seq));
                }
                // In an export of this cluster, the messages of erased authors have this name instead of theirs.
                if message.from.as_str() == DELETED_USER && !self.imported.is_created {
                    return Ok(LineChoice::Sent(0));
                }
            }
            if message.time_ms < self.kept_from_ms || message.expires_ms.is_some_and(|at_ms| at_ms <= self.now_ms) {
                return Ok(LineChoice::Expired);
            }
            let has_edit = edited_ms.is_some() && !is_poll;
            let has_pin = message.pinned;
            return Ok(LineChoice::Message(MessageParts {
                id,
                is_new: true,
                has_edit,
                has_pin,
                has_poll_result: is_poll,
            }));
        };
        if known.is_sent || known.seq < self.oldest_seq || edited_ms.is_none() && !message.pinned && !is_poll {
            return Ok(LineChoice::Nothing);
        }
        let annotation = query::annotation(&self.view, app, conversation, known.seq)?.unwrap_or_default();
        if annotation.recalled.is_some() {
            return Ok(LineChoice::Nothing);
        }
        let is_later = |edited_ms: u64| annotation.edits.last().is_none_or(|last| last.time_ms < edited_ms);
        Ok(LineChoice::Message(MessageParts {
            id,
            is_new: false,
            has_edit: edited_ms.is_some_and(is_later) && known.may_be_edited_by(id, &message.from),
            has_pin: message.pinned && self.known(ids::of_pin(id))?.is_none(),
            has_poll_result: is_poll && self.known(ids::of_poll_result(id))?.is_none(),
        }))
    }

    fn choose_reaction(&self, line: &CheckedReaction) -> Result<LineChoice, HistoryError> {
        let present = line.users.iter().filter(|user| self.present.contains(*user));
        let known: Vec<_> =
            present.map(|user| (user, self.known(ids::of_reaction(line.message, &line.reaction, user)))).collect();
        let mut users = Vec::new();
        for (user, known) in known {
            users.extend(known?.is_none().then(|| user.clone()));
        }
        Ok(LineChoice::Reaction(users))
    }
}
