//! Parses targets and arguments of steps: texts from rules, earlier steps or operators.
//!
//! Names within an app are written `app/name`, or only `name` if the alert says which app it is about.

use std::collections::BTreeMap;
use std::net::IpAddr;

use chat::ids::{AppId, ConversationId, KeyId, NodeId, UserId};
use ipnet::IpNet;

use security::playbook::{Action, Context};
use security::response::ActionError;

/// A step's action, with the values that the incident provides.
pub(super) struct StepInput<'a> {
    pub(super) action: &'a Action,
    pub(super) context: &'a Context,
}

/// Parses one target. The error explains what is wrong with it.
type ReadTarget<T> = fn(&str, &StepInput<'_>) -> Result<T, String>;

impl<'a> StepInput<'a> {
    /// Parses every target. One invalid target stops the step: it is done as it was approved, or not at all.
    pub(super) fn read_targets<T, U>(&self, read: ReadTarget<T>, make: impl Fn(T) -> U) -> Result<Vec<U>, ActionError> {
        let one = |target: &String| {
            let with_target = |why| ActionError(format!("{} of {target:?}: {why}", self.action.verb.name()));
            read(target, self).map(&make).map_err(with_target)
        };
        if self.action.targets.is_empty() {
            return Err(ActionError(format!("{} has no target", self.action.verb.name())));
        }
        self.action.targets.iter().map(one).collect()
    }

    pub(super) fn context_value(&self, name: &str) -> Option<&'a str> {
        self.context.values.get(name)?.first().map(String::as_str)
    }

    /// What the alert says that has this value. All alerts together, if none has it.
    pub(super) fn alert_with(&self, name: &str, value: &str) -> &'a BTreeMap<String, Vec<String>> {
        let alerts = self.context.alerts.iter();
        let mut named =
            alerts.filter(|alert| alert.values.get(name).is_some_and(|all| all.iter().any(|one| one == value)));
        named.next().map_or(&self.context.values, |alert| &alert.values)
    }

    pub(super) fn argument(&self, name: &str) -> Option<&'a str> {
        self.action.args.get(name)?.first().map(String::as_str)
    }

    /// Splits a text into the app and the name within it.
    pub(super) fn split_app<'t>(&self, text: &'t str) -> Result<(AppId, &'t str), String> {
        let (app, rest) = match text.split_once('/') {
            Some(both) => both,
            None => (self.context_value("alert.app").ok_or("the alert names no app: write app/name")?, text),
        };
        Ok((AppId::new(app).map_err(|error| error.to_string())?, rest))
    }
}

pub(super) fn user(text: &str, input: &StepInput<'_>) -> Result<(AppId, UserId), String> {
    let (app, user) = input.split_app(text)?;
    Ok((app, UserId::new(user).map_err(|error| error.to_string())?))
}

pub(super) fn group(text: &str, input: &StepInput<'_>) -> Result<(AppId, ConversationId), String> {
    let (app, group) = input.split_app(text)?;
    Ok((app, group.parse().map_err(|error: chat::ids::IdError| error.to_string())?))
}

pub(super) fn app(text: &str, _: &StepInput<'_>) -> Result<AppId, String> {
    AppId::new(text).map_err(|error| error.to_string())
}

/// A conversation, or all conversations of a user.
pub(super) fn conversation(
    text: &str,
    input: &StepInput<'_>,
) -> Result<(AppId, Result<ConversationId, UserId>), String> {
    let (app, name) = input.split_app(text)?;
    // User ids have no colon, and conversation ids always have one.
    match name.contains(':') {
        true => Ok((app, Ok(name.parse().map_err(|error: chat::ids::IdError| error.to_string())?))),
        false => Ok((app, Err(UserId::new(name).map_err(|error| error.to_string())?))),
    }
}

pub(super) fn node(text: &str, _: &StepInput<'_>) -> Result<NodeId, String> {
    text.parse().map_err(|_| "not a node's number".to_owned())
}

/// A key of an app: its backend's, or one that signs tokens.
pub(super) fn api_key(text: &str, input: &StepInput<'_>) -> Result<(AppId, KeyId), String> {
    let (app, id) = input.split_app(text)?;
    Ok((app, key(id)?))
}

/// A host, `app/host`, or the URL of a page, of which only the host counts.
pub(super) fn link(text: &str, input: &StepInput<'_>) -> Result<(AppId, String), String> {
    let (app, host) = match text.split_once("://") {
        Some((_, page)) => input.split_app(page.split(['/', '?', '#']).next().unwrap_or_default())?,
        None => input.split_app(text)?,
    };
    // Without user name and port.
    let host = host.rsplit('@').next().unwrap_or_default();
    Ok((app, host.split(':').next().unwrap_or_default().to_owned()))
}

/// An account of staff, by its name.
pub(super) fn staff(text: &str, _: &StepInput<'_>) -> Result<KeyId, String> {
    key(text)
}

/// `package`, or `package/signature`, as clients report them.
pub(super) fn client(text: &str, _: &StepInput<'_>) -> Result<(String, Option<String>), String> {
    let (package, signature) = text.split_once('/').map_or((text, None), |(package, rest)| (package, Some(rest)));
    Ok((package.to_owned(), signature.map(str::to_owned)))
}

/// A single address is a network of its own.
pub(super) fn net(text: &str, _: &StepInput<'_>) -> Result<IpNet, String> {
    let address = || text.parse().map(|ip: IpAddr| IpNet::from(ip.to_canonical()));
    text.parse().or_else(|_| address()).map_err(|_| "not an address or a network".to_owned())
}

pub(super) fn key(text: &str) -> Result<KeyId, String> {
    KeyId::new(text).map_err(|error| format!("key {text:?}: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mangled_target_is_refused_or_stays_in_the_app_that_it_or_the_alert_names() {
        let verb = security::playbook::Verb::AccountLock;
        let action = Action { verb, targets: Vec::new(), args: BTreeMap::new(), verify: None };
        let values = BTreeMap::from([("alert.app".to_owned(), vec!["main".to_owned()])]);
        let context = Context { values, ..Context::default() };
        let input = StepInput { action: &action, context: &context };
        let examples = ["ann", "shop/ann", "shop/p:ann:ben", "https://ann:pw@a.example:8443/b?c#d", "2001:db8::/32"];
        crate::mangled::each_text(&examples, |text| {
            let (app, rest) = text.split_once('/').unwrap_or(("main", text));
            let whole = format!("{}/{}", app.trim(), rest.trim());
            if let Ok((of, name)) = user(text, &input) {
                assert_eq!(format!("{of}/{name}"), whole);
            }
            if let Ok((of, _)) = conversation(text, &input) {
                assert!(whole.starts_with(&format!("{of}/")));
            }
            if let Ok((_, host)) = link(text, &input) {
                assert!(text.contains(host.as_str()) && !host.contains(['@', ':']));
            }
            if let Ok(network) = net(text, &input) {
                assert_eq!(net(&network.to_string(), &input), Ok(network));
            }
            user(text, &input).is_ok()
                || conversation(text, &input).is_ok()
                || net(text, &input).is_ok()
                || (text.contains("://") && link(text, &input).is_ok())
        });
    }
}
