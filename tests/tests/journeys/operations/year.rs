//! An operator's year with the Debian package, on four machines, by the commands of the manual. Needs root, systemd and the programs in
//! systemd, faketime and three proxies.
//!
//! The year begins with the last release if `CAMPANILE_RELEASED` names a directory with its package, as under
//! `just journeys operations`.

mod containers;
mod office;

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use node_control::local::find_binary;
use serde_json::Value;
use tests::developer::repository;
use tests::figures::figure;
use tests::machine::{Machine, Network, manual_block, output};
use tests::{sized, until};

use office::{Door, Office, PEOPLE};

const INSTALL: &str = "operate/install-debian.md";
const BACKUP: &str = "operate/backup.md";
const RESTORE: &str = "operate/restore.md";
const CONFIG: &str = "/etc/campanile/campanile.toml";
const CLUSTER: &str = "/var/lib/campanile/cluster";
const NAME: &str = "chat.example.org";
/// The packages, as the manual calls them.
const FIRST: &str = "campanile_0.10.0-1_amd64.deb";
const LATER: &str = "campanile_0.11.0-1_amd64.deb";
const INSTALL_LATER: &str = "./campanile_0.11.0";
const PROCESS: &str = "systemctl show --property MainPID campanile";

/// The samples for proxies: the command that starts each one, and the one that ends it.
const PROXIES: [(&str, &str); 4] = [
    ("caddy start --adapter caddyfile --config Caddyfile >caddy.log 2>&1", "caddy stop"),
    ("haproxy -D -p /run/proxy.pid -f proxy/haproxy.cfg", "kill $(cat /run/proxy.pid)"),
    ("haproxy -D -p /run/proxy.pid -f proxy/haproxy-tls.cfg", "kill $(cat /run/proxy.pid)"),
    ("cp proxy/nginx.conf /etc/nginx/conf.d/campanile.conf; nginx", "nginx -s stop"),
];

/// The people who say something after each step.
fn some() -> usize {
    sized(2, PEOPLE)
}

/// Makes the first package and the later one, and puts a program and the samples for proxies beside them.
fn make_packages(dir: &Path) -> Result<()> {
    let program = find_binary().context("cargo build -p campanile")?;
    let deploy = repository().join("node/deploy");
    let quickly = |command: &mut Command| output(command.env("DPKG_DEB_COMPRESSOR_TYPE", "none").current_dir(dir));
    quickly(Command::new(deploy.join("debian/build.sh")).arg(program).arg(FIRST))?;
    let later = format!(
        "dpkg-deb --raw-extract {FIRST} later; sed -i 's/^Version: .*/Version: 999.0-1/' later/DEBIAN/control
         dpkg-deb --build later {LATER}; mv later/usr/bin/campanile .; rm -r later"
    );
    quickly(Command::new("sh").args(["-ec", &later]))?;
    quickly(Command::new("cp").arg("-r").arg(deploy.join("proxy")).arg("."))?;
    if let Some(released) = std::env::var_os("CAMPANILE_RELEASED") {
        fs::copy(Path::new(&released).join("campanile.deb"), dir.join(FIRST))?;
    }
    Ok(())
}

async fn machine(network: &Network, number: u8) -> Result<Machine> {
    let machine = network.boot(number).await?;
    // Reading the lists of all packages takes apt seconds.
    machine.shell("mount -t tmpfs none /var/lib/apt/lists; mkdir -p /var/lib/campanile")?;
    machine.shell("mount -t tmpfs -o size=4G,mode=755 none /var/lib/campanile")?;
    Ok(machine)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_lost_in_an_operators_year() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let network = Network::new(dir.path())?;
    make_packages(&network.shared)?;
    let mut first = machine(&network, 1).await?;
    let mut office = install(&first)?;
    upgrade(&first, &mut office, &network.shared).await?;
    fill_the_disk(&first, &mut office).await?;

    let mut others = [machine(&network, 2).await?, machine(&network, 3).await?];
    grow(&first, &others, &mut office)?;
    let mut proxy = machine(&network, 10).await?;
    try_proxies(&proxy, [&first, &others[0], &others[1]], &mut office).await?;
    back_up_nightly(&first, Door { from: &proxy, host: NAME }, &mut office)?;

    let [second, third] = &mut others;
    let_a_year_pass(&mut proxy, [&mut first, second, third]).await?;
    let door = Door { from: &proxy, host: NAME };
    office.chat(door, some())?;
    office.send_picture(door)?;
    first.shell("systemctl start campanile-backup")?;
    let in_backup = office.said.len();

    drop(first);
    office.chat(door, some())?;
    office.finds_everything(door)?;

    drop(others);
    office.said.truncate(in_backup);
    restore(&proxy, &mut office)?;
    remove(&proxy)
}

