//! Makes each variant of a union in the OpenAPI document a named schema. Some generators of clients skip every request that
//! has an unnamed one.

use serde_json::{Map, Value, json};

const SCHEMAS: &str = "#/components/schemas/";

pub(super) fn name_variants(document: &mut Value) {
    let Some(schemas) = document["components"]["schemas"].as_object_mut() else { return };
    spread_event_fields(schemas);
    let mut named = Map::new();
    for variant in schemas.values_mut().filter_map(|schema| schema.get_mut("oneOf")?.as_array_mut()).flatten() {
        if let Some(title) = variant["title"].as_str().map(str::to_owned) {
            let reference = json!({ "$ref": format!("{SCHEMAS}{title}") });
            named.insert(title, std::mem::replace(variant, reference));
        }
    }
    for (name, variant) in named {
        assert!(schemas.insert(name.clone(), variant).is_none(), "two schemas are called {name}");
    }
}

/// An event is derived as its position together with a union. Generators need a union of whole events.
fn spread_event_fields(schemas: &mut Map<String, Value>) {
    let Some(mut union) = schemas.remove("EventContent") else { return };
    let parts = schemas["ConversationEvent"]["allOf"].as_array().into_iter().flatten();
    let common = parts.filter(|part| part.get("properties").is_some()).cloned().collect::<Vec<_>>();
    for variant in union["oneOf"].as_array_mut().into_iter().flatten() {
        let tag = variant["properties"]["event"]["enum"][0].as_str().unwrap_or_default().to_owned();
        let words = tag.split('_').map(|word| word[..1].to_uppercase() + &word[1..]);
        variant["title"] = format!("{}Event", words.collect::<String>()).into();
        if tag == "unknown" {
            variant["description"] = "An event of a later release.".into();
            variant["properties"]["event"] = json!({ "type": "string" });
        }
        for part in &common {
            for (name, schema) in part["properties"].as_object().into_iter().flatten() {
                variant["properties"][name] = schema.clone();
                variant["required"].as_array_mut().into_iter().for_each(|required| required.push(name.as_str().into()));
            }
        }
    }
    let mut references = Vec::new();
    for variant in union["oneOf"].as_array().into_iter().flatten() {
        let title = variant["title"].as_str().unwrap_or_default();
        references.push(json!({ "$ref": format!("{SCHEMAS}{title}") }));
        assert!(schemas.insert(title.to_owned(), variant.clone()).is_none(), "two schemas are called {title}");
    }
    // The unknown event fits all others, which `oneOf` would forbid.
    schemas["ConversationEvent"] =
        json!({ "description": "An event of a conversation: docs/reference/events.md.", "anyOf": references });
}
