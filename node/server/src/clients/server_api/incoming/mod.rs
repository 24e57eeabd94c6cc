//! `/hooks/SECRET`: tools post to a group as they would to Slack. The secret is an API key that can do nothing else, so
//! that revocation, limits and audit records are those of other keys.

mod payload;

use actix_web::{HttpRequest, HttpResponse, web};
use chat::app::{AppCommand, system_user};
use chat::command::{ConversationAction, UserCommand};
use chat::errors::ErrorCode;
use chat::event::{Mentions, Relations, Role};
use chat::ids::{AppId, ClientMsgId, ConversationId, KeyId, ShardId, UserId};
use chat::state::record::IncomingHook;
use chat::state::{apps, query, team};
use chat::team::{AccountDetails, INCOMING_HOOKS, TeamCommand};
use chat::user::{AccountKind, Profile};
use chat::wire::Body;
use cluster::ShardView;
use node_base::apps::secret::ApiSecret;
use node_base::names::{NamedBy, display_name};
use node_control::webhooks::{CreatedIncomingHook, NewIncomingHook};
use security::backend_reads::BackendUse;
use uuid::Uuid;

use super::call::{Api, ApiCall, blocking};
use super::for_staff::StaffApi;
use super::invitations::maker_of;
use super::problem::ApiProblem;
use super::profiles::seal_profile;
use crate::people::access::StaffActor;
use crate::people::access::makers::GrantMakers;

pub(super) const PATH: &str = "/hooks/";
/// A longer alert is cut, but it has to be read first.
const BODY_BYTES: usize = 1024 * 1024;

pub(super) async fn receive(
    api: web::Data<Api>,
    request: HttpRequest,
    body: web::Payload,
) -> Result<HttpResponse, ApiProblem> {
    let (call, _slot) =
        api.into_inner().admit_unlisted(&request).await.map_err(|problem| match problem.is(ErrorCode::BadApiKey) {
            true => ApiProblem::new(ErrorCode::BadApiKey, "this address is unknown, or was removed"),
            false => problem,
        })?;
    Box::pin(send(&call, body)).await.inspect_err(|_| call.count_use(BackendUse::Refusal))?;
    // Grafana takes every other answer for a failure.
    Ok(HttpResponse::Ok().content_type("text/plain; charset=utf-8").body("ok"))
}

async fn send(call: &ApiCall, body: web::Payload) -> Result<(), ApiProblem> {
    let hook = call.read(ShardId::META, |meta| team::incoming_hook(meta, &call.key)).await?;
    let IncomingHook { group, author, .. } = hook.ok_or(ErrorCode::BadApiKey)?;
    let cluster = &call.services().cluster;
    let makers =
        GrantMakers { cluster, meta: &cluster.view(ShardId::META).ok_or(ErrorCode::Internal)?, app: &call.app };
    if !makers.hook_works(&call.key).await? {
        let message =
            "the staff account that added this webhook no longer has permission for it: add the webhook again";
        return Err(ApiProblem::new(ErrorCode::Forbidden, message));
    }
    let invalid = |message: &str| ApiProblem::new(ErrorCode::InvalidField, message);
    let body = body.to_bytes_limited(BODY_BYTES).await.map_err(|_| super::too_large(BODY_BYTES))?;
    let body = body.map_err(|_| invalid("the request body was incomplete or took too long"))?;
    let (text, mentions) = blocking(move || payload::read(&body).map_err(invalid)).await?;
    call.check_actor(&author).await?;
    // Senders have no ids for their messages, and equal alerts are not repetitions.
    let id = ClientMsgId(Uuid::now_v7());
    let send = async |mentions: Mentions| {
        let relations = (!mentions.is_empty()).then(|| Box::new(Relations { mentions, ..Relations::default() }));
        let action = ConversationAction::send(id, Body::Text { text: text.clone() }, relations);
        call.run_action(group.into(), author.clone(), action).await
    };
    let sent = match send(mentions.clone()).await {
        // The alert matters more than its mentions.
        Err(problem) if problem.is(ErrorCode::Forbidden) && !mentions.is_empty() => send(Mentions::default()).await,
        sent => sent,
    };
    sent.map(drop).map_err(|problem| match problem.is(ErrorCode::NotAMember) {
        true => ApiProblem::new(ErrorCode::Forbidden, "the webhook's account was removed from its group"),
        false => problem,
    })
}

