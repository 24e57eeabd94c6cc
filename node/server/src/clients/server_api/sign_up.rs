//! A newcomer makes an account, with an invitation or with a mailbox in a named domain. Where a mail server is set, a
//! code proves the address first: a link would not, because mail scanners open links. An imported person claims the
//! account in the same way.
//!
//! **Invariant:** until the code is right, no answer shows whether an address has an account.

use std::num::NonZeroU32;

use actix_web::{HttpRequest, HttpResponse, web};
use chat::access::AccessKind;
use chat::app::{AppCommand, ProfilesBy};
use chat::command::{ClusterCommand, Command, UserCommand};
use chat::containment::Contained;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::state::{apps, query, team};
use chat::team::{AccountDetails, Invitation, TeamCommand, newcomer_mark};
use chat::user::Profile;
use chat::wire::{Credentials, WireError};
use cluster::ShardView;
use cluster::outcome::{code_of, propose, propose_for};
use governor::{DefaultKeyedRateLimiter, Quota, RateLimiter};
use lettre::Address;
use node_auth::Identity;
use node_auth::identity::is_in_domains;
use node_auth::registration::{self, RegistrationError};
use node_base::access_seal::access_nonce;
use node_base::apps::quota;
use node_base::apps::secret::ApiSecret;
use node_base::clock::unix_ms;
use node_base::fresh_read::{read_failure, read_fresh};
use node_base::mail_address;
use node_base::names::{NamedBy, display_name};
use security::Visitor;
use security::detect::Kind;
use security::usage::{OperationRecord, RecordedOperation};
use security::watch::signals;
use serde::Deserialize;
use serde_json::{Value, json};
use storage::TextKind;
use uuid::Uuid;

use super::call::Api;
use super::invitations::{NEWCOMER_PREFIX, address_hash};
use super::sessionless::{self, attempt_error, login_error, plain_error, respond};
use super::unclaimed::{self, AddressAccount};
use crate::clients::credentials::{self, AttemptRefusal, StatelessChallenge};
use crate::clients::services::Services;
use crate::people::access::makers::GrantMakers;
use crate::people::access::reach::Sponsor;
use crate::people::containment::in_force;

/// Letters and digits that look different from each other.
const LETTERS: &[u8; 31] = b"abcdefghjkmnpqrstuvwxyz23456789";
/// About 40 bits, because no node counts the wrong attempts at the others.
const CODE_LETTERS: usize = 8;
const ID_LETTERS: usize = 10;
/// A code is that of a period, and is accepted in the next two as well.
const CODE_PERIOD_MS: u64 = 15 * 60_000;
const CODES_PER_HOUR: NonZeroU32 = NonZeroU32::new(5).expect("it is not zero");
/// An address gets the next id if its accounts were erased, or have other addresses now.
const IDS_PER_ADDRESS: u32 = 16;
const HAS_ACCOUNT: &str = "this mail address has an account: log in with it, and ask to be added to further groups";
const IS_FULL_MEMBER: &str = "this invitation is for guests, but the mail address belongs to a full member: ask an \
                              administrator for a member's invitation, or to make that account a guest";
const IS_DEACTIVATED: &str = "the account of this mail address is deactivated: ask an administrator to reactivate it";

/// Limits the mails to one address. Each node counts for itself.
pub(super) struct CodeLimiter(DefaultKeyedRateLimiter<String>);

impl Default for CodeLimiter {
    fn default() -> Self {
        Self(RateLimiter::keyed(Quota::per_hour(CODES_PER_HOUR)))
    }
}

/// The body of all three requests. The earlier ones have only its first fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct SignUpForm {
    app: AppId,
    invitation: Option<String>,
    proof: Option<String>,
    address: Option<String>,
    code: Option<String>,
    /// The same for each repetition, so that one without an address makes no second account.
    attempt: Option<Uuid>,
    name: Option<String>,
    password: Option<String>,
}

/// What lets a newcomer in.
struct SignUpRight {
    invitation: Option<(ApiSecret, Invitation)>,
    domains: Vec<String>,
    asks_name: bool,
}

