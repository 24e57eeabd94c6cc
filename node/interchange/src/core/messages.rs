//! Checks messages and reactions.

use std::collections::{HashMap, HashSet};

use chat::ids::{ClientMsgId, ConversationId, UserId};
use chat::limits;
use chat::text::{check_reaction, tidy_reaction};
use chat::wire::{Body, Mentions};

use super::ids::fingerprint;
use super::{LineChecker, LineRefusal, check_id};
use crate::checked::{CheckedLine, CheckedMessage, CheckedReaction};
use crate::lines::{CastVote, MentionsOfLine, MessageLine, PollOutcome, ReactionLine};
use crate::report::LineFate;

/// How far the clock of a source may be ahead. Later times have a wrong unit.
const AHEAD_MS: u64 = 24 * 3_600_000;

/// Messages are known by the fingerprints of conversation and id.
#[derive(Default)]
pub(super) struct DefinedMessages {
    taken: HashSet<u64>,
    withheld: HashSet<u64>,
    /// The first message of each answer's thread.
    answers: HashMap<u64, ClientMsgId>,
    conversations: HashMap<ConversationId, ConversationSoFar>,
    /// The message of the last reaction, and its different reactions.
    reacted: (u64, Vec<String>),
}

#[derive(Clone, Copy, Default)]
struct ConversationSoFar {
    newest_ms: u64,
    pins: usize,
}

impl LineChecker {
    fn conversation(&self, group: Option<&str>, private: Option<&[String; 2]>) -> Result<ConversationId, LineRefusal> {
        match (group, private) {
            (Some(group), None) => Ok(self.known_group(group)?.id.into()),
            (None, Some([one, other])) => Ok(ConversationId::private(self.known_user(one)?, self.known_user(other)?)),
            _ => Err(LineRefusal::fault("the line needs either group or private", "")),
        }
    }

    pub(super) fn message(&mut self, line: MessageLine) -> Result<(), LineRefusal> {
        check_id(&line.id)?;
        let conversation = self.conversation(line.group.as_deref(), line.private.as_ref())?;
        let id = self.ids.message(&conversation, &line.id);
        let key = fingerprint((&conversation, id));
        if self.messages.taken.contains(&key) {
            return Err(LineRefusal::repeated(&line.id));
        }
        let result = self.new_message(line, conversation, id);
        match &result {
            Ok(()) => self.messages.taken.insert(key),
            Err(refusal) => refusal.fate == LineFate::Withheld && self.messages.withheld.insert(key),
        };
        result
    }

    fn new_message(
        &mut self,
        mut line: MessageLine,
        conversation: ConversationId,
        id: ClientMsgId,
    ) -> Result<(), LineRefusal> {
        let from = self.known_user(&line.from)?;
        if line.private.is_some() && conversation.peer_of(&from).is_none() {
            return Err(LineRefusal::fault("the author is not one of the two users in private", line.from));
        }
        let time_ms = line.time.0;
        if time_ms > self.now_ms.saturating_add(AHEAD_MS) {
            return Err(LineRefusal::fault("the time is in the future", line.id));
        }
        if line.expires.is_some_and(|time| time.0 <= self.now_ms.max(time_ms)) {
            return Err(LineRefusal::withheld("the message has expired"));
        }
        if let Some(Err(error)) = line.metadata.as_ref().map(chat::metadata::Metadata::check) {
            return Err(LineRefusal::fault("the metadata is too large", format!("{}: {error}", line.id)));
        }
        let only_to = self.recipients(&line, &from)?;
        let bodies = self.bodies(&mut line)?;
        if !only_to.is_empty() && bodies.iter().any(|body| matches!(body, Body::Poll(_))) {
            return Err(LineRefusal::fault("a poll cannot have only_to", line.id));
        }
        let thread = line.thread.as_deref().filter(|first| *first != line.id);
        let thread = thread.and_then(|first| self.earlier(&conversation, first));
        let thread =
            thread.map(|first| *self.messages.answers.get(&fingerprint((&conversation, first))).unwrap_or(&first));
        if let Some(first) = thread {
            self.messages.answers.insert(fingerprint((&conversation, id)), first);
        }
        let forwarded_from = line.forwarded_from.as_deref().and_then(|user| self.optional_user(user));
        for (number, body) in bodies.into_iter().enumerate() {
            let mut message = CheckedMessage {
                conversation: conversation.clone(),
                id,
                from: from.clone(),
                time_ms,
                body,
                edited_ms: None,
                thread,
                reply_to: None,
                mentions: Mentions::default(),
                pinned: false,
                forwarded_from: forwarded_from.clone(),
                only_to: only_to.clone(),
                expires_ms: line.expires.map(|time| time.0),
                poll_result: None,
                metadata: line.metadata.take(),
            };
            match number {
                0 => self.complete_first(&mut message, &line),
                _ => message.id = self.ids.part(id, number),
            }
            self.checked.push_back(CheckedLine::Message(Box::new(message)));
        }
        Ok(())
    }

