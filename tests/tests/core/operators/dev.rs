//! The node for developing an app, as a developer uses it.

use std::io::{Read, Write};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use node_control::local::find_binary;
use serde_json::{Value, json};
use tests::cli::{done, refused};
use tests::dev_node::{Dev, text};
use tests::http::HttpBackend;
use tests::outside::HookReceiver;
use tests::raw::Raw;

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
    refused(&["dev", "--dir", &dir], 1, "is already running").await?;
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_manuals_first_conversation_is_pasted_and_a_text_is_piped() -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let (dev, printed) = Dev::for_programs(&temporary.path().join("dev").display().to_string(), &[])?;
    let url = text(&printed, "/client")?;
    let key = text(&printed, "/token_key_file")?;
    let mut send = Command::new(find_binary().context("the program")?);
    send.args(["send", "--url", url, "--user", "bob", "--app-key", key, "--to", "alice", "-"]);
    let mut send = send.stdin(Stdio::piped()).stdout(Stdio::null()).spawn()?;
    send.stdin.take().context("a pipe")?.write_all(b"Gr\xfc\xdfe\r\nof \x1b[31mtwo\x1b[0m lines\r\n")?;
    ensure!(send.wait()?.success());

    let mut tool = Raw::connect_plainly(url).await?;
    let page = include_str!("../../../../docs/build/connect.md");
    let mut answers = Vec::new();
    for line in page.lines().skip_while(|line| *line != "```jsonl").skip(1).take_while(|line| *line != "```") {
        tool.text(line.replace("TOKEN", text(&printed, "/users/alice/token")?)).await?;
        answers.push(loop {
            let frame = tool.frame().await?;
            if frame["re"].is_number() {
                break frame;
            }
        });
    }
    assert_eq!(Vec::from_iter(answers.iter().map(|it| &it["type"])), ["hello", "resumed", "ack", "history"]);
    assert_eq!(answers[3]["events"][0]["body"]["text"], "Grüße\nof two lines");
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dev_and_demo_run_from_a_file_of_any_name_and_the_demo_loses_nothing() -> Result<()> {
    let temporary = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR"))?;
    let path = |name: &str| temporary.path().join(name).display().to_string();
    let program = path("chat 0.1.0-linux (1).bin");
    let built = find_binary().context("cargo build -p campanile")?;
    let install = || std::fs::hard_link(&built, &program).or_else(|_| std::fs::copy(&built, &program).map(drop));
    install()?;
    // Another release may lie beside it.
    std::fs::write(path("campanile"), "")?;
    let renamed = || {
        let mut command = Command::new(&program);
        command.env_remove("CAMPANILE_BIN");
        command
    };

    let mut dev = Dev::run(renamed().env("CAMPANILE_LOG_LEVEL", "info"), &path("dev"), &["--json", "--port", "0"])?;
    let card = dev.card()?;
    dev.says("warning: environment variable CAMPANILE_LOG_LEVEL: it sets nothing").await?;
    logged_in(Raw::connect(text(&card, "/client")?, &[]).await?, text(&card, "/users/alice/token")?, "phone").await?;
    ensure!(dev.end()?.success());

    let mut demo = renamed()
        .args(["demo", "--no-input", "--keys", "aakraq"])
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()?;
    let mut out = demo.stdout.take().context("its output")?;
    out.read_exact(&mut [0])?;
    // A build replaces the file while the demo runs.
    std::fs::hard_link(&program, path("earlier"))?;
    std::fs::remove_file(&program)?;
    install()?;
    let shown = std::io::read_to_string(out)?;
    ensure!(demo.wait()?.success(), "{shown}");
    for wanted in ["/#alice", "/#bob", "is dead (kill -9", "paused", "is back, caught up", "ending"] {
        ensure!(shown.contains(wanted), "{wanted}\nnot in\n{shown}");
    }
    let losses =
        shown.lines().find(|line| line.contains("acknowledged messages lost: 0 of ")).context(shown.clone())?;
    assert_eq!(losses.matches(": 0 of ").count() + losses.matches(", 0 of ").count(), 2, "{losses}");
    ensure!(!losses.contains("0 of 0 "), "nothing was written: {losses}");
    ensure!(shown.matches(" has ended").count() == 3 && shown.matches("password, is refused").count() == 3, "{shown}");
    Ok(())
}
