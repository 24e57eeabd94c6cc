//! The small page behind a link in a mail: a sentence, and perhaps a button. Only the button acts, because mail programs
//! and scanners open links by themselves.

use actix_web::http::header::{CACHE_CONTROL, ContentType, HeaderName};
use actix_web::http::{StatusCode, header};
use actix_web::{HttpRequest, HttpResponse};

/// Nothing in the page runs or loads.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'";

/// The language is that of the browser.
pub(super) fn is_chinese(request: &HttpRequest) -> bool {
    let language = request.headers().get(header::ACCEPT_LANGUAGE).and_then(|language| language.to_str().ok());
    language.is_some_and(|language| language.trim_start().to_ascii_lowercase().starts_with("zh"))
}

/// `words` are the title, the sentence and the button, which may be empty. `fields` is HTML for the form.
pub(super) fn mail_page(
    request: &HttpRequest,
    status: StatusCode,
    words: [&'static str; 3],
    fields: &'static str,
) -> HttpResponse {
    let [title, text, button] = words;
    let form = match button {
        "" => String::new(),
        button => format!(r#"<form method="post">{fields}<button>{button}</button></form>"#),
    };
    let language = if is_chinese(request) { "zh" } else { "en" };
    let html = format!(
        r#"<!doctype html>
<html lang="{language}">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>{title}</title>
<style>
:root {{ color-scheme: light dark; font: 1rem/1.5 system-ui, sans-serif }}
body {{ max-width: 30rem; margin: 15vh auto; padding: 0 1rem }}
button {{ font: inherit; padding: .5rem 1rem }}
</style>
<h1>{title}</h1>
<p>{text}</p>
{form}
"#
    );
    HttpResponse::build(status)
        .content_type(ContentType::html())
        .insert_header((CACHE_CONTROL, "no-store"))
        .insert_header((HeaderName::from_static("content-security-policy"), POLICY))
        .insert_header((HeaderName::from_static("referrer-policy"), "no-referrer"))
        .body(html)
}
