//! The server API on real nodes: what a backend does for its users, what its keys are good for, and that it reaches nothing of
//! another app.

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, ClientEvent, ConnectError, Events};
use chat::app::{AppChange, Scope};
use chat::errors::{CloseCode, ErrorCode};
use chat::ids::{AppId, DeviceId, KeyId};
use chat::limits;
use chat::wire::{Body, Credentials, EventContent};
use futures_util::future::try_join_all;
use node_control::apps::{AddApiKey, NewApp};
use serde_json::{Value, json};
use tests::http::HttpBackend;
use tests::{DEADLINE, TestStage, app, sized, until, user};
use uuid::Uuid;

async fn key(stage: &TestStage, app: &AppId, scopes: &[Scope]) -> Result<(KeyId, String)> {
    let wanted = AddApiKey {
        name: "backend".into(),
        scopes: scopes.to_vec(),
        lifetime_ms: None,
        reads_all: None,
        networks: Vec::new(),
    };
    let made = stage.cluster.admin(1)?.make_api_key(app, &wanted).await?;
    Ok((made.id, made.key.to_string()))
}

/// A backend that may everything, asking this node.
async fn backend(stage: &TestStage, node: u64) -> Result<HttpBackend> {
    let (_, key) = key(stage, &app(), &Scope::ALL).await?;
    HttpBackend::new(&stage.cluster.client_url(node)?, stage.cluster.ca_pem(), &key)
}

async fn next<T>(events: &mut Events, mut wanted: impl FnMut(ClientEvent) -> Option<T>) -> Result<T> {
    let found = async {
        loop {
            let event = events.next().await.context("the client ended")?;
            if let Some(found) = wanted(event) {
                return Ok(found);
            }
        }
    };
    tokio::time::timeout(DEADLINE, found).await.context("not in time")?
}

fn text(event: ClientEvent) -> Option<(String, String)> {
    let ClientEvent::Event(event) = event else { return None };
    match event.content {
        EventContent::Message { from, body: Some(Body::Text { text }), .. } => Some((from.to_string(), text)),
        _ => None,
    }
}

fn closed(event: ClientEvent) -> Option<u16> {
    if let ClientEvent::Closed { code, .. } = event { Some(code) } else { None }
}

