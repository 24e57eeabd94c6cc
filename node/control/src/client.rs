//! The client for a node's admin listener. It opens a connection for each request: operators send few, and a status
//! over a new connection also shows that the node accepts connections.

use std::error::Error;
use std::marker::PhantomData;
use std::pin::Pin;
use std::time::Duration;

use bytes::Bytes;
use chat::app::AppChange;
use chat::errors::ErrorCode;
use chat::ids::{AppId, NodeId, ShardId, UserId};
use cluster::Comparison;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::header::{CONTENT_TYPE, HeaderMap};
use reqwest::redirect::Policy;
use reqwest::tls::Version;
use reqwest::{Certificate, Client, Method, Response, StatusCode, Url};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::io::{AsyncWrite, AsyncWriteExt};
use tokio::time::timeout;
use zeroize::Zeroizing;

use crate::apps::{AppChanges, AppInfo};
use crate::audit::{HASH_HEADER, MISSING_HEADER};
use crate::nodes::NodeRemoval;
use crate::notices::{ManualStep, ManualStepResult};
use crate::push::PushTested;
use crate::status::{AdminProblem, Readiness};

/// Limit for a request, from connecting to the last byte.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Limit for comparing the replicas of a shard, including the commit and the digests.
const VERIFY_TIMEOUT: Duration =
    Duration::from_millis(chat::limits::REQUEST_TIMEOUT_MS + chat::limits::DIGEST_TIMEOUT_MS);
/// Limits for requests that make the node call other servers, and for creating downloads.
const CALL_TIMEOUT: Duration = Duration::from_millis(2 * chat::limits::NOTIFY_DEADLINE_MS);
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(300);
/// A node closes an idle connection after five seconds, which no request may run into.
const IDLE_TIMEOUT: Duration = Duration::from_secs(1);
/// Limit for a response. A joining node gets the keys of all users: some kilobytes for each one that was destroyed.
const RESPONSE_BYTES: usize = 1 << 30;

#[derive(Debug, thiserror::Error)]
pub enum AdminError {
    #[error("{url:?} is not an address such as https://127.0.0.1:7413")]
    Url { url: String },
    #[error("the CA file holds no certificate")]
    Ca,
    #[error("cannot connect to {address}")]
    Connect { address: String, source: Box<dyn Error + Send + Sync> },
    #[error("no response from {address} within {within:?}")]
    Timeout { address: String, within: Duration },
    #[error("the connection to {address} failed")]
    Http { address: String, source: Box<dyn Error + Send + Sync> },
    #[error("{address} refused the admin token")]
    Unauthorized { address: String },
    #[error("{}", problem.message)]
    Refused { problem: AdminProblem },
    #[error("{address} responded with {status} in a format that this version does not support")]
    Form { address: String, status: u16 },
    #[error("cannot write the download")]
    Write(#[source] std::io::Error),
}

impl AdminError {
    /// The node refused the request with this code.
    pub fn has_code(&self, code: ErrorCode) -> bool {
        matches!(self, Self::Refused { problem } if problem.code == code.number())
    }
}

/// A client of one node's admin listener. It has a method for each row of [`crate::endpoints`]. Those that take a path
/// are for tests, which check the table from outside.
#[derive(Clone)]
pub struct AdminClient {
    http: Client,
    ca_pem: Bytes,
    /// `host:port`.
    address: String,
    token: Zeroizing<String>,
    timeout: Duration,
}

impl AdminClient {
    /// `url` is `https://host:port`. `ca_pem` is the authority of the node's certificate. `token` may be empty if only
    /// [`AdminClient::ready`] is used.
    pub fn new(url: &str, ca_pem: &[u8], token: &str) -> Result<Self, AdminError> {
        let address = address(url)?;
        let http = http_client(ca_pem, 0).ok_or(AdminError::Ca)?;
        let ca_pem = Bytes::copy_from_slice(ca_pem);
        Ok(Self { http, ca_pem, address, token: Zeroizing::new(token.to_owned()), timeout: TIMEOUT })
    }

    /// A client for another node of the cluster, with the same token.
    pub fn for_node(&self, url: &str) -> Result<Self, AdminError> {
        Ok(Self { address: address(url)?, ..self.clone() })
    }

    /// The same client for many requests in a row, which share a connection.
    pub fn keeping_alive(&self) -> Result<Self, AdminError> {
        Ok(Self { http: http_client(&self.ca_pem, 1).ok_or(AdminError::Ca)?, ..self.clone() })
    }

    /// The same client for requests that make the node call other servers, which may take longer.
    pub fn patient(&self) -> Self {
        Self { timeout: CALL_TIMEOUT, ..self.clone() }
    }

