//! An invitation or an incoming webhook works only while its maker could make it now (ADR 187).

use chat::containment::Contained;
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId};
use chat::staff::StaffRole;
use chat::state::{apps, staff, team};
use chat::team::{Invitation, InvitationMaker};
use cluster::{Cluster, ShardView};
use node_auth::directory::is_staff_let_in;
use node_base::clock::unix_ms;
use node_base::fresh_read::read_failure;
use storage::StorageError;

use crate::people::containment::in_force;

/// Judges the makers of one app's grants by a view of the metadata shard.
pub(crate) struct GrantMakers<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) meta: &'a ShardView,
    pub(crate) app: &'a AppId,
}

impl GrantMakers<'_> {
    /// True also if all its uses are taken.
    pub(crate) async fn invitation_works(&self, invitation: &Invitation) -> Result<bool, ErrorCode> {
        Ok(unix_ms() < invitation.expires_ms && self.may_grant(&invitation.by).await?)
    }

    /// A webhook from before feature level 9 has no maker, and works until it is removed.
    pub(crate) async fn hook_works(&self, id: &KeyId) -> Result<bool, ErrorCode> {
        match team::hook_maker(self.meta, id).map_err(read_failure)? {
            Some(maker) => Ok(!maker.is_ended && self.may_grant(&maker.by).await?),
            None => Ok(true),
        }
    }

    async fn may_grant(&self, maker: &InvitationMaker) -> Result<bool, ErrorCode> {
        match (self.has_right(maker).map_err(read_failure)?, maker) {
            (true, InvitationMaker::Staff(name)) => is_staff_let_in(self.cluster, self.meta, name).await,
            (has_right, _) => Ok(has_right),
        }
    }

    fn has_right(&self, maker: &InvitationMaker) -> Result<bool, StorageError> {
        let Self { meta, app, .. } = *self;
        let (has_right, suspension) = match maker.clone() {
            InvitationMaker::Root => return Ok(true),
            InvitationMaker::ApiKey(key) => {
                let is_valid =
                    apps::api_key(meta, &key)?.is_some_and(|it| it.expires_ms.is_none_or(|ms| ms > unix_ms()));
                (is_valid, Contained::ApiKeyDisabled { app: app.clone(), key })
            }
            InvitationMaker::Staff(name) => {
                let Some(account) = staff::get(meta, &name)? else { return Ok(false) };
                let is_admin = account.roles.contains(&StaffRole::AppAdmin) && account.app.as_ref() == Some(app);
                (is_admin && !staff::has_expired(meta, &name, &account, unix_ms())?, Contained::StaffSuspended { name })
            }
            // The type is not exhaustive. A further kind of maker lets nobody in until it has an arm here.
            _ => return Ok(false),
        };
        Ok(has_right && in_force(meta, &suspension)?.is_none())
    }
}
