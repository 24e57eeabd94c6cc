//! Where the marked words must be, and where they must not: copy, export, hold and erasure.

use anyhow::{Context, Result};
use chat::lifecycle::Remainder;
use serde_json::{Value, json};
use tests::attachments::with_pieces;
use tests::person::signed;
use tests::{TestStage, until};
use uuid::Uuid;

use super::copies::{disclosure, export, own_copy};
use super::operations::{wait_for_erasure, wait_for_sweep};
use super::scene::{Scene, items, plain};
use super::shown::{self, READERS};
use super::talk::{CLUB, HELD, MEMBER, OWNER, Party, SALE, WITNESS};
use super::words::MarkedWord;
use super::{calls, census};
use crate::accounts::second_factor::text;

pub(super) async fn copy(scene: &Scene) -> Result<()> {
    let shown = json!(scene.shown).to_string();
    for name in [MEMBER.name, "dana"] {
        let copy = own_copy(scene, name).await?;
        let left_out = scene.note(copy.json("left-out.json"));
        if name == MEMBER.name {
            scene.note(calls::are_in(scene, &copy));
        }
        let copy = copy.text();
        let is_excused = |word: &MarkedWord| {
            word.is_listed(&left_out) && (word.is_preview() || !(word.is_own_content() && word.is_in(&shown)))
        };
        let missing =
            scene.words_of(name).into_iter().filter(|word| word.is_own && !word.is_in(&copy) && !is_excused(word));
        scene.check_none(format_args!("the copy of {name} neither has nor lists"), missing);
        let foreign = scene.words_of(HELD.name).into_iter().filter(|word| word.is_in(&copy));
        scene.check_none(format_args!("the copy of {name} has words of a stranger"), foreign);
    }
    let of_reporter = own_copy(scene, WITNESS).await?.text();
    for word in scene.words_of(MEMBER.name).iter().filter(|word| word.is_reported()) {
        scene.check(word.is_in(&shown), "moderators do not see what was reported");
        scene.check(!word.is_in(&of_reporter), "a reporter's copy has a recalled message");
    }
    Ok(())
}

pub(super) async fn export_and_import(scene: &mut Scene) -> Result<()> {
    let exported = export(scene, "moving").await?;
    let left_out = exported.json("left-out-kinds.json")?;
    scene.check(exported.json("left-out.json")?["calls_as_text"] == 4, "the export does not count its calls");
    let exported = exported.text();
    let (moved, left): (Vec<_>, Vec<_>) =
        scene.words_of(MEMBER.name).into_iter().partition(|word| word.is_in(&exported));
    scene.check_none("the export neither has nor lists", left.iter().filter(|word| !word.is_listed(&left_out)));

    let home = std::mem::replace(&mut scene.stage, TestStage::start(1, 1).await?);
    let imported = Box::pin(import(scene, &moved)).await;
    scene.stage = home;
    imported
}

