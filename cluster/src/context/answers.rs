//! Answers of other nodes to one caller with many reads. The caller continues past missing answers. All of them are
//! then requested at once, and the caller reads again with the answers.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use chat::ids::ShardId;
use parking_lot::Mutex;

use crate::peer::message::{ReadAnswer, ShardRead};

/// A caller can discard a shard's answers as outdated this many times.
const INVALIDATIONS_MAX: u32 = 8;

#[derive(Debug, Clone, PartialEq, Eq)]
enum CachedAnswer {
    Requested,
    Received(ReadAnswer),
    /// No node that holds the shard has answered.
    Unavailable,
}

#[derive(Debug, Default)]
struct AnswerCache {
    answers: HashMap<ShardId, HashMap<ShardRead, CachedAnswer>>,
    /// In the order of the reads, so that an earlier read never shows newer data than a later one.
    missing: BTreeMap<ShardId, Vec<ShardRead>>,
    invalidations: u32,
}

/// Makes the reads of a whole question that another node has sent. Only the server knows what a question means.
pub(crate) type WholeReader = Arc<dyn Fn(Arc<ReadAnswers>, &[u8]) + Send + Sync>;
type AnswerSource = Box<dyn Fn(ShardRead) -> Option<ReadAnswer> + Send + Sync>;

#[derive(Default)]
pub(crate) struct ReadAnswers {
    cache: Mutex<AnswerCache>,
    /// The shard that is read for another node, in the way in which that node will read it.
    recorded: Option<(ShardId, AnswerSource)>,
}

impl ReadAnswers {
    /// Each read of the shard is answered by `source` at once, and kept for [`Self::take_recorded`].
    pub(crate) fn recording(shard: ShardId, source: AnswerSource) -> Self {
        Self { cache: Mutex::default(), recorded: Some((shard, source)) }
    }

    pub(crate) fn records(&self, shard: ShardId) -> bool {
        self.recorded.as_ref().is_some_and(|(recorded, _)| *recorded == shard)
    }

    pub(crate) fn take_recorded(&self, shard: ShardId) -> Vec<(ShardRead, ReadAnswer)> {
        let all = self.cache.lock().answers.remove(&shard).unwrap_or_default().into_iter();
        let received =
            |(read, answer)| if let CachedAnswer::Received(answer) = answer { Some((read, answer)) } else { None };
        all.filter_map(received).collect()
    }

    /// Returns the answer if it is known. Otherwise the read is noted as missing, unless it was requested before.
    pub(crate) fn get_or_request(&self, shard: ShardId, read: ShardRead) -> Option<ReadAnswer> {
        let AnswerCache { answers, missing, .. } = &mut *self.cache.lock();
        let of_shard = answers.entry(shard).or_default();
        match of_shard.get(&read) {
            Some(CachedAnswer::Received(answer)) => Some(answer.clone()),
            Some(CachedAnswer::Requested | CachedAnswer::Unavailable) => None,
            None if self.records(shard) => {
                let answer = self.recorded.as_ref().and_then(|(_, source)| source(read.clone()))?;
                of_shard.insert(read, CachedAnswer::Received(answer.clone()));
                Some(answer)
            }
            None => {
                missing.entry(shard).or_default().push(read.clone());
                of_shard.insert(read, CachedAnswer::Requested);
                None
            }
        }
    }

    /// Takes the reads that must be requested now.
    pub(crate) fn take_missing(&self) -> BTreeMap<ShardId, Vec<ShardRead>> {
        std::mem::take(&mut self.cache.lock().missing)
    }

    /// Stores an answer. `None` means that no node gave one.
    pub(crate) fn insert(&self, shard: ShardId, read: ShardRead, answer: Option<ReadAnswer>) {
        let answer = answer.map_or(CachedAnswer::Unavailable, CachedAnswer::Received);
        self.cache.lock().answers.entry(shard).or_default().insert(read, answer);
    }

    /// Discards the shard's answers because they may be outdated. Returns `false` if that has happened too often.
    pub(crate) fn invalidate(&self, shard: ShardId) -> bool {
        let mut cache = self.cache.lock();
        if cache.invalidations >= INVALIDATIONS_MAX {
            return false;
        }
        cache.invalidations += 1;
        cache.answers.remove(&shard);
        cache.missing.remove(&shard);
        true
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    const SHARD: ShardId = ShardId(3);

    fn get(key: &'static str) -> ShardRead {
        ShardRead::Get { key: Bytes::from_static(key.as_bytes()) }
    }

    #[test]
    fn what_is_missing_is_asked_for_once_and_in_order() {
        let answers = ReadAnswers::default();
        for key in ["b", "a", "b"] {
            assert_eq!(answers.get_or_request(SHARD, get(key)), None);
        }
        assert_eq!(answers.take_missing(), [(SHARD, vec![get("b"), get("a")])].into());
        let value = ReadAnswer::Value(None);
        answers.insert(SHARD, get("b"), Some(value.clone()));
        answers.insert(SHARD, get("a"), None);
        assert_eq!(
            (answers.get_or_request(SHARD, get("b")), answers.get_or_request(SHARD, get("a"))),
            (Some(value), None)
        );
        assert!(answers.take_missing().is_empty(), "unanswered reads are not requested again");
    }

    #[test]
    fn what_is_too_old_is_asked_for_again_but_not_for_ever() {
        let answers = ReadAnswers::default();
        for _ in 0..INVALIDATIONS_MAX {
            answers.insert(SHARD, get("a"), Some(ReadAnswer::Value(None)));
            assert!(answers.invalidate(SHARD));
            assert_eq!(answers.get_or_request(SHARD, get("a")), None);
        }
        answers.insert(SHARD, get("a"), Some(ReadAnswer::Value(None)));
        assert!(!answers.invalidate(SHARD));
        assert!(answers.get_or_request(SHARD, get("a")).is_some());
    }
}
