//! Selects the users and devices that are notified of a message.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use chat::containment::Contained;
use chat::ids::{AppId, ClientMsgId, ConversationId, DeviceId, ShardId, UserId};
use chat::limits;
use chat::sealed::SealedText;
use chat::state::record::{FollowedThreads, Member};
use chat::state::{apps, query};
use chat::user::{ItemKey, ItemValue, SILENT_UNTIL_MS};
use chat::wire::{EventContent, PushTarget};
use cluster::{Cluster, ShardView};
use futures_util::future::{join_all, join3};
use node_base::clock::unix_ms;
use storage::{StorageError, TextKind, Texts};

use super::wording::{MessageOrigin, short_text};
use crate::backends::app_events::{AppEvent, AppEvents, read_each};
use crate::messaging::history::HistoryError;
use crate::people::containment::hits_owner;

/// Maximum length of the names of unread conversations in a notification.
const UNREAD_BYTES: usize = 1_000;
/// The field of a profile that pauses the user's notifications until a time, in Unix milliseconds.
const PAUSE_FIELD: &str = "notifications_paused_until_ms";
/// Members in one read.
const PAGE: usize = 256;
/// Maximum number of conversations that are counted for a badge.
const COUNTED_CONVERSATIONS: usize = 500;

/// The newest of several messages, with the mentions in all of them.
#[derive(Debug, Clone)]
pub(super) struct UnreadMessage {
    /// Mutes and quiet hours at this time count.
    notified_ms: u64,
    pub(super) conversation: ConversationId,
    pub(super) seq: u64,
    pub(super) from: UserId,
    pub(super) text: Option<String>,
    pub(super) only_to: Vec<UserId>,
    pub(super) mentioned: BTreeSet<UserId>,
    mentions_all: bool,
    /// The thread, if the message is an answer.
    pub(super) thread: Option<u64>,
    /// The item, if the message is an alarm.
    pub(super) later_id: Option<ClientMsgId>,
}

/// A user who has not read the message.
#[derive(Debug, Clone)]
pub(super) struct PushRecipient {
    pub(super) user: UserId,
    pub(super) devices: Vec<(DeviceId, PushTarget)>,
}

impl UnreadMessage {
    /// Returns the message to notify of for each audience, in the main stream and in each thread, oldest first. They have
    /// different recipients.
    pub(super) fn by_recipients(events: &[AppEvent]) -> Vec<Self> {
        let mut parts: BTreeMap<_, Vec<&AppEvent>> = BTreeMap::new();
        for event in events {
            parts.entry((event.thread(), &event.audience)).or_default().push(event);
        }
        let mut messages: Vec<Self> = parts.into_values().filter_map(Self::from_events).collect();
        messages.sort_by_key(|message| message.seq);
        messages
    }

    /// Returns `None` if these events need no notification.
    pub(super) fn from_events<'a>(events: impl IntoIterator<Item = &'a AppEvent>) -> Option<Self> {
        let now_ms = unix_ms();
        let mut newest: Option<Self> = None;
        for event in events.into_iter().filter(|event| event.time_ms() + limits::PUSH_AGE_MS > now_ms) {
            let Some(mut message) = Self::from_event(event) else { continue };
            if let Some(before) = newest {
                message.mentioned.extend(before.mentioned);
                message.mentions_all |= before.mentions_all;
            }
            message.notified_ms = now_ms;
            newest = Some(message);
        }
        newest
    }

    /// Returns `None` if the event is no message, or one that was removed.
    pub(super) fn from_event(event: &AppEvent) -> Option<Self> {
        let EventContent::Message { from, body, recalled: None, mentions, only_to, .. } = event.content() else {
            return None;
        };
        Some(Self {
            notified_ms: event.time_ms(),
            conversation: event.conversation().clone(),
            seq: event.seq(),
            from: from.clone(),
            text: body.as_ref().and_then(short_text),
            only_to: only_to.clone(),
            mentioned: mentions.users.iter().cloned().collect(),
            mentions_all: mentions.all,
            thread: event.thread(),
            later_id: None,
        })
    }

    /// A message that was removed after users were notified of it.
    pub(super) fn removed(conversation: ConversationId, seq: u64, from: UserId, time_ms: u64) -> Self {
        Self {
            notified_ms: time_ms,
            conversation,
            seq,
            from,
            text: None,
            only_to: Vec::new(),
            mentioned: BTreeSet::new(),
            mentions_all: false,
            thread: None,
            later_id: None,
        }
    }

    /// Returns true if the user may see the message and has not sent it.
    pub(super) fn is_for(&self, user: &UserId) -> bool {
        self.from != *user && (self.only_to.is_empty() || self.only_to.contains(user))
    }

    /// Returns true if both messages are addressed to the same members.
    pub(super) fn has_same_recipients(&self, other: &Self) -> bool {
        (&self.from, &self.only_to, self.thread) == (&other.from, &other.only_to, other.thread)
            && (&self.mentioned, self.mentions_all) == (&other.mentioned, other.mentions_all)
    }

    fn mentions(&self, user: &UserId) -> bool {
        self.mentions_all || self.mentioned.contains(user)
    }

    /// A mute lets mentions through, unless the user has chosen to get nothing.
    fn passes_mute(&self, muted_until_ms: u64, is_mentioned: bool) -> bool {
        muted_until_ms <= self.notified_ms || is_mentioned && muted_until_ms != SILENT_UNTIL_MS
    }

    /// Returns true if a user's device gets notifications of the message: in quiet hours only of mentions.
    fn wakes(&self, user: &UserId, device: &PushTarget) -> bool {
        self.mentions(user) || !device.quiet.is_some_and(|quiet| quiet.has(self.notified_ms))
    }
}

