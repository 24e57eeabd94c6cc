//! The names of an app's users in one shard, and the search in them. It is pure: [`super`] reads the names.

use std::collections::{BTreeSet, HashMap};

use chat::ids::UserId;
use node_base::fold;
use serde::{Deserialize, Serialize};

/// A search for users by the beginnings of words in their names, by id or by mail address. An empty text lists colleagues. Sent between nodes: new
/// fields need a new message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SearchQuery {
    pub(crate) text: String,
    pub(crate) scope: SearchScope,
    pub(crate) limit: usize,
}

/// The users who can be found. The order of variants is the format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum SearchScope {
    /// For the app's office: everybody, also by parts of mail addresses.
    Staff,
    /// For users of an app with a directory: everybody who can log in. A mail address has to be complete.
    Directory,
    /// For users of other apps: these users. Everybody is found by a complete id.
    Known(BTreeSet<UserId>),
    /// Everybody who has one of these mail addresses, which are in small letters. A result has its address as its name.
    Addresses(BTreeSet<String>),
    /// Everybody who gets mail in the same mailbox as this address, which is in small letters.
    Mailbox(String),
}

/// The name and the domain of an address. Mail servers deliver `name+anything` to `name`.
pub(super) fn mailbox(address: &str) -> Option<(&str, &str)> {
    let (name, domain) = address.rsplit_once('@')?;
    Some((name.split('+').next()?, domain))
}

/// How well a user fits. The best comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Match {
    /// The text is the user's whole id, mail address or name.
    Whole,
    /// The name begins with the text.
    Beginning,
    Words,
}

/// A user who was found. The order is that of the results.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct FoundUser {
    pub(crate) fit: Match,
    /// In small letters.
    pub(crate) name: String,
    pub(crate) user: UserId,
}

/// A user, as the search knows one.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct SearchedUser {
    /// In small letters.
    name: Box<str>,
    /// See [`fold::indexed`].
    words: Box<str>,
    /// In small letters. Empty if the user has none.
    mail_address: Box<str>,
    /// The user can log in.
    is_active: bool,
    /// It is no client and no visitor.
    pub(super) is_colleague: bool,
}

impl SearchedUser {
    pub(super) fn new(user: &UserId, name: &str, mail_address: &str, is_active: bool) -> Self {
        Self {
            name: name.trim().to_lowercase().into(),
            words: fold::indexed(name, user.as_str()).into(),
            mail_address: mail_address.to_lowercase().into(),
            is_active,
            is_colleague: true,
        }
    }
}

/// The users of one shard.
#[derive(Default)]
pub(super) struct ShardNames(HashMap<UserId, SearchedUser>);

