//! The conversation actor: one per active conversation, of a group or private, on the node that leads its shard. It
//! admits requests, seals message bodies and proposes commands. Several commands can be in flight.
//!
//! [`crate::messaging::directory`] starts an actor for the first request. It stops the actor when that is idle or when another
//! node leads the shard. [`message`]: the messages to the actor. `core`: the decisions. `checks`: reads before a
//! proposal. `receipts`: who learns that a member has read messages. `live_rate`: the rate of a live room.

mod admission;
mod attach;
mod audience;
mod checks;
pub(crate) mod core;
mod live_rate;
pub(crate) mod message;
mod preparing;
mod quota;
mod receipts;
mod request_order;
mod target;
mod threads;

use std::sync::Arc;
use std::time::Duration;

use actix::{Actor, ActorContext, ActorFutureExt, AsyncContext, Context, Handler, WrapFuture};
use chat::app::{AppSettings, GroupMessages};
use chat::command::{Command, ConversationAction, ConversationCommand, Original, Outcome, PlainBody, SealTexts};
use chat::errors::ErrorCode;
use chat::event::SealedBody;
use chat::ids::{AppId, ClientMsgId, ConversationId, ShardId, UserId};
use chat::limits;
use chat::sealed::SealedText;
use chat::state::rules;
use cluster::{Cluster, Fence, ProposeError, Proposed};
use node_base::apps;
use node_base::clock::now_ms;
use storage::vault::Destroyed;
use storage::{BodyContext, BodySealer, Owner, TextKind};

use self::core::{
    BodyDigest, CommandProposal, ConversationCore, ConversationEffect, LocalView, RequestInput, RequestTicket,
};
use crate::messaging::files::FileService;
use crate::messaging::filters::MessageFilters;
use crate::messaging::history::{EventEncoder, HistoryReader};
use crate::messaging::rates::RateLimits;
use crate::messaging::usage::MessageCounter;
use crate::poll_eagerly::poll_eagerly;
pub(crate) use admission::first_refusing_user;
pub(crate) use attach::FileResolver;
pub(crate) use checks::first_unknown_user;
pub(crate) use message::{
    ActionAnswer, ActionDone, ActionFailure, ActorRequest, AnswerSender, RequestOrder, as_bot_session,
    new_backend_session,
};
use message::{Decided, Retire};
use preparing::{MessagePreparer, MessageRate, PreparedRequest, PreparingRequests};
pub(crate) use receipts::limit_viewers_here;

/// Interval of the idle check.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Identifies a conversation, and its actor.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct ConversationKey {
    pub(crate) app: AppId,
    pub(crate) conversation: ConversationId,
}

/// The registry that starts actors and sends them requests.
pub(crate) trait Registry: Send + Sync {
    /// Removes an idle actor. The next request starts a new one.
    fn release(&self, key: &ConversationKey, generation: u64);

    fn is_current(&self, key: &ConversationKey, generation: u64) -> bool;

    fn message_counter(&self, app: &AppId) -> Arc<MessageCounter>;
}

pub(crate) struct ConversationActor {
    key: ConversationKey,
    shard: ShardId,
    /// Distinguishes this actor from an earlier one of the same conversation.
    generation: u64,
    cluster: Cluster,
    sealer: BodySealer,
    history: HistoryReader,
    preparer: MessagePreparer,
    preparing: PreparingRequests<PreparedRequest>,
    registry: Arc<dyn Registry>,
    message_counter: Arc<MessageCounter>,
    core: ConversationCore<AnswerSender>,
    /// The owner of the key that seals new messages. The idle check updates it.
    owner: Owner,
    /// [`Self::propose_missing_unlists`] has run.
    has_checked_lists: bool,
    last_request_ms: u64,
    retiring: bool,
}

