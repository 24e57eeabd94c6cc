//! A running `campanile dev`.

use std::io::{BufRead, BufReader};
use std::process::{Child, ChildStdout, Command, ExitStatus, Stdio};

use anyhow::{Context, Result};
use node_control::local::find_binary;
use serde_json::Value;
use tempfile::NamedTempFile;

use crate::logs::NodeLogs;
use crate::until;

/// `campanile dev` with its data in a directory. Ends with this, as its standard input does.
pub struct Dev {
    pub process: Child,
    pub out: BufReader<ChildStdout>,
    /// What it prints on standard error.
    pub errors: NamedTempFile,
    _logs: NodeLogs,
}

impl Dev {
    pub fn start(dir: &str, more: &[&str]) -> Result<Self> {
        Self::run(&mut Command::new(find_binary().context("cargo build -p campanile")?), dir, more)
    }

    pub fn run(command: &mut Command, dir: &str, more: &[&str]) -> Result<Self> {
        let errors = NamedTempFile::new()?;
        let mut process = command
            .args(["dev", "--exit-with-stdin", "--dir", dir])
            .args(more)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(errors.reopen()?)
            .spawn()?;
        let out = BufReader::new(process.stdout.take().context("its output")?);
        Ok(Self { process, out, errors, _logs: NodeLogs::below(dir) })
    }

    /// Starts it on free ports: what it prints for programs.
    pub fn for_programs(dir: &str, more: &[&str]) -> Result<(Self, Value)> {
        let mut dev = Self::start(dir, &[&["--json", "--port", "0"], more].concat())?;
        let card = dev.card()?;
        Ok((dev, card))
    }

    pub fn card(&mut self) -> Result<Value> {
        let line = self.line()?;
        serde_json::from_str(&line).with_context(|| format!("one line of JSON: {line:?} {:?}", self.errors()))
    }

    pub fn errors(&self) -> Result<String> {
        Ok(std::fs::read_to_string(self.errors.path())?)
    }

    /// Waits until it prints a refusal that has this text.
    pub async fn says(&self, text: &str) -> Result<()> {
        let said = until(text, async || Ok(self.errors()?.contains(text))).await;
        said.with_context(|| self.errors().unwrap_or_default())
    }

    pub fn line(&mut self) -> Result<String> {
        let mut line = String::new();
        self.out.read_line(&mut line)?;
        Ok(line)
    }

    pub fn end(mut self) -> Result<ExitStatus> {
        drop(self.process.stdin.take());
        Ok(self.process.wait()?)
    }
}

impl Drop for Dev {
    fn drop(&mut self) {
        drop(self.process.stdin.take());
        drop(self.process.wait());
    }
}

pub fn text<'a>(card: &'a Value, pointer: &str) -> Result<&'a str> {
    card.pointer(pointer).and_then(Value::as_str).with_context(|| format!("{pointer} in {card}"))
}
