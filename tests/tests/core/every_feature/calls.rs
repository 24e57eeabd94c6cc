//! Calls. They have no words to mark, so they are followed by their states.

use anyhow::{Context, Result};
use serde_json::{Value, json};
use uuid::Uuid;

use super::census;
use super::copies::Unpacked;
use super::scene::Scene;
use super::talk::{HELD, MEMBER};

/// Each of two parties makes a call and misses one.
pub(super) async fn make(scene: &mut Scene) -> Result<()> {
    let start =
        |user: &str| json!({"type": "start_call", "user": user, "client_msg_id": Uuid::now_v7(), "video": true});
    let mut ends = Vec::new();
    for party in [MEMBER, HELD] {
        let at = party.private();
        let mut user = scene.user(party.name).await?;
        let mut peer = scene.user(party.peer).await?;
        let missed = peer.does(start(party.name)).await?;
        peer.does(json!({"type": "end_call", "conversation": at, "seq": missed["seq"]})).await?;
        let seq = user.does(start(party.peer)).await?["seq"].take();
        peer.does(json!({"type": "answer_call", "conversation": at, "seq": seq, "seat": Uuid::now_v7()})).await?;
        ends.push(format!("POST /v1/conversations/{at}/messages/{seq}/call/end"));
    }
    // Some records exist only while a call is open.
    census::take(scene).await?;
    for end in ends {
        scene.api(&end, json!({})).await?;
    }
    Ok(())
}

pub(super) fn are_in(scene: &Scene, copy: &Unpacked) -> Result<()> {
    let (_, lines) = copy.0.iter().find(|(path, _)| path.ends_with("calls.ndjson")).context("a file of calls")?;
    let calls = lines.lines().map(serde_json::from_str).collect::<Result<Vec<Value>, _>>()?;
    let has = |item, state| calls.iter().any(|call| call["item"] == item && call["state"] == state);
    let has_both = has("incoming_call", "cancelled") && has("outgoing_call", "completed");
    scene.check(has_both && calls.len() == 2, format_args!("the calls in a copy are {lines}"));
    Ok(())
}
