//! Selects messages that detection gets one by one: the same text in several conversations, many mentions, or a picture
//! or link as the first message in a new group. All others are only counted. Pure. Texts are not stored, only their
//! hashes while the session lasts.

use std::collections::VecDeque;
use std::collections::hash_map::RandomState;
use std::hash::BuildHasher;

use chat::event::Mentions;
use chat::ids::{GroupId, UserId};
use chat::wire::{Body, Target};

/// Texts that a session remembers. Spammers copy one text, or a few in turn.
const RECENT_TEXTS: usize = 8;
/// Recently joined groups without a message of the user.
const JOINED_GROUPS: usize = 8;
/// Shorter texts are greetings and answers, which everyone sends. Bytes of letters.
const TEXT_BYTES_MIN: usize = 24;
/// Only the beginning of a text is compared. Bytes of letters.
const TEXT_BYTES: usize = 256;
/// The most conversations reported for a text, and the time after which they are forgotten. Rules need fewer in less
/// time.
const REPORTED_CONVERSATIONS: usize = 64;
const REPEAT_WINDOW_MS: u64 = 600_000;
/// Users whose private messages a session remembers. Rules need fewer conversations with the same text.
const HEARD_USERS: usize = 512;
/// With fewer mentions, a message is not notable.
const MENTIONS_MIN: usize = 5;

/// A message that detection gets by itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NotableMessage {
    pub to: Target,
    /// 0 if it was counted with others already.
    pub count: u64,
    /// The letters of a text that was also sent elsewhere. They are hashed with a key and then dropped.
    pub letters: Option<Box<str>>,
    /// Number of mentioned users.
    pub mentions: u64,
    /// It is the first message in a recently joined group, and has a picture, a link or the like.
    pub media: bool,
}

/// A recent text.
#[derive(Debug)]
struct Text {
    hash: u64,
    /// The first conversation with the text.
    to: Target,
    /// Hashes of the reported conversations, once there are two, and the start of their time window.
    conversations: Vec<u64>,
    since_ms: u64,
}

#[derive(Debug, Default)]
pub struct RecentTexts {
    hashes: RandomState,
    /// The newest last.
    recent: Vec<Text>,
    joined: Vec<GroupId>,
    /// Hashes of the users who wrote to this one, the newest last.
    heard: VecDeque<u64>,
    notable: Vec<NotableMessage>,
}

impl RecentTexts {
    /// A user wrote to this one in private. What this one writes there is an answer, and a support desk gives the same answer
    /// to many.
    pub fn record_sender(&mut self, user: &UserId) {
        let user = self.hashes.hash_one(user.as_str());
        if self.heard.contains(&user) {
            return;
        }
        if self.heard.len() == HEARD_USERS {
            self.heard.pop_front();
        }
        self.heard.push_back(user);
        // Answers must not use up the reports of a text, or it could go to strangers unseen.
        for text in &mut self.recent {
            text.conversations.retain(|conversation| *conversation != user);
        }
    }

    fn is_answer(&self, to: &Target) -> bool {
        matches!(to, Target::User(user) if self.heard.contains(&self.hashes.hash_one(user.as_str())))
    }

    pub fn joined(&mut self, group: GroupId) {
        push_bounded(&mut self.joined, JOINED_GROUPS, group);
    }

    /// Inspects a message that the user sends. Returns true if it is notable: then it must not be counted with others.
    pub fn inspect(&mut self, now_ms: u64, to: &Target, body: &Body, mentions: &Mentions) -> bool {
        let media = self.opens_with_media(to, body);
        let mentioned = mentions.users.len();
        let letters = match body {
            Body::Text { text } | Body::Action { text } if !self.is_answer(to) => {
                self.repeated_letters(now_ms, to, text)
            }
            _ => None,
        };
        let is_notable = media || mentioned >= MENTIONS_MIN || letters.is_some();
        if is_notable {
            self.notable.push(NotableMessage { to: to.clone(), count: 1, letters, mentions: mentioned as u64, media });
        }
        is_notable
    }

    /// Notable messages since the last call.
    pub fn take(&mut self) -> Vec<NotableMessage> {
        std::mem::take(&mut self.notable)
    }

    fn opens_with_media(&mut self, to: &Target, body: &Body) -> bool {
        let Target::Group(group) = to else { return false };
        let Some(index) = self.joined.iter().position(|joined| joined == group) else { return false };
        self.joined.remove(index);
        match body {
            Body::Text { text } | Body::Action { text } => text.contains("://"),
            _ => true,
        }
    }