    /// Reads whether the node is ready for clients. This needs no token.
    pub async fn ready(&self) -> Result<Readiness, AdminError> {
        let request = async { self.parse(self.send(Method::GET, "/readyz", Vec::new()).await?).await };
        self.within(self.timeout, request).await
    }

    /// The listener's `host:port`.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// The metrics for monitoring: `campanile_...`, one value on each line.
    pub async fn metrics(&self) -> Result<String, AdminError> {
        let request = async { self.read(self.metrics_page().open().await?).await };
        let page = self.within(self.timeout, request).await?;
        String::from_utf8(page).map_err(|_| AdminError::Form { address: self.address.clone(), status: 200 })
    }

    /// Compares all replicas of a shard. It takes as long as reading their states.
    pub async fn verify(&self, shard: ShardId) -> Result<Comparison, AdminError> {
        let patient = Self { timeout: VERIFY_TIMEOUT, ..self.clone() };
        patient.verify_shard(&shard.0).await
    }

    /// Removes a node from the cluster permanently. The status shows the progress. With `accept_loss`, this includes
    /// files that only this node has.
    pub async fn remove_node(&self, node: NodeId, accept_loss: bool) -> Result<(), AdminError> {
        self.start_removal(&node, &accept_loss.then_some(NodeRemoval { accept_loss })).await.map(drop)
    }

    pub async fn set_app(&self, app: &AppId, changes: Vec<AppChange>) -> Result<AppInfo, AdminError> {
        self.change_app(app, &AppChanges { changes }).await
    }

    /// Sends a test notification to all devices of a user.
    pub async fn test_push(&self, app: &AppId, user: &UserId) -> Result<Vec<PushTested>, AdminError> {
        self.patient().send_test_push(app, user).await
    }

    /// Sends a request whose type is its endpoint.
    pub async fn call<R: AdminRequest>(&self, request: &R) -> Result<R::Response, AdminError> {
        self.request(R::METHOD, R::PATH, json(request)).await
    }

    /// Reads a resource.
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, AdminError> {
        self.request(Method::GET, path, Vec::new()).await
    }

    pub async fn post<T: DeserializeOwned>(&self, path: &str, what: &impl Serialize) -> Result<T, AdminError> {
        self.request(Method::POST, path, json(what)).await
    }

    /// Replaces a resource.
    pub async fn put<T: DeserializeOwned>(&self, path: &str, what: &impl Serialize) -> Result<T, AdminError> {
        self.request(Method::PUT, path, json(what)).await
    }

    /// Deletes a resource.
    pub async fn delete<T: DeserializeOwned>(&self, path: &str) -> Result<T, AdminError> {
        self.request(Method::DELETE, path, Vec::new()).await
    }

    /// Sends notices about an incident, or writes drafts of reports, without a playbook.
    pub async fn notify(&self, incident: u64, step: &ManualStep) -> Result<ManualStepResult, AdminError> {
        self.patient().send_notices(&incident, step).await
    }

    /// Requests an incident's evidence package, encrypted for the `recipients` (`age1…`), and writes it to `to` as it
    /// arrives. Returns its SHA-256 in hexadecimal.
    pub async fn evidence(
        &self,
        incident: u64,
        recipients: &[String],
        to: &mut (impl AsyncWrite + Unpin),
    ) -> Result<String, AdminError> {
        let headers = self.incident_evidence(&incident, &json!({ "for": recipients })).download(to).await?;
        let hash = headers.get(HASH_HEADER).and_then(|value| value.to_str().ok()).unwrap_or_default();
        Ok(hash.to_owned())
    }

    /// Requests a signed package about a period, encrypted for the `recipients` (`age1…`), and writes it to `to` as it
    /// arrives. The period ends now if it has no end. Returns what the package lacks, or an empty text.
    pub async fn period_evidence(
        &self,
        (since_ms, until_ms): (u64, Option<u64>),
        recipients: &[String],
        to: &mut (impl AsyncWrite + Unpin),
    ) -> Result<String, AdminError> {
        let query = json!({ "since_ms": since_ms, "until_ms": until_ms, "for": recipients });
        let headers = self.audit_evidence(&query).download(to).await?;
        let missing = headers.get(MISSING_HEADER).and_then(|value| value.to_str().ok()).unwrap_or_default();
        Ok(missing.to_owned())
    }

    /// Requests a copy of a user's data, which two people have approved, and writes it to `to` as it arrives.
    /// `format` is `zip` or `tar`.
    pub async fn disclosed(
        &self,
        number: u64,
        format: &str,
        to: &mut (impl AsyncWrite + Unpin),
    ) -> Result<(), AdminError> {
        self.copy_disclosure(&number, &json!({ "format": format })).download(to).await.map(drop)
    }

