//! Records the changes that a request makes: durably before each, and with its result and its differences afterwards.

use chat::app::is_system;
use chat::errors::ErrorCode;
use chat::ids::{AppId, GroupId, UserId};
use chat::limits;
use futures_util::future::try_join_all;
use security::backend_reads::{BackendReader, BackendReaderKind, BackendUse, by_record};
use security::record::{Administration, AdministrationResult, bounded};
use uuid::Uuid;

use super::call::ApiCall;
use super::problem::ApiProblem;
use crate::people::privacy::change_watch::{PendingChange, Watched};
use crate::people::privacy::differences::result_records;
use crate::people::privacy::subject::people_in;

impl ApiCall {
    /// Records an operation that does not change access rights, before it is carried out. If that fails, it is refused.
    pub(super) async fn write_audit_record(&self, verb: &str, subject: &str) -> Result<(), ApiProblem> {
        self.record_pending(verb, subject, &self.watched_in(subject), None).await
    }

    /// The same for a change of the access of the users, or to the group, that the subject names.
    pub(super) async fn record_access_change(&self, verb: &str, subject: &str) -> Result<(), ApiProblem> {
        self.record_change(verb, subject, self.watched_in(subject)).await
    }

    /// The same for an account whose id is only known once it exists.
    pub(super) async fn record_creation(&self, verb: &str, subject: &str) -> Result<(), ApiProblem> {
        let watched = self.watched_in(subject);
        let pending = PendingChange::read(&self.services().cluster, &self.app, watched.clone()).await;
        self.record_pending(verb, subject, &watched, Some(pending.without_past())).await
    }

    fn watched_in(&self, subject: &str) -> Watched {
        let people = people_in(&format!("app={} {subject}", self.app.as_str()));
        let users = people.into_iter().map(|(_, user)| user).collect();
        match subject.split(' ').find_map(|field| field.strip_prefix("group=")?.parse().ok()) {
            Some(group) => Watched::Group(GroupId(group), users),
            None => Watched::Accounts(users),
        }
    }

    /// A search finds the record by the users who are watched.
    pub(super) async fn record_change(&self, verb: &str, subject: &str, watched: Watched) -> Result<(), ApiProblem> {
        let pending = PendingChange::read(&self.services().cluster, &self.app, watched.clone()).await;
        self.record_pending(verb, subject, &watched, Some(pending)).await
    }

    /// The same, but staff's change only adds its differences to the record of the admin listener.
    pub(super) async fn record_for_key(&self, verb: &str, subject: &str, watched: Watched) -> Result<(), ApiProblem> {
        if self.staff.is_none() {
            return self.record_change(verb, subject, watched).await;
        }
        self.changes.add(PendingChange::read(&self.services().cluster, &self.app, watched).await);
        Ok(())
    }

    async fn record_pending(
        &self,
        verb: &str,
        subject: &str,
        watched: &Watched,
        pending: Option<PendingChange>,
    ) -> Result<(), ApiProblem> {
        let people = match (watched, &self.staff) {
            (Watched::Accounts(users) | Watched::Group(_, users), None) => {
                users.iter().map(|user| (AppId::clone(&self.app), user.clone())).collect()
            }
            (Watched::Pair(user, other), None) => {
                [user, other].map(|user| (AppId::clone(&self.app), user.clone())).into()
            }
            // Staff's requests have another record, by which the user is found.
            (Watched::Invitation(_), None) | (_, Some(_)) => Vec::new(),
        };
        let asked = Box::pin(self.record_request(verb, subject, &people)).await?;
        if let Some(mut pending) = pending {
            pending.asked = self.staff.is_none().then_some((asked, people));
            self.changes.add(pending);
        }
        Ok(())
    }

    /// Returns the record once it is durable.
    pub(super) async fn record_request(
        &self,
        verb: &str,
        subject: &str,
        people: &[(AppId, UserId)],
    ) -> Result<Administration, ApiProblem> {
        let asked = Administration {
            act: Uuid::now_v7(),
            by: self.staff.as_ref().map_or_else(|| self.reader().name(), |staff| staff.by.to_string()),
            ip: self.from.0,
            port: self.from.1,
            user_agent: self.user_agent.clone(),
            verb: verb.to_owned(),
            subject: bounded(subject, limits::ACT_SUBJECT_BYTES),
            result: AdministrationResult::Asked,
        };
        let records = by_record(people).map(|people| self.services().security.data_read(asked.clone(), people));
        let failed = |_| ApiProblem::new(ErrorCode::Unavailable, "the audit log cannot be written, nothing was done");
        try_join_all(records).await.map_err(failed)?;
        Ok(asked)
    }

    /// Records the results of a backend's changes. The response does not wait for the disk once more. Backends repeat
    /// their requests to make sure of a state, so one that has changed nothing gets no second record.
    pub(super) async fn record_results(&self, result: impl Fn() -> AdministrationResult) {
        let services = self.services();
        for change in self.changes.take() {
            let Some((asked, people)) = &change.asked else { continue };
            let result = result();
            let is_done = result == AdministrationResult::Done;
            let differences = if is_done { Box::pin(change.differences(&services.cluster)).await } else { Vec::new() };
            if is_done && differences.is_empty() {
                continue;
            }
            for (record, people) in result_records(asked, people, &result, &differences) {
                services.security.administered_for(record, &people);
            }
        }
    }

    /// Notes that a key sends, edits or reacts in a user's name.
    pub(super) fn count_acting_as(&self, user: &UserId) {
        if self.staff.is_none() && !is_system(user) {
            let reader = BackendReader { kind: BackendReaderKind::ActingKey, ..self.reader() };
            self.count_for(reader, BackendUse::Shown { rows: 1, people: vec![user.clone()] });
        }
    }
}
