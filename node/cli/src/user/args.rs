//! Arguments of `campanile user`.

use std::path::PathBuf;

use chat::ids::{AppId, DeviceId, UserId};
use clap::Subcommand;

use super::erase_args::{EraseArgs, ErasedArgs};
use super::import::UserImportArgs;
use crate::shared::at::AdminTarget;
use crate::shared::named_user::NamedUser;

#[derive(Debug, Subcommand)]
pub(crate) enum UserSubcommand {
    /// Add a user who logs in with a password
    #[command(after_help = "\
Without --password-file, the command asks for the password on a terminal, or reads it as one line from standard input.

Examples:
  campanile user add --config chat/node-1/campanile.toml alice
  campanile user add --config chat/node-1/campanile.toml --password-file alice.pw alice")]
    Add {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        #[arg(long, default_value = "main")]
        app: AppId,
        /// Id of the user
        user: UserId,
        /// Name that other users see
        #[arg(long)]
        name: Option<String>,
        /// Mail address of the user
        #[arg(long, value_name = "ADDRESS")]
        mail_address: Option<String>,
        /// File with the password, readable only by its owner
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
    },
    /// Import users from a spreadsheet or a CSV file
    Import(UserImportArgs),
    /// List users in the order of their ids, or find users by name, id or mail address
    #[command(after_help = "\
Examples:
  campanile user list --config chat/node-1/campanile.toml
  campanile user list --config chat/node-1/campanile.toml --search Muller      finds Jürgen Müller, too")]
    List {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        #[arg(long, default_value = "main")]
        app: AppId,
        /// Begin after this user
        #[arg(long, value_name = "USER", conflicts_with = "search")]
        after: Option<UserId>,
        /// Part of a name, an id or a mail address
        #[arg(long, value_name = "TEXT")]
        search: Option<String>,
    },
    /// Show whether a user can log in, and when the user was last seen
    #[command(after_help = "\
Example:
  campanile user show --config chat/node-1/campanile.toml alice")]
    Show(NamedUser),
    /// Set a password of your choice for a user. For a temporary one, use `user reset`
    #[command(after_help = "\
Without --password-file, the command asks for the password on a terminal, or reads it as one line from standard input.

Example:
  campanile user password --config chat/node-1/campanile.toml alice")]
    Password {
        #[command(flatten)]
        target: NamedUser,
        /// File with the password, readable only by its owner
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
    },
    /// Give a user a temporary password, for example because the old one is forgotten
    #[command(
        visible_alias = "reset-password",
        after_help = "\
Prints a random password, and a link to the chat page that contains it. Either is valid for 7 days: the user logs in with it once, and
chooses a password. All sessions of the user end. This also ends a password reset that an incident requires.

Examples:
  campanile user reset --config chat/node-1/campanile.toml dora
  campanile user reset --config chat/node-1/campanile.toml dora --mail"
    )]
    Reset {
        #[command(flatten)]
        target: NamedUser,
        /// Send the link to the user's mail address
        #[arg(long)]
        mail: bool,
    },
    /// List a user's devices
    #[command(after_help = "\
Example:
  campanile user devices --config chat/node-1/campanile.toml alice")]
    Devices(NamedUser),
    /// Log a user out on all devices, or block a lost device
    #[command(
        visible_alias = "logout",
        after_help = "\
Without --device, all sessions of the user end, and the user can log in again. With --device, that device cannot log in until the
user allows it on another device, or `user allow-device` does.

Examples:
  campanile user log-out --config chat/node-1/campanile.toml alice
  campanile user log-out --config chat/node-1/campanile.toml alice --device phone-1"
    )]
    LogOut {
        #[command(flatten)]
        target: NamedUser,
        /// The lost device, as `user devices` lists it
        #[arg(long, value_name = "DEVICE")]
        device: Option<DeviceId>,
    },
    /// Let a device log in again that was logged out as lost
    #[command(after_help = "\
Example:
  campanile user allow-device --config chat/node-1/campanile.toml alice phone-1")]
    AllowDevice {
        #[command(flatten)]
        target: NamedUser,
        /// The device, as `user devices` lists it
        device: DeviceId,
    },
    /// List a user's second factors
    Factors(NamedUser),
    /// Remove the second factors of a user who has lost them and the recovery codes
    #[command(after_help = "\
Make sure first that it is the user who asks. All sessions of the user end, and the password alone logs in again.

Example:
  campanile user reset-factors --config chat/node-1/campanile.toml alice")]
    ResetFactors(NamedUser),
    /// Mark an account as that of a person, staff, a bot, or a client who is limited to their own groups
    #[command(after_help = "\
Example:
  campanile user kind --config chat/node-1/campanile.toml carol limited")]
    Kind {
        #[command(flatten)]
        target: NamedUser,
        /// The new kind
        #[arg(value_parser = ["person", "staff", "bot", "limited"])]
        kind: String,
    },
    /// Log a user out, and refuse new logins. The user's data stays
    #[command(after_help = "\
Example:
  campanile user deactivate --config chat/node-1/campanile.toml alice")]
    Deactivate(NamedUser),
    /// Let a deactivated user log in again
    #[command(after_help = "\
Example:
  campanile user activate --config chat/node-1/campanile.toml alice")]
    Activate(NamedUser),
    /// Erase a user. Access ends at once; data and keys are deleted when the erasure can no longer be cancelled
    Erase(EraseArgs),
    /// Show the state of a user's erasure, and get its certificate
    Erased(ErasedArgs),
    /// Cancel the erasure of a user
    #[command(after_help = "\
Example:
  campanile user keep --config chat/node-1/campanile.toml alice")]
    Keep(NamedUser),
}
