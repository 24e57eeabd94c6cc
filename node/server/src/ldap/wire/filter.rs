//! Search filters: their text (RFC 4515) and their form in a request (RFC 4511, 4.5.1).

use std::fmt::Write as _;

use super::ber::{self, OCTET_STRING, SEQUENCE, element};

const AND: u8 = 0xa0;
const OR: u8 = 0xa1;
const NOT: u8 = 0xa2;
const EQUAL: u8 = 0xa3;
const SUBSTRINGS: u8 = 0xa4;
const AT_LEAST: u8 = 0xa5;
const AT_MOST: u8 = 0xa6;
const PRESENT: u8 = 0x87;
const SIMILAR: u8 = 0xa8;
const BY_RULE: u8 = 0xa9;

/// Levels of brackets.
const MAX_DEPTH: usize = 16;

/// Writes a value so that it is only a value in a filter, whatever it contains. Stored subjects have this form.
pub(in crate::ldap) fn escape(value: &[u8]) -> String {
    let mut text = String::with_capacity(value.len());
    for byte in value {
        match byte {
            b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z' | b'-' | b'_' | b'.' => text.push(char::from(*byte)),
            _ => write!(text, "\\{byte:02x}").expect("a string takes any text"),
        }
    }
    text
}

/// True for the name or the number of an attribute or a matching rule, with its options.
pub(in crate::ldap) fn is_attribute(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.;_".contains(&byte))
}

/// Encodes a filter. `None` if the text is not exactly one filter.
pub(in crate::ldap) fn encode(text: &str) -> Option<Vec<u8>> {
    let (encoded, rest) = bracket(text, MAX_DEPTH)?;
    rest.is_empty().then_some(encoded)
}

/// Encodes the filter at the beginning of the text, and returns what follows it.
fn bracket(text: &str, depth_left: usize) -> Option<(Vec<u8>, &str)> {
    let depth_left = depth_left.checked_sub(1)?;
    let inner = text.strip_prefix('(')?;
    let tag = match inner.bytes().next()? {
        b'&' => AND,
        b'|' => OR,
        b'!' => NOT,
        _ => {
            let (comparison, rest) = inner.split_once(')')?;
            return Some((compare(comparison)?, rest));
        }
    };
    let mut rest = inner[1..].trim_start();
    let mut parts = Vec::new();
    while rest.starts_with('(') {
        let (part, behind) = bracket(rest, depth_left)?;
        parts.push(part);
        rest = behind.trim_start();
    }
    if parts.is_empty() || (tag == NOT && parts.len() > 1) {
        return None;
    }
    Some((element(tag, &parts.concat()), rest.strip_prefix(')')?))
}

fn compare(text: &str) -> Option<Vec<u8>> {
    let (left, value) = text.split_once('=')?;
    if let Some(left) = left.strip_suffix(':') {
        return by_rule(left, value);
    }
    let operators = [('>', AT_LEAST), ('<', AT_MOST), ('~', SIMILAR)];
    let operator = operators.into_iter().find_map(|(sign, tag)| Some((left.strip_suffix(sign)?, tag)));
    let (attribute, tag) = operator.unwrap_or((left, EQUAL));
    if !is_attribute(attribute) {
        return None;
    }
    Some(match (tag, value) {
        (EQUAL, "*") => element(PRESENT, attribute.as_bytes()),
        (EQUAL, _) if value.contains('*') => element(SUBSTRINGS, &[ber::text(attribute), substrings(value)?].concat()),
        _ => element(tag, &[ber::text(attribute), element(OCTET_STRING, &unescape(value)?)].concat()),
    })
}

fn substrings(pattern: &str) -> Option<Vec<u8>> {
    const FIRST: u8 = 0x80;
    const BETWEEN: u8 = 0x81;
    const LAST: u8 = 0x82;
    let last = pattern.matches('*').count();
    let mut parts = Vec::new();
    for (place, part) in pattern.split('*').enumerate().filter(|(_, part)| !part.is_empty()) {
        let tag = match place {
            0 => FIRST,
            _ if place == last => LAST,
            _ => BETWEEN,
        };
        parts.extend(element(tag, &unescape(part)?));
    }
    (!parts.is_empty()).then(|| element(SEQUENCE, &parts))
}

