//! `campanile export`: all data of an app, in the format that `campanile import` reads.

use std::collections::BTreeSet;
use std::fs::OpenOptions;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use chat::ids::{AppId, UserId};
use chat::limits;
use clap::{Args, Subcommand};
use node_base::quoting::shell_quoted;
use node_control::disclosures::{ErasedQuery, ExportRequest, NewExport};
use node_interchange::{CheckedLine, ERASED_FILE};
use serde_json::json;

use crate::CommandFailure;
use crate::import::check::{open_folder, unreadable_folder};
use crate::shared::arguments::duration_ms;
use crate::shared::at::AdminTarget;
use crate::shared::download::{download, file_sha256};
use crate::shared::files::read_text_file;

#[derive(Debug, Subcommand)]
pub(crate) enum ExportSubcommand {
    /// Request an export of an app: its users, groups, messages and files
    #[command(after_help = "\
Another member of staff with the role security or privacy must agree. Then the export can be fetched once. `campanile disclosure list`
shows it in the ledger, and `campanile disclosure end` withdraws it.

Example:
  campanile export ask --config node-1.toml --token-file ann.token --reason 'We move to the new data centre' \\
    --for-reader age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p")]
    Ask(ExportAskArgs),
    /// Agree to the request of another member of staff
    #[command(after_help = "\
`campanile disclosure list` shows the app, the reason and the keys of each request. The owner of such a key can read all messages.")]
    Agree {
        #[command(flatten)]
        at: AdminTarget,
        /// Number of the export in the ledger
        number: u64,
    },
    /// Download the sealed export. This uses up the approval
    #[command(after_help = "\
Example:
  campanile export fetch --config node-1.toml --token-file ann.token 1 --to export.tar.age")]
    Fetch {
        #[command(flatten)]
        at: AdminTarget,
        /// Number of the export in the ledger
        number: u64,
        /// File to write [default: export-N.tar.age]
        #[arg(long, value_name = "FILE")]
        to: Option<PathBuf>,
    },
    /// Record in a folder which of its users this cluster has erased, so that no other cluster imports them
    #[command(after_help = "\
Adds the users to erased.txt in the folder. Run it just before the import, at the cluster that the folder came from.

Example:
  campanile export erased --config node-1.toml export")]
    Erased {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        #[arg(long, default_value = "main")]
        app: AppId,
        /// Folder with manifest.json and .jsonl files
        folder: PathBuf,
    },
}

#[derive(Debug, Args)]
pub(crate) struct ExportAskArgs {
    #[command(flatten)]
    at: AdminTarget,
    /// Id of the app
    #[arg(long, default_value = "main")]
    app: AppId,
    /// Reason for the export. The ledger records it
    #[arg(long)]
    reason: String,
    /// Public key that the export is encrypted for, as age-keygen prints it; may be given several times
    #[arg(long = "for-reader", value_name = "age1…", required = true)]
    readers: Vec<String>,
    /// Time in which the download can begin after the second person has agreed: 30m, at most 8h
    #[arg(long = "for", value_name = "TIME", default_value = "1h", value_parser = duration_ms)]
    for_ms: u64,
}

pub(super) async fn run(command: ExportSubcommand) -> Result<(), CommandFailure> {
    match command {
        ExportSubcommand::Ask(ExportAskArgs { at, app, reason, readers, for_ms }) => {
            let request = NewExport { wanted: ExportRequest { app, reason, readers }, for_ms };
            let info = at.client()?.call(&request).await?;
            let number = info.number;
            at.print(&info, || {
                format!(
                    "export {number} is waiting for a second person's approval\n\
                     next, by that person: campanile export agree --token-file FILE {number}"
                )
            })
        }
        ExportSubcommand::Agree { at, number } => {
            let info = at.client()?.agree_export(&number).await?;
            let about = info.export.as_ref().map(describe).unwrap_or_default();
            let next = format!("campanile export fetch{} {number}", at.options());
            at.print(&info, || format!("export {number} is approved: {about}\nnext: {next}"))
        }
        ExportSubcommand::Fetch { at, number, to } => fetch(&at, number, to).await,
        ExportSubcommand::Erased { at, app, folder } => erased(&at, &app, &folder).await,
    }
}

/// What the second person agrees to.
pub(super) fn describe(ExportRequest { app, reason, readers }: &ExportRequest) -> String {
    format!("all data of the app {app}, for {}, with the reason {reason:?}", readers.join(" and "))
}

async fn fetch(at: &AdminTarget, number: u64, to: Option<PathBuf>) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    let to = to.unwrap_or_else(|| format!("export-{number}.tar.age").into());
    let repeat = "request a new approval: campanile export ask --help";
    download(&to, repeat, async |file| admin.exported(number, file).await).await?;
    let sha256 = file_sha256(&to)?;
    at.print(&json!({ "file": to, "sha256": sha256 }), || {
        let next = format!("age --decrypt -i KEY {} | tar x", shell_quoted(to.display()));
        format!("{sha256}  {}\nthe ledger has this hash; next, by the key's owner: {next}", to.display())
    })
}

async fn erased(at: &AdminTarget, app: &AppId, folder: &Path) -> Result<(), CommandFailure> {
    let admin = at.client()?;
    // The reader withholds those that the file has already.
    let mut reader = open_folder(folder)?;
    let mut users = Vec::new();
    while let Some(line) = reader.read().map_err(unreadable_folder)? {
        if let CheckedLine::User(line) = line {
            users.push(line.user);
        }
    }
    let mut erased = BTreeSet::new();
    for users in users.chunks(limits::ERASED_QUERY_USERS) {
        erased.extend(admin.call(&ErasedQuery { app: app.clone(), users: users.to_vec() }).await?);
    }
    let path = folder.join(ERASED_FILE);
    if !erased.is_empty() {
        add_erased(&path, &erased)?;
    }
    at.print(&json!({ "file": path, "users": users.len(), "erased": erased }), || match erased.len() {
        0 => format!("this cluster has erased none of the folder's {} users", users.len()),
        count => {
            format!("erased since: {count} of {} users; {} keeps them out of imports", users.len(), path.display())
        }
    })
}

/// Writes the whole file again, because an editor may have saved it in another encoding.
fn add_erased(path: &Path, users: &BTreeSet<UserId>) -> Result<(), CommandFailure> {
    let before = if path.exists() { read_text_file(path)? } else { String::new() };
    let text: String = before.lines().chain(users.iter().map(UserId::as_str)).flat_map(|line| [line, "\n"]).collect();
    let file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(path);
    let written = file.and_then(|mut file| file.write_all(text.as_bytes()).and_then(|()| file.sync_all()));
    written.map_err(|error| CommandFailure::unwritable(path, &error))
}
