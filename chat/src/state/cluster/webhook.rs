//! Webhooks of apps (metadata shard).

use super::app::require_app;
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::ids::{AppId, KeyId};
use crate::incident::Sealed;
use crate::limits;
use crate::state::key;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, require};
use crate::state::query;
use crate::state::record::{SwitchedOff, Webhook, WebhookSecret};
use crate::state::view::View;
use crate::webhook::{NewWebhook, WebhookCommand, WebhookOff, WebhookOptions};

pub(crate) fn apply<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    id: &KeyId,
    command: &WebhookCommand,
) -> ApplyResult<Outcome, V> {
    require_app(overlay, app)?;
    let stored: Option<Webhook> = overlay.load(&key::webhook(app, id))?;
    match (command, stored) {
        (WebhookCommand::Add { webhook }, known) => {
            add(overlay, app, id, webhook, WebhookOptions::default(), known.as_ref())
        }
        (WebhookCommand::AddWith { webhook, options }, known) => {
            add(overlay, app, id, webhook, *options, known.as_ref())
        }
        (WebhookCommand::Remove, None) => Ok(done(true)),
        (_, None) => Err(ApplyError::Rejected(ErrorCode::NoSuchResource)),
        (WebhookCommand::Remove, Some(_)) => {
            overlay.remove(key::webhook(app, id));
            if overlay.load::<WebhookOptions>(&key::webhook_options(app, id))?.is_some() {
                overlay.remove(key::webhook_options(app, id));
            }
            Ok(done(false))
        }
        (WebhookCommand::Rotate { secret, keep_ms }, Some(known)) => {
            rotate(overlay, app, id, known, (secret, *keep_ms))
        }
        (WebhookCommand::Switch { off }, Some(known)) => switch(overlay, app, id, known, *off),
        (WebhookCommand::Move { url }, Some(known)) => {
            require((1..=limits::WEBHOOK_URL_BYTES).contains(&url.len()), ErrorCode::InvalidField)?;
            let is_same = known.url == *url;
            overlay.store(key::webhook(app, id), &Webhook { url: url.clone(), ..known });
            Ok(done(is_same))
        }
    }
}

fn add<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    id: &KeyId,
    new: &NewWebhook,
    options: WebhookOptions,
    stored: Option<&Webhook>,
) -> ApplyResult<Outcome, V> {
    require(new.is_valid(), ErrorCode::InvalidField)?;
    let NewWebhook { url, events, texts, secret } = new.clone();
    let secrets = vec![WebhookSecret { secret, until_ms: None }];
    let webhook = Webhook { url, events, texts, secrets, created_ms: overlay.time_ms, off: None };
    if let Some(stored) = stored {
        let same = *stored == Webhook { created_ms: stored.created_ms, ..webhook };
        let stored_options: WebhookOptions = overlay.load(&key::webhook_options(app, id))?.unwrap_or_default();
        require(same && stored_options == options, ErrorCode::IdConflict)?;
        return Ok(done(true));
    }
    let all = overlay.scan(&key::webhooks(app), limits::WEBHOOKS)?;
    require(all.len() < limits::WEBHOOKS, ErrorCode::LimitReached)?;
    overlay.store(key::webhook(app, id), &webhook);
    if options != WebhookOptions::default() {
        overlay.store(key::webhook_options(app, id), &options);
    }
    Ok(done(false))
}

fn rotate<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    id: &KeyId,
    mut webhook: Webhook,
    (secret, keep_ms): (&Sealed, u64),
) -> ApplyResult<Outcome, V> {
    require(secret.len() <= limits::WEBHOOK_SECRET_BYTES, ErrorCode::InvalidField)?;
    if webhook.secrets.first().is_some_and(|newest| newest.secret == *secret) {
        return Ok(done(true));
    }
    webhook.secrets.truncate(1);
    if let Some(before) = webhook.secrets.first_mut() {
        before.until_ms = Some(overlay.time_ms.saturating_add(keep_ms));
    }
    webhook.secrets.insert(0, WebhookSecret { secret: secret.clone(), until_ms: None });
    overlay.store(key::webhook(app, id), &webhook);
    Ok(done(false))
}

fn switch<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    id: &KeyId,
    mut webhook: Webhook,
    off: Option<WebhookOff>,
) -> ApplyResult<Outcome, V> {
    // The first reason for disabling a webhook is kept.
    if webhook.off.is_some() == off.is_some() {
        return Ok(done(true));
    }
    webhook.off = off.map(|reason| SwitchedOff { since_ms: overlay.time_ms, why: reason });
    overlay.store(key::webhook(app, id), &webhook);
    Ok(done(false))
}

