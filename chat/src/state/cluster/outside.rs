//! Connections to people and systems outside the cluster. After a restore from a backup they are disabled until an
//! operator enables them, because the original cluster may still be running.
//!
//! [`ClusterCommand::Restored`] disables webhooks. For all other connections, `campanile backup restore` appends
//! commands. They change each setting so that it has no effect and can be enabled again
//! with its old value.
//!
//! [`ClusterCommand::Restored`]: crate::command::ClusterCommand::Restored

use crate::app::AppCommand;
use crate::filter::FilterCommand;
use crate::ids::{AppId, KeyId};
use crate::incident::Sealed;
use crate::limits;
use crate::push::{AwayMail, PushCarrier, PushCommand};
use crate::state::record::AppFilter;
use crate::state::view::View;
use crate::state::{apps, query};

/// A disabled connection of an app.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutsideLink {
    pub app: AppId,
    pub kind: OutsideKind,
    /// The commands that disable it. Empty if [`crate::command::ClusterCommand::Restored`] does it.
    pub commands: Vec<AppCommand>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OutsideKind {
    Webhook(KeyId),
    /// Push notifications, and mails about missed messages.
    Push,
    /// A hook that checks each message.
    Filter(KeyId),
}

/// Returns the enabled connections with the commands that disable them. `lock` converts the credentials of push
/// notifications to a form that no node uses. It returns none if they already have it.
pub fn switch_off<V: View>(view: &V, lock: impl Fn(&Sealed) -> Option<Sealed>) -> Result<Vec<OutsideLink>, V::Error> {
    let mut links = Vec::new();
    for (app, _) in query::apps(view, limits::APPS)? {
        let mut add = |kind, commands| links.push(OutsideLink { app: app.clone(), kind, commands });
        for (id, webhook) in query::webhooks(view, &app)? {
            if webhook.off.is_none() {
                add(OutsideKind::Webhook(id), Vec::new());
            }
        }
        let push = apps::push(view, &app)?;
        let carriers = push.carriers.iter().filter_map(|(carrier, credentials)| {
            let key = push.web_key.clone().filter(|_| *carrier == PushCarrier::Web);
            Some(PushCommand::Set { carrier: *carrier, credentials: lock(credentials)?, key })
        });
        let mail = push.mail.as_ref().and_then(AwayMail::switched_off);
        let mail = mail.map(|mail| PushCommand::SetMail { mail: Some(mail) });
        let commands: Vec<_> = carriers.chain(mail).map(|command| AppCommand::Push { command }).collect();
        if !commands.is_empty() {
            add(OutsideKind::Push, commands);
        }
        for (id, AppFilter { rule, action }) in query::filters(view, &app)? {
            if let Some(rule) = rule.with_hook(false) {
                let command = FilterCommand::Set { rule: Box::new(rule), action };
                add(OutsideKind::Filter(id.clone()), vec![AppCommand::Filter { id, command }]);
            }
        }
    }
    Ok(links)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{ClusterCommand, Command, Outcome};
    use crate::filter::{FilterAction, FilterRule};
    use crate::push::AppPush;
    use crate::state::testing::{Shard, app, ok};
    use crate::webhook::{NewWebhook, WebhookCommand, WebhookOff};

    const DAY_MS: u64 = 24 * 3_600 * 1_000;

    fn about(command: AppCommand) -> Command {
        Command::Cluster(ClusterCommand::App { app: app(), command })
    }

    fn push(command: PushCommand) -> Command {
        about(AppCommand::Push { command })
    }

    /// An app that uses all kinds of connections.
    fn busy() -> Shard {
        let mut meta = Shard::founded();
        let id = || KeyId::new("orders").unwrap();
        let (url, secret) = (|| "https://a.example".to_owned(), || Sealed::from_static(b"one"));
        let webhook = Box::new(NewWebhook { url: url(), events: Vec::new(), texts: true, secret: secret() });
        let rule = Box::new(FilterRule::Hook { url: url(), secret: secret(), timeout_ms: 500 });
        let mail = Some(AwayMail { after_ms: DAY_MS, link: url() });
        let carrier = PushCarrier::Web;
        let key = Some("public".to_owned());
        for command in [
            about(AppCommand::Create { name: "Shop".to_owned() }),
            about(AppCommand::Webhook { id: id(), command: WebhookCommand::Add { webhook } }),
            about(AppCommand::Filter { id: id(), command: FilterCommand::Set { rule, action: FilterAction::Hold } }),
            push(PushCommand::Set { carrier, credentials: secret(), key }),
            push(PushCommand::SetMail { mail }),
        ] {
            assert_eq!(meta.one(command), ok(0));
        }
        meta
    }

    fn locked(sealed: &Sealed) -> Option<Sealed> {
        (*sealed == Sealed::from_static(b"one")).then(|| Sealed::from_static(b"locked"))
    }

    #[test]
    fn a_restored_cluster_reaches_no_outside_service_and_all_of_it_can_be_switched_on_again() {
        let mut meta = busy();
        let before = apps::push(&meta.state, &app()).unwrap();
        let links = switch_off(&meta.state, locked).unwrap();
        let kinds: Vec<_> = links.iter().map(|link| link.kind.clone()).collect();
        let orders = KeyId::new("orders").unwrap();
        assert_eq!(kinds, [OutsideKind::Webhook(orders.clone()), OutsideKind::Push, OutsideKind::Filter(orders)]);

        let cluster = "test".to_owned();
        let nodes = vec![(1, "one:1".to_owned())];
        meta.one(Command::Cluster(ClusterCommand::Restored { cluster, stream_epoch: 2, nodes }));
        for command in links.into_iter().flat_map(|link| link.commands) {
            assert!(matches!(meta.one(about(command)), Outcome::Applied { duplicate: false, .. }));
        }
        let webhooks = query::webhooks(&meta.state, &app()).unwrap();
        assert_eq!(webhooks[0].1.off.as_ref().map(|off| off.why), Some(WebhookOff::Restored));
        let AppPush { carriers, web_key, mail, .. } = apps::push(&meta.state, &app()).unwrap();
        assert_eq!(carriers[&PushCarrier::Web], Sealed::from_static(b"locked"));
        assert_eq!((web_key, mail.unwrap().switched_on()), (before.web_key, before.mail));
        let filters = query::filters(&meta.state, &app()).unwrap();
        let FilterRule::Hook { url, .. } = &filters[0].1.rule else { panic!("it is a hook") };
        assert!(!url.starts_with("http"), "{url} cannot be called");
        let FilterRule::Hook { url, .. } = filters[0].1.rule.with_hook(true).unwrap() else { panic!("it is a hook") };
        assert_eq!(url, "https://a.example");
        assert_eq!(switch_off(&meta.state, locked).unwrap(), [], "a copy of the copy has nothing to switch off");
    }
}
