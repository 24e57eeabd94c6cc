//! WebSocket as RFC 6455 has it, spoken byte by byte to the code that reads and writes clients' sockets: the cases of the Autobahn
//! suite as a table of frames. Behind it is an echo instead of a session.
//!
//! To run the suite itself (<https://github.com/crossbario/autobahn-testsuite>, 0.8.2):
//!
//! ```text
//! cargo run -p node-base --example echo -- 127.0.0.1:9001
//! wstest -m fuzzingclient -s spec.json
//! ```
//!
//! `spec.json` is `{"servers": [{"url": "ws://127.0.0.1:9001"}], "cases": ["*"], "exclude-cases": ["12.*", "13.*"]}`.
//! The excluded cases are about compression, which the node does not offer. None of the 247 cases of sections 1 to 7 and
//! 10 fails. 6.4.1 to 6.4.4 are "non-strict": an invalid text is refused at its end, not at its first invalid byte. In
//! section 9, the 14 cases up to 64 KiB pass, and the 40 larger ones are closed with `4501`, as intended.

use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};

use anyhow::{Context, Result, ensure};
use chat::limits;
use tests::DEADLINE;

const CONTINUE: u8 = 0;
const TEXT: u8 = 1;
const BINARY: u8 = 2;
const CLOSE: u8 = 8;
const PING: u8 = 9;
const PONG: u8 = 10;
/// The frame is the last of its message.
const LAST: u8 = 0x80;

type Frame = (u8, Vec<u8>);

/// What is sent, and what comes back.
struct Case {
    name: String,
    sent: Vec<Frame>,
    heard: Vec<Frame>,
    /// The client closes once it has heard everything; otherwise the service does.
    closes: bool,
}

fn frame(first: u8, payload: impl AsRef<[u8]>) -> Frame {
    (first, payload.as_ref().to_vec())
}

fn whole(opcode: u8, payload: impl AsRef<[u8]>) -> Frame {
    frame(LAST | opcode, payload)
}

fn close(code: u16) -> Frame {
    whole(CLOSE, code.to_be_bytes())
}

fn case(name: impl Into<String>, sent: Vec<Frame>, heard: Vec<Frame>) -> Case {
    Case { name: name.into(), sent, heard, closes: false }
}

/// Sent, and said back; then the client closes.
fn echoed(name: impl Into<String>, sent: Vec<Frame>, heard: Vec<Frame>) -> Case {
    Case { closes: true, ..case(name, sent, heard) }
}

/// What comes before it is answered, the frame closes the connection, and what comes behind it is not looked at.
fn refused(name: impl Into<String>, bad: Vec<Frame>, code: u16) -> Case {
    let mut sent = vec![whole(TEXT, "before")];
    sent.extend(bad);
    sent.push(whole(TEXT, "behind"));
    case(name, sent, vec![whole(TEXT, "before"), close(code)])
}

/// Sections 1 and 9: messages of every length, up to the service's own limits.
fn lengths() -> Vec<Case> {
    let mut cases = Vec::new();
    for opcode in [TEXT, BINARY] {
        for length in [0, 125, 126, 127, 128, 65_535, limits::FRAME_BYTES] {
            let message = whole(opcode, vec![b'*'; length]);
            cases.push(echoed(format!("{length} bytes of {opcode}"), vec![message.clone()], vec![message]));
        }
        let mut fragments = vec![frame(opcode, [b'x'; 1024])];
        fragments.extend(vec![frame(CONTINUE, [b'x'; 1024]); limits::FRAME_FRAGMENTS - 2]);
        fragments.push(whole(CONTINUE, [b'x'; 1024]));
        cases.push(echoed("as many fragments as there may be", fragments, vec![whole(opcode, [b'x'; 65_536])]));
        cases.push(refused("a byte too many", vec![whole(opcode, vec![b'*'; limits::FRAME_BYTES + 1])], 4501));
    }
    cases
}

