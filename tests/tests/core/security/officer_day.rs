//! The day of a security officer, by the requests of the console: each step is followed by the next one of the same
//! person, and none needs a terminal.

use anyhow::{Context, Result, ensure};
use chat::ids::KeyId;
use chat::staff::StaffRole;
use node_control::staff::{AddStaff, CreatedStaff};
use serde_json::{Value, json};
use tests::cli::{campanile, done};
use tests::http::HttpBackend;
use tests::{TestStage, until};
use uuid::Uuid;

const READER: &str = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";

/// The admin API with the account of an officer.
struct Officer(HttpBackend);

impl Officer {
    async fn hired(stage: &TestStage, name: &str) -> Result<Self> {
        let roles = [StaffRole::Security, StaffRole::Privacy].into();
        let wanted = AddStaff { name: KeyId::new(name)?, roles, of_app: None, lifetime_ms: 3_600_000 };
        let made: CreatedStaff = stage.cluster.admin(1)?.post("/v1/staff", &wanted).await?;
        Ok(Self(HttpBackend::new(&stage.cluster.admin_url(1)?, stage.cluster.ca_pem(), &made.token)?))
    }

    async fn asks(&self, method: &str, path: &str, body: Option<Value>) -> Result<Value> {
        let answer = self.0.ask(method, path, body).await?;
        ensure!(answer.status == 200, "{method} {path}: {answer:?}");
        Ok(answer.body)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_officer_blocks_an_address_sees_it_and_ends_it() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let ann = Officer::hired(&stage, "ann").await?;
    let what = json!({ "net_blocked": { "net": "203.0.113.9/32" } });
    let block = json!({ "what": what, "for_ms": 3_600_000, "reason": "guesses passwords" });
    ensure!(ann.asks("POST", "/v1/containments", Some(block.clone())).await?["changed"] == true);
    let held = ann.asks("GET", "/v1/containments", None).await?;
    let [one] = held.as_array().context("a list")?.as_slice() else { anyhow::bail!("{held}") };
    ensure!((&one["by"], &one["reason"]) == (&json!("staff ann"), &json!("guesses passwords")), "{one}");
    let lasts = one["until_ms"].as_u64().zip(one["since_ms"].as_u64()).map(|(until, since)| until - since);
    ensure!(one["what"] == what && lasts == Some(3_600_000), "{one}");
    ensure!(ann.asks("POST", "/v1/containments/release", Some(json!({ "what": what }))).await?["changed"] == true);
    ensure!(ann.asks("GET", "/v1/containments", None).await? == json!([]));
    // The same address may be held back again.
    ensure!(ann.asks("POST", "/v1/containments", Some(block)).await?["changed"] == true);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_group_of_a_user_who_leaves_gets_another_owner_and_then_ends() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let ann = Officer::hired(&stage, "ann").await?;
    for name in ["gina", "jan"] {
        drop(stage.connect(name, &[1]).await?);
    }
    let backend = HttpBackend::of(&stage, 1).await?;
    let new = json!({ "owner": "gina", "name": "Night shift", "members": ["jan"] });
    let made = backend.ask("POST", "/v1/groups", Some(new)).await?.body;
    let group = made["group"].as_str().context("a group")?;

    let found = ann.asks("GET", "/v1/apps/main/groups?search=night%20SHIFT", None).await?;
    ensure!(found["groups"][0]["group"] == group && found["groups"][0]["owner"] == "gina", "{found}");
    ensure!(ann.asks("GET", "/v1/apps/main/groups?search=day", None).await?["groups"] == json!([]));
    ann.asks("POST", "/v1/apps/main/users/gina/deactivate", None).await?;
    let owned = ann.asks("GET", "/v1/apps/main/users/gina/groups", None).await?;
    ensure!(owned["groups"][0]["role"] == "owner", "{owned}");
    let path = format!("/v1/apps/main/groups/{group}");
    ann.asks("PUT", &format!("{path}/members/jan/role"), Some(json!({ "role": "owner" }))).await?;
    let shown = ann.asks("GET", &path, None).await?;
    ensure!(shown["owner"] == "jan" && shown["dissolved"] == false, "{shown}");
    ann.asks("DELETE", &path, None).await?;
    ensure!(ann.asks("GET", &path, None).await?["dissolved"] == true);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_court_gets_a_sealed_copy_and_an_auditor_a_signed_pack_of_the_period() -> Result<()> {
    let stage = TestStage::start(1, 1).await?;
    let ann = Officer::hired(&stage, "ann").await?;
    let ben = Officer::hired(&stage, "ben").await?;
    drop(stage.connect("eve", &[1]).await?);
    let wanted = json!({
        "app": "main", "user": "eve", "parts": ["messages"], "reason": "Court order", "case": "12 Js 34/26",
        "authority": { "name": "District Court", "law": "StPO 100j" }, "readers": [READER],
    });
    let asked = ann.asks("POST", "/v1/disclosures", Some(json!({ "wanted": wanted, "for_ms": 3_600_000 }))).await?;
    ensure!(asked["stage"] == "waits" && asked["wanted"]["authority"]["law"] == "StPO 100j", "{asked}");
    ensure!(ben.asks("POST", "/v1/disclosures/1/agree", None).await?["stage"] == "open");

    // A block of yesterday's officer is in the pack of today, by its name alone.
    ann.asks("POST", "/v1/incidents", Some(declaration())).await?;
    let config = stage.config_file(1);
    let pack = stage.cluster.dir().join("evidence.tar.gz").display().to_string();
    let make = ["policy", "evidence", "--config", &config, "--since", "2020-01-01", "--to", &pack];
    until("the node has signed its logs", async || Ok(campanile(&make).await?.code == Some(0))).await?;
    let verified: Value = serde_json::from_str(&done(&["evidence", "verify", &pack, "--json"]).await?)?;
    let manifest = &verified["contents"]["manifest"];
    let since_ms = manifest["period"]["since_ms"].as_u64();
    ensure!(verified["holds"] == true && since_ms == Some(1_577_836_800_000), "{verified}");
    ensure!(verified["contents"]["records"].as_u64() > Some(0), "it has records of the logs: {verified}");
    let listed = manifest["files"].to_string();
    for file in ["proof/incidents.json", "proof/staff_actions.json", "proof/checkpoints.json", "iso27001.html"] {
        ensure!(listed.contains(file), "{file} is not in {listed}");
    }
    let files = unpacked(&pack)?;
    ensure!(files("proof/incidents.json")?.contains("\"stage\""), "the incident of the period");
    let actions = files("proof/staff_actions.json")?;
    ensure!(
        actions.contains("disclosure.ask") && !actions.contains("eve"),
        "what staff did, and to whom not: {actions}"
    );
    ensure!(files("proof/checkpoints.json")?.contains("campanile/"), "checkpoints of a single node, too");

    // One byte more, and it is no evidence.
    let mut bytes = std::fs::read(&pack)?;
    bytes.push(0);
    std::fs::write(&pack, bytes)?;
    ensure!(campanile(&["evidence", "verify", &pack]).await?.code == Some(1));
    Ok(())
}

fn declaration() -> Value {
    json!({ "id": Uuid::new_v4(), "category": "AB", "level": "IV", "reason": "a door was open" })
}

/// Reads files of a package by their names.
fn unpacked(path: &str) -> Result<impl Fn(&str) -> Result<String>> {
    let mut files = std::collections::BTreeMap::new();
    let packed = std::fs::read(path)?;
    for entry in tar::Archive::new(flate2::read::GzDecoder::new(&packed[..])).entries()? {
        let mut entry = entry?;
        let name = entry.path()?.display().to_string();
        let mut text = String::new();
        std::io::Read::read_to_string(&mut entry, &mut text)?;
        files.insert(name, text);
    }
    Ok(move |name: &str| files.get(name).cloned().with_context(|| format!("{name} is missing")))
}
