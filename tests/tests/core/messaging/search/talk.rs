//! Three people and their guests talk, and change what they said, between their searches.

use anyhow::{Context, Result};
use campanile_client::{Client, Range, RequestError};
use chat::group::GroupKind;
use chat::ids::{ClientMsgId, ConversationId, GroupId};
use chat::privacy::Right;
use chat::wire::{Body, EventContent, Life, MessageQuery, Relations, Target, WireEvent};
use futures_util::future::try_join_all;
use tests::{TestStage, scale, sentences, sized, until, user};
use uuid::Uuid;

use super::plain::{Question, Transcript, is_written_without_blanks};

pub(super) const PEOPLE: [&str; 3] = ["ann", "ben", "cleo"];

const OTHER_SCRIPTS: [&str; 14] = [
    "请把三月的价格表发给我，谢谢。",
    "订单A4711已经发货了，明天能到",
    "新的价格比去年高一点，我们再商量一下",
    "会议改到星期三下午三点，请通知大家",
    "服务器昨天晚上重启了两次",
    "新しい価格表をﾒｰﾙで送りました",
    "ขอดูรายการราคาของเดือนมีนาคมหน่อย",
    "أرسل لي قائمة الأسعار لشهر مارس من فضلك",
    "وصل الطلب رقم ٤٧١١ إلى المكتبة أمس",
    "الاجتماع غداً في الساعة الثالثة بالمكتب الجديد",
    "هَلْ قَرَأْتَ الكِتَابَ الجَدِيدَ عن الأسعار؟",
    "شكراً جزيلاً، سأتصل بالعميل والمدير اليوم",
    "Die Preisliste für MÄRZ liegt im Büro, Hauptstraße 5",
    "Le café près de l'école est fermé, ＯＫ？ 👍",
];

/// A message, also one that is no longer readable.
#[derive(Clone)]
struct Said {
    /// An index of [`PEOPLE`], or none for a guest.
    author: Option<usize>,
    conversation: ConversationId,
    seq: u64,
    text: String,
    may_change: bool,
}

pub(super) struct Talk {
    /// For each of [`PEOPLE`], a client on each node.
    pub(super) clients: Vec<Vec<Client>>,
    groups: Vec<GroupId>,
    /// Sentences of a channel, and those in other scripts.
    sentences: [Vec<String>; 2],
    said: Vec<Said>,
    /// The texts that appeared or ended in the last round.
    changed: Vec<String>,
    chance: u64,
}

impl Talk {
    pub(super) async fn begin(stage: &TestStage) -> Result<Self> {
        let mut clients = Vec::new();
        for name in PEOPLE {
            let connect = async |node| anyhow::Ok(stage.connect(name, &[node]).await?.0);
            clients.push(vec![connect(1).await?, connect(2).await?, connect(3).await?]);
        }
        let mut groups = Vec::new();
        // Members of a meeting read nothing from before they joined.
        for kind in [GroupKind::Public, GroupKind::Meeting, GroupKind::Public, GroupKind::Meeting] {
            let group = GroupId(Uuid::now_v7());
            clients[0][0].create_group_of(kind, group, "Team", vec![user("ben")]).await?;
            groups.push(group);
        }
        let mut others: Vec<String> = OTHER_SCRIPTS.map(str::to_owned).into();
        if scale() > 1 {
            for language in ["zh_CN", "ar"] {
                let all = sentences::of_programs(language)?;
                let step = all.len() / 1_000 + 1;
                others.extend(all.into_iter().step_by(step));
            }
        }
        let sentences = [sentences::of_a_channel(sized(1, 10))?, others];
        Ok(Self { clients, groups, sentences, said: Vec::new(), changed: Vec::new(), chance: 0x2545_f491_4f6c_dd1d })
    }

    fn below(&mut self, limit: usize) -> usize {
        self.chance ^= self.chance << 13;
        self.chance ^= self.chance >> 7;
        self.chance ^= self.chance << 17;
        (self.chance % limit as u64) as usize
    }

    fn sentence(&mut self) -> String {
        let kind = usize::from(self.below(4) == 0);
        let index = self.below(self.sentences[kind].len());
        self.sentences[kind][index].clone()
    }

    /// New messages, which every node has searched before some of them change or end.
    pub(super) async fn round(&mut self, stage: &TestStage, round: usize, messages: usize) -> Result<()> {
        self.changed.clear();
        let name = format!("guest{round}");
        let guest = stage.connect(&name, &[2]).await?.0;
        guest.join(self.groups[round % 4]).await?;
        for _ in 0..messages.div_ceil(40) {
            let sends: Vec<_> = (0..40).map(|_| self.next_message(&guest, round)).collect();
            self.said.extend(try_join_all(sends).await?);
        }
        for client in &self.clients[0] {
            client.search(&MessageQuery::of_text("absentword"), None, None).await?;
        }
        guest.ask_right(Uuid::now_v7(), Right::Deletion, stage.credentials(&name)?).await?;
        let is_ending = |event: &WireEvent| match &event.content {
            EventContent::Message { from, body: Some(_), expires_ms, .. } => {
                from.as_str() == name || expires_ms.is_some_and(|at_ms| at_ms < event.time_ms + 60_000)
            }
            _ => false,
        };
        for client in &self.clients[0] {
            until("the guest is erased, and messages have expired", async || {
                Ok(!self.history(client).await?.iter().any(is_ending))
            })
            .await?;
        }
        let cleo = &self.clients[2][round % 3];
        cleo.join(self.groups[(round + 1) % 4]).await?;
        if round >= 2 {
            cleo.leave(self.groups[(round + 3) % 4]).await?;
        }
        self.change(messages / 20).await
    }

