//! Prints what the node refuses, each with the true reason and what helps. Repeated lines are counted.
//!
//! The lines go to standard error, so that standard output has only what programs read.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use chat::errors::ErrorCode;
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::NODE;
use super::home::DevHome;
use crate::shared::output::eprint;
use node_base::quoting::shell_quoted;
use node_control::init::MAIN_APP;
use node_control::local::{LoggedRefusal, RefusalLog};

/// A line that repeats within this time is counted, and printed once more at its end.
const WINDOW: Duration = Duration::from_secs(30);
/// Different lines in this time. Further ones are only in the log.
const LINES: usize = 50;

pub(super) struct Refusals {
    log: RefusalLog,
    files: DevFiles,
    lines: RecentLines,
}

/// Files that a cure names.
struct DevFiles {
    token_key: PathBuf,
    api_key: PathBuf,
    config: PathBuf,
    log: PathBuf,
}

impl Refusals {
    pub(super) fn new(log: RefusalLog, home: &DevHome) -> Self {
        let layout = home.layout();
        let files = DevFiles {
            token_key: layout.app_key(MAIN_APP),
            api_key: home.api_key(),
            config: layout.config(NODE),
            log: layout.log(NODE),
        };
        Self { log, files, lines: RecentLines::default() }
    }

    /// Prints the refusals since the last call.
    pub(super) fn print_new(&mut self) {
        let now = Instant::now();
        // The next call reads the log again.
        let new = self.log.read().unwrap_or_default();
        let new = new.iter().filter_map(|(time, refusal)| {
            let text = self.files.describe(refusal).replace(['\n', '\r'], " ");
            let time = clock(time);
            self.lines.add(&text, &time, now).then(|| format!("{time} {text}"))
        });
        let new: Vec<String> = new.collect();
        let repeated = self.lines.take_repeated(now, &self.files.log);
        new.iter().chain(&repeated).filter(|_| is_read()).for_each(eprint);
    }
}

/// Returns false if standard error is a pipe that is not drained: a test runner may keep it open without reading it.
/// Writing would wait for ever.
fn is_read() -> bool {
    let error = io::stderr();
    let mut polled = [PollFd::new(&error, PollFlags::OUT)];
    let now = Timespec { tv_sec: 0, tv_nsec: 0 };
    poll(&mut polled, Some(&now)).is_ok_and(|ready| ready > 0)
}

/// `07:00:12Z` of `2026-12-22T07:00:12.123456Z`.
fn clock(time: &str) -> String {
    time.get(11..19).map_or_else(String::new, |clock| format!("{clock}Z"))
}

impl DevFiles {
    fn describe(&self, refusal: &LoggedRefusal) -> String {
        let of = |user: &Option<String>| user.as_ref().map_or_else(String::new, |user| format!(" of {user}"));
        let config = shell_quoted(self.config.display());
        match refusal {
            LoggedRefusal::LoginRefused { user, reason, needs_key } => {
                let cure = match needs_key {
                    true => format!("; sign it with EdDSA and the key {}", self.token_key.display()),
                    false => String::new(),
                };
                format!("login{} refused: {reason}{cure}", of(user))
            }
            LoggedRefusal::RequestRefused { user: None, name, reason } => {
                format!("request of a guest or before a login refused: {reason} ({name})")
            }
            LoggedRefusal::RequestRefused { user, name, reason } => {
                format!("request{} refused: {reason} ({name})", of(user))
            }
            LoggedRefusal::ApiCallRefused { request, name, reason, .. } if name == ErrorCode::BadApiKey.name() => {
                format!("{request} refused: {reason}; use the key in {}", self.api_key.display())
            }
            LoggedRefusal::ApiCallRefused { app, request, name, reason } => {
                let app = app.as_ref().map_or_else(String::new, |app| format!(" of app {app}"));
                format!("{request}{app} refused: {reason} ({name})")
            }
            LoggedRefusal::ConnectionRefused { origin: Some(origin), name, .. }
                if name == ErrorCode::Forbidden.name() =>
            {
                let origin = shell_quoted(origin);
                format!(
                    "connection of a page at {origin} refused: the app does not allow this origin; campanile app \
                     client add --config {config} {MAIN_APP} {origin}"
                )
            }
            LoggedRefusal::ConnectionRefused { reason, .. } => format!("connection refused: {reason}"),
            LoggedRefusal::DeviceFieldDropped { field, expected } => {
                format!("a client's device field {field} was left out: it must be {expected}")
            }
            LoggedRefusal::EventNotTaken { app, follower, why } => {
                format!("webhook {follower} of app {app} failed: {why}; the node tries again")
            }
            LoggedRefusal::WebhookOff { app, webhook } => {
                format!(
                    "webhook {webhook} of app {app} is now disabled; campanile hooks on --config {config} {app} \
                     {webhook}"
                )
            }
            LoggedRefusal::MessageHookSilent { app, filter, why } => {
                format!("filter {filter} of app {app} did not decide about a message: {why}")
            }
        }
    }
}

/// The lines of the last [`WINDOW`].
#[derive(Default)]
struct RecentLines {
    lines: BTreeMap<String, RecentLine>,
    /// Lines that were not printed because there were too many.
    left_out: u64,
}

