//! Reads a finished package in pieces, because it can be larger than the node's memory.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

use aws_lc_rs::digest::{Context, SHA256};

use crate::evidence::age::{AgeIdentity, AgeOpener};

const PIECE_BYTES: u64 = 64 * 1024;

/// Pieces of a file. `next` blocks on the disk.
pub type PackagePieces = Box<dyn Iterator<Item = io::Result<Vec<u8>>> + Send + Sync>;

/// The bytes of a file. They can still be read after the file was removed or replaced.
pub struct PackageContent {
    pub bytes: u64,
    pub sha256: [u8; 32],
    pub pieces: PackagePieces,
}

impl PackageContent {
    /// With an `identity`, the content is that of the opened file.
    pub(super) fn of(path: &Path, identity: Option<&AgeIdentity>) -> io::Result<Self> {
        let mut hash = Context::new(&SHA256);
        let mut bytes = 0;
        for piece in read_pieces(path, identity)? {
            let piece = piece?;
            hash.update(&piece);
            bytes += piece.len() as u64;
        }
        let sha256 = hash.finish().as_ref().try_into().expect("SHA-256 has 32 bytes");
        Ok(Self { bytes, sha256, pieces: read_pieces(path, identity)? })
    }
}

fn read_pieces(path: &Path, identity: Option<&AgeIdentity>) -> io::Result<PackagePieces> {
    let file = File::open(path)?;
    if let Some(identity) = identity {
        return Ok(Box::new(AgeOpener::new(BufReader::new(file), identity).map_err(io::Error::other)?));
    }
    Ok(Box::new(std::iter::from_fn(move || {
        let mut piece = Vec::new();
        let read = (&file).take(PIECE_BYTES).read_to_end(&mut piece);
        read.map(|bytes| (bytes > 0).then_some(piece)).transpose()
    })))
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use storage::ClusterKey;

    use super::*;
    use crate::evidence::age::AgeSealer;
    use crate::evidence::package::sha256;

    #[test]
    fn a_package_is_read_in_pieces_even_after_it_was_removed() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("package");
        let identity = AgeIdentity::of_cluster(&ClusterKey::from_bytes([1; 32])).unwrap();
        let plain: Vec<u8> = (0..3 * PIECE_BYTES + 7).map(|n| (n / 251) as u8).collect();
        let mut sealer = AgeSealer::new(Vec::new(), &[identity.recipient()]).unwrap();
        sealer.write_all(&plain).unwrap();
        let sealed = sealer.finish().unwrap();
        for (identity, expected) in [(Some(&identity), &plain), (None, &sealed)] {
            std::fs::write(&path, &sealed).unwrap();
            let content = PackageContent::of(&path, identity).unwrap();
            std::fs::remove_file(&path).unwrap();
            assert_eq!((content.bytes, content.sha256), (expected.len() as u64, sha256(expected)));
            let pieces: Vec<Vec<u8>> = content.pieces.map(Result::unwrap).collect();
            assert!(pieces.len() == 4 && pieces.concat() == *expected);
        }
        std::fs::write(&path, &sealed[..sealed.len() - 1]).unwrap();
        assert!(PackageContent::of(&path, Some(&identity)).is_err());
    }
}
