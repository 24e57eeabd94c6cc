//! Tries a relay for `campanile doctor --outbound`: opens an allocation, and asks which peers it would accept. A
//! permission is only an entry in the relay's table, so no packet goes to these peers.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use node_base::clock;
use node_base::config::{RelayTransport, RelayUrl};
use node_base::net::outbound::{Outbound, Stream, is_public_address};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, UdpSocket, lookup_host};
use tokio::time::timeout;

use super::relay::{PASSWORD_LIFETIME_S, RelayAccess, RelayLogin};
use super::stun::{HEADER_BYTES, StunMessage, TurnAnswer, TurnRequest};

const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
const RESEND_INTERVAL: Duration = Duration::from_secs(1);
const ANSWER_BYTES: usize = 2_048;
const SILENT: &str = "does not answer: check that coturn is running, and that the firewall allows its port";
const NOT_TURN: &str = "answers, but not as a TURN server";

const UNAUTHORIZED: u16 = 401;
const FORBIDDEN: u16 = 403;

/// One address of each private network. The relay itself is unlikely to have it.
const PRIVATE_IPV4: [Ipv4Addr; 6] = [
    Ipv4Addr::new(10, 255, 255, 253),
    Ipv4Addr::new(100, 127, 255, 253),
    Ipv4Addr::new(127, 0, 0, 253),
    Ipv4Addr::new(169, 254, 255, 253),
    Ipv4Addr::new(172, 31, 255, 253),
    Ipv4Addr::new(192, 168, 255, 253),
];
const PRIVATE_IPV6: [Ipv6Addr; 4] = [
    Ipv6Addr::LOCALHOST,
    Ipv6Addr::new(0xfdff, 0, 0, 0, 0, 0, 0, 0xfffd),
    Ipv6Addr::new(0xfe80, 0, 0, 0, 0, 0, 0, 0xfffd),
    PRIVATE_IPV4[0].to_ipv6_mapped(),
];

/// Returns what the relay does, in words for the operator.
pub(crate) async fn try_relay(url: &RelayUrl, outbound: &Outbound) -> Result<String> {
    let access = RelayAccess::open(&outbound.config().calls)?.context("has no secret")?;
    let login = access.login("doctor", clock::unix_ms() / 1_000 + PASSWORD_LIFETIME_S);
    let mut ipv4 = RelayTrial::open_any(url, outbound, &login).await?;
    let relayed = match ipv4.allocate(false).await? {
        Ok(relayed) => relayed,
        Err(UNAUTHORIZED) => {
            bail!("refuses the password: compare static-auth-secret with relay_secret_file, and the clocks")
        }
        Err(code) => bail!("refuses an allocation with error {code}: see its log"),
    };
    let accepts_itself = ipv4.accepts(relayed).await?;
    let mut accepted = ipv4.finish_with(&PRIVATE_IPV4.map(IpAddr::V4)).await?;
    // Only an allocation for IPv6 can have such peers, and a relay need not offer one.
    let mut ipv6 = RelayTrial::open(url, ipv4.server, outbound, &login).await?;
    if ipv6.allocate(true).await?.is_ok() {
        accepted.extend(ipv6.finish_with(&PRIVATE_IPV6.map(IpAddr::V6)).await?);
    }
    ensure!(
        accepted.is_empty(),
        "lets users into private networks ({}): add the denied-peer-ip lines of the sample turnserver.conf",
        accepted.join(", ")
    );
    ensure!(
        is_public_address(relayed) || !is_public_address(ipv4.server.ip()),
        "relays from the private address {relayed}: set external-ip in turnserver.conf"
    );
    ensure!(accepts_itself, "cannot connect two of its own clients: set allowed-peer-ip={relayed} in turnserver.conf");
    Ok(format!("accepts the password, relays from {relayed}, and refuses private peers"))
}

/// A connection to the relay. It can have one allocation.
struct RelayTrial<'a> {
    socket: RelaySocket,
    server: SocketAddr,
    login: &'a RelayLogin,
    challenge: TurnAnswer,
}

