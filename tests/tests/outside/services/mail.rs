//! Real mail servers refuse a missing login, a sender, a recipient and a text, each in its own words.

use std::fs;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tests::cli::campanile;
use tests::http::HttpBackend;
use tests::{DEADLINE, TestStage, until};
use uuid::Uuid;

use super::mail_servers::MailProgram::{Exim, Postfix, PostfixSubmission};
use super::mail_servers::{MailProgram, RealMailServer};

const CUSTOMER: &str = "ann@home.example";
/// A server that does not relay may still take mail for its own domain.
const COLLEAGUE: &str = "bob@bell.example";
const UNKNOWN: &str = "unknown@home.example";
const SPAMMED: &str = "spam@home.example";

struct MailingNode {
    stage: TestStage,
    backend: HttpBackend,
}

impl MailingNode {
    async fn start(settings: &str) -> Result<Self> {
        let stage = TestStage::configured(1, 1, settings).await?;
        Ok(Self { backend: HttpBackend::of(&stage, 1).await?, stage })
    }

    async fn invite(&self, address: &str) -> Result<Value> {
        Ok(self.backend.ask("POST", "/v1/invitations", Some(json!({"mail_address": address}))).await?.body)
    }

    async fn job_failures(&self) -> Result<u64> {
        let metrics = self.stage.cluster.admin(1)?.metrics().await?;
        let value = metrics.lines().find_map(|line| line.strip_prefix("campanile_job_failures{task=\"mail\"} "));
        Ok(value.context("the metric of the job")?.parse()?)
    }

    fn given_up(&self) -> Result<usize> {
        Ok(fs::read_to_string(self.stage.cluster.log(1))?.matches("mail_given_up").count())
    }

    /// The line of `doctor --outbound` about the mail server.
    async fn diagnosis(&self) -> Result<String> {
        let report = campanile(&["doctor", "--outbound", "--config", &self.stage.config_file(1)]).await?.out;
        let line = report.lines().find(|line| line.contains(" outbound  mail: "));
        Ok(line.with_context(|| report.clone())?.trim().to_owned())
    }

    /// Invites two people while the server refuses. Their mails must outlast several refusals.
    async fn invite_in_vain(&self, server: &RealMailServer) -> Result<()> {
        let answer = self.invite(CUSTOMER).await?;
        ensure!(answer["mail_waits"].is_string(), "{answer}");
        self.invite(COLLEAGUE).await?;
        let before = self.job_failures().await?;
        until("the job fails", async || Ok(self.job_failures().await? >= before + 2 || self.given_up()? > 0)).await?;
        ensure!(self.given_up()? == 0, "a mail is given up");
        ensure!(server.recipients()?.iter().all(|to| to == COLLEAGUE), "the server has not refused");
        Ok(())
    }

    /// Waits until exactly these people have one mail each, and the node reports no trouble.
    async fn delivers(&self, server: &RealMailServer, recipients: &[&str]) -> Result<()> {
        until("the mails arrive", async || Ok(server.recipients()?.len() >= recipients.len())).await?;
        until("the job recovers", async || Ok(self.job_failures().await? == 0)).await?;
        assert_eq!(server.recipients()?, recipients);
        let diagnosis = self.diagnosis().await?;
        ensure!(is_plain_ok(&diagnosis), "{diagnosis}");
        let log = fs::read_to_string(self.stage.cluster.log(1))?;
        ensure!(log.contains("mail_missed"), "the log has no refusal");
        let names_recipient = |line: &&str| [CUSTOMER, COLLEAGUE, UNKNOWN, SPAMMED].iter().any(|to| line.contains(to));
        assert_eq!(log.lines().find(names_recipient), None);
        Ok(())
    }
}

fn is_plain_ok(diagnosis: &str) -> bool {
    diagnosis.starts_with("ok") && diagnosis.ends_with("the sender")
}