fn id() -> String {
    Uuid::now_v7().to_string()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backend_runs_users_messages_and_groups() -> Result<()> {
    let stage = TestStage::start(2, 4).await?;
    let one = backend(&stage, 1).await?;
    let two = HttpBackend::new(&stage.cluster.client_url(2)?, stage.cluster.ca_pem(), "")?;
    let (_, all) = key(&stage, &app(), &Scope::ALL).await?;
    let two = two.with_key(&all);
    users(&stage, &one, &two).await?;
    messages(&stage, &one, &two).await?;
    groups(&stage, &one, &two).await?;
    let settings = one.get("/v1/app").await?;
    assert_eq!((&settings["app"], &settings["groups"]), (&json!("main"), &json!(1)));
    Ok(())
}

async fn users(stage: &TestStage, one: &HttpBackend, two: &HttpBackend) -> Result<()> {
    let import = json!({ "users": [
        { "user": "alice", "password": "correct horse" }, { "user": "bob" }, { "user": "carol" },
        { "user": "dave", "password": "short" }, { "user": "system" },
    ] });
    let results = one.done("POST", "/v1/users/import", Some(import.clone())).await?["results"].clone();
    let shown = |results: &Value| -> Vec<(bool, String)> {
        let result = |one: &Value| (one["created"] == true, one["problem"]["name"].as_str().unwrap_or("").to_owned());
        results.as_array().into_iter().flatten().map(result).collect()
    };
    let said = |created: bool, problem: &str| (created, problem.to_owned());
    let wrong = [said(false, "invalid_field"), said(false, "forbidden")];
    assert_eq!(shown(&results), [&[said(true, ""), said(true, ""), said(true, "")][..], &wrong].concat());
    let again = two.done("POST", "/v1/users/import", Some(import)).await?["results"].clone();
    let known = [said(false, "account_exists"), said(false, ""), said(false, "")];
    assert_eq!(shown(&again), [&known[..], &wrong].concat());
    let page = two.get("/v1/users?limit=2").await?;
    assert_eq!(
        (&page["users"][0]["user"], &page["users"][1]["user"], &page["more"]),
        (&json!("alice"), &json!("bob"), &json!(true))
    );
    let rest = two.get("/v1/users?after=bob").await?;
    assert_eq!((&rest["users"][0]["user"], &rest["more"]), (&json!("carol"), &json!(false)));

    let password =
        |password: &str| Credentials::Password { app: app(), user: user("alice"), password: password.into() };
    let login = async |credentials: Credentials| {
        let mut options = stage.options("alice", &[2])?;
        options.auth = credentials.into();
        anyhow::Ok(Client::connect(options).await)
    };
    let refused = |login: Result<(Client, Events), ConnectError>| match login {
        Err(ConnectError::Refused(error)) => Ok(error.code),
        other => anyhow::bail!("{:?}", other.err()),
    };
    let (_alice, mut alices) = login(password("correct horse")).await??;
    until("the device is listed", async || {
        let devices = one.get("/v1/users/alice/devices").await?;
        Ok(devices["devices"][0]["id"] == "alice-1")
    })
    .await?;
    one.done("POST", "/v1/users/alice/deactivate", None).await?;
    assert_eq!(next(&mut alices, closed).await?, CloseCode::Revoked as u16);
    assert_eq!(refused(login(password("correct horse")).await?)?, ErrorCode::UserDeactivated.number());
    assert_eq!(refused(login(password("wrong horse")).await?)?, ErrorCode::BadCredentials.number());
    assert_eq!(two.get("/v1/users/alice").await?["active"], false);
    let message = json!({ "from": "alice", "to": { "user": "bob" }, "client_msg_id": id(), "body": { "kind": "text", "text": "x" } });
    two.refused("POST", "/v1/messages", Some(message), 403, "user_deactivated").await?;
    two.done("POST", "/v1/users/alice/activate", None).await?;
    two.done("PUT", "/v1/users/alice/password", Some(json!({ "password": "battery staple" }))).await?;
    assert_eq!(refused(login(password("correct horse")).await?)?, ErrorCode::BadCredentials.number());
    let (_alice, mut alices) = login(password("battery staple")).await??;
    one.done("POST", "/v1/users/alice/revoke-logins", Some(json!({ "device": DeviceId::new("alice-1")? }))).await?;
    assert_eq!(next(&mut alices, closed).await?, CloseCode::Revoked as u16);
    stage.cluster.admin(2)?.set_app(&app(), vec![AppChange::UsersMax(5)]).await?;
    let many = json!({ "users": [{ "user": "bob" }, { "user": "erin" }, { "user": "frank" }, { "user": "grace" }] });
    let results = two.done("POST", "/v1/users/import", Some(many)).await?["results"].clone();
    assert_eq!(shown(&results), [said(false, ""), said(true, ""), said(true, ""), said(false, "limit_reached")]);
    let names = two.get("/v1/users").await?["users"].as_array().map_or(0, Vec::len);
    ensure!(names == 5, "{names} users in an app of 5");
    stage.cluster.admin(2)?.set_app(&app(), vec![AppChange::UsersMax(100)]).await?;
    // What was done to accounts is on record where it was done.
    let log: Value = stage.cluster.admin(1)?.get("/v1/security/log?limit=1000&reason=tests").await?;
    ensure!(log.to_string().contains("api.user.deactivate") && !log.to_string().contains("staple"), "{log}");
    Ok(())
}

async fn messages(stage: &TestStage, one: &HttpBackend, two: &HttpBackend) -> Result<()> {
    let (_bob, mut bobs) = stage.connect("bob", &[2]).await?;
    let hello = |from: &str, words: &str, id: &str| {
        let body = json!({ "kind": "text", "text": words });
        Some(json!({ "from": from, "to": { "user": "bob" }, "client_msg_id": id, "body": body }))
    };
    let first = id();
    let sent = one.done("POST", "/v1/messages", hello("alice", "hi bob", &first)).await?;
    assert_eq!(
        (&sent["conversation"], &sent["seq"], &sent["duplicate"]),
        (&json!("p:alice:bob"), &json!(1), &json!(false))
    );
    assert_eq!(next(&mut bobs, text).await?, ("alice".to_owned(), "hi bob".to_owned()));
    // The same again, on another node, is the same message; with other words it is none.
    let again = two.done("POST", "/v1/messages", hello("alice", "hi bob", &first)).await?;
    assert_eq!((&again["seq"], &again["duplicate"]), (&json!(1), &json!(true)));
    two.refused("POST", "/v1/messages", hello("alice", "hi eve", &first), 409, "id_conflict").await?;
    two.done("POST", "/v1/messages", hello("system", "your order is here", &id())).await?;
    assert_eq!(next(&mut bobs, text).await?, ("system".to_owned(), "your order is here".to_owned()));
    two.refused("POST", "/v1/messages", hello("nobody", "x", &id()), 404, "user_not_found").await?;

    try_join_all((2..=9).map(|n| one.done("POST", "/v1/messages", hello("alice", &format!("message {n}"), &id()))))
        .await?;
    let page = two.get("/v1/conversations/p:alice:bob/messages?after=1&limit=3").await?;
    let seqs = |page: &Value| -> Vec<u64> {
        page["events"].as_array().into_iter().flatten().filter_map(|event| event["seq"].as_u64()).collect()
    };
    assert_eq!((seqs(&page), &page["head"], &page["more"]), (vec![2, 3, 4], &json!(9), &json!(true)));
    let back = one.get("/v1/conversations/p:alice:bob/messages?before=3").await?;
    assert_eq!((seqs(&back), &back["more"]), (vec![1, 2], &json!(false)));
    let recall = |seq: u64| format!("/v1/conversations/p:alice:bob/messages/{seq}/recall");
    one.refused("POST", &recall(1), Some(json!({ "by": "bob" })), 403, "forbidden").await?;
    one.done("POST", &recall(1), Some(json!({}))).await?;
    assert_eq!(two.done("POST", &recall(1), Some(json!({}))).await?["duplicate"], true);
    let shown = two.get("/v1/conversations/p:alice:bob/messages?limit=1").await?;
    assert_eq!((&shown["events"][0]["recalled"]["by"], &shown["events"][0]["body"]), (&json!("system"), &Value::Null));
    Ok(())
}

async fn groups(stage: &TestStage, one: &HttpBackend, two: &HttpBackend) -> Result<()> {
    let (bob, mut bobs) = stage.connect("bob", &[2]).await?;
    let group = Uuid::now_v7();
    let at = |rest: &str| format!("/v1/groups/{group}{rest}");
    let new = || Some(json!({ "group": group, "owner": "alice", "name": "Team", "members": ["bob"], "kind": "work" }));
    assert_eq!(one.done("POST", "/v1/groups", new()).await?["duplicate"], false);
    assert_eq!(two.done("POST", "/v1/groups", new()).await?["duplicate"], true);
    two.done("POST", &at("/members"), Some(json!({ "users": ["carol"] }))).await?;
    two.refused("POST", &at("/members"), Some(json!({ "users": ["carol"] })), 409, "already_member").await?;
    one.done("PUT", &at("/members/bob/role"), Some(json!({ "role": "owner" }))).await?;
    one.done("PATCH", &at(""), Some(json!({ "change": { "name": "The team" } }))).await?;
    let shown = two.get(&at("")).await?;
    assert_eq!(
        (&shown["name"], &shown["members"], &shown["admins"]),
        (&json!("The team"), &json!(3), &json!(["alice", "bob"]))
    );
    let say = json!({ "from": "system", "to": { "group": group }, "client_msg_id": id(), "body": { "kind": "text", "text": "welcome" } });
    two.done("POST", "/v1/messages", Some(say)).await?;
    assert_eq!(next(&mut bobs, text).await?, ("system".to_owned(), "welcome".to_owned()));
    one.done("PUT", &at("/mutes/carol"), Some(json!({ "duration_ms": 600_000 }))).await?;
    let members = two.get(&at("/members")).await?["members"].clone();
    let named: Vec<(&str, &str, bool)> = members
        .as_array()
        .into_iter()
        .flatten()
        .map(|member| {
            let field = |name: &str| member[name].as_str().unwrap_or_default();
            (field("user"), field("role"), member["muted_until_ms"].is_u64())
        })
        .collect();
    assert_eq!(named, [("alice", "admin", false), ("bob", "owner", false), ("carol", "member", true)]);
    one.done("DELETE", &at("/mutes/carol"), None).await?;
    one.refused("DELETE", &at("/members/bob"), None, 403, "forbidden").await?;
    one.done("DELETE", &at("/members/carol"), None).await?;
    one.done("PUT", &at("/bans/carol"), Some(json!({}))).await?;
    two.refused("POST", &at("/members"), Some(json!({ "users": ["carol"] })), 403, "banned").await?;
    two.done("DELETE", &at("/bans/carol"), None).await?;
    two.done("DELETE", &at(""), None).await?;
    ensure!(bob.group(chat::ids::GroupId(group)).await?.dissolved, "it is over");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_key_opens_its_own_app_and_no_more_than_it_is_for() -> Result<()> {
    let stage = TestStage::start(2, 4).await?;
    let main = backend(&stage, 1).await?;
    let shop = AppId::new("shop")?;
    stage.cluster.admin(1)?.call(&NewApp { app: shop.clone(), name: "The shop".into() }).await?;
    let (shop_id, shop_key) = key(&stage, &shop, &Scope::ALL).await?;
    let other = main.with_key(&shop_key);
    let group = Uuid::now_v7();
    main.done("POST", "/v1/users/import", Some(json!({ "users": [{ "user": "alice" }, { "user": "bob" }] }))).await?;
    main.done("POST", "/v1/groups", Some(json!({ "group": group, "owner": "alice", "name": "Ours" }))).await?;
    let hi = json!({ "from": "alice", "to": { "user": "bob" }, "client_msg_id": id(), "body": { "kind": "text", "text": "hi" } });
    main.done("POST", "/v1/messages", Some(hi.clone())).await?;
    other.done("POST", "/v1/users/import", Some(json!({ "users": [{ "user": "olga" }] }))).await?;

    // What is another app's and what is nowhere are told alike.
    let nowhere = Uuid::now_v7();
    let foreign_and_missing = [
        ("GET", "/v1/users/alice".to_owned(), "/v1/users/nobody".to_owned(), None),
        ("GET", "/v1/users/alice/devices".to_owned(), "/v1/users/nobody/devices".to_owned(), None),
        ("POST", "/v1/users/alice/deactivate".to_owned(), "/v1/users/nobody/deactivate".to_owned(), None),
        ("PUT", "/v1/users/alice/password".to_owned(), "/v1/users/nobody/password".to_owned(), Some(json!({}))),
        (
            "GET",
            "/v1/conversations/p:alice:bob/messages".to_owned(),
            "/v1/conversations/p:a:b/messages".to_owned(),
            None,
        ),
        (
            "POST",
            "/v1/conversations/p:alice:bob/messages/1/recall".to_owned(),
            "/v1/conversations/p:a:b/messages/1/recall".to_owned(),
            Some(json!({})),
        ),
        ("GET", format!("/v1/groups/{group}"), format!("/v1/groups/{nowhere}"), None),
        ("GET", format!("/v1/groups/{group}/members"), format!("/v1/groups/{nowhere}/members"), None),
        ("DELETE", format!("/v1/groups/{group}"), format!("/v1/groups/{nowhere}"), None),
        (
            "POST",
            format!("/v1/groups/{group}/members"),
            format!("/v1/groups/{nowhere}/members"),
            Some(json!({ "users": ["olga"] })),
        ),
    ];
    for (method, foreign, missing, body) in foreign_and_missing {
        let foreign = other.ask(method, &foreign, body.clone()).await?;
        let missing = other.ask(method, &missing, body).await?;
        ensure!(foreign.status == 404, "{method}: {foreign:?}");
        assert_eq!(foreign.told(), missing.told());
    }
    assert_eq!(other.get("/v1/users").await?["users"].as_array().map(Vec::len), Some(1));
    other.refused("POST", "/v1/messages", Some(hi.clone()), 404, "user_not_found").await?;
    assert_eq!(main.get("/v1/users/alice").await?["active"], true);

    what_keys_are_for(&stage, &main, &other, group, hi).await?;
    // Revoked on one node, good for nothing on any.
    stage.cluster.admin(2)?.delete::<Value>(&format!("/v1/apps/shop/api-keys/{shop_id}")).await?;
    for node in stage.cluster.nodes() {
        let at = HttpBackend::new(&stage.cluster.client_url(node)?, stage.cluster.ca_pem(), &shop_key)?;
        at.refused("GET", "/v1/app", None, 401, "bad_api_key").await?;
    }
    Ok(())
}

/// Scopes, keys that are none, and an app that is frozen.
async fn what_keys_are_for(
    stage: &TestStage,
    main: &HttpBackend,
    other: &HttpBackend,
    group: Uuid,
    hi: Value,
) -> Result<()> {
    let (_, text) = key(stage, &app(), &[Scope::UsersRead]).await?;
    let reader = main.with_key(&text);
    reader.get("/v1/users/alice").await?;
    reader.get("/v1/app").await?;
    reader.refused("POST", "/v1/messages", Some(hi), 403, "missing_scope").await?;
    reader.refused("GET", &format!("/v1/groups/{group}"), None, 403, "missing_scope").await?;
    // The id of a key that there is, with another secret.
    let changed = format!("{}{}", &text[..text.len() - 20], "x".repeat(20));
    let bad = main.with_key("").ask("GET", "/v1/app", None).await?.told();
    for key in ["cak_0011223344556677_", &changed, "nonsense"] {
        assert_eq!(main.with_key(key).ask("GET", "/v1/app", None).await?.told(), bad, "{key}");
    }
    assert_eq!((bad.0, &bad.1["name"]), (401, &json!("bad_api_key")));
    stage.cluster.admin(2)?.post::<Value>("/v1/apps/shop/freeze", &()).await?;
    other.refused("GET", "/v1/app", None, 403, "app_frozen").await?;
    stage.cluster.admin(2)?.delete::<Value>("/v1/apps/shop/freeze").await?;
    other.get("/v1/app").await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_document_is_what_is_served() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let backend = backend(&stage, 1).await?;
    let document = backend.with_key("").get("/v1/openapi.json").await?;
    assert_eq!((&document["openapi"], &document["servers"][0]["url"]), (&json!("3.1.0"), &json!("/v1")));
    let mut operations = 0;
    for (path, methods) in document["paths"].as_object().context("paths")? {
        let values = [
            ("{user}", "nobody"),
            ("{conversation}", "p:a:b"),
            ("{seq}", "1"),
            ("{group}", "01936f3e-7c00-7000-8000-00000000000a"),
        ];
        let at = values.iter().fold(format!("/v1{path}"), |at, (name, value)| at.replace(name, value));
        for (method, operation) in methods.as_object().context("methods")? {
            let answer = backend.send(&method.to_uppercase(), &at, "{}".to_owned()).await?;
            ensure!(answer.name() != "no_such_resource", "{method} {path} is described and not served");
            let stranger = backend.with_key("").ask(&method.to_uppercase(), &at, None).await?;
            ensure!(stranger.status == 401, "{method} {path} answers strangers: {stranger:?}");
            let statuses = operation["responses"].as_object().context("responses")?;
            ensure!(statuses.contains_key(&answer.status.to_string()), "{method} {path}: {answer:?} is not described");
            operations += 1;
        }
    }
    ensure!(operations >= 24, "only {operations} operations");
    backend.refused("GET", "/v1/no/such", None, 404, "no_such_resource").await?;

    // Bodies that are too large, or none.
    let large = format!("{{\"users\": \"{}\"}}", "x".repeat(limits::API_BODY_BYTES));
    let answer = backend.send("POST", "/v1/users/import", large).await?;
    assert_eq!((answer.status, answer.name()), (413, "frame_too_large"));
    for body in ["", "[", "{\"users\": 7}", "{\"users\": [], \"more\": 1}"] {
        let answer = backend.send("POST", "/v1/users/import", body.to_owned()).await?;
        assert_eq!((answer.status, answer.name()), (400, "invalid_field"), "{body}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn users_come_in_bulk_with_their_passwords_or_hashes_of_them() -> Result<()> {
    const PASSWORD: &str = "correct horse";
    // By Python's bcrypt, and Node's crypto.
    let bcrypt = "$2b$04$ZVTj4PSADtQ1dW4HUzjxG.4Elxe7EngifEdcEI0ObqKzdAptOpK2K";
    let scrypt = "$scrypt$ln=14,r=8,p=1$c2FsdHNhbHRzYWx0c2FsdA$1idRgu6ns74sljt005o5BblTKV7Jul0HPGT6aXWnXKY";
    let stage = TestStage::start(1, 4).await?;
    let backend = backend(&stage, 1).await?;
    let brought = json!({ "users": [
        { "user": "bea", "password_hash": bcrypt }, { "user": "sam", "password_hash": scrypt },
        { "user": "tom", "password_hash": "5f4dcc3b5aa765d61d8327deb882cf99" },
    ] });
    let results = backend.done("POST", "/v1/users/import", Some(brought)).await?["results"].clone();
    ensure!(results[0]["created"] == true && results[1]["created"] == true, "{results}");
    let told = results[2]["problem"]["message"].as_str().unwrap_or_default();
    ensure!(told.contains("password_hash") && told.contains("bcrypt"), "{told}");

    let each = sized(5, 25);
    let page = |first: usize| -> Value {
        let users = (first..first + each).map(|n| json!({ "user": format!("u{n}"), "password": PASSWORD }));
        json!({ "users": users.collect::<Vec<_>>() })
    };
    let imports = futures_util::future::try_join_all(
        [0, 1, 2, 3].map(|number| backend.done("POST", "/v1/users/import", Some(page(number * each)))),
    );
    let login = async |name: &str| -> Result<()> {
        let mut options = stage.options(name, &[1])?;
        options.auth = Credentials::Password { app: app(), user: user(name), password: PASSWORD.to_owned() }.into();
        Client::connect(options).await.map(drop).with_context(|| format!("{name} logs in"))
    };
    // People log in meanwhile.
    let logins = async {
        for name in ["bea", "sam", "bea", "sam"] {
            login(name).await?;
        }
        anyhow::Ok(())
    };
    let (imported, logins) = futures_util::join!(imports, logins);
    logins?;
    let results: Vec<Value> =
        imported?.into_iter().flat_map(|page| page["results"].as_array().cloned().unwrap_or_default()).collect();
    ensure!(results.len() == 4 * each && results.iter().all(|result| result["created"] == true), "{results:?}");
    login(&format!("u{}", 4 * each - 1)).await
}

/// All entries of a list, three a page.
async fn all(backend: &HttpBackend, path: &str, list: &str, id: &str) -> Result<Vec<Value>> {
    let mut entries: Vec<Value> = Vec::new();
    loop {
        let after = entries.last().and_then(|last| last[id].as_str());
        let after = after.map(|after| format!("&after={after}")).unwrap_or_default();
        let page = backend.get(&format!("{path}?limit=3{after}")).await?;
        entries.extend(page[list].as_array().context("a page")?.clone());
        if page["more"] == false {
            return Ok(entries);
        }
        ensure!(page[list].as_array().map(Vec::len) == Some(3), "a page that is not the last is full: {page}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_employee_leaves_and_her_groups_are_handed_over() -> Result<()> {
    // No node has all shards.
    let stage = TestStage::start(4, 8).await?;
    let nodes = try_join_all((1..=4).map(|node| backend(&stage, node))).await?;
    let one = &nodes[0];
    let people = ["alice", "bob", "carol"].map(|user| json!({ "user": user }));
    one.done("POST", "/v1/users/import", Some(json!({ "users": people }))).await?;
    let create = async |owner: &str, name: &str, members: &[&str]| -> Result<String> {
        let new = json!({ "owner": owner, "name": name, "members": members });
        let created = one.done("POST", "/v1/groups", Some(new)).await?;
        Ok(created["group"].as_str().context("a group")?.to_owned())
    };
    let team = create("alice", "Team", &["bob", "carol"]).await?;
    create("alice", "Notes", &[]).await?;
    create("bob", "Sales", &["alice"]).await?;
    create("bob", "Lunch", &["carol"]).await?;
    let old = create("alice", "Last year", &["bob"]).await?;
    one.done("DELETE", &format!("/v1/groups/{old}"), None).await?;
    let hello = json!({ "from": "alice", "to": { "user": "carol" }, "client_msg_id": id(), "body": { "kind": "text", "text": "bye" } });
    one.done("POST", "/v1/messages", Some(hello)).await?;

    // Whatever was acknowledged is found on every node.
    let names = |groups: &[Value], field: &str| -> Vec<(String, String)> {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let mut names: Vec<_> = groups.iter().map(|group| (text(&group["name"]), text(&group[field]))).collect();
        names.sort_unstable();
        names
    };
    let named = |expected: &[(&str, &str)]| -> Vec<(String, String)> {
        expected.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    };
    for node in &nodes {
        let hers = all(node, "/v1/users/alice/groups", "groups", "group").await?;
        let expected = [("Last year", "owner"), ("Notes", "owner"), ("Sales", "member"), ("Team", "owner")];
        assert_eq!(names(&hers, "role"), named(&expected));
        let conversations = all(node, "/v1/users/alice/conversations", "conversations", "conversation").await?;
        assert_eq!((conversations.len(), &conversations[4]["conversation"]), (5, &json!("p:alice:carol")));
    }
    one.done("POST", "/v1/users/alice/deactivate", None).await?;
    let refused = one.ask("DELETE", &format!("/v1/groups/{team}/members/alice"), None).await?;
    ensure!(
        refused.status == 403 && refused.body["message"].to_string().contains("another member the owner"),
        "{refused:?}"
    );
    // The program ends halfway and begins again, at another node.
    for (node, groups) in [(&nodes[1], 1), (&nodes[2], usize::MAX)] {
        let hers = all(node, "/v1/users/alice/groups", "groups", "group").await?;
        for group in hers.iter().filter(|group| group["dissolved"] == false).take(groups) {
            let at = format!("/v1/groups/{}/members", group["group"].as_str().context("a group")?);
            if group["role"] == "owner" {
                let added = node.ask("POST", &at, Some(json!({ "users": ["bob"] }))).await?;
                ensure!(added.status == 200 || added.name() == "already_member", "{added:?}");
                node.done("PUT", &format!("{at}/bob/role"), Some(json!({ "role": "owner" }))).await?;
            }
            node.done("DELETE", &format!("{at}/alice"), None).await?;
        }
    }
    for node in &nodes {
        let left = all(node, "/v1/users/alice/groups", "groups", "group").await?;
        assert_eq!(names(&left, "role"), named(&[("Last year", "owner")]));
        let groups = all(node, "/v1/groups", "groups", "group").await?;
        let owners = [("Last year", "alice"), ("Lunch", "bob"), ("Notes", "bob"), ("Sales", "bob"), ("Team", "bob")];
        assert_eq!(names(&groups, "owner"), named(&owners));
    }
    Ok(())
}
