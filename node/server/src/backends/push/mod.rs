//! Push notifications for devices whose app does not run. The node that leads a conversation notifies the members who
//! have not read a message.
//!
//! - `sink`: notifies users of new messages. `audience`: the recipients of a message. `wording`: its words.
//! - `changes`: updates notifications whose message was edited or removed. `notified`: what devices show.
//! - `alarms`: reminders, which have notifications of their own. `calls`: notifications that ring.
//! - `connected`: users who are connected on another device, and may read it there.
//! - `carriers`: sends notifications. `queue`: limits for each carrier. `encryption`: encrypts them for a device.
//!   `apple`: connections to Apple. `notification`: the formats. `retries`: pauses after a failure.
//! - `credentials`: an app's credentials for carriers. `owners`: who has registered an address.
//! - `away`: mail to users who have been away for long. `away_candidates`: who may have missed something.
//!   `away_limits`: how many, and what for. `service`: administration.

mod alarms;
mod apple;
mod audience;
mod away;
mod away_candidates;
mod away_limits;
mod calls;
mod carriers;
mod changes;
mod connected;
mod encryption;
mod notification;
mod notified;
pub(crate) mod owners;
mod queue;
mod retries;
pub mod service;
mod sink;
mod wording;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::access::AccessKind;
use chat::command::{Command, UserCommand};
use chat::ids::{AppId, ConversationId, DeviceId, KeyId, ShardId, UserId};
use chat::limits;
use chat::push::AppPush;
use chat::state::{apps, query};
use chat::wire::{PushCarrier, PushTarget};
use cluster::Cluster;
use cluster::jobs::QuietShards;
use futures_util::future::join_all;
use node_base::clock::unix_ms;
use node_base::net::outbound::Outbound;
use node_control::push_credentials::PushCredentials;
use parking_lot::Mutex;
use serde_json::json;
use storage::{Texts, WordSealer};
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use crate::backends::app_events::{AppEvents, EventNotifier};
use crate::keys_gone::{KeyDependent, KeysGone};
use crate::messaging::usage::LastUses;
use apple::AppleConnections;
use audience::{Audience, UnreadConversations};
pub(crate) use away_limits::AwayLimits;
use carriers::{Carriers, PushOutcome};
pub(crate) use connected::ConnectedDevices;
use notification::{CallAlert, Notification, NotificationKind};
use notified::Notice;
pub(crate) use notified::{NotifiedKey, NotifiedUsers};
use queue::{CarrierQueues, QueuePlace};
use retries::RetryPauses;
use sink::{PushSink, START_TIMEOUT};

/// Interval at which the apps' carriers are reloaded.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Users whose unread conversations are counted concurrently, and the maximum time that a notification waits for its
/// count.
const CONCURRENT_COUNTS: usize = 8;
const COUNT_TIMEOUT: Duration = Duration::from_secs(5);

/// The consumer that reads apps' events for push notifications.
pub(crate) fn push_consumer() -> KeyId {
    KeyId::new("push").expect("it is a valid id")
}

/// The name in paths of the admin API.
pub(crate) fn carrier_name(carrier: PushCarrier) -> &'static str {
    match carrier {
        PushCarrier::Web => "web",
        PushCarrier::Apns => "apns",
        PushCarrier::Fcm => "fcm",
        PushCarrier::Backend => "backend",
    }
}

/// Parts of the node that notifications use.
pub(crate) struct PushParts {
    pub(crate) cluster: Cluster,
    pub(crate) events: AppEvents,
    pub(crate) event_notifier: EventNotifier,
    pub(crate) outbound: Outbound,
    pub(crate) texts: Texts,
    pub(crate) sealer: WordSealer,
    pub(crate) connected: ConnectedDevices,
    pub(crate) notified: NotifiedUsers,
    pub(crate) away_limits: AwayLimits,
    pub(crate) last_uses: LastUses,
}

/// Clones share their state.
#[derive(Clone)]
pub struct PushNotifier(Arc<PushNotifierInner>);

struct PushNotifierInner {
    events: AppEvents,
    event_notifier: EventNotifier,
    outbound: Outbound,
    sealer: WordSealer,
    connected: ConnectedDevices,
    notified: NotifiedUsers,
    /// The order of the notifications of calls. It is kept apart, because neither reading nor a message ends a ring.
    called: NotifiedUsers,
    away_limits: AwayLimits,
    last_uses: LastUses,
    audience: Audience,
    apple: AppleConnections,
    count_permits: Semaphore,
    /// When this run of the node began.
    started_ms: u64,
    /// Users who were erased, and conversations that they have left.
    erased: Sender<ErasedAuthor>,
    erased_receiver: Mutex<Option<Receiver<ErasedAuthor>>>,
    /// Wakes the notifications that wait for another attempt.
    keys_gone: watch::Sender<()>,
    /// The apps that have carriers, with their current settings.
    apps: Mutex<HashMap<AppId, Arc<AppCarriers>>>,
}

