//! Random histories of a company. The test knows who everybody really is, and the cores only what the sources say.

use std::collections::{BTreeMap, BTreeSet};

use chat::directory::{DirectoryGroup, NameHash, PersonStatus};
use chat::ids::{KeyId, UserId};
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, any, proptest};

use super::*;

/// So few that they are given again.
const NAMES: [&str; 4] = ["alex", "anna", "ceo", "dirk"];

#[derive(Debug, Clone, Default)]
struct Human {
    name: &'static str,
    is_guest: bool,
    is_disabled: bool,
    has_left: bool,
    /// The account that SCIM was given.
    provisioned: Option<usize>,
}

#[derive(Default)]
struct Company {
    source: Source,
    domains: Vec<String>,
    takes_over: bool,
    has_permanent_external_ids: bool,
    /// Subjects at the provider differ for each client.
    client: usize,
    humans: Vec<Human>,
    accounts: Vec<AccountFacts>,
    /// The human whose conversations each account has.
    owners: Vec<usize>,
    /// The account and the address of each id of each import's source.
    imported: BTreeMap<(usize, String), (UserId, String)>,
}

fn acme() -> KeyId {
    KeyId::new("acme").unwrap()
}

impl Company {
    fn address(&self, who: usize) -> String {
        let Human { name, is_guest, .. } = self.humans[who];
        format!("{name}@{}.example", if is_guest { format!("free{who}") } else { "acme".to_owned() })
    }

    fn is_free(&self, name: &str) -> bool {
        self.humans.iter().all(|human| human.is_guest || human.has_left || human.name != name)
    }

    fn owned_by(&self, who: usize) -> Vec<usize> {
        (0..self.owners.len()).filter(|at| self.owners[*at] == who).collect()
    }

    fn position(&self, user: &UserId) -> Option<usize> {
        self.accounts.iter().position(|account| account.user == *user)
    }

    fn create(&mut self, who: usize, name: &str) -> usize {
        let user = user_ids(name, &acme()).into_iter().find(|id| self.position(id).is_none()).unwrap();
        self.accounts.push(AccountFacts::new(user));
        self.owners.push(who);
        self.owners.len() - 1
    }

    fn enter(&self, who: usize, user: &UserId) -> usize {
        let at = self.position(user).unwrap();
        assert_eq!(self.owners[at], who, "{:?} gets {:?}", self.humans[who], self.accounts[at]);
        at
    }

    fn settle(&mut self, who: usize, arrival: &Arrival<'_>) -> Option<(usize, KnownPerson)> {
        let policy = Policy { directory: &acme(), domains: &self.domains, takes_over: self.takes_over };
        let (at, reason) = match decide(arrival, &policy, &self.accounts) {
            Verdict::Known(account) => (self.enter(who, &account.user), None),
            Verdict::Join(account, reason) => (self.enter(who, &account.user), Some(reason)),
            Verdict::New => (self.create(who, arrival.login), Some(LinkReason::Created)),
            Verdict::Out | Verdict::Doubt(..) => return None,
        };
        let account = &self.accounts[at];
        let person = account.person.clone().unwrap_or_else(|| KnownPerson::new(account.user.clone()));
        Some((at, reason.map_or(person.clone(), |reason| person.linked(arrival, reason))))
    }

    fn store(&mut self, at: usize, mut person: KnownPerson) {
        person.record.version += 1;
        let account = &mut self.accounts[at];
        account.address = person.details.profile.mail_address.clone().or(account.address.take());
        account.is_vouched |= person.details.profile.mail_address.is_some();
        account.is_active = person.is_enabled();
        account.has_password = false;
        account.directory = Some(acme());
        account.person = Some(person);
    }

    /// Guests choose their login names, and claim addresses.
    fn log_in(&mut self, who: usize, other_name: &str, way: usize) -> Option<usize> {
        let Human { name, is_guest, is_disabled, provisioned, .. } = self.humans[who];
        let is_ldap = self.source == Source::Ldap;
        let claimed = format!("{other_name}@acme.example");
        let (login, address, is_address_verified) = match way % 3 {
            _ if is_ldap && (is_guest || is_disabled) => return None,
            _ if is_ldap => (name.to_owned(), self.address(who), true),
            0 if is_guest => (self.address(who), claimed, false),
            1 if is_guest => (claimed, self.address(who), true),
            _ => (self.address(who), self.address(who), true),
        };
        let subject = format!("{who}-{}", if is_ldap { 0 } else { self.client });
        let mail_address = Some(address);
        let login = OutsideIdentity {
            source: self.source,
            subject,
            login,
            mail_address,
            is_address_verified,
            ..Default::default()
        };
        let (at, person) = self.settle(who, &login.arrival())?;
        assert!(!(is_disabled && provisioned.is_some()), "{:?} is in", self.humans[who]);
        self.store(at, person.after_login(&login, &self.domains));
        Some(at)
    }

