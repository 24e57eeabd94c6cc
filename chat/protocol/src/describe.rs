//! Generates the description of the client protocol, docs/asyncapi.json (AsyncAPI 3.0), from the types of the frames. Only
//! compiled for tests. `just generate` updates the document.

mod forms;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;

use schemars::generate::{SchemaGenerator, SchemaSettings};
use schemars::{JsonSchema, Schema, json_schema};
use serde_json::{Map, Value, json};
use uuid::Uuid;

use crate::wire::{PATH, Request, SUBPROTOCOL, SUBPROTOCOL_PACKED, ServerFrame};

/// Frames that are pushed, whether or not they answer requests as well.
const PUSHED: &[&str] = &[
    "event",
    "join_asked",
    "poll_changed",
    "read_moved",
    "thread_moved",
    "delivered_moved",
    "stream",
    "deleted_for_me",
    "items_changed",
    "later_changed",
    "conversation_added",
    "conversation_removed",
    "must_resync",
    "goaway",
    "presence",
    "typing",
    "signal",
    "call_signal",
    "live",
    "live_counts",
    "unwatched",
    "error",
];

fn asyncapi() -> Value {
    let settings = SchemaSettings::draft2020_12().with(|settings| {
        settings.definitions_path = "/components/schemas".into();
        settings.meta_schema = None;
    });
    let mut generator = settings.into_generator();
    let requests = frames::<Request>(&mut generator, &[("id", json_schema!({"type": "integer", "minimum": 0}))]);
    let server_frames = frames::<ServerFrame>(&mut generator, &[]);
    let schemas = generator.take_definitions(true);
    json!({
        "asyncapi": "3.0.0",
        "info": {
            "title": "Campanile client protocol",
            "version": "1",
            "description": "One WebSocket, one JSON object (or MessagePack map) per message. docs/build has the rules."
        },
        "defaultContentType": "application/json",
        "channels": {
            "connection": {
                "address": PATH,
                "description": format!("Offer the subprotocol {SUBPROTOCOL}, or {SUBPROTOCOL_PACKED} for MessagePack."),
                "bindings": {"ws": {"method": "GET"}},
                "messages": references(&requests, "ask", "messages").chain(references(&server_frames, "tell", "messages")).collect::<Map<_, _>>()
            }
        },
        "operations": operations(&server_frames),
        "components": {"messages": messages(requests, "ask").chain(messages(server_frames, "tell")).collect::<Map<_, _>>(), "schemas": schemas}
    })
}

/// Returns the schema of each variant of an enum of frames by its `type`. `common_fields` are added to all of them.
fn frames<T: JsonSchema>(generator: &mut SchemaGenerator, common_fields: &[(&str, Schema)]) -> BTreeMap<String, Value> {
    let mut schema = T::json_schema(generator).to_value();
    let variants = schema["oneOf"].take();
    let variants = variants.as_array().expect("an enum of frames is one of its variants");
    let frame = |variant: &Value| {
        let mut frame = variant.clone();
        for (field, schema) in common_fields {
            frame["properties"][*field] = schema.clone().to_value();
            if let Some(required) = frame["required"].as_array_mut() {
                required.insert(0, (*field).into());
            }
        }
        let name = frame["properties"]["type"]["const"].as_str().expect("a frame has a type").to_owned();
        (name, frame)
    };
    variants.iter().map(frame).collect()
}

/// The prefix tells a request from a response of the same `type`.
fn key(prefix: &str, name: &str) -> String {
    format!("{prefix}_{name}")
}

fn reference(to: &str) -> Value {
    json!({"$ref": format!("#/{to}")})
}

fn references<'a>(
    frames: &'a BTreeMap<String, Value>,
    prefix: &'a str,
    kind: &'a str,
) -> impl Iterator<Item = (String, Value)> + 'a {
    frames.keys().map(move |name| (key(prefix, name), reference(&format!("components/{kind}/{}", key(prefix, name)))))
}

fn messages(frames: BTreeMap<String, Value>, prefix: &str) -> impl Iterator<Item = (String, Value)> {
    frames.into_iter().map(move |(name, mut payload)| {
        let description = payload.as_object_mut().and_then(|payload| payload.remove("description"));
        let mut message = json!({"name": name, "payload": payload});
        if let Some(description) = description {
            message["summary"] = description;
        }
        (key(prefix, &name), message)
    })
}

/// Lists the operations from the node's point of view: it receives requests, responds to them and pushes frames.
fn operations(server_frames: &BTreeMap<String, Value>) -> Map<String, Value> {
    let channel = reference("channels/connection");
    let message = |prefix: &str, name: &str| reference(&format!("channels/connection/messages/{}", key(prefix, name)));
    let mut operations = Map::new();
    for (request, answer) in Request::TYPES {
        let mut operation = json!({"action": "receive", "channel": channel, "messages": [message("ask", request)]});
        if let [answer] = answer {
            assert!(server_frames.contains_key(*answer), "the answer to {request} is no frame");
            let answers = [message("tell", answer), message("tell", "error")];
            operation["reply"] = json!({"channel": channel, "messages": answers});
        }
        operations.insert((*request).to_owned(), operation);
    }
    let pushed: Vec<Value> =
        PUSHED.iter().filter(|name| server_frames.contains_key(**name)).map(|name| message("tell", name)).collect();
    operations.insert("push".to_owned(), json!({"action": "send", "channel": channel, "messages": pushed}));
    operations
}

