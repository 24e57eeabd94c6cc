//! Records requests to the admin listener in the security log: the caller, the address, the action and its result. An
//! action is recorded durably before it is done, and refused if that fails. Its result is recorded afterwards.
//!
//! **Invariant:** a response that has the id of a user is recorded as a read, also if its row names no read.
//! [`unlisted_read`] has the exceptions.

use std::net::{IpAddr, Ipv4Addr};
use std::time::Instant;

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::Method;
use actix_web::http::header::USER_AGENT;
use actix_web::middleware::Next;
use actix_web::{Error, HttpMessage, HttpRequest, web};
use chat::errors::ErrorCode;
use chat::group::GroupChange;
use chat::ids::{AppId, UserId};
use chat::limits;
use chat::wire::FactorChange;
use futures_util::future::try_join_all;
use node_auth::Identity;
use node_base::apps::secret::without_api_secrets;
use node_base::net::http::{replayed, user_in_path};
use node_base::net::outbound;
use node_base::operator_error::OperatorRefusal;
use node_control::endpoints::{Audit, Endpoint, EndpointName as Name};
use security::backend_reads::by_record;
use security::record::{Administration, AdministrationResult, bounded};
use security::{NotRecorded, fingerprint};
use serde::Deserialize;
use serde_json::Value;
use uuid::Uuid;

use super::changes::AdminChange;
use super::node_parts::NodeParts;
use super::server::{AdminShared, refusal_response};
use super::staff::AdminCaller;
use crate::people::privacy::differences::result_records;
use crate::people::privacy::readers::{AffectedUser, PeopleRead, describe_people, is_only_change};
use crate::people::privacy::subject::people_in;

/// The error code of a refusal, attached to the response.
#[derive(Debug, Clone, Copy)]
pub(super) struct RefusalCode(pub(super) ErrorCode);

/// An action. Its name stays the same from release to release.
#[derive(Debug, Clone, PartialEq, Eq)]
struct AuditedAction {
    verb: String,
    subject: String,
}

/// The body of a request that changes something. It is read only once.
#[derive(Debug, Clone)]
pub(super) struct ReadBody(pub(super) Value);

/// The row of a request, found by the decoded path that the router sees.
pub(super) fn endpoint_of(request: &ServiceRequest) -> Option<&'static Endpoint> {
    let method = if request.method() == Method::HEAD { "GET" } else { request.method().as_str() };
    Endpoint::find(method, request.match_info().as_str())
}

/// The action that a row names for a request.
fn action(endpoint: &Endpoint, path: &str, body: &Value) -> Option<AuditedAction> {
    let (verb, subject) = endpoint.audit.record()?;
    let words = subject.split_whitespace().filter_map(|word| match (word.strip_prefix('.'), word.split_once('=')) {
        (Some(name), _) => Some(format!("{name}={}", field(body, name)?)),
        (None, Some((name, parameter))) => Some(format!("{name}={}", endpoint.parameter(parameter, path)?)),
        (None, None) => Some(word.to_owned()),
    });
    Some(AuditedAction { verb: verb.to_owned(), subject: words.collect::<Vec<_>>().join(" ") })
}

/// The change that a request makes. One without a row is named by its method and its path.
fn change_action(request: &ServiceRequest, body: &Value) -> AuditedAction {
    let path = request.path();
    endpoint_of(request).and_then(|endpoint| action(endpoint, path, body)).unwrap_or_else(|| AuditedAction {
        verb: format!("{} {}", request.method(), path.strip_prefix("/v1/").unwrap_or(path)),
        subject: String::new(),
    })
}

/// What a record shows of a field of a request's body.
fn field(body: &Value, name: &str) -> Option<String> {
    let text = || body.get(name).map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned));
    match name {
        // The address of a server that nodes will call. Its path may be a secret.
        "url" | "server" | "token_uri" | "issuer" => Some(origin(&text()?)),
        "urls" => Some(body[name].as_array()?.iter().map(server_of).collect::<Vec<_>>().join(",")),
        // A list of users has their passwords, and a change of factors their secrets.
        "users" => Some(body[name].as_array().map_or(0, Vec::len).to_string()),
        "change" => match GroupChange::deserialize(&body[name]) {
            // These decide who can read a group. Other changes may hold texts.
            Ok(GroupChange::Join(_) | GroupChange::History(_)) => text(),
            Ok(_) => body[name].as_object()?.keys().next().cloned(),
            Err(_) => Some(FactorChange::deserialize(&body[name]).ok()?.name().to_owned()),
        },
        _ => text(),
    }
}

