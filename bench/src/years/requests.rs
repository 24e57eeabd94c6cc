//! Requests of users, with their times and the checks of their answers.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use campanile_client::{Range, Sent};
use chat::ids::{NodeId, UserId};
use chat::privacy::Right;
use chat::wire::{Body, EventContent, MessageQuery, Target};
use futures_util::{StreamExt, TryStreamExt, stream};
use node_control::client::AdminClient;
use uuid::Uuid;

use super::data::YearsData;
use super::population::{OLDEST_WORD, READER_EVERY, text_of};
use super::running::{FIRST, YearsNode};
use super::table::WrongHistory;
use crate::people::copies::lines;
use crate::target::ClusterAccess;

/// The sender of today's messages, who has no part in the history.
const WRITER: &str = "writer";
const WRITES_MAX: u64 = 5_000;
const WRITES_AT_ONCE: usize = 32;

/// Sends messages through the node, and returns the last ack.
pub(super) async fn write(data: &YearsData, node: &YearsNode) -> Result<Sent> {
    let client = node.connect(FIRST, &UserId::new(WRITER)?).await?;
    let recipients = data.population.users.iter().take(2 * WRITES_AT_ONCE).cycle();
    let sends = (1..=data.filled.messages.div_ceil(100).min(WRITES_MAX))
        .zip(recipients)
        .map(|(number, to)| client.send_text(Target::User(to.clone()), text_of(number, false)));
    let mut acks: Vec<Sent> = stream::iter(sends).buffer_unordered(WRITES_AT_ONCE).try_collect().await?;
    acks.pop().context("nothing was sent")
}

pub(super) async fn check_written(node: &YearsNode, sent: Sent) -> Result<()> {
    let client = node.connect(FIRST, &UserId::new(WRITER)?).await?;
    let page = client.history(sent.conversation, Range::After(0)).await?;
    ensure!(page.head >= sent.seq, WrongHistory("an acknowledged message is lost".to_owned()));
    Ok(())
}

/// Reads the first page of each of the reader's groups from the node `from`. Returns the times in ascending order.
pub(super) async fn oldest_pages(data: &YearsData, node: &YearsNode, from: NodeId) -> Result<Vec<Duration>> {
    let population = &data.population;
    let client = node.connect(from, &population.reader).await?;
    let mut times = Vec::new();
    for (index, group) in population.conversations[..population.reader_groups].iter().enumerate() {
        let begun = Instant::now();
        let page = client.history(group.id.clone(), Range::After(0)).await?;
        times.push(begun.elapsed());
        let mut expected = (0..data.filled.messages).filter(|number| population.conversation_of(*number) == index);
        for event in &page.events {
            let EventContent::Message { from, body, .. } = &event.content else { continue };
            let is_right = expected.next().is_some_and(|number| {
                let planned = population.message(number, 0);
                from == planned.author && *body == Some(Body::Text { text: text_of(number, planned.is_edited) })
            });
            ensure!(is_right, WrongHistory(format!("this message was not written: {event:?}")));
        }
        let is_complete = if page.more { page.events.len() > 1 } else { expected.next().is_none() };
        ensure!(is_complete, WrongHistory(format!("the first page of {} lacks messages", group.id)));
    }
    times.sort_unstable();
    Ok(times)
}

/// Searches all of the reader's messages for the oldest one.
pub(super) async fn search(data: &YearsData, node: &YearsNode) -> Result<Duration> {
    let client = node.connect(FIRST, &data.population.reader).await?;
    let begun = Instant::now();
    let hits = client.search(&MessageQuery::of_text(OLDEST_WORD), None, None).await?.hits.len();
    ensure!(hits == 1, WrongHistory(format!("the search has {hits} hits instead of one")));
    Ok(begun.elapsed())
}

/// Downloads the reader's data. Returns the time, and the number of the reader's own messages.
pub(super) async fn data_copy(data: &YearsData, node: &YearsNode) -> Result<(Duration, u64)> {
    let reader = &data.population.reader;
    let client = node.connect(FIRST, reader).await?;
    let credentials = ClusterAccess::new(node.target(FIRST)?)?.credentials(reader)?;
    // The link needs no token.
    let url = format!("https://{}", node.cluster.config(FIRST)?.client.listen);
    let browser = AdminClient::new(&url, node.cluster.ca_pem(), "")?;
    let begun = Instant::now();
    let asked = client.ask_right(Uuid::now_v7(), Right::Access, credentials).await?;
    let mut archive: Vec<u8> = Vec::new();
    browser.fetch(&asked.archive.context("the response has no archive")?, &mut archive).await?;
    let took = begun.elapsed();
    let numbers = (0..data.filled.messages).step_by(READER_EVERY as usize);
    let written = numbers.filter(|number| data.population.message(*number, 0).author == reader).count();
    let copied = lines(&archive)?;
    ensure!(copied >= written, WrongHistory(format!("the copy has {copied} of {written} messages")));
    Ok((took, written as u64))
}
