//! Parses JSON and refuses deep nesting and repeated keys, which serde_json accepts.
//!
//! Parsers that use different values of a repeated key would read different requests.

use std::borrow::Cow;
use std::cell::RefCell;
use std::fmt;

use serde::Deserialize;
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Number, Value};

use super::problem::Problem;
use crate::ids::ClientMsgId;
use crate::limits;

/// Parses `text` as a JSON object.
pub(super) fn parse_object(text: &str) -> Result<Map<String, Value>, Problem> {
    let problem = RefCell::new(None);
    let mut json = serde_json::Deserializer::from_str(text);
    let value = Strict { depth: 1, problem: &problem }.deserialize(&mut json);
    match value.and_then(|value| json.end().map(|()| value)) {
        Ok(Value::Object(fields)) => Ok(fields),
        Ok(_) => Err(Problem::NotAnObject),
        Err(error) => Err(problem.take().unwrap_or_else(|| Problem::NotJson { message: error.to_string() })),
    }
}

/// Reads a value of any serde format. A problem of a known kind is also stored in `problem`.
pub(crate) fn parse_value<'de, D: Deserializer<'de>>(
    deserializer: D,
    problem: &RefCell<Option<Problem>>,
) -> Result<Value, D::Error> {
    Strict { depth: 1, problem }.deserialize(deserializer)
}

/// Reads the `id` of a frame that was refused.
pub(super) fn read_id(text: &str) -> Option<u64> {
    #[derive(Deserialize)]
    struct WithId {
        id: Number,
    }
    // serde also accepts a list for a struct.
    let object = text.trim_start().starts_with('{');
    let frame = serde_json::from_str::<WithId>(text).ok().filter(|_| object)?;
    super::mend::deserialize(Value::Number(frame.id)).ok()
}

/// Reads the `client_msg_id` of a `send` frame that was refused.
pub(super) fn read_message_id(text: &str) -> Option<ClientMsgId> {
    #[derive(Deserialize)]
    struct SentMessage<'a> {
        #[serde(borrow, rename = "type")]
        kind: Cow<'a, str>,
        client_msg_id: ClientMsgId,
    }
    serde_json::from_str::<SentMessage<'_>>(text).ok().filter(|sent| sent.kind == "send").map(|sent| sent.client_msg_id)
}

struct Strict<'a> {
    depth: usize,
    /// The exact problem, because serde's errors contain only a text.
    problem: &'a RefCell<Option<Problem>>,
}

impl Strict<'_> {
    fn nested<E: Error>(&self) -> Result<Strict<'_>, E> {
        if self.depth > limits::FRAME_DEPTH {
            return Err(self.fail(Problem::TooDeep { max: limits::FRAME_DEPTH }));
        }
        Ok(Strict { depth: self.depth + 1, problem: self.problem })
    }

    fn fail<E: Error>(&self, problem: Problem) -> E {
        let error = E::custom(&problem);
        *self.problem.borrow_mut() = Some(problem);
        error
    }
}

impl<'de> DeserializeSeed<'de> for Strict<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Strict<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(Value::Bool(value))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(Value::Number(value.into()))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(Value::Number(value.into()))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(Number::from_f64(value).map_or(Value::Null, Value::Number))
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(Value::String(value.to_owned()))
    }

    fn visit_string<E>(self, value: String) -> Result<Value, E> {
        Ok(Value::String(value))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        let mut values = Vec::new();
        while let Some(value) = items.next_element_seed(self.nested()?)? {
            values.push(value);
        }
        Ok(Value::Array(values))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Value, A::Error> {
        let mut fields = Map::new();
        while let Some(key) = entries.next_key::<String>()? {
            if fields.contains_key(&key) {
                return Err(self.fail(Problem::RepeatedKey { key }));
            }
            let value = entries.next_value_seed(self.nested()?)?;
            fields.insert(key, value);
        }
        Ok(Value::Object(fields))
    }
}
