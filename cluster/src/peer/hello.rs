//! The handshake between two nodes, in a format that every later version can read: fields in a fixed order, strings
//! with their length, and additions of a later version at the end, which are skipped. ADR 19.

use chat::codec::{self, Kind};
use chat::ids::NodeId;
use chat::level;

use crate::identity::Introduction;
use crate::level::PeerLevels;

const MAGIC: [u8; 4] = *b"CMPN";
/// Sent to a node that was removed from the cluster. The node compares this text and then stops, so it must never
/// change.
pub(crate) const REMOVED: &str = "it was removed from the cluster";
/// Sent to a node with an outdated certificate.
pub(crate) const REPLACED: &str =
    "its certificate was followed by a newer one: create another with `campanile node renew`";
/// Sent to a node with another history.
pub(crate) const OTHER_HISTORY: &str = "the two nodes have data of different foundings of this cluster";
/// Maximum size of a handshake message.
pub(crate) const GREETING_BYTES: usize = 4 * 1024;

/// The oldest version of the peer protocol that this build speaks.
const OLDEST_PROTOCOL: u16 = 9;
/// It has the same messages. A node that speaks it is closed below [`level::SERVED`].
const PROTOCOL: u16 = 10;

/// Sent to a second process of a node, followed by the address of the first. It compares this text, so it must never
/// change.
pub(crate) fn running_at(node: NodeId) -> String {
    format!("node {node} is running at ")
}

/// Sent to a node that the member table does not list. The receiver compares the text, so it must not change.
pub(crate) fn not_a_member(node: NodeId) -> String {
    format!("node {node} is not a peer in this cluster's membership")
}

/// The range of peer protocol versions that a node supports, both ends included.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Versions {
    pub oldest: u16,
    pub newest: u16,
}

impl Default for Versions {
    /// The range of this build.
    fn default() -> Self {
        Self { oldest: OLDEST_PROTOCOL, newest: PROTOCOL }
    }
}

impl Versions {
    /// The highest version that both support.
    pub(crate) fn common(self, other: Self) -> Option<u16> {
        let highest = self.newest.min(other.newest);
        (highest >= self.oldest.max(other.oldest)).then_some(highest)
    }
}

impl PeerLevels {
    /// The levels of a message that ends before them. Its sender is then refused with a reason.
    const UNKNOWN: Self = Self { supports: level::OLDEST, enabled: level::OLDEST };
}

/// The first message of a connecting node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Hello {
    pub(crate) versions: Versions,
    /// The release of the software, for operators.
    pub(crate) release: String,
    pub(crate) cluster: String,
    pub(crate) node: NodeId,
    pub(crate) levels: PeerLevels,
    /// The address at which peers reach the node, `host:port`. Empty if it was not sent.
    pub(crate) address: String,
    /// A stranger gets none.
    pub(crate) introduction: Option<Introduction>,
}

/// The response of the accepting node: its own data, and the protocol version to use or the reason for a refusal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Welcome {
    pub(crate) hello: Hello,
    pub(crate) verdict: Result<u16, String>,
}

impl Hello {
    pub(crate) fn new(versions: Versions, levels: PeerLevels, cluster: &str, node: NodeId) -> Self {
        let release = env!("CARGO_PKG_VERSION").to_owned();
        let cluster = cluster.to_owned();
        Self { versions, release, cluster, node, levels, address: String::new(), introduction: None }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = self.encode_common();
        self.levels.write(&mut bytes);
        if !self.address.is_empty() || self.introduction.is_some() {
            write_text(&mut bytes, &self.address);
        }
        self.write_introduction(&mut bytes);
        bytes
    }

