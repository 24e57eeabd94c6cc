//! Decides whose accounts a stranger has entered, from the logins that a search has found (ADR 186).

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use chat::ids::{AppId, DeviceId, UserId};
use chat::state::query;
use cluster::{Cluster, ShardView};
use ipnet::IpNet;
use security::envelope::RecordedEvent;
use security::evidence::{Pivot, Suspicion, VisitResult};
use security::incident::facts::StrangerLogin;
use security::playbook::decide::{BY_ADDRESS, STRANGER_LOGINS};
use security::record::{LoginResult, Method, Visit};

/// Reads a value of [`STRANGER_LOGINS`]: the user, the time in Unix milliseconds, and the place.
pub(crate) fn parse_login(text: &str) -> Option<(String, StrangerLogin)> {
    let mut parts = text.splitn(3, ' ');
    let user = parts.next()?.to_owned();
    let time_ms = parts.next()?.parse().ok()?;
    Some((user, StrangerLogin { time_ms, place: parts.next().unwrap_or_default().to_owned(), is_certain: true }))
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct LoginSource {
    app: AppId,
    user: UserId,
    ip: IpAddr,
    device: Option<DeviceId>,
}

struct FirstLogin {
    time_ms: u64,
    place: String,
    /// `None` if the record does not say.
    is_new_device: Option<bool>,
}

/// The first login of each user from each address and device.
#[derive(Default)]
pub(super) struct FoundLogins {
    /// Who guesses passwords gets no token by it.
    pub(super) only_passwords: bool,
    /// The network of the newest alert, until a login from it is found. Those of earlier alerts say nothing about it.
    pub(super) awaited: Option<IpNet>,
    first: BTreeMap<LoginSource, FirstLogin>,
}

impl FoundLogins {
    pub(super) fn observe(&mut self, pivot: &mut Pivot, (visit, what, time_ms): (Visit, RecordedEvent, u64)) {
        let result = match what {
            RecordedEvent::Login { result: LoginResult::Refused { .. }, .. } => VisitResult::Refused,
            RecordedEvent::Login { method: Method::Password | Method::Kept, .. } => VisitResult::Entered,
            RecordedEvent::Login { .. } if self.only_passwords => VisitResult::Other,
            // The end of a session does not say whether its device was the user's own.
            _ if self.only_passwords => return,
            _ => VisitResult::Entered,
        };
        let ip = visit.ip.to_canonical();
        self.awaited.take_if(|network| network.contains(&ip));
        pivot.observe(&visit, result, time_ms);
        let (Some(app), Some(user)) = (visit.app.clone(), visit.user.clone()) else { return };
        let source = LoginSource { app, user, ip, device: visit.device.as_ref().map(|device| device.id.clone()) };
        let is_first = self.first.get(&source).is_none_or(|first| time_ms < first.time_ms);
        if result == VisitResult::Entered && is_first && pivot.is_connected(&visit) {
            self.first.insert(source, FirstLogin { time_ms, place: place(&visit), is_new_device: visit.new_device });
        }
    }

    /// Narrows the `subjects` of the results to the victims, and adds their logins, and the doubtful `newcomers`. Returns the number of other users.
    pub(super) async fn name_victims(
        &self,
        cluster: &Cluster,
        pivot: &Pivot,
        results: &mut BTreeMap<String, Vec<String>>,
    ) -> usize {
        let reached: BTreeSet<String> = results.remove("subjects").into_iter().flatten().collect();
        let unshared: Vec<IpNet> =
            results.get("cidrs").into_iter().flatten().filter_map(|it| it.parse().ok()).collect();
        let (mut found, mut newcomers) = (Vec::new(), Vec::new());
        for (source, login) in self.first.iter().filter(|(source, _)| reached.contains(source.user.as_str())) {
            let suspicion = match pivot.suspicion(source.ip, source.device.as_ref(), login.time_ms) {
                Some(Suspicion::Device) => Suspicion::Device,
                _ if login.is_new_device == Some(false) => continue,
                // Who has a signing key need not guess.
                _ if !self.only_passwords && unshared.iter().any(|net| net.contains(&source.ip)) => Suspicion::Address,
                Some(Suspicion::Address) if !is_first_device(cluster, source).await => Suspicion::Address,
                // At an introduction, everybody logs in for the first time, and many mistype. So staff decide.
                Some(Suspicion::Address) => {
                    newcomers.push(source);
                    continue;
                }
                None => continue,
            };
            found.push((login, source, suspicion));
        }
        // If the list is too long for the incident, the earliest login is kept.
        found.sort_by_key(|(login, ..)| login.time_ms);
        let with = |wanted| found.iter().filter(move |(.., suspicion)| *suspicion == wanted).map(|found| found.1);
        let by_device: BTreeSet<&UserId> = with(Suspicion::Device).map(|source| &source.user).collect();
        let by_address = with(Suspicion::Address)
            .chain(newcomers.iter().copied())
            .filter(|source| !by_device.contains(&source.user));
        let by_address: BTreeSet<String> = by_address.map(|source| format!("{} {}", source.user, source.ip)).collect();
        let victims: BTreeSet<&UserId> = found.iter().map(|(_, source, _)| &source.user).collect();
        let logins = found.iter().filter(|(login, ..)| login.is_new_device != Some(false));
        let logins = logins.map(|(login, source, _)| format!("{} {} {}", source.user, login.time_ms, login.place));
        let newcomers: BTreeSet<&UserId> =
            newcomers.iter().map(|it| &it.user).filter(|it| !victims.contains(it)).collect();
        results.insert("newcomers".to_owned(), newcomers.iter().map(ToString::to_string).collect());
        results.insert(STRANGER_LOGINS.to_owned(), logins.collect());
        results.insert(BY_ADDRESS.to_owned(), by_address.into_iter().collect());
        results.insert("subjects".to_owned(), victims.iter().map(ToString::to_string).collect());
        self.first.keys().map(|source| &source.user).collect::<BTreeSet<_>>().len() - victims.len() - newcomers.len()
    }
}

/// True if the account had no device before this one. False if that cannot be read.
async fn is_first_device(cluster: &Cluster, LoginSource { app, user, device, .. }: &LoginSource) -> bool {
    let read = |home: &ShardView| query::devices(home, app, user).ok();
    let Some(devices) = Box::pin(cluster.reading(cluster.home_shard(app, user), read)).await.flatten() else {
        return false;
    };
    devices.iter().min_by_key(|(_, known)| known.first_seen_ms).is_none_or(|(first, _)| Some(first) == device.as_ref())
}

/// The place of a login, as far as it is known: city, provider, address.
fn place(visit: &Visit) -> String {
    let ip = visit.ip.to_canonical().to_string();
    let network = visit.network.as_ref().map(|network| [network.city.as_str(), network.isp.as_str()]);
    let named = network.into_iter().flatten().chain([ip.as_str()]).filter(|part| !part.is_empty());
    named.collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_mangled_login_is_refused_or_keeps_its_user_and_place() {
        crate::mangled::each_text(&["ann 1800000000000 Bad Ems, 192.0.2.1", "ann 5"], |text| {
            let Some((user, login)) = super::parse_login(text) else { return false };
            assert!(text.starts_with(&format!("{user} ")) && text.ends_with(&login.place));
            true
        });
    }
}
