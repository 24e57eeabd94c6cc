//! An attack on three real nodes by real clients, from the first guess to the end of what was done about it; and a coordinator that
//! is killed while a playbook runs.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, bail, ensure};
use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use campanile_client::{Client, ConnectError};
use chat::containment::Contained;
use chat::errors::CloseCode;
use chat::ids::{NodeId, ShardId};
use chat::incident::{Stage as Standing, StepStatus};
use chat::state::record::Line;
use chat::wire::Credentials;
use futures_util::future::try_join_all;
use node_control::containments::ActiveContainment;
use node_control::incidents::{IncidentInfo, IncidentView, LineInfo};
use node_control::local::LocalCluster;
use security::playbook::sign::signing_input;
use serde_json::Value;
use tests::figures::bound;
use tests::outside::HookReceiver;
use tests::{TestStage, app, sized, until, user};

/// Names that are tried: the rule wants 20 different ones, and no node sees so many.
const NAMES: usize = 21;
/// At once: a node hashes one password per core, and refuses what waits for too long.
const ROW: usize = 3;
/// What a rule of one node, and one of the whole cluster, may take to find it.
const ALONE_MS: u64 = 1_000;
const TOGETHER_MS: u64 = 3_000;
/// From an alarm to its containment on every node, on a machine that does little else.
const CONTAINED_MS: u64 = 500;
/// How a connection ends that was open when its address was blocked.
const REVOKED: u16 = CloseCode::Revoked as u16;

/// Three nodes that go by a playbook of the operator's, and a receiver of webhooks.
struct Town {
    stage: TestStage,
    webhook: HookReceiver,
}

fn signed(text: &str, key: &Ed25519KeyPair) -> String {
    let signature = STANDARD.encode(key.sign(&signing_input(text)));
    text.replacen("[playbook]\n", &format!("[playbook]\nsignature = \"ed25519:ann:{signature}\"\n"), 1)
}

async fn town(steps: &str) -> Result<Town> {
    let dir = tempfile::tempdir()?;
    let mut cluster = LocalCluster::init(&dir.path().join("cluster"), 3, 2, 0)?;
    cluster.enable_playbooks();
    let node = cluster.dir().join("node-1");
    let (certificate, tls_key): (PathBuf, PathBuf) = (node.join("node.pem"), node.join("node.key"));
    let webhook = HookReceiver::start(&certificate, &tls_key, 0).await?;
    let key = Ed25519KeyPair::generate()?;
    let playbooks = dir.path().join("playbooks");
    std::fs::create_dir(&playbooks)?;
    let head = "[playbook]\nid = \"pb.stuffing\"\nversion = 2\ntitle = \"Ours\"\ntriggers = [\"A03\"]\nmax_level_auto = \"III\"\nowners = [\"ann\"]\n";
    std::fs::write(playbooks.join("stuffing.toml"), signed(&format!("{head}{steps}"), &key))?;
    let secret = dir.path().join("webhook.secret");
    let mut file = std::fs::File::create(&secret)?;
    file.write_all(b"a key of webhooks with more than 32 characters")?;
    std::fs::set_permissions(&secret, std::os::unix::fs::PermissionsExt::from_mode(0o600))?;
    let ca = node.join("ca.pem");
    let port = webhook.port;
    let signer = STANDARD.encode(key.public_key().as_ref());
    let config = format!(
        r#"
[rates]
logins_per_ip = 0
connections_per_ip = 0
[security]
playbooks = {playbooks:?}
[security.signers]
ann = "{signer}"
[notify]
ca = {ca:?}
webhook_key = {secret:?}
private = ["127.0.0.0/8"]
[notify.page]
webhooks = ["https://127.0.0.1:{port}/page"]
"#
    );
    for node in cluster.nodes() {
        let file = cluster.dir().join(format!("node-{node}/campanile.toml"));
        std::fs::OpenOptions::new().append(true).open(file)?.write_all(config.as_bytes())?;
    }
    let stage = TestStage::of(cluster, dir).await?;
    Ok(Town { stage, webhook })
}

fn unix_ms() -> Result<u64> {
    Ok(u64::try_from(SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis())?)
}

