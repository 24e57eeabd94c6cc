//! The table of admin requests, under the headings of the manual. Long because it has a row for each request:
//!
//! - the manual's sentence, and the commands that make the request;
//! - the method, the path, and a name with the path's parameters;
//! - the request's `body`, `optional` body, untyped `json`, raw `bytes` or `query`, and after `=>` the response;
//! - the roles besides the root account, or another [`Access`];
//! - the [`Audit`] record;
//! - `Approval`, if a second person agrees by it.

use std::fmt::Display;

use chat::checkpoint::Checkpoint;
use chat::ids::UserId;
use chat::staff::StaffRole;
use chat::wire::FactorSetup;
use chat::wire::privacy::{Policy, RightItem};
use cluster::{Comparison, PlacementPlan, ShardDigest};
use reqwest::Method;
use security::incident::drafts::{DraftInfo, DraftText};
use serde::de::IgnoredAny;
use serde_json::Value;
use storage::LayerRequest;

use super::{Access, Audit, Endpoint};
use crate::access::{AccessEntry, AccessList, KeyNetworks};
use crate::apps::{AddApiKey, AddScimKey, AppChanges, AppInfo, CreatedApiKey, NamedClient, NewApp, NewTokenKey};
use crate::audit::{Agree, PersonSearch};
use crate::backups::{AuditFilesQuery, BackupDone, CutIndexes, CutSteps};
use crate::claims::ClaimVerdict;
use crate::client::{AdminCall, AdminClient, AdminRequest, Stream, url_encode};
use crate::containments::{ActiveContainment, Blocked, ContainmentChanged, NewContainment, Release, Unblocked};
use crate::deferred::{DeferredList, DeferredQuery, StopDeferred};
use crate::disclosures::{DisclosureInfo, ErasedQuery, NewDisclosure, NewExport};
use crate::files::{ClusterFiles, FileList};
use crate::filters::{CreatedFilter, FilterConfig, FilterInfo, FilterTest, FilterTested};
use crate::identities::{AccountConcern, AccountIdentities, JoinAccount, LinkIdentity, NamedDomains, UnlinkIdentity};
use crate::imports::{FileArrival, ImportCounts, PersonFate, PersonForecast, ReadersDifference, WantedFiles};
use crate::incidents::{
    Classify, Drill, DrillResult, Free, Fulfil, GradeChange, IncidentDone, IncidentInfo, IncidentView, Lower,
    MergeRequest, Move, NewIncident, NewIncidentNote, Reopen, StepAnswer, Take, Vulnerability,
};
use crate::keys::{Destroy, Destruction, KeysStatus, Renewal};
use crate::ldap::{LdapSettings, LdapStatus, LdapSync, LdapSyncResult, LdapTrial, LdapTrialResult};
use crate::nodes::{
    CreatedJoinToken, Joined, LeavingNode, NewJoinToken, NodeJoin, NodeRemoval, RaiseLevel, Rebalance, ShardPlacement,
};
use crate::notices::{DraftEdit, ManualStep, ManualStepResult};
use crate::privacy::{Correction, DataReads, ErasureInfo, Instructions, OpenRequest, RequestUpdate};
use crate::providers::{NewProvider, ProviderButtons, ProviderInfo, ProviderPage};
use crate::push::{PushInfo, PushMail, PushTested, PushTexts};
use crate::push_credentials::PushCredentials;
use crate::retention::{IdWindowChange, RetentionChange, RetentionStatus, RetentionTarget};
use crate::rules::{EndMute, EndTrial, NewMute, NewTrial, Rules};
use crate::staff::{
    AddStaff, AssignStaff, BeginProviderLogin, ClosedStaffInfo, CreatedStaff, EndedProviderLogin, FactorPolicy,
    FinishProviderLogin, LdapStaffLogin, Me, NewRootToken, OwnFactors, StaffInfo, StaffPass, StaffPerson,
};
use crate::status::{ConfirmedTime, DrainRequest, NewUser, NodeStatus, TriedService};
use crate::usage::{AppUsage, UsageQuery};
use crate::users::{ListedAccount, ListedUserResults, UserList};
use crate::webhooks::{
    AddWebhook, CallResult, CreatedIncomingHook, CreatedWebhook, Delivery, MoveWebhook, NewIncomingHook, Replay,
    WebhookInfo,
};

