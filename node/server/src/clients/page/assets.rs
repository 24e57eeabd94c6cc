//! The files of the chat page as responses: compressed once, and kept by browsers as long as is safe.

use std::collections::HashMap;
use std::io::Write;
use std::sync::{LazyLock, OnceLock};

use actix_web::http::StatusCode;
use actix_web::http::header::{
    ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, ETAG, HeaderValue, IF_NONE_MATCH, VARY,
};
use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder};
use flate2::Compression;
use flate2::write::GzEncoder;

use super::built::FILES;
use crate::assets::version;

/// For a name with a hash of the contents.
pub(super) const FOREVER: &str = "public, max-age=31536000, immutable";

struct PageAsset {
    text: &'static str,
    /// Made at the first request.
    gzip: OnceLock<Vec<u8>>,
    /// Weak, because it stands for the text with and without compression.
    etag: String,
}

static ASSETS: LazyLock<HashMap<&'static str, PageAsset>> = LazyLock::new(|| {
    let asset = |text| PageAsset { text, gzip: OnceLock::new(), etag: format!("W/{}", version(text)) };
    FILES.iter().map(|(path, text)| (*path, asset(*text))).collect()
});

/// Completes `response` with the file at `path`, or with `304 Not Modified` if the browser has it.
pub(super) fn respond(
    mut response: HttpResponseBuilder,
    request: &HttpRequest,
    path: &str,
    cache_control: &'static str,
) -> HttpResponse {
    let Some(asset) = ASSETS.get(path) else { return HttpResponse::NotFound().finish() };
    response
        .insert_header((CACHE_CONTROL, cache_control))
        .insert_header((ETAG, asset.etag.as_str()))
        .insert_header((VARY, "Accept-Encoding"));
    if request.headers().get(IF_NONE_MATCH).is_some_and(|known| known == asset.etag.as_str()) {
        return response.status(StatusCode::NOT_MODIFIED).finish();
    }
    if !request.headers().get(ACCEPT_ENCODING).is_some_and(accepts_gzip) {
        return response.body(asset.text);
    }
    let compressed: &'static [u8] = asset.gzip.get_or_init(|| gzip(asset.text));
    response.insert_header((CONTENT_ENCODING, "gzip")).body(compressed)
}

/// `gzip;q=0` refuses it (RFC 9110, section 12.5.3).
fn accepts_gzip(header: &HeaderValue) -> bool {
    header.to_str().unwrap_or_default().split(',').any(|coding| {
        let (name, weight) = coding.split_once(';').unwrap_or((coding, ""));
        let weight = weight.trim().strip_prefix("q=").and_then(|weight| weight.parse::<f32>().ok());
        name.trim().eq_ignore_ascii_case("gzip") && weight.is_none_or(|weight| weight > 0.0)
    })
}

fn gzip(text: &str) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(text.as_bytes()).and_then(|()| encoder.finish()).expect("writing to memory cannot fail")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mangled_list_of_encodings_accepts_gzip_only_by_name_and_hides_no_later_entry() {
        let accepts = |text: &str| HeaderValue::from_str(text).ok().map(|header| accepts_gzip(&header));
        crate::mangled::each_text(&["deflate, GZip;q=0.5, br", "gzip; q=0, *;q=1"], |text| {
            let Some(is_accepted) = accepts(text) else { return false };
            assert!(!is_accepted || text.to_ascii_lowercase().contains("gzip"));
            assert_eq!(accepts(&format!("{text}, gzip;q=0")), Some(is_accepted));
            assert_eq!(accepts(&format!("{text}, gzip")), Some(text.is_ascii()));
            true
        });
    }
}
