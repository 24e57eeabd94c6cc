//! A real rsyslog collects the audit records, over TLS.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::TcpStream;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use node_control::local::LocalCluster;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tests::outside::free_port;
use tests::{TestStage, until};
use tokio::process::{Child, Command};

/// How long a collector hangs before it is killed.
#[derive(Clone, Copy)]
enum Hang {
    UntilRecordsWait,
    UntilTheNodeGivesUp,
}

/// It has the certificate of the node in `dir`, and appends the log and the sequence of each record to `collected` there.
async fn start_rsyslog(dir: &Path, driver: &str, port: u16) -> Result<Child> {
    let [ca, certificate, key, collected, config] =
        ["ca.pem", "node.pem", "node.key", "collected", "rsyslog.conf"].map(|name| dir.join(name));
    let settings = format!(
        r#"global(defaultNetstreamDriverCAFile={ca:?} defaultNetstreamDriverCertFile={certificate:?}
    defaultNetstreamDriverKeyFile={key:?})
module(load="imtcp" streamDriver.name="{driver}" streamDriver.mode="1" streamDriver.authMode="anon")
template(name="ids" type="string" string="%structured-data%\n")
ruleset(name="audit") {{ action(type="omfile" file={collected:?} template="ids") }}
input(type="imtcp" address="127.0.0.1" port="{port}" ruleset="audit")
"#
    );
    fs::write(&config, settings)?;
    let rsyslog =
        Command::new("/usr/sbin/rsyslogd").args(["-n", "-iNONE", "-f"]).arg(config).kill_on_drop(true).spawn()?;
    until("rsyslog listens", async || Ok(TcpStream::connect(("127.0.0.1", port)).is_ok())).await?;
    Ok(rsyslog)
}

/// The sequences of each log, with duplicates.
fn collected(dir: &Path) -> BTreeMap<String, Vec<u64>> {
    let mut logs: BTreeMap<String, Vec<u64>> = BTreeMap::new();
    for line in fs::read_to_string(dir.join("collected")).unwrap_or_default().lines() {
        let value = |name: &str| Some(line.split_once(&format!(" {name}=\""))?.1.split_once('"')?.0);
        if let (Some(log), Some(Ok(sequence))) = (value("log"), value("seq").map(str::parse)) {
            logs.entry(log.to_owned()).or_default().push(sequence);
        }
    }
    logs
}

/// Lets a user log in, and waits until the collector has all that the node has recorded by then.
async fn catch_up(stage: &TestStage, dir: &Path) -> Result<()> {
    stage.logged_in("marker", "phone", 1).await?;
    let records: Vec<Value> = stage.cluster.admin(1)?.get("/v1/security/log?limit=1000&reason=tests").await?;
    let mut newest = BTreeMap::new();
    for record in &records {
        let last = newest.entry(record["log"].as_str().context("a log")?).or_insert(0);
        *last = record["sequence"].as_u64().context("a sequence")?.max(*last);
    }
    ensure!(newest.contains_key("login") && newest.contains_key("admin"), "{newest:?}");
    for (log, last) in newest {
        let sequences = || collected(dir).remove(log).unwrap_or_default().into_iter().collect::<BTreeSet<_>>();
        // rsyslog writes the records of a connection in their order.
        until("the newest record arrives", async || Ok(sequences().contains(&last))).await?;
        let arrived = sequences();
        let missing: Vec<u64> = (0..last).filter(|sequence| !arrived.contains(sequence)).collect();
        ensure!(missing.is_empty(), "{log} lacks {missing:?}");
    }
    Ok(())
}

/// True if the kernel holds data that the program on this port has not read.
fn has_unread_data(port: u16) -> Result<bool> {
    Ok(fs::read_to_string("/proc/net/tcp")?.lines().any(|line| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        fields[1].ends_with(&format!(":{port:04X}")) && !fields[4].ends_with(":00000000")
    }))
}

async fn hang_and_come_back(driver: &str, hang: Hang) -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let cluster = LocalCluster::init(&temporary.path().join("cluster"), 1, 1, 0)?;
    let dir = cluster.dir().join("node-1");
    let port = free_port()?;
    let settings = format!("\n[security.syslog]\naddress = \"127.0.0.1:{port}\"\nca = \"ca.pem\"\n");
    fs::write(dir.join("campanile.toml"), fs::read_to_string(dir.join("campanile.toml"))? + &settings)?;
    let mut rsyslog = start_rsyslog(&dir, driver, port).await?;
    let stage = TestStage::of(cluster, temporary).await?;
    let cursor = || fs::read_to_string(stage.cluster.config(1).ok()?.audit_dir().join("syslog.cursor")).ok();
    let is_interrupted = || anyhow::Ok(fs::read_to_string(stage.cluster.log(1))?.contains("syslog_interrupted"));

    // A healthy rsyslog closes its side, so the next connection repeats nothing.
    until("the first connection has ended", async || Ok(cursor().is_some() || is_interrupted()?)).await?;
    catch_up(&stage, &dir).await?;
    ensure!(!is_interrupted()?, "the connection to a healthy collector has failed");
    for (log, sequences) in collected(&dir) {
        ensure!(sequences.iter().collect::<BTreeSet<_>>().len() == sequences.len(), "{log}: {sequences:?}");
    }

    let pid = rsyslog.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)).context("rsyslog runs")?;
    kill_process(pid, Signal::STOP)?;
    for number in 0..10 {
        stage.logged_in(&format!("user{number}"), "phone", 1).await?;
    }
    until("records wait in the kernel", async || has_unread_data(port)).await?;
    if matches!(hang, Hang::UntilTheNodeGivesUp) {
        // A node that wrongly counts them as delivered would never give up.
        let before = cursor();
        until("the node tells the operator", async || Ok(is_interrupted()? || cursor() != before)).await?;
    }
    rsyslog.kill().await?;
    let _rsyslog = start_rsyslog(&dir, driver, port).await?;
    catch_up(&stage, &dir).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rsyslog_gets_every_record_although_it_hangs_and_is_killed() -> Result<()> {
    // It has two libraries for TLS, which end connections in different ways.
    let with = async |driver, hang| Box::pin(hang_and_come_back(driver, hang)).await.context(driver);
    tokio::try_join!(with("gtls", Hang::UntilTheNodeGivesUp), with("ossl", Hang::UntilRecordsWait))?;
    Ok(())
}
