//! `campanile audit read` and `agree`, and the report that a user was searched for. Each is recorded with the caller's
//! name.

use serde_json::json;

use super::args::{AgreeArgs, ReadArgs, SearchArgs};
use crate::CommandFailure;
use crate::shared::admin::{client_from_config, warn_unknown_app};
use crate::shared::at::AdminTarget;
use crate::shared::named_user::{find_login, id_or_address};
use crate::shared::output::{eprint, print_json_line};
use crate::shared::when::parse_period;
use node_control::audit::{Agree, PersonSearch};

/// The most records that a node returns for one search.
const DECRYPTED_RECORDS: u64 = 500;

pub(super) async fn read(ReadArgs { at, reason, limit }: ReadArgs) -> Result<(), CommandFailure> {
    let entries = at.client()?.security_log(&json!({ "limit": limit, "reason": reason })).await?;
    entries.iter().for_each(print_json_line);
    Ok(())
}

/// Prints the oldest of the found records first, as a search in the files does.
pub(super) async fn search_decrypted(args: SearchArgs) -> Result<(), CommandFailure> {
    let (since_ms, until_ms) = parse_period(args.since.as_deref(), args.until.as_deref())?;
    let (_, admin) = client_from_config(&args.config, args.token_file.as_deref())?;
    let user = match &args.user {
        Some(name) => Some(other_id(&args, name).await.unwrap_or_else(|| name.clone())),
        None => None,
    };
    let found = admin
        .security_records(&json!({
            "app": args.app, "user": user, "ip": args.ip, "staff": args.staff, "api_key": args.api_key,
            "log": args.log, "since_ms": since_ms,
            "until_ms": until_ms, "limit": args.limit, "reason": args.reason,
        }))
        .await?;
    let records = found["records"].as_array().map_or(&[][..], Vec::as_slice);
    records.iter().rev().for_each(print_json_line);
    if records.len() as u64 >= args.limit.min(DECRYPTED_RECORDS) {
        eprint(format_args!("these are the newest {} records. For earlier ones, use --until", records.len()));
    }
    if found["gaps"].as_array().is_some_and(|gaps| !gaps.is_empty()) {
        eprint(format_args!("warning: records may be missing: {}", found["gaps"]));
    }
    Ok(())
}

pub(super) async fn agree(AgreeArgs { at, reader, reason }: AgreeArgs) -> Result<(), CommandFailure> {
    let agreed = at.client()?.call(&Agree { reader: reader.clone(), reason }).await?;
    at.print(&agreed, || format!("{reader} may read the records of any number of users on this node for an hour"))
}

/// Has the node record a search for a person. If the node does not run, its files can be searched without a record.
pub(super) async fn record_search(args: &SearchArgs) -> Result<(), CommandFailure> {
    let criteria = [
        args.user.as_ref().map(|user| format!("user={user} app={}", args.app)),
        args.ip.map(|ip| format!("ip={ip}")),
        args.net.map(|net| format!("net={net}")),
        args.session.as_ref().map(|_| "session".to_owned()),
    ];
    let what = criteria.into_iter().flatten().collect::<Vec<_>>().join(" ");
    if what.is_empty() {
        return Ok(());
    }
    let (_, admin) = client_from_config(&args.config, args.token_file.as_deref())?;
    if let Err(error) = admin.call(&PersonSearch { what, reason: args.reason.clone() }).await {
        eprint(format_args!("this search was not recorded: {error}"));
    } else if args.user.is_some() || args.session.is_some() {
        warn_unknown_app(&admin, &args.app).await;
    }
    Ok(())
}

/// Resolves a name as a login does. Returns `None` if it is an id already, and warns if it names no user.
pub(super) async fn other_id(args: &SearchArgs, name: &str) -> Option<String> {
    let config = Some(args.config.clone());
    let at = AdminTarget { config, admin: None, ca: None, token_file: args.token_file.clone(), json: false };
    let found = match (args.app.parse(), id_or_address(name)) {
        (Ok(app), Ok(named)) => find_login(&at, &app, named).await.map_err(|failure| failure.message),
        _ => Err("no user can have this name".to_owned()),
    };
    let found =
        found.inspect_err(|why| eprint(format_args!("warning: only the exact name {name:?} was searched: {why}")));
    found.ok().map(|user| user.to_string()).filter(|user| user != name)
}
