//! `[log] level`. The logger's library takes every unknown word for a component, and then logs nothing else.

use security::data::nearest::nearest;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::LevelFilter;

/// Each level, with the names that other programs have for it.
pub(in crate::config) const LEVELS: [(&str, &[&str]); 6] = [
    ("off", &["none", "silent", "quiet", "disabled"]),
    ("error", &["err", "errors", "critical", "crit", "fatal", "severe", "panic", "alert", "emerg", "emergency"]),
    ("warn", &["warning", "warnings"]),
    ("info", &["information", "informational", "notice"]),
    ("debug", &["verbose", "dbg"]),
    ("trace", &["all"]),
];

/// The targets of the node's log lines, one a line. `::*` follows a library, whose modules are not listed.
const TARGETS: &str = include_str!("../../../golden/log-targets.txt");

/// Lets the warnings about the configuration pass. The most specific directive wins, and of equal ones the last.
pub(in crate::config) const SHOW_WARNINGS: &str = ",node::config=warn";

/// Returns the filter as the library spells it.
pub(in crate::config) fn read(text: &str) -> Result<String, String> {
    let directives = text.split(',').map(str::trim).filter(|directive| !directive.is_empty());
    let spelled = directives.map(|directive| match directive.rsplit_once('=') {
        Some((component, level)) => format!("{}={}", component.trim_end(), usual_level(level.trim_start())),
        None => usual_level(directive).to_owned(),
    });
    let filter = spelled.collect::<Vec<_>>().join(",");
    let Err(error) = EnvFilter::try_new(&filter) else { return Ok(filter) };
    let mut levels = filter.split(',').filter_map(|directive| Some(directive.split_once('=')?.1));
    match levels.find(|word| !is_level(word)).and_then(|word| nearest(word, &level_names())).map(usual_level) {
        Some(level) => Err(format!("{text:?} is not a level or filter; did you mean `{level}`?")),
        None => Err(format!("{text:?} is not a level or filter: {error}")),
    }
}

/// The library's name of a level. Other words stay as they are.
fn usual_level(word: &str) -> &str {
    let is_word = |name: &&str| name.eq_ignore_ascii_case(word);
    LEVELS.iter().find(|(level, others)| is_word(level) || others.iter().any(is_word)).map_or(word, |(level, _)| level)
}

fn is_level(word: &str) -> bool {
    word.parse::<LevelFilter>().is_ok()
}

fn level_names() -> Vec<&'static str> {
    let others = LEVELS.iter().flat_map(|(_, others)| others.iter().copied());
    LEVELS.iter().map(|(level, _)| *level).chain(others).collect()
}

/// The target that a directive begins with. It is empty if the directive names only a span.
fn component(directive: &str) -> &str {
    directive.split(['=', '[']).next().unwrap_or_default()
}

/// Returns a filter with a level for all components, and warnings. No directive is dropped, so whatever the filter has
/// logged without this level is still logged.
pub(in crate::config) fn complete(filter: &str, default: &str) -> (String, Vec<String>) {
    let directives = || filter.split(',').filter(|directive| !directive.is_empty());
    let of_components = || directives().filter(|directive| !is_level(directive));
    let mut warnings: Vec<String> = of_components().filter_map(unmatched).collect();
    if directives().any(is_level) {
        return (filter.to_owned(), warnings);
    }
    // A longer name wins, so the default's `actix_server=warn` would take lines from `actix=debug`.
    let is_named =
        |usual: &str| of_components().map(component).any(|name| !name.is_empty() && component(usual).starts_with(name));
    let usual: Vec<&str> = default.split(',').filter(|usual| is_level(usual) || !is_named(usual)).collect();
    let level = usual.join(",");
    let only_these = match warnings.is_empty() && !filter.is_empty() {
        true => format!("; to log nothing else, write \"off,{filter}\""),
        false => String::new(),
    };
    warnings.push(format!("{filter:?} has no level for all components, so {level:?} applies{only_these}"));
    (usual.into_iter().chain(directives()).collect::<Vec<_>>().join(","), warnings)
}

/// Explains a directive that selects none of the node's lines.
fn unmatched(directive: &str) -> Option<String> {
    let name = component(directive);
    if name == "campanile" {
        return Some("\"campanile\" selects only a few lines of the command; did you mean `node`?".to_owned());
    }
    let selects = |target: &str| {
        target.starts_with(name) || target.strip_suffix('*').is_some_and(|library| name.starts_with(library))
    };
    if TARGETS.lines().any(selects) {
        return None;
    }
    // Only a word without a level of its own can be meant as one.
    let mut known = if name == directive { level_names() } else { Vec::new() };
    known.extend(components());
    // A module may have moved since the filter was written.
    let near = nearest(name, &known).or_else(|| nearest(name.rsplit("::").next()?, &known));
    let question = near.map(|near| format!("; did you mean `{}`?", usual_level(near))).unwrap_or_default();
    Some(format!("{name:?} is neither a level nor a component{question}"))
}

/// All targets, and the modules above them.
pub(in crate::config) fn components() -> Vec<&'static str> {
    let with_parents = |target: &'static str| {
        target.match_indices("::").map(move |(at, _)| &target[..at]).chain([target]).filter(|name| !name.ends_with('*'))
    };
    let mut all: Vec<&str> = TARGETS.lines().flat_map(with_parents).collect();
    all.sort_unstable();
    all.dedup();
    all
}
