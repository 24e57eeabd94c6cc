//! Sealed files in the operator's S3 store, one object for each. An object is either complete or absent, even after
//! errors.

use std::net::IpAddr;
use std::path::Path as FilePath;
use std::time::Duration;

use actix_web::http::Uri;
use anyhow::{Context, ensure};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http_body_util::{BodyExt, Limited};
use node_base::config::{BucketSection, read_secret_text};
use node_base::net::outbound::{OutboundProxy, read_ca};
use object_store::aws::{AmazonS3, AmazonS3Builder};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpResponseBody, HttpService,
    ReqwestConnector,
};
use object_store::path::Path;
use object_store::{
    BackoffConfig, Certificate, ClientOptions, Error, GetOptions, MultipartUpload, ObjectStore, ObjectStoreExt,
    PutPayload, RetryConfig,
};
use tokio::fs::File;
use tokio::io::{self, AsyncReadExt};
use uuid::Uuid;

const MIB: u64 = 1024 * 1024;
/// The size of a part, which is also the memory that an upload needs. The smallest one that S3 accepts.
pub(super) const PART_BYTES: u64 = 5 * MIB;
/// Size limit of a response's body. Reads ask for far less.
const ANSWER_BYTES: usize = 12 * MIB as usize;
/// Maximum number of parts in S3.
const PARTS: u64 = 10_000;
/// The longest silence of the store, including the time to send a part.
const READ_TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit for one request. S3 takes minutes to put large files together, and sends spaces meanwhile.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(600);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const RETRIES: usize = 4;
/// No retry starts later than this.
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, thiserror::Error)]
pub(crate) enum BucketError {
    /// An error of the store or of the connection. A later attempt may succeed.
    #[error("the bucket: {0}")]
    Store(String),
    #[error("an encrypted file cannot be read")]
    File(#[from] io::Error),
}

/// Cheap to clone. No `Debug`, because it contains credentials.
#[derive(Clone)]
pub(crate) struct Bucket {
    store: AmazonS3,
    prefix: Path,
    /// The bucket and its store, for operators.
    name: String,
}

impl Bucket {
    /// Reads the credentials. Does not connect to the store yet. The authorities in `ca` are trusted besides the system's.
    pub(crate) fn open(section: &BucketSection, proxy: &OutboundProxy, ca: Option<&FilePath>) -> anyhow::Result<Self> {
        Self::with_timeouts(section, proxy, ca, READ_TIMEOUT, REQUEST_TIMEOUT)
    }

    fn with_timeouts(
        section: &BucketSection,
        proxy: &OutboundProxy,
        ca: Option<&FilePath>,
        read_timeout: Duration,
        request_timeout: Duration,
    ) -> anyhow::Result<Self> {
        let address = BucketAddress::of(section)?;
        let access_key = read_secret_text(&section.access_key_file)?;
        let secret_key = read_secret_text(&section.secret_key_file)?;
        let mut client = ClientOptions::new()
            .with_user_agent(reqwest::header::HeaderValue::from_static(node_base::net::outbound::PROGRAM))
            .with_allow_http(address.is_loopback)
            .with_connect_timeout(CONNECT_TIMEOUT)
            .with_read_timeout(read_timeout)
            .with_timeout(request_timeout);
        // The configuration names the store, so the proxy may look it up.
        let proxy = if address.is_loopback { &OutboundProxy::default() } else { proxy };
        let (url, no_proxy) = proxy.settings();
        client = client.with_proxy_url(url).with_proxy_excludes(no_proxy);
        for authority in ca.map(read_ca).transpose()?.unwrap_or_default() {
            client = client.with_root_certificate(Certificate::from_der(&authority)?);
        }
        let backoff = BackoffConfig { max_backoff: Duration::from_secs(5), ..BackoffConfig::default() };
        let mut store = AmazonS3Builder::new()
            .with_bucket_name(&section.name)
            .with_region(address.region)
            .with_virtual_hosted_style_request(address.is_virtual_host)
            .with_access_key_id(access_key.as_str())
            .with_secret_access_key(secret_key.as_str())
            // Not every store supports bulk deletion.
            .with_disable_bulk_delete(true)
            .with_client_options(client)
            .with_http_connector(LimitedAnswers(ReqwestConnector::default()))
            .with_retry(RetryConfig { backoff, max_retries: RETRIES, retry_timeout: RETRY_TIMEOUT });
        if let Some(endpoint) = address.endpoint {
            store = store.with_endpoint(endpoint);
        }
        let prefix = Path::parse(&section.prefix).context("the bucket's prefix is not a valid object path")?;
        let service = if section.endpoint.is_empty() { "AWS" } else { &section.endpoint };
        Ok(Self { store: store.build()?, prefix, name: format!("{} at {service}", section.name) })
    }

