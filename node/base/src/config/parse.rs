//! Reads a configuration: the file, environment variables over it, and the printed default for the rest.

mod variables;
#[cfg(test)]
mod warnings_tests;

use std::collections::BTreeMap;
use std::path::Path;

use security::data::nearest::{did_you_mean, nearest};
use toml::Spanned;
use toml::de::{DeString, DeTable, DeValue};

use super::document::{self, MAX_PROBLEMS, WrongEntry};
use super::problem::{ConfigProblem, ProblemLocation};
use super::values::log_filter;
use super::{DEFAULT, NodeConfig, rules};

/// Environment variables that set keys: `CAMPANILE_SECTION__KEY`.
const PREFIX: &str = "CAMPANILE_";

/// Keys that existing configurations have. They load, and have no effect: these guards are always on.
pub const RETIRED_SETTINGS: [&str; 4] =
    ["admin.guard_accounts", "client.guard_users", "client.refuse_empty_only_to", "client.refuse_personal_passwords"];

impl ConfigProblem {
    /// Logs a warning of [`NodeConfig::load_with_warnings`]. The filter lets it pass, whatever its level is.
    pub fn log(&self) {
        tracing::warn!(target: "node::config", event = "setting_unmatched", warning = %self, "check this setting");
    }
}

pub(super) fn parse_with_warnings(
    text: &str,
    environment: &BTreeMap<String, String>,
    base: &Path,
) -> Result<(NodeConfig, Vec<ConfigProblem>), Vec<ConfigProblem>> {
    let text = &super::without_overridden(text);
    let defaults = DeTable::parse(DEFAULT).expect("a test reads it").into_inner();
    let variables = environment.iter().filter_map(|(name, text)| Variable::new(name, text));
    let variables: Vec<Variable<'_>> = variables.collect();
    let (document, errors) = DeTable::parse_recoverable(text);
    let mut document = document.into_inner();
    let errors = errors.iter().map(|error| (error.span().unwrap_or_default().start, error.message().to_owned()));
    let mut errors: Vec<(usize, String)> = errors.collect();
    // The positions behind the text stand for the variables.
    for (at, variable) in (text.len() + 1..).zip(&variables) {
        errors.extend(variable.set(&mut document, &defaults, at).err().map(|message| (at, message)));
    }
    errors.extend(remove_non_tables(&mut document, &defaults));
    let (config, wrong) = document::read::<NodeConfig>(without_retired(document.clone()), &defaults);
    let mut report = Report { text, variables: &variables, document: &document, problems: Vec::new() };
    errors.into_iter().for_each(|(at, message)| report.add(Some(at), message, None));
    wrong.iter().for_each(|entry| report.add_entry(entry));
    let mut config = rules::apply(config, base, &mut report);
    let warnings = Report { text, variables: &variables, document: &document, problems: Vec::new() };
    let warnings = find_warnings(&mut config, environment, &defaults, warnings);
    report.problems.sort_by_key(|(at, _)| *at);
    let mut problems: Vec<ConfigProblem> = report.problems.into_iter().map(|(_, problem)| problem).collect();
    if problems.len() == MAX_PROBLEMS {
        let message = format!("the check stopped after {MAX_PROBLEMS} problems");
        problems.push(ConfigProblem { location: ProblemLocation::File, message, help: None });
    }
    if problems.is_empty() { Ok((config, warnings)) } else { Err(problems) }
}

fn without_retired(mut document: DeTable<'_>) -> DeTable<'_> {
    for (section, key) in RETIRED_SETTINGS.into_iter().filter_map(|path| path.split_once('.')) {
        if let Some(DeValue::Table(section)) = document.get_mut(section).map(Spanned::get_mut) {
            section.remove(key);
        }
    }
    document
}

/// Finds the values that can match nothing and the keys that have no effect, and completes the log's filter.
fn find_warnings(
    config: &mut NodeConfig,
    environment: &BTreeMap<String, String>,
    defaults: &DeTable<'_>,
    mut report: Report<'_>,
) -> Vec<ConfigProblem> {
    let default = defaults.get("log").and_then(|log| log.get_ref().as_table()?.get("level")?.get_ref().as_str());
    let (filter, warnings) = log_filter::complete(&config.log.level, default.expect("a test reads it"));
    config.log.level = filter;
    warnings.into_iter().for_each(|warning| report.value("log.level", false, warning));
    config.outbound.unmatched().for_each(|warning| report.value("outbound.no_proxy", false, warning));
    for path in RETIRED_SETTINGS {
        let is_set = path.split_once('.').is_some_and(|(section, key)| report.is_set(section, key));
        report.rule(path, !is_set, "it has no effect, because this guard is always on", None);
    }
    let mut warnings: Vec<ConfigProblem> = report.problems.into_iter().map(|(_, warning)| warning).collect();
    let unused = environment.keys().filter(|name| Variable::new(name, "").is_none());
    warnings.extend(unused.filter_map(|name| {
        let message = format!("it sets nothing; did you mean `{}`?", variables::meant(name)?);
        Some(ConfigProblem { location: ProblemLocation::Environment(name.clone()), message, help: None })
    }));
    if !warnings.is_empty() {
        config.log.level += log_filter::SHOW_WARNINGS;
    }
    warnings
}

/// Removes sections that are no tables, and reports them.
fn remove_non_tables(document: &mut DeTable<'_>, defaults: &DeTable<'_>) -> Vec<(usize, String)> {
    let mut removed = Vec::new();
    for name in defaults.keys().map(Spanned::get_ref) {
        let Some((key, value)) = document.get_key_value(&**name).filter(|(_, value)| !value.get_ref().is_table())
        else {
            continue;
        };
        let found = value.get_ref().type_str();
        removed.push((key.span().start, format!("{name}: expected a section [{name}], found {found}")));
        document.remove(&**name);
    }
    removed
}

/// An environment variable that sets a key.
struct Variable<'a> {
    name: &'a str,
    section: String,
    key: String,
    text: &'a str,
}

