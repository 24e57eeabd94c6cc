//! The documents from which clients learn what the service supports (RFC 7644, section 4).

use chat::limits;
use serde_json::{Value, json};

use super::query::list_response;
use super::schema::{Attribute, AttributeType, ENTERPRISE, ENTERPRISE_SCHEMA, GROUP, GROUP_SCHEMA, USER, USER_SCHEMA};

/// `base` is the address of the service.
pub(super) fn document(base: &str, path: &[&str]) -> Option<Value> {
    let all = match *path.first()? {
        "ServiceProviderConfig" => return (path.len() == 1).then(|| configuration(base)),
        "ResourceTypes" => resource_types(base),
        "Schemas" => schemas(base),
        _ => return None,
    };
    match path {
        [_] => Some(list_response(all.len(), 1, all)),
        [_, id] => all.into_iter().find(|one| one["id"] == *id),
        _ => None,
    }
}

fn configuration(base: &str) -> Value {
    json!({
        "schemas": ["urn:ietf:params:scim:schemas:core:2.0:ServiceProviderConfig"],
        "patch": { "supported": true },
        "bulk": { "supported": false, "maxOperations": 0, "maxPayloadSize": 0 },
        "filter": { "supported": true, "maxResults": limits::SCIM_PAGE },
        "changePassword": { "supported": false },
        "sort": { "supported": false },
        "etag": { "supported": false },
        "authenticationSchemes": [{
            "type": "oauthbearertoken",
            "name": "API key",
            "description": "A key from `campanile app api-key create --directory`, as a bearer token",
        }],
        "meta": { "resourceType": "ServiceProviderConfig", "location": format!("{base}/ServiceProviderConfig") },
    })
}

fn resource_types(base: &str) -> Vec<Value> {
    let describe = |name: &str, schema: &str| {
        json!({
            "schemas": ["urn:ietf:params:scim:schemas:core:2.0:ResourceType"],
            "id": name,
            "name": name,
            "endpoint": format!("/{name}s"),
            "schema": schema,
            "meta": { "resourceType": "ResourceType", "location": format!("{base}/ResourceTypes/{name}") },
        })
    };
    let mut user = describe("User", USER_SCHEMA);
    user["schemaExtensions"] = json!([{ "schema": ENTERPRISE_SCHEMA, "required": false }]);
    vec![user, describe("Group", GROUP_SCHEMA)]
}

fn schemas(base: &str) -> Vec<Value> {
    let describe = |id: &str, name: &str, attributes: &[Attribute]| {
        // Every resource has an external id, and an extension has a schema of its own.
        let own = attributes.iter().filter(|attribute| !["externalId", ENTERPRISE_SCHEMA].contains(&attribute.name));
        json!({
            "schemas": ["urn:ietf:params:scim:schemas:core:2.0:Schema"],
            "id": id,
            "name": name,
            "attributes": own.map(describe_attribute).collect::<Vec<_>>(),
            "meta": { "resourceType": "Schema", "location": format!("{base}/Schemas/{id}") },
        })
    };
    vec![
        describe(USER_SCHEMA, "User", USER),
        describe(GROUP_SCHEMA, "Group", GROUP),
        describe(ENTERPRISE_SCHEMA, "EnterpriseUser", ENTERPRISE),
    ]
}

fn describe_attribute(attribute: &Attribute) -> Value {
    let uniqueness = if attribute.is_required { "server" } else { "none" };
    let mut described = json!({
        "name": attribute.name,
        "multiValued": attribute.is_list,
        "required": attribute.is_required,
        "caseExact": false,
        "mutability": "readWrite",
        "returned": "default",
        "uniqueness": uniqueness,
    });
    let kind = match attribute.kind {
        AttributeType::Text => "string",
        AttributeType::Boolean => "boolean",
        AttributeType::Reference(target) => {
            described["referenceTypes"] = json!([target]);
            "reference"
        }
        AttributeType::Complex(parts) => {
            described["subAttributes"] = parts.iter().map(describe_attribute).collect();
            "complex"
        }
    };
    described["type"] = kind.into();
    if !attribute.choices.is_empty() {
        described["canonicalValues"] = json!(attribute.choices);
    }
    described
}
