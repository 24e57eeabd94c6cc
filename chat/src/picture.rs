//! Uploaded pictures of users and groups. Each is one sealed record, and the `avatar` of its owner is a reference that
//! changes with it. ADR 147.

use crate::limits;
use crate::sealed::{SealedText, sealed_len};

/// The name of the profile's text, and of the group's attribute, that has the reference.
pub const AVATAR: &str = "avatar";

const SCHEME: &str = "campanile-picture:";
const DIGITS: usize = 16;

const _: () = assert!(sealed_len(limits::PICTURE_URL_BYTES, 1) + 1024 <= limits::ENTRY_BYTES);

/// A hash of the sealed bytes says nothing about the picture, so the reference itself is not sealed.
pub(crate) fn reference(picture: &SealedText) -> String {
    format!("{SCHEME}{}", &blake3::hash(picture.as_str().as_bytes()).to_hex()[..DIGITS])
}

/// No sealed text has this form.
pub fn is_reference(avatar: &str) -> bool {
    avatar.strip_prefix(SCHEME).is_some_and(|hash| hash.len() == DIGITS && hash.bytes().all(|c| c.is_ascii_hexdigit()))
}

pub(crate) fn fits(picture: &SealedText) -> bool {
    (1..=sealed_len(limits::PICTURE_URL_BYTES, 1)).contains(&picture.len())
}
