//! The register of all stored data, with purposes, grades and periods: `campanile privacy datamap`.

use chat::datamap::{self, Grade, Impact, Use};
use chat::lifecycle::kinds::{
    self, Absent, BOOKKEEPING, Content, Kept, Lacks, LeftOut, Lifecycle, NotRestored, Part, Unreadable, WithAuditLogs,
};
use security::envelope::{Personal, RecordSkeleton};
use security::graded::{Field, Graded};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Data that is stored outside the replicated state.
pub struct StoredElsewhere {
    pub name: &'static str,
    /// The highest grade of its fields.
    pub grade: Grade,
    pub used: Use,
    pub lifecycle: Lifecycle,
    fields: fn() -> Value,
}

pub const STORED_ELSEWHERE: [StoredElsewhere; 7] = [
    StoredElsewhere {
        name: "Messages",
        grade: Grade::G4,
        used: datamap::uses::MESSAGE,
        lifecycle: kinds::MESSAGES,
        fields: || json!([{ "name": "body", "grade": Grade::G4 }, { "name": "mentions", "grade": Grade::G3 }]),
    },
    StoredElsewhere {
        name: "Search signatures",
        grade: Grade::G4,
        used: Use { retention: "up to an hour longer than their messages", ..datamap::uses::MESSAGE },
        lifecycle: Lifecycle { erasure: Unreadable, backup: Absent, restore: NotRestored, ..BOOKKEEPING },
        fields: || json!([{ "name": "hashes of words", "grade": Grade::G4 }, { "name": "authors", "grade": Grade::G3 }]),
    },
    StoredElsewhere {
        name: "Daily usage",
        grade: Grade::G2,
        used: Use {
            purpose: "counting an app's active users, messages and storage",
            impact: Impact {
                basis: "legitimate interest: the capacity of the service is planned",
                harm: "whoever has the cluster's key can test whether a user was connected today or yesterday",
                guard: "sealed, short hashes that differ from day to day, only totals are shown",
            },
            retention: "hashes until the end of the next day, totals for 400 days",
            subject: "a keyed hash of the user and the day",
            is_about_users: true,
        },
        lifecycle: Lifecycle {
            remains: Content("a hash in the count of active users, until the end of the next day"),
            backup: Absent,
            restore: NotRestored,
            ..BOOKKEEPING
        },
        fields: || json!([{ "name": "hashes of users", "grade": Grade::G2 }, { "name": "totals", "grade": Grade::G1 }]),
    },
    StoredElsewhere {
        name: "Waiting notices",
        grade: Grade::G4,
        used: Use {
            purpose: "sending mails and notices after a restart or the loss of the node",
            impact: Impact {
                basis: "legitimate interest: warnings and invitations arrive",
                harm: "email addresses, and links that open accounts, are disclosed",
                guard: "sealed, for each user who has an account, and in no backup",
            },
            retention: "until they are sent, at most a day on each running node",
            subject: "the recipient",
            is_about_users: true,
        },
        lifecycle: Lifecycle { erasure: Unreadable, backup: Absent, restore: NotRestored, ..BOOKKEEPING },
        fields: || json!([{ "name": "recipient", "grade": Grade::G3 }, { "name": "text", "grade": Grade::G4 }]),
    },
    StoredElsewhere {
        name: "Audit logs",
        grade: Grade::G3,
        used: Use {
            purpose: "network logs that the law asks for, and finding attacks",
            impact: Impact {
                basis: "legal duty: network logs are kept",
                harm: "where a user was, and when, is disclosed",
                guard: "sealed for each person, every look recorded, gone when their days are over",
            },
            retention: "login_days, usage_days, admin_days of [security]",
            subject: "the record's key, which is its person's",
            is_about_users: true,
        },
        lifecycle: Lifecycle {
            erasure: Unreadable,
            hold: Kept,
            copy: Part("logins, usage"),
            export: Lacks("audit logs"),
            backup: WithAuditLogs,
            ..BOOKKEEPING
        },
        fields: || json!([fields(RecordSkeleton::FIELDS), fields(Personal::FIELDS)].concat()),
    },
    StoredElsewhere {
        name: "Evidence packages",
        grade: Grade::G4,
        used: Use {
            purpose: "proving what happened in an incident",
            impact: Impact {
                basis: "legal duty: incidents are proved",
                harm: "what happened to many people is disclosed at once",
                guard: "sealed to those who are to read it, who made one is on record",
            },
            retention: "until you remove it from data/evidence",
            subject: "those whom the incident concerns",
            is_about_users: true,
        },
        lifecycle: Lifecycle {
            remains: Content("evidence packages of incidents, if there are any"),
            backup: Absent,
            restore: NotRestored,
            ..kinds::CASES
        },
        fields: || json!([{ "name": "records", "grade": Grade::G3 }, { "name": "timeline", "grade": Grade::G4 }]),
    },
    StoredElsewhere {
        name: "Backups",
        grade: Grade::G4,
        used: Use {
            purpose: "bringing the service back",
            impact: Impact {
                basis: "legal duty: data is not lost",
                harm: "everything is disclosed at once",
                guard: "sealed, and of erased people nothing opens",
            },
            retention: "as long as you keep them; erased people's keys end with [retention] keep_copies",
            subject: "as what is copied",
            is_about_users: true,
        },
        lifecycle: Lifecycle {
            erasure: Unreadable,
            copy: LeftOut("Older states of this data in backups."),
            backup: Absent,
            restore: NotRestored,
            ..BOOKKEEPING
        },
        fields: || json!([{ "name": "copies of all of the above", "grade": Grade::G4 }]),
    },
];