/// Decides which messages of a conversation notify a member.
#[derive(Debug, Clone, Default)]
pub(super) struct MemberFilter {
    /// The last event that the member has read.
    pub(super) read: u64,
    pub(super) muted_until_ms: u64,
    /// The group is large: only messages that mention the member notify them.
    pub(super) only_mentions: bool,
    pub(super) followed: FollowedThreads,
}

impl MemberFilter {
    /// Returns true if the member has not read the message and was to be notified of it.
    pub(super) fn accepts(&self, message: &UnreadMessage, PushRecipient { user, devices }: &PushRecipient) -> bool {
        let thread_read = message.thread.and_then(|thread| self.followed.read(thread));
        let is_mentioned = if self.only_mentions { message.mentioned.contains(user) } else { message.mentions(user) };
        let takes_part = if message.thread.is_some() { thread_read.is_some() } else { !self.only_mentions };
        let is_wanted = (is_mentioned || takes_part) && message.passes_mute(self.muted_until_ms, is_mentioned);
        let is_unread = message.seq > self.read.max(thread_read.unwrap_or(0)) && message.is_for(user);
        is_unread && is_wanted && devices.iter().any(|(_, device)| message.wakes(user, device))
    }
}

/// Conversations with unread messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct UnreadConversations {
    pub(super) count: u64,
    /// None if there are too many for a notification.
    pub(super) names: Option<Vec<ConversationId>>,
}

impl UnreadConversations {
    fn new(all: Vec<ConversationId>) -> Self {
        let bytes: usize = all.iter().map(|conversation| conversation.text().as_str().len() + 3).sum();
        Self { count: all.len() as u64, names: (bytes <= UNREAD_BYTES).then_some(all) }
    }
}

/// Reads the recipients of notifications, wherever the shards are held. Never blocks the calling thread.
#[derive(Clone)]
pub(super) struct Audience {
    pub(super) cluster: Cluster,
    pub(super) texts: Texts,
}

