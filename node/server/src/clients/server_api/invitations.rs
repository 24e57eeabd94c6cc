//! Links with which people make accounts. [`super::sign_up`] takes them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use actix_web::{delete, get, post, web};
use chat::app::Scope;
use chat::errors::ErrorCode;
use chat::group::Visibility;
use chat::ids::{ConversationId, GroupId, KeyId, ShardId, UserId};
use chat::staff::ROOT_NAME;
use chat::state::{apps, query, team};
use chat::team::{
    INVITATION_USES, INVITATIONS, Invitation, InvitationMaker, NEWCOMER_GROUPS, TeamCommand, newcomer_mark,
};
use chat::user::AccountKind;
use chat::{limits, text};
use cluster::ShardView;
use node_base::apps::secret::ApiSecret;
use node_base::clock::{display_utc, unix_ms};
use node_base::mail_address;
use serde::{Deserialize, Serialize};
use storage::StorageError;
use tokio::time::timeout;
use utoipa::ToSchema;

use super::Done;
use super::call::{ApiCall, read_all, view};
use super::input::{JsonBody, null_as_default};
use super::problem::{ApiProblem, Refusals};
use super::unclaimed::{self, AddressAccount};
use crate::clients::newcomers::first_missing_group;
use crate::people::access::makers::GrantMakers;
use crate::people::notify::SendError;
use crate::people::privacy::change_watch::Watched;

/// The beginning of the ids that sign-up chooses.
pub(super) const NEWCOMER_PREFIX: &str = "u-";
const DAY_MS: u64 = 24 * 3_600 * 1_000;
const USUAL_LIFETIME_MS: u64 = 7 * DAY_MS;
const LIFETIME_MS_MAX: u64 = 90 * DAY_MS;
/// Staff must be able to list and revoke invitations while the shard of one group is unavailable.
const GROUP_NAMES_TIMEOUT: Duration = Duration::from_millis(limits::REQUEST_TIMEOUT_MS / 2);

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewInvitation {
    /// A note for the list of invitations. No erasure removes it, so it should name no person.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(max_length = 128)]
    name: String,
    /// The link is mailed to this address, and works only for it.
    #[schema(max_length = 254, example = "carol@example.org")]
    mail_address: Option<String>,
    /// The accounts reach only the members of their groups, and staff and bots.
    #[serde(default, deserialize_with = "null_as_default")]
    limited: bool,
    /// The newcomers join these groups. It needs the scope `groups:write`, too.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(value_type = Vec<Uuid>, max_items = 20)]
    groups: Vec<GroupId>,
    /// The number of accounts. The default is 1.
    #[schema(minimum = 1, maximum = 1000)]
    uses: Option<u32>,
    /// At most 90 days. The default is 7.
    #[schema(minimum = 1)]
    lifetime_ms: Option<u64>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct CreatedInvitation {
    /// Its id, which lets nobody in.
    invitation: String,
    /// Only this response has it.
    link: String,
    expires_ms: u64,
    /// Only for staff: see [`NewcomerGroups::for_staff`].
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(ignore, value_type = Option<Object>)]
    leads_into: Option<Vec<NewcomerGroup>>,
    /// The address has this imported account, which nobody has used. The person gets it, and it keeps its kind.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    claims: Option<UserId>,
    /// Why the mail server has not accepted the mail yet. The node keeps trying.
    #[serde(skip_serializing_if = "Option::is_none")]
    mail_waits: Option<String>,
}

/// A group that an invitation opens. It has only its id while groups cannot be read.
#[derive(Clone, Serialize)]
struct NewcomerGroup {
    group: GroupId,
    name: Option<String>,
    history: Option<Visibility>,
}

/// The groups that some invitations open.
struct NewcomerGroups {
    /// Accounts that are not limited join these, whatever their invitation names.
    welcome: Vec<GroupId>,
    /// A dissolved group takes nobody, so it is left out.
    active: BTreeMap<GroupId, NewcomerGroup>,
}

impl NewcomerGroups {
    /// Returns `None` for an API key, whose scopes may not include groups.
    async fn for_staff(call: &ApiCall, mut groups: BTreeSet<GroupId>) -> Result<Option<Self>, ApiProblem> {
        if call.staff.is_none() {
            return Ok(None);
        }
        let settings = call.read(ShardId::META, |meta: &ShardView| team::settings(meta, &call.app)).await?;
        groups.extend(&settings.welcome_groups);
        let active = match timeout(GROUP_NAMES_TIMEOUT, Box::pin(active_groups(call, groups.clone()))).await {
            Ok(Ok(active)) => active,
            _ => groups.into_iter().map(|group| NewcomerGroup { group, name: None, history: None }).collect(),
        };
        let active = active.into_iter().map(|found| (found.group, found)).collect();
        Ok(Some(Self { welcome: settings.welcome_groups, active }))
    }

