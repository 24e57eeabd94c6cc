//! What users and the app's backend write. Each party has a marked word in every field.

use anyhow::Result;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use chat::ids::ConversationId;
use chat::limits;
use node_base::clock::unix_ms;
use serde_json::{Value, json};
use tests::attachments::ask_all;
use tests::{until, user};
use uuid::Uuid;

use super::scene::{Scene, SceneUser, plain};
use crate::accounts::password_reset::body_of;

/// She writes no marked word, reads all groups, and is never erased.
pub(super) const WITNESS: &str = "cara";
const CHOIR: Uuid = Uuid::from_u128(1);
const BAND: Uuid = Uuid::from_u128(2);
/// The parties wait to be let in here.
pub(super) const CLUB: Uuid = Uuid::from_u128(3);
pub(super) const CROWD: Uuid = Uuid::from_u128(4);
pub(super) const SALE: Uuid = Uuid::from_u128(8);

/// A user who uses every feature, in a group and with a peer.
pub(super) struct Party {
    pub(super) name: &'static str,
    pub(super) peer: &'static str,
    pub(super) group: Uuid,
    pub(super) own_group: Uuid,
}

pub(super) const MEMBER: Party = Party { name: "wren", peer: "olga", group: CHOIR, own_group: Uuid::from_u128(5) };
pub(super) const OWNER: Party = Party { name: "olga", peer: WITNESS, group: CHOIR, own_group: Uuid::from_u128(6) };
/// He has conversations apart from the others, whose words must still be there when they are erased.
pub(super) const HELD: Party = Party { name: "hugo", peer: WITNESS, group: BAND, own_group: Uuid::from_u128(7) };
pub(super) const PARTIES: [Party; 3] = [MEMBER, OWNER, HELD];

impl Party {
    pub(super) fn private(&self) -> String {
        ConversationId::private(user(self.name), user(self.peer)).to_string()
    }
}

fn tomorrow() -> Value {
    json!({"at_ms": unix_ms() + 86_400_000})
}

pub(super) async fn groups(scene: &Scene) -> Result<()> {
    for (group, owner, members) in [
        (CHOIR, OWNER.name, vec![MEMBER.name, WITNESS, "dana", "eve", "max"]),
        (BAND, WITNESS, vec![HELD.name]),
        (CLUB, WITNESS, vec![]),
    ] {
        let mut owner = scene.user(owner).await?;
        owner.does(json!({"type": "create_group", "group": group, "name": "Ringers", "members": members})).await?;
    }
    scene.api(&format!("PATCH /v1/groups/{CLUB}"), json!({"change": {"join": "approval"}})).await?;
    scene.api(&format!("PUT /v1/groups/{CHOIR}/mutes/eve"), json!({})).await?;
    scene.user("eve").await?.does(json!({"type": "leave", "group": CHOIR})).await?;
    scene.api(&format!("PUT /v1/groups/{CHOIR}/bans/tina"), json!({})).await?;
    scene.user("dana").await?.sends(json!({"to": {"group": CHOIR}, "body": plain("<Messages>")})).await.map(drop)
}

/// The writers never join, so their lists do not show the room.
pub(super) async fn live_room(scene: &Scene) -> Result<()> {
    let mut owner = scene.user(WITNESS).await?;
    owner.does(json!({"type": "create_group", "group": SALE, "name": "Sale"})).await?;
    owner.does(json!({"type": "set_live", "group": SALE})).await?;
    for name in ["dana", HELD.name] {
        scene.user(name).await?.sends(json!({"to": {"group": SALE}, "body": plain("<Messages>")})).await?;
    }
    Ok(())
}

/// After the recall, only the report has the word.
pub(super) async fn reports(scene: &Scene) -> Result<()> {
    let mut witness = scene.user(WITNESS).await?;
    for party in &PARTIES {
        let mut author = scene.user(party.name).await?;
        let at = format!("g:{}", party.group);
        let seq = author.sends(json!({"to": {"group": party.group}, "body": plain("<ReportedMessage>")})).await?;
        witness.does(json!({"type": "report", "conversation": at, "seq": seq})).await?;
        author.does(json!({"type": "recall", "conversation": at, "seq": seq})).await?;
    }
    Ok(())
}

