//! Converts records to OCSF 1.8.0 events, without their sealed part. The subject is given as the id of its key, which
//! is the same in all of its records and does not reveal a name.

use serde_json::{Map, Value, json};
use storage::audit::{AuditRecord, LogName, RecordEntry};

use super::envelope::{Indexed, RecordSkeleton, RecordedEvent};
use super::record::{AdministrationResult, LoginResult};

/// Version of the schema.
pub const VERSION: &str = "1.8.0";
const PRODUCT: &str = "campanile";
const VENDOR: &str = "Campanile";
const UNKNOWN: &str = "unknown";
const AUTHENTICATION: u32 = 3002;
/// Starts, stops and maintenance of the program.
const LIFECYCLE: u32 = 6002;
const ERROR: u32 = 6008;
/// The activity if the schema has no number for it.
const OTHER: u32 = 99;

/// All event codes: those of events, then those of the logs' own records.
pub const CODES: [&str; 20] = [
    "authn_login_success",
    "authn_login_fail",
    "authn_logout",
    "session_ended",
    "sys_administration_asked",
    "sys_administration_done",
    "sys_administration_refused",
    "sys_membership_changed",
    "sys_startup",
    "usage",
    "sensitive_operation",
    "privacy_claim_false",
    "detection_finding",
    "sys_log_gap",
    "sys_log_key",
    "sys_shutdown",
    "sys_log_opened",
    "sys_log_expired",
    "sys_clock_set_back",
    "unreadable",
];

/// Class, activity, status, severity and event code (OWASP's where there is one).
struct OcsfClass {
    class: u32,
    activity: u32,
    /// 0 unknown, 1 success, 2 failure. Of a finding: 1 new.
    status: u32,
    detail: String,
    severity: u32,
    code: &'static str,
}

impl OcsfClass {
    fn new(class: u32, activity: u32, status: u32, code: &'static str) -> Self {
        let severity = if status == 2 { 2 } else { 1 };
        Self { class, activity, status, detail: String::new(), severity, code }
    }

    fn with_detail(self, detail: impl Into<String>) -> Self {
        Self { detail: detail.into(), ..self }
    }
}

/// The event code, for searches and exports.
pub fn code(what: &RecordedEvent) -> &'static str {
    classify(what).code
}

fn classify(what: &RecordedEvent) -> OcsfClass {
    match what {
        RecordedEvent::Login { result: LoginResult::Accepted, .. } => OcsfClass::new(3002, 1, 1, "authn_login_success"),
        RecordedEvent::Login { result: LoginResult::Refused { code, reason }, .. } => {
            OcsfClass::new(3002, 1, 2, "authn_login_fail").with_detail(format!("{code} {reason}"))
        }
        RecordedEvent::Logout => OcsfClass::new(3002, 2, 1, "authn_logout"),
        RecordedEvent::SessionEnded { reason, .. } => {
            OcsfClass::new(3002, 2, 1, "session_ended").with_detail(format!("{reason:?}"))
        }
        RecordedEvent::Administration { result, .. } => match result {
            AdministrationResult::Asked => OcsfClass::new(3004, 99, 0, "sys_administration_asked"),
            AdministrationResult::Done => OcsfClass::new(3004, 99, 1, "sys_administration_done"),
            AdministrationResult::Refused { code, name } => {
                OcsfClass::new(3004, 99, 2, "sys_administration_refused").with_detail(format!("{code} {name}"))
            }
        },
        RecordedEvent::Membership { state, .. } => {
            OcsfClass::new(3004, 3, 1, "sys_membership_changed").with_detail(state)
        }
        RecordedEvent::Opened { version, .. } => OcsfClass::new(6002, 3, 1, "sys_startup").with_detail(version),
        RecordedEvent::Usage { .. } => OcsfClass::new(6003, 99, 1, "usage"),
        RecordedEvent::Act { .. } => OcsfClass::new(6005, 1, 0, "sensitive_operation"),
        RecordedEvent::ClaimFalse { claim } => {
            OcsfClass { severity: 2, ..OcsfClass::new(2004, 1, 1, "privacy_claim_false") }.with_detail(claim)
        }
        RecordedEvent::Alert { alert } => OcsfClass::new(2004, 1, 1, "detection_finding").with_detail(&alert.rule),
    }
}

