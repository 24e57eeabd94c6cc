//! Reads people and groups over one connection, and checks passwords.

use std::collections::HashMap;

use chat::errors::ErrorCode;
use chat::limits;
use node_auth::identity::OutsideGroup;
use node_base::clock::unix_ms;
use node_base::net::outbound::Outbound;
use node_base::operator_error::OperatorRefusal;
use node_control::ldap::{LdapAttributes, LdapSettings};

use super::person::{self, COMMON_NAME, LdapPerson, STATUS_ATTRIBUTES};
use super::settings::{groups_filter, namesakes_filter, people_filter, uses_tls};
use super::wire::{LdapAddress, LdapConnection, LdapEntry, LdapResult, LdapSearch, WireFault, codes};

/// The directory gives no usable answer. The text is for operators, and names the server.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(super) struct LdapFailure(pub(super) String);

impl From<LdapFailure> for OperatorRefusal {
    fn from(failure: LdapFailure) -> Self {
        Self::new(ErrorCode::Unavailable, failure.0)
    }
}

/// A connection with the rights of the bind account.
pub(super) struct LdapReader<'a> {
    settings: &'a LdapSettings,
    url: &'a str,
    connection: LdapConnection,
}

impl<'a> LdapReader<'a> {
    /// Connects to the first server that answers.
    pub(super) async fn open(outbound: &Outbound, settings: &'a LdapSettings) -> Result<Self, LdapFailure> {
        let mut failures = Vec::new();
        for url in &settings.urls {
            match Self::open_at(outbound, settings, url).await {
                Ok(reader) if settings.urls.len() == 1 => return Ok(reader),
                // A server that is busy may still accept the bind.
                Ok(mut reader) => match reader.has_people().await {
                    Ok(_) => return Ok(reader),
                    Err(failure) => failures.push(failure.0),
                },
                Err(failure) => failures.push(failure.0),
            }
        }
        Err(LdapFailure(failures.join("; ")))
    }

    pub(super) async fn open_at(
        outbound: &Outbound,
        settings: &'a LdapSettings,
        url: &'a str,
    ) -> Result<Self, LdapFailure> {
        let address = LdapAddress::parse(url).ok_or_else(|| LdapFailure(format!("{url}: not an address")))?;
        let opened =
            LdapConnection::open(outbound, &address, uses_tls(settings, &address), &settings.authorities()).await;
        let connection = opened.map_err(|fault| {
            let is_untrusted = matches!(&fault, WireFault::Tls(failure) if failure.reason.contains("UnknownIssuer"));
            let advice = if is_untrusted { ": specify its certificate authority with --ldap-ca" } else { "" };
            LdapFailure(format!("{url}: {fault}{advice}"))
        })?;
        let mut reader = Self { settings, url, connection };
        reader.bind_account().await?;
        Ok(reader)
    }

    pub(super) async fn close(self) {
        self.connection.close().await;
    }

    fn failure(&self, problem: impl std::fmt::Display) -> LdapFailure {
        LdapFailure(format!("{}: {problem}", self.url))
    }

    async fn bind_account(&mut self) -> Result<(), LdapFailure> {
        let LdapSettings { bind_dn, bind_password, .. } = self.settings;
        let bound = match bind_password.as_ref().filter(|_| !bind_dn.is_empty()) {
            Some(password) => self.connection.bind(bind_dn, password).await,
            None => self.connection.bind_anonymously().await,
        };
        let result = bound.map_err(|fault| self.failure(fault))?;
        let problem = match result.code {
            codes::SUCCESS => return Ok(()),
            codes::STRONGER_AUTH_REQUIRED | codes::CONFIDENTIALITY_REQUIRED => "the server requires TLS",
            _ if bind_dn.is_empty() => "the server requires a bind account",
            codes::INVALID_CREDENTIALS | codes::INVALID_DN_SYNTAX => "the bind account or its password is wrong",
            _ => "the server refuses the bind account",
        };
        Err(self.failure(format!("{problem} ({result})")))
    }

