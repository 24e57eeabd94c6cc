//! Reads an app for its export, on the blocking pool: users by their ids, then conversations by theirs. The order does
//! not depend on the shards, so two clusters with the same data give the same lines.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use chat::app::{SYSTEM, is_reserved, is_system, system_user};
use chat::body::FileKey;
use chat::group::{GroupSettings, Role, Visibility};
use chat::ids::{AppId, ConversationId, GroupId, ShardId, UserId};
use chat::limits;
use chat::permission::PermissionSet;
use chat::picture::{AVATAR, is_reference};
use chat::state::query::{self, Page};
use chat::state::record::Conversation;
use chat::state::{apps, factors, pictures};
use chat::user::{ItemValue, Profile};
use cluster::ShardView;
use node_base::clock::unix_ms;
use node_interchange::{FormatLine, GroupLine, LineTime, MembershipLine, PermissionsOfLine, UserLine};
use serde::Serialize;
use storage::{StorageError, TextKind};
use tokio::sync::mpsc;
use uuid::Uuid;

use crate::messaging::history::{HistoryError, nickname};
use crate::people::privacy::archive::Archives;

/// Records in one read.
pub(super) const PAGE: usize = 500;
/// Attempts of a read from other nodes. Each waits for them, so together they outlast an election.
const ATTEMPTS: usize = 20;

pub(super) enum ExportPiece {
    Lines(Vec<u8>),
    File { path: String, key: FileKey, time_ms: u64 },
}

#[derive(Debug, thiserror::Error)]
pub(super) enum ExportStop {
    #[error(transparent)]
    Read(#[from] HistoryError),
    #[error("the download has ended")]
    DownloadEnded,
}

/// `left-out.json`: what the app has and the format does not carry. `docs/operate/export.md` explains each number.
#[derive(Debug, Default, Serialize)]
pub(super) struct NotExported {
    pub(super) users_being_erased: u64,
    pub(super) private_conversations_with_erased_users: u64,
    pub(super) removed_messages: u64,
    pub(super) messages_that_expire_after_reading: u64,
    pub(super) earlier_versions_of_messages: u64,
    pub(super) missing_files: u64,
    pub(super) passwords: u64,
    pub(super) second_factors: u64,
    pub(super) accounts_linked_to_directories: u64,
    pub(super) groups_linked_to_directories: u64,
    pub(super) contacts: u64,
    pub(super) blocks: u64,
    pub(super) personal_settings: u64,
    pub(super) scheduled_messages_and_reminders: u64,
    pub(super) requests_to_join: u64,
    pub(super) retention_policies_of_conversations: u64,
    pub(super) saved_messages: u64,
    pub(super) secret_polls_closed: u64,
    pub(super) calls_as_text: u64,
}

/// Reads one app's state, wherever its shards are.
pub(super) struct AppReader {
    pub(super) archives: Arc<Archives>,
    pub(super) app: AppId,
}

impl AppReader {
    pub(super) fn new(archives: Arc<Archives>, app: AppId) -> Self {
        Self { archives, app }
    }

    /// Takes a new view for each attempt, because the shard may have moved.
    pub(super) fn read<T>(
        &self,
        shard: ShardId,
        read: impl Fn(&ShardView) -> Result<T, StorageError>,
    ) -> Result<T, ExportStop> {
        repeat(|| Ok(read(&self.archives.cluster.view(shard).ok_or(HistoryError::NoShard)?)?))
    }

    /// Reads all pages of a list that is ordered by user.
    pub(super) fn read_all<T>(
        &self,
        shard: ShardId,
        read: impl Fn(&ShardView, Option<&UserId>) -> Result<Page<(UserId, T)>, StorageError>,
    ) -> Result<Vec<(UserId, T)>, ExportStop> {
        let mut all: Vec<(UserId, T)> = Vec::new();
        loop {
            let page = self.read(shard, |view| read(view, all.last().map(|(user, _)| user)))?;
            all.extend(page.items);
            if !page.more {
                return Ok(all);
            }
        }
    }

    pub(super) fn shard_of(&self, conversation: &ConversationId) -> ShardId {
        self.archives.cluster.conversation_shard(&self.app, conversation)
    }

    fn home(&self, user: &UserId) -> ShardId {
        self.archives.cluster.home_shard(&self.app, user)
    }

    fn shards(&self) -> impl Iterator<Item = ShardId> + use<> {
        (1..=self.archives.cluster.shards()).map(ShardId)
    }

