//! Runs against Campanile: users log in with tokens, the client crate creates the groups, and histories and digests are
//! compared at the end.

use std::sync::Arc;
use std::time::Duration;

use campanile_client::Client;
use chat::ids::{ConversationId, ShardId, UserId};
use chat::limits;
use chat::wire::Credentials;
use futures_util::{StreamExt, TryStreamExt};
use node_auth::signer::TokenSigner;
use node_control::status::NewUser;

use super::watch::Conductor;
use super::{MeasuredLoad, RunError, RunPlan, RunStage, verify};
use crate::engine::LoadConnector;
use crate::ledger::new_run;
use crate::progress::Progress;
use crate::protocol::campanile::{Campanile, RunConversation, RunParticipants, group_id};
use crate::target::{ClusterAccess, TargetOptions, unix_ms};
use crate::usage::{Server, WatchedProcess};
use crate::workload::Shape;

/// Groups created at once.
const GROUPS_AT_ONCE: usize = 8;
/// Each request opens a connection, and the admin listener refuses too many new ones from one address.
const ACCOUNTS_AT_ONCE: usize = limits::ADMIN_GUESTS_PER_ADDRESS / 2;
const TOKEN_LIFETIME: Duration = Duration::from_secs(20 * 3_600);

/// A cluster and its processes.
pub struct ClusterUnderTest {
    pub options: TargetOptions,
    pub processes: Vec<WatchedProcess>,
    pub runtime: tokio::runtime::Runtime,
    /// Called when everything is ready. The load begins when it returns.
    pub gate: fn() -> Result<(), RunError>,
}

impl ClusterUnderTest {
    /// The nodes' processes if they are known, and otherwise their admin listeners.
    pub(super) fn servers(&self) -> Vec<Server> {
        if !self.processes.is_empty() {
            return self.processes.iter().cloned().map(Server::Local).collect();
        }
        let remote = |admin| Server::Remote { admin, runtime: self.runtime.handle().clone() };
        self.options.admins.iter().cloned().map(remote).collect()
    }
}

/// Runs everything from the first login to the last check. `conduct` gets the shard of each group. The conductor and
/// the shards are returned along with the measurements.
pub fn run<C: Conductor>(
    cluster: &ClusterUnderTest,
    plan: &RunPlan,
    conduct: impl FnOnce(&[ShardId]) -> Result<C, RunError>,
    progress: Progress,
) -> Result<(MeasuredLoad, C, Vec<ShardId>), RunError> {
    let connector = LoadConnector::new(&cluster.options.urls, &cluster.options.ca_pem)?;
    let connector = connector.with_sources(&plan.sources, plan.shape.users as usize)?;
    let run = new_run();
    let began_ms = unix_ms();
    let target = ClusterAccess::new(cluster.options.clone())?;
    let users = user_names(run, plan.shape.users);
    let conversations = conversations(run, began_ms, &plan.shape);
    let protocol = Arc::new(Campanile::new(RunParticipants {
        run,
        began_ms,
        tokens: sign(&cluster.options, &users)?,
        users: users.clone(),
        conversations: conversations.clone(),
        lane_users: plan.shape.lane_users(),
        device: "bench".to_owned(),
        habits: plan.habits,
    }));
    let shards = cluster.runtime.block_on(shards(cluster, &protocol, &conversations));
    let mut conductor = conduct(&shards)?;
    if plan.accounts_first {
        cluster.runtime.block_on(make_accounts(&target, &users))?;
    }
    let silent: Vec<String> = (0..plan.silent).map(|number| format!("b{run:08x}-s{number}")).collect();
    if !silent.is_empty() {
        cluster.runtime.block_on(make_accounts(&target, &silent))?;
    }
    let groups = plan.shape.groups.iter().filter(|group| !group.private);
    // A private conversation begins with its first message.
    let joining = groups.map(|group| group.members.len() as u64).sum();
    let stage = RunStage { plan, connector, processes: &cluster.servers(), joining, progress, gate: cluster.gate };
    let make = || cluster.runtime.block_on(make_groups(&target, &users, &silent, &conversations, &plan.shape));
    let mut measured = stage.play(&protocol, make, &mut conductor)?;
    let target = conductor.present().map_or(Ok(target), ClusterAccess::new)?;
    let checking = verify::check(&target, &protocol, &users, plan, &mut measured, progress);
    cluster.runtime.block_on(checking);
    Ok((measured, conductor, shards))
}

