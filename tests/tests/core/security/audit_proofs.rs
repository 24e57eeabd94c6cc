//! The audit logs of real nodes: what is in them, that a kill loses nothing that was answered, that every change is named
//! by a verifier that knows nothing but keys, and that a collector gets them.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, bail, ensure};
use bench::logins;
use bench::progress::Progress;
use bench::spawn::{SpawnOptions, Spawned};
use campanile_client::{Client, Range};
use chat::ids::{ConversationId, DeviceId, GroupId};
use chat::wire::{Credentials, Target};
use node_control::client::AdminClient;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::Value;
use tests::cli::{campanile, done, refused};
use tests::{DEADLINE, TestStage, app, until, user};
use tokio::io::AsyncReadExt;
use tokio::net::TcpListener;
use tokio::sync::mpsc;

/// Records that the collector of a test holds back.
const HELD: usize = 4_096;

async fn entries(admin: &AdminClient, log: &str) -> Result<Vec<Value>> {
    let entries: Vec<Value> = admin.get("/v1/security/log?limit=1000&reason=tests").await?;
    // Nodes make up a login now and then, to see whether it is recorded.
    let real = |entry: &Value| entry["event"]["login"]["visit"]["app"] != "campanile";
    Ok(entries.into_iter().filter(|entry| entry["log"] == log && real(entry)).collect())
}

/// The events of one kind.
async fn events(admin: &AdminClient, log: &str, kind: &str) -> Result<Vec<Value>> {
    Ok(entries(admin, log)
        .await?
        .into_iter()
        .filter_map(|mut entry| Some(entry["event"].get_mut(kind)?.take()))
        .collect())
}

fn text(path: &Path) -> Result<&str> {
    path.to_str().context("temporary paths are text")
}

fn audit_dir(stage: &TestStage, node: u64) -> Result<PathBuf> {
    Ok(stage.cluster.config(node)?.audit_dir())
}

fn config(stage: &TestStage, node: u64) -> PathBuf {
    stage.cluster.dir().join(format!("node-{node}/campanile.toml"))
}

/// A user whose device describes itself.
async fn alice_comes(stage: &TestStage, node: u64) -> Result<Client> {
    let mut options = stage.options("alice", &[node])?;
    let said =
        [("app_package", "org.x"), ("app_version", "3"), ("model", "Pixel 9"), ("ssid", "home"), ("wallpaper", "cats")];
    options.device.features = said.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    Ok(Client::connect(options).await?.0)
}