/// After the recall, only the stored audience hides the message from other members.
pub(super) async fn restricted_messages(scene: &Scene) -> Result<()> {
    for party in &PARTIES {
        let mut author = scene.user(party.name).await?;
        let note = json!({"to": {"group": party.group}, "body": plain("Between us"), "only_to": [party.name]});
        let seq = author.sends(note).await?;
        let metadata = json!({"order": "<Messages>"});
        author.sends(json!({"to": {"group": party.group}, "body": plain("With data"), "metadata": metadata})).await?;
        author.does(json!({"type": "recall", "conversation": format!("g:{}", party.group), "seq": seq})).await?;
    }
    Ok(())
}

pub(super) async fn parties(scene: &Scene) -> Result<()> {
    for party in &PARTIES {
        let consent = json!({
            "type": "consent", "version": 1, "sha256": format!("{:064x}", 1), "groups": ["C2", "C5"], "language": "en",
        });
        scene.user(party.name).await?.does(consent).await?;
        let device = json!({"id": "phone", "platform": "test", "name": "<Device>"});
        let mut user = scene.user_on(party.name, device).await?;
        account(&mut user).await?;
        own_group(&mut user, party).await?;
        bodies(&mut user, party).await?;
        in_group(scene, &mut user, party).await?;
        in_private(scene, &mut user, party).await?;
        let message = json!({
            "from": "system", "to": {"user": party.name}, "client_msg_id": Uuid::now_v7(), "body": plain("<Messages>"),
        });
        scene.api("POST /v1/messages", scene.mark(party.name, false, "from the app", message)).await?;
    }
    let held =
        json!({"from": WITNESS, "to": {"group": CHOIR}, "client_msg_id": Uuid::now_v7(), "body": plain("doubtful")});
    scene.backend()?.ask("POST", "/v1/messages", Some(held)).await?;
    let is_mailed = async || Ok(scene.mail.recipients().iter().any(|to| to.starts_with("max@")));
    Box::pin(until("an absent member gets a mail", is_mailed)).await?;
    Ok(())
}

async fn account(user: &mut SceneUser<'_>) -> Result<()> {
    let auth = user.auth()?;
    let profile = json!({
        "name": "<StoredItem>", "fields": {"<StoredItem>": "<StoredItem>"},
    });
    user.does_all(json!([
        {"type": "set_profile", "profile": profile},
        {"type": "set_settings", "settings": {"strangers": "welcome"}},
        {"type": "set_privacy", "last_seen": "nobody", "online": "everyone", "read": "nobody"},
        {"type": "set_mail_address", "address": "<MailAddress>@bell.example", "auth": auth},
        {"type": "set_push", "push": {"carrier": "backend", "token": "<PushRegistration>"}},
        {"type": "ask_right", "request": Uuid::now_v7(), "right": {"correction": "<RightRequest>"}, "auth": auth},
        {"type": "ask_right", "request": Uuid::now_v7(), "right": {"review": "<RightRequest>"}, "auth": auth},
        {"type": "ask_contact", "user": "max", "text": "<Pair>"},
        {"type": "block", "user": "eve"},
        {"type": "join", "group": CLUB, "text": "<JoinRequest>"},
    ]))
    .await?;
    let visitor = user.scene.backend()?.with_key("");
    let is_confirmed = async || {
        for mail in user.scene.mail.texts().iter().filter_map(|mail| body_of(mail).ok()) {
            if let Some(code) = mail.split_once("/mail/address/").and_then(|(_, rest)| rest.split_whitespace().next()) {
                visitor.fetch_as("POST", &format!("/mail/address/{code}"), &[]).await?;
            }
        }
        Ok(user.does(json!({"type": "get_account"})).await?["mail_address"].is_string())
    };
    Box::pin(until("the address is confirmed", is_confirmed)).await
}

async fn own_group(user: &mut SceneUser<'_>, party: &Party) -> Result<()> {
    let group = party.own_group;
    let change = |change: Value| json!({"type": "change_group", "group": group, "change": change});
    user.does_all(json!([
        {"type": "create_group", "group": group, "name": "<InlineEvent>", "members": [WITNESS]},
        change(json!({"name": "<Conversation>"})),
        change(json!({"announcement": "<GroupSettings>"})),
        change(json!({"attribute": {"key": "<GroupSettings>", "value": "<GroupSettings>"}})),
        change(json!({"permissions": {"set": "<GroupSettings>", "may": ["invite"], "users": [WITNESS]}})),
        change(json!({"findable": true})),
        {"type": "add_invite", "group": group, "code": "<Invite>0123456789abcdef", "life_ms": 86_400_000, "uses": 9},
    ]))
    .await
}

