//! The server API for the backends of apps: HTTP on the client listener, under `/v1` (docs/build/backend-api.md).
//!
//! - `call`: authentication, scopes and limits of a request, and the way to the conversation actors.
//! - `problem`: errors as HTTP responses. `uses`: records whose data the responses show. `changes`: records changes.
//! - `users`, `passwords`, `devices`, `factors`, `profiles`, `memberships`, `shelves`, `messages`, `polls`, `search`, `threads`,
//!   `events`, `files`, `reviews`, `groups`, `moderation`, `settings`, `scheduled`, `broadcasts`, `privacy`, `hang_up`,
//!   `live`, `invites`, `invitations`, `marks`, `contacts`, `unread`, `ephemeral`: the endpoints with their descriptions. [`document`] combines these, and `endpoint` reads them.
//! - `account`, `forgotten`, `first_factor`, `sign_up`: requests of users who cannot open a session. They have no key, name their
//!   app, and share `sessionless`.
//! - `scim`: SCIM under `/scim/v2`, and `incoming`: webhooks under `/hooks`. Both share the keys and their limits.
//! - `input`: bodies and parameters of requests. `unknown_fields`: the warning about those that are ignored.
//! - `named_variants`: adapts the description to generators of clients. `found_groups`: the search by an attribute.
//!
//! **Invariant:** a request reaches only the app that its key belongs to. The app is never part of an address or a
//! body.

mod account;
mod broadcasts;
mod call;
mod changes;
mod contacts;
mod devices;
mod endpoint;
mod ephemeral;
mod events;
mod factors;
mod files;
mod first_factor;
mod for_staff;
mod forgotten;
mod found_groups;
mod groups;
mod hang_up;
mod incoming;
mod input;
mod invitations;
mod invites;
mod live;
mod marks;
mod memberships;
mod messages;
mod moderation;
mod named_variants;
mod passwords;
mod polls;
mod privacy;
mod problem;
mod profiles;
mod reviews;
mod scheduled;
mod scim;
mod search;
mod sessionless;
mod settings;
mod shelves;
mod sign_up;
mod threads;
mod unclaimed;
mod unknown_fields;
mod unread;
mod user_lists;
mod users;
mod uses;
mod wrong_keys;

use std::sync::{Arc, LazyLock};

use actix_web::error::JsonPayloadError;
use actix_web::{HttpRequest, HttpResponse, middleware, web};
use chat::errors::ErrorCode;
use chat::limits;
use serde::Serialize;
use utoipa::openapi::security::{HttpAuthScheme, HttpBuilder, SecurityScheme};
use utoipa::openapi::{Object, RefOr, Schema};
use utoipa::{Modify, OpenApi, ToSchema};

use crate::messaging::conversation::ActionDone;
use crate::people::privacy::{archive, erasure};
use problem::ApiProblem;

pub(crate) use call::{Api, app_of};
pub(crate) use endpoint::Endpoints;
pub(crate) use files::authenticate_upload;
pub(crate) use for_staff::StaffApi;
pub(crate) use for_staff::serve_staff;
pub(crate) use problem::status_of;
pub(crate) use wrong_keys::WrongKeys;

/// Path prefix on the client listener.
const ROOT: &str = "/v1";

/// The result of a change.
#[derive(Serialize, ToSchema)]
pub(crate) struct Done {
    /// The event's number in the conversation, if the change is an event.
    #[serde(skip_serializing_if = "Option::is_none")]
    seq: Option<u64>,
    /// Nothing changed, because it was done before.
    duplicate: bool,
}

impl From<ActionDone> for Done {
    fn from(done: ActionDone) -> Self {
        Self { seq: Some(done.seq).filter(|seq| *seq > 0), duplicate: done.duplicate }
    }
}

/// Limits a page to `max` entries, which is also the default. Zero is an error.
fn page_limit(limit: Option<usize>, max: usize) -> Result<usize, ApiProblem> {
    match limit {
        Some(0) => Err(ApiProblem::new(ErrorCode::InvalidField, "limit: must be at least 1")),
        Some(limit) => Ok(limit.min(max)),
        None => Ok(max),
    }
}