fn fields(of: &[Field]) -> Vec<Value> {
    let field = |field: &Field| {
        let mut shown = json!({ "name": field.name, "grade": field.grade });
        if !field.fields.is_empty() {
            shown["fields"] = fields(field.fields).into();
        }
        shown
    };
    of.iter().map(field).collect()
}

/// Everything that is stored, as JSON.
pub fn register() -> Value {
    let entry = |name: &str, used: Use, fields: Value, lifecycle: Lifecycle| {
        let mut shown = json!(used);
        shown["name"] = name.into();
        shown["fields"] = fields;
        shown["copy"] = lifecycle.copy.part().unwrap_or_default().into();
        shown["lifecycle"] = json!(lifecycle);
        shown
    };
    let state = datamap::state().map(|stored| entry(stored.name, stored.used, json!(stored.fields), stored.lifecycle));
    state
        .chain(STORED_ELSEWHERE.iter().map(|part| entry(part.name, part.used, (part.fields)(), part.lifecycle)))
        .collect()
}

/// An entry of a list that is generated from the register.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataKind {
    pub what: String,
    /// The names of its types in the register.
    pub types: Vec<String>,
}

/// The name and the lifecycle of everything that is stored.
pub fn lifecycles() -> impl Iterator<Item = (&'static str, Lifecycle)> {
    let state = datamap::state().map(|stored| (stored.name, stored.lifecycle));
    state.chain(STORED_ELSEWHERE.map(|part| (part.name, part.lifecycle)))
}

fn kinds_with(describe: fn(Lifecycle) -> Option<&'static str>) -> Vec<DataKind> {
    let mut all: Vec<DataKind> = Vec::new();
    for (name, lifecycle) in lifecycles() {
        let Some(what) = describe(lifecycle) else { continue };
        match all.iter_mut().find(|kind| kind.what == what) {
            Some(kind) => kind.types.push(name.to_owned()),
            None => all.push(DataKind { what: what.to_owned(), types: vec![name.to_owned()] }),
        }
    }
    all
}

pub fn left_out_of_copies() -> Vec<DataKind> {
    kinds_with(|lifecycle| lifecycle.copy.left_out())
}

pub fn left_out_of_exports() -> Vec<DataKind> {
    kinds_with(|lifecycle| if let Lacks(what) = lifecycle.export { Some(what) } else { None })
}

pub fn kept_after_erasure() -> Vec<DataKind> {
    let mut all = kinds_with(|lifecycle| lifecycle.remains.description());
    all.push(DataKind { what: "copies that were handed out, if there are any".to_owned(), types: Vec::new() });
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disclosures::ArchivePart;

    #[test]
    fn every_declared_part_of_a_copy_exists() {
        for stored in datamap::state() {
            let exists = |part| ArchivePart::ALL.iter().any(|known| known.name() == part);
            assert!(stored.lifecycle.copy.part().is_none_or(exists), "{}", stored.name);
        }
    }
}
