//! Decides which account a person of an import gets. The person is the source and the id there. The user id in the
//! folder is only a wish.

use chat::ids::UserId;

use super::is_in_domains;

/// What the folder, the cluster and the administrator say about one person.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ImportFacts {
    /// The mail address in the folder.
    pub address: Option<String>,
    /// The person is deactivated at the source, so the address may be somebody else's by now.
    pub has_left: bool,
    /// The account that an earlier run gave to this id of this source.
    pub known: Option<UserId>,
    /// The address that the person had in that run.
    pub known_address: Option<String>,
    /// The folder wishes for an id that is neither that of the known account nor the wish of that run.
    pub wishes_other_id: bool,
    /// This folder and that of the earlier run are exports of different apps or clusters.
    pub has_other_origin: bool,
    /// The known account is erased. Without one: the account with the wished id.
    pub is_erased: bool,
    /// The account that has the wished id.
    pub namesake: Option<UserId>,
    /// The namesake is this very identity: the folder is an export of its app, or an interrupted run has created it.
    pub is_namesake_own: bool,
    /// The active accounts that have the address by the word of an import, a directory or an administrator. Those of
    /// other people of the same source are not among them.
    pub vouched: Vec<UserId>,
    /// The same for deactivated accounts.
    pub vouched_inactive: Vec<UserId>,
    /// Another account that has the address, by nobody's word. It never gets the person by itself.
    pub unvouched: Option<UserId>,
    /// The domains that are named for this import.
    pub domains: Vec<String>,
    /// The administrator says that the people in doubt are those of the accounts.
    pub accepts_existing: bool,
    /// The administrator says that this person has no account yet. This counts more.
    pub keeps_apart: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ImportVerdict {
    /// The person gets a new account with the wished id.
    Create,
    /// The account is this identity's already.
    Known(UserId),
    /// The person joins the account by an address in a named domain.
    Join(UserId),
    /// The person gets the account by the administrator's decision, which must be recorded.
    Accepted(UserId),
    /// Nothing of the person is imported.
    Erased,
    /// The import stops. The reason is the rest of a sentence that begins with the account.
    Doubt { account: UserId, reason: &'static str },
}

const OTHER_ADDRESS: &str = "was imported for this person with another mail address: is this a second server?";
const OTHER_ORIGIN: &str = "was imported for this person from another app or cluster";
const OTHER_ID: &str = "was imported for this person, and its id cannot change: is this a second server?";
const SAME_ID: &str = "has the same id, which does not show that it is the same person";
const UNNAMED_DOMAIN: &str = "has the same mail address, in a domain that --domain does not name";
const UNVOUCHED: &str = "has the same mail address, but its user may have chosen it";
const INACTIVE: &str = "has the same mail address, but is deactivated";
const SEVERAL: &str = "and others have the same mail address: give the person the id of the right one";

pub fn decide_import(facts: &ImportFacts) -> ImportVerdict {
    if facts.is_erased {
        return ImportVerdict::Erased;
    }
    match (&facts.known, &facts.namesake) {
        (Some(known), _) => facts.of_known(known),
        (None, Some(own)) if facts.is_namesake_own => ImportVerdict::Known(own.clone()),
        (None, Some(namesake)) => facts.by_address().unwrap_or_else(|| facts.ask(namesake, SAME_ID)),
        (None, None) => facts.by_address().unwrap_or_else(|| {
            let holder = facts.unvouched.as_ref().filter(|_| !facts.has_left && !facts.keeps_apart);
            holder.map_or(ImportVerdict::Create, |holder| facts.ask(holder, UNVOUCHED))
        }),
    }
}

impl ImportFacts {
    /// Some sources have names for ids, which a second server or a new colleague can have, too.
    fn of_known(&self, known: &UserId) -> ImportVerdict {
        let addresses = self.address.as_ref().zip(self.known_address.as_ref());
        match addresses.map(|(now, then)| now.to_lowercase() == then.to_lowercase()) {
            _ if self.has_other_origin => self.ask(known, OTHER_ORIGIN),
            Some(false) => self.ask(known, OTHER_ADDRESS),
            None if self.wishes_other_id => self.ask(known, OTHER_ID),
            _ => ImportVerdict::Known(known.clone()),
        }
    }

    /// `None` if the address leads to no account.
    fn by_address(&self) -> Option<ImportVerdict> {
        let address = self.address.as_ref().filter(|_| !self.has_left && !self.keeps_apart)?;
        // A deactivated account counts: the folder may be from the time when the address was its own.
        let holders: Vec<&UserId> = self.vouched.iter().chain(&self.vouched_inactive).collect();
        Some(match holders[..] {
            [] => return None,
            [one] if self.vouched.is_empty() => self.ask(one, INACTIVE),
            [one] if is_in_domains(address, &self.domains) => ImportVerdict::Join(one.clone()),
            [one] => self.ask(one, UNNAMED_DOMAIN),
            [first, ..] => match self.namesake.as_ref().filter(|namesake| holders.contains(namesake)) {
                Some(namesake) => self.ask(namesake, SEVERAL),
                None => ImportVerdict::Doubt { account: first.clone(), reason: SEVERAL },
            },
        })
    }

    /// A doubt that the administrator can settle.
    fn ask(&self, account: &UserId, reason: &'static str) -> ImportVerdict {
        if self.accepts_existing && !self.keeps_apart {
            ImportVerdict::Accepted(account.clone())
        } else {
            ImportVerdict::Doubt { account: account.clone(), reason }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::ImportVerdict::{Accepted, Create, Erased, Join, Known};
    use super::*;

    fn user(id: &str) -> UserId {
        UserId::new(id).unwrap()
    }

    #[test]
    fn an_address_by_nobodys_word_is_a_doubt_in_every_domain() {
        let mut facts =
            ImportFacts { unvouched: Some(user("a")), domains: vec!["acme.example".to_owned()], ..facts("") };
        assert_eq!(decide_import(&facts), ImportVerdict::Doubt { account: user("a"), reason: UNVOUCHED });
        facts.accepts_existing = true;
        assert_eq!(decide_import(&facts), Accepted(user("a")));
        facts.keeps_apart = true;
        assert_eq!(decide_import(&facts), Create);
    }

    /// The facts about `anna`, anna@acme.example, with one for each word.
    fn facts(words: &str) -> ImportFacts {
        let mut facts = ImportFacts { address: Some("anna@acme.example".to_owned()), ..ImportFacts::default() };
        for word in words.split_whitespace() {
            match word.split_once('=').unwrap_or((word, "")) {
                ("no-address", _) => facts.address = None,
                ("left", _) => facts.has_left = true,
                ("known", id) => facts.known = Some(user(id)),
                ("was", address) => facts.known_address = Some(address.to_owned()),
                ("other-id", _) => facts.wishes_other_id = true,
                ("other-origin", _) => facts.has_other_origin = true,
                ("erased", _) => facts.is_erased = true,
                ("namesake", _) => facts.namesake = Some(user("anna")),
                ("own", _) => facts.is_namesake_own = true,
                ("vouched", id) => facts.vouched.push(user(id)),
                ("inactive", id) => facts.vouched_inactive.push(user(id)),
                ("domain", domain) => facts.domains.push(domain.to_owned()),
                ("accept", _) => facts.accepts_existing = true,
                ("apart", _) => facts.keeps_apart = true,
                _ => panic!("{word}"),
            }
        }
        facts
    }

    #[test]
    fn an_imported_person_gets_an_account_by_identity_address_or_decision() {
        let doubt = |id: &str, reason: &'static str| ImportVerdict::Doubt { account: user(id), reason };
        for (words, verdict) in [
            ("", Create),
            ("erased namesake accept", Erased),
            ("namesake no-address", doubt("anna", SAME_ID)),
            ("namesake domain=acme.example", doubt("anna", SAME_ID)),
            ("namesake accept", Accepted(user("anna"))),
            ("namesake accept apart", doubt("anna", SAME_ID)),
            ("namesake own", Known(user("anna"))),
            ("vouched=schmidt domain=acme.example", Join(user("schmidt"))),
            ("vouched=schmidt domain=acme.example namesake accept", Join(user("schmidt"))),
            ("vouched=schmidt domain=other.example", doubt("schmidt", UNNAMED_DOMAIN)),
            ("vouched=schmidt accept", Accepted(user("schmidt"))),
            ("vouched=schmidt domain=acme.example apart", Create),
            ("vouched=schmidt domain=acme.example left", Create),
            ("vouched=anna domain=acme.example left namesake", doubt("anna", SAME_ID)),
            ("inactive=old domain=acme.example", doubt("old", INACTIVE)),
            ("vouched=new inactive=old domain=acme.example accept", doubt("new", SEVERAL)),
            ("vouched=new vouched=anna namesake accept", Accepted(user("anna"))),
            ("known=ann was=Anna@acme.example other-id namesake", Known(user("ann"))),
            ("known=anna no-address was=anna@acme.example", Known(user("anna"))),
            ("known=anna was=anna@north.example domain=acme.example", doubt("anna", OTHER_ADDRESS)),
            ("known=anna was=anna@north.example accept", Accepted(user("anna"))),
            ("known=ann other-id", doubt("ann", OTHER_ID)),
            ("known=anna other-origin", doubt("anna", OTHER_ORIGIN)),
        ] {
            assert_eq!(decide_import(&facts(words)), verdict, "{words}");
        }
    }
}
