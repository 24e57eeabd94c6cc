//! Reads the write-ahead log when a database is opened.

use super::frame::{self, FrameHead, HEADER};
use crate::disk::Write;

/// Damage in one of the two files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct WalDamage {
    pub(super) file: usize,
    /// Describes the byte, the frame and the cause.
    pub(super) what: String,
}

/// The content of both files.
#[derive(Debug)]
pub(super) struct WalReplay {
    /// The writes of each frame that sled may lack, in order.
    pub(super) writes: Vec<Vec<Write>>,
    /// The header of the last complete frame, and the number of its file.
    pub(super) last: Option<(FrameHead, usize)>,
}

/// A complete frame and its offset in the file.
#[derive(Clone, Copy)]
struct WalFrame<'a> {
    head: FrameHead,
    writes: &'a [u8],
    offset: usize,
}

struct WalFile<'a> {
    number: usize,
    frames: Vec<WalFrame<'a>>,
    bytes: &'a [u8],
    /// The offset behind the last frame.
    end: usize,
}

/// Reads both files. A torn last frame was never acknowledged and is left out. Fails if a frame is missing before a
/// complete one.
pub(super) fn read(files: [&[u8]; 2]) -> Result<WalReplay, WalDamage> {
    let mut wal_files = [parse_file(0, files[0]), parse_file(1, files[1])];
    wal_files.sort_by_key(|wal_file| wal_file.frames.first().map(|frame| frame.head.epoch));
    let newest = wal_files.iter().filter_map(|wal_file| Some((wal_file.frames.last()?.head, wal_file.number)));
    let newest = newest.max_by_key(|last| last.0.seq);
    let newest_seq = newest.map_or(0, |(head, _)| head.seq);
    for wal_file in &wal_files {
        if let Some(later) = wal_file.later_than(newest_seq) {
            return Err(wal_file.damage(&format!("frame {later} after it is intact")));
        }
    }
    let Some((last, _)) = newest else { return Ok(WalReplay { writes: Vec::new(), last: None }) };
    let is_needed = |frame: &&WalFrame<'_>| frame.head.epoch >= last.oldest;
    let needed: Vec<_> = wal_files.iter().flat_map(|wal_file| &wal_file.frames).filter(is_needed).collect();
    if let Some(gap) = needed.windows(2).find(|pair| pair[0].head.seq + 1 != pair[1].head.seq) {
        let before = gap[0].head;
        let after = gap[1].head;
        // The frames of one file are consecutive: the earlier file ends too soon.
        let short = wal_files.iter().find(|wal_file| wal_file.frames.last().is_some_and(|frame| frame.head == before));
        let why = format!("frame {} follows, in the other file", after.seq);
        return Err(short.map_or(WalDamage { file: 0, what: why.clone() }, |wal_file| wal_file.damage(&why)));
    }
    if needed.first().is_some_and(|frame| frame.head.epoch > last.oldest)
        && !wal_files.iter().any(|wal_file| wal_file.follows(last))
    {
        let (file, end) = wal_files
            .iter()
            .find(|wal_file| wal_file.frames.is_empty())
            .map_or((0, 0), |wal_file| (wal_file.number, wal_file.end));
        let turn = last.oldest;
        let what = format!("at byte {end}: the frames of turn {turn} should begin there, they are missing");
        return Err(WalDamage { file, what });
    }
    let writes =
        wal_files.iter().flat_map(|wal_file| wal_file.frames.iter().map(move |frame| (wal_file.number, frame)));
    let writes = writes.filter(|(_, frame)| is_needed(frame)).map(|(file, frame)| {
        let WalFrame { head, offset, .. } = frame;
        let what = || format!("at byte {offset}: frame {} is intact, but is not a list of writes", head.seq);
        frame::writes(frame.writes).ok_or_else(|| WalDamage { file, what: what() })
    });
    Ok(WalReplay { writes: writes.collect::<Result<_, _>>()?, last: newest })
}

