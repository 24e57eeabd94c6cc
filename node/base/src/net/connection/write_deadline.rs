//! Ends a connection whose client has stopped reading a download. The body of the response cannot do that, because
//! actix does not poll it while the socket is full.

use std::cell::{Cell, RefCell};
use std::io::{ErrorKind, IoSlice, Result};
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use actix_web::HttpRequest;
use actix_web::rt::net::TcpStream;
use chat::limits::FILE_STALL_MS;
use rustix::io::Errno;
use tokio::time::{Sleep, sleep};

/// State of one connection.
#[derive(Default)]
pub struct WriteDeadline {
    /// Zero until the connection's first download.
    limit_ms: Cell<u64>,
    /// Runs while the socket is full.
    timer: RefCell<Option<Pin<Box<Sleep>>>>,
}

impl WriteDeadline {
    /// From now on, the request's connection ends if it takes no data for [`FILE_STALL_MS`].
    pub fn start(request: &HttpRequest) {
        if let Some(deadline) = request.conn_data::<Rc<Self>>() {
            deadline.limit_ms.set(FILE_STALL_MS);
        }
    }

    /// Takes the result of writing `bytes` to the stream, and returns it unless the client has stalled.
    pub(super) fn check(
        &self,
        context: &mut Context<'_>,
        stream: &TcpStream,
        bytes: &[IoSlice<'_>],
        written: Poll<Result<usize>>,
    ) -> Poll<Result<usize>> {
        let limit_ms = self.limit_ms.get();
        if limit_ms == 0 {
            return written;
        }
        let written = if written.is_pending() { write_now(stream, bytes) } else { written };
        let mut timer = self.timer.borrow_mut();
        if written.is_ready() {
            *timer = None;
            return written;
        }
        let timer = timer.get_or_insert_with(|| Box::pin(sleep(Duration::from_millis(limit_ms))));
        timer.as_mut().poll(context).map(|()| Err(ErrorKind::TimedOut.into()))
    }
}

/// Writes without waiting for readiness. The kernel reports that only when a third of the socket's buffer is free, which
/// can take a slow client minutes.
fn write_now(stream: &TcpStream, bytes: &[IoSlice<'_>]) -> Poll<Result<usize>> {
    match rustix::io::writev(stream, bytes) {
        Err(Errno::AGAIN) => Poll::Pending,
        written => Poll::Ready(written.map_err(Into::into)),
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use tokio::io::AsyncWrite;
    use tokio::net::TcpListener;
    use tokio::time::{Instant, timeout};

    use super::*;

    #[tokio::test]
    async fn a_download_that_is_not_read_ends() {
        const LIMIT_MS: u64 = 100;
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let _client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (mut stream, _) = listener.accept().await.unwrap();
        let deadline = WriteDeadline { limit_ms: Cell::new(LIMIT_MS), ..WriteDeadline::default() };
        let piece = vec![7; 64 * 1024];
        let sending = async {
            loop {
                let begun = Instant::now();
                let written = poll_fn(|context| {
                    let written = Pin::new(&mut stream).poll_write(context, &piece);
                    deadline.check(context, &stream, &[IoSlice::new(&piece)], written)
                });
                if let Err(error) = written.await {
                    return (error.kind(), begun.elapsed());
                }
            }
        };
        let (error, waited) = timeout(Duration::from_secs(60), sending).await.unwrap();
        assert_eq!(error, ErrorKind::TimedOut);
        assert!(waited >= Duration::from_millis(LIMIT_MS), "each write has the whole time: {waited:?}");
    }
}
