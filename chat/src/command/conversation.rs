//! Commands for a conversation. One enum has both forms: plain on the way from the user to the conversation's leader,
//! and with sealed texts in the log.

use std::fmt::Debug;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::body::plain_body;
use crate::call::CallCommand;
use crate::codec::{self, Kind};
use crate::event::{BodyKind, InThread, Mentions, Relations, Role, SealedBody};
use crate::group::{GroupChange, GroupKind};
use crate::ids::{ClientMsgId, UserId};
use crate::metadata::{self, Metadata};
use crate::original::Original;
use crate::poll::PollCommand;
use crate::sealed::SealedText;
use crate::wire::Body;

/// A part of a command whose type depends on the form.
pub trait Part: Debug + Clone + PartialEq + Eq + Serialize + DeserializeOwned {}

impl<T: Debug + Clone + PartialEq + Eq + Serialize + DeserializeOwned> Part for T {}

/// The types of a command's user data.
pub trait Form: Debug + Clone + PartialEq + Eq {
    /// A digest of the body. The same message id with another digest is a conflict.
    type Digest: Part;
    type Body: Part;
    type Text: Part;
    /// The message that an edit or recall refers to.
    type Original: Part;
}

/// The form in the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SealedForm;

impl Form for SealedForm {
    type Digest = [u8; 16];
    type Body = SealedBody;
    type Text = SealedText;
    /// Boxed because commands are moved often, and few refer to another message.
    type Original = Box<Original>;
}

/// The form that a user sends. It is transmitted between nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlainForm;

impl Form for PlainForm {
    type Digest = ();
    type Body = PlainBody;
    type Text = String;
    /// The seq of the message.
    type Original = u64;
}

/// A message's body before it is sealed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlainBody {
    pub kind: BodyKind,
    pub bytes: Bytes,
}

impl From<Body> for PlainBody {
    fn from(body: Body) -> Self {
        let (kind, bytes) = plain_body(body);
        Self { kind, bytes }
    }
}

impl PlainBody {
    /// Adds the app's metadata to a body that has none.
    pub fn with_metadata(self, metadata: Option<&Metadata>) -> Self {
        Self { kind: self.kind, bytes: metadata::join(metadata, self.bytes) }
    }

    /// Another body with the metadata of this one.
    pub fn replaced_by(&self, body: Self) -> Self {
        body.with_metadata(metadata::read(&self.bytes).as_ref())
    }
}

/// A command in the form that users send.
pub type ConversationAction = ConversationCommand<PlainForm>;

