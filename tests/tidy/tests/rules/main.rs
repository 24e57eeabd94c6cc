//! The rules of the house, read from the source text: who may use what, how long things are, which calls are never
//! made and what stands for them. Every failure names file, line and the way out.

mod generated;
mod log_targets;
mod rooms;
mod tiers;
mod typed;
mod versions;

use std::collections::BTreeMap;
use std::path::Path;

use tidy::{Source, files, names, read, sources, workspace};

/// Fails with all findings at once.
fn report(rule: &str, findings: Vec<String>) {
    assert!(findings.is_empty(), "{rule}\n{}\n", findings.join("\n"));
}

/// Every line of code in `sources` where `wanted(line, is_test)` holds, as a finding.
fn find<'a>(
    sources: impl IntoIterator<Item = &'a Source>,
    wanted: impl Fn(&str, bool) -> bool,
    instead: &str,
) -> Vec<String> {
    let mut findings = Vec::new();
    for source in sources {
        for line in source.lines(&wanted) {
            findings.push(format!("{}:{line}: {}\n    instead: {instead}", source.path, source.raw[line - 1].trim()));
        }
    }
    findings
}

/// A core package may be named under its home only.
const HOMES: &[(&str, &str)] = &[
    ("sled", "storage/"),
    ("chacha20poly1305", "storage/"),
    ("openraft", "cluster/"),
    ("actix", "node/"),
    ("actix_web", "node/"),
    ("actix_web_actors", "node/"),
    ("actix_http", "node/"),
    ("bincode", "chat/src/codec.rs"),
];

/// `(crate, what it must not see)`: arrows go down.
const ARROWS: &[(&str, &[&str])] = &[
    ("chat/", &["storage", "cluster", "node", "campanile_client", "bench"]),
    ("storage/", &["cluster", "node", "campanile_client", "bench"]),
    ("cluster/", &["node", "campanile_client", "bench"]),
    ("client/", &["storage", "cluster", "node", "bench"]),
    ("client/core/", &["campanile_client"]),
    ("chat/protocol/", &["chat"]),
    ("node/security/", &["node", "campanile_client", "bench"]),
    ("node/server/", &["campanile_client"]),
    ("node/", &["bench"]),
    // These compile beside the server.
    ("node/cli/", &["node_server"]),
    ("tests/", &["node_server"]),
    ("bench/", &["cluster", "node_server"]),
];

/// These are `storage` and `cluster` once more, on simulated ground: what simulates a node has to see all of it.
const SIMULATION: &str = "bench/simulation/";
/// It measures the core packages without Campanile.
const FLOOR: &str = "bench/floor/";
/// It is no part of the server, and seals its own records.
const PHONE_STORE: &str = "client/phone/store/";

#[test]
fn each_core_package_has_one_home() {
    let sources = sources();
    let mut findings = Vec::new();
    for (package, home) in HOMES {
        let allowed = [home, FLOOR, PHONE_STORE];
        let outside = sources.iter().filter(|source| !allowed.iter().any(|folder| source.path.starts_with(folder)));
        let outside = outside.filter(|source| source.mentions(package));
        let path = format!("{package}::");
        let import = format!("use {package}");
        let used = |line: &str, _| names(line, &path) || names(line, &import);
        findings.extend(find(outside, used, &format!("{home} has its own types for what {package} does")));
    }
    report("core packages stay in their one home (docs/internals/dependencies.md)", findings);
}

#[test]
fn every_package_is_on_the_page_of_dependencies() {
    let page = read("docs/internals/dependencies.md");
    let used = page.split("## Packages that were rejected").next().unwrap_or_default();
    let words: Vec<&str> = used.split(|c: char| !c.is_ascii_alphanumeric() && c != '-' && c != '_').collect();
    let manifests = ["Cargo.toml", "client/phone/Cargo.toml"].map(read);
    let entries = manifests.iter().flat_map(|manifest| {
        let table = manifest.lines().skip_while(|line| *line != "[workspace.dependencies]").skip(1);
        table.take_while(|line| !line.starts_with('[')).filter(|line| !line.starts_with(['#', ' ']))
    });
    let foreign = entries.filter(|line| !line.contains("path = \""));
    let packages: Vec<&str> = foreign.filter_map(|line| Some(line.split_once(" = ")?.0)).collect();
    assert!(packages.len() > 50, "the packages are declared in another way than this test reads");
    let missing = packages.into_iter().filter(|package| !words.contains(package));
    report("name these in docs/internals/dependencies.md", missing.map(str::to_owned).collect());
}

