//! `campanile-bench capacity`: the highest rate that holds the objectives.

use std::time::Duration;

use clap::Args;
use serde_json::json;

use super::args;
use super::common::CommonArgs;
use super::groups::GroupsArgs;
use super::outcome::{BenchFailure, print};
use crate::capacity::{Bounds, Capacity, CapacitySearch, CapacityStep};
use crate::engine::{Load, Loop};
use crate::interrupt;
use crate::progress::Progress;
use crate::run::subject::SystemUnderTest;
use crate::slo;
use crate::summary::Summary;

/// A rate holds only if this share of it is acked.
const KEPT: f64 = 0.98;

#[derive(Args)]
pub(super) struct CapacityArgs {
    #[command(flatten)]
    groups: GroupsArgs,
    /// Messages per second to try first. `--lowest` and `--highest` limit the search.
    #[arg(long, value_name = "PER_SECOND", default_value = "1000", value_parser = args::rate)]
    first: f64,
    #[arg(long, value_name = "PER_SECOND", default_value = "50", value_parser = args::rate)]
    lowest: f64,
    #[arg(long, value_name = "PER_SECOND", default_value = "200000", value_parser = args::rate)]
    highest: f64,
    /// The search ends when the passing and failing rates are this close: 0.05 is 5 %.
    #[arg(long, value_name = "SHARE", default_value_t = 0.05)]
    tolerance: f64,
    /// Maximum number of probes.
    #[arg(long, value_name = "COUNT", default_value_t = 30)]
    probes: u32,
    /// Measured time of each probe.
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = args::duration)]
    duration: Duration,
    /// Time that each probe runs before it is measured.
    #[arg(long, value_name = "TIME", default_value = "1s", value_parser = args::duration)]
    warmup: Duration,
    /// Bytes of a message's text.
    #[arg(long, value_name = "BYTES", default_value_t = 200, value_parser = args::payload)]
    payload: usize,
    #[command(flatten)]
    common: CommonArgs,
}

impl CapacityArgs {
    pub(super) fn run(self) -> Result<u8, BenchFailure> {
        if self.common.load.slo.is_empty() {
            return Err(anyhow::anyhow!("capacity: name the objectives, such as --slo 'ack_p99<50ms'").into());
        }
        if !self.common.beside.is_empty() {
            return Err(anyhow::anyhow!("capacity tests one system at a time: remove --beside").into());
        }
        let bounds = Bounds {
            first: self.first,
            lowest: self.lowest,
            highest: self.highest,
            tolerance: self.tolerance,
            probes_max: self.probes,
        };
        let mut search = CapacitySearch::new(bounds).map_err(anyhow::Error::from)?;
        let users = self.groups.shape()?.users;
        self.common.listen_for_interrupt()?;
        let mut found = None;
        let mut highest_held: Option<f64> = None;
        // The best probe, or the one that has ended the search.
        let mut shown = None;
        let ended = self.common.with_subject(users, |subject, progress| {
            loop {
                let rate = match search.next() {
                    CapacityStep::Done(capacity) => {
                        found = Some(capacity);
                        return Ok(());
                    }
                    CapacityStep::Probe(rate) => rate,
                };
                let summary = self.probe(subject, rate, progress)?;
                if interrupt::has_come() && summary.checks.broken() == 0 {
                    shown.get_or_insert(summary);
                    return Ok(());
                }
                // No rate makes up for a broken promise or a lost node.
                if summary.checks.broken() > 0 || !summary.checks.not_run.is_empty() {
                    shown = Some(summary);
                    return Ok(());
                }
                let held = self.held(&summary, rate);
                search.record(rate, held);
                progress.print_line(&format!("{rate:>10.0} /s {}", if held { "held" } else { "missed" }));
                if held && highest_held.is_none_or(|highest| rate >= highest) {
                    highest_held = Some(rate);
                    shown = Some(summary);
                }
            }
        });
        let code = match shown {
            Some(summary) => self.common.output(Some(summary), ended, &self.common.load.slo),
            None => {
                ended?;
                Ok(1)
            }
        };
        let Some(found) = found else {
            let held = highest_held.map_or("no rate".to_owned(), |rate| format!("{rate:.0} /s"));
            print(&format!("capacity      unknown: the search ended early; {held} held until then"));
            return code;
        };
        print_found(&found);
        code.map(|code| code.max(u8::from(found.rate.is_none())))
    }

    fn probe(&self, subject: &mut SystemUnderTest, rate: f64, progress: Progress) -> Result<Summary, BenchFailure> {
        let parameters = self.groups.parameters().into_iter().chain([("rate", json!(rate))]);
        let parameters = parameters.map(|(name, value)| (name.to_owned(), value)).collect();
        let pace = Loop::Open { per_second: rate };
        let load = Load::steady(Some(pace), self.warmup, self.duration, Duration::from_secs(30));
        let plan = self.common.plan_of("capacity", parameters, self.groups.shape()?, load, self.payload);
        let mut summary = self.common.run_once(subject, &plan, None, progress)?;
        slo::judge_all(&self.common.load.slo, &mut summary);
        Ok(summary)
    }

    fn held(&self, summary: &Summary, rate: f64) -> bool {
        summary.exit_code == 0 && summary.rates.acked_per_s >= rate * KEPT
    }
}

fn print_found(found: &Capacity) {
    let Some(rate) = found.rate else { return print(&"capacity      none: not even the lowest rate holds") };
    let above = found.missed_at.map_or_else(String::new, |missed| format!(", {missed:.0} /s does not"));
    let sure = if found.confirmed { "held twice" } else { "held once" };
    print(&format!("capacity      {rate:.0} messages a second ({sure}{above}; {:?})", found.ended));
}