    pub(super) fn accounts(&self) -> Result<BTreeSet<UserId>, ExportStop> {
        let mut users = BTreeSet::new();
        for shard in self.shards() {
            let accounts = self.read_all(shard, |view, after| apps::accounts(view, &self.app, after, PAGE))?;
            users.extend(accounts.into_iter().map(|(user, _)| user));
        }
        Ok(users)
    }

    fn conversations(&self) -> Result<BTreeSet<ConversationId>, ExportStop> {
        let mut all = BTreeSet::new();
        for shard in self.shards() {
            let mut after = None;
            loop {
                let page = self.read(shard, |view| apps::conversations(view, &self.app, after.as_ref(), PAGE))?;
                after = page.items.last().cloned();
                all.extend(page.items);
                if !page.more {
                    break;
                }
            }
        }
        Ok(all)
    }

    /// A time that is later than every message before the event `joined`. `None` if no event is left before it.
    fn reads_from(&self, id: &ConversationId, joined: u64) -> Result<Option<LineTime>, ExportStop> {
        let app = &self.app;
        let shard = self.shard_of(id);
        // The search for a message is limited. Without a result, the last event stands for it.
        let hidden = self.read(shard, |view| query::last_message(view, app, id, joined))?;
        let seq = hidden.unwrap_or(joined.saturating_sub(1));
        if seq < self.read(shard, |view| query::oldest_seq(view, app, id))?.max(1) {
            return Ok(None);
        }
        let span = repeat(|| self.archives.history.events(app, id, seq, 1, limits::ARCHIVE_PART_BYTES))?;
        let time_ms = span.events.first().map_or(u64::MAX, |shown| shown.event.time_ms);
        // An imported message can stand behind newer ones.
        let imported = self.read(shard, |view| query::imported_history(view, app, id))?.unwrap_or_default();
        let is_behind = imported.runs.iter().any(|run| run.first > 1 && (run.first..=run.last).contains(&seq));
        let newest_ms = if is_behind { time_ms.max(imported.latest_ms) } else { time_ms };
        Ok(Some(LineTime(newest_ms.saturating_add(1))))
    }

    fn later_count(&self, owner: &UserId) -> Result<u64, ExportStop> {
        let mut count = 0;
        let mut after = None;
        loop {
            let page = self.read(self.home(owner), |view| query::later_items(view, &self.app, owner, after, PAGE))?;
            count += page.items.len() as u64;
            after = page.items.last().map(|(id, _)| *id);
            if !page.more {
                return Ok(count);
            }
        }
    }

    /// A request counts, too: in another cluster the user would stay for good.
    pub(super) fn is_erased(&self, user: &UserId) -> Result<bool, ExportStop> {
        let erasure = self.read(self.home(user), |view| query::erasure(view, &self.app, user))?;
        // The record ends only after every node has destroyed the key, so in this order one of the two is seen.
        Ok(erasure.is_some() || self.archives.texts.is_erased(&self.app, user))
    }
}

/// Repeats a read while the nodes that hold its data do not answer.
pub(super) fn repeat<T>(read: impl Fn() -> Result<T, HistoryError>) -> Result<T, ExportStop> {
    for _ in 1..ATTEMPTS {
        match read() {
            Err(error) if error.is_elsewhere() => {}
            result => return Ok(result?),
        }
    }
    Ok(read()?)
}

pub(super) struct AppWalk {
    pub(super) reader: AppReader,
    to: mpsc::Sender<ExportPiece>,
    /// Lines that are not sent yet.
    lines: Vec<u8>,
    /// The users that were looked at. Erased ones have false, and the others have a line.
    users: HashMap<UserId, bool>,
    /// The files that have a line, with its id.
    pub(super) files: HashMap<Uuid, Uuid>,
    pub(super) left_out: NotExported,
}

impl AppWalk {
    pub(super) fn new(reader: AppReader, to: mpsc::Sender<ExportPiece>) -> Self {
        let left_out = NotExported::default();
        Self { reader, to, lines: Vec::new(), users: HashMap::new(), files: HashMap::new(), left_out }
    }

    pub(super) fn run(mut self, accounts: BTreeSet<UserId>) -> Result<NotExported, ExportStop> {
        for user in accounts {
            if !self.admit(&user)? {
                self.left_out.users_being_erased += 1;
            }
        }
        let app_itself = system_user();
        self.left_out.scheduled_messages_and_reminders += self.reader.later_count(&app_itself)?;
        for conversation in self.reader.conversations()? {
            self.conversation(&conversation)?;
        }
        // Even an empty app has one file of lines.
        self.flush()?;
        Ok(self.left_out)
    }

    pub(super) fn send(&self, piece: ExportPiece) -> Result<(), ExportStop> {
        self.to.blocking_send(piece).map_err(|_| ExportStop::DownloadEnded)
    }

