//! `[notify]`: the operator of the service, and the recipients of notices about incidents.

use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use chat::ids::AppId;
use ipnet::IpNet;
use serde::Deserialize;

use super::{NodeConfig, values};

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NotifySection {
    /// The name of the service in notices and reports.
    pub service: String,
    pub operator: String,
    pub contact: String,
    pub place: String,
    /// The language of notices to users whose own one is unknown: `en`, `zh`, or `both`.
    pub language: String,
    /// The key that signs the bodies of webhooks. `None` if there are no webhooks.
    pub webhook_key: Option<PathBuf>,
    /// The certificate authorities that are trusted for servers of mail and webhooks, PEM.
    pub ca: PathBuf,
    /// Networks that webhooks may reach although they are not public.
    #[serde(default, deserialize_with = "values::networks")]
    pub private: Vec<IpNet>,
    pub mail: Option<MailSection>,
    /// Operators on call.
    #[serde(default)]
    pub page: Recipients,
    /// Recipients of drills. They get nothing else.
    #[serde(default)]
    pub drill: Recipients,
    /// Recipients of users' requests about their data.
    #[serde(default)]
    pub privacy: Recipients,
    /// Moderators, who are told that messages wait for a review.
    #[serde(default)]
    pub reviews: Recipients,
    #[serde(default)]
    pub apps: Vec<AppRecipients>,
}

/// The server that sends the mail.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MailSection {
    /// `host:port`. The server's certificate must be for this host.
    #[serde(default, deserialize_with = "values::mail_server")]
    pub server: String,
    /// Only loopback addresses may be used without TLS.
    #[serde(default = "yes")]
    pub tls: bool,
    /// TLS begins after a greeting (RFC 3207), not with the first byte (RFC 8314). `None`: the port tells.
    pub starttls: Option<bool>,
    /// `name <address>`.
    #[serde(default, deserialize_with = "values::mail_sender")]
    pub from: String,
    #[serde(default)]
    pub user: String,
    pub password_file: Option<PathBuf>,
    /// Mails about missed messages: the shortest absence that an app can choose, and the number for each app and day.
    #[serde(default = "one_hour", deserialize_with = "values::duration")]
    pub away_after: Duration,
    #[serde(default = "away_per_day")]
    pub away_per_day: u64,
}

/// How the connection to a mail server is encrypted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MailEncryption {
    Tls,
    StartTls,
    None,
}

/// Ports on which mail servers speak STARTTLS.
const STARTTLS_PORTS: [&str; 2] = [":587", ":25"];

impl MailSection {
    pub fn encryption(&self) -> MailEncryption {
        let is_starttls_port = STARTTLS_PORTS.iter().any(|port| self.server.ends_with(port));
        match (self.tls, self.starttls) {
            (_, Some(true)) => MailEncryption::StartTls,
            (false, _) => MailEncryption::None,
            (true, None) if is_starttls_port => MailEncryption::StartTls,
            (true, _) => MailEncryption::Tls,
        }
    }
}

fn one_hour() -> Duration {
    Duration::from_secs(3_600)
}

fn away_per_day() -> u64 {
    10_000
}

#[derive(Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Recipients {
    /// `https://…`
    #[serde(deserialize_with = "values::webhooks")]
    pub webhooks: Vec<String>,
    #[serde(deserialize_with = "values::mail_addresses")]
    pub mail: Vec<String>,
}

/// The path of a webhook often works like a password. Output of the configuration, also in evidence, only shows the
/// host.
impl fmt::Debug for Recipients {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let webhooks: Vec<&str> = self.webhooks.iter().map(|url| host_in_url(url)).collect();
        f.debug_struct("Recipients").field("webhooks", &webhooks).field("mail", &self.mail).finish()
    }
}

/// The part of a webhook's address that may be shown.
pub fn host_in_url(url: &str) -> &str {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    authority.rsplit('@').next().unwrap_or_default()
}

/// Recipients of one app: its backend, and the people who run the app.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(from = "AppTable")]
pub struct AppRecipients {
    pub id: AppId,
    pub to: Recipients,
}

/// `[[notify.apps]]`
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AppTable {
    id: AppId,
    #[serde(default, deserialize_with = "values::webhooks")]
    webhooks: Vec<String>,
    #[serde(default, deserialize_with = "values::mail_addresses")]
    mail: Vec<String>,
}

impl From<AppTable> for AppRecipients {
    fn from(AppTable { id, webhooks, mail }: AppTable) -> Self {
        Self { id, to: Recipients { webhooks, mail } }
    }
}

fn yes() -> bool {
    true
}

impl NotifySection {
    /// `ca`, unless it is the default: the system's authorities.
    pub fn own_ca(&self) -> Option<&Path> {
        (self.ca != NodeConfig::default().notify.ca).then_some(&self.ca)
    }

    /// All recipients in this section.
    pub fn recipients(&self) -> impl Iterator<Item = &Recipients> {
        [&self.page, &self.drill, &self.privacy, &self.reviews].into_iter().chain(self.apps.iter().map(|app| &app.to))
    }

    /// All webhooks in this section.
    pub fn webhooks(&self) -> impl Iterator<Item = &String> {
        self.recipients().flat_map(|to| &to.webhooks)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_port_tells_how_mail_is_encrypted_unless_a_setting_does() {
        let encryption = |text: &str| {
            let text = format!("from = \"a@a.example\"\n{text}");
            toml::from_str::<MailSection>(&text).unwrap().encryption()
        };
        assert_eq!(encryption("server = \"a.example:465\""), MailEncryption::Tls);
        assert_eq!(encryption("server = \"a.example:587\""), MailEncryption::StartTls);
        assert_eq!(encryption("server = \"a.example:587\"\nstarttls = false"), MailEncryption::Tls);
        assert_eq!(encryption("server = \"a.example:2525\"\nstarttls = true"), MailEncryption::StartTls);
        assert_eq!(encryption("server = \"127.0.0.1:25\"\ntls = false"), MailEncryption::None);
    }

    #[test]
    fn a_webhook_is_shown_by_its_host_alone() {
        let url = "https://user:pass@hooks.example:8443/services/T0/s3cret?token=s3cret".to_owned();
        let shown = format!("{:?}", Recipients { webhooks: vec![url], mail: Vec::new() });
        assert!(
            shown.contains("\"hooks.example:8443\"") && !shown.contains("s3cret") && !shown.contains("pass"),
            "{shown}"
        );
    }
}