async fn import(scene: &Scene, moved: &[MarkedWord]) -> Result<()> {
    scene.run("import run @moving/export").await;
    let robot = scene.run_json("user show Robot").await?;
    scene.check(robot.to_string().contains(r#""kind":"bot""#), "an account has lost its kind");
    let arrived = json!(shown::read_as_user(scene, MEMBER.name).await?);
    let all = arrived.to_string();
    scene.check_none("exported, and not shown after the import", moved.iter().filter(|word| !word.is_in(&all)));
    scene.check(all.contains("Missed video call") && all.contains("Video call, "), "calls have not moved as texts");
    let sale = scene.user(WITNESS).await?.does(json!({"type": "history", "conversation": format!("g:{SALE}")})).await?;
    let has_moved = items(&sale["events"]).any(|event| event["from"] == "dana");
    scene.check(has_moved, "the messages of a live room have not moved");
    let mut voter = scene.user(MEMBER.name).await?;
    let mut events = items(&arrived[format!("history g:{}", MEMBER.group)]["events"]);
    let poll = events.find(|event| event["poll"]["vote_once"] == true).context("the secret poll has moved")?;
    let vote = json!({"type": "vote", "conversation": poll["conversation"], "seq": poll["seq"], "choices": [1]});
    scene.check(voter.tries(vote).await?["type"] == "error", "a user votes again in a secret poll after the move");

    // The app is a party too, and this cluster is not needed any more.
    scene.run("keys destroy --app main --yes").await;
    let has_ended = async || Ok(voter.tries(json!({"type": "ping"})).await.is_err());
    Box::pin(until("the connections of a destroyed app end", has_ended)).await
}

pub(super) async fn hold(scene: &mut Scene) -> Result<()> {
    let name = HELD.name;
    scene.run(&format!("security block --user {name} --how kept --reason case-17")).await;
    let before = disclosure(scene, name).await?.text();
    let mut held: Vec<_> = scene.words_of(name).into_iter().filter(|word| word.is_in(&before)).collect();
    scene.check(held.iter().any(MarkedWord::is_own_content), "the disclosure has no messages");
    let mut all_is_there = async |scene: &Scene, after: &str| {
        let now = disclosure(scene, name).await?.text();
        scene.check_none(format_args!("gone under a hold, by {after}"), held.extract_if(.., |word| !word.is_in(&now)));
        anyhow::Ok(())
    };
    Box::pin(destroy_messages(scene, &HELD)).await?;
    all_is_there(scene, "edits, recalls and expiry").await?;
    Box::pin(destroy_own_data(scene, &HELD)).await?;
    all_is_there(scene, "the user").await?;
    Box::pin(destroy_as_others(scene, &HELD)).await?;
    all_is_there(scene, "the owner, the backend and retention").await?;
    let disclosed = disclosure(scene, name).await?;
    scene.note(calls::are_in(scene, &disclosed));
    let lost = scene.words_of(name).into_iter().filter(|word| word.is_reported() && !word.is_in(&disclosed.text()));
    scene.check_none("gone under a hold, with its report", lost);
    let mut user = scene.user(name).await?;
    let request = json!({"type": "ask_right", "request": Uuid::now_v7(), "right": "deletion", "auth": user.auth()?});
    user.does(request).await?;
    wait_for_erasure(scene, name, "held").await?;
    census::take(scene).await?;
    scene.run(&format!("user keep {name}")).await;
    scene.run(&format!("user erase {name} --yes")).await;
    wait_for_erasure(scene, name, "held").await?;
    // A refusal is as good as a delay.
    drop(scene.command(&format!("keys destroy --app main --user {name} --yes --config @")).await);
    let after_staff = all_is_there(scene, "staff").await;
    scene.note(after_staff);
    scene.run("policy verify").await;
    census::take(scene).await
}

/// The user, the group's owner and the backend take turns, so that each meets messages that are still there.
async fn destroy_messages(scene: &Scene, party: &Party) -> Result<()> {
    let mut user = scene.user(party.name).await?;
    let mut owner = scene.user(WITNESS).await?;
    let at = format!("g:{}", party.group);
    let history = user.does(json!({"type": "history", "conversation": at, "limit": 200})).await?;
    for (turn, event) in items(&history["events"]).filter(|event| event["from"] == party.name).enumerate() {
        let seq = &event["seq"];
        let recall = json!({"type": "recall", "conversation": at, "seq": seq});
        if event["body"]["kind"] == "text" {
            let edit = json!({
                "type": "edit", "conversation": at, "seq": seq, "client_msg_id": Uuid::now_v7(), "body": plain("-"),
            });
            user.tries(edit).await?;
        }
        match turn % 4 {
            0 => user.tries(recall).await?,
            1 => owner.tries(recall).await?,
            2 => user.tries(json!({"type": "delete_for_me", "conversation": at, "first": seq, "last": seq})).await?,
            _ => backend_tries(scene, "POST", &format!("conversations/{at}/messages/{seq}/recall"), json!({})).await?,
        };
    }
    // Reading makes a message expire.
    let private = owner.does(json!({"type": "history", "conversation": party.private()})).await?;
    let last = items(&private["events"]).last().map(|event| &event["seq"]);
    owner.does(json!({"type": "read", "conversation": party.private(), "seq": last})).await?;
    wait_for_sweep(scene).await
}

async fn destroy_own_data(scene: &Scene, party: &Party) -> Result<()> {
    let mut user = scene.user_on(party.name, json!({"id": "phone", "platform": "test", "name": "-"})).await?;
    for item in items(&user.does(json!({"type": "later"})).await?["items"]) {
        user.tries(json!({"type": "withdraw_later", "later_id": item["later_id"]})).await?;
    }
    let at = format!("g:{}", party.group);
    for event in items(&user.does(json!({"type": "history", "conversation": at, "limit": 200})).await?["events"]) {
        for used in items(&event["reactions"]) {
            let undo = json!({
                "type": "react", "conversation": at, "seq": event["seq"], "reaction": used["reaction"], "on": false,
            });
            user.tries(undo).await?;
        }
    }
    let requests = json!([
        {"type": "set_profile", "profile": {"name": "-"}},
        {"type": "set_mail_address", "auth": user.auth()?},
        {"type": "set_push"},
        {"type": "set_nickname", "group": party.group},
        {"type": "mark", "conversation": party.private(), "draft": ""},
        {"type": "remove_folder", "folder": party.own_group},
        {"type": "describe_contact", "user": party.peer, "remark": "", "tags": []},
        {"type": "remove_contact", "user": "max"},
        {"type": "change_group", "group": party.own_group, "change": {"name": "-"}},
        {"type": "change_group", "group": party.own_group, "change": {"announcement": "-"}},
        {"type": "withdraw_consent", "groups": ["C2", "C5"]},
        {"type": "leave", "group": party.group},
    ]);
    for request in items(&requests) {
        user.tries(request.clone()).await?;
    }
    Ok(())
}

async fn destroy_as_others(scene: &Scene, party: &Party) -> Result<()> {
    let Party { name, group, own_group, .. } = party;
    let mut owner = scene.user(WITNESS).await?;
    owner.tries(json!({"type": "answer_join", "group": CLUB, "user": name, "accept": false})).await?;
    owner.tries(json!({"type": "remove_contact", "user": name})).await?;
    owner.tries(json!({"type": "ban", "group": group, "user": name})).await?;
    let reviews = scene.api("GET /v1/reviews", Value::Null).await?;
    for review in items(&reviews["reviews"]).filter(|review| review.to_string().contains(name)) {
        backend_tries(scene, "DELETE", &format!("reviews/{}", text(&review["id"])?), json!({})).await?;
    }
    backend_tries(scene, "PUT", &format!("users/{name}/profile"), json!({"name": "--", "fields": {}})).await?;
    backend_tries(scene, "PUT", &format!("users/{name}/mail-address"), json!({})).await?;
    backend_tries(scene, "POST", &format!("users/{name}/revoke-logins"), json!({"device": "phone"})).await?;
    backend_tries(scene, "DELETE", &format!("groups/{own_group}"), json!({})).await?;
    for conversation in [format!("g:{group}"), party.private(), format!("p:{name}:{name}")] {
        drop(
            scene.command(&format!("retention set --conversation {conversation} --max-age 1s --yes --config @")).await,
        );
    }
    wait_for_sweep(scene).await?;
    owner.tries(json!({"type": "dissolve", "group": group})).await.map(drop)
}

/// A request that may be refused, but not for its form.
async fn backend_tries(scene: &Scene, method: &str, path: &str, body: Value) -> Result<Value> {
    let answer = Box::pin(scene.backend()?.ask(method, &format!("/v1/{path}"), Some(body))).await?;
    scene.check(answer.status != 400, format_args!("{method} {path}: {answer:?}"));
    Ok(answer.body)
}

/// Each by another door: the end of a hold, her own request, staff, and the backend.
pub(super) async fn erase_each_party(scene: &Scene) -> Result<()> {
    scene.run(&format!("security unblock --user {} --how kept", HELD.name)).await;
    Box::pin(is_erased(scene, HELD.name, &READERS[..3])).await?;

    let mut member = scene.user(MEMBER.name).await?;
    member
        .does(json!({"type": "ask_right", "request": Uuid::now_v7(), "right": "deletion", "auth": member.auth()?}))
        .await?;
    Box::pin(is_erased(scene, MEMBER.name, &[WITNESS, OWNER.name])).await?;
    let reviews = scene.api("GET /v1/reviews", Value::Null).await?;
    let in_group = format!("g:{}", MEMBER.group);
    let is_hers = |review: &Value| review["by"] == "deleted-user" && review["conversation"] == in_group;
    scene.check(items(&reviews["reviews"]).any(is_hers), "a report has gone with its reporter");

    scene.run(&format!("user erase {} --yes --token-file @pia.token", OWNER.name)).await;
    Box::pin(is_erased(scene, OWNER.name, &[WITNESS, "dana"])).await?;

    let request = Uuid::now_v7();
    scene.api("POST /v1/users/dana/requests", json!({"request": request, "right": "deletion"})).await?;
    scene.api(&format!("PUT /v1/users/dana/requests/{request}"), json!({"state": "verified"})).await?;
    Box::pin(is_erased(scene, "dana", &[WITNESS])).await
}

async fn is_erased(scene: &Scene, name: &str, remaining: &[&str]) -> Result<()> {
    wait_for_erasure(scene, name, "erased").await?;
    let certificate = certificate(scene, name).await?;
    scene.check(certificate["kept"].is_array(), format_args!("the certificate of {name} has no list `kept`"));
    let mut gone = scene.words_of(name);
    // A type that keeps the user's id is no excuse for a text.
    let texts = items(&certificate["kept"]).filter(|kind| kind["what"].as_str() != Remainder::UserId.description());
    let texts: Value = texts.cloned().collect();
    gone.retain(|word| word.is_own_content() || !word.is_listed(&texts));

    let answers = shown::read(scene, remaining).await?;
    let has_author = |answer: &Value| items(&answer["events"]).any(|event| event["from"] == name);
    let naming = answers.iter().filter(|(_, answer)| has_author(answer)).map(|(question, _)| question);
    scene.check_none(format_args!("{name} is still shown as an author in"), naming.take(3));
    let before = json!(scene.shown).to_string();
    let now = json!(answers).to_string();
    let of_others = remaining.iter().flat_map(|other| scene.words_of(other));
    scene.check_none(
        format_args!("gone with {name}"),
        of_others.filter(|word| word.is_in(&before) && !word.is_in(&now)),
    );

    // Max has a request for contact from each party.
    let mut places =
        vec![("the APIs", now + &scene.user("max").await?.does(json!({"type": "sync"})).await?.to_string())];
    places.push(("the feed", feed(scene).await?));
    places.push(("an export", export(scene, &format!("without-{name}")).await?.text()));
    places.push(("another user's copy", own_copy(scene, remaining[remaining.len() - 1]).await?.text()));
    places.push(("the audit logs", scene.run("audit search").await));
    for (place, content) in places {
        scene.check_none(format_args!("left of {name} in {place}"), gone.iter().filter(|word| word.is_in(&content)));
    }
    let pieces: Vec<Vec<u8>> = gone.iter().map(|word| word.text.clone().into()).collect();
    let files = with_pieces(scene.stage.cluster.dir(), &pieces)?;
    scene.check_none(format_args!("words of {name} are in"), files.iter().map(|path| path.display()));
    Ok(())
}

/// Its claims, once no node has the key any more.
async fn certificate(scene: &Scene, name: &str) -> Result<Value> {
    let backend = scene.backend()?;
    let erasure = scene.api(&format!("GET /v1/users/{name}/erasure"), Value::Null).await?;
    let path = format!("/v1/erasures/{}", text(&erasure["commitment"])?);
    let mut claims = Value::Null;
    let is_complete = async || {
        if let (200, token) = backend.fetch(&path).await? {
            claims = signed(&backend, std::str::from_utf8(&token)?.trim()).await?;
        }
        Ok(claims["pending"] == json!([]))
    };
    Box::pin(until(&format!("the certificate of {name} is complete"), is_complete)).await?;
    Ok(claims)
}

/// All events since the app was set up.
async fn feed(scene: &Scene) -> Result<String> {
    let mut all = String::new();
    let mut cursor = scene.first_cursor.clone();
    loop {
        let page = scene.api(&format!("GET /v1/events?after={cursor}&limit=500"), Value::Null).await?;
        if items(&page["events"]).count() == 0 {
            scene.check(!all.is_empty(), "the feed is empty");
            return Ok(all);
        }
        all += &page.to_string();
        text(&page["cursor"])?.clone_into(&mut cursor);
    }
}
