//! What the doctor finds on a real cluster, what a bundle for a helper contains, and what `top` shows to a script.

use std::io::Read;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, ensure};
use chat::ids::NodeId;
use chat::wire::{Body, SUBPROTOCOL, Target};
use node_control::local::LocalCluster;
use rcgen::{CertificateParams, KeyPair};
use serde_json::Value;
use tests::cli::{campanile, done, refused};
use tests::raw::Raw;
use tests::{TestStage, secret, until, user};

/// What may be wrong with the machine that runs the tests.
const MACHINE: [&str; 5] = ["clock", "disk speed", "disk space", "memory", "open files"];
/// No other user here has this name.
const PEOPLE: [&str; 2] = ["quetzalina", "wolframius"];
const WORDS: &str = "the heron stands in the reeds";

/// `check: what was found` of all that is a problem.
async fn problems(stage: &TestStage, node: NodeId) -> Result<Vec<String>> {
    let ended = campanile(&["doctor", "--config", &stage.config_file(node), "--json"]).await?;
    let said: Value = serde_json::from_str(&ended.out).with_context(|| format!("{ended:?}"))?;
    let findings = said["findings"].as_array().context("findings")?;
    let problems = findings.iter().filter(|finding| finding["severity"] == "problem");
    let told = problems.map(|one| format!("{}: {}", one["check"], one["found"]).replace('"', ""));
    let told: Vec<String> = told.collect();
    ensure!(ended.code == Some(i32::from(!told.is_empty())), "the exit code says whether there is one: {ended:?}");
    ensure!(
        findings.iter().all(|one| one["severity"] == "ok" || one["next"].is_string()),
        "each says what to do: {said}"
    );
    Ok(told)
}

/// A certificate that ends in two and a half days, for clients of a node.
fn short_lived(key_file: &str, certificate_file: &str) -> Result<()> {
    let key = KeyPair::generate()?;
    let mut certificate = CertificateParams::new(["localhost".to_owned()])?;
    certificate.not_after = (SystemTime::now() + Duration::from_secs(60 * 3_600)).into();
    std::fs::write(certificate_file, certificate.self_signed(&key)?.pem())?;
    secret(Path::new(key_file), &key.serialize_pem())
}

/// Does to a node's files what the doctor is to find: as which problems.
fn neglect(stage: &TestStage, node: NodeId) -> Result<Vec<&'static str>> {
    let dir = stage.cluster.dir().join(format!("node-{node}"));
    let file = |name: &str| dir.join(name).display().to_string();
    let wanted = vec!["certificates: expires in 2 d", "disk space: ", "secret files: others can read it (mode 644)"];
    std::fs::set_permissions(dir.join("keys/node.secret"), std::fs::Permissions::from_mode(0o644))?;
    let mut config = std::fs::read_to_string(file("campanile.toml"))?;
    config += "\n[storage]\nwarn_below = \"900000 GiB\"\nstop_below = \"800000 GiB\"\n";
    short_lived(&file("short.key"), &file("short.pem"))?;
    let (before, client) = config.split_once("\n[client]\n").context("a section for clients")?;
    let client = client.replacen("node.pem", "short.pem", 1).replacen("node.key", "short.key", 1);
    config = format!("{before}\n[client]\n{client}");
    std::fs::write(file("campanile.toml"), config)?;
    Ok(wanted)
}

/// Every text in the files below a directory that is long enough to be a secret.
fn secrets(dir: &Path, found: &mut Vec<String>) -> Result<()> {
    for entry in std::fs::read_dir(dir)? {
        let path = entry?.path();
        if path.is_dir() {
            secrets(&path, found)?;
        } else if let Ok(text) = std::fs::read_to_string(&path) {
            found.extend(text.lines().filter(|line| line.len() >= 16 && !line.contains(' ')).map(str::to_owned));
        }
    }
    Ok(())
}

/// Names and texts of all files in an archive.
fn unpacked(archive: &Path) -> Result<Vec<(String, String)>> {
    let file = flate2::read::GzDecoder::new(std::fs::File::open(archive)?);
    let mut files = Vec::new();
    for entry in tar::Archive::new(file).entries()? {
        let mut entry = entry?;
        let name = entry.path()?.display().to_string();
        let mut text = String::new();
        entry.read_to_string(&mut text)?;
        files.push((name, text));
    }
    Ok(files)
}

