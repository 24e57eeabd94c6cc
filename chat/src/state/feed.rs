//! Feeds of apps. Applying an entry records the positions of its events, and the events of accounts, for apps with
//! consumers ([`crate::feed`]).

use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::event::Committed;
use crate::feed::{AccountEvent, FeedCommand, FeedItem, FeedPosition, account_at, account_feed_key};
use crate::ids::{AppId, KeyId, UserId};
use crate::limits;
use crate::state::key;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, require};
use crate::state::record::{FeedHead, FeedPage, StoredAccountEvent};
use crate::state::view::View;

pub(crate) fn apply<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    command: &FeedCommand,
) -> ApplyResult<Outcome, V> {
    match command {
        FeedCommand::Follow { consumer } => follow(overlay, app, consumer),
        FeedCommand::Move { consumer, position } => move_to(overlay, app, consumer, position),
        FeedCommand::Unfollow { consumer } => unfollow(overlay, app, consumer),
        FeedCommand::Forget { below } => forget(overlay, app, *below),
    }
}

/// Records the positions of the entry's events, after its last command.
pub(crate) fn record_events<V: View>(overlay: &mut Overlay<'_, V>) -> ApplyResult<(), V> {
    for (app, items) in collect_items(overlay)? {
        add_items(overlay, &app, items)?;
    }
    for (app, user, event) in overlay.take_account_events() {
        record_account_event(overlay, &app, user, event)?;
    }
    Ok(())
}

/// Adds items to the feed of an app with consumers.
fn add_items<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, items: Vec<FeedItem>) -> ApplyResult<(), V> {
    let head_key = key::feed_head(app);
    let mut head: FeedHead = overlay.load(&head_key)?.unwrap_or_default();
    let mut number = head.next / FeedPage::ITEMS;
    let mut page: FeedPage = overlay.load(&key::feed_page(app, number))?.unwrap_or_default();
    for item in items {
        if head.next / FeedPage::ITEMS != number {
            overlay.store(key::feed_page(app, number), &page);
            number += 1;
            page = FeedPage::default();
        }
        page.push(&item, overlay.time_ms);
        head.next += 1;
    }
    overlay.store(key::feed_page(app, number), &page);
    overlay.store(head_key, &head);
    Ok(())
}

/// Stores the event and its position, if the app has consumers.
fn record_account_event<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    user: UserId,
    event: AccountEvent,
) -> ApplyResult<(), V> {
    let Some(head) = overlay.load::<FeedHead>(&key::feed_head(app))?.filter(|head| head.is_followed) else {
        return Ok(());
    };
    let time_ms = overlay.time_ms;
    overlay.store(key::account_event(app, &user, head.next), &StoredAccountEvent { time_ms, event });
    add_items(
        overlay,
        app,
        vec![FeedItem { conversation: account_feed_key(&user), first: head.next, last: head.next }],
    )?;
    // Wakes the nodes that wait for the app's events.
    overlay.emit(Committed::AccountChanged { app: app.clone(), user });
    Ok(())
}

/// Collects the events for each app with consumers: one item for each conversation.
fn collect_items<V: View>(overlay: &Overlay<'_, V>) -> ApplyResult<Vec<(AppId, Vec<FeedItem>)>, V> {
    let mut unfollowed: Vec<&AppId> = Vec::new();
    let mut followed: Vec<(AppId, Vec<FeedItem>)> = Vec::new();
    for event in overlay.sequenced() {
        if unfollowed.contains(&&event.app) {
            continue;
        }
        let index = match followed.iter().position(|(app, _)| *app == event.app) {
            Some(at) => at,
            None if overlay.load::<FeedHead>(&key::feed_head(&event.app))?.is_some_and(|head| head.is_followed) => {
                followed.push((event.app.clone(), Vec::new()));
                followed.len() - 1
            }
            None => {
                unfollowed.push(&event.app);
                continue;
            }
        };
        let items = &mut followed[index].1;
        // Imported events may lie between two others of the entry, and belong to no item.
        match items.iter_mut().find(|item| item.conversation == event.conversation && item.last + 1 == event.seq) {
            Some(item) => item.last = event.seq,
            None => {
                let conversation = event.conversation.clone();
                items.push(FeedItem { conversation, first: event.seq, last: event.seq });
            }
        }
    }
    Ok(followed)
}

fn follow<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, consumer: &KeyId) -> ApplyResult<Outcome, V> {
    let key = key::consumer(app, consumer);
    if overlay.load::<FeedPosition>(&key)?.is_some() {
        return Ok(done(true));
    }
    require(overlay.scan(&key::consumers(app), limits::CONSUMERS)?.len() < limits::CONSUMERS, ErrorCode::LimitReached)?;
    let mut head: FeedHead = overlay.load(&key::feed_head(app))?.unwrap_or_default();
    if !head.is_followed && head.next > 0 {
        // A consumer with an older position detects the gap in the numbers.
        head.next = (head.next / FeedPage::ITEMS + 1) * FeedPage::ITEMS;
        head.since = head.next;
    }
    head.is_followed = true;
    overlay.store(key, &FeedPosition { next: head.next, ..FeedPosition::default() });
    overlay.store(key::feed_head(app), &head);
    Ok(done(false))
}

