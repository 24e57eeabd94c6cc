//! Machines of a test's own: systemd in namespaces, on this machine's files as they are, with what they write gone at the
//! end. They reach each other and nothing else. Needs root, systemd and iproute2.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;

use crate::developer::code_blocks;
use crate::until;

/// A network of its own with a switch, until its standard input ends.
const SWITCH: &str = "ip link add switch type bridge && ip link set switch up && echo up && exec cat";

/// Lives in mounts and a network of its own, until its standard input ends. `$1` is an empty directory, `$2` the one that all share.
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
# The test ends it by closing its standard input, or by ending.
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

/// The network between the machines, and their shared directory.
pub struct Network {
    /// It ends when its standard input does.
    switch: Child,
    homes: PathBuf,
    /// `/mnt` on each machine, where its commands run.
    pub shared: PathBuf,
}

pub struct Machine {
    /// It ends when its standard input does.
    life: Child,
    init: String,
    /// Variables for its commands.
    environment: Vec<String>,
}

/// Runs a command that has to succeed, and returns what it printed.
pub fn output(command: &mut Command) -> Result<String> {
    let output = command.output()?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    ensure!(output.status.success(), "{}: {text}{}", output.status, String::from_utf8_lossy(&output.stderr));
    Ok(text)
}

/// Starts a program that lives until its standard input ends, and returns its first line.
fn start(command: &mut Command) -> Result<(Child, String)> {
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    let mut line = String::new();
    BufReader::new(child.stdout.take().context("it is piped")?).read_line(&mut line)?;
    ensure!(!line.trim().is_empty(), "it did not start: the lines above say why");
    Ok((child, line.trim().to_owned()))
}

fn end(child: &mut Child) {
    drop(child.stdin.take());
    drop(child.wait());
}

impl Network {
    pub fn new(dir: &Path) -> Result<Self> {
        let shared = dir.join("shared");
        std::fs::create_dir(&shared)?;
        let (switch, _) = start(Command::new("unshare").args(["--net", "sh", "-c", SWITCH]))?;
        Ok(Self { switch, homes: dir.to_owned(), shared })
    }

    /// Starts the machine with the address 10.0.0.`number`.
    pub async fn boot(&self, number: u8) -> Result<Machine> {
        let home = self.homes.join(format!("machine-{number}"));
        std::fs::create_dir(&home)?;
        let mut unshare = Command::new("unshare");
        unshare.args(["--mount", "--net", "--uts", "--ipc", "sh", "-c", MACHINE, "machine"]);
        let (life, init) = start(unshare.args([&home, &self.shared]).arg(INIT))?;
        let machine = Machine { life, init, environment: Vec::new() };
        let cable = format!(
            "ip link add port{number} type veth peer name eth0 netns {}; ip link set port{number} master switch up",
            machine.init
        );
        let switch = self.switch.id().to_string();
        output(Command::new("nsenter").args(["--net", "--target", &switch, "sh", "-ec", &cable]))?;
        until("systemd runs", async || Ok(machine.shell("systemctl is-system-running --wait").is_ok())).await?;
        machine.shell(&format!("ip address add 10.0.0.{number}/24 dev eth0; ip link set eth0 up"))?;
        Ok(machine)
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        end(&mut self.switch);
    }
}

impl Machine {
    /// A line for root's shell.
    pub fn command(&self, line: &str) -> Command {
        let mut command = Command::new("nsenter");
        command.args(["--all", "--target", &self.init, "env", "-i", "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive"]);
        command.args(&self.environment).arg("PATH=/usr/sbin:/usr/bin:/sbin:/bin");
        command.args(["sh", "-ec", &format!("cd /mnt; sudo() {{ \"$@\"; }}; {line}")]).stdin(Stdio::null());
        command
    }

    /// Runs a line that has to succeed, and returns what it printed.
    pub fn shell(&self, line: &str) -> Result<String> {
        output(&mut self.command(line)).with_context(|| line.to_owned())
    }

    /// Runs the block of commands on a page of the manual that has these words, as it stands there.
    pub fn follow(&self, page: &str, words: &str) -> Result<String> {
        self.shell(&manual_block(page, words)?)
    }

    /// Sets variables for all commands, and for the services that start from now on.
    pub fn set_environment(&mut self, variables: &[String]) -> Result<()> {
        let quoted: Vec<_> = variables.iter().map(|variable| format!("'{variable}'")).collect();
        self.shell(&format!("systemctl set-environment {}", quoted.join(" ")))?;
        self.environment = variables.to_vec();
        Ok(())
    }
}

/// The first block of commands on a page of the manual that has these words.
pub fn manual_block(page: &str, words: &str) -> Result<String> {
    let block = code_blocks(page, "sh")?.into_iter().find(|block| block.contains(words));
    block.with_context(|| format!("{page} has no commands with {words:?}"))
}

/// The machine loses its power, and its disks with it.
impl Drop for Machine {
    fn drop(&mut self) {
        end(&mut self.life);
    }
}

/// Images and containers of a test's own, which go with it.
pub struct ImageStorage(TempDir);

impl ImageStorage {
    pub fn new() -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let run = dir.path().join("run");
        let images = dir.path().join("images");
        let settings = format!("[storage]\ndriver = \"vfs\"\nrunroot = {run:?}\ngraphroot = {images:?}\n");
        std::fs::write(dir.path().join("storage.conf"), settings)?;
        Ok(Self(dir))
    }

    /// A command for buildah, or for one of our scripts that run it.
    pub fn command(&self, program: &Path) -> Command {
        let mut command = Command::new(program);
        command.env("CONTAINERS_STORAGE_CONF", self.0.path().join("storage.conf")).env("CONTAINER_TOOL", "buildah");
        command
    }
}
