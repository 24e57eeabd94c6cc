//! Chooses the recipients of a step's notices. Pure. No other module chooses them, so that a drill cannot reach real
//! users.

use chat::ids::{AppId, UserId};
use lettre::Address;
use node_base::config::{NotifySection, Recipients};
use security::playbook::{Context, PlaybookEffect, Verb};
use serde::{Deserialize, Serialize};

/// The recipients of a step's notices.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum NoticeAudience {
    /// Addresses in the configuration.
    Named(RecipientList, Recipients),
    Users {
        app: AppId,
        users: Vec<UserId>,
        channels: NoticeChannels,
    },
    /// All users of these apps. An empty list means all apps.
    AllUsers(Vec<AppId>),
}

/// The part of `[notify]` that names the recipients of a notice.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum RecipientList {
    Drill,
    Page,
    Apps(Vec<String>),
}

impl RecipientList {
    pub(super) fn of_app(app: &AppId) -> Self {
        Self::Apps(vec![app.to_string()])
    }

    pub(super) fn recipients<'c>(&self, config: &'c NotifySection) -> Vec<&'c Recipients> {
        match self {
            Self::Drill => vec![&config.drill],
            Self::Page => vec![&config.page],
            Self::Apps(ids) => {
                let apps = config.apps.iter().filter(|app| ids.iter().any(|id| id == app.id.as_str()));
                apps.map(|app| &app.to).collect()
            }
        }
    }
}

/// The channels for notices to users. A user whom none of them reaches gets the notice in the app.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct NoticeChannels {
    pub(super) mail: bool,
    pub(super) push: bool,
    pub(super) app: bool,
}

impl NoticeChannels {
    fn of(names: Option<&Vec<String>>) -> Result<Self, String> {
        let mut channels = Self::default();
        for channel in names.into_iter().flatten() {
            match channel.as_str() {
                "email" => channels.mail = true,
                "push" => channels.push = true,
                // Earlier playbooks use this name.
                "app" | "in_app" => channels.app = true,
                other => return Err(format!("channel {other:?} is not one of email, push, app")),
            }
        }
        Ok(channels)
    }
}

/// A drill is marked by the step, its context, or the incident itself (`drill`).
pub(super) fn audience(
    config: &NotifySection,
    effect: &PlaybookEffect,
    context: &Context,
    drill: bool,
) -> Result<NoticeAudience, String> {
    let verb = effect.action.verb;
    let targets = &effect.action.targets;
    if drill || effect.drill || context.drill {
        return named_audience(
            RecipientList::Drill,
            &config.drill,
            "there are no recipients of drills: add them to [notify.drill]",
        );
    }
    match verb {
        Verb::Page => {
            let mut page = config.page.clone();
            if let Some(channels) = effect.action.args.get("channels") {
                let wants = |name: &str| channels.iter().any(|channel| channel == name);
                page.webhooks.retain(|_| wants("webhook"));
                page.mail.retain(|_| wants("email"));
            }
            named_audience(RecipientList::Page, &page, "there are no operators on call: add them to [notify.page]")
        }
        Verb::NotifyController => {
            let mut to = Recipients::default();
            for app in targets {
                let recipients = config.apps.iter().find(|known| known.id.as_str() == app);
                let recipients = recipients.filter(|known| !known.to.webhooks.is_empty() || !known.to.mail.is_empty());
                let recipients = recipients
                    .ok_or_else(|| format!("there are no recipients for app {app}: add them to [[notify.apps]]"))?;
                to.webhooks.extend(recipients.to.webhooks.iter().cloned());
                to.mail.extend(recipients.to.mail.iter().cloned());
            }
            named_audience(RecipientList::Apps(targets.clone()), &to, "the step names no app")
        }
        Verb::NotifyUser => {
            let app = context.values.get("alert.app").and_then(|apps| apps.first()).ok_or("the alert names no app")?;
            let app = AppId::new(app.as_str()).map_err(|error| error.to_string())?;
            // The targets may contain names of users that do not exist, from failed logins.
            let users = targets.iter().filter_map(|user| UserId::new(user.as_str()).ok()).collect();
            Ok(NoticeAudience::Users { app, users, channels: NoticeChannels::of(effect.action.args.get("channels"))? })
        }
        Verb::NotifyAnnounce => {
            let apps = targets.iter().map(|app| AppId::new(app.as_str()).map_err(|error| error.to_string()));
            Ok(NoticeAudience::AllUsers(apps.collect::<Result<_, _>>()?))
        }
        other => Err(format!("{} has no recipients", other.name())),
    }
}

