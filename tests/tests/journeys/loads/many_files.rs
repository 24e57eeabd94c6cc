//! A node with very many small files. Another node goes, loses some of its files, and comes back: all lost copies are there soon, and nothing
//! else is copied.

use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::time::{Duration, SystemTime};

use anyhow::{Result, ensure};
use chat::files::{FileFacts, NamedBy};
use chat::ids::{ClientMsgId, ConversationId};
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use storage::files::{FileSealer, FileStore, WholeFile};
use tests::figures::{Meter, figure};
use tests::{DEADLINE, TestStage, app, scale, sized, until, user};
use uuid::Uuid;

/// Directories of a node's files.
const DIRECTORIES: usize = 256;
/// Directories that are lost.
const LOST: usize = 16;
/// In each interval a node checks 8 of its directories.
const CHECKED: u32 = 8;

/// A file of a message that is about to be sent, so that the nodes keep it.
fn small_file(batch: u8) -> Result<WholeFile> {
    let mut id = Uuid::new_v4().into_bytes();
    id[15] = batch;
    let file = Uuid::from_bytes(id);
    let now_ms = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH)?.as_millis() as u64;
    let conversation = ConversationId::private(user("alice"), user("bob"));
    let name = NamedBy { conversation, author: user("alice"), message: ClientMsgId(file), at_ms: now_ms };
    let content = file.as_bytes();
    let facts = FileFacts {
        app: app(),
        owner: user("alice"),
        size: content.len() as u64,
        made_ms: now_ms,
        is_whole: true,
        in_bucket: false,
        named_by: vec![name],
    };
    let part = FileSealer::new(file, &FileSealer::random_key()).seal(0, content);
    Ok(WholeFile { file, facts, part: Some(part) })
}

/// Fills the first node, and gives the second one the same files as links, which takes less time and space.
fn fill(cluster: &LocalCluster, files: usize) -> Result<()> {
    let first = cluster.config(1)?;
    let second = cluster.config(2)?.node.data_dir.join("files");
    let store = FileStore::open(&first.node.data_dir, &first.load_keys()?.cluster)?;
    DirBuilder::new().mode(0o700).create(&second)?;
    let fill_batch = |batch: u8| {
        let whole = (0..files / DIRECTORIES).map(|_| small_file(batch)).collect::<Result<Vec<_>>>()?;
        ensure!(store.add_whole(batch, &whole)? == whole.len(), "some files are not new");
        let name = format!("{batch:02x}");
        DirBuilder::new().mode(0o700).create(second.join(&name))?;
        for entry in fs::read_dir(first.node.data_dir.join("files").join(&name))? {
            let entry = entry?;
            fs::hard_link(entry.path(), second.join(&name).join(entry.file_name()))?;
        }
        Ok(())
    };
    std::thread::scope(|scope| {
        let halves = [0..=127u8, 128..=255].map(|mut half| scope.spawn(move || half.try_for_each(fill_batch)));
        halves.into_iter().try_for_each(|half| half.join().map_err(|_| anyhow::anyhow!("a thread ended"))?)
    })
}

/// Waits until both nodes know that every file has its copies.
async fn all_copied(stage: &TestStage, files: usize) -> Result<()> {
    until("all files have their copies", async || {
        for node in stage.cluster.nodes() {
            let known: Value = stage.cluster.admin(node)?.get("/v1/files").await?;
            if known["known"] != true || known["silent"] != json!([]) || known["lacking"] != 0 {
                return Ok(false);
            }
            ensure!(known["files"] == files, "{known}");
        }
        Ok(true)
    })
    .await
}

fn lose(files: &Path) -> Result<()> {
    (0..LOST).try_for_each(|batch| Ok(fs::remove_dir_all(files.join(format!("{batch:02x}")))?))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lost_copies_come_back_among_very_many_files() -> Result<()> {
    let files = sized(8, 3_907) * DIRECTORIES;
    let every = Duration::from_secs(if scale() == 1 { 1 } else { 30 });
    let dir = tempfile::tempdir()?;
    let cluster = LocalCluster::init(&dir.path().join("cluster"), 2, 2, 0)?;
    for node in cluster.nodes() {
        let config = cluster.dir().join(format!("node-{node}/campanile.toml"));
        let often = format!("\n[retention]\nsweep_every = \"{}s\"\n", every.as_secs());
        fs::write(&config, fs::read_to_string(&config)? + &often)?;
    }
    fill(&cluster, files)?;
    let mut stage = TestStage::of(cluster, dir).await?;
    let start = Meter::start(&stage)?;
    all_copied(&stage, files).await?;
    let start = start.spent()?;

    let quiet = Meter::start(&stage)?;
    tokio::time::sleep(every).await;
    let quiet = quiet.spent()?;

    ensure!(stage.cluster.stop(2, DEADLINE).await?);
    lose(&stage.cluster.config(2)?.node.data_dir.join("files"))?;
    stage.cluster.start(2)?;
    stage.cluster.wait_ready(2, DEADLINE).await?;
    let back = Meter::start(&stage)?;
    all_copied(&stage, files).await?;
    let back = back.spent()?;
    let status = stage.cluster.admin(2)?.status().await?;
    ensure!(status.files.files == files as u64, "{:?}", status.files);

    let lost = files / DIRECTORIES * LOST;
    let rounds = DIRECTORIES as u32 / CHECKED;
    let checked = quiet.cpu * rounds;
    let name = |what: &str| format!("{files} files on each of two nodes: {what}");
    figure(name("all compared after a start"), format!("{:.1?}, {:.1?} of CPU", start.time, start.cpu))?;
    let share = 100.0 * checked.as_secs_f64() / (60.0 * f64::from(rounds));
    figure(
        name("CPU of the checks while nothing changes"),
        format!("{checked:.0?} each half hour: {share:.1} % of a core"),
    )?;
    let each = back.cpu / lost.max(1) as u32;
    figure(
        name(&format!("a node comes back without {lost} of them, until all copies are there")),
        format!("{:.1?}, {:.1?} of CPU, {each:.0?} for each lost copy", back.time, back.cpu),
    )
}
