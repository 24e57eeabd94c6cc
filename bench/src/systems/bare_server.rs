//! The lower limit for comparisons: one thread and one process, which sends each frame to all members of its group
//! (`protocol::bare` has the format). It stores nothing and promises nothing.

mod wire;

use std::collections::HashMap;
use std::io::{ErrorKind, Read, Write};
use std::net::SocketAddr;

use mio::net::{TcpListener, TcpStream};
use mio::{Events, Interest, Poll, Registry, Token};
use wire::UnsupportedFrame;

use crate::protocol::bare::{JOIN, MESSAGE, NO_GROUP, kind_and_group};

const LISTENER: Token = Token(usize::MAX);
const READ_BYTES: usize = 256 * 1024;
/// A member that does not read is disconnected. A closed loop never has this much in flight.
const OUTPUT_MAX: usize = 256 << 20;
/// Larger buffers are freed when a connection has nothing to send.
const OUTPUT_KEPT: usize = 64 * 1024;

struct BareConnection {
    stream: TcpStream,
    upgraded: bool,
    /// The beginning of an incomplete frame.
    partial: Vec<u8>,
    output: Vec<u8>,
    /// The connection is in the list of those to write to.
    queued: bool,
    groups: Vec<u32>,
}

struct BareServer {
    listener: TcpListener,
    registry: Registry,
    /// By token.
    connections: Vec<Option<BareConnection>>,
    free: Vec<usize>,
    groups: HashMap<u32, Vec<usize>>,
    queued: Vec<usize>,
    /// The frame that is sent to all members, encoded once.
    frame: Vec<u8>,
}

/// Serves until the process is ended.
pub fn serve(address: SocketAddr) -> std::io::Result<()> {
    let mut poll = Poll::new()?;
    let mut listener = TcpListener::bind(address)?;
    poll.registry().register(&mut listener, LISTENER, Interest::READABLE)?;
    let mut server = BareServer {
        listener,
        registry: poll.registry().try_clone()?,
        connections: Vec::new(),
        free: Vec::new(),
        groups: HashMap::new(),
        queued: Vec::new(),
        frame: Vec::new(),
    };
    let mut events = Events::with_capacity(1_024);
    let mut buffer = vec![0; READ_BYTES];
    loop {
        match poll.poll(&mut events, None) {
            Err(error) if error.kind() == ErrorKind::Interrupted => continue,
            polled => polled?,
        }
        for event in &events {
            match event.token() {
                LISTENER => server.accept()?,
                Token(place) => {
                    if event.is_writable() {
                        server.queue(place);
                    }
                    if event.is_readable() || event.is_read_closed() {
                        server.read(place, &mut buffer);
                    }
                }
            }
        }
        server.write_queued();
    }
}

impl BareServer {
    fn accept(&mut self) -> std::io::Result<()> {
        loop {
            let mut stream = match self.listener.accept() {
                Ok((stream, _)) => stream,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                // The client is gone, or there are no descriptors left. Other connections continue.
                Err(_) => return Ok(()),
            };
            stream.set_nodelay(true)?;
            let place = self.free.pop().unwrap_or(self.connections.len());
            self.registry.register(&mut stream, Token(place), Interest::READABLE | Interest::WRITABLE)?;
            let connection = BareConnection {
                stream,
                upgraded: false,
                partial: Vec::new(),
                output: Vec::new(),
                queued: false,
                groups: Vec::new(),
            };
            if place == self.connections.len() {
                self.connections.push(Some(connection));
            } else {
                self.connections[place] = Some(connection);
            }
        }
    }

    fn connection(&mut self, place: usize) -> Option<&mut BareConnection> {
        self.connections.get_mut(place)?.as_mut()
    }

    /// Reads until the socket is empty, and processes all complete frames.
    fn read(&mut self, place: usize, buffer: &mut [u8]) {
        while let Some(connection) = self.connection(place) {
            let read = match connection.stream.read(buffer) {
                Ok(0) => return self.close(place),
                Ok(read) => read,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                Err(_) => return self.close(place),
            };
            let mut partial = std::mem::take(&mut connection.partial);
            let used = if partial.is_empty() {
                self.take(place, &mut buffer[..read]).map(|used| {
                    partial.extend_from_slice(&buffer[used..read]);
                })
            } else {
                partial.extend_from_slice(&buffer[..read]);
                self.take(place, &mut partial).map(|used| drop(partial.drain(..used)))
            };
            match (used, self.connection(place)) {
                (Ok(()), Some(connection)) => connection.partial = partial,
                (Ok(()), None) => return,
                (Err(UnsupportedFrame), _) => return self.close(place),
            }
            if read < buffer.len() {
                return;
            }
        }
    }

