//! Decides on the next step of an erasure. Pure.

use chat::state::record::{Certificate, Erasure};

pub(super) struct ErasureFacts {
    pub(super) now_ms: u64,
    /// Time in which the user can cancel the erasure.
    pub(super) cooling_off_ms: u64,
    /// Present once the ledger contains the destruction of the key.
    pub(super) certificate: Option<Certificate>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ErasureNext {
    /// Waits for the end of the user's time, or for nodes.
    Wait,
    Begin,
    /// Removes the user from all conversations.
    LeaveConversations,
    /// Removes the user's remaining records, and then the key.
    RemoveData,
    /// Ends the erasure. The user's id is not needed any more.
    End,
}

pub(super) fn next_step(erasure: &Erasure, facts: &ErasureFacts) -> ErasureNext {
    let Some(_) = erasure.begun_ms else {
        let over = facts.now_ms >= erasure.asked_ms.saturating_add(facts.cooling_off_ms);
        return if over { ErasureNext::Begin } else { ErasureNext::Wait };
    };
    match (erasure.gone, &facts.certificate) {
        (None, _) => ErasureNext::LeaveConversations,
        (Some(_), None) => ErasureNext::RemoveData,
        (Some(_), Some(certificate)) if certificate.pending.is_empty() => ErasureNext::End,
        (Some(_), Some(_)) => ErasureNext::Wait,
    }
}

#[cfg(test)]
mod tests {
    use chat::app::GroupMessages;
    use chat::erasure::{Erased, ErasedCounts};
    use chat::ids::AppId;
    use chat::ledger::Subject;

    use super::*;

    fn certificate(pending: &[u64]) -> Certificate {
        let erased = Erased {
            subject: Subject { app: 1, user: Some(2) },
            app: AppId::new("main").unwrap(),
            asked_ms: 1,
            begun_ms: 2,
            gone: ErasedCounts::default(),
            generations: vec![1],
            copies_end_ms: 9,
            group_messages: GroupMessages::Erased,
        };
        Certificate { number: 4, at_ms: 3, erased, purged: vec![(1, 5)], pending: pending.to_vec(), left: Vec::new() }
    }

    #[test]
    fn it_begins_when_the_time_is_over_and_ends_when_every_key_is_gone() {
        let asked = Erasure { asked_ms: 1_000, begun_ms: None, gone: None };
        let begun = Erasure { begun_ms: Some(2_000), ..asked };
        let parted = Erasure { gone: Some(ErasedCounts::default()), ..begun };
        let next = |erasure, now_ms, certificate| {
            super::next_step(erasure, &ErasureFacts { now_ms, cooling_off_ms: 500, certificate })
        };
        assert_eq!((next(&asked, 1_499, None), next(&asked, 1_500, None)), (ErasureNext::Wait, ErasureNext::Begin));
        assert_eq!(
            (next(&begun, 0, None), next(&parted, 0, None)),
            (ErasureNext::LeaveConversations, ErasureNext::RemoveData)
        );
        assert_eq!(
            next(&begun, 0, Some(certificate(&[]))),
            ErasureNext::LeaveConversations,
            "a backup brought the user back"
        );
        assert_eq!(next(&parted, 0, Some(certificate(&[3]))), ErasureNext::Wait);
        assert_eq!(next(&parted, 0, Some(certificate(&[]))), ErasureNext::End);
    }
}
