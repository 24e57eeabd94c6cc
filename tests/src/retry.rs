//! The two things that a test may try again: an installation and a measurement. Each repetition prints a line `RETRIED: WHY`, and
//! `tests/scripts/report.py` lists these lines at the end of a run.

#![expect(clippy::print_stdout, reason = "the report of a run reads these lines")]

use std::process::{Command, Stdio};

use anyhow::{Result, bail};

use crate::machine::output;

const MEASUREMENTS: usize = 4;

/// Runs a command that fetches packages, and once more if it fails.
pub fn install(command: &mut Command) -> Result<()> {
    if output(command.stdin(Stdio::null())).is_err() {
        println!("RETRIED: {command:?}");
        output(command)?;
    }
    Ok(())
}

/// Repeats a measurement that other load on the machine can disturb. `measure` returns its figures if they miss their bound. Its
/// errors end the test at once, so a lost or doubled message is never tried again.
pub async fn measurement(mut measure: impl AsyncFnMut() -> Result<Option<String>>) -> Result<()> {
    for _ in 0..MEASUREMENTS {
        let Some(missed) = measure().await? else { return Ok(()) };
        println!("RETRIED: {missed}");
    }
    bail!("all {MEASUREMENTS} measurements miss their bound")
}
