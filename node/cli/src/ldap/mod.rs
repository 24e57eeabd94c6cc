//! `campanile ldap`.

pub(crate) mod args;

use node_control::ldap::{
    LdapAttributes, LdapSettings, LdapStatus, LdapSync, LdapSyncResult, LdapTrial, LdapTrialResult,
};

use crate::shared::files::{read_secret, read_text_file};
use crate::shared::output::table;
use crate::{Code, CommandFailure, Exit};
use args::{LdapSetArgs, LdapSubcommand, LdapTarget};

pub(super) async fn run(command: LdapSubcommand) -> Result<(), CommandFailure> {
    match command {
        LdapSubcommand::Set(args) => {
            let target = &args.target;
            let settings = settings(&args)?;
            let admin = target.at.client()?.patient();
            let call = target
                .app
                .as_ref()
                .map_or_else(|| admin.set_staff_ldap(&settings), |app| admin.set_ldap(app, &settings));
            let status = call.await?;
            target.at.print(&status, || format!("{}\nnext: {} NAME", describe(&status), target.command("try")))
        }
        LdapSubcommand::Show(target) => {
            let admin = target.at.client()?.patient();
            let status = target.app.as_ref().map_or_else(|| admin.staff_ldap(), |app| admin.ldap(app)).await?;
            target.at.print(&status, || describe(&status))?;
            fail_with(status.check().err())
        }
        LdapSubcommand::Try { target, user, password_file } => {
            let trial = LdapTrial { user, password: password_file.as_deref().map(read_secret).transpose()? };
            let admin = target.at.client()?.patient();
            let call =
                target.app.as_ref().map_or_else(|| admin.try_staff_ldap(&trial), |app| admin.try_ldap(app, &trial));
            let found = call.await?;
            target.at.print(&found, || describe_person(&found, target.staff))?;
            fail_with(found.problem)
        }
        LdapSubcommand::Sync { target, accept_missing } => sync(&target, LdapSync { accept_missing }).await,
        LdapSubcommand::Remove(target) => {
            let admin = target.at.client()?.patient();
            let done =
                target.app.as_ref().map_or_else(|| admin.remove_staff_ldap(), |app| admin.remove_ldap(app)).await?;
            target.at.print(&done, || match done.changed {
                true => {
                    "the directory is disconnected: its people are logged out, and its passwords are no longer accepted"
                }
                false => "there was no directory",
            })
        }
    }
}

impl LdapTarget {
    /// Another command for the same directory.
    fn command(&self, verb: &str) -> String {
        let owner = self.app.as_ref().map_or_else(|| "--staff".to_owned(), |app| format!("--app {app}"));
        format!("campanile ldap {verb}{} {owner}", self.at.options())
    }
}

/// Active Directory's matching rule that follows a chain of members.
const NESTED_GROUPS: &str = "(&(objectCategory=group)(member:1.2.840.113556.1.4.1941:={dn}))";

fn settings(args: &LdapSetArgs) -> Result<LdapSettings, CommandFailure> {
    let text = |option: &Option<String>| option.clone().unwrap_or_default();
    Ok(LdapSettings {
        id: args.id.clone(),
        urls: args.urls.clone(),
        no_tls: args.no_tls,
        ca: args.ldap_ca.as_deref().map(read_text_file).transpose()?.unwrap_or_default(),
        bind_dn: text(&args.bind_dn),
        bind_password: args.bind_password_file.as_deref().map(read_secret).transpose()?,
        active_directory: args.active_directory,
        base: args.base.clone(),
        filter: text(&args.filter),
        attributes: LdapAttributes {
            user: text(&args.user_attribute),
            id: text(&args.id_attribute),
            name: text(&args.name_attribute),
            mail: text(&args.mail_attribute),
        },
        group_base: text(&args.group_base),
        group_filter: if args.nested_groups { NESTED_GROUPS.to_owned() } else { text(&args.group_filter) },
        roles: args.roles.clone(),
        takes_over: args.take_over,
    })
}

async fn sync(target: &LdapTarget, wanted: LdapSync) -> Result<(), CommandFailure> {
    let admin = target.at.client()?.patient();
    let call = target.app.as_ref().map_or_else(|| admin.sync_staff_ldap(&wanted), |app| admin.sync_ldap(app, &wanted));
    let result = call.await?;
    let LdapSyncResult { checked, disabled, enabled, held, .. } = result;
    target
        .at
        .print(&result, || format!("accounts checked: {checked}, disabled: {disabled}, enabled again: {enabled}"))?;
    if held > 0 {
        let message = format!("{held} of {checked} people are missing in the directory, and stay enabled");
        let next =
            format!("check the base and the filter; if they have left, {} --accept-missing", target.command("sync"));
        return Err(CommandFailure::new(Code::Ldap, Exit::Failed, message).next(next));
    }
    fail_with(result.problem)
}

fn fail_with(problem: Option<String>) -> Result<(), CommandFailure> {
    problem.map_or(Ok(()), |problem| Err(CommandFailure::new(Code::Ldap, Exit::Failed, problem)))
}

fn row(name: &str, value: impl Into<String>) -> Vec<String> {
    vec![name.to_owned(), value.into()]
}

fn describe(LdapStatus { settings, servers }: &LdapStatus) -> String {
    let LdapAttributes { user, id, name, mail } = &settings.attributes;
    let mut rows = vec![row("directory", settings.id.as_str())];
    let works = if settings.no_tls { "works, without TLS" } else { "works" };
    for server in servers {
        rows.push(row("server", server.problem.clone().unwrap_or_else(|| format!("{}: {works}", server.url))));
    }
    rows.push(row("bind account", if settings.bind_dn.is_empty() { "anonymous" } else { settings.bind_dn.as_str() }));
    rows.push(row("people", format!("{} below {}", settings.filter, settings.base)));
    rows.push(row("attributes", format!("user={user} id={id} name={name} mail={mail}")));
    if !settings.group_base.is_empty() {
        rows.push(row("groups", format!("{} below {}", settings.group_filter, settings.group_base)));
    }
    for rule in &settings.roles {
        let app = rule.app.as_ref().map_or_else(String::new, |app| format!(":{app}"));
        rows.push(row("role", format!("{}={}{app}", rule.group, rule.role)));
    }
    if settings.takes_over {
        rows.push(row("local accounts", "are taken over"));
    }
    table(&rows)
}

fn describe_person(found: &LdapTrialResult, is_staff: bool) -> String {
    let roles: Vec<&str> = found.roles.iter().map(|role| role.name()).collect();
    let account = found.account.as_ref().map_or("made at the first login", |user| user.as_str());
    table(&[
        row("entry", found.dn.as_str()),
        row("name", found.name.clone().unwrap_or_default()),
        row("mail", found.mail_address.clone().unwrap_or_default()),
        row("groups", found.groups.join(", ")),
        if is_staff { row("roles", roles.join(", ")) } else { row("account", account) },
    ])
}
