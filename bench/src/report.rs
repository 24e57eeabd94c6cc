//! Output of a run, all made from its [`Summary`]: text for the terminal, and a directory of files.

pub mod csv;
pub mod hdr;
pub mod html;
pub mod numbers;
pub mod table;
pub mod terminal;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};

pub use crate::replay::report::{KillReport, ReplayReport, Violations};
use crate::summary::{FILE_NAME, Summary};

const TIMELINE: &str = "timeline.csv";
const LATENCY_LOG: &str = "latencies.hlog";
const PAGE: &str = "report.html";
/// The files that every report has.
pub const FILE_NAMES: [&str; 4] = [FILE_NAME, TIMELINE, LATENCY_LOG, PAGE];

#[derive(Debug, thiserror::Error)]
pub enum ReportWriteError {
    #[error("cannot write {path}")]
    File { path: PathBuf, source: std::io::Error },
    #[error("the {latency} latencies cannot be written as a histogram")]
    Histogram { latency: String, source: hdr::HdrError },
}

/// Writes `summary.json`, `timeline.csv`, `report.html`, a `.hdr` per latency and `latencies.hlog` into `dir`, which is
/// created if missing.
pub fn write_all(dir: &Path, summary: &Summary) -> Result<(), ReportWriteError> {
    let put = |name: &str, text: &str| {
        let path = dir.join(name);
        std::fs::write(&path, text).map_err(|source| ReportWriteError::File { path, source })
    };
    std::fs::create_dir_all(dir).map_err(|source| ReportWriteError::File { path: dir.to_owned(), source })?;
    put(FILE_NAME, &summary.to_json())?;
    put(TIMELINE, &csv::timeline(summary))?;
    for (name, latency) in &summary.latencies {
        let text = hdr::percentiles(latency);
        let text = text.map_err(|source| ReportWriteError::Histogram { latency: name.clone(), source })?;
        put(&format!("{}.hdr", hdr::safe_name(name)), &text)?;
    }
    let log = hdr::interval_log(summary);
    put(LATENCY_LOG, &log.map_err(|source| ReportWriteError::Histogram { latency: "logged".to_owned(), source })?)?;
    put(PAGE, &html::page(summary))
}