fn move_to<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    consumer: &KeyId,
    position: &FeedPosition,
) -> ApplyResult<Outcome, V> {
    let key = key::consumer(app, consumer);
    let stored: FeedPosition = overlay.load(&key)?.ok_or(ApplyError::Rejected(ErrorCode::NoSuchResource))?;
    let head: FeedHead = overlay.load(&key::feed_head(app))?.unwrap_or_default();
    require(position.next <= head.next, ErrorCode::SeqBeyondHead)?;
    require(position.behind.len() <= limits::FEED_BEHIND, ErrorCode::LimitReached)?;
    require(position.moves >= stored.moves, ErrorCode::IdConflict)?;
    if *position != stored {
        overlay.store(key, position);
    }
    Ok(done(*position == stored))
}

fn unfollow<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, consumer: &KeyId) -> ApplyResult<Outcome, V> {
    let key = key::consumer(app, consumer);
    if overlay.load::<FeedPosition>(&key)?.is_none() {
        return Ok(done(true));
    }
    overlay.remove(key);
    if overlay.scan(&key::consumers(app), 1)?.is_empty() {
        let mut head: FeedHead = overlay.load(&key::feed_head(app))?.unwrap_or_default();
        head.is_followed = false;
        overlay.store(key::feed_head(app), &head);
    }
    Ok(done(false))
}

