//! Tries the services that a node calls, in the way in which it calls them. Users get nothing from this.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use chat::push::PushCarrier;
use futures_util::TryFutureExt;
use futures_util::future::{BoxFuture, join_all};
use node_base::config::{NodeConfig, host_in_url};
use node_base::net::outbound::{CallPurpose, Outbound};
use node_control::status::TriedService;
use security::network::Networks;
use tokio::time::timeout;
use uuid::Uuid;

use crate::backends::push::PushNotifier;
use crate::backends::webhooks::WebhookService;
use crate::calls::{try_livekit, try_relay};
use crate::ldap::LdapService;
use crate::messaging::files::Bucket;
use crate::messaging::filters::MessageFilters;
use crate::people::notify;
use crate::providers::{LoginServer, ProviderService};

/// The time for one service. Mail servers take the longest.
const TIMEOUT: Duration = Duration::from_secs(70);

/// An attempt that has not been made yet.
struct Attempt<'a> {
    purpose: String,
    service: String,
    settings: String,
    attempt: BoxFuture<'a, Result<String, String>>,
}

impl Attempt<'_> {
    async fn run(self) -> TriedService {
        let Self { purpose, service, settings, attempt } = self;
        let result = timeout(TIMEOUT, attempt).await.unwrap_or_else(|_| Err("did not respond in time".to_owned()));
        let works = result.is_ok();
        TriedService { purpose, service, works, answer: result.unwrap_or_else(|why| why), settings }
    }
}

/// Tries the services that a configuration names, from this process.
pub async fn try_settings(config: &NodeConfig) -> Result<Vec<TriedService>, String> {
    let outbound = Outbound::new(config).map_err(|error| error.to_string())?;
    Ok(run(settings_attempts(config, &outbound)).await)
}

/// Tries these, and the services that apps use.
pub(crate) async fn try_all(
    webhooks: &WebhookService,
    push: &PushNotifier,
    filters: &MessageFilters,
    providers: &ProviderService,
    ldap: &LdapService,
) -> Vec<TriedService> {
    let outbound = webhooks.outbound();
    let mut attempts = settings_attempts(outbound.config(), outbound);
    for (app, id, url) in webhooks.active() {
        let settings = format!("campanile hooks test {app} {id}");
        attempts.push(server_attempt(outbound.for_app(&app).clone(), format!("webhook {id} of {app}"), url, settings));
    }
    for (app, id, url) in filters.hooks() {
        let settings = format!("campanile filter list {app}");
        attempts.push(server_attempt(outbound.for_app(&app).clone(), format!("filter {id} of {app}"), url, settings));
    }
    for LoginServer { app, purpose, url, settings } in providers.servers().unwrap_or_default() {
        let client = app.map_or(outbound, |app| outbound.for_app(&app));
        attempts.push(server_attempt(client.clone(), purpose, url, settings));
    }
    for (owner, id) in ldap.directories() {
        let purpose = format!("LDAP directory of {owner}");
        let option = owner.app().map_or_else(|| "--staff".to_owned(), |app| format!("--app {app}"));
        let attempt = Box::pin(async move { ldap.try_servers(&owner).await });
        attempts.push(Attempt {
            purpose,
            service: id.to_string(),
            settings: format!("campanile ldap show {option}"),
            attempt,
        });
    }
    let mut has_browsers = false;
    for (app, carrier, service) in push.carriers() {
        has_browsers |= carrier == PushCarrier::Web;
        let Some(service) = service else { continue };
        let push = push.clone();
        let purpose = format!("push notifications of {app}");
        let settings = format!("campanile push show {app}");
        let attempt = Box::pin(async move { push.try_carrier(&app, carrier).await });
        attempts.push(Attempt { purpose, service, settings, attempt });
    }
    if has_browsers {
        let devices = outbound.for_purpose(CallPurpose::Devices);
        for host in outbound.config().outbound.hosts.iter().filter_map(|host| host.single()) {
            let purpose = "push service of browsers or phones".to_owned();
            let settings = "[outbound] hosts".to_owned();
            attempts.push(server_attempt(devices.clone(), purpose, format!("https://{host}/"), settings));
        }
    }
    run(attempts).await
}

