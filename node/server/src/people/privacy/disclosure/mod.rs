//! Copies of a user's data for staff or for an authority. Staff has no other access to users' data. One person requests
//! a copy and gives a reason, another one approves it, and then it can be downloaded for a while. The ledger of
//! disclosures keeps all of this permanently, with a hash of each copy. ADR 77.
//!
//! `copy`: creates the copies. `export`: the copy of a whole app.

mod copy;
mod export;

use std::sync::Arc;

use chat::command::{ClusterCommand, Command};
use chat::disclosure::DisclosureCommand;
use chat::errors::ErrorCode;
use chat::ids::{AppId, UserId};
use chat::limits;
use chat::state::record::Disclosure;
use chat::state::{disclosure, query};
use cluster::Cluster;
use security::evidence::age::AgeRecipient;
use serde::{Deserialize, Serialize};
use storage::{ClusterKey, WordSealer};
use uuid::Uuid;

pub use export::{ErasedQuery, ExportRequest, NewExport};

use super::archive::{self, ArchiveFormat, ArchivePart, Archives, CopyOrder, Language, Recipient};
use crate::auth::Identity;
use crate::clock::unix_ms;
use crate::metadata;
use crate::operator_error::OperatorRefusal;

const PURPOSE: &str = "disclosure";

/// The user, the requested data, the recipient and the reason. Sealed in the log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DisclosureRequest {
    pub app: AppId,
    pub user: UserId,
    /// Should contain no more than necessary.
    pub parts: Vec<ArchivePart>,
    pub reason: String,
    /// The number of a ticket or of a court case.
    pub case: String,
    /// `None` if the data is for staff, or for the user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authority: Option<OutsideAuthority>,
    /// The copy is for the user, who has asked for it in another way than in the app, such as by letter.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub for_person: bool,
    /// Keys (`age1…`) that can open the copy. Without any, the copy is not encrypted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub readers: Vec<String>,
}

/// An authority, and the law that entitles it to the data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutsideAuthority {
    pub name: String,
    pub law: String,
}

/// `POST /v1/disclosures`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewDisclosure {
    pub wanted: DisclosureRequest,
    /// Time for which copies can be made after the approval.
    pub for_ms: u64,
}

/// What a disclosure opens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DisclosureKind {
    OneUser,
    WholeApp,
}

/// The state of a disclosure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DisclosureStage {
    /// Waits for the approval of a second person.
    Waits,
    Open,
    Over,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisclosureInfo {
    pub number: u64,
    pub stage: DisclosureStage,
    pub asked_by: String,
    pub asked_ms: u64,
    pub for_ms: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agreed_by: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agreed_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended_by: Option<String>,
    /// `None` for an export, or if another cluster has sealed the request.
    pub wanted: Option<DisclosureRequest>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub export: Option<ExportRequest>,
    pub copies: Vec<CopyInfo>,
}

/// A copy that was made. An export whose download is not complete has no bytes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyInfo {
    pub by: String,
    pub at_ms: u64,
    pub sha256: String,
    pub bytes: u64,
}

/// Clones share their state.
#[derive(Clone)]
pub struct DisclosureService {
    cluster: Cluster,
    sealer: WordSealer,
    archives: Arc<Archives>,
}

fn parse_readers(readers: &[String]) -> Result<Vec<AgeRecipient>, OperatorRefusal> {
    if readers.len() > limits::EVIDENCE_RECIPIENTS {
        return Err(OperatorRefusal::invalid(format!("readers: at most {}", limits::EVIDENCE_RECIPIENTS)));
    }
    let readers: Result<Vec<AgeRecipient>, _> = readers.iter().map(|reader| reader.parse()).collect();
    readers.map_err(|error| OperatorRefusal::invalid(format!("readers: {error}")))
}

