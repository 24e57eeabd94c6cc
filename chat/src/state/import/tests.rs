use std::collections::BTreeMap;

use bytes::Bytes;
use uuid::Uuid;

use crate::app::DELETED_USER;
use crate::command::{Command, ConversationCommand, Original, Outcome, RetentionCommand};
use crate::errors::ErrorCode;
use crate::event::{BodyKind, Committed, Event, Role, SealedBody};
use crate::feed::FeedCommand;
use crate::group::{GroupKind, GroupSettings};
use crate::ids::{ClientMsgId, ConversationId, KeyId};
use crate::import::{ImportCommand, ImportContent, ImportItem, ImportTally, item_id, split_position};
use crate::limits;
use crate::sealed::SealedText;
use crate::state::apps;
use crate::state::query::{self, Located};
use crate::state::record::{ImportedHistory, ImportedRun};
use crate::state::testing::{Shard, app, by, create, duplicate, group, ok, private, send, user};
use crate::user::Profile;

const HOUR_MS: u64 = 3_600_000;

fn id(number: u64) -> ClientMsgId {
    ClientMsgId(Uuid::from_u128(number.into()))
}

fn body() -> SealedBody {
    SealedBody { key_id: 1, kind: BodyKind::Text, bytes: Bytes::from_static(b"old") }
}

/// An item whose id follows from its content.
fn item(name: &str, content: ImportContent) -> ImportItem {
    let id = item_id(Uuid::nil(), &[name.as_bytes(), format!("{content:?}").as_bytes()]);
    ImportItem { id, user: user(name), time_ms: HOUR_MS, content }
}

/// The message with this number, sent so many hours after 1970.
fn message(name: &str, number: u64, thread: Option<u64>) -> ImportItem {
    let content = ImportContent::Message { body: body(), relations: None, thread: thread.map(id), reply_to: None };
    ImportItem { id: id(number), user: user(name), time_ms: number * HOUR_MS, content }
}

fn reaction(name: &str, number: u64) -> ImportItem {
    item(name, ImportContent::Reaction { message: id(number), reaction: "+1".to_owned() })
}

fn edit(name: &str, number: u64, edited_ms: u64) -> ImportItem {
    let time_ms = number * HOUR_MS;
    ImportItem { time_ms, ..item(name, ImportContent::Edit { message: id(number), edited_ms, body: body() }) }
}

fn new_group(kind: GroupKind) -> ImportItem {
    item("alice", ImportContent::Group { name: "Team".to_owned(), settings: Box::new(GroupSettings::new(kind)) })
}

fn member(name: &str) -> ImportItem {
    item(name, ImportContent::Member { role: Role::Member, nickname: None, muted_until_ms: 0 })
}

fn open() -> ImportItem {
    item("system", ImportContent::Open { is_findable: true, is_dissolved: false, permissions: BTreeMap::new() })
}

fn history(conversation: &ConversationId, items: &[ImportItem]) -> Command {
    let command =
        ImportCommand::History { conversation: conversation.clone(), head: 0, head_ms: 0, items: items.to_vec() };
    Command::Import { app: app(), command }
}

fn import(shard: &mut Shard, conversation: &ConversationId, items: &[ImportItem]) -> ImportTally {
    match shard.one(history(conversation, items)) {
        Outcome::Applied { seq, .. } => ImportTally::from_seq(seq),
        rejected => panic!("{rejected:?}"),
    }
}

fn original(name: &str, number: u64, seq: u64) -> Original {
    let time_ms = number * HOUR_MS;
    let client_msg_id = id(number);
    Original {
        seq,
        author: user(name),
        client_msg_id,
        time_ms,
        kind: BodyKind::Text,
        fixed: false,
        window_ms: u64::MAX,
    }
}

/// A group whose messages 1 to 3 have the seqs 2 to 4.
fn team() -> Vec<ImportItem> {
    vec![
        new_group(GroupKind::Meeting),
        message("alice", 1, None),
        message("gone", 2, Some(1)),
        message("bob", 3, None),
        edit("bob", 3, 9 * HOUR_MS),
        reaction("bob", 1),
        item("alice", ImportContent::Pin { message: id(3) }),
        member("bob"),
        member("alice"),
        open(),
    ]
}

