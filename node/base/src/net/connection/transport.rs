//! Moves bytes between a socket and the WebSocket actor. The connection owns its socket after the handshake. An idle
//! connection holds no buffers: input is read into one buffer per thread, and output is written at once.

use std::cell::RefCell;
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use actix_web::error::PayloadError;
use bytes::{Buf, Bytes};
use chat::limits;
use futures_util::Stream;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf};

use super::OutgoingQueue;

const LINGER: Duration = Duration::from_millis(limits::LINGER_MS);

thread_local! {
    static READ_BUFFER: RefCell<Box<[u8]>> = RefCell::new(vec![0; limits::READ_BYTES].into());
}

struct SplitSocket<Io> {
    io: Io,
    /// Bytes that arrived with the handshake.
    buffered: Bytes,
    /// Reads that are left before the received data is processed.
    reads_left: u32,
}

/// Splits a socket into two halves on one thread: a stream of input for the actor, and [`OutgoingBytes`].
pub(super) fn split<Io>(io: Io, buffered: Bytes) -> (IncomingBytes<Io>, OutgoingBytes<Io>) {
    let socket = Rc::new(RefCell::new(SplitSocket { io, buffered, reads_left: 0 }));
    (IncomingBytes(socket.clone()), OutgoingBytes { socket, unwritten: Bytes::new(), unflushed: false })
}

pub(super) struct IncomingBytes<Io>(Rc<RefCell<SplitSocket<Io>>>);

impl<Io: AsyncRead + Unpin> Stream for IncomingBytes<Io> {
    type Item = Result<Bytes, PayloadError>;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let mut socket = self.0.borrow_mut();
        if !socket.buffered.is_empty() {
            return Poll::Ready(Some(Ok(std::mem::take(&mut socket.buffered))));
        }
        if socket.reads_left == 0 {
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        READ_BUFFER.with_borrow_mut(|buffer| {
            let mut read = ReadBuf::new(buffer);
            let end = ready!(Pin::new(&mut socket.io).poll_read(cx, &mut read)).is_err() || read.filled().is_empty();
            socket.reads_left -= 1;
            Poll::Ready((!end).then(|| Ok(Bytes::copy_from_slice(read.filled()))))
        })
    }
}

pub(super) struct OutgoingBytes<Io> {
    socket: Rc<RefCell<SplitSocket<Io>>>,
    unwritten: Bytes,
    unflushed: bool,
}

impl<Io: AsyncRead + AsyncWrite + Unpin> OutgoingBytes<Io> {
    /// Runs the actor behind `frames` until it ends, the connection breaks, or the session aborts it. While the client
    /// does not read, the actor stops, and its input is not read either.
    pub(super) async fn run<E>(
        mut self,
        mut frames: Pin<Box<impl Stream<Item = Result<Bytes, E>>>>,
        queue: OutgoingQueue,
    ) {
        if poll_fn(|cx| self.poll_run(cx, frames.as_mut(), &queue)).await.is_err() {
            return;
        }
        drop(frames);
        // The actor and its stream are gone. A socket that is closed with unread bytes is reset, and the client may
        // never see the close frame. So this waits until the client has closed.
        let _ = Box::pin(tokio::time::timeout(LINGER, self.linger())).await;
    }