/// The address of an LDAP server. A wrong one may contain a password.
fn server_of(url: &Value) -> &str {
    url.as_str().filter(|url| crate::ldap::is_server_address(url)).unwrap_or("invalid")
}

/// The scheme, host and port of an address, read by the parser that calls use.
fn origin(url: &str) -> String {
    outbound::parse(url).map_or_else(|_| "invalid".to_owned(), |url| url.origin().ascii_serialization())
}

/// Records that data is read, before it is shown.
pub(super) async fn record_read(
    request: &HttpRequest,
    shared: &AdminShared,
    verb: &str,
    subject: &str,
) -> Result<(), OperatorRefusal> {
    record_data_read(request, shared, (verb, subject), &[]).await
}

/// Records what an upload decides, before it is done. The upload's own records have the result, but not its body.
pub(super) async fn record_upload_decision(
    request: &HttpRequest,
    shared: &AdminShared,
    verb: &str,
    subject: String,
) -> Result<(), OperatorRefusal> {
    let people = people_in(&subject);
    let act = AuditedAction { verb: verb.to_owned(), subject };
    shared.security.data_read(administration(request, &act, &Value::Null), &people).await.map_err(not_recorded)
}

/// Records that data of these users is read, before it is shown.
pub(super) async fn record_data_read(
    request: &HttpRequest,
    shared: &AdminShared,
    (verb, subject): (&str, &str),
    people: &[(AppId, UserId)],
) -> Result<(), OperatorRefusal> {
    let act = AuditedAction { verb: verb.to_owned(), subject: subject.to_owned() };
    let opened = Administration { result: AdministrationResult::Done, ..administration(request, &act, &Value::Null) };
    write_read(shared, &opened, people).await
}

/// Writes the record of a read, and further ones if there are more users than one record names.
async fn write_read(
    shared: &AdminShared,
    read: &Administration,
    people: &[(AppId, UserId)],
) -> Result<(), OperatorRefusal> {
    for people in by_record(people) {
        shared.security.data_read(read.clone(), people).await.map_err(not_recorded)?;
    }
    Ok(())
}

/// Returns the user whose data a request reads.
fn user_read_by(endpoint: &Endpoint, request: &HttpRequest) -> Option<(AppId, UserId)> {
    if matches!(endpoint.audit, Audit::ReadOfStaff(..)) {
        return None;
    }
    let app = endpoint.parameter("{app}", request.match_info().as_str())?;
    Some((AppId::new(app).ok()?, user_in_path(request)?))
}

/// The app that a request names in its path, its query or its body.
fn app_of_request(request: &ServiceRequest, endpoint: &Endpoint) -> Option<AppId> {
    let in_query = || {
        let query = web::Query::<Vec<(String, String)>>::from_query(request.query_string()).ok()?;
        query.into_inner().into_iter().find(|(name, _)| name == "app").map(|(_, app)| app)
    };
    let in_body = || request.extensions().get::<ReadBody>().and_then(|body| field(&body.0, "app"));
    let in_path = endpoint.parameter("{app}", request.match_info().as_str()).map(str::to_owned);
    AppId::new(in_path.or_else(in_query).or_else(in_body)?).ok()
}

/// The read that is recorded if a response shows users although its row names no read.
fn unlisted_read(endpoint: &Endpoint) -> Option<AuditedAction> {
    let verb = match endpoint.name {
        // These responses only confirm a change.
        Name::set_profile
        | Name::set_mail_address
        | Name::set_password
        | Name::reset_password
        | Name::deactivate_user
        | Name::activate_user
        | Name::revoke_logins
        | Name::allow_device
        | Name::reset_user_factors
        | Name::remove_member
        | Name::set_role
        | Name::approve_review => return None,
        // Their handlers record the copy with its purpose.
        Name::copy_disclosure | Name::copy_export => return None,
        // The log would keep a trace of erased users.
        Name::erased_users | Name::destroy_keys => return None,
        // Users are not told about reads with this name: an authority may have asked.
        _ if endpoint.path.starts_with("/v1/disclosures") => "disclosure.read",
        _ => "response.read",
    };
    Some(AuditedAction { verb: verb.to_owned(), subject: format!("request={:?}", endpoint.name) })
}