    /// The letters of a text that was sent to another conversation too, if this one is not reported yet.
    fn repeated_letters(&mut self, now_ms: u64, to: &Target, text: &str) -> Option<Box<str>> {
        let mut buffer = [0; TEXT_BYTES];
        let letters = letters(text, &mut buffer);
        if letters.len() < TEXT_BYTES_MIN {
            return None;
        }
        let hash = self.hashes.hash_one(letters);
        let Some(recent) = self.recent.iter_mut().find(|recent| recent.hash == hash) else {
            push_bounded(
                &mut self.recent,
                RECENT_TEXTS,
                Text { hash, to: to.clone(), conversations: Vec::new(), since_ms: now_ms },
            );
            return None;
        };
        if now_ms.saturating_sub(recent.since_ms) >= REPEAT_WINDOW_MS {
            recent.to = to.clone();
            recent.since_ms = now_ms;
            recent.conversations.clear();
        }
        if recent.conversations.is_empty() && recent.to == *to {
            return None;
        }
        let conversation_hash = |to: &Target| match to {
            Target::User(user) => self.hashes.hash_one(user.as_str()),
            Target::Group(group) => self.hashes.hash_one(group.0),
        };
        let conversation = conversation_hash(to);
        if recent.conversations.is_empty() {
            // The first conversation counts too.
            recent.conversations.push(conversation_hash(&recent.to));
            let to = recent.to.clone();
            let letters = Some(letters.into());
            self.notable.push(NotableMessage { to, count: 0, letters, mentions: 0, media: false });
        }
        if recent.conversations.len() >= REPORTED_CONVERSATIONS || recent.conversations.contains(&conversation) {
            return None;
        }
        recent.conversations.push(conversation);
        Some(letters.into())
    }
}

fn push_bounded<T>(items: &mut Vec<T>, limit: usize, new: T) {
    if items.len() == limit {
        items.remove(0);
    }
    items.push(new);
}

