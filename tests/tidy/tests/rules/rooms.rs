//! Rooms with walls: what a crate's modules import of each other goes one way, and a name is one thing.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use tidy::{Source, sources};

use super::report;

/// Names that mean the same kind of thing wherever they are.
const COMMON: &[&str] = &["Core", "Effect", "Args"];

/// Crates that group their modules in folders. Imports go one way within each of these folders, too.
const TWO_LEVELS: &[&str] = &["node/server", "node/cli"];

/// Modules of one folder, each with those that it imports.
type Imports = BTreeMap<String, BTreeSet<String>>;

/// The folder of a source file's crate, and the file's path below its `src`.
fn place(source: &Source) -> Option<(&str, &str)> {
    source.path.split_once("/src/").filter(|_| !source.test.iter().all(|test| *test))
}

/// The module that a file holds, as its path from the crate's root.
fn module(file: &str) -> Vec<String> {
    let mut parts: Vec<String> = file.trim_end_matches(".rs").split('/').map(str::to_owned).collect();
    if parts.last().is_some_and(|last| last == "mod") {
        parts.pop();
    }
    parts
}

/// Where the code of a module leads: each path that begins with `crate::` or `super::`, from the crate's root.
fn leads_to(own: &[String], code: &str) -> BTreeSet<Vec<String>> {
    let starts = code.match_indices("crate::").chain(code.match_indices("super::"));
    let starts = starts.filter(|(at, _)| !code[..*at].ends_with(|c| is_in_name(c) || c == ':'));
    starts.flat_map(|(at, _)| read_paths(own.to_vec(), &mut &code[at..])).collect()
}

