//! Requests to the servers of a source, with its token. Errors never contain an address beyond its host, because
//! Slack's addresses have tokens in them.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::header::{CONTENT_RANGE, CONTENT_TYPE, HeaderName, LOCATION, RANGE, RETRY_AFTER};
use reqwest::redirect::Policy;
use reqwest::{Certificate, Client, NoProxy, Proxy, Response, StatusCode, Url};
use serde_json::Value;
use zeroize::Zeroizing;

use super::args::ConvertDownloadArgs;
use super::core::hosts::{HostAccess, SourceHosts};
use super::core::json::{self, LooseValue};
use crate::shared::files::{read_file, read_secret};
use crate::{Code, CommandFailure, Exit};

const TOKEN_VARIABLE: &str = "CAMPANILE_SOURCE_TOKEN";
const CONNECT_TIMEOUT: Duration = Duration::from_secs(15);
const READ_TIMEOUT: Duration = Duration::from_secs(120);
const REDIRECTS: usize = 5;
/// A request that fails is repeated so often. The pause doubles each time.
const RETRIES: u32 = 5;
const FIRST_PAUSE: Duration = Duration::from_millis(250);
/// The pauses that a server may ask for in one request, and the longest one.
const RATE_PAUSES: u32 = 30;
const RATE_PAUSE_MAX: Duration = Duration::from_secs(300);
/// The state of a room with many members is one answer.
const ANSWER_BYTES: usize = 128 << 20;
const ERROR_BYTES: usize = 64 << 10;

#[derive(Debug, thiserror::Error)]
pub(super) enum FetchError {
    #[error("the host {0} is not allowed")]
    ForeignHost(String),
    #[error("the server does not have it")]
    Missing,
    #[error("the server refuses it: the token is missing or wrong, or lacks a permission")]
    Refused,
    #[error("it is too large")]
    TooLarge,
    #[error("the server is rate limiting requests")]
    RateLimited(Duration),
    #[error("{0}")]
    Unreachable(String),
    /// A later attempt may succeed.
    #[error("{0}")]
    Failed(String),
    #[error("{0}")]
    Unexpected(String),
    #[error(transparent)]
    Write(#[from] io::Error),
}

impl From<reqwest::Error> for FetchError {
    fn from(error: reqwest::Error) -> Self {
        let error = error.without_url();
        let mut cause: &dyn std::error::Error = &error;
        while let Some(deeper) = cause.source() {
            cause = deeper;
        }
        match error.is_connect() || error.is_timeout() {
            true => Self::Unreachable(cause.to_string()),
            false => Self::Failed(cause.to_string()),
        }
    }
}

pub(super) struct SourceClient {
    client: Client,
    hosts: SourceHosts,
    token: Option<Zeroizing<String>>,
}

/// Refuses a name of Slack that leads into a private network. The connection uses the addresses that were checked.
struct PublicResolver(SourceHosts);

impl Resolve for PublicResolver {
    fn resolve(&self, name: Name) -> Resolving {
        let must_be_public = self.0.must_be_public(name.as_str());
        let name = name.as_str().to_owned();
        Box::pin(async move {
            let addresses: Vec<SocketAddr> = tokio::net::lookup_host((name.as_str(), 0)).await?.collect();
            if must_be_public
                && !addresses.iter().all(|address| node_base::net::outbound::is_public_address(address.ip()))
            {
                return Err(format!("{name} has a private address; --file-host {name} allows it").into());
            }
            let addresses: Addrs = Box::new(addresses.into_iter());
            Ok(addresses)
        })
    }
}

impl SourceClient {
    pub(super) fn new(args: &ConvertDownloadArgs, hosts: SourceHosts) -> Result<Self, CommandFailure> {
        let invalid = |what: &str| CommandFailure::new(Code::Argument, Exit::Configuration, what);
        let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.trim().is_empty());
        let token = match &args.token_file {
            Some(file) => Some(read_secret(file)?),
            None => variable(TOKEN_VARIABLE).map(|token| Zeroizing::new(token.trim().to_owned())),
        };
        if token.as_ref().is_some_and(|token| !token.bytes().all(|byte| byte.is_ascii_graphic())) {
            return Err(invalid("the token must be one word"));
        }
        let mut client = Client::builder()
            .user_agent("campanile")
            .redirect(Policy::none())
            .connect_timeout(CONNECT_TIMEOUT)
            .read_timeout(READ_TIMEOUT)
            .dns_resolver(PublicResolver(hosts.clone()))
            .no_proxy();
        // A proxy for plain HTTP would see the token.
        if let Some(proxy) = variable("HTTPS_PROXY").or_else(|| variable("https_proxy")) {
            let proxy = Proxy::https(proxy).map_err(|_| invalid("HTTPS_PROXY is not the address of a proxy"))?;
            client = client.proxy(proxy.no_proxy(NoProxy::from_env()));
        }
        if let Some(file) = &args.ca {
            let certificates = Certificate::from_pem_bundle(&read_file(file)?).ok().filter(|all| !all.is_empty());
            client = client.tls_certs_merge(certificates.ok_or_else(|| invalid("--ca has no certificates in PEM"))?);
        }
        let client = client.build().map_err(|error| invalid("no connections can be made").because(&error))?;
        Ok(Self { client, hosts, token })
    }

    pub(super) fn has_token(&self) -> bool {
        self.token.is_some()
    }

