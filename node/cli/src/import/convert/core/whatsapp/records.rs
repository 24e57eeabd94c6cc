//! Decides which lines of a chat the app has begun, and which ones people have typed or pasted into a message. No line
//! shows that by itself, so the whole file is read first.

use std::collections::{BTreeMap, BTreeSet};

use jiff::SignedDuration;
use jiff::civil::DateTime;

use super::phrases::{APP_MARK, QUOTES, is_deleted, is_encryption_notice, spelled};
use crate::import::convert::core::stamps::{DateOrder, PhoneStamp};

/// Late deliveries and the end of summer time put a message before the one above it.
pub(super) const USUAL_DISORDER: SignedDuration = SignedDuration::from_hours(2);
/// Where more lines in a row go back in time, it is the line before them that is wrong.
const PASTED_LINES: usize = 50;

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
}

/// The records of a file, and the lines about which it leaves a doubt.
pub(super) struct ChatTranscript<'t> {
    pub(super) records: Vec<WhatsappRecord<'t>>,
    /// They look like records, and stay in the message before them.
    pub(super) typed: Vec<String>,
    /// They go back in time, and are records all the same.
    pub(super) disordered: Vec<String>,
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
        // A notice may quote the name of a group that has a colon.
        let is_name = |name: &str| !name.contains('\n') && name.matches(QUOTES).count().is_multiple_of(2);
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

    fn author(&self) -> Option<String> {
        self.written().ok().map(|(author, _)| author)
    }

    fn first_line(&self) -> String {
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
                    records.push(WhatsappRecord { stamp, start, text: rest.to_owned(), follows_crlf });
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
        let is_certain = has_both_ends && !has_text_after_crlf && records.iter().any(|record| record.follows_crlf);
        Self { records, typed: Vec::new(), disordered: Vec::new(), is_certain }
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

    /// By line ends and punctuation. No notice begins with a digit, but a line of a timetable does.
    pub(super) fn sift_by_form(&mut self) {
        let Some(form) = self.records.first().map(|first| first.stamp.form.clone()) else { return };
        let is_certain = self.is_certain;
        self.keep_as_text(|_, record| match is_certain {
            true => !record.follows_crlf,
            false => record.stamp.form != form || record.named().is_none() && record.text.starts_with(char::is_numeric),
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

    /// Where time runs backwards, either those lines were typed or the ones that are ahead of them. It is the side with a
    /// writer whom the rest of the chat does not know.
    pub(super) fn sift_by_time(&mut self, order: DateOrder) {
        if self.is_certain {
            return;
        }
        let authors: Vec<Option<String>> = self.records.iter().map(WhatsappRecord::author).collect();
        // Notices at the top are in no order.
        let Some(first) = authors.iter().position(Option::is_some) else { return };
        let mut time = DateTime::MIN;
        let local = |record: &WhatsappRecord<'t>| record.stamp.local(order).inspect(|own| time = *own).unwrap_or(time);
        let times: Vec<DateTime> = self.records.iter().map(local).collect();
        let is_before = |one: usize, other: usize| times[other].duration_since(times[one]) > USUAL_DISORDER;
        let mut lines: BTreeMap<&Option<String>, usize> = BTreeMap::new();
        authors.iter().for_each(|author| *lines.entry(author).or_default() += 1);
        let mut in_order = BTreeSet::new();
        let mut newest = first;
        for (at, author) in authors.iter().enumerate().skip(first) {
            in_order.extend(author.as_ref().filter(|_| !is_before(at, newest)));
            newest = if times[at] > times[newest] { at } else { newest };
        }
        let is_stranger = |at: &usize| authors[*at].as_ref().is_none_or(|author| !in_order.contains(author));
        let has_own_author = |side: &[usize]| {
            let within = |at: usize| side.iter().filter(|other| authors[**other] == authors[at]).count();
            side.iter().any(|at| authors[*at].is_none() || within(*at) == lines[&authors[*at]])
        };
        let mut typed = BTreeSet::new();
        let mut ordered = vec![first];
        let mut at = first + 1;
        while at < times.len() {
            let newest = ordered[ordered.len() - 1];
            let behind: Vec<usize> =
                (at..times.len()).take_while(|it| is_before(*it, newest)).take(PASTED_LINES + 1).collect();
            let is_ahead = |it: &usize| *it != first && is_before(at, *it);
            let ahead: Vec<usize> = ordered.iter().rev().copied().take_while(is_ahead).take(PASTED_LINES).collect();
            let may_be_pasted = behind.len() <= PASTED_LINES && authors[at - 1].is_some();
            if behind.is_empty() {
                ordered.push(at);
                at += 1;
            } else if may_be_pasted && behind.iter().any(is_stranger) {
                at += behind.len();
                typed.extend(behind);
            } else if ahead.len() <= behind.len() && has_own_author(&ahead) {
                ordered.truncate(ordered.len() - ahead.len());
                typed.extend(ahead);
            } else {
                self.disordered.push(self.records[at].first_line());
                ordered.push(at);
                at += 1;
            }
        }
        self.keep_as_text(|at, _| typed.contains(&at));
    }

    /// A chat that is named after one of its authors is that of two people: this one, and the one who writes most.
    pub(super) fn sift_by_title(&mut self, title: &str) {
        let authors: Vec<String> = self.records.iter().filter_map(WhatsappRecord::author).collect();
        let is_named = |author: &str| author.trim_start_matches('~') == title;
        let mut lines: BTreeMap<&str, usize> = BTreeMap::new();
        authors.iter().for_each(|author| *lines.entry(author).or_default() += 1);
        let other = authors.iter().rev().filter(|it| !is_named(it)).max_by_key(|it| lines[it.as_str()]);
        if !self.is_certain && authors.iter().any(|author| is_named(author)) {
            self.keep_as_text(|_, record| record.author().is_some_and(|it| !is_named(&it) && Some(&it) != other));
        }
    }

    pub(super) fn authors(&self) -> BTreeSet<String> {
        self.records.iter().filter_map(WhatsappRecord::author).collect()
    }
}
