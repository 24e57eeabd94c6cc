//! Decides which lines of a chat the app has begun, and which ones people have typed or pasted into a message. No line
//! shows that by itself, so the whole file is read first.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, Read};

use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

use super::phrases::{APP_MARK, QUOTES, is_deleted, is_encryption_notice, is_same_name, spelled};
use crate::import::convert::core::json::RECORD_BYTES;
use crate::import::convert::core::stamps::{DateOrder, PhoneStamp};

/// A chat is read at once.
const CHAT_BYTES: usize = 256 << 20;
/// No name of a chat is longer.
const TITLE_BYTES: usize = 512;
/// Late deliveries put a message a little before the one above it.
const USUAL_DISORDER: SignedDuration = SignedDuration::from_mins(5);
/// Where more lines in a row go back in time, it is the line before them that is wrong.
pub(super) const PASTED_LINES: usize = 50;

/// Reads a chat into `bytes`, without the lines that are too large for a record. An error leaves what was read.
pub(crate) fn read_chat(mut input: impl BufRead, bytes: &mut Vec<u8>, mut skipped: impl FnMut()) -> io::Result<()> {
    while bytes.len() < CHAT_BYTES {
        let start = bytes.len();
        match input.by_ref().take(RECORD_BYTES as u64).read_until(b'\n', bytes)? {
            0 => return Ok(()),
            // Some files end their lines with CR alone.
            RECORD_BYTES if !bytes.ends_with(b"\n") && !bytes[start..].contains(&b'\r') => {
                bytes.truncate(start);
                skipped();
                input.skip_until(b'\n')?;
            }
            _ => {}
        }
    }
    Err(io::ErrorKind::FileTooLarge.into())
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum DateProblem {
    /// No date of the chat shows whether its day or its month comes first.
    OrderNeeded,
    /// This date cannot have the order that was given.
    Contradicts(String),
}

pub(super) struct WhatsappRecord<'t> {
    pub(super) stamp: PhoneStamp,
    /// The stamp as the file has it.
    pub(super) start: &'t str,
    pub(super) text: String,
    follows_crlf: bool,
    /// The length of the name of the chat, if the text begins with it.
    title_bytes: Option<usize>,
}

/// The records of a file, and the lines about which it leaves a doubt.
pub(super) struct ChatTranscript<'t> {
    pub(super) records: Vec<WhatsappRecord<'t>>,
    /// They look like records, and stay in the message before them.
    pub(super) typed: Vec<String>,
    /// An iPhone ends records with CR and LF, and the lines within them with LF alone.
    is_certain: bool,
}

impl WhatsappRecord<'_> {
    /// An iPhone marks the line of a file, also of one that it leaves out.
    pub(super) fn is_marked(&self) -> bool {
        self.stamp.is_of_iphone && self.start.starts_with(APP_MARK)
    }

    /// The name before the text, and the text.
    pub(super) fn named(&self) -> Option<(String, &str)> {
        if let Some(end) = self.title_bytes {
            return Some((spelled(&self.text[..end]), self.text[end + 2..].trim_end()));
        }
        // A notice may quote the name of a group that has a colon, or name a community behind one.
        let is_name = |name: &str| {
            !name.contains('\n') && name.matches(QUOTES).count().is_multiple_of(2) && !name.ends_with(" the community")
        };
        let (name, text) = self.text.split_once(": ").filter(|(name, _)| is_name(name))?;
        Some((spelled(name), text.trim_end()))
    }

    /// The author and the text of a message, or else the words of a notice.
    pub(super) fn written(&self) -> Result<(String, &str), &str> {
        let (author, text) = self.named().ok_or(self.text.as_str())?;
        let is_of_app = self.stamp.is_of_iphone && !self.is_marked() && text.starts_with(APP_MARK);
        let has_content = text.contains(['\n', '<']) || text.contains("://") || is_deleted(text);
        if is_of_app && !has_content || is_encryption_notice(text) { Err(text) } else { Ok((author, text)) }
    }

    /// The first and the last time that its stamp can mean. They differ in the hour that a night has twice.
    pub(super) fn times(&self, order: DateOrder, zone: &TimeZone) -> Option<[Timestamp; 2]> {
        let local = self.stamp.local(order).or_else(|| self.stamp.local(self.stamp.order()?))?;
        let times = zone.to_ambiguous_timestamp(local);
        Some([times.compatible().ok()?, times.later().ok()?])
    }

    fn author(&self) -> Option<String> {
        self.written().ok().map(|(author, _)| author)
    }

    pub(super) fn first_line(&self) -> String {
        format!("{}{}", self.start, self.text.lines().next().unwrap_or_default())
    }
}

