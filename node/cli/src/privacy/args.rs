//! The command lines of `campanile privacy` and `campanile policy`.

use std::path::PathBuf;

use chat::ids::{AppId, UserId};
use chat::privacy::RequestState;
use clap::{Args, Subcommand};
use security::evidence::age::AgeRecipient;
use uuid::Uuid;

use crate::shared::admin::NodesArgs;
use crate::shared::arguments::parse_variant;
use crate::shared::at::AdminTarget;

#[derive(Debug, Subcommand)]
pub(crate) enum PrivacyCommand {
    /// Print which personal data is stored, why and for how long: the register that GDPR article 30 asks for
    #[command(after_help = "\
The register is generated from the stored types, so it is complete. Needs no running node.

Examples:
  campanile privacy datamap
  campanile privacy datamap --json")]
    Datamap {
        /// Print JSON, with every field
        #[arg(long)]
        json: bool,
    },
    /// List the recipients of personal data outside this service
    #[command(after_help = "\
These are the recipients that GDPR article 30 asks for. --config adds those that the node's configuration names. Needs no running node.

Example:
  campanile privacy recipients --config chat/node-1/campanile.toml")]
    Recipients {
        /// The node's configuration
        #[arg(long, value_name = "FILE")]
        config: Option<PathBuf>,
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Verify the certificate of an erasure. Needs no server and no network
    #[command(after_help = "\
The key is that of the service, from /v1/privacy/key of any node. Exit code 1 if it did not sign the certificate. Nodes that are named
as pending were unreachable: fetch the certificate again once they are back.

Example:
  campanile privacy verify-certificate certificate.jwt --key service.jwk")]
    VerifyCertificate {
        /// The certificate, a JWT
        file: PathBuf,
        /// The public key of the service, a JWK
        #[arg(long, value_name = "FILE")]
        key: PathBuf,
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// List the open privacy requests of users
    #[command(after_help = "\
The most urgent one comes first. [notify.privacy] of the configuration names who is notified of new and of urgent requests.

Example:
  campanile privacy requests --config chat/node-1/campanile.toml --token-file pia.token")]
    Requests(RequestsArgs),
    /// Answer a privacy request, or change its state
    #[command(after_help = "\
States: received, verified (the user's identity is confirmed), running, delivered or refused (with a reason that the user reads), closed.

Example:
  campanile privacy answer --config chat/node-1/campanile.toml --token-file pia.token alice \\
    0193a1b2-7c00-7000-8000-00000000000a delivered --reason 'the name is right now'")]
    Answer(AnswerArgs),
    /// Correct a user's name or mail address, and answer the user's request with what was changed
    #[command(after_help = "\
Example:
  campanile privacy correct --config chat/node-1/campanile.toml --token-file pia.token alice \\
    0193a1b2-7c00-7000-8000-00000000000a --name 'Alice Miller'")]
    Correct(CorrectArgs),
    /// List who looked at a user's data: staff, backends, copies
    #[command(after_help = "\
Reads the signed admin logs of all nodes. The user finds the same in the copy of their data, except copies for authorities.

Example:
  campanile privacy readers --config chat/node-1/campanile.toml --token-file pia.token alice --since 2026-05-01")]
    Readers(ReadersArgs),
    /// List an app's instructions: what its administrators changed about the handling of its data
    #[command(after_help = "\
Lists changes to settings, keys, clients, retention and policies from the signed admin logs of all nodes: who, from where and when.
The proofs are in the output of campanile audit export. Requests of single users are in campanile privacy requests.

Example:
  campanile privacy instructions --config chat/node-1/campanile.toml --token-file pia.token --app shop")]
    Instructions(InstructionsArgs),
}

#[derive(Debug, Args)]
pub(crate) struct InstructionsArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// Id of the app
    #[arg(long, default_value = "main")]
    pub(crate) app: AppId,
}

#[derive(Debug, Args)]
pub(crate) struct RequestsArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// Only requests of this app
    #[arg(long)]
    pub(crate) app: Option<AppId>,
}

#[derive(Debug, Args)]
pub(crate) struct AnswerArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// Id of the app
    #[arg(long, default_value = "main")]
    pub(crate) app: AppId,
    /// Id of the user
    pub(crate) user: UserId,
    /// Id of the request, as `privacy requests` lists it
    pub(crate) request: Uuid,
    /// New state of the request
    #[arg(value_parser = parse_variant::<RequestState>)]
    pub(crate) state: RequestState,
    /// Reason that the user reads
    #[arg(long, value_name = "TEXT", default_value = "")]
    pub(crate) reason: String,
}