    fn next_message(&mut self, guest: &Client, round: usize) -> impl Future<Output = Result<Said>> + use<> {
        let text = self.sentence();
        let mut author = Some(self.below(2));
        let group = self.below(4);
        let mut to = Target::Group(self.groups[group]);
        let mut relations = Relations::default();
        let peer = Target::User(user(if author == Some(0) { "cleo" } else { "ann" }));
        match self.below(20) {
            0 => relations.only_to = vec![user("ann")],
            1 => relations.life.expires_in_ms = Some(1_500),
            2 => relations.life.expires_in_ms = Some(3_600_000),
            3..=5 => to = peer,
            // A private chat has a limited number of these.
            6 if round == 0 => {
                to = peer;
                relations.life = Life { burn: true, expires_in_ms: None };
            }
            7 => {
                author = None;
                to = Target::Group(self.groups[round % 4]);
            }
            _ => {}
        }
        if author.is_none() || relations.life.expires_in_ms == Some(1_500) {
            self.changed.push(text.clone());
        }
        let node = self.below(3);
        let client = author.map_or(guest, |author| &self.clients[author][node]).clone();
        async move {
            let may_change = author.is_some() && !relations.is_fixed();
            let body = Body::Text { text: text.clone() };
            let sent = client.send_related(to, ClientMsgId(Uuid::now_v7()), body, relations).await?;
            Ok(Said { author, conversation: sent.conversation, seq: sent.seq, text, may_change })
        }
    }

    /// Edits, recalls and hides messages of all rounds.
    async fn change(&mut self, count: usize) -> Result<()> {
        for number in 0..count {
            let index = self.below(self.said.len());
            let Said { author: Some(author), conversation, seq, text, may_change: true } = self.said[index].clone()
            else {
                continue;
            };
            let client = self.clients[author][number % 3].clone();
            self.changed.push(text);
            self.said[index].may_change = false;
            match number % 4 {
                0 => drop(client.recall(conversation, seq).await?),
                1 => client.delete_for_me(conversation, seq, seq).await?,
                _ => {
                    let text = self.sentence();
                    client.edit(conversation, seq, Body::Text { text: text.clone() }).await?;
                    self.changed.push(text.clone());
                    self.said.push(Said { text, ..self.said[index].clone() });
                }
            }
        }
        Ok(())
    }

    /// All events that the history shows to this client.
    async fn history(&self, client: &Client) -> Result<Vec<WireEvent>> {
        let pairs = ["ben", "cleo"].map(|name| ConversationId::private(user("ann"), user(name)));
        let mut events: Vec<WireEvent> = Vec::new();
        for conversation in self.groups.iter().map(|group| ConversationId::Group(*group)).chain(pairs) {
            let mut after = Some(0);
            while let Some(seq) = after {
                let page = match client.history(conversation.clone(), Range::After(seq)).await {
                    Err(RequestError::Rejected { error, .. }) if error.name == "not_a_member" => break,
                    page => page?,
                };
                after = page.events.last().filter(|_| page.more).map(|last| last.seq);
                events.extend(page.events);
            }
        }
        Ok(events)
    }

    /// What a person can read, once the person's list has all these conversations.
    pub(super) async fn transcript(&self, person: usize) -> Result<(Transcript, Vec<u64>)> {
        let client = &self.clients[person][0];
        let history = self.history(client).await?;
        until("the list is complete", async || {
            let listed = client.conversations(None).await?.items;
            Ok(history.iter().all(|event| listed.iter().any(|item| item.conversation == event.conversation)))
        })
        .await?;
        let times_ms = history.iter().map(|event| event.time_ms).collect();
        Ok((Transcript::of(history), times_ms))
    }

    /// A query with words of a message. Every other one is about a text that has just changed.
    pub(super) fn question(&mut self, times_ms: &[u64]) -> Result<Question> {
        let index = self.below(self.said.len());
        let said = self.said[index].clone();
        let text = if self.below(2) == 0 { self.changed.pop().unwrap_or(said.text) } else { said.text };
        let is_separator = |c: char| c.is_whitespace() || "\"“”„«»「」＂，、。；".contains(c);
        let words: Vec<&str> = text.split(is_separator).filter(|word| !word.is_empty()).collect();
        let at = self.below(words.len().max(1));
        let mut word = words.get(at).copied().unwrap_or("the").to_owned();
        if word.contains(is_written_without_blanks) {
            let start = self.below(word.chars().count());
            word = word.chars().skip(start).take(1 + self.below(4)).collect();
        }
        word.truncate(word.floor_char_boundary(100));
        let next = words.get(at + 1).map_or("", |next| &next[..next.floor_char_boundary(100)]);
        let mut query = MessageQuery::default();
        let mut terms = vec![(word.clone(), false)];
        match self.below(10) {
            0 => terms[0].0 = word.chars().take(1 + self.below(5)).collect(),
            1 => terms.insert(0, (next.to_uppercase(), false)),
            2 => terms[0] = (format!("{word} {next}"), true),
            3 => terms[0].0 = word.chars().skip(2).chain(['s']).collect(),
            4 => terms[0].0 = word.trim_start_matches("ال").to_owned() + "-",
            5 => query.from = Some(user(PEOPLE[said.author.unwrap_or(2)])),
            6 => query.conversation = Some(said.conversation),
            7 => {
                let mut time_ms = || times_ms.get(self.below(times_ms.len().max(1))).copied().context("a message");
                let times_ms = [time_ms()?, time_ms()?];
                query.since_ms = times_ms.into_iter().min();
                query.before_ms = times_ms.into_iter().max();
            }
            _ => {}
        }
        let typed = |(term, is_whole): &(String, bool)| if *is_whole { format!("\"{term}\"") } else { term.clone() };
        query.text = terms.iter().map(typed).collect::<Vec<_>>().join(" ");
        Ok(Question { query, terms })
    }
}
