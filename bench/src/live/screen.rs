//! One connection's view of the room. Pure.

use super::tally::{CrowdTally, SeenSpan};

/// The beginning of the seller's timed messages. The time of sending follows, in Unix milliseconds.
pub(super) const OFFER: &str = "Half price since ";
pub(super) const INSULT: &str = "The seller is a fraud";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RoomLine {
    Message { seq: u64, offered_ms: Option<u64> },
    Insult,
    Recall,
}

impl RoomLine {
    pub(super) fn of_text(seq: u64, text: &str) -> Self {
        match text {
            INSULT => Self::Insult,
            _ => Self::Message { seq, offered_ms: text.strip_prefix(OFFER).and_then(|time| time.parse().ok()) },
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct ViewerScreen {
    /// `None` until the first reset.
    pub(super) span: Option<SeenSpan>,
    pub(super) shows_insult: bool,
    pub(super) came_after_recall: bool,
    pub(super) count: u64,
}

impl ViewerScreen {
    pub(super) fn show(&mut self, lines: &[RoomLine], reset: bool, now_ms: u64, tally: &mut CrowdTally) {
        // The messages that a newcomer finds are not deliveries, and neither are those that a reset repeats.
        let known = self.span.map_or(u64::MAX, |span| span.last);
        if reset {
            tally.gaps += u64::from(self.span.is_some());
            self.clear(tally);
        }
        let span = self.span.get_or_insert_default();
        for line in lines {
            match *line {
                // The protocol lets a node repeat events. One that is out of order is counted as missing.
                RoomLine::Message { seq, .. } if seq <= span.last => {}
                RoomLine::Message { seq, offered_ms } => {
                    let first = if reset && span.messages == 0 { seq } else { span.first };
                    *span = SeenSpan { first, last: seq, messages: span.messages + 1 };
                    tally.deliveries += u64::from(seq > known);
                    if let Some(offered_ms) = offered_ms.filter(|_| seq > known) {
                        *tally.by_delay_ms.entry(now_ms.saturating_sub(offered_ms)).or_default() += 1;
                    }
                }
                RoomLine::Insult => {
                    self.shows_insult = true;
                    tally.insulted_newcomers += u64::from(self.came_after_recall);
                }
                RoomLine::Recall => self.shows_insult = false,
            }
        }
    }

    pub(super) fn clear(&mut self, tally: &mut CrowdTally) {
        self.shows_insult = false;
        self.count_span(tally);
        self.span = None;
    }

    pub(super) fn count_span(&self, tally: &mut CrowdTally) {
        let Some(span) = self.span else { return };
        match tally.spans.binary_search_by_key(&span, |(span, _)| *span) {
            Ok(index) => tally.spans[index].1 += 1,
            Err(index) => tally.spans.insert(index, (span, 1)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each frame has its seqs and says whether it is a reset. All offers take 30 ms.
    fn watch(frames: &[(&[u64], bool)]) -> CrowdTally {
        let mut tally = CrowdTally::default();
        let mut screen = ViewerScreen::default();
        for (seqs, reset) in frames {
            let lines: Vec<_> = seqs.iter().map(|seq| RoomLine::of_text(*seq, &format!("{OFFER}70"))).collect();
            screen.show(&lines, *reset, 100, &mut tally);
        }
        screen.clear(&mut tally);
        tally
    }

    #[test]
    fn only_a_reset_excuses_a_missing_message() {
        let acked = [3, 4, 6, 7].into();
        assert_eq!(watch(&[(&[4], true), (&[6, 7], false)]).wrong(&acked), 0);
        assert_eq!(watch(&[(&[3], true), (&[7], true)]).wrong(&acked), 0);
        assert_eq!(watch(&[(&[3], true), (&[7], false)]).wrong(&acked), 2, "lost");
        assert_eq!(watch(&[(&[], true), (&[4], false)]).wrong(&acked), 1, "lost in an empty room");
        assert_eq!(watch(&[(&[3], true), (&[6, 4], false)]).wrong(&acked), 1, "out of order");
        assert_eq!(watch(&[(&[3], true), (&[4, 5], false)]).wrong(&acked), 1, "without an ack");
    }

    #[test]
    fn only_new_messages_are_deliveries_and_skipped_ones_are_late() {
        let tally = watch(&[(&[3], true), (&[4], false), (&[4, 6], true)]);
        assert_eq!((tally.deliveries, tally.gaps), (2, 1));
        assert_eq!((tally.delay_ms(2.0), tally.delay_ms(3.0)), (30.0, f64::INFINITY));
    }

    #[test]
    fn a_newcomer_must_not_see_the_insult_even_for_a_moment() {
        let mut tally = CrowdTally::default();
        let mut screen = ViewerScreen { came_after_recall: true, ..ViewerScreen::default() };
        screen.show(&[RoomLine::of_text(3, INSULT), RoomLine::Recall], true, 0, &mut tally);
        assert_eq!((screen.shows_insult, tally.insulted_newcomers), (false, 1));
    }
}
