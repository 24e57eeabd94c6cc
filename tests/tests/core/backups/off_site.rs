//! `backup run --copy-with` keeps one slot whole, and tells the operator and the nodes about a copy that has failed.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use anyhow::{Result, ensure};
use tests::cli::campanile;

use super::site::{Site, json_of, text};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_slot_changes_only_after_a_success_and_a_failure_is_reported() -> Result<()> {
    let mut site = Site::start().await?;
    site.write(3_000).await?;
    let config = site.stage.config_file(1);
    let is_warned = async || -> Result<bool> {
        Ok(campanile(&["doctor", "--config", &config]).await?.out.contains("not off the node's own disk"))
    };
    let program = site.temp.path().join("copy it");
    let with_program = ["--copy-with", &text(&program)];
    let absent = site.run(&site.backups(), &with_program).await?;
    ensure!(absent.code == Some(1) && absent.err.contains("was made, but not copied"), "{absent:?}");
    ensure!(is_warned().await?);

    for (code, slot) in [(0, "a"), (3, "b"), (3, "b"), (0, "b"), (0, "a")] {
        fs::write(&program, format!("#!/bin/sh\ntest -f \"$1/manifest\" && echo \"got $2 $3\"\nexit {code}\n"))?;
        fs::set_permissions(&program, fs::Permissions::from_mode(0o700))?;
        let ended = site.run(&site.backups(), &with_program).await?;
        let report = json_of(&ended)?;
        let cluster = &site.stage.cluster.config(1)?.cluster.id;
        ensure!(ended.err.contains(&format!("got {slot} {cluster}\n")), "{ended:?}");
        let expected = if code == 0 { (Some(0), Some(slot)) } else { (Some(1), None) };
        ensure!((ended.code, report["copied_to"].as_str()) == expected, "{ended:?}");
    }
    ensure!(!is_warned().await?);
    Ok(())
}
