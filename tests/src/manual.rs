//! The manual's blocks of shell commands.

use std::fs;
use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use node_control::local::find_binary;
use tidy::{files, read, workspace};
use tokio::process::Command;

use crate::developer::code_blocks;

/// The order of the pages, and what a reader has besides them.
pub const STORY: &str = "tests/scripts/manual.sh";

/// Blocks with these change the machine, and never run here.
const NOT_FOR_THE_STORY: [&str; 7] = ["sudo ", "docker ", "kubectl ", "systemctl ", "/etc/", "/var/", "cargo "];

/// A block of shell commands.
pub struct ShellBlock {
    pub page: String,
    pub line: usize,
    pub commands: String,
    /// The comment on the line before it.
    pub note: Option<String>,
}

/// The pages for users: the guides, and the READMEs of the program and its packages.
pub fn guides() -> Vec<String> {
    let is_guide = |path: &String| {
        let is_in_docs = ["docs/build/", "docs/operate/", "docs/start."].iter().any(|start| path.starts_with(start));
        let is_of_a_package = path.starts_with("client/") && path.ends_with("/README.md");
        path.ends_with(".md") && (is_in_docs || is_of_a_package || !path.contains('/'))
    };
    files(&workspace()).into_iter().filter(is_guide).collect()
}

pub fn shell_blocks(page: &str, text: &str) -> Vec<ShellBlock> {
    let lines: Vec<&str> = text.lines().collect();
    let starts = (0..lines.len()).filter(|at| ["```sh", "```bash", "```shell"].contains(&lines[*at].trim()));
    let block = |at: usize| {
        let commands: Vec<&str> = lines[at + 1..].iter().copied().take_while(|line| line.trim() != "```").collect();
        let before = lines[..at].last().map_or("", |line| line.trim());
        let note = before.strip_prefix("<!-- ").and_then(|note| note.strip_suffix(" -->")).map(str::to_owned);
        ShellBlock { page: page.to_owned(), line: at + 1, commands: commands.join("\n") + "\n", note }
    };
    starts.map(block).collect()
}

/// Fails unless the block can run in the story, or its note is true.
pub fn check_note(block: &ShellBlock) -> Result<()> {
    let name = block.page.trim_end_matches(".md").rsplit('/').next().unwrap_or_default();
    let Some(note) = &block.note else {
        let is_harmless = !NOT_FOR_THE_STORY.iter().any(|word| block.commands.contains(word));
        ensure!(is_harmless && block.page.starts_with("docs/"), "{STORY} cannot run this block");
        ensure!(
            read(STORY).split([' ', '/', ';', '\n', ')']).any(|word| word == name),
            "{STORY} does not follow this page"
        );
        return Ok(());
    };
    if let Some(reason) = note.strip_prefix("not run: ") {
        ensure!(reason.split_whitespace().count() >= 3, "the reason is too short");
        let named =
            reason.split([' ', ',', ';']).filter(|word| [".rs", ".js", ".sh"].iter().any(|end| word.ends_with(end)));
        for file in named {
            ensure!(workspace().join(file).exists(), "there is no {file}");
        }
        return Ok(());
    }
    let (test, words) =
        note.strip_prefix("run by ").and_then(|rest| rest.split_once(": ")).context("an unknown note")?;
    let source = fs::read_to_string(workspace().join(test)).with_context(|| format!("there is no {test}"))?;
    ensure!(
        source.contains(name) && source.contains(&format!("\"{words}\"")),
        "{test} does not look for {words:?} in this page"
    );
    ensure!(block.commands.contains(words), "the block does not have {words:?}");
    Ok(())
}

/// The page's commands with these words, as a shell in `dir` runs them with the node's configuration.
pub fn manual_block(page: &str, words: &str, changes: &[(&str, &str)], dir: &Path, config: &str) -> Result<Command> {
    let block = code_blocks(page, "sh")?.into_iter().find(|block| block.contains(words));
    let block = block.with_context(|| format!("{page} has no block with {words}"))?;
    let block = changes.iter().fold(block, |block, (from, to)| block.replace(from, to));
    let mut shell = Command::new("bash");
    shell.args(["-e", "-c", &format!("campanile() {{ \"$PROGRAM\" \"$@\"; }}\n{block}")]).current_dir(dir);
    shell.env("PROGRAM", find_binary().context("cargo build -p campanile")?).env("CAMPANILE_CONFIG", config);
    shell.stdin(Stdio::null()).kill_on_drop(true);
    Ok(shell)
}

/// It succeeds: what it printed.
pub async fn printed(mut command: Command) -> Result<String> {
    let output = command.output().await?;
    let text = String::from_utf8(output.stdout)?;
    ensure!(output.status.success(), "{command:?}\n{text}{}", String::from_utf8_lossy(&output.stderr));
    Ok(text)
}
