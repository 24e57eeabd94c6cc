//! The app's privacy policy, its users' consent, and their requests about their data. The app is responsible for all of
//! these, so changes are recorded in the audit log.

use actix_web::{delete, get, post, put, web};
use chat::app::AppCommand;
use chat::command::{ClusterCommand, Command};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::privacy::{FieldGroup, PolicyDocument, RequestState, Right, is_language};
use chat::wire::privacy::{ConsentState, Policy, RightItem, parse_hash};
use cluster::outcome::propose;
use node_control::privacy::ErasureInfo;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use uuid::Uuid;

use super::Done;
use super::call::ApiCall;
use super::input::{JsonBody, null_as_default};
use super::problem::{ApiProblem, Refusals};
use crate::people::privacy::archive;
use crate::people::privacy::service::{ConsentInput, FiledRequest};

#[derive(Serialize, ToSchema)]
pub(crate) struct Policies {
    /// The oldest version first. The last one is in force.
    policies: Vec<Policy>,
}

/// Lists the versions of the app's privacy policy.
#[utoipa::path(tag = "privacy", responses((status = 200, description = "The versions", body = Policies), Refusals), security(("api_key" = ["privacy:read"])))]
#[get("/privacy/policies")]
pub(super) async fn list_policies(call: ApiCall) -> Result<web::Json<Policies>, ApiProblem> {
    let stored = call.services().privacy.policies(&call.app).await?;
    let policies = stored.documents.iter().map(|published| Policy::from(&published.document)).collect();
    Ok(web::Json(Policies { policies }))
}

/// Publishes a version of the app's privacy policy, with a higher number than all before. If it is `material`, nothing optional is
/// collected until users agree to it. If the app is for `children`, nothing beyond C2 is collected.
#[utoipa::path(tag = "privacy", request_body = Policy, responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["privacy:write"])))]
#[post("/privacy/policies")]
pub(super) async fn publish_policy(call: ApiCall, body: JsonBody<Policy>) -> Result<web::Json<Done>, ApiProblem> {
    let Policy { version, sha256, url, material, children } = body.into_inner();
    let sha256 = parse_hash(&sha256).ok_or_else(|| invalid("sha256: 64 hexadecimal digits"))?;
    call.write_audit_record("api.policy.publish", &format!("version={version}")).await?;
    let document = PolicyDocument { version, sha256, url, material, children };
    let command = AppCommand::PublishPolicy { document };
    let command = Command::Cluster(ClusterCommand::App { app: AppId::clone(&call.app), command });
    let duplicate = propose(&call.services().cluster, ShardId::META, command).await?;
    Ok(web::Json(Done { seq: None, duplicate }))
}

fn invalid(message: &str) -> ApiProblem {
    ApiProblem::new(ErrorCode::InvalidField, message)
}

/// Returns a user's consent, and the data that is collected.
#[utoipa::path(tag = "privacy", params(("user" = UserId, Path)), responses((status = 200, description = "The consent", body = ConsentState), Refusals), security(("api_key" = ["privacy:read"])))]
#[get("/users/{user}/consent")]
pub(super) async fn get_consent(call: ApiCall, user: web::Path<UserId>) -> Result<web::Json<ConsentState>, ApiProblem> {
    call.account(&user).await?;
    Ok(web::Json(call.services().privacy.consent(&call.app.user(user.into_inner())).await?))
}

/// The consent that a user gave in the app's own pages.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Given {
    /// The hash of the newest policy.
    version: u32,
    #[schema(min_length = 64, max_length = 64)]
    sha256: String,
    /// The optional groups of data to which the user agrees.
    groups: Vec<FieldGroup>,
    #[schema(min_length = 2, max_length = 16, example = "en")]
    language: String,
}

