//! Gathers what the backends of apps read: with an API key, through a webhook, or through the hook of a filter. A record
//! for each request would fill the disk. The actor takes the records that are due every second, and all when it closes
//! the logs. They pass no mailbox, so a full one loses none.
//!
//! A reader's window begins with its first use. That use is due at once, and so is each user whom the window has not
//! named yet. Other counts wait for the end of the window.
//!
//! The users in whose names a key acts are gathered in the same way.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use chat::app::is_reserved;
use chat::ids::{AppId, KeyId, UserId};
use chat::limits;
use parking_lot::Mutex;
use uuid::Uuid;

use crate::off::is_off;
use crate::record::{Administration, AdministrationResult};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum BackendReaderKind {
    ApiKey,
    /// An API key that sends, edits or reacts as a user.
    ActingKey,
    Webhook,
    Filter,
}

impl BackendReaderKind {
    fn window_ms(self) -> u64 {
        // A backend that relays its users' messages names each once a day, so that the log does not grow with them.
        if self == Self::ActingKey { 24 * 3_600_000 } else { limits::USAGE_WINDOW_MS }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct BackendReader {
    pub kind: BackendReaderKind,
    pub app: AppId,
    pub id: KeyId,
}

impl BackendReader {
    /// The name in the audit log.
    pub fn name(&self) -> String {
        let kind = match self.kind {
            BackendReaderKind::ApiKey | BackendReaderKind::ActingKey => return api_key_name(&self.id, &self.app),
            BackendReaderKind::Webhook => "webhook",
            BackendReaderKind::Filter => "filter",
        };
        format!("{kind} {} of app {}", self.id, self.app)
    }
}

/// An API key's name in the audit log, by which searches find its records.
pub fn api_key_name(key: impl std::fmt::Display, app: impl std::fmt::Display) -> String {
    format!("api key {key} of app {app}")
}

/// What a record says about the caller with an API key.
#[derive(Debug, Default)]
pub struct BackendOrigin {
    pub from: Option<(IpAddr, u16)>,
    pub user_agent: String,
    /// The reason why the key may copy all data.
    pub reads_all: Option<Arc<str>>,
}

/// Something that a backend has done or got.
#[derive(Debug)]
pub enum BackendUse {
    Request,
    Refusal,
    /// Rows of personal data or texts, and the users whose data they are.
    Shown {
        rows: u64,
        people: Vec<UserId>,
    },
}

/// A record, and the users by whom it is found.
pub type BackendRecord = (Administration, Vec<(AppId, UserId)>);

/// The uses of a reader since its last record.
#[derive(Default)]
struct UnrecordedUses {
    origin: BackendOrigin,
    requests: u64,
    refused: u64,
    rows: u64,
    people: BTreeSet<UserId>,
}

#[derive(Default)]
struct ReaderWindow {
    /// The time of the window's first record.
    since_ms: Option<u64>,
    named: HashSet<UserId>,
    unrecorded: Option<UnrecordedUses>,
}

#[derive(Default)]
struct ReaderWindows {
    windows: HashMap<BackendReader, ReaderWindow>,
    waiting_people: usize,
    is_closed: bool,
}

/// Clones share their state. It has no clock: the time comes in.
#[derive(Clone, Default)]
pub struct BackendReads(Arc<Mutex<ReaderWindows>>);

impl BackendReads {
    /// Counts a use. Returns false if it comes too late, because the logs are closed. A record has the origin of its first
    /// use.
    pub fn count(&self, reader: BackendReader, used: BackendUse, origin: impl FnOnce() -> BackendOrigin) -> bool {
        if is_off() {
            return true;
        }
        let mut state = self.0.lock();
        let ReaderWindows { windows, waiting_people, is_closed } = &mut *state;
        if *is_closed {
            return false;
        }
        let ReaderWindow { named, unrecorded, .. } = windows.entry(reader).or_default();
        let uses = unrecorded.get_or_insert_with(|| UnrecordedUses { origin: origin(), ..UnrecordedUses::default() });
        match used {
            BackendUse::Request => uses.requests += 1,
            BackendUse::Refusal => uses.refused += 1,
            BackendUse::Shown { rows, people } => {
                uses.rows += rows;
                for user in people.into_iter().filter(|user| !is_reserved(user) && !named.contains(user)) {
                    *waiting_people += usize::from(uses.people.insert(user));
                }
            }
        }
        true
    }

    /// Counts a text before it is sent: a receiver that answers with an error has got it, too. Once the logs are closed,
    /// this waits for the end of the process, so that the text does not leave.
    pub async fn count_text(&self, reader: BackendReader, author: &UserId) {
        if !self.count(reader, BackendUse::Shown { rows: 1, people: vec![author.clone()] }, BackendOrigin::default) {
            std::future::pending::<()>().await;
        }
    }

    /// True if so many users wait for their records that no more should be shown.
    pub fn is_behind(&self) -> bool {
        self.0.lock().waiting_people >= limits::READ_PEOPLE_WAITING
    }

    /// Returns the records that are due. `now_ms` is monotonic.
    pub fn take_due(&self, now_ms: u64) -> Vec<BackendRecord> {
        let mut state = self.0.lock();
        let named: usize = state.windows.values().map(|window| window.named.len()).sum();
        // Windows that end early cost further records, and lose no user.
        let all_end = state.is_closed || named + state.waiting_people > limits::READ_PEOPLE_REMEMBERED;
        state.waiting_people = 0;
        let mut records = Vec::new();
        state.windows.retain(|reader, window| {
            let is_new = window.since_ms.is_none();
            let since_ms = *window.since_ms.get_or_insert(now_ms);
            let ends = all_end || now_ms.saturating_sub(since_ms) >= reader.kind.window_ms();
            if let Some(uses) = window.unrecorded.take_if(|uses| is_new || ends || !uses.people.is_empty()) {
                window.named.extend(uses.people.iter().cloned());
                records.extend(uses.into_records(reader));
            }
            !ends
        });
        records
    }

    /// Returns all records. Nothing is counted afterwards.
    pub(super) fn close(&self) -> Vec<BackendRecord> {
        self.0.lock().is_closed = true;
        self.take_due(0)
    }
}

impl UnrecordedUses {
    /// Only the first record has the counts, so that their sum is right.
    fn into_records(mut self, reader: &BackendReader) -> Vec<BackendRecord> {
        let people: Vec<_> = self.people.iter().map(|user| (reader.app.clone(), user.clone())).collect();
        let mut records = Vec::new();
        for people in by_record(&people) {
            records.push((self.record(reader), people.to_vec()));
            self.requests = 0;
            self.refused = 0;
            self.rows = 0;
        }
        records
    }

    fn record(&self, reader: &BackendReader) -> Administration {
        let Self { origin, requests, refused, rows, .. } = self;
        let (verb, counts) = match reader.kind {
            BackendReaderKind::ApiKey => ("api.use", format!("requests={requests} refused={refused} rows={rows}")),
            BackendReaderKind::ActingKey => ("api.act_as", format!("actions={rows}")),
            BackendReaderKind::Webhook => ("webhook.texts", format!("texts={rows}")),
            BackendReaderKind::Filter => ("filter.texts", format!("texts={rows}")),
        };
        let reason = origin.reads_all.as_ref().map_or_else(String::new, |reason| format!(" reads_all={reason}"));
        let (ip, port) = origin.from.unwrap_or((IpAddr::V4(Ipv4Addr::UNSPECIFIED), 0));
        Administration {
            act: Uuid::now_v7(),
            by: reader.name(),
            ip,
            port,
            user_agent: origin.user_agent.clone(),
            verb: verb.to_owned(),
            subject: format!("{counts}{reason}"),
            result: AdministrationResult::Done,
        }
    }
}

/// Divides the users of a read among its records. A read that showed no user has one record, too.
pub fn by_record(people: &[(AppId, UserId)]) -> impl Iterator<Item = &[(AppId, UserId)]> {
    people.is_empty().then_some(people).into_iter().chain(people.chunks(limits::READ_PEOPLE_PER_RECORD))
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;

    fn count(reads: &BackendReads, used: BackendUse) -> bool {
        let app = AppId::new("shop").unwrap();
        let reader = BackendReader { kind: BackendReaderKind::ApiKey, app, id: KeyId::new("k1").unwrap() };
        reads.count(reader, used, BackendOrigin::default)
    }

    fn show(reads: &BackendReads, users: Range<usize>) -> bool {
        let people = users.map(|number| UserId::new(format!("user{number}")).unwrap()).collect();
        count(reads, BackendUse::Shown { rows: 1, people })
    }

    fn described(records: &[BackendRecord]) -> Vec<String> {
        records.iter().map(|(record, people)| format!("{}: {}", record.subject, people.len())).collect()
    }

    #[test]
    fn the_first_use_and_new_users_are_due_at_once_and_repetitions_with_their_window() {
        let reads = BackendReads::default();
        count(&reads, BackendUse::Request);
        assert_eq!(described(&reads.take_due(0)), ["requests=1 refused=0 rows=0: 0"]);
        show(&reads, 0..2);
        assert_eq!(described(&reads.take_due(1_000)), ["requests=0 refused=0 rows=1: 2"]);
        show(&reads, 0..2);
        count(&reads, BackendUse::Refusal);
        assert!(reads.take_due(2_000).is_empty());
        assert_eq!(described(&reads.take_due(limits::USAGE_WINDOW_MS)), ["requests=0 refused=1 rows=1: 0"]);
        show(&reads, 0..1);
        assert_eq!(described(&reads.close()), ["requests=0 refused=0 rows=1: 1"], "a new window names her again");
        assert!(!show(&reads, 0..1));
    }

    #[test]
    fn no_limit_drops_a_user() {
        let reads = BackendReads::default();
        let all = limits::READ_PEOPLE_REMEMBERED + 1;
        show(&reads, 0..all);
        assert!(reads.is_behind());
        let records = reads.take_due(0);
        assert_eq!(records.len(), all.div_ceil(limits::READ_PEOPLE_PER_RECORD));
        assert_eq!(records.iter().map(|(_, people)| people.len()).sum::<usize>(), all);
        assert_eq!(records.iter().filter(|(record, _)| record.subject.ends_with("rows=1")).count(), 1);
        assert!(!reads.is_behind());
        assert!(reads.0.lock().windows.is_empty());
    }
}