impl Town {
    /// One guess: false if logins from this address are refused by now.
    async fn guess(&self, name: &str, node: NodeId) -> Result<bool> {
        let mut options = self.stage.options("mallory", &[node])?;
        options.auth =
            Credentials::Password { app: app(), user: user(name), password: "a good guess".to_owned() }.into();
        match Client::connect(options).await {
            Err(ConnectError::Refused(error)) if error.name == "address_blocked" => Ok(false),
            Err(ConnectError::Refused(error)) => {
                ensure!(error.name == "bad_credentials", "{error:?}");
                Ok(true)
            }
            Err(ConnectError::Closed { code, .. }) if code == REVOKED => Ok(false),
            Err(error) => Err(error.into()),
            Ok(_) => bail!("no user has that name"),
        }
    }

    /// Tries many names, on these nodes in turn, until that is no use any more. When the last guess was answered.
    async fn stuff(&self, nodes: &[NodeId]) -> Result<u64> {
        let names: Vec<(String, NodeId)> = (0..NAMES).map(|n| (format!("name{n}"), nodes[n % nodes.len()])).collect();
        let mut last_ms = unix_ms()?;
        for row in names.chunks(ROW) {
            let open = try_join_all(row.iter().map(|(name, node)| self.guess(name, *node))).await?;
            if open.contains(&false) {
                break;
            }
            last_ms = unix_ms()?;
        }
        Ok(last_ms)
    }

    /// The first alert of the rule in the nodes' incident logs: when it was found.
    async fn found(&self, rule: &str) -> Result<Option<u64>> {
        let mut first = None;
        for node in self.stage.cluster.nodes() {
            let entries: Vec<Value> =
                self.stage.cluster.admin(node)?.get("/v1/security/log?limit=1000&reason=tests").await?;
            let about = |entry: &&Value| entry["event"]["alert"]["alert"]["rule"] == rule;
            first = entries.iter().filter(about).filter_map(|entry| entry["time_ms"].as_u64()).chain(first).min();
        }
        Ok(first)
    }

    /// The incident that the rule opened.
    async fn incident(&self, node: NodeId, rule: &str) -> Result<Option<IncidentInfo>> {
        Ok(self.stage.incidents(node).await?.into_iter().find(|incident| incident.rule == rule))
    }

    async fn view(&self, node: NodeId, id: u64) -> Result<IncidentView> {
        Ok(self.stage.cluster.admin(node)?.get(&format!("/v1/incidents/{id}")).await?)
    }

    /// Whether the node turns guesses away that come from here. Who is known here, or has the app's word, is let in all the same.
    async fn is_blocked(&self, node: NodeId) -> Result<bool> {
        self.stage.connect("ann", &[node]).await.context("an address is many people's")?;
        Ok(!self.guess("nobody", node).await?)
    }

    async fn coordinator(&self) -> Result<NodeId> {
        for node in self.stage.cluster.nodes() {
            let Ok(status) = self.stage.cluster.admin(node)?.status().await else { continue };
            let meta = status.cluster.shards.into_iter().find(|shard| shard.shard == ShardId::META);
            if let Some(leader) = meta.and_then(|shard| shard.leader) {
                return Ok(leader);
            }
        }
        bail!("no node leads the metadata group")
    }
}

const BLOCK: &str = r#"
[[step]]
id = "block"
phase = "contain"
action = "net.block"
targets = ["$alert.networks"]
retry = 3
ttl = "10m"
timeout = "5s"

