//! A real rsyslog collects the audit records, over TLS or behind a real HAProxy that ends TLS.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Write;
use std::net::TcpStream;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use node_control::local::LocalCluster;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tests::outside::{free_port, tls_acceptor};
use tests::{TestStage, secret, until};
use tokio::io::AsyncReadExt;
use tokio::net::TcpListener;
use tokio::process::{Child, Command};

/// The driver of rsyslog for plain TCP.
const WITHOUT_TLS: &str = "ptcp";

/// How long a collector hangs before it is killed.
#[derive(Clone, Copy)]
enum Hang {
    UntilRecordsWait,
    UntilTheNodeWarns,
}

/// It has the certificate of the node in `dir`, and appends the log and the sequence of each record to `collected` there.
async fn start_rsyslog(dir: &Path, driver: &str, port: u16) -> Result<Child> {
    let [ca, certificate, key, collected, config] =
        ["ca.pem", "node.pem", "node.key", "collected", "rsyslog.conf"].map(|name| dir.join(name));
    let tls = if driver == WITHOUT_TLS { "" } else { r#"streamDriver.mode="1" streamDriver.authMode="anon""# };
    let settings = format!(
        r#"global(defaultNetstreamDriverCAFile={ca:?} defaultNetstreamDriverCertFile={certificate:?}
    defaultNetstreamDriverKeyFile={key:?})
module(load="imtcp" streamDriver.name="{driver}" {tls})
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

/// True if the kernel holds data that the program on this port has not read.
fn has_unread_data(port: u16) -> Result<bool> {
    Ok(fs::read_to_string("/proc/net/tcp")?.lines().any(|line| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        fields[1].ends_with(&format!(":{port:04X}")) && !fields[4].ends_with(":00000000")
    }))
}

/// A node that sends its records to a port.
struct SendingNode {
    stage: TestStage,
    dir: PathBuf,
}

impl SendingNode {
    /// `start_collector` gets the node's directory, and runs before the node does.
    async fn start<T>(
        port: u16,
        more: &str,
        start_collector: impl AsyncFnOnce(&Path) -> Result<T>,
    ) -> Result<(Self, T)> {
        let temporary = tempfile::tempdir()?;
        let cluster = LocalCluster::init(&temporary.path().join("cluster"), 1, 1, 0)?;
        let dir = cluster.dir().join("node-1");
        let settings = format!("\n[security.syslog]\naddress = \"127.0.0.1:{port}\"\nca = \"ca.pem\"\n{more}");
        fs::write(dir.join("campanile.toml"), fs::read_to_string(dir.join("campanile.toml"))? + &settings)?;
        let collector = start_collector(&dir).await?;
        Ok((Self { stage: TestStage::of(cluster, temporary).await?, dir }, collector))
    }

    /// The first record of a log that the node does not count as delivered.
    fn cursor(&self, log: &str) -> Result<u64> {
        let file = self.stage.cluster.config(1)?.audit_dir().join("syslog.cursor");
        let cursors = fs::read_to_string(file).unwrap_or_default();
        Ok(cursors.lines().find_map(|line| line.strip_prefix(log)?.trim().parse().ok()).unwrap_or(0))
    }

    fn has_warned(&self) -> Result<bool> {
        let log = fs::read_to_string(self.stage.cluster.log(1))?;
        Ok(log.contains("syslog_interrupted") || log.contains("syslog_unconfirmed"))
    }

    /// Lets a user log in, and waits until the collector has all that the node has recorded by then.
    async fn catch_up(&self) -> Result<()> {
        self.stage.logged_in("marker", "phone", 1).await?;
        let records: Vec<Value> = self.stage.cluster.admin(1)?.get("/v1/security/log?limit=1000&reason=tests").await?;
        let mut newest = BTreeMap::new();
        for record in &records {
            let last = newest.entry(record["log"].as_str().context("a log")?).or_insert(0);
            *last = record["sequence"].as_u64().context("a sequence")?.max(*last);
        }
        ensure!(newest.contains_key("login") && newest.contains_key("admin"), "{newest:?}");
        for (log, last) in newest {
            until("the records arrive", async || {
                let is_delivered = self.cursor(log)? > last;
                let arrived = collected(&self.dir).remove(log).unwrap_or_default();
                let missing: Vec<u64> = (0..=last).filter(|sequence| !arrived.contains(sequence)).collect();
                // New records may arrive before those that are sent again, but a gap behind the cursor stays.
                ensure!(missing.is_empty() || missing.contains(&last) || !is_delivered, "{log} lacks {missing:?}");
                Ok(missing.is_empty())
            })
            .await?;
        }
        Ok(())
    }

    /// Stops the collector on `port` while users log in, and then kills it.
    async fn hang_and_kill(&self, mut rsyslog: Child, port: u16, hang: Hang) -> Result<()> {
        // A healthy rsyslog closes its side, so the next connection repeats nothing.
        until("the first connection has ended", async || Ok(self.cursor("admin")? > 0 || self.has_warned()?)).await?;
        self.catch_up().await?;
        ensure!(!self.has_warned()?, "the connection to a healthy collector has failed");
        for (log, sequences) in collected(&self.dir) {
            ensure!(sequences.iter().collect::<BTreeSet<_>>().len() == sequences.len(), "{log}: {sequences:?}");
        }

        let pid = rsyslog.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)).context("rsyslog runs")?;
        kill_process(pid, Signal::STOP)?;
        let before = self.cursor("login")?;
        for number in 0..10 {
            self.stage.logged_in(&format!("user{number}"), "phone", 1).await?;
        }
        until("records wait in the kernel", async || has_unread_data(port)).await?;
        if matches!(hang, Hang::UntilTheNodeWarns) {
            // A node that wrongly counts them as delivered would never warn.
            until("the node warns", async || Ok(self.has_warned()? || self.cursor("login")? != before)).await?;
        }
        Ok(rsyslog.kill().await?)
    }
}

