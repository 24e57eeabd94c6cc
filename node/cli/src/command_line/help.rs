//! The program's own help, with its commands under headings. clap has only one list for them.

use clap::{Command, CommandFactory};

use super::tree::Cli;

const HEADINGS: [(&str, &str); 4] = [
    ("Try it", "demo dev send tail"),
    ("Run it", "cluster node shard config backup doctor top support completions manual"),
    (
        "People and apps",
        "user invitation group app provider ldap identity import export hooks filter push retention deferred",
    ),
    (
        "Security and privacy",
        "staff access login logout security incident audit evidence keys privacy policy disclosure",
    ),
];

const MANUAL: &str = "\
`campanile COMMAND --help` explains a command. The manual begins at
docs/README.md, in the source or in /usr/share/doc/campanile.";

/// The command line, with its help.
pub(crate) fn command_line() -> Command {
    let program = Cli::command();
    let style = *program.get_styles().get_header();
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n\n".to_owned();
    for (heading, names) in HEADINGS {
        template += &format!("{style}{heading}:{style:#}\n{}\n", list(&program, names));
    }
    program.help_template(format!("{template}{style}Options:{style:#}\n{{options}}{{after-help}}\n\n{MANUAL}"))
}

/// Lets clap align and wrap the rows of these commands.
fn list(program: &Command, names: &'static str) -> String {
    let row = |name: &'static str| {
        let about = program.find_subcommand(name).and_then(Command::get_about);
        Command::new(name).about(about.cloned().unwrap_or_default())
    };
    let rows = Command::new("rows").subcommands(names.split(' ').map(row)).disable_help_subcommand(true);
    rows.max_term_width(110).help_template("{subcommands}").render_help().ansi().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_stands_under_one_heading() {
        let mut listed: Vec<&str> = HEADINGS.iter().flat_map(|(_, names)| names.split(' ')).collect();
        let program = Cli::command();
        let mut commands: Vec<&str> = program.get_subcommands().map(Command::get_name).collect();
        listed.sort_unstable();
        commands.sort_unstable();
        assert_eq!(listed, commands);
    }
}
