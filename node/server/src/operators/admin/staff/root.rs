//! The tokens of the root account, and `/v1/root-token`, which replaces them ([`chat::state::root_token`]).

use actix_web::{HttpResponse, web};
use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::staff::{RootHashes, StaffCommand};
use chat::state::root_token;
use node_base::config::is_guessable;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::containments::ContainmentChanged;
use node_control::staff::NewRootToken;
use node_control::status::metrics_token;
use parking_lot::Mutex;
use security::record::{fingerprint_of, secret_hash};

use super::StaffService;
use super::accounts::staff_command;
use crate::operators::admin::server::{AdminShared, respond};

/// The root account must work without a majority, so only this node's replica is asked.
pub(in crate::operators::admin) struct RootTokens {
    configured: RootHashes,
    /// The last answer of the replica. It stands while that is damaged, when operators need the node most.
    accepted: Mutex<Vec<RootHashes>>,
}

fn hashes_of(token: &str) -> RootHashes {
    RootHashes { token: secret_hash(token), metrics: secret_hash(&metrics_token(token)) }
}

/// The name in audit records of the root token with this hash.
pub(super) fn recorded_name(hash: [u8; 32]) -> String {
    format!("admin token {}", fingerprint_of(hash))
}

impl RootTokens {
    pub(in crate::operators::admin) fn new(configured: &str) -> Self {
        let configured = hashes_of(configured);
        Self { configured, accepted: Mutex::new(vec![configured]) }
    }

    pub(super) fn is_root(&self, token: &str, staff: Option<&StaffService>) -> bool {
        // A `blake3::Hash` is compared in constant time.
        self.read(staff).iter().any(|hashes| blake3::Hash::from_bytes(secret_hash(token)) == hashes.token)
    }

    pub(super) fn is_for_metrics(&self, token: &str, staff: Option<&StaffService>) -> bool {
        self.read(staff).iter().any(|hashes| blake3::Hash::from_bytes(secret_hash(token)) == hashes.metrics)
    }

    /// The names of the root account in audit records, also those of replaced tokens.
    pub(in crate::operators::admin) fn recorded_names(&self, staff: &StaffService) -> Vec<String> {
        let retired = staff.cluster.view_here(ShardId::META).and_then(|meta| root_token::retired(&meta).ok());
        let accepted = self.read(Some(staff)).into_iter().map(|hashes| hashes.token);
        accepted.chain(retired.unwrap_or_default()).map(recorded_name).collect()
    }

    fn read(&self, staff: Option<&StaffService>) -> Vec<RootHashes> {
        let mut accepted = self.accepted.lock();
        if let Some(meta) = staff.and_then(|staff| staff.cluster.view_here(ShardId::META))
            // A replica that is being filled anew knows of no replacement yet.
            && matches!(root_token::secrets(&meta), Ok(Some(_)))
            && let Ok(current) = root_token::accepted(&meta, self.configured)
        {
            *accepted = current;
        }
        accepted.clone()
    }
}

pub(crate) async fn replace(
    service: web::Data<StaffService>,
    shared: web::Data<AdminShared>,
    body: web::Json<NewRootToken>,
) -> HttpResponse {
    respond(Box::pin(replace_token(&service, &shared.root, &body.token)).await)
}

async fn replace_token(
    service: &StaffService,
    root: &RootTokens,
    token: &str,
) -> Result<ContainmentChanged, OperatorRefusal> {
    if is_guessable(token) || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(OperatorRefusal::invalid("token: expected at least 16 random letters and digits"));
    }
    let mut seed = [0; 32];
    getrandom::fill(&mut seed).map_err(OperatorRefusal::internal)?;
    let command = StaffCommand::ReplaceRoot { hashes: hashes_of(token), configured: root.configured.token, seed };
    let explain = |code: ErrorCode| match code {
        ErrorCode::IdConflict => "token: the cluster has used this token before".to_owned(),
        other => other.name().to_owned(),
    };
    let applied = metadata::submit(&service.cluster, staff_command(command), explain).await?;
    service.cluster.wait_applied(ShardId::META, applied.index).await?;
    // From now on the old token also fails if the replica gets damaged.
    root.read(Some(service));
    Ok(ContainmentChanged { changed: !applied.duplicate })
}
