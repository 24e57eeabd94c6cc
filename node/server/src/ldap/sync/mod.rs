//! Keeps accounts as their directory describes them. The leader of the metadata shard asks each directory in rounds.
//!
//! A round first finds out who is disabled, which takes few searches. Then it reads the names and groups of some people.

mod core;

use std::collections::HashMap;
use std::time::Duration;

use chat::ids::{AppId, ShardId};
use chat::limits;
use chat::provider::ProviderOwner;
use node_auth::directory::{AdmissionRules, Directory, DirectoryError, ListedPerson};
use node_base::operator_error::OperatorRefusal;
use node_control::ldap::{LdapSync, LdapSyncResult};
use security::SecurityLog;
use tokio::task::JoinHandle;
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::reader::LdapReader;
use super::users::outside_identity;
use super::{LdapService, OpenedLdap};

pub(super) use self::core::{AccountStep, CheckedAccount};

const INTERVAL: Duration = Duration::from_millis(limits::LDAP_SYNC_MS);

impl LdapService {
    /// Runs as long as the node does. A slow directory delays no other.
    pub(crate) async fn run_sync(self) {
        let mut running: HashMap<ProviderOwner, JoinHandle<()>> = HashMap::new();
        let mut clock = interval(INTERVAL);
        loop {
            clock.tick().await;
            running.retain(|_, task| !task.is_finished());
            for (owner, _) in self.directories().into_iter().filter(|_| self.leads()) {
                running.entry(owner.clone()).or_insert_with(|| actix::spawn(Box::pin(self.clone().follow(owner))));
            }
        }
    }

    fn leads(&self) -> bool {
        self.parts.cluster.leader(ShardId::META) == Some(self.parts.cluster.node())
    }

    /// Makes rounds while this node leads and the directory exists. A warning is logged when it changes.
    async fn follow(self, owner: ProviderOwner) {
        let mut clock = interval(INTERVAL);
        clock.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut logged = None;
        for round in 0..usize::MAX {
            clock.tick().await;
            let Some(directory) = self.directory_id(&owner).filter(|_| self.leads()) else { return };
            let result = Box::pin(self.sync(&owner, LdapSync::default(), round)).await;
            let warning = result.map_or_else(|refusal| Some(refusal.message), LdapSyncResult::warning);
            match &warning {
                _ if warning == logged => {}
                Some(problem) => {
                    tracing::warn!(
                        event = "ldap_sync_failed",
                        %owner,
                        %directory,
                        %problem,
                        "cannot sync accounts with the directory"
                    );
                }
                None => {
                    tracing::info!(
                        event = "ldap_sync_works",
                        %owner,
                        %directory,
                        "accounts are syncing with the directory again"
                    )
                }
            }
            logged = warning;
        }
    }

    /// Makes one round. Its number decides whose names and groups are read.
    pub(crate) async fn sync(
        &self,
        owner: &ProviderOwner,
        wanted: LdapSync,
        round: usize,
    ) -> Result<LdapSyncResult, OperatorRefusal> {
        let ldap = self.current(owner).await?;
        let mut reader = self.connect(&ldap).await?;
        let result = match owner {
            ProviderOwner::App(app) => Box::pin(self.sync_users(app, &ldap, &mut reader, wanted, round)).await?,
            ProviderOwner::Staff => Box::pin(self.sync_staff(&ldap, &mut reader, wanted)).await?,
        };
        reader.close().await;
        Ok(result)
    }

    async fn sync_users(
        &self,
        app: &AppId,
        ldap: &OpenedLdap,
        reader: &mut LdapReader<'_>,
        wanted: LdapSync,
        round: usize,
    ) -> Result<LdapSyncResult, OperatorRefusal> {
        let accounts = self.accounts(app, ldap);
        let people =
            all_people(&accounts).await.map_err(|error| OperatorRefusal::new(error.code(), error.to_string()))?;
        let checked: Vec<CheckedAccount<'_>> = people.iter().map(checked_account).collect();
        let steps = read_steps(reader, &checked, wanted).await?;
        let mut result = LdapSyncResult { checked: people.len(), ..LdapSyncResult::default() };
        let mut present: Vec<&str> = Vec::new();
        for ((person, account), step) in people.iter().zip(&checked).zip(steps) {
            let is_enabled = step == AccountStep::Enable;
            match step {
                AccountStep::Keep => present.extend(account.is_enabled.then_some(account.subject)),
                AccountStep::Hold => result.held += 1,
                _ => match Box::pin(self.set_enabled(ldap, &accounts, &person.user, is_enabled)).await {
                    Ok(_) if is_enabled => result.enabled += 1,
                    Ok(_) => result.disabled += 1,
                    Err(error) => result.note(error),
                },
            }
        }
        // The next round must not be late because of names.
        let deadline = Instant::now() + INTERVAL;
        for subject in present[core::turn(present.len(), round)].iter().take_while(|_| Instant::now() < deadline) {
            if let Err(problem) = Box::pin(refresh(&accounts, reader, subject, &self.parts.security)).await {
                result.note(problem);
            }
        }
        Ok(result)
    }
}

/// Asks the directory about all of the accounts.
pub(super) async fn read_steps(
    reader: &mut LdapReader<'_>,
    accounts: &[CheckedAccount<'_>],
    wanted: LdapSync,
) -> Result<Vec<AccountStep>, OperatorRefusal> {
    let subjects: Vec<&str> = accounts.iter().map(|account| account.subject).collect();
    let found = reader.disabled_of(&subjects).await?;
    if found.is_empty() && !wanted.accept_missing {
        reader.require_people().await?;
    }
    Ok(core::steps(accounts, &found, wanted.accept_missing))
}

/// The people who have logged in.
async fn all_people(accounts: &Directory) -> Result<Vec<ListedPerson>, DirectoryError> {
    let mut people: Vec<ListedPerson> = Vec::new();
    loop {
        let page = accounts.people(people.last().map(|person| &person.user)).await?;
        if page.is_empty() {
            people.retain(|person| person.subject.is_some());
            return Ok(people);
        }
        people.extend(page);
    }
}

fn checked_account(person: &ListedPerson) -> CheckedAccount<'_> {
    CheckedAccount { subject: person.subject.as_deref().unwrap_or_default(), is_enabled: person.is_enabled }
}

/// Updates the name, the mail address and the groups of one person.
async fn refresh(
    accounts: &Directory,
    reader: &mut LdapReader<'_>,
    subject: &str,
    security: &SecurityLog,
) -> Result<(), OperatorRefusal> {
    let Some(person) = reader.person_of_subject(subject).await? else { return Ok(()) };
    let groups = reader.groups_of(&person).await?;
    let rules = AdmissionRules { creates: false, takes_over: false, security };
    let admitted = accounts.admit(&outside_identity(person, groups), rules).await;
    admitted.map(drop).map_err(|error| OperatorRefusal::new(error.code(), error.to_string()))
}
