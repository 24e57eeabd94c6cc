//! `campanile-bench years` at a small size: a real node serves the history that was written into its directory.

use anyhow::{Result, ensure};
use bench::progress::Progress;
use bench::years::{self, YearsOptions, YearsStep, YearsValue};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_filled_node_serves_its_history_and_a_second_run_goes_on_with_it() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let mut options = YearsOptions {
        sizes: vec![2_000],
        steps: vec![YearsStep::Backup, YearsStep::Restore],
        dir: Some(dir.path().to_owned()),
        users: 20,
        shards: 2,
        level: chat::level::NEWEST,
        through_sled: 1_000,
        timeout: tests::DEADLINE,
    };
    let table = years::run(&options, Progress::Silent).await?;
    ensure!(table.exit_code() == 0 && table.figures.iter().any(|figure| figure.name == "restore"), "{table}");

    // The second backup has added 1 %, and the reader has a tenth of all messages.
    options.steps = vec![YearsStep::Search];
    let table = years::run(&options, Progress::Silent).await?;
    ensure!(table.exit_code() == 0 && table.figures[0].value == YearsValue::Count(202), "{table}");
    Ok(())
}
