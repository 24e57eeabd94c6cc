//! Calls to providers and for key sets. They pass the guard of webhooks: that of the app, or the common one for staff.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use chat::ids::AppId;
use chat::limits;
use chat::provider::ProviderOwner;
use futures_util::future::BoxFuture;
use node_auth::{KeySets, TokenFault};
use node_base::app_key::NO_USABLE_KEY;
use node_base::config::host_in_url;
use node_base::net::outbound::{CallResponse, Outbound};
use node_base::public_key::{VerifyingKey, needs_other_key, read_header, verify_signature};
use parking_lot::Mutex;
use reqwest::Method;
use reqwest::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderValue};
use serde_json::Value;
use tokio::time::timeout;

use super::core::Discovery;
use super::fetched::{DocumentAge, FetchResult, FetchedDocument};

const DEADLINE: Duration = Duration::from_millis(limits::PROVIDER_DEADLINE_MS);
/// More documents than can be in use at once. The others are of providers and keys that were removed.
const DOCUMENTS: usize = (limits::APPS + 1) * (2 * limits::PROVIDERS + limits::TOKEN_KEYS);

/// By owner and address. An owner must not learn what only another one may fetch.
type FetchedDocuments = HashMap<(ProviderOwner, String), Arc<FetchedDocument>>;

/// Clones share connections and documents. Errors are sentences that name the server.
#[derive(Clone)]
pub(crate) struct ProviderCalls {
    outbound: Outbound,
    documents: Arc<Mutex<FetchedDocuments>>,
}

impl ProviderCalls {
    pub(super) fn new(outbound: Outbound) -> Self {
        Self { outbound, documents: Arc::default() }
    }

    /// A call with a form is a `POST`.
    async fn call(
        &self,
        owner: &ProviderOwner,
        url: &str,
        authorization: Option<String>,
        form: Option<String>,
    ) -> Result<CallResponse, String> {
        let host = host_in_url(url);
        let mut headers = HeaderMap::new();
        headers.insert(ACCEPT, HeaderValue::from_static("application/json"));
        if let Some(authorization) = authorization {
            let value =
                HeaderValue::try_from(authorization).map_err(|_| format!("{host} has issued an invalid token"))?;
            headers.insert(AUTHORIZATION, value);
        }
        if form.is_some() {
            headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/x-www-form-urlencoded"));
        }
        let method = if form.is_some() { Method::POST } else { Method::GET };
        let outbound = owner.app().map_or(&self.outbound, |app| self.outbound.for_app(app));
        let outbound = outbound.with_body_bytes(limits::PROVIDER_ANSWER_BYTES);
        let call = Box::pin(outbound.exchange(method, url, headers, form.map_or_else(Bytes::new, Bytes::from)));
        let answer = timeout(DEADLINE, call).await.map_err(|_| format!("{host} did not respond in time"))?;
        let (head, body) = answer.map_err(|failure| failure.reason)?.into_parts();
        Ok(CallResponse { status: head.status, retry_after: None, body })
    }

    async fn read(&self, owner: &ProviderOwner, url: &str, authorization: Option<String>) -> Result<Value, String> {
        json_of(&self.call(owner, url, authorization, None).await?, url)
    }

    async fn document(
        &self,
        owner: &ProviderOwner,
        url: &str,
        age: DocumentAge,
        check: impl FnOnce(&Value) -> Result<(), String> + Send + 'static,
    ) -> FetchResult {
        let document = {
            let mut documents = self.documents.lock();
            if documents.len() > DOCUMENTS {
                documents.clear();
            }
            documents.entry((owner.clone(), url.to_owned())).or_default().clone()
        };
        let calls = self.clone();
        let owner = owner.clone();
        let url = url.to_owned();
        let fetch = async move {
            let result = calls.read(&owner, &url, None).await.and_then(|value| check(&value).map(|()| value));
            if let Err(reason) = &result {
                tracing::warn!(event = "provider_unreachable", %owner, reason, "cannot fetch a key set or a provider's settings");
            }
            result
        };
        document.get(age, Box::pin(fetch)).await
    }

    pub(super) async fn discovery(
        &self,
        owner: &ProviderOwner,
        issuer: &str,
        age: DocumentAge,
    ) -> Result<Discovery, String> {
        let expected = issuer.to_owned();
        let check = move |document: &Value| Discovery::read(document, &expected).map(drop);
        let document = self.document(owner, &Discovery::url(issuer), age, check).await?;
        Discovery::read(&document, issuer)
    }