/// The first letters of a text in lower case. Texts that differ only in spaces, digits and punctuation are the same
/// text.
fn letters<'r>(text: &str, buffer: &'r mut [u8; TEXT_BYTES]) -> &'r str {
    let mut position = 0;
    let mut length = 0;
    while let Some(&byte) = text.as_bytes().get(position).filter(|_| length < TEXT_BYTES) {
        if byte.is_ascii() {
            buffer[length] = byte.to_ascii_lowercase();
            length += usize::from(byte.is_ascii_alphabetic());
            position += 1;
            continue;
        }
        let Some(letter) = text[position..].chars().next() else { break };
        position += letter.len_utf8();
        // Chinese characters have no lower case, so skip the lookup.
        let plain = ('\u{4e00}'..='\u{9fff}').contains(&letter);
        let lower = if plain { letter } else { letter.to_lowercase().next().unwrap_or(letter) };
        if plain || letter.is_alphabetic() {
            let Some(slot) = buffer.get_mut(length..length + lower.len_utf8()) else { break };
            length += lower.encode_utf8(slot).len();
        }
    }
    std::str::from_utf8(&buffer[..length]).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use chat::ids::UserId;
    use uuid::Uuid;

    use super::*;

    const SPAM: &str = "Earn 500 a day from home! Write to me: t.me/xyz";

    fn user(name: &str) -> Target {
        Target::User(UserId::new(name).unwrap())
    }

    fn group(number: u128) -> Target {
        Target::Group(GroupId(Uuid::from_u128(number)))
    }

    fn send(texts: &mut RecentTexts, to: &Target, text: &str) -> Vec<NotableMessage> {
        send_at(texts, 0, to, text)
    }

    fn send_at(texts: &mut RecentTexts, now_ms: u64, to: &Target, text: &str) -> Vec<NotableMessage> {
        texts.inspect(now_ms, to, &Body::Text { text: text.to_owned() }, &Mentions::default());
        texts.take()
    }

    #[test]
    fn the_same_text_in_another_conversation_is_told_with_where_it_was_first() {
        let mut texts = RecentTexts::default();
        assert_eq!(send(&mut texts, &user("ann"), SPAM), []);
        assert_eq!(send(&mut texts, &user("ann"), SPAM), [], "the same conversation");
        let notable = send(&mut texts, &user("ben"), "earn 900 a day, from HOME... write to me: t.me/xyz \u{1f600}");
        let (to, counts): (Vec<_>, Vec<_>) = notable.iter().map(|message| (message.to.clone(), message.count)).unzip();
        assert_eq!((to, counts), (vec![user("ann"), user("ben")], vec![0, 1]));
        assert!(
            notable.iter().all(|message| message.letters.as_deref() == Some("earnadayfromhomewritetometmexyz")),
            "{notable:?}"
        );
        assert_eq!(send(&mut texts, &group(1), SPAM).len(), 1);
        for text in ["ok, see you", "Something else that is long enough to be told apart"] {
            assert_eq!(send(&mut texts, &user("ann"), text), []);
            assert_eq!(send(&mut texts, &group(1), text).is_empty(), text.len() < 20);
        }
    }

    #[test]
    fn the_same_answer_to_many_who_wrote_first_is_no_flood() {
        let mut texts = RecentTexts::default();
        let greeting = "Hello, my name is Ann. How can I help you today?";
        let customer = |number: usize| UserId::new(format!("customer-{number}")).unwrap();
        for number in 0..600 {
            texts.record_sender(&customer(number));
            assert_eq!(send(&mut texts, &Target::User(customer(number)), greeting), []);
        }
        assert_eq!(texts.heard.len(), HEARD_USERS);
        assert_eq!(send(&mut texts, &user("ben"), greeting), []);
        assert_eq!(send(&mut texts, &user("carl"), greeting).len(), 2, "they did not ask");
    }

    #[test]
    fn messages_that_turn_out_to_be_answers_hide_no_spam() {
        let mut texts = RecentTexts::default();
        for number in 0..2 * REPORTED_CONVERSATIONS {
            let friend = UserId::new(format!("friend-{number}")).unwrap();
            send(&mut texts, &Target::User(friend.clone()), SPAM);
            texts.record_sender(&friend);
        }
        assert_eq!(send(&mut texts, &user("stranger"), SPAM).len(), 1);
    }

    #[test]
    fn each_conversation_is_told_once_in_ten_minutes_and_not_without_end() {
        let mut texts = RecentTexts::default();
        let mut reported = |now_ms, number| send_at(&mut texts, now_ms, &group(number), SPAM).len();
        assert_eq!([1, 2, 1, 2, 3, 1, 3].map(|number| reported(5, number)), [0, 2, 0, 0, 1, 0, 0]);
        assert_eq!((4..200).map(|number| reported(5, number)).sum::<usize>(), REPORTED_CONVERSATIONS - 3);
        assert_eq!([1, 1, 2].map(|number| reported(5 + REPEAT_WINDOW_MS, number)), [0, 0, 2]);
    }

    #[test]
    fn letters_are_what_is_left_of_a_text() {
        let read = |text: &str| letters(text, &mut [0; TEXT_BYTES]).to_owned();
        assert_eq!(read("Éva, 3 Äpfel\u{200b}: ¡Sí! 恭喜 发财 2027"), "évaäpfelsí恭喜发财");
        // A character that does not fit is left out.
        assert_eq!(read(&format!("{}财", "a".repeat(TEXT_BYTES - 1))), "a".repeat(TEXT_BYTES - 1));
    }

    #[test]
    fn who_writes_many_texts_fills_no_memory() {
        let mut texts = RecentTexts::default();
        let word = |n: u8| String::from_utf8(vec![b'a' + n; 2 * TEXT_BYTES]).unwrap();
        (0..26).for_each(|n| assert_eq!(send(&mut texts, &user("ann"), &word(n)), []));
        assert_eq!(texts.recent.len(), RECENT_TEXTS);
        assert_eq!(send(&mut texts, &user("ben"), &word(0)), [], "forgotten");
        assert_eq!(send(&mut texts, &user("ben"), &word(25)).len(), 2);
    }

    #[test]
    fn many_names_and_a_link_as_the_first_word_in_a_group_are_told() {
        let mut texts = RecentTexts::default();
        let Target::Group(id) = group(1) else { unreachable!() };
        texts.joined(id);
        let link = "see https://example.com";
        assert!(send(&mut texts, &group(2), link).is_empty());
        assert!(send(&mut texts, &group(1), link)[0].media);
        assert!(send(&mut texts, &group(1), link).is_empty(), "the first one only");
        let users = (0..MENTIONS_MIN).map(|n| UserId::new(format!("u{n}")).unwrap()).collect();
        let mentions = Mentions { users, ..Mentions::default() };
        assert!(texts.inspect(0, &group(1), &Body::Text { text: "hey".to_owned() }, &mentions));
        assert_eq!(texts.take()[0].mentions, MENTIONS_MIN as u64);
    }
}
