//! All output to the terminal. Control characters in it are escaped, so that text of users cannot control the terminal.
//!
//! Printing never fails for its caller, so no command is cut off halfway by its output. The command's
//! [`OutputRole`] decides the meaning of a failed write. Failed writes to standard error cost only their lines.

use std::fmt::Display;
use std::io::{self, IsTerminal, Write};
use std::os::fd::AsFd;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use node_base::descriptor;
use node_control::exit::Exit;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{fstat, stat};
use rustix::io::retry_on_intr;
use serde::Serialize;

use crate::{Code, CommandFailure};

/// Time for which a command that serves waits for the reader of its output.
const READER_TIMEOUT: Timespec = Timespec { tv_sec: 1, tv_nsec: 0 };

static ROLE: OnceLock<OutputRole> = OnceLock::new();
/// The first failed write to standard output.
static LOSS: OnceLock<io::Error> = OnceLock::new();
/// The process was started without a standard output, as after `>&-`.
static WAS_CLOSED: AtomicBool = AtomicBool::new(false);

/// The C library calls this before `main`. Later, Rust's runtime has opened `/dev/null` for a closed standard output,
/// in the same mode as programs that discard the output on purpose.
#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "the section holds pointers to C functions, and this one needs no runtime")]
#[unsafe(link_section = ".init_array")]
#[used]
static BEFORE_MAIN: extern "C" fn() = {
    extern "C" fn note_closed_output() {
        WAS_CLOSED.store(rustix::io::fcntl_getfd(io::stdout()).is_err(), Ordering::Relaxed);
    }
    note_closed_output
};

/// A command's effect besides its output.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum OutputRole {
    /// It has none, so a closed pipe is no error. It still runs to its end, because its exit code may be a verdict.
    #[default]
    Reads,
    /// It has none, and no end of its own. It ends as soon as its reader has gone.
    Follows,
    /// It changes something. It fails if its result is lost in any way.
    Changes { command: String },
    /// The same, and its result has a secret that cannot be shown again. `next` says how to get another.
    ShowsOnce { command: String, secret: &'static str, next: &'static str },
    /// Others depend on it, so it goes on without its output, and does not wait long for a reader.
    Serves,
}

/// Sets the role of this process's command. Refuses one whose secret would be lost.
pub(crate) fn begin(role: OutputRole) -> Result<(), CommandFailure> {
    if let OutputRole::ShowsOnce { secret, .. } = &role
        && WAS_CLOSED.load(Ordering::Relaxed)
    {
        return Err(CommandFailure::new(Code::Output, Exit::Failed, "nothing was changed: standard output is closed")
            .detail(format_args!("{secret} is shown only once, and would be lost"))
            .next("redirect the output to a file, or to /dev/null to discard it"));
    }
    if *ROLE.get_or_init(|| role) == OutputRole::Follows {
        // Without this thread, the next write finds out.
        drop(std::thread::Builder::new().name("reader-watch".to_owned()).spawn(end_with_reader));
    }
    Ok(())
}

/// Prints why the command has failed, if it has, and returns its exit code.
pub(crate) fn finish(outcome: Result<(), CommandFailure>) -> u8 {
    // It is no failure, because a script may discard a secret that it does not need.
    if let OutputRole::ShowsOnce { secret, next, .. } = role()
        && outcome.is_ok()
        && is_discarded()
    {
        eprint(format_args!("warning: standard output is discarded, and {secret} cannot be shown again\nnext: {next}"));
    }
    let loss = LOSS.get().and_then(|error| loss_failure(error, outcome.is_ok()));
    let failures: Vec<CommandFailure> = outcome.err().into_iter().chain(loss).collect();
    failures.iter().for_each(eprint);
    failures.first().map_or(0, |failure| failure.exit as u8)
}

fn role() -> &'static OutputRole {
    ROLE.get().unwrap_or(&OutputRole::Reads)
}

