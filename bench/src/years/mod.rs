//! Measures what years of history cost. Fills one node to several sizes, and at each of them starts, backs up,
//! restores, compacts and searches it.

mod data;
mod fill;
mod options;
mod population;
mod requests;
mod running;
mod shard;
mod steps;
mod table;

use std::time::Duration;

use anyhow::{Context, Result};

use crate::progress::Progress;
use data::{CLUSTER, SCRATCH, YearsData};
pub use options::{YearsOptions, YearsStep};
pub use table::{YearsFigure, YearsTable, YearsValue};

/// One user is erased for this many messages.
const MESSAGES_PER_ERASURE: u64 = 500_000;

/// Runs the steps at each size. Failed steps are in the table. Blocks its thread while it fills.
pub async fn run(options: &YearsOptions, progress: Progress) -> Result<YearsTable> {
    let temporary = tempfile::Builder::new().prefix("campanile-bench-").tempdir()?;
    let dir = options.dir.as_deref().unwrap_or(temporary.path());
    let mut data = Box::pin(YearsData::open(dir, options, progress)).await?;
    let mut table = YearsTable { figures: Vec::new(), messages: 0, progress };
    // Of the sizes that an earlier run has reached, only the last one is still there.
    let first = options.sizes.iter().rposition(|size| *size <= data.filled.messages).unwrap_or(0);
    for size in &options.sizes[first..] {
        let before = data.filled.messages;
        table.messages = before.max(*size);
        if let Err(error) = data.fill(*size) {
            table.fail("fill", &error);
            break;
        }
        let erasures = (table.messages - before) / MESSAGES_PER_ERASURE;
        if let Err(error) = within(options.timeout, Box::pin(erase(&mut data, erasures as usize))).await {
            table.fail("erasures of the fill", &error);
        }
        data.remove(SCRATCH)?;
        std::fs::create_dir(data.dir.join(SCRATCH))?;
        for step in &options.steps {
            if let Err(error) = within(options.timeout, steps::run(*step, &mut data, &mut table)).await {
                table.fail(&format!("{step:?}").to_lowercase(), &error);
            }
        }
    }
    // The logs of the copies may explain a failure.
    if table.exit_code() == 0 {
        data.remove(SCRATCH)?;
    }
    Ok(table)
}

async fn within(limit: Duration, work: impl Future<Output = Result<()>>) -> Result<()> {
    tokio::time::timeout(limit, work).await.with_context(|| format!("not done within {limit:?}"))?
}

async fn erase(data: &mut YearsData, count: usize) -> Result<()> {
    if count == 0 {
        return Ok(());
    }
    let leavers = data.take_leavers(count)?;
    let mut node = data.start(CLUSTER).await?;
    node.erase(&leavers).await?;
    node.stop().await
}
