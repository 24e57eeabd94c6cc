//! The node for developing an app, as a developer uses it; completions and pages of the manual.

use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, ExitStatus, Stdio};

use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use node_control::local::find_binary;
use serde_json::{Value, json};
use tempfile::NamedTempFile;
use tests::cli::{campanile, done, refused};
use tests::http::HttpBackend;
use tests::outside::HookReceiver;
use tests::raw::Raw;
use tests::{skip, until};

/// `campanile dev` with its data in a directory. Ends with this, as its standard input does.
struct Dev {
    process: Child,
    out: BufReader<ChildStdout>,
    /// What it prints on standard error.
    errors: NamedTempFile,
}

impl Dev {
    fn start(dir: &str, more: &[&str]) -> Result<Self> {
        Self::run(&mut Command::new(find_binary().context("cargo build -p campanile")?), dir, more)
    }

    fn run(command: &mut Command, dir: &str, more: &[&str]) -> Result<Self> {
        let errors = NamedTempFile::new()?;
        let mut process = command
            .args(["dev", "--exit-with-stdin", "--dir", dir])
            .args(more)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(errors.reopen()?)
            .spawn()?;
        let out = BufReader::new(process.stdout.take().context("its output")?);
        Ok(Self { process, out, errors })
    }

    /// Starts it on free ports: what it prints for programs.
    fn for_programs(dir: &str, more: &[&str]) -> Result<(Self, Value)> {
        let mut dev = Self::start(dir, &[&["--json", "--port", "0"], more].concat())?;
        let card = dev.card()?;
        Ok((dev, card))
    }

    fn card(&mut self) -> Result<Value> {
        let line = self.line()?;
        serde_json::from_str(&line).with_context(|| format!("one line of JSON: {line:?} {:?}", self.errors()))
    }

    fn errors(&self) -> Result<String> {
        Ok(std::fs::read_to_string(self.errors.path())?)
    }

    /// Waits until it prints a refusal that has this text.
    async fn says(&self, text: &str) -> Result<()> {
        let said = until(text, async || Ok(self.errors()?.contains(text))).await;
        said.with_context(|| self.errors().unwrap_or_default())
    }

    fn line(&mut self) -> Result<String> {
        let mut line = String::new();
        self.out.read_line(&mut line)?;
        Ok(line)
    }

    fn end(mut self) -> Result<ExitStatus> {
        drop(self.process.stdin.take());
        Ok(self.process.wait()?)
    }
}

impl Drop for Dev {
    fn drop(&mut self) {
        drop(self.process.stdin.take());
        drop(self.process.wait());
    }
}

fn text<'a>(card: &'a Value, pointer: &str) -> Result<&'a str> {
    card.pointer(pointer).and_then(Value::as_str).with_context(|| format!("{pointer} in {card}"))
}

async fn logged_in(mut raw: Raw, token: &str, device: &str) -> Result<Raw> {
    let hello = raw.login(token, device).await?;
    ensure!(hello["type"] == "hello", "{hello}");
    Ok(raw)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_app_goes_on_in_the_morning_where_it_was_in_the_evening() -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let dir = temporary.path().join("dev").display().to_string();
    refused(&["dev", "--dir", &dir, "--token", "carol"], 1, "next: campanile dev --dir").await?;

    let (dev, evening) = Dev::for_programs(&dir, &[])?;
    let url = text(&evening, "/client")?;
    let token = text(&evening, "/users/alice/token")?;
    // A developer's token goes from one device to another.
    let _phone = logged_in(Raw::connect(url, &[]).await?, token, "phone").await?;
    let mut tab = logged_in(Raw::connect_from("http://localhost:5173", url, &[]).await?, token, "tab").await?;
    let elsewhere = Raw::connect_from("https://app.example", url, &[]).await?.error().await?;
    assert_eq!(elsewhere.0, "forbidden");
    let id = "01936f3e-7c00-7000-8000-00000000000b";
    let body = json!({"kind": "text", "text": "until tomorrow"});
    tab.text(json!({"id": 2, "type": "send", "to": {"user": "bob"}, "client_msg_id": id, "body": body}).to_string())
        .await?;
    let sent = tab.frame().await?;
    assert_eq!((&sent["re"], &sent["seq"]), (&json!(2), &json!(1)), "{sent}");
    let key = text(&evening, "/token_key_file")?;
    done(&["send", "--url", url, "--user", "carol", "--app-key", key, "--to", "bob", "from a terminal"]).await?;
    refused(&["dev", "--dir", &dir], 1, "runs already").await?;
    ensure!(dev.end()?.success());

    let (dev, morning) = Dev::for_programs(&dir, &["--tls"])?;
    assert_eq!(text(&morning, "/api_key")?, text(&evening, "/api_key")?);
    let url = text(&morning, "/client")?;
    let ca = std::fs::read(text(&morning, "/ca")?)?;
    let backend = HttpBackend::new(url, &ca, text(&morning, "/api_key")?)?;
    let page = backend.get("/v1/conversations/p:alice:bob/messages").await?;
    assert_eq!(page["events"][0]["body"]["text"], "until tomorrow", "{page}");
    let carol = done(&["dev", "--dir", &dir, "--port", "0", "--token", "carol"]).await?;
    let _carol = logged_in(Raw::connect(url, &ca).await?, carol.trim(), "laptop").await?;
    ensure!(dev.end()?.success());
    Ok(())
}

