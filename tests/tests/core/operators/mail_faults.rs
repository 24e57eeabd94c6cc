//! Each kind of mail meets each fault at each step of SMTP, on a server that takes three mails at once. The mail arrives
//! afterwards, unless the server says that its recipient has no mailbox.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use chat::app::AppChange;
use chat::incident::{Category, Level};
use chat::push::AwayMail;
use node_control::incidents::NewIncident;
use node_control::notices::ManualStep;
use node_control::push::PushMail;
use security::playbook::Verb;
use serde_json::{Value, json};
use tests::attachments::{all_files, ask};
use tests::cli::done;
use tests::http::HttpBackend;
use tests::outside::HookReceiver;
use tests::slow_mail::{SlowMailServer, SmtpFault, SmtpStep};
use tests::{DEADLINE, TestStage, app, sample, secret, until};
use uuid::Uuid;

use crate::accounts::invitations::{post, staff};
use crate::accounts::password_reset::proved_wish;
use crate::accounts::second_factor::text;

/// A kind of mail that is sent in a way of its own.
#[derive(Debug, Clone, Copy, PartialEq)]
enum MailKind {
    Invitation,
    SignUpCode,
    FirstPassword,
    ResetLink,
    AccountNotice,
    Reminder,
    Away,
    Incident,
}

/// The first template of a row is sent. The same code sends the others, whose causes would each take seconds.
const KINDS: [(MailKind, &str); 8] = [
    (MailKind::Invitation, "invitation"),
    (MailKind::SignUpCode, "sign_up_code"),
    (MailKind::FirstPassword, "first_password"),
    (MailKind::ResetLink, "reset_link"),
    (
        MailKind::AccountNotice,
        "confirm_address address_changed password_changed staff_change restricted grants_ended false_alarm account_secured \
         erasure_asked",
    ),
    (MailKind::Reminder, "webhook_off requests reviews login_question"),
    (MailKind::Away, "away"),
    (MailKind::Incident, "user_notice page controller gdpr34 pipl57"),
];
/// Reports to authorities, and tasks of the staff.
const NEVER_MAILED: &str = "cac_initial cac_continuation cac_30d gdpr33 cra review fix restore verify_authority";

const FINAL: [(SmtpStep, SmtpFault); 3] = [
    (SmtpStep::Recipient, SmtpFault::NoMailbox),
    (SmtpStep::Data, SmtpFault::NoMailbox),
    (SmtpStep::EndOfData, SmtpFault::NoMailbox),
];
const UNANSWERED: (SmtpStep, SmtpFault) = (SmtpStep::EndOfData, SmtpFault::Cut);
/// Exactly so many mails to absent users are accepted, so one is missing if a refused one counts.
const AWAY_PER_DAY: usize = 40;

pub(super) fn address(user: &str) -> String {
    format!("{user}@home.example")
}

impl MailKind {
    /// The final faults come first, so that first attempts meet them.
    fn faults(self) -> Vec<(SmtpStep, SmtpFault)> {
        let at = |step| [SmtpFault::Temporary, SmtpFault::Permanent, SmtpFault::Cut].map(|fault| (step, fault));
        // A mail that met two of these by chance would be given up. The tests with real mail servers cover them.
        let may_be_final = FINAL.map(|(step, _)| (step, SmtpFault::Permanent));
        let passing = SmtpStep::ALL.into_iter().flat_map(at).filter(|fault| !may_be_final.contains(fault));
        // Each of these mails costs a proof of work. The sample has a temporary refusal of the recipient.
        let step = if matches!(self, Self::SignUpCode | Self::ResetLink) { 4 } else { 1 };
        FINAL.into_iter().chain(sample(passing, step)).collect()
    }

    /// Where possible there is one for each fault, because the pauses of a mail that meets several grow.
    fn users(self) -> Vec<String> {
        let count = match self {
            Self::Reminder => chat::limits::NOTIFY_RECIPIENTS,
            Self::Away => AWAY_PER_DAY + FINAL.len(),
            _ => self.faults().len(),
        };
        (0..count).map(|number| format!("{self:?}{number}").to_lowercase()).collect()
    }