/// The order of variants and fields is the format in the log and between nodes. New ones go last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ConversationCommand<F: Form = SealedForm> {
    Send {
        client_msg_id: ClientMsgId,
        digest: F::Digest,
        body: F::Body,
        relations: Option<Box<Relations>>,
    },
    /// Creates the group with the actor as owner. A repetition returns the seq of the first creation.
    CreateGroup {
        name: String,
        members: Vec<UserId>,
        kind: GroupKind,
    },
    /// `invite` is a hash of an invite's code. `text` is a message to the admins if they must approve.
    Join {
        invite: Option<[u8; 32]>,
        text: F::Text,
    },
    Leave,
    /// Ignores users who are members already. If all are, the outcome is `AlreadyMember`.
    Invite {
        users: Vec<UserId>,
    },
    Kick {
        user: UserId,
    },
    /// Making another member the owner makes the current owner an admin.
    SetRole {
        user: UserId,
        role: Role,
    },
    MarkRead {
        seq: u64,
    },
    ChangeGroup {
        change: GroupChange,
    },
    /// Without a duration the ban is permanent. Users who are not members can also be banned.
    Ban {
        user: UserId,
        duration_ms: Option<u64>,
    },
    Unban {
        user: UserId,
    },
    Mute {
        user: UserId,
        duration_ms: Option<u64>,
    },
    Unmute {
        user: UserId,
    },
    /// Sets or removes the actor's own nickname.
    SetNickname {
        nickname: Option<F::Text>,
    },
    /// Accepts or refuses a join request.
    AnswerJoin {
        user: UserId,
        accept: bool,
    },
    /// Adding the same code again changes nothing.
    AddInvite {
        code: [u8; 32],
        life_ms: u64,
        uses: u32,
    },
    RevokeInvite {
        code: [u8; 32],
    },
    Dissolve,
    /// Replaces the body of one of the actor's own messages. Ids and digests work as for messages.
    Edit {
        original: F::Original,
        client_msg_id: ClientMsgId,
        digest: F::Digest,
        body: F::Body,
    },
    Recall {
        original: F::Original,
    },
    React {
        seq: u64,
        reaction: String,
        on: bool,
    },
    Pin {
        seq: u64,
        on: bool,
    },
    /// Requests to become a contact of the other user. The private conversation may not exist yet.
    AskContact {
        text: F::Text,
    },
    AnswerContact {
        accept: bool,
    },
    RemoveContact,
    Block {
        on: bool,
    },
    /// All events up to `seq` have arrived on the actor's devices.
    MarkDelivered {
        seq: u64,
    },
    /// Hides these events from the actor.
    DeleteForMe {
        first: u64,
        last: u64,
    },
    /// Feature level 4: removes the actor, who was erased. Only the node that processes erasures proposes this.
    ForgetMember,
    /// Feature level 5: the actor's list is full, and the conversation had no event since `head`. Only the node that
    /// maintains the lists proposes this.
    Unlist {
        head: u64,
    },
    /// Feature level 5: holds a message until a moderator has reviewed it. `filter` is the filter that held it.
    Hold {
        client_msg_id: ClientMsgId,
        digest: F::Digest,
        body: F::Body,
        relations: Option<Box<Relations>>,
        filter: String,
    },
    /// Feature level 5: reports a message to the app's moderators.
    Report {
        seq: u64,
        text: F::Text,
    },
    /// Feature level 5: ends the review of the actor's held message. Only the app's moderation proposes this.
    EndHold {
        client_msg_id: ClientMsgId,
    },
    /// Feature level 5: ends the review of the actor's report.
    EndReport {
        seq: u64,
    },
    /// Feature level 6: like `MarkRead`, but only these members learn of it.
    MarkReadFor {
        seq: u64,
        viewers: Vec<UserId>,
    },
    /// Feature level 6: changes the actor's part in the thread of the message at `thread`.
    Thread {
        thread: u64,
        change: ThreadChange,
    },
    /// Feature level 6.
    Poll {
        command: PollCommand,
    },
    /// Feature level 7: like `Edit`, and replaces the message's mentions.
    EditWithMentions {
        original: F::Original,
        client_msg_id: ClientMsgId,
        digest: F::Digest,
        body: F::Body,
        mentions: Box<Mentions>,
    },
    /// Feature level 7: stores the group's picture, and makes its attribute `avatar` refer to it.
    SetPicture {
        picture: F::Text,
    },
    /// Feature level 7. A call starts with `Send`.
    Call {
        command: CallCommand,
    },
    /// Feature level 7: makes the group a live room that accepts `rate` messages a second. Without a rate, it ends that.
    SetLive {
        rate: Option<u32>,
    },
    /// Feature level 9: creates a group with these settings. If the actor is the app itself, the group has no owner.
    CreateGroupWith {
        name: String,
        members: Vec<UserId>,
        kind: GroupKind,
        settings: Vec<GroupChange>,
    },
    /// Feature level 9: a report with the message as the conversation's leader has read it.
    ReportWith {
        seq: u64,
        text: F::Text,
        message: Box<crate::event::ReportedMessage>,
    },
    /// Feature level 10: the app's backend makes the two users contacts, or ends their contact and any request.
    SetContact {
        on: bool,
    },
    /// Feature level 10: the app reopens a dissolved group.
    Restore,
}

/// A change of a member's part in a thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ThreadChange {
    Follow,
    Leave,
    /// The member has read the answers up to `seq`.
    Read {
        seq: u64,
    },
}