fn parse_file(number: usize, bytes: &[u8]) -> WalFile<'_> {
    let mut frames: Vec<WalFrame<'_>> = Vec::new();
    let mut end = 0;
    while let Some((head, writes)) = frame::parse(&bytes[end..]) {
        // The bytes behind the frames of this epoch are left from an earlier one.
        if frames.last().is_some_and(|last| head.epoch != last.head.epoch || head.seq != last.head.seq + 1) {
            break;
        }
        frames.push(WalFrame { head, writes, offset: end });
        end += HEADER + writes.len();
    }
    WalFile { number, frames, bytes, end }
}

impl WalFile<'_> {
    /// True if the file begins with the torn first frame of the epoch after `last`. That epoch begins only once sled
    /// has the earlier content of the file. Releases up to 0.1.0 recorded this in that frame alone.
    fn follows(&self, last: FrameHead) -> bool {
        let next = FrameHead { epoch: last.epoch + 1, oldest: last.epoch, seq: last.seq + 1 };
        self.frames.is_empty() && frame::head(self.bytes) == Some(next)
    }

    /// Returns the number of a complete frame behind the end that is newer than `seq`: a frame before it was lost.
    fn later_than(&self, seq: u64) -> Option<u64> {
        let mut at = self.end;
        while let Some(found) = frame::next_magic(self.bytes, at) {
            match frame::parse(&self.bytes[found..]) {
                Some((head, _)) if head.seq > seq => return Some(head.seq),
                Some((_, writes)) => at = found + HEADER + writes.len(),
                None => at = found + 1,
            }
        }
        None
    }

    /// Reports that the frames end too early. `why` says how that is known.
    fn damage(&self, why: &str) -> WalDamage {
        let frame = self
            .frames
            .last()
            .map_or_else(|| "its first frame".to_owned(), |last| format!("frame {}", last.head.seq + 1));
        let fault = frame::describe_fault(self.bytes.get(self.end..).unwrap_or_default());
        WalDamage {
            file: self.number,
            what: format!("at byte {}: {frame} should begin there; {fault}; {why}", self.end),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::frame::FrameBuilder;
    use super::*;

    fn frame(epoch: u64, oldest: u64, seq: u64) -> Vec<u8> {
        let mut builder = FrameBuilder::new();
        builder.add(&Write { key: seq.to_be_bytes().to_vec(), value: Some(vec![7; 100]) });
        builder.seal(FrameHead { epoch, oldest, seq }).to_vec()
    }

    fn frames(epoch: u64, oldest: u64, seqs: std::ops::Range<u64>) -> Vec<u8> {
        seqs.flat_map(|seq| frame(epoch, oldest, seq)).collect()
    }

    fn replayed(files: [&[u8]; 2]) -> Result<Vec<u64>, WalDamage> {
        let key = |writes: &Vec<Write>| u64::from_be_bytes(writes[0].key.as_slice().try_into().unwrap());
        read(files).map(|replay| replay.writes.iter().map(key).collect())
    }

    #[test]
    fn files_are_replayed_in_the_order_of_their_turns() {
        let old = frames(5, 5, 10..13);
        let new = frames(6, 5, 13..15);
        assert_eq!(replayed([&new, &old]), Ok(vec![10, 11, 12, 13, 14]));
        let last = read([&new, &old]).unwrap().last.unwrap();
        assert_eq!((last.0.seq, last.1), (14, 0));
        assert_eq!(replayed([&[], &[]]), Ok(vec![]));
        // The earlier epoch is durable in sled.
        assert_eq!(replayed([&frames(6, 6, 13..15), &old]), Ok(vec![13, 14]));
    }

    #[test]
    fn what_an_earlier_turn_left_behind_the_end_is_not_replayed() {
        let mut reused = frames(7, 6, 20..22);
        reused.extend(frames(5, 5, 12..15));
        assert_eq!(replayed([&reused, &frames(6, 5, 15..20)]), Ok(vec![15, 16, 17, 18, 19, 20, 21]));
        // The first frame of the epoch is torn, and the bytes behind it are older than the other file.
        reused[10] ^= 1;
        reused.drain(frame(7, 6, 20).len()..2 * frame(7, 6, 20).len());
        assert_eq!(replayed([&reused, &frames(6, 6, 15..20)]), Ok(vec![15, 16, 17, 18, 19]));
    }

    #[test]
    fn a_turn_whose_torn_first_frame_says_that_sled_has_the_one_before_is_not_missed() {
        // Epoch 6 ended before one of its frames could say that epoch 5, which was in the other file, is durable in
        // sled.
        let full = frames(6, 5, 13..15);
        let mut reused = frames(7, 6, 15..16);
        reused.extend(frames(5, 5, 11..13));
        reused[60] ^= 1;
        assert_eq!(replayed([&reused, &full]), Ok(vec![13, 14]));
        for (epoch, oldest, seq) in [(5, 5, 10), (7, 5, 15), (7, 6, 16)] {
            let mut other = frame(epoch, oldest, seq);
            other[60] ^= 1;
            assert!(replayed([&other, &full]).is_err(), "{epoch} {oldest} {seq}");
        }
    }

    #[test]
    fn a_torn_end_is_left_out_and_a_hole_is_damage() {
        let whole = frames(1, 1, 1..4);
        let torn = &whole[..whole.len() - 1];
        assert_eq!(replayed([torn, &[]]), Ok(vec![1, 2]));
        let one = frame(1, 1, 1).len();
        for (at, wanted) in [
            (one + 5, format!("at byte {one}: frame 2 should begin there; a frame with checksum")),
            (
                one,
                format!("at byte {one}: frame 2 should begin there; a frame's first bytes 43574c31 were expected, 42"),
            ),
            (one + 34, format!("at byte {one}: frame 2 should begin there; a frame of ")),
            (5, "at byte 0: its first frame should begin there; a frame with checksum".to_owned()),
        ] {
            let mut hole = whole.clone();
            hole[at] ^= 1;
            for file in [0, 1] {
                let files: [&[u8]; 2] = if file == 0 { [&hole, &[]] } else { [&[], &hole] };
                let damage = replayed(files).unwrap_err();
                assert_eq!(damage.file, file);
                assert!(damage.what.starts_with(&wanted), "{damage:?}");
                assert!(damage.what.ends_with("after it is intact"), "{damage:?}");
            }
        }
    }

    #[test]
    fn a_missing_file_is_damage() {
        let damage = replayed([&[], &frames(6, 5, 13..15)]).unwrap_err();
        assert_eq!((damage.file, damage.what.contains("turn 5 should begin there")), (0, true), "{damage:?}");
        let short = frames(5, 5, 10..12);
        let damage = replayed([&frames(6, 5, 13..15), &short]).unwrap_err();
        let wanted = format!("at byte {}: frame 12 should begin there", short.len());
        assert_eq!((damage.file, damage.what.starts_with(&wanted)), (1, true), "{damage:?}");
        assert!(damage.what.ends_with("frame 13 follows, in the other file"), "{damage:?}");
    }

    #[test]
    fn a_mangled_log_is_damage_or_replays_whole_frames_without_a_gap() {
        let files = [frames(5, 5, 10..13), frames(6, 5, 13..15)];
        crate::mangled::each(&files, |input| {
            for seqs in files.iter().filter_map(|other| replayed([input, other]).ok()) {
                assert!(seqs.iter().all(|seq| (10..15).contains(seq)), "{seqs:?}");
                assert!(seqs.windows(2).all(|pair| pair[0] + 1 == pair[1]), "{seqs:?}");
            }
            files.iter().any(|other| replayed([input, other]).is_ok_and(|seqs| seqs.len() == 5))
        });
    }
}