impl ConversationActor {
    pub(crate) fn new(
        key: ConversationKey,
        generation: u64,
        cluster: Cluster,
        sealer: BodySealer,
        (rates, files, filters, registry): (Arc<RateLimits>, FileService, MessageFilters, Arc<dyn Registry>),
    ) -> Self {
        let shard = cluster.conversation_shard(&key.app, &key.conversation);
        let core = ConversationCore::new(key.conversation.clone());
        let last_request_ms = now_ms();
        let history = HistoryReader::new(cluster.clone(), EventEncoder::new(sealer.clone()));
        let owner = message_owner(&cluster, &key);
        let retiring = false;
        let preparer = MessagePreparer {
            cluster: cluster.clone(),
            files,
            filters,
            history: history.clone(),
            rates,
            live_rate: live_rate::LiveRate::default(),
            key: key.clone(),
        };
        Self {
            message_counter: registry.message_counter(&key.app),
            key,
            shard,
            generation,
            cluster,
            sealer,
            history,
            preparer,
            preparing: PreparingRequests::default(),
            registry,
            core,
            owner,
            has_checked_lists: false,
            last_request_ms,
            retiring,
        }
    }

    fn run_effects(&mut self, effects: Vec<ConversationEffect<AnswerSender>>, context: &mut Context<Self>) {
        for effect in effects {
            match effect {
                ConversationEffect::Answer(reply, answer) => reply.send(answer),
                ConversationEffect::CheckUsers { ticket, users } => {
                    let check = checks::users_exist(self.cluster.clone(), self.key.app.clone(), users);
                    self.check(ticket, check, context);
                }
                ConversationEffect::CheckPeer { ticket, user, peer, is_contact_request: asks } => {
                    let check = checks::check_peer_accepts(self.cluster.clone(), self.key.clone(), user, peer, asks);
                    self.check(ticket, check, context);
                }
                ConversationEffect::ConfirmMember { ticket, user, message } => {
                    let check = checks::confirm_member(self.cluster.clone(), self.key.clone(), user, message);
                    self.check(ticket, check, context);
                }
                ConversationEffect::FindOriginal { ticket, user, seq, id } => {
                    let history = self.history.clone();
                    let cluster = self.cluster.clone();
                    let key = self.key.clone();
                    let window_ms = self.window_ms(id.is_some());
                    let original = checks::find_original(history, cluster, key, (user, id), seq);
                    let original = poll_eagerly(original)
                        .into_actor(self)
                        .map(move |found, _, _| found.map(|original| Original { window_ms, ..original }));
                    context.spawn(original.map(move |found, this: &mut Self, context| {
                        let effects = this.core.on_original(ticket, found);
                        this.run_effects(effects, context);
                    }));
                }
                ConversationEffect::Propose(proposal) => {
                    let ticket = proposal.ticket;
                    if let Err(error) = self.propose_command(proposal, context) {
                        let answers = self.core.on_outcome(ticket, Err(action_failure(error)));
                        self.run_effects(answers, context);
                    }
                }
            }
        }
        if self.retiring && self.core.in_flight() == 0 && self.preparing.is_empty() {
            context.stop();
        }
    }

    fn check<F>(&self, ticket: RequestTicket, check: F, context: &mut Context<Self>)
    where
        F: Future<Output = Result<(), ActionFailure>> + 'static,
    {
        let done = poll_eagerly(check).into_actor(self).map(move |verdict, this: &mut Self, context| {
            let effects = this.core.on_check(ticket, verdict);
            this.run_effects(effects, context);
        });
        context.spawn(done);
    }

    /// Prepares a request, and accepts prepared requests in the order of their session.
    fn prepare(&mut self, request: ActorRequest, context: &mut Context<Self>) {
        let session = request.order.session;
        let number = self.preparing.begin(session);
        let preparer = self.preparer.clone();
        let prepared = poll_eagerly(async move { preparer.prepare(request).await }).into_actor(self);
        context.spawn(prepared.map(move |request, this: &mut Self, context| {
            for request in this.preparing.complete(session, number, request) {
                match request {
                    PreparedRequest::Admit(request, rate) => this.accept(request, rate, context),
                    PreparedRequest::Answer(reply, answer) => reply.send(answer),
                }
            }
        }));
    }

