//! The second factor at the door of the admin listener. An account that has one needs a pass behind its token:
//! `TOKEN~PASS`. A proof of the factor gives a pass, which every node accepts for twelve hours, or until the factors
//! change. The root account needs none, so an operator can always help a person who has lost the factor.

use actix_web::http::header::{HOST, ORIGIN};
use actix_web::{HttpRequest, HttpResponse};
use chat::errors::ErrorCode;
use chat::factor::StoredFactors;
use chat::ids::KeyId;
use chat::limits;
use chat::state::factors;
use chat::wire::FactorProof;
use node_auth::factor::{FactorAttempt, FactorOwner, FactorRefusal};
use node_base::clock::unix_ms;
use zeroize::Zeroizing;

use super::refused::record_refusal;
use super::secret::PREFIX;
use super::{AdminCaller, StaffService};
use crate::clients::server_api::status_of;
use crate::operators::admin::audit_records::RefusalCode;
use crate::operators::admin::server::AdminShared;

const SEPARATOR: char = '~';
/// The only request for a token that lacks its pass.
const LOGIN_PATH: &str = "/v1/me/login";
/// The only requests for an account that must set up a factor first.
const SETUP_PATHS: [&str; 2] = ["/v1/me/factors", "/v1/me/factors/setup"];

/// The token of a staff account, as the caller presented it.
#[derive(Clone)]
pub(in crate::operators::admin) struct PresentedToken {
    pub(super) name: KeyId,
    /// Without the pass.
    token: Zeroizing<String>,
    /// The time of the proof that a valid pass stands for.
    pub(super) proved_ms: Option<u64>,
    pub(super) stored: StoredFactors,
    /// A role of the account requires a second factor.
    pub(super) is_required: bool,
}

/// Separates a staff token from its pass. Other tokens may contain any sign.
pub(super) fn split_pass(text: &str) -> (&str, Option<&str>) {
    match text.split_once(SEPARATOR) {
        Some((token, pass)) if token.starts_with(PREFIX) => (token, Some(pass)),
        _ => (text, None),
    }
}

impl PresentedToken {
    pub(super) fn owner(&self) -> FactorOwner {
        FactorOwner::Staff(self.name.clone())
    }

    fn lacks_pass(&self) -> bool {
        self.stored.is_set() && self.proved_ms.is_none()
    }

    /// Binds a pass to the token and to the version of the factors.
    fn pass_purpose(&self, changed_ms: u64) -> String {
        format!("pass {} {changed_ms}", blake3::hash(self.token.as_bytes()))
    }
}

impl StaffService {
    /// Reads the factors behind a token. `caller` was just identified by it, so this node's metadata is fresh. `None`
    /// for the root account.
    fn presented(&self, caller: &AdminCaller, text: &str) -> Result<Option<PresentedToken>, ErrorCode> {
        let Some(account) = &caller.account else { return Ok(None) };
        let name = KeyId::new(caller.name()).map_err(|_| ErrorCode::Internal)?;
        let meta = self.local_metadata().ok_or(ErrorCode::Internal)?;
        let stored = factors::of_staff(&meta, &name).map_err(|_| ErrorCode::Unavailable)?;
        let required = factors::required_roles(&meta).map_err(|_| ErrorCode::Unavailable)?;
        let is_required = !required.is_disjoint(&account.roles);
        let (token, pass) = split_pass(text);
        let token = Zeroizing::new(token.to_owned());
        let presented = PresentedToken { name, token, proved_ms: None, stored, is_required };
        let purpose = presented.pass_purpose(presented.stored.changed_ms);
        let proved_ms = pass.and_then(|pass| self.factors.stamped_ms(&purpose, pass, limits::FACTOR_STAFF_MS));
        Ok(Some(PresentedToken { proved_ms, ..presented }))
    }

    /// The token with a pass, for the factors in their version `changed_ms`.
    pub(super) fn with_pass(&self, presented: &PresentedToken, changed_ms: u64, proved_ms: u64) -> Zeroizing<String> {
        let pass = self.factors.stamp(&presented.pass_purpose(changed_ms), proved_ms);
        Zeroizing::new(format!("{}{SEPARATOR}{pass}", *presented.token))
    }

