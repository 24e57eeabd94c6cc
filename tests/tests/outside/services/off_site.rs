//! The shipped script copies backups with the real rclone to a real S3 store. A new machine needs only that and the key.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use tests::attachments::{ask, brought, client, content, send};
use tests::bucket::S3Store;
use tests::cli::{campanile, done};
use tests::machine::{manual_block, output};
use tests::{TestStage, until};
use uuid::Uuid;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../node/deploy/copy-with-rclone");
const PAGE: &str = "operate/off-site.md";
/// With these, rclone ends in the middle of a file.
const HALFWAY: &str = "export RCLONE_MAX_TRANSFER=200k RCLONE_CUTOFF_MODE=hard RCLONE_RETRIES=1\n";

struct Office {
    stage: TestStage,
    store: S3Store,
    temp: tempfile::TempDir,
}

fn text(path: &Path) -> String {
    path.to_string_lossy().into_owned()
}

impl Office {
    fn path(&self, name: &str) -> String {
        text(&self.temp.path().join(name))
    }

    async fn write(&self, from: &str, words: &str) -> Result<()> {
        let mut user = self.stage.logged_in(from, "desk", 1).await?;
        let to = json!({ "user": "bob" });
        let url = brought(&client(&self.stage, 1)?, &mut user, &content(600_000, words.len() as u64)).await?;
        send(&mut user, &to, &url, json!({})).await?;
        let body = json!({ "kind": "text", "text": words });
        let frame = json!({ "type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": body });
        ensure!(ask(&mut user, 1, frame).await?["type"] == "ack");
        Ok(())
    }

    /// Returns the exit code.
    async fn back_up(&self, variables: &str) -> Result<Option<i32>> {
        let program = self.path("copy");
        let remote = self.store.for_rclone()?;
        fs::write(
            &program,
            format!("#!/bin/sh\n{remote}{variables}BACKUP_REMOTE=store:my-bucket exec {SCRIPT} \"$@\"\n"),
        )?;
        fs::set_permissions(&program, fs::Permissions::from_mode(0o700))?;
        let places = ["--key", &self.path("key"), "--to", &self.path("backups"), "--copy-with", &program];
        let ended =
            campanile(&[&["backup", "run", "--config", &self.stage.config_file(1)], &places[..]].concat()).await?;
        ensure!(ended.code == Some(0) || !variables.is_empty(), "{ended:?}");
        Ok(ended.code)
    }

    /// Returns the directory with the slots.
    fn download(&self, name: &str) -> Result<PathBuf> {
        let dir = self.temp.path().join(name);
        fs::create_dir(&dir)?;
        let script = self.store.for_rclone()? + &manual_block(PAGE, "rclone copy")?.replace("offsite:", "store:");
        output(Command::new("sh").args(["-ec", &script]).current_dir(&dir))?;
        Ok(dir.join("fetched").join(&self.stage.cluster.config(1)?.cluster.id))
    }

    /// Returns all that Bob reads in a cluster that is restored from this backup.
    async fn restored(&self, backup: &Path) -> Result<String> {
        let temp = tempfile::tempdir()?;
        let to = temp.path().join("restored");
        let place = ["--to", &text(&to), "--nodes", "1", "--port", &LocalCluster::free_port(1)?.to_string()];
        done(&[&["backup", "restore", &text(backup), "--key", &self.path("key")], &place[..]].concat()).await?;
        fs::write(to.join("apps/main.key"), self.stage.cluster.app_key_pem())?;
        let stage = TestStage::of(LocalCluster::open(&to)?, temp).await?;
        let mut bob = stage.logged_in("bob", "desk", 1).await?;
        let mut read = String::new();
        for conversation in ["p:alice:bob", "p:bob:eve"] {
            read += &ask(&mut bob, 1, json!({ "type": "history", "conversation": conversation })).await?.to_string();
        }
        Ok(read)
    }

    async fn erase(&self, user: &str) -> Result<()> {
        let config = self.stage.config_file(1);
        done(&["app", "set", "main", "--cooling-off", "0", "--config", &config]).await?;
        done(&["user", "erase", user, "--yes", "--config", &config]).await?;
        until("the keys are destroyed", async || {
            let erasure: Value = done(&["user", "erased", user, "--json", "--config", &config]).await?.parse()?;
            Ok(erasure["stage"] == "erased")
        })
        .await
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_bucket_has_the_last_finished_copy_and_no_key_of_an_erased_user() -> Result<()> {
    let office = Office { stage: TestStage::start(1, 2).await?, store: S3Store::start()?, temp: tempfile::tempdir()? };
    done(&["backup", "key", "new", &office.path("key")]).await?;
    fs::create_dir(office.path("backups"))?;
    drop(office.stage.logged_in("bob", "desk", 1).await?);
    office.write("eve", "of Eve").await?;
    office.back_up("").await?;
    office.write("alice", "the second").await?;
    office.back_up("").await?;

    for words in ["never copied", "never copied either"] {
        office.write("alice", words).await?;
        ensure!(office.back_up(HALFWAY).await? == Some(1));
    }
    // Without the bucket's own note, a wrong note on this disk would spoil the only whole slot.
    let cluster = &office.stage.cluster.config(1)?.cluster.id;
    fs::write(office.path(&format!("backups/{cluster}.slot")), "a\n")?;
    ensure!(office.back_up(HALFWAY).await? == Some(1));
    let read = office.restored(&office.download("after failures")?).await?;
    ensure!(read.contains("of Eve") && read.contains("the second") && !read.contains("never copied"), "{read}");

    office.erase("eve").await?;
    office.back_up("").await?;
    let slots = office.download("after the erasure")?;
    for (slot, last) in [("a", "never copied either"), ("b", "the second")] {
        // Alone, because a restore also looks at the keys beside a backup.
        let alone = tempfile::tempdir()?;
        fs::rename(slots.join(slot), alone.path().join(slot))?;
        let read = office.restored(alone.path()).await?;
        ensure!(read.contains(last) && !read.contains("of Eve"), "slot {slot}: {read}");
    }
    Ok(())
}
