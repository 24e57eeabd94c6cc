//! Gives the people of the source their accounts, and remembers who got which. So a person keeps the account when the
//! source changes the name, and an erased person does not return under another one.

use chat::app::is_forbidden_for_new;
use chat::command::{Command, Outcome, UserCommand};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::import::ImportCommand;
use chat::limits;
use chat::login::folded_id;
use chat::state::{apps, query};
use chat::user::{AccountKind, Profile, check_profile};
use cluster::ShardView;
use cluster::outcome::propose_for;
use futures_util::{StreamExt, TryStreamExt, stream};
use node_auth::directory::AppAccounts;
use node_auth::identity::{ImportFacts, ImportVerdict, decide_import, is_in_domains, read_domain};
use node_auth::registration::{self, RegistrationError};
use node_base::apps::quota;
use node_base::clock::unix_ms;
use node_base::names::{NamedBy, profile_name};
use node_base::operator_error::OperatorRefusal;
use node_control::imports::{ImportPeople, PersonFate, PersonForecast};
use node_interchange::{CheckedUser, OWN_SOURCE};
use storage::{StorageError, TextKind, Texts};
use uuid::Uuid;

use super::notes::PersonNote;
use super::{ImportService, stopping, unreadable};
use crate::people::address;
use crate::people::search::FoundUser;

/// People whose accounts are created at once.
const AT_ONCE: usize = 16;
/// An account that is created this long after a run began to create it is somebody else's.
const CREATION_MS: u64 = 3 * limits::REQUEST_TIMEOUT_MS;

/// What is decided about a person. Nothing of it is written yet.
pub(crate) struct PersonPlan {
    person: CheckedUser,
    /// The wished id, as an account here spells it.
    spelled: UserId,
    verdict: ImportVerdict,
    stays_active: bool,
    /// The folder is an export of this app, so its ids are those of the accounts.
    is_own: bool,
    /// An interrupted run has created the account.
    is_unfinished: bool,
    /// The folder's word counts for the address.
    vouches: bool,
    note: PersonNote,
    is_note_new: bool,
    note_id: Uuid,
}

/// The existing account that the person gets.
fn account_of(verdict: &ImportVerdict) -> Option<&UserId> {
    match verdict {
        ImportVerdict::Known(user) | ImportVerdict::Join(user) | ImportVerdict::Accepted(user) => Some(user),
        ImportVerdict::Create | ImportVerdict::Erased | ImportVerdict::Doubt { .. } => None,
    }
}

fn address_refusal(code: ErrorCode) -> OperatorRefusal {
    OperatorRefusal::new(code, "the accounts of a mail address cannot be read or changed")
}

impl PersonPlan {
    pub(crate) fn forecast(&self) -> PersonForecast {
        let (fate, doubt) = match &self.verdict {
            ImportVerdict::Doubt { account, reason } => (PersonFate::Conflict(account.clone()), *reason),
            ImportVerdict::Erased => (PersonFate::Erased, ""),
            other => (account_of(other).cloned().map_or(PersonFate::Created, PersonFate::Exists), ""),
        };
        let joins = matches!(self.verdict, ImportVerdict::Join(_) | ImportVerdict::Accepted(_));
        PersonForecast { fate, doubt: doubt.to_owned(), joins, stays_active: self.stays_active }
    }

    /// What the audit log must have before the plan is carried out.
    pub(crate) fn decision(&self) -> Option<String> {
        let by = match self.verdict {
            ImportVerdict::Accepted(_) => "accept_existing",
            ImportVerdict::Join(_) => "address",
            _ if self.stays_active => "accept_readers",
            _ => return None,
        };
        let CheckedUser { user, deactivated, .. } = &self.person;
        Some(format!("user={} by={by} in_folder={user} has_left={deactivated}", account_of(&self.verdict)?))
    }
}

