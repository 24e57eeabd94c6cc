//! Tests of delivery without actors.

use std::cell::{Cell, RefCell};

use bytestring::ByteString;
use chat::event::{Event, SequencedEvent};
use chat::ids::{ClientMsgId, GroupId};
use chat::sealed::SealedText;
use chat::user::Item;
use chat::wire::UserItem;
use cluster::AppliedEvents;
use uuid::Uuid;

use super::super::ephemeral::{Ephemeral, PresenceUpdate};
use super::super::interest::bit;
use super::super::overflow::Overflow;
use super::super::recalls::{RecallChains, RecallPoint};
use super::*;

/// Counts the encoded events. It fails for seq 13, as if the body could not be decrypted.
#[derive(Default)]
struct CountingEncoder(Cell<u32>);

impl Encode for CountingEncoder {
    fn encode(&self, event: &SequencedEvent, written: Option<&ByteString>, is_recalled: bool) -> Option<ByteString> {
        self.0.set(self.0.get() + 1);
        let written = written.map_or_else(|| event.seq.to_string(), |frame| format!("{frame} from its leader"));
        let frame = if is_recalled { format!("{} recalled", event.seq) } else { written };
        (event.seq != 13).then(|| frame.into())
    }

    fn item(&self, _: &AppId, _: &UserId, item: &Item<SealedText>) -> UserItem {
        UserItem::from(Item { version: item.version, key: item.key.clone(), value: None })
    }

    fn join_text(&self, _: &AppId, _: &ConversationId, user: &UserId, text: &SealedText) -> String {
        format!("{user}: {}", text.as_str())
    }
}

/// Records its deliveries.
#[derive(Default)]
struct RecordingListener(RefCell<Vec<String>>);

impl Listener for RecordingListener {
    fn on_delivery(&self, _: u64, live: LiveDelivery<'_>) {
        let entry = match live {
            LiveDelivery::Events { events, .. } => {
                events.iter().map(|event| event.frame.to_string()).collect::<Vec<_>>().join(" ")
            }
            LiveDelivery::HeadMoved { head, .. } => format!("moved {head}"),
            LiveDelivery::Listed { .. } => "listed".to_owned(),
            LiveDelivery::ReadMoved(position) => format!("read {}", position.seq),
            LiveDelivery::ThreadMoved { thread, .. } => format!("thread {thread}"),
            LiveDelivery::JoinAsked { user, .. } => format!("{user} asks"),
            LiveDelivery::ItemsChanged { version, frame } => format!("items {version} {}", frame.is_some()),
            LiveDelivery::DeletedForMe { first, last, .. } => format!("deleted {first} to {last}"),
            LiveDelivery::LaterChanged => "later".to_owned(),
            LiveDelivery::Reconnect => "reconnect".to_owned(),
            LiveDelivery::PresenceChanged { frame, .. }
            | LiveDelivery::PresenceAnswer { frame, .. }
            | LiveDelivery::Ephemeral { frame, .. } => frame.to_string(),
        };
        self.0.borrow_mut().push(entry);
    }
}

fn app() -> AppId {
    AppId::new("main").unwrap()
}

fn user(name: &str) -> UserId {
    UserId::new(name).unwrap()
}

fn group(n: u128) -> ConversationId {
    ConversationId::Group(GroupId(Uuid::from_u128(n)))
}

fn left(n: u128, seq: u64, who: &str) -> Committed {
    let event = Event::Left { user: user(who) };
    Committed::Sequenced(SequencedEvent { app: app(), conversation: group(n), seq, time_ms: 0, event })
}

struct Fixture {
    core: DeliveryCore,
    interest: Arc<Interest>,
    encoder: CountingEncoder,
    listeners: Vec<Rc<RecordingListener>>,
}

impl Fixture {
    /// Alice on two devices and Bob, all following group 1; Alice's first device follows group 2 as well.
    fn new() -> Self {
        let interest = Arc::new(Interest::default());
        let mut core = DeliveryCore::new(bit(0), interest.clone(), None);
        let listeners: Vec<Rc<RecordingListener>> = (0..3).map(|_| Rc::default()).collect();
        for (number, name) in [(1, "alice"), (2, "alice"), (3, "bob")] {
            core.register(number, app(), user(name), listeners[number as usize - 1].clone());
            core.follow(number, &[group(1)]);
        }
        core.follow(1, &[group(2), group(2)]);
        Self { core, interest, encoder: CountingEncoder::default(), listeners }
    }

    fn deliver(&mut self, events: impl Into<AppliedEvents>) -> [String; 3] {
        self.core.deliver_batch(0, &EventBatch::new(events.into(), RecallPoint::default()), &self.encoder);
        self.take_deliveries()
    }

    fn take_deliveries(&self) -> [String; 3] {
        let heard = |ear: &Rc<RecordingListener>| ear.0.take().join(", ");
        [heard(&self.listeners[0]), heard(&self.listeners[1]), heard(&self.listeners[2])]
    }
}

