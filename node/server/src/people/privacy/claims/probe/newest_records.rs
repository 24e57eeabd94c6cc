//! Checks the promises that the newest audit records of a node show.

use std::collections::BTreeSet;

use chat::privacy::FieldGroup;
use security::features::group_of;
use security::record::{Administration, AdministrationResult, SecurityEvent};
use uuid::Uuid;

use super::{Evidence, evidence, nothing_yet};

/// The ends of the names of actions that have only one record: reads, counts, logins and logouts.
const RECORDED_ONCE: [&str; 16] = [
    ".read",
    ".list",
    ".export",
    ".search",
    ".texts",
    "api.use",
    "api.act_as",
    "console.sign_in",
    "disclosure.copy",
    "evidence.snapshot",
    "export.copy",
    "file.virus",
    "provider.login",
    "provider.logout",
    "user.takeover",
    "security.read_blocks",
];

/// The oldest first.
pub(in crate::people::privacy::claims) struct NewestRecords(pub(super) Vec<SecurityEvent>);

/// Numbers of fields in the newest logins.
#[derive(Default)]
struct RecordedFields {
    all: usize,
    /// Fields that need consent.
    optional: usize,
}

fn is_result_of_change(record: &Administration) -> bool {
    record.result != AdministrationResult::Asked && !RECORDED_ONCE.iter().any(|end| record.verb.ends_with(end))
}

impl NewestRecords {
    /// Each result of a change must follow a record of its request, unless that may be older than these records.
    pub(super) fn administered(&self) -> Evidence {
        let start = self.0.iter().rposition(|event| matches!(event, SecurityEvent::Opened { .. }));
        // Actions with a greater id began within these records: ids grow with the time while the node runs.
        let mut began_after = start.map(|_| Uuid::nil());
        let mut asked = BTreeSet::new();
        let mut count = 0;
        for event in &self.0[start.unwrap_or(0)..] {
            let SecurityEvent::Administration(record) = event else { continue };
            if record.result == AdministrationResult::Asked {
                began_after.get_or_insert(record.act);
                asked.insert(record.act);
            } else if asked.contains(&record.act) {
                count += usize::from(record.result == AdministrationResult::Done);
            } else if is_result_of_change(record) && began_after.is_some_and(|first| record.act > first) {
                return evidence(false, format!("{} was not recorded in advance", record.verb));
            }
        }
        match count {
            0 => nothing_yet("the newest records have no action of an administrator"),
            count => evidence(true, format!("{count} recent actions of administrators were recorded in advance")),
        }
    }

    pub(super) fn dictionary(&self) -> Evidence {
        match self.recorded_fields() {
            Ok(RecordedFields { all: 0, .. }) => nothing_yet("the newest logins report nothing about their devices"),
            Ok(fields) => evidence(true, format!("{} fields in the newest logins, all in the dictionary", fields.all)),
            Err(broken) => broken,
        }
    }

    pub(super) fn consent(&self) -> Evidence {
        match self.recorded_fields() {
            Ok(RecordedFields { optional: 0, .. }) => nothing_yet("the newest logins have no field that needs consent"),
            Ok(fields) => {
                evidence(true, format!("{} fields in the newest logins need consent, and have it", fields.optional))
            }
            Err(broken) => broken,
        }
    }

    /// Counts the recorded fields of devices. The error is a field that should not have been recorded.
    fn recorded_fields(&self) -> Result<RecordedFields, Evidence> {
        let mut fields = RecordedFields::default();
        for event in &self.0 {
            let SecurityEvent::Login { visit, .. } = event else { continue };
            for feature in visit.device.iter().flat_map(|device| &device.features) {
                let name = &feature.name;
                let Some(group) = group_of(name) else {
                    return Err(evidence(false, format!("{name:?} was recorded, but is not in the dictionary")));
                };
                if group != FieldGroup::C1 && !visit.consented.groups.has(group) {
                    return Err(evidence(false, format!("{name} was recorded without consent")));
                }
                fields.all += 1;
                fields.optional += usize::from(!group.is_required());
            }
        }
        Ok(fields)
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use node_control::endpoints::{Audit, ENDPOINTS};

    use super::*;

    fn action(id: u128, verb: &str, result: AdministrationResult) -> SecurityEvent {
        SecurityEvent::Administration(Administration {
            act: Uuid::from_u128(id),
            by: "staff ann".to_owned(),
            ip: Ipv4Addr::LOCALHOST.into(),
            port: 0,
            user_agent: String::new(),
            verb: verb.to_owned(),
            subject: String::new(),
            result,
        })
    }

    #[test]
    fn what_has_only_one_record_breaks_no_promise() {
        let holds = |event| {
            NewestRecords(vec![action(1, "app.freeze", AdministrationResult::Asked), event]).administered().holds
        };
        let once = ENDPOINTS.iter().filter(|row| !matches!(row.audit, Audit::Change(..) | Audit::Upload(..)));
        for (verb, _) in once.filter_map(|row| row.audit.record()) {
            assert_eq!(holds(action(2, verb, AdministrationResult::Done)), None, "{verb}");
        }
        let mut leaver = action(2, "user.deactivate", AdministrationResult::Done);
        if let SecurityEvent::Administration(record) = &mut leaver {
            record.by = "directory bell of app main".to_owned();
        }
        assert_eq!(holds(leaver), Some(false), "a directory's changes are recorded in advance, too");
    }

    #[test]
    fn a_change_without_an_earlier_record_breaks_the_promise() {
        let asked = |id| action(id, "app.freeze", AdministrationResult::Asked);
        let done = |id| action(id, "app.freeze", AdministrationResult::Done);
        let read = |id| action(id, "user.read", AdministrationResult::Done);
        let start = || SecurityEvent::Opened { version: "1".to_owned(), torn_bytes: 0 };
        let holds = |events| NewestRecords(events).administered().holds;
        assert_eq!(holds(vec![start(), read(1), asked(2)]), None);
        assert_eq!(holds(vec![start(), asked(1), read(2), done(1)]), Some(true));
        assert_eq!(holds(vec![start(), done(1)]), Some(false));
        assert_eq!(holds(vec![start(), done(1), asked(1)]), Some(false));
        assert_eq!(holds(vec![asked(2), done(2), done(3)]), Some(false));
        assert_eq!(holds(vec![asked(2), done(1), done(2)]), Some(true), "its first record may be older than these");
        assert_eq!(holds(vec![asked(1), done(2), start()]), None, "after a start, older records may be incomplete");
    }
}
