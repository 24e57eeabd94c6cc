//! A playbook's steps on three real nodes, each of which changes something for real: done once, and known to every node.

use std::collections::BTreeMap;
use std::io::Write;

use anyhow::{Context, Result, ensure};
use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use campanile_client::Client;
use chat::containment::Contained;
use chat::errors::CloseCode;
use chat::ids::NodeId;
use chat::incident::StepStatus;
use chat::wire::Credentials;
use futures_util::future::join_all;
use node_control::containments::ActiveContainment;
use node_control::incidents::IncidentView;
use node_control::local::LocalCluster;
use security::playbook::sign::signing_input;
use tests::{TestStage, app, closed, until, user};

/// Names that are tried: the rule wants 20 different ones.
const NAMES: usize = 24;
/// At once: a node hashes one password per core.
const ROW: usize = 3;

/// In the order of their numbers; the third one waits, so that never two nodes are away at once.
const STEPS: &str = r#"
[[step]]
id = "kill"
phase = "contain"
action = "session.kill"
targets = ["main/eve"]
args = { scope = "user" }
verify = "no_open_sockets"
retry = 2
timeout = "20s"

[[step]]
id = "rotate"
phase = "remediate"
action = "key.rotate"
targets = ["2"]
args = { kind = "node" }
retry = 2
timeout = "30s"

[[step]]
id = "isolate"
phase = "contain"
action = "node.isolate"
targets = ["3"]
verify = "not_a_member"
needs = ["rotate"]
retry = 3
timeout = "30s"

[[step]]
id = "challenge"
phase = "contain"
action = "account.challenge"
targets = ["main/eve"]
ttl = "10m"
retry = 2
timeout = "20s"

[[step]]
id = "watch"
phase = "analyse"
action = "log.raise_level"
ttl = "10m"
retry = 2
timeout = "20s"

[[step]]
id = "links"
phase = "contain"
action = "link.block"
targets = ["main/Evil.example"]
ttl = "10m"
retry = 2
timeout = "20s"
"#;

/// Three nodes that answer stolen passwords with these steps.
async fn stage() -> Result<TestStage> {
    let dir = tempfile::tempdir()?;
    let mut cluster = LocalCluster::init(&dir.path().join("cluster"), 3, 2, 0)?;
    cluster.enable_playbooks();
    let key = Ed25519KeyPair::generate()?;
    let playbooks = dir.path().join("playbooks");
    std::fs::create_dir(&playbooks)?;
    let head = "id = \"pb.stuffing\"\nversion = 2\ntitle = \"Ours\"\ntriggers = [\"A03\"]\nmax_level_auto = \"I\"\nowners = [\"ann\"]\n";
    let text = format!("[playbook]\n{head}{STEPS}");
    let signature = STANDARD.encode(key.sign(&signing_input(&text)));
    let signed = text.replacen("[playbook]\n", &format!("[playbook]\nsignature = \"ed25519:ann:{signature}\"\n"), 1);
    std::fs::write(playbooks.join("stuffing.toml"), signed)?;
    let signer = STANDARD.encode(key.public_key().as_ref());
    let config = format!(
        "\n[rates]\nlogins_per_ip = 0\nconnections_per_ip = 0\n[security]\nplaybooks = {playbooks:?}\n\
         [security.signers]\nann = \"{signer}\"\n"
    );
    for node in cluster.nodes() {
        let file = cluster.dir().join(format!("node-{node}/campanile.toml"));
        std::fs::OpenOptions::new().append(true).open(file)?.write_all(config.as_bytes())?;
    }
    TestStage::of(cluster, dir).await
}

/// Tries a wrong password for many names on one node.
async fn stuff(stage: &TestStage, node: NodeId) -> Result<()> {
    for row in (0..NAMES).collect::<Vec<_>>().chunks(ROW) {
        let guesses = row.iter().map(|n| {
            let mut options = stage.options("mallory", &[node])?;
            let app = app();
            let user = user(&format!("name{n}"));
            options.auth = Credentials::Password { app, user, password: "a good guess".to_owned() }.into();
            Ok(Client::connect(options))
        });
        let guessed = join_all(guesses.collect::<Result<Vec<_>>>()?).await;
        ensure!(guessed.iter().all(Result::is_err), "no user has such a name");
    }
    Ok(())
}

async fn standing(stage: &TestStage) -> Result<BTreeMap<String, StepStatus>> {
    let admin = stage.cluster.admin(1)?;
    let Some(incident) = stage.incidents(1).await?.into_iter().find(|incident| incident.rule.starts_with("A03")) else {
        return Ok(BTreeMap::new());
    };
    let view: IncidentView = admin.get(&format!("/v1/incidents/{}", incident.id)).await?;
    let names = ["kill", "rotate", "isolate", "challenge", "watch", "links"];
    let Some(run) = view.runs.into_iter().next() else { return Ok(BTreeMap::new()) };
    Ok(names.iter().map(|name| (*name).to_owned()).zip(run.steps.into_iter().map(|step| step.status)).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_step_is_done_on_every_node() -> Result<()> {
    let stage = stage().await?;
    let (_eve, mut events) = stage.connect("eve", &[2]).await?;
    let certificate = stage.cluster.config(2)?.peer.certificate.clone();
    let before = std::fs::read(&certificate)?;
    stuff(&stage, 1).await?;
    assert_eq!(closed(&mut events).await?, CloseCode::Revoked as u16);

    let mut last = BTreeMap::new();
    until("every step is over", async || {
        last = standing(&stage).await?;
        let over =
            |status: &StepStatus| matches!(status, StepStatus::Done | StepStatus::Failed | StepStatus::Skipped(_));
        Ok(last.len() == 6 && last.values().all(over))
    })
    .await
    .with_context(|| format!("{last:?}"))?;
    ensure!(last.values().all(|status| *status == StepStatus::Done), "{last:?}");

    ensure!(std::fs::read(&certificate)? != before, "node 2 has another certificate");
    let shards = stage.cluster.admin(2)?.status().await?.cluster.shards;
    ensure!(shards.iter().all(|shard| !shard.voters.contains(&3)), "node 3 votes nowhere");
    let held: Vec<ActiveContainment> = stage.cluster.admin(2)?.get("/v1/containments").await?;
    let challenged = Contained::AccountChallenged { app: app(), user: user("eve") };
    let by = held.into_iter().find(|held| held.what == challenged).context("eve is challenged")?.containment.by;
    ensure!(by.contains("pb.stuffing, step 3"), "{by}");
    Ok(())
}
