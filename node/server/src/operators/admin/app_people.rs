//! `/v1/apps/{app}/users`, `groups` and `reviews`: the server API, for staff.

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::middleware::Next;
use actix_web::{Error, HttpMessage, ResponseError, web};
use chat::ids::AppId;

use super::server::unauthorized;
use super::staff::AdminCaller;
use crate::clients::server_api::StaffApi;

pub(super) async fn admit(
    mut request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let api = request.app_data::<web::Data<StaffApi>>().cloned();
    let caller = request.extensions().get::<AdminCaller>().cloned();
    let app = request.match_info().get("app").and_then(|app| AppId::new(app).ok());
    let (Some(api), Some(caller), Some(app)) = (api, caller, app) else {
        return Ok(request.into_response(unauthorized()));
    };
    let staff = caller.in_app(&app, request.request());
    if let Err(problem) = api.admit(app, staff, request.request()).await {
        return Ok(request.into_response(problem.error_response()));
    }
    // The server API gets the app from the API key, so its paths do not contain it.
    let path = request.match_info_mut();
    let consumed = path.as_str().len() - path.unprocessed().len();
    path.reset();
    path.skip_bytes(consumed);
    Ok(next.call(request).await?.map_into_boxed_body())
}
