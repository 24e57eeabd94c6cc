//! Finds the part of a value that serde has refused. serde does not say that, and wrappers that track the path cannot see
//! into tagged enums such as a message's body. serde reads in order and stops at the first fault, so this removes parts
//! from the end until the error changes.

use serde_json::Value;

use crate::limits;

/// The search reads a value a few dozen times, so it is left out for values with more parts.
const PARTS_MAX: usize = 1_000;
const CANDIDATES_MAX: usize = 32;
const TAG: &str = "kind";

/// Returns the path below `value`, such as `.items[2].text`. `error_of` deserializes a changed value.
pub(super) fn find(mut value: Value, error_of: impl Fn(&Value) -> Option<String>) -> String {
    let mut path = String::new();
    let Some(error) = error_of(&value).filter(|_| count_parts(&value) <= PARTS_MAX) else { return path };
    if let Some(name) = error.strip_prefix("missing field `").and_then(|name| name.strip_suffix('`')) {
        let is_lacking = |(pointer, _): &(String, String)| {
            let mut changed = value.clone();
            changed.pointer_mut(pointer).into_iter().for_each(|object| object[name] = odd_value());
            error_of(&changed).as_ref() != Some(&error)
        };
        let candidates = objects_without(name, &value, String::new(), String::new());
        return candidates.into_iter().take(CANDIDATES_MAX).find(is_lacking).map_or(path, |(_, path)| path);
    }
    let mut pointer = String::new();
    loop {
        let stays = |change: &dyn Fn(&mut Value)| {
            let mut changed = value.clone();
            changed.pointer_mut(&pointer).into_iter().for_each(change);
            error_of(&changed).as_ref() == Some(&error)
        };
        let Some(part) = value.pointer(&pointer) else { return path };
        let lengths: Vec<usize> = (0..children(part).len()).collect();
        let needed = lengths.partition_point(|length| !stays(&|part| truncate(part, *length)));
        let Some(child) = children(part).into_iter().nth(needed.max(1) - 1) else { return path };
        let step = pointer_step(&child);
        // Otherwise the part itself is wrong, whatever it contains.
        if stays(&|part| part.pointer_mut(&step).into_iter().for_each(|child| *child = odd_value())) {
            return path;
        }
        path += &path_step(part, &child);
        value.pointer_mut(&pointer).into_iter().for_each(|part| truncate(part, needed));
        pointer += &step;
    }
}

/// Each with its JSON pointer and its path.
fn objects_without(name: &str, value: &Value, pointer: String, path: String) -> Vec<(String, String)> {
    let mut found = Vec::new();
    // No field has a longer name, and each path below it would copy it.
    for child in children(value).into_iter().filter(|child| child.len() <= limits::ID_BYTES) {
        let step = pointer_step(&child);
        let part = value.pointer(&step).unwrap_or(&Value::Null);
        found.extend(objects_without(name, part, pointer.clone() + &step, path.clone() + &path_step(value, &child)));
    }
    found.extend((value.is_object() && value.get(name).is_none()).then_some((pointer, path)));
    found
}

fn pointer_step(child: &str) -> String {
    format!("/{}", child.replace('~', "~0").replace('/', "~1"))
}

fn path_step(parent: &Value, child: &str) -> String {
    let name: String = child.chars().take(limits::ID_BYTES).flat_map(char::escape_debug).collect();
    if parent.is_array() { format!("[{name}]") } else { format!(".{name}") }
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
