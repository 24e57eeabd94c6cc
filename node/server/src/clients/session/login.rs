//! Logs a user in: credentials, limits, and the audit record, which is durable before the client gets an answer.

use std::sync::Arc;

use chat::app::{AppSettings, LoginPolicy};
use chat::command::{Command, Outcome, Revoked, UserCommand};
use chat::errors::ErrorCode;
use chat::ids::{DeviceId, ShardId};
use chat::limits;
use chat::login::LoginCommand;
use chat::provider::ProviderSession;
use chat::sealed::SealedText;
use chat::state::{query, record};
use chat::user::AccountKind;
use chat::wire::{Credentials, Device, FactorProof, Limits, Token};
use cluster::outcome::{code_of, propose_for};
use cluster::{Cluster, ProposeError, Proposed, ShardView};
use futures_util::future::join4;
use node_auth::factor::FactorRefusal;
use node_auth::ticket::end_tickets;
use node_auth::{
    AccountStatus, AuthError, Caller, Identity, Login, LoginAccount, LoginPurpose, SignedToken, account_in, kept,
    registration,
};
use node_base::apps::{self, clients};
use node_base::clock::unix_ms;
use node_base::fresh_read::read_failure;
use node_base::refusal_log;
use security::consented::load_consent;
use security::detect::{Flag, Flags, Kind, Signal, SignalFacts};
use security::usage::RecordedOperation;
use security::watch::signals;
use security::{LoginOutcome, Visitor};
use storage::TextKind;
use uuid::Uuid;

use super::passwords;
use super::reads::SessionReader;
use crate::clients::credentials::{self, DeviceAge, LoginRefusal, refusal_message};
use crate::clients::newcomers;
use crate::clients::services::Services;
use crate::messaging::directory::{SessionInfo, UserSlot};

/// The platform of the MCP server. Its logins never end the user's own sessions.
const MCP_PLATFORM: &str = "mcp";

