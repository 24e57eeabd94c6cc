//! The register of all stored data, with purposes, grades and periods: `campanile privacy datamap`.

use chat::datamap::{self, Grade, Impact, Use};
use security::envelope::{Personal, RecordSkeleton};
use security::graded::{Field, Graded};
use serde_json::{Value, json};

/// Data that is stored outside the replicated state.
pub struct StoredElsewhere {
    pub name: &'static str,
    /// The highest grade of its fields.
    pub grade: Grade,
    pub used: Use,
    fields: fn() -> Value,
}

pub const STORED_ELSEWHERE: [StoredElsewhere; 4] = [
    StoredElsewhere {
        name: "Messages",
        grade: Grade::G4,
        used: datamap::uses::MESSAGE,
        fields: || json!([{ "name": "body", "grade": Grade::G4 }, { "name": "mentions", "grade": Grade::G3 }]),
    },
    StoredElsewhere {
        name: "Audit logs",
        grade: Grade::G3,
        used: Use {
            purpose: "network logs that the law asks for, and finding attacks",
            impact: Impact {
                basis: "legal duty: network logs are kept",
                harm: "where a user was, and when, gets out",
                guard: "sealed for each person, every look recorded, gone when their days are over",
            },
            retention: "login_days, usage_days, admin_days of [security]",
            subject: "the record's key, which is its person's",
            copy: "logins, usage",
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
                harm: "what happened to many people gets out at once",
                guard: "sealed to those who are to read it, who made one is on record",
            },
            retention: "until you remove it from data/evidence",
            subject: "those whom the incident concerns",
            copy: "",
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
                harm: "everything gets out at once",
                guard: "sealed, and of erased people nothing opens",
            },
            retention: "as long as you keep them; erased people's keys end with [retention] keep_copies",
            subject: "as what is copied",
            copy: "",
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
    let logs = STORED_ELSEWHERE.iter().map(|part| {
        let mut shown = json!(part.used);
        (shown["name"], shown["fields"]) = (part.name.into(), (part.fields)());
        shown
    });
    json!(datamap::state().map(|stored| json!(stored)).chain(logs).collect::<Vec<_>>())
}
