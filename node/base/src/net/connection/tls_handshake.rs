//! TLS handshakes of the listeners for clients and operators.

use std::time::Duration;

use actix_tls::accept::max_concurrent_tls_connect;
use actix_tls::accept::rustls_0_23::Acceptor;
use chat::limits;
use rustls::ServerConfig;

/// The library's limits do not fit phones on bad networks: they need more than 3 seconds, and while 256 of them are slow,
/// a thread would accept no other client.
pub fn tls_acceptor(config: ServerConfig) -> Acceptor {
    max_concurrent_tls_connect(limits::TLS_HANDSHAKES);
    let mut acceptor = Acceptor::new(config);
    acceptor.set_handshake_timeout(Duration::from_millis(limits::TLS_HANDSHAKE_MS));
    acceptor
}
