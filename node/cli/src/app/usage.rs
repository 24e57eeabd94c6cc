//! `campanile app usage`.

use chat::ids::AppId;
use node_control::usage::UsageQuery;

use crate::CommandFailure;
use crate::shared::at::AdminTarget;
use crate::shared::output::{bytes, table};
use crate::shared::when::day;

pub(super) async fn show(at: &AdminTarget, app: &AppId, days: u64) -> Result<(), CommandFailure> {
    let usage = at.client()?.app_usage(app, &UsageQuery { days: Some(days) }).await?;
    at.print(&usage, || {
        let titles = ["DAY (UTC)", "ACTIVE USERS", "MESSAGES", "THEIR SIZE", "STORED FILES"];
        let mut rows = vec![titles.map(str::to_owned).to_vec()];
        rows.extend(usage.days.iter().map(|one| {
            let files = one.file_bytes.map_or_else(|| "-".to_owned(), bytes);
            vec![
                day(one.day_ms),
                one.active_users.to_string(),
                one.messages.to_string(),
                bytes(one.message_bytes),
                files,
            ]
        }));
        let silent =
            usage.silent.iter().map(|node| format!("node {node} does not respond: its newest counts may be missing"));
        [table(&rows)].into_iter().chain(silent).collect::<Vec<_>>().join("\n")
    })
}
