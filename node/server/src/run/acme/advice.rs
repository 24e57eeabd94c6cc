//! Asks the authority when to renew (RFC 9773). It names an early time before it revokes a certificate.
//!
//! The library's own call needs an account, which a node that took its certificate from another one does not have.

use bytes::Bytes;
use hyper::header::RETRY_AFTER;
use hyper::{HeaderMap, Method, Response};
use instant_acme::{CertificateIdentifier, RenewalInfo};
use node_base::net::outbound::Outbound;
use node_control::acme_files::AcmeFiles;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;
use serde_json::Value;

use super::core;

#[derive(Clone, Copy)]
pub(super) struct RenewalAdvice {
    pub(super) renew_s: i64,
    pub(super) retry_after_s: Option<u64>,
}

/// The name under which the authority knows the stored certificate.
pub(super) async fn stored_id(files: &AcmeFiles) -> Option<CertificateIdentifier<'static>> {
    let pem = files.read_certificate().await?;
    let certificate = CertificateDer::from_pem_slice(pem.as_bytes()).ok()?;
    Some(CertificateIdentifier::try_from(&certificate).ok()?.into_owned())
}

/// `None` if the authority gives no advice, or does not answer.
pub(super) async fn ask(directory: &str, files: &AcmeFiles, outbound: &Outbound) -> Option<RenewalAdvice> {
    let id = stored_id(files).await?.to_string();
    let directory: Value = serde_json::from_slice(get(outbound, directory).await?.body()).ok()?;
    let url = format!("{}/{id}", directory["renewalInfo"].as_str()?.trim_end_matches('/'));
    read(&id, &get(outbound, &url).await?)
}

async fn get(outbound: &Outbound, url: &str) -> Option<Response<Bytes>> {
    Box::pin(outbound.exchange(Method::GET, url, HeaderMap::new(), Bytes::new())).await.ok()
}

fn read(id: &str, response: &Response<Bytes>) -> Option<RenewalAdvice> {
    let window = serde_json::from_slice::<RenewalInfo>(response.body()).ok()?.suggested_window;
    let spread = u32::from_be_bytes(*blake3::hash(id.as_bytes()).as_bytes().first_chunk()?);
    let renew_s = core::moment_in(window.start.unix_timestamp()..window.end.unix_timestamp(), spread)?;
    let retry_after_s = response.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
    Some(RenewalAdvice { renew_s, retry_after_s })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_gives_a_moment_and_an_error_gives_none() {
        let answer =
            |body: &'static str| Response::builder().header(RETRY_AFTER, "7200").body(Bytes::from(body)).unwrap();
        let window = r#"{"suggestedWindow": {"start": "1970-01-02T00:00:00Z", "end": "1970-01-03T00:00:00Z"}}"#;
        let advice = read("a.b", &answer(window)).unwrap();
        assert!((86_400..172_800).contains(&advice.renew_s) && advice.retry_after_s == Some(7_200));
        assert!(read("a.b", &answer(r#"{"status": 404}"#)).is_none());
    }
}
