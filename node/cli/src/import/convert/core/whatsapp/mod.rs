//! WhatsApp's export of one chat: a text in the language of the phone, with the files beside it.
//!
//! It has no ids. People are known by their names in the phone's contacts, a chat by the name of its file, and a
//! message by its time and author.
//!
//! - `records`: where messages begin. `notices`, `phrases`: what the app has written. `members`: who is who.

mod members;
mod notices;
mod phrases;
mod records;
#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, HashMap, VecDeque};

use clap::Args;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

use self::members::ChatMembers;
pub(crate) use self::members::report_namesakes;
use self::notices::{GroupNotice, NoticeAct};
use self::phrases::{
    APP_MARK, ATTACHED, EDITED, NO_MEDIA, TITLES, has_known_words, is_among, is_deleted, is_same_name, is_timer_notice,
    tidy,
};
use self::records::{ChatTranscript, PASTED_LINES, WhatsappRecord};
pub(crate) use self::records::{DateProblem, read_chat};
use super::draft::{Draft, DraftFile, DraftMessage};
use super::json::RECORD_BYTES;
use super::lines::short_id;
use super::omissions::Omitted;
use super::stamps::{DateOrder, is_direction};
use super::{mrkdwn, names};

/// A message that goes back less than this stays at its place in the file.
const LATE_DELIVERY: SignedDuration = SignedDuration::from_hours(2);

/// What the operator knows, and the export does not show.
#[derive(Debug, Default, Args)]
pub(crate) struct WhatsappChoices {
    /// Order of day, month and year [default: the one that the dates show]
    #[arg(long, value_name = "ORDER")]
    pub(crate) date_order: Option<DateOrder>,
    /// Name of the phone's user, whom notices call "you"
    #[arg(long, value_name = "NAME")]
    pub(crate) me: Option<String>,
    /// All who have this name, with or without a tilde, are one person. Can be repeated
    #[arg(long, value_name = "NAME")]
    pub(crate) same_person: Vec<String>,
    /// In this chat, treat each line that looks like a message as one. Can be repeated
    #[arg(long, value_name = "CHAT")]
    pub(crate) trust_lines: Vec<String>,
    /// Also make members of those who have joined a group and never written in it
    #[arg(long)]
    pub(crate) silent_members: bool,
}

impl WhatsappChoices {
    fn trusts(&self, chat: &str) -> bool {
        self.trust_lines.iter().any(|trusted| is_same_name(trusted, chat))
    }
}

pub(crate) struct WhatsappChat<'a> {
    /// The name of the file, or on an iPhone that of its folder, without an ending.
    pub(crate) title: &'a str,
    pub(crate) path: &'a str,
    pub(crate) time_zone: &'a TimeZone,
    pub(crate) choices: &'a WhatsappChoices,
    pub(crate) has_file: &'a dyn Fn(&str) -> bool,
}

/// Says why a text with an author is no message: the app has written it.
fn omitted(record: &WhatsappRecord<'_>, author: &str, text: &str) -> Option<Omitted> {
    if is_deleted(text) {
        Some(Omitted::DeletedMessage)
    } else if text == "null" && !record.stamp.is_of_iphone {
        // Android writes this for what it cannot export, such as a photo that is shown once.
        Some(Omitted::UnsupportedMessage)
    } else {
        is_timer_notice(author, text).then_some(Omitted::SystemMessage)
    }
}