/// `stays`: the device gets a secret for later logins. `only_logs_out`: the session ends no other one.
pub(super) async fn login(
    services: Arc<Services>,
    mut visitor: Visitor,
    auth: Credentials,
    mut info: SessionInfo,
    (stays, only_logs_out): (bool, bool),
    factor: Option<Box<FactorProof>>,
) -> Result<CompletedLogin, FactorRefusal> {
    if let Credentials::NewPassword { password, new, .. } = &auth {
        passwords::check_new(password, new)?;
    }
    let mut login =
        credentials::authenticate(&services, &mut visitor, (&auth, &info.device), LoginPurpose::NewSession).await?;
    let presented = (&auth, &info.device);
    if !credentials::check_factor(&services, &visitor, presented, &login.identity, factor.as_deref()).await? {
        Box::pin(credentials::check_required_factor(&services, &visitor, presented, &login.identity)).await?;
    }
    let mut is_own_change = false;
    if let Credentials::NewPassword { new, .. } = &auth {
        is_own_change = !passwords::has_first_password(&services, &login.identity).await;
        login = passwords::replace(&services, login, new, &info.device).await?;
    }
    let identity = &login.identity;
    if let Some(session) = &login.provider {
        Box::pin(use_ticket(&services, identity, &info.device, session)).await?;
    }
    if login.created {
        services.detector.observe(signals::of_user(Kind::SignUp, identity, visitor.ip));
    }
    visitor.tag = visitor.tag.or_else(|| services.detector.token_tag(&login.identity.app, login.token.as_ref()?));
    let device = info.device.clone();
    let session = info.session;
    let platform = info.platform.clone();
    // Each of these may be a round trip to another node. The slot takes over the subscription.
    let _listening = services.cluster.listen_for_user(&identity.app, &identity.user);
    let (device_age, kind, consented, _) = Box::pin(join4(
        credentials::device_age(&services, identity, &device),
        account_kind(&services, identity),
        load_consent(&services.cluster, identity),
        services.cluster.wait_subscribed(services.cluster.home_shard(&identity.app, &identity.user)),
    ))
    .await;
    let new_device = device_age.map(|age| age == DeviceAge::New);
    visitor.new_device = new_device;
    info.token = login.token.clone();
    let joined = Box::pin(newcomers::join_first_groups(&services, identity, visitor.new_device != Some(false))).await;
    joined.map_err(|_| (ErrorCode::Unavailable, "the new user cannot be added to groups now"))?;
    let max_sessions = if kind.works_for_app() { limits::STAFF_SESSIONS } else { limits::USER_SESSIONS };
    let result = match services.sessions.acquire_session(identity, info, max_sessions) {
        None => {
            if !kind.works_for_app() {
                let mut signal = signals::of_user(Kind::SessionOpened, identity, visitor.ip);
                signal.facts.amount = max_sessions as u64 + 1;
                services.detector.observe(signal);
            }
            Err((ErrorCode::TooManySessions, "too many sessions of this user on this node"))
        }
        Some(mut slot) => match admitted_settings(&services, &login, &device, &visitor, &mut slot).await {
            Err(error) => Err((error.code(), refusal_message(error))),
            // Such a session never begins in the order of the log, so it neither replaces another nor is replaced.
            Ok((settings, kind)) if login.is_companion || only_logs_out => Ok((slot, settings, kind)),
            Ok((settings, kind)) => {
                begin_session(&services, identity, &slot, (device.clone(), session, platform), settings.login_policy)
                    .await
                    .map(|()| (slot, settings, kind))
            }
        },
    };
    let (slot, settings, kind) = match result {
        Ok(entered) => entered,
        Err((code, words)) => {
            refusal_log::login(Some(identity.user.as_str()), words, false);
            let outcome = LoginOutcome::Refused { claimed: Some(identity), code, reason: code.name().to_owned() };
            credentials::record_login(&services, &visitor, &auth, outcome).await?;
            return Err((code, words).into());
        }
    };
    let outcome =
        LoginOutcome::Accepted { identity, session: &session.simple().to_string(), consented: Some(consented) };
    credentials::record_login(&services, &visitor, &auth, outcome).await?;
    if is_own_change {
        services.security.act(
            &visitor,
            identity,
            &session.simple().to_string(),
            RecordedOperation::ChangePassword.into(),
        );
    }
    services.usage.add_user(identity);
    let stay = keep_device(&services, (&auth, stays), &login, &device).await?;
    // A client may offer edits and recalls by these times alone.
    let is_kept = node_base::apps::rules(&services.cluster, &identity.app).is_ok_and(|rules| rules.keep_messages);
    let [edit_window_ms, recall_window_ms] =
        if is_kept { [0; 2] } else { [settings.edit_window_ms, settings.recall_window_ms] };
    let followed_threads = limits::FOLLOWED_THREADS;
    let limits =
        Limits { edit_window_ms, recall_window_ms, followed_threads, keeps_messages: is_kept, ..Limits::default() };
    let device_flags = device_flags(new_device == Some(true), device_age == Some(DeviceAge::Recent));
    Ok(CompletedLogin { login, slot, limits, kind, device_flags, stay })
}

/// Renews the secret with which the device stays logged in, or returns a new one.
async fn keep_device(
    services: &Services,
    (auth, stays): (&Credentials, bool),
    login: &Login,
    device: &DeviceId,
) -> Result<Option<String>, LoginRefusal> {
    let identity = &login.identity;
    let mut stay = match auth {
        Credentials::Stay { secret, .. } if services.authenticator.login_ends_ms(login).is_none() => {
            kept::renew(&services.cluster, identity, device, secret, login.kept_ms.unwrap_or_default()).await;
            None
        }
        // Without a secret, the client asks for the password next time. So an error does not end the login.
        Credentials::Password { .. } | Credentials::NewPassword { .. } | Credentials::Provider { .. } if stays => {
            kept::keep_logged_in(&services.cluster, identity, device).await.ok()
        }
        _ => None,
    };
    // A new password or a revocation since the check has ended all secrets, but perhaps before this one was stored.
    let keeps_secret = stay.is_some() || login.kept_ms.is_some();
    if keeps_secret && services.authenticator.last_revoked_ms(identity, device).await != Ok(login.seen_revoked_ms) {
        kept::forget(&services.cluster, identity, device).await.map_err(|code| (code, "the login was revoked"))?;
        stay = None;
    }
    Ok(stay)
}

