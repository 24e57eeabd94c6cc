//! Finds panics in the logs of the nodes that a run has started. The other nodes would hide such an end from the load.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader, Seek, SeekFrom};
use std::path::Path;

use chat::ids::NodeId;
use node_control::init::ClusterLayout;

#[derive(Debug, thiserror::Error)]
#[error("node {node} panicked: {text}")]
pub struct NodePanic {
    node: NodeId,
    text: String,
}

pub(crate) struct PanicSearch {
    layout: ClusterLayout,
    /// The bytes of each log that were searched already.
    searched: BTreeMap<NodeId, u64>,
}

impl PanicSearch {
    /// Searches the whole logs of the cluster in `dir`, also those of nodes that were killed or have left.
    pub(crate) fn new(dir: &Path) -> Self {
        Self { layout: ClusterLayout::new(dir), searched: BTreeMap::new() }
    }

    /// Leaves out what the logs hold by now.
    pub(crate) fn skip(&mut self) {
        for node in self.layout.nodes() {
            self.searched.insert(node, self.layout.log(node).metadata().map_or(0, |log| log.len()));
        }
    }

    /// Fails with a panic that was logged since the last call.
    pub(crate) fn check(&mut self) -> Result<(), NodePanic> {
        let found = self.layout.nodes().into_iter().find_map(|node| {
            let from = self.searched.get(&node).copied().unwrap_or(0);
            Some(NodePanic { node, text: first_panic(&self.layout.log(node), from)? })
        });
        self.skip();
        found.map_or(Ok(()), Err)
    }
}

/// A node that was never started has no log.
fn first_panic(log: &Path, from: u64) -> Option<String> {
    let mut log = File::open(log).ok()?;
    log.seek(SeekFrom::Start(from)).ok()?;
    let lines = BufReader::new(log).split(b'\n').map_while(Result::ok);
    let mut lines = lines.map(|line| String::from_utf8_lossy(&line).into_owned());
    let place = lines.find(|line| line.contains("panicked at"))?;
    // The standard library writes the message on the next line.
    let message = lines.next().filter(|_| place.ends_with(':')).unwrap_or_default();
    Some(format!("{place} {message}").trim_end().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_is_found_with_its_message_unless_an_earlier_run_logged_it() {
        let log = tempfile::NamedTempFile::new().unwrap();
        let text = b"\xff started\nthread 'a' panicked at a.rs:1:2:\nit broke\nstarted\n";
        std::fs::write(log.path(), text).unwrap();
        assert_eq!(first_panic(log.path(), 0).unwrap(), "thread 'a' panicked at a.rs:1:2: it broke");
        assert_eq!(first_panic(log.path(), text.len() as u64 - 8), None);
    }
}