/// A token as a library makes it that signs with a secret.
fn token_of_hs256(user: &str) -> String {
    let part = |value: Value| URL_SAFE_NO_PAD.encode(value.to_string());
    let claims = json!({"sub": user, "aud": "main", "exp": 4_000_000_000_u64});
    format!("{}.{}.c2lnbmF0dXJl", part(json!({"alg": "HS256", "typ": "JWT"})), part(claims))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_developer_learns_why_something_was_refused_and_the_client_does_not() -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let dir = temporary.path().join("dev").display().to_string();
    let (mut dev, card) = Dev::for_programs(&dir, &["--tls"])?;
    let url = text(&card, "/client")?;
    let ca = std::fs::read(text(&card, "/ca")?)?;

    // The first token of an own backend.
    for _ in 0..3 {
        let refused = Raw::connect(url, &ca).await?.login(&token_of_hs256("bob"), "phone").await?;
        assert_eq!(refused["code"], 1203);
        let advice = "sign with RS256, ES256 or EdDSA";
        ensure!(refused["message"].as_str().is_some_and(|message| message.contains(advice)), "{refused}");
    }
    let refused = Raw::connect(url, &ca).await?.login("e30.e30.c2ln", "phone").await?;
    assert_eq!(refused["message"], "user, password or token are wrong");
    let key = text(&card, "/token_key_file")?;
    let cure = format!("login of bob refused: the token is signed with HS256; sign it with EdDSA and the key {key}\n");
    dev.says(&cure).await?;
    let _ = Raw::connect(url, &ca).await?.login(&token_of_hs256("\u{1b}[2J"), "phone").await?;
    dev.says("login of \\u{1b}[2J refused").await?;
    ensure!(!dev.errors()?.contains('\u{1b}'), "text of users controls the terminal");

    // Its first requests, with the token that is printed.
    let mut bob = logged_in(Raw::connect(url, &ca).await?, text(&card, "/users/bob/token")?, "phone").await?;
    let mut send = async |id: u64, to: &str| {
        let body = json!({"kind": "text", "text": "hello"});
        let message = uuid::Uuid::now_v7();
        bob.text(
            json!({"id": id, "type": "send", "to": {"user": to}, "client_msg_id": message, "body": body}).to_string(),
        )
        .await?;
        bob.frame().await
    };
    assert_eq!(send(2, "zoe").await?["name"], "user_not_found");
    dev.says("request of bob refused: ").await?;
    dev.says("(user_not_found)\n").await?;
    let backend = HttpBackend::new(url, &ca, "cak_0a1b_c2VjcmV0")?;
    assert_eq!(backend.ask("GET", "/v1/users", None).await?.name(), "bad_api_key");
    dev.says("GET /v1/users refused: the API key is unknown here").await?;
    dev.says(&format!("; use the key in {dir}/api.key\n")).await?;
    let backend = backend.with_key(text(&card, "/api_key")?);
    assert_eq!(backend.ask("GET", "/v1/users/zoe", None).await?.name(), "user_not_found");
    dev.says("GET /v1/users/zoe of app main refused: ").await?;

    // Its first webhook.
    let receiver = HookReceiver::plain(0).await?;
    receiver.say(Some("500 Internal Server Error"))?;
    let hook = format!("http://127.0.0.1:{}/chat", receiver.port);
    done(&["hooks", "add", "--config", text(&card, "/config")?, "main", "shop", &hook]).await?;
    assert_eq!(send(3, "alice").await?["seq"], 1);
    dev.says("webhook shop of app main failed: ").await?;

    let errors = dev.errors()?;
    assert_eq!(errors.matches(&cure).count(), 1, "repeated lines are counted: {errors}");
    drop(dev.process.stdin.take());
    let mut more = String::new();
    dev.out.read_to_string(&mut more)?;
    assert_eq!(more, "", "programs read one line");
    Ok(())
}

