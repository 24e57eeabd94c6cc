//! A connection to a directory server.

use std::io;
use std::net::IpAddr;
use std::time::Duration;

use chat::limits;
use node_base::net::outbound::{CallFailure, Outbound, Stream};
use reqwest::Url;
use rustls_pki_types::CertificateDer;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use super::ber;
use super::messages::{self, LdapEntry, LdapResponse, LdapResult, LdapSearch, codes};

const ANSWER_TIMEOUT: Duration = Duration::from_millis(limits::LDAP_ANSWER_MS);

/// The address of a server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::ldap) struct LdapAddress {
    host: String,
    port: u16,
    /// TLS begins with the first byte.
    is_ldaps: bool,
}

impl LdapAddress {
    /// Reads `ldaps://HOST[:PORT]` or `ldap://HOST[:PORT]`.
    pub(in crate::ldap) fn parse(text: &str) -> Option<Self> {
        let url = Url::parse(text).ok()?;
        let (is_ldaps, usual_port) = match url.scheme() {
            "ldaps" => (true, 636),
            "ldap" => (false, 389),
            _ => return None,
        };
        let has_more = !matches!(url.path(), "" | "/") || url.query().is_some() || text.contains('@');
        let host = url.host_str().filter(|host| !host.is_empty() && !has_more)?.trim_matches(['[', ']']);
        Some(Self { host: host.to_ascii_lowercase(), port: url.port().unwrap_or(usual_port), is_ldaps })
    }

    pub(in crate::ldap) fn is_ldaps(&self) -> bool {
        self.is_ldaps
    }

    pub(in crate::ldap) fn is_loopback(&self) -> bool {
        self.host == "localhost" || self.host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
    }
}