impl ImportService {
    /// Decides about each person, in their order.
    pub(crate) async fn plan_people(
        &self,
        app: &AppId,
        people: &ImportPeople,
    ) -> Result<Vec<PersonPlan>, OperatorRefusal> {
        self.require_ready(app)?;
        if people.users.len() > limits::API_USERS {
            return Err(OperatorRefusal::invalid(format!("users: at most {}", limits::API_USERS)));
        }
        let mut noted = people.users.iter().filter_map(|person| person.email.as_ref()).chain(&people.origin);
        if noted.any(|text| text.len() > limits::IMPORT_ID_BYTES) {
            return Err(OperatorRefusal::invalid(format!("email, origin: at most {} bytes", limits::IMPORT_ID_BYTES)));
        }
        let domains: Result<Vec<String>, String> = people.domains.iter().map(|text| read_domain(text)).collect();
        let domains = domains.map_err(OperatorRefusal::invalid)?;
        self.await_shards((1..=self.cluster.shards()).map(ShardId).collect()).await?;
        let addresses: Vec<String> = people.users.iter().filter_map(|person| person.email.clone()).collect();
        let holders = self.user_search.address_holders(app, addresses.iter().map(String::as_str)).await;
        let holders = holders.map_err(address_refusal)?;
        let plan = |person| Box::pin(self.plan_person(app, person, people, (&domains, &holders)));
        let plans = stream::iter(&people.users).map(plan);
        plans.buffered(AT_ONCE).try_collect().await
    }

    async fn plan_person(
        &self,
        app: &AppId,
        person: &CheckedUser,
        run: &ImportPeople,
        (domains, holders): (&[String], &[FoundUser]),
    ) -> Result<PersonPlan, OperatorRefusal> {
        let is_own = run.origin == Some(Texts::new(self.vault.clone()).export_origin(app));
        let (spelled, exists) = self.spelling(app, &person.user).await?;
        let (last, note_id) = self.last_note(app, person.id).await?;
        let mut facts = ImportFacts {
            address: person.email.clone(),
            has_left: person.deactivated,
            namesake: exists.then(|| spelled.clone()),
            domains: domains.to_vec(),
            accepts_existing: run.accept_existing,
            keeps_apart: run.keep_apart.contains(&person.user),
            ..ImportFacts::default()
        };
        let last_origin = last.as_ref().and_then(|last| last.origin.clone());
        if let Some(record) = self.remembered(app, person.id).await?.filter(|_| !is_own) {
            facts.known = self.open(&record).and_then(|id| UserId::new(id).ok());
            facts.is_erased = facts.known.is_none();
        } else {
            facts.is_erased = self.is_erased(app, &spelled).await?;
            facts.is_namesake_own = is_own || self.was_created_for(app, &spelled, last.as_ref()).await?;
            Box::pin(self.find_holders(app, &run.source, &mut facts)).await?;
            let address = person.email.as_deref().map(str::to_lowercase);
            for holder in holders.iter().filter(|holder| !is_own && Some(&holder.name) == address.as_ref()) {
                if self.remembered(app, self.claim_id(app, &run.source, &holder.user)).await?.is_none() {
                    facts.unvouched = Some(holder.user.clone());
                }
            }
        }
        if let Some(known) = &facts.known {
            facts.is_erased = self.is_erased(app, known).await?;
            facts.known_address = match &last {
                Some(last) => last.address.clone(),
                // Earlier releases kept no notes.
                None => self.address_of(app, known).await?,
            };
            facts.wishes_other_id = *known != spelled && last.as_ref().is_none_or(|last| last.wish != person.user);
            facts.has_other_origin = last_origin.is_some() && last_origin != run.origin;
        }
        let verdict = decide_import(&facts);
        let stays_active = match account_of(&verdict) {
            Some(account) if person.deactivated => self.is_active(app, account).await?,
            _ => false,
        };
        // An export also has the addresses that users typed in themselves.
        let is_export = run.source == OWN_SOURCE || run.origin.is_some();
        let is_named = person.email.as_ref().is_some_and(|address| is_in_domains(address, domains));
        let vouches = is_named || !is_export && !run.source.is_empty();
        let address = facts.address.or(facts.known_address);
        let note = PersonNote { wish: person.user.clone(), address, origin: run.origin.clone(), creating_ms: None };
        let is_note_new = last.is_none_or(|last| note != PersonNote { creating_ms: None, ..last });
        Ok(PersonPlan {
            person: person.clone(),
            spelled,
            verdict,
            stays_active,
            is_own,
            is_unfinished: facts.is_namesake_own && !is_own,
            vouches,
            note,
            is_note_new,
            note_id,
        })
    }

    /// The id as an account or an erased user spells it, and true if the account exists.
    async fn spelling(&self, app: &AppId, wish: &UserId) -> Result<(UserId, bool), OperatorRefusal> {
        let spelled = registration::other_spelling(&self.cluster, app, wish).await.map_err(unreadable)?;
        let mut user = spelled.unwrap_or_else(|| wish.clone());
        let home = self.cluster.home_shard(app, &user);
        let exists = self.read(home, |view| query::account(view, app, &user)).await?.is_some();
        let ignores_capitals = registration::ignores_capitals(&self.cluster, app).map_err(unreadable)?;
        if !exists && ignores_capitals && self.vault.subject(app, &folded_id(&user)).is_err() {
            user = folded_id(&user);
        }
        Ok((user, exists))
    }

