//! What detection is told beside the audit logs, on real nodes: who writes the same to many, who reads strangers' profiles, who uses
//! another user's token, who knocks at the port between the nodes; and that a rule on trial is so on every node.

use anyhow::{Context, Result, ensure};
use chat::ids::NodeId;
use serde_json::{Value, json};
use tests::cli::{done, refused};
use tests::raw::Raw;
use tests::{TestStage, until};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use uuid::Uuid;

/// The rule wants 30 conversations, and no node sees so many.
const CONVERSATIONS: u64 = 32;
const SPAM: &str = "Earn much money from home, write to me at once";

async fn stage(nodes: u16) -> Result<TestStage> {
    let rates =
        "\n[rates]\nlogins_per_ip = 0\nconnections_per_ip = 0\nrequests_per_device = 0\nrequests_per_user = 0\n";
    TestStage::configured(nodes, 2, rates).await
}

/// How the rules found something that begin so, on any node.
async fn standings(stage: &TestStage, rule: &str) -> Result<Vec<String>> {
    of_alerts(stage, rule, "/alert/standing").await
}

async fn of_alerts(stage: &TestStage, rule: &str, pointer: &str) -> Result<Vec<String>> {
    let mut found = Vec::new();
    for node in stage.cluster.nodes() {
        let entries: Vec<Value> = stage.cluster.admin(node)?.get("/v1/security/log?limit=1000&reason=tests").await?;
        let alerts =
            entries.iter().map(|entry| &entry["event"]["alert"]).filter(|alert| alert["alert"]["rule"] == rule);
        found.extend(alerts.filter_map(|alert| alert.pointer(pointer)?.as_str().map(str::to_owned)));
    }
    Ok(found)
}

async fn finds(stage: &TestStage, rule: &str) -> Result<()> {
    until(&format!("{rule} has found it"), async || Ok(!standings(stage, rule).await?.is_empty())).await
}

/// `name` logs in with one token by these devices, each on a node.
async fn one_token(stage: &TestStage, name: &str, devices: &[(&str, NodeId)]) -> Result<()> {
    let token = stage.token(name)?;
    for (device, node) in devices {
        let mut client = Raw::connect(&stage.cluster.client_url(*node)?, stage.cluster.ca_pem()).await?;
        ensure!(client.login(&token, device).await?["type"] == "hello");
    }
    Ok(())
}

/// Nodes know the same text, and the same token, once the coordinator has told them by which key: a second or so after the start. Then
/// a token that two devices use on two nodes is found.
async fn know_the_same(stage: &TestStage) -> Result<()> {
    let mut round = 0;
    until("A08.device has found it", async || {
        round += 1;
        one_token(stage, &format!("alice{round}"), &[("phone", 1), ("laptop", 2), ("tablet", 3)]).await?;
        Ok(!standings(stage, "A08.device").await?.is_empty())
    })
    .await
}

/// Asks, and waits for the answer.
async fn ask(client: &mut Raw, id: u64, request: Value) -> Result<Value> {
    let mut request = request;
    request["id"] = id.into();
    client.text(request.to_string()).await?;
    loop {
        let frame = client.frame().await?;
        if frame["re"] == id {
            return Ok(frame);
        }
    }
}

fn text(group: &Uuid, text: &str, mentions: &[String]) -> Value {
    let id = Uuid::now_v7();
    let body = json!({ "kind": "text", "text": text });
    json!({ "type": "send", "to": { "group": group }, "client_msg_id": id, "body": body, "mentions": { "users": mentions } })
}

