//! The running node of a step.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use campanile_client::Client;
use chat::ids::{AppId, NodeId, UserId};
use node_control::client::AdminClient;
use node_control::init::MAIN_APP;
use node_control::local::{LocalCluster, PollPauses};
use node_control::privacy::ErasureStage;

use crate::panics::PanicSearch;
use crate::progress::Progress;
use crate::target::{ClusterAccess, TargetOptions};
use crate::usage::{ProcessUsage, WatchedProcess};

pub(super) const FIRST: NodeId = 1;
/// The time limit of a start or a stop.
pub(super) const WITHIN: Duration = Duration::from_secs(3_600);

/// Dropping it kills its processes.
pub(super) struct YearsNode {
    pub(super) cluster: LocalCluster,
    pub(super) admin: AdminClient,
    pub(super) app: AppId,
    /// A restored cluster accepts the app's tokens, but does not have its key.
    app_key_pem: String,
    panics: PanicSearch,
}

/// A step that fails does not stop its node, and a panic may be its cause.
impl Drop for YearsNode {
    fn drop(&mut self) {
        if let Err(panic) = self.panics.check() {
            Progress::Lines.print_line(&panic.to_string());
        }
    }
}

impl YearsNode {
    /// Starts the node of the cluster in `dir`.
    pub(super) async fn open(dir: &Path, app_key_pem: &str) -> Result<Self> {
        let cluster = LocalCluster::open(dir)?;
        let admin = cluster.admin(FIRST)?;
        let mut panics = PanicSearch::new(dir);
        panics.skip();
        let mut node = Self { cluster, admin, app: AppId::new(MAIN_APP)?, app_key_pem: app_key_pem.to_owned(), panics };
        node.start().await?;
        Ok(node)
    }

    /// Returns the time until the node was ready.
    pub(super) async fn start(&mut self) -> Result<Duration> {
        let begun = Instant::now();
        self.cluster.start(FIRST)?;
        self.cluster.wait_ready(FIRST, WITHIN).await?;
        let took = begun.elapsed();
        // A single node that was off for a minute would delay erasures and retention.
        self.admin.confirm_time().await?;
        Ok(took)
    }

    pub(super) async fn stop(&mut self) -> Result<()> {
        let has_stopped = self.cluster.stop_all(WITHIN).await;
        self.panics.check()?;
        ensure!(has_stopped, "the node did not stop");
        Ok(())
    }

    pub(super) fn target(&self, node: NodeId) -> Result<TargetOptions> {
        Ok(TargetOptions {
            urls: vec![self.cluster.client_url(node)?],
            ca_pem: self.cluster.ca_pem().to_vec(),
            app_key_pem: self.app_key_pem.clone(),
            app: self.app.clone(),
            admins: vec![self.cluster.admin(node)?],
        })
    }

    pub(super) async fn connect(&self, node: NodeId, user: &UserId) -> Result<Client> {
        let options = ClusterAccess::new(self.target(node)?)?.client(user, "desk", 0)?;
        Ok(Box::pin(Client::connect(options)).await?.0)
    }

    pub(super) fn usage(&self) -> Result<ProcessUsage> {
        let pid = self.cluster.pid(FIRST).context("the node is not running")?;
        Ok(WatchedProcess { name: "node".to_owned(), pid }.usage()?)
    }

    /// Returns once all of the users are erased.
    pub(super) async fn erase(&self, users: &[UserId]) -> Result<()> {
        for user in users {
            self.admin.erase_user(&self.app, user).await?;
        }
        let mut pauses = PollPauses::default();
        for user in users {
            while self.admin.erasure(&self.app, user).await?.stage != ErasureStage::Erased {
                pauses.pause().await;
            }
        }
        Ok(())
    }
}