struct RecentLine {
    since: Instant,
    repeats: u64,
    /// The time of the last one, as it is printed.
    last: String,
}

impl RecentLines {
    /// Returns true if the line is to be printed now.
    fn add(&mut self, text: &str, time: &str, now: Instant) -> bool {
        if let Some(known) = self.lines.get_mut(text) {
            known.repeats += 1;
            time.clone_into(&mut known.last);
            return false;
        }
        if self.lines.len() >= LINES {
            self.left_out += 1;
            return false;
        }
        self.lines.insert(text.to_owned(), RecentLine { since: now, repeats: 0, last: time.to_owned() });
        true
    }

    /// Removes the lines whose time is over, and returns those that were repeated, with their number.
    fn take_repeated(&mut self, now: Instant, log: &std::path::Path) -> Vec<String> {
        let is_over = |line: &RecentLine| now.saturating_duration_since(line.since) >= WINDOW;
        let over: Vec<String> =
            self.lines.iter().filter(|(_, line)| is_over(line)).map(|(text, _)| text.clone()).collect();
        let mut repeated = Vec::new();
        for text in over {
            let Some(line) = self.lines.remove(&text).filter(|line| line.repeats > 0) else { continue };
            repeated.push(format!("{} {} more in {} s: {text}", line.last, line.repeats, WINDOW.as_secs()));
            self.lines.insert(text, RecentLine { since: now, repeats: 0, ..line });
        }
        if self.lines.len() < LINES && self.left_out > 0 {
            repeated.push(format!("{} other refusals are in {}", self.left_out, log.display()));
            self.left_out = 0;
        }
        repeated
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn described(refusal: &LoggedRefusal) -> String {
        let file = |name: &str| PathBuf::from(name);
        let files = DevFiles {
            token_key: file("/d/main.key"),
            api_key: file("/d/api.key"),
            config: file("/d/c.toml"),
            log: file("/d/node.log"),
        };
        files.describe(refusal)
    }

    fn text(text: &str) -> String {
        text.to_owned()
    }

    #[test]
    fn each_refusal_says_what_helps() {
        let login = |user: Option<&str>, needs_key| LoggedRefusal::LoginRefused {
            user: user.map(text),
            reason: text("the token is signed with HS256"),
            needs_key,
        };
        assert_eq!(
            described(&login(Some("bob"), true)),
            "login of bob refused: the token is signed with HS256; sign it with EdDSA and the key /d/main.key"
        );
        assert_eq!(described(&login(None, false)), "login refused: the token is signed with HS256");
        let call = |name: &str, reason: &str| LoggedRefusal::ApiCallRefused {
            app: Some(text("main")),
            request: text("POST /v1/messages"),
            name: text(name),
            reason: text(reason),
        };
        assert_eq!(
            described(&call("bad_api_key", "the API key is unknown here")),
            "POST /v1/messages refused: the API key is unknown here; use the key in /d/api.key"
        );
        assert_eq!(
            described(&call("user_not_found", "there is no user zoe")),
            "POST /v1/messages of app main refused: there is no user zoe (user_not_found)"
        );
        let page = LoggedRefusal::ConnectionRefused {
            origin: Some(text("http://a.example; rm")),
            name: text("forbidden"),
            reason: text("this origin is not registered"),
        };
        assert!(described(&page).ends_with("--config /d/c.toml main 'http://a.example; rm'"), "{}", described(&page));
    }

    #[test]
    fn a_line_that_repeats_is_counted() {
        let log = Path::new("/d/node.log");
        let start = Instant::now();
        let mut lines = RecentLines::default();
        assert!(lines.add("a", "1Z", start) && !lines.add("a", "2Z", start) && !lines.add("a", "3Z", start));
        assert!(lines.add("b", "3Z", start));
        assert!(lines.take_repeated(start + WINDOW / 2, log).is_empty());
        assert_eq!(lines.take_repeated(start + WINDOW, log), ["3Z 2 more in 30 s: a"]);
        assert!(!lines.add("a", "4Z", start + WINDOW) && lines.add("b", "4Z", start + WINDOW));
        assert_eq!(lines.take_repeated(start + 2 * WINDOW, log), ["4Z 1 more in 30 s: a"]);
        assert!(lines.take_repeated(start + 3 * WINDOW, log).is_empty() && lines.add("a", "5Z", start + 3 * WINDOW));
    }

    #[test]
    fn a_flood_of_different_lines_ends_in_the_log() {
        let start = Instant::now();
        let mut lines = RecentLines::default();
        let printed = (0..1_000).filter(|n| lines.add(&n.to_string(), "", start)).count();
        assert_eq!(printed, LINES);
        let later = lines.take_repeated(start + WINDOW, Path::new("/d/node.log"));
        assert_eq!(later, ["950 other refusals are in /d/node.log"]);
    }

    #[test]
    fn the_time_is_short() {
        assert_eq!(clock("2026-12-22T07:00:12.123456Z"), "07:00:12Z");
        assert_eq!(clock("soon"), "");
    }
}
