//! No converter gives an account or a group more access than it had at the source.

use chat::group::{GroupSettings, JoinMode, PINS_ATTRIBUTE, Role, Visibility};
use chat::user::AccountKind;
use jiff::tz::TimeZone;
use node_interchange::FormatLine;
use serde_json::{Value, json};

use super::discord::{self, DiscordExport};
use super::draft::{Draft, DraftChat, DraftEntry};
use super::mangled_tests::each_piece;
use super::matrix::MatrixServer;
use super::mattermost::MattermostExport;
use super::omissions::Omitted;
use super::slack::{SlackExport, SlackFile};
use super::telegram::{self, TelegramExport};
use super::whatsapp::{WhatsappChat, WhatsappChoices};
use super::{lines, readers};

fn with(mut record: Value, fields: &Value) -> Value {
    record.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    record
}

/// In each export, the user under test has an id that ends in 7. Without `user`, only a message names that user.
fn slack(user: Option<Value>, [users, channels]: [&str; 2], message: &Value) -> Draft {
    let mut draft = Draft::default();
    let mut export = SlackExport::default();
    let owner =
        json!({ "id": "U1", "team_id": "T1", "is_primary_owner": true, "enterprise_user": { "enterprise_id": "T1" } });
    for record in user.map(|user| with(json!({ "id": "U7", "team_id": "T1" }), &user)).into_iter().chain([owner]) {
        export.add(SlackFile::Users, users, &record, &mut draft);
    }
    export.finish_file(&mut draft);
    let channel = json!({ "id": "C1", "name": "plans", "creator": "U7", "members": ["U1", "U7"] });
    export.add(SlackFile::of(channels).unwrap(), channels, &channel, &mut draft);
    export.add(SlackFile::Day, "C1/2024-01-01.json", &with(json!({ "ts": "1", "user": "U7" }), message), &mut draft);
    draft
}

fn mattermost(line: Option<(&str, Value)>, channel: &Value) -> Draft {
    let mut draft = Draft::default();
    let mut export = MattermostExport::default();
    let user = json!({ "username": "u7", "teams": [{ "name": "t", "channels": [{ "name": "c" }] }] });
    let role = |permissions: Value| json!({ "permissions": permissions });
    let lines = [
        ("scheme", json!({ "name": "news", "default_channel_user_role": role(json!(["read_channel"])) })),
        ("scheme", json!({ "name": "talk", "default_channel_user_role": role(json!(["create_post"])) })),
        ("team", json!({ "name": "t" })),
        ("channel", with(json!({ "team": "t", "name": "c", "type": "O" }), channel)),
    ];
    let post = ("post", json!({ "team": "t", "channel": "c", "user": "u7", "create_at": 1 }));
    for (kind, record) in lines.into_iter().chain(line.map(|(kind, line)| (kind, with(user, &line)))).chain([post]) {
        export.add(&json!({ "type": kind, kind: record }), &mut draft).unwrap();
    }
    draft
}

fn matrix(account: Option<Value>, is_listed: bool, settings: &[(&str, Value)]) -> Draft {
    let mut draft = Draft::default();
    let mut server = MatrixServer::new(&"https://matrix.example".parse().unwrap(), &Value::Null);
    account.iter().for_each(|account| server.add_user(&with(json!({ "name": "@a:7" }), account), &mut draft));
    let event = |kind: &str, key: &str, content: &Value| json!({ "type": kind, "state_key": key, "sender": "@a:7", "content": content });
    let usual = [("m.room.create", json!({})), ("m.room.name", json!({ "name": "plans" }))];
    let mut state: Vec<Value> = settings.iter().chain(&usual).map(|(kind, content)| event(kind, "", content)).collect();
    state.push(event("m.room.member", "@a:7", &json!({ "membership": "join" })));
    let mut room = server.add_room("!1", is_listed, &state, &mut draft).unwrap();
    let message = json!({ "type": "m.room.message", "event_id": "$1", "sender": "@a:7", "origin_server_ts": 1 });
    server.add_event(&mut room, &message, &mut draft);
    room.finish(&mut draft);
    draft
}

