//! Staff who log in at a provider: their tickets, their accounts, and the end of their logins.

use std::collections::BTreeSet;

use chat::command::{ClusterCommand, Command};
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId};
use chat::limits;
use chat::provider::{ProvidedLogin, ProviderCommand};
use chat::staff::{StaffCommand, StaffLogout, StaffRole};
use chat::state::{closed_staff, provider, staff};
use cluster::ShardView;
use node_auth::directory::{OutsideIdentity, link_staff_login};
use node_auth::ticket::digest_of;
use node_base::clock::unix_ms;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_base::quoting::shell_quoted;
use serde::{Deserialize, Serialize};

use super::people::{VouchedPerson, directory_refusal};
use super::{IdentityProvider, ProviderService, core};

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

impl ProviderService {
    /// A person who has lost all roles also loses the logins from before.
    pub(super) async fn staff_ticket(
        &self,
        provider: &IdentityProvider,
        person: VouchedPerson,
    ) -> Result<StaffTicket, OperatorRefusal> {
        let OutsideIdentity { subject, login, mail_address, groups, .. } = person.identity;
        // Unknown groups are not lost groups, so no other login ends.
        let Some(groups) = groups else {
            let message = format!(
                "{} did not list your groups, which Entra ID omits above 200: its administrator can limit the \
                 claim to the groups that are assigned to this application",
                provider.title()
            );
            return Err(OperatorRefusal::new(ErrorCode::Forbidden, message));
        };
        let (roles, app) = core::roles_of(&groups, &provider.settings.roles);
        if roles.is_empty() {
            self.end_staff_logins(provider, Some(&subject), None, unix_ms()).await?;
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
            None => Err(OperatorRefusal::new(
                ErrorCode::BadCredentials,
                "the code is incomplete, or belongs to another login",
            )),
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
        self.propose(command).await.map_err(|refusal| match refusal.code {
            ErrorCode::TokenExpired => OperatorRefusal::new(refusal.code, "this login was ended: log in again"),
            _ => refusal,
        })?;
        let person = OutsideIdentity { subject, login, mail_address, ..OutsideIdentity::default() };
        let linked = Box::pin(link_staff_login(&self.cluster, &self.texts, name, &provider, &person)).await;
        linked.map(|()| expires_ms).map_err(directory_refusal)
    }

    /// Ends the tickets and logins of a subject, a session or both, unless they are newer than `issued_ms`.
    pub(super) async fn end_staff_logins(
        &self,
        provider: &IdentityProvider,
        subject: Option<&str>,
        session: Option<&str>,
        issued_ms: u64,
    ) -> Result<(), OperatorRefusal> {
        if subject.is_none() && session.is_none() {
            return Ok(());
        }
        let until_ms = issued_ms.min(unix_ms());
        let logout = StaffLogout { subject: subject.map(digest_of), session: session.map(str::to_owned), until_ms };
        // Tickets end first, so that none becomes a login after the logins were read.
        let command = Box::new(StaffCommand::EndTickets { provider: provider.id.clone(), logout: logout.clone() });
        let command = Command::Cluster(ClusterCommand::Staff { command });
        metadata::submit(&self.cluster, command, |code| code.name().to_owned()).await?;
        let people = provider::staff_of(&self.metadata().await?, &provider.id)?;
        for (name, person) in people {
            let ended = person.logins.iter().filter(|login| logout.ends(&person.subject, login));
            let hashes: Vec<[u8; 32]> = ended.map(|login| login.hash).collect();
            if !hashes.is_empty() {
                let by = format!("provider {} of {}", provider.id, provider.owner);
                let subject = format!("name={name}");
                let end = Box::pin(self.propose(ProviderCommand::EndStaffLogins { name, hashes }));
                self.security.record_act(by, "provider.end_logins", subject, end, |refusal| refusal.code).await?;
            }
        }
        Ok(())
    }
}

/// The name of the staff account that has this stored subject, or else the login name. If that is taken, the root
/// account decides: with a second account, one person could give both approvals.
pub(crate) fn staff_name_in(
    meta: &ShardView,
    id: &KeyId,
    subject: &str,
    login: &str,
) -> Result<KeyId, OperatorRefusal> {
    if let Some(name) = closed_staff::name_of(meta, id, subject)? {
        if closed_staff::get(meta, &name)?.is_some_and(|closed| closed.is_revoked) {
            let message = format!("your account was revoked: ask the security staff for campanile staff allow {name}");
            return Err(OperatorRefusal::new(ErrorCode::Forbidden, message));
        }
        return Ok(name);
    }
    let name = core::staff_name(login, id);
    let name =
        name.ok_or_else(|| OperatorRefusal::invalid("cannot derive a staff account name from your login name"))?;
    if staff::get(meta, &name)?.is_none() && closed_staff::get(meta, &name)?.is_none() {
        return Ok(name);
    }
    let message = format!(
        "there is a staff account {name} already. Ask those who have the root account to run this, with {name} as NAME \
         if that account is yours, or else with a free name: campanile staff assign NAME --provider {id} --subject={}",
        shell_quoted(subject)
    );
    Err(OperatorRefusal::new(ErrorCode::AccountExists, message))
}
