//! Consent and privacy requests, for users and the backends of their apps.

use std::collections::BTreeSet;
use std::sync::Arc;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{SHA256, digest};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::command::UserCommand;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::ledger::KeysCommand;
use chat::limits;
use chat::privacy::{ConsentChange, FieldGroups, RequestState, Right, RightCommand};
use chat::sealed::SealedText;
use chat::state::record::{Policies, RequestDue, RightRequest};
use chat::state::{apps, preview, query};
use chat::wire::privacy::{ConsentState, RightItem};
use cluster::jobs::QuietShards;
use cluster::outcome::{code_of, propose, propose_for};
use cluster::{Cluster, ShardView};
use futures_util::future::join_all;
use node_auth::Identity;
use node_auth::devices::last_revocation_ms;
use node_base::access_seal::access_nonce;
use node_base::clock::{past_ms, unix_ms};
use node_control::privacy::Instructions;
use node_control::receipts::Receipts;
use storage::vault::Vault;
use storage::{StorageError, TextKind, Texts};
use uuid::Uuid;
use zeroize::Zeroizing;

use super::RecordsService;
use super::archive;
use crate::people::containment::Containments;
use crate::people::language::Language;

/// A user's consent to a policy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ConsentInput {
    pub(crate) version: u32,
    pub(crate) sha256: [u8; 32],
    pub(crate) groups: FieldGroups,
    pub(crate) language: String,
    pub(crate) child: bool,
}

/// A request as its user sees it. The link to its archive is shown only once.
#[derive(Debug)]
pub(crate) struct FiledRequest {
    pub(crate) item: RightItem,
    pub(crate) archive: Option<(String, u64)>,
}

/// The request that a valid archive link belongs to.
#[derive(Debug, Clone)]
pub(crate) struct OpenedLink {
    pub(crate) identity: Identity,
    pub(crate) id: Uuid,
    /// The archive was downloaded completely before.
    pub(crate) was_delivered: bool,
}

#[derive(Clone)]
pub struct PrivacyService {
    cluster: Cluster,
    receipts: Arc<Receipts>,
    containments: Containments,
    vault: Vault,
    texts: Texts,
    records: Arc<RecordsService>,
}

fn storage_error(error: StorageError) -> ErrorCode {
    if error.is_repairable() {
        return ErrorCode::Unavailable;
    }
    tracing::error!(event = "privacy_read_failed", %error, "cannot read the consent of users");
    ErrorCode::Internal
}

impl PrivacyService {
    pub fn new(
        cluster: Cluster,
        receipts: Arc<Receipts>,
        containments: Containments,
        vault: Vault,
        records: Arc<RecordsService>,
    ) -> Self {
        Self { cluster, receipts, containments, texts: Texts::new(vault.clone()), vault, records }
    }

    /// The audit logs of all nodes.
    pub(crate) fn records(&self) -> &RecordsService {
        &self.records
    }

    /// Returns the instructions of an app from all nodes.
    pub(crate) async fn instructions(&self, app: &AppId) -> Result<Instructions, ErrorCode> {
        self.records.instructions(app).await
    }

    fn seal(&self, Identity { app, user }: &Identity, id: Uuid, words: &str) -> Result<SealedText, ErrorCode> {
        self.texts.seal(app, user, TextKind::Request(id), words).map_err(|_| ErrorCode::UserErased)
    }

    /// Returns a request as its user sees it.
    pub(crate) fn to_item(&self, Identity { app, user }: &Identity, id: Uuid, request: RightRequest) -> RightItem {
        RightItem::new(id, request, |sealed| self.texts.open(app, user, TextKind::Request(id), sealed))
    }

    pub(super) fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    pub(super) fn texts(&self) -> &Texts {
        &self.texts
    }

    pub(crate) fn receipts(&self) -> &Receipts {
        &self.receipts
    }

    /// Reads a shard, including everything that was committed before.
    async fn read<T>(
        &self,
        shard: ShardId,
        read: impl Fn(&ShardView) -> Result<T, StorageError>,
    ) -> Result<T, ErrorCode> {
        self.cluster.read_barrier(shard).await.map_err(|error| code_of(&error))?;
        self.cluster.reading(shard, read).await.ok_or(ErrorCode::Internal)?.map_err(storage_error)
    }