    pub(super) async fn json(&self, url: &Url) -> Result<Value, FetchError> {
        with_retries(async || {
            let body = read_body(self.get(url, 0).await?, ANSWER_BYTES).await?;
            json::parse(&body).ok_or_else(|| FetchError::Unexpected("the answer is not JSON".to_owned()))
        })
        .await
    }

    /// Writes the file to `target` once it is complete. Its beginning from an earlier attempt or run is kept.
    pub(super) async fn download(
        &self,
        url: &str,
        is_html: bool,
        target: &Path,
        max_bytes: u64,
    ) -> Result<(), FetchError> {
        let url = Url::parse(url).map_err(|_| FetchError::Missing)?;
        let part = target.with_extension("part");
        let result = with_retries(async || self.download_rest(&url, is_html, &part, max_bytes).await).await;
        match result {
            Ok(()) => fs::rename(&part, target)?,
            // It may not exist.
            Err(FetchError::TooLarge) => drop(fs::remove_file(&part)),
            Err(_) => {}
        }
        result
    }

    async fn download_rest(&self, url: &Url, is_html: bool, part: &Path, max_bytes: u64) -> Result<(), FetchError> {
        let present = fs::metadata(part).map_or(0, |found| found.len());
        let mut response = self.get(url, present).await?;
        let is_rest = header(&response, CONTENT_RANGE).starts_with(&format!("bytes {present}-"));
        let mut bytes = match response.status() {
            StatusCode::OK => 0,
            StatusCode::PARTIAL_CONTENT if is_rest => present,
            status => {
                // The next attempt begins anew.
                drop(fs::remove_file(part));
                return Err(FetchError::Failed(format!("the server answers {status}")));
            }
        };
        // Without a valid token, Slack answers with its login page.
        if self.hosts.is_slack() && !is_html && header(&response, CONTENT_TYPE).starts_with("text/html") {
            return Err(FetchError::Refused);
        }
        if bytes.saturating_add(response.content_length().unwrap_or(0)) > max_bytes {
            return Err(FetchError::TooLarge);
        }
        let mut file = OpenOptions::new().create(true).append(true).open(part)?;
        file.set_len(bytes)?;
        while let Some(chunk) = response.chunk().await? {
            bytes += chunk.len() as u64;
            if bytes > max_bytes {
                return Err(FetchError::TooLarge);
            }
            file.write_all(&chunk)?;
        }
        Ok(file.sync_data()?)
    }

    /// Follows redirects, and checks the host of each.
    async fn get(&self, url: &Url, from_byte: u64) -> Result<Response, FetchError> {
        let mut url = url.clone();
        for _ in 0..=REDIRECTS {
            let mut request = self.client.get(url.clone());
            match (self.hosts.access(&url), &self.token) {
                (HostAccess::Refused, _) => {
                    let port = url.port().map(|port| format!(":{port}")).unwrap_or_default();
                    let host = url.host_str().unwrap_or_default();
                    return Err(FetchError::ForeignHost(format!("{}://{host}{port}", url.scheme())));
                }
                (HostAccess::WithToken, Some(token)) => request = request.bearer_auth(token.as_str()),
                _ => {}
            }
            if from_byte > 0 {
                request = request.header(RANGE, format!("bytes={from_byte}-"));
            }
            let response = request.send().await?;
            if !response.status().is_redirection() {
                return accepted(response).await;
            }
            let next = url.join(header(&response, LOCATION));
            url = next.map_err(|_| FetchError::Unexpected("the server redirects to an invalid address".to_owned()))?;
        }
        Err(FetchError::Unexpected("the server redirects too often".to_owned()))
    }
}

fn header(response: &Response, name: HeaderName) -> &str {
    response.headers().get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

async fn accepted(response: Response) -> Result<Response, FetchError> {
    let status = response.status();
    match status.as_u16() {
        200..=299 | 416 => Ok(response),
        401 | 403 => Err(FetchError::Refused),
        400 | 404 | 410 => Err(FetchError::Missing),
        429 => {
            let asked = header(&response, RETRY_AFTER).parse().ok().map(Duration::from_secs);
            // Older homeservers have the time only in the body.
            let body = read_body(response, ERROR_BYTES).await.ok().and_then(|body| json::parse(&body));
            let in_body = body.and_then(|body| body["retry_after_ms"].number()).map(Duration::from_millis);
            Err(FetchError::RateLimited(in_body.or(asked).unwrap_or(Duration::from_secs(2))))
        }
        408 | 500.. => Err(FetchError::Failed(format!("the server answers {status}"))),
        _ => Err(FetchError::Unexpected(format!("the server answers {status}"))),
    }
}

async fn read_body(mut response: Response, max_bytes: usize) -> Result<Vec<u8>, FetchError> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        if body.len() + chunk.len() > max_bytes {
            return Err(FetchError::TooLarge);
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

async fn with_retries<T>(attempt: impl AsyncFn() -> Result<T, FetchError>) -> Result<T, FetchError> {
    let mut retries = 0;
    let mut rate_pauses = 0;
    loop {
        let pause = match attempt().await {
            Err(FetchError::RateLimited(pause)) if rate_pauses < RATE_PAUSES => {
                rate_pauses += 1;
                pause.min(RATE_PAUSE_MAX)
            }
            Err(FetchError::Unreachable(_) | FetchError::Failed(_)) if retries < RETRIES => {
                retries += 1;
                FIRST_PAUSE * (1 << (retries - 1))
            }
            result => return result,
        };
        tokio::time::sleep(pause).await;
    }
}