    fn poll_run<E>(
        &mut self,
        cx: &mut Context<'_>,
        mut frames: Pin<&mut impl Stream<Item = Result<Bytes, E>>>,
        queue: &OutgoingQueue,
    ) -> Poll<io::Result<()>> {
        if queue.is_aborted() {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        self.socket.borrow_mut().reads_left = limits::READS_AT_ONCE;
        loop {
            ready!(self.poll_write(cx))?;
            match ready!(frames.as_mut().poll_next(cx)) {
                Some(Ok(bytes)) => self.unwritten = bytes,
                Some(Err(_)) | None => return Poll::Ready(Ok(())),
            }
        }
    }

    fn poll_write(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let io = &mut self.socket.borrow_mut().io;
        while !self.unwritten.is_empty() {
            let written = ready!(Pin::new(&mut *io).poll_write(cx, &self.unwritten))?;
            if written == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.unwritten.advance(written);
            self.unflushed = true;
        }
        if self.unflushed {
            ready!(Pin::new(io).poll_flush(cx))?;
            self.unflushed = false;
            self.unwritten = Bytes::new();
        }
        Poll::Ready(Ok(()))
    }

    async fn linger(self) -> io::Result<()> {
        let Some(socket) = Rc::into_inner(self.socket) else { return Ok(()) };
        let mut io = socket.into_inner().io;
        io.shutdown().await?;
        // Reads into the thread's buffer: a buffer of its own would be part of every connection's memory.
        poll_fn(|cx| {
            READ_BUFFER.with_borrow_mut(|buffer| {
                loop {
                    let mut read = ReadBuf::new(buffer);
                    ready!(Pin::new(&mut io).poll_read(cx, &mut read))?;
                    if read.filled().is_empty() {
                        return Poll::Ready(Ok(()));
                    }
                }
            })
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use futures_util::{StreamExt, stream};
    use tokio::io::{AsyncReadExt, duplex};

    use super::*;

    type Frame = Result<Bytes, Infallible>;

    #[actix_web::test]
    async fn bytes_go_both_ways_and_the_peers_end_is_waited_for() {
        let (mut client, server) = duplex(64);
        let (incoming, outgoing) = split(server, Bytes::from_static(b"early "));
        let echo = incoming.map(|chunk| -> Frame { Ok(chunk.unwrap()) }).take(2);
        let queue = OutgoingQueue::new(0);
        let running = outgoing.run(Box::pin(echo), queue);
        let talk = async {
            client.write_all(b"late").await.unwrap();
            let mut received = Vec::new();
            client.read_to_end(&mut received).await.unwrap();
            client.write_all(b"what the server no longer wants").await.unwrap();
            drop(client);
            received
        };
        let ((), received) = tokio::join!(running, talk);
        assert_eq!(received, b"early late");
    }

    #[actix_web::test]
    async fn a_connection_whose_client_takes_nothing_can_be_cut() {
        let (mut client, server) = duplex(16);
        let (incoming, outgoing) = split(server, Bytes::new());
        let queue = OutgoingQueue::new(0);
        let running = actix_web::rt::spawn({
            let queue = queue.clone();
            async move {
                let frames_queue = queue.clone();
                // Registers the waker, as the pump does.
                let first = stream::poll_fn(move |cx| {
                    frames_queue.take(0, cx.waker());
                    Poll::Ready(Some(Frame::Ok(Bytes::from(vec![7; 1000]))))
                });
                outgoing.run(Box::pin(first.take(1).chain(stream::pending())), queue).await;
            }
        });
        tokio::task::yield_now().await;
        // This frame wakes the connection once, but the client does not read it.
        queue.push("unheard".into(), 0);
        tokio::task::yield_now().await;
        queue.abort();
        tokio::time::timeout(Duration::from_secs(60), running).await.unwrap().unwrap();
        let mut received = Vec::new();
        drop(incoming);
        client.read_to_end(&mut received).await.unwrap();
        assert!(received.len() <= 16, "{}", received.len());
    }

    #[actix_web::test]
    async fn a_flood_is_read_in_portions() {
        let portion = limits::READ_BYTES * limits::READS_AT_ONCE as usize;
        let (mut client, server) = duplex(portion * 8);
        client.write_all(&vec![1; portion * 4]).await.unwrap();
        let (incoming, outgoing) = split(server, Bytes::new());
        let mut incoming = incoming;
        outgoing.socket.borrow_mut().reads_left = limits::READS_AT_ONCE;
        let mut read = 0;
        let first = poll_fn(|cx| {
            while let Poll::Ready(Some(Ok(bytes))) = Pin::new(&mut incoming).poll_next(cx) {
                read += bytes.len();
            }
            Poll::Ready(read)
        });
        assert_eq!(first.await, portion);
    }
}