#[test]
fn arrows_go_down() {
    let sources = sources();
    let mut findings = Vec::new();
    for (room, above) in ARROWS {
        for other in *above {
            let inside = |source: &&Source| source.path.starts_with(room) && !source.path.starts_with(SIMULATION);
            let inside = sources.iter().filter(inside).filter(|source| source.mentions(other));
            let used = |line: &str, _| {
                line.split("::").next().is_some_and(|first| names(first, other) && first.contains("use "))
            };
            findings.extend(find(inside, used, "node → cluster → storage → chat, client → chat"));
            let manifest = format!("{room}Cargo.toml");
            let package = other.replace('_', "-");
            let listed =
                |line: &str| line.starts_with(&format!("{package}.")) || line.starts_with(&format!("{package} "));
            if let Some(at) = read(&manifest).lines().position(listed) {
                findings.push(format!("{manifest}:{}: depends on {package}", at + 1));
            }
        }
    }
    report("a crate sees only what is below it (docs/internals/architecture.md)", findings);
}

#[test]
fn cores_are_pure() {
    let sources = sources();
    let core = |source: &&Source| {
        let path = source.path.as_str();
        let crates = ["chat/src/", "client/phone/engine/src/", "client/phone/views/src/"];
        crates.iter().any(|folder| path.starts_with(folder)) || path.ends_with("/core.rs") || path.contains("/core/")
    };
    let impure = |line: &str, test: bool| {
        let words = ["SystemTime::now", "Instant::now", "std::fs", "std::net::Tcp", "tokio::", "getrandom::"];
        let awaits =
            line.split(".await").skip(1).any(|rest| !rest.starts_with(|c: char| c.is_alphanumeric() || c == '_'));
        !test && (awaits || words.iter().any(|word| line.contains(word)))
    };
    let findings = find(sources.iter().filter(core), impure, "time, ids and answers come in with the input");
    report("a core decides and does nothing else: no clock, no randomness, no I/O, no await", findings);
}

/// Timers of consensus and connections, and those whose work cannot fail or has its own place in the status.
const OWN_TIMERS: &[&str] = &[
    "cluster/src/jobs.rs",
    "cluster/src/leadership/",
    "cluster/src/maintenance/clock_watch.rs",
    "cluster/src/membership/drain.rs",
    "cluster/src/remote/subscription.rs",
    "cluster/src/ticks.rs",
    "node/security/src/response/signal_exchange.rs",
    "node/server/src/backends/consumers/runner.rs",
    "node/server/src/backends/push/mod.rs",
    "node/server/src/clients/session/roster.rs",
    "node/server/src/ldap/sync/mod.rs",
    "node/server/src/messaging/rates.rs",
    "node/server/src/messaging/search/mod.rs",
    "node/server/src/operators/admin/history.rs",
    "node/server/src/operators/compaction/mod.rs",
    "node/server/src/operators/disk_space/mod.rs",
];

#[test]
fn background_jobs_have_one_runner() {
    let is_in = |source: &Source, folders: &[&str]| folders.iter().any(|folder| source.path.starts_with(folder));
    let of_node = |source: &&Source| is_in(source, &["cluster/", "node/server/", "node/security/"]);
    let others = sources().iter().filter(of_node).filter(|source| !is_in(source, OWN_TIMERS));
    let timers = [" interval(", "::interval(", "interval_at(", "ticks.every("];
    let has_timer = |line: &str, test: bool| !test && timers.iter().any(|timer| line.contains(timer));
    report("no job fails unseen (ADR 188)", find(others, has_timer, "`Jobs::every` in cluster/src/jobs.rs"));
}

/// What a doc comment says to justify length.
const REASON: &str = "long because";

#[test]
fn functions_and_files_are_short() {
    const FUNCTION_LINES: usize = 100;
    const FILE_LINES: usize = 700;
    let mut findings = Vec::new();
    for source in sources() {
        let lines = source.raw.len();
        let module_doc = source.raw.iter().take_while(|line| line.starts_with("//!"));
        if lines > FILE_LINES && !module_doc.into_iter().any(|line| line.to_lowercase().contains(REASON)) {
            findings.push(format!("{}: {lines} lines, at most {FILE_LINES}", source.path));
        }
        for function in source.functions() {
            let lines = function.last - function.first + 1;
            if lines > FUNCTION_LINES && !function.doc.to_lowercase().contains(REASON) {
                let place = format!("{}:{}", source.path, function.first + 1);
                findings.push(format!("{place}: fn {} has {lines} lines, at most {FUNCTION_LINES}", function.name));
            }
        }
    }
    report(&format!("split it, or say in its doc comment \"{REASON} …\""), findings);
}

