//! Repairs users' lists after a restore. The shards of a backup are saved one after the other while list changes are on
//! their way between them. A change may have left its outbox before the other shard was saved, or may have arrived
//! although its cause is missing. The lists are corrected by the conversations' shards, which know the members.

use std::collections::BTreeMap;

use crate::app::is_system;
use crate::command::ListChange;
use crate::ids::{AppId, ConversationId, ShardId, UserId};
use crate::level::since;
use crate::state::record::{ListEntry, Member, Record};
use crate::state::view::View;
use crate::state::{key, query};

/// The number of pairs to read at once.
const PAGE: usize = 1_000;

/// The maximum number of apps to check.
const APPS: usize = 10_000;

/// Returns corrected list entries with their home shards. `views` are the metadata shard and all other shards, in
/// order. Reads all members and all lists.
pub fn find_repairs<V: View>(views: &[V]) -> Result<Vec<(ShardId, ListChange)>, V::Error> {
    let mut repairs = Repairs { views, expected: BTreeMap::new() };
    let Some(meta) = views.first() else { return Ok(Vec::new()) };
    for (app, _) in query::apps(meta, APPS)? {
        for view in views {
            repairs.check_members(view, &app)?;
            repairs.check_lists(view, &app)?;
        }
    }
    let change = |((app, user, conversation), (seq, listed))| ListChange { app, user, conversation, seq, listed };
    let with_home = |change: ListChange| (repairs.home(&change.app, &change.user), change);
    Ok(repairs.expected.iter().map(|(key, value)| with_home(change((key.clone(), *value)))).collect())
}

struct Repairs<'a, V> {
    views: &'a [V],
    expected: BTreeMap<(AppId, UserId, ConversationId), (u64, bool)>,
}

impl<V: View> Repairs<'_, V> {
    fn shards(&self) -> u16 {
        u16::try_from(self.views.len().saturating_sub(1)).unwrap_or(u16::MAX)
    }

    fn home(&self, app: &AppId, user: &UserId) -> ShardId {
        ShardId::of_user(app, user, self.shards())
    }

    fn view(&self, shard: ShardId) -> Option<&V> {
        self.views.get(usize::from(shard.0))
    }

    /// Finds members without the correct list entry.
    fn check_members(&mut self, view: &V, app: &AppId) -> Result<(), V::Error> {
        let prefix = key::all_members(app);
        for_each_record(view, &prefix, |key, value| {
            let Some((conversation, user)) = key::parse_member(key, &prefix) else { return Ok(()) };
            let joined = Member::from_bytes(value).joined;
            let Some(home) = self.view(self.home(app, &user)) else { return Ok(()) };
            let entry = home.get(&key::list_entry(app, &user, &conversation))?;
            let entry = entry.map(|entry| ListEntry::from_bytes(&entry));
            if query::is_live_writer(view, app, &conversation, &user)? {
                let head = head(view, app, &conversation)?;
                if entry.is_none_or(|entry| entry.order.is_some() || entry.seq > head) {
                    self.expected.insert((app.clone(), user, conversation), (head, false));
                }
            } else if !self.is_consistent(view, (app, &conversation, &user), joined, entry)? {
                self.expected.insert((app.clone(), user, conversation), (joined, true));
            }
            Ok(())
        })
    }

    /// Returns true if the entry matches the conversation's shard: the user is a member since the event `joined`, and
    /// the conversation is listed or its next event adds it again.
    fn is_consistent(
        &self,
        view: &V,
        (app, conversation, user): (&AppId, &ConversationId, &UserId),
        joined: u64,
        entry: Option<ListEntry>,
    ) -> Result<bool, V::Error> {
        match entry {
            // The entry has the seq of the same change and is not listed: the conversation left a full list.
            Some(entry) if entry.seq == joined && query::level(view)? < since::LISTS_KEEP_THE_ACTIVE => Ok(true),
            Some(entry) if entry.seq >= joined && entry.seq <= head(view, app, conversation)? => {
                Ok(entry.order.is_some() || query::unlisted(view, app, conversation)?.contains(user))
            }
            // The conversation has had only broadcasts.
            None if is_system(user) => Ok(query::unlisted(view, app, conversation)?.contains(user)),
            _ => Ok(false),
        }
    }

    /// Finds entries of conversations of which the user is not a member, or not yet.
    fn check_lists(&mut self, view: &V, app: &AppId) -> Result<(), V::Error> {
        let prefix = key::all_list_entries(app);
        for_each_record(view, &prefix, |key, value| {
            let Some(user) = key::parse_list_entry(key, &prefix) else { return Ok(()) };
            let ListEntry { conversation, seq, order } = ListEntry::from_bytes(value);
            let Some(conversation_view) = self.view(ShardId::of_conversation(app, &conversation, self.shards())) else {
                return Ok(());
            };
            if query::member(conversation_view, app, &conversation, &user)?.is_some() {
                return Ok(());
            }
            let head = head(conversation_view, app, &conversation)?;
            if order.is_some() || seq > head {
                self.expected.insert((app.clone(), user, conversation), (seq.min(head), false));
            }
            Ok(())
        })
    }
}

fn head<V: View>(view: &V, app: &AppId, conversation: &ConversationId) -> Result<u64, V::Error> {
    Ok(query::conversation(view, app, conversation)?.map_or(0, |conversation| conversation.head))
}

