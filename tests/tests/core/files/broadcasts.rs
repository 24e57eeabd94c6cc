//! One picture goes to everybody, each in a chat of their own. A message stores one reference to the file on each of its nodes, however
//! many there are already.

use std::fs::{self, Metadata};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use chat::ids::NodeId;
use serde_json::{Value, json};
use tests::attachments::{acks_of, address, brought, client, content, fetched, file_of, message};
use tests::figures::{Meter, figure};
use tests::http::HttpBackend;
use tests::{TestStage, sized};

const NODES: [NodeId; 2] = [1, 2];

/// A node's references to the only file: the first ones are in its metadata, all others in a list.
struct References {
    metadata: Metadata,
    list: Metadata,
}

fn references(stage: &TestStage, node: NodeId) -> Result<References> {
    let dir = stage.cluster.config(node)?.node.data_dir.join("files");
    let mut found: Vec<PathBuf> = Vec::new();
    for batch in fs::read_dir(dir)? {
        found.extend(fs::read_dir(batch?.path())?.flatten().map(|entry| entry.path()));
    }
    let of = |end: &str| {
        let path = found.iter().find(|path| path.extension().is_some_and(|extension| extension == end));
        Ok::<_, anyhow::Error>(fs::metadata(path.with_context(|| format!("no {end} on node {node}"))?)?)
    };
    Ok(References { metadata: of("about")?, list: of("names")? })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_broadcast_writes_one_reference_for_each_message() -> Result<()> {
    let chats = sized(400, 10_000);
    let stage = TestStage::start(2, 4).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let names: Vec<String> = (0..chats).map(|number| format!("reader{number}")).collect();
    for some in names.chunks(100) {
        let users: Vec<Value> = some.iter().map(|name| json!({ "user": name })).collect();
        backend.done("POST", "/v1/users/import", Some(json!({ "users": users }))).await?;
    }
    let files = client(&stage, 1)?;
    let mut alice = stage.logged_in("alice", "desk", 1).await?;
    let picture = content(50_000, 3);
    let url = brought(&files, &mut alice, &picture).await?;

    let mut parts = Vec::new();
    for part in names.chunks(chats / 4) {
        let meter = Meter::start(&stage)?;
        let messages = part.iter().map(|name| message(&json!({ "user": name }), &url)).collect();
        acks_of(&mut alice, messages).await?;
        parts.push((meter.spent()?, NODES.map(|node| references(&stage, node))));
    }
    let [(first, _), (_, after_half), .., (last, at_end)] = &parts[..] else { anyhow::bail!("four parts") };
    let mut written = 0;
    for (half, end) in after_half.iter().zip(at_end) {
        let (Ok(half), Ok(end)) = (half, end) else { anyhow::bail!("a node lacks the references") };
        // A file that is written anew has another inode.
        ensure!(half.metadata.ino() == end.metadata.ino() && half.list.ino() == end.list.ino(), "written anew");
        let grown = end.list.len() - half.list.len();
        written = grown / (chats as u64 / 2);
        ensure!((100..200).contains(&written), "{grown} bytes for {} messages", chats / 2);
    }

    let mut reader = stage.logged_in(&names[chats - 1], "phone", 2).await?;
    let talk = format!("p:alice:{}", names[chats - 1]);
    let file = file_of(&mut reader, &talk, 1).await?;
    let address = address(&mut reader, &talk, 1, &file).await?;
    ensure!(fetched(&stage, 2, &address).await?.body == picture);

    let each = chats as u32 / 4;
    let name = |what| format!("One file to {chats} chats: {what}");
    figure(name("each of the first quarter"), format!("{:.2?}, {:.2?} of CPU", first.time / each, first.cpu / each))?;
    figure(name("each of the last quarter"), format!("{:.2?}, {:.2?} of CPU", last.time / each, last.cpu / each))?;
    figure(name("references written for a message, on each of two nodes"), format!("1 ({written} bytes)"))
}
