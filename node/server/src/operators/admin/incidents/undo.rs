//! The one undo, for `security unblock`, for a false alarm and for the console (ADR 186). It ends what playbooks hold
//! against a source, trusts the source for a while, and corrects the notices that were sent because of it.
//!
//! **Invariant:** it never trusts an attacked account, and never makes a void password valid.

use std::collections::{BTreeMap, BTreeSet};

use chat::command::Command;
use chat::containment::{Contained, Containment, LoginScope, SecurityCommand, incident_of_step, step_name};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::incident::IncidentCommand;
use chat::limits;
use chat::state::record::Line;
use chat::state::{containment, query};
use cluster::ShardView;
use cluster::outcome::propose;
use node_auth::Identity;
use node_base::clock::unix_ms;
use node_base::operator_error::OperatorRefusal;
use node_control::containments::Unblocked;
use security::detect::attack::{AttackSubjects, source_name};
use security::detect::{Field, Mute};
use security::playbook::decide::{BY_ADDRESS, STRANGER_LOGINS};
use security::response::words::IncidentText;
use security::response::{COVERED, StepResult, TOLD};

use super::service::{IncidentService, not_found};
use crate::operators::admin::staff::AdminCaller;
use crate::people::notify::NoticeTo;

/// The time for which staff's judgement holds: 30 days. Addresses change hands.
pub(super) const TRUSTED_MS: u64 = 30 * 24 * 3_600 * 1_000;
/// The most users that one false alarm trusts. The list of mutes is short.
const TRUSTED_USERS: usize = 50;
/// The value of a note with the users who have got a correction.
const CORRECTED: &str = "corrected";

/// What the history of an incident says about users.
#[derive(Default)]
struct ToldUsers {
    /// They got a notice, and no correction since.
    told: BTreeSet<String>,
    /// The addresses from which strangers are thought to have entered each account.
    entered_from: BTreeMap<String, BTreeSet<String>>,
    /// Nothing but those addresses speaks against their logins.
    by_address: BTreeSet<String>,
    /// The incidents that were merged into this one.
    merged: Vec<u64>,
}

impl ToldUsers {
    fn is_only_from(&self, user: &str, addresses: &[String]) -> bool {
        self.entered_from.get(user).into_iter().flatten().all(|address| addresses.contains(address))
    }

    fn add_login(&mut self, user: &str, address: &str, is_by_address: bool) {
        self.entered_from.entry(user.to_owned()).or_default().insert(source_name(address));
        self.by_address.extend(is_by_address.then(|| user.to_owned()));
    }
}

/// The address or user that a measure holds back.
fn source_of(what: &Contained) -> Option<String> {
    match what {
        Contained::NetBlocked { net } | Contained::NetChallenged { net } | Contained::NetThrottled { net } => {
            Some(source_name(&net.trunc().to_string()))
        }
        // A legal hold restricts no user.
        Contained::UserKept { .. } => None,
        _ => what.user().map(ToString::to_string),
    }
}

/// True for measures that only take from a stranger what he may have got.
fn protects_account(what: &Contained) -> bool {
    matches!(
        what,
        Contained::PasswordReset { .. }
            | Contained::LoginsEnded { whose: LoginScope::User(_) | LoginScope::Device(..), .. }
    )
}

/// True for measures that keep strangers out of an account.
fn guards_logins(what: &Contained) -> bool {
    matches!(what, Contained::AccountLocked { .. } | Contained::AccountChallenged { .. })
}

/// A measure of a playbook that is in force.
pub(super) struct AutomaticMeasure {
    what: Contained,
    incident: u64,
    held: Containment,
}

impl AutomaticMeasure {
    fn is_of(&self, is_meant: impl FnOnce(&str) -> bool) -> bool {
        source_of(&self.what).is_some_and(|source| is_meant(&source))
    }
}

pub(super) fn automatic_measures(meta: &ShardView) -> Result<Vec<AutomaticMeasure>, OperatorRefusal> {
    let active = containment::all(meta)?.into_iter().filter(|(_, held)| held.until_ms > unix_ms());
    Ok(active
        .filter_map(|(what, held)| Some(AutomaticMeasure { what, incident: incident_of_step(&held.by)?, held }))
        .collect())
}

