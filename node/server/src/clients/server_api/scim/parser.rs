//! Parses filters and the paths of attributes (RFC 7644, figures 1 and 7).

use chat::limits;
use serde_json::Value;

use super::error::ScimError;
use super::filter::{AttributePath, FilterOperator, ScimFilter};
use super::schema::{ENTERPRISE_SCHEMA, GROUP_SCHEMA, USER_SCHEMA};

/// Brackets within each other. The limit keeps the stack small.
const DEPTH: usize = 16;

/// The target of an operation of a PATCH: `emails[type eq "work"].value`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct PatchPath {
    pub(super) attribute: AttributePath,
    /// Selects items of a list.
    pub(super) filter: Option<ScimFilter>,
    /// A part of the selected items.
    pub(super) part: Option<String>,
}

pub(super) fn parse_filter(text: &str) -> Result<ScimFilter, ScimError> {
    let invalid = || ScimError::bad_request("invalidFilter", "this is not a filter such as userName eq \"alice\"");
    parse_whole(text, |parser| parser.any(0)).ok_or_else(invalid)
}

pub(super) fn parse_patch_path(text: &str) -> Result<PatchPath, ScimError> {
    let invalid = || ScimError::bad_request("invalidPath", "this is not a path such as name.givenName");
    parse_whole(text, |parser| parser.patch_path(0)).ok_or_else(invalid)
}

/// Parses `name.givenName`, with or without its schema in front.
pub(super) fn parse_attribute(text: &str) -> Option<AttributePath> {
    if text.eq_ignore_ascii_case(ENTERPRISE_SCHEMA) {
        return Some(vec![ENTERPRISE_SCHEMA.to_owned()]);
    }
    let (schema, names) = text.rsplit_once(':').unwrap_or((USER_SCHEMA, text));
    let is_name = |name: &str| {
        !name.is_empty() && name.chars().all(|sign| sign.is_ascii_alphanumeric() || matches!(sign, '_' | '-' | '$'))
    };
    let is_core = [USER_SCHEMA, GROUP_SCHEMA].iter().any(|core| core.eq_ignore_ascii_case(schema));
    let extension = (!is_core).then_some(schema);
    names.split('.').all(is_name).then(|| extension.into_iter().chain(names.split('.')).map(str::to_owned).collect())
}

fn parse_whole<T>(text: &str, parse: impl FnOnce(&mut FilterParser<'_>) -> Option<T>) -> Option<T> {
    if text.len() > limits::SCIM_FILTER_BYTES {
        return None;
    }
    let mut parser = FilterParser { rest: text };
    parse(&mut parser).filter(|_| parser.rest.trim().is_empty())
}

struct FilterParser<'a> {
    rest: &'a str,
}

impl<'a> FilterParser<'a> {
    fn any(&mut self, depth: usize) -> Option<ScimFilter> {
        let mut parts = vec![self.all(depth)?];
        while self.take_keyword("or") {
            parts.push(self.all(depth)?);
        }
        if parts.len() == 1 { parts.pop() } else { Some(ScimFilter::Any(parts)) }
    }

    fn all(&mut self, depth: usize) -> Option<ScimFilter> {
        let mut parts = vec![self.term(depth)?];
        while self.take_keyword("and") {
            parts.push(self.term(depth)?);
        }
        if parts.len() == 1 { parts.pop() } else { Some(ScimFilter::All(parts)) }
    }

    fn term(&mut self, depth: usize) -> Option<ScimFilter> {
        if depth > DEPTH {
            return None;
        }
        let is_negated = self.take_keyword("not");
        if self.take('(') {
            let inner = self.any(depth + 1)?;
            return self.take(')').then(|| if is_negated { ScimFilter::Not(Box::new(inner)) } else { inner });
        }
        if is_negated {
            return None;
        }
        let PatchPath { attribute, filter, part } = self.patch_path(depth)?;
        let Some(mut inner) = filter else { return self.condition(attribute) };
        // Not in the grammar, but Entra ID sends `emails[type eq "work"].value eq "…"`.
        if let Some(part) = part {
            inner = ScimFilter::All(vec![inner, self.condition(vec![part])?]);
        }
        Some(ScimFilter::Within(attribute, Box::new(inner)))
    }

    fn patch_path(&mut self, depth: usize) -> Option<PatchPath> {
        let mut path = PatchPath { attribute: parse_attribute(self.word())?, filter: None, part: None };
        if self.take('[') {
            path.filter = Some(self.any(depth + 1)?);
            self.take(']').then_some(())?;
            if self.take('.') {
                let [part] = <[String; 1]>::try_from(parse_attribute(self.word())?).ok()?;
                path.part = Some(part);
            }
        }
        Some(path)
    }

    fn condition(&mut self, attribute: AttributePath) -> Option<ScimFilter> {
        let operator = match self.word().to_ascii_lowercase().as_str() {
            "pr" => return Some(ScimFilter::Present(attribute)),
            "eq" => FilterOperator::Equal,
            "ne" => FilterOperator::NotEqual,
            "co" => FilterOperator::Contains,
            "sw" => FilterOperator::StartsWith,
            "ew" => FilterOperator::EndsWith,
            "gt" => FilterOperator::Greater,
            "ge" => FilterOperator::GreaterOrEqual,
            "lt" => FilterOperator::Less,
            "le" => FilterOperator::LessOrEqual,
            _ => return None,
        };
        Some(ScimFilter::Compare(attribute, operator, self.value()?))
    }

    /// A text, a number, `true`, `false` or `null`, as in JSON.
    fn value(&mut self) -> Option<Value> {
        let rest = self.rest.trim_start();
        if !rest.starts_with('"') {
            let value: Value = serde_json::from_str(&self.word().to_ascii_lowercase()).ok()?;
            return (!value.is_object()).then_some(value);
        }
        let mut texts = serde_json::Deserializer::from_str(rest).into_iter::<String>();
        let text = texts.next()?.ok()?;
        self.rest = rest.get(texts.byte_offset()..)?;
        Some(text.into())
    }

    fn word(&mut self) -> &'a str {
        let rest = self.rest.trim_start();
        let ends = |sign: char| sign.is_whitespace() || matches!(sign, '(' | ')' | '[' | ']' | '"');
        let (word, rest) = rest.split_at(rest.find(ends).unwrap_or(rest.len()));
        self.rest = rest;
        word
    }

    fn take_keyword(&mut self, keyword: &str) -> bool {
        let before = self.rest;
        let is_there = self.word().eq_ignore_ascii_case(keyword);
        if !is_there {
            self.rest = before;
        }
        is_there
    }

    fn take(&mut self, sign: char) -> bool {
        let Some(rest) = self.rest.trim_start().strip_prefix(sign) else { return false };
        self.rest = rest;
        true
    }
}
