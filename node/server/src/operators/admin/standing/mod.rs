//! `/v1/access`: the list of all standing access, with who is responsible for each entry (ADR 200).
//!
//! An entry's own record says what it opens (`entries`). Its owner is stored apart, and its last use only on the nodes.
//!
//! **Invariant:** no entry stops because its owner has left, except invitations and incoming webhooks (ADR 187).

mod entries;

use std::sync::Arc;

use actix_web::web::{Data, Path, ReqData};
use actix_web::{HttpMessage, HttpRequest, HttpResponse};
use chat::access::{AccessCommand, AccessId, AccessKind, KEY_NETWORKS};
use chat::command::{ClusterCommand, Command};
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId};
use chat::limits;
use chat::staff::{ROOT_NAME, StaffRole};
use chat::state::{access, query, staff, team};
use cluster::{Cluster, ShardView};
use ipnet::IpNet;
use node_auth::directory::is_staff_let_in;
use node_base::clock::unix_ms;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::access::{AccessEntry, AccessList, AccessState};

use super::node_parts::NodeParts;
use super::server::respond;
use super::staff::AdminCaller;
use super::usage;
use crate::backends::push::PushNotifier;
use crate::ldap::LdapService;
use crate::operators::node_reports::NodeReports;
use crate::people::access::makers::GrantMakers;
use crate::people::access::reach::{Sponsor, opens_team};
use crate::people::privacy::DisclosureService;
pub(crate) use entries::configured;
pub(super) use entries::shown_url;

/// A handler puts this into its request, because only it knows the id of what it creates.
#[derive(Clone)]
pub(super) struct CreatedEntry(pub(super) AccessId);

pub(super) struct StandingAccess {
    pub(super) node: Arc<NodeParts>,
    pub(super) reports: NodeReports,
    pub(super) push: PushNotifier,
    pub(super) ldap: LdapService,
    pub(super) disclosures: DisclosureService,
    /// The entries in this node's configuration.
    pub(super) configured: Vec<AccessEntry>,
}

impl StandingAccess {
    /// All entries, or those of one app.
    pub(super) async fn list(&self, only: Option<&AppId>) -> Result<AccessList, OperatorRefusal> {
        let meta = metadata::read(&self.node.cluster).await?;
        let scopes: Vec<Option<AppId>> = match only {
            Some(app) => vec![metadata::require_app(&meta, app).map(|_| Some(app.clone()))?],
            None => {
                [None].into_iter().chain(query::apps(&meta, limits::APPS)?.into_iter().map(|it| Some(it.0))).collect()
            }
        };
        let silent = Box::pin(usage::gather_last_uses(&self.node, &self.reports)).await;
        let mut entries = Vec::new();
        for app in &scopes {
            for kind in AccessKind::ALL {
                for entry in self.of_kind(&meta, app.as_ref(), kind)? {
                    entries.push(self.complete(&meta, entry).await?);
                }
            }
            // The listener has one thread.
            tokio::task::yield_now().await;
        }
        Ok(AccessList { entries, silent })
    }

    pub(super) async fn find(&self, meta: &ShardView, id: &AccessId) -> Result<Option<AccessEntry>, OperatorRefusal> {
        let name = id.to_string();
        match self.of_kind(meta, id.app.as_ref(), id.kind)?.into_iter().find(|entry| entry.entry == name) {
            Some(entry) => self.complete(meta, entry).await.map(Some),
            None => Ok(None),
        }
    }

    /// Adds the owner, the last use, and the state that follows from them.
    async fn complete(&self, meta: &ShardView, mut entry: AccessEntry) -> Result<AccessEntry, OperatorRefusal> {
        let id: AccessId = entry.entry.parse().map_err(OperatorRefusal::internal)?;
        let used_ms = self.node.usage.last_uses.get(&id, entry.created_ms);
        entry.used_ms = entry.used_ms.max(used_ms);
        let mut since_ms = entry.created_ms.filter(|_| id.kind == AccessKind::Export);
        if let Some(stored) = access::owner(meta, &id)? {
            entry.creator = stored.creator.map_or(entry.creator, |name| name.to_string());
            entry.owner = stored.owner.to_string();
            since_ms = Some(stored.since_ms);
        }
        if entry.expires_ms.is_some_and(|at_ms| at_ms <= unix_ms()) || !self.maker_allows(meta, &id).await? {
            entry.state = AccessState::Inactive;
        } else if let Some(since_ms) = since_ms.filter(|_| entry.owner != ROOT_NAME) {
            // An entry that is only disabled counts, too: somebody may enable it without knowing whose it is.
            entry.state = self.state_by_owner(meta, &id, &entry.owner, since_ms).await?.unwrap_or(entry.state);
        }
        Ok(entry)
    }

    async fn maker_allows(&self, meta: &ShardView, entry: &AccessId) -> Result<bool, OperatorRefusal> {
        let (Some(app), Ok(id)) = (&entry.app, KeyId::new(entry.id.as_str())) else { return Ok(true) };
        let makers = GrantMakers { cluster: &self.node.cluster, meta, app };
        let works = match (entry.kind, team::invitation(meta, app, &id)?) {
            (AccessKind::IncomingHook, _) => makers.hook_works(&id).await,
            (AccessKind::Invitation, Some(invitation)) => makers.invitation_works(&invitation).await,
            _ => Ok(true),
        };
        Ok(works.unwrap_or(true))
    }

