//! A real Prometheus reads a real cluster, with the alerts and dashboards that are shipped: alerts fire when they should, and every
//! panel shows something. Needs `prometheus`, `promtool`, `faketime`, and root for a disk.

use std::fs::{self, File};
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};
use campanile_client::Client;
use chat::ids::NodeId;
use chat::wire::Target;
use node_control::local::{LocalCluster, find_binary};
use serde_json::Value;
use tempfile::TempDir;
use tests::cli::done;
use tests::faketime::{ahead, library};
use tests::monitoring::{Panel, RULES, panels, shipped};
use tests::outside::free_port;
use tests::volume::Volume;
use tests::{TestStage, until, user};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const CONFIG: &str = include_str!("../../../../node/deploy/prometheus/prometheus.yml");
const MIB: u64 = 1 << 20;

#[test]
fn promtool_finds_no_fault_in_the_alerts() -> Result<()> {
    for arguments in [["check", "rules", "alerts.yml"], ["test", "rules", "alerts.test.yml"]] {
        let output = Command::new("promtool").args(arguments).current_dir(shipped("prometheus")).output().unwrap();
        let said = [output.stdout, output.stderr].concat();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&said));
    }
    Ok(())
}

/// Reads the nodes of a stage each second. Ends with this.
struct Prometheus {
    port: u16,
    process: Child,
    _dir: TempDir,
}

