//! Collects the lines of a folder in parts, each of one conversation and in its order. A group's members are held back
//! until all lines are read, so that its history comes before their first message.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::convert::Infallible;
use std::ops::Bound::{Excluded, Included};

use chat::app::deleted_user;
use chat::body::for_each_file;
use chat::ids::{ClientMsgId, ConversationId, GroupId, UserId};
use chat::wire::{Attachment, Body};
use node_control::imports::PartLine;
use node_interchange::{CheckedFile, CheckedGroup, CheckedLine, CheckedMembership, CheckedMessage, CheckedReaction};
use uuid::Uuid;

/// Estimated bytes of a part that is sent, and of all parts that wait for more lines.
const PART_BYTES: usize = 512 * 1024;
const WAITING_BYTES: usize = 24 * 1024 * 1024;
/// Upper bounds of the JSON of a line without its texts, and of a user in it.
const LINE_BYTES: usize = 512;
const USER_BYTES: usize = 128;
/// Users in one line of a reaction.
const REACTION_USERS: usize = 2_000;

/// Consecutive lines of one conversation.
#[derive(Debug)]
pub(super) struct CollectedPart {
    pub(super) conversation: ConversationId,
    pub(super) lines: Vec<PartLine>,
    /// The files of its messages.
    pub(super) files: Vec<(ClientMsgId, CheckedFile)>,
    bytes: usize,
}

struct HeldGroup {
    group: Box<CheckedGroup>,
    /// A part has the line that creates it.
    is_begun: bool,
    memberships: Vec<CheckedMembership>,
    /// The members who joined later, by the time from which they read.
    late: BTreeMap<u64, Vec<UserId>>,
    /// The time of the last message so far, or 0.
    last_ms: u64,
}

pub(super) struct PartCollector {
    /// An id that no account has.
    no_account: UserId,
    /// People whose account has another id than the folder says.
    renamed: HashMap<UserId, UserId>,
    /// The accounts that can become owners.
    active: HashSet<UserId>,
    groups: BTreeMap<GroupId, HeldGroup>,
    files: HashMap<Uuid, CheckedFile>,
    waiting: BTreeMap<ConversationId, CollectedPart>,
    waiting_bytes: usize,
    ready: VecDeque<CollectedPart>,
}

impl PartCollector {
    pub(super) fn new(random: Uuid) -> Self {
        Self {
            no_account: UserId::new(random.simple().to_string()).expect("it has 32 letters and digits"),
            renamed: HashMap::new(),
            active: HashSet::new(),
            groups: BTreeMap::new(),
            files: HashMap::new(),
            waiting: BTreeMap::new(),
            waiting_bytes: 0,
            ready: VecDeque::new(),
        }
    }

    /// The node leaves out the lines of a user without an account. The id in the folder may be that of another person's.
    pub(super) fn leave_out(&mut self, in_folder: UserId) {
        self.renamed.insert(in_folder, self.no_account.clone());
    }

    pub(super) fn rename(&mut self, in_folder: UserId, account: UserId) {
        if in_folder != account {
            self.renamed.insert(in_folder, account);
        }
    }

    /// Notes an account that can become an owner: it is active, and neither a guest nor a webhook.
    pub(super) fn add_active(&mut self, account: UserId) {
        self.active.insert(account);
    }

    /// Adds a line that is not a user.
    pub(super) fn add(&mut self, mut line: CheckedLine) {
        if !self.renamed.is_empty() {
            rename_users(&mut line, &self.renamed);
        }
        match line {
            CheckedLine::User(_) => {}
            CheckedLine::File(file) => drop(self.files.insert(file.id, file)),
            CheckedLine::Group(group) => {
                let held =
                    HeldGroup { group, is_begun: false, memberships: Vec::new(), late: BTreeMap::new(), last_ms: 0 };
                self.groups.insert(held.group.group, held);
            }
            CheckedLine::Membership(membership) => self.add_membership(membership),
            CheckedLine::Message(message) => self.add_message(message),
            CheckedLine::Reaction(mut reaction) => {
                for users in std::mem::take(&mut reaction.users).chunks(REACTION_USERS) {
                    let line = PartLine::Reaction(CheckedReaction { users: users.to_vec(), ..reaction.clone() });
                    self.push(reaction.conversation.clone(), line, users.len() * USER_BYTES, Vec::new());
                }
            }
        }
    }

