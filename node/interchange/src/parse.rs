//! Parses one line. Lines as a program of this project writes them take one pass. Others are mended first: `null` for a
//! missing field, numbers as ids, unknown fields, and characters that were cut in two.

use chat::parse::{recipients, replace_lone_surrogates};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::lines::FormatLine;

/// The types of lines with their fields.
pub(crate) const FIELDS: [(&str, &str); 6] = [
    ("user", "id user name email avatar fields deactivated kind"),
    (
        "group",
        "id name kind created created_by picture_by announcement attributes findable dissolved ownerless join history \
         rights mute_all slow_mode_ms permissions",
    ),
    ("membership", "group user role nickname muted_until reads_from banned_until"),
    ("file", "id path name media_type width height"),
    (
        "message",
        "id group private from time text files body edited thread reply_to mentions pinned forwarded_from only_to \
         expires poll_result metadata",
    ),
    ("reaction", "group private message reaction users"),
];

/// Fields with an id or a list of ids.
const ID_FIELDS: &str =
    "id user users group private from files thread reply_to message created_by picture_by forwarded_from only_to";

pub(crate) struct ParsedLine {
    pub(crate) line: FormatLine,
    /// Fields that the format does not have.
    pub(crate) unknown: Vec<String>,
}

/// The error names the field or the column.
pub(crate) fn parse_line(json: &str) -> Result<ParsedLine, String> {
    recipients::check_json(json.as_bytes()).map_err(|problem| problem.to_string())?;
    if json.starts_with('{')
        && let Ok(line) = serde_json::from_str(json)
    {
        return Ok(ParsedLine { line, unknown: Vec::new() });
    }
    let mended = replace_lone_surrogates(json);
    let parsed = serde_json::from_str::<Map<String, Value>>(mended.as_deref().unwrap_or(json));
    let mut fields = parsed.map_err(|error| {
        format!("each line must be one whole JSON object: {error}").replace(" at line 1 column ", " at column ")
    })?;
    let kind = fields.remove("type");
    let kind = kind.as_ref().and_then(Value::as_str).unwrap_or_default();
    let Some((_, known)) = FIELDS.iter().find(|(name, _)| *name == kind) else {
        return Err("type: it must be user, group, membership, file, message or reaction".to_owned());
    };
    let unknown: Vec<String> = fields.keys().filter(|name| !is_listed(known, name)).cloned().collect();
    fields.retain(|name, _| is_listed(known, name));
    mend(&mut fields);
    let line = match kind {
        "user" => FormatLine::User(typed(fields)?),
        "group" => FormatLine::Group(typed(fields)?),
        "membership" => FormatLine::Membership(typed(fields)?),
        "file" => FormatLine::File(typed(fields)?),
        "message" => FormatLine::Message(typed(fields)?),
        _ => FormatLine::Reaction(typed(fields)?),
    };
    Ok(ParsedLine { line, unknown })
}

fn is_listed(names: &str, name: &str) -> bool {
    names.split(' ').any(|listed| listed == name)
}

fn mend(fields: &mut Map<String, Value>) {
    fields.retain(|_, value| !value.is_null());
    for (name, value) in fields {
        match value {
            Value::Object(mentions) if name == "mentions" => mend(mentions),
            Value::Array(ids) if is_listed(ID_FIELDS, name) => ids.iter_mut().for_each(number_to_text),
            id if is_listed(ID_FIELDS, name) => number_to_text(id),
            _ => {}
        }
    }
}

fn number_to_text(id: &mut Value) {
    if id.is_number() {
        *id = Value::String(id.to_string());
    }
}

fn typed<T: DeserializeOwned>(fields: Map<String, Value>) -> Result<T, String> {
    serde_path_to_error::deserialize(Value::Object(fields)).map_err(|error| error.to_string())
}
