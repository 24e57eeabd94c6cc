//! Finds the accounts that an administrator should look at.

use std::collections::BTreeMap;

use chat::ids::{KeyId, UserId};
use serde::{Deserialize, Serialize};

use super::details::LinkReason;
use super::person::{AccountFacts, Doubt, Source};

/// A directory stores its person within this time after it has made the account.
const CREATION_MS: u64 = 5_000;

/// An identity that has stopped at an account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitingIdentity {
    pub directory: KeyId,
    pub source: Source,
    pub id: String,
    pub login: String,
    pub address: Option<String>,
    pub doubt: Doubt,
    pub time_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum Concern {
    #[error("a person is waiting for an administrator's decision")]
    Waiting,
    #[error("a login was linked to this SCIM account by name")]
    JoinedByName,
    #[error("a directory took this account over by its id")]
    TakenOver,
    #[error("{other} is active too, with the same address or login name")]
    Twin { other: UserId },
}

/// Looks at the accounts of one app, one after the other.
#[derive(Default)]
pub(crate) struct AccountReview {
    holders: BTreeMap<String, UserId>,
}

impl AccountReview {
    pub(crate) fn concerns(&mut self, account: &AccountFacts) -> Vec<Concern> {
        let mut found = Vec::new();
        // An administrator has looked at such an account already.
        let decided = Some(LinkReason::Administrator);
        if !account.is_active || account.person.as_ref().is_some_and(|person| person.details.account_link == decided) {
            return found;
        }
        let mut names = Vec::from_iter(account.address.clone());
        if let Some((person, directory)) = account.person.as_ref().zip(account.directory.as_ref()) {
            let details = &person.details;
            let has_two_ids = details.subject.is_some() && details.subject != details.external_id;
            if person.record.is_provisioned && has_two_ids && details.login_link.is_none() {
                found.push(Concern::JoinedByName);
            }
            if details.account_link.is_none() && account.created_ms + CREATION_MS < person.record.created_ms {
                found.push(Concern::TakenOver);
            }
            let login = &details.login;
            names.push(if login.contains('@') { login.clone() } else { format!("{directory} {login}") });
        }
        for name in names {
            let other = self.holders.entry(name.to_lowercase()).or_insert_with(|| account.user.clone());
            found.extend((*other != account.user).then(|| Concern::Twin { other: other.clone() }));
        }
        found.dedup();
        found
    }
}
