//! The frames that a viewer exchanges with a node or with NATS. Pure.

use std::collections::VecDeque;

use anyhow::{Context, Result, bail};
use chat::ids::GroupId;
use chat::wire::{Body, Credentials, EventContent, PATH, SUBPROTOCOL, ServerFrame, WireEvent};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::screen::{RoomLine, ViewerScreen};
use super::tally::CrowdTally;
use crate::protocol::nats::CONNECT;
use crate::protocol::nats::wire::{self, NatsOperation};
use crate::protocol::{Handshake, Outbox};

/// Parsed frames to keep. The viewers of one worker of a node all receive the same bytes.
const KNOWN_FRAMES: usize = 256;
pub(super) const NATS_SUBJECT: &str = "sale";

#[derive(Clone, Serialize, Deserialize)]
pub(super) enum RoomSource {
    Campanile { group: GroupId, auth: Credentials },
    Nats,
}

impl RoomSource {
    pub(super) fn handshake(&self) -> Handshake {
        match self {
            Self::Campanile { .. } => Handshake { path: PATH.to_owned(), subprotocol: Some(SUBPROTOCOL.to_owned()) },
            Self::Nats => Handshake { path: "/".to_owned(), subprotocol: None },
        }
    }
}

/// The state of one connection.
#[derive(Default)]
pub(super) struct ViewerSession {
    pub(super) screen: ViewerScreen,
    pub(super) logged_in: bool,
    /// The beginning of a NATS operation that continues in the next frame.
    partial: Vec<u8>,
}

enum RoomUpdate {
    Lines { lines: Vec<RoomLine>, reset: bool },
    Count(u64),
}

/// Reads the frames of all viewers of a generator.
pub(super) struct RoomReader {
    source: RoomSource,
    known: VecDeque<(Vec<u8>, RoomUpdate)>,
    pub(super) tally: CrowdTally,
}

impl RoomReader {
    pub(super) fn new(source: RoomSource) -> Self {
        Self { source, known: VecDeque::new(), tally: CrowdTally::default() }
    }

    pub(super) fn log_in(&self, out: &mut Outbox<'_>) {
        match &self.source {
            RoomSource::Campanile { auth, .. } => {
                let device = json!({"id": "viewer", "platform": "web", "name": ""});
                send(&json!({"id": 1, "type": "login", "auth": auth, "device": device}), out);
            }
            RoomSource::Nats => out.binary(|frame| {
                frame.extend_from_slice(CONNECT);
                frame.extend_from_slice(format!("SUB {NATS_SUBJECT} 1\r\nPING\r\n").as_bytes());
            }),
        }
    }

    /// An error ends the connection.
    pub(super) fn receive(
        &mut self,
        session: &mut ViewerSession,
        bytes: &[u8],
        now_ms: u64,
        out: &mut Outbox<'_>,
    ) -> Result<()> {
        let RoomSource::Campanile { group, .. } = self.source else {
            return self.receive_nats(session, bytes, now_ms, out);
        };
        let index = self.known.iter().position(|(known, _)| known == bytes);
        if index.is_none() {
            let Some(update) = parse(group, session, bytes, out)? else { return Ok(()) };
            self.known.truncate(KNOWN_FRAMES - 1);
            self.known.push_front((bytes.to_vec(), update));
        }
        match &self.known[index.unwrap_or(0)].1 {
            RoomUpdate::Lines { lines, reset } => {
                self.tally.delivered_bytes += bytes.len() as u64;
                session.screen.show(lines, *reset, now_ms, &mut self.tally);
            }
            RoomUpdate::Count(count) => session.screen.count = *count,
        }
        Ok(())
    }

    fn receive_nats(
        &mut self,
        session: &mut ViewerSession,
        bytes: &[u8],
        now_ms: u64,
        out: &mut Outbox<'_>,
    ) -> Result<()> {
        let joined;
        let mut rest = bytes;
        if !session.partial.is_empty() {
            joined = [&session.partial, bytes].concat();
            rest = &joined;
        }
        while let Some((operation, end)) = wire::next(rest)? {
            match operation {
                NatsOperation::Message(message) => {
                    let line = nats_line(message.payload).context("a message that was never sent")?;
                    self.tally.delivered_bytes += message.payload.len() as u64;
                    session.screen.show(&[line], false, now_ms, &mut self.tally);
                }
                NatsOperation::Pong => {
                    session.logged_in = true;
                    session.screen.show(&[], false, now_ms, &mut self.tally);
                }
                NatsOperation::Ping => out.binary(|frame| frame.extend_from_slice(b"PONG\r\n")),
                NatsOperation::Error(why) => bail!("{why}"),
                NatsOperation::Info | NatsOperation::Ok => {}
            }
            rest = &rest[end..];
        }
        session.partial = rest.to_vec();
        Ok(())
    }
}

fn parse(
    group: GroupId,
    session: &mut ViewerSession,
    bytes: &[u8],
    out: &mut Outbox<'_>,
) -> Result<Option<RoomUpdate>> {
    Ok(match ServerFrame::from_json(str::from_utf8(bytes)?)? {
        ServerFrame::Live { events, reset, .. } => {
            Some(RoomUpdate::Lines { lines: events.iter().filter_map(line).collect(), reset })
        }
        ServerFrame::LiveCounts { viewers, .. } => Some(RoomUpdate::Count(viewers)),
        ServerFrame::Hello { .. } => {
            session.logged_in = true;
            send(&json!({"id": 2, "type": "watch_room", "group": group}), out);
            None
        }
        ServerFrame::Unwatched { reason, .. } => bail!("unwatched: {reason:?}"),
        ServerFrame::Error { error, .. } => bail!("C{} {}", error.code, error.name),
        _ => None,
    })
}

fn line(event: &WireEvent) -> Option<RoomLine> {
    match &event.content {
        EventContent::Message { body: Some(Body::Text { text }), .. } => Some(RoomLine::of_text(event.seq, text)),
        EventContent::Recalled { .. } => Some(RoomLine::Recall),
        _ => None,
    }
}

/// A message for NATS, filled up to `bytes`.
pub(super) fn nats_payload(seq: u64, text: &str, bytes: usize) -> String {
    format!("{:bytes$}", format!("{seq}|{text}|"))
}

fn nats_line(payload: &[u8]) -> Option<RoomLine> {
    let mut fields = payload.split(|byte| *byte == b'|');
    Some(RoomLine::of_text(wire::number(fields.next()?)?, std::str::from_utf8(fields.next()?).ok()?))
}

fn send(request: &serde_json::Value, out: &mut Outbox<'_>) {
    out.text(|frame| frame.extend_from_slice(request.to_string().as_bytes()));
}
