//! Searches files as a thief could who has them and all keys that exist now, for tests that erased data is gone. It
//! does not use the database: it decrypts everything that looks like a sealed value, wherever it is, without checking
//! the tag. The program never calls it, so the linker leaves it out.

use std::collections::VecDeque;

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use chat::ids::{AppId, UserId};

use crate::cipher::{SEAL_FORMAT, ValueSealer};
use crate::engine;
use crate::seal::WordSealer;
use crate::secret::{ClusterKey, NodeKey};
use crate::vault::Vault;

/// Bytes that are decrypted behind the header of a seal. Few values are longer.
const MAX_READ_BYTES: usize = 8 * 1024;
/// The depth of seals within seals.
const MAX_DEPTH: u8 = 4;
/// The start of a sealed text in base64: the format and the first bytes of a small key id.
const TEXT_HEAD: &[u8] = b"AQAAA";

/// Reads everything that is sealed with one of these keys.
pub struct Thief {
    node: ValueSealer,
    others: Vec<ValueSealer>,
}

impl Thief {
    /// `people`: users whose keys are tried if the vault has them.
    pub fn new(node: &NodeKey, cluster: &ClusterKey, vault: &Vault, people: &[(AppId, UserId)]) -> Self {
        let mut others = vec![WordSealer::new(cluster).into_sealer()];
        for (app, user) in people {
            if let Ok(keys) = vault.subject(app, user) {
                others.extend(keys.sealers().cloned());
            }
        }
        Self { node: engine::sealer(node), others }
    }

    /// Returns the first of `words` that is readable anywhere in `bytes`, a file of the node, with the text around it.
    pub fn find(&self, bytes: &[u8], words: &[&str]) -> Option<String> {
        let opened = heads(bytes).map(|at| (self.node.read_unchecked(at), 1)).collect();
        find_text(bytes, words).or_else(|| self.search(opened, words))
    }

    /// As [`Self::find`] for decrypted data, for instance from a backup.
    pub fn find_opened(&self, bytes: &[u8], words: &[&str]) -> Option<String> {
        self.search([(bytes.to_vec(), 1)].into(), words)
    }

    fn search(&self, mut pending: VecDeque<(Vec<u8>, u8)>, words: &[&str]) -> Option<String> {
        while let Some((piece, depth)) = pending.pop_front() {
            if let Some(found) = find_text(&piece, words) {
                return Some(found);
            }
            if depth == MAX_DEPTH {
                continue;
            }
            let texts = texts(&piece);
            let sealed = heads(&piece).chain(texts.iter().map(|text| text.get(HEAD..).unwrap_or_default()));
            // Bodies lie directly in a record.
            for at in sealed.chain(bodies(if depth == 1 { &piece[..] } else { &[] })) {
                pending.extend(self.others.iter().map(|sealer| (sealer.read_unchecked(at), depth + 1)));
            }
        }
        None
    }
}

/// The bytes of format and key id.
const HEAD: usize = 5;

/// Returns the bytes behind everything that looks like the header of a seal.
fn heads(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    let looks_so = |at: &usize| matches!(bytes[*at..], [SEAL_FORMAT, 0, 0, 0, id, ..] if id > 0);
    (0..bytes.len()).filter(looks_so).map(|at| &bytes[at + HEAD..bytes.len().min(at + HEAD + MAX_READ_BYTES)])
}

/// Returns everything that looks like the body of a message. It has no header: the record has a small key id, the kind
/// and the length before it, as variable-length integers.
fn bodies(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    (0..bytes.len()).filter_map(|at| match &bytes[at..] {
        [1..=3, 0..=15, 251, low, high, rest @ ..] => {
            Some(&rest[..rest.len().min(usize::from(u16::from_le_bytes([*low, *high])))])
        }
        [1..=3, 0..=15, length @ 41..=250, rest @ ..] => rest.get(..usize::from(*length)),
        _ => None,
    })
}

fn texts(bytes: &[u8]) -> Vec<Vec<u8>> {
    let starts = bytes.windows(TEXT_HEAD.len()).enumerate().filter(|(_, head)| *head == TEXT_HEAD).map(|(at, _)| at);
    let is_digit = |byte: &&u8| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/');
    let run = |at: usize| bytes[at..].iter().take_while(is_digit).copied().collect::<Vec<_>>();
    // The characters behind a text may look like a part of it, so shorter lengths are tried.
    starts.flat_map(|at| longest(&run(at))).collect()
}

fn longest(digits: &[u8]) -> Option<Vec<u8>> {
    (0..4).find_map(|less| STANDARD_NO_PAD.decode(&digits[..digits.len().checked_sub(less)?]).ok())
}

fn find_text(bytes: &[u8], words: &[&str]) -> Option<String> {
    let position = |wanted: &&str| bytes.windows(wanted.len()).position(|part| part == wanted.as_bytes());
    let at = words.iter().find_map(position)?;
    Some(String::from_utf8_lossy(&bytes[at.saturating_sub(60)..bytes.len().min(at + 60)]).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cipher::SealContext;
    use crate::seal::{TextKind, Texts};
    use crate::vault::TEST_KEYS;

    #[test]
    fn a_thief_reads_what_is_sealed_with_keys_that_there_are_and_nothing_else() {
        let temp = tempfile::tempdir().unwrap();
        let node = NodeKey::generate();
        let cluster = ClusterKey::generate();
        let vault = Vault::of_a_test(temp.path(), &TEST_KEYS);
        let app = AppId::new("main").unwrap();
        let [alice, bob] = ["alice", "bob"].map(|name| UserId::new(name).unwrap());
        let texts = Texts::new(vault.clone());
        let file = |plain: &[u8]| {
            let sealed = engine::sealer(&node).seal(&SealContext::named("x"), plain);
            [&[9; 77][..], &sealed, &[7; 5]].concat()
        };
        let draft = |user| texts.seal(&app, user, TextKind::Remark, "a canary sings").unwrap();
        let hers = file(draft(&alice).as_str().as_bytes());
        let his = file(draft(&bob).as_str().as_bytes());
        let words = file(&WordSealer::new(&cluster).seal("note", b"a canary sings"));
        vault.destroy(&[vault.name("main", Some("alice"))]).unwrap();
        let thief = Thief::new(&node, &cluster, &vault, &[(app.clone(), alice), (app, bob)]);
        let reads = |bytes: &[u8]| thief.find(bytes, &["canary"]).is_some();
        assert!(reads(&file(b"a canary sings")) && reads(&his) && reads(&words) && reads(b"a canary"));
        assert!(!reads(&hers));
    }
}
