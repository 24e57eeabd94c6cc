//! Decides which commands a node still takes when its disk is nearly full. The matches name every variant, so that a
//! new command needs a decision.

use super::{Command, ConversationCommand, UserCommand};
use crate::call::CallCommand;
use crate::event::Role;
use crate::factor::{FactorAction, FactorEdit};
use crate::import::ImportCommand;
use crate::later::LaterCommand;
use crate::login::LoginCommand;
use crate::privacy::{ConsentChange, Right, RightCommand};

impl Command {
    /// True for commands that end access or consent, that the cluster needs, or that may free space.
    pub fn may_use_reserve(&self) -> bool {
        match self {
            Self::User { command, .. } => of_user(command),
            Self::Conversation { command, .. } | Self::FromBackend { command, .. } => of_conversation(command),
            Self::Import { command, .. } => matches!(command, ImportCommand::Expire { .. }),
            // A recall may depend on it.
            Self::RecordAudience { .. } | Self::SetRules { .. } => true,
            Self::IndexAttributes { .. } => false,
            Self::Cluster(_)
            | Self::Retention(_)
            | Self::Security(_)
            | Self::LegalHold { .. }
            | Self::OutboxDelivered { .. }
            | Self::ListChanges { .. }
            | Self::Compare
            | Self::ListsRestored { .. }
            | Self::PairNews { .. }
            | Self::Upgrade { .. }
            | Self::Feed { .. }
            | Self::Broadcast { .. }
            | Self::Directory { .. } => true,
        }
    }
}

fn of_user(command: &UserCommand) -> bool {
    match command {
        UserCommand::RevokeLogins { .. } | UserCommand::SetPassword { .. } | UserCommand::Erase { .. } => true,
        UserCommand::SetActive { active } => !active,
        UserCommand::IndexPush { .. }
        | UserCommand::CreateAccountWith { .. }
        | UserCommand::IndexAddress { .. }
        | UserCommand::ChangeProfile { .. }
        | UserCommand::ClaimAccount { .. } => false,
        UserCommand::SetPush { target, .. } => target.is_none(),
        UserCommand::SetMailAddress { address } => address.is_none(),
        UserCommand::Login { command } => of_login(command),
        UserCommand::Right { command } => of_right(command),
        UserCommand::Later { command } => matches!(command, LaterCommand::Withdraw { .. }),
        UserCommand::Consent { change } => match change {
            ConsentChange::Withdraw { .. } => true,
            ConsentChange::SetChild { child } => *child,
            ConsentChange::Agree { .. } => false,
        },
        UserCommand::CreateAccount { .. }
        | UserCommand::SeeDevice { .. }
        | UserCommand::SeeUser { .. }
        | UserCommand::SetPrivacy { .. }
        | UserCommand::SetProfile { .. }
        | UserCommand::SetPicture { .. }
        | UserCommand::SetSettings { .. }
        | UserCommand::DescribeContact { .. }
        | UserCommand::Mark { .. }
        | UserCommand::BeginSession { .. }
        | UserCommand::SetKind { .. }
        | UserCommand::BeginSessionOn { .. }
        | UserCommand::Mailed { .. }
        | UserCommand::SetReadPrivacy { .. }
        | UserCommand::Arrange { .. } => false,
    }
}

fn of_login(command: &LoginCommand) -> bool {
    match command {
        // A new password ends the old one, and an erasure releases the spelling.
        LoginCommand::ChangePassword { .. }
        | LoginCommand::SetFirstPassword { .. }
        | LoginCommand::UseResetLink { .. }
        | LoginCommand::LogOutDevice { .. }
        | LoginCommand::ReleaseSpelling { .. } => true,
        LoginCommand::KeepLogin { login, .. } => login.is_none(),
        LoginCommand::SetProviderSession { session, .. } => session.is_none(),
        LoginCommand::SetPlace { place, .. } => place.is_empty(),
        LoginCommand::Answer { mine, .. } => !mine,
        LoginCommand::Factor { command } => match &command.action {
            // Without the proof of a second factor a user could not even read.
            FactorAction::TryCode { .. }
            | FactorAction::UseRecoveryCode { .. }
            | FactorAction::UsePasskey { .. }
            | FactorAction::UsePass { .. }
            | FactorAction::Reset => true,
            FactorAction::Change { edit, .. } => {
                !matches!(edit, FactorEdit::SetCode { .. } | FactorEdit::AddPasskey(_))
            }
        },
        LoginCommand::AllowDevice { .. }
        | LoginCommand::Ask { .. }
        | LoginCommand::ClaimSpelling { .. }
        | LoginCommand::AddResetLink { .. } => false,
    }
}

