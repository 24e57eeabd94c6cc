//! A week of a shop: `client/examples/order-system`, with the packages as people install them. Staff and customers are imported, all are
//! greeted at once, invoices go out, questions come in, everything is copied at night. Each program dies, and so do the nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, Events};
use chat::wire::Target;
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use tests::cli::done;
use tests::developer::{Backend, Project, Service, api_key, repository};
use tests::figures::figure;
use tests::{DEADLINE, TestStage, sized, until, user};

/// Customers who write to carol every day.
const CURIOUS: usize = 5;
const GREETING: &str = "Welcome! Your invoices come here. Write to us if you have a question.";
/// What the programs may print: each line says what happened, and either that they go on or whom it is about.
const FINE: [&str; 2] = ["; asking again for events", "nobody has no account"];

/// Compares each invoice that arrived with the one that was made.
const CHECK: &str = r#"
import { readdir, readFile } from "node:fs/promises";
import { server } from "./chat.js";
import { invoice } from "./invoice.js";
for (const file of await readdir("invoiced")) {
  const order = JSON.parse(await readFile(`invoiced/${file}`, "utf8"));
  const { events } = await server.history(`p:${order.customer}:system`);
  const message = events.find(({ body }) => body?.name === `invoice-${order.number}.pdf`);
  const pdf = Buffer.from(await server.download(message));
  if (!pdf.equals(invoice(order))) throw new Error(`invoice ${order.number} is another one`);
}
"#;

struct Shop {
    days: usize,
    backend: Backend,
    stage: TestStage,
    customers: Vec<String>,
    /// Of the nightly copy.
    key: String,
    /// By customer.
    orders: BTreeMap<String, Vec<usize>>,
    /// Of carol and a customer, in the chat.
    written: BTreeSet<String>,
}

/// Three nodes that answer attacks, and may call programs on this machine.
async fn stage() -> Result<TestStage> {
    let dir = tempfile::tempdir()?;
    let mut cluster = LocalCluster::init(&dir.path().join("cluster"), 3, 4, 0)?;
    cluster.enable_playbooks();
    for node in cluster.nodes() {
        let config = cluster.dir().join(format!("node-{node}/campanile.toml"));
        let text = fs::read_to_string(&config)? + "\n[notify]\nprivate = [\"127.0.0.0/8\"]\n";
        fs::write(&config, text)?;
    }
    TestStage::of(cluster, dir).await
}

/// The example's own files, which are all that it has.
fn copy_example(project: &Project) -> Result<()> {
    for entry in fs::read_dir(repository().join("client/examples/order-system"))? {
        let path = entry?.path();
        let name = path.file_name().and_then(|name| name.to_str()).context("a name")?;
        if name.ends_with(".js") {
            project.write(name, fs::read(&path)?)?;
        }
    }
    project.write("check.js", CHECK)
}

impl Shop {
    async fn open(project: Project) -> Result<Self> {
        copy_example(&project)?;
        let stage = stage().await?;
        let backend = Backend::new(project, &stage, &["--own-messages"]).await?;
        let key = api_key(&stage, &["--reads-all", "--reason", "nightly copy"]).await?;
        let customers = (0..sized(300, 3_000)).map(|number| format!("customer-{number}")).collect();
        Ok(Self {
            days: sized(3, 5),
            backend,
            stage,
            customers,
            key,
            orders: BTreeMap::new(),
            written: BTreeSet::new(),
        })
    }

    /// Monday morning: the lists that the office and the old shop have.
    async fn import(&self) -> Result<()> {
        let config = self.stage.config_file(1);
        let rows: String =
            self.customers.iter().map(|customer| format!("{customer};{customer}@example.org\n")).collect();
        let lists = [
            ("staff.csv", "Name;E-Mail\nCarol;carol@example.org\n"),
            ("customers.csv", &format!("User;E-Mail\n{rows}")),
        ];
        for (name, list) in lists {
            self.backend.project.write(name, list)?;
            let list = self.backend.project.path().join(name).display().to_string();
            done(&["user", "import", "--config", &config, "--yes", &list]).await?;
        }
        Ok(())
    }

    /// All customers at once. The program dies once in the middle.
    async fn greet(&self) -> Result<()> {
        let nobody = "nobody".to_owned();
        let all: Vec<&String> = self.customers.iter().chain([&nobody]).collect();
        self.backend.project.write("customers.json", json!(all).to_string())?;
        let greeting = ["greet.js", "customers.json"];
        let first = self.backend.start(self.backend.command(&greeting))?;
        let before = self.archived();
        until("the first customers are greeted", async || Ok(self.archived() > before)).await?;
        drop(first);
        let begun = Instant::now();
        let printed = self.backend.project.done(&mut self.backend.command(&greeting))?;
        ensure!(printed.trim() == "nobody has no account", "{printed:?}");
        let took = begun.elapsed();
        figure(format!("{} customers are greeted at once", all.len()), format!("{:.1} s", took.as_secs_f64()))
    }

