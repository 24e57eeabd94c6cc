//! Bulk data to a node behind a link of 10 Mbit/s with a round trip of 80 ms. Each transfer has to use at least half of
//! the link, and may send at most twice its bytes. Times include the start of the node.

use std::time::Instant;

use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use campanile_client::Client;
use chat::ids::{GroupId, NodeId, ShardId};
use chat::wire::Target;
use futures_util::future::try_join_all;
use futures_util::{StreamExt, TryStreamExt, stream};
use node_control::nodes::NewJoinToken;
use serde_json::json;
use tests::DEADLINE;
use tests::attachments::{address, brought, client, content, fetched, file_of, on_disk, place, send, written};
use tests::figures::{bound, figure};
use tests::machine::output;
use tests::raw::Raw;

use super::network::{Hosts, LINK_BITS_PER_S, NewHosts, ThinLink, soon, within_patience};

/// About ten seconds of the link.
const BYTES: usize = 12_000_000;
const LARGE_TEXT_BYTES: usize = 16_000;
const SMALL_TEXT_BYTES: usize = 100;
const SMALL_TEXTS: usize = 25_000;
/// The node of three that is behind the link.
const FAR: NodeId = 3;

macro_rules! rows {
    ($($name:ident: $transfer:expr;)*) => {$(
        #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
        async fn $name() -> Result<()> {
            let transfer = Box::pin($transfer).await?;
            transfer.judge(&stringify!($name).replace('_', " "))
        }
    )*};
}

rows! {
    catch_up_of_one_conversation: catch_up_of_large_texts(1);
    catch_up_of_all_shards: catch_up_of_large_texts(3);
    catch_up_of_small_messages: catch_up_of_small_texts();
    join_by_log: join(false);
    join_by_copy: join(true);
    upload_of_a_file: upload(1);
    upload_of_twelve_files: upload(12);
    download_of_a_file: download(1);
    download_of_twelve_files: download(12);
    copy_of_a_file_to_a_new_node: copy_of_file();
}

struct Transfer {
    /// What had to arrive.
    payload_bytes: u64,
    sent_bytes: u64,
    seconds: f64,
}

impl Transfer {
    /// Measures `work`, which brings [`BYTES`] to a host.
    async fn of(
        hosts: &Hosts,
        (host, link): (NodeId, Option<&ThinLink>),
        work: impl Future<Output = Result<()>>,
    ) -> Result<Self> {
        let before = hosts.bytes_to(host, link)?;
        let begun = Instant::now();
        within_patience("the transfer ends", work).await?;
        let seconds = begun.elapsed().as_secs_f64();
        Ok(Self { payload_bytes: BYTES as u64, sent_bytes: hosts.bytes_to(host, link)? - before, seconds })
    }

    fn judge(&self, what: &str) -> Result<()> {
        let share = 100.0 * (8 * self.payload_bytes) as f64 / self.seconds / LINK_BITS_PER_S as f64;
        let sent = 100.0 * self.sent_bytes as f64 / self.payload_bytes as f64;
        let megabytes = self.payload_bytes as f64 / 1e6;
        // More than all of the link, or fewer than all bytes, would be a fault of the measurement.
        let used = bound(&format!("{what}, {megabytes:.1} MB: percent of the link"), share, 50.0..=100.0);
        bound(&format!("{what}: bytes sent, in percent of its own"), sent, 90.0..=200.0).and(used)
    }
}

/// Sends texts that cannot be compressed much, to the groups in turn.
async fn send_texts(writer: &Client, groups: &[GroupId], count: usize, bytes: usize) -> Result<()> {
    let send = async |number: usize| {
        let text = STANDARD.encode(content(bytes / 4 * 3, 2 * number as u64));
        writer.send_text(Target::Group(groups[number % groups.len()]), text).await.map(drop)
    };
    // Messages that arrive together share an entry, and a log of few entries is not purged.
    let at_once = if bytes == LARGE_TEXT_BYTES { 2 } else { 32 };
    Ok(stream::iter(0..count).map(send).buffer_unordered(at_once).try_collect::<()>().await?)
}

/// Starts a node, and measures until it has applied all that node 1 has now.
async fn start_and_catch_up(hosts: &mut Hosts, node: NodeId, link: Option<&ThinLink>) -> Result<Transfer> {
    let goal = hosts.stage.cluster.admin(1)?.status().await?.cluster.shards;
    hosts.stage.cluster.start(node)?;
    let admin = hosts.stage.cluster.admin(node)?;
    let caught_up = soon("the node catches up", async || {
        let Ok(status) = admin.status().await else { return Ok(false) };
        let own = status.cluster.shards;
        Ok(goal
            .iter()
            .all(|goal| own.iter().any(|own| own.shard == goal.shard && own.held && own.applied >= goal.applied)))
    });
    Transfer::of(hosts, (node, link), caught_up).await
}