/// Devices with their push targets.
type PushDevices = Vec<(DeviceId, PushTarget)>;

/// An erased user, and a conversation that the user has left.
struct ErasedAuthor {
    app: AppId,
    author: UserId,
    conversation: ConversationId,
}

/// A notification on its way to one device.
struct Sending {
    to: NotifiedKey,
    /// The user whose name or text it shows.
    author: Option<UserId>,
    notice: Notice,
    notification: Notification,
}

/// The carriers of an app.
struct AppCarriers {
    push: AppPush,
    carriers: Carriers,
    queues: CarrierQueues,
}

impl KeyDependent for PushNotifier {
    fn on_keys_gone(&self, _: &KeysGone<'_>) {
        self.0.keys_gone.send_replace(());
    }
}

impl PushNotifier {
    pub(crate) fn new(parts: PushParts) -> Self {
        let PushParts {
            cluster,
            events,
            event_notifier,
            outbound,
            texts,
            sealer,
            connected,
            notified,
            away_limits,
            last_uses,
        } = parts;
        let audience = Audience { cluster, texts };
        let apps = Mutex::default();
        let (erased, erased_receiver) = channel(limits::PUSH_READS);
        let count_permits = Semaphore::new(CONCURRENT_COUNTS);
        Self(Arc::new(PushNotifierInner {
            events,
            event_notifier,
            outbound,
            sealer,
            connected,
            notified,
            called: NotifiedUsers::new().0,
            away_limits,
            last_uses,
            audience,
            apple: AppleConnections::default(),
            count_permits,
            started_ms: unix_ms(),
            erased,
            erased_receiver: Mutex::new(Some(erased_receiver)),
            keys_gone: watch::channel(()).0,
            apps,
        }))
    }

    /// Runs as long as the node, on a thread that may block on disks.
    pub(crate) async fn run(self, mut reads: Receiver<NotifiedKey>) {
        let mut clock = self.0.audience.cluster.jobs().ticks.every(CHECK_INTERVAL);
        let mut changes = self.0.audience.cluster.jobs().changes();
        actix::spawn(self.clone().index_old_registrations());
        let mut running: HashMap<AppId, JoinHandle<()>> = HashMap::new();
        let mut quiet = QuietShards::default();
        let Some(mut erased) = self.0.erased_receiver.lock().take() else { return };
        loop {
            let is_due = async {
                tokio::select! {
                    _ = clock.tick() => {}
                    () = changes.next() => {}
                }
            };
            tokio::select! {
                () = is_due => {
                    running.retain(|_, consumer| !consumer.is_finished());
                    // What cannot be read is read again at the next tick.
                    let refresh = || self.refresh_carriers().then_some(()).ok_or(());
                    let _ = quiet.read_if_moved(&self.0.audience.cluster, ShardId::META, refresh);
                    for app in self.0.apps.lock().keys() {
                        running.entry(app.clone()).or_insert_with(|| {
                            let sink = PushSink::new(self.clone(), app.clone());
                            actix::spawn(sink.follow())
                        });
                    }
                }
                Some((app, user, conversation)) = reads.recv() => {
                    actix::spawn(self.clone().withdraw(app, user, conversation));
                }
                Some(ErasedAuthor { app, author, conversation }) = erased.recv() => {
                    actix::spawn(PushSink::new(self.clone(), app).remove_author(conversation, author));
                }
            }
        }
    }

    /// Reloads the apps' carriers. Returns false if not all could be read.
    fn refresh_carriers(&self) -> bool {
        let Some(meta) = self.0.audience.cluster.view(ShardId::META) else { return false };
        let Ok(all) = query::apps(&meta, limits::APPS) else { return false };
        let mut is_whole = true;
        let mut current = self.0.apps.lock();
        current.retain(|app, _| all.iter().any(|(there, _)| there == app));
        for (app, _) in all {
            match apps::push(&meta, &app) {
                Ok(push) if push.carriers.is_empty() => drop(current.remove(&app)),
                Ok(push) if current.get(&app).is_none_or(|before| before.push != push) => {
                    let queues = current.get(&app).map(|before| before.queues.clone()).unwrap_or_default();
                    let carriers = self.open_carriers(&app, push, queues);
                    current.insert(app, Arc::new(carriers));
                }
                other => is_whole &= other.is_ok(),
            }
        }
        is_whole
    }