/// Lists every endpoint once, so that it is both described and served.
macro_rules! endpoints {
    ($($endpoint:path),* $(,)?) => {
        #[derive(OpenApi)]
        #[openapi(
            info(title = "Campanile server API", description = "For the backends of apps. docs/build/backend-api.md begins with how to get a key. Every `maxLength` counts bytes of UTF-8, so fewer characters fit if they are not ASCII.", license(name = "Apache-2.0", identifier = "Apache-2.0")),
            servers((url = "/v1")),
            paths($($endpoint),*),
            modifiers(&ApiKeys, &FlatContent),
        )]
        struct ApiDocument;

        fn serve(scope: actix_web::Scope) -> actix_web::Scope {
            scope$(.service($endpoint))*
        }
    };
}

endpoints! {
    users::import_users,
    users::list_users,
    users::get_user,
    users::deactivate_user,
    users::activate_user,
    invitations::add_invitation,
    invitations::list_invitations,
    invitations::revoke_invitation,
    passwords::set_password,
    passwords::reset_password,
    profiles::set_mail_address,
    profiles::set_kind,
    profiles::get_profile,
    profiles::set_profile,
    profiles::change_profile,
    contacts::list_contacts,
    contacts::add_contact,
    contacts::remove_contact,
    contacts::list_blocks,
    contacts::block_user,
    contacts::unblock_user,
    devices::revoke_logins,
    devices::allow_device,
    devices::user_devices,
    factors::user_factors,
    factors::reset_factors,
    messages::send_message,
    messages::history,
    messages::edit_message,
    messages::recall_message,
    marks::react_to_message,
    marks::pin_message,
    marks::mark_read,
    unread::user_unread,
    ephemeral::send_typing,
    ephemeral::send_signal,
    ephemeral::stream_text,
    search::search_messages,
    threads::main_history,
    threads::thread_history,
    threads::follow_thread,
    threads::leave_thread,
    polls::get_poll,
    polls::close_poll,
    hang_up::end_call,
    events::events,
    scheduled::schedule_message,
    scheduled::list_scheduled,
    scheduled::withdraw_scheduled,
    broadcasts::start_broadcast,
    broadcasts::list_broadcasts,
    broadcasts::get_broadcast,
    broadcasts::stop_broadcast,
    reviews::list_reviews,
    reviews::approve_message,
    reviews::end_review,
    files::begin_upload,
    files::locate_file,
    groups::create_group,
    groups::list_groups,
    groups::get_group,
    groups::change_group,
    groups::dissolve_group,
    live::set_live,
    live::end_live,
    groups::list_members,
    groups::add_members,
    groups::remove_member,
    groups::set_role,
    invites::list_invites,
    invites::revoke_invite,
    memberships::user_groups,
    memberships::user_conversations,
    shelves::set_shelf,
    moderation::list_bans,
    moderation::ban_user,
    moderation::unban_user,
    moderation::mute_member,
    moderation::unmute_member,
    settings::app_settings,
    privacy::list_policies,
    privacy::publish_policy,
    privacy::get_consent,
    privacy::give_consent,
    privacy::withdraw_consent,
    privacy::set_child,
    privacy::requests_due,
    privacy::list_requests,
    privacy::file_request,
    privacy::move_request,
    privacy::get_erasure,
    privacy::keep_user,
}

struct ApiKeys;

impl Modify for ApiKeys {
    fn modify(&self, document: &mut utoipa::openapi::OpenApi) {
        let scheme = HttpBuilder::new().scheme(HttpAuthScheme::Bearer).description(Some("An app's API key")).build();
        let components = document.components.get_or_insert_default();
        components.add_security_scheme("api_key", SecurityScheme::Http(scheme));
    }
}

/// Describes each kind of content as one object, unless it refers to another schema. An inlined variant would be an
/// `allOf`, of which generated clients make other types.
struct FlatContent;

impl Modify for FlatContent {
    fn modify(&self, document: &mut utoipa::openapi::OpenApi) {
        let schemas = &mut document.components.get_or_insert_default().schemas;
        let Some(RefOr::T(Schema::OneOf(content))) = schemas.get_mut("Content") else { return };
        for variant in &mut content.items {
            if let Some(object) = as_one_object(variant) {
                *variant = RefOr::T(Schema::Object(object));
            }
        }
    }
}

fn as_one_object(schema: &RefOr<Schema>) -> Option<Object> {
    match schema {
        RefOr::T(Schema::Object(object)) => Some(object.clone()),
        RefOr::T(Schema::AllOf(all)) => {
            let mut whole = Object::new();
            whole.title.clone_from(&all.title);
            for part in &all.items {
                let part = as_one_object(part)?;
                whole.properties.extend(part.properties);
                whole.required.extend(part.required);
            }
            Some(whole)
        }
        _ => None,
    }
}

