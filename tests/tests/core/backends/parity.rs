//! A backend can do what a client can.

use std::collections::BTreeSet;

use chat::wire::Request;
use serde_json::Value;

#[test]
fn every_client_request_has_a_route_or_a_reason() {
    let api: Value = serde_json::from_str(include_str!("../../../../docs/openapi.json")).unwrap();
    let mut listed = Vec::new();
    for (requests, route) in include_str!("client_requests.txt").lines().filter_map(|row| row.split_once(" | ")) {
        listed.extend(requests.split_whitespace());
        let (method, path) = route.split_once(' ').unwrap();
        assert!(method == "none:" || api["paths"][path][method.to_lowercase()].is_object(), "there is no {route}");
    }
    listed.sort_unstable();
    let all: BTreeSet<&str> = Request::TYPES.iter().map(|(name, _)| *name).collect();
    assert_eq!(listed, Vec::from_iter(all), "decide in client_requests.txt");
}