#[test]
fn a_group_gets_its_history_and_then_members_who_have_read_it() {
    let mut shard = Shard::default();
    let g = group(1);
    let tally = import(&mut shard, &g, &team());
    assert_eq!(tally, ImportTally { groups: 1, members: 2, messages: 3, edits: 1, reactions: 1, pins: 1, refused: 0 });
    assert_eq!(shard.head(&g), 6, "creation, three messages, an edit and the members");
    assert!(matches!(shard.inline(&g, 6), Event::Joined { users, .. } if users.len() == 2));
    let located = query::locate(&shard.state, &app(), &g, 3, 1).unwrap();
    let [Located::Message { position_in_batch, .. }] = located[..] else { panic!("{located:?}") };
    assert_eq!(split_position(position_in_batch), Some((0, 2)));

    let alice = query::member(&shard.state, &app(), &g, &user("alice")).unwrap().unwrap();
    assert_eq!((alice.role, alice.read), (Role::Owner, 6), "the creator owns a group that came without an owner");
    assert_eq!(query::visible_from(&shard.state, &app(), &g, &alice).unwrap(), 1);
    assert_eq!(query::count_messages_from(&shard.state, &app(), &g, 1).unwrap(), 0);
    let thread = query::thread(&shard.state, &app(), &g, 2).unwrap().unwrap();
    assert_eq!((thread.count, thread.last, thread.last_ms), (1, 3, 2 * HOUR_MS));
    let annotation = query::annotation(&shard.state, &app(), &g, 4).unwrap().unwrap();
    assert_eq!((annotation.pinned, annotation.edits[0].seq, annotation.edits[0].time_ms), (true, 5, 9 * HOUR_MS));
    assert!(
        shard.announced().iter().any(|(_, name, _, listed)| name == "gone" && !listed),
        "an author's copy finds it"
    );
    assert_eq!(query::count_messages_by(&shard.state, &app(), &g, &user("bob")).unwrap(), 2);
}

#[test]
fn a_member_who_joins_later_never_reads_earlier_messages() {
    let g = group(1);
    let later = |name, place| ImportItem { id: id(place), ..item(name, ImportContent::JoinsLater) };
    let items = [
        new_group(GroupKind::Meeting),
        message("alice", 1, None),
        later("bob", 100),
        later("cleo", 101),
        message("bob", 2, None),
        later("cleo", 102),
        member("alice"),
        member("bob"),
        member("cleo"),
        open(),
    ];
    assert_eq!(Shard::at_level(8).one(history(&g, &items)), Outcome::Rejected(ErrorCode::Unavailable));
    let starts = |shard: &Shard| -> Vec<u64> {
        let members = query::members(&shard.state, &app(), &g, None, 9).unwrap().items;
        members.iter().map(|(_, member)| query::visible_from(&shard.state, &app(), &g, member).unwrap()).collect()
    };
    for cut in 0..=items.len() {
        let mut shard = Shard::default();
        import(&mut shard, &g, &items[..cut]);
        assert!([1, 3, 4].starts_with(&starts(&shard)), "{cut}");
        import(&mut shard, &g, &items);
        assert_eq!(starts(&shard), [1, 3, 4], "{cut}");
    }
    // A newer export adds a member to the open group.
    let mut shard = Shard::default();
    import(&mut shard, &g, &items);
    let head = query::conversation(&shard.state, &app(), &g).unwrap().unwrap().head;
    import(&mut shard, &g, &[later("dora", 103), message("dora", 3, None), member("dora")]);
    assert_eq!(starts(&shard), [1, 3, 4, head + 1]);
}

#[test]
fn from_level_7_only_the_named_member_becomes_the_owner() {
    for (level, named, expected) in [(7, "bob", Some("bob")), (7, DELETED_USER, None), (6, "bob", Some("alice"))] {
        let mut shard = Shard::at_level(level);
        let last = ImportItem { user: user(named), ..open() };
        import(&mut shard, &group(1), &[new_group(GroupKind::Work), member("alice"), member("bob"), last]);
        let members = query::members(&shard.state, &app(), &group(1), None, 9).unwrap().items;
        let owner = members.iter().find(|(_, member)| member.role == Role::Owner);
        assert_eq!((members.len(), owner.map(|(user, _)| user.as_str())), (2, expected));
    }
}