    fn add_membership(&mut self, membership: CheckedMembership) {
        let CheckedMembership { group, reads_from_ms, .. } = membership;
        let Some(held) = self.groups.get_mut(&group) else { return };
        let user = membership.user.clone();
        held.memberships.push(membership);
        if reads_from_ms == 0 {
            return;
        }
        held.late.entry(reads_from_ms).or_default().push(user.clone());
        // The member's place among the messages so far may have passed.
        if held.is_begun {
            self.push(group.into(), PartLine::JoinsLater { user, reads_from_ms }, USER_BYTES, Vec::new());
        }
    }

    /// Marks the place of the members who may read a message of this time, but not the last one. Where times go back, a
    /// member gets several places, and the last one counts.
    fn place_late_members(&mut self, id: GroupId, next_ms: u64) {
        let Some(held) = self.groups.get(&id).filter(|held| held.last_ms < next_ms) else { return };
        let late = held.late.range((Excluded(held.last_ms), Included(next_ms)));
        let mut lines = Vec::new();
        for (&reads_from_ms, users) in late {
            lines.extend(users.iter().map(|user| PartLine::JoinsLater { user: user.clone(), reads_from_ms }));
        }
        for line in lines {
            self.push(id.into(), line, USER_BYTES, Vec::new());
        }
    }

    fn add_message(&mut self, mut message: Box<CheckedMessage>) {
        message.mentions.users.retain(|user| *user != self.no_account);
        message.forwarded_from.take_if(|user| *user == self.no_account);
        let conversation = message.conversation.clone();
        if let ConversationId::Group(group) = conversation {
            self.begin_group(group, Some(message.time_ms));
            self.place_late_members(group, message.time_ms);
            if let Some(held) = self.groups.get_mut(&group) {
                held.last_ms = message.time_ms;
            }
        }
        let id = message.id;
        let mut files = Vec::new();
        let list = &mut |attachment: &mut Attachment| {
            let ids = [Some(&attachment.file), attachment.thumbnail.as_ref()].into_iter().flatten();
            let known = ids.filter_map(|file| self.files.get(&file.parse::<Uuid>().ok()?));
            files.extend(known.map(|file| (id, file.clone())));
            Ok::<(), Infallible>(())
        };
        let Ok(()) = for_each_file(&mut message.body, list);
        let body_bytes = match &message.body {
            Body::Text { text } => 2 * text.len(),
            other => json_len(other),
        };
        let votes = message.poll_result.as_ref().map_or(0, |result| result.votes.len());
        let users = message.mentions.users.len() + message.only_to.len() + votes + files.len();
        self.push(conversation, PartLine::Message(message), body_bytes + users * USER_BYTES, files);
    }

    /// A group without a time of its own is as old as its first message.
    fn begin_group(&mut self, id: GroupId, first_ms: Option<u64>) {
        let Some(held) = self.groups.get_mut(&id).filter(|held| !held.is_begun) else { return };
        held.is_begun = true;
        held.group.created_ms = held.group.created_ms.or(first_ms);
        let group = held.group.clone();
        let bytes = json_len(&group);
        self.push(id.into(), PartLine::Group(group), bytes, Vec::new());
    }

    fn push(
        &mut self,
        conversation: ConversationId,
        line: PartLine,
        bytes: usize,
        files: Vec<(ClientMsgId, CheckedFile)>,
    ) {
        let part = self.waiting.entry(conversation.clone()).or_insert_with_key(|conversation| CollectedPart {
            conversation: conversation.clone(),
            lines: Vec::new(),
            files: Vec::new(),
            bytes: 0,
        });
        part.lines.push(line);
        part.files.extend(files);
        part.bytes += LINE_BYTES + bytes;
        self.waiting_bytes += LINE_BYTES + bytes;
        if part.bytes >= PART_BYTES {
            self.release(&conversation);
        } else if self.waiting_bytes >= WAITING_BYTES {
            self.release_from(self.waiting_bytes / self.waiting.len());
        }
    }

    fn release(&mut self, conversation: &ConversationId) {
        if let Some(part) = self.waiting.remove(conversation) {
            self.waiting_bytes -= part.bytes;
            self.ready.push_back(part);
        }
    }

    /// Releases the parts of at least this size.
    fn release_from(&mut self, bytes: usize) {
        let large = self.waiting.values().filter(|part| part.bytes >= bytes);
        let conversations: Vec<ConversationId> = large.map(|part| part.conversation.clone()).collect();
        conversations.iter().for_each(|conversation| self.release(conversation));
    }

