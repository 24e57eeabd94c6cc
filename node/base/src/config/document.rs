//! Finds all problems of a TOML document at once. serde stops at the first one: its entry is removed, and the rest is
//! read again.

use std::ops::Range;

use serde::de::DeserializeOwned;
use toml::Spanned;
use toml::de::{DeArray, DeTable, DeValue, Deserializer};

/// Each problem costs a pass over the whole document, so the search ends after this many.
pub(super) const MAX_PROBLEMS: usize = 100;

/// An entry that was not read.
#[derive(Debug, Clone)]
pub(super) struct WrongEntry<'d> {
    /// The names of its tables and its own, such as `cluster.heartbeat`. An entry of a list has the list's name.
    pub(super) path: String,
    /// Its offset in the text.
    pub(super) at: usize,
    pub(super) value: DeValue<'d>,
    /// The message of serde, or of the value's type.
    pub(super) message: String,
}

/// Reads a document. Keys that it lacks have the values of `defaults`. After [`MAX_PROBLEMS`] wrong entries, all keys
/// have them.
pub(super) fn read<'d, T: DeserializeOwned>(
    mut document: DeTable<'d>,
    defaults: &DeTable<'d>,
) -> (T, Vec<WrongEntry<'d>>) {
    let mut wrong = Vec::new();
    loop {
        let mut complete = document.clone();
        fill(&mut complete, defaults);
        let error = match T::deserialize(Deserializer::from(Spanned::new(0..0, complete))) {
            Ok(value) => return (value, wrong),
            Err(error) => error,
        };
        let span = error.span().unwrap_or_default();
        let (path, value) = remove(&mut document, &span).expect("the defaults can be read, so an entry is wrong");
        wrong.push(WrongEntry { path, at: span.start, value, message: error.message().to_owned() });
        if wrong.len() == MAX_PROBLEMS {
            document = DeTable::new();
        }
    }
}

fn fill<'d>(table: &mut DeTable<'d>, defaults: &DeTable<'d>) {
    for (key, default) in defaults {
        match (table.get_mut(key).map(Spanned::get_mut), default.get_ref()) {
            (None, _) => drop(table.insert(key.clone(), default.clone())),
            (Some(DeValue::Table(inner)), DeValue::Table(defaults)) => fill(inner, defaults),
            _ => {}
        }
    }
}

/// Removes the innermost entry with this span. Returns its path and value.
fn remove<'d>(table: &mut DeTable<'d>, span: &Range<usize>) -> Option<(String, DeValue<'d>)> {
    for (key, value) in table.iter_mut() {
        let removed = match value.get_mut() {
            DeValue::Table(inner) => remove(inner, span).map(|(path, value)| (format!("{key}.{path}"), value)),
            DeValue::Array(list) => remove_from_list(list, span).map(|(path, value)| (format!("{key}{path}"), value)),
            _ => None,
        };
        if removed.is_some() {
            return removed;
        }
    }
    let (key, _) = table.iter().find(|(key, value)| key.span() == *span || value.span() == *span)?;
    let key = key.clone();
    let value = table.remove(&key)?;
    Some((key.to_string(), value.into_inner()))
}

/// The path of an item is empty. That of an entry in an item begins with a dot.
fn remove_from_list<'d>(list: &mut DeArray<'d>, span: &Range<usize>) -> Option<(String, DeValue<'d>)> {
    for item in list.iter_mut() {
        if let DeValue::Table(inner) = item.get_mut()
            && let Some((path, value)) = remove(inner, span)
        {
            return Some((format!(".{path}"), value));
        }
    }
    let index = list.iter().position(|item| item.span() == *span)?;
    let mut items: Vec<_> = std::mem::replace(list, DeArray::new()).into_iter().collect();
    let removed = items.remove(index);
    *list = items.into_iter().collect();
    Some((String::new(), removed.into_inner()))
}
