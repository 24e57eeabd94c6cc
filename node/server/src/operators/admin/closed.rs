//! The admin listener of a closed node, whose cluster is below the feature level at which this release serves.

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::middleware::Next;
use actix_web::{Error, web};
use chat::errors::ErrorCode;
use node_base::operator_error::OperatorRefusal;
use node_control::endpoints::EndpointName as Name;

use super::audit_records::endpoint_of;
use super::node_parts::NodeParts;
use super::server::refusal_response;

/// The requests that show the cluster's state, get a majority of nodes that can be upgraded, and upgrade.
fn is_offered(request: &ServiceRequest) -> bool {
    let Some(endpoint) = endpoint_of(request) else { return matches!(request.path(), "/healthz" | "/readyz") };
    matches!(
        endpoint.name,
        Name::status
            | Name::node_status
            | Name::metrics_page
            | Name::digests
            | Name::cluster_files
            | Name::me
            | Name::get_pass
            | Name::raise_level
            | Name::start_removal
            | Name::leaving_node
            | Name::plan
            | Name::confirm_time
            | Name::preview_loss
            | Name::accept_loss
    )
}

/// Refuses all other requests, so that no handler has to know an old feature level.
pub(super) async fn refuse_while_closed(
    request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let reason = request.app_data::<web::Data<NodeParts>>().and_then(|node| node.closed_reason());
    if let Some(reason) = reason.filter(|_| !is_offered(&request)) {
        return Ok(request.into_response(refusal_response(&OperatorRefusal::new(ErrorCode::NotSwitchedOn, reason))));
    }
    Ok(next.call(request).await?.map_into_boxed_body())
}