    fn propose_command(&mut self, proposal: CommandProposal, context: &mut Context<Self>) -> Result<(), ProposeError> {
        let CommandProposal { ticket, actor, action, digest, original, fence, from_backend } = proposal;
        if !self.has_checked_lists {
            self.propose_missing_unlists(fence)?;
            self.has_checked_lists = true;
        }
        if rules::concern(&self.key.conversation, &actor, &action) {
            self.propose_rules(fence)?;
        }
        let command = self.command(&actor, action, digest, original).ok_or(ProposeError::Unavailable)?;
        let ConversationKey { app, conversation } = self.key.clone();
        let message = match &command {
            ConversationCommand::Send { body, .. } => Some((self.message_counter.clone(), body.bytes.len())),
            _ => None,
        };
        let live_rate = matches!(command, ConversationCommand::SetLive { .. }).then(|| self.preparer.live_rate.clone());
        let has_text = command.client_msg_id().is_some();
        let command = match from_backend && has_text {
            true => Command::FromBackend { app, conversation, actor, command },
            false => Command::Conversation { app, conversation, actor, command },
        };
        let address = context.address();
        let on_outcome = move |outcome: Result<Proposed, ProposeError>| {
            // Only the node that proposed a message counts it, so replicas and replays of the log do not.
            if let Some((counter, bytes)) = message
                && matches!(outcome, Ok(Proposed { outcome: Outcome::Applied { duplicate: false, .. }, .. }))
            {
                counter.add(bytes);
            }
            if let Some(changed) = live_rate {
                changed.expire();
            }
            address.do_send(Decided { ticket, outcome });
        };
        self.cluster.propose_then(self.shard, fence, command, Box::new(on_outcome))
    }

    /// Brings the shard's copy of the app's rules up to date.
    fn propose_rules(&self, fence: Fence) -> Result<(), ProposeError> {
        let app = &self.key.app;
        let current = apps::rules(&self.cluster, app).map_err(|_| ProposeError::Unavailable)?;
        let copy = self.cluster.view_here(self.shard).and_then(|view| rules::of_app(&view, app).ok());
        if copy == Some(current) {
            return Ok(());
        }
        let command = Command::SetRules { app: app.clone(), rules: current };
        self.cluster.propose_then(self.shard, fence, command, Box::new(|_| ()))
    }

    /// Records that the conversation has left lists under an earlier release, so that its next event brings it back.
    fn propose_missing_unlists(&self, fence: Fence) -> Result<(), ProposeError> {
        if !checks::holds_lists(&self.cluster, &self.key) {
            // This thread must not wait for other nodes. So the next event may come too early, and only a later one
            // brings the conversation back.
            actix::spawn(checks::submit_missing_unlists(self.cluster.clone(), self.key.clone()));
            return Ok(());
        }
        let commands =
            checks::missing_unlist_commands(&self.cluster, &self.key).map_err(|_| ProposeError::Unavailable)?;
        commands
            .into_iter()
            .try_for_each(|command| self.cluster.propose_then(self.shard, fence, command, Box::new(|_| ())))
    }

    /// `None` if data that the command needs is missing.
    fn command(
        &self,
        author: &UserId,
        action: ConversationAction,
        digest: BodyDigest,
        original: Option<Original>,
    ) -> Option<ConversationCommand> {
        action.seal(original, &AuthorSealer { actor: self, author, digest })
    }

    fn digest(&self, author: &UserId, action: &ConversationAction) -> Result<BodyDigest, Destroyed> {
        match action {
            ConversationAction::Send { client_msg_id, body, .. }
            | ConversationAction::Edit { client_msg_id, body, .. }
            | ConversationAction::EditWithMentions { client_msg_id, body, .. }
            | ConversationAction::Hold { client_msg_id, body, .. } => {
                let context = self.body_context(author, *client_msg_id);
                self.sealer.digest(&context, body.kind, &action.digested_context(), &body.bytes).map(Some)
            }
            _ => Ok(None),
        }
    }

    fn body_context<'a>(&'a self, author: &'a UserId, client_msg_id: ClientMsgId) -> BodyContext<'a> {
        BodyContext { app: &self.key.app, conversation: &self.key.conversation, author, client_msg_id }
    }

