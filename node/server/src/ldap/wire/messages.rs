//! The requests that a node sends, and the responses to them.

use std::sync::Arc;

use zeroize::Zeroizing;

use super::ber::{self, BOOLEAN, BerReader, ENUMERATED, INTEGER, OCTET_STRING, SEQUENCE, SET, element, number};

const BIND: u8 = 0x60;
const BIND_DONE: u8 = 0x61;
const UNBIND: u8 = 0x42;
const SEARCH: u8 = 0x63;
const ENTRY: u8 = 0x64;
const SEARCH_DONE: u8 = 0x65;
const REFERENCE: u8 = 0x73;
const EXTENDED: u8 = 0x77;
const EXTENDED_DONE: u8 = 0x78;
/// The first alternative of a choice: a bind's password, and the name of an extended request.
const FIRST_CHOICE: u8 = 0x80;

const START_TLS: &str = "1.3.6.1.4.1.1466.20037";
/// Characters that are kept of a server's explanation.
const MESSAGE_CHARS: usize = 200;

/// Result codes (RFC 4511, appendix A).
pub(in crate::ldap) mod codes {
    pub(in crate::ldap) const SUCCESS: u32 = 0;
    pub(in crate::ldap) const SIZE_LIMIT_EXCEEDED: u32 = 4;
    pub(in crate::ldap) const STRONGER_AUTH_REQUIRED: u32 = 8;
    pub(in crate::ldap) const REFERRAL: u32 = 10;
    pub(in crate::ldap) const CONFIDENTIALITY_REQUIRED: u32 = 13;
    pub(in crate::ldap) const CONSTRAINT_VIOLATION: u32 = 19;
    pub(in crate::ldap) const NO_SUCH_OBJECT: u32 = 32;
    pub(in crate::ldap) const INVALID_DN_SYNTAX: u32 = 34;
    pub(in crate::ldap) const INAPPROPRIATE_AUTHENTICATION: u32 = 48;
    pub(in crate::ldap) const INVALID_CREDENTIALS: u32 = 49;
    pub(in crate::ldap) const UNWILLING_TO_PERFORM: u32 = 53;
}

/// The end of a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::ldap) struct LdapResult {
    pub(in crate::ldap) code: u32,
    /// The server's own explanation, shortened and without control characters.
    pub(in crate::ldap) message: String,
}

impl std::fmt::Display for LdapResult {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.message.as_str() {
            "" => write!(f, "LDAP result {}", self.code),
            message => write!(f, "LDAP result {}, {message:?}", self.code),
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(in crate::ldap) struct LdapEntry {
    pub(in crate::ldap) dn: String,
    /// Each value with the name of its attribute.
    pub(in crate::ldap) values: Vec<(Arc<str>, Vec<u8>)>,
}

impl LdapEntry {
    pub(in crate::ldap) fn all(&self, attribute: &str) -> impl Iterator<Item = &[u8]> {
        let named = self.values.iter().filter(move |(name, _)| name.eq_ignore_ascii_case(attribute));
        named.map(|(_, value)| value.as_slice())
    }

    pub(in crate::ldap) fn texts(&self, attribute: &str) -> impl Iterator<Item = &str> {
        self.all(attribute).filter_map(|value| std::str::from_utf8(value).ok()).filter(|text| !text.is_empty())
    }

