//! The manual's commands work as they are written. Each block of them runs here, or in another test, or says why it cannot, in a
//! comment on the line before it. `node/cli/src/manual_tests.rs` parses the `campanile` lines of all blocks.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use chat::level::LEVELS;
use node_control::local::{LocalCluster, find_binary};
use tests::outside::HookReceiver;
use tests::{scale, skip};
use tidy::{files, read, workspace};

/// The order of the pages, and what a reader has besides them.
const STORY: &str = "tests/scripts/manual.sh";
const STORY_NEEDS: [&str; 5] = ["bash", "curl", "jq", "age", "openssl"];
/// Blocks with these change the machine, and never run here.
const NOT_FOR_THE_STORY: [&str; 7] = ["sudo ", "docker ", "kubectl ", "systemctl ", "/etc/", "/var/", "cargo "];

/// A block of shell commands.
struct ShellBlock {
    page: String,
    line: usize,
    commands: String,
    /// The comment on the line before it.
    note: Option<String>,
}

/// The pages for users: the guides, and the READMEs of the program and its packages.
fn guides() -> Vec<String> {
    let is_guide = |path: &String| {
        let is_in_docs = ["docs/build/", "docs/operate/", "docs/start."].iter().any(|start| path.starts_with(start));
        let is_of_a_package = path.starts_with("client/") && path.ends_with("/README.md");
        path.ends_with(".md") && (is_in_docs || is_of_a_package || !path.contains('/'))
    };
    files(&workspace()).into_iter().filter(is_guide).collect()
}

fn shell_blocks(page: &str, text: &str) -> Vec<ShellBlock> {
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

fn all_shell_blocks() -> Vec<ShellBlock> {
    guides().iter().flat_map(|page| shell_blocks(page, &read(page))).collect()
}

/// Fails unless the block can run in the story, or its note is true.
fn check_note(block: &ShellBlock) -> Result<()> {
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

/// Writes the blocks without a note as `PAGE/NUMBER.sh`, and returns where each file is from.
fn write_blocks(dir: &Path) -> Result<BTreeMap<String, String>> {
    let mut places = BTreeMap::new();
    for page in guides() {
        let name = page.trim_start_matches("docs/").trim_end_matches(".md");
        let blocks = shell_blocks(&page, &read(&page));
        for (index, block) in blocks.iter().filter(|block| block.note.is_none()).enumerate() {
            let place = format!("{page}:{}", block.line);
            check_note(block).with_context(|| place.clone())?;
            let file = format!("{name}/{:02}.sh", index + 1);
            fs::create_dir_all(dir.join(name))?;
            fs::write(dir.join(&file), &block.commands)?;
            places.insert(file, place);
        }
    }
    Ok(places)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reader_follows_the_manual_with_one_node() -> Result<()> {
    if skip::without(&STORY_NEEDS)? {
        return Ok(());
    }
    let blocks = tempfile::tempdir()?;
    let places = write_blocks(blocks.path())?;
    let receiver = HookReceiver::plain(0).await?;
    let dir = tempfile::tempdir()?;
    let output = dir.path().join("story.log");
    let log = File::create(&output)?;

    let mut story = Command::new("bash");
    story.arg(workspace().join(STORY)).current_dir(dir.path());
    story.env("PROGRAM", find_binary().context("cargo build -p campanile")?).env("BLOCKS", blocks.path());
    story.env("PORT", LocalCluster::free_port(1)?.to_string()).env("RECEIVER", receiver.port.to_string());
    // Each command is a process of its own, and all of them together take 40 seconds of CPU.
    let is_whole = scale() > 1;
    story.env("WHOLE", if is_whole { "1" } else { "0" });
    story.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
    let status = tokio::task::spawn_blocking(move || story.status()).await??;

    let printed = fs::read_to_string(&output)?;
    let last_block = printed.rsplit("\n== ").next().unwrap_or_default();
    ensure!(status.success(), "{last_block}");
    let left: Vec<_> = places.iter().filter(|(file, _)| blocks.path().join(file).exists()).map(|(_, at)| at).collect();
    ensure!(left.is_empty() || !is_whole, "{STORY} does not follow these blocks: {left:?}");
    ensure!(printed.contains("Your order is on its way"), "the backend's message is not in bob's history");
    ensure!(!receiver.calls().is_empty(), "no webhook was called");
    Ok(())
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

#[test]
fn the_page_of_feature_levels_has_what_the_code_has() -> Result<()> {
    const PAGE: &str = "docs/operate/feature-levels.md";
    let section = |level: &chat::level::FeatureLevel| {
        let features: Vec<String> = level.description.split("; ").map(|feature| format!("- {feature}\n")).collect();
        format!("\n## Level {}\n\n{}", level.level, features.concat())
    };
    let written = read(PAGE);
    let (introduction, _) = written.split_once("\n## Level 1\n").context("the page lists the levels")?;
    let page = introduction.to_owned() + &LEVELS.iter().map(section).collect::<String>();
    if std::env::var_os("GOLDEN").is_some_and(|value| value == "write") {
        return Ok(fs::write(workspace().join(PAGE), page)?);
    }
    assert_eq!(written, page, "{PAGE} is outdated (GOLDEN=write updates it)");
    Ok(())
}
