//! Says back what WebSocket clients say, for suites that judge servers (docs/build/connect.md):
//! `cargo run -p node-base --example echo -- 127.0.0.1:9001`

use std::net::TcpListener;

fn main() -> std::io::Result<()> {
    let address = std::env::args().nth(1).unwrap_or_else(|| "127.0.0.1:9001".to_owned());
    node_base::net::connection::echo::serve(TcpListener::bind(address)?)
}
