//! Serves pages that are files of the program itself, and load nothing from other hosts.

use std::hash::{DefaultHasher, Hash, Hasher};

use actix_web::http::StatusCode;
use actix_web::http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, ETAG, HeaderName, IF_NONE_MATCH, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS,
};
use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder};

/// File names with the files' texts.
pub(crate) type Assets = &'static [(&'static str, &'static str)];

/// File names under `dir`, with the files' texts.
macro_rules! texts {
    ($dir:literal, $($name:literal),* $(,)?) => { &[$(($name, include_str!(concat!($dir, $name)))),*] };
}
pub(crate) use texts;

/// Files that all pages use.
pub(crate) const COMMON: Assets = texts!["", "loading.js"];

/// Changes with any file. Browsers use it to check their copies.
pub(crate) fn version(files: impl Hash) -> String {
    let mut hasher = DefaultHasher::new();
    files.hash(&mut hasher);
    format!("\"{:016x}\"", hasher.finish())
}

pub(crate) fn content_type(name: &str) -> &'static str {
    if name.ends_with(".css") { "text/css; charset=utf-8" } else { "text/javascript; charset=utf-8" }
}

/// A response that may only run what `policy` allows.
pub(crate) fn secure_response(policy: &str, content_type: &str) -> HttpResponseBuilder {
    let mut response = HttpResponse::Ok();
    response
        .content_type(content_type)
        .insert_header((CONTENT_SECURITY_POLICY, policy))
        .insert_header((X_CONTENT_TYPE_OPTIONS, "nosniff"))
        .insert_header((REFERRER_POLICY, "no-referrer"))
        // A node of another version serves another page.
        .insert_header((CACHE_CONTROL, "no-cache"))
        .insert_header((HeaderName::from_static("cross-origin-opener-policy"), "same-origin"));
    response
}

/// The body, or `304 Not Modified` if the browser has it.
pub(crate) fn unless_cached(
    mut response: HttpResponseBuilder,
    request: &HttpRequest,
    version: &str,
    body: &'static str,
) -> HttpResponse {
    response.insert_header((ETAG, version));
    if request.headers().get(IF_NONE_MATCH).is_some_and(|known| known == version) {
        return response.status(StatusCode::NOT_MODIFIED).finish();
    }
    response.body(body)
}
