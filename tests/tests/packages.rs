//! The Debian package on a machine of its own: systemd in namespaces, on this machine's files as they are, with what it writes
//! gone at the end. Needs root, systemd and binutils; without them it says that it was skipped.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use anyhow::{Context, Result, ensure};
use node::exit::Exit;
use node::local::find_binary;
use serde_json::Value;
use tests::until;
use uuid::Uuid;

/// What else the machine is made with.
const TOOLS: &[&str] = &["dpkg-deb", "readelf", "unshare", "nsenter", "setpriv", "ip", "systemctl"];

/// Lives in mounts and a network of its own, until its standard input ends. `$1` is an empty directory, `$2` the packages'.
const MACHINE: &str = r#"
set -e
cd "$1"
mkdir files groups
mount -t tmpfs none files
mkdir files/written files/work files/whole
mount -t overlay -o lowerdir=/,upperdir=files/written,workdir=files/work none files/whole
mount --bind "$2" files/whole/mnt
mount -t cgroup2 none groups
group=groups/machine-$$
mkdir "$group"
ip link set lo up
sh -c 'echo $$ >"$1/cgroup.procs"; exec unshare --mount --pid --cgroup --fork --kill-child sh -ec "$2"' - "$group" "$3" </dev/null &
# The test that started it says when it has to go, or is gone.
exec >/dev/null
read -r _ || true
exec 2>&1
kill -9 $!
wait $! || true
until find "$group" -depth -type d -exec rmdir {} +; do sleep 0.05; done
"#;

/// Its first process, which becomes systemd: it changes nothing of the kernel that others run on, too.
const INIT: &str = r#"
read -r pid _ </proc/self/stat
cd files/whole
mount -t proc none proc
mount --bind proc/sys proc/sys
mount -o remount,bind,ro proc/sys
mount -t sysfs -o ro none sys
mount -t cgroup2 none sys/fs/cgroup
for place in run tmp dev; do mount -t tmpfs -o mode=755 none "$place"; done
chmod 1777 tmp
for device in null zero full random urandom tty; do
    touch "dev/$device"
    mount --bind "/dev/$device" "dev/$device"
done
mkdir -p dev/shm dev/pts run/systemd/system
mount -t devpts -o ptmxmode=666 none dev/pts
ln -s /proc/self/fd dev/fd
ln -s pts/ptmx dev/ptmx
# Images for containers let packages start nothing. An index of manuals takes seconds.
rm -f usr/sbin/policy-rc.d var/lib/man-db/auto-update
for unit in sysctl.service modules-load.service remount-fs.service journald-audit.socket; do
    ln -s /dev/null "run/systemd/system/systemd-$unit"
done
mkdir run/old
pivot_root . run/old
umount -l /run/old
echo "$pid"
exec env -i container=test PATH="$PATH" setpriv \
    --bounding-set=-sys_module,-sys_rawio,-sys_time,-sys_boot,-syslog,-audit_control,-mac_admin,-mac_override \
    /lib/systemd/systemd --unit=sysinit.target --show-status=no >/dev/null 2>&1
"#;

/// Whom the commands of the two talk to, and as whom.
const AS_APP: &str = "--url wss://127.0.0.1:7411 --ca /var/lib/campanile/cluster/ca.pem \
                      --app-key /var/lib/campanile/cluster/apps/main.key";
const STATUS: &str = "systemctl show --property StatusText campanile";
const PROCESS: &str = "systemctl show --property MainPID campanile";

struct Machine {
    /// What it lives in; it ends when its standard input does.
    life: Child,
    init: String,
}

impl Machine {
    async fn boot(home: &Path, packages: &Path) -> Result<Self> {
        let mut life = Command::new("unshare")
            .args(["--mount", "--net", "--uts", "--ipc", "sh", "-c", MACHINE, "machine"])
            .args([home, packages])
            .arg(INIT)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let mut init = String::new();
        BufReader::new(life.stdout.take().context("it is piped")?).read_line(&mut init)?;
        let machine = Self { life, init: init.trim().to_owned() };
        ensure!(!machine.init.is_empty(), "the machine did not start: the lines above say why");
        until("systemd runs", async || Ok(machine.shell("systemctl is-system-running --wait").is_ok())).await?;
        Ok(machine)
    }

    fn command(&self, line: &str) -> Command {
        let mut command = Command::new("nsenter");
        command.args(["--all", "--target", &self.init, "env", "-i", "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive"]);
        command.args(["PATH=/usr/sbin:/usr/bin:/sbin:/bin", "sh", "-ec", line]).stdin(Stdio::null());
        command
    }

    /// `campanile send`: alice writes to bob, and has an ack. Told that no node answers yet she tries again, as the same message.
    fn send(&self, text: &str) -> Result<()> {
        let id = Uuid::now_v7();
        let unreachable = Exit::Unreachable as u8;
        self.shell(&format!(
            "for attempt in $(seq 18); do
                 campanile send {AS_APP} --user alice --to bob --id {id} '{text}' && exit
                 test $? = {unreachable}
             done
             exit 1"
        ))
        .map(drop)
    }

    /// What root types there, and reads.
    fn shell(&self, line: &str) -> Result<String> {
        ended(&mut self.command(line)).with_context(|| line.to_owned())
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        drop(self.life.stdin.take());
        drop(self.life.wait());
    }
}

