//! Checks that the pages of the admin API list each request once. Their descriptions are written by hand, and the last
//! two columns are generated: the roles, and the name in the admin log.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;

use crate::golden::{is_page, page_path};
use crate::operators::admin;

const PAGES: [&str; 4] = ["admin-api.md", "admin-api-apps.md", "admin-api-security.md", "admin-api-privacy.md"];

/// The generated end of each request's row.
fn rights() -> BTreeMap<String, String> {
    let routes = admin::all_routes().into_iter().map(|route| {
        let roles: Vec<&str> = route.roles.iter().map(|role| role.name()).collect();
        let roles = if roles.is_empty() { "root only".to_owned() } else { roles.join(", ") };
        let verb = admin::verb(&route.method, &route.path).map_or(String::new(), |verb| format!("`{verb}`"));
        (format!("{} {}", route.method, route.path), format!("| {roles} | {verb} |"))
    });
    routes.collect()
}

#[test]
fn each_request_of_the_admin_api_has_one_row_with_its_roles() {
    let mut unlisted = rights();
    for name in PAGES {
        let mut page = String::new();
        for line in fs::read_to_string(page_path(name)).unwrap().lines() {
            // The text before the first bar, the request, its description and its command.
            let written: Vec<&str> = line.split('|').take(4).collect();
            let request = written.get(1).map_or("", |cell| cell.trim().trim_matches('`'));
            if request.contains(" /v1/") {
                assert!(unlisted.contains_key(request), "{name}: {request} is no request, or is listed twice");
                writeln!(page, "{}{}", written.join("|"), unlisted.remove(request).unwrap()).unwrap();
            } else {
                writeln!(page, "{line}").unwrap();
            }
        }
        is_page(name, &page);
    }
    assert!(unlisted.is_empty(), "describe these in docs/reference/admin-api*.md: {unlisted:#?}");
}