/// Fields that only this kind of event has.
fn unmapped(what: &RecordedEvent) -> Value {
    serde_json::to_value(what).unwrap_or(Value::Null)
}

/// Converts a record to an event.
pub fn event(log: LogName, origin: &str, record: &AuditRecord) -> Value {
    match &record.entry {
        RecordEntry::Event(bytes) => match RecordSkeleton::decode(bytes) {
            Ok(facts) => event_from_facts(log, origin, record, &facts),
            Err(_) => log_event(log, origin, record),
        },
        _ => log_event(log, origin, record),
    }
}

fn event_from_facts(log: LogName, origin: &str, record: &AuditRecord, facts: &RecordSkeleton) -> Value {
    let kind = classify(&facts.what);
    let mut event = common_fields(log, origin, record, &kind);
    if let Some(metadata) = event.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.insert("uid".to_owned(), json!(facts.id.to_string()));
        if let Some(tenant) = &facts.tenant {
            metadata.insert("tenant_uid".to_owned(), json!(tenant.as_str()));
        }
        if let Some(correlation) = facts.correlation {
            metadata.insert("correlation_uid".to_owned(), json!(correlation.to_string()));
        }
    }
    let user = match record.blob.is_empty() {
        true => json!({ "name": UNKNOWN }),
        false => json!({ "uid": format!("{:?}", record.key), "type_id": 99, "type": "sealed" }),
    };
    event.extend(required(facts, &user));
    // Authentication events name the user as `user`, all others as the `actor`.
    if !record.blob.is_empty() && kind.class != AUTHENTICATION {
        event.insert("actor".to_owned(), json!({ "user": user }));
    }
    let indexes: Map<String, Value> =
        facts.indexes.iter().map(|index| (Indexed::as_str(index.of).to_owned(), json!(hex(index.value)))).collect();
    let more = json!({
        "node": facts.node,
        "grade": facts.grade,
        "policy": facts.policy,
        "consent": format!("{:#x}", facts.consent),
        "monotonic_ms": facts.monotonic_ms,
        "indexes": indexes,
        "event": unmapped(&facts.what),
    });
    event.insert("unmapped".to_owned(), more);
    Value::Object(event)
}

/// The fields that the schema requires for each class. Users and addresses are given as hashes.
fn required(facts: &RecordSkeleton, user: &Value) -> Map<String, Value> {
    let ip = facts.indexes.iter().find(|index| index.of == Indexed::Ip);
    let endpoint = ip.map_or_else(|| json!({ "name": UNKNOWN }), |ip| json!({ "uid": hex(ip.value) }));
    let app = json!({ "name": PRODUCT, "vendor_name": VENDOR });
    let finding = |title: &str| json!({ "finding_info": { "uid": facts.id.to_string(), "title": title } });
    let fields = match &facts.what {
        RecordedEvent::Login { .. } | RecordedEvent::Logout | RecordedEvent::SessionEnded { .. } => {
            json!({ "user": user, "service": { "name": PRODUCT } })
        }
        RecordedEvent::Administration { verb, .. } => json!({ "entity": { "name": verb } }),
        RecordedEvent::Membership { node, .. } => json!({ "entity": { "name": format!("node {node}") } }),
        RecordedEvent::Opened { .. } => json!({ "app": app }),
        RecordedEvent::Usage { .. } => {
            json!({ "actor": { "user": user }, "api": { "operation": "usage" }, "src_endpoint": endpoint })
        }
        RecordedEvent::Act { .. } => {
            let database = json!({ "name": PRODUCT, "type_id": 99, "type": "messages" });
            json!({ "actor": { "user": user }, "src_endpoint": endpoint, "database": database })
        }
        RecordedEvent::Alert { alert } => finding(&alert.rule),
        RecordedEvent::ClaimFalse { claim } => finding(claim),
    };
    match fields {
        Value::Object(fields) => fields,
        _ => Map::new(),
    }
}