    pub(in crate::ldap) fn text(&self, attribute: &str) -> Option<&str> {
        self.texts(attribute).next()
    }
}

/// A search of a whole subtree.
#[derive(Debug)]
pub(in crate::ldap) struct LdapSearch<'a> {
    pub(in crate::ldap) base: &'a str,
    pub(in crate::ldap) filter: &'a str,
    pub(in crate::ldap) attributes: &'a [&'a str],
    pub(in crate::ldap) max_entries: u32,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum LdapResponse {
    Entry(LdapEntry),
    /// Points to another server. It is not followed.
    Reference,
    Done(LdapResult),
}

pub(super) fn envelope(id: u32, request: &[u8]) -> Zeroizing<Vec<u8>> {
    let content = Zeroizing::new([number(INTEGER, id).as_slice(), request].concat());
    Zeroizing::new(element(SEQUENCE, &content))
}

pub(super) fn bind(dn: &str, password: &str) -> Zeroizing<Vec<u8>> {
    const VERSION: u32 = 3;
    let password = Zeroizing::new(element(FIRST_CHOICE, password.as_bytes()));
    let content = [number(INTEGER, VERSION).as_slice(), ber::text(dn).as_slice(), password.as_slice()].concat();
    Zeroizing::new(element(BIND, &Zeroizing::new(content)))
}

pub(super) fn unbind() -> Vec<u8> {
    element(UNBIND, &[])
}

pub(super) fn start_tls() -> Vec<u8> {
    element(EXTENDED, &element(FIRST_CHOICE, START_TLS.as_bytes()))
}

/// `None` if the filter is none.
pub(super) fn search(search: &LdapSearch<'_>) -> Option<Vec<u8>> {
    const SUBTREE: u32 = 2;
    const NEVER_FOLLOW_ALIASES: u32 = 0;
    const NO_TIME_LIMIT: u32 = 0;
    let attributes: Vec<u8> = search.attributes.iter().copied().flat_map(ber::text).collect();
    let names_only = element(BOOLEAN, &[0]);
    let parts = [
        ber::text(search.base),
        number(ENUMERATED, SUBTREE),
        number(ENUMERATED, NEVER_FOLLOW_ALIASES),
        number(INTEGER, search.max_entries),
        number(INTEGER, NO_TIME_LIMIT),
        names_only,
        super::filter::encode(search.filter)?,
        element(SEQUENCE, &attributes),
    ];
    Some(element(SEARCH, &parts.concat()))
}

/// Follows a search, and asks for its first page alone (RFC 2696). A server may ignore it.
pub(super) fn first_page(entries: u32) -> Vec<u8> {
    const CONTROLS: u8 = 0xa0;
    const PAGED_RESULTS: &str = "1.2.840.113556.1.4.319";
    let page = element(SEQUENCE, &[number(INTEGER, entries), ber::text("")].concat());
    element(CONTROLS, &element(SEQUENCE, &[ber::text(PAGED_RESULTS), element(OCTET_STRING, &page)].concat()))
}

/// Reads the content of a message: the number of its request, and the response.
pub(super) fn response(message: &[u8]) -> Option<(u32, LdapResponse)> {
    let mut reader = BerReader(message);
    let id = reader.number(INTEGER)?;
    let response = match reader.any()? {
        (ENTRY, content) => LdapResponse::Entry(entry(BerReader(content))?),
        (REFERENCE, _) => LdapResponse::Reference,
        (BIND_DONE | SEARCH_DONE | EXTENDED_DONE, content) => LdapResponse::Done(result(BerReader(content))?),
        _ => return None,
    };
    Some((id, response))
}

fn result(mut reader: BerReader<'_>) -> Option<LdapResult> {
    let code = reader.number(ENUMERATED)?;
    let _matched_dn = reader.content(OCTET_STRING)?;
    let message = String::from_utf8_lossy(reader.content(OCTET_STRING)?);
    Some(LdapResult { code, message: message.chars().filter(|c| !c.is_control()).take(MESSAGE_CHARS).collect() })
}

fn entry(mut reader: BerReader<'_>) -> Option<LdapEntry> {
    /// Further values of an attribute are dropped: names and addresses have few.
    const MAX_VALUES: usize = 8;
    let dn = std::str::from_utf8(reader.content(OCTET_STRING)?).ok()?.to_owned();
    let mut attributes = BerReader(reader.content(SEQUENCE)?);
    let mut values = Vec::new();
    while !attributes.is_at_end() {
        let mut attribute = BerReader(attributes.content(SEQUENCE)?);
        let name: Arc<str> = std::str::from_utf8(attribute.content(OCTET_STRING)?).ok()?.into();
        let mut set = BerReader(attribute.content(SET)?);
        let most = values.len() + MAX_VALUES;
        while !set.is_at_end() && values.len() < most {
            values.push((name.clone(), set.content(OCTET_STRING)?.to_vec()));
        }
    }
    Some(LdapEntry { dn, values })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mangled;

    /// With the lengths of four bytes that Active Directory writes.
    const AN_ENTRY: &[u8] =
        b"\x02\x01\x02\x64\x84\0\0\0\x18\x04\x04cn=a\x30\x10\x30\x0e\x04\x04Mail\x31\x06\x04\x01x\x04\x01y";
    const A_REFUSAL: &[u8] = b"\x02\x01\x01\x61\x0a\x0a\x01\x31\x04\0\x04\x03no\0";

    #[test]
    fn a_bind_has_the_bytes_of_the_standard() {
        assert_eq!(*envelope(1, &bind("a", "b")), b"\x30\x0e\x02\x01\x01\x60\x09\x02\x01\x03\x04\x01a\x80\x01b");
    }

    #[test]
    fn responses_are_read() {
        let Some((2, LdapResponse::Entry(entry))) = response(AN_ENTRY) else { panic!("it is an entry") };
        assert_eq!(entry.dn, "cn=a");
        assert_eq!(entry.texts("mail").collect::<Vec<_>>(), ["x", "y"]);
        let refused = LdapResult { code: codes::INVALID_CREDENTIALS, message: "no".to_owned() };
        assert_eq!(response(A_REFUSAL), Some((1, LdapResponse::Done(refused))));
    }

    #[test]
    fn a_mangled_answer_does_no_harm_and_a_cut_one_is_refused() {
        mangled::each(&[AN_ENTRY.to_vec(), A_REFUSAL.to_vec()], |bytes| response(bytes).is_some());
        assert!((0..AN_ENTRY.len()).all(|end| response(&AN_ENTRY[..end]).is_none()));
    }
}
