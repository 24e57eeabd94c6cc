//! Polls on three real nodes: each vote counts once although a node dies, a secret poll names no voter, and a client of
//! the last release stays in the group.

use std::io::Read;

use anyhow::{Context, Result, bail, ensure};
use campanile_client::{Client, ClientEvent, Events, Range};
use chat::app::AppChange;
use chat::filter::FilterAction;
use chat::ids::{ConversationId, GroupId, KeyId, NodeId, ShardId};
use chat::poll::Poll;
use chat::privacy::Right;
use chat::wire::{Body, EventContent, ShownPoll, Target};
use futures_util::future::try_join_all;
use node_control::filters::FilterConfig;
use serde_json::{Value, json};
use tests::attachments::ask;
use tests::cli::done;
use tests::http::HttpBackend;
use tests::raw::Raw;
use tests::search::search_all;
use tests::{DEADLINE, TestStage, app, until, user};
use tokio::time::timeout;
use uuid::Uuid;

const SHARDS: u16 = 2;
const VOTERS: [&str; 4] = ["bob", "carol", "dave", "erin"];

/// A group of alice, with the voters and with olga, whose client knows no polls.
struct LunchGroup {
    stage: TestStage,
    group: GroupId,
    /// The node that leads the group's shard at first.
    leader: NodeId,
    alice: Client,
    alice_events: Events,
    voters: Vec<Client>,
    _voter_events: Vec<Events>,
    olga: Raw,
    backend: HttpBackend,
}

impl LunchGroup {
    async fn start() -> Result<Self> {
        let stage = TestStage::configured(3, SHARDS, "\n[retention]\nsweep_every = \"300ms\"\n").await?;
        let admin = stage.cluster.admin(1)?;
        admin.set_app(&app(), vec![AppChange::CoolingOffMs(0)]).await?;
        let words = FilterConfig::Words { words: vec!["spam".to_owned()], action: FilterAction::Mask };
        admin.set_filter(&app(), &KeyId::new("words")?, &words).await?;
        // Other nodes follow within a second, or as soon as they list the filters.
        for node in stage.cluster.nodes() {
            ensure!(stage.cluster.admin(node)?.list_filters(&app()).await?.len() == 1);
        }
        let group = GroupId(Uuid::now_v7());
        let shard = ShardId::of_conversation(&app(), &group.into(), SHARDS);
        let shards = admin.status().await?.cluster.shards;
        let leader = shards.iter().find(|seen| seen.shard == shard).and_then(|seen| seen.leader).context("a leader")?;
        let other = leader % 3 + 1;
        let (alice, alice_events) = stage.connect("alice", &[1]).await?;
        let nodes = [leader, other];
        let connected = try_join_all(VOTERS.map(|name| stage.connect(name, &nodes))).await?;
        let (voters, voter_events) = connected.into_iter().unzip();
        let mut olga = stage.logged_in("olga", "phone", other).await?;
        alice.create_group(group, "Lunch", VOTERS.into_iter().chain(["olga"]).map(user).collect()).await?;
        until("olga has the group", async || {
            Ok(ask(&mut olga, 2, json!({ "type": "conversations" })).await?["items"][0]["head"] == 1)
        })
        .await?;
        let have = json!([{ "conversation": ConversationId::from(group), "seq": 1 }]);
        ask(&mut olga, 3, json!({ "type": "resume", "have": have })).await?;
        let backend = HttpBackend::of(&stage, other).await?;
        Ok(Self { stage, group, leader, alice, alice_events, voters, _voter_events: voter_events, olga, backend })
    }

    fn conversation(&self) -> ConversationId {
        self.group.into()
    }

    fn path(&self, seq: u64) -> String {
        format!("/v1/conversations/{}/messages/{seq}/poll", self.conversation())
    }

    /// The poll at `seq` in the history of this client.
    async fn in_history(&self, reader: &Client, seq: u64) -> Result<Option<ShownPoll>> {
        let page = reader.history(self.conversation(), Range::After(seq - 1)).await?;
        match page.events.into_iter().next().map(|event| event.content) {
            Some(EventContent::Message { poll, .. }) => Ok(poll.map(|poll| *poll)),
            other => bail!("not a message: {other:?}"),
        }
    }

