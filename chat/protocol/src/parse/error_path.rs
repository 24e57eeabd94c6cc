//! Finds the part of a value that serde has refused. serde does not say that, and wrappers that track the path cannot see
//! into tagged enums such as a message's body. serde reads in order and stops at the first fault, so this removes parts
//! from the end until the error changes.

use serde_json::Value;

use crate::limits;

/// The search reads a value a few dozen times, so it is left out for values with more parts.
const PARTS_MAX: usize = 1_000;
const TAG: &str = "kind";

/// Returns the path below `value`, such as `.items[2].text`. `error_of` deserializes a changed value.
pub(super) fn find(mut value: Value, error_of: impl Fn(&Value) -> Option<String>) -> String {
    let mut path = String::new();
    let Some(error) = error_of(&value).filter(|_| count_parts(&value) <= PARTS_MAX) else { return path };
    let missing = error.strip_prefix("missing field `").and_then(|name| name.strip_suffix('`'));
    let mut pointer = String::new();
    loop {
        let stays = |change: &dyn Fn(&mut Value)| {
            let mut changed = value.clone();
            changed.pointer_mut(&pointer).into_iter().for_each(change);
            error_of(&changed).as_ref() == Some(&error)
        };
        let Some(part) = value.pointer(&pointer) else { return path };
        if missing.is_some_and(|name| part.is_object() && !stays(&|part| part[name] = odd_value())) {
            return path;
        }
        let lengths: Vec<usize> = (0..children(part).len()).collect();
        let needed = lengths.partition_point(|length| !stays(&|part| truncate(part, *length)));
        let Some(child) = children(part).into_iter().nth(needed.max(1) - 1) else { return path };
        let step = format!("/{}", child.replace('~', "~0").replace('/', "~1"));
        // Otherwise the part itself is wrong, whatever it contains.
        if stays(&|part| part.pointer_mut(&step).into_iter().for_each(|child| *child = odd_value())) {
            return path;
        }
        let name: String = child.chars().take(limits::ID_BYTES).flat_map(char::escape_debug).collect();
        path += &if part.is_array() { format!("[{name}]") } else { format!(".{name}") };
        value.pointer_mut(&pointer).into_iter().for_each(|part| truncate(part, needed));
        pointer += &step;
    }
}

/// No field takes this value, and no client sends it.
fn odd_value() -> Value {
    Value::from(-1234.5678)
}

/// The names or indexes, in the order in which serde reads them.
fn children(value: &Value) -> Vec<String> {
    let mut names: Vec<String> = match value {
        Value::Array(items) => (0..items.len()).map(|index| index.to_string()).collect(),
        Value::Object(fields) => fields.keys().cloned().collect(),
        _ => Vec::new(),
    };
    names.sort_by_key(|name| name != TAG);
    names
}

fn truncate(value: &mut Value, length: usize) {
    let dropped = children(value).into_iter().skip(length);
    match value {
        Value::Array(items) => items.truncate(length),
        Value::Object(fields) => dropped.for_each(|name| drop(fields.remove(&name))),
        _ => {}
    }
}

fn count_parts(value: &Value) -> usize {
    1 + match value {
        Value::Array(items) => items.iter().map(count_parts).sum(),
        Value::Object(fields) => fields.values().map(count_parts).sum(),
        _ => 0,
    }
}
