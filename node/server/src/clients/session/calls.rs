//! Requests about calls that need a read on this node. The log decides who has answered a call, and when it ends.

mod addresses;

use std::collections::BTreeSet;

use chat::app::is_system;
use chat::call::{CallMode, CallPhase, Seat};
use chat::command::{ConversationAction, PlainBody};
use chat::errors::ErrorCode;
use chat::ids::{ClientMsgId, ConversationId, GroupId, ShardId, UserId};
use chat::limits;
use chat::state::record::{OpenCall, StoredCall};
use chat::state::{apps, query, team};
use chat::wire::{CallSupport, ReadMode, ServerFrame, SignalBody, WireEvent};
use node_auth::Identity;
use node_base::fresh_read::read_fresh;
use node_base::net::frames::encode;

use super::reads::{SessionReader, await_barriers, internal, read_all, within_deadline};
use super::seats;
use super::work::{Checked, PageRead, RequestRefusal, SessionTask, TaskInput, answer};
use crate::clients::services::Services;

/// A call whose mode is not decided yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct CallStart {
    pub(super) conversation: ConversationId,
    pub(super) id: ClientMsgId,
    video: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StartRefusal {
    Code(ErrorCode),
    TooOften { retry_after_ms: u64 },
}

impl From<ErrorCode> for StartRefusal {
    fn from(code: ErrorCode) -> Self {
        Self::Code(code)
    }
}

/// Data from `seat` for the other seat of the call at `seq`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct OutgoingSignal {
    pub(super) seq: u64,
    pub(super) seat: Seat,
    pub(super) body: SignalBody,
}

/// Returns what the service offers, or the reason why it has no calls.
pub(super) fn support(services: &Services) -> Result<CallSupport, ErrorCode> {
    services.call_media.support().ok_or(ErrorCode::Forbidden)
}

pub(super) fn start(caller: &UserId, callee: UserId, id: ClientMsgId, video: bool) -> Checked<CallStart> {
    if *caller == callee || is_system(&callee) {
        return Err(RequestRefusal::invalid("user: only another user can be called"));
    }
    Ok(CallStart { conversation: ConversationId::private(caller.clone(), callee), id, video })
}

/// Makes the message of a call. The conversation's actor then applies all rules for messages to it.
pub(super) async fn prepare(reader: SessionReader, start: CallStart) -> Result<ConversationAction, StartRefusal> {
    let CallStart { conversation, id, video } = start;
    let services = &reader.services;
    support(services)?;
    let (are_strangers, is_repeated) = within_deadline(async {
        let Identity { app, user } = &*reader.caller;
        let callee = conversation.peer_of(user).ok_or(ErrorCode::NotAMember)?;
        let home = reader.cluster.home_shard(app, callee);
        // Nobody would answer.
        if read_fresh(&reader.cluster, home, |view| apps::is_deactivated(view, app, callee)).await? {
            return Err(ErrorCode::NotAccepted);
        }
        // A contact who was removed a moment ago must not learn an address.
        reader.await_shards(std::slice::from_ref(&conversation), ReadMode::Linearizable).await?;
        let read = move |reader: &SessionReader| {
            let Identity { app, user } = &*reader.caller;
            let view = reader.view(reader.shard(&conversation))?;
            let pair = query::pair(&view, app, &conversation);
            let is_repeated = query::was_sent(&view, app, &conversation, user, id).map_err(internal)?;
            let is_direct = team::settings(&reader.view(ShardId::META)?, app).map_err(internal)?.direct_calls;
            let sides = [user].into_iter().chain(conversation.peer_of(user)).filter(|_| is_direct);
            let are_colleagues =
                is_direct && read_all(sides, |side| reader.kind_of(side))?.iter().all(|kind| !kind.is_outsider());
            Ok((pair.map_err(internal)?.since_ms.is_none() && !are_colleagues, is_repeated))
        };
        reader.gather(read).await
    })
    .await?;
    // The log answers a repetition with the first call, whatever its mode.
    let relay_only = is_repeated || services.call_media.relay_only(are_strangers)?;
    if !is_repeated && let Err(early) = services.rate_limits.call(&reader.caller.app, &reader.caller.user) {
        return Err(StartRefusal::TooOften { retry_after_ms: early.retry_after_ms });
    }
    let (kind, bytes) = CallMode::new(video, relay_only).plain_body();
    Ok(ConversationAction::send(id, PlainBody { kind, bytes }, None))
}