/// Runs the handler, and notes the users whose data it shows.
async fn call_watched(
    request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
    endpoint: Option<&Endpoint>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let people = PeopleRead::default();
    request.extensions_mut().insert(people.clone());
    let app = endpoint.and_then(|endpoint| app_of_request(&request, endpoint));
    let response = people.watch(app, async { next.call(request).await }).await?;
    Ok(response.map_into_boxed_body())
}

/// Records a read with its result, and with the users whose data the response shows. Called before the response leaves.
async fn record_shown(
    response: &ServiceResponse,
    shared: &AdminShared,
    endpoint: &Endpoint,
) -> Result<(), OperatorRefusal> {
    let request = response.request();
    let is_listed = match endpoint.audit {
        Audit::Read(..) | Audit::ReadOfStaff(..) | Audit::ReadIfPersonal(_) => true,
        Audit::None | Audit::Change(..) | Audit::Upload(..) => false,
        Audit::ByHandler(_) => return Ok(()),
    };
    let read = if is_listed { action(endpoint, request.path(), &Value::Null) } else { unlisted_read(endpoint) };
    let Some(AuditedAction { verb, mut subject }) = read else { return Ok(()) };
    let result = result_of(response);
    let shown = request.extensions().get::<PeopleRead>().cloned().unwrap_or_default();
    if let Some((app, user)) = user_read_by(endpoint, request) {
        shown.add(&app, &user);
        if is_listed && result == AdministrationResult::Done {
            report_read(request, &Identity { app, user });
        }
    }
    let people = if result == AdministrationResult::Done { shown.take() } else { Vec::new() };
    if shown.without_app() > 0 {
        subject = format!("{subject} without_app={}", shown.without_app());
    } else if people.is_empty() && !matches!(endpoint.audit, Audit::Read(..) | Audit::ReadOfStaff(..)) {
        return Ok(());
    }
    // A user in the subject needs no second name. Only rows that name a read put names into the text.
    let subject = match people.is_empty() || subject.contains("user=") {
        true => subject,
        false if !is_listed => format!("{subject} people={}", people.len()),
        false => format!("{subject} {}", describe_people(&people)).trim().to_owned(),
    };
    let act = AuditedAction { verb, subject };
    let read = Administration { result, ..administration(request, &act, &Value::Null) };
    // Pages that refresh by themselves show the same again.
    let write = write_read(shared, &read, &people);
    shared.opened_records.record_once((&read, &people), Instant::now(), write).await
}

/// Tells detection that staff has opened one user's data. A list shows many users at once, and counts by its rows.
fn report_read(request: &HttpRequest, of: &Identity) {
    let node = request.app_data::<web::Data<NodeParts>>();
    if let Some((node, caller)) = node.zip(request.extensions().get::<AdminCaller>()) {
        node.access.detector().observe_staff(caller.name(), of, false);
    }
}

