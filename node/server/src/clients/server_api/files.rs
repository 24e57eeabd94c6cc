//! Uploads and downloads of files for an app's backend. The addresses are the same as for clients.

use std::sync::Arc;

use actix_web::http::header::USER_AGENT;
use actix_web::{HttpRequest, HttpResponse, ResponseError, get, post, web};
use chat::app::{Scope, system_user};
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, DeviceId};
use chat::wire::{Credentials, WireError};
use node_auth::{Identity, LoginPurpose};
use node_base::net::http::bearer;
use security::{LoginOutcome, Visitor};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use uuid::Uuid;

use super::call::{Api, ApiCall};
use super::input::{ConversationParameter, JsonBody};
use super::problem::{ApiProblem, Refusals, status_of};
use crate::clients::credentials::{self, AttemptRefusal, LoginRefusal};
use crate::clients::file_holders;
use crate::messaging::files::{AddressHolder, FileAddress, HolderToken};

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewFile {
    /// Bytes.
    size: u64,
}

/// The address for an upload or a download. It needs no other key.
#[derive(Serialize, ToSchema)]
pub(crate) struct FilePlace {
    /// An address on the same host.
    #[schema(example = "/v1/files/AbC")]
    url: String,
    /// Unix milliseconds.
    until_ms: u64,
}

impl From<FileAddress> for FilePlace {
    fn from(FileAddress { url, until_ms }: FileAddress) -> Self {
        Self { url, until_ms }
    }
}

/// Creates an address for the upload of a file by tus 1.0. After the upload, any user's message can contain the file.
#[utoipa::path(tag = "files", request_body = NewFile, responses((status = 200, description = "The address for the upload", body = FilePlace), Refusals), security(("api_key" = ["messages:send"])))]
#[post("/uploads")]
pub(super) async fn begin_upload(call: ApiCall, new: JsonBody<NewFile>) -> Result<web::Json<FilePlace>, ApiProblem> {
    let user = call.app.user(system_user());
    let holder = AddressHolder::ApiKey(call.key.clone());
    let address = call.services().files.begin_upload(&user, &holder, new.size).await?;
    Ok(web::Json(address.into()))
}

/// Returns an address from which a message's file can be downloaded for ten minutes. Seq 0 finds a reported file.
#[utoipa::path(tag = "files", params(("conversation" = ConversationId, Path), ("seq" = u64, Path), ("file" = Uuid, Path)), responses((status = 200, description = "The address for the download", body = FilePlace), Refusals), security(("api_key" = ["messages:read"])))]
#[get("/conversations/{conversation}/messages/{seq}/files/{file}")]
pub(super) async fn locate_file(
    call: ApiCall,
    at: web::Path<(ConversationParameter, u64, Uuid)>,
) -> Result<web::Json<FilePlace>, ApiProblem> {
    let (ConversationParameter(conversation), seq, file) = at.into_inner();
    call.fresh_conversation_view(&conversation).await?;
    let user = call.app.user(system_user());
    let services = call.services();
    let holder = AddressHolder::ApiKey(call.key.clone());
    let address = services.files.address_of(&services.history, &user, &holder, (conversation, seq), file).await?;
    call.count_rows(1);
    Ok(web::Json(address.into()))
}

/// Authenticates an upload that has no address yet: an app's backend by its API key, a user by a login token.
pub(crate) async fn authenticate_upload(
    api: &Arc<Api>,
    request: &HttpRequest,
) -> Result<(Identity, AddressHolder), HttpResponse> {
    let refused = |problem: ApiProblem| problem.error_response();
    let token = bearer(request.headers()).ok_or_else(|| refused(ErrorCode::BadApiKey.into()))?;
    if !token.contains('.') {
        let call = api.authenticate(request).await.map_err(refused)?;
        if !call.scopes().contains(&Scope::MessagesSend) {
            return Err(refused(ErrorCode::MissingScope.into()));
        }
        return Ok((call.app.user(system_user()).into(), AddressHolder::ApiKey(call.key.clone())));
    }
    let auth = Credentials::Token(token.to_owned());
    let error_response =
        |(code, message): LoginRefusal| HttpResponse::build(status_of(code)).json(WireError::new(code, message, ""));
    let Some(from) = request.peer_addr() else { return Err(refused(ErrorCode::Internal.into())) };
    let device = DeviceId::new("upload").expect("it is a valid id");
    let services = api.services();
    let is_known = credentials::is_known(services, (&auth, &device)).await;
    match credentials::check_attempt(services, from.ip(), &auth, is_known, || false) {
        Ok(()) => {}
        Err(AttemptRefusal::Refused(refusal, _)) => return Err(error_response(refusal)),
        Err(AttemptRefusal::ProofRequired) => {
            return Err(error_response((
                ErrorCode::ChallengeRequired,
                "request an address over the WebSocket first: upload",
            )));
        }
    }
    let agent = request.headers().get(USER_AGENT).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let mut visitor = Visitor {
        ip: from.ip(),
        port: from.port(),
        user_agent: agent.to_owned(),
        tls: None,
        page: None,
        device: None,
        new_device: None,
        tag: None,
    };
    let login = credentials::authenticate(services, &mut visitor, (&auth, &device), LoginPurpose::NewSession)
        .await
        .map_err(error_response)?;
    let outcome = LoginOutcome::Accepted {
        identity: &login.identity,
        session: &Uuid::now_v7().simple().to_string(),
        consented: None,
    };
    credentials::record_login(services, &visitor, &auth, outcome).await.map_err(error_response)?;
    let token = login.token.as_ref().map(HolderToken::of);
    let holder = file_holders::of_login(services, &login.identity, &device, token).await;
    Ok((login.identity.into(), holder.map_err(|code| refused(code.into()))?))
}