impl<F: Form> ConversationCommand<F> {
    /// Returns true if repeating the command after an unknown outcome changes nothing and has the same result.
    pub fn repeatable(&self) -> bool {
        self.first_members().is_some()
            || self.is_report()
            || self.sets_contact()
            || matches!(
                self,
                Self::Send { .. }
                    | Self::MarkRead { .. }
                    | Self::ChangeGroup { .. }
                    | Self::SetPicture { .. }
                    | Self::Poll { .. }
                    | Self::Call { .. }
                    | Self::SetLive { .. }
                    | Self::Unban { .. }
                    | Self::Unmute { .. }
                    | Self::SetNickname { .. }
                    | Self::RevokeInvite { .. }
                    | Self::Edit { .. }
                    | Self::EditWithMentions { .. }
                    | Self::Recall { .. }
                    | Self::AskContact { .. }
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
            )
    }

    /// Returns true if other users see something new from the actor.
    pub fn is_visible_to_others(&self) -> bool {
        self.reach() == super::Reach::Shows
    }

    /// Returns true if the command only moves a read or delivery position.
    pub fn is_receipt(&self) -> bool {
        self.reach() == super::Reach::Receipt
    }

    /// Returns true for an answer in a thread, and for a change of a member's part in one.
    pub fn is_about_thread(&self) -> bool {
        match self {
            Self::Send { relations: Some(relations), .. } | Self::Hold { relations: Some(relations), .. } => {
                relations.thread.is_some()
            }
            other => matches!(other, Self::Thread { .. }),
        }
    }

    /// Returns true if the command may change the members or their roles.
    pub fn changes_members(&self) -> bool {
        self.first_members().is_some()
            || matches!(
                self,
                Self::Join { .. }
                    | Self::Leave
                    | Self::Invite { .. }
                    | Self::Kick { .. }
                    | Self::Ban { .. }
                    | Self::AnswerJoin { .. }
                    | Self::SetRole { .. }
                    | Self::ChangeGroup { change: GroupChange::Join(_) }
                    | Self::ForgetMember
            )
    }

    /// Returns true if a live room accepts the command from a user who is no member, and makes the user one.
    pub fn admits_to_live_room(&self) -> bool {
        matches!(self, Self::Send { .. } | Self::Hold { .. }) || self.is_report()
    }

    /// Returns true for commands about the relation of two users. Their private conversation may not exist yet.
    pub fn is_about_contact(&self) -> bool {
        matches!(self, Self::AskContact { .. } | Self::AnswerContact { .. } | Self::RemoveContact | Self::Block { .. })
            || self.sets_contact()
    }

    /// The id by which a repeated message or edit is recognized.
    pub fn client_msg_id(&self) -> Option<ClientMsgId> {
        match self {
            Self::Send { client_msg_id, .. }
            | Self::Edit { client_msg_id, .. }
            | Self::EditWithMentions { client_msg_id, .. }
            | Self::Hold { client_msg_id, .. } => Some(*client_msg_id),
            _ => None,
        }
    }

    /// Users whose accounts must exist before the command is proposed.
    pub fn required_users(&self) -> &[UserId] {
        match self {
            Self::Invite { users } => users,
            Self::Ban { user, .. } => std::slice::from_ref(user),
            other => other.first_members().unwrap_or_default(),
        }
    }
}

/// Seals a user's texts for the log. Returns none if the user's key was destroyed.
pub trait SealTexts {
    fn seal_body(&self, client_msg_id: ClientMsgId, body: &PlainBody) -> Option<([u8; 16], SealedBody)>;
    /// Seals a text for the users who decide about a request.
    fn seal_request(&self, text: &str) -> Option<SealedText>;
    fn seal_nickname(&self, text: &str) -> Option<SealedText>;
    fn seal_picture(&self, url: &str) -> Option<SealedText>;
}

impl ConversationAction {
    pub fn send(client_msg_id: ClientMsgId, body: impl Into<PlainBody>, relations: Option<Box<Relations>>) -> Self {
        Self::Send { client_msg_id, digest: (), body: body.into(), relations }
    }

    /// Makes an edit replace the message's mentions, or keep them if there are none. Other actions stay as they are.
    pub fn replacing_mentions(self, mentions: Option<Mentions>) -> Self {
        match self {
            Self::Edit { original, client_msg_id, body, .. }
            | Self::EditWithMentions { original, client_msg_id, body, .. } => match mentions.map(Box::new) {
                Some(mentions) => Self::EditWithMentions { original, client_msg_id, digest: (), body, mentions },
                None => Self::Edit { original, client_msg_id, digest: (), body },
            },
            other => other,
        }
    }

