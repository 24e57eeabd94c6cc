//! What administrators decide about a directory and its people. Each of these can be repeated after a failure.

use chat::app::is_forbidden_for_new;
use chat::directory::index::{DirectoryDomains, IndexChange};
use chat::directory::{DirectoryCommand, PersonStatus};
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, GroupId, ShardId, UserId};
use chat::provider::ProviderOwner;
use chat::state::{apps, provider, query};
use cluster::ShardView;
use futures_util::future::try_join_all;
use node_base::fresh_read::{read_failure, read_fresh};

use super::admission::person_of;
use super::facts::AT_ONCE;
use super::{Directory, DirectoryError, KnownPerson};
use crate::identity::{AccountFacts, Arrival, LinkReason, Source, is_in_domains};
use crate::registration::other_spelling;

impl Directory {
    /// Names the domains, and adds the accounts that have addresses in them to the index.
    pub async fn set_domains(&self, domains: &[String]) -> Result<(), DirectoryError> {
        let named = DirectoryDomains { domains: domains.to_vec() };
        self.submit(ShardId::META, DirectoryCommand::SetDomains { domains: named }).await?;
        let read = |meta: &ShardView| apps::may_have_typed_addresses(meta, &self.app);
        let may_be_typed = read_fresh(&self.cluster, ShardId::META, read).await?;
        let vouch = async |user: &UserId| {
            let Some(account) = self.accounts().facts(user).await? else { return Ok(()) };
            // Earlier releases stored the unverified addresses of logins, so those wait for the next login.
            let address = match account.person {
                Some(person) => person.details.profile.mail_address.filter(|_| person.record.is_provisioned),
                None => account.address.filter(|_| !may_be_typed),
            };
            let indexed = self.accounts().indexed(user).await?.address;
            let is_disputed = |address: &str| indexed == Some(self.accounts().disputed(address));
            match address.filter(|address| is_in_domains(address, domains) && !is_disputed(address)) {
                Some(address) => self.accounts().vouch(user, &address).await,
                None => Ok(()),
            }
        };
        for users in self.accounts().users().await?.chunks(AT_ONCE) {
            try_join_all(users.iter().map(&vouch)).await?;
        }
        Ok(())
    }

    /// Gives an account to an identity. With `is_new`, it makes the account.
    pub async fn link(&self, user: &UserId, source: Source, id: &str, is_new: bool) -> Result<(), DirectoryError> {
        let mut holders = self.people_named(&[self.identity_hash(source, id)]).await?;
        holders.retain(|holder| !holder.is_deleted());
        if let Some(holder) = holders.iter().find(|holder| holder.user != *user) {
            return Err(DirectoryError::Held(holder.user.clone()));
        }
        let account = match self.accounts().facts(user).await? {
            Some(_) if is_new && holders.is_empty() => {
                return Err(DirectoryError::Invalid("this account exists: choose another id for the new one"));
            }
            Some(account) => account,
            None if is_new => Box::pin(self.new_account(user)).await?,
            None => return Err(DirectoryError::Unknown),
        };
        self.require_not_foreign(&account)?;
        let before = person_of(&account);
        if before.is_deleted() || source == Source::Scim && before.record.is_provisioned && holders.is_empty() {
            return Err(DirectoryError::Invalid(
                "SCIM has or had another user for this account: unlink it with --scim first",
            ));
        }
        let owner = ProviderOwner::App(self.app.clone());
        let rules = read_fresh(&self.cluster, ShardId::META, |meta| provider::rules(meta, &owner, &self.name)).await?;
        // A confirmed subject may be from before the claim was chosen.
        let claim = if holders.is_empty() { &rules.subject_claim } else { &before.details.subject_claim };
        let chosen_claim = Some((claim.as_str(), id));
        let waiting = self.find_waiting(source, id).await?;
        let login = waiting.as_ref().map_or(user.as_str(), |waiting| &waiting.login);
        let address = waiting.as_ref().map_or(&before.details.claimed_address, |waiting| &waiting.address).as_deref();
        if let Some(address) = address.filter(|_| !account.is_vouched) {
            self.dispute(user, address).await?;
        }
        let arrival = Arrival { source, id, chosen_claim, login, address, is_verified: false };
        Box::pin(self.give_account(&account, &arrival, LinkReason::Administrator)).await?;
        Ok(self.accounts().end_logins(user).await?)
    }

    async fn dispute(&self, user: &UserId, address: &str) -> Result<(), ErrorCode> {
        self.accounts().change_index(user, IndexChange::Address(Some(self.accounts().disputed(address)))).await
    }

    async fn new_account(&self, user: &UserId) -> Result<AccountFacts, DirectoryError> {
        let is_taken = other_spelling(&self.cluster, &self.app, user).await.map_err(read_failure)?.is_some();
        if is_taken || is_forbidden_for_new(user) || chat::login::folded_id(user) != *user {
            return Err(DirectoryError::Invalid("the new account needs a free id without capital letters"));
        }
        self.check_user_limit().await?;
        Ok(AccountFacts::new(user.clone()))
    }

    fn require_not_foreign(&self, account: &AccountFacts) -> Result<(), DirectoryError> {
        if account.directory.as_ref().is_some_and(|owner| *owner != self.name) {
            return Err(DirectoryError::Invalid(
                "this account belongs to another directory: to move it, unlink it with --scim first",
            ));
        }
        Ok(())
    }

