//! HTTP calls to servers outside the cluster. Only public addresses can be called, and networks that the operator
//! allows ([`guard`]). Calls without encryption can only go to these networks. Redirects are not followed.
//!
//! - [`connector`]: opens the connections. [`proxy`]: the proxy through which they go. [`signing`]: signatures of
//!   webhooks. [`streams`]: connections for other protocols.

mod connector;
mod guard;
mod proxy;
pub mod signing;
mod streams;

use std::collections::HashMap;
use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use chat::ids::AppId;
use chat::limits;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::{Method, Request, Response};
use hyper_util::client::legacy::Client;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use reqwest::header::{ACCEPT, HeaderMap, HeaderValue, RETRY_AFTER, USER_AGENT};
use reqwest::{StatusCode, Url};
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;
use tokio::time::timeout;

use crate::config::{NodeConfig, SecretError, host_in_url};
pub use connector::Stream;
use connector::{ConnectError, Connector};
pub use guard::CallPurpose;
use guard::Guard;
pub use guard::is_public_address;
pub use proxy::OutboundProxy;

/// The `User-Agent` of calls. It has no version, which would tell every receiver what to attack.
pub const PROGRAM: &str = "Campanile";
const TIMEOUT: Duration = Duration::from_millis(limits::WEBHOOK_DEADLINE_MS);
/// Receivers close connections that are idle for longer.
const IDLE_TIMEOUT: Duration = Duration::from_secs(20);
/// Interval at which connections that stay open are checked.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(300);
/// A longer `Retry-After` is replaced by this one. Callers and libraries add it to a time, and an overflow panics.
const LONGEST_RETRY_AFTER: Duration = Duration::from_secs(365 * 86_400);

/// An error of a call.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct CallFailure {
    pub reason: String,
    /// True if a later attempt may succeed.
    pub is_retryable: bool,
}

impl CallFailure {
    fn retryable(why: impl Into<String>) -> Self {
        Self { reason: why.into(), is_retryable: true }
    }

    fn permanent(why: impl Into<String>) -> Self {
        Self { reason: why.into(), is_retryable: false }
    }
}

/// A server's response.
#[derive(Debug, Clone)]
pub struct CallResponse {
    pub status: StatusCode,
    /// The time to wait before the next call.
    pub retry_after: Option<Duration>,
    /// The beginning of the body.
    pub body: Bytes,
}

impl CallResponse {
    /// Fails unless the server accepted the call.
    pub fn check_status(&self, to: &str) -> Result<(), CallFailure> {
        let retryable = [StatusCode::REQUEST_TIMEOUT, StatusCode::TOO_EARLY, StatusCode::TOO_MANY_REQUESTS];
        match self.status {
            status if status.is_success() => Ok(()),
            status if status.is_redirection() => {
                Err(CallFailure::permanent(format!("{to} answers {status}: redirects are not followed")))
            }
            status if status.is_client_error() && !retryable.contains(&status) => {
                Err(CallFailure::permanent(format!("{to} answers {status}")))
            }
            status => Err(CallFailure::retryable(format!("{to} answers {status}"))),
        }
    }
}

/// An HTTP client for one purpose. Clones share their connections.
#[derive(Clone)]
pub struct Outbound {
    settings: Arc<OutboundSettings>,
    connector: Connector,
    client: Client<Connector, Full<Bytes>>,
    /// The reading of a response's body stops once it has more bytes than these.
    body_bytes: usize,
    /// The clients of apps that have private networks of their own.
    apps: Arc<HashMap<AppId, Outbound>>,
}

struct OutboundSettings {
    config: NodeConfig,
    proxy: OutboundProxy,
}

/// The CA certificates for outbound calls cannot be read.
#[derive(Debug, thiserror::Error)]
#[error("cannot read the CA certificates of [notify] ca from {}", path.display())]
pub struct CaUnreadable {
    pub path: PathBuf,
    pub source: rustls_pki_types::pem::Error,
}

/// Reads the CA certificates for outbound calls.
pub fn read_ca(path: &Path) -> Result<Vec<CertificateDer<'static>>, CaUnreadable> {
    let unread = |source| CaUnreadable { path: path.to_owned(), source };
    let certificates = CertificateDer::pem_file_iter(path).map_err(unread)?;
    certificates.collect::<Result<_, _>>().map_err(unread)
}

