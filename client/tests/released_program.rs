//! A program that was written against the release with feature level 6. It must compile and run unchanged in every
//! later one, so its `match` has no `_` and its struct literals have no `..`. The workspace turns on `latest`: an arm or
//! a field for that has `#[cfg(feature = "latest")]` here, and `tests/run interfaces` checks the types without it.

#[expect(dead_code, reason = "the other tests use the rest")]
mod double;

use std::collections::BTreeMap;
use std::time::Duration;

use campanile_client::chat::ids::{DeviceId, GroupId};
use campanile_client::chat::wire::{Credentials, Device, Target};
use campanile_client::{Auth, Client, ClientEvent, ClientOptions, Encoding, Sent};

fn describe(event: ClientEvent) -> String {
    match event {
        ClientEvent::Event(event) => format!("event {}", event.seq),
        ClientEvent::ReadMoved { conversation, user, seq }
        | ClientEvent::DeliveredMoved { conversation, user, seq } => format!("{conversation} {user} {seq}"),
        ClientEvent::ThreadMoved { conversation, thread, following, read } => {
            format!("{conversation} {thread} {following} {read}")
        }
        ClientEvent::Stream { conversation, from, client_msg_id, offset, text } => {
            format!("{conversation} {from} {client_msg_id:?} {offset} {text}")
        }
        ClientEvent::DeletedForMe { conversation, first, last } => format!("{conversation} {first} {last}"),
        ClientEvent::ItemsChanged { items, version } => format!("{items:?} {version}"),
        ClientEvent::LaterChanged | ClientEvent::Reconnected => String::new(),
        ClientEvent::JoinAsked { group, user, text } => format!("{group:?} {user} {text}"),
        ClientEvent::ConversationAdded { conversation, live_after } => format!("{conversation} {live_after}"),
        ClientEvent::ConversationRemoved { conversation } => conversation.to_string(),
        ClientEvent::MustResync { conversation, reason, next_seq } => format!("{conversation} {reason:?} {next_seq}"),
        ClientEvent::Presence { users } => format!("{users:?}"),
        ClientEvent::Typing { conversation, user } => format!("{conversation} {user}"),
        ClientEvent::Signal { conversation, from, body } => format!("{conversation} {from} {body:?}"),
        ClientEvent::PollChanged { conversation, seq, counts, voters, version, mine } => {
            format!("{conversation} {seq} {counts:?} {voters} {version} {mine:?}")
        }
        ClientEvent::Disconnected { why } => why,
        ClientEvent::Goaway { reconnect_after_ms } => reconnect_after_ms.to_string(),
        ClientEvent::Closed { code, why } => format!("{code} {why}"),
    }
}

#[tokio::test]
async fn a_released_program_sends_and_receives() {
    let node = double::start().await;
    let options = ClientOptions {
        urls: vec![node.url.clone()],
        tls: node.tls.clone(),
        auth: Auth::Fixed(Credentials::Token("token".to_owned())),
        device: Device {
            id: DeviceId::new("desk").unwrap(),
            platform: "server".to_owned(),
            name: String::new(),
            features: BTreeMap::new(),
        },
        have: Vec::new(),
        connect_timeout: Duration::from_secs(180),
        request_timeout: Duration::from_secs(180),
        encoding: Encoding::Json,
        stay: false,
        threads: false,
        factor: None,
    };
    let (client, mut events) = Client::connect(options).await.unwrap();
    let group = Target::Group(GroupId(uuid::Uuid::from_u128(1)));
    let Sent { conversation, seq, duplicate } = client.send_text(group, "hello").await.unwrap();
    assert_eq!((conversation, seq, duplicate), (double::conversation(), 1, false));
    let received = async { while describe(events.next().await.expect("the client is open")) != "event 1" {} };
    tokio::time::timeout(Duration::from_secs(180), received).await.unwrap();
}
