//! The other kinds of restrictions. `containment` shows that a measure reaches every node.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, ConnectError};
use chat::app::Scope;
use chat::containment::Contained;
use chat::errors::CloseCode;
use chat::ids::{ConversationId, GroupId, NodeId};
use chat::proof::Challenge;
use chat::wire::Target;
use node_control::apps::AddApiKey;
use node_control::containments::{NewContainment, Release};
use node_control::retention::{RetentionChange, RetentionLimits, RetentionTarget};
use serde_json::{Value, json};
use tests::cli::{done, refused};
use tests::http::HttpBackend;
use tests::proofs::proof_for;
use tests::raw::Raw;
use tests::{TestStage, app, closed, until, user};
use uuid::Uuid;

const HOUR_MS: u64 = 3_600_000;

async fn contain(stage: &TestStage, node: NodeId, what: &Contained) -> Result<()> {
    let new = NewContainment { what: what.clone(), for_ms: HOUR_MS, reason: "a test".to_owned() };
    ensure!(stage.cluster.admin(node)?.call(&new).await?.changed, "it was not so before");
    Ok(())
}

async fn release(stage: &TestStage, node: NodeId, what: &Contained) -> Result<()> {
    ensure!(stage.cluster.admin(node)?.call(&Release { what: what.clone() }).await?.changed, "it was so before");
    Ok(())
}

/// The reason why a login is refused.
async fn refusal(options: campanile_client::ClientOptions) -> Result<String> {
    match Client::connect(options).await {
        Err(ConnectError::Refused(error)) => Ok(error.name),
        Err(error) => Err(error.into()),
        Ok(_) => Ok("let in".to_owned()),
    }
}

fn login(stage: &TestStage, id: u64, name: &str, proof: Option<String>) -> Result<String> {
    let auth = json!({"token": stage.token(name)?});
    let device = json!({"id": "desk", "platform": "test"});
    Ok(json!({"id": id, "type": "login", "auth": auth, "device": device, "proof": proof}).to_string())
}

