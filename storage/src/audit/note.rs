//! Signed notes of C2SP (c2sp.org/signed-note) with Ed25519, and cosignatures (c2sp.org/tlog-cosignature, version 1).
//! Parsing is strict: no byte of a note can be changed without being detected.

use std::fmt;

use aws_lc_rs::signature::{ED25519, Ed25519KeyPair, KeyPair, UnparsedPublicKey};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use zeroize::Zeroizing;

use super::merkle::sha256;
use crate::limits::AUDIT_NOTE_BYTES;
use crate::secret::random_key;

/// Begins every signature line: an em dash and a space.
const MARK: &str = "\u{2014} ";
/// Numbers of signature algorithms, from the specifications.
const ED25519_NOTE: u8 = 1;
const ED25519_COSIGNATURE: u8 = 4;
const KEY_HASH: usize = 4;
const SIGNATURE: usize = 64;

/// Errors of parsing and verifying notes.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NoteError {
    #[error("invalid signed note: {what}")]
    Form { what: &'static str },
    #[error("the signature of {name} is missing")]
    Unsigned { name: String },
    #[error("the signature of {name} is invalid")]
    Forged { name: String },
    #[error("signature of an unknown signer: {name}")]
    Stranger { name: String },
}

fn form(what: &'static str) -> NoteError {
    NoteError::Form { what }
}

/// True if `name` has no character that would end it early in a note.
fn is_name(name: &str) -> bool {
    !name.is_empty() && !name.contains(|c: char| c.is_whitespace() || c.is_control() || c == '+')
}

fn key_hash(name: &str, algorithm: u8, public: &[u8; 32]) -> [u8; KEY_HASH] {
    let hash = sha256(&[name.as_bytes(), &[b'\n', algorithm], public].concat());
    [hash[0], hash[1], hash[2], hash[3]]
}

/// A public key that is not bound to a name yet.
#[derive(Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct PublicKey(pub [u8; 32]);

impl fmt::Debug for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&STANDARD.encode(self.0))
    }
}

impl PublicKey {
    pub fn encode(&self) -> String {
        STANDARD.encode(self.0)
    }

    pub fn decode(text: &str) -> Option<Self> {
        Some(Self(STANDARD.decode(text).ok()?.try_into().ok()?))
    }

    fn is_valid(&self, signed: &[u8], signature: &[u8]) -> bool {
        UnparsedPublicKey::new(&ED25519, &self.0).verify(signed, signature).is_ok()
    }
}

/// The name and the key of an expected signature. The text form is `name+hash+key`, as in C2SP.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verifier {
    pub name: String,
    pub public: PublicKey,
    algorithm: u8,
}

impl Verifier {
    /// Returns the verifier of a log's notes.
    pub fn of_log(name: &str, public: PublicKey) -> Self {
        Self { name: name.to_owned(), public, algorithm: ED25519_NOTE }
    }

    /// Returns the verifier of a witness's cosignatures.
    pub fn of_witness(name: &str, public: PublicKey) -> Self {
        Self { algorithm: ED25519_COSIGNATURE, ..Self::of_log(name, public) }
    }

    pub fn is_witness(&self) -> bool {
        self.algorithm == ED25519_COSIGNATURE
    }

    fn hash(&self) -> [u8; KEY_HASH] {
        key_hash(&self.name, self.algorithm, &self.public.0)
    }

    pub fn encode(&self) -> String {
        let key = [&[self.algorithm][..], &self.public.0].concat();
        format!("{}+{}+{}", self.name, crate::hex(&self.hash()), STANDARD.encode(key))
    }

    /// Parses the result of [`Verifier::encode`]. Returns none if it is invalid.
    pub fn decode(text: &str) -> Option<Self> {
        let mut parts = text.trim().splitn(3, '+');
        let name = parts.next()?;
        let hash = parts.next()?;
        let key = parts.next()?;
        let key = STANDARD.decode(key).ok()?;
        let (algorithm, public) = key.split_first()?;
        let known = matches!(*algorithm, ED25519_NOTE | ED25519_COSIGNATURE);
        let public = PublicKey(public.try_into().ok()?);
        let verifier = Self { name: name.to_owned(), public, algorithm: *algorithm };
        (known && is_name(name) && crate::hex(&verifier.hash()) == hash).then_some(verifier)
    }
}

/// A private key that signs notes, or other nodes' checkpoints.
pub struct Signer {
    pair: Ed25519KeyPair,
    seed: Zeroizing<[u8; 32]>,
}

impl Signer {
    pub fn generate() -> Self {
        Self::from_seed(Zeroizing::new(random_key()))
    }

    pub fn from_seed(seed: Zeroizing<[u8; 32]>) -> Self {
        let pair = Ed25519KeyPair::from_seed_unchecked(&seed[..]).expect("every 32 bytes are a seed");
        Self { pair, seed }
    }

