//! `campanile identity`.

use chat::ids::{AppId, KeyId, UserId};
use clap::{Args, Subcommand};
use node_auth::identity::{Source, WaitingIdentity};
use node_base::quoting::shell_quoted;
use node_control::identities::{AccountIdentities, JoinAccount, LinkIdentity, NamedDomains, UnlinkIdentity};

use crate::CommandFailure;
use crate::shared::at::AdminTarget;
use crate::shared::output::table;

#[derive(Debug, Args)]
pub(crate) struct IdentityTarget {
    #[command(flatten)]
    at: AdminTarget,
    /// Id of the app
    #[arg(long, default_value = "main")]
    app: AppId,
}

#[derive(Debug, Subcommand)]
pub(crate) enum IdentitySubcommand {
    /// Show or replace the domains in which a directory's verified email addresses match existing accounts
    #[command(
        after_help = "Example:\n  campanile identity domains --config chat/node-1/campanile.toml acme acme.example"
    )]
    Domains {
        #[command(flatten)]
        of: IdentityTarget,
        /// Id of the provider or LDAP directory, or the directory of a key for SCIM
        directory: KeyId,
        /// Domains whose addresses your company gives out
        #[arg(value_delimiter = ',')]
        domains: Vec<String>,
        /// Remove all domains
        #[arg(long, conflicts_with = "domains")]
        none: bool,
    },
    /// List people awaiting a decision, people with two accounts, and links that the current rules would not create
    Check(IdentityTarget),
    /// Show an account's identities, and who is waiting to be linked to it
    Show {
        #[command(flatten)]
        of: IdentityTarget,
        /// Id of the user
        user: UserId,
    },
    /// Give an account, with all its messages, to a person of a directory. It loses its password and its sessions
    #[command(
        after_help = "Example:\n  campanile identity link --config chat/node-1/campanile.toml anna --directory acme --subject 4711"
    )]
    Link {
        #[command(flatten)]
        of: IdentityTarget,
        /// Id of the user
        user: UserId,
        /// Name of the directory
        #[arg(long, value_name = "NAME")]
        directory: KeyId,
        /// The person's subject at the provider, or the id or login name in LDAP
        #[arg(long, value_name = "ID", required_unless_present = "scim_id", allow_hyphen_values = true)]
        subject: Option<String>,
        /// The externalId with which SCIM will create the person, or else the userName
        #[arg(long, value_name = "ID", conflicts_with = "subject", allow_hyphen_values = true)]
        scim_id: Option<String>,
        /// Create the account, for a person who has none
        #[arg(long)]
        new: bool,
    },
    /// Unlink an account from the person who logs in to it through a directory, and end its sessions
    Unlink {
        #[command(flatten)]
        of: IdentityTarget,
        /// Id of the user
        user: UserId,
        /// Unlink it from SCIM as well, so that it becomes a local account
        #[arg(long)]
        scim: bool,
    },
    /// Move the identities of an empty account to the right one, and deactivate the empty one
    #[command(
        after_help = "Example:\n  campanile identity join --config chat/node-1/campanile.toml anna-acme --into anna"
    )]
    Join {
        #[command(flatten)]
        of: IdentityTarget,
        /// Id of the empty account
        user: UserId,
        /// Id of the right account
        #[arg(long, value_name = "USER")]
        into: UserId,
    },
}