    pub(super) fn write(&mut self, line: impl Into<FormatLine>) -> Result<(), ExportStop> {
        if self.lines.len() >= limits::ARCHIVE_PART_BYTES {
            self.flush()?;
        }
        serde_json::to_writer(&mut self.lines, &line.into()).expect("a line has only texts for keys");
        self.lines.push(b'\n');
        Ok(())
    }

    fn flush(&mut self) -> Result<(), ExportStop> {
        let lines = std::mem::take(&mut self.lines);
        self.send(ExportPiece::Lines(lines))
    }

    /// Returns false for an erased user. Writes the line of any other when first asked: an account may be newer than the
    /// list of accounts, and a member may have none yet.
    pub(super) fn admit(&mut self, user: &UserId) -> Result<bool, ExportStop> {
        if is_reserved(user) {
            return Ok(true);
        }
        if let Some(is_admitted) = self.users.get(user) {
            return Ok(*is_admitted);
        }
        let is_admitted = !self.reader.is_erased(user)?;
        self.users.insert(user.clone(), is_admitted);
        if is_admitted {
            self.user(user)?;
        }
        Ok(is_admitted)
    }

    /// The ids of those users that lines may name.
    pub(super) fn known<'u>(&self, users: impl IntoIterator<Item = &'u UserId>) -> Vec<String> {
        let is_known = |user: &&UserId| is_reserved(user) || self.users.get(*user) == Some(&true);
        users.into_iter().filter(is_known).map(UserId::to_string).collect()
    }

    fn user(&mut self, user: &UserId) -> Result<(), ExportStop> {
        let Profile { name, avatar, fields } = self.profile(user)?;
        let AppReader { archives, app } = &self.reader;
        let home = self.reader.home(user);
        let address = self.reader.read(home, |view| query::mail_address(view, app, user))?;
        let email = address.map(|sealed| archives.texts.open(app, user, TextKind::MailAddress, &sealed));
        let deactivated = self.reader.read(home, |view| apps::is_deactivated(view, app, user))?;
        let account = self.reader.read(home, |view| query::account(view, app, user))?;
        self.left_out.passwords += u64::from(account.is_some_and(|account| account.password.is_some()));
        let factors = self.reader.read(home, |view| factors::of_user(view, app, user))?;
        self.left_out.second_factors += u64::from(factors.is_set());
        let link = self.reader.read(home, |view| query::linked_account(view, app, user))?;
        self.left_out.accounts_linked_to_directories += u64::from(link.is_some());
        self.left_out.scheduled_messages_and_reminders += self.reader.later_count(user)?;
        let email = email.unwrap_or_default();
        let picture = self.reader.read(home, |view| archives.texts.user_picture(view, app, user))?;
        let avatar = if is_reference(&avatar) { picture.unwrap_or_default() } else { avatar };
        let kind = self.reader.read(home, |view| query::account_kind(view, app, user))?;
        self.write(UserLine { id: user.to_string(), user: None, name, email, avatar, fields, deactivated, kind })
    }

    /// Reads the profile, and counts the user's other items.
    fn profile(&mut self, user: &UserId) -> Result<Profile<String>, ExportStop> {
        let AppReader { archives, app } = &self.reader;
        let mut profile = Profile::default();
        let items = self.reader.read(self.reader.home(user), |view| query::all_items(view, app, user))?;
        for value in items.filter_map(|item| item.value) {
            match value {
                ItemValue::Profile(sealed) => {
                    profile = sealed.map(|name, text| archives.texts.open(app, user, TextKind::Profile(name), &text));
                }
                ItemValue::Contact(_) => self.left_out.contacts += 1,
                ItemValue::Blocked(_) => self.left_out.blocks += 1,
                _ => self.left_out.personal_settings += 1,
            }
        }
        Ok(profile)
    }

    fn conversation(&mut self, conversation: &ConversationId) -> Result<(), ExportStop> {
        let app = &self.reader.app;
        let shard = self.reader.shard_of(conversation);
        let record = self.reader.read(shard, |view| query::conversation(view, app, conversation))?;
        let Some(record) = record else { return Ok(()) };
        let retention = self.reader.read(shard, |view| query::conversation_retention(view, app, conversation))?;
        self.left_out.retention_policies_of_conversations += u64::from(retention.is_some());
        match conversation {
            ConversationId::Group(group) => {
                self.group(*group, &record)?;
                self.memberships(*group)?;
            }
            ConversationId::Private(one, other) => {
                if !self.admit(one)? || !self.admit(other)? {
                    self.left_out.private_conversations_with_erased_users += 1;
                    return Ok(());
                }
            }
        }
        self.messages(conversation, record.head)
    }

