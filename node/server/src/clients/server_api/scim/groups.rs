//! `/Groups`: the groups of the directory. The id of a resource is that of the group in the chat.

use std::collections::BTreeSet;

use chat::directory::DirectoryGroup;
use chat::errors::ErrorCode;
use chat::ids::{GroupId, UserId};
use chat::limits;
use futures_util::future::try_join_all;
use node_auth::directory::DirectoryError;
use serde_json::{Value, json};
use tokio::sync::Semaphore;

use super::error::ScimError;
use super::query::{Listing, ScimQuery};
use super::schema::{GROUP, GROUP_SCHEMA, Resource, read_resource};
use super::{ScimAnswer, ScimCall, ScimEdit};

/// The bytes of an audit record's subject that directory and group leave for users.
const NAMED_BYTES: usize = limits::ACT_SUBJECT_BYTES - 128;
/// Audit records that wait for the disk together.
const RECORDS_AT_ONCE: usize = 8;

/// One group is edited at a time, so that many requests cannot take all cores.
static EDIT_TURN: Semaphore = Semaphore::const_new(1);

type StoredGroup = (GroupId, DirectoryGroup);

fn resource(call: &ScimCall, (group, entry): &StoredGroup, members: &BTreeSet<UserId>) -> Resource {
    let id = group.0.to_string();
    let member =
        |user: &UserId| json!({ "value": user, "type": "User", "$ref": format!("{}/Users/{user}", call.base) });
    let mut resource = Resource::new();
    resource.insert("schemas".to_owned(), json!([GROUP_SCHEMA]));
    resource.insert("meta".to_owned(), call.meta("Group", &id, entry.created_ms, entry.modified_ms));
    resource.insert("id".to_owned(), id.into());
    resource.insert("displayName".to_owned(), entry.name.clone().into());
    resource.insert("members".to_owned(), members.iter().map(member).collect());
    if let Some(external_id) = &entry.external_id {
        resource.insert("externalId".to_owned(), external_id.clone().into());
    }
    resource
}

/// Members are only read if they are needed, because a group can have many.
async fn read(call: &ScimCall, stored: &StoredGroup, has_members: bool) -> Result<Resource, ScimError> {
    let members = if has_members { call.directory.members_for_scim(stored.0).await? } else { BTreeSet::new() };
    call.api.record_rows(members.len());
    Ok(resource(call, stored, &members))
}

async fn by_id(call: &ScimCall, id: &str) -> Result<Option<StoredGroup>, ScimError> {
    let Ok(group) = id.parse().map(GroupId) else { return Ok(None) };
    Ok(call.directory.group(group).await?.map(|entry| (group, entry)))
}

async fn find(call: &ScimCall, id: &str) -> Result<StoredGroup, ScimError> {
    by_id(call, id).await?.ok_or_else(ScimError::not_found)
}

fn text<'a>(attributes: &'a Resource, name: &str) -> Option<&'a str> {
    attributes.get(name)?.as_str()
}

/// Makes the group as `attributes` describe it. `members` are those that it has now. Only the difference is written, so
/// that concurrent requests for other members do not undo each other.
async fn store(
    call: &ScimCall,
    before: Option<StoredGroup>,
    members: &BTreeSet<UserId>,
    attributes: &Resource,
) -> Result<StoredGroup, ScimError> {
    let listed = attributes.get("members").and_then(Value::as_array).into_iter().flatten();
    let wanted: BTreeSet<UserId> = listed.filter_map(|member| member["value"].as_str()?.parse().ok()).collect();
    let joining: Vec<UserId> = wanted.difference(members).cloned().collect();
    let leaving: Vec<UserId> = members.difference(&wanted).cloned().collect();
    let counts = format!("joining={} leaving={}", joining.len(), leaving.len());
    match &before {
        Some((group, _)) => call.audit("scim.group.change", &format!("group={} {counts}", group.0)).await?,
        None => call.audit("scim.group.create", &counts).await?,
    }
    let name = text(attributes, "displayName").unwrap_or_default();
    let (group, entry) = Box::pin(call.directory.provision_group(before, name, text(attributes, "externalId"))).await?;
    audit_members(call, "scim.group.add", group, &joining).await?;
    audit_members(call, "scim.group.remove", group, &leaving).await?;
    Box::pin(call.directory.change_members(group, &entry, &joining, &leaving)).await?;
    Ok((group, entry))
}

async fn audit_members(call: &ScimCall, verb: &str, group: GroupId, users: &[UserId]) -> Result<(), ScimError> {
    for subjects in member_subjects(group, users).chunks(RECORDS_AT_ONCE) {
        try_join_all(subjects.iter().map(|subject| call.audit(verb, subject))).await?;
    }
    Ok(())
}

