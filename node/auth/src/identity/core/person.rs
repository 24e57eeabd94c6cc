//! Decides which account a login or a new person of SCIM gets.

use chat::ids::{KeyId, UserId};
use serde::{Deserialize, Serialize};

use super::details::{KnownPerson, LinkReason};
use super::is_in_domains;

/// The ways into a directory.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Source {
    /// People may choose their names there, and their ids change if the client is registered anew.
    #[default]
    Provider,
    Ldap,
    Scim,
}

/// What a source says about a person.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Arrival<'a> {
    pub(crate) source: Source,
    /// The subject. For SCIM, the `externalId`, or else the `userName`.
    pub(crate) id: &'a str,
    /// The claim that has the id, if that is not `sub`. Then also the value of `sub`, by which people were known before.
    pub(crate) chosen_claim: Option<(&'a str, &'a str)>,
    pub(crate) login: &'a str,
    pub(crate) address: Option<&'a str>,
    pub(crate) is_verified: bool,
}

/// What the operator has said about a directory.
pub(crate) struct Policy<'a> {
    pub(crate) directory: &'a KeyId,
    pub(crate) domains: &'a [String],
    pub(crate) takes_over: bool,
}

/// An account that exists.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AccountFacts {
    pub user: UserId,
    pub created_ms: u64,
    pub address: Option<String>,
    /// The address is from an import, a directory, the backend or staff.
    pub is_vouched: bool,
    /// An administrator has said that an identity with this address is another person.
    pub is_disputed: bool,
    pub is_active: bool,
    pub has_password: bool,
    pub has_factor: bool,
    /// The directory that owns the account.
    pub directory: Option<KeyId>,
    pub person: Option<KnownPerson>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict<'a> {
    Known(&'a AccountFacts),
    Join(&'a AccountFacts, LinkReason),
    New,
    /// The person is disabled or deleted.
    Out,
    Doubt(&'a AccountFacts, Doubt),
}

/// The reason why an account that may be a person's is not given to them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum Doubt {
    #[error("the address is not verified")]
    Unverified,
    #[error("the email address is not in one of the directory's domains (campanile identity domains)")]
    Domain,
    #[error("only a name or an unconfirmed address is equal")]
    Name,
    #[error("several accounts have the address")]
    Several,
    #[error("the account has another identity")]
    OtherIdentity,
    #[error("the account is deactivated")]
    Inactive,
    #[error("the account has a password, and the directory has no --take-over")]
    Password,
    #[error("the account has a second factor")]
    Factor,
    #[error("an administrator has unlinked this identity")]
    Unlinked,
}

/// `accounts` has at least those with the person's id, login name or address, and that of [`Arrival::wanted_id`].
pub(crate) fn decide<'a>(arrival: &Arrival<'_>, policy: &Policy<'_>, accounts: &'a [AccountFacts]) -> Verdict<'a> {
    let case = Case { arrival, policy };
    if let Some(verdict) = case.by_id(accounts) {
        return verdict;
    }
    let possible = || accounts.iter().filter(|account| !case.is_somebody_else(account));
    let trusted = arrival.trusted_address(policy.domains);
    let holds = |account: &&AccountFacts| trusted.is_ok_and(|address| account.has_vouched_address(address));
    let mut holders = possible().filter(|account| account.is_active).filter(holds);
    match (holders.next(), holders.next()) {
        (Some(account), None) if !possible().any(|other| case.is_rival(other, account)) => {
            return case.join(account, LinkReason::Address);
        }
        (Some(account), _) => return Verdict::Doubt(account, Doubt::Several),
        (None, _) => {}
    }
    let named = possible().find(|account| case.may_take_over(account));
    let similar = possible().filter(|account| case.resembles(account) && Some(*account) != named);
    let has_given_name = trusted.is_ok() || arrival.has_plain_name();
    match (similar.max_by_key(|account| account.is_active), named) {
        (None, None) => Verdict::New,
        (None, Some(account)) if has_given_name => case.join(account, LinkReason::TakeOver),
        (Some(account), _) | (None, Some(account)) => {
            Verdict::Doubt(account, case.obstacle(account).or(trusted.err()).unwrap_or(Doubt::Name))
        }
    }
}

impl<'a> Arrival<'a> {
    pub(crate) fn trusted_address(&self, domains: &[String]) -> Result<&'a str, Doubt> {
        match self.address {
            None => Err(Doubt::Name),
            Some(_) if !self.is_verified => Err(Doubt::Unverified),
            Some(address) if is_in_domains(address, domains) => Ok(address),
            Some(_) => Err(Doubt::Domain),
        }
    }

    /// True if the directory's administrator has given the login name, and it is of no other domain.
    fn has_plain_name(&self) -> bool {
        self.source != Source::Provider && !self.login.contains('@')
    }

    /// The id of the account that `--take-over` means.
    pub(crate) fn wanted_id(&self) -> &'a str {
        let name = self.address.filter(|_| !self.has_plain_name()).unwrap_or(self.login);
        name.split('@').next().unwrap_or_default()
    }

    pub(crate) fn is_subject_of(&self, person: &KnownPerson) -> bool {
        let details = &person.details;
        let has = |claim: &str, id: &str| details.subject_claim == claim && details.subject.as_deref() == Some(id);
        match self.chosen_claim {
            _ if self.source == Source::Scim => has(&details.subject_claim, self.id),
            Some((claim, sub)) => has(claim, self.id) || has("", sub),
            None => has("", self.id),
        }
    }
}

