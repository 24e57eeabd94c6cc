//! Bodies and query parameters of requests. Errors name the field and what is wrong with it, in the words of the API and
//! never in those of a parser, and do not repeat values: these may be secrets.

use std::ops::Deref;

use actix_web::http::header::CONTENT_ENCODING;
use actix_web::{FromRequest, HttpRequest, dev::Payload, web};
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, IdError};
use chat::limits;
use chat::parse::{plain_error, recipients};
use futures_util::future::{LocalBoxFuture, Ready, ready};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Deserializer};

use super::problem::ApiProblem;

/// A body of JSON. Its `Content-Type` does not matter: many clients send none, or a wrong one.
pub(crate) struct JsonBody<T>(T, web::Bytes);

pub(super) const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

impl<T> JsonBody<T> {
    pub(super) fn into_inner(self) -> T {
        self.0
    }

    /// The body as it was sent.
    pub(super) fn json(&self) -> &[u8] {
        self.1.strip_prefix(BYTE_ORDER_MARK).unwrap_or(&self.1)
    }
}

impl<T> Deref for JsonBody<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T: DeserializeOwned + 'static> FromRequest for JsonBody<T> {
    type Error = ApiProblem;
    type Future = LocalBoxFuture<'static, Result<Self, ApiProblem>>;

    fn from_request(request: &HttpRequest, payload: &mut Payload) -> Self::Future {
        let encoding = request.headers().get(CONTENT_ENCODING).map(|value| value.as_bytes().to_vec());
        let body = web::Bytes::from_request(request, payload);
        Box::pin(async move {
            let encoding = encoding.map(|encoding| String::from_utf8_lossy(&encoding).trim().to_lowercase());
            let compressed = ["gzip", "x-gzip", "deflate", "br", "zstd", "compress"];
            if let Some(encoding) = encoding.filter(|encoding| compressed.contains(&encoding.as_str())) {
                return Err(invalid(format!("the body is compressed ({encoding}): send it uncompressed")));
            }
            let body =
                body.await.map_err(|_| invalid("the request body was incomplete or took too long".to_owned()))?;
            let value = parse_json(&body).map_err(invalid)?;
            Ok(Self(value, body))
        })
    }
}

/// The query parameters of a request.
pub(crate) struct Parameters<T>(T);

impl<T> Parameters<T> {
    pub(super) fn into_inner(self) -> T {
        self.0
    }
}

impl<T> Deref for Parameters<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T: DeserializeOwned> FromRequest for Parameters<T> {
    type Error = ApiProblem;
    type Future = Ready<Result<Self, ApiProblem>>;

    fn from_request(request: &HttpRequest, _: &mut Payload) -> Self::Future {
        ready(parse_query(request.query_string()).map(Parameters).map_err(invalid))
    }
}

/// A conversation id in a path or a query. The users of a pair may be in any order: callers put two ids together without
/// sorting them.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct ConversationParameter(pub(super) ConversationId);

impl TryFrom<String> for ConversationParameter {
    type Error = IdError;

    fn try_from(text: String) -> Result<Self, IdError> {
        match text.strip_prefix("p:").and_then(|pair| pair.split_once(':')) {
            Some((one, other)) => Ok(Self(ConversationId::private(one.parse()?, other.parse()?))),
            None => text.parse().map(Self).map_err(|_| IdError::Form {
                what: "conversation id",
                text: text.chars().take(limits::ID_BYTES).collect(),
                expected: "p:USER:USER or g:UUID",
            }),
        }
    }
}

fn invalid(message: String) -> ApiProblem {
    ApiProblem::new(ErrorCode::InvalidField, message)
}

/// `null` where a field may be left out.
pub(super) fn null_as_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    deserializer: D,
) -> Result<T, D::Error> {
    Option::deserialize(deserializer).map(Option::unwrap_or_default)
}

