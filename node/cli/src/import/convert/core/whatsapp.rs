//! WhatsApp's export of one chat: a text in the language of the phone, with the files beside it.
//!
//! It has no ids. People are known by their names in the phone's contacts, a chat by the name of its file, and a
//! message by its time and author.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use chat::group::GroupKind;
use jiff::tz::TimeZone;
use node_interchange::{GroupLine, UserLine};

use super::draft::{Draft, DraftFile, DraftMessage};
use super::lines::short_id;
use super::omissions::Omitted;
use super::stamps::{DateOrder, PhoneStamp, is_direction};
use super::{mrkdwn, names};

/// An iPhone puts this in front of the words that the app wrote, in every language.
const APP_MARK: char = '\u{200e}';
/// The app's words in English, German, Spanish, French, Portuguese, Italian, Dutch and Russian.
const TITLES: &str = "WhatsApp Chat - |WhatsApp Chat with |WhatsApp Chat mit |WhatsApp-Chat mit |Chat de WhatsApp con |\
    Discussion WhatsApp avec |Conversa do WhatsApp com |Chat WhatsApp con |WhatsApp-chat met |Чат WhatsApp с ";
const ATTACHED: &str = "file attached|datei angehängt|archivo adjunto|fichier joint|arquivo anexado|ficheiro anexado|\
    file allegato|bestand bijgevoegd|файл добавлен";
const NO_MEDIA: &str = "<media omitted>|<medien ausgeschlossen>|<multimedia omitido>|<médias omis>|<mídia oculta>|\
    <arquivo de mídia oculto>|<media omessi>|<media weggelaten>|<без медиафайлов>";
const DELETED: &str = "this message was deleted|you deleted this message|diese nachricht wurde gelöscht|\
    du hast diese nachricht gelöscht|se eliminó este mensaje|eliminaste este mensaje|ce message a été supprimé|\
    vous avez supprimé ce message|mensagem apagada|questo messaggio è stato eliminato|hai eliminato questo messaggio|\
    dit bericht is verwijderd|данное сообщение удалено|вы удалили данное сообщение";
const EDITED: &str = "this message was edited|diese nachricht wurde bearbeitet|se editó este mensaje|\
    ce message a été modifié|mensagem editada|questo messaggio è stato modificato|dit bericht is bewerkt|\
    сообщение изменено";
const LEFT: &str = "left|verlassen|salió|parti|quitté|saiu|abbandonato|verlaten|вышел|покинул";
const REMOVED: &str = "removed|entfernt|eliminó|eliminaste|retiré|removeu|rimosso|verwijderd|удалил|удалили";
/// What follows a name in the notices about disappearing messages, in English.
const TIMER: &str = "updated the message timer. New messages|turned on disappearing messages. New messages|\
    turned off disappearing messages. Tap to|use a default timer for disappearing messages in new chats.|\
    uses a default timer for disappearing messages in new chats.";

/// No date of the chat shows whether its day or its month comes first.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct DateOrderNeeded;

pub(crate) struct WhatsappChat<'a> {
    /// The name of the file, or on an iPhone that of its folder, without an ending.
    pub(crate) title: &'a str,
    pub(crate) path: &'a str,
    pub(crate) time_zone: &'a TimeZone,
    pub(crate) date_order: Option<DateOrder>,
    pub(crate) has_file: &'a dyn Fn(&str) -> bool,
}

struct WhatsappRecord {
    stamp: PhoneStamp,
    /// An iPhone marks the line of a file, also of one that it leaves out.
    is_marked: bool,
    text: String,
}

fn is_among(phrases: &str, text: &str) -> bool {
    let text = text.trim_matches(|c: char| is_direction(c) || c == '.' || c.is_whitespace()).to_lowercase();
    phrases.split('|').any(|phrase| phrase == text)
}

