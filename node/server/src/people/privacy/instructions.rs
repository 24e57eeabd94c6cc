//! Operations that an app has ordered on its data: the controller's instructions, from the admin logs of all nodes.
//! These logs are signed, so each instruction can be proved.

use std::collections::VecDeque;
use std::path::Path;

use chat::ids::{AppId, NodeId};
use node_control::privacy::Instruction;
use security::journal;
use security::record::{Administration, AdministrationResult, SecurityEvent};
use storage::audit::{self, ArchiveError, IntactRecords, LogDamage, LogDirectory, LogName};
use storage::vault::Vault;

/// Maximum number of instructions of a node. The newest ones are returned.
const MAX_INSTRUCTIONS: usize = 500;

/// Operations of staff on a whole app. Operations for one user are part of that user's requests.
const BY_STAFF: [&str; 14] = [
    "app.create",
    "app.set",
    "app.key.add",
    "app.key.remove",
    "app.client.add",
    "app.client.remove",
    "app.api_key.make",
    "app.api_key.revoke",
    "app.freeze",
    "app.thaw",
    "retention.set",
    "retention.ids",
    "policy.publish",
    "keys.destroy",
];

/// Operations of the app's own backend.
const BY_BACKEND: [&str; 1] = ["api.policy.publish"];

/// True if the operation was carried out for this app. The operations of a backend are only recorded once, beforehand.
fn is_instruction(app: &AppId, act: &Administration) -> bool {
    let verb = act.verb.as_str();
    match act.result {
        AdministrationResult::Done => {
            // The rest of the subject may contain any text.
            BY_STAFF.contains(&verb) && act.subject.split(' ').next() == Some(&format!("app={app}"))
        }
        AdministrationResult::Asked => {
            BY_BACKEND.contains(&verb) && act.by.strip_suffix(app.as_str()).is_some_and(|by| by.ends_with(" of app "))
        }
        AdministrationResult::Refused { .. } => false,
    }
}

/// Reads the instructions in this node's admin log. Blocks on the disk.
pub(super) fn read_instructions(
    dir: &Path,
    vault: &Vault,
    cluster: &str,
    node: NodeId,
    app: &AppId,
    damage: &mut LogDamage,
) -> Result<Vec<Instruction>, ArchiveError> {
    let log = LogName::Admin;
    let directory = LogDirectory::of_node(dir, log.as_str())?;
    let origin = audit::origin(cluster, node, log);
    let mut newest = VecDeque::new();
    for (day, _) in audit::segments(&directory)? {
        for record in IntactRecords::of_day(&directory, day, damage) {
            let Some(entry) = journal::open_record(log, &origin, &record, vault) else { continue };
            let time_ms = entry.record.time_ms;
            let sequence = entry.sequence;
            let SecurityEvent::Administration(act) = entry.record.event else { continue };
            if !is_instruction(app, &act) {
                continue;
            }
            if newest.len() == MAX_INSTRUCTIONS {
                newest.pop_front();
            }
            let Administration { by, ip, verb, subject, .. } = act;
            newest.push_back(Instruction { time_ms, node, sequence, by, ip, verb, subject });
        }
    }
    Ok(newest.into())
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    #[test]
    fn what_was_done_for_the_app_is_an_instruction() {
        let shop = AppId::new("shop").unwrap();
        let act = |by: &str, verb: &str, subject: &str, result| Administration {
            act: Uuid::nil(),
            by: by.to_owned(),
            ip: [127, 0, 0, 1].into(),
            port: 1,
            user_agent: String::new(),
            verb: verb.to_owned(),
            subject: subject.to_owned(),
            result,
        };
        use AdministrationResult::{Asked, Done};
        let refused = AdministrationResult::Refused { code: 1302, name: "forbidden".to_owned() };
        for (expected, act) in [
            (true, act("ann", "retention.set", "app=shop policy=9", Done)),
            (false, act("ann", "retention.set", "app=shop policy=9", Asked)),
            (false, act("ann", "retention.set", "app=shop policy=9", refused)),
            (false, act("ann", "app.api_key.make", "app=main name=x app=shop", Done)),
            (false, act("ann", "app.set", "app=shopping name=x", Done)),
            (false, act("ann", "node.scrub", "", Done)),
            (true, act("api key k1 of app shop", "api.policy.publish", "version=2", Asked)),
            (false, act("api key k1 of app workshop", "api.policy.publish", "version=2", Asked)),
            (false, act("api key k1 of app shop", "api.user.password", "user=eve", Asked)),
        ] {
            assert_eq!(is_instruction(&shop, &act), expected, "{act:?}");
        }
    }
}
