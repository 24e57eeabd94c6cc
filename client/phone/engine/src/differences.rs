//! Leaves out of a list the items that its watch has already.

use std::collections::HashMap;

use serde::Serialize;
use serde_json::Value;

use crate::input::{list, text};

/// `KeptItems` of interface.json.
#[derive(Serialize)]
pub(crate) struct Kept {
    at: usize,
    from: usize,
    count: usize,
}

/// Returns the new value with only its new and changed `items`, and where those of the old value go between them.
pub(crate) fn between(old: &Value, new: &Value) -> (Value, Vec<Kept>) {
    let Some(fields) = new.as_object().filter(|fields| fields.contains_key("items")) else {
        return (new.clone(), Vec::new());
    };
    let old = list(old, "items");
    let places: HashMap<&str, usize> = old.iter().enumerate().map(|(from, item)| (text(item, "id"), from)).collect();
    let mut changed = Vec::new();
    let mut kept: Vec<Kept> = Vec::new();
    for (at, item) in list(new, "items").iter().enumerate() {
        match (places.get(text(item, "id")).filter(|from| old[**from] == *item), kept.last_mut()) {
            (None, _) => changed.push(item.clone()),
            (Some(&from), Some(run)) if run.at + run.count == at && run.from + run.count == from => run.count += 1,
            (Some(&from), _) => kept.push(Kept { at, from, count: 1 }),
        }
    }
    let mut value: Value =
        fields.iter().filter(|(name, _)| *name != "items").map(|(name, field)| (name, field.clone())).collect();
    value["items"] = Value::Array(changed);
    (value, kept)
}
