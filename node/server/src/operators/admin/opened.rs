//! Reading personal records: staff needs a reason, each read is recorded with the reader's name, and records of many
//! users need the approval of another person.

use std::collections::{BTreeSet, HashMap};
use std::time::{Duration, Instant};

use actix_web::{HttpRequest, HttpResponse, web};
use chat::errors::ErrorCode;
use chat::ids::{AppId, UserId};
use node_base::operator_error::OperatorRefusal;
use node_control::audit::{Agree, PersonSearch};
use parking_lot::Mutex;
use security::record::{Administration, AdministrationResult, SecurityEvent};
use serde::Deserialize;

use super::audit_records::record_data_read;
use super::node_parts::NodeParts;
use super::server::{AdminShared, respond};
use super::staff::{AdminCaller, require_person};
use crate::people::privacy::readers::describe_people;
use crate::people::privacy::record_search::{hidden_address, open_for_staff, person, redact};
use crate::people::privacy::subject::people_in;

/// Number of users whose records one person may read within an hour, on each node, without the approval of another
/// person.
const USERS_PER_HOUR: usize = 100;
const HOUR: Duration = Duration::from_secs(3_600);
/// The same read is recorded once in this time.
const REPEAT_INTERVAL: Duration = Duration::from_secs(300);
/// Number of records in a response of the security log, unless the request names another one.
const RECORDS: usize = 100;

/// The recent reads of each account.
#[derive(Default)]
pub(super) struct OpenedRecords {
    readers: Mutex<HashMap<String, RecordsReader>>,
    /// The reads that were recorded a moment ago, with the time of the record.
    recent_reads: Mutex<HashMap<RecordedRead, Instant>>,
}

/// What makes two reads the same. The subject names only the first users.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct RecordedRead {
    by: String,
    verb: String,
    subject: String,
    people: Vec<(AppId, UserId)>,
}

#[derive(Default)]
struct RecordsReader {
    /// The users whose records were read since `window_start`.
    users: BTreeSet<String>,
    window_start: Option<Instant>,
    /// Another person has approved more until then.
    unlimited_until: Option<Instant>,
}

impl OpenedRecords {
    /// Allows the reader to read records of these users, besides those of the last hour. The error has the number of
    /// users that would result.
    pub(super) fn admit(&self, reader: &str, people: &BTreeSet<String>, now: Instant) -> Result<(), usize> {
        let mut readers = self.readers.lock();
        let reader = readers.entry(reader.to_owned()).or_default();
        if reader.window_start.is_none_or(|since| now.duration_since(since) >= HOUR) {
            reader.users = BTreeSet::new();
            reader.window_start = Some(now);
        }
        let all: BTreeSet<String> = reader.users.union(people).cloned().collect();
        if all.len() > USERS_PER_HOUR && reader.unlimited_until.is_none_or(|until| now >= until) {
            return Err(all.len());
        }
        reader.users = all;
        Ok(())
    }

    fn agree(&self, reader: &str, now: Instant) {
        self.readers.lock().entry(reader.to_owned()).or_default().unlimited_until = Some(now + HOUR);
    }

    /// Writes the record of a read, unless the same read was recorded a moment ago. Only a read that showed its data, and
    /// whose record was written, spares the next one a record.
    pub(super) async fn record_once<E>(
        &self,
        (read, people): (&Administration, &[(AppId, UserId)]),
        now: Instant,
        write: impl Future<Output = Result<(), E>>,
    ) -> Result<(), E> {
        if read.result != AdministrationResult::Done {
            return write.await;
        }
        let Administration { by, verb, subject, .. } = read.clone();
        let read = RecordedRead { by, verb, subject, people: people.to_vec() };
        if self.is_recorded(&read, now) {
            return Ok(());
        }
        write.await?;
        self.recent_reads.lock().insert(read, now);
        Ok(())
    }

    fn is_recorded(&self, read: &RecordedRead, now: Instant) -> bool {
        let mut reads = self.recent_reads.lock();
        reads.retain(|_, at| now.duration_since(*at) < REPEAT_INTERVAL);
        reads.contains_key(read)
    }
}

