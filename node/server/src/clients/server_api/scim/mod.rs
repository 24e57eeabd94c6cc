//! SCIM 2.0 (RFC 7643 and 7644), with which a directory provisions its people and groups. An API key names the app and
//! the directory. Resources are JSON objects, because clients patch and filter them by attribute names.
//!
//! - `users`, `groups`: the resources. `discovery`: what clients can learn about them.
//! - `schema`: the attributes that are kept. `filter`, `parser`, `patch`, `query`: the operations on JSON, pure.
//! - `error`: errors in SCIM's form.

mod discovery;
mod error;
mod filter;
mod groups;
#[cfg(test)]
mod mangled_tests;
mod parser;
mod patch;
mod query;
mod schema;
#[cfg(test)]
mod tests;
mod users;

use std::sync::Arc;
use std::time::Duration;

use actix::{Arbiter, ArbiterHandle};
use actix_web::http::StatusCode;
use actix_web::http::header::LOCATION;
use actix_web::{HttpRequest, HttpResponse, web};
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId, ShardId, UserId};
use chat::limits;
use chat::state::query::scim_key;
use node_auth::directory::Directory;
use security::backend_reads::BackendUse;
use security::record::AdministrationResult;
use serde_json::{Value, json};
use tokio::sync::oneshot;
use tokio::time::timeout;

use self::error::ScimError;
use self::query::{Listing, ScimQuery};
use self::schema::Resource;
use super::call::{Api, ApiCall, storage_problem};
use super::problem::ApiProblem;

const ROOT: &str = "/scim/v2";
const CONTENT_TYPE: &str = "application/scim+json";

thread_local! {
    /// The thread on which a worker's requests are parsed, carried out and answered, from its first one on. A large body
    /// or list would hold the worker's sessions.
    static SCIM_THREAD: ArbiterHandle = Arbiter::new().handle();
}

/// The parts of a request, which can go to another thread.
struct ScimRequest {
    method: String,
    path: String,
    query: String,
    body: web::Bytes,
}

/// The same for a response.
struct ScimResponse {
    status: StatusCode,
    location: Option<String>,
    body: Option<String>,
}

impl ScimResponse {
    fn into_http(self) -> HttpResponse {
        let mut response = HttpResponse::build(self.status);
        if let Some(location) = self.location {
            response.insert_header((LOCATION, location));
        }
        match self.body {
            Some(body) => response.content_type(CONTENT_TYPE).body(body),
            None => response.finish(),
        }
    }
}

/// A request with a key for SCIM.
struct ScimCall {
    api: ApiCall,
    directory: Directory,
    directory_name: KeyId,
    takes_over: bool,
    /// The address of [`ROOT`].
    base: String,
}

/// The answer to a request that succeeded.
enum ScimAnswer {
    Resource(Resource),
    Created(Resource),
    /// A list or a description, from which no attributes are selected.
    Document(Value),
    Empty,
}

pub(super) fn routes(config: &mut web::ServiceConfig) {
    config.route(&format!("{ROOT}/{{path:.*}}"), web::route().to(serve));
}

async fn serve(api: web::Data<Api>, request: HttpRequest, payload: web::Payload) -> HttpResponse {
    let api = api.into_inner();
    // A large group takes many commands.
    let answer = timeout(Duration::from_millis(limits::IMPORT_TIMEOUT_MS), Box::pin(admit(&api, &request, payload)));
    let answer = answer.await.unwrap_or_else(|_| Err(ApiProblem::from(ErrorCode::OutcomeUnknown).into()));
    answer.unwrap_or_else(|error| error.to_response())
}

