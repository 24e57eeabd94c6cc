//! Records requests to the admin listener in the security log: the caller, the address, the action and its result. An
//! action is recorded durably before it is done, and refused if that fails. Its result is recorded afterwards.

use std::net::{IpAddr, Ipv4Addr};
use std::time::Instant;

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::Method;
use actix_web::http::header::USER_AGENT;
use actix_web::middleware::Next;
use actix_web::{Error, HttpMessage, HttpRequest, web};
use chat::errors::ErrorCode;
use chat::ids::{AppId, UserId};
use chat::limits;
use chat::wire::FactorChange;
use node_base::net::http::{replayed, user_in_path};
use node_base::net::outbound;
use node_base::operator_error::OperatorRefusal;
use security::record::{Administration, AdministrationResult, bounded};
use security::{NotRecorded, fingerprint};
use serde::Deserialize;
use serde_json::Value;
use uuid::Uuid;

use super::imports;
use super::server::{AdminShared, refusal_response};
use super::staff::AdminCaller;
use super::staff::routes::ReadBody;
use crate::people::privacy::readers::{PeopleRead, by_record, describe_people};

/// The error code of a refusal, attached to the response.
#[derive(Debug, Clone, Copy)]
pub(super) struct RefusalCode(pub(super) ErrorCode);

/// An action. Its name stays the same from release to release.
#[derive(Debug, Clone, PartialEq, Eq)]
struct AuditedAction {
    verb: String,
    subject: String,
}

/// The personal data that a request reads.
fn read_action(path: &str) -> Option<AuditedAction> {
    let path = path.strip_prefix("/v1/").unwrap_or(path);
    let (verb, subject) = match path.split('/').collect::<Vec<_>>()[..] {
        ["security", "log" | "records"] => (READS_LOG, String::new()),
        ["incidents"] => (LISTS_INCIDENTS, String::new()),
        ["incidents", id] | ["incidents", id, "drafts", _] => ("incident.read", format!("incident={id}")),
        ["apps", app, "users"] => ("user.list", format!("app={app}")),
        ["apps", app, "users", user] | ["apps", app, "users", user, _] => {
            ("user.read", format!("app={app} user={user}"))
        }
        ["apps", app, "groups"] => ("group.list", format!("app={app}")),
        ["apps", app, "groups", group, ..] => ("group.read", format!("app={app} group={group}")),
        ["apps", app, "reviews"] => ("review.read", format!("app={app}")),
        ["incidents", id, "evidence"] => ("incident.export", format!("incident={id}")),
        ["evidence"] => ("evidence.export", String::new()),
        ["disclosures"] => ("disclosure.read", String::new()),
        ["containments"] => ("security.read_blocks", String::new()),
        ["privacy", "requests"] => ("request.read", String::new()),
        ["privacy", "requests", app, user] | ["privacy", "requests", app, user, _, "person"] => {
            ("request.read", format!("app={app} user={user}"))
        }
        // Asking who read a user's data is a read too, but only of what staff did.
        ["privacy", "readers", app, user] => ("readers.read", format!("app={app} user={user}")),
        ["privacy", "erasures", app, user] => ("erasure.read", format!("app={app} user={user}")),
        _ => return None,
    };
    Some(AuditedAction { verb: verb.to_owned(), subject })
}

/// The console lists incidents all the time. This action is only recorded if the list names users.
const LISTS_INCIDENTS: &str = "incident.list";

/// This action is recorded later, when the number of affected users is known.
const READS_LOG: &str = "log.read";

