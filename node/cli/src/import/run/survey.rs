//! Compares the whole folder with the cluster before anything is written. The import stops if it is in doubt who a
//! person is, or if messages would get readers that they do not have at the source.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::atomic::AtomicU64;

use chat::group::Visibility;
use chat::ids::{ConversationId, UserId};
use chat::limits;
use chat::user::AccountKind;
use chat::wire::{Body, Mentions};
use node_control::imports::{HistoryPart, ImportPeople, PartLine, PersonFate, ReadersDifference, SourceReaders};
use node_interchange::{
    CheckReport, CheckedGroup, CheckedLine, CheckedMembership, CheckedMessage, CheckedUser, FolderError,
};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use super::requests::{ImportTarget, to_json};
use super::{ImportRunArgs, READ_AHEAD, interrupted, read_lines};
use crate::import::check::{open_folder, unreadable_folder};
use crate::import::readable::FolderReach;
use crate::{Code, CommandFailure, Exit};

/// Messages of which the node is asked at once whether they are new.
const ASKED_AT_ONCE: usize = 2_000;

const PEOPLE_NEXT: &str = "\
if this is a second server, convert it with --source NAME; in an export of Campanile, change the source in manifest.json
  other people: give them free ids in user-ids.txt and convert again; if the address is the same, add --keep-apart USER
  the same people: add --domain with the domain of their addresses, or confirm all of them with --accept-existing";
const READERS_NEXT: &str = "\
if this is a second server, convert it with --source NAME
  otherwise have these groups changed, and run campanile user deactivate for those who have left
  for a guest, run campanile user kind USER limited
  if members who joined later must not read the earlier messages, leave their group out of the export
  or confirm all of it with --accept-readers";

struct FolderGroup {
    line: Box<CheckedGroup>,
    memberships: Vec<CheckedMembership>,
    first: Option<CheckedMessage>,
}

/// A group whose readers differ, or that has members who must not read older messages.
struct GroupDoubt {
    name: String,
    readers: SourceReaders,
    reasons: Vec<String>,
    /// Most differences only matter once a message is known to be new.
    matters: bool,
    /// Of its members here, the one who joined last at the source, with the time from which that one reads.
    /// It is taken once an older message is known to be new.
    last_joined: Option<(UserId, u64)>,
}

impl GroupDoubt {
    fn waits_for_any_message(&self) -> bool {
        !self.matters && !self.reasons.is_empty()
    }

    fn is_undecided(&self) -> bool {
        self.waits_for_any_message() || self.last_joined.is_some()
    }

    fn is_before_last_join(&self, message: &CheckedMessage) -> bool {
        self.last_joined.as_ref().is_some_and(|(_, time_ms)| message.time_ms < *time_ms)
    }
}

struct FolderSurvey<'a> {
    target: &'a ImportTarget,
    /// By the ids in the folder.
    fates: BTreeMap<UserId, PersonFate>,
    /// Active accounts of people who are deactivated at the source.
    leavers: Vec<UserId>,
    /// Full accounts of people who are guests at the source.
    guests: Vec<UserId>,
}

