//! A directory that provisions people by SCIM.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::TestStage;
use crate::cli::done;
use crate::http::HttpBackend;

pub async fn scim_key(stage: &TestStage, directory: &str, more: &[&str]) -> Result<String> {
    let config = stage.config_file(1);
    let create = ["app", "api-key", "create", "--config", &config, "main", "--name", "scim", "--json", "--directory"];
    let made: Value = serde_json::from_str(&done(&[&create[..], &[directory], more].concat()).await?)?;
    Ok(made["key"].as_str().context("a key")?.to_owned())
}

/// Sends a request to SCIM that has to get this status, and returns the body.
pub async fn scim(client: &HttpBackend, request: &str, body: Option<Value>, status: u16) -> Result<Value> {
    let (method, path) = request.split_once(' ').context("a method and a path")?;
    let answer = client.ask(method, &format!("/scim/v2{path}"), body).await?;
    ensure!(answer.status == status, "{request}: {answer:?}");
    Ok(answer.body)
}

/// Creates a person, and returns the id.
pub async fn hire(client: &HttpBackend, name: &str) -> Result<Value> {
    let address = format!("{}@acme.example", name.to_lowercase());
    let person = json!({"userName": address, "externalId": name, "displayName": name, "emails": [{"value": address}]});
    Ok(scim(client, "POST /Users", Some(person), 201).await?["id"].clone())
}
