//! `campanile dev --faults`: a relay in front of the node that disturbs clients, and tells their authors what they did
//! wrong. The node itself has no switch for tests.
//!
//! `referee` decides and `kinds` has the texts, both pure. `relay` serves one connection.

mod kinds;
mod referee;
mod relay;
#[cfg(test)]
mod tests;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::wire::PATH;
use parking_lot::Mutex;
use tokio::net::TcpListener;

use super::network::{ACCEPT_PAUSE, DevAddresses};
use crate::shared::output::{eprint, print, print_json_line};
use crate::{Code, CommandFailure, Exit};
use referee::Referee;

/// The relay prefers the port after the node's three.
const PORT_OFFSET: u16 = 3;
const TICK: Duration = Duration::from_millis(250);

#[derive(Clone)]
struct SharedReferee(Arc<Mutex<Referee>>);

impl SharedReferee {
    /// Prints what the referee has to say about it.
    fn decide<T>(&self, decide: impl FnOnce(&mut Referee, Instant) -> T) -> T {
        let mut referee = self.0.lock();
        let decided = decide(&mut referee, Instant::now());
        referee.take_lines().into_iter().for_each(eprint);
        decided
    }
}

pub(super) struct FaultRelay {
    pub(super) seed: u32,
    address: SocketAddr,
    referee: SharedReferee,
}

impl FaultRelay {
    /// Listens on `host`, as the node's own address for clients does.
    pub(super) async fn start(
        seed: Option<u32>,
        host: IpAddr,
        addresses: &DevAddresses,
    ) -> Result<Self, CommandFailure> {
        let failed = |error| CommandFailure::new(Code::Dev, Exit::Failed, "cannot listen for --faults").because(&error);
        let listener = match TcpListener::bind((host, addresses.clients.port().saturating_add(PORT_OFFSET))).await {
            Ok(listener) => listener,
            Err(_) => TcpListener::bind((host, 0)).await.map_err(failed)?,
        };
        let address = SocketAddr::new(addresses.clients.ip(), listener.local_addr().map_err(failed)?.port());
        let seed = seed.unwrap_or_else(|| getrandom::u32().unwrap_or_default() % 100_000);
        let referee = SharedReferee(Arc::new(Mutex::new(Referee::new(seed))));
        tokio::spawn(accept(listener, addresses.node.client, referee.clone()));
        Ok(Self { seed, address, referee })
    }

    pub(super) fn url(&self) -> String {
        format!("ws://{}{PATH}", self.address)
    }

    pub(super) fn invitation(&self) -> String {
        format!(
            "\nTo test your client, connect it to {} and send 30 messages or more.\n\
             Faults and mistakes appear below. --faults={} repeats their order, and Ctrl-C prints the verdict.",
            self.url(),
            self.seed
        )
    }

    /// Prints the verdict. Fails if a client has made a mistake.
    pub(super) fn finish(self, as_json: bool) -> Result<(), CommandFailure> {
        let verdict = self.referee.decide(Referee::finish);
        if as_json {
            print_json_line(&verdict);
        } else {
            print(format_args!("\n{verdict}"));
        }
        if verdict.passed {
            return Ok(());
        }
        if verdict.remarks.is_empty() {
            let failure = CommandFailure::new(Code::Dev, Exit::Failed, "no client was tested");
            return Err(failure.next(format!("connect it to {}, and send 30 messages or more", self.url())));
        }
        let failure = CommandFailure::new(Code::Dev, Exit::Failed, "a client has made mistakes");
        Err(failure.next(format!("correct them, and run campanile dev --faults={} again", self.seed)))
    }
}

async fn accept(listener: TcpListener, node: SocketAddr, referee: SharedReferee) {
    let mut ticks = tokio::time::interval(TICK);
    loop {
        tokio::select! {
            _ = ticks.tick() => referee.decide(Referee::tick),
            accepted = listener.accept() => match accepted {
                // An error means that one side has closed the connection. The other one learns it, too.
                Ok((client, _)) => drop(tokio::spawn(relay::serve(client, node, referee.clone()))),
                Err(_) => tokio::time::sleep(ACCEPT_PAUSE).await,
            },
        }
    }
}
