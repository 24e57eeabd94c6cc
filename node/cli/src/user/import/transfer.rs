//! Sends a list to the node in batches, and repeats what failed for a moment.

use std::time::Duration;

use crate::shared::retryable::is_temporary;
use chat::ids::AppId;
use chat::limits;
use futures_util::{StreamExt, stream};
use node_control::client::{AdminClient, AdminError};
use node_control::users::{ListedUser, ListedUserProblem, ListedUserResults, UserList};
use tokio::time::sleep;

/// Requests at the same time. More would not be faster.
pub(super) const AT_ONCE: usize = 4;
/// Limit of a request's body, below that of the admin listener.
const BODY_BYTES: usize = 14 * 1_024;
/// Passwords take long to hash. Small batches show progress.
const USERS_WITH_PASSWORDS: usize = 20;
const ATTEMPTS: u32 = 6;
const RETRY_AFTER: Duration = Duration::from_secs(2);

/// The node's result for a user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ImportOutcome {
    Created,
    /// The account exists, and kept its password if it had one. `repeated` if an earlier attempt may have created it.
    Exists {
        repeated: bool,
    },
    Failed(String),
    /// The last attempt failed for a moment. An earlier one may have succeeded.
    Unknown(String),
}

/// The outcomes in the order of the list, and the error that ended the import early.
pub(super) struct ImportEnd {
    pub(super) outcomes: Vec<Option<ImportOutcome>>,
    /// The node's warnings, each with its user's place in the list.
    pub(super) warnings: Vec<(usize, String)>,
    pub(super) error: Option<AdminError>,
}

/// Divides a list into parts that fit into a request.
pub(super) fn batches(list: &[ListedUser], most: usize) -> impl Iterator<Item = &[ListedUser]> {
    let size = |user: &ListedUser| serde_json::to_vec(user).map_or(0, |json| json.len() + 1);
    let mut rest = list;
    std::iter::from_fn(move || {
        let mut bytes = 0;
        let fits = |user: &&ListedUser| {
            bytes += size(user);
            bytes <= BODY_BYTES
        };
        // One user always fits.
        let count = rest.iter().take(most).take_while(fits).count().max(1).min(rest.len());
        let (batch, after) = rest.split_at(count);
        rest = after;
        (!batch.is_empty()).then_some(batch)
    })
}

/// Imports the list. `show` gets the number of users that are done.
pub(super) async fn import(
    admin: &AdminClient,
    app: &AppId,
    list: &[ListedUser],
    mut show: impl FnMut(usize),
) -> ImportEnd {
    let patient = admin.patient();
    let mut outcomes = vec![None; list.len()];
    let mut waiting: Vec<usize> = (0..list.len()).collect();
    let mut warnings = Vec::new();
    let mut error = None;
    for attempt in 1..=ATTEMPTS {
        let users: Vec<ListedUser> = waiting.iter().map(|place| list[*place].clone()).collect();
        let most =
            if users.iter().any(|user| user.password.is_some()) { USERS_WITH_PASSWORDS } else { limits::API_USERS };
        let mut places = waiting.as_slice();
        let requests = batches(&users, most).map(|batch| {
            let (own, rest) = places.split_at(batch.len());
            places = rest;
            let list = UserList { users: batch.to_vec(), must_change: Vec::new() };
            let node = &patient;
            async move { (own, node.import_users(app, &list).await) }
        });
        let requests: Vec<_> = requests.collect();
        let mut responses = stream::iter(requests).buffer_unordered(AT_ONCE);
        let mut failed = Vec::new();
        error = None;
        while let Some((own, response)) = responses.next().await {
            match response {
                Ok(ListedUserResults { results }) => {
                    for (place, result) in own.iter().zip(results) {
                        let is_temporary = result.problem.as_ref().is_some_and(|problem| problem.retryable);
                        outcomes[*place] = Some(outcome(result.created, result.problem, attempt));
                        warnings.extend(result.warning.map(|warning| (*place, warning)));
                        failed.extend(is_temporary.then_some(*place));
                    }
                }
                Err(problem) if is_temporary(&problem) => {
                    failed.extend(own);
                    error = Some(problem);
                }
                Err(problem) => return ImportEnd { outcomes, warnings, error: Some(problem) },
            }
            show(outcomes.iter().flatten().count());
        }
        drop(responses);
        if failed.is_empty() {
            break;
        }
        waiting = failed;
        if attempt < ATTEMPTS {
            sleep(RETRY_AFTER).await;
        }
    }
    ImportEnd { outcomes, warnings, error }
}

fn outcome(created: bool, problem: Option<ListedUserProblem>, attempt: u32) -> ImportOutcome {
    match problem {
        None if created => ImportOutcome::Created,
        None => ImportOutcome::Exists { repeated: attempt > 1 },
        Some(problem) if problem.name == "account_exists" => ImportOutcome::Exists { repeated: attempt > 1 },
        Some(problem) if problem.retryable => ImportOutcome::Unknown(problem.message),
        Some(problem) => ImportOutcome::Failed(problem.message),
    }
}
