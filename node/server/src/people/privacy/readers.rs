//! Who looked at whose data. Each read by staff or by a backend is recorded with blind indexes of the users whose data
//! it showed. So the question "who looked at my data" has an answer, and a list of a hundred users is still one record.

use std::collections::BTreeSet;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use chat::app::is_reserved;
use chat::errors::ErrorCode;
use chat::ids::{AppId, UserId, WrittenId, collect_written_ids};
use node_auth::Identity;
use node_control::endpoints::{Audit, ENDPOINTS, Endpoint};
use node_control::privacy::{DataRead, DataReads, read_phrase};
use parking_lot::Mutex;
use serde_json::Value;
use storage::audit::LogName;
use storage::audit::copies::LogGap;

use super::record_search::{FoundRecord, RecordsQuery};
use super::records::{RECORDS_FOUND, RecordsService};

/// Maximum length of the names in a record's text.
const NAMES_BYTES: usize = 240;

/// The users whose data a response shows. Clones share their state.
#[derive(Debug, Clone, Default)]
pub struct PeopleRead {
    people: Arc<Mutex<BTreeSet<(AppId, UserId)>>>,
    without_app: Arc<AtomicUsize>,
}

impl PeopleRead {
    /// Runs the handler of a request, and adds each user whose id it writes as JSON. The user belongs to the app that was
    /// written last, or else to the `app` of the request.
    pub(crate) async fn watch<T>(&self, mut app: Option<AppId>, handler: impl Future<Output = T>) -> T {
        let mut handler = pin!(handler);
        let mut ids = Vec::new();
        // Other requests run on this thread between two polls.
        let response = poll_fn(|context| collect_written_ids(&mut ids, || handler.as_mut().poll(context))).await;
        for id in ids {
            match id {
                WrittenId::App(written) => app = Some(written),
                WrittenId::User(user) => match &app {
                    Some(app) => self.add(app, &user),
                    None => self.add_without_app(1),
                },
            }
        }
        response
    }

    /// Adds a user whom the response shows without a [`UserId`]: in a sentence, or in a file.
    pub fn add(&self, app: &AppId, user: &UserId) {
        if !is_reserved(user) {
            self.people.lock().insert((app.clone(), user.clone()));
        }
    }

    /// Adds ids that the response shows without their app. The read is recorded with their number.
    pub(crate) fn add_without_app(&self, count: usize) {
        self.without_app.fetch_add(count, Ordering::Relaxed);
    }

    /// The number of user ids that no record can name, because neither request nor response has their app.
    pub(crate) fn without_app(&self) -> usize {
        self.without_app.load(Ordering::Relaxed)
    }

    /// Returns the users, and forgets them.
    pub(crate) fn take(&self) -> Vec<(AppId, UserId)> {
        std::mem::take(&mut *self.people.lock()).into_iter().collect()
    }
}

/// Returns the number of users and the first of their names, for the text of a record.
pub(crate) fn describe_people(people: &[(AppId, UserId)]) -> String {
    let mut names = String::new();
    for (app, user) in people {
        let name = format!("{app}/{user}");
        if names.len() + name.len() > NAMES_BYTES {
            names += ",…";
            break;
        }
        if !names.is_empty() {
            names.push(',');
        }
        names += &name;
    }
    format!("people={} of={names}", people.len())
}

/// A request's extension: a user whom its change concerns, and whom only the handler knows. A search for the user finds
/// the record of the result.
pub(crate) struct AffectedUser(pub(crate) AppId, pub(crate) UserId);

/// True for a change that shows no data. Some others, such as a copy, are recorded under the name of their read.
pub(crate) fn is_only_change(verb: &str) -> bool {
    let is_row = |row: &Endpoint| matches!(row.audit, Audit::Change(name, _) if name == verb);
    read_phrase(verb) == verb && (verb.starts_with("api.") || verb.starts_with("scim.") || ENDPOINTS.iter().any(is_row))
}

fn parse_read(found: &FoundRecord) -> Option<DataRead> {
    let record: Value = serde_json::from_str(&found.line).ok()?;
    let act = record["event"].get("administration")?;
    let text = |name: &str| act[name].as_str().unwrap_or_default();
    if act["result"] != "done" || is_only_change(text("verb")) {
        return None;
    }
    // The reason comes last. It is free text, and may look like a field.
    let (fields, reason) = text("subject").split_once("reason=").unwrap_or((text("subject"), ""));
    // So is the reason why a key may read everything.
    let fields = fields.split_once("reads_all=").map_or(fields, |(fields, _)| fields);
    let value = |name: &str| fields.split(' ').find_map(|part| part.strip_prefix(name)?.strip_prefix('='));
    Some(DataRead {
        time_ms: found.time_ms,
        node: record["node"].as_u64()?,
        by: text("by").to_owned(),
        verb: text("verb").to_owned(),
        reason: reason.to_owned(),
        people: value("people").and_then(|number| number.parse().ok()),
        for_authority: value("for") == Some("authority"),
    })
}