    /// The next event that is pushed to olga.
    async fn next_for_olga(&mut self) -> Result<Value> {
        loop {
            let frame = self.olga.frame().await?;
            ensure!(frame["mine"].is_null(), "she got the choices of another member: {frame}");
            if frame["type"] == "event" {
                return Ok(frame);
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_vote_counts_once_through_a_failover_and_secret_votes_stay_secret() -> Result<()> {
    let mut lunch = LunchGroup::start().await?;
    let feed = lunch.backend.get("/v1/events").await?;
    let open = make_poll(&mut lunch).await?;
    vote_while_the_leader_dies(&mut lunch, open).await?;
    close_by_hand(&mut lunch, open).await?;
    let secret = secret_poll_of_the_backend(&lunch, feed["cursor"].as_str().context("a cursor")?).await?;
    end_by_time_and_recall(&lunch).await?;
    copy_and_erasure(&lunch, open, secret).await?;
    let request = json!({ "type": "history", "conversation": lunch.conversation(), "after": 0 });
    let history = ask(&mut lunch.olga, 4, request).await?;
    for (seq, event) in (1_u64..).zip(history["events"].as_array().context("events")?) {
        ensure!(event["seq"] == seq && (event["body"].is_null() || event["body"]["kind"] == "text"), "{event}");
    }
    lunch.stage.equal_digests().await
}

async fn make_poll(lunch: &mut LunchGroup) -> Result<u64> {
    let options = ["Pizza", "Sushi", "Spam"].map(str::to_owned).to_vec();
    let poll = Poll { question: "Lunch?".to_owned(), options, multiple: true, ..Poll::default() };
    let seq = lunch.alice.send(Target::Group(lunch.group), Body::Poll(Box::new(poll))).await?.seq;
    let event = lunch.next_for_olga().await?;
    ensure!(event["body"] == json!({ "kind": "text", "text": "📊 Lunch?\n1. Pizza\n2. Sushi\n3. ****" }), "{event}");
    ensure!(event["poll"]["counts"] == json!([0, 0, 0]), "{event}");

    let search = json!({ "type": "search", "text": "lunch sushi" });
    let found = search_all(search, async |page| ask(&mut lunch.olga, 5, page).await).await?;
    ensure!(found.to_string().contains(r#""question":"Lunch?""#), "{found}");

    // Alice follows the group once she has an event of it.
    let events = &mut lunch.alice_events;
    let mut next = async || timeout(DEADLINE, events.next()).await?.context("alice is connected");
    while !matches!(next().await?, ClientEvent::Event(_) | ClientEvent::ConversationAdded { .. }) {}
    lunch.voters[0].vote(lunch.group.into(), seq, vec![2]).await?;
    loop {
        if let ClientEvent::PollChanged { counts, mine, .. } = next().await? {
            ensure!(counts == [0, 0, 1] && mine.is_none(), "{counts:?} {mine:?}");
            return Ok(seq);
        }
    }
}

async fn vote_while_the_leader_dies(lunch: &mut LunchGroup, seq: u64) -> Result<()> {
    let conversation = lunch.conversation();
    let last_votes: [Vec<u8>; 4] = [vec![0], vec![0, 1], vec![1], vec![]];
    let change_often = async |voter: &Client, last: &Vec<u8>| {
        for choices in [vec![0], vec![0], vec![1, 2], vec![2], last.clone()] {
            voter.vote(conversation.clone(), seq, choices).await?;
        }
        ensure!(voter.vote(conversation.clone(), seq, last.clone()).await?.duplicate);
        anyhow::Ok(())
    };
    let voting = try_join_all(lunch.voters.iter().zip(&last_votes).map(|(voter, last)| change_often(voter, last)));
    // The answer to a read shows that the first votes are on their way.
    let killing = async {
        lunch.alice.poll(conversation.clone(), seq, None).await?;
        lunch.stage.cluster.kill(lunch.leader)?;
        anyhow::Ok(())
    };
    tokio::try_join!(voting, killing)?;
    lunch.stage.cluster.start(lunch.leader)?;
    lunch.stage.cluster.wait_ready(lunch.leader, DEADLINE).await?;

    let page = lunch.alice.poll(conversation.clone(), seq, None).await?;
    ensure!(page.poll.counts == [2, 2, 0] && page.poll.voters == 3, "{page:?}");
    let named: Vec<_> = page.votes.iter().map(|vote| (vote.user.as_str(), vote.choices.clone())).collect();
    ensure!(named == [("bob", vec![0]), ("carol", vec![0, 1]), ("dave", vec![1])], "{named:?}");
    let of_carol = lunch.in_history(&lunch.voters[1], seq).await?.context("a poll")?;
    ensure!(of_carol.mine == [0, 1] && of_carol.counts == [2, 2, 0], "{of_carol:?}");
    Ok(())
}

async fn close_by_hand(lunch: &mut LunchGroup, seq: u64) -> Result<()> {
    let refused = lunch.voters[0].close_poll(lunch.conversation(), seq).await;
    ensure!(refused.is_err_and(|error| error.to_string().contains("forbidden")));
    ensure!(lunch.alice.close_poll(lunch.conversation(), seq).await?.seq == Some(seq + 1), "votes take no seq");
    let event = lunch.next_for_olga().await?;
    ensure!(event["event"] == "poll_closed" && event["counts"] == json!([2, 2, 0]), "{event}");
    let late = lunch.voters[3].vote(lunch.conversation(), seq, vec![0]).await;
    ensure!(late.is_err_and(|error| error.to_string().contains("poll_closed")));
    Ok(())
}

async fn secret_poll_of_the_backend(lunch: &LunchGroup, cursor: &str) -> Result<u64> {
    let LunchGroup { backend, voters, .. } = lunch;
    let body = json!({ "kind": "poll", "question": "A new cook?", "options": ["Yes", "No"], "secret": true });
    let message =
        json!({ "from": "dave", "to": { "group": lunch.group }, "client_msg_id": Uuid::now_v7(), "body": body });
    let seq = backend.done("POST", "/v1/messages", Some(message)).await?["seq"].as_u64().context("a seq")?;
    voters[1].vote(lunch.conversation(), seq, vec![1]).await?;
    ensure!(lunch.in_history(&voters[1], seq).await?.is_some_and(|poll| poll.mine == [1]));
    let for_alice = lunch.alice.poll(lunch.conversation(), seq, None).await?;
    ensure!(for_alice.votes.is_empty() && for_alice.poll.mine.is_empty(), "{for_alice:?}");
    let closed = backend.done("POST", &format!("{}/close", lunch.path(seq)), Some(json!({}))).await?;
    ensure!(closed["seq"] == seq + 1, "{closed}");

    let poll = backend.get(&lunch.path(seq)).await?;
    ensure!(poll["poll"]["counts"] == json!([0, 1]) && poll["poll"]["closed"] == true, "{poll}");
    let history = backend.get(&format!("/v1/conversations/{}/messages?after=1", lunch.conversation())).await?;
    let mut feed = Value::Null;
    until("the feed has both results", async || {
        feed = backend.get(&format!("/v1/events?after={cursor}&types=message.*,poll.*")).await?;
        Ok(feed.to_string().matches("poll.closed").count() == 2)
    })
    .await?;
    for answer in [poll, history, feed].map(|answer| answer.to_string()) {
        ensure!(answer.contains("A new cook?") && !answer.contains("carol") && !answer.contains("mine"), "{answer}");
    }
    Ok(seq)
}

async fn end_by_time_and_recall(lunch: &LunchGroup) -> Result<()> {
    let options = vec!["Yes".to_owned(), "No".to_owned()];
    let poll = Poll { question: "Now?".to_owned(), options, ends_in_ms: Some(1_000), ..Poll::default() };
    let seq = lunch.alice.send(Target::Group(lunch.group), Body::Poll(Box::new(poll))).await?.seq;
    until("the service closes it", async || {
        let later = lunch.alice.history(lunch.conversation(), Range::After(seq)).await?.events;
        Ok(later.iter().any(|event| matches!(event.content, EventContent::PollClosed { by: None, .. })))
    })
    .await?;
    lunch.alice.recall(lunch.conversation(), seq).await?;
    ensure!(lunch.in_history(&lunch.alice, seq).await?.is_none());
    let recalled = lunch.alice.poll(lunch.conversation(), seq, None).await;
    ensure!(recalled.is_err_and(|error| error.to_string().contains("message_recalled")));
    Ok(())
}

/// Carol has voted in both polls. Dave has voted in the open one, and is the author of the secret one.
async fn copy_and_erasure(lunch: &LunchGroup, open: u64, secret: u64) -> Result<()> {
    let LunchGroup { stage, backend, .. } = lunch;
    let asked = lunch.voters[1].ask_right(Uuid::now_v7(), Right::Access, stage.credentials("carol")?).await?;
    let (_, archive) = backend.fetch(&asked.archive.context("an address")?).await?;
    let mut lines = String::new();
    for entry in tar::Archive::new(&archive[..]).entries()? {
        let mut entry = entry?;
        if entry.path()?.ends_with("votes.ndjson") {
            entry.read_to_string(&mut lines)?;
        }
    }
    let votes = lines.lines().map(serde_json::from_str).collect::<Result<Vec<Value>, _>>()?;
    ensure!(votes.len() == 2 && votes[0]["chosen"] == json!([1, 2]), "{lines}");
    ensure!(votes[1]["poll"] == secret && votes[1]["chosen"].is_null(), "{lines}");

    done(&["user", "erase", "--config", &stage.config_file(1), "dave", "--yes"]).await?;
    until("dave's name and question are gone", async || {
        let is_named = backend.get(&lunch.path(open)).await?.to_string().contains("dave");
        Ok(!is_named && lunch.in_history(&lunch.alice, secret).await?.is_none())
    })
    .await?;
    let page = lunch.alice.poll(lunch.conversation(), open, None).await?;
    ensure!(page.poll.counts == [2, 2, 0] && page.votes.len() == 2, "{page:?}");
    Ok(())
}