    /// The entries, and whether they are certainly all that match.
    async fn search(&mut self, search: &LdapSearch<'_>) -> Result<(Vec<LdapEntry>, bool), LdapFailure> {
        // A search for any one entry matches the whole directory, and Samba would send all of it.
        let is_paged = self.settings.active_directory && search.max_entries == 1;
        let (entries, result) = self.connection.search(search, is_paged).await.map_err(|fault| self.failure(fault))?;
        let is_below_limit = entries.len() < search.max_entries as usize;
        match result.code {
            codes::SUCCESS => Ok((entries, is_below_limit)),
            codes::SIZE_LIMIT_EXCEEDED => Ok((entries, false)),
            _ => Err(self.search_failure(search.base, &result)),
        }
    }

    fn search_failure(&self, base: &str, result: &LdapResult) -> LdapFailure {
        match result.code {
            codes::NO_SUCH_OBJECT | codes::INVALID_DN_SYNTAX | codes::REFERRAL => self
                .failure(format!("the base {base:?} does not exist, or the bind account may not read it ({result})")),
            _ => self.failure(format!("the search below {base:?} fails ({result})")),
        }
    }

    async fn has_people(&mut self) -> Result<bool, LdapFailure> {
        let LdapSettings { base, filter, attributes: LdapAttributes { user, id, .. }, .. } = self.settings;
        let usable = format!("(&{filter}({user}=*)({id}=*))");
        let search = LdapSearch { base, filter: &usable, attributes: &[user.as_str(), id.as_str()], max_entries: 1 };
        let (entries, _) = self.search(&search).await?;
        Ok(entries.iter().any(|entry| LdapPerson::of(entry, &self.settings.attributes, 0).is_some()))
    }

    /// Fails unless the bind account sees people. Without this, an empty answer says nothing about one person.
    pub(super) async fn require_people(&mut self) -> Result<(), LdapFailure> {
        let LdapSettings { base, filter, attributes: LdapAttributes { user, id, .. }, .. } = self.settings;
        if self.has_people().await? {
            return Ok(());
        }
        Err(self.failure(format!(
            "the bind account sees no entry below {base:?} that matches {filter} and has {user} and {id}"
        )))
    }

    /// Fails unless the bind account sees groups, if groups are read.
    pub(super) async fn require_groups(&mut self) -> Result<(), LdapFailure> {
        let base = self.settings.group_base.as_str();
        let search = LdapSearch { base, filter: "(cn=*)", attributes: &[COMMON_NAME], max_entries: 1 };
        if base.is_empty() || !self.search(&search).await?.0.is_empty() {
            return Ok(());
        }
        Err(self.failure(format!("the bind account sees no group below {base:?}")))
    }

    /// The person with this login name. Fails if there are several.
    pub(super) async fn person_of_name(&mut self, name: &str) -> Result<Option<LdapPerson>, LdapFailure> {
        self.one_person(&people_filter(self.settings, Some(name), [])).await
    }

    pub(super) async fn person_of_subject(&mut self, subject: &str) -> Result<Option<LdapPerson>, LdapFailure> {
        self.one_person(&people_filter(self.settings, None, [subject])).await
    }

    async fn one_person(&mut self, filter: &str) -> Result<Option<LdapPerson>, LdapFailure> {
        let LdapSettings { base, attributes: wanted, .. } = self.settings;
        let LdapAttributes { user, id, name, mail } = wanted;
        let own = [user.as_str(), id.as_str(), name.as_str(), mail.as_str(), COMMON_NAME];
        let attributes = [&own[..], &STATUS_ATTRIBUTES].concat();
        match self.search(&LdapSearch { base, filter, attributes: &attributes, max_entries: 2 }).await? {
            (entries, true) => Ok(entries.first().and_then(|entry| LdapPerson::of(entry, wanted, unix_ms()))),
            _ => Err(self.failure(format!("several entries have the same {user}: narrow the base or the filter"))),
        }
    }

