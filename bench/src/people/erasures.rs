//! Erases users while they are connected: measures when no node accepts them any more, and when all nodes have
//! destroyed the key.

use std::fmt::{Display, Formatter};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, ClientEvent, ConnectError};
use chat::app::AppChange;
use chat::ids::UserId;
use chat::wire::Target as To;
use node_control::client::AdminClient;
use node_control::erasure_certificate::verify;
use node_control::privacy::ErasureStage;
use serde::Serialize;
use serde_json::Value;

use super::sizes::POLL_INTERVAL;
use crate::backends::names;
use crate::target::ClusterAccess;
use crate::times::LatencyTimes;

/// Time limit for one erasure.
const TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Erasures {
    pub users: usize,
    /// From the request until the user's session is closed and no node accepts the user.
    pub stopped_p50_ms: f64,
    pub stopped_slowest_ms: f64,
    /// From the request until the certificate confirms that every node has destroyed the key.
    pub erased_p50_ms: f64,
    pub erased_slowest_ms: f64,
}

impl Display for Erasures {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        let Self { users, stopped_p50_ms, stopped_slowest_ms, erased_p50_ms, erased_slowest_ms } = self;
        write!(
            f,
            "{users} users erased: locked out everywhere within {stopped_p50_ms:.0} ms (median), {stopped_slowest_ms:.0} ms (slowest); key \
             destroyed on every node, and certified, within {:.1} s, {:.1} s",
            erased_p50_ms / 1e3,
            erased_slowest_ms / 1e3
        )
    }
}

pub(super) async fn run(target: &ClusterAccess, backends: &[AdminClient], users: usize) -> Result<Erasures> {
    let admin = target.admins.first().context("no admin listener is known")?;
    admin.set_app(&target.app, vec![AppChange::CoolingOffMs(0)]).await?;
    let service: Value = backends[0].get("/v1/privacy/key").await?;
    let mut stopped = LatencyTimes::default();
    let mut erased = LatencyTimes::default();
    let names = names("leaver", users + 1)?;
    // The recipient of their messages.
    Client::connect(target.client(&names[users], "desk", 0)?).await?;
    for (number, name) in names[..users].iter().enumerate() {
        let options = target.client_of_node(name, "desk", number % target.urls.len())?;
        let (client, mut events) = Client::connect(options).await?;
        client.send_text(To::User(names[users].clone()), "I am off").await?;
        let begun = Instant::now();
        target.admins[(number + 1) % target.admins.len()].erase_user(&target.app, name).await?;
        let closed = async { while !matches!(events.next().await, None | Some(ClientEvent::Closed { .. })) {} };
        tokio::time::timeout(TIMEOUT, closed).await.context("the session was not closed")?;
        for node in 0..target.urls.len() {
            while lets_in(target, name, node).await? {
                ensure!(begun.elapsed() < TIMEOUT, "{name} can still log in");
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
        stopped.record(begun.elapsed());
        loop {
            let info = admin.erasure(&target.app, name).await?;
            let certified = match &info.certificate {
                Some(text) if info.stage == ErasureStage::Erased => verify(text, &service)?.pending.is_empty(),
                _ => false,
            };
            if certified {
                break;
            }
            ensure!(begun.elapsed() < TIMEOUT, "{name} is not erased: {info:?}");
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        erased.record(begun.elapsed());
    }
    Ok(Erasures {
        users,
        stopped_p50_ms: stopped.ms(0.5),
        stopped_slowest_ms: stopped.ms(1.0),
        erased_p50_ms: erased.ms(0.5),
        erased_slowest_ms: erased.ms(1.0),
    })
}

async fn lets_in(target: &ClusterAccess, name: &UserId, node: usize) -> Result<bool> {
    match Client::connect(target.client_of_node(name, "desk", node)?).await {
        Ok(_) => Ok(true),
        Err(ConnectError::Refused(_)) => Ok(false),
        Err(other) => Err(other.into()),
    }
}