    /// Adds the members after the last line, and releases all parts.
    pub(super) fn finish(&mut self) {
        let ids: Vec<GroupId> = self.groups.keys().copied().collect();
        for id in ids {
            self.begin_group(id, None);
            self.place_late_members(id, u64::MAX);
            let Some(HeldGroup { mut group, mut memberships, .. }) = self.groups.remove(&id) else { continue };
            group.default_owner.get_or_insert_with(|| self.default_owner(group.created_by.as_ref(), &memberships));
            // The number of admins is limited, and the owner must be among them.
            memberships.sort_by_key(|membership| Reverse(membership.role));
            for membership in memberships {
                self.push(id.into(), PartLine::Membership(membership), USER_BYTES, Vec::new());
            }
            let bytes = json_len(&group);
            self.push(id.into(), PartLine::Open(group), bytes, Vec::new());
        }
        self.release_from(0);
    }

    /// Of the active members: the creator, or else the first admin, or else the first by id.
    fn default_owner(&self, creator: Option<&UserId>, memberships: &[CheckedMembership]) -> UserId {
        let active =
            memberships.iter().filter(|member| member.banned_until_ms == 0 && self.active.contains(&member.user));
        let first = active.map(|member| (creator != Some(&member.user), Reverse(member.role), &member.user)).min();
        first.map_or_else(deleted_user, |(_, _, user)| user.clone())
    }

    /// The next part to send. Those of one conversation come in their order.
    pub(super) fn next_part(&mut self) -> Option<CollectedPart> {
        self.ready.pop_front()
    }
}

fn json_len(value: &impl serde::Serialize) -> usize {
    serde_json::to_vec(value).map_or(0, |json| json.len())
}

fn rename_users(line: &mut CheckedLine, renamed: &HashMap<UserId, UserId>) {
    let account = |user: &UserId| renamed.get(user).unwrap_or(user).clone();
    let rename_parties = |conversation: &mut ConversationId| {
        if let ConversationId::Private(one, other) = conversation {
            *conversation = ConversationId::private(account(one), account(other));
        }
    };
    let mut users: Vec<&mut UserId> = Vec::new();
    match line {
        CheckedLine::User(_) | CheckedLine::File(_) => {}
        CheckedLine::Group(group) => {
            let CheckedGroup { created_by, picture_by, settings, .. } = &mut **group;
            users.extend(created_by);
            users.extend(picture_by);
            for set in settings.permissions.values_mut() {
                set.users = set.users.iter().map(account).collect();
            }
        }
        CheckedLine::Membership(membership) => users.push(&mut membership.user),
        CheckedLine::Message(message) => {
            let CheckedMessage { conversation, from, mentions, forwarded_from, only_to, poll_result, .. } =
                &mut **message;
            rename_parties(conversation);
            users.push(from);
            users.extend(mentions.users.iter_mut().chain(forwarded_from).chain(only_to));
            users.extend(poll_result.iter_mut().flat_map(|result| &mut result.votes).map(|vote| &mut vote.user));
        }
        CheckedLine::Reaction(reaction) => {
            rename_parties(&mut reaction.conversation);
            users.extend(&mut reaction.users);
        }
    }
    for user in users {
        *user = account(user);
    }
}

#[cfg(test)]
mod tests {
    use chat::group::{GroupKind, GroupSettings, Role};
    use chat::wire::Mentions;

    use super::*;

    const GROUP: GroupId = GroupId(Uuid::from_u128(1));

    fn user(name: &str) -> UserId {
        UserId::new(name).unwrap()
    }

    fn message(conversation: &ConversationId, from: &str, number: u64) -> CheckedLine {
        CheckedLine::Message(Box::new(CheckedMessage {
            conversation: conversation.clone(),
            id: ClientMsgId(Uuid::from_u128(number.into())),
            from: user(from),
            time_ms: 1_000 + number,
            body: Body::Text { text: "hello".to_owned() },
            edited_ms: None,
            thread: None,
            reply_to: None,
            mentions: Mentions::default(),
            pinned: false,
            forwarded_from: None,
            only_to: Vec::new(),
            expires_ms: None,
            poll_result: None,
            metadata: None,
        }))
    }

    fn membership(name: &str, role: Role, reads_from_ms: u64) -> CheckedMembership {
        CheckedMembership {
            group: GROUP,
            user: user(name),
            role,
            nickname: None,
            muted_until_ms: 0,
            banned_until_ms: 0,
            reads_from_ms,
        }
    }

    fn collector_with_group() -> PartCollector {
        let mut collector = PartCollector::new(Uuid::nil());
        let settings = GroupSettings::new(GroupKind::Work);
        let name = "Team".to_owned();
        let line = CheckedGroup {
            group: GROUP,
            name,
            created_ms: None,
            created_by: None,
            picture_by: None,
            default_owner: None,
            findable: false,
            settings,
        };
        collector.add(CheckedLine::Group(Box::new(line)));
        collector
    }