    fn of(&self, named: &[GroupId], is_limited: bool) -> Vec<NewcomerGroup> {
        let welcome = self.welcome.iter().filter(|group| !is_limited && !named.contains(group));
        named.iter().chain(welcome).filter_map(|group| self.active.get(group).cloned()).collect()
    }
}

async fn active_groups(call: &ApiCall, groups: BTreeSet<GroupId>) -> Result<Vec<NewcomerGroup>, ApiProblem> {
    let cluster = &call.services().cluster;
    let shards: BTreeSet<ShardId> =
        groups.iter().map(|group| cluster.conversation_shard(&call.app, &ConversationId::from(*group))).collect();
    call.await_shards(shards).await?;
    let found = call.gather(move |call, cluster| {
        read_all(groups.iter().copied(), |group| {
            let conversation = ConversationId::from(group);
            let view = view(cluster, cluster.conversation_shard(&call.app, &conversation))?;
            let record = query::conversation(&view, &call.app, &conversation);
            let settings = query::group_settings(&view, &call.app, &conversation)?;
            let name = record?.and_then(|record| record.name);
            let active = settings.filter(|settings| !settings.dissolved);
            Ok::<_, StorageError>(active.map(|settings| NewcomerGroup { group, name, history: Some(settings.history) }))
        })
    });
    Ok(found.await?.into_iter().flatten().collect())
}

/// What an invitation keeps of the only address that may use it.
pub(super) fn address_hash(secret: &ApiSecret, address: &str) -> [u8; 32] {
    *blake3::hash(format!("{} {}", *secret.reveal(), address.to_lowercase()).as_bytes()).as_bytes()
}

pub(super) fn maker_of(call: &ApiCall) -> InvitationMaker {
    match &call.staff {
        Some(_) if call.key.as_str() == ROOT_NAME => InvitationMaker::Root,
        Some(_) => InvitationMaker::Staff(call.key.clone()),
        None => InvitationMaker::ApiKey(call.key.clone()),
    }
}

fn invalid(message: impl Into<String>) -> ApiProblem {
    ApiProblem::new(ErrorCode::InvalidField, message)
}

async fn check(call: &ApiCall, new: &NewInvitation) -> Result<(), ApiProblem> {
    text::check_label(&new.name).map_err(|error| invalid(format!("name: {error}")))?;
    let most_uses = if new.mail_address.is_some() { 1 } else { INVITATION_USES };
    if new.uses.is_some_and(|uses| !(1..=most_uses).contains(&uses)) {
        return Err(invalid(format!("uses: from 1 to {INVITATION_USES}, and 1 with a mail address")));
    }
    if new.lifetime_ms.is_some_and(|ms| !(1..=LIFETIME_MS_MAX).contains(&ms)) {
        return Err(invalid("lifetime_ms: at most 90 days"));
    }
    if new.groups.len() > NEWCOMER_GROUPS {
        return Err(invalid(format!("groups: at most {NEWCOMER_GROUPS}")));
    }
    if new.mail_address.is_some() && !call.services().notifier.sends_mail() {
        return Err(ApiProblem::new(
            ErrorCode::Forbidden,
            "no mail server is set: create a link, and share it yourself",
        ));
    }
    if !new.groups.is_empty() && call.staff.is_none() && !call.scopes().contains(&Scope::GroupsWrite) {
        return Err(ApiProblem::new(ErrorCode::MissingScope, "groups: the API key lacks the scope groups:write"));
    }
    match first_missing_group(&call.services().cluster, &call.app, &new.groups).await? {
        Some(group) => Err(invalid(format!("groups: there is no active group {}", group.0))),
        None => Ok(()),
    }
}

fn link(call: &ApiCall, secret: &ApiSecret, address: Option<&str>) -> String {
    let mut values = form_urlencoded::Serializer::new(String::new());
    values.append_pair("invitation", &secret.reveal());
    values.extend_pairs(address.map(|address| ("address", address)));
    values.extend_pairs((call.app.as_str() != "main").then(|| ("app", call.app.as_str())));
    format!("{}#{}", call.services().page_url, values.finish())
}

