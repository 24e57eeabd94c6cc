//! Adds up the summaries of several generators.

use std::collections::BTreeMap;

use super::RunError;
use super::summarize::verdict;
use crate::summary::{LatencySummary, Summary, SummarySecond, WindowCounts, WindowRates};

/// Merges the summaries. Histograms are added. Quantiles of a second cannot be merged, so the worst one is kept.
pub(super) fn merge(parts: Vec<Summary>) -> Result<Summary, RunError> {
    let mut parts = parts.into_iter();
    let mut all = parts.next().ok_or_else(|| RunError::Usage("no generator returned a result".to_owned()))?;
    for part in parts {
        add_counts(&mut all.counts, part.counts);
        add_rates(&mut all.rates, part.rates);
        add_latencies(&mut all.latencies, part.latencies)?;
        for (sum, more) in all.phases.iter_mut().zip(part.phases) {
            sum.errors += more.errors;
            add_latencies(&mut sum.latencies, more.latencies)?;
        }
        add_timeline(&mut all.timeline, part.timeline);
        if let Some((sum, more)) = all.day.as_mut().zip(part.day) {
            more.frames.into_iter().for_each(|(kind, count)| *sum.frames.entry(kind).or_default() += count);
        }
        all.checks.add(&part.checks, "");
        all.window.drain_s = all.window.drain_s.max(part.window.drain_s);
        all.generator.processes += part.generator.processes;
        all.generator.worker_cpu_shares.extend(part.generator.worker_cpu_shares);
        all.generator.timer_lag_p99_ms = all.generator.timer_lag_p99_ms.max(part.generator.timer_lag_p99_ms);
        all.generator.timer_lag_max_ms = all.generator.timer_lag_max_ms.max(part.generator.timer_lag_max_ms);
        all.exit_code = all.exit_code.max(part.exit_code);
    }
    (all.generator.bottleneck, all.generator.verdict) =
        verdict(&all.generator.worker_cpu_shares, all.generator.timer_lag_p99_ms);
    Ok(all)
}

fn add_latencies(
    all: &mut BTreeMap<String, LatencySummary>,
    more: BTreeMap<String, LatencySummary>,
) -> Result<(), RunError> {
    for (name, latency) in more {
        let sum = match all.get(&name) {
            Some(before) => add_latency(before, &latency)?,
            None => latency,
        };
        all.insert(name, sum);
    }
    Ok(())
}

fn add_latency(one: &LatencySummary, other: &LatencySummary) -> Result<LatencySummary, RunError> {
    let wrong = |error: &dyn std::fmt::Display| {
        RunError::Unhealthy(format!("a generator process sent invalid latencies: {error}"))
    };
    let mut sum = one.histogram().map_err(|error| wrong(&error))?;
    sum.add(other.histogram().map_err(|error| wrong(&error))?).map_err(|error| wrong(&error))?;
    Ok(LatencySummary::of(&sum))
}

fn add_counts(sum: &mut WindowCounts, more: WindowCounts) {
    sum.connections += more.connections;
    sum.logins += more.logins;
    sum.reconnects += more.reconnects;
    sum.sent += more.sent;
    sum.acked += more.acked;
    sum.delivered += more.delivered;
    sum.expected_deliveries += more.expected_deliveries;
    sum.reads += more.reads;
    sum.outcomes = sum.outcomes.zip(more.outcomes).map(|(sum, more)| sum.plus(more));
    sum.backlog_peak += more.backlog_peak;
    for (error, count) in more.errors {
        *sum.errors.entry(error).or_default() += count;
    }
}

fn add_rates(sum: &mut WindowRates, more: WindowRates) {
    sum.intended_per_s = sum.intended_per_s.zip(more.intended_per_s).map(|(one, other)| one + other);
    sum.sent_per_s += more.sent_per_s;
    sum.acked_per_s += more.acked_per_s;
    sum.delivered_per_s += more.delivered_per_s;
    sum.logins_per_s += more.logins_per_s;
}

fn add_timeline(sum: &mut Vec<SummarySecond>, more: Vec<SummarySecond>) {
    let worst = |one: Option<f64>, other: Option<f64>| match (one, other) {
        (Some(one), Some(other)) => Some(f64::max(one, other)),
        (one, other) => one.or(other),
    };
    for second in more {
        let Some(at) = sum.iter_mut().find(|before| before.second == second.second) else {
            sum.push(second);
            continue;
        };
        at.sent += second.sent;
        at.acked += second.acked;
        at.delivered += second.delivered;
        at.logins += second.logins;
        at.errors += second.errors;
        at.connections += second.connections;
        at.ack_p50_ms = worst(at.ack_p50_ms, second.ack_p50_ms);
        at.ack_p99_ms = worst(at.ack_p99_ms, second.ack_p99_ms);
        at.delivery_p50_ms = worst(at.delivery_p50_ms, second.delivery_p50_ms);
        at.delivery_p99_ms = worst(at.delivery_p99_ms, second.delivery_p99_ms);
        at.generator_cpu_share += second.generator_cpu_share;
    }
    sum.sort_by_key(|second| second.second);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::summary::sample;

    #[test]
    fn summaries_of_shares_add_up() {
        let part = sample::summary();
        let both = merge(vec![part.clone(), part.clone()]).unwrap();
        assert_eq!(both.counts.acked, 2 * part.counts.acked);
        assert_eq!(both.latencies["ack"].count, 2 * part.latencies["ack"].count);
        assert_eq!(both.timeline.len(), part.timeline.len());
        assert_eq!(both.generator.processes, 2 * part.generator.processes);
        assert!(merge(Vec::new()).is_err());
    }
}
