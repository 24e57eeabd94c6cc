//! The guides name only commands and options that the command line has. This includes the blocks that no test can run.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};

use clap::CommandFactory;
use clap::error::ErrorKind;
use uuid::Uuid;

use super::tree::Cli;

/// After one of these, the rest of a line is a command line of the program.
const PROGRAMS: [&str; 3] = ["campanile", "localhost/campanile", "target/dist/campanile"];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Each guide's path and text.
fn guides() -> Vec<(PathBuf, String)> {
    let folders = ["", "docs", "docs/build", "docs/operate"].map(|folder| fs::read_dir(root().join(folder)).unwrap());
    let paths = folders.into_iter().flatten().map(|entry| entry.unwrap().path());
    let pages = paths.filter(|path| path.extension().is_some_and(|end| end == "md"));
    pages.map(|path| (path.clone(), fs::read_to_string(path).unwrap())).collect()
}

/// The words of a line, as a shell splits them. Quoted text is one word.
fn words(line: &str) -> Vec<String> {
    let line = line.replace("UUID", &Uuid::nil().to_string());
    let pieces = line.split(['\'', '"']).enumerate();
    let words = pieces.flat_map(|(number, piece)| match number % 2 {
        0 => piece.split_whitespace().collect(),
        _ => vec![piece],
    });
    words.map(str::to_owned).collect()
}

/// The program's arguments in a line of a shell, if the line runs it.
fn arguments(line: &str) -> Option<Vec<String>> {
    let line = line.replace(';', " ; ").replace("$name", "alice");
    let words: Vec<String> = words(line.split(" # ").next()?);
    let start = words.iter().position(|word| PROGRAMS.contains(&word.as_str()))?;
    // Other programs have it as the name of a service, an image or a file.
    let is_run = start == 0 || ["sudo", "for", "docker", "kubectl"].contains(&words[0].as_str());
    let is_name = words[..start].iter().any(|word| word == "systemctl");
    let ends = [">", "<", "|", ";", "&&"];
    let rest: Vec<String> =
        words[start + 1..].iter().take_while(|word| !ends.contains(&word.as_str())).cloned().collect();
    (is_run && !is_name && !rest.is_empty()).then_some(rest)
}

/// Parses as on a machine with the package. `--version` is no mistake.
fn mistake(arguments: &[String]) -> Option<clap::Error> {
    let line = ["campanile"].into_iter().chain(arguments.iter().map(String::as_str)).map(OsString::from).collect();
    let error = super::parse(line, Some(Path::new("campanile.toml"))).err()?;
    (![ErrorKind::DisplayVersion, ErrorKind::DisplayHelp].contains(&error.kind())).then_some(error)
}

#[test]
fn every_command_line_of_the_guides_parses() {
    let mut parsed = 0;
    let mut findings = Vec::new();
    for (page, text) in guides() {
        let text = text.replace("\\\n", " ");
        let blocks = text.split("```").skip(1).step_by(2).filter_map(|block| block.strip_prefix("sh\n"));
        for arguments in blocks.flat_map(str::lines).filter_map(arguments) {
            parsed += 1;
            findings.extend(mistake(&arguments).map(|error| format!("{}: {arguments:?}: {error}", page.display())));
        }
    }
    assert!(parsed > 150, "only {parsed} lines: the guides are written in another way than this test reads");
    assert!(findings.is_empty(), "{}", findings.join("\n"));
}

/// Sentences leave arguments out, or have placeholders for them. Only the names are checked.
#[test]
fn every_command_and_option_in_a_sentence_exists() {
    let mut cli = Cli::command();
    cli.build();
    let mut findings = Vec::new();
    for (page, text) in guides() {
        let spans = text.split("```").step_by(2).flat_map(|prose| prose.split('`').skip(1).step_by(2));
        for line in spans.filter_map(|span| span.trim_start_matches("sudo ").strip_prefix("campanile ")) {
            let mut command = &cli;
            for word in line.split_whitespace() {
                let is_known = if let Some(option) = word.strip_prefix("--") {
                    command.get_arguments().any(|argument| argument.get_long() == Some(option))
                } else if let Some(below) = command.find_subcommand(word) {
                    command = below;
                    true
                } else {
                    !command.has_subcommands()
                };
                if !is_known {
                    findings.push(format!("{}: campanile {line}: there is no {word}", page.display()));
                }
            }
        }
    }
    assert!(findings.is_empty(), "{}", findings.join("\n"));
}

#[test]
fn the_page_of_app_settings_has_every_option_of_app_set() {
    let cli = Cli::command();
    let app = cli.find_subcommand("app").unwrap();
    let options = |name: &str| -> BTreeSet<&str> {
        app.find_subcommand(name).unwrap().get_arguments().filter_map(clap::Arg::get_long).collect()
    };
    // `app list` has the options that name a node, and no others.
    let settings = &options("set") - &options("list");
    let page = fs::read_to_string(root().join("docs/operate/apps.md")).unwrap();
    let rows = page.lines().filter_map(|line| line.strip_prefix("| `--")?.split('`').next());
    assert_eq!(rows.collect::<BTreeSet<&str>>(), settings);
}
