//! Writes files that only their recipients can open: <https://c2sp.org/age>, version 1, for X25519 recipients
//! (`age1…`). The tools `age` and `rage` open them. This module opens only files that are sealed to the cluster itself,
//! for lack of other recipients. ADR 65.

use std::fmt;
use std::io::{self, BufRead, Read, Write};
use std::str::FromStr;

use aws_lc_rs::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use aws_lc_rs::agreement::{PrivateKey, UnparsedPublicKey, X25519, agree};
use aws_lc_rs::error::Unspecified;
use aws_lc_rs::{hkdf, hmac};
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use storage::ClusterKey;
use zeroize::Zeroizing;

/// The first line of each file.
pub const MAGIC: &str = "age-encryption.org/v1\n";
/// Bytes of plain text in a sealed chunk.
const CHUNK: usize = 64 * 1024;
const KEY: usize = 32;
/// The prefix of recipients in text form, before the separator `1`.
const PREFIX: &str = "age";

/// A recipient of files: the public half of a key from `age-keygen`.
#[derive(Clone, PartialEq, Eq)]
pub struct AgeRecipient([u8; KEY]);

/// The text is not a recipient.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "not a recipient such as age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p, as age-keygen prints it"
)]
pub struct InvalidRecipient;

impl FromStr for AgeRecipient {
    type Err = InvalidRecipient;

    fn from_str(text: &str) -> Result<Self, InvalidRecipient> {
        let key = bech32(PREFIX, text).ok_or(InvalidRecipient)?;
        Ok(Self(key.try_into().map_err(|_| InvalidRecipient)?))
    }
}

impl fmt::Debug for AgeRecipient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&storage::hex(&self.0))
    }
}

/// Decodes a text in Bech32 (BIP 173) with this prefix, in lower case.
fn bech32(prefix: &str, text: &str) -> Option<Vec<u8>> {
    const LETTERS: &str = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
    const CHECKSUM: usize = 6;
    let letters = text.strip_prefix(prefix)?.strip_prefix('1')?;
    let values: Vec<u8> = letters.chars().map(|c| Some(LETTERS.find(c)? as u8)).collect::<Option<_>>()?;
    let name = prefix.bytes().map(|c| c >> 5).chain([0]).chain(prefix.bytes().map(|c| c & 31));
    let sum = name.chain(values.iter().copied()).fold(1u32, |sum, value| {
        const GENERATOR: [u32; 5] = [0x3b6a_57b2, 0x2650_8e6d, 0x1ea1_19fa, 0x3d42_33dd, 0x2a14_62b3];
        let top = sum >> 25;
        let shifted = ((sum & 0x1ff_ffff) << 5) ^ u32::from(value);
        GENERATOR.iter().enumerate().filter(|(bit, _)| top >> bit & 1 == 1).fold(shifted, |sum, (_, term)| sum ^ term)
    });
    let data = values.get(..values.len().checked_sub(CHECKSUM)?).filter(|_| sum == 1)?;
    let mut bytes = Vec::new();
    let mut left = 0u32;
    let mut bits = 0;
    for value in data {
        left = (left << 5 | u32::from(*value)) & 0xfff;
        bits += 5;
        if bits >= 8 {
            bits -= 8;
            bytes.push((left >> bits) as u8);
        }
    }
    // The remaining bits are padding, and must be zero.
    (bits < 5 && left & ((1 << bits) - 1) == 0).then_some(bytes)
}

/// The private half of a recipient.
pub struct AgeIdentity {
    key: PrivateKey,
    recipient: AgeRecipient,
}

impl AgeIdentity {
    /// The identity of the cluster. All nodes have it, and everyone who can read a node's keys.
    pub fn of_cluster(key: &ClusterKey) -> Result<Self, Unspecified> {
        let secret = Zeroizing::new(blake3::derive_key("campanile evidence packages", key.reveal().as_bytes()));
        let key = PrivateKey::from_private_key(&X25519, &*secret)?;
        let public = key.compute_public_key()?;
        let recipient = AgeRecipient(public.as_ref().try_into().map_err(|_| Unspecified)?);
        Ok(Self { key, recipient })
    }

