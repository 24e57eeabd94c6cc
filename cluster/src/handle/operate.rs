//! Operations for operators, and for the automatic maintenance of a node.

use std::time::Duration;

use chat::ids::ShardId;
use chat::limits;
use chat::state::record::Turn;
use futures_util::future::{join, join_all};

use super::cluster::Cluster;
use super::status::{self, ClusterStatus, PeerStatus};
use crate::context::leaving::LeaveReason;
use crate::disk_space::DiskSpace;
use crate::jobs::Jobs;
use crate::leadership::transfer;
use crate::maintenance::maintenance_slot::{self, NotNow};
use crate::maintenance::verify::{self, Comparison};
use crate::membership::drain;
use crate::membership::placement::{self, PlacementPlan};
use crate::peer::message::PeerRequest;
use crate::proposal::ProposeError;
use crate::recovery::loss;
use crate::survey::{ContinuedShard, LossRefusal};

impl Cluster {
    pub fn jobs(&self) -> &Jobs {
        &self.inner.jobs
    }

    pub fn status(&self) -> ClusterStatus {
        status::cluster_status(&self.inner, self.scrub.progress())
    }

    /// The members of the cluster, as in [`Cluster::status`].
    pub fn peers(&self) -> Vec<PeerStatus> {
        status::peers(&self.inner, &self.inner.reports())
    }

    /// Compares all replicas of a shard after the same entry. Reads their whole states, so it must not be used often.
    pub async fn verify(&self, shard: ShardId) -> Result<Comparison, ProposeError> {
        verify::verify(&self.inner, shard).await
    }

    /// Begins or ends a pause of writes, which lasts [`limits::BACKUP_PAUSE_MS`] at most. Nothing may rely on it: nodes
    /// that do not answer go on writing.
    pub async fn pause_writes(&self, paused: bool) {
        let peers = self.inner.peers.all();
        // A silent node must not use up the pause of the others.
        let within = Duration::from_millis(limits::BACKUP_PAUSE_MS / 2);
        let calls = join_all(peers.iter().map(|peer| peer.call(PeerRequest::Pause { paused }, within)));
        join(self.inner.shared_delay.pause.set(paused), calls).await;
    }

    /// Starts to read every stored record of this node, unless that is in progress. [`ClusterStatus`] contains the
    /// progress.
    pub fn scrub(&self) {
        self.scrub.start();
    }

    /// Makes the state of the local replica durable and purges its log up to there. A replica that lacks purged entries
    /// then gets a copy of the state.
    pub async fn compact(&self, shard: ShardId) -> Result<(), ProposeError> {
        let replica = self.inner.replica(shard).ok_or(ProposeError::Unavailable)?;
        replica.purge_log(replica.applied_index()).await
    }

    /// Calculates the moves for an even distribution of replicas and leaders, and their effect. Includes moves that are
    /// necessary anyway.
    pub async fn plan(&self) -> PlacementPlan {
        placement::preview(&self.inner).await
    }

    /// Transfers every shard that this node leads, and leads none until [`Cluster::return_to_duty`]. Returns the number
    /// of shards that it still leads after `within`. That is 0 unless no other node can lead them.
    pub async fn resign(&self, within: Duration) -> usize {
        drain::resign(&self.inner, within).await
    }

    /// Allows this node to lead again. The balance of leaders then returns its shards, as after a restart.
    pub async fn return_to_duty(&self) {
        drain::resume_leading(&self.inner).await;
    }

    /// Sets the disk space of this node. If there is too little for a leader, its shards are transferred within
    /// `within`, also after later elections. Once there is enough space, the balance of leaders returns them.
    pub async fn set_room(&self, disk_space: DiskSpace, within: Duration) {
        self.inner.disk_space.set(disk_space);
        if drain::update_leaving(&self.inner, LeaveReason::DiskFull, !disk_space.may_lead()).await
            && !disk_space.may_lead()
        {
            transfer::transfer_all(&self.inner, within).await;
        }
    }

    /// Returns whether another connected node can lead: one that does not leave or rest.
    pub fn another_node_leads(&self) -> bool {
        let inner = &self.inner;
        let table = inner.member_table();
        let mut others = table.ids().filter(|node| *node != inner.node);
        others.any(|node| inner.may_lead(node))
    }

    /// Returns what [`Self::accept_loss`] would continue now.
    pub async fn preview_loss(&self) -> Result<Vec<ContinuedShard>, LossRefusal> {
        loss::preview(&self.inner).await
    }

    /// Lets the shards that wait go on with this node's history. Writes that its nodes lack are then permanently lost, so
    /// [`Self::begin_epoch`] must follow.
    pub async fn accept_loss(&self) -> Result<Vec<ContinuedShard>, LossRefusal> {
        loss::accept(&self.inner).await
    }

    /// Makes all clients drop their stored events. Returns once that is committed, which can take any time.
    pub async fn begin_epoch(&self) {
        loss::begin_epoch(&self.inner).await;
    }

    /// Checks that every shard in which this node votes keeps working without it: all other voters must be connected
    /// and up to date.
    pub async fn can_go(&self) -> Result<(), NotNow> {
        maintenance_slot::can_go(&self.inner).await
    }

    /// Takes the maintenance slot for this node, for `for_ms` at most.
    pub async fn take_turn(&self, for_ms: u64) -> Result<(), NotNow> {
        maintenance_slot::take(&self.inner, for_ms).await
    }

    /// Returns the maintenance slot, if this node has it.
    pub async fn end_turn(&self) -> Result<(), ProposeError> {
        maintenance_slot::end(&self.inner).await
    }

    /// The holder of the maintenance slot, as far as this node knows. The time may be over.
    pub fn turn(&self) -> Option<Turn> {
        self.inner.maintenance_turn()
    }
}