impl Outbound {
    /// Creates the client for servers of apps.
    pub fn new(config: &NodeConfig) -> Result<Self, SecretError> {
        let proxy = OutboundProxy::new(&config.outbound, |name| std::env::var(name).ok())?;
        let settings = Arc::new(OutboundSettings { config: config.clone(), proxy });
        let own_client = |app: &AppId| Self::with_guard(settings.clone(), Guard::for_app(config, app), false);
        let apps = config.outbound.apps.iter().map(|app| (app.id.clone(), own_client(&app.id))).collect();
        Ok(Self { apps: Arc::new(apps), ..Self::with_settings(settings, CallPurpose::Apps, false) })
    }

    fn with_settings(settings: Arc<OutboundSettings>, purpose: CallPurpose, stays_open: bool) -> Self {
        let guard = Guard::new(&settings.config, purpose);
        Self::with_guard(settings, guard, stays_open)
    }

    fn with_guard(settings: Arc<OutboundSettings>, guard: Guard, stays_open: bool) -> Self {
        let OutboundSettings { config, proxy } = &*settings;
        let mut client = Client::builder(TokioExecutor::new());
        // Users name any number of sites, and each would keep a connection open.
        if guard.purpose() == CallPurpose::LinkPreviews {
            client.pool_max_idle_per_host(0);
        }
        let connector = Connector::new(guard, proxy.clone(), config.notify.ca.clone());
        client.timer(TokioTimer::new()).pool_timer(TokioTimer::new());
        match stays_open {
            true => client
                .pool_idle_timeout(None)
                .http2_keep_alive_interval(KEEP_ALIVE_INTERVAL)
                .http2_keep_alive_while_idle(true),
            false => client.pool_idle_timeout(IDLE_TIMEOUT),
        };
        let body_bytes = limits::WEBHOOK_ANSWER_BYTES;
        Self { client: client.build(connector.clone()), body_bytes, connector, settings, apps: Arc::default() }
    }

    /// Returns a clone that reads this much of a response's body. A longer result may be incomplete.
    pub fn with_body_bytes(&self, body_bytes: usize) -> Self {
        Self { body_bytes, ..self.clone() }
    }

    /// Returns the client for the servers of one app. Other apps cannot use its connections to its own networks.
    pub fn for_app(&self, app: &AppId) -> &Self {
        self.apps.get(app).unwrap_or(self)
    }

    /// Returns a client for another purpose. They share no connection.
    pub fn for_purpose(&self, purpose: CallPurpose) -> Self {
        Self::with_settings(self.settings.clone(), purpose, false)
    }

    /// Returns a client for servers of apps that shares no connection with this one, and keeps its own open while they
    /// are idle.
    pub fn with_own_connections(&self) -> Self {
        Self::with_settings(self.settings.clone(), CallPurpose::Apps, true)
    }

    /// The configuration that the node runs with.
    pub fn config(&self) -> &NodeConfig {
        &self.settings.config
    }

    /// The proxy for calls, if there is one.
    pub fn proxy(&self) -> &OutboundProxy {
        &self.settings.proxy
    }

    /// Loads the CA certificates now, to find errors at the start.
    pub fn load_ca(&self) -> Result<(), CaUnreadable> {
        self.connector.tls().map(drop)
    }

    /// Makes a call and returns the response.
    pub async fn post(&self, url: &str, headers: HeaderMap, body: Bytes) -> Result<CallResponse, CallFailure> {
        self.call(Method::POST, url, headers, body).await
    }

    /// Asks a server whether it is there. This has no effect on it.
    pub async fn head(&self, url: &str) -> Result<CallResponse, CallFailure> {
        self.call(Method::HEAD, url, HeaderMap::new(), Bytes::new()).await
    }

    async fn call(
        &self,
        method: Method,
        url: &str,
        headers: HeaderMap,
        body: Bytes,
    ) -> Result<CallResponse, CallFailure> {
        let (head, body) = self.exchange(method, url, headers, body).await?.into_parts();
        Ok(CallResponse { status: head.status, retry_after: retry_after(&head.headers), body })
    }