    pub(super) async fn read_home<T>(
        &self,
        identity: &Identity,
        read: impl Fn(&ShardView) -> Result<T, StorageError>,
    ) -> Result<T, ErrorCode> {
        self.read(self.cluster.home_shard(&identity.app, &identity.user), read).await
    }

    pub(super) async fn change(&self, identity: &Identity, command: UserCommand) -> Result<bool, ErrorCode> {
        if preview::may_end_consent(&command) {
            self.record_withdrawal(identity, &command).await?;
        }
        propose_for(&self.cluster, &identity.app, &identity.user, command).await
    }

    /// Adds the keys of consent that `command` will remove to the ledger, so that no restore brings them back. It comes
    /// first, because a repeated command would not find them any more.
    async fn record_withdrawal(&self, identity: &Identity, command: &UserCommand) -> Result<(), ErrorCode> {
        let Identity { app, user } = identity;
        let removed = |home: &ShardView| preview::consent_keys_removed_by(home, app, user, command, unix_ms());
        let keys = self.read_home(identity, removed).await?;
        if keys.is_empty() {
            return Ok(());
        }
        let subjects = keys.iter().map(|key| self.vault.withdrawal(app, user, key)).collect();
        propose(&self.cluster, ShardId::META, KeysCommand::Destroy { subjects }.into()).await.map(drop)
    }

    pub(crate) async fn policies(&self, app: &AppId) -> Result<Policies, ErrorCode> {
        self.read(ShardId::META, |meta| query::policies(meta, app)).await
    }

    pub(crate) async fn consent(&self, identity: &Identity) -> Result<ConsentState, ErrorCode> {
        let policies = self.policies(&identity.app).await?;
        let consent = self.read_home(identity, |home| query::consent(home, &identity.app, &identity.user)).await?;
        let receipt = self.receipts.consent(identity, &consent);
        Ok(ConsentState::new(&consent, &policies, receipt))
    }

    /// Records a user's consent, which is only possible for the newest policy.
    pub(crate) async fn agree(&self, identity: &Identity, input: ConsentInput) -> Result<ConsentState, ErrorCode> {
        let ConsentInput { version, sha256, groups, language, child } = input;
        let policies = self.policies(&identity.app).await?;
        let newest = policies.newest().filter(|newest| newest.version == version && newest.sha256 == sha256);
        let newest = newest.ok_or(ErrorCode::PolicyOutdated)?;
        let groups = if newest.children { groups.and(FieldGroups::OF_CHILDREN) } else { groups };
        let mut seed = [0; 32];
        getrandom::fill(&mut seed).map_err(|_| ErrorCode::Internal)?;
        let change = ConsentChange::Agree { version, sha256, groups, language, child, seed };
        self.change(identity, UserCommand::Consent { change }).await?;
        self.consent(identity).await
    }

    pub(crate) async fn withdraw(&self, identity: &Identity, groups: FieldGroups) -> Result<ConsentState, ErrorCode> {
        let groups = if groups == FieldGroups::NONE { FieldGroups::OPTIONAL } else { groups };
        self.change(identity, UserCommand::Consent { change: ConsentChange::Withdraw { groups } }).await?;
        self.consent(identity).await
    }

    pub(crate) async fn set_child(&self, identity: &Identity, child: bool) -> Result<ConsentState, ErrorCode> {
        self.change(identity, UserCommand::Consent { change: ConsentChange::SetChild { child } }).await?;
        self.consent(identity).await
    }

    pub(crate) async fn requests(&self, identity: &Identity) -> Result<Vec<RightItem>, ErrorCode> {
        let all = self.read_home(identity, |home| query::requests(home, &identity.app, &identity.user)).await?;
        Ok(all.into_iter().map(|(id, request)| self.to_item(identity, id, request)).collect())
    }

    /// The same for the user, with links to copies that are ready. A copy that was held back during an incident gets its
    /// link as soon as that is over.
    pub(crate) async fn own_requests(&self, identity: &Identity) -> Result<Vec<RightItem>, ErrorCode> {
        let all = self.read_home(identity, |home| query::requests(home, &identity.app, &identity.user)).await?;
        let mut items = Vec::new();
        for (id, request) in all {
            let link = self.current_link(identity, id, &request).await?;
            let mut item = self.to_item(identity, id, request);
            (item.archive, item.archive_until_ms) =
                link.map(|(link, until_ms)| (format!("{}{link}", archive::PATH), until_ms)).unzip();
            items.push(item);
        }
        Ok(items)
    }