    /// True if the account is just as a run made it that was interrupted before it remembered the account.
    async fn was_created_for(
        &self,
        app: &AppId,
        user: &UserId,
        note: Option<&PersonNote>,
    ) -> Result<bool, OperatorRefusal> {
        let Some(PersonNote { wish, address, creating_ms: Some(begun_ms), .. }) = note else { return Ok(false) };
        let home = self.cluster.home_shard(app, user);
        let Some(account) = self.read(home, |view| query::account(view, app, user)).await? else { return Ok(false) };
        Ok(wish == user
            && account.password.is_none()
            && account.created_ms.abs_diff(*begun_ms) <= CREATION_MS
            && self.read(home, |view| query::linked_account(view, app, user)).await?.is_none()
            && self.has_address(app, user, address.as_deref()).await?)
    }

    /// Adds the accounts that have the person's address. Two ids of one source are two people, whatever their addresses.
    async fn find_holders(&self, app: &AppId, source: &str, facts: &mut ImportFacts) -> Result<(), OperatorRefusal> {
        let Some(address) = facts.address.clone() else { return Ok(()) };
        let texts = Texts::new(self.vault.clone());
        let accounts = AppAccounts { cluster: &self.cluster, texts: &texts, app };
        for user in accounts.vouched(&address).await.map_err(address_refusal)? {
            let is_claimed = self.remembered(app, self.claim_id(app, source, &user)).await?.is_some();
            if is_claimed || self.is_erased(app, &user).await? {
                continue;
            }
            if self.is_active(app, &user).await? {
                facts.vouched.push(user);
            } else {
                facts.vouched_inactive.push(user);
            }
        }
        Ok(())
    }

    /// Returns what became of each person, in their order.
    pub(crate) async fn write_people(
        &self,
        app: &AppId,
        source: &str,
        plans: &[PersonPlan],
    ) -> Result<Vec<PersonFate>, OperatorRefusal> {
        quota::load_remote_counts(&self.cluster, app).await;
        let fates = stream::iter(plans).map(|plan| Box::pin(self.write_person(app, source, plan)));
        fates.buffered(AT_ONCE).try_collect().await
    }

    /// After an interruption between any two steps, the next run comes to the same account.
    async fn write_person(&self, app: &AppId, source: &str, plan: &PersonPlan) -> Result<PersonFate, OperatorRefusal> {
        let person = &plan.person;
        let fate = match plan.forecast().fate {
            PersonFate::Created => Box::pin(self.create(app, plan)).await?,
            other => other,
        };
        if person.kind != AccountKind::Person && (fate == PersonFate::Created || plan.is_unfinished) {
            let set = propose_for(&self.cluster, app, &person.user, UserCommand::SetKind { kind: person.kind }).await;
            set.map_err(|code| OperatorRefusal::new(code, format!("the kind of {} cannot be set", person.user)))?;
        }
        let account = match &fate {
            PersonFate::Conflict(_) | PersonFate::Refused => return Ok(fate),
            _ if plan.is_own => return Ok(fate),
            PersonFate::Exists(account) => account,
            PersonFate::Created => &person.user,
            PersonFate::Erased => &plan.spelled,
        };
        if plan.is_note_new && matches!(fate, PersonFate::Exists(_)) {
            self.add_note(app, plan.note_id, account, &plan.note).await?;
        }
        self.remember(app, person.id, account, account.as_str().as_bytes()).await?;
        if fate == PersonFate::Erased {
            return Ok(fate);
        }
        self.remember(app, self.claim_id(app, source, account), account, &[]).await?;
        if let Some(address) = person.email.as_deref().filter(|_| plan.vouches)
            && (fate == PersonFate::Created || self.has_address(app, account, Some(address)).await?)
        {
            let accounts = AppAccounts { cluster: &self.cluster, texts: &Texts::new(self.vault.clone()), app };
            Box::pin(accounts.vouch(account, address)).await.map_err(address_refusal)?;
        }
        Ok(fate)
    }