    fn files(&self, directory: &str) -> Vec<String> {
        let files = fs::read_dir(self.backend.project.path().join(directory)).into_iter().flatten().flatten();
        let names = files.filter_map(|file| file.file_name().into_string().ok());
        names.filter(|name| name.ends_with(".json")).collect()
    }

    fn archived(&self) -> usize {
        self.files("archive").len()
    }

    /// Writes a file that is there only when it is whole.
    fn put(&self, directory: &str, name: &str, content: &Value) -> Result<()> {
        let project = &self.backend.project;
        project.write(&format!("{directory}/{name}.new"), content.to_string())?;
        let path = project.path().join(directory);
        Ok(fs::rename(path.join(format!("{name}.new")), path.join(format!("{name}.json")))?)
    }

    fn take_orders(&mut self, day: usize) -> Result<()> {
        for order in 0..sized(12, 100) {
            let number = 1_000 * (day + 1) + order;
            let customer = self.customers[(order * 7 + day) % self.customers.len()].clone();
            let order = json!({ "number": number, "customer": customer, "total": "10.00 EUR" });
            self.put("orders", &number.to_string(), &order)?;
            self.orders.entry(customer).or_default().push(number);
        }
        Ok(())
    }

    /// Customers ask carol. She answers one of them in the chat, and the others in the help desk.
    async fn talk(&mut self, day: usize, carol: &Client, curious: &[(Client, Events)]) -> Result<()> {
        for (number, (customer, _events)) in curious.iter().enumerate() {
            let question = format!("question {number} of day {day}");
            let answer = format!("answer {number} of day {day}");
            customer.send_text(Target::User(user("carol")), question.clone()).await?;
            self.written.insert(question);
            let name = &self.customers[number];
            if number == day % CURIOUS {
                carol.send_text(Target::User(user(name)), answer.clone()).await?;
                self.written.insert(answer);
            } else {
                self.put("desk/answers", &format!("{day}-{number}"), &json!({ "to": name, "text": answer }))?;
            }
        }
        Ok(())
    }

    fn copy(&self, day: usize) -> Result<()> {
        let mut copy = self.backend.command(&["copy.js", &format!("copies/{day}")]);
        let begun = Instant::now();
        self.backend.project.done(copy.env("CHAT_API_KEY", &self.key))?;
        let took = begun.elapsed();
        let conversations = self.files(&format!("copies/{day}")).len();
        figure(format!("{conversations} conversations are copied"), format!("{:.1} s", took.as_secs_f64()))
    }

    /// The texts of a conversation in the last copy, by who wrote them.
    fn copied(&self, conversation: &str) -> Result<Vec<(String, String)>> {
        let file = format!("copies/{}/{conversation}.json", self.days - 1);
        let events: Vec<Value> =
            serde_json::from_str(&self.backend.project.read(&file)).with_context(|| file.clone())?;
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        Ok(events.iter().map(|event| (text(&event["from"]), text(&event["body"]["text"]))).collect())
    }

    /// Every customer has one greeting, and one invoice for each order.
    fn customers_have_everything_once(&self) -> Result<()> {
        for customer in &self.customers {
            let mut texts: Vec<String> = vec![GREETING.to_owned()];
            let orders = self.orders.get(customer).into_iter().flatten();
            texts.extend(orders.map(|number| format!("Your invoice for order {number}")));
            let copied = self.copied(&format!("p:{customer}:system"))?;
            let expected: Vec<_> = texts.into_iter().map(|text| ("system".to_owned(), text)).collect();
            ensure!(copied == expected, "{customer}: {copied:?}");
        }
        Ok(())
    }

    /// Chat and help desk have the same, and nothing went round in circles.
    fn desk_has_everything_once(&self) -> Result<()> {
        let read = |name: &String| serde_json::from_str(&self.backend.project.read(&format!("desk/messages/{name}")));
        let messages: Vec<Value> = self.files("desk/messages").iter().map(read).collect::<Result<_, _>>()?;
        let texts: BTreeSet<String> =
            messages.iter().filter_map(|one| one["text"].as_str().map(str::to_owned)).collect();
        ensure!(texts == self.written && messages.len() == texts.len(), "{messages:?}");
        for number in 0..CURIOUS {
            let customer = &self.customers[number];
            let mut copied = self.copied(&format!("p:carol:{customer}"))?;
            let question = |day| (customer.clone(), format!("question {number} of day {day}"));
            let answer = |day| ("carol".to_owned(), format!("answer {number} of day {day}"));
            let mut expected: Vec<_> = (0..self.days).flat_map(|day| [question(day), answer(day)]).collect();
            copied.sort();
            expected.sort();
            ensure!(copied == expected, "{customer}: {copied:?}");
        }
        Ok(())
    }

