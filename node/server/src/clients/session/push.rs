//! The addresses at which a device gets push notifications. They are stored as one sealed JSON text.

use chat::command::UserCommand;
use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::state::query;
use chat::wire::PushTarget;
use cluster::ShardView;
use cluster::outcome::propose_for;
use futures_util::future::try_join_all;
use node_auth::Identity;
use node_base::fresh_read::read_fresh;
use serde_json::{Map, Value, json};
use storage::TextKind;

use super::reads::{SessionReader, await_barriers, internal};
use super::work::{SessionTask, TaskInput, TaskResult};
use super::{login, user_data};
use crate::backends::push::owners::{self, CALL_TOKEN};

const SHARED: &str = "shared";

pub(super) fn set(target: Option<PushTarget>, shared: bool) -> SessionTask {
    let task = SessionTask::new(async move |TaskInput { reader, .. }| {
        let Some(target) = target else { return store(&reader, None).await };
        let mut target = json!(target);
        // The badge counts answers as the device's app does.
        if reader.knows_threads {
            target["threads"] = true.into();
        }
        if shared {
            target[SHARED] = true.into();
        }
        // Apple renews the two tokens at different times.
        if let Some(token) = stored(&reader).await?.and_then(|mut stored| stored.remove(CALL_TOKEN)) {
            target[CALL_TOKEN] = token;
        }
        store(&reader, Some(target)).await
    });
    SessionTask { explain: user_data::explain, ..task }
}

pub(super) fn set_call_token(token: Option<String>) -> SessionTask {
    let task = SessionTask::new(async move |TaskInput { reader, .. }| {
        let Some(mut target) = stored(&reader).await? else {
            return if token.is_some() { Err(ErrorCode::InvalidField.into()) } else { Ok(None) };
        };
        match token {
            Some(token) => target.insert(CALL_TOKEN.to_owned(), token.into()),
            None => target.remove(CALL_TOKEN),
        };
        store(&reader, Some(target.into())).await
    });
    SessionTask { explain: |code| (code == ErrorCode::InvalidField).then_some("token: send set_push first"), ..task }
}

async fn stored(reader: &SessionReader) -> Result<Option<Map<String, Value>>, ErrorCode> {
    let home = reader.cluster.home_shard(&reader.caller.app, &reader.caller.user);
    await_barriers(&reader.cluster, [home].into()).await?;
    let read = move |reader: &SessionReader| {
        let Identity { app, user } = &*reader.caller;
        let all = query::pushes(&reader.view(home)?, app, user).map_err(internal)?;
        let Some((device, own)) = all.iter().find(|(device, _)| *device == *reader.device) else { return Ok(None) };
        Ok(serde_json::from_str(&reader.services.texts.open(app, user, TextKind::Push(device), &own.target)).ok())
    };
    reader.gather(read).await
}

async fn store(reader: &SessionReader, target: Option<Value>) -> TaskResult {
    let Identity { app, user } = &*reader.caller;
    let device = &*reader.device;
    let seal = |target: Value| reader.services.texts.seal(app, user, TextKind::Push(device), &target.to_string());
    let sealed = target.clone().map(seal).transpose().map_err(|_| ErrorCode::UserErased)?;
    let submit = |command| login::submit_command(reader.services.clone(), reader.caller.clone(), command);
    let taken = match target {
        Some(target) => take_over(reader, &target).await?,
        None => None,
    };
    submit(UserCommand::SetPush { device: device.clone(), target: sealed }).await?;
    if let Some(addresses) = taken {
        submit(UserCommand::IndexPush { device: device.clone(), addresses }).await?;
    }
    Ok(None)
}

/// Ends the registrations of the addresses' earlier owners: a phone was handed on, or its app was installed anew.
/// Returns the hashes of the addresses, unless the device has them already.
async fn take_over(reader: &SessionReader, target: &Value) -> Result<Option<Vec<[u8; 16]>>, ErrorCode> {
    let Identity { app, user } = &*reader.caller;
    let cluster = &reader.cluster;
    let addresses = owners::address_hashes(target);
    let own = |home: &ShardView| query::push_addresses(home, app, user, &reader.device);
    let known = read_fresh(cluster, cluster.home_shard(app, user), own).await?;
    let mut indexed = addresses.clone();
    if let Some(on_platform) = owners::address_on_platform(target, &reader.platform)
        && !is_connected_elsewhere(reader, &on_platform).await?
    {
        indexed.push(on_platform);
    }
    let is_repeated = known == indexed;
    let owners = |view: &ShardView| {
        addresses.iter().map(|address| query::push_owners(view, app, address)).collect::<Result<Vec<_>, _>>()
    };
    let found = try_join_all((1..=cluster.shards()).map(|shard| read_fresh(cluster, ShardId(shard), owners))).await;
    // Apps register at each start, which need not wait for every shard.
    let found = if is_repeated { found.unwrap_or_default() } else { found? };
    let address_of_user = owners::address_of_user(target);
    let is_shared = target[SHARED] == true;
    for (address, owners) in found.into_iter().flat_map(|of_shard| addresses.iter().zip(of_shard)) {
        let is_of_user = address_of_user == Some(*address);
        for owner in owners {
            let stays = if owner.user == *user { is_of_user || owner.device == *reader.device } else { is_shared };
            if !stays {
                let end = UserCommand::SetPush { device: owner.device, target: None };
                propose_for(cluster, app, &owner.user, end).await?;
            }
        }
    }
    Ok((!is_repeated).then_some(indexed))
}

/// Returns true if another device of the user with this address is connected. It is no earlier installation then.
async fn is_connected_elsewhere(reader: &SessionReader, address: &[u8; 16]) -> Result<bool, ErrorCode> {
    let Identity { app, user } = &*reader.caller;
    let owners = |home: &ShardView| query::push_owners(home, app, address);
    let mut others = read_fresh(&reader.cluster, reader.cluster.home_shard(app, user), owners).await?;
    others.retain(|owner| owner.user == *user && owner.device != *reader.device);
    if others.is_empty() {
        return Ok(false);
    }
    let connected = reader.services.connected_devices.devices_of(app, std::slice::from_ref(user)).await;
    Ok(connected.get(user).is_some_and(|devices| others.iter().any(|other| devices.contains(&other.device))))
}
