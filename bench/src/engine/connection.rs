//! One client connection: socket, TLS, WebSocket upgrade and frames. Buffers are only allocated while they hold data.

use std::io::{self, ErrorKind, Read, Write};
use std::time::Duration;

use mio::net::TcpStream;
use mio::{Events, Interest, Poll, Token};

use super::websocket::{self, CLOSE, PING, PONG};
use crate::protocol::{Handshake, Outbox};

/// Minimum free space in the buffer for a read.
const READ_BYTES: usize = 64 * 1024;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ConnectionPhase {
    Connecting,
    Upgrading,
    Open,
}

/// Read buffers of a worker, shared by its connections.
pub(crate) struct Buffers {
    /// Bytes from the socket, if they are encrypted.
    raw: Vec<u8>,
    /// Bytes without TLS.
    plain: Vec<u8>,
}

impl Buffers {
    pub(crate) fn new() -> Self {
        Self { raw: vec![0; 256 * 1024], plain: vec![0; 256 * 1024] }
    }
}

/// Waits for events of registered connections. A signal leaves `events` empty.
pub(crate) fn wait_for_events(poll: &mut Poll, events: &mut Events, within: Duration) -> io::Result<()> {
    poll.poll(events, Some(within))
        .or_else(|error| if error.kind() == ErrorKind::Interrupted { Ok(()) } else { Err(error) })
}

/// An event found while reading a connection.
#[derive(Debug)]
pub(crate) enum ConnectionStep<'a> {
    /// The WebSocket is open.
    Opened,
    Message(&'a [u8]),
}

pub(crate) struct LoadConnection {
    socket: TcpStream,
    tls: Option<Box<rustls::ClientConnection>>,
    phase: ConnectionPhase,
    /// The beginning of an incomplete frame.
    partial: Vec<u8>,
    /// The beginning of an incomplete message, from its first frames.
    fragments: Option<Vec<u8>>,
    /// Frames to send.
    out: Vec<u8>,
    /// Encrypted bytes to send, with TLS only.
    sealed: Vec<u8>,
    written: usize,
}

impl LoadConnection {
    pub(super) fn new(socket: TcpStream, tls: Option<rustls::ClientConnection>) -> Self {
        Self {
            socket,
            tls: tls.map(|mut tls| {
                tls.set_buffer_limit(None);
                Box::new(tls)
            }),
            phase: ConnectionPhase::Connecting,
            partial: Vec::new(),
            fragments: None,
            out: Vec::new(),
            sealed: Vec::new(),
            written: 0,
        }
    }

    pub(crate) fn socket(&mut self) -> &mut TcpStream {
        &mut self.socket
    }

    /// Its events will have this token.
    pub(crate) fn register(&mut self, poll: &Poll, token: usize) -> io::Result<()> {
        poll.registry().register(&mut self.socket, Token(token), Interest::READABLE | Interest::WRITABLE)
    }

