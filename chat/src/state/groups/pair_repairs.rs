//! Repairs contacts and blocks after a restore whose shards are not of one moment. A pair and the items of its two users
//! may be on three shards, and each may be the newest. A user who sees a block must be protected by it.

use std::collections::BTreeSet;

use crate::command::{Command, ConversationCommand};
use crate::ids::{AppId, ConversationId, ShardId, UserId};
use crate::limits;
use crate::state::key::{self, Space};
use crate::state::query;
use crate::state::record::{Pair, Record, StoredItem};
use crate::state::users::relist::for_each_record;
use crate::state::view::View;
use crate::user::ItemKey;

/// Returns commands for the shards of the pairs. `views` are the metadata shard and all other shards, in order. Pairs with
/// a user who `is_erased` are left to the erasure. Reads all pairs and all items.
pub fn find_repairs<V: View>(
    views: &[V],
    is_erased: impl Fn(&AppId, &UserId) -> bool,
) -> Result<Vec<(ShardId, Command)>, V::Error> {
    let mut repairs = Vec::new();
    let shards = u16::try_from(views.len().saturating_sub(1)).unwrap_or(u16::MAX);
    let Some(meta) = views.first() else { return Ok(repairs) };
    for (app, _) in query::apps(meta, limits::APPS)? {
        for conversation in all_pairs(views, &app)? {
            let ConversationId::Private(one, other) = &conversation else { continue };
            if is_erased(&app, one) || is_erased(&app, other) {
                continue;
            }
            let shard = ShardId::of_conversation(&app, &conversation, shards);
            let pair = load(&views[usize::from(shard.0)], &key::pair(&app, &conversation))?.unwrap_or_default();
            let side = |user: &UserId, peer: &UserId| {
                let home = &views[usize::from(ShardId::of_user(&app, user, shards).0)];
                let item = |item| load(home, &key::user_item(&app, user, &item));
                let contact = item(ItemKey::Contact(peer.clone()))?;
                Ok(PairSide { user: user.clone(), contact, block: item(ItemKey::Blocked(peer.clone()))? })
            };
            for (actor, command) in repair(&pair, &[side(one, other)?, side(other, one)?]) {
                let conversation = conversation.clone();
                repairs.push((shard, Command::Conversation { app: app.clone(), conversation, actor, command }));
            }
        }
    }
    Ok(repairs)
}

fn load<V: View, T: Record>(view: &V, key: &[u8]) -> Result<Option<T>, V::Error> {
    Ok(view.get(key)?.as_deref().map(T::from_bytes))
}

/// The pairs of which any shard knows.
fn all_pairs<V: View>(views: &[V], app: &AppId) -> Result<BTreeSet<ConversationId>, V::Error> {
    let mut pairs = BTreeSet::new();
    let of_item = |rest: &[u8]| {
        let (user, item) = key::split_part(rest)?;
        let (ItemKey::Contact(peer) | ItemKey::Blocked(peer)) = key::parse_user_item(item)? else { return None };
        Some(ConversationId::private(UserId::new(std::str::from_utf8(user).ok()?).ok()?, peer))
    };
    for view in views {
        for space in [Space::Pair, Space::UserItem] {
            let prefix = key::in_declared_space(app.as_str().as_bytes(), space as u8, &[], b"");
            for_each_record(view, &prefix, |key, _| {
                let rest = &key[prefix.len()..];
                pairs.extend(if space == Space::Pair { key::conversation_of(rest) } else { of_item(rest) });
                Ok(())
            })?;
        }
    }
    Ok(pairs)
}

/// What one user's home shard has of a pair.
struct PairSide {
    user: UserId,
    contact: Option<StoredItem>,
    block: Option<StoredItem>,
}

