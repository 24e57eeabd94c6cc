//! Consent on three real nodes: what was not agreed to is not kept, a withdrawal counts everywhere at once, a policy that asks for
//! more waits for a new yes, and no user is sent away for saying no.

use anyhow::{Context, Result, bail, ensure};
use campanile_client::RequestError;
use chat::errors::ErrorCode;
use chat::ids::NodeId;
use chat::privacy::FieldGroup::{self, C2, C3, C5, C8};
use chat::privacy::Right;
use chat::wire::Target;
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use tests::cli::done;
use tests::http::HttpBackend;
use tests::person::{comes, publish, signed};
use tests::{TestStage, until, user};
use uuid::Uuid;

/// The names of what was kept of the device at the newest login of `name` on a node, and all of it as text.
async fn kept(stage: &TestStage, name: &str, node: NodeId) -> Result<(Vec<String>, String)> {
    let entries: Vec<Value> = stage.cluster.admin(node)?.get("/v1/security/log?limit=1000&reason=tests").await?;
    let mut logins = entries.iter().map(|entry| &entry["event"]["login"]);
    let login = logins.rfind(|login| login["visit"]["user"] == name).context("a login")?;
    let features = login["visit"]["device"]["features"].as_array().context("features")?;
    let names = features.iter().map(|feature| feature["name"].as_str().unwrap_or_default().to_owned());
    Ok((names.collect(), login.to_string()))
}

async fn refused_fields(stage: &TestStage, node: NodeId) -> Result<u64> {
    let state: Value = stage.cluster.admin(node)?.get("/v1/security/state").await?;
    state["refused_fields"].as_u64().context("a count")
}