/// The event as earlier releases wrote it, so that their evidence packages still verify.
pub(super) fn earlier_form(mut event: Value) -> Value {
    let code = event["metadata"]["event_code"].as_str().unwrap_or_default();
    let status = match code {
        "privacy_claim_false" => Some(2),
        "detection_finding" => Some(0),
        _ => None,
    };
    let was_error = event["class_uid"] == LIFECYCLE && code != "sys_startup";
    let Some(fields) = event.as_object_mut() else { return event };
    fields.extend(status.map(|status| ("status_id".to_owned(), json!(status))));
    if was_error {
        fields.remove("activity_name");
        fields.remove("app");
        let class = [("class_uid", ERROR), ("activity_id", 1), ("type_uid", ERROR * 100 + 1)];
        fields.extend(class.map(|(name, value)| (name.to_owned(), json!(value))));
    }
    event
}

/// The event as the first release wrote it, from that of [`earlier_form`].
pub(super) fn first_release_form(mut event: Value) -> Value {
    let has_actor = [6003, 6005].contains(&event["class_uid"].as_u64().unwrap_or(0));
    let Some(fields) = event.as_object_mut() else { return event };
    fields.remove("activity_name");
    let user = fields.get("actor").map(|actor| actor["user"].clone()).filter(|user| !user["uid"].is_null());
    if !has_actor {
        fields.remove("actor");
    }
    fields.extend(user.map(|user| ("user".to_owned(), user)));
    event
}

/// The text form of a blind index.
pub fn hex(index: u64) -> String {
    format!("{index:016x}")
}

/// The event code of one of the log's own records, or of an event that cannot be decoded.
pub fn log_record_code(entry: &RecordEntry) -> &'static str {
    describe_log_record(entry).0
}

/// The event code, and the fields that only this kind of record has.
fn describe_log_record(entry: &RecordEntry) -> (&'static str, Value) {
    match entry {
        RecordEntry::Gap { cause, first_ms, last_ms, count } => {
            let more = json!({ "cause": cause, "first_ms": first_ms, "last_ms": last_ms, "count": count });
            ("sys_log_gap", more)
        }
        RecordEntry::Key(note) => ("sys_log_key", json!({ "note": String::from_utf8_lossy(note) })),
        RecordEntry::Goodbye => ("sys_shutdown", json!({})),
        RecordEntry::Opened { before, torn_bytes } => {
            ("sys_log_opened", json!({ "before": before, "torn_bytes": torn_bytes }))
        }
        RecordEntry::Expired { first } => ("sys_log_expired", json!({ "first": first })),
        RecordEntry::ClockBack { by_ms } => ("sys_clock_set_back", json!({ "by_ms": by_ms })),
        RecordEntry::Event(_) => ("unreadable", json!({})),
    }
}

/// The log's own records, such as gaps, signing keys and starts.
fn log_event(log: LogName, origin: &str, record: &AuditRecord) -> Value {
    let (code, more) = describe_log_record(&record.entry);
    let (class, activity) = match &record.entry {
        RecordEntry::Opened { .. } => (LIFECYCLE, 3),
        RecordEntry::Goodbye => (LIFECYCLE, 4),
        RecordEntry::Key(_) | RecordEntry::Expired { .. } => (LIFECYCLE, OTHER),
        RecordEntry::Gap { .. } | RecordEntry::ClockBack { .. } | RecordEntry::Event(_) => (ERROR, 1),
    };
    let mut event = common_fields(log, origin, record, &OcsfClass::new(class, activity, 1, code));
    if class == LIFECYCLE {
        event.insert("app".to_owned(), json!({ "name": PRODUCT, "vendor_name": VENDOR }));
    }
    event.insert("unmapped".to_owned(), more);
    Value::Object(event)
}