impl<'a> RelayTrial<'a> {
    /// Uses the first of the host's addresses that works.
    async fn open_any(url: &RelayUrl, outbound: &Outbound, login: &'a RelayLogin) -> Result<Self> {
        let mut failure = anyhow!("has no address");
        for server in lookup_host((url.host.as_str(), url.port)).await.context("cannot be resolved")? {
            match Self::open(url, server, outbound, login).await {
                Ok(trial) => return Ok(trial),
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    async fn open(url: &RelayUrl, server: SocketAddr, outbound: &Outbound, login: &'a RelayLogin) -> Result<Self> {
        let connecting = Box::pin(RelaySocket::connect(url, server, outbound));
        let mut socket = timeout(ANSWER_TIMEOUT, connecting).await.ok().context(SILENT)??;
        let challenge = socket.ask(&message(TurnRequest::Allocate { is_ipv6: false })).await?;
        ensure!(challenge.error.is_some(), "relays for anybody, without a password: use the sample turnserver.conf");
        Ok(Self { socket, server, login, challenge })
    }

    async fn ask(&mut self, request: TurnRequest) -> Result<TurnAnswer> {
        self.socket.ask(&message(request).signed(self.login, &self.challenge)).await
    }

    /// Returns the address from which the relay sends, or the code of its refusal.
    async fn allocate(&mut self, is_ipv6: bool) -> Result<Result<IpAddr, u16>> {
        let answer = self.ask(TurnRequest::Allocate { is_ipv6 }).await?;
        answer.error.map(Err).or(answer.relayed.map(Ok)).context(NOT_TURN)
    }

    async fn accepts(&mut self, peer: IpAddr) -> Result<bool> {
        match self.ask(TurnRequest::Permit(peer)).await?.error {
            None => Ok(true),
            Some(FORBIDDEN) => Ok(false),
            Some(code) => bail!("answers a permission for {peer} with error {code}: see its log"),
        }
    }

    /// Returns those of the peers that the relay accepts, and releases the allocation.
    async fn finish_with(&mut self, peers: &[IpAddr]) -> Result<Vec<String>> {
        let mut accepted = Vec::new();
        for peer in peers {
            if self.accepts(*peer).await? {
                accepted.push(peer.to_string());
            }
        }
        // If this fails, the allocation expires by itself.
        let _ = self.ask(TurnRequest::Release).await;
        Ok(accepted)
    }
}

fn message(request: TurnRequest) -> StunMessage {
    let mut transaction = [0; 12];
    getrandom::fill(&mut transaction).expect("the system has random numbers");
    StunMessage::new(request, transaction)
}

enum RelaySocket {
    Udp(UdpSocket),
    Stream(Stream),
}

impl RelaySocket {
    /// Only the configuration names a relay, so it may have any address, as the mail server may.
    async fn connect(url: &RelayUrl, server: SocketAddr, outbound: &Outbound) -> Result<Self> {
        if url.transport == RelayTransport::Udp {
            let socket = UdpSocket::bind(if server.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).await?;
            socket.connect(server).await.context(SILENT)?;
            return Ok(Self::Udp(socket));
        }
        let mut stream: Stream = Box::new(TcpStream::connect(server).await.context(SILENT)?);
        if url.transport == RelayTransport::Tls {
            stream = outbound.encrypt_stream(stream, &url.host, &[]).await.context("fails the TLS handshake")?;
        }
        Ok(Self::Stream(stream))
    }

    async fn ask(&mut self, request: &StunMessage) -> Result<TurnAnswer> {
        let answer = match self {
            Self::Udp(socket) => timeout(ANSWER_TIMEOUT, ask_by_udp(socket, request)).await,
            Self::Stream(stream) => timeout(ANSWER_TIMEOUT, ask_by_stream(stream, request)).await,
        };
        answer.ok().context(SILENT)?
    }
}

async fn ask_by_udp(socket: &UdpSocket, request: &StunMessage) -> Result<TurnAnswer> {
    let mut bytes = vec![0; ANSWER_BYTES];
    loop {
        socket.send(&request.0).await.context(SILENT)?;
        // Late answers to earlier requests are skipped.
        while let Ok(length) = timeout(RESEND_INTERVAL, socket.recv(&mut bytes)).await {
            if let Some(answer) = request.read_answer(&bytes[..length.context(SILENT)?]) {
                return Ok(answer);
            }
        }
    }
}

async fn ask_by_stream(stream: &mut Stream, request: &StunMessage) -> Result<TurnAnswer> {
    stream.write_all(&request.0).await.context(SILENT)?;
    stream.flush().await.context(SILENT)?;
    let mut bytes = vec![0; ANSWER_BYTES];
    stream.read_exact(&mut bytes[..HEADER_BYTES]).await.context(NOT_TURN)?;
    let end = HEADER_BYTES + usize::from(u16::from_be_bytes([bytes[2], bytes[3]]));
    stream.read_exact(bytes.get_mut(HEADER_BYTES..end).context(NOT_TURN)?).await.context(NOT_TURN)?;
    request.read_answer(&bytes[..end]).context(NOT_TURN)
}
