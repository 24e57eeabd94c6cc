//! Data copies of an account with many messages.

use std::fmt::{Display, Formatter};
use std::io::Read;
use std::time::Instant;

use anyhow::{Context, Result};
use campanile_client::Client;
use chat::ids::UserId;
use chat::privacy::Right;
use chat::wire::Target as To;
use futures_util::{StreamExt, TryStreamExt, stream};
use node_control::client::AdminClient;
use serde::Serialize;
use uuid::Uuid;

use crate::backends::names;
use crate::progress::Progress;
use crate::target::ClusterAccess;

/// Number of conversation partners, and of sends in flight.
const FRIENDS: usize = 20;
const AT_ONCE: usize = 128;

#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct CopiesResult {
    pub messages: usize,
    pub copies: usize,
    /// Bytes of the last copy.
    pub bytes: usize,
    /// Difference between the messages sent and those in a copy, summed over all copies.
    pub missing: usize,
    /// From the request to the last byte.
    pub median_ms: f64,
    pub slowest_ms: f64,
}

impl Display for CopiesResult {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        let Self { messages, copies, bytes, missing, median_ms, slowest_ms } = self;
        let mib = *bytes as f64 / f64::from(1 << 20);
        write!(
            f,
            "{copies} copies of an account with {messages} messages, {mib:.1} MiB each: median {:.1} s, slowest {:.1} s; {missing} missing",
            median_ms / 1e3,
            slowest_ms / 1e3
        )
    }
}

pub(super) async fn run(
    target: &ClusterAccess,
    backends: &[AdminClient],
    messages: usize,
    copies: usize,
    progress: Progress,
) -> Result<CopiesResult> {
    let name = UserId::new("chronicler")?;
    let (client, events) = Client::connect(target.client(&name, "desk", 0)?).await?;
    // The events are not needed.
    drop(events);
    let friends = names("friend", FRIENDS)?;
    for friend in &friends {
        Client::connect(target.client(friend, "desk", 0)?).await?;
    }
    let send = |number: usize| {
        let client = client.clone();
        let to = To::User(friends[number % FRIENDS].clone());
        async move { client.send_text(to, format!("line {number} of a long story")).await.map(drop) }
    };
    stream::iter((0..messages).map(send)).buffer_unordered(AT_ONCE).try_collect::<()>().await?;
    progress.print_line(&format!("{messages} messages are sent"));

    let mut took = Vec::new();
    let mut missing = 0;
    let mut bytes = 0;
    for number in 0..copies {
        let begun = Instant::now();
        let asked = client.ask_right(Uuid::now_v7(), Right::Access, target.credentials(&name)?).await?;
        let path = asked.archive.context("the response has no archive")?;
        let mut archive = Vec::new();
        backends[number % backends.len()].fetch(&path, &mut archive).await?;
        took.push(begun.elapsed().as_secs_f64() * 1e3);
        missing += messages.abs_diff(lines(&archive)?);
        bytes = archive.len();
    }
    took.sort_by(f64::total_cmp);
    Ok(CopiesResult { messages, copies, bytes, missing, median_ms: took[copies / 2], slowest_ms: took[copies - 1] })
}

/// Counts the messages in an archive: one per line.
pub(crate) fn lines(archive: &[u8]) -> Result<usize> {
    let mut lines = 0;
    for entry in tar::Archive::new(archive).entries()? {
        let mut entry = entry?;
        if entry.path()?.starts_with("messages") {
            let mut text = String::new();
            entry.read_to_string(&mut text)?;
            lines += text.lines().count();
        }
    }
    Ok(lines)
}