fn common_fields(log: LogName, origin: &str, record: &AuditRecord, kind: &OcsfClass) -> Map<String, Value> {
    let value = json!({
        "class_uid": kind.class,
        "category_uid": kind.class / 1_000,
        "type_uid": kind.class * 100 + kind.activity,
        "activity_id": kind.activity,
        "severity_id": kind.severity,
        "status_id": kind.status,
        "time": record.time_ms,
        "metadata": {
            "version": VERSION,
            "sequence": record.sequence,
            "log_name": log.as_str(),
            "log_provider": origin,
            "event_code": kind.code,
            "product": { "name": PRODUCT, "vendor_name": VENDOR },
        },
    });
    let mut event = match value {
        Value::Object(event) => event,
        _ => Map::new(),
    };
    if kind.activity == OTHER {
        let name = match kind.class {
            6003 => "Use",
            LIFECYCLE => "Maintain",
            _ => "Administer",
        };
        event.insert("activity_name".to_owned(), json!(name));
    }
    if !kind.detail.is_empty() {
        event.insert("status_detail".to_owned(), json!(kind.detail));
    }
    event
}

#[cfg(test)]
mod tests {
    use storage::audit::KeyId;
    use uuid::Uuid;

    use super::super::envelope::Index;
    use super::super::graded::Grade;
    use super::super::record::Method;
    use super::super::usage::RequestGroup;
    use super::*;

    fn refused() -> RecordSkeleton {
        RecordSkeleton {
            id: Uuid::from_u128(7),
            node: 2,
            monotonic_ms: 5,
            tenant: Some(chat::ids::AppId::new("main").unwrap()),
            grade: Grade::G3,
            policy: 0,
            consent: 0,
            correlation: None,
            indexes: vec![Index { of: Indexed::Ip, value: 255 }],
            what: RecordedEvent::Login {
                method: Method::Password,
                result: LoginResult::Refused { code: 1203, reason: "wrong password".to_owned() },
            },
        }
    }

    #[test]
    fn the_list_has_every_event_code() {
        let body =
            |function: &str| include_str!("ocsf.rs").split(function).nth(1).unwrap().split("\n}").next().unwrap();
        let of_events = body("fn classify(").lines().filter_map(|line| line.split('"').nth(1));
        let of_logs = body("fn describe_log_record(").split("(\"").skip(1).filter_map(|rest| rest.split('"').next());
        assert_eq!(of_events.chain(of_logs).collect::<Vec<_>>(), CODES);
    }

    #[test]
    fn a_refused_login_is_an_authentication_that_failed() {
        let bytes = chat::codec::encode(chat::codec::Kind::Security, &refused()).unwrap();
        let entry = RecordEntry::Event(bytes.to_vec());
        let record = AuditRecord { sequence: 9, time_ms: 1_795_392_000_123, key: KeyId([1; 16]), entry, blob: vec![1] };
        let event = event(LogName::Login, "campanile/c/node-2/login", &record);
        assert_eq!(
            (&event["class_uid"], &event["type_uid"], &event["status_id"]),
            (&json!(3002), &json!(300_201), &json!(2))
        );
        assert_eq!(event["status_detail"], "1203 wrong password");
        assert_eq!(event["metadata"]["event_code"], "authn_login_fail");
        assert_eq!((&event["metadata"]["sequence"], &event["metadata"]["tenant_uid"]), (&json!(9), &json!("main")));
        assert_eq!(event["user"]["uid"], "01".repeat(16));
        assert_eq!(event["unmapped"]["indexes"]["ip"], "00000000000000ff");
    }

