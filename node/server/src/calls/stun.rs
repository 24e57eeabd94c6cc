//! The few messages of STUN (RFC 8489) and TURN (RFC 8656) that the check of a relay needs.

use std::net::IpAddr;

use aws_lc_rs::hmac;
use md5::{Digest, Md5};

use super::relay::RelayLogin;

pub(super) const HEADER_BYTES: usize = 20;
const COOKIE: [u8; 4] = [0x21, 0x12, 0xa4, 0x42];
const CLASS_BITS: u16 = 0x0110;
const SUCCESS: u16 = 0x0100;

const ALLOCATE: u16 = 0x03;
const REFRESH: u16 = 0x04;
const CREATE_PERMISSION: u16 = 0x08;

const USERNAME: u16 = 0x06;
const MESSAGE_INTEGRITY: u16 = 0x08;
const ERROR_CODE: u16 = 0x09;
const LIFETIME: u16 = 0x0d;
const XOR_PEER_ADDRESS: u16 = 0x12;
const REALM: u16 = 0x14;
const NONCE: u16 = 0x15;
const XOR_RELAYED_ADDRESS: u16 = 0x16;
const REQUESTED_ADDRESS_FAMILY: u16 = 0x17;
const REQUESTED_TRANSPORT: u16 = 0x19;

const UDP: u8 = 17;
const IPV4: u8 = 1;
const IPV6: u8 = 2;

#[derive(Clone, Copy)]
pub(super) enum TurnRequest {
    Allocate { is_ipv6: bool },
    Permit(IpAddr),
    Release,
}

/// An encoded request.
pub(super) struct StunMessage(pub(super) Vec<u8>);

#[derive(Default)]
pub(super) struct TurnAnswer {
    pub(super) error: Option<u16>,
    pub(super) relayed: Option<IpAddr>,
    realm: Vec<u8>,
    nonce: Vec<u8>,
}

impl StunMessage {
    pub(super) fn new(request: TurnRequest, transaction: [u8; 12]) -> Self {
        let header = |method: u16| Self([&method.to_be_bytes()[..], &[0, 0], &COOKIE, &transaction].concat());
        match request {
            TurnRequest::Allocate { is_ipv6 } => header(ALLOCATE)
                .with(REQUESTED_TRANSPORT, &[UDP, 0, 0, 0])
                .with(REQUESTED_ADDRESS_FAMILY, &[if is_ipv6 { IPV6 } else { IPV4 }, 0, 0, 0]),
            TurnRequest::Permit(peer) => {
                let message = header(CREATE_PERMISSION);
                let (family, address) = match peer {
                    IpAddr::V4(peer) => (IPV4, message.mask(&peer.octets())),
                    IpAddr::V6(peer) => (IPV6, message.mask(&peer.octets())),
                };
                // A permission ignores the port.
                message.with(XOR_PEER_ADDRESS, &[&[0, family, 0, 0], &address[..]].concat())
            }
            TurnRequest::Release => header(REFRESH).with(LIFETIME, &[0; 4]),
        }
    }