async fn group(client: &mut Raw, id: u64) -> Result<Uuid> {
    let group = Uuid::now_v7();
    let made =
        ask(client, id, json!({ "type": "create_group", "group": group, "name": "Bells", "members": [] })).await?;
    ensure!(made["type"] == "ack", "{made}");
    Ok(group)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_writes_the_same_to_many_and_who_calls_many_by_name_is_found() -> Result<()> {
    let stage = stage(3).await?;
    know_the_same(&stage).await?;
    // One account on two nodes.
    for node in [1, 2] {
        let mut eve = stage.logged_in("eve", &format!("machine-{node}"), node).await?;
        for n in 0..CONVERSATIONS / 2 {
            let group = group(&mut eve, 10 + 2 * n).await?;
            let sent = ask(&mut eve, 11 + 2 * n, text(&group, &format!("{SPAM}! {n}"), &[])).await?;
            ensure!(sent["type"] == "ack", "{sent}");
        }
        // None of them sees enough.
        ensure!(node == 2 || standings(&stage, "B02").await?.is_empty(), "half of it is too little");
    }
    finds(&stage, "B02").await?;

    let mut ann = stage.logged_in("ann", "phone", 3).await?;
    let group = group(&mut ann, 10).await?;
    let names: Vec<String> = (0..12).map(|n| format!("user{n}")).collect();
    ask(&mut ann, 11, text(&group, "all of you", &names)).await?;
    let mut mallory = stage.logged_in("mallory", "machine", 1).await?;
    let joined = ask(&mut mallory, 10, json!({ "type": "join", "group": group })).await?;
    ensure!(joined["type"] == "ack", "{joined}");
    ensure!(standings(&stage, "B03.mentions").await?.is_empty(), "who runs a group may");
    ask(&mut mallory, 11, text(&group, "look here", &names)).await?;
    finds(&stage, "B03.mentions").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rule_is_put_on_trial_on_every_node_and_taken_off_it() -> Result<()> {
    let mut stage = stage(3).await?;
    let config = stage.config_file(1);
    let scrape = async |stage: &TestStage, name: &str, node: NodeId| -> Result<()> {
        // A new device has a budget of its own: the rule is about the others.
        let mut first = stage.logged_in(name, "machine", node).await?;
        until("the device is known", async || {
            Ok(ask(&mut first, 10, json!({ "type": "devices" })).await?["devices"][0]["id"] == "machine")
        })
        .await?;
        let mut client = stage.logged_in(name, "machine", node).await?;
        for page in 0..3 {
            let users: Vec<String> = (0..100).map(|n| format!("stranger{}", 100 * page + n)).collect();
            let read = ask(&mut client, 10 + page, json!({ "type": "profiles", "users": users })).await?;
            ensure!(read["type"] == "profiles", "{read}");
        }
        Ok(())
    };
    let trial = ["security", "trial", "--config", &config, "D02.user"];
    refused(&["security", "trial", "--config", &config, "D02", "--reason", "x"], 5, "campanile security rules").await?;
    done(&[&trial[..], &["--reason", "a migration"]].concat()).await?;
    let shown = done(&["security", "rules", "--config", &config]).await?;
    ensure!(shown.contains("a migration") && shown.contains("on trial"), "{shown}");

    // A node that comes back has it from the cluster, as soon as it has caught up.
    stage.cluster.kill(3)?;
    stage.cluster.start(3)?;
    stage.cluster.wait_ready(3, tests::DEADLINE).await?;
    let mut round = 0;
    until("it is on trial", async || {
        round += 1;
        scrape(&stage, &format!("eve{round}"), 3).await?;
        Ok(standings(&stage, "D02.user").await?.iter().any(|standing| standing == "Shadow"))
    })
    .await?;
    let before = standings(&stage, "D02.user").await?.len();
    scrape(&stage, "trudy", 1).await?;
    until("it has found her, too", async || Ok(standings(&stage, "D02.user").await?.len() > before)).await?;
    done(&[&trial[..], &["--end"]].concat()).await?;
    let shown = done(&["security", "rules", "--config", &config]).await?;
    ensure!(!shown.contains("a migration"), "{shown}");
    let earnest = async || -> Result<usize> {
        Ok(standings(&stage, "D02.user").await?.iter().filter(|standing| *standing == "Active").count())
    };
    let before = earnest().await?;
    until("it counts in earnest", async || {
        round += 1;
        scrape(&stage, &format!("mallory{round}"), 2).await?;
        Ok(earnest().await? > before)
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_token_of_two_devices_and_knocks_at_the_port_of_the_nodes_are_found() -> Result<()> {
    let stage = stage(3).await?;
    one_token(&stage, "bob", &[("phone", 1), ("phone", 2), ("phone", 3)]).await?;
    ensure!(standings(&stage, "A08.device").await?.is_empty(), "one device, wherever");
    know_the_same(&stage).await?;

    let port = stage.cluster.config(1)?.peer.listen;
    // A check whether the port is open does no harm.
    for _ in 0..5 {
        drop(TcpStream::connect(port).await?);
    }
    for _ in 0..3 {
        ensure!(standings(&stage, "N01.probe").await?.is_empty(), "not yet");
        let mut stream = TcpStream::connect(port).await?;
        stream.write_all(b"GET / HTTP/1.1\r\nhost: here\r\n\r\n").await?;
        // Until the node has had enough.
        stream.read_to_end(&mut Vec::new()).await.context("the node closes")?;
    }
    finds(&stage, "N01.probe").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_desk_greets_all_who_wrote_while_it_was_away_and_a_stranger_may_not() -> Result<()> {
    let stage = stage(1).await?;
    let private = |to: &str, text: &str| {
        let body = json!({ "kind": "text", "text": text });
        json!({ "type": "send", "to": { "user": to }, "client_msg_id": Uuid::now_v7(), "body": body })
    };
    drop(stage.logged_in("desk", "yesterday", 1).await?);
    let customers: Vec<String> = (0..40).map(|n| format!("customer{n}")).collect();
    for name in &customers {
        let sent = ask(&mut stage.logged_in(name, name, 1).await?, 10, private("desk", "Help")).await?;
        ensure!(sent["type"] == "ack", "{sent}");
    }
    let mut desk = stage.logged_in("desk", "today", 1).await?;
    for (id, name) in (10..).zip(&customers) {
        let sent = ask(&mut desk, id, private(name, "Good morning, how can I help you today?")).await?;
        ensure!(sent["type"] == "ack", "{sent}");
    }
    let mut eve = stage.logged_in("eve", "machine", 1).await?;
    for (id, name) in (10..).zip(&customers) {
        ask(&mut eve, id, private(name, SPAM)).await?;
    }
    finds(&stage, "B02").await?;
    // A second later, the coordinator finds what the node has found.
    let mut accused = of_alerts(&stage, "B02", "/visit/user").await?;
    accused.dedup();
    assert_eq!(accused, ["eve"]);
    let sent = ask(&mut desk, 99, private("customer0", "Anything else?")).await?;
    ensure!(sent["type"] == "ack", "{sent}");
    Ok(())
}