/// `POST /v1/account/invitation`.
pub(super) async fn describe(api: web::Data<Api>, request: HttpRequest, form: web::Json<SignUpForm>) -> HttpResponse {
    let described = async {
        let right = admit(api.services(), &sessionless::visitor(&request), &form, false).await?;
        right.require_use(None)?;
        let needs_address = api.services().notifier.sends_mail();
        Ok(json!({ "needs_address": needs_address, "asks_name": right.asks_name, "limited": right.is_limited() }))
    };
    respond(Box::pin(described).await)
}

/// `POST /v1/account/sign-up-code`.
pub(super) async fn ask_code(api: web::Data<Api>, request: HttpRequest, form: web::Json<SignUpForm>) -> HttpResponse {
    respond(Box::pin(mail_code(&api, &sessionless::visitor(&request), &form)).await)
}

/// `POST /v1/account/sign-up`.
pub(super) async fn sign_up(api: web::Data<Api>, request: HttpRequest, form: web::Json<SignUpForm>) -> HttpResponse {
    respond(Box::pin(make_account(api.services(), &sessionless::visitor(&request), &form)).await)
}

/// Applies the limits of a login, and finds the right that the form claims.
async fn admit(
    services: &Services,
    visitor: &Visitor,
    form: &SignUpForm,
    needs_proof: bool,
) -> Result<SignUpRight, WireError> {
    let SignUpForm { app, invitation, address, code, .. } = form;
    let user = UserId::new("sign-up").expect("it is a valid id");
    let named =
        Credentials::Password { app: app.clone(), user, password: json!([invitation, address, code]).to_string() };
    let tried = StatelessChallenge::new(services, &named);
    let has_proof = tried.is_met_by(form.proof.as_deref());
    if needs_proof && !has_proof {
        return Err(attempt_error(AttemptRefusal::ProofRequired, &tried));
    }
    credentials::check_attempt(services, visitor.ip, &named, false, || has_proof)
        .map_err(|refusal| attempt_error(refusal, &tried))?;
    let secret = invitation.as_deref().map(|text| ApiSecret::parse(text.trim()).ok_or(ErrorCode::InviteInvalid));
    let secret = secret.transpose().map_err(plain_error)?;
    let read = |meta: &ShardView| {
        let stored = secret.as_ref().map(|secret| team::invitation(meta, app, &secret.id)).transpose()?.flatten();
        let domains = team::settings(meta, app)?.sign_up_domains;
        let is_closed = query::app(meta, app)?.is_none_or(|record| record.frozen)
            || in_force(meta, &Contained::AppClosed { app: app.clone() })?.is_some();
        Ok((stored, domains, apps::profiles_by(meta, app)?, is_closed))
    };
    let (stored, domains, profiles_by, is_closed) =
        read_fresh(&services.cluster, ShardId::META, read).await.map_err(plain_error)?;
    let meta = &services.cluster.view(ShardId::META).ok_or_else(|| plain_error(ErrorCode::Internal))?;
    let makers = GrantMakers { cluster: &services.cluster, meta, app };
    let stored = match stored {
        Some(stored) if makers.invitation_works(&stored).await.map_err(plain_error)? => Some(stored),
        _ => None,
    };
    let invitation = match (secret, stored) {
        (None, _) if domains.is_empty() || !services.notifier.sends_mail() => {
            return Err(login_error((ErrorCode::Forbidden, "sign-up requires an invitation")));
        }
        (None, _) => None,
        (Some(secret), Some(stored)) if secret.matches(&stored.hash) => Some((secret, stored)),
        (Some(_), _) => return Err(plain_error(ErrorCode::InviteInvalid)),
    };
    if is_closed || services.containments.freezes(app) {
        return Err(plain_error(ErrorCode::AppFrozen));
    }
    Ok(SignUpRight { invitation, domains, asks_name: profiles_by == ProfilesBy::Users })
}

impl SignUpRight {
    fn is_limited(&self) -> bool {
        self.invitation.as_ref().is_some_and(|(_, invitation)| invitation.is_limited)
    }

    /// Checks that a use is left, or that an earlier attempt of this user has taken one.
    fn require_use(&self, user: Option<&UserId>) -> Result<(), WireError> {
        let Some((_, invitation)) = &self.invitation else { return Ok(()) };
        let has_one = user.is_some_and(|user| invitation.taken.contains(&newcomer_mark(user)));
        if has_one || invitation.uses_left() > 0 { Ok(()) } else { Err(plain_error(ErrorCode::InviteInvalid)) }
    }

