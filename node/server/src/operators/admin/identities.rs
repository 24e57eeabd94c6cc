//! The domains of directories, and the identities of accounts ([`node_auth::identity`]).

use std::collections::BTreeSet;

use actix_web::web::{Data, Json, Path, ReqData};
use actix_web::{HttpRequest, HttpResponse};
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId, UserId};
use chat::limits;
use chat::provider::ProviderOwner;
use chat::state::{ldap, provider, query};
use node_auth::Identity;
use node_auth::directory::{AppAccounts, DirectoryError};
use node_auth::identity::{AccountFacts, Source, read_domain};
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::identities::{
    AccountConcern, AccountIdentities, IdentityInfo, JoinAccount, LinkIdentity, NamedDomains, UnlinkIdentity,
};

use super::node_parts::NodeParts;
use super::server::respond;
use super::staff::AdminCaller;
use crate::ldap::LdapService;
use crate::people::access::Takeover;
use crate::people::privacy::readers::PeopleRead;
use crate::providers::directory_refusal;

/// Domains of one directory.
const DOMAINS: usize = 64;

type IdentityResult<T> = Result<T, OperatorRefusal>;

async fn answer<T: serde::Serialize>(work: impl Future<Output = IdentityResult<T>>) -> HttpResponse {
    respond(work.await)
}

async fn accounts<'a>(node: &'a NodeParts, app: &'a AppId) -> IdentityResult<AppAccounts<'a>> {
    metadata::require_app(&metadata::read(&node.cluster).await?, app)?;
    Ok(AppAccounts { cluster: &node.cluster, texts: &node.texts, app })
}

/// The names of the app's providers, its LDAP directory, and the directories of its keys for SCIM.
async fn directories(AppAccounts { cluster, app, .. }: AppAccounts<'_>) -> IdentityResult<BTreeSet<KeyId>> {
    let meta = metadata::read(cluster).await?;
    let owner = ProviderOwner::App(app.clone());
    let mut names: BTreeSet<KeyId> = provider::all(&meta, &owner)?.into_iter().map(|(id, _)| id).collect();
    names.extend(ldap::get(&meta, &owner)?.map(|directory| directory.id));
    names.extend(query::scim_keys(&meta)?.into_iter().filter(|key| key.app == *app).map(|key| key.directory));
    Ok(names)
}

async fn require_directory(accounts: AppAccounts<'_>, name: &KeyId) -> IdentityResult<()> {
    if directories(accounts).await?.contains(name) {
        return Ok(());
    }
    let message = format!("app {} has no provider, LDAP directory or key for SCIM with the name {name}", accounts.app);
    Err(OperatorRefusal::new(ErrorCode::NoSuchResource, message))
}

async fn account(accounts: AppAccounts<'_>, user: &UserId) -> IdentityResult<AccountFacts> {
    let facts = accounts.facts(user).await.map_err(|code| directory_refusal(code.into()))?;
    facts.ok_or_else(|| {
        OperatorRefusal::new(ErrorCode::UserNotFound, format!("app {} has no user {user}", accounts.app))
    })
}

async fn describe(accounts: AppAccounts<'_>, user: &UserId) -> IdentityResult<AccountIdentities> {
    let facts = account(accounts, user).await?;
    let is_address_vouched = facts.address.as_ref().is_some_and(|address| facts.has_vouched_address(address));
    let mut identities = Vec::new();
    if let Some(person) = facts.person.filter(|person| !person.details.login.is_empty()) {
        let details = person.details;
        let info = |scim, id, linked_by| IdentityInfo { scim, id, login: details.login.clone(), linked_by };
        let scim_id = details.external_id.clone().or(person.record.is_provisioned.then(|| details.login.clone()));
        identities.extend(scim_id.map(|id| info(true, id, details.account_link)));
        identities.extend(details.subject.clone().map(|id| info(false, id, details.login_link)));
    }
    Ok(AccountIdentities {
        user: facts.user,
        active: facts.is_active,
        has_password: facts.has_password,
        mail_address: facts.address,
        is_address_vouched,
        directory: facts.directory,
        identities,
        waiting: accounts.waiting(user).await.map_err(directory_refusal)?,
    })
}

pub(super) async fn domains(node: Data<NodeParts>, path: Path<(AppId, KeyId)>) -> HttpResponse {
    let (app, name) = &*path;
    answer(Box::pin(async {
        let domains = accounts(&node, app).await?.directory(name).domains().await;
        Ok(NamedDomains { domains: domains.map_err(|code| directory_refusal(code.into()))? })
    }))
    .await
}