/// Authenticates the request before its body is read.
async fn admit(api: &Arc<Api>, request: &HttpRequest, payload: web::Payload) -> Result<HttpResponse, ScimError> {
    let (call, _slot) = api.admit_unlisted(request).await?;
    let response = async {
        let scim = ScimCall::new(call.clone())?;
        call.check_recordable()?;
        let body = payload.to_bytes_limited(limits::SCIM_BODY_BYTES).await;
        let body = body.map_err(|_| super::too_large(limits::SCIM_BODY_BYTES))?;
        let body = body.map_err(|_| ScimError::syntax("the request body was incomplete or took too long"))?;
        let parts = ScimRequest {
            method: request.method().to_string(),
            path: request.match_info().query("path").to_owned(),
            query: request.query_string().to_owned(),
            body,
        };
        Box::pin(scim.respond_on_own_thread(parts)).await.map(ScimResponse::into_http)
    };
    let response = response.await;
    call.record_results(|| response.as_ref().map_or_else(ScimError::result, |_| AdministrationResult::Done)).await;
    match response.is_ok() {
        true => call.count_shown(),
        false => call.count_use(BackendUse::Refusal),
    }
    response
}

impl ScimCall {
    fn new(api: ApiCall) -> Result<Self, ApiProblem> {
        let services = api.services();
        let meta = services.cluster.view(ShardId::META).ok_or(ErrorCode::Internal)?;
        let Some(key) = scim_key(&meta, &api.key).map_err(storage_problem)? else {
            let message = "this key is not for SCIM: create one with `campanile app api-key create --directory NAME`";
            return Err(ApiProblem::new(ErrorCode::MissingScope, message));
        };
        let app = AppId::clone(&api.app);
        let directory = Directory::new(services.cluster.clone(), services.texts.clone(), app, key.directory.clone());
        let base = format!("{}{ROOT}", services.page_url.trim_end_matches('/'));
        Ok(Self { api, directory, directory_name: key.directory, takes_over: key.takes_over, base })
    }

    /// The work ends when this future is dropped.
    async fn respond_on_own_thread(self, request: ScimRequest) -> Result<ScimResponse, ScimError> {
        let (mut sender, response) = oneshot::channel::<Result<ScimResponse, ScimError>>();
        let begin = move || {
            actix::spawn(async move {
                let response = tokio::select! {
                    response = Box::pin(self.respond(&request)) => response,
                    () = sender.closed() => return,
                };
                let _ = sender.send(response);
            });
        };
        SCIM_THREAD.with(|thread| thread.spawn_fn(begin));
        response.await.map_err(|_| ApiProblem::from(ErrorCode::OutcomeUnknown))?
    }

    async fn respond(&self, request: &ScimRequest) -> Result<ScimResponse, ScimError> {
        let path: Vec<&str> = request.path.split('/').filter(|part| !part.is_empty()).collect();
        let method = request.method.as_str();
        let query = match (method, path.last()) {
            ("POST", Some(&".search")) => ScimQuery::from_json(&parse(&request.body)?)?,
            _ => ScimQuery::from_url(&request.query)?,
        };
        let ok = |body: Value| {
            self.api.show_people(&people_in(&body));
            ScimResponse { status: StatusCode::OK, location: None, body: Some(body.to_string()) }
        };
        Ok(match Box::pin(self.route(method, &path, &query, &request.body)).await? {
            ScimAnswer::Resource(resource) => ok(query.select(resource)),
            ScimAnswer::Created(resource) => {
                let location = resource.get("meta").and_then(|meta| meta["location"].as_str()).map(str::to_owned);
                ScimResponse { status: StatusCode::CREATED, location, ..ok(query.select(resource)) }
            }
            ScimAnswer::Document(document) => ok(document),
            ScimAnswer::Empty => ScimResponse { status: StatusCode::NO_CONTENT, location: None, body: None },
        })
    }

