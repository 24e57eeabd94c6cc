//! Everything that the APIs show of the fixture, to users, to the backend and to staff.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use futures_util::future::try_join_all;
use serde_json::{Value, json};
use tests::attachments::fetched;
use tests::search::search_all;

use super::scene::{Scene, SceneUser, items};
use super::talk::{CROWD, HELD, MEMBER, OWNER, WITNESS};
use super::words::PREFIX;
use crate::accounts::second_factor::text;

pub(super) type Answers = BTreeMap<String, Value>;

pub(super) const READERS: [&str; 4] = [WITNESS, MEMBER.name, OWNER.name, HELD.name];
/// Fields that change by looking. A receipt is signed anew, in the name of the present cluster.
const PASSING: [&str; 7] = ["trace_id", "receipt", "last_login_ms", "last_seen_ms", "seen_ms", "online", "connected"];
const OF_USER: &str = "sync later saved threads devices rights unread_total get_account get_consent get_privacy";
const OF_APP: &str = "app users groups reviews privacy/policies privacy/requests users/system/scheduled";
const OF_ACCOUNT: &str = "profile devices consent factors requests scheduled groups";
const OF_STAFF: &str = "apps/main apps/shop apps/main/filters apps/main/providers apps/main/push containments \
                        staff closed-staff security/factors retention?app=main";

pub(super) async fn remember(scene: &mut Scene) -> Result<()> {
    scene.shown = read(scene, &READERS).await?;
    Ok(())
}

pub(super) async fn is_unchanged(scene: &mut Scene) -> Result<()> {
    let before = json!(scene.shown);
    remember(scene).await?;
    scene.check_none("the APIs show something else", differences("", &before, &json!(scene.shown)).iter().take(20));
    Ok(())
}

fn differences(path: &str, before: &Value, now: &Value) -> Vec<String> {
    match (before, now) {
        _ if before == now => Vec::new(),
        (Value::Object(old), Value::Object(new)) => {
            let names: BTreeSet<_> = old.keys().chain(new.keys()).collect();
            let lasting = names.into_iter().filter(|name| !PASSING.contains(&name.as_str()));
            lasting.flat_map(|name| differences(&format!("{path} {name}"), &before[name], &now[name])).collect()
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            old.iter().zip(new).flat_map(|(old, new)| differences(path, old, new)).collect()
        }
        _ => vec![format!("\n   {path}: {:.300} became {:.300}", before.to_string(), now.to_string())],
    }
}

pub(super) async fn read(scene: &Scene, readers: &[&str]) -> Result<Answers> {
    let mut answers = Answers::new();
    let of_users = try_join_all(readers.iter().map(|name| read_as_user(scene, name))).await?;
    for (name, of_user) in readers.iter().zip(of_users) {
        answers.extend(of_user.into_iter().map(|(request, answer)| (format!("{name} {request}"), answer)));
    }
    for path in OF_APP.split(' ') {
        answers.insert(path.to_owned(), scene.api(&format!("GET /v1/{path}"), Value::Null).await?);
    }
    // These are refused once their user is erased.
    let mut paths = vec![format!("conversations/g:{CROWD}/messages?after=0&limit=3")];
    for name in [MEMBER.name, OWNER.name, HELD.name, "dana", "paul"] {
        paths.extend(OF_ACCOUNT.split(' ').map(|part| format!("users/{name}/{part}")));
        let peers = [name, "system", WITNESS, OWNER.name];
        paths.extend(peers.map(|peer| format!("conversations/p:{}:{}/messages", name.min(peer), name.max(peer))));
    }
    let groups = items(&answers["groups"]["groups"]).filter_map(|group| group["group"].as_str());
    paths.extend(groups.map(|group| format!("conversations/g:{group}/messages?after=0&limit=100")));
    let backend = scene.backend()?;
    let paths: Vec<String> = paths.iter().map(|path| format!("/v1/{path}")).collect();
    let of_backend = Box::pin(backend.get_each(&paths)).await?;
    for (path, answer) in paths.into_iter().zip(of_backend) {
        scene.check([200, 403, 404, 410].contains(&answer.status), format_args!("{path}: {answer:?}"));
        answers.insert(path, answer.body);
    }
    let admin = scene.stage.cluster.admin(scene.node)?;
    for path in OF_STAFF.split(' ') {
        let answer = Box::pin(admin.get(&format!("/v1/{path}"))).await;
        answers.insert(format!("admin {path}"), scene.note(answer.map_err(Into::into)));
    }
    Ok(answers)
}

pub(super) async fn read_as_user(scene: &Scene, name: &str) -> Result<Answers> {
    let mut user = scene.user(name).await?;
    let mut answers = Answers::new();
    let mut requests: Vec<Value> = OF_USER.split(' ').map(|kind| json!({"type": kind})).collect();
    requests.push(json!({"type": "profiles", "users": READERS}));
    requests.extend(READERS.iter().map(|user| json!({"type": "get_picture", "of": {"user": user}})));
    requests.extend(["find_people", "find_groups"].map(|kind| json!({"type": kind, "text": PREFIX})));
    for request in requests {
        answers.insert(request.to_string(), user.does(request).await?);
    }
    let search = json!({"type": "search", "text": PREFIX, "limit": 50});
    let mut found = search_all(search, async |page| user.does(page).await).await?;
    answers.insert("search".to_owned(), found["hits"].take());
    let list = user.does(json!({"type": "conversations"})).await?;
    for entry in items(&list["items"]) {
        read_conversation(scene, &mut user, text(&entry["conversation"])?, &mut answers).await?;
    }
    scene.check(items(&list["items"]).count() > 0, format_args!("{name} has no conversations: {list}"));
    answers.insert("conversations".to_owned(), list);
    Ok(answers)
}

async fn read_conversation(scene: &Scene, user: &mut SceneUser<'_>, at: &str, answers: &mut Answers) -> Result<()> {
    let history = user.does(json!({"type": "history", "conversation": at, "limit": 200})).await?;
    let mut requests = vec![json!({"type": "pins", "conversation": at})];
    if let Some(group) = at.strip_prefix("g:") {
        requests.push(json!({"type": "get_picture", "of": {"group": group}}));
        requests
            .extend(["group", "members", "bans", "join_requests"].map(|kind| json!({"type": kind, "group": group})));
    }
    for event in items(&history["events"]) {
        let seq = &event["seq"];
        if event["poll"].is_object() {
            requests.push(json!({"type": "get_poll", "conversation": at, "seq": seq}));
        }
        if event["thread"].is_u64() {
            requests.push(json!({"type": "thread", "conversation": at, "thread": event["thread"]}));
        }
        for file in ["file", "thumbnail"].iter().filter_map(|field| event["body"][field].as_str()) {
            let address = user.does(json!({"type": "download", "conversation": at, "seq": seq, "file": file})).await?;
            let content = Box::pin(fetched(&scene.stage, scene.node, &address)).await?.body;
            answers.insert(format!("file {file}"), String::from_utf8_lossy(&content).into());
        }
    }
    // Some of these are only for a group's admins.
    for request in requests {
        answers.insert(request.to_string(), user.tries(request).await?);
    }
    answers.insert(format!("history {at}"), history);
    Ok(())
}
