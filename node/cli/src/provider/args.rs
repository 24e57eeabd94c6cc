//! Arguments of `campanile provider`.

use std::path::PathBuf;

use chat::ids::{AppId, KeyId};
use chat::provider::{ClaimNames, RoleRule};
use clap::{Args, Subcommand};

use crate::shared::arguments::{expected_one_of, parse_staff_role};
use crate::shared::at::AdminTarget;

#[derive(Debug, Subcommand)]
pub(crate) enum ProviderSubcommand {
    /// Add a provider, check it, and print the addresses to register there
    Add(Box<AddProviderArgs>),
    /// List providers
    #[command(after_help = "\
Example:
  campanile provider list --config chat/node-1/campanile.toml --staff")]
    List(ProviderOwnerArgs),
    /// Show a provider's settings, and check it
    #[command(after_help = "\
Example:
  campanile provider show --config chat/node-1/campanile.toml acme")]
    Show {
        #[command(flatten)]
        of: ProviderOwnerArgs,
        /// Id of the provider
        id: KeyId,
    },
    /// Remove a provider. Its users are logged out, and its staff accounts are revoked
    #[command(after_help = "\
Example:
  campanile provider remove --config chat/node-1/campanile.toml acme")]
    Remove {
        #[command(flatten)]
        of: ProviderOwnerArgs,
        /// Id of the provider
        id: KeyId,
    },
}

/// The people whose providers a command is about.
#[derive(Debug, Args)]
pub(crate) struct ProviderOwnerArgs {
    #[command(flatten)]
    pub(crate) at: AdminTarget,
    /// Id of the app
    #[arg(long, default_value = "main")]
    pub(crate) app: AppId,
    /// Providers of the staff, instead of those of an app
    #[arg(long, conflicts_with = "app")]
    pub(crate) staff: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Default claims: user=preferred_username, name=name, mail=email, picture=picture, groups=groups. A dot selects a nested field, as in
groups=realm_access.roles. Without a claim, as in picture=, the fact is left out.

Examples:
  campanile provider add --config chat/node-1/campanile.toml acme --issuer https://login.acme.example --client-id chat
  campanile provider add --config chat/node-1/campanile.toml acme --staff --issuer https://login.acme.example \\
    --client-id console --client-secret-file acme.secret --role it=operator --role support=app_admin:main")]
pub(crate) struct AddProviderArgs {
    #[command(flatten)]
    pub(crate) of: ProviderOwnerArgs,
    /// Id of the provider. Accounts belong to it, so never use it for another provider later
    pub(crate) id: KeyId,
    /// The provider's issuer, or its discovery address
    #[arg(long, value_name = "URL")]
    pub(crate) issuer: String,
    /// Id of the client at the provider
    #[arg(long, value_name = "ID")]
    pub(crate) client_id: String,
    /// File with the client's secret, readable only by its owner. A public client has none
    #[arg(long, value_name = "FILE")]
    pub(crate) client_secret_file: Option<PathBuf>,
    /// Name on the login button [default: the id]
    #[arg(long)]
    pub(crate) name: Option<String>,
    /// Public address of the chat service, for the redirect address [default: that of the node that is asked]
    #[arg(long, value_name = "URL")]
    pub(crate) address: Option<String>,
    /// Scope to ask for; may be given several times [default: profile, email, and groups if the provider has it]
    #[arg(long = "scope", value_name = "SCOPE")]
    pub(crate) scopes: Vec<String>,
    /// Claim for user, name, mail, picture or groups; may be given several times
    #[arg(long = "claim", value_name = "FACT=CLAIM", value_parser = claim)]
    pub(crate) claims: Vec<(String, String)>,
    /// For staff: the role of a group's members, or GROUP=app_admin:APP; may be given several times
    #[arg(long = "role", value_name = "GROUP=ROLE", value_parser = role)]
    pub(crate) roles: Vec<RoleRule>,
    /// Give people their local accounts, which lose their passwords. It needs `campanile identity domains`
    #[arg(long)]
    pub(crate) take_over: bool,
    /// Admit only people whose claim has this value, as in hd=acme.example. Of several values of one claim, one is
    /// enough
    #[arg(long, value_name = "CLAIM=VALUE", value_parser = requirement)]
    pub(crate) require: Vec<(String, String)>,
    /// Claim that permanently identifies a person, such as oid [default: sub]
    #[arg(long, value_name = "CLAIM")]
    pub(crate) subject_claim: Option<String>,
    /// Make only this group a group of the app. A * at the end stands for any text; may be given several times
    #[arg(long = "group", value_name = "GROUP")]
    pub(crate) groups: Vec<String>,
    /// Count addresses as verified if the provider does not say. Only if nobody can choose their address there
    #[arg(long)]
    pub(crate) trust_addresses: bool,
    /// Let people confirm a request by choosing their account, because the provider cannot ask for credentials again
    #[arg(long)]
    pub(crate) no_auth_time: bool,
    /// Do not go to the provider's logout page, for example because it requires id_token_hint
    #[arg(long)]
    pub(crate) no_logout_page: bool,
    /// After a change of issuer or client: people have the same subjects, or new ones and are found by address
    #[arg(long, value_parser = ["same", "new"])]
    pub(crate) subjects: Option<String>,
    /// Replace the settings of an existing provider. Its secret and its address stay unless you give new ones
    #[arg(long)]
    pub(crate) replace: bool,
}

impl AddProviderArgs {
    pub(crate) fn claim_names(&self) -> ClaimNames {
        let name = |fact: &str, usual: String| {
            self.claims.iter().rev().find(|(named, _)| named == fact).map_or(usual, |(_, claim)| claim.clone())
        };
        let usual = ClaimNames::default();
        ClaimNames {
            user: name("user", usual.user),
            name: name("name", usual.name),
            mail: name("mail", usual.mail),
            picture: name("picture", usual.picture),
            groups: name("groups", usual.groups),
        }
    }
}

fn requirement(text: &str) -> Result<(String, String), String> {
    let parts = text.split_once('=').filter(|(claim, value)| !claim.is_empty() && !value.is_empty());
    parts.map(|(claim, value)| (claim.to_owned(), value.to_owned())).ok_or_else(|| "expected CLAIM=VALUE".to_owned())
}

fn claim(text: &str) -> Result<(String, String), String> {
    let facts = ClaimNames::default().all().map(|(fact, _)| fact);
    match text.split_once('=') {
        Some((fact, claim)) if facts.contains(&fact) => Ok((fact.to_owned(), claim.to_owned())),
        Some((fact, _)) => Err(format!("FACT: {}", expected_one_of(fact, &facts))),
        None => Err(format!("expected FACT=CLAIM, where FACT is one of {}", facts.join(", "))),
    }
}

/// The names of groups may have `=` themselves, as in LDAP.
pub(crate) fn role(text: &str) -> Result<RoleRule, String> {
    let (group, role) = text.rsplit_once('=').ok_or("expected GROUP=ROLE, or GROUP=app_admin:APP")?;
    let (role, app) = role.split_once(':').map_or((role, None), |(role, app)| (role, Some(app)));
    let app = app.map(str::parse::<AppId>).transpose().map_err(|error| error.to_string())?;
    Ok(RoleRule { group: group.to_owned(), role: parse_staff_role(role)?, app })
}
