//! Outside recipients of personal data, and their purposes: the list for GDPR article 30.

use node_base::config::{AppRecipients, NodeConfig, Recipients, host_in_url};
use serde::Serialize;

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct DataRecipient {
    pub who: &'static str,
    pub gets: &'static str,
    pub why: &'static str,
    /// The recipients that the configuration names.
    pub here: Vec<String>,
    /// The setting or the command that names them.
    pub named_by: &'static str,
}

/// Returns all recipients. With the default configuration these are the possible ones.
pub fn all(config: &NodeConfig) -> Vec<DataRecipient> {
    [of_messages(config), of_calls(config), of_notices(config), of_records(config)].concat()
}

fn row(
    who: &'static str,
    gets: &'static str,
    why: &'static str,
    named_by: &'static str,
    here: Vec<String>,
) -> DataRecipient {
    DataRecipient { who, gets, why, here, named_by }
}

fn of_messages(config: &NodeConfig) -> Vec<DataRecipient> {
    vec![
        row(
            "the app's backend",
            "accounts and conversations of its own app, according to the scopes of its API keys",
            "the app is responsible for its users",
            "campanile app api-key list",
            Vec::new(),
        ),
        row(
            "the app's backend, by webhook for events",
            "events of its conversations, with message texts if the app has enabled them",
            "the app responds to its users",
            "campanile hooks list",
            Vec::new(),
        ),
        row(
            "the app's backend, by hook of a filter",
            "each new or edited message, with its author and its conversation",
            "the app checks messages before they are sent",
            "campanile filter list",
            Vec::new(),
        ),
        row(
            "an S3 store",
            "the files of messages, encrypted",
            "files are kept outside of the nodes",
            "[bucket]",
            config.bucket.iter().map(|bucket| store_host(&bucket.endpoint).to_owned()).collect(),
        ),
        row(
            "push services of browsers, Apple and Google",
            "the device and the time of a notification; its content is encrypted for the device",
            "users are notified of messages while their app is closed",
            "campanile push show",
            Vec::new(),
        ),
        row(
            "web sites that users link to",
            "the address of the link and the time of its preview, but nothing about the user",
            "users see previews of links",
            "[outbound] link_previews",
            if config.outbound.link_previews { vec!["every public site".to_owned()] } else { Vec::new() },
        ),
    ]
}

fn of_calls(config: &NodeConfig) -> Vec<DataRecipient> {
    vec![
        row(
            "the other person in a call",
            "sound and pictures; and the user's IP addresses, unless the call must use the relay",
            "devices connect directly where they can",
            "[calls] relay_only",
            Vec::new(),
        ),
        row(
            "a relay for calls",
            "IP addresses, times, a pseudonym, and sound and pictures that it cannot decrypt",
            "calls pass firewalls, and hide addresses",
            "[calls] relays",
            config.calls.relays.iter().map(ToString::to_string).collect(),
        ),
        row(
            "a LiveKit server",
            "ids of users and groups, IP addresses, times, and sound and pictures that it can decrypt",
            "groups make calls",
            "[calls.livekit]",
            config.calls.livekit.iter().map(|livekit| host_in_url(&livekit.url).to_owned()).collect(),
        ),
    ]
}

fn of_notices(config: &NodeConfig) -> Vec<DataRecipient> {
    let notify = &config.notify;
    let of_apps = |kind: fn(&Recipients) -> Vec<String>| -> Vec<String> {
        let of_app = |AppRecipients { id, to }: &AppRecipients| -> Vec<String> {
            kind(to).into_iter().map(|to| format!("{to} (app {id})")).collect()
        };
        notify.apps.iter().flat_map(of_app).collect()
    };
    let everybody = |to: &Recipients| [hooks(to), to.mail.clone()].concat();
    vec![
        row(
            "the app's backend, which gets security notices by webhook",
            "users and their notices, for push notifications",
            "users are notified of incidents",
            "[notify.apps] webhooks",
            of_apps(hooks),
        ),
        row(
            "the contacts of the app",
            "what happened, and how many users it concerns",
            "the app is notified of incidents",
            "[notify.apps] mail",
            of_apps(|to| to.mail.clone()),
        ),
        row(
            "a mail server",
            "mail addresses, and notices to users and staff",
            "users are notified of incidents",
            "[notify.mail] server",
            notify.mail.iter().map(|mail| mail.server.clone()).collect(),
        ),
        row(
            "people on call",
            "what happened, and the number of users",
            "incidents are handled in time",
            "[notify.page]",
            everybody(&notify.page),
        ),
        row(
            "the contacts for privacy requests",
            "that a user of an app waits for a response",
            "requests are handled in time",
            "[notify.privacy]",
            everybody(&notify.privacy),
        ),
        row(
            "moderators",
            "that a message in an app waits for a review",
            "reports are handled in time",
            "[notify.reviews]",
            everybody(&notify.reviews),
        ),
    ]
}

fn of_records(config: &NodeConfig) -> Vec<DataRecipient> {
    let security = &config.security;
    vec![
        row(
            "a log collector",
            "security records without personal data",
            "attacks are detected",
            "[security.syslog] address",
            security.syslog.iter().map(|syslog| syslog.address.clone()).collect(),
        ),
        row(
            "recipients of evidence",
            "records of the users whom an incident concerns, encrypted for the recipients",
            "incidents can be proved",
            "[security] evidence_recipients",
            match security.evidence_recipients.len() {
                0 => Vec::new(),
                keys => vec![format!("{keys} keys")],
            },
        ),
        row(
            "authorities",
            "copies of a user's data, after approval by a second member of staff",
            "the law requires it",
            "campanile disclosure list",
            Vec::new(),
        ),
    ]
}

fn store_host(endpoint: &str) -> &str {
    if endpoint.is_empty() { "AWS" } else { host_in_url(endpoint) }
}

/// Returns only the hosts, because the path of a webhook may be a secret.
fn hooks(to: &Recipients) -> Vec<String> {
    to.webhooks.iter().map(|url| host_in_url(url).to_owned()).collect()
}

#[cfg(test)]
mod tests {
    use chat::ids::AppId;

    use super::*;

    #[test]
    fn each_recipient_that_the_configuration_names_is_listed_without_secrets() {
        let mut config = NodeConfig::default();
        assert!(all(&config).iter().all(|recipient| recipient.here.is_empty()));
        for named_by in ["campanile filter list", "[bucket]"] {
            assert!(all(&config).iter().any(|recipient| recipient.named_by == named_by), "{named_by}");
        }
        let to = Recipients {
            webhooks: vec!["https://u:pw@b.example/s3cret".into()],
            mail: vec!["ann@shop.example".into()],
        };
        config.notify.apps = vec![AppRecipients { id: AppId::new("shop").unwrap(), to: to.clone() }];
        config.notify.page = to;
        let here: Vec<String> = all(&config).into_iter().flat_map(|recipient| recipient.here).collect();
        assert_eq!(here, ["b.example (app shop)", "ann@shop.example (app shop)", "b.example", "ann@shop.example"]);
    }
}
