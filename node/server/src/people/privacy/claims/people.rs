//! Checks of promises about single users. Each check reads a sample of the users that this node has on record.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use chat::app_client::AppClientKind;
use chat::ids::{AppId, DeviceId, ShardId, UserId};
use chat::limits;
use chat::state::record::{App, Consent, Disclosure, Incident};
use chat::state::{apps, disclosure, hold, query};
use chat::wire::Device;
use cluster::jobs::{ChangedShard, QuietShards};
use node_base::apps::clients;
use node_base::clock::unix_ms;
use security::Visitor;
use storage::{StorageError, TextKind};
use uuid::Uuid;

use super::probe::{CheckReader, Evidence, ProbeParts, evidence, nothing_yet};

/// Number of records of each kind that are checked.
const SAMPLE: usize = 200;
/// Number of missing lists of clients that are named.
const OPEN_NAMED: usize = 4;
/// Time after which an unfinished erasure is late.
const DAY_MS: u64 = 24 * 3_600 * 1_000;
/// Time in which a node has to destroy a key after the cluster has ordered it.
const PURGED_WITHIN_MS: u64 = 60_000;

type ProbeResult = Result<Evidence, StorageError>;

impl ProbeParts {
    /// Returns the shards that this node leads. Other nodes check the others.
    fn led_shards(&self, quiet: &QuietShards) -> Vec<ChangedShard> {
        quiet.changed_led_shards(&self.cluster, unix_ms())
    }

    fn apps(&self) -> Result<Vec<(AppId, App)>, StorageError> {
        let meta = self.cluster.view(ShardId::META);
        meta.map_or_else(|| Ok(Vec::new()), |meta| query::apps(&meta, limits::APPS))
    }

    /// No request of a user about personal data is overdue.
    pub(super) fn requests(&self, quiet: &mut QuietShards, reader: CheckReader) -> ProbeResult {
        let now_ms = unix_ms();
        let mut open = 0;
        let apps = self.apps()?;
        for ChangedShard { shard, applied, view } in self.led_shards(quiet) {
            let mut next_ms = u64::MAX;
            for (app, _) in &apps {
                for (due_ms, due) in query::requests_due(&view, app, limits::API_USERS)? {
                    // A copy that is ready waits for its user.
                    let request = query::request(&view, app, &due.user, due.id)?;
                    if request.is_some_and(|request| request.is_waiting_copy()) {
                        continue;
                    }
                    if due_ms < now_ms {
                        return Ok(evidence(
                            false,
                            format!("{app} has an overdue request: campanile privacy requests"),
                        ));
                    }
                    open += 1;
                    next_ms = next_ms.min(due_ms);
                }
            }
            quiet.insert(shard, applied, next_ms);
        }
        if open == 0 && reader == CheckReader::Person {
            return self.past_requests();
        }
        Ok(Evidence { holds: (open > 0).then_some(true), words: format!("{open} requests are open, none is overdue") })
    }

    /// Finds out whether there ever was a request. This takes a scan and cannot show a broken promise, so the check of
    /// each minute leaves it out.
    fn past_requests(&self) -> ProbeResult {
        let apps = self.apps()?;
        for ChangedShard { view, .. } in self.led_shards(&QuietShards::default()) {
            for (app, _) in &apps {
                for (user, _) in apps::accounts(&view, app, None, SAMPLE)?.items {
                    if !query::requests(&view, app, &user)?.is_empty() {
                        return Ok(evidence(true, "0 requests are open, none is overdue"));
                    }
                }
            }
        }
        Ok(nothing_yet("no user has requested anything about personal data yet"))
    }

    /// Data that is sealed for one app cannot be opened for another one, even with the same user id.
    pub(super) fn isolated(&self) -> Evidence {
        let canary = Uuid::new_v4().to_string();
        let kind = TextKind::Request(Uuid::nil());
        let app = |name: &str| AppId::new(name).expect("it is a valid id");
        let user = UserId::new("probe").expect("it is a valid id");
        let own = app("campanile");
        let other = app("campanile-other");
        let Ok(sealed) = self.texts.seal(&own, &user, kind, &canary) else {
            return evidence(false, "cannot seal test data");
        };
        match (self.texts.open(&own, &user, kind, &sealed), self.texts.is_of(&other, &user, kind, &sealed)) {
            (_, true) => evidence(false, "data that was sealed for one app can be opened for another one"),
            (opened, _) if opened != canary => evidence(false, "sealed data cannot be opened for its own app"),
            _ => evidence(true, "test data that was sealed for one app can be opened for that app only"),
        }
    }