    pub fn recipient(&self) -> AgeRecipient {
        self.recipient.clone()
    }

    /// The file's key, if a stanza of the header has it for this recipient.
    fn file_key(&self, header: &str) -> Option<Vec<u8>> {
        let lines: Vec<&str> = header.lines().collect();
        lines.windows(2).find_map(|stanza| {
            let share = STANDARD_NO_PAD.decode(stanza[0].strip_prefix("-> X25519 ")?).ok()?;
            let mut body = STANDARD_NO_PAD.decode(stanza[1]).ok()?;
            let salt = [&share[..], &self.recipient.0].concat();
            let key = agree(&self.key, UnparsedPublicKey::new(&X25519, &share), Unspecified, |secret| {
                derive(secret, &salt, "age-encryption.org/v1/X25519")
            });
            let nonce = Nonce::assume_unique_for_key([0; 12]);
            let opened = cipher(&*key.ok()?).ok()?.open_in_place(nonce, Aad::empty(), &mut body).ok()?;
            Some(opened.to_vec())
        })
    }
}

/// Reasons why a file cannot be opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NotOpened {
    #[error("not an age file")]
    Form,
    #[error("encrypted for other recipients: decrypt it with age --decrypt -i KEY")]
    OtherRecipient,
    #[error("changed, or incomplete")]
    Changed,
}

/// Reads the beginning of a file. Returns the key of its chunks, and the position of the first one.
fn open_header(sealed: &[u8], identity: &AgeIdentity) -> Result<(LessSafeKey, usize), NotOpened> {
    const END: &[u8] = b"\n--- ";
    let header_end =
        sealed.windows(END.len()).position(|window| window == END).filter(|_| sealed.starts_with(MAGIC.as_bytes()));
    // The line break belongs to the header, the space after the dashes does not.
    let (header, rest) = sealed.split_at(header_end.ok_or(NotOpened::Form)? + END.len() - 1);
    let line = rest.iter().position(|byte| *byte == b'\n').ok_or(NotOpened::Form)?;
    let tag = STANDARD_NO_PAD.decode(&rest[1..line]).map_err(|_| NotOpened::Form)?;
    let text = std::str::from_utf8(header).map_err(|_| NotOpened::Form)?;
    let file_key = Zeroizing::new(identity.file_key(text).ok_or(NotOpened::OtherRecipient)?);
    let changed = |_: Unspecified| NotOpened::Changed;
    let key = hmac::Key::new(hmac::HMAC_SHA256, &*derive(&file_key, &[], "header").map_err(changed)?);
    hmac::verify(&key, header, &tag).map_err(changed)?;
    let (nonce, body) = rest[line + 1..].split_at_checked(16).ok_or(NotOpened::Changed)?;
    let payload = cipher(&*derive(&file_key, nonce, "payload").map_err(changed)?).map_err(changed)?;
    Ok((payload, sealed.len() - body.len()))
}

/// Opens a file chunk by chunk. Its content is complete only if the iterator ends without an error.
pub struct AgeOpener<R> {
    from: R,
    cipher: LessSafeKey,
    opened: u64,
    is_ended: bool,
}

impl<R: BufRead> AgeOpener<R> {
    /// The header must fit into the reader's buffer. It has about 100 bytes for each recipient.
    pub fn new(mut from: R, identity: &AgeIdentity) -> Result<Self, NotOpened> {
        let (cipher, header_bytes) = open_header(from.fill_buf().map_err(|_| NotOpened::Form)?, identity)?;
        from.consume(header_bytes);
        Ok(Self { from, cipher, opened: 0, is_ended: false })
    }

