//! `/v1/restore`: ends the locks of a restored cluster.

use actix_web::HttpResponse;
use actix_web::web::Data;
use chat::restore::RestoreLock;
use cluster::Cluster;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::containments::ContainmentChanged;

use super::node_parts::NodeParts;
use super::server::respond;

pub(super) async fn open(node: Data<NodeParts>) -> HttpResponse {
    respond(unlock(&node.cluster, RestoreLock::Access).await)
}

pub(super) async fn allow_deletion(node: Data<NodeParts>) -> HttpResponse {
    respond(unlock(&node.cluster, RestoreLock::Deletion).await)
}

async fn unlock(cluster: &Cluster, lock: RestoreLock) -> Result<ContainmentChanged, OperatorRefusal> {
    let command = chat::command::Command::Security(lock.unlock());
    let applied = metadata::submit(cluster, command, |code| code.name().to_owned()).await?;
    Ok(ContainmentChanged { changed: !applied.duplicate })
}
