//! Clients that an app allows: web pages by origin, and installed apps.

use std::collections::HashSet;
use std::time::{Duration, Instant};

use chat::app_client::{AppClient, AppClientKind, ClientClaims, is_client_allowed};
use chat::ids::ShardId;
use chat::limits;
use chat::state::query;
use chat::state::record::App;
use chat::wire::Device;
use cluster::Cluster;
use parking_lot::Mutex;

use security::Visitor;

/// Time for which the list of clients is cached.
const CACHE_FOR: Duration = Duration::from_secs(1);

/// True if the app allows this client.
pub fn accepts(app: &App, visitor: &Visitor) -> bool {
    let feature = |name| visitor.device.as_ref().and_then(|device| device.features.get(name)).map(String::as_str);
    let claims = ClientClaims {
        origin: visitor.page.as_deref(),
        package: feature("app_package"),
        signature: feature("app_signature"),
    };
    is_client_allowed(&app.clients, claims)
}

/// Returns the installed app that a device reports, in the format of `AppClient`.
pub fn client_of(device: &Device) -> Option<Box<str>> {
    let package = device.features.get("app_package")?;
    let signature = device.features.get("app_signature").map_or_else(String::new, |signature| format!("/{signature}"));
    Some(format!("{package}{signature}").into())
}

/// True if a denied package covers this client, in the format of `AppClient`: with any signature, or with the given
/// one.
pub fn is_denied(client: &str, package: &str, signature: Option<&str>) -> bool {
    let (named, signed) = client.split_once('/').map_or((client, None), |(named, signed)| (named, Some(signed)));
    named == package && signature.is_none_or(|signature| signed == Some(signature))
}

/// The clients that any app allows, cached. A browser connects before it names its app.
#[derive(Default)]
pub struct AllClients(Mutex<Option<(Instant, HashSet<AppClient>)>>);

impl AllClients {
    /// True if any app allows pages of this origin.
    pub fn has_origin(&self, cluster: &Cluster, origin: &str) -> bool {
        let origin = origin.parse::<AppClient>().ok().filter(|client| client.kind() != AppClientKind::Package);
        let Some(origin) = origin else { return false };
        let mut cache = self.0.lock();
        if let Some((read, clients)) = &*cache
            && read.elapsed() < CACHE_FOR
        {
            return clients.contains(&origin);
        }
        let apps = cluster.view(ShardId::META).and_then(|meta| query::apps(&meta, limits::APPS).ok());
        let clients: HashSet<_> = apps.into_iter().flatten().flat_map(|(_, app)| app.clients).collect();
        let is_there = clients.contains(&origin);
        *cache = Some((Instant::now(), clients));
        is_there
    }
}
