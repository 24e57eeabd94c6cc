//! `campanile invitation`.

use chat::ids::{AppId, KeyId};
use clap::{Args, Subcommand};
use serde_json::{Value, json};

use crate::CommandFailure;
use crate::group::invites::{groups_text, invitation_table, until};
use crate::group::{group_ids, text, wrong_argument};
use crate::shared::arguments::duration_ms;
use crate::shared::at::AdminTarget;
use crate::shared::output::table;

#[derive(Debug, Args)]
pub(crate) struct InvitingApp {
    #[command(flatten)]
    at: AdminTarget,
    /// Id of the app
    #[arg(long, default_value = "main")]
    app: AppId,
}

#[derive(Debug, Subcommand)]
pub(crate) enum InvitationSubcommand {
    /// Make a link with which people create their accounts
    #[command(after_help = "\
Examples:
  campanile invitation add --config chat/node-1/campanile.toml --uses 20 --name 'The office'
  campanile invitation add --config chat/node-1/campanile.toml --limited --group 'Case 17' --mail carol@example.org")]
    Add {
        #[command(flatten)]
        to: InvitingApp,
        /// Email the link to this address, and accept only this address
        #[arg(long, value_name = "ADDRESS", conflicts_with = "uses")]
        mail: Option<String>,
        /// Number of accounts, up to 1000 [default: 1]
        #[arg(long)]
        uses: Option<u32>,
        /// For clients: the accounts reach only the members of their groups, and staff and bots
        #[arg(long)]
        limited: bool,
        /// Name or id of a group that the newcomers join; may be given several times
        #[arg(long = "group", value_name = "GROUP")]
        groups: Vec<String>,
        /// How long the link is valid, up to 90d [default: 7d]
        #[arg(long, value_name = "TIME", value_parser = duration_ms)]
        valid: Option<u64>,
        /// A note for the list of invitations
        #[arg(long)]
        name: Option<String>,
    },
    /// List the invitations that can still be used, with their creators and groups, and the accounts created by
    /// invitation
    List(InvitingApp),
    /// Revoke an invitation. Accounts created with it are kept
    Revoke {
        #[command(flatten)]
        to: InvitingApp,
        /// Its id, as `invitation list` shows it
        invitation: KeyId,
    },
}

pub(super) async fn run(command: InvitationSubcommand) -> Result<(), CommandFailure> {
    match command {
        InvitationSubcommand::Add { to: InvitingApp { at, app }, mail, uses, limited, groups, valid, name } => {
            let groups = group_ids(&at, &app, &groups).await?;
            let new = json!({
                "name": name, "mail_address": mail, "limited": limited, "groups": groups, "uses": uses, "lifetime_ms": valid,
            });
            let made = at.client()?.patient().add_invitation(&app, &new).await?;
            at.print(&made, || {
                let fate = match (mail, made["mail_waits"].as_str()) {
                    (None, _) => "is shown only once".to_owned(),
                    (Some(mail), None) => format!("was mailed to {mail}"),
                    (Some(mail), Some(why)) => format!("waits for the mail server to accept it for {mail} ({why})"),
                };
                let accounts = match made["claims"].as_str() {
                    Some(user) => format!("opens the imported account {user}, which keeps its kind"),
                    None => format!("creates {} accounts", if limited { "limited" } else { "ordinary" }),
                };
                format!(
                    "{}\nthis link {fate}, and works until {}\nit {accounts}, and adds them to {}\nnext: campanile invitation revoke{} --app {app} {} revokes it",
                    text(&made["link"]),
                    until(&made),
                    groups_text(&made["leads_into"]),
                    at.options(),
                    text(&made["invitation"])
                )
            })
        }
        InvitationSubcommand::List(InvitingApp { at, app }) => {
            let list = at.client()?.list_invitations(&app).await?;
            at.print(&list, || describe(&list))
        }
        InvitationSubcommand::Revoke { to: InvitingApp { at, app }, invitation } => {
            if at.client()?.revoke_invitation(&app, &invitation).await?["duplicate"] == true {
                let list = format!("campanile invitation list{} --app {app}", at.options());
                return Err(wrong_argument(format!("app {app} has no invitation {invitation}")).next(list));
            }
            at.print(&json!({ "done": true }), || format!("invitation {invitation} is revoked"))
        }
    }
}

fn describe(list: &Value) -> String {
    let part = |name: &str| list[name].as_array().map(Vec::as_slice).unwrap_or_default();
    let open = match part("invitations") {
        [] => "no invitation is open\nnext: campanile invitation add --help".to_owned(),
        open => invitation_table(open),
    };
    let mut rows = vec![["ACCOUNT", "CAME BY", "NAME", "MADE BY"].map(str::to_owned).to_vec()];
    for invitation in part("invitations").iter().chain(part("ended")) {
        let row = |account| [account, &invitation["invitation"], &invitation["name"], &invitation["made_by"]].map(text);
        rows.extend(invitation["accounts"].as_array().into_iter().flatten().map(|account| row(account).to_vec()));
    }
    if rows.len() > 1 { format!("{open}\n\n{}", table(&rows)) } else { open }
}