/// The OpenAPI 3.1 document, generated from the types of the endpoints.
fn document() -> serde_json::Value {
    let mut document = serde_json::to_value(ApiDocument::openapi()).expect("a description serializes");
    named_variants::name_variants(&mut document);
    document
}

/// The parts of the document that a node needs. Generating it is slow, and every thread for clients needs them.
struct ApiDescription {
    json: web::Bytes,
    endpoints: Endpoints,
}

static DESCRIPTION: LazyLock<ApiDescription> = LazyLock::new(|| {
    let document = document();
    ApiDescription {
        json: serde_json::to_vec(&document).expect("a description serializes").into(),
        endpoints: Endpoints::new(&document),
    }
});

fn too_large(bytes: usize) -> ApiProblem {
    ApiProblem::new(ErrorCode::FrameTooLarge, format!("at most {bytes} bytes"))
}

/// The endpoints with their scopes and parameters, as their descriptions say.
pub(crate) fn described_endpoints() -> &'static Endpoints {
    &DESCRIPTION.endpoints
}

/// `GET /v1/archives/LINK`: downloads the archive of a user's data.
async fn get_archive(api: web::Data<Api>, request: HttpRequest, link: web::Path<String>) -> HttpResponse {
    // Guesses are limited like login attempts.
    if request.peer_addr().is_some_and(|from| api.services().rate_limits.login(from.ip(), false).is_err()) {
        return archive::refusal(ErrorCode::RateLimited);
    }
    archive::fetch(api.services().archives.clone(), &request, &link).await
}

/// `GET /v1/privacy/key`: the public key that verifies receipts and certificates. It needs no authentication.
async fn receipt_key(api: web::Data<Api>) -> web::Json<serde_json::Value> {
    web::Json(api.services().privacy.receipts().public_key())
}

/// Answers requests that nothing else serves.
async fn not_found(request: HttpRequest) -> Result<HttpResponse, ApiProblem> {
    Err(described_endpoints().explain_missing(request.method().as_str(), request.path()))
}