/// Section 2.
fn pings() -> Vec<Case> {
    let ping = |payload: &[u8]| echoed("a ping", vec![whole(PING, payload)], vec![whole(PONG, payload)]);
    let ten = |opcode| (0..10).map(|n: u8| whole(opcode, [n])).collect::<Vec<_>>();
    vec![
        ping(b""),
        ping(b"Hello, world!"),
        ping(&[0, 255, 254, 253, 0]),
        ping(&[254; 125]),
        refused("a ping that is too long", vec![whole(PING, [254; 126])], 1002),
        echoed("an unsolicited pong", vec![whole(PONG, "x"), whole(PING, "y")], vec![whole(PONG, "y")]),
        echoed("ten pings", ten(PING), ten(PONG)),
    ]
}

/// Sections 3 and 4.
fn reserved() -> Vec<Case> {
    let bits = (1..8).map(|bits: u8| refused("reserved bits", vec![frame(LAST | bits << 4 | TEXT, "x")], 1002));
    let opcodes = [3, 4, 5, 6, 7, 11, 12, 13, 14, 15];
    let opcodes = opcodes.map(|opcode| refused(format!("opcode {opcode}"), vec![whole(opcode, "x")], 1002));
    bits.chain(opcodes).collect()
}

/// Section 5.
fn fragments() -> Vec<Case> {
    let first = frame(TEXT, "frag");
    let last = whole(CONTINUE, "ment");
    let both = whole(TEXT, "fragment");
    vec![
        refused("a ping in fragments", vec![frame(PING, "frag"), last.clone()], 1002),
        refused("a pong in fragments", vec![frame(PONG, "frag"), last.clone()], 1002),
        echoed("two fragments", vec![first.clone(), last.clone()], vec![both.clone()]),
        echoed(
            "a ping between them",
            vec![first.clone(), whole(PING, "p"), last.clone()],
            vec![whole(PONG, "p"), both.clone()],
        ),
        echoed(
            "an empty one, too",
            vec![frame(TEXT, ""), frame(CONTINUE, ""), whole(CONTINUE, "")],
            vec![whole(TEXT, "")],
        ),
        refused("nothing to continue", vec![last], 1002),
        refused("nothing to continue, and not the last", vec![frame(CONTINUE, "x")], 1002),
        refused("another message between them", vec![first, both], 1002),
    ]
}

/// Section 6.
fn utf8() -> Vec<Case> {
    let word = "κόσμε\u{10ffff}\u{fffe}".as_bytes();
    let bytes: Vec<Frame> = (0..word.len())
        .map(|at| (if at == 0 { TEXT } else { CONTINUE } | if at + 1 == word.len() { LAST } else { 0 }, vec![word[at]]))
        .collect();
    let mut cases = vec![
        echoed("text", vec![whole(TEXT, word)], vec![whole(TEXT, word)]),
        echoed("text, a byte a fragment", bytes, vec![whole(TEXT, word)]),
    ];
    // Cut short, overlong, a surrogate, beyond the last character, bytes that are never there.
    for bad in [&b"\xce\xba\xe1"[..], b"\xc0\x80", b"\xed\xa0\x80", b"\xf4\x90\x80\x80", b"\xfe", b"\x80"] {
        cases.push(refused(format!("{bad:x?}"), vec![whole(TEXT, bad)], 1007));
        cases.push(refused(format!("{bad:x?} in fragments"), vec![frame(TEXT, "a"), whole(CONTINUE, bad)], 1007));
    }
    cases
}

/// Section 7.
fn closing() -> Vec<Case> {
    let close_with = |code: u16, reason: &[u8]| whole(CLOSE, [&code.to_be_bytes()[..], reason].concat());
    let mut cases = vec![
        case("nothing is answered behind a close", vec![close(1000), whole(TEXT, "x")], vec![close(1000)]),
        case("a close without a code", vec![whole(CLOSE, "")], vec![whole(CLOSE, "")]),
        case("a close with half a code", vec![whole(CLOSE, "x")], vec![close(1002)]),
        case("a reason", vec![close_with(1000, b"bye")], vec![close_with(1000, b"bye")]),
        case("a reason that is no text", vec![close_with(1000, b"\xce\xba\xe1")], vec![close(1002)]),
        case("a close that is too long", vec![close_with(1000, &[b'*'; 124])], vec![close(1002)]),
    ];
    for code in [1000, 1001, 1002, 1003, 1007, 1008, 1009, 1010, 1011, 3000, 3999, 4000, 4999] {
        cases.push(case(format!("code {code}"), vec![close(code)], vec![close(code)]));
    }
    for code in [0, 999, 1004, 1005, 1006, 1016, 1100, 2000, 2999, 5000, 65_535] {
        cases.push(case(format!("code {code}"), vec![close(code)], vec![close(1002)]));
    }
    cases
}

