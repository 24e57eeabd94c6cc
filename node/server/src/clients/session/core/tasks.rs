//! The queue of tasks and ephemeral messages. They run one at a time, so they keep their order.

use chat::errors::ErrorCode;
use chat::wire::{ServerFrame, WireError};

use super::ephemeral::EphemeralMessage;
use super::{SessionCore, SessionEffect};
use crate::clients::session::watching::RoomRequest;
use crate::clients::session::work::{SessionTask, TaskFailure, TaskResult, TaskWork};

pub(super) enum QueuedTask {
    Ephemeral(EphemeralMessage),
    Room(RoomRequest),
    /// The shell has `work` once the task runs.
    Task {
        work: Option<TaskWork>,
        explain: fn(ErrorCode) -> Option<&'static str>,
    },
}

impl SessionCore {
    pub(super) fn request_task(&mut self, now_ms: u64, re: u64, task: SessionTask) {
        let SessionTask { work, explain, is_visible_to_others, shown, viewed: _ } = task;
        let links = self.restraint.blocked_hosts();
        let is_linked = !links.is_empty() && shown.is_some_and(|shown| links.in_json(&shown));
        let forbidden = self.restraint.forbids_visible_activity().filter(|_| is_visible_to_others);
        match forbidden.or(is_linked.then_some(ErrorCode::LinkBlocked)) {
            Some(code) => self.refuse_contained(now_ms, re, code, None),
            None => self.enqueue_task(Some(re), QueuedTask::Task { work: Some(work), explain }),
        }
    }

    pub(super) fn enqueue_task(&mut self, re: Option<u64>, task: QueuedTask) {
        self.tasks.push_back((re, task));
        if self.tasks.len() == 1 {
            self.start_next_task();
        }
    }

    pub(super) fn start_next_task(&mut self) {
        let Some((re, task)) = self.tasks.front_mut() else { return };
        self.effects.extend(match task {
            QueuedTask::Ephemeral(message) => Some(SessionEffect::SendEphemeral(message.clone())),
            QueuedTask::Room(request) => re.map(|re| SessionEffect::Room { re, request: *request }),
            QueuedTask::Task { work, .. } => re.zip(work.take()).map(|(re, work)| SessionEffect::RunTask { re, work }),
        });
    }

    pub(in crate::clients::session) fn task_done(&mut self, result: TaskResult) {
        let Some((re, task)) = self.tasks.pop_front() else { return };
        if let (Err(_), QueuedTask::Ephemeral(message)) = (&result, &task) {
            self.ephemeral_failed(message);
        }
        let Some(re) = re else { return self.start_next_task() };
        match (result, task) {
            (Ok(None), _) => self.write(&ServerFrame::Done { re }),
            (Ok(Some(frame)), _) => self.write_encoded(frame),
            (Err(TaskFailure::FactorRefused(refusal)), _) => self.refuse_factor(re, refusal),
            (Err(TaskFailure::Challenged(challenge)), _) => {
                let code = ErrorCode::ChallengeRequired;
                let add_challenge = |error: &mut WireError| error.challenge = Some(Box::new(challenge));
                self.send_error_with(Some(re), code, code.message(), add_challenge);
            }
            (Err(TaskFailure::Code(code)), QueuedTask::Ephemeral(message)) => {
                self.refuse_in_conversation(re, message.conversation().clone(), (code, failure_message(code)), None);
            }
            (Err(TaskFailure::Code(code)), QueuedTask::Room(_)) => {
                self.send_error(Some(re), code, code.message(), None)
            }
            (Err(TaskFailure::Code(code)), QueuedTask::Task { explain, .. }) => {
                self.send_error(Some(re), code, explain(code).unwrap_or(failure_message(code)), None);
            }
        }
        self.start_next_task();
    }
}

fn failure_message(code: ErrorCode) -> &'static str {
    match code {
        ErrorCode::PolicyOutdated => "the policy has another version: see get_consent",
        ErrorCode::BadCredentials => "the password or token does not belong to your user",
        ErrorCode::Forbidden => "the app does not allow this: ask its operator",
        ErrorCode::InvalidField => "this is not a valid address",
        ErrorCode::TokenExpired => "use a token that was issued in the last five minutes",
        ErrorCode::LimitReached => "the group is too large for typing notices",
        ErrorCode::UserNotFound => "no such contact",
        ErrorCode::MessageRefused => "the app refused this text",
        ErrorCode::SlowMode => "slow mode: wait before you send again",
        ErrorCode::RateLimited => "too much data for so many receivers",
        // The deadline may have passed, so the sentence does not say that nothing was done.
        ErrorCode::Unavailable => "the request failed",
        other => other.message(),
    }
}
