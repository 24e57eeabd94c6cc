//! What each command does to others. Restrictions, filters, blocked hosts and blocks work from these declarations, so a
//! new command does not compile without them.

use super::conversation::{ConversationAction, ConversationCommand, Form, ThreadChange};
use crate::call::CallCommand;
use crate::event::Role;
use crate::group::{GroupChange, JoinMode};
use crate::ids::UserId;
use crate::poll::PollCommand;

/// A restriction allows all commands up to one of these.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Reach {
    /// It moves a read or delivery position.
    Receipt,
    /// It protects the actor, and destroys nothing.
    Protects,
    /// It takes away what was shown or handed out.
    Recalls,
    /// It takes rights or access away from others.
    Moderates,
    /// It changes only what the actor sees.
    Private,
    /// Others see something new from the actor.
    Shows,
}

/// A text outside of a message's body that others read.
#[derive(Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReadText<'a> {
    pub text: &'a mut String,
    /// It is for programs, and may be an address.
    pub is_data: bool,
    /// It is removed again by the same text, so it cannot be masked.
    pub is_exact: bool,
}

/// Joins the variants that the rules treat as one command.
enum CommandFamily<'a> {
    /// With the members besides the actor.
    Creation(&'a [UserId]),
    Report,
    BackendContact,
    Other,
}

impl<F: Form> ConversationCommand<F> {
    pub fn reach(&self) -> Reach {
        match self {
            Self::MarkRead { .. }
            | Self::MarkReadFor { .. }
            | Self::MarkDelivered { .. }
            | Self::Thread { change: ThreadChange::Read { .. }, .. } => Reach::Receipt,
            Self::Leave
            | Self::Block { on: true }
            | Self::Report { .. }
            | Self::RemoveContact
            | Self::AnswerContact { accept: false }
            | Self::Call { command: CallCommand::Decline { .. } | CallCommand::End { .. } } => Reach::Protects,
            Self::Recall { .. }
            | Self::React { on: false, .. }
            | Self::SetNickname { nickname: None }
            | Self::RevokeInvite { .. } => Reach::Recalls,
            Self::Kick { .. }
            | Self::Ban { .. }
            | Self::Mute { .. }
            | Self::SetRole { role: Role::Member | Role::Owner, .. }
            | Self::ChangeGroup { change: GroupChange::Join(JoinMode::Invite) | GroupChange::Findable(false) }
            | Self::AnswerJoin { accept: false, .. }
            | Self::Pin { on: false, .. }
            | Self::SetLive { rate: None } => Reach::Moderates,
            Self::Block { on: false }
            | Self::DeleteForMe { .. }
            | Self::Thread { change: ThreadChange::Follow | ThreadChange::Leave, .. }
            | Self::ForgetMember
            | Self::Unlist { .. }
            | Self::EndHold { .. }
            | Self::EndReport { .. }
            | Self::Call { command: CallCommand::Due { .. } }
            | Self::Poll { command: PollCommand::Due { .. } } => Reach::Private,
            Self::Send { .. }
            | Self::Hold { .. }
            | Self::Edit { .. }
            | Self::EditWithMentions { .. }
            | Self::CreateGroup { .. }
            | Self::Join { .. }
            | Self::Invite { .. }
            | Self::SetRole { .. }
            | Self::ChangeGroup { .. }
            | Self::Unban { .. }
            | Self::Unmute { .. }
            | Self::SetNickname { .. }
            | Self::AnswerJoin { accept: true, .. }
            | Self::AddInvite { .. }
            | Self::Dissolve
            | Self::React { .. }
            | Self::Pin { on: true, .. }
            | Self::AskContact { .. }
            | Self::AnswerContact { accept: true }
            | Self::Poll { command: PollCommand::Vote { .. } | PollCommand::Close { .. } }
            | Self::SetPicture { .. }
            | Self::Call { command: CallCommand::Answer { .. } | CallCommand::Renew { .. } }
            | Self::SetLive { rate: Some(_) } => Reach::Shows,
            Self::CreateGroupWith { .. } | Self::SetContact { on: true } | Self::Restore => Reach::Shows,
            Self::ReportWith { .. } | Self::SetContact { on: false } => Reach::Protects,
        }
    }

