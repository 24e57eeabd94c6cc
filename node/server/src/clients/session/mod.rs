//! The session actor: one per connection, on the same thread as its WebSocket pump. It is an actor of its own, because
//! the pump stops while its client does not read.
//!
//! - `core`: the decisions, pure. `cursors`: the position in each conversation.
//! - `requests`: finds the handler of a request. `work`: the pages and tasks that topics make of requests.
//! - `context`: the state that the actor, its tasks and the delivery of its thread share. `roster`: the sessions of a
//!   thread, and their timer. `held_reads` sends requests to conversation actors, and `answers` receives their answers.
//! - `ephemeral`: messages that no log stores. `seats`: those for one side of a call.
//! - `login`, `resume`, `reads`: work that takes time. `watching`: the live rooms of a session.
//! - `for_backend`: the same reads and ephemeral messages for the server API.
//! - Most other modules are topics, such as `groups`, `polls` and `account`. Each checks and runs its own requests.

mod account;
mod answers;
mod calls;
mod context;
mod core;
mod cursors;
mod ephemeral;
mod factors;
mod files;
mod find_groups;
pub(crate) mod for_backend;
mod groups;
mod held_reads;
mod later;
mod limited;
mod login;
mod logins;
mod member;
#[cfg(test)]
mod order_tests;
mod passwords;
mod people;
mod pictures;
mod polls;
mod preview;
mod privacy;
mod proofs;
mod push;
pub(crate) mod question;
mod reads;
mod recent;
mod requests;
mod resume;
mod roster;
mod rows;
mod search;
mod seats;
mod shelves;
mod standings;
mod strangers;
mod threads;
pub(crate) mod unread;
mod user_data;
mod user_reads;
mod watching;
mod work;

use std::rc::Rc;
use std::sync::Arc;

use actix::{Actor, ActorContext, AsyncContext, Context, Handler};
use chat::limits;
use node_base::net::connection::{ClientConnection, Inbound};

use crate::clients::services::Services;
use crate::messaging::delivery::{DeliveryHandle, LocalDelivery};
use crate::messaging::directory::ConnectionSlot;
use crate::messaging::history::HistoryReader;
use answers::Answers;
use context::SessionContext;
use held_reads::HeldReads;
use roster::SessionRoster;

/// State that the sessions of one worker thread share.
#[derive(Clone)]
pub struct WorkerContext {
    fan_out: LocalDelivery,
    roster: SessionRoster,
    answers: Answers,
    held_reads: HeldReads,
}

impl WorkerContext {
    /// Sets up the calling thread, which must belong to an arbiter. Called once per thread.
    pub fn open(fan_out: &DeliveryHandle, history: HistoryReader) -> Self {
        cluster::serving::begin_serving();
        let roster = SessionRoster::start();
        let answers = Answers::start(roster.clone());
        Self { fan_out: fan_out.open_worker(history), roster, answers, held_reads: HeldReads::new() }
    }
}

/// The actor: its mailbox and its end. Its state is in [`SessionContext`].
pub(crate) struct SessionActor(Rc<SessionContext>);

impl SessionActor {
    pub(crate) fn new(
        services: Arc<Services>,
        worker: &WorkerContext,
        connection: ClientConnection,
        slot: ConnectionSlot,
    ) -> Self {
        let number = slot.number;
        let context = Rc::new(SessionContext::new(services, worker, connection, slot));
        worker.roster.add(number, &context);
        Self(context)
    }
}

impl Actor for SessionActor {
    type Context = Context<Self>;

    fn started(&mut self, context: &mut Self::Context) {
        context.set_mailbox_capacity(limits::SESSION_MAILBOX);
        self.0.set_actor(context.address().downgrade());
        // The session outlives its pump until the last requests are carried out. Without this, it would stop then.
        context.spawn(actix::fut::wrap_future(std::future::pending()));
    }

    fn stopped(&mut self, _: &mut Self::Context) {
        self.0.close();
    }
}

impl Handler<Inbound> for SessionActor {
    type Result = ();

    fn handle(&mut self, inbound: Inbound, context: &mut Self::Context) {
        self.0.on_handled(&inbound);
        match inbound {
            Inbound::Text(text) => match self.0.check_rate() {
                Ok(()) => self.0.step(|core, now| core.on_text(now, &text)),
                Err(early) => self.0.step(|core, now| core.rate_limited(now, &text, early.retry_after_ms)),
            },
            Inbound::Unsupported => self.0.step(|core, now| core.unsupported(now)),
            Inbound::Malformed(why) => self.0.step(|core, now| core.malformed(now, &why)),
            Inbound::Wake => self.0.step(|_, _| {}),
        }
        if self.0.is_stopping() {
            context.stop();
        }
    }
}
