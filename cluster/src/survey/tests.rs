use super::*;

const SHARD: ShardId = ShardId::META;

fn at(term: u64, node: NodeId, index: u64) -> LogPosition {
    LogPosition { term, node, index }
}

/// Each node has a standing, the end of its log, and its voters. Logs agree unless their positions exclude each other.
fn survey(nodes: &[(NodeId, Standing, LogPosition, &[NodeId])]) -> Survey {
    let node = |(id, standing, last, voters): &(NodeId, Standing, LogPosition, &[NodeId])| {
        let voters: BTreeSet<NodeId> = voters.iter().copied().collect();
        let agrees_with = nodes.iter().map(|other| (other.0, !exclude_each_other(*last, other.2))).collect();
        let replica = ReplicaSurvey {
            applied: Some(*last),
            last: Some(*last),
            voters: vec![voters.clone()],
            agrees_with,
            ..ReplicaSurvey::empty(*standing)
        };
        (*id, NodeSurvey { members: voters, replicas: [(SHARD, replica)].into(), ..NodeSurvey::default() })
    };
    Survey { own: nodes[0].0, shards: 0, nodes: nodes.iter().map(node).collect(), refused_by: [].into() }
}

fn remedy(survey: &Survey) -> Option<Remedy> {
    survey.advice().map(|recovery| recovery.remedy)
}

#[test]
fn a_later_leader_never_has_an_earlier_entry() {
    let applied = at(3, 2, 10);
    for same_log in [at(3, 2, 9), applied, at(3, 2, 11), at(2, 3, 9), at(3, 1, 9), at(4, 1, 11), at(9, 9, 0)] {
        assert!(!exclude_each_other(applied, same_log), "{same_log:?}");
    }
    for other_log in [at(4, 1, 10), at(4, 1, 9), at(3, 3, 10), at(2, 1, 10), at(2, 1, 11)] {
        assert!(exclude_each_other(applied, other_log), "{other_log:?}");
    }
}

#[test]
fn a_former_only_voter_cannot_split_the_cluster() {
    let alone = (1, Standing::Apart, at(2, 1, 5), &[1][..]);
    let member = |id| (id, Standing::Intact, at(1, 1, 50), &[1, 2, 3][..]);
    let all = survey(&[alone, member(2), member(3)]);
    assert_eq!(all.plan_loss(1), Err(LossRefusal::MajorityWorks));
    assert_eq!(remedy(&all), Some(Remedy::Reset { nodes: [1].into() }));
    assert_eq!(survey(&[alone, member(2)]).plan_loss(1), Err(LossRefusal::NoMajority(SHARD)));
    let mut cut_off = survey(&[alone]);
    cut_off.nodes.get_mut(&1).unwrap().heard_of = [2, 3].into();
    assert_eq!(cut_off.plan_loss(1), Err(LossRefusal::NoMajority(SHARD)));
    assert_eq!(remedy(&cut_off), Some(Remedy::Start { nodes: [2, 3].into() }));
}

#[test]
fn a_pair_resumes_by_the_voters_of_the_longer_log() {
    let pair = survey(&[(1, Standing::Intact, at(1, 1, 50), &[1, 2]), (2, Standing::Lost, at(1, 1, 9), &[1, 2, 3])]);
    assert_eq!((pair.verdict(SHARD), remedy(&pair)), (ShardVerdict::Resumes { head: 1 }, None));
}

#[test]
fn only_the_nodes_of_a_history_with_a_majority_accept_the_loss() {
    let voters = &[1, 2, 3][..];
    let rolled_back = |id| (id, Standing::Apart, at(2, 1, 20), voters);
    let split = survey(&[(3, Standing::Intact, at(1, 1, 30), voters), rolled_back(1), rolled_back(2)]);
    assert_eq!(remedy(&split), Some(Remedy::AcceptLoss { node: 1 }));
    assert_eq!(split.plan_loss(3), Err(LossRefusal::NoMajority(SHARD)));
    let plan = split.plan_loss(2).unwrap();
    assert_eq!((&plan[0].kept.nodes, &plan[0].undone[0].nodes), (&[1, 2].into(), &[3].into()));
}

#[test]
fn a_voter_that_only_a_peer_reaches_is_not_taken_for_down() {
    let voters = &[1, 2, 3][..];
    let mut partial = survey(&[(1, Standing::Lost, at(1, 1, 9), voters), (2, Standing::Intact, at(1, 1, 30), voters)]);
    assert!(partial.plan_loss(1).is_ok_and(|plan| plan[0].down == [3].into()));
    partial.nodes.get_mut(&2).unwrap().reaches = [1, 2, 3].into();
    assert_eq!((partial.plan_loss(1), remedy(&partial)), (Err(LossRefusal::Unclear), None));
}

#[test]
fn rolled_back_voters_cannot_continue_while_other_members_are_silent() {
    let rolled_back = |id| (id, Standing::Lost, at(1, 1, 9), &[1, 2, 3][..]);
    let mut cut_off = survey(&[rolled_back(1), rolled_back(2)]);
    cut_off.nodes.get_mut(&1).unwrap().heard_of = [2, 3].into();
    assert!(cut_off.plan_loss(1).is_ok());
    let node = cut_off.nodes.get_mut(&1).unwrap();
    node.members = (1..=5).collect();
    node.heard_of = (2..=5).collect();
    assert_eq!(cut_off.plan_loss(1), Err(LossRefusal::NoMajority(SHARD)));
    assert_eq!(remedy(&cut_off), Some(Remedy::Start { nodes: [3, 4, 5].into() }));
}

#[test]
fn no_reset_is_advised_while_another_shard_needs_the_node() {
    let intact = |id, voters| (id, Standing::Intact, at(1, 1, 30), voters);
    let voters = &[1, 2, 3][..];
    let mut both = survey(&[(1, Standing::Apart, at(2, 1, 20), voters), intact(2, voters), intact(3, voters)]);
    for (id, mut node) in survey(&[intact(1, &[1, 2, 4]), intact(2, &[1, 2, 4])]).nodes {
        both.nodes.get_mut(&id).unwrap().replicas.insert(ShardId(1), node.replicas.remove(&SHARD).unwrap());
    }
    both.shards = 1;
    assert_eq!(remedy(&both), Some(Remedy::Start { nodes: [4].into() }));
}

#[test]
fn no_reset_is_advised_while_a_needed_node_catches_up() {
    let voters = &[1, 2, 3][..];
    let with_second = |standing| {
        let kept = at(2, 1, 20);
        survey(&[
            (1, Standing::Intact, kept, voters),
            (2, standing, kept, voters),
            (3, Standing::Apart, at(1, 1, 30), voters),
        ])
    };
    assert_eq!(remedy(&with_second(Standing::Following { leader: 1, target: None })), None);
    assert_eq!(remedy(&with_second(Standing::Intact)), Some(Remedy::Reset { nodes: [3].into() }));
}