/// The change that a request makes. `None` for requests that only read. Requests without a name here get one from their
/// method and path.
fn change_action(method: &Method, path: &str, body: &Value) -> Option<AuditedAction> {
    if matches!(*method, Method::GET | Method::HEAD) {
        return None;
    }
    if let Some((verb, subject)) = imports::action(path) {
        return Some(AuditedAction { verb, subject });
    }
    let path = path.strip_prefix("/v1/").unwrap_or(path);
    let parts: Vec<&str> = path.split('/').collect();
    let fields_of = |fields: &[&str]| subject(body, fields);
    let (verb, subject) = match (method.as_str(), parts.as_slice()) {
        ("POST", ["join-tokens"]) => ("join_token.make", fields_of(&["uses", "lifetime_ms"])),
        ("DELETE", ["join-tokens"]) => ("join_token.withdraw", String::new()),
        ("POST", ["join"]) => ("node.join", fields_of(&["facts", "version", "level"])),
        ("DELETE", ["nodes", node]) => {
            ("node.remove", format!("node={node} {}", fields_of(&["accept_loss"])).trim_end().to_owned())
        }
        ("POST", ["drain"]) => ("node.drain", fields_of(&["spread_ms"])),
        ("DELETE", ["drain"]) => ("node.resume", String::new()),
        ("POST", ["place"]) => ("shard.place", fields_of(&["shard", "voters"])),
        ("POST", ["rebalance"]) => ("shard.rebalance", fields_of(&["replicas"])),
        ("PUT", ["retention", "ids"]) => ("retention.ids", fields_of(&["app", "window_ms"])),
        ("PUT", ["retention"]) => ("retention.set", fields_of(&["app", "conversation", "policy"])),
        ("POST", ["backup", backup, shard]) => ("backup.copy", format!("backup={backup} shard={shard}")),
        ("POST", ["backups"]) => ("backup.done", fields_of(&["parts"])),
        ("PUT", ["level"]) => ("level.raise", fields_of(&["level"])),
        ("POST", ["scrub"]) => ("node.scrub", String::new()),
        ("POST", ["outbound", "test"]) => ("node.try_outbound", String::new()),
        ("POST", ["clock", "confirm"]) => ("node.confirm_time", String::new()),
        ("POST", ["verify", shard]) => ("shard.verify", format!("shard={shard}")),
        ("POST", ["staff"]) => ("staff.add", fields_of(&["name", "roles", "of_app", "lifetime_ms"])),
        ("DELETE", ["staff", name]) => ("staff.revoke", format!("name={name}")),
        ("POST" | "PUT", ["incidents", rest @ ..]) => return incident_action(method.as_str(), rest, &fields_of),
        ("POST", ["keys", "rotate"]) => ("keys.rotate", String::new()),
        ("POST", ["keys", "destroy"]) => ("keys.destroy", fields_of(&["app", "user"])),
        ("POST", ["security", "mutes"]) => ("security.mute", fields_of(&["rule", "for_ms"])),
        ("POST", ["security", "mutes", "end"]) => ("security.unmute", fields_of(&["rule"])),
        ("POST", ["security", "trials"]) => ("security.trial", fields_of(&["rule", "trial"])),
        ("POST", ["security", "trials", "end"]) => ("security.end_trial", fields_of(&["rule"])),
        ("POST", ["containments"]) => ("security.block", fields_of(&["what", "for_ms", "reason"])),
        ("POST", ["containments", "release"]) => ("security.unblock", fields_of(&["what"])),
        ("POST", ["apps"]) => ("app.create", fields_of(&["app", "name"])),
        ("PATCH", ["apps", app]) => ("app.set", format!("app={app} {}", fields_of(&["changes"]))),
        ("POST", ["apps", app, "keys"]) => ("app.key.add", format!("app={app} {}", fields_of(&["id"]))),
        ("DELETE", ["apps", app, "keys", id]) => ("app.key.remove", format!("app={app} id={id}")),
        ("POST", ["apps", app, "clients"]) => ("app.client.add", format!("app={app} {}", fields_of(&["client"]))),
        ("DELETE", ["apps", app, "clients"]) => ("app.client.remove", format!("app={app} {}", fields_of(&["client"]))),
        ("POST", ["apps", app, "api-keys"]) => {
            ("app.api_key.make", format!("app={app} {}", fields_of(&["name", "reads_all", "scopes", "lifetime_ms"])))
        }
        ("DELETE", ["apps", app, "api-keys", id]) => ("app.api_key.revoke", format!("app={app} id={id}")),
        ("POST", ["apps", app, "scim-keys"]) => {
            let fields = fields_of(&["name", "directory", "take_over", "staff", "lifetime_ms"]);
            ("app.scim_key.make", format!("app={app} {fields}"))
        }
        ("PUT", ["staff", name, "person"]) => ("staff.link", format!("name={name} {}", fields_of(&["of_app", "user"]))),
        ("POST", ["apps", app, "freeze"]) => ("app.freeze", format!("app={app}")),
        ("DELETE", ["apps", app, "freeze"]) => ("app.thaw", format!("app={app}")),
        ("POST", ["apps", app, "users", verb @ ("import" | "compare")]) => {
            let users = body.get("users").and_then(Value::as_array).map_or(0, Vec::len);
            return Some(AuditedAction { verb: format!("user.{verb}"), subject: format!("app={app} users={users}") });
        }
        ("POST" | "PUT", ["apps", app, "users", user, verb]) => {
            return Some(AuditedAction { verb: format!("user.{verb}"), subject: format!("app={app} user={user}") });
        }
        ("POST", ["apps", app, "users", user, "password", "reset"]) => {
            ("user.password.reset", format!("app={app} user={user}"))
        }
        ("DELETE", ["apps", app, "groups", group]) => ("group.dissolve", format!("app={app} group={group}")),
        ("PUT", ["apps", app, "groups", group, "members", user, "role"]) => {
            ("group.role", format!("app={app} group={group} user={user} {}", fields_of(&["role"])))
        }
        ("POST", ["apps", app, "reviews", _, "approve"]) => ("review.approve", format!("app={app}")),
        ("DELETE", ["apps", app, "reviews", _]) => ("review.end", format!("app={app}")),
        (method, ["apps", _, "providers", _] | ["staff-providers", _]) => provider_action(method, &parts, &fields_of),
        (method, ["apps", app, what @ ("filters" | "push" | "webhooks"), rest @ ..]) => {
            return integration_action(what, method, app, rest, &fields_of);
        }
        (method, parts) => {
            let known = privacy_action(method, parts, &fields_of).or_else(|| factor_action(method, parts, body));
            let ldap = super::ldap::action(method, parts, &fields_of);
            let known = known.or(ldap.map(|(verb, subject)| AuditedAction { verb: verb.to_owned(), subject }));
            return Some(
                known.unwrap_or_else(|| AuditedAction { verb: format!("{method} {path}"), subject: String::new() }),
            );
        }
    };
    Some(AuditedAction { verb: verb.to_owned(), subject })
}

