//! PATCH (RFC 7644, section 3.5.2), including what Entra ID and Okta send beyond it.

use std::collections::HashSet;

use chat::limits;
use serde_json::Value;

use super::error::ScimError;
use super::filter::{ScimFilter, steps_to_compare, value_bytes};
use super::parser::{PatchPath, parse_patch_path};
use super::schema::{Attribute, Resource, field, find};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PatchVerb {
    Add,
    Replace,
    Remove,
}

#[derive(Debug, Clone)]
pub(super) struct PatchOperation {
    verb: PatchVerb,
    path: PatchPath,
    value: Value,
}

/// The work that a patch may still do. Operations, values and conditions multiply, so their own limits do not bound it.
struct StepsLeft(usize);

impl StepsLeft {
    fn spend(&mut self, times: usize, steps: usize) -> Result<(), ScimError> {
        let too_many = || ScimError::bad_request("tooMany", "this patch is too complex: send fewer operations at once");
        self.0 = self.0.checked_sub(times.saturating_mul(steps)).ok_or_else(too_many)?;
        Ok(())
    }
}

/// Reads the body of a request. An operation without a path becomes one for each of its attributes.
pub(super) fn operations(body: &Resource) -> Result<Vec<PatchOperation>, ScimError> {
    let listed = field(body, "Operations").and_then(Value::as_array);
    let mut all = Vec::new();
    for operation in listed.ok_or_else(|| ScimError::syntax("the list Operations is missing"))? {
        let operation = operation.as_object().ok_or_else(|| ScimError::syntax("an operation is not an object"))?;
        let text = |name: &str| field(operation, name).and_then(Value::as_str).filter(|text| !text.is_empty());
        let verb = match text("op").unwrap_or_default().to_ascii_lowercase().as_str() {
            "add" => PatchVerb::Add,
            "replace" => PatchVerb::Replace,
            "remove" => PatchVerb::Remove,
            _ => return Err(ScimError::syntax("op must be add, replace or remove")),
        };
        let changes = match (text("path"), field(operation, "value")) {
            (None, _) if verb == PatchVerb::Remove => {
                return Err(ScimError::bad_request("noTarget", "remove needs a path"));
            }
            (Some(path), None) if verb == PatchVerb::Remove => vec![(path, Value::Null)],
            (Some(path), Some(value)) => vec![(path, value.clone())],
            (None, Some(Value::Object(object))) => {
                object.iter().map(|(path, value)| (path.as_str(), value.clone())).collect()
            }
            _ => return Err(ScimError::value("an operation needs a value, and without a path an object")),
        };
        if all.len() + changes.len() > limits::SCIM_OPERATIONS {
            return Err(ScimError::value(format!("at most {} operations at once", limits::SCIM_OPERATIONS)));
        }
        for (path, value) in changes {
            all.push(PatchOperation { verb, path: parse_patch_path(path)?, value });
        }
    }
    Ok(all)
}

/// Applies all operations. The result may have empty values, which reading it as a resource removes.
pub(super) fn apply(
    attributes: &[Attribute],
    mut resource: Resource,
    operations: &[PatchOperation],
) -> Result<Resource, ScimError> {
    let is_group = find(attributes, "members").is_some();
    let mut steps = StepsLeft(if is_group { limits::SCIM_GROUP_STEPS } else { limits::SCIM_PERSON_STEPS });
    for operation in operations {
        operation.change(&mut resource, attributes, &operation.path.attribute, &mut steps)?;
    }
    Ok(resource)
}

