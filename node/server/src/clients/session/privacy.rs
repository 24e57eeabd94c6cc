//! Requests of a user about consent, personal data and the password.

use chat::errors::ErrorCode;
use chat::privacy::{FieldGroups, RequestState, Right};
use chat::wire::privacy::ConsentState;
use chat::wire::{Credentials, Password, ServerFrame};
use node_auth::{Identity, LoginPurpose};
use node_base::net::frames::encode;
use security::Visitor;
use uuid::Uuid;

use super::core::ephemeral::EphemeralDone;
use super::factors::{self, FactorRequest};
use super::passwords;
use super::reads::SessionReader;
use crate::clients::credentials;
use crate::people::privacy::service::{ConsentInput, FiledRequest};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum PrivacyRequest {
    Consent,
    Agree(ConsentInput),
    /// No group stands for all groups.
    Withdraw(FieldGroups),
    Right {
        id: Uuid,
        right: Right,
        auth: Credentials,
        proof: Option<String>,
    },
    Rights,
    SetMailAddress {
        address: Option<String>,
        auth: Credentials,
        proof: Option<String>,
    },
    ChangePassword {
        password: Password,
        new: Password,
        proof: Option<String>,
    },
    Factors(FactorRequest),
}

impl PrivacyRequest {
    /// The credentials with which the user `caller` confirms the request, and the proof of work.
    pub(super) fn confirmation(&self, caller: &Identity) -> Option<(Credentials, Option<&str>)> {
        match self {
            Self::Right { auth, proof, .. } | Self::SetMailAddress { auth, proof, .. } => {
                Some((auth.clone(), proof.as_deref()))
            }
            Self::ChangePassword { password: Password(password), proof, .. } => {
                let Identity { app, user } = caller.clone();
                Some((Credentials::Password { app, user, password: password.clone() }, proof.as_deref()))
            }
            Self::Factors(request) => request.confirmation(caller),
            Self::Consent | Self::Agree(_) | Self::Withdraw(_) | Self::Rights => None,
        }
    }
}

/// Returns the answer to the request `re`. The credentials are recorded as those of a login, with `visitor` as
/// the client.
pub(super) async fn run(
    reader: SessionReader,
    re: u64,
    request: PrivacyRequest,
    visitor: Visitor,
) -> Result<EphemeralDone, ErrorCode> {
    let service = &reader.services.privacy;
    let caller = &reader.caller;
    let consent = |consent: ConsentState| encode(&ServerFrame::Consent { re, consent });
    let answer = match request {
        PrivacyRequest::Factors(request) => return Box::pin(factors::run(&reader, re, request, visitor)).await,
        PrivacyRequest::Consent => service.consent(caller).await.map(consent),
        PrivacyRequest::Agree(agreeing) => service.agree(caller, agreeing).await.map(consent),
        PrivacyRequest::Withdraw(groups) => service.withdraw(caller, groups).await.map(consent),
        PrivacyRequest::Rights => {
            let rights = service.own_requests(caller).await?;
            Ok(encode(&ServerFrame::Rights { re, rights }))
        }
        PrivacyRequest::SetMailAddress { address, auth, .. } => {
            reader.check_not_owned(chat::wire::OwnedPart::MailAddress).await?;
            confirm_identity(&reader, &auth, visitor, LoginPurpose::Confirm(caller)).await?;
            reader.set_mail_address(address).await?;
            Ok(encode(&ServerFrame::Done { re }))
        }
        PrivacyRequest::ChangePassword { password, new, .. } => {
            reader.check_not_owned(chat::wire::OwnedPart::Password).await?;
            passwords::change(&reader, password.0, &new.0, visitor).await?;
            Ok(encode(&ServerFrame::Done { re }))
        }
        PrivacyRequest::Right { id, right: Right::Deletion, auth, .. } => {
            confirm_identity(&reader, &auth, visitor, LoginPurpose::Confirm(caller)).await?;
            // The erasure also ends this connection, so the answer comes first.
            let FiledRequest { item, .. } = service.file_request(caller, id, Right::Deletion, false).await?;
            let certificate = Some(reader.services.erasures.path(caller));
            let services = reader.services.clone();
            let identity = caller.clone();
            tokio::spawn(async move {
                let verified = services.privacy.advance(&identity, id, RequestState::Verified, String::new()).await;
                if let Err(code) = verified {
                    let code = code.name();
                    tracing::warn!(
                        event = "deletion_waits",
                        code,
                        "cannot start the erasure of a user: the user has to repeat the request"
                    );
                }
            });
            Ok(encode(&ServerFrame::Right { re, item, archive: None, archive_until_ms: None, certificate }))
        }
        PrivacyRequest::Right { id, right, auth, .. } => {
            confirm_identity(&reader, &auth, visitor, LoginPurpose::Confirm(caller)).await?;
            let FiledRequest { item, archive } = service.file_request(caller, id, right, true).await?;
            let (archive, archive_until_ms) = archive.unzip();
            let archive = archive.map(|link| format!("{}{link}", crate::people::privacy::archive::PATH));
            Ok(encode(&ServerFrame::Right { re, item, archive, archive_until_ms, certificate: None }))
        }
    };
    answer.map(EphemeralDone::Answer)
}

/// Requires credentials again, so that an unlocked phone does not give access to all data of its user.
pub(super) async fn confirm_identity(
    reader: &SessionReader,
    auth: &Credentials,
    mut visitor: Visitor,
    purpose: LoginPurpose<'_>,
) -> Result<(), ErrorCode> {
    let SessionReader { services, device, .. } = reader;
    let auth = credentials::find_account(services, auth.clone()).await.map_err(|(code, _)| code)?;
    let login = credentials::authenticate(services, &mut visitor, (&auth, device), purpose).await;
    login.map(drop).map_err(|(code, _)| code)
}