fn named_audience(list: RecipientList, to: &Recipients, error: &str) -> Result<NoticeAudience, String> {
    if to.webhooks.is_empty() && to.mail.is_empty() {
        return Err(error.to_owned());
    }
    Ok(NoticeAudience::Named(list, to.clone()))
}

/// The mail addresses in the configuration, which were checked when it was read.
pub(super) fn addresses(to: &Recipients) -> impl Iterator<Item = Address> {
    to.mail.iter().filter_map(|text| node_base::mail_address::parse(text))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use node_base::config::{AppRecipients, NodeConfig};
    use security::playbook::{Action, EffectKey};

    fn config() -> NotifySection {
        let to =
            |name: &str| Recipients { webhooks: vec![format!("https://{name}/")], mail: vec![format!("{name}@x.org")] };
        let apps = vec![AppRecipients { id: AppId::new("main").unwrap(), to: to("controller") }];
        NotifySection { page: to("call"), drill: to("drill"), apps, ..NodeConfig::default().notify }
    }

    fn effect(verb: Verb, targets: &[&str], drill: bool) -> PlaybookEffect {
        let key = EffectKey { incident: 1, playbook: "pb".to_owned(), step: 0, attempt: 1, undo: false };
        let targets = targets.iter().map(|target| (*target).to_owned()).collect();
        PlaybookEffect {
            key,
            action: Action { verb, targets, args: BTreeMap::new(), verify: None },
            drill,
            ttl_ms: None,
        }
    }

    fn context(drill: bool) -> Context {
        let values = [("alert.app".to_owned(), vec!["main".to_owned()])].into();
        Context { values, drill, ..Context::default() }
    }

    #[test]
    fn a_drill_reaches_those_named_for_drills_whatever_the_step_wants_and_however_it_is_marked() {
        let config = config();
        for (verb, targets) in [
            (Verb::Page, &[][..]),
            (Verb::NotifyUser, &["alice", "bob"]),
            (Verb::NotifyAnnounce, &["main"]),
            (Verb::NotifyController, &["main"]),
        ] {
            for (step, is_drill, incident) in [(true, false, false), (false, true, false), (false, false, true)] {
                let result = audience(&config, &effect(verb, targets, step), &context(is_drill), incident);
                assert_eq!(result, Ok(NoticeAudience::Named(RecipientList::Drill, config.drill.clone())), "{verb:?}");
            }
            let no_recipients = NotifySection { drill: Recipients::default(), ..config.clone() };
            assert!(
                audience(&no_recipients, &effect(verb, targets, true), &context(true), true).is_err(),
                "a drill never reaches other recipients"
            );
        }
    }

    #[test]
    fn each_verb_has_its_people() {
        let config = config();
        let audience_of =
            |verb, targets: &[&str]| audience(&config, &effect(verb, targets, false), &context(false), false);
        assert_eq!(audience_of(Verb::Page, &[]), Ok(NoticeAudience::Named(RecipientList::Page, config.page.clone())));
        assert_eq!(
            audience_of(Verb::NotifyController, &["main"]),
            Ok(NoticeAudience::Named(RecipientList::of_app(&config.apps[0].id), config.apps[0].to.clone()))
        );
        assert!(audience_of(Verb::NotifyController, &["other"]).unwrap_err().contains("[[notify.apps]]"));
        let Ok(NoticeAudience::Users { users, .. }) = audience_of(Verb::NotifyUser, &["alice", "no such: name"]) else {
            panic!()
        };
        assert_eq!(users, [UserId::new("alice").unwrap()]);
        assert!(audience_of(Verb::ReportSubmit, &[]).is_err(), "no notice goes to authorities");
    }
}