    /// Returns the link to a copy that the user can fetch now. One that has expired is replaced.
    async fn current_link(
        &self,
        identity: &Identity,
        id: Uuid,
        request: &RightRequest,
    ) -> Result<Option<(String, u64)>, ErrorCode> {
        if request.right != Right::Access || self.is_paused(identity) {
            return Ok(None);
        }
        let ended_ms = self.links_ended_ms(identity).await?;
        let valid = request.link.filter(|link| link.until_ms > ended_ms);
        match valid {
            Some(link) => Ok(Some((self.link(identity, id, &link.secret), link.until_ms))),
            None if request.is_waiting_copy() => self.new_link(identity, id).await.map(Some),
            None => Ok(None),
        }
    }

    /// Links that last until this time or less have expired, or are older than a revocation of the user's logins.
    async fn links_ended_ms(&self, identity: &Identity) -> Result<u64, ErrorCode> {
        let revoked_ms =
            self.read_home(identity, |home| last_revocation_ms(home, &identity.app, &identity.user)).await?;
        Ok(unix_ms().max(past_ms(revoked_ms) + limits::ARCHIVE_LINK_MS))
    }

    /// True while the user cannot log in. An account that is being erased still gets its copy.
    async fn is_kept_out(&self, identity: &Identity) -> Result<bool, ErrorCode> {
        let Identity { app, user } = identity;
        let is_locked = self.containments.keeps_out(identity);
        Ok(is_locked || self.read_home(identity, |home| apps::is_deactivated(home, app, user)).await?)
    }

    fn link(&self, identity: &Identity, id: Uuid, nonce: &[u8; 32]) -> String {
        encode_link(identity, id, &self.receipts.link_secret(identity, id, &access_nonce(&self.cluster, nonce)))
    }

    /// The language of the policy that the user has agreed to.
    pub(crate) async fn language(&self, identity: &Identity) -> Language {
        let consent = self.read_home(identity, |home| query::consent(home, &identity.app, &identity.user)).await;
        let agreed = consent.ok().and_then(|consent| consent.agreed);
        agreed.and_then(|agreed| Language::of_tag(&agreed.language)).unwrap_or_default()
    }

    pub(crate) async fn apps(&self) -> Result<Vec<AppId>, ErrorCode> {
        let apps = self.read(ShardId::META, |meta| query::apps(meta, limits::APPS)).await?;
        Ok(apps.into_iter().map(|(app, _)| app).collect())
    }

    /// The apps in which a request is pending. `quiet` remembers the shards without any.
    pub(crate) async fn apps_with_requests(&self, quiet: &mut QuietShards) -> Result<BTreeSet<AppId>, ErrorCode> {
        let apps = self.apps().await?;
        let pending = |view: &ShardView| {
            let first =
                |app: &AppId| Ok::<_, StorageError>(query::requests_due(view, app, 1)?.pop().map(|_| app.clone()));
            apps.iter().map(first).collect::<Vec<_>>().into_iter().filter_map(Result::transpose).collect()
        };
        let mut all = BTreeSet::new();
        for shard in (1..=self.cluster.shards()).map(ShardId) {
            let applied = self.cluster.applied(shard);
            if !quiet.contains(shard, applied, 0) {
                let found: Vec<AppId> = self.read(shard, pending).await?;
                quiet.insert(shard, applied, if found.is_empty() { u64::MAX } else { 0 });
                all.extend(found);
            }
        }
        Ok(all)
    }