    /// Processes all complete frames. Returns their length in bytes.
    fn take(&mut self, place: usize, bytes: &mut [u8]) -> Result<usize, UnsupportedFrame> {
        let Some(connection) = self.connection(place) else { return Ok(bytes.len()) };
        let mut used = 0;
        if !connection.upgraded {
            let Some((answer, end)) = wire::upgrade(bytes)? else { return Ok(0) };
            connection.upgraded = true;
            connection.output.extend_from_slice(answer.as_bytes());
            self.queue(place);
            used = end;
        }
        while let Some(frame) = wire::frame(&mut bytes[used..])? {
            used += frame.end;
            match frame.opcode {
                wire::CLOSE => return Err(UnsupportedFrame),
                wire::PING => self.answer(place, wire::PONG, frame.payload),
                wire::PONG => {}
                _ => self.act(place, frame.payload)?,
            }
        }
        Ok(used)
    }

    fn act(&mut self, place: usize, payload: &[u8]) -> Result<(), UnsupportedFrame> {
        match kind_and_group(payload).ok_or(UnsupportedFrame)? {
            (MESSAGE, group) => self.broadcast(group, payload),
            (JOIN, group) => {
                if group != NO_GROUP {
                    self.groups.entry(group).or_default().push(place);
                    if let Some(connection) = self.connection(place) {
                        connection.groups.push(group);
                    }
                }
                self.answer(place, wire::BINARY, payload);
            }
            _ => return Err(UnsupportedFrame),
        }
        Ok(())
    }

    fn broadcast(&mut self, group: u32, payload: &[u8]) {
        self.frame.clear();
        wire::push_frame(&mut self.frame, wire::BINARY, payload);
        for member in self.groups.get(&group).into_iter().flatten() {
            let Some(connection) = &mut self.connections[*member] else { continue };
            connection.output.extend_from_slice(&self.frame);
            if !connection.queued {
                connection.queued = true;
                self.queued.push(*member);
            }
        }
    }

    fn answer(&mut self, place: usize, opcode: u8, payload: &[u8]) {
        if let Some(connection) = self.connection(place) {
            wire::push_frame(&mut connection.output, opcode, payload);
            self.queue(place);
        }
    }

    fn queue(&mut self, place: usize) {
        let Some(connection) = self.connection(place) else { return };
        if !connection.queued && !connection.output.is_empty() {
            connection.queued = true;
            self.queued.push(place);
        }
    }

    /// Writes the pending output of each connection at once. The rest waits until the socket is writable.
    fn write_queued(&mut self) {
        let mut queued = std::mem::take(&mut self.queued);
        for place in queued.drain(..) {
            let Some(connection) = self.connection(place) else { continue };
            connection.queued = false;
            if !connection.write() {
                self.close(place);
            }
        }
        self.queued = queued;
    }

    fn close(&mut self, place: usize) {
        let Some(mut connection) = self.connections.get_mut(place).and_then(Option::take) else { return };
        // A closed descriptor leaves epoll by itself. This only updates the registry's own records.
        let _ = self.registry.deregister(&mut connection.stream);
        for group in connection.groups {
            if let Some(members) = self.groups.get_mut(&group) {
                members.retain(|member| *member != place);
            }
        }
        self.free.push(place);
    }
}

impl BareConnection {
    /// Returns false if the connection is lost.
    fn write(&mut self) -> bool {
        let mut written = 0;
        while written < self.output.len() {
            match self.stream.write(&self.output[written..]) {
                Ok(0) => return false,
                Ok(more) => written += more,
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(_) => return false,
            }
        }
        self.output.drain(..written);
        if self.output.is_empty() && self.output.capacity() > OUTPUT_KEPT {
            self.output = Vec::new();
        }
        self.output.len() <= OUTPUT_MAX
    }
}