/// From the package to people who chat.
fn install(machine: &Machine) -> Result<Office> {
    let begun = Instant::now();
    // Without a terminal, a password is a line of standard input.
    let commands = manual_block(INSTALL, "./campanile_0.10.0")?;
    let printed = machine.shell(&commands.replace("sudo campanile", "echo a long password | sudo campanile"))?;
    ensure!(printed.contains("campanile user add alice"), "{printed}");
    machine.shell(&format!("cp {CLUSTER}/ca.pem trusted.pem; cp {CLUSTER}/apps/main.key ."))?;
    machine.shell(
        "curl --silent --fail --cacert trusted.pem https://127.0.0.1:7411/ | grep -qi '<!doctype html'
         umask 077; echo a long password > password
         campanile send --url wss://127.0.0.1:7411 --ca trusted.pem --user alice --password-file password --to bob hello",
    )?;
    figure("from `apt install` to the chat page and a first message", format!("{:.1?}", begun.elapsed()))?;
    let status = machine.shell("systemctl show --property StatusText campanile")?;
    ensure!(status.contains("serving clients at 127.0.0.1:7411"), "{status}");

    let key: Value =
        serde_json::from_str(&machine.shell("campanile app api-key create main --name office --all-scopes --json")?)?;
    let door = Door { from: machine, host: "127.0.0.1:7411" };
    let mut office = Office::open(door, key["key"].as_str().context("a key")?)?;
    office.chat(door, PEOPLE)?;
    office.send_picture(door)?;
    Ok(office)
}

/// One person writes all the time while the program is exchanged, and another one misses nothing.
async fn upgrade(machine: &Machine, office: &mut Office, shared: &Path) -> Result<()> {
    let door = Door { from: machine, host: "127.0.0.1:7411" };
    let received = shared.join("received");
    let notes = shared.join("notes");
    let mut tail = machine.command(&format!("exec ./campanile tail {} --json", door.login(1)));
    let mut tail = tail.stdout(File::create(&received)?).stderr(File::create(&notes)?).spawn()?;
    until("the reader follows", async || Ok(fs::read_to_string(&notes)?.contains("following"))).await?;

    let process = machine.shell(PROCESS)?;
    let before = office.said.len();
    let is_upgraded = AtomicBool::new(false);
    thread::scope(|scope| {
        let writing = scope.spawn(|| {
            while !is_upgraded.load(Ordering::Relaxed) {
                office.chat(door, 1)?;
            }
            anyhow::Ok(())
        });
        let installed = machine.follow(INSTALL, INSTALL_LATER);
        is_upgraded.store(true, Ordering::Relaxed);
        writing.join().expect("it does not panic").and(installed)
    })?;
    ensure!(machine.shell(PROCESS)? != process, "the old program still runs");
    let sent = &office.said[before..];
    until("the reader has everything", async || Ok(texts(&received)?.len() >= sent.len())).await?;
    assert_eq!(texts(&received)?, sent);
    tail.kill()?;
    tail.wait()?;
    machine.shell(&(manual_block(INSTALL, "cluster upgrade")?.trim_end().to_owned() + " --yes"))?;
    office.finds_everything(door)
}

fn texts(received: &Path) -> Result<Vec<String>> {
    let lines = fs::read_to_string(received)?;
    let whole = lines.split_inclusive('\n').filter(|line| line.ends_with('\n'));
    let events = whole.map(serde_json::from_str).collect::<Result<Vec<Value>, _>>()?;
    Ok(events.iter().filter_map(|event| event["body"]["text"].as_str().map(str::to_owned)).collect())
}