    /// Adds what only the first of a line's messages has.
    fn complete_first(&mut self, message: &mut CheckedMessage, line: &MessageLine) {
        let so_far = self.messages.conversations.entry(message.conversation.clone()).or_default();
        let is_in_order = so_far.newest_ms <= message.time_ms;
        so_far.newest_ms = message.time_ms;
        message.pinned = line.pinned && so_far.pins < limits::PINS;
        so_far.pins += usize::from(message.pinned);
        if !is_in_order {
            self.note("a message is older than the one before it, but is still placed after it", &line.id);
        }
        if line.pinned && !message.pinned {
            self.note("a conversation has up to 20 pins, so the message is not pinned", &line.id);
        }
        message.edited_ms = line.edited.map(|time| time.0.min(self.now_ms).max(message.time_ms));
        message.reply_to = line.reply_to.as_deref().and_then(|id| self.earlier(&message.conversation, id));
        message.mentions = self.mentions(&line.mentions);
        message.poll_result = line.poll_result.as_ref().and_then(|outcome| self.poll_result(&message.body, outcome));
    }

    /// An empty list would show the message to all members, so one that loses all its users keeps the author.
    fn recipients(&mut self, line: &MessageLine, from: &UserId) -> Result<Vec<UserId>, LineRefusal> {
        if line.only_to.is_empty() {
            return Ok(Vec::new());
        }
        if line.private.is_some() || line.only_to.len() > limits::TARGET_USERS {
            return Err(LineRefusal::fault("only_to is for groups, and for up to 50 users", line.id.as_str()));
        }
        let users = self.optional_users(&line.only_to);
        Ok(if users.is_empty() { vec![from.clone()] } else { users })
    }

    /// The earlier message that a thread or a reply names.
    fn earlier(&mut self, conversation: &ConversationId, source_id: &str) -> Option<ClientMsgId> {
        let id = self.ids.message(conversation, source_id);
        if self.messages.taken.contains(&fingerprint((conversation, id))) {
            return Some(id);
        }
        self.note("a reply's original message is not imported before it, so it becomes an ordinary message", source_id);
        None
    }

    fn mentions(&mut self, named: &MentionsOfLine) -> Mentions {
        let mut users = self.optional_users(&named.users);
        let is_role = |role: &&String| (1..=limits::ATTRIBUTE_KEY_BYTES).contains(&role.len());
        let roles: Vec<String> = named.roles.iter().filter(is_role).take(limits::MENTION_ROLES).cloned().collect();
        if users.len() > limits::MENTION_USERS || roles.len() < named.roles.len() {
            self.dropped::<()>("mentions");
            users.truncate(limits::MENTION_USERS);
        }
        Mentions { users, all: named.all, roles }
    }

    fn poll_result(&mut self, body: &Body, outcome: &PollOutcome<String>) -> Option<PollOutcome<UserId>> {
        let rules = match body {
            Body::Poll(poll) if poll.options.len() == outcome.counts.len() => poll.rules(),
            _ => return self.dropped("poll_result"),
        };
        let mut voters = HashSet::new();
        let mut votes = Vec::new();
        for CastVote { user, choices, time } in &outcome.votes {
            if choices.is_empty() || !rules.allows(choices) || !voters.insert(user) {
                self.dropped::<()>("poll_result.votes");
            } else if let Some(user) = self.optional_user(user) {
                votes.push(CastVote { user, choices: choices.clone(), time: *time });
            }
        }
        Some(PollOutcome { counts: outcome.counts.clone(), voters: outcome.voters, closed: outcome.closed, votes })
    }

    pub(super) fn reaction(&mut self, line: ReactionLine) -> Result<(), LineRefusal> {
        let conversation = self.conversation(line.group.as_deref(), line.private.as_ref())?;
        let message = self.ids.message(&conversation, &line.message);
        let key = fingerprint((&conversation, message));
        if !self.messages.taken.contains(&key) {
            return Err(match self.messages.withheld.contains(&key) {
                true => LineRefusal::withheld("the message of the reaction is withheld"),
                false => LineRefusal::fault("the message of the reaction is not imported before it", line.message),
            });
        }
        let mut reaction = line.reaction;
        tidy_reaction(&mut reaction);
        check_reaction(&reaction)
            .map_err(|error| LineRefusal::fault("the reaction is not valid", error.to_string()))?;
        let users = self.optional_users(&line.users);
        if users.is_empty() {
            return Ok(());
        }
        if self.messages.reacted.0 != key {
            self.messages.reacted = (key, Vec::new());
        }
        let kinds = &mut self.messages.reacted.1;
        if !kinds.contains(&reaction) {
            if kinds.len() >= limits::REACTION_KINDS {
                return Err(LineRefusal::fault("a message has up to 20 different reactions", reaction));
            }
            kinds.push(reaction.clone());
        }
        self.checked.push_back(CheckedLine::Reaction(CheckedReaction { conversation, message, reaction, users }));
        Ok(())
    }
}