fn parse_json<T: DeserializeOwned>(body: &[u8]) -> Result<T, String> {
    let body = body.strip_prefix(BYTE_ORDER_MARK).unwrap_or(body);
    if body.trim_ascii().is_empty() {
        return Err("the body is empty: expected a JSON object".to_owned());
    }
    if matches!(body, [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [_, 0, ..] | [0, ..]) {
        return Err("the body is in UTF-16 or UTF-32: send UTF-8".to_owned());
    }
    if let Err(error) = std::str::from_utf8(body) {
        return Err(format!("the body is not UTF-8: see byte {}", error.valid_up_to() + 1));
    }
    let mut json = serde_json::Deserializer::from_slice(body);
    let value = serde_path_to_error::deserialize(&mut json).map_err(|error| {
        let path = error.path().to_string();
        let error = error.into_inner();
        // serde_json calls some values syntax errors that only have the wrong type.
        let is_json = error.is_data() || serde_json::from_slice::<IgnoredAny>(body).is_ok();
        if is_json { field_error(&path, &error.to_string()) } else { syntax_error(&error) }
    })?;
    json.end().map_err(|error| syntax_error(&error))?;
    // A request refuses unknown fields, but the body of a message ignores them.
    recipients::check_json(body).map_err(|problem| problem.to_string())?;
    Ok(value)
}

fn syntax_error(error: &serde_json::Error) -> String {
    let place = format!("line {}, column {}", error.line(), error.column());
    format!("the body is not valid JSON: {} ({place})", without_place(&error.to_string()))
}

fn parse_query<T: DeserializeOwned>(query: &str) -> Result<T, String> {
    let pairs = serde_urlencoded::Deserializer::new(form_urlencoded::parse(query.as_bytes()));
    serde_path_to_error::deserialize(pairs).map_err(|error| {
        let path = error.path().to_string();
        field_error(&path, &error.into_inner().to_string())
    })
}

/// Removes the parser's ` at line 1 column 43`.
fn without_place(message: &str) -> &str {
    message.rsplit_once(" at line ").map_or(message, |(message, _)| message)
}

/// The error of a part of the path.
pub(super) fn path_error(message: &str) -> String {
    format!("in the path: {}", plain_error(message.trim_start_matches("Path deserialize error: ")))
}

/// `users[57].user: expected a text, not a number`.
fn field_error(path: &str, message: &str) -> String {
    let message = plain_error(without_place(message));
    match path.trim_end_matches(".?").trim_matches('.') {
        "" | "?" => message,
        path => format!("{path}: {message}"),
    }
}

#[cfg(test)]
mod tests {
    use chat::wire::Body;

    use super::*;

    #[derive(Debug, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Example {
        users: Vec<Entry>,
        #[serde(default, deserialize_with = "null_as_default")]
        tags: Vec<String>,
        body: Option<Body>,
    }

    #[derive(Debug, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Entry {
        user: String,
    }

    #[derive(Debug, Deserialize)]
    struct Window {
        limit: Option<usize>,
    }

    fn error(body: &[u8]) -> String {
        parse_json::<Example>(body).unwrap_err()
    }

    #[test]
    fn a_mistake_is_named_with_its_field_and_without_its_value() {
        for (body, expected) in [
            (r#"{"users": [{"user": "a"}, {"user": 4711}]}"#, "users[1].user: expected a text, not a number"),
            (r#"{"users": [{}]}"#, "users[0]: `user` is missing"),
            (r#"{"users": "alice"}"#, "users: expected a list, not a text"),
            (r#"{"users": [], "body": "hello"}"#, "body: expected an object with a `kind`, not a text"),
            (r#"{"users": [}"#, "the body is not valid JSON: expected value (line 1, column 12)"),
            ("", "the body is empty: expected a JSON object"),
        ] {
            assert_eq!(error(body.as_bytes()), expected);
        }
        let unknown = error(br#"{"users": [{"user": "a", "name": "A"}]}"#);
        assert!(unknown.contains("there is no field `name`, only `user`"), "{unknown}");
        assert_eq!(parse_query::<Window>("limit=abc").unwrap_err(), "limit: expected a whole number");
        assert_eq!(parse_query::<Window>("limit=7").unwrap().limit, Some(7));
    }

    #[test]
    fn a_pair_is_the_same_in_both_orders() {
        let read = |text: &str| ConversationParameter::try_from(text.to_owned()).map(|read| read.0.to_string());
        assert_eq!(
            (read("p:system:bob"), read("p:zoe:system")),
            (Ok("p:bob:system".into()), Ok("p:system:zoe".into()))
        );
        let group = "g:01936f3e-7c00-7000-8000-00000000000a";
        assert_eq!(read(group).as_deref(), Ok(group));
        for wrong in ["p:bob", "bob", "g:team"] {
            let expected = format!("\"{wrong}\" is not a conversation id: p:USER:USER or g:UUID");
            assert_eq!(read(wrong).unwrap_err().to_string(), expected);
        }
        assert!(read("p::bob").is_err());
    }

    #[test]
    fn a_body_as_programs_send_it_is_read_or_its_encoding_is_named() {
        let whole = parse_json::<Example>(b"\xef\xbb\xbf{\"users\": [], \"tags\": null, \"body\": null}\r\n").unwrap();
        assert_eq!(parse_json::<Example>(br#"{"users": [{"user": "a"}]}"#).unwrap().users[0].user, "a");
        assert!(whole.users.is_empty() && whole.tags.is_empty() && whole.body.is_none());
        assert_eq!(error(b"{\"users\": [{\"user\": \"J\xfcrgen\"}]}"), "the body is not UTF-8: see byte 23");
        let utf16: Vec<u8> = "\u{feff}{}".encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(error(&utf16), "the body is in UTF-16 or UTF-32: send UTF-8");
    }

    #[test]
    fn a_mangled_body_or_query_is_read_or_gets_a_reason() {
        let json = r#"{"users":[],"tags":["é"],"body":{"kind":"text","text":"a"}}"#;
        let query = "tags=%C3%A9&users=1";
        crate::mangled::each_text(&[json, query], |text| {
            match parse_json::<Example>(text.as_bytes()) {
                Ok(_) => assert!(serde_json::from_str::<IgnoredAny>(text.trim_start_matches('\u{feff}')).is_ok()),
                Err(reason) => assert!(!reason.is_empty()),
            }
            assert!(!parse_query::<Example>(text).unwrap_err().is_empty());
            // No query can hold a list, so that example is always refused.
            parse_json::<Example>(text.as_bytes()).is_ok() || text == query
        });
    }
}