    /// Requests an export that two people have approved, and writes it to `to` as it arrives. It waits long for each
    /// part, because giving up costs the approval.
    pub async fn exported(&self, number: u64, to: &mut (impl AsyncWrite + Unpin)) -> Result<(), AdminError> {
        let patient = Self { timeout: DOWNLOAD_TIMEOUT, ..self.clone() };
        patient.copy_export(&number).download(to).await.map(drop)
    }

    /// Writes the content at a path to `to` as it arrives.
    pub async fn fetch(&self, path: &str, to: &mut (impl AsyncWrite + Unpin)) -> Result<(), AdminError> {
        AdminCall::new(self, Method::GET, path.to_owned()).download(to).await.map(drop)
    }

    async fn request<T: DeserializeOwned>(&self, method: Method, path: &str, body: Vec<u8>) -> Result<T, AdminError> {
        self.within(self.timeout, async { self.parse(self.open(method, path, body).await?).await }).await
    }

    pub async fn within<T>(
        &self,
        within: Duration,
        request: impl Future<Output = Result<T, AdminError>>,
    ) -> Result<T, AdminError> {
        let timed_out = |_| Err(AdminError::Timeout { address: self.address.clone(), within });
        timeout(within, request).await.unwrap_or_else(timed_out)
    }

    /// Sends a request, and fails if the node refuses it. The response's body is not read yet.
    pub async fn open(&self, method: Method, path: &str, body: Vec<u8>) -> Result<Response, AdminError> {
        let response = self.send(method, path, body).await?;
        match response.status() {
            status if status.is_success() => Ok(response),
            StatusCode::UNAUTHORIZED => Err(AdminError::Unauthorized { address: self.address.clone() }),
            _ => Err(AdminError::Refused { problem: self.parse(response).await? }),
        }
    }

    async fn send(&self, method: Method, path: &str, body: Vec<u8>) -> Result<Response, AdminError> {
        let request = self.http.request(method, format!("https://{}{}", self.address, keep_dot_names(path)));
        let request = request.bearer_auth(&*self.token).header(CONTENT_TYPE, "application/json").body(body);
        request.send().await.map_err(|error| self.connection_error(&error))
    }

    async fn parse<T: DeserializeOwned>(&self, response: Response) -> Result<T, AdminError> {
        let status = response.status().as_u16();
        let body = self.read(response).await?;
        // Some responses have no content.
        let json = if body.is_empty() { b"null" } else { body.as_slice() };
        serde_json::from_slice(json).map_err(|_| AdminError::Form { address: self.address.clone(), status })
    }

    async fn read(&self, mut response: Response) -> Result<Vec<u8>, AdminError> {
        let mut body = Vec::new();
        while let Some(part) = self.next_part(&mut response).await? {
            if body.len() + part.len() > RESPONSE_BYTES {
                return Err(self.http_error("the response is too long"));
            }
            body.extend_from_slice(&part);
        }
        Ok(body)
    }

    /// The next part of a response's body. `None` at its end.
    pub async fn next_part(&self, response: &mut Response) -> Result<Option<Bytes>, AdminError> {
        response.chunk().await.map_err(|error| self.connection_error(&error))
    }

    fn connection_error(&self, error: &reqwest::Error) -> AdminError {
        // The errors around the first cause only name layers of the HTTP client.
        let mut cause: &dyn Error = error;
        while let Some(source) = cause.source() {
            cause = source;
        }
        let source = cause.to_string().into();
        if error.is_connect() {
            return AdminError::Connect { address: self.address.clone(), source };
        }
        AdminError::Http { address: self.address.clone(), source }
    }

    pub(crate) fn http_error(&self, source: impl Into<Box<dyn Error + Send + Sync>>) -> AdminError {
        AdminError::Http { address: self.address.clone(), source: source.into() }
    }
}

/// A response that is not JSON.
pub struct Stream;

/// The body of a request without parameters. Its type determines the row: see [`AdminClient::call`].
pub trait AdminRequest: Serialize {
    type Response: DeserializeOwned;
    const METHOD: Method;
    const PATH: &'static str;
}

/// A request that is sent when it is awaited. `T` is its response.
#[must_use = "a request is only sent when it is awaited"]
pub struct AdminCall<'a, T> {
    pub(crate) admin: &'a AdminClient,
    method: Method,
    pub(crate) path: String,
    body: Vec<u8>,
    response: PhantomData<fn() -> T>,
}

impl<'a, T> AdminCall<'a, T> {
    pub(crate) fn new(admin: &'a AdminClient, method: Method, path: String) -> Self {
        Self { admin, method, path, body: Vec::new(), response: PhantomData }
    }

