//! The status as an operator reads it.

use cluster::{ClockState, ClockStatus, OtherClock, PeerStatus, ReplicaLag, ScrubProgress, Unfit, UnfitCause};

use super::*;
use crate::doctor::{Finding, Severity, running};
use crate::shared::admin::NodesArgs;
use crate::shared::copies::MissingCopies;
use crate::top::answers::NodeAnswers;
use crate::top::metrics_page::MetricsPage;
use node_control::status::StorageStatus;
use node_control::status::{Assessment, PresenceInfo};

fn node(id: NodeId, applied: u64) -> NodeAnswer {
    let peers = [(1, true), (2, false)].map(|(node, connected)| PeerStatus {
        node,
        address: format!("127.0.0.1:{node}"),
        connected,
        leaving: false,
        state: "active".into(),
        zone: String::new(),
        client: String::new(),
        admin: String::new(),
        version: connected.then_some(3),
        release: None,
        supports: Some(2),
        refused: (!connected).then(|| "it speaks another version".to_owned()),
        ..PeerStatus::default()
    });
    let shard = |shard, leader: Option<u64>| ShardStatus {
        shard: ShardId(shard),
        takes_writes: leader.is_some(),
        held: true,
        leader,
        voters: Vec::new(),
        learners: Vec::new(),
        preferred: None,
        term: 4,
        last: 10,
        applied,
        failed: None,
        diverged: None,
        integrity: Integrity::default(),
        purged: 0,
        snapshots: 0,
        lag: Vec::new(),
    };
    let status = NodeStatus {
        version: "1.0".into(),
        uptime_ms: 61_000,
        sessions: 3,
        draining: false,
        closed: None,
        storage: StorageStatus { bytes_on_disk: 3 << 20, ..StorageStatus::default() },
        presence: PresenceInfo::default(),
        passwords: Default::default(),
        files: Default::default(),
        shared_address: None,
        authorities: Vec::new(),
        restore: Default::default(),
        audit_logs: Default::default(),
        bucket_error: None,
        jobs: Vec::new(),
        settings: Default::default(),
        cluster: ClusterStatus {
            recovery: None,
            cluster: "c".into(),
            node: id,
            level: 10,
            supported: 10,
            copies: 3,
            peers: peers.to_vec(),
            shards: vec![shard(0, Some(1)), shard(1, None)],
            scrub: ScrubProgress::default(),
            clock: ClockStatus::default(),
        },
    };
    NodeAnswer {
        admin: format!("https://{id}"),
        status: Some(status),
        differing_settings: Default::default(),
        deferred_waiting: Default::default(),
        cluster_files: Some(ClusterFiles { known: true, ..ClusterFiles::default() }),
        digests: None,
        error: None,
    }
}

#[test]
fn an_upgrade_that_every_node_supports_is_announced() {
    let mut answer = node(1, 10);
    answer.status.as_mut().unwrap().cluster.supported = 11;
    let text = report(&[answer]);
    let line = "upgrade available, to feature level 11: run campanile cluster upgrade";
    assert_eq!(text.lines().nth(1), Some(line), "{text}");
}

#[test]
fn whether_files_lack_copies_is_said_of_the_whole_cluster() {
    let lines = |cluster_files: Option<ClusterFiles>| {
        let mut answer = NodeAnswer { cluster_files, ..node(1, 10) };
        answer.status.as_mut().unwrap().files = FileCounts { files: 15, bytes: 3 << 20, ..FileCounts::default() };
        let status = answer.status.clone().unwrap();
        files(&[(&answer, &status)]).unwrap()
    };
    let all = ClusterFiles { files: 20, lacking: 0, known: true, silent: Vec::new() };
    assert_eq!(lines(Some(all.clone())), "node 1 has 15 files of messages, 3.0 MiB\nall 20 files have their copies");
    let lacking = ClusterFiles { lacking: 8, silent: vec![3], ..all.clone() };
    assert!(lines(Some(lacking)).ends_with("\n8 files lack a copy, of 20; node 3 has not reported its files"));
    assert!(
        lines(Some(ClusterFiles { known: false, ..all })).contains("\nit is not known yet whether files lack a copy")
    );
    assert!(lines(None).ends_with("did not say"));
}

