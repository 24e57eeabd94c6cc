//! Properties of filters and patches, for every text that a client can send.

use super::ScimEdit;
use super::parser::{parse_filter, parse_patch_path};
use super::schema::{USER, read_resource};
use super::tests::alice;
use crate::mangled;

#[test]
fn mangled_filters_and_paths_are_refused_or_mean_the_same_in_brackets() {
    let examples = [
        r#"userName eq "alice@acme.example" and not (title pr or active eq false)"#,
        r#"emails[type eq "work" and value co "\u00e4\""].value ew "example""#,
        r#"urn:ietf:params:scim:schemas:extension:enterprise:2.0:User:manager.value ge 17"#,
        r#"meta.lastModified gt "2026-01-01T00:00:00Z""#,
        r#"members[value eq "alice"]"#,
    ];
    let person = alice();
    mangled::each_text(&examples, |text| {
        if let Ok(path) = parse_patch_path(text) {
            assert!(!path.attribute.is_empty(), "{text:?}");
        }
        let Ok(filter) = parse_filter(text) else { return parse_patch_path(text).is_ok() };
        // The brackets can exceed the limits of length and depth.
        if let Ok(negated) = parse_filter(&format!("not ({text})")) {
            assert_ne!(negated.matches(&person), filter.matches(&person), "{text:?}");
        }
        true
    });
}

#[test]
fn mangled_patches_are_refused_or_leave_a_valid_person() {
    let examples = [
        r#"{"Operations":[{"op":"Add","path":"emails[type eq \"other\"].value","value":"b@acme.example"}]}"#,
        r#"{"Operations":[{"op":"replace","value":{"active":"False","name.givenName":7,"emails":[{"primary":true}]}}]}"#,
        r#"{"Operations":[{"op":"remove","path":"emails[value pr]"},{"op":"add","path":"emails","value":"x"}]}"#,
    ];
    mangled::each_text(&examples, |text| {
        let Ok(after) = ScimEdit::patch(text.as_bytes()).and_then(|edit| edit.apply(USER, alice())) else {
            return false;
        };
        assert_eq!(read_resource(USER, &after), Ok(after), "{text:?}");
        true
    });
}
