//! `campanile-bench compare A B`: compares two runs of one workload and marks differences beyond noise.

mod page;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use serde_json::Value;

use crate::report::numbers::with_unit;
use crate::report::table::{TextTable, paragraph};
use crate::report::terminal;
use crate::summary::Summary;
use crate::summary::figures::{Better, Figure, Unit, all};
use crate::summary::median::median;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("different workloads are not comparable (--force compares them anyway): {}", .0.join("; "))]
pub struct DifferentWorkloads(pub Vec<String>);

/// The second run relative to the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ComparisonVerdict {
    Better,
    Worse,
    /// Within the noise.
    Same,
    /// One of the runs lacks the figure.
    Unknown,
}

#[derive(Debug, Clone, PartialEq)]
pub struct ComparisonRow {
    pub figure: Figure,
    pub first: Option<f64>,
    pub second: Option<f64>,
    /// Differences up to this share of the values are noise.
    pub noise: f64,
    pub verdict: ComparisonVerdict,
}

pub struct SummaryComparison<'a> {
    pub first: &'a Summary,
    pub second: &'a Summary,
    pub rows: Vec<ComparisonRow>,
    /// Caveats, such as different machines.
    pub cautions: Vec<String>,
}

/// Compares the second run with the first. `force` accepts different workloads and adds a caution.
pub fn compare<'a>(
    first: &'a Summary,
    second: &'a Summary,
    force: bool,
) -> Result<SummaryComparison<'a>, DifferentWorkloads> {
    let different = differences(first, second);
    if !different.is_empty() && !force {
        return Err(DifferentWorkloads(different));
    }
    let mut cautions = cautions(first, second);
    cautions.extend(different.into_iter().map(|what| format!("different workloads: {what}")));
    let rows = all().into_iter().filter_map(|figure| ComparisonRow::of(figure, first, second)).collect();
    Ok(SummaryComparison { first, second, rows, cautions })
}

/// Parameters of the system's setup, not of the workload. They may differ, which adds a caution.
const SETTINGS: [&str; 2] = ["shards", "streams"];

/// Differences between the workloads, in words.
fn differences(first: &Summary, second: &Summary) -> Vec<String> {
    let one = &first.scenario.name;
    let other = &second.scenario.name;
    let names = (one != other).then(|| format!("{one} and {other}"));
    names.into_iter().chain(differing(first, second, false)).collect()
}

/// Parameters that differ, in words: those of the workload, or those in [`SETTINGS`].
fn differing(first: &Summary, second: &Summary, settings: bool) -> Vec<String> {
    let one = &first.scenario.parameters;
    let other = &second.scenario.parameters;
    let names: BTreeSet<&String> = one.keys().chain(other.keys()).collect();
    let wanted = names.into_iter().filter(|name| SETTINGS.contains(&name.as_str()) == settings);
    let differs =
        wanted.map(|name| (name, one.get(name), other.get(name))).filter(|(_, one, other)| !same(*one, *other));
    differs.map(|(name, one, other)| format!("{name} is {} and {}", shown(one), shown(other))).collect()
}

/// Compares numbers by value: 500 equals 500.0.
fn same(one: Option<&Value>, other: Option<&Value>) -> bool {
    match (one.and_then(Value::as_f64), other.and_then(Value::as_f64)) {
        (Some(one), Some(other)) => one == other,
        _ => one == other,
    }
}

fn shown(value: Option<&Value>) -> String {
    value.map_or_else(|| "not given".to_owned(), terminal::parameter)
}

fn cautions(first: &Summary, second: &Summary) -> Vec<String> {
    let mut found = Vec::new();
    for (name, run) in [("A", first), ("B", second)] {
        if run.generator.bottleneck {
            found.push(format!("in {name} {}", terminal::generator(run)));
        }
        if run.exit_code > 1 {
            found.push(format!("{name} ended with: {}", terminal::verdict(run)));
        }
    }
    if first.machine != second.machine {
        found.push("they ran on different machines".to_owned());
    }
    if first.system.promise != second.system.promise {
        found.push("the systems give different guarantees".to_owned());
    }
    found.extend(differing(first, second, true));
    if first.runs.is_empty() || second.runs.is_empty() {
        found.push("single runs do not show the noise: measure it with --runs 5".to_owned());
    }
    found
}

/// Minimum noise, even where the runs agree better.
const LEAST_NOISE: f64 = 0.02;

