//! Memory and disk stay flat while retention deletes as much as people write.

use anyhow::{Context, Result};
use bench::progress::Progress;
use bench::soak::{self, Flat, SoakOptions};
use tests::sized;

/// `campanile-bench soak` is the same, longer: ten million messages.
#[tokio::test(flavor = "multi_thread")]
async fn what_is_stored_stays_flat_while_much_is_said() -> Result<()> {
    let options = SoakOptions {
        nodes: 3,
        shards: 2,
        groups: 3,
        messages: sized(6_000, 12_000) as u64,
        keep: 100,
        window: 32,
        text_bytes: 100,
        id_window_ms: 300_000,
        samples: 4,
    };
    let samples = soak::run(&options, Progress::Silent).await?;
    assert_eq!(samples.len(), 4);
    let flat = Flat::of(&samples, 3 * 100).context("there are samples")?;
    assert_eq!(flat, Flat { memory: true, disk: true, kept: true }, "{samples:?}");
    Ok(())
}