impl<'a> Variable<'a> {
    /// Names without a section are switches of the program (`CAMPANILE_BIN`), not keys.
    fn new(name: &'a str, text: &'a str) -> Option<Self> {
        let path = name.strip_prefix(PREFIX)?.to_lowercase();
        let (section, key) = path.split_once("__")?;
        Some(Self { name, section: section.to_owned(), key: key.to_owned(), text })
    }

    /// Puts the value into the document. Nothing is quoted in the environment, so the type is that of the default.
    /// Texts and lists may have no default. A list is written as in the file: `["a", "b"]`.
    fn set<'d>(&'d self, document: &mut DeTable<'d>, defaults: &DeTable<'_>, at: usize) -> Result<(), String> {
        let Self { section, key, text, .. } = self;
        let defaults = defaults.get(section.as_str()).and_then(|defaults| defaults.get_ref().as_table());
        let Some(defaults) = defaults else { return Err(cannot_be_set(&format!("{section}.{key}"))) };
        let value = match defaults.get(key.as_str()).map(Spanned::get_ref) {
            Some(DeValue::Integer(_)) => {
                let number = DeValue::parse(text).map(Spanned::into_inner).ok().filter(DeValue::is_integer);
                number.ok_or_else(|| format!("{section}.{key}: {text} is not a whole number in range"))?
            }
            Some(DeValue::Boolean(_)) => match text.parse() {
                Ok(value) => DeValue::Boolean(value),
                Err(_) => return Err(format!("{section}.{key}: expected true or false, without quotes")),
            },
            _ => text_list(text, at).unwrap_or_else(|| DeValue::String((*text).into())),
        };
        let span = at..at;
        let table = || Spanned::new(span.clone(), DeValue::Table(DeTable::new()));
        let name = Spanned::new(span.clone(), DeString::Borrowed(section));
        let table = document.entry(name).or_insert_with(table);
        if let DeValue::Table(table) = table.get_mut() {
            table.insert(Spanned::new(span.clone(), key.into()), Spanned::new(span, value));
        }
        Ok(())
    }
}

/// Reads a list of texts. An address such as `[::1]:7411` is none.
fn text_list(text: &str, at: usize) -> Option<DeValue<'_>> {
    let DeValue::Array(mut items) = DeValue::parse(text.trim()).ok()?.into_inner() else { return None };
    for item in items.iter_mut() {
        *item = Spanned::new(at..at, Some(item.get_ref().clone()).filter(DeValue::is_str)?);
    }
    Some(DeValue::Array(items))
}

fn cannot_be_set(path: &str) -> String {
    let meant = variables::meant(&format!("{PREFIX}{}", path.replace('.', "__").to_uppercase()));
    let question = meant.map(|meant| format!("; did you mean `{meant}`?")).unwrap_or_default();
    format!("no key `{path}` can be set from the environment{question}")
}

/// The problems of a configuration, by their offsets in the text.
pub(super) struct Report<'a> {
    text: &'a str,
    variables: &'a [Variable<'a>],
    document: &'a DeTable<'a>,
    problems: Vec<(Option<usize>, ConfigProblem)>,
}

