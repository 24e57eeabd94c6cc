//! Debian's Exim and Postfix on loopback, as `tests/setup` has unpacked them. They deliver all mail to a folder.
//!
//! Both relay only after a login, and refuse the recipient `unknown` and the text of a mail to `spam`.

use std::fs;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;
use tests::outside::free_port;
use tests::{secret, until};
use tokio::process::{Child, Command};

const PROGRAMS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../target/tools/mail");
const PASSWORD: &str = "the password of the sender";
const SENDER: &str = "chat@bell.example";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum MailProgram {
    Exim,
    /// With Debian's rule, which refuses to relay with a temporary code.
    Postfix,
    /// With the rule of its sample for port 587, which refuses all mail without a login.
    PostfixSubmission,
}

/// Ends with this. The other processes of Postfix end with their master.
pub(super) struct RealMailServer {
    _process: Child,
    port: u16,
    dir: TempDir,
}

impl RealMailServer {
    pub(super) async fn start(program: MailProgram) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let port = free_port()?;
        write_settings(program, dir.path(), port)?;
        let mut command = match program {
            MailProgram::Exim => exim(dir.path()),
            MailProgram::Postfix | MailProgram::PostfixSubmission => postfix(dir.path()).await?,
        };
        let mut process = command.spawn().context("run tests/setup services")?;
        until("the mail server listens", async || {
            ensure!(
                process.try_wait()?.is_none(),
                "it has ended: {:?}",
                fs::read_to_string(dir.path().join("mainlog"))
            );
            Ok(TcpStream::connect(("127.0.0.1", port)).is_ok())
        })
        .await?;
        let server = Self { _process: process, port, dir };
        server.allow_sender(true)?;
        Ok(server)
    }

    /// The section with which nodes send their mail here. The login may follow.
    pub(super) fn settings(&self) -> String {
        format!("\n[notify.mail]\nserver = \"127.0.0.1:{}\"\nfrom = \"{SENDER}\"\ntls = false\n", self.port)
    }

    pub(super) fn login(&self) -> String {
        format!("user = \"chat\"\npassword_file = {:?}\n", self.dir.path().join("password"))
    }

    pub(super) fn allow_sender(&self, is_allowed: bool) -> Result<()> {
        let line = if is_allowed { format!("{SENDER} OK\n") } else { String::new() };
        Ok(fs::write(self.dir.path().join("senders"), line)?)
    }

    /// The recipient of each delivered mail, sorted.
    pub(super) fn recipients(&self) -> Result<Vec<String>> {
        let mut recipients = Vec::new();
        // The folder is made for the first mail.
        for file in fs::read_dir(self.dir.path().join("mails/new")).into_iter().flatten() {
            let mail = fs::read_to_string(file?.path())?;
            recipients.push(mail.lines().find_map(|line| line.strip_prefix("To: ")).context("a recipient")?.to_owned());
        }
        recipients.sort();
        Ok(recipients)
    }
}

fn write_settings(program: MailProgram, dir: &Path, port: u16) -> Result<()> {
    // The servers' account is that of the test, unless that is root, which they refuse.
    let uid = match rustix::process::getuid().as_raw() {
        0 => 65_534,
        own => own,
    };
    fs::create_dir(dir.join("sasl"))?;
    let account = if program == MailProgram::Exim { "Debian-exim" } else { "postfix" };
    let others = if program == MailProgram::Postfix { "defer_unauth_destination" } else { "reject" };
    for (name, template) in [
        ("exim.conf", include_str!("exim.conf")),
        ("main.cf", include_str!("main.cf")),
        ("master.cf", include_str!("master.cf")),
        ("sasl/smtpd.conf", "mech_list: PLAIN\nsasldb_path: {dir}/logins\n"),
        ("passwd", "root:x:0:0::/:\n{account}:x:{uid}:{uid}::/:\nnobody:x:65533:65533::/:\n"),
        ("group", "{account}:x:{uid}:\npostdrop:x:65532:\n"),
        ("hosts", "127.0.0.1 mail.bell.example\n"),
        ("senders", ""),
    ] {
        let text = template
            .replace("{dir}", &dir.display().to_string())
            .replace("{port}", &port.to_string())
            .replace("{programs}", PROGRAMS)
            .replace("{password}", PASSWORD)
            .replace("{account}", account)
            .replace("{uid}", &uid.to_string())
            .replace("{others}", others);
        // Exim refuses a configuration that others may change.
        secret(&dir.join(name), &text)?;
    }
    secret(&dir.join("password"), PASSWORD)
}

fn unpacked(path: &str) -> PathBuf {
    Path::new(PROGRAMS).join(path)
}

/// Two libraries give the program the accounts in `dir`, and let it believe that it changes between them.
fn with_own_accounts(program: &str, dir: &Path) -> Command {
    let mut command = Command::new(unpacked(program));
    command
        .env("LD_PRELOAD", "libuid_wrapper.so libnss_wrapper.so")
        .env("UID_WRAPPER", "1")
        .env("NSS_WRAPPER_PASSWD", dir.join("passwd"))
        .env("NSS_WRAPPER_GROUP", dir.join("group"))
        .env("NSS_WRAPPER_HOSTS", dir.join("hosts"))
        .stdin(Stdio::null())
        .kill_on_drop(true);
    command
}

fn exim(dir: &Path) -> Command {
    let mut command = with_own_accounts("usr/sbin/exim4", dir);
    command.arg("-C").arg(dir.join("exim.conf")).arg("-bdf");
    command
}

async fn postfix(dir: &Path) -> Result<Command> {
    for queue in ["pid", "public", "private", "incoming", "active", "deferred", "defer", "bounce"] {
        fs::create_dir_all(dir.join("spool").join(queue))?;
    }
    let mut add_login = Command::new(unpacked("usr/sbin/saslpasswd2"));
    add_login.args(["-p", "-f"]).arg(dir.join("logins")).args(["-u", "bell.example", "chat"]);
    ensure!(add_login.stdin(fs::File::open(dir.join("password"))?).status().await?.success(), "cannot add the login");
    let mut command = with_own_accounts("usr/lib/postfix/sbin/master", dir);
    command
        .env("UID_WRAPPER_ROOT", "1")
        .env("LD_LIBRARY_PATH", unpacked("usr/lib/postfix"))
        .arg("-c")
        .arg(dir)
        .arg("-d");
    Ok(command)
}