    /// Returns requests of the app's users that staff have to answer, the most urgent first. A copy that waits for its
    /// user is not among them, unless an incident holds it back.
    pub(crate) async fn due(&self, app: &AppId) -> Result<Vec<(UserId, RightItem)>, ErrorCode> {
        let due = |view: &ShardView| {
            let due = query::requests_due(view, app, limits::API_USERS)?;
            let request =
                |(_, RequestDue { user, id })| Ok::<_, StorageError>((query::request(view, app, &user, id)?, user, id));
            // Reads all requests before an error is returned, so that missing ones are requested together.
            due.into_iter().map(request).collect::<Vec<_>>().into_iter().collect::<Result<Vec<_>, _>>()
        };
        let mut all = Vec::new();
        for found in join_all((1..=self.cluster.shards()).map(|shard| self.read(ShardId(shard), due))).await {
            for (request, user, id) in found? {
                let identity = Identity { app: app.clone(), user };
                let is_open = |request: &RightRequest| !request.is_waiting_copy() || self.is_paused(&identity);
                let request = request.filter(is_open);
                all.extend(request.map(|request| (identity.user.clone(), self.to_item(&identity, id, request))));
            }
        }
        all.sort_by_key(|(_, item)| item.due_ms);
        all.truncate(limits::API_USERS);
        Ok(all)
    }

    pub(crate) async fn request(&self, identity: &Identity, id: Uuid) -> Result<RightRequest, ErrorCode> {
        let request = self.read_home(identity, |home| query::request(home, &identity.app, &identity.user, id)).await?;
        request.ok_or(ErrorCode::RequestNotFound)
    }

    /// `verified` means that the caller has just authenticated as the user.
    pub(crate) async fn file_request(
        &self,
        identity: &Identity,
        id: Uuid,
        right: Right,
        verified: bool,
    ) -> Result<FiledRequest, ErrorCode> {
        if !right.is_valid() {
            return Err(ErrorCode::InvalidField);
        }
        let right = right.try_map(|words| self.seal(identity, id, &words))?;
        self.change(identity, UserCommand::Right { command: RightCommand::Ask { id, right, verified } }).await?;
        self.filed_request(identity, id).await
    }

    pub(crate) async fn advance(
        &self,
        identity: &Identity,
        id: Uuid,
        to: RequestState,
        reason: String,
    ) -> Result<FiledRequest, ErrorCode> {
        // An answer neither stops nor completes an erasure, so it would tell the user something false.
        if matches!(to, RequestState::Delivered | RequestState::Refused) {
            let request = self.request(identity, id).await?;
            let is_under_way = matches!(request.state(), RequestState::Verified | RequestState::Running);
            if request.right == Right::Deletion && is_under_way {
                return Err(ErrorCode::AccountErasing);
            }
        }
        let reason = self.seal(identity, id, &reason)?;
        self.change(identity, UserCommand::Right { command: RightCommand::Move { id, to, reason } }).await?;
        self.filed_request(identity, id).await
    }

    /// Starts the erasure that a session of the user has asked for.
    pub(crate) async fn verify_own_erasure(&self, identity: &Identity, id: Uuid) -> Result<(), ErrorCode> {
        let command = RightCommand::VerifyOwnErasure { id };
        self.change(identity, UserCommand::Right { command }).await.map(drop)
    }

    /// Marks the request as running while its archive is created. The link stays valid until the archive has arrived.
    pub(crate) async fn begin_archive(&self, identity: &Identity, id: Uuid) -> Result<(), ErrorCode> {
        let command = RightCommand::Move { id, to: RequestState::Running, reason: SealedText::default() };
        self.change(identity, UserCommand::Right { command }).await.map(drop)
    }

    /// True if an incident has paused copies of the user's data.
    pub(crate) fn is_paused(&self, identity: &Identity) -> bool {
        self.containments.pauses_exports(identity)
    }

    /// True if an archive of the user that is being written or downloaded has to stop.
    pub(crate) fn must_stop(&self, identity: &Identity) -> bool {
        self.is_paused(identity) || self.texts.is_erased(&identity.app, &identity.user)
    }

    /// Returns a request with a new link if its archive can be downloaded. The previous link becomes invalid. There is no
    /// link while copies are paused: it would still be valid afterwards, for the one who requested it.
    async fn filed_request(&self, identity: &Identity, id: Uuid) -> Result<FiledRequest, ErrorCode> {
        let request = self.request(identity, id).await?;
        let is_available = matches!(request.state(), RequestState::Verified | RequestState::Running);
        let is_available = is_available && request.right == Right::Access && !self.is_paused(identity);
        let archive = if is_available { Some(self.new_link(identity, id).await?) } else { None };
        let asked_ms = request.steps.first().map_or(0, |step| step.time_ms);
        let mut item = self.to_item(identity, id, request);
        if item.right == Right::Deletion && !item.state.is_answered() {
            let app = self.read(ShardId::META, |meta| query::app(meta, &identity.app)).await?;
            item.keep_until_ms = app.map(|app| asked_ms + app.settings.cooling_off_ms);
        }
        Ok(FiledRequest { item, archive })
    }