impl WhatsappChat<'_> {
    /// Adds nothing if the text is no chat. Returns the paths of the files that were sent in it.
    pub(crate) fn add(&self, text: &str, draft: &mut Draft) -> Result<Vec<String>, DateProblem> {
        let mut transcript = ChatTranscript::new(text);
        let name = self.name(&transcript);
        if transcript.records.is_empty() || draft.chats.contains_key(&name) {
            let is_empty = transcript.records.is_empty();
            let why = if is_empty { "it does not begin with a date" } else { "another chat has its name" };
            draft.omit(Omitted::UnsupportedChat, &format!("{}: {why}", self.path));
            return Ok(Vec::new());
        }
        transcript.find_titles(&name);
        let is_trusted = self.choices.trusts(&name);
        if !is_trusted {
            transcript.sift_by_form();
        }
        let order = transcript.date_order(self.choices.date_order)?;
        if transcript.records.iter().all(|record| record.times(order, self.time_zone).is_none()) {
            draft.omit(Omitted::UnsupportedChat, &format!("{}: its dates cannot be read", self.path));
            return Ok(Vec::new());
        }
        let authors = transcript.authors();
        // Sifting needs these names, and changes who is known. So `ChatMembers` reads the remaining notices again.
        let notices =
            transcript.records.iter().filter_map(|record| GroupNotice::read(record.written().err()?, &authors));
        // A private chat has the notice of a new number, too.
        let notices = notices.filter(|notice| notice.act != NoticeAct::ChangesNumber);
        let named: BTreeSet<String> = notices.flat_map(|notice| notice.people.into_iter().chain(notice.by)).collect();
        let is_group = !named.is_empty();
        if !is_trusted {
            transcript.sift_by_time(order, self.time_zone, &named);
            if !is_group {
                transcript.sift_by_title(&name, self.choices.me.as_deref());
            }
        }
        transcript.typed.iter().for_each(|line| draft.omit(Omitted::TypedLine, &format!("{name}: {line}")));
        let knows_language = is_group || transcript.records.iter().any(|it| it.written().is_err_and(has_known_words));
        let mut members = ChatMembers::new(&name, transcript.authors(), knows_language, self.choices);
        let sent = self.add_records(&transcript.records, order, &mut members, draft);
        members.add_chat(is_group, draft);
        Ok(sent)
    }

    fn add_records(
        &self,
        records: &[WhatsappRecord<'_>],
        order: DateOrder,
        members: &mut ChatMembers<'_>,
        draft: &mut Draft,
    ) -> Vec<String> {
        let chat = members.chat;
        let mut sent = Vec::new();
        let mut numbers: HashMap<String, u64> = HashMap::new();
        let mut last = Timestamp::UNIX_EPOCH;
        let mut recent = VecDeque::new();
        for record in records {
            if record.text.len() > RECORD_BYTES {
                draft.omit(Omitted::UnreadableRecord, &format!("a message of over 16 MiB in {chat}"));
                continue;
            }
            let Some([time, later]) = record.times(order, self.time_zone) else {
                draft.omit(Omitted::UnreadableRecord, &format!("dates in {chat}"));
                continue;
            };
            let (author, text) = match record.written() {
                Ok(written) => written,
                Err(notice) if members.take_notice(notice, draft) => continue,
                // The app has no other sign for its words than a character that people can paste, too.
                Err(notice) => match record.named().filter(|(name, text)| members.may_have_typed(name, text)) {
                    Some(written) if self.choices.trusts(chat) => written,
                    typed => {
                        let why = match typed {
                            Some(_) => Omitted::DoubtfulNotice,
                            None if members.is_doubtful(notice) => Omitted::UnknownNotice,
                            None => Omitted::SystemMessage,
                        };
                        if why == Omitted::UnknownNotice || !members.knows_language {
                            members.take_unknown_notice(notice, draft);
                        }
                        draft.omit(why, &format!("{chat}: {}", tidy(notice)));
                        continue;
                    }
                },
            };
            let behind =
                recent.iter().max().map_or(SignedDuration::ZERO, |newest: &Timestamp| newest.duration_since(later));
            if behind > LATE_DELIVERY || behind.is_positive() && !members.is_member(&author) {
                draft.omit(Omitted::DisorderedLine, &format!("{chat}: {}", record.first_line()));
            }
            recent.push_front(time);
            recent.truncate(PASTED_LINES);
            let from = members.take_author(&author, behind.is_positive(), draft);
            // Android has no seconds, and the chat may have moved to another phone by the next export.
            let minute = format!("{}-{}", time.as_second() / 60, short_id(&tidy(&author)));
            let number = numbers.entry(minute.clone()).and_modify(|number| *number += 1).or_insert(1);
            // An answer stays behind its question, also in the hour that a night has twice.
            last = match last.duration_since(time) {
                back if !back.is_positive() || back > LATE_DELIVERY => time,
                _ => later.max(last),
            };
            if let Some(why) = omitted(record, &tidy(&author), text) {
                draft.omit(why, chat);
                continue;
            }
            let time_ms = members.behind_joins(last.as_millisecond().unsigned_abs());
            let mut message =
                DraftMessage { id: format!("{minute}-{number}"), from, time_ms, ..DraftMessage::default() };
            self.fill(&mut message, record, chat, text, draft);
            sent.extend(message.files.iter().flat_map(|file| &file.paths).map(|path| names::normalize(path)));
            draft.add_message(chat, message);
        }
        sent
    }

    /// A second download of a private chat has a number behind the person's name.
    fn name(&self, transcript: &ChatTranscript<'_>) -> String {
        let title = tidy(self.title);
        let name = tidy(TITLES.split('|').find_map(|words| title.strip_prefix(words)).unwrap_or(&title));
        let numbered = name.strip_suffix(')').and_then(|name| name.rsplit_once('('));
        let person = numbered.filter(|(_, number)| number.parse::<u8>().is_ok()).map(|(person, _)| person.trim_end());
        let writes = |name: &str| transcript.authors().iter().any(|author| tidy(author) == name);
        person.filter(|person| writes(person) && !writes(&name)).map_or_else(|| name.clone(), str::to_owned)
    }

    fn fill(
        &self,
        message: &mut DraftMessage,
        record: &WhatsappRecord<'_>,
        chat: &str,
        mut text: &str,
        draft: &mut Draft,
    ) {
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
            let id = format!("{chat}/{}/{}", message.id, message.files.len());
            message.files.push(DraftFile {
                id,
                name: name.to_owned(),
                paths: vec![self.beside(name)],
                ..DraftFile::default()
            });
        }
        let is_left_out =
            record.is_marked() && text.contains(APP_MARK) || lines.iter().any(|line| is_among(NO_MEDIA, line));
        if is_left_out && message.files.is_empty() {
            draft.omit(Omitted::MissingFile, &format!("media in {chat}"));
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
