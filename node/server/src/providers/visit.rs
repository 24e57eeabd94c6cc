//! The way of a browser to a provider and back: the authorization code flow with PKCE, and logouts that begin here.

use std::net::{IpAddr, Ipv4Addr};

use actix_web::http::StatusCode;
use actix_web::http::header::{CACHE_CONTROL, LOCATION, USER_AGENT};
use actix_web::{HttpRequest, HttpResponse};
use chat::errors::ErrorCode;
use chat::ids::KeyId;
use chat::limits;
use chat::provider::ProviderOwner;
use node_auth::ticket::{digest_of, new_verifier};
use node_base::clock::unix_ms;
use node_base::operator_error::OperatorRefusal;
use node_base::refusal_log;
use node_control::providers::ProviderPage;
use reqwest::Url;
use security::record::bounded;
use security::{LoginOutcome, Method, Visitor};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::core::{self, ExpectedClaims};
use super::fetched::DocumentAge;
use super::people::VouchedPerson;
use super::{IdentityProvider, ProviderService};
use crate::assets::secure_response;

/// SHA-256 in base64url.
const CHALLENGE_BYTES: usize = 43;
/// Of a text that a provider gives as the reason of a refusal.
const REASON_BYTES: usize = 200;

/// The way in which the result of a login gets to the client that began it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum BrowserReturn {
    /// To this address, which the caller has checked. The result is in its fragment, which no server gets.
    Page(String),
    /// To a program on the browser's machine that listens on this port (RFC 8252).
    Loopback(u16),
    /// The person copies the ticket from a page.
    Shown,
}

/// A client's request to begin a login.
#[derive(Serialize, Deserialize)]
pub(crate) struct LoginWish {
    pub(crate) back: BrowserReturn,
    /// The digest of the client's verifier.
    pub(crate) challenge: String,
    pub(crate) redirect_url: String,
    /// The provider has to ask for the person's credentials, even if it has a session.
    pub(crate) is_fresh: bool,
}

/// The content of `state`, which the provider gives back.
#[derive(Serialize, Deserialize)]
enum VisitState {
    /// The verifier is the node's own towards the provider.
    Login {
        wish: LoginWish,
        verifier: String,
        until_ms: u64,
    },
    Logout {
        page: String,
    },
}

/// The query with which a provider sends the browser back.
#[derive(Deserialize)]
pub(crate) struct ProviderAnswer {
    #[serde(default)]
    state: String,
    code: Option<String>,
    iss: Option<String>,
    error: Option<String>,
}

impl ProviderService {
    /// Returns the page at which the person logs in. Fails if the provider is down, so that the client can say so.
    pub(crate) async fn begin(
        &self,
        provider: &IdentityProvider,
        wish: LoginWish,
    ) -> Result<ProviderPage, OperatorRefusal> {
        if wish.challenge.len() != CHALLENGE_BYTES {
            return Err(OperatorRefusal::invalid("challenge: expected the SHA-256 of the verifier, in base64url"));
        }
        let IdentityProvider { owner, settings, .. } = provider;
        let discovery = self.calls.discovery(owner, &settings.issuer, DocumentAge::Recent).await;
        let discovery = discovery.map_err(|reason| provider.unreachable(reason))?;
        let verifier = new_verifier().map_err(OperatorRefusal::internal)?;
        let mut query = vec![
            ("response_type", "code".to_owned()),
            ("client_id", settings.client_id.clone()),
            ("redirect_uri", wish.redirect_url.clone()),
            ("scope", discovery.scope(&settings.scopes)),
            ("nonce", nonce_of(&verifier)),
            ("code_challenge", digest_of(&verifier)),
            ("code_challenge_method", "S256".to_owned()),
        ];
        if wish.is_fresh && provider.rules.no_auth_time {
            query.push(("prompt", "select_account".to_owned()));
        } else if wish.is_fresh {
            query.extend([("prompt", "login".to_owned()), ("max_age", "0".to_owned())]);
        }
        let state = VisitState::Login { wish, verifier, until_ms: unix_ms() + limits::PROVIDER_VISIT_MS };
        query.push(("state", self.tickets.seal(&state_purpose(provider), &state)));
        page_with(&discovery.authorization_endpoint, query)
    }

    /// Returns the page at which the person logs out at the provider. The browser then comes to `page`.
    pub(crate) async fn begin_logout(
        &self,
        provider: &IdentityProvider,
        redirect_url: String,
        page: String,
    ) -> Result<ProviderPage, OperatorRefusal> {
        if provider.rules.no_logout_page {
            return Ok(ProviderPage { url: None });
        }
        let discovery = self.calls.discovery(&provider.owner, &provider.settings.issuer, DocumentAge::Recent).await;
        let discovery = discovery.map_err(|reason| provider.unreachable(reason))?;
        let Some(url) = discovery.end_session_endpoint else { return Ok(ProviderPage { url: None }) };
        let state = self.tickets.seal(&state_purpose(provider), &VisitState::Logout { page });
        let client_id = provider.settings.client_id.clone();
        page_with(&url, vec![("client_id", client_id), ("post_logout_redirect_uri", redirect_url), ("state", state)])
    }