    /// Returns `None` if the bytes have another format.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let mut rest = bytes.strip_prefix(&MAGIC)?;
        let hello = Self::read(&mut rest)?;
        let levels = PeerLevels::read(&mut rest);
        let address = read_text(&mut rest).filter(|address| is_address(address)).unwrap_or_default();
        Some(Self { levels, address, introduction: read_introduction(&mut rest), ..hello })
    }

    pub(crate) fn process(&self) -> Option<u64> {
        self.introduction.as_ref().map(|introduction| introduction.process)
    }

    fn write_introduction(&self, to: &mut Vec<u8>) {
        // It has only numbers, at most 30 bytes for each node.
        if let Some(Ok(bytes)) = self.introduction.as_ref().map(|introduction| codec::encode(Kind::Peer, introduction))
        {
            to.extend((bytes.len() as u16).to_be_bytes());
            to.extend(bytes);
        }
    }

    /// Encodes the fields that both messages begin with.
    fn encode_common(&self) -> Vec<u8> {
        let mut bytes = MAGIC.to_vec();
        self.write(&mut bytes);
        bytes
    }

    fn write(&self, to: &mut Vec<u8>) {
        to.extend(self.versions.oldest.to_be_bytes());
        to.extend(self.versions.newest.to_be_bytes());
        write_text(to, &self.release);
        write_text(to, &self.cluster);
        to.extend(self.node.to_be_bytes());
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        let versions = Versions { oldest: read_number(from)?, newest: read_number(from)? };
        let release = read_text(from)?;
        let cluster = read_text(from)?;
        let (node, rest) = from.split_first_chunk()?;
        *from = rest;
        let node = NodeId::from_be_bytes(*node);
        let levels = PeerLevels::UNKNOWN;
        Some(Self { versions, release, cluster, node, levels, address: String::new(), introduction: None })
    }

    /// Explains why the two have no protocol version in common, and which node to upgrade.
    pub(crate) fn version_conflict(&self, other: &Self) -> String {
        let describe = |hello: &Self| {
            let Versions { oldest, newest } = hello.versions;
            format!("node {} (release {}) speaks versions {oldest} to {newest}", hello.node, hello.release)
        };
        let behind = if self.versions.newest < other.versions.newest { self } else { other };
        let ahead = if behind == self { other } else { self };
        format!(
            "no common version of the peer protocol: {}, {}; upgrade node {} to a release that speaks version {} or later",
            describe(self),
            describe(other),
            behind.node,
            ahead.versions.oldest,
        )
    }

    /// Explains why the two nodes cannot work together at the cluster's feature level. `None` if they can.
    pub(crate) fn level_conflict(&self, other: &Self) -> Option<String> {
        let on = self.levels.enabled.max(other.levels.enabled);
        // A closed node that led a shard would refuse the writes of a node that still serves.
        if on < level::SERVED && (self.versions.newest < PROTOCOL) != (other.versions.newest < PROTOCOL) {
            return Some(format!(
                "the cluster is at feature level {on}, from which there is no rolling upgrade: stop all nodes, install \
                 the new release on each, start them, and run campanile cluster upgrade"
            ));
        }
        let behind = [self, other].into_iter().find(|hello| hello.levels.supports < on)?;
        Some(format!(
            "node {} (release {}) supports feature level {}, the cluster is at {on}; upgrade node {} to a release that \
             supports it",
            behind.node, behind.release, behind.levels.supports, behind.node,
        ))
    }
}

impl PeerLevels {
    fn write(self, to: &mut Vec<u8>) {
        to.extend(self.supports.to_be_bytes());
        to.extend(self.enabled.to_be_bytes());
    }

    fn read(from: &mut &[u8]) -> Self {
        match (read_number(from), read_number(from)) {
            (Some(supports), Some(on)) => Self { supports, enabled: on },
            _ => Self::UNKNOWN,
        }
    }
}

