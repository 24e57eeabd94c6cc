use super::*;
use crate::ids::{AppId, ConversationId, UserId};

#[test]
fn every_level_has_its_place_in_the_table() {
    let levels: Vec<u16> = LEVELS.iter().map(|level| level.level).collect();
    assert_eq!(levels, (OLDEST..=NEWEST).collect::<Vec<_>>());
    assert!(LEVELS.iter().all(|level| !level.description.is_empty()));
}

/// A gate or a rule that is added to a closed level would let released nodes apply the same log differently.
#[test]
fn closed_levels_get_no_new_gates_or_rules() {
    let declared = include_str!("level.rs").lines().filter(|line| line.contains("const ") && !line.contains("EST:"));
    let levels = declared.filter_map(|line| line.split_once(": u16 = ")?.1.strip_suffix(';')?.parse::<u16>().ok());
    let closed = levels.filter(|level| *level <= CLOSED).count();
    assert_eq!(closed, 75, "what is new needs level {}", CLOSED + 1);
}

#[test]
fn a_later_levels_command_waits_for_its_level_and_the_way_there_is_open() {
    let later = Command::Cluster(ClusterCommand::WithdrawJoinTokens);
    assert_eq!((is_allowed(&later, 1), is_allowed(&later, 2), is_allowed(&later, 3)), (false, true, true));
    let by_backend = |command| {
        let app = AppId::new("main").unwrap();
        let alice = UserId::new("alice").unwrap();
        let conversation = ConversationId::private(alice.clone(), alice.clone());
        required_level(&Command::FromBackend { app, conversation, actor: alice, command })
    };
    assert_eq!(by_backend(ConversationCommand::Leave), 6);
    for command in [
        ClusterCommand::SetLevel { level: 2 },
        ClusterCommand::DescribeBuild { node: 1, level: 2, version: "1".to_owned() },
        ClusterCommand::PromoteNode { node: 1 },
    ] {
        assert!(is_allowed(&Command::Cluster(command), OLDEST));
    }
}