impl StaffApi {
    /// Makes an account, adds it to the group, and returns the address at which tools write as it.
    pub(crate) async fn add_incoming_hook(
        &self,
        app: AppId,
        staff: StaffActor,
        request: &HttpRequest,
        NewIncomingHook { group, name }: NewIncomingHook,
    ) -> Result<CreatedIncomingHook, ApiProblem> {
        let call = self.call(app, staff, request).await?;
        let invalid = |message: String| ApiProblem::new(ErrorCode::InvalidField, message);
        let name = display_name(&name, NamedBy::App).map_err(|error| invalid(format!("name: {error}")))?;
        let conversation = ConversationId::from(group);
        let shard = call.services().cluster.conversation_shard(&call.app, &conversation);
        let settings = call.read(shard, |view| query::group_settings(view, &call.app, &conversation)).await?;
        let settings = settings.filter(|settings| !settings.dissolved);
        let settings = settings.ok_or_else(|| invalid(format!("group: there is no active group {}", group.0)))?;
        let secret = ApiSecret::generate().map_err(|_| ErrorCode::Internal)?;
        let id = secret.id.clone();
        let author = UserId::new(format!("hook-{id}")).expect("it is a valid id");
        let profile = seal_profile(&call, &author, Profile { name: name.clone(), ..Profile::default() })?;
        let hash = secret.hash();
        let last4 = secret.last4();
        let add = TeamCommand::AddIncomingHook { id: id.clone(), name, hash, last4, group, author: author.clone() };
        call.change_team(add).await.map_err(|code| match code {
            ErrorCode::LimitReached => {
                ApiProblem::new(code, format!("an app may have {INCOMING_HOOKS} incoming webhooks"))
            }
            code => code.into(),
        })?;
        let entered = async {
            call.change_team(TeamCommand::SetHookMaker { id: id.clone(), by: maker_of(&call) }).await?;
            let details = Box::new(AccountDetails::new(AccountKind::Webhook, None, Some(profile)));
            call.change_user(author.clone(), UserCommand::CreateAccountWith { password: None, details }).await?;
            let invite = ConversationAction::Invite { users: vec![author.clone()] };
            call.run_action(conversation.clone(), system_user(), invite).await?;
            if settings.rights.send > Role::Member {
                let promote = ConversationAction::SetRole { user: author.clone(), role: Role::Admin };
                call.run_action(conversation.clone(), system_user(), promote).await?;
            }
            Ok::<_, ApiProblem>(())
        };
        if let Err(problem) = entered.await {
            call.change_app(AppCommand::RevokeApiKey { id }).await?;
            return Err(problem);
        }
        let url = format!("{}{PATH}{}", call.services().page_url.trim_end_matches('/'), *secret.reveal());
        Ok(CreatedIncomingHook { id, url: url.into() })
    }

    /// Revokes the address, and takes its account out of the group. Its messages stay.
    pub(crate) async fn remove_incoming_hook(
        &self,
        app: AppId,
        staff: StaffActor,
        request: &HttpRequest,
        id: KeyId,
    ) -> Result<(), ApiProblem> {
        let call = self.call(app, staff, request).await?;
        let read = |meta: &ShardView| {
            let is_own = apps::api_key(meta, &id)?.is_some_and(|key| key.app == *call.app);
            Ok(team::incoming_hook(meta, &id)?.filter(|_| is_own))
        };
        let missing = || ApiProblem::new(ErrorCode::NoSuchResource, format!("the app has no incoming webhook {id}"));
        let IncomingHook { group, author, .. } = call.read(ShardId::META, read).await?.ok_or_else(missing)?;
        call.change_app(AppCommand::RevokeApiKey { id }).await?;
        // Nobody can write as the account any more, so it may as well stay where this fails.
        let _ = call.run_action(group.into(), system_user(), ConversationAction::Kick { user: author }).await;
        Ok(())
    }
}