    /// Answers a browser that comes back from a provider. `admitted` is false for an address that may not log in now.
    pub(crate) async fn on_return(
        &self,
        (owner, id): (ProviderOwner, KeyId),
        answer: ProviderAnswer,
        visitor: &Visitor,
        admitted: Result<(), OperatorRefusal>,
    ) -> HttpResponse {
        let provider = match self.find(owner, id).await {
            Ok(provider) => provider,
            Err(refusal) => return text_page(StatusCode::BAD_REQUEST, refusal.message),
        };
        let (wish, verifier, until_ms) = match self.tickets.open(&state_purpose(&provider), &answer.state) {
            Some(VisitState::Login { wish, verifier, until_ms }) => (wish, verifier, until_ms),
            Some(VisitState::Logout { page }) => return redirect(page),
            None => {
                let text = "This login was not begun here. Go back to where you want to log in, and begin there.";
                return text_page(StatusCode::BAD_REQUEST, text.to_owned());
            }
        };
        let result = match admitted {
            Ok(()) if until_ms < unix_ms() => {
                Err(OperatorRefusal::new(ErrorCode::TokenExpired, "the login took too long: begin again"))
            }
            Ok(()) => Box::pin(self.ticket_for(&provider, (&wish, &verifier), answer, visitor)).await,
            Err(refusal) => Err(refusal),
        };
        result_response(wish.back, result)
    }

    /// Returns the fields for the client. A success is recorded when the client logs in with the ticket.
    async fn ticket_for(
        &self,
        provider: &IdentityProvider,
        (wish, verifier): (&LoginWish, &str),
        answer: ProviderAnswer,
        visitor: &Visitor,
    ) -> Result<(String, Option<String>), OperatorRefusal> {
        let result = match Box::pin(self.identify(provider, (wish, verifier), answer)).await {
            Ok(person) => Box::pin(self.admit(provider, person, wish, visitor.ip)).await,
            Err(refusal) => Err(refusal),
        };
        if let Err(refusal) = &result {
            self.record_refusal(visitor, refusal).await;
        }
        result
    }

    pub(crate) async fn record_refusal(&self, visitor: &Visitor, refusal: &OperatorRefusal) {
        refusal_log::login(None, &refusal.message, false);
        let outcome = LoginOutcome::Refused { claimed: None, code: refusal.code, reason: refusal.message.clone() };
        // The login is refused without a record, too.
        let _ = self.security.login(visitor, Method::Provider, outcome).await;
    }

    /// Asks the provider whose code this is.
    async fn identify(
        &self,
        provider: &IdentityProvider,
        (wish, verifier): (&LoginWish, &str),
        answer: ProviderAnswer,
    ) -> Result<VouchedPerson, OperatorRefusal> {
        let IdentityProvider { owner, settings, .. } = provider;
        let unreachable = |reason| provider.unreachable(reason);
        let declined = |reason: &str| {
            let message = format!("{} has refused the login: {}", provider.title(), bounded(reason, REASON_BYTES));
            OperatorRefusal::new(ErrorCode::Forbidden, message)
        };
        let Some(code) = answer.code else {
            // Anyone can write this query, so only a single word of it is shown.
            let is_word = |error: &String| error.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
            return Err(declined(answer.error.filter(is_word).as_deref().unwrap_or("it gives no reason")));
        };
        let discovery = self.calls.discovery(owner, &settings.issuer, DocumentAge::Kept).await.map_err(unreachable)?;
        if !discovery.has_answered(answer.iss.as_deref()) {
            return Err(provider.refusal("it comes from another issuer"));
        }
        let secret = self.client_secret(provider)?;
        let client = (settings.client_id.as_str(), secret.as_deref().map(String::as_str));
        let grant =
            [("code", code.as_str()), ("code_verifier", verifier), ("redirect_uri", wish.redirect_url.as_str())];
        let tokens = self.calls.redeem(owner, &discovery, client, &grant).await.map_err(unreachable)?;
        if let Some(error) = tokens["error"].as_str() {
            return Err(declined(&format!("{error} {}", tokens["error_description"].as_str().unwrap_or_default())));
        }
        let id_token = tokens["id_token"].as_str().ok_or_else(|| provider.refusal("it has no ID token"))?;
        let mut claims = self.verified_claims(provider, &discovery.jwks_uri, id_token).await?;
        let expected = ExpectedClaims { issuer: &discovery.issuer, client_id: client.0, now_s: unix_ms() / 1_000 };
        expected.check_id_token(&claims, &nonce_of(verifier)).map_err(|reason| provider.refusal(reason))?;
        let rules = &provider.rules;
        if wish.is_fresh && !rules.no_auth_time && !expected.is_fresh(&claims) {
            let reason = "it does not say that the credentials were entered just now (auth_time). A provider that \
                          cannot needs --no-auth-time";
            return Err(provider.refusal(reason));
        }
        let session = claims["sid"].as_str().map(digest_of);
        let issued_s = claims["iat"].as_f64().unwrap_or_default() as u64;
        let mut is_partial = false;
        if let (Some(url), Some(token)) = (&discovery.userinfo_endpoint, tokens["access_token"].as_str())
            && core::lacks_claims(&claims, &settings.claims, rules)
        {
            match self.calls.user_info(owner, url, token).await {
                Ok(info) => core::add_user_info(&mut claims, info).map_err(|reason| provider.refusal(reason))?,
                // Without a name, a person who has an account would get a second one.
                Err(reason) if !core::has_name(&claims, &settings.claims) => return Err(unreachable(reason)),
                Err(_) => is_partial = true,
            }
        }
        if let Some(name) = core::unmet_requirement(&claims, rules) {
            let why = if core::is_elsewhere(&claims, name) {
                "is omitted, as happens with over 200 groups"
            } else {
                "has no allowed value"
            };
            let message = format!("this account at {} may not log in here: its claim {name} {why}", provider.title());
            return Err(OperatorRefusal::new(ErrorCode::Forbidden, message));
        }
        if core::is_elsewhere(&claims, &settings.claims.groups) {
            tracing::warn!(event = "provider_groups_left_out", provider = %provider.id, "a person has too many groups for a token, and keeps the earlier ones");
        }
        let identity = core::person_of(&claims, &settings.claims, rules, is_partial);
        let identity = identity.ok_or_else(|| provider.refusal(format!("it has no claim {}", rules.subject_claim)))?;
        Ok(VouchedPerson { identity, session, issued_s })
    }

