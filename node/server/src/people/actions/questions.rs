//! "Was it you?": asks users about unusual acts in their accounts. Who has lost a phone does what a thief would do, so
//! nothing is held back until the user says no.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use chat::command::UserCommand;
use chat::errors::ErrorCode;
use chat::ids::{AppId, DeviceId, UserId};
use chat::login::LoginCommand;
use chat::state::query;
use chat::state::record::AskedLogin;
use chat::wire::{LoginQuestion, LoginQuestionKind};
use cluster::outcome::propose_for;
use cluster::{Cluster, ShardView};
use node_auth::ways_in::AccessLoss;
use node_base::fresh_read::read_fresh;
use security::detect::{Alert, Field, Flag};
use security::identity::Identity;
use security::response::AskUser;
use security::watch::{Detector, signals};
use storage::{TextKind, Texts};
use uuid::Uuid;

use crate::people::access::{AccountAccess, Intrusion};
use crate::people::notify::Notifier;

/// The stranger's login came at most this long before the act in question, in milliseconds.
const LOGIN_BEFORE_MS: u64 = 3_600_000;

/// An act is found, and the user asked, within this time, in milliseconds.
const FOUND_WITHIN_MS: u64 = 60_000;

struct QuestionParts {
    cluster: Cluster,
    texts: Texts,
    detector: Detector,
    notifier: Notifier,
    access: AccountAccess,
}

/// Clones are equal.
#[derive(Clone)]
pub(crate) struct LoginQuestions(Arc<QuestionParts>);

/// The act that an alert is about.
struct UnusualAct {
    identity: Identity,
    question: LoginQuestion,
}

impl UnusualAct {
    /// None if the alert names no user.
    fn of(alert: &Alert, place: impl FnOnce(IpAddr) -> Option<String>) -> Option<Self> {
        let facts = &alert.facts;
        let app = alert.key_value(Field::App).or(facts.app.as_deref())?;
        let user = alert.key_value(Field::Subject).or(facts.subject.as_deref())?;
        let identity = Identity { app: AppId::new(app).ok()?, user: UserId::new(user).ok()? };
        let device = facts.device.as_deref().and_then(|device| DeviceId::new(device).ok());
        let kind = match facts.reason.as_deref() {
            Some("device_removed") => LoginQuestionKind::DevicesLoggedOut,
            Some("password_change") => LoginQuestionKind::PasswordChanged,
            Some("export" | "email_change") => LoginQuestionKind::DataRequested,
            _ => LoginQuestionKind::Login,
        };
        // Several nodes may find the same act: they ask the same question.
        let act = format!("{} {} {:?} {}", alert.rule, identity.user, device, alert.at_ms);
        let id = Uuid::from_slice(&blake3::hash(act.as_bytes()).as_bytes()[..16]).ok()?;
        let place = facts.ip.and_then(place);
        Some(Self { identity, question: LoginQuestion { id, kind, time_ms: alert.at_ms, device, place } })
    }
}

impl LoginQuestions {
    pub(crate) fn new(cluster: Cluster, texts: Texts, notifier: Notifier, access: AccountAccess) -> Self {
        let detector = access.detector().clone();
        Self(Arc::new(QuestionParts { cluster, texts, detector, notifier, access }))
    }

    async fn ask_user(&self, act: UnusualAct, is_new_device: bool) -> Result<(), ErrorCode> {
        if is_new_device && act.question.kind == LoginQuestionKind::Login {
            // At the account's first login, only the device in question could answer.
            let devices = self.devices(&act.identity).await?;
            if devices.keys().all(|device| Some(device) == act.question.device.as_ref()) {
                return Ok(());
            }
        }
        let UnusualAct { identity: Identity { app, user }, question } = act;
        let LoginQuestion { id, kind, device, place, .. } = question.clone();
        let place = place.unwrap_or_default();
        let sealed = self.0.texts.seal(&app, &user, TextKind::QuestionPlace(id), &place);
        // The user's key is gone: the account is being erased.
        let Ok(place) = sealed else { return Ok(()) };
        let is_known = self.change(&app, &user, LoginCommand::Ask { id, kind, device, place }).await?;
        if is_known {
            return Ok(());
        }
        if let Err(why) = self.0.notifier.mail_login_question(&app, &user, &question).await {
            tracing::warn!(
                event = "login_question_not_mailed",
                why,
                "cannot email a question to a user: it only appears on the user's page"
            );
        }
        Ok(())
    }

