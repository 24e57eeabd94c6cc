//! A client that guesses the passwords of the sample users, and what the cluster does about it.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

use campanile_client::{Client, ClientOptions, ConnectError, Events, Tls};
use chat::containment::Contained;
use chat::ids::{DeviceId, NodeId, UserId};
use chat::incident::StepStatus;
use chat::wire::Credentials;
use node_control::client::AdminClient;
use node_control::containments::Release;
use node_control::incidents::{IncidentInfo, IncidentView, StepInfo};
use node_control::local::LocalCluster;
use security::playbook::Verb;
use security::playbook::file::ResponsePhase;
use tokio::net::{TcpListener, TcpSocket};
use tokio::task::JoinSet;

use super::people::{self, AnyError, DemoUser, main_app};

/// The shipped rule needs 20 names, of which less than a twentieth let the client in.
const NAMES: usize = 24;
const RULE: &str = "A03.ip";
const RESPONSE: Duration = Duration::from_secs(30);
/// A blocked address gets no answer.
const PATIENCE: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(100);

/// It comes from a loopback address of its own, so that a block of it leaves the open tabs alone.
struct DemoIntruder {
    url: String,
    tls: Tls,
    device: DeviceId,
    /// Stops the forwarding when it is dropped.
    _forwarder: JoinSet<()>,
}

impl DemoIntruder {
    async fn new(cluster: &LocalCluster, node: NodeId, from: Ipv4Addr) -> Result<Self, AnyError> {
        let to = cluster.config(node)?.client.listen;
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let url = cluster.client_url(node)?.replace(&to.to_string(), &listener.local_addr()?.to_string());
        let mut forwarder = JoinSet::new();
        forwarder.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((mut client, _)) = listener.accept().await {
                connections.spawn(async move {
                    let socket = TcpSocket::new_v4()?;
                    socket.bind(SocketAddr::from((from, 0)))?;
                    tokio::io::copy_bidirectional(&mut client, &mut socket.connect(to).await?).await
                });
            }
        });
        let device = DeviceId::new(format!("intruder-{}", uuid::Uuid::new_v4().simple()))?;
        Ok(Self { url, tls: Tls::from_ca_pem(cluster.ca_pem())?, device, _forwarder: forwarder })
    }

    async fn log_in(&self, user: &UserId, password: &str, timeout: Duration) -> Result<(Client, Events), ConnectError> {
        let guess = Credentials::Password { app: main_app(), user: user.clone(), password: password.to_owned() };
        let mut options = ClientOptions::new(vec![self.url.clone()], self.tls.clone(), guess, self.device.clone());
        options.connect_timeout = timeout;
        options.request_timeout = timeout;
        Client::connect(options).await
    }

    /// Tries the other sample users, and common names. The guesses are too short for passwords, which spares their hashing.
    async fn guess(&self, victim: &DemoUser) -> Result<(), AnyError> {
        let samples = people::samples(NAMES).into_iter().map(|sample| Ok(sample.user));
        let names = samples.chain((1..).map(|number| UserId::new(format!("user{number}")))).take(NAMES);
        for (number, name) in names.enumerate() {
            let name = name?;
            if name != victim.user
                && let Err(ConnectError::Unreachable { .. }) =
                    self.log_in(&name, &format!("abc{number}"), PATIENCE).await
            {
                break;
            }
        }
        Ok(())
    }
}

/// Returns an address that no earlier attack has used. The measures against those outlast a restart of the demo.
async fn unknown_address(admin: &AdminClient) -> Result<Ipv4Addr, AnyError> {
    let measures = admin.list_containments().await?;
    let is_known = |address: IpAddr| {
        measures.iter().any(|measure| match &measure.what {
            Contained::NetBlocked { net } | Contained::NetChallenged { net } | Contained::NetThrottled { net } => {
                net.contains(&address)
            }
            _ => false,
        })
    };
    let mut addresses = (1..=250).map(|number| Ipv4Addr::new(127, 0, 66, number));
    Ok(addresses.find(|address| !is_known((*address).into())).ok_or("all addresses of the intruder are blocked")?)
}

