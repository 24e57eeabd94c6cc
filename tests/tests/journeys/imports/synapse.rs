//! `campanile import convert matrix` reads a real Synapse. `SYNAPSE_PYTHON` can name a Python that has one.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use tests::converted::convert_matrix;
use tests::developer::python_with;
use tests::outside::free_port;
use tidy::workspace;

#[tokio::test]
async fn matrix_is_read_from_a_real_synapse() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let python = match std::env::var_os("SYNAPSE_PYTHON") {
        Some(python) => python.into(),
        None => python_with(&dir.path().join("venv"), &["matrix-synapse"])?,
    };
    let port = free_port()?;
    let mut script = Command::new(python);
    script.arg(workspace().join("tests/scripts/synapse.py")).arg(dir.path()).arg(port.to_string());
    let mut script = script.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    let mut token = String::new();
    BufReader::new(script.stdout.take().context("it is piped")?).read_line(&mut token)?;
    let result = convert_matrix(&format!("http://127.0.0.1:{port}"), token.trim(), dir.path()).await;
    // This closes its input, and so ends the server.
    ensure!(script.wait()?.success(), "Synapse was not filled");
    result
}