pub(super) async fn run(command: IdentitySubcommand) -> Result<(), CommandFailure> {
    match command {
        IdentitySubcommand::Domains { of, directory, domains, none } => {
            let admin = of.at.client()?.patient();
            let named = match domains.is_empty() && !none {
                true => admin.domains(&of.app, &directory).await?,
                false => admin.set_domains(&of.app, &directory, &NamedDomains { domains }).await?,
            };
            of.at.print(&named, || match named.domains.join(", ") {
                all if all.is_empty() => {
                    format!("no domain is set for {directory}, so accounts are not matched by email address")
                }
                all => format!("people of {directory} are matched to accounts by verified email addresses in {all}"),
            })
        }
        IdentitySubcommand::Check(of) => {
            let found = of.at.client()?.patient().check_identities(&of.app).await?;
            let rows: Vec<_> = found.iter().map(|one| vec![one.user.to_string(), one.concern.to_string()]).collect();
            of.at.print(&found, || match found.first() {
                None => "no account needs a decision".to_owned(),
                Some(first) => format!("{}\nnext: {} {}", table(&rows), of.command("show"), shell_quoted(&first.user)),
            })
        }
        IdentitySubcommand::Show { of, user } => of.show(&of.at.client()?.identities(&of.app, &user).await?),
        IdentitySubcommand::Link { of, user, directory, subject, scim_id, new } => {
            let link =
                LinkIdentity { directory, scim: scim_id.is_some(), id: subject.or(scim_id).unwrap_or_default(), new };
            of.show(&of.at.client()?.link_identity(&of.app, &user, &link).await?)
        }
        IdentitySubcommand::Unlink { of, user, scim } => {
            of.show(&of.at.client()?.patient().unlink_identity(&of.app, &user, &UnlinkIdentity { scim }).await?)
        }
        IdentitySubcommand::Join { of, user, into } => {
            of.show(&of.at.client()?.patient().join_account(&of.app, &user, &JoinAccount { into }).await?)
        }
    }
}

/// The line that follows a new provider.
pub(super) fn domains_hint(at: &AdminTarget, app: &AppId, directory: &KeyId) -> String {
    format!(
        "if people have accounts already: campanile identity domains{} --app {app} {directory} DOMAIN",
        at.options()
    )
}

impl IdentityTarget {
    fn command(&self, verb: &str) -> String {
        format!("campanile identity {verb}{} --app {}", self.at.options(), self.app)
    }

    fn show(&self, account: &AccountIdentities) -> Result<(), CommandFailure> {
        let row = |name: &str, value: String| vec![name.to_owned(), value];
        let state = if account.active { "active" } else { "deactivated" };
        let password = if account.has_password { "with" } else { "without" };
        let mut rows = vec![row("account", format!("{}, {state}, {password} a password", account.user))];
        let counts = if account.is_address_vouched { "" } else { " (not confirmed: not used to match the account)" };
        rows.extend(account.mail_address.iter().map(|address| row("address", format!("{address}{counts}"))));
        rows.push(row("directory", account.directory.as_ref().map_or("none", KeyId::as_str).to_owned()));
        for identity in &account.identities {
            let reason = identity.linked_by.map_or("an earlier release".to_owned(), |reason| reason.to_string());
            let kind = if identity.scim { "SCIM" } else { "login" };
            rows.push(row(kind, format!("{:?}, called {:?}; reason: {reason}", identity.id, identity.login)));
        }
        let waiting = account.waiting.iter().map(|waiting| self.describe_waiting(account, waiting));
        let activate =
            format!("campanile user activate{} --app {} {}", self.at.options(), self.app, shell_quoted(&account.user));
        let waiting =
            waiting
                .chain((!account.active).then(|| {
                    format!("nobody can log in to it: enable the person in the directory, or run {activate}")
                }));
        let text = [table(&rows)].into_iter().chain(waiting).collect::<Vec<_>>().join("\n\n");
        self.at.print(account, || text)
    }

    fn describe_waiting(&self, account: &AccountIdentities, waiting: &WaitingIdentity) -> String {
        let WaitingIdentity { directory, source, id, login, address, doubt, .. } = waiting;
        let option = if *source == Source::Scim { "--scim-id" } else { "--subject" };
        let id = shell_quoted(id.replace(char::is_control, "?"));
        let link = format!("{} --directory {directory} {option} {id}", self.command("link"));
        let same = match account.directory.as_ref().filter(|owner| *owner != directory) {
            Some(owner) => format!("has to log in through {owner}, because an account belongs to one directory"),
            None => format!("{link} {}", shell_quoted(&account.user)),
        };
        format!(
            "{login:?} of {directory} ({}) waits. At the last attempt: {doubt}. Look the id up in the directory before you decide.\n  \
             the same person: {same}\n  another person:  {link} --new NEW-ID",
            address.as_deref().unwrap_or("no address"),
        )
    }
}
