//! The search in a million messages of one user, while others write and after a kill.
//! There is one node: a search reads one replica, and further ones only slow the filling.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use campanile_client::Client;
use chat::limits;
use chat::wire::MessageQuery;
use futures_util::future::try_join_all;
use serde_json::json;
use tests::attachments::{ask, ask_all};
use tests::figures::{figure, search_cache_bytes};
use tests::raw::Raw;
use tests::{DEADLINE, TestStage, breath, sentences, sized, until};
use uuid::Uuid;

/// Messages that follow each other in one conversation.
const BURST: usize = 10;
/// Each message with a multiple of this as its number has an order number.
const ORDER_EVERY: usize = 20;

/// Whether a page has the right number of hits.
type HitsCheck = fn(usize) -> bool;

/// The conversations of the user `reader`. Each has one writer.
struct Office {
    writers: usize,
    groups: Vec<Uuid>,
    sentences: Vec<String>,
}

fn order_number(message: usize) -> String {
    (700_000_000 + message * 7).to_string()
}

impl Office {
    async fn open(stage: &TestStage) -> Result<Self> {
        let groups = (0..sized(12, 1_000)).map(|_| Uuid::new_v4()).collect();
        let office = Self { writers: sized(3, 40), groups, sentences: sentences::of_a_channel(sized(1, 100))? };
        let (reader, _events) = stage.connect("reader", &[1]).await?;
        for writer in 0..office.writers {
            let own = office.groups.iter().skip(writer).step_by(office.writers);
            let create =
                |group| json!({ "type": "create_group", "group": group, "name": "Team", "members": ["reader"] });
            let answers = ask_all(&mut office.log_in(stage, writer).await?, own.map(create).collect()).await?;
            ensure!(answers.iter().all(|answer| answer["type"] == "ack"), "{answers:?}");
        }
        until("the reader has all conversations", async || Ok(listed(&reader).await? == office.groups.len())).await?;
        Ok(office)
    }

    async fn log_in(&self, stage: &TestStage, writer: usize) -> Result<Raw> {
        stage.logged_in(&format!("writer{writer}"), "desk", 1).await
    }

    fn group_of(&self, message: usize) -> usize {
        message / BURST % self.groups.len()
    }