/// Three nodes, and a user of the first with a group in each shard.
async fn three_nodes() -> Result<(Hosts, Client, Vec<GroupId>)> {
    let hosts = NewHosts::new(3, 3)?.start().await?;
    hosts.bypass_link(FAR)?;
    let (alice, _events) = hosts.stage.connect("alice", &[1]).await?;
    let groups = hosts.groups(&alice, &[]).await?;
    Ok((hosts, alice, groups))
}

async fn catch_up_of_large_texts(conversations: usize) -> Result<Transfer> {
    let (mut hosts, alice, groups) = three_nodes().await?;
    hosts.stage.cluster.stop(FAR, DEADLINE).await?;
    send_texts(&alice, &groups[..conversations], BYTES / LARGE_TEXT_BYTES, LARGE_TEXT_BYTES).await?;
    let link = hosts.thin_link(FAR)?;
    let witness = hosts.stage.cluster.admin(2)?;
    let lag_is_shown = soon("another node shows the lag", async || {
        let shards = witness.status().await?.cluster.shards;
        let mut lags = shards.iter().flat_map(|shard| &shard.lag).filter(|lag| lag.node == FAR);
        let is_connected = witness.status().await?.cluster.peers.iter().any(|peer| peer.node == FAR && peer.connected);
        Ok(is_connected && lags.any(|lag| lag.entries.is_some_and(|entries| entries > 1)))
    });
    let (transfer, ()) = tokio::try_join!(start_and_catch_up(&mut hosts, FAR, Some(&link)), lag_is_shown)?;
    hosts.stage.equal_digests().await?;
    Ok(transfer)
}

/// The text is the smaller part of such an entry. So the payload is what the same catch-up sends over a fast link.
async fn catch_up_of_small_texts() -> Result<Transfer> {
    let (mut hosts, alice, groups) = three_nodes().await?;
    hosts.stage.cluster.stop(FAR, DEADLINE).await?;
    send_texts(&alice, &groups, SMALL_TEXTS, SMALL_TEXT_BYTES).await?;
    let fast = start_and_catch_up(&mut hosts, FAR, None).await?;
    figure("catch up of small messages over a fast link", format!("{:.1} s", fast.seconds))?;
    hosts.stage.cluster.stop(FAR, DEADLINE).await?;
    send_texts(&alice, &groups, SMALL_TEXTS, SMALL_TEXT_BYTES).await?;
    let link = hosts.thin_link(FAR)?;
    let thin = start_and_catch_up(&mut hosts, FAR, Some(&link)).await?;
    Ok(Transfer { payload_bytes: fast.sent_bytes, ..thin })
}

/// Lets node 2 join a cluster of one node, over the thin link. It is not started.
async fn add_far_node(hosts: &mut Hosts) -> Result<ThinLink> {
    hosts.bypass_link(2)?;
    let link = hosts.thin_link(2)?;
    let token = hosts.stage.cluster.admin(1)?.call(&NewJoinToken { uses: 1, lifetime_ms: 600_000 }).await?.token;
    let mut join = hosts.campanile(2)?;
    join.args(["node", "join", "--host", &hosts.address(2), "--token", &token, "--dir"]);
    output(join.arg(hosts.stage.cluster.dir().join("node-2")))?;
    hosts.stage.cluster.adopt(2)?;
    Ok(link)
}

async fn join(by_copy: bool) -> Result<Transfer> {
    let mut new = NewHosts::new(1, 2)?;
    new.cluster.use_setting("CAMPANILE_RETENTION__PURGE_EVERY", if by_copy { "200ms" } else { "1h" });
    let mut hosts = new.start().await?;
    let (alice, _events) = hosts.stage.connect("alice", &[1]).await?;
    let groups = hosts.groups(&alice, &[]).await?;
    send_texts(&alice, &groups, BYTES / LARGE_TEXT_BYTES, LARGE_TEXT_BYTES).await?;
    if by_copy {
        let admin = hosts.stage.cluster.admin(1)?;
        soon("the logs are purged", async || {
            Ok(admin
                .status()
                .await?
                .cluster
                .shards
                .iter()
                .all(|shard| shard.shard == ShardId::META || shard.purged > 0))
        })
        .await?;
    }
    let link = add_far_node(&mut hosts).await?;
    let transfer = start_and_catch_up(&mut hosts, 2, Some(&link)).await?;
    let shards = hosts.stage.cluster.admin(2)?.status().await?.cluster.shards;
    ensure!(shards.iter().all(|shard| shard.shard == ShardId::META || (shard.snapshots > 0) == by_copy), "{shards:?}");
    hosts.stage.cluster.wait_ready(2, DEADLINE).await?;
    Ok(transfer)
}