/// `(call, what to do instead)`, outside tests.
const FORBIDDEN: &[(&str, &str)] = &[
    (".do_send(", "try_send, with a written answer for a full mailbox (do_send ignores the limit)"),
    ("flush_async", "storage's commit: flush, then fdatasync (flush_async deadlocks under concurrency)"),
    (".unwrap()", "`?`, or expect(\"why it cannot fail\")"),
    ("unbounded_channel(", "a bounded channel, its size in chat::limits"),
    ("mpsc::unbounded(", "a bounded channel, its size in chat::limits"),
    ("mpsc::channel()", "sync_channel, its size in chat::limits"),
    ("thread::sleep", "wait on a condition with a deadline"),
];

/// `(file, call, why)`: where a forbidden call is right.
const EXCEPTIONS: &[(&str, &str, &str)] = &[
    ("bench/floor/src/actors.rs", ".do_send(", "the client's window bounds all mailboxes"),
    ("node/security/src/message.rs", ".do_send(", "only while the node stops: its sessions bound their last records"),
    ("bench/src/day/idle.rs", "thread::sleep", "the time itself is what it measures"),
    ("bench/src/run/generator.rs", "thread::sleep", "a thread of its own that sends a line each second"),
    ("bench/src/run/processes.rs", "thread::sleep", "it waits for the end of a program it started, with a deadline"),
    ("bench/src/replay/drive.rs", "unbounded_channel(", "a window of permits bounds all its queues together"),
    (
        "bench/src/usage.rs",
        "thread::sleep",
        "a program that begins anew shows nothing of itself for a moment: five looks at most",
    ),
    (
        "node/server/src/messaging/conversation/mod.rs",
        ".do_send(",
        "one verdict for each request that the mailbox or the actor held, and those are bounded",
    ),
    (
        "bench/src/systems/nats.rs",
        "thread::sleep",
        "its callers wait on their own thread for a program they started, each with a deadline",
    ),
    (
        "bench/src/systems/process.rs",
        "thread::sleep",
        "its callers wait on their own thread for a program they started, each with a deadline",
    ),
    (
        "bench/src/run/rival.rs",
        "thread::sleep",
        "its callers wait on their own thread for a program they started, each with a deadline",
    ),
    ("node/server/src/run/start/supervisor.rs", "thread::sleep", "a thread of its own that tells systemd now and then"),
    ("node/cli/src/node/start.rs", "thread::sleep", "a thread of its own that waits for the end of the process"),
];

#[test]
fn forbidden_calls_are_not_made() {
    let sources = sources();
    let mut findings = Vec::new();
    for (call, instead) in FORBIDDEN {
        let excepted = |source: &&Source| EXCEPTIONS.iter().any(|(path, what, _)| source.path == *path && what == call);
        let checked = sources.iter().filter(|source| source.mentions(call) && !excepted(source));
        findings.extend(find(checked, |line, test| !test && line.contains(call), instead));
    }
    report("calls that are never made, and what stands for them", findings);
}

/// `(file, why)`: tests that pause, with their reason.
const POLLERS: &[(&str, &str)] = &[
    ("cluster/tests/three_nodes.rs", "the states of other replicas are only to be asked for"),
    ("node/server/src/messaging/files/bucket_aws_tests.rs", "the stand-in for S3 is slow on purpose"),
    ("tests/src/attachments.rs", "a client waits as long as a refusal asks it to"),
    ("tests/src/lib.rs", "real processes are watched from outside: ports, status, logs"),
    ("tests/src/slow_mail.rs", "stands for a mail server that is slow"),
    ("tests/tests/core/sessions/guards.rs", "a node is frozen for longer than its own time limit"),
];

#[test]
fn tests_wait_on_conditions() {
    let sources = sources();
    let checked = sources.iter().filter(|source| !POLLERS.iter().any(|(path, _)| *path == source.path));
    // A journey may measure what happens in a fixed time.
    let checked = checked.filter(|source| source.mentions("sleep") && !tiers::is_in(source, "journeys"));
    let sleeps = |line: &str, test: bool| test && (line.contains("sleep(") || line.contains("sleep_until("));
    let instead =
        "wait for what the test is about, with a deadline; a file that polls is listed in POLLERS with its reason";
    report("tests do not sleep", find(checked, sleeps, instead));
}

