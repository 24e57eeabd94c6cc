//! The manual's commands work as they are written. Each block of them runs in a test, or says why it cannot, in a
//! comment on the line before it. `node/cli/src/command_line/manual_tests.rs` parses the `campanile` lines of all blocks.

use tests::manual::{ShellBlock, check_note, guides, shell_blocks};
use tidy::{files, read, workspace};

fn all_shell_blocks() -> Vec<ShellBlock> {
    guides().iter().flat_map(|page| shell_blocks(page, &read(page))).collect()
}

#[test]
fn every_block_of_commands_runs_or_has_a_reason() {
    let blocks = all_shell_blocks();
    assert!(blocks.len() > 100, "the blocks are written in another way than this test reads");
    let finding =
        |block: &ShellBlock| check_note(block).err().map(|why| format!("{}:{}: {why}", block.page, block.line));
    let mut findings: Vec<String> = blocks.iter().filter_map(finding).collect();
    for page in guides() {
        let text = read(&page);
        let prose = text.split("```").step_by(2).flat_map(str::lines);
        let indented = prose.filter(|line| line.starts_with("    ") && line.contains("campanile "));
        findings.extend(indented.map(|line| format!("{page}: put this into a block with `sh`: {}", line.trim())));
    }
    assert!(findings.is_empty(), "see \"The manual\" in CONTRIBUTING.md\n{}\n", findings.join("\n"));
}

/// Whether the line asks a registry for a package of ours.
fn installs_from_a_registry(line: &str) -> bool {
    let installers =
        ["npm install ", "npm i ", "npm add ", "yarn add ", "pip install ", "pip3 install ", "uv add ", "cargo add "];
    let is_ours = |word: &str| {
        let word = word.trim_matches(['"', '\'']);
        (word.starts_with("@campanile/") || word.starts_with("campanile")) && !word.contains(".tgz")
    };
    let commands = installers.iter().flat_map(|installer| line.split(installer).skip(1));
    let commands = commands.filter_map(|rest| rest.split(['`', ';', '#']).next());
    commands.filter(|command| !command.contains("--path ")).any(|command| command.split_whitespace().any(is_ours))
}

#[test]
fn nothing_installs_an_unpublished_package_from_a_registry() {
    assert!(installs_from_a_registry("after `pip install django campanile-server`:"));
    assert!(installs_from_a_registry("npm install @campanile/client"));
    assert!(!installs_from_a_registry("npm install ./campanile-client-0.1.0.tgz"));
    assert!(!installs_from_a_registry("`npm install ws` for @campanile/server"));

    let ends = [".md", ".rs", ".js", ".py", ".html", ".toml", ".sh"];
    let texts = files(&workspace()).into_iter().filter(|path| ends.iter().any(|end| path.ends_with(end)));
    let mut findings = Vec::new();
    for path in texts.filter(|path| path != "tests/tests/core/operators/manual.rs") {
        let text = read(&path);
        let wrong = text.lines().filter(|line| line.contains("campanile") && installs_from_a_registry(line));
        findings.extend(wrong.map(|line| format!("{path}: {}", line.trim())));
    }
    assert!(findings.is_empty(), "docs/build/packages.md says how to install them\n{}\n", findings.join("\n"));
}
