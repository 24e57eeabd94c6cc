//! Tests that no export makes a core panic, or gives lines that name an unknown user.

use std::collections::BTreeMap;

use jiff::tz::TimeZone;
use reqwest::Url;
use serde_json::{Value, json};

use super::discord::{self, DiscordExport};
use super::draft::{Draft, DraftEntry};
use super::encoding::as_utf_8;
use super::json::{self, JsonEntering, JsonPiece, JsonPieces};
use super::lines::{self, ChatPlace};
use super::matrix::MatrixServer;
use super::mattermost::MattermostExport;
use super::people::SourcePeople;
use super::slack::{self, SlackExport, SlackFile};
use super::stamps::DateOrder;
use super::telegram::{self, TelegramExport};
use super::whatsapp::{WhatsappChat, WhatsappChoices};
use super::{mrkdwn, names, readers};
use crate::{growth, mangled};

/// `convert` returns whether it accepts the input.
fn each_export(examples: &[Vec<u8>], mut convert: impl FnMut(&[u8], &mut Draft) -> bool) {
    mangled::sample(8, examples, |input| {
        if input.len() > 8_000 {
            return false;
        }
        let mut draft = Draft::new("source", SourcePeople::default());
        let is_accepted = convert(input, &mut draft);
        readers::settle(&mut draft, None);
        SourcePeople::from_text(&draft.people.to_text()).expect("the next conversion reads the user ids");
        assert!(lines::of_users_and_groups(&draft).all(|line| serde_json::to_string(&line).is_ok()));
        for (chat, entry) in &draft.entries {
            let (DraftEntry::Message(message), Some(chat)) = (entry, draft.chats.get(chat)) else { continue };
            let reacting = message.reactions.iter().map(|reaction| &reaction.user);
            let mut users = reacting.chain(&message.content.mentions).chain([&message.from]);
            assert!(users.all(|user| draft.people.get(user).is_some()), "{message:?}");
            assert!(!lines::of_message((**message).clone(), &ChatPlace::of(chat)).is_empty());
        }
        is_accepted
    });
}

pub(super) fn each_piece(input: &[u8], enters: JsonEntering, mut each: impl FnMut(&[String], &JsonPiece)) {
    let mut pieces = JsonPieces::new(as_utf_8(input).unwrap(), enters);
    while let Ok(Some(piece)) = pieces.read() {
        each(pieces.path(), &piece);
    }
}

#[test]
fn a_mangled_slack_export_is_converted() {
    let files: BTreeMap<String, Value> = serde_json::from_str(include_str!("data/slack.json")).unwrap();
    let examples: Vec<Vec<u8>> =
        files.values().filter(|list| list.is_array()).map(|list| serde_json::to_vec(list).unwrap()).collect();
    each_export(&examples, |input, draft| {
        let mut export = SlackExport::default();
        export.add(SlackFile::PublicChannels, "channels.json", &json!({ "id": "C1" }), draft);
        let mut has_records = false;
        each_piece(input, slack::enters, |_, piece| {
            let JsonPiece::Value(record) = piece else { return };
            has_records = true;
            for kind in [SlackFile::Users, SlackFile::PrivateChats, SlackFile::PublicChannels, SlackFile::Day] {
                export.add(kind, "C1/2023-11-14.json", record, draft);
            }
        });
        has_records
    });
}

#[test]
fn a_mangled_mattermost_export_is_converted() {
    each_export(&[include_bytes!("data/mattermost.jsonl").to_vec()], |input, draft| {
        let mut export = MattermostExport::default();
        let mut input = as_utf_8(input).unwrap();
        while let Some(piece) = json::read_line(&mut input).unwrap() {
            if let JsonPiece::Value(line) = piece {
                export.add(&line, draft);
            }
        }
        !draft.entries.is_empty()
    });
}

#[test]
fn a_mangled_telegram_export_is_converted() {
    each_export(&[include_bytes!("data/telegram.json").to_vec()], |input, draft| {
        let mut export = TelegramExport::new("result.json", Some(TimeZone::UTC));
        each_piece(input, telegram::enters, |path, piece| export.add(path, piece, draft).unwrap());
        export.finish_chat(draft);
        !draft.entries.is_empty()
    });
}