#[test]
fn an_event_is_encoded_once_for_all_who_follow_and_not_at_all_without_followers() {
    let mut stage = Fixture::new();
    let heard = stage.deliver([left(1, 5, "x"), left(2, 1, "x"), left(1, 6, "alice"), left(3, 9, "x")]);
    assert_eq!(heard, ["5 6, 1", "5 6", "5 6"]);
    assert_eq!(stage.encoder.0.get(), 3);
    assert_eq!(stage.core.delivered, 7);
}

#[test]
fn another_worker_finds_the_events_encoded() {
    let mut one = Fixture::new();
    let mut other = Fixture::new();
    let batch = EventBatch::new(vec![left(1, 5, "x")].into(), RecallPoint::default());
    one.core.deliver_batch(0, &batch, &one.encoder);
    other.core.deliver_batch(0, &batch, &other.encoder);
    assert_eq!((one.encoder.0.get(), other.encoder.0.get()), (1, 0));
    assert_eq!(one.take_deliveries(), other.take_deliveries());
}

#[test]
fn what_is_written_already_is_passed_on() {
    let mut stage = Fixture::new();
    let events: [Committed; 3] = [left(1, 5, "x"), left(3, 9, "x"), left(1, 6, "x")];
    let frames = Arc::new([None, Some("nine".into()), Some("six".into())]);
    assert_eq!(stage.deliver(AppliedEvents { events: events.into(), frames }), ["5 six from its leader"; 3]);
}

fn sequenced(n: u128, seq: u64, event: Event) -> Committed {
    Committed::Sequenced(SequencedEvent { app: app(), conversation: group(n), seq, time_ms: 0, event })
}

fn message(n: u128, seq: u64) -> Committed {
    let author = user("alice");
    let client_msg_id = ClientMsgId(Uuid::from_u128(seq.into()));
    sequenced(n, seq, Event::Message { author, client_msg_id, body: None, relations: None })
}

#[test]
fn a_message_that_was_recalled_while_it_waited_has_no_text_for_any_worker() {
    let mut one = Fixture::new();
    let mut other = Fixture::new();
    let chains = RecallChains::default();
    let shard = ShardId(1);
    let events = [message(1, 5), message(1, 6), message(2, 7)];
    let recalls = chains.add(shard, &events);
    let batch = EventBatch::new(events.into(), recalls);
    one.core.deliver_batch(0, &batch, &one.encoder);
    assert_eq!(one.take_deliveries(), ["5 6, 7", "5 6", "5 6"]);
    chains.add(shard, &[sequenced(1, 8, Event::Recalled { target: 6, by: user("alice") })]);
    other.core.deliver_batch(0, &batch, &other.encoder);
    assert_eq!(other.take_deliveries(), ["5 6 recalled, 7", "5 6 recalled", "5 6 recalled"]);
    assert_eq!(other.encoder.0.get(), 2, "the other conversation was encoded already");
    chains.add_gap(shard);
    other.core.deliver_batch(0, &batch, &other.encoder);
    assert_eq!(
        other.take_deliveries(),
        ["moved 6, moved 7", "moved 6", "moved 6"],
        "history shows which were recalled"
    );
}

#[test]
fn the_same_group_id_in_two_apps_is_two_conversations() {
    let mut stage = Fixture::new();
    let Committed::Sequenced(event) = left(1, 5, "x") else { panic!() };
    let foreign = Committed::Sequenced(SequencedEvent { app: AppId::new("other").unwrap(), ..event });
    assert_eq!(stage.deliver([foreign, left(1, 5, "x")]), ["5", "5", "5"]);
}

#[test]
fn a_body_that_does_not_open_is_left_to_history() {
    assert_eq!(Fixture::new().deliver([left(2, 13, "x")]), ["moved 13", "", ""]);
}

#[test]
fn read_positions_go_to_ones_own_devices_and_the_peer() {
    let mut stage = Fixture::new();
    let private = ConversationId::private(user("alice"), user("bob"));
    let read = |conversation| Committed::ReadMoved {
        app: app(),
        conversation,
        user: user("alice"),
        receipt: chat::event::Receipt::Read,
        seq: 4,
        to_all: false,
    };
    assert_eq!(stage.deliver([read(private)]), ["read 4", "read 4", "read 4"]);
    assert_eq!(stage.deliver([read(group(1))]), ["read 4", "read 4", ""]);
}

#[test]
fn who_is_gone_leaves_no_trace() {
    let mut stage = Fixture::new();
    assert_eq!(stage.interest.workers_for(&[left(1, 1, "x")]), bit(0));
    stage.core.unfollow(3, &group(1));
    for session in 1..=3 {
        stage.core.unregister(session);
    }
    assert_eq!(stage.core.sizes(), (0, 0, 0));
    assert_eq!(stage.interest.workers_for(&[left(1, 1, "x"), left(2, 1, "x")]), 0);
    assert_eq!(stage.deliver([left(1, 1, "x")]), ["", "", ""]);
}