    /// The words with which the caller learns of a final refusal.
    fn refusal(self) -> Option<&'static str> {
        match self {
            Self::Invitation | Self::SignUpCode => Some(r#""name":"invalid_field""#),
            Self::FirstPassword => Some(r#""mail_problem":"the mail server"#),
            _ => None,
        }
    }
}

pub(super) struct PostOffice {
    pub(super) stage: TestStage,
    backend: HttpBackend,
    pub(super) mail: SlowMailServer,
}

impl PostOffice {
    async fn open() -> Result<Self> {
        let mail = SlowMailServer::taking_at_once(3, Duration::ZERO).await?;
        let dir = tempfile::tempdir()?;
        let password = dir.path().join("smtp.secret");
        secret(&password, "the password of the sender")?;
        let reminded: Vec<String> = MailKind::Reminder.users().iter().map(|user| address(user)).collect();
        let settings = format!(
            "\n[notify]\nprivate = [\"127.0.0.0/8\"]\n[[notify.apps]]\nid = \"main\"\nmail = {reminded:?}\n{}\
             user = \"chat\"\npassword_file = {password:?}\naway_after = \"1s\"\naway_per_day = {AWAY_PER_DAY}\n",
            mail.settings()
        );
        let stage = TestStage::configured(1, 1, &settings).await?;
        staff(&stage, "app set main --password-reset on --sign-up-domains home.example").await?;
        stage.cluster.admin(1)?.set_app(&app(), vec![AppChange::OwnMailAddress(true)]).await?;
        Ok(Self { backend: HttpBackend::of(&stage, 1).await?, stage, mail })
    }

    /// Causes one mail to each user of this kind. Returns the answers, if each has its own request.
    async fn cause(&self, kind: MailKind) -> Result<Vec<Value>> {
        let users = kind.users();
        if !matches!(kind, MailKind::Invitation | MailKind::SignUpCode | MailKind::Reminder) {
            let account = |user: &String| {
                let address = (kind != MailKind::AccountNotice).then(|| address(user));
                let password = (kind == MailKind::ResetLink).then_some("correct horse");
                json!({"user": user, "mail_address": address, "password": password})
            };
            let accounts: Vec<Value> = users.iter().map(account).collect();
            self.backend.done("POST", "/v1/users/import", Some(json!({"users": accounts}))).await?;
        }
        let mut answers = Vec::new();
        match kind {
            MailKind::Reminder => self.end_a_webhook().await?,
            MailKind::Away => self.write_to_the_absent(&users).await?,
            MailKind::Incident => self.warn(users).await?,
            _ => {
                for (user, number) in users.iter().zip(1..) {
                    let visitor = self.backend.with_key("").from([127, 1, kind as u8, number].into());
                    answers.push(self.request(kind, user, &visitor).await?);
                }
            }
        }
        Ok(answers)
    }

    async fn request(&self, kind: MailKind, user: &str, visitor: &HttpBackend) -> Result<Value> {
        let call = async |path: &str, body| self.backend.ask("POST", path, Some(body)).await;
        let address = address(user);
        Ok(match kind {
            MailKind::Invitation => call("/v1/invitations", json!({"mail_address": address})).await?.body,
            MailKind::SignUpCode => post(visitor, "/v1/account/sign-up-code", json!({"address": address})).await?.body,
            MailKind::FirstPassword => {
                call(&format!("/v1/users/{user}/password/reset"), json!({"mail": true})).await?.body
            }
            MailKind::ResetLink => {
                visitor.done("POST", "/v1/account/forgot-password", Some(proved_wish(visitor, user).await?)).await?
            }
            _ => {
                let auth = json!({"token": self.stage.token(user)?});
                let wish = json!({"type": "set_mail_address", "address": address, "auth": auth});
                ask(&mut self.stage.logged_in(user, "phone", 1).await?, 2, wish).await?
            }
        })
    }

