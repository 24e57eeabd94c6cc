//! Serves one connection of the relay. WebSocket frames pass the referee, and other requests go straight to the node.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use chat::packed;
use futures_util::{SinkExt, StreamExt};
use serde_json::Value;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, Role};
use tokio_tungstenite::tungstenite::{Error, Message};

use super::SharedReferee;
use super::referee::{Action, Link};
use crate::dev::network::proxy_header;
use crate::shared::http_head::{HEADERS, closing_head, read_head};

/// Longer than any timeout that the manual recommends.
const SILENCE: Duration = Duration::from_secs(40);
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// With the node's own address, a client would leave the relay at the first fault.
const NO_NODES: &str = "HTTP/1.1 200 OK\r\ncontent-type: application/json\r\naccess-control-allow-origin: *\r\n\
                        content-length: 12\r\nconnection: close\r\n\r\n{\"nodes\":[]}";

type Socket = WebSocketStream<TcpStream>;

/// Each with the head as the node gets it.
enum Request {
    NodeList,
    Upgrade(Vec<u8>),
    Other(Vec<u8>),
}

fn parse_request(received: &[u8]) -> Result<Option<(Request, usize)>, httparse::Error> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS];
    let mut request = httparse::Request::new(&mut headers);
    let httparse::Status::Complete(length) = request.parse(received)? else { return Ok(None) };
    let is_upgrade = request.headers.iter().any(|header| header.name.eq_ignore_ascii_case("upgrade"));
    let parsed = match request.path {
        Some("/v1/nodes") => Request::NodeList,
        _ if is_upgrade => Request::Upgrade(received[..length].to_vec()),
        _ => Request::Other(closing_head(&request)),
    };
    Ok(Some((parsed, length)))
}

struct Response {
    head: Vec<u8>,
    opens_socket: bool,
}

fn parse_response(received: &[u8]) -> Result<Option<(Response, usize)>, httparse::Error> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS];
    let mut response = httparse::Response::new(&mut headers);
    let httparse::Status::Complete(length) = response.parse(received)? else { return Ok(None) };
    Ok(Some((Response { head: received[..length].to_vec(), opens_socket: response.code == Some(101) }, length)))
}

pub(super) async fn serve(mut client: TcpStream, node: SocketAddr, referee: SharedReferee) -> io::Result<()> {
    client.set_nodelay(true)?;
    let (request, mut from_client) = read_head(&mut client, parse_request).await?;
    let (Request::Upgrade(head) | Request::Other(head)) = &request else {
        return client.write_all(NO_NODES.as_bytes()).await;
    };
    let mut node = TcpStream::connect(node).await?;
    node.set_nodelay(true)?;
    let from = client.peer_addr()?;
    let origin = if from.ip().is_loopback() { String::new() } else { proxy_header(from, client.local_addr()?) };
    node.write_all(&[origin.as_bytes(), head].concat()).await?;
    if matches!(request, Request::Upgrade(_)) {
        let (response, from_node) = read_head(&mut node, parse_response).await?;
        client.write_all(&response.head).await?;
        if response.opens_socket {
            let client =
                Socket::from_partially_read(client, std::mem::take(&mut from_client), Role::Server, None).await;
            let node = Socket::from_partially_read(node, from_node, Role::Client, None).await;
            let mut link = referee.decide(|referee, _| referee.open());
            let has_stayed = relay(client, node, &mut link, &referee).await.unwrap_or(false);
            referee.decide(|referee, now| referee.on_end(&link, has_stayed, now));
            return Ok(());
        }
        client.write_all(&from_node).await?;
    }
    node.write_all(&from_client).await?;
    tokio::io::copy_bidirectional(&mut client, &mut node).await.map(drop)
}

/// The node explains a frame that cannot be read, so that one passes as `null`.
fn decode(message: &Message) -> Value {
    let json = match message {
        Message::Binary(bytes) => packed::unpack_response(bytes).unwrap_or_default(),
        _ => message.to_text().unwrap_or_default().to_owned(),
    };
    serde_json::from_str(&json).unwrap_or_default()
}

fn encode(frame: &Value, like: &Message) -> Message {
    let json = frame.to_string();
    if like.is_binary() { Message::binary(packed::pack(&json).unwrap_or_default()) } else { Message::text(json) }
}

/// Returns whether the client has stayed on a silent connection.
async fn relay(mut client: Socket, mut node: Socket, link: &mut Link, referee: &SharedReferee) -> Result<bool, Error> {
    loop {
        let (message, is_request) = tokio::select! {
            message = client.next() => (message, true),
            message = node.next() => (message, false),
        };
        let message = message.ok_or(Error::ConnectionClosed)??;
        let actions = match &message {
            Message::Close(frame) => {
                close(if is_request { &mut node } else { &mut client }, frame.clone()).await;
                close(if is_request { &mut client } else { &mut node }, None).await;
                return Ok(false);
            }
            // Each side's pings are answered here.
            Message::Pong(_) => continue,
            Message::Ping(_) | Message::Frame(_) => vec![Action::Pass],
            _ if is_request => referee.decide(|referee, now| referee.on_request(link, &decode(&message), now)),
            _ => referee.decide(|referee, now| referee.on_node_frame(link, decode(&message), now)),
        };
        for action in actions {
            match action {
                Action::Pass if is_request => node.send(message.clone()).await?,
                Action::Pass => client.send(message.clone()).await?,
                Action::ToClient(frame) => client.send(encode(&frame, &message)).await?,
                Action::Close(code) => {
                    drop(node);
                    close(&mut client, Some(CloseFrame { code: code.into(), reason: "".into() })).await;
                    return Ok(false);
                }
                Action::Cut => return Ok(false),
                Action::FallSilent => {
                    drop(node);
                    return Ok(stays(client.get_mut()).await);
                }
            }
        }
    }
}

/// Reads until the other side has closed too. Unread bytes would reset the connection before the close frame arrives.
async fn close(socket: &mut Socket, frame: Option<CloseFrame>) {
    let closing = async {
        drop(socket.close(frame).await);
        while matches!(socket.next().await, Some(Ok(_))) {}
    };
    drop(timeout(CLOSE_TIMEOUT, closing).await);
}

/// Answers nothing, not even a ping. A client has left once it has sent a close frame, or has closed the socket.
async fn stays(client: &mut TcpStream) -> bool {
    let (input, _output) = client.split();
    let mut deaf =
        WebSocketStream::from_raw_socket(tokio::io::join(input, tokio::io::sink()), Role::Server, None).await;
    let leaving = async { while deaf.next().await.is_some_and(|message| message.is_ok_and(|it| !it.is_close())) {} };
    timeout(SILENCE, leaving).await.is_err()
}
