//! The manual's commands run as they are written, with bash, curl, jq, age and OpenSSL.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use node_control::local::{LocalCluster, find_binary};
use tests::manual::{STORY, check_note, guides, shell_blocks};
use tests::outside::HookReceiver;
use tests::scale;
use tidy::{read, workspace};

/// Writes the blocks without a note as `PAGE/NUMBER.sh`, and returns where each file is from.
fn write_blocks(dir: &Path) -> Result<BTreeMap<String, String>> {
    let mut places = BTreeMap::new();
    for page in guides() {
        let name = page.trim_start_matches("docs/").trim_end_matches(".md");
        let blocks = shell_blocks(&page, &read(&page));
        for (index, block) in blocks.iter().filter(|block| block.note.is_none()).enumerate() {
            let place = format!("{page}:{}", block.line);
            check_note(block).with_context(|| place.clone())?;
            let file = format!("{name}/{:02}.sh", index + 1);
            fs::create_dir_all(dir.join(name))?;
            fs::write(dir.join(&file), &block.commands)?;
            places.insert(file, place);
        }
    }
    Ok(places)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reader_follows_the_manual_with_one_node() -> Result<()> {
    let blocks = tempfile::tempdir()?;
    let places = write_blocks(blocks.path())?;
    let receiver = HookReceiver::plain(0).await?;
    let dir = tempfile::tempdir()?;
    let output = dir.path().join("story.log");
    let log = File::create(&output)?;

    let mut story = Command::new("bash");
    story.arg(workspace().join(STORY)).current_dir(dir.path());
    story.env("PROGRAM", find_binary().context("cargo build -p campanile")?).env("BLOCKS", blocks.path());
    story.env("PORT", LocalCluster::free_port(1)?.to_string()).env("RECEIVER", receiver.port.to_string());
    // Each command is a process of its own, and all of them together take 40 seconds of CPU.
    let is_whole = scale() > 1;
    story.env("WHOLE", if is_whole { "1" } else { "0" });
    story.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
    let status = tokio::task::spawn_blocking(move || story.status()).await??;

    let printed = fs::read_to_string(&output)?;
    let last_block = printed.rsplit("\n== ").next().unwrap_or_default();
    ensure!(status.success(), "{last_block}");
    let left: Vec<_> = places.iter().filter(|(file, _)| blocks.path().join(file).exists()).map(|(_, at)| at).collect();
    ensure!(left.is_empty() || !is_whole, "{STORY} does not follow these blocks: {left:?}");
    ensure!(printed.contains("Your order is on its way"), "the backend's message is not in bob's history");
    ensure!(!receiver.calls().is_empty(), "no webhook was called");
    Ok(())
}