    fn provision(&mut self, who: usize) {
        let Human { name, is_disabled, provisioned, .. } = self.humans[who];
        let new = ProvisionedPerson {
            login: self.address(who),
            external_id: Some(if self.has_permanent_external_ids { format!("{who}-0") } else { name.to_owned() }),
            name: None,
            picture: None,
            mail_address: Some(self.address(who)),
            is_enabled: !is_disabled,
            attributes: Default::default(),
        };
        let known = provisioned.map(|at| (at, self.accounts[at].person.clone().unwrap()));
        if let Some((at, person)) = known.or_else(|| self.settle(who, &new.arrival())) {
            self.humans[who].provisioned = Some(at);
            self.store(at, person.provisioned(&new));
        }
    }

    fn import(&mut self, who: usize, source: usize) {
        let address = self.address(who);
        let Human { name, is_guest, .. } = self.humans[who];
        // Servers that have names for ids, and were not given names of their own.
        let key = (source, if is_guest { name.to_owned() } else { who.to_string() });
        let holders = |is_active: bool| {
            let all =
                self.accounts.iter().filter(|one| one.is_active == is_active && one.has_vouched_address(&address));
            all.map(|account| account.user.clone()).collect()
        };
        let (known, known_address) = self.imported.get(&key).cloned().unzip();
        let facts = ImportFacts {
            address: Some(address.clone()),
            known,
            known_address,
            namesake: name.parse().ok().filter(|user| self.position(user).is_some()),
            vouched: holders(true),
            vouched_inactive: holders(false),
            domains: self.domains.clone(),
            ..ImportFacts::default()
        };
        let at = match decide_import(&facts) {
            ImportVerdict::Known(user) | ImportVerdict::Join(user) => self.enter(who, &user),
            ImportVerdict::Create => {
                let at = self.create(who, name);
                self.accounts[at].address = Some(address.clone());
                self.accounts[at].is_vouched = true;
                at
            }
            _ => return,
        };
        self.imported.insert(key, (self.accounts[at].user.clone(), address));
    }

    /// The manual asks the office to keep the addresses of other accounts than SCIM's current.
    fn rename(&mut self, who: usize, name: &'static str) {
        self.humans[who].name = name;
        let address = self.address(who);
        for at in self.owned_by(who) {
            self.accounts[at].address = Some(address.clone());
        }
        if self.humans[who].provisioned.is_some() {
            self.provision(who);
        }
    }

    fn leave(&mut self, who: usize) {
        self.humans[who].has_left = true;
        for at in self.owned_by(who) {
            self.accounts[at].is_active = false;
            if let Some(person) = &mut self.accounts[at].person {
                person.record.status =
                    if person.record.is_provisioned { PersonStatus::Deleted } else { PersonStatus::Disabled };
            }
        }
    }

    fn step(&mut self, kind: u8, number: usize, name: &'static str) {
        let present: Vec<usize> = (0..self.humans.len()).filter(|who| !self.humans[*who].has_left).collect();
        if kind == 0 || present.is_empty() {
            let is_guest = number.is_multiple_of(3) || !self.is_free(name);
            return self.humans.push(Human { name, is_guest, ..Human::default() });
        }
        let who = present[number % present.len()];
        let Human { is_guest, provisioned, .. } = self.humans[who];
        match kind {
            1..=3 => drop(self.log_in(who, name, number / 8)),
            4 | 5 if !is_guest => self.provision(who),
            6 => self.import(who, number / 8 % 2),
            7 if !is_guest && self.is_free(name) => self.rename(who, name),
            8 => self.leave(who),
            9 if provisioned.is_some() => {
                self.humans[who].is_disabled ^= true;
                self.provision(who);
            }
            10 => self.client += 1,
            11 if self.owned_by(who).is_empty() => {
                // A guest may type a colleague's address into a local account.
                let at = self.create(who, if is_guest { "visitor" } else { name });
                let address = if is_guest { format!("{name}@acme.example") } else { self.address(who) };
                let account = &mut self.accounts[at];
                *account = AccountFacts {
                    address: Some(address),
                    is_vouched: !is_guest,
                    is_disputed: false,
                    has_password: true,
                    ..account.clone()
                };
            }
            _ => {}
        }
    }