    /// Returns true if the command changed nothing.
    async fn change(&self, app: &AppId, user: &UserId, command: LoginCommand) -> Result<bool, ErrorCode> {
        propose_for(&self.0.cluster, app, user, UserCommand::Login { command }).await
    }

    /// The user has answered a question with "no", on the device `from`: ends the sessions of the device in question and
    /// keeps it out, lets in again those that it has logged out, takes back what it has set up, and tells staff.
    pub(crate) async fn on_denied(
        &self,
        identity: &Identity,
        from: &DeviceId,
        question: Uuid,
    ) -> Result<(), ErrorCode> {
        let Identity { app, user } = identity;
        let home = self.0.cluster.home_shard(app, user);
        let read =
            |view: &ShardView| Ok((query::asked_logins(view, app, user)?, query::logged_out_devices(view, app, user)?));
        let (asked, logged_out) = read_fresh(&self.0.cluster, home, read).await?;
        let (_, asked) = asked.into_iter().find(|(id, _)| *id == question).ok_or(ErrorCode::NoSuchResource)?;
        let device = asked.device.clone().filter(|device| device != from);
        if let Some(device) = device.clone() {
            self.change(app, user, LoginCommand::LogOutDevice { device }).await?;
        }
        let devices = self.devices(identity).await?;
        let came_ms = device.as_ref().and_then(|device| devices.get(device)).copied().unwrap_or_default();
        let is_owner = speaks_for_owner(&devices, from, &asked);
        let since_ms = came_ms.max(asked.time_ms.saturating_sub(LOGIN_BEFORE_MS));
        // The devices that the stranger has logged out are the user's.
        let found_ms = (asked.kind == LoginQuestionKind::DevicesLoggedOut).then_some(asked.time_ms);
        // Detection sees the request, so the question can get into the log before the logout.
        let period = found_ms.map(|ms| ms.saturating_sub(FOUND_WITHIN_MS)..=ms + chat::limits::REQUEST_TIMEOUT_MS);
        for (own, at_ms) in logged_out {
            let by_stranger = period.as_ref().is_some_and(|period| period.contains(&at_ms));
            if by_stranger && Some(&own) != device.as_ref() {
                self.change(app, user, LoginCommand::AllowDevice { device: own }).await?;
            }
        }
        // A stranger may answer too. Then nobody stays in, and the owner comes back by the restored address.
        let intrusion = Intrusion { identity: identity.clone(), since_ms, own_device: is_owner.then(|| from.clone()) };
        Box::pin(self.0.access.take_back(AccessLoss::Denial, &[intrusion])).await?;
        self.0.detector.observe(signals::of_denial(identity, device.as_ref()));
        Ok(())
    }

    /// True unless the device may be the stranger's, who would say yes.
    pub(crate) async fn may_confirm(
        &self,
        identity: &Identity,
        from: &DeviceId,
        question: Uuid,
    ) -> Result<bool, ErrorCode> {
        let Identity { app, user } = identity;
        let read = |view: &ShardView| query::asked_logins(view, app, user);
        let asked = read_fresh(&self.0.cluster, self.0.cluster.home_shard(app, user), read).await?;
        let devices = self.devices(identity).await?;
        Ok(asked.iter().all(|(id, asked)| *id != question || speaks_for_owner(&devices, from, asked)))
    }

    /// The time at which each device was first seen.
    async fn devices(&self, Identity { app, user }: &Identity) -> Result<BTreeMap<DeviceId, u64>, ErrorCode> {
        let read = |view: &ShardView| query::devices(view, app, user);
        let devices = read_fresh(&self.0.cluster, self.0.cluster.home_shard(app, user), read).await?;
        Ok(devices.into_iter().map(|(id, device)| (id, device.first_seen_ms)).collect())
    }
}

