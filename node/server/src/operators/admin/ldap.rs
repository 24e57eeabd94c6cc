//! `/v1/apps/APP/ldap` and `/v1/staff-ldap`: the LDAP directory of an app's users, and that of the staff.

use actix_web::{HttpResponse, web};
use chat::ids::AppId;
use chat::provider::ProviderOwner;
use chat::staff::StaffRole;
use node_control::containments::ContainmentChanged;
use node_control::ldap::{LdapSettings, LdapSync, LdapTrial};
use serde::Deserialize;

use super::server::respond;
use super::staff::routes::{ROOT, Routes};
use crate::ldap::LdapService;

type LdapData = web::Data<LdapService>;

/// The path names an app, or the request is about the staff.
#[derive(Deserialize)]
struct LdapPath {
    app: Option<AppId>,
}

fn owner(path: web::Path<LdapPath>) -> ProviderOwner {
    path.into_inner().app.map_or(ProviderOwner::Staff, ProviderOwner::App)
}

/// Who sets a directory decides who logs in. So only those do who could make these accounts by hand.
pub(super) fn routes(routes: &mut Routes<'_>) {
    use StaffRole::{AppAdmin, Auditor, Operator, Security};
    routes
        .get("/apps/{app}/ldap", &[Operator, Security, Auditor, AppAdmin], status)
        .put("/apps/{app}/ldap", &[AppAdmin], set)
        .delete("/apps/{app}/ldap", &[Operator, Security, AppAdmin], remove)
        .post("/apps/{app}/ldap/try", &[AppAdmin], try_person)
        .post("/apps/{app}/ldap/sync", &[Security, AppAdmin], sync)
        .get("/staff-ldap", &[Operator, Security, Auditor], status)
        .put("/staff-ldap", ROOT, set)
        .delete("/staff-ldap", &[Security], remove)
        .post("/staff-ldap/try", ROOT, try_person)
        .post("/staff-ldap/sync", &[Security], sync);
}

/// The name and the subject of a request in the admin log.
pub(super) fn action(
    method: &str,
    parts: &[&str],
    fields_of: &dyn Fn(&[&str]) -> String,
) -> Option<(&'static str, String)> {
    let (app, rest) = match parts {
        ["apps", app, "ldap", rest @ ..] => (format!("app={app}"), rest),
        ["staff-ldap", rest @ ..] => (String::new(), rest),
        _ => return None,
    };
    let (verb, fields) = match (method, rest) {
        // `urls` is left out: a wrong one may contain a password.
        ("PUT", []) => ("ldap.set", fields_of(&["id", "no_tls", "takes_over", "base", "filter"])),
        ("DELETE", []) => ("ldap.remove", String::new()),
        ("POST", ["try"]) => ("ldap.try", fields_of(&["user"])),
        ("POST", ["sync"]) => ("ldap.sync", fields_of(&["accept_missing"])),
        _ => return None,
    };
    Some((verb, format!("{app} {fields}").trim().to_owned()))
}

async fn status(ldap: LdapData, path: web::Path<LdapPath>) -> HttpResponse {
    respond(Box::pin(ldap.status(&owner(path))).await)
}

async fn set(ldap: LdapData, path: web::Path<LdapPath>, settings: web::Json<LdapSettings>) -> HttpResponse {
    respond(Box::pin(ldap.set(owner(path), settings.into_inner())).await)
}

async fn remove(ldap: LdapData, path: web::Path<LdapPath>) -> HttpResponse {
    respond(ldap.remove(owner(path)).await.map(|changed| ContainmentChanged { changed }))
}

async fn try_person(ldap: LdapData, path: web::Path<LdapPath>, trial: web::Json<LdapTrial>) -> HttpResponse {
    respond(Box::pin(ldap.try_person(&owner(path), &trial)).await)
}

async fn sync(ldap: LdapData, path: web::Path<LdapPath>, wanted: web::Json<LdapSync>) -> HttpResponse {
    respond(Box::pin(ldap.sync(&owner(path), wanted.into_inner(), 0)).await)
}
