//! The rules of OpenID Connect: a provider's settings, the claims of its tokens, and what follows from them for a person.

use std::collections::BTreeSet;

use chat::ids::{AppId, KeyId};
use chat::limits;
use chat::provider::{ClaimNames, ProviderRules, RoleRule};
use chat::staff::{ROOT_NAME, StaffRole};
use node_auth::TokenFault;
use node_auth::identity::{OutsideGroup, OutsideIdentity, Source};
use node_base::config::host_in_url;
use node_base::net::outbound;
use serde::Deserialize;
use serde_json::Value;

const DISCOVERY_PATH: &str = "/.well-known/openid-configuration";
const LOGOUT_EVENT: &str = "http://schemas.openid.net/event/backchannel-logout";
/// Entra ID gives everybody the same picture address below this, which only opens with a token.
const MICROSOFT_GRAPH: &str = "https://graph.microsoft.com/";
/// The claims that say whether `email` is verified. The second is Entra ID's.
const VERIFIED_CLAIMS: [&str; 2] = ["email_verified", "xms_edov"];
/// OpenID Connect Core, section 2.
const SUBJECT_BYTES: usize = 255;
/// Of a staff account's name, the part that comes from the person's login, and the same for the provider's id.
const NAME_PART_BYTES: usize = 28;

/// The parts of a provider's settings that are used (OpenID Connect Discovery, section 3).
#[derive(Debug, Deserialize)]
pub(super) struct Discovery {
    pub(super) issuer: String,
    pub(super) authorization_endpoint: String,
    pub(super) token_endpoint: String,
    pub(super) jwks_uri: String,
    pub(super) userinfo_endpoint: Option<String>,
    pub(super) end_session_endpoint: Option<String>,
    scopes_supported: Option<Vec<String>>,
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
    authorization_response_iss_parameter_supported: Option<bool>,
}

impl Discovery {
    /// The issuer for what an operator gives: the issuer itself, or the address of its settings.
    pub(super) fn issuer_of(given: &str) -> &str {
        let given = given.trim().trim_end_matches('/');
        given.strip_suffix(DISCOVERY_PATH).unwrap_or(given)
    }

    pub(super) fn url(issuer: &str) -> String {
        format!("{issuer}{DISCOVERY_PATH}")
    }

    pub(super) fn read(document: &Value, issuer: &str) -> Result<Self, String> {
        let host = host_in_url(issuer);
        let discovery = Self::deserialize(document)
            .map_err(|_| format!("{host} did not return an OpenID Connect configuration"))?;
        if discovery.issuer.contains("{tenantid}") {
            return Err(format!("this address is for all tenants: use your own issuer, https://{host}/TENANT-ID/v2.0"));
        }
        if discovery.issuer.trim_end_matches('/') != issuer {
            return Err(format!("{host} calls itself {:?}: use that as the issuer", discovery.issuer));
        }
        // Browsers are sent to these.
        for url in discovery.end_session_endpoint.iter().chain([&discovery.authorization_endpoint]) {
            outbound::parse(url).map_err(|_| format!("{host} lists an endpoint that is not a valid URL"))?;
        }
        Ok(discovery)
    }

    /// True if the client's secret goes into a header, which is the default. Otherwise it goes into the form.
    pub(super) fn takes_basic(&self) -> bool {
        let methods = self.token_endpoint_auth_methods_supported.as_deref().unwrap_or_default();
        let has = |name: &str| methods.iter().any(|method| method == name);
        has("client_secret_basic") || !has("client_secret_post")
    }

    /// `chosen` are the operator's scopes.
    pub(super) fn scope(&self, chosen: &[String]) -> String {
        let mut scopes = vec!["openid"];
        scopes.extend(chosen.iter().map(String::as_str).filter(|scope| *scope != "openid"));
        if chosen.is_empty() {
            scopes.extend(["profile", "email"]);
            scopes
                .extend(self.scopes_supported.iter().flatten().map(String::as_str).filter(|scope| *scope == "groups"));
        }
        scopes.join(" ")
    }

    /// True if a browser's return names this provider, or need not name one (RFC 9207).
    pub(super) fn has_answered(&self, issuer: Option<&str>) -> bool {
        issuer.map_or(self.authorization_response_iss_parameter_supported != Some(true), |issuer| issuer == self.issuer)
    }
}