    async fn new_link(&self, identity: &Identity, id: Uuid) -> Result<(String, u64), ErrorCode> {
        let mut random = Zeroizing::new([0; 32]);
        getrandom::fill(&mut *random).map_err(|_| ErrorCode::Internal)?;
        let link = self.link(identity, id, &random);
        self.change(identity, UserCommand::Right { command: RightCommand::Link { id, secret: *random } }).await?;
        Ok((link, unix_ms() + limits::ARCHIVE_LINK_MS))
    }

    /// Checks an archive link. The error is the same for every problem with it.
    pub(crate) async fn open_link(&self, link: &str) -> Result<OpenedLink, ErrorCode> {
        let (identity, id, secret) = parse_link(link).ok_or(ErrorCode::NoSuchResource)?;
        let request = match self.request(&identity, id).await {
            Err(ErrorCode::RequestNotFound) => return Err(ErrorCode::NoSuchResource),
            request => request?,
        };
        let was_delivered = request.state() == RequestState::Delivered;
        let ended_ms = self.links_ended_ms(&identity).await?;
        let link = request.link.filter(|link| link.until_ms > ended_ms);
        let is_valid = link.is_some_and(|link| {
            let expected = self.receipts.link_secret(&identity, id, &access_nonce(&self.cluster, &link.secret));
            // Stored links from before feature level 6 have the hash of their secret.
            let is_hashed = verify_slices_are_equal(&link.secret, &hash(&secret)).is_ok();
            is_hashed || verify_slices_are_equal(expected.as_bytes(), secret.as_bytes()).is_ok()
        });
        match is_valid && !self.texts.is_erased(&identity.app, &identity.user) {
            true if self.is_paused(&identity) || self.is_kept_out(&identity).await? => Err(ErrorCode::ExportsPaused),
            true => Ok(OpenedLink { identity, id, was_delivered }),
            false => Err(ErrorCode::NoSuchResource),
        }
    }
}

fn hash(secret: &str) -> [u8; 32] {
    digest(&SHA256, secret.as_bytes()).as_ref().try_into().expect("SHA-256 has 32 bytes")
}

fn encode_link(Identity { app, user }: &Identity, id: Uuid, secret: &str) -> String {
    URL_SAFE_NO_PAD.encode(format!("{app}/{user}/{}/{secret}", id.simple()))
}

fn parse_link(link: &str) -> Option<(Identity, Uuid, String)> {
    let text = String::from_utf8(URL_SAFE_NO_PAD.decode(link).ok()?).ok()?;
    let parts: Vec<&str> = text.split('/').collect();
    let [app, user, id, secret] = parts[..] else { return None };
    let identity = Identity { app: AppId::new(app).ok()?, user: UserId::new(user).ok()? };
    Some((identity, Uuid::try_parse(id).ok()?, secret.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_names_a_request_and_nothing_else_is_one() {
        let link = |text: &str| URL_SAFE_NO_PAD.encode(text);
        let (who, id, secret) = parse_link(&link("main/al.ice/0193a1b27c0070008000000000000001/s")).unwrap();
        assert_eq!((who.user.as_str(), id.as_u128() & 0xff, secret.as_str()), ("al.ice", 1, "s"));
        for wrong in ["main/alice/x/s", "main/alice", "main/a/b/0193a1b27c0070008000000000000001/s", ""] {
            assert!(parse_link(&link(wrong)).is_none(), "{wrong}");
        }
        assert!(parse_link("main/alice").is_none());
    }

    #[test]
    fn a_mangled_link_is_refused_or_names_its_own_user() {
        crate::mangled::each_text(&["main/al.ice/0193a1b27c0070008000000000000001/s"], |text| {
            let Some((who, _, secret)) = parse_link(&URL_SAFE_NO_PAD.encode(text)) else { return false };
            // White space around an id is dropped.
            assert!(text.split('/').map(str::trim).take(2).eq([who.app.as_str(), who.user.as_str()]), "{text:?}");
            assert!(text.ends_with(&format!("/{secret}")), "{text:?}");
            true
        });
    }
}
