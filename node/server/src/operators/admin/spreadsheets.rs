//! `/v1/apps/APP/users/preview`: what `campanile user import` would do with a file.
//!
//! A spreadsheet can make its reader panic or take all memory, and only the end of the process stops that. So the
//! command's reader runs in a process of its own.

use std::io;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use actix_web::{HttpRequest, HttpResponse, ResponseError, web};
use chat::errors::ErrorCode;
use chat::ids::AppId;
use chat::limits;
use node_auth::generate_password;
use node_base::operator_error::OperatorRefusal;
use node_control::spreadsheets::{PlannedChange, READ_LIST_ARGUMENT, ReadList, ReadPerson, RowNote};
use node_control::users::ListedAccount;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio::process::Command;
use tokio::sync::Semaphore;

use super::server::{refusal_response, respond};
use super::staff::AdminCaller;
use crate::clients::server_api::StaffApi;

const FILE_MIB: usize = 4;
/// The reader gives up earlier by itself.
const READER_TIMEOUT: Duration = Duration::from_secs(30);
static READERS: Semaphore = Semaphore::const_new(1);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct SpreadsheetQuery {
    sheet: Option<String>,
    /// Makes first passwords for users without one.
    #[serde(default)]
    passwords: bool,
}

pub(super) async fn preview(
    api: web::Data<StaffApi>,
    caller: web::ReqData<AdminCaller>,
    app: web::Path<AppId>,
    query: web::Query<SpreadsheetQuery>,
    request: HttpRequest,
    body: web::Payload,
) -> HttpResponse {
    let list = match read(body, query.sheet.as_deref()).await {
        Ok(list) => list,
        Err(refusal) => return refusal_response(&refusal),
    };
    let mut accounts = Vec::new();
    for batch in list.people.chunks(limits::API_USERS) {
        let users = batch.iter().map(|person| person.listed.clone()).collect();
        match api.compare_users(AppId::clone(&app), caller.in_app(&app, &request), &request, users).await {
            Ok(found) => accounts.extend(found),
            Err(problem) => return problem.error_response(),
        }
    }
    respond(plan(list, accounts, query.passwords))
}

async fn read(body: web::Payload, sheet: Option<&str>) -> Result<ReadList, OperatorRefusal> {
    let busy =
        |_| OperatorRefusal::new(ErrorCode::Overloaded, "another list is being processed: try again in a moment");
    let _turn = READERS.try_acquire().map_err(busy)?;
    let too_large = format!("the file is larger than {FILE_MIB} MiB: split it, or use campanile user import");
    let bytes = body.to_bytes_limited(FILE_MIB << 20).await.map_err(|_| OperatorRefusal::invalid(too_large))?;
    let bytes = bytes.map_err(|error| OperatorRefusal::new(ErrorCode::Unavailable, error.to_string()))?;
    let failed = |error| OperatorRefusal::new(ErrorCode::Unavailable, format!("the list parser failed: {error}"));
    let read = tokio::time::timeout(READER_TIMEOUT, run_reader(&bytes, sheet)).await;
    read.unwrap_or_else(|late| Err(late.into())).map_err(failed)?.map_err(OperatorRefusal::invalid)
}

async fn run_reader(bytes: &[u8], sheet: Option<&str>) -> io::Result<Result<ReadList, String>> {
    // This path stays valid when an upgrade replaces the program's file.
    let running = PathBuf::from("/proc/self/exe");
    let mut command = Command::new(if running.exists() { running } else { std::env::current_exe()? });
    command.arg(READ_LIST_ARGUMENT).args(sheet).env_clear().kill_on_drop(true);
    let mut reader = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
    if let Some(mut input) = reader.stdin.take() {
        input.write_all(bytes).await?;
    }
    let output = reader.wait_with_output().await?;
    serde_json::from_slice(&output.stdout).map_err(|_| io::Error::other(output.status.to_string()))
}

/// Each user's `listed` is what the request for the import takes.
fn plan(list: ReadList, accounts: Vec<ListedAccount>, makes_passwords: bool) -> Result<Value, OperatorRefusal> {
    let ReadList { layout, people, mut problems, remarks } = list;
    let mut users = Vec::new();
    for (person, account) in people.into_iter().zip(accounts) {
        let holder = if let ListedAccount::SameAddress(holder) = &account { Some(holder.clone()) } else { None };
        let change = match person.change(account, makes_passwords) {
            Ok(change) => change,
            Err(text) => {
                problems.push(RowNote { row: person.row, text });
                continue;
            }
        };
        let ReadPerson { row, mut listed, .. } = person;
        let is_made = change.gives_password() && makes_passwords && listed.password.is_none();
        if is_made {
            listed.password = Some(generate_password().map_err(OperatorRefusal::internal)?.to_string());
        } else if !change.gives_password() {
            listed.password = None;
        }
        let result = match change {
            PlannedChange::Create => "new",
            PlannedChange::Complete { .. } => "incomplete",
            PlannedChange::Keep => "kept",
        };
        let mut user = json!({ "row": row, "result": result, "listed": listed, "password_made": is_made });
        if let Some(holder) = holder {
            if change == PlannedChange::Keep {
                user["listed"]["user"] = json!(holder);
            }
            user["holder"] = json!(holder);
        }
        users.push(user);
    }
    problems.sort_by_key(|problem| problem.row);
    Ok(json!({ "layout": layout, "users": users, "problems": problems, "remarks": remarks }))
}