    /// Takes the account from its subject. It becomes a local one, unless SCIM has made it and `ends_scim` is false.
    pub async fn unlink(&self, account: &AccountFacts, ends_scim: bool) -> Result<(), DirectoryError> {
        let user = &account.user;
        let before = person_of(account);
        let stays = before.record.is_provisioned && !ends_scim;
        let mut wanted = before.clone();
        wanted.details.unlinked = wanted.details.subject.take().or(wanted.details.unlinked);
        wanted.details.claimed_address = None;
        let person = self.save(&before, wanted).await?;
        self.accounts().end_logins(user).await?;
        if stays {
            return Box::pin(self.follow_groups(&person, &[])).await;
        }
        Box::pin(self.leave_all_groups(user)).await?;
        // Or the same identity would get the account again by its address.
        if let Some(address) = &account.address {
            self.dispute(user, address).await?;
        }
        self.submit(self.home(user), DirectoryCommand::UnlinkAccount { user: user.clone() }).await?;
        self.submit(self.shard(), DirectoryCommand::ForgetPerson { user: user.clone() }).await?;
        Ok(())
    }

    /// Moves the identities and the directory's groups of an empty account to the right one, and deactivates it.
    pub async fn join(&self, empty: &KnownPerson, right: &AccountFacts) -> Result<(), DirectoryError> {
        self.require_not_foreign(right)?;
        let before = person_of(right);
        let is_repeated = empty.details.moved_to.as_ref() == Some(&right.user);
        if is_repeated && empty.details.login.is_empty() {
            return Ok(());
        }
        if !is_repeated && !empty.is_enabled() {
            return Err(DirectoryError::Disabled);
        }
        if !is_repeated && empty.record.is_provisioned && before.record.is_provisioned && !before.is_deleted() {
            return Err(DirectoryError::Invalid("both accounts have a SCIM user: delete one in the directory first"));
        }
        let groups = Box::pin(self.groups_of_empty(&empty.user)).await?;
        Box::pin(self.switch_account(empty, false)).await?;
        // A deleted person's subject and login name are free for another one.
        let mut moving = empty.clone();
        moving.record.status = PersonStatus::Deleted;
        moving.details.moved_to = Some(right.user.clone());
        let moving = self.save(empty, moving).await?;
        let person = self.save(&before, before.joined_by(empty)).await?;
        Box::pin(self.describe_account(&person)).await?;
        Box::pin(self.switch_account(&person, person.is_enabled())).await?;
        self.accounts().end_logins(&person.user).await?;
        if person.details.profile == empty.details.profile && person.details.profile.mail_address.is_some() {
            let address = self.accounts().indexed(&empty.user).await?.address;
            self.accounts().change_index(&person.user, IndexChange::Address(address)).await?;
        }
        for group in groups {
            let entry = self.group(group).await?.ok_or(ErrorCode::Unavailable)?;
            let [joining, leaving] = [&person.user, &empty.user].map(std::slice::from_ref);
            self.update_group(group, &entry, joining, leaving).await?;
        }
        let mut moved = KnownPerson { record: moving.record.clone(), ..KnownPerson::new(empty.user.clone()) };
        moved.details.moved_to = Some(right.user.clone());
        moved.details.profile.name.clone_from(&empty.details.profile.name);
        Box::pin(self.describe_account(&moved)).await?;
        self.save(&moving, moved).await.map(drop)
    }

    /// The directory's groups that the user is in. Fails if the user has any other conversation.
    async fn groups_of_empty(&self, user: &UserId) -> Result<Vec<GroupId>, DirectoryError> {
        let mut groups = Vec::new();
        for id in self.app_groups().possible_conversations(user).await? {
            let read = |view: &ShardView| query::role(view, &self.app, &id, user);
            let role = read_fresh(&self.cluster, self.cluster.conversation_shard(&self.app, &id), read).await?;
            match id {
                ConversationId::Group(_) if role.is_none() => {}
                ConversationId::Group(group) if self.group(group).await?.is_some() => groups.push(group),
                _ => {
                    let reason = "the account has conversations of its own, which would not move. To give them up, \
                                  unlink it, and link its identity to the right account";
                    return Err(DirectoryError::Invalid(reason));
                }
            }
        }
        Ok(groups)
    }

    async fn everybody(&self) -> Result<Vec<KnownPerson>, DirectoryError> {
        let mut all = Vec::new();
        let mut after = None;
        loop {
            let page = self.records(after.as_ref()).await?;
            let Some((last, _)) = page.last() else { return Ok(all) };
            after = Some(last.clone());
            all.extend(page.into_iter().filter_map(|(user, record)| self.open(user, record)));
        }
    }

    /// The users who have logged in by this directory.
    pub async fn users_with_subjects(&self) -> Result<Vec<UserId>, DirectoryError> {
        let people = self.everybody().await?.into_iter();
        Ok(people.filter(|person| person.details.subject.is_some()).map(|person| person.user).collect())
    }

    /// Ends the sessions, tickets and kept logins of those users.
    pub async fn end_all_logins(&self) -> Result<(), DirectoryError> {
        for users in self.users_with_subjects().await?.chunks(AT_ONCE) {
            try_join_all(users.iter().map(|user| self.accounts().end_logins(user))).await?;
        }
        Ok(())
    }

    /// Forgets all subjects, so that people find their accounts by address at their next login.
    pub async fn forget_subjects(&self) -> Result<(), DirectoryError> {
        for people in self.everybody().await?.chunks(AT_ONCE) {
            try_join_all(people.iter().map(|person| self.save(person, person.without_subject()))).await?;
        }
        Ok(())
    }
}
