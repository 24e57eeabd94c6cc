//! An incident's evidence package, made by three nodes and checked without any: it holds, and a bit that is changed in any of its files
//! is found.

use std::collections::BTreeMap;
use std::io::{Read, Write};

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, ConnectError};
use chat::incident::{Category, Level};
use chat::wire::Credentials;
use flate2::{Compression, GzBuilder};
use node_control::incidents::NewIncident;
use tests::cli::{done, refused};
use tests::{TestStage, sample, until};
use uuid::Uuid;

type Files = Vec<(String, Vec<u8>)>;

fn unpack(package: &[u8]) -> Result<Files> {
    let mut tar = tar::Archive::new(flate2::read::GzDecoder::new(package));
    let mut files = Vec::new();
    for entry in tar.entries()? {
        let mut entry = entry?;
        let mut bytes = Vec::new();
        entry.read_to_end(&mut bytes)?;
        files.push((entry.path()?.display().to_string(), bytes));
    }
    Ok(files)
}

/// As the product packs.
fn pack(files: &Files) -> Result<Vec<u8>> {
    let mut tar = tar::Builder::new(GzBuilder::new().write(Vec::new(), Compression::default()));
    for (name, bytes) in files {
        let mut header = tar::Header::new_ustar();
        header.set_size(bytes.len() as u64);
        header.set_mode(0o600);
        tar.append_data(&mut header, name, &bytes[..])?;
    }
    Ok(tar.into_inner()?.finish()?)
}

/// Tries passwords of alice on every node, so that every node's logs have records of it.
async fn attack(stage: &TestStage) -> Result<()> {
    for node in 1..=3 {
        let mut options = stage.options("alice", &[node])?;
        let app = tests::app();
        let user = tests::user("alice");
        let password = "wrong password".to_owned();
        options.auth = Credentials::Password { app, user, password }.into();
        let refused = Client::connect(options).await.err().context("a wrong password is refused")?;
        ensure!(matches!(refused, ConnectError::Refused(_)), "{refused}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_package_holds_offline_and_every_file_that_is_changed_by_a_bit_is_named() -> Result<()> {
    let stage = TestStage::start(3, 1).await?;
    let (_alice, _events) = stage.connect("alice", &[2]).await?;
    attack(&stage).await?;
    let new = NewIncident {
        id: Uuid::now_v7(),
        category: Category::AbnormalBehaviour,
        level: Level::IV,
        reason: "alice called".to_owned(),
        app: Some("main".to_owned()),
        subjects: 1,
        users: vec!["alice".to_owned()],
        drill: false,
        playbook: None,
    };
    let admin = stage.cluster.admin(1)?;
    let incident = admin.call(&new).await?.incident.id;
    let dir = tempfile::tempdir()?;
    let whole = dir.path().join("incident.tar.gz");
    let changed = dir.path().join("changed.tar.gz");
    let mut package = Vec::new();
    // What is not signed yet is not in it: that takes a second.
    until("all nodes' logins are in the package", async || {
        package.clear();
        admin.evidence(incident, &[], &mut package).await?;
        let names: BTreeMap<String, Vec<u8>> = unpack(&package)?.into_iter().collect();
        Ok((1..=3).all(|node| names.contains_key(&format!("logs/node-{node}.login.ndjson"))))
    })
    .await?;
    std::fs::write(&whole, &package)?;
    let mut keys = String::new();
    for node in 1..=3 {
        let audit = stage.cluster.config(node)?.audit_dir();
        keys.push_str(&done(&["audit", "keys", &audit.display().to_string()]).await?);
    }
    let log_key = dir.path().join("nodes.keys");
    std::fs::write(&log_key, keys)?;
    let whole = whole.display().to_string();
    let log_key = log_key.display().to_string();
    let said = done(&["evidence", "verify", &whole, "--log-key", &log_key]).await?;
    println!("{said}{} bytes", package.len());
    ensure!(said.contains(&format!("incident {incident}")) && !said.contains("--log-key"), "{said}");

    let files = unpack(&package)?;
    ensure!(pack(&files)? == package, "it is packed in one way");
    let text = changed.display().to_string();
    for number in 0..files.len() {
        let (name, bytes) = &files[number];
        if bytes.is_empty() {
            continue;
        }
        let mut places = [0, bytes.len() / 2, bytes.len() - 1];
        places.rotate_left(number % 3);
        for place in sample(places, 3) {
            let mut other = files.clone();
            other[number].1[place] ^= 1;
            std::fs::File::create(&changed)?.write_all(&pack(&other)?)?;
            refused(&["evidence", "verify", &text], 1, name).await?;
        }
        let mut fewer = files.clone();
        fewer.remove(number);
        std::fs::File::create(&changed)?.write_all(&pack(&fewer)?)?;
        refused(&["evidence", "verify", &text], 1, name).await?;
    }
    Ok(())
}