/// Runs the attack against a node, and returns a report.
pub(super) async fn attack(cluster: &LocalCluster, node: NodeId) -> Result<String, AnyError> {
    let admin = cluster.admin(node)?;
    let from = unknown_address(&admin).await?;
    let intruder = DemoIntruder::new(cluster, node, from).await?;
    let victim = people::samples(people::TEAM).pop().ok_or("there are no sample users")?;
    // After an earlier attack, the victim's password opens no new device.
    admin.call(&Release { what: Contained::AccountLocked { app: main_app(), user: victim.user.clone() } }).await?;
    let name = &victim.user;
    let before = incident(&admin).await?;
    // The address is not blocked yet, and a busy machine takes long to hash the password.
    let inside = intruder.log_in(name, &victim.password, RESPONSE).await.ok();
    intruder.guess(&victim).await?;
    // A later attack joins the incident, whose steps are done already. The answer to the earlier one may put this
    // intruder out, so only the block of his own address shows that he was noticed.
    let is_answered = |view: &IncidentView| {
        let is_busy = |step: &StepInfo| matches!(step.status, StepStatus::Waiting | StepStatus::Running);
        let is_repeated = |verb| last_time(view, verb) > before.as_ref().and_then(|before| last_time(before, verb));
        let is_new = inside.is_none() || is_repeated(Verb::NetBlock) && is_repeated(Verb::SessionKill);
        !view.runs.is_empty() && !containing_steps(view).any(is_busy) && is_new
    };
    let deadline = Instant::now() + RESPONSE;
    let view = loop {
        match incident(&admin).await? {
            Some(view) if is_answered(&view) || Instant::now() >= deadline => break view,
            None if Instant::now() >= deadline => return Err("no incident was opened".into()),
            _ => tokio::time::sleep(POLL).await,
        }
    };

    let hit = if inside.is_some() { format!("it guesses {name}'s password") } else { "it guesses none".to_owned() };
    let mut lines = vec![format!("{from} tries passwords on {NAMES} names; {hit}")];
    let IncidentInfo { id, rule, title, .. } = &view.incident;
    lines.push(format!("rule {rule}: {title}"));
    lines.push(format!("incident {id} is open, and its playbook has run:"));
    lines.extend(containing_steps(&view).filter_map(step_line));
    if let Some((session, _events)) = inside {
        let is_inside = session.find_people("a", None).await.is_ok();
        lines.push(format!("the intruder's session as {name} {}", if is_inside { "goes on" } else { "has ended" }));
    }
    let is_refused = intruder.log_in(name, &victim.password, PATIENCE).await.is_err();
    lines.push(format!("its next try, with {name}'s password, is {}", if is_refused { "refused" } else { "accepted" }));
    lines.push(format!("console: {}/#/incidents/{id}", cluster.admin_url(node)?));
    Ok(lines.join("\n").replace('\n', "\n  "))
}

fn containing_steps(view: &IncidentView) -> impl Iterator<Item = &StepInfo> {
    view.runs.iter().flat_map(|run| &run.steps).filter(|step| step.phase == Some(ResponsePhase::Contain))
}

fn step_line(step: &StepInfo) -> Option<String> {
    let what = match step.verb? {
        Verb::NetChallenge => "logins from the address need a known device",
        Verb::NetThrottle => "the address is rate limited",
        Verb::NetBlock => "the address is blocked",
        Verb::AccountLock => "new devices cannot log in with the guessed password",
        Verb::SessionKill => "sessions that began during the attack are ended",
        Verb::PasswordForceReset => "the guessed password must be reset",
        other => other.name(),
    };
    match step.status {
        StepStatus::Done => Some(format!("  done: {what}")),
        StepStatus::Asking => Some(format!("  waits for your approval in the console: {what}")),
        StepStatus::Skipped(_) | StepStatus::Undoing | StepStatus::Undone | StepStatus::UndoFailed => None,
        StepStatus::Waiting | StepStatus::Running | StepStatus::Failed => Some(format!("  not done: {what}")),
    }
}

/// Changes each time that the playbook has done this step. One that had no target yet may still get one.
fn last_time(view: &IncidentView, verb: Verb) -> Option<u64> {
    containing_steps(view)
        .filter(|step| step.verb == Some(verb) && step.status == StepStatus::Done)
        .map(|step| step.until_ms)
        .max()
}

/// The newest open incident about guessed passwords.
async fn incident(admin: &AdminClient) -> Result<Option<IncidentView>, AnyError> {
    let open: Vec<IncidentInfo> = admin.get("/v1/incidents").await?;
    let Some(id) = open.iter().filter(|incident| incident.rule == RULE).map(|incident| incident.id).max() else {
        return Ok(None);
    };
    Ok(Some(admin.get(&format!("/v1/incidents/{id}")).await?))
}