fn device_flags(is_first_session: bool, is_recent: bool) -> Flags {
    match is_first_session {
        true => Flags::default().with(Flag::FirstSync).with(Flag::NewDevice),
        false if is_recent => Flags::default().with(Flag::NewDevice),
        false => Flags::default(),
    }
}

/// A successful login.
pub(super) struct CompletedLogin {
    pub(super) login: Login,
    pub(super) slot: UserSlot,
    /// With the app's own values.
    pub(super) limits: Limits,
    pub(super) kind: AccountKind,
    /// What detection knows of the device's age.
    pub(super) device_flags: Flags,
    /// The secret with which the device can log in later.
    pub(super) stay: Option<String>,
}

/// The kind of the account, as far as this node knows.
async fn account_kind(services: &Services, Identity { app, user }: &Identity) -> AccountKind {
    let app = app.clone();
    let user = user.clone();
    let home = services.cluster.home_shard(&app, &user);
    let kind = services.cluster.reading(home, move |view| query::account_kind(view, &app, &user).ok()).await;
    kind.flatten().unwrap_or_default()
}

/// Checks the account again after the session is registered, and returns the app's settings and the account's kind.
/// A revocation, deactivation, limitation or freeze since the first check is either visible here, or this node receives it and ends the session. An account
/// that cannot be read counts as revoked.
async fn admitted_settings(
    services: &Services,
    login: &Login,
    device: &DeviceId,
    visitor: &Visitor,
    slot: &mut UserSlot,
) -> Result<(AppSettings, AccountKind), AuthError> {
    let Identity { app, user } = &*login.identity;
    let home = services.cluster.home_shard(app, user);
    slot.set_listening(services.cluster.listen_for_user(app, user));
    // From here on, the account is read at least as it was when this node subscribed to the user's shard.
    services.cluster.wait_subscribed(home).await.map_err(|_| AuthError::Unavailable)?;
    let denied = visitor.device.as_ref().is_some_and(|device| services.containments.denies(device));
    let refusal = match denied {
        true => Some(ErrorCode::ClientDenied),
        false => services.containments.refusal(login, device),
    };
    if let Some(code) = refusal {
        return Err(AuthError::Contained(code));
    }
    // An account that this node does not know yet was created by this login.
    let texts = services.texts.clone();
    let caller = login.identity.clone();
    let device_id = device.clone();
    let account =
        services.cluster.reading(home, move |view| account_in(view, &texts, (&caller.app, &caller.user), &device_id));
    let account = account.await.ok_or(AuthError::Revoked)?.map_err(|_| AuthError::Revoked)?;
    let kind = account.as_ref().map(|account| account.kind).unwrap_or_default();
    match account {
        Some(LoginAccount { status: AccountStatus::Deactivated, .. }) => return Err(AuthError::Deactivated),
        Some(LoginAccount { status: AccountStatus::Erasing, .. }) => return Err(AuthError::Erasing),
        Some(LoginAccount { is_device_logged_out: true, .. }) => return Err(AuthError::DeviceLoggedOut),
        Some(account) if login.is_revoked_by(&account) || login.is_overtaken_by(&account) => {
            return Err(AuthError::Revoked);
        }
        // The key may have been destroyed before the session had its slot.
        None if services.texts.is_erased(app, user) => return Err(AuthError::Revoked),
        Some(_) | None => {}
    }
    match apps::record(&services.cluster, app) {
        Ok(Some(app)) if app.frozen => Err(AuthError::Frozen),
        Ok(Some(app)) if !clients::accepts(&app, visitor) => Err(AuthError::Contained(ErrorCode::ClientNotRegistered)),
        Ok(Some(app)) => Ok((app.settings, kind)),
        Ok(None) | Err(_) => Err(AuthError::Internal),
    }
}

