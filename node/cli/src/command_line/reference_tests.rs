//! Generates `docs/reference/commands.md` and a page for each group of commands from the command line, and
//! `settings.md` from the configuration with all keys. `just generate` updates them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;

use clap::{Arg, Command, CommandFactory};

use super::tree::Cli;
use crate::golden::{is_page, page_path};
use node_base::config::{DEFAULT, SettingScope};

/// An argument that at least this many commands share is described once, in `commands.md`.
const COMMON: usize = 20;

/// A command gets an example if it introduces this many options with values. Its line of usage explains a simpler one.
const NEEDS_EXAMPLE: usize = 3;

const LOST_OUTPUT: &str = "\
## Output that cannot be written

| command | closed pipe, as after `head` | other errors, such as a full disk |
|---|---|---|
| one that only prints | no error; a check keeps its exit code | error `C2007`, exit code 1 |
| `tail`, `hooks listen` | ends at once, with 0 | error `C2007`, exit code 1 |
| one that changes something | is carried out, then fails with `C2007`, and says how to replace a lost secret | the same |
| `node start`, `demo`, `dev`, `hooks listen --forward` | goes on | goes on |

A command that prints a new secret refuses a closed output (`>&-`), and warns if its output is `/dev/null`.
";

/// The page of the commands that are in no group.
const OTHER: &str = "other";

fn subcommands(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|command| !command.is_hide_set() && command.get_name() != "help")
}

/// The commands without subcommands at or below `command`, in the order of the help, with their full names.
fn leaves<'a>(command: &'a Command, name: &str) -> Vec<(String, &'a Command)> {
    if !command.has_subcommands() {
        return vec![(name.to_owned(), command)];
    }
    subcommands(command).flat_map(|below| leaves(below, &format!("{name} {}", below.get_name()))).collect()
}

fn arguments(command: &Command) -> impl Iterator<Item = &Arg> {
    command.get_arguments().filter(|argument| !argument.is_hide_set() && argument.get_id() != "help")
}

fn built_cli() -> Command {
    let mut cli = Cli::command();
    cli.build();
    cli
}

fn row(argument: &Arg) -> String {
    let help = argument.get_long_help().or(argument.get_help()).map(ToString::to_string).unwrap_or_default();
    let mut text = help.split_whitespace().collect::<Vec<_>>().join(" ");
    let values: Vec<String> = argument
        .get_possible_values()
        .iter()
        .map(|value| match value.get_help() {
            Some(help) => format!("`{}` ({help})", value.get_name()),
            None => format!("`{}`", value.get_name()),
        })
        .collect();
    if !values.is_empty() && !argument.is_hide_possible_values_set() {
        write!(text, ". One of {}", values.join(", ")).unwrap();
    }
    let defaults: Vec<_> = argument.get_default_values().iter().map(|value| value.to_string_lossy()).collect();
    let default = defaults.join(" ");
    if argument.get_action().takes_values() && !argument.is_hide_default_value_set() && !default.is_empty() {
        write!(text, " [default: {default}]").unwrap();
    }
    format!("- `{argument}`: {text}\n")
}

/// Splits the notes under a command's help into its sentences and its examples.
fn notes(command: &Command) -> (String, String) {
    let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    let parts = help.split_once("Examples:\n").or_else(|| help.split_once("Example:\n"));
    let (sentences, examples) = parts.unwrap_or((help.as_str(), ""));
    (sentences.trim_end().to_owned(), examples.to_owned())
}

/// Writes sentences as paragraphs, and indented lines as blocks of code.
fn put_sentences(page: &mut String, sentences: &str) {
    let mut code = false;
    for line in sentences.lines() {
        let indented = line.starts_with(' ');
        if (indented != code || line.is_empty()) && !page.ends_with("\n\n") {
            page.push('\n');
        }
        if line.is_empty() {
            continue;
        }
        code = indented;
        let margin = if indented { "   " } else { "" };
        writeln!(page, "{margin}{line}").unwrap();
    }
    if !sentences.is_empty() {
        page.push('\n');
    }
}