    fn open_carriers(&self, app: &AppId, push: AppPush, queues: CarrierQueues) -> AppCarriers {
        let open = |sealed| PushCredentials::open(&self.0.sealer, sealed);
        let credentials: BTreeMap<_, _> =
            push.carriers.iter().filter_map(|(carrier, sealed)| Some((*carrier, open(sealed)?))).collect();
        let apple = credentials.get(&PushCarrier::Apns);
        let apple = apple.and_then(|credentials| self.0.apple.open(&self.0.outbound, credentials));
        let carriers = Carriers::new(self.0.outbound.for_app(app).clone(), credentials, apple, push.texts);
        AppCarriers { push, carriers, queues }
    }

    /// Removes the messages of an erased user from lock screens. The node that erases the user calls this for each
    /// conversation.
    pub(crate) fn on_author_erased(&self, app: AppId, conversation: ConversationId, author: UserId) {
        // Best effort: if the queue is full, the notifications stay.
        let _ = self.0.erased.try_send(ErasedAuthor { app, author, conversation });
    }

    /// The carriers of all apps, each with its server. `None` if the devices name it.
    pub(crate) fn carriers(&self) -> Vec<(AppId, PushCarrier, Option<String>)> {
        self.refresh_carriers();
        let apps = self.0.apps.lock();
        apps.iter()
            .flat_map(|(app, carriers)| {
                carriers.carriers.servers().map(move |(carrier, server)| (app.clone(), carrier, server))
            })
            .collect()
    }

    /// Asks a carrier whether it accepts the app's credentials. No device gets anything.
    pub(crate) async fn try_carrier(&self, app: &AppId, carrier: PushCarrier) -> Result<String, String> {
        let carriers = self.carriers_of(app).ok_or("the app has no carriers any more")?;
        carriers.carriers.check(carrier).await
    }

    fn carriers_of(&self, app: &AppId) -> Option<Arc<AppCarriers>> {
        self.0.apps.lock().get(app).cloned()
    }

    /// Starts to notify devices of a user, and returns once the notifications are in the queues of their carriers. If a
    /// carrier is unavailable, this is retried until the message is read, gone or old.
    async fn send_to_devices(
        &self,
        to: &NotifiedKey,
        author: Option<&UserId>,
        notice: Notice,
        devices: PushDevices,
        notification: Notification,
    ) {
        let Some(carriers) = self.carriers_of(&to.0) else { return };
        let starts = devices.into_iter().map(|device| {
            let sending = Sending {
                to: to.clone(),
                author: author.cloned(),
                notice: notice.clone(),
                notification: notification.clone(),
            };
            let queue = match notification.kind.is_call() {
                true => carriers.queues.for_calls(device.1.carrier),
                false => carriers.queues.of(device.1.carrier),
            };
            async move {
                let Some(place) = queue.enter(START_TIMEOUT).await else {
                    let why = "too many notifications are queued for the carrier";
                    return tracing::info!(event = "push_missed", app = %to.0, why, "notification dropped");
                };
                actix::spawn(self.clone().send_until_accepted(sending, device, place));
            }
        });
        join_all(starts).await;
    }

    async fn send_until_accepted(self, sending: Sending, (device, target): (DeviceId, PushTarget), place: QueuePlace) {
        let Sending { to, author, notice, notification } = sending;
        let (app, user, _) = &to;
        let is_erased = || author.iter().chain([user]).any(|user| self.0.audience.texts.is_erased(app, user));
        let mut keys_gone = self.0.keys_gone.subscribe();
        let mut pauses = RetryPauses::default();
        let kind = notification.kind;
        let notified = if kind.is_call() { &self.0.called } else { &self.0.notified };
        let is_late = || kind.rings_until_ms().is_some_and(|until_ms| until_ms <= unix_ms());
        let life_ms = match kind {
            NotificationKind::Call(CallAlert::Ringing { .. } | CallAlert::Stopped) => limits::CALL_RING_MS,
            _ => limits::PUSH_AGE_MS,
        };
        let until = Instant::now() + Duration::from_millis(life_ms);
        loop {
            let Some(carriers) = self.carriers_of(app) else { return };
            let outcome = {
                let _device = notice.lock(&device).await;
                if !notified.is_current(&to, &notice) {
                    return;
                }
                let _turn = place.turn().await;
                // The message may have been read, recalled or erased meanwhile.
                if !notified.is_current(&to, &notice) || is_erased() || is_late() {
                    return;
                }
                self.0.last_uses.note(app, AccessKind::Push, carrier_name(target.carrier));
                // In a box, so that a notification takes little memory while it waits.
                Box::pin(carriers.carriers.send(&target, &notification)).await
            };
            let wanted = match outcome {
                PushOutcome::Accepted => return,
                PushOutcome::Gone => return self.remove_device(app, user, device, &target).await,
                PushOutcome::Refused(why) => {
                    return tracing::warn!(event = "push_refused", %app, why, "notification rejected by the carrier");
                }
                PushOutcome::Retry { reason, after } => {
                    tracing::info!(event = "push_missed", %app, why = reason, "notification failed, will retry");
                    after
                }
            };
            let pause = pauses.next(wanted, random());
            if Instant::now() + pause > until {
                return;
            }
            if timeout(pause, keys_gone.wait_for(|()| is_erased())).await.is_ok() {
                return;
            }
            let mut registered = vec![(device.clone(), target.clone())];
            self.0.audience.keep_registered(app, user, &mut registered).await;
            let is_registered = registered.iter().any(|(_, now)| now.token == target.token);
            if !is_registered || !self.is_still_needed(&to, notice.seq(), kind).await {
                return;
            }
        }
    }

