//! Status, cancellation and certificates of erasures, for users, the backends of their apps and operators.

use std::sync::Arc;

use chat::command::UserCommand;
use chat::erasure::ErasureStep;
use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::ledger::Subject;
use chat::privacy::{Right, RightCommand};
use chat::state::query;
use cluster::outcome::{code_of, propose_for};
use cluster::{Cluster, ShardView};
use node_auth::Identity;
use node_base::clock::unix_ms;
use node_control::erasure_certificate::{ErasureClaims, commitment};
use node_control::privacy::{ErasureInfo, ErasureStage};
use node_control::receipts::Receipts;
use storage::StorageError;
use storage::vault::Vault;
use uuid::Uuid;

/// Path of certificates on the client listener. The commitment follows.
pub(crate) const PATH: &str = "/v1/erasures/";

#[derive(Clone)]
pub struct ErasureService {
    cluster: Cluster,
    vault: Vault,
    receipts: Arc<Receipts>,
}

fn storage_error(error: StorageError) -> ErrorCode {
    if error.is_repairable() {
        return ErrorCode::Unavailable;
    }
    tracing::error!(event = "erasure_unreadable", %error, "cannot read the state of an erasure");
    ErrorCode::Internal
}

impl ErasureService {
    pub fn new(cluster: Cluster, vault: Vault, receipts: Arc<Receipts>) -> Self {
        Self { cluster, vault, receipts }
    }

    fn subject(&self, identity: &Identity) -> Subject {
        self.vault.name(identity.app.as_str(), Some(identity.user.as_str()))
    }

    /// Returns the path of the user's future certificate.
    pub(crate) fn path(&self, identity: &Identity) -> String {
        format!("{PATH}{}", commitment(self.subject(identity)))
    }

    async fn fresh_view(&self, shard: ShardId) -> Result<ShardView, ErrorCode> {
        self.cluster.read_barrier(shard).await.map_err(|error| code_of(&error))?;
        self.cluster.view(shard).ok_or(ErrorCode::Internal)
    }

    async fn change(&self, identity: &Identity, command: UserCommand) -> Result<bool, ErrorCode> {
        propose_for(&self.cluster, &identity.app, &identity.user, command).await
    }

    /// Requests the erasure of a user, on behalf of a caller who has the right to do so.
    pub(crate) async fn request_erasure(&self, identity: &Identity) -> Result<ErasureInfo, ErrorCode> {
        if self.vault.keys(self.subject(identity)).is_err() {
            return Err(ErrorCode::UserErased);
        }
        let command = RightCommand::Ask { id: Uuid::now_v7(), right: Right::Deletion, verified: true };
        self.change(identity, UserCommand::Right { command }).await?;
        self.state(identity).await
    }

    /// Cancels the erasure of a user.
    pub(crate) async fn cancel(&self, identity: &Identity) -> Result<ErasureInfo, ErrorCode> {
        if self.vault.keys(self.subject(identity)).is_err() {
            return Err(ErrorCode::ErasureBegun);
        }
        self.change(identity, UserCommand::Erase { step: ErasureStep::Keep }).await?;
        self.state(identity).await
    }

    pub(crate) async fn state(&self, identity: &Identity) -> Result<ErasureInfo, ErrorCode> {
        let Identity { app, user } = identity;
        let home = self.cluster.home_shard(app, user);
        let meta = self.fresh_view(ShardId::META).await?;
        self.cluster.read_barrier(home).await.map_err(|error| code_of(&error))?;
        let read = |home: &ShardView| query::erasure(home, app, user);
        let erasure = self.cluster.reading(home, read).await.ok_or(ErrorCode::Internal)?;
        let erasure = erasure.map_err(storage_error)?;
        let subject = self.subject(identity);
        let commitment = commitment(subject);
        let certificate = self.signed_certificate(&meta, subject)?;
        let info =
            ErasureInfo { stage: ErasureStage::None, asked_ms: None, keep_until_ms: None, commitment, certificate };
        if info.certificate.is_some() {
            return Ok(ErasureInfo { stage: ErasureStage::Erased, ..info });
        }
        let Some(erasure) = erasure else { return Ok(info) };
        let cooling_off_ms =
            query::app(&meta, app).map_err(storage_error)?.map_or(0, |app| app.settings.cooling_off_ms);
        let until_ms = erasure.asked_ms.saturating_add(cooling_off_ms);
        let is_due = erasure.begun_ms.is_some() || unix_ms() >= until_ms;
        let is_held = is_due && self.cluster.legal_hold_on(app, user).await.map_err(|error| code_of(&error))?.is_some();
        let stage = match erasure.begun_ms {
            _ if is_held => ErasureStage::Held,
            Some(_) => ErasureStage::Begun,
            None => ErasureStage::Waiting,
        };
        let keep_until_ms = erasure.begun_ms.is_none().then_some(until_ms);
        Ok(ErasureInfo { stage, asked_ms: Some(erasure.asked_ms), keep_until_ms, ..info })
    }

    fn signed_certificate(&self, meta: &ShardView, subject: Subject) -> Result<Option<String>, ErrorCode> {
        let certificate = query::certificate(meta, subject).map_err(storage_error)?;
        Ok(certificate.map(|known| self.receipts.sign(&ErasureClaims::new(&known, self.vault.assurance(), unix_ms()))))
    }

    /// Returns the current certificate. Nodes that were not reachable are added to it once they have destroyed the key.
    pub(crate) async fn certificate(&self, subject: Subject) -> Result<String, ErrorCode> {
        self.signed_certificate(&self.fresh_view(ShardId::META).await?, subject)?.ok_or(ErrorCode::NoSuchResource)
    }
}
