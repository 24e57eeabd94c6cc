//! Finds the step, the kind of work and the package that a sample belongs to, by the names of its functions.

use super::samples::{StackFrame, StackSample};

/// A step of a message. A sample belongs to the step of the innermost function that any step names.
#[derive(Debug, Clone, Copy)]
pub(super) struct BudgetStep {
    pub(super) name: &'static str,
    /// The nodes that do it.
    pub(super) runs_on: &'static str,
    /// Parts of the functions' names. The longest one that matches decides.
    functions: &'static [&'static str],
}

const fn step(name: &'static str, runs_on: &'static str, functions: &'static [&'static str]) -> BudgetStep {
    BudgetStep { name, runs_on, functions }
}

const CLIENTS: &str = "client sockets";
const PEERS: &str = "send to peers";
const OTHER: &str = "scheduling, other";

/// In the order of a message's way.
pub(super) const STEPS: &[BudgetStep] = &[
    step(CLIENTS, "each", &["node_base::net::connection", "actix_web_actors::"]),
    step("parse", "sender's", &["protocol::parse"]),
    step("session", "sender's", &["node::clients::session", "node::messaging::rates"]),
    step("route", "sender's, leader", &["node::messaging::router", "node::messaging::directory", "node::peers"]),
    step("admit", "leader", &["node::messaging::conversation"]),
    step("seal", "leader", &["BodySealer::seal", "BodySealer::digest"]),
    step("propose", "leader", &["cluster::proposer"]),
    step("encode", "leader", &[]),
    step("Raft", "each", &["openraft::", "cluster::consensus", "cluster::requests"]),
    step(PEERS, "each", &["cluster::peer::"]),
    step("append", "each", &["storage::shard::log"]),
    step("write-ahead log", "each", &["storage::wal"]),
    step("log into sled", "each", &["storage::writer::thread"]),
    step("decode", "each", &[]),
    step("apply", "each", &["chat::state::apply::", "chat::state::messages::", "cluster::consensus::state_machine"]),
    step("index", "each", &["chat::state::messages::ids", "Overlay<V>::push_slot", "Overlay<V>::finish"]),
    step("checkpoint", "each", &["StateMemory::checkpoint"]),
    step("sled's threads", "each", &["sled::threadpool", "sled::flusher"]),
    step("open, write JSON", "each", &["node::messaging::history::EventEncoder"]),
    step(
        "deliver",
        "each",
        &["node::messaging::delivery", "node::clients::session::core::delivery", "cluster::stream"],
    ),
    step(
        "ack",
        "sender's",
        &[
            "node::clients::session::answers",
            "core::SessionCore>::settle",
            "core::SessionCore>::on_answer",
            "pending::PendingRequests::settle",
            "pending::PendingRequests::on_answer",
            "pending::PendingRequests::ack_from_event",
        ],
    ),
    step(
        "detection",
        "each",
        &[
            "security::usage",
            "security::texts",
            "security::addresses",
            "security::watch",
            "security::detect",
            "security::response",
        ],
    ),
    step("audit", "each", &["storage::audit", "security::"]),
    step(OTHER, "each", &[]),
];

/// Many steps use the codec. Its calls for a log entry are steps of their own.
const CODEC_STEPS: [(&str, &str, &str); 2] =
    [("propose", "chat::codec::encode", "encode"), ("apply", "chat::codec::decode", "decode")];

pub(super) fn step_of(sample: &StackSample<'_>) -> &'static str {
    let named = sample.frames.iter().enumerate().find_map(|(depth, frame)| Some((depth, step_named(frame.symbol)?)));
    let Some((depth, name)) = named else { return step_without_callers(sample) };
    // The state machine's own code decodes records, too.
    let is_entry = sample.frames[depth].symbol.starts_with("cluster::");
    let callee = depth.checked_sub(1).filter(|_| is_entry).map_or("", |callee| sample.frames[callee].symbol);
    let codec = CODEC_STEPS.iter().find(|(caller, function, _)| *caller == name && callee.starts_with(function));
    codec.map_or(name, |(.., step)| step)
}

fn step_named(symbol: &str) -> Option<&'static str> {
    let functions = STEPS.iter().flat_map(|step| step.functions.iter().map(|function| (*function, step.name)));
    let matching = functions.filter(|(function, _)| symbol.contains(function));
    matching.max_by_key(|(function, _)| function.len()).map(|(_, name)| name)
}