#[test]
fn every_exception_is_still_needed() {
    let sources = sources();
    let makes = |path: &str, call: &str| {
        let file = sources.iter().find(|source| source.path == path);
        file.is_some_and(|source| source.lines(|line, _| line.contains(call)).next().is_some())
    };
    let calls = EXCEPTIONS.iter().map(|(path, call, _)| (*path, *call));
    let polls = POLLERS.iter().map(|(path, _)| (*path, "sleep"));
    let stale = calls.chain(polls).filter(|(path, call)| !makes(path, call));
    report("take these off the list", stale.map(|(path, call)| format!("{path}: does not call {call}")).collect());
}

#[test]
fn nothing_is_left_over() {
    // Spelt so that this file does not find itself.
    let words = [["TO", "DO"], ["FIX", "ME"], ["XX", "X"]].map(|halves| halves.concat());
    let places = [["/wor", "k/"], ["/ro", "ot/"], ["/ho", "me/"], ["/t", "mp/"], ["index.", "crates.io"]];
    let places = places.map(|halves| halves.concat());
    let mut findings = Vec::new();
    let text_ends = [".rs", ".toml", ".md", ".html", ".js", ".css", ".json", "justfile", "/run", "/journeys", ".txt"];
    for path in files(&workspace()) {
        // Chat logs and golden files are what people and programs wrote.
        if path.contains("/data/") || path.contains("/golden/") || !text_ends.iter().any(|end| path.ends_with(end)) {
            continue;
        }
        for (at, line) in read(&path).lines().enumerate() {
            let word = words.iter().find(|word| names(line, word));
            // Tests have their temporary files below `target`.
            let is_absolute = |(at, _): (usize, &str)| !line[..at].ends_with("target");
            let place =
                places.iter().find(|place| line.contains(*place) && line.match_indices(*place).any(is_absolute));
            if let Some(found) = word.or(place) {
                findings.push(format!("{path}:{}: {found}: {}", at + 1, line.trim()));
            }
        }
    }
    report("no open ends and no paths of one machine: finish it, write an issue, or use a relative path", findings);
}

#[test]
fn every_limit_is_enforced_somewhere() {
    const HOME: &str = "chat/protocol/src/limits.rs";
    let sources = sources();
    let home = sources.iter().find(|source| source.path == HOME).expect("the limits have a file");
    let mut declared = BTreeMap::new();
    for (at, line) in home.code.iter().enumerate() {
        if let Some(name) = line.trim().strip_prefix("pub const ").and_then(|rest| rest.split(':').next()) {
            declared.insert(name.to_owned(), at + 1);
        }
    }
    assert!(declared.len() > 20, "the limits are declared in another way than this test reads");
    let enforces = |source: &Source, name: &str| {
        let has_it = |line: &str| line.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').any(|word| word == name);
        source.mentions(name)
            && source.lines(|line, test| !test && line.contains(name) && has_it(line)).next().is_some()
    };
    declared.retain(|name, _| !sources.iter().any(|source| source.path != HOME && enforces(source, name)));
    let unused = declared.into_iter().map(|(name, line)| format!("{HOME}:{line}: {name} is enforced nowhere"));
    report("a limit that nothing enforces is a promise that nothing keeps", unused.collect());
}

/// `(limit, why)`: the state machine refuses at it, and no test fills it.
const UNFILLED_LIMITS: &[(&str, &str)] = &[
    ("APP_CHANGES", "it bounds one command"),
    ("DIRECTORY_LOGIN_GROUPS", "it bounds one command"),
    ("IMPORT_ITEMS", "it bounds one command"),
    ("RECEIPT_GROUP_MEMBERS", "it bounds one command"),
    ("CLOSED_STAFF", "only staff fill it"),
    ("CONTAINMENTS", "only staff and playbooks fill it"),
    ("DISCLOSED_COPIES", "only staff fill it"),
    ("INCIDENT_DUTIES", "only staff and playbooks fill it"),
    ("INCIDENT_LINES", "only staff and playbooks fill it"),
    ("INCIDENT_RUNS", "only staff and playbooks fill it"),
    ("PLAYBOOK_APPROVERS", "only staff fill it"),
    ("UNLISTED", "a node asks before, and takes another conversation out of the list"),
];

