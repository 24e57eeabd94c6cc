//! The users of a source, and the ids that they get here. The ids are written to a file that the operator can edit, and
//! the next conversion reads it: a user who was renamed at the source keeps the account.

use std::collections::{BTreeMap, HashSet};

use chat::ids::UserId;
use chat::user::AccountKind;
use node_interchange::{UserLine, user_id_from};

use super::omissions::one_line;

const HEADING: &str = "\
# Each line has a user's id at the source, and the id that the user gets in Campanile.
# If somebody else may have that id, the import stops and asks.
# To change an id, edit this file and convert again, before the first import.
";

#[derive(Debug, Default)]
pub(crate) struct SourcePeople {
    /// The ids of an earlier conversion, by [`key`].
    earlier: BTreeMap<String, String>,
    /// The ids of `earlier` and `users`, in lower case.
    taken: HashSet<String>,
    users: BTreeMap<String, UserLine>,
}

impl SourcePeople {
    /// Reads the result of [`Self::to_text`]. The error names the line.
    pub(crate) fn from_text(text: &str) -> Result<Self, String> {
        let mut people = Self::default();
        for (at, line) in text.lines().enumerate() {
            let words: Vec<&str> = line.split('#').next().unwrap_or_default().split_whitespace().collect();
            let problem = |problem: &str| format!("line {}: {problem}", at + 1);
            match words[..] {
                [] => {}
                [source_id, user] => {
                    UserId::new(user).map_err(|error| problem(&error.to_string()))?;
                    let is_new_source_id = people.earlier.insert(source_id.to_owned(), user.to_owned()).is_none();
                    if !is_new_source_id || !people.taken.insert(user.to_lowercase()) {
                        return Err(problem("an earlier line has one of these ids"));
                    }
                }
                _ => return Err(problem("it must have two ids")),
            }
        }
        Ok(people)
    }

    /// Users that only an earlier export had are kept: their accounts exist.
    pub(crate) fn to_text(&self) -> String {
        let present = self.users.values().map(|line| {
            format!("{}\t{}\t# {}\n", key(&line.id), line.user.as_deref().unwrap_or_default(), one_line(&line.name))
        });
        let absent = self.earlier.iter().map(|(source_id, user)| format!("{source_id}\t{user}\n"));
        [HEADING.to_owned()].into_iter().chain(present).chain(absent).collect()
    }

    /// Adds a user with an id that is as near to `wish` as possible. A user who is known stays as is.
    pub(crate) fn add(&mut self, line: UserLine, wish: &str) {
        if self.users.contains_key(&line.id) {
            return;
        }
        let user = self.earlier.remove(&key(&line.id)).unwrap_or_else(|| self.free_id(wish, &line.id));
        self.users.insert(line.id.clone(), UserLine { user: Some(user), ..line });
    }

    fn free_id(&mut self, wish: &str, source_id: &str) -> String {
        let wished = user_id_from(if wish.trim().is_empty() { source_id } else { wish }).to_string();
        // The ending does not depend on other users, so that it is the same for a later export.
        let mut ending = source_id.bytes().fold(0_u32, |sum, byte| sum.wrapping_mul(31).wrapping_add(byte.into()));
        let mut id = wished.clone();
        while !self.taken.insert(id.to_lowercase()) {
            id = format!("{wished:.50}-{ending:08x}");
            ending = ending.wrapping_add(1);
        }
        id
    }

    pub(crate) fn rename(&mut self, source_id: &str, name: &str) {
        if let Some(line) = self.users.get_mut(source_id) {
            name.clone_into(&mut line.name);
        }
    }

    pub(super) fn limit(&mut self, source_id: &str) {
        self.users.entry(source_id.to_owned()).and_modify(|line| line.kind = AccountKind::Limited);
    }

    pub(super) fn deactivate(&mut self, source_id: &str) {
        self.users.entry(source_id.to_owned()).and_modify(|line| line.deactivated = true);
    }

    pub(super) fn is_guest(&self, source_id: &str) -> bool {
        self.get(source_id).is_some_and(|line| line.kind == AccountKind::Limited)
    }

    pub(crate) fn get(&self, source_id: &str) -> Option<&UserLine> {
        self.users.get(source_id)
    }

    pub(crate) fn user_id(&self, source_id: &str) -> Option<&str> {
        self.get(source_id)?.user.as_deref()
    }

    pub(crate) fn is_active(&self, source_id: &str) -> bool {
        self.get(source_id).is_some_and(|line| !line.deactivated)
    }

    pub(crate) fn name<'a>(&'a self, source_id: &'a str) -> &'a str {
        self.get(source_id).map(|line| line.name.as_str()).filter(|name| !name.is_empty()).unwrap_or(source_id)
    }

    /// Stands for a group without a name in the report.
    pub(crate) fn names<'a>(&self, source_ids: impl Iterator<Item = &'a String>) -> String {
        source_ids.take(8).map(|id| self.name(id)).collect::<Vec<_>>().join(", ")
    }

    pub(crate) fn lines(&self) -> impl Iterator<Item = &UserLine> {
        self.users.values()
    }
}

/// A source's id as one word of the file. Different ids have different keys.
fn key(source_id: &str) -> String {
    let sign = |byte: u8| match byte {
        b'!'..=b'~' if byte != b'#' && byte != b'%' => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    if source_id.is_empty() { "%".to_owned() } else { source_id.bytes().map(sign).collect() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(people: &mut SourcePeople, id: &str, wish: &str) -> String {
        people.add(UserLine { id: id.to_owned(), name: format!("{wish}\nU9 root"), ..UserLine::default() }, wish);
        people.user_id(id).unwrap().to_owned()
    }

    #[test]
    fn each_user_gets_a_valid_id_of_their_own_and_keeps_it() {
        let mut people = SourcePeople::default();
        assert_eq!(add(&mut people, "U1", "anna"), "anna");
        assert_eq!(add(&mut people, "U2", "Anna"), "Anna-00000a7d");
        let mended = add(&mut people, "U #3", "jörg müller");
        assert!(UserId::new(&mended).is_ok(), "{mended}");

        let mut later = SourcePeople::from_text(&people.to_text()).unwrap();
        assert_ne!(add(&mut later, "U0", "anna"), "anna", "the id stays with the user who had it");
        assert_eq!(add(&mut later, "U #3", "renamed"), mended);
        assert_eq!(add(&mut later, "U9", "nina"), "nina");
        assert!(later.to_text().contains("\nU1\tanna\n"));
    }

    #[test]
    fn a_mistake_in_the_file_has_its_line() {
        let problem = |text| SourcePeople::from_text(text).unwrap_err();
        assert_eq!(problem("U1 anna\r\n\r\nU2 Anna"), "line 3: an earlier line has one of these ids");
        assert_eq!(problem("U1 Anna Schmidt"), "line 1: it must have two ids");
        assert!(problem("U1 anna@example.org").starts_with("line 1: a user id has the character '@'"));
    }
}