    fn allowed_address(&self, form: &SignUpForm) -> Result<Address, WireError> {
        let address = mail_address::read(form.address.as_deref().unwrap_or_default().trim());
        let address = address.map_err(|reason| WireError::new(ErrorCode::InvalidField, reason, ""))?;
        let refusal = match &self.invitation {
            Some((secret, invitation)) => (invitation.address)
                .filter(|hash| *hash != address_hash(secret, address.as_ref()))
                .map(|_| "the invitation is for another mail address"),
            None => (!is_in_domains(address.as_ref(), &self.domains))
                .then_some("addresses of this domain need an invitation"),
        };
        refusal.map_or(Ok(address), |message| Err(login_error((ErrorCode::Forbidden, message))))
    }
}

/// Letters that follow from the value, and that nobody outside the cluster can work out.
fn derive(services: &Services, purpose: &str, value: &str, letters: usize, is_secret: bool) -> String {
    let hash = *blake3::hash(services.security.name_of(purpose, value).as_bytes()).as_bytes();
    let hash = if is_secret { access_nonce(&services.cluster, &hash) } else { hash };
    let letter = |pair: &[u8]| LETTERS[usize::from(u16::from_be_bytes([pair[0], pair[1]])) % LETTERS.len()];
    hash.chunks(2).take(letters).map(letter).map(char::from).collect()
}

fn code_of_period(services: &Services, app: &AppId, address: &Address, period: u64) -> String {
    let value = format!("{period} {app} {}", address.to_string().to_lowercase());
    derive(services, "sign-up code", &value, CODE_LETTERS, true)
}

async fn mail_code(api: &Api, visitor: &Visitor, form: &SignUpForm) -> Result<Value, WireError> {
    let services = api.services();
    let right = admit(services, visitor, form, true).await?;
    right.require_use(None)?;
    let address = right.allowed_address(form)?;
    let limiter = &api.sign_up_codes.0;
    limiter.retain_recent();
    if limiter.check_key(&services.security.name_of("mailbox", &address.to_string().to_lowercase())).is_err() {
        return Err(login_error((ErrorCode::RateLimited, "too many codes were sent to this address")));
    }
    let mut code = code_of_period(services, &form.app, &address, unix_ms() / CODE_PERIOD_MS).to_uppercase();
    code.insert(CODE_LETTERS / 2, '-');
    let until_ms = unix_ms() + 2 * CODE_PERIOD_MS;
    let sent =
        services.notifier.mail_newcomer(&form.app, address, None, "sign_up_code", vec![("code", code)], until_ms).await;
    sent.map_err(|error| match error.retry {
        true => login_error((ErrorCode::Unavailable, "the mail could not be sent: try again later")),
        false => login_error((ErrorCode::InvalidField, "address: the mail server refuses it: check its spelling")),
    })?;
    Ok(json!({ "accepted": true }))
}

/// The address that the form proves. `None` where no mail is sent.
fn proved_address(services: &Services, right: &SignUpRight, form: &SignUpForm) -> Result<Option<String>, WireError> {
    let is_for_address = right.invitation.as_ref().is_none_or(|(_, invitation)| invitation.address.is_some());
    if !services.notifier.sends_mail() && !is_for_address {
        return Ok(None);
    }
    let address = right.allowed_address(form)?;
    let typed: String = form.code.iter().flat_map(|code| code.chars()).filter(|sign| sign.is_alphanumeric()).collect();
    // Hashes are compared in constant time.
    let typed = blake3::hash(typed.to_lowercase().as_bytes());
    let now = unix_ms() / CODE_PERIOD_MS;
    // The next period counts as well, because the clock of another node may be ahead.
    let mut periods = now.saturating_sub(2)..=now + 1;
    match periods.any(|period| blake3::hash(code_of_period(services, &form.app, &address, period).as_bytes()) == typed)
    {
        true => Ok(Some(address.to_string())),
        false => Err(login_error((ErrorCode::BadCredentials, "the code is wrong or has expired"))),
    }
}

