//! `campanile group`.

pub(crate) mod args;
pub(crate) mod invites;

use chat::ids::{AppId, GroupId, UserId};
use chat::limits;
use node_base::quoting::shell_quoted;
use node_control::client::AdminClient;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::shared::at::AdminTarget;
use crate::shared::named_user::{find_user, find_users};
use crate::shared::output::{confirm, eprint, table};
use crate::{Code, CommandFailure, Exit};
use args::{GroupCreateArgs, GroupSubcommand, GroupTarget};

pub(super) async fn run(command: GroupSubcommand) -> Result<(), CommandFailure> {
    match command {
        GroupSubcommand::Create(args) => create(args).await,
        GroupSubcommand::List { at, app, search, after } => {
            let query = json!({ "limit": limits::API_GROUPS, "search": search, "after": after });
            let page = at.client()?.list_groups(&app, &query).await?;
            at.print(&page, || page_text(&page, "groups", &["group", "name", "owner", "members", "join", "dissolved"]))
        }
        GroupSubcommand::Members { target, after } => {
            let (admin, group) = find(&target).await?;
            let query = json!({ "limit": limits::LIST_PAGE, "after": after });
            let page = admin.list_members(&target.app, &group, &query).await?;
            target.at.print(&page, || page_text(&page, "members", &["user", "name", "role", "mail_address"]))
        }
        GroupSubcommand::Add { target, users } => {
            let (admin, group) = find(&target).await?;
            let ids = find_users(&target.at, &target.app, users.clone()).await?;
            admin.add_members(&target.app, &group, &json!({ "users": ids })).await?;
            let users: Vec<&str> = users.iter().map(UserId::as_str).collect();
            done(&target, &group, &format!("now includes {}", users.join(", ")))
        }
        GroupSubcommand::Remove { target, user } => {
            let (admin, group) = find(&target).await?;
            admin.remove_member(&target.app, &group, &find_user(&target.at, &target.app, user.clone()).await?).await?;
            done(&target, &group, &format!("no longer includes {user}"))
        }
        GroupSubcommand::Role { target, user, role } => {
            let (admin, group) = find(&target).await?;
            let id = find_user(&target.at, &target.app, user.clone()).await?;
            admin.set_role(&target.app, &group, &id, &json!({ "role": role })).await?;
            done(&target, &group, &format!("has {user} as {role}"))
        }
        GroupSubcommand::Invites { target } => invites::list(&target).await,
        GroupSubcommand::Revoke { target, invite } => {
            let (admin, group) = find(&target).await?;
            if admin.revoke_invite(&target.app, &group, &invite).await?["duplicate"] == true {
                let list = format!("campanile group invites{} --app {} {group}", target.at.options(), target.app);
                return Err(wrong_argument("the group has no such link".to_owned()).next(list));
            }
            done(&target, &group, "can no longer be joined by that link")
        }
        GroupSubcommand::Rename { target, name } => {
            let (admin, group) = find(&target).await?;
            admin.change_group(&target.app, &group, &json!({ "change": { "name": name } })).await?;
            done(&target, &group, &format!("is now called {name}"))
        }
        GroupSubcommand::Access { target, join } => {
            let (admin, group) = find(&target).await?;
            let is_listed = join == "listed";
            let mode = if is_listed { "open" } else { &join };
            admin.change_group(&target.app, &group, &json!({ "change": { "join": mode } })).await?;
            if is_listed {
                admin.change_group(&target.app, &group, &json!({ "change": { "findable": true } })).await?;
            }
            done(&target, &group, &format!("has the access {join:?}"))
        }
        GroupSubcommand::Dissolve { target, yes } => {
            let (admin, group) = find(&target).await?;
            if !yes && !confirm(&format!("Members can then only read. Dissolve {}? (yes) ", target.group), "yes") {
                return Err(wrong_argument("nothing was changed".to_owned()).next("--yes dissolves without asking"));
            }
            admin.dissolve_group(&target.app, &group).await?;
            done(&target, &group, "is dissolved")
        }
        GroupSubcommand::Restore { target } => {
            let (admin, group) = find_among(&target, true).await?;
            admin.restore_group(&target.app, &group).await?;
            done(&target, &group, "is restored")
        }
    }
}

