//! A client without manners: sends any text, reads any frame. For what the protocol answers to misuse.

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::{Context, Result, bail};
use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpSocket;
use tokio::time::timeout;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, pem::PemObject};
use tokio_rustls::{TlsConnector, rustls};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::{self, Message};

/// A connection with or without TLS.
trait RawStream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> RawStream for T {}

pub struct Raw {
    socket: WebSocketStream<Box<dyn RawStream>>,
    packed: bool,
}

/// What a client says as it connects, or a proxy for it.
#[derive(Default)]
pub struct Offered<'a> {
    pub headers: &'a [(&'static str, &'a str)],
    /// Sent before anything else, TLS included.
    pub first: &'a [u8],
}

const JSON: (&str, &str) = ("sec-websocket-protocol", chat::wire::SUBPROTOCOL);
const PACKED: (&str, &str) = ("sec-websocket-protocol", chat::wire::SUBPROTOCOL_PACKED);

/// What came from the service.
#[derive(Debug)]
pub enum RawHeard {
    Frame(Value),
    Closed(u16),
}

impl Raw {
    /// Connects to `wss://host:port/path` (or `ws://`) with the service's subprotocol.
    pub async fn connect(url: &str, ca_pem: &[u8]) -> Result<Self> {
        Self::connect_with(TcpSocket::new_v4()?, url, ca_pem).await
    }

    /// Connects as a tool for the terminal does, which offers no subprotocol.
    pub async fn connect_plainly(url: &str) -> Result<Self> {
        Ok(Self::dial(TcpSocket::new_v4()?, url, Offered { headers: &[], first: &[] }, &[]).await??)
    }

    /// Connects with the subprotocol whose frames are MessagePack; [`Self::text`] and [`Self::hear`] speak of them as JSON.
    pub async fn connect_packed(url: &str, ca_pem: &[u8]) -> Result<Self> {
        let offered = Offered { headers: &[PACKED], first: &[] };
        let raw = Self::dial(TcpSocket::new_v4()?, url, offered, ca_pem).await??;
        Ok(Self { packed: true, ..raw })
    }

    /// Connects as a browser does that shows a page of this origin.
    pub async fn connect_from(origin: &str, url: &str, ca_pem: &[u8]) -> Result<Self> {
        Self::connect_as_page(TcpSocket::new_v4()?, origin, url, ca_pem).await
    }

    /// The same with a socket that the caller has prepared.
    pub async fn connect_as_page(tcp: TcpSocket, origin: &str, url: &str, ca_pem: &[u8]) -> Result<Self> {
        let offered = Offered { headers: &[JSON, ("origin", origin)], first: &[] };
        Ok(Self::dial(tcp, url, offered, ca_pem).await??)
    }

    /// Connects with what a proxy adds. An error of the service's own is the status with which it refused.
    pub async fn connect_through(url: &str, ca_pem: &[u8], proxy: Offered<'_>) -> Result<Result<Self, u16>> {
        let headers: Vec<_> = [JSON].iter().chain(proxy.headers).copied().collect();
        let offered = Offered { headers: &headers, first: proxy.first };
        match Self::dial(TcpSocket::new_v4()?, url, offered, ca_pem).await? {
            Err(tungstenite::Error::Http(answer)) => Ok(Err(answer.status().as_u16())),
            connected => Ok(Ok(connected?)),
        }
    }

    /// Connects with a socket of the caller's making.
    pub async fn connect_with(tcp: TcpSocket, url: &str, ca_pem: &[u8]) -> Result<Self> {
        Ok(Self::dial(tcp, url, Offered { headers: &[JSON], first: &[] }, ca_pem).await??)
    }

    /// Status and body with which the service refuses a connection that offers `protocol`.
    pub async fn refused(url: &str, protocol: Option<&str>, ca_pem: &[u8]) -> Result<(u16, Vec<u8>)> {
        let headers: Vec<_> = protocol.map(|protocol| ("sec-websocket-protocol", protocol)).into_iter().collect();
        match Self::dial(TcpSocket::new_v4()?, url, Offered { headers: &headers, first: &[] }, ca_pem).await? {
            Err(tungstenite::Error::Http(answer)) => {
                let status = answer.status().as_u16();
                Ok((status, answer.into_body().unwrap_or_default()))
            }
            Err(error) => Err(error.into()),
            Ok(_) => bail!("the service took the connection"),
        }
    }