#[test]
fn a_users_imported_messages_edits_and_reactions_are_found() {
    let mut shard = Shard::default();
    let g = group(1);
    import(&mut shard, &g, &team());
    let of = |shard: &Shard, name: &str| -> Vec<u64> {
        query::seqs_of_user(&shard.state, &app(), &g, &user(name)).unwrap().into_iter().collect()
    };
    assert_eq!(of(&shard, "gone"), [3]);
    assert_eq!(of(&shard, "bob"), [2, 4, 5]);
    shard.one(Command::Retention(RetentionCommand::Trim { app: app(), conversation: g.clone(), oldest_seq: 5 }));
    assert_eq!(of(&shard, "bob"), [5], "an edit outlives its message");
}

#[test]
fn the_result_does_not_depend_on_where_a_run_was_interrupted() {
    let g = group(1);
    let summary = |shard: &Shard| {
        let ids = (1..=3).map(|number| query::imported_id(&shard.state, &app(), &g, id(number)).unwrap());
        let annotations = query::annotations(&shard.state, &app(), &g, (1, 99), 99).unwrap();
        let members = query::members(&shard.state, &app(), &g, None, 9).unwrap().items;
        let roles: Vec<_> = members.into_iter().map(|(user, member)| (user, member.role, member.joined)).collect();
        (ids.collect::<Vec<_>>(), annotations, roles)
    };
    let mut whole = Shard::default();
    import(&mut whole, &g, &team());
    for cut in 0..=team().len() {
        let mut shard = Shard::default();
        import(&mut shard, &g, &team()[..cut]);
        import(&mut shard, &g, &team());
        assert_eq!(summary(&shard), summary(&whole), "{cut}");
        let head = shard.head(&g);
        assert_eq!((import(&mut shard, &g, &team()), shard.head(&g)), (ImportTally::default(), head));
    }
}

#[test]
fn a_second_run_adds_what_is_new_and_undoes_nothing() {
    let mut shard = Shard::default();
    let g = group(1);
    import(&mut shard, &g, &team());
    shard.act("bob", &g, ConversationCommand::React { seq: 2, reaction: "+1".to_owned(), on: false });
    shard.act("alice", &g, ConversationCommand::Recall { original: Box::new(original("bob", 3, 4)) });
    shard.act("bob", &g, ConversationCommand::Leave);
    let head = shard.head(&g);
    let mut later = team();
    later.extend([
        message("alice", 4, Some(1)),
        reaction("alice", 1),
        reaction("alice", 3),
        edit("bob", 3, 10 * HOUR_MS),
    ]);
    later.push(edit("bob", 1, 10 * HOUR_MS));
    let tally = import(&mut shard, &g, &later);
    assert_eq!(tally, ImportTally { messages: 1, reactions: 1, refused: 1, ..ImportTally::default() });
    assert!(matches!(shard.inline(&g, head + 2), Event::Reacted { target: 2, .. }), "clients have that message");
    assert_eq!(query::member(&shard.state, &app(), &g, &user("bob")).unwrap(), None);
    assert_eq!(query::annotation(&shard.state, &app(), &g, 2).unwrap().unwrap().reactions[0].users, [user("alice")]);

    // Not even after retention has deleted everything.
    let oldest_seq = shard.head(&g) + 1;
    shard.one(Command::Retention(RetentionCommand::Trim { app: app(), conversation: g.clone(), oldest_seq }));
    assert_eq!(import(&mut shard, &g, &later), ImportTally::default());
}

#[test]
fn the_run_that_took_unordered_events_is_known_also_after_retention() {
    let full = limits::IMPORT_RUNS as u64;
    for run_length in [1, 3] {
        let unordered = (full - 1) * run_length + 1;
        let mut history = ImportedHistory::default();
        // Each run is older than the one before it.
        for seq in 1..unordered + 5 {
            history.push(seq, (2 * full - (seq - 1) / run_length) * HOUR_MS);
            assert_eq!(history.unordered_from(), (seq >= unordered).then_some(unordered));
        }
        while history.runs.len() > 1 {
            history.runs.remove(0);
            // The number of dropped runs is only known if each had one event. Otherwise it errs on the safe side.
            let from = history.unordered_from().unwrap();
            assert!(from == unordered || run_length > 1 && from < unordered, "{from}");
        }
    }
}

