//! Makes a running cluster of a fixture: from its directory, from its backups, or by a rescue.

use std::net::Ipv4Addr;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use chat::ids::NodeId;
use flate2::read::GzDecoder;
use node_base::certificates::CertificateAuthority;
use node_control::local::LocalCluster;
use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair};
use serde_json::json;
use tempfile::TempDir;
use tests::cli::done;
use tests::raw::Raw;
use tests::{DEADLINE, PATIENT_ELECTIONS, TestStage};

/// The password of every user.
pub(crate) const PASSWORD: &str = "correct horse battery";
/// Three nodes at level 7 that were killed under load. Node 3 is behind.
pub(crate) const THREE_NODES: &str = "level-7-three-nodes";

/// Reads a file of `tests/fixtures`.
pub(super) fn read(file: &str) -> Result<Vec<u8>> {
    std::fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(file)).with_context(|| file.to_owned())
}

/// Unpacks a fixture's directory, and gives its nodes ports that are free here. It starts none of them.
pub(crate) fn unpack(name: &str) -> Result<(LocalCluster, TempDir)> {
    let dir = tempfile::tempdir()?;
    tar::Archive::new(GzDecoder::new(&read(&format!("{name}.tar.gz"))?[..])).unpack(dir.path())?;
    let home = dir.path().join("released");
    let recorded = LocalCluster::open(&home)?;
    adapt_configurations(&recorded)?;
    renew_certificates(&recorded)?;
    let mut cluster = LocalCluster::open(&home)?;
    if cluster.nodes().len() > 1 {
        for (variable, value) in PATIENT_ELECTIONS {
            cluster.use_setting(variable, value);
        }
    }
    Ok((cluster, dir))
}

fn adapt_configurations(cluster: &LocalCluster) -> Result<()> {
    let nodes = cluster.nodes();
    // Each node has ten ports, so only the last digit of a port stays.
    let old = usize::from(cluster.config(1)?.client.listen.port() / 10);
    let new = usize::from(LocalCluster::free_port(nodes.len().try_into()?)? / 10 + 1);
    for node in &nodes {
        let file = config_file(cluster, *node);
        // As in `TestStage::of`, which comes too late for nodes that are started closed.
        let mut text = std::fs::read_to_string(&file)?.replacen("\n[client]\n", "\n[client]\nproxies = []\n", 1);
        for place in 0..nodes.len() {
            text = text.replace(&format!("127.0.0.1:{}", old + place), &format!("127.0.0.1:{}", new + place));
        }
        std::fs::write(file, text)?;
    }
    Ok(())
}

/// The release's certificates expire. Its authority's key signs new ones.
fn renew_certificates(cluster: &LocalCluster) -> Result<()> {
    let config = cluster.config(1)?;
    let key =
        CertificateAuthority::open(&config.load_keys()?.node, &config.keys.ca_key, &config.peer.ca)?.private_key();
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    let authority = CertificateAuthority::load(&params.self_signed(&KeyPair::from_pem(&key)?)?.pem(), &key)?;
    std::fs::write(cluster.dir().join("ca.pem"), &authority.pem)?;
    for node in cluster.nodes() {
        let dir = cluster.dir().join(format!("node-{node}"));
        let issued = authority.node(&config.cluster.id, node, Ipv4Addr::LOCALHOST.into())?;
        std::fs::write(dir.join("ca.pem"), &authority.pem)?;
        std::fs::write(dir.join("node.pem"), issued.certificate)?;
        std::fs::write(dir.join("node.key"), issued.private_key)?;
    }
    Ok(())
}

pub(super) fn path(home: &Path, name: &str) -> String {
    home.join(name).to_string_lossy().into_owned()
}

pub(super) fn config_file(cluster: &LocalCluster, node: NodeId) -> String {
    path(cluster.dir(), &format!("node-{node}/campanile.toml"))
}

/// Starts a fixture below the level that is served, and waits until its nodes say so.
pub(super) async fn started_closed(name: &str) -> Result<(LocalCluster, TempDir)> {
    let (mut cluster, dir) = unpack(name)?;
    cluster.start_all()?;
    cluster.wait_all_closed(DEADLINE).await?;
    Ok((cluster, dir))
}

/// Opens a closed cluster as its operator does. The nodes keep running.
pub(super) async fn upgrade(cluster: LocalCluster, dir: TempDir) -> Result<TestStage> {
    done(&["cluster", "upgrade", "--config", &config_file(&cluster, 1), "--yes"]).await?;
    Box::pin(TestStage::of(cluster, dir)).await
}

/// Starts a fixture below the level that is served, and upgrades it.
pub(crate) async fn upgraded(name: &str) -> Result<TestStage> {
    let (cluster, dir) = Box::pin(started_closed(name)).await?;
    Box::pin(upgrade(cluster, dir)).await
}

/// Verifies a backup in the fixture's directory, and starts a node from it that is closed to users and deletes nothing.
pub(super) async fn restored_closed(home: &Path, backup: &str, more: &[&str]) -> Result<TestStage> {
    let backup = path(home, backup);
    let key = path(home, "backup.key");
    done(&["backup", "verify", &backup, "--key", &key]).await?;
    let dir = tempfile::tempdir()?;
    let to = path(dir.path(), "again");
    let port = LocalCluster::free_port(1)?.to_string();
    let restore = ["backup", "restore", &backup, "--key", &key, "--to", &to, "--nodes", "1", "--port", &port];
    done(&[&restore[..], &["--closed"], more].concat()).await?;
    std::fs::create_dir_all(dir.path().join("again/apps"))?;
    std::fs::copy(home.join("apps/main.key"), dir.path().join("again/apps/main.key"))?;
    Box::pin(TestStage::of(LocalCluster::open(Path::new(&to))?, dir)).await
}

/// Restores a backup, and admits users. Whatever its level is, that takes no upgrade.
pub(super) async fn restored(home: &Path, backup: &str, more: &[&str]) -> Result<TestStage> {
    let stage = restored_closed(home, backup, more).await?;
    let admin = stage.cluster.admin(1)?;
    ensure!(stage.logged_in("alice", "early", 1).await.is_err(), "the cluster is not closed");
    ensure!(admin.open_cluster().await?.changed && admin.allow_deletion().await?.changed);
    Ok(stage)
}

/// Makes a backup from the disks of stopped nodes, and restores it.
pub(super) async fn rescued(cluster: &LocalCluster, survivors: &[NodeId]) -> Result<TestStage> {
    let [key, to] = ["backup.key", "rescued"].map(|name| path(cluster.dir(), name));
    std::fs::create_dir(&to)?;
    let configs: Vec<String> = survivors.iter().map(|node| config_file(cluster, *node)).collect();
    let mut rescue = vec!["backup", "rescue", "--key", &key, "--to", &to];
    rescue.extend(configs.iter().flat_map(|config| ["--config", config.as_str()]));
    done(&rescue).await?;
    Box::pin(restored(cluster.dir(), "rescued", &[])).await
}

/// Logs a user in on node 1.
pub(crate) async fn connected(stage: &TestStage, user: &str) -> Result<Raw> {
    let mut raw = Raw::connect(&stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await?;
    let auth = json!({"password": {"app": "main", "user": user, "password": PASSWORD}});
    let device = json!({"id": format!("{user}-2"), "platform": "test"});
    raw.text(json!({"id": 1, "type": "login", "auth": auth, "device": device}).to_string()).await?;
    let hello = raw.frame().await?;
    ensure!(hello["type"] == "hello", "{hello}");
    Ok(raw)
}
