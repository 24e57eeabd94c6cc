//! `/v1/privacy/requests`: users' requests about their data, for the staff that handles them.

use actix_web::{HttpRequest, HttpResponse, web};
use chat::errors::ErrorCode;
use chat::ids::{AppId, UserId};
use node_auth::Identity;
use node_base::operator_error::OperatorRefusal;
use node_control::privacy::{Correction, OpenRequest, RequestUpdate};
use serde::Deserialize;
use uuid::Uuid;

use super::names::{user_name, with_names};
use super::node_parts::NodeParts;
use super::server::respond;
use super::staff::AdminCaller;
use crate::people::access::Takeover;
use crate::people::privacy::PrivacyService;
use crate::people::privacy::correction::CorrectionError;
use crate::people::privacy::readers::PeopleRead;

type RequestsData = web::Data<PrivacyService>;

#[derive(Deserialize)]
pub(super) struct AppFilter {
    app: Option<AppId>,
}

fn request_refusal(code: ErrorCode) -> OperatorRefusal {
    let reason = match code {
        ErrorCode::RequestNotFound => "the request does not exist: campanile privacy requests lists them",
        ErrorCode::InvalidField => "this change of the state is not possible, or a refusal has no reason",
        ErrorCode::AccountErasing => {
            "the user's erasure is under way, and no answer changes that: campanile user keep cancels it while it \
             waits"
        }
        code => code.name(),
    };
    OperatorRefusal::new(code, reason)
}

/// All open requests, the most urgent first.
pub(super) async fn open(
    service: RequestsData,
    node: web::Data<NodeParts>,
    people: web::ReqData<PeopleRead>,
    which: web::Query<AppFilter>,
) -> HttpResponse {
    let found = async {
        let apps = match which.into_inner().app {
            Some(app) => vec![app],
            None => service.apps().await?,
        };
        let mut all = Vec::new();
        for app in apps {
            let open = service.due(&app).await?.into_iter();
            all.extend(open.map(|(user, item)| OpenRequest { app: app.clone(), user, item }));
            all.iter().for_each(|OpenRequest { app, user, .. }| people.add(app, user));
        }
        all.sort_by_key(|open| open.item.due_ms);
        Ok(with_names(all, async |open| user_name(&node, &open.app, &open.user).await).await)
    };
    respond(found.await.map_err(request_refusal))
}

pub(super) async fn of_user(service: RequestsData, of: web::Path<(AppId, UserId)>) -> HttpResponse {
    let (app, user) = of.into_inner();
    respond(service.requests(&Identity { app, user }).await.map_err(request_refusal))
}

/// What staff can correct of the user who asked.
pub(super) async fn person(service: RequestsData, of: web::Path<(AppId, UserId, Uuid)>) -> HttpResponse {
    let (app, user, _) = of.into_inner();
    respond(service.correctable(&Identity { app, user }).await.map_err(request_refusal))
}

/// Corrects the user's data, and answers the request with what was changed.
pub(super) async fn correct(
    service: RequestsData,
    of: web::Path<(AppId, UserId, Uuid)>,
    correction: web::Json<Correction>,
    node: web::Data<NodeParts>,
    caller: web::ReqData<AdminCaller>,
    request: HttpRequest,
) -> HttpResponse {
    let (app, user, id) = of.into_inner();
    let staff = caller.in_app(&app, &request);
    let identity = Identity { app, user };
    let access = &node.access;
    let corrected = async {
        let former = access.mail_address(&identity).await?.unwrap_or_default();
        let changes_address = correction.mail_address.as_ref().is_some_and(|new| *new != former);
        let new = correction.mail_address.as_deref().filter(|_| changes_address);
        if let Some(new) = new.and_then(|text| node_base::mail_address::read(text).ok())
            && let Some(holder) = Box::pin(access.other_holder(&identity, new.as_ref())).await?
        {
            return Err(CorrectionError::Invalid(format!("mail_address: user {holder} has this address")));
        }
        let vouches = staff.reads_messages;
        let correct = Box::pin(service.correct(&identity, id, correction.into_inner(), vouches));
        if !changes_address {
            return correct.await;
        }
        match access.address_refusal(&staff, &identity.app).await? {
            Some(reason) => Err(CorrectionError::Forbidden(reason)),
            None => access.take_over(&staff, &identity, Takeover::MailAddress, correct).await,
        }
    };
    let corrected = Box::pin(corrected).await;
    respond(corrected.map(|answered| answered.item).map_err(|error| match error {
        CorrectionError::Refused(code) => request_refusal(code),
        CorrectionError::Forbidden(message) => OperatorRefusal::new(ErrorCode::Forbidden, message),
        CorrectionError::Invalid(message) => OperatorRefusal::new(ErrorCode::InvalidField, message),
    }))
}

pub(super) async fn advance(
    service: RequestsData,
    of: web::Path<(AppId, UserId, Uuid)>,
    answered: web::Json<RequestUpdate>,
) -> HttpResponse {
    let (app, user, id) = of.into_inner();
    let RequestUpdate { state, reason } = answered.into_inner();
    let moved = service.advance(&Identity { app, user }, id, state, reason).await;
    respond(moved.map(|asked| asked.item).map_err(request_refusal))
}
