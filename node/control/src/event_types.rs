//! The types of events that an app's backend gets, and the patterns that select them.

use security::data::nearest::did_you_mean;

/// The types of events in conversations.
const KINDS: [&str; 23] = [
    "message.sent",
    "message.edited",
    "message.recalled",
    "message.expired",
    "message.reacted",
    "message.pinned",
    "message.unpinned",
    "group.created",
    "group.findable_changed",
    "group.changed",
    "group.dissolved",
    "member.joined",
    "member.left",
    "member.kicked",
    "member.banned",
    "member.unbanned",
    "member.muted",
    "member.unmuted",
    "member.role_changed",
    "member.nickname_changed",
    "poll.closed",
    "call.answered",
    "call.ended",
];

/// The types of events about accounts.
pub const ACCOUNT_KINDS: [&str; 11] = [
    "device.logged_out",
    "device.allowed",
    "user.password_changed",
    "user.deactivated",
    "user.activated",
    "user.deletion_requested",
    "user.deletion_cancelled",
    "user.erased",
    "user.factor_changed",
    "user.factor_reset",
    "user.created",
];

/// A pattern is a type, or its beginning with `*`.
pub fn pattern_matches(name: &str, kind: &str) -> bool {
    match name.strip_suffix('*') {
        Some(beginning) => kind.starts_with(beginning),
        None => name == kind,
    }
}

/// Explains a pattern that matches no type.
pub fn check_pattern(name: &str) -> Result<(), String> {
    let kinds = [KINDS.as_slice(), &ACCOUNT_KINDS].concat();
    if kinds.iter().any(|kind| pattern_matches(name, kind)) {
        return Ok(());
    }
    let patterns: Vec<String> =
        kinds.iter().filter_map(|kind| Some(format!("{}.*", kind.split_once('.')?.0))).collect();
    let known: Vec<&str> = kinds.iter().copied().chain(patterns.iter().map(String::as_str)).collect();
    let question = did_you_mean(name, &known);
    Err(format!(
        "unknown type {name:?}; valid types are {}, and patterns such as message.*{question}",
        kinds.join(", ")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_misspelt_type_is_named() {
        for name in KINDS.into_iter().chain(ACCOUNT_KINDS).chain(["message.*", "user.*"]) {
            assert_eq!(check_pattern(name), Ok(()));
            let refusal = check_pattern(&name.replace('.', "_")).unwrap_err();
            assert!(refusal.ends_with(&format!("did you mean `{name}`?")), "{refusal}");
        }
    }
}