/// The same for second factors.
fn factor_action(method: &str, parts: &[&str], body: &Value) -> Option<AuditedAction> {
    let (verb, subject) = match (method, parts) {
        ("POST", ["me", "login"]) => ("staff.login", String::new()),
        ("POST", ["me", "factors", "setup"]) => ("staff.factor.prepare", subject(body, &["kind"])),
        ("POST", ["me", "factors"]) => {
            // Only the kind of the change, because its fields are secrets.
            let change = FactorChange::deserialize(&body["change"]);
            ("staff.factor.change", change.map(|change| format!("change={}", change.name())).unwrap_or_default())
        }
        ("DELETE", ["staff", name, "factors"]) => ("staff.factor.reset", format!("name={name}")),
        ("PUT", ["security", "factors"]) => ("staff.factor.require", subject(body, &["roles"])),
        ("DELETE", ["apps", app, "users", user, "factors"]) => ("user.factor.reset", format!("app={app} user={user}")),
        _ => return None,
    };
    Some(AuditedAction { verb: verb.to_owned(), subject })
}

/// The name and the subject for providers of apps and of the staff.
fn provider_action(method: &str, parts: &[&str], fields_of: &dyn Fn(&[&str]) -> String) -> (&'static str, String) {
    let named = match parts {
        ["apps", app, _, id] => format!("app={app} id={id}"),
        _ => format!("staff id={}", parts.last().copied().unwrap_or_default()),
    };
    match method {
        "DELETE" => ("provider.remove", named),
        _ => ("provider.set", format!("{named} {}", fields_of(&["issuer", "client_id", "take_over", "roles"]))),
    }
}

/// The same for incidents.
fn incident_action(method: &str, rest: &[&str], fields_of: &dyn Fn(&[&str]) -> String) -> Option<AuditedAction> {
    let (verb, subject) = match (method, rest) {
        ("POST", []) => ("declare", fields_of(&["category", "level", "subjects", "drill"])),
        ("POST", ["vulnerabilities"]) => ("vulnerability", fields_of(&["advisory", "score", "exploited"])),
        ("POST", ["drill"]) => ("drill", fields_of(&["drill", "playbook", "part", "parts"])),
        ("PUT", [id, "drafts", name]) => ("edit_draft", format!("incident={id} draft={name}")),
        ("POST", [id, "notices"]) => ("tell", format!("incident={id} {}", fields_of(&["action", "app", "targets"]))),
        ("POST", [id, "answer"]) => ("answer", format!("incident={id} {}", fields_of(&["run", "step", "approve"]))),
        ("POST", [id, verb]) => {
            let about = fields_of(&["to", "internal", "statutory", "subjects", "into", "duty", "approve"]);
            (*verb, format!("incident={id} {about}"))
        }
        _ => return Some(AuditedAction { verb: format!("{method} incidents"), subject: String::new() }),
    };
    Some(AuditedAction { verb: format!("incident.{verb}"), subject })
}

