//! Generates the tables of requests in the pages of the admin API. The text around them is written by hand.

use std::fs;

use node_control::endpoints::{Access, ENDPOINTS, Endpoint};

use crate::golden::{is_page, page_path};

const PAGES: [&str; 4] = ["admin-api.md", "admin-api-apps.md", "admin-api-security.md", "admin-api-privacy.md"];

fn row(Endpoint { method, path, access, audit, sentence, .. }: &Endpoint) -> String {
    let (sentence, command) = sentence.trim().split_once(". Command: ").unwrap_or((sentence.trim(), ""));
    let roles: Vec<&str> = access.roles().unwrap().iter().map(|role| role.name()).collect();
    let roles = match roles.as_slice() {
        [] => "root only".to_owned(),
        ["operator", "security", "privacy", "auditor", "app_admin"] => "all".to_owned(),
        ["operator", "security", "privacy", "auditor"] => "all but app_admin".to_owned(),
        _ => roles.join(", "),
    };
    let name = audit.record().map_or(String::new(), |(name, _)| format!("`{name}`"));
    format!("| `{method} {path}` | {sentence} | {command} | {roles} | {name} |\n")
}

#[test]
fn generated_pages_of_the_admin_api_have_each_request_with_its_roles() {
    let mut unlisted: Vec<&Endpoint> = ENDPOINTS.iter().filter(|endpoint| endpoint.access != Access::Open).collect();
    for name in PAGES {
        let written = fs::read_to_string(page_path(name)).unwrap();
        let mut page = String::new();
        let mut section = "";
        for line in written.lines().filter(|line| !(line.starts_with("| `") && line.contains(" /v1/"))) {
            section = line.strip_prefix("## ").unwrap_or(section);
            page.extend([line, "\n"]);
            if line.starts_with("|---") {
                page.extend(unlisted.extract_if(.., |endpoint| endpoint.section == section).map(row));
            }
        }
        is_page(name, &page);
    }
    assert!(unlisted.is_empty(), "docs/reference/admin-api*.md lack the headings of {unlisted:#?}");
}
