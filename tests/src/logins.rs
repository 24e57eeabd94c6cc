//! Logins with a password, or as a device that stays logged in, frame by frame.

use anyhow::{Context, Result};
use chat::ids::NodeId;
use serde_json::{Value, json};

use crate::TestStage;
use crate::raw::Raw;

/// A client that logs in on `node`, and the answer.
pub async fn login(stage: &TestStage, node: NodeId, device: &str, auth: Value) -> Result<(Raw, Value)> {
    let mut raw = Raw::connect(&stage.cluster.client_url(node)?, stage.cluster.ca_pem()).await?;
    let device = json!({"id": device, "platform": "test", "name": device});
    raw.text(json!({"id": 1, "type": "login", "auth": auth, "device": device, "stay": true}).to_string()).await?;
    let answer = raw.frame().await?;
    Ok((raw, answer))
}

pub fn password(user: &str, password: &str) -> Value {
    json!({"password": {"app": "main", "user": user, "password": password}})
}

/// The credentials of a device that stays logged in.
pub fn stay(hello: &Value) -> Result<Value> {
    let secret = hello["stay"].as_str().with_context(|| format!("a secret: {hello}"))?;
    Ok(json!({"stay": {"app": "main", "user": hello["user"], "secret": secret}}))
}

/// Sends a request, and returns the answer.
pub async fn ask(raw: &mut Raw, request: Value) -> Result<Value> {
    raw.text(request.to_string()).await?;
    raw.frame().await
}
