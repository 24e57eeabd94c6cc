//! Checks of the folders that `campanile import convert` writes.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::cli::{done, refused};
use crate::secret;

pub fn text(path: &Path) -> String {
    path.display().to_string()
}

/// The report of `import check`, which must find no fault.
pub async fn checked(folder: &Path) -> Result<Value> {
    Ok(serde_json::from_str(&done(&["import", "check", &text(folder), "--json"]).await?)?)
}

pub fn lines(folder: &Path) -> Result<Vec<Value>> {
    fs::read_to_string(folder.join("lines.jsonl"))?.lines().map(|line| Ok(serde_json::from_str(line)?)).collect()
}

/// The number of things that a conversion has left out for a reason.
pub fn left_out(report: &Value, reason: &str) -> u64 {
    let mut all = report["left_out"].as_array().into_iter().flatten();
    all.find(|omission| omission["reason"] == reason).and_then(|omission| omission["count"].as_u64()).unwrap_or(0)
}

/// Converts the history of `tests/scripts/synapse.py`.
pub async fn convert_matrix(server: &str, token: &str, dir: &Path) -> Result<()> {
    let [right, wrong, to] = ["right", "wrong", "history"].map(|name| text(&dir.join(name)));
    secret(Path::new(&right), token)?;
    secret(Path::new(&wrong), "syt_wrong")?;
    let command = ["import", "convert", "matrix", "--server", server, "--to", &to, "--json", "--token-file"];
    refused(&[&command[..], &[wrong.as_str()][..]].concat(), 5, "server admin").await?;
    let command = [&command[..], &[right.as_str()][..]].concat();
    let report: Value = serde_json::from_str(&done(&command).await?)?;
    let omitted = ["encrypted_message", "erased_author", "deleted_message"].map(|reason| left_out(&report, reason));
    ensure!(omitted == [1, 1, 2], "{report}");

    let history = Path::new(&to);
    let counts = json!({ "users": 5, "groups": 2, "memberships": 3, "messages": 4, "reactions": 1, "files": 1, "file_bytes": 9 });
    let check = checked(history).await?;
    ensure!(check["counts"] == counts && report["counts"] == counts, "{check} {report}");
    let all = lines(history)?;
    let line = |field: &str, value: &str| {
        all.iter().find(|line| line[field] == value).with_context(|| format!("{value}: {all:?}"))
    };
    ensure!(line("user", "anna")?["email"] == "anna@example.org" && line("user", "dora")?["deactivated"] == true);
    // Everybody can join the room, but the directory does not have it.
    let general = line("name", "General")?;
    ensure!(general["kind"].is_null() && general["findable"].is_null() && line("name", "Board")?["kind"] == "work");
    let question = line("text", "Where is the stopcock?")?;
    ensure!(question["pinned"] == true && question["edited"].is_string());
    let picture = line("text", "Here")?;
    ensure!(picture["thread"] == question["id"] && picture["reply_to"].is_null());
    ensure!(picture["files"][0] == line("name", "valve.png")?["id"]);
    let reply = line("text", "Ask Anna")?;
    ensure!(reply["reply_to"] == question["id"] && reply["mentions"]["users"] == json!(["@ben:example.org"]));
    ensure!(line("reaction", "👍")?["message"] == question["id"]);
    ensure!(line("text", "Lunch?")?["private"] == json!(["@anna:example.org", "@ben:example.org"]));

    done(&command).await?;
    ensure!(lines(history)? == all, "a second conversion is the same");
    Ok(())
}
