//! Tests the client with a node that drops connections, refuses requests and loses events, over real TLS and WebSocket
//! on loopback.

mod double;

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use campanile_client::{
    Auth, Client, ClientEvent, ClientOptions, ConnectError, CredentialsFuture, Events, SendError, Tls,
};
use double::{Double, Fate};
use protocol::errors::ErrorCode;
use protocol::ids::{ClientMsgId, DeviceId, GroupId};
use protocol::wire::{Credentials, Target};
use uuid::Uuid;

fn options(double: &Double) -> ClientOptions {
    let credentials = Credentials::Token("token".to_owned());
    ClientOptions::new(
        vec![double.url.clone()],
        double.tls.clone(),
        credentials,
        DeviceId::new("d").expect("a valid id"),
    )
}

fn group() -> Target {
    Target::Group(GroupId(Uuid::from_u128(1)))
}

/// The numbers of the next `n` events, without other items.
async fn seqs(events: &mut Events, n: usize) -> Vec<u64> {
    let mut seqs = Vec::new();
    while seqs.len() < n {
        let next = tokio::time::timeout(Duration::from_secs(180), events.next()).await.expect("an event in time");
        if let ClientEvent::Event(event) = next.expect("the client is open") {
            seqs.push(event.seq);
        }
    }
    seqs
}

#[tokio::test]
async fn a_send_survives_cuts_and_refusals_under_one_id_and_events_come_once() {
    let double = double::start().await;
    double.state.lock().unwrap().fates = [
        Fate::Ack,
        Fate::CommitAndCut,
        Fate::Ack,
        Fate::Refuse(ErrorCode::Unavailable),
        Fate::Cut,
        Fate::Refuse(ErrorCode::OutcomeUnknown),
    ]
    .into();
    let (client, mut events) = Client::connect(options(&double)).await.unwrap();

    let first = client.send_text(group(), "one").await.unwrap();
    assert_eq!((first.seq, first.duplicate), (1, false));
    let second = client.send_text(group(), "two").await.unwrap();
    assert_eq!((second.seq, second.duplicate), (2, true), "committed before the cut, found again by its id");
    let third = client.send_text(group(), "three").await.unwrap();
    assert_eq!((third.seq, third.duplicate), (3, false));

    assert_eq!(seqs(&mut events, 3).await, [1, 2, 3]);
    let stats = client.stats().await.unwrap();
    assert_eq!((stats.connections, stats.duplicates, stats.gaps), (3, 0, 0));
    let state = double.state.lock().unwrap();
    assert_eq!(state.sends.len(), 7, "one, two twice, three four times");
    assert_eq!(state.ids.len(), 3);
    let resumed_with: Vec<u64> = state.resumes.iter().skip(1).map(|have| have[0].seq).collect();
    assert_eq!(resumed_with, [1, 2]);
}

#[tokio::test]
async fn a_node_that_is_silent_or_says_goaway_is_left_for_another_one() {
    for fate in [Fate::Freeze, Fate::Goaway] {
        let doubles = double::start_several(2).await;
        // The first node would do the same again.
        doubles[0].state.lock().unwrap().fates = [fate; 100].into();
        let urls = doubles.iter().map(|double| double.url.clone()).collect();
        let patient = Duration::from_secs(180);
        let both = ClientOptions { urls, connect_timeout: patient, request_timeout: patient, ..options(&doubles[0]) };
        let (client, _events) = Client::connect(both).await.unwrap();
        let sent = client.send_text(group(), "one").await.unwrap();
        assert_eq!((sent.seq, doubles[1].state.lock().unwrap().log.len()), (1, 1), "{fate:?}");
    }
}

#[tokio::test]
async fn events_the_node_forgot_are_read_from_history() {
    let double = double::start().await;
    double.state.lock().unwrap().withheld = (2..=9).collect();
    let (client, mut events) = Client::connect(options(&double)).await.unwrap();
    for _ in 0..10 {
        client.send_text(group(), "hi").await.unwrap();
    }
    assert_eq!(seqs(&mut events, 10).await, (1..=10).collect::<Vec<_>>());
    let stats = client.stats().await.unwrap();
    assert_eq!((stats.gaps, stats.duplicates), (1, 0));
    assert!(stats.backfills >= 3, "pages of three: {stats:?}");
}

#[tokio::test]
async fn a_reader_that_never_reads_stops_no_send_and_loses_nothing() {
    let double = double::start().await;
    let (client, mut events) = Client::connect(options(&double)).await.unwrap();
    for _ in 0..700 {
        client.send_text(group(), "hi").await.unwrap();
    }
    assert_eq!(seqs(&mut events, 700).await, (1..=700).collect::<Vec<_>>());
}

/// Repeats `attempt` until it returns true. A client's deadline can also end while an answer is on its way, and its error
/// then rightly says less.
async fn until(what: &str, attempt: impl AsyncFn() -> bool) {
    let attempts = async { while !attempt().await {} };
    tokio::time::timeout(Duration::from_secs(180), attempts).await.expect(what);
}

