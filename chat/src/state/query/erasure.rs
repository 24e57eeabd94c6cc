//! Erasures of users, and their traces in conversations.

use std::collections::BTreeSet;

use bytes::Bytes;

use super::load::load;
use super::privacy::known_conversations;
use super::user::all_items;
use crate::ids::{AppId, ConversationId, UserId};
use crate::ledger::Subject;
use crate::state::key;
use crate::state::record::{Certificate, Erasure, ErasureDue, OwnErasure, Record};
use crate::state::view::View;
use crate::user::ItemKey;

/// The state of the user's erasure, if one was requested (home shard).
pub fn erasure<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<Option<Erasure>, V::Error> {
    load(view, &key::erasure(app, user))
}

/// Exists if a session of the user has asked for the pending erasure (home shard).
pub fn own_erasure<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<Option<OwnErasure>, V::Error> {
    load(view, &key::own_erasure(app, user))
}

/// The certificate of the erasure of a user or an app (metadata shard).
pub fn certificate<V: View>(view: &V, subject: Subject) -> Result<Option<Certificate>, V::Error> {
    load(view, &key::certificate(subject))
}

/// Up to `limit` pending erasures of all apps after the position `after`, in the order of their requests.
pub fn erasures<V: View>(
    view: &V,
    after: Option<&[u8]>,
    limit: usize,
) -> Result<Vec<(Bytes, ErasureDue, Erasure)>, V::Error> {
    let mut all = Vec::new();
    for (key, due) in view.scan(&key::erasures_due(), after, limit)? {
        let due = ErasureDue::from_bytes(&due);
        // One entry writes both records.
        if let Some(erasure) = erasure(view, &due.app, &due.user)? {
            all.push((key, due, erasure));
        }
    }
    Ok(all)
}

/// All conversations with a record of the user: those that the user is or was a member of, and those with contacts and
/// blocked users.
pub fn conversations_that_know<V: View>(
    view: &V,
    app: &AppId,
    user: &UserId,
) -> Result<BTreeSet<ConversationId>, V::Error> {
    let mut all: BTreeSet<ConversationId> = known_conversations(view, app, user)?.into_iter().collect();
    all.extend(all_items(view, app, user)?.filter_map(|item| match item.key {
        ItemKey::Contact(peer) | ItemKey::Blocked(peer) => Some(ConversationId::private(user.clone(), peer)),
        ItemKey::Profile | ItemKey::Settings | ItemKey::Marks(_) => None,
        ItemKey::Folder(_) | ItemKey::Arrangement(_) => None,
    }));
    Ok(all)
}
