//! What a provider's word means here: tickets for users and staff, and the end of logins after a logout there.

use std::collections::BTreeSet;
use std::net::IpAddr;

use chat::app::Registration;
use chat::command::{Revoked, UserCommand};
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId};
use chat::limits;
use chat::login::LoginCommand;
use chat::provider::{ProvidedLogin, ProviderCommand, ProviderOwner, ProviderSession, logout_ends};
use chat::staff::StaffRole;
use chat::state::{provider, staff};
use cluster::ShardView;
use cluster::outcome::propose_for;
use node_auth::Identity;
use node_auth::directory::{AdmissionRules, Directory, DirectoryError, OutsideIdentity, link_staff_login};
use node_auth::ticket::{UserTicket, digest_of};
use node_base::clock::unix_ms;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use security::detect::Kind;
use security::watch::signals;
use serde::{Deserialize, Serialize};

use super::core::{self, ExpectedClaims};
use super::fetched::DocumentAge;
use super::{IdentityProvider, LoginWish, ProviderService};

/// A person who has logged in at a provider.
pub(super) struct VouchedPerson {
    pub(super) identity: OutsideIdentity,
    /// A hash of the session's id there.
    pub(super) session: Option<String>,
}

/// The content of a ticket for staff.
#[derive(Serialize, Deserialize)]
pub(crate) struct StaffTicket {
    pub(crate) provider: KeyId,
    subject: String,
    login: String,
    mail_address: Option<String>,
    roles: BTreeSet<StaffRole>,
    app: Option<AppId>,
    session: Option<String>,
    issued_ms: u64,
}

fn directory_refusal(error: DirectoryError) -> OperatorRefusal {
    OperatorRefusal::new(error.code(), error.to_string())
}

impl ProviderService {
    /// Returns the person's ticket, and for a user also the id.
    pub(super) async fn admit(
        &self,
        provider: &IdentityProvider,
        person: VouchedPerson,
        wish: &LoginWish,
        ip: IpAddr,
    ) -> Result<(String, Option<String>), OperatorRefusal> {
        let ProviderOwner::App(app) = &provider.owner else {
            let ticket = self.staff_ticket(provider, person).await?;
            return Ok((self.tickets.seal(&format!("staff ticket {}", wish.challenge), &ticket), None));
        };
        let record = metadata::require_app(&self.local_metadata()?, app)?;
        if record.frozen {
            return Err(OperatorRefusal::new(ErrorCode::AppFrozen, "the app accepts no logins now"));
        }
        let creates = record.settings.registration == Registration::FirstLogin;
        let rules = AdmissionRules { creates, takes_over: provider.settings.takes_over };
        let directory = self.directory(app, provider);
        let admitted = Box::pin(directory.admit(&person.identity, rules)).await.map_err(directory_refusal)?;
        let identity = Identity { app: app.clone(), user: admitted.user };
        if admitted.created {
            self.detector.observe(signals::of_user(Kind::SignUp, &identity, ip));
        }
        let session = ProviderSession { provider: provider.id.clone(), session: person.session, since_ms: unix_ms() };
        let ticket = UserTicket { app: identity.app, user: identity.user, session, is_fresh: wish.is_fresh };
        Ok((ticket.seal(&self.tickets, &wish.challenge), Some(ticket.user.to_string())))
    }

    fn directory(&self, app: &AppId, provider: &IdentityProvider) -> Directory {
        Directory::new(self.cluster.clone(), self.texts.clone(), app.clone(), provider.id.clone())
    }

    /// A person who has lost all roles also loses the logins from before.
    async fn staff_ticket(
        &self,
        provider: &IdentityProvider,
        person: VouchedPerson,
    ) -> Result<StaffTicket, OperatorRefusal> {
        let OutsideIdentity { subject, login, mail_address, groups, .. } = person.identity;
        let (roles, app) = core::roles_of(&groups.unwrap_or_default(), &provider.settings.roles);
        if roles.is_empty() {
            self.end_staff_logins(provider, &subject, None).await?;
            let message = format!("none of your groups at {} has a role here", provider.title());
            return Err(OperatorRefusal::new(ErrorCode::Forbidden, message));
        }
        let provider = provider.id.clone();
        Ok(StaffTicket {
            provider,
            subject,
            login,
            mail_address,
            roles,
            app,
            session: person.session,
            issued_ms: unix_ms(),
        })
    }

    pub(crate) fn open_staff_ticket(&self, ticket: &str, verifier: &str) -> Result<StaffTicket, OperatorRefusal> {
        match self.tickets.open::<StaffTicket>(&format!("staff ticket {}", digest_of(verifier)), ticket) {
            Some(ticket) if ticket.issued_ms + limits::TICKET_MS >= unix_ms() => Ok(ticket),
            Some(_) => Err(OperatorRefusal::new(ErrorCode::TokenExpired, "the code has expired: log in again")),
            None => Err(OperatorRefusal::new(ErrorCode::BadCredentials, "the code is incomplete, or of another login")),
        }
    }