endpoints! {
    "Status":
    /// [the node's view of the cluster](../operate/monitor.md). Command: `cluster status`
    GET "/v1/status" status() => NodeStatus, [Operator, Security, Privacy, Auditor], None;
    /// [metrics](metrics.md)
    GET "/v1/metrics" metrics_page() => Stream, [Operator, Security, Auditor], None;
    /// each shard's digest and log position. Equal positions must have equal digests. Command: `cluster status --digests`
    GET "/v1/digests" digests() => Vec<ShardDigest>, [Operator, Auditor], None;
    /// number of files, how many lack a copy, whether that is `known`, and silent nodes. Command: `cluster status`
    GET "/v1/files" cluster_files() => ClusterFiles, [Operator, Security, Privacy, Auditor], None;
    /// another node's status
    GET "/v1/nodes/{node}/status" node_status(node) => NodeStatus, [Operator, Security, Privacy, Auditor], None;
    /// another node's metrics
    GET "/v1/nodes/{node}/metrics" node_metrics(node) => Stream, [Operator, Security, Auditor], None;
    /// a node's recent figures, for charts
    GET "/v1/nodes/{node}/history" node_history(node) => Value, [Operator, Security, Auditor], None;
    /// your account, its allowed requests, the chat page's address, and `sends_mail`. Command: `staff whoami`
    GET "/v1/me" me() => Me, AnyToken, None;

    "Nodes":
    /// moves leaderships and clients away within `spread_ms`, at most an hour. Command: `node drain`
    POST "/v1/drain" drain() body: DrainRequest => IgnoredAny, [Operator], Change("node.drain", ".spread_ms");
    /// ends the drain. Command: `node resume`
    DELETE "/v1/drain" resume() => IgnoredAny, [Operator], Change("node.resume", "");
    // A joining node gets all keys of the cluster, and the root account's token.
    /// creates a join token: `uses`, `lifetime_ms`. Command: `cluster join-token`
    POST "/v1/join-tokens" make_join_token() body: NewJoinToken => CreatedJoinToken, [], Change("join_token.make", ".uses .lifetime_ms");
    /// withdraws all unused ones. Command: `cluster join-token --withdraw`
    DELETE "/v1/join-tokens" withdraw_join_tokens() => IgnoredAny, [Operator, Security], Change("join_token.withdraw", "");
    /// removes a node. A lost one that may have the only copy of a file stays `leaving` until you send `{"accept_loss": true}`. Command: `node remove`
    DELETE "/v1/nodes/{node}" start_removal(node) optional: Option<NodeRemoval> => IgnoredAny,
        [Operator], Change("node.remove", "node={node} .accept_loss");
    /// files to hand over (`left` of `total`), and those that only it has (`only_there`; `null` if unknown). Command: `node remove`
    GET "/v1/nodes/{node}/leaving" leaving_node(node) => LeavingNode, [Operator, Security, Privacy, Auditor], None;
    /// raises the feature `level`, for good. Command: `cluster upgrade`
    PUT "/v1/level" raise_level() body: RaiseLevel => IgnoredAny, [Operator], Change("level.raise", ".level");
    /// confirms the machine's clock. Command: `node confirm-time`
    POST "/v1/clock/confirm" confirm_time() => ConfirmedTime, [Operator], Change("node.confirm_time", "");
    /// the shards that accepting a loss would continue, with the histories that are `kept` and `undone`. Command: `node accept-loss`
    GET "/v1/loss" preview_loss() => Vec<cluster::ContinuedShard>, [Operator], None;
    /// lets the shards that have lost their majority continue with this node's history. Command: `node accept-loss`
    POST "/v1/loss/accept" accept_loss() => IgnoredAny, [], Change("node.accept_loss", "votes");
    /// tries the services that the node calls. Command: `doctor --outbound`
    POST "/v1/outbound/test" try_outbound() => Vec<TriedService>, [Operator], Change("node.try_outbound", "");

    "Shards":
    /// compares all replicas; 0 is the metadata shard. Command: `cluster verify`
    POST "/v1/verify/{shard}" verify_shard(shard) => Comparison, [Operator, Auditor], Change("shard.verify", "shard={shard}");
    /// starts to check every stored record. Command: `cluster scrub`
    POST "/v1/scrub" scrub() => IgnoredAny, [Operator], Change("node.scrub", "");
    /// the moves of a rebalance, and each node's share. Command: `shard rebalance --dry-run`
    GET "/v1/plan" plan() => PlacementPlan, [Operator, Auditor], None;
    /// spreads voters and leaders; `replicas` is optional. Command: `shard rebalance`
    POST "/v1/rebalance" rebalance() body: Rebalance => IgnoredAny, [Operator], Change("shard.rebalance", ".replicas");
    /// sets voters: `{"shard": 3, "voters": [4, 2, 3]}`; the first should lead. Command: `shard move`
    POST "/v1/place" place_shard() body: ShardPlacement => IgnoredAny, [Operator], Change("shard.place", ".shard .voters");

    "Backups":
    /// cuts shards at one moment: `pause` writes for a second at most, `keep` these shards, `finish`. Command: `backup create`
    POST "/v1/cuts/{backup}" cut_shards(backup) body: CutSteps => CutIndexes, [Operator], Change("backup.cut", "backup={backup}");
    /// whether the node keeps shards for this backup. It drops them five minutes after the last question. Command: `backup create`
    GET "/v1/cuts/{backup}" keeps_cut(backup) => bool, [Operator], None;
    /// a shard's data, encrypted with the cluster key; 429 during another backup
    POST "/v1/backup/{backup}/{shard}" copy_shard(backup, shard) => Stream,
        [Operator], Change("backup.copy", "backup={backup} shard={shard}");
    /// the `outline` of a shard that was cut as `layered`, or some of its `segments` and `log`, encrypted. Command: `backup create`
    POST "/v1/backup/{backup}/{shard}/layers" copy_layers(backup, shard) body: LayerRequest => Stream,
        [Operator], Change("backup.copy", "backup={backup} shard={shard}");
    /// the audit logs of all nodes or `only` of one, or their files changed `since_ns`, encrypted with the cluster key; 429 during another backup. Command: `backup create`
    POST "/v1/backups/{backup}/audit-logs" copy_audit_logs(backup) query: AuditFilesQuery => Stream,
        [Operator], Change("backup.copy_audit_logs", "backup={backup}");
    /// files whose ids end with these two digits. Command: `backup files`
    GET "/v1/files/{batch}" list_files(batch) => FileList, [Operator], None;
    /// one encrypted file. Command: `backup files`
    POST "/v1/files/{file}/copy" copy_file(file) query: Value => Stream, [Operator], Change("backup.copy_file", "file={file}");
    /// records which `parts` were backed up, for monitoring. Command: `backup run`
    POST "/v1/backups" backup_done() body: BackupDone => IgnoredAny, [Operator], Change("backup.done", ".parts");
    /// admits users, API keys and webhooks after a [restore](../operate/restore.md). Command: `cluster open`
    POST "/v1/restore/open" open_cluster() => ContainmentChanged, [Operator], Change("restore.open", "");
    /// lets a restored cluster delete again. Command: `cluster allow-deletion`
    POST "/v1/restore/allow-deletion" allow_deletion() => ContainmentChanged, [Operator], Change("restore.allow_deletion", "");

    "Apps":
    /// all apps. Command: `app list`
    GET "/v1/apps" list_apps() => Vec<AppInfo>, [Operator, Security, Privacy, Auditor], None;
    /// creates one: `app`, `name`. Command: `app create`
    POST "/v1/apps" create_app() body: NewApp => AppInfo, [Operator], Change("app.create", ".app .name");
    /// one app. Command: `app show`
    GET "/v1/apps/{app}" app(app) => AppInfo, [Operator, Security, Privacy, Auditor, AppAdmin], None;
    /// its usage in the last `days`. Command: `app usage`
    GET "/v1/apps/{app}/usage" app_usage(app) query: UsageQuery => AppUsage, [Operator, Security, Privacy, Auditor, AppAdmin], None;
    /// changes settings, all or none: `{"changes": [{"login_policy": "newest_wins"}]}`. Command: `app set`
    PATCH "/v1/apps/{app}" change_app(app) body: AppChanges => AppInfo, [Operator, AppAdmin], Change("app.set", "app={app} .changes");
    // Keys of both kinds open the data of the app's users, which operators may not read.
    /// adds a public key for tokens: `id`, `issuer`, and `pem` or `key_set` (JSON as a text, or an address). Command: `app key add`
    POST "/v1/apps/{app}/keys" add_token_key(app) body: NewTokenKey => AppInfo, [AppAdmin], Change("app.key.add", "app={app} .id");
    /// removes it. Command: `app key remove`
    DELETE "/v1/apps/{app}/keys/{key}" remove_token_key(app, key) => AppInfo,
        [Operator, Security, AppAdmin], Change("app.key.remove", "app={app} id={key}");
    /// the app's [providers](../operate/providers.md). Command: `provider list`
    GET "/v1/apps/{app}/providers" list_providers(app) => Vec<ProviderInfo>, [Operator, Security, Auditor, AppAdmin], None;
    /// one of them, checked now. Command: `provider show`
    GET "/v1/apps/{app}/providers/{id}" provider(app, id) => ProviderInfo, [Operator, Security, Auditor, AppAdmin], None;
    // As a token key does, a provider opens the data of the app's users.
    /// adds it: `issuer`, `client_id`; optionally `client_secret`, `name`, `address`, `scopes`, `claims`, `take_over`, `rules`, `subjects`, `replace`. Command: `provider add`
    PUT "/v1/apps/{app}/providers/{id}" set_provider(app, id) body: NewProvider => ProviderInfo,
        [AppAdmin], Change("provider.set", "app={app} id={id} .issuer .client_id .take_over .subjects .roles .rules");
    /// removes it. Command: `provider remove`
    DELETE "/v1/apps/{app}/providers/{id}" remove_provider(app, id) => ContainmentChanged,
        [Operator, Security, AppAdmin], Change("provider.remove", "app={app} id={id}");
    /// the app's [LDAP directory](../operate/ldap.md), checked now. Command: `ldap show`
    GET "/v1/apps/{app}/ldap" ldap(app) => LdapStatus, [Operator, Security, Auditor, AppAdmin], None;
    // Who sets a directory decides who logs in. So only those do who could make these accounts by hand.
    /// sets it: the `settings` that `GET` shows, and `bind_password`. Command: `ldap set`
    PUT "/v1/apps/{app}/ldap" set_ldap(app) body: LdapSettings => LdapStatus,
        [AppAdmin], Change("ldap.set", "app={app} .id .urls .no_tls .takes_over .base .filter");
    /// removes it. Command: `ldap remove`
    DELETE "/v1/apps/{app}/ldap" remove_ldap(app) => ContainmentChanged, [Operator, Security, AppAdmin], Change("ldap.remove", "app={app}");
    /// looks up `user`, perhaps with `password`. Command: `ldap try`
    POST "/v1/apps/{app}/ldap/try" try_ldap(app) body: LdapTrial => LdapTrialResult, [AppAdmin], Change("ldap.try", "app={app} .user");
    /// updates accounts now: `accept_missing`. Command: `ldap sync`
    POST "/v1/apps/{app}/ldap/sync" sync_ldap(app) body: LdapSync => LdapSyncResult,
        [Security, AppAdmin], Change("ldap.sync", "app={app} .accept_missing");
    /// a directory's [domains](../operate/identities.md). Command: `identity domains`
    GET "/v1/apps/{app}/directories/{id}/domains" domains(app, id) => NamedDomains, [Operator, Security, Auditor, AppAdmin], None;
    /// replaces its `domains`
    PUT "/v1/apps/{app}/directories/{id}/domains" set_domains(app, id) body: NamedDomains => NamedDomains,
        [AppAdmin], Change("identity.domains", "app={app} directory={id} .domains");
    /// accounts in doubt. Command: `identity check`
    GET "/v1/apps/{app}/identity-check" check_identities(app) => Vec<AccountConcern>,
        [Security, AppAdmin], ReadIfPersonal("identity.list");
    /// allows a `client`. Command: `app client add`
    POST "/v1/apps/{app}/clients" add_client(app) body: NamedClient => AppInfo,
        [Operator, AppAdmin], Change("app.client.add", "app={app} .client");
    /// removes a `client`. Command: `app client remove`
    DELETE "/v1/apps/{app}/clients" remove_client(app) body: NamedClient => AppInfo,
        [Operator, AppAdmin], Change("app.client.remove", "app={app} .client");
    /// creates an API key: `name`, `scopes`, `lifetime_ms`, `networks`. Only this answer has its secret. Command: `app api-key create`
    POST "/v1/apps/{app}/api-keys" make_api_key(app) body: AddApiKey => CreatedApiKey,
        [AppAdmin], Change("app.api_key.make", "app={app} .name .reads_all .scopes .lifetime_ms");
    /// creates an API key for [SCIM](../operate/scim.md): `name`, `directory`, `take_over`, `staff`, `lifetime_ms`, `networks`. Command: `app api-key create`
    POST "/v1/apps/{app}/scim-keys" make_scim_key(app) body: AddScimKey => CreatedApiKey,
        [AppAdmin], Change("app.scim_key.make", "app={app} .name .directory .take_over .staff .lifetime_ms");
    /// sets the `networks` from which it works. Command: `app api-key limit`
    PUT "/v1/apps/{app}/api-keys/{key}/networks" limit_api_key(app, key) body: KeyNetworks => AppInfo,
        [AppAdmin], Change("app.api_key.limit", "app={app} id={key}");
    /// revokes it. Command: `app api-key revoke`
    DELETE "/v1/apps/{app}/api-keys/{key}" revoke_api_key(app, key) => AppInfo,
        [Operator, Security, AppAdmin], Change("app.api_key.revoke", "app={app} id={key}");
    /// revokes it, but keeps its deferred work. Command: `app api-key revoke`
    POST "/v1/apps/{app}/api-keys/{key}/retire" retire_api_key(app, key) => AppInfo,
        [Operator, Security, AppAdmin], Change("app.api_key.retire", "app={app} id={key}");
    // App admins may not unfreeze an app that security staff has frozen.
    /// refuses all logins. Command: `app freeze`
    POST "/v1/apps/{app}/freeze" freeze_app(app) => AppInfo, [Operator, Security], Change("app.freeze", "app={app}");
    /// allows them again. Command: `app thaw`
    DELETE "/v1/apps/{app}/freeze" thaw_app(app) => AppInfo, [Operator, Security], Change("app.thaw", "app={app}");

    "Webhooks":
    /// all [webhooks](../build/webhooks.md). Command: `hooks list`
    GET "/v1/apps/{app}/webhooks" list_webhooks(app) => Vec<WebhookInfo>, [Operator, Auditor, AppAdmin], None;
    // Even without texts, events and their deliveries show who writes to whom.
    /// adds one: `id`, `url`, `events`, `texts`, `own_messages`. Command: `hooks add`
    POST "/v1/apps/{app}/webhooks" add_webhook(app) body: AddWebhook => CreatedWebhook,
        [AppAdmin], Change("webhook.add", "app={app} .id .url .texts .own_messages .events");
    /// removes it. Command: `hooks remove`
    DELETE "/v1/apps/{app}/webhooks/{id}" remove_webhook(app, id) => (),
        [Operator, Security, AppAdmin], Change("webhook.remove", "app={app} id={id}");
    /// changes its `url`. Command: `hooks move`
    PUT "/v1/apps/{app}/webhooks/{id}/url" move_webhook(app, id) body: MoveWebhook => (),
        [AppAdmin], Change("webhook.move", "app={app} id={id} .url");
    /// its newest deliveries. Command: `hooks deliveries`
    GET "/v1/apps/{app}/webhooks/{id}/deliveries" webhook_deliveries(app, id) => Vec<Delivery>, [AppAdmin], None;
    /// enables it. Command: `hooks on`
    POST "/v1/apps/{app}/webhooks/{id}/on" enable_webhook(app, id) => (), [Operator, AppAdmin], Change("webhook.on", "app={app} id={id}");
    /// disables it. Command: `hooks off`
    DELETE "/v1/apps/{app}/webhooks/{id}/on" disable_webhook(app, id) => (),
        [Operator, Security, AppAdmin], Change("webhook.off", "app={app} id={id}");
    /// creates a new secret. Command: `hooks rotate`
    POST "/v1/apps/{app}/webhooks/{id}/secret" rotate_webhook(app, id) => CreatedWebhook,
        [Operator, AppAdmin], Change("webhook.secret", "app={app} id={id} .since_ms .event");
    /// calls it once. Command: `hooks test`
    POST "/v1/apps/{app}/webhooks/{id}/test" test_webhook(app, id) => CallResult,
        [Operator, AppAdmin], Change("webhook.test", "app={app} id={id} .since_ms .event");
    /// sends events again. Command: `hooks replay`
    POST "/v1/apps/{app}/webhooks/{id}/replay" replay_webhook(app, id) body: Replay => CallResult,
        [AppAdmin], Change("webhook.replay", "app={app} id={id} .since_ms .event");
    /// makes an [address for tools](../operate/incoming-webhooks.md): `group`, `name`. Command: `hooks incoming add`
    POST "/v1/apps/{app}/incoming-hooks" add_incoming_hook(app) body: NewIncomingHook => CreatedIncomingHook,
        [AppAdmin], Change("incoming_hook.add", "app={app} .group .name");
    /// removes it. Command: `hooks incoming remove`
    DELETE "/v1/apps/{app}/incoming-hooks/{id}" remove_incoming_hook(app, id) => IgnoredAny,
        [Security, AppAdmin], Change("incoming_hook.remove", "app={app} id={id}");

    "Notifications":
    /// [push settings](../build/push.md). Command: `push show`
    GET "/v1/apps/{app}/push" push(app) => PushInfo, [Operator, Auditor, AppAdmin], None;
    /// sets up a push service. Command: `push web`, `apns`, `fcm`, `backend`
    PUT "/v1/apps/{app}/push" set_push(app) body: PushCredentials => PushInfo,
        [Operator, AppAdmin], Change("push.set", "app={app} .carrier .url .server .token_uri");
    /// removes it. Command: `push remove`
    DELETE "/v1/apps/{app}/push/{carrier}" remove_push(app, carrier) => PushInfo,
        [Operator, Security, AppAdmin], Change("push.remove", "app={app} carrier={carrier}");
    /// enables them after a restore. Command: `push on`
    POST "/v1/apps/{app}/push/on" enable_push(app) => PushInfo, [Operator, AppAdmin], Change("push.on", "app={app}");
    /// includes texts: `on`. Command: `push texts`
    POST "/v1/apps/{app}/push/texts" set_push_texts(app) body: PushTexts => PushInfo,
        [Operator, AppAdmin], Change("push.texts", "app={app} .on");
    /// mail to absent users: `mail` with `after_ms`, `link`. Command: `push mail`
    POST "/v1/apps/{app}/push/mail" set_push_mail(app) body: PushMail => PushInfo,
        [Operator, AppAdmin], Change("push.mail", "app={app} .mail");
    // The response lists the user's devices.
    /// sends a test. Command: `push test`
    POST "/v1/apps/{app}/push/test/{user}" send_test_push(app, user) => Vec<PushTested>,
        [AppAdmin], Change("push.test", "app={app} user={user}");

    "Filters":
    /// all [filters](../build/filters.md). Command: `filter list`
    GET "/v1/apps/{app}/filters" list_filters(app) => Vec<FilterInfo>, [Operator, Security, Auditor, AppAdmin], None;
    /// tests a `text`. Command: `filter test`
    POST "/v1/apps/{app}/filters" test_filters(app) body: FilterTest => FilterTested,
        [Operator, Security, AppAdmin], Change("filter.test", "app={app}");
    /// sets one: `rule`, `action`. Command: `filter words`, `links`, `hook`
    PUT "/v1/apps/{app}/filters/{id}" set_filter(app, id) body: FilterConfig => CreatedFilter,
        [Operator, Security, AppAdmin], Change("filter.set", "app={app} id={id} .kind .action .url");
    /// enables a hook after a restore. Command: `filter on`
    POST "/v1/apps/{app}/filters/{id}/on" enable_filter(app, id) => (),
        [Operator, Security, AppAdmin], Change("filter.on", "app={app} id={id}");
    /// removes it. Command: `filter remove`
    DELETE "/v1/apps/{app}/filters/{id}" remove_filter(app, id) => (),
        [Operator, Security, AppAdmin], Change("filter.remove", "app={app} id={id}");

    "New users":
    /// adds one: `app`, `user`, and `password` unless only tokens are used. Command: `user add`
    POST "/v1/users" add_user() body: NewUser => Value, [Operator, AppAdmin], Change("user.add", ".app .user");
    // Operators may add one user, but no list: an import gives passwords and mail addresses to accounts that exist.
    /// imports up to 100 `users`, each with `user`, `name`, `mail_address`, `password`. Ids in `must_change` must replace it within 7 days. Existing accounts only get what they lack. Command: `user import`
    POST "/v1/apps/{app}/users/import" import_users(app) body: UserList => ListedUserResults,
        [AppAdmin], Change("user.import", "app={app} .users");
    /// shows which of them exist. Command: `user import --dry-run`
    POST "/v1/apps/{app}/users/compare" compare_users(app) body: UserList => Vec<ListedAccount>,
        [AppAdmin], Change("user.compare", "app={app} .users");
    /// reads a spreadsheet: `sheet`, `passwords`
    POST "/v1/apps/{app}/users/preview" preview_users(app) query: Value, bytes: [u8] => Value, [AppAdmin], Upload("user.preview", "app={app}");
    /// makes an [invitation](../operate/invitations.md). Command: `invitation add`
    POST "/v1/apps/{app}/invitations" add_invitation(app) json: Value => Value,
        [AppAdmin], Change("invitation.add", "app={app} .limited .uses .groups");
    /// the open ones, with the groups that each `leads_into`. Command: `invitation list`
    GET "/v1/apps/{app}/invitations" list_invitations(app) => Value,
        [Security, Auditor, AppAdmin], Read("invitation.list", "app={app}");
    /// revokes one. Command: `invitation revoke`
    DELETE "/v1/apps/{app}/invitations/{invitation}" revoke_invitation(app, invitation) => Value,
        [Security, AppAdmin], Change("invitation.revoke", "app={app} invitation={invitation}");

    "Users, groups and reviews":
    // Auditors may find people, because a search of the audit logs needs a person's id.
    /// lists or finds users. Command: `user list`
    GET "/v1/apps/{app}/users" list_users(app) query: Value => Value,
        [Security, Privacy, Auditor, AppAdmin], Read("user.list", "app={app}");
    /// one account. Command: `user show`
    GET "/v1/apps/{app}/users/{user}" user(app, user) => Value,
        [Security, Privacy, Auditor, AppAdmin], Read("user.read", "app={app} user={user}");
    /// the profile
    GET "/v1/apps/{app}/users/{user}/profile" profile(app, user) => Value,
        [Security, Privacy, AppAdmin], Read("user.read", "app={app} user={user}");
    /// sets it
    PUT "/v1/apps/{app}/users/{user}/profile" set_profile(app, user) json: Value => Value,
        [Privacy, AppAdmin], Change("user.profile", "app={app} user={user}");
    /// sets the address
    PUT "/v1/apps/{app}/users/{user}/mail-address" set_mail_address(app, user) json: Value => Value,
        [Privacy, AppAdmin], Change("user.mail-address", "app={app} user={user}");
    /// sets the `kind`. Command: `user kind`
    PUT "/v1/apps/{app}/users/{user}/kind" set_kind(app, user) json: Value => Value,
        [AppAdmin], Change("user.kind", "app={app} user={user} .kind");
    /// the devices. Command: `user devices`
    GET "/v1/apps/{app}/users/{user}/devices" user_devices(app, user) => Value,
        [Security, Privacy, AppAdmin], Read("user.read", "app={app} user={user}");
    /// the user's groups
    GET "/v1/apps/{app}/users/{user}/groups" user_groups(app, user) => Value,
        [Security, Privacy, AppAdmin], Read("user.read", "app={app} user={user}");
    /// sets a password. Command: `user password`
    PUT "/v1/apps/{app}/users/{user}/password" set_password(app, user) json: Value => Value,
        [AppAdmin], Change("user.password", "app={app} user={user}");
    /// makes a temporary one. Command: `user reset`
    POST "/v1/apps/{app}/users/{user}/password/reset" reset_password(app, user) json: Value => Value,
        [Security, AppAdmin], Change("user.password.reset", "app={app} user={user}");
    /// refuses logins. Command: `user deactivate`
    POST "/v1/apps/{app}/users/{user}/deactivate" deactivate_user(app, user) => Value,
        [Security, AppAdmin], Change("user.deactivate", "app={app} user={user}");
    /// allows them again. Command: `user activate`
    POST "/v1/apps/{app}/users/{user}/activate" activate_user(app, user) => Value,
        [Security, AppAdmin], Change("user.activate", "app={app} user={user}");
    /// ends sessions. Command: `user log-out`
    POST "/v1/apps/{app}/users/{user}/revoke-logins" revoke_logins(app, user) json: Value => Value,
        [Security, AppAdmin], Change("user.revoke-logins", "app={app} user={user}");
    /// allows a lost device again. Command: `user allow-device`
    POST "/v1/apps/{app}/users/{user}/allow-device" allow_device(app, user) json: Value => Value,
        [Security, AppAdmin], Change("user.allow-device", "app={app} user={user}");
    /// the identities. Command: `identity show`
    GET "/v1/apps/{app}/users/{user}/identities" identities(app, user) => AccountIdentities,
        [Security, Privacy, AppAdmin], Read("user.read", "app={app} user={user}");
    /// links one: `directory`, `id`, `scim`, `new`
    POST "/v1/apps/{app}/users/{user}/identities/link" link_identity(app, user) body: LinkIdentity => AccountIdentities,
        [AppAdmin], Change("identity.link", "app={app} user={user} .directory .scim .new .id");
    /// unlinks it: `scim`
    POST "/v1/apps/{app}/users/{user}/identities/unlink" unlink_identity(app, user) body: UnlinkIdentity => AccountIdentities,
        [Security, AppAdmin], Change("identity.unlink", "app={app} user={user} .scim");
    /// moves them `into` another account
    POST "/v1/apps/{app}/users/{user}/identities/join" join_account(app, user) body: JoinAccount => AccountIdentities,
        [AppAdmin], Change("identity.join", "app={app} user={user} .into");
    /// the second factors. Command: `user factors`
    GET "/v1/apps/{app}/users/{user}/factors" user_factors(app, user) => Value,
        [Security, Privacy, AppAdmin], Read("user.read", "app={app} user={user}");
    /// removes them. Command: `user reset-factors`
    DELETE "/v1/apps/{app}/users/{user}/factors" reset_user_factors(app, user) => Value,
        [Security, AppAdmin], Change("user.factor.reset", "app={app} user={user}");
    /// all groups. Command: `group list`
    GET "/v1/apps/{app}/groups" list_groups(app) query: Value => Value,
        [Security, Privacy, Auditor, AppAdmin], Read("group.list", "app={app}");
    /// creates one. Command: `group create`
    POST "/v1/apps/{app}/groups" create_group(app) json: Value => Value, [AppAdmin], Change("group.create", "app={app} .group .kind");
    /// one group
    GET "/v1/apps/{app}/groups/{group}" group(app, group) => Value,
        [Security, Privacy, AppAdmin], Read("group.read", "app={app} group={group}");
    // A new member reads the group, and a change can let users in. So both need the role that makes API keys.
    /// changes it. Command: `group rename`
    PATCH "/v1/apps/{app}/groups/{group}" change_group(app, group) json: Value => Value,
        [AppAdmin], Change("group.change", "app={app} group={group} .change");
    /// dissolves it. Command: `group dissolve`
    DELETE "/v1/apps/{app}/groups/{group}" dissolve_group(app, group) => Value,
        [Security, AppAdmin], Change("group.dissolve", "app={app} group={group}");
    /// reopens it. Command: `group restore`
    POST "/v1/apps/{app}/groups/{group}/restore" restore_group(app, group) => Value,
        [AppAdmin], Change("group.restore", "app={app} group={group}");
    /// its members. Command: `group members`
    GET "/v1/apps/{app}/groups/{group}/members" list_members(app, group) query: Value => Value,
        [Security, Privacy, AppAdmin], Read("group.read", "app={app} group={group}");
    /// adds `users`. Command: `group add`
    POST "/v1/apps/{app}/groups/{group}/members" add_members(app, group) json: Value => Value,
        [AppAdmin], Change("group.add", "app={app} group={group} .users");
    /// removes one. Command: `group remove`
    DELETE "/v1/apps/{app}/groups/{group}/members/{user}" remove_member(app, group, user) => Value,
        [Security, AppAdmin], Change("group.remove", "app={app} group={group} user={user}");
    /// sets a role. Command: `group role`
    PUT "/v1/apps/{app}/groups/{group}/members/{user}/role" set_role(app, group, user) json: Value => Value,
        [Security, AppAdmin], Change("group.role", "app={app} group={group} user={user} .role");
    /// its invitation links. Command: `group invites`
    GET "/v1/apps/{app}/groups/{group}/invites" list_invites(app, group) => Value,
        [Security, Privacy, AppAdmin], Read("group.read", "app={app} group={group}");
    /// revokes one. Command: `group revoke`
    DELETE "/v1/apps/{app}/groups/{group}/invites/{invite}" revoke_invite(app, group, invite) => Value,
        [Security, AppAdmin], Change("group.revoke", "app={app} group={group} invite={invite}");
    /// held and reported messages
    GET "/v1/apps/{app}/reviews" list_reviews(app) query: Value => Value, [AppAdmin], Read("review.read", "app={app}");
    /// their numbers, `held` and `reported`, up to 100 in all
    GET "/v1/apps/{app}/reviews/count" count_reviews(app) => Value, [AppAdmin], None;
    /// the bytes of a reported message's first file, or of the one in the query's `file`
    GET "/v1/apps/{app}/reviews/{review}/file" reported_file(app, review) => Value, [AppAdmin], Read("review.read", "app={app} review={review}");
    /// deletes a reported message for everybody, and ends its review
    POST "/v1/apps/{app}/reviews/{review}/remove" remove_reported(app, review) => Value, [AppAdmin], Change("review.remove", "app={app} review={review}");
    /// approves one
    POST "/v1/apps/{app}/reviews/{review}/approve" approve_review(app, review) => Value, [AppAdmin], Change("review.approve", "app={app} review={review}");
    /// ends its review
    DELETE "/v1/apps/{app}/reviews/{review}" end_review(app, review) => Value, [AppAdmin], Change("review.end", "app={app} review={review}");

    "Incidents":
    /// open [incidents](../operate/incidents.md), without personal data. Query: `all=true`, `app`, `limit` (100, at most 1,000). Command: `incident list`
    GET "/v1/incidents" list_incidents() query: Value => Vec<IncidentInfo>,
        [Operator, Security, Privacy, Auditor, AppAdmin], ReadIfPersonal("incident.list");
    /// one incident with all details. Command: `incident show`
    GET "/v1/incidents/{id}" incident(id) query: Value => IncidentView,
        [Security, Privacy, Auditor, AppAdmin], Read("incident.read", "incident={id}");
    /// declares one: `id` (a UUID), `category`, `level`, `reason`, `app`, `users`, `drill`. Command: `incident declare`
    POST "/v1/incidents" declare_incident() body: NewIncident => IncidentDone,
        [Operator, Security, Privacy], Change("incident.declare", ".category .level .subjects .drill");
    /// reports a vulnerable component: `advisory`, `score`, `exploited`. Command: `incident vulnerability`
    POST "/v1/incidents/vulnerabilities" report_vulnerability() body: Vulnerability => Value,
        [Operator, Security], Change("incident.vulnerability", ".advisory .score .exploited");
    /// changes the stage: `to`, `reason`. Command: `incident move`
    POST "/v1/incidents/{id}/move" move_incident(id) body: Move => IncidentDone,
        [Security], Change("incident.move", "incident={id} .to .internal .statutory .subjects .into .duty .approve");
    /// changes `internal`, `statutory` or `subjects`, with a `reason`. A lower level waits for a second account. Command: `incident grade`
    POST "/v1/incidents/{id}/grade" grade_incident(id) body: GradeChange => IncidentDone,
        [Security], Change("incident.grade", "incident={id} .to .internal .statutory .subjects .into .duty .approve");
    /// the second account's answer: `asked`, `approve`, `reason`. Command: `incident approve`, `refuse`
    POST "/v1/incidents/{id}/lower" lower_incident(id) body: Lower => IncidentDone,
        [Security], Change("incident.lower", "incident={id} .to .internal .statutory .subjects .into .duty .approve"), Approval;
    /// changes the `category`, with a `reason`
    POST "/v1/incidents/{id}/classify" classify_incident(id) body: Classify => IncidentDone,
        [Security, Privacy], Change("incident.classify", "incident={id} .to .internal .statutory .subjects .into .duty .approve");
    /// adds a note: `text`, `evidence` (SHA-256 hashes). Command: `incident note`
    POST "/v1/incidents/{id}/note" add_note(id) body: NewIncidentNote => IncidentDone,
        [Security, Privacy], Change("incident.note", "incident={id} .to .internal .statutory .subjects .into .duty .approve");
    /// merges it `into` another one, with a `reason`. Command: `incident merge`
    POST "/v1/incidents/{id}/merge" merge_incident(id) body: MergeRequest => IncidentDone,
        [Security], Change("incident.merge", "incident={id} .to .internal .statutory .subjects .into .duty .approve");
    /// merges other `incidents` into it, with a `reason`
    POST "/v1/incidents/{id}/take" take_incidents(id) body: Take => IncidentDone,
        [Security], Change("incident.take", "incident={id} .to .internal .statutory .subjects .into .duty .approve");
    /// ends the playbooks' blocks of one address or user: `whom`, `innocent`, `reason`
    POST "/v1/incidents/{id}/free" free_subject(id) body: Free => Value,
        [Security], Change("incident.free", "incident={id} .to .internal .statutory .subjects .into .duty .approve");
    /// reopens it, with a `reason`. Command: `incident reopen`
    POST "/v1/incidents/{id}/reopen" reopen_incident(id) body: Reopen => IncidentDone,
        [Security], Change("incident.reopen", "incident={id} .to .internal .statutory .subjects .into .duty .approve");
    /// records a fulfilled `duty`, with a `reference`. Command: `incident fulfil`
    POST "/v1/incidents/{id}/fulfil" fulfil_duty(id) body: Fulfil => IncidentDone,
        [Security, Privacy], Change("incident.fulfil", "incident={id} .to .internal .statutory .subjects .into .duty .approve");
    /// answers a playbook step: `run`, `step`, `approve`, `reason`. For a notice, `text` is the `sha256` from the step's `notice`. Command: `incident approve`, `refuse`
    POST "/v1/incidents/{id}/answer" answer_step(id) body: StepAnswer => IncidentDone,
        [Security, Privacy], Change("incident.answer", "incident={id} .run .step .approve"), Approval;
    /// ids of the [playbooks](../operate/playbooks.md)
    GET "/v1/playbooks" list_playbooks() => Vec<String>, [Security, Auditor], None;
    /// this node's part of a simulated attack. Command: `incident drill`
    POST "/v1/incidents/drill" drill() body: Drill => DrillResult, [Security], Change("incident.drill", ".drill .playbook .part .parts");

    "Notices and evidence":
    /// sends [notices](../operate/notices.md) or drafts reports: `id` (a UUID), `action`, and `texts`, each with `language`, `subject`, `body`
    POST "/v1/incidents/{id}/notices" send_notices(id) body: ManualStep => ManualStepResult,
        [Security, Privacy], Change("incident.tell", "incident={id} .action .app .targets");
    /// all drafts. Command: `incident drafts`
    GET "/v1/incidents/{id}/drafts" list_drafts(id) => Vec<DraftInfo>, [Security, Privacy], None;
    /// one draft, such as `gdpr33.en`. Command: `incident drafts`
    GET "/v1/incidents/{id}/drafts/{name}" draft(id, name) => DraftText, [Security, Privacy], Read("incident.read", "incident={id}");
    /// rewrites it: `subject`, `body`. Command: `incident drafts --edit`
    PUT "/v1/incidents/{id}/drafts/{name}" edit_draft(id, name) body: DraftEdit => DraftText,
        [Security, Privacy], Change("incident.edit_draft", "incident={id} draft={name}");
    /// the evidence package, encrypted for each `for=age1…` and for `evidence_recipients`. The header `x-evidence-sha256` has its hash. Command: `incident export`
    GET "/v1/incidents/{id}/evidence" incident_evidence(id) query: Value => Stream,
        [Security, Auditor], Read("incident.export", "incident={id}");
    /// a package for an audit of a period. Command: `policy evidence`
    GET "/v1/evidence" audit_evidence() query: Value => Stream, [Operator, Security, Privacy, Auditor], Read("evidence.export", "");

    "Blocks and detection rules":
    /// current [blocks](../operate/block.md). Command: `security blocks`
    GET "/v1/containments" list_containments() => Vec<ActiveContainment>, [Security, Auditor], Read("security.read_blocks", "");
    /// adds one: `{"what": {"account_locked": {"app": "main", "user": "eve"}}, "for_ms": 3600000, "reason": "…"}`. Command: `security block`
    POST "/v1/containments" contain() body: NewContainment => Blocked,
        [Security], Change("security.block", ".what .for_ms .reason");
    /// lifts one: `what`. Command: `security unblock`
    POST "/v1/containments/release" release() body: Release => Unblocked, [Security], Change("security.unblock", ".what");
    /// [deferred work](../operate/deferred.md). Query: `api_key`, `waiting=true`. Command: `deferred list`
    GET "/v1/deferred" list_deferred() query: DeferredQuery => DeferredList, [Operator, Security, Privacy, Auditor], None;
    /// that of one app
    GET "/v1/apps/{app}/deferred" app_deferred(app) query: DeferredQuery => DeferredList,
        [Operator, Security, Privacy, Auditor, AppAdmin], None;
    /// stops `what`: `"waiting"`, or an object with `id`, `api_key` or `user`. Command: `deferred stop`
    POST "/v1/apps/{app}/deferred/stop" stop_deferred(app) body: StopDeferred => DeferredList,
        [Operator, Security, AppAdmin], Change("deferred.stop", "app={app} .what");
    /// ends the wait after a restore. Command: `deferred resume`
    POST "/v1/deferred/resume" resume_deferred() => ContainmentChanged, [Operator], Change("deferred.resume", "");
    /// [detection rules](../operate/detection.md) and their precision. Command: `security rules`
    GET "/v1/security/rules" list_rules() => Rules, [Security, Auditor], None;
    /// mutes a `rule`: `value`, `for_ms`, `reason`. Command: `security mute`
    POST "/v1/security/mutes" mute_rule() body: NewMute => ContainmentChanged, [Security], Change("security.mute", ".rule .for_ms");
    /// ends that: `rule`, `value`. Command: `security unmute`
    POST "/v1/security/mutes/end" end_mute() body: EndMute => ContainmentChanged, [Security], Change("security.unmute", ".rule");
    /// puts a `rule` on `trial`, with a `reason`. Command: `security trial`
    POST "/v1/security/trials" start_trial() body: NewTrial => ContainmentChanged, [Security], Change("security.trial", ".rule .trial");
    /// ends that: `rule`. Command: `security trial --end`
    POST "/v1/security/trials/end" end_trial() body: EndTrial => ContainmentChanged, [Security], Change("security.end_trial", ".rule");

    "Audit logs":
    /// this node's newest [records](../operate/audit-logs.md). Query: `limit` (at most 1,000), `reason`. Without a reason, users are left out. Command: `audit read`
    GET "/v1/security/log" security_log() query: Value => Vec<Value>, [Security, Auditor], ByHandler("log.read");
    /// the same from all nodes, by `app`, `user`, `ip`, `staff`, `log`, `since_ms`, `until_ms`. `missing` names nodes that did not answer. Command: `audit search --decrypt`
    GET "/v1/security/records" security_records() query: Value => Value, [Security, Auditor], ByHandler("log.read");
    /// lets a `reader` open many users' records for an hour, with a `reason`. Command: `audit agree`
    POST "/v1/security/log/agree" agree_to_read() body: Agree => Value,
        [Security, Privacy, Auditor], Change("log.agree", ".reader .reason"), Approval;
    /// records a search in this node's files: `what`, `reason`. Command: `audit search`
    POST "/v1/security/searches" record_search() body: PersonSearch => IgnoredAny,
        [Operator, Security, Privacy, Auditor], Change("log.search", ".what .reason");
    /// the newest cosigned checkpoint of each log. Command: `audit checkpoints`
    GET "/v1/security/checkpoints" checkpoints() => Vec<Checkpoint>, [Operator, Security, Auditor], None;
    /// numbers of written, waiting, missed and dropped records, and any write failure
    GET "/v1/security/state" security_state() => Value, [Operator, Security, Auditor], None;

    "Staff":
    /// all [accounts](../operate/admins.md). Command: `staff list`
    GET "/v1/staff" list_staff() => Vec<StaffInfo>, [Security, Auditor], None;
    /// adds one: `name`, `roles`, `of_app`, `lifetime_ms`. Command: `staff add`
    POST "/v1/staff" add_staff() body: AddStaff => CreatedStaff, [], Change("staff.add", ".name .roles .of_app .lifetime_ms");
    // Security staff may have to do this during an incident.
    /// revokes it. Command: `staff revoke`
    DELETE "/v1/staff/{name}" revoke_staff(name) => ContainmentChanged, [Security], Change("staff.revoke", "name={name}");
    /// gives it to a person: `provider`, `subject`. Command: `staff assign`
    PUT "/v1/staff/{name}/identity" assign_staff(name) body: AssignStaff => ContainmentChanged,
        [], Change("staff.assign", "name={name} .provider .subject");
    /// the closed accounts. Command: `staff closed`
    GET "/v1/closed-staff" list_closed_staff() => Vec<ClosedStaffInfo>, [Security, Auditor], None;
    /// lets a revoked person return. Command: `staff allow`
    POST "/v1/closed-staff/{name}/allow" allow_staff(name) => ContainmentChanged, [Security], Change("staff.allow", "name={name}");
    /// deletes a closed account. Command: `staff forget`
    DELETE "/v1/closed-staff/{name}" forget_staff(name) => ContainmentChanged, [], Change("staff.forget", "name={name}");
    /// replaces the root `token`. Command: `cluster root-token`
    PUT "/v1/root-token" replace_root_token() body: NewRootToken => ContainmentChanged, [], Change("root_token.replace", "");
    /// the [staff's providers](../operate/staff-providers.md). Command: `provider list --staff`
    GET "/v1/staff-providers" list_staff_providers() => Vec<ProviderInfo>, [Operator, Security, Auditor], None;
    /// one of them, checked now. Command: `provider show --staff`
    GET "/v1/staff-providers/{id}" staff_provider(id) => ProviderInfo, [Operator, Security, Auditor], None;
    /// adds it as for an app, with `roles`: each a `group`, a `role`, and perhaps an `app`. Command: `provider add --staff`
    PUT "/v1/staff-providers/{id}" set_staff_provider(id) body: NewProvider => ProviderInfo,
        [], Change("provider.set", "staff id={id} .issuer .client_id .take_over .subjects .roles .rules");
    /// removes it, and revokes its accounts. Command: `provider remove --staff`
    DELETE "/v1/staff-providers/{id}" remove_staff_provider(id) => ContainmentChanged,
        [Security], Change("provider.remove", "staff id={id}");
    /// the staff's [LDAP directory](../operate/ldap.md#staff), checked now. Command: `ldap show --staff`
    GET "/v1/staff-ldap" staff_ldap() => LdapStatus, [Operator, Security, Auditor], None;
    /// sets it as for an app, with `roles`. Command: `ldap set --staff`
    PUT "/v1/staff-ldap" set_staff_ldap() body: LdapSettings => LdapStatus, [], Change("ldap.set", ".id .urls .roles .no_tls .takes_over .base .filter");
    /// removes it, and revokes its accounts. Command: `ldap remove --staff`
    DELETE "/v1/staff-ldap" remove_staff_ldap() => ContainmentChanged, [Security], Change("ldap.remove", "");
    /// looks a person up. Command: `ldap try --staff`
    POST "/v1/staff-ldap/try" try_staff_ldap() body: LdapTrial => LdapTrialResult, [], Change("ldap.try", ".user");
    /// updates accounts now. Command: `ldap sync --staff`
    POST "/v1/staff-ldap/sync" sync_staff_ldap() body: LdapSync => LdapSyncResult, [Security], Change("ldap.sync", ".accept_missing");
    /// links it to a [person of a directory](../operate/directory.md#staff): `of_app`, `user`. Command: `staff link`
    PUT "/v1/staff/{name}/person" link_staff(name) body: StaffPerson => ContainmentChanged,
        [], Change("staff.link", "name={name} .of_app .user");
    /// trades `factor` for the token with a [pass](../operate/second-factor.md). Command: `staff login`
    POST "/v1/me/login" get_pass() json: Value => StaffPass, AnyToken, Change("staff.login", "");
    /// your second factors. Command: `staff factor show`
    GET "/v1/me/factors" own_factors() => OwnFactors, AnyToken, None;
    /// the data for a new one: `kind`
    POST "/v1/me/factors/setup" prepare_factor() json: Value => FactorSetup, AnyToken, Change("staff.factor.prepare", ".kind");
    /// changes them: `change`, `factor`, as [for users](../build/second-factor.md). Command: `staff factor add`
    POST "/v1/me/factors" change_factors() json: Value => OwnFactors, AnyToken, Change("staff.factor.change", ".change");
    /// removes those of another account. Command: `staff factor reset`
    DELETE "/v1/staff/{name}/factors" reset_staff_factors(name) => ContainmentChanged,
        [Security], Change("staff.factor.reset", "name={name}");
    /// the roles that require one. Command: `staff factor list`
    GET "/v1/security/factors" factor_policy() => FactorPolicy, [Security, Auditor], None;
    /// sets them: `roles`. Command: `staff factor require`
    PUT "/v1/security/factors" require_factors() json: Value => FactorPolicy, [Security], Change("staff.factor.require", ".roles");

    "Standing access":
    /// all [keys, tokens, links, webhooks and providers](../operate/access.md). Command: `access list`
    GET "/v1/access" list_access() => AccessList, [Security, Auditor], None;
    /// those of one app
    GET "/v1/apps/{app}/access" app_access(app) => AccessList, [Security, Auditor, AppAdmin], None;
    /// makes you the owner of one. Command: `access take-over`
    POST "/v1/apps/{app}/access/{kind}/{id}" take_over_access(app, kind, id) => AccessEntry,
        [AppAdmin], Change("access.take_over", "app={app} kind={kind} id={id}");

    "Privacy requests and erasure":
    /// open [requests](../operate/privacy-requests.md), the most urgent first. Command: `privacy requests`
    GET "/v1/privacy/requests" open_requests() query: Value => Vec<OpenRequest>, [Privacy, Auditor, AppAdmin], Read("request.read", "");
    /// those of one user
    GET "/v1/privacy/requests/{app}/{user}" user_requests(app, user) => Value,
        [Privacy, Auditor, AppAdmin], Read("request.read", "app={app} user={user}");
    /// answers one: `state`, `reason`. Command: `privacy answer`
    PUT "/v1/privacy/requests/{app}/{user}/{request}" answer_request(app, user, request) body: RequestUpdate => RightItem,
        [Privacy, AppAdmin], Change("request.answer", "app={app} user={user} request={request} .state");
    /// the data that staff can correct
    GET "/v1/privacy/requests/{app}/{user}/{request}/person" correctable_data(app, user, request) => Value,
        [Privacy, AppAdmin], Read("request.read", "app={app} user={user}");
    /// corrects `name` or `mail_address`, and answers with a `reason`. Command: `privacy correct`
    POST "/v1/privacy/requests/{app}/{user}/{request}/correct" correct_data(app, user, request) body: Correction => RightItem,
        [Privacy, AppAdmin], Change("request.correct", "app={app} user={user} request={request}");
    /// who looked at the user's data. Command: `privacy readers`
    GET "/v1/privacy/readers/{app}/{user}" readers(app, user) query: Value => DataReads,
        [Security, Privacy, Auditor], ReadOfStaff("readers.read", "app={app} user={user}");
    /// the state of an [erasure](../operate/erasure.md), and its certificate. Command: `user erased`
    GET "/v1/privacy/erasures/{app}/{user}" erasure(app, user) => ErasureInfo,
        [Privacy, Auditor, AppAdmin], Read("erasure.read", "app={app} user={user}");
    /// erases the user. Command: `user erase`
    POST "/v1/privacy/erasures/{app}/{user}" erase_user(app, user) => ErasureInfo,
        [Privacy, AppAdmin], Change("user.erase", "app={app} user={user}");
    /// cancels that, if it is not too late. Command: `user keep`
    DELETE "/v1/privacy/erasures/{app}/{user}" keep_user(app, user) => ErasureInfo,
        [Privacy, AppAdmin], Change("user.keep", "app={app} user={user}");

    "Policies and retention":
    /// publishes a policy: `version`, `sha256`, `url`, `material`, `children`. Command: `policy publish`
    POST "/v1/privacy/policies/{app}" publish_policy(app) body: Policy => AppInfo,
        [Privacy, AppAdmin], Change("policy.publish", "app={app} .version");
    /// whether this node keeps the policy's promises. Command: `policy verify`
    GET "/v1/privacy/claims" claims() => Vec<ClaimVerdict>, [Operator, Security, Privacy, Auditor], None;
    /// the same for another node
    GET "/v1/nodes/{node}/claims" node_claims(node) => Vec<ClaimVerdict>, [Operator, Security, Privacy, Auditor], None;
    /// the app's [instructions](../operate/data-map.md), from all admin logs. Command: `privacy instructions`
    GET "/v1/privacy/instructions/{app}" instructions(app) => Instructions, [Privacy, Auditor, AppAdmin], None;
    /// [retention](../operate/retention.md). Query: `app`, `conversation`. Command: `retention show`
    GET "/v1/retention" retention() query: RetentionTarget => RetentionStatus, [Operator, Privacy, Auditor, AppAdmin], None;
    /// sets it: `app`, `conversation`, and `policy` with `max_age_ms`, `max_count`. Command: `retention set`
    PUT "/v1/retention" set_retention() body: RetentionChange => RetentionStatus,
        [Privacy, AppAdmin], Change("retention.set", ".app .conversation .policy");
    /// sets how long message ids are remembered: `app`, `window_ms`. Command: `retention ids`
    PUT "/v1/retention/ids" set_id_window() body: IdWindowChange => RetentionStatus,
        [Operator, AppAdmin], Change("retention.ids", ".app .window_ms");

    "Keys":
    /// the state of [user keys](../operate/keys.md). Command: `keys status`
    GET "/v1/keys" keys_status() => KeysStatus, [Operator, Security, Privacy, Auditor], None;
    /// creates a new generation. Command: `keys rotate`
    POST "/v1/keys/rotate" rotate_keys() => Renewal, [Operator, Security], Change("keys.rotate", "");
    /// destroys the keys of an `app`, or of one `user`. Command: `keys destroy`
    POST "/v1/keys/destroy" destroy_keys() body: Destroy => Destruction, [], Change("keys.destroy", ".app .user");

    "Disclosures":
    /// the ledger of [disclosures](../operate/disclosure.md). Command: `disclosure list`
    GET "/v1/disclosures" list_disclosures() => Vec<DisclosureInfo>, [Security, Privacy, Auditor], Read("disclosure.read", "");
    /// requests a copy of a user's data. Command: `disclosure ask`
    POST "/v1/disclosures" ask_disclosure() body: NewDisclosure => DisclosureInfo,
        [Security, Privacy], Change("disclosure.ask", ".wanted .for_ms");
    /// the second account agrees. Command: `disclosure agree`
    POST "/v1/disclosures/{number}/agree" agree_disclosure(number) => DisclosureInfo,
        [Security, Privacy], Change("disclosure.agree", "disclosure={number}"), Approval;
    /// ends it. Command: `disclosure end`
    POST "/v1/disclosures/{number}/end" end_disclosure(number) => DisclosureInfo,
        [Security, Privacy], Change("disclosure.end", "disclosure={number}");
    /// the copy as a tar file, or with `?format=zip` as a zip file. Command: `disclosure fetch`
    POST "/v1/disclosures/{number}/copy" copy_disclosure(number) query: Value => Stream,
        [Security, Privacy], Change("disclosure.copy", "disclosure={number}");
    /// requests an [export](../operate/export.md) of an app. Command: `export ask`
    POST "/v1/exports" ask_export() body: NewExport => DisclosureInfo, [Security, Privacy], Change("export.ask", ".wanted .for_ms");
    /// the second account agrees. Command: `export agree`
    POST "/v1/exports/{number}/agree" agree_export(number) => DisclosureInfo,
        [Security, Privacy], Change("export.agree", "disclosure={number}"), Approval;
    /// the export as a sealed tar file, once. Command: `export fetch`
    POST "/v1/exports/{number}/copy" copy_export(number) => Stream, [Security, Privacy], Change("export.copy", "disclosure={number}");
    // The record does not name the users: the log would keep the ids of erased ones.
    /// which of up to 100 users were erased. Command: `export erased`
    POST "/v1/exports/erased" erased_users() body: ErasedQuery => Vec<UserId>, [Security, Privacy], Change("export.erased", ".app");

    "Imports":
    // An import writes in the names of users, as the app's backend can. So it needs the role that makes API keys.
    /// gives up to 100 people their accounts. Command: `import run`
    POST "/v1/apps/{app}/imports/users" import_people(app) bytes: [u8] => Vec<PersonFate>, [AppAdmin], Upload("import.users", "app={app}");
    /// shows which accounts they would get. Command: `import run`
    POST "/v1/apps/{app}/imports/forecast" forecast_people(app) bytes: [u8] => Vec<PersonForecast>,
        [AppAdmin], Upload("import.forecast", "app={app}");
    /// compares the readers of a group with those at the source. Command: `import run`
    POST "/v1/apps/{app}/imports/readers/{conversation}" compare_readers(app, conversation) bytes: [u8] => ReadersDifference,
        [AppAdmin], Upload("import.readers", "app={app} conversation={conversation}");
    /// shows which messages are new, so that their files are needed. Command: `import run`
    POST "/v1/apps/{app}/imports/wanted/{conversation}" wanted_files(app, conversation) bytes: [u8] => WantedFiles,
        [AppAdmin], Upload("import.wanted", "app={app} conversation={conversation}");
    /// stores a part of a file. Command: `import run`
    POST "/v1/apps/{app}/imports/files" import_file(app) query: Value, bytes: [u8] => FileArrival,
        [AppAdmin], Upload("import.files", "app={app}");
    /// adds the lines that are new. Command: `import run`
    POST "/v1/apps/{app}/imports/history/{conversation}" import_history(app, conversation) bytes: [u8] => ImportCounts,
        [AppAdmin], Upload("import.history", "app={app} conversation={conversation}");

    "Without a login":
    /// adds a node, with the secret of a join token
    POST "/v1/join" join() body: NodeJoin => Joined, Open, Change("node.join", ".facts .version .level");
    /// signs a browser in to the console
    POST "/v1/session" begin_session() json: Value => Value, Open, ByHandler("console.sign_in");
    /// signs it out
    DELETE "/v1/session" end_session() => Value, Open, None;
    /// the staff's providers
    GET "/v1/login/providers" login_providers() => ProviderButtons, Open, None;
    /// a provider's page for a login
    POST "/v1/login/begin" begin_login() body: BeginProviderLogin => ProviderPage, Open, None;
    /// trades the provider's code for a ticket
    GET "/v1/login/callback/{provider}" login_callback(provider) query: Value => Stream, Open, None;
    /// trades the ticket for a token
    POST "/v1/login/finish" finish_login() body: FinishProviderLogin => CreatedStaff, Open, ByHandler("provider.login");
    /// ends that token
    POST "/v1/login/end" end_login() => EndedProviderLogin, Open, ByHandler("provider.logout");
    /// the id of the staff's LDAP directory
    GET "/v1/login/ldap" login_directory() => Value, Open, None;
    /// trades a name and a password for a token
    POST "/v1/login/ldap" ldap_login() body: LdapStaffLogin => CreatedStaff, Open, ByHandler("provider.login");
}
