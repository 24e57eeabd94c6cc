//! `/v1/apps/APP/ldap` and `/v1/staff-ldap`: the LDAP directory of an app's users, and that of the staff.

use actix_web::{HttpResponse, web};
use chat::ids::AppId;
use chat::provider::ProviderOwner;
use node_control::containments::ContainmentChanged;
use node_control::ldap::{LdapSettings, LdapSync, LdapTrial};
use serde::Deserialize;

use super::server::respond;
use crate::ldap::LdapService;

type LdapData = web::Data<LdapService>;

/// The path names an app, or the request is about the staff.
#[derive(Deserialize)]
pub(super) struct LdapPath {
    app: Option<AppId>,
}

fn owner(path: web::Path<LdapPath>) -> ProviderOwner {
    path.into_inner().app.map_or(ProviderOwner::Staff, ProviderOwner::App)
}

pub(super) async fn status(ldap: LdapData, path: web::Path<LdapPath>) -> HttpResponse {
    respond(Box::pin(ldap.status(&owner(path))).await)
}

pub(super) async fn set(ldap: LdapData, path: web::Path<LdapPath>, settings: web::Json<LdapSettings>) -> HttpResponse {
    respond(Box::pin(ldap.set(owner(path), settings.into_inner())).await)
}

pub(super) async fn remove(ldap: LdapData, path: web::Path<LdapPath>) -> HttpResponse {
    respond(ldap.remove(owner(path)).await.map(|changed| ContainmentChanged { changed }))
}

pub(super) async fn try_person(ldap: LdapData, path: web::Path<LdapPath>, trial: web::Json<LdapTrial>) -> HttpResponse {
    respond(Box::pin(ldap.try_person(&owner(path), &trial)).await)
}

pub(super) async fn sync(ldap: LdapData, path: web::Path<LdapPath>, wanted: web::Json<LdapSync>) -> HttpResponse {
    respond(Box::pin(ldap.sync(&owner(path), wanted.into_inner(), 0)).await)
}