impl IncidentService {
    pub(super) fn subjects_of(&self, meta: &ShardView, id: u64) -> Result<AttackSubjects, OperatorRefusal> {
        let record = query::incident(meta, id)?.ok_or_else(|| not_found(id))?;
        Ok(self.subjects.lock().read(meta, &self.words, id, record.lines)?.clone())
    }

    /// Undoes what playbooks hold against the address or user of this measure.
    pub(in crate::operators::admin) async fn unblock(
        &self,
        named: &Contained,
        caller: &AdminCaller,
    ) -> Result<Unblocked, OperatorRefusal> {
        let mut undone = Unblocked::default();
        let Some(source) = source_of(named).filter(|_| !protects_account(named)) else { return Ok(undone) };
        let mut held = automatic_measures(&self.metadata().await?)?;
        held.retain(|it| it.what.app() == named.app() && it.is_of(|other| other == source));
        // Who ends a mute does not mean to open the account to a stranger.
        held.retain(|it| guards_logins(named) || !guards_logins(&it.what));
        for incident in held.iter().map(|it| it.incident).collect::<BTreeSet<u64>>() {
            self.clear(incident, &source, (caller, "it was unblocked"), &mut undone).await?;
        }
        self.release(held, caller, &mut undone).await?;
        Ok(undone)
    }

    /// As [`Self::unblock`], in all apps. `trust` has the incident in which the source is innocent, and the reason.
    pub(super) async fn free_source(
        &self,
        source: &str,
        trust: Option<(u64, &str)>,
        caller: &AdminCaller,
    ) -> Result<Unblocked, OperatorRefusal> {
        let mut undone = Unblocked::default();
        let mut held = automatic_measures(&self.metadata().await?)?;
        held.retain(|it| it.is_of(|other| other == source));
        if let Some((incident, reason)) = trust {
            self.clear(incident, source, (caller, reason), &mut undone).await?;
        }
        self.release(held, caller, &mut undone).await?;
        Ok(undone)
    }

    /// Further addresses may be those of a real attack that has joined the incident, so only the first is trusted, and
    /// the victims of the others stay protected. `held` was read before the playbooks began to undo their steps.
    pub(super) async fn undo_false_alarm(
        &self,
        incident: u64,
        mut held: Vec<AutomaticMeasure>,
        caller: &AdminCaller,
        reason: &str,
    ) -> Result<Unblocked, OperatorRefusal> {
        let meta = self.metadata().await?;
        let subjects = self.subjects_of(&meta, incident)?;
        let mut undone = Unblocked::default();
        let addresses: Vec<String> = subjects.addresses.iter().map(|address| source_name(address)).collect();
        let (first, others) = addresses.split_at(addresses.len().min(1));
        let sources: Vec<String> = first.iter().chain(subjects.suspects.iter().take(TRUSTED_USERS)).cloned().collect();
        let reason = format!("incident {incident} was a false alarm: {reason}");
        self.trust(&subjects, &sources, (caller, &reason), &mut undone).await?;
        if subjects.kinds().any(|kind| kind.trusts_addresses()) {
            undone.not_trusted = others.iter().filter(|other| !first.contains(other)).cloned().collect();
        }
        let mut incidents = vec![incident];
        let mut victims = BTreeSet::new();
        let mut place = 0;
        while let Some(id) = incidents.get(place).copied() {
            let users = self.told_users(&meta, id)?;
            let named = users.entered_from.keys().filter(|_| !undone.not_trusted.is_empty());
            victims.extend(named.filter(|user| !users.is_only_from(user, first)).cloned());
            let cleared: Vec<String> = users.told.difference(&victims).cloned().collect();
            self.correct(id, &subjects, cleared, caller, &mut undone).await?;
            incidents.extend(users.merged);
            place += 1;
        }
        held.retain(|it| {
            incidents.contains(&it.incident) || it.is_of(|source| undone.trusted.iter().any(|own| own == source))
        });
        let (kept, ended) =
            held.into_iter().partition(|it| guards_logins(&it.what) && it.is_of(|user| victims.contains(user)));
        self.release(ended, caller, &mut undone).await?;
        self.keep(kept, &mut undone).await?;
        Ok(undone)
    }