/// Records changes before and after they are done, and reads of personal data. Requests without a valid token are
/// refused before this.
pub(crate) async fn record_requests(
    mut request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let shared = request.app_data::<web::Data<AdminShared>>().cloned();
    let endpoint = endpoint_of(&request);
    if matches!(*request.method(), Method::GET | Method::HEAD) {
        let response = call_watched(request, next, endpoint).await?;
        if let Some((endpoint, shared)) = endpoint.zip(shared)
            && let Err(refused) = record_shown(&response, &shared, endpoint).await
        {
            return Ok(response.into_response(refusal_response(&refused)));
        }
        return Ok(response);
    }
    let is_upload = endpoint.is_some_and(|endpoint| matches!(endpoint.audit, Audit::Upload(..)));
    let body = if is_upload { web::Bytes::new() } else { request.extract::<web::Bytes>().await? };
    let form = serde_json::from_slice(&body).unwrap_or(Value::Null);
    let Some(shared) = shared else {
        let answer = refusal_response(&OperatorRefusal::new(ErrorCode::Internal, "cannot record the request"));
        return Ok(request.into_response(answer));
    };
    let act = change_action(&request, &form);
    let record = administration(request.request(), &act, &form);
    request.extensions_mut().insert(ReadBody(form.clone()));
    let mut people = changed_people(&act);
    let change = match endpoint {
        Some(row) => {
            Box::pin(AdminChange::begin(request.request(), row, app_of_request(&request, row), &form, &people)).await
        }
        None => None,
    };
    people.extend(change.iter().flat_map(|change| change.people.clone()));
    if let Err(error) = shared.security.data_read(record.clone(), &people).await {
        return Ok(request.into_response(refusal_response(&not_recorded(error))));
    }
    if !is_upload {
        request.set_payload(replayed(body));
    }
    let response = call_watched(request, next, endpoint).await?;
    let result = result_of(&response);
    let differences = match change {
        Some(change) => Box::pin(change.finish(response.request(), result == AdministrationResult::Done)).await,
        None => Vec::new(),
    };
    people.extend(response.request().extensions_mut().remove().map(|AffectedUser(app, user)| (app, user)));
    let records = result_records(&record, &people, &result, &differences);
    // The action is done, and recorded as requested. An error response would only hide that.
    if let Err(error) =
        try_join_all(records.iter().map(|(it, people)| shared.security.data_read(it.clone(), people))).await
    {
        tracing::error!(event = "act_result_not_recorded", verb = act.verb, %error, "cannot record the result of an action");
    }
    if let Some(endpoint) = endpoint
        && record_shown(&response, &shared, endpoint).await.is_err()
    {
        let message = "the request was handled, but its response has personal data and cannot be recorded";
        return Ok(response.into_response(refusal_response(&OperatorRefusal::new(ErrorCode::OutcomeUnknown, message))));
    }
    Ok(response)
}

/// The users by whom a search finds a change.
fn changed_people(act: &AuditedAction) -> Vec<(AppId, UserId)> {
    if !is_only_change(&act.verb) {
        return Vec::new();
    }
    // Ids in a path are percent-encoded, but `+` and `&` are themselves.
    let query = format!("subject={}", act.subject.replace('+', "%2B").replace('&', "%26"));
    form_urlencoded::parse(query.as_bytes()).flat_map(|(_, subject)| people_in(&subject)).collect()
}

fn result_of(response: &ServiceResponse) -> AdministrationResult {
    let refusal_code = response.response().extensions().get::<RefusalCode>().map(|told| told.0);
    match refusal_code {
        None if response.status().is_success() => AdministrationResult::Done,
        None => AdministrationResult::Refused { code: response.status().as_u16(), name: "http".to_owned() },
        Some(code) => AdministrationResult::Refused { code: code.number(), name: code.name().to_owned() },
    }
}

fn administration(request: &HttpRequest, act: &AuditedAction, form: &Value) -> Administration {
    let by = match form.get("secret").and_then(Value::as_str) {
        Some(secret) if act.verb == "node.join" => format!("join token {}", fingerprint(secret)),
        _ => request.extensions().get::<AdminCaller>().map_or_else(String::new, |caller| caller.by().to_owned()),
    };
    let agent = request.headers().get(USER_AGENT).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let peer = request.peer_addr();
    Administration {
        act: Uuid::now_v7(),
        by,
        ip: peer.map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |from| from.ip()),
        port: peer.map_or(0, |from| from.port()),
        user_agent: bounded(agent, limits::USER_AGENT_BYTES),
        verb: bounded(&act.verb, limits::NAME_BYTES),
        // Staff may paste a leaked key where its id belongs.
        subject: bounded(&without_api_secrets(&act.subject), limits::ACT_SUBJECT_BYTES),
        result: AdministrationResult::Asked,
    }
}

fn not_recorded(error: NotRecorded) -> OperatorRefusal {
    let code = match error {
        NotRecorded::Overloaded => ErrorCode::Overloaded,
        NotRecorded::Failed => ErrorCode::Unavailable,
    };
    OperatorRefusal::new(code, format!("{error}: actions must be recorded before they are done"))
}