    async fn write_to(&self, users: &[String]) -> Result<()> {
        self.backend.done("POST", "/v1/users/import", Some(json!({"users": [{"user": "writer"}]}))).await?;
        let group = json!({"name": "All", "owner": "writer", "members": users});
        let group = self.backend.done("POST", "/v1/groups", Some(group)).await?["group"].take();
        let body = json!({"kind": "text", "text": "Hello"});
        let message = json!({"from": "writer", "to": {"group": group}, "client_msg_id": Uuid::now_v7(), "body": body});
        self.backend.done("POST", "/v1/messages", Some(message)).await.map(drop)
    }

    async fn end_a_webhook(&self) -> Result<()> {
        let receiver = HookReceiver::plain(0).await?;
        receiver.say(Some("410 Gone"))?;
        staff(&self.stage, &format!("hooks add main orders http://127.0.0.1:{}/", receiver.port)).await?;
        self.write_to(&[]).await
    }

    async fn write_to_the_absent(&self, users: &[String]) -> Result<()> {
        self.set_away_mail(Some(AwayMail { after_ms: 1_000, link: String::new() })).await?;
        self.write_to(users).await
    }

    async fn set_away_mail(&self, mail: Option<AwayMail>) -> Result<()> {
        self.stage.cluster.admin(1)?.post::<Value>("/v1/apps/main/push/mail", &PushMail { mail }).await?;
        Ok(())
    }

    async fn warn(&self, users: Vec<String>) -> Result<()> {
        // Users whose mail is refused are told in the app, which must cause no further mail.
        self.set_away_mail(None).await?;
        warn_by_mail(&self.stage, users).await
    }

    /// The addresses whose mails have not arrived as often as they should, or with different ids.
    fn wrong(&self, kind: MailKind) -> Vec<String> {
        let faults = self.mail.faults();
        let texts = self.mail.addressed_texts();
        let is_wrong = |address: &String| {
            let met = |wanted| faults.iter().any(|(step, fault, to)| (*step, *fault) == wanted && to == address);
            // Two security warnings would look like fraud.
            let is_repeated = met(UNANSWERED) && kind != MailKind::Incident;
            let copies = if FINAL.into_iter().any(met) { 0 } else { 1 + usize::from(is_repeated) };
            let own = texts.iter().filter(|(to, _)| to == address);
            let ids: Vec<_> = own.map(|(_, text)| text.lines().find(|line| line.starts_with("Message-ID"))).collect();
            ids.len() != copies || ids.iter().any(|id| id.is_none() || *id != ids[0])
        };
        kind.users().iter().map(|user| address(user)).filter(is_wrong).collect()
    }