    /// Returns the next chunk, and whether it is the last one.
    fn open_chunk(&mut self) -> io::Result<(Vec<u8>, bool)> {
        let sealed_bytes = CHUNK + self.cipher.algorithm().tag_len();
        let mut chunk = Vec::with_capacity(sealed_bytes);
        self.from.by_ref().take(sealed_bytes as u64).read_to_end(&mut chunk)?;
        let is_last = self.from.fill_buf()?.is_empty();
        let opened = self.cipher.open_in_place(chunk_nonce(self.opened, is_last), Aad::empty(), &mut chunk);
        let plain_bytes = opened.map_err(|_| io::Error::other(NotOpened::Changed))?.len();
        chunk.truncate(plain_bytes);
        self.opened += 1;
        Ok((chunk, is_last))
    }
}

impl<R: BufRead> Iterator for AgeOpener<R> {
    type Item = io::Result<Vec<u8>>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.is_ended {
            return None;
        }
        let opened = self.open_chunk();
        self.is_ended = !matches!(opened, Ok((_, false)));
        Some(opened.map(|(chunk, _)| chunk))
    }
}

/// The first eleven bytes are the chunk's number, the last one marks the last chunk.
fn chunk_nonce(number: u64, last: bool) -> Nonce {
    let mut nonce = [0; 12];
    nonce[3..11].copy_from_slice(&number.to_be_bytes());
    nonce[11] = last.into();
    Nonce::assume_unique_for_key(nonce)
}

fn crypto_error(_: impl fmt::Display) -> io::Error {
    io::Error::other("cannot seal a file: the system's cryptography has failed")
}

fn random<const N: usize>() -> io::Result<Zeroizing<[u8; N]>> {
    let mut bytes = Zeroizing::new([0; N]);
    getrandom::fill(&mut *bytes).map_err(crypto_error)?;
    Ok(bytes)
}

/// HKDF with SHA-256.
fn derive(secret: &[u8], salt: &[u8], info: &str) -> Result<Zeroizing<[u8; KEY]>, Unspecified> {
    let mut key = Zeroizing::new([0; KEY]);
    let of = hkdf::Salt::new(hkdf::HKDF_SHA256, salt).extract(secret);
    of.expand(&[info.as_bytes()], hkdf::HKDF_SHA256)?.fill(&mut *key)?;
    Ok(key)
}

fn cipher(key: &[u8]) -> Result<LessSafeKey, Unspecified> {
    Ok(LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, key)?))
}

/// The stanza of the header with the file's key for a recipient.
fn stanza(recipient: &AgeRecipient, file_key: &[u8]) -> Result<String, Unspecified> {
    let own = PrivateKey::generate(&X25519)?;
    let share = own.compute_public_key()?;
    let salt = [share.as_ref(), &recipient.0].concat();
    let key = agree(&own, UnparsedPublicKey::new(&X25519, recipient.0), Unspecified, |secret| {
        derive(secret, &salt, "age-encryption.org/v1/X25519")
    })?;
    let mut body = file_key.to_vec();
    // The key seals only this text, so the nonce may be zero.
    cipher(&*key)?.seal_in_place_append_tag(Nonce::assume_unique_for_key([0; 12]), Aad::empty(), &mut body)?;
    Ok(format!("-> X25519 {}\n{}\n", STANDARD_NO_PAD.encode(share), STANDARD_NO_PAD.encode(body)))
}

/// Seals the bytes that are written into it. Without [`Self::finish`] the file is incomplete, and cannot be opened.
pub struct AgeSealer<W> {
    to: W,
    cipher: LessSafeKey,
    /// Not sealed yet, because the last chunk has another nonce.
    chunk: Vec<u8>,
    sealed: u64,
}

