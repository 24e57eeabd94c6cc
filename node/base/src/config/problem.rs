//! Problems of a configuration, with their locations.

use std::fmt;

use security::data::position;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigProblem {
    pub location: ProblemLocation,
    pub message: String,
    /// A suggestion for the solution.
    pub help: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProblemLocation {
    /// Both start at 1. The column counts characters.
    Line { line: usize, column: usize },
    /// An environment variable.
    Environment(String),
    /// The file as a whole.
    File,
}

impl ProblemLocation {
    /// The location of a byte offset in `text`.
    pub(super) fn in_text(text: &str, offset: usize) -> Self {
        let (line, column) = position(text, offset);
        Self::Line { line, column }
    }
}

impl fmt::Display for ProblemLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Line { line, column } => write!(f, "line {line}, column {column}"),
            Self::Environment(name) => write!(f, "environment variable {name}"),
            Self::File => f.write_str("the file as a whole"),
        }
    }
}

impl fmt::Display for ConfigProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.location, self.message)?;
        match &self.help {
            Some(help) => write!(f, "\n    {help}"),
            None => Ok(()),
        }
    }
}
