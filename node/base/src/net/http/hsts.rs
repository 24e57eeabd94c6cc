//! `Strict-Transport-Security` (RFC 6797) for the responses of a listener.

use std::time::Duration;

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::header::{HOST, HeaderValue, STRICT_TRANSPORT_SECURITY};
use actix_web::middleware::Next;
use actix_web::{Error, error::InternalError};

/// App data for [`add_hsts`].
#[derive(Clone)]
pub struct Hsts(HeaderValue);

impl Hsts {
    pub fn new(max_age: Duration) -> Self {
        Self(format!("max-age={}", max_age.as_secs()).try_into().expect("digits are valid in a header"))
    }
}

/// A developer's other servers on `localhost` have no TLS, and the header would apply to their ports too.
fn is_local(host: &str) -> bool {
    let name = host.split(':').next().unwrap_or_default().trim_end_matches('.');
    name.rsplit('.').next().is_some_and(|last| last.eq_ignore_ascii_case("localhost"))
}

/// Also adds it without TLS, for a proxy that terminates TLS. Browsers ignore it on a plain connection.
pub async fn add_hsts(
    request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let host = request.headers().get(HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
    let Some(Hsts(value)) = request.app_data::<Hsts>().filter(|_| !is_local(host)).cloned() else {
        return Ok(next.call(request).await?.map_into_boxed_body());
    };
    match next.call(request).await {
        Ok(mut response) => {
            response.headers_mut().insert(STRICT_TRANSPORT_SECURITY, value);
            Ok(response.map_into_boxed_body())
        }
        Err(error) => {
            let mut response = error.error_response();
            response.headers_mut().insert(STRICT_TRANSPORT_SECURITY, value);
            Err(InternalError::from_response(error, response).into())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_localhost_and_its_subdomains_are_local() {
        assert!(["localhost", "LocalHost:7411", "chat.localhost.:443"].into_iter().all(is_local));
        assert!(!["localhost.example.org", "chat.example.org:7411", ""].into_iter().any(is_local));
    }
}
