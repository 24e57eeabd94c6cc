//! `backup run --copy-with` keeps one slot whole, and tells the operator and the nodes about a copy that has failed.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use anyhow::{Result, ensure};
use node_base::clock::unix_ms;
use tests::cli::campanile;
use tests::until;

use super::site::{Site, json_of, text};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_slot_changes_only_after_a_success_and_a_failure_is_reported() -> Result<()> {
    let mut site = Site::start().await?;
    site.write(3_000).await?;
    let config = site.stage.config_file(1);
    let doctor = async || -> Result<String> { Ok(campanile(&["doctor", "--config", &config]).await?.out) };
    let program = site.temp.path().join("copy it");
    let with_program = ["--copy-with", &text(&program)];
    let absent = site.run(&site.backups(), &with_program).await?;
    ensure!(absent.code == Some(1) && absent.err.contains("was made, but not copied"), "{absent:?}");
    ensure!(doctor().await?.contains("every off-site copy has failed"));
    let metrics = site.stage.cluster.admin(1)?.metrics().await?;
    ensure!(metrics.contains("part=\"elsewhere\"} 0"), "the alert needs a time: {metrics}");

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
    let found = doctor().await?;
    ensure!(!found.contains("off-site copy has failed") && !found.contains("only to the node's own disk"), "{found}");
    let switched_off = site.run(&site.backups(), &["--copy-with", ""]).await?;
    ensure!(switched_off.code == Some(0) && json_of(&switched_off)?["copied_to"].is_null(), "{switched_off:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_backup_on_a_new_disk_is_newer_than_the_last_of_the_old_one() -> Result<()> {
    let mut site = Site::start().await?;
    let slots = tempfile::tempdir()?;
    site.back_up_on(1).await?;
    fs::rename(site.back_up_on(2).await?, slots.path().join("b"))?;
    fs::remove_dir_all(site.backups())?;
    fs::create_dir(site.backups())?;
    // The numbers follow the clock, and the old disk has used two.
    let later_ms = unix_ms() + 2_000;
    site.write(3_000).await?;
    until("two seconds have passed", async || Ok(unix_ms() > later_ms)).await?;
    fs::rename(site.back_up_on(3).await?, slots.path().join("a"))?;
    site.restores_whole(slots.path()).await
}
