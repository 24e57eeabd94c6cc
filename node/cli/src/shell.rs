//! Shell completions and manual pages, generated from the command line's definitions.

use std::io;

use clap::{Command, CommandFactory};
use clap_mangen::Man;
use node_base::quoting::shell_quoted;

use crate::command_line::tree::{Cli, CompletionsArgs, ManualArgs};
use crate::shared::output::{print, print_raw};
use crate::{Code, CommandFailure, Exit};

pub(crate) fn completions(args: &CompletionsArgs) -> Result<(), CommandFailure> {
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut Cli::command(), "campanile", &mut script);
    print_raw(&String::from_utf8_lossy(&script));
    Ok(())
}

pub(crate) fn manual(args: &ManualArgs) -> Result<(), CommandFailure> {
    let pages = pages().and_then(|pages| {
        std::fs::create_dir_all(&args.dir)?;
        pages.iter().try_for_each(|page| std::fs::write(args.dir.join(&page.file), &page.text))?;
        Ok(pages.len())
    });
    let written = pages.map_err(|error| {
        let message = format!("cannot write the manual to {}", args.dir.display());
        CommandFailure::new(Code::File, Exit::Failed, message).because(&error)
    })?;
    let first = shell_quoted(args.dir.join("campanile.1").display());
    print(format_args!("{written} pages are in {}\nnext: man -l {first}", args.dir.display()));
    Ok(())
}

struct ManualPage {
    file: String,
    text: Vec<u8>,
}

/// One page for the program, and one for each visible command.
fn pages() -> io::Result<Vec<ManualPage>> {
    let mut program = Cli::command().disable_help_subcommand(true);
    program.build();
    let mut pages = Vec::new();
    add(&program, &mut pages)?;
    Ok(pages)
}

fn add(command: &Command, pages: &mut Vec<ManualPage>) -> io::Result<()> {
    pages.push(page(command)?);
    command.get_subcommands().filter(|command| !command.is_hide_set()).try_for_each(|command| add(command, pages))
}

fn page(command: &Command) -> io::Result<ManualPage> {
    let man = Man::new(command.clone());
    let file = man.get_filename();
    let name = file.trim_end_matches(".1").to_uppercase();
    // The page has no date, so that the same program generates the same page.
    let title = format!(".TH \"{name}\" 1 \"\" \"Campanile {}\" \"Campanile\"\n", env!("CARGO_PKG_VERSION"));
    let mut text = title.into_bytes();
    man.render_name_section(&mut text)?;
    man.render_synopsis_section(&mut text)?;
    man.render_description_section(&mut text)?;
    man.render_options_section(&mut text)?;
    if command.has_subcommands() {
        man.render_subcommands_section(&mut text)?;
    }
    let below = command.get_after_help().map(|help| notes(&help.to_string())).unwrap_or_default();
    text.extend(below.bytes());
    Ok(ManualPage { file, text })
}

/// Notes under a command's help: sentences, which are filled, and indented lines, which are kept.
fn notes(help: &str) -> String {
    let mut text = String::new();
    let mut is_preformatted = false;
    let mut after_blank = false;
    for line in help.lines() {
        let indented = line.starts_with(' ');
        if indented != is_preformatted {
            text.push_str(if indented { ".nf\n" } else { ".fi\n" });
            is_preformatted = indented;
        }
        match line {
            "" => {}
            "Example:" | "Examples:" => text.push_str(".SH EXAMPLES\n"),
            "Exit codes:" => text.push_str(".SH EXIT STATUS\n"),
            _ => {
                let paragraph = if after_blank && !indented { ".PP\n" } else { "" };
                let prefix = if text.is_empty() { ".SH NOTES\n" } else { paragraph };
                text += &format!("{prefix}{}\n", escape_troff(line));
            }
        }
        after_blank = line.is_empty();
    }
    if is_preformatted {
        text.push_str(".fi\n");
    }
    text
}

/// Escapes text for troff. Hyphens can be copied.
fn escape_troff(line: &str) -> String {
    let text = line.replace('\\', "\\e").replace('-', "\\-").replace('\'', "\\(aq").replace('`', "\\(ga");
    if text.starts_with('.') { format!("\\&{text}") } else { text }
}

#[cfg(test)]
mod tests {
    use clap::ValueEnum;
    use clap_complete::Shell;

    use super::*;

    #[test]
    fn every_command_that_is_shown_has_a_page() {
        let pages = pages().unwrap();
        let has = |file: &str| pages.iter().any(|page| page.file == file);
        assert!(has("campanile.1") && has("campanile-node.1") && has("campanile-node-start.1"));
        assert!(pages.iter().all(|page| !page.file.contains("help") && !page.text.is_empty()));
    }

    #[test]
    fn examples_stay_as_they_are_and_sentences_flow() {
        let help = ".TH is text\nand more.\n\nExamples:\n  campanile dev --port 0\n  .x 'a\\b'";
        let expected = "\
.SH NOTES
\\&.TH is text
and more.
.SH EXAMPLES
.nf
  campanile dev \\-\\-port 0
  .x \\(aqa\\eb\\(aq
.fi
";
        assert_eq!(notes(help), expected);
    }

    #[test]
    fn each_shell_has_completions_that_know_the_commands() {
        for shell in Shell::value_variants() {
            let mut script = Vec::new();
            clap_complete::generate(*shell, &mut Cli::command(), "campanile", &mut script);
            let script = String::from_utf8(script).unwrap();
            assert!(script.contains("metrics-token") && script.contains("campanile"), "{shell}");
        }
    }
}
