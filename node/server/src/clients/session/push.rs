//! The addresses at which a device gets push notifications. They are stored as one sealed JSON text.

use chat::command::UserCommand;
use chat::errors::ErrorCode;
use chat::state::query;
use chat::wire::PushTarget;
use node_auth::Identity;
use serde_json::{Map, Value, json};
use storage::TextKind;

use super::reads::{SessionReader, await_barriers, internal};
use super::work::{SessionTask, TaskInput, TaskResult};
use super::{login, user_data};

const CALL_TOKEN: &str = "call_token";

pub(super) fn set(target: Option<PushTarget>) -> SessionTask {
    let task = SessionTask::new(async move |TaskInput { reader, .. }| {
        let Some(target) = target else { return store(&reader, None).await };
        let mut target = json!(target);
        // The badge counts answers as the device's app does.
        if reader.knows_threads {
            target["threads"] = true.into();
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
    let target = target.map(seal).transpose().map_err(|_| ErrorCode::UserErased)?;
    let command = UserCommand::SetPush { device: device.clone(), target };
    login::submit_command(reader.services.clone(), reader.caller.clone(), command).await?;
    Ok(None)
}