/// Returns the accounts of the people who have another id in the folder, by that id.
pub(super) async fn check(
    args: &ImportRunArgs,
    target: &ImportTarget,
    rules: &ImportPeople,
) -> Result<BTreeMap<UserId, UserId>, CommandFailure> {
    let mut users: Vec<CheckedUser> = Vec::new();
    let mut groups = BTreeMap::new();
    let mut reach = FolderReach::default();
    let mut lines = FolderLines::open(&args.folder)?;
    while let Some(read) = lines.read().await? {
        read.iter().for_each(|line| reach.add(line));
        read.into_iter().for_each(|line| outline(line, &mut users, &mut groups));
    }
    if !args.accept_unreadable {
        reach.check(&rules.source)?;
    }
    if let Some(unknown) = rules.keep_apart.iter().find(|id| users.iter().all(|person| person.user != **id)) {
        return Err(CommandFailure::new(
            Code::Argument,
            Exit::Usage,
            format!("--keep-apart: the folder has no user {unknown}"),
        ));
    }
    let mut survey = FolderSurvey { target, fates: BTreeMap::new(), leavers: Vec::new(), guests: Vec::new() };
    Box::pin(survey.check_people(&users, rules)).await?;
    // The ids of the other services are unique among all servers.
    let has_names_for_ids = matches!(rules.source.split(':').next(), Some("mattermost" | "whatsapp"));
    let mut doubts = BTreeMap::new();
    for (id, group) in groups {
        let doubt = Box::pin(survey.compare_group(&id, group, has_names_for_ids)).await?;
        doubts.extend(doubt.map(|doubt| (id, doubt)));
    }
    Box::pin(survey.keep_what_matters(&args.folder, &mut doubts)).await?;
    if !args.accept_readers {
        let groups = doubts.values().map(|doubt| format!("{}: {}", doubt.name, doubt.reasons.join("; ")));
        let leavers = survey.leavers.iter().map(|user| format!("{user} is deactivated at the source, and active here"));
        let guests = survey.guests.iter().map(|user| format!("{user} is a guest at the source, and not limited here"));
        let all = groups.chain(leavers).chain(guests).collect();
        stop_for(all, "messages would get more readers than at the source", READERS_NEXT)?;
    }
    for (id, doubt) in doubts {
        survey.difference(&id, &SourceReaders { is_accepted: true, ..doubt.readers }).await?;
    }
    let other_id = |(in_folder, fate): (UserId, PersonFate)| match fate {
        PersonFate::Exists(account) if account != in_folder => Some((in_folder, account)),
        _ => None,
    };
    Ok(survey.fates.into_iter().filter_map(other_id).collect())
}

fn stop_for(doubts: Vec<String>, why: &str, next: &str) -> Result<(), CommandFailure> {
    if doubts.is_empty() {
        return Ok(());
    }
    let failure = CommandFailure::new(Code::Import, Exit::Failed, format!("nothing was imported: {why}")).next(next);
    Err(doubts.into_iter().fold(failure, CommandFailure::detail))
}

fn outline(line: CheckedLine, users: &mut Vec<CheckedUser>, groups: &mut BTreeMap<ConversationId, FolderGroup>) {
    match line {
        CheckedLine::User(user) => users.push(user),
        CheckedLine::Group(line) => {
            groups.insert(line.group.into(), FolderGroup { line, memberships: Vec::new(), first: None });
        }
        CheckedLine::Membership(membership) => {
            if let Some(group) = groups.get_mut(&ConversationId::from(membership.group)) {
                group.memberships.push(membership);
            }
        }
        CheckedLine::Message(message) => {
            if let Some(group) = groups.get_mut(&message.conversation).filter(|group| group.first.is_none()) {
                group.first = Some(CheckedMessage { edited_ms: None, ..without_content(*message) });
            }
        }
        CheckedLine::File(_) | CheckedLine::Reaction(_) => {}
    }
}

/// What the node needs to tell whether the message or its edit is new.
fn without_content(mut message: CheckedMessage) -> CheckedMessage {
    message.only_to.truncate(1);
    let body = Body::Text { text: String::new() };
    CheckedMessage { body, mentions: Mentions::default(), poll_result: None, metadata: None, ..message }
}

fn reasons(found: &ReadersDifference) -> Vec<String> {
    let strangers: Vec<&str> = found.strangers.iter().map(UserId::as_str).collect();
    let all = [
        (found.is_easier_to_join, "it is easier to join here than at the source".to_owned()),
        (found.shows_more_history, "only here do new members read earlier messages".to_owned()),
        (!strangers.is_empty(), format!("members only here: {}", strangers.join(", "))),
    ];
    all.into_iter().filter_map(|(applies, reason)| applies.then_some(reason)).collect()
}