pub(super) async fn pictures(scene: &Scene) -> Result<()> {
    for party in &PARTIES {
        set_pictures(scene, &mut scene.user(party.name).await?, party).await?;
    }
    Ok(())
}

async fn set_pictures(scene: &Scene, user: &mut SceneUser<'_>, party: &Party) -> Result<()> {
    // Copies have the bytes, and frames and exports have base64. So the word is in both.
    let picture = |mark: &str| {
        let word = scene.mark(party.name, true, "picture", mark.into());
        let word = word.as_str().unwrap_or_default();
        let mut bytes = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0\x01\0\0\0\x01\x08\0\0\0\0sum!\0\0\x04\0IDAT".to_vec();
        bytes.extend(word.bytes());
        bytes.resize(600, 0);
        format!("data:image/png;base64,{}{word}", STANDARD.encode(bytes))
    };
    user.does_all(json!([
        {"type": "set_picture", "picture": picture("<UserPicture>")},
        {"type": "set_group_picture", "group": party.own_group, "picture": picture("<GroupPicture>")},
        // A removal closes the group's invites for that member.
        {"type": "add_invite", "group": party.own_group, "code": "q7Xz0bN4tGm2Vw9KcR1s5A", "life_ms": 31_000_000_000_u64, "uses": 1},
        {"type": "invite", "group": party.own_group, "users": ["tina"]},
        {"type": "kick", "group": party.own_group, "user": "tina"},
    ]))
    .await
}

async fn bodies(user: &mut SceneUser<'_>, party: &Party) -> Result<()> {
    let file = user.uploads("file").await?;
    let thumbnail = user.uploads("thumbnail").await?;
    let word = "<Messages>";
    for body in [
        json!({"kind": "action", "text": word}),
        json!({"kind": "custom", "data": {"order": word}}),
        json!({"kind": "location", "latitude": 52.5, "longitude": 13.4, "label": word}),
        json!({"kind": "contact", "user": "max", "name": word}),
        json!({"kind": "merged", "title": word, "items": [{"from": "max", "time_ms": 1, "body": plain(word)}]}),
        json!({"kind": "buttons", "text": word, "buttons": [{"id": word, "text": word}]}),
        json!({"kind": "pressed", "button": word, "text": word}),
        json!({
            "kind": "image", "file": file, "thumbnail": thumbnail, "name": "<Messages>.png", "type": "image/<Messages>",
            "preview": word, "text": word,
        }),
    ] {
        user.sends(json!({"to": {"group": party.group}, "body": body})).await?;
    }
    Ok(())
}

async fn in_group(scene: &Scene, user: &mut SceneUser<'_>, party: &Party) -> Result<()> {
    let to = json!({"group": party.group});
    let at = format!("g:{}", party.group);
    let body = plain("<Messages>");
    let mut witness = scene.user(WITNESS).await?;
    let hers = witness.sends(json!({"to": to, "body": plain("Who rings on Sunday?")})).await?;
    let mentions = json!({"users": [WITNESS], "all": true});
    let own = user.sends(json!({"to": to, "body": body, "reply_to": hers, "mentions": mentions})).await?;
    user.sends(json!({"to": to, "body": body, "thread": hers})).await?;
    user.sends(json!({"to": to, "body": body, "only_to": [WITNESS]})).await?;
    user.sends(json!({"to": to, "body": body, "expires_in_ms": 86_400_000})).await?;
    for is_secret in [false, true] {
        let poll = json!({
            "kind": "poll", "question": "<Messages>", "options": ["<Messages>", "No"], "ends_in_ms": 86_400_000,
            "secret": is_secret, "vote_once": is_secret,
        });
        let poll = user.sends(json!({"to": to, "body": poll})).await?;
        let vote = json!({"type": "vote", "conversation": at, "seq": poll, "choices": [0]});
        user.does(vote.clone()).await?;
        witness.does(vote).await?;
    }
    let held = plain("doubtful <HeldMessage>");
    user.tries(json!({"type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": held})).await?;
    let last = witness.sends(json!({"to": to, "body": plain("Thank you")})).await?;
    let id = Uuid::now_v7;
    user.does_all(json!([
        {"type": "set_nickname", "group": party.group, "nickname": "<Nickname>"},
        {"type": "edit", "conversation": at, "seq": own, "client_msg_id": id(), "body": body},
        {"type": "react", "conversation": at, "seq": hers, "reaction": "<Annotation>", "on": true},
        {"type": "report", "conversation": at, "seq": hers, "text": "<MessageReport>"},
        {"type": "save", "client_msg_id": id(), "conversation": at, "seq": hers, "note": "<Messages>"},
        {"type": "remind", "later_id": id(), "when": tomorrow(), "conversation": at, "seq": hers,
         "note": "<StoredLater>"},
        {"type": "read", "conversation": at, "seq": last},
        {"type": "delete_for_me", "conversation": at, "first": last, "last": last},
    ]))
    .await
}

