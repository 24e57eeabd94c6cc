//! `/v1/containments`: lists, starts and ends containment measures.

use std::time::Duration;

use actix_web::{HttpResponse, web};
use chat::command::Command;
use chat::containment::{Contained, LoginScope, SecurityCommand};
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, ShardId};
use chat::limits;
use chat::restore::RestoreLock;
use chat::state::{containment, query};
use cluster::{Cluster, ShardView};
use node_base::apps::secret::is_api_key_id;
use node_base::clock::unix_ms;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::containments::{ActiveContainment, Blocked, ContainmentChanged, NewContainment, Release, Unblocked};
use tokio::time::timeout;

use super::incidents::IncidentService;
use super::names::{Named, user_name, with_names};
use super::node_parts::NodeParts;
use super::server::{refusal_response, respond};
use super::staff::AdminCaller;
use super::targets::{require_api_key, require_conversation, require_token_key, require_user};
use crate::people::containment::{check_quorum, end_mild_form};
use crate::people::privacy::readers::PeopleRead;

/// Number of measures whose users and groups are named in the list.
const NAMED: usize = 500;
/// The time for which the answer to a block waits for the shard of its user or group.
const TARGET_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) async fn list(node: web::Data<NodeParts>, people: web::ReqData<PeopleRead>) -> HttpResponse {
    let mut all = match show(&node.cluster).await {
        Ok(all) => all,
        Err(refused) => return refusal_response(&refused),
    };
    let others = all.split_off(all.len().min(NAMED));
    let mut named = with_names(all, async |item| name(&node, &item.what, &people).await).await;
    named.extend(others.into_iter().map(|item| Named { item, name: None }));
    respond(Ok(named))
}

/// The name of the user or group that is restricted.
async fn name(node: &NodeParts, what: &Contained, people: &PeopleRead) -> Option<String> {
    let app = what.app()?;
    if let Some(user) = what.user() {
        people.add(app, user);
        return user_name(node, app, user).await;
    }
    let conversation = conversation_of(what)?;
    let read = |view: &ShardView| query::conversation(view, app, conversation);
    let record = node.cluster.reading(node.cluster.conversation_shard(app, conversation), read).await?;
    record.ok().flatten()?.name
}

fn conversation_of(what: &Contained) -> Option<&ConversationId> {
    let (Contained::GroupQuarantined { conversation, .. }
    | Contained::GroupSlowed { conversation, .. }
    | Contained::ConversationKept { conversation, .. }) = what
    else {
        return None;
    };
    Some(conversation)
}

pub(super) async fn contain(
    node: web::Data<NodeParts>,
    caller: web::ReqData<AdminCaller>,
    new: web::Json<NewContainment>,
) -> HttpResponse {
    respond(Box::pin(begin(&node, new.into_inner(), caller.by().to_owned())).await)
}

async fn begin(node: &NodeParts, new: NewContainment, by: String) -> Result<Blocked, OperatorRefusal> {
    let NewContainment { what, for_ms, reason } = new;
    let cluster = &node.cluster;
    require_app(cluster, &what)?;
    check_quorum(cluster, &what).map_err(|why| OperatorRefusal::new(ErrorCode::Forbidden, why))?;
    match &what {
        Contained::UserKept { app, user } => require_user(node, app, user).await?,
        Contained::ConversationKept { app, conversation } => require_conversation(node, app, conversation).await?,
        Contained::ApiKeyDisabled { app, key } => require_api_key(node, app, key).await?,
        // Users may be restricted before their first login, and an urgent block must not wait for another shard.
        _ => {}
    }
    let for_ms = what.duration_ms(for_ms);
    end_mild_form(cluster, &what, &by).await.map_err(|code| OperatorRefusal::new(code, code.message()))?;
    let command = SecurityCommand::Contain { what: what.clone(), for_ms, reason: reason.clone(), by };
    let done = change(cluster, command).await?;
    if what.is_legal_hold() && !done.changed {
        let meta = metadata::read(cluster).await?;
        if let Some(first) = containment::get(&meta, &what)?.filter(|first| first.reason != reason) {
            let message = format!(
                "this hold is not recorded, because {} has placed one for {:?}. That hold keeps the same data: do not \
                 end it until both cases are over",
                first.by, first.reason
            );
            return Err(OperatorRefusal::new(ErrorCode::IdConflict, message));
        }
    }
    let warning = timeout(TARGET_TIMEOUT, Box::pin(unknown_target(node, &what))).await.ok().flatten();
    Ok(Blocked { changed: done.changed, warning })
}

