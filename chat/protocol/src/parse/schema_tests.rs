//! Every optional field of every request, from the published schemas, as `null`, `[]` and `{}`.

use std::sync::LazyLock;

use serde_json::{Value, json};

use super::{parse_frame, read_fields, recipients};

static API: LazyLock<Value> =
    LazyLock::new(|| serde_json::from_str(include_str!("../../../../docs/asyncapi.json")).unwrap());

/// A valid value with all its optional fields, and these fields with their JSON pointers and schemas.
#[derive(Clone)]
struct Sample {
    value: Value,
    optional: Vec<(String, &'static Value)>,
}

/// Follows references, and leaves out the alternative `null`.
fn resolved(schema: &'static Value) -> &'static Value {
    match (schema["$ref"].as_str(), schema["anyOf"].as_array()) {
        (Some(link), _) => resolved(API.pointer(&link[1..]).unwrap()),
        (_, Some(forms)) if forms[1]["type"] == "null" => resolved(&forms[0]),
        _ => schema,
    }
}

fn kind(schema: &'static Value) -> &'static str {
    let kind = &resolved(schema)["type"];
    kind.as_str().or(kind[0].as_str()).unwrap_or_default()
}

fn leaf(schema: &'static Value) -> Value {
    let text = match (schema["format"].as_str(), schema["pattern"].as_str()) {
        (Some("uuid"), _) => "01936f3e-7c00-7000-8000-00000000000b",
        (_, Some(pattern)) if pattern.starts_with("^(p:") => "p:a:b",
        _ => "a",
    };
    match (schema.get("const").or(schema["enum"].get(0)), kind(schema)) {
        (Some(value), _) => value.clone(),
        (None, "string") => text.into(),
        (None, "boolean") => true.into(),
        (None, _) => 1.into(),
    }
}

/// Together, the samples have each alternative of each field.
fn samples(schema: &'static Value, at: &str) -> Vec<Sample> {
    let schema = resolved(schema);
    if let Some(forms) = schema["oneOf"].as_array().or(schema["anyOf"].as_array()) {
        // A merged message contains bodies again.
        let forms = forms.iter().take(if at.matches("/body").count() > 1 { 3 } else { usize::MAX });
        return forms.flat_map(|form| samples(form, at)).collect();
    }
    match kind(schema) {
        "array" => {
            let items = samples(&schema["items"], &format!("{at}/0")).into_iter();
            items.map(|item| Sample { value: json!([item.value]), ..item }).collect()
        }
        // An app's own keys.
        "object" if at.ends_with("/metadata") => vec![Sample { value: json!({"a": 1}), optional: Vec::new() }],
        "object" => object_samples(schema, at),
        _ => vec![Sample { value: leaf(schema), optional: Vec::new() }],
    }
}

fn object_samples(schema: &'static Value, at: &str) -> Vec<Sample> {
    let properties = schema["properties"].as_object().into_iter().flatten();
    let fields: Vec<_> = properties.map(|(name, it)| (name, it, samples(it, &format!("{at}/{name}")))).collect();
    let sample = |number: usize| {
        let mut sample = Sample { value: json!({}), optional: Vec::new() };
        for (name, field, forms) in &fields {
            let form = forms[number % forms.len()].clone();
            sample.value[name] = form.value;
            sample.optional.extend(form.optional);
            let is_required = schema["required"].as_array().is_some_and(|names| names.contains(&json!(name)));
            sample.optional.extend((!is_required).then(|| (format!("{at}/{name}"), *field)));
        }
        sample
    };
    (0..fields.iter().map(|(.., forms)| forms.len()).max().unwrap_or(1)).map(sample).collect()
}

fn requests() -> Vec<Sample> {
    let messages = API["components"]["messages"].as_object().unwrap().iter();
    messages.filter(|(name, _)| name.starts_with("ask_")).flat_map(|(_, it)| samples(&it["payload"], "")).collect()
}

fn read(frame: &Value) -> Result<String, String> {
    // `Debug` hides secrets.
    read_fields(&frame.to_string()).map(|frame| json!(frame).to_string()).map_err(|error| error.to_string())
}

fn read_with(frame: &Value, pointer: &str, value: Option<Value>) -> Result<String, String> {
    let mut frame = frame.clone();
    let (parent, name) = pointer.rsplit_once('/').unwrap();
    let fields = frame.pointer_mut(parent).unwrap().as_object_mut().unwrap();
    match value {
        Some(value) => fields.insert(name.to_owned(), value),
        None => fields.remove(name),
    };
    read(&frame)
}

#[test]
fn optional_fields_take_null_and_both_empty_containers_or_name_their_path() {
    let mut wrong = Vec::new();
    let mut rows = 0;
    for Sample { value: frame, optional } in requests() {
        assert!(read(&frame).is_ok(), "{frame}: {:?}", read(&frame));
        for (pointer, schema) in optional {
            rows += 1;
            let [missing, null, list, object] = [None, Some(json!(null)), Some(json!([])), Some(json!({}))]
                .map(|value| read_with(&frame, &pointer, value));
            let path = pointer[1..].replace("/0", "[0]").replace('/', ".");
            // The errors of secrets describe all their forms instead.
            let is_named = |read: &Result<_, String>| {
                read.as_ref().is_err_and(|error| {
                    [&format!("`{path}"), "it must be {", "second-factor.md"].iter().any(|part| error.contains(part))
                })
            };
            let needs_fields = resolved(schema).get("required").is_some();
            let takes_empty = ["array", "object"].contains(&kind(schema)) && !needs_fields;
            let is_right =
                if takes_empty { list.is_ok() && list == object } else { is_named(&list) && is_named(&object) };
            if missing.is_err() || null != missing || !is_right {
                wrong.push(format!("{} {pointer}: {null:?}, {list:?}, {object:?}", frame["type"]));
            }
        }
    }
    assert!(wrong.is_empty() && rows > 200, "{rows} rows\n{}", wrong.join("\n"));
}

#[test]
fn unset_alternatives_may_be_null_and_custom_data_stays() {
    let data = json!({"unset": null, "list": [], "object": {}, "float": 1.0});
    let mut sample = requests().into_iter().find(|sample| sample.value["type"] == "schedule").unwrap().value;
    sample["message"] =
        json!({"to": {"user": "bob", "group": null}, "only_to": {}, "body": {"kind": "custom", "data": data}});
    let parsed: Value = read(&sample).unwrap().parse().unwrap();
    assert_eq!((&parsed["message"]["body"]["data"], &parsed["message"]["to"]), (&data, &json!({"user": "bob"})));
    assert!(recipients::has_empty_list(sample.to_string().as_bytes()));
}

#[test]
fn errors_name_the_path_and_misspelled_lifetimes_are_refused() {
    let error_of = |fields: Value| {
        let mut frame = json!({
            "id": 1, "type": "send", "to": {"user": "bob"}, "client_msg_id": "01936f3e-7c00-7000-8000-00000000000b",
            "body": {"kind": "text", "text": "hi"},
        });
        frame.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        parse_frame(&frame.to_string()).unwrap_err().to_string()
    };
    let buttons = |last| json!({"body": {"kind": "buttons", "text": "a", "buttons": [{"id": "a", "text": "b"}, last]}});
    for (fields, expected) in [
        (json!({"mentions": {"users": ["ann", 7, 7]}}), "at `mentions.users[1]`: expected"),
        (buttons(json!({"id": 1, "text": 1})), "at `body.buttons[1].id`: expected a text"),
        (buttons(json!({"id": "b"})), "`body.buttons[1].text` is missing"),
        (json!({"body": {"kind": "txt", "text": "a"}}), "at `body.kind`: expected one of"),
        (json!({"to": {"usr": "bob"}}), "`to` is not valid: expected `user` or `group`"),
        (json!({"body": {"kind": "text", "text": "x", "burn": true}}), "`burn` is not valid: it has no effect"),
        (json!({"to": {"user": "bob", "group": ""}}), "`to` is not valid: expected exactly one of `user` and"),
        (json!({"expiresInMs": 5_000}), "`expires_in_ms` is not valid: the field must be spelled"),
        (json!({"Burn": true}), "`burn` is not valid: the field must be spelled"),
    ] {
        let error = error_of(fields);
        assert!(error.contains(expected), "{error}");
    }
}