impl Audience {
    /// Reads on the blocking pool. `read` is repeated until no data is missing, so it must have no side effects, and
    /// has to continue after missing data ([`read_each`]).
    pub(super) async fn gather<T: Send + 'static>(
        &self,
        read: impl Fn(&Self) -> Result<T, StorageError> + Send + Sync + 'static,
    ) -> Result<T, StorageError> {
        let texts = self.texts.clone();
        let read =
            self.cluster.reading_all(move |cluster| read(&Self { cluster: cluster.clone(), texts: texts.clone() }));
        read.await.unwrap_or(Err(StorageError::Closed))
    }

    fn home_view(&self, app: &AppId, user: &UserId) -> Option<ShardView> {
        self.cluster.view(self.cluster.home_shard(app, user))
    }

    /// Returns the users who have not read the message and want to be notified.
    pub(super) async fn recipients(
        &self,
        app: &AppId,
        message: &Arc<UnreadMessage>,
    ) -> Result<Vec<PushRecipient>, StorageError> {
        let owned_app = app.clone();
        let owned_message = message.clone();
        let unread = self.gather(move |audience| audience.unread_members(&owned_app, &owned_message)).await?;
        let mut recipients = Vec::new();
        for users in unread.chunks(PAGE) {
            let users = users.to_vec();
            let owned_app = app.clone();
            let owned_message = message.clone();
            let page = self
                .gather(move |audience| read_each(&users, |user| audience.recipient(&owned_app, user, &owned_message)));
            recipients.extend(page.await?.into_iter().flatten());
        }
        Ok(recipients)
    }

    /// Returns the members who may see the message and have not read it. In a large group only those who are mentioned,
    /// and of an answer only those and the followers of its thread.
    fn unread_members(&self, app: &AppId, message: &UnreadMessage) -> Result<Vec<UserId>, StorageError> {
        let conversation = &message.conversation;
        let shard = self.cluster.conversation_shard(app, conversation);
        let Some(view) = self.cluster.view(shard) else { return Ok(Vec::new()) };
        let is_unread = |member: &Member| member.seen(0) < message.seq;
        let mut users = Vec::new();
        let live_room = query::live_room(&view, app, conversation);
        let members = query::conversation(&view, app, conversation)?.map_or(0, |known| known.members);
        if live_room?.is_some() {
            return Ok(users);
        }
        if members > limits::PUSH_MEMBERS || message.thread.is_some() && !message.mentions_all {
            let mut named = message.mentioned.clone();
            if let Some(thread) = message.thread {
                let followers = query::thread_followers(&view, app, conversation, thread, None, limits::GROUP_MEMBERS)?;
                named.extend(followers.items.into_iter().map(|(user, _)| user));
            }
            let unread = read_each(named, |user| {
                let has_read = has_read_in(&view, (app, conversation), &user, message.seq, message.thread)?;
                Ok::<_, StorageError>((!has_read).then_some(user))
            })?;
            users.extend(unread.into_iter().flatten());
        } else {
            let mut after: Option<UserId> = None;
            loop {
                let page = query::members(&view, app, conversation, after.as_ref(), PAGE)?;
                after = page.items.last().map(|(user, _)| user.clone()).filter(|_| page.more);
                let unread = page.items.into_iter().filter(|(_, member)| is_unread(member));
                users.extend(unread.map(|(user, _)| user));
                if after.is_none() {
                    break;
                }
            }
        }
        users.retain(|user| message.is_for(user));
        if !matches!(conversation, ConversationId::Group(_)) {
            return Ok(users);
        }
        // Users who only wrote while the group was live have not asked for its messages.
        let joined = read_each(users, |user| {
            query::is_live_writer(&view, app, conversation, &user).map(|is_writer| (!is_writer).then_some(user))
        })?;
        Ok(joined.into_iter().flatten().collect())
    }

    pub(super) fn recipient(
        &self,
        app: &AppId,
        user: &UserId,
        message: &UnreadMessage,
    ) -> Result<Option<PushRecipient>, StorageError> {
        let Some(home) = self.home_view(app, user) else { return Ok(None) };
        let mut devices = self.devices(&home, app, user)?;
        devices.retain(|(_, device)| message.wakes(user, device));
        if devices.is_empty() {
            return Ok(None);
        }
        let is_wanted =
            message.passes_mute(self.muted_until_ms(app, user, &message.conversation)?, message.mentions(user));
        let is_wanted = is_wanted && self.paused_until_ms(&home, app, user)? <= message.notified_ms;
        Ok(is_wanted.then(|| PushRecipient { user: user.clone(), devices }))
    }

    fn paused_until_ms(&self, home: &ShardView, app: &AppId, user: &UserId) -> Result<u64, StorageError> {
        let Some(ItemValue::Profile(profile)) = query::item(home, app, user, &ItemKey::Profile)? else { return Ok(0) };
        let Some(sealed) = profile.fields.get(PAUSE_FIELD) else { return Ok(0) };
        let text = self.texts.open(app, user, TextKind::Profile(&format!("field {PAUSE_FIELD}")), sealed);
        Ok(text.parse().unwrap_or(0))
    }

    /// An account that is locked or deactivated has none: they may be a stranger's.
    fn devices(
        &self,
        home: &ShardView,
        app: &AppId,
        user: &UserId,
    ) -> Result<Vec<(DeviceId, PushTarget)>, StorageError> {
        let devices = stored_devices(home, &self.texts, app, user)?;
        let Some(meta) = self.cluster.view(ShardId::META).filter(|_| !devices.is_empty()) else { return Ok(devices) };
        let is_locked = hits_owner(&meta, &Contained::AccountLocked { app: app.clone(), user: user.clone() })?;
        let is_out = is_locked || apps::is_deactivated(home, app, user)?;
        Ok(if is_out { Vec::new() } else { devices })
    }

    fn muted_until_ms(&self, app: &AppId, user: &UserId, conversation: &ConversationId) -> Result<u64, StorageError> {
        let Some(home) = self.home_view(app, user) else { return Ok(0) };
        let marks = query::item(&home, app, user, &ItemKey::Marks(conversation.clone()))?;
        Ok(if let Some(ItemValue::Marks(marks)) = marks { marks.muted_until_ms } else { 0 })
    }

    /// Returns the devices on which a user gets notifications.
    pub(super) async fn devices_of(
        &self,
        app: &AppId,
        user: &UserId,
    ) -> Result<Vec<(DeviceId, PushTarget)>, StorageError> {
        let home = self.cluster.home_shard(app, user);
        let read = self.cluster.reading(home, |view| self.devices(view, app, user));
        read.await.unwrap_or(Ok(Vec::new()))
    }

    /// Removes the devices that were logged out or handed on since they were read. If that is not known, all stay.
    pub(super) async fn keep_registered(&self, app: &AppId, user: &UserId, devices: &mut Vec<(DeviceId, PushTarget)>) {
        let read = self.cluster.reading(self.cluster.home_shard(app, user), |view| self.devices(view, app, user));
        if let Some(Ok(now)) = read.await {
            *devices = now.into_iter().filter(|(device, _)| devices.iter().any(|(known, _)| known == device)).collect();
        }
    }

    pub(super) async fn has_read(&self, app: &AppId, user: &UserId, conversation: &ConversationId, seq: u64) -> bool {
        let shard = self.cluster.conversation_shard(app, conversation);
        let read = self.cluster.reading(shard, |view| {
            has_read_in(view, (app, conversation), user, seq, query::thread_of(view, app, conversation, seq)?)
        });
        matches!(read.await, Some(Ok(true)))
    }

    /// Returns true if a notification about the message needs no further attempt: the user has read it, or it was
    /// removed and the notification has its text.
    pub(super) async fn is_outdated(
        &self,
        app: &AppId,
        user: &UserId,
        conversation: &ConversationId,
        seq: u64,
        has_text: bool,
    ) -> bool {
        if self.has_read(app, user, conversation, seq).await {
            return true;
        }
        let shard = self.cluster.conversation_shard(app, conversation);
        let annotation = self.cluster.reading(shard, |view| query::annotation(view, app, conversation, seq)).await;
        has_text && matches!(annotation, Some(Ok(Some(annotation))) if annotation.recalled.is_some())
    }

    /// Returns which messages notify each of these users. Former members are left out.
    pub(super) async fn member_filters(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        users: Vec<UserId>,
    ) -> Result<HashMap<UserId, MemberFilter>, StorageError> {
        let app = app.clone();
        let conversation = conversation.clone();
        let read = self.gather(move |audience| {
            let shard = audience.cluster.conversation_shard(&app, &conversation);
            let Some(view) = audience.cluster.view(shard) else { return Ok(HashMap::new()) };
            let record = query::conversation(&view, &app, &conversation);
            let members = read_each(&users, |user| {
                let member = query::member(&view, &app, &conversation, user);
                let muted_until_ms = audience.muted_until_ms(&app, user, &conversation);
                let followed = query::followed_threads(&view, &app, &conversation, user);
                Ok::<_, StorageError>((user, member?, muted_until_ms?, followed?))
            });
            let only_mentions = record?.is_some_and(|known| known.members > limits::PUSH_MEMBERS);
            let filters = members?.into_iter().filter_map(|(user, member, muted_until_ms, followed)| {
                Some((user.clone(), MemberFilter { read: member?.seen(0), muted_until_ms, only_mentions, followed }))
            });
            Ok(filters.collect())
        });
        read.await
    }

    /// Returns the last message up to `last` that still exists.
    pub(super) async fn last_message(
        &self,
        app: &AppId,
        conversation: &ConversationId,
        last: u64,
    ) -> Result<Option<u64>, StorageError> {
        let shard = self.cluster.conversation_shard(app, conversation);
        let read = self.cluster.reading(shard, |view| query::last_message(view, app, conversation, last + 1)).await;
        read.unwrap_or(Ok(None))
    }

    /// Returns the last event of a conversation.
    pub(super) async fn head(&self, app: &AppId, conversation: &ConversationId) -> Result<Option<u64>, StorageError> {
        let shard = self.cluster.conversation_shard(app, conversation);
        let read = self.cluster.reading(shard, |view| query::conversation(view, app, conversation)).await;
        Ok(read.unwrap_or(Ok(None))?.map(|conversation| conversation.head))
    }

    /// Returns the conversations with unread messages. `None` if there are too many to count. `just_written` is the
    /// conversation of a new message: a first message can arrive before its conversation is in the user's list.
    pub(super) async fn unread(
        &self,
        events: &AppEvents,
        app: &AppId,
        user: &UserId,
        just_written: Option<&ConversationId>,
    ) -> Result<Option<UnreadConversations>, HistoryError> {
        let just_written = just_written.cloned();
        let app = app.clone();
        let user = user.clone();
        let texts = self.texts.clone();
        let count = events.gather(move |events| {
            let cluster = events.cluster();
            let home = cluster.view(cluster.home_shard(&app, &user)).ok_or(HistoryError::NoShard)?;
            let knows_threads = devices_know_threads(&home, &texts, &app, &user);
            let mut listed = query::listed(&home, &app, &user)?;
            let knows_threads = knows_threads?;
            if listed.len() > COUNTED_CONVERSATIONS {
                return Ok(None);
            }
            let missing = just_written.clone().filter(|conversation| !listed.contains(conversation));
            listed.extend(missing);
            let unread = read_each(listed, |conversation| {
                let missed_ms = events.history().last_missed_ms(&app, &conversation, &user, knows_threads)?;
                Ok::<_, HistoryError>(missed_ms.is_some().then_some(conversation))
            })?;
            Ok(Some(UnreadConversations::new(unread.into_iter().flatten().collect())))
        });
        count.await
    }

    /// `shows_texts`: the app lets notifications show what was written, and so also in which group.
    pub(super) async fn origin(&self, app: &AppId, message: &UnreadMessage, shows_texts: bool) -> MessageOrigin {
        let text = message.text.as_deref().unwrap_or_default();
        let users: Vec<&UserId> = message.mentioned.iter().filter(|user| text.contains(user.as_str())).collect();
        let names = join_all(users.iter().map(|user| self.name_of(app, user)));
        let group = self.group_name(app, &message.conversation, shows_texts);
        let (name, names, group) = Box::pin(join3(self.name_of(app, &message.from), names, group)).await;
        let mentioned = users.into_iter().zip(names).filter_map(|(user, name)| Some((user.clone(), name?))).collect();
        MessageOrigin { name, title: node_base::apps::name(&self.cluster, app), group, mentioned }
    }

    async fn name_of(&self, app: &AppId, user: &UserId) -> Option<String> {
        let home = self.cluster.home_shard(app, user);
        self.cluster.reading(home, |view| self.texts.profile_name(view, app, user)).await?.ok()?
    }

    async fn group_name(&self, app: &AppId, conversation: &ConversationId, is_shown: bool) -> Option<String> {
        if !is_shown || !matches!(conversation, ConversationId::Group(_)) {
            return None;
        }
        let shard = self.cluster.conversation_shard(app, conversation);
        self.cluster.reading(shard, |view| query::conversation(view, app, conversation)).await?.ok()??.name
    }
}