impl DisclosureRequest {
    fn check(&self) -> Result<Vec<AgeRecipient>, OperatorRefusal> {
        if self.parts.is_empty() || self.reason.trim().is_empty() || self.case.trim().is_empty() {
            return Err(OperatorRefusal::invalid("parts, reason and case are required"));
        }
        let readers = parse_readers(&self.readers)?;
        if self.authority.is_some() && self.for_person {
            return Err(OperatorRefusal::invalid("for_person: a copy is either for an authority or for the user"));
        }
        if self.authority.is_some() && readers.is_empty() {
            return Err(OperatorRefusal::invalid("readers: copies for an authority need its key"));
        }
        Ok(readers)
    }

    /// Returns who gets the copy: `authority`, `person` or `staff`.
    pub fn audience(&self) -> &'static str {
        match (&self.authority, self.for_person) {
            (Some(_), _) => "authority",
            (None, true) => "person",
            (None, false) => "staff",
        }
    }
}

fn copy_order(request: DisclosureRequest, number: u64, language: Language) -> CopyOrder {
    let DisclosureRequest { app, user, parts, case, authority, for_person, .. } = request;
    let recipient = match (authority, for_person) {
        (Some(OutsideAuthority { name, law }), _) => Recipient::Authority { name, law, case },
        (None, true) => Recipient::Person { case },
        (None, false) => Recipient::Staff { case },
    };
    CopyOrder { identity: Identity { app, user }, id: Uuid::from_u128(number.into()), parts, recipient, language }
}

impl DisclosureService {
    pub fn new(cluster: Cluster, key: &ClusterKey, archives: Arc<Archives>) -> Self {
        Self { cluster, sealer: WordSealer::new(key), archives }
    }

    fn info(&self, number: u64, disclosure: Disclosure) -> DisclosureInfo {
        let now_ms = unix_ms();
        let stage = match (disclosure.awaits_approval(now_ms), disclosure.is_open(now_ms)) {
            (true, _) => DisclosureStage::Waits,
            (_, true) => DisclosureStage::Open,
            (false, false) => DisclosureStage::Over,
        };
        let wanted = self.open_request(&disclosure);
        let export = self.open_export(&disclosure);
        let Disclosure { asked_by, asked_ms, for_ms, agreed, ended, copies, .. } = disclosure;
        let (agreed_by, agreed_ms) = agreed.unzip();
        let copies = copies.into_iter().map(|copy| CopyInfo {
            by: copy.by,
            at_ms: copy.at_ms,
            sha256: storage::hex(&copy.sha256),
            bytes: copy.bytes,
        });
        let ended_by = ended.map(|(by, _)| by);
        let copies = copies.collect();
        DisclosureInfo {
            number,
            stage,
            asked_by,
            asked_ms,
            for_ms,
            agreed_by,
            agreed_ms,
            ended_by,
            wanted,
            export,
            copies,
        }
    }

    fn open_request(&self, disclosure: &Disclosure) -> Option<DisclosureRequest> {
        serde_json::from_slice(&self.sealer.open(PURPOSE, &disclosure.words).ok()?).ok()
    }

    pub(crate) async fn all(&self) -> Result<Vec<DisclosureInfo>, OperatorRefusal> {
        let all = disclosure::all(&metadata::read(&self.cluster).await?)?;
        Ok(all.into_iter().map(|(number, disclosure)| self.info(number, disclosure)).collect())
    }

    async fn get(&self, number: u64) -> Result<Disclosure, OperatorRefusal> {
        let disclosure = disclosure::get(&metadata::read(&self.cluster).await?, number)?;
        disclosure
            .ok_or_else(|| OperatorRefusal::new(ErrorCode::NoSuchResource, format!("there is no disclosure {number}")))
    }

