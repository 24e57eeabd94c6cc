//! The programs of the manual's pages for backends, run as they are there: receivers of webhooks, loops over events, and jobs. All of them
//! are killed, and so is the node.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use campanile_client::Client;
use chat::wire::Target;
use serde_json::{Value, json};
use tests::developer::{Backend, Project, Service, code_blocks};
use tests::figures::bound;
use tests::http::HttpBackend;
use tests::{DEADLINE, TestStage, breath, until, user};

/// Receivers on this machine may be called.
const LOOPBACK: &str = "\n[notify]\nprivate = [\"127.0.0.0/8\"]\n";
/// Conversations in which alice writes all the time.
const BUSY: usize = 50;
/// Without a receiver.
const AWAY: Duration = Duration::from_secs(3);
/// Until a receiver is called that was away for so long.
const FIRST_CALL: Duration = Duration::from_secs(5);
/// Who gets the news.
const CUSTOMERS: usize = 40;

/// A program that handles events by writing them to a file.
fn start(backend: &Backend, program: &[&str], events: &str) -> Result<Service> {
    let mut command = backend.command(program);
    command.env("EVENTS", events);
    backend.start(command)
}

/// How many events were handled, some of them twice.
fn handled(backend: &Backend, events: &str) -> usize {
    backend.project.read(events).matches('\n').count()
}

/// Whether all of alice's messages were handled: those of each conversation in their order, and none twice but those that were in work when
/// a program was killed.
fn has_all(backend: &Backend, events: &str, written: usize, kills: usize) -> Result<bool> {
    if handled(backend, events) < written {
        return Ok(false);
    }
    let mut ids = BTreeSet::new();
    let mut texts: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for line in backend.project.read(events).lines() {
        let event: Value = serde_json::from_str(line)?;
        let text = |value: &Value| value.as_str().map(str::to_owned).with_context(|| line.to_owned());
        if ids.insert(text(&event["id"])?) {
            let data = &event["data"];
            texts.entry(text(&data["conversation"])?).or_default().push(text(&data["body"]["text"])?);
        }
    }
    for (conversation, texts) in &texts {
        let expected: Vec<String> = (0..texts.len()).map(|round| round.to_string()).collect();
        ensure!(*texts == expected, "{conversation}: {texts:?}");
    }
    let twice = handled(backend, events).saturating_sub(ids.len());
    ensure!(twice <= kills, "{events}: {twice} events were handled twice");
    Ok(ids.len() == written)
}

/// Alice writes the next number to everybody.
async fn write(alice: &Client, round: &mut usize) -> Result<()> {
    for peer in 0..BUSY {
        breath().await;
        alice.send_text(Target::User(user(&format!("peer-{peer}"))), round.to_string()).await?;
    }
    *round += 1;
    Ok(())
}

/// The answer to a call that comes from another sender.
fn forged_call(backend: &Backend) -> Result<String> {
    let mut stream = TcpStream::connect(("127.0.0.1", backend.port))?;
    let head = "POST /chat-events HTTP/1.1\r\nhost: 127.0.0.1\r\nconnection: close\r\ncontent-type: application/json";
    write!(stream, "{head}\r\ncontent-length: 2\r\n\r\n{{}}")?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    Ok(answer)
}

/// The manual's receiver with what works beside it, and its loop over events.
struct Receivers<'a> {
    name: &'a str,
    server: &'a [&'a str],
    worker: Option<&'a [&'a str]>,
    follower: &'a [&'a str],
}