[[step]]
id = "page"
phase = "notify"
action = "page"
args = { channels = ["webhook"] }
retry = 2
timeout = "30s"
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_attack_over_three_nodes_is_found_and_blocked_on_each() -> Result<()> {
    let town = town(BLOCK).await?;
    let (_ann, _events) = town.stage.connect("ann", &[2]).await?;
    let last_ms = town.stuff(&[1, 2, 3]).await?;
    until("the rule has found it", async || Ok(town.found("A03.ip").await?.is_some())).await?;
    let found_ms = town.found("A03.ip").await?.context("it was there")?;
    until("every node turns them away", async || {
        Ok(try_join_all((1..=3).map(|node| town.is_blocked(node))).await?.iter().all(|blocked| *blocked))
    })
    .await?;
    let net = Contained::NetBlocked { net: "127.0.0.1/32".parse()? };
    let held: Vec<ActiveContainment> = town.stage.cluster.admin(3)?.get("/v1/containments").await?;
    ensure!(held.iter().any(|held| held.what == net), "the net is not blocked");

    let incident = town.incident(1, "A03.ip").await?.context("there is an incident")?;
    until("it is known to be contained", async || {
        Ok(town.view(2, incident.id).await?.incident.stage == Standing::Contained)
    })
    .await?;
    let lines = town.view(1, incident.id).await?.lines;
    // The step is done once every node has said that it holds there.
    let done = |line: &&LineInfo| matches!(line.line, Line::Step { step: 0, status: StepStatus::Done, .. });
    let done_ms = lines.iter().find(done).context("it is on record")?.at_ms;
    let found_in = found_ms.saturating_sub(last_ms);
    let contained_in = done_ms.saturating_sub(found_ms);
    bound("an attack on three nodes: ms from the last guess to the alert", found_in, ..=TOGETHER_MS)?;
    bound("ms from the alert until all nodes block", contained_in, ..=CONTAINED_MS)?;
    until("people on call were told", async || Ok(!town.webhook.calls().is_empty())).await?;
    ensure!(town.webhook.calls().len() == 1, "once");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_node_finds_an_attack_alone_and_the_block_ends_by_time() -> Result<()> {
    let town = town(&BLOCK.replace("10m", "3s")).await?;
    // Rule A05 would end the session of a device that first comes after the attack.
    let (_ann, _events) = town.stage.connect("ann", &[2]).await?;
    let last_ms = town.stuff(&[2]).await?;
    until("the rule has found it", async || Ok(town.found("A03.ip").await?.is_some())).await?;
    let found_ms = town.found("A03.ip").await?.context("it was there")?;
    bound("an attack on one node: ms from the last guess to the alert", found_ms.saturating_sub(last_ms), ..=ALONE_MS)?;
    until("the end of the block is on record", async || {
        let Some(incident) = town.incident(3, "A03.ip").await? else { return Ok(false) };
        Ok(town.view(3, incident.id).await?.runs.first().is_some_and(|run| run.steps[0].status == StepStatus::Undone))
    })
    .await?;
    bound("ms from the alert to the end of a block of 3 s", unix_ms()? - found_ms, 3_000..)?;
    until("every node lets them in again", async || {
        Ok(try_join_all((1..=3).map(|node| town.is_blocked(node))).await?.iter().all(|blocked| !blocked))
    })
    .await
}

/// Six people on call, one after the other: a second page of the same step would be seen.
fn pages() -> String {
    let step = |number: usize| {
        let needs = if number == 0 { String::new() } else { format!("needs = [\"page{}\"]\n", number - 1) };
        format!(
            "\n[[step]]\nid = \"page{number}\"\nphase = \"notify\"\naction = \"page\"\nargs = {{ channels = [\"webhook\"] }}\n\
             {needs}retry = 5\ntimeout = \"10s\"\n"
        )
    };
    (0..PAGES).map(step).collect()
}

const PAGES: usize = 6;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_coordinator_killed_between_steps_leaves_each_done_once() -> Result<()> {
    for place in [2, 0, 4].into_iter().take(sized(1, 3)) {
        let (out, within) = killed_after(place).await.with_context(|| format!("killed after {place} pages"))?;
        println!("killed when {out} of {PAGES} pages were out: each left once, the last {within:?} later");
    }
    Ok(())
}

/// How many pages were out when the coordinator was killed, and how long the others took from then on.
async fn killed_after(place: usize) -> Result<(usize, Duration)> {
    let mut town = town(&pages()).await?;
    let coordinator = town.coordinator().await?;
    let other = town.stage.cluster.nodes().into_iter().find(|node| *node != coordinator).context("three nodes")?;
    town.webhook.take_at_most(place + 1)?;
    town.stuff(&[1, 2, 3]).await?;
    // So the steps before are on record. A call that was taken and is not may be made again, under its id (ADR 60).
    until("the next step has begun", async || Ok(town.webhook.turned_away() > 0)).await?;
    // Asked while a node still knows.
    let id = town.incident(other, "A03.ip").await?.context("there is an incident")?.id;
    let out = town.webhook.calls().len();
    let begun = Instant::now();
    town.stage.cluster.kill(coordinator)?;
    town.webhook.take_at_most(usize::MAX)?;
    until("another coordinator ends it", async || {
        let view = town.view(other, id).await?;
        Ok(view.runs.first().is_some_and(|run| run.steps.iter().all(|step| step.status == StepStatus::Done)))
    })
    .await?;
    let mut done = BTreeMap::<u16, usize>::new();
    for line in town.view(other, id).await?.lines {
        if let Line::Step { step, status: StepStatus::Done, .. } = line.line {
            *done.entry(step).or_default() += 1;
        }
    }
    ensure!(done.len() == PAGES && done.values().all(|times| *times == 1), "{done:?}");
    let calls = town.webhook.calls().len();
    ensure!(calls == PAGES, "{calls} pages for {PAGES} steps");
    Ok((out, begun.elapsed()))
}
