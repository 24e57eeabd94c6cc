//! A running node's status, readiness and metrics, requested together.

use node_control::client::{AdminClient, AdminError};
use node_control::status::{NodeStatus, Readiness};

use super::metrics_page::MetricsPage;

#[derive(Debug, Clone)]
pub(crate) struct NodeAnswers {
    pub(crate) status: NodeStatus,
    pub(crate) readiness: Readiness,
    pub(crate) page: MetricsPage,
}

impl NodeAnswers {
    pub(crate) async fn of(admin: &AdminClient) -> Result<Self, AdminError> {
        let (status, readiness, text) = tokio::try_join!(admin.status(), admin.ready(), admin.metrics())?;
        Ok(Self { status, readiness, page: MetricsPage::parse(&text) })
    }
}
