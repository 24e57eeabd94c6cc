//! The index of reviews in the order of time, by which a page of them costs by its size.
//!
//! Reviews from before the index enter it step by step, whenever a review of the app begins or ends in the shard. So no
//! entry of the log takes long. Until all are in it, queries do without it.

use bytes::Bytes;

use crate::ids::AppId;
use crate::level::since;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay};
use crate::state::record::{ReviewIndexing, ReviewOrder};
use crate::state::view::View;
use crate::state::{key, query};

/// Earlier reviews that one command adds. All replicas must add the same, so another number needs a feature level.
const INDEXED_AT_ONCE: usize = 256;

/// Adds the review that this command has stored under the key `review`.
pub(super) fn add<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, review: &[u8]) -> ApplyResult<(), V> {
    if overlay.level < since::REVIEWS_IN_ORDER {
        return Ok(());
    }
    let time_ms = overlay.time_ms;
    overlay.store(key::review_order(app, time_ms, review), &ReviewOrder { time_ms });
    add_earlier(overlay, app)
}

/// Removes the reviews with these times and keys from the state and from the index.
pub(super) fn remove_reviews<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    reviews: &[(u64, Bytes)],
) -> ApplyResult<(), V> {
    for (_, review) in reviews {
        overlay.remove(review.clone());
    }
    if reviews.is_empty() || overlay.level < since::REVIEWS_IN_ORDER {
        return Ok(());
    }
    for (time_ms, review) in reviews {
        let entry = key::review_order(app, *time_ms, review);
        if overlay.load::<ReviewOrder>(&entry)?.is_some() {
            overlay.remove(entry);
        }
    }
    // This also replaces a stored position that names one of them.
    add_earlier(overlay, app)
}

fn add_earlier<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId) -> ApplyResult<(), V> {
    let progress = key::review_indexing(app);
    let after = match overlay.load::<ReviewIndexing>(&progress)? {
        Some(ReviewIndexing::Complete) => return Ok(()),
        Some(ReviewIndexing::Through(last)) => Some(last),
        None => None,
    };
    let scanned = query::scan_reviews(&*overlay, app, after.as_deref(), INDEXED_AT_ONCE).map_err(ApplyError::View)?;
    for (position, _) in scanned.reviews {
        let time_ms = position.time_ms;
        overlay.store(key::review_order(app, time_ms, &position.key), &ReviewOrder { time_ms });
    }
    overlay.store(progress, &scanned.next.map_or(ReviewIndexing::Complete, ReviewIndexing::Through));
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use uuid::Uuid;

    use super::*;
    use crate::command::{Command, ConversationCommand};
    use crate::ids::ClientMsgId;
    use crate::sealed::SealedText;
    use crate::state::query::StoredReview;
    use crate::state::testing::{CountedView, Shard, app, create, group, ok, private, send};

    const PAGE: usize = 100;

    fn held(id: u128) -> ConversationCommand {
        let ConversationCommand::Send { client_msg_id, digest, body, relations } = send(id, "hm") else { panic!() };
        ConversationCommand::Hold { client_msg_id, digest, body, relations, filter: "words".to_owned() }
    }

    fn hold(shard: &mut Shard, author: &str) {
        assert_eq!(shard.act(author, &private(author, "bob"), held(1)), ok(0));
    }

    fn end_hold(shard: &mut Shard, author: &str) {
        let end = ConversationCommand::EndHold { client_msg_id: ClientMsgId(Uuid::from_u128(1)) };
        assert_eq!(shard.act(author, &private(author, "bob"), end), ok(0));
    }

    /// The users of the reviews on all pages, and the most records that were scanned for a page.
    fn listed(shard: &Shard) -> (Vec<String>, usize) {
        let view = CountedView(&shard.state, Cell::new(0));
        let mut after = None;
        let mut users = Vec::new();
        let mut most = 0;
        loop {
            let mut page = query::reviews(&view, &app(), after.as_ref(), PAGE).unwrap();
            most = most.max(view.1.take());
            users.extend(page.iter().map(|position| match position.review(&view, &app()).unwrap().unwrap() {
                StoredReview::Held((_, user, _), _) | StoredReview::Reported((_, user, _), _) => user.to_string(),
            }));
            after = page.pop();
            if after.is_none() {
                return (users, most);
            }
        }
    }

    /// True if a key or a value has the name.
    fn is_stored(shard: &Shard, name: &str) -> bool {
        let has_name = |bytes: &Bytes| bytes.windows(name.len()).any(|part| part == name.as_bytes());
        shard.state.scan(&[], None, usize::MAX).unwrap().iter().any(|(key, value)| has_name(key) || has_name(value))
    }

    #[test]
    fn pages_of_reviews_have_the_oldest_first_and_cost_by_their_size_once_earlier_ones_are_indexed() {
        let mut shard = Shard::at_level(since::REVIEWS_IN_ORDER - 1);
        // The order of time is not that of the keys.
        let name = |number: usize| format!("user-{number:04}");
        let mut users: Vec<String> = (0..2 * INDEXED_AT_ONCE + 10).rev().map(name).collect();
        users.iter().for_each(|author| hold(&mut shard, author));
        let talk = private("alice", "bob");
        shard.act("alice", &talk, send(1, "rude"));
        assert_eq!(shard.act("bob", &talk, ConversationCommand::Report { seq: 1, text: SealedText::default() }), ok(0));
        users.push("bob".to_owned());
        assert_eq!(shard.state.scan(&key::review_orders(&app()), None, 1).unwrap(), [], "that level has no index");
        assert_eq!(listed(&shard), (users.clone(), users.len()));

        // The first step ends with the review of `last`. The new one is behind it in the order of keys.
        assert_eq!(shard.one(Command::Upgrade { level: since::REVIEWS_IN_ORDER }), ok(0));
        hold(&mut shard, "zoe-is-the-newest");
        users.push("zoe-is-the-newest".to_owned());
        assert_eq!(listed(&shard).0, users);
        let last = name(INDEXED_AT_ONCE - 1);
        end_hold(&mut shard, &last);
        users.retain(|user| *user != last);
        assert!(!is_stored(&shard, &last));
        assert_eq!(listed(&shard).0, users);

        // The third step adds the rest.
        end_hold(&mut shard, &users.remove(0));
        assert_eq!(listed(&shard), (users.clone(), PAGE));
        hold(&mut shard, "amy");
        users.push("amy".to_owned());
        assert_eq!(listed(&shard), (users, PAGE));
    }

    #[test]
    fn an_erasure_leaves_nothing_of_the_user_in_the_index() {
        let mut shard = Shard::default();
        shard.act("alice", &group(1), create("g", &["bob"]));
        shard.act("alice", &group(1), send(1, "rude"));
        shard.act("bob", &group(1), ConversationCommand::Report { seq: 2, text: SealedText::default() });
        shard.act("bob", &group(1), held(2));
        let indexed = |shard: &Shard| shard.state.scan(&key::review_orders(&app()), None, PAGE).unwrap().len();
        assert_eq!(indexed(&shard), 2);
        shard.act("bob", &group(1), ConversationCommand::ForgetMember);
        assert_eq!(indexed(&shard), 1);
        assert_eq!(listed(&shard).0, ["deleted-user"]);
    }
}