    /// Requests a disclosure for a member of staff.
    pub(crate) async fn request_copy(
        &self,
        by: &str,
        NewDisclosure { wanted, for_ms }: NewDisclosure,
    ) -> Result<DisclosureInfo, OperatorRefusal> {
        wanted.check()?;
        let home = self.cluster.home_shard(&wanted.app, &wanted.user);
        let home = metadata::read_shard(&self.cluster, home).await?;
        if query::account(&home, &wanted.app, &wanted.user)?.is_none() {
            return Err(OperatorRefusal::new(
                ErrorCode::UserNotFound,
                format!("app {} has no user {}", wanted.app, wanted.user),
            ));
        }
        let words = serde_json::to_vec(&wanted).expect("names and texts serialize");
        let by = by.to_owned();
        let words = self.sealer.seal(PURPOSE, &words).into();
        let number = self.propose(DisclosureCommand::Ask { by, words, for_ms }).await?;
        Ok(self.info(number, self.get(number).await?))
    }

    /// The second person says what kind it is, and so cannot approve a whole app in the belief that it is one user.
    pub(crate) async fn agree(
        &self,
        number: u64,
        by: String,
        kind: DisclosureKind,
    ) -> Result<DisclosureInfo, OperatorRefusal> {
        match (kind, self.open_export(&self.get(number).await?)) {
            (DisclosureKind::OneUser, Some(_)) => Err(is_export(number)),
            (DisclosureKind::WholeApp, None) => Err(export::no_export(number)),
            _ => self.decide(number, DisclosureCommand::Agree { number, by }).await,
        }
    }

    pub(crate) async fn decide(
        &self,
        number: u64,
        command: DisclosureCommand,
    ) -> Result<DisclosureInfo, OperatorRefusal> {
        self.propose(command).await?;
        Ok(self.info(number, self.get(number).await?))
    }

    async fn propose(&self, command: DisclosureCommand) -> Result<u64, OperatorRefusal> {
        let command = Command::Cluster(ClusterCommand::Disclosure { command: Box::new(command) });
        let explain = |code| {
            let reason = match code {
                ErrorCode::Forbidden => "a second person has to approve this in time",
                ErrorCode::InvalidField => "the request is too long, or its duration is (8 hours at most)",
                ErrorCode::LimitReached => "too many disclosures, or copies of this one: end the finished ones",
                code => code.name(),
            };
            reason.to_owned()
        };
        Ok(metadata::submit(&self.cluster, command, explain).await?.seq)
    }

    /// Returns the request of a disclosure that is open.
    pub(crate) async fn open(&self, number: u64) -> Result<DisclosureRequest, OperatorRefusal> {
        let disclosure = self.get(number).await?;
        if self.open_export(&disclosure).is_some() {
            return Err(is_export(number));
        }
        if !disclosure.is_open(unix_ms()) {
            let message = format!(
                "disclosure {number} is not open: a second person has to approve it, which opens it for a while"
            );
            return Err(OperatorRefusal::new(ErrorCode::Forbidden, message));
        }
        self.open_request(&disclosure).ok_or_else(|| OperatorRefusal::invalid("another cluster has sealed the request"))
    }

    /// Streams a copy. The stream fails at the end if the copy cannot be recorded in the ledger.
    pub(crate) fn copy(
        &self,
        by: &str,
        (number, request): (u64, DisclosureRequest),
        (format, language): (ArchiveFormat, Language),
    ) -> Result<copy::Pieces, OperatorRefusal> {
        let readers = request.check()?;
        let Ok(permit) = self.archives.disclosures.clone().try_acquire_owned() else {
            return Err(OperatorRefusal::new(ErrorCode::Overloaded, "too many copies are being made: try again soon"));
        };
        let service = self.clone();
        let by = by.to_owned();
        let record_copy = async move |sha256, bytes| {
            let recorded = service.propose(DisclosureCommand::Given { number, by, sha256, bytes }).await;
            recorded.map(drop).map_err(|refused| refused.message)
        };
        let archives = self.archives.clone();
        let order = copy_order(request, number, language);
        let write = async move |to| archive::write_copy(&archives, &order, format, to).await;
        Ok(copy::stream_copy(number, write, readers, permit, record_copy))
    }
}

fn is_export(number: u64) -> OperatorRefusal {
    OperatorRefusal::invalid(format!("{number} is the export of a whole app: campanile export has its commands"))
}
