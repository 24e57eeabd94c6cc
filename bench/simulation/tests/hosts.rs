//! Hosts that half fail, have thin links, or are deployed again.

use simulation::hosts::{self, CatchUp, Fault, Role};

/// The first seeds, or ten times as many with `JOURNEY_SCALE=10`.
fn seeds(count: u64) -> std::ops::Range<u64> {
    0..count * std::env::var("JOURNEY_SCALE").ok().and_then(|scale| scale.parse().ok()).unwrap_or(1)
}

fn assert_ends_well(stories: impl IntoIterator<Item = (String, Vec<String>)>) {
    let failed = stories.into_iter().filter(|(_, wrong)| !wrong.is_empty());
    let failed: Vec<String> = failed.map(|(story, wrong)| format!("{story}:\n  {}", wrong.join("\n  "))).collect();
    assert!(failed.is_empty(), "{} stories failed\n{}", failed.len(), failed.join("\n"));
}

fn with_seeds(count: u64, story: impl Fn(u64) -> Vec<String>) {
    assert_ends_well(seeds(count).map(|seed| (format!("seed {seed}"), story(seed))));
}

fn cross_faults_with_roles(another_lags: bool) {
    let rows = seeds(1).flat_map(|_| Fault::ALL).flat_map(|fault| Role::ALL.map(|role| (fault, role)));
    assert_ends_well((0..).zip(rows).map(|(seed, (fault, role))| {
        (format!("{fault:?}, {role:?}, seed {seed}"), hosts::half_fail(seed, fault, role, another_lags))
    }));
}

#[test]
fn with_one_half_failed_node_all_users_are_served_and_no_ack_is_lost() {
    cross_faults_with_roles(false);
}

#[test]
fn that_also_holds_while_another_node_lags() {
    cross_faults_with_roles(true);
}

#[test]
fn a_second_founding_serves_no_user_and_overwrites_nothing() {
    with_seeds(3, hosts::deploy_twice);
}

#[test]
fn two_empty_nodes_make_no_majority_until_the_loss_is_accepted() {
    with_seeds(2, hosts::lose_two_disks);
}

#[test]
fn the_only_copy_stays_after_a_rollback_that_no_running_node_could_notice() {
    with_seeds(4, hosts::roll_back_unnoticed);
}

#[test]
fn two_histories_with_the_same_terms_do_not_mix() {
    with_seeds(3, hosts::roll_back_two);
}

#[test]
fn a_node_catches_up_over_a_thin_link() {
    for way in [CatchUp::Entries, CatchUp::Copy] {
        with_seeds(2, |seed| hosts::catch_up(seed, way));
    }
}

#[test]
fn slow_disks_elect_a_leader() {
    with_seeds(4, hosts::elect_on_slow_disks);
}
