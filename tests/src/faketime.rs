//! Nodes whose clock is wrong, by the library of `faketime`.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use crate::machine::output;

/// What the loader is to load before a program whose clock is wrong.
pub fn library() -> Result<String> {
    let printed = output(Command::new("faketime").args(["-f", "+0", "printenv", "LD_PRELOAD"])).context("faketime")?;
    Ok(printed.trim().to_owned())
}

/// A program that runs `campanile` with a clock so much ahead: `400d`, `1h`.
pub fn ahead(dir: &Path, library: &str, binary: &Path, by: &str) -> Result<PathBuf> {
    let program = dir.join("ahead");
    let clock = format!("FAKETIME=+{by} FAKETIME_DONT_FAKE_MONOTONIC=1");
    let binary = binary.display();
    fs::write(&program, format!("#!/bin/sh\nexec env LD_PRELOAD='{library}' {clock} '{binary}' \"$@\"\n"))?;
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755))?;
    Ok(program)
}