#[test]
fn every_limit_that_refuses_is_filled_by_a_test() {
    let mut refusing = BTreeMap::new();
    for source in sources().iter().filter(|source| source.path.starts_with("chat/src/state/")) {
        for line in source.lines(|line, test| !test && line.contains("ErrorCode::LimitReached")) {
            for rest in source.code[line - 1].split("limits::").skip(1) {
                let name = rest.split(|c: char| !c.is_ascii_uppercase() && c != '_').next().unwrap_or_default();
                refusing.insert(name, format!("{}:{line}: {name}", source.path));
            }
        }
    }
    assert!(refusing.len() > 20, "limits are enforced in another way than this test reads");
    let is_filled = |name: &str| {
        let mut naming = sources().iter().filter(|source| source.mentions(name));
        naming.any(|source| {
            source.lines(|line, test| test && names(&line.replace("limits::", " "), name)).next().is_some()
        })
    };
    let is_listed = |name: &str| UNFILLED_LIMITS.iter().any(|(listed, _)| *listed == name);
    refusing.retain(|name, _| is_filled(name) == is_listed(name));
    report("give it a row in chat/src/state/limits_tests.rs, or list it; not both", refusing.into_values().collect());
}

/// Whether a page has a heading with this anchor, as GitHub makes them.
fn has_section(page: &Path, anchor: &str) -> bool {
    let text = std::fs::read_to_string(page).unwrap_or_default();
    let mut headings = text.lines().filter(|line| line.starts_with('#'));
    headings.any(|heading| {
        let words = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        words.chars().filter(|c| c.is_alphanumeric() || ['-', '_'].contains(c)).eq(anchor.chars())
    })
}

#[test]
fn links_in_documents_lead_somewhere() {
    let mut findings = Vec::new();
    for path in files(&workspace()).into_iter().filter(|path| path.ends_with(".md")) {
        let dir = workspace().join(&path).parent().expect("a file has a directory").to_owned();
        for (at, line) in read(&path).lines().enumerate() {
            for link in line.split("](").skip(1).filter_map(|rest| rest.split(')').next()) {
                let (target, section) = link.split_once('#').unwrap_or((link, ""));
                let elsewhere = target.contains("://") || target.starts_with("mailto:");
                let file = if target.is_empty() { workspace().join(&path) } else { dir.join(target) };
                let is_there = file.exists() && (section.is_empty() || has_section(&file, section));
                if !elsewhere && !is_there {
                    findings.push(format!("{path}:{}: {link}", at + 1));
                }
            }
        }
    }
    report("links in documents lead to files and sections that are there", findings);
}

#[test]
fn pages_of_the_manual_are_short() {
    const WORDS: usize = 1_200;
    // Lists, to look one thing up in.
    const LISTS: [&str; 5] = [
        "reference/access.md",
        "reference/commands/",
        "reference/errors.md",
        "reference/settings.md",
        "known-issues.md",
    ];
    let mut findings = Vec::new();
    for path in files(&workspace()).into_iter().filter(|path| path.starts_with("docs/") && path.ends_with(".md")) {
        let text = read(&path);
        let prose = text.split("```").step_by(2).flat_map(str::split_whitespace);
        let words = prose.filter(|word| word.contains(char::is_alphanumeric)).count();
        if words > WORDS && !LISTS.iter().any(|name| path.contains(name)) {
            findings.push(format!("{path}: {words} words"));
        }
    }
    report("a page has one topic, and at most 1,200 words", findings);
}

#[test]
fn the_rules_see_what_they_should() {
    let text = "/// Doc\nfn long(a: [u8; 2]) -> Vec<u8> {\n    // .unwrap()\n    \"}.unwrap() {\".len();\n    '{';\n}\n\
                #[cfg(test)]\nmod tests {\n    fn t() { x.unwrap(); }\n}\nfn after<'a>(b: &'a str) { r#\"\" {\"#; b.unwrap() }\n";
    let source = Source::parse("x/src/x.rs", text);
    let found: Vec<_> = source.functions().iter().map(|f| (f.name.clone(), f.first, f.last)).collect();
    assert_eq!(found, [("long".to_owned(), 1, 5), ("t".to_owned(), 8, 8), ("after".to_owned(), 10, 10)]);
    assert_eq!(source.functions()[0].doc, "/// Doc");
    let unwraps: Vec<_> = source.lines(|line, test| !test && line.contains(".unwrap()")).collect();
    assert_eq!(unwraps, [11]);
    assert!(names("use sled::Db;", "sled::") || names("use sled::Db;", "use sled"));
    assert!(!names("crate::cluster::x", "cluster"));
    assert!(!names("assembled::x", "sled::"));
}
