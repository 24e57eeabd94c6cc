//! What a provider's word means here: tickets for users and staff, and the end of logins after a logout there.

use std::net::IpAddr;

use chat::app::Registration;
use chat::command::{Revoked, UserCommand};
use chat::directory::NameHash;
use chat::directory::index::{IndexChange, IndexedLogin};
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId};
use chat::limits;
use chat::login::LoginCommand;
use chat::provider::{ProviderOwner, ProviderSession, logout_ends};
use chat::state::{provider, query};
use cluster::outcome::propose_for;
use node_auth::Identity;
use node_auth::directory::{AdmissionRules, Directory, DirectoryError, OutsideIdentity};
use node_auth::ticket::{UserTicket, digest_of, end_tickets};
use node_base::clock::unix_ms;
use node_base::fresh_read::read_fresh;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use security::detect::Kind;
use security::watch::signals;

use super::core::{ExpectedClaims, text_claim};
use super::fetched::DocumentAge;
use super::{IdentityProvider, LoginWish, ProviderService};

/// A person who has logged in at a provider.
pub(super) struct VouchedPerson {
    pub(super) identity: OutsideIdentity,
    /// A hash of the session's id there.
    pub(super) session: Option<String>,
    /// The time of the ID token, by the provider's clock.
    pub(super) issued_s: u64,
}

pub(crate) fn directory_refusal(error: DirectoryError) -> OperatorRefusal {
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
        let rules = AdmissionRules { creates, takes_over: provider.settings.takes_over, security: &self.security };
        let directory = self.directory(app, &provider.id);
        let admitted = Box::pin(directory.admit(&person.identity, rules)).await.map_err(directory_refusal)?;
        let identity = Identity { app: app.clone(), user: admitted.user };
        if admitted.created {
            self.detector.observe(signals::of_user(Kind::SignUp, &identity, ip));
        }
        let session = ProviderSession { provider: provider.id.clone(), session: person.session, since_ms: unix_ms() };
        // A removal from now on ends this ticket, and an earlier one must not be missed.
        self.find(provider.owner.clone(), provider.id.clone()).await?;
        let name = session.session.as_deref().map(|session| NameHash::of_session(app, &provider.id, session));
        let login = IndexedLogin { session: name, since_ms: session.since_ms, issued_s: person.issued_s };
        let noted = directory.accounts().change_index(&identity.user, IndexChange::Login(login)).await;
        noted.map_err(|code| directory_refusal(code.into()))?;
        let ticket = UserTicket { app: identity.app, user: identity.user, session, is_fresh: wish.is_fresh };
        Ok((ticket.seal(&self.tickets, &wish.challenge), Some(ticket.user.to_string())))
    }

    pub(super) fn directory(&self, app: &AppId, provider: &KeyId) -> Directory {
        Directory::new(self.cluster.clone(), self.texts.clone(), app.clone(), provider.clone())
    }

    /// Ends the logins that a provider's logout token is about, on all nodes. Repeating it ends no newer ones.
    pub(crate) async fn on_logout(&self, provider: &IdentityProvider, token: &str) -> Result<(), OperatorRefusal> {
        let IdentityProvider { owner, settings, rules, .. } = provider;
        let discovery = self.calls.discovery(owner, &settings.issuer, DocumentAge::Kept).await;
        let discovery = discovery.map_err(|reason| provider.unreachable(reason))?;
        let claims = self.verified_claims(provider, &discovery.jwks_uri, token).await?;
        let now_s = unix_ms() / 1_000;
        let expected = ExpectedClaims { issuer: &discovery.issuer, client_id: &settings.client_id, now_s };
        let sub = expected.check_logout_token(&claims).map_err(|reason| provider.refusal(reason))?;
        let logout = ProviderLogout {
            subject: match rules.subject_claim.as_str() {
                "" => sub.map(str::to_owned),
                name => text_claim(&claims, name),
            },
            session: claims["sid"].as_str().map(digest_of),
            issued_s: claims["iat"].as_f64().map_or(u64::MAX, |time_s| time_s as u64),
        };
        if logout.subject.is_none() && logout.session.is_none() {
            return Err(provider.refusal("the token needs the person's subject or a sid"));
        }
        let Some(app) = owner.app() else {
            let ProviderLogout { subject, session, .. } = &logout;
            let until_ms = logout.latest_ms();
            return self.end_staff_logins(provider, subject.as_deref(), session.as_deref(), until_ms).await;
        };
        Box::pin(self.end_user_logins(app, &provider.id, &logout)).await.map_err(directory_refusal)
    }

    async fn end_user_logins(&self, app: &AppId, id: &KeyId, logout: &ProviderLogout) -> Result<(), DirectoryError> {
        let directory = self.directory(app, id);
        let users = match (&logout.subject, &logout.session) {
            (Some(subject), _) => Vec::from_iter(directory.find(subject).await?),
            (None, Some(session)) => directory.accounts().named(NameHash::of_session(app, id, session)).await?,
            (None, None) => Vec::new(),
        };
        for user in users {
            let logins = directory.accounts().indexed(&user).await?.logins;
            let subject = format!("app={app} user={user} provider={id}");
            let identity = Identity { app: app.clone(), user };
            let end = Box::pin(self.end_devices(&identity, id, logout, &logins));
            let by = format!("provider {id} of app {app}");
            self.security.record_act(by, "provider.end_logins", subject, end, |code| *code).await?;
        }
        Ok(())
    }

    async fn end_devices(
        &self,
        Identity { app, user }: &Identity,
        id: &KeyId,
        logout: &ProviderLogout,
        logins: &[IndexedLogin],
    ) -> Result<(), ErrorCode> {
        let home = self.cluster.home_shard(app, user);
        let account = read_fresh(&self.cluster, home, |view| query::account(view, app, user)).await?;
        let valid_from_ms = account.map_or(0, |account| account.revoked_ms).max(unix_ms() - limits::TICKET_MS);
        let has_ticket = logins.iter().any(|login| login.since_ms > valid_from_ms && login.issued_s <= logout.issued_s);
        // Tickets end first, so that none becomes a login after the devices were read.
        if has_ticket || logins.is_empty() {
            end_tickets(&self.cluster, app, user).await?;
        }
        for (device, login) in read_fresh(&self.cluster, home, |view| provider::sessions(view, app, user)).await? {
            if login.provider != *id || !logout.ends(&login, logins) {
                continue;
            }
            let revoke = UserCommand::RevokeLogins { which: Revoked::Device(device.clone()) };
            let forget = UserCommand::Login { command: LoginCommand::SetProviderSession { device, session: None } };
            for command in [revoke, forget] {
                propose_for(&self.cluster, app, user, command).await?;
            }
        }
        Ok(())
    }
}

/// What a logout token says.
struct ProviderLogout {
    subject: Option<String>,
    /// A hash of `sid`.
    session: Option<String>,
    /// By the provider's clock.
    issued_s: u64,
}

impl ProviderLogout {
    /// Its time by our clock, at the latest.
    fn latest_ms(&self) -> u64 {
        self.issued_s.saturating_add(limits::TOKEN_LEEWAY_S).saturating_mul(1_000)
    }

    fn ends(&self, login: &ProviderSession, known: &[IndexedLogin]) -> bool {
        let is_older = match known.iter().find(|known| known.since_ms == login.since_ms) {
            Some(known) => known.issued_s <= self.issued_s,
            None => login.since_ms <= self.latest_ms(),
        };
        is_older && logout_ends(self.session.as_deref(), login.session.as_deref())
    }
}
