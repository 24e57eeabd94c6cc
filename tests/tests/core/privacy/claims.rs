//! The promises of the privacy policy: each names tests that are there, each sentence of the policy names a promise, a running cluster
//! verifies them, and what turns false is found.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use node_control::claims::shipped;
use serde_json::Value;
use tests::cli::{campanile, done, refused};
use tests::{TestStage, until};
use tidy::{files, read, workspace};

#[test]
fn every_promise_names_tests_that_are_there() {
    let sources = files(&workspace()).into_iter().filter(|path| path.ends_with(".rs"));
    let code: Vec<String> = sources.map(|path| read(&path)).collect();
    for claim in shipped() {
        for test in &claim.tests {
            let name = format!("fn {test}(");
            assert!(code.iter().any(|text| text.contains(&name)), "{}: there is no test {test}", claim.id);
        }
    }
}

#[test]
fn every_sentence_of_the_policy_names_its_promise_and_every_promise_is_made() {
    let policy = read("docs/PRIVACY_POLICY.md");
    let promises = read("docs/operate/promises.md");
    let mut made = BTreeSet::new();
    // Behind the introduction, which is for the operator who adapts it.
    let body = policy.split_once("\n## ").expect("the policy has sections").1;
    for sentence in body.lines().skip(1).filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let link = sentence.rsplit_once("](operate/promises.md#").and_then(|(_, link)| link.strip_suffix(')'));
        let claim = shipped().iter().find(|claim| Some(claim.id.as_str()) == link);
        let claim = claim.unwrap_or_else(|| panic!("a sentence without a promise that is verified: {sentence}"));
        let said = sentence.rsplit_once(" [").map_or(sentence, |(said, _)| said);
        assert!(said.ends_with('.') && !said.contains(". "), "one sentence a line: {sentence}");
        made.insert(claim.id.as_str());
    }
    for claim in shipped() {
        assert!(made.contains(claim.id.as_str()), "the policy does not say {}", claim.id);
        let written = format!("\n### {}\n\n{}: {}.\n", claim.id, claim.promise, claim.feature);
        assert!(promises.contains(&written), "docs/operate/promises.md should have{written}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_verifies_what_the_policy_promises_and_finds_what_is_not_so() -> Result<()> {
    let stage = TestStage::start(3, 2).await?;
    let dir = stage.cluster.dir().to_str().context("a path")?.to_owned();
    let verified: Value = serde_json::from_str(&done(&["policy", "verify", "--dir", &dir, "--json"]).await?)?;
    let nodes = verified.as_array().context("nodes")?;
    ensure!(nodes.len() == 3, "{verified:#}");
    for claim in nodes.iter().flat_map(|node| node["claims"].as_array().into_iter().flatten()) {
        ensure!(
            claim["holds"] != false && claim["evidence"].as_str().is_some_and(|words| !words.is_empty()),
            "{claim:#}"
        );
    }
    let shown = done(&["policy", "verify", "--config", &stage.config_file(2)]).await?;
    ensure!(shown.contains("holds") && shown.contains("after") && !shown.contains("FALSE"), "{shown}");

    // A day of a log that should be gone for years. A node that has just started looks for such days once, and then each hour.
    let log = stage.cluster.config(1)?.audit_dir().join("admin");
    let config = stage.config_file(1);
    let verify = ["policy", "verify", "--config", &config];
    until("the promise is seen to be false", async || {
        std::fs::write(log.join("2020-01-01.seg"), b"")?;
        Ok(campanile(&verify).await?.code == Some(1))
    })
    .await?;
    let admin = stage.cluster.admin(1)?;
    until("the rule about promises has found it", async || {
        let entries: Vec<Value> = admin.get("/v1/security/log?limit=1000&reason=tests").await?;
        Ok(entries.iter().any(|entry| entry["event"]["alert"]["alert"]["rule"] == "P02"))
    })
    .await?;
    // Told once, not at each look.
    refused(&verify, 1, "days of at most").await?;
    let search = ["audit", "search", "--config", &config, "--log", "incident", "--event", "privacy_claim_false"];
    until("it stands in the log", async || Ok(!done(&search).await?.is_empty())).await?;
    let found = done(&search).await?;
    ensure!(found.contains("retention") && found.lines().count() == 1, "{found}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_register_has_what_is_stored_of_people() -> Result<()> {
    let shown = done(&["privacy", "datamap"]).await?;
    for part in
        ["Device", "ConsentLine", "Messages", "Audit logs", "as long as the account", "others log in as the user"]
    {
        ensure!(shown.contains(part), "{part} is not in {shown}");
    }
    let register: Value = serde_json::from_str(&done(&["privacy", "datamap", "--json"]).await?)?;
    let stored = register.as_array().context("a list")?;
    let account = stored.iter().find(|stored| stored["name"] == "Account").context("accounts")?;
    ensure!(account["fields"][1]["grade"] == "G4" && account["purpose"] == "letting the user in", "{account:#}");
    ensure!(register.to_string().contains("Evidence packages"), "what lies beside the state, too");
    let recipients = done(&["privacy", "recipients"]).await?;
    ensure!(recipients.contains("a log collector") && recipients.contains("[security.syslog]"), "{recipients}");
    ensure!(campanile(&["privacy", "nothing"]).await?.code == Some(2));
    Ok(())
}