    /// No key is left of consent that was withdrawn.
    pub(super) fn withdrawal(&self, quiet: &mut QuietShards) -> ProbeResult {
        let mut agreed = 0;
        let apps = self.apps()?;
        let policies = apps.len();
        for ChangedShard { shard, applied, view } in self.led_shards(quiet) {
            for (app, _) in &apps {
                for (user, _) in apps::accounts(&view, app, None, SAMPLE)?.items {
                    let consent = query::consent(&view, app, &user)?;
                    if let Some(group) = unconsented_key(&consent) {
                        return Ok(evidence(
                            false,
                            format!("a user of {app} has withdrawn {group}, but its key still exists"),
                        ));
                    }
                    agreed += usize::from(!consent.keys.is_empty());
                }
            }
            quiet.insert(shard, applied, u64::MAX);
        }
        if agreed == 0 {
            return Ok(nothing_yet("no user in the sample has given consent that could be withdrawn"));
        }
        Ok(evidence(
            true,
            format!("{agreed} users in a sample of {policies} apps have given consent; there are no other keys"),
        ))
    }

    /// True for a day after a legal hold has ended, in which the deletions that waited for it catch up.
    pub(super) fn has_hold_just_ended(&self) -> bool {
        let ended_ms = self.cluster.view(ShardId::META).and_then(|meta| hold::last_ended_ms(&meta).ok());
        ended_ms.is_some_and(|ended_ms| unix_ms() <= ended_ms.saturating_add(DAY_MS))
    }

    /// No erasure is late, and this node has no key of the users who were erased last.
    pub(super) async fn erasure(&self) -> ProbeResult {
        let now_ms = unix_ms();
        let times: BTreeMap<AppId, u64> =
            self.apps()?.into_iter().map(|(app, record)| (app, record.settings.cooling_off_ms)).collect();
        let mut waiting = 0;
        let mut overdue = Vec::new();
        for view in self.cluster.led_shards().into_iter().filter_map(|shard| self.cluster.view(shard)) {
            for (_, due, erasure) in query::erasures(&view, None, SAMPLE)? {
                let cooling_ms = times.get(&due.app).copied().unwrap_or(limits::COOLING_OFF_MS);
                if erasure.gone.is_none() && now_ms > erasure.asked_ms.saturating_add(cooling_ms + DAY_MS) {
                    overdue.push(due);
                }
                waiting += 1;
            }
        }
        for due in overdue {
            let Ok(hold) = self.cluster.legal_hold_on(&due.app, &due.user).await else {
                return Ok(nothing_yet("an erasure waits, and the legal holds cannot be read now"));
            };
            if hold.is_none() && !self.has_hold_just_ended() {
                return Ok(evidence(false, format!("the erasure of a user of {} is more than a day late", due.app)));
            }
        }
        let Some(meta) = self.cluster.view(ShardId::META) else {
            return Ok(evidence(false, "the ledger cannot be read"));
        };
        let newest = query::last_erased(&meta, SAMPLE)?;
        for subject in &newest {
            let certified = query::certificate(&meta, *subject)?;
            let is_old =
                certified.is_some_and(|certificate| now_ms > certificate.at_ms.saturating_add(PURGED_WITHIN_MS));
            if is_old && self.vault.keys(*subject).is_ok() {
                return Ok(evidence(false, "the key of an erased user is still on this node"));
            }
        }
        let checked = newest.len();
        if waiting + checked == 0 {
            return Ok(nothing_yet("no user was erased yet"));
        }
        Ok(evidence(
            true,
            format!(
                "{waiting} erasures are pending, none is late; this node has no key of the last {checked} erased users"
            ),
        ))
    }

    /// Apps accept only the clients on their lists. Pages and installed apps are two lists, each judged by itself.
    pub(super) fn authorised_apps(&self) -> ProbeResult {
        let mut named = 0;
        let mut open = Vec::new();
        for (app, record) in self.apps()? {
            for page in [true, false] {
                let kind = if page { AppClientKind::Page } else { AppClientKind::Package };
                if !record.clients.iter().any(|client| client.kind() == kind) {
                    open.push(format!("{app} lets in all {}", if page { "pages" } else { "installed apps" }));
                    continue;
                }
                if clients::accepts(&record, &unknown_client(page)) {
                    return Ok(evidence(false, format!("app {app} has a list of clients, but accepts an unknown one")));
                }
                named += 1;
            }
        }
        if open.is_empty() && named > 0 {
            return Ok(evidence(true, format!("an unknown client is rejected by all {named} lists of clients")));
        }
        let more = open.len().saturating_sub(OPEN_NAMED);
        open.truncate(OPEN_NAMED);
        let more = if more > 0 { format!(", and {more} more") } else { String::new() };
        Ok(nothing_yet(format!("{}{more}: campanile app client add", open.join(", "))))
    }

    /// A second person has approved every copy before it was made.
    pub(super) fn disclosure(&self) -> ProbeResult {
        let Some(meta) = self.cluster.view(ShardId::META) else {
            return Ok(evidence(false, "the ledger cannot be read"));
        };
        let all = disclosure::all(&meta)?;
        if let Some((number, _)) = all.iter().find(|(_, disclosure)| !is_agreed(disclosure)) {
            return Ok(evidence(
                false,
                format!("a copy of disclosure {number} was made without a second person's approval"),
            ));
        }
        let copies = all.iter().map(|(_, disclosure)| disclosure.copies.len()).sum::<usize>();
        if copies == 0 {
            return Ok(nothing_yet("no copy of a user's data was made for staff or an authority yet"));
        }
        Ok(evidence(
            true,
            format!("{copies} copies were made for {} requests, each approved by a second person", all.len()),
        ))
    }

