//! Apps as tenants on real nodes: made and set by operators, keys that rotate, one app's tokens in another, policies of logins,
//! limits, freezing.

use anyhow::{Context, Result, bail, ensure};
use campanile_client::{Client, ClientEvent, ConnectError, Events, SendError};
use chat::app::{AppChange, LoginPolicy, Registration};
use chat::errors::{CloseCode, ErrorCode};
use chat::ids::{AppId, ConversationId, DeviceId, GroupId, NodeId};
use chat::user::{Strangers, UserSettings};
use chat::wire::{Body, Target};
use futures_util::future::join_all;
use node_auth::signer::TokenSigner;
use node_control::apps::AppInfo;
use node_control::client::AdminClient;
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use tests::cli::{campanile, done, refused};
use tests::raw::{Raw, RawHeard};
use tests::{TestStage, app, closed, has_incident, until, user};
use uuid::Uuid;

/// Pairs of logins at the same moment.
const ROUNDS: usize = 20;

/// Another app's signing key, and the file of its public half: of a cluster that is never started.
fn key_pair(stage: &TestStage, name: &str) -> Result<(String, String)> {
    let other = LocalCluster::init(&stage.cluster.dir().join(format!("../{name}")), 1, 1, 7400)?;
    let public = other.dir().join("node-1/keys/app-main.pem");
    Ok((other.app_key_pem().to_owned(), public.to_str().context("a path")?.to_owned()))
}

/// Logs in with a token that this key signed for `name` of the app.
async fn with_key(
    stage: &TestStage,
    of: &AppId,
    key: &str,
    name: &str,
    node: NodeId,
) -> Result<(Client, Events), ConnectError> {
    let mut options = stage.options(name, &[node]).expect("the node is there");
    options.auth = TokenSigner::new(of.clone(), key).expect("a key").credentials(&user(name)).expect("it signs").into();
    Client::connect(options).await
}

