//! Costs that must not grow with the number of accounts, apps or customers.

use std::ops::Range;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use bench::desk::{self, DeskOptions};
use bench::progress::Progress;
use bench::spawn::{SpawnOptions, Spawned};
use bench::target::ClusterAccess;
use campanile_client::Client;
use chat::app::AppChange;
use chat::ids::{AppId, KeyId};
use chat::privacy::Right;
use chat::wire::{Body, Target};
use futures_util::{StreamExt, TryStreamExt, stream};
use node_control::webhooks::AddWebhook;
use serde_json::{Value, json};
use tests::cli::done;
use tests::figures::{Meter, bound, figure};
use tests::http::HttpBackend;
use tests::logins::{login, password};
use tests::{DEADLINE, TestStage, app, sized, until, user};
use uuid::Uuid;

use super::costs::records_read;
use super::full_limits::{download_copy, erase};

const PASSWORD: &str = "correct horse";

async fn import_with_addresses(office: &HttpBackend, numbers: Range<usize>) -> Result<()> {
    let import = async |first| {
        let one = |number| json!({"user": format!("u-{number}"), "mail_address": format!("u-{number}@example.org")});
        let users: Vec<_> = (first..first + 100).map(one).collect();
        office.done("POST", "/v1/users/import", Some(json!({"users": users}))).await.map(drop)
    };
    stream::iter(numbers.step_by(100)).map(import).buffer_unordered(4).try_collect().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mail_does_not_read_absent_users_who_have_missed_nothing() -> Result<()> {
    const ABSENT: usize = 2_000;
    let config = "\n[notify.mail]\nserver = \"127.0.0.1:9\"\nfrom = \"bell@example.org\"\naway_after = \"1s\"\n";
    let stage = TestStage::configured(1, 4, config).await?;
    import_with_addresses(&HttpBackend::of(&stage, 1).await?, 0..ABSENT).await?;
    let admin = stage.cluster.admin(1)?;
    let link = "https://shop.example";
    done(&["app", "client", "add", "--config", &stage.config_file(1), "main", link]).await?;
    admin.post::<Value>("/v1/apps/main/push/mail", &json!({"mail": {"after_ms": 1_000, "link": link}})).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let before = records_read(&stage).await?;
    until("all are checked once", async || Ok(records_read(&stage).await? > before + ABSENT as u64)).await?;
    // There is a check each second, and the logs move meanwhile.
    until("three checks read less than a record for every second absent user", async || {
        let before = records_read(&stage).await?;
        alice.send(Target::User(user("alice")), Body::Text { text: "a note".to_owned() }).await?;
        tokio::time::sleep(Duration::from_secs(3)).await;
        Ok(records_read(&stage).await? < before + ABSENT as u64 / 2)
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_login_by_address_costs_as_much_as_one_by_id() -> Result<()> {
    let mut stage = TestStage::start(1, 16).await?;
    let office = HttpBackend::of(&stage, 1).await?;
    let zoe = json!({"user": "zoe", "mail_address": "zoe@example.org", "password": PASSWORD});
    office.done("POST", "/v1/users/import", Some(json!({"users": [zoe]}))).await?;
    let mut accounts = 0;
    for size in [sized(3_000, 30_000), sized(30_000, 300_000)] {
        let office = HttpBackend::of(&stage, 1).await?;
        import_with_addresses(&office, accounts..size).await?;
        accounts = size;
        let mut seconds = Vec::new();
        for typed in ["zoe", "zoe@example.org"] {
            stage.cluster.stop(1, DEADLINE).await?;
            stage.cluster.start(1)?;
            stage.cluster.wait_ready(1, DEADLINE).await?;
            let started = Instant::now();
            let (_, hello) = login(&stage, 1, "desk", password(typed, PASSWORD)).await?;
            ensure!(hello["user"] == "zoe", "{hello}");
            seconds.push(started.elapsed().as_secs_f64());
        }
        figure(format!("first login by id and by address among {size} accounts, s"), format!("{seconds:.3?}"))?;
        bound("by address, as a multiple", seconds[1] / seconds[0], ..=2.0)?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn idle_apps_cost_little() -> Result<()> {
    let mut stages = Vec::new();
    for apps in [1, 60] {
        let stage = TestStage::configured(1, 16, "\n[notify]\nprivate = [\"127.0.0.0/8\"]\n").await?;
        for number in 1..apps {
            let app = format!("app-{number}");
            done(&["app", "create", "--config", &stage.config_file(1), &app, "--name", &app]).await?;
            let url = "http://127.0.0.1:9/".to_owned();
            let hook =
                AddWebhook { id: KeyId::new("hook")?, url, events: Vec::new(), texts: false, own_messages: false };
            stage.cluster.admin(1)?.add_webhook(&AppId::new(app)?, &hook).await?;
        }
        stages.push(stage);
    }
    // Each job looks at the new apps once, which takes up to a minute.
    tokio::time::sleep(Duration::from_secs(65)).await;
    let meters = [Meter::start(&stages[0])?, Meter::start(&stages[1])?];
    tokio::time::sleep(Duration::from_secs(60)).await;
    let percent = [meters[0].spent()?.core_percent(), meters[1].spent()?.core_percent()];
    figure("idle node with 1 and 60 apps, % of a core", format!("{percent:.2?}"))?;
    bound("with 60 apps, as a multiple", percent[1] / percent[0], ..=1.5)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_desk_goes_on_for_years() -> Result<()> {
    let cluster = Spawned::start(SpawnOptions { nodes: 1, shards: 16, tls: true }).await?;
    let options = DeskOptions { customers: sized(3_000, 100_000), agents: sized(10, 2).max(2), parts: 10 };
    let parts = desk::run(&cluster, options, Progress::Silent).await?;
    ensure!(parts.iter().all(|part| part.is_unanswered_listed), "{parts:?}");
    for part in [&parts[0], &parts[parts.len() - 1]] {
        figure("the desk", part)?;
    }

    let access = ClusterAccess::new(cluster.target()?)?;
    let (agent, _events) = Client::connect(access.client(&user("desk"), "agent-0", 0)?).await?;
    let started = Instant::now();
    let asked = agent.ask_right(Uuid::now_v7(), Right::Access, access.credentials(&user("desk"))?).await?;
    let node = HttpBackend::new(&access.urls[0], &cluster.target()?.ca_pem, "")?;
    let copy = download_copy(&node, &asked.archive.context("a copy")?).await?;
    assert_eq!(copy.matches("It arrives tomorrow.").count(), options.customers);
    figure("its copy, s", started.elapsed().as_secs())?;
    let started = Instant::now();
    cluster.admin(1)?.set_app(&app(), vec![AppChange::CoolingOffMs(0)]).await?;
    erase(&cluster.dir().join("node-1/campanile.toml").to_string_lossy(), "desk").await?;
    figure("its erasure, s", started.elapsed().as_secs())?;
    cluster.stop(false).await?;
    let last = &parts[parts.len() - 1];
    bound("bytes of a message for each agent", last.bytes_per_agent, ..2_000)?;
    bound("CPU of a late customer, as a multiple", last.cpu_ms_per_customer / parts[0].cpu_ms_per_customer, ..=2.0)
}
