//! Arguments of `campanile push`.

use std::path::PathBuf;

use chat::ids::{AppId, UserId};
use chat::push::PushCarrier;
use clap::{Subcommand, ValueEnum};

use crate::shared::arguments::{OnOff, duration_ms};
use crate::shared::at::AdminTarget;

#[derive(Debug, Subcommand)]
pub(crate) enum PushSubcommand {
    /// Send notifications to browsers (Web Push)
    #[command(after_help = "\
Example:
  campanile push web --config chat/node-1/campanile.toml main --contact mailto:ops@example.org")]
    Web {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Contact for the operators of push services: mailto:… or https://…
        #[arg(long)]
        contact: String,
    },
    /// Send notifications to Apple devices (APNs)
    #[command(after_help = "\
Example:
  campanile push apns --config chat/node-1/campanile.toml main --topic com.example.chat --team A1B2C3D4E5 \\
    --key-id F6G7H8I9J0 --key AuthKey_F6G7H8I9J0.p8")]
    Apns {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// The app's bundle id
        #[arg(long)]
        topic: String,
        /// Team id of your Apple developer account
        #[arg(long)]
        team: String,
        /// Id of the key from Apple
        #[arg(long)]
        key_id: String,
        /// Key file from Apple (.p8)
        #[arg(long, value_name = "FILE")]
        key: PathBuf,
        /// Use Apple's sandbox, for apps that Xcode installed
        #[arg(long)]
        sandbox: bool,
    },
    /// Send notifications to Android devices (Firebase Cloud Messaging)
    #[command(after_help = "\
Example:
  campanile push fcm --config chat/node-1/campanile.toml main --service-account firebase.json")]
    Fcm {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// The service account's key (JSON)
        #[arg(long, value_name = "FILE")]
        service_account: PathBuf,
    },
    /// Send notifications to the app's backend, which forwards them
    Backend {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// URL that is called like a webhook
        url: String,
    },
    /// Show the push settings of an app
    Show {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
    },
    /// Enable notifications and mail that were disabled by a restore from a backup
    On {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
    },
    /// Choose whether notifications include the text of messages, encrypted for the device
    #[command(after_help = "\
For devices without keys, the text goes only to your own backend (campanile push backend), which writes the notification.")]
    Texts {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Whether notifications include the text
        #[arg(value_enum)]
        texts: OnOff,
    },
    /// Send email to users who were away and missed messages
    #[command(after_help = "\
Your backend sets the address of each user (PUT /v1/users/USER/mail-address). [notify.mail] names the mail server. Users get one mail
for each absence.

Examples:
  campanile push mail --config chat/node-1/campanile.toml main --after 24h --link https://chat.example.org
  campanile push mail --config chat/node-1/campanile.toml main --off")]
    Mail {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Minimum absence of a user: 90s, 15m, 12h, 30d
        #[arg(long, value_parser = duration_ms, required_unless_present = "off")]
        after: Option<u64>,
        /// URL of your app, for the mail
        #[arg(long, default_value = "", hide_default_value = true)]
        link: String,
        /// Stop sending email
        #[arg(long, conflicts_with = "after")]
        off: bool,
    },
    /// Send a test notification to all devices of a user, and show the results
    Test {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Id of the user
        user: UserId,
    },
    /// Stop sending notifications through one push service
    Remove {
        #[command(flatten)]
        at: AdminTarget,
        /// Id of the app
        app: AppId,
        /// Push service to remove
        #[arg(value_enum)]
        carrier: CarrierArg,
    },
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum CarrierArg {
    Web,
    Apns,
    Fcm,
    Backend,
}

impl From<CarrierArg> for PushCarrier {
    fn from(carrier: CarrierArg) -> Self {
        match carrier {
            CarrierArg::Web => Self::Web,
            CarrierArg::Apns => Self::Apns,
            CarrierArg::Fcm => Self::Fcm,
            CarrierArg::Backend => Self::Backend,
        }
    }
}