/// The first example of the command itself, on one line and without its remark.
fn first_example(examples: &str, name: &str) -> Option<String> {
    let mut lines = examples.lines().map(str::trim).skip_while(|line| !line.starts_with(name));
    let mut example = lines.next()?.to_owned();
    while example.ends_with('\\') {
        example.pop();
        example.push_str(lines.next()?);
    }
    example.split("   ").next().map(str::to_owned)
}

/// The rows of the arguments that many commands share.
fn common_rows(cli: &Command) -> BTreeSet<String> {
    let mut times: BTreeMap<String, usize> = BTreeMap::new();
    for (_, command) in leaves(cli, "campanile") {
        for argument in arguments(command) {
            *times.entry(row(argument)).or_default() += 1;
        }
    }
    times.into_iter().filter(|(_, times)| *times >= COMMON).map(|(row, _)| row).collect()
}

fn group_page(title: &str, commands: &[(String, &Command)], common: &BTreeSet<String>) -> String {
    let mut page = format!("# {title}\n\nSee also the [common arguments](../commands.md#common-arguments).\n\n");
    // The latest row of each argument on this page. An equal one is not repeated.
    let mut described: BTreeMap<String, String> = BTreeMap::new();
    for (name, command) in commands {
        write!(page, "## {name}\n\n{}.\n\n", command.get_about().unwrap()).unwrap();
        let usage = Command::clone(command).render_usage().to_string();
        let usage = usage.trim_start_matches("Usage: ").replace(" [OPTIONS]", "");
        if usage != *name {
            write!(page, "    {usage}\n\n").unwrap();
        }
        let mut rows = String::new();
        let mut repeated = Vec::new();
        let mut options_with_values = 0;
        for argument in arguments(command).filter(|argument| !common.contains(&row(argument))) {
            let spelling = argument.to_string();
            // Without a remark, readers would take such an argument for the common one.
            let looks_common = common.iter().any(|line| line.starts_with(&format!("- `{spelling}`")));
            if described.insert(spelling.clone(), row(argument)) != Some(row(argument)) {
                rows.push_str(&row(argument));
                options_with_values += usize::from(!argument.is_positional() && argument.get_action().takes_values());
            } else if looks_common || !usage.contains(&spelling) {
                repeated.push(format!("`{}`", spelling.split(' ').next().unwrap()));
            }
        }
        if !rows.is_empty() {
            writeln!(page, "{rows}").unwrap();
        }
        if !repeated.is_empty() {
            write!(page, "As above: {}.\n\n", repeated.join(", ")).unwrap();
        }
        let (sentences, examples) = notes(command);
        put_sentences(&mut page, &sentences);
        if let Some(example) = first_example(&examples, name).filter(|_| options_with_values >= NEEDS_EXAMPLE) {
            write!(page, "Example:\n\n    {example}\n\n").unwrap();
        }
    }
    page.trim_end().to_owned() + "\n"
}

/// Returns `commands.md`, and the pages of the groups by their file names.
fn command_pages() -> (String, BTreeMap<String, String>) {
    let cli = built_cli();
    let common = common_rows(&cli);
    let mut index = "# Commands\n\nGenerated from the program. `campanile COMMAND --help` has the same text, with more examples.\n\n\
                     A line of usage leaves out the options that you may omit. An argument without a description is a common one, or else is described further up its page.\n\n\
                     | command | purpose |\n|---|---|\n"
        .to_owned();
    let mut pages = BTreeMap::new();
    let mut others = Vec::new();
    for command in subcommands(&cli) {
        let word = command.get_name();
        let name = format!("campanile {word}");
        let link = if command.has_subcommands() {
            pages.insert(format!("{word}.md"), group_page(&name, &leaves(command, &name), &common));
            format!("{word}.md")
        } else {
            others.push((name, command));
            format!("{OTHER}.md#campanile-{word}")
        };
        writeln!(index, "| [`{word}`](commands/{link}) | {} |", command.get_about().unwrap()).unwrap();
    }
    pages.insert(format!("{OTHER}.md"), group_page("Other commands", &others, &common));
    index.push_str("\n## Common arguments\n\nMost commands that ask a node have these.\n\n");
    index.extend(common);
    index.push_str("\n## Exit codes\n\n");
    put_sentences(&mut index, notes(&cli).0.trim_start_matches("Exit codes:\n"));
    index.push_str(LOST_OUTPUT);
    (index, pages)
}