pub(crate) fn for_each_record<V: View>(
    view: &V,
    prefix: &[u8],
    mut visit: impl FnMut(&[u8], &[u8]) -> Result<(), V::Error>,
) -> Result<(), V::Error> {
    let mut after: Option<bytes::Bytes> = None;
    loop {
        let page = view.scan(prefix, after.as_deref(), PAGE)?;
        page.iter().try_for_each(|(key, value)| visit(key, value))?;
        match page.last() {
            Some((last, _)) if page.len() == PAGE => after = Some(last.clone()),
            _ => return Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{ClusterCommand, Command, ConversationCommand};
    use crate::state::memory::MemoryState;
    use crate::state::testing::{Shard, app, create, group, join, ok, send, user};

    /// The metadata shard, and one shard for all other data.
    fn views(shard: &Shard) -> [MemoryState; 2] {
        let mut meta = Shard::default();
        let pem = "key".to_owned();
        meta.one(Command::Cluster(ClusterCommand::RegisterApp { app: app(), token_public_key_pem: pem }));
        [meta.state, shard.state.clone()]
    }

    fn deliver(shard: &mut Shard) {
        let changes = shard.outbox().into_iter().map(|(_, change)| change).collect();
        shard.one(Command::ListChanges { changes });
        shard.one(Command::OutboxDelivered { through: u64::MAX });
    }

    fn repair(shard: &mut Shard) -> usize {
        let entries: Vec<_> = find_repairs(&views(shard)).unwrap().into_iter().map(|(_, entry)| entry).collect();
        let count = entries.len();
        shard.one(Command::ListsRestored { entries });
        assert_eq!(find_repairs(&views(shard)).unwrap(), [], "no repairs remain");
        count
    }

    fn listed(shard: &Shard, name: &str) -> Vec<ConversationId> {
        query::conversations(&shard.state, &app(), &user(name), None, 10).unwrap().items
    }

    #[test]
    fn lists_that_fit_their_conversations_are_left_alone() {
        let mut shard = Shard::default();
        shard.act("owner", &group(1), create("g", &["bob", "eve"]));
        shard.act("bob", &group(1), ConversationCommand::Leave);
        deliver(&mut shard);
        assert_eq!(repair(&mut shard), 0);
    }

    #[test]
    fn what_left_its_outbox_and_did_not_arrive_is_made_up_for() {
        let mut shard = Shard::default();
        shard.act("owner", &group(1), create("g", &["bob", "eve"]));
        deliver(&mut shard);
        shard.act("bob", &group(1), ConversationCommand::Leave);
        shard.act("new", &group(1), join());
        shard.one(Command::OutboxDelivered { through: u64::MAX });
        assert_eq!((listed(&shard, "bob").len(), listed(&shard, "new").len()), (1, 0));
        assert_eq!(repair(&mut shard), 2);
        assert_eq!((listed(&shard, "bob"), listed(&shard, "new")), (vec![], vec![group(1)]));
        assert_eq!(listed(&shard, "eve"), [group(1)]);
    }

    #[test]
    fn what_left_a_full_list_stays_out_if_the_conversation_knows_of_it() {
        let mut shard = Shard::default();
        shard.act("owner", &group(1), create("g", &["bob"]));
        shard.act("owner", &group(2), create("g", &["bob"]));
        deliver(&mut shard);
        for n in [1, 2] {
            assert_eq!(shard.act("bob", &group(n), ConversationCommand::Unlist { head: 1 }), ok(0));
        }
        deliver(&mut shard);
        shard.act("owner", &group(2), send(1, "back to bob's list"));
        assert_eq!(repair(&mut shard), 1, "it was on its way");
        assert_eq!(listed(&shard, "bob"), [group(2)]);
    }

    #[test]
    fn a_live_room_stays_out_of_the_list_of_a_writer_and_can_be_found() {
        let mut shard = Shard::default();
        shard.act("owner", &group(1), create("g", &[]));
        shard.act("owner", &group(1), ConversationCommand::SetLive { rate: Some(20) });
        shard.act("bob", &group(1), send(1, "arrives"));
        deliver(&mut shard);
        shard.act("eve", &group(1), send(1, "is on its way"));
        assert_eq!(repair(&mut shard), 1);
        assert_eq!((listed(&shard, "bob"), listed(&shard, "eve")), (vec![], vec![]));
        assert_eq!(query::known_conversations(&shard.state, &app(), &user("eve")).unwrap(), [group(1)]);
    }

    #[test]
    fn what_arrived_from_behind_the_cut_is_taken_back_and_can_happen_again() {
        let mut shard = Shard::default();
        shard.act("owner", &group(1), create("g", &["bob"]));
        deliver(&mut shard);
        let phantom = |conversation, name: &str, seq, listed| {
            let app = app();
            let user = user(name);
            Command::ListChanges { changes: vec![ListChange { app, user, conversation, seq, listed }] }
        };
        shard.one(phantom(group(1), "new", 50, true));
        shard.one(phantom(group(2), "new", 1, true));
        shard.one(phantom(group(1), "bob", 60, false));
        assert_eq!(repair(&mut shard), 3);
        assert_eq!((listed(&shard, "bob"), listed(&shard, "new")), (vec![group(1)], vec![]));
        shard.act("new", &group(1), join());
        deliver(&mut shard);
        assert_eq!(listed(&shard, "new"), [group(1)], "although its seq is lower than the one taken back");
    }
}
