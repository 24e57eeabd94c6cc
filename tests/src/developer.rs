//! A developer's machine: our packages as people install them, the code of the manual's pages, and programs that are kept running.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::net::TcpStream;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tempfile::TempDir;

use crate::TestStage;
use crate::cli::done;
use crate::outside::free_port;

/// The directories of our packages for Node.
const NODE_PACKAGES: [&str; 2] = ["js", "node"];

/// A directory with a program that runs the developer's own ones, and with what these need.
pub struct Project {
    dir: TempDir,
    program: PathBuf,
}

pub fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// The code blocks of a page of the manual in this language, in order.
pub fn code_blocks(page: &str, language: &str) -> Result<Vec<String>> {
    let text = fs::read_to_string(repository().join("docs").join(page))?;
    let fence = format!("{language}\n");
    let blocks = text.split("```").skip(1).step_by(2);
    Ok(blocks.filter_map(|block| block.strip_prefix(&fence)).map(str::to_owned).collect())
}

fn run(command: &mut Command) -> Result<()> {
    let output = command.stdin(Stdio::null()).output().with_context(|| format!("{command:?}"))?;
    let said = [output.stdout, output.stderr].concat();
    ensure!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&said));
    Ok(())
}

/// Returns the path of something that `tests/setup` has fetched.
fn fetched(name: &str) -> Result<PathBuf> {
    let path = repository().join("target/tools").join(name);
    path.canonicalize().with_context(|| format!("target/tools/{name} is missing: run tests/setup for this part"))
}

/// Makes an environment for Python in `folder`, installs packages there, and returns its program. It asks no registry: each
/// package is a directory, or is in a lock file of `tests/tools`.
pub fn python_with<P: AsRef<OsStr>>(folder: &Path, packages: &[P]) -> Result<PathBuf> {
    let with_pip = fetched("pip")?.join("bin/python");
    let python = folder.join("bin/python");
    // A pip of its own takes longer to make than everything else.
    run(Command::new(&with_pip).args(["-m", "venv", "--without-pip"]).arg(folder))?;
    let mut pip = Command::new(&with_pip);
    pip.args(["-m", "pip", "--isolated", "--python"]).arg(&python);
    // Most of what is installed is never imported, so nothing is compiled before.
    pip.args(["install", "--quiet", "--no-compile", "--no-index", "--no-cache-dir"]);
    for wheels in fs::read_dir(fetched("wheels")?)? {
        pip.arg("--find-links").arg(wheels?.path());
    }
    run(pip.args(packages))?;
    Ok(python)
}

/// Links packages of `tests/tools/node/package.json` into the `node_modules` of `dir`. The lock file decides their versions, also
/// for a name such as `express@5`.
pub fn npm_install(dir: &Path, packages: &[&str]) -> Result<()> {
    for &package in packages {
        let name = package.rsplit_once('@').map(|(name, _)| name).filter(|name| !name.is_empty()).unwrap_or(package);
        let link = dir.join("node_modules").join(name);
        fs::create_dir_all(link.parent().context("it is in the directory")?)?;
        symlink(fetched(&format!("node/node_modules/{name}"))?, link)?;
    }
    Ok(())
}

impl Project {
    /// With Node, our packages, and `more` of npm's.
    pub fn with_node(more: &[&str]) -> Result<Self> {
        let npm = |dir: &Path| {
            let mut npm = Command::new("npm");
            npm.args(["--offline", "--no-update-notifier", "--cache", "npm-cache"]).current_dir(dir);
            npm
        };
        let dir = tempfile::tempdir()?;
        let packed = dir.path().join("packed");
        let mut files = Vec::new();
        for package in NODE_PACKAGES {
            // A copy: other tests write their files into the packages' directories.
            let copy = packed.join(package);
            let from = repository().join("client").join(package);
            fs::create_dir_all(&copy)?;
            run(Command::new("cp").arg("-r").args(["src", "package.json", "README.md"]).arg(&copy).current_dir(&from))?;
        }
        let packages = NODE_PACKAGES.map(|package| format!("./{package}"));
        run(npm(&packed).args(["pack", "--ignore-scripts"]).args(packages))?;
        for entry in fs::read_dir(&packed)? {
            files.extend(Some(entry?.path()).filter(|path| path.extension().is_some_and(|end| end == "tgz")));
        }
        let project = Self { dir, program: "node".into() };
        project.write("package.json", r#"{ "private": true, "type": "module" }"#)?;
        // Otherwise npm would ask a registry about the optional peers.
        let quietly = ["install", "--legacy-peer-deps", "--no-audit", "--no-fund", "--loglevel", "error"];
        run(npm(project.path()).args(quietly).args(files))?;
        npm_install(project.path(), more)?;
        Ok(project)
    }

    /// With Python, our package, and `more` of PyPI's.
    pub fn with_python(more: &[&str]) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let package = repository().join("client/python").display().to_string();
        let packages = [&[package.as_str()], more].concat();
        let program = python_with(&dir.path().join("environment"), &packages)?;
        Ok(Self { dir, program })
    }

    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    /// Writes a file, and its directories if they are missing.
    pub fn write(&self, name: &str, content: impl AsRef<[u8]>) -> Result<()> {
        let path = self.path().join(name);
        fs::create_dir_all(path.parent().context("it is in the directory")?)?;
        Ok(fs::write(path, content)?)
    }