    /// The state of this replica. Data that cannot be read counts as missing, and is confirmed by a check later.
    fn local_view(&self, user: &UserId) -> LocalView {
        let Some(view) = self.cluster.view_here(self.shard) else { return LocalView { exists: false, member: false } };
        let ConversationKey { app, conversation } = &self.key;
        let member = checks::is_member(&view, app, conversation, user).unwrap_or(false);
        LocalView { exists: member, member }
    }

    /// An app whose settings cannot be read has the defaults.
    fn settings(&self) -> AppSettings {
        settings(&self.cluster, &self.key.app)
    }

    /// Time during which the app allows messages to be edited, or to be recalled.
    fn window_ms(&self, edit: bool) -> u64 {
        let AppSettings { edit_window_ms, recall_window_ms, .. } = self.settings();
        if edit { edit_window_ms } else { recall_window_ms }
    }

    fn check_idle(&mut self, context: &mut Context<Self>) {
        self.core.expire_orders();
        self.owner = message_owner(&self.cluster, &self.key);
        let idle = self.core.in_flight() == 0
            && self.preparing.is_empty()
            && now_ms().saturating_sub(self.last_request_ms) >= limits::GROUP_IDLE_MS;
        if idle {
            self.registry.release(&self.key, self.generation);
        }
        if !self.registry.is_current(&self.key, self.generation) {
            // `Retire` is queued behind all requests that arrived before the actor was removed. If the mailbox is full,
            // there is work, and the next check sends it again.
            let _ = context.address().try_send(Retire);
        }
    }
}

fn settings(cluster: &Cluster, app: &AppId) -> AppSettings {
    apps::record(cluster, app).ok().flatten().map(|app| app.settings).unwrap_or_default()
}

pub(crate) fn message_owner(cluster: &Cluster, ConversationKey { app, conversation }: &ConversationKey) -> Owner {
    let is_unattributed = || settings(cluster, app).group_messages == GroupMessages::Unattributed;
    if matches!(conversation, ConversationId::Group(_)) && is_unattributed() { Owner::Group } else { Owner::Author }
}

fn action_failure(error: ProposeError) -> ActionFailure {
    match error {
        ProposeError::NotLeader { leader } => ActionFailure::NotLeader { leader },
        ProposeError::Overloaded => ActionFailure::Overloaded { retry_after_ms: limits::FULL_RETRY_MS },
        ProposeError::NoSpace => ActionFailure::Rejected(ErrorCode::StorageFull),
        ProposeError::Unavailable => ActionFailure::Unavailable,
        ProposeError::Unknown => ActionFailure::Unknown,
        ProposeError::Storage => ActionFailure::Internal,
        ProposeError::NotSwitchedOn { .. } => ActionFailure::Rejected(ErrorCode::NotSwitchedOn),
    }
}

impl Actor for ConversationActor {
    type Context = Context<Self>;

    fn started(&mut self, context: &mut Self::Context) {
        context.set_mailbox_capacity(limits::GROUP_MAILBOX);
        context.run_interval(IDLE_CHECK_INTERVAL, Self::check_idle);
    }
}

impl Handler<ActorRequest> for ConversationActor {
    type Result = ();

    fn handle(&mut self, mut request: ActorRequest, context: &mut Self::Context) {
        let has_viewers = limit_viewers_here(&self.cluster, &self.key, &request.actor, &mut request.action);
        if !has_viewers || self.preparer.is_needed(&request.actor, &request.action) {
            self.prepare(request, context);
        } else if self.preparing.has(request.order.session) {
            self.preparing.enqueue(request.order.session, PreparedRequest::Admit(request, MessageRate::NotCounted));
        } else {
            self.accept(request, MessageRate::NotCounted, context);
        }
    }
}

