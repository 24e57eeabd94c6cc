//! A support desk: customers write to one account, and its agents answer and archive. A customer must cost as much after
//! years as on the first day, and an unanswered customer must stay in the list.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use campanile_client::{Client, ClientEvent, Events};
use chat::arrangement::Shelf;
use chat::ids::{ConversationId, UserId};
use chat::wire::{EventContent, Target};
use futures_util::future::try_join_all;
use futures_util::{StreamExt, TryStreamExt, stream};
use serde::Serialize;

use crate::backends::{backends, import, names};
use crate::progress::Progress;
use crate::spawn::Spawned;
use crate::target::ClusterAccess;
use crate::unfinished;

const CUSTOMERS_AT_ONCE: usize = 4;
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Clone, Copy)]
pub struct DeskOptions {
    pub customers: usize,
    pub agents: usize,
    /// The run is measured in this many equal parts.
    pub parts: usize,
}

/// One part of a run.
#[derive(Debug, Clone, Serialize)]
pub struct DeskPart {
    /// The customers so far.
    pub customers: usize,
    pub customers_per_s: f64,
    /// Of all nodes, with the customer's login, the answer, the archiving and every agent's request for the row.
    pub cpu_ms_per_customer: f64,
    /// The JSON of the customer's message and of its row, as one agent receives them.
    pub bytes_per_agent: u64,
    pub is_unanswered_listed: bool,
}

impl fmt::Display for DeskPart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { customers, customers_per_s, cpu_ms_per_customer, bytes_per_agent, .. } = self;
        let listed = if self.is_unanswered_listed { "listed" } else { "MISSING" };
        write!(
            f,
            "{customers:>7} customers: {customers_per_s:.0} a second, {cpu_ms_per_customer:.1} ms of CPU each, \
             {bytes_per_agent} bytes for each agent; the unanswered one is {listed}"
        )
    }
}

struct Desk<'a> {
    target: &'a ClusterAccess,
    account: UserId,
    unanswered: UserId,
    agents: Vec<Client>,
    received_bytes: AtomicU64,
}

pub async fn run(cluster: &Spawned, options: DeskOptions, progress: Progress) -> Result<Vec<DeskPart>> {
    let target = ClusterAccess::new(cluster.target()?)?;
    let customers = names("customer", options.customers)?;
    import(&backends(cluster, &target).await?, &customers, None).await?;
    let account = UserId::new("desk")?;
    let mut agents = Vec::new();
    for agent in 0..options.agents {
        agents.push(Client::connect(target.client(&account, &format!("agent-{agent}"), agent)?).await?);
    }
    let (agents, events): (_, Vec<_>) = agents.into_iter().unzip();
    let desk =
        Desk { target: &target, account, unanswered: UserId::new("unanswered")?, agents, received_bytes: 0.into() };
    let mut parts = Vec::new();
    let working = try_join_all(events.into_iter().enumerate().map(|(agent, events)| desk.work(agent, events)));
    let ended = tokio::select! {
        ended = working => ended.map(drop),
        ended = Box::pin(desk.measure(cluster, &customers, options, (&mut parts, progress))) => ended,
    };
    unfinished::keep(parts, ended)
}

impl Desk<'_> {
    async fn measure(
        &self,
        cluster: &Spawned,
        customers: &[UserId],
        options: DeskOptions,
        (parts, progress): (&mut Vec<DeskPart>, Progress),
    ) -> Result<()> {
        self.ask(&self.unanswered, 0).await?;
        let mut served = 0;
        for part in customers.chunks(customers.len().div_ceil(options.parts)) {
            let started = Instant::now();
            let before_us = cluster.usage()?.cpu_us;
            let visits = stream::iter(part.iter().enumerate()).map(|(number, customer)| self.visit(customer, number));
            visits.buffer_unordered(CUSTOMERS_AT_ONCE).try_collect::<()>().await?;
            served += part.len();
            let count = part.len() as f64;
            let measured = DeskPart {
                customers: served,
                customers_per_s: count / started.elapsed().as_secs_f64(),
                cpu_ms_per_customer: cluster.usage()?.cpu_us.saturating_sub(before_us) as f64 / 1_000.0 / count,
                bytes_per_agent: self.received_bytes.swap(0, Ordering::Relaxed) / (part.len() * options.agents) as u64,
                is_unanswered_listed: self.is_listed(self.conversation_with(&self.unanswered)).await?,
            };
            progress.print_line(&measured.to_string());
            parts.push(measured);
        }
        self.agents[0].block(customers[0].clone()).await.context("the desk's account cannot block a customer")
    }

    fn conversation_with(&self, customer: &UserId) -> ConversationId {
        ConversationId::private(self.account.clone(), customer.clone())
    }

    async fn is_listed(&self, conversation: ConversationId) -> Result<bool> {
        let mut cursor = None;
        loop {
            let page = self.agents[0].recent_conversations_in(Some(Shelf::Main), None, cursor).await?;
            let is_found = page.items.iter().any(|row| row.conversation == conversation && row.unread == 1);
            if is_found || page.cursor.is_none() {
                return Ok(is_found);
            }
            cursor = page.cursor;
        }
    }

    async fn ask(&self, customer: &UserId, node: usize) -> Result<(Client, Events)> {
        let (client, events) = Client::connect(self.target.client(customer, "phone", node)?).await?;
        client.send_text(Target::User(self.account.clone()), "My order has not arrived. Where is it?").await?;
        Ok((client, events))
    }

    async fn visit(&self, customer: &UserId, node: usize) -> Result<()> {
        let (_client, mut events) = self.ask(customer, node).await?;
        let answered = async {
            while events.next().await.is_some_and(|it| !matches!(it, ClientEvent::Event(event) if event.seq == 2)) {}
        };
        tokio::time::timeout(ANSWER_TIMEOUT, answered).await.with_context(|| format!("{customer} gets no answer"))
    }

    /// Every agent shows the row of each new customer, and one of them answers.
    async fn work(&self, agent: usize, mut events: Events) -> Result<()> {
        let client = &self.agents[agent];
        while let Some(event) = events.next().await {
            let ClientEvent::Event(event) = event else { continue };
            let EventContent::Message { from: customer, .. } = &event.content else { continue };
            if *customer == self.account || *customer == self.unanswered {
                continue;
            }
            let conversation = &event.conversation;
            let rows = client.recent_conversations_of(vec![conversation.clone()]).await?.items;
            self.received_bytes.fetch_add(serde_json::to_vec(&(&event, rows))?.len() as u64, Ordering::Relaxed);
            if customer.as_str().bytes().map(usize::from).sum::<usize>() % self.agents.len() == agent {
                let answer = client.send_text(Target::User(customer.clone()), "It arrives tomorrow.").await?;
                client.read(conversation.clone(), answer.seq).await?;
                client.set_shelf(conversation.clone(), Shelf::Archive, Some(answer.seq)).await?;
            }
        }
        bail!("the connection of agent {agent} was closed")
    }
}