/// Records a user's consent. Groups that are not listed are refused.
#[utoipa::path(tag = "privacy", params(("user" = UserId, Path)), request_body = Given, responses((status = 200, description = "The consent", body = ConsentState), Refusals), security(("api_key" = ["privacy:write"])))]
#[put("/users/{user}/consent")]
pub(super) async fn give_consent(
    call: ApiCall,
    user: web::Path<UserId>,
    body: JsonBody<Given>,
) -> Result<web::Json<ConsentState>, ApiProblem> {
    let Given { version, sha256, groups, language } = body.into_inner();
    let sha256 = parse_hash(&sha256).ok_or_else(|| invalid("sha256: 64 hexadecimal digits"))?;
    if !is_language(&language) {
        return Err(invalid("language: must be a tag such as en or zh-Hans"));
    }
    call.write_audit_record("api.user.consent", &format!("user={user}")).await?;
    let input = ConsentInput { version, sha256, groups: groups.into_iter().collect(), language, child: false };
    Ok(web::Json(call.services().privacy.agree(&call.app.user(user.into_inner()), input).await?))
}

/// The groups to withdraw. Without groups, the whole consent is withdrawn.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Withdrawn {
    #[serde(default, deserialize_with = "null_as_default")]
    groups: Vec<FieldGroup>,
}

