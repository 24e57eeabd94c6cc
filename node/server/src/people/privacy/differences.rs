//! The old and the new value of a change, as its audit record shows them (ADR 201). Pure.
//!
//! **Invariant:** these values name no user. Users are search keys, and a mail address is sealed with its user's key, so
//! an erasure leaves nothing readable.

use chat::ids::{AppId, UserId};
use chat::sealed::SealedText;
use security::backend_reads::by_record;
use security::record::{Administration, AdministrationResult, bounded};
use serde_json::{Map, Value, json};

/// Limit of each of the two values. A record must fit into a message of syslog.
const VALUE_BYTES: usize = 1_500;
/// Of a longer list, only the removed and the added items are shown.
const WHOLE_LIST_ITEMS: usize = 10;
const SEALED: &str = "sealed:";

type People = Vec<(AppId, UserId)>;

/// One change, and all users to whom it happened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Difference {
    pub(crate) text: String,
    pub(crate) people: People,
}

/// Returns `before=… after=…` with the fields that differ. `null` stands for what does not exist.
pub(crate) fn difference(before: &Value, after: &Value) -> Option<String> {
    let (before, after) = differing(before, after)?;
    let [before, after] = [before, after].map(|value| bounded(&value.to_string(), VALUE_BYTES));
    Some(format!("before={before} after={after}"))
}

fn differing(before: &Value, after: &Value) -> Option<(Value, Value)> {
    let only_in = |own: &[Value], other: &[Value]| -> Vec<Value> {
        let other: std::collections::HashSet<String> = other.iter().map(Value::to_string).collect();
        own.iter().filter(|item| !other.contains(&item.to_string())).cloned().collect()
    };
    Some(match (before, after) {
        _ if before == after => return None,
        (Value::Object(before), Value::Object(after)) => {
            let mut shown = [Map::new(), Map::new()];
            for name in before.keys().chain(after.keys()) {
                let field = |object: &Map<String, Value>| object.get(name).cloned().unwrap_or_default();
                if let Some((old, new)) = differing(&field(before), &field(after)) {
                    shown[0].insert(name.clone(), old);
                    shown[1].insert(name.clone(), new);
                }
            }
            shown.map(Value::Object).into()
        }
        (Value::Array(before), Value::Array(after)) if before.len().max(after.len()) > WHOLE_LIST_ITEMS => (
            json!({ "count": before.len(), "removed": only_in(before, after) }),
            json!({ "count": after.len(), "added": only_in(after, before) }),
        ),
        _ => (before.clone(), after.clone()),
    })
}

/// The records of an action's result: one for each difference. A difference without users of its own is found by the
/// `people` of the action.
pub(crate) fn result_records(
    asked: &Administration,
    people: &[(AppId, UserId)],
    result: &AdministrationResult,
    differences: &[Difference],
) -> Vec<(Administration, People)> {
    // The reason is free text, and stays last.
    let (fields, reason) = asked.subject.split_at(asked.subject.find(" reason=").unwrap_or(asked.subject.len()));
    let changed = differences.iter().map(|difference| {
        let own = if difference.people.is_empty() { people } else { &difference.people };
        (format!("{fields} {}{reason}", difference.text).trim_start().to_owned(), own)
    });
    let unchanged = differences.is_empty().then(|| (asked.subject.clone(), people));
    let records = changed.chain(unchanged).flat_map(|(subject, people)| {
        let record = Administration { subject, result: result.clone(), ..asked.clone() };
        by_record(people).map(move |people| (record.clone(), people.to_vec()))
    });
    records.collect()
}

/// The value for a text that only its user's key opens.
pub(crate) fn sealed_value(text: &SealedText) -> Value {
    format!("{SEALED}{}", text.as_str()).into()
}

/// Replaces the sealed values in a subject.
pub(crate) fn open_sealed(subject: &str, open: impl Fn(&SealedText) -> String) -> String {
    let start = format!("\"mail_address\":\"{SEALED}");
    let mut parts = subject.split(&start);
    let mut opened = parts.next().unwrap_or_default().to_owned();
    for (sealed, rest) in parts.map(|part| part.split_once('"').unwrap_or((part, ""))) {
        opened += &format!("\"mail_address\":{}{rest}", json!(open(&SealedText::new(sealed))));
    }
    opened
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn difference_has_only_changed_fields() {
        let words = |last: u32| json!({ "words": (0..20).chain([last]).collect::<Vec<_>>() });
        for (before, after, shown) in [
            (json!({"a": {"b": 1, "c": 2}}), json!({"a": {"b": 1, "c": 3}}), r#"{"a":{"c":2}} after={"a":{"c":3}}"#),
            (json!(null), json!({"a": 1}), r#"null after={"a":1}"#),
            (json!({"a": [1]}), json!({}), r#"{"a":[1]} after={"a":null}"#),
            (words(77), words(78), r#"{"words":{"count":21,"removed":[77]}} after={"words":{"#),
        ] {
            let found = difference(&before, &after).unwrap();
            assert!(found.starts_with(&format!("before={shown}")), "{found}");
            assert_eq!(difference(&after, &after), None);
        }
    }

    #[test]
    fn sealed_values_are_opened_in_place() {
        let address = |text| json!({ "mail_address": sealed_value(&SealedText::new(text)), "x": 1 });
        let subject = difference(&address("a"), &address("b")).unwrap();
        let opened = open_sealed(&subject, |sealed| sealed.as_str().to_uppercase());
        assert_eq!(opened, r#"before={"mail_address":"A"} after={"mail_address":"B"}"#);
    }
}
