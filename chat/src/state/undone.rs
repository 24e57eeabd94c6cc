//! Compares two states of a shard for the changes that protect somebody, so that a restore of the earlier one can name
//! them. It covers what the audit logs cannot name: their records of users' acts have no object without consent, and
//! directories, playbooks and logins change the state without a record of an act.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::codec::{self, Kind};
use crate::containment::{Contained, Containment};
use crate::factor::StoredFactors;
use crate::group::{GroupSettings, invite_id};
use crate::ids::{AppId, ConversationId, UserId};
use crate::restore::RestoreLock;
use crate::state::key::{self, Space};
use crate::state::record::{Annotation, Consent, Conversation, Invite, Member, Pair, Record};
use crate::stored::space_of;

/// A change that the later state has.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum UndoneChange {
    /// `text` is a sentence that names `people`.
    InApp {
        app: AppId,
        people: Vec<UserId>,
        text: String,
    },
    Restriction(Contained, Containment),
}

/// A record before and after. `None` if it is absent.
type Versions<'a> = [Option<&'a [u8]>; 2];

/// Takes the rest of a key, and says what has changed.
type Rule = fn(&ShardComparison, &AppId, &[u8], Versions<'_>) -> Option<(Vec<UserId>, String)>;

const RULES: [(Space, Rule); 11] = [
    (Space::Member, member),
    (Space::Ban, ban),
    (Space::Invite, invite),
    (Space::GroupSettings, group_settings),
    (Space::Annotation, recall_or_edit),
    (Space::Pair, pair),
    (Space::Factors, factors),
    (Space::Erasure, erasure),
    (Space::Deactivated, deactivated),
    (Space::LoggedOutDevice, logged_out),
    (Space::Consent, consent),
];

/// Gets all records of the earlier state, and then all of the later one.
#[derive(Default)]
pub struct ShardComparison {
    /// The records that have a rule, until the later state shows them.
    earlier: BTreeMap<Bytes, Bytes>,
    conversations: BTreeMap<(AppId, ConversationId), Conversation>,
    changes: Vec<UndoneChange>,
}

fn is_in(key: &[u8], space: Space) -> bool {
    space_of(key) == Some(space as u8)
}

impl ShardComparison {
    pub fn add_earlier(&mut self, key: &[u8], value: &[u8]) {
        if is_in(key, Space::Conversation) {
            let id = key::app_of(key).zip(key::rest_of(key).and_then(key::conversation_of));
            self.conversations.extend(id.map(|id| (id, Conversation::from_bytes(value))));
        }
        // Reactions and edits would fill the memory.
        let is_needless = is_in(key, Space::Annotation) && Annotation::from_bytes(value).recalled.is_none();
        if !is_needless && (is_in(key, Space::Containment) || RULES.iter().any(|(space, _)| is_in(key, *space))) {
            self.earlier.insert(Bytes::copy_from_slice(key), Bytes::copy_from_slice(value));
        }
    }

    pub fn add_later(&mut self, key: &[u8], value: &[u8]) {
        let earlier = self.earlier.remove(key);
        if earlier.as_deref() != Some(value) {
            self.changes.extend(self.change(key, [earlier.as_deref(), Some(value)]));
        }
    }

    pub fn finish(mut self) -> Vec<UndoneChange> {
        for (key, value) in std::mem::take(&mut self.earlier) {
            self.changes.extend(self.change(&key, [Some(&value[..]), None]));
        }
        self.changes
    }

    fn change(&self, key: &[u8], versions: Versions<'_>) -> Option<UndoneChange> {
        let rest = key::rest_of(key)?;
        if is_in(key, Space::Containment) {
            let what = codec::decode(Kind::State, rest).ok().filter(|what| !RestoreLock::is_record(what))?;
            return Some(UndoneChange::Restriction(what, Containment::from_bytes(versions[1]?)));
        }
        let (_, rule) = RULES.iter().find(|(space, _)| is_in(key, *space))?;
        let app = key::app_of(key)?;
        let (people, text) = rule(self, &app, rest, versions)?;
        Some(UndoneChange::InApp { app, people, text })
    }

    /// Names a group that the earlier state has, by its part of a key.
    fn group(&self, app: &AppId, part: &[u8]) -> Option<String> {
        let id = key::conversation_of(part)?;
        let name = self.conversations.get(&(app.clone(), id.clone()))?.name.as_ref()?;
        Some(format!("group {name:?} ({id})"))
    }
}

fn decode<T: Record>(versions: Versions<'_>) -> [Option<T>; 2] {
    versions.map(|version| version.map(T::from_bytes))
}

fn user_of(part: &[u8]) -> Option<UserId> {
    UserId::new(std::str::from_utf8(part).ok()?).ok()
}

type Found = Option<(Vec<UserId>, String)>;

fn about(user: &[u8], what: &str) -> Found {
    let user = user_of(user)?;
    Some((vec![user.clone()], format!("{user} {what}")))
}

fn member(shard: &ShardComparison, app: &AppId, rest: &[u8], versions: Versions<'_>) -> Found {
    let what = match decode::<Member>(versions) {
        [Some(_), None] => "left or was removed from",
        [Some(old), Some(new)] if new.role < old.role => "lost a role in",
        [Some(old), Some(new)] if new.muted_until_ms > old.muted_until_ms => "was muted in",
        _ => return None,
    };
    let (group, user) = key::split_part(rest)?;
    about(user, &format!("{what} {}", shard.group(app, group)?))
}

fn ban(shard: &ShardComparison, app: &AppId, rest: &[u8], [_, new]: Versions<'_>) -> Found {
    let (group, user) = new.and(key::split_part(rest))?;
    about(user, &format!("was banned from {}", shard.group(app, group)?))
}

fn invite(shard: &ShardComparison, app: &AppId, rest: &[u8], versions: Versions<'_>) -> Found {
    let [Some(_), None] = decode::<Invite>(versions) else { return None };
    let (group, code) = key::split_part(rest)?;
    Some((Vec::new(), format!("the invite {} to {} ended", invite_id(code.try_into().ok()?), shard.group(app, group)?)))
}

fn group_settings(shard: &ShardComparison, app: &AppId, rest: &[u8], versions: Versions<'_>) -> Found {
    let [old, new] = decode::<GroupSettings>(versions);
    let rules = |it: GroupSettings| (it.is_live(), it.join, it.history, it.rights, it.mute_all, it.permissions);
    let new = new?;
    let old = old.unwrap_or_else(|| GroupSettings::new(new.kind));
    let what = match new.dissolved {
        true => "was dissolved",
        false if rules(old) != rules(new) => "had its rules for joining, reading and writing changed",
        false => return None,
    };
    Some((Vec::new(), format!("{} {what}", shard.group(app, rest)?)))
}

fn recall_or_edit(shard: &ShardComparison, app: &AppId, rest: &[u8], versions: Versions<'_>) -> Found {
    let [None, Some(Annotation { recalled, edits, .. })] = decode(versions) else { return None };
    let (part, seq) = key::split_part(rest)?;
    let id = key::conversation_of(part)?;
    let seq = u64::from_be_bytes(seq.try_into().ok()?);
    let head = shard.conversations.get(&(app.clone(), id.clone())).filter(|known| seq <= known.head)?.head;
    let place = shard.group(app, part).unwrap_or_else(|| id.to_string());
    let mut people = match &id {
        ConversationId::Private(one, other) => vec![one.clone(), other.clone()],
        ConversationId::Group(_) => Vec::new(),
    };
    let Some(recall) = recalled else {
        return (edits.last()?.seq > head).then(|| (people, format!("message {seq} in {place} was edited")));
    };
    people.push(recall.by.clone());
    (!recall.expired).then(|| (people, format!("{} recalled message {seq} in {place}", recall.by)))
}

fn pair(_: &ShardComparison, _: &AppId, rest: &[u8], versions: Versions<'_>) -> Found {
    let ConversationId::Private(one, other) = key::conversation_of(rest)? else { return None };
    let [old, new] = decode::<Pair>(versions);
    let blocks = |pair: &Option<Pair>, user| pair.iter().flat_map(|pair| &pair.blocked_by).any(|(by, _)| by == user);
    let are_contacts = |pair: &Option<Pair>| pair.as_ref().is_some_and(|pair| pair.since_ms.is_some());
    let text = match [&one, &other].map(|user| blocks(&new, user) && !blocks(&old, user)) {
        [true, true] => format!("{one} and {other} blocked each other"),
        [true, false] => format!("{one} blocked {other}"),
        [false, true] => format!("{other} blocked {one}"),
        _ if are_contacts(&old) && !are_contacts(&new) => format!("{one} and {other} are no longer contacts"),
        _ => return None,
    };
    Some((vec![one, other], text))
}

fn factors(_: &ShardComparison, _: &AppId, user: &[u8], versions: Versions<'_>) -> Found {
    let [Some(old), Some(new)] = decode::<StoredFactors>(versions) else { return None };
    let has_ended = old.recovery.iter().any(|code| !new.recovery.contains(code));
    has_ended.then(|| about(user, "used or replaced recovery codes"))?
}

fn erasure(_: &ShardComparison, _: &AppId, user: &[u8], versions: Versions<'_>) -> Found {
    match versions {
        [Some(_), None] => about(user, "is no longer to be erased"),
        [None, Some(_)] => about(user, "is to be erased"),
        _ => None,
    }
}

fn deactivated(_: &ShardComparison, _: &AppId, user: &[u8], [_, new]: Versions<'_>) -> Found {
    new.and_then(|_| about(user, "was deactivated"))
}

fn logged_out(_: &ShardComparison, _: &AppId, rest: &[u8], [_, new]: Versions<'_>) -> Found {
    let (user, device) = new.and(key::split_part(rest))?;
    about(user, &format!("lost the device {}", String::from_utf8_lossy(device)))
}

fn consent(_: &ShardComparison, _: &AppId, user: &[u8], versions: Versions<'_>) -> Found {
    let [old, new] = decode::<Consent>(versions).map(Option::unwrap_or_default);
    if new.restricted_ms.is_some() && old.restricted_ms.is_none() {
        return about(user, "restricted the processing of personal data");
    }
    (new.child && !old.child).then(|| about(user, "was marked as a child"))?
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{Command, ConversationCommand, UserCommand};
    use crate::erasure::ErasureStep;
    use crate::event::Role;
    use crate::privacy::{Right, RightCommand};
    use crate::state::View;
    use crate::state::testing::{Shard, app, by, create, group, private, user};

    fn at_home(name: &str, command: UserCommand) -> Command {
        Command::User { app: app(), user: user(name), command }
    }

    fn erase(name: &str) -> Command {
        let command = RightCommand::Ask { id: uuid::Uuid::from_u128(1), right: Right::Deletion, verified: true };
        at_home(name, UserCommand::Right { command })
    }

    fn changes_by(later: Command) -> Vec<String> {
        let mut shard = Shard::default();
        shard.act("ann", &group(1), create("Team", &["bob", "cat"]));
        shard.act("ann", &group(1), ConversationCommand::SetRole { user: user("cat"), role: Role::Admin });
        for name in ["bob", "hal"] {
            shard.one(at_home(name, UserCommand::CreateAccount { password: None }));
        }
        shard.one(erase("hal"));
        let mut comparison = ShardComparison::default();
        let records = |shard: &Shard| shard.state.scan(b"", None, usize::MAX).unwrap();
        records(&shard).iter().for_each(|(key, value)| comparison.add_earlier(key, value));
        shard.one(later);
        records(&shard).iter().for_each(|(key, value)| comparison.add_later(key, value));
        let text = |change| match change {
            UndoneChange::InApp { text, .. } => text.replace(&format!("group \"Team\" ({})", group(1)), "Team"),
            other => format!("{other:?}"),
        };
        comparison.finish().into_iter().map(text).collect()
    }

    #[test]
    fn protective_changes_are_named_and_others_are_not() {
        use ConversationCommand as C;
        let in_group = |command| by("ann", &group(1), command);
        let rows: [(Command, &[&str]); 11] = [
            (in_group(C::Kick { user: user("bob") }), &["bob left or was removed from Team"]),
            (in_group(C::SetRole { user: user("cat"), role: Role::Member }), &["cat lost a role in Team"]),
            (in_group(C::Ban { user: user("eve"), duration_ms: None }), &["eve was banned from Team"]),
            (by("bob", &private("ann", "bob"), C::Block { on: true }), &["bob blocked ann"]),
            (at_home("hal", UserCommand::Erase { step: ErasureStep::Keep }), &["hal is no longer to be erased"]),
            (erase("bob"), &["bob is to be erased"]),
            (at_home("bob", UserCommand::SetActive { active: false }), &["bob was deactivated"]),
            (in_group(C::SetRole { user: user("bob"), role: Role::Admin }), &[]),
            (in_group(C::Invite { users: vec![user("dan")] }), &[]),
            (by("ann", &group(2), create("New", &["bob"])), &[]),
            (Command::Security(RestoreLock::Deletion.lock()), &[]),
        ];
        for (command, expected) in rows {
            assert_eq!(changes_by(command.clone()), expected, "{command:?}");
        }
    }
}
