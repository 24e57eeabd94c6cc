//! Imports the users of a run through the server API of each node.

use anyhow::{Context, Result, ensure};
use chat::app::Scope;
use chat::ids::{AppId, UserId};
use futures_util::{StreamExt, TryStreamExt, stream};
use node_control::apps::AddApiKey;
use node_control::client::AdminClient;
use serde_json::{Value, json};

use crate::spawn::Spawned;
use crate::target::{ClusterAccess, TargetOptions};

/// Users per import request.
const IMPORT_BATCH: usize = chat::limits::API_USERS;
const IMPORTS_AT_ONCE: usize = 8;
/// Users per import request with passwords: hashing each one takes a tenth of a second of a core.
const PASSWORD_BATCH: usize = 5;

/// Clients for the server API of each node, all with the same API key.
pub(crate) async fn backends(cluster: &Spawned, target: &ClusterAccess) -> Result<Vec<AdminClient>> {
    backends_at(&cluster.target()?, &target.app).await
}

/// The same for any running cluster.
pub(crate) async fn backends_at(options: &TargetOptions, app: &AppId) -> Result<Vec<AdminClient>> {
    let admin = options.admins.first().context("no admin listener is known")?;
    let wanted = AddApiKey {
        name: "bench".into(),
        scopes: vec![Scope::UsersWrite],
        lifetime_ms: None,
        reads_all: None,
        networks: Vec::new(),
    };
    let key = admin.make_api_key(app, &wanted).await?.key;
    let backend = |url: &String| {
        let authority = url
            .strip_prefix("wss://")
            .and_then(|rest| rest.split('/').next())
            .context("a node's address does not begin with wss://")?;
        Ok(AdminClient::new(&format!("https://{authority}"), &options.ca_pem, &key)?)
    };
    options.urls.iter().map(backend).collect()
}

/// Creates an account for each name, all with the same password if there is one.
pub(crate) async fn import(backends: &[AdminClient], names: &[UserId], password: Option<&str>) -> Result<()> {
    let import = |(number, names): (usize, &[UserId])| {
        let users: Vec<Value> = names.iter().map(|name| json!({"user": name, "password": password})).collect();
        let backend = &backends[number % backends.len()];
        async move {
            let made: Value = backend.post("/v1/users/import", &json!({"users": users})).await?;
            let refused = made["results"].as_array().into_iter().flatten().find(|result| result["created"] != true);
            ensure!(refused.is_none(), "a user could not be imported: {refused:?}");
            Ok(())
        }
    };
    let (size, at_once) =
        if password.is_some() { (PASSWORD_BATCH, backends.len()) } else { (IMPORT_BATCH, IMPORTS_AT_ONCE) };
    stream::iter(names.chunks(size).enumerate().map(import)).buffer_unordered(at_once).try_collect().await
}

/// `prefix-000000` and so on, zero-padded so that names sort by number.
pub(crate) fn names(what: &str, count: usize) -> Result<Vec<UserId>> {
    Ok((0..count).map(|number| UserId::new(format!("{what}-{number:06}"))).collect::<Result<_, _>>()?)
}
