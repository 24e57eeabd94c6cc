//! The last time at which bytes arrived from a peer. A large frame on a thin link is progress, although no call ends.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use parking_lot::Mutex;
use tokio::io::{AsyncRead, ReadBuf};
use tokio::time::Instant;

pub(super) struct HeardReader<R> {
    pub(super) reader: R,
    pub(super) heard: Arc<Mutex<Instant>>,
}

impl<R: AsyncRead + Unpin> AsyncRead for HeardReader<R> {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, to: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        ready!(Pin::new(&mut self.reader).poll_read(context, to))?;
        *self.heard.lock() = Instant::now();
        Poll::Ready(Ok(()))
    }
}