/// Withdraws a user's consent at once on every node. The data that was collected becomes unreadable.
#[utoipa::path(tag = "privacy", params(("user" = UserId, Path)), request_body = Withdrawn, responses((status = 200, description = "The consent", body = ConsentState), Refusals), security(("api_key" = ["privacy:write"])))]
#[post("/users/{user}/consent/withdraw")]
pub(super) async fn withdraw_consent(
    call: ApiCall,
    user: web::Path<UserId>,
    body: JsonBody<Withdrawn>,
) -> Result<web::Json<ConsentState>, ApiProblem> {
    call.write_audit_record("api.user.withdraw", &format!("user={user}")).await?;
    let groups = body.into_inner().groups.into_iter().collect();
    Ok(web::Json(call.services().privacy.withdraw(&call.app.user(user.into_inner()), groups).await?))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Age {
    /// If true, nothing beyond C2 is collected, whatever the consent is.
    child: bool,
}

/// Sets whether a user is a child.
#[utoipa::path(tag = "privacy", params(("user" = UserId, Path)), request_body = Age, responses((status = 200, description = "The consent", body = ConsentState), Refusals), security(("api_key" = ["privacy:write"])))]
#[put("/users/{user}/child")]
pub(super) async fn set_child(
    call: ApiCall,
    user: web::Path<UserId>,
    body: JsonBody<Age>,
) -> Result<web::Json<ConsentState>, ApiProblem> {
    call.write_audit_record("api.user.child", &format!("user={user} child={}", body.child)).await?;
    Ok(web::Json(call.services().privacy.set_child(&call.app.user(user.into_inner()), body.child).await?))
}

#[derive(Serialize, ToSchema)]
pub(crate) struct Due {
    user: UserId,
    request: Uuid,
    /// The time by which the request must be answered.
    due_ms: u64,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct AllDue {
    /// The most urgent first, at most 100.
    requests: Vec<Due>,
}

/// Lists requests of users about their data that are not answered yet.
#[utoipa::path(tag = "privacy", responses((status = 200, description = "The open requests", body = AllDue), Refusals), security(("api_key" = ["privacy:read"])))]
#[get("/privacy/requests")]
pub(super) async fn requests_due(call: ApiCall) -> Result<web::Json<AllDue>, ApiProblem> {
    let due = call.services().privacy.due(&call.app).await?;
    let requests = due.into_iter().map(|(user, item)| Due { user, request: item.request, due_ms: item.due_ms });
    Ok(web::Json(AllDue { requests: requests.collect() }))
}

#[derive(Serialize, ToSchema)]
pub(crate) struct Requests {
    requests: Vec<RightItem>,
}

/// Lists a user's data protection requests, the oldest first.
#[utoipa::path(tag = "privacy", params(("user" = UserId, Path)), responses((status = 200, description = "The requests", body = Requests), Refusals), security(("api_key" = ["privacy:read"])))]
#[get("/users/{user}/requests")]
pub(super) async fn list_requests(call: ApiCall, user: web::Path<UserId>) -> Result<web::Json<Requests>, ApiProblem> {
    call.account(&user).await?;
    let requests = call.services().privacy.requests(&call.app.user(user.into_inner())).await?;
    Ok(web::Json(Requests { requests }))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Filed {
    /// An id of your choice. The same id again makes no second request.
    request: Uuid,
    right: Right,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct Answer {
    #[serde(flatten)]
    item: RightItem,
    /// The address from which the user downloads the archive, on any node's client listener.
    #[serde(skip_serializing_if = "Option::is_none")]
    archive: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    archive_until_ms: Option<u64>,
}

impl From<FiledRequest> for Answer {
    fn from(FiledRequest { item, archive }: FiledRequest) -> Self {
        let (archive, archive_until_ms) = archive.unzip();
        Self { item, archive: archive.map(|link| format!("{}{link}", archive::PATH)), archive_until_ms }
    }
}

/// Files a request for a user who asked the app. Its state is `received` until you have verified the user.
#[utoipa::path(tag = "privacy", params(("user" = UserId, Path)), request_body = Filed, responses((status = 200, description = "The request", body = Answer), Refusals), security(("api_key" = ["privacy:write"])))]
#[post("/users/{user}/requests")]
pub(super) async fn file_request(
    call: ApiCall,
    user: web::Path<UserId>,
    body: JsonBody<Filed>,
) -> Result<web::Json<Answer>, ApiProblem> {
    let Filed { request, right } = body.into_inner();
    call.write_audit_record("api.request.file", &format!("user={user} request={request}")).await?;
    let filed = call.services().privacy.file_request(&call.app.user(user.into_inner()), request, right, false).await?;
    Ok(web::Json(filed.into()))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Next {
    state: RequestState,
    /// The reason, for the user. A refusal needs one.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(max_length = 1024)]
    reason: String,
}

/// Sets the state of a request: `verified` when the user is identified, then `running`, `delivered`, `refused` or `closed`. Requests that
/// need no person are carried out with `verified`. A copy of the data is `delivered` when the user downloads it.
#[utoipa::path(tag = "privacy", params(("user" = UserId, Path), ("request" = Uuid, Path)), request_body = Next, responses((status = 200, description = "The request", body = Answer), Refusals), security(("api_key" = ["privacy:write"])))]
#[put("/users/{user}/requests/{request}")]
pub(super) async fn move_request(
    call: ApiCall,
    path: web::Path<(UserId, Uuid)>,
    body: JsonBody<Next>,
) -> Result<web::Json<Answer>, ApiProblem> {
    let (user, request) = path.into_inner();
    let Next { state, reason } = body.into_inner();
    call.record_access_change("api.request.move", &format!("user={user} request={request} state={state:?}")).await?;
    let moved = call.services().privacy.advance(&call.app.user(user), request, state, reason).await;
    let explain = |code: ErrorCode| match code {
        ErrorCode::AccountErasing => ApiProblem::new(
            code,
            "the user's erasure is under way, and no answer changes that: DELETE /v1/users/USER/erasure cancels it \
             while it waits",
        ),
        code => ApiProblem::from(code),
    };
    Ok(web::Json(moved.map_err(explain)?.into()))
}

/// Returns the state of a user's erasure, and its certificate when it is complete. A request for `deletion` starts an erasure.
#[utoipa::path(tag = "privacy", params(("user" = UserId, Path)), responses((status = 200, description = "The state of the erasure", body = ErasureInfo), Refusals), security(("api_key" = ["privacy:read"])))]
#[get("/users/{user}/erasure")]
pub(super) async fn get_erasure(call: ApiCall, user: web::Path<UserId>) -> Result<web::Json<ErasureInfo>, ApiProblem> {
    Ok(web::Json(call.services().erasures.state(&call.app.user(user.into_inner())).await?))
}

/// Cancels the erasure of a user, if it has not begun.
#[utoipa::path(tag = "privacy", params(("user" = UserId, Path)), responses((status = 200, description = "The state of the erasure", body = ErasureInfo), Refusals), security(("api_key" = ["privacy:write"])))]
#[delete("/users/{user}/erasure")]
pub(super) async fn keep_user(call: ApiCall, user: web::Path<UserId>) -> Result<web::Json<ErasureInfo>, ApiProblem> {
    call.record_access_change("api.user.keep", &format!("user={user}")).await?;
    Ok(web::Json(call.services().erasures.cancel(&call.app.user(user.into_inner())).await?))
}