/// The shard of each conversation. Empty if the cluster's status is not available.
async fn shards(cluster: &ClusterUnderTest, protocol: &Campanile, conversations: &[RunConversation]) -> Vec<ShardId> {
    let Some(admin) = cluster.options.admins.first() else { return Vec::new() };
    let Ok(status) = admin.status().await else { return Vec::new() };
    // One of them is the metadata shard.
    let count = status.cluster.shards.len().saturating_sub(1) as u16;
    let conversations = (0..conversations.len() as u32).map(|place| protocol.conversation(place).parse());
    let shard = |id: Result<ConversationId, _>| Some(ShardId::of_conversation(&cluster.options.app, &id.ok()?, count));
    conversations.filter_map(shard).collect()
}

/// Creates accounts without connections, through the admin listener.
async fn make_accounts(target: &ClusterAccess, users: &[String]) -> Result<(), RunError> {
    let Some(admin) = target.admins.first() else {
        return Err(RunError::Usage(
            "accounts are created through the admin listener: add --admin and --admin-token".to_owned(),
        ));
    };
    let failed = |e: &dyn std::fmt::Display| RunError::Unhealthy(format!("cannot create an account: {e}"));
    let making = users.iter().map(|user| async move {
        let user = UserId::new(user.as_str()).map_err(|e| failed(&e))?;
        let account = NewUser { app: target.app.clone(), user, password: None };
        admin.call(&account).await.map(drop).map_err(|e| failed(&e))
    });
    futures_util::stream::iter(making).buffer_unordered(ACCOUNTS_AT_ONCE).try_collect::<()>().await
}

fn user_names(run: u32, users: u32) -> Vec<String> {
    (0..users).map(|number| format!("b{run:08x}-u{number}")).collect()
}

fn conversations(run: u32, began_ms: u64, shape: &Shape) -> Vec<RunConversation> {
    let place = |(number, group): (usize, &crate::workload::GroupShape)| match group.members[..] {
        [a, b] if group.private => RunConversation::Pair(a, b),
        _ => RunConversation::Group(group_id(run, began_ms, number as u32)),
    };
    shape.groups.iter().enumerate().map(place).collect()
}

/// Signs a token for each user, on all cores.
fn sign(options: &TargetOptions, users: &[String]) -> Result<Vec<String>, RunError> {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let signer = TokenSigner::new(options.app.clone(), &options.app_key_pem)
        .map_err(crate::target::TargetError::from)?
        .with_lifetime(TOKEN_LIFETIME);
    let one = |user: &String| -> Result<String, crate::target::TargetError> {
        match signer.credentials(&UserId::new(user.as_str())?)? {
            Credentials::Token(token) => Ok(token),
            _ => Ok(String::new()),
        }
    };
    let share = users.len().div_ceil(cores).max(1);
    std::thread::scope(|scope| {
        let parts: Vec<_> = users
            .chunks(share)
            .map(|part| scope.spawn(|| part.iter().map(one).collect::<Result<Vec<String>, _>>()))
            .collect();
        let mut tokens = Vec::with_capacity(users.len());
        for part in parts {
            let part =
                part.join().map_err(|_| RunError::Unhealthy("a thread that signs tokens panicked".to_owned()))?;
            tokens.extend(part?);
        }
        Ok(tokens)
    })
}

/// The first member of each group creates it, over a connection of its own. The silent users are members of the first
/// group.
async fn make_groups(
    target: &ClusterAccess,
    users: &[String],
    silent: &[String],
    conversations: &[RunConversation],
    shape: &Shape,
) -> Result<(), RunError> {
    let groups =
        conversations.iter().zip(&shape.groups).enumerate().filter_map(|(number, (place, group))| match place {
            RunConversation::Group(id) => Some((number, *id, group)),
            RunConversation::Pair(..) => None,
        });
    let making = groups.map(|(number, id, group)| async move {
        let failed =
            |what: &str, e: &dyn std::fmt::Display| RunError::Unhealthy(format!("cannot {what} group {number}: {e}"));
        let silent = if number == 0 { silent } else { &[] };
        let ids: Vec<UserId> = group
            .members
            .iter()
            .map(|member| &users[*member as usize])
            .chain(silent)
            .map(|name| UserId::new(name.as_str()))
            .collect::<Result<_, _>>()
            .map_err(|e| failed("name", &e))?;
        let options = target.client(&ids[0], "bench-setup", number)?;
        let (client, _events) = Client::connect(options).await.map_err(|e| failed("log in for", &e))?;
        let mut pages = ids[1..].chunks(limits::INVITE_USERS);
        let first = pages.next().unwrap_or_default().to_vec();
        client.create_group(id, format!("bench {number}"), first).await.map_err(|e| failed("create", &e))?;
        for page in pages {
            client.invite(id, page.to_vec()).await.map_err(|e| failed("invite members to", &e))?;
        }
        Ok::<(), RunError>(())
    });
    futures_util::stream::iter(making).buffer_unordered(GROUPS_AT_ONCE).try_collect::<()>().await
}