    /// The raw key, for sealing it with another key.
    pub(crate) fn seed(&self) -> &[u8; 32] {
        &self.seed
    }

    pub fn public(&self) -> PublicKey {
        PublicKey(self.pair.public_key().as_ref().try_into().expect("an Ed25519 key has 32 bytes"))
    }

    fn line(&self, name: &str, algorithm: u8, prefix: &[u8], signed: &[u8]) -> String {
        let hash = key_hash(name, algorithm, &self.public().0);
        let signature = self.pair.sign(signed);
        let encoded = STANDARD.encode([&hash[..], prefix, signature.as_ref()].concat());
        format!("{MARK}{name} {encoded}\n")
    }

    /// Signs `text`, which ends with a newline, with this name.
    pub fn sign(&self, name: &str, text: &str) -> SignedNote {
        SignedNote { text: text.to_owned(), signatures: self.line(name, ED25519_NOTE, &[], text.as_bytes()) }
    }

    /// Returns the line in which this witness states that it saw `note` at `time_s`, in Unix seconds, and that it
    /// extends the earlier ones.
    pub fn cosign(&self, name: &str, note: &SignedNote, time_s: u64) -> String {
        self.line(name, ED25519_COSIGNATURE, &time_s.to_be_bytes(), &cosigned(&note.text, time_s))
    }
}

fn cosigned(text: &str, time_s: u64) -> Vec<u8> {
    format!("cosignature/v1\ntime {time_s}\n{text}").into_bytes()
}

/// A text with the signatures below it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignedNote {
    /// Lines, each with its newline.
    pub text: String,
    /// Lines, each with its newline.
    signatures: String,
}

/// One signature line.
struct SignatureLine<'a> {
    name: &'a str,
    hash: [u8; KEY_HASH],
    /// The signature, in a cosignature behind its time.
    rest: Vec<u8>,
}

impl SignedNote {
    pub fn parse(bytes: &[u8]) -> Result<Self, NoteError> {
        Self::parse_long(bytes, AUDIT_NOTE_BYTES)
    }

    /// Parses a note that may be longer than a checkpoint.
    pub(super) fn parse_long(bytes: &[u8], max_bytes: usize) -> Result<Self, NoteError> {
        if bytes.len() > max_bytes {
            return Err(form("it is too long"));
        }
        let whole = std::str::from_utf8(bytes).map_err(|_| form("it is not text"))?;
        let (text, signatures) = whole.split_once("\n\n").ok_or(form("it has no empty line"))?;
        let note = Self { text: format!("{text}\n"), signatures: signatures.to_owned() };
        if text.is_empty() || !note.signatures.ends_with('\n') || note.signatures.contains("\n\n") {
            return Err(form("text, an empty line and signatures are expected"));
        }
        if note.text.contains(|c: char| c.is_control() && c != '\n') {
            return Err(form("it contains a control character"));
        }
        note.lines().try_for_each(|line| line.map(drop))?;
        Ok(note)
    }

    pub fn encode(&self) -> String {
        format!("{}\n{}", self.text, self.signatures)
    }

    /// Adds signature lines.
    pub fn with(mut self, lines: &str) -> Self {
        self.signatures.push_str(lines);
        self
    }