fn contents(files: usize) -> Vec<Vec<u8>> {
    (0..files).map(|number| content(BYTES / files, 2 * number as u64)).collect()
}

/// Begins uploads until the far node is among the homes of one, or is not.
async fn place_file(hosts: &Hosts, phone: &mut Raw, bytes: usize, is_far: bool) -> Result<String> {
    loop {
        let before = on_disk(&hosts.stage, FAR)?;
        let url = place(phone, bytes).await?;
        if (on_disk(&hosts.stage, FAR)? != before) == is_far {
            return Ok(url);
        }
    }
}

async fn upload_all(hosts: &Hosts, urls: &[String], contents: &[Vec<u8>]) -> Result<()> {
    let files = client(&hosts.stage, 1)?;
    let answers = try_join_all(urls.iter().zip(contents).map(|(url, content)| files.patch(url, 0, content))).await?;
    for (answer, content) in answers.iter().zip(contents) {
        ensure!(answer.status == 204 && answer.offset()? == content.len() as u64, "{answer:?}");
    }
    Ok(())
}

async fn terms(hosts: &Hosts) -> Result<u64> {
    Ok(hosts.stage.cluster.admin(1)?.status().await?.cluster.shards.iter().map(|shard| shard.term).sum())
}

/// Measures a transfer of files. Heartbeats must get through meanwhile.
async fn without_elections(hosts: &Hosts, work: impl Future<Output = Result<()>>) -> Result<Transfer> {
    let link = hosts.thin_link(FAR)?;
    let before = terms(hosts).await?;
    let transfer = Transfer::of(hosts, (FAR, Some(&link)), work).await?;
    bound("elections during the transfer", terms(hosts).await? - before, ..=0)?;
    Ok(transfer)
}

/// Node 1 takes files of which the far node stores a copy.
async fn upload(files: usize) -> Result<Transfer> {
    let (hosts, ..) = three_nodes().await?;
    let mut phone = hosts.stage.logged_in("alice", "phone", 1).await?;
    let contents = contents(files);
    let mut urls = Vec::new();
    for content in &contents {
        urls.push(place_file(&hosts, &mut phone, content.len(), true).await?);
    }
    let transfer = without_elections(&hosts, upload_all(&hosts, &urls, &contents)).await?;
    ensure!(written(&hosts.stage.cluster.config(FAR)?.node.data_dir) >= BYTES as u64, "the far node was left out");
    Ok(transfer)
}

/// The far node serves files of which it has no copy.
async fn download(files: usize) -> Result<Transfer> {
    let (hosts, _alice, groups) = three_nodes().await?;
    let mut phone = hosts.stage.logged_in("alice", "phone", 1).await?;
    let contents = contents(files);
    let mut urls = Vec::new();
    for content in &contents {
        urls.push(place_file(&hosts, &mut phone, content.len(), false).await?);
    }
    upload_all(&hosts, &urls, &contents).await?;
    let group = groups.first().context("a group")?.0;
    let conversation = format!("g:{group}");
    let mut addresses = Vec::new();
    for url in &urls {
        let seq = send(&mut phone, &json!({ "group": group }), url, json!({})).await?;
        let file = file_of(&mut phone, &conversation, seq).await?;
        addresses.push(address(&mut phone, &conversation, seq, &file).await?);
    }
    let fetch_all = async {
        let answers = try_join_all(addresses.iter().map(|address| fetched(&hosts.stage, FAR, address))).await?;
        ensure!(answers.iter().map(|answer| &answer.body).eq(&contents), "the files differ");
        Ok(())
    };
    without_elections(&hosts, fetch_all).await
}

/// It is measured from the first part on, because a new node gets its shards first.
async fn copy_of_file() -> Result<Transfer> {
    let mut hosts = NewHosts::new(1, 1)?.start().await?;
    let mut phone = hosts.stage.logged_in("alice", "phone", 1).await?;
    let _bob = hosts.stage.logged_in("bob", "phone", 1).await?;
    let url = brought(&client(&hosts.stage, 1)?, &mut phone, &content(BYTES, 1)).await?;
    send(&mut phone, &json!({ "user": "bob" }), &url, json!({})).await?;
    let link = add_far_node(&mut hosts).await?;
    hosts.stage.cluster.start(2)?;
    let data = &hosts.stage.cluster.config(2)?.node.data_dir;
    soon("the copy begins", async || Ok(written(data) > 0)).await?;
    let payload_bytes = BYTES as u64 - written(data);
    let copied = soon("the copy is complete", async || Ok(written(data) >= BYTES as u64));
    Ok(Transfer { payload_bytes, ..Transfer::of(&hosts, (2, Some(&link)), copied).await? })
}