impl Welcome {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = self.hello.encode_common();
        match &self.verdict {
            Ok(version) => {
                bytes.extend(version.to_be_bytes());
                write_text(&mut bytes, "");
            }
            Err(reason) => {
                bytes.extend(0u16.to_be_bytes());
                write_text(&mut bytes, reason);
            }
        }
        self.hello.levels.write(&mut bytes);
        self.hello.write_introduction(&mut bytes);
        bytes
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let mut rest = bytes.strip_prefix(&MAGIC)?;
        let hello = Hello::read(&mut rest)?;
        let version = read_number(&mut rest)?;
        let reason = read_text(&mut rest)?;
        let hello = Hello { levels: PeerLevels::read(&mut rest), introduction: read_introduction(&mut rest), ..hello };
        Some(Self { hello, verdict: if version > 0 { Ok(version) } else { Err(reason) } })
    }
}

/// Accepts `host:port` with only the characters of names and addresses.
fn is_address(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-._:[]%".contains(c);
    text.rsplit_once(':').is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok())
        && text.chars().all(is_allowed)
}

fn write_text(to: &mut Vec<u8>, text: &str) {
    // Truncated to the length that a later version accepts.
    let text = &text.as_bytes()[..text.len().min(GREETING_BYTES / 8)];
    to.extend((text.len() as u16).to_be_bytes());
    to.extend(text);
}

fn read_number(from: &mut &[u8]) -> Option<u16> {
    let (number, rest) = from.split_first_chunk()?;
    *from = rest;
    Some(u16::from_be_bytes(*number))
}

fn read_bytes<'a>(from: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::from(read_number(from)?);
    let (bytes, rest) = from.split_at_checked(length)?;
    *from = rest;
    Some(bytes)
}

fn read_text(from: &mut &[u8]) -> Option<String> {
    read_bytes(from).map(|text| String::from_utf8_lossy(text).into_owned())
}

