//! Access to the servers that carry the media of calls. Media never passes through a node.
//!
//! - [`relay`]: passwords for a TURN relay. [`relay_check`] tries one, with the messages of [`stun`].
//! - [`rooms`]: who may be in a group's room. [`livekit`]: tokens and requests for the server that has the rooms.

mod livekit;
mod relay;
mod relay_check;
mod rooms;
mod stun;

use std::sync::Arc;

use chat::errors::ErrorCode;
use chat::ids::{AppId, DeviceId, GroupId, UserId};
use chat::wire::{CallSupport, ServerFrame};
use cluster::Cluster;
use node_auth::Identity;
use node_base::clock;
use node_base::config::{RelayOnly, SecretError};
use node_base::drill::is_drill_node;
use node_base::net::outbound::Outbound;

use crate::people::containment::Containments;
use livekit::LiveKit;
pub(crate) use livekit::try_livekit;
use relay::RelayAccess;
pub(crate) use relay_check::try_relay;
use rooms::GroupRooms;

pub(crate) struct CallMedia {
    is_enabled: bool,
    relay_only: RelayOnly,
    relay: Option<RelayAccess>,
    rooms: Option<Arc<GroupRooms>>,
}

impl CallMedia {
    /// Reads the secrets, and begins to watch the rooms of groups.
    pub(crate) fn start(
        outbound: &Outbound,
        cluster: &Cluster,
        containments: &Containments,
    ) -> Result<Arc<Self>, SecretError> {
        let config = outbound.config();
        let calls = &config.calls;
        let relay = RelayAccess::open(calls)?;
        let server = calls.livekit.as_ref().map(|section| LiveKit::open(section, outbound)).transpose()?;
        let rooms = server.map(|server| {
            let cluster_id = config.cluster.id.clone();
            Arc::new(GroupRooms { server, cluster_id, cluster: cluster.clone(), containments: containments.clone() })
        });
        if let Some(rooms) = rooms.clone().filter(|_| !is_drill_node()) {
            actix::spawn(Box::pin(rooms.run_sweeps()));
        }
        Ok(Arc::new(Self { is_enabled: calls.enabled, relay_only: calls.relay_only, relay, rooms }))
    }

    /// `None` if the operator has switched calls off.
    pub(crate) fn support(&self) -> Option<CallSupport> {
        self.is_enabled.then(|| CallSupport::new(self.rooms.is_some()))
    }

    /// Decides whether a new call must use the relay. Fails if it must and there is none.
    pub(crate) fn relay_only(&self, are_strangers: bool) -> Result<bool, ErrorCode> {
        let is_required = match self.relay_only {
            RelayOnly::Strangers => are_strangers,
            RelayOnly::Always => true,
            RelayOnly::Never => false,
        };
        if is_required && self.relay.is_none() { Err(ErrorCode::RelayRequired) } else { Ok(is_required) }
    }

    /// The answer to `call_servers`, for a user who is in a call.
    pub(crate) fn servers(&self, re: u64, app: &AppId, user: &UserId) -> ServerFrame {
        let until_s = clock::unix_ms() / 1_000 + relay::PASSWORD_LIFETIME_S;
        let servers = self.relay.iter().map(|relay| relay.server_for(app, user, until_s)).collect();
        ServerFrame::CallServers { re, servers, until_ms: until_s * 1_000 }
    }

    /// The answer to `call_room`.
    pub(crate) async fn room(
        &self,
        re: u64,
        identity: &Identity,
        device: &DeviceId,
        group: GroupId,
    ) -> Result<ServerFrame, ErrorCode> {
        let rooms = self.rooms.as_ref().filter(|_| self.is_enabled).ok_or(ErrorCode::Forbidden)?;
        rooms.admit(re, identity, device, group).await
    }
}
