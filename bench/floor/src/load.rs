//! The load, and the batches that follow from it.

use clap::value_parser;

pub(crate) const TEXT_BYTES: usize = 200;
/// A text with the nonce and the tag of XChaCha20-Poly1305. It has no id, author or conversation.
const STORED_BYTES: usize = TEXT_BYTES + 24 + 16;
pub(crate) const SHARDS: u64 = 16;
pub(crate) const REPLICAS: u64 = 3;

/// Measures the least CPU time and written bytes of a message of 200 bytes in actix, openraft and sled
#[derive(Debug, Clone, Copy, clap::Parser)]
#[command(name = "campanile-floor")]
pub(crate) struct Load {
    /// Groups, each of two members
    #[arg(long, default_value_t = 50, value_parser = value_parser!(u64).range(1..=2_000))]
    pub(crate) groups: u64,
    /// Members of each group that send: 1 or 2
    #[arg(long, default_value_t = 2, value_parser = value_parser!(u64).range(1..=2))]
    pub(crate) senders: u64,
    /// Messages in flight per sender, up to 64
    #[arg(long, default_value_t = 16, value_parser = value_parser!(u64).range(1..=64))]
    pub(crate) window: u64,
    /// Messages to send. The number is rounded up to whole windows
    #[arg(long, default_value_t = 1_000_000, value_parser = value_parser!(u64).range(1..=100_000_000))]
    pub(crate) messages: u64,
}

impl Load {
    fn in_flight(self) -> u64 {
        self.groups * self.senders * self.window
    }

    /// How often each sender sends its window.
    pub(crate) fn rounds(self) -> u64 {
        self.messages.div_ceil(self.in_flight())
    }

    pub(crate) fn total(self) -> u64 {
        self.rounds() * self.in_flight()
    }

    /// The shards that get an entry in each round. A group is in one shard.
    pub(crate) fn shards(self) -> u64 {
        self.groups.min(SHARDS)
    }

    /// The messages of an entry, if all that are in flight for a shard go into one.
    pub(crate) fn entry_messages(self) -> u64 {
        self.in_flight() / self.shards()
    }

    pub(crate) fn entry(self) -> Vec<u8> {
        vec![b'x'; self.in_flight() as usize * STORED_BYTES / self.shards() as usize]
    }
}