#[tokio::test]
async fn the_deadline_says_what_is_known() {
    let id = ClientMsgId(Uuid::from_u128(9));
    let refused_with = async |code: ErrorCode| {
        let double = double::start().await;
        double.state.lock().unwrap().fates = [Fate::Refuse(code); 200].into();
        let short = ClientOptions { request_timeout: Duration::from_millis(300), ..options(&double) };
        let (client, _events) = Client::connect(short).await.unwrap();
        client.send_with_id(group(), id, protocol::wire::Body::Text { text: "hi".to_owned() }).await.unwrap_err()
    };
    until("a refused message is known to be not sent", async || {
        let error = refused_with(ErrorCode::Overloaded).await;
        matches!(error, SendError::NotSent { client_msg_id, last: Some(_) } if client_msg_id == id)
    })
    .await;
    until("an unknown outcome stays unknown", async || {
        let error = refused_with(ErrorCode::OutcomeUnknown).await;
        assert!(!matches!(error, SendError::NotSent { last: Some(_), .. }), "{error:?}");
        matches!(error, SendError::Unknown { client_msg_id, last: Some(_) } if client_msg_id == id)
    })
    .await;

    let double = double::start().await;
    double.state.lock().unwrap().fates = [Fate::Refuse(ErrorCode::Forbidden)].into();
    let (client, _events) = Client::connect(options(&double)).await.unwrap();
    assert!(matches!(client.send_text(group(), "x").await, Err(SendError::Rejected { .. })));
    assert!(matches!(client.send_text(group(), "x".repeat(70_000)).await, Err(SendError::TooLarge { .. })));
}

#[tokio::test]
async fn a_stopping_close_code_ends_the_client() {
    let double = double::start().await;
    double.state.lock().unwrap().fates = [Fate::Close(4507)].into();
    let (client, mut events) = Client::connect(options(&double)).await.unwrap();
    assert!(matches!(client.send_text(group(), "x").await, Err(SendError::Unknown { .. })));
    let mut last = None;
    while let Some(event) = events.next().await {
        last = Some(event);
    }
    assert!(matches!(last, Some(ClientEvent::Closed { code: 4507, .. })), "{last:?}");
    assert!(matches!(client.send_text(group(), "x").await, Err(SendError::NotSent { .. })));
}

#[tokio::test]
async fn a_token_that_is_over_is_replaced_or_ends_the_client() {
    let double = double::start().await;
    let over = [ErrorCode::TokenExpired, ErrorCode::LoginRevoked];
    double.state.lock().unwrap().refused = over.into();
    let asked = AtomicU32::new(0);
    let refreshed = Auth::Refreshed(Arc::new(move || -> CredentialsFuture {
        let token = format!("token {}", asked.fetch_add(1, Ordering::Relaxed));
        Box::pin(async move { Ok(Credentials::Token(token)) })
    }));
    let (client, _events) = Client::connect(ClientOptions { auth: refreshed, ..options(&double) }).await.unwrap();
    client.ping().await.unwrap();
    assert_eq!(double.state.lock().unwrap().tokens, ["token 0", "token 1", "token 2"]);

    for code in over {
        double.state.lock().unwrap().refused = [code].into();
        let error = Client::connect(options(&double)).await.map(drop).unwrap_err();
        assert!(matches!(&error, ConnectError::Refused(error) if error.code == code.number()), "{error:?}");
    }
}

#[tokio::test]
async fn messages_sent_without_waiting_keep_their_order_when_one_is_refused() {
    let double = double::start().await;
    let refuse = Fate::Refuse(ErrorCode::OutcomeUnknown);
    double.state.lock().unwrap().fates = [Fate::Ack, refuse, Fate::Ack, refuse, refuse].into();
    let (client, _events) = Client::connect(options(&double)).await.unwrap();
    let sent = futures_util::future::join_all((0..6).map(|n| client.send_text(group(), n.to_string()))).await;
    let seqs: Vec<u64> = sent.into_iter().map(|sent| sent.unwrap().seq).collect();
    assert_eq!(seqs, [1, 2, 3, 4, 5, 6]);
}

#[tokio::test]
async fn a_dead_first_node_is_passed_over_and_a_stranger_is_not_trusted() {
    let double = double::start().await;
    let mut some = options(&double);
    some.urls.insert(0, "wss://127.0.0.1:1".to_owned());
    let (client, _events) = Client::connect(some).await.unwrap();
    client.ping().await.unwrap();

    let other = rcgen::generate_simple_self_signed(vec!["127.0.0.1".to_owned()]).unwrap();
    let tls = Tls::from_ca_pem(other.cert.pem().as_bytes()).unwrap();
    until("the certificate is named as the reason", async || {
        let wary = ClientOptions { tls: tls.clone(), connect_timeout: Duration::from_millis(500), ..options(&double) };
        let error = Client::connect(wary).await.map(drop).unwrap_err();
        matches!(&error, ConnectError::Unreachable { last } if last.contains("TLS"))
    })
    .await;

    // The time ends during the first attempt.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let urls = vec![format!("wss://{}", silent.local_addr().unwrap())];
    let hasty = ClientOptions { urls, connect_timeout: Duration::from_millis(50), ..options(&double) };
    let error = Client::connect(hasty).await.map(drop).unwrap_err();
    assert!(matches!(&error, ConnectError::Unreachable { last } if !last.is_empty()), "{error:?}");
}
