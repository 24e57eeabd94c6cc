//! Disposable files with values that are derived from the texts of several users (ADR 142). Nothing is synced, and a
//! value that does not open counts as missing.
//!
//! A file is a row of `[length of the header u32][header][value]`. The header is sealed with the node's key.
//!
//! **Invariant:** the key of a value is a hash of the keys of all its owners. Once one of these is destroyed, no copy of
//! the value opens.

use std::fs::{self, DirBuilder, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use chat::codec::{self, Kind};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::cipher::{SealContext, ValueSealer};
use crate::secret::NodeKey;
use crate::vault::{Subject, Vault};

const FILES: &str = "campanile 2026 derived files v1";
const NAME: &str = "campanile 2026 derived file name v1";
const VALUE: &str = "campanile 2026 derived value v1";
const HASH: &str = "campanile 2026 derived hash v1";
/// A file is read as a whole, so it takes no values beyond this size.
const FILE_BYTES: u64 = 16 << 20;
/// A file takes a multiple of this on the disk.
const PAGE_BYTES: u64 = 4_096;

/// A directory of such files. All methods wait for the disk.
pub struct DerivedFiles {
    dir: PathBuf,
    vault: Vault,
    headers: ValueSealer,
    max_bytes: u64,
    /// At least the space that the files take, once it is counted. It is locked while a file is read or changed.
    used_bytes: Mutex<Option<u64>>,
}

#[derive(Serialize, Deserialize)]
struct DerivedHeader {
    name: Vec<u8>,
    owners: Vec<Subject>,
    generation: u32,
    sealed_bytes: usize,
}

struct DerivedFrame<'a> {
    header: DerivedHeader,
    /// The whole frame, which ends with the sealed value.
    bytes: &'a [u8],
}

impl DerivedFiles {
    /// Only values that were written with the same `layout` are read. The first value creates the directory.
    pub fn new(dir: PathBuf, key: &NodeKey, vault: Vault, layout: &[u8], max_bytes: u64) -> Self {
        let headers = ValueSealer::new(blake3::keyed_hash(&key.derive(FILES), layout).as_bytes());
        Self { dir, vault, headers, max_bytes, used_bytes: Mutex::new(None) }
    }

    /// A key for hashes inside of values, which is the same after a restart.
    pub fn hash_key(key: &NodeKey) -> [u8; 32] {
        *key.derive(HASH)
    }

    /// Adds a value to a file, unless there is no room or an owner's key is destroyed.
    pub fn append(&self, name: &[u8], owners: Vec<Subject>, value: &[u8]) -> io::Result<()> {
        let generation = self.vault.active();
        let Some(sealer) = self.sealer(&owners, generation) else { return Ok(()) };
        let sealed = sealer.seal(&SealContext::bytes(name), value);
        let header = DerivedHeader { name: name.to_vec(), owners, generation, sealed_bytes: sealed.len() };
        let header = codec::encode(Kind::Engine, &header).map_err(io::Error::other)?;
        let path = self.path(name);
        let header = self.headers.seal(&context_of(&path), &header);
        let frame = [(header.len() as u32).to_be_bytes().as_slice(), header.as_slice(), sealed.as_slice()].concat();

        let mut counted = self.used_bytes.lock();
        let used_bytes = match *counted {
            Some(bytes) => bytes,
            None => *counted.insert(self.list()?.iter().map(|(_, bytes, _)| *bytes).sum()),
        };
        let before = fs::metadata(&path).map_or(0, |file| file.len());
        let after = before + frame.len() as u64;
        let used_bytes = used_bytes + after.next_multiple_of(PAGE_BYTES) - before.next_multiple_of(PAGE_BYTES);
        if after > FILE_BYTES || used_bytes > self.max_bytes {
            return Ok(());
        }
        *counted = Some(used_bytes);
        if before == 0 {
            DirBuilder::new().recursive(true).mode(0o700).create(&self.dir)?;
        }
        append_to(&path, &frame)
    }

    /// The values of a file that still open, the oldest first.
    pub fn read(&self, name: &[u8]) -> io::Result<Vec<Zeroizing<Vec<u8>>>> {
        let path = self.path(name);
        let alone = self.used_bytes.lock();
        let bytes = or_missing(fs::read(&path))?;
        let frames = self.frames(&path, &bytes);
        let whole_bytes: usize = frames.iter().map(|frame| frame.bytes.len()).sum();
        // A torn end would hide all values that are added behind it.
        if whole_bytes < bytes.len() {
            OpenOptions::new().write(true).open(&path)?.set_len(whole_bytes as u64)?;
        }
        drop(alone);
        Ok(frames.iter().filter_map(|frame| self.open(frame)).collect())
    }

