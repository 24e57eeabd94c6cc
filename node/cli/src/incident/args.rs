//! Arguments of `campanile incident`.

use std::path::PathBuf;

use chat::ids::{AppId, UserId};
use chat::incident::{Category, Level, Stage};
use clap::{Args, Subcommand};
use security::evidence::age::AgeRecipient;

use crate::shared::arguments::{duration_ms, parse_variant};
use crate::shared::at::AdminTarget;

#[derive(Debug, Subcommand)]
pub(crate) enum IncidentSubcommand {
    /// List open incidents, the newest first
    #[command(after_help = "\
Example:
  campanile incident list --config chat/node-1/campanile.toml")]
    List {
        #[command(flatten)]
        at: AdminTarget,
        /// Include closed incidents
        #[arg(long)]
        all: bool,
        /// Only incidents of this app. An app_admin must name their app here
        #[arg(long)]
        app: Option<AppId>,
    },
    /// Report a vulnerable component. The report gets a level and a deadline for the fix
    #[command(after_help = "\
Example:
  campanile incident vulnerability --config chat/node-1/campanile.toml CVE-2026-1234 --score 9.8 --exploited")]
    Vulnerability {
        #[command(flatten)]
        at: AdminTarget,
        /// Name of the advisory
        advisory: String,
        /// CVSS score, 0 to 10
        #[arg(long)]
        score: f32,
        /// The vulnerability is being exploited
        #[arg(long)]
        exploited: bool,
    },
    /// Show what is known about an incident, its duties, its open approvals and what to do next
    #[command(after_help = "\
Example:
  campanile incident show --config chat/node-1/campanile.toml 12")]
    Show {
        #[command(flatten)]
        at: AdminTarget,
        /// Number of the incident
        incident: u64,
        /// App of the incident. An app_admin must name it
        #[arg(long)]
        app: Option<AppId>,
    },
    /// Declare an incident that no rule has found
    #[command(after_help = "\
Legal deadlines start now. Levels go from I (red), the most severe, to IV (blue). Categories: MW malware, NA network attack, DS data security,
IC content, EF fault, VO violation of rules, HZ hidden danger, AB abnormal behaviour, FM force majeure, OT other.

Example:
  campanile incident declare --config chat/node-1/campanile.toml --category DS --level II --subjects 1200 \\
    --reason 'a laptop with an export was stolen'")]
    Declare {
        #[command(flatten)]
        at: AdminTarget,
        /// Category of the incident, such as DS
        #[arg(long, value_name = "CODE", value_parser = parse_variant::<Category>)]
        category: Category,
        /// Level of the incident: I, II, III or IV
        #[arg(long, value_parser = parse_variant::<Level>)]
        level: Level,
        /// Number of affected people, as far as it is known
        #[arg(long, default_value_t = 0)]
        subjects: u64,
        /// Affected user of --app, about whom evidence is collected; may be given several times
        #[arg(long = "user", value_name = "USER", requires = "app")]
        users: Vec<UserId>,
        /// Affected app
        #[arg(long)]
        app: Option<AppId>,
        /// Also run this playbook: pb.token_leak, pb.ransomware, pb.tenant_breach or pb.impersonated_authority
        #[arg(long, value_name = "ID")]
        playbook: Option<String>,
        /// Description of the incident
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Move an incident to another stage
    #[command(after_help = "\
Stages: alert, triage, declared, contained, eradicated, recovered, reviewed, closed. false_positive reverts all measures.

Example:
  campanile incident move --config chat/node-1/campanile.toml 12 contained --reason 'the key is revoked'")]
    Move {
        #[command(flatten)]
        target: IncidentTarget,
        /// New stage
        #[arg(value_parser = parse_variant::<Stage>)]
        to: Stage,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Change the level of an incident. Lowering it requires two people
    #[command(after_help = "\
A more severe level applies at once. A lower one waits until a second person agrees (campanile incident approve). Both need an account of
their own (campanile staff add).

Example:
  campanile incident grade --config chat/node-1/campanile.toml 12 --level III --reason 'test accounts only'")]
    Grade {
        #[command(flatten)]
        target: IncidentTarget,
        /// Campanile's own level: I, II, III or IV
        #[arg(long, value_parser = parse_variant::<Level>, required_unless_present_any = ["statutory", "subjects"])]
        level: Option<Level>,
        /// Statutory level
        #[arg(long, value_name = "LEVEL", value_parser = parse_variant::<Level>)]
        statutory: Option<Level>,
        /// Number of affected people
        #[arg(long)]
        subjects: Option<u64>,
    },
    /// Add a note
    #[command(after_help = "\
Example:
  campanile incident note --config chat/node-1/campanile.toml 12 'called the hoster' --evidence photo.jpg")]
    Note {
        #[command(flatten)]
        at: AdminTarget,
        /// Number of the incident
        incident: u64,
        /// Text of the note
        text: String,
        /// File that proves the note. Only its SHA-256 is stored
        #[arg(long, value_name = "FILE")]
        evidence: Vec<PathBuf>,
    },
    /// Merge an incident into another one. This cannot be undone
    Merge {
        #[command(flatten)]
        target: IncidentTarget,
        /// The other incident, which continues
        into: u64,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Reopen a closed incident
    Reopen {
        #[command(flatten)]
        target: IncidentTarget,
    },
    /// Record that a duty is fulfilled: a report was sent, or people were notified
    #[command(after_help = "\
Reports are never sent to an authority automatically. Send the report, then record it here.

Example:
  campanile incident fulfil --config chat/node-1/campanile.toml 12 cac_4h --reference 'CAC no. 2026-114, by phone'")]
    Fulfil {
        #[command(flatten)]
        at: AdminTarget,
        /// Number of the incident
        incident: u64,
        /// Id of the duty, as `incident show` lists it
        duty: String,
        /// Proof that it was done
        #[arg(long, value_name = "TEXT")]
        reference: String,
    },
    /// Approve a playbook step, or a lower level
    #[command(after_help = "\
This requires an account of your own (campanile staff add), unless nobody has the role security or privacy.

Example:
  campanile incident approve --config chat/node-1/campanile.toml --token-file ann.token 12 freeze --reason 'seen the log'
  campanile incident approve --config chat/node-1/campanile.toml --token-file ann.token 12 level --reason 'test accounts only'")]
    Approve {
        #[command(flatten)]
        step: StepArgs,
    },
    /// Refuse a playbook step, or a lower level
    Refuse {
        #[command(flatten)]
        step: StepArgs,
    },
    /// Close a reviewed incident that has no open duties
    Close {
        #[command(flatten)]
        target: IncidentTarget,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// List the drafts of reports and notices, print one of them, or replace its text
    #[command(after_help = "\
A notice is sent with exactly the text that was approved: after a change, it needs new approvals. The file has the subject in the first line, an
empty line, and the text.

Examples:
  campanile incident drafts --config chat/node-1/campanile.toml 12
  campanile incident drafts --config chat/node-1/campanile.toml 12 user_notice.en > notice.txt
  campanile incident drafts --config chat/node-1/campanile.toml 12 user_notice.en --edit notice.txt")]
    Drafts {
        #[command(flatten)]
        at: AdminTarget,
        /// Number of the incident
        incident: u64,
        /// Name of the draft [default: list all]
        name: Option<String>,
        /// File with the new text
        #[arg(long, value_name = "FILE", requires = "name")]
        edit: Option<PathBuf>,
    },
    /// Export the evidence of an incident into a file that can be verified offline
    #[command(after_help = "\
The file has personal data: encrypt it for its readers with --for. The incident's history records who exported it.

Examples:
  campanile incident export --config chat/node-1/campanile.toml 12 --to incident-12.tar.gz
  campanile incident export --config chat/node-1/campanile.toml 12 \\
    --for age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p")]
    Export {
        #[command(flatten)]
        at: AdminTarget,
        /// Number of the incident
        incident: u64,
        /// File to create [default: incident-N.tar.gz, or incident-N.tar.gz.age if it is encrypted]
        #[arg(long, value_name = "FILE")]
        to: Option<PathBuf>,
        /// Public key to encrypt the file for, as age-keygen printed it; may be given several times
        #[arg(long = "for", value_name = "RECIPIENT", value_parser = recipient)]
        readers: Vec<String>,
    },
    /// Simulate attacks, and measure how long detection and response take
    #[command(after_help = "\
A drill uses fictitious users, networks and machines, and notifies only [notify.drill]. Everything else is real:
rules, incidents, playbooks, approvals. The incidents are closed afterwards, unless --keep is given.

Examples:
  campanile incident drill --config chat/node-1/campanile.toml
  campanile incident drill --config chat/node-1/campanile.toml --playbook pb.account_takeover --keep")]
    Drill {
        #[command(flatten)]
        at: AdminTarget,
        /// Playbook to test [default: all of them]
        #[arg(long, value_name = "ID")]
        playbook: Vec<String>,
        /// Maximum time to wait for everything: 90s, 10m
        #[arg(long, value_name = "TIME", value_parser = duration_ms, default_value = "2m")]
        wait: u64,
        /// Leave the incidents open, for practice
        #[arg(long)]
        keep: bool,
    },
}

/// An incident, and the reason for a change to it.
#[derive(Debug, Args)]
pub(crate) struct IncidentTarget {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// Number of the incident
    pub(crate) incident: u64,
    /// Reason. It is recorded
    #[arg(long, value_name = "TEXT")]
    pub(crate) reason: String,
}

#[derive(Debug, Args)]
pub(crate) struct Confirmation {
    /// Do not ask for confirmation
    #[arg(long)]
    pub(crate) yes: bool,
}

#[derive(Debug, Args)]
pub(crate) struct StepArgs {
    #[command(flatten)]
    pub(crate) target: IncidentTarget,
    /// The step, or `level`. It can be omitted if only one approval is pending
    pub(crate) step: Option<String>,
    /// The playbook, if several have a step of that name
    #[arg(long, value_name = "PLAYBOOK")]
    pub(crate) run: Option<String>,
    /// The text of a notice that you have read, by the hash that `show` prints. Another text is not approved
    #[arg(long, value_name = "HASH")]
    pub(crate) text: Option<String>,
    /// Approve the step even if it locks out an app
    #[arg(long)]
    pub(crate) insist: bool,
}

fn recipient(text: &str) -> Result<String, String> {
    text.parse::<AgeRecipient>().map(|_| text.to_owned()).map_err(|error| error.to_string())
}
