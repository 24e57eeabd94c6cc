//! Two table tests over `rows.txt`: what each role can reach, and what the audit log shows of each change.

mod reach;
mod records;
mod team;

use std::collections::BTreeSet;

use node_control::endpoints::ENDPOINTS;
use serde_json::Value;

const ROWS: &str = include_str!("rows.txt");

/// A request of the table. Its texts may have `$NAME`.
#[derive(Debug, Clone, Copy)]
struct Row {
    actor: &'static str,
    method: &'static str,
    path: &'static str,
    body: &'static str,
    user: Option<&'static str>,
    old: &'static str,
    new: &'static str,
    capture: Option<(&'static str, &'static str)>,
}

fn rows() -> Vec<Row> {
    let row = |line: &'static str| {
        let columns: Vec<&str> = line.split(" | ").collect();
        let (actor, request) = columns[0].split_once(' ').unwrap_or_default();
        let words: Vec<&str> = request.trim_start().splitn(3, ' ').collect();
        Row {
            actor,
            method: words[0],
            path: words[1],
            body: words.get(2).unwrap_or(&""),
            user: Some(columns[1]).filter(|user| *user != "-"),
            old: columns[2],
            new: columns[3],
            capture: columns.get(4).and_then(|capture| capture.split_once('=')),
        }
    };
    ROWS.lines().filter(|line| !line.is_empty() && !line.starts_with(['#', '-'])).map(row).collect()
}

fn fits(route: &str, request: &str) -> bool {
    let [route, request] = [route, request].map(|text| text.split('/').collect::<Vec<_>>());
    route.len() == request.len() && route.iter().zip(request).all(|(one, other)| *one == other || one.starts_with('{'))
}

#[test]
fn every_changing_route_has_a_row() {
    let described: Value = serde_json::from_str(include_str!("../../../../../docs/openapi.json")).unwrap();
    let of_backends = described["paths"].as_object().unwrap().iter().flat_map(|(path, methods)| {
        methods.as_object().unwrap().keys().map(move |method| format!("{} /v1{path}", method.to_uppercase()))
    });
    let of_staff = ENDPOINTS.iter().map(|endpoint| format!("{} {}", endpoint.method, endpoint.path));
    let requests: Vec<String> = rows().iter().map(|row| format!("{} {}", row.method, row.path)).collect();
    let has_row = |route: &str| requests.iter().any(|request| fits(route, request));
    let others = of_backends.chain(of_staff).filter(|route| !route.starts_with("GET") && !has_row(route));
    let marked = ROWS.lines().filter_map(|line| line.strip_prefix("- ")).flat_map(|line| line.split(", "));
    let (others, marked): (BTreeSet<String>, BTreeSet<String>) =
        (others.collect(), marked.map(str::to_owned).collect());
    assert_eq!(others.symmetric_difference(&marked).collect::<Vec<_>>(), [""; 0]);
}
