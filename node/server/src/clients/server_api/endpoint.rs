//! The endpoints as their descriptions have them: the scope that each requires, and its query parameters.

use std::collections::HashMap;
use std::sync::Arc;

use actix_web::HttpRequest;
use chat::app::Scope;
use chat::errors::ErrorCode;
use serde_json::Value;

use super::problem::ApiProblem;
use super::unknown_fields::{BodyShape, for_header};
use super::{ROOT, events};

/// What a request to an endpoint needs.
pub(crate) struct Endpoint {
    /// `None` means that any key may call it.
    pub(crate) scope: Option<Scope>,
    /// The names of its query parameters.
    parameters: Vec<String>,
    body: BodyShape,
    /// The response only confirms a change. Every other one is recorded as a read.
    pub(super) only_confirms: bool,
}

/// All endpoints by path and method.
pub(crate) struct Endpoints(HashMap<String, HashMap<String, Endpoint>>);

impl Endpoints {
    /// Reads an OpenAPI description.
    pub(super) fn new(document: &Value) -> Self {
        let schemas = Arc::new(document["components"]["schemas"].clone());
        let methods = |methods: &Value| {
            let methods = methods.as_object().into_iter().flatten();
            methods.map(|(method, operation)| (method.to_uppercase(), Endpoint::new(operation, &schemas))).collect()
        };
        let paths = document["paths"].as_object().into_iter().flatten();
        Self(paths.map(|(path, described)| (format!("{ROOT}{path}"), methods(described))).collect())
    }

    /// The endpoint that serves the request. `None` if the path or the method has none: the response will say so. A path
    /// without a description is refused, as its scope is unknown.
    pub(super) fn of(&self, request: &HttpRequest) -> Result<Option<&Endpoint>, ApiProblem> {
        let Some(path) = request.match_pattern() else { return Ok(None) };
        let methods = self.0.get(&path);
        let methods = methods.ok_or_else(|| missing_scope("for this request"))?;
        Ok(methods.get(request.method().as_str()))
    }

    /// Says what is wrong with a request that no endpoint serves, with the right address if there is one.
    pub(super) fn explain_missing(&self, method: &str, path: &str) -> ApiProblem {
        let explained = |message: String| ApiProblem::new(ErrorCode::NoSuchResource, message);
        let segments: Vec<&str> = path.split('/').filter(|segment| !segment.is_empty()).collect();
        let right = format!("/{}", segments.join("/"));
        for right in [right.clone(), format!("{ROOT}{right}")] {
            match self.methods(&right) {
                Some(_) if right != path => return explained(format!("there is nothing at {path}: try {right}")),
                Some(methods) => {
                    let mut methods: Vec<&str> = methods.keys().map(String::as_str).collect();
                    methods.sort_unstable();
                    return explained(format!("{path} does not support {method}, only {}", methods.join(", ")));
                }
                None => {}
            }
        }
        ErrorCode::NoSuchResource.into()
    }

    /// The methods of a path with values in the place of its parameters.
    fn methods(&self, path: &str) -> Option<&HashMap<String, Endpoint>> {
        let is_same = |(described, given): (&str, &str)| described == given || described.starts_with('{');
        let is_path = |described: &str| {
            described.split('/').count() == path.split('/').count()
                && described.split('/').zip(path.split('/')).all(is_same)
        };
        // `/users/import` also looks like `/users/{user}`.
        let found = self.0.iter().filter(|(described, _)| is_path(described));
        found.min_by_key(|(described, _)| described.matches('{').count()).map(|(_, methods)| methods)
    }

    /// Every endpoint as `GET /v1/app`.
    #[cfg(test)]
    pub(crate) fn named(&self) -> impl Iterator<Item = (String, &Endpoint)> {
        self.0.iter().flat_map(|(path, methods)| {
            methods.iter().map(move |(method, endpoint)| (format!("{method} {path}"), endpoint))
        })
    }
}

fn missing_scope(scope: &str) -> ApiProblem {
    ApiProblem::new(ErrorCode::MissingScope, format!("the API key lacks the scope {scope}"))
}

impl Endpoint {
    fn new(operation: &Value, schemas: &Arc<Value>) -> Self {
        let scope = operation["security"][0]["api_key"].get(0).cloned();
        let scope = scope.map(|scope| serde_json::from_value(scope).expect("descriptions name existing scopes"));
        let parameters = operation["parameters"].as_array().into_iter().flatten();
        let in_query = parameters.filter(|parameter| parameter["in"] == "query");
        let parameters = in_query.filter_map(|parameter| parameter["name"].as_str().map(str::to_owned)).collect();
        let response = operation["responses"]["200"]["content"]["application/json"]["schema"]["$ref"].as_str();
        let only_confirms = matches!(response, Some("#/components/schemas/Done" | "#/components/schemas/Sent"));
        let body = operation["requestBody"]["content"]["application/json"].get("schema");
        // A request without a body has no fields.
        let schema = body.cloned().unwrap_or_else(|| serde_json::json!({ "properties": {} }));
        let body = BodyShape { schema, schemas: schemas.clone() };
        Self { scope, parameters, body, only_confirms }
    }

    /// Returns the fields of the body that the endpoint does not have.
    pub(super) fn unknown_fields(&self, body: &[u8]) -> Option<String> {
        if body.is_empty() { None } else { self.body.unknown_fields(body) }
    }

    pub(super) fn check_scope(&self, scopes: &[Scope]) -> Result<(), ApiProblem> {
        match self.scope {
            Some(scope) if !scopes.contains(&scope) => Err(missing_scope(scope.name())),
            _ => Ok(()),
        }
    }

    /// Returns the parameters of the request that the endpoint does not have. Those of other services' pages are an
    /// error: the caller would read the first page again and again, or miss events.
    pub(super) fn unknown_parameters(&self, request: &HttpRequest) -> Result<Option<String>, ApiProblem> {
        let names = form_urlencoded::parse(request.query_string().as_bytes()).map(|(name, _)| name.into_owned());
        let unknown: Vec<String> = names.filter(|name| !self.parameters.contains(name)).collect();
        if let Some(name) = unknown.iter().find(|name| matches!(name.as_str(), "cursor" | "offset" | "page")) {
            let advice = match self.parameters.iter().any(|known| known == "after") {
                true if request.path().ends_with(events::PATH) => "pass the answer's `cursor` as `after`",
                true => "pass the last entry of the page before as `after`",
                false => "this answer has no pages",
            };
            let message = format!("{name}: there is no such parameter; {advice}");
            return Err(ApiProblem::new(ErrorCode::InvalidField, message));
        }
        Ok(for_header(&unknown))
    }
}

#[cfg(test)]
mod tests {
    use super::super::described_endpoints;

    #[test]
    fn an_address_that_is_nearly_right_is_corrected() {
        let endpoints = described_endpoints();
        let explained = |method: &str, path: &str| endpoints.explain_missing(method, path).to_string();
        for (path, right) in [
            ("/v1/users/", "/v1/users"),
            ("//v1//messages", "/v1/messages"),
            ("/users/alice/profile", "/v1/users/alice/profile"),
        ] {
            assert!(explained("GET", path).ends_with(&format!("there is nothing at {path}: try {right}")), "{path}");
        }
        assert!(explained("PUT", "/v1/users/import").ends_with("does not support PUT, only POST"));
        assert!(explained("GET", "/v2/users").contains("no such resource"));
    }
}