    /// Places the measures again under another name, which the undo of their steps does not reach.
    async fn keep(&self, kept: Vec<AutomaticMeasure>, undone: &mut Unblocked) -> Result<(), OperatorRefusal> {
        for AutomaticMeasure { what, incident, held } in kept {
            let by = step_name(incident, "kept after a false alarm", 0);
            let for_ms = held.until_ms.saturating_sub(unix_ms()).max(1);
            let release = SecurityCommand::Release { what: what.clone(), by: by.clone() };
            for command in [release, SecurityCommand::Contain { what: what.clone(), for_ms, reason: held.reason, by }] {
                propose(&self.cluster, ShardId::META, Command::Security(command)).await.map_err(refused)?;
            }
            undone.kept.push(what);
        }
        Ok(())
    }

    /// Trusts the source, and frees and tells the users who were taken for victims only because of it.
    async fn clear(
        &self,
        incident: u64,
        source: &str,
        (caller, reason): (&AdminCaller, &str),
        undone: &mut Unblocked,
    ) -> Result<(), OperatorRefusal> {
        let meta = self.metadata().await?;
        let subjects = self.subjects_of(&meta, incident)?;
        let sources = [source.to_owned()];
        let reason = format!("incident {incident} is not about it: {reason}");
        self.trust(&subjects, &sources, (caller, &reason), undone).await?;
        if !undone.trusted.contains(&sources[0]) {
            return Ok(());
        }
        let users = self.told_users(&meta, incident)?;
        let is_cleared =
            |user: &str| user == source || users.by_address.contains(user) && users.is_only_from(user, &sources);
        let told = users.told.iter().filter(|user| is_cleared(user)).cloned().collect();
        self.correct(incident, &subjects, told, caller, undone).await?;
        let mut held = automatic_measures(&meta)?;
        held.retain(|it| it.incident == incident && it.is_of(|user| user != source && is_cleared(user)));
        self.release(held, caller, undone).await
    }

    /// Mutes the rules that judged the sources, and all others that suspect them of the same kind of attack.
    async fn trust(
        &self,
        subjects: &AttackSubjects,
        sources: &[String],
        (caller, reason): (&AdminCaller, &str),
        undone: &mut Unblocked,
    ) -> Result<(), OperatorRefusal> {
        for source in sources {
            let is_address = source.parse::<std::net::IpAddr>().is_ok();
            for kind in subjects.kinds().filter(|it| if is_address { it.trusts_addresses() } else { it.trusts_users() })
            {
                let rule = kind.name().to_owned();
                let owner = caller.name().to_owned();
                let mute = Mute { rule, value: Some(source.clone()), owner, reason: reason.to_owned(), until_ms: 0 };
                let list = match self.mutes.mute(mute, TRUSTED_MS).await {
                    Ok(()) => &mut undone.trusted,
                    // The blocks end all the same.
                    Err(ErrorCode::LimitReached) => &mut undone.not_trusted,
                    Err(code) => return Err(refused(code)),
                };
                if !list.contains(source) {
                    list.push(source.clone());
                }
            }
        }
        self.metadata().await?;
        Ok(self.security.apply_mutes(&self.mutes)?)
    }

    async fn release(
        &self,
        held: Vec<AutomaticMeasure>,
        caller: &AdminCaller,
        undone: &mut Unblocked,
    ) -> Result<(), OperatorRefusal> {
        for AutomaticMeasure { what, incident, .. } in held {
            if let Contained::PasswordReset { user, .. } = &what {
                undone.void_passwords.push(user.to_string());
            }
            if protects_account(&what) {
                continue;
            }
            let release = SecurityCommand::Release { what: what.clone(), by: caller.by().to_owned() };
            propose(&self.cluster, ShardId::META, Command::Security(release)).await.map_err(refused)?;
            undone.changed = true;
            undone.ended.push(what);
            if !undone.incidents.contains(&incident) {
                undone.incidents.push(incident);
            }
        }
        Ok(())
    }