impl FolderSurvey<'_> {
    async fn check_people(&mut self, users: &[CheckedUser], rules: &ImportPeople) -> Result<(), CommandFailure> {
        let target = self.target;
        let mut doubts = Vec::new();
        // For each account its person, and true if that one joins it now.
        let mut holders: BTreeMap<UserId, (&UserId, bool)> = BTreeMap::new();
        for users in users.chunks(limits::API_USERS) {
            let request = to_json(&ImportPeople { users: users.to_vec(), ..rules.clone() });
            let forecasts = Box::pin(target.send(target.admin.forecast_people(&target.app, &request))).await?;
            for (person, forecast) in users.iter().zip(forecasts) {
                let who = format!("{} ({})", person.user, person.email.as_deref().unwrap_or("no mail address"));
                match &forecast.fate {
                    PersonFate::Conflict(account) => {
                        doubts.push(format!("{who}: the account {account} {}", forecast.doubt))
                    }
                    PersonFate::Exists(account) => {
                        self.leavers.extend(forecast.stays_active.then(|| account.clone()));
                        if person.kind == AccountKind::Limited && !person.deactivated {
                            let here = Box::pin(target.send(target.admin.user(&target.app, account))).await?;
                            self.guests.extend((here["kind"] != "limited").then(|| account.clone()));
                        }
                        let other = holders.insert(account.clone(), (&person.user, forecast.joins));
                        if let Some((other, _)) = other.filter(|(_, joins)| *joins || forecast.joins) {
                            doubts.push(format!("{who}: the account {account} would also be that of {other}"));
                        }
                    }
                    PersonFate::Created | PersonFate::Erased | PersonFate::Refused => {}
                }
                self.fates.insert(person.user.clone(), forecast.fate);
            }
        }
        stop_for(doubts, "it is not certain whether these people own the existing accounts", PEOPLE_NEXT)
    }

    /// `None` for a person who is left out.
    fn account(&self, in_folder: &UserId) -> Option<UserId> {
        match self.fates.get(in_folder) {
            Some(PersonFate::Exists(account)) => Some(account.clone()),
            Some(PersonFate::Created) | None => Some(in_folder.clone()),
            Some(_) => None,
        }
    }

    async fn difference(
        &self,
        id: &ConversationId,
        readers: &SourceReaders,
    ) -> Result<ReadersDifference, CommandFailure> {
        let call = self.target.admin.compare_readers(&self.target.app, id, &to_json(readers));
        Ok(Box::pin(self.target.send(call)).await?)
    }

    async fn compare_group(
        &self,
        id: &ConversationId,
        group: FolderGroup,
        has_names_for_ids: bool,
    ) -> Result<Option<GroupDoubt>, CommandFailure> {
        let FolderGroup { line, memberships, first } = group;
        let accounts = |is_banned: bool| -> BTreeSet<UserId> {
            let listed = memberships.iter().filter(|membership| (membership.banned_until_ms > 0) == is_banned);
            listed.filter_map(|membership| self.account(&membership.user)).collect()
        };
        let hides_history = line.settings.history == Visibility::SinceJoin;
        let reads_from_ms: BTreeMap<UserId, u64> = memberships
            .iter()
            .filter(|membership| hides_history && membership.reads_from_ms > 0 && membership.banned_until_ms == 0)
            .filter_map(|membership| Some((self.account(&membership.user)?, membership.reads_from_ms)))
            .collect();
        let readers = SourceReaders {
            join: line.settings.join,
            history: line.settings.history,
            members: accounts(false),
            banned: accounts(true),
            late_members: reads_from_ms.keys().cloned().collect(),
            is_accepted: false,
        };
        let found = self.difference(id, &readers).await?;
        let mut reasons = reasons(&found);
        // A later export of the same channel begins with a message that is here.
        let is_odd =
            found.has_other_members || first.as_ref().is_some_and(|first| first.time_ms < found.imported_until_ms);
        let is_other_group = has_names_for_ids
            && found.gets_members
            && is_odd
            && (first.is_none() || self.is_any_new(id, Vec::from_iter(first)).await?);
        if is_other_group {
            reasons.push("it has another history here, which its new members would read".to_owned());
        }
        let late_members = reads_from_ms.into_iter().filter(|(user, _)| found.late_members.contains(user));
        let last_joined = late_members.max_by_key(|(_, time_ms)| *time_ms);
        let doubt = GroupDoubt { name: line.name, readers, reasons, matters: is_other_group, last_joined };
        Ok((doubt.matters || doubt.is_undecided()).then_some(doubt))
    }

    /// Keeps the groups to which the import would add something that the wrong people read. It reads the folder again,
    /// as long as one of them is undecided.
    async fn keep_what_matters(
        &self,
        folder: &Path,
        doubts: &mut BTreeMap<ConversationId, GroupDoubt>,
    ) -> Result<(), CommandFailure> {
        let mut lines = FolderLines::open(folder)?;
        let mut waiting: BTreeMap<ConversationId, Vec<CheckedMessage>> = BTreeMap::new();
        let mut is_read = false;
        while !is_read && doubts.values().any(GroupDoubt::is_undecided) {
            let read = lines.read().await?;
            is_read = read.is_none();
            for line in read.unwrap_or_default() {
                if let CheckedLine::Message(message) = line
                    && let Some(doubt) = doubts.get(&message.conversation)
                    && (doubt.waits_for_any_message() || doubt.is_before_last_join(&message))
                {
                    waiting.entry(message.conversation.clone()).or_default().push(without_content(*message));
                }
            }
            if is_read || waiting.values().map(Vec::len).sum::<usize>() >= ASKED_AT_ONCE {
                for (id, messages) in std::mem::take(&mut waiting) {
                    let doubt = doubts.get_mut(&id).expect("only the messages of groups in doubt wait");
                    Box::pin(self.decide(&id, doubt, messages)).await?;
                }
            }
        }
        doubts.retain(|_, doubt| doubt.matters);
        Ok(())
    }

    /// Notes what follows for the group if any of these messages is new.
    async fn decide(
        &self,
        id: &ConversationId,
        doubt: &mut GroupDoubt,
        messages: Vec<CheckedMessage>,
    ) -> Result<(), CommandFailure> {
        // Late members are not shown the edits of messages that are hidden from them.
        let older: Vec<CheckedMessage> = messages
            .iter()
            .filter(|message| doubt.is_before_last_join(message))
            .map(|message| CheckedMessage { edited_ms: None, ..message.clone() })
            .collect();
        if !older.is_empty()
            && self.is_any_new(id, older).await?
            && let Some((user, _)) = doubt.last_joined.take()
        {
            doubt.reasons.push(format!("members who joined later, such as {user}, would read earlier messages"));
            doubt.matters = true;
        }
        if doubt.waits_for_any_message() {
            doubt.matters = self.is_any_new(id, messages).await?;
        }
        Ok(())
    }

    async fn is_any_new(&self, id: &ConversationId, messages: Vec<CheckedMessage>) -> Result<bool, CommandFailure> {
        // The node leaves out the messages of those who have no account yet.
        if messages.iter().any(|message| self.fates.get(&message.from) == Some(&PersonFate::Created)) {
            return Ok(true);
        }
        let line = |message: CheckedMessage| {
            let from = self.account(&message.from)?;
            Some(PartLine::Message(Box::new(CheckedMessage { from, ..message })))
        };
        let part = HistoryPart { lines: messages.into_iter().filter_map(line).collect(), files: BTreeMap::new() };
        let call = self.target.admin.wanted_files(&self.target.app, id, &to_json(&part));
        Ok(!Box::pin(self.target.send(call)).await?.messages.is_empty())
    }
}

/// One reading of the folder, on the blocking pool.
struct FolderLines {
    lines: mpsc::Receiver<Vec<CheckedLine>>,
    reading: JoinHandle<Result<CheckReport, FolderError>>,
}

impl FolderLines {
    fn open(folder: &Path) -> Result<Self, CommandFailure> {
        let reader = open_folder(folder)?;
        let (sender, lines) = mpsc::channel(READ_AHEAD);
        Ok(Self {
            lines,
            reading: tokio::task::spawn_blocking(move || read_lines(reader, &sender, &AtomicU64::new(0))),
        })
    }

    /// Returns `None` once, at the end.
    async fn read(&mut self) -> Result<Option<Vec<CheckedLine>>, CommandFailure> {
        let read = self.lines.recv().await;
        if read.is_none() {
            (&mut self.reading).await.map_err(interrupted)?.map_err(unreadable_folder)?;
        }
        Ok(read)
    }
}