    /// Whether each of these people is disabled. Those who are deleted, or do not match the filter, are left out.
    pub(super) async fn disabled_of(&mut self, subjects: &[&str]) -> Result<HashMap<String, bool>, LdapFailure> {
        let LdapSettings { base, attributes: wanted, .. } = self.settings;
        let mut attributes = vec![wanted.id.as_str()];
        attributes.extend(STATUS_ATTRIBUTES);
        let mut found = HashMap::new();
        for part in subjects.chunks(limits::LDAP_PEOPLE_PER_SEARCH as usize) {
            let filter = people_filter(self.settings, None, part.iter().copied());
            // Reaching the limit must mean that entries are left out.
            let max_entries = limits::LDAP_PEOPLE_PER_SEARCH + 1;
            let search = LdapSearch { base, filter: &filter, attributes: &attributes, max_entries };
            let (entries, true) = self.search(&search).await? else {
                return Err(self.failure(format!("the bind account may not read {} entries in one search", part.len())));
            };
            for entry in &entries {
                let subject = person::subject(entry, wanted).ok_or_else(|| self.failure("an entry has no id"))?;
                found.insert(subject, person::is_disabled(entry, unix_ms()));
            }
        }
        Ok(found)
    }

    /// The person's groups. `None` if groups are not read.
    pub(super) async fn groups_of(&mut self, person: &LdapPerson) -> Result<Option<Vec<OutsideGroup>>, LdapFailure> {
        if self.settings.group_base.is_empty() {
            return Ok(None);
        }
        let (mut groups, _) = self.groups(&groups_filter(self.settings, &person.dn, &person.login)).await?;
        if groups.is_empty() {
            self.require_groups().await?;
        }
        for part in groups.chunks_mut(limits::LDAP_PEOPLE_PER_SEARCH as usize) {
            let (all, is_complete) =
                self.groups(&namesakes_filter(part.iter().map(|group| group.name.as_str()))).await?;
            for group in part {
                let is_namesake = |other: &OutsideGroup| {
                    other.id != group.id && other.name.to_lowercase() == group.name.to_lowercase()
                };
                group.has_namesake = !is_complete || all.iter().any(is_namesake);
            }
        }
        groups.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(Some(groups))
    }

    /// Fails if a role's rule has a name that several groups have.
    pub(super) async fn require_clear_rules(&mut self) -> Result<(), LdapFailure> {
        for rule in &self.settings.roles {
            let (groups, _) = self.groups(&namesakes_filter([rule.group.as_str()].into_iter())).await?;
            let entries: Vec<String> = groups.into_iter().filter_map(|group| group.entry).take(5).collect();
            if entries.len() > 1 {
                let name = &rule.group;
                return Err(
                    self.failure(format!("several groups are called {name}: in --role, name one of {entries:?}"))
                );
            }
        }
        Ok(())
    }

    /// The groups that match, and whether they are certainly all.
    async fn groups(&mut self, filter: &str) -> Result<(Vec<OutsideGroup>, bool), LdapFailure> {
        let LdapSettings { group_base: base, attributes: wanted, .. } = self.settings;
        let attributes = [COMMON_NAME, wanted.id.as_str()];
        let search = LdapSearch { base, filter, attributes: &attributes, max_entries: limits::LDAP_GROUPS };
        let (entries, is_complete) = self.search(&search).await?;
        let group = |entry: &LdapEntry| {
            // The operator may have chosen an id that only people have, or one that is a group's label.
            let id = person::subject(entry, wanted).filter(|_| !wanted.id.eq_ignore_ascii_case(COMMON_NAME));
            let id = id.unwrap_or_else(|| entry.dn.to_lowercase());
            Some(OutsideGroup {
                id,
                name: entry.text(COMMON_NAME)?.to_owned(),
                entry: Some(entry.dn.clone()),
                has_namesake: false,
            })
        };
        Ok((entries.iter().filter_map(group).collect(), is_complete))
    }

    /// Asks the server whether this is the person's password.
    pub(super) async fn has_password(&mut self, person: &LdapPerson, password: &str) -> Result<bool, LdapFailure> {
        let result = self.connection.bind(&person.dn, password).await.map_err(|fault| self.failure(fault))?;
        let is_right = match result.code {
            codes::SUCCESS => true,
            // Servers differ in how they say that an account is locked, or has no password.
            codes::INVALID_CREDENTIALS
            | codes::CONSTRAINT_VIOLATION
            | codes::INAPPROPRIATE_AUTHENTICATION
            | codes::UNWILLING_TO_PERFORM => false,
            _ => return Err(self.failure(format!("the server cannot check the password ({result})"))),
        };
        self.bind_account().await?;
        Ok(is_right)
    }
}
