//! Each argument whose values come from a list names the nearest one for a misspelt value.

use clap::{Arg, Command, CommandFactory};

use super::tree::Cli;

fn arguments(command: &Command, path: &str, found: &mut Vec<(String, Arg)>) {
    let path = format!("{path} {}", command.get_name());
    let with_values = command.get_arguments().filter(|argument| argument.get_action().takes_values());
    found.extend(with_values.map(|argument| (format!("{path} {}", argument.get_id()), argument.clone())));
    command.get_subcommands().for_each(|command| arguments(command, &path, found));
}

/// The error of the argument's parser, if it refuses the value.
fn refusal(argument: &Arg, value: &str) -> Option<String> {
    let alone = Command::default().arg(Arg::new("value").value_parser(argument.get_value_parser().clone()));
    alone.try_get_matches_from(["alone", value]).err().map(|error| error.to_string())
}

/// The values that clap knows, or that a parser of our own lists.
fn choices(argument: &Arg) -> Vec<String> {
    let refusal = refusal(argument, "?").unwrap_or_default();
    let listed = ["[possible values: ", ": expected one of "].iter().find_map(|start| refusal.split_once(*start));
    let listed = listed.and_then(|(_, rest)| rest.split([']', ';', '\n']).next());
    listed.map(|listed| listed.split(", ").map(str::to_owned).collect()).unwrap_or_default()
}

#[test]
fn every_misspelt_choice_is_refused_with_the_nearest_one() {
    let mut all = Vec::new();
    arguments(&Cli::command(), "", &mut all);
    let mut checked = Vec::new();
    for (name, argument) in &all {
        for choice in choices(argument) {
            let refusal = refusal(argument, &format!("{choice}x")).unwrap();
            let tips = [format!("did you mean `{choice}`?"), format!("a similar value exists: '{choice}'")];
            assert!(tips.iter().any(|tip| refusal.contains(tip)), "{name}: {refusal}");
            checked.push(choice);
        }
    }
    for choice in ["messages:send", "auditor", "III", "mask"] {
        assert!(checked.iter().any(|checked| checked == choice), "{choice}");
    }
}
