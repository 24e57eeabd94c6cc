//! Compares the days of two builds of the server, by the medians of their runs.

use std::fmt;

use serde::Serialize;

use super::DayFigures;
use crate::summary::median::median;

/// The label of a row, and its figure.
type Row = (&'static str, fn(&DayFigures) -> Option<f64>);

const ROWS: [Row; 7] = [
    ("CPU ms a message", |day| day.cpu_ms_per_message),
    ("frames a message", |day| day.frames_per_message),
    ("log entries a message", |day| day.log_entries_per_message),
    ("write calls a message", |day| day.write_calls_per_message),
    ("wake-ups a message", |day| day.wake_ups_per_message),
    ("ack p50 ms", |day| Some(day.ack_p50_ms)),
    ("ack p99 ms", |day| Some(day.ack_p99_ms)),
];

#[derive(Debug, Default, Serialize)]
pub struct DayComparison {
    pub this: Vec<DayFigures>,
    pub other: Vec<DayFigures>,
}

fn median_of(runs: &[DayFigures], figure: fn(&DayFigures) -> Option<f64>) -> f64 {
    median(runs.iter().filter_map(figure).collect()).unwrap_or(f64::NAN)
}

impl fmt::Display for DayComparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let title = format!("medians of {} runs", self.this.len());
        write!(f, "{title:<22}{:>12}{:>12}{:>8}", "this build", "the other", "ratio")?;
        for (label, figure) in ROWS {
            let this = median_of(&self.this, figure);
            let other = median_of(&self.other, figure);
            write!(f, "\n{label:<22}{this:>12.1}{other:>12.1}{:>8.2}", this / other)?;
        }
        Ok(())
    }
}
