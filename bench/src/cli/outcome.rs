//! The program's output and failures.

use std::io::{self, ErrorKind, Write};
use std::process::ExitCode;
use std::sync::OnceLock;

use serde_json::Value;

use crate::progress::Progress;
use crate::unfinished::{self, Figures};

/// The first failure of standard output. It counts only at the end, so that the files of a run are still written.
static PRINT_ERROR: OnceLock<io::Error> = OnceLock::new();

/// An error that ended the program.
pub(super) struct BenchFailure {
    pub(super) code: u8,
    pub(super) error: anyhow::Error,
}

impl From<anyhow::Error> for BenchFailure {
    fn from(error: anyhow::Error) -> Self {
        Self { code: 2, error }
    }
}

pub(super) fn print(text: &impl std::fmt::Display) {
    let mut out = io::stdout().lock();
    note_printed(writeln!(out, "{text}").and_then(|()| out.flush()));
}

/// A closed pipe is no failure: its reader has all that it wants.
pub(super) fn note_printed(printed: io::Result<()>) {
    if let Some(error) = printed.err().filter(|error| error.kind() != ErrorKind::BrokenPipe) {
        PRINT_ERROR.get_or_init(|| error);
    }
}

/// Prints the errors of a command, and returns its exit code.
pub(super) fn exit(ended: Result<u8, BenchFailure>) -> ExitCode {
    let code = ended.unwrap_or_else(|failure| {
        Progress::Lines.print_line(&format!("error: {:#}", failure.error));
        failure.code
    });
    let Some(error) = PRINT_ERROR.get() else { return ExitCode::from(code) };
    Progress::Lines.print_line(&format!("error: cannot write to standard output: {error}"));
    ExitCode::from(code.max(2))
}

/// The result of a command that has its own kind of figures.
pub(super) struct ShownFigures {
    pub(super) json: Value,
    pub(super) text: String,
    pub(super) code: u8,
}

/// Prints the figures of a run, also those of one that has failed. `show` is told whether the run ended as planned.
pub(super) fn conclude<T: Figures>(
    result: anyhow::Result<T>,
    as_json: bool,
    show: impl FnOnce(&T, bool) -> ShownFigures,
) -> Result<u8, BenchFailure> {
    let mut code = 0;
    if let Some(figures) = unfinished::figures(&result) {
        let mut shown = show(figures, result.is_ok());
        if let Err(error) = &result {
            shown.text += &format!("\nFAILED: figures and checks may be incomplete: {error:#}");
            if let Some(fields) = shown.json.as_object_mut() {
                fields.insert("failure".to_owned(), format!("{error:#}").into());
            }
        }
        if as_json {
            print(&shown.json);
        } else {
            print(&shown.text.trim_start_matches('\n'));
        }
        code = shown.code;
    }
    result.map(|_| code).map_err(|error| BenchFailure { code: code.max(3), error })
}

/// One line for each.
pub(super) fn lines<T: ToString>(all: impl IntoIterator<Item = T>) -> String {
    all.into_iter().map(|one| one.to_string()).collect::<Vec<_>>().join("\n")
}