impl Drop for Prometheus {
    fn drop(&mut self) {
        // It is gone already, or is now.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl Prometheus {
    /// With the configuration that is shipped, and alerts that wait for nothing.
    async fn start(stage: &TestStage) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let port = free_port()?;
        let write = |name: &str, text: &str| fs::write(dir.path().join(name), text);
        let nodes = stage.cluster.nodes().into_iter().map(|node| Ok(format!("\"{}\"", instance(stage, node)?)));
        let nodes = nodes.collect::<Result<Vec<_>>>()?.join(", ");
        let config =
            CONFIG.replace("15s", "1s").replace(r#""127.0.0.1:7413", "127.0.0.1:7423", "127.0.0.1:7433""#, &nodes);
        ensure!(config.contains(&nodes), "the targets have other names than this test knows");
        write("prometheus.yml", &config)?;
        write("ca.pem", std::str::from_utf8(stage.cluster.ca_pem())?)?;
        let cluster = stage.cluster.dir().display().to_string();
        write("metrics.token", &done(&["cluster", "metrics-token", "--dir", &cluster]).await?)?;
        let hurried =
            |line: &str| line.split_once("for: ").map_or(line.to_owned(), |(start, _)| format!("{start}for: 0s"));
        write("alerts.yml", &RULES.lines().map(hurried).collect::<Vec<_>>().join("\n"))?;
        let process = Command::new("prometheus")
            .args(["--config.file=prometheus.yml", "--storage.tsdb.path=data", "--log.level=error"])
            .arg(format!("--web.listen-address=127.0.0.1:{port}"))
            .current_dir(dir.path())
            .stdin(Stdio::null())
            .spawn()?;
        Ok(Self { port, process, _dir: dir })
    }

    async fn get(&self, path: &str) -> Result<Value> {
        let mut stream = TcpStream::connect(("127.0.0.1", self.port)).await?;
        stream.write_all(format!("GET /api/v1/{path} HTTP/1.0\r\n\r\n").as_bytes()).await?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await?;
        let (_, body) = answer.split_once("\r\n\r\n").context("no answer")?;
        let body: Value = serde_json::from_str(body).with_context(|| answer.clone())?;
        ensure!(body["status"] == "success", "{path}: {body}");
        Ok(body["data"].clone())
    }

    /// The series that a query finds now.
    async fn query(&self, query: &str) -> Result<Vec<Value>> {
        let escaped: String = query.bytes().map(|byte| format!("%{byte:02X}")).collect();
        let data = self.get(&format!("query?query={escaped}")).await?;
        data["result"].as_array().cloned().context("series")
    }

    /// The same for a panel: whether it shows something.
    async fn shows(&self, panel: &Panel) -> Result<bool> {
        let variables = [("$job", "campanile"), ("$node", ".*"), ("$__rate_interval", "1m")];
        let query = variables.iter().fold(panel.query.clone(), |query, (name, value)| query.replace(name, value));
        let found = self.query(&query).await.with_context(|| panel.name.clone())?;
        Ok(found.iter().filter_map(number).any(f64::is_finite))
    }

    /// How many requests have got their acknowledgement.
    async fn acks(&self) -> Result<f64> {
        let found = self.query("sum(campanile_acknowledgement_seconds_count)").await?;
        Ok(found.first().and_then(number).unwrap_or(0.0))
    }

    /// Waits until this alert fires for a node.
    async fn alerts(&self, name: &str, instance: &str) -> Result<()> {
        let query = format!("ALERTS{{alertstate='firing', alertname='{name}', instance='{instance}'}}");
        until(name, async || Ok(!self.query(&query).await?.is_empty())).await
    }
}

fn number(series: &Value) -> Option<f64> {
    series["value"][1].as_str()?.parse().ok()
}

/// How Prometheus names a node.
fn instance(stage: &TestStage, node: NodeId) -> Result<String> {
    Ok(stage.cluster.admin_url(node)?.trim_start_matches("https://").to_owned())
}

/// Three nodes, the first on a small disk of its own.
async fn stage() -> Result<(TestStage, Volume)> {
    let dir = tempfile::tempdir()?;
    let cluster = LocalCluster::init(&dir.path().join("cluster"), 3, 2, 0)?;
    let volume = Volume::under(&cluster.config(1)?.node.data_dir, dir.path(), 256 * MIB)?;
    let file = cluster.dir().join("node-1/campanile.toml");
    let config = fs::read_to_string(&file)?;
    fs::write(&file, config + "\n[storage]\nwarn_below = \"128 MiB\"\nstop_below = \"128 MiB\"\n")?;
    Ok((TestStage::of(cluster, dir).await?, volume))
}

/// Every panel has data once a user has written, or says why it may have none.
async fn every_panel_shows_something(prometheus: &Prometheus, alice: &Client) -> Result<()> {
    // A rate is there once Prometheus has seen a counter move. More messages than that would be an incident.
    for text in ["first", "second", "third"] {
        let before = prometheus.acks().await?;
        alice.send_text(Target::User(user("bob")), text).await?;
        until("Prometheus sees the message", async || Ok(prometheus.acks().await? > before)).await?;
    }
    let panels = panels()?;
    ensure!(panels.len() > 40, "the dashboards are made in another way than this test reads");
    for panel in &panels {
        until(&panel.name, async || Ok(prometheus.shows(panel).await? || panel.may_be_empty)).await?;
    }
    Ok(())
}

/// `promtool` finds no fault in what a node says.
async fn metrics_are_well_formed(stage: &TestStage) -> Result<()> {
    let page = stage.cluster.dir().join("metrics.txt");
    fs::write(&page, stage.cluster.admin(1)?.metrics().await?)?;
    let output = Command::new("promtool").args(["check", "metrics"]).stdin(File::open(page)?).output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn alerts_fire_when_a_node_dies_a_disk_fills_up_and_a_clock_is_wrong() -> Result<()> {
    let (mut stage, volume) = stage().await?;
    let prometheus = Prometheus::start(&stage).await?;
    let (bob, _news) = stage.connect("bob", &[2]).await?;
    let (alice, _events) = stage.connect("alice", &[2]).await?;
    until("Prometheus answers", async || Ok(prometheus.get("rules").await.is_ok())).await?;
    every_panel_shows_something(&prometheus, &alice).await?;
    metrics_are_well_formed(&stage).await?;

    // What a slow machine brings about is no fault of the alerts.
    let healthy = "ALERTS{alertstate='firing', alertname!~'Campanile(DiskSlow|SlowAcks)'}";
    until("no alert fires while all is well", async || Ok(prometheus.query(healthy).await?.is_empty())).await?;
    let rules = prometheus.get("rules").await?;
    let rules = rules["groups"].as_array().into_iter().flatten().flat_map(|group| group["rules"].as_array()).flatten();
    let broken: Vec<&Value> = rules.filter(|rule| rule["health"] != "ok").collect();
    ensure!(broken.is_empty(), "{broken:?}");

    stage.cluster.kill(3)?;
    prometheus.alerts("CampanileNodeDown", &instance(&stage, 3)?).await?;
    volume.fill(100 * MIB)?;
    prometheus.alerts("CampanileDiskFull", &instance(&stage, 1)?).await?;
    let library = library()?;
    let binary = find_binary().context("the program is built")?;
    let ahead = ahead(stage.cluster.dir(), &library, &binary, "1h")?;
    stage.cluster.use_binary(ahead);
    stage.cluster.start(3)?;
    prometheus.alerts("CampanileClockOff", &instance(&stage, 3)?).await?;
    drop((alice, bob));
    Ok(())
}
