//! `campanile-bench years`.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::anyhow;
use chat::level;
use clap::{Args, value_parser};

use super::args;
use super::outcome::{BenchFailure, print};
use crate::progress::Progress;
use crate::years::{self, YearsOptions, YearsStep};

#[derive(Args)]
pub(super) struct YearsArgs {
    /// Sizes to measure, in ascending order, such as 500k,1m,10m.
    #[arg(long, value_name = "COUNTS", default_value = "1m,10m", value_delimiter = ',', value_parser = count)]
    messages: Vec<u64>,
    /// Run only these steps.
    #[arg(long, value_name = "STEPS", value_enum, value_delimiter = ',')]
    only: Vec<YearsStep>,
    /// Leave out these steps.
    #[arg(long, value_name = "STEPS", value_enum, value_delimiter = ',')]
    skip: Vec<YearsStep>,
    /// Keep the data in this directory. A later run goes on from there, with the same users, shards and level.
    #[arg(long)]
    dir: Option<PathBuf>,
    /// Users who stay. There are as many private conversations, and half as many groups.
    #[arg(long, value_name = "COUNT", default_value_t = 2_000, value_parser = value_parser!(u16).range(10..))]
    users: u16,
    /// Shards of the cluster.
    #[arg(long, default_value_t = chat::limits::SHARDS_DEFAULT, value_parser = value_parser!(u16).range(1..=1024))]
    shards: u16,
    /// The cluster's feature level, which the program in CAMPANILE_BIN must support.
    #[arg(long, default_value_t = level::NEWEST, value_parser = value_parser!(u16).range(i64::from(level::SERVED)..=i64::from(level::NEWEST)))]
    level: u16,
    /// The newest messages of each fill that pass through sled, as on a node. Older ones go straight into segments.
    #[arg(long, value_name = "COUNT", default_value = "1m", value_parser = count)]
    through_sled: u64,
    /// The time after which a step fails.
    #[arg(long, default_value = "30m", value_parser = args::duration)]
    timeout: Duration,
    /// Print JSON instead of the table.
    #[arg(long)]
    json: bool,
}

impl YearsArgs {
    pub(super) fn run(&self) -> Result<u8, BenchFailure> {
        if !self.messages.is_sorted() || self.messages.iter().any(|size| *size < u64::from(self.users)) {
            return Err(anyhow!("--messages must be in ascending order, and at least as many as --users").into());
        }
        let mut steps = YearsStep::all();
        steps.retain(|step| (self.only.is_empty() || self.only.contains(step)) && !self.skip.contains(step));
        let options = YearsOptions {
            sizes: self.messages.clone(),
            steps,
            dir: self.dir.clone(),
            users: self.users.into(),
            shards: self.shards,
            level: self.level,
            through_sled: self.through_sled,
            timeout: self.timeout,
        };
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(anyhow::Error::from)?;
        let table = runtime.block_on(years::run(&options, Progress::Lines));
        let table = table.map_err(|error| BenchFailure { code: 3, error })?;
        if self.json {
            print(&serde_json::json!(table))
        } else {
            print(&table)
        }
        Ok(table.exit_code())
    }
}

fn count(text: &str) -> Result<u64, String> {
    let units = [('k', 1_000), ('m', 1_000_000)];
    let with_unit = units.into_iter().find_map(|(unit, factor)| Some((text.strip_suffix(unit)?, factor)));
    let (digits, factor) = with_unit.unwrap_or((text, 1_u64));
    let number: u32 = digits.parse().map_err(|_| "expected a number such as 5000, 500k or 10m".to_owned())?;
    Ok(u64::from(number) * factor)
}
