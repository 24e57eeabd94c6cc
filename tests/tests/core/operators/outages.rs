//! Each service that a node calls has a test in which it fails: what was promised arrives later, or somebody is told.

use tidy::read;

/// A file, and a test in it.
type OutageTest = (&'static str, &'static str);

const HANGING: OutageTest =
    ("tests/tests/outside/services/outages.rs", "services_that_hang_are_named_and_get_what_waited_when_they_are_back");

/// In the order of the manual's table, which is made from the code. An error says why a service needs no test.
const SERVICES: [(&str, Result<OutageTest, &str>); 20] = [
    ("webhooks of apps", Ok(HANGING)),
    (
        "the virus scanner",
        Ok(("tests/tests/outside/services/virus_scan.rs", "only_files_that_were_scanned_whole_and_are_clean_are_sent")),
    ),
    ("message hooks", Ok(HANGING)),
    ("push services", Ok(HANGING)),
    ("web pages, for previews of links", Ok(HANGING)),
    ("OpenID Connect providers, and key sets", Ok(HANGING)),
    ("LDAP directories", Ok(HANGING)),
    ("webhooks for notices", Ok(HANGING)),
    (
        "the mail server",
        Ok(("tests/tests/outside/services/outages.rs", "the_doctor_names_mail_that_is_stuck_until_it_arrives")),
    ),
    ("a certificate authority", Ok(HANGING)),
    ("the LiveKit server", Ok(HANGING)),
    ("a test of these servers", Ok(HANGING)),
    ("the proxy of these HTTP calls", Err("the time limit of a call includes its proxy")),
    ("a test of the relay for calls", Ok(HANGING)),
    ("the S3 store", Ok(HANGING)),
    (
        "the syslog collector",
        Ok(("tests/tests/outside/services/syslog.rs", "rsyslog_gets_every_record_although_it_hangs_and_is_killed")),
    ),
    ("other nodes", Ok(("tests/tests/core/cluster/frozen.rs", "a_leader_that_wakes_up_shows_and_acks_nothing_stale"))),
    ("an admin listener", Err("it is a node, and the operator who calls it sees the error")),
    ("the node's own listeners, to check their TLS", Err("they are no other program")),
    ("systemd", Err("no answer is read")),
];

#[test]
fn every_service_that_a_node_calls_has_a_test_of_its_outage() {
    let page = read("docs/reference/access.md");
    let rows = page.lines().skip_while(|line| *line != "## Outgoing calls").skip(4);
    let called: Vec<&str> = rows.map_while(|row| row.split('|').nth(1)).map(str::trim).collect();
    assert_eq!(called, SERVICES.map(|(service, _)| service));
    for (file, test) in SERVICES.into_iter().filter_map(|(_, test)| test.ok()) {
        assert!(read(file).contains(&format!("fn {test}(")), "{file} has no test {test}");
    }
}