    /// Reads the response as another type, where the row only has a `Value`.
    pub fn read_as<U>(self) -> AdminCall<'a, U> {
        AdminCall { admin: self.admin, method: self.method, path: self.path, body: self.body, response: PhantomData }
    }

    pub(crate) fn body(self, body: &impl Serialize) -> Self {
        Self { body: json(body), ..self }
    }

    /// A body whose type only the server has.
    pub(crate) fn json(self, body: &Value) -> Self {
        self.body(body)
    }

    pub(crate) fn optional(self, body: &Option<impl Serialize>) -> Self {
        Self { body: body.as_ref().map(json).unwrap_or_default(), ..self }
    }

    pub(crate) fn bytes(self, body: &[u8]) -> Self {
        Self { body: body.to_vec(), ..self }
    }

    pub(crate) fn query(self, fields: &impl Serialize) -> Self {
        Self { path: self.path + &query(&json!(fields)), ..self }
    }
}

impl<T: DeserializeOwned> AdminCall<'_, T> {
    /// Sends the request, and keeps it for another attempt.
    pub async fn send(&self) -> Result<T, AdminError> {
        self.admin.request(self.method.clone(), &self.path, self.body.clone()).await
    }
}

impl<'a, T: DeserializeOwned + 'a> IntoFuture for AdminCall<'a, T> {
    type Output = Result<T, AdminError>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send + 'a>>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move { self.admin.request(self.method, &self.path, self.body).await })
    }
}

/// `?name=value&…` for the fields of an object. `null` is left out, and a list repeats its name.
fn query(fields: &Value) -> String {
    let mut query = String::new();
    for (name, values) in fields.as_object().into_iter().flatten() {
        let values = values.as_array().map_or(std::slice::from_ref(values), Vec::as_slice);
        for value in values.iter().filter(|value| !value.is_null()) {
            let value = value.as_str().map_or_else(|| value.to_string(), url_encode);
            query += &format!("{}{name}={value}", if query.is_empty() { '?' } else { '&' });
        }
    }
    query
}

impl AdminCall<'_, Stream> {
    pub(crate) async fn open(self) -> Result<Response, AdminError> {
        self.admin.open(self.method, &self.path, self.body).await
    }

    async fn download(self, to: &mut (impl AsyncWrite + Unpin)) -> Result<HeaderMap, AdminError> {
        let admin = self.admin;
        let mut response = admin.within(DOWNLOAD_TIMEOUT, self.open()).await?;
        while let Some(part) = admin.within(admin.timeout, admin.next_part(&mut response)).await? {
            to.write_all(&part).await.map_err(AdminError::Write)?;
        }
        to.flush().await.map_err(AdminError::Write)?;
        Ok(std::mem::take(response.headers_mut()))
    }
}

fn json(what: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(what).expect("plain fields serialize")
}

/// `host:port` of `https://host:port`.
fn address(url: &str) -> Result<String, AdminError> {
    let parsed = Url::parse(url).ok().filter(|parsed| parsed.scheme() == "https");
    let address = parsed.and_then(|parsed| Some(format!("{}:{}", parsed.host_str()?, parsed.port_or_known_default()?)));
    address.ok_or_else(|| AdminError::Url { url: url.to_owned() })
}

/// Trusts only the cluster's own authority. `None` if `ca_pem` has no valid certificate.
fn http_client(ca_pem: &[u8], idle_connections: usize) -> Option<Client> {
    let authorities = Certificate::from_pem_bundle(ca_pem).ok().filter(|found| !found.is_empty())?;
    let client = Client::builder().tls_certs_only(authorities).tls_version_min(Version::TLS_1_3).http1_only();
    let client = client.pool_max_idle_per_host(idle_connections).pool_idle_timeout(IDLE_TIMEOUT);
    client.no_proxy().redirect(Policy::none()).build().ok()
}

/// Writes the names `.` and `..` in a path as `:.` and `:..`, because URLs cannot have such segments.
fn keep_dot_names(path: &str) -> String {
    let (path, query) = path.split_at(path.find('?').unwrap_or(path.len()));
    let segment = |segment| if matches!(segment, "." | "..") { format!(":{segment}") } else { segment.to_owned() };
    path.split('/').map(segment).collect::<Vec<_>>().join("/") + query
}

/// User ids contain characters with a special meaning in a URL (RFC 3986, 2.1).
pub fn url_encode(text: &str) -> String {
    const SPECIAL: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b':');
    utf8_percent_encode(text, SPECIAL).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_https_addresses_are_accepted() {
        for url in ["http://127.0.0.1:1", "127.0.0.1:1", "https://", ""] {
            assert!(matches!(AdminClient::new(url, b"", ""), Err(AdminError::Url { .. })), "{url}");
        }
        assert!(matches!(AdminClient::new("https://[::1]:1", b"", ""), Err(AdminError::Ca)));
        assert_eq!(address("https://a.example").unwrap(), "a.example:443");
    }
}
