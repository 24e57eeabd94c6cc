//! Who writes what to whom. Everything follows from a message's number, so that it can be checked years later.

use anyhow::Result;
use chat::ids::{ConversationId, GroupId, UserId};
use uuid::Uuid;

use crate::backends::names;
use crate::corpus::rng::Rng;

const TEXT_BYTES: usize = 200;
/// A word that only the very first message has.
pub(super) const OLDEST_WORD: &str = "campanology";
/// One in this many messages goes to a group of the reader.
pub(super) const READER_EVERY: u64 = 10;

pub(super) struct PlannedConversation {
    pub(super) id: ConversationId,
    pub(super) members: Vec<UserId>,
}

pub(super) struct PlannedMessage<'a> {
    pub(super) author: &'a UserId,
    /// The member who reads and reacts.
    pub(super) recipient: &'a UserId,
    pub(super) shares_entry: bool,
    pub(super) is_read: bool,
    pub(super) is_edited: bool,
    pub(super) has_reaction: bool,
}

pub(super) struct YearsPopulation {
    /// The user whose pages, searches and data copies are measured.
    pub(super) reader: UserId,
    pub(super) users: Vec<UserId>,
    /// Users who are erased, in this order. Each is in five groups.
    pub(super) leavers: Vec<UserId>,
    /// The reader's groups come first.
    pub(super) conversations: Vec<PlannedConversation>,
    pub(super) reader_groups: usize,
}

impl YearsPopulation {
    /// Needs at least ten users.
    pub(super) fn new(count: usize) -> Result<Self> {
        let reader = UserId::new("reader")?;
        let users = names("user", count)?;
        let leavers = names("leaver", count / 10)?;
        let reader_groups = count.div_ceil(40);
        let user = |number: usize| users[number % count].clone();
        let groups = (0..reader_groups + count / 2).map(|number| {
            let last = if number < reader_groups { &reader } else { &leavers[number % leavers.len()] };
            let members = (4 * number..4 * number + 4).map(user).chain([last.clone()]).collect();
            PlannedConversation { id: GroupId(uuid_of(0, number as u64)).into(), members }
        });
        let pairs = (0..count).map(|number| PlannedConversation {
            id: ConversationId::private(user(number), user(number + 1)),
            members: vec![user(number), user(number + 1)],
        });
        let conversations = groups.chain(pairs).collect();
        Ok(Self { reader, users, leavers, conversations, reader_groups })
    }

    /// Returns the index of a message's conversation.
    pub(super) fn conversation_of(&self, number: u64) -> usize {
        if number.is_multiple_of(READER_EVERY) {
            return (number / READER_EVERY) as usize % self.reader_groups;
        }
        let others = self.conversations.len() - self.reader_groups;
        self.reader_groups + Rng::new(!number).below(others as u64) as usize
    }

    /// Plans a message once the first `erased` leavers are gone.
    pub(super) fn message(&self, number: u64, erased: usize) -> PlannedMessage<'_> {
        let members = self.members(self.conversation_of(number), erased);
        let mut rng = Rng::new(number);
        let author = rng.below(members.len() as u64) as usize;
        PlannedMessage {
            author: &members[author],
            recipient: &members[(author + 1) % members.len()],
            shares_entry: rng.below(20) == 0,
            is_read: rng.below(4) == 0,
            is_edited: rng.below(50) == 0,
            has_reaction: rng.below(20) == 0,
        }
    }

    pub(super) fn members(&self, conversation: usize, erased: usize) -> &[UserId] {
        match self.conversations[conversation].members.as_slice() {
            [others @ .., last] if self.leavers[..erased].binary_search(last).is_ok() => others,
            all => all,
        }
    }
}

/// Returns a UUIDv7 with a number in place of its random part.
pub(super) fn uuid_of(time_ms: u64, number: u64) -> Uuid {
    Uuid::from_u64_pair((time_ms << 16) | 0x7000, (1 << 63) | number)
}

/// Returns a text of made-up words, of which a few are frequent and most are rare.
pub(super) fn text_of(number: u64, is_edited: bool) -> String {
    let mut rng = Rng::new(2 * number + u64::from(is_edited));
    let mut text = String::with_capacity(TEXT_BYTES + 8);
    text.push_str(if number == 0 { OLDEST_WORD } else { "so" });
    while text.len() < TEXT_BYTES {
        text.push(' ');
        let bits = rng.between(4, 16);
        let mut word = 1 + rng.below(1 << bits) as usize;
        while word > 0 {
            text.push(char::from(b"bdklmnrs"[word % 8]));
            text.push(char::from(b"aeio"[word / 8 % 4]));
            word /= 32;
        }
    }
    text.truncate(TEXT_BYTES);
    text
}
