//! `/v1/disclosures`: copies of a user's data, for staff or for an authority.

use actix_web::http::header::HeaderMap;
use actix_web::web::{Data, Json, Path, ReqData};
use actix_web::{HttpRequest, HttpResponse};
use chat::disclosure::DisclosureCommand;
use chat::errors::ErrorCode;
use node_base::operator_error::OperatorRefusal;
use node_control::disclosures::{DisclosureInfo, DisclosureRequest, NewDisclosure};

use super::audit_records::record_data_read;
use super::names::{user_name, with_names};
use super::node_parts::NodeParts;
use super::server::{AdminShared, refusal_response, respond};
use super::staff::AdminCaller;
use crate::people::language::Language;
use crate::people::privacy::DisclosureService;
use crate::people::privacy::archive::requested_format;
use crate::people::privacy::disclosure::DisclosureKind;
use crate::people::privacy::readers::PeopleRead;

type DisclosuresData = Data<DisclosureService>;

/// Approval needs two people, and so two accounts: everybody with the root token could be both.
pub(super) fn person_name(caller: &AdminCaller) -> Result<String, OperatorRefusal> {
    if caller.is_root() {
        let message = "this needs a personal account: campanile staff add";
        return Err(OperatorRefusal::new(ErrorCode::Forbidden, message));
    }
    Ok(caller.name().to_owned())
}

pub(super) async fn list(service: DisclosuresData, node: Data<NodeParts>, people: ReqData<PeopleRead>) -> HttpResponse {
    let all = match service.all().await {
        Ok(all) => all,
        Err(refused) => return refusal_response(&refused),
    };
    let name = async |item: &DisclosureInfo| {
        let DisclosureRequest { app, user, .. } = item.wanted.as_ref()?;
        people.add(app, user);
        user_name(&node, app, user).await
    };
    respond(Ok(with_names(all, name).await))
}

pub(super) async fn ask(
    service: DisclosuresData,
    caller: ReqData<AdminCaller>,
    asked: Json<NewDisclosure>,
) -> HttpResponse {
    match person_name(&caller) {
        Ok(by) => respond(service.request_copy(&by, asked.into_inner()).await),
        Err(refused) => refusal_response(&refused),
    }
}

pub(super) async fn agree(service: DisclosuresData, caller: ReqData<AdminCaller>, number: Path<u64>) -> HttpResponse {
    let number = number.into_inner();
    match person_name(&caller) {
        Ok(by) => respond(service.agree(number, by, DisclosureKind::OneUser).await),
        Err(refused) => refusal_response(&refused),
    }
}

pub(super) async fn end(service: DisclosuresData, caller: ReqData<AdminCaller>, number: Path<u64>) -> HttpResponse {
    let number = number.into_inner();
    match person_name(&caller) {
        Ok(by) => respond(service.decide(number, DisclosureCommand::End { number, by }).await),
        Err(refused) => refusal_response(&refused),
    }
}

/// A tar file, or a zip file with `?format=zip`.
pub(super) async fn fetch(
    service: DisclosuresData,
    shared: Data<AdminShared>,
    request: HttpRequest,
    caller: ReqData<AdminCaller>,
    number: Path<u64>,
) -> HttpResponse {
    let number = number.into_inner();
    let copied = async {
        let by = person_name(&caller)?;
        let wanted = service.open(number).await?;
        let subject = format!("disclosure={number} for={} reason={}", wanted.audience(), wanted.reason);
        let people = [(wanted.app.clone(), wanted.user.clone())];
        record_data_read(&request, &shared, ("disclosure.copy", &subject), &people).await?;
        let format = requested_format(request.query_string(), &HeaderMap::new());
        let language = Language::requested(request.headers()).unwrap_or_default();
        service.copy(&by, (number, wanted), (format, language))
    };
    match copied.await {
        Ok(pieces) => HttpResponse::Ok().content_type("application/octet-stream").streaming(pieces),
        Err(refused) => refusal_response(&refused),
    }
}
