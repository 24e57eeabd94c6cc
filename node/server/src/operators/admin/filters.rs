//! `/v1/apps/APP/filters`: filters for messages in an app's conversations.

use actix_web::{HttpResponse, web};
use chat::ids::{AppId, KeyId};
use chat::staff::StaffRole;
use node_control::filters::{FilterConfig, FilterTest};

use super::server::{refusal_response, respond};
use super::staff::{AdminCaller, require_app_admin};
use super::standing::shown_url;
use crate::messaging::filters::MessageFilters;

type FiltersData = web::Data<MessageFilters>;
type FilterPath = web::Path<(AppId, KeyId)>;

pub(super) async fn list(
    filters: FiltersData,
    caller: web::ReqData<AdminCaller>,
    app: web::Path<AppId>,
) -> HttpResponse {
    let mut all = filters.list(&app).await;
    let sets_filters = caller.has_one_of(&[StaffRole::Operator, StaffRole::Security, StaffRole::AppAdmin]);
    for info in all.iter_mut().flatten().filter(|_| !sets_filters) {
        if let FilterConfig::Hook { url, .. } = &mut info.filter {
            *url = shown_url(url);
        }
    }
    respond(all)
}

pub(super) async fn test(filters: FiltersData, app: web::Path<AppId>, text: web::Json<FilterTest>) -> HttpResponse {
    respond(filters.test(&app, text.into_inner()).await)
}

pub(super) async fn set(
    filters: FiltersData,
    caller: web::ReqData<AdminCaller>,
    path: FilterPath,
    wanted: web::Json<FilterConfig>,
) -> HttpResponse {
    if matches!(*wanted, FilterConfig::Hook { .. })
        && let Err(refused) = require_app_admin(&caller, &path.0, "a hook receives the messages of users")
    {
        return refusal_response(&refused);
    }
    respond(filters.set(&path.0, &path.1, wanted.into_inner()).await)
}

pub(super) async fn switch_on(filters: FiltersData, path: FilterPath) -> HttpResponse {
    respond(filters.switch_on(&path.0, &path.1).await)
}

pub(super) async fn remove(filters: FiltersData, path: FilterPath) -> HttpResponse {
    respond(filters.remove(&path.0, &path.1).await)
}
