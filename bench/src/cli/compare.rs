//! `campanile-bench compare` and `report`: read the results of earlier runs.

use std::path::PathBuf;

use anyhow::Context;
use clap::Args;

use super::outcome::{BenchFailure, print};
use crate::compare::compare;
use crate::report::{terminal, write_all};
use crate::summary::Summary;

#[derive(Args)]
pub(super) struct Compare {
    /// A summary.json, or the directory of a run.
    first: PathBuf,
    /// The one to compare with it.
    second: PathBuf,
    /// Compare different workloads anyway.
    #[arg(long)]
    force: bool,
    /// Also write the comparison to this file, as a page with both latency curves.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Exit with 1 if a figure got worse by more than the noise.
    #[arg(long)]
    fail_on_worse: bool,
}

#[derive(Args)]
pub(super) struct CompareArgs {
    /// A summary.json, or the directory of a run.
    summary: PathBuf,
    /// Write all files of a report to this directory: summary.json, report.html, timeline.csv, *.hdr.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

impl Compare {
    pub(super) fn run(&self) -> Result<u8, BenchFailure> {
        let read = |path: &PathBuf| Summary::read(path).map_err(anyhow::Error::from);
        let first = read(&self.first)?;
        let second = read(&self.second)?;
        let comparison = compare(&first, &second, self.force).map_err(anyhow::Error::from)?;
        print(&comparison.text());
        if let Some(path) = &self.html {
            std::fs::write(path, comparison.html()).with_context(|| format!("cannot write {}", path.display()))?;
        }
        Ok(u8::from(self.fail_on_worse && comparison.worse() > 0))
    }
}

impl CompareArgs {
    /// Returns 0 if the summary can be read, whatever the exit code of that run.
    pub(super) fn run(&self) -> Result<u8, BenchFailure> {
        let summary = Summary::read(&self.summary).map_err(anyhow::Error::from)?;
        print(&terminal::text(&summary));
        if let Some(dir) = &self.out {
            write_all(dir, &summary).map_err(anyhow::Error::from)?;
        }
        Ok(0)
    }
}
