//! Fetches a page and its picture. Each request, also after a redirect, passes the guard for outgoing calls.

use std::time::Duration;

use bytes::Bytes;
use chat::limits;
use chat::wire::LinkPreview;
use hyper::header::{ACCEPT, ACCEPT_ENCODING, CONTENT_TYPE, HeaderMap, HeaderValue, LOCATION, USER_AGENT};
use hyper::{Method, Response, StatusCode};
use node_base::config::NamedServer;
use node_base::net::outbound::{self, CallPurpose, Outbound};
use reqwest::Url;
use tokio::time::{Instant, timeout_at};

use super::{html, image};

const AGENT: &str = "Mozilla/5.0 (compatible; Campanile link preview bot)";
const PAGE_TYPES: &str = "text/html,application/xhtml+xml";
const IMAGE_TYPES: &str = "image/webp,image/jpeg,image/png";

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
        let page = response.into_body();
        let summary = tokio::task::spawn_blocking(move || html::summarize(&page, &content_type)).await.ok()?;
        let title = summary.title?;
        let image = match summary.image.and_then(|address| found_at.join(&address).ok()) {
            Some(address) => timeout_at(deadline, self.fetch_image(address)).await.ok().flatten(),
            None => None,
        };
        Some(LinkPreview { url, title, description: summary.description, site: summary.site, image })
    }

    async fn fetch_image(&self, address: Url) -> Option<String> {
        let (_, response) = get(&self.images, address.as_str(), IMAGE_TYPES).await?;
        image::data_url(response.body())
    }
}

/// Follows redirects. Returns the last address and its successful response.
async fn get(outbound: &Outbound, url: &str, accept: &'static str) -> Option<(Url, Response<Bytes>)> {
    let sites = &outbound.config().outbound.preview_sites;
    let headers = [(USER_AGENT, AGENT), (ACCEPT, accept), (ACCEPT_ENCODING, "identity")];
    let headers: HeaderMap = headers.into_iter().map(|(name, value)| (name, HeaderValue::from_static(value))).collect();
    let mut address = address_to_call(url, sites)?;
    for _ in 0..=limits::PREVIEW_REDIRECTS {
        let response = outbound.exchange(Method::GET, address.as_str(), headers.clone(), Bytes::new()).await.ok()?;
        if !response.status().is_redirection() {
            return (response.status() == StatusCode::OK).then_some((address, response));
        }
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
    use super::*;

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
}
