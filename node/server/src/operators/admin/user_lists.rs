//! `/v1/apps/APP/users/import` and `compare`: lists of users from `campanile user import`.

use actix_web::{HttpRequest, HttpResponse, ResponseError, web};
use chat::ids::AppId;
use node_control::users::UserList;

use super::staff::AdminCaller;
use crate::clients::server_api::StaffApi;

pub(super) async fn compare(
    api: web::Data<StaffApi>,
    caller: web::ReqData<AdminCaller>,
    app: web::Path<AppId>,
    list: web::Json<UserList>,
    request: HttpRequest,
) -> HttpResponse {
    match api.compare_users(app.clone(), caller.in_app(&app, &request), &request, list.into_inner().users).await {
        Ok(accounts) => HttpResponse::Ok().json(accounts),
        Err(problem) => problem.error_response(),
    }
}

pub(super) async fn import(
    api: web::Data<StaffApi>,
    caller: web::ReqData<AdminCaller>,
    app: web::Path<AppId>,
    list: web::Json<UserList>,
    request: HttpRequest,
) -> HttpResponse {
    match api.import_users(app.clone(), caller.in_app(&app, &request), &request, list.into_inner()).await {
        Ok(imported) => HttpResponse::Ok().json(imported),
        Err(problem) => problem.error_response(),
    }
}