/// Runs a case with these servers at once.
async fn with_each(programs: &[MailProgram], case: impl AsyncFn(RealMailServer) -> Result<()>) -> Result<()> {
    let run = async |program| case(RealMailServer::start(program).await?).await.with_context(|| format!("{program:?}"));
    futures_util::future::try_join_all(programs.iter().map(|program| Box::pin(run(*program)))).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mail_without_a_login_waits_and_arrives_after_a_restart_with_one() -> Result<()> {
    with_each(&[Exim, Postfix, PostfixSubmission], async |server| {
        let mut node = MailingNode::start(&server.settings()).await?;
        let diagnosis = node.diagnosis().await?;
        ensure!(!diagnosis.starts_with("ok"), "{diagnosis}");
        node.invite_in_vain(&server).await?;

        ensure!(node.stage.cluster.stop(1, DEADLINE).await?, "the node does not stop");
        let config = node.stage.config_file(1);
        fs::write(&config, fs::read_to_string(&config)? + &server.login())?;
        node.stage.cluster.start(1)?;
        node.stage.cluster.wait_ready(1, DEADLINE).await?;
        node.delivers(&server, &[CUSTOMER, COLLEAGUE]).await
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mail_of_a_refused_sender_waits_and_arrives_once_the_server_allows_it() -> Result<()> {
    with_each(&[Exim, Postfix], async |server| {
        server.allow_sender(false)?;
        let node = MailingNode::start(&(server.settings() + &server.login())).await?;
        let diagnosis = node.diagnosis().await?;
        ensure!(!diagnosis.starts_with("ok"), "{diagnosis}");
        node.invite_in_vain(&server).await?;

        server.allow_sender(true)?;
        node.delivers(&server, &[CUSTOMER, COLLEAGUE]).await
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wrong_recipient_and_a_refused_text_are_given_up_while_other_mail_arrives() -> Result<()> {
    with_each(&[Exim, Postfix], async |server| {
        let node = MailingNode::start(&(server.settings() + &server.login())).await?;
        // Only Postfix blames the recipient with an enhanced status code.
        let answer = node.invite(UNKNOWN).await?;
        ensure!(answer["name"] == "invalid_field" || answer["mail_waits"].is_string(), "{answer}");
        // So far, the server might refuse every text.
        let answer = node.invite(SPAMMED).await?;
        ensure!(answer["mail_waits"].is_string() && node.job_failures().await? > 0, "{answer}");

        node.invite(CUSTOMER).await?;
        until("both mails are given up", async || Ok(node.given_up()? == 2)).await?;
        node.delivers(&server, &[CUSTOMER]).await
    })
    .await
}

/// The later request can learn of the other one when the server already waits for the text. The node then hangs up.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn notice_requested_twice_arrives_once() -> Result<()> {
    with_each(&[Exim, Postfix], async |server| {
        let node = MailingNode::start(&(server.settings() + &server.login())).await?;
        let users = json!({"users": [{"user": "ann", "mail_address": CUSTOMER}]});
        node.backend.done("POST", "/v1/users/import", Some(users)).await?;
        let admin = node.stage.cluster.admin(1)?;
        let leak = json!({"id": Uuid::now_v7(), "category": "NA", "level": "IV", "app": "main", "reason": "a call"});
        admin.post::<Value>("/v1/incidents", &leak).await?;
        let notice = json!({
            "id": Uuid::now_v7(), "action": "notify.user", "app": "main", "targets": ["ann"],
            "args": {"channels": ["email"]}, "texts": [{"language": "en", "subject": "Your call", "body": "All is well."}],
        });
        let send = || admin.post::<Value>("/v1/incidents/1/notices", &notice);
        tokio::try_join!(send(), send())?;
        server.allow_sender(false)?;
        let answer = send().await?;
        ensure!(answer.to_string().contains("1 were sent before"), "{answer}");
        server.allow_sender(true)?;

        node.invite(COLLEAGUE).await?;
        until("the marker arrives", async || Ok(server.recipients()?.len() >= 2)).await?;
        assert_eq!(server.recipients()?, [CUSTOMER, COLLEAGUE]);
        Ok(())
    })
    .await
}