/// Takes newer blocks and removals of the contact into the pair. A new contact is not made up, because it needs both users.
fn repair(pair: &Pair, sides: &[PairSide; 2]) -> Vec<(UserId, ConversationCommand)> {
    let has_contact = pair.since_ms.is_some() || pair.asked_by.is_some();
    let fits =
        |item: &Option<StoredItem>, is_expected: bool| item.as_ref().map_or(!is_expected, |it| it.stamp == pair.stamp);
    if sides.iter().all(|side| fits(&side.contact, has_contact) && fits(&side.block, pair.blocks(&side.user))) {
        return Vec::new();
    }
    let newer =
        |item: &Option<StoredItem>| item.as_ref().filter(|it| it.stamp > pair.stamp).map(|it| it.value.is_some());
    let mut commands = Vec::new();
    for PairSide { user, contact, block } in sides {
        commands.extend((newer(contact) == Some(false)).then(|| (user.clone(), ConversationCommand::RemoveContact)));
        commands.extend(newer(block).map(|on| (user.clone(), ConversationCommand::Block { on })));
    }
    // Home shards ignore news up to their stamp, and only a change raises the pair's. The last one sends all news again.
    let PairSide { user, block, .. } = &sides[0];
    let blocks = newer(block).unwrap_or(pair.blocks(user));
    let stamps = sides.iter().flat_map(|side| side.contact.iter().chain(&side.block)).map(|item| item.stamp);
    for _ in 0..=stamps.max().unwrap_or(0).saturating_sub(pair.stamp) / 2 {
        commands.extend([!blocks, blocks].map(|on| (user.clone(), ConversationCommand::Block { on })));
    }
    commands
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{ClusterCommand, Owed};
    use crate::sealed::SealedText;
    use crate::state::memory::MemoryState;
    use crate::state::testing::{Shard, app, private, user};

    fn deliver(shard: &mut Shard) {
        let owed = query::outbox(&shard.state, usize::MAX).unwrap().into_iter();
        let news = owed.filter_map(|(_, owed)| if let Owed::Pair(news) = owed { Some(news) } else { None }).collect();
        shard.one(Command::PairNews { news });
        shard.one(Command::OutboxDelivered { through: u64::MAX });
    }

    fn repairs(shard: &Shard) -> Vec<(ShardId, Command)> {
        let mut meta = Shard::default();
        meta.one(Command::Cluster(ClusterCommand::RegisterApp { app: app(), token_public_key_pem: "key".to_owned() }));
        find_repairs(&[meta.state, shard.state.clone()], |_, _| false).unwrap()
    }

    #[test]
    fn the_pair_and_its_users_agree_whichever_of_them_was_newer() {
        use ConversationCommand as C;
        let chat = private("ann", "bob");
        let steps = [
            ("ann", C::AskContact { text: SealedText::default() }),
            ("bob", C::AnswerContact { accept: true }),
            ("bob", C::Block { on: true }),
            ("ann", C::Block { on: true }),
            ("ann", C::RemoveContact),
            ("bob", C::Block { on: false }),
        ];
        let mut shard = Shard::default();
        let mut moments = vec![MemoryState::default()];
        for (actor, command) in steps {
            shard.act(actor, &chat, command);
            deliver(&mut shard);
            moments.push(shard.state.clone());
        }
        let key = key::pair(&app(), &chat);
        let pair_in = |state: &MemoryState| load::<_, Pair>(state, &key).unwrap().unwrap_or_default();
        let blocks = |pair: &Pair| ["ann", "bob"].map(|name| pair.blocks(&user(name)));
        for (of_items, items) in moments.iter().enumerate() {
            for (of_pair, pair) in moments.iter().enumerate() {
                let mut mixed = Shard { state: items.clone(), index: 100 };
                mixed.state.write([(key.clone(), pair.get(&key).unwrap())]);
                let found = repairs(&mixed);
                assert_eq!(found.is_empty(), of_items == of_pair);
                found.into_iter().for_each(|(_, command)| _ = mixed.one(command));
                deliver(&mut mixed);
                let case = format!("items of {of_items}, pair of {of_pair}");
                assert_eq!(repairs(&mixed), [], "{case}");
                let [repaired, newest] = [&mixed.state, &moments[of_items.max(of_pair)]].map(pair_in);
                assert_eq!(blocks(&repaired), blocks(&newest), "{case}");
                assert!(repaired.since_ms.is_none() || newest.since_ms.is_some(), "{case}");
            }
        }
    }
}
