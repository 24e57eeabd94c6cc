//! Sends notifications through push services, in the format of each.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use chat::wire::{PushCarrier, PushTarget};
use jsonwebtoken::{Algorithm, Header};
use node_base::clock::{rfc3339, unix_ms};
use node_base::config::host_in_url;
use node_base::net::outbound::signing::{SigningKey, signed_headers};
use node_base::net::outbound::{CallPurpose, CallResponse, Outbound};
use node_control::push_credentials::PushCredentials;
use parking_lot::Mutex;
use reqwest::StatusCode;
use reqwest::header::{AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue};
use serde::Serialize;
use serde_json::{Value, json};
use uuid::Uuid;

use super::apple::AppleConnection;
use super::encryption::encrypt;
use super::notification::{Notification, NotificationKind, aps, fcm_message, urgency};
use super::retries::{APPLE_ERROR_PAUSE, BUSY_PAUSE};

/// Time for which a carrier keeps a notification for a device that is offline, in seconds.
pub(super) const TTL_S: u64 = 24 * 3_600;
/// Time for which a signed token is used, in seconds. Shorter than every carrier's maximum, and longer than Apple's
/// minimum.
pub(super) const TOKEN_S: u64 = 40 * 60;
/// iOS makes an app ring for each push by PushKit, also for a call that has ended meanwhile.
const PUSH_KIT_TTL_S: u64 = 5;
/// The name of this token in the cache. The other tokens have the addresses of push services as names.
const FCM_TOKEN: &str = "fcm";
const FCM_SCOPE: &str = "https://www.googleapis.com/auth/firebase.messaging";

/// A token in the form of those of Apple, which no device has; and what carriers answer to it if the credentials are right.
const UNKNOWN_TOKEN: &str = "0000000000000000000000000000000000000000000000000000000000000000";
const TOKEN_COMPLAINTS: [&str; 2] = ["BadDeviceToken", "INVALID_ARGUMENT"];
const ACCEPTS_KEY: &str = "answers, and accepts the app's key";

/// The result of sending a notification.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum PushOutcome {
    Accepted,
    /// The device is no longer registered.
    Gone,
    /// A later attempt may succeed. `after` is the pause that the push service wants.
    Retry {
        reason: String,
        after: Option<Duration>,
    },
    Refused(String),
}

impl PushOutcome {
    fn retry(reason: impl Into<String>) -> Self {
        Self::Retry { reason: reason.into(), after: None }
    }
}

