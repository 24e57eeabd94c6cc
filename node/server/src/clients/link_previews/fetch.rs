//! Fetches a page and its picture. Each request, also after a redirect, passes the guard for outgoing calls.

use std::collections::BTreeMap;
use std::io::Read;
use std::time::Duration;

use bytes::Bytes;
use chat::limits;
use chat::wire::LinkPreview;
use flate2::read::{MultiGzDecoder, ZlibDecoder};
use hyper::header::{
    ACCEPT, ACCEPT_ENCODING, CONTENT_ENCODING, CONTENT_TYPE, COOKIE, HeaderMap, HeaderValue, LOCATION, SET_COOKIE,
    USER_AGENT,
};
use hyper::{Method, Response, StatusCode};
use node_base::config::NamedServer;
use node_base::net::outbound::{self, CallPurpose, Outbound};
use reqwest::Url;
use tokio::time::{Instant, timeout_at};

use super::{html, image};

const AGENT: &str = "Mozilla/5.0 (compatible; Campanile link preview bot)";
const PAGE_TYPES: &str = "text/html,application/xhtml+xml";
const IMAGE_TYPES: &str = "image/webp,image/jpeg,image/png";
/// Pictures of a page that are tried.
const IMAGES_TRIED: usize = 4;
/// The number of cookies in one chain of redirects, and the size of each.
const COOKIES: usize = 16;
const COOKIE_BYTES: usize = 4 * 1024;

pub(super) struct PreviewFetcher {
    pages: Outbound,
    images: Outbound,
}

impl PreviewFetcher {
    pub(super) fn new(outbound: &Outbound) -> Self {
        let guarded = outbound.for_purpose(CallPurpose::LinkPreviews);
        Self {
            pages: guarded.with_body_bytes(limits::PREVIEW_PAGE_BYTES),
            images: guarded.with_body_bytes(limits::PREVIEW_IMAGE_BYTES),
        }
    }

    /// A picture that fails or is late is left out.
    pub(super) async fn fetch(&self, url: String) -> Option<LinkPreview> {
        let deadline = Instant::now() + Duration::from_millis(limits::PREVIEW_DEADLINE_MS);
        let (found_at, response) = timeout_at(deadline, get(&self.pages, &url, PAGE_TYPES)).await.ok()??;
        let content_type = response.headers().get(CONTENT_TYPE)?.to_str().ok()?.to_owned();
        let media_type = content_type.split(';').next()?.trim();
        if !PAGE_TYPES.split(',').any(|known| known.eq_ignore_ascii_case(media_type)) {
            return None;
        }
        // A large page would delay the sessions of this thread.
        let summarize = move || html::summarize(&unpacked(&response, limits::PREVIEW_PAGE_BYTES), &content_type);
        let summary = tokio::task::spawn_blocking(summarize).await.ok()?;
        let title = summary.title?;
        let image = timeout_at(deadline, self.first_image(&found_at, &summary.images)).await.ok().flatten();
        Some(LinkPreview { url, title, description: summary.description, site: summary.site, image })
    }

    /// The first of the pictures that is there and within the limits.
    async fn first_image(&self, page: &Url, addresses: &[String]) -> Option<String> {
        for address in addresses.iter().take(IMAGES_TRIED) {
            let Ok(address) = page.join(address) else { continue };
            if let Some(image) = self.fetch_image(address).await {
                return Some(image);
            }
        }
        None
    }

    async fn fetch_image(&self, address: Url) -> Option<String> {
        let (_, response) = get(&self.images, address.as_str(), IMAGE_TYPES).await?;
        // A longer body was cut off, however small it is once unpacked.
        if response.body().len() > limits::PREVIEW_IMAGE_BYTES {
            return None;
        }
        image::data_url(&unpacked(&response, limits::PREVIEW_IMAGE_BYTES))
    }
}

/// Some sites compress although they are asked not to. Unpacking ends one byte after `max_bytes`.
fn unpacked(response: &Response<Bytes>, max_bytes: usize) -> Bytes {
    let body: &[u8] = response.body();
    let encoding = response.headers().get(CONTENT_ENCODING).and_then(|value| value.to_str().ok());
    let decoder: Box<dyn Read + '_> = match encoding.unwrap_or_default().to_ascii_lowercase().as_str() {
        "gzip" | "x-gzip" => Box::new(MultiGzDecoder::new(body)),
        "deflate" => Box::new(ZlibDecoder::new(body)),
        _ => return response.body().clone(),
    };
    let mut plain = Vec::new();
    // A long page was cut off, which is an error here. Its beginning is enough.
    let _ = decoder.take(max_bytes as u64 + 1).read_to_end(&mut plain);
    plain.into()
}

/// The cookies of one chain of redirects, by origin and name. Each goes back only to the origin that has set it.
#[derive(Default)]
struct RedirectCookies(BTreeMap<(String, String), String>);

impl RedirectCookies {
    fn keep(&mut self, address: &Url, headers: &HeaderMap) {
        for header in headers.get_all(SET_COOKIE) {
            let Some(cookie) = header.to_str().ok().and_then(|text| text.split(';').next()) else { continue };
            let Some((name, _)) = cookie.split_once('=') else { continue };
            if self.0.len() < COOKIES && cookie.len() <= COOKIE_BYTES {
                self.0.insert((address.origin().ascii_serialization(), name.to_owned()), cookie.to_owned());
            }
        }
    }

