//! The user's own second factors.

use chat::errors::ErrorCode;
use chat::factor::StoredFactors;
use chat::state::query;
use chat::wire::{Credentials, FactorChange, FactorKind, FactorList, FactorProof, Password, ServerFrame};
use node_auth::factor::{FactorAttempt, FactorOwner, FactorRefusal, FactorsChanged};
use node_auth::{Identity, LoginPurpose};
use node_base::apps;
use node_base::net::frames::encode;
use security::Visitor;

use super::core::ephemeral::EphemeralDone;
use super::privacy::confirm_identity;
use super::reads::SessionReader;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum FactorRequest {
    List,
    Prepare(FactorKind),
    Change { change: Box<FactorChange>, password: Password, factor: Option<Box<FactorProof>>, proof: Option<String> },
}

impl FactorRequest {
    /// The credentials with which the user `caller` confirms the request, and the proof of work.
    pub(super) fn confirmation(&self, caller: &Identity) -> Option<(Credentials, Option<&str>)> {
        let Self::Change { password, proof, .. } = self else { return None };
        let Identity { app, user } = caller.clone();
        Some((Credentials::Password { app, user, password: password.0.clone() }, proof.as_deref()))
    }
}

/// Answers the request `re`. The password is recorded as that of a login, with `visitor` as the client.
pub(super) async fn run(
    reader: &SessionReader,
    re: u64,
    request: FactorRequest,
    visitor: Visitor,
) -> Result<EphemeralDone, ErrorCode> {
    if let Some((auth, _)) = request.confirmation(&reader.caller) {
        confirm_identity(reader, &auth, visitor.clone(), LoginPurpose::Confirm(&reader.caller)).await?;
    }
    Ok(match answer(reader, re, request, visitor.page.as_deref()).await {
        Ok(frame) => EphemeralDone::Answer(encode(&frame)),
        Err(refusal) => EphemeralDone::FactorRefused(refusal),
    })
}

async fn answer(
    reader: &SessionReader,
    re: u64,
    request: FactorRequest,
    origin: Option<&str>,
) -> Result<ServerFrame, FactorRefusal> {
    let service = &reader.services.factors;
    let owner = FactorOwner::User(reader.caller.clone().into());
    match request {
        FactorRequest::List => {
            let list = service.list(&owner, &service.read(&owner).await?, origin);
            let available = list.available && has_password(reader).await;
            Ok(ServerFrame::Factors { re, factors: FactorList { available, ..list }, recovery_codes: Vec::new() })
        }
        FactorRequest::Prepare(kind) => {
            let app = &reader.caller.app;
            let name = apps::record(&reader.cluster, app).ok().flatten().map(|record| record.name);
            let name = name.filter(|name| !name.is_empty()).unwrap_or_else(|| app.to_string());
            Ok(ServerFrame::FactorSetup { re, setup: Box::new(service.prepare(&owner, kind, &name, origin).await?) })
        }
        FactorRequest::Change { change, factor, .. } => {
            let device = Some(&*reader.device);
            let attempt = FactorAttempt { proof: factor.as_deref(), origin, device };
            let proved_ms = |stored: &StoredFactors| (stored.proved_by.as_ref() == device).then_some(stored.proved_ms);
            let FactorsChanged { factors, recovery_codes, .. } =
                service.change(&owner, &change, &attempt, proved_ms).await?;
            Ok(ServerFrame::Factors { re, factors, recovery_codes })
        }
    }
}

/// Users without a password log in with tokens, whose issuer asks for a second factor.
async fn has_password(reader: &SessionReader) -> bool {
    let Identity { app, user } = &*reader.caller;
    let home = reader.cluster.home_shard(app, user);
    if let Some(directory) = reader.services.authenticator.directory_of(app) {
        let link = reader.cluster.reading(home, |view| query::linked_account(view, app, user).ok().flatten()).await;
        if link.flatten().is_some_and(|link| link.directory == directory) {
            return true;
        }
    }
    let account = reader.cluster.reading(home, |view| query::account(view, app, user).ok().flatten()).await;
    account.flatten().is_some_and(|account| account.password.is_some())
}