#[test]
fn what_the_queue_had_no_room_for_becomes_moved_heads() {
    let stage = Fixture::new();
    let overflow = Overflow::default();
    let listed = Committed::ConversationListed { app: app(), user: user("bob"), conversation: group(7), seq: 1 };
    overflow.add(&[left(1, 5, "x"), left(1, 9, "x"), left(4, 1, "x"), listed]);
    stage.core.deliver_overflow(0, overflow.take().unwrap());
    assert_eq!(stage.take_deliveries(), ["moved 9", "moved 9", "moved 9, listed"]);
    assert_eq!(overflow.take(), None);
}

#[test]
fn after_a_gap_in_one_shard_few_connect_again_and_those_that_follow_read_on() {
    const SHARDS: u16 = 16;
    const SESSIONS: u64 = 1_000;
    let mut core = DeliveryCore::new(bit(0), Arc::default(), None);
    let ears: Vec<Rc<RecordingListener>> = (0..SESSIONS).map(|_| Rc::default()).collect();
    let name = |number: u64| user(&format!("user{number}"));
    let talk = |number: u64| ConversationId::private(name(number), user("peer"));
    for (number, ear) in (0..SESSIONS).zip(&ears) {
        core.register(number, app(), name(number), ear.clone());
        core.follow(number, &[talk(number)]);
    }
    let gap = ShardId(3);
    let is_home = |number: &u64| ShardId::of_user(&app(), &name(*number), SHARDS) == gap;
    let follows = |number: &u64| ShardId::of_conversation(&app(), &talk(*number), SHARDS) == gap;
    let MissedEvents { conversations, sessions } = core.missed_events(&[gap].into(), SHARDS);
    let mut at_home = sessions.clone();
    at_home.sort_unstable();
    assert_eq!(at_home, (0..SESSIONS).filter(is_home).collect::<Vec<_>>());
    assert!((20..120).contains(&sessions.len()), "{} of {SESSIONS}", sessions.len());
    assert_eq!(conversations.len(), (0..SESSIONS).filter(follows).count());

    let receipts = vec![(user("peer"), Receipt::Read, 8)];
    let hidden_reads = Vec::new();
    let progress = ConversationProgress { head: 9, receipts, hidden_reads };
    conversations.iter().for_each(|missed| core.deliver_progress(0, missed, &progress));
    let expected = |number| if follows(&number) { "moved 9, read 8" } else { "" };
    assert!((0..SESSIONS).zip(&ears).all(|(number, ear)| ear.0.take().join(", ") == expected(number)));

    let count = sessions.len();
    assert!(core.reconnect_later(sessions) && !core.reconnect_later(Vec::new()), "once at a time");
    let reconnected = || ears.iter().filter(|ear| ear.0.take() == ["reconnect"]).count();
    assert!(core.reconnect_next(0, 10));
    assert_eq!(reconnected(), 10);
    assert!(!core.reconnect_next(0, SESSIONS as usize) && !core.reconnect_next(0, 10));
    assert_eq!(reconnected(), count - 10);
    assert!(core.reconnect_later(core.sessions()));
}

#[test]
fn what_is_said_beside_the_log_reaches_those_it_is_for() {
    let stage = Fixture::new();
    let said = |but: Option<&str>, n| Ephemeral::Frame {
        app: app(),
        conversation: group(n),
        except: but.map(user),
        frame: "typing".into(),
    };
    stage.core.deliver_ephemeral(0, &said(Some("alice"), 1));
    assert_eq!(stage.take_deliveries(), ["", "", "typing"]);
    stage.core.deliver_ephemeral(0, &said(None, 2));
    assert_eq!(stage.take_deliveries(), ["typing", "", ""]);
    // Numbers of sessions that are on other workers, or have ended, are ignored.
    let news = PresenceUpdate::Change { sessions: vec![2, 3, 9], user: user("carol"), frame: "here".into() };
    stage.core.deliver_ephemeral(0, &Ephemeral::Presence(news));
    assert_eq!(stage.take_deliveries(), ["", "here", "here"]);
    stage
        .core
        .deliver_ephemeral(0, &Ephemeral::Presence(PresenceUpdate::Answer { session: 1, re: 4, frame: "all".into() }));
    assert_eq!(stage.take_deliveries(), ["all", "", ""]);
    assert_eq!(stage.interest.listeners(&app(), &group(2)), bit(0));
    assert_eq!(stage.interest.listeners(&app(), &group(9)), 0);
}

#[test]
fn a_goodbye_reaches_everybody_once_in_parts() {
    let stage = Fixture::new();
    let parts: Vec<usize> = (0..2)
        .map(|part| {
            stage.core.reconnect(0, |session| session % 2 == part);
            stage.take_deliveries().iter().filter(|heard| *heard == "reconnect").count()
        })
        .collect();
    assert!(parts.iter().all(|count| *count > 0), "{parts:?}");
    assert_eq!(parts.iter().sum::<usize>(), 3);
}