    /// Every event that the copy has was received, once.
    fn archive_has_everything_once(&self) -> Result<bool> {
        let place = |event: &Value| format!("{} {}", event["conversation"], event["seq"]);
        let mut copied = BTreeSet::new();
        let night = format!("copies/{}", self.days - 1);
        for name in self.files(&night) {
            let events: Vec<Value> = serde_json::from_str(&self.backend.project.read(&format!("{night}/{name}")))?;
            copied.extend(events.iter().map(place));
        }
        let files = self.files("archive");
        if files.len() < copied.len() {
            return Ok(false);
        }
        let mut received = Vec::new();
        for name in &files {
            let event: Value = serde_json::from_str(&self.backend.project.read(&format!("archive/{name}")))?;
            received.push(place(&event["data"]));
        }
        let distinct: BTreeSet<String> = received.iter().cloned().collect();
        ensure!(distinct == copied, "other events were received than there are");
        ensure!(received.len() == distinct.len(), "{} events were received as {}", distinct.len(), received.len());
        Ok(true)
    }
}

/// What dies on this day, while everything works.
async fn die(day: usize, stage: &mut TestStage, [archive, invoices, desk]: &mut [Service; 3]) -> Result<()> {
    match day % 3 {
        0 => {
            invoices.restart()?;
            desk.restart()
        }
        1 => {
            stage.cluster.kill(1)?;
            archive.restart()?;
            stage.cluster.start(1)?;
            Ok(stage.cluster.wait_ready(1, DEADLINE).await?)
        }
        _ => {
            archive.kill()?;
            for node in stage.cluster.nodes() {
                stage.cluster.kill(node)?;
            }
            stage.cluster.start_all()?;
            stage.cluster.wait_all_ready(DEADLINE).await?;
            archive.keep()
        }
    }
}

async fn week(shop: &mut Shop) -> Result<()> {
    shop.import().await?;
    let start = |program: &str| shop.backend.start(shop.backend.command(&[program]));
    let mut services = [start("archive.js")?, start("invoices.js")?, start("desk.js")?];
    until("the programs run", async || {
        let files =
            ["desk/events.json", "desk/sent", "invoiced"].map(|name| shop.backend.project.path().join(name).exists());
        Ok(shop.backend.is_listening() && files == [true; 3])
    })
    .await?;
    shop.greet().await?;
    let nodes = shop.stage.cluster.nodes();
    let (carol, _hers) = shop.stage.connect("carol", &nodes).await?;
    let mut curious = Vec::new();
    for customer in &shop.customers[..CURIOUS] {
        curious.push(shop.stage.connect(customer, &nodes).await?);
    }
    for day in 0..shop.days {
        shop.take_orders(day)?;
        shop.talk(day, &carol, &curious).await?;
        die(day, &mut shop.stage, &mut services).await?;
        until("the day's work is done", async || {
            services.iter_mut().try_for_each(Service::keep)?;
            Ok(shop.files("orders").is_empty() && shop.files("desk/answers").is_empty())
        })
        .await?;
        shop.copy(day)?;
    }
    until("every event has come", async || shop.archive_has_everything_once()).await?;
    until("the help desk has all", async || Ok(shop.files("desk/messages").len() >= shop.written.len())).await?;
    shop.customers_have_everything_once()?;
    shop.desk_has_everything_once()?;
    shop.backend.project.done(&mut shop.backend.command(&["check.js"]))?;
    let incidents = shop.stage.incidents(1).await?;
    ensure!(incidents.is_empty(), "{incidents:?}");
    let log = shop.backend.log();
    let strange: Vec<&str> = log.lines().filter(|line| !FINE.iter().any(|end| line.ends_with(end))).collect();
    ensure!(strange.is_empty(), "unexpected output: {strange:#?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shop_and_its_customers_get_through_a_week() -> Result<()> {
    let project = Project::with_node(&["express@5", "uuid"])?;
    let mut shop = Shop::open(project).await?;
    let done = week(&mut shop).await;
    done.with_context(|| shop.backend.log())
}
