use chat::ids::{GroupId, UserId};
use chat::limits;
use serde_json::{Value, json};

use super::groups::member_subjects;
use super::parser::parse_filter;
use super::query::{Listing, ScimQuery};
use super::schema::{Attribute, ENTERPRISE_SCHEMA, GROUP, Resource, USER};
use super::users::to_person;
use super::{ScimEdit, ScimError};

fn object(value: &Value) -> Resource {
    value.as_object().unwrap().clone()
}

pub(super) fn alice() -> Resource {
    object(&json!({
        "id": "alice",
        "userName": "Alice@acme.example",
        "externalId": "A1",
        "active": true,
        "name": { "givenName": "Alice", "familyName": "Lee" },
        "emails": [{ "value": "a@home.example", "type": "home" }, { "value": "a@acme.example", "type": "work" }],
        ENTERPRISE_SCHEMA: { "department": "Sales" },
        "meta": { "lastModified": "2026-03-01T10:00:00Z" },
    }))
}

fn patched(attributes: &[Attribute], before: Resource, operations: &Value) -> Result<Value, ScimError> {
    let body = json!({ "Operations": operations }).to_string();
    ScimEdit::patch(body.as_bytes())?.apply(attributes, before).map(Value::Object)
}

#[test]
fn filters_match_as_the_rfc_says() {
    let department = format!("{ENTERPRISE_SCHEMA}:department eq \"sales\"");
    for (filter, matches) in [
        (r#"USERNAME Eq "alice@ACME.example""#, true),
        (r#"externalId eq "a1""#, false),
        (r#"urn:ietf:params:scim:schemas:core:2.0:User:name.familyName sw "L""#, true),
        (department.as_str(), true),
        (r#"emails co "home""#, true),
        (r#"emails[type eq "work" and value co "home"]"#, false),
        (r#"emails[type eq "work"].value eq "a@acme.example""#, true),
        (r#"id eq "alice" or title pr and active eq false"#, true),
        (r#"(id eq "alice" or title pr) and active eq false"#, false),
        (r#"not(title pr) and title eq null and title ne "a \" ) b""#, true),
        (r#"meta.lastModified gt "2026-03-01T10:30:00+01:00""#, true),
    ] {
        assert_eq!(parse_filter(filter).unwrap().matches(&alice()), matches, "{filter}");
    }
    let deep = format!("{}id pr{}", "(".repeat(100), ")".repeat(100));
    for wrong in ["", "id", "id eq", "id eq alice", "id is \"a\"", "(id pr", "id pr id", "not id pr", deep.as_str()] {
        assert_eq!(parse_filter(wrong).unwrap_err().kind, Some("invalidFilter"), "{wrong}");
    }
}

#[test]
fn a_person_is_patched_as_entra_id_and_okta_do_it() {
    let operations = json!([
        { "op": "Replace", "path": "active", "value": "False" },
        { "op": "Replace", "path": "emails[type eq \"work\"].value", "value": "lee@acme.example" },
        { "op": "Add", "path": "phoneNumbers[type eq \"mobile\"].value", "value": "123" },
        { "op": "Add", "path": format!("{ENTERPRISE_SCHEMA}:manager"), "value": "bob" },
        { "op": "replace", "value": { "id": "x", "password": "y", "name.familyName": "Ng", "NickName": "Al" } },
        { "op": "Remove", "path": "emails[type eq \"home\"]" },
        { "op": "Remove", "path": format!("{ENTERPRISE_SCHEMA}:department") },
        { "op": "Add", "path": "urn:acme:extension:2.0:User:shoeSize", "value": 38 },
    ]);
    let after = patched(USER, alice(), &operations).unwrap();
    let expected = json!({
        "userName": "Alice@acme.example",
        "externalId": "A1",
        "active": false,
        "nickName": "Al",
        "name": { "givenName": "Alice", "familyName": "Ng" },
        "emails": [{ "value": "lee@acme.example", "type": "work" }],
        "phoneNumbers": [{ "value": "123", "type": "mobile" }],
        ENTERPRISE_SCHEMA: { "manager": { "value": "bob" } },
    });
    assert_eq!(after, expected);
    let person = to_person(object(&after), true);
    assert_eq!((person.name.as_deref(), person.is_enabled), (Some("Alice Ng"), false));
    assert_eq!(person.mail_address.as_deref(), Some("lee@acme.example"));
}

#[test]
fn only_the_named_members_are_removed() {
    let after = |operation: Value| {
        let group = object(&json!({ "displayName": "Sales", "members": [{ "value": "a" }, { "value": "b" }] }));
        patched(GROUP, group, &json!([operation])).unwrap()["members"].clone()
    };
    let only_b = json!([{ "value": "b" }]);
    assert_eq!(after(json!({ "op": "Remove", "path": "members", "value": [{ "$ref": null, "value": "a" }] })), only_b);
    assert_eq!(after(json!({ "op": "remove", "path": "members[value eq \"a\"]" })), only_b);
    assert_eq!(after(json!({ "op": "remove", "path": "members", "value": [] })).as_array().unwrap().len(), 2);
    assert_eq!(after(json!({ "op": "remove", "path": "members" })), Value::Null);
}

#[test]
fn wrong_operations_have_the_keywords_of_the_rfc() {
    for (operation, kind) in [
        (json!({ "op": "move", "path": "title" }), "invalidSyntax"),
        (json!({ "op": "remove" }), "noTarget"),
        (json!({ "op": "remove", "path": "userName" }), "mutability"),
        (json!({ "op": "add", "path": "emails[", "value": "x" }), "invalidPath"),
        (json!({ "op": "replace", "path": "emails[type co \"x\"].value", "value": "x" }), "noTarget"),
        (json!({ "op": "replace", "path": "active", "value": "perhaps" }), "invalidValue"),
    ] {
        assert_eq!(patched(USER, alice(), &json!([operation])).unwrap_err().kind, Some(kind), "{operation}");
    }
}

#[test]
fn a_list_has_one_page_with_the_wanted_attributes() {
    let query =
        ScimQuery::from_url("startIndex=2&count=1&attributes=name.givenName,emails&excludedAttributes=id,emails");
    let query = query.unwrap();
    let mut listing = Listing::new(&query);
    for _ in 0..3 {
        if listing.count_match() {
            listing.add(alice());
        }
    }
    let response = listing.into_response();
    assert_eq!((&response["totalResults"], &response["startIndex"]), (&json!(3), &json!(2)));
    assert_eq!(response["Resources"], json!([{ "id": "alice", "name": { "givenName": "Alice" } }]));
}

fn values(stem: &str, count: usize) -> Value {
    (0..count).map(|number| json!({ "value": format!("{stem}{number}") })).collect()
}

#[test]
fn lists_and_work_are_bounded_while_a_patch_is_applied() {
    let add = |stem: &str, count: usize| json!({ "op": "add", "path": "emails", "value": values(stem, count) });
    let clear = json!({ "op": "remove", "path": "emails" });
    let conditions = ["type pr"; 150].join(" and ");
    let filtered = json!({ "op": "remove", "path": format!("emails[{conditions}]") });
    let copied = json!({ "op": "replace", "path": "emails.display", "value": "x".repeat(1_000) });
    let long = json!({ "op": "add", "path": "emails", "value": "x".repeat(500_000) });
    for (operations, kind) in [
        (json!([add("a", 1_500), add("b", 1_500), clear]), "invalidValue"),
        (json!([add("a", 1_000), filtered, filtered, clear]), "tooMany"),
        (json!([add("a", 1_000), copied, clear]), "tooMany"),
        (json!([long, filtered, clear]), "tooMany"),
    ] {
        assert_eq!(patched(USER, alice(), &operations).unwrap_err().kind, Some(kind));
    }
    assert!(patched(USER, alice(), &json!([add("a", 20), filtered, copied])).is_ok());
    let whole = object(&json!({ "userName": "a", "emails": values("a", limits::SCIM_LIST_VALUES + 1) }));
    assert_eq!(ScimEdit::Replace(whole).apply(USER, alice()).unwrap_err().kind, Some("invalidValue"));

    let group = object(&json!({ "displayName": "All", "members": values("m", limits::GROUP_MEMBERS) }));
    let copied = json!([{ "op": "replace", "path": "members.type", "value": "x".repeat(10_000) }]);
    assert_eq!(patched(GROUP, group, &copied).unwrap_err().kind, Some("tooMany"));
}

#[test]
fn a_page_of_large_groups_ends_early() {
    let query = ScimQuery::from_url("").unwrap();
    let mut listing = Listing::new(&query);
    while listing.count_match() {
        listing.add(object(&json!({ "members": vec![0; limits::SCIM_MEMBERS / 2] })));
    }
    assert_eq!(listing.into_response()["itemsPerPage"], 2);
}

#[test]
fn audit_records_name_every_member() {
    let users: Vec<UserId> = (1..=limits::ID_BYTES).map(|bytes| UserId::new("u".repeat(bytes)).unwrap()).collect();
    let subjects = member_subjects(GroupId(uuid::Uuid::nil()), &users);
    let directory_bytes = "directory= ".len() + limits::ID_BYTES;
    assert!(subjects.iter().all(|subject| directory_bytes + subject.len() <= limits::ACT_SUBJECT_BYTES));
    assert_eq!(subjects.concat().matches(" user=").count(), users.len());
}

#[test]
fn a_response_names_its_users_and_the_members_of_its_groups() {
    let list = json!({ "Resources": [
        { "schemas": [super::schema::USER_SCHEMA], "id": "ann" },
        { "schemas": [super::schema::GROUP_SCHEMA], "id": "sales", "members": [{ "value": "bob" }] },
    ] });
    assert_eq!(json!(super::people_in(&list)), json!(["ann", "bob"]));
}
