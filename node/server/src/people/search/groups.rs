//! Finds groups by name. A node keeps the folded names of each shard, with the version of the shard's list. Each search
//! compares that version, so it shows a change as soon as the shard's view does, on whichever node the shard is.

use std::collections::HashMap;
use std::sync::Arc;

use chat::ids::{AppId, GroupId, ShardId};
use chat::limits;
use chat::state::{View, query};
use node_base::fold;
use parking_lot::Mutex;

use super::index::{Match, begins_word};

/// The names of findable groups that this node has read.
#[derive(Default)]
pub(crate) struct GroupNames(Mutex<HashMap<(AppId, ShardId), Arc<ShardGroupNames>>>);

struct ShardGroupNames {
    version: u64,
    groups: Vec<SearchedGroup>,
}

struct SearchedGroup {
    group: GroupId,
    /// In small letters.
    name: Box<str>,
    /// See [`fold::indexed`].
    words: Box<str>,
}

/// A group whose name fits. The order is that of the results.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct GroupMatch {
    fit: Match,
    name: Box<str>,
    pub(crate) group: GroupId,
}

impl GroupNames {
    /// The best matches in one shard, at most `limit`, among the groups that `is_shown`. It blocks on storage.
    pub(crate) fn find<V: View>(
        &self,
        view: &V,
        (app, shard): (&AppId, ShardId),
        text: &str,
        limit: usize,
        is_shown: impl Fn(GroupId) -> bool,
    ) -> Result<Vec<GroupMatch>, V::Error> {
        let names = self.names(view, app, shard)?;
        let text = text.trim().to_lowercase();
        let spellings = fold::words(&text);
        let fitting =
            names.groups.iter().filter_map(|known| Some((known.fit(&text, &spellings)?, &known.name, known.group)));
        let mut found: Vec<_> = fitting.filter(|(.., group)| is_shown(*group)).collect();
        found.sort_unstable();
        Ok(found
            .into_iter()
            .take(limit)
            .map(|(fit, name, group)| GroupMatch { fit, name: name.clone(), group })
            .collect())
    }

    fn names<V: View>(&self, view: &V, app: &AppId, shard: ShardId) -> Result<Arc<ShardGroupNames>, V::Error> {
        // Read first, so that the names are at least as new.
        let version = query::findable_version(view, app)?;
        let key = (app.clone(), shard);
        if let Some(known) = self.0.lock().get(&key).filter(|known| known.version == version) {
            return Ok(known.clone());
        }
        let groups = query::findable_names(view, app)?.into_iter().map(SearchedGroup::new).collect();
        let names = Arc::new(ShardGroupNames { version, groups });
        let mut all = self.0.lock();
        if all.values().map(|known| known.groups.len()).sum::<usize>() > limits::FIND_GROUP_NAMES {
            all.clear();
        }
        all.insert(key, names.clone());
        Ok(names)
    }
}

impl SearchedGroup {
    fn new((group, name): (GroupId, String)) -> Self {
        Self { group, name: name.trim().to_lowercase().into(), words: fold::indexed(&name, "").into() }
    }

    fn fit(&self, text: &str, spellings: &[Vec<String>]) -> Option<Match> {
        if text.is_empty() {
            return Some(Match::Words);
        }
        if *self.name == *text {
            return Some(Match::Whole);
        }
        let first = spellings.iter().find(|words| words.iter().all(|word| begins_word(&self.words, word)))?.first()?;
        Some(if self.words.trim_start().starts_with(first.as_str()) { Match::Beginning } else { Match::Words })
    }
}

#[cfg(test)]
mod tests {
    use chat::command::{Command, ConversationCommand, EntryBatch};
    use chat::group::{GroupChange, GroupKind};
    use chat::ids::UserId;
    use chat::state::memory::MemoryState;
    use uuid::Uuid;

    use super::*;

    #[test]
    fn groups_are_found_like_people_the_best_first_and_never_from_old_names() {
        let app = AppId::new("main").unwrap();
        let act = |state: &mut MemoryState, group: u128, command| {
            let conversation = GroupId(Uuid::from_u128(group)).into();
            let actor = UserId::new("alice").unwrap();
            let commands = vec![Command::Conversation { app: app.clone(), conversation, actor, command }];
            state.apply(1, &EntryBatch { time_ms: 1, commands });
        };
        let findable = |on| ConversationCommand::ChangeGroup { change: GroupChange::Findable(on) };
        let mut state = MemoryState::default();
        for (group, name) in (1..).zip(["Großer Chor", "Chorus München", "Chor", "Anchor"]) {
            let name = name.to_owned();
            act(&mut state, group, ConversationCommand::CreateGroup { name, members: vec![], kind: GroupKind::Public });
            act(&mut state, group, findable(true));
        }
        let names = GroupNames::default();
        let find = |state: &MemoryState, text: &str| -> Vec<u128> {
            let found = names.find(state, (&app, ShardId(1)), text, 9, |_| true).unwrap();
            found.iter().map(|found| found.group.0.as_u128()).collect()
        };
        assert_eq!(find(&state, "CHOR"), [3, 2, 1]);
        assert_eq!((find(&state, "muench cho"), find(&state, "grosser")), (vec![2], vec![1]));
        assert!(find(&state, "?").is_empty());
        act(&mut state, 3, findable(false));
        assert_eq!(find(&state, "chor"), [2, 1]);
    }
}