pub(super) async fn set_domains(
    node: Data<NodeParts>,
    path: Path<(AppId, KeyId)>,
    named: Json<NamedDomains>,
) -> HttpResponse {
    let (app, name) = &*path;
    answer(Box::pin(async {
        let accounts = accounts(&node, app).await?;
        require_directory(accounts, name).await?;
        let domains: Result<BTreeSet<String>, _> = named.domains.iter().map(|text| read_domain(text)).collect();
        let domains = Vec::from_iter(domains.map_err(OperatorRefusal::invalid)?);
        if domains.len() > DOMAINS {
            return Err(OperatorRefusal::invalid(format!("domains: at most {DOMAINS}")));
        }
        accounts.directory(name).set_domains(&domains).await.map_err(directory_refusal)?;
        Ok(NamedDomains { domains })
    }))
    .await
}

pub(super) async fn check(node: Data<NodeParts>, app: Path<AppId>, shown: ReqData<PeopleRead>) -> HttpResponse {
    answer(Box::pin(async {
        let accounts = accounts(&node, &app).await?;
        // An app with tokens alone may have millions of accounts, and decides by itself who is who.
        if directories(accounts).await?.is_empty() {
            return Ok(Vec::new());
        }
        let found = accounts.review().await.map_err(directory_refusal)?;
        found.iter().for_each(|(user, _)| shown.add(&app, user));
        Ok(found.into_iter().map(|(user, concern)| AccountConcern { user, concern }).collect())
    }))
    .await
}

pub(super) async fn show(node: Data<NodeParts>, path: Path<(AppId, UserId)>) -> HttpResponse {
    let (app, user) = &*path;
    answer(Box::pin(async { describe(accounts(&node, app).await?, user).await })).await
}

pub(super) async fn link(
    node: Data<NodeParts>,
    path: Path<(AppId, UserId)>,
    ldap: Data<LdapService>,
    wanted: Json<LinkIdentity>,
    caller: ReqData<AdminCaller>,
    request: HttpRequest,
) -> HttpResponse {
    let (app, user) = &*path;
    answer(Box::pin(async {
        let accounts = accounts(&node, app).await?;
        require_directory(accounts, &wanted.directory).await?;
        if !(1..=limits::DIRECTORY_NAME_BYTES).contains(&wanted.id.len()) {
            return Err(OperatorRefusal::invalid(format!("id: 1 to {} bytes", limits::DIRECTORY_NAME_BYTES)));
        }
        let owner = ProviderOwner::App(app.clone());
        let (source, id) = match ldap.directory_id(&owner) {
            _ if wanted.scim => (Source::Scim, wanted.id.clone()),
            Some(name) if name == wanted.directory => {
                (Source::Ldap, Box::pin(ldap.subject_of(&owner, &wanted.id)).await?)
            }
            _ => (Source::Provider, wanted.id.clone()),
        };
        let link = Box::pin(async {
            match accounts.directory(&wanted.directory).link(user, source, &id, wanted.new).await {
                Err(DirectoryError::Unknown) => Ok(()),
                linked => linked,
            }
        });
        let identity = Identity { app: app.clone(), user: user.clone() };
        let staff = caller.in_app(app, &request);
        node.access.take_over(&staff, &identity, Takeover::Identity, link).await.map_err(directory_refusal)?;
        describe(accounts, user).await
    }))
    .await
}

pub(super) async fn unlink(
    node: Data<NodeParts>,
    path: Path<(AppId, UserId)>,
    wanted: Json<UnlinkIdentity>,
) -> HttpResponse {
    let (app, user) = &*path;
    answer(Box::pin(async {
        let accounts = accounts(&node, app).await?;
        let account = account(accounts, user).await?;
        if let Some(name) = &account.directory {
            Box::pin(accounts.directory(name).unlink(&account, wanted.scim)).await.map_err(directory_refusal)?;
        }
        describe(accounts, user).await
    }))
    .await
}

pub(super) async fn join(
    node: Data<NodeParts>,
    path: Path<(AppId, UserId)>,
    wanted: Json<JoinAccount>,
    caller: ReqData<AdminCaller>,
    request: HttpRequest,
) -> HttpResponse {
    let (app, user) = &*path;
    answer(Box::pin(async {
        let accounts = accounts(&node, app).await?;
        let empty = account(accounts, user).await?;
        let right = account(accounts, &wanted.into).await?;
        let Some((name, person)) = empty.directory.zip(empty.person).filter(|_| *user != right.user) else {
            return Err(OperatorRefusal::invalid(format!("{user} has no identity that could move to {}", right.user)));
        };
        let join = Box::pin(async { accounts.directory(&name).join(&person, &right).await });
        let identity = Identity { app: app.clone(), user: right.user.clone() };
        let staff = caller.in_app(app, &request);
        node.access.take_over(&staff, &identity, Takeover::Identity, join).await.map_err(directory_refusal)?;
        describe(accounts, &right.user).await
    }))
    .await
}
