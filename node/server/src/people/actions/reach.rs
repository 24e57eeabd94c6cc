//! The number of users that a playbook's step would affect, and the app that it would lock out, for the person who
//! approves the step.

use std::collections::BTreeSet;
use std::time::Duration;

use chat::containment::{Contained, LoginScope};
use chat::ids::{AppId, ShardId};
use chat::limits;
use chat::state::record::App;
use chat::state::{apps, query};
use cluster::{Cluster, ShardView};
use node_base::apps::{clients, quota};
use security::playbook::{Context, PlaybookEffect, Verb};
use storage::StorageError;

use super::core::{self, ActionWork};
use crate::people::actions::remote::{RemoteActions, RemoteRequest, RemoteResponse};

/// Limit for nodes to count their users. The person who approves the step is waiting.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(500);

/// The effect of a step on users.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct StepReach {
    /// Number of users that are affected now. `None` if it is unknown.
    pub(crate) users: Option<u64>,
    /// The app that would be locked out, and how.
    pub(crate) locks_out: Option<String>,
}

impl StepReach {
    pub(crate) async fn of(
        (effect, context): (&PlaybookEffect, &Context),
        cluster: &Cluster,
        remote_actions: &RemoteActions,
    ) -> Result<Self, StorageError> {
        let Some(meta) = cluster.view(ShardId::META) else { return Ok(Self::default()) };
        let all = query::apps(&meta, limits::APPS)?;
        if let Some(users) = notified_users(effect, &all, cluster)? {
            return Ok(Self { users: Some(users), locks_out: None });
        }
        let measures = match core::plan_step(effect, context).map(|plan| plan.work) {
            Ok(ActionWork::Contain { measures, .. }) => measures,
            Ok(ActionWork::Evict(intrusions)) => {
                return Ok(Self { users: Some(intrusions.len() as u64), locks_out: None });
            }
            _ => return Ok(Self::default()),
        };
        let locks_out = measures.iter().map(|what| locked_out(&meta, &all, what)).collect::<Result<Vec<_>, _>>()?;
        let mut users = 0;
        let mut apps = BTreeSet::new();
        let mut connected = Vec::new();
        for measure in measures {
            match affected_by(&measure) {
                Affected::User => users += 1,
                Affected::App(app) => drop(apps.insert(app.clone())),
                Affected::Connected => connected.push(measure),
                Affected::Group => users += members(cluster, &measure)?,
                Affected::NoUser => {}
                Affected::Unknown => {
                    return Ok(Self { users: None, locks_out: locks_out.into_iter().flatten().next() });
                }
            }
        }
        for app in apps {
            users += quota::counts(cluster, &app)?.users;
        }
        if !connected.is_empty() {
            let answers =
                remote_actions.call_all(&RemoteRequest::Concerned { what: connected }, RESPONSE_TIMEOUT).await;
            let counts = answers.iter().map(|(_, answer)| match answer {
                Some(RemoteResponse::Lingering { sessions }) => u64::from(*sessions),
                _ => 0,
            });
            users += counts.sum::<u64>();
        }
        Ok(Self { users: Some(users), locks_out: locks_out.into_iter().flatten().next() })
    }
}

/// The number of users that the step notifies. `None` if it sends no notices.
fn notified_users(
    effect: &PlaybookEffect,
    all: &[(AppId, App)],
    cluster: &Cluster,
) -> Result<Option<u64>, StorageError> {
    let targets = &effect.action.targets;
    match effect.action.verb {
        Verb::NotifyUser => Ok(Some(targets.len() as u64)),
        Verb::NotifyAnnounce => {
            let is_selected = |app: &&AppId| targets.is_empty() || targets.iter().any(|target| *target == app.as_str());
            let counts = all.iter().map(|(app, _)| app).filter(is_selected).map(|app| quota::counts(cluster, app));
            Ok(Some(counts.map(|counts| Ok(counts?.users)).sum::<Result<u64, StorageError>>()?))
        }
        _ => Ok(None),
    }
}

/// The users that a containment measure affects.
enum Affected<'a> {
    User,
    /// All users of the app.
    App(&'a AppId),
    Group,
    /// Users who are connected from this network or with this client.
    Connected,
    /// No user notices.
    NoUser,
    Unknown,
}

fn affected_by(measure: &Contained) -> Affected<'_> {
    match measure {
        Contained::LoginsEnded {
            whose: LoginScope::User(_) | LoginScope::Device(..) | LoginScope::Session(_), ..
        }
        | Contained::ExportsPaused { user: Some(_), .. }
        | Contained::AccountLocked { .. }
        | Contained::AccountMuted { .. }
        | Contained::AccountReadOnly { .. }
        | Contained::AccountChallenged { .. }
        | Contained::AccountThrottled { .. }
        | Contained::PasswordReset { .. }
        | Contained::UserKept { .. } => Affected::User,
        Contained::LoginsEnded { app, .. }
        | Contained::ExportsPaused { app, .. }
        | Contained::AppFrozen { app }
        | Contained::AppReadOnly { app }
        | Contained::AppClosed { app }
        | Contained::LinkBlocked { app, .. } => Affected::App(app),
        Contained::GroupQuarantined { .. } | Contained::GroupSlowed { .. } | Contained::ConversationKept { .. } => {
            Affected::Group
        }
        Contained::NetBlocked { .. }
        | Contained::NetChallenged { .. }
        | Contained::NetThrottled { .. }
        | Contained::ClientDenied { .. } => Affected::Connected,
        Contained::NodeIsolated { .. }
        | Contained::NodeResting { .. }
        | Contained::LogRaised { .. }
        | Contained::StaffSuspended { .. } => Affected::NoUser,
        // The users that its backend serves.
        Contained::ApiKeyDisabled { .. } => Affected::Unknown,
    }
}

fn members(cluster: &Cluster, measure: &Contained) -> Result<u64, StorageError> {
    let (Contained::GroupQuarantined { app, conversation }
    | Contained::GroupSlowed { app, conversation, .. }
    | Contained::ConversationKept { app, conversation }) = measure
    else {
        return Ok(0);
    };
    let Some(view) = cluster.view(cluster.conversation_shard(app, conversation)) else { return Ok(0) };
    Ok(query::conversation(&view, app, conversation)?.map_or(0, |conversation| conversation.members))
}

/// Describes the app that no user could enter any more, or whose backend would be locked out.
fn locked_out(meta: &ShardView, all: &[(AppId, App)], measure: &Contained) -> Result<Option<String>, StorageError> {
    Ok(match measure {
        Contained::AppFrozen { app } | Contained::AppClosed { app } => Some(format!("no user can enter app {app}")),
        Contained::ClientDenied { package, signature } => {
            let denied_client = |(app, record): &(AppId, App)| {
                let mut named = record.clients.iter().map(|client| client.as_str());
                let client = named.find(|client| clients::is_denied(client, package, signature.as_deref()))?;
                Some(format!("{client} is a client of app {app}"))
            };
            all.iter().find_map(denied_client)
        }
        Contained::ApiKeyDisabled { app, key } => {
            let keys = apps::api_keys(meta, app)?;
            let last = keys.iter().any(|(id, _)| id == key) && keys.len() == 1;
            last.then(|| format!("the backend of app {app} has no other key"))
        }
        _ => None,
    })
}