impl AccountFacts {
    /// An active local account that has nothing.
    pub(crate) fn new(user: UserId) -> Self {
        Self {
            user,
            created_ms: 0,
            address: None,
            is_vouched: false,
            is_disputed: false,
            is_active: true,
            has_password: false,
            has_factor: false,
            directory: None,
            person: None,
        }
    }

    fn has_address(&self, address: &str) -> bool {
        self.address.as_deref().is_some_and(|own| own.eq_ignore_ascii_case(address))
    }

    pub fn has_vouched_address(&self, address: &str) -> bool {
        match self.person.as_ref().filter(|person| person.record.is_provisioned) {
            Some(person) => person.has_provisioned_address(address),
            None => self.is_vouched && self.has_address(address),
        }
    }
}

struct Case<'c> {
    arrival: &'c Arrival<'c>,
    policy: &'c Policy<'c>,
}

impl Case<'_> {
    /// The account's person, if it is of this directory.
    fn person<'a>(&self, account: &'a AccountFacts) -> Option<&'a KnownPerson> {
        account.person.as_ref().filter(|_| account.directory.as_ref() == Some(self.policy.directory))
    }

    fn by_id<'a>(&self, accounts: &'a [AccountFacts]) -> Option<Verdict<'a>> {
        let arrival = self.arrival;
        let people = accounts.iter().filter_map(|account| Some((account, self.person(account)?)));
        let has_external_id = |person: &KnownPerson| person.details.external_id.as_deref() == Some(arrival.id);
        if arrival.source == Source::Scim {
            // An `externalId` may be an alias that a new employee gets again. It is permanent if it is also the subject.
            let is_meant = |person: &KnownPerson| match (person.is_deleted(), person.record.is_provisioned) {
                (true, _) => arrival.is_subject_of(person),
                (false, false) => arrival.is_subject_of(person) || has_external_id(person),
                (false, true) => false,
            };
            let meant = people.filter(|(_, person)| is_meant(person)).min_by_key(|(_, person)| person.is_deleted());
            return meant.map(|(account, _)| Verdict::Known(account));
        }
        let is_meant = |person: &KnownPerson| {
            arrival.is_subject_of(person) || has_external_id(person) && !person.details.has_new_subjects
        };
        let meant = people.filter(|(_, person)| is_meant(person));
        let (account, person) =
            meant.min_by_key(|(_, person)| (person.is_deleted(), !arrival.is_subject_of(person)))?;
        Some(match person.is_enabled() {
            false => Verdict::Out,
            true if arrival.is_subject_of(person) => Verdict::Known(account),
            true => self.join(account, LinkReason::Id),
        })
    }

    /// True if the source can tell that the account is not this person's.
    fn is_somebody_else(&self, account: &AccountFacts) -> bool {
        let person = self.person(account);
        match self.arrival.source {
            Source::Provider => false,
            Source::Ldap => person.is_some_and(|person| person.details.subject.is_some()),
            Source::Scim => !account.is_active || person.is_some_and(|person| person.record.is_provisioned),
        }
    }

    /// True if `other` may be this person's just as well as the one active account that has the address.
    fn is_rival(&self, other: &AccountFacts, holder: &AccountFacts) -> bool {
        let Some(address) = self.arrival.address.filter(|_| other.user != holder.user) else { return false };
        if other.is_active {
            return self.has_claimed(other, address) && self.obstacle(other).is_none();
        }
        // Only SCIM says that a leaver's address has passed to the holder.
        other.has_vouched_address(address) && self.person(holder).is_none_or(|person| !person.record.is_provisioned)
    }

    fn has_claimed(&self, account: &AccountFacts, address: &str) -> bool {
        let claimed = self.person(account).and_then(|person| person.details.claimed_address.as_deref());
        claimed.is_some_and(|claimed| claimed.eq_ignore_ascii_case(address))
    }

    fn may_take_over(&self, account: &AccountFacts) -> bool {
        let has_no_other =
            account.address.is_none() || self.arrival.address.is_some_and(|own| account.has_address(own));
        let has_name = account.user.as_str().eq_ignore_ascii_case(self.arrival.wanted_id());
        self.policy.takes_over && account.directory.is_none() && has_name && has_no_other && !account.is_disputed
    }

    fn resembles(&self, account: &AccountFacts) -> bool {
        let login = self.person(account).map(|person| person.details.login.to_lowercase());
        let mut names = self.arrival.address.into_iter().chain([self.arrival.login]);
        names.any(|name| {
            account.has_address(name) || self.has_claimed(account, name) || login == Some(name.to_lowercase())
        })
    }

    fn join<'a>(&self, account: &'a AccountFacts, reason: LinkReason) -> Verdict<'a> {
        self.obstacle(account).map_or(Verdict::Join(account, reason), |doubt| Verdict::Doubt(account, doubt))
    }

    fn obstacle(&self, account: &AccountFacts) -> Option<Doubt> {
        let Arrival { source, id, .. } = *self.arrival;
        let details = self.person(account).map(|person| &person.details);
        let is_foreign = account.directory.as_ref().is_some_and(|owner| owner != self.policy.directory);
        let has_subject = source != Source::Scim && details.is_some_and(|details| details.subject.is_some());
        let obstacles = [
            (!account.is_active, Doubt::Inactive),
            (is_foreign || has_subject, Doubt::OtherIdentity),
            (details.is_some_and(|details| details.unlinked.as_deref() == Some(id)), Doubt::Unlinked),
            // A login by LDAP asks for the factor.
            (account.has_factor && details.is_none() && source != Source::Ldap, Doubt::Factor),
            (account.has_password && !self.policy.takes_over, Doubt::Password),
        ];
        obstacles.into_iter().find_map(|(applies, doubt)| applies.then_some(doubt))
    }
}
