//! The figures of a run, with a column for each size.

use std::collections::BTreeSet;
use std::fmt::{Display, Formatter};
use std::time::Duration;

use serde::Serialize;

use crate::progress::Progress;

/// The node has answered with something else than was written.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct WrongHistory(pub(super) String);

#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum YearsValue {
    Seconds(f64),
    Bytes(u64),
    Count(u64),
    Failed { cause: String, exit_code: u8 },
}

#[derive(Debug, Clone, Serialize)]
pub struct YearsFigure {
    pub messages: u64,
    pub name: String,
    #[serde(flatten)]
    pub value: YearsValue,
}

#[derive(Debug, Serialize)]
pub struct YearsTable {
    pub figures: Vec<YearsFigure>,
    /// The size that is being measured.
    #[serde(skip)]
    pub(super) messages: u64,
    #[serde(skip)]
    pub(super) progress: Progress,
}

impl YearsTable {
    /// 0: all steps succeeded; 3: one failed; 4: the node has returned wrong data.
    pub fn exit_code(&self) -> u8 {
        let codes = self.figures.iter().map(|figure| match figure.value {
            YearsValue::Failed { exit_code, .. } => exit_code,
            _ => 0,
        });
        codes.max().unwrap_or(0)
    }

    pub(super) fn add(&mut self, name: &str, value: YearsValue) {
        let figure = YearsFigure { messages: self.messages, name: name.to_owned(), value };
        self.progress.print_line(&figure.to_string());
        self.figures.push(figure);
    }

    pub(super) fn time(&mut self, name: &str, took: Duration) {
        self.add(name, YearsValue::Seconds(took.as_secs_f64()));
    }

    pub(super) fn fail(&mut self, name: &str, error: &anyhow::Error) {
        let exit_code = if error.is::<WrongHistory>() { 4 } else { 3 };
        self.add(name, YearsValue::Failed { cause: format!("{error:#}"), exit_code });
    }
}

impl Display for YearsValue {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        match *self {
            Self::Seconds(seconds) => write!(f, "{:.1?}", Duration::from_secs_f64(seconds)),
            Self::Bytes(bytes) => write!(f, "{:.1} MiB", bytes as f64 / f64::from(1 << 20)),
            Self::Count(count) => write!(f, "{count}"),
            Self::Failed { .. } => f.write_str("failed"),
        }
    }
}

impl Display for YearsFigure {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} messages, {}: {}", self.messages, self.name, self.value)?;
        match &self.value {
            YearsValue::Failed { cause, .. } => write!(f, ": {cause}"),
            _ => Ok(()),
        }
    }
}

impl Display for YearsTable {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        let mut sizes: Vec<u64> = self.figures.iter().map(|figure| figure.messages).collect();
        sizes.dedup();
        write!(f, "{:<36}", "messages")?;
        sizes.iter().try_for_each(|size| write!(f, "{size:>14}"))?;
        let mut shown = BTreeSet::new();
        for name in self.figures.iter().map(|figure| &figure.name).filter(|name| shown.insert(*name)) {
            write!(f, "\n{name:<36}")?;
            for size in &sizes {
                let cell = self.figures.iter().rfind(|figure| figure.name == *name && figure.messages == *size);
                write!(f, "{:>14}", cell.map(|figure| figure.value.to_string()).unwrap_or_default())?;
            }
        }
        let mut failed = self.figures.iter().filter(|figure| matches!(figure.value, YearsValue::Failed { .. }));
        failed.try_for_each(|figure| write!(f, "\n{figure}"))
    }
}