fn refusal(connected: Result<(Client, Events), ConnectError>) -> Result<u16> {
    match connected {
        Err(ConnectError::Refused(error)) => Ok(error.code),
        Err(error) => Err(error.into()),
        Ok(_) => bail!("it was let in"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operators_make_apps_and_rotate_their_keys() -> Result<()> {
    let stage = TestStage::start(2, 1).await?;
    let one = stage.config_file(1);
    let two = stage.config_file(2);
    let shop = AppId::new("shop")?;
    done(&["app", "create", "--config", &one, "shop", "--name", "The shop"]).await?;
    refused(&["app", "create", "--config", &two, "shop", "--name", "Another"], 5, "app shop already exists").await?;
    refused(&["app", "show", "--config", &two, "nothing"], 5, "there is no app nothing").await?;
    let listed = done(&["app", "list", "--config", &two]).await?;
    ensure!(listed.contains("The shop") && listed.contains("main"), "{listed}");
    let set =
        ["app", "set", "--config", &one, "shop", "--login-policy", "newest-wins", "--edit-window", "15m", "--json"];
    let shown: Value = serde_json::from_str(&done(&set).await?)?;
    assert_eq!(
        (&shown["settings"]["login_policy"], &shown["settings"]["edit_window_ms"]),
        (&"newest_wins".into(), &900_000.into())
    );
    refused(&["app", "set", "--config", &one, "shop", "--edit-window", "30d"], 5, "out of range").await?;

    rotation(&stage, &one, &shop).await?;

    let scopes = ["--name", "orders", "--scope", "messages:send", "--json"];
    let made = [&["app", "api-key", "create", "--config", &one, "shop"][..], &scopes].concat();
    let made: Value = serde_json::from_str(&done(&made).await?)?;
    let id = made["id"].as_str().context("an id")?;
    let secret = made["key"].as_str().context("a key")?;
    let keys = done(&["app", "api-key", "list", "--config", &two, "shop"]).await?;
    ensure!(keys.contains(id) && keys.contains(&secret[secret.len() - 4..]) && !keys.contains(secret), "{keys}");
    done(&["app", "api-key", "revoke", "--config", &one, "shop", secret]).await?;
    let keys = done(&["app", "api-key", "list", "--config", &two, "shop"]).await?;
    ensure!(!keys.contains(id), "{keys}");
    done(&["app", "freeze", "--config", &one, "shop"]).await?;
    ensure!(done(&["app", "show", "--config", &two, "shop"]).await?.contains("frozen"), "it is frozen");
    done(&["app", "thaw", "--config", &one, "shop"]).await?;
    instructed(&two).await?;
    on_record(&stage.cluster.admin(1)?, secret).await
}

/// A key is added, signs, is replaced by the next one, and no other app takes what it signed.
async fn rotation(stage: &TestStage, config: &str, shop: &AppId) -> Result<()> {
    let (first, first_file) = key_pair(stage, "first")?;
    let (second, second_file) = key_pair(stage, "second")?;
    let bad = ErrorCode::BadCredentials.number();
    assert_eq!(refusal(with_key(stage, shop, &first, "carol", 2).await)?, bad, "the app has no key yet");
    done(&["app", "key", "add", "--config", config, "shop", "2026", "--public-key", &first_file]).await?;
    with_key(stage, shop, &first, "carol", 2).await?;
    assert_eq!(refusal(with_key(stage, &app(), &first, "carol", 2).await)?, bad, "another app's key");
    assert_eq!(refusal(with_key(stage, shop, stage.cluster.app_key_pem(), "carol", 2).await)?, bad);
    done(&["app", "key", "add", "--config", config, "shop", "2027", "--public-key", &second_file]).await?;
    with_key(stage, shop, &first, "carol", 2).await?;
    with_key(stage, shop, &second, "carol", 2).await?;
    done(&["app", "key", "remove", "--config", config, "shop", "2026"]).await?;
    for node in stage.cluster.nodes() {
        assert_eq!(refusal(with_key(stage, shop, &first, "carol", node).await)?, bad, "it was taken away");
        with_key(stage, shop, &second, "carol", node).await?;
    }
    // Carol of one app is not carol of another.
    let (carol, _events) = with_key(stage, shop, &second, "carol", 1).await?;
    assert_eq!(carol.conversations(None).await?.items.len(), 0);
    refused(&["app", "key", "add", "--config", config, "nothing", "k", "--public-key", &first_file], 5, "no app").await
}

/// Whichever node is asked has what the app's people had done, and not what was refused to them.
async fn instructed(config: &str) -> Result<()> {
    let asked = ["privacy", "instructions", "--config", config, "--app", "shop"];
    let list: Value = serde_json::from_str(&done(&[&asked[..], &["--json"]].concat()).await?)?;
    let verbs: Vec<_> =
        list["instructions"].as_array().context("a list")?.iter().map(|it| it["verb"].as_str()).collect();
    let newest_first = ["app.thaw", "app.freeze", "app.api_key.revoke", "app.api_key.make", "app.key.remove"];
    ensure!(verbs.starts_with(&newest_first.map(Some)), "{verbs:?}");
    let times = |verb: &str| verbs.iter().filter(|it| **it == Some(verb)).count();
    assert_eq!((times("app.create"), times("app.set"), times("app.key.add")), (1, 1, 2), "{verbs:?}");
    ensure!(list["missing"] == serde_json::json!([]), "{list}");
    let shown = done(&asked).await?;
    ensure!(shown.contains("app=shop name=The shop") && shown.contains("node 1, record"), "{shown}");
    Ok(())
}

/// Every act is in the sealed log, and no secret.
async fn on_record(admin: &AdminClient, secret: &str) -> Result<()> {
    let log: Value = admin.get("/v1/security/log?limit=1000&reason=tests").await?;
    let text = log.to_string();
    let verbs = ["create", "set", "key.add", "key.remove", "api_key.make", "api_key.revoke", "freeze", "thaw"];
    for verb in verbs {
        ensure!(text.contains(&format!("\"app.{verb}\"")), "app.{verb} is not on record");
    }
    // `cak_ID_SECRET`, and the secret may have an underscore, too.
    let secret = secret.splitn(3, '_').nth(2).context("a secret")?;
    ensure!(!text.contains(secret), "a secret is on record");
    Ok(())
}

async fn set(stage: &TestStage, changes: Vec<AppChange>) -> Result<()> {
    stage.cluster.admin(1)?.set_app(&app(), changes).await?;
    // Settings are read where they are applied.
    until("every node has it", async || {
        let mut digests = Vec::new();
        for node in stage.cluster.nodes() {
            digests.push(stage.cluster.admin(node)?.digests().await?.swap_remove(0));
        }
        Ok(digests.windows(2).all(|pair| pair[0] == pair[1]))
    })
    .await
}

async fn on(stage: &TestStage, device: &str, platform: &str, node: NodeId) -> Result<(Client, Events)> {
    let mut options = stage.options("alice", &[node])?;
    options.device.id = DeviceId::new(device)?;
    options.device.platform = platform.to_owned();
    Client::connect(options).await.with_context(|| format!("{device} connects"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_newest_session_stays_and_of_two_at_once_one() -> Result<()> {
    let stage = TestStage::start(3, 1).await?;
    let (_before, mut befores) = on(&stage, "desk", "web", 3).await?;
    set(&stage, vec![AppChange::LoginPolicy(LoginPolicy::NewestWins)]).await?;
    let (first, mut firsts) = on(&stage, "phone", "ios", 1).await?;
    assert_eq!(closed(&mut befores).await?, CloseCode::Replaced as u16, "of before the policy");
    first.ping().await?;
    let (_second, _seconds) = on(&stage, "tab", "web", 2).await?;
    assert_eq!(closed(&mut firsts).await?, CloseCode::Replaced as u16);
    let mut lost = stage.logged_in("alice", "wifi", 1).await?;
    let _again = stage.logged_in("alice", "wifi", 3).await?;
    let code = loop {
        if let RawHeard::Closed(code) = lost.hear().await? {
            break code;
        }
    };
    assert_eq!(code, CloseCode::Reconnected as u16, "it may connect again");
    let (second, _seconds) = on(&stage, "tab", "web", 2).await?;
    second.ping().await?;

    for round in 0..ROUNDS {
        let logins = [on(&stage, "a", "ios", 1), on(&stage, "b", "web", 2), on(&stage, "c", "web", 3)];
        let logins = join_all(logins).await;
        // A session that was replaced before its first frame has not connected.
        let mut there: Vec<(Client, Events)> = logins.into_iter().filter_map(Result::ok).collect();
        let one_is_left = async || {
            let mut rest = Vec::new();
            for (client, mut events) in std::mem::take(&mut there) {
                let mut over = false;
                while let Some(event) = events.try_next() {
                    over |= matches!(event, ClientEvent::Closed { code, .. } if code == CloseCode::Replaced as u16);
                }
                if !over {
                    rest.push((client, events));
                }
            }
            there = rest;
            ensure!(!there.is_empty(), "round {round}: all of them went");
            Ok(there.len() == 1)
        };
        until("one is left", one_is_left).await?;
        there[0].0.ping().await.with_context(|| format!("round {round}: the last one went, too"))?;
    }

    set(&stage, vec![AppChange::LoginPolicy(LoginPolicy::OnePerPlatform)]).await?;
    let (_phone, mut phones) = on(&stage, "phone", "ios", 1).await?;
    let (tab, _tabs) = on(&stage, "tab", "web", 2).await?;
    let (newer, _newers) = on(&stage, "newer", "ios", 2).await?;
    assert_eq!(closed(&mut phones).await?, CloseCode::Replaced as u16);
    tab.ping().await?;
    newer.ping().await?;
    Ok(())
}

/// Each node adds up what it has applied.
async fn counted(stage: &TestStage, users: u64, groups: u64) -> Result<()> {
    for node in stage.cluster.nodes() {
        let admin = stage.cluster.admin(node)?;
        let sees = async || Ok(admin.app(&app()).await.is_ok_and(|app| (app.users, app.groups) == (users, groups)));
        until("everybody is counted", sees).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_an_app_is_set_to_holds() -> Result<()> {
    let stage = TestStage::start(2, 4).await?;
    let (alice, mut alices) = stage.connect("alice", &[1]).await?;
    let (_bob, mut bobs) = stage.connect("bob", &[2]).await?;
    let sent = alice.send_text(Target::User(user("bob")), "hi").await?;
    let talk = ConversationId::private(user("alice"), user("bob"));
    let changes = vec![
        AppChange::EditWindowMs(0),
        AppChange::RecallWindowMs(0),
        AppChange::Registration(Registration::AppOnly),
        AppChange::GroupMembersMax(2),
        AppChange::GroupsMax(1),
    ];
    set(&stage, changes).await?;
    let too_late = ErrorCode::TooLate.number();
    let text = Body::Text { text: "ho".to_owned() };
    let edited = alice.edit(talk.clone(), sent.seq, text).await;
    ensure!(matches!(&edited, Err(SendError::Rejected { error }) if error.code == too_late), "{edited:?}");
    let recalled = alice.recall(talk, sent.seq).await.err().context("it is too late")?;
    ensure!(recalled.to_string().contains("too_late"), "{recalled}");
    // A user who has no account gets none.
    assert_eq!(refusal(Client::connect(stage.options("eve", &[2])?).await)?, ErrorCode::BadCredentials.number());
    let group = |n| GroupId(Uuid::from_u128(n));
    let full = |error: String| error.contains(ErrorCode::LimitReached.name());
    alice.create_group(group(1), "Two", vec![user("bob")]).await?;
    counted(&stage, 2, 1).await?;
    ensure!(
        full(alice.create_group(group(2), "Another", vec![]).await.err().context("one group")?.to_string()),
        "full"
    );
    alice.create_group(group(1), "Two", vec![user("bob")]).await.context("the same again is no second one")?;
    set(&stage, vec![AppChange::Registration(Registration::FirstLogin)]).await?;
    let (carol, _carols) = stage.connect("carol", &[2]).await?;
    ensure!(full(carol.join(group(1)).await.err().context("two members")?.to_string()), "full");
    ensure!(full(alice.invite(group(1), vec![user("carol")]).await.err().context("two members")?.to_string()), "full");
    counted(&stage, 3, 1).await?;
    set(&stage, vec![AppChange::UsersMax(3)]).await?;
    assert_eq!(refusal(Client::connect(stage.options("dave", &[1])?).await)?, ErrorCode::LimitReached.number());
    assert_eq!(stage.cluster.admin(2)?.app(&app()).await?.users, 3);

    // A frozen app has no sessions and refuses logins. After the thaw, everything is as it was.
    let admin = stage.cluster.admin(2)?;
    admin.post::<AppInfo>("/v1/apps/main/freeze", &()).await?;
    for events in [&mut alices, &mut bobs] {
        assert_eq!(closed(events).await?, CloseCode::Revoked as u16);
    }
    for node in stage.cluster.nodes() {
        let frozen = refusal(Client::connect(stage.options("alice", &[node])?).await)?;
        assert_eq!(frozen, ErrorCode::AppFrozen.number());
    }
    admin.delete::<AppInfo>("/v1/apps/main/freeze").await?;
    let (alice, _alices) = stage.connect("alice", &[2]).await?;
    assert_eq!(alice.conversations(None).await?.items.len(), 2);
    let missing: AppInfo = admin.delete("/v1/apps/main/keys/none").await?;
    assert_eq!(missing.token_keys.len(), 1, "nothing is taken away that is not there");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_said_nothing_of_strangers_has_it_as_the_app_says() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let (alice, _alices) = stage.connect("alice", &[1]).await?;
    let (bob, _bobs) = stage.connect("bob", &[1]).await?;
    done(&["app", "set", "--config", &stage.config_file(1), "main", "--strangers", "refused"]).await?;
    set(&stage, vec![AppChange::EditWindowMs(1_000)]).await?;
    let refused = alice.send_text(Target::User(user("bob")), "it is Alice").await;
    ensure!(
        matches!(&refused, Err(SendError::Rejected { error }) if error.code == ErrorCode::NotAccepted.number()),
        "{refused:?}"
    );
    bob.set_settings(UserSettings { strangers: Strangers::Welcome }).await?;
    alice.send_text(Target::User(user("bob")), "it is Alice").await?;

    // Ids of messages are remembered as long as the operator says, and clients are told.
    done(&["retention", "ids", "--config", &stage.config_file(1), "--app", "main", "--remember", "12h"]).await?;
    until("clients are told", async || {
        let mut raw = Raw::connect(&stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await?;
        let hello = raw.login(&stage.token("carol")?, "tab").await?;
        Ok(hello["limits"]["dedupe_window_ms"] == 12 * 3_600 * 1_000)
    })
    .await
}

/// Logs in as a browser, or as an installed app, would: what the error is called, or nothing.
async fn refused_as(stage: &TestStage, origin: Option<&str>, package: Option<&str>) -> Result<Option<String>> {
    let url = stage.cluster.client_url(2)?;
    let mut raw = match origin {
        Some(origin) => Raw::connect_from(origin, &url, stage.cluster.ca_pem()).await?,
        None => Raw::connect(&url, stage.cluster.ca_pem()).await?,
    };
    let features =
        package.map_or_else(|| json!({}), |package| json!({"app_package": package, "app_signature": "ab12"}));
    let device = json!({"id": "desk", "platform": "test", "features": features});
    let login = json!({"id": 1, "type": "login", "auth": {"token": stage.token("alice")?}, "device": device});
    raw.text(login.to_string()).await?;
    Ok(raw.frame().await?["name"].as_str().map(str::to_owned))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_app_lets_in_the_clients_that_it_is_made_for() -> Result<()> {
    let stage = TestStage::start(2, 1).await?;
    let (config, page) = (stage.config_file(1), "https://chat.example.org");
    let alone = refused_as(&stage, Some(page), None).await?;
    ensure!(
        alone.as_deref() == Some("forbidden"),
        "pages of other origins are told why they do not connect: {alone:?}"
    );
    ensure!(refused_as(&stage, None, None).await?.is_none(), "an app that names none lets all in");

    done(&["app", "client", "add", "--config", &config, "main", page]).await?;
    let shown = done(&["app", "client", "add", "--config", &config, "main", "com.example.chat/ab12"]).await?;
    ensure!(shown.contains(page) && shown.contains("com.example.chat/ab12"), "{shown}");
    until("another node has heard of it", async || {
        Ok(refused_as(&stage, None, None).await?.as_deref() == Some("client_not_registered"))
    })
    .await?;
    until("the page is let in", async || Ok(refused_as(&stage, Some(page), None).await?.is_none())).await?;
    ensure!(refused_as(&stage, None, Some("com.example.chat")).await?.is_none(), "so is the installed app");
    let other = refused_as(&stage, None, Some("com.example.other")).await?;
    ensure!(other.as_deref() == Some("client_not_registered"), "{other:?}");
    until("an unauthorised app is found", async || has_incident(&stage, "P01").await).await?;
    let evil = refused_as(&stage, Some("https://evil.example"), None).await?;
    ensure!(evil.as_deref() == Some("forbidden"), "no other page is: {evil:?}");

    for client in [page, "com.example.chat/ab12"] {
        done(&["app", "client", "remove", "--config", &config, "main", client]).await?;
    }
    until("everybody is let in again", async || Ok(refused_as(&stage, None, None).await?.is_none())).await?;
    refused(&["app", "client", "add", "--config", &config, "main", "a b"], 2, "https://chat.example.org").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removal_with_a_wrong_id_warns() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let config = stage.config_file(1);
    let (_alice, _events) = stage.connect("alice", &[1]).await?;
    for (command, warning) in [
        ("app key remove main typo", "has no token key typo"),
        ("app client remove main com.example.typo", "has no client com.example.typo"),
        ("hooks remove main typo", "has no webhook typo"),
        ("filter remove main typo", "has no filter typo"),
        ("user log-out alice --device typo", "has no device typo"),
    ] {
        let arguments: Vec<&str> = command.split(' ').chain(["--config", config.as_str()]).collect();
        let ended = campanile(&arguments).await?;
        ensure!(ended.code == Some(0) && ended.err.contains(warning), "{command}: {ended:?}");
        ensure!(!ended.out.contains("is removed"), "{command}: {ended:?}");
    }
    Ok(())
}