    /// The claims of a token that the provider has signed.
    pub(super) async fn verified_claims(
        &self,
        provider: &IdentityProvider,
        key_set_url: &str,
        token: &str,
    ) -> Result<Value, OperatorRefusal> {
        let verified = self.calls.verify(&provider.owner, key_set_url, token).await;
        verified.map_err(|reason| provider.unreachable(reason))?.map_err(|fault| provider.refusal(core::explain(fault)))
    }
}

/// A state only opens for the provider that it was made for.
fn state_purpose(provider: &IdentityProvider) -> String {
    format!("provider state {}", provider.path())
}

fn nonce_of(verifier: &str) -> String {
    digest_of(&format!("nonce {verifier}"))
}

fn page_with(url: &str, query: Vec<(&str, String)>) -> Result<ProviderPage, OperatorRefusal> {
    let url = Url::parse_with_params(url, query).map_err(OperatorRefusal::internal)?;
    Ok(ProviderPage { url: Some(url.into()) })
}

/// `result` has the ticket, and for a user also the id.
fn result_response(back: BrowserReturn, result: Result<(String, Option<String>), OperatorRefusal>) -> HttpResponse {
    let fields = match &result {
        Ok((ticket, user)) => [("campanile_ticket", Some(ticket.as_str())), ("campanile_user", user.as_deref())],
        Err(refusal) => {
            [("campanile_error", Some(refusal.code.name())), ("campanile_message", Some(&*refusal.message))]
        }
    };
    let fields = fields.into_iter().filter_map(|(name, value)| Some((name, value?)));
    let fields = form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
    match (back, result) {
        (BrowserReturn::Page(page), _) => redirect(format!("{page}#{fields}")),
        (BrowserReturn::Loopback(port), _) => redirect(format!("http://127.0.0.1:{port}/?{fields}")),
        (BrowserReturn::Shown, Ok((ticket, _))) => {
            let warning = "Paste this code into the terminal in which you ran campanile login. Give it to no other person: \
                           it would log them in as you.";
            text_page(StatusCode::OK, format!("{warning}\n\n{ticket}"))
        }
        (BrowserReturn::Shown, Err(refusal)) => text_page(StatusCode::FORBIDDEN, refusal.message),
    }
}

fn redirect(location: String) -> HttpResponse {
    let mut response = secure_response("default-src 'none'", "text/plain; charset=utf-8");
    response.status(StatusCode::SEE_OTHER).insert_header((CACHE_CONTROL, "no-store"));
    response.insert_header((LOCATION, location)).finish()
}

fn text_page(status: StatusCode, text: String) -> HttpResponse {
    let mut response = secure_response("default-src 'none'; frame-ancestors 'none'", "text/plain; charset=utf-8");
    response.status(status).insert_header((CACHE_CONTROL, "no-store")).body(text + "\n")
}

/// The sender of a request, for the audit log.
pub(crate) fn visitor_of(request: &HttpRequest) -> Visitor {
    let from = request.peer_addr();
    let agent = request.headers().get(USER_AGENT).and_then(|value| value.to_str().ok()).unwrap_or_default();
    Visitor {
        ip: from.map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |from| from.ip()),
        port: from.map_or(0, |from| from.port()),
        user_agent: bounded(agent, limits::USER_AGENT_BYTES),
        tls: None,
        page: None,
        device: None,
        new_device: None,
        tag: None,
    }
}