#[tokio::test(flavor = "multi_thread")]
async fn every_login_and_its_end_is_one_record_with_all_that_is_known() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let admin = stage.cluster.admin(1)?;
    let client = alice_comes(&stage, 1).await?;
    let logins = events(&admin, "login", "login").await?;
    ensure!(logins.len() == 1, "{logins:#?}");
    let visit = &logins[0]["visit"];
    ensure!(logins[0]["result"] == "accepted" && logins[0]["method"] == "token", "{logins:#?}");
    ensure!(visit["app"] == "main" && visit["user"] == "alice" && visit["ip"] == "127.0.0.1", "{visit:#}");
    ensure!(visit["port"].as_u64().is_some_and(|port| port > 0) && visit["new_device"] == true, "{visit:#}");
    ensure!(
        visit["tls"]["version"] == "TLSv1_3" && visit["tls"]["suite"].as_str().is_some_and(|suite| !suite.is_empty())
    );
    ensure!(visit["device"]["id"] == "alice-1" && visit["session"].as_str().is_some_and(|session| session.len() == 32));
    let features: Vec<_> = visit["device"]["features"].as_array().context("features")?.iter().collect();
    let named: Vec<_> = features.iter().map(|feature| feature["name"].as_str().unwrap_or_default()).collect();
    // What may be refused was not agreed to.
    ensure!(named == ["app_package", "app_version"], "{visit:#}");
    let state: Value = admin.get("/v1/security/state").await?;
    ensure!(state["dropped_fields"] == 2 && state["refused_fields"] == 1 && state["failed"].is_null(), "{state:#}");

    // With another device it is a new one, with the same not.
    drop(alice_comes(&stage, 1).await?);
    let known = async || {
        Ok(events(&admin, "login", "login").await?.last().is_some_and(|login| login["visit"]["new_device"] == false))
    };
    if !known().await? {
        // The list of devices is written beside the login.
        until("the device is known", async || {
            drop(alice_comes(&stage, 1).await?);
            known().await
        })
        .await?;
    }
    let before = events(&admin, "login", "login").await?.len();
    let mut wrong = stage.options("alice", &[1])?;
    wrong.auth = Credentials::Password { app: app(), user: user("alice"), password: "not hers".to_owned() }.into();
    Client::connect(wrong).await.err().context("a wrong password")?;
    let logins = events(&admin, "login", "login").await?;
    ensure!(logins.len() == before + 1, "{logins:#?}");
    let refused = logins.last().context("a login")?;
    ensure!(refused["result"]["refused"]["code"].is_u64() && refused["visit"]["user"] == "alice", "{refused:#}");

    client.logout().await?;
    until("it has ended", async || {
        let ends = events(&admin, "login", "session_ended").await?;
        Ok(ends.iter().any(|end| end["reason"] == "logout"))
    })
    .await?;
    ensure!(events(&admin, "login", "logout").await?.len() == 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn what_sessions_do_is_counted_and_what_tells_more_is_recorded() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let admin = stage.cluster.admin(1)?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let (_bob, _) = stage.connect("bob", &[1]).await?;
    let group = GroupId(uuid::Uuid::now_v7());
    alice.create_group(group, "watch", vec![user("bob")]).await?;
    let conversation = ConversationId::Group(group);
    for number in 0..3 {
        alice.send_text(Target::Group(group), format!("message {number}")).await?;
    }
    for _ in 0..4 {
        alice.history(conversation.clone(), Range::After(0)).await?;
    }
    alice.members(group, None).await?;
    alice.logout().await?;
    until("usage is recorded", async || {
        let usage = events(&admin, "usage", "usage").await?;
        let of = |group: &str| {
            usage.iter().filter(|usage| usage["group"] == group && usage["visit"]["user"] == "alice").count()
        };
        let sent = usage.iter().find(|usage| usage["group"] == "messages").map(|usage| usage["requests"].clone());
        Ok(of("messages") == 1 && of("reads") == 1 && sent == Some(Value::from(3)))
    })
    .await?;
    let acts = events(&admin, "usage", "act").await?;
    let acts: Vec<_> = acts.iter().map(|act| format!("{} {}", act["operation"], act["amount"])).collect();
    for wanted in [r#""create_group" 1"#, r#""read_history" 2"#, r#""read_history" 4"#, r#""read_members" 0"#] {
        ensure!(acts.iter().filter(|act| *act == wanted).count() == 1, "{wanted} in {acts:?}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_kill_loses_no_login_and_no_act_that_was_answered() -> Result<()> {
    let mut stage = TestStage::start(1, 2).await?;
    let mut logins = 0;
    let mut acts = 0;
    for round in 0..5 {
        for number in 0..4 {
            drop(stage.connect(&format!("user-{round}-{number}"), &[1]).await?);
            logins += 1;
        }
        stage.cluster.admin(1)?.post::<Value>("/v1/scrub", &()).await?;
        acts += 2;
        stage.cluster.kill(1)?;
        // Also while it lies there as the kill has left it.
        done(&["audit", "verify", text(&audit_dir(&stage, 1)?)?]).await?;
        stage.cluster.start(1)?;
        stage.cluster.wait_ready(1, DEADLINE).await?;
        let admin = stage.cluster.admin(1)?;
        let there =
            (events(&admin, "login", "login").await?.len(), events(&admin, "admin", "administration").await?.len());
        ensure!(there.0 == logins && there.1 >= acts - 1, "{there:?} of {logins} logins and {acts} acts");
    }
    let report = done(&["audit", "verify", "--json", text(&audit_dir(&stage, 1)?)?]).await?;
    let report: Value = serde_json::from_str(&report)?;
    ensure!(report["logs"]["login"]["crashes"] == 5 && report["logs"]["login"]["missed"] == 0, "{report:#}");
    Ok(())
}

/// `campanile-bench logins` is the same with a hundred kills.
#[tokio::test(flavor = "multi_thread")]
async fn random_kills_of_a_cluster_lose_no_login_that_was_answered() -> Result<()> {
    let mut cluster = Spawned::start(SpawnOptions { nodes: 3, shards: 2, tls: true }).await?;
    let found = logins::run(&mut cluster, 4, 7, Progress::Silent).await;
    cluster.stop(false).await?;
    let found = found?;
    ensure!(found.logins > 0 && found.acts > 0 && found.passed(), "{found:#?}");
    Ok(())
}

/// A log's file with this end, the newest.
fn newest(log: &Path, end: &str) -> Result<PathBuf> {
    let mut files: Vec<PathBuf> = fs::read_dir(log)?.map(|entry| Ok(entry?.path())).collect::<Result<_>>()?;
    files.retain(|path| path.to_string_lossy().ends_with(end));
    files.sort();
    files.pop().with_context(|| format!("no {end} in {}", log.display()))
}

/// Long because each kind of change has its turn in it.
#[tokio::test(flavor = "multi_thread")]
async fn an_auditor_with_the_keys_alone_names_every_change() -> Result<()> {
    let mut stage = TestStage::start(1, 2).await?;
    let audit = audit_dir(&stage, 1)?;
    let scratch = tempfile::tempdir()?;
    let keys = scratch.path().join("node-1.keys");
    fs::write(&keys, done(&["audit", "keys", text(&audit)?]).await?)?;
    let keys = text(&keys)?;
    for number in 0..5 {
        drop(stage.connect(&format!("user-{number}"), &[1]).await?);
    }
    // While it runs.
    done(&["audit", "verify", text(&audit)?, "--log-key", keys]).await?;
    let config = config(&stage, 1);
    let found =
        done(&["audit", "search", "--config", text(&config)?, "--user", "user-3", "--event", "authn_login_success"])
            .await?;
    let found: Vec<Value> = found.lines().map(serde_json::from_str).collect::<Result<_, _>>()?;
    ensure!(
        found.len() == 1 && found[0]["class_uid"] == 3002 && !found[0].to_string().contains("user-3"),
        "{found:#?}"
    );
    let by_ip = done(&["audit", "search", "--config", text(&config)?, "--ip", "127.0.0.1", "--log", "login"]).await?;
    ensure!(by_ip.lines().count() >= 5, "{by_ip}");
    // The admin log has the search itself: it is a look at a user's records.
    let of_nobody = ["audit", "search", "--config", text(&config)?, "--user", "nobody", "--log", "login"];
    let nobody = done(&of_nobody).await?;
    ensure!(nobody.is_empty(), "{nobody}");

    let early = scratch.path().join("early");
    copy_all(&audit, &early)?;
    drop(stage.connect("later", &[1]).await?);
    ensure!(stage.cluster.stop(1, DEADLINE).await?, "it does not stop");
    let seen = scratch.path().join("seen");
    fs::write(&seen, done(&["audit", "keys", "--checkpoints", text(&audit)?]).await?)?;
    let report = done(&["audit", "verify", text(&audit)?, "--log-key", keys, "--seen", text(&seen)?]).await?;
    ensure!(!report.contains("unclean shutdowns"), "{report}");

    let export = scratch.path().join("export");
    let export = text(&export)?;
    done(&["audit", "export", "--config", text(&config)?, "--to", export]).await?;
    done(&["audit", "verify", export, "--log-key", keys]).await?;
    let lines = fs::read_to_string(Path::new(export).join("login.jsonl"))?;
    ensure!(lines.lines().all(|line| serde_json::from_str::<Value>(line).is_ok()) && !lines.contains("user-3"));

    // The whole log set back to what it was: it holds by itself, and not beside what was seen since.
    let early = text(&early)?;
    done(&["audit", "verify", early, "--log-key", keys]).await?;
    refused(&["audit", "verify", early, "--log-key", keys, "--seen", text(&seen)?], 1, "it was rolled back").await?;

    // A whole log is gone. Without the journal, only keys or checkpoints tell that it was there.
    let partial = scratch.path().join("partial");
    copy_all(&audit, &partial)?;
    fs::remove_dir_all(partial.join("admin"))?;
    let missing = "admin: the whole log is missing";
    refused(&["audit", "verify", text(&partial)?], 1, missing).await?;
    fs::remove_file(partial.join("journal"))?;
    refused(&["audit", "verify", text(&partial)?, "--log-key", keys], 1, missing).await?;
    refused(&["audit", "verify", text(&partial)?, "--copy", "--seen", text(&seen)?], 1, missing).await?;

    let login = Path::new(export).join("proof/login");
    let segment = newest(&login, ".seg")?;
    let whole = fs::read(&segment)?;
    let mut flipped = whole.clone();
    let at = whole.len() - 400;
    flipped[at] ^= 1;
    fs::write(&segment, &flipped)?;
    refused(&["audit", "verify", export, "--log-key", keys], 1, "login/").await?;
    fs::write(&segment, &whole)?;
    done(&["audit", "verify", export, "--log-key", keys]).await?;
    let notes = newest(&login, ".notes")?;
    let text_of = fs::read(&notes)?;
    fs::remove_file(&notes)?;
    refused(&["audit", "verify", export, "--log-key", keys], 1, "no checkpoint").await?;
    fs::write(&notes, text_of)?;
    fs::write(Path::new(export).join("login.jsonl"), lines.replacen("authn", "auth_", 1))?;
    refused(&["audit", "verify", export, "--log-key", keys], 1, "login.jsonl is not what was exported").await?;

    // The node itself does not start on what was changed.
    let segment = newest(&audit.join("login"), ".seg")?;
    let mut flipped = fs::read(&segment)?;
    let at = flipped.len() - 100;
    flipped[at] ^= 1;
    fs::write(&segment, flipped)?;
    let ended = campanile(&["node", "start", "--config", text(&config)?]).await?;
    ensure!(ended.code != Some(0) && ended.err.contains("audit logs"), "{ended:?}");
    Ok(())
}

fn copy_all(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let path = entry.as_ref().map(|entry| entry.path()).ok().context("an entry")?;
        let to = to.join(entry?.file_name());
        if path.is_dir() {
            copy_all(&path, &to)?;
        } else {
            fs::copy(path, to)?;
        }
    }
    Ok(())
}

/// A collector: gives every message that it reads from any connection.
async fn collect(listener: TcpListener, tls: tokio_rustls::TlsAcceptor, messages: mpsc::Sender<String>) -> Result<()> {
    loop {
        let (stream, _) = listener.accept().await?;
        let Ok(mut stream) = tls.accept(stream).await else { continue };
        while let Some(message) = message(&mut stream).await? {
            if messages.send(message).await.is_err() {
                return Ok(());
            }
        }
    }
}

/// One frame of RFC 5425; none at the end of the connection.
async fn message(stream: &mut (impl AsyncReadExt + Unpin)) -> Result<Option<String>> {
    let mut len = String::new();
    loop {
        match stream.read_u8().await {
            Ok(b' ') => break,
            Ok(digit) => len.push(char::from(digit)),
            Err(_) => return Ok(None),
        }
    }
    let mut bytes = vec![0; len.parse::<usize>().with_context(|| format!("{len:?} is no length"))?];
    if stream.read_exact(&mut bytes).await.is_err() {
        return Ok(None);
    }
    Ok(Some(String::from_utf8(bytes)?))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_collector_gets_every_record_over_tls() -> Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    // The cluster's authority signs for 127.0.0.1; the collector uses node 1's certificate.
    let more = format!("\n[security.syslog]\naddress = \"{address}\"\nca = \"ca.pem\"\n");
    let more = more + "certificate = \"node.pem\"\nprivate_key = \"node.key\"\n";
    let stage = TestStage::configured(1, 2, &more).await?;
    let settings = stage.cluster.config(1)?;
    let chain: Vec<_> = CertificateDer::pem_file_iter(&settings.client.certificate)?.collect::<Result<_, _>>()?;
    let key = PrivateKeyDer::from_pem_file(&settings.client.private_key)?;
    // It accepts only clients with a certificate of the same authority.
    let mut roots = rustls::RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(&settings.peer.ca)?)?;
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let clients =
        rustls::server::WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider.clone()).build()?;
    let tls = rustls::ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_client_cert_verifier(clients)
        .with_single_cert(chain, key)?;
    let (sender, mut messages) = mpsc::channel(HELD);
    let collector = tokio::spawn(collect(listener, tokio_rustls::TlsAcceptor::from(Arc::new(tls)), sender));

    let mut options = stage.options("alice", &[1])?;
    options.device.id = DeviceId::new("alice-1")?;
    drop(Client::connect(options).await?);
    let login = tokio::time::timeout(DEADLINE, async {
        while let Some(message) = messages.recv().await {
            if message.contains("authn_login_success") {
                return Ok(message);
            }
        }
        bail!("the collector has ended")
    });
    let login = login.await.context("no login at the collector")??;
    ensure!(login.starts_with("<110>1 2") && login.contains("[campanile@32473 log=\"login\" seq=\""), "{login}");
    ensure!(login.contains("tenant=\"main\"") && !login.contains("alice") && !login.contains("127.0.0.1"), "{login}");
    collector.abort();
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_other_nodes_cosign_and_know_a_log_that_is_set_back() -> Result<()> {
    let mut stage = TestStage::start(3, 2).await?;
    let first = audit_dir(&stage, 1)?;
    let second = audit_dir(&stage, 2)?;
    let scratch = tempfile::tempdir()?;
    let mut keys = String::new();
    for node in 1..=3 {
        keys.push_str(&done(&["audit", "keys", text(&audit_dir(&stage, node)?)?]).await?);
    }
    let own = scratch.path().join("node-1.keys");
    let all = scratch.path().join("witnesses");
    fs::write(&own, done(&["audit", "keys", text(&first)?]).await?)?;
    fs::write(&all, keys)?;
    let own = text(&own)?;
    let all = text(&all)?;
    let cosigned = async || {
        let report = done(&["audit", "verify", "--json", text(&first)?, "--log-key", own, "--witness", all]).await?;
        let report: Value = serde_json::from_str(&report)?;
        Ok(report["logs"]["login"]["cosigned"].as_u64().is_some_and(|cosigned| cosigned > 0))
    };
    let early = scratch.path().join("early");
    copy_all(&first, &early)?;
    let mut visits = 0;
    until("a checkpoint of the login log is cosigned", async || {
        visits += 1;
        drop(stage.connect(&format!("user-{visits}"), &[1]).await?);
        cosigned().await
    })
    .await?;
    // Another node's disk knows the log's newest checkpoint: enough to find the log set back.
    let seen = scratch.path().join("seen-by-2");
    fs::write(&seen, done(&["audit", "keys", "--checkpoints", text(&second)?]).await?)?;
    ensure!(fs::read_to_string(&seen)?.contains("/node-1/login\n"), "node 2 has not seen node 1's log");
    done(&["audit", "verify", text(&first)?, "--log-key", own, "--seen", text(&seen)?]).await?;
    refused(&["audit", "verify", text(&early)?, "--log-key", own, "--seen", text(&seen)?], 1, "it was rolled back")
        .await?;

    // So does the cluster itself, whatever becomes of the node's disk.
    let kept = scratch.path().join("kept");
    let cluster = text(stage.cluster.dir())?.to_owned();
    until("the cluster keeps a checkpoint of the log", async || {
        let printed = campanile(&["audit", "checkpoints", "--dir", &cluster]).await?.out;
        fs::write(&kept, &printed)?;
        Ok(printed.contains("/node-1/login\n"))
    })
    .await?;
    done(&["audit", "verify", text(&first)?, "--log-key", own, "--seen", text(&kept)?]).await?;
    refused(&["audit", "verify", text(&early)?, "--log-key", own, "--seen", text(&kept)?], 1, "it was rolled back")
        .await?;

    // Node 1 comes back with the log set back to what it was, and the others say so.
    stage.cluster.kill(1)?;
    fs::remove_dir_all(&first)?;
    copy_all(&early, &first)?;
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;
    let log = stage.cluster.log(2);
    until("node 2 says that the log was forked", async || {
        visits += 1;
        drop(stage.connect(&format!("user-{visits}"), &[1]).await?);
        Ok(fs::read_to_string(&log)?.contains("audit_log_forked"))
    })
    .await?;
    let admin = stage.cluster.admin(2)?;
    until("detection has found it", async || {
        let entries: Vec<Value> = admin.get("/v1/security/log?limit=1000&reason=tests").await?;
        Ok(entries.iter().any(|entry| entry["event"]["alert"]["alert"]["rule"] == "N04.problem"))
    })
    .await?;
    Ok(())
}
