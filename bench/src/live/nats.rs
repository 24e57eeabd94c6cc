//! Sends a sale's messages through NATS core: at the same times, with the same size, and to as many viewers and nodes.

use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use super::audience::LiveAudience;
use super::figures::LiveFigures;
use super::frames::{NATS_SUBJECT, RoomSource, nats_payload};
use super::generator::ViewersJob;
use super::options::SaleOptions;
use super::sale::SaleRecording;
use super::screen::OFFER;
use crate::progress::Progress;
use crate::protocol::nats::CONNECT;
use crate::systems::NatsCore;
use crate::target::unix_ms;

/// No message of a room has this `seq`, because its creation does.
const WELCOME_SEQ: u64 = 1;
/// This also covers the ping that NATS sends two seconds after a login.
const WELCOME_INTERVAL: Duration = Duration::from_secs(4);
const WELCOME_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) async fn replay(
    recording: &SaleRecording,
    options: SaleOptions,
    figures: &mut LiveFigures,
    progress: Progress,
) -> Result<()> {
    progress.print_line("the same with NATS core");
    let figures = figures.nats.insert(Box::default());
    let nats = tokio::task::spawn_blocking(move || NatsCore::start(options.nodes)).await??;
    let job = ViewersJob {
        urls: nats.urls(),
        ca_pem: nats.ca_pem.clone(),
        source: RoomSource::Nats,
        arrivals_per_s: options.arrivals_per_s,
    };
    let mut audience = LiveAudience::start(job, options.viewers, nats.processes(), progress).await?;
    audience.arrive(figures).await?;

    let mut publisher = TcpStream::connect((Ipv4Addr::LOCALHOST, nats.publisher_port())).await?;
    publisher.set_nodelay(true)?;
    publisher.write_all(CONNECT).await?;
    let mut publish = async |seq: u64, text: &str| {
        let payload = nats_payload(seq, text, recording.bytes);
        // The publisher does not read, so it answers pings without having seen them.
        publisher.write_all(format!("PUB {NATS_SUBJECT} {}\r\n{payload}\r\nPONG\r\n", payload.len()).as_bytes()).await
    };
    // NATS drops messages for a node whose subscriptions it has not learned of yet.
    let begun = Instant::now();
    while audience.tally().await?.reached(WELCOME_SEQ) < u64::from(options.viewers) {
        ensure!(begun.elapsed() < WELCOME_TIMEOUT, "NATS does not reach all viewers");
        publish(WELCOME_SEQ, "").await?;
        tokio::time::sleep(WELCOME_INTERVAL).await;
    }

    let before = audience.mark().await?;
    for message in &recording.messages {
        tokio::time::sleep_until((before.time + message.at).into()).await;
        let text = if message.is_offer { format!("{OFFER}{}", unix_ms()) } else { String::new() };
        publish(message.seq, &text).await?;
    }
    let seqs = recording.messages.iter().map(|message| message.seq).chain([WELCOME_SEQ]);
    let offers = recording.messages.iter().filter(|message| message.is_offer).count();
    audience.receive(&before, seqs.clone().max().unwrap_or_default(), offers, figures).await?;
    figures.add("wrong_deliveries", audience.tally().await?.wrong(&seqs.collect()) as f64);
    Ok(())
}