/// A network with one machine, whose address is 192.0.2.5.
const NETWORK: &str = "ip link set lo up && ip link add lan0 type veth peer name lan1 && \
                       ip addr add 192.0.2.5/24 dev lan0 && ip link set lan0 up && ip link set lan1 up && exec \"$@\"";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_phone_on_the_same_network_connects_to_the_address_that_is_printed() -> Result<()> {
    if skip::without(&["unshare", "ip", "curl"])? {
        return Ok(());
    }
    let network = || {
        let mut command = Command::new("unshare");
        command.args(["--net", "sh", "-c", NETWORK, "sh"]);
        command
    };
    if !network().args(["curl", "--version"]).output().is_ok_and(|tried| tried.status.success()) {
        return skip::machine("no right to make a network namespace");
    }
    let binary = find_binary().context("cargo build -p campanile")?;
    let temporary = tempfile::tempdir()?;
    let dir = temporary.path().join("dev").display().to_string();
    for (host, more) in [("0.0.0.0", &[][..]), ("192.0.2.5", &["--tls"])] {
        let arguments = [&["--json", "--port", "7400", "--host", host], more].concat();
        let mut dev = Dev::run(network().arg(&binary), &dir, &arguments)?;
        let card = dev.card()?;
        // Others reach a container by the port that its machine publishes.
        let is_in_container = ["/.dockerenv", "/run/.containerenv"].iter().any(|file| Path::new(file).exists());
        let shown = if is_in_container && host == "0.0.0.0" { "127.0.0.1" } else { "192.0.2.5" };
        let url = text(&card, "/client")?;
        assert_eq!(url.split_once("://").context("a url")?.1, format!("{shown}:7400/v1/connect"));
        let process = dev.process.id().to_string();
        let inside = |program: &Path, arguments: &[&str]| {
            let mut command = Command::new("nsenter");
            command.args(["--net", "--target", &process, "--"]).arg(program).args(arguments);
            command.output().context("in the network")
        };
        let page = text(&card, "/page")?.replace(shown, "192.0.2.5");
        let trust = card["ca"].as_str().map_or_else(Vec::new, |ca| vec!["--cacert", ca]);
        let opened = inside(Path::new("curl"), &[&["--silent", "--show-error", &page][..], &trust].concat())?;
        ensure!(String::from_utf8_lossy(&opened.stdout).contains("<!doctype html>"), "{page}: {opened:?}");
        // Commands on the machine itself find the node as well.
        let config = text(&card, "/config")?;
        let status = inside(&binary, &["cluster", "status", "--config", config])?;
        ensure!(status.status.success(), "{host}: {status:?}");
        ensure!(dev.end()?.success());
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_printed_for_people_works_as_it_is() -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let dir = |name: &str| temporary.path().join(name).display().to_string();
    let mut dev = Dev::start(&dir("my data"), &["--port", "0"])?;
    let mut lines = Vec::new();
    while lines.last().is_none_or(|line: &String| !line.starts_with("Ctrl-C")) {
        lines.push(dev.line()?);
        ensure!(lines.last().is_some_and(|line| !line.is_empty()), "it ended: {lines:?}");
    }
    let curl = lines.iter().find(|line| line.starts_with("curl ")).context("a line to copy")?;
    match Command::new("curl").arg("--version").output() {
        Err(_) => skip::tool("curl")?,
        Ok(_) => {
            for seq in 1..=2 {
                let answer = Command::new("sh").args(["-c", curl]).output()?;
                let sent: Value = serde_json::from_slice(&answer.stdout).with_context(|| format!("{answer:?}"))?;
                assert_eq!(sent, json!({"conversation": "p:alice:bob", "seq": seq, "duplicate": false}));
            }
        }
    }
    let address = lines.iter().find_map(|line| line.split_once("ws://")?.1.split('/').next()).context("an address")?;
    let port = address.rsplit(':').next().context("a port")?;
    refused(&["dev", "--dir", &dir("other"), "--port", port], 1, &format!("port {port} is taken")).await?;
    ensure!(dev.end()?.success());
    Ok(())
}

#[tokio::test]
async fn a_shell_completes_commands() -> Result<()> {
    let script = done(&["completions", "bash"]).await?;
    let complete =
        "COMP_WORDS=(campanile nod); COMP_CWORD=1; _campanile campanile nod campanile; echo \"${COMPREPLY[@]}\"";
    // The script is longer than an argument may be.
    let dir = tempfile::tempdir()?;
    let file = dir.path().join("complete.bash");
    std::fs::write(&file, format!("{script}\n{complete}"))?;
    match Command::new("bash").arg("--norc").arg(&file).output() {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => skip::tool("bash")?,
        output => assert_eq!(String::from_utf8(output?.stdout)?.trim(), "node"),
    }
    ensure!(campanile(&["completions", "tcsh"]).await?.code == Some(2));
    Ok(())
}

#[tokio::test]
async fn the_manual_has_a_page_for_each_command() -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let dir = temporary.path().join("man/man1");
    done(&["manual", dir.to_str().context("a path")?]).await?;
    let page = dir.join("campanile-cluster-init.1");
    ensure!(dir.join("campanile.1").is_file() && page.is_file());
    if let Some(shown) = shown(&page)? {
        ensure!(shown.contains("campanile cluster init --dir chat --nodes 3\n"), "examples can be copied:\n{shown}");
    }
    Ok(())
}

/// The page as a terminal shows it, if there is a program for that.
fn shown(page: &Path) -> Result<Option<String>> {
    let run =
        Command::new("man").args(["-l", "-P", "cat"]).arg(page).env("MANWIDTH", "120").env("LC_ALL", "C").output();
    match run {
        Ok(output) if output.status.success() => Ok(Some(String::from_utf8_lossy(&output.stdout).into_owned())),
        _ => skip::tool("man").map(|()| None),
    }
}