fn code(error: RequestError) -> u16 {
    if let RequestError::Rejected { error, .. } = error { error.code } else { 0 }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_what_was_agreed_to_is_kept_and_a_no_is_a_no_on_every_node() -> Result<()> {
    let stage = TestStage::start(3, 2).await?;
    let app = HttpBackend::of(&stage, 1).await?;

    // Without any consent the service still works, and data that was not granted is dropped and counted.
    let alice = comes(&stage, "alice", "phone", 1).await?;
    ensure!(kept(&stage, "alice", 1).await?.0 == ["app_version"]);
    ensure!(refused_fields(&stage, 1).await? == 5);
    let before = alice.consent().await?;
    ensure!(before.policy.is_none() && before.receipt.is_none(), "{before:?}");

    publish(&app, 1, true).await?;
    let policy = alice.consent().await?.policy.context("a policy")?;
    let agreed = alice.agree(&policy, vec![C2, C5, C8], "en").await?;
    ensure!(agreed.collected == [FieldGroup::C0, FieldGroup::C1, C2, C5, C8], "{agreed:?}");
    let receipt = signed(&app, &agreed.receipt.context("a receipt")?).await?;
    ensure!(receipt["sub"] == "alice" && receipt["policy"] == 1, "{receipt}");
    ensure!(receipt["groups"] == json!(["C2", "C5", "C8"]) && receipt["sha256"] == policy.sha256, "{receipt}");

    let there = comes(&stage, "alice", "laptop", 2).await?;
    let (names, text) = kept(&stage, "alice", 2).await?;
    ensure!(names == ["app_version", "model", "network"], "{names:?}");
    ensure!(text.contains("Pixel"), "staff reads what she has agreed to: {text}");

    // One call, on another node than the next login, and than a session that goes on.
    let withdrawn = there.withdraw_consent(vec![C5]).await?;
    ensure!(withdrawn.collected == [FieldGroup::C0, FieldGroup::C1, C2, C8], "{withdrawn:?}");
    drop(comes(&stage, "alice", "tablet", 3).await?);
    ensure!(kept(&stage, "alice", 3).await?.0 == ["app_version", "model"]);
    let (_, earlier) = kept(&stage, "alice", 2).await?;
    ensure!(!earlier.contains("wifi") && earlier.contains("(withdrawn)"), "{earlier}");
    the_session_keeps_to_it(&stage, &alice).await?;

    // All of it.
    ensure!(there.withdraw_consent(Vec::new()).await?.collected == [FieldGroup::C0, FieldGroup::C1]);
    drop(comes(&stage, "alice", "watch", 1).await?);
    ensure!(kept(&stage, "alice", 1).await?.0 == ["app_version"]);
    drop(stage.connect("bob", &[3]).await?);
    alice.send_text(Target::User(user("bob")), "I am still here").await?;
    Ok(())
}

/// A session that began before a withdrawal records nothing of that group from then on.
async fn the_session_keeps_to_it(stage: &TestStage, alice: &campanile_client::Client) -> Result<()> {
    until("an act of the old session is recorded without the network", async || {
        alice.devices().await?;
        let entries: Vec<Value> = stage.cluster.admin(1)?.get("/v1/security/log?limit=1000&reason=tests").await?;
        let mut acts =
            entries.iter().map(|entry| &entry["event"]["act"]).filter(|act| act["operation"] == "read_devices");
        let last = acts.next_back().map(|act| act["visit"]["device"]["features"].to_string()).unwrap_or_default();
        Ok(last.contains("model") && !last.contains("network"))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_policy_that_asks_for_more_waits_for_a_new_yes_and_children_are_left_alone() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let app = HttpBackend::of(&stage, 1).await?;
    publish(&app, 1, true).await?;
    let alice = comes(&stage, "alice", "phone", 1).await?;
    let first = alice.consent().await?.policy.context("a policy")?;
    alice.agree(&first, vec![C2, C3], "zh-Hans").await?;

    publish(&app, 2, true).await?;
    let parked = alice.consent().await?;
    ensure!(parked.parked && parked.collected == [FieldGroup::C0, FieldGroup::C1], "{parked:?}");
    let again = comes(&stage, "alice", "phone", 1).await?;
    ensure!(kept(&stage, "alice", 1).await?.0 == ["app_version"]);
    let outdated = again.agree(&first, vec![C2], "en").await.err().context("an old policy")?;
    ensure!(code(outdated) == ErrorCode::PolicyOutdated.number());
    let second = parked.policy.context("a policy")?;
    ensure!(!again.agree(&second, vec![C2, C3], "en").await?.parked);
    drop(comes(&stage, "alice", "phone", 1).await?);
    ensure!(kept(&stage, "alice", 1).await?.0 == ["app_version", "hostname", "model"]);

    // The app learns that she is a child: whatever she agreed to, only what kind of device it is stays.
    let child = app.done("PUT", "/v1/users/alice/child", Some(json!({ "child": true }))).await?;
    ensure!(child["collected"] == json!(["C0", "C1", "C2"]), "{child}");
    ensure!(again.agree(&second, vec![C2, C3, C8], "en").await?.collected.last() == Some(&C2));
    drop(comes(&stage, "alice", "phone", 1).await?);
    ensure!(kept(&stage, "alice", 1).await?.0 == ["app_version", "model"]);

    // A backend that asked in its own pages, and one that has not the right to.
    comes(&stage, "bob", "phone", 1).await?;
    let given = json!({ "version": 2, "sha256": second.sha256, "groups": ["C8"], "language": "en" });
    let consent = app.done("PUT", "/v1/users/bob/consent", Some(given.clone())).await?;
    ensure!(consent["collected"] == json!(["C0", "C1", "C8"]), "{consent}");
    app.refused("PUT", "/v1/users/nobody/consent", Some(given), 404, "user_not_found").await?;
    app.refused("GET", "/v1/users/nobody/consent", None, 404, "user_not_found").await?;
    Ok(())
}

/// Each user ends consent in another way after the backup. The restore gets the newer copy of the keys.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_restore_brings_back_a_consent_that_ended_after_the_backup() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let app = HttpBackend::of(&stage, 1).await?;
    publish(&app, 1, true).await?;
    let names = ["stays", "withdraws", "backend", "agrees-to-less", "child", "asks"];
    let mut clients = Vec::new();
    for name in names {
        let client = comes(&stage, name, "phone", 1).await?;
        client.agree(&client.consent().await?.policy.context("a policy")?, vec![C2, C5], "en").await?;
        clients.push(comes(&stage, name, "laptop", 1).await?);
        ensure!(kept(&stage, name, 1).await?.1.contains("wifi"));
    }
    let temp = tempfile::tempdir()?;
    let [key, people, backup, to] =
        ["backup.key", "people.keys", "backup", "restored"].map(|name| temp.path().join(name).display().to_string());
    let config = stage.config_file(1);
    done(&["backup", "key", "new", &key]).await?;
    done(&["backup", "create", "--config", &config, "--key", &key, "--to", &backup]).await?;

    let [_, withdraws, _, agrees, _, asks] = &clients[..] else { bail!("six users") };
    withdraws.withdraw_consent(vec![C5]).await?;
    app.done("POST", "/v1/users/backend/consent/withdraw", Some(json!({ "groups": ["C5"] }))).await?;
    agrees.agree(&agrees.consent().await?.policy.context("a policy")?, vec![C2], "en").await?;
    app.done("PUT", "/v1/users/child/child", Some(json!({ "child": true }))).await?;
    asks.ask_right(Uuid::now_v7(), Right::Scope(vec![C5]), stage.credentials("asks")?).await?;
    until("the node has destroyed five keys", async || {
        Ok(stage.cluster.admin(1)?.get::<Value>("/v1/keys").await?["nodes"][0]["purged"] == 5)
    })
    .await?;
    done(&["keys", "copy", "--config", &config, "--key", &key, &people]).await?;
    let port = LocalCluster::free_port(1)?.to_string();
    let restore = ["backup", "restore", &backup, "--key", &key, "--people", &people, "--to", &to, "--nodes", "1"];
    let said = done(&[&restore[..], &["--port", &port]].concat()).await?;
    ensure!(said.contains("0 erasure(s), and the withdrawals of consent of 5 user(s)"), "{said}");

    std::fs::write(temp.path().join("restored/apps/main.key"), stage.cluster.app_key_pem())?;
    let restored = TestStage::of(LocalCluster::open(&temp.path().join("restored"))?, temp).await?;
    for name in names {
        let path = format!("/v1/security/records?app=main&user={name}&reason=tests");
        let records = restored.cluster.admin(1)?.get::<Value>(&path).await?.to_string();
        ensure!(records.contains("Pixel") && records.contains("wifi") == (name == "stays"), "{name}: {records}");
        let collected = comes(&restored, name, "tablet", 1).await?.consent().await?.collected;
        ensure!(collected.contains(&C2) && collected.contains(&C5) == (name == "stays"), "{name}: {collected:?}");
    }
    Ok(())
}
