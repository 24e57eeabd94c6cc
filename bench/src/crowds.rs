//! Measures communities of very different sizes, created through the API: bytes written per send, unread counts, and
//! the time for a page of members. None of these should depend on the size.

mod community;
mod crowd;
mod written;

use std::time::Instant;

use anyhow::{Context, Result};
use chat::ids::GroupId;
use node_control::client::AdminClient;
use uuid::Uuid;

use crate::backends::{backends, import, names};
use crate::progress::Progress;
use crate::spawn::Spawned;
use crate::target::ClusterAccess;
use crate::unfinished;
use community::{CommunityGroup, connect};
pub use crowd::CrowdResult;

/// The goal for a page of members, in milliseconds.
pub const PAGE_MS: f64 = 50.0;
/// A send into the largest community may write this many times what one into the smallest writes. The storage pages
/// that a write touches, and background writes, differ from run to run.
pub const GROWTH: f64 = 2.0;

/// Exit code: 0 if all goals are met, 1 if it was too slow or wrote too much, 4 if an unread count is wrong.
pub fn exit_code(crowds: &[CrowdResult]) -> u8 {
    if crowds.iter().any(|crowd| crowd.unread_wrong > 0) {
        return 4;
    }
    let bytes = |crowd: &CrowdResult| crowd.bytes_per_send.iter().sum::<u64>() as f64;
    let grown = match (crowds.first(), crowds.last()) {
        (Some(first), Some(last)) => bytes(last) > GROWTH * bytes(first),
        _ => false,
    };
    u8::from(grown || crowds.iter().any(|crowd| crowd.page_p50_ms >= PAGE_MS))
}

/// Creates and measures a community of each of `sizes`, one after the other.
pub async fn run(cluster: &Spawned, sizes: &[usize], sends: u32, progress: Progress) -> Result<Vec<CrowdResult>> {
    let target = ClusterAccess::new(cluster.target()?)?;
    let backends = backends(cluster, &target).await?;
    let mut crowds = Vec::new();
    let measuring = async {
        for size in sizes {
            let (community, mut crowd) = make(&target, &backends, *size, progress).await?;
            community.measure(cluster, &target, sends, &mut crowd).await?;
            progress.print_line(&crowd.to_string());
            crowds.push(crowd);
        }
        anyhow::Ok(())
    };
    let ended = Box::pin(measuring).await;
    unfinished::keep(crowds, ended)
}

async fn make(
    target: &ClusterAccess,
    backends: &[AdminClient],
    size: usize,
    progress: Progress,
) -> Result<(CommunityGroup, CrowdResult)> {
    let names = names(&format!("c{size}"), size)?;
    let started = Instant::now();
    import(backends, &names, None).await?;
    let import_s = started.elapsed().as_secs_f64();
    progress.print_line(&format!("{size} users are imported"));
    let group = GroupId(Uuid::now_v7());
    let (owner, events) = connect(target, &names[0], 0).await?;
    let started = Instant::now();
    let mut joined = vec![1];
    owner.create_group_of(chat::group::GroupKind::Community, group, format!("Crowd of {size}"), vec![]).await?;
    for names in names[1..].chunks(chat::limits::INVITE_USERS) {
        let seq = owner.invite(group, names.to_vec()).await?.seq.context("the response to an invitation has no seq")?;
        joined.extend(names.iter().map(|_| seq));
    }
    let invite_s = started.elapsed().as_secs_f64();
    progress.print_line(&format!("{size} users are members"));
    let community = CommunityGroup { group, names, joined, owner, events };
    let started = Instant::now();
    community.is_listed(target).await?;
    let crowd = CrowdResult {
        members: size,
        import_s,
        invite_s,
        listed_s: started.elapsed().as_secs_f64(),
        sends: 0,
        ack_p50_ms: 0.0,
        bytes_per_send: Vec::new(),
        records_per_send: Vec::new(),
        sampled: 0,
        unread_wrong: 0,
        page_p50_ms: 0.0,
        page_p99_ms: 0.0,
    };
    Ok((community, crowd))
}
