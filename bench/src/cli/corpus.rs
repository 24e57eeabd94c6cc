//! `campanile-bench corpus`.

use std::collections::BTreeSet;
use std::sync::Arc;

use clap::Args;
use security::detect::Ruleset;

use super::outcome::{BenchFailure, print};
use crate::corpus::{self, Score};

#[derive(Args)]
pub(super) struct CorpusArgs {
    /// The first seed. Each seed generates a different week.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of seeds.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=1_000))]
    seeds: u64,
    /// Logins of benign users.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(1_000..=10_000_000))]
    logins: u64,
    /// A file of rules to use instead of the built-in ones.
    #[arg(long, value_name = "FILE")]
    rules: Option<std::path::PathBuf>,
    #[arg(long)]
    json: bool,
}

/// Goals for detection: the share of attacks found, and false alarms per 100,000 logins.
const RECALL: f64 = 0.85;
const FALSE_ALARMS: f64 = 5.0;

impl CorpusArgs {
    /// Returns 4 if a seed misses the goals.
    pub(super) fn run(&self) -> Result<u8, BenchFailure> {
        let rules = Arc::new(self.rules().map_err(|error| BenchFailure { code: 2, error })?);
        let mut all_good = true;
        for seed in self.seed..self.seed + self.seeds {
            let made = usize::try_from(self.logins).unwrap_or(usize::MAX);
            let score = corpus::replay(&corpus::SignalCorpus::generate(seed, made), &rules);
            let blamed = score.false_alarms.len() as f64 * 100_000.0 / score.benign_logins.max(1) as f64;
            all_good &= score.recall() >= RECALL && blamed <= FALSE_ALARMS;
            if self.json {
                print(&serde_json::json!({ "seed": seed, "recall": score.recall(), "score": score }));
            } else {
                show(seed, &score, blamed);
            }
        }
        Ok(if all_good { 0 } else { 4 })
    }

    fn rules(&self) -> anyhow::Result<Ruleset> {
        let Some(path) = &self.rules else { return Ok(Ruleset::shipped()) };
        Ok(Ruleset::parse(&path.display().to_string(), &std::fs::read_to_string(path)?)?)
    }
}

fn show(seed: u64, score: &Score, blamed: f64) {
    let per_signal_us = score.seconds * 1e6 / score.signals.max(1) as f64;
    print(&format!(
        "seed {seed}: {} signals, {} benign logins; {:.2} % of attacks found, {} false alarms ({blamed:.1} per 100,000 logins); \
         {per_signal_us:.2} us per signal",
        score.signals,
        score.benign_logins,
        score.recall() * 100.0,
        score.false_alarms.len()
    ));
    for (kind, (all, found)) in &score.attacks {
        print(&format!("    {kind}: {found} of {all}"));
    }
    let list = |names: &BTreeSet<String>| names.iter().map(String::as_str).collect::<Vec<_>>().join(" ");
    print(&format!("    findings on busy days: {}", list(&score.busy_findings)));
    print(&format!("    {} innocent people restricted: {}", score.restricted.len(), list(&score.restricted)));
    for alarm in &score.false_alarms {
        print(&format!("    false: {alarm}"));
    }
}