/// What every token of a provider has to fit. The checks return the subject, or the reason of a refusal.
pub(super) struct ExpectedClaims<'a> {
    pub(super) issuer: &'a str,
    pub(super) client_id: &'a str,
    pub(super) now_s: u64,
}

impl ExpectedClaims<'_> {
    /// OpenID Connect Core, section 3.1.3.7.
    pub(super) fn check_id_token<'c>(&self, claims: &'c Value, nonce: &str) -> Result<&'c str, &'static str> {
        let subject = self.check(claims, claims["exp"].as_f64())?.ok_or("the token has no valid sub claim")?;
        if claims["nonce"] == nonce { Ok(subject) } else { Err("the token's nonce belongs to another login") }
    }

    /// OpenID Connect Back-Channel Logout, section 2.6. Older providers leave `exp` out.
    pub(super) fn check_logout_token<'c>(&self, claims: &'c Value) -> Result<Option<&'c str>, &'static str> {
        let usual_end_s = claims["iat"].as_f64().map(|issued_s| issued_s + limits::TOKEN_AHEAD_S as f64);
        let subject = self.check(claims, claims["exp"].as_f64().or(usual_end_s))?;
        let is_logout = claims["events"][LOGOUT_EVENT].is_object() && claims.get("nonce").is_none();
        if is_logout { Ok(subject) } else { Err("the token is not a logout token") }
    }

    /// True if the provider has just asked for the person's credentials.
    pub(super) fn is_fresh(&self, claims: &Value) -> bool {
        let earliest_s = self.now_s.saturating_sub(limits::STEP_UP_MS / 1_000);
        claims["auth_time"].as_f64().is_some_and(|time_s| time_s >= earliest_s as f64)
    }

    fn check<'c>(&self, claims: &'c Value, end_s: Option<f64>) -> Result<Option<&'c str>, &'static str> {
        if claims["iss"] != self.issuer {
            return Err("the token has another issuer");
        }
        let audiences = texts(&claims["aud"]);
        let is_for_client = claims["azp"].as_str().map_or(audiences.len() == 1, |party| party == self.client_id);
        if !is_for_client || !audiences.iter().any(|audience| audience == self.client_id) {
            return Err("the token's audience is another client");
        }
        if end_s.is_none_or(|end_s| end_s + limits::TOKEN_LEEWAY_S as f64 <= self.now_s as f64) {
            return Err("the token has expired");
        }
        if claims["nbf"].as_f64().is_some_and(|begin_s| begin_s > (self.now_s + limits::TOKEN_AHEAD_S) as f64) {
            return Err("the token is not valid yet");
        }
        Ok(claims["sub"].as_str().filter(|subject| (1..=SUBJECT_BYTES).contains(&subject.len())))
    }
}

/// The reason why the signature of a provider's token is refused.
pub(super) fn explain(fault: TokenFault) -> &'static str {
    match fault {
        TokenFault::Signature | TokenFault::UnknownKey => "the token's signature does not match the provider's keys",
        TokenFault::Unsigned => "the token has no signature",
        TokenFault::SharedSecret => {
            "the token is signed with a shared secret: let the provider sign with RS256 or ES256"
        }
        TokenFault::Algorithm => "the token's algorithm does not match its key: RS256, ES256 or EdDSA",
        _ => "the token is not a signed JWT",
    }
}

/// A list of texts, or a single one.
fn texts(value: &Value) -> Vec<String> {
    let all = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    all.iter().filter_map(Value::as_str).map(str::to_owned).collect()
}

/// The claim with this name. Otherwise dots lead into objects, as in `realm_access.roles`.
fn claim<'c>(claims: &'c Value, name: &str) -> Option<&'c Value> {
    let found = claims.get(name).or_else(|| name.split('.').try_fold(claims, |value, part| value.get(part)));
    found.filter(|value| !name.is_empty() && !value.is_null())
}