    fn check_reports(&self) {
        let mut review = AccountReview::default();
        let mut living = BTreeSet::new();
        for (account, owner) in self.accounts.iter().zip(&self.owners).filter(|(account, _)| account.is_active) {
            let concerns = review.concerns(account);
            assert!(concerns.iter().all(|concern| matches!(concern, Concern::Twin { .. })), "{account:?}");
            let is_second = !living.insert(owner) && !self.humans[*owner].is_guest;
            assert!(!is_second || !concerns.is_empty(), "{account:?} is a second account");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn nobody_gets_the_account_of_another(
        [is_ldap, has_domain, takes_over, has_permanent_external_ids] in any::<[bool; 4]>(),
        steps in vec((0..12_u8, 0..48_usize, 0..NAMES.len()), 0..50),
    ) {
        let source = if is_ldap { Source::Ldap } else { Source::Provider };
        let domains = Vec::from_iter(has_domain.then(|| "acme.example".to_owned()));
        let mut company = Company { source, domains, takes_over, has_permanent_external_ids, ..Company::default() };
        // An account without an address, which only `--take-over` gives to its person.
        company.humans.push(Human { name: "support", has_left: true, ..Human::default() });
        company.create(0, "support");
        company.humans.push(Human { name: "support", is_guest: true, ..Human::default() });
        for (kind, number, name) in steps {
            company.step(kind, number, NAMES[name]);
            company.check_reports();
        }
    }

    /// The rules must not be safe by refusing everybody.
    #[test]
    fn an_employee_gets_one_account_in_every_order(ways in vec(0..4_usize, 1..8), is_ldap: bool) {
        let source = if is_ldap { Source::Ldap } else { Source::Provider };
        let mut company = Company { source, domains: vec!["acme.example".to_owned()], ..Company::default() };
        company.humans.push(Human { name: "anna", ..Human::default() });
        for way in ways {
            match way {
                0 | 1 => company.import(0, way),
                2 => company.provision(0),
                _ => assert_eq!(company.log_in(0, "anna", 0), Some(0)),
            }
            assert!(company.accounts.len() == 1 && (way != 2 || company.humans[0].provisioned.is_some()));
        }
    }

    /// An earlier release has made one chat group for each name.
    #[test]
    fn a_group_or_a_role_goes_by_name_only_if_no_other_group_has_it(names in vec(0..NAMES.len(), 1..6)) {
        for (id, name) in names.iter().enumerate() {
            let has_namesake = names.iter().filter(|other| *other == name).count() > 1;
            let name = NAMES[*name].to_owned();
            let entry = format!("cn={name},ou={id}");
            let group = OutsideGroup { id: id.to_string(), name: name.clone(), entry: Some(entry.clone()), has_namesake };
            assert!(group.is_meant_by(&entry) && group.is_meant_by(&name) != has_namesake);
            let name_hash = NameHash::default();
            let old = DirectoryGroup { name, name_hash, external_id: None, is_provisioned: false, created_ms: 0, modified_ms: 0 };
            let verdict = decide_group(&group, &GroupFacts { is_known: false, is_external_id: false, of_name: Some(&old) });
            assert_eq!(verdict, if has_namesake { GroupVerdict::New } else { GroupVerdict::Adopt });
        }
    }
}

#[test]
fn links_of_earlier_releases_stay_and_are_listed() {
    let mut person = KnownPerson::new("ceo".parse().unwrap());
    person.details =
        serde_json::from_str(r#"{"subject":"guest","login":"ceo@acme.example","external_id":"1"}"#).unwrap();
    person.record.is_provisioned = true;
    person.record.created_ms = 60_000;
    let account = |person: &KnownPerson| AccountFacts {
        directory: Some(acme()),
        person: Some(person.clone()),
        ..AccountFacts::new(person.user.clone())
    };
    let login = OutsideIdentity { subject: "guest".to_owned(), ..OutsideIdentity::default() };
    let policy = Policy { directory: &acme(), domains: &[], takes_over: false };
    assert!(matches!(decide(&login.arrival(), &policy, &[account(&person)]), Verdict::Known(_)));
    assert_eq!(AccountReview::default().concerns(&account(&person)), [Concern::JoinedByName, Concern::TakenOver]);
    let confirmed = person.linked(&login.arrival(), LinkReason::Administrator);
    assert_eq!(AccountReview::default().concerns(&account(&confirmed)), []);
}

#[test]
fn a_login_stops_if_a_leaver_or_a_person_kept_apart_has_the_address_too() {
    let mut company = Company { domains: vec!["acme.example".to_owned()], ..Company::default() };
    company.humans = vec![Human { name: "anna", ..Human::default() }; 2];
    company.import(0, 0);
    let at = company.create(1, "anna");
    let mut person = KnownPerson::new(company.accounts[at].user.clone());
    person.details.claimed_address = Some(company.address(1));
    company.store(at, person);
    assert_eq!(company.log_in(1, "anna", 0), None);
    let user = company.accounts[at].user.clone();
    company.accounts[at] = AccountFacts { user, is_active: false, ..company.accounts[0].clone() };
    assert_eq!(company.log_in(1, "anna", 0), None);
}

#[test]
fn no_take_over_undoes_the_decision_of_an_administrator() {
    for is_disputed in [false, true] {
        let mut company = Company { domains: vec!["acme.example".to_owned()], takes_over: true, ..Company::default() };
        company.humans = vec![Human { name: "anna", ..Human::default() }];
        let at = company.create(0, "anna");
        company.accounts[at].address = Some(company.address(0));
        company.accounts[at].is_disputed = is_disputed;
        assert_eq!(company.log_in(0, "anna", 0).is_none(), is_disputed);
    }
}
