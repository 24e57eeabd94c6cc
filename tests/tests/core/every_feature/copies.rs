//! Data that leaves the service as files: a user's copy, a disclosure and an export.

use std::collections::BTreeMap;
use std::io::{Cursor, Read};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use security::evidence::age::{AgeIdentity, AgeOpener};
use serde_json::{Value, json};
use storage::ClusterKey;
use uuid::Uuid;

use super::scene::{Scene, items};

/// The contents of files, by their paths.
pub(super) struct Unpacked(pub(super) BTreeMap<String, String>);

impl Unpacked {
    fn of_zip(bytes: &[u8]) -> Result<Self> {
        let mut archive = zip::ZipArchive::new(Cursor::new(bytes))?;
        let mut files = BTreeMap::new();
        for index in 0..archive.len() {
            let mut file = archive.by_index(index)?;
            let mut content = Vec::new();
            file.read_to_end(&mut content)?;
            files.insert(file.name()?.into_owned(), String::from_utf8_lossy(&content).into_owned());
        }
        Ok(Self(files))
    }

    pub(super) fn of_folder(folder: &Path) -> Result<Self> {
        let read = |path: PathBuf| {
            Ok((path.display().to_string(), String::from_utf8_lossy(&std::fs::read(path)?).into_owned()))
        };
        tests::attachments::all_files(folder)?.into_iter().map(read).collect::<Result<_>>().map(Self)
    }

    pub(super) fn text(&self) -> String {
        self.0.iter().flat_map(|(path, content)| [path.as_str(), content]).collect()
    }

    pub(super) fn json(&self, name: &str) -> Result<Value> {
        let (_, list) = self.0.iter().find(|(path, _)| path.ends_with(name)).with_context(|| format!("no {name}"))?;
        Ok(serde_json::from_str(list)?)
    }
}

pub(super) async fn own_copy(scene: &Scene, name: &str) -> Result<Unpacked> {
    let mut user = scene.user(name).await?;
    let request = json!({"type": "ask_right", "request": Uuid::now_v7(), "right": "access", "auth": user.auth()?});
    let answer = user.does(request).await?;
    let path = answer["archive"].as_str().with_context(|| format!("a copy: {answer}"))?;
    let as_browser = [("accept", "text/html")];
    let (_, _, archive) = Box::pin(scene.backend()?.fetch_as("GET", path, &as_browser)).await?;
    Unpacked::of_zip(&archive)
}

/// One member of staff asks and fetches, and another agrees. Returns the file.
async fn by_two(scene: &Scene, command: &str, wanted: &str, ending: &str) -> Result<PathBuf> {
    scene.run(&format!("{command} ask {wanted} --reason ordered --token-file @pia.token")).await;
    let number = items(&scene.run_json("disclosure list --token-file @sam.token").await?).count();
    scene.run(&format!("{command} agree {number} --token-file @sam.token")).await;
    scene.run(&format!("{command} fetch {number} --to @{number}.{ending} --token-file @pia.token")).await;
    Ok(scene.path(&format!("{number}.{ending}")))
}

pub(super) async fn disclosure(scene: &Scene, name: &str) -> Result<Unpacked> {
    let file = by_two(scene, "disclosure", &format!("{name} --part all --case 17"), "zip").await?;
    Unpacked::of_zip(&std::fs::read(file)?)
}

/// Unpacks an export as the scene's `NAME/export`.
pub(super) async fn export(scene: &Scene, name: &str) -> Result<Unpacked> {
    let identity = AgeIdentity::of_cluster(&ClusterKey::from_bytes([1; 32]))?;
    // The identity's public half. In the part `services`, the tool `age` opens an export.
    let reader = "age1e6ryeapdtz0xrvj2qsmhwem3hyq6p0ue5uy4ny3w5vufqxpz7axscq890u";
    let sealed = std::fs::read(by_two(scene, "export", &format!("--for-reader {reader}"), "age").await?)?;
    let opened = AgeOpener::new(&sealed[..], &identity)?.collect::<Result<Vec<_>, _>>()?.concat();
    tar::Archive::new(&opened[..]).unpack(scene.path(name))?;
    Unpacked::of_folder(&scene.path(name))
}
