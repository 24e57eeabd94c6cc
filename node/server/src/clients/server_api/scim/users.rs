//! `/Users`: the people of the directory. The id of a resource is that of its user.

use chat::directory::{DirectoryPerson, NameHash, PersonStatus};
use chat::errors::ErrorCode;
use chat::ids::UserId;
use node_auth::directory::{ATTEMPTS, AdmissionRules, DirectoryError, KnownPerson, ProvisionedPerson};
use serde_json::{Value, json};

use super::error::ScimError;
use super::query::Listing;
use super::schema::{ENTERPRISE_SCHEMA, Resource, USER, USER_SCHEMA, read_resource};
use super::{ScimAnswer, ScimCall, ScimEdit};

/// The attributes of a person. One who has only logged in has those of the last login.
fn attributes(person: &KnownPerson) -> Resource {
    let details = &person.details;
    let mut attributes = details.attributes.clone();
    if !person.record.is_provisioned {
        attributes.insert("userName".to_owned(), details.login.clone().into());
        attributes.insert("active".to_owned(), true.into());
        if let Some(name) = &details.profile.name {
            attributes.insert("displayName".to_owned(), name.clone().into());
        }
        if let Some(address) = &details.profile.mail_address {
            attributes.insert("emails".to_owned(), json!([{ "value": address, "type": "work", "primary": true }]));
        }
    }
    if let Some(active) = attributes.get_mut("active") {
        *active = person.is_enabled().into();
    }
    attributes
}

fn resource(call: &ScimCall, person: &KnownPerson) -> Resource {
    let mut resource = attributes(person);
    let extension = resource.contains_key(ENTERPRISE_SCHEMA).then_some(ENTERPRISE_SCHEMA);
    let id = person.scim_id().as_str();
    resource.insert("schemas".to_owned(), [USER_SCHEMA].into_iter().chain(extension).collect());
    resource.insert("id".to_owned(), id.into());
    resource.insert("meta".to_owned(), call.meta("User", id, person.record.created_ms, person.record.modified_ms));
    resource
}

/// The resource for a response, which the key's audit record counts. It is no export: the directory sent this data.
fn shown(call: &ScimCall, person: &KnownPerson) -> Resource {
    call.api.record_rows(1);
    call.api.show_people([&person.user]);
    resource(call, person)
}

/// Without `active`, the person stays enabled or disabled.
pub(super) fn to_person(attributes: Resource, was_enabled: bool) -> ProvisionedPerson {
    let all = Value::Object(attributes.clone());
    let text = |value: &Value| value.as_str().map(str::to_owned);
    let primary = |name: &str| {
        let items = all[name].as_array()?;
        let preferred = items.iter().find(|item| item["primary"] == true);
        let preferred = preferred.or_else(|| items.iter().find(|item| item["type"] == "work"));
        text(&preferred.or(items.first())?["value"])
    };
    let parts: Vec<&str> = ["givenName", "familyName"].iter().filter_map(|part| all["name"][*part].as_str()).collect();
    let of_parts = (!parts.is_empty()).then(|| parts.join(" "));
    ProvisionedPerson {
        login: text(&all["userName"]).unwrap_or_default(),
        external_id: text(&all["externalId"]),
        name: text(&all["displayName"]).or_else(|| text(&all["name"]["formatted"])).or(of_parts),
        picture: primary("photos"),
        mail_address: primary("emails"),
        is_enabled: all["active"].as_bool().unwrap_or(was_enabled),
        attributes,
    }
}

async fn find(call: &ScimCall, id: &str) -> Result<KnownPerson, ScimError> {
    let user: UserId = id.parse().map_err(|_| ScimError::not_found())?;
    call.directory.known_person(&call.directory.present_id(user).await?).await?.ok_or_else(ScimError::not_found)
}

fn too_many_conflicts() -> ScimError {
    DirectoryError::from(ErrorCode::Unavailable).into()
}

pub(super) async fn get(call: &ScimCall, id: &str) -> Result<ScimAnswer, ScimError> {
    Ok(ScimAnswer::Resource(shown(call, &find(call, id).await?)))
}

pub(super) async fn create(call: &ScimCall, body: Resource) -> Result<ScimAnswer, ScimError> {
    let mut attributes = read_resource(USER, &body)?;
    attributes.entry("active").or_insert(Value::Bool(true));
    let new = to_person(attributes, true);
    call.audit("scim.user.create", "").await?;
    let rules = AdmissionRules { creates: true, takes_over: call.takes_over, security: &call.api.services().security };
    for _ in 0..ATTEMPTS {
        match Box::pin(call.directory.provision_person(&new, rules)).await {
            Err(error) if error.is_conflict() => {}
            result => return Ok(created(call, &result?).await),
        }
    }
    Err(too_many_conflicts())
}