fn settings_page() -> String {
    let (head, sections) = DEFAULT.split_once("\n\n").unwrap();
    let head: Vec<&str> = head.lines().map(|line| line.trim_start_matches("# ")).collect();
    let mut page = format!("# Settings\n\n{}\n", head.join("\n"));
    let name = |block: &str| block.lines().next().filter(|line| line.starts_with('[')).map(str::to_owned);
    // A table that is not set by default is a block of comments.
    let commented_name = |block: &str| {
        let alone = block.lines().all(|line| line.starts_with('#'));
        block.lines().find_map(|line| line.strip_prefix("# [").filter(|_| alone).map(|rest| format!("[{rest}")))
    };
    let mut open = false;
    for block in sections.trim_end().split("\n\n") {
        match name(block).or_else(|| commented_name(block)) {
            Some(name) => {
                let end = if open { "```\n" } else { "" };
                write!(page, "{end}\n## `{name}`\n\n```toml\n").unwrap();
            }
            None => page.push('\n'),
        }
        writeln!(page, "{block}").unwrap();
        open = true;
    }
    page + "```\n" + &scopes_section()
}

fn scopes_section() -> String {
    let keys = |scope: SettingScope| scope.keys().iter().map(|key| format!("`{key}`")).collect::<Vec<_>>().join(", ");
    format!(
        "\n## Whom a setting belongs to\n\nThe name of a section stands for all of its keys.\n\n\
         - **The node.** Each new node gets its own: {}.\n\
         - **The machine.** A restore carries these over, and a join does not: {}.\n\
         - **The cluster.** A restore and a join carry these over, and `cluster status` names those in which nodes differ: {}.\n\n\
         A join marks the lines that it carried with `# from the cluster`. If the file has the same key without that mark, \
         your own line counts.\n",
        keys(SettingScope::Node),
        keys(SettingScope::Machine),
        keys(SettingScope::Cluster)
    )
}

#[test]
fn generated_pages_of_commands_and_settings_are_what_the_code_has() {
    let (index, groups) = command_pages();
    is_page("commands.md", &index);
    is_page("settings.md", &settings_page());
    for (file, page) in &groups {
        is_page(&format!("commands/{file}"), page);
    }
    for entry in fs::read_dir(page_path("commands")).unwrap() {
        let file = entry.unwrap().file_name().into_string().unwrap();
        assert!(groups.contains_key(&file), "docs/reference/commands/{file} describes no command: delete it");
    }
}

#[test]
fn every_argument_has_a_help_text() {
    let cli = built_cli();
    let mut silent = Vec::new();
    for (name, command) in leaves(&cli, "campanile") {
        let without = arguments(command).filter(|argument| argument.get_help().is_none());
        silent.extend(without.map(|argument| format!("{name} {argument}")));
    }
    assert!(silent.is_empty(), "give these a doc comment: {silent:#?}");
}

#[test]
fn an_example_is_one_line_of_the_command_itself() {
    let examples = "  campanile backup key new k\n  campanile backup run --key k \\\n    --to b      every night\n";
    assert_eq!(first_example(examples, "campanile backup run").unwrap(), "campanile backup run --key k --to b");
    assert_eq!(first_example(examples, "campanile backup drill"), None);
}