    /// No notice to users is overdue.
    pub(super) fn notices(&self) -> ProbeResult {
        let Some(meta) = self.cluster.view(ShardId::META) else {
            return Ok(evidence(false, "incidents cannot be read"));
        };
        let mut after = 0;
        let mut all = 0;
        let now_ms = unix_ms();
        loop {
            let page = query::incidents(&meta, after, SAMPLE)?;
            let Some((last, _)) = page.last() else { break };
            after = *last;
            if let Some((id, _)) = page.iter().find(|(_, incident)| owes_notice(incident, now_ms)) {
                return Ok(evidence(
                    false,
                    format!("a notice to users about incident {id} is overdue: campanile incident show {id}"),
                ));
            }
            all += page.iter().filter(|(_, incident)| concerns_people(incident)).count();
        }
        if all == 0 {
            return Ok(nothing_yet("no incident has made a notice to users necessary yet"));
        }
        Ok(evidence(true, format!("{all} incidents with notices to users, and none is overdue")))
    }
}

/// Returns a group that has a key, but no consent.
fn unconsented_key(consent: &Consent) -> Option<&'static str> {
    let granted = |group| consent.agreed.as_ref().is_some_and(|agreed| agreed.groups.has(group));
    consent.keys.iter().find(|key| !granted(key.group)).map(|key| key.group.name())
}

fn is_agreed(disclosure: &Disclosure) -> bool {
    let by_another = |(by, at_ms): &(String, u64)| {
        *by != disclosure.asked_by && disclosure.copies.iter().all(|copy| copy.at_ms >= *at_ms)
    };
    disclosure.copies.is_empty() || disclosure.agreed.as_ref().is_some_and(by_another)
}

fn is_to_people(duty: &str) -> bool {
    duty.starts_with("users") || duty == "controller"
}

fn concerns_people(incident: &Incident) -> bool {
    !incident.drill && incident.duties.iter().any(|owing| is_to_people(&owing.duty.id))
}

fn owes_notice(incident: &Incident, now_ms: u64) -> bool {
    let late = incident
        .duties
        .iter()
        .any(|owing| is_to_people(&owing.duty.id) && owing.done_ms.is_none() && now_ms > owing.duty.due_ms);
    late && !incident.drill && !incident.stage.is_over()
}

/// Returns a client that no app allows.
fn unknown_client(page: bool) -> Visitor {
    let device = Device {
        id: DeviceId::new("probe").expect("it is a valid id"),
        platform: String::new(),
        name: String::new(),
        features: [("app_package".to_owned(), "invalid.nobody.knows".to_owned())].into(),
    };
    Visitor {
        ip: Ipv4Addr::LOCALHOST.into(),
        port: 0,
        user_agent: String::new(),
        tls: None,
        page: page.then(|| "https://nobody.invalid".to_owned()),
        device: Some(device),
        new_device: None,
        tag: None,
    }
}

#[cfg(test)]
mod tests {
    use chat::privacy::{FieldGroup, FieldGroups};
    use chat::state::record::{Agreement, DisclosedCopy, GroupKey};

    use super::*;

    #[test]
    fn a_key_that_outlived_its_consent_is_found() {
        let agreed = |groups: &[FieldGroup]| Agreement {
            version: 1,
            sha256: [0; 32],
            groups: groups.iter().copied().collect::<FieldGroups>(),
            language: "en".to_owned(),
            time_ms: 1,
        };
        let key = |group| GroupKey { group, key: [1; 32] };
        let consent = |groups, keys| Consent { agreed: Some(agreed(groups)), keys, ..Consent::default() };
        assert_eq!(unconsented_key(&Consent::default()), None);
        assert_eq!(unconsented_key(&consent(&[FieldGroup::C2], vec![key(FieldGroup::C2)])), None);
        assert_eq!(unconsented_key(&consent(&[], vec![key(FieldGroup::C2)])), Some(FieldGroup::C2.name()));
    }

    #[test]
    fn a_copy_that_one_person_made_alone_is_found() {
        let copy = |at_ms| DisclosedCopy { by: "ann".to_owned(), at_ms, sha256: [0; 32], bytes: 1 };
        let known = |agreed: Option<(&str, u64)>, copies| Disclosure {
            asked_by: "ann".to_owned(),
            asked_ms: 1,
            for_ms: 9,
            words: Default::default(),
            agreed: agreed.map(|(by, at_ms)| (by.to_owned(), at_ms)),
            ended: None,
            copies,
        };
        assert!(is_agreed(&known(None, Vec::new())) && is_agreed(&known(Some(("ben", 2)), vec![copy(3)])));
        for wrong in
            [known(None, vec![copy(3)]), known(Some(("ann", 2)), vec![copy(3)]), known(Some(("ben", 4)), vec![copy(3)])]
        {
            assert!(!is_agreed(&wrong), "{wrong:?}");
        }
    }
}
