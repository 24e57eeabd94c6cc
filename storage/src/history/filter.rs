//! A Bloom filter that stays on the disk: all bits of a key are in one line, so a question is one small read. Keys are
//! hashed with a secret of the node. About one absent key in 200 passes.

/// A line is its bits and their CRC-32.
pub(super) const LINE_BYTES: usize = 64;
const BIT_BYTES: usize = LINE_BYTES - 4;
const KEYS_PER_LINE: usize = 40;

pub(super) type FilterHash = [u8; 16];

pub(super) fn line_of(hash: &FilterHash, lines: u32) -> u32 {
    u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]]) % lines
}

/// Returns the byte and the mask of each of a key's bits.
fn bits(hash: &FilterHash) -> impl Iterator<Item = (usize, u8)> {
    let numbers = hash[4..].chunks(2).map(|pair| usize::from(u16::from_be_bytes([pair[0], pair[1]])));
    numbers.map(|number| (number / 8 % BIT_BYTES, 1 << (number % 8)))
}

pub(super) fn build(hashes: &[FilterHash]) -> Vec<[u8; LINE_BYTES]> {
    let count = hashes.len().div_ceil(KEYS_PER_LINE);
    let mut lines = vec![[0; LINE_BYTES]; count];
    for hash in hashes {
        let line = &mut lines[line_of(hash, count as u32) as usize];
        bits(hash).for_each(|(byte, mask)| line[byte] |= mask);
    }
    for line in &mut lines {
        let checksum = crc32fast::hash(&line[..BIT_BYTES]);
        line[BIT_BYTES..].copy_from_slice(&checksum.to_be_bytes());
    }
    lines
}

pub(super) fn is_intact(line: &[u8]) -> bool {
    line[BIT_BYTES..] == crc32fast::hash(&line[..BIT_BYTES]).to_be_bytes()
}

pub(super) fn passes(line: &[u8], hash: &FilterHash) -> bool {
    bits(hash).all(|(byte, mask)| line[byte] & mask != 0)
}