/// A room with this present `visibility`. In its `timeline`, the user `joins` or is `renamed`, the room `hides` or
/// `opens` its history, and `reopens` it after a hiding that the timeline lacks. Other words are messages.
fn matrix_with(visibility: &str, timeline: &str) -> Draft {
    let mut draft = Draft::default();
    let mut server = MatrixServer::new(&"https://matrix.example".parse().unwrap(), &Value::Null);
    server.add_user(&json!({ "name": "@a:7" }), &mut draft);
    let content = json!({ "membership": "join" });
    let member = json!({ "type": "m.room.member", "state_key": "@a:7", "content": content, "origin_server_ts": 9 });
    let setting = |visibility: &str| {
        let content = json!({ "history_visibility": visibility });
        json!({ "type": "m.room.history_visibility", "state_key": "", "content": content })
    };
    let after =
        |event: Value, before: &Value| with(event, &json!({ "unsigned": { "prev_content": before["content"] } }));
    let mut room = server.add_room("!1", false, &[member.clone(), setting(visibility)], &mut draft).unwrap();
    for (time_ms, word) in (1_u64..).zip(timeline.split(' ')) {
        let event = match word {
            "joins" => member.clone(),
            "renamed" => after(member.clone(), &member),
            "hides" => setting("joined"),
            "opens" => setting("shared"),
            "reopens" => after(setting("shared"), &setting("invited")),
            text => json!({ "type": "m.room.message", "event_id": text, "sender": "@b:1", "origin_server_ts": time_ms,
                "content": { "body": text } }),
        };
        server.add_event(&mut room, &event, &mut draft);
    }
    room.finish(&mut draft);
    draft
}

/// An unnamed room in which `a` writes, and whose `visibility` never changes. In its `timeline`, the other person gets the
/// memberships `invite`, `join`, `leave` and `ban`. Other words are messages. Returns whether it becomes a private
/// chat, and the messages that this person reads here.
fn matrix_pair(visibility: &str, timeline: &str) -> (bool, String) {
    let mut draft = Draft::default();
    let mut server = MatrixServer::new(&"https://matrix.example".parse().unwrap(), &Value::Null);
    ["@a:1", "@b:1"].iter().for_each(|name| server.add_user(&json!({ "name": name }), &mut draft));
    let state = |kind: &str, key: &str, content: Value| json!({ "type": kind, "state_key": key, "content": content });
    let member = |user, membership| state("m.room.member", user, json!({ "membership": membership }));
    let setting = state("m.room.history_visibility", "", json!({ "history_visibility": visibility }));
    let start = [state("m.room.create", "", json!({})), member("@a:1", "join"), setting];
    let is_membership = |word: &&str| ["invite", "join", "leave", "ban"].contains(word);
    let last = timeline.split(' ').rfind(is_membership).unwrap();
    let mut room = server.add_room("!1", false, &[&start[..], &[member("@b:1", last)]].concat(), &mut draft).unwrap();
    let later = (1_u64..).zip(timeline.split(' ')).map(|(time_ms, word)| match is_membership(&word) {
        true => member("@b:1", word),
        false => json!({ "type": "m.room.message", "event_id": word, "sender": "@a:1", "origin_server_ts": time_ms }),
    });
    start.into_iter().chain(later).for_each(|event| server.add_event(&mut room, &event, &mut draft));
    room.finish(&mut draft);
    let from_ms = match &draft.chats["!1"] {
        DraftChat::Private(_) => 0,
        DraftChat::Group(group) if group.members.contains_key("@b:1") => group.reads_from_ms["@b:1"],
        DraftChat::Group(_) => u64::MAX,
    };
    let read = draft.entries.iter().filter_map(|(_, entry)| match entry {
        DraftEntry::Message(message) if message.time_ms >= from_ms => Some(message.id.as_str()),
        _ => None,
    });
    (matches!(draft.chats["!1"], DraftChat::Private(_)), Vec::from_iter(read).join(" "))
}