#[test]
fn what_rfc_6455_allows_is_answered_and_what_it_does_not_closes_the_connection() -> Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    std::thread::spawn(move || node_base::net::connection::echo::serve(listener));
    for case in [lengths(), pings(), reserved(), fragments(), utf8(), closing()].into_iter().flatten() {
        // At once, and in pieces that end anywhere.
        for piece in [usize::MAX, 997] {
            let heard = play(address, &case, piece).with_context(|| case.name.clone())?;
            ensure!(heard == case.heard, "{}: heard {}", case.name, shown(&heard));
        }
    }
    Ok(())
}

fn shown(frames: &[Frame]) -> String {
    let one =
        |(first, payload): &Frame| format!("{first:#x} {:x?} ({})", &payload[..payload.len().min(20)], payload.len());
    frames.iter().map(one).collect::<Vec<_>>().join(", ")
}

/// Plays a case on a connection of its own: everything that the service says, but the answer to the client's close.
fn play(address: SocketAddr, case: &Case, piece: usize) -> Result<Vec<Frame>> {
    let mut socket = connect(address)?;
    let mut writing = socket.try_clone()?;
    let bytes: Vec<u8> = case.sent.iter().flat_map(encode).collect();
    // Both ways at once: neither side waits for the other to read.
    let writer = std::thread::spawn(move || bytes.chunks(piece).try_for_each(|piece| writing.write_all(piece)));
    let mut heard = Vec::new();
    while heard.len() < case.heard.len() || !case.closes {
        let Some(frame) = hear(&mut socket)? else { break };
        heard.push(frame);
    }
    // What is sent behind the end may not be taken any more.
    let sent = writer.join().expect("it only writes");
    if case.closes {
        sent?;
        socket.write_all(&encode(&close(1000)))?;
        ensure!(hear(&mut socket)? == Some(close(1000)) && hear(&mut socket)?.is_none(), "the close is not answered");
    }
    Ok(heard)
}

fn connect(address: SocketAddr) -> Result<TcpStream> {
    let mut socket = TcpStream::connect(address)?;
    socket.set_nodelay(true)?;
    socket.set_read_timeout(Some(DEADLINE))?;
    write!(
        socket,
        "GET / HTTP/1.1\r\nHost: {address}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
         Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
    )?;
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        let mut byte = [0];
        socket.read_exact(&mut byte)?;
        head.push(byte[0]);
    }
    ensure!(head.starts_with(b"HTTP/1.1 101 "), "no handshake: {}", String::from_utf8_lossy(&head));
    Ok(socket)
}

/// The next frame, or the end.
fn hear(socket: &mut TcpStream) -> Result<Option<Frame>> {
    let mut head = [0; 2];
    match socket.read_exact(&mut head) {
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => return Ok(None),
        read => read?,
    }
    let mut long = [0; 8];
    let length = match head[1] {
        126 => socket.read_exact(&mut long[6..]).map(|()| u64::from_be_bytes(long))?,
        127 => socket.read_exact(&mut long).map(|()| u64::from_be_bytes(long))?,
        short => u64::from(short),
    };
    let mut payload = vec![0; length as usize];
    socket.read_exact(&mut payload)?;
    Ok(Some((head[0], payload)))
}

/// As a client sends it: masked.
fn encode((first, payload): &Frame) -> Vec<u8> {
    const MASK: [u8; 4] = [0x37, 0xfa, 0x21, 0x3d];
    let mut bytes = vec![*first];
    match payload.len() {
        short @ 0..=125 => bytes.push(0x80 | short as u8),
        middle @ 126..=65_535 => {
            bytes.push(0x80 | 126);
            bytes.extend((middle as u16).to_be_bytes());
        }
        long => {
            bytes.push(0x80 | 127);
            bytes.extend((long as u64).to_be_bytes());
        }
    }
    bytes.extend(MASK);
    bytes.extend(payload.iter().zip(MASK.iter().cycle()).map(|(byte, mask)| byte ^ mask));
    bytes
}