/// If the app's policy ends older sessions, the log decides which session is the newest. Every node receives that entry
/// and ends its older sessions. If the outcome of the command is unknown, the older sessions may end although this one
/// never begins.
async fn begin_session(
    services: &Services,
    identity: &Identity,
    slot: &UserSlot,
    (device, session, platform): (DeviceId, Uuid, String),
    policy: LoginPolicy,
) -> Result<(), LoginRefusal> {
    if policy == LoginPolicy::Several {
        slot.mark_begun();
        return Ok(());
    }
    // Every client can name this platform, so only the app's token can lift the policy.
    if policy == LoginPolicy::NewestWins && platform == MCP_PLATFORM {
        let message =
            "this app allows one session for each user: ask its operator for a token with the claim companion";
        return Err((ErrorCode::Forbidden, message));
    }
    let command = UserCommand::BeginSessionOn { device, session, platform, policy };
    let Identity { app, user } = identity.clone();
    let shard = services.cluster.home_shard(&app, &user);
    let code = match services.cluster.submit(shard, Command::User { app, user, command }).await {
        Ok(Proposed { outcome: Outcome::Applied { .. }, .. }) => return Ok(()),
        Ok(Proposed { outcome: Outcome::Rejected(code), .. }) => code,
        Err(error @ (ProposeError::Overloaded | ProposeError::NoSpace)) => code_of(&error),
        Err(_) => ErrorCode::Unavailable,
    };
    Err((code, "the login could not be written to the log"))
}

/// Time for which the ids of the app's messages are remembered, as far as this node knows. If the setting cannot be
/// read, this returns the minimum, which always holds.
pub(super) fn id_window_ms(services: &Services, identity: &Identity) -> u64 {
    let view = services.cluster.view(ShardId::META);
    let window_ms = view.and_then(|meta| query::id_window(&meta, &identity.app).ok());
    window_ms.unwrap_or(limits::DEDUPE_WINDOW_MS_MIN)
}

/// Checks a newer token for a session.
pub(super) async fn refresh(
    reader: SessionReader,
    mut visitor: Visitor,
    token: Token,
) -> Result<SignedToken, LoginRefusal> {
    let SessionReader { services, caller, device, .. } = &reader;
    let auth = Credentials::Token(token.0);
    let login = credentials::authenticate(services, &mut visitor, (&auth, device), LoginPurpose::Renew(caller)).await?;
    // Only a password login has no token.
    let token = login.token.ok_or((ErrorCode::Internal, "the login could not be checked"))?;
    if let Some(session) = services.detector.token_tag(&caller.app, &token) {
        let used = reader.signal(Kind::SessionUse);
        services.detector.observe(Signal { facts: SignalFacts { session: Some(session), ..used.facts }, ..used });
    }
    Ok(token)
}

/// Carries out a request about the user's logins. A device that the user logs out cannot log in again until the user
/// allows it. The user's own device can: on it, the request is only a logout.
pub(super) async fn change_account(
    services: Arc<Services>,
    caller: Caller,
    own: Arc<DeviceId>,
    command: UserCommand,
) -> Result<(), ErrorCode> {
    let command = match command {
        UserCommand::RevokeLogins { which: Revoked::Device(device) } if device != *own => {
            UserCommand::Login { command: LoginCommand::LogOutDevice { device } }
        }
        command => command,
    };
    let denied = match &command {
        UserCommand::Login { command: LoginCommand::Answer { id, mine: true } } => {
            if !services.login_questions.may_confirm(&caller, &own, *id).await? {
                return Err(ErrorCode::Forbidden);
            }
            None
        }
        UserCommand::Login { command: LoginCommand::Answer { id, mine: false } } => Some(*id),
        _ => None,
    };
    // The account is protected first: a question that has its answer is not shown again.
    if let Some(question) = denied {
        services.login_questions.on_denied(&caller, &own, question).await?;
    }
    submit_command(services, caller, command).await
}

