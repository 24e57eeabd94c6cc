//! An attacker who can write a node's state moves users' sealed texts elsewhere, with valid outer seals: another
//! user's, another app's, another field's, one with a bit flipped. None is shown, each is counted, and there is an incident.

use anyhow::{Context, Result, ensure};
use campanile_client::chat::user::Profile;
use chat::ids::{AppId, ShardId};
use chat::sealed::SealedText;
use node_control::keys::KeysStatus;
use serde_json::json;
use storage::{Engine, TextKind, Texts};
use tests::person::namesake;
use tests::{DEADLINE, TestStage, app, has_incident, until, user};

const SHARDS: u16 = 2;

/// Names of equal lengths: their places in a record are, too.
const NAMES: [&str; 3] = ["Alice of main", "Bobby of main", "Alice of shop"];
const AVATAR: &str = "avatar/of/her";

/// Puts the second text into the place of the first, wherever that is stored; how often it was.
fn replace(engine: &Engine, changes: &[(SealedText, String)]) -> Result<usize> {
    let mut replaced = 0;
    for shard in 0..=SHARDS {
        let state = engine.state(ShardId(shard))?;
        let mut writes = Vec::new();
        let mut after = None;
        loop {
            let page = state.scan(b"", after.as_deref(), 1_000)?;
            let Some((last, _)) = page.last() else { break };
            after = Some(last.clone());
            for (key, value) in page {
                let mut changed = value.to_vec();
                for (old, new) in changes {
                    let old = old.as_str().as_bytes();
                    // Where it stood before anything was changed.
                    if let Some(at) = value.windows(old.len()).position(|window| window == old) {
                        changed[at..at + old.len()].copy_from_slice(new.as_bytes());
                        replaced += 1;
                    }
                }
                if changed != value {
                    writes.push((key, Some(changed.into())));
                }
            }
        }
        state.diverge(writes)?;
    }
    Ok(replaced)
}

/// The same text with one bit of what it encodes flipped.
fn flipped(sealed: &SealedText) -> String {
    let mut text = sealed.as_str().to_owned().into_bytes();
    let middle = text.len() / 2;
    // "A" is 0 in base64, and "B" 1.
    text[middle] = if text[middle] == b'A' { b'B' } else { b'A' };
    String::from_utf8_lossy(&text).into_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sealed_text_opens_at_its_place_alone() -> Result<()> {
    let mut stage = TestStage::start(1, SHARDS).await?;
    let (alice, _alices) = stage.connect("alice", &[1]).await?;
    let (bob, _bobs) = stage.connect("bob", &[1]).await?;
    let token = namesake(&stage, "shop").await?;
    let mut other = stage.let_in(&token, "desk", 1).await?;
    let fields = [("motto".to_owned(), "as it was".to_owned())].into();
    alice.set_profile(Profile { name: NAMES[0].to_owned(), avatar: AVATAR.to_owned(), fields }).await?;
    bob.set_profile(Profile { name: NAMES[1].to_owned(), ..Profile::default() }).await?;
    other.text(json!({"type": "set_profile", "id": 2, "profile": {"name": NAMES[2]}}).to_string()).await?;
    ensure!(other.frame().await?["type"] != "error");
    drop((alice, bob, other));

    stage.cluster.stop(1, DEADLINE).await?;
    {
        let config = stage.cluster.config(1)?;
        let keys = config.load_keys()?;
        let texts = Texts::new(config.open_vault(&keys)?);
        let shop = AppId::new("shop")?;
        let sealed =
            |app: &AppId, name: &str, field, text| texts.seal(app, &user(name), TextKind::Profile(field), text);
        let alices = sealed(&app(), "alice", "name", NAMES[0])?;
        let bobs = sealed(&app(), "bob", "name", NAMES[1])?;
        let others = sealed(&shop, "alice", "name", NAMES[2])?;
        let avatar = sealed(&app(), "alice", "avatar", AVATAR)?;
        let changes = [
            (alices.clone(), bobs.as_str().to_owned()),
            (bobs, others.as_str().to_owned()),
            (others.clone(), flipped(&others)),
            (avatar, alices.as_str().to_owned()),
        ];
        let engine = Engine::open(config.storage_options(&keys))?;
        let replaced = replace(&engine, &changes)?;
        engine.close();
        ensure!(replaced == changes.len(), "{replaced} texts were found");
    }
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;

    let (alice, _alices) = stage.connect("alice", &[1]).await?;
    let shown = alice.profiles(vec![user("alice"), user("bob")]).await?;
    let [hers, his] = &shown[..] else { anyhow::bail!("{shown:?}") };
    ensure!(hers.profile.name.is_empty() && hers.profile.avatar.is_empty(), "{hers:?}");
    ensure!(hers.profile.fields["motto"] == "as it was" && his.profile.name.is_empty(), "{shown:?}");
    let mut other = stage.let_in(&token, "desk", 1).await?;
    other.text(json!({"type": "profiles", "id": 2, "users": ["alice"]}).to_string()).await?;
    let answer = other.frame().await?;
    ensure!(answer["profiles"][0]["name"] == "", "{answer}");

    let status: KeysStatus = stage.cluster.admin(1)?.get("/v1/keys").await?;
    ensure!(status.unopened == 4, "{status:?}");
    for _ in 0..3 {
        alice.profiles(vec![user("alice"), user("bob")]).await.context("again")?;
    }
    until("there is an incident", async || has_incident(&stage, "K02").await).await
}
