//! Combines several runs of one workload into one summary.

use super::{Checks, MessageOutcomes, RunFigures, Summary};

/// The middle value, or the mean of the two in the middle.
pub fn median(mut values: Vec<f64>) -> Option<f64> {
    values.sort_by(f64::total_cmp);
    let upper = values.len() / 2;
    let lower = values.len().checked_sub(1)? / 2;
    Some((values.get(lower)? + values.get(upper)?) / 2.0)
}

impl Summary {
    /// Shows the run with the median rate of acks (the lower one of two), along with the figures of every run. Broken
    /// promises and errors of all runs are added up, so that a good run does not hide a bad one. `None` without runs.
    pub fn of_runs(runs: Vec<Self>) -> Option<Self> {
        let figures: Vec<_> = runs.iter().map(RunFigures::of).collect();
        let mut checks = Checks::default();
        let mut errors = std::collections::BTreeMap::new();
        for (number, run) in runs.iter().enumerate() {
            checks.add(&run.checks, &format!("run {}: ", number + 1));
            for (code, count) in &run.counts.errors {
                *errors.entry(code.clone()).or_default() += count;
            }
        }
        let outcomes = runs.iter().filter_map(|run| run.counts.outcomes).reduce(MessageOutcomes::plus);
        let exit_code = runs.iter().map(|run| run.exit_code).max()?;
        let started_unix_ms = runs.iter().map(|run| run.started_unix_ms).min()?;
        let mut by_rate = runs;
        by_rate.sort_by(|one, other| one.rates.acked_per_s.total_cmp(&other.rates.acked_per_s));
        let middle = (by_rate.len() - 1) / 2;
        let mut shown = by_rate.swap_remove(middle);
        if figures.len() > 1 {
            shown.runs = figures;
            shown.checks = checks;
            shown.counts.errors = errors;
            shown.counts.outcomes = outcomes;
        }
        shown.exit_code = exit_code;
        shown.started_unix_ms = started_unix_ms;
        Some(shown)
    }
}

impl RunFigures {
    fn of(run: &Summary) -> Self {
        Self { started_unix_ms: run.started_unix_ms, figures: run.figures_of_shown_run() }
    }
}

impl MessageOutcomes {
    pub(crate) fn plus(self, more: Self) -> Self {
        Self {
            acked: self.acked + more.acked,
            refused: self.refused + more.refused,
            unanswered: self.unanswered + more.unanswered,
            not_sent: self.not_sent + more.not_sent,
        }
    }
}

impl Checks {
    /// Adds another run or share. Its lines get `prefix`.
    pub(crate) fn add(&mut self, run: &Self, prefix: &str) {
        self.lost += run.lost;
        self.duplicated += run.duplicated;
        self.reordered += run.reordered;
        self.phantom += run.phantom;
        self.gaps += run.gaps;
        self.disagreed += run.disagreed;
        self.other += run.other;
        self.notes.extend(run.notes.iter().map(|note| format!("{prefix}{note}")));
        self.not_run.extend(run.not_run.iter().map(|check| format!("{prefix}{check}")));
        let has_all = self.not_run.is_empty();
        let both = |one: Option<bool>, other: Option<bool>| match (one, other) {
            (Some(one), Some(other)) => Some(one && other),
            (one, other) => one.or(other).filter(|equal| has_all || !equal),
        };
        self.digests_equal = both(self.digests_equal, run.digests_equal);
        self.histories_equal = both(self.histories_equal, run.histories_equal);
    }
}