async fn hang_and_come_back(driver: &str, hang: Hang) -> Result<()> {
    let port = free_port()?;
    let (node, rsyslog) = SendingNode::start(port, "", async |dir| start_rsyslog(dir, driver, port).await).await?;
    node.hang_and_kill(rsyslog, port, hang).await?;
    let _rsyslog = start_rsyslog(&node.dir, driver, port).await?;
    node.catch_up().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rsyslog_gets_every_record_although_it_hangs_and_is_killed() -> Result<()> {
    // It has two libraries for TLS, which end connections in different ways.
    let with = async |driver, hang| Box::pin(hang_and_come_back(driver, hang)).await.context(driver);
    tokio::try_join!(with("gtls", Hang::UntilTheNodeWarns), with("ossl", Hang::UntilRecordsWait))?;
    Ok(())
}

/// It ends TLS with the certificate of the node in `dir`.
async fn start_haproxy(dir: &Path, port: u16, behind: u16, option: &str) -> Result<Child> {
    let both = fs::read_to_string(dir.join("node.pem"))? + &fs::read_to_string(dir.join("node.key"))?;
    secret(&dir.join("proxy.pem"), &both)?;
    let settings = format!(
        "listen syslog
    mode tcp
    bind 127.0.0.1:{port} ssl crt proxy.pem
    server collector 127.0.0.1:{behind}
    timeout connect 5s
    timeout client 10m
    timeout server 10m
    {option}
"
    );
    fs::write(dir.join("haproxy.cfg"), settings)?;
    let haproxy =
        Command::new("haproxy").args(["-db", "-f", "haproxy.cfg"]).current_dir(dir).kill_on_drop(true).spawn()?;
    until("HAProxy listens", async || Ok(TcpStream::connect(("127.0.0.1", port)).is_ok())).await?;
    Ok(haproxy)
}

async fn hang_behind_haproxy(option: &str) -> Result<()> {
    let port = free_port()?;
    let behind = free_port()?;
    let start_both = async |dir: &Path| {
        Ok((start_rsyslog(dir, WITHOUT_TLS, behind).await?, start_haproxy(dir, port, behind, option).await?))
    };
    let (node, (rsyslog, _haproxy)) = SendingNode::start(port, "", start_both).await?;
    node.hang_and_kill(rsyslog, behind, Hang::UntilTheNodeWarns).await?;
    let _rsyslog = start_rsyslog(&node.dir, WITHOUT_TLS, behind).await?;
    node.catch_up().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rsyslog_behind_haproxy_gets_every_record_although_it_hangs_and_is_killed() -> Result<()> {
    let with = async |option| Box::pin(hang_behind_haproxy(option)).await.with_context(|| format!("with {option:?}"));
    // With this limit, HAProxy closes in the usual way for a collector that hangs.
    tokio::try_join!(with(""), with("timeout server-fin 1s"))?;
    Ok(())
}

/// Writes to `collected` as rsyslog does, and keeps each connection open after its end.
async fn start_collector_that_never_closes(dir: &Path, port: u16) -> Result<()> {
    let tls = tls_acceptor(&dir.join("node.pem"), &dir.join("node.key"))?;
    let listener = TcpListener::bind(("127.0.0.1", port)).await?;
    let mut collected = fs::File::create(dir.join("collected"))?;
    tokio::spawn(async move {
        let mut ended = Vec::new();
        while let Ok((stream, _)) = listener.accept().await {
            let Ok(mut stream) = tls.accept(stream).await else { continue };
            let mut bytes = Vec::new();
            while stream.read_buf(&mut bytes).await.is_ok_and(|count| count > 0) {
                // The log and the sequence of a record follow a bracket.
                collected.write_all(
                    &bytes.drain(..).map(|byte| if byte == b'[' { b'\n' } else { byte }).collect::<Vec<_>>(),
                )?;
            }
            ended.push(stream);
        }
        anyhow::Ok(ended)
    });
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_collector_that_never_closes_gets_new_records_and_confirms_them_only_with_the_setting() -> Result<()> {
    let with = async |never_closes: bool| {
        let port = free_port()?;
        let setting = format!("never_closes = {never_closes}\n");
        let (node, ()) =
            SendingNode::start(port, &setting, async |dir| start_collector_that_never_closes(dir, port).await).await?;
        until("the first connection has ended", async || Ok(node.cursor("admin")? > 0 || node.has_warned()?)).await?;
        node.catch_up().await?;
        assert_eq!(node.cursor("admin")? > 0, never_closes);
        assert_eq!(node.has_warned()?, !never_closes);
        anyhow::Ok(())
    };
    tokio::try_join!(Box::pin(with(true)), Box::pin(with(false)))?;
    Ok(())
}