    pub fn remove(&self, name: &[u8]) -> io::Result<()> {
        let _alone = self.used_bytes.lock();
        or_missing(fs::remove_file(self.path(name)))
    }

    /// Keeps only the values that open and that `select` wants. It gets the name and the values of each file, returns
    /// indexes, and must not use these files. Those that were written longest ago go until a quarter of the room is free.
    pub fn sweep(&self, mut select: impl FnMut(&[u8], &[Zeroizing<Vec<u8>>]) -> Vec<usize>) -> io::Result<()> {
        let mut files = self.list()?;
        files.sort_unstable();
        let mut room_bytes = self.max_bytes / 4 * 3;
        // One file that fails must not keep the outdated values of the others.
        let mut result = Ok(());
        for (_, _, path) in files.iter().rev() {
            let _alone = self.used_bytes.lock();
            let bytes = fs::read(path).unwrap_or_default();
            let opened = self.frames(path, &bytes).into_iter().filter_map(|frame| Some((self.open(&frame)?, frame)));
            let (values, frames): (Vec<_>, Vec<_>) = opened.unzip();
            let wanted = frames.first().map(|frame| select(&frame.header.name, &values)).unwrap_or_default();
            let mut kept = wanted.into_iter().map(|index| frames[index].bytes).collect::<Vec<&[u8]>>().concat();
            match room_bytes.checked_sub((kept.len() as u64).next_multiple_of(PAGE_BYTES)) {
                Some(rest) => room_bytes = rest,
                None => kept.clear(),
            }
            if kept.is_empty() {
                result = result.and(or_missing(fs::remove_file(path)));
            } else if kept.len() < bytes.len() {
                result = result.and(fs::remove_file(path).and_then(|()| append_to(path, &kept)));
            }
        }
        *self.used_bytes.lock() = None;
        result
    }

    /// The time of the last write, the space and the path of each file.
    fn list(&self) -> io::Result<Vec<(SystemTime, u64, PathBuf)>> {
        let mut files = Vec::new();
        for entry in or_missing(fs::read_dir(&self.dir).map(Some))?.into_iter().flatten() {
            let entry = entry?;
            if let Ok(file) = entry.metadata() {
                files.push((file.modified()?, file.len().next_multiple_of(PAGE_BYTES), entry.path()));
            }
        }
        Ok(files)
    }

    fn path(&self, name: &[u8]) -> PathBuf {
        self.dir.join(&blake3::keyed_hash(&self.headers.derive_key(NAME), name).to_hex().as_str()[..32])
    }

    /// The frames before the first damaged header.
    fn frames<'a>(&self, path: &Path, mut rest: &'a [u8]) -> Vec<DerivedFrame<'a>> {
        let mut frames = Vec::new();
        while let Some(frame) = self.first_frame(path, rest) {
            rest = &rest[frame.bytes.len()..];
            frames.push(frame);
        }
        frames
    }

    fn first_frame<'a>(&self, path: &Path, bytes: &'a [u8]) -> Option<DerivedFrame<'a>> {
        let (length, rest) = bytes.split_first_chunk::<4>()?;
        let sealed = rest.get(..u32::from_be_bytes(*length) as usize)?;
        let header = self.headers.open(&context_of(path), sealed).ok()?;
        let header: DerivedHeader = codec::decode(Kind::Engine, &header).ok()?;
        let bytes = bytes.get(..length.len() + sealed.len() + header.sealed_bytes)?;
        Some(DerivedFrame { header, bytes })
    }

    fn open(&self, DerivedFrame { header, bytes }: &DerivedFrame<'_>) -> Option<Zeroizing<Vec<u8>>> {
        let sealer = self.sealer(&header.owners, header.generation)?;
        let sealed = &bytes[bytes.len() - header.sealed_bytes..];
        sealer.open(&SealContext::bytes(&header.name), sealed).ok().map(Zeroizing::new)
    }

    fn sealer(&self, owners: &[Subject], generation: u32) -> Option<ValueSealer> {
        let mut key = Zeroizing::new(self.headers.derive_key(VALUE));
        for owner in owners {
            let keys = self.vault.keys(*owner).ok()?;
            let own = Zeroizing::new(keys.sealers().find(|sealer| sealer.key_id() == generation)?.derive_key(VALUE));
            key = Zeroizing::new(*blake3::keyed_hash(&own, key.as_slice()).as_bytes());
        }
        Some(ValueSealer::new(&key))
    }
}