/// The C library has no frame pointers, so some system calls have no callers. Their thread tells whose socket it is.
fn step_without_callers(sample: &StackSample<'_>) -> &'static str {
    match (owner_of(sample), sample.thread) {
        (Owner::Sockets, "cluster") => PEERS,
        (Owner::Sockets, _) => CLIENTS,
        _ => OTHER,
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Work {
    Allocation,
    Copy,
    Hash,
    Cipher,
    Kernel,
    Other,
}

impl Work {
    pub(super) const SHOWN: [(Self, &str); 5] = [
        (Self::Allocation, "allocations"),
        (Self::Copy, "copies"),
        (Self::Hash, "hashes"),
        (Self::Cipher, "ciphers"),
        (Self::Kernel, "kernel"),
    ];
}

/// Parts of the names of the functions that do each kind of work.
const WORK_FUNCTIONS: [(Work, &[&str]); 3] = [
    (Work::Copy, &["memmove", "memcpy", "memset"]),
    (Work::Hash, &["blake3", "crc32", "::hash::"]),
    (Work::Cipher, &["chacha20", "poly1305", "cipher::stream", "aes", "gcm"]),
];

pub(super) fn work_of(sample: &StackSample<'_>) -> Work {
    let Some(StackFrame { symbol, is_kernel }) = sample.frames.first() else { return Work::Other };
    if *is_kernel {
        return Work::Kernel;
    }
    // mimalloc's functions, and the compiler's calls of them.
    if symbol.trim_start_matches('_').starts_with("mi_") || symbol.starts_with("__rustc::") {
        return Work::Allocation;
    }
    let known = WORK_FUNCTIONS.iter().find(|(_, parts)| parts.iter().any(|part| symbol.contains(part)));
    known.map_or(Work::Other, |(work, _)| *work)
}

/// The package that a sample counts for. Time in the standard library and in small packages counts for their caller.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Owner {
    Campanile,
    Sled,
    Openraft,
    Actix,
    Cipher,
    Rustls,
    Sockets,
    WalSync,
    Runtime,
}

impl Owner {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Campanile => "Campanile's own code",
            Self::Sled => "sled",
            Self::Openraft => "openraft",
            Self::Actix => "actix",
            Self::Cipher => "chacha20poly1305",
            Self::Rustls => "rustls",
            Self::Sockets => "the kernel: sockets",
            Self::WalSync => "the kernel: write-ahead log",
            Self::Runtime => "tokio, scheduling",
        }
    }
}

pub(super) fn owner_of(sample: &StackSample<'_>) -> Owner {
    let in_kernel = sample.frames.first().is_some_and(|frame| frame.is_kernel);
    let owner = |frame: &StackFrame<'_>| match frame.is_kernel {
        true => matches!(frame.symbol, "tcp_sendmsg" | "tcp_recvmsg").then_some(Owner::Sockets),
        false if in_kernel && frame.symbol.starts_with("storage::wal") => Some(Owner::WalSync),
        false => owner_of_function(frame.symbol),
    };
    sample.frames.iter().find_map(owner).unwrap_or(Owner::Runtime)
}

fn owner_of_function(symbol: &str) -> Option<Owner> {
    // These functions are at the bottom of the stack of every task, so they say nothing about its package.
    if symbol.starts_with("actix_rt::") || symbol.starts_with("campanile") || symbol == "node::run::start::run" {
        return None;
    }
    let (package, _) = symbol.trim_start_matches('<').split_once("::")?;
    match package {
        "protocol" | "chat" | "storage" | "cluster" | "security" | "node" => Some(Owner::Campanile),
        _ if package.starts_with("node_") => Some(Owner::Campanile),
        "sled" => Some(Owner::Sled),
        "storage_cipher" | "chacha20poly1305" | "chacha20" | "poly1305" => Some(Owner::Cipher),
        "rustls" | "tokio_rustls" => Some(Owner::Rustls),
        _ if package.starts_with("openraft") => Some(Owner::Openraft),
        _ if package.starts_with("actix") => Some(Owner::Actix),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::super::samples;
    use super::*;

    /// Functions with `K` in front are the kernel's.
    fn judge(thread: &str, functions: &[&str]) -> (&'static str, Work, Owner) {
        let line = |function: &&str| match function.strip_prefix("K ") {
            Some(function) => format!("\tffffffff81000000 {function}\n"),
            None => format!("\t         4a68252 {function}\n"),
        };
        let script = format!("{thread} \n{}\n", functions.iter().map(line).collect::<String>());
        let samples: Vec<_> = samples::parse(&script).collect();
        assert_eq!(samples.len(), 1);
        (step_of(&samples[0]), work_of(&samples[0]), owner_of(&samples[0]))
    }

    #[test]
    fn the_innermost_known_function_decides() {
        let parse = ["_mi_page_malloc_zero", "protocol::parse::parse_frame", "node::clients::session::step"];
        assert_eq!(judge("actix-rt|system", &parse), ("parse", Work::Allocation, Owner::Campanile));
        let insert = ["__memmove_evex_unaligned_erms", "sled::tree::Tree::insert", "storage::writer::thread::commit"];
        assert_eq!(judge("storage", &insert), ("log into sled", Work::Copy, Owner::Sled));
        let sync = ["K ext4_sync_file", "fdatasync", "storage::wal::Wal::sync", "storage::writer::thread::commit"];
        assert_eq!(judge("storage", &sync), ("write-ahead log", Work::Kernel, Owner::WalSync));
    }

    #[test]
    fn decoding_an_entry_is_a_step_and_decoding_a_record_is_not() {
        let machine = "cluster::consensus::state_machine::ShardStateMachine::apply_entry";
        assert_eq!(judge("cluster", &["chat::codec::decode", machine]).0, "decode");
        assert_eq!(judge("cluster", &["chat::codec::decode", "chat::state::apply::apply", machine]).0, "apply");
    }

    #[test]
    fn a_socket_without_callers_belongs_to_its_thread() {
        let send = ["K tcp_write_xmit", "K tcp_sendmsg", "__send"];
        assert_eq!(judge("cluster", &send), (PEERS, Work::Kernel, Owner::Sockets));
        assert_eq!(judge("actix-rt|system", &send).0, CLIENTS);
        assert_eq!(judge("cluster", &["K schedule", "epoll_wait"]), (OTHER, Work::Kernel, Owner::Runtime));
    }
}