/// The reason why a request has no result. The connection cannot be used afterwards.
#[derive(Debug, thiserror::Error)]
pub(in crate::ldap) enum WireFault {
    #[error(transparent)]
    Connect(#[from] CallFailure),
    #[error("TLS fails: {0}")]
    Tls(CallFailure),
    #[error("the server refuses StartTLS ({0}): use ldaps://, or --no-tls in a network that you trust")]
    NoStartTls(LdapResult),
    #[error("the connection closed without an answer ({0}): ldaps:// is for port 636, and ldap:// for port 389")]
    Broken(#[from] io::Error),
    #[error("the server does not answer in time")]
    Timeout,
    #[error("the answer is not LDAP")]
    Malformed,
    #[error("the answer is too long")]
    TooLong,
    #[error("the server closed the connection ({0})")]
    Ended(LdapResult),
    #[error("the filter is not valid")]
    Filter,
}

pub(in crate::ldap) struct LdapConnection {
    stream: Stream,
    /// The number of the newest request.
    last_id: u32,
}

impl LdapConnection {
    /// Connects. With `uses_tls`, the server needs a certificate of one of the `authorities`, or of those that the node
    /// trusts if there are none.
    pub(in crate::ldap) async fn open(
        outbound: &Outbound,
        address: &LdapAddress,
        uses_tls: bool,
        authorities: &[CertificateDer<'static>],
    ) -> Result<Self, WireFault> {
        let opening = async {
            let stream = outbound.open_stream(&address.host, address.port, uses_tls).await?;
            let mut connection = Self { stream, last_id: 0 };
            if uses_tls && !address.is_ldaps {
                let (_, result) = connection.exchange(&messages::start_tls(), 0).await?;
                if result.code != codes::SUCCESS {
                    return Err(WireFault::NoStartTls(result));
                }
            }
            if uses_tls {
                let encrypted = outbound.encrypt_stream(connection.stream, &address.host, authorities).await;
                connection.stream = encrypted.map_err(WireFault::Tls)?;
            }
            Ok(connection)
        };
        let max_wait = Duration::from_millis(limits::LDAP_CONNECT_MS);
        timeout(max_wait, Box::pin(opening)).await.unwrap_or(Err(WireFault::Timeout))
    }

    /// Checks a password. Later requests have the rights of `dn`.
    ///
    /// Servers take a bind without a name or a password as anonymous, and report success (RFC 4513, 5.1.2). Some end a
    /// password at a zero byte. So none of these is sent.
    pub(in crate::ldap) async fn bind(&mut self, dn: &str, password: &str) -> Result<LdapResult, WireFault> {
        if dn.is_empty() || password.is_empty() || password.contains('\0') {
            return Ok(LdapResult { code: codes::INVALID_CREDENTIALS, message: String::new() });
        }
        Ok(self.exchange(&messages::bind(dn, password), 0).await?.1)
    }

    /// Later requests have the rights that the server gives to everybody.
    pub(in crate::ldap) async fn bind_anonymously(&mut self) -> Result<LdapResult, WireFault> {
        Ok(self.exchange(&messages::bind("", ""), 0).await?.1)
    }

    /// `is_paged`: the limit is sent as the size of a page, too. The result then does not say whether there is more.
    pub(in crate::ldap) async fn search(
        &mut self,
        search: &LdapSearch<'_>,
        is_paged: bool,
    ) -> Result<(Vec<LdapEntry>, LdapResult), WireFault> {
        let mut request = messages::search(search).ok_or(WireFault::Filter)?;
        if is_paged {
            request.extend(messages::first_page(search.max_entries));
        }
        self.exchange(&request, search.max_entries as usize).await
    }

    /// Ends the connection in the way that leaves no error in the server's log.
    pub(in crate::ldap) async fn close(mut self) {
        let closing = async {
            self.send(&messages::unbind()).await?;
            self.stream.shutdown().await
        };
        // All results are known by now.
        let _ = timeout(ANSWER_TIMEOUT, closing).await;
    }

    async fn send(&mut self, request: &[u8]) -> io::Result<()> {
        self.last_id += 1;
        self.stream.write_all(&messages::envelope(self.last_id, request)).await?;
        self.stream.flush().await
    }

    async fn exchange(
        &mut self,
        request: &[u8],
        max_entries: usize,
    ) -> Result<(Vec<LdapEntry>, LdapResult), WireFault> {
        let exchanging = async {
            self.send(request).await?;
            let mut bytes_left = limits::LDAP_ANSWER_BYTES;
            let mut entries = Vec::new();
            loop {
                let message = self.read_message(bytes_left).await?;
                bytes_left -= message.len();
                match messages::response(&message).ok_or(WireFault::Malformed)? {
                    (0, LdapResponse::Done(result)) => return Err(WireFault::Ended(result)),
                    (id, _) if id != self.last_id => return Err(WireFault::Malformed),
                    (_, LdapResponse::Done(result)) => return Ok((entries, result)),
                    (_, LdapResponse::Entry(entry)) if entries.len() < max_entries => entries.push(entry),
                    // Samba ignores the limit of a search.
                    (_, LdapResponse::Entry(_) | LdapResponse::Reference) => {}
                }
            }
        };
        timeout(ANSWER_TIMEOUT, exchanging).await.unwrap_or(Err(WireFault::Timeout))
    }

    /// Reads no byte beyond the message, so that nothing from before StartTLS is taken for an encrypted answer.
    async fn read_message(&mut self, max_bytes: usize) -> Result<Vec<u8>, WireFault> {
        let mut head = [0; 2];
        self.stream.read_exact(&mut head).await?;
        let [ber::SEQUENCE, first] = head else { return Err(WireFault::Malformed) };
        let mut further = [0; ber::LENGTH_BYTES];
        let further = &mut further[..ber::further_length_bytes(first).ok_or(WireFault::Malformed)?];
        self.stream.read_exact(further).await?;
        let length = ber::length(first, further);
        if length > max_bytes {
            return Err(WireFault::TooLong);
        }
        let mut message = vec![0; length];
        self.stream.read_exact(&mut message).await?;
        Ok(message)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{DuplexStream, duplex};

    use super::*;

    const SUCCESS: &[u8] = b"\x30\x0c\x02\x01\x01\x61\x07\x0a\x01\0\x04\0\x04\0";

    /// A connection whose server has sent these bytes.
    async fn answered(answer: &[u8]) -> (LdapConnection, DuplexStream) {
        let (near, mut far) = duplex(1_024);
        far.write_all(answer).await.unwrap();
        (LdapConnection { stream: Box::new(near), last_id: 0 }, far)
    }

    #[tokio::test]
    async fn an_empty_password_is_wrong_although_the_server_would_take_it() {
        let (mut connection, _server) = answered(SUCCESS).await;
        for (dn, password) in [("uid=ann", ""), ("uid=ann", "\0secret"), ("", "secret")] {
            assert_eq!(connection.bind(dn, password).await.unwrap().code, codes::INVALID_CREDENTIALS);
        }
        assert_eq!(connection.bind("uid=ann", "secret").await.unwrap().code, codes::SUCCESS);
    }

    #[tokio::test]
    async fn a_wrong_answer_is_no_result() {
        let fault = async |answer: &[u8]| {
            let (mut connection, _server) = answered(answer).await;
            connection.bind("uid=ann", "secret").await.unwrap_err()
        };
        assert!(matches!(fault(b"HTTP/1.1 400").await, WireFault::Malformed));
        assert!(matches!(fault(b"\x30\x84\xff\xff\xff\xff").await, WireFault::TooLong));
        let mut other = SUCCESS.to_vec();
        other[4] = 7;
        assert!(matches!(fault(&other).await, WireFault::Malformed), "it answers another request");
        other[4] = 0;
        assert!(matches!(fault(&other).await, WireFault::Ended(_)));
    }

    #[tokio::test]
    async fn entries_beyond_the_limit_are_dropped() {
        let entry: &[u8] = b"\x30\x09\x02\x01\x01\x64\x04\x04\0\x30\0";
        let (mut connection, _server) = answered(&[entry, entry, SUCCESS].concat()).await;
        let search = LdapSearch { base: "", filter: "(cn=*)", attributes: &[], max_entries: 1 };
        assert_eq!(connection.search(&search, true).await.unwrap().0.len(), 1);
    }

    #[test]
    fn an_address_names_a_server_and_nothing_else() {
        let parsed = |text| LdapAddress::parse(text).map(|address| (address.port, address.is_loopback()));
        assert_eq!(parsed("ldaps://dc1.bell.example"), Some((636, false)));
        assert_eq!(parsed("ldap://LocalHost/"), Some((389, true)));
        assert_eq!(parsed("ldap://[::1]:1389"), Some((1389, true)));
        for wrong in ["dc1", "https://dc1", "ldap://", "ldapi:///", "ldap://ann:secret@dc1", "ldap://dc1/dc=bell"] {
            assert_eq!(parsed(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_mangled_address_is_refused_or_has_a_host_and_nothing_else() {
        let refused = "ldap://me@127.0.0.1/dc=a?cn";
        crate::mangled::each_text(&["ldaps://DC.example:3269/", "ldap://[::1]", refused], |text| {
            let Some(LdapAddress { host, .. }) = LdapAddress::parse(text) else { return text == refused };
            assert!(!host.is_empty() && !host.contains(['/', '@', '?', '#', ' ', '\n']), "{text:?}");
            true
        });
    }
}