async fn the_bundle_names_no_user(stage: &TestStage) -> Result<()> {
    let config = stage.config_file(1);
    let to = stage.cluster.dir().join("bundle.tar.gz");
    let to_text = to.display().to_string();
    let listed = done(&["support", "bundle", "--config", &config, "--list"]).await?;
    ensure!(listed.contains("log.jsonl") && listed.contains("metrics.txt") && !to.exists(), "{listed}");
    refused(&["support", "bundle", "--config", &config, "--to", &to_text], 1, "nothing was written").await?;
    done(&["support", "bundle", "--config", &config, "--to", &to_text, "--yes"]).await?;
    refused(&["support", "bundle", "--config", &config, "--to", &to_text, "--yes"], 1, "is left as it is").await?;
    assert_eq!(std::fs::metadata(&to)?.permissions().mode() & 0o777, 0o600);

    let mut personal: Vec<String> = PEOPLE.map(str::to_owned).into();
    personal.extend([WORDS, "127.0.0.1", "localhost"].map(str::to_owned));
    personal.push(stage.cluster.dir().display().to_string());
    let known = personal.len();
    for dir in ["node-1/keys", "apps"] {
        secrets(&stage.cluster.dir().join(dir), &mut personal)?;
    }
    ensure!(personal.len() > known + 2, "the node has secrets");
    let files = unpacked(&to)?;
    assert_eq!(files.len(), 7, "{files:?}");
    for (name, text) in files {
        ensure!(text.len() > 100, "{name} says something: {text}");
        let told = personal.iter().find(|personal| text.contains(*personal));
        ensure!(told.is_none(), "{name} tells {told:?}:\n{text}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operator_sees_what_is_wrong_and_a_helper_sees_no_user() -> Result<()> {
    let stage = TestStage::start(3, 2).await?;
    let [one, other] = PEOPLE;
    let (client, _events) = stage.connect(one, &[1]).await?;
    let (_other, _news) = stage.connect(other, &[1]).await?;
    client.send(Target::User(user(other)), Body::Text { text: WORDS.into() }).await?;

    let mut found = Vec::new();
    until("nothing is wrong but with the machine", async || {
        found = problems(&stage, 1).await?;
        Ok(found.iter().all(|problem| MACHINE.iter().any(|check| problem.starts_with(check))))
    })
    .await?;
    the_bundle_names_no_user(&stage).await?;

    let dir = stage.cluster.dir().display().to_string();
    for whom in [["--dir", &dir], ["--config", &stage.config_file(2)]] {
        let table = done(&[["top", "--once"], whom].concat()).await?;
        let first = |line: &str| line.split_whitespace().next().map(str::to_owned);
        let rows: Vec<String> = table.lines().skip(2).take(5).filter_map(first).collect();
        assert_eq!(rows, ["node", "1", "2", "3", "all"], "{table}");
        ensure!(table.contains("3 of 3 nodes answer"), "{table}");
    }

    let wanted = neglect(&stage, 3)?;
    let found = problems(&stage, 3).await?;
    for wanted in wanted {
        ensure!(found.iter().any(|problem| problem.starts_with(wanted)), "{wanted} is missing in {found:?}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_at_its_limit_of_connections_refuses_clients_and_the_doctor_says_why() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let cluster = LocalCluster::init(&dir.path().join("cluster"), 1, 1, 0)?;
    let config = cluster.dir().join("node-1/campanile.toml");
    let text = std::fs::read_to_string(&config)?;
    std::fs::write(&config, text.replacen("\n[client]\n", "\n[client]\nmax_connections = 1\n", 1))?;
    let stage = TestStage::of(cluster, dir).await?;

    let alice = stage.logged_in("alice", "desk", 1).await?;
    let (status, body) = Raw::refused(&stage.cluster.client_url(1)?, Some(SUBPROTOCOL), stage.cluster.ca_pem()).await?;
    ensure!(status == 503, "{status}: {}", String::from_utf8_lossy(&body));
    let ended = campanile(&["doctor", "--config", &stage.config_file(1), "--json"]).await?;
    ensure!(ended.out.contains("1 of at most 1, limited by [client] max_connections"), "{ended:?}");

    drop(alice);
    until("the place is free again", async || Ok(stage.logged_in("bob", "desk", 1).await.is_ok())).await?;
    Ok(())
}