#[test]
fn history_follows_what_was_sent_and_is_in_no_feed() {
    let mut shard = Shard::default();
    let consumer = KeyId::new("hook").unwrap();
    shard.one(Command::Feed { app: app(), command: FeedCommand::Follow { consumer } });
    let talk = private("alice", "bob");
    let old = [message("alice", 5, None), message("bob", 6, None), message("eve", 7, None), message("bob", 1, None)];
    let commands =
        vec![by("alice", &talk, send(100, "new")), history(&talk, &old), by("alice", &talk, send(101, "on"))];
    let delta = shard.entry(commands);
    assert_eq!(delta.outcomes[2], ok(5));
    assert_eq!(delta.events.iter().filter(|event| matches!(event, Committed::Sequenced(_))).count(), 2);
    assert!(delta.events.iter().any(|event| matches!(event, Committed::Imported { head: 4, .. })));
    let feed = query::feed(&shard.state, &app(), 0, 9).unwrap();
    assert_eq!(feed.iter().map(|(_, item)| (item.first, item.last)).collect::<Vec<_>>(), [(1, 1), (5, 5)]);
    assert_eq!(query::count_messages_from(&shard.state, &app(), &talk, 1).unwrap(), 2);
    let read = |name| query::member(&shard.state, &app(), &talk, &user(name)).unwrap().unwrap().read;
    assert_eq!((read("alice"), read("bob")), (5, 0));
    assert_eq!(query::news_among(&shard.state, &app(), &talk, &[1, 2, 3, 4]).unwrap(), [1]);
    let runs = query::imported_history(&shard.state, &app(), &talk).unwrap().unwrap().runs;
    assert_eq!(
        runs,
        [ImportedRun { first: 2, last: 3, kept_from: 2 }, ImportedRun { first: 4, last: 4, kept_from: 4 }]
    );

    // Retention removes them where they are.
    let originals = vec![original("alice", 5, 2)];
    let expire = ImportCommand::Expire { conversation: talk.clone(), first: 2, kept_from: 3, originals };
    let expire = Command::Import { app: app(), command: expire };
    assert_eq!((shard.one(expire.clone()), shard.one(expire)), (ok(0), duplicate(0)));
    assert!(matches!(shard.inline(&talk, 2), Event::Message { body: None, .. }));
    assert_eq!(shard.head(&talk), 5);
}

#[test]
fn an_export_of_this_cluster_changes_nothing() {
    let mut shard = Shard::default();
    let g = group(1);
    shard.act("alice", &g, create("Team", &[]));
    shard.act("alice", &g, send(1, "hi"));
    let sent = ImportItem { content: ImportContent::Sent { seq: 2 }, ..message("alice", 1, None) };
    let items = [new_group(GroupKind::Public), sent, reaction("bob", 1), member("bob"), open()];
    assert_eq!((import(&mut shard, &g, &items), shard.head(&g)), (ImportTally::default(), 2));
    assert_eq!(query::member(&shard.state, &app(), &g, &user("bob")).unwrap(), None);
}

#[test]
fn an_account_is_created_whole_and_never_overwritten() {
    let mut shard = Shard::default();
    let account = |address: &str, is_active| {
        let mail_address = Some(SealedText::new(address));
        let command =
            ImportCommand::Account { user: user("alice"), profile: Profile::default(), mail_address, is_active };
        Command::Import { app: app(), command }
    };
    assert_eq!((shard.one(account("first", false)), shard.one(account("second", true))), (ok(0), duplicate(0)));
    assert_eq!(query::mail_address(&shard.state, &app(), &user("alice")).unwrap(), Some(SealedText::new("first")));
    assert!(apps::is_deactivated(&shard.state, &app(), &user("alice")).unwrap());
}
