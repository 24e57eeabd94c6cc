//! The files of a release can be made again, byte for byte. Needs root, `buildah` and `tests/setup release`.

use std::process::Command;

use anyhow::{Context, Result, ensure};
use node_control::local::find_binary;
use tests::developer::repository;
use tests::machine::{ImageStorage, manual_block, output};

/// Two runs of the one command give the same files, and the manual's commands accept their signed list.
#[test]
fn a_release_is_made_twice_with_the_same_bytes() -> Result<()> {
    let program = find_binary().context("cargo build -p campanile")?;
    let dir = tempfile::tempdir()?;
    let shell = |line: &str| output(Command::new("sh").args(["-ec", line]).current_dir(&dir));
    shell("ssh-keygen -q -t ed25519 -N '' -f release.key")?;
    for to in ["first", "second"] {
        let images = ImageStorage::new()?;
        let mut release = images.command(&repository().join("node/deploy/release.sh"));
        output(release.args(["--sign", "release.key", "--to", to]).arg(&program).current_dir(&dir))?;
    }
    shell("diff --recursive first second")?;
    let check = manual_block("internals/release.md", "-Y verify")?;
    let checked = shell(&format!("cp release.key.pub first; cd first; {check}"))?;
    // The load tester has three files, and is in the release if it lies beside the program.
    let files = if program.canonicalize()?.with_file_name("campanile-bench").exists() { 15 } else { 12 };
    ensure!(checked.matches(": OK").count() == files, "{checked}");
    let version = shell("tar -xf first/campanile-[0-9]*-linux-*.tar.gz; campanile-*/bin/campanile --version")?;
    ensure!(version.contains(env!("CARGO_PKG_VERSION")), "{version}");
    shell("tar -xf first/*-manual.tar.gz; test -s campanile-*-manual/docs/start.html")?;
    Ok(())
}