fn context_of(path: &Path) -> SealContext<'_> {
    SealContext::bytes(path.file_name().unwrap_or_default().as_encoded_bytes())
}

fn append_to(path: &Path, bytes: &[u8]) -> io::Result<()> {
    OpenOptions::new().append(true).create(true).mode(0o600).open(path)?.write_all(bytes)
}

fn or_missing<T: Default>(result: io::Result<T>) -> io::Result<T> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(T::default()),
        result => result,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::vault::TEST_KEYS;

    fn files_in(dir: &Path, layout: &[u8]) -> DerivedFiles {
        let vault = Vault::of_a_test(dir, &TEST_KEYS);
        DerivedFiles::new(dir.join("derived"), &NodeKey::from_bytes([7; 32]), vault, layout, 4 * PAGE_BYTES)
    }

    fn first_bytes(files: &DerivedFiles) -> Vec<u8> {
        files.read(b"talk").unwrap().iter().map(|value| value[0]).collect()
    }

    #[test]
    fn a_value_needs_the_keys_of_all_its_owners() {
        let temp = tempfile::tempdir().unwrap();
        let files = files_in(temp.path(), b"1");
        let [ann, bob] = ["ann", "bob"].map(|user| files.vault.name("main", Some(user)));
        files.append(b"talk", vec![ann, bob], &[1]).unwrap();
        files.append(b"talk", vec![bob], &[2]).unwrap();
        assert!(files.vault.add_generation(2).unwrap() && files.vault.activate(2));
        assert_eq!(first_bytes(&files), [1, 2]);
        let path = files.path(b"talk");
        let old_copy = fs::read(&path).unwrap();

        files.vault.destroy(&[ann]).unwrap();
        assert_eq!(first_bytes(&files), [2]);
        let mut shared = files.first_frame(&path, &old_copy).unwrap();
        for remaining in [vec![bob], Vec::new()] {
            shared.header.owners = remaining;
            assert!(files.open(&shared).is_none());
        }
        files.sweep(|_, values| (0..values.len()).collect()).unwrap();
        assert_eq!(fs::read(&path).unwrap(), &old_copy[shared.bytes.len()..]);
    }

    #[test]
    fn damage_at_any_byte_loses_values_but_no_later_ones() {
        let temp = tempfile::tempdir().unwrap();
        let files = files_in(temp.path(), b"1");
        files.append(b"talk", Vec::new(), &[1]).unwrap();
        let path = files.path(b"talk");
        let frame = fs::read(&path).unwrap();
        for (at, byte) in frame.iter().enumerate() {
            let mut flipped = frame.clone();
            flipped[at] = byte ^ 1;
            for damaged in [&frame[..at], flipped.as_slice()] {
                fs::remove_file(&path).unwrap();
                append_to(&path, &[frame.as_slice(), damaged].concat()).unwrap();
                assert_eq!(first_bytes(&files), [1]);
                files.append(b"talk", Vec::new(), &[2]).unwrap();
                assert_eq!(first_bytes(&files), [1, 2]);
            }
        }
    }

    #[test]
    fn files_stay_within_their_room_and_end_with_their_layout() {
        let temp = tempfile::tempdir().unwrap();
        let before = files_in(temp.path(), b"1");
        (1..=2).for_each(|value| before.append(b"talk", Vec::new(), &[value]).unwrap());
        let files = files_in(temp.path(), b"1");
        files.sweep(|_, _| vec![1]).unwrap();
        assert_eq!(first_bytes(&files), [2]);
        let newer = files_in(temp.path(), b"2");
        assert!(first_bytes(&newer).is_empty());

        (0..9).for_each(|name| files.append(&[name], Vec::new(), &[0]).unwrap());
        assert_eq!(files.list().unwrap().len(), 4);
        files.sweep(|_, _| vec![0]).unwrap();
        assert_eq!(files.list().unwrap().len(), 3);
        newer.sweep(|_, _| vec![0]).unwrap();
        assert!(files.list().unwrap().is_empty());
    }

    #[test]
    fn a_mangled_file_gives_no_value_that_was_not_added() {
        let temp = tempfile::tempdir().unwrap();
        let files = files_in(temp.path(), b"1");
        (1..=2).for_each(|value| files.append(b"talk", Vec::new(), &[value]).unwrap());
        let path = files.path(b"talk");
        crate::mangled::each(&[fs::read(&path).unwrap()], |input| {
            let mut opened = 0;
            for value in files.frames(&path, input).iter().filter_map(|frame| files.open(frame)) {
                assert!(matches!(value[..], [1 | 2]));
                opened += 1;
            }
            opened == 2
        });
    }
}