/// The node says that it cannot store, goes on reading, and takes messages again once there is room.
async fn fill_the_disk(machine: &Machine, office: &mut Office) -> Result<()> {
    let door = Door { from: machine, host: "127.0.0.1:7411" };
    machine.shell("mount -o remount,size=400M /var/lib/campanile")?;
    until("the node is not ready", async || Ok(machine.shell("campanile node health").is_err())).await?;
    let health = machine.shell("campanile node health 2>&1 || true")?;
    ensure!(health.contains("disk"), "{health}");
    let refusal = office.try_once(door)?;
    ensure!(refusal["name"] == "storage_full" && refusal["effect"] == "none", "{refusal}");
    office.finds_everything(door)?;
    machine.shell("mount -o remount,size=4G /var/lib/campanile")?;
    until("the node is ready", async || Ok(machine.shell("campanile node health").is_ok())).await?;
    office.chat(door, some())
}

/// One node becomes three.
fn grow(first: &Machine, others: &[Machine; 2], office: &mut Office) -> Result<()> {
    first.follow(INSTALL, "node listen")?;
    first.follow(INSTALL, "join-token")?;
    for other in others {
        other.follow(INSTALL, INSTALL_LATER)?;
        other.follow(INSTALL, "node join")?;
    }
    first.follow(INSTALL, "status --wait")?;
    let door = Door { from: first, host: "10.0.0.3:7411" };
    office.chat(door, some())?;
    office.finds_everything(door)
}

/// People chat through each sample while a node is drained. nginx stays.
async fn try_proxies(proxy: &Machine, nodes: [&Machine; 3], office: &mut Office) -> Result<()> {
    for node in nodes {
        let settings = format!("url = \"wss://{NAME}\"\\nproxies = [\"10.0.0.10\"]");
        node.shell(&format!("sed -i '/^\\[client\\]/a {settings}' {CONFIG}; systemctl restart campanile"))?;
    }
    proxy.shell(&format!(
        "echo 10.0.0.10 {NAME} >> /etc/hosts
         openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 800 -subj /CN={NAME} \
             -addext subjectAltName=DNS:{NAME} -addext basicConstraints=critical,CA:FALSE \
             -out /etc/ssl/{NAME}.pem -keyout /etc/ssl/private/{NAME}.key
         cat /etc/ssl/{NAME}.pem /etc/ssl/private/{NAME}.key > /etc/haproxy/{NAME}.pem
         for dir in ssl haproxy caddy; do cp trusted.pem /etc/$dir/campanile-ca.pem; done
         cat /etc/ssl/{NAME}.pem >> trusted.pem
         sed '/^{NAME} {{/a tls /etc/ssl/{NAME}.pem /etc/ssl/private/{NAME}.key' proxy/Caddyfile > Caddyfile"
    ))?;
    for number in 1..=3 {
        let ask = format!("curl --fail --cacert trusted.pem --connect-to ::10.0.0.{number}:7411 https://{NAME}/readyz");
        until("each node has certified the new name", async || Ok(proxy.shell(&ask).is_ok())).await?;
    }
    nodes[0].shell("campanile node drain --over 1")?;
    let door = Door { from: proxy, host: NAME };
    let mut running = None;
    for (start, stop) in PROXIES {
        if let Some(stop) = running.replace(stop) {
            stop_proxy(proxy, stop).await?;
        }
        proxy.shell(start)?;
        office.chat(door, some()).context(start)?;
        office.send_picture(door).context(start)?;
    }
    nodes[0].shell("campanile node resume")?;
    let logins = nodes[1].shell("campanile doctor || true")?;
    ensure!(!logins.contains("proxies"), "{logins}");
    office.finds_everything(door)
}

async fn stop_proxy(proxy: &Machine, stop: &str) -> Result<()> {
    proxy.shell(stop)?;
    until("the port is free", async || Ok(proxy.shell("ss -Htln sport = :443")?.is_empty())).await
}

