//! Cosigning in the actor: it proposes checkpoints and handles messages from other nodes.

use std::collections::BTreeSet;

use actix::Handler;
use chat::ids::NodeId;
use chat::state::checkpoint::Checkpoint;
use cluster::process_clock::unix_ms;
use storage::audit::{CosignRefusal, LogName, PublicKey, SignedCheckpoint, SignedNote};

use super::SecurityActor;
use super::message::ReceivedAuditMessage;
use super::witness::{AuditMessage, DueProposal, Peers, witnesses};

impl SecurityActor {
    /// Stores the cosignatures of the previous checkpoints, and proposes the new ones to the witnesses.
    pub(super) fn propose_checkpoints(&mut self, signed: Vec<SignedCheckpoint>) {
        for signed in signed {
            let epoch = self.journal.epoch(signed.log);
            if let Some((log, note)) = self.cosigning.set_newest(signed, epoch)
                && let Err(why) = self.journal.store_cosigned(log, &note)
            {
                return self.fail(why);
            }
        }
        let Some(peers) = &self.parts.peers else { return };
        let nodes = witnesses(self.parts.node, peers.connected_nodes());
        self.cosigning.retain_witnesses(&nodes);
        for DueProposal { node, log, from, epoch, signed } in self.cosigning.due_proposals(&nodes) {
            match self.journal.proposal(from, epoch, &signed) {
                Ok(proposal) => peers.send(node, AuditMessage::Propose { log, proposal }),
                Err(why) => {
                    tracing::warn!(event = "audit_not_proposed", why, "cannot ask another node to cosign an audit log")
                }
            }
        }
        for (log, size, note) in self.cosigning.checkpoints_to_store() {
            peers.store_checkpoint(Checkpoint {
                node: self.parts.node,
                log: log.as_str().to_owned(),
                size,
                note: note.encode(),
            });
        }
        if self.cosigning.is_exchange_due() {
            let others = peers.stored_checkpoints().into_iter().filter(|kept| kept.node != self.parts.node);
            others.filter(|kept| self.checkpoint_history.contradicts(&kept.note)).for_each(|kept| {
                report_fork(&mut self.forked_logs, &**peers, kept.node, &kept.log);
            });
        }
    }

    fn cosign(&mut self, from: NodeId, log: LogName, proposal: &storage::audit::CheckpointProposal) {
        let Some(peers) = &self.parts.peers else { return };
        match self.journal.cosign(from, log, proposal, unix_ms()) {
            Ok((line, size, key)) => {
                self.checkpoint_history.add(&proposal.note);
                peers.send(from, AuditMessage::Cosigned { log, size, line, key });
            }
            Err(refusal) => {
                if refusal == CosignRefusal::Fork {
                    report_fork(&mut self.forked_logs, &**peers, from, log.as_str());
                }
                peers.send(from, AuditMessage::Refused { log, refusal });
            }
        }
    }

    fn on_cosignature(&mut self, from: NodeId, log: LogName, size: u64, (line, key): (&str, PublicKey)) {
        let is_valid = |note: &SignedNote| self.journal.verify_cosignature(from, log, note, line, key);
        if self.cosigning.newest_note(log, size).is_some_and(is_valid) {
            self.cosigning.add_cosignature(from, log, size, line);
        }
        if let Some(note) = self.cosigning.take_complete(log)
            && let Err(why) = self.journal.store_cosigned(log, &note)
        {
            self.fail(why);
        }
    }
}

/// A forked log contradicts its history at every checkpoint, so it is reported once.
fn report_fork(reported: &mut BTreeSet<(NodeId, String)>, peers: &dyn Peers, node: NodeId, log: &str) {
    if !reported.insert((node, log.to_owned())) {
        return;
    }
    tracing::error!(event = "audit_log_forked", node, log, "a node's audit log has conflicting histories");
    peers.report_fork(node, log);
}

impl Handler<ReceivedAuditMessage> for SecurityActor {
    type Result = ();

    fn handle(&mut self, message: ReceivedAuditMessage, _context: &mut Self::Context) {
        if self.core.has_failed() || self.closed {
            return;
        }
        let ReceivedAuditMessage { from, message: audit_message } = message;
        match audit_message {
            AuditMessage::Propose { log, proposal } => self.cosign(from, log, &proposal),
            AuditMessage::Cosigned { log, size, line, key } => self.on_cosignature(from, log, size, (&line, key)),
            AuditMessage::Refused { log, refusal } => self.cosigning.on_refusal(from, log, refusal),
        }
    }
}
