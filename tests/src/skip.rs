//! What a test does if it cannot check something. It prints a line `SKIPPED (KIND): WHAT`, and `tests/scripts/report.py` lists these
//! lines at the end of a run. Tests of other packages print the same line themselves.

use std::fmt::Display;

use anyhow::{Result, ensure};

#[expect(clippy::print_stdout, reason = "the report of a run reads this line")]
fn announce(kind: &str, what: impl Display) -> Result<()> {
    println!("SKIPPED ({kind}): {what}");
    Ok(())
}

/// A program or library is not installed.
///
/// # Errors
///
/// In CI, where `tests/run` installs all of them.
pub fn tool(name: impl Display) -> Result<()> {
    ensure!(std::env::var_os("CI").is_none(), "{name} is missing, and CI skips no test for a missing tool");
    announce("tool", name)
}

/// The kernel, the user's rights or the checkout do not allow it, and no installation would help.
pub fn machine(reason: impl Display) -> Result<()> {
    announce("machine", format_args!("{reason:#}"))
}

/// Only this part of `just journeys` runs it.
pub fn journey(part: &str) -> Result<()> {
    announce("journey", part)
}

/// Whether one of the programs is missing from `PATH`. That one is then handled by [`tool`].
pub fn without(programs: &[&str]) -> Result<bool> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let is_missing = |program: &&&str| !std::env::split_paths(&path).any(|dir| dir.join(program).is_file());
    programs.iter().find(is_missing).map_or(Ok(false), |program| tool(program).map(|()| true))
}