fn digest(applied: u64, digest: &str) -> ShardDigest {
    ShardDigest { shard: ShardId(1), applied, digest: digest.into(), records: 5 }
}

#[test]
fn nodes_shards_and_lag_are_shown_and_a_silent_node_is_named() {
    let silent = NodeAnswer {
        admin: "https://3".into(),
        status: None,
        differing_settings: Default::default(),
        deferred_waiting: Default::default(),
        cluster_files: None,
        digests: None,
        error: Some("refused".into()),
    };
    let text = report(&[node(1, 10), node(2, 7), silent]);
    let expected = "\
cluster c, as node 1 sees it (campanile 1.0), feature level 10, 2 copies of each shard (3 with more nodes)

NO WRITES: shard 1 accepts no writes: too few voters are reachable; unreachable: node 2

next: start a node that is down. If most are permanently lost, stop the others, and save their data: campanile backup rescue --help

node  peers at     zone  state   reachable  sessions  on disk  up
1     127.0.0.1:1  -     active  yes        3         3.0 MiB  61 s
2     127.0.0.1:2  -     active  no         3         3.0 MiB  61 s
connection to node 2 refused: it speaks another version
no status from https://3: refused

shard  leader  term  applied  lag on 1  lag on 2
meta   1       4     10       0         3
1      none    4     10       0         3";
    assert_eq!(text, expected);
}

#[test]
fn replicas_are_equal_different_or_not_comparable() {
    let a = digest(9, "aa");
    let b = digest(9, "bb");
    let later = digest(11, "cc");
    assert_eq!(verdict(&[(1, &a), (2, &a)]), "2 equal");
    assert_eq!(verdict(&[(1, &a), (2, &b)]), "DIFFERENT at the same index: 1: aa, 2: bb");
    assert!(verdict(&[(1, &a), (2, &later)]).starts_with("at different indexes"));
    assert_eq!(verdict(&[(1, &a)]), "only one queried");
}

#[test]
fn damage_and_scrubs_are_shown_once_there_are_any() {
    let mut answer = node(2, 10);
    let status = answer.status.as_mut().unwrap();
    status.cluster.shards[1].integrity = Integrity {
        found: 3,
        same_file: 0,
        repaired: 2,
        dropped: 0,
        pending: 1,
        quarantined: false,
        last: Some("corrupt log record 4 of shard 1".to_owned()),
        stuck: Some("no peer answers".to_owned()),
        ..Integrity::default()
    };
    status.cluster.scrub = ScrubProgress {
        at: Some(ShardId(1)),
        began_ms: 1,
        records: 50,
        bytes: 2_048,
        damaged: 3,
        ..Default::default()
    };
    let status = answer.status.clone().unwrap();
    let expected = "\
DAMAGE on node 2, shard 1: 3 found, 2 repaired, 1 being repaired; last: corrupt log record 4 of shard 1; \
not repaired yet: no peer answers
scrub on node 2: at shard 1, 50 records (2.0 KiB), 3 damaged";
    assert_eq!(damage(&[(&answer, &status)]).as_deref(), Some(expected));
    let whole = node(1, 10);
    let status = whole.status.clone().unwrap();
    assert_eq!(damage(&[(&whole, &status)]), None);
}