/// Returns true if the user has read the message at `seq`, or is no member. An answer may have been read in its thread,
/// or in the conversation by a client without threads.
fn has_read_in(
    view: &ShardView,
    (app, conversation): (&AppId, &ConversationId),
    user: &UserId,
    seq: u64,
    thread: Option<u64>,
) -> Result<bool, StorageError> {
    let member = query::member(view, app, conversation, user);
    let thread_read = match thread {
        Some(thread) => query::followed_threads(view, app, conversation, user)?.read(thread),
        None => None,
    };
    Ok(member?.is_none_or(|member| member.seen(0).max(thread_read.unwrap_or(0)) >= seq))
}

/// Returns true if the user has devices with notifications, and all of them show threads. They share one badge, which
/// each of them must be able to clear.
pub(super) fn devices_know_threads(
    home: &ShardView,
    texts: &Texts,
    app: &AppId,
    user: &UserId,
) -> Result<bool, StorageError> {
    let knows = |device: &DeviceId, sealed: &SealedText| {
        let target = serde_json::from_str::<serde_json::Value>(&texts.open(app, user, TextKind::Push(device), sealed));
        target.is_ok_and(|target| target.get("threads").is_some())
    };
    let all = query::pushes(home, app, user)?;
    Ok(!all.is_empty() && all.iter().all(|(device, known)| knows(device, &known.target)))
}

fn stored_devices(
    home: &ShardView,
    texts: &Texts,
    app: &AppId,
    user: &UserId,
) -> Result<Vec<(DeviceId, PushTarget)>, StorageError> {
    let open = |device: &DeviceId, sealed: &SealedText| {
        serde_json::from_str(&texts.open(app, user, TextKind::Push(device), sealed)).ok()
    };
    let all = query::pushes(home, app, user)?.into_iter();
    Ok(all.filter_map(|(device, known)| Some((device.clone(), open(&device, &known.target)?))).collect())
}
