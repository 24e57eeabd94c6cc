//! Sessions of the console. A browser gets a cookie instead of the token, which is valid on this node and for a limited
//! time. The account's rights are checked with every request, as for the token.
//!
//! Browsers send a cookie to every port of the host, so other services there receive it. Alone it opens nothing: the
//! page also sends a second secret, which only pages of this address can read.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use actix_web::http::header::{CACHE_CONTROL, COOKIE, HeaderMap, HeaderName, SET_COOKIE};
use actix_web::{HttpMessage, HttpRequest, HttpResponse, web};
use aws_lc_rs::rand;
use chat::errors::ErrorCode;
use chat::wire::FactorProof;
use node_base::net::http::bearer;
use node_base::operator_error::OperatorRefusal;
use parking_lot::Mutex;
use serde::Deserialize;
use zeroize::Zeroizing;

use crate::operators::admin::audit_records::record_read;
use crate::operators::admin::server::{AdminShared, refusal_response};
use crate::operators::admin::staff::{StaffService, factor_response, identify_caller, refuse_token};

/// Browsers send the cookie only to this node, over TLS, and hide it from scripts.
const COOKIE_NAME: &str = "__Host-campanile";
/// The console's scripts send the page's secret in this header with each request. Forms of other sites cannot.
const HEADER: &str = "x-campanile-console";
/// A session ends after this time without a request.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30 * 60);
const MAX_AGE: Duration = Duration::from_secs(12 * 3_600);
/// Limit on one node. Above it, the sessions that were idle longest end.
const MAX_SESSIONS: usize = 1_000;

#[derive(Default)]
pub(in crate::operators::admin) struct ConsoleSessions(Mutex<HashMap<blake3::Hash, ConsoleSession>>);

struct ConsoleSession {
    /// Hash of the secret that the page keeps.
    page_secret: blake3::Hash,
    token: Zeroizing<String>,
    created: Instant,
    last_used: Instant,
}

/// What a browser needs for a session.
struct BrowserSecrets {
    cookie: String,
    page: String,
}

fn new_secret() -> Option<String> {
    let mut secret = [0; 32];
    rand::fill(&mut secret).ok()?;
    Some(storage::hex(&secret))
}

impl ConsoleSessions {
    fn begin(&self, token: &str, now: Instant) -> Option<BrowserSecrets> {
        let secrets = BrowserSecrets { cookie: new_secret()?, page: new_secret()? };
        let mut open = self.0.lock();
        open.retain(|_, session| session.is_open(now));
        while open.len() >= MAX_SESSIONS {
            let idle = open.iter().min_by_key(|(_, session)| session.last_used).map(|(key, _)| *key)?;
            open.remove(&idle);
        }
        let page_secret = hash_secret(&secrets.page);
        let token = Zeroizing::new(token.to_owned());
        let session = ConsoleSession { page_secret, token, created: now, last_used: now };
        open.insert(hash_secret(&secrets.cookie), session);
        Some(secrets)
    }

    fn token(&self, cookie: &str, page: &str, now: Instant) -> Option<String> {
        let mut open = self.0.lock();
        // Hashes are compared in constant time.
        let is_valid = |session: &&mut ConsoleSession| session.is_open(now) && session.page_secret == hash_secret(page);
        let session = open.get_mut(&hash_secret(cookie)).filter(is_valid)?;
        session.last_used = now;
        Some(session.token.as_str().to_owned())
    }

    fn end(&self, secret: &str) {
        self.0.lock().remove(&hash_secret(secret));
    }
}

impl ConsoleSession {
    fn is_open(&self, now: Instant) -> bool {
        now.duration_since(self.last_used) < IDLE_TIMEOUT && now.duration_since(self.created) < MAX_AGE
    }
}

/// Sessions are found by a hash, so that the time of the search reveals nothing about the secret.
fn hash_secret(secret: &str) -> blake3::Hash {
    blake3::hash(secret.as_bytes())
}

fn cookie_secret(headers: &HeaderMap) -> Option<&str> {
    // The header also has the cookies of other services on this host, which may contain any bytes.
    let cookies = headers.get_all(COOKIE).flat_map(|value| value.as_bytes().split(|byte| *byte == b';'));
    let mut all = cookies.filter_map(|cookie| std::str::from_utf8(cookie).ok()?.trim().split_once('='));
    all.find(|(name, _)| *name == COOKIE_NAME).map(|(_, secret)| secret)
}

/// The token of the account that signed in with this browser.
pub(in crate::operators::admin) fn session_token(headers: &HeaderMap, shared: &AdminShared) -> Option<String> {
    let page = headers.get(HEADER)?.to_str().ok()?;
    shared.sessions.token(cookie_secret(headers)?, page, Instant::now())
}

