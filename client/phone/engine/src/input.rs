//! The input of a step, as interface.json describes it.

use std::collections::BTreeMap;

use protocol::ids::{ConversationId, UserId};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use crate::error::{ChatError, invalid_input};

#[derive(Deserialize)]
pub(crate) struct StepInput {
    pub(crate) now: u64,
    pub(crate) inputs: Vec<Input>,
}

/// Commands and views are read later, so that a wrong one fails alone and not with its whole step.
#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case", rename_all_fields = "camelCase")]
pub(crate) enum Input {
    Command { id: u64, command: Map<String, Value> },
    Watch { id: u64, view: Map<String, Value>, differences: Option<bool> },
    Unwatch { id: u64 },
    SocketOpened { socket: u64 },
    SocketText { socket: u64, text: String },
    SocketClosed { socket: u64, code: u64, reason: Option<String> },
    Token { token: String },
    TokenFailed { message: String, is_final: Option<bool> },
    Device { features: BTreeMap<String, String> },
    HttpDone { id: u64, status: u16, headers: Option<BTreeMap<String, String>> },
}

/// Reads a field, with its name in the error.
pub(crate) fn field<T: DeserializeOwned>(object: &Value, name: &str) -> Result<T, ChatError> {
    serde_json::from_value(object[name].clone()).map_err(|why| invalid_input(format!("{name}: {why}")))
}

/// Returns a field's text, or an empty one.
pub(crate) fn text<'a>(object: &'a Value, name: &str) -> &'a str {
    object[name].as_str().unwrap_or_default()
}

/// Returns a field's items, or none.
pub(crate) fn list<'a>(object: &'a Value, name: &str) -> &'a [Value] {
    object[name].as_array().map_or(&[], Vec::as_slice)
}

/// Leaves out the fields that are null.
pub(crate) fn without_nulls(mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|_, value| !value.is_null());
    }
    object
}

/// Gives a command or a view the real id of its conversation, and the `target` by which the views know it.
pub(crate) fn with_target(fields: Map<String, Value>, user: &UserId) -> Result<Value, ChatError> {
    let mut object = without_nulls(Value::Object(fields));
    let Some(name) = field::<Option<String>>(&object, "conversation")? else { return Ok(object) };
    let pair = name.strip_prefix("p:").and_then(|users| users.split_once(':'));
    let id = match pair.or_else(|| Some((user.as_str(), name.strip_prefix("u:")?))) {
        Some((one, other)) => one.parse().and_then(|one| Ok(ConversationId::private(one, other.parse()?))),
        None => name.parse(),
    };
    let id = id.map_err(|why| invalid_input(format!("conversation must be an id or u:USER: {why}")))?;
    // Otherwise a message for the conversation of two others would go to one of them.
    if matches!(id, ConversationId::Private(..)) && id.peer_of(user).is_none() {
        return Err(invalid_input(format!("{id} is not a conversation of {user}")));
    }
    object["conversation"] = json!(id);
    object["target"] = without_nulls(json!({"conversation": id, "thread": field::<Option<u64>>(&object, "thread")?}));
    Ok(object)
}