impl RecordsService {
    /// Returns who looked at the user's data, from the admin logs of all nodes.
    pub(crate) async fn data_reads(
        &self,
        Identity { app, user }: &Identity,
        since_ms: u64,
        until_ms: u64,
    ) -> Result<DataReads, ErrorCode> {
        let query = RecordsQuery {
            user: Some((app.clone(), user.clone())),
            ip: None,
            by: None,
            log: Some(LogName::Admin),
            since_ms,
            until_ms,
            limit: RECORDS_FOUND,
            opened: true,
        };
        let (mut found, gaps) = self.find(&query).await?;
        let more_until_ms = next_page(&mut found, RECORDS_FOUND);
        Ok(DataReads {
            reads: found.iter().filter_map(parse_read).collect(),
            missing: LogGap::nodes(&gaps),
            gaps,
            more_until_ms,
        })
    }
}

/// Cuts a full page where the time changes, and returns the end of the next one. `found` has the newest first.
pub(crate) fn next_page(found: &mut Vec<FoundRecord>, limit: usize) -> Option<u64> {
    let oldest_ms = found.last().filter(|_| found.len() >= limit)?.time_ms;
    match found.first().is_some_and(|newest| newest.time_ms > oldest_ms) {
        true => {
            found.retain(|record| record.time_ms > oldest_ms);
            Some(oldest_ms)
        }
        false => oldest_ms.checked_sub(1),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn record(time_ms: u64, subject: &str, result: &str) -> FoundRecord {
        let act = json!({ "by": "staff ann", "verb": "log.read", "subject": subject, "result": result });
        let line = json!({ "node": 2, "event": { "administration": act } }).to_string();
        FoundRecord { time_ms, person: None, line }
    }

    #[test]
    fn a_look_says_who_and_why() {
        let read = parse_read(&record(7, "records=9 people=3 of=main/bob reason=ticket 77", "done")).unwrap();
        assert_eq!((&*read.by, &*read.reason, read.people, read.node), ("staff ann", "ticket 77", Some(3), 2));
        assert_eq!(parse_read(&record(7, "", "asked")), None, "nothing was read yet");
    }

    #[test]
    fn the_user_learns_who_looked_and_not_what_staff_wrote_about_it() {
        let read = |subject: &str| parse_read(&record(7, subject, "done")).unwrap();
        let told = read("records=9 people=3 of=main/bob reason=Complaint by Bob for=authority").for_the_user().unwrap();
        let expected = json!({ "time_ms": 7, "node": 2, "by": "staff ann", "verb": "log.read", "people": 3 });
        assert_eq!(json!(told), expected);
        assert_eq!(DataRead { verb: "security.read_blocks".to_owned(), ..told }.for_the_user(), None);
        assert_eq!(read("disclosure=1 for=authority reason=court order 12").for_the_user(), None);
        assert!(read("rows=1 reads_all=index for=authority").for_the_user().is_some());
    }

    #[tokio::test]
    async fn a_handler_names_the_users_that_it_writes_and_not_those_of_another_request() {
        let user = |name: &str| UserId::new(name).unwrap();
        let shown = PeopleRead::default();
        let handler = async {
            let chat = json!([chat::ids::ConversationId::private(user("ann"), user("system")), "only a text"]);
            tokio::task::yield_now().await;
            json!([chat, user("bob"), AppId::new("shop").unwrap(), user("cy")])
        };
        let other = PeopleRead::default();
        tokio::join!(shown.watch(AppId::new("main").ok(), handler), other.watch(None, async { json!(user("eve")) }));
        assert_eq!(describe_people(&shown.take()), "people=3 of=main/ann,main/bob,shop/cy");
        assert_eq!((shown.without_app(), other.without_app()), (0, 1));
    }

    #[test]
    fn a_record_names_some_and_counts_all() {
        let app = AppId::new("main").unwrap();
        let people: Vec<_> = (0..100).map(|n| (app.clone(), UserId::new(format!("user{n}")).unwrap())).collect();
        assert_eq!(describe_people(&people[..2]), "people=2 of=main/user0,main/user1");
        let text = describe_people(&people);
        assert!(text.starts_with("people=100 of=main/user0,") && text.ends_with(",…") && text.len() < 280, "{text}");
    }

    #[test]
    fn pages_lose_no_record() {
        let mut found = [5, 4, 3, 3].map(|time_ms| record(time_ms, "", "done")).to_vec();
        assert_eq!((next_page(&mut found, 4), found.len()), (Some(3), 2));
        assert_eq!(next_page(&mut found, 4), None);
        let mut same = [3, 3].map(|time_ms| record(time_ms, "", "done")).to_vec();
        assert_eq!((next_page(&mut same, 2), same.len()), (Some(2), 2));
    }
}
