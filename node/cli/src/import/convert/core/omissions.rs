//! What a conversion leaves out or changes, counted and named.

use std::collections::BTreeMap;

use serde::Serialize;

/// Names that are kept for each reason. Further things are only counted.
const NAMES: usize = 20_000;
const NAME_CHARS: usize = 200;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Omitted {
    NoReader,
    OwnMessagesOnly,
    TypedLine,
    DisorderedLine,
    DoubtfulNotice,
    UnknownNotice,
    Namesakes,
    SharedName,
    UnknownYou,
    SilentMember,
    DamagedFile,
    UnreadableRecord,
    UnknownFile,
    UnlistedFolder,
    MissingFolder,
    UnsupportedChat,
    EncryptedMessage,
    ErasedAuthor,
    UnsupportedMessage,
    ThirdAuthor,
    DeletedMessage,
    SystemMessage,
    RepeatedMessage,
    ChangeWithoutMessage,
    Simplified,
    FailedDownload,
    DownloadsOff,
    ForeignHost,
    MissingFile,
    LargeFile,
    UnlistedUser,
    EarlierHistory,
    AnonymousReaction,
    CustomEmoji,
    LostReaction,
    LostPart,
    ThreadWithoutStart,
    ReplyWithoutMessage,
    OtherReaders,
    DeactivatedReaders,
    AppointedOwner,
    NoOwner,
    ChangedRight,
}

impl Omitted {
    pub(crate) fn description(self) -> &'static str {
        match self {
            Self::NoReader => "Groups whose history nobody could read",
            Self::OwnMessagesOnly => "Groups in which only the exporting account writes. Export each from its own menu",
            Self::TypedLine => "Lines that look like messages, and stay in the one above. If they are: --trust-lines",
            Self::DisorderedLine => {
                "Messages dated earlier than the one above them. Their senders are not added as members. If one was pasted, put a space before its \
                 line"
            }
            Self::DoubtfulNotice => "Texts that are left out as the app's own. If people wrote them: --trust-lines",
            Self::UnknownNotice => "Notices about two people that are not understood. Each may have joined or left",
            Self::Namesakes => {
                "People with the same name, who are kept separate. If they are one person: --same-person"
            }
            Self::SharedName => "Names that may be those of several people, who become one. Rename them in the file",
            Self::UnknownYou => "Notices about the phone's user, whose name is not known. Give it with --me",
            Self::SilentMember => "Members who never wrote, and are left out. --silent-members adds them",
            Self::DamagedFile => {
                "Files of the export that are missing, damaged or cut short. Their readable part is kept"
            }
            Self::UnreadableRecord => "Records that cannot be read",
            Self::UnknownFile => "Files of the export that the converter does not read",
            Self::UnlistedFolder => "Files with messages of conversations that the export does not list",
            Self::MissingFolder => "Conversations for which the export has no messages",
            Self::UnsupportedChat => "Conversations that cannot be converted",
            Self::EncryptedMessage => "Encrypted messages: only the devices of the members have their keys",
            Self::ErasedAuthor => "Messages of users who were erased",
            Self::UnsupportedMessage => "Messages of a kind that cannot be converted",
            Self::ThirdAuthor => "Messages of a third author, such as a bot, in a private chat of two",
            Self::DeletedMessage => "Messages that were deleted",
            Self::SystemMessage => "Notices of the service, for example that a user has joined",
            Self::RepeatedMessage => "Duplicates of a message",
            Self::ChangeWithoutMessage => "Edits, reactions and pins of messages that are deleted or not in the export",
            Self::Simplified => "Messages that become plain text",
            Self::FailedDownload => "Files whose download failed. Run the command again to repeat it",
            Self::DownloadsOff => "Files that were not downloaded because of --no-downloads",
            Self::ForeignHost => "Files on other hosts than those of the source. --file-host allows a host",
            Self::MissingFile => "Files that the source does not have or refuses to serve",
            Self::LargeFile => "Files that are larger than --max-file-mib",
            Self::UnlistedUser => {
                "Users that the export does not list. Their messages are kept, with deactivated accounts"
            }
            Self::EarlierHistory => "Groups that once hid earlier messages from new members. They still hide them here",
            Self::AnonymousReaction => "Reactions whose users the export does not name",
            Self::CustomEmoji => "Reactions with custom emoji. They show the name of the emoji, if it has one",
            Self::LostReaction => "Reactions to messages that are left out",
            Self::LostPart => "Fields, blocks and formats that are left out of records which are kept",
            Self::ThreadWithoutStart => "Threads whose first message is missing. Their first reply takes its place",
            Self::ReplyWithoutMessage => "Replies to messages that are not converted. They stand alone",
            Self::OtherReaders => "Groups whose readers may differ from those at the source. readers.txt has both",
            Self::DeactivatedReaders => "Conversations whose members are all deactivated",
            Self::AppointedOwner => "Admins who become owners, because the export has no active owner of the group",
            Self::NoOwner => "Groups without an owner, because no member manages them. campanile group role names one",
            Self::ChangedRight => "Other permissions that change",
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Omissions(BTreeMap<Omitted, OmissionCount>);

#[derive(Debug, Default)]
pub(crate) struct OmissionCount {
    pub(crate) count: u64,
    pub(crate) names: BTreeMap<String, u64>,
}

impl Omissions {
    pub(crate) fn add(&mut self, why: Omitted, name: &str, count: u64) {
        if count == 0 {
            return;
        }
        let counted = self.0.entry(why).or_default();
        counted.count = counted.count.saturating_add(count);
        let name = one_line(name);
        if counted.names.len() < NAMES || counted.names.contains_key(&name) {
            let of_name = counted.names.entry(name).or_default();
            *of_name = of_name.saturating_add(count);
        }
    }

    /// For a fact that many records repeat.
    pub(crate) fn add_once(&mut self, why: Omitted, name: &str) {
        if self.0.get(&why).is_none_or(|counted| !counted.names.contains_key(&one_line(name))) {
            self.add(why, name, 1);
        }
    }

    pub(crate) fn count(&self, why: Omitted) -> u64 {
        self.0.get(&why).map_or(0, |counted| counted.count)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (Omitted, &OmissionCount)> {
        self.0.iter().map(|(why, counted)| (*why, counted))
    }
}

/// A text of the export for a line of a file that the operator reads in a terminal.
pub(crate) fn one_line(text: &str) -> String {
    let shown = |c: char| if crate::shared::output::is_terminal_control(c) { ' ' } else { c };
    text.chars().take(NAME_CHARS).map(shown).collect()
}