/// True if UserInfo could add something.
pub(super) fn lacks_claims(claims: &Value, names: &ClaimNames, rules: &ProviderRules) -> bool {
    let required = rules.required.iter().map(|(name, _)| name.as_str());
    let mut wanted = names.all().into_iter().map(|(_, name)| name).chain(required);
    let lacks_word = names.mail == "email" && !rules.trust_addresses && is_email_verified(claims).is_none();
    lacks_word || wanted.any(|name| !name.is_empty() && claim(claims, name).is_none())
}

/// `None` if the provider does not say. Some write it as a text.
fn is_email_verified(claims: &Value) -> Option<bool> {
    let word = VERIFIED_CLAIMS.iter().find_map(|name| claim(claims, name))?;
    Some(plain_text(word).is_some_and(|word| word.eq_ignore_ascii_case("true") || word == "1"))
}

fn plain_text(value: &Value) -> Option<String> {
    value.as_str().map(str::to_owned).or_else(|| (value.is_number() || value.is_boolean()).then(|| value.to_string()))
}

pub(super) fn text_claim(claims: &Value, name: &str) -> Option<String> {
    claim(claims, name).filter(|value| !value.is_boolean()).and_then(plain_text)
}

pub(super) fn has_name(claims: &Value, names: &ClaimNames) -> bool {
    [names.user.as_str(), names.mail.as_str(), "upn"].iter().any(|name| claim(claims, name).is_some())
}

/// The first required claim that has none of its values.
pub(super) fn unmet_requirement<'r>(claims: &Value, rules: &'r ProviderRules) -> Option<&'r str> {
    let is_met = |name: &str| {
        let Some(found) = claim(claims, name) else { return false };
        let mut allowed = rules.required.iter().filter(|(of, _)| of == name).map(|(_, value)| value);
        let counts = name != "email" || is_email_verified(claims).unwrap_or(rules.trust_addresses);
        counts && allowed.any(|value| texts(found).contains(value) || plain_text(found).as_ref() == Some(value))
    };
    rules.required.iter().map(|(name, _)| name.as_str()).find(|name| !is_met(name))
}

/// True if the token only refers to another source for a claim, as Entra ID's do above 200 groups.
pub(super) fn is_elsewhere(claims: &Value, name: &str) -> bool {
    claims["_claim_names"].get(name).is_some()
}

/// Adds the claims of UserInfo that the ID token lacks. Fails if they are about another person.
pub(super) fn add_user_info(claims: &mut Value, info: Value) -> Result<(), &'static str> {
    let is_same = info["sub"] == claims["sub"];
    let (Some(claims), Value::Object(info), true) = (claims.as_object_mut(), info, is_same) else {
        return Err("UserInfo is about another person");
    };
    // The word on one address says nothing about another.
    let is_same_email = claims.get("email").is_none_or(|own| Some(own) == info.get("email"));
    for (name, value) in info {
        if is_same_email || !VERIFIED_CLAIMS.contains(&name.as_str()) {
            claims.entry(name).or_insert(value);
        }
    }
    Ok(())
}

/// `is_partial`: UserInfo could not be read. `None` if the claim that is chosen for the subject is missing.
pub(super) fn person_of(
    claims: &Value,
    names: &ClaimNames,
    rules: &ProviderRules,
    is_partial: bool,
) -> Option<OutsideIdentity> {
    let text = |name: &str| text_claim(claims, name);
    let sub = text("sub")?;
    let (subject, chosen_claim) = match rules.subject_claim.as_str() {
        "" => (sub, None),
        name => (text(name)?, Some((name.to_owned(), sub))),
    };
    let mail_address = text(&names.mail);
    let word = is_email_verified(claims).filter(|_| mail_address == text("email"));
    // AD FS and the first version of Entra ID's tokens have only `upn`.
    let login = text(&names.user).or_else(|| text("upn").filter(|_| !names.user.is_empty()));
    // Providers leave the claim out for a person without groups.
    let has_none = !is_partial && !names.groups.is_empty() && !is_elsewhere(claims, &names.groups);
    let groups = claim(claims, &names.groups).map(texts).or(has_none.then(Vec::new));
    let is_selected = |group: &String| {
        let fits = |rule: &String| rule.strip_suffix('*').map_or(rule == group, |start| group.starts_with(start));
        rules.groups.is_empty() || rules.groups.iter().any(fits)
    };
    Some(OutsideIdentity {
        source: Source::Provider,
        subject,
        chosen_claim,
        login: login.unwrap_or_default(),
        name: text(&names.name),
        is_address_verified: word.unwrap_or(rules.trust_addresses),
        mail_address,
        picture: text(&names.picture).filter(|url| !url.starts_with(MICROSOFT_GRAPH)),
        groups: groups.map(|all| all.into_iter().filter(is_selected).map(OutsideGroup::of_claim).collect()),
        is_partial,
    })
}