/// Two nights and a Sunday.
fn back_up_nightly(machine: &Machine, door: Door<'_>, office: &mut Office) -> Result<()> {
    machine.shell("mkdir -p /mnt/disk/backups")?;
    let settings = manual_block(BACKUP, "CAMPANILE_BACKUP_DIR")?;
    machine.shell(&format!("echo '{settings}' > /etc/default/campanile-backup"))?;
    machine.follow(BACKUP, "systemctl start campanile-backup")?;
    let owners = machine.shell(
        "cd /etc/campanile; touch copied.secret; systemctl restart campanile; stat -c %U backup.key copied.secret",
    )?;
    ensure!(owners == "root\ncampanile\n", "the node gets what root copied, but not the backup key: {owners}");
    machine.shell("cp /etc/campanile/backup.key .; systemctl is-active campanile-backup.timer")?;
    office.chat(door, some())?;
    machine.shell("systemctl start campanile-backup; systemctl start campanile-backup-drill")?;
    let journal = machine.shell("journalctl --unit 'campanile-backup*' --output cat")?;
    ensure!(journal.contains("2 backups kept, 0 removed") && journal.contains("can be restored"), "{journal}");
    Ok(())
}

/// All machines are off, and start 380 days later: their certificates end in two weeks, and they renew them.
async fn let_a_year_pass(proxy: &mut Machine, mut nodes: [&mut Machine; 3]) -> Result<()> {
    let library = tests::faketime::library()?;
    let clock =
        [&format!("LD_PRELOAD={library}"), "FAKETIME=+380d", "FAKETIME_DONT_FAKE_MONOTONIC=1"].map(str::to_owned);
    stop_proxy(proxy, "nginx -s stop").await?;
    proxy.set_environment(&clock)?;
    proxy.shell("nginx -g 'env FAKETIME; env FAKETIME_DONT_FAKE_MONOTONIC;'")?;
    for node in &mut nodes {
        node.shell("systemctl stop campanile")?;
        node.set_environment(&clock)?;
    }
    let doctor = nodes[0].shell("campanile doctor || true")?;
    ensure!(doctor.lines().any(|line| line.contains("certificates") && line.contains("expires in")), "{doctor}");
    for node in &nodes {
        node.shell("systemctl start --no-block campanile")?;
    }
    // No node knows yet whether a year has passed or its clock is wrong.
    until("the operator confirms the time", async || Ok(nodes[0].shell("campanile node confirm-time --yes").is_ok()))
        .await?;
    for number in 1..=3 {
        let lasts = format!("openssl s_client -connect 10.0.0.{number}:7411 | openssl x509 -checkend 30000000");
        until("each node has renewed its certificate", async || Ok(proxy.shell(&lasts).is_ok())).await?;
    }
    Ok(())
}

/// All nodes are lost. The backups and their key are what is left.
fn restore(machine: &Machine, office: &mut Office) -> Result<()> {
    machine.follow(INSTALL, INSTALL_LATER)?;
    let printed = machine.follow(RESTORE, "sudo campanile backup restore")?;
    ensure!(printed.contains("left to do by hand") && printed.contains(&format!("point wss://{NAME} to")), "{printed}");
    machine.shell("until campanile cluster open; do sleep 1; done; campanile cluster allow-deletion")?;
    machine.shell(&format!(
        "grep -q 10.0.0.10 {CONFIG}; cp $(sed -n 's/^ca = \"\\(.*\\)\"/\\1/p' {CONFIG}) trusted.pem"
    ))?;
    let door = Door { from: machine, host: "127.0.0.1:7411" };
    office.chat(door, some())?;
    office.finds_everything(door)
}

/// People's messages go at a purge, and not before. Without systemd, as in a container, the package starts nothing.
fn remove(machine: &Machine) -> Result<()> {
    machine.shell(&format!("dpkg --remove campanile; test -s {CONFIG}; test -d {CLUSTER}"))?;
    machine.shell("! systemctl is-active campanile")?;
    let left = machine.shell(
        "cp backup.key /etc/campanile; dpkg --purge campanile >&2; find /etc/campanile /var/lib/campanile -mindepth 1",
    )?;
    ensure!(left == "/etc/campanile/backup.key\n", "only the key of the backups stays: {left}");
    let install = format!("unshare --mount sh -ec 'mount -t tmpfs none /run && dpkg --install {LATER}'");
    ensure!(machine.shell(&install)?.contains("campanile node start"));
    machine.shell("systemctl start campanile").map(drop)
}