    fn group(&mut self, group: GroupId, record: &Conversation) -> Result<(), ExportStop> {
        let app = &self.reader.app;
        let conversation = ConversationId::Group(group);
        let shard = self.reader.shard_of(&conversation);
        let settings = self.reader.read(shard, |view| query::group_settings(view, app, &conversation))?;
        let mut settings = settings.unwrap_or_else(|| GroupSettings::new(Default::default()));
        let picture =
            self.reader.read(shard, |view| self.reader.archives.texts.group_picture(view, app, &conversation))?;
        let stored = self.reader.read(shard, |view| pictures::of_group(view, app, &conversation))?;
        let picture_by = stored.and_then(|stored| self.known([&stored.by]).pop());
        // An import makes no group live, and refuses this key.
        settings.attributes.remove(chat::live::LIVE_ATTRIBUTE);
        settings.attributes.extend(picture.filter(|_| picture_by.is_some()).map(|url| (AVATAR.to_owned(), url)));
        let directory = self.reader.read(shard, |view| query::directory_of_group(view, app, &conversation))?;
        self.left_out.groups_linked_to_directories += u64::from(directory.is_some());
        let usual = GroupSettings::new(settings.kind);
        let permissions = |(name, PermissionSet { may, users }): (String, PermissionSet)| {
            let users = self.known(&users);
            (!users.is_empty()).then_some((name, PermissionsOfLine { may, users }))
        };
        let line = GroupLine {
            id: group.0.to_string(),
            name: record.name.clone().unwrap_or_default(),
            kind: settings.kind,
            created: Some(LineTime(record.created_ms)),
            // An import names the app as the creator if the line has none.
            created_by: self.known([&record.created_by]).pop().filter(|_| !is_system(&record.created_by)),
            picture_by: picture_by.filter(|user| user != SYSTEM),
            announcement: settings.announcement,
            attributes: settings.attributes,
            findable: self.reader.read(shard, |view| query::is_findable(view, app, &conversation))?,
            dissolved: settings.dissolved,
            ownerless: settings.admins.is_empty(),
            join: (settings.join != usual.join).then_some(settings.join),
            history: (settings.history != usual.history).then_some(settings.history),
            rights: (settings.rights != usual.rights).then_some(settings.rights),
            mute_all: settings.mute_all,
            slow_mode_ms: settings.slow_mode_ms,
            permissions: settings.permissions.into_iter().filter_map(permissions).collect(),
        };
        self.write(line)
    }

    fn memberships(&mut self, group: GroupId) -> Result<(), ExportStop> {
        let app = &self.reader.app.clone();
        let id = &ConversationId::Group(group);
        let shard = self.reader.shard_of(id);
        let now_ms = unix_ms();
        let settings = self.reader.read(shard, |view| query::group_settings(view, app, id))?;
        let hides_history = settings.is_some_and(|settings| settings.history == Visibility::SinceJoin);
        let line =
            |user: &UserId| MembershipLine { group: group.0.to_string(), user: user.to_string(), ..Default::default() };
        for (user, member) in self.reader.read_all(shard, |view, after| query::members(view, app, id, after, PAGE))? {
            // The writers of a live room never joined it, and an import could not fit them into a group.
            let is_writer = self.reader.read(shard, |view| query::is_live_writer(view, app, id, &user))?;
            if !is_writer && self.admit(&user)? {
                let texts = &self.reader.archives.texts;
                let nickname = self.reader.read(shard, |view| nickname(texts, view, (app, id, &user)))?;
                let reads_from = if hides_history { self.reader.reads_from(id, member.joined)? } else { None };
                self.write(MembershipLine {
                    role: (member.role != Role::Member).then_some(member.role),
                    nickname: nickname.unwrap_or_default(),
                    muted_until: (member.muted_until_ms > now_ms).then_some(LineTime(member.muted_until_ms)),
                    reads_from,
                    ..line(&user)
                })?;
            }
        }
        for (user, ban) in self.reader.read_all(shard, |view, after| query::bans(view, app, id, after, PAGE))? {
            if ban.until_ms > now_ms && self.admit(&user)? {
                self.write(MembershipLine { banned_until: Some(LineTime(ban.until_ms)), ..line(&user) })?;
            }
        }
        let requests = self.reader.read_all(shard, |view, after| query::join_requests(view, app, id, after, PAGE))?;
        self.left_out.requests_to_join += requests.len() as u64;
        Ok(())
    }
}
