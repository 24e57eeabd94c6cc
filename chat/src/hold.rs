//! Legal holds. [`LegalHolds::covering`] decides what is held, for everything that destroys data. ADR 134.

use std::collections::BTreeSet;
use std::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::containment::Contained;
use crate::ids::{AppId, ConversationId, UserId};
use crate::limits;
use crate::restore::RestoreLock;

/// Feature level 7, all shards except the metadata shard. The order of variants and fields is the log format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum HoldCommand {
    /// Copies a hold of the metadata shard. From here on the shard preserves what the hold covers.
    Place { what: Contained, since_ms: u64 },
    /// Removes the copy, unless the hold was placed again at another time.
    End { what: Contained, since_ms: u64 },
    /// Removes the preserved content with these keys, unless a hold covers it.
    Discard { keys: Vec<Bytes> },
}

impl HoldCommand {
    pub(crate) fn size_bound(&self) -> usize {
        match self {
            Self::Place { .. } | Self::End { .. } => 4 * limits::ID_BYTES,
            Self::Discard { keys } => keys.iter().map(|key| key.len() + 8).sum(),
        }
    }
}

/// What is about to be destroyed.
#[derive(Debug, Clone, Copy)]
pub enum Holdable<'a> {
    /// All data of the app.
    App,
    /// A user's account or key. `known` are the conversations that know the user.
    Person { user: &'a UserId, known: &'a BTreeSet<ConversationId> },
    /// Events of a conversation, whoever caused them.
    History(&'a ConversationId),
    /// One text or file. Data of an account has no conversation.
    Content { author: &'a UserId, conversation: Option<&'a ConversationId> },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LegalHold {
    pub what: Contained,
    pub since_ms: u64,
    pub reason: String,
    /// The present and former conversations of a held user, once they were read from the user's home shard.
    /// [`Holdable::Person`] and [`Holdable::History`] need them.
    pub conversations: BTreeSet<ConversationId>,
}

impl LegalHold {
    fn covers(&self, data: Holdable<'_>) -> bool {
        let held_user = self.what.user();
        let names = |id: &ConversationId| match &self.what {
            Contained::ConversationKept { conversation, .. } => conversation == id,
            _ => held_user.is_some_and(|held| id.peer_of(held).is_some()),
        };
        match data {
            Holdable::App => true,
            // The other user's key opens half of a private conversation, and the held user's notes about that user.
            Holdable::Person { user, known } => {
                held_user == Some(user)
                    || known.iter().any(names)
                    || self.conversations.iter().any(|id| id.peer_of(user).is_some())
            }
            Holdable::History(id) => names(id) || self.conversations.contains(id),
            Holdable::Content { author, conversation } => held_user == Some(author) || conversation.is_some_and(names),
        }
    }
}

/// Names the hold, for staff only.
impl fmt::Display for LegalHold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the legal hold \"{}\"", self.reason)?;
        match &self.what {
            Contained::UserKept { app, user } => write!(f, " on user {user} of {app}"),
            Contained::ConversationKept { app, conversation } => write!(f, " on conversation {conversation} of {app}"),
            _ => Ok(()),
        }
    }
}

/// The holds in force.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LegalHolds(pub Vec<LegalHold>);

impl LegalHolds {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// True if no background job may delete anything, because the operator has not looked since a restore.
    pub fn locks_deletion(&self) -> bool {
        self.0.iter().any(|hold| hold.what == RestoreLock::Deletion.record())
    }

    /// Returns a hold that forbids destroying the data.
    pub fn covering(&self, app: &AppId, data: Holdable<'_>) -> Option<&LegalHold> {
        self.0.iter().find(|hold| hold.what.app() == Some(app) && hold.covers(data))
    }

    /// The commands that make a shard's `copy` equal to these holds. New holds come first, so that data that passes
    /// from one hold to another is always covered.
    pub fn changes_for(&self, copy: &Self) -> Vec<HoldCommand> {
        let ids = |holds: &Self| -> BTreeSet<(Contained, u64)> {
            let placed = holds.0.iter().filter(|hold| !RestoreLock::is_record(&hold.what));
            placed.map(|hold| (hold.what.clone(), hold.since_ms)).collect()
        };
        let wanted = ids(self);
        let present = ids(copy);
        let placed = wanted.difference(&present).cloned().map(|(what, since_ms)| HoldCommand::Place { what, since_ms });
        let ended = present.difference(&wanted).cloned().map(|(what, since_ms)| HoldCommand::End { what, since_ms });
        placed.chain(ended).collect()
    }
}