/// The same for the integrations of an app.
fn integration_action(
    what: &str,
    method: &str,
    app: &str,
    rest: &[&str],
    fields_of: &dyn Fn(&[&str]) -> String,
) -> Option<AuditedAction> {
    match what {
        "filters" => filter_action(method, app, rest, fields_of),
        "push" => push_action(method, app, rest, fields_of),
        _ => webhook_action(method, app, rest, fields_of),
    }
}

/// The same for an app's filters.
fn filter_action(
    method: &str,
    app: &str,
    rest: &[&str],
    fields_of: &dyn Fn(&[&str]) -> String,
) -> Option<AuditedAction> {
    let (verb, subject) = match (method, rest) {
        ("PUT", [id]) => ("filter.set", format!("app={app} id={id} {}", fields_of(&["kind", "action", "url"]))),
        ("POST", [id, "on"]) => ("filter.on", format!("app={app} id={id}")),
        ("POST", []) => ("filter.test", format!("app={app}")),
        ("DELETE", [id]) => ("filter.remove", format!("app={app} id={id}")),
        _ => return Some(AuditedAction { verb: format!("{method} apps/{app}/filters"), subject: String::new() }),
    };
    Some(AuditedAction { verb: verb.to_owned(), subject })
}

/// The same for push notifications of an app.
fn push_action(method: &str, app: &str, rest: &[&str], fields_of: &dyn Fn(&[&str]) -> String) -> Option<AuditedAction> {
    let (verb, subject) = match (method, rest) {
        ("PUT", []) => ("push.set", fields_of(&["carrier", "url", "server", "token_uri"])),
        ("POST", ["on"]) => ("push.on", String::new()),
        ("POST", ["texts"]) => ("push.texts", fields_of(&["on"])),
        ("POST", ["mail"]) => ("push.mail", fields_of(&["mail"])),
        ("POST", ["test", user]) => ("push.test", format!("user={user}")),
        ("DELETE", [carrier]) => ("push.remove", format!("carrier={carrier}")),
        _ => return Some(AuditedAction { verb: format!("{method} apps/{app}/push"), subject: String::new() }),
    };
    Some(AuditedAction { verb: verb.to_owned(), subject: format!("app={app} {subject}") })
}

/// The same for an app's webhooks.
fn webhook_action(
    method: &str,
    app: &str,
    rest: &[&str],
    fields_of: &dyn Fn(&[&str]) -> String,
) -> Option<AuditedAction> {
    let (verb, subject) = match (method, rest) {
        ("POST", []) => {
            ("webhook.add", format!("app={app} {}", fields_of(&["id", "url", "texts", "own_messages", "events"])))
        }
        ("DELETE", [id]) => ("webhook.remove", format!("app={app} id={id}")),
        ("POST", [id, "on"]) => ("webhook.on", format!("app={app} id={id}")),
        ("DELETE", [id, "on"]) => ("webhook.off", format!("app={app} id={id}")),
        ("POST", [id, verb]) => {
            let about = fields_of(&["since_ms", "event"]);
            return Some(AuditedAction {
                verb: format!("webhook.{verb}"),
                subject: format!("app={app} id={id} {about}"),
            });
        }
        _ => return Some(AuditedAction { verb: format!("{method} apps/{app}/webhooks"), subject: String::new() }),
    };
    Some(AuditedAction { verb: verb.to_owned(), subject })
}