    /// Refuses a request that the second factor does not allow with this token. The refusal is recorded.
    pub(super) async fn admit(
        &self,
        request: &HttpRequest,
        shared: &AdminShared,
        caller: &AdminCaller,
        text: &str,
    ) -> Result<Option<PresentedToken>, FactorRefusal> {
        let Some(presented) = self.presented(caller, text)? else { return Ok(None) };
        let refusal = if presented.lacks_pass() && request.path() != LOGIN_PATH {
            let origin = origin_of(request);
            let refusal = self.factors.refusal(
                ErrorCode::FactorRequired,
                &presented.owner(),
                &presented.stored,
                origin.as_deref(),
            );
            FactorRefusal {
                message: "this account has a second factor: give its code to campanile staff login",
                ..refusal
            }
        } else if presented.is_required && !presented.stored.is_set() && !SETUP_PATHS.contains(&request.path()) {
            let message = "a role of this account requires a second factor: set one up with campanile staff factor add";
            (ErrorCode::FactorSetupRequired, message).into()
        } else {
            return Ok(Some(presented));
        };
        record_factor_refusal(request, shared, caller, &refusal).await;
        Err(refusal)
    }

    /// The token for a session of the console: with a pass, if the account has a second factor.
    pub(in crate::operators::admin) async fn token_for_console(
        &self,
        request: &HttpRequest,
        shared: &AdminShared,
        caller: &AdminCaller,
        (text, proof): (&str, Option<&FactorProof>),
    ) -> Result<Zeroizing<String>, FactorRefusal> {
        let Some(presented) = self.presented(caller, text)?.filter(PresentedToken::lacks_pass) else {
            return Ok(Zeroizing::new(text.to_owned()));
        };
        let result = self.prove(request, &presented, proof, unix_ms()).await;
        if let Err(refusal) = &result {
            record_factor_refusal(request, shared, caller, refusal).await;
        }
        result
    }

    /// Uses up a proof, and returns the token with a pass.
    pub(super) async fn prove(
        &self,
        request: &HttpRequest,
        presented: &PresentedToken,
        proof: Option<&FactorProof>,
        now_ms: u64,
    ) -> Result<Zeroizing<String>, FactorRefusal> {
        let origin = origin_of(request);
        let attempt = FactorAttempt { proof, origin: origin.as_deref(), device: None };
        self.factors.prove(&presented.owner(), &presented.stored, &attempt).await?;
        Ok(self.with_pass(presented, presented.stored.changed_ms, now_ms))
    }
}

async fn record_factor_refusal(
    request: &HttpRequest,
    shared: &AdminShared,
    caller: &AdminCaller,
    refusal: &FactorRefusal,
) {
    record_refusal(request, shared, refusal.code, format!("{}: {}", caller.by(), refusal.code.name())).await;
}

/// The origin of the console's page. Browsers leave it out of a GET to the page's own host.
pub(super) fn origin_of(request: &HttpRequest) -> Option<String> {
    let header = |name| request.headers().get(name).and_then(|value| value.to_str().ok());
    header(ORIGIN).map(str::to_owned).or_else(|| header(HOST).map(|host| format!("https://{host}")))
}

/// The usual body of an error, with the proofs that the next attempt can give.
pub(in crate::operators::admin) fn factor_response(refusal: FactorRefusal) -> HttpResponse {
    let FactorRefusal { code, message, retry_after_ms, offer } = refusal;
    let mut body = serde_json::json!({ "code": code.number(), "name": code.name(), "message": message });
    if let Some(offer) = offer {
        body["factor"] = serde_json::json!(offer);
    }
    if let Some(wait_ms) = retry_after_ms {
        body["retry_after_ms"] = wait_ms.into();
    }
    let mut response = HttpResponse::build(status_of(code)).json(body);
    response.extensions_mut().insert(RefusalCode(code));
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_staff_token_has_a_pass() {
        assert_eq!(split_pass("cst_ann_00~pass"), ("cst_ann_00", Some("pass")));
        assert_eq!(split_pass("cst_ann_00"), ("cst_ann_00", None));
        assert_eq!(split_pass("the~root~token"), ("the~root~token", None));
    }
}
