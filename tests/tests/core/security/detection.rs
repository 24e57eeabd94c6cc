//! Rules judge what a real node records, and what they find is in its incident log.

use anyhow::{Result, bail, ensure};
use campanile_client::{Client, ConnectError};
use chat::wire::Credentials;
use futures_util::future::try_join_all;
use serde_json::Value;
use tests::cli::done;
use tests::{TestStage, app, until, user};

/// Names that are tried; the rule wants 50 different ones.
const NAMES: usize = 60;
/// At once: the node hashes one password per core, and refuses what waits for too long.
const ROW: usize = 4;

async fn guess(stage: &TestStage, name: &str) -> Result<()> {
    let mut options = stage.options("mallory", &[1])?;
    options.auth = Credentials::Password { app: app(), user: user(name), password: "a good guess".to_owned() }.into();
    match Client::connect(options).await {
        Err(ConnectError::Refused(error)) => {
            ensure!(error.name == "bad_credentials", "{error:?}");
            Ok(())
        }
        Err(error) => Err(error.into()),
        Ok(_) => bail!("no user has that name"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_tries_which_names_there_are_is_found_and_who_mistypes_is_not() -> Result<()> {
    let stage = TestStage::configured(1, 2, "\n[rates]\nlogins_per_ip = 0\nconnections_per_ip = 0\n").await?;
    let admin = stage.cluster.admin(1)?;
    let alerts = async || -> Result<Vec<Value>> {
        let entries: Vec<Value> = admin.get("/v1/security/log?limit=1000&reason=tests").await?;
        Ok(entries.into_iter().filter(|entry| entry["log"] == "incident").collect())
    };
    for _ in 0..3 {
        guess(&stage, "mistyped").await?;
    }
    ensure!(alerts().await?.is_empty(), "three wrong names are nothing");
    let names: Vec<String> = (0..NAMES).map(|n| format!("name{n}")).collect();
    for row in names.chunks(ROW) {
        try_join_all(row.iter().map(|name| guess(&stage, name))).await?;
    }
    let rule = |entry: &Value| entry["event"]["alert"]["alert"]["rule"].as_str().map(str::to_owned);
    until("the rule has found it", async || {
        Ok(alerts().await?.iter().filter_map(rule).any(|rule| rule.starts_with("A11")))
    })
    .await?;
    let found = alerts().await?.into_iter().find(|entry| rule(entry).is_some_and(|rule| rule.starts_with("A11")));
    ensure!(found.is_some_and(|found| found["event"]["alert"]["visit"]["ip"] == "127.0.0.1"), "from where is recorded");

    // Without opening what is sealed.
    let config = stage.config_file(1);
    let shown = done(&["audit", "search", "--config", &config, "--event", "detection_finding"]).await?;
    ensure!(shown.contains("\"class_uid\":2004") && shown.contains("A11") && !shown.contains("127.0.0.1"), "{shown}");
    Ok(())
}
