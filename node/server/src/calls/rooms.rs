//! Each group has a room at the media server, for its members only.
//!
//! One node compares the open rooms with the groups again and again. A single request at a member's removal would not
//! do: it can be lost in a failover, and the member can return with a token that is still valid.

use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, DeviceId, GroupId, ShardId};
use chat::state::query;
use chat::wire::{ServerFrame, Token};
use cluster::Cluster;
use futures_util::{StreamExt, stream};
use node_auth::{AccountStatus, Identity, account_status};
use node_base::clock;
use node_base::fresh_read::read_fresh;
use tokio::time::timeout;

use super::livekit::{LiveKit, LiveKitToken, RoomParticipant};
use crate::people::containment::Containments;

const SWEEP_PAUSE: Duration = Duration::from_secs(5);
const CREATE_TIMEOUT: Duration = Duration::from_secs(2);
const CONCURRENT_ROOMS: usize = 8;

pub(super) struct GroupRooms {
    pub(super) server: LiveKit,
    /// The names of rooms begin with it, so that others can share the server.
    pub(super) cluster_id: String,
    pub(super) cluster: Cluster,
    pub(super) containments: Containments,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum RoomRight {
    Speak,
    Listen,
    Refused(ErrorCode),
}

impl GroupRooms {
    pub(super) async fn admit(
        &self,
        re: u64,
        identity: &Identity,
        device: &DeviceId,
        group: GroupId,
    ) -> Result<ServerFrame, ErrorCode> {
        let right = self.right(identity, group).await?;
        if let RoomRight::Refused(code) = right {
            return Err(code);
        }
        let room = format!("{}:{}:{}", self.cluster_id, identity.app, group.0);
        // Only a server with `auto_create: false` needs this. Others may be reached by clients, but not by this node.
        if !matches!(timeout(CREATE_TIMEOUT, Box::pin(self.server.create_room(&room))).await, Ok(Ok(()))) {
            tracing::debug!("cannot create a room at LiveKit");
        }
        let LiveKitToken { jwt, until_ms } =
            self.server.join_token(&room, &identity.user, device, right == RoomRight::Speak);
        Ok(ServerFrame::CallRoom { re, url: self.server.url.clone(), room, token: Token(jwt), until_ms })
    }

    fn group_of(&self, room: &str) -> Option<(AppId, GroupId)> {
        let (app, group) = room.strip_prefix(&self.cluster_id)?.strip_prefix(':')?.split_once(':')?;
        Some((AppId::new(app).ok()?, GroupId(group.parse().ok()?)))
    }

    /// A member may speak who may write. An error means that the right is not known now.
    async fn right(&self, identity: &Identity, group: GroupId) -> Result<RoomRight, ErrorCode> {
        let Identity { app, user } = identity;
        let group = ConversationId::Group(group);
        let restraint = self.containments.restraint(identity, 0);
        let right = read_fresh(&self.cluster, self.cluster.conversation_shard(app, &group), |view| {
            let is_dissolved = query::group_settings(view, app, &group)?.is_some_and(|settings| settings.dissolved);
            Ok(match query::count_recipients(view, (app, &group), user, false, clock::unix_ms())? {
                Err(ErrorCode::NotAMember) => RoomRight::Refused(ErrorCode::NotAMember),
                _ if is_dissolved => RoomRight::Refused(ErrorCode::GroupDissolved),
                _ if restraint.quarantines(&group) => RoomRight::Refused(ErrorCode::GroupQuarantined),
                Ok(_) if restraint.forbids_visible_activity().is_none() => RoomRight::Speak,
                _ => RoomRight::Listen,
            })
        });
        match right.await? {
            refused @ RoomRight::Refused(_) => Ok(refused),
            _ if self.is_locked_out(identity).await? => Ok(RoomRight::Refused(ErrorCode::Forbidden)),
            right => Ok(right),
        }
    }

    async fn is_locked_out(&self, identity: &Identity) -> Result<bool, ErrorCode> {
        let Identity { app, user } = identity;
        let cluster = &self.cluster;
        let record = read_fresh(cluster, ShardId::META, |view| query::app(view, app)).await?;
        let status = read_fresh(cluster, cluster.home_shard(app, user), |view| account_status(view, app, user)).await?;
        let is_frozen = record.is_some_and(|record| record.frozen);
        Ok(is_frozen || status != AccountStatus::Active || self.containments.keeps_out(identity))
    }

    /// Runs as long as the node does. Of several failures in a row, the first is logged.
    pub(super) async fn run_sweeps(self: Arc<Self>) {
        let mut has_failed = false;
        loop {
            tokio::time::sleep(SWEEP_PAUSE).await;
            if self.cluster.leader(ShardId::META) != Some(self.cluster.node()) {
                continue;
            }
            let failure = self.sweep().await.err();
            if let Some(error) = failure.as_ref().filter(|_| !has_failed) {
                tracing::warn!(%error, "cannot check LiveKit's rooms, so removed members may stay in a call");
            }
            has_failed = failure.is_some();
        }
    }

    /// A failure at one room or participant does not spare the others.
    async fn sweep(&self) -> anyhow::Result<()> {
        let sweeps = stream::iter(self.server.rooms().await?).map(|room| self.sweep_room(room));
        sweeps.buffer_unordered(CONCURRENT_ROOMS).collect::<Vec<_>>().await.into_iter().collect()
    }

    async fn sweep_room(&self, room: String) -> anyhow::Result<()> {
        let Some((app, group)) = self.group_of(&room) else { return Ok(()) };
        let mut result = Ok(());
        for participant in self.server.participants(&room).await?.into_iter().filter(RoomParticipant::is_person) {
            result = result.and(match self.may_stay(&app, group, &participant).await {
                Ok(true) => Ok(()),
                Ok(false) => self.server.remove(&room, &participant.identity).await,
                Err(code) => Err(anyhow!("cannot read a group: {}", code.name())),
            });
        }
        result
    }

    async fn may_stay(&self, app: &AppId, group: GroupId, participant: &RoomParticipant) -> Result<bool, ErrorCode> {
        let Some(user) = participant.user() else { return Ok(false) };
        Ok(match self.right(&Identity { app: app.clone(), user }, group).await? {
            RoomRight::Speak => true,
            RoomRight::Listen => !participant.can_publish(),
            RoomRight::Refused(_) => false,
        })
    }
}