fn document_path() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../docs/asyncapi.json")
}

/// Reads the golden frames with their names.
fn golden_frames() -> Vec<(String, Value)> {
    let dir = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../golden/frames");
    let frame = |entry: std::io::Result<fs::DirEntry>| {
        let path = entry.unwrap().path();
        let name = path.file_stem().unwrap().to_string_lossy().into_owned();
        (name, serde_json::from_str(&fs::read_to_string(path).unwrap()).unwrap())
    };
    fs::read_dir(dir).unwrap().map(frame).collect()
}

/// Returns the schema of one frame without unknown fields. Clients must ignore unknown fields, but the service sends
/// none.
fn closed_schema(document: &Value, message: &str) -> Value {
    let mut schema = document["components"]["messages"][message]["payload"].clone();
    assert!(schema.is_object(), "{message} is not described");
    schema["components"] = document["components"].clone();
    schema["components"]["messages"] = Value::Null;
    forbid_unknown_fields(&mut schema, false);
    schema
}

/// Forbids unknown fields in every object. In a `oneOf` or `anyOf`, the object that contains the choices forbids them.
fn forbid_unknown_fields(schema: &mut Value, is_part: bool) {
    let Some(fields) = schema.as_object_mut() else { return };
    let names_fields = fields.contains_key("properties") || fields.contains_key("oneOf");
    if names_fields && !is_part && !fields.contains_key("additionalProperties") {
        fields.insert("unevaluatedProperties".to_owned(), false.into());
    }
    for (field, inner) in fields.iter_mut() {
        match inner {
            Value::Array(choices) => {
                choices.iter_mut().for_each(|choice| forbid_unknown_fields(choice, field.ends_with("Of")))
            }
            Value::Object(properties) if field == "properties" => {
                properties.values_mut().for_each(|inner| forbid_unknown_fields(inner, false))
            }
            Value::Object(groups) if field == "components" => {
                for schema in groups.values_mut().filter_map(Value::as_object_mut).flat_map(|group| group.values_mut())
                {
                    forbid_unknown_fields(schema, false);
                }
            }
            inner => forbid_unknown_fields(inner, false),
        }
    }
}

#[test]
fn generated_asyncapi_is_what_the_types_say() {
    let generated = serde_json::to_string_pretty(&asyncapi()).unwrap() + "\n";
    if std::env::var_os("GOLDEN").is_some_and(|value| value == "write") {
        fs::write(document_path(), &generated).unwrap();
    }
    let stored = fs::read_to_string(document_path()).unwrap_or_default();
    let difference = generated.lines().zip(stored.lines()).find(|(made, written)| made != written);
    assert!(
        generated == stored,
        "docs/asyncapi.json differs from the types (`just generate` updates it): {difference:?}"
    );
}

#[test]
fn every_frame_is_in_the_document_and_every_golden_frame_is_as_described() {
    let document = asyncapi();
    let operations = document["operations"].as_object().unwrap();
    let mut seen = BTreeSet::new();
    for (name, frame) in golden_frames() {
        let side = if name.starts_with("client_") { "ask" } else { "tell" };
        let message = key(side, frame["type"].as_str().unwrap());
        let validator = jsonschema::draft202012::new(&closed_schema(&document, &message)).unwrap();
        let errors: Vec<_> = validator.iter_errors(&frame).map(|fault| fault.to_string()).collect();
        assert!(errors.is_empty(), "{name} is not as {message} is described: {errors:?}");
        seen.insert(message);
    }
    let described: BTreeSet<String> = document["components"]["messages"].as_object().unwrap().keys().cloned().collect();
    assert_eq!(described, seen, "every frame has a golden one, and is described");
    // Every request has an operation, and every server frame is a response or is pushed.
    let request_messages: BTreeSet<String> =
        operations.keys().filter(|name| *name != "push").map(|name| key("ask", name)).collect();
    let operations_json = serde_json::to_string(operations).unwrap();
    for message in &described {
        let used = request_messages.contains(message) || operations_json.contains(&format!("/{message}\""));
        assert!(used, "{message} is in no operation");
    }
    assert_eq!(request_messages.iter().filter(|message| !described.contains(*message)).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn what_is_not_described_is_found() {
    let document = asyncapi();
    let is_valid = |message: &str, frame: Value| {
        jsonschema::draft202012::new(&closed_schema(&document, message)).unwrap().is_valid(&frame)
    };
    let send = |body: Value| json!({"id": 1, "type": "send", "to": {"user": "bob"}, "client_msg_id": Uuid::nil(), "body": body});
    assert!(is_valid("ask_send", send(json!({"kind": "text", "text": "hi"}))));
    assert!(!is_valid("ask_send", send(json!({"kind": "text"}))), "a field that is missing");
    assert!(!is_valid("ask_send", send(json!({"kind": "text", "text": "hi", "size": 2}))), "a field that is unknown");
    assert!(!is_valid("ask_send", send(json!({"kind": "poem", "text": "hi"}))), "a kind that is unknown");
    assert!(!is_valid("tell_pong", json!({"type": "pong", "re": 1, "more": 1})));
}