/// Adds the API to the client listener. Add it last: it answers all requests that nothing else serves.
pub(crate) fn routes(api: Arc<Api>) -> impl FnOnce(&mut web::ServiceConfig) {
    let problem = |problem: ApiProblem| actix_web::Error::from(problem);
    let invalid = move |message: String| problem(ApiProblem::new(ErrorCode::InvalidField, message));
    let json = move |bytes: usize| {
        web::JsonConfig::default().limit(bytes).error_handler(move |error, _| match error {
            JsonPayloadError::Overflow { .. } | JsonPayloadError::OverflowKnownLength { .. } => {
                problem(too_large(bytes))
            }
            error => invalid(error.to_string()),
        })
    };
    let path = web::PathConfig::default().error_handler(move |error, _| invalid(input::path_error(&error.to_string())));
    let query = web::QueryConfig::default().error_handler(move |error, _| invalid(error.to_string()));
    move |config| {
        let scope = web::scope(ROOT).app_data(json(limits::API_BODY_BYTES)).app_data(path).app_data(query);
        let scope = scope.app_data(web::PayloadConfig::new(limits::API_BODY_BYTES));
        let get_document =
            || async { HttpResponse::Ok().content_type("application/json").body(DESCRIPTION.json.clone()) };
        config
            .app_data(web::Data::from(api))
            .app_data(json(limits::LOGIN_BODY_BYTES))
            .app_data(web::PayloadConfig::new(limits::LOGIN_BODY_BYTES))
            .route(&format!("{}{{link}}", archive::PATH), node_base::net::http::get_or_head().to(get_archive))
            .route(account::KEEP, web::post().to(account::keep))
            .route("/v1/account/forgot-password", web::post().to(forgotten::ask))
            .route("/v1/account/reset-password", web::post().to(forgotten::reset))
            .route("/v1/account/invitation", web::post().to(sign_up::describe))
            .route("/v1/account/sign-up-code", web::post().to(sign_up::ask_code))
            .route("/v1/account/sign-up", web::post().to(sign_up::sign_up))
            .route(&format!("{}{{secret:.+}}", incoming::PATH), web::post().to(incoming::receive))
            .route("/v1/account/factor", web::post().to(first_factor::set_up))
            .route(
                &format!("{}{{commitment}}", erasure::service::PATH),
                node_base::net::http::get_or_head().to(account::certificate),
            )
            .route("/v1/privacy/key", node_base::net::http::get_or_head().to(receipt_key))
            .route("/v1/openapi.json", node_base::net::http::get_or_head().to(get_document))
            .configure(scim::routes)
            .service(serve(scope).default_service(web::to(not_found)).wrap(middleware::from_fn(call::admit)))
            .default_service(web::to(not_found));
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use chat::app::Scope;

    use super::*;

    #[test]
    fn generated_openapi_is_what_the_endpoints_say() {
        let path = crate::golden::page_path("../openapi.json");
        let described = document();
        // Values are compared, because extensions have no fixed order.
        let stored: Option<serde_json::Value> = serde_json::from_slice(&std::fs::read(&path).unwrap_or_default()).ok();
        if stored != Some(described) {
            let may_write = std::env::var_os("GOLDEN").is_some_and(|value| value == "write");
            assert!(may_write, "docs/openapi.json is outdated (`just generate` updates it)");
            std::fs::write(path, serde_json::to_string_pretty(&document()).unwrap() + "\n").unwrap();
        }
    }

    /// Counts the attributes in the sources, so that an endpoint that is missing in `endpoints!` is noticed.
    #[test]
    fn every_endpoint_that_is_written_is_described_and_served() {
        let dir = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src/clients/server_api");
        let files = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
        let files = files.filter(|path| path.is_file() && !path.ends_with("mod.rs"));
        let sources: Vec<String> = files.map(|path| std::fs::read_to_string(path).unwrap()).collect();
        let count = |pattern: &str| sources.iter().map(|source| source.matches(pattern).count()).sum::<usize>();
        let document = document();
        let paths = document["paths"].as_object().unwrap();
        let operations = paths.values().map(|path| path.as_object().unwrap().len()).sum::<usize>();
        let served: usize = ["#[get(", "#[post(", "#[put(", "#[patch(", "#[delete("].map(count).iter().sum();
        assert_eq!((served, count("#[utoipa::path(")), (operations, operations));
        assert_eq!(document["openapi"], "3.1.0");
        // Generated clients use these schema names.
        for name in ["Problem", "Stage", "Group", "Member", "CreatedGroup", "NewGroup"] {
            assert!(document["components"]["schemas"][name].is_object(), "{name}");
        }
    }

    #[test]
    fn any_key_may_ask_what_it_is_good_for_and_everything_else_takes_a_scope() {
        let endpoints = described_endpoints();
        let free = endpoints.named().filter(|(_, endpoint)| endpoint.scope.is_none()).map(|(name, _)| name);
        assert_eq!((free.collect::<Vec<_>>(), endpoints.named().count() > 30), (vec!["GET /v1/app".to_owned()], true));
        let password = endpoints.named().find(|(name, _)| name == "PUT /v1/users/{user}/password").unwrap();
        assert_eq!(password.1.scope, Some(Scope::UsersWrite));
        let used: BTreeSet<Scope> = endpoints.named().filter_map(|(_, endpoint)| endpoint.scope).collect();
        assert_eq!(used, BTreeSet::from(Scope::ALL));
    }

    #[test]
    fn every_response_but_a_confirmation_counts_as_a_read() {
        let confirming = described_endpoints().named().filter(|(_, endpoint)| endpoint.only_confirms);
        let names: BTreeSet<String> = confirming.map(|(name, _)| name).collect();
        assert!(names.contains("POST /v1/messages") && names.contains("PUT /v1/users/{user}/password"));
        assert!(names.iter().all(|name| !name.starts_with("GET") && !name.ends_with("/requests")), "{names:?}");
    }

    /// JSON Schema counts characters, and the server counts bytes.
    #[test]
    fn the_description_refuses_no_password_that_the_server_accepts() {
        let document = document();
        let fewest_characters = limits::PASSWORD_BYTES_MIN.div_ceil('😀'.len_utf8());
        for name in ["NewPassword", "ImportedUser"] {
            let password = &document["components"]["schemas"][name]["properties"]["password"];
            assert_eq!(password["minLength"], fewest_characters, "{name}");
            assert_eq!(password["maxLength"], limits::PASSWORD_BYTES_MAX, "{name}");
            assert!(password["description"].as_str().unwrap().contains("bytes"), "{name}");
        }
    }

    #[test]
    fn a_done_event_has_its_place() {
        let done = |seq| serde_json::to_value(Done::from(ActionDone { seq, duplicate: false })).unwrap();
        assert_eq!(done(7), serde_json::json!({ "seq": 7, "duplicate": false }));
        assert_eq!(done(0), serde_json::json!({ "duplicate": false }));
    }
}