async fn run(attempts: Vec<Attempt<'_>>) -> Vec<TriedService> {
    join_all(attempts.into_iter().map(Attempt::run)).await
}

fn settings_attempts<'a>(config: &'a NodeConfig, outbound: &'a Outbound) -> Vec<Attempt<'a>> {
    let mut attempts = Vec::new();
    if let Some(mail) = &config.notify.mail {
        let attempt = Box::pin(notify::try_mail(&config.notify, mail));
        let settings = "[notify.mail]".to_owned();
        attempts.push(Attempt { purpose: "mail".to_owned(), service: mail.server.clone(), settings, attempt });
    }
    let notices = outbound.for_purpose(CallPurpose::Notices);
    // An address appears once, however many recipients it has.
    for url in config.notify.webhooks().collect::<BTreeSet<_>>() {
        let purpose = "incident notices".to_owned();
        attempts.push(server_attempt(notices.clone(), purpose, url.clone(), "[notify]".to_owned()));
    }
    if let Some(acme) = &config.acme {
        let purpose = format!("certificate for {}", acme.name);
        attempts.push(server_attempt(notices, purpose, acme.directory.clone(), "[acme]".to_owned()));
    }
    if let Some(bucket) = &config.bucket {
        let service = if bucket.endpoint.is_empty() { "AWS" } else { host_in_url(&bucket.endpoint) };
        let proxy = outbound.proxy().clone();
        let attempt = Box::pin(async move {
            let store = Bucket::open(bucket, &proxy, config.notify.own_ca()).map_err(|error| format!("{error:#}"))?;
            // A read needs other rights than a write. There is no such file.
            store.size(Uuid::new_v4()).await.map_err(|error| error.to_string())?;
            let answer = match store.keeps_versions().await.map_err(|error| error.to_string())? {
                true => "accepts the keys, but keeps versions: deleted files stay until a lifecycle rule expires them",
                false => "answers, and accepts the keys",
            };
            Ok(answer.to_owned())
        });
        let purpose = "files of messages".to_owned();
        attempts.push(Attempt { purpose, service: service.to_owned(), settings: "[bucket]".to_owned(), attempt });
    }
    for url in &config.calls.relays {
        let attempt = Box::pin(try_relay(url, outbound).map_err(|error| format!("{error:#}")));
        let purpose = "relay for calls".to_owned();
        attempts.push(Attempt { purpose, service: url.to_string(), settings: "[calls] relays".to_owned(), attempt });
    }
    if let Some(livekit) = &config.calls.livekit {
        let attempt = Box::pin(try_livekit(livekit, outbound).map_err(|error| format!("{error:#}")));
        let purpose = "calls in groups".to_owned();
        let service = host_in_url(&livekit.url).to_owned();
        attempts.push(Attempt { purpose, service, settings: "[calls.livekit]".to_owned(), attempt });
    }
    let databases = [&config.security.geoip_city, &config.security.geoip_asn];
    attempts.extend(databases.into_iter().flatten().map(|path| database_attempt(path)));
    attempts
}

/// Any answer shows that the way to a server is open. Only calls with content can show more.
fn server_attempt<'a>(outbound: Outbound, purpose: String, url: String, settings: String) -> Attempt<'a> {
    let service = host_in_url(&url).to_owned();
    let attempt = Box::pin(async move {
        let response = outbound.head(&url).await.map_err(|failure| failure.reason)?;
        match response.status.is_server_error() {
            true => Err(format!("answers {}", response.status)),
            false => Ok(format!("is reachable: answers {}", response.status)),
        }
    });
    Attempt { purpose, service, settings, attempt }
}

fn database_attempt(path: &Path) -> Attempt<'_> {
    let attempt = Box::pin(async move {
        Networks::open(Some(path), None).map(|_| "can be read".to_owned()).map_err(|error| error.to_string())
    });
    let purpose = "IP address geolocation".to_owned();
    Attempt { purpose, service: path.display().to_string(), settings: "[security]".to_owned(), attempt }
}