    /// Makes a call, and returns the response with all its headers and the beginning of its body.
    pub async fn exchange(
        &self,
        method: Method,
        url: &str,
        headers: HeaderMap,
        body: Bytes,
    ) -> Result<Response<Bytes>, CallFailure> {
        let to = host_in_url(url);
        let parsed = parse(url).map_err(|why| CallFailure::permanent(format!("{to}: {why}")))?;
        let request = Request::builder().method(method).uri(parsed.as_str()).body(Full::new(body));
        let mut request = request.map_err(|error| CallFailure::permanent(format!("{to}: {error}")))?;
        *request.headers_mut() = headers;
        request.headers_mut().entry(ACCEPT).or_insert(HeaderValue::from_static("*/*"));
        // Common firewalls refuse requests without this header.
        request.headers_mut().entry(USER_AGENT).or_insert(HeaderValue::from_static(PROGRAM));
        let answered = timeout(TIMEOUT, async {
            let (mut head, body) = self.client.request(request).await?.into_parts();
            if retry_after(&head.headers) > Some(LONGEST_RETRY_AFTER) {
                head.headers.insert(RETRY_AFTER, LONGEST_RETRY_AFTER.as_secs().into());
            }
            // A connection can be reused if the response was read to its end.
            Ok(Response::from_parts(head, read_body(body, self.body_bytes).await.unwrap_or_default()))
        });
        let answered = answered.await.map_err(|_| CallFailure::retryable(format!("{to} did not respond in time")))?;
        answered.map_err(|error: hyper_util::client::legacy::Error| call_failure(to, &error))
    }
}

/// Checks and parses the address of a call.
pub fn parse(url: &str) -> Result<Url, String> {
    let parsed = Url::parse(url).map_err(|error| format!("invalid address: {error}"))?;
    if !matches!(parsed.scheme(), "https" | "http") || parsed.host_str().is_none() {
        return Err("must begin with https://, or with http:// in a private network that an operator allows".to_owned());
    }
    if !parsed.username().is_empty() || parsed.password().is_some() {
        return Err("must not contain a user or a password: the signature authenticates the call".to_owned());
    }
    Ok(parsed)
}

async fn read_body(mut body: Incoming, max_bytes: usize) -> hyper::Result<Bytes> {
    let mut read = BytesMut::new();
    while read.len() <= max_bytes
        && let Some(frame) = body.frame().await
    {
        if let Ok(data) = frame?.into_data() {
            read.extend_from_slice(&data);
        }
    }
    Ok(read.freeze())
}

fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    headers.get(RETRY_AFTER)?.to_str().ok()?.trim().parse().ok().map(Duration::from_secs)
}

/// Does not contain the URL, because its path and query may contain secrets.
fn call_failure(to: &str, error: &(dyn Error + 'static)) -> CallFailure {
    let mut reason = error;
    while let Some(source) = reason.source() {
        reason = source;
        if let Some(failed) = reason.downcast_ref::<ConnectError>() {
            return match failed {
                ConnectError::NotPublic(refused) => CallFailure::permanent(refused.to_string()),
                ConnectError::Timeout => CallFailure::retryable(format!("{to} did not respond in time")),
                failed => CallFailure::retryable(format!("{to}: {failed}")),
            };
        }
    }
    CallFailure::retryable(format!("{to}: {reason}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_says_whether_to_call_again() {
        let said = |status: u16| {
            let answer =
                CallResponse { status: StatusCode::from_u16(status).unwrap(), retry_after: None, body: Bytes::new() };
            answer.check_status("u").map_err(|failure| failure.is_retryable)
        };
        assert_eq!((said(200), said(204)), (Ok(()), Ok(())));
        assert_eq!((said(302), said(404), said(410)), (Err(false), Err(false), Err(false)));
        assert_eq!((said(429), said(500), said(503)), (Err(true), Err(true), Err(true)));
    }

    #[test]
    fn an_address_names_a_server_and_no_credentials() {
        let scheme = |url| parse(url).map(|url| url.scheme().to_owned());
        assert_eq!(
            (scheme("HTTPS://a.example/x?y"), scheme("http://10.1.2.3")),
            (Ok("https".into()), Ok("http".into()))
        );
        for wrong in ["", "a.example", "file:///etc/passwd", "https://ann:secret@a.example", "https://"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
        // An IP address is recognized in every notation.
        let host = |url| parse(url).unwrap().host_str().unwrap().to_owned();
        assert_eq!((host("http://2130706433/"), host("http://0x7f.1")), ("127.0.0.1".into(), "127.0.0.1".into()));
    }
}