impl<'t> ChatTranscript<'t> {
    /// Takes every line with a stamp of the first one's phone for a record. It has none if the text is no chat.
    pub(super) fn new(text: &'t str) -> Self {
        let phone = |stamp: &PhoneStamp| (stamp.is_of_iphone, stamp.begins_with_time);
        let mut records: Vec<WhatsappRecord<'t>> = Vec::new();
        let mut follows_crlf = false;
        let mut has_text_after_crlf = false;
        for line in text.trim().split(if text.contains('\n') { '\n' } else { '\r' }) {
            let (line, has_crlf) = line.strip_suffix('\r').map_or((line, false), |line| (line, true));
            let first = records.first().map(|first| phone(&first.stamp));
            let read = PhoneStamp::read(line).filter(|(stamp, _)| first.is_none_or(|first| first == phone(stamp)));
            match (read, records.last_mut()) {
                (Some((stamp, rest)), _) => {
                    let start = &line[..line.len() - rest.len()];
                    records.push(WhatsappRecord {
                        stamp,
                        start,
                        text: rest.to_owned(),
                        follows_crlf,
                        title_bytes: None,
                    });
                }
                (None, Some(last)) => {
                    has_text_after_crlf |= follows_crlf;
                    last.text.extend(["\n", line]);
                }
                (None, None) => break,
            }
            follows_crlf = has_crlf;
        }
        let has_both_ends = text.contains("\r\n") && text.matches('\n').count() > text.matches("\r\n").count();
        let after_crlf = records.iter().filter(|record| record.stamp.is_of_iphone && record.follows_crlf).count();
        let is_certain = has_both_ends && !has_text_after_crlf && after_crlf > 0 && 2 * after_crlf + 1 >= records.len();
        Self { records, typed: Vec::new(), is_certain }
    }

    /// An iPhone writes the name of the chat before each notice, and that name may have colons. The `title` of the file
    /// has lost the signs that file systems refuse. The notice about encryption shows the name if the file was renamed.
    pub(super) fn find_titles(&mut self, title: &str) {
        let is_lost = |c: char| c.is_whitespace() || "/\\:*?\"<>|_-.".contains(c);
        let key = |name: &str| spelled(name).replace(is_lost, "");
        let mut titles = BTreeSet::from([key(title)]);
        for (number, record) in self.records.iter_mut().enumerate().filter(|(_, it)| it.stamp.is_of_iphone) {
            let text = &record.text;
            let start = text[..text.floor_char_boundary(TITLE_BYTES)].lines().next().unwrap_or_default();
            record.title_bytes = start.match_indices(": ").map(|(end, _)| end).find(|end| {
                let words = &text[end + 2..];
                let is_first_notice = number == 0 && is_encryption_notice(words.trim_start_matches(APP_MARK));
                titles.extend(is_first_notice.then(|| key(&text[..*end])));
                is_first_notice || words.starts_with(APP_MARK) && titles.contains(&key(&text[..*end]))
            });
        }
    }