fn is_in_name(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Continues `path` with the start of `rest`: `a::{b::c, d}` leads to `a::b::c` and `a::d`.
fn read_paths(mut path: Vec<String>, rest: &mut &str) -> Vec<Vec<String>> {
    if rest.starts_with('{') {
        let mut paths = Vec::new();
        while let Some(item) = rest.strip_prefix(['{', ',']) {
            *rest = item.trim_start();
            paths.extend(read_paths(path.clone(), rest));
            *rest = rest.trim_start_matches(|c| c != ',' && c != '}');
        }
        *rest = rest.strip_prefix('}').unwrap_or(rest);
        return paths;
    }
    let (name, after) = rest.split_at(rest.find(|c| !is_in_name(c)).unwrap_or(rest.len()));
    match name {
        "crate" => path.clear(),
        "super" => drop(path.pop()),
        "self" | "" => {}
        _ => path.push(name.to_owned()),
    }
    *rest = after.trim_start_matches("::");
    if after.starts_with("::") { read_paths(path, rest) } else { vec![path] }
}

/// The imports among the modules of each folder that the rule looks into.
fn imports() -> BTreeMap<String, Imports> {
    let mut folders: BTreeMap<String, Imports> = BTreeMap::new();
    for source in sources() {
        let Some((folder, file)) = place(source) else { continue };
        let own = module(file);
        if own.len() == 1 && matches!(own[0].as_str(), "lib" | "main") {
            continue;
        }
        let code = source.code.iter().zip(&source.test).filter(|(_, test)| !**test);
        let code: String = code.flat_map(|(line, _)| [line.trim(), " "]).collect();
        let paths = leads_to(&own, &code);
        let levels = if TWO_LEVELS.contains(&folder) { 2 } else { 1 };
        for (level, name) in own.iter().enumerate().take(levels) {
            let parent = &own[..level];
            let siblings = paths.iter().filter_map(|path| path.strip_prefix(parent)?.first().cloned());
            let modules = folders.entry(format!("{folder}/src/{}", parent.join("/"))).or_default();
            modules.entry(name.clone()).or_default().extend(siblings);
        }
    }
    for modules in folders.values_mut() {
        let known: BTreeSet<String> = modules.keys().cloned().collect();
        modules.iter_mut().for_each(|(own, found)| found.retain(|name| name != own && known.contains(name)));
    }
    folders
}

/// The shortest way from a module back to itself.
fn circle(modules: &Imports, from: &str) -> Option<Vec<String>> {
    let mut ways = VecDeque::from([vec![from.to_owned()]]);
    let mut seen = BTreeSet::new();
    while let Some(way) = ways.pop_front() {
        for next in way.last().and_then(|last| modules.get(last)).into_iter().flatten() {
            let on = || way.iter().cloned().chain([next.clone()]).collect();
            if next == from {
                return Some(on());
            }
            if seen.insert(next.clone()) {
                ways.push_back(on());
            }
        }
    }
    None
}

#[test]
fn modules_import_each_other_one_way() {
    let mut findings = BTreeSet::new();
    for (folder, modules) in &imports() {
        let circles = modules.keys().filter_map(|module| circle(modules, module));
        findings.extend(circles.map(|way| format!("{folder}: {}", way.join(" → "))));
    }
    report("what two modules need of each other lies below both, or is passed in", findings.into_iter().collect());
}

/// The server's modules live in rooms. What is at the root of the crate is used by several of them.
#[test]
fn each_room_says_what_it_does_what_it_imports_and_where_to_begin() {
    const ROOMS: [&str; 6] = ["backends", "clients", "messaging", "operators", "people", "run"];
    let head = |source: &Source| -> String {
        let lines = source.raw.iter().take_while(|line| line.starts_with("//!"));
        lines.map(|line| format!("{line}\n")).collect()
    };
    let mut findings = Vec::new();
    for room in ROOMS {
        let path = format!("node/server/src/{room}/mod.rs");
        let found = sources().iter().find(|source| source.path == path).map(head).unwrap_or_default();
        if found.lines().count() > 10 || !["Imports: ", "Start with "].iter().all(|part| found.contains(part)) {
            findings.push(path);
        }
    }
    report("up to ten lines: what the room does, `Imports: …`, `Start with …`", findings);
}

#[test]
fn a_name_is_one_type_of_its_crate() {
    let mut types: BTreeMap<(String, String), Vec<String>> = BTreeMap::new();
    for source in sources() {
        let Some((folder, _)) = place(source) else { continue };
        for (at, line) in
            source.code.iter().enumerate().filter(|(at, line)| !source.test[*at] && !line.starts_with(' '))
        {
            let words: Vec<&str> = line.split(|c: char| !c.is_alphanumeric() && c != '_').collect();
            let words = if words[0] == "pub" {
                &words[words.len().min(if line.starts_with("pub(") { 3 } else { 1 })..]
            } else {
                &words[..]
            };
            // The same type for two kinds of builds is one.
            let either = at > 0 && source.code[at - 1].starts_with("#[cfg(");
            if let ["struct" | "enum" | "trait" | "type" | "union", name, ..] = words
                && !COMMON.contains(name)
                && !either
            {
                types.entry((folder.to_owned(), (*name).to_owned())).or_default().push(format!(
                    "{}:{}",
                    source.path,
                    at + 1
                ));
            }
        }
    }
    let twice = types.into_iter().filter(|(_, places)| places.len() > 1);
    let findings = twice.map(|((_, name), places)| format!("{name}: {}", places.join(", "))).collect();
    report("say what it is of: searching for a name finds one thing", findings);
}

#[test]
fn the_walls_are_seen() {
    let own = ["a".to_owned(), "b".to_owned()];
    let code =
        "use crate::c::D; use super::e::F; use super::super::{g::{H as X, self}, j::K}; crate::l::m(); supercrate::n";
    let found: Vec<String> = leads_to(&own, code).iter().map(|path| path.join("::")).collect();
    assert_eq!(found, ["a::e::F", "c::D", "g", "g::H", "j::K", "l::m"]);
    assert!(imports()["node/server/src/people"]["notify"].contains("privacy"));
    let modules: Imports = [("a", "b"), ("b", "c"), ("c", "a"), ("d", "a")]
        .map(|(from, to)| (from.to_owned(), [to.to_owned()].into()))
        .into();
    assert_eq!(circle(&modules, "b").map(|way| way.join("")), Some("bcab".to_owned()));
    assert_eq!(circle(&modules, "d"), None);
}

/// Operators filter the log by targets such as `node::auth`. By default, a line's target would begin with its crate.
#[test]
fn crates_beside_the_server_name_the_targets_of_their_log() {
    const CRATES: [&str; 5] = ["node/base", "node/auth", "node/interchange", "node/control", "node/cli"];
    let mut findings = Vec::new();
    for source in sources().iter().filter(|source| place(source).is_some_and(|(folder, _)| CRATES.contains(&folder))) {
        let code: String = source.code.iter().map(|line| line.trim()).collect();
        let calls =
            ["trace!(", "debug!(", "info!(", "warn!(", "error!("].iter().flat_map(|call| code.split(call).skip(1));
        if calls.into_iter().any(|arguments| !arguments.starts_with("target:")) {
            findings.push(source.path.clone());
        }
    }
    report("begin each line of the log with `target: \"node::…\"`", findings);
}