/// The same for users and their data.
fn privacy_action(method: &str, parts: &[&str], fields_of: &dyn Fn(&[&str]) -> String) -> Option<AuditedAction> {
    let (verb, subject) = match (method, parts) {
        ("POST", ["disclosures"]) => ("disclosure.ask", fields_of(&["wanted", "for_ms"])),
        ("POST", ["disclosures", number, verb]) => {
            return Some(AuditedAction { verb: format!("disclosure.{verb}"), subject: format!("disclosure={number}") });
        }
        ("POST", ["exports"]) => ("export.ask", fields_of(&["wanted", "for_ms"])),
        // The users are not named: the log would keep the ids of erased ones.
        ("POST", ["exports", "erased"]) => ("export.erased", fields_of(&["app"])),
        ("POST", ["exports", number, verb]) => {
            return Some(AuditedAction { verb: format!("export.{verb}"), subject: format!("disclosure={number}") });
        }
        ("POST", ["privacy", "policies", app]) => ("policy.publish", format!("app={app} {}", fields_of(&["version"]))),
        ("POST", ["privacy", "erasures", app, user]) => ("user.erase", format!("app={app} user={user}")),
        ("DELETE", ["privacy", "erasures", app, user]) => ("user.keep", format!("app={app} user={user}")),
        ("PUT", ["privacy", "requests", app, user, id]) => {
            ("request.answer", format!("app={app} user={user} request={id} {}", fields_of(&["state"])))
        }
        ("POST", ["privacy", "requests", app, user, id, "correct"]) => {
            ("request.correct", format!("app={app} user={user} request={id}"))
        }
        ("POST", ["users"]) => ("user.add", fields_of(&["app", "user"])),
        ("POST", ["security", "log", "agree"]) => ("log.agree", fields_of(&["reader", "reason"])),
        ("POST", ["security", "searches"]) => ("log.search", fields_of(&["what", "reason"])),
        _ => return None,
    };
    Some(AuditedAction { verb: verb.to_owned(), subject })
}

/// The action that the security log records for a request. `None` if it shows no personal data.
#[cfg(test)]
pub(crate) fn verb(method: &str, path: &str) -> Option<String> {
    let method = Method::from_bytes(method.as_bytes()).expect("a method");
    change_action(&method, path, &Value::Null).or_else(|| read_action(path)).map(|act| act.verb)
}

/// The named fields of a request's body. Others may hold passwords and secrets.
fn subject(body: &Value, fields: &[&str]) -> String {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let named = |field: &&str| {
        let value = text(body.get(field)?);
        Some(format!("{field}={}", if ADDRESS_FIELDS.contains(field) { origin(&value) } else { value }))
    };
    fields.iter().filter_map(named).collect::<Vec<_>>().join(" ")
}

/// Fields with the address of a server that nodes will call. Its path may be a secret.
const ADDRESS_FIELDS: [&str; 4] = ["url", "server", "token_uri", "issuer"];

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
fn user_read_by(request: &HttpRequest) -> Option<(AppId, UserId)> {
    let path = request.path();
    let app = match path.strip_prefix("/v1/").unwrap_or(path).split('/').collect::<Vec<_>>()[..] {
        ["apps", app, "users", _, ..] | ["privacy", "requests" | "erasures", app, _, ..] => app,
        _ => return None,
    };
    Some((AppId::new(app).ok()?, user_in_path(request)?))
}

/// Records a read with its result, and with the users whose data the response shows. Called before the response leaves.
async fn record_shown(
    response: &ServiceResponse,
    shared: &AdminShared,
    AuditedAction { verb, subject }: AuditedAction,
) -> Result<(), OperatorRefusal> {
    let request = response.request();
    let result = result_of(response);
    let shown = request.extensions().get::<PeopleRead>().cloned().unwrap_or_default();
    if let Some((app, user)) = user_read_by(request) {
        shown.add(&app, &user);
    }
    let people = if result == AdministrationResult::Done { shown.take() } else { Vec::new() };
    if people.is_empty() && verb == LISTS_INCIDENTS {
        return Ok(());
    }
    // A user in the subject needs no second name.
    let subject = match people.is_empty() || subject.contains("user=") {
        true => subject,
        false => format!("{subject} {}", describe_people(&people)).trim().to_owned(),
    };
    let act = AuditedAction { verb, subject };
    let read = Administration { result, ..administration(request, &act, &Value::Null) };
    // Pages that refresh by themselves show the same again.
    let write = write_read(shared, &read, &people);
    shared.opened_records.record_once((&read, &people), Instant::now(), write).await
}

