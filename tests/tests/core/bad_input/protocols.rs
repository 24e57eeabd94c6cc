//! Scripts that several listeners or calls share.

use super::script::{Step, expect, part, send, size};

pub(super) const CLIENT_HELLO: u8 = 1;
pub(super) const SERVER_HELLO: u8 = 2;
/// The largest `Content-Length` that a 64-bit program may try to allocate.
pub(super) const LARGEST_LENGTH: &str = "9223372036854775807";

/// Makes a repeated message long, so that the node needs little CPU for those that fill its socket.
pub(super) fn padding() -> String {
    "p".repeat(8_000)
}

/// A hello of zeros, which the node answers with an alert.
pub(super) fn tls(hello: u8) -> Vec<Step> {
    vec![
        expect(if hello == SERVER_HELLO { "\x16\x03" } else { "" }),
        part("TLS record type", b"\x16\x03\x03"),
        size("TLS record length", [0, 42], [0xff; 2]),
        send([hello]),
        size("TLS message length", [0, 0, 38], [0xff; 3]),
        part("TLS hello", [0; 38]),
        expect(b"\x15\x03"),
    ]
}

pub(super) fn headers() -> Vec<Step> {
    vec![
        part("header name", "name"),
        send(": "),
        part("header value", "value"),
        send("\r\n"),
        part("header line", "more: headers\r\n"),
    ]
}

/// The last header, and a body that begins with white space.
pub(super) fn chunked(body: &str) -> Vec<Step> {
    vec![
        send("transfer-encoding: chunked\r\n\r\n"),
        chunk("chunk"),
        part("chunk line", "00"),
        size("chunk size", format!("{:x}", body.len()), "ffffffffffffffff"),
        part("chunk extension", ";name=value"),
        send(format!("\r\n{body}\r\n0\r\n")),
        part("trailer", "name: value\r\n"),
        send("\r\n"),
    ]
}

pub(super) fn chunk(name: &str) -> Step {
    part(name, format!("1000\r\n{}\r\n", " ".repeat(0x1000)))
}

/// The parts of a response that its HTTP library reads.
pub(super) fn response_framing(status: &str, body: &str) -> Vec<Step> {
    let start = vec![
        expect("\r\n\r\n"),
        part("interim response", format!("HTTP/1.1 103 Early Hints\r\nlink: {}\r\n\r\n", padding())),
        part("status line", format!("HTTP/1.1 {status}")),
        send("\r\nconnection: close\r\n"),
    ];
    [start, headers(), chunked(body)].concat()
}

/// The parts of a response that its caller reads. More headers may follow the `status`.
pub(super) fn response(status: &str, body: &str) -> Vec<Step> {
    vec![
        expect("\r\n\r\n"),
        send(format!("HTTP/1.1 {status}\r\nconnection: close\r\nretry-after: ")),
        size("Retry-After", "3600", u64::MAX.to_string()),
        size("Content-Length", "\r\n\r\n", format!("\r\ncontent-length: {LARGEST_LENGTH}\r\n\r\n")),
        part("body", body),
    ]
}

/// The greeting of node 3, and frames. `verdict` is empty on the side that has connected.
pub(super) fn peer(cluster: &str, verdict: &[u8]) -> Vec<Step> {
    let length = |bytes: &[u8]| (bytes.len() as u32).to_be_bytes();
    let frame = |bundle: &[u8]| [&length(bundle), bundle].concat();
    // Protocol versions 9 to 9 and no release; the cluster; the node; the supported and the enabled feature level.
    let start = &b"CMPN\0\x09\0\x09\0\0\0"[..];
    let greeting =
        [start, &[cluster.len() as u8], cluster.as_bytes(), &3_u64.to_be_bytes(), verdict, &[0, 99, 0, 1]].concat();
    // A bundle is a format, a kind, and a list of messages. Message 6 is a piece of a request, and 7 asks for an echo.
    let piece = frame(&[&[1, 3, 1, 6, 251, 0, 0x10][..], &[0; 0x1000], &[0]].concat());
    let echo = frame(&[1, 3, 1, 7]);
    vec![
        expect(if verdict.is_empty() { "" } else { "CMPN" }),
        size("greeting length", length(&greeting), [0xff; 4]),
        part("greeting", greeting),
        // The node sends bundles only to a peer that it has accepted.
        send(if verdict.is_empty() { &echo[..] } else { &[] }),
        expect([1, 3]),
        size("frame length", frame(&[1, 3, 0]), [0xff; 4]),
        size("list length", frame(&[1, 3, 0]), frame(&[&[1, 3, 253][..], &[0x7f; 8]].concat())),
        part("piece of a request", piece),
    ]
}
