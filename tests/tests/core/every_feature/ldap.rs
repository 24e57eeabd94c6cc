//! A stand-in for an LDAP directory whose only person is Lena. The part `services` tests a real one.

use anyhow::{Result, bail};
use memchr::memmem::find;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::accounts::PASSWORD;

// The tags and result codes of RFC 4511.
const TEXT: u8 = 0x04;
const SEQUENCE: u8 = 0x30;
const SET: u8 = 0x31;
const BIND: u8 = 0x60;
const BIND_DONE: u8 = 0x61;
const SEARCH: u8 = 0x63;
const ENTRY: u8 = 0x64;
const SEARCH_DONE: u8 = 0x65;
const PRESENT: u8 = 0x87;
const SUCCESS: u8 = 0;
const INVALID_CREDENTIALS: u8 = 49;

/// Returns the port. Every account binds with [`PASSWORD`].
pub(crate) async fn start() -> Result<u16> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let port = listener.local_addr()?.port();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(serve(stream));
        }
    });
    Ok(port)
}

async fn serve(mut stream: TcpStream) -> Result<()> {
    loop {
        let length = match stream.read_u16().await?.to_be_bytes() {
            [SEQUENCE, short @ ..0x80] => short.into(),
            [SEQUENCE, 0x84] => stream.read_u32().await?,
            other => bail!("no node begins a request with {other:?}"),
        };
        let mut message = vec![0; length as usize];
        stream.read_exact(&mut message).await?;
        let (id, request) = message.split_at(2 + usize::from(message[1]));
        let has = |part: &[u8]| find(request, part).is_some();
        let done = |tag, code| element(tag, &[0x0a, 1, code, TEXT, 0, TEXT, 0]);
        let answers = match request[0] {
            BIND if has(PASSWORD.as_bytes()) => vec![done(BIND_DONE, SUCCESS)],
            BIND => vec![done(BIND_DONE, INVALID_CREDENTIALS)],
            SEARCH if has(b"lena") || has(&element(PRESENT, b"uid")) || has(&element(PRESENT, b"cn")) => {
                vec![lena(), done(SEARCH_DONE, SUCCESS)]
            }
            SEARCH => vec![done(SEARCH_DONE, SUCCESS)],
            _ => return Ok(()),
        };
        for answer in answers {
            stream.write_all(&element(SEQUENCE, &[id, &answer].concat())).await?;
        }
    }
}

fn lena() -> Vec<u8> {
    let text = |text: &str| element(TEXT, text.as_bytes());
    let attributes = [("uid", "lena"), ("entryUUID", "lena-1"), ("cn", "Lena Lind"), ("mail", "lena@bell.example")]
        .map(|(name, value)| element(SEQUENCE, &[text(name), element(SET, &text(value))].concat()));
    element(ENTRY, &[text("uid=lena,dc=bell"), element(SEQUENCE, &attributes.concat())].concat())
}

/// For content of less than 128 bytes.
fn element(tag: u8, content: &[u8]) -> Vec<u8> {
    [&[tag, content.len() as u8], content].concat()
}