/// Submits a command about the user's own account.
pub(super) async fn submit_command(
    services: Arc<Services>,
    caller: Caller,
    command: UserCommand,
) -> Result<(), ErrorCode> {
    let Identity { app, user } = caller.into();
    propose_for(&services.cluster, &app, &user, command).await.map(drop)
}

/// Stores the ticket's session, so that a logout at the provider ends this login. A ticket is for one device: with
/// another id, a device that was logged out would come back.
async fn use_ticket(
    services: &Arc<Services>,
    caller: &Caller,
    device: &DeviceId,
    session: &ProviderSession,
) -> Result<(), LoginRefusal> {
    let unavailable = |_| (ErrorCode::Unavailable, "the login could not be written to the log");
    let sessions = provider_sessions(services, caller).await.map_err(unavailable)?;
    if sessions.iter().any(|(other, stored)| other != device && stored == session) {
        return Err((ErrorCode::LoginRevoked, "another device has used this ticket: log in at the provider again"));
    }
    let command = LoginCommand::SetProviderSession { device: device.clone(), session: Some(session.clone()) };
    submit_command(services.clone(), caller.clone(), UserCommand::Login { command }).await.map_err(unavailable)
}

async fn provider_sessions(
    services: &Services,
    caller: &Caller,
) -> Result<Vec<(DeviceId, ProviderSession)>, ErrorCode> {
    let home = services.cluster.home_shard(&caller.app, &caller.user);
    let read = |view: &ShardView| chat::state::provider::sessions(view, &caller.app, &caller.user);
    services.cluster.reading(home, read).await.ok_or(ErrorCode::Internal)?.map_err(read_failure)
}

/// Ends the secret and the ticket of a device after a logout: the user wants to enter the password next time. Returns
/// false if one of them stays.
pub(super) async fn end_kept_login(services: Arc<Services>, caller: Caller, device: Arc<DeviceId>) -> bool {
    let ticket = end_ticket(&services, &caller, &device).await;
    let ended = end_secret(&services.cluster, &caller, &device).await.and(ticket);
    if let Err(code) = ended {
        tracing::warn!(
            event = "kept_login_stays",
            code = code.name(),
            "cannot revoke the secret of a device that logged out"
        );
    }
    ended.is_ok()
}

async fn end_ticket(services: &Services, caller: &Caller, device: &DeviceId) -> Result<(), ErrorCode> {
    let sessions = provider_sessions(services, caller).await?;
    let has_ticket = sessions.iter().any(|(id, login)| id == device && unix_ms() <= login.since_ms + limits::TICKET_MS);
    if has_ticket { end_tickets(&services.cluster, &caller.app, &caller.user).await } else { Ok(()) }
}

async fn end_secret(cluster: &Cluster, caller: &Caller, device: &DeviceId) -> Result<(), ErrorCode> {
    let read = |view: &ShardView| query::kept_login(view, &caller.app, &caller.user, device);
    let secret = cluster.reading(cluster.home_shard(&caller.app, &caller.user), read).await;
    match secret.ok_or(ErrorCode::Internal)?.map_err(read_failure)? {
        Some(_) => kept::forget(cluster, caller, device).await,
        None => Ok(()),
    }
}

/// Removes the push target of a device after a logout, so that it gets no more notifications.
pub(super) async fn remove_push_target(services: Arc<Services>, caller: Caller, device: Arc<DeviceId>) {
    let identity = caller.clone();
    let home = services.cluster.home_shard(&caller.app, &caller.user);
    let targets =
        services.cluster.reading(home, move |view| query::pushes(view, &identity.app, &identity.user).ok()).await;
    let targets = targets.flatten().unwrap_or_default();
    if targets.iter().any(|(id, _)| *id == *device) {
        let command = UserCommand::SetPush { device: (*device).clone(), target: None };
        if let Err(code) = submit_command(services, caller, command).await {
            tracing::debug!(
                code = code.name(),
                "cannot remove a push target after a logout: the device may get another notification"
            );
        }
    }
}