#[test]
fn a_database_that_should_be_compacted_says_what_it_waits_for() {
    let mut answer = node(2, 10);
    let storage = &mut answer.status.as_mut().unwrap().storage;
    storage.compaction_due = true;
    storage.dead_percent = 91;
    let status = answer.status.clone().unwrap();
    let text = |status: &NodeStatus| compactions(&[(&answer, status)]);
    assert_eq!(text(&status).as_deref(), Some("node 2 needs to compact its database, and will do so next"));
    let mut waiting = status.clone();
    waiting.storage.compaction_waits = Some("node 3 cannot be reached".to_owned());
    let expected = "node 2 needs to compact its database, and is waiting: node 3 cannot be reached";
    assert_eq!(text(&waiting).as_deref(), Some(expected));
    assert_eq!(on_disk(&waiting.storage), "3.0 MiB, 91 % dead");
    assert_eq!(text(node(1, 10).status.as_ref().unwrap()), None);
}

#[test]
fn a_wrong_clock_is_named_by_its_node_or_by_others() {
    let mut first = node(1, 10);
    let mut second = node(2, 10);
    let clock = |answer: &mut NodeAnswer, clock| answer.status.as_mut().unwrap().cluster.clock = clock;
    let others = vec![OtherClock { node: 2, ahead_ms: 90_000 }, OtherClock { node: 3, ahead_ms: -7_200_000 }];
    clock(&mut first, ClockStatus { others, ..ClockStatus::default() });
    clock(&mut second, ClockStatus { state: ClockState::Off, ahead_ms: 90_000, ..ClockStatus::default() });
    let text = |answers: &[&NodeAnswer]| {
        let answered: Vec<_> = answers.iter().map(|answer| (*answer, answer.status.as_ref().unwrap())).collect();
        clocks(&answered).unwrap_or_default()
    };
    let expected = "\
CLOCK of node 3: 2 h behind that of node 1
CLOCK of node 2: the clock is 1 min 30 s ahead of most other nodes': this node does not lead shards, delete data or \
run detection; correct the clock (NTP)";
    assert_eq!(text(&[&first, &second]), expected);
    assert!(text(&[&first]).starts_with("CLOCK of node 2: 1 min 30 s ahead of that of node 1\n"));
    assert_eq!(text(&[&node(1, 10)]), "");
}

#[test]
fn the_advice_names_a_replaced_token_and_a_missing_majority() {
    let advice = |error: AdminError| admin_failure(&error).next.unwrap();
    assert!(advice(AdminError::Unauthorized { address: String::new() }).contains("root-token --from"));
    let within = std::time::Duration::from_secs(10);
    assert!(advice(AdminError::Timeout { address: String::new(), within }).contains("majority"));
}

#[test]
fn one_node_shows_the_lag_of_every_replica_as_the_leader_reports_it() {
    let mut answer = node(3, 10);
    let shards = &mut answer.status.as_mut().unwrap().cluster.shards;
    let lag = |(node, entries)| ReplicaLag { node, entries };
    shards[0].lag = [(1, Some(0)), (2, None), (3, Some(31))].map(lag).into();
    shards[1].lag = [(1, Some(0)), (4, Some(2))].map(lag).into();
    let expected = "\
shard  leader  term  applied  lag on 1  lag on 2  lag on 3  lag on 4
meta   1       4     10       0         ?         31        -
1      none    4     10       0         -         -         2";
    let text = report(&[answer]);
    assert!(text.contains(expected), "{text}");
}

/// What each interface says about a healthy cluster of two nodes after a change, when node `asked` is asked.
struct Said {
    assessment: Assessment,
    status: String,
    waits_for: Vec<String>,
    /// Problems and warnings about nodes and links.
    findings: Vec<Finding>,
}

