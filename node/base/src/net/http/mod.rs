//! Functions that the listeners for clients and for operators share.

mod bounds;
mod crowd;
mod forwarded;
mod hsts;
mod range;

use actix_web::dev::Payload;
use actix_web::http::Uri;
use actix_web::http::header::{AUTHORIZATION, HeaderMap, HeaderName};
use actix_web::{HttpRequest, Route, guard, web};
use bytes::Bytes;
use chat::ids::UserId;
use futures_util::stream;
use serde::Deserialize;

pub use bounds::limit_requests;
pub use crowd::{AddressLimits, AddressSlot, SlotExemption};
pub use forwarded::{ConflictingHeaders, client_address, names_client};
pub use hsts::{Hsts, add_hsts};
pub use range::{RequestedRange, requested_range};

/// Sent with every 401 response (RFC 9110 §11.6.1), because some programs fail without it.
pub const CHALLENGE: (HeaderName, &str) = (actix_web::http::header::WWW_AUTHENTICATE, "Bearer");

/// The token of `Authorization: Bearer TOKEN`. The case of the scheme does not matter.
pub fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(AUTHORIZATION)?.to_str().ok()?.trim().split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

/// Converts names that are written `:.` or `:..` in a path, so that the router reads them as `.` and `..`. Programs
/// remove the segments `.` and `..` themselves before they send a request, even if these are escaped. `None` if the
/// path has no such name.
pub fn escape_dot_names(path: &str) -> Option<String> {
    let segment = |segment: &str| match segment {
        ":." => "%2E".to_owned(),
        ":.." => "%2E%2E".to_owned(),
        other => other.to_owned(),
    };
    path.contains("/:.").then(|| path.split('/').map(segment).collect::<Vec<_>>().join("/"))
}

/// Reads such names in the path of a request.
pub fn read_dot_names(uri: &mut Uri) {
    let Some(path) = escape_dot_names(uri.path()) else { return };
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    if let Ok(renamed) = format!("{path}{query}").parse() {
        *uri = renamed;
    }
}

/// The user in a request's path. `match_info().get` would return it as it was written, such as `al%2Bice`.
pub fn user_in_path(request: &HttpRequest) -> Option<UserId> {
    #[derive(Deserialize)]
    struct OfUser {
        user: UserId,
    }
    request.match_info().load::<OfUser>().ok().map(|of| of.user)
}

/// Makes a body that has been read available to the next handler.
pub fn replayed(body: Bytes) -> Payload {
    Payload::Stream { payload: Box::pin(stream::once(async move { Ok(body) })) }
}

/// A route for requests that only read.
pub fn get_or_head() -> Route {
    web::route().guard(guard::Any(guard::Get()).or(guard::Head()))
}

#[cfg(test)]
mod tests {
    use actix_web::http::header::HeaderValue;

    use super::*;

    #[test]
    fn an_id_that_is_called_like_a_step_of_a_path_has_another_name_there() {
        assert_eq!(escape_dot_names("/v1/users/:../devices").as_deref(), Some("/v1/users/%2E%2E/devices"));
        assert_eq!(escape_dot_names("/v1/users/:.").as_deref(), Some("/v1/users/%2E"));
        assert_eq!((escape_dot_names("/v1/users/alice"), escape_dot_names("/v1/users/..")), (None, None));
    }

    #[test]
    fn a_token_is_read_as_programs_write_it() {
        let given = |text: &'static str| {
            let headers = [(AUTHORIZATION, HeaderValue::from_static(text))].into_iter().collect();
            bearer(&headers).map(str::to_owned)
        };
        for text in ["Bearer abc", "bearer abc", "BEARER  abc "] {
            assert_eq!(given(text).as_deref(), Some("abc"), "{text}");
        }
        assert_eq!((given("Basic abc"), given("abc"), bearer(&HeaderMap::new())), (None, None, None));
    }
}