impl Receivers<'_> {
    async fn hear_everything(&self, backend: &Backend, stage: &mut TestStage) -> Result<()> {
        let http = HttpBackend::of(stage, 1).await?;
        let peers: Vec<Value> = (0..BUSY).map(|peer| json!({ "user": format!("peer-{peer}") })).collect();
        http.done("POST", "/v1/users/import", Some(json!({ "users": peers }))).await?;
        let (alice, _events) = stage.connect("alice", &[1]).await?;
        let mut server = start(backend, self.server, "received")?;
        let mut worker = self.worker.map(|worker| start(backend, worker, "received")).transpose()?;
        let mut follower = start(backend, self.follower, "followed")?;
        until("the programs have begun", async || {
            server.keep()?;
            follower.keep()?;
            Ok(backend.is_listening() && !backend.project.read("events.json").is_empty())
        })
        .await?;
        ensure!(forged_call(backend)?.starts_with("HTTP/1.1 400 "), "it is not signed");
        let mut rounds = 0;
        write(&alice, &mut rounds).await?;
        until("the first events are handled", async || {
            worker.as_mut().map_or(Ok(()), Service::keep)?;
            Ok(handled(backend, "received") >= BUSY)
        })
        .await?;

        // The receiver is away, and alice goes on.
        server.kill()?;
        let left = Instant::now();
        while left.elapsed() < AWAY {
            write(&alice, &mut rounds).await?;
        }
        let before = handled(backend, "received");
        server.restart()?;
        until("it is back", async || server.keep().map(|()| backend.is_listening())).await?;
        let away = left.elapsed();
        until("it is called", async || {
            server.keep()?;
            worker.as_mut().map_or(Ok(()), Service::keep)?;
            Ok(handled(backend, "received") > before)
        })
        .await?;
        let waited = left.elapsed() - away;
        let what = format!("{}: first call after {:.1} s without a receiver", self.name, away.as_secs_f64());
        bound(&what, waited, ..FIRST_CALL)?;

        // Everything else dies once.
        follower.restart()?;
        worker.as_mut().map_or(Ok(()), Service::restart)?;
        write(&alice, &mut rounds).await?;
        stage.cluster.kill(1)?;
        stage.cluster.start(1)?;
        stage.cluster.wait_ready(1, DEADLINE).await?;
        write(&alice, &mut rounds).await?;
        let written = rounds * BUSY;
        until("everything is handled", async || {
            server.keep()?;
            worker.as_mut().map_or(Ok(()), Service::keep)?;
            follower.keep()?;
            Ok(has_all(backend, "received", written, 2)? && has_all(backend, "followed", written, 1)?)
        })
        .await
    }
}

/// A job that sends news and an invoice is killed in the middle, and runs twice more.
async fn jobs_send_once(backend: &Backend, stage: &TestStage, job: &[&str]) -> Result<()> {
    let http = HttpBackend::of(stage, 1).await?;
    let customers: Vec<Value> =
        (0..CUSTOMERS).map(|customer| json!({ "user": format!("customer-{customer}") })).collect();
    http.done("POST", "/v1/users/import", Some(json!({ "users": customers }))).await?;
    let messages = async |customer: usize| {
        let path = format!("/v1/conversations/p:customer-{customer}:system/messages");
        let answer = http.ask("GET", &path, None).await?;
        let bodies = answer.body["events"].as_array().into_iter().flatten().map(|event| event["body"].clone());
        Ok::<Vec<Value>, anyhow::Error>(bodies.collect())
    };
    let pdf = "%PDF-1.4 invoice 4711".repeat(1_000);
    backend.project.write("invoices/4711.pdf", &pdf)?;
    let first = backend.start(backend.command(job))?;
    until("the job has begun", async || Ok(!messages(0).await?.is_empty())).await?;
    drop(first);
    for _ in 0..2 {
        let unknown = backend.project.done(&mut backend.command(job))?;
        ensure!(unknown.trim() == "nobody", "{unknown:?}");
    }
    for customer in 0..CUSTOMERS {
        let mut bodies = messages(customer).await?;
        if customer == 0 {
            let invoice = bodies.pop().context("an invoice")?;
            let about = (&invoice["name"], &invoice["size"], &invoice["text"]);
            ensure!(about == (&json!("4711.pdf"), &json!(pdf.len()), &json!("Invoice 4711")), "{invoice}");
        }
        ensure!(bodies == [json!({ "kind": "text", "text": "We are open on Sunday" })], "{customer}: {bodies:?}");
    }
    Ok(())
}

/// Writes the manual's programs to these files.
fn copy_programs(project: &Project, page: &str, language: &str, files: &[&str]) -> Result<()> {
    let blocks = code_blocks(page, language)?;
    ensure!(blocks.len() == files.len(), "{page} has {} programs in {language}", blocks.len());
    blocks.iter().zip(files).try_for_each(|(block, file)| project.write(file, block))
}