/// Says which name of a measure stands for nothing. It is probably misspelt, and the one that was meant is still free.
async fn unknown_target(node: &NodeParts, what: &Contained) -> Option<String> {
    let app = what.app()?;
    let checked = match what {
        Contained::LoginsEnded { whose: LoginScope::Tokens { key: Some(key), .. }, .. } => {
            require_token_key(node, app, key).await
        }
        Contained::LoginsEnded { whose: LoginScope::User(user) | LoginScope::Device(user, _), .. } => {
            require_user(node, app, user).await
        }
        other => match other.user() {
            Some(user) => require_user(node, app, user).await,
            None => require_conversation(node, app, conversation_of(other)?).await,
        },
    };
    let OperatorRefusal { code, message } = checked.err()?;
    matches!(code, ErrorCode::UserNotFound | ErrorCode::UserErased | ErrorCode::NoSuchResource).then_some(message)
}

pub(super) async fn release(
    node: web::Data<NodeParts>,
    incidents: web::Data<IncidentService>,
    caller: web::ReqData<AdminCaller>,
    release: web::Json<Release>,
) -> HttpResponse {
    let Release { what } = release.into_inner();
    // A release of what does not exist would still be written to the log, with any secret in it.
    if let Contained::ApiKeyDisabled { key, .. } = &what
        && !is_api_key_id(key.as_str())
        && show(&node.cluster).await.is_ok_and(|all| all.iter().all(|active| active.what != what))
    {
        return respond(Ok(Unblocked::default()));
    }
    let released = async {
        let mut undone = Box::pin(incidents.unblock(&what, &caller)).await?;
        let release = SecurityCommand::Release { what: what.clone(), by: caller.by().to_owned() };
        if change(&node.cluster, release).await?.changed {
            undone.changed = true;
            undone.ended.push(what);
        }
        Ok(undone)
    };
    respond(released.await)
}

/// The measures in force, with everything that was committed before the call.
async fn show(cluster: &Cluster) -> Result<Vec<ActiveContainment>, OperatorRefusal> {
    let meta = metadata::read(cluster).await?;
    let now_ms = unix_ms();
    let all = containment::all(&meta)?.into_iter();
    let active = all.filter(|(what, containment)| containment.until_ms > now_ms && !RestoreLock::is_record(what));
    Ok(active.map(|(what, containment)| ActiveContainment { what, containment }).collect())
}

async fn change(cluster: &Cluster, command: SecurityCommand) -> Result<ContainmentChanged, OperatorRefusal> {
    let explain = |code: ErrorCode| match code {
        ErrorCode::InvalidField => format!(
            "for_ms: 1 to {}; a reason of at most {} bytes; networks no wider than /{} (IPv4) and /{} (IPv6); only groups, no private chats; only a host \
             name, such as evil.example",
            limits::CONTAINMENT_MS_MAX,
            limits::REASON_BYTES,
            limits::BLOCK_PREFIX_V4,
            limits::BLOCK_PREFIX_V6
        ),
        ErrorCode::Forbidden => "the node does not exist, or no majority would remain without it".to_owned(),
        code => format!("the cluster refused: {} (at most {} at once)", code.name(), limits::CONTAINMENTS),
    };
    let is_hold = matches!(&command, SecurityCommand::Contain { what, .. } if what.is_legal_hold());
    let applied = metadata::submit(cluster, Command::Security(command), explain).await?;
    if is_hold && let Err(error) = cluster.spread_legal_holds().await {
        let message = format!("the hold is placed, but has not reached every shard yet ({error}): repeat the command");
        return Err(OperatorRefusal::new(ErrorCode::Unavailable, message));
    }
    Ok(ContainmentChanged { changed: !applied.duplicate })
}

/// Refuses an unknown app, since a misspelt name would have no effect.
fn require_app(cluster: &Cluster, what: &Contained) -> Result<(), OperatorRefusal> {
    let Some(app) = what.app() else { return Ok(()) };
    let known = cluster.view(ShardId::META).map(|meta| query::app(&meta, app));
    match known {
        Some(Ok(Some(_))) => Ok(()),
        Some(Err(error)) => Err(error.into()),
        _ => Err(OperatorRefusal::new(ErrorCode::AppNotFound, format!("there is no app {app}"))),
    }
}
