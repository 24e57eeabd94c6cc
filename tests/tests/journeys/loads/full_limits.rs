//! Each limit of what a user stores is filled. One thing is removed and two are added: the second is refused, and nothing
//! is lost. The full account is then read, copied, exported and erased.

use std::io::{Cursor, Read};

use anyhow::{Context, Result, ensure};
use chat::app::AppChange;
use chat::limits;
use security::evidence::age::{AgeIdentity, AgeOpener};
use serde_json::{Value, json};
use storage::ClusterKey;
use tests::attachments::{ask, ask_all};
use tests::cli::{Operator, done};
use tests::http::HttpBackend;
use tests::raw::Raw;
use tests::{TestStage, app, until};
use uuid::Uuid;

const GROUP: Uuid = Uuid::from_u128(7);
/// The group's messages have the seqs from 2 on.
const MESSAGES: usize = 30;

struct LimitRow {
    name: &'static str,
    limit: usize,
    /// Adds or removes the thing with this number.
    change: fn(usize, bool) -> Value,
    /// The request that lists the things, and a text that its answers have once for each.
    read: (Value, &'static str),
    /// The user's copy has that text once for each, too.
    is_copied: bool,
}

fn id(number: usize) -> Uuid {
    Uuid::from_u128(1_000 + number as u128)
}

fn of_group(mut request: Value) -> Value {
    request["group"] = json!(GROUP);
    if request["conversation"].is_null() {
        request["conversation"] = json!(format!("g:{GROUP}"));
    }
    request
}

fn rows() -> Vec<LimitRow> {
    let row = |name, limit, change, read: Value, mark| LimitRow {
        name,
        limit,
        change,
        read: (of_group(read), mark),
        is_copied: false,
    };
    let sync = json!({"type": "sync", "list": true});
    vec![
        row(
            "pins",
            limits::PINS,
            |n, on| json!({"type": "pin", "seq": n + 2, "on": on}),
            json!({"type": "pins"}),
            "zzmessage",
        ),
        row(
            "kinds of reactions",
            limits::REACTION_KINDS,
            |n, on| json!({"type": "react", "seq": 2, "reaction": format!("zzr{n}"), "on": on}),
            json!({"type": "history", "after": 1, "limit": 1}),
            "zzr",
        ),
        row(
            "attributes",
            limits::ATTRIBUTES,
            |n, on| json!({"type": "change_group", "change": {"attribute": {"key": format!("zzkey{n}"), "value": on.then_some("x")}}}),
            json!({"type": "group"}),
            "zzkey",
        ),
        row(
            "admins",
            limits::GROUP_ADMINS - 1,
            |n, on| json!({"type": "set_role", "user": format!("zzmember{n}"), "role": if on { "admin" } else { "member" }}),
            json!({"type": "group"}),
            "zzmember",
        ),
        row(
            "bans",
            limits::GROUP_BANS,
            |n, on| json!({"type": if on { "ban" } else { "unban" }, "user": format!("zzbanned{n}")}),
            json!({"type": "bans"}),
            "zzbanned",
        ),
        row(
            "invites",
            limits::GROUP_INVITES,
            |n, on| json!({"type": if on { "add_invite" } else { "revoke_invite" }, "code": id(n).simple().to_string(), "life_ms": 86_400_000, "uses": 1}),
            json!({"type": "invites"}),
            "expires_ms",
        ),
        LimitRow {
            is_copied: true,
            ..row(
                "scheduled messages",
                limits::LATER_ITEMS as usize,
                |n, on| {
                    let message = json!({"to": {"user": "alice"}, "body": {"kind": "text", "text": "zzlater"}});
                    let when = json!({"at_ms": bench::target::unix_ms() + 86_400_000});
                    json!({"type": if on { "schedule" } else { "withdraw_later" }, "later_id": id(n), "when": when, "message": message})
                },
                json!({"type": "later"}),
                "zzlater",
            )
        },
        LimitRow {
            is_copied: true,
            ..row(
                "folders",
                limits::FOLDERS,
                |n, on| json!({"type": if on { "set_folder" } else { "remove_folder" }, "folder": id(n), "name": "zzfolder", "order": n}),
                sync.clone(),
                "zzfolder",
            )
        },
        LimitRow {
            is_copied: true,
            ..row(
                "items",
                limits::USER_ITEMS - limits::FOLDERS,
                |n, on| json!({"type": "mark", "conversation": format!("p:alice:zzbanned{n}"), "draft": if on { "zzdraft" } else { "" }}),
                sync,
                "zzdraft",
            )
        },
    ]
}

/// All pages of a list, as one text.
async fn read_pages(raw: &mut Raw, mut request: Value) -> Result<String> {
    let mut text = String::new();
    loop {
        let page = ask(raw, 2, request.clone()).await?;
        ensure!(page["type"] != "error", "{request}: {page}");
        text += &page.to_string();
        let last =
            |list: &str, field: &str| page[list].as_array().and_then(|all| all.last()).map(|it| it[field].clone());
        let next = page.get("version").cloned().or_else(|| last("bans", "user")).or_else(|| last("items", "later_id"));
        match next.filter(|_| page["more"] == true) {
            Some(next) => {
                ensure!(next != request["after"], "{request} does not end");
                request["after"] = next;
            }
            None => return Ok(text),
        }
    }
}

async fn does_all(raw: &mut Raw, requests: impl Iterator<Item = Value>) -> Result<()> {
    let answers = ask_all(raw, requests.map(of_group).collect()).await?;
    let refused = answers.iter().position(|answer| answer["type"] == "error");
    refused.map_or(Ok(()), |number| anyhow::bail!("request {number}: {}", answers[number]))
}

async fn pass(raw: &mut Raw, LimitRow { limit, change, read: (request, mark), .. }: &LimitRow) -> Result<()> {
    does_all(raw, (0..*limit).map(|number| change(number, true))).await?;
    for (number, on) in [(0, false), (*limit, true)] {
        does_all(raw, [change(number, on)].into_iter()).await?;
    }
    let answer = ask(raw, 2, of_group(change(limit + 1, true))).await?;
    ensure!(answer["name"] == "limit_reached", "one too many: {answer}");
    let found = read_pages(raw, request.clone()).await?.matches(mark).count();
    ensure!(found == *limit, "{found} of {limit} are read");
    Ok(())
}

async fn prepare(stage: &TestStage) -> Result<Raw> {
    let office = HttpBackend::of(stage, 1).await?;
    let members: Vec<_> = (0..=limits::GROUP_ADMINS).map(|number| format!("zzmember{number}")).collect();
    let others = (0..=limits::USER_ITEMS).map(|number| format!("zzbanned{number}"));
    let users: Vec<_> = members.iter().cloned().chain(others).map(|name| json!({"user": name})).collect();
    for users in users.chunks(limits::API_USERS) {
        office.done("POST", "/v1/users/import", Some(json!({"users": users}))).await?;
    }
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let send = |_| json!({"type": "send", "to": {"group": GROUP}, "client_msg_id": Uuid::now_v7(), "body": {"kind": "text", "text": "zzmessage"}});
    let create = json!({"type": "create_group", "name": "Full", "members": members});
    does_all(&mut alice, [create].into_iter().chain((0..MESSAGES).map(send))).await?;
    let write = |number| {
        let to = json!({"user": format!("zzbanned{number}")});
        json!({"type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": {"kind": "text", "text": "Hello"}})
    };
    does_all(&mut alice, (0..=limits::USER_ITEMS).map(write)).await?;
    Ok(alice)
}

async fn own_copy(stage: &TestStage, alice: &mut Raw) -> Result<String> {
    let auth = json!({"token": stage.token("alice")?});
    let answer =
        ask(alice, 2, json!({"type": "ask_right", "request": Uuid::now_v7(), "right": "access", "auth": auth})).await?;
    let path = answer["archive"].as_str().with_context(|| format!("a copy: {answer}"))?;
    download_copy(&HttpBackend::of(stage, 1).await?, path).await
}

/// The JSON files of a user's copy, as one text.
pub(super) async fn download_copy(node: &HttpBackend, path: &str) -> Result<String> {
    let (.., bytes) = Box::pin(node.fetch_as("GET", path, &[("accept", "text/html")])).await?;
    let mut archive = zip::ZipArchive::new(Cursor::new(bytes))?;
    let mut text = String::new();
    for index in 0..archive.len() {
        let mut file = archive.by_index(index)?;
        if file.name()?.ends_with("json") {
            file.read_to_string(&mut text)?;
        }
    }
    Ok(text)
}

async fn export(stage: &TestStage) -> Result<String> {
    let pia = Operator::hired(stage, "pia", "privacy", 1).await?;
    let sam = Operator::hired(stage, "sam", "security", 1).await?;
    // The public half of the identity below.
    let reader = "age1e6ryeapdtz0xrvj2qsmhwem3hyq6p0ue5uy4ny3w5vufqxpz7axscq890u";
    let file = stage.cluster.dir().join("export.age");
    pia.does(&["export", "ask", "--for-reader", reader, "--reason", "moving"]).await?;
    sam.does(&["export", "agree", "1"]).await?;
    pia.does(&["export", "fetch", "1", "--to", &file.to_string_lossy()]).await?;
    let identity = AgeIdentity::of_cluster(&ClusterKey::from_bytes([1; 32]))?;
    let opened = AgeOpener::new(&std::fs::read(file)?[..], &identity)?.collect::<Result<Vec<_>, _>>()?.concat();
    Ok(String::from_utf8_lossy(&opened).into_owned())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_account_is_refused_clearly_and_loses_nothing() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let mut alice = prepare(&stage).await?;
    let mut wrong = Vec::new();
    for row in rows() {
        wrong.extend(pass(&mut alice, &row).await.err().map(|error| format!("{}: {error:#}", row.name)));
    }
    let copy = own_copy(&stage, &mut alice).await?;
    for LimitRow { name, limit, read: (_, mark), .. } in rows().into_iter().filter(|row| row.is_copied) {
        let found = copy.matches(mark).count();
        wrong.extend((found != limit).then(|| format!("{name}: the copy has {found} of {limit}")));
    }
    let exported = Box::pin(export(&stage)).await?.matches("zzmessage").count();
    wrong.extend((exported != MESSAGES).then(|| format!("the export has {exported} messages")));
    ensure!(wrong.is_empty(), "{wrong:#?}");

    stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::CoolingOffMs(0)]).await?;
    erase(&stage.config_file(1), "alice").await
}

pub(super) async fn erase(config: &str, user: &str) -> Result<()> {
    done(&["user", "erase", "--config", config, user, "--yes"]).await?;
    until("the erasure ends", async || {
        let state: Value = serde_json::from_str(&done(&["user", "erased", "--config", config, user, "--json"]).await?)?;
        Ok(state["stage"] == "erased")
    })
    .await
}