impl<W: Write> AgeSealer<W> {
    pub fn new(mut to: W, recipients: &[AgeRecipient]) -> io::Result<Self> {
        let file_key = random::<16>()?;
        let nonce = random::<16>()?;
        let mut header = MAGIC.to_owned();
        for recipient in recipients {
            header.push_str(&stanza(recipient, &*file_key).map_err(crypto_error)?);
        }
        header.push_str("---");
        let key = hmac::Key::new(hmac::HMAC_SHA256, &*derive(&*file_key, &[], "header").map_err(crypto_error)?);
        let tag = hmac::sign(&key, header.as_bytes());
        writeln!(to, "{header} {}", STANDARD_NO_PAD.encode(tag))?;
        to.write_all(&*nonce)?;
        let key = derive(&*file_key, &*nonce, "payload").map_err(crypto_error)?;
        Ok(Self { to, cipher: cipher(&*key).map_err(crypto_error)?, chunk: Vec::with_capacity(CHUNK + 16), sealed: 0 })
    }

    fn seal(&mut self, last: bool) -> io::Result<()> {
        let nonce = chunk_nonce(self.sealed, last);
        self.cipher.seal_in_place_append_tag(nonce, Aad::empty(), &mut self.chunk).map_err(crypto_error)?;
        self.to.write_all(&self.chunk)?;
        self.chunk.clear();
        self.sealed += 1;
        Ok(())
    }

    /// Ends the file.
    pub fn finish(mut self) -> io::Result<W> {
        self.seal(true)?;
        Ok(self.to)
    }
}

impl<W: Write> Write for AgeSealer<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.chunk.len() == CHUNK && !bytes.is_empty() {
            self.seal(false)?;
        }
        let taken = bytes.len().min(CHUNK - self.chunk.len());
        self.chunk.extend_from_slice(&bytes[..taken]);
        Ok(taken)
    }

    /// A partial chunk stays in memory, because it cannot be extended once it is sealed.
    fn flush(&mut self) -> io::Result<()> {
        self.to.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open(sealed: &[u8], identity: &AgeIdentity) -> Result<Vec<u8>, NotOpened> {
        let chunks: io::Result<Vec<Vec<u8>>> = AgeOpener::new(sealed, identity)?.collect();
        chunks.map(|chunks| chunks.concat()).map_err(|_| NotOpened::Changed)
    }

    #[test]
    fn a_recipient_is_read_with_its_checksum() {
        // From the tool's manual.
        let known = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";
        assert!(known.parse::<AgeRecipient>().is_ok());
        let wrong = known.replace("ql3z", "ql3y");
        for text in [&wrong, &known[..known.len() - 1], "", "age1", "AGE-SECRET-KEY-1QQ", "ssh-ed25519 AAAA", "age1é"]
        {
            assert_eq!(text.parse::<AgeRecipient>(), Err(InvalidRecipient), "{text}");
        }
    }

    #[test]
    fn what_is_sealed_to_the_cluster_opens_with_its_key_and_not_once_it_was_changed() {
        let cluster = |byte| AgeIdentity::of_cluster(&ClusterKey::from_bytes([byte; 32])).unwrap();
        let known: AgeRecipient = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p".parse().unwrap();
        for length in [0, 1, CHUNK, CHUNK + 1, 3 * CHUNK + 7] {
            let plain: Vec<u8> = (0..length).map(|n| (n / 251) as u8).collect();
            let mut sealer = AgeSealer::new(Vec::new(), &[known.clone(), cluster(1).recipient()]).unwrap();
            sealer.write_all(&plain).unwrap();
            let mut sealed = sealer.finish().unwrap();
            assert_eq!(open(&sealed, &cluster(1)).as_deref(), Ok(&plain[..]), "{length}");
            assert_eq!(open(&sealed, &cluster(2)), Err(NotOpened::OtherRecipient));
            assert_eq!(open(&sealed[..sealed.len() - 1], &cluster(1)), Err(NotOpened::Changed));
            *sealed.last_mut().unwrap() ^= 1;
            assert_eq!(open(&sealed, &cluster(1)), Err(NotOpened::Changed));
        }
        for wrong in [&b""[..], b"age-encryption.org/v1\n", b"age-encryption.org/v1\n--- \n", b"\n--- x\n"] {
            assert!(open(wrong, &cluster(1)).is_err());
        }
    }
}