    #[test]
    fn each_class_has_what_the_schema_requires() {
        let finding = RecordedEvent::ClaimFalse { claim: "deletion".to_owned() };
        let result = AdministrationResult::Asked;
        for (what, class, fields) in [
            (refused().what, 3002, &["/user/uid", "/service/name"][..]),
            (
                RecordedEvent::Administration { verb: "app.freeze".to_owned(), result },
                3004,
                &["/entity/name", "/actor/user/uid", "/activity_name"],
            ),
            (RecordedEvent::Membership { node: 2, state: "active".to_owned() }, 3004, &["/entity/name"]),
            (RecordedEvent::Opened { version: "1".to_owned(), torn_bytes: 0 }, 6002, &["/app/name"]),
            (
                RecordedEvent::Usage { group: RequestGroup::Reads, window_ms: 1, requests: 1, errors: 0 },
                6003,
                &["/actor/user/uid", "/api/operation", "/src_endpoint/uid"],
            ),
            (finding, 2004, &["/finding_info/uid"]),
        ] {
            let bytes =
                chat::codec::encode(chat::codec::Kind::Security, &RecordSkeleton { what, ..refused() }).unwrap();
            let entry = RecordEntry::Event(bytes.to_vec());
            let record = AuditRecord { sequence: 9, time_ms: 1, key: KeyId([1; 16]), entry, blob: vec![1] };
            let event = event(LogName::Login, "o", &record);
            assert_eq!(event["class_uid"], class);
            let common =
                ["/activity_id", "/category_uid", "/severity_id", "/type_uid", "/time", "/metadata/product/name"];
            for field in common.iter().chain(fields) {
                assert!(event.pointer(field).is_some(), "{field}: {event}");
            }
        }
    }

    #[test]
    fn what_the_first_release_wrote_is_known_again() {
        let user = json!({ "uid": "01", "type_id": 99 });
        let was = |event: Value| first_release_form(event);
        let act =
            json!({ "class_uid": 3004, "activity_id": 99, "activity_name": "Administer", "actor": { "user": user } });
        assert_eq!(was(act), json!({ "class_uid": 3004, "activity_id": 99, "user": user }));
        let usage = json!({ "class_uid": 6003, "activity_name": "Use", "actor": { "user": user } });
        assert_eq!(was(usage), json!({ "class_uid": 6003, "actor": { "user": user }, "user": user }));
        let login = json!({ "class_uid": 3002, "user": user });
        assert_eq!(was(login.clone()), login);
    }

    #[test]
    fn a_shutdown_is_no_error_and_a_finding_is_new() {
        let record = |entry| AuditRecord { sequence: 9, time_ms: 2, key: KeyId::default(), entry, blob: Vec::new() };
        let shutdown = event(LogName::Admin, "o", &record(RecordEntry::Goodbye));
        assert_eq!((&shutdown["type_uid"], &shutdown["app"]["name"]), (&json!(600_204), &json!(PRODUCT)));
        let key = event(LogName::Admin, "o", &record(RecordEntry::Key(Vec::new())));
        assert_eq!((&key["type_uid"], &key["activity_name"]), (&json!(600_299), &json!("Maintain")));
        let before = earlier_form(key);
        assert_eq!(
            (&before["type_uid"], &before["class_uid"], before.get("app")),
            (&json!(600_801), &json!(ERROR), None)
        );
        assert!(before.get("activity_name").is_none());

        let what = RecordedEvent::ClaimFalse { claim: "deletion".to_owned() };
        let bytes = chat::codec::encode(chat::codec::Kind::Security, &RecordSkeleton { what, ..refused() }).unwrap();
        let finding = event(LogName::Admin, "o", &record(RecordEntry::Event(bytes.to_vec())));
        assert_eq!((&finding["status_id"], &finding["severity_id"]), (&json!(1), &json!(2)));
        assert_eq!(earlier_form(finding)["status_id"], 2);
    }

    #[test]
    fn what_is_missing_is_an_event_too() {
        let entry = RecordEntry::Gap { cause: storage::audit::GapCause::Overload, first_ms: 1, last_ms: 2, count: 3 };
        let record = AuditRecord { sequence: 9, time_ms: 2, key: KeyId::default(), entry, blob: Vec::new() };
        let event = event(LogName::Usage, "o", &record);
        assert_eq!(event["metadata"]["event_code"], "sys_log_gap");
        assert_eq!(event["unmapped"]["count"], 3);
        assert!(event.get("user").is_none());
    }
}