/// Makes a link with which people create accounts. It ends when this API key is revoked.
#[utoipa::path(tag = "users", request_body = NewInvitation, responses((status = 200, description = "The invitation", body = CreatedInvitation), Refusals), security(("api_key" = ["users:write"])))]
#[post("/invitations")]
pub(super) async fn add_invitation(
    call: ApiCall,
    body: JsonBody<NewInvitation>,
) -> Result<web::Json<CreatedInvitation>, ApiProblem> {
    let new = body.into_inner();
    Box::pin(check(&call, &new)).await?;
    let address = new.mail_address.as_deref().map(|text| mail_address::read(text.trim())).transpose();
    let address = address.map_err(|reason| invalid(reason.replacen("address", "mail_address", 1)))?;
    let written = address.as_ref().map(ToString::to_string);
    let (claims, kind) = match &written {
        Some(address) => Box::pin(claimed_account(&call, address, new.limited)).await?.unzip(),
        None => (None, None),
    };
    let is_guest = kind.map_or(new.limited, |kind| kind == AccountKind::Limited);
    let groups = NewcomerGroups::for_staff(&call, new.groups.iter().copied().collect()).await?;
    let leads_into = groups.map(|groups| groups.of(&new.groups, is_guest));
    let secret = ApiSecret::generate().map_err(|_| ErrorCode::Internal)?;
    let id = secret.id.clone();
    let expires_ms = unix_ms() + new.lifetime_ms.unwrap_or(USUAL_LIFETIME_MS);
    let mut invitation = Box::<Invitation>::default();
    invitation.name = new.name;
    invitation.hash = secret.hash();
    invitation.by = maker_of(&call);
    invitation.is_limited = is_guest;
    invitation.groups = new.groups;
    invitation.address = written.as_deref().map(|address| address_hash(&secret, address));
    invitation.expires_ms = expires_ms;
    invitation.uses = new.uses.unwrap_or(1);
    let subject = format!("invitation={id} limited={is_guest}");
    call.record_change("api.invitation.add", &subject, Watched::Invitation(id.clone())).await?;
    call.change_team(TeamCommand::AddInvitation { id: id.clone(), invitation }).await.map_err(|code| match code {
        ErrorCode::LimitReached => ApiProblem::new(code, format!("an app may have {INVITATIONS} open invitations")),
        code => code.into(),
    })?;
    let link = link(&call, &secret, written.as_deref());
    let mut mail_waits = None;
    if let Some(address) = address {
        let texts = vec![("link", link.clone()), ("until", display_utc(expires_ms))];
        let notifier = &call.services().notifier;
        let sent = notifier.mail_newcomer(&call.app, address, Some(&id), "invitation", texts, expires_ms).await;
        match sent {
            Ok(state) => mail_waits = state.reason_to_wait(),
            Err(SendError { reason, retry }) => {
                call.change_team(TeamCommand::RevokeInvitation { id }).await?;
                let code = if retry { ErrorCode::Unavailable } else { ErrorCode::InvalidField };
                return Err(ApiProblem::new(code, format!("mail_address: the mail was not sent: {reason}")));
            }
        }
    }
    Ok(web::Json(CreatedInvitation { invitation: id.to_string(), link, expires_ms, leads_into, claims, mail_waits }))
}

/// The imported account that the invited person will get. Other accounts of the address refuse the invitation.
async fn claimed_account(
    call: &ApiCall,
    address: &str,
    is_for_guest: bool,
) -> Result<Option<(UserId, AccountKind)>, ApiProblem> {
    let message = match unclaimed::account_of(call.services(), &call.app, address, is_for_guest).await? {
        AddressAccount::None => return Ok(None),
        AddressAccount::FullMember(user) => {
            format!(
                "user {user} has this mail address, and was imported as a full member: make that account a guest first, and \
                 remove it from the groups that a guest must not read"
            )
        }
        AddressAccount::Unclaimed(user, kind) => return Ok(Some((user, kind))),
        AddressAccount::Deactivated(user) => {
            format!("user {user} has this mail address, and is deactivated: reactivate that account")
        }
        AddressAccount::InUse(user) => format!("user {user} has this mail address: add that account to the groups"),
    };
    Err(ApiProblem::new(ErrorCode::AccountExists, message))
}

#[derive(Serialize, ToSchema)]
pub(crate) struct OpenInvitations {
    invitations: Vec<OpenInvitation>,
    /// Only for staff: the invitations that have made accounts, and let nobody in now.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(ignore, value_type = Option<Object>)]
    ended: Vec<OpenInvitation>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct OpenInvitation {
    invitation: String,
    name: String,
    /// It is for one mail address.
    by_mail: bool,
    limited: bool,
    #[schema(value_type = Vec<Uuid>)]
    groups: Vec<GroupId>,
    /// Only for staff: see [`NewcomerGroups::for_staff`].
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(ignore, value_type = Option<Object>)]
    leads_into: Option<Vec<NewcomerGroup>>,
    /// The remaining number of uses.
    uses: u32,
    expires_ms: u64,
    /// `root`, `staff NAME` or `API key ID`.
    made_by: String,
    /// Only for staff: the accounts that it has made. It is missing while accounts cannot be read.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(ignore, value_type = Option<Object>)]
    accounts: Option<Vec<UserId>>,
}

