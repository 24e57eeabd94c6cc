//! All output to the terminal. Control characters in it are escaped, so that text of users cannot control the terminal.
//! Write errors are ignored, because the reader may be gone (`| head`).

use std::fmt::Display;
use std::io::{self, IsTerminal, Write};

use serde::Serialize;

use crate::CommandFailure;

/// Prints one or more lines to standard output.
pub(crate) fn print(text: impl Display) {
    let mut out = io::stdout().lock();
    drop(out.write_all(lines(text).as_bytes()).and_then(|()| out.flush()));
}

/// Prints text for programs to standard output, unchanged.
pub(crate) fn print_raw(text: &str) {
    let mut out = io::stdout().lock();
    drop(out.write_all(text.as_bytes()).and_then(|()| out.flush()));
}

/// Prints a value as indented JSON.
pub(crate) fn print_json(value: &impl Serialize) {
    print_raw(&escape_json(&serde_json::to_string_pretty(value).expect("a printed value can be serialized")));
}

/// Prints a value as JSON on one line.
pub(crate) fn print_json_line(value: &impl Serialize) {
    print_raw(&escape_json(&serde_json::to_string(value).expect("a printed value can be serialized")));
}

/// Prints the result of a command: as JSON for programs, or as text. Returns success, because a command ends with it.
pub(crate) fn print_result<T: Display>(
    as_json: bool,
    result: &impl Serialize,
    text: impl FnOnce() -> T,
) -> Result<(), CommandFailure> {
    if as_json {
        print_json(result)
    } else {
        print(text())
    }
    Ok(())
}

/// A removal can be repeated, so it succeeds with a misspelt id, too. The operator must not think that it had an effect.
pub(crate) fn warn_nothing_removed(app: impl Display, kind: &str, id: impl Display) {
    eprint(format!("warning: app {app} has no {kind} {id}: it was removed before, or the id is wrong"));
}

/// Prints one or more lines to standard error.
pub(crate) fn eprint(text: impl Display) {
    // A running node prints only why it ends, and must end although nobody reads that.
    if node_base::log_output::is_started() {
        return node_base::log_output::write_last(&lines(text));
    }
    drop(io::stderr().lock().write_all(lines(text).as_bytes()));
}

/// Escapes the text, and ends its last line. A terminal in raw mode does not return to the first column by itself.
fn lines(text: impl Display) -> String {
    let lines = escape_controls(&format!("{text}\n"));
    if crossterm::terminal::is_raw_mode_enabled().unwrap_or(false) { lines.replace('\n', "\r\n") } else { lines }
}

/// Replaces the current line of the terminal's standard error. An empty text clears it. Text beyond the width of the
/// terminal is cut off, because it could not be replaced later.
pub(crate) fn replace_line(text: &str) {
    let columns = crossterm::terminal::size().map_or(0, |(columns, _)| usize::from(columns));
    let columns = if columns == 0 { 80 } else { columns };
    let shown: String = escape_controls(text).chars().take(columns - 1).collect();
    let mut error = io::stderr().lock();
    drop(write!(error, "\r\x1b[K{shown}").and_then(|()| error.flush()));
}

/// Asks a question and returns whether the answer is `expected`. It may come from another program: `yes | campanile`.
pub(crate) fn confirm(question: &str, expected: &str) -> bool {
    drop(write!(io::stderr().lock(), "{}", escape_controls(question)));
    let mut answer = String::new();
    let is_confirmed = io::stdin().read_line(&mut answer).is_ok() && answer.trim() == expected;
    if !io::stdin().is_terminal() {
        eprint("");
    }
    is_confirmed
}

/// Returns true if the character controls a terminal, or changes the order of the text around it.
pub(crate) fn is_terminal_control(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}')
}

/// Escapes characters that would control the terminal.
fn escape_controls(text: &str) -> String {
    escaped(text, |c| c != '\n' && c != '\t', |c| c.escape_unicode().to_string())
}

/// Escapes characters that would control a terminal, without changing the value, and adds a line end.
fn escape_json(json: &str) -> String {
    escaped(json, |c| c != '\n', |c| format!("\\u{:04x}", u32::from(c))) + "\n"
}

fn escaped(text: &str, counts: impl Fn(char) -> bool, escape: impl Fn(char) -> String) -> String {
    text.chars().fold(String::with_capacity(text.len()), |mut shown, c| {
        if is_terminal_control(c) && counts(c) {
            shown.push_str(&escape(c));
        } else {
            shown.push(c);
        }
        shown
    })
}

/// Pads columns to their widest cell, with two spaces between them. Line ends in cells are escaped.
pub(crate) fn table(rows: &[Vec<String>]) -> String {
    let cell = |cell: &String| escaped(cell, |_| true, |c| c.escape_default().to_string());
    let rows: Vec<Vec<String>> = rows.iter().map(|row| row.iter().map(cell).collect()).collect();
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let width = |column: usize| rows.iter().filter_map(|row| row.get(column)).map(|cell| cell.chars().count()).max();
    let widths: Vec<usize> = (0..columns).map(|column| width(column).unwrap_or(0)).collect();
    let line = |row: &Vec<String>| {
        let cells: Vec<String> = row.iter().zip(&widths).map(|(cell, width)| format!("{cell:<width$}")).collect();
        cells.join("  ").trim_end().to_owned()
    };
    rows.iter().map(line).collect::<Vec<_>>().join("\n")
}

pub(crate) fn bytes(count: u64) -> String {
    match count {
        0..1_024 => format!("{count} B"),
        1_024..1_048_576 => format!("{:.1} KiB", count as f64 / 1_024.0),
        _ => format!("{:.1} MiB", count as f64 / 1_048_576.0),
    }
}

pub(crate) fn mebibytes(bytes: u64) -> f64 {
    bytes as f64 / 1_048_576.0
}

pub(crate) fn pluralize(count: u64, one: &str, more: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { more })
}

/// The name of a value, as JSON has it.
pub(crate) fn word(value: &impl Serialize) -> String {
    serde_json::to_value(value).ok().and_then(|value| Some(value.as_str()?.to_owned())).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_cannot_command_the_terminal() {
        assert_eq!(escape_controls("ünï \u{1b}[2J\u{202e}x\n"), "ünï \\u{1b}[2J\\u{202e}x\n");
        let name = "a\u{9b}2J\u{202e}\u{7f}ü";
        let json = escape_json(&serde_json::to_string(name).unwrap());
        assert!(json.contains("\\u009b") && !json.chars().any(|c| is_terminal_control(c) && c != '\n'), "{json}");
        assert_eq!(serde_json::from_str::<String>(&json).unwrap(), name, "for programs it is the same");
        assert_eq!(table(&[vec!["a\nb\u{9b}".into(), "c".into()]]), "a\\nb\\u{9b}  c");
    }

    #[test]
    fn columns_line_up() {
        let rows = [vec!["shard".into(), "leader".into()], vec!["1".into(), "node 2".into()], vec!["meta".into()]];
        assert_eq!(table(&rows), "shard  leader\n1      node 2\nmeta");
    }
}