/// Records the device, and the place of its login. The login does not wait for it, because the list of devices is only
/// for display. A device that was recorded a moment ago is not written again: after the failure of a node all its users
/// log in elsewhere. `seen_revoked_ms`: the newest revocation that the login has seen.
pub(super) async fn record_device(
    services: Arc<Services>,
    identity: Identity,
    device: Device,
    place: Option<String>,
    seen_revoked_ms: u64,
    now_ms: u64,
) {
    if let Err(error) = registration::claim_existing(&services.cluster, &identity.app, &identity.user).await {
        tracing::debug!(%error, "cannot reserve the spelling of an id: the next login will");
    }
    let Identity { app, user } = identity;
    let shard = services.cluster.home_shard(&app, &user);
    let id = device.id.clone();
    let recorded = services.cluster.reading(shard, |view| {
        let devices = query::devices(view, &app, &user).unwrap_or_default();
        (devices, query::device_place(view, &app, &user, &id).ok().flatten())
    });
    let (mut others, recorded_place) = recorded.await.unwrap_or_default();
    let recorded = others.iter().position(|(other, _)| *other == id).map(|index| others.swap_remove(index).1);
    // The device was put out during this login. A record of the login would make it a known device again.
    if recorded.as_ref().is_some_and(|recorded| recorded.revoked_ms > seen_revoked_ms) {
        return;
    }
    let seal = |kind, text: &str| services.texts.seal(&app, &user, kind, text);
    let platform = seal(TextKind::Platform(&device.id), &device.platform);
    let name = seal(TextKind::DeviceName(&device.id), &device.name);
    let place = seal(TextKind::Place(&device.id), place.as_deref().unwrap_or_default());
    // An erased user is not recorded.
    let (Ok(platform), Ok(name), Ok(place)) = (platform, name, place) else { return };
    let mut commands = Vec::new();
    // Only its login shows that a newer device has not replaced this one, whose notifications would end with its logout.
    let looks_replaced =
        |own: &record::Device| others.iter().any(|(_, other)| other.first_seen_ms >= own.last_login_ms);
    if recorded.is_none_or(|own| !is_recent(&own, (&platform, &name), now_ms) || looks_replaced(&own)) {
        commands.push(UserCommand::SeeDevice { device: device.id.clone(), platform, name });
    }
    if recorded_place.unwrap_or_default() != place {
        commands.push(UserCommand::Login { command: LoginCommand::SetPlace { device: device.id, place } });
    }
    for command in commands {
        let command = Command::User { app: app.clone(), user: user.clone(), command };
        if let Err(error) = services.cluster.submit(shard, command).await {
            tracing::warn!(%error, "cannot record a device");
        }
    }
}

/// Equal texts have equal ciphertexts within one generation of keys.
fn is_recent(recorded: &record::Device, (platform, name): (&SealedText, &SealedText), now_ms: u64) -> bool {
    recorded.platform == *platform
        && recorded.name == *name
        && node_auth::devices::is_known(recorded)
        && now_ms.abs_diff(recorded.last_login_ms) < limits::DEVICE_SEEN_MS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_device_is_written_down_when_it_has_changed_or_its_record_is_old() {
        let known = record::Device {
            platform: SealedText::new("web"),
            name: SealedText::new("service"),
            first_seen_ms: 1,
            last_login_ms: 1_000_000,
            revoked_ms: 0,
        };
        let recent = |name: &str, now_ms| is_recent(&known, (&SealedText::new("web"), &SealedText::new(name)), now_ms);
        assert!(recent("service", 1_000_000 + limits::DEVICE_SEEN_MS - 1));
        assert!(!recent("service", 1_000_000 + limits::DEVICE_SEEN_MS));
        assert!(!recent("lap", 1_000_000));
    }
}