impl ConversationActor {
    fn accept(&mut self, request: ActorRequest, rate: MessageRate, context: &mut Context<Self>) {
        self.last_request_ms = now_ms();
        let ActorRequest { actor, mut action, order, reply } = request;
        // Messages that the session sends after a rejected one lack their predecessor, and are rejected as well.
        if let (
            ConversationAction::Send { .. }
            | ConversationAction::Edit { .. }
            | ConversationAction::EditWithMentions { .. }
            | ConversationAction::Hold { .. }
            | ConversationAction::Poll { .. }
            | ConversationAction::React { .. },
            Some(retry_after_ms),
        ) = (&action, self.cluster.refuses(self.shard))
        {
            return reply.send(Err(ActionFailure::Overloaded { retry_after_ms }));
        }
        let live_rate = &self.preparer.live_rate;
        if rate == MessageRate::NotCounted
            && let Err(refused) = live_rate.check(&self.cluster, &self.key, &actor, &action, order)
        {
            return reply.send(Err(refused));
        }
        let is_message = matches!(action, ConversationAction::Send { .. } | ConversationAction::Hold { .. });
        if is_message
            && rate == MessageRate::NotCounted
            && let Err(too_often) = self.preparer.check_message_rate(&actor)
        {
            return reply.send(Err(too_often));
        }
        if matches!(action, ConversationAction::SetPicture { .. })
            && let Err(early) = self.preparer.rates.picture(&self.key.app, &actor)
        {
            return reply.send(Err(ActionFailure::TooOften { retry_after_ms: early.retry_after_ms }));
        }
        let Some(fence) = self.cluster.fence(self.shard) else { return reply.send(Err(ActionFailure::Unavailable)) };
        let view = self.cluster.view_here(self.shard);
        if let Some(view) = &view {
            checks::keep_stored_name(view, &self.key, &mut action);
        }
        let quota = view.map(|view| quota::check_group_quota(&self.cluster, &view, &self.key, &action));
        if let Some(Err(exceeded)) = quota {
            return reply.send(Err(exceeded));
        }
        let Ok(digest) = self.digest(&actor, &action) else {
            return reply.send(Err(ActionFailure::Rejected(ErrorCode::UserNotFound)));
        };
        let mut local = self.local_view(&actor);
        if !local.member && action.admits_to_live_room() {
            local.member = live_rate.bucket(&self.cluster, &self.key).is_some();
        }
        let effects = self.core.admit(RequestInput { actor, action, digest, local, order, fence }, reply);
        self.run_effects(effects, context);
    }
}

impl Handler<Decided> for ConversationActor {
    type Result = ();

    fn handle(&mut self, Decided { ticket, outcome }: Decided, context: &mut Self::Context) {
        let outcome = outcome.map(|proposed| proposed.outcome).map_err(action_failure);
        let effects = self.core.on_outcome(ticket, outcome);
        self.run_effects(effects, context);
    }
}

impl Handler<Retire> for ConversationActor {
    type Result = ();

    fn handle(&mut self, _: Retire, context: &mut Self::Context) {
        self.retiring = true;
        self.run_effects(Vec::new(), context);
    }
}

/// Seals the texts of one author in the conversation.
struct AuthorSealer<'a> {
    actor: &'a ConversationActor,
    author: &'a UserId,
    digest: BodyDigest,
}

impl AuthorSealer<'_> {
    fn text(&self, kind: TextKind<'_>, text: &str) -> Option<SealedText> {
        let ConversationActor { sealer, key, .. } = self.actor;
        sealer.texts().seal(&key.app, self.author, kind, text).ok()
    }
}

impl SealTexts for AuthorSealer<'_> {
    fn seal_body(&self, client_msg_id: ClientMsgId, body: &PlainBody) -> Option<([u8; 16], SealedBody)> {
        let digest = self.digest.expect("a request with a body has a digest");
        let context = self.actor.body_context(self.author, client_msg_id);
        let sealed = self.actor.sealer.seal(&context, self.actor.owner, body.kind, &body.bytes);
        // The key may have been destroyed since the request came. A repetition gets that answer.
        Some((digest, sealed.ok()?))
    }

    fn seal_request(&self, text: &str) -> Option<SealedText> {
        self.text(TextKind::Asked(&self.actor.key.conversation), text)
    }

    fn seal_picture(&self, url: &str) -> Option<SealedText> {
        self.text(TextKind::Picture(Some(&self.actor.key.conversation)), url)
    }

    fn seal_nickname(&self, text: &str) -> Option<SealedText> {
        self.text(TextKind::Nickname(&self.actor.key.conversation), text)
    }
}