impl PatchOperation {
    /// `names` is the rest of the path from `object` on.
    fn change(
        &self,
        object: &mut Resource,
        attributes: &[Attribute],
        names: &[String],
        steps: &mut StepsLeft,
    ) -> Result<(), ScimError> {
        let Some((name, rest)) = names.split_first() else { return Ok(()) };
        let Some(attribute) = find(attributes, name) else { return Ok(()) };
        if attribute.is_required && self.verb == PatchVerb::Remove {
            return Err(ScimError::bad_request("mutability", format!("{} cannot be removed", attribute.name)));
        }
        let stored = object.remove(attribute.name).unwrap_or_default();
        let changed = if attribute.is_list {
            let items = if let Value::Array(items) = stored { items } else { Vec::new() };
            let items = self.change_list(items, attribute, rest.first().or(self.path.part.as_ref()), steps)?;
            attribute.check_length(&items)?;
            Value::Array(items)
        } else if rest.is_empty() {
            self.change_value(stored, attribute)?
        } else {
            let mut inner = into_object(stored);
            self.change(&mut inner, attribute.parts(), rest, steps)?;
            Value::Object(inner)
        };
        object.insert(attribute.name.to_owned(), changed);
        Ok(())
    }

    /// The parts of a complex value that the operation does not name stay.
    fn change_value(&self, stored: Value, attribute: &Attribute) -> Result<Value, ScimError> {
        if self.verb == PatchVerb::Remove {
            return Ok(Value::Null);
        }
        let single = Attribute { is_list: false, ..*attribute };
        Ok(match single.read(&self.value)? {
            Some(Value::Object(new)) if self.value.is_object() => {
                Value::Object(into_object(stored).into_iter().chain(new).collect())
            }
            Some(new) => new,
            None if self.value.is_object() => stored,
            None => Value::Null,
        })
    }

    fn change_list(
        &self,
        mut items: Vec<Value>,
        attribute: &Attribute,
        part: Option<&String>,
        steps: &mut StepsLeft,
    ) -> Result<Vec<Value>, ScimError> {
        let filter = self.path.filter.as_ref();
        steps.spend(items.iter().map(steps_to_compare).sum(), filter.map_or(1, ScimFilter::steps))?;
        if filter.is_none() && part.is_none() {
            return self.change_whole_list(items, attribute);
        }
        let is_selected =
            |item: &Value| item.as_object().is_some_and(|item| filter.is_none_or(|filter| filter.matches(item)));
        let mut selected: Vec<usize> = (0..items.len()).filter(|index| is_selected(&items[*index])).collect();
        if selected.is_empty() && self.verb != PatchVerb::Remove {
            // Entra ID sets `emails[type eq "work"].value` of a person who has no such address yet.
            let required = filter.map(|filter| filter.required_values()).unwrap_or_default();
            if filter.is_some() && required.is_empty() {
                return Err(ScimError::bad_request("noTarget", "no value matches the filter of the path"));
            }
            selected.push(items.len());
            items.push(Value::Object(required));
        }
        steps.spend(selected.len(), value_bytes(&self.value))?;
        for index in selected {
            let stored = items[index].take();
            items[index] = match part {
                None => self.change_value(stored, attribute)?,
                Some(part) => {
                    let mut item = into_object(stored);
                    self.change(&mut item, attribute.parts(), std::slice::from_ref(part), steps)?;
                    Value::Object(item)
                }
            };
        }
        Ok(items)
    }

    fn change_whole_list(&self, mut items: Vec<Value>, attribute: &Attribute) -> Result<Vec<Value>, ScimError> {
        let given = attribute.read_items(&self.value)?;
        match self.verb {
            PatchVerb::Replace => return Ok(given),
            PatchVerb::Remove if self.value.is_null() => items.clear(),
            // Entra ID lists the members to remove. By the RFC this would remove all of them.
            PatchVerb::Remove => {
                let removed: HashSet<&str> = given.iter().filter_map(|item| item["value"].as_str()).collect();
                items.retain(|item| item["value"].as_str().is_none_or(|value| !removed.contains(value)));
            }
            PatchVerb::Add => {
                let known: HashSet<&Value> = items.iter().collect();
                let new: Vec<Value> = given.into_iter().filter(|item| !known.contains(item)).collect();
                if new.iter().any(|item| item["primary"] == true) {
                    items.iter_mut().filter_map(|item| item.get_mut("primary")).for_each(|old| *old = false.into());
                }
                items.extend(new);
            }
        }
        Ok(items)
    }
}

fn into_object(value: Value) -> Resource {
    if let Value::Object(object) = value { object } else { Resource::new() }
}
