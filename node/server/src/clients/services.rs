//! The parts of the node that sessions and the server API use.

use std::sync::Arc;

use cluster::Cluster;
use node_auth::Authenticator;
use node_auth::factor::Factors;
use node_base::apps::clients::AllClients;
use security::SecurityLog;
use security::watch::Detector;
use storage::Texts;

use crate::backends::app_events::EventNotifier;
use crate::backends::broadcasts::Broadcasts;
use crate::backends::consumers::PollingBackends;
use crate::backends::push::ConnectedDevices;
use crate::calls::CallMedia;
use crate::clients::client_metrics::ClientMetrics;
use crate::clients::link_previews::LinkPreviews;
use crate::clients::long_polling::LongPolling;
use crate::clients::page_reads::PageLimiter;
use crate::messaging::directory::SessionRegistry;
use crate::messaging::files::FileService;
use crate::messaging::filters::MessageFilters;
use crate::messaging::history::HistoryReader;
use crate::messaging::presence::PresenceHandle;
use crate::messaging::rates::RateLimits;
use crate::messaging::router::Router;
use crate::messaging::search::MessageSearch;
use crate::messaging::usage::UsageCounts;
use crate::people::access::AccountAccess;
use crate::people::actions::questions::LoginQuestions;
use crate::people::containment::Containments;
use crate::people::later::LaterService;
use crate::people::notify::Notifier;
use crate::people::privacy::{Archives, ErasureService, PrivacyService};
use crate::people::search::{GroupNames, UserSearch};
use crate::providers::ProviderService;

/// Shared by all listeners for clients.
pub(crate) struct Services {
    pub(crate) metrics: Arc<ClientMetrics>,
    pub(crate) usage: Arc<UsageCounts>,
    pub cluster: Cluster,
    pub router: Router,
    pub history: HistoryReader,
    pub authenticator: Authenticator,
    pub(crate) factors: Factors,
    /// Logins at OpenID Connect providers.
    pub(crate) providers: ProviderService,
    pub security: SecurityLog,
    pub sessions: SessionRegistry,
    pub(crate) long_polling: Arc<LongPolling>,
    pub pages: PageLimiter,
    pub presence: PresenceHandle,
    pub rate_limits: Arc<RateLimits>,
    pub containments: Containments,
    pub app_clients: AllClients,
    /// Detection, for events that are not recorded.
    pub detector: Detector,
    /// Protects accounts whose users deny an unusual act.
    pub(crate) login_questions: LoginQuestions,
    pub(crate) access: AccountAccess,
    /// Encrypts and decrypts texts of users.
    pub texts: Texts,
    pub privacy: PrivacyService,
    pub erasures: ErasureService,
    pub files: FileService,
    pub(crate) filters: MessageFilters,
    /// Notified when something has happened in a conversation.
    pub(crate) event_notifier: EventNotifier,
    pub(crate) polling_backends: PollingBackends,
    /// Scheduled messages and reminders.
    pub(crate) later: LaterService,
    pub(crate) broadcasts: Broadcasts,
    /// Copies of users' data.
    pub archives: Arc<Archives>,
    /// The devices with which users are connected, on all nodes.
    pub(crate) connected_devices: ConnectedDevices,
    /// Finds users by name.
    pub(crate) user_search: UserSearch,
    pub(crate) message_search: MessageSearch,
    /// Finds groups by name.
    pub(crate) group_names: GroupNames,
    pub(crate) link_previews: Arc<LinkPreviews>,
    pub(crate) call_media: Arc<CallMedia>,
    /// Sends mail to users.
    pub notifier: Notifier,
    /// The address of the chat page.
    pub page_url: String,
    /// The time that a new connection has for its login.
    pub login_timeout_ms: u64,
    /// Whether a load balancer should send clients to this node.
    pub(crate) serves_clients: Box<dyn Fn() -> bool + Send + Sync>,
}

impl Services {
    /// True if an app allows pages of this origin.
    pub(crate) fn has_origin(&self, origin: &str) -> bool {
        self.app_clients.has_origin(&self.cluster, origin)
    }
}