fn challenge(frame: &Value) -> Result<Challenge> {
    ensure!(frame["name"] == "challenge_required" && frame["effect"] == "none", "{frame}");
    Ok(serde_json::from_value(frame["challenge"].clone())?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_login_that_is_challenged_brings_a_proof_of_work_and_our_client_does_so_by_itself() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let net = Contained::NetChallenged { net: "127.0.0.1/32".parse()? };
    contain(&stage, 1, &net).await?;
    let mut raw = Raw::connect(&stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await?;
    raw.text(login(&stage, 1, "eve", None)?).await?;
    let first = challenge(&raw.frame().await?)?;
    raw.text(login(&stage, 2, "eve", Some("guessed".to_owned()))?).await?;
    let second = challenge(&raw.frame().await?)?;
    ensure!(first.nonce != second.nonce, "each proof is good for one login");
    raw.text(login(&stage, 3, "eve", Some(proof_for(&first)))?).await?;
    let third = challenge(&raw.frame().await?)?;
    raw.text(login(&stage, 4, "eve", Some(proof_for(&third)))?).await?;
    let hello = raw.frame().await?;
    ensure!(hello["type"] == "hello" && hello["re"] == 4, "{hello}");
    stage.connect("ann", &[1]).await.context("the client answers by itself")?;
    release(&stage, 1, &net).await?;

    let account = Contained::AccountChallenged { app: app(), user: user("eve") };
    contain(&stage, 1, &account).await?;
    let asked = async |name: &str| -> Result<bool> {
        let mut raw = Raw::connect(&stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await?;
        raw.text(login(&stage, 1, name, None)?).await?;
        Ok(raw.frame().await?["type"] == "error")
    };
    until("eve is asked, but no other user", async || Ok(asked("eve").await? && !asked("ann").await?)).await
}

/// How many of so many requests at once are answered, the others being limited.
async fn taken(raw: &mut Raw, count: u64) -> Result<usize> {
    for id in 0..count {
        raw.text(json!({"id": 100 + id, "type": "ping"}).to_string()).await?;
    }
    let mut taken = 0;
    for _ in 0..count {
        let answer = raw.frame().await?;
        ensure!(answer["type"] == "pong" || answer["name"] == "rate_limited", "{answer}");
        taken += usize::from(answer["type"] == "pong");
    }
    Ok(taken)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn users_nets_and_groups_are_slowed_down() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let mut eve = stage.logged_in("eve", "desk", 1).await?;
    let mut ann = stage.logged_in("ann", "desk", 1).await?;
    let slowed = Contained::AccountThrottled { app: app(), user: user("eve") };
    contain(&stage, 1, &slowed).await?;
    until("eve is slowed down", async || Ok(taken(&mut eve, 20).await? <= 3)).await?;
    ensure!(taken(&mut ann, 20).await? == 20, "others are not");
    release(&stage, 1, &slowed).await?;
    until("eve is as fast as before", async || Ok(taken(&mut eve, 20).await? == 20)).await?;

    let net = Contained::NetThrottled { net: "127.0.0.0/16".parse()? };
    contain(&stage, 1, &net).await?;
    until("all from there share what there is", async || {
        Ok(taken(&mut eve, 20).await? + taken(&mut ann, 20).await? <= 15)
    })
    .await?;
    release(&stage, 1, &net).await?;

    let mut dan = stage.logged_in("dan", "desk", 1).await?;
    let (cleo, _events) = stage.connect("cleo", &[1]).await?;
    let group = GroupId(Uuid::now_v7());
    cleo.create_group(group, "Team", vec![user("dan")]).await?;
    let conversation = ConversationId::from(group);
    let group_slowed = Contained::GroupSlowed { app: app(), conversation, interval_ms: HOUR_MS };
    contain(&stage, 1, &group_slowed).await?;
    let say = async |id: u64, raw: &mut Raw| -> Result<Value> {
        let body = json!({"kind": "text", "text": "hello"});
        let to = json!({"group": group});
        raw.text(
            json!({"id": id, "type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": body}).to_string(),
        )
        .await?;
        loop {
            let frame = raw.frame().await?;
            if frame["re"] == id {
                return Ok(frame);
            }
        }
    };
    let mut id = 10;
    until("a member has to wait after a message", async || {
        id += 1;
        Ok(say(id, &mut dan).await?["retry_after_ms"].as_u64().is_some_and(|ms| ms > HOUR_MS / 2))
    })
    .await?;
    release(&stage, 1, &group_slowed).await?;
    until("no user has to wait any more", async || {
        id += 1;
        Ok(say(id, &mut dan).await?["type"] == "ack")
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn logins_clients_keys_and_apps_are_held_back() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let config = stage.config_file(1);

    // Sessions end, and with them the token that they rest on. A newer one lets in.
    let old = stage.options("eve", &[1])?;
    let (_eve, mut events) = Client::connect(old.clone()).await?;
    done(&[
        "security",
        "block",
        "--config",
        &config,
        "--user",
        "eve",
        "--how",
        "signed-out",
        "--for",
        "1h",
        "--reason",
        "x",
    ])
    .await?;
    assert_eq!(closed(&mut events).await?, CloseCode::Revoked as u16);
    assert_eq!(refusal(old).await?, "login_revoked");
    until("a token of the next second lets in", async || Ok(refusal(stage.options("eve", &[1])?).await? == "let in"))
        .await?;

    // A client by what it says of itself.
    let mut fake = stage.options("ann", &[1])?;
    fake.device.features.insert("app_package".to_owned(), "com.example.fake".to_owned());
    let (_ann, mut events) = Client::connect(fake.clone()).await?;
    let denied = Contained::ClientDenied { package: "com.example.fake".to_owned(), signature: None };
    contain(&stage, 1, &denied).await?;
    assert_eq!(closed(&mut events).await?, CloseCode::Revoked as u16);
    assert_eq!(refusal(fake).await?, "client_denied");
    assert_eq!(refusal(stage.options("ann", &[1])?).await?, "let in", "with another client");
    refused(
        &[
            "security", "block", "--config", &config, "--user", "eve", "--how", "isolated", "--for", "1h", "--reason",
            "x",
        ],
        2,
        "locked, muted",
    )
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_app_its_backend_and_the_nodes_own_logs_are_held_back_or_raised() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let config = stage.config_file(1);
    stage.connect("ann", &[1]).await?;
    // An app whose writes, and then whose logins, are stopped.
    let (ben, _events) = stage.connect("ben", &[1]).await?;
    let say = async || -> Result<String> {
        match ben.send_text(Target::User(user("ann")), "hello").await {
            Ok(_) => Ok("sent".to_owned()),
            Err(campanile_client::SendError::Rejected { error }) => Ok(error.name),
            Err(error) => Err(error.into()),
        }
    };
    let read_only = Contained::AppReadOnly { app: app() };
    contain(&stage, 1, &read_only).await?;
    until("no user writes", async || Ok(say().await? == "app_read_only")).await?;
    release(&stage, 1, &read_only).await?;
    contain(&stage, 1, &Contained::AppClosed { app: app() }).await?;
    until("no user is let in", async || Ok(refusal(stage.options("ann", &[1])?).await? == "app_frozen")).await?;
    assert_eq!(say().await?, "sent", "who is there stays");

    let part = ["security", "block", "--config", &config, "--log", "clients", "--for", "1h", "--reason", "case-17"];
    done(&part).await?;
    release(&stage, 1, &Contained::AppClosed { app: app() }).await?;
    until("a node says more of its clients", async || {
        stage.connect("dan", &[1]).await?;
        Ok(std::fs::read_to_string(stage.cluster.log(1))?.contains("session_began"))
    })
    .await?;

    let wanted = AddApiKey {
        name: "backend".into(),
        scopes: Scope::ALL.to_vec(),
        lifetime_ms: None,
        reads_all: None,
        networks: Vec::new(),
    };
    let made = stage.cluster.admin(1)?.make_api_key(&app(), &wanted).await?;
    let backend = HttpBackend::new(&stage.cluster.client_url(1)?, stage.cluster.ca_pem(), &made.key)?;
    backend.get("/v1/app").await?;
    let disabled = Contained::ApiKeyDisabled { app: app(), key: made.id };
    contain(&stage, 1, &disabled).await?;
    backend.refused("GET", "/v1/app", None, 401, "bad_api_key").await?;
    release(&stage, 1, &disabled).await?;
    backend.get("/v1/app").await?;
    Ok(())
}

/// Voters and leaders of all shards, as a node sees them.
async fn deciding(stage: &TestStage, node: NodeId) -> Result<BTreeSet<NodeId>> {
    let shards = stage.cluster.admin(node)?.status().await?.cluster.shards;
    Ok(shards.into_iter().flat_map(|shard| shard.voters.into_iter().chain(shard.leader)).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_isolated_node_decides_nothing_and_serves_no_client_until_a_person_lets_it() -> Result<()> {
    let stage = TestStage::start(3, 2).await?;
    let one = stage.config_file(1);
    stage.connect("ben", &[2]).await?;
    let (ann, _events) = stage.connect("ann", &[3, 1]).await?;
    done(&["security", "block", "--config", &one, "--node", "3", "--reason", "tampered"]).await?;
    until("node 3 votes nowhere and leads nothing", async || Ok(!deciding(&stage, 1).await?.contains(&3))).await?;
    until("its clients are elsewhere", async || {
        ann.send_text(Target::User(user("ben")), "still here").await?;
        Ok(ann.session().is_some_and(|session| session.node != 3))
    })
    .await?;
    let mut options = stage.options("ben", &[3])?;
    options.connect_timeout = Duration::from_secs(1);
    ensure!(matches!(Client::connect(options).await, Err(ConnectError::Unreachable { .. })), "it lets no client in");
    // Two of three are a majority, one is none.
    let other = ["security", "block", "--config", &one, "--node", "2", "--reason", "x"];
    refused(&other, 5, "majority").await?;
    done(&["security", "unblock", "--config", &one, "--node", "3"]).await?;
    until("node 3 votes again", async || Ok(deciding(&stage, 1).await?.contains(&3))).await?;
    until("and serves", async || Ok(stage.connect("ben", &[3]).await.is_ok())).await?;

    let resting = Contained::NodeResting { node: 2 };
    contain(&stage, 1, &resting).await?;
    until("node 2 leads nothing", async || {
        let shards = stage.cluster.admin(1)?.status().await?.cluster.shards;
        Ok(shards.iter().all(|shard| shard.leader.is_some_and(|leader| leader != 2)))
    })
    .await?;
    ensure!(deciding(&stage, 1).await?.contains(&2), "it votes on");
    release(&stage, 3, &resting).await
}

const HURRIED: &str = "\n[retention]\nsweep_every = \"300ms\"\n";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_kept_for_a_court_outlives_retention() -> Result<()> {
    let stage = TestStage::configured(3, 2, HURRIED).await?;
    for name in ["eve", "ben"] {
        stage.connect(name, &[2]).await?;
    }
    let (ann, _events) = stage.connect("ann", &[1]).await?;
    let kept = Contained::UserKept { app: app(), user: user("eve") };
    contain(&stage, 2, &kept).await?;
    for to in ["eve", "ben"] {
        for n in 0..20 {
            ann.send_text(Target::User(user(to)), format!("message {n}")).await?;
        }
    }
    let policy = Some(RetentionLimits { max_age_ms: None, max_count: Some(5) });
    stage.cluster.admin(1)?.call(&RetentionChange { app: app(), conversation: None, policy }).await?;
    let oldest = async |with: &str| -> Result<Option<u64>> {
        let conversation = Some(ConversationId::private(user("ann"), user(with)));
        Ok(stage.cluster.admin(3)?.retention(&RetentionTarget { app: app(), conversation }).await?.oldest_seq)
    };
    until("what no hold keeps is trimmed", async || Ok(oldest("ben").await? == Some(16))).await?;
    assert_eq!(oldest("eve").await?, Some(1));
    release(&stage, 1, &kept).await?;
    until("what no hold keeps any more, too", async || Ok(oldest("eve").await? == Some(16))).await
}