    fn told_users(&self, meta: &ShardView, incident: u64) -> Result<ToldUsers, OperatorRefusal> {
        let runs = query::incident_runs(meta, incident)?;
        // Earlier releases did not note that a step has told its targets, so only an unchanged playbook shows it.
        let tells = |name: &str, step: u16| {
            let playbook = self.security.tables().playbook(name)?;
            runs.iter().find(|(run, stored)| run == name && stored.digest == playbook.digest)?;
            let step = playbook.steps.get(usize::from(step))?;
            Some(step.verb.tells_targets(&step.args))
        };
        let mut users = ToldUsers::default();
        for line in query::incident_lines(meta, incident, 0, limits::INCIDENT_LINES as usize)? {
            match (line.line, self.words.open(&line.words)) {
                (Line::Took { from }, _) => users.merged.push(from),
                (Line::Alarm { .. }, Some(IncidentText::Alert(alert))) if alert.reaches_users() => {
                    let Some((user, ip)) = alert.facts.subject.as_deref().zip(alert.facts.ip) else { continue };
                    users.add_login(user, &ip.to_string(), matches!(alert.key[..], [(Field::Ip, _)]));
                }
                (Line::Note, Some(IncidentText::Given(given))) => {
                    users.told.retain(|user| !values(&given, CORRECTED).any(|corrected| corrected == user));
                }
                (Line::Step { playbook, step, .. }, Some(IncidentText::Given(given))) => {
                    // The address is the last word of both.
                    for name in [STRANGER_LOGINS, BY_ADDRESS] {
                        let ends =
                            values(&given, name).filter_map(|it| it.split(' ').next().zip(it.rsplit(' ').next()));
                        ends.for_each(|(user, address)| users.add_login(user, address, name == BY_ADDRESS));
                    }
                    if given.values.contains_key(TOLD) || tells(&playbook, step) == Some(true) {
                        users
                            .told
                            .extend(values(&given, COVERED).filter_map(|it| it.rsplit('/').next()).map(str::to_owned));
                    }
                }
                _ => {}
            }
        }
        Ok(users)
    }

    /// Tells the users that their notice was a false alarm, and notes that in the incident.
    async fn correct(
        &self,
        incident: u64,
        subjects: &AttackSubjects,
        users: Vec<String>,
        caller: &AdminCaller,
        undone: &mut Unblocked,
    ) -> Result<(), OperatorRefusal> {
        let Some(app) = subjects.app.as_deref().and_then(|app| AppId::new(app).ok()) else { return Ok(()) };
        let meta = self.metadata().await?;
        let mut corrected = Vec::new();
        for user in users.into_iter().filter_map(|user| UserId::new(user).ok()) {
            // This user has to act, so "you need not do anything" would be wrong.
            let void = Contained::PasswordReset { app: app.clone(), user: user.clone() };
            if containment::get(&meta, &void)?.is_some() {
                continue;
            }
            let identity = Identity { app: app.clone(), user };
            let notice = self.notifier.prepare(&identity, NoticeTo::MailboxOrApp, "false_alarm", Vec::new());
            let notice = Box::pin(notice).await.map_err(refused)?;
            corrected.extend(notice.has_recipient().then(|| identity.user.to_string()));
            notice.send();
        }
        if corrected.is_empty() {
            return Ok(());
        }
        undone.corrected += corrected.len();
        let note = format!("{} users are told that their notice was a false alarm", corrected.len());
        let given = StepResult { values: [(CORRECTED.to_owned(), corrected)].into(), note };
        let text = self.words.seal(&IncidentText::Given(given));
        let note = IncidentCommand::Note { incident, by: caller.initiator(), text, evidence: Vec::new() };
        self.change(incident, note).await.map(drop)
    }
}

fn values<'a>(given: &'a StepResult, name: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    given.values.get(name).into_iter().flatten().map(String::as_str)
}

pub(super) fn refused(code: ErrorCode) -> OperatorRefusal {
    OperatorRefusal::new(code, format!("the cluster refused: {}", code.name()))
}
