//! `campanile staff`.

pub(crate) mod args;

use std::path::Path;

use serde_json::json;

use crate::shared::at::AdminTarget;
use crate::shared::output::table;
use crate::shared::when::{day, span};
use crate::{Code, CommandFailure, Exit, access, factor};
use args::StaffSubcommand;
use node_base::clock::unix_ms;
use node_base::quoting::shell_quoted;
use node_control::init::private_file;
use node_control::staff::{AddStaff, AssignStaff, StaffInfo};

pub(super) async fn run(command: StaffSubcommand) -> Result<(), CommandFailure> {
    match command {
        StaffSubcommand::Add { at, name, roles, app, valid, to } => {
            let wanted = AddStaff { name, roles: roles.into_iter().collect(), of_app: app, lifetime_ms: valid };
            add(&at, &wanted, to.as_deref()).await
        }
        StaffSubcommand::List { at } => {
            let all = at.client()?.list_staff().await?;
            at.print(&all, || match all.is_empty() {
                true => format!(
                    "only the root account exists\nnext: campanile staff add{} NAME --role security",
                    at.options()
                ),
                false => overview(&all),
            })
        }
        StaffSubcommand::Link { at, name, user, app } => {
            let person = node_control::staff::StaffPerson { of_app: app, user };
            let done = at.client()?.link_staff(&name, &person).await?;
            at.print(&done, || format!("{name} is refused while {} is disabled in the directory", person.user))
        }
        StaffSubcommand::Revoke { at, name } => {
            let admin = at.client()?;
            let done = admin.revoke_staff(&name).await?;
            let (left, remark) = access::left_by(&admin, name.as_str(), &at.options()).await;
            at.print(&json!({ "changed": done.changed, "access": left }), || match done.changed {
                true => format!(
                    "{name} can no longer log in on any node, and the invitations and incoming webhooks of {name} have \
                     stopped\n{remark}"
                ),
                false => format!("there was no account {name}, so nothing was revoked: see campanile staff list"),
            })
        }
        StaffSubcommand::Closed { at } => {
            let all = at.client()?.list_closed_staff().await?;
            let mut rows = vec![["NAME", "PROVIDER", "STATE"].map(str::to_owned).to_vec()];
            rows.extend(all.iter().map(|closed| {
                let state = if closed.revoked { "revoked" } else { "opens at the next login" };
                vec![closed.name.to_string(), closed.provider.to_string(), state.to_owned()]
            }));
            at.print(&all, || table(&rows))
        }
        StaffSubcommand::Allow { at, name } => {
            let done = at.client()?.allow_staff(&name).await?;
            at.print(&done, || match done.changed {
                true => format!("{name} may log in again"),
                false => format!("no provider has a revoked account {name}: see campanile staff closed"),
            })
        }
        StaffSubcommand::Forget { at, name } => {
            let done = at.client()?.forget_staff(&name).await?;
            at.print(&done, || match done.changed {
                true => format!("{name} is deleted, and the name is free"),
                false => format!("there was no closed account {name}"),
            })
        }
        StaffSubcommand::Assign { at, name, provider, subject } => {
            let person = AssignStaff { provider, subject };
            let done = at.client()?.assign_staff(&name, &person).await?;
            at.print(&done, || {
                format!("the account {name} now belongs to this person at the provider {}", person.provider)
            })
        }
        StaffSubcommand::Login(args) => factor::log_in(&args).await,
        StaffSubcommand::Factor(command) => Box::pin(factor::run(command)).await,
        StaffSubcommand::Whoami { at } => whoami(&at).await,
    }
}

async fn add(at: &AdminTarget, wanted: &AddStaff, to: Option<&Path>) -> Result<(), CommandFailure> {
    if let Some(file) = to.filter(|file| file.exists()) {
        return Err(CommandFailure::new(Code::File, Exit::Configuration, format!("{} already exists", file.display())));
    }
    if let Some(file) = to {
        // The file is tried first, so that no account is created whose token is lost.
        private_file(file, "").map_err(|error| CommandFailure::of_file(&error))?;
        std::fs::remove_file(file).map_err(|error| CommandFailure::unwritable(file, &error))?;
    }
    let made = at.client()?.call(wanted).await?;
    let end = day(made.expires_ms);
    if let Some(file) = to {
        private_file(file, &made.token).map_err(|error| {
            let next = format!(
                "campanile staff revoke{} {}, and again with another file",
                at.options(),
                shell_quoted(&made.name)
            );
            CommandFailure::of_file(&error).next(next)
        })?;
    }
    let name = &made.name;
    match to {
        Some(file) => at.print(&json!({ "name": name, "file": file, "expires_ms": made.expires_ms }), || {
            format!(
                "the token of {name}, valid until {end}, is in {}\n\
                 next: give it only to {name}, who passes it with --token-file",
                file.display()
            )
        }),
        None => at.print(&json!({ "name": name, "token": *made.token, "expires_ms": made.expires_ms }), || {
            format!(
                "{}\nthe token of {name}, valid until {end}: it is shown only once\n\
                 next: put it into a file that only its owner may read, and pass that with --token-file",
                *made.token
            )
        }),
    }
}

async fn whoami(at: &AdminTarget) -> Result<(), CommandFailure> {
    let me = at.client()?.me().await?;
    at.print(&me, || {
        let account = me.account.as_ref().map_or_else(
            || "root: the account of the configuration, to create other accounts and for emergencies".to_owned(),
            |account| overview(std::slice::from_ref(account)),
        );
        let may: Vec<_> = me.may.iter().map(|route| vec![route.method.clone(), route.path.clone()]).collect();
        format!("{account}\n{}", table(&may))
    })
}

fn overview(all: &[StaffInfo]) -> String {
    let now_ms = unix_ms();
    let mut rows = vec![["NAME", "ROLES", "ENDS", "LAST USED", "MADE BY"].map(str::to_owned).to_vec()];
    rows.extend(all.iter().map(|account| {
        let mut roles = account.roles.iter().map(|role| role.name()).collect::<Vec<_>>().join(" ");
        if let Some(app) = &account.app {
            roles = format!("{roles} of {app}");
        }
        let ends = match account.expires_ms.checked_sub(now_ms) {
            Some(left) => format!("in {}", span(left)),
            None => "is over".to_owned(),
        };
        let seen = account.seen_ms.map_or("never".to_owned(), |at| format!("{} ago", span(now_ms.saturating_sub(at))));
        vec![account.name.to_string(), roles, ends, seen, account.by.clone()]
    }));
    table(&rows)
}