#[test]
fn a_mangled_whatsapp_chat_is_converted() {
    each_export(&[include_bytes!("data/whatsapp.txt").to_vec()], |input, draft| {
        let chat = WhatsappChat {
            title: "Choir",
            path: "Choir.txt",
            time_zone: &TimeZone::UTC,
            choices: &WhatsappChoices { date_order: Some(DateOrder::Mdy), ..WhatsappChoices::default() },
            has_file: &|_| true,
        };
        chat.add(&String::from_utf8_lossy(input), draft).is_ok() && !draft.entries.is_empty()
    });
}

#[test]
fn a_mangled_discord_export_is_converted() {
    each_export(&[include_bytes!("data/discord.json").to_vec()], |input, draft| {
        let mut export = DiscordExport::default();
        each_piece(input, discord::enters, |keys, piece| export.add("general.json", keys, piece, draft));
        export.finish(draft);
        !draft.entries.is_empty()
    });
}

#[test]
fn mangled_matrix_events_name_no_address_but_those_of_media() {
    let event = |kind: &str, content: Value| {
        let event =
            json!({ "type": kind, "event_id": "$1", "sender": "@a:b", "origin_server_ts": 1, "content": content });
        serde_json::to_vec(&event).unwrap()
    };
    let reply = json!({ "rel_type": "m.thread", "event_id": "$0", "m.in_reply_to": { "event_id": "$0" } });
    let examples = [
        event("m.room.message", json!({ "msgtype": "m.file", "body": "a", "url": "mxc://b/c/../../../../admin?x#y" })),
        event(
            "m.room.message",
            json!({ "msgtype": "m.image", "body": "> <@a:b> c\n\nd", "url": "mxc://../..", "m.relates_to": reply }),
        ),
        event("m.room.message", json!({ "msgtype": "m.location", "body": "Here", "geo_uri": "geo:52.5,13.4;u=35" })),
        event("m.reaction", json!({ "m.relates_to": { "rel_type": "m.annotation", "event_id": "$0", "key": "👍" } })),
        br#"{"type": "m.room.member", "state_key": "@a:b", "content": {"membership": "join", "displayname": "A"}}"#
            .to_vec(),
    ];
    let server = MatrixServer::new(&Url::parse("https://matrix.example/").unwrap(), &json!({ "versions": ["v1.11"] }));
    each_export(&examples, |input, draft| {
        let Some(event) = json::parse(input) else { return false };
        let mut room = server.add_room("!1", true, std::slice::from_ref(&event), draft).unwrap();
        server.add_event(&mut room, &event, draft);
        room.finish(draft);
        for (_, entry) in &draft.entries {
            let DraftEntry::Message(message) = entry else { continue };
            for url in message.files.iter().filter_map(|file| file.url.as_deref()) {
                let below = url.strip_prefix("https://matrix.example/_matrix/client/v1/media/download/");
                assert!(
                    below.is_some_and(|rest| rest.matches('/').count() == 1 && !rest.contains(['?', '#'])),
                    "{url}"
                );
            }
        }
        true
    });
}

#[test]
fn the_cost_of_mangled_or_long_markup_grows_in_a_line() {
    let convert =
        |text: &str| drop(mrkdwn::SlackText::new(text, &Default::default(), &mut Draft::default()).convert(text));
    mangled::each_text(&["*a* ~ü~ `b` ```c``` <@U1|ö> <https://a.example|b> :+1::skin-tone-2: &amp;"], |text| {
        if text.len() < 1_000 {
            convert(text);
            names::decode_all(&[text.as_bytes().to_vec()]);
        }
        text.len() < 1_000
    });
    for part in ["*a ", "`", "<", ":a"] {
        growth::assert_linear(part, 16 * 1_024, |bytes| part.repeat(bytes / part.len()), |text| convert(text));
    }
}