impl Report<'_> {
    fn add(&mut self, at: Option<usize>, message: String, help: Option<String>) {
        if self.problems.len() == MAX_PROBLEMS {
            return;
        }
        let variable = |at: usize| self.variables.get(at.checked_sub(self.text.len() + 1)?);
        let location = match (at, at.and_then(variable)) {
            (_, Some(variable)) => ProblemLocation::Environment(variable.name.to_owned()),
            (Some(at), None) => ProblemLocation::in_text(self.text, at),
            (None, None) => ProblemLocation::File,
        };
        self.problems.push((at, ConfigProblem { location, message, help }));
    }

    fn add_entry(&mut self, WrongEntry { path, at, value, message }: &WrongEntry<'_>) {
        let is_unknown = message.starts_with("unknown field");
        let needs_structure = message.starts_with("invalid type");
        if *at > self.text.len() && message.starts_with("expected a list") {
            self.add(Some(*at), format!("{path}: expected a list such as [\"one\", \"two\"]"), None);
        } else if *at > self.text.len() && (is_unknown || needs_structure) {
            self.add(Some(*at), cannot_be_set(path), None);
        } else if is_unknown {
            let (message, help) = explain_unknown_key(path, message);
            self.add(Some(*at), message, Some(help));
        } else if message.starts_with("missing field") {
            let (key, message, help) = explain_missing_key(path);
            let present = value.as_table().and_then(|table| table.get_key_value(key));
            let at = present.map_or(*at, |(key, _)| key.span().start);
            self.add(Some(at), format!("{path}.{key}: {message}"), help.map(str::to_owned));
        } else {
            self.add(Some(*at), format!("{path}: {}", explain_value(path, value, message)), None);
        }
    }

    /// The offsets of a key and its value. If the key has its default, those of the section.
    fn offsets(&self, path: &str) -> (Option<usize>, Option<usize>) {
        let mut table = self.document;
        let mut found = (None, None);
        for name in path.split('.') {
            let Some((key, value)) = table.get_key_value(name) else { return (found.1, found.1) };
            found = (Some(key.span().start), Some(value.span().start));
            let Some(inner) = value.get_ref().as_table() else { break };
            table = inner;
        }
        found
    }

    /// Reports a wrong value.
    pub(super) fn value(&mut self, path: &str, fits: bool, message: impl Into<String>) {
        if !fits {
            self.add(self.offsets(path).1, format!("{path}: {}", message.into()), None);
        }
    }

    /// Reports a key that does not fit the others.
    pub(super) fn rule(&mut self, path: &str, fits: bool, message: impl Into<String>, help: Option<String>) {
        if !fits {
            self.add(self.offsets(path).0, format!("{path}: {}", message.into()), help);
        }
    }

    /// True if the file or the environment sets the key.
    pub(super) fn is_set(&self, section: &str, key: &str) -> bool {
        let section = self.document.get(section).and_then(|section| section.get_ref().as_table());
        section.is_some_and(|section| section.contains_key(key))
    }
}

/// The names that serde quotes: the key or value in question, then those that are known.
fn names(message: &str) -> Vec<&str> {
    message.split('`').skip(1).step_by(2).collect()
}

fn explain_unknown_key(path: &str, message: &str) -> (String, String) {
    let (within, key) = match path.rsplit_once('.') {
        Some((section, key)) => (format!(" in [{section}]"), key),
        None => (String::new(), path),
    };
    let known = &names(message)[1..];
    let help = match nearest(key, known) {
        Some(suggestion) => format!("did you mean `{suggestion}`?"),
        None => format!("known here: {}", known.join(", ")),
    };
    (format!("unknown key `{key}`{within}"), help)
}

/// The first key that a table needs, the message if one is missing, and an example.
fn explain_missing_key(path: &str) -> (&'static str, &'static str, Option<&'static str>) {
    match path {
        "cluster.members" => ("id", "a member needs `id` and `peer`", Some("{ id = 1, peer = \"127.0.0.1:7412\" }")),
        "apps" => ("id", "an app needs `id` and `token_public_key`", None),
        _ => ("id", "an app needs `id`, once", None),
    }
}

/// Says in plain words what serde expected.
fn explain_value(path: &str, value: &DeValue<'_>, message: &str) -> String {
    let found = match value {
        DeValue::String(text) => format!("the text {text:?}"),
        DeValue::Integer(number) => format!("the number {number}"),
        DeValue::Boolean(value) => value.to_string(),
        other => other.type_str().to_owned(),
    };
    if message.starts_with("unknown variant") {
        let names = names(message);
        let question = did_you_mean(names[0], &names[1..]);
        return format!("{:?} is not one of \"{}\"{question}", names[0], names[1..].join("\", \""));
    }
    if message.starts_with("invalid value") {
        return format!("{} is not a whole number in range", names(message).concat());
    }
    let is_list = matches!(path, "apps" | "cluster.members" | "notify.apps" | "outbound.apps");
    match message.strip_prefix("invalid type: ").and_then(|types| types.rsplit_once(", expected ")) {
        Some((_, "a boolean")) => "expected true or false, without quotes".to_owned(),
        Some((_, "a string" | "path string")) => format!("expected text in quotes, found {found}"),
        Some((_, "a sequence")) => "expected a list of tables".to_owned(),
        Some((_, expected)) if is_list && expected.starts_with("struct") => "expected a table".to_owned(),
        Some((_, expected)) if expected == "a map" || expected.starts_with("struct") => {
            format!("expected a section [{path}], found {found}")
        }
        Some(_) => format!("expected a number, found {found}"),
        None if message.starts_with("wanted ") => format!("expected text in quotes, found {found}"),
        None => message.to_owned(),
    }
}
