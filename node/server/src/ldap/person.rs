//! What an entry of the directory says about a person.

use node_control::ldap::LdapAttributes;

use super::wire::{LdapEntry, filter};

/// Active Directory: flags of the account, and its end in tenths of microseconds since 1601.
const ACCOUNT_CONTROL: &str = "userAccountControl";
const ACCOUNT_EXPIRES: &str = "accountExpires";
/// OpenLDAP's password policy: the time of a lock, and the times of wrong passwords.
const LOCKED_TIME: &str = "pwdAccountLockedTime";
const FAILURE_TIME: &str = "pwdFailureTime";
/// The same policy's period in which an account is valid.
const START_TIME: &str = "pwdStartTime";
const END_TIME: &str = "pwdEndTime";
/// Unix accounts: the day of the end, since 1970.
const SHADOW_EXPIRE: &str = "shadowExpire";
/// Kerberos, as in FreeIPA.
const PRINCIPAL_EXPIRES: &str = "krbPrincipalExpiration";
/// 389 Directory Server and FreeIPA.
const ACCOUNT_LOCK: &str = "nsAccountLock";

/// The attributes that say whether an account is disabled. Servers only return them on request.
pub(super) const STATUS_ATTRIBUTES: [&str; 9] = [
    ACCOUNT_CONTROL,
    ACCOUNT_EXPIRES,
    LOCKED_TIME,
    FAILURE_TIME,
    START_TIME,
    END_TIME,
    SHADOW_EXPIRE,
    PRINCIPAL_EXPIRES,
    ACCOUNT_LOCK,
];
/// The name of a group, and of a person who has no other.
pub(super) const COMMON_NAME: &str = "cn";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct LdapPerson {
    pub(super) dn: String,
    /// The entry's id as text.
    pub(super) subject: String,
    pub(super) login: String,
    pub(super) name: Option<String>,
    pub(super) mail_address: Option<String>,
    pub(super) is_disabled: bool,
}

impl LdapPerson {
    /// `None` if the entry has no id or no login name.
    pub(super) fn of(entry: &LdapEntry, attributes: &LdapAttributes, now_ms: u64) -> Option<Self> {
        Some(Self {
            dn: entry.dn.clone(),
            subject: subject(entry, attributes)?,
            login: entry.text(&attributes.user)?.to_owned(),
            name: entry.text(&attributes.name).or_else(|| entry.text(COMMON_NAME)).map(str::to_owned),
            mail_address: entry.text(&attributes.mail).map(str::to_owned),
            is_disabled: is_disabled(entry, now_ms),
        })
    }
}

/// Active Directory's ids are bytes, so they are escaped.
pub(super) fn subject(entry: &LdapEntry, attributes: &LdapAttributes) -> Option<String> {
    const MAX_BYTES: usize = 255;
    entry.all(&attributes.id).next().map(filter::escape).filter(|subject| (1..=MAX_BYTES).contains(&subject.len()))
}

/// A lock after wrong passwords does not count. Anyone can cause one, and it would end the person's sessions and hand
/// over the person's groups. The server refuses new logins while it lasts.
pub(super) fn is_disabled(entry: &LdapEntry, now_ms: u64) -> bool {
    const DISABLED_FLAG: i64 = 2;
    const PERMANENT_LOCK: &str = "000001010000";
    const MS_FROM_1601_TO_1970: u64 = 11_644_473_600_000;
    let flags = entry.text(ACCOUNT_CONTROL).and_then(|text| text.parse::<i64>().ok());
    let end = entry.text(ACCOUNT_EXPIRES).and_then(|text| text.parse::<u64>().ok()).filter(|end| *end != 0);
    let is_locked_by_admin = |time: &str| time.starts_with(PERMANENT_LOCK) || entry.text(FAILURE_TIME).is_none();
    let has_come = |name| entry.text(name).and_then(generalized_time_ms).map(|at_ms| at_ms <= now_ms.cast_signed());
    let last_day = entry.text(SHADOW_EXPIRE).and_then(|text| text.parse::<u64>().ok()).filter(|day| *day != 0);
    flags.is_some_and(|flags| flags & DISABLED_FLAG != 0)
        || end.is_some_and(|end| end / 10_000 <= now_ms + MS_FROM_1601_TO_1970)
        || entry.text(LOCKED_TIME).is_some_and(is_locked_by_admin)
        || entry.text(ACCOUNT_LOCK).is_some_and(|text| text.eq_ignore_ascii_case("true"))
        || has_come(START_TIME) == Some(false)
        || [END_TIME, PRINCIPAL_EXPIRES].into_iter().any(|name| has_come(name) == Some(true))
        || last_day.is_some_and(|day| day <= now_ms / 86_400_000)
}

