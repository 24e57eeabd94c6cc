//! People chat through a real HAProxy with the sample of the manual, while one node is drained and another one dies. Needs `haproxy`.

use std::fs;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};
use chat::ids::NodeId;
use serde_json::json;
use tempfile::TempDir;
use tests::attachments::{address, brought, client, content, file_of, send};
use tests::cli::done;
use tests::files::FileClient;
use tests::outside::free_port;
use tests::raw::{Offered, Raw};
use tests::{TestStage, secret, until};

const SAMPLE: &str = include_str!("../../../../node/deploy/proxy/haproxy.cfg");
/// People who connect one after the other. Each node would get some of them.
const PEOPLE: usize = 6;

/// It ends with this.
struct Balancer {
    process: Child,
    /// For clients.
    url: String,
    _dir: TempDir,
}

impl Balancer {
    async fn start(stage: &TestStage) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let port = free_port()?;
        let node = stage.cluster.dir().join("node-1");
        let certificate = ["node.pem", "node.key"].map(|file| fs::read_to_string(node.join(file)));
        let [certificate, key] = certificate;
        secret(&dir.path().join("proxy.pem"), &format!("{}{}", certificate?, key?))?;
        fs::write(dir.path().join("ca.pem"), stage.cluster.ca_pem())?;
        let at = |file: &str| dir.path().join(file).display().to_string();
        let mut config = SAMPLE
            .replace(":443", &format!("127.0.0.1:{port}"))
            .replace("/etc/haproxy/chat.example.org.pem", &at("proxy.pem"))
            .replace("/etc/haproxy/campanile-ca.pem", &at("ca.pem"));
        for node in stage.cluster.nodes() {
            let listen = stage.cluster.config(node)?.client.listen;
            config = config.replace(&format!("10.0.0.{node}:7411"), &listen.to_string());
        }
        let is_left = |line: &str| !line.starts_with('#') && (line.contains("10.0.0.") || line.contains("/etc/"));
        ensure!(!config.lines().any(is_left), "the sample has more to replace: {config}");
        fs::write(dir.path().join("haproxy.cfg"), config)?;
        let mut command = Command::new("haproxy");
        command.args(["-db", "-f", &at("haproxy.cfg")]).stdout(Stdio::null()).stderr(fs::File::create(at("log"))?);
        let process = command.spawn().context("haproxy")?;
        let url = format!("wss://127.0.0.1:{port}/v1/connect");
        let balancer = Self { process, url, _dir: dir };
        until("the proxy listens", async || Ok(std::net::TcpStream::connect(("127.0.0.1", port)).is_ok())).await?;
        Ok(balancer)
    }

    /// Logs `name` in, with a header that the visitor's own proxy has written.
    async fn logged_in(&self, stage: &TestStage, name: &str) -> Result<Raw> {
        let offered = Offered { headers: &[("forwarded", "for=192.0.2.43")], first: &[] };
        let connected = Raw::connect_through(&self.url, stage.cluster.ca_pem(), offered).await?;
        let mut raw = connected.map_err(|status| anyhow::anyhow!("{name} is refused with {status}"))?;
        let hello = raw.login(&stage.token(name)?, "phone").await?;
        ensure!(hello["type"] == "hello", "{hello}");
        Ok(raw)
    }

    async fn all_log_in(&self, stage: &TestStage) -> Result<()> {
        for n in 0..PEOPLE {
            self.logged_in(stage, &format!("person{n}")).await?;
        }
        Ok(())
    }
}

impl Drop for Balancer {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.process.kill().and_then(|()| self.process.wait());
    }
}

async fn health(stage: &TestStage, node: NodeId, method: &str) -> Result<u16> {
    let answer = client(stage, node)?.ask(method, "/readyz", &[], b"").await?;
    ensure!(answer.body.is_empty() == (method == "HEAD") && !String::from_utf8_lossy(&answer.body).contains("reason"));
    Ok(answer.status)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_client_notices_that_a_node_is_drained_and_another_one_dies() -> Result<()> {
    let mut stage = TestStage::behind_a_proxy(3, 2).await?;
    let balancer = Balancer::start(&stage).await?;
    balancer.all_log_in(&stage).await?;
    let files = FileClient::new(&balancer.url, stage.cluster.ca_pem())?;
    let mut alice = balancer.logged_in(&stage, "alice").await?;
    let mut bob = balancer.logged_in(&stage, "bob").await?;
    let content = content(3_000_000, 5);
    let url = brought(&files, &mut alice, &content).await?;
    let seq = send(&mut alice, &json!({ "user": "bob" }), &url, json!({})).await?;
    let file = file_of(&mut bob, "p:alice:bob", seq).await?;
    let his = address(&mut bob, "p:alice:bob", seq, &file).await?;
    let fetched = files.ask("GET", his["url"].as_str().context("a url")?, &[], b"").await?;
    ensure!(fetched.status == 200 && fetched.body == content, "{}", fetched.status);

    // These two would not answer the request to go to another node.
    drop((alice, bob));
    ensure!((health(&stage, 1, "GET").await?, health(&stage, 1, "HEAD").await?) == (200, 200));
    done(&["node", "drain", "--config", &stage.config_file(1), "--over", "1"]).await?;
    ensure!((health(&stage, 1, "GET").await?, health(&stage, 1, "HEAD").await?) == (503, 503));
    balancer.all_log_in(&stage).await?;
    done(&["node", "resume", "--config", &stage.config_file(1)]).await?;
    until("the node takes clients again", async || Ok(health(&stage, 1, "GET").await? == 200)).await?;

    stage.cluster.kill(2)?;
    balancer.all_log_in(&stage).await?;
    Ok(())
}
