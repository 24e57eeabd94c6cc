use super::*;
use crate::plan::ReplayPace;

#[test]
fn the_help_lists_each_command_once_and_the_loads_first() {
    let cli = BenchCli::command();
    let help = with_headings(cli.clone()).render_help().to_string();
    for command in cli.get_subcommands() {
        let line = format!("\n  {} ", command.get_name());
        assert_eq!(help.matches(&line).count(), usize::from(!command.is_hide_set()), "{line}");
    }
    assert!(TOOLS.iter().chain(&OWN_CHECKS).all(|name| cli.find_subcommand(name).is_some()));
    assert!(
        ["  day ", "Planning", "  sizing ", "Checks of", "  bans "].map(|word| help.find(word).unwrap()).is_sorted()
    );
}

#[test]
fn the_command_line_is_consistent() {
    BenchCli::command().debug_assert();
    let BenchCommand::Replay(replay) =
        BenchCli::try_parse_from(["b", "replay", "logs"]).map(|cli| cli.command).unwrap()
    else {
        panic!("a replay")
    };
    assert!(replay.cluster.target().is_err(), "a cluster must be named");
    assert!(BenchCli::try_parse_from(["b", "replay", "logs", "--target", "wss://a:1"]).is_err(), "a key must be named");
    let kill = ["b", "replay", "logs", "--spawn", "3", "--kill-leader-at", "50%", "--speed", "60"];
    let BenchCommand::Replay(replay) = BenchCli::try_parse_from(kill).map(|cli| cli.command).unwrap() else {
        panic!("a replay")
    };
    let seen = (replay.kill_leader_at, replay.speed, replay.cluster.spawn);
    assert_eq!(seen, (Some(50), ReplayPace::Times(60), Some(3)));
    assert_eq!((replay::percent("100%"), replay::pace("0")).0, Err("expected 0% to 99%".to_owned()));
    assert!(replay::pace("0").is_err());
}
