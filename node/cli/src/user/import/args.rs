//! Arguments of `campanile user import`.

use std::path::PathBuf;

use chat::ids::AppId;
use clap::Args;

use crate::shared::at::AdminTarget;

#[derive(Debug, Args)]
#[command(after_help = "\
The list is a spreadsheet (.xlsx, .xls, .ods) or a text with commas, semicolons or tabs (.csv). Its columns are found by their headers,
such as user, name, first name, last name, mail address and password. Without a column of user ids, these are made of the mail addresses
or the names.

Repeat the command with the next list: it adds only new users. Existing accounts stay as they are, and only get a name, mail address or
password if they have none.

Examples:
  campanile user import --config chat/node-1/campanile.toml staff.xlsx --dry-run
  campanile user import --config chat/node-1/campanile.toml staff.csv --passwords passwords.csv")]
pub(crate) struct UserImportArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// Id of the app
    #[arg(long, default_value = "main")]
    pub(crate) app: AppId,
    /// Spreadsheet or CSV file with the users
    pub(crate) file: PathBuf,
    /// Make first passwords for users without one, and write them to this file. Only you can read it
    #[arg(long, value_name = "FILE")]
    pub(crate) passwords: Option<PathBuf>,
    /// Sheet of a spreadsheet [default: the one that looks most like a list of people]
    #[arg(long, value_name = "NAME")]
    pub(crate) sheet: Option<String>,
    /// Only show what would be imported
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    pub(crate) yes: bool,
}
