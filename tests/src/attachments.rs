//! Messages with files, as a client without the Rust client's help sends and reads them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use chat::ids::NodeId;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::TestStage;
use crate::files::{FileAnswer, FileClient};
use crate::raw::Raw;

/// Bytes that do not repeat soon.
pub fn content(bytes: usize, seed: u64) -> Vec<u8> {
    let mut state = seed | 1;
    // Eight bytes at a time: without optimisations, an iterator over single bytes takes seconds for a film.
    let mut content = Vec::with_capacity(bytes + 8);
    while content.len() < bytes {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        content.extend_from_slice(&state.to_le_bytes());
    }
    content.truncate(bytes);
    content
}

/// The answer to a request; what is pushed meanwhile is passed over.
pub async fn ask(raw: &mut Raw, id: u64, mut request: Value) -> Result<Value> {
    request["id"] = id.into();
    raw.text(request.to_string()).await?;
    loop {
        let frame = raw.frame().await?;
        if frame["re"] == id {
            return Ok(frame);
        }
    }
}

/// The answers to many requests, some of which are always under way.
pub async fn ask_all(raw: &mut Raw, requests: Vec<Value>) -> Result<Vec<Value>> {
    const AT_ONCE: usize = 50;
    const FIRST: u64 = 1_000;
    let mut answers = vec![Value::Null; requests.len()];
    let mut sent = 0;
    let mut answered = 0;
    while answered < requests.len() {
        while sent < requests.len() && sent < answered + AT_ONCE {
            let mut request = requests[sent].clone();
            request["id"] = (FIRST + sent as u64).into();
            raw.text(request.to_string()).await?;
            sent += 1;
        }
        let frame = raw.frame().await?;
        let number = frame["re"].as_u64().and_then(|number| usize::try_from(number.checked_sub(FIRST)?).ok());
        if let Some(answer) = number.and_then(|number| answers.get_mut(number)) {
            *answer = frame;
            answered += 1;
        }
    }
    Ok(answers)
}

/// The acks of many requests. As a client must, it repeats those that a busy node has answered with a retryable error.
pub async fn acks_of(raw: &mut Raw, requests: Vec<Value>) -> Result<Vec<Value>> {
    let mut acks = vec![Value::Null; requests.len()];
    let mut open: Vec<usize> = (0..requests.len()).collect();
    let mut last_progress = std::time::Instant::now();
    while !open.is_empty() {
        let answers = ask_all(raw, open.iter().map(|number| requests[*number].clone()).collect()).await?;
        for (number, answer) in open.iter().zip(answers) {
            ensure!(answer["type"] == "ack" || answer["retryable"] == true, "{answer}");
            acks[*number] = answer;
        }
        let asked = open.len();
        open.retain(|number| acks[*number]["type"] != "ack");
        if open.len() < asked {
            last_progress = std::time::Instant::now();
        }
        let wait_ms = |refusal: &&Value| refusal["retry_after_ms"].as_u64().unwrap_or(10);
        if let Some(refusal) = open.iter().map(|number| &acks[*number]).max_by_key(wait_ms) {
            let wait = std::time::Duration::from_millis(wait_ms(&refusal));
            ensure!(last_progress.elapsed() + wait < crate::DEADLINE, "a request is still refused: {refusal}");
            tokio::time::sleep(wait).await;
        }
    }
    Ok(acks)
}

pub fn client(stage: &TestStage, node: NodeId) -> Result<FileClient> {
    FileClient::new(&stage.cluster.client_url(node)?, stage.cluster.ca_pem())
}

/// Where a file of so many bytes may go.
pub async fn place(raw: &mut Raw, size: usize) -> Result<String> {
    let answer = ask(raw, 90, json!({ "type": "upload", "size": size })).await?;
    Ok(answer["url"].as_str().with_context(|| answer.to_string())?.to_owned())
}

pub async fn brought(files: &FileClient, raw: &mut Raw, content: &[u8]) -> Result<String> {
    let url = place(raw, content.len()).await?;
    let answer = files.patch(&url, 0, content).await?;
    ensure!(answer.status == 204 && answer.offset()? == content.len() as u64, "{answer:?}");
    Ok(url)
}

/// A message with a file.
pub fn message(to: &Value, url: &str) -> Value {
    let body = json!({ "kind": "file", "file": url, "name": "猫 \"1\".bin", "type": "application/zip" });
    json!({ "type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": body })
}

/// Sends a file, and resolves to the message's seq.
pub async fn send(raw: &mut Raw, to: &Value, url: &str, more: Value) -> Result<u64> {
    let mut frame = message(to, url);
    for (name, value) in more.as_object().into_iter().flatten() {
        frame[name] = value.clone();
    }
    let answer = ask(raw, 91, frame).await?;
    answer["seq"].as_u64().with_context(|| answer.to_string())
}

pub async fn file_of(raw: &mut Raw, conversation: &str, seq: u64) -> Result<String> {
    let history = json!({ "type": "history", "conversation": conversation, "after": seq - 1, "limit": 1 });
    let page = ask(raw, 92, history).await?;
    Ok(page["events"][0]["body"]["file"].as_str().with_context(|| page.to_string())?.to_owned())
}

pub async fn address(raw: &mut Raw, conversation: &str, seq: u64, file: &str) -> Result<Value> {
    ask(raw, 93, json!({ "type": "download", "conversation": conversation, "seq": seq, "file": file })).await
}

pub async fn fetched(stage: &TestStage, node: NodeId, address: &Value) -> Result<FileAnswer> {
    client(stage, node)?.ask("GET", address["url"].as_str().with_context(|| address.to_string())?, &[], b"").await
}

/// Files with bytes on the disk of a node.
pub fn on_disk(stage: &TestStage, node: NodeId) -> Result<BTreeSet<PathBuf>> {
    let mut found = BTreeSet::new();
    for batch in std::fs::read_dir(stage.cluster.config(node)?.node.data_dir.join("files"))? {
        for file in std::fs::read_dir(batch?.path())? {
            found.insert(PathBuf::from(file?.file_name()));
        }
    }
    Ok(found)
}

/// Bytes of sealed parts below a directory.
pub fn written(dir: &Path) -> u64 {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    entries
        .map(|entry| match entry.metadata() {
            Ok(found) if found.is_dir() => written(&entry.path()),
            Ok(found) if entry.path().extension().is_some_and(|end| end == "parts") => found.len(),
            _ => 0,
        })
        .sum()
}

/// Pieces of the sealed parts below a directory: finding one elsewhere means that the file is there.
pub fn pieces(dir: &Path) -> Result<Vec<Vec<u8>>> {
    let parts = all_files(dir)?.into_iter().filter(|path| path.extension().is_some_and(|end| end == "parts"));
    parts.map(|path| Ok(std::fs::read(path)?.get(1_000..1_032).context("a part")?.to_vec())).collect()
}

/// Files below a directory that have one of the pieces.
pub fn with_pieces(dir: &Path, pieces: &[Vec<u8>]) -> Result<Vec<PathBuf>> {
    let has = |path: &PathBuf| {
        // A file that went meanwhile has nothing.
        let bytes = std::fs::read(path).unwrap_or_default();
        pieces.iter().any(|piece| memchr::memmem::find(&bytes, piece).is_some())
    };
    Ok(all_files(dir)?.into_iter().filter(has).collect())
}

/// The files below a directory.
pub fn all_files(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut all = Vec::new();
    for entry in std::fs::read_dir(dir)?.flatten() {
        let path = entry.path();
        if path.is_dir() { all.extend(all_files(&path)?) } else { all.push(path) }
    }
    Ok(all)
}
