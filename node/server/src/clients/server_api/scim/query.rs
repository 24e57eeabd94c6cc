//! The parameters of a request: which resources it wants, and which of their attributes (RFC 7644, section 3.4.2).

use chat::limits;
use serde_json::{Value, json};

use super::error::ScimError;
use super::filter::{AttributePath, ScimFilter, begins_with};
use super::parser::{parse_attribute, parse_filter};
use super::schema::{Resource, field};

/// Every response has these.
const ALWAYS: [&str; 2] = ["schemas", "id"];
/// Resources of a page, unless the client names a number.
const USUAL_PAGE: usize = 100;

#[derive(Debug)]
pub(super) struct ScimQuery {
    filter: Option<ScimFilter>,
    /// Empty for all.
    attributes: Vec<AttributePath>,
    excluded: Vec<AttributePath>,
    /// Counts from 1.
    start: usize,
    count: usize,
}

impl ScimQuery {
    pub(super) fn from_url(query: &str) -> Result<Self, ScimError> {
        let pairs = form_urlencoded::parse(query.as_bytes());
        Self::from_json(&pairs.map(|(name, value)| (name.into_owned(), value.into_owned().into())).collect())
    }

    pub(super) fn from_json(given: &Resource) -> Result<Self, ScimError> {
        let get = |name: &str| field(given, name).filter(|value| !value.is_null() && value.as_str() != Some(""));
        // A number below the range counts as its lowest one.
        let number = |name: &str| -> Result<Option<usize>, ScimError> {
            let Some(value) = get(name) else { return Ok(None) };
            let number = value.as_i64().or_else(|| value.as_str()?.parse().ok());
            let number = number.ok_or_else(|| ScimError::value(format!("{name} is not a whole number")))?;
            Ok(Some(usize::try_from(number).unwrap_or(0)))
        };
        Ok(Self {
            filter: get("filter").map(|text| parse_filter(text.as_str().unwrap_or_default())).transpose()?,
            attributes: paths(get("attributes"))?,
            excluded: paths(get("excludedAttributes"))?,
            start: number("startIndex")?.unwrap_or(1).max(1),
            count: number("count")?.unwrap_or(USUAL_PAGE).min(limits::SCIM_PAGE),
        })
    }

    pub(super) fn names_attributes(&self) -> bool {
        !self.attributes.is_empty()
    }

    /// True if a response has any part of this attribute.
    pub(super) fn returns(&self, name: &str) -> bool {
        let is_wanted = self.attributes.is_empty() || self.attributes.iter().any(|path| begins_with(path, name));
        is_wanted && !self.excluded.iter().any(|path| path.len() == 1 && begins_with(path, name))
    }

    /// The resource with the attributes that the client wants.
    pub(super) fn select(&self, resource: Resource) -> Value {
        let always: Vec<(String, Value)> =
            ALWAYS.iter().filter_map(|name| Some(((*name).to_owned(), resource.get(*name)?.clone()))).collect();
        let mut selected = Value::Object(resource);
        if self.names_attributes() {
            narrow(&mut selected, &self.attributes.iter().map(Vec::as_slice).collect::<Vec<_>>(), true);
        }
        narrow(&mut selected, &self.excluded.iter().map(Vec::as_slice).collect::<Vec<_>>(), false);
        for (name, value) in always {
            selected[name] = value;
        }
        selected
    }
}

/// A list of names, or one text with commas.
fn paths(given: Option<&Value>) -> Result<Vec<AttributePath>, ScimError> {
    let Some(given) = given else { return Ok(Vec::new()) };
    let texts = given.as_array().map_or(std::slice::from_ref(given), Vec::as_slice);
    let names = texts.iter().filter_map(Value::as_str).flat_map(|text| text.split(',')).map(str::trim);
    let paths: Option<Vec<AttributePath>> =
        names.filter(|name| !name.is_empty()).take(limits::SCIM_OPERATIONS + 1).map(parse_attribute).collect();
    let paths = paths.filter(|paths| paths.len() <= limits::SCIM_OPERATIONS);
    paths.ok_or_else(|| ScimError::value("attributes must be names such as name.givenName"))
}

/// Keeps only what is at the paths, or only what is not.
fn narrow(value: &mut Value, paths: &[&[String]], keeps: bool) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| narrow(item, paths, keeps)),
        Value::Object(object) => object.retain(|name, inner| {
            let below: Vec<&[String]> =
                paths.iter().copied().filter(|path| begins_with(path, name)).map(|path| &path[1..]).collect();
            if below.is_empty() {
                return !keeps;
            }
            if below.iter().any(|rest| rest.is_empty()) {
                return keeps;
            }
            narrow(inner, &below, keeps);
            inner.as_object().is_none_or(|inner| !inner.is_empty())
        }),
        _ => {}
    }
}

/// Collects one page of a list, and counts all matches.
pub(super) struct Listing<'a> {
    pub(super) query: &'a ScimQuery,
    total: usize,
    page: Vec<Value>,
    /// Members of the groups on the page.
    members: usize,
}

impl<'a> Listing<'a> {
    pub(super) fn new(query: &'a ScimQuery) -> Self {
        Self { query, total: 0, page: Vec::new(), members: 0 }
    }

    pub(super) fn filter(&self) -> Option<&'a ScimFilter> {
        self.query.filter.as_ref()
    }

    /// The text that the filter requires of this attribute. An index can find it.
    pub(super) fn required_text(&self, name: &str) -> Option<String> {
        Some(field(&self.filter()?.required_values(), name)?.as_str()?.to_owned())
    }

    pub(super) fn accepts(&self, resource: &Resource) -> bool {
        self.filter().is_none_or(|filter| filter.matches(resource))
    }

    /// Counts a match. Returns true if it is on the page: the caller then adds it.
    pub(super) fn count_match(&mut self) -> bool {
        self.total += 1;
        self.total >= self.query.start && self.page.len() < self.query.count && self.members < limits::SCIM_MEMBERS
    }

    pub(super) fn add(&mut self, resource: Resource) {
        let selected = self.query.select(resource);
        self.members += selected["members"].as_array().map_or(0, Vec::len);
        self.page.push(selected);
    }

    pub(super) fn into_response(self) -> Value {
        list_response(self.total, self.query.start, self.page)
    }
}

pub(super) fn list_response(total: usize, start: usize, page: Vec<Value>) -> Value {
    let mut response = json!({
        "schemas": ["urn:ietf:params:scim:api:messages:2.0:ListResponse"],
        "totalResults": total,
        "startIndex": start,
        "itemsPerPage": page.len(),
    });
    response["Resources"] = Value::Array(page);
    response
}