    /// Only mails of this kind are under way, so they meet all planned faults.
    async fn send_through_all_faults(&self, kind: MailKind) -> Result<()> {
        let faults = kind.faults();
        let before = self.mail.faults().len();
        self.mail.plan(&faults);
        let answers = self.cause(kind).await?;
        let is_refusal = |answer: &&Value| kind.refusal().is_some_and(|words| answer.to_string().contains(words));
        let (refused, others): (Vec<_>, Vec<_>) = answers.iter().partition(is_refusal);
        ensure!(others.iter().all(|answer| answer["retryable"].is_null()), "{others:?}");
        ensure!(
            kind.refusal().is_none() || refused == answers[..FINAL.len()].iter().collect::<Vec<_>>(),
            "{answers:?}"
        );
        let is_over = async || Ok(self.mail.faults().len() == before + faults.len() && self.wrong(kind).is_empty());
        let arrived = until("the mails arrive", is_over).await;
        arrived.with_context(|| format!("{:?} after {:?}", self.wrong(kind), &self.mail.faults()[before..]))
    }
}

pub(super) async fn warn_by_mail(stage: &TestStage, users: Vec<String>) -> Result<()> {
    let (incident, step) = warning(stage, users).await?;
    stage.cluster.admin(1)?.notify(incident, &step).await?;
    Ok(())
}

/// Opens an incident. Returns its number, and a step that mails these users.
pub(super) async fn warning(stage: &TestStage, users: Vec<String>) -> Result<(u64, ManualStep)> {
    let new = NewIncident {
        id: Uuid::now_v7(),
        category: Category::DataSecurity,
        level: Level::III,
        reason: "a customer has reported a leak".to_owned(),
        app: Some("main".to_owned()),
        subjects: 1,
        users: Vec::new(),
        drill: false,
        playbook: None,
    };
    let step = ManualStep {
        id: Uuid::now_v7(),
        action: Verb::NotifyUser,
        app: new.app.clone(),
        targets: users,
        args: [("channels".to_owned(), vec!["email".to_owned()])].into(),
        texts: Default::default(),
    };
    Ok((stage.cluster.admin(1)?.call(&new).await?.incident.id, step))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_kind_of_mail_outlasts_each_fault_but_a_final_refusal() -> Result<()> {
    let office = PostOffice::open().await?;
    for (kind, _) in KINDS {
        Box::pin(office.send_through_all_faults(kind)).await.with_context(|| format!("{kind:?}"))?;
    }
    // A mail that was wrongly repeated has had the time of the later kinds.
    assert_eq!(KINDS.map(|(kind, _)| office.wrong(kind)).concat(), [""; 0]);
    assert_eq!(office.mail.turned_away(), 0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_mail_that_is_still_wanted_is_sent_after_a_stop_and_a_kill() -> Result<()> {
    let mail = SlowMailServer::start(Duration::ZERO).await?;
    let mut stage = TestStage::configured(1, 1, &mail.settings()).await?;
    let backend = HttpBackend::of(&stage, 1).await?;
    let log = stage.cluster.log(1);
    let is_logged = |event: &str, words: &str| -> Result<bool> {
        Ok(std::fs::read_to_string(&log)?.lines().any(|line| line.contains(event) && line.contains(words)))
    };
    let is_given_up = |words: &str| is_logged("mail_given_up", words);
    let invite =
        async |user: &str| backend.done("POST", "/v1/invitations", Some(json!({"mail_address": address(user)}))).await;
    let users = ["erased", "moved", "reset", "warned"].map(|user| json!({"user": user, "mail_address": address(user)}));
    backend.done("POST", "/v1/users/import", Some(json!({"users": users}))).await?;

    mail.plan(&[(SmtpStep::Recipient, SmtpFault::Temporary); 1_000]);
    invite("invited").await?;
    backend.done("POST", "/v1/users/reset/password/reset", Some(json!({"mail": true}))).await?;
    let revoked = invite("revoked").await?;
    backend.done("DELETE", &format!("/v1/invitations/{}", text(&revoked["invitation"])?), None).await?;
    backend.done("POST", "/v1/users/moved/password/reset", Some(json!({"mail": true}))).await?;
    backend.done("PUT", "/v1/users/moved/mail-address", Some(json!({"address": address("new")}))).await?;
    let have_ended = async || {
        let is_tried = |user| mail.faults().iter().any(|(.., to)| *to == address(user));
        Ok(is_tried("warned")
            && is_tried("erased")
            && is_given_up("the invitation is no longer valid")?
            && is_given_up("has another address")?)
    };
    let warned = ["erased", "warned"].map(str::to_owned).into();
    tokio::select! {
        ended = Box::pin(warn_by_mail(&stage, warned)) => bail!("the step did not wait: {ended:?}"),
        ended = until("only the wanted mails wait", have_ended) => ended?,
    }
    stage.cluster.kill(1)?;
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;
    staff(&stage, "app set main --cooling-off 0").await?;
    staff(&stage, "user erase erased --yes").await?;
    until("the erasure ends its notice", async || is_logged("notice_given_up", "the recipient was erased")).await?;
    ensure!(stage.cluster.stop(1, DEADLINE).await?, "the node does not stop while mail waits");

    mail.plan(&[]);
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;
    let files = stage.cluster.config(1)?.node.data_dir.join("notices");
    until("no notice waits", async || Ok(std::fs::read_dir(&files)?.next().is_none())).await?;
    let arrived: BTreeSet<String> = mail.addressed_texts().into_iter().map(|(to, _)| to).collect();
    ensure!(["invited", "reset", "warned"].iter().all(|user| arrived.contains(&address(user))), "{arrived:?}");
    ensure!(["erased", "revoked"].iter().all(|user| !arrived.contains(&address(user))), "{arrived:?}");
    Ok(())
}

impl PostOffice {
    /// Its server confirms each mail two seconds after it has the text.
    pub(super) async fn slow(nodes: u16, users: &[&str]) -> Result<Self> {
        let mail = SlowMailServer::start(Duration::from_secs(2)).await?;
        let stage = TestStage::configured(nodes, 1, &format!("{}away_after = \"1s\"\n", mail.settings())).await?;
        let backend = HttpBackend::of(&stage, 1).await?;
        let accounts: Vec<Value> =
            users.iter().map(|user| json!({"user": user, "mail_address": address(user)})).collect();
        backend.done("POST", "/v1/users/import", Some(json!({"users": accounts}))).await?;
        Ok(Self { stage, backend, mail })
    }

    /// The node that sends the mail about missed messages.
    async fn leader(&self) -> Result<u64> {
        self.stage.settled().await?;
        self.stage.cluster.admin(1)?.status().await?.cluster.shards[1].leader.context("a leader")
    }
}

/// The recipient of each text that the server has, sorted.
pub(super) fn arrived(mail: &SlowMailServer) -> Vec<String> {
    let mut arrived: Vec<String> = mail.addressed_texts().into_iter().map(|(to, _)| to).collect();
    arrived.sort();
    arrived
}

/// More mails wait than the node sends at once, and the server has the text of one when the node is stopped.
async fn stop_during_delivery(kind: MailKind) -> Result<()> {
    let users = ["ann", "ben", "cat", "dan", "eve"];
    let mut office = PostOffice::slow(1, &users).await?;
    office.mail.plan(&[(SmtpStep::Recipient, SmtpFault::Temporary); 1_000]);
    let all_wait = until("all mails wait", async || Ok(notices_in(&office.stage, 1, "notices")?.len() == users.len()));
    if kind == MailKind::Incident {
        tokio::select! {
            ended = Box::pin(warn_by_mail(&office.stage, users.map(str::to_owned).into())) => {
                bail!("the step did not wait: {ended:?}")
            }
            waits = all_wait => waits?,
        }
    } else {
        for user in users {
            office.request(kind, user, &office.backend).await?;
        }
        all_wait.await?;
    }
    office.mail.plan(&[]);
    until("the server has a mail", async || Ok(!arrived(&office.mail).is_empty())).await?;
    ensure!(office.stage.cluster.stop(1, DEADLINE).await?);
    let are_answered = async || Ok(office.mail.recipients().len() == arrived(&office.mail).len());
    until("the node has waited for each answer", are_answered).await?;

    office.stage.cluster.start(1)?;
    office.stage.cluster.wait_ready(1, DEADLINE).await?;
    until("no mail waits", async || Ok(notices_in(&office.stage, 1, "notices")?.is_empty())).await?;
    assert_eq!(arrived(&office.mail), users.map(address));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stop_during_delivery_sends_each_mail_once() -> Result<()> {
    // After a missing answer, the first kind would be repeated, and the second one given up.
    for kind in [MailKind::FirstPassword, MailKind::Incident] {
        Box::pin(stop_during_delivery(kind)).await.with_context(|| format!("{kind:?}"))?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn next_leader_does_not_repeat_the_away_mail_of_a_stopped_node() -> Result<()> {
    let mut office = PostOffice::slow(3, &["ann", "marker"]).await?;
    let leader = office.leader().await?;
    office.backend = HttpBackend::of(&office.stage, leader % 3 + 1).await?;
    office.write_to_the_absent(&["ann".to_owned()]).await?;
    until("the server has the mail", async || Ok(!arrived(&office.mail).is_empty())).await?;
    ensure!(office.stage.cluster.stop(leader, DEADLINE).await?);

    office.write_to(&["marker".to_owned()]).await?;
    until("the next leader sends mail", async || Ok(office.mail.recipients().contains(&address("marker")))).await?;
    assert_eq!(arrived(&office.mail).iter().filter(|to| **to == address("ann")).count(), 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn former_leader_drops_its_waiting_away_mail() -> Result<()> {
    let users = ["ann", "ben", "cat", "dan", "eve"];
    let office = PostOffice::slow(3, &users).await?;
    let leader = office.leader().await?;
    office.mail.plan(&[(SmtpStep::Recipient, SmtpFault::Temporary); 1_000]);
    office.write_to_the_absent(&users.map(str::to_owned)).await?;
    until("mail waits", async || Ok(!office.mail.faults().is_empty())).await?;
    done(&["node", "drain", "--over", "0", "--config", &office.stage.config_file(leader)]).await?;

    office.mail.plan(&[]);
    let are_sent = async || Ok(users.iter().all(|user| office.mail.recipients().contains(&address(user))));
    until("each user has a mail", are_sent).await?;
    assert_eq!(arrived(&office.mail), users.map(address));
    Ok(())
}

#[derive(Debug, Clone, Copy)]
enum NodeEnd {
    Removed,
    KilledAndRemoved,
    /// Two nodes have copies.
    RemovedAfterItsKeeperWasDown,
    Reset,
    RolledBack,
    /// Only a former keeper has intact copies.
    RolledBackAfterItsKeeperWasDown,
    Damaged,
    Restarted,
}

/// The names of the notices in a directory of a node.
pub(super) fn notices_in(stage: &TestStage, node: u64, dir: &str) -> Result<BTreeSet<OsString>> {
    let files = all_files(&stage.cluster.config(node)?.node.data_dir.join(dir)).unwrap_or_default();
    Ok(files.iter().filter_map(|file| file.file_name()).map(Into::into).collect())
}

fn damage(dir: &Path) -> Result<()> {
    Ok(all_files(dir)?.iter().try_for_each(|file| std::fs::write(file, "cut"))?)
}

async fn until_copied(stage: &TestStage, keeper: u64) -> Result<()> {
    let are_copied = async || {
        let waiting = notices_in(stage, 3, "notices")?;
        Ok(waiting.len() == 2 && waiting == notices_in(stage, keeper, "notice-copies")?)
    };
    until("the waiting mails are copied", are_copied).await
}

/// Node 3 ends while an invitation and a reset link wait there.
async fn end_node_with_waiting_mail(end: NodeEnd) -> Result<()> {
    let mail = SlowMailServer::start(Duration::ZERO).await?;
    let mut stage = TestStage::configured(3, 1, &mail.settings()).await?;
    let backend = HttpBackend::of(&stage, 3).await?;
    let invite =
        async |user: &str| backend.done("POST", "/v1/invitations", Some(json!({"mail_address": address(user)}))).await;
    let users = json!({"users": [{"user": "reset", "mail_address": address("reset")}]});
    backend.done("POST", "/v1/users/import", Some(users)).await?;
    invite("early").await?;
    until("the first mail has ended", async || Ok(notices_in(&stage, 3, "notices")?.is_empty())).await?;
    mail.plan(&[(SmtpStep::Recipient, SmtpFault::Temporary); 1_000]);
    invite("invited").await?;
    backend.done("POST", "/v1/users/reset/password/reset", Some(json!({"mail": true}))).await?;
    until_copied(&stage, 1).await?;

    let remove = ["node", "remove", "3", "--config", &stage.config_file(2), "--yes", "--accept-loss"];
    match end {
        NodeEnd::Removed => drop(done(&remove).await?),
        NodeEnd::RemovedAfterItsKeeperWasDown | NodeEnd::RolledBackAfterItsKeeperWasDown => {
            stage.cluster.kill(1)?;
            until_copied(&stage, 2).await?;
        }
        _ => {}
    }
    stage.cluster.kill(3)?;
    let data = |node| anyhow::Ok(stage.cluster.config(node)?.node.data_dir.clone());
    let [copies, notices] = [data(1)?.join("notice-copies"), data(3)?.join("notices")];
    match end {
        NodeEnd::Removed | NodeEnd::KilledAndRemoved | NodeEnd::Restarted => {}
        NodeEnd::RemovedAfterItsKeeperWasDown => {
            stage.cluster.start(1)?;
            stage.cluster.wait_ready(1, DEADLINE).await?;
        }
        NodeEnd::Reset => drop(done(&["node", "reset", "--config", &stage.config_file(3), "--yes"]).await?),
        // Of a snapshot, only this matters here.
        NodeEnd::RolledBack => std::fs::remove_dir_all(notices)?,
        NodeEnd::RolledBackAfterItsKeeperWasDown => {
            damage(&copies)?;
            std::fs::remove_dir_all(notices)?;
            stage.cluster.start(1)?;
        }
        NodeEnd::Damaged => damage(&notices)?,
    }
    match end {
        NodeEnd::Removed => {}
        NodeEnd::KilledAndRemoved | NodeEnd::RemovedAfterItsKeeperWasDown => drop(done(&remove).await?),
        _ => stage.cluster.start(3)?,
    }
    mail.plan(&[]);
    let are_sent = async || {
        let places = [1, 2].into_iter().flat_map(|node| [(node, "notice-copies"), (node, "notices")]);
        let left: Result<Vec<_>> = places.map(|(node, dir)| notices_in(&stage, node, dir)).collect();
        Ok(left?.iter().all(BTreeSet::is_empty) && mail.recipients().len() >= 3)
    };
    until("no mail waits", are_sent).await?;
    let arrived = arrived(&mail);
    ensure!(arrived == ["early", "invited", "reset"].map(address), "{arrived:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_mail_of_a_removed_node_arrives_once() -> Result<()> {
    for end in [NodeEnd::Removed, NodeEnd::KilledAndRemoved, NodeEnd::RemovedAfterItsKeeperWasDown] {
        Box::pin(end_node_with_waiting_mail(end)).await.with_context(|| format!("{end:?}"))?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_mail_of_a_returning_node_arrives_once() -> Result<()> {
    for end in [
        NodeEnd::Reset,
        NodeEnd::RolledBack,
        NodeEnd::RolledBackAfterItsKeeperWasDown,
        NodeEnd::Damaged,
        NodeEnd::Restarted,
    ] {
        Box::pin(end_node_with_waiting_mail(end)).await.with_context(|| format!("{end:?}"))?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reset_is_reported_as_done_while_the_mail_server_is_silent() -> Result<()> {
    let mail = SlowMailServer::start(Duration::ZERO).await?;
    let stage = TestStage::configured(1, 1, &mail.settings()).await?;
    let users = json!({"users": [{"user": "ann", "mail_address": address("ann")}]});
    HttpBackend::of(&stage, 1).await?.done("POST", "/v1/users/import", Some(users)).await?;
    mail.plan(&[(SmtpStep::Greeting, SmtpFault::Silence); 10]);
    let report = staff(&stage, "user reset ann --mail").await?;
    ensure!(report.to_string().contains("the mail server"), "{report}");
    Ok(())
}

#[test]
fn every_template_has_its_kind_of_mail() {
    let templates = tidy::read("node/security/src/data/templates/en.toml");
    let names = templates.lines().filter_map(|line| line.strip_prefix("name = \"")?.strip_suffix('"'));
    let listed = KINDS.iter().map(|(_, names)| *names).chain([NEVER_MAILED]).flat_map(str::split_whitespace);
    assert_eq!(names.collect::<BTreeSet<_>>(), listed.collect());
}