/// The two addresses that an app has on an iPhone.
#[derive(Clone, Copy)]
enum AppleToken<'a> {
    Device(&'a str),
    PushKit(&'a str),
}

pub(super) struct Carriers {
    outbound: Outbound,
    /// For push services that devices name.
    to_devices: Outbound,
    credentials: BTreeMap<PushCarrier, PushCredentials>,
    apple: Option<Arc<AppleConnection>>,
    /// Carriers that have accepted a notification with these credentials. Before that, a token that does not fit may be
    /// the operator's mistake.
    working: Mutex<BTreeSet<PushCarrier>>,
    /// Notifications may contain texts.
    texts: bool,
    /// Signed tokens by audience, with the time until which they are used, in Unix seconds.
    tokens: Mutex<HashMap<String, (String, u64)>>,
}

impl Carriers {
    pub(super) fn new(
        outbound: Outbound,
        credentials: BTreeMap<PushCarrier, PushCredentials>,
        apple: Option<Arc<AppleConnection>>,
        texts: bool,
    ) -> Self {
        let to_devices = outbound.for_purpose(CallPurpose::Devices);
        Self { outbound, to_devices, credentials, apple, working: Mutex::default(), texts, tokens: Mutex::default() }
    }

    /// True if the app has no credentials that are enabled.
    pub(super) fn is_empty(&self) -> bool {
        self.credentials.is_empty()
    }

    /// The carriers with their servers. `None` if the devices name them.
    pub(super) fn servers(&self) -> impl Iterator<Item = (PushCarrier, Option<String>)> {
        self.credentials.iter().map(|(carrier, credentials)| {
            let server = match credentials {
                PushCredentials::Web { .. } => None,
                PushCredentials::Apns { server, .. } | PushCredentials::Fcm { server, .. } => Some(server),
                PushCredentials::Backend { url, .. } => Some(url),
            };
            (*carrier, server.map(|server| host_in_url(server).to_owned()))
        })
    }

    /// Checks a carrier with a token that no device has. A backend only gets a request without content.
    pub(super) async fn check(&self, carrier: PushCarrier) -> Result<String, String> {
        if let Some(PushCredentials::Backend { url, .. }) = self.credentials.get(&carrier) {
            let response = self.outbound.head(url).await.map_err(|failure| failure.reason)?;
            return Ok(format!("is reachable: answers {}", response.status));
        }
        let to = PushTarget { carrier, token: UNKNOWN_TOKEN.to_owned(), keys: None, quiet: None };
        let notification = Notification {
            topic: String::new(),
            content: json!({}),
            title: String::new(),
            badge: None,
            unread: None,
            kind: NotificationKind::Read,
            call_token: None,
        };
        match self.send(&to, &notification).await {
            PushOutcome::Accepted | PushOutcome::Gone => Ok(ACCEPTS_KEY.to_owned()),
            PushOutcome::Refused(why) if TOKEN_COMPLAINTS.iter().any(|complaint| why.ends_with(complaint)) => {
                Ok(ACCEPTS_KEY.to_owned())
            }
            PushOutcome::Refused(why) | PushOutcome::Retry { reason: why, .. } => Err(why),
        }
    }

    pub(super) async fn send(&self, to: &PushTarget, notification: &Notification) -> PushOutcome {
        let Some(credentials) = self.credentials.get(&to.carrier) else {
            return PushOutcome::Refused(format!("the app has no enabled credentials for {:?}", to.carrier));
        };
        let mut content = notification.content.clone();
        if let (PushCarrier::Web, Some(unread)) = (to.carrier, &notification.unread) {
            content["unread"] = json!(unread);
        }
        let sealed = match &to.keys {
            Some(keys) => match encrypt(keys, &to_json(&content)) {
                Some(sealed) => Some(sealed),
                None => return PushOutcome::Refused("cannot encrypt the notification for the device".to_owned()),
            },
            None => None,
        };
        if let Some(outcome) = self.ring_iphone(to, notification, sealed.as_deref()).await {
            return outcome;
        }
        let outcome = match credentials {
            PushCredentials::Web { contact, .. } => self.web(credentials, contact, to, notification, sealed).await,
            PushCredentials::Apns { .. } => {
                self.apns(credentials, AppleToken::Device(&to.token), notification, sealed).await
            }
            PushCredentials::Fcm { .. } => self.fcm(credentials, to, notification, sealed).await,
            PushCredentials::Backend { url, secret } => self.backend(url, secret, to, notification, sealed).await,
        };
        let outcome = outcome.unwrap_or_else(|failed| failed);
        if outcome == PushOutcome::Accepted {
            self.working.lock().insert(to.carrier);
        }
        outcome
    }

    /// Rings by PushKit, which Firebase cannot do. Nothing else may go this way: iOS ends an app that shows no call for
    /// it. Returns `None` if the device is to get an ordinary notification.
    async fn ring_iphone(
        &self,
        to: &PushTarget,
        notification: &Notification,
        sealed: Option<&[u8]>,
    ) -> Option<PushOutcome> {
        notification.kind.rings_until_ms()?;
        let is_phone = matches!(to.carrier, PushCarrier::Apns | PushCarrier::Fcm);
        let token = AppleToken::PushKit(notification.call_token.as_deref().filter(|_| is_phone)?);
        let credentials = self.credentials.get(&PushCarrier::Apns)?;
        let outcome = Box::pin(self.apns(credentials, token, notification, sealed.map(<[u8]>::to_vec))).await;
        let why = match outcome.unwrap_or_else(|failed| failed) {
            PushOutcome::Gone => "Apple does not know the token".to_owned(),
            PushOutcome::Refused(why) => why,
            outcome => return Some(outcome),
        };
        tracing::warn!(event = "push_refused", why, "cannot ring by PushKit, sending an ordinary notification");
        None
    }

    /// The outcome for a token that is dead, unless the credentials are wrong for all devices.
    fn mismatch(&self, carrier: PushCarrier, status: StatusCode, server: &str, reason: &str) -> PushOutcome {
        match self.working.lock().contains(&carrier) {
            true => PushOutcome::Gone,
            false => refusal(status, server, reason),
        }
    }

    /// RFC 8030, with VAPID (RFC 8292).
    async fn web(
        &self,
        credentials: &PushCredentials,
        contact: &str,
        to: &PushTarget,
        notification: &Notification,
        sealed: Option<Vec<u8>>,
    ) -> Result<PushOutcome, PushOutcome> {
        let endpoint = reqwest::Url::parse(&to.token).map_err(|_| PushOutcome::Gone)?;
        let audience = endpoint.origin().ascii_serialization();
        let token = self.cached_token(&audience, || {
            let claims = json!({ "aud": audience, "exp": unix_ms() / 1_000 + 2 * TOKEN_S, "sub": contact });
            sign_token(credentials, Header::new(Algorithm::ES256), &claims)
        })?;
        let key = credentials.web_key().unwrap_or_default();
        let headers = headers(&[
            (AUTHORIZATION, &format!("vapid t={token}, k={key}")),
            (CONTENT_ENCODING, "aes128gcm"),
            (CONTENT_TYPE, "application/octet-stream"),
            (HeaderName::from_static("ttl"), &notification.kind.ttl_s().to_string()),
            (HeaderName::from_static("topic"), &notification.topic),
            (HeaderName::from_static("urgency"), urgency(notification.kind)),
        ])?;
        let response = post(&self.to_devices, &to.token, headers, sealed.unwrap_or_default().into()).await?;
        Ok(match response.status {
            StatusCode::NOT_FOUND | StatusCode::GONE => PushOutcome::Gone,
            _ => outcome_of(&response, &to.token),
        })
    }

    async fn apns(
        &self,
        credentials: &PushCredentials,
        to: AppleToken<'_>,
        notification: &Notification,
        sealed: Option<Vec<u8>>,
    ) -> Result<PushOutcome, PushOutcome> {
        let (PushCredentials::Apns { topic, server, .. }, Some(apple)) = (credentials, &self.apple) else {
            return Ok(PushOutcome::Gone);
        };
        let (AppleToken::Device(device) | AppleToken::PushKit(device)) = to;
        if !device.chars().all(|c| c.is_ascii_alphanumeric()) {
            return Ok(PushOutcome::Gone);
        }
        let token = apple.token(credentials)?;
        let is_read = notification.kind == NotificationKind::Read;
        // Apple keeps one notification for a device that is off. One that removes another must not take its place.
        let expires_s = match to {
            _ if is_read => 0,
            AppleToken::PushKit(_) => unix_ms() / 1_000 + notification.kind.ttl_s().min(PUSH_KIT_TTL_S),
            AppleToken::Device(_) => unix_ms() / 1_000 + notification.kind.ttl_s(),
        };
        let (push_type, topic, aps) = match to {
            AppleToken::PushKit(_) => ("voip", format!("{topic}.voip"), json!({})),
            AppleToken::Device(_) => (if is_read { "background" } else { "alert" }, topic.clone(), aps(notification)),
        };
        let headers = headers(&[
            (AUTHORIZATION, &format!("bearer {token}")),
            (HeaderName::from_static("apns-topic"), &topic),
            (HeaderName::from_static("apns-push-type"), push_type),
            (HeaderName::from_static("apns-priority"), if is_read { "5" } else { "10" }),
            (HeaderName::from_static("apns-collapse-id"), &notification.topic),
            (HeaderName::from_static("apns-expiration"), &expires_s.to_string()),
        ])?;
        let mut body = json!({ "aps": aps, "campanile": to_base64(sealed) });
        // CallKit needs these before the app has a connection. They name nobody.
        if let AppleToken::PushKit(_) = to {
            let content = &notification.content;
            body["call"] = json!({
                "topic": notification.topic, "seq": content["seq"], "video": content["call"]["video"] == true,
                "until_ms": notification.kind.rings_until_ms(),
            });
        }
        let ask = async |server: &str| {
            post(&apple.outbound, &format!("{server}/3/device/{device}"), headers.clone(), to_json(&body)).await
        };
        let mut response = ask(server).await?;
        // A key may be valid in one environment only, so a refusal by the other one says nothing.
        if apple_reason(&response) == "BadDeviceToken"
            && let Some(other) = other_environment(server).filter(|_| device != UNKNOWN_TOKEN)
            && let Ok(second) = Box::pin(ask(&other)).await
            && !matches!(second.status, StatusCode::BAD_REQUEST | StatusCode::FORBIDDEN)
        {
            response = second;
        }
        Ok(match (response.status, apple_reason(&response).as_str()) {
            (StatusCode::GONE, _) | (_, "Unregistered") => PushOutcome::Gone,
            (status, reason @ ("BadDeviceToken" | "DeviceTokenNotForTopic")) => {
                self.mismatch(PushCarrier::Apns, status, server, reason)
            }
            (_, "ExpiredProviderToken") => {
                apple.renew_token(&token);
                PushOutcome::retry("the provider token has expired")
            }
            (status, reason) if status.is_client_error() && !reason.is_empty() => refusal(status, server, reason),
            // The server is being replaced: another one answers at once.
            (_, "Shutdown") => PushOutcome::retry(format!("{} is shutting down", host_in_url(server))),
            (status, _) => match outcome_of(&response, server) {
                PushOutcome::Retry { reason, after: None }
                    if status.is_server_error() && notification.kind.rings_until_ms().is_none() =>
                {
                    PushOutcome::Retry { reason, after: Some(APPLE_ERROR_PAUSE) }
                }
                outcome => outcome,
            },
        })
    }

    async fn fcm(
        &self,
        credentials: &PushCredentials,
        to: &PushTarget,
        notification: &Notification,
        sealed: Option<Vec<u8>>,
    ) -> Result<PushOutcome, PushOutcome> {
        let PushCredentials::Fcm { project_id, server, .. } = credentials else { return Ok(PushOutcome::Gone) };
        let token = self.access_token(credentials).await?;
        let headers = headers(&[(AUTHORIZATION, &format!("Bearer {token}")), (CONTENT_TYPE, "application/json")])?;
        let message = fcm_message(to, notification, sealed);
        let url = format!("{server}/v1/projects/{project_id}/messages:send");
        let response = post(&self.outbound, &url, headers, to_json(&json!({ "message": message }))).await?;
        let reply: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        let details = reply["error"]["details"].as_array().cloned().unwrap_or_default();
        let reason = details.iter().find_map(|detail| detail["errorCode"].as_str()).unwrap_or_default();
        Ok(match (response.status, reason) {
            (_, "UNREGISTERED") => PushOutcome::Gone,
            (status, reason @ "SENDER_ID_MISMATCH") => self.mismatch(PushCarrier::Fcm, status, server, reason),
            (status, reason @ "INVALID_ARGUMENT") if is_about_token(&reply) => {
                self.mismatch(PushCarrier::Fcm, status, server, reason)
            }
            (StatusCode::UNAUTHORIZED, _) => {
                self.tokens.lock().remove(FCM_TOKEN);
                PushOutcome::retry("the access token was rejected")
            }
            (status, reason) if status.is_client_error() && !reason.is_empty() && reason != "QUOTA_EXCEEDED" => {
                refusal(status, server, reason)
            }
            _ => outcome_of(&response, server),
        })
    }

    /// OAuth 2.0 for a service account (RFC 7523).
    async fn access_token(&self, credentials: &PushCredentials) -> Result<String, PushOutcome> {
        let PushCredentials::Fcm { client_email, token_uri, .. } = credentials else {
            return Err(PushOutcome::Gone);
        };
        let now_s = unix_ms() / 1_000;
        if let Some((token, _)) = self.tokens.lock().get(FCM_TOKEN).filter(|(_, until_s)| now_s < *until_s) {
            return Ok(token.clone());
        }
        let claims =
            json!({ "iss": client_email, "scope": FCM_SCOPE, "aud": token_uri, "iat": now_s, "exp": now_s + 3_600 });
        let assertion = sign_token(credentials, Header::new(Algorithm::RS256), &claims)?;
        let headers = headers(&[(CONTENT_TYPE, "application/x-www-form-urlencoded")])?;
        let body = format!("grant_type=urn%3Aietf%3Aparams%3Aoauth%3Agrant-type%3Ajwt-bearer&assertion={assertion}");
        let response = post(&self.outbound, token_uri, headers, body.into()).await?;
        let reply: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        let Some(token) = reply["access_token"].as_str() else {
            let host = host_in_url(token_uri);
            return Err(PushOutcome::retry(format!("{host} returned no token: {}", response.status)));
        };
        let lasts_s = reply["expires_in"].as_u64().unwrap_or(TOKEN_S).saturating_sub(60).min(TOKEN_S);
        self.tokens.lock().insert(FCM_TOKEN.to_owned(), (token.to_owned(), now_s + lasts_s));
        Ok(token.to_owned())
    }

    async fn backend(
        &self,
        url: &str,
        secret: &str,
        to: &PushTarget,
        notification: &Notification,
        sealed: Option<Vec<u8>>,
    ) -> Result<PushOutcome, PushOutcome> {
        let key =
            SigningKey::read(secret).map_err(|_| PushOutcome::Refused("the secret is not a valid key".to_owned()))?;
        let id = format!("evt_{}", Uuid::now_v7().simple());
        let mut data = json!({ "token": to.token, "topic": notification.topic, "badge": notification.badge });
        // A device without keys cannot show the text itself, so the app's backend writes it.
        if self.texts && sealed.is_none() {
            data["content"] = notification.content.clone();
        }
        data["sealed"] = json!(to_base64(sealed));
        if notification.kind.is_quiet() {
            data["quiet"] = json!(true);
        }
        if let Some(until_ms) = notification.kind.rings_until_ms() {
            data["until_ms"] = json!(until_ms);
            data["call_token"] = json!(notification.call_token);
        }
        let kind = match notification.kind {
            NotificationKind::Message | NotificationKind::Update => "push.message",
            NotificationKind::Call(alert) => {
                data["call"] = json!(alert.name());
                "push.message"
            }
            NotificationKind::Recalled | NotificationKind::Expired | NotificationKind::Read => {
                data["reason"] = json!(notification.kind.name());
                "push.read"
            }
        };
        let body = to_json(&json!({ "id": id, "type": kind, "timestamp": rfc3339(unix_ms()), "data": data }));
        let headers = signed_headers(&[key], &id, unix_ms(), &body);
        let response = post(&self.outbound, url, headers, body).await?;
        Ok(if response.status == StatusCode::GONE { PushOutcome::Gone } else { outcome_of(&response, url) })
    }

    fn cached_token(
        &self,
        audience: &str,
        make: impl FnOnce() -> Result<String, PushOutcome>,
    ) -> Result<String, PushOutcome> {
        let now_s = unix_ms() / 1_000;
        let mut tokens = self.tokens.lock();
        tokens.retain(|_, (_, until_s)| now_s < *until_s);
        if let Some((token, _)) = tokens.get(audience) {
            return Ok(token.clone());
        }
        let made = make()?;
        tokens.insert(audience.to_owned(), (made.clone(), now_s + TOKEN_S));
        Ok(made)
    }
}

fn apple_reason(response: &CallResponse) -> String {
    let reply: Value = serde_json::from_slice(&response.body).unwrap_or_default();
    reply["reason"].as_str().unwrap_or_default().to_owned()
}

/// A token does not show whether it is of Apple's sandbox, as those of apps that Xcode has installed.
fn other_environment(server: &str) -> Option<String> {
    let [production, sandbox] = ["/api.push.apple.com", "/api.sandbox.push.apple.com"];
    let swap = |from, to: &str| Some(server.strip_suffix(from)?.to_owned() + to);
    swap(production, sandbox).or_else(|| swap(sandbox, production))
}

/// True if Firebase rejects the token, and not another part of the message.
fn is_about_token(reply: &Value) -> bool {
    let details = reply["error"]["details"].as_array().into_iter().flatten();
    let mut fields = details.flat_map(|detail| detail["fieldViolations"].as_array().into_iter().flatten());
    fields.any(|violation| violation["field"] == "message.token")
        || reply["error"]["message"].as_str().is_some_and(|message| message.contains("registration token"))
}

async fn post(outbound: &Outbound, url: &str, headers: HeaderMap, body: Bytes) -> Result<CallResponse, PushOutcome> {
    outbound.post(url, headers, body).await.map_err(|failure| match failure.is_retryable {
        true => PushOutcome::retry(failure.reason),
        false => PushOutcome::Refused(failure.reason),
    })
}

pub(super) fn sign_token(
    credentials: &PushCredentials,
    header: Header,
    claims: &impl Serialize,
) -> Result<String, PushOutcome> {
    let key = credentials.signing_key().map_err(PushOutcome::Refused)?;
    jsonwebtoken::encode(&header, claims, &key).map_err(|error| PushOutcome::Refused(error.to_string()))
}

fn outcome_of(response: &CallResponse, url: &str) -> PushOutcome {
    match response.check_status(host_in_url(url)) {
        Ok(()) => PushOutcome::Accepted,
        Err(failure) if failure.is_retryable => {
            let is_busy = response.status == StatusCode::TOO_MANY_REQUESTS;
            let after = response.retry_after.or(is_busy.then_some(BUSY_PAUSE));
            PushOutcome::Retry { reason: failure.reason, after }
        }
        Err(failure) => PushOutcome::Refused(failure.reason),
    }
}

fn refusal(status: StatusCode, server: &str, reason: &str) -> PushOutcome {
    let reason: String = reason.chars().take(100).collect();
    let why = format!("{} answers {status}: {reason}", host_in_url(server));
    match status {
        StatusCode::TOO_MANY_REQUESTS => PushOutcome::Retry { reason: why, after: Some(BUSY_PAUSE) },
        _ => PushOutcome::Refused(why),
    }
}

fn headers(all: &[(HeaderName, &str)]) -> Result<HeaderMap, PushOutcome> {
    let value = |text: &str| HeaderValue::from_str(text).map_err(|error| PushOutcome::Refused(error.to_string()));
    all.iter().map(|(name, text)| Ok((name.clone(), value(text)?))).collect()
}

pub(super) fn to_base64(sealed: Option<Vec<u8>>) -> String {
    sealed.map_or_else(String::new, |sealed| URL_SAFE_NO_PAD.encode(sealed))
}

fn to_json(body: &Value) -> Bytes {
    serde_json::to_vec(body).expect("JSON serializes").into()
}