/// The roles of a person with these groups. An app admin has no other role, so that one only counts if it is alone.
pub(crate) fn roles_of(groups: &[OutsideGroup], rules: &[RoleRule]) -> (BTreeSet<StaffRole>, Option<AppId>) {
    let fitting = || rules.iter().filter(|rule| groups.iter().any(|group| group.is_meant_by(&rule.group)));
    let roles: BTreeSet<StaffRole> = fitting().filter(|rule| rule.app.is_none()).map(|rule| rule.role).collect();
    match fitting().next() {
        Some(rule) if roles.is_empty() => ([rule.role].into(), rule.app.clone()),
        _ => (roles, None),
    }
}

/// The name for a new staff account. That of a built-in account gets the provider's id as well.
pub(super) fn staff_name(login: &str, provider: &KeyId) -> Option<KeyId> {
    let part = |text: &str| -> String {
        let plain = deunicode::deunicode(text).to_ascii_lowercase();
        let allowed = |c: char| if c.is_ascii_alphanumeric() || matches!(c, '.' | '_') { c } else { '-' };
        plain.chars().map(allowed).take(NAME_PART_BYTES).collect::<String>().trim_matches(['-', '.']).to_owned()
    };
    let name = match part(login.split('@').next().unwrap_or_default()).as_str() {
        "" => "staff".to_owned(),
        name @ (ROOT_NAME | "monitoring") => format!("{name}-{}", part(provider.as_str())),
        name => name.to_owned(),
    };
    name.parse().ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const EXPECTED: ExpectedClaims<'static> =
        ExpectedClaims { issuer: "https://i.example", client_id: "chat", now_s: 1_000 };

    fn of_claim(groups: &[&str]) -> Vec<OutsideGroup> {
        groups.iter().map(|name| OutsideGroup::of_claim((*name).to_owned())).collect()
    }

    fn claims_with(changes: Value) -> Value {
        let mut claims = json!({ "iss": "https://i.example", "aud": "chat", "sub": "1", "exp": 1_100, "nonce": "n" });
        claims.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
        claims
    }

    #[test]
    fn an_id_token_fits_this_provider_client_and_login() {
        for right in [json!({}), json!({ "aud": ["chat"] }), json!({ "aud": ["chat", "x"], "azp": "chat" })] {
            assert_eq!(EXPECTED.check_id_token(&claims_with(right), "n"), Ok("1"));
        }
        for (wrong, word) in [
            (json!({ "iss": "https://i.example/x" }), "issuer"),
            (json!({ "aud": ["chat", "x"] }), "audience"),
            (json!({ "aud": "x", "azp": "chat" }), "audience"),
            (json!({ "azp": "x" }), "audience"),
            (json!({ "exp": 940 }), "expired"),
            (json!({ "exp": null }), "expired"),
            (json!({ "nbf": 2_000 }), "not valid yet"),
            (json!({ "nonce": null }), "nonce"),
            (json!({ "sub": "" }), "no valid sub"),
        ] {
            assert!(EXPECTED.check_id_token(&claims_with(wrong), "n").unwrap_err().contains(word), "{word}");
        }
        assert!(EXPECTED.is_fresh(&json!({ "auth_time": 990 })));
        assert!(!EXPECTED.is_fresh(&json!({ "auth_time": 600 })) && !EXPECTED.is_fresh(&json!({})));
    }

    #[test]
    fn an_id_token_logs_no_one_out() {
        let mut logout = claims_with(json!({ "events": { LOGOUT_EVENT: {} } }));
        assert!(EXPECTED.check_logout_token(&logout).is_err());
        logout.as_object_mut().unwrap().remove("nonce");
        assert_eq!(EXPECTED.check_logout_token(&logout), Ok(Some("1")));
        logout["events"] = json!({});
        assert!(EXPECTED.check_logout_token(&logout).is_err());
    }

    #[test]
    fn the_table_of_claims_says_who_a_person_is() {
        let names = ClaimNames {
            user: "email".into(),
            groups: "realm.roles".into(),
            picture: String::new(),
            ..ClaimNames::default()
        };
        let mut claims = json!({ "sub": "1", "email": "ann@a.example", "realm": { "roles": ["a", 7, "b"] } });
        let rules = ProviderRules::default();
        assert!(lacks_claims(&claims, &names, &rules));
        assert!(add_user_info(&mut claims, json!({ "sub": "2", "name": "Ben" })).is_err());
        let info = json!({ "sub": "1", "name": "Ann", "email": "other@a.example", "email_verified": true });
        add_user_info(&mut claims, info).unwrap();
        let ann = person_of(&claims, &names, &rules, false).unwrap();
        assert_eq!((ann.login.as_str(), ann.name.as_deref()), ("ann@a.example", Some("Ann")));
        assert_eq!((ann.groups, ann.is_address_verified), (Some(of_claim(&["a", "b"])), false));
        let groups = |more, is_partial| {
            person_of(&claims_with(more), &ClaimNames::default(), &rules, is_partial).unwrap().groups
        };
        assert_eq!((groups(json!({}), false), groups(json!({}), true)), (Some(Vec::new()), None));
        assert_eq!(groups(json!({ "_claim_names": { "groups": "src1" } }), false), None);
    }

    #[test]
    fn an_address_is_verified_only_by_the_word_of_the_provider_or_the_operator() {
        for (more, mail, trust_addresses, is_verified) in [
            (json!({}), "email", false, false),
            (json!({}), "email", true, true),
            (json!({ "email_verified": "True" }), "email", false, true),
            (json!({ "xms_edov": true }), "email", false, true),
            (json!({ "email_verified": "false" }), "email", true, false),
            (json!({ "email_verified": true, "upn": "ceo@a.example" }), "upn", false, false),
        ] {
            let mut claims = claims_with(more);
            claims["email"] = "ann@a.example".into();
            let names = ClaimNames { mail: mail.to_owned(), ..ClaimNames::default() };
            let rules = ProviderRules { trust_addresses, ..ProviderRules::default() };
            assert_eq!(person_of(&claims, &names, &rules, false).unwrap().is_address_verified, is_verified, "{claims}");
        }
    }

    #[test]
    fn staff_get_the_roles_of_their_groups_and_a_free_name() {
        let shop = AppId::new("shop").ok();
        let rule = |group: &str, role, app| RoleRule { group: group.to_owned(), role, app };
        let rules = [rule("shop", StaffRole::AppAdmin, shop.clone()), rule("it", StaffRole::Operator, None)];
        let roles = |groups: &[&str]| roles_of(&of_claim(groups), &rules);
        assert_eq!(roles(&["shop"]), ([StaffRole::AppAdmin].into(), shop));
        assert_eq!(roles(&["shop", "it"]), ([StaffRole::Operator].into(), None));
        assert_eq!(roles(&["sales"]), (BTreeSet::new(), None));
        let acme = KeyId::new("acme").unwrap();
        let names = ["Jörg M@acme.example", "Root", ".."].map(|login| staff_name(login, &acme).unwrap().to_string());
        assert_eq!(names, ["jorg-m", "root-acme", "staff"]);
    }

    #[test]
    fn a_provider_is_the_issuer_that_it_was_asked_as() {
        let issuer = Discovery::issuer_of(" https://i.example/.well-known/openid-configuration");
        let read = |issuer_there: &str, page: &str| {
            let document = json!({ "issuer": issuer_there, "authorization_endpoint": page, "token_endpoint": "t", "jwks_uri": "k" });
            Discovery::read(&document, issuer)
        };
        let discovery = read("https://i.example/", "https://i.example/auth").unwrap();
        assert_eq!(discovery.scope(&[]), "openid profile email");
        assert!(discovery.takes_basic() && discovery.has_answered(None) && !discovery.has_answered(Some("other")));
        assert!(read("https://other.example", "https://i.example/auth").unwrap_err().contains("other.example"));
        assert!(read("https://i.example", "javascript:alert(1)").is_err());
    }
}