/// As many subjects of audit records as it takes to name all users.
pub(super) fn member_subjects(group: GroupId, users: &[UserId]) -> Vec<String> {
    let mut lists: Vec<String> = Vec::new();
    for word in users.iter().map(|user| format!(" user={user}")) {
        match lists.last_mut() {
            Some(last) if last.len() + word.len() <= NAMED_BYTES => last.push_str(&word),
            _ => lists.push(word),
        }
    }
    lists.iter().map(|list| format!("group={}{list}", group.0)).collect()
}

pub(super) async fn get(call: &ScimCall, id: &str, query: &ScimQuery) -> Result<ScimAnswer, ScimError> {
    let stored = find(call, id).await?;
    Ok(ScimAnswer::Resource(read(call, &stored, query.returns("members")).await?))
}

/// A group that logins have made for this name or this external id becomes SCIM's, with its messages.
pub(super) async fn create(call: &ScimCall, body: Resource) -> Result<ScimAnswer, ScimError> {
    let attributes = read_resource(GROUP, &body)?;
    let named = async |field| call.directory.group_named(text(&attributes, field).unwrap_or_default()).await;
    // Entra ID's claim has the ids of groups.
    let before = named("displayName").await?.or(named("externalId").await?.filter(|(_, entry)| !entry.is_provisioned));
    let members = match &before {
        Some((_, entry)) if entry.is_provisioned => return Err(DirectoryError::Taken.into()),
        Some((group, _)) => call.directory.members_for_scim(*group).await?,
        None => BTreeSet::new(),
    };
    let stored = store(call, before, &members, &attributes).await?;
    Ok(ScimAnswer::Created(read(call, &stored, true).await?))
}

pub(super) async fn change(
    call: &ScimCall,
    id: &str,
    edit: ScimEdit,
    query: &ScimQuery,
) -> Result<ScimAnswer, ScimError> {
    let before = find(call, id).await?;
    let members = call.directory.members_for_scim(before.0).await?;
    let is_patch = matches!(edit, ScimEdit::Patch(_));
    let turn = EDIT_TURN.acquire().await;
    let current = resource(call, &before, &members);
    // Each operation may look at every member.
    let edited = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        edit.apply(GROUP, current)
    })
    .await;
    let attributes = edited.map_err(|_| DirectoryError::from(ErrorCode::Internal))??;
    let stored = store(call, Some(before), &members, &attributes).await?;
    if is_patch && !query.names_attributes() {
        return Ok(ScimAnswer::Empty);
    }
    Ok(ScimAnswer::Resource(read(call, &stored, query.returns("members")).await?))
}

pub(super) async fn delete(call: &ScimCall, id: &str) -> Result<ScimAnswer, ScimError> {
    let (group, _) = find(call, id).await?;
    call.audit("scim.group.delete", &format!("group={}", group.0)).await?;
    call.directory.delete_group(group).await?;
    Ok(ScimAnswer::Empty)
}

pub(super) async fn list(call: &ScimCall, listing: &mut Listing<'_>) -> Result<(), ScimError> {
    if let Some(id) = listing.required_text("id") {
        return offer(call, listing, by_id(call, &id).await?.as_slice()).await;
    }
    if let Some(name) = listing.required_text("displayName") {
        let mut found = call.directory.group_named(&name).await?;
        // The stored name is tidied and cut. The directory has to find its group under the name that it wrote.
        let is_tidied = |entry: &DirectoryGroup| entry.name.to_lowercase() != name.to_lowercase();
        if let Some((_, entry)) = found.as_mut().filter(|(_, entry)| entry.is_provisioned && is_tidied(entry)) {
            entry.name.clone_from(&name);
        }
        return offer(call, listing, found.as_slice()).await;
    }
    let mut after = None;
    loop {
        let page = call.directory.groups(after).await?;
        let Some((last, _)) = page.last() else { return Ok(()) };
        after = Some(*last);
        offer(call, listing, &page).await?;
    }
}

async fn offer(call: &ScimCall, listing: &mut Listing<'_>, groups: &[StoredGroup]) -> Result<(), ScimError> {
    let filter_reads_members = listing.filter().is_some_and(|filter| filter.reads("members"));
    for stored in groups {
        let mut resource = read(call, stored, filter_reads_members).await?;
        if listing.accepts(&resource) && listing.count_match() {
            if !filter_reads_members && listing.query.returns("members") {
                resource = read(call, stored, true).await?;
            }
            listing.add(resource);
        }
        // Other directories share this thread.
        tokio::task::yield_now().await;
    }
    Ok(())
}