#[derive(Deserialize)]
pub(super) struct LogWindow {
    limit: Option<usize>,
    reason: Option<String>,
}

/// The newest records of this node. Personal data is only included with a reason.
pub(super) async fn security_log(
    request: HttpRequest,
    shared: web::Data<AdminShared>,
    caller: web::ReqData<AdminCaller>,
    window: web::Query<LogWindow>,
) -> HttpResponse {
    let LogWindow { limit, reason } = window.into_inner();
    let opened = async {
        let entries = shared.security.tail(limit.unwrap_or(RECORDS)).await;
        let mut entries = entries.map_err(OperatorRefusal::internal)?;
        let Some(reason) = reason.filter(|reason| !reason.trim().is_empty()) else {
            entries.iter_mut().for_each(redact);
            return Ok(entries);
        };
        let people: BTreeSet<String> = entries.iter_mut().filter_map(person).collect();
        let subjects = entries.iter().filter_map(|entry| match &entry.record.event {
            SecurityEvent::Administration(act) => Some(act.subject.as_str()),
            _ => None,
        });
        let named = subjects.flat_map(people_in).collect();
        record_opened(&request, &shared, caller.name(), (entries.len(), people, &reason), named).await?;
        if let Some(node) = request.app_data::<web::Data<NodeParts>>() {
            open_for_staff(&node.cluster, &mut entries, hidden_address).await;
        }
        Ok(entries)
    };
    respond(opened.await)
}

/// Records that a staff member opens records of these users (`app/user`), if that is within the limit. The users who
/// are only `named` in records of staff do not count for it.
pub(super) async fn record_opened(
    request: &HttpRequest,
    shared: &AdminShared,
    reader: &str,
    (records, people, reason): (usize, BTreeSet<String>, &str),
    mut named: BTreeSet<(AppId, UserId)>,
) -> Result<(), OperatorRefusal> {
    let admitted = shared.opened_records.admit(reader, &people, Instant::now());
    admitted.map_err(|all| too_many(reader, all))?;
    named.extend(people.iter().filter_map(|person| parse_person(person)));
    let people = Vec::from_iter(named);
    let subject = format!("records={records} {} reason={reason}", describe_people(&people));
    record_data_read(request, shared, ("log.read", &subject), &people).await
}

pub(super) fn parse_person(text: &str) -> Option<(AppId, UserId)> {
    let (app, user) = text.split_once('/')?;
    Some((AppId::new(app).ok()?, UserId::new(user).ok()?))
}

fn too_many(reader: &str, all: usize) -> OperatorRefusal {
    let message = format!(
        "with these you would have read records of {all} users within an hour, and the limit for one person is {USERS_PER_HOUR}: request \
         fewer (limit), or ask another person to approve: campanile audit agree {reader} --reason WHY"
    );
    OperatorRefusal::new(ErrorCode::Forbidden, message)
}

pub(super) async fn agree(
    shared: web::Data<AdminShared>,
    caller: web::ReqData<AdminCaller>,
    agree: web::Json<Agree>,
) -> HttpResponse {
    let agreed = require_person(&caller, "approving that another person reads records of many users").and_then(|()| {
        if caller.name() == agree.reader.as_str() || agree.reason.trim().is_empty() {
            return Err(OperatorRefusal::new(
                ErrorCode::Forbidden,
                "another person has to approve this, with a reason",
            ));
        }
        shared.opened_records.agree(agree.reader.as_str(), Instant::now());
        Ok(serde_json::json!({ "reader": agree.reader, "for_ms": HOUR.as_millis() as u64 }))
    });
    respond(agreed)
}

pub(super) async fn search(
    request: HttpRequest,
    shared: web::Data<AdminShared>,
    search: web::Json<PersonSearch>,
) -> HttpResponse {
    let PersonSearch { what, reason } = search.into_inner();
    let recorded = async {
        if let Some(user) = searched_user(&what) {
            let subject = format!("{what} reason={reason}");
            record_data_read(&request, &shared, ("log.read", &subject), &[user]).await?;
        }
        Ok(serde_json::json!({ "recorded": true }))
    };
    respond(recorded.await)
}