    /// Puts the records that were typed back into their messages. The first one is never typed.
    fn keep_as_text(&mut self, mut is_typed: impl FnMut(usize, &WhatsappRecord<'t>) -> bool) {
        for (at, record) in std::mem::take(&mut self.records).into_iter().enumerate() {
            match self.records.last_mut() {
                Some(last) if is_typed(at, &record) => {
                    self.typed.push(record.first_line());
                    last.text.extend(["\n", record.start, &record.text]);
                }
                _ => self.records.push(record),
            }
        }
    }

    /// By line ends and punctuation. A line of a timetable goes on with a time, where a record has a name.
    pub(super) fn sift_by_form(&mut self) {
        let Some(form) = self.records.first().map(|first| first.stamp.form.clone()) else { return };
        let is_certain = self.is_certain;
        let is_time = |text: &str| !text.split(' ').next().unwrap_or_default().contains(char::is_alphabetic);
        self.keep_as_text(|_, record| match is_certain {
            true => !record.follows_crlf,
            false => {
                record.stamp.form != form
                    || record.named().is_none() && record.text.starts_with(char::is_numeric) && is_time(&record.text)
            }
        });
    }

    /// The given order of day and month, or the one that most dates show.
    pub(super) fn date_order(&self, given: Option<DateOrder>) -> Result<DateOrder, DateProblem> {
        let stamps = || self.records.iter().map(|record| &record.stamp);
        let votes = |order: &DateOrder| stamps().filter(|stamp| stamp.order() == Some(*order)).count();
        let shown = [DateOrder::Ymd, DateOrder::Mdy, DateOrder::Dmy].into_iter().max_by_key(votes);
        let shown = shown.filter(|order| votes(order) > 0);
        let (Some(given), Some(shown)) = (given, shown) else { return given.or(shown).ok_or(DateProblem::OrderNeeded) };
        let fitting = |order| stamps().filter(|stamp| stamp.local(order).is_some()).count();
        let unfit = self.records.iter().find(|it| it.stamp.local(given).is_none() && it.stamp.local(shown).is_some());
        match unfit.filter(|_| fitting(shown) > fitting(given)) {
            Some(record) => Err(DateProblem::Contradicts(record.start.trim_end_matches([' ', '-']).to_owned())),
            None => Ok(given),
        }
    }

    /// Where time runs backwards, either those messages were typed or the ones that are ahead of them. It is the side with
    /// a writer whom neither the rest of the chat nor its notices (`named`) know. Notices themselves are in no order.
    pub(super) fn sift_by_time(&mut self, order: DateOrder, zone: &TimeZone, named: &BTreeSet<String>) {
        let message =
            |(at, record): (usize, &WhatsappRecord<'t>)| Some((at, record.author()?, record.times(order, zone)?));
        let messages: Vec<_> = self.records.iter().enumerate().filter_map(message).collect();
        if self.is_certain || messages.is_empty() {
            return;
        }
        let author = |at: usize| &messages[at].1;
        let is_before =
            |one: usize, other: usize| messages[other].2[0].duration_since(messages[one].2[1]) > USUAL_DISORDER;
        let mut lines: BTreeMap<&String, usize> = BTreeMap::new();
        let mut in_order: BTreeSet<&String> = named.iter().collect();
        let mut newest = 0;
        for (at, (_, author, times)) in messages.iter().enumerate() {
            *lines.entry(author).or_default() += 1;
            in_order.extend((!is_before(at, newest)).then_some(author));
            newest = if times[0] > messages[newest].2[0] { at } else { newest };
        }
        let has_own_author = |side: &[usize]| {
            let within = |at: usize| side.iter().filter(|other| author(**other) == author(at)).count();
            side.iter().any(|at| within(*at) == lines[author(*at)] && !named.contains(author(*at)))
        };
        let mut typed = BTreeSet::new();
        let mut ordered = vec![0];
        let mut at = 1;
        while at < messages.len() {
            let newest = ordered[ordered.len() - 1];
            let behind: Vec<usize> =
                (at..messages.len()).take_while(|it| is_before(*it, newest)).take(PASTED_LINES + 1).collect();
            let is_ahead = |it: &usize| *it > 0 && is_before(at, *it);
            let ahead: Vec<usize> = ordered.iter().rev().copied().take_while(is_ahead).take(PASTED_LINES).collect();
            let follows_message = messages[at - 1].0 + 1 == messages[at].0;
            if follows_message
                && behind.len() <= PASTED_LINES
                && behind.iter().any(|it| !in_order.contains(author(*it)))
            {
                at += behind.len();
                typed.extend(behind.iter().map(|it| messages[*it].0));
            } else if ahead.len() <= behind.len() && has_own_author(&ahead) {
                ordered.truncate(ordered.len() - ahead.len());
                typed.extend(ahead.iter().map(|it| messages[*it].0));
            } else {
                ordered.push(at);
                at += 1;
            }
        }
        self.keep_as_text(|at, _| typed.contains(&at));
    }

    /// A chat that is named after one of its authors is that of two people: this one, and `me` or the first other one.
    pub(super) fn sift_by_title(&mut self, title: &str, me: Option<&str>) {
        let authors: Vec<String> = self.records.iter().filter_map(WhatsappRecord::author).collect();
        let is_named = |author: &str| author.trim_start_matches('~') == title;
        let other =
            authors.iter().filter(|it| !is_named(it)).min_by_key(|it| me.is_none_or(|me| !is_same_name(it, me)));
        if authors.iter().any(|author| is_named(author)) {
            self.keep_as_text(|_, record| record.author().is_some_and(|it| !is_named(&it) && Some(&it) != other));
        }
    }

    pub(super) fn authors(&self) -> BTreeSet<String> {
        self.records.iter().filter_map(WhatsappRecord::author).collect()
    }
}