    /// The seq of the message that must be read from the log before this command can be proposed.
    pub fn original(&self) -> Option<u64> {
        match self {
            Self::Edit { original, .. } | Self::EditWithMentions { original, .. } | Self::Recall { original } => {
                Some(*original)
            }
            _ => None,
        }
    }

    /// Data besides the body that is part of the digest. The same message id with other data is a conflict.
    pub fn digested_context(&self) -> Bytes {
        match self {
            Self::Send { relations: Some(relations), .. } | Self::Hold { relations: Some(relations), .. } => {
                let encoded = match relations.thread_seq() {
                    // Only the first attempt may name the author of the first message.
                    Some(first) => {
                        let thread = Some(InThread::new(first));
                        codec::encode(Kind::Entry, &Relations { thread, ..Relations::clone(relations) })
                    }
                    None => codec::encode(Kind::Entry, relations),
                };
                encoded.expect("relations are smaller than the entry they go into")
            }
            Self::Edit { original, .. } | Self::EditWithMentions { original, .. } => {
                Bytes::copy_from_slice(&original.to_be_bytes())
            }
            _ => Bytes::new(),
        }
    }

    /// Converts the command to the form in the log. Returns none if a required message is missing, the text cannot be
    /// sealed, or users may not send the command.
    pub fn seal(self, original: Option<Original>, sealer: &impl SealTexts) -> Option<ConversationCommand> {
        use ConversationCommand as C;
        Some(match self {
            Self::Send { client_msg_id, digest: (), body, relations } => {
                let (digest, body) = sealer.seal_body(client_msg_id, &body)?;
                C::Send { client_msg_id, digest, body, relations }
            }
            Self::Edit { original: _, client_msg_id, digest: (), body } => {
                let (digest, body) = sealer.seal_body(client_msg_id, &body)?;
                C::Edit { original: Box::new(original?), client_msg_id, digest, body }
            }
            Self::EditWithMentions { original: _, client_msg_id, digest: (), body, mentions } => {
                let (digest, body) = sealer.seal_body(client_msg_id, &body)?;
                C::EditWithMentions { original: Box::new(original?), client_msg_id, digest, body, mentions }
            }
            Self::Recall { original: _ } => C::Recall { original: Box::new(original?) },
            Self::Join { invite, text } => C::Join { invite, text: sealer.seal_request(&text)? },
            Self::AskContact { text } => C::AskContact { text: sealer.seal_request(&text)? },
            Self::SetNickname { nickname: None } => C::SetNickname { nickname: None },
            Self::SetNickname { nickname: Some(name) } => {
                C::SetNickname { nickname: Some(sealer.seal_nickname(&name)?) }
            }
            Self::CreateGroup { name, members, kind } => C::CreateGroup { name, members, kind },
            Self::SetPicture { picture } => C::SetPicture { picture: sealer.seal_picture(&picture)? },
            Self::Leave => C::Leave,
            Self::Invite { users } => C::Invite { users },
            Self::Kick { user } => C::Kick { user },
            Self::SetRole { user, role } => C::SetRole { user, role },
            Self::MarkRead { seq } => C::MarkRead { seq },
            Self::ChangeGroup { change } => C::ChangeGroup { change },
            Self::Ban { user, duration_ms } => C::Ban { user, duration_ms },
            Self::Unban { user } => C::Unban { user },
            Self::Mute { user, duration_ms } => C::Mute { user, duration_ms },
            Self::Unmute { user } => C::Unmute { user },
            Self::AnswerJoin { user, accept } => C::AnswerJoin { user, accept },
            Self::AddInvite { code, life_ms, uses } => C::AddInvite { code, life_ms, uses },
            Self::RevokeInvite { code } => C::RevokeInvite { code },
            Self::Dissolve => C::Dissolve,
            Self::React { seq, reaction, on } => C::React { seq, reaction, on },
            Self::Pin { seq, on } => C::Pin { seq, on },
            Self::AnswerContact { accept } => C::AnswerContact { accept },
            Self::RemoveContact => C::RemoveContact,
            Self::Block { on } => C::Block { on },
            Self::SetContact { on } => C::SetContact { on },
            Self::Restore => C::Restore,
            Self::MarkDelivered { seq } => C::MarkDelivered { seq },
            Self::MarkReadFor { seq, viewers } => C::MarkReadFor { seq, viewers },
            Self::Thread { thread, change } => C::Thread { thread, change },
            Self::Poll { command: PollCommand::Due { .. } } | Self::Call { command: CallCommand::Due { .. } } => {
                return None;
            }
            Self::Poll { command } => C::Poll { command },
            Self::Call { command } => C::Call { command },
            Self::SetLive { rate } => C::SetLive { rate },
            Self::DeleteForMe { first, last } => C::DeleteForMe { first, last },
            Self::Hold { client_msg_id, digest: (), body, relations, filter } => {
                let (digest, body) = sealer.seal_body(client_msg_id, &body)?;
                C::Hold { client_msg_id, digest, body, relations, filter }
            }
            Self::Report { seq, text } => C::Report { seq, text: sealer.seal_request(&text)? },
            Self::ReportWith { seq, text, message } => {
                C::ReportWith { seq, text: sealer.seal_request(&text)?, message }
            }
            Self::CreateGroupWith { name, members, kind, settings } => {
                C::CreateGroupWith { name, members, kind, settings }
            }
            Self::ForgetMember | Self::Unlist { .. } | Self::EndHold { .. } | Self::EndReport { .. } => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    /// Some commands in version 3 of the protocol between nodes.
    #[derive(Serialize)]
    enum Released {
        Send { client_msg_id: ClientMsgId, kind: BodyKind, plain: Bytes, relations: Option<Box<Relations>> },
        CreateGroup { name: String, members: Vec<UserId>, kind: GroupKind },
        Join { invite: Option<[u8; 32]>, text: String },
    }

    /// The edit command, which has index 18.
    #[derive(Serialize)]
    struct ReleasedEdit {
        variant: u8,
        seq: u64,
        client_msg_id: ClientMsgId,
        kind: BodyKind,
        plain: Bytes,
    }

    #[test]
    fn a_repeated_first_answer_is_the_same_message_and_one_in_another_thread_is_not() {
        let context = |first, first_author| {
            let relations = Relations { thread: Some(InThread { first, first_author }), ..Relations::default() };
            let body = Body::Text { text: "yes".to_owned() };
            ConversationAction::send(ClientMsgId(Uuid::nil()), body, Some(Box::new(relations))).digested_context()
        };
        assert_eq!(context(7, UserId::new("bob").ok()), context(7, None));
        assert_ne!(context(7, None), context(8, None));
    }

    #[test]
    fn the_plain_form_crosses_between_nodes_as_in_earlier_releases() {
        let encoded = |action: &ConversationAction| codec::encode(Kind::Peer, action).unwrap();
        let client_msg_id = ClientMsgId(Uuid::from_u128(5));
        let plain = Bytes::from_static("grüßt".as_bytes());
        let body = PlainBody { kind: BodyKind::Action, bytes: plain.clone() };
        let kind = body.kind;

        let sent = Released::Send { client_msg_id, kind, plain: plain.clone(), relations: None };
        let now = ConversationAction::send(client_msg_id, body.clone(), None);
        assert_eq!(encoded(&now), codec::encode(Kind::Peer, &sent).unwrap());

        let name = "Team".to_owned();
        let members = vec![UserId::new("bob").unwrap()];
        let made = Released::CreateGroup { name: name.clone(), members: members.clone(), kind: GroupKind::Public };
        let now = ConversationAction::CreateGroup { name, members, kind: GroupKind::Public };
        assert_eq!(encoded(&now), codec::encode(Kind::Peer, &made).unwrap());

        let joined = Released::Join { invite: Some([7; 32]), text: "let me in".to_owned() };
        let now = ConversationAction::Join { invite: Some([7; 32]), text: "let me in".to_owned() };
        assert_eq!(encoded(&now), codec::encode(Kind::Peer, &joined).unwrap());

        let edited = ReleasedEdit { variant: 18, seq: 300, client_msg_id, kind, plain };
        let now = ConversationAction::Edit { original: 300, client_msg_id, digest: (), body };
        assert_eq!(encoded(&now), codec::encode(Kind::Peer, &edited).unwrap());
    }
}