/// A tilde stands before the name of somebody who is not in the contacts.
fn tidy(name: &str) -> String {
    let name = name.replace(is_direction, "").replace('\u{2011}', "-");
    name.trim_start_matches('~').split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Empty if the text is no chat. A time of another form than the first was pasted into a message.
fn records(text: &str) -> Vec<WhatsappRecord> {
    let form = |stamp: &PhoneStamp| (stamp.is_of_iphone, stamp.begins_with_time);
    let mut records: Vec<WhatsappRecord> = Vec::new();
    for line in text.trim_start().lines() {
        let first = records.first().map(|first| form(&first.stamp));
        let read = PhoneStamp::read(line).filter(|(stamp, _)| first.is_none_or(|first| first == form(stamp)));
        match (read, records.last_mut()) {
            (Some((stamp, rest)), _) => {
                let is_marked = stamp.is_of_iphone && line.starts_with(APP_MARK);
                records.push(WhatsappRecord { stamp, is_marked, text: rest.to_owned() });
            }
            (None, Some(last)) => last.text.extend(["\n", line]),
            (None, None) => break,
        }
    }
    records
}

impl WhatsappRecord {
    /// Says why a text with an author is no message: the app has written it.
    fn omitted(&self, author: &str, text: &str) -> Option<Omitted> {
        let words = tidy(text);
        let mut acts = [author, "You"].into_iter().filter_map(|name| words.strip_prefix(name)?.strip_prefix(' '));
        if is_among(DELETED, text) {
            Some(Omitted::DeletedMessage)
        } else if text == "null" && !self.stamp.is_of_iphone {
            // Android writes this for what it cannot export, such as a photo that is shown once.
            Some(Omitted::UnsupportedMessage)
        } else {
            let is_timer = acts.any(|act| TIMER.split('|').any(|phrase| act.starts_with(phrase)));
            (is_timer && !text.contains('\n')).then_some(Omitted::SystemMessage)
        }
    }

    /// The author and the text of a message, or else the words of a notice.
    fn written(&self) -> Result<(String, &str), &str> {
        // A notice may quote the name of a group that has a colon.
        let is_name =
            |name: &str| !name.contains('\n') && name.matches(['"', '“', '”', '„', '«', '»']).count().is_multiple_of(2);
        let (author, text) = self.text.split_once(": ").filter(|(name, _)| is_name(name)).ok_or(self.text.as_str())?;
        let is_of_app = self.stamp.is_of_iphone && !self.is_marked && text.starts_with(APP_MARK);
        let has_content = text.trim_end().contains(['\n', '<']) || text.contains("://") || is_among(DELETED, text);
        if is_of_app && !has_content { Err(text) } else { Ok((tidy(author), text.trim_end())) }
    }
}

impl WhatsappChat<'_> {
    /// Adds nothing if the text is no chat. Returns the paths of the files that were sent in it.
    pub(crate) fn add(&self, text: &str, draft: &mut Draft) -> Result<Vec<String>, DateOrderNeeded> {
        let records = records(text);
        let name = self.name();
        let mut sent = Vec::new();
        if records.is_empty() || draft.chats.contains_key(&name) {
            let why = if records.is_empty() { "it does not begin with a date" } else { "another chat has its name" };
            draft.omit(Omitted::UnsupportedChat, &format!("{}: {why}", self.path));
            return Ok(sent);
        }
        let shown_order = || records.iter().find_map(|record| record.stamp.order());
        let order = self.date_order.or_else(shown_order).ok_or(DateOrderNeeded)?;
        let mut authors = BTreeSet::new();
        let mut numbers: HashMap<String, u64> = HashMap::new();
        for record in &records {
            let local = record.stamp.local(order).or_else(|| record.stamp.local(record.stamp.order()?));
            let time = local.and_then(|local| self.time_zone.to_timestamp(local).ok());
            let Some(time_ms) = time.and_then(|time| u64::try_from(time.as_millisecond()).ok()) else {
                draft.omit(Omitted::UnreadableRecord, &format!("dates in {name}"));
                continue;
            };
            let (author, text) = match record.written() {
                Ok(written) => written,
                Err(notice) => {
                    let notice = tidy(notice);
                    leavers(&notice, &authors).for_each(|user| draft.saw(&name, user, time_ms, false));
                    draft.omit(Omitted::SystemMessage, &format!("{name}: {notice}"));
                    continue;
                }
            };
            let omitted = record.omitted(&author, text);
            let from = short_id(&author);
            let wish = format!("wa-{}", author.trim_start_matches('+').to_lowercase().replace(' ', "-"));
            draft.people.add(UserLine { id: from.clone(), name: author, ..UserLine::default() }, &wish);
            authors.insert(from.clone());
            // Android has no seconds, and the chat may have moved to another phone by the next export.
            let minute = format!("{}-{from}", time_ms / 60_000);
            let number = numbers.entry(minute.clone()).and_modify(|number| *number += 1).or_insert(1);
            let mut message =
                DraftMessage { id: format!("{minute}-{number}"), from, time_ms, ..DraftMessage::default() };
            if let Some(why) = omitted {
                draft.omit(why, &name);
                continue;
            }
            self.fill(&mut message, record, text, draft);
            sent.extend(message.files.iter().flat_map(|file| &file.paths).map(|path| names::normalize(path)));
            draft.add_message(&name, message);
        }
        match authors.iter().collect::<Vec<_>>()[..] {
            [one, other] if authors.contains(&name) => draft.add_private_chat(&name, [one, other]),
            _ => {
                let shown = if authors.contains(&name) { String::new() } else { name.clone() };
                let line = GroupLine { id: name.clone(), name: shown, kind: GroupKind::Work, ..GroupLine::default() };
                draft.add_group(&name, line, BTreeMap::new());
                draft.audience(&name).is_unlisted = true;
                draft.omit(Omitted::EarlierHistory, &name);
            }
        }
        Ok(sent)
    }

    fn name(&self) -> String {
        let title = tidy(self.title);
        tidy(TITLES.split('|').find_map(|words| title.strip_prefix(words)).unwrap_or(&title))
    }

    fn fill(&self, message: &mut DraftMessage, record: &WhatsappRecord, mut text: &str, draft: &mut Draft) {
        let ending = text.strip_suffix('>').and_then(|text| text.rsplit_once('<'));
        if let Some((before, _)) = ending.filter(|(_, words)| is_among(EDITED, words)) {
            text = before;
            message.edited_ms = Some(message.time_ms);
        }
        let mut lines = Vec::new();
        for line in text.lines() {
            let Some((caption, name)) = self.attached(line, record.stamp.is_of_iphone) else {
                lines.push(line);
                continue;
            };
            lines.push(caption);
            let id = format!("{}/{}/{}", self.name(), message.id, message.files.len());
            message.files.push(DraftFile {
                id,
                name: name.to_owned(),
                paths: vec![self.beside(name)],
                ..DraftFile::default()
            });
        }
        let is_left_out =
            record.is_marked && text.contains(APP_MARK) || lines.iter().any(|line| is_among(NO_MEDIA, line));
        if is_left_out && message.files.is_empty() {
            draft.omit(Omitted::MissingFile, &format!("media in {}", self.name()));
        }
        message.content = mrkdwn::of_whatsapp(lines.join("\n").replace(APP_MARK, "").trim(), draft);
    }

    fn beside(&self, name: &str) -> String {
        format!("{}/{name}", names::split(self.path).0)
    }

    /// The caption and the name in `caption <attached: name>` or `name (file attached)`.
    fn attached<'l>(&self, line: &'l str, is_of_iphone: bool) -> Option<(&'l str, &'l str)> {
        let is_blank = |c: char| is_direction(c) || c.is_whitespace();
        let line = line.trim_end_matches(is_blank);
        let (caption, name, is_certain) = if is_of_iphone {
            let (caption, words) = line.strip_suffix('>')?.rsplit_once('<')?;
            (caption, words.split_once([':', '：'])?.1, caption.ends_with(is_direction))
        } else {
            let (name, words) = line.strip_suffix(')')?.rsplit_once('(')?;
            ("", name, is_among(ATTACHED, words))
        };
        let name = name.trim_matches(is_blank);
        // Anybody can type such a line, and must not get another chat or its files by it.
        let is_chat = name == "_chat.txt" || name.contains("WhatsApp") && name.ends_with(".txt");
        let is_allowed = !is_chat && !name.contains(['/', '\\']);
        (is_allowed && (is_certain || (self.has_file)(&self.beside(name)))).then_some((caption, name))
    }
}

/// The authors of whom a notice says that they have left or were removed.
fn leavers<'a>(notice: &'a str, authors: &'a BTreeSet<String>) -> impl Iterator<Item = &'a String> {
    let says = |words| notice.split(|c: char| !c.is_alphabetic()).any(|word| is_among(words, word));
    let named_at = move |at: usize| {
        let is_whole = |rest: &str| !rest.starts_with(char::is_alphanumeric);
        let named = authors.iter().filter(|name| notice[at..].strip_prefix(name.as_str()).is_some_and(is_whole));
        named.max_by_key(|name| name.len())
    };
    let actor = named_at(0);
    let is_removal = says(REMOVED);
    let words = notice.match_indices([' ', '~']).map(|(at, _)| at + 1);
    let removed = words.filter(move |at| is_removal && *at > actor.map_or(0, String::len)).filter_map(named_at);
    actor.filter(|_| says(LEFT) || notice.ends_with(" was removed")).into_iter().chain(removed)
}
