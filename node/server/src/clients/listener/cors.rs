//! Lets pages of other origins send the requests that need no session, if the origin is registered for an app or
//! is that of an installed app. The server API is for backends. Its keys must not be in a page, so no page may
//! send one.

use std::sync::Arc;

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::Method;
use actix_web::http::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN,
    ACCESS_CONTROL_EXPOSE_HEADERS, ACCESS_CONTROL_MAX_AGE, ACCESS_CONTROL_REQUEST_METHOD, HOST, HeaderValue, ORIGIN,
    VARY,
};
use actix_web::middleware::Next;
use actix_web::{Error, HttpResponse, web};

use super::polling;
use crate::clients::page::ChatPage;
use crate::clients::services::Services;
use chat::app_client::is_web_view_origin;
use chat::wire::FILES_PATH;

/// Time that a browser may keep a preflight response, in seconds.
const MAX_AGE_S: u32 = 600;

/// Methods and headers for requests to the addresses of files. They include the token of a user, which is not a
/// backend's key.
const FILE_METHODS_AND_HEADERS: (&str, &str) = (
    "GET, HEAD, POST, PATCH, DELETE, OPTIONS",
    "authorization, content-type, range, if-range, if-none-match, x-http-method-override, x-requested-with, tus-resumable, \
     upload-length, upload-offset, upload-metadata, upload-checksum",
);
/// Headers of those responses that pages may read.
const EXPOSED_HEADERS: &str = "location, content-length, content-range, accept-ranges, content-disposition, etag, retry-after, tus-resumable, \
                    tus-version, tus-extension, tus-checksum-algorithm, upload-offset, upload-length, upload-expires";

/// The origins whose pages may send requests.
pub(crate) struct Origins {
    pub(crate) page: ChatPage,
    pub(crate) services: Arc<Services>,
}

impl Origins {
    fn allows(&self, origin: &HeaderValue, host: Option<&HeaderValue>) -> bool {
        let host = host.and_then(|host| host.to_str().ok());
        let is_known = |origin| {
            is_web_view_origin(origin)
                || self.page.is_allowed_origin(origin)
                || self.page.is_page_of_host(origin, host)
                || self.services.has_origin(origin)
        };
        origin.to_str().is_ok_and(is_known)
    }
}

pub(crate) async fn add_cors_headers(
    origins: web::Data<Origins>,
    request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let host = request.headers().get(HOST);
    let origin = request.headers().get(ORIGIN).filter(|origin| origins.allows(origin, host)).cloned();
    let is_preflight =
        request.method() == Method::OPTIONS && request.headers().contains_key(ACCESS_CONTROL_REQUEST_METHOD);
    let is_file = request.path().starts_with(FILES_PATH);
    let mut response = match &origin {
        Some(_) if is_preflight => {
            let mut allowed = HttpResponse::NoContent();
            let (methods, headers) = if is_file {
                FILE_METHODS_AND_HEADERS
            } else if polling::is_polling_path(request.path()) {
                polling::METHODS_AND_HEADERS
            } else {
                ("GET, HEAD, POST", "content-type")
            };
            allowed.insert_header((ACCESS_CONTROL_ALLOW_METHODS, methods));
            allowed.insert_header((ACCESS_CONTROL_ALLOW_HEADERS, headers));
            allowed.insert_header((ACCESS_CONTROL_MAX_AGE, MAX_AGE_S));
            request.into_response(allowed.finish())
        }
        _ => next.call(request).await?.map_into_boxed_body(),
    };
    if let Some(origin) = origin {
        response.headers_mut().insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        response.headers_mut().append(VARY, HeaderValue::from_static("Origin"));
        if is_file {
            response.headers_mut().insert(ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static(EXPOSED_HEADERS));
        }
    }
    Ok(response)
}