    /// The frame of a message. Its id is its number.
    fn frame(&self, message: usize) -> String {
        let mut text = self.sentences[message % self.sentences.len()].clone();
        if message.is_multiple_of(ORDER_EVERY) {
            text = format!("{text} order {}", order_number(message));
        }
        let to = format!(r#""to":{{"group":"{}"}}"#, self.groups[self.group_of(message)]);
        let body = format!(r#""body":{{"kind":"text","text":{}}}"#, json!(text));
        format!(r#"{{"id":{message},"type":"send",{to},"client_msg_id":"{}",{body}}}"#, Uuid::now_v7())
    }

    /// Sends the messages with these numbers, with as many in flight as the nodes accept.
    async fn fill(&self, stage: &TestStage, messages: std::ops::Range<usize>) -> Result<()> {
        let write = async |writer: usize| {
            let mut raw = self.log_in(stage, writer).await?;
            let mut own = messages.clone().filter(|message| self.group_of(*message) % self.writers == writer);
            let mut in_flight: BTreeMap<u64, String> = BTreeMap::new();
            let mut again = VecDeque::new();
            loop {
                while in_flight.len() < limits::SESSION_IN_FLIGHT - 1
                    && let Some((id, frame)) =
                        again.pop_front().or_else(|| own.next().map(|message| (message as u64, self.frame(message))))
                {
                    raw.text(String::clone(&frame)).await?;
                    in_flight.insert(id, frame);
                }
                if in_flight.is_empty() {
                    return anyhow::Ok(());
                }
                let answer = raw.frame().await?;
                let Some(sent) = answer["re"].as_u64().and_then(|id| in_flight.remove_entry(&id)) else { continue };
                if answer["type"] != "ack" {
                    ensure!(answer["retryable"] == true, "{answer}");
                    again.push_back(sent);
                    breath().await;
                }
            }
        };
        try_join_all((0..self.writers).map(async |writer| write(writer).await)).await.map(drop)
    }

    /// About 200 messages a second at full size. Every eighth is to the reader.
    async fn keep_writing(&self, stage: &TestStage) -> Result<()> {
        let mut raw = self.log_in(stage, 0).await?;
        for group in self.groups.iter().step_by(self.writers).cycle() {
            let others = (0..sized(1, 7)).map(|_| json!({ "user": "writer1" }));
            let send = |to| {
                let body = json!({ "kind": "text", "text": "one more line" });
                json!({ "type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": body })
            };
            ask_all(&mut raw, others.chain([json!({ "group": group })]).map(send).collect()).await?;
            breath().await;
        }
        Ok(())
    }

    /// The most frequent words, and the same with a typing error that no message has.
    fn words(&self, count: usize) -> (Vec<String>, Vec<String>) {
        let mut uses: BTreeMap<String, usize> = BTreeMap::new();
        for word in self.sentences.iter().flat_map(|sentence| sentence.split(|c: char| !c.is_alphanumeric())) {
            *uses.entry(word.to_lowercase()).or_default() += 1;
        }
        let mut common: Vec<String> = uses.keys().filter(|word| word.len() > 2).cloned().collect();
        common.sort_by_key(|word| std::cmp::Reverse(uses[word]));
        let letters = self.sentences.concat().to_lowercase().replace(['-', '\'', '`', '.', '_'], "");
        let is_absent = |wrong: &String| !letters.contains(wrong.as_str());
        let absent = common.iter().map(|word| format!("{word}q")).filter(is_absent).take(count).collect();
        common.truncate(count);
        (common, absent)
    }

    /// Searches on a node that has no signatures yet.
    async fn measure(&self, stage: &TestStage, messages: usize) -> Result<()> {
        let report = |what: &str, value: String| figure(format!("search in {messages} messages: {what}"), value);
        let (reader, _events) = stage.connect("reader", &[1]).await?;
        let count = sized(3, 40);
        let (common, absent) = self.words(count);
        let first = time(&reader, &common[0], |hits| hits > 0).await?;
        let all = time(&reader, &absent[0], |hits| hits == 0).await?;
        report("without signatures, the first page and then all messages", format!("{first:.1?}, {all:.1?}"))?;
        report("memory for each message", format!("{} bytes", search_cache_bytes(stage).await? / messages))?;

        let rare = (0..count).map(|n| order_number(messages / ORDER_EVERY * n / count * ORDER_EVERY)).collect();
        let pairs = common.iter().zip(common.iter().rev()).map(|(one, other)| format!("{one} {other}")).collect();
        let kinds: [(&str, Vec<String>, HitsCheck); 4] = [
            ("a common word", common, |hits| hits > 0),
            ("two common words", pairs, |_| true),
            ("an order number", rare, |hits| hits == 1),
            ("a word that no message has", absent, |hits| hits == 0),
        ];
        for (kind, texts, is_right) in kinds {
            let mut times = Vec::new();
            for text in texts {
                times.push(time(&reader, &text, is_right).await?);
            }
            report(&format!("the first page for {kind}"), percentiles(times))?;
        }

        let mut writer = self.log_in(stage, 2).await?;
        let mut times = Vec::new();
        for number in 0..count {
            let text = format!("new{messages}x{number}x");
            let body = json!({ "kind": "text", "text": text });
            let to = json!({ "group": self.groups[2] });
            let send = json!({ "type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": body });
            let answer = ask(&mut writer, 2, send).await?;
            ensure!(answer["type"] == "ack", "{answer}");
            times.push(time(&reader, &text, |hits| hits == 1).await?);
        }
        report("from the ack until the message is found", percentiles(times))
    }
}

async fn listed(reader: &Client) -> Result<usize> {
    let mut count = 0;
    let mut after = None;
    loop {
        let mut page = reader.conversations(after).await?;
        count += page.items.len();
        after = page.items.pop().map(|last| last.conversation);
        if !page.more {
            return Ok(count);
        }
    }
}

/// The time until the first page is complete.
async fn time(reader: &Client, text: &str, is_right: HitsCheck) -> Result<Duration> {
    let begun = Instant::now();
    let hits = reader.search(&MessageQuery::of_text(text), None, None).await?.hits.len();
    let taken = begun.elapsed();
    ensure!(is_right(hits), "{text:?} has {hits} hits");
    // Stays below the user's rate of searches.
    breath().await;
    breath().await;
    Ok(taken)
}

fn percentiles(mut times: Vec<Duration>) -> String {
    times.sort_unstable();
    format!("p50 {:.1?}, p95 {:.1?}", times[times.len() / 2], times[(times.len() * 95).div_ceil(100) - 1])
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn searches_in_very_many_messages_find_their_hits_while_others_write() -> Result<()> {
    let mut stage = TestStage::start(1, sized(2, 16).min(16) as u16).await?;
    let office = Office::open(&stage).await?;
    let messages = sized(1_000, 1_000_000);
    let begun = Instant::now();
    office.fill(&stage, 0..messages).await?;
    figure(format!("search: time to send {messages} messages"), format!("{:.1?}", begun.elapsed()))?;
    tokio::select! {
        measured = office.measure(&stage, messages) => measured?,
        ended = office.keep_writing(&stage) => ended?,
    }

    let (_, absent) = office.words(1);
    stage.cluster.kill(1)?;
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;
    let (reader, _events) = stage.connect("reader", &[1]).await?;
    let first = time(&reader, &absent[0], |hits| hits == 0).await?;
    figure(format!("search in {messages} messages: all messages, first after a kill"), format!("{first:.1?}"))?;
    time(&reader, &order_number(0), |hits| hits == 1).await.map(drop)
}