    /// `None` if nothing is wrong with the owner.
    async fn state_by_owner(
        &self,
        meta: &ShardView,
        entry: &AccessId,
        owner: &str,
        since_ms: u64,
    ) -> Result<Option<AccessState>, OperatorRefusal> {
        let name = KeyId::new(owner).map_err(OperatorRefusal::internal)?;
        let account = staff::get(meta, &name)?.filter(|account| account.created_ms <= since_ms);
        let Some(account) = account else { return Ok(Some(AccessState::OwnerLeft)) };
        let is_admin = account.app.is_some() && account.app == entry.app;
        // A provider can change an account's roles.
        let needs_admin = !(entry.kind.is_logins() || matches!(entry.kind, AccessKind::Push | AccessKind::Export));
        let is_let_in = is_staff_let_in(&self.node.cluster, meta, &name).await;
        let is_let_in =
            is_let_in.map_err(|code| OperatorRefusal::new(code, "cannot read the directory's accounts: try again"))?;
        if staff::has_expired(meta, &name, &account, unix_ms())? || !is_let_in || (needs_admin && !is_admin) {
            return Ok(Some(AccessState::OwnerLeft));
        }
        let Some(app) = entry.app.as_ref().filter(|_| entry.kind == AccessKind::UserLogins) else { return Ok(None) };
        let may_open =
            Sponsor::Operator { opens_team: opens_team(meta, app)? }.may_open(chat::user::AccountKind::Person);
        Ok((account.roles.contains(&StaffRole::Operator) && !may_open).then_some(AccessState::NeedsReview))
    }

    async fn take_over(&self, caller: &AdminCaller, entry: AccessId) -> Result<AccessEntry, OperatorRefusal> {
        let cluster = &self.node.cluster;
        let missing = || {
            OperatorRefusal::new(ErrorCode::NoSuchResource, format!("there is no {entry}: see campanile access list"))
        };
        let found = self.find(&metadata::read(cluster).await?, &entry).await?.ok_or_else(missing)?;
        if !entry.kind.is_transferable() {
            return Err(OperatorRefusal::invalid(format!("{entry} ends with its creator's account: create a new one")));
        }
        // Whoever has set the passwords still knows them, so only another account can confirm their review.
        if entry.kind.is_logins() && found.owner != caller.name() {
            submit(cluster, AccessCommand::Forget { entry }).await?;
            return Ok(AccessEntry { state: AccessState::Inactive, ..found });
        }
        submit(cluster, AccessCommand::TakeOver { entry: entry.clone(), by: account_name(caller)? }).await?;
        self.find(&metadata::read(cluster).await?, &entry).await?.ok_or_else(missing)
    }
}

fn account_name(caller: &AdminCaller) -> Result<KeyId, OperatorRefusal> {
    KeyId::new(caller.name()).map_err(OperatorRefusal::internal)
}

pub(super) async fn submit(cluster: &Cluster, command: AccessCommand) -> Result<(), OperatorRefusal> {
    let command = Command::Cluster(ClusterCommand::Access { command: Box::new(command) });
    let explain = |code: ErrorCode| match code {
        ErrorCode::InvalidField => format!("networks: at most {KEY_NETWORKS}"),
        code => code.name().to_owned(),
    };
    Box::pin(metadata::submit(cluster, command, explain)).await.map(drop)
}

/// Makes the caller the creator and the owner.
pub(super) async fn set_up(cluster: &Cluster, caller: &AdminCaller, entry: AccessId) -> Result<(), OperatorRefusal> {
    submit(cluster, AccessCommand::SetUp { entry, by: account_name(caller)? }).await
}

/// Stores the networks and the creator of an API key before the key, so that it never works without them.
pub(super) async fn prepare_key(
    cluster: &Cluster,
    request: &HttpRequest,
    caller: &AdminCaller,
    (app, id): (&AppId, &KeyId),
    networks: Vec<IpNet>,
) -> Result<(), OperatorRefusal> {
    let entry = AccessId::new(Some(app), AccessKind::ApiKey, id);
    request.extensions_mut().insert(CreatedEntry(entry.clone()));
    if !networks.is_empty() {
        submit(cluster, AccessCommand::LimitKey { key: id.clone(), networks }).await?;
    }
    set_up(cluster, caller, entry).await
}

pub(super) async fn list(service: Data<StandingAccess>) -> HttpResponse {
    respond(Box::pin(service.list(None)).await)
}

pub(super) async fn list_of_app(service: Data<StandingAccess>, app: Path<AppId>) -> HttpResponse {
    respond(Box::pin(service.list(Some(&app))).await)
}

pub(super) async fn take_over(
    service: Data<StandingAccess>,
    caller: ReqData<AdminCaller>,
    path: Path<(AppId, AccessKind, KeyId)>,
) -> HttpResponse {
    let (app, kind, id) = path.into_inner();
    respond(Box::pin(service.take_over(&caller, AccessId::new(Some(&app), kind, id))).await)
}