/// Only now is the user known, so a second record names it. An error response would hide that the person exists.
async fn created(call: &ScimCall, person: &KnownPerson) -> ScimAnswer {
    let verb = "scim.user.create";
    let subject = format!("directory={} user={}", call.directory_name, person.user);
    if let Err(error) = call.api.record_creation(verb, &subject).await {
        tracing::error!(event = "act_result_not_recorded", verb, ?error, "cannot record the result of an action");
    }
    ScimAnswer::Created(shown(call, person))
}

pub(super) async fn change(call: &ScimCall, id: &str, edit: &ScimEdit) -> Result<ScimAnswer, ScimError> {
    for _ in 0..ATTEMPTS {
        let before = find(call, id).await?;
        let mut changed = edit.apply(USER, attributes(&before))?;
        if matches!(edit, ScimEdit::Replace(_)) {
            changed.entry("active").or_insert(Value::Bool(before.is_enabled()));
        }
        let new = to_person(changed, before.is_enabled());
        let verb = match (before.is_enabled(), new.is_enabled) {
            (true, false) => "scim.user.disable",
            (false, true) => "scim.user.enable",
            _ => "scim.user.change",
        };
        if verb != "scim.user.change" || new.attributes != before.details.attributes {
            call.audit(verb, &format!("user={}", before.user)).await?;
        }
        match Box::pin(call.directory.replace_person(&before, &new)).await {
            Err(error) if error.is_conflict() => {}
            result => return Ok(ScimAnswer::Resource(shown(call, &result?))),
        }
    }
    Err(too_many_conflicts())
}

pub(super) async fn delete(call: &ScimCall, id: &str) -> Result<ScimAnswer, ScimError> {
    for _ in 0..ATTEMPTS {
        let before = find(call, id).await?;
        call.audit("scim.user.delete", &format!("user={}", before.user)).await?;
        match Box::pin(call.directory.delete_person(&before)).await {
            Err(error) if error.is_conflict() => {}
            result => return result.map(|()| ScimAnswer::Empty).map_err(ScimError::from),
        }
    }
    Err(too_many_conflicts())
}

pub(super) async fn list(call: &ScimCall, listing: &mut Listing<'_>) -> Result<(), ScimError> {
    if let Some(found) = look_up(call, listing).await? {
        found.iter().filter(|person| is_listed(&person.record)).for_each(|person| offer(call, listing, person));
        return Ok(());
    }
    let mut after = None;
    loop {
        let page = call.directory.records(after.as_ref()).await?;
        let Some((last, _)) = page.last() else { return Ok(()) };
        after = Some(last.clone());
        for (user, record) in page.into_iter().filter(|(_, record)| is_listed(record)) {
            if listing.filter().is_some() {
                if let Some(person) = call.directory.open(user, record) {
                    offer(call, listing, &person);
                }
            } else if listing.count_match()
                && let Some(person) = call.directory.open(user, record)
            {
                listing.add(shown(call, &person));
            }
        }
        // Other directories share this thread.
        tokio::task::yield_now().await;
    }
}

/// A client that finds a userName takes that user for its own. So people who have only logged in are not listed: the
/// client creates them, and the rules for identities decide.
fn is_listed(record: &DirectoryPerson) -> bool {
    record.is_provisioned && record.status != PersonStatus::Deleted
}

/// The only people who can match, if an index has them. Clients ask so before each person that they create.
async fn look_up(call: &ScimCall, listing: &Listing<'_>) -> Result<Option<Vec<KnownPerson>>, ScimError> {
    let app = &call.api.app;
    let by_login = listing.required_text("userName").map(|login| NameHash::of_login(app, &login));
    let by_id = listing.required_text("externalId").map(|id| NameHash::of_external_id(app, &id));
    let Some(name) = by_login.or(by_id) else { return Ok(None) };
    Ok(Some(call.directory.people_named(&[name]).await?))
}

fn offer(call: &ScimCall, listing: &mut Listing<'_>, person: &KnownPerson) {
    if listing.accepts(&resource(call, person)) && listing.count_match() {
        listing.add(shown(call, person));
    }
}
