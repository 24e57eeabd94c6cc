//! Each loss of data, crossed with each change of members, on one to five nodes.

use simulation::rollbacks::{Change, Loss, Scenario, roll_back, roll_back_unnoticed, roll_back_unreachable};

fn is_journey() -> bool {
    std::env::var_os("JOURNEY_SCALE").is_some()
}

fn permutations(places: Vec<usize>) -> Vec<Vec<usize>> {
    if places.len() < 2 {
        return vec![places];
    }
    let beginning_with = |first: &usize| {
        let rest = permutations(places.iter().copied().filter(|place| place != first).collect());
        rest.into_iter().map(|rest| [vec![*first], rest].concat()).collect::<Vec<_>>()
    };
    places.iter().flat_map(beginning_with).collect()
}

/// The journeys try every order of starts. Otherwise each row has one, beside the restart of the affected nodes alone.
fn cross(loss: Loss) {
    let sizes = Change::ALL.into_iter().flat_map(|change| (1..=5).map(move |nodes| (change, nodes)));
    // Only a backup helps if no node has any data left.
    let sizes = sizes.filter(|(_, nodes)| loss != Loss::TwoWiped || *nodes > 2);
    let mut failed = Vec::new();
    let first_seed: usize = std::env::var("CAMPANILE_SEED").ok().and_then(|seed| seed.parse().ok()).unwrap_or(0);
    let mut seed = first_seed as u64;
    for (row, (change, nodes)) in sizes.filter(|(change, nodes)| change.founders(*nodes).is_some()).enumerate() {
        let mut orders = permutations((0..nodes as usize).collect());
        if !is_journey() {
            orders = vec![orders.swap_remove((row * 7 + first_seed) % orders.len())];
        }
        for order in orders.into_iter().map(Some).chain([None]) {
            seed += 1;
            let scenario = Scenario { loss, change, nodes, order };
            let wrong = roll_back(seed, &scenario);
            failed.extend((!wrong.is_empty()).then(|| format!("{scenario:?}, seed {seed}:\n  {}", wrong.join("\n  "))));
        }
    }
    assert!(failed.is_empty(), "{} scenarios failed\n{}", failed.len(), failed.join("\n"));
}

#[test]
fn cluster_recovers_from_one_wiped_node() {
    cross(Loss::Wiped);
}

#[test]
fn cluster_recovers_from_two_wiped_nodes() {
    cross(Loss::TwoWiped);
}

#[test]
fn cluster_recovers_from_one_rollback() {
    cross(Loss::RolledBack);
}

#[test]
fn cluster_recovers_from_rollbacks_to_different_moments() {
    cross(Loss::AllRolledBack);
}

fn check_equal_terms(scenario: fn(u64) -> Vec<String>, quick_seeds: Vec<u64>) {
    let seeds = if is_journey() { (0..200).collect() } else { quick_seeds };
    let results = seeds.into_iter().map(|seed| (seed, scenario(seed)));
    let failed: Vec<_> = results.filter(|it| !it.1.is_empty()).collect();
    assert!(failed.is_empty(), "{failed:#?}");
}

#[test]
fn histories_with_equal_terms_are_not_mixed() {
    check_equal_terms(roll_back_unnoticed, (0..12).collect());
}

#[test]
fn other_history_is_found_once_an_unreachable_leader_answers() {
    // With most other seeds, terms or repeated entries show the fork.
    check_equal_terms(roll_back_unreachable, vec![40, 62, 99, 163, 184]);
}

/// The reset of nodes 1 and 2 would leave only a learner of the data shards.
#[test]
fn cluster_recovers_when_the_newest_node_is_not_yet_a_voter() {
    let scenario = Scenario { loss: Loss::AllRolledBack, change: Change::Grown, nodes: 3, order: Some(vec![0, 1, 2]) };
    assert_eq!(roll_back(315, &scenario), Vec::<String>::new());
}