    pub(super) async fn key_set(
        &self,
        owner: &ProviderOwner,
        url: &str,
        age: DocumentAge,
    ) -> Result<Vec<VerifyingKey>, String> {
        // A set without keys replaces the old ones too: they may have been withdrawn.
        let host = host_in_url(url).to_owned();
        let check = move |set: &Value| match set["keys"].is_array() {
            true => Ok(()),
            false => Err(format!("{host} did not return a key set")),
        };
        let set = self.document(owner, url, age, check).await?;
        Ok(VerifyingKey::of_set(&set))
    }

    /// Fails unless the key set can be fetched now, and has a key that can be used.
    pub(crate) async fn check_key_set(&self, owner: &ProviderOwner, url: &str) -> Result<(), String> {
        match self.key_set(owner, url, DocumentAge::New).await?.is_empty() {
            true => Err(format!("the key set of {} {NO_USABLE_KEY}", host_in_url(url))),
            false => Ok(()),
        }
    }

    /// The claims of a token, if a key at `url` has signed it. The keys are fetched again if none fits.
    pub(super) async fn verify(
        &self,
        owner: &ProviderOwner,
        url: &str,
        token: &str,
    ) -> Result<Result<Value, TokenFault>, String> {
        let header = match read_header(token) {
            Ok(header) => header,
            Err(fault) => return Ok(Err(fault)),
        };
        let keys = self.key_set(owner, url, DocumentAge::Kept).await?;
        match verify_signature(token, &header, &keys) {
            Err(fault) if needs_other_key(fault) => {
                Ok(verify_signature(token, &header, &self.key_set(owner, url, DocumentAge::New).await?))
            }
            result => Ok(result),
        }
    }

    /// Redeems an authorization code (RFC 6749, 4.1.3). The answer has the tokens, or `error`.
    pub(super) async fn redeem(
        &self,
        owner: &ProviderOwner,
        discovery: &Discovery,
        (client_id, secret): (&str, Option<&str>),
        grant: &[(&str, &str)],
    ) -> Result<Value, String> {
        let mut form = [grant, &[("grant_type", "authorization_code")]].concat();
        let mut authorization = None;
        match secret {
            Some(secret) if discovery.takes_basic() => {
                let [id, secret] = [client_id, secret].map(|text| form_urlencoded::byte_serialize(text.as_bytes()));
                let pair = format!("{}:{}", id.collect::<String>(), secret.collect::<String>());
                authorization = Some(format!("Basic {}", STANDARD.encode(pair)));
            }
            Some(secret) => form.extend([("client_id", client_id), ("client_secret", secret)]),
            None => form.push(("client_id", client_id)),
        }
        let form = serde_urlencoded::to_string(form).expect("pairs of texts serialize");
        let answer = self.call(owner, &discovery.token_endpoint, authorization, Some(form)).await?;
        match serde_json::from_slice::<Value>(&answer.body) {
            Ok(refusal) if answer.status.is_client_error() && refusal["error"].is_string() => Ok(refusal),
            _ => json_of(&answer, &discovery.token_endpoint),
        }
    }

    pub(super) async fn user_info(&self, owner: &ProviderOwner, url: &str, token: &str) -> Result<Value, String> {
        self.read(owner, url, Some(format!("Bearer {token}"))).await
    }
}

fn json_of(answer: &CallResponse, url: &str) -> Result<Value, String> {
    let host = host_in_url(url);
    answer.check_status(host).map_err(|failure| failure.reason)?;
    let value = serde_json::from_slice::<Value>(&answer.body).ok().filter(Value::is_object);
    value.ok_or_else(|| {
        format!("{host} did not return JSON, or returned over {} KiB", limits::PROVIDER_ANSWER_BYTES >> 10)
    })
}

impl KeySets for ProviderCalls {
    fn keys<'a>(&'a self, app: &'a AppId, url: &'a str, is_outdated: bool) -> BoxFuture<'a, Option<Vec<VerifyingKey>>> {
        let age = if is_outdated { DocumentAge::New } else { DocumentAge::Kept };
        Box::pin(async move { self.key_set(&ProviderOwner::App(app.clone()), url, age).await.ok() })
    }
}