/// `None` if the loss of the output is no error. `is_done` says that the command itself has succeeded.
fn loss_failure(error: &io::Error, is_done: bool) -> Option<CommandFailure> {
    let failure =
        CommandFailure::new(Code::Output, Exit::Failed, "cannot write the result to standard output").because(error);
    match role() {
        OutputRole::Serves => None,
        OutputRole::Reads | OutputRole::Follows if is_closed(error) => None,
        OutputRole::Changes { command } if is_done => Some(
            failure
                .detail(format_args!("campanile {command} was carried out: only its output is lost"))
                .next("look at its effect before you repeat it"),
        ),
        OutputRole::ShowsOnce { command, secret, next } if is_done => Some(
            failure
                .detail(format_args!("campanile {command} was carried out, but {secret} cannot be shown again"))
                .next(*next),
        ),
        _ => Some(failure),
    }
}

fn is_discarded() -> bool {
    let (Ok(out), Ok(null)) = (fstat(io::stdout()), stat("/dev/null")) else { return false };
    out.st_mode == null.st_mode && out.st_rdev == null.st_rdev
}

/// Some parents give their children sockets instead of pipes.
fn is_closed(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::BrokenPipe | io::ErrorKind::ConnectionReset)
}

/// Ends the process when the reader of standard output has gone. `poll` reports that without being asked for any event.
fn end_with_reader() {
    let out = io::stdout();
    if retry_on_intr(|| poll(&mut [PollFd::new(&out, PollFlags::empty())], None)).is_ok() {
        std::process::exit(0);
    }
}

/// Prints one or more lines to standard output.
pub(crate) fn print(text: impl Display) {
    print_raw(&lines(text));
}

/// Prints text for programs to standard output, unchanged.
pub(crate) fn print_raw(text: &str) {
    // A result must have no gap in its middle. The reader of a command that serves may just have paused.
    if LOSS.get().is_none() || *role() == OutputRole::Serves {
        note_loss(write_all(io::stdout().lock(), text.as_bytes()));
    }
}

/// Prints the help or the version, or what is wrong with the command line. Returns the exit code.
pub(crate) fn print_usage(usage: &clap::Error) -> u8 {
    let written = usage.print().and_then(|()| io::stdout().flush());
    if usage.use_stderr() {
        return Exit::Usage as u8;
    }
    note_loss(written);
    finish(Ok(()))
}

fn note_loss(written: io::Result<()>) {
    let Err(error) = written else { return };
    if *role() == OutputRole::Serves && LOSS.get().is_none() && !is_closed(&error) {
        eprint(format_args!("warning: cannot write to standard output, continuing without it: {error}"));
    }
    LOSS.get_or_init(|| error);
    if *role() == OutputRole::Follows {
        std::process::exit(i32::from(finish(Ok(()))));
    }
}

fn write_all(stream: impl AsFd, bytes: &[u8]) -> io::Result<()> {
    descriptor::write_all(stream, bytes, (*role() == OutputRole::Serves).then_some(&READER_TIMEOUT))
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
    drop(write_all(io::stderr().lock(), lines(text).as_bytes()));
}

/// Escapes the text, and ends its last line.
fn lines(text: impl Display) -> String {
    escape_controls(&format!("{text}\n"))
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

/// Removes the sequences with which other programs colour their output. `grep` also clears the line's end with each.
pub(crate) fn without_colours(text: &str) -> String {
    let mut parts = text.split("\u{1b}[");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';').strip_prefix(['m', 'K']) {
            Some(rest) => plain.push_str(rest),
            None => plain.extend(["\u{1b}[", part]),
        }
    }
    plain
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
    fn only_colours_are_removed() {
        assert_eq!(without_colours("\u{1b}[01;31m\u{1b}[KERROR\u{1b}[m: 5m"), "ERROR: 5m");
        assert_eq!(without_colours("a\u{1b}[2J more"), "a\u{1b}[2J more");
    }

    #[test]
    fn columns_line_up() {
        let rows = [vec!["shard".into(), "leader".into()], vec!["1".into(), "node 2".into()], vec!["meta".into()]];
        assert_eq!(table(&rows), "shard  leader\n1      node 2\nmeta");
    }
}
