//! The lines that `campanile node join` has taken from the cluster. They give way to a key that the operator
//! adds: scripts append the same settings after a join, and TOML allows nothing twice (ADR 184).

use std::collections::BTreeSet;

const MARK: &str = " # from the cluster";

/// Marks the settings that `text` has in addition to `own`.
pub fn mark_carried(text: &str, own: &str) -> String {
    let mut own = own.lines().peekable();
    let mark = |line: &str| {
        let is_own = own.next_if_eq(&line).is_some();
        format!("{line}{}\n", if is_own || line.is_empty() || line.starts_with('#') { "" } else { MARK })
    };
    let marked: String = with_single_lines(text).lines().map(mark).collect();
    if marked.parse::<toml::Table>().ok() == text.parse().ok() { marked } else { text.to_owned() }
}

/// A text of several lines has no place for comments.
fn with_single_lines(text: &str) -> String {
    let mut joined = String::new();
    let mut open = String::new();
    for line in text.split_inclusive('\n') {
        if open.is_empty() && (line.starts_with('#') || !["\"\"\"", "'''"].iter().any(|quote| line.contains(quote))) {
            joined.push_str(line);
            continue;
        }
        open.push_str(line);
        for (key, value) in open.parse::<toml::Table>().unwrap_or_default() {
            joined += &format!("{key} = {}\n", serde_json::json!(value));
            open.clear();
        }
    }
    joined + &open
}

/// Empties the marked lines whose key is also there without a mark. A marked section moves into the operator's of that
/// name. The operator's keys there, and all later lines, keep their numbers.
pub fn without_overridden(text: &str) -> String {
    let is_marked = |line: &str| line.trim_end().ends_with(MARK);
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let sections = || lines.chunk_by(|_, next| !is_header(next));
    let mut own = BTreeSet::new();
    for section in sections() {
        let name = name(section);
        own.extend(section.iter().filter(|line| !is_marked(line)).map(|line| (name.clone(), key(line))));
    }
    let is_overridden = |name: &str, line: &str| is_marked(line) && own.contains(&(name.to_owned(), key(line)));
    // A section in which the operator has written stays, and is then reported as a duplicate.
    let moves = |section: &&[&str]| {
        is_overridden(&name(section), section[0]) && section.iter().all(|line| is_marked(line) || key(line).is_empty())
    };
    let (moving, staying): (Vec<&[&str]>, Vec<&[&str]>) = sections().partition(moves);
    let mut kept = String::new();
    for section in staying {
        let own_name = name(section);
        let moved = moving.iter().copied().filter(|other| name(other) == own_name).flatten();
        let moved = moved.map(|line| if is_header(line) { &"\n" } else { line });
        let keys = moved.chain(&section[1..]).map(|line| if is_overridden(&own_name, line) { "\n" } else { line });
        let keys: String = keys.collect();
        kept += section[0];
        kept += if section[0].ends_with('\n') || keys.is_empty() { "" } else { "\n" };
        kept += &keys;
    }
    kept
}

fn is_header(line: &str) -> bool {
    line.trim_start().starts_with('[')
}

fn without_spaces(line: &str) -> String {
    line.split('#').next().unwrap_or_default().split_whitespace().collect()
}

/// The key of a line, or its header. Empty for a comment.
fn key(line: &str) -> String {
    without_spaces(line.split('=').next().unwrap_or_default())
}

/// The header of a section. An entry of a list is known by its id.
fn name(section: &[&str]) -> String {
    let header = key(section[0]);
    let id = section.iter().find(|line| header.starts_with("[[") && key(line) == "id");
    header + &id.map(|line| without_spaces(line)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWN: &str = "# Node 2.\n[client]\ntls = true\n";
    const JOINED: &str = "# Node 2.\n[client]\ntls12 = true\ntls = true\n\n[bucket]\nname = \"a\"\nprefix = \"b\"\n\n[[notify.apps]]\nid = \"a\"\n";

    fn read(edit: impl Fn(String) -> String) -> Option<toml::Table> {
        let edited = edit(mark_carried(JOINED, OWN));
        let kept = without_overridden(&edited);
        assert_eq!(kept.lines().count(), edited.lines().count());
        kept.parse().ok()
    }

    #[test]
    fn a_key_that_the_operator_adds_replaces_the_carried_one() {
        assert_eq!(read(|text| text), JOINED.parse().ok());
        let appended = |more: &'static str| read(|text| text + more).unwrap();
        assert_eq!(
            appended("[ bucket ] # ours\r\nname = \"c\"\r\n")["bucket"].to_string(),
            "{ name = \"c\", prefix = \"b\" }"
        );
        let apps = |more| appended(more)["notify"]["apps"].as_array().unwrap().len();
        assert_eq!(["[[notify.apps]]\nid = \"a\"\n", "[[notify.apps]]\nid = \"b\"\n"].map(apps), [1, 2]);
        let inserted = read(|text| text.replace("[client]\n", "[client]\ntls12=false\n")).unwrap();
        assert_eq!(inserted["client"]["tls12"].as_bool(), Some(false));
        assert_eq!(read(|text| text + "[client]\n"), None, "the operator's own lines are never dropped");
        assert_eq!(read(|text| text.replace("prefix", "region = \"r\"\nprefix") + "[bucket]\n"), None);
    }

    #[test]
    fn a_text_of_several_lines_is_marked_like_any_other() {
        let text = format!("{OWN}[notify]\ncontact = \"\"\"\none\ntwo\"\"\"\n");
        let appended = without_overridden(&(mark_carried(&text, OWN) + "[notify]"));
        assert_eq!(appended.parse::<toml::Table>().unwrap(), text.parse().unwrap());
    }
}
