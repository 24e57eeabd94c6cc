//! Security incidents (metadata shard).

use super::load::{last_part, load};
use crate::state::key;
use crate::state::record::{Incident, IncidentLine, Lowering, Record, Run};
use crate::state::view::View;

pub fn incident<V: View>(view: &V, id: u64) -> Result<Option<Incident>, V::Error> {
    load(view, &key::incident(id))
}

/// Up to `limit` incidents with numbers above `after`, in the order in which they were opened.
pub fn incidents<V: View>(view: &V, after: u64, limit: usize) -> Result<Vec<(u64, Incident)>, V::Error> {
    let prefix = key::incidents();
    let records = view.scan(&prefix, Some(&key::incident(after)), limit)?;
    let parse = |(key, value): &(bytes::Bytes, bytes::Bytes)| {
        let id = key.strip_prefix(&prefix[..])?.try_into().ok().map(u64::from_be_bytes)?;
        Some((id, Incident::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}

/// The incident's history from line `from` on. Lines have no gaps, and are read by their numbers: the newest ones are in
/// memory, while a scan would decrypt all their neighbours on the disk after every new alert.
pub fn incident_lines<V: View>(view: &V, id: u64, from: u32, limit: usize) -> Result<Vec<IncidentLine>, V::Error> {
    (from..=u32::MAX).take(limit).map_while(|number| load(view, &key::incident_line(id, number)).transpose()).collect()
}

/// The playbook runs of an incident, by the playbooks' ids.
pub fn incident_runs<V: View>(view: &V, id: u64) -> Result<Vec<(String, Run)>, V::Error> {
    let prefix = key::incident_runs(id);
    let records = view.scan(&prefix, None, crate::limits::INCIDENT_RUNS)?;
    let parse = |(key, value): &(bytes::Bytes, bytes::Bytes)| {
        Some((last_part(key, &prefix)?.to_owned(), Run::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}

/// The pending request to lower the severity of `incident`. A request for another severity than the current one has
/// lapsed.
pub fn lowering<V: View>(view: &V, id: u64, incident: &Incident) -> Result<Option<Lowering>, V::Error> {
    let lowering: Option<Lowering> = load(view, &key::incident_lowering(id))?;
    Ok(lowering.filter(|asked| asked.from == incident.gravity()))
}
