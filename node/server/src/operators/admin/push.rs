//! `/v1/apps/APP/push`: the carriers of an app's push notifications.

use actix_web::{HttpResponse, web};
use chat::ids::{AppId, UserId};
use chat::push::PushCarrier;
use node_control::push::{PushMail, PushTexts};
use node_control::push_credentials::PushCredentials;

use super::server::{refusal_response, respond};
use super::staff::{AdminCaller, require_app_admin};
use crate::backends::push::PushNotifier;

type PushData = web::Data<PushNotifier>;

pub(super) async fn show(push: PushData, app: web::Path<AppId>) -> HttpResponse {
    respond(push.show(&app).await)
}

pub(super) async fn set(
    push: PushData,
    caller: web::ReqData<AdminCaller>,
    app: web::Path<AppId>,
    credentials: web::Json<PushCredentials>,
) -> HttpResponse {
    if credentials.names_own_server()
        && let Err(refused) = require_app_admin(&caller, &app, "this server would receive the notifications of users")
    {
        return refusal_response(&refused);
    }
    respond(push.set(&app, credentials.into_inner()).await)
}

pub(super) async fn switch_on(push: PushData, app: web::Path<AppId>) -> HttpResponse {
    respond(push.switch_on(&app).await)
}

pub(super) async fn set_texts(
    push: PushData,
    caller: web::ReqData<AdminCaller>,
    app: web::Path<AppId>,
    texts: web::Json<PushTexts>,
) -> HttpResponse {
    if texts.on
        && let Err(refused) = require_app_admin(&caller, &app, "notifications would have the texts of messages")
    {
        return refusal_response(&refused);
    }
    respond(push.set_texts(&app, texts.on).await)
}

pub(super) async fn set_mail(push: PushData, app: web::Path<AppId>, mail: web::Json<PushMail>) -> HttpResponse {
    respond(push.set_mail(&app, mail.into_inner().mail).await)
}

pub(super) async fn test(push: PushData, path: web::Path<(AppId, UserId)>) -> HttpResponse {
    respond(push.test(&path.0, &path.1).await)
}

pub(super) async fn remove(push: PushData, path: web::Path<(AppId, PushCarrier)>) -> HttpResponse {
    respond(push.remove(&path.0, path.1).await)
}
