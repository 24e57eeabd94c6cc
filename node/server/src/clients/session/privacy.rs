//! Requests of a user about consent and personal data.

use chat::errors::ErrorCode;
use chat::privacy::{FieldGroup, Right};
use chat::wire::privacy::parse_hash;
use chat::wire::{Credentials, ServerFrame};
use node_auth::{Identity, LoginPurpose};
use node_base::clock::{display_utc, unix_ms};
use security::Visitor;
use uuid::Uuid;

use super::reads::SessionReader;
use super::work::{Checked, RequestRefusal, SessionTask, TaskInput, TaskResult, answer};
use crate::clients::credentials;
use crate::clients::services::Services;
use crate::people::notify::NoticeTo;
use crate::people::privacy::service::{ConsentInput, FiledRequest};

/// A task about the user's consent, personal data or credentials.
pub(super) fn account_task(run: impl AsyncFnOnce(TaskInput) -> TaskResult + 'static) -> SessionTask {
    let explain = |code| (code == ErrorCode::LimitReached).then_some("wait for the answers to your other requests");
    SessionTask { explain, ..SessionTask::new(run) }
}

pub(super) fn consent() -> SessionTask {
    account_task(async |TaskInput { reader, re, .. }| {
        answer(&ServerFrame::Consent { re, consent: reader.services.privacy.consent(&reader.caller).await? })
    })
}

pub(super) fn agree(
    version: u32,
    sha256: &str,
    groups: Vec<FieldGroup>,
    language: String,
    child: bool,
) -> Checked<SessionTask> {
    let sha256 = parse_hash(sha256).ok_or_else(|| RequestRefusal::invalid("sha256"))?;
    let input = ConsentInput { version, sha256, groups: groups.into_iter().collect(), language, child };
    Ok(account_task(async move |TaskInput { reader, re, .. }| {
        answer(&ServerFrame::Consent { re, consent: reader.services.privacy.agree(&reader.caller, input).await? })
    }))
}

/// No group stands for all groups.
pub(super) fn withdraw(groups: Vec<FieldGroup>) -> SessionTask {
    account_task(async move |TaskInput { reader, re, .. }| {
        let consent = reader.services.privacy.withdraw(&reader.caller, groups.into_iter().collect()).await?;
        answer(&ServerFrame::Consent { re, consent })
    })
}

pub(super) fn rights() -> SessionTask {
    account_task(async |TaskInput { reader, re, .. }| {
        answer(&ServerFrame::Rights { re, rights: reader.services.privacy.own_requests(&reader.caller).await? })
    })
}

pub(super) fn ask_right(id: Uuid, right: Right, auth: Credentials, proof: Option<String>) -> SessionTask {
    account_task(async move |task| {
        task.check_attempt(&auth, proof).await?;
        let TaskInput { reader, re, visitor, .. } = task;
        confirm_identity(&reader, &auth, visitor, LoginPurpose::Confirm(&reader.caller)).await?;
        if right == Right::Deletion {
            return ask_deletion(&reader, re, id).await;
        }
        let FiledRequest { item, archive } =
            reader.services.privacy.file_request(&reader.caller, id, right, true).await?;
        let (archive, archive_until_ms) = archive.unzip();
        let archive = archive.map(|link| format!("{}{link}", crate::people::privacy::archive::PATH));
        answer(&ServerFrame::Right { re, item, archive, archive_until_ms, certificate: None })
    })
}

async fn ask_deletion(reader: &SessionReader, re: u64, id: Uuid) -> TaskResult {
    let service = &reader.services.privacy;
    let caller = &reader.caller;
    // The erasure also ends this connection, so the answer comes first.
    let FiledRequest { item, .. } = service.file_request(caller, id, Right::Deletion, false).await?;
    let certificate = Some(reader.services.erasures.path(caller));
    let services = reader.services.clone();
    let identity = caller.clone();
    tokio::spawn(async move {
        if let Err(code) = services.privacy.verify_own_erasure(&identity, id).await {
            let code = code.name();
            tracing::warn!(
                event = "deletion_waits",
                code,
                "cannot start the erasure of a user: the user has to repeat the request"
            );
        } else if let Err(code) = Box::pin(tell_of_erasure(&services, &identity)).await {
            tracing::warn!(event = "notice_given_up", why = code.name(), "a user was not notified of the erasure");
        }
    });
    answer(&ServerFrame::Right { re, item, archive: None, archive_until_ms: None, certificate })
}

/// The session may have been an intruder's, and an owner who does not log in would not notice until it is too late.
async fn tell_of_erasure(services: &Services, identity: &Identity) -> Result<(), ErrorCode> {
    let keep_until_ms = services.erasures.state(identity).await?.keep_until_ms;
    let Some(until_ms) = keep_until_ms.filter(|until_ms| *until_ms > unix_ms()) else { return Ok(()) };
    let texts = vec![("until", display_utc(until_ms))];
    services.notifier.prepare(identity, NoticeTo::Mailbox, "erasure_asked", texts).await?.send();
    Ok(())
}

/// Requires credentials again, so that an unlocked phone does not give access to all data of its user. They are
/// recorded as those of a login, with `visitor` as the client. [`TaskInput::check_attempt`] comes first.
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