/// Gives the session of an authenticated request a newer form of its token. Returns false if the request came with a
/// token of its own.
pub(in crate::operators::admin) fn replace_session_token(
    headers: &HeaderMap,
    shared: &AdminShared,
    token: &str,
) -> bool {
    if bearer(headers).is_some() {
        return false;
    }
    let mut open = shared.sessions.0.lock();
    if let Some(session) = cookie_secret(headers).and_then(|cookie| open.get_mut(&hash_secret(cookie))) {
        session.token = Zeroizing::new(token.to_owned());
    }
    true
}

fn cookie(secret: &str) -> (HeaderName, String) {
    // An empty cookie makes the browser delete the one that it has.
    let over = if secret.is_empty() { "; Max-Age=0" } else { "" };
    (SET_COOKIE, format!("{COOKIE_NAME}={secret}; Path=/; Secure; HttpOnly; SameSite=Strict{over}"))
}

/// `POST /v1/session`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SignIn {
    token: Zeroizing<String>,
    /// The second factor, after the error `factor_required`.
    factor: Option<FactorProof>,
}

pub(crate) async fn begin(
    request: HttpRequest,
    shared: web::Data<AdminShared>,
    credentials: web::Json<SignIn>,
) -> HttpResponse {
    let token = credentials.token.trim();
    let staff = request.app_data::<web::Data<StaffService>>();
    let caller = match identify_caller(token, &shared, staff.map(|staff| staff.get_ref())).await {
        Ok(Some(caller)) => caller,
        Ok(None) => return refuse_token(&request, &shared, token).await,
        Err(refused) => return refusal_response(&refused),
    };
    let token = match staff {
        Some(staff) => staff.token_for_console(&request, &shared, &caller, (token, credentials.factor.as_ref())).await,
        None => Ok(Zeroizing::new(token.to_owned())),
    };
    let token = match token {
        Ok(token) => token,
        Err(refusal) => return factor_response(refusal),
    };
    let name = caller.name().to_owned();
    request.extensions_mut().insert(caller);
    if let Err(refused) = record_read(&request, &shared, "console.sign_in", "").await {
        return refusal_response(&refused);
    }
    match shared.sessions.begin(&token, Instant::now()) {
        Some(secrets) => {
            let body = serde_json::json!({ "name": name, "secret": secrets.page });
            HttpResponse::Ok()
                .insert_header(cookie(&secrets.cookie))
                .insert_header((CACHE_CONTROL, "no-store"))
                .json(body)
        }
        None => refusal_response(&OperatorRefusal::new(ErrorCode::Internal, "cannot get random bytes from the system")),
    }
}

pub(crate) async fn end(request: HttpRequest, shared: web::Data<AdminShared>) -> HttpResponse {
    if let Some(secret) = cookie_secret(request.headers()).filter(|_| request.headers().contains_key(HEADER)) {
        shared.sessions.end(secret);
    }
    HttpResponse::NoContent().insert_header(cookie("")).finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_ends_by_itself_and_when_it_is_ended() {
        let sessions = ConsoleSessions::default();
        let begun = Instant::now();
        let token = |of: &BrowserSecrets, now| sessions.token(&of.cookie, &of.page, now);
        let ann = sessions.begin("a", begun).unwrap();
        let ben = sessions.begin("b", begun).unwrap();
        assert_eq!(token(&ann, begun + IDLE_TIMEOUT / 2).as_deref(), Some("a"));
        assert_eq!(token(&ann, begun + IDLE_TIMEOUT).as_deref(), Some("a"), "it was used meanwhile");
        assert_eq!(token(&ben, begun + IDLE_TIMEOUT), None);
        assert_eq!(sessions.token("other", &ann.page, begun), None);
        sessions.end(&ann.cookie);
        assert_eq!(token(&ann, begun + IDLE_TIMEOUT), None);
        let long = sessions.begin("c", begun).unwrap();
        let mut now = begun;
        while now < begun + MAX_AGE {
            assert!(token(&long, now).is_some());
            now += IDLE_TIMEOUT / 2;
        }
        assert_eq!(token(&long, now), None);
    }

    #[test]
    fn the_cookie_alone_opens_nothing() {
        let sessions = ConsoleSessions::default();
        let now = Instant::now();
        let (ann, ben) = (sessions.begin("a", now).unwrap(), sessions.begin("b", now).unwrap());
        for page in ["1", "", &ben.page, &ann.cookie] {
            assert_eq!(sessions.token(&ann.cookie, page, now), None, "{page}");
        }
        assert!(sessions.token(&ann.cookie, &ann.page, now).is_some());
    }

    #[test]
    fn mangled_cookies_give_only_a_value_with_the_name_of_the_console() {
        crate::mangled::each_text(&["a=\"1\"; b", "city=Zürich", "x__Host-campanile=2; __Host-campanile2=3"], |text| {
            let line = format!("{text}; {COOKIE_NAME}=secret");
            let Ok(value) = actix_web::http::header::HeaderValue::from_str(&line) else { return false };
            let headers: HeaderMap = [(COOKIE, value)].into_iter().collect();
            let secret = cookie_secret(&headers).unwrap();
            assert!(!secret.contains(';') && line.contains(&format!("{COOKIE_NAME}={secret}")));
            true
        });
    }
}
