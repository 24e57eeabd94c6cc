//! Changes of the data that a user stores, as the client sent them. Their texts are sealed before they enter the log.

use chat::arrangement::ArrangeCommand;
use chat::command::{MarksChange, UserCommand};
use chat::ids::{ConversationId, DeviceId, UserId};
use chat::user::{Profile, UserSettings};
use chat::wire::PushTarget;
use node_auth::Identity;
use storage::vault::Destroyed;
use storage::{TextKind, Texts};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum UserDataUpdate {
    Profile(Profile),
    Settings(UserSettings),
    Contact {
        user: UserId,
        remark: String,
        tags: Vec<String>,
    },
    Mark {
        conversation: ConversationId,
        marks: Box<MarksChange>,
        draft: Option<String>,
    },
    /// The address for push notifications to the device.
    Push(Option<PushTarget>),
    Arrange(ArrangeCommand<String>),
}

impl UserDataUpdate {
    /// The conversation that has to be in the user's list for this change.
    pub(super) fn conversation(&self) -> Option<&ConversationId> {
        match self {
            Self::Mark { conversation, .. } | Self::Arrange(ArrangeCommand::Conversation { conversation, .. }) => {
                Some(conversation)
            }
            _ => None,
        }
    }

    pub(super) fn command(
        self,
        texts: &Texts,
        Identity { app, user: own }: &Identity,
        device: &DeviceId,
    ) -> Result<UserCommand, Destroyed> {
        Ok(match self {
            Self::Profile(profile) => {
                let seal = |name: &str, text: String| texts.seal(app, own, TextKind::Profile(name), &text);
                let sealed = profile.try_map(seal)?;
                UserCommand::SetProfile { profile: sealed }
            }
            Self::Settings(settings) => UserCommand::SetSettings { settings },
            Self::Contact { user, remark, tags } => {
                let seal = |kind, text: &str| texts.seal_about(app, (own, &user), kind, text);
                let remark = seal(TextKind::Remark, &remark)?;
                let tags = tags.iter().map(|tag| seal(TextKind::Tag, tag)).collect::<Result<_, _>>()?;
                UserCommand::DescribeContact { user, remark, tags }
            }
            Self::Arrange(command) => UserCommand::Arrange {
                command: command.seal(|id, name| texts.seal(app, own, TextKind::Folder(id), name))?,
            },
            Self::Push(target) => {
                let to_json = |target| serde_json::to_string(&target).expect("plain fields serialize");
                let seal = |target| texts.seal(app, own, TextKind::Push(device), &to_json(target));
                UserCommand::SetPush { device: device.clone(), target: target.map(seal).transpose()? }
            }
            Self::Mark { conversation, marks, draft } => {
                let kind = TextKind::Draft(&conversation);
                let draft = draft.map(|draft| texts.seal(app, own, kind, &draft)).transpose()?;
                UserCommand::Mark { conversation, change: MarksChange { draft, ..*marks } }
            }
        })
    }
}
