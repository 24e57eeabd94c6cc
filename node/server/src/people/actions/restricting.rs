//! Places the measures of a step, and tells each restricted user why and until when.

use chat::containment::{Contained, Containment, NEW_DEVICES_ONLY};
use chat::errors::ErrorCode;
use chat::ids::ShardId;
use cluster::ShardView;
use node_auth::Identity;
use node_base::clock::display_utc;
use node_base::fresh_read::read_fresh;
use security::playbook::PlaybookEffect;
use security::response::ActionError;

use super::ActionRunner;
use crate::people::containment::{end_mild_form, in_force};
use crate::people::notify::NoticeTo;

impl ActionRunner {
    /// Returns the number of nodes that apply the measures.
    pub(super) async fn restrict(
        &self,
        effect: &PlaybookEffect,
        measures: &[Contained],
        for_ms: u64,
        (reason, by): (&str, &str),
    ) -> Result<usize, ActionError> {
        let unread = |code: ErrorCode| ActionError(format!("cannot read the measures in force: {}", code.name()));
        let is_mild = reason.contains(NEW_DEVICES_ONLY);
        if !is_mild {
            for what in measures {
                end_mild_form(&self.cluster, what, by).await.map_err(unread)?;
            }
        }
        let why = effect.action.args.get("tell").and_then(|why| why.first());
        if !is_mild && why.is_none() {
            return self.contain(measures, for_ms, (reason, by), false).await;
        }
        let before = self.held(measures).await.map_err(unread)?;
        let is_stricter = |what, held: &Option<Containment>| held.as_ref().is_some_and(|held| !held.spares_known(what));
        let wanted = measures.iter().zip(&before).filter(|(what, held)| !(is_mild && is_stricter(*what, held)));
        let wanted: Vec<Contained> = wanted.map(|(what, _)| what.clone()).collect();
        // The next attempt would find the measures in force, so people are told even if a node has not confirmed them.
        let nodes = self.contain(&wanted, for_ms, (reason, by), false).await;
        if let Some(why) = why {
            let after = self.held(measures).await.map_err(unread)?;
            let new = measures.iter().zip(before.into_iter().zip(after)).filter(|(_, (before, _))| before.is_none());
            let new: Vec<_> = new.filter_map(|(what, (_, held))| Some((what.clone(), held?.until_ms))).collect();
            self.tell(new, why.clone(), is_mild);
        }
        nodes
    }

    async fn held(&self, measures: &[Contained]) -> Result<Vec<Option<Containment>>, ErrorCode> {
        let read = |meta: &ShardView| measures.iter().map(|what| in_force(meta, what)).collect();
        read_fresh(&self.cluster, ShardId::META, read).await
    }

    /// Does not wait: the steps that follow are urgent.
    fn tell(&self, measures: Vec<(Contained, u64)>, why: String, is_mild: bool) {
        let notifier = self.access.notifier().clone();
        tokio::spawn(async move {
            for (what, until_ms) in measures {
                let (Some(app), Some(user)) = (what.app().cloned(), what.user().cloned()) else { continue };
                let (how, to) = match what {
                    Contained::AccountLocked { .. } if is_mild => ("new_locked", NoticeTo::MailboxOrApp),
                    Contained::AccountLocked { .. } => ("locked", NoticeTo::MailboxOrApp),
                    Contained::AccountThrottled { .. } if is_mild => ("new_slowed", NoticeTo::MailboxOrApp),
                    Contained::AccountThrottled { .. } => ("slowed", NoticeTo::App),
                    Contained::AccountMuted { .. } | Contained::AccountReadOnly { .. } => ("muted", NoticeTo::App),
                    _ => continue,
                };
                let texts = vec![("why", why.clone()), ("how", how.to_owned()), ("until", display_utc(until_ms))];
                match notifier.prepare(&Identity { app, user }, to, "restricted", texts).await {
                    Ok(notice) => notice.send(),
                    Err(code) => {
                        tracing::warn!(
                            event = "notice_given_up",
                            why = code.name(),
                            "a restricted user was not notified"
                        );
                    }
                }
            }
        });
    }
}