/// The database of the manual's receiver.
const DATABASE: &str = r#"
import { PGlite } from "@electric-sql/pglite";
export const db = new PGlite("./database");
"#;
const HANDLE: &str = r#"
import { appendFileSync } from "node:fs";
export const handle = async (event) => appendFileSync(process.env.EVENTS, `${JSON.stringify(event)}\n`);
"#;
const JOB: &str = r#"
import { sendInvoice, sendNews } from "./jobs.js";
const customers = Array.from({ length: 40 }, (_, customer) => `customer-${customer}`);
console.log(...(await sendNews("opening hours", "We are open on Sunday", ["nobody", ...customers])));
await sendInvoice({ number: 4711, customer: "customer-0" });
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn programs_of_the_manual_for_node_miss_nothing_and_repeat_nothing() -> Result<()> {
    let project = Project::with_node(&["express@5", "uuid", "@electric-sql/pglite"])?;
    copy_programs(&project, "build/receivers.md", "js", &["receiver.js", "loop.js"])?;
    copy_programs(&project, "build/jobs.md", "js", &["jobs.js"])?;
    project.write("db.js", DATABASE)?;
    project.write("handle.js", HANDLE)?;
    project.write("job.js", JOB)?;
    let mut stage = TestStage::configured(1, 4, LOOPBACK).await?;
    let backend = Backend::new(project, &stage, &[]).await?;
    let receivers = Receivers { name: "Express", server: &["receiver.js"], worker: None, follower: &["loop.js"] };
    let heard = receivers.hear_everything(&backend, &mut stage).await;
    heard.with_context(|| backend.log())?;
    jobs_send_once(&backend, &stage, &["job.js"]).await.with_context(|| backend.log())
}

const HANDLE_IN_PYTHON: &str = r#"
import json
import os


def handle(event):
    with open(os.environ["EVENTS"], "a") as events:
        events.write(json.dumps(event) + "\n")
"#;
const JOB_IN_PYTHON: &str = r#"
from jobs import send_invoice, send_news

customers = [f"customer-{customer}" for customer in range(40)]
print(*send_news("opening hours", "We are open on Sunday", ["nobody", *customers]), flush=True)
send_invoice(4711, "customer-0")
"#;
const SETTINGS: &str = r#"
import os

INSTALLED_APPS += ["chat"]
CHAT_SECRET = os.environ["CHAT_SECRET"]
"#;
const URLS: &str = r#"
from chat.views import chat_events
from django.urls import path

urlpatterns = [path("chat-events", chat_events)]
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn programs_of_the_manual_for_python_miss_nothing_and_repeat_nothing() -> Result<()> {
    let project = Project::with_python(&["django"])?;
    for command in [&["-m", "django", "startproject", "shop", "."][..], &["manage.py", "startapp", "chat"]] {
        project.done(&mut project.command(command))?;
    }
    let worker = "chat/management/commands/handle_chat_events.py";
    copy_programs(&project, "build/receivers.md", "python", &["chat/models.py", "chat/views.py", worker, "loop.py"])?;
    copy_programs(&project, "build/jobs.md", "python", &["jobs.py"])?;
    project.write("work.py", HANDLE_IN_PYTHON)?;
    project.write("chat/work.py", HANDLE_IN_PYTHON)?;
    project.write("job.py", JOB_IN_PYTHON)?;
    project.write("shop/settings.py", project.read("shop/settings.py") + SETTINGS)?;
    project.write("shop/urls.py", URLS)?;
    let mut stage = TestStage::configured(1, 4, LOOPBACK).await?;
    let backend = Backend::new(project, &stage, &[]).await?;
    for command in [&["manage.py", "makemigrations", "chat"][..], &["manage.py", "migrate"]] {
        backend.project.done(&mut backend.command(command))?;
    }
    let address = format!("127.0.0.1:{}", backend.port);
    let receivers = Receivers {
        name: "Django",
        server: &["manage.py", "runserver", "--noreload", &address],
        worker: Some(&["manage.py", "handle_chat_events"]),
        follower: &["loop.py"],
    };
    let heard = receivers.hear_everything(&backend, &mut stage).await;
    heard.with_context(|| backend.log())?;
    jobs_send_once(&backend, &stage, &["job.py"]).await.with_context(|| backend.log())
}