#[derive(Debug, Args)]
pub(crate) struct CorrectArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// Id of the app
    #[arg(long, default_value = "main")]
    pub(crate) app: AppId,
    /// Id of the user
    pub(crate) user: UserId,
    /// Id of the request, as `privacy requests` lists it
    pub(crate) request: Uuid,
    /// New name
    #[arg(long)]
    pub(crate) name: Option<String>,
    /// New mail address. An empty one removes it
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) mail_address: Option<String>,
    /// Note for the user
    #[arg(long, value_name = "TEXT", default_value = "")]
    pub(crate) reason: String,
}

#[derive(Debug, Args)]
pub(crate) struct ReadersArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// Id of the app
    #[arg(long, default_value = "main")]
    pub(crate) app: AppId,
    /// Id or email address of the user
    #[arg(value_parser = crate::shared::named_user::id_or_address)]
    pub(crate) user: UserId,
    /// First day or time (UTC), or an age such as 12h [default: the beginning]
    #[arg(long, value_name = "TIME")]
    pub(crate) since: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum PolicyCommand {
    /// Verify on every given node that the guarantees of the privacy policy hold
    #[command(after_help = "\
Prints every guarantee with the evidence that the node just found. Exit code 1 if a guarantee is violated.

Examples:
  campanile policy verify --config chat/node-1/campanile.toml
  campanile policy verify --dir chat --json")]
    Verify {
        #[command(flatten)]
        node: NodesArgs,
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Publish a version of an app's privacy policy
    #[command(after_help = "\
Clients show the text at URL, and users agree to this version. With --material, optional data is not collected until they agree.

Example:
  campanile policy publish --config node-1.toml main --version 3 --text policy.html --url https://example.org/3 --material")]
    Publish(PublishArgs),
    /// Create a signed package for an auditor: ISO/IEC 27001:2022 and GB/T 22239-2019, control by control
    #[command(after_help = "\
For each control, the package says what this service does, the evidence for it, and what you must add. It has the incidents of the period, the
accounts and actions of staff, and the signed records of the admin and incident logs of all nodes. `campanile evidence verify` checks it.
An auditor's account is enough to create it (campanile staff add --role auditor).

Examples:
  campanile policy evidence --dir chat --since 2026-01-01 --until 2026-12-31 --to evidence-2026.tar.gz
  campanile policy evidence --dir chat --to evidence.tar.gz.age \\
    --for age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p")]
    Evidence(EvidenceArgs),
}

#[derive(Debug, Args)]
pub(crate) struct EvidenceArgs {
    #[command(flatten)]
    pub(crate) node: NodesArgs,
    /// File to create
    #[arg(long, value_name = "FILE")]
    pub(crate) to: PathBuf,
    /// First day or time of the period (UTC), or an age such as 30d [default: the beginning]
    #[arg(long, value_name = "TIME")]
    pub(crate) since: Option<String>,
    /// Last day or time of the period (UTC) [default: today]
    #[arg(long, value_name = "TIME")]
    pub(crate) until: Option<String>,
    /// Public key to encrypt the package for, as age-keygen printed it; may be given several times
    #[arg(long = "for", value_name = "RECIPIENT", value_parser = recipient)]
    pub(crate) readers: Vec<String>,
}

/// Checks a public key of age, and keeps its text.
fn recipient(text: &str) -> Result<String, String> {
    text.parse::<AgeRecipient>().map(|_| text.to_owned()).map_err(|error| error.to_string())
}

#[derive(Debug, Args)]
pub(crate) struct PublishArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// Id of the app
    pub(crate) app: AppId,
    /// Number of the version. It must be greater than all earlier ones
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) version: u32,
    /// File with the text, as it is at URL. Its SHA-256 is published
    #[arg(long, value_name = "FILE")]
    pub(crate) text: PathBuf,
    /// URL at which users read this version
    #[arg(long)]
    pub(crate) url: String,
    /// The version collects more data than the one before, or has another purpose
    #[arg(long)]
    pub(crate) material: bool,
    /// The app is for children: nothing beyond the kind of device is ever collected
    #[arg(long)]
    pub(crate) children: bool,
}