impl ComparisonRow {
    /// Returns `None` if neither run has the figure, or both have 0.
    fn of(figure: Figure, first: &Summary, second: &Summary) -> Option<Self> {
        let one = first.figure(&figure.name);
        let other = second.figure(&figure.name);
        if [one, other].into_iter().flatten().all(|value| value == 0.0) {
            return None;
        }
        let spread = |summary: &Summary| spread(&summary.runs_of(&figure.name));
        let noise = match (spread(first), spread(second)) {
            (Some(one), Some(other)) => one.max(other).max(LEAST_NOISE),
            (one, other) => assumed_noise(&figure).max(one.or(other).unwrap_or_default()),
        };
        let verdict = judge(&figure, one, other, noise);
        Some(Self { figure, first: one, second: other, noise, verdict })
    }

    pub fn ratio(&self) -> Option<f64> {
        let first = self.first?;
        let second = self.second?;
        (first != 0.0).then(|| second / first)
    }
}

/// Half the range of the runs, as a share of the median. `None` for a single run.
fn spread(runs: &[f64]) -> Option<f64> {
    let low = runs.iter().copied().min_by(f64::total_cmp)?;
    let high = runs.iter().copied().max_by(f64::total_cmp)?;
    let middle = median(runs.to_vec()).filter(|middle| *middle > 0.0)?;
    (runs.len() > 1).then(|| (high - low) / 2.0 / middle)
}

/// Noise of single runs on a quiet machine: tails vary more than rates.
fn assumed_noise(figure: &Figure) -> f64 {
    match figure.name.rsplit_once('_').map(|(_, quantile)| quantile) {
        Some("max") => 0.3,
        Some("p99.9") => 0.2,
        Some("p99") => 0.15,
        Some("p50" | "p90" | "mean") => 0.1,
        _ => 0.05,
    }
}

fn judge(figure: &Figure, first: Option<f64>, second: Option<f64>, noise: f64) -> ComparisonVerdict {
    let (Some(first), Some(second)) = (first, second) else { return ComparisonVerdict::Unknown };
    // Counts (of errors) have no noise: one is worse than none.
    let tolerance = if figure.unit == Unit::Count { 0.0 } else { noise * (first.abs() + second.abs()) };
    if (second - first).abs() <= tolerance {
        return ComparisonVerdict::Same;
    }
    if (second > first) == (figure.better == Better::Higher) {
        ComparisonVerdict::Better
    } else {
        ComparisonVerdict::Worse
    }
}

impl ComparisonVerdict {
    pub fn word(self) -> &'static str {
        match self {
            Self::Better => "better",
            Self::Worse => "worse",
            Self::Same => "same",
            Self::Unknown => "",
        }
    }
}

impl SummaryComparison<'_> {
    /// Figures that got worse beyond noise.
    pub fn worse(&self) -> usize {
        self.rows.iter().filter(|row| row.verdict == ComparisonVerdict::Worse).count()
    }

    /// Text for a terminal.
    pub fn text(&self) -> String {
        let mut text = String::new();
        for (name, run) in [("A", self.first), ("B", self.second)] {
            text += &paragraph(name, &format!("{}: {}", terminal::title(run), terminal::verdict(run)));
            text += &paragraph("guarantee", &run.system.promise);
        }
        text += &paragraph("workload", &terminal::parameters(self.first));
        for caution in &self.cautions {
            text += &paragraph("beware", caution);
        }
        let mut table = TextTable::new(["figure", "A", "B", "B / A", "noise", "B is"]);
        for row in &self.rows {
            table.row([row.figure.name.clone()].into_iter().chain(row.cells()));
        }
        text.push('\n');
        text + &table.lines()
    }
}

impl ComparisonRow {
    /// A, B, ratio, noise, verdict.
    fn cells(&self) -> [String; 5] {
        let value =
            |value: Option<f64>| value.map_or_else(|| "-".to_owned(), |value| with_unit(value, self.figure.unit));
        let ratio = self.ratio().map_or_else(|| "-".to_owned(), |ratio| format!("{ratio:.2}"));
        let noise =
            if self.figure.unit == Unit::Count { String::new() } else { format!("±{:.0} %", self.noise * 100.0) };
        [value(self.first), value(self.second), ratio, noise, self.verdict.word().to_owned()]
    }
}