/// A stranger can make up any number of devices. So the one that answers must have been there before the one in question,
/// and for more than an hour if any device has.
fn speaks_for_owner(first_seen_ms: &BTreeMap<DeviceId, u64>, from: &DeviceId, asked: &AskedLogin) -> bool {
    let came_ms = asked.device.as_ref().and_then(|device| first_seen_ms.get(device)).copied().unwrap_or(asked.time_ms);
    let is_old = |seen_ms: &u64| seen_ms + LOGIN_BEFORE_MS < asked.time_ms;
    first_seen_ms.get(from).is_some_and(|seen_ms| {
        asked.device.as_ref() != Some(from)
            && (is_old(seen_ms) || *seen_ms < came_ms && !first_seen_ms.values().any(is_old))
    })
}

impl AskUser for LoginQuestions {
    fn ask(&self, alert: Alert) {
        let Some(act) = UnusualAct::of(&alert, |ip| self.0.detector.place(ip)) else { return };
        let this = self.clone();
        tokio::spawn(async move {
            if let Err(code) = this.ask_user(act, alert.facts.flags.has(Flag::NewDevice)).await {
                tracing::warn!(
                    event = "login_question_lost",
                    code = code.name(),
                    "cannot ask a user about unusual activity"
                );
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use chat::incident::{Category, Level};
    use security::detect::SignalFacts;
    use security::detect::alert::{AlertStanding, Severity};

    use super::*;

    fn alert(reason: Option<&'static str>) -> Alert {
        let facts = SignalFacts {
            app: Some("main".into()),
            subject: Some("alice".into()),
            device: Some("new-phone".into()),
            ip: Some([203, 0, 113, 9].into()),
            reason: reason.map(Into::into),
            ..SignalFacts::default()
        };
        Alert {
            rule: "A07".to_owned(),
            version: 1,
            at_ms: 1_000_000,
            standing: AlertStanding::Active,
            category: Category::AbnormalBehaviour,
            level: Level::III,
            severity: Severity::Medium,
            confidence: 600,
            key: Vec::new(),
            measured: Vec::new(),
            values: Vec::new(),
            values_of: None,
            facts,
            contain: Vec::new(),
            repeats: 0,
        }
    }

    #[test]
    fn a_question_names_the_act_the_device_and_the_place_and_is_the_same_on_every_node() {
        let alert = alert(Some("device_removed"));
        let ask = || UnusualAct::of(&alert, |_| Some("Munich, DE".to_owned())).unwrap().question;
        let question = ask();
        assert_eq!(
            (question.kind, question.place.as_deref()),
            (LoginQuestionKind::DevicesLoggedOut, Some("Munich, DE"))
        );
        assert_eq!((question.device, question.id), (DeviceId::new("new-phone").ok(), ask().id));
        let other = Alert { at_ms: alert.at_ms + 1, ..alert };
        assert_ne!(UnusualAct::of(&other, |_| None).unwrap().question.id, question.id, "another act");
    }

    #[test]
    fn only_a_device_from_before_the_stranger_speaks_for_the_owner() {
        let id = |name: &str| DeviceId::new(name).unwrap();
        let time_ms = 2 * LOGIN_BEFORE_MS;
        let kind = LoginQuestionKind::Login;
        let asked = AskedLogin { kind, time_ms, device: Some(id("asked")), place: Default::default(), mine: None };
        let speakers = |devices: &[(&'static str, u64)]| {
            let seen = devices.iter().map(|(name, ago_ms)| (id(name), time_ms - ago_ms)).collect();
            devices
                .iter()
                .map(|(name, _)| *name)
                .filter(|name| speaks_for_owner(&seen, &id(name), &asked))
                .collect::<Vec<_>>()
        };
        let recent = [("earlier", 30), ("asked", 20), ("later", 10)];
        assert_eq!(speakers(&recent), ["earlier"]);
        assert_eq!(speakers(&[&recent[..], &[("old", time_ms)]].concat()), ["old"]);
    }

    #[test]
    fn a_login_far_away_is_asked_about_and_what_names_no_user_is_not() {
        assert_eq!(UnusualAct::of(&alert(None), |_| None).unwrap().question.kind, LoginQuestionKind::Login);
        let mut anonymous = alert(None);
        anonymous.facts.subject = None;
        assert!(UnusualAct::of(&anonymous, |_| None).is_none());
    }
}