/// Returns the user of a search such as `user=eve app=main`.
fn searched_user(what: &str) -> Option<(AppId, UserId)> {
    let value = |name: &str| what.split(' ').find_map(|part| part.strip_prefix(name)?.strip_prefix('='));
    Some((AppId::new(value("app")?).ok()?, UserId::new(value("user")?).ok()?))
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use uuid::Uuid;

    use super::*;

    #[test]
    fn one_person_opens_records_of_a_hundred_people_an_hour_and_more_with_an_approval() {
        let opened = OpenedRecords::default();
        let now = Instant::now();
        let people = |from: usize, to: usize| (from..to).map(|n| format!("main/{n}")).collect::<BTreeSet<_>>();
        assert_eq!(opened.admit("ann", &people(0, 60), now), Ok(()));
        assert_eq!(opened.admit("ann", &people(0, 60), now), Ok(()), "a repetition adds no users");
        assert_eq!(opened.admit("ann", &people(50, 101), now), Err(101));
        assert_eq!(opened.admit("ann", &people(50, 100), now), Ok(()));
        assert_eq!(opened.admit("ben", &people(50, 101), now), Ok(()), "each reader has a limit of their own");
        assert_eq!(opened.admit("ann", &people(100, 200), now + HOUR), Ok(()));
        opened.agree("ann", now + HOUR);
        assert_eq!(opened.admit("ann", &people(0, 900), now + HOUR), Ok(()));
        assert_eq!(opened.admit("ann", &people(0, 900), now + 2 * HOUR), Err(900));
    }

    /// Returns true if the read was written to the log.
    fn is_written(
        opened: &OpenedRecords,
        (by, result): (&str, AdministrationResult),
        user: &str,
        (now, answer): (Instant, Result<(), ()>),
    ) -> bool {
        let read = Administration {
            act: Uuid::nil(),
            by: by.to_owned(),
            ip: [10, 0, 0, 1].into(),
            port: 5,
            user_agent: String::new(),
            verb: "incident.read".to_owned(),
            subject: "incident=1".to_owned(),
            result,
        };
        let people = [(AppId::new("main").unwrap(), UserId::new(user).unwrap())];
        let mut is_written = false;
        let write = async {
            is_written = true;
            answer
        };
        let recorded = opened.record_once((&read, &people), now, write).now_or_never();
        assert_eq!(recorded, Some(if is_written { answer } else { Ok(()) }));
        is_written
    }

    #[test]
    fn a_page_that_refreshes_is_recorded_every_five_minutes() {
        let opened = OpenedRecords::default();
        let begun = Instant::now();
        let done = |by, user, at| is_written(&opened, (by, AdministrationResult::Done), user, (at, Ok(())));
        let written = (0..10).filter(|minute| done("ann", "eve", begun + REPEAT_INTERVAL / 5 * *minute));
        assert_eq!(written.collect::<Vec<_>>(), [0, 5]);
        assert!(done("ben", "eve", begun + REPEAT_INTERVAL), "another reader");
        assert!(done("ann", "bob", begun + REPEAT_INTERVAL), "the page shows another user now");
    }

    #[test]
    fn a_read_that_failed_or_was_not_recorded_spares_no_record() {
        let opened = OpenedRecords::default();
        let now = Instant::now();
        let refused = || AdministrationResult::Refused { code: 503, name: "http".to_owned() };
        let written = |result, answer| is_written(&opened, ("ann", result), "eve", (now, answer));
        assert!(written(refused(), Ok(())));
        assert!(written(AdministrationResult::Done, Err(())));
        assert!(written(AdministrationResult::Done, Ok(())), "nothing was recorded yet");
        assert!(!written(AdministrationResult::Done, Ok(())));
        assert!(written(refused(), Ok(())), "a refusal is something else");
    }
}