    async fn route(
        &self,
        method: &str,
        path: &[&str],
        query: &ScimQuery,
        body: &[u8],
    ) -> Result<ScimAnswer, ScimError> {
        match (method, path) {
            ("GET", [kind @ ("Users" | "Groups")]) | ("POST", [kind @ ("Users" | "Groups"), ".search"]) => {
                self.list(&[*kind], query).await
            }
            ("GET", []) | ("POST", [".search"]) => self.list(&["Users", "Groups"], query).await,
            ("POST", ["Users"]) => Box::pin(users::create(self, parse(body)?)).await,
            ("GET", ["Users", id]) => Box::pin(users::get(self, id)).await,
            ("PUT", ["Users", id]) => Box::pin(users::change(self, id, &ScimEdit::Replace(parse(body)?))).await,
            ("PATCH", ["Users", id]) => Box::pin(users::change(self, id, &ScimEdit::patch(body)?)).await,
            ("DELETE", ["Users", id]) => Box::pin(users::delete(self, id)).await,
            ("POST", ["Groups"]) => Box::pin(groups::create(self, parse(body)?)).await,
            ("GET", ["Groups", id]) => Box::pin(groups::get(self, id, query)).await,
            ("PUT", ["Groups", id]) => Box::pin(groups::change(self, id, ScimEdit::Replace(parse(body)?), query)).await,
            ("PATCH", ["Groups", id]) => Box::pin(groups::change(self, id, ScimEdit::patch(body)?, query)).await,
            ("DELETE", ["Groups", id]) => Box::pin(groups::delete(self, id)).await,
            (_, ["Users" | "Groups" | ".search"] | ["Users" | "Groups", _]) => Err(ScimError::wrong_method()),
            (_, ["Bulk" | "Me"]) => Err(ScimError::new(StatusCode::NOT_IMPLEMENTED, "this is not supported")),
            _ => match discovery::document(&self.base, path) {
                Some(document) if method == "GET" => Ok(ScimAnswer::Document(document)),
                Some(_) => Err(ScimError::wrong_method()),
                None => Err(ScimError::not_found()),
            },
        }
    }

    async fn list(&self, kinds: &[&str], query: &ScimQuery) -> Result<ScimAnswer, ScimError> {
        let mut listing = Listing::new(query);
        if kinds.contains(&"Users") {
            Box::pin(users::list(self, &mut listing)).await?;
        }
        if kinds.contains(&"Groups") {
            Box::pin(groups::list(self, &mut listing)).await?;
        }
        Ok(ScimAnswer::Document(listing.into_response()))
    }

    /// Records a change before it is made.
    async fn audit(&self, verb: &str, subject: &str) -> Result<(), ScimError> {
        let subject = format!("directory={} {subject}", self.directory_name);
        Ok(self.api.record_access_change(verb, subject.trim_end()).await?)
    }

    /// The attribute `meta` of a resource of the type `User` or `Group`.
    fn meta(&self, kind: &str, id: &str, created_ms: u64, modified_ms: u64) -> Value {
        let time = |ms: u64| {
            let time = i64::try_from(ms).ok().and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
            time.unwrap_or(jiff::Timestamp::UNIX_EPOCH).to_string()
        };
        json!({
            "resourceType": kind,
            "created": time(created_ms),
            "lastModified": time(modified_ms),
            "location": format!("{}/{kind}s/{id}", self.base),
        })
    }
}

/// The body of a PUT or a PATCH.
enum ScimEdit {
    Replace(Resource),
    Patch(Vec<patch::PatchOperation>),
}

impl ScimEdit {
    fn patch(body: &[u8]) -> Result<Self, ScimError> {
        patch::operations(&parse(body)?).map(Self::Patch)
    }

    /// The attributes of the resource after the edit.
    fn apply(&self, attributes: &[schema::Attribute], before: Resource) -> Result<Resource, ScimError> {
        match self {
            Self::Replace(new) => schema::read_resource(attributes, new),
            Self::Patch(operations) => {
                schema::read_resource(attributes, &patch::apply(attributes, before, operations)?)
            }
        }
    }
}

/// The users and the members of groups in a response. Filters and patches build resources that are not shown, so only the
/// finished body says whose data leaves.
fn people_in(body: &Value) -> Vec<UserId> {
    let items = |name: &'static str| body[name].as_array().into_iter().flatten();
    let own = items("schemas").any(|name| name.as_str() == Some(schema::USER_SCHEMA)).then_some(&body["id"]);
    let ids = own.into_iter().chain(items("members").map(|member| &member["value"]));
    let users = ids.filter_map(|id| UserId::new(id.as_str()?).ok());
    users.chain(items("Resources").flat_map(people_in)).collect()
}

fn parse(body: &[u8]) -> Result<Resource, ScimError> {
    serde_json::from_slice(body).map_err(|_| ScimError::syntax("the body is not a JSON object"))
}
