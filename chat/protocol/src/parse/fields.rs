//! Removes the fields of a frame one by one, so that an error names the invalid field.

use std::any::TypeId;

use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::error_path;
use super::mend::{self, Mismatch};
use super::plain_words::{example, plain_error};
use super::problem::Problem;
use crate::wire::{Credentials, FactorChange, FactorProof, FieldReader, MessageQuery, Password, Token};

const NOT_A_STRING: &str = "it must be a string";

pub(super) struct Fields(pub(super) Map<String, Value>);

impl FieldReader for Fields {
    type Error = Problem;

    fn required<T: DeserializeOwned + 'static>(&mut self, field: &'static str) -> Result<T, Problem> {
        self.optional(field)?.ok_or(Problem::Missing { field })
    }

    /// Treats `null` as a missing field.
    fn optional<T: DeserializeOwned + 'static>(&mut self, field: &'static str) -> Result<Option<T>, Problem> {
        let Some(value) = self.0.remove(field).filter(|value| !value.is_null()) else { return Ok(None) };
        mend::deserialize(value).map(Some).map_err(|mismatch| invalid_field::<T>(field, mismatch))
    }

    fn message_query(&mut self) -> Result<MessageQuery, Problem> {
        // Errors are logged, and the text must not be.
        let unquoted = |_| Problem::Field { field: "text", message: NOT_A_STRING.to_owned() };
        Ok(MessageQuery {
            text: self.optional("text").map_err(unquoted)?.unwrap_or_default(),
            conversation: self.optional("conversation")?,
            from: self.optional("from")?,
            since_ms: self.optional("since_ms")?,
            before_ms: self.optional("before_ms")?,
            files: self.optional("files")?.unwrap_or_default(),
        })
    }
}

fn invalid_field<T: DeserializeOwned + 'static>(field: &'static str, Mismatch { value, error }: Mismatch) -> Problem {
    let describe = |value| {
        let path = error_path::find(value, |value| T::deserialize(value).err().map(|error| error.to_string()));
        let error = error.to_string();
        match error.strip_prefix("missing field `") {
            Some(name) => format!("`{field}{path}.{name} is missing"),
            None if path.is_empty() => plain_error(&error),
            None => format!("at `{field}{path}`: {}", plain_error(&error)),
        }
    };
    let message = match (form_of_secret(TypeId::of::<T>()), example(TypeId::of::<T>())) {
        (Some(form), _) => form.to_owned(),
        // serde takes the entries of a list for an object's fields, and names the first of them.
        (None, Some(example)) if value.is_array() && example.starts_with('{') => {
            format!("expected an object, not a list; for example {example}")
        }
        (None, Some(example)) if field == "to" && value.get("user").is_some() && value.get("group").is_some() => {
            format!("expected exactly one of `user` and `group`; for example {example}")
        }
        (None, Some(example)) => format!("{}; for example {example}", describe(value)),
        (None, None) => describe(value),
    };
    Problem::Field { field, message }
}

/// The message for a type that holds a secret. It replaces serde's, which quotes the invalid value.
fn form_of_secret(field_type: TypeId) -> Option<&'static str> {
    if field_type == TypeId::of::<Credentials>() {
        Some(concat!(
            r#"it must be {"password":{"app":…,"user":…,"password":…}}, {"token":…}, "#,
            r#"{"new_password":{"app":…,"user":…,"password":…,"new":…}} or {"stay":{"app":…,"user":…,"secret":…}}"#,
        ))
    } else if [TypeId::of::<Box<FactorProof>>(), TypeId::of::<Box<FactorChange>>()].contains(&field_type) {
        Some("its form is not one of docs/build/second-factor.md")
    } else {
        [TypeId::of::<Password>(), TypeId::of::<Token>()].contains(&field_type).then_some(NOT_A_STRING)
    }
}