    /// Names the bucket with the error.
    pub(super) fn describe(&self, error: &BucketError) -> String {
        match error {
            BucketError::Store(reason) => format!("{}: {reason}", self.name),
            BucketError::File(_) => error.to_string(),
        }
    }

    /// Uploads a sealed file from the disk, with a few MiB in memory at a time. The object is either complete or
    /// absent.
    pub(crate) async fn put(&self, file: Uuid, from: &FilePath) -> Result<(), BucketError> {
        let object = self.object(file);
        let mut source = File::open(from).await?;
        let bytes = source.metadata().await?.len();
        if bytes <= PART_BYTES {
            let whole = next_part(&mut source, bytes).await?;
            self.store.put(&object, whole).await?;
            return Ok(());
        }
        let mut upload = self.store.put_multipart(&object).await?;
        let sent = send_parts(upload.as_mut(), &mut source, bytes).await;
        if sent.is_err() {
            // If this fails, the bucket's own rule for incomplete uploads removes the parts.
            let _ = upload.abort().await;
        }
        sent
    }

    /// Reads the bytes `from..to`, or fewer if the object ends before. `None` if there is no such object.
    pub(crate) async fn read(&self, file: Uuid, from: u64, to: u64) -> Result<Option<Bytes>, BucketError> {
        none_if_missing(self.store.get_range(&self.object(file), from..to).await)
    }

    /// Deletes an object. Succeeds if it does not exist.
    pub(crate) async fn delete(&self, file: Uuid) -> Result<(), BucketError> {
        none_if_missing(self.store.delete(&self.object(file)).await).map(drop)
    }

    /// Returns the size of an object. `None` if there is no such object.
    pub(crate) async fn size(&self, file: Uuid) -> Result<Option<u64>, BucketError> {
        // HEAD is not used: without a body the response does not distinguish a missing object from a missing bucket.
        let first = GetOptions::new().with_range(Some(0..1));
        let found = none_if_missing(self.store.get_opts(&self.object(file), first).await)?;
        Ok(found.map(|object| object.meta.size))
    }

    /// Returns true if the bucket keeps the bytes of deleted objects as versions. Writes and deletes one byte to find
    /// out, because the node's credentials need no right to read the bucket's settings.
    pub(crate) async fn keeps_versions(&self) -> Result<bool, BucketError> {
        // No file has this id.
        let probe = Uuid::nil();
        let written = self.store.put(&self.object(probe), PutPayload::from_static(b"?")).await?;
        self.delete(probe).await?;
        // A bucket whose versioning is suspended gives every object the version `null`.
        Ok(written.version.is_some_and(|version| !version.is_empty() && version != "null"))
    }

    fn object(&self, file: Uuid) -> Path {
        self.prefix.clone().join(file.to_string())
    }
}

/// Wraps the library's connector and its client, which would keep a body of any size, and allocate any `Content-Length`.
#[derive(Debug)]
struct LimitedAnswers<T>(T);

impl HttpConnector for LimitedAnswers<ReqwestConnector> {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(LimitedAnswers(self.0.connect(options)?)))
    }
}

impl HttpService for LimitedAnswers<HttpClient> {
    fn call<'a: 'call, 'call>(&'a self, request: HttpRequest) -> BoxFuture<'call, Result<HttpResponse, HttpError>> {
        Box::pin(async move { Ok(self.0.execute(request).await?.map(limit_body)) })
    }
}

fn limit_body(body: HttpResponseBody) -> HttpResponseBody {
    HttpResponseBody::new(Limited::new(body, ANSWER_BYTES).map_err(|error| match error.downcast::<HttpError>() {
        Ok(error) => *error,
        Err(too_long) => HttpError::new_boxed(HttpErrorKind::Decode, too_long),
    }))
}

async fn send_parts(upload: &mut dyn MultipartUpload, source: &mut File, bytes: u64) -> Result<(), BucketError> {
    let part_bytes = part_bytes(bytes);
    let mut left = bytes;
    while left > 0 {
        let part = left.min(part_bytes);
        let payload = next_part(source, part).await?;
        upload.put_part(payload).await?;
        left -= part;
    }
    upload.complete().await?;
    Ok(())
}