    fn describe(line: &PartLine) -> String {
        match line {
            PartLine::Group(group) => format!("group {:?}", group.created_ms),
            PartLine::Message(message) => message.time_ms.to_string(),
            PartLine::JoinsLater { .. } => "joins".to_owned(),
            PartLine::Membership(membership) => membership.user.to_string(),
            PartLine::Reaction(_) | PartLine::Open(_) => "open".to_owned(),
        }
    }

    #[test]
    fn a_member_joins_behind_the_last_message_that_is_too_old() {
        // The time from which Bob reads, the number of messages before his line, and the lines.
        for (reads_from_ms, before, expected) in [
            (1_001, 0, "joins 1001 1004 1002 1006"),
            (1_002, 0, "1001 joins 1004 1002 1006"),
            (1_004, 0, "1001 joins 1004 1002 joins 1006"),
            (u64::MAX, 0, "1001 1004 1002 1006 joins"),
            (1_001, 3, "1001 1004 1002 joins 1006"),
            (1_002, 3, "1001 1004 1002 joins 1006"),
        ] {
            let mut collector = collector_with_group();
            let mut lines = Vec::from([1, 4, 2, 6].map(|number| message(&GROUP.into(), "ann", number)));
            lines.insert(before, CheckedLine::Membership(membership("bob", Role::Member, reads_from_ms)));
            lines.into_iter().for_each(|line| collector.add(line));
            collector.finish();
            let lines: Vec<String> = collector.next_part().unwrap().lines.iter().map(describe).collect();
            assert_eq!(lines.join(" "), format!("group Some(1001) {expected} bob open"));
        }
    }

    #[test]
    fn a_group_comes_before_its_messages_and_its_members_after_them() {
        let mut collector = collector_with_group();
        for (name, role) in [("bob", Role::Member), ("alice", Role::Owner)] {
            collector.add(CheckedLine::Membership(membership(name, role, 0)));
        }
        (0..3_000).for_each(|number| collector.add(message(&GROUP.into(), "bob", number)));
        collector.finish();

        let parts: Vec<CollectedPart> = std::iter::from_fn(|| collector.next_part()).collect();
        assert!(parts.len() > 1 && parts.iter().all(|part| json_len(&part.lines) <= part.bytes));
        let lines: Vec<String> = parts.iter().flat_map(|part| &part.lines).map(describe).collect();
        let mut expected = vec!["group Some(1000)".to_owned()];
        expected.extend((1_000..4_000).map(|time_ms: u64| time_ms.to_string()));
        expected.extend(["alice", "bob", "open"].map(str::to_owned));
        assert_eq!(lines, expected);
    }

    #[test]
    fn no_deactivated_member_becomes_the_owner() {
        let members = [("ann", Role::Member), ("bob", Role::Admin), ("zoe", Role::Member)]
            .map(|(name, role)| membership(name, role, 0));
        let creator = user("zoe");
        let mut collector = PartCollector::new(Uuid::nil());
        assert_eq!(collector.default_owner(Some(&creator), &members), deleted_user());
        for name in ["ann", "bob", "zoe"] {
            collector.add_active(user(name));
            assert_eq!(collector.default_owner(Some(&creator), &members), user(name));
        }
    }

    #[test]
    fn many_conversations_do_not_fill_the_memory() {
        let mut collector = PartCollector::new(Uuid::nil());
        let mut sent = 0;
        for number in 0..60_000 {
            let talk = ConversationId::private(user("alice"), user(&format!("u{}", number % 500)));
            collector.add(message(&talk, "alice", number));
            sent += std::iter::from_fn(|| collector.next_part()).map(|part| part.lines.len()).sum::<usize>();
            assert!(collector.waiting_bytes < WAITING_BYTES);
        }
        assert!(sent > 0);
    }

    #[test]
    fn a_renamed_person_keeps_the_private_conversation() {
        let mut collector = PartCollector::new(Uuid::nil());
        collector.rename(user("zoe"), user("ann"));
        collector.add(message(&ConversationId::private(user("bob"), user("zoe")), "zoe", 1));
        collector.finish();
        let part = collector.next_part().unwrap();
        assert_eq!(part.conversation, ConversationId::private(user("ann"), user("bob")));
        assert!(matches!(&part.lines[..], [PartLine::Message(message)] if message.from == user("ann")));
    }
}