/// Records changes before and after they are done, and reads of personal data. Requests without a valid token are
/// refused before this.
pub(crate) async fn record_requests(
    mut request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let shared = request.app_data::<web::Data<AdminShared>>().cloned();
    request.extensions_mut().insert(PeopleRead::of_response());
    if matches!(*request.method(), Method::GET | Method::HEAD) {
        let action = read_action(request.path()).filter(|act| act.verb != READS_LOG).zip(shared);
        let response = next.call(request).await?.map_into_boxed_body();
        if let Some((act, shared)) = action
            && let Err(refused) = record_shown(&response, &shared, act).await
        {
            return Ok(response.into_response(refusal_response(&refused)));
        }
        return Ok(response);
    }
    let is_import = imports::action(request.path()).is_some();
    let body = if is_import { web::Bytes::new() } else { request.extract::<web::Bytes>().await? };
    let form = serde_json::from_slice(&body).unwrap_or(Value::Null);
    let (Some(act), Some(shared)) = (change_action(request.method(), request.path(), &form), shared) else {
        let answer = refusal_response(&OperatorRefusal::new(ErrorCode::Internal, "cannot record the request"));
        return Ok(request.into_response(answer));
    };
    let record = administration(request.request(), &act, &form);
    request.extensions_mut().insert(ReadBody(form));
    if let Err(error) = shared.security.administration(record.clone()).await {
        return Ok(request.into_response(refusal_response(&not_recorded(error))));
    }
    if !is_import {
        request.set_payload(replayed(body));
    }
    let response = next.call(request).await?.map_into_boxed_body();
    let result = result_of(&response);
    // The action is done, and recorded as requested. An error response would only hide that.
    if let Err(error) = shared.security.administration(Administration { result, ..record }).await {
        tracing::error!(event = "act_result_not_recorded", verb = act.verb, %error, "cannot record the result of an action");
    }
    Ok(response)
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
        subject: bounded(&act.subject, limits::ACT_SUBJECT_BYTES),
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
            user_read_by(&request).map(|(app, user)| format!("{app}/{user}"))
        };
        assert_eq!(user("/v1/apps/main/users/al%2Bice/devices", "al%2Bice").as_deref(), Some("main/al+ice"));
        assert_eq!(user("/v1/privacy/erasures/main/eve", "eve").as_deref(), Some("main/eve"));
        assert_eq!(user("/v1/apps/main/users/%C3%28", "%C3%28"), None);
        assert_eq!(user("/v1/privacy/readers/main/eve", "eve"), None, "only what staff did is shown");
    }

    #[test]
    fn a_record_names_the_server_that_will_be_called_without_its_path() {
        let subject = |method: Method, path: &str, url: &str| {
            change_action(&method, &format!("/v1/apps/shop/{path}"), &json!({ "url": url })).unwrap().subject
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
            let AuditedAction { verb, subject } = change_action(&method, path, &body)?;
            Some(format!("{verb}|{subject}"))
        };
        let user = json!({ "app": "main", "user": "alice", "password": "longenough" });
        assert_eq!(described(Method::POST, "/v1/users", user).as_deref(), Some("user.add|app=main user=alice"));
        let key = json!({ "name": "orders", "scopes": ["users:read"], "secret": "s" });
        assert_eq!(
            described(Method::POST, "/v1/apps/shop/api-keys", key).as_deref(),
            Some(r#"app.api_key.make|app=shop name=orders scopes=["users:read"]"#)
        );
        let thaw = described(Method::DELETE, "/v1/apps/shop/freeze", Value::Null);
        assert_eq!(thaw.as_deref(), Some("app.thaw|app=shop"));
        let join = json!({ "secret": "s3", "request": "PEM", "facts": { "peer": "h:1" }, "version": "1", "level": 2 });
        let wanted = r#"node.join|facts={"peer":"h:1"} version=1 level=2"#;
        assert_eq!(described(Method::POST, "/v1/join", join).as_deref(), Some(wanted));
        let place = json!({ "shard": 3, "voters": [1, 2] });
        assert_eq!(described(Method::POST, "/v1/place", place).as_deref(), Some("shard.place|shard=3 voters=[1,2]"));
        assert_eq!(described(Method::DELETE, "/v1/nodes/3", Value::Null).as_deref(), Some("node.remove|node=3"));
        let lost = described(Method::DELETE, "/v1/nodes/3", json!({ "accept_loss": true }));
        assert_eq!(lost.as_deref(), Some("node.remove|node=3 accept_loss=true"));
        assert_eq!(described(Method::DELETE, "/v1/drain", Value::Null).as_deref(), Some("node.resume|"));
        // An action without a name here is recorded too.
        assert_eq!(described(Method::PATCH, "/v1/new/thing", Value::Null).as_deref(), Some("PATCH new/thing|"));
        assert_eq!(described(Method::GET, "/v1/status", Value::Null), None);
    }
}