impl ShardNames {
    pub(super) fn retain(&mut self, is_kept: impl Fn(&UserId) -> bool) {
        self.0.retain(|user, _| is_kept(user));
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Replaces a user's entry. Without one, the user does not exist any more.
    pub(super) fn set(&mut self, user: UserId, entry: Option<SearchedUser>) {
        match entry {
            Some(entry) => drop(self.0.insert(user, entry)),
            None => drop(self.0.remove(&user)),
        }
    }

    /// The best matches, at most one more than the limit.
    pub(super) fn find(&self, query: &SearchQuery) -> Vec<FoundUser> {
        let text = query.text.trim().to_lowercase();
        let spellings = fold::words(&text);
        let matches = self.0.iter().filter_map(|(user, entry)| {
            if let SearchScope::Addresses(addresses) = &query.scope {
                return addresses.contains(&*entry.mail_address).then_some((Match::Whole, &*entry.mail_address, user));
            }
            if let SearchScope::Mailbox(address) = &query.scope {
                let is_meant = mailbox(&entry.mail_address) == mailbox(address);
                return is_meant.then_some((Match::Whole, &*entry.mail_address, user));
            }
            let fit = fit(&text, &spellings, &query.scope, user, entry)?;
            Some((fit, &*entry.name, user))
        });
        let mut found: Vec<_> = matches.collect();
        let wanted = query.limit.saturating_add(1);
        if found.len() > wanted {
            found.select_nth_unstable(wanted - 1);
            found.truncate(wanted);
        }
        found.sort_unstable();
        found
            .into_iter()
            .map(|(fit, name, user)| FoundUser { fit, name: name.to_owned(), user: user.clone() })
            .collect()
    }
}

fn fit(
    text: &str,
    spellings: &[Vec<String>],
    scope: &SearchScope,
    user: &UserId,
    entry: &SearchedUser,
) -> Option<Match> {
    let is_staff = *scope == SearchScope::Staff;
    if !entry.is_active && !is_staff {
        return None;
    }
    if user.as_str().eq_ignore_ascii_case(text) {
        return Some(Match::Whole);
    }
    if matches!(scope, SearchScope::Known(users) if !users.contains(user)) {
        return None;
    }
    if text.is_empty() {
        let is_listed = is_staff || entry.is_colleague || matches!(scope, SearchScope::Known(_));
        // Those who have a name and can log in come first.
        return is_listed.then_some(if entry.name.is_empty() || !entry.is_active {
            Match::Words
        } else {
            Match::Beginning
        });
    }
    if *entry.name == *text || *entry.mail_address == *text {
        return Some(Match::Whole);
    }
    let is_found =
        |word: &String| begins_word(&entry.words, word) || is_staff && begins_word(&entry.mail_address, word);
    let words = spellings.iter().find(|words| words.iter().all(is_found))?;
    let first = entry.words.strip_prefix(' ').is_some_and(|known| known.starts_with(&words[0]));
    Some(if first { Match::Beginning } else { Match::Words })
}

pub(super) fn begins_word(text: &str, word: &str) -> bool {
    let is_first = |(at, _): (usize, &str)| at == 0 || !text.as_bytes()[at - 1].is_ascii_alphanumeric();
    text.match_indices(word).any(is_first)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(id: &str) -> UserId {
        UserId::new(id).unwrap()
    }

    fn office() -> ShardNames {
        let mut names = ShardNames::default();
        for (id, name, mail_address, is_active) in [
            ("u-7f3a91", "Jürgen Müller", "j.mueller@example.org", true),
            ("u-2", "Anna Jürgens", "anna@example.org", true),
            ("muller", "", "", true),
            ("u-4", "Mia Müller", "", false),
        ] {
            let user = user(id);
            let entry = SearchedUser::new(&user, name, mail_address, is_active);
            names.set(user, Some(entry));
        }
        names
    }

    fn found(text: &str, scope: SearchScope) -> Vec<String> {
        let query = SearchQuery { text: text.to_owned(), scope, limit: 9 };
        office().find(&query).into_iter().map(|found| found.user.to_string()).collect()
    }

    #[test]
    fn people_are_found_however_their_names_are_written() {
        for text in
            ["jurgen mu", "Müller J", "JÜRGEN", "mueller jue", "J.Mueller@example.org", "U-7F3A91", " jürgen müller "]
        {
            assert_eq!(found(text, SearchScope::Directory).first().map(String::as_str), Some("u-7f3a91"), "{text}");
        }
        assert_eq!(found("jurgen", SearchScope::Directory), ["u-7f3a91", "u-2"], "first names first");
        assert_eq!(found("", SearchScope::Staff), ["u-2", "u-7f3a91", "muller", "u-4"]);
        assert_eq!(found("muller", SearchScope::Staff), ["muller", "u-7f3a91", "u-4"]);
        let schroeder = SearchedUser::new(&user("u-5"), "Schroeder", "", true);
        assert!(fit("schröder", &fold::words("schröder"), &SearchScope::Directory, &user("u-5"), &schroeder).is_some());
        for text in ["urgen", "jurgen x", "?"] {
            assert_eq!(found(text, SearchScope::Staff), [""; 0], "{text}");
        }
    }

    #[test]
    fn users_find_no_mail_addresses_by_guessing_and_strangers_by_their_id_alone() {
        assert_eq!(found("example.org", SearchScope::Directory), [""; 0]);
        assert_eq!(found("example.org", SearchScope::Staff), ["u-2", "u-7f3a91"]);
        let known = || SearchScope::Known([user("u-2")].into());
        assert_eq!(found("jurgen", known()), ["u-2"]);
        assert_eq!(found("u-7f3a91", known()), ["u-7f3a91"]);
        assert_eq!(found("u-4", SearchScope::Directory), [""; 0], "not active");
    }

    #[test]
    fn the_best_matches_are_kept_at_the_limit() {
        let query = SearchQuery { text: "u".to_owned(), scope: SearchScope::Staff, limit: 1 };
        let names = office();
        let all = names.find(&SearchQuery { limit: 9, ..query.clone() });
        assert_eq!(names.find(&query), all[..2]);
    }
}