/// Chooses the id, so that no newcomer takes one that a backend's token will name. It follows from the address, so that
/// of two attempts at once only one makes an account. Also returns true if this attempt has made it already.
async fn choose_id(services: &Services, form: &SignUpForm, address: Option<&str>) -> Result<(UserId, bool), WireError> {
    let app = &form.app;
    let exists = || login_error((ErrorCode::AccountExists, HAS_ACCOUNT));
    let origin = address.map(str::to_lowercase).or(form.attempt.map(|attempt| attempt.to_string()));
    let origin = origin.ok_or_else(|| login_error((ErrorCode::InvalidField, "attempt: expected a random UUID")))?;
    for number in 0..IDS_PER_ADDRESS {
        let letters = derive(services, "newcomer", &format!("{number} {app} {origin}"), ID_LETTERS, false);
        let user = UserId::new(format!("{NEWCOMER_PREFIX}{letters}")).expect("it is a valid id");
        let read = |home: &ShardView| {
            let stored = query::mail_address(home, app, &user);
            Ok((query::account(home, app, &user)?.is_some(), stored?))
        };
        let home = services.cluster.home_shard(app, &user);
        let (has_account, stored) = read_fresh(&services.cluster, home, read).await.map_err(plain_error)?;
        let stored = stored.map(|sealed| services.texts.open(app, &user, TextKind::MailAddress, &sealed));
        if services.texts.is_erased(app, &user) {
            continue;
        }
        if !has_account || address.is_none() {
            return Ok((user, has_account));
        }
        if stored.is_some_and(|stored| stored.to_lowercase() == origin) {
            break;
        }
    }
    Err(exists())
}

/// Refuses a mailbox with an account that is deactivated or restricted.
async fn require_not_banned(services: &Services, app: &AppId, address: &str) -> Result<(), WireError> {
    let Services { cluster, containments, .. } = services;
    for holder in services.user_search.mailbox_holders(app, address).await.map_err(plain_error)? {
        let read = |home: &ShardView| apps::is_deactivated(home, app, &holder.user);
        let is_deactivated =
            read_fresh(cluster, cluster.home_shard(app, &holder.user), read).await.map_err(plain_error)?;
        let holder = Identity { app: app.clone(), user: holder.user };
        let restraint = containments.restraint(&holder, 0).forbids_visible_activity();
        if is_deactivated
            || containments.keeps_out(&holder)
            || restraint.is_some_and(|code| code != ErrorCode::AppReadOnly)
        {
            return Err(login_error((
                ErrorCode::Forbidden,
                "an account with this email address is blocked: ask for an invitation",
            )));
        }
    }
    Ok(())
}

