//! The metadata shard, for requests of operators: reads, changes, and the reasons for refusals.

use chat::app::AppCommand;
use chat::command::{ClusterCommand, Command, Outcome};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId};
use chat::limits;
use chat::state::query;
use chat::state::record::App;
use cluster::{Cluster, Proposed, ShardView};

use crate::operator_error::OperatorRefusal;

/// Returns the metadata shard with everything that was committed before the call.
pub async fn read(cluster: &Cluster) -> Result<ShardView, OperatorRefusal> {
    read_shard(cluster, ShardId::META).await
}

/// Returns any shard of this node with everything that was committed before the call.
pub async fn read_shard(cluster: &Cluster, shard: ShardId) -> Result<ShardView, OperatorRefusal> {
    cluster.read_barrier(shard).await?;
    cluster.view(shard).ok_or_else(|| OperatorRefusal::internal("this node does not have the shard"))
}

pub fn require_app(meta: &ShardView, app: &AppId) -> Result<App, OperatorRefusal> {
    let unknown = || OperatorRefusal::new(ErrorCode::AppNotFound, format!("there is no app {app}"));
    query::app(meta, app)?.ok_or_else(unknown)
}

/// The result of a command that the metadata shard has applied.
pub struct AppliedChange {
    /// The number that the command returned, or 0.
    pub seq: u64,
    /// The command changed nothing.
    pub duplicate: bool,
    /// The log entry of the command.
    pub index: u64,
}

/// Proposes a command. `explain` returns the message for the operator if it is rejected.
pub async fn submit(
    cluster: &Cluster,
    command: Command,
    explain: impl FnOnce(ErrorCode) -> String,
) -> Result<AppliedChange, OperatorRefusal> {
    let Proposed { outcome, index } = cluster.submit(ShardId::META, command).await?;
    match outcome {
        Outcome::Applied { seq, duplicate } => Ok(AppliedChange { seq, duplicate, index }),
        Outcome::Rejected(code) => Err(OperatorRefusal::new(code, explain(code))),
    }
}

/// Proposes a change of an app.
pub async fn change_app(cluster: &Cluster, app: &AppId, command: AppCommand) -> Result<(), OperatorRefusal> {
    let proposed = Command::Cluster(ClusterCommand::App { app: app.clone(), command: command.clone() });
    submit(cluster, proposed, |code| explain_refusal(code, app, &command)).await.map(drop)
}

/// Explains to an operator why an app was not changed.
fn explain_refusal(code: ErrorCode, app: &AppId, command: &AppCommand) -> String {
    match (code, command) {
        (ErrorCode::AppNotFound, _) => format!("there is no app {app}"),
        (ErrorCode::AppExists, _) => format!("app {app} already exists"),
        (ErrorCode::NoSuchResource, AppCommand::Webhook { id, .. }) => format!("app {app} has no webhook {id}"),
        (ErrorCode::IdConflict, AppCommand::Webhook { id, .. }) => {
            format!("app {app} has another webhook {id}: remove it first, or choose another id")
        }
        (ErrorCode::IdConflict, AppCommand::PublishPolicy { document }) => format!(
            "app {app} has published version {} or a later one, which cannot be changed: choose a greater number",
            document.version
        ),
        (ErrorCode::IdConflict, _) => "there is another key with this id: choose another id".to_owned(),
        (ErrorCode::LimitReached, AppCommand::Webhook { .. }) => {
            format!("an app may have {} webhooks", limits::WEBHOOKS)
        }
        (ErrorCode::LimitReached, AppCommand::Filter { .. }) => format!("an app may have {} filters", limits::FILTERS),
        (ErrorCode::LimitReached, _) => format!(
            "there may be {} apps, and each may have {} token keys, {} API keys and {} clients",
            limits::APPS,
            limits::TOKEN_KEYS,
            limits::API_KEYS,
            limits::APP_CLIENTS
        ),
        (ErrorCode::InvalidField, AppCommand::Webhook { .. }) => {
            format!("url: at most {} bytes", limits::WEBHOOK_URL_BYTES)
        }
        (ErrorCode::InvalidField, AppCommand::Filter { .. }) => format!(
            "a filter allows words of up to {} bytes, {} bytes in total, and needs an action valid for its kind",
            limits::FILTER_WORD_BYTES,
            limits::FILTER_BYTES
        ),
        (ErrorCode::InvalidField, AppCommand::Push { .. }) => "a value is empty or too long".to_owned(),
        (ErrorCode::InvalidField, AppCommand::PublishPolicy { .. }) => format!(
            "a policy needs a version above 0, and an https:// address of up to {} ASCII characters without spaces",
            limits::POLICY_URL_BYTES
        ),
        (ErrorCode::InvalidField, _) => "a value is out of range (docs/operate/apps.md has the limits)".to_owned(),
        _ => code.name().to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use chat::privacy::PolicyDocument;

    use super::*;

    #[test]
    fn a_refused_policy_is_explained_as_a_policy() {
        let document =
            PolicyDocument { version: 2, sha256: [0; 32], url: String::new(), material: false, children: false };
        let command = AppCommand::PublishPolicy { document };
        let explain = |code| explain_refusal(code, &"main".parse().unwrap(), &command);
        assert!(explain(ErrorCode::IdConflict).contains("has published version 2"));
        assert!(explain(ErrorCode::InvalidField).contains("https://"));
    }
}
