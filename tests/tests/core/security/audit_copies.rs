//! Audit logs outlive their node: a removal, a lost disk and a restore.

use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use node_control::client::AdminClient;
use node_control::local::LocalCluster;
use node_control::privacy::DataReads;
use serde_json::Value;
use storage::audit::copies::{LogCopies, LogSource};
use storage::audit::{LogDirectory, newest_segment};
use tests::cli::{campanile, done, refused};
use tests::{DEADLINE, TestStage, until};

async fn reads(admin: &AdminClient) -> Result<DataReads> {
    Ok(admin.get("/v1/privacy/readers/main/alice").await?)
}

/// The nodes on which staff has looked at alice, the newest look first.
fn nodes(found: &DataReads) -> Vec<u64> {
    found.reads.iter().map(|read| read.node).collect()
}

async fn look_at_alice(stage: &TestStage, node: u64) -> Result<()> {
    let _connected = stage.connect("alice", &[node]).await?;
    stage.cluster.admin(node)?.get::<Value>("/v1/security/log?limit=100&reason=tests").await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn who_looked_is_known_after_a_loss_a_removal_and_a_restore() -> Result<()> {
    let mut stage = TestStage::start(3, 1).await?;
    let admin = stage.cluster.admin(1)?;
    let config = stage.config_file(1);
    let audit = stage.cluster.config(1)?.audit_dir();
    let third = LogSource { cluster: stage.cluster.config(1)?.cluster.id.clone(), node: 3 };

    // A node is lost. Its copy answers, and says where it ends.
    look_at_alice(&stage, 3).await?;
    let search = ["audit", "search", "--config", &config, "--all-nodes", "--log", "admin"];
    until("the look is copied", async || Ok(done(&search).await?.contains("log.read"))).await?;
    stage.connect("bob", &[1]).await?;
    stage.cluster.kill(3)?;
    until("it is missed", async || Ok(admin.status().await?.cluster.peers.iter().any(|peer| !peer.connected))).await?;
    let found = reads(&admin).await?;
    ensure!(nodes(&found) == [3] && found.missing == [3] && found.gaps[0].since_ms > 0, "{found:?}");
    let nobody = done(&["privacy", "readers", "bob", "--config", &config]).await?;
    ensure!(nobody.contains("may be missing: records of node 3") && !nobody.contains("no staff member"), "{nobody}");

    // It returns and is removed. Nothing is lacking then.
    stage.cluster.start(3)?;
    stage.cluster.wait_all_ready(DEADLINE).await?;
    done(&["cluster", "status", "--config", &config, "--wait"]).await?;
    look_at_alice(&stage, 3).await?;
    done(&["node", "remove", "3", "--config", &config, "--yes"]).await?;
    stage.cluster.forget(3);
    until("the copy is whole", async || Ok(reads(&admin).await?.gaps.is_empty())).await?;
    assert_eq!(nodes(&reads(&admin).await?), [3, 3]);
    let copy = LogCopies::beside(&audit)?.dir(&third)?.display().to_string();
    let verified: Value = serde_json::from_str(&done(&["audit", "verify", &copy, "--json"]).await?)?;
    ensure!(verified["logs"]["admin"]["stopped"] == true, "{verified}");

    // A restored cluster lacks only what the two others recorded after the backup.
    look_at_alice(&stage, 2).await?;
    let temp = tempfile::tempdir()?;
    let [key, backup, people, to] =
        ["key", "backup", "people", "new"].map(|name| temp.path().join(name).display().to_string());
    done(&["backup", "key", "new", &key]).await?;
    done(&["backup", "create", "--config", &config, "--key", &key, "--to", &backup]).await?;
    done(&["keys", "copy", "--config", &config, "--key", &key, &people]).await?;
    let port = LocalCluster::free_port(1)?.to_string();
    let restore = ["backup", "restore", &backup, "--key", &key, "--people", &people, "--to", &to];
    let report = done(&[&restore[..], &["--nodes", "1", "--port", &port]].concat()).await?;
    ensure!(report.contains("every shard of every node matches the backup"), "{report}");
    std::fs::write(Path::new(&to).join("apps/main.key"), stage.cluster.app_key_pem())?;
    let _logs = tests::logs::NodeLogs::below(&to);
    let mut restored = LocalCluster::open(Path::new(&to))?;
    restored.start_all()?;
    restored.wait_all_ready(DEADLINE).await?;
    let found = reads(&restored.admin(1)?).await?;
    ensure!(nodes(&found) == [2, 3, 3] && found.gaps.len() == 2, "{found:?}");
    ensure!(found.gaps.iter().all(|gap| gap.former_cluster.is_some() && gap.since_ms > 0), "{found:?}");

    // The last record of a copy is damaged. Answers keep the others and name a gap.
    flip_last_byte(Path::new(&copy))?;
    let found = reads(&admin).await?;
    ensure!(nodes(&found) == [2, 3, 3] && found.missing == [3], "{found:?}");

    // Without an intact copy, the scrub and the drill find it.
    flip_last_byte(&LogCopies::beside(&stage.cluster.config(2)?.audit_dir())?.dir(&third)?)?;
    refused(&["cluster", "scrub", "--config", &config], 1, "damaged records remain").await?;
    ensure!(campanile(&["doctor", "--config", &config]).await?.out.contains("node-3/admin/"));
    let damaged = temp.path().join("damaged").display().to_string();
    done(&["backup", "create", "--config", &config, "--key", &key, "--to", &damaged]).await?;
    refused(&["backup", "drill", &damaged, "--key", &key, "--people", &people], 1, "node-3/admin/").await?;
    Ok(())
}

fn newest_admin_segment(logs: &Path) -> Result<PathBuf> {
    let log = logs.join("admin");
    Ok(log.join(newest_segment(&LogDirectory::new(&log))?.context("no segment")?))
}

fn flip(file: &Path, at: u64) -> Result<()> {
    let file = std::fs::OpenOptions::new().read(true).write(true).open(file)?;
    let mut byte = [0];
    file.read_exact_at(&mut byte, at)?;
    Ok(file.write_all_at(&[byte[0] ^ 1], at)?)
}

fn flip_last_byte(logs: &Path) -> Result<()> {
    let segment = newest_admin_segment(logs)?;
    flip(&segment, segment.metadata()?.len() - 1)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bad_bit_reaches_no_backup_and_no_new_copy_and_the_scrub_repairs_it() -> Result<()> {
    let mut stage = TestStage::start(3, 1).await?;
    let config = stage.config_file(1);
    let cluster = stage.cluster.config(1)?.cluster.id.clone();
    // The directory in which a node has the logs of another one, or its own.
    let logs = |stage: &TestStage, holder, node| {
        let audit = stage.cluster.config(holder)?.audit_dir();
        let source = LogSource { cluster: cluster.clone(), node };
        anyhow::Ok(if holder == node { audit } else { LogCopies::beside(&audit)?.dir(&source)? })
    };
    let is_intact = async |dir: PathBuf| {
        anyhow::Ok(campanile(&["audit", "verify", &dir.display().to_string(), "--copy"]).await?.code == Some(0))
    };
    for node in [1, 3] {
        look_at_alice(&stage, node).await?;
    }
    done(&["node", "remove", "3", "--config", &config, "--yes"]).await?;
    stage.cluster.forget(3);
    let search = ["audit", "search", "--config", &stage.config_file(2), "--all-nodes", "--log", "admin"];
    until("node 2 has the logs of node 1", async || Ok(done(&search).await?.contains("node.remove"))).await?;
    let mut flipped = Vec::new();
    for node in [1, 3] {
        let segment = newest_admin_segment(&logs(&stage, 1, node)?)?;
        flipped.push((segment.clone(), std::fs::read(&segment)?[200]));
        flip(&segment, 200)?;
    }
    ensure!(!is_intact(logs(&stage, 1, 3)?).await?);

    let temp = tempfile::tempdir()?;
    let [key, backups] = ["key", "backups"].map(|name| temp.path().join(name).display().to_string());
    std::fs::create_dir(&backups)?;
    done(&["backup", "key", "new", &key]).await?;
    done(&["backup", "run", "--config", &config, "--key", &key, "--to", &backups]).await?;
    done(&["backup", "drill", &backups, "--key", &key]).await?;

    let joined = stage.cluster.join("", None).await?;
    stage.cluster.start(joined)?;
    for node in [1, 3] {
        until("the new node has an intact copy", async || is_intact(logs(&stage, joined, node)?).await).await?;
    }
    done(&["cluster", "scrub", "--config", &config]).await?;
    for (segment, byte) in flipped {
        ensure!(std::fs::read(&segment)?[200] == byte, "{segment:?}");
    }
    let search = ["audit", "search", "--config", &config, "--log", "admin"];
    ensure!(done(&search).await?.contains("log.repair"), "a repair leaves no trace");
    Ok(())
}

/// The nodes of whose logs a node has records.
fn copied_nodes(cluster: &LocalCluster, node: u64) -> Result<Vec<u64>> {
    let heads = LogCopies::beside(&cluster.config(node)?.audit_dir())?.heads();
    Ok(heads.into_iter().filter(|(_, head)| head.as_of_ms > 0).map(|(source, _)| source.node).collect())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_answers_for_logs_that_only_others_keep() -> Result<()> {
    let mut stage = TestStage::start(5, 1).await?;
    let admin = stage.cluster.admin(1)?;
    let config = stage.config_file(1);
    let temp = tempfile::tempdir()?;
    let [key, backup, people, to, export] =
        ["key", "backup", "people", "new", "export"].map(|name| temp.path().join(name).display().to_string());
    let search = ["audit", "search", "--config", &config, "--all-nodes", "--log", "admin"];
    let looks = async || anyhow::Ok(done(&search).await?.matches("log.read").count());

    look_at_alice(&stage, 3).await?;
    let once = async || anyhow::Ok(looks().await? > 0);
    until("node 1 fetches the look", once).await?;
    let of_one_look = looks().await?;
    look_at_alice(&stage, 2).await?;
    for (node, expected) in [(1, [4, 5]), (2, [1, 5]), (3, [1, 2]), (4, [2, 3]), (5, [3, 4])] {
        until("each node keeps two others", async || Ok(copied_nodes(&stage.cluster, node)? == expected)).await?;
    }
    for keeper in [4, 5] {
        let cluster = stage.cluster.config(keeper)?;
        let third = LogSource { cluster: cluster.cluster.id.clone(), node: 3 };
        let now_ms = node_base::clock::unix_ms();
        until("the look is copied", async || {
            stage.connect("bob", &[3]).await?;
            Ok(LogCopies::beside(&cluster.audit_dir())?.heads()[&third].as_of_ms > now_ms)
        })
        .await?;
    }

    // A node is lost. Every reader of node 1 gets its records from the keepers.
    stage.cluster.kill(3)?;
    until("it is missed", async || Ok(admin.status().await?.cluster.peers.iter().any(|peer| !peer.connected))).await?;
    let found = reads(&admin).await?;
    ensure!(nodes(&found) == [2, 3] && found.missing == [3] && found.gaps[0].since_ms > 0, "{found:?}");
    assert_eq!(looks().await?, 2 * of_one_look);
    done(&["audit", "export", "--config", &config, "--all-nodes", "--to", &export]).await?;
    for node in 2..=5 {
        let source = LogSource { cluster: stage.cluster.config(1)?.cluster.id.clone(), node };
        done(&["audit", "verify", &format!("{export}/copies/{}", source.path()), "--copy"]).await?;
    }
    assert_eq!(copied_nodes(&stage.cluster, 1)?, [4, 5]);

    // The backup has all logs, although an original lacks a file, and a restore shares them out again.
    let (one, other) = futures_util::future::try_join(looks(), looks()).await?;
    assert_eq!([one, other], [2 * of_one_look; 2]);
    std::fs::remove_file(stage.cluster.config(5)?.audit_dir().join("login/keys"))?;
    done(&["backup", "key", "new", &key]).await?;
    done(&["backup", "create", "--config", &config, "--key", &key, "--to", &backup]).await?;
    done(&["keys", "copy", "--config", &config, "--key", &key, &people]).await?;
    drop(stage);
    let port = LocalCluster::free_port(5)?.to_string();
    let restore = ["backup", "restore", &backup, "--key", &key, "--people", &people, "--to", &to];
    done(&[&restore[..], &["--nodes", "5", "--port", &port]].concat()).await?;
    let _logs = tests::logs::NodeLogs::below(&to);
    let mut restored = LocalCluster::open(Path::new(&to))?;
    let mut kept = (1..=5).map(|node| copied_nodes(&restored, node)).collect::<Result<Vec<_>>>()?.concat();
    kept.sort_unstable();
    assert_eq!(kept, [1, 2, 3, 4, 5].map(|node| [node; 3]).concat());
    restored.start_all()?;
    restored.wait_all_ready(DEADLINE).await?;
    for node in 1..=5 {
        let admin = restored.admin(node)?;
        until("both looks are known", async || Ok(nodes(&reads(&admin).await?) == [2, 3])).await?;
    }
    Ok(())
}