    async fn dial(
        tcp: TcpSocket,
        url: &str,
        offered: Offered<'_>,
        ca_pem: &[u8],
    ) -> Result<Result<Self, tungstenite::Error>> {
        let mut request = url.into_client_request()?;
        for (name, value) in offered.headers {
            request.headers_mut().append(*name, value.parse()?);
        }
        let host = request.uri().host().context("a host")?.to_owned();
        let port = request.uri().port_u16().context("a port")?;
        let mut tcp = tcp.connect(SocketAddr::new(host.parse()?, port)).await?;
        tcp.set_nodelay(true)?;
        tcp.write_all(offered.first).await?;
        let stream: Box<dyn RawStream> = if request.uri().scheme_str() == Some("wss") {
            Box::new(trusting(ca_pem)?.connect(ServerName::try_from(host)?, tcp).await?)
        } else {
            Box::new(tcp)
        };
        let connected = tokio_tungstenite::client_async(request, stream).await;
        Ok(connected.map(|(socket, _)| Self { socket, packed: false }))
    }

    /// Logs in by a token, as request 1, or is refused: what the service says.
    pub async fn login(&mut self, token: &str, device: &str) -> Result<Value> {
        let device = json!({"id": device, "platform": "test"});
        self.text(json!({"id": 1, "type": "login", "auth": {"token": token}, "device": device}).to_string()).await?;
        self.frame().await
    }

    pub async fn text(&mut self, text: impl Into<String>) -> Result<()> {
        let text = text.into();
        let message = if self.packed { Message::binary(chat::packed::pack(&text)?) } else { Message::text(text) };
        Ok(self.socket.send(message).await?)
    }

    /// Writes the messages at once, as a script does that waits for no answer.
    pub async fn write_at_once(&mut self, messages: Vec<Message>) -> Result<()> {
        for message in messages {
            self.socket.feed(message).await?;
        }
        Ok(self.socket.flush().await?)
    }

    pub async fn binary(&mut self, bytes: Vec<u8>) -> Result<()> {
        Ok(self.socket.send(Message::binary(bytes)).await?)
    }

    /// The next frame or the end.
    pub async fn hear(&mut self) -> Result<RawHeard> {
        loop {
            let next = timeout(crate::DEADLINE, self.socket.next()).await.context("nothing was heard in time")?;
            match next {
                Some(Ok(Message::Text(text))) if !self.packed => {
                    return Ok(RawHeard::Frame(serde_json::from_str(&text)?));
                }
                Some(Ok(Message::Binary(packed))) if self.packed => {
                    return Ok(RawHeard::Frame(serde_json::from_str(&chat::packed::unpack(&packed)?)?));
                }
                Some(Ok(Message::Close(Some(close)))) => return Ok(RawHeard::Closed(close.code.into())),
                Some(Ok(Message::Ping(_) | Message::Pong(_))) => {}
                Some(Ok(other)) => bail!("an unexpected message: {other:?}"),
                Some(Err(error)) => bail!("the connection broke: {error}"),
                None => bail!("the connection ended without a close frame"),
            }
        }
    }

    /// The next frame, which must be an error: its name and what it answers.
    pub async fn error(&mut self) -> Result<(String, Option<u64>)> {
        let frame = self.frame().await?;
        if frame["type"] != "error" {
            bail!("not an error: {frame}");
        }
        for field in ["code", "message", "retryable", "effect", "trace_id"] {
            frame.get(field).with_context(|| format!("an error says {field}: {frame}"))?;
        }
        Ok((frame["name"].as_str().context("a name")?.to_owned(), frame["re"].as_u64()))
    }

    pub async fn frame(&mut self) -> Result<Value> {
        match self.hear().await? {
            RawHeard::Frame(frame) => Ok(frame),
            RawHeard::Closed(code) => bail!("closed with {code}"),
        }
    }

    pub async fn closed(&mut self) -> Result<u16> {
        match self.hear().await? {
            RawHeard::Closed(code) => Ok(code),
            RawHeard::Frame(frame) => bail!("not closed but {frame}"),
        }
    }
}

/// TLS that trusts certificates signed by `ca_pem`.
pub(crate) fn trusting(ca_pem: &[u8]) -> Result<TlsConnector> {
    let mut roots = rustls::RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(ca_pem) {
        roots.add(certificate?)?;
    }
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let config = rustls::ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();
    Ok(TlsConnector::from(Arc::new(config)))
}
