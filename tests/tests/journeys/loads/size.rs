//! Costs that must not grow with the number of accounts, apps or customers.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use bench::desk::{self, DeskOptions};
use bench::progress::Progress;
use bench::spawn::{SpawnOptions, Spawned};
use chat::ids::{AppId, KeyId};
use node_control::webhooks::AddWebhook;
use serde_json::json;
use tests::cli::done;
use tests::figures::{Meter, bound, figure};
use tests::http::HttpBackend;
use tests::logins::{login, password};
use tests::{DEADLINE, TestStage, sized};

const PASSWORD: &str = "correct horse";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_login_by_address_costs_as_much_as_one_by_id() -> Result<()> {
    let mut stage = TestStage::start(1, 16).await?;
    let office = HttpBackend::of(&stage, 1).await?;
    let zoe = json!({"user": "zoe", "mail_address": "zoe@example.org", "password": PASSWORD});
    office.done("POST", "/v1/users/import", Some(json!({"users": [zoe]}))).await?;
    let mut accounts = 0;
    for size in [sized(3_000, 30_000), sized(30_000, 300_000)] {
        let office = HttpBackend::of(&stage, 1).await?;
        for first in (accounts..size).step_by(100) {
            let one =
                |number| json!({"user": format!("u-{number}"), "mail_address": format!("u-{number}@example.org")});
            let users: Vec<_> = (first..first + 100).map(one).collect();
            office.done("POST", "/v1/users/import", Some(json!({"users": users}))).await?;
        }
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
    tokio::time::sleep(Duration::from_secs(15)).await;
    let meters = [Meter::start(&stages[0])?, Meter::start(&stages[1])?];
    tokio::time::sleep(Duration::from_secs(60)).await;
    let percent = [meters[0].spent()?.core_percent(), meters[1].spent()?.core_percent()];
    figure("idle node with 1 and 60 apps, % of a core", format!("{percent:.2?}"))?;
    bound("with 60 apps, as a multiple", percent[1] / percent[0], ..=1.5)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_desk_goes_on_for_years() -> Result<()> {
    let cluster = Spawned::start(SpawnOptions { nodes: 1, shards: 16, tls: true }).await?;
    let options = DeskOptions { customers: sized(3_000, 100_000), agents: 10, parts: 10 };
    let parts = desk::run(&cluster, options, Progress::Silent).await?;
    cluster.stop(false).await?;
    ensure!(parts.iter().all(|part| part.is_unanswered_listed), "{parts:?}");
    let last = &parts[parts.len() - 1];
    bound("bytes of a message for each agent", last.bytes_per_agent, ..2_000)?;
    bound("CPU of a late customer, as a multiple", last.cpu_ms_per_customer / parts[0].cpu_ms_per_customer, ..=2.0)
}