fn ended(command: &mut Command) -> Result<String> {
    let output = command.output()?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    ensure!(output.status.success(), "{}: {text}{}", output.status, String::from_utf8_lossy(&output.stderr));
    Ok(text)
}

/// Makes the package of this build, and the same again as a later version.
fn packages(dir: &Path) -> Result<()> {
    let program = find_binary().context("cargo build -p campanile")?;
    let build = Path::new(env!("CARGO_MANIFEST_DIR")).join("../node/deploy/debian/build.sh");
    let quickly = |command: &mut Command| ended(command.env("DPKG_DEB_COMPRESSOR_TYPE", "none").current_dir(dir));
    quickly(Command::new(build).arg(program).arg("now.deb"))?;
    let later = "dpkg-deb --raw-extract now.deb later; sed -i 's/^Version: .*/Version: 999.0-1/' later/DEBIAN/control; \
                 dpkg-deb --build later later.deb; rm -r later";
    quickly(Command::new("sh").args(["-ec", later])).map(drop)
}

/// What is missing on this machine to try it.
fn missing() -> Option<&'static str> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let has = |tool: &&&str| std::env::split_paths(&path).any(|dir| dir.join(tool).is_file());
    let spaces = ["--mount", "--net", "--pid", "--cgroup", "--fork", "mount", "-t", "tmpfs", "none", "/mnt"];
    let tool = TOOLS.iter().find(|tool| !has(tool)).copied();
    tool.or_else(|| ended(Command::new("unshare").args(spaces)).is_err().then_some("right to make namespaces"))
}

#[tokio::test]
async fn two_people_chat_on_what_a_package_installs_while_it_is_upgraded() -> Result<()> {
    if let Some(missing) = missing() {
        println!("skipped: there is no {missing} here");
        return Ok(());
    }
    let dir = tempfile::tempdir()?;
    let home = dir.path().join("machine");
    let to = dir.path().join("packages");
    fs::create_dir(&home)?;
    fs::create_dir(&to)?;
    packages(&to)?;
    let machine = Machine::boot(&home, &to).await?;

    let told = machine.shell("dpkg --install /mnt/now.deb")?;
    ensure!(told.contains("campanile user add alice"), "{told}");
    for name in ["alice", "bob"] {
        machine.shell(&format!("echo {name} has a long password | campanile user add {name}"))?;
    }
    ensure!(machine.shell(STATUS)?.contains("serving clients at 127.0.0.1:7411"));

    let heard = dir.path().join("heard");
    let said = dir.path().join("said");
    let follow = format!("exec campanile tail {AS_APP} --user bob --json");
    let mut tail = machine.command(&follow).stdout(File::create(&heard)?).stderr(File::create(&said)?).spawn()?;
    until("bob follows", async || Ok(fs::read_to_string(&said)?.contains("following"))).await?;

    // She writes all the time while the node is exchanged.
    let before = machine.shell(PROCESS)?;
    let upgraded = AtomicBool::new(false);
    let sent = thread::scope(|scope| {
        let writing = scope.spawn(|| {
            let mut sent = Vec::new();
            while !upgraded.load(Ordering::Relaxed) {
                let text = format!("message {}", sent.len());
                machine.send(&text)?;
                sent.push(text);
            }
            anyhow::Ok(sent)
        });
        let done = machine.shell("dpkg --install /mnt/later.deb");
        upgraded.store(true, Ordering::Relaxed);
        let sent = writing.join().expect("it does not panic")?;
        done.map(|_| sent)
    })?;
    ensure!(machine.shell(PROCESS)? != before, "the old program still runs");
    until("bob has heard everything", async || Ok(texts(&heard)?.len() >= sent.len())).await?;
    assert_eq!(texts(&heard)?, sent);
    tail.kill()?;
    tail.wait()?;
    leaves_at_purge(&machine)?;
    serves_without_systemd(&machine)
}

fn texts(heard: &Path) -> Result<Vec<String>> {
    let lines = fs::read_to_string(heard)?;
    let whole = lines.split_inclusive('\n').filter(|line| line.ends_with('\n'));
    let events = whole.map(serde_json::from_str).collect::<Result<Vec<Value>, _>>()?;
    Ok(events.iter().filter_map(|event| event["body"]["text"].as_str().map(str::to_owned)).collect())
}

/// What people wrote goes when an operator says so, and not before.
fn leaves_at_purge(machine: &Machine) -> Result<()> {
    machine.shell(
        "dpkg --remove campanile && test -s /etc/campanile/campanile.toml && test -d /var/lib/campanile/cluster",
    )?;
    machine.shell("! systemctl is-active campanile")?;
    machine.shell("dpkg --purge campanile && ! test -e /etc/campanile && ! test -e /var/lib/campanile").map(drop)
}

/// As in a container, or where an image of a machine is made.
fn serves_without_systemd(machine: &Machine) -> Result<()> {
    let install = "unshare --mount sh -ec 'mount -t tmpfs none /run && dpkg --install /mnt/now.deb'";
    ensure!(machine.shell(install)?.contains("campanile node start"));
    machine.shell("systemctl start campanile").map(drop)
}
