//! Adds the kind of account to users' profiles, and the email address if the app shows it.

use std::collections::BTreeMap;

use chat::errors::ErrorCode;
use chat::ids::{ShardId, UserId};
use chat::state::{apps, query, team};
use chat::user::AccountKind;
use storage::TextKind;

use super::reads::{SessionReader, internal, read_all};
use crate::people::outsiders::is_app;

#[derive(Default)]
pub(super) struct UserStandings {
    pub(super) limited: Vec<UserId>,
    pub(super) apps: Vec<UserId>,
    pub(super) addresses: BTreeMap<UserId, String>,
}

impl SessionReader {
    /// Unless everybody can be found in the app's directory, `strangers` are left out, and so are the addresses of the
    /// `unchecked`, who may be strangers.
    pub(super) fn standings(
        &self,
        users: &[UserId],
        strangers: &[UserId],
        unchecked: &[UserId],
    ) -> Result<UserStandings, ErrorCode> {
        let app = &self.caller.app;
        let meta = self.view(ShardId::META)?;
        let has_directory = apps::has_directory(&meta, app).map_err(internal)?;
        let shows_addresses =
            team::people(&meta, app).map_err(internal)?.show_emails && !self.kind_of(&self.caller.user)?.is_outsider();
        let read = read_all(users.iter().filter(|user| has_directory || !strangers.contains(user)), |user| {
            let home = self.view(self.cluster.home_shard(app, user))?;
            let kind = query::account_kind(&home, app, user);
            let mut address = None;
            if shows_addresses && (has_directory || !unchecked.contains(user)) {
                let erasure = query::erasure(&home, app, user);
                let stored = query::mail_address(&home, app, user).map_err(internal)?;
                // The profile is hidden too while an erasure can be cancelled.
                address = if erasure.map_err(internal)?.is_none() { stored } else { None };
            }
            Ok((user, kind.map_err(internal)?, address))
        })?;
        let mut standings = UserStandings::default();
        for (user, kind, address) in read {
            standings.limited.extend((kind == AccountKind::Limited).then(|| user.clone()));
            standings.apps.extend(is_app(kind).then(|| user.clone()));
            let address = address.map(|sealed| self.services.texts.open(app, user, TextKind::MailAddress, &sealed));
            standings.addresses.extend(address.filter(|text| !text.is_empty()).map(|text| (user.clone(), text)));
        }
        Ok(standings)
    }
}