async fn make_account(services: &Services, visitor: &Visitor, form: &SignUpForm) -> Result<Value, WireError> {
    let right = admit(services, visitor, form, false).await?;
    let address = proved_address(services, &right, form)?;
    let account = match &address {
        Some(address) => Box::pin(unclaimed::account_of(services, &form.app, address, right.is_limited()))
            .await
            .map_err(plain_error)?,
        None => AddressAccount::None,
    };
    let imported = match account {
        AddressAccount::None => None,
        AddressAccount::Unclaimed(user, _) => Some(user),
        AddressAccount::FullMember(_) => return Err(login_error((ErrorCode::Forbidden, IS_FULL_MEMBER))),
        AddressAccount::Deactivated(_) => return Err(login_error((ErrorCode::AccountExists, IS_DEACTIVATED))),
        AddressAccount::InUse(_) => return Err(login_error((ErrorCode::AccountExists, HAS_ACCOUNT))),
    };
    if let Some(address) = address.as_deref().filter(|_| right.invitation.is_none()) {
        Box::pin(require_not_banned(services, &form.app, address)).await?;
    }
    if let Some(user) = imported {
        return Box::pin(claim(services, visitor, form, right, user)).await;
    }
    let (user, is_made) = choose_id(services, form, address.as_deref()).await?;
    right.require_use(Some(&user))?;
    if is_made {
        return Ok(json!({ "user": user }));
    }
    let Services { cluster, texts, .. } = services;
    let app = &form.app;
    quota::load_remote_counts(cluster, app).await;
    if quota::users_left(cluster, app).map_err(|error| plain_error(read_failure(error)))? == 0 {
        return Err(login_error((ErrorCode::LimitReached, "the app's limit for users is reached")));
    }
    let name = right.asks_name.then(|| display_name(form.name.as_deref().unwrap_or_default(), NamedBy::User));
    let name =
        name.transpose().map_err(|error| WireError::new(ErrorCode::InvalidField, format!("name: {error}"), ""))?;
    let identity = Identity { app: app.clone(), user: user.clone() };
    let password = form.password.as_deref().unwrap_or_default();
    let password = credentials::seal_new_password(services, &identity, password, address.as_deref()).await;
    let password = Some(password.map_err(login_error)?);
    let seal = |kind, text: &str| texts.seal(app, &user, kind, text).map_err(|_| plain_error(ErrorCode::UserErased));
    let profile = name.map(|name| Profile { name, ..Profile::default() });
    let profile =
        profile.map(|profile| profile.try_map(|name, text| texts.seal(app, &user, TextKind::Profile(name), &text)));
    let profile = profile.transpose().map_err(|_| plain_error(ErrorCode::UserErased))?;
    let address = address.map(|address| seal(TextKind::MailAddress, &address)).transpose()?;
    let kind = Sponsor::of_link(right.is_limited()).new_kind();
    let details = Box::new(AccountDetails::new(kind, address, profile));

    use_right(services, visitor, right, &identity).await?;
    match registration::create_by(cluster, app, &user, UserCommand::CreateAccountWith { password, details }).await {
        Ok(_) => Ok(json!({ "user": user })),
        Err(RegistrationError::Exists(_)) if form.address.is_none() => Ok(json!({ "user": user })),
        Err(RegistrationError::Exists(_)) => Err(login_error((ErrorCode::AccountExists, HAS_ACCOUNT))),
        Err(RegistrationError::Rejected(code)) => Err(plain_error(code)),
        Err(RegistrationError::Propose(error)) => Err(plain_error(code_of(&error))),
        Err(RegistrationError::Storage(error)) => Err(plain_error(read_failure(error))),
    }
}

/// Gives an imported account its first password. It keeps its id, its name and its kind.
async fn claim(
    services: &Services,
    visitor: &Visitor,
    form: &SignUpForm,
    right: SignUpRight,
    user: UserId,
) -> Result<Value, WireError> {
    right.require_use(Some(&user))?;
    let identity = Identity { app: form.app.clone(), user };
    let password =
        credentials::seal_new_password(services, &identity, form.password.as_deref().unwrap_or_default(), None);
    let claim = UserCommand::ClaimAccount { password: password.await.map_err(login_error)? };
    // The use comes first, or simultaneous claims could exceed the invitation's limit. One that loses a race does not
    // return it: uses are counted by account, so it may be the winner's too, and the account gets its groups either way.
    use_right(services, visitor, right, &identity).await?;
    match propose_for(&services.cluster, &identity.app, &identity.user, claim).await {
        Ok(_) => Ok(json!({ "user": identity.user })),
        Err(ErrorCode::AccountExists) => Err(login_error((ErrorCode::AccountExists, HAS_ACCOUNT))),
        Err(code) => Err(plain_error(code)),
    }
}

/// Takes a use of the invitation, and records the sign-up.
async fn use_right(
    services: &Services,
    visitor: &Visitor,
    right: SignUpRight,
    identity @ Identity { app, user }: &Identity,
) -> Result<(), WireError> {
    let id = right.invitation.map(|(secret, _)| secret.id);
    if let Some(id) = id.clone() {
        services.usage.last_uses.note(app, AccessKind::Invitation, id.as_str());
        let command = AppCommand::Team { command: TeamCommand::TakeInvitation { id, newcomer: newcomer_mark(user) } };
        let take = Command::Cluster(ClusterCommand::App { app: app.clone(), command });
        propose(&services.cluster, ShardId::META, take).await.map_err(plain_error)?;
    } else {
        // An invitation has its own limit, and a whole office may use it.
        services.detector.observe(signals::of_user(Kind::SignUp, identity, visitor.ip));
    }
    let object = id.map(|id| id.to_string()).unwrap_or_default();
    sessionless::record(services, visitor, OperationRecord { object, ..RecordedOperation::SignUp.into() }, identity)
        .await?;
    Ok(())
}