    /// The name of the person's staff account, or a free one.
    pub(crate) async fn staff_name(&self, ticket: &StaffTicket) -> Result<KeyId, OperatorRefusal> {
        let login = Some(ticket.login.as_str()).filter(|login| !login.is_empty()).or(ticket.mail_address.as_deref());
        staff_name_in(&self.metadata().await?, &ticket.provider, &digest_of(&ticket.subject), login.unwrap_or_default())
    }

    /// Creates or updates the account, and lets the token with this hash in. Returns the end of the login.
    pub(crate) async fn begin_staff_login(
        &self,
        ticket: StaffTicket,
        name: &KeyId,
        hash: [u8; 32],
    ) -> Result<u64, OperatorRefusal> {
        let StaffTicket { provider, subject, login, mail_address, roles, app, session, issued_ms } = ticket;
        let expires_ms = issued_ms + limits::PROVIDER_STAFF_LOGIN_MS;
        let command = ProviderCommand::BeginStaffLogin {
            provider: provider.clone(),
            subject: digest_of(&subject),
            name: name.clone(),
            roles,
            app,
            login: ProvidedLogin { hash, session, expires_ms },
        };
        self.propose(command).await?;
        let person = OutsideIdentity { subject, login, mail_address, ..OutsideIdentity::default() };
        let linked = Box::pin(link_staff_login(&self.cluster, &self.texts, name, &provider, &person)).await;
        linked.map(|()| expires_ms).map_err(directory_refusal)
    }

    /// Ends the logins that a provider's logout token is about, on all nodes. Repeating it changes nothing.
    pub(crate) async fn on_logout(&self, provider: &IdentityProvider, token: &str) -> Result<(), OperatorRefusal> {
        let IdentityProvider { owner, settings, .. } = provider;
        let discovery = self.calls.discovery(owner, &settings.issuer, DocumentAge::Kept).await;
        let discovery = discovery.map_err(|reason| provider.unreachable(reason))?;
        let claims = self.verified_claims(provider, &discovery.jwks_uri, token).await?;
        let now_s = unix_ms() / 1_000;
        let expected = ExpectedClaims { issuer: &discovery.issuer, client_id: &settings.client_id, now_s };
        let subject = expected.check_logout_token(&claims).map_err(|reason| provider.refusal(reason))?;
        let session = claims["sid"].as_str().map(digest_of);
        match owner {
            ProviderOwner::App(app) => self.end_user_logins(app, provider, subject, session.as_deref()).await,
            ProviderOwner::Staff => self.end_staff_logins(provider, subject, session.as_deref()).await,
        }
    }

    async fn end_user_logins(
        &self,
        app: &AppId,
        provider: &IdentityProvider,
        subject: &str,
        session: Option<&str>,
    ) -> Result<(), OperatorRefusal> {
        let Some(user) = self.directory(app, provider).find(subject).await.map_err(directory_refusal)? else {
            return Ok(());
        };
        let home = self.cluster.home_shard(app, &user);
        self.cluster.access_barrier(home).await?;
        let devices = self.cluster.reading(home, |view| provider::sessions(view, app, &user)).await;
        let devices = devices.ok_or_else(|| OperatorRefusal::internal("cannot read the user's devices"))??;
        for (device, login) in devices {
            if login.provider != provider.id || !logout_ends(session, login.session.as_deref()) {
                continue;
            }
            let revoke = UserCommand::RevokeLogins { which: Revoked::Device(device.clone()) };
            let forget = UserCommand::Login { command: LoginCommand::SetProviderSession { device, session: None } };
            for command in [revoke, forget] {
                let done = propose_for(&self.cluster, app, &user, command).await;
                done.map_err(|code| OperatorRefusal::new(code, "the logout could not be written to the log"))?;
            }
        }
        Ok(())
    }

    async fn end_staff_logins(
        &self,
        provider: &IdentityProvider,
        subject: &str,
        session: Option<&str>,
    ) -> Result<(), OperatorRefusal> {
        let subject = digest_of(subject);
        let people = provider::staff_of(&self.metadata().await?, &provider.id)?;
        for (name, person) in people.into_iter().filter(|(_, person)| person.subject == subject) {
            let ended = person.logins.iter().filter(|login| logout_ends(session, login.session.as_deref()));
            let hashes: Vec<[u8; 32]> = ended.map(|login| login.hash).collect();
            if !hashes.is_empty() {
                self.propose(ProviderCommand::EndStaffLogins { name, hashes }).await?;
            }
        }
        Ok(())
    }
}

/// The name of the staff account that has this stored subject, or a free one for the login name.
pub(crate) fn staff_name_in(
    meta: &ShardView,
    id: &KeyId,
    subject: &str,
    login: &str,
) -> Result<KeyId, OperatorRefusal> {
    let mut known = provider::staff_of(meta, id)?.into_iter();
    if let Some((name, _)) = known.find(|(_, person)| person.subject == subject) {
        return Ok(name);
    }
    for name in core::staff_names(login, id) {
        if staff::get(meta, &name)?.is_none() {
            return Ok(name);
        }
    }
    Err(OperatorRefusal::new(ErrorCode::LimitReached, "there is no free name for a staff account"))
}
