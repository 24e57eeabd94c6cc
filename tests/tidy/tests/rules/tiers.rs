//! A red test means a fault, and the core runs on any machine (docs/internals/tests.md).

use std::path::Path;

use tidy::{Source, names, sources, workspace};

use crate::report;

/// `(file, why)`: tests outside the journeys that may assert on a time.
const TIMED: &[(&str, &str)] = &[
    ("cluster/tests/places.rs", "only when the journeys run it"),
    ("node/server/src/providers/fetched.rs", "a lower bound, which no slow machine breaks"),
];

pub(crate) fn is_in(source: &Source, tier: &str) -> bool {
    source.path.contains(&format!("/tests/{tier}/")) || source.path.ends_with(&format!("/tests/{tier}.rs"))
}

/// The test code among the lines (from 0) that `rule` returns for each file. The examples in this file are left out.
fn findings(rule: impl Fn(&Source) -> Vec<usize>) -> Vec<String> {
    let mut found = Vec::new();
    for source in sources().iter().filter(|source| !source.path.starts_with("tests/tidy/")) {
        let lines = rule(source).into_iter().filter(|at| source.test[*at]);
        found.extend(lines.map(|at| format!("{}:{}: {}", source.path, at + 1, source.raw[at].trim())));
    }
    found
}

/// The lines for which `wanted` holds. It sees their literals.
fn raw_lines(source: &Source, wanted: impl Fn(&str) -> bool) -> Vec<usize> {
    let lines = source.raw.iter().enumerate();
    lines.filter(|(_, line)| !line.trim_start().starts_with("//") && wanted(line)).map(|(at, _)| at).collect()
}

/// Comparisons in assertions with a time that has passed, or with a variable that holds one.
fn timed_assertions(source: &Source) -> Vec<usize> {
    let mut found = Vec::new();
    let mut times = Vec::new();
    let mut is_assertion = false;
    for (at, line) in source.code.iter().enumerate() {
        if names(line, "fn") {
            times.clear();
        }
        let reads_clock = line.contains(".elapsed()");
        if reads_clock && let Some((left, _)) = line.split_once(" = ") {
            times.extend(left.split(':').next().and_then(|left| left.split_whitespace().next_back()));
        }
        is_assertion |= line.contains("assert!(") || line.contains("ensure!(");
        let has_time = reads_clock || times.iter().any(|time| names(line, time));
        let compares = [" < ", " <= ", " > ", " >= ", ").contains(&"].iter().any(|sign| line.contains(sign));
        if is_assertion && has_time && compares && !line.to_uppercase().contains("DEADLINE") {
            found.push(at);
        }
        is_assertion &= !line.trim_end().ends_with([';', '}']);
    }
    found
}

fn skips(source: &Source) -> Vec<usize> {
    raw_lines(source, |line| {
        names(line, "SKIPPED") || line.contains("#[ignore") || (line.contains("#[cfg_attr(") && names(line, "ignore"))
    })
}

/// Paths that climb out of the checkout from its root or from a crate's, or that begin at the user's home.
fn paths_beside_the_checkout(source: &Source) -> Vec<usize> {
    let package = Path::new(&source.path).ancestors().find(|dir| workspace().join(dir).join("Cargo.toml").exists());
    let depth = package.map_or(0, |dir| dir.components().count());
    raw_lines(source, |line| {
        let climbs = |start: &str, most: usize| line.contains(start) && line.matches("../").count() > most;
        let is_home = line.contains("home_dir()") || line.contains("(\"HOME\")") && line.contains("var");
        climbs("CARGO_MANIFEST_DIR", depth) || climbs("workspace()", 0) || is_home
    })
}

/// Programs that are started by their names, apart from the shell.
fn outside_programs(source: &Source) -> Vec<usize> {
    raw_lines(source, |line| line.contains("Command::new(\"") && !line.contains("Command::new(\"sh\")"))
}

#[test]
fn only_journeys_assert_on_elapsed_time() {
    let is_free = |source: &Source| is_in(source, "journeys") || TIMED.iter().any(|(path, _)| *path == source.path);
    report(
        "give the code its time as input, count its work, or move the bound to `journeys`; only a DEADLINE may detect hangs",
        findings(|source| if is_free(source) { Vec::new() } else { timed_assertions(source) }),
    );
    for (path, _) in TIMED {
        let is_needed = sources().iter().any(|source| source.path == *path && !timed_assertions(source).is_empty());
        assert!(is_needed, "take {path} off the list");
    }
}

#[test]
fn no_test_is_skipped() {
    report("move the test to `outside` or `journeys`, and let it fail without what it needs", findings(skips));
}

#[test]
fn each_outside_test_is_in_a_part_that_runs() {
    const PARTS: [&str; 3] = ["clients", "services", "system"];
    let paths = sources().iter().filter_map(|source| source.path.strip_prefix("tests/tests/outside/"));
    let is_run =
        |path: &&str| *path == "main.rs" || path.split_once('/').is_some_and(|(part, _)| PARTS.contains(&part));
    report(
        "`tests/run` runs only the folders of these parts",
        paths.filter(|path| !is_run(path)).map(str::to_owned).collect(),
    );
}

#[test]
fn no_test_reads_beside_the_checkout() {
    report("commit a small sample, or let the test make its data", findings(paths_beside_the_checkout));
}

#[test]
fn the_core_starts_no_other_program() {
    // The first has helpers for all tiers, and the second is a part of its own.
    let is_free = |source: &Source| {
        ["tests/src/", "client/phone/"].iter().any(|folder| source.path.starts_with(folder))
            || is_in(source, "outside")
            || is_in(source, "journeys")
    };
    report(
        "move the test to the test program `outside`, or compare with stored output of the program",
        findings(|source| if is_free(source) { Vec::new() } else { outside_programs(source) }),
    );
}

#[test]
fn the_rules_of_the_tiers_see_what_they_should() {
    let text = r#"assert!(begun.elapsed() < DEADLINE);
        assert!(begun.elapsed() < SECOND);
        let took = begun.elapsed();
        ensure!(
            took <= SECOND,
        );
        #[ignore]
        println!("SKIPPED (tool): age");
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../logs");
        Command::new("sh");
        Command::new("age");"#;
    let source = Source::parse("chat/tests/example.rs", text);
    assert_eq!(timed_assertions(&source), [1, 4]);
    assert_eq!(skips(&source), [6, 7]);
    assert_eq!(paths_beside_the_checkout(&source), [9]);
    assert_eq!(outside_programs(&source), [11]);
}
