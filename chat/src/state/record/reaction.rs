//! Records of the reactions that do not fit into the [`Annotation`] of their message (ADR 114).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Annotation;
use crate::ids::UserId;
use crate::state::key::Space;
use crate::{limits, stored};

/// The numbers of further reactions to a message. Its seq is in the key.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FurtherReactions {
    /// Each reaction with its number. Its index is its bit in the pages, so one that no user has any more keeps its
    /// place until another reaction takes it.
    pub counts: Vec<(String, u64)>,
}

/// Some of the users with further reactions to a message. A hash of the user's id selects the page.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReactorPage {
    /// One bit for each of the user's reactions.
    pub users: BTreeMap<UserId, u32>,
}

impl Annotation {
    /// Returns true if the message may have [`FurtherReactions`]. Otherwise they need not be read.
    pub fn is_full_of_reactions(&self) -> bool {
        self.reactions.iter().map(|known| known.users.len()).sum::<usize>() >= limits::REACTIONS
    }
}

impl FurtherReactions {
    pub(crate) fn place(&self, reaction: &str) -> Option<usize> {
        self.counts.iter().position(|(known, _)| known == reaction)
    }

    pub fn count(&self, reaction: &str) -> u64 {
        self.place(reaction).map_or(0, |place| self.counts[place].1)
    }

    /// Returns true if a user with these bits has the reaction.
    pub fn is_among(&self, reaction: &str, bits: u32) -> bool {
        self.place(reaction).is_some_and(|place| bits & (1 << place) != 0)
    }
}

stored! {
    FurtherReactions in FurtherReactions: MESSAGE { counts: G2 } => ANNOTATIONS;
    ReactorPage in ReactorPage: MESSAGE { users: G3 } => ANNOTATIONS;
}