/// The accounts that sign-up has made or opened, by their marks. An invitation keeps no ids, so that an erasure need not
/// find it.
async fn newcomers(call: &ApiCall) -> Result<BTreeMap<[u8; 16], UserId>, ApiProblem> {
    let mut found = Vec::new();
    for shard in call.data_shards() {
        let mut after = UserId::new(NEWCOMER_PREFIX).ok();
        while after.as_ref().is_some_and(|user| user.as_str().starts_with(NEWCOMER_PREFIX)) {
            let page =
                call.read(shard, |view| apps::accounts(view, &call.app, after.as_ref(), limits::LIST_PAGE)).await?;
            after = page.items.last().filter(|_| page.more).map(|(user, _)| user.clone());
            found.extend(page.items.into_iter().map(|(user, _)| user));
        }
        let mut after: Option<UserId> = None;
        loop {
            let read = |view: &ShardView| query::claimed_accounts(view, &call.app, after.as_ref(), limits::LIST_PAGE);
            let page = call.read(shard, read).await?;
            after = page.items.last().filter(|_| page.more).map(|(user, _)| user.clone());
            found.extend(page.items.into_iter().map(|(user, _)| user));
            if after.is_none() {
                break;
            }
        }
    }
    Ok(found.into_iter().map(|user| (newcomer_mark(&user), user)).collect())
}

/// Lists the invitations that can still be used.
#[utoipa::path(tag = "users", responses((status = 200, description = "All of them", body = OpenInvitations), Refusals), security(("api_key" = ["users:read"])))]
#[get("/invitations")]
pub(super) async fn list_invitations(call: ApiCall) -> Result<web::Json<OpenInvitations>, ApiProblem> {
    let mut stored = call.read(ShardId::META, |meta| team::invitations(meta, &call.app)).await?;
    stored.sort_by_key(|(_, invitation)| invitation.expires_ms);
    let newcomers = match (&call.staff, stored.iter().all(|(_, invitation)| invitation.taken.is_empty())) {
        (None, _) => None,
        (Some(_), true) => Some(BTreeMap::new()),
        (Some(_), false) => timeout(GROUP_NAMES_TIMEOUT, Box::pin(newcomers(&call))).await.ok().and_then(Result::ok),
    };
    let cluster = &call.services().cluster;
    let makers =
        GrantMakers { cluster, meta: &cluster.view(ShardId::META).ok_or(ErrorCode::Internal)?, app: &call.app };
    let mut invitations = Vec::new();
    let mut ended = Vec::new();
    for (id, invitation) in stored {
        // In doubt it is listed, so that it can be revoked.
        let is_open = invitation.uses_left() > 0 && makers.invitation_works(&invitation).await.unwrap_or(true);
        let own =
            |all: &BTreeMap<_, UserId>| invitation.taken.iter().filter_map(|mark| all.get(mark).cloned()).collect();
        let accounts: Option<Vec<UserId>> = newcomers.as_ref().map(own);
        call.show_people(accounts.iter().flatten());
        let list = match accounts.as_ref().is_some_and(|accounts| !accounts.is_empty()) {
            _ if is_open => &mut invitations,
            true => &mut ended,
            false => continue,
        };
        list.push(OpenInvitation {
            invitation: id.to_string(),
            by_mail: invitation.address.is_some(),
            limited: invitation.is_limited,
            uses: invitation.uses_left(),
            expires_ms: invitation.expires_ms,
            made_by: invitation.by.to_string(),
            name: invitation.name,
            groups: invitation.groups,
            leads_into: None,
            accounts,
        });
    }
    let named = invitations.iter().flat_map(|invitation| invitation.groups.iter().copied()).collect();
    if let Some(groups) = NewcomerGroups::for_staff(&call, named).await? {
        for invitation in &mut invitations {
            invitation.leads_into = Some(groups.of(&invitation.groups, invitation.limited));
        }
    }
    Ok(web::Json(OpenInvitations { invitations, ended }))
}

/// Revokes an invitation. Accounts that it has made stay. The result is a `duplicate` if there is no such invitation.
#[utoipa::path(tag = "users", params(("invitation" = String, Path)), responses((status = 200, description = "The link lets nobody in", body = Done), Refusals), security(("api_key" = ["users:write"])))]
#[delete("/invitations/{invitation}")]
pub(super) async fn revoke_invitation(call: ApiCall, id: web::Path<KeyId>) -> Result<web::Json<Done>, ApiProblem> {
    let id = id.into_inner();
    call.record_change("api.invitation.revoke", &format!("invitation={id}"), Watched::Invitation(id.clone())).await?;
    let duplicate = call.change_team(TeamCommand::RevokeInvitation { id }).await?;
    Ok(web::Json(Done { seq: None, duplicate }))
}
