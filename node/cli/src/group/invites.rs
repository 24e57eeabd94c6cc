//! Shows the ways into groups: the links that members make, and the invitations with which people create accounts.

use chat::staff::StaffRole;
use node_base::clock::display_utc;
use node_control::client::AdminClient;
use serde_json::Value;

use super::args::GroupTarget;
use super::{find, page_text, text};
use crate::CommandFailure;
use crate::shared::output::{eprint, table};

/// `campanile group invites`.
pub(super) async fn list(target: &GroupTarget) -> Result<(), CommandFailure> {
    let GroupTarget { at, app, .. } = target;
    let (admin, group) = find(target).await?;
    let mut page = admin.list_invites(app, &group).await?;
    let mut shown = links_text(page.clone());
    if may_list_invitations(&admin).await? {
        let all = admin.list_invitations(app).await?;
        let leads_here = |invitation: &&Value| items(&invitation["leads_into"]).any(|one| id_of(one) == group);
        let invitations: Vec<Value> = items(&all["invitations"]).filter(leads_here).cloned().collect();
        if !invitations.is_empty() {
            let links = if items(&page["invites"]).next().is_some() { format!("{shown}\n\n") } else { String::new() };
            let revoke = format!("campanile invitation revoke{} --app {app} INVITATION", at.options());
            shown = format!("{links}{}\nnext: {revoke} revokes an invitation", invitation_table(&invitations));
        }
        page["invitations"] = invitations.into();
    } else {
        eprint("warning: invitations of new people are left out, because this account cannot list them");
    }
    if items(&page["joined"]).next().is_some() {
        shown += &format!(
            "\n\nmembers who joined through a link:\n{}",
            page_text(&page, "joined", &["user", "by", "invite"])
        );
    }
    at.print(&page, || shown)
}

/// False for the role `privacy`, and for a node of a release without invitations.
async fn may_list_invitations(admin: &AdminClient) -> Result<bool, CommandFailure> {
    let me = admin.me().await?;
    let has_role = |roles: &[StaffRole]| {
        me.account.as_ref().is_none_or(|account| roles.iter().any(|role| account.roles.contains(role)))
    };
    let mut routes = me.may.iter().filter(|route| route.method == "GET" && route.path == "/v1/apps/{app}/invitations");
    Ok(routes.any(|route| has_role(&route.roles)))
}

fn links_text(mut page: Value) -> String {
    for invite in page["invites"].as_array_mut().into_iter().flatten() {
        invite["until"] = until(invite).into();
        // A link without a limit counts down from the largest number.
        if invite["uses"].as_u64() > Some(u64::from(u32::MAX / 2)) {
            invite["uses"] = "no limit".into();
        }
    }
    page_text(&page, "invites", &["invite", "by", "until", "uses"])
}

pub(crate) fn invitation_table(invitations: &[Value]) -> String {
    let headings = ["INVITATION", "NAME", "USES LEFT", "BY MAIL", "LIMITED", "UNTIL", "MADE BY", "GROUPS"];
    let mut rows = vec![headings.map(str::to_owned).to_vec()];
    for invitation in invitations {
        let fields = ["invitation", "name", "uses", "by_mail", "limited"].map(|field| text(&invitation[field]));
        let more = [until(invitation), text(&invitation["made_by"]), groups_text(&invitation["leads_into"])];
        rows.push(fields.into_iter().chain(more).collect());
    }
    table(&rows)
}

pub(crate) fn until(invitation: &Value) -> String {
    display_utc(invitation["expires_ms"].as_u64().unwrap_or_default())
}

fn id_of(group: &Value) -> String {
    text(&group["group"])
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Names each group, and says whether a newcomer can read what was written in it before.
pub(crate) fn groups_text(groups: &Value) -> String {
    let described = |group: &Value| match group["history"].as_str() {
        Some("since_join") => format!("{} (without earlier messages)", group["name"]),
        Some(_) => format!("{} (with all earlier messages)", group["name"]),
        None => id_of(group),
    };
    let groups: Vec<String> = items(groups).map(described).collect();
    if groups.is_empty() { "no group".to_owned() } else { groups.join(", ") }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn groups_whose_names_the_node_does_not_give_are_shown_by_id() {
        assert_eq!(groups_text(&json!([{"group": "0193-a", "name": null, "history": null}])), "0193-a");
    }
}
