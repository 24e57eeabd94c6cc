//! Finds the process's listening sockets, and checks from outside whether they answer without TLS, whatever the
//! configuration says.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;
use std::{fs, io};

use node_base::net::connection::HTTPS_HINT;
use security::addresses::local_address;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// Maximum time for an answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// The state of a listening socket in /proc/net/tcp.
const LISTENS: &str = "0A";

/// Returns the addresses on which this process listens.
pub(super) fn listening_addresses() -> io::Result<Vec<SocketAddr>> {
    let own = own_sockets()?;
    let mut listeners = Vec::new();
    for table in ["/proc/self/net/tcp", "/proc/self/net/tcp6"] {
        // Without IPv6 there is no such table.
        let Ok(text) = fs::read_to_string(table) else { continue };
        listeners.extend(text.lines().skip(1).filter_map(listener).filter(|(_, inode)| own.contains(inode)));
    }
    Ok(listeners.into_iter().map(|(address, _)| address).collect())
}

/// Returns the inodes of this process's sockets.
fn own_sockets() -> io::Result<BTreeSet<u64>> {
    let mut inodes = BTreeSet::new();
    for entry in fs::read_dir("/proc/self/fd")? {
        // The descriptor that lists the others is closed by now.
        let Ok(target) = fs::read_link(entry?.path()) else { continue };
        let target = target.to_string_lossy();
        let inode = target.strip_prefix("socket:[").and_then(|rest| rest.strip_suffix(']'));
        inodes.extend(inode.and_then(|inode| inode.parse::<u64>().ok()));
    }
    Ok(inodes)
}

/// Returns the address and the inode of a line if its socket is listening.
fn listener(line: &str) -> Option<(SocketAddr, u64)> {
    let fields: Vec<&str> = line.split_whitespace().collect();
    if *fields.get(3)? != LISTENS {
        return None;
    }
    let (ip, port) = fields.get(1)?.split_once(':')?;
    Some((SocketAddr::new(address(ip)?, u16::from_str_radix(port, 16).ok()?), fields.get(9)?.parse().ok()?))
}

/// Parses an address. It consists of 32-bit words in this machine's byte order.
fn address(hex: &str) -> Option<IpAddr> {
    let word = |at: usize| Some(u32::from_str_radix(hex.get(at..at + 8)?, 16).ok()?.to_ne_bytes());
    match hex.len() {
        8 => Some(Ipv4Addr::from(word(0)?).into()),
        32 => {
            let mut octets = [0; 16];
            for (index, octets) in octets.chunks_exact_mut(4).enumerate() {
                octets.copy_from_slice(&word(index * 8)?);
            }
            Some(IpAddr::from(Ipv6Addr::from(octets)).to_canonical())
        }
        _ => None,
    }
}

/// Whether the listener answers an HTTP request without TLS. The hint to use HTTPS is no answer to the request. `None` if
/// the listener is not reached, or neither sends anything nor closes the connection in time.
pub(super) async fn answers_without_tls(listener: SocketAddr) -> Option<bool> {
    const ANSWER_BYTES: u64 = 512;
    let mut answer = Vec::new();
    let request = async {
        let mut stream = TcpStream::connect(local_address(listener)).await.ok()?;
        stream.write_all(b"GET / HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n").await.ok()?;
        // A listener that refuses the request may reset the connection.
        let _ = stream.take(ANSWER_BYTES).read_to_end(&mut answer).await;
        Some(())
    };
    let has_ended = timeout(ANSWER_TIMEOUT, request).await == Ok(Some(()));
    let answer = String::from_utf8_lossy(&answer);
    (has_ended || !answer.is_empty()).then(|| answer.starts_with("HTTP/") && !answer.contains(HTTPS_HINT))
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[actix_web::test]
    async fn what_listens_is_seen_and_what_speaks_plainly_is_told_from_tls() {
        let plain = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let sealed = TcpListener::bind("[::1]:0").await;
        let own = plain.local_addr().unwrap();
        let there = listening_addresses().unwrap();
        assert!(there.contains(&own), "{own} in {there:?}");
        let answer = |listener: TcpListener, answer: Vec<u8>| async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            assert!(stream.read(&mut [0; 64]).await.unwrap() > 0);
            stream.write_all(&answer).await.unwrap();
        };
        let head = "HTTP/1.1 400 Bad Request\r\n\r\n";
        let (plainly, ()) = tokio::join!(answers_without_tls(own), answer(plain, head.into()));
        assert_eq!(plainly, Some(true));
        let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
        assert_eq!(answers_without_tls(silent.local_addr().unwrap()).await, None);
        let hinting = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let hint = format!("{head}{HTTPS_HINT}").into_bytes();
        let (plainly, ()) = tokio::join!(answers_without_tls(hinting.local_addr().unwrap()), answer(hinting, hint));
        assert_eq!(plainly, Some(false));
        // A TLS alert. Without IPv6 this part of the test is skipped.
        if let Ok(sealed) = sealed {
            let at = sealed.local_addr().unwrap();
            assert!(listening_addresses().unwrap().contains(&at));
            let (plainly, ()) = tokio::join!(answers_without_tls(at), answer(sealed, vec![21, 3, 1, 0, 2, 2, 70]));
            assert_eq!(plainly, Some(false));
        }
    }

    #[test]
    fn a_line_of_the_kernels_table_is_read() {
        let line =
            "   0: 0100007F:1CF2 00000000:0000 0A 00000000:00000000 00:00000000 00000000  1000        0 71234 1 0";
        if cfg!(target_endian = "little") {
            assert_eq!(listener(line), Some(("127.0.0.1:7410".parse().unwrap(), 71_234)));
        }
        assert_eq!(listener(&line.replace(" 0A ", " 01 ")), None);
    }
}
