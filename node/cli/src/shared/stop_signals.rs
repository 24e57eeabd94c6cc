//! The signals that end a command which runs nodes.

use std::io::{self, IsTerminal};

use futures_util::future::select_all;
use tokio::signal::unix::{SignalKind, signal};

/// Listens from this call on. The future returns at SIGINT or SIGTERM, or when the command's terminal is closed.
pub(crate) fn listen() -> io::Result<impl Future<Output = ()>> {
    let mut signals = vec![signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?];
    // Under `nohup` there is no terminal, and a handler would end what was meant to go on.
    if io::stdin().is_terminal() || io::stderr().is_terminal() {
        signals.push(signal(SignalKind::hangup())?);
    }
    Ok(async move {
        select_all(signals.iter_mut().map(|signal| Box::pin(signal.recv()))).await;
    })
}