fn said(asked: NodeId, change: impl FnOnce(&mut PeerStatus)) -> Said {
    let mut answer = node(asked, 10);
    let status = answer.status.as_mut().unwrap();
    status.cluster.shards.truncate(1);
    status.cluster.peers[1].connected = true;
    change(&mut status.cluster.peers[1]);
    let assessment = Assessment::of(&status.cluster, None);
    let files = ClusterFiles { known: true, ..ClusterFiles::default() };
    let waits_for = MissingCopies::of(&status.cluster, &Default::default(), &files).reasons;
    let readiness = assessment.readiness.clone();
    let answers = NodeAnswers { status: status.clone(), readiness, page: MetricsPage::parse("") };
    let mut findings = running::judge(&answers, "own.toml", 0);
    findings.retain(|it| it.severity != Severity::Ok && ["node", "other nodes", "links"].contains(&it.check));
    let node = NodesArgs { dir: None, config: Some("own.toml".into()), admin: None, ca: None, token_file: None };
    let args = StatusArgs { node, wait: false, digests: false, json: false };
    let answers = [answer];
    Said { assessment, status: report(&answers) + &next(&args, &answers), waits_for, findings }
}

#[test]
fn each_cause_of_unfitness_shows_everywhere() {
    for cause in UnfitCause::ALL {
        for (asked, drains) in [(1, true), (1, false), (2, true), (2, false)] {
            let Said { assessment, status, waits_for, findings } = said(asked, |peer| {
                peer.unfit = Some(Unfit { cause, what: "it is ill".into() });
                peer.drains = drains;
            });
            let case = format!("{cause:?} on node 2, asked {asked}, drains {drains}");
            let names_it = |text: &str| {
                text.contains(&format!("node 2 is unfit ({})", cause.name())) && text.contains("it is ill")
            };
            let is_out = asked == 2 && drains;
            let readiness = assessment.readiness;
            assert_eq!((readiness.ready, assessment.is_good_choice), (!is_out, !is_out), "{case}");
            let lines = if is_out { readiness.reasons } else { readiness.warnings };
            assert!(lines.len() == 1 && names_it(&lines[0]) && lines[0].ends_with(cause.next()), "{case}: {lines:?}");
            assert!(
                names_it(&status) && status.ends_with(&format!("for node 2: {}", cause.next())),
                "{case}: {status}"
            );
            assert!(waits_for.len() == 1 && names_it(&waits_for[0]), "{case}: {waits_for:?}");
            let next = match asked {
                2 => cause.next().replace("--config FILE", "--config own.toml"),
                _ => format!("on node 2: {}", cause.next()),
            };
            assert!(findings.len() == 1 && names_it(&findings[0].found), "{case}: {findings:?}");
            assert_eq!((findings[0].severity, &findings[0].next), (Severity::Problem, &Some(next)), "{case}");
        }
    }
}

#[test]
fn faulty_links_and_a_node_that_catches_up_show_on_another_node() {
    let cases = [
        (said(1, |peer| peer.unreached = vec![1]), "node 2 cannot reach node 1", Severity::Problem, (true, true)),
        (said(1, |peer| peer.slow = vec![1]), "node 2 gets slow answers from node 1", Severity::Warning, (true, false)),
        (said(1, |peer| peer.catching_up = true), "node 2 is catching up", Severity::Warning, (false, true)),
    ];
    for (Said { assessment, status, waits_for, findings }, what, severity, (warns, waits)) in cases {
        assert!(assessment.readiness.ready && assessment.is_good_choice && status.contains(what), "{what}: {status}");
        assert_eq!(assessment.readiness.warnings.iter().any(|line| line.starts_with(what)), warns, "{what}");
        assert_eq!(waits_for == [what], waits, "{what}");
        assert_eq!(findings.iter().map(|it| (it.severity, &*it.found)).collect::<Vec<_>>(), [(severity, what)]);
    }
}

#[test]
fn the_view_of_a_fit_node_is_shown_and_a_node_that_was_asked_speaks_for_itself() {
    let mut answers = [node(1, 10), node(2, 10)];
    for (answer, cause) in answers.iter_mut().zip([UnfitCause::Disk, UnfitCause::Behind]) {
        answer.status.as_mut().unwrap().cluster.peers[0].unfit = Some(Unfit { cause, what: String::new() });
    }
    let text = report(&answers);
    assert!(text.contains("as node 2 sees it") && text.contains("(disk)") && !text.contains("(behind)"), "{text}");
}