#[cfg(test)]
mod tests {
    use actix_web::test::TestRequest;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_path_says_whose_data_it_has() {
        let user = |path: &str, user: &'static str| {
            let request = TestRequest::with_uri(path).param("user", user).to_http_request();
            user_read_by(Endpoint::find("GET", path)?, &request).map(|(app, user)| format!("{app}/{user}"))
        };
        assert_eq!(user("/v1/apps/main/users/al%2Bice/devices", "al%2Bice").as_deref(), Some("main/al+ice"));
        assert_eq!(user("/v1/privacy/erasures/main/eve", "eve").as_deref(), Some("main/eve"));
        assert_eq!(user("/v1/apps/main/users/%C3%28", "%C3%28"), None);
        assert_eq!(user("/v1/privacy/readers/main/eve", "eve"), None, "only what staff did is shown");
    }

    #[test]
    fn a_row_that_names_no_read_gets_one() {
        let verb = |name: Name| unlisted_read(name.endpoint()).map(|read| read.verb);
        assert_eq!(verb(Name::webhook_deliveries).as_deref(), Some("response.read"));
        assert_eq!(verb(Name::ask_disclosure).as_deref(), Some("disclosure.read"), "the user is not told");
        assert_eq!(verb(Name::erased_users), None);
    }

    #[test]
    fn a_record_names_the_server_that_will_be_called_without_its_path() {
        let subject = |method: Method, path: &str, url: &str| {
            let request = TestRequest::with_uri(&format!("/v1/apps/shop/{path}")).method(method).to_srv_request();
            change_action(&request, &json!({ "url": url })).subject
        };
        let url = "https://Hooks.example:8443/s3cret?key=s3cret";
        assert_eq!(subject(Method::PUT, "filters/check", url), "app=shop id=check url=https://hooks.example:8443");
        assert_eq!(subject(Method::POST, "webhooks", url), "app=shop url=https://hooks.example:8443");
        assert_eq!(subject(Method::PUT, "push", url), "app=shop url=https://hooks.example:8443");
        assert_eq!(subject(Method::PUT, "push", "https://a.example\\@b.example"), "app=shop url=https://a.example");
        assert_eq!(subject(Method::PUT, "push", "https://ann:s3cret@a.example"), "app=shop url=invalid");
    }

    #[test]
    fn what_changes_something_has_a_name_and_shows_no_secret() {
        let described = |method: Method, path: &str, body: Value| {
            let request = TestRequest::with_uri(path).method(method).to_srv_request();
            let AuditedAction { verb, subject } = change_action(&request, &body);
            format!("{verb}|{subject}")
        };
        let user = json!({ "app": "main", "user": "alice", "password": "longenough" });
        assert_eq!(described(Method::POST, "/v1/users", user), "user.add|app=main user=alice");
        let key = json!({ "name": "orders", "scopes": ["users:read"], "secret": "s" });
        assert_eq!(
            described(Method::POST, "/v1/apps/shop/api-keys", key),
            r#"app.api_key.make|app=shop name=orders scopes=["users:read"]"#
        );
        let thaw = described(Method::DELETE, "/v1/apps/shop/freeze", Value::Null);
        assert_eq!(thaw, "app.thaw|app=shop");
        let join = json!({ "secret": "s3", "request": "PEM", "facts": { "peer": "h:1" }, "version": "1", "level": 2 });
        let wanted = r#"node.join|facts={"peer":"h:1"} version=1 level=2"#;
        assert_eq!(described(Method::POST, "/v1/join", join), wanted);
        let place = json!({ "shard": 3, "voters": [1, 2] });
        assert_eq!(described(Method::POST, "/v1/place", place), "shard.place|shard=3 voters=[1,2]");
        assert_eq!(described(Method::DELETE, "/v1/nodes/3", Value::Null), "node.remove|node=3");
        let lost = described(Method::DELETE, "/v1/nodes/3", json!({ "accept_loss": true }));
        assert_eq!(lost, "node.remove|node=3 accept_loss=true");
        assert_eq!(described(Method::DELETE, "/v1/drain", Value::Null), "node.resume|");
        let users = described(Method::POST, "/v1/apps/shop/users/import", json!({ "users": [{ "password": "s3" }] }));
        assert_eq!(users, "user.import|app=shop users=1");
        // The router decodes a path, so an encoded letter must not hide a request from the log.
        assert_eq!(described(Method::GET, "/v1/apps/shop/%75sers/eve", Value::Null), "user.read|app=shop user=eve");
        // A change without a row is recorded too.
        assert_eq!(described(Method::PATCH, "/v1/new/thing", Value::Null), "PATCH new/thing|");
        assert_eq!(action(Endpoint::find("GET", "/v1/status").unwrap(), "/v1/status", &Value::Null), None);
    }
}
