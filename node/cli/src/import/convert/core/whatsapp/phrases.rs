//! The words that WhatsApp itself writes into a chat, and how it spells names.

use crate::import::convert::core::stamps::is_direction;

pub(super) const QUOTES: [char; 6] = ['"', '“', '”', '„', '«', '»'];
/// An iPhone puts this in front of the words that the app wrote, in every language.
pub(super) const APP_MARK: char = '\u{200e}';
/// The app's words in English, German, Spanish, French, Portuguese, Italian, Dutch and Russian.
pub(super) const TITLES: &str = "WhatsApp Chat - |WhatsApp Chat with |WhatsApp Chat mit |WhatsApp-Chat mit |Chat de WhatsApp con |\
    Discussion WhatsApp avec |Conversa do WhatsApp com |Chat WhatsApp con |WhatsApp-chat met |Чат WhatsApp с ";
pub(super) const ATTACHED: &str = "file attached|datei angehängt|archivo adjunto|fichier joint|arquivo anexado|ficheiro anexado|\
    file allegato|bestand bijgevoegd|файл добавлен";
pub(super) const NO_MEDIA: &str = "<media omitted>|<medien ausgeschlossen>|<multimedia omitido>|<médias omis>|<mídia oculta>|\
    <arquivo de mídia oculto>|<media omessi>|<media weggelaten>|<без медиафайлов>";
const DELETED: &str = "this message was deleted|you deleted this message|diese nachricht wurde gelöscht|\
    du hast diese nachricht gelöscht|se eliminó este mensaje|eliminaste este mensaje|ce message a été supprimé|\
    vous avez supprimé ce message|mensagem apagada|questo messaggio è stato eliminato|hai eliminato questo messaggio|\
    dit bericht is verwijderd|данное сообщение удалено|вы удалили данное сообщение";
pub(super) const EDITED: &str = "this message was edited|diese nachricht wurde bearbeitet|se editó este mensaje|\
    ce message a été modifié|mensagem editada|questo messaggio è stato modificato|dit bericht is bewerkt|\
    сообщение изменено";
const CALLS: &str = "voice call|video call|missed voice call|missed video call|missed group voice call|\
    missed group video call|sprachanruf|videoanruf|verpasster sprachanruf|verpasster videoanruf";
/// What follows a name in the notices about disappearing messages, in English.
const TIMER: &str = "updated the message timer. New messages|turned on disappearing messages. New messages|\
    turned off disappearing messages. Tap to|use a default timer for disappearing messages in new chats.|\
    uses a default timer for disappearing messages in new chats.";
/// Words that show an English or a German phone, also in a chat that nobody has joined or left.
const KNOWN_WORDS: [&str; 4] = ["end-to-end encrypt", " changed ", " added ", "Ende-zu-Ende"];

/// The subjects that a notice quotes do not count.
pub(super) fn has_known_words(notice: &str) -> bool {
    let own_words = notice.split(QUOTES).next().unwrap_or_default();
    KNOWN_WORDS.into_iter().any(|words| own_words.contains(words))
}

pub(super) fn is_among(phrases: &str, text: &str) -> bool {
    let text = text.trim_matches(|c: char| is_direction(c) || c == '.' || c.is_whitespace()).to_lowercase();
    phrases.split('|').any(|phrase| phrase == text)
}

/// The operator may type a name in small letters, and without its tilde.
pub(super) fn is_same_name(one: &str, other: &str) -> bool {
    tidy(one).to_lowercase() == tidy(other).to_lowercase()
}

pub(super) fn is_call(text: &str) -> bool {
    is_among(CALLS, text.split([',', '.']).next().unwrap_or_default())
}

pub(super) fn is_deleted(text: &str) -> bool {
    is_among(DELETED, text)
}

/// It stands behind the name of the chat, and has no mark once an editor has saved the file.
pub(super) fn is_encryption_notice(text: &str) -> bool {
    text.starts_with("Messages and calls are end-to-end encrypted. No one outside of this chat, not even WhatsApp,")
}

/// Android writes these notices as messages of the person who has set the timer.
pub(super) fn is_timer_notice(author: &str, text: &str) -> bool {
    let words = tidy(text);
    let mut acts = [author, "You"].into_iter().filter_map(|name| words.strip_prefix(name)?.strip_prefix(' '));
    acts.any(|act| TIMER.split('|').any(|phrase| act.starts_with(phrase))) && !text.contains('\n')
}

/// A text without direction marks, and with plain hyphens and single spaces.
fn plain(text: &str) -> String {
    let text = text.replace(is_direction, "").replace('\u{2011}', "-");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// One spelling of a text with names. A tilde stands directly before the name of somebody who is not in the contacts.
pub(super) fn spelled(text: &str) -> String {
    plain(text).replace("~ ", "~")
}

/// A name without its tilde.
pub(super) fn tidy(name: &str) -> String {
    plain(name).trim_start_matches('~').trim_start().to_owned()
}