    /// Adds long-term credentials, with the realm and nonce of the relay's first refusal.
    pub(super) fn signed(self, RelayLogin { username, password }: &RelayLogin, challenge: &TurnAnswer) -> Self {
        let key = Md5::digest([username.as_bytes(), &challenge.realm, password.as_bytes()].join(&b':'));
        let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, &key);
        let named =
            self.with(USERNAME, username.as_bytes()).with(REALM, &challenge.realm).with(NONCE, &challenge.nonce);
        let signed_bytes = named.0.len();
        // The length in the signed header includes the signature.
        let mut message = named.with(MESSAGE_INTEGRITY, &[0; 20]);
        let signature = hmac::sign(&key, &message.0[..signed_bytes]);
        message.0[signed_bytes + 4..].copy_from_slice(signature.as_ref());
        message
    }

    fn with(mut self, attribute: u16, value: &[u8]) -> Self {
        self.0.extend([&attribute.to_be_bytes(), &(value.len() as u16).to_be_bytes(), value].concat());
        self.0.resize(self.0.len().next_multiple_of(4), 0);
        let length = (self.0.len() - HEADER_BYTES) as u16;
        self.0[2..4].copy_from_slice(&length.to_be_bytes());
        self
    }

    /// Addresses travel XORed with the cookie and the transaction's id.
    fn mask(&self, address: &[u8]) -> Vec<u8> {
        address.iter().zip(&self.0[4..HEADER_BYTES]).map(|(byte, mask)| byte ^ mask).collect()
    }

    /// `None` if the bytes are no answer to this request.
    pub(super) fn read_answer(&self, bytes: &[u8]) -> Option<TurnAnswer> {
        let (header, mut rest) = bytes.split_first_chunk::<HEADER_BYTES>()?;
        let mut answer = TurnAnswer::default();
        while let Some((head, after)) = rest.split_first_chunk::<4>() {
            let length = usize::from(u16::from_be_bytes([head[2], head[3]]));
            match (u16::from_be_bytes([head[0], head[1]]), after.get(..length)?) {
                (ERROR_CODE, [_, _, class, number, ..]) => {
                    answer.error = Some(u16::from(class & 7) * 100 + u16::from(*number))
                }
                (XOR_RELAYED_ADDRESS, [_, _, _, _, address @ ..]) => answer.relayed = to_address(&self.mask(address)),
                (REALM, realm) => answer.realm = realm.to_vec(),
                (NONCE, nonce) => answer.nonce = nonce.to_vec(),
                _ => {}
            }
            rest = after.get(length.next_multiple_of(4)..)?;
        }
        let is_success = u16::from_be_bytes([header[0], header[1]]) & CLASS_BITS == SUCCESS;
        (header[4..] == self.0[4..HEADER_BYTES] && is_success == answer.error.is_none()).then_some(answer)
    }
}

fn to_address(octets: &[u8]) -> Option<IpAddr> {
    <[u8; 4]>::try_from(octets).map(IpAddr::from).or_else(|_| <[u8; 16]>::try_from(octets).map(IpAddr::from)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_echo_a_cut_answer_and_that_of_another_request_are_no_answers() {
        let request = StunMessage::new(TurnRequest::Release, [7; 12]);
        let mut refusal = StunMessage(request.0.clone()).with(ERROR_CODE, &[0, 0, 4, 3, b'x']).0;
        refusal[..2].copy_from_slice(&(REFRESH | CLASS_BITS).to_be_bytes());
        assert_eq!(request.read_answer(&refusal).unwrap().error, Some(403));
        assert!(request.read_answer(&request.0).is_none());
        assert!((0..refusal.len()).all(|end| request.read_answer(&refusal[..end]).is_none()));
        assert!(StunMessage::new(TurnRequest::Release, [8; 12]).read_answer(&refusal).is_none());
    }

    #[test]
    fn a_mangled_answer_is_refused_or_belongs_to_its_request() {
        let request = StunMessage::new(TurnRequest::Allocate { is_ipv6: false }, [7; 12]);
        let answer = |class: u16| StunMessage([&(ALLOCATE | class).to_be_bytes(), &request.0[2..]].concat());
        let granted = answer(SUCCESS).with(XOR_RELAYED_ADDRESS, &[0, IPV4, 0, 0, 1, 2, 3, 4]);
        let refused = answer(CLASS_BITS).with(ERROR_CODE, &[0, 0, 4, 1]).with(REALM, b"realm").with(NONCE, b"n");
        crate::mangled::each(&[granted.0, refused.0], |input| {
            let Some(answer) = request.read_answer(input) else { return false };
            assert_eq!(input[8..HEADER_BYTES], [7; 12]);
            assert!(HEADER_BYTES + answer.realm.len() + answer.nonce.len() <= input.len());
            true
        });
    }
}
