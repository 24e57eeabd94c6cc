//! One node in a container becomes three, and is backed up, by the commands of the manual. Podman takes Docker's commands. It runs
//! under `just journeys`.

use anyhow::{Context, Result, ensure};
use node_control::local::find_binary;
use serde_json::Value;
use tests::developer::repository;
use tests::machine::{ImageStorage, Machine, Network, manual_block, output};

use super::office::{Door, Office};

const PAGE: &str = "operate/install-container.md";

/// These machines have no D-Bus and cannot hand out control groups. Publishing a port changes settings of the machine's own network.
const PODMAN_AS_DOCKER: &str = r#"
mkdir -p /var/lib/containers
mount -t tmpfs none /var/lib/containers
printf '%s\n' '[containers]' 'cgroups = "disabled"' 'log_driver = "k8s-file"' \
    '[engine]' 'cgroup_manager = "cgroupfs"' 'events_logger = "file"' >/etc/containers/containers.conf
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,rw /proc/sys/net
ln -sf podman /usr/bin/docker
docker load --quiet --input image.tar
"#;

fn make_image(network: &Network) -> Result<()> {
    let program = find_binary().context("cargo build -p campanile")?;
    let storage = ImageStorage::new()?;
    let mut build = storage.command(&repository().join("node/deploy/container/build.sh"));
    output(build.arg(&program).arg("localhost/campanile").arg(network.shared.join("image.tar")))?;
    std::fs::copy(program, network.shared.join("campanile"))?;
    Ok(())
}

async fn machine(network: &Network, number: u8) -> Result<Machine> {
    let machine = network.boot(number).await?;
    machine.shell(PODMAN_AS_DOCKER)?;
    Ok(machine)
}

fn install(machine: &Machine) -> Result<Office> {
    // Without a terminal, a password is a line of standard input.
    let commands = manual_block(PAGE, "cluster init --nodes 1")?;
    machine.shell(&commands.replace("docker exec -it", "echo a long password | docker exec -i"))?;
    machine.shell(
        "docker cp chat:/var/lib/campanile/ca.pem trusted.pem; docker cp chat:/var/lib/campanile/apps/main.key .",
    )?;
    let key = machine.shell("docker exec chat campanile app api-key create main --name office --all-scopes --json")?;
    let key: Value = serde_json::from_str(&key)?;
    let door = Door { from: machine, host: "127.0.0.1:7411" };
    let mut office = Office::open(door, key["key"].as_str().context("a key")?)?;
    office.chat(door, 3)?;
    office.send_picture(door)?;
    Ok(office)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_in_a_container_becomes_three_and_is_backed_up() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let network = Network::new(dir.path())?;
    make_image(&network)?;
    let first = machine(&network, 1).await?;
    let mut office = install(&first)?;

    first.follow(PAGE, "node listen --on")?;
    let others = [machine(&network, 2).await?, machine(&network, 3).await?];
    for other in &others {
        other.follow(PAGE, "node join")?;
    }
    first.shell("docker exec chat campanile cluster status --wait")?;
    let door = Door { from: &others[0], host: "10.0.0.3:7411" };
    office.chat(door, 3)?;

    first.follow(PAGE, "backup key new")?;
    first.follow(PAGE, "backup run")?;
    let drill = first.shell("./campanile backup drill /mnt/disk/backups --key /etc/campanile-backup/backup.key")?;
    ensure!(drill.contains("conversation"), "{drill}");

    drop(first);
    office.chat(door, 3)?;
    office.finds_everything(door)
}