fn of_right(command: &RightCommand) -> bool {
    match command {
        RightCommand::Ask { right, .. } => match right {
            Right::Deletion | Right::Scope(_) => true,
            Right::Restriction(on) => *on,
            Right::Access | Right::Correction(_) | Right::Review(_) => false,
        },
        // A deletion that a backend has filed takes effect when it is verified.
        RightCommand::Move { .. } => true,
        RightCommand::Link { .. } => false,
        RightCommand::VerifyOwnErasure { .. } => true,
    }
}

fn of_conversation(command: &ConversationCommand) -> bool {
    match command {
        ConversationCommand::Leave
        | ConversationCommand::Kick { .. }
        | ConversationCommand::Ban { .. }
        | ConversationCommand::Mute { .. }
        | ConversationCommand::RevokeInvite { .. }
        | ConversationCommand::Dissolve
        | ConversationCommand::RemoveContact
        | ConversationCommand::ForgetMember => true,
        ConversationCommand::Block { on } => *on,
        ConversationCommand::SetContact { on } => !on,
        ConversationCommand::CreateGroupWith { .. }
        | ConversationCommand::ReportWith { .. }
        | ConversationCommand::Restore => false,
        ConversationCommand::SetLive { rate } => rate.is_none(),
        // Open calls go on and end. A renewal only replaces records.
        ConversationCommand::Call { command } => !matches!(command, CallCommand::Answer { .. }),
        ConversationCommand::SetRole { role, .. } => *role == Role::Member,
        ConversationCommand::Send { .. }
        | ConversationCommand::CreateGroup { .. }
        | ConversationCommand::Join { .. }
        | ConversationCommand::Invite { .. }
        | ConversationCommand::MarkRead { .. }
        | ConversationCommand::ChangeGroup { .. }
        | ConversationCommand::SetPicture { .. }
        | ConversationCommand::Unban { .. }
        | ConversationCommand::Unmute { .. }
        | ConversationCommand::SetNickname { .. }
        | ConversationCommand::AnswerJoin { .. }
        | ConversationCommand::AddInvite { .. }
        | ConversationCommand::Edit { .. }
        | ConversationCommand::EditWithMentions { .. }
        | ConversationCommand::Recall { .. }
        | ConversationCommand::React { .. }
        | ConversationCommand::Pin { .. }
        | ConversationCommand::AskContact { .. }
        | ConversationCommand::AnswerContact { .. }
        | ConversationCommand::MarkDelivered { .. }
        | ConversationCommand::DeleteForMe { .. }
        | ConversationCommand::Unlist { .. }
        | ConversationCommand::Hold { .. }
        | ConversationCommand::Report { .. }
        | ConversationCommand::EndHold { .. }
        | ConversationCommand::EndReport { .. }
        | ConversationCommand::MarkReadFor { .. }
        | ConversationCommand::Thread { .. }
        | ConversationCommand::Poll { .. } => false,
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::erasure::ErasureStep;

    #[test]
    fn the_reserve_ends_access_and_grants_none() {
        for on in [false, true] {
            assert_eq!(of_user(&UserCommand::SetActive { active: on }), !on);
            assert_eq!(of_conversation(&ConversationCommand::Block { on }), on);
        }
        let ask = |right| of_right(&RightCommand::Ask { id: Uuid::nil(), right, verified: true });
        assert!(ask(Right::Deletion) && ask(Right::Scope(Vec::new())) && !ask(Right::Access));
        assert!(of_user(&UserCommand::Erase { step: ErasureStep::Remove }));
        assert!(of_conversation(&ConversationCommand::ForgetMember));
    }
}