    pub(crate) fn outbox(&mut self) -> Outbox<'_> {
        Outbox::new(&mut self.out)
    }

    /// Called when the socket is writable: the connection may be established.
    pub(crate) fn connected(&mut self, host: &str, handshake: &Handshake) -> io::Result<()> {
        if self.phase != ConnectionPhase::Connecting {
            return Ok(());
        }
        if let Some(error) = self.socket.take_error()? {
            return Err(error);
        }
        match self.socket.peer_addr() {
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::NotConnected => return Ok(()),
            Err(error) => return Err(error),
        }
        self.socket.set_nodelay(true)?;
        self.phase = ConnectionPhase::Upgrading;
        self.out.extend_from_slice(websocket::upgrade(host, handshake).as_bytes());
        Ok(())
    }

    /// Reads until the socket is empty. Calls `take` for each step, which may write into the outbox.
    pub(crate) fn read(
        &mut self,
        buffers: &mut Buffers,
        mut take: impl FnMut(ConnectionStep<'_>, &mut Outbox<'_>),
    ) -> io::Result<()> {
        if self.phase == ConnectionPhase::Connecting {
            return Ok(());
        }
        loop {
            let kept = self.partial.len();
            let buffer = if self.tls.is_some() { &mut buffers.raw } else { &mut buffers.plain };
            let from = if self.tls.is_some() { 0 } else { kept };
            if buffer.len() < from + READ_BYTES {
                buffer.resize((from + READ_BYTES) * 2, 0);
            }
            let asked = buffer.len() - from;
            let read = match self.socket.read(&mut buffer[from..]) {
                Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
                Ok(read) => read,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                Err(error) => return Err(error),
            };
            if self.tls.is_some() {
                self.unseal(read, buffers, &mut take)?;
            } else {
                let mut plain = std::mem::take(&mut buffers.plain);
                plain[..kept].copy_from_slice(&self.partial);
                let parsed = self.parse(&plain[..kept + read], &mut take);
                buffers.plain = plain;
                parsed?;
            }
            // A short read means that the socket is empty. The next data raises a new event (epoll(7), edge-triggered).
            if read < asked {
                return Ok(());
            }
        }
    }

    /// Decrypts `read` bytes of the raw buffer.
    fn unseal(
        &mut self,
        read: usize,
        buffers: &mut Buffers,
        take: &mut impl FnMut(ConnectionStep<'_>, &mut Outbox<'_>),
    ) -> io::Result<()> {
        let Buffers { raw, plain } = buffers;
        let mut sealed = &raw[..read];
        while !sealed.is_empty() {
            let Some(tls) = &mut self.tls else { return Ok(()) };
            tls.read_tls(&mut sealed)?;
            let state = tls.process_new_packets().map_err(io::Error::other)?;
            let kept = self.partial.len();
            let mut fresh = state.plaintext_bytes_to_read();
            if fresh == 0 {
                continue;
            }
            if plain.len() < kept + fresh {
                plain.resize(kept + fresh, 0);
            }
            plain[..kept].copy_from_slice(&self.partial);
            let mut at = kept;
            while fresh > 0 {
                let got = tls.reader().read(&mut plain[at..at + fresh])?;
                at += got;
                fresh -= got;
            }
            self.parse(&plain[..at], take)?;
        }
        Ok(())
    }

    /// Processes all complete frames and keeps the rest.
    fn parse(&mut self, bytes: &[u8], take: &mut impl FnMut(ConnectionStep<'_>, &mut Outbox<'_>)) -> io::Result<()> {
        let mut at = 0;
        if self.phase == ConnectionPhase::Upgrading {
            match websocket::upgraded(bytes).map_err(io::Error::other)? {
                None => return self.keep(bytes),
                Some(end) => at = end,
            }
            self.phase = ConnectionPhase::Open;
            take(ConnectionStep::Opened, &mut Outbox::new(&mut self.out));
        }
        while let Some(frame) = websocket::frame(&bytes[at..]).map_err(io::Error::other)? {
            let payload = &bytes[at + frame.header..at + frame.end()];
            at += frame.end();
            match frame.opcode {
                1 | 2 if frame.last => take(ConnectionStep::Message(payload), &mut Outbox::new(&mut self.out)),
                1 | 2 => self.fragments = Some(payload.to_vec()),
                0 => self.fragment(payload, frame.last, take),
                PING => Outbox::new(&mut self.out).frame(PONG, |out| out.extend_from_slice(payload)),
                CLOSE => return Err(io::Error::other(closed(payload))),
                _ => {}
            }
        }
        self.keep(&bytes[at..])
    }

    fn fragment(&mut self, payload: &[u8], last: bool, take: &mut impl FnMut(ConnectionStep<'_>, &mut Outbox<'_>)) {
        let Some(mut message) = self.fragments.take() else { return };
        message.extend_from_slice(payload);
        if last {
            take(ConnectionStep::Message(&message), &mut Outbox::new(&mut self.out));
        } else {
            self.fragments = Some(message);
        }
    }

    fn keep(&mut self, rest: &[u8]) -> io::Result<()> {
        self.partial.clear();
        if rest.is_empty() {
            self.partial.shrink_to(READ_BYTES);
        } else {
            self.partial.extend_from_slice(rest);
        }
        Ok(())
    }

    /// Writes pending bytes until the socket is full. Returns true if everything is written.
    pub(crate) fn write(&mut self) -> io::Result<bool> {
        if self.phase == ConnectionPhase::Connecting {
            return Ok(false);
        }
        let bytes = match &mut self.tls {
            None => &mut self.out,
            Some(tls) => {
                if !self.out.is_empty() {
                    tls.writer().write_all(&self.out)?;
                    self.out.clear();
                }
                while tls.wants_write() {
                    tls.write_tls(&mut self.sealed)?;
                }
                &mut self.sealed
            }
        };
        while self.written < bytes.len() {
            match self.socket.write(&bytes[self.written..]) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(written) => self.written += written,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(false),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        bytes.clear();
        self.written = 0;
        Ok(true)
    }

    /// Frees the memory of empty buffers.
    pub(crate) fn shrink(&mut self) {
        for buffer in [&mut self.partial, &mut self.out, &mut self.sealed] {
            if buffer.is_empty() {
                *buffer = Vec::new();
            }
        }
    }
}

fn closed(payload: &[u8]) -> String {
    match payload {
        [high, low, reason @ ..] => {
            let code = u16::from_be_bytes([*high, *low]);
            format!("closed with {code} {}", String::from_utf8_lossy(reason)).trim_end().to_owned()
        }
        _ => "closed".to_owned(),
    }
}