/// Disables all webhooks of a cluster that was restored from a backup, until an operator enables them.
pub(crate) fn switch_off_all<V: View>(overlay: &mut Overlay<'_, V>) -> ApplyResult<(), V> {
    for (app, _) in query::apps(&*overlay, limits::APPS).map_err(ApplyError::View)? {
        for (id, known) in query::webhooks(&*overlay, &app).map_err(ApplyError::View)? {
            switch(overlay, &app, &id, known, Some(WebhookOff::Restored))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::app::AppCommand;
    use crate::command::{ClusterCommand, Command};
    use crate::state::testing::{Shard, app, duplicate, ok, rejected};

    fn orders() -> KeyId {
        KeyId::new("orders").unwrap()
    }

    fn about(command: WebhookCommand) -> Command {
        let command = AppCommand::Webhook { id: orders(), command };
        Command::Cluster(ClusterCommand::App { app: app(), command })
    }

    fn add(url: &str) -> Command {
        let url = url.to_owned();
        let events = vec!["message.*".to_owned()];
        let secret = Sealed::from_static(b"one");
        about(WebhookCommand::Add { webhook: Box::new(NewWebhook { url, events, texts: true, secret }) })
    }

    fn webhook(meta: &Shard) -> Webhook {
        query::webhooks(&meta.state, &app()).unwrap().remove(0).1
    }

    #[test]
    fn a_webhook_is_added_once_rotated_switched_off_and_removed() {
        let mut meta = Shard::founded();
        assert_eq!(meta.one(add("https://a.example")), rejected(ErrorCode::AppNotFound));
        let token_public_key_pem = "key".to_owned();
        meta.one(Command::Cluster(ClusterCommand::RegisterApp { app: app(), token_public_key_pem }));
        assert_eq!(meta.one(about(WebhookCommand::Switch { off: None })), rejected(ErrorCode::NoSuchResource));
        assert_eq!((meta.one(add("https://a.example")), meta.one(add("https://a.example"))), (ok(0), duplicate(0)));
        assert_eq!(meta.one(add("https://b.example")), rejected(ErrorCode::IdConflict));
        assert_eq!(meta.one(add("")), rejected(ErrorCode::InvalidField));

        let rotate = |secret| about(WebhookCommand::Rotate { secret: Sealed::from_static(secret), keep_ms: 60_000 });
        assert_eq!((meta.one(rotate(b"two")), meta.one(rotate(b"two"))), (ok(0), duplicate(0)));
        meta.one(rotate(b"three"));
        let secrets: Vec<_> = webhook(&meta).secrets.into_iter().map(|key| (key.secret, key.until_ms)).collect();
        let until_ms = meta.index * 1_000 + 60_000;
        assert_eq!(secrets, [(Sealed::from_static(b"three"), None), (Sealed::from_static(b"two"), Some(until_ms))]);

        let off = |why| about(WebhookCommand::Switch { off: why });
        assert_eq!(meta.one(off(Some(WebhookOff::Failing))), ok(0));
        assert_eq!(meta.one(off(Some(WebhookOff::ByHand))), duplicate(0));
        assert_eq!(webhook(&meta).off.map(|off| off.why), Some(WebhookOff::Failing));
        assert_eq!((meta.one(off(None)), webhook(&meta).off), (ok(0), None));
        assert_eq!(
            (meta.one(about(WebhookCommand::Remove)), meta.one(about(WebhookCommand::Remove))),
            (ok(0), duplicate(0))
        );
    }

    #[test]
    fn no_webhook_is_called_from_a_restored_cluster() {
        let mut meta = Shard::founded();
        let token_public_key_pem = "key".to_owned();
        meta.one(Command::Cluster(ClusterCommand::RegisterApp { app: app(), token_public_key_pem }));
        meta.one(add("https://a.example"));
        let cluster = "test".to_owned();
        let nodes = vec![(1, "one:1".to_owned())];
        assert_eq!(meta.one(Command::Cluster(ClusterCommand::Restored { cluster, stream_epoch: 2, nodes })), ok(0));
        assert_eq!(webhook(&meta).off.map(|off| off.why), Some(WebhookOff::Restored));
    }

    #[test]
    fn a_webhook_leaves_out_the_backends_own_messages_if_it_was_added_so() {
        let mut meta = Shard::founded();
        let token_public_key_pem = "key".to_owned();
        meta.one(Command::Cluster(ClusterCommand::RegisterApp { app: app(), token_public_key_pem }));
        let own_messages = |meta: &Shard| query::webhook_options(&meta.state, &app(), &orders()).unwrap().own_messages;
        let url = "https://a.example".to_owned();
        let secret = Sealed::from_static(b"one");
        let webhook = Box::new(NewWebhook { url, events: vec!["message.*".to_owned()], texts: true, secret });
        let add_without = || {
            let options = WebhookOptions { own_messages: false };
            about(WebhookCommand::AddWith { webhook: webhook.clone(), options })
        };
        assert_eq!(meta.one(add("https://a.example")), ok(0));
        assert!(own_messages(&meta), "as before the option existed");
        assert_eq!(meta.one(add_without()), rejected(ErrorCode::IdConflict));
        meta.one(about(WebhookCommand::Remove));
        assert_eq!((meta.one(add_without()), meta.one(add_without())), (ok(0), duplicate(0)));
        assert!(!own_messages(&meta));
        assert_eq!(meta.one(add("https://a.example")), rejected(ErrorCode::IdConflict));
        meta.one(about(WebhookCommand::Remove));
        assert_eq!(meta.one(add("https://a.example")), ok(0));
        assert!(own_messages(&meta), "the options are removed with their webhook");
    }
}
