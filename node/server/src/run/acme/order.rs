//! One order at the authority: the account, the proof that the name leads here, and the certificate.

use std::pin::Pin;
use std::time::Duration;

use anyhow::{Context, anyhow};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::Request;
use instant_acme::{
    Account, AccountCredentials, AuthorizationStatus, BodyWrapper, BytesResponse, ChallengeType, Error, HttpClient,
    Identifier, NewAccount, NewOrder, Order, OrderStatus, RetryPolicy,
};
use node_base::config::AcmeSection;
use node_base::net::outbound::Outbound;
use node_control::acme_files::AcmeFiles;
use rcgen::{CertificateParams, CustomExtension, DistinguishedName};
use rustls::sign::CertifiedKey;
use rustls_pki_types::PrivateKeyDer;
use zeroize::Zeroizing;

use super::advice;

/// The authority checks the name and signs within seconds, and within minutes if it is busy.
const POLLING: RetryPolicy = RetryPolicy::new().backoff(1.5).timeout(Duration::from_secs(300));
/// The authority does not know the stored account, or has closed it.
const ACCOUNT_IS_GONE: [&str; 2] = ["accountDoesNotExist", "unauthorized"];

/// The SHA-256 of the authority's token and the account's key.
pub(super) type ChallengeDigest = [u8; 32];

/// Calls the authority as other servers are called: through the proxy, and to public addresses only.
struct Calls(Outbound);

impl HttpClient for Calls {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> Pin<Box<dyn Future<Output = Result<BytesResponse, Error>> + Send>> {
        let outbound = self.0.clone();
        Box::pin(async move {
            let (mut head, body) = request.into_parts();
            // The library would name itself instead of the program.
            head.headers.remove(hyper::header::USER_AGENT);
            let Ok(body) = body.collect().await;
            let url = head.uri.to_string();
            let response = outbound.exchange(head.method, &url, head.headers, body.to_bytes()).await;
            Ok(response.map_err(|failure| Error::Other(failure.into()))?.map(Full::new).into())
        })
    }
}

/// An order whose name may still have to be proved.
pub(super) struct OpenOrder {
    order: Order,
    name: String,
}

impl OpenOrder {
    pub(super) async fn open(acme: &AcmeSection, files: &AcmeFiles, outbound: &Outbound) -> anyhow::Result<Self> {
        let builder = || Account::builder_with_http(Box::new(Calls(outbound.clone())));
        let names = [Identifier::Dns(acme.name.clone())];
        let name = acme.name.clone();
        let stored = files.read_account().await;
        if let Some(credentials) = stored.and_then(|text| serde_json::from_str::<AccountCredentials>(&text).ok()) {
            let account = builder().from_credentials(credentials).await.map_err(reason)?;
            // An authority refuses this if another node's account has ordered the certificate.
            if let Some(id) = advice::stored_id(files).await
                && let Ok(order) = account.new_order(&NewOrder::new(&names).replaces(id)).await
            {
                return Ok(Self { order, name });
            }
            match account.new_order(&NewOrder::new(&names)).await {
                Err(error) if is_account_gone(&error) => {}
                order => return Ok(Self { order: order.map_err(reason)?, name }),
            }
        }
        let contact = format!("mailto:{}", acme.contact.trim_start_matches("mailto:"));
        let contact = [contact.as_str()];
        let contact = if acme.contact.is_empty() { &[][..] } else { &contact };
        let wanted = NewAccount { contact, terms_of_service_agreed: true, only_return_existing: false };
        let (account, credentials) = builder().create(&wanted, acme.directory.clone(), None).await.map_err(reason)?;
        files.write(files.account(), &Zeroizing::new(serde_json::to_string(&credentials)?)).await?;
        Ok(Self { order: account.new_order(&NewOrder::new(&names)).await.map_err(reason)?, name })
    }