fn discord(author: &Value) -> Draft {
    let mut draft = Draft::default();
    let mut export = DiscordExport::default();
    let author = with(json!({ "id": "7", "name": "ann" }), author);
    let message = json!({ "id": "1", "type": "Default", "timestamp": "2024-01-01T00:00:00Z", "author": author });
    let file = format!(r#"{{"channel": {{"id": "1", "name": "plans"}}, "messages": [{message}]}}"#);
    each_piece(file.as_bytes(), discord::enters, |keys, piece| export.add("a.json", keys, piece, &mut draft));
    draft
}

fn telegram(kind: &str, message: &Value) -> Draft {
    let mut draft = Draft::default();
    let mut export = TelegramExport::new("result.json", None);
    let message = with(json!({ "id": 1, "date_unixtime": "1", "from": "Ann", "from_id": "user7" }), message);
    let file = format!(r#"{{"id": 7, "name": "plans", "type": "{kind}", "messages": [{message}]}}"#);
    each_piece(file.as_bytes(), telegram::enters, |keys, piece| export.add(keys, piece, &mut draft).unwrap());
    draft
}

/// All lines are of the same minute.
fn whatsapp(lines: &str) -> Draft {
    let mut draft = Draft::default();
    let choices = &WhatsappChoices::default();
    let chat = WhatsappChat { title: "7", path: "7.txt", time_zone: &TimeZone::UTC, choices, has_file: &|_| false };
    let text: String = lines.split('|').flat_map(|line| ["13/03/2024, 09:00 - ", line, "\n"]).collect();
    chat.add(&text, &mut draft).unwrap();
    draft
}

/// What the lines of the import give to the user under test, and to the members of the group.
fn access(mut draft: Draft) -> [String; 2] {
    readers::settle(&mut draft, None);
    let mut user = Vec::new();
    let mut group = Vec::new();
    for line in lines::of_users_and_groups(&draft) {
        match line {
            FormatLine::User(line) if line.id.ends_with('7') => {
                assert!(!line.kind.works_for_app(), "staff and bots reach every user");
                user.extend([(true, "user"), (line.kind == AccountKind::Limited, "limited")]);
                user.push((line.deactivated, "deactivated"));
            }
            FormatLine::Membership(line) if line.user.ends_with('7') => {
                user.extend([(line.role == Some(Role::Owner), "owner"), (line.role == Some(Role::Admin), "admin")]);
                user.push((line.muted_until.is_some(), "muted"));
            }
            FormatLine::Group(line) => {
                let usual = GroupSettings::new(line.kind);
                let rights = line.rights.unwrap_or(usual.rights);
                group.extend([
                    (line.findable, "find"),
                    (line.join.unwrap_or(usual.join) == JoinMode::Open, "join"),
                    (line.history.unwrap_or(usual.history) == Visibility::All, "history"),
                    (rights.send == Role::Member, "write"),
                    (rights.invite == Role::Member, "invite"),
                    (line.attributes.contains_key(PINS_ATTRIBUTE), "pin"),
                    (line.ownerless, "ownerless"),
                ]);
            }
            _ => {}
        }
    }
    [user, group].map(|all| Vec::from_iter(all.into_iter().filter(|(has, _)| *has).map(|(_, word)| word)).join(" "))
}

#[test]
fn each_kind_of_account_of_each_source_keeps_its_limits() {
    let none = &json!({});
    let of_slack = |user: Value| slack(Some(user), ["users.json", "channels.json"], none);
    let of_mattermost = |user: Value| mattermost(Some(("user", user)), none);
    let of_matrix = |account: Value| matrix(Some(account), true, &[]);
    let with_levels = |levels: Value| matrix(Some(json!({})), true, &[("m.room.power_levels", levels)]);
    let channel_admin = json!([{ "name": "t", "channels": [{ "name": "c", "roles": "channel_admin" }] }]);
    let creation = json!({ "type": "service", "action": "create_group", "actor": "Ann", "actor_id": "user7" });
    let rows = [
        (of_slack(json!({})), "user owner"),
        (of_slack(json!({ "is_restricted": true })), "user limited"),
        (of_slack(json!({ "is_ultra_restricted": true })), "user limited"),
        (of_slack(json!({ "is_stranger": true })), "user limited"),
        (of_slack(json!({ "team_id": "T2", "is_admin": true })), "user limited"),
        (of_slack(json!({ "team_id": "T2", "enterprise_user": { "enterprise_id": "T1" } })), "user owner"),
        (of_slack(json!({ "is_bot": true })), "user deactivated"),
        (of_slack(json!({ "deleted": true })), "user deactivated"),
        (of_slack(json!({ "deleted": true, "is_restricted": true })), "user limited deactivated"),
        (slack(None, ["users.json", "channels.json"], none), "user limited deactivated"),
        (slack(Some(json!({ "is_admin": true })), ["users.json", "mpims.json"], none), "user"),
        (of_mattermost(json!({ "roles": "system_user" })), "user"),
        (of_mattermost(json!({ "roles": "system_admin system_user" })), "user owner"),
        (of_mattermost(json!({ "teams": channel_admin })), "user owner"),
        (of_mattermost(json!({ "roles": "system_guest", "teams": channel_admin })), "user limited"),
        (of_mattermost(json!({ "teams": [] })), "user limited"),
        (of_mattermost(json!({ "delete_at": 1 })), "user deactivated"),
        (mattermost(Some(("bot", json!({}))), none), "user deactivated"),
        (mattermost(None, none), "user limited deactivated"),
        (of_matrix(json!({})), "user owner"),
        (of_matrix(json!({ "is_guest": 1 })), "user limited"),
        (of_matrix(json!({ "user_type": "bot" })), "user deactivated"),
        (of_matrix(json!({ "user_type": "support" })), "user deactivated"),
        (of_matrix(json!({ "appservice_id": "bridge" })), "user deactivated"),
        (of_matrix(json!({ "deactivated": true })), "user deactivated"),
        (of_matrix(json!({ "locked": true })), "user deactivated"),
        (of_matrix(json!({ "suspended": true })), "user deactivated"),
        (of_matrix(json!({ "shadow_banned": true })), "user deactivated"),
        (matrix(None, true, &[]), "user limited deactivated"),
        (with_levels(json!({ "users": {} })), "user"),
        (with_levels(json!({ "users": { "@a:7": -1 } })), "user muted"),
        (discord(&json!({ "roles": [{ "name": "Board" }] })), "user"),
        (discord(&json!({ "isBot": true })), "user deactivated"),
        (discord(&json!({ "name": "Deleted User" })), "user deactivated"),
        (telegram("private_group", none), "user"),
        (telegram("private_group", &creation), "user owner"),
        (telegram("private_group", &json!({ "from": null })), "user deactivated"),
        (telegram("public_channel", &json!({ "from_id": "channel7" })), "user deactivated"),
        (telegram("bot_chat", none), "user deactivated"),
        (whatsapp("Ann 7: hello"), "user"),
        (whatsapp("~Ann: hello"), "user"),
        (whatsapp("Ann 7 created group \"7\""), "user owner"),
    ];
    for (row, (draft, expected)) in rows.into_iter().enumerate() {
        assert_eq!(access(draft)[0], expected, "row {row}");
    }
}

#[test]
fn a_member_reads_nothing_that_the_source_hid() {
    let rows = [
        (whatsapp("Bo added Ann 7|Bo: old|Ann 7: new"), "old new"),
        (whatsapp("Bo added Cy|Bo: old|Ann 7: new"), "old new"),
        (whatsapp("Bo: old|Bo added Ann 7|Ann 7: new"), "new"),
        (whatsapp("Bo: old|Bo added +41|Ann 7: new"), "new"),
        (whatsapp("Bo: old|Bo added Ann 7|~Ann 7: new"), "new"),
        (whatsapp("Bo: old|Bo added Cy|Cy: older|Bo added Ann 7|Ann 7: new"), "new"),
        (whatsapp("Ann 7: old|Ann 7 left|Bo: away|Bo added Ann 7|Bo: new"), "new"),
        (whatsapp("Ann 7: old|Ann 7 left|Bo: away|Ann 7: new"), "new"),
        (whatsapp("Bo: old|Bo added +41|+41: new|+41 changed to +47|+47: newer"), "new newer"),
        (whatsapp("Bo: old|Bo lisäsi henkilön Ann 7|Bo: new|Ann 7: newer"), "new newer"),
        (whatsapp("Bo: old|+41 liittyi|Ann 7: new"), "new"),
        (whatsapp("Ann 7: old|Ann 7 poistui|Bo: away|Ann 7 liittyi|Ann 7: new"), "new"),
        (whatsapp("Ann 7: old|Ann 7 vaihtoi kuvakkeen|Bo: new|Ann 7: newer"), "old new newer"),
        (whatsapp("Bo: old|Bo changed this group's icon|Ann 7: new"), "old new"),
        (matrix_with("shared", "old joins new"), "old new"),
        (matrix_with("joined", "old joins new"), "new"),
        (matrix_with("invited", "old joins new"), "new"),
        (matrix_with("joined", "old renamed new"), ""),
        (matrix_with("shared", "hides secret opens old joins new"), "old new"),
        (matrix_with("shared", "hides secret joins old opens new"), "old new"),
        (matrix_with("shared", "hides secret opens old renamed new"), "old new"),
        (matrix_with("shared", "old joins hides new opens newer"), "old new newer"),
        (matrix_with("shared", "secret joins old reopens new"), "old new"),
    ];
    for (row, (draft, expected)) in rows.into_iter().enumerate() {
        let from_ms = lines::of_users_and_groups(&draft).find_map(|line| match line {
            FormatLine::Membership(line) if line.user.contains('7') => Some(line.reads_from.unwrap_or_default().0),
            _ => None,
        });
        let read = draft.entries.iter().filter_map(|(_, entry)| match entry {
            DraftEntry::Message(message) if message.time_ms >= from_ms.unwrap() => Some(message.content.text.as_str()),
            _ => None,
        });
        assert_eq!(Vec::from_iter(read).join(" "), expected, "row {row}");
    }
    let warnings = |now| matrix_with(now, "hides secret opens").omissions.count(Omitted::EarlierHistory);
    assert_eq!(["shared", "joined"].map(warnings), [1, 0]);
}

#[test]
fn matrix_room_of_two_is_a_private_chat_only_if_both_read_everything() {
    let rows = [
        ("shared", "old invite join new", true, "old new"),
        ("shared", "invite unanswered", true, "unanswered"),
        ("shared", "invite join old leave", true, "old"),
        ("shared", "invite join old leave away invite join new", true, "old away new"),
        ("shared", "invite join old leave secret", false, ""),
        ("shared", "invite join old leave secret invite ban", false, ""),
        ("shared", "secret invite leave", false, ""),
        ("shared", "invite secret ban", false, ""),
        ("invited", "invite old leave", true, "old"),
        ("world_readable", "invite join old leave public", true, "old public"),
        ("invited", "invite old join new", true, "old new"),
        ("invited", "secret invite join new", false, "new"),
        ("invited", "invite join leave secret invite join new", false, "new"),
        ("joined", "invite join new", true, "new"),
        ("joined", "invite secret join new", false, "new"),
        ("joined", "invite secret", false, ""),
    ];
    for (visibility, timeline, is_private, read) in rows {
        assert_eq!(matrix_pair(visibility, timeline), (is_private, read.to_owned()), "{visibility}: {timeline}");
    }
}

#[test]
fn each_kind_of_group_of_each_source_keeps_its_limits() {
    let none = &json!({});
    let of_slack = |lists| slack(Some(json!({})), lists, none);
    let restricted = json!({ "subtype": "channel_posting_permissions" });
    let of_mattermost = |channel: Value| mattermost(Some(("user", json!({}))), &channel);
    let of_matrix = |is_listed, kind, content: Value| matrix(Some(json!({})), is_listed, &[(kind, content)]);
    let levels = |levels: Value| of_matrix(true, "m.room.power_levels", levels);
    let rows = [
        (of_slack(["users.json", "channels.json"]), "find join history write pin"),
        (of_slack(["users.json", "groups.json"]), "history write invite pin"),
        (of_slack(["org_users.json", "channels.json"]), "history write invite pin"),
        (slack(Some(json!({})), ["users.json", "channels.json"], &restricted), "find join history"),
        (of_mattermost(json!({})), "find join history write ownerless"),
        (of_mattermost(json!({ "type": "P" })), "history write invite ownerless"),
        (of_mattermost(json!({ "type": "P", "scheme": "talk" })), "history write ownerless"),
        (of_mattermost(json!({ "scheme": "news" })), "find join history ownerless"),
        (of_mattermost(json!({ "scheme": "missing" })), "find join history ownerless"),
        (of_matrix(true, "m.room.join_rules", json!({ "join_rule": "public" })), "find join history write"),
        (of_matrix(false, "m.room.join_rules", json!({ "join_rule": "public" })), "join history write"),
        (of_matrix(true, "m.room.join_rules", json!({ "join_rule": "knock" })), "history write invite"),
        (of_matrix(true, "m.room.history_visibility", json!({ "history_visibility": "joined" })), "write invite"),
        (matrix_with("shared", "hides secret opens"), "write invite ownerless"),
        (matrix_with("shared", "hides opens old"), "history write invite ownerless"),
        (levels(json!({ "invite": "50" })), "history write ownerless"),
        (levels(json!({ "events_default": 10 })), "history invite ownerless"),
        (discord(none), "history write ownerless"),
        (telegram("public_supergroup", none), "find join history write ownerless"),
        (telegram("private_group", none), "history write ownerless"),
        (telegram("private_channel", none), "history ownerless"),
        (whatsapp("Ann: hello"), "write ownerless"),
    ];
    for (row, (draft, expected)) in rows.into_iter().enumerate() {
        assert_eq!(access(draft)[1], expected, "row {row}");
    }
}