    fn family(&self) -> CommandFamily<'_> {
        match self {
            Self::CreateGroup { members, .. } => CommandFamily::Creation(members),
            Self::CreateGroupWith { members, .. } => CommandFamily::Creation(members),
            Self::Report { .. } => CommandFamily::Report,
            Self::ReportWith { .. } => CommandFamily::Report,
            Self::SetContact { .. } => CommandFamily::BackendContact,
            Self::Restore => CommandFamily::Other,
            Self::Send { .. }
            | Self::Join { .. }
            | Self::Leave
            | Self::Invite { .. }
            | Self::Kick { .. }
            | Self::SetRole { .. }
            | Self::MarkRead { .. }
            | Self::ChangeGroup { .. }
            | Self::Ban { .. }
            | Self::Unban { .. }
            | Self::Mute { .. }
            | Self::Unmute { .. }
            | Self::SetNickname { .. }
            | Self::AnswerJoin { .. }
            | Self::AddInvite { .. }
            | Self::RevokeInvite { .. }
            | Self::Dissolve
            | Self::Edit { .. }
            | Self::Recall { .. }
            | Self::React { .. }
            | Self::Pin { .. }
            | Self::AskContact { .. }
            | Self::AnswerContact { .. }
            | Self::RemoveContact
            | Self::Block { .. }
            | Self::MarkDelivered { .. }
            | Self::DeleteForMe { .. }
            | Self::ForgetMember
            | Self::Unlist { .. }
            | Self::Hold { .. }
            | Self::EndHold { .. }
            | Self::EndReport { .. }
            | Self::MarkReadFor { .. }
            | Self::Thread { .. }
            | Self::Poll { .. }
            | Self::EditWithMentions { .. }
            | Self::SetPicture { .. }
            | Self::Call { .. }
            | Self::SetLive { .. } => CommandFamily::Other,
        }
    }

    /// The members besides the actor, if the command creates a group.
    pub fn first_members(&self) -> Option<&[UserId]> {
        if let CommandFamily::Creation(members) = self.family() { Some(members) } else { None }
    }

    pub(crate) fn is_report(&self) -> bool {
        matches!(self.family(), CommandFamily::Report)
    }

    /// True for the command by which a backend makes or ends a contact.
    pub(crate) fn sets_contact(&self) -> bool {
        if matches!(self.family(), CommandFamily::BackendContact) {
            return true;
        }
        false
    }

    /// The users whom the command puts into a group without asking them. A role makes a member of a live room's writer.
    pub fn added_users(&self) -> &[UserId] {
        if let Self::SetRole { user, role: Role::Admin | Role::Owner } = self {
            return std::slice::from_ref(user);
        }
        if let Self::Invite { users } = self { users } else { self.first_members().unwrap_or_default() }
    }
}

impl ConversationAction {
    /// A report has none: it quotes what it reports, and only moderators read it.
    pub fn read_text(&mut self) -> Option<ReadText<'_>> {
        let prose = |text| ReadText { text, is_data: false, is_exact: false };
        match self {
            Self::CreateGroup { name: text, .. }
            | Self::ChangeGroup { change: GroupChange::Name(text) | GroupChange::Announcement(text) }
            | Self::SetNickname { nickname: Some(text) }
            | Self::Join { text, .. }
            | Self::AskContact { text } => Some(prose(text)),
            Self::ChangeGroup { change: GroupChange::Attribute { value: Some(text), .. } } => {
                Some(ReadText { is_data: true, ..prose(text) })
            }
            Self::React { reaction, on: true, .. } => Some(ReadText { is_exact: true, ..prose(reaction) }),
            Self::Send { .. }
            | Self::Hold { .. }
            | Self::Edit { .. }
            | Self::EditWithMentions { .. }
            | Self::ChangeGroup { .. }
            | Self::SetNickname { nickname: None }
            | Self::React { on: false, .. }
            | Self::Report { .. }
            | Self::Leave
            | Self::Invite { .. }
            | Self::Kick { .. }
            | Self::SetRole { .. }
            | Self::MarkRead { .. }
            | Self::MarkReadFor { .. }
            | Self::MarkDelivered { .. }
            | Self::Ban { .. }
            | Self::Unban { .. }
            | Self::Mute { .. }
            | Self::Unmute { .. }
            | Self::AnswerJoin { .. }
            | Self::AddInvite { .. }
            | Self::RevokeInvite { .. }
            | Self::Dissolve
            | Self::Recall { .. }
            | Self::Pin { .. }
            | Self::AnswerContact { .. }
            | Self::RemoveContact
            | Self::Block { .. }
            | Self::DeleteForMe { .. }
            | Self::ForgetMember
            | Self::Unlist { .. }
            | Self::EndHold { .. }
            | Self::EndReport { .. }
            | Self::Thread { .. }
            | Self::Poll { .. }
            | Self::SetPicture { .. }
            | Self::Call { .. }
            | Self::SetLive { .. } => None,
            // Only the app's backend creates such a group, and its names are the app's own.
            Self::CreateGroupWith { .. } | Self::ReportWith { .. } | Self::SetContact { .. } | Self::Restore => None,
        }
    }
}