/// The outcome's seq is the number of the oldest item that remains.
fn forget<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, below: u64) -> ApplyResult<Outcome, V> {
    let Some(mut head) = overlay.load::<FeedHead>(&key::feed_head(app))? else { return Ok(done(true)) };
    let first = head.oldest / FeedPage::ITEMS;
    let end = below.min(head.next) / FeedPage::ITEMS;
    let end = end.min(first + limits::FEED_FORGET_PAGES);
    if end <= first {
        return Ok(Outcome::Applied { seq: head.oldest, duplicate: true });
    }
    for page in first..end {
        let key = key::feed_page(app, page);
        for item in overlay.load::<FeedPage>(&key)?.unwrap_or_default().items() {
            if let Some(user) = account_at(&item.conversation) {
                overlay.remove(key::account_event(app, user, item.first));
            }
        }
        overlay.remove(key);
    }
    head.oldest = end * FeedPage::ITEMS;
    overlay.store(key::feed_head(app), &head);
    Ok(Outcome::Applied { seq: head.oldest, duplicate: false })
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::command::{Command, UserCommand};
    use crate::erasure::ErasureStep;
    use crate::ids::{ConversationId, DeviceId};
    use crate::login::LoginCommand;
    use crate::privacy::{Right, RightCommand};
    use crate::sealed::SealedText;
    use crate::state::query;
    use crate::state::testing::{Shard, app, by, create, duplicate, group, ok, private, rejected, send, user};

    fn act(shard: &mut Shard, command: FeedCommand) -> Outcome {
        shard.one(Command::Feed { app: app(), command })
    }

    fn hook() -> KeyId {
        KeyId::new("orders").unwrap()
    }

    fn follow() -> FeedCommand {
        FeedCommand::Follow { consumer: hook() }
    }

    fn feed(shard: &Shard, from: u64) -> Vec<(u64, ConversationId, u64, u64)> {
        let places = query::feed(&shard.state, &app(), from, 1_000).unwrap();
        places.into_iter().map(|(number, place)| (number, place.conversation, place.first, place.last)).collect()
    }

    #[test]
    fn an_app_that_a_consumer_follows_has_a_feed_of_where_its_events_are() {
        let mut shard = Shard::default();
        let g = group(1);
        let talk = private("alice", "bob");
        shard.act("alice", &g, create("Team", &["bob"]));
        assert!(feed(&shard, 0).is_empty(), "no consumers");
        assert_eq!((act(&mut shard, follow()), act(&mut shard, follow())), (ok(0), duplicate(0)));
        let sent = [by("alice", &g, send(1, "a")), by("bob", &talk, send(1, "b")), by("alice", &g, send(2, "c"))];
        shard.entry(sent.to_vec());
        shard.entry(vec![by("eve", &g, send(1, "no member")), by("bob", &g, send(9, "d"))]);
        assert_eq!(feed(&shard, 0), [(0, g.clone(), 2, 3), (1, talk, 1, 1), (2, g.clone(), 4, 4)]);
        assert_eq!(feed(&shard, 2), [(2, g.clone(), 4, 4)]);
        assert_eq!(query::consumer(&shard.state, &app(), &hook()).unwrap().unwrap().next, 0);

        assert_eq!(act(&mut shard, FeedCommand::Unfollow { consumer: hook() }), ok(0));
        shard.act("alice", &g, send(3, "unheard"));
        assert_eq!(act(&mut shard, follow()), ok(0));
        shard.act("alice", &g, send(4, "heard"));
        assert_eq!(feed(&shard, 3), [(64, g, 6, 6)], "a place is never another one");
        assert_eq!(query::consumer(&shard.state, &app(), &hook()).unwrap().unwrap().next, 64);
        assert_eq!(
            query::feed_head(&shard.state, &app()).unwrap().unwrap().since,
            64,
            "the feed is complete from there on"
        );
    }

    #[test]
    fn a_consumer_moves_unless_another_node_has_moved_it() {
        let mut shard = Shard::default();
        act(&mut shard, follow());
        for n in 0..3 {
            shard.act("alice", &private("alice", "bob"), send(n, "x"));
        }
        let mut to = |next, moves| {
            let position = FeedPosition { next, moves, behind: Vec::new() };
            act(&mut shard, FeedCommand::Move { consumer: hook(), position })
        };
        assert_eq!((to(2, 0), to(2, 0), to(4, 0)), (ok(0), duplicate(0), rejected(ErrorCode::SeqBeyondHead)));
        assert_eq!((to(1, 1), to(3, 0), to(3, 1)), (ok(0), rejected(ErrorCode::IdConflict), ok(0)));
    }

    #[test]
    fn what_everybody_has_taken_is_forgotten_in_whole_pages() {
        let mut shard = Shard::default();
        act(&mut shard, follow());
        let talk = private("alice", "bob");
        for n in 0..200 {
            shard.act("alice", &talk, send(n, "x"));
        }
        assert_eq!(feed(&shard, 0).len(), 200);
        let mut forget = |below| act(&mut shard, FeedCommand::Forget { below });
        assert_eq!((forget(63), forget(130), forget(9_999)), (duplicate(0), ok(128), ok(192)));
        assert_eq!(feed(&shard, 0).first().map(|(number, ..)| *number), Some(192));
        shard.act("alice", &talk, send(999, "on"));
        assert_eq!(feed(&shard, 0).last().map(|(number, .., last)| (*number, *last)), Some((200, 201)));
    }

    #[test]
    fn a_backend_learns_what_happens_to_accounts_until_the_user_is_erased_or_the_feed_forgets() {
        let mut shard = Shard::default();
        let of = |command| Command::User { app: app(), user: user("alice"), command };
        let login = |command| of(UserCommand::Login { command });
        let phone = || DeviceId::new("phone").unwrap();
        let log_out = || login(LoginCommand::LogOutDevice { device: phone() });
        shard.one(of(UserCommand::CreateAccount { password: None }));
        shard.one(login(LoginCommand::LogOutDevice { device: DeviceId::new("unheard").unwrap() }));
        act(&mut shard, follow());
        shard.entry(vec![log_out(), log_out(), login(LoginCommand::AllowDevice { device: phone() })]);
        shard.one(of(UserCommand::SetPassword { password: Some(SealedText::new("new")) }));
        let events = |shard: &Shard, from| {
            let found = query::account_events(&shard.state, &app(), &user("alice"), from, 99).unwrap();
            found.into_iter().map(|(number, stored)| (number, stored.event)).collect::<Vec<_>>()
        };
        let expected = [
            (0, AccountEvent::DeviceLoggedOut { device: phone() }),
            (1, AccountEvent::DeviceAllowed { device: phone() }),
            (2, AccountEvent::PasswordChanged),
        ];
        assert_eq!((events(&shard, 0), events(&shard, 2)), (expected.to_vec(), expected[2..].to_vec()));
        let place = account_feed_key(&user("alice"));
        assert_eq!(feed(&shard, 0), [0, 1, 2].map(|number| (number, place.clone(), number, number)));

        let ask = RightCommand::Ask { id: Uuid::from_u128(1), right: Right::Deletion, verified: true };
        shard.one(of(UserCommand::Right { command: ask }));
        let steps = [ErasureStep::Begin, ErasureStep::Part { conversations: 0, messages: 0 }, ErasureStep::Remove];
        for step in steps.into_iter().chain([ErasureStep::Remove, ErasureStep::End]) {
            assert!(!matches!(shard.one(of(UserCommand::Erase { step })), Outcome::Rejected(_)), "{step:?}");
        }
        assert_eq!(events(&shard, 0), [(4, AccountEvent::Erased)], "nothing else is left of the user");
        for n in 0..64 {
            shard.act("bob", &private("bob", "carl"), send(n, "x"));
        }
        assert_eq!(act(&mut shard, FeedCommand::Forget { below: 64 }), ok(64));
        assert!(events(&shard, 0).is_empty());
    }

    #[test]
    fn places_of_one_entry_fill_several_pages() {
        let mut shard = Shard::default();
        act(&mut shard, follow());
        let sends = (0..150).map(|n| by("alice", &private("alice", &format!("u{n}")), send(n, "x")));
        let delta = shard.entry(sends.collect());
        assert!(delta.outcomes.iter().all(|outcome| *outcome == ok(1)));
        let found = feed(&shard, 0);
        assert_eq!((found.len(), &found[149].1), (150, &private("alice", "u149")));
    }
}