    /// Returns true if a notification that has failed is worth another attempt.
    async fn is_still_needed(&self, (app, user, conversation): &NotifiedKey, seq: u64, kind: NotificationKind) -> bool {
        let audience = &self.0.audience;
        let has_text = matches!(kind, NotificationKind::Message | NotificationKind::Call(CallAlert::Missed));
        match kind {
            // A new leader may have ended the ringing.
            NotificationKind::Call(CallAlert::Ringing { .. }) => audience.is_ringing(app, conversation, seq).await,
            NotificationKind::Call(CallAlert::Stopped) => true,
            _ => !audience.is_outdated(app, user, conversation, seq, has_text).await,
        }
    }

    /// Removes a device that its carrier does not know any more, unless it has registered again meanwhile.
    async fn remove_device(&self, app: &AppId, user: &UserId, device: DeviceId, target: &PushTarget) {
        let audience = &self.0.audience;
        let registered = audience.devices_of(app, user).await.unwrap_or_default();
        if !registered.iter().any(|(there, now)| *there == device && now == target) {
            return;
        }
        let command = UserCommand::SetPush { device, target: None };
        let command = Command::User { app: app.clone(), user: user.clone(), command };
        if let Err(error) = audience.cluster.submit(audience.cluster.home_shard(app, user), command).await {
            tracing::debug!(%app, %error, "cannot remove an unregistered device, will retry");
        }
    }

    /// Returns the conversations with unread messages. `None` if counting takes too long.
    async fn unread(
        &self,
        app: &AppId,
        user: &UserId,
        just_written: Option<&ConversationId>,
    ) -> Option<UnreadConversations> {
        let count = async {
            let _turn = self.0.count_permits.acquire().await.ok()?;
            self.0.audience.unread(&self.0.events, app, user, just_written).await.ok()?
        };
        timeout(COUNT_TIMEOUT, count).await.ok()?
    }

    /// Removes a notification whose message was read on another device. Browsers get nothing: each push has to show
    /// something there, or the browser withdraws the permission. The next notification closes the old ones.
    async fn withdraw(self, app: AppId, user: UserId, conversation: ConversationId) {
        let Some(carriers) = self.carriers_of(&app) else { return };
        let mut devices = self.absent_devices(&app, &user).await;
        devices.retain(|(_, target)| target.carrier != PushCarrier::Web);
        let topic = topic(&app, &user, &conversation);
        let content = json!({ "type": "read", "conversation": conversation });
        let kind = NotificationKind::Read;
        let notification =
            Notification { topic, content, title: String::new(), badge: None, unread: None, kind, call_token: None };
        // One attempt: the devices keep nothing that is only known from this.
        join_all(devices.iter().map(|(_, target)| carriers.carriers.send(target, &notification))).await;
    }

    /// For a device that was connected a moment ago.
    async fn turns_out_asleep(&self, app: &AppId, user: &UserId, device: &DeviceId) -> bool {
        sleep(Duration::from_millis(limits::PUSH_AWAKE_MS)).await;
        self.absent_devices(app, user).await.iter().any(|(absent, _)| absent == device)
    }

    /// Returns the devices of a user that are not connected.
    async fn absent_devices(&self, app: &AppId, user: &UserId) -> PushDevices {
        let Ok(mut devices) = self.0.audience.devices_of(app, user).await else { return Vec::new() };
        if !devices.is_empty() {
            let connected = self.0.connected.devices_of(app, std::slice::from_ref(user)).await;
            let connected = connected.get(user);
            devices.retain(|(device, _)| connected.is_none_or(|connected| !connected.contains(device)));
        }
        devices
    }
}

fn random() -> u8 {
    let mut byte = [0];
    // Without randomness the pauses do not vary.
    let _ = getrandom::fill(&mut byte);
    byte[0]
}

/// Identifies a user and a conversation without revealing either.
fn topic(app: &AppId, user: &UserId, conversation: &ConversationId) -> String {
    let hash = blake3::hash(format!("{app}/{user}/{conversation}").as_bytes());
    URL_SAFE_NO_PAD.encode(&hash.as_bytes()[..18])
}