async fn create(
    GroupCreateArgs { at, app, name, owner, members, open, listed }: GroupCreateArgs,
) -> Result<(), CommandFailure> {
    let owner = find_user(&at, &app, owner).await?;
    let members = find_users(&at, &app, members).await?;
    let open = open || listed;
    let kind = if open { "public" } else { "work" };
    let new = json!({ "group": Uuid::now_v7(), "name": name, "owner": owner, "members": members, "kind": kind });
    let admin = at.client()?;
    let alike = admin.list_groups(&app, &json!({ "limit": limits::API_GROUPS, "search": name })).await?;
    if !named(&alike, &name.trim().to_lowercase(), false).is_empty() {
        eprint(format!("warning: another group is called {name:?}, so commands need the id of either"));
    }
    let created = admin.create_group(&app, &new).await?;
    let group = text(&created["group"]);
    if listed {
        admin.change_group(&app, &group, &json!({ "change": { "findable": true } })).await?;
    }
    let result = if open { "is created, and open to all users" } else { "is created, and users join by invitation" };
    done(&GroupTarget { at, app, group: name }, &group, result)
}

pub(super) fn wrong_argument(message: String) -> CommandFailure {
    CommandFailure::new(Code::Argument, Exit::Usage, message)
}

/// The ids of groups that are given by name or id.
pub(super) async fn group_ids(
    at: &AdminTarget,
    app: &AppId,
    groups: &[String],
) -> Result<Vec<GroupId>, CommandFailure> {
    let mut ids = Vec::new();
    for group in groups {
        let (_, id) = find(&GroupTarget { at: at.clone(), app: app.clone(), group: group.clone() }).await?;
        ids.push(GroupId(id.parse().map_err(|_| wrong_argument(format!("{id} is not a valid group id")))?));
    }
    Ok(ids)
}

/// The group's id. Users choose names freely, so a name counts only if it is certain that one group has it.
async fn find(target: &GroupTarget) -> Result<(AdminClient, String), CommandFailure> {
    find_among(target, false).await
}

/// The same among the dissolved groups, or among the active ones.
async fn find_among(
    GroupTarget { at, app, group }: &GroupTarget,
    dissolved: bool,
) -> Result<(AdminClient, String), CommandFailure> {
    let admin = at.client()?;
    let wanted = group.trim().to_lowercase();
    if let Ok(id) = Uuid::parse_str(wanted.trim_start_matches("g:")) {
        return Ok((admin, id.to_string()));
    }
    let page = admin.list_groups(app, &json!({ "limit": limits::API_GROUPS, "search": wanted })).await?;
    let message = match named(&page, &wanted, dissolved).as_slice() {
        [one] if page["more"] == false => return Ok((admin, text(&one["group"]))),
        [] if page["more"] == false => {
            format!("app {app} has no {} group {group:?}", if dissolved { "dissolved" } else { "active" })
        }
        _ => format!("several groups match {group:?}: specify one by its id"),
    };
    let list = format!("campanile group list{} --app {app} --search {}", at.options(), shell_quoted(group));
    Err(wrong_argument(message).next(list))
}

/// The dissolved or the active groups of a page that have this name, which is in small letters.
fn named<'a>(page: &'a Value, name: &str, dissolved: bool) -> Vec<&'a Value> {
    let is_meant = |found: &&Value| found["dissolved"] == dissolved && text(&found["name"]).to_lowercase() == name;
    page["groups"].as_array().into_iter().flatten().filter(is_meant).collect()
}

pub(super) fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null | Value::Bool(false) => String::new(),
        Value::Bool(true) => "yes".to_owned(),
        other => other.to_string(),
    }
}

/// A table of a page's items. The first field is their id.
fn page_text(page: &Value, items: &str, fields: &[&str]) -> String {
    let mut rows: Vec<Vec<String>> = vec![fields.iter().map(|field| field.to_uppercase()).collect()];
    for item in page[items].as_array().into_iter().flatten() {
        rows.push(fields.iter().map(|field| text(&item[*field])).collect());
    }
    match rows[1..].last() {
        None => format!("no {items} were found"),
        Some(last) if page["more"] == true => {
            format!("{}\nnext: --after {} lists more", table(&rows), shell_quoted(&last[0]))
        }
        Some(_) => table(&rows),
    }
}

fn done(GroupTarget { at, app, group }: &GroupTarget, id: &str, result: &str) -> Result<(), CommandFailure> {
    at.print(&json!({ "app": app, "group": id, "done": true }), || {
        format!("group {group} {result}\nnext: campanile group members{} --app {app} {id}", at.options())
    })
}