    fn header_for(&self, address: &Url) -> Option<HeaderValue> {
        let origin = address.origin().ascii_serialization();
        let own = self.0.iter().filter(|((set_by, _), _)| *set_by == origin);
        let cookies: Vec<&str> = own.map(|(_, cookie)| cookie.as_str()).collect();
        HeaderValue::from_str(&cookies.join("; ")).ok().filter(|value| !value.is_empty())
    }
}

/// Follows redirects. Returns the last address and its successful response.
async fn get(outbound: &Outbound, url: &str, accept: &'static str) -> Option<(Url, Response<Bytes>)> {
    let sites = &outbound.config().outbound.preview_sites;
    let headers = [(USER_AGENT, AGENT), (ACCEPT, accept), (ACCEPT_ENCODING, "identity")];
    let headers: HeaderMap = headers.into_iter().map(|(name, value)| (name, HeaderValue::from_static(value))).collect();
    let mut address = address_to_call(url, sites)?;
    let mut cookies = RedirectCookies::default();
    for _ in 0..=limits::PREVIEW_REDIRECTS {
        let mut headers = headers.clone();
        if let Some(cookie) = cookies.header_for(&address) {
            headers.insert(COOKIE, cookie);
        }
        let response = outbound.exchange(Method::GET, address.as_str(), headers, Bytes::new()).await.ok()?;
        if !response.status().is_redirection() {
            return (response.status() == StatusCode::OK).then_some((address, response));
        }
        cookies.keep(&address, response.headers());
        let location = std::str::from_utf8(response.headers().get(LOCATION)?.as_bytes()).ok()?;
        address = address_to_call(address.join(location).ok()?.as_str(), sites)?;
    }
    None
}

/// Only `sites` are called without encryption or at another port, so users cannot make the node try ports. Other links
/// with `http://` are tried with `https://`.
fn address_to_call(url: &str, sites: &[NamedServer]) -> Option<Url> {
    if url.len() > limits::PREVIEW_URL_BYTES {
        return None;
    }
    let mut address = outbound::parse(url).ok()?;
    address.set_fragment(None);
    let host = address.host_str()?.trim_matches(['[', ']']);
    let port = address.port_or_known_default()?;
    if sites.iter().any(|site| site.is(host, port)) {
        return Some(address);
    }
    if address.port().is_some() {
        return None;
    }
    address.set_scheme("https").ok()?;
    Some(address)
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::read::GzEncoder;

    use super::*;

    #[test]
    fn a_packed_page_is_read_up_to_the_limit_or_to_where_it_was_cut() {
        let page = "<title>Oak</title>".repeat(10_000);
        let mut packed = Vec::new();
        GzEncoder::new(page.as_bytes(), Compression::fast()).read_to_end(&mut packed).unwrap();
        let response = |body: &[u8]| {
            Response::builder().header(CONTENT_ENCODING, "GZip").body(Bytes::copy_from_slice(body)).unwrap()
        };
        assert_eq!(unpacked(&response(&packed), page.len()), page);
        assert_eq!(unpacked(&response(&packed), 100).len(), 101);
        assert!(unpacked(&response(&packed[..packed.len() / 2]), page.len()).starts_with(b"<title>Oak"));
    }

    #[test]
    fn a_cookie_goes_back_only_to_its_origin() {
        let url = |text: &str| Url::parse(text).unwrap();
        let set =
            ["a=1; Path=/", "b=2; Domain=example", "a=3"].map(|text| (SET_COOKIE, HeaderValue::from_static(text)));
        let mut cookies = RedirectCookies::default();
        cookies.keep(&url("https://shop.example/a"), &set.into_iter().collect());
        assert_eq!(cookies.header_for(&url("https://shop.example/b")).unwrap(), "a=3; b=2");
        for other in ["https://wiki.example", "http://shop.example"] {
            assert!(cookies.header_for(&url(other)).is_none(), "{other}");
        }
    }

    #[test]
    fn only_named_sites_are_called_without_encryption_or_at_other_ports() {
        let sites: [NamedServer; 1] = ["wiki.example:8080".parse().unwrap()];
        let called = |url: &str| address_to_call(url, &sites).map(String::from);
        assert_eq!(called("http://shop.example/a?b#c").as_deref(), Some("https://shop.example/a?b"));
        assert_eq!(called("https://shop.example:443").as_deref(), Some("https://shop.example/"));
        assert_eq!(called("http://wiki.example:8080/a").as_deref(), Some("http://wiki.example:8080/a"));
        let others =
            ["https://shop.example:22", "http://wiki.example:8081", "https://ann:pw@shop.example", "file:///a"];
        for url in others.into_iter().chain(["data:image/png;base64,AA==", "shop.example"]) {
            assert_eq!(called(url), None, "{url}");
        }
    }

    #[test]
    fn a_mangled_cookie_is_dropped_or_goes_back_short_and_without_attributes() {
        let address = Url::parse("https://shop.example").unwrap();
        crate::mangled::each_text(&["a=1; Path=/", "b=\"2=3\"; Domain=example; Secure"], |text| {
            let Ok(value) = HeaderValue::from_str(text) else { return false };
            let mut cookies = RedirectCookies::default();
            cookies.keep(&address, &[(SET_COOKIE, value)].into_iter().collect());
            let Some(header) = cookies.header_for(&address) else { return false };
            let sent = header.to_str().unwrap();
            assert!(text.starts_with(sent) && sent.contains('=') && !sent.contains(';') && sent.len() <= COOKIE_BYTES);
            true
        });
    }
}
