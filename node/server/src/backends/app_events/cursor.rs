//! A backend's position: the next item of each shard's feed, and how many events of that item it has. Opaque to
//! backends.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

const VERSION: u8 = 1;

/// The position in one shard's feed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct ShardCursor {
    pub(crate) next: u64,
    /// Number of events of the next item that the backend already has.
    pub(crate) received: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct EventCursor {
    pub(crate) epoch: u32,
    /// Positions in all shards, in the order of the shards.
    pub(crate) shards: Vec<ShardCursor>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct InvalidCursor;

impl EventCursor {
    pub(crate) fn encode(&self) -> String {
        let mut bytes = vec![VERSION];
        write_varint(&mut bytes, u64::from(self.epoch));
        for shard in &self.shards {
            write_varint(&mut bytes, shard.next);
            write_varint(&mut bytes, shard.received);
        }
        URL_SAFE_NO_PAD.encode(bytes)
    }

    /// Fails unless the cursor has a position for each of this cluster's shards.
    pub(crate) fn decode(text: &str, shards: usize) -> Result<Self, InvalidCursor> {
        let bytes = URL_SAFE_NO_PAD.decode(text.trim().trim_end_matches('=')).map_err(|_| InvalidCursor)?;
        let Some((&VERSION, mut rest)) = bytes.split_first() else { return Err(InvalidCursor) };
        let epoch = read_varint(&mut rest).and_then(|epoch| u32::try_from(epoch).ok()).ok_or(InvalidCursor)?;
        let shard = |rest: &mut &[u8]| Some(ShardCursor { next: read_varint(rest)?, received: read_varint(rest)? });
        let cursors: Option<Vec<ShardCursor>> = (0..shards).map(|_| shard(&mut rest)).collect();
        let shards = cursors.filter(|_| rest.is_empty()).ok_or(InvalidCursor)?;
        Ok(Self { epoch, shards })
    }
}

/// Encodes seven bits per byte, the lowest first.
fn write_varint(bytes: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
}

fn read_varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut number = 0u64;
    for index in 0..10 {
        let (byte, rest) = bytes.split_first()?;
        *bytes = rest;
        number |= u64::from(byte & 0x7f).checked_shl(7 * index)?;
        if byte & 0x80 == 0 {
            return Some(number);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cursor_is_read_as_it_was_written_and_by_its_cluster_alone() {
        let shard = |next, taken| ShardCursor { next, received: taken };
        let cursor = EventCursor { epoch: 300, shards: vec![shard(0, 0), shard(70_000, 3), shard(u64::MAX, 1)] };
        let text = cursor.encode();
        assert_eq!(EventCursor::decode(&text, 3), Ok(cursor.clone()));
        assert_eq!(EventCursor::decode(&format!(" {text}== "), 3), Ok(cursor));
        for (bad, shards) in [(text.as_str(), 2), (&text, 4), ("", 3), ("AA", 0), ("!", 3), (&text[1..], 3)] {
            assert_eq!(EventCursor::decode(bad, shards), Err(InvalidCursor), "{bad}");
        }
        let sixteen = EventCursor { epoch: 1, shards: vec![shard(1_000_000, 0); 16] };
        assert!(sixteen.encode().len() < 100);
    }

    #[test]
    fn a_mangled_cursor_is_refused_or_means_the_same_again() {
        let cursor = EventCursor { epoch: 300, shards: vec![ShardCursor { next: u64::MAX, received: 3 }; 2] };
        crate::mangled::each_text(&[&cursor.encode()], |text| {
            let Ok(cursor) = EventCursor::decode(text, 2) else { return false };
            assert_eq!(EventCursor::decode(&cursor.encode(), 2), Ok(cursor));
            true
        });
    }
}
