//! Administration of push notifications, for operators and the staff of an app.

use chat::app::AppCommand;
use chat::ids::{AppId, UserId};
use chat::incident::Sealed;
use chat::push::{AppPush, AwayMail, PushCarrier, PushCommand};
use chat::state::{apps, query};
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::push::{PushInfo, PushTested, SwitchedOffPush};
use node_control::push_credentials::{PushCredentials, switched_on};
use serde_json::json;

use super::carriers::PushOutcome;
use super::notification::{Notification, NotificationKind};
use super::{PushNotifier, push_consumer, topic};
use crate::backends::consumers::{follow, move_positions, unfollow};

impl PushNotifier {
    async fn read_settings(&self, app: &AppId) -> Result<AppPush, OperatorRefusal> {
        let meta = metadata::read(&self.0.audience.cluster).await?;
        metadata::require_app(&meta, app)?;
        Ok(apps::push(&meta, app)?)
    }

    pub async fn show(&self, app: &AppId) -> Result<PushInfo, OperatorRefusal> {
        let AppPush { carriers, web_key, texts, mail } = self.read_settings(app).await?;
        let is_off = |sealed: &Sealed| switched_on(&self.0.sealer, sealed).is_some();
        let (off, on): (Vec<_>, Vec<_>) = carriers.into_iter().partition(|(_, sealed)| is_off(sealed));
        let names = |carriers: Vec<(PushCarrier, Sealed)>| carriers.into_iter().map(|(carrier, _)| carrier).collect();
        let mail_off = mail.as_ref().and_then(AwayMail::switched_on);
        let mail = mail.filter(|_| mail_off.is_none());
        let off = SwitchedOffPush { carriers: names(off), mail: mail_off };
        Ok(PushInfo { carriers: names(on), web_key, texts, mail, off })
    }

    /// Also opens credentials that a restore has disabled. Returns true with those that are enabled.
    pub(crate) fn open_credentials(&self, sealed: &Sealed) -> Option<(PushCredentials, bool)> {
        let off = switched_on(&self.0.sealer, sealed);
        Some((PushCredentials::open(&self.0.sealer, off.as_ref().unwrap_or(sealed))?, off.is_none()))
    }

    /// Enables the settings that were disabled by a restore from a backup.
    pub async fn switch_on(&self, app: &AppId) -> Result<PushInfo, OperatorRefusal> {
        let AppPush { carriers, web_key, mail, .. } = self.read_settings(app).await?;
        for (carrier, sealed) in carriers {
            if let Some(credentials) = switched_on(&self.0.sealer, &sealed) {
                self.change(app, PushCommand::Set { carrier, credentials, key: web_key.clone() }).await?;
            }
        }
        match mail.as_ref().and_then(AwayMail::switched_on) {
            Some(mail) => self.change(app, PushCommand::SetMail { mail: Some(mail) }).await,
            None => self.show(app).await,
        }
    }

    pub async fn set(&self, app: &AppId, mut credentials: PushCredentials) -> Result<PushInfo, OperatorRefusal> {
        if let Some(stored) = self.read_settings(app).await?.carriers.get(&PushCarrier::Web) {
            credentials.keep_web_key(&self.0.sealer, stored);
        }
        let credentials = credentials.complete().map_err(OperatorRefusal::invalid)?;
        let carrier = credentials.carrier();
        let key = credentials.web_key();
        self.change(app, PushCommand::Set { carrier, credentials: credentials.seal(&self.0.sealer), key }).await
    }

    pub async fn remove(&self, app: &AppId, carrier: PushCarrier) -> Result<PushInfo, OperatorRefusal> {
        self.change(app, PushCommand::Remove { carrier }).await
    }

    pub async fn set_texts(&self, app: &AppId, on: bool) -> Result<PushInfo, OperatorRefusal> {
        self.change(app, PushCommand::SetTexts { on }).await
    }

    pub async fn set_mail(&self, app: &AppId, mail: Option<AwayMail>) -> Result<PushInfo, OperatorRefusal> {
        if let Some(mail) = &mail {
            let meta = metadata::read(&self.0.audience.cluster).await?;
            let clients = query::app(&meta, app)?.map(|app| app.clients).unwrap_or_default();
            self.0.away_limits.check(mail, &clients).map_err(OperatorRefusal::invalid)?;
        }
        self.change(app, PushCommand::SetMail { mail }).await
    }

    async fn change(&self, app: &AppId, command: PushCommand) -> Result<PushInfo, OperatorRefusal> {
        let cluster = &self.0.audience.cluster;
        // Mail keeps the feed without moving the position, but a first carrier begins with the events from now on.
        if !has_carriers(&self.show(app).await?) {
            move_positions(cluster, app, &push_consumer(), |view, position| {
                position.next = query::feed_head(view, app)?.unwrap_or_default().next;
                Ok(())
            })
            .await?;
        }
        metadata::change_app(cluster, app, AppCommand::Push { command }).await?;
        let push = self.show(app).await?;
        self.refresh_carriers();
        // Follows the events before the response, so that users are notified of everything that happens after it.
        if has_carriers(&push) || push.mail.is_some() {
            follow(cluster, app, &push_consumer()).await?;
        } else {
            unfollow(cluster, app, &push_consumer()).await?;
        }
        Ok(push)
    }

    /// Sends a test notification to all devices of a user. Devices that are no longer registered are removed.
    pub async fn test(&self, app: &AppId, user: &UserId) -> Result<Vec<PushTested>, OperatorRefusal> {
        self.show(app).await?;
        self.refresh_carriers();
        let audience = &self.0.audience;
        let devices = audience.devices_of(app, user).await?;
        let Some(carriers) = self.carriers_of(app) else { return Ok(Vec::new()) };
        let own_conversation = chat::ids::ConversationId::private(user.clone(), user.clone());
        let title = node_base::apps::name(&audience.cluster, app);
        let notification = Notification {
            topic: topic(app, user, &own_conversation),
            content: json!({ "type": "test", "name": title }),
            title,
            badge: None,
            unread: None,
            kind: NotificationKind::Message,
            call_token: None,
        };
        let mut tested = Vec::new();
        for (device, target) in devices {
            let (taken, answer) = match carriers.carriers.send(&target, &notification).await {
                PushOutcome::Accepted => (true, "taken".to_owned()),
                PushOutcome::Gone => {
                    self.remove_device(app, user, device.clone(), &target).await;
                    (false, "the device is not registered any more: removed".to_owned())
                }
                PushOutcome::Retry { reason: why, .. } | PushOutcome::Refused(why) => (false, why),
            };
            tested.push(PushTested { device, carrier: target.carrier, taken, answer });
        }
        Ok(tested)
    }
}

fn has_carriers(push: &PushInfo) -> bool {
    !push.carriers.is_empty() || !push.off.carriers.is_empty()
}