    /// Nothing if it is not there yet.
    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path().join(name)).unwrap_or_default()
    }

    /// `node …` or `python …`, there.
    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command.args(arguments).current_dir(self.path()).stdin(Stdio::null());
        command
    }

    /// Runs a program to its end: what it printed.
    pub fn done(&self, command: &mut Command) -> Result<String> {
        let output = command.output()?;
        let printed = String::from_utf8_lossy(&output.stdout).into_owned();
        ensure!(output.status.success(), "{command:?}: {printed}{}", String::from_utf8_lossy(&output.stderr));
        Ok(printed)
    }
}

/// A developer's programs that talk to a node, and what all of them are started with.
pub struct Backend {
    pub project: Project,
    /// Where the receiver of a webhook listens.
    pub port: u16,
    environment: Vec<(&'static str, String)>,
}

impl Backend {
    /// An API key, and a webhook with `options`, as an operator makes them. The nodes may call programs on this machine.
    pub async fn new(project: Project, stage: &TestStage, options: &[&str]) -> Result<Self> {
        let port = free_port()?;
        let url = format!("http://127.0.0.1:{port}/chat-events");
        let hook = [&["hooks", "add", "main", "shop", &url, "--texts"], options].concat();
        let addresses = stage.cluster.nodes().into_iter().map(|node| stage.cluster.client_url(node));
        let addresses = addresses.collect::<Result<Vec<_>, _>>()?.join(",");
        let ca = stage.cluster.dir().join("ca.pem").display().to_string();
        let environment = vec![
            ("PORT", port.to_string()),
            ("CHAT_SECRET", made(stage, &hook, "secret").await?),
            ("CHAT_API_KEY", api_key(stage, &["--scope", "messages:send", "--scope", "messages:read"]).await?),
            ("CHAT_URL", addresses.replace("wss://", "https://").replace("/v1/connect", "")),
            ("NODE_EXTRA_CA_CERTS", ca.clone()),
            ("SSL_CERT_FILE", ca),
        ];
        Ok(Self { project, port, environment })
    }

    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = self.project.command(arguments);
        command.envs(self.environment.iter().map(|(name, value)| (name, value)));
        command
    }

    /// Starts a program that has no end. It writes what it prints to the end of the file `log`.
    pub fn start(&self, mut command: Command) -> Result<Service> {
        let log = File::options().create(true).append(true).open(self.project.path().join("log"))?;
        command.stdout(log.try_clone()?).stderr(log);
        Ok(Service { running: command.spawn()?, command })
    }

    /// What all of these have printed.
    pub fn log(&self) -> String {
        self.project.read("log")
    }

    pub fn is_listening(&self) -> bool {
        TcpStream::connect(("127.0.0.1", self.port)).is_ok()
    }
}

/// Runs a command that makes something, and returns a field of what it prints.
async fn made(stage: &TestStage, arguments: &[&str], field: &str) -> Result<String> {
    let config = stage.config_file(1);
    let made: Value = serde_json::from_str(&done(&[arguments, &["--config", &config, "--json"]].concat()).await?)?;
    made[field].as_str().map(str::to_owned).with_context(|| format!("{field} in {made}"))
}

pub async fn api_key(stage: &TestStage, rights: &[&str]) -> Result<String> {
    made(stage, &[&["app", "api-key", "create", "main", "--name", "shop"], rights].concat(), "key").await
}

/// A program under a service manager: if it ends, it is started again. It is killed when this is dropped.
pub struct Service {
    command: Command,
    running: Child,
}

impl Service {
    /// Starts it again if it has ended.
    pub fn keep(&mut self) -> Result<()> {
        if self.running.try_wait()?.is_some() {
            self.running = self.command.spawn()?;
        }
        Ok(())
    }

    /// Kills it, wherever it is.
    pub fn kill(&mut self) -> Result<()> {
        self.running.kill()?;
        self.running.wait()?;
        Ok(())
    }

    pub fn restart(&mut self) -> Result<()> {
        self.kill()?;
        self.keep()
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.running.kill();
        let _ = self.running.wait();
    }
}
