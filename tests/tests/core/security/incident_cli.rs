//! `campanile incident` and `campanile security rules` as people type them, on real nodes.

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tests::cli::{Operator, campanile, done, refused};
use tests::{TestStage, until};

/// A line that says what to type next, as a shell would take it.
fn typed(line: &str) -> Vec<String> {
    let command = line.split_once("campanile ").map_or("", |(_, command)| command);
    let mut words = vec![String::new()];
    for (place, part) in command.split('\'').enumerate() {
        match place % 2 {
            1 => words.last_mut().expect("there is one").push_str(part),
            _ => {
                for (number, word) in part.split(' ').enumerate() {
                    if number > 0 {
                        words.push(String::new());
                    }
                    words.last_mut().expect("there is one").push_str(word);
                }
            }
        }
    }
    words.retain(|word| !word.is_empty());
    words
}

/// Types what a line says.
async fn obeys(text: &str, mark: &str) -> Result<String> {
    let line = text.lines().find(|line| line.contains(mark)).with_context(|| format!("{mark:?} in {text}"))?;
    let words = typed(line);
    done(&words.iter().map(String::as_str).collect::<Vec<_>>()).await
}

/// The node keeps an exported package encrypted for the cluster. Its keys open that copy, unless it was changed.
async fn opens_the_kept_copy(stage: &TestStage, exported: &str) -> Result<()> {
    let config = stage.config_file(1);
    let opened = stage.cluster.dir().join("opened.tar.gz");
    let to = opened.display().to_string();
    // Playbooks may have made packages, too.
    for entry in std::fs::read_dir(stage.cluster.config(1)?.node.data_dir.join("evidence"))? {
        let kept = entry?.path().display().to_string();
        if !kept.ends_with(".age") {
            continue;
        }
        let open = ["evidence", "open", "--config", &config, &kept, "--to", &to];
        let said = done(&open).await?;
        let is_exported = std::fs::read(&opened)? == std::fs::read(exported)?;
        ensure!(obeys(&said, "evidence verify").await?.contains("records verified"), "{said}");
        refused(&open, 3, "cannot write").await?;
        std::fs::remove_file(&opened)?;
        if is_exported {
            let mut bytes = std::fs::read(&kept)?;
            *bytes.last_mut().context("a package")? ^= 1;
            let changed = format!("{exported}.changed");
            std::fs::write(&changed, bytes)?;
            refused(&["evidence", "open", "--config", &config, &changed, "--to", &to], 1, "cannot open").await?;
            ensure!(!opened.exists(), "the beginning of a changed package is left");
            return Ok(());
        }
    }
    anyhow::bail!("the node has no copy of the exported package")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_incident_goes_from_its_declaration_to_its_end_by_what_the_screen_says() -> Result<()> {
    let stage = TestStage::guarded(1, 1).await?;
    let ann = Operator::hired(&stage, "ann", "security", 1).await?;
    let why = "a laptop with an export was stolen";
    let declare = ["incident", "declare", "--category", "DS", "--level", "III", "--subjects", "3", "--reason", why];
    let declared = ann.does(&declare).await?;
    ensure!(declared.starts_with("incident 1: level III (yellow), declared"), "{declared}");
    let owes = async || Ok(ann.does(&["incident", "show", "1"]).await?.contains("DUTIES"));
    until("what is owed is on record", owes).await?;
    let shown = ann.does(&["incident", "show", "1"]).await?;
    for said in ["DECLARED", "3 people affected", "a laptop with an export was stolen", "  in "] {
        ensure!(shown.contains(said), "{said:?} in {shown}");
    }

    // As strict as the state machine, and it says what goes.
    let reason = ["--reason", "x"];
    let step = |to| [&["incident", "move", "1", to], &reason[..]].concat();
    ann.is_refused(&step("recovered"), 5, "the next stage can be contained or false_positive").await?;
    ann.is_refused(&["incident", "move", "1", "contained"], 2, "--reason").await?;
    ann.is_refused(&["incident", "move", "1", "contained", "--reason", " "], 5, "reason: expected a text").await?;
    ann.is_refused(&step("false_positive"), 2, "--yes confirms").await?;
    ann.is_refused(&["incident", "fulfil", "1", "tea", "--reference", "x"], 5, "has no duty tea").await?;
    for stage in ["contained", "eradicated", "recovered", "reviewed"] {
        ann.does(&step(stage)).await?;
    }
    ann.is_refused(&[&["incident", "close", "1", "--yes"], &reason[..]].concat(), 5, "open duties").await?;
    let mut text = ann.does(&["incident", "show", "1"]).await?;
    while text.contains("incident fulfil") {
        obeys(&text, "incident fulfil").await?;
        text = ann.does(&["incident", "show", "1"]).await?;
    }
    ann.does(&[&["incident", "close", "1", "--yes"], &reason[..]].concat()).await?;
    ensure!(ann.does(&["incident", "list"]).await?.contains("no incident is open"));

    let again = ann.does(&[&["incident", "reopen", "1"], &reason[..]].concat()).await?;
    ensure!(again.contains("reopened"), "{again}");
    let photo = stage.cluster.dir().join("photo.jpg");
    std::fs::write(&photo, "evidence")?;
    ann.does(&["incident", "note", "1", "called the hoster", "--evidence", &photo.display().to_string()]).await?;
    let view = ann.asks(&["incident", "show", "1"]).await?;
    let last = view["lines"]
        .as_array()
        .and_then(|lines| lines.iter().rfind(|line| line["by"]["Person"].is_string()))
        .context("lines")?;
    // sha256sum says so of the file.
    assert_eq!(last["evidence"][0], "ee8250fb76e094b34b471f13a73dbbe51d1ae142e9df59d7c0d31ec20f0a0a8e");
    assert_eq!((&last["words"]["text"], &last["by"]["Person"]), (&"called the hoster".into(), &"ann".into()));

    let package = stage.cluster.dir().join("package.tar.gz").display().to_string();
    let exported = ann.does(&["incident", "export", "1", "--to", &package]).await?;
    ensure!(obeys(&exported, "evidence verify").await?.contains("records verified"), "{exported}");
    opens_the_kept_copy(&stage, &package).await?;
    ann.is_refused(&["incident", "export", "1", "--to", &package], 3, "cannot write").await?;
    ensure!(ann.does(&["incident", "show", "1"]).await?.contains("staff ann"), "who has a copy is in its history");

    // Only the recipient can open it.
    let sealed = format!("{package}.age");
    let reader = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";
    let exported = ann.does(&["incident", "export", "1", "--to", &sealed, "--for", reader]).await?;
    ensure!(exported.contains("age --decrypt"), "{exported}");
    ensure!(std::fs::read(&sealed)?.starts_with(b"age-encryption.org/v1\n-> X25519 "));
    refused(&["evidence", "verify", &sealed], 1, "package is sealed").await?;
    ann.is_refused(&["incident", "export", "1", "--for", "ann@example.org"], 2, "not a recipient").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_level_falls_by_two_people_and_two_incidents_become_one_by_people_with_reasons() -> Result<()> {
    let stage = TestStage::guarded(1, 1).await?;
    let ann = Operator::hired(&stage, "ann", "security", 1).await?;
    let ben = Operator::hired(&stage, "ben", "security", 1).await?;
    for (category, level) in [("NA", "III"), ("NA", "II")] {
        let declare = ["incident", "declare", "--category", category, "--level", level, "--reason", "x"];
        ann.does(&declare).await?;
    }
    ann.is_refused(&["incident", "grade", "2", "--level", "IV"], 2, "--reason").await?;
    let lower = ["incident", "grade", "2", "--level", "IV", "--reason", "test accounts only"];
    let root = stage.config_file(1);
    refused(&[&lower[..], &["--config", &root]].concat(), 5, "lowering a level needs two people").await?;
    let asked = ann.does(&lower).await?;
    ensure!(asked.contains("level II (orange)") && asked.contains("ann wants level IV"), "{asked}");
    let agree = ["incident", "approve", "2", "--reason", "I looked them up"];
    ann.is_refused(&agree, 5, "another person has to").await?;
    ben.does(&["incident", "refuse", "2", "level", "--reason", "one is real"]).await?;
    ben.is_refused(&agree, 2, "no such approval is pending").await?;
    ann.does(&lower).await?;
    let shown = ben.does(&["incident", "show", "2"]).await?;
    ensure!(shown.contains("ann wants level IV: a second person must agree"), "{shown}");
    let graded = ben.does(&agree).await?;
    ensure!(graded.contains("level IV (blue)"), "{graded}");
    let history = ben.does(&["incident", "show", "2"]).await?;
    for said in ["test accounts only", "one is real", "I looked them up"] {
        ensure!(history.contains(said), "{said:?} in {history}");
    }
    let merge = ["incident", "merge", "1", "2", "--reason", "the same attacker"];
    ann.is_refused(&merge, 2, "permanently merged").await?;
    ann.does(&[&merge[..], &["--yes"]].concat()).await?;
    let one = ann.asks(&["incident", "show", "1"]).await?;
    let two = ann.asks(&["incident", "show", "2"]).await?;
    assert_eq!((&one["stage"], &one["into"], &two["level"]), (&"merged".into(), &2.into(), &"III".into()));
    ann.is_refused(&["incident", "reopen", "1", "--reason", "x"], 5, "not merged").await?;
    ann.is_refused(&["incident", "show", "9"], 5, "there is no incident 9").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_step_that_waits_is_approved_by_two_people_and_not_by_root() -> Result<()> {
    let stage = TestStage::guarded(1, 1).await?;
    let ann = Operator::hired(&stage, "ann", "security", 1).await?;
    let ben = Operator::hired(&stage, "ben", "security", 1).await?;
    // Plays a drill whose playbook asks for approvals.
    let drill = ["incident", "drill", "--playbook", "pb.tenant_breach", "--keep", "--wait", "30s"];
    let ended = campanile(&ann.with(&drill)).await?;
    ensure!(ended.out.contains("pb.tenant_breach  opened"), "{ended:?}");
    let waits = async || Ok(ann.does(&["incident", "show", "1"]).await?.contains("WAITS FOR APPROVAL"));
    until("a step waits for people", waits).await?;
    let shown = ann.does(&["incident", "show", "1"]).await?;
    ensure!(shown.contains("DRILL: no real user") && shown.contains("0 of 2 approvals"), "{shown}");
    let approve = ["incident", "approve", "1", "--reason", "seen the log"];
    let config = stage.config_file(1);
    let root = [&approve[..], &["--config", &config]].concat();
    refused(&root, 5, "needs a personal account").await?;
    obeys(&shown, "incident approve").await?;
    let again = ann.does(&approve).await?;
    ensure!(again.contains("as it was"), "no officer approves twice: {again}");
    ensure!(ann.does(&["incident", "show", "1"]).await?.contains("1 of 2 approvals (ann)"));
    ben.does(&approve).await?;
    let goes_on = async || Ok(!ben.does(&["incident", "show", "1"]).await?.contains("WAITS FOR APPROVAL"));
    until("it goes on", goes_on).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_muted_rule_is_heard_on_no_node_until_it_is_unmuted() -> Result<()> {
    let stage = TestStage::guarded(3, 1).await?;
    let ann = Operator::hired(&stage, "ann", "security", 1).await?;
    let ben = Operator::hired(&stage, "ben", "security", 2).await?;
    ann.is_refused(&["security", "mute", "X99", "--for", "1h", "--reason", "x"], 5, "there is no rule X99").await?;
    ann.does(&["security", "mute", "A03", "--for", "1h", "--reason", "load test"]).await?;
    let mutes = ben.asks(&["security", "rules"]).await?["mutes"].clone();
    assert_eq!((&mutes[0]["rule"], &mutes[0]["owner"]), (&"A03".into(), &"ann".into()));
    // What is found of it is counted as muted, and opens no incident.
    let drill = ["incident", "drill", "--playbook", "pb.stuffing", "--wait", "2s", "--json"];
    let found = async || {
        let rows: Value = serde_json::from_str(&campanile(&ann.with(&drill)).await?.out)?;
        Ok(rows[0]["took_ms"].is_u64())
    };
    until("it is muted on every node", async || Ok(!found().await?)).await?;
    ensure!(ben.does(&["security", "unmute", "A03"]).await?.contains("no longer muted"));
    until("it is heard again", found).await
}