    fn lines(&self) -> impl Iterator<Item = Result<SignatureLine<'_>, NoteError>> {
        self.signatures.split_terminator('\n').map(|line| {
            let (name, encoded) = line
                .strip_prefix(MARK)
                .and_then(|line| line.split_once(' '))
                .filter(|(name, _)| is_name(name))
                .ok_or(form("a signature line has an invalid format"))?;
            let bytes = STANDARD.decode(encoded).map_err(|_| form("a signature is not base64"))?;
            let (hash, rest) = bytes.split_first_chunk::<KEY_HASH>().ok_or(form("a signature is truncated"))?;
            if rest.len() != SIGNATURE && rest.len() != SIGNATURE + 8 {
                return Err(form("a signature has an invalid length"));
            }
            Ok(SignatureLine { name, hash: *hash, rest: rest.to_vec() })
        })
    }

    /// Verifies the signature of `log`. All other lines must be valid cosignatures of `witnesses`. Returns the
    /// witnesses that have signed.
    pub fn verify<'w>(&self, log: &Verifier, witnesses: &'w [Verifier]) -> Result<Vec<&'w Verifier>, NoteError> {
        self.check(log, witnesses, false)
    }

    /// Verifies the signature of `log`, and ignores all other lines.
    pub fn verify_log(&self, log: &Verifier) -> Result<(), NoteError> {
        self.check(log, &[], true).map(drop)
    }

    fn check<'w>(
        &self,
        log: &Verifier,
        witnesses: &'w [Verifier],
        ignore_unknown: bool,
    ) -> Result<Vec<&'w Verifier>, NoteError> {
        let mut signed = false;
        let mut seen = Vec::new();
        for line in self.lines() {
            let line = line?;
            let forged = || NoteError::Forged { name: line.name.to_owned() };
            if line.name == log.name && line.hash == log.hash() {
                if signed || !log.public.is_valid(self.text.as_bytes(), &line.rest) {
                    return Err(forged());
                }
                signed = true;
                continue;
            }
            let witness = witnesses.iter().find(|witness| line.name == witness.name && line.hash == witness.hash());
            let Some(witness) = witness else {
                if ignore_unknown {
                    continue;
                }
                return Err(NoteError::Stranger { name: line.name.to_owned() });
            };
            let (time, signature) = line.rest.split_first_chunk::<8>().ok_or_else(forged)?;
            let text = cosigned(&self.text, u64::from_be_bytes(*time));
            if seen.contains(&witness) || !witness.public.is_valid(&text, signature) {
                return Err(forged());
            }
            seen.push(witness);
        }
        if signed { Ok(seen) } else { Err(NoteError::Unsigned { name: log.name.clone() }) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn signer(byte: u8) -> Signer {
        Signer::from_seed(Zeroizing::new([byte; 32]))
    }

    /// The key of RFC 8032, section 7.1, test 1.
    #[test]
    fn signatures_are_those_of_the_rfc() {
        let seed = [
            0x9d, 0x61, 0xb1, 0x9d, 0xef, 0xfd, 0x5a, 0x60, 0xba, 0x84, 0x4a, 0xf4, 0x92, 0xec, 0x2c, 0xc4, 0x44, 0x49,
            0xc5, 0x69, 0x7b, 0x32, 0x69, 0x19, 0x70, 0x3b, 0xac, 0x03, 0x1c, 0xae, 0x7f, 0x60,
        ];
        let public = signer_of(seed).public();
        assert_eq!(crate::hex(&public.0), "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a");
        let encoded = Verifier::of_log("example.org/log", public).encode();
        assert!(
            encoded.starts_with("example.org/log+")
                && encoded.ends_with(&STANDARD.encode([&[1][..], &public.0].concat()))
        );
    }

    fn signer_of(seed: [u8; 32]) -> Signer {
        Signer::from_seed(Zeroizing::new(seed))
    }

    #[test]
    fn a_note_holds_only_as_it_was_signed() {
        let key = signer(1);
        let witness = signer(2);
        let log = Verifier::of_log("origin", key.public());
        let witnesses = [Verifier::of_witness("witness", witness.public())];
        let note = key.sign("origin", "origin\n5\n");
        let line = witness.cosign("witness", &note, 1_800_000_000);
        let note = note.with(&line);
        let bytes = note.encode().into_bytes();
        assert_eq!(SignedNote::parse(&bytes).unwrap(), note);
        assert_eq!(note.verify(&log, &witnesses).unwrap(), [&witnesses[0]]);
        assert!(matches!(note.verify(&log, &[]), Err(NoteError::Stranger { .. })));
        for bit in 0..bytes.len() * 8 {
            let mut changed = bytes.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            let holds = SignedNote::parse(&changed).and_then(|note| note.verify(&log, &witnesses).map(drop));
            assert!(holds.is_err(), "bit {bit}");
        }
    }

    #[test]
    fn no_node_signs_for_another() {
        let key = signer(1);
        let other = signer(2);
        let note = key.sign("origin", "origin\n5\n");
        let strange = Verifier::of_log("origin", other.public());
        assert!(matches!(note.verify(&strange, &[]), Err(NoteError::Stranger { .. })));
        let twice = note.clone().with(&key.line("origin", ED25519_NOTE, &[], note.text.as_bytes()));
        let log = Verifier::of_log("origin", key.public());
        assert!(matches!(twice.verify(&log, &[]), Err(NoteError::Forged { .. })));
        // A cosignature is not accepted as a signature.
        let cosigned = SignedNote { text: note.text.clone(), signatures: key.cosign("origin", &note, 1) };
        assert!(cosigned.verify(&log, &[Verifier::of_witness("origin", key.public())]).is_err());
    }

    #[test]
    fn a_verifier_reads_back_what_it_wrote() {
        let log = Verifier::of_log("a/b", signer(1).public());
        assert_eq!(Verifier::decode(&log.encode()).unwrap(), log);
        let witness = Verifier::of_witness("a/b", signer(1).public());
        assert_ne!(witness.encode(), log.encode());
        assert_eq!(Verifier::decode(&witness.encode()).unwrap(), witness);
        assert_eq!(Verifier::decode(&log.encode().replace("a/b", "a/c")), None);
    }
}