    pub(super) async fn read<T>(
        &self,
        shard: ShardId,
        read: impl Fn(&ShardView) -> Result<T, StorageError>,
    ) -> Result<T, OperatorRefusal> {
        self.cluster.reading(shard, read).await.ok_or_else(stopping)?.map_err(unreadable)
    }

    async fn is_erased(&self, app: &AppId, user: &UserId) -> Result<bool, OperatorRefusal> {
        let erasure = self.read(self.cluster.home_shard(app, user), |view| query::erasure(view, app, user)).await?;
        Ok(erasure.is_some() || self.vault.subject(app, user).is_err())
    }

    pub(super) async fn is_active(&self, app: &AppId, user: &UserId) -> Result<bool, OperatorRefusal> {
        let home = self.cluster.home_shard(app, user);
        let is_deactivated = self.read(home, |view| apps::is_deactivated(view, app, user)).await?;
        Ok(!is_deactivated && !self.is_erased(app, user).await?)
    }

    async fn address_of(&self, app: &AppId, user: &UserId) -> Result<Option<String>, OperatorRefusal> {
        let stored = self.read(self.cluster.home_shard(app, user), |view| query::mail_address(view, app, user)).await?;
        Ok(stored.map(|sealed| Texts::new(self.vault.clone()).open(app, user, TextKind::MailAddress, &sealed)))
    }

    async fn has_address(&self, app: &AppId, user: &UserId, address: Option<&str>) -> Result<bool, OperatorRefusal> {
        Ok(self.address_of(app, user).await?.map(|here| here.to_lowercase()) == address.map(str::to_lowercase))
    }

    async fn create(&self, app: &AppId, plan: &PersonPlan) -> Result<PersonFate, OperatorRefusal> {
        let person = &plan.person;
        let user = &person.user;
        let mut profile = person.profile.clone();
        let picture = node_base::picture::is_imported(&profile.avatar).then(|| std::mem::take(&mut profile.avatar));
        if is_forbidden_for_new(user) || check_profile(&profile).is_err() {
            return Ok(PersonFate::Refused);
        }
        if quota::users_left(&self.cluster, app).map_err(unreadable)? == 0 {
            let message = "the app's limit for users is reached: raise it with campanile app set";
            return Err(OperatorRefusal::new(ErrorCode::LimitReached, message));
        }
        let texts = Texts::new(self.vault.clone());
        let name = profile_name(&person.profile.name, NamedBy::App).unwrap_or_default();
        let profile = Profile { name, ..profile };
        let profile = profile.try_map(|name, text| texts.seal(app, user, TextKind::Profile(name), &text));
        let mail_address = person.email.as_deref().and_then(|text| node_base::mail_address::read(text).ok());
        let mail_address = mail_address.map(|valid| address::seal(&texts, app, user, &valid)).transpose();
        let (Ok(profile), Ok(mail_address)) = (profile, mail_address) else { return Ok(PersonFate::Erased) };
        match registration::claim_existing(&self.cluster, app, user).await {
            Ok(()) => {}
            Err(RegistrationError::Propose(error)) => return Err(error.into()),
            Err(RegistrationError::Storage(error)) => return Err(unreadable(error)),
            Err(_) => return Ok(PersonFate::Refused),
        }
        let note = PersonNote { creating_ms: Some(unix_ms()), ..plan.note.clone() };
        self.add_note(app, plan.note_id, user, &note).await?;
        let is_active = !person.deactivated;
        let picture = picture.and_then(|url| node_base::picture::cleaned(&url).ok());
        let command = match picture.and_then(|url| texts.seal(app, user, TextKind::Picture(None), &url).ok()) {
            Some(picture) => {
                ImportCommand::AccountWithPicture { user: user.clone(), profile, mail_address, is_active, picture }
            }
            None => ImportCommand::Account { user: user.clone(), profile, mail_address, is_active },
        };
        let home = self.cluster.home_shard(app, user);
        Ok(match self.cluster.submit(home, Command::Import { app: app.clone(), command }).await?.outcome {
            Outcome::Applied { duplicate: false, .. } => PersonFate::Created,
            Outcome::Applied { duplicate: true, .. } => {
                // The command repeats its request, and the account is then looked at.
                return Err(OperatorRefusal::new(ErrorCode::Unavailable, format!("{user} was created a moment ago")));
            }
            Outcome::Rejected(ErrorCode::AccountErasing | ErrorCode::UserErased) => PersonFate::Erased,
            Outcome::Rejected(_) => PersonFate::Refused,
        })
    }
}