fn read_introduction(from: &mut &[u8]) -> Option<Introduction> {
    codec::decode(Kind::Peer, read_bytes(from)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hello(oldest: u16, newest: u16) -> Hello {
        let versions = Versions { oldest, newest };
        let levels = PeerLevels { supports: 9, enabled: 8 };
        let release = "1.2.3".to_owned();
        let cluster = "c".to_owned();
        let reached = String::new();
        Hello { versions, release, cluster, node: 7, levels, address: reached, introduction: None }
    }

    #[test]
    fn an_introduction_follows_the_other_fields() {
        let introduction = Some(crate::identity::Identity::new(7, None, None).unwrap().introduction());
        let introduced = Hello { introduction, ..hello(3, 8) };
        assert!(introduced.encode().starts_with(&hello(3, 8).encode()));
        assert_eq!(Hello::decode(&introduced.encode()), Some(introduced.clone()));
        let [plain, welcome] = [hello(3, 8), introduced].map(|hello| Welcome { hello, verdict: Ok(8) });
        assert!(welcome.encode().starts_with(&plain.encode()));
        assert_eq!(Welcome::decode(&welcome.encode()), Some(welcome));
    }

    #[test]
    fn mangled_first_words_are_refused_or_mean_the_same_again() {
        let moved = Hello { address: "node-7.internal:7412".to_owned(), ..hello(3, 5) };
        let refused = Welcome { hello: hello(3, 5), verdict: Err("no".to_owned()) };
        crate::mangled::each(&[moved.encode(), refused.encode()], |input| {
            if let Some(hello) = Hello::decode(input).filter(|hello| hello.release.len() + hello.cluster.len() < 200) {
                assert_eq!(Hello::decode(&hello.encode()), Some(hello));
            }
            Hello::decode(input).is_some() | Welcome::decode(input).is_some()
        });
    }

    #[test]
    fn the_first_words_have_this_form_for_ever() {
        let golden = b"CMPN\x00\x03\x00\x05\x00\x051.2.3\x00\x01c\x00\x00\x00\x00\x00\x00\x00\x07";
        let levels = b"\x00\x09\x00\x08";
        assert_eq!(hello(3, 5).encode(), [golden.as_slice(), levels].concat());
        let later = [golden.as_slice(), levels, b"what a later version adds"].concat();
        assert_eq!(Hello::decode(&later), Some(hello(3, 5)));
        let moved = Hello { address: "node-7.internal:7412".to_owned(), ..hello(3, 5) };
        let reached = [golden.as_slice(), levels, b"\x00\x14node-7.internal:7412"].concat();
        assert_eq!((moved.encode(), Hello::decode(&reached)), (reached.clone(), Some(moved)));
        let earlier = Hello { levels: PeerLevels::UNKNOWN, ..hello(3, 5) };
        assert_eq!(Hello::decode(golden), Some(earlier.clone()));
        for length in 0..golden.len() {
            assert_eq!(Hello::decode(&golden[..length]), None);
        }
        let welcome = Welcome { hello: hello(3, 5), verdict: Ok(4) };
        assert_eq!(welcome.encode(), [golden.as_slice(), b"\x00\x04\x00\x00", levels].concat());
        let unsaid = Welcome::decode(&[golden.as_slice(), b"\x00\x04\x00\x00"].concat());
        assert_eq!(unsaid, Some(Welcome { hello: earlier, verdict: Ok(4) }));
        let refused = Welcome { hello: hello(3, 5), verdict: Err("no".to_owned()) };
        let later = [&refused.encode()[..], b"more"].concat();
        assert_eq!((Welcome::decode(&later), Welcome::decode(&welcome.encode())), (Some(refused), Some(welcome)));
    }

    #[test]
    fn the_highest_common_version_is_spoken() {
        let common = |a: (u16, u16), b: (u16, u16)| hello(a.0, a.1).versions.common(hello(b.0, b.1).versions);
        assert_eq!(common((3, 3), (3, 3)), Some(3));
        assert_eq!((common((3, 5), (4, 9)), common((4, 9), (3, 5))), (Some(5), Some(5)));
        assert_eq!((common((3, 4), (5, 6)), common((5, 6), (3, 4))), (None, None));
    }

    #[test]
    fn who_does_not_support_the_clusters_level_is_named() {
        let at = |node, supports, on| Hello { node, levels: PeerLevels { supports, enabled: on }, ..hello(3, 3) };
        assert_eq!(at(1, 2, 1).level_conflict(&at(2, 1, 1)), None, "nothing is switched on");
        assert_eq!(at(1, 2, 2).level_conflict(&at(2, 3, 1)), None);
        for why in [at(1, 2, 2).level_conflict(&at(2, 1, 1)), at(2, 1, 1).level_conflict(&at(1, 2, 2))] {
            let expected = "node 2 (release 1.2.3) supports feature level 1, the cluster is at 2; \
                            upgrade node 2 to a release that supports it";
            assert_eq!(why.as_deref(), Some(expected));
        }
    }

    #[test]
    fn a_closed_node_refuses_a_peer_that_would_serve() {
        let at = |newest, enabled| Hello { levels: PeerLevels { supports: 10, enabled }, ..hello(9, newest) };
        for why in [at(10, 9).level_conflict(&at(9, 9)), at(9, 9).level_conflict(&at(10, 1))] {
            assert!(why.is_some_and(|why| why.contains("feature level 9, from which there is no rolling upgrade")));
        }
        assert_eq!(at(10, 9).level_conflict(&at(10, 9)), None, "both are closed");
        assert_eq!(at(10, 1).level_conflict(&at(9, 10)), None, "a new node joins a cluster that is open");
    }

    #[test]
    fn who_is_to_be_upgraded_is_said() {
        assert_eq!(Versions::default().common(hello(3, 9).versions), Some(9));
        assert_eq!(Versions::default().common(hello(3, 8).versions), None);
        let ahead = Hello { node: 2, release: "2.0.0".to_owned(), ..hello(5, 6) };
        for why in [hello(3, 4).version_conflict(&ahead), ahead.version_conflict(&hello(3, 4))] {
            assert!(why.contains("node 7 (release 1.2.3) speaks versions 3 to 4"), "{why}");
            assert!(why.contains("node 2 (release 2.0.0) speaks versions 5 to 6"), "{why}");
            assert!(why.ends_with("upgrade node 7 to a release that speaks version 5 or later"), "{why}");
        }
    }
}
