//! Files are checked by a real ClamAV, whose database has one signature.

use std::io::{Cursor, Write};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::Stdio;

use anyhow::{Result, ensure};
use node_base::clamd::test_file;
use serde_json::{Value, json};
use tests::attachments::{ask, brought, client, content, message, place};
use tests::cli::{campanile, done};
use tests::rules::fired;
use tests::{TestStage, until};
use tokio::process::{Child, Command};
use uuid::Uuid;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

const MIB: usize = 1 << 20;

async fn start_clamd(dir: &Path, settings: &str) -> Result<Child> {
    let socket = dir.join("clamd.sock");
    std::fs::write(dir.join("test.ndb"), format!("Test.Marker:0:*:{}\n", storage::hex(&test_file())))?;
    let places = format!("Foreground yes\nDatabaseDirectory {}\nLocalSocket {}\n", dir.display(), socket.display());
    std::fs::write(dir.join("clamd.conf"), places + settings)?;
    let mut clamd = Command::new("/usr/sbin/clamd");
    let clamd = clamd.arg("-c").arg(dir.join("clamd.conf")).stdout(Stdio::null()).kill_on_drop(true).spawn()?;
    until("clamd listens", async || Ok(UnixStream::connect(&socket).is_ok())).await?;
    Ok(clamd)
}

fn zipped(bytes: &[u8]) -> Result<Vec<u8>> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    zip.start_file("letter.txt", SimpleFileOptions::default())?;
    zip.write_all(bytes)?;
    Ok(zip.finish()?.into_inner())
}

async fn doctor_says(stage: &TestStage, words: &str) -> Result<()> {
    let report = campanile(&["doctor", "--config", &stage.config_file(1)]).await?.out;
    ensure!(report.contains(words), "{report}");
    Ok(())
}

fn is_refused(answer: &Value, words: &str) -> Result<()> {
    ensure!(answer["name"] == "message_refused" && answer["message"].to_string().contains(words), "{answer}");
    Ok(())
}

#[tokio::test]
async fn only_files_that_were_scanned_whole_and_are_clean_are_sent() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let limits = "StreamMaxLength 2M\nMaxFileSize 2M\nMaxScanSize 2M\nAlertExceedsMax yes\nAlertEncrypted yes\n";
    let mut clamd = start_clamd(dir.path(), limits).await?;
    let settings = format!("\n[scan]\nclamd = {:?}\nmax_size = \"1 MiB\"\n", dir.path().join("clamd.sock"));
    let stage = TestStage::configured(3, 1, &settings).await?;
    doctor_says(&stage, "clamd detects the test virus").await?;
    stage.logged_in("ann", "phone", 1).await?;
    let mut eve = stage.logged_in("eve", "phone", 1).await?;
    let files = client(&stage, 1)?;
    let to = json!({"user": "ann"});
    let marked = [content(300_000, 1), test_file()].concat();
    let beyond_the_limit = zipped(&[vec![0; 3 * MIB], test_file()].concat())?;
    for (file, words) in
        [(marked.clone(), "has a virus"), (zipped(&marked)?, "has a virus"), (beyond_the_limit, "cannot be checked")]
    {
        let url = brought(&files, &mut eve, &file).await?;
        is_refused(&ask(&mut eve, 1, message(&to, &url)).await?, words)?;
    }
    ensure!(ask(&mut eve, 1, json!({"type": "upload", "size": MIB + 1})).await?["name"] == "file_too_large");
    let url = place(&mut eve, marked.len()).await?;
    let offset = files.patch(&url, 0, &marked[..marked.len() - 30]).await?.offset()?;
    client(&stage, 2)?.patch(&url, offset, &marked).await?;
    is_refused(&ask(&mut eve, 1, message(&to, &url)).await?, "has a virus")?;
    until("the rule fires on the node that has scanned", async || {
        let rules = [fired(&stage, 1).await?, fired(&stage, 2).await?, fired(&stage, 3).await?];
        Ok(rules.iter().any(|fired| fired.contains("B06")))
    })
    .await?;
    let config = stage.config_file(1);
    let search = ["audit", "search", "--all-nodes", "--user", "eve", "--config", &config];
    until("the finding is on record", async || Ok(done(&search).await?.contains("file.virus"))).await?;

    clamd.kill().await?;
    let clean = message(&to, &brought(&files, &mut eve, &content(MIB, 3)).await?);
    ensure!(ask(&mut eve, 1, clean.clone()).await?["name"] == "unavailable");
    let text =
        json!({"type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": {"kind": "text", "text": "Hello"}});
    ensure!(ask(&mut eve, 1, text).await?["seq"] == 1);
    doctor_says(&stage, "no file can be sent").await?;
    for forgotten in ["AlertExceedsMax yes", "AlertEncrypted yes"] {
        let mut careless = start_clamd(dir.path(), &limits.replace(forgotten, "")).await?;
        ensure!(ask(&mut eve, 1, clean.clone()).await?["name"] == "unavailable");
        doctor_says(&stage, forgotten).await?;
        careless.kill().await?;
    }
    let _clamd = start_clamd(dir.path(), limits).await?;
    ensure!(ask(&mut eve, 1, clean).await?["seq"] == 2);
    Ok(())
}
