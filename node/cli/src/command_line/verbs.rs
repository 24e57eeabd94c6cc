//! Suggests commands for a verb that was typed without its noun, or after the wrong one.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Command, CommandFactory};

use super::tree::Cli;

/// Adds the commands that end in the unknown word to the error.
pub(super) fn suggest(mut error: clap::Error, arguments: &[OsString]) -> clap::Error {
    let (ErrorKind::InvalidSubcommand, Some(ContextValue::String(verb))) =
        (error.kind(), error.get(ContextKind::InvalidSubcommand))
    else {
        return error;
    };
    let words = arguments.iter().skip(1).map(|word| word.to_string_lossy());
    let nouns: String = words.take_while(|word| word != verb).map(|noun| format!("{noun} ")).collect();
    let mut commands = ending_in(&Cli::command(), verb);
    if commands.iter().any(|command| command.starts_with(&nouns)) {
        commands.retain(|command| command.starts_with(&nouns));
        // clap's suggestions only look alike: `staff` for `start`.
        error.remove(ContextKind::SuggestedSubcommand);
    }
    if !commands.is_empty() {
        let tips = commands.iter().map(|command| format!("try 'campanile {command}'").into());
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips.collect()));
    }
    error
}

/// The commands below `parent` whose last word is `verb`.
fn ending_in(parent: &Command, verb: &str) -> Vec<String> {
    let mut found = Vec::new();
    for command in parent.get_subcommands() {
        let name = command.get_name();
        if command.has_subcommands() {
            found.extend(ending_in(command, verb).iter().map(|rest| format!("{name} {rest}")));
        } else if name == verb || command.get_all_aliases().any(|alias| alias == verb) {
            found.push(name.to_owned());
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(line: &str) -> String {
        crate::command_line::parse(line.split(' ').map(OsString::from).collect(), None).unwrap_err().to_string()
    }

    #[test]
    fn a_verb_suggests_the_commands_that_have_it() {
        for (line, meant, not_meant) in [
            ("campanile start --config c.toml", "'campanile node start'", "staff"),
            ("campanile status", "'campanile cluster status'", "staff"),
            ("campanile reset-password", "'campanile user reset'", "retention"),
            ("campanile node status", "'campanile cluster status'", "staff"),
            ("campanile app revoke", "'campanile app api-key revoke'", "staff"),
            ("campanile clutser", "'cluster'", "try 'campanile"),
        ] {
            let said = refusal(line);
            assert!(said.contains(meant) && !said.contains(not_meant), "{line}: {said}");
        }
    }
}