/// `attribute:dn:rule`, of which the attribute or the rule is required.
fn by_rule(left: &str, value: &str) -> Option<Vec<u8>> {
    const RULE: u8 = 0x81;
    const ATTRIBUTE: u8 = 0x82;
    const VALUE: u8 = 0x83;
    const WITH_DN: u8 = 0x84;
    let mut names = left.split(':').peekable();
    let attribute = names.next().filter(|name| !name.is_empty());
    let with_dn = names.next_if(|name| name.eq_ignore_ascii_case("dn")).is_some();
    let rule = names.next();
    if names.next().is_some() || attribute.or(rule).is_none() || !attribute.into_iter().chain(rule).all(is_attribute) {
        return None;
    }
    let parts = [
        rule.map(|rule| element(RULE, rule.as_bytes())),
        attribute.map(|attribute| element(ATTRIBUTE, attribute.as_bytes())),
        Some(element(VALUE, &unescape(value)?)),
        with_dn.then(|| element(WITH_DN, &[0xff])),
    ];
    Some(element(BY_RULE, &parts.into_iter().flatten().collect::<Vec<_>>().concat()))
}

/// The bytes of a value. It undoes [`escape`].
pub(in crate::ldap) fn unescape(text: &str) -> Option<Vec<u8>> {
    let mut bytes = text.bytes();
    let mut value = Vec::with_capacity(text.len());
    while let Some(byte) = bytes.next() {
        let mut digit = || u8::try_from(char::from(bytes.next()?).to_digit(16)?).ok();
        value.push(match byte {
            b'\\' => digit()? * 16 + digit()?,
            b'(' | b')' | b'*' | 0 => return None,
            _ => byte,
        });
    }
    Some(value)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mangled;

    #[test]
    fn each_kind_of_filter_has_its_form() {
        let encoded = |text| encode(text).unwrap();
        assert_eq!(encoded("(a=b)"), b"\xa3\x06\x04\x01a\x04\x01b");
        assert_eq!(encoded("(a>=1)"), b"\xa5\x06\x04\x01a\x04\x011");
        assert_eq!(encoded("(& (a=*) (!(b=*)))"), b"\xa0\x08\x87\x01a\xa2\x03\x87\x01b");
        assert_eq!(encoded("(a=x*y*z)"), b"\xa4\x0e\x04\x01a\x30\x09\x80\x01x\x81\x01y\x82\x01z");
        assert_eq!(encoded("(a=*y*)"), b"\xa4\x08\x04\x01a\x30\x03\x81\x01y");
        assert_eq!(encoded("(a:1.2:=2)"), b"\xa9\x0b\x81\x031.2\x82\x01a\x83\x012");
        assert_eq!(encoded("(a:dn:=x)"), b"\xa9\x09\x82\x01a\x83\x01x\x84\x01\xff");
    }

    #[test]
    fn a_text_that_is_not_one_filter_is_refused() {
        let deep = format!("{}(a=b){}", "(!".repeat(MAX_DEPTH), ")".repeat(MAX_DEPTH));
        let wrong =
            ["", "a=b", "(a=b", "(a=b)(c=d)", "(a=b))", "(&)", "(!(a=b)(c=d))", "(=b)", "(a=\\2)", "(:=b)", &deep];
        for text in wrong {
            assert_eq!(encode(text), None, "{text}");
        }
    }

    #[test]
    fn a_mangled_value_stays_one_value() {
        mangled::each_text(&["*", "ann)(uid=*", "Doe\\, Jörg (Sales)\0", "{dn}"], |value| {
            let expected = element(EQUAL, &[ber::text("uid"), ber::text(value)].concat());
            assert_eq!(encode(&format!("(uid={})", escape(value.as_bytes()))), Some(expected));
            true
        });
        mangled::each_text(&["(&(a=x*y)(|(b:dn:1.2:=\\2a)(!(c<=3))))"], |text| encode(text).is_some());
    }
}