/// Reads exactly `bytes` bytes. A file that has become shorter is not uploaded.
async fn next_part(source: &mut File, bytes: u64) -> io::Result<PutPayload> {
    let mut part = Vec::with_capacity(usize::try_from(bytes).unwrap_or(0));
    let read = source.take(bytes).read_to_end(&mut part).await?;
    if read as u64 == bytes { Ok(part.into()) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
}

/// All parts except the last have this size, and there are no more than S3 allows.
fn part_bytes(bytes: u64) -> u64 {
    bytes.div_ceil(PARTS).next_multiple_of(MIB).max(PART_BYTES)
}

/// The address of the store, and the way in which it contains the bucket's name.
#[derive(Debug, PartialEq, Eq)]
struct BucketAddress {
    /// Includes the bucket's name if that is part of the host name. `None` stands for AWS.
    endpoint: Option<String>,
    region: String,
    is_virtual_host: bool,
    is_loopback: bool,
}

impl BucketAddress {
    fn of(section: &BucketSection) -> anyhow::Result<Self> {
        let BucketSection { endpoint, region, name, path_style, .. } = section;
        let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
        ensure!(!name.is_empty() && name.chars().all(fits), "`{name}` is not a valid bucket name");
        // AWS requires this. But a wildcard certificate does not cover names with a dot.
        let is_virtual_host = (endpoint.is_empty() || !path_style) && !name.contains('.');
        if endpoint.is_empty() {
            ensure!(!region.is_empty() && region.chars().all(fits), "a bucket of AWS needs its region");
            return Ok(Self { endpoint: None, region: region.clone(), is_virtual_host, is_loopback: false });
        }
        let uri: Uri = endpoint.parse().with_context(|| format!("`{endpoint}` is not the address of a store"))?;
        let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
        let ip: Option<IpAddr> = host.parse().ok();
        let is_loopback = host == "localhost" || ip.is_some_and(|ip| ip.is_loopback());
        let scheme = uri.scheme_str().unwrap_or_default();
        ensure!(scheme == "https" || (scheme == "http" && is_loopback), "`{endpoint}` must begin with https://");
        let authority = uri.authority().map_or("", |authority| authority.as_str());
        ensure!(
            !authority.contains('@') && uri.query().is_none(),
            "`{endpoint}` may only have a host, a port and a path"
        );
        let is_virtual_host = is_virtual_host && ip.is_none() && !is_loopback;
        let bucket = if is_virtual_host { format!("{name}.") } else { String::new() };
        let endpoint = format!("{scheme}://{bucket}{authority}{}", uri.path().trim_end_matches('/'));
        // Most other stores have a single region with this name.
        let region = if region.is_empty() { "us-east-1" } else { region };
        Ok(Self { endpoint: Some(endpoint), region: region.to_owned(), is_virtual_host, is_loopback })
    }
}

/// Returns `None` if there is no such object. A missing bucket or store is an error: its files are not deleted.
fn none_if_missing<T>(result: object_store::Result<T>) -> Result<Option<T>, BucketError> {
    match result {
        Ok(answer) => Ok(Some(answer)),
        Err(Error::NotFound { source, .. }) if source.to_string().contains("<Code>NoSuchKey</Code>") => Ok(None),
        Err(error) => Err(error.into()),
    }
}

impl From<Error> for BucketError {
    fn from(error: Error) -> Self {
        Self::Store(describe(&error))
    }
}

/// Describes an error for operators: by the status and S3's error code, or by the connection error. Nothing else of the
/// response is used, because it may repeat the request with its access key.
fn describe(error: &dyn std::error::Error) -> String {
    let text = error.to_string();
    let code = text.split_once("<Code>").and_then(|(_, rest)| rest.split_once("</Code>")).map(|(code, _)| code);
    let status = text.split_once("status code: ").and_then(|(_, rest)| rest.split(':').next());
    match (status, code) {
        (Some(status), Some(code)) => format!("{status}, {code}"),
        (Some(only), None) | (None, Some(only)) => only.trim().to_owned(),
        (None, None) => innermost(error).to_string(),
    }
}

fn innermost(error: &dyn std::error::Error) -> &dyn std::error::Error {
    std::iter::successors(Some(error), |error| error.source()).last().unwrap_or(error)
}

#[cfg(test)]
#[path = "bucket_aws_tests.rs"]
mod aws_tests;
#[cfg(test)]
#[path = "bucket_tests.rs"]
mod tests;
