//! Three nodes get one certificate for their name from Pebble, the test authority of Let's Encrypt. Needs `pebble`.

use std::fs::{self, File, OpenOptions};
use std::io::Write;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};
use chat::ids::NodeId;
use node_base::config::NodeConfig;
use node_control::acme_files::AcmeFiles;
use node_control::local::LocalCluster;
use serde_json::json;
use tests::cli::campanile;
use tests::machine::output;
use tests::outside::free_port;
use tests::{DEADLINE, TestStage, until};

const NAME: &str = "chat.example.org";

/// The authority and its name server, which says that every name is this machine. They end with this.
struct Pebble {
    processes: [Child; 2],
    directory: String,
    /// The address of the certificate that its own ones come from.
    root: String,
}

impl Pebble {
    /// It checks names on `port`. `files` are a certificate and a key for its own listener.
    async fn start(dir: &Path, files: &Path, port: u16) -> Result<Self> {
        let address = || Ok::<_, anyhow::Error>(format!("127.0.0.1:{}", free_port()?));
        let [listen, management, dns, dns_management] = [address()?, address()?, address()?, address()?];
        let config = json!({ "pebble": {
            "listenAddress": listen, "managementListenAddress": management, "tlsPort": port, "httpPort": port,
            "certificate": files.join("node.pem"), "privateKey": files.join("node.key"),
        }});
        fs::write(dir.join("pebble.json"), config.to_string())?;
        let mut names = Command::new("pebble-challtestsrv");
        names.args(["-dns01", &dns, "-management", &dns_management, "-defaultIPv6", ""]);
        names.args(["-http01", "", "-https01", "", "-tlsalpn01", ""]);
        let names = names.stdout(Stdio::null()).stderr(Stdio::null()).spawn().context("pebble-challtestsrv")?;
        let mut authority = Command::new("pebble");
        authority.args(["-config", "pebble.json", "-dnsserver", &dns]).current_dir(dir);
        authority.envs([("PEBBLE_VA_NOSLEEP", "1"), ("PEBBLE_WFE_NONCEREJECT", "0")]);
        let processes = [names, authority.stdout(File::create(dir.join("pebble.log"))?).stderr(Stdio::null()).spawn()?];
        let directory = format!("https://{listen}/dir");
        let pebble = Self { processes, directory, root: format!("https://{management}/roots/0") };
        for address in [listen, management, dns_management] {
            until("Pebble listens", async || Ok(std::net::TcpStream::connect(&address).is_ok())).await?;
        }
        Ok(pebble)
    }
}

impl Drop for Pebble {
    fn drop(&mut self) {
        for process in &mut self.processes {
            // It may have ended by itself.
            let _ = process.kill().and_then(|()| process.wait());
        }
    }
}

/// True if curl, which trusts only `root`, accepts the node under the public name.
fn is_trusted(stage: &TestStage, node: NodeId, root: &Path) -> Result<bool> {
    let connect = format!("::{}", stage.cluster.config(node)?.client.listen);
    let mut curl = Command::new("curl");
    curl.args(["--silent", "--noproxy", "*", "--connect-to", &connect, &format!("https://{NAME}/readyz"), "--cacert"]);
    Ok(curl.arg(root).output()?.status.success())
}

async fn doctor(stage: &TestStage, node: NodeId) -> Result<String> {
    Ok(campanile(&["doctor", "--config", &stage.config_file(node)]).await?.out)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_share_one_certificate_of_a_public_authority_and_say_why_they_get_none() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let home = dir.path().to_owned();
    let cluster = LocalCluster::init(&home.join("cluster"), 3, 1, 0)?;
    // The name leads to the last node, and the first one orders.
    let port = cluster.config(3)?.client.listen.port();
    let pebble = Pebble::start(&home, &cluster.dir().join("node-1"), port).await?;
    let ca = cluster.dir().join("ca.pem");
    let mut curl = Command::new("curl");
    let root = home.join("root.pem");
    fs::write(&root, output(curl.args(["--silent", "--noproxy", "*", &pebble.root, "--cacert"]).arg(&ca))?)?;
    let mut stage = TestStage::of(cluster, dir).await?;
    let settings = format!(
        "\n[acme]\nname = \"Chat.Example.org.\"\ncontact = \"admin@example.org\"\ndirectory = {:?}\n\n\
         [notify]\nprivate = [\"127.0.0.0/8\"]\nca = {ca:?}\n",
        pebble.directory
    );
    let restart = async |stage: &mut TestStage, node: NodeId, more: &str| {
        OpenOptions::new().append(true).open(stage.config_file(node))?.write_all(more.as_bytes())?;
        ensure!(stage.cluster.stop(node, DEADLINE).await?);
        stage.cluster.start(node)?;
        stage.cluster.wait_ready(node, DEADLINE).await.context("the node starts")
    };

    // The operator begins with a node that the name does not lead to.
    restart(&mut stage, 1, &settings).await?;
    let config = NodeConfig::load(stage.config_file(1).as_ref())?;
    let files = AcmeFiles::new(&config.node.data_dir, config.acme.as_ref().context("it has a name")?);
    until("the attempt has failed", async || Ok(files.last_failure().is_some())).await?;
    let found = doctor(&stage, 1).await?;
    let reason =
        "the node cannot obtain a public certificate: chat.example.org: the certificate authority could not validate";
    ensure!(found.contains(reason), "{found}");
    restart(&mut stage, 3, &settings).await?;
    restart(&mut stage, 1, "").await?;
    for node in [1, 3] {
        until("the node has the certificate", async || is_trusted(&stage, node, &root)).await?;
    }
    let issued = fs::read_to_string(home.join("pebble.log"))?.matches("Issued certificate").count();
    ensure!(issued == 1, "{issued} certificates were issued");
    until("the failure is forgotten", async || Ok(files.last_failure().is_none())).await?;
    let found = doctor(&stage, 1).await?;
    ensure!(found.contains("the public certificate expires on") && !found.contains("renewal is failing"), "{found}");

    // A further node needs no authority, and clients that use an address go on trusting the cluster's own one.
    drop(pebble);
    restart(&mut stage, 2, &settings).await?;
    until("the further node has the certificate", async || is_trusted(&stage, 2, &root)).await?;
    stage.logged_in("alice", "phone", 2).await.map(drop)
}
