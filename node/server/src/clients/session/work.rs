//! What a topic makes of a request after checking it: a page to read, or a task to run. The core decides when the work
//! starts, and the shell runs it. Neither knows what it is about.

use std::fmt;
use std::rc::Weak;

use bytestring::ByteString;
use chat::errors::ErrorCode;
use chat::ids::ConversationId;
use chat::proof::Challenge;
use chat::wire::{ReadMode, ServerFrame};
use futures_util::future::LocalBoxFuture;
use node_auth::factor::FactorRefusal;
use node_base::net::frames::encode;
use security::Visitor;
use serde_json::Value;

use super::context::SessionContext;
use super::reads::SessionReader;

/// The error of a request that fails its check. It is sent at once, before the answers to earlier requests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct RequestRefusal(pub(super) ErrorCode, pub(super) String);

pub(super) type Checked<T> = Result<T, RequestRefusal>;

impl RequestRefusal {
    pub(super) fn invalid(message: impl Into<String>) -> Self {
        Self(ErrorCode::InvalidField, message.into())
    }
}

/// A limit above the maximum gives a full page. Zero is an error.
pub(super) fn page_limit(limit: Option<usize>, max: usize) -> Checked<usize> {
    match limit {
        Some(0) => Err(RequestRefusal::invalid("limit: must be at least 1")),
        Some(limit) => Ok(limit.min(max)),
        None => Ok(max),
    }
}

/// The position after which a page begins.
pub(super) fn page_start<T>(cursor: Option<String>, parse: fn(&str) -> Option<T>) -> Checked<Option<T>> {
    let unknown = || RequestRefusal::invalid("cursor: use the value of an earlier answer");
    cursor.map(|cursor| parse(&cursor).ok_or_else(unknown)).transpose()
}

/// Work that does nothing until the shell starts it with an `I`.
pub(super) struct DeferredWork<I, T>(Box<dyn FnOnce(I) -> LocalBoxFuture<'static, T>>);

impl<I: 'static, T: 'static> DeferredWork<I, T> {
    fn new(work: impl AsyncFnOnce(I) -> T + 'static) -> Self {
        Self(Box::new(move |input| Box::pin(async move { work(input).await })))
    }

    pub(super) fn start(self, input: I) -> LocalBoxFuture<'static, T> {
        (self.0)(input)
    }
}

impl<I, T> fmt::Debug for DeferredWork<I, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("DeferredWork")
    }
}

/// Tests compare effects. Work equals only itself.
impl<I, T> PartialEq for DeferredWork<I, T> {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self, other)
    }
}

/// Gets the id of the request, and returns the encoded answer. Frames that the client needs first come before it.
pub(super) type PageWork = DeferredWork<(SessionReader, u64), Result<Vec<ByteString>, ErrorCode>>;

/// A read on this node. A session reads one page at a time, and only while its client takes the answers.
pub(super) struct PageRead {
    pub(super) work: PageWork,
    /// The conversation that the client views with this request.
    pub(super) viewed: Option<ConversationId>,
    /// Clients also ask this of their own private chats, which do not exist before their first message.
    pub(super) may_be_missing: bool,
}

impl PageRead {
    pub(super) fn new(read: impl AsyncFnOnce(SessionReader, u64) -> Result<ByteString, ErrorCode> + 'static) -> Self {
        Self::of_frames(async move |reader, re| Ok(vec![read(reader, re).await?]))
    }

    pub(super) fn of_frames(
        read: impl AsyncFnOnce(SessionReader, u64) -> Result<Vec<ByteString>, ErrorCode> + 'static,
    ) -> Self {
        Self::without_permit(async move |reader, re| {
            let _permit = reader.services.pages.acquire(&reader.caller.app, reader.cluster.is_pressed()).await?;
            read(reader, re).await
        })
    }

    /// A read that does not count against the node's limit of pages, because it has a limit of its own.
    pub(super) fn without_permit(
        read: impl AsyncFnOnce(SessionReader, u64) -> Result<Vec<ByteString>, ErrorCode> + 'static,
    ) -> Self {
        let work = PageWork::new(async move |(reader, re)| read(reader, re).await);
        Self { work, viewed: None, may_be_missing: false }
    }

    /// Views one conversation: waits for its shard, then calls `read` as [`SessionReader::gather`] does.
    pub(super) fn of_conversation(
        conversation: ConversationId,
        mode: ReadMode,
        read: impl Fn(&SessionReader, u64, &ConversationId) -> Result<ByteString, ErrorCode> + Send + Sync + 'static,
    ) -> Self {
        let viewed = Some(conversation.clone());
        let page = Self::new(async move |reader, re| {
            reader.await_shards(std::slice::from_ref(&conversation), mode).await?;
            reader.gather(move |reader| read(reader, re, &conversation)).await
        });
        Self { viewed, ..page }
    }
}

pub(super) struct TaskInput {
    pub(super) reader: SessionReader,
    /// The id of the request.
    pub(super) re: u64,
    /// The client, for the record of credentials that it gives again.
    pub(super) visitor: Visitor,
    pub(super) session: Weak<SessionContext>,
}

#[derive(Debug)]
pub(super) enum TaskFailure {
    Code(ErrorCode),
    /// The client has to send a proof of work first.
    Challenged(Challenge),
    FactorRefused(FactorRefusal),
}

impl From<ErrorCode> for TaskFailure {
    fn from(code: ErrorCode) -> Self {
        Self::Code(code)
    }
}

/// The encoded answer, or none for `done`.
pub(super) type TaskResult = Result<Option<ByteString>, TaskFailure>;
pub(super) type TaskWork = DeferredWork<TaskInput, TaskResult>;

pub(super) fn answer(frame: &ServerFrame) -> TaskResult {
    Ok(Some(encode(frame)))
}

/// Work outside a conversation's log, such as a change of the user's own data. The tasks of a session run one at a time,
/// so they keep their order.
pub(super) struct SessionTask {
    pub(super) work: TaskWork,
    /// The topic's own sentence for an error.
    pub(super) explain: fn(ErrorCode) -> Option<&'static str>,
    /// The conversation that the client views with this request.
    pub(super) viewed: Option<ConversationId>,
    /// It shows other users something new, which containment may forbid.
    pub(super) is_visible_to_others: bool,
    /// What it shows them, if that must name no blocked host.
    pub(super) shown: Option<Value>,
}

impl SessionTask {
    pub(super) fn new(run: impl AsyncFnOnce(TaskInput) -> TaskResult + 'static) -> Self {
        Self { work: TaskWork::new(run), explain: |_| None, viewed: None, is_visible_to_others: false, shown: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_pages_are_cut_and_empty_ones_refused() {
        assert_eq!([Some(1_000_000), None, Some(7)].map(|limit| page_limit(limit, 100)), [Ok(100), Ok(100), Ok(7)]);
        assert_eq!(page_limit(Some(0), 100).unwrap_err().0, ErrorCode::InvalidField);
    }
}