/// Reads a time of RFC 4517 such as `20231114221320Z`. Minutes and seconds may be missing, and a fraction is ignored.
fn generalized_time_ms(text: &str) -> Option<i64> {
    let (time, zone) = text.split_at(text.find(['Z', '+', '-'])?);
    let whole = time.split(['.', ',']).next()?;
    let zone = if zone == "Z" { "+0000" } else { zone };
    let parsed = jiff::Timestamp::strptime("%Y%m%d%H%M%S%z", format!("{whole:0<14}{zone:0<5}"));
    parsed.ok().map(jiff::Timestamp::as_millisecond)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::ldap::settings::tests::settings;

    /// In 2023.
    const NOW_MS: u64 = 1_700_000_000_000;

    fn entry(values: &[(&str, &str)]) -> LdapEntry {
        let values = values.iter().map(|(name, value)| ((*name).into(), value.as_bytes().to_vec())).collect();
        LdapEntry { dn: "cn=ann".to_owned(), values }
    }

    #[test]
    fn each_server_has_its_way_to_disable_an_account() {
        let disabled = |values: &[(&str, &str)]| is_disabled(&entry(values), NOW_MS);
        assert!(!disabled(&[]) && disabled(&[(ACCOUNT_LOCK, "TRUE")]));
        assert!(!disabled(&[(ACCOUNT_CONTROL, "66048")]) && disabled(&[(ACCOUNT_CONTROL, "514")]));
        for (end, has_ended) in [("0", false), ("9223372036854775807", false), ("132000000000000000", true)] {
            assert_eq!(disabled(&[(ACCOUNT_EXPIRES, end)]), has_ended, "{end}");
        }
        for (time, has_come) in [("20231114221320Z", true), ("20231114221321.5Z", false), ("2023111423+01", true)] {
            let found = [END_TIME, PRINCIPAL_EXPIRES, START_TIME].map(|name| disabled(&[(name, time)]));
            assert_eq!(found, [has_come, has_come, !has_come], "{time}");
        }
        for (day, has_ended) in [("-1", false), ("0", false), ("1", true), ("19675", true), ("19676", false)] {
            assert_eq!(disabled(&[(SHADOW_EXPIRE, day)]), has_ended, "{day}");
        }
        let failure = (FAILURE_TIME, "20231114221319.5Z");
        assert!(disabled(&[(LOCKED_TIME, "000001010000Z"), failure]) && disabled(&[(LOCKED_TIME, "20231114221320Z")]));
        assert!(!disabled(&[(LOCKED_TIME, "20231114221320Z"), failure]), "wrong passwords have locked it");
    }

    #[test]
    fn an_id_of_active_directory_finds_its_entry_again() {
        let settings = settings(json!({ "active_directory": true, "filter": "(a=b)" }));
        let mut ann = entry(&[("samaccountname", "Ann"), ("cn", "Ann Lee")]);
        assert_eq!(LdapPerson::of(&ann, &settings.attributes, NOW_MS), None);
        ann.values.push(("objectGUID".into(), vec![0, b'*', b'A', 0xff]));
        let person = LdapPerson::of(&ann, &settings.attributes, NOW_MS).unwrap();
        assert_eq!((person.login.as_str(), person.name.as_deref()), ("Ann", Some("Ann Lee")));
        assert_eq!(
            crate::ldap::settings::people_filter(&settings, None, [person.subject.as_str()]),
            r"(&(a=b)(|(objectGUID=\00\2aA\ff)))"
        );
    }
}
