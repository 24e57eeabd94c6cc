//! The settings of a directory. The cluster stores them as sealed JSON.

use chat::limits;
use chat::provider::{ProviderOwner, RoleRule};
use chat::staff::StaffRole;
use node_control::ldap::{LdapAttributes, LdapSettings};

use super::wire::{LdapAddress, filter};

/// The placeholders of a filter for groups: the person's entry, and the person's login name.
const DN: &str = "{dn}";
const USER: &str = "{user}";

/// Checks what can be checked without the server. The error says what to change.
pub(super) fn check(settings: &LdapSettings, owner: &ProviderOwner) -> Result<(), String> {
    let require = |holds: bool, problem: &str| if holds { Ok(()) } else { Err(problem.to_owned()) };
    let count = format!("urls: name 1 to {} servers", limits::LDAP_SERVERS);
    require((1..=limits::LDAP_SERVERS).contains(&settings.urls.len()), &count)?;
    for url in &settings.urls {
        let address = LdapAddress::parse(url).ok_or("urls: expected ldaps://HOST[:PORT] or ldap://HOST[:PORT]")?;
        require(!(settings.no_tls && address.is_ldaps()), "no_tls: ldaps:// always uses TLS")?;
    }
    require(settings.ca.is_empty() || !settings.authorities().is_empty(), "ca: expected certificates as PEM")?;
    let has_password = settings.bind_password.as_ref().is_some_and(|password| !password.is_empty());
    require(settings.bind_dn.is_empty() != has_password, "bind_dn and bind_password: set both, or neither")?;
    require(!settings.base.is_empty(), "base: expected an entry such as ou=people,dc=bell,dc=example")?;
    require(filter::encode(&settings.filter).is_some(), "filter: expected one filter such as (objectClass=person)")?;
    let LdapAttributes { user, id, name, mail } = &settings.attributes;
    let are_names = [user, id, name, mail].into_iter().all(|attribute| filter::is_attribute(attribute));
    require(are_names, "attributes: expected names such as uid")?;
    let names_person = settings.group_filter.contains(DN) || settings.group_filter.contains(USER);
    let is_filter = filter::encode(&groups_filter(settings, "cn=ann", "ann")).is_some();
    require(names_person && is_filter, "group_filter: expected one filter with {dn} or {user}, such as (member={dn})")?;
    match owner {
        ProviderOwner::App(_) => require(settings.roles.is_empty(), "roles: only staff have roles"),
        ProviderOwner::Staff => {
            require(!settings.takes_over, "takes_over: staff accounts cannot be taken over")?;
            let fits = |rule: &RoleRule| (rule.role == StaffRole::AppAdmin) == rule.app.is_some();
            require(settings.roles.iter().all(fits), "roles: app_admin needs an app, and no other role has one")?;
            let has_roles = !settings.roles.is_empty() && !settings.group_base.is_empty();
            require(has_roles, "roles: name the groups that may log in, with --group-base and --role GROUP=ROLE")
        }
    }
}

/// `ldap://` uses StartTLS, except on this machine if no authority is named.
pub(super) fn uses_tls(settings: &LdapSettings, address: &LdapAddress) -> bool {
    address.is_ldaps() || !(settings.no_tls || (address.is_loopback() && settings.ca.is_empty()))
}

/// The filter for people who may log in, and have one of these login names or ids.
pub(super) fn people_filter<'a>(
    settings: &LdapSettings,
    name: Option<&str>,
    subjects: impl IntoIterator<Item = &'a str>,
) -> String {
    let by_name = name.map(|name| format!("({}={})", settings.attributes.user, filter::escape(name.as_bytes())));
    // A subject is an escaped id. One that is not cannot be found, whatever it contains.
    let id = |subject: &str| filter::unescape(subject).unwrap_or_else(|| subject.as_bytes().to_vec());
    let by_id =
        subjects.into_iter().map(|subject| format!("({}={})", settings.attributes.id, filter::escape(&id(subject))));
    format!("(&{}(|{}))", settings.filter, by_name.into_iter().chain(by_id).collect::<String>())
}

/// The filter for the groups of one person. Escaped values contain no placeholders.
pub(super) fn groups_filter(settings: &LdapSettings, dn: &str, login: &str) -> String {
    settings.group_filter.replace(DN, &filter::escape(dn.as_bytes())).replace(USER, &filter::escape(login.as_bytes()))
}

/// The filter for the groups that have one of these names.
pub(super) fn namesakes_filter<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let names: String = names.map(|name| format!("(cn={})", filter::escape(name.as_bytes()))).collect();
    format!("(&(!(objectClass=person))(|{names}))")
}

#[cfg(test)]
pub(super) mod tests {
    use chat::ids::AppId;
    use serde_json::{Value, json};

    use super::*;

    /// The least settings, with `more`.
    pub(in crate::ldap) fn settings(more: Value) -> LdapSettings {
        let mut all = json!({ "id": "bell", "urls": ["ldap://dc.bell.example"], "base": "dc=bell" });
        all.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        serde_json::from_value::<LdapSettings>(all).unwrap().with_defaults()
    }

    #[test]
    fn a_wrong_setting_is_named() {
        let app = ProviderOwner::App(AppId::new("main").unwrap());
        assert_eq!(check(&settings(json!({})), &app), Ok(()));
        assert_eq!(check(&settings(json!({ "active_directory": true })), &app), Ok(()));
        for (wrong, named) in [
            (json!({ "urls": [] }), "urls"),
            (json!({ "urls": ["dc.bell.example"] }), "urls"),
            (json!({ "urls": ["ldaps://dc"], "no_tls": true }), "no_tls"),
            (json!({ "ca": "not a certificate" }), "ca"),
            (json!({ "bind_dn": "cn=chat", "bind_password": "" }), "bind_dn"),
            (json!({ "filter": "(a=b))(|(c=d" }), "filter"),
            (json!({ "attributes": { "user": "uid=*)(uid" } }), "attributes"),
            (json!({ "group_filter": "(objectClass=group)" }), "group_filter"),
        ] {
            assert!(check(&settings(wrong), &app).unwrap_err().starts_with(named), "{named}");
        }
        assert!(check(&settings(json!({})), &ProviderOwner::Staff).is_err());
    }

    #[test]
    fn passwords_are_only_plain_on_this_machine_or_on_request() {
        let uses_tls = |url: &str, more| uses_tls(&settings(more), &LdapAddress::parse(url).unwrap());
        assert!(uses_tls("ldap://10.0.0.9", json!({})) && uses_tls("ldaps://127.0.0.1", json!({})));
        assert!(uses_tls("ldap://127.0.0.1", json!({ "ca": "named" })));
        assert!(!uses_tls("ldap://127.0.0.1", json!({})) && !uses_tls("ldap://10.0.0.9", json!({ "no_tls": true })));
    }

    #[test]
    fn names_stay_values_in_filters() {
        let settings = settings(json!({ "group_filter": "(|(member={dn})(memberUid={user}))" }));
        let people = people_filter(&settings, Some("a*)(b"), ["1-2\\ff", "*"]);
        assert_eq!(people, r"(&(objectClass=person)(|(uid=a\2a\29\28b)(entryUUID=1-2\ff)(entryUUID=\2a)))");
        assert_eq!(groups_filter(&settings, "cn={user}", "*"), r"(|(member=cn\3d\7buser\7d)(memberUid=\2a))");
    }
}
