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
use chat::state::record::Disclosure;
use chat::state::{disclosure, query};
use cluster::Cluster;
use node_auth::Identity;
use node_base::clock::unix_ms;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::disclosures::{
    CopyInfo, DisclosureInfo, DisclosureRequest, DisclosureStage, NewDisclosure, OutsideAuthority,
};
use storage::{ClusterKey, WordSealer};
use uuid::Uuid;

use super::archive::{self, ArchiveFormat, Archives, CopyOrder, Recipient};
use crate::people::language::Language;

const PURPOSE: &str = "disclosure";

/// What a disclosure opens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DisclosureKind {
    OneUser,
    WholeApp,
}

/// Clones share their state.
#[derive(Clone)]
pub struct DisclosureService {
    cluster: Cluster,
    sealer: WordSealer,
    archives: Arc<Archives>,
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

    pub(crate) fn info(&self, number: u64, disclosure: Disclosure) -> DisclosureInfo {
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
                ErrorCode::InvalidField => "the request's text or duration is too long (8 hours at most)",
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
        self.open_request(&disclosure)
            .ok_or_else(|| OperatorRefusal::invalid("the request was encrypted by another cluster"))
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