    /// The proof that the nodes have to present. `None` if the authority remembers an earlier one.
    pub(super) async fn challenge(&mut self) -> anyhow::Result<Option<ChallengeDigest>> {
        let mut authorizations = self.order.authorizations();
        let Some(authorization) = authorizations.next().await else { return Ok(None) };
        let mut authorization = authorization.map_err(reason)?;
        if authorization.status == AuthorizationStatus::Valid {
            return Ok(None);
        }
        let challenge = authorization.challenge(ChallengeType::TlsAlpn01);
        let challenge = challenge.context("the certificate authority does not offer the tls-alpn-01 challenge")?;
        Ok(Some(challenge.key_authorization().digest().as_ref().try_into()?))
    }

    /// Asks the authority to look at the proof.
    pub(super) async fn start_check(&mut self) -> anyhow::Result<()> {
        let mut authorizations = self.order.authorizations();
        let mut authorization = authorizations.next().await.context("the order has no name")?.map_err(reason)?;
        let mut challenge = authorization.challenge(ChallengeType::TlsAlpn01).context("the challenge is gone")?;
        // An authority that is quick has the result of the check in its answer.
        challenge.set_ready().await.map_err(|error| match error {
            Error::Api(problem) => unconfirmed(&self.name, problem.detail),
            error => reason(error),
        })
    }

    /// Returns a new private key and its chain, PEM.
    pub(super) async fn finish(mut self) -> anyhow::Result<Zeroizing<String>> {
        // Some authorities give the reason with the order, others with its challenge.
        match self.order.poll_ready(&POLLING).await {
            Ok(OrderStatus::Ready) => {}
            Ok(_) => {
                let refusal = self.refusal().await;
                return Err(unconfirmed(&self.name, refusal));
            }
            Err(Error::Api(problem)) => return Err(unconfirmed(&self.name, problem.detail)),
            Err(error) => return Err(reason(error)),
        }
        let key = node_base::certificates::generate_key()?;
        let mut params = CertificateParams::new([self.name.clone()])?;
        params.distinguished_name = DistinguishedName::new();
        self.order.finalize_csr(params.serialize_request(&key)?.der()).await.map_err(reason)?;
        let chain = self.order.poll_certificate(&POLLING).await.map_err(reason)?;
        Ok(Zeroizing::new(key.serialize_pem() + &chain))
    }

    /// The reason why the check of the name failed.
    async fn refusal(&mut self) -> Option<String> {
        let mut authorizations = self.order.authorizations();
        let mut authorization = authorizations.next().await?.ok()?;
        let state = authorization.refresh().await.ok()?;
        state.challenges.iter().find_map(|challenge| challenge.error.as_ref()?.detail.clone())
    }
}

fn is_account_gone(error: &Error) -> bool {
    let Error::Api(problem) = error else { return false };
    problem.r#type.as_ref().is_some_and(|kind| ACCOUNT_IS_GONE.iter().any(|gone| kind.ends_with(gone)))
}

fn unconfirmed(name: &str, refusal: Option<String>) -> anyhow::Error {
    anyhow!(
        "the certificate authority could not validate {name}: {}",
        refusal.as_deref().unwrap_or("it gives no reason")
    )
}

fn reason(error: Error) -> anyhow::Error {
    match error {
        Error::Api(problem) => {
            anyhow!("the certificate authority answers: {}", problem.detail.or(problem.r#type).unwrap_or_default())
        }
        Error::Json(_) => anyhow!("the response is not from an ACME server: check `directory` in [acme]"),
        error => anyhow!("{error}"),
    }
}

/// The certificate that proves the name to the authority (RFC 8737).
pub(super) fn challenge_certificate(name: &str, digest: &ChallengeDigest) -> anyhow::Result<CertifiedKey> {
    let key = node_base::certificates::generate_key()?;
    let mut params = CertificateParams::new([name.to_owned()])?;
    params.custom_extensions = vec![CustomExtension::new_acme_identifier(digest)];
    let chain = vec![params.self_signed(&key)?.der().clone()];
    // The usual check that key and certificate match fails at the critical extension.
    let key = rustls::crypto::aws_lc_rs::sign::any_supported_type(&PrivateKeyDer::Pkcs8(key.serialize_der().into()))?;
    Ok(CertifiedKey::new(chain, key))
}

#[cfg(test)]
#[path = "order_tests.rs"]
mod tests;