async fn in_private(scene: &Scene, user: &mut SceneUser<'_>, party: &Party) -> Result<()> {
    let to = json!({"user": party.peer});
    let at = party.private();
    user.does(json!({"type": "ask_contact", "user": party.peer})).await?;
    let mut peer = scene.user(party.peer).await?;
    peer.does(json!({"type": "answer_contact", "user": party.name, "accept": true})).await?;
    let describe =
        json!({"type": "describe_contact", "user": party.peer, "remark": "<StoredItem>", "tags": ["<StoredItem>"]});
    let describe = scene.mark(party.name, true, "describe_contact", describe);
    Box::pin(until("they are contacts", async || Ok(user.tries(describe.clone()).await?["type"] == "done"))).await?;

    let regretted = user.sends(json!({"to": to, "body": plain("Sent by mistake")})).await?;
    let kept = user.sends(json!({"to": to, "body": plain("<Messages>")})).await?;
    user.sends(json!({"to": to, "body": plain("<Messages>"), "expires_in_ms": 86_400_000, "burn": true})).await?;
    let file = user.uploads("scheduled file").await?;
    let body =
        json!({"kind": "file", "file": file, "name": "<StoredLater>", "type": "text/plain", "text": "<StoredLater>"});
    user.does_all(json!([
        {"type": "recall", "conversation": at, "seq": regretted},
        {"type": "pin", "conversation": at, "seq": kept, "on": true},
        {"type": "schedule", "later_id": Uuid::now_v7(), "when": tomorrow(), "message": {"to": to, "body": body}},
        {"type": "mark", "conversation": at, "pinned": true, "draft": "<StoredItem>"},
        {"type": "set_folder", "folder": party.own_group, "name": "<StoredItem>", "order": 1},
        {"type": "arrange", "conversation": at, "shelf": "archive", "folders": [party.own_group]},
    ]))
    .await
}

/// Records that only numbers bring: reactions beyond one record, ids beyond their pages, and a slow broadcast.
pub(super) async fn crowd(scene: &Scene) -> Result<()> {
    let names: Vec<String> = (0..=limits::REACTIONS / limits::REACTION_KINDS).map(|n| format!("fan{n}")).collect();
    let users: Vec<Value> = names.iter().map(|name| json!({"user": name})).collect();
    scene.api("POST /v1/users/import", json!({"users": users})).await?;
    scene.api("POST /v1/groups", json!({"group": CROWD, "name": "Fans", "owner": "max", "members": names})).await?;
    let mut fan = scene.user("fan0").await?;
    let seq = fan.sends(json!({"to": {"group": CROWD}, "body": plain("Hello")})).await?;
    let react = |kind: usize| {
        json!({
            "type": "react", "conversation": format!("g:{CROWD}"), "seq": seq, "reaction": kind.to_string(), "on": true,
        })
    };
    for name in &names {
        ask_all(&mut scene.user(name).await?.raw, (0..limits::REACTION_KINDS).map(react).collect()).await?;
    }
    let first = Uuid::now_v7().as_u128() & !0xff;
    let send = |number: u128| {
        json!({
            "type": "send", "to": {"user": "fan0"}, "client_msg_id": Uuid::from_u128(first + number), "body": plain("Ding"),
        })
    };
    ask_all(&mut fan.raw, (0..130).map(send).collect()).await?;
    deferred_by_backend(scene).await
}

async fn deferred_by_backend(scene: &Scene) -> Result<()> {
    for party in &PARTIES {
        let message = json!({"to": {"user": party.name}, "body": plain("<StoredLater>"), "when": tomorrow()});
        let message = scene.mark(party.name, false, "scheduled by the app", message);
        scene.api(&format!("PUT /v1/users/system/scheduled/{}", Uuid::now_v7()), message).await?;
    }
    let broadcast = json!({"id": Uuid::now_v7(), "body": plain("News"), "filter": {"group": CROWD}, "per_second": 1});
    scene.api("POST /v1/broadcasts", broadcast).await.map(drop)
}