/// Passes a signal to the other seat. A block needs no check here, because it ends the call.
pub(super) async fn signal(
    reader: &SessionReader,
    conversation: ConversationId,
    OutgoingSignal { seq, seat, mut body }: OutgoingSignal,
) -> Result<(), ErrorCode> {
    let Identity { app, user } = reader.caller.clone().into();
    let other_seat = |call: StoredCall| Ok((call.other_seat(&user, seat)?, call.progress.mode));
    let (seat, mode) = check_own_call(reader, &conversation, seq, other_seat).await?;
    if mode.relay_only {
        addresses::remove(&mut body);
    }
    let frame = encode(&ServerFrame::CallSignal { conversation: conversation.clone(), seq, seat, body });
    reader.services.rate_limits.ephemeral(&app, &user, frame.len() as u64).map_err(|_| ErrorCode::RateLimited)?;
    // The sender knows both seats, and must not receive for the other one.
    reader.services.router.broadcast_ephemeral(app, conversation, Some(user), seats::address(seat, &frame));
    Ok(())
}

/// Only a user with an open call gets a password for the relay.
pub(super) fn servers(conversation: ConversationId, seq: u64) -> SessionTask {
    SessionTask::new(async move |TaskInput { reader, re, .. }| {
        let is_open = |call: StoredCall| call.progress.end.map_or(Ok(()), |_| Err(ErrorCode::CallEnded));
        check_own_call(&reader, &conversation, seq, is_open).await?;
        answer(&reader.services.call_media.servers(re, &reader.caller.app, &reader.caller.user))
    })
}

/// Only a refusal waits for a read barrier, so a call can find a new route while its shard has no leader.
async fn check_own_call<T>(
    reader: &SessionReader,
    conversation: &ConversationId,
    seq: u64,
    check: impl Fn(StoredCall) -> Result<T, ErrorCode>,
) -> Result<T, ErrorCode> {
    conversation.peer_of(&reader.caller.user).ok_or(ErrorCode::NotAMember)?;
    let read = || {
        let conversation = conversation.clone();
        reader.gather(move |reader| {
            let view = reader.view(reader.shard(&conversation))?;
            query::call(&view, &reader.caller.app, &conversation, seq)
                .map_err(internal)?
                .ok_or(ErrorCode::EventNotFound)
        })
    };
    match read().await.and_then(&check) {
        Err(ErrorCode::EventNotFound | ErrorCode::CallTaken) => {}
        known => return known,
    }
    reader.await_shards(std::slice::from_ref(conversation), ReadMode::Linearizable).await?;
    read().await.and_then(check)
}

pub(super) fn room(group: GroupId) -> SessionTask {
    let task = SessionTask::new(async move |TaskInput { reader, re, .. }| {
        support(&reader.services)?;
        answer(&reader.services.call_media.room(re, &reader.caller, &reader.device, group).await?)
    });
    SessionTask { is_visible_to_others: true, ..task }
}

/// Clients ask this after each login, so it needs no shard that `resume` does not need. A conversation that is still on
/// its way into the user's list brings its call as an event.
pub(super) fn list() -> PageRead {
    PageRead::new(async |reader: SessionReader, re| {
        let listed = reader.listed().await?;
        let private = listed.iter().filter(|conversation| matches!(conversation, ConversationId::Private(..)));
        let shards: BTreeSet<_> = private.map(|conversation| reader.shard(conversation)).collect();
        await_barriers(&reader.cluster, shards.clone()).await?;
        let read = move |reader: &SessionReader| {
            let Identity { app, user } = &*reader.caller;
            let open = read_all(&shards, |shard| {
                query::open_calls(&reader.view(*shard)?, app, user, limits::LIST_PAGE).map_err(internal)
            })?;
            let calls = read_all(open.iter().flatten().take(limits::LIST_PAGE), |open| message_of(reader, open))?;
            Ok(encode(&ServerFrame::Calls { re, calls: calls.into_iter().flatten().collect() }))
        };
        reader.gather(read).await
    })
}

/// `None` if the message is deleted, or the call has ended since it was found.
fn message_of(
    reader: &SessionReader,
    OpenCall { conversation, seq }: &OpenCall,
) -> Result<Option<WireEvent>, ErrorCode> {
    let span = reader.history.events(&reader.caller.app, conversation, *seq, 1, usize::MAX).map_err(internal)?;
    let Some(shown) = span.events.first().filter(|shown| shown.seq() == *seq) else { return Ok(None) };
    let event = reader.history.encoder().show(shown, &reader.viewer(conversation)?).map_err(internal)?;
    Ok(event.content.call().is_some_and(|call| call.state != CallPhase::Ended).then_some(event))
}
