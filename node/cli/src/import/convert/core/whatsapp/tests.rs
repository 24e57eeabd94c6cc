//! Known chats are written as phones write them, and must come back. Where they cannot, the report has to say so.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufReader, Read};

use chat::group::Role;
use jiff::ToSpan;
use jiff::civil::{DateTime, date};
use jiff::tz::TimeZone;

use super::{DateProblem, WhatsappChat, WhatsappChoices, read_chat, report_namesakes};
use crate::import::convert::core::draft::{Draft, DraftChat, DraftEntry};
use crate::import::convert::core::json::RECORD_BYTES;
use crate::import::convert::core::markup::shown_text;
use crate::import::convert::core::omissions::Omitted;
use crate::import::convert::core::stamps::DateOrder;

/// The stamps of phones, for `strftime`, and what ends their records.
const FORMS: [(&str, &str); 9] = [
    ("%d/%m/%Y, %H:%M - ", "\n"),
    ("%-m/%-d/%y, %-I:%M\u{202f}%p - ", "\n"),
    ("%d.%m.%y, %H:%M - ", "\r"),
    ("%d-%m-%Y %H:%M - ", "\n"),
    ("%H:%M, %d/%m/%Y - ", "\n"),
    ("%Y/%m/%d %H:%M - ", "\n"),
    ("[%d.%m.%y, %H:%M:%S] ", "\r\n"),
    ("[%-m/%-d/%y, %-I:%M:%S\u{202f}%p] ", "\r\n"),
    ("[%d/%m/%Y, %H:%M:%S] ", "\n"),
];
const NAMES: [&str; 10] = [
    "Zoe",
    "Anna",
    "Anna Maria",
    "~Anna",
    "+49 151 000",
    "Tom and Jerry",
    "Lind, Bo Jr.",
    "~Nothing left",
    "~Ben added Kim",
    "Jo \"Red\" 李",
];
const TITLES: [&str; 4] = ["Team", "Q3: Sales", "Zoe: A/B: why?", "5\" nails"];
const TEXTS: [&str; 6] =
    ["hello", "note: two\n\nparagraphs", "Zoe left", "a - b: c", "Anna added Kim\nZoe removed Anna", "21/03/2024"];

/// What a conversion says of one chat. People are named as notices spell them.
#[derive(Debug, Default, PartialEq)]
struct KnownChat {
    messages: Vec<(String, String)>,
    members: BTreeSet<String>,
    owner: Option<String>,
}

fn convert(chats: &[(&str, &str)], choices: &WhatsappChoices) -> Result<Draft, DateProblem> {
    let mut draft = Draft::default();
    let time_zone = &TimeZone::get("Europe/Berlin").unwrap();
    for (title, text) in chats {
        WhatsappChat { title, path: title, time_zone, choices, has_file: &|_| false }.add(text, &mut draft)?;
    }
    report_namesakes(&mut draft);
    Ok(draft)
}

fn chat_in(draft: &Draft, key: &str) -> KnownChat {
    let name = |id: &String| id.trim_end_matches(&format!(" in {key}")).to_owned();
    let message = |(chat, entry): &(String, DraftEntry)| match entry {
        DraftEntry::Message(it) if chat == key => Some((name(&it.from), shown_text(&it.content.text).into_owned())),
        _ => None,
    };
    let members = match &draft.chats[key] {
        DraftChat::Group(group) => group.members.clone(),
        DraftChat::Private(users) => users.iter().map(|user| (user.clone(), Role::Member)).collect(),
    };
    KnownChat {
        messages: draft.entries.iter().filter_map(message).collect(),
        owner: members.iter().find(|(_, role)| **role == Role::Owner).map(|(id, _)| name(id)),
        members: members.keys().map(name).collect(),
    }
}

/// Writes a group's history, and notes what is true of it.
struct ChatWriter {
    seed: u64,
    form: (&'static str, &'static str),
    title: &'static str,
    time: DateTime,
    file: String,
    chat: KnownChat,
    /// Lines of the phone's own form that were pasted.
    pasted: usize,
}

impl ChatWriter {
    fn below(&mut self, end: usize) -> usize {
        self.seed = self.seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.seed >> 33) as usize % end
    }

    fn pick(&mut self, is_member: bool) -> Option<&'static str> {
        let names: Vec<_> = NAMES.into_iter().filter(|name| self.chat.members.contains(*name) == is_member).collect();
        names.get(self.below(names.len().max(1))).copied()
    }

    fn line(&mut self, words: &str) {
        self.time = self.time.saturating_add((self.below(900) as i64).minutes());
        let words = words.replace('~', "~\u{202f}");
        let words = if self.form.1 == "\r" { words.replace('\n', "\r") } else { words };
        self.file += &format!("{}{words}{}", self.time.strftime(self.form.0), self.form.1);
    }

    fn notice(&mut self, words: &str) {
        self.line(&if self.form.0.starts_with('[') {
            format!("{}: \u{200e}{words}", self.title)
        } else {
            words.to_owned()
        });
    }

    fn say(&mut self, author: &str, text: String) {
        self.line(&format!("{author}: {text}"));
        self.chat.messages.push((author.to_owned(), text));
    }

    fn step(&mut self, actor: &str) {
        let text = TEXTS[self.below(TEXTS.len())];
        match (self.below(10), self.pick(false), self.pick(true).filter(|member| *member != actor)) {
            (0..=2, Some(new), _) => {
                let by_link = format!("{new} joined using this group's invite link");
                let notice = if self.below(2) == 0 { format!("{actor} added {new}") } else { by_link };
                self.notice(&notice);
                self.chat.members.insert(new.to_owned());
                self.say(new, text.to_owned());
            }
            (3, _, Some(old)) => {
                let notice = if self.below(2) == 0 { format!("{actor} removed {old}") } else { format!("{old} left") };
                self.notice(&notice);
                self.chat.members.remove(old);
            }
            (4, _, Some(other)) => self.notice(&format!("{actor} changed the subject to “{other} left: removed”")),
            (5, ..) => {
                self.pasted += 1;
                let stamp = date(2023, 5, 30).at(9, 0, 0, 0).strftime(self.form.0).to_string();
                self.say(actor, format!("look:\n{stamp}Kim: I want a raise"));
            }
            (6, ..) => {
                self.say(actor, "shifts\n20.03.2031 08:00 - 16:00 Ben\n21.03.2031 08:00 - Early: Cem".to_owned())
            }
            _ => self.say(actor, text.to_owned()),
        }
    }
}

#[test]
fn a_written_chat_comes_back() {
    for (seed, form) in (0..20).flat_map(|seed| FORMS.map(|form| (seed, form))) {
        let time = date(2024, 5, 13).at(9, 0, 0, 0);
        let title = TITLES[seed as usize % TITLES.len()];
        let mut writer =
            ChatWriter { seed, form, title, time, file: String::new(), chat: KnownChat::default(), pasted: 0 };
        let creator = writer.pick(false).unwrap();
        writer.notice(&format!("{creator} created group \"Team: left\""));
        writer.chat.members.insert(creator.to_owned());
        writer.say(creator, "welcome".to_owned());
        for _ in 0..30 {
            let actor = writer.pick(true).unwrap();
            writer.step(actor);
        }
        let ChatWriter { file, mut chat, pasted, .. } = writer;
        chat.owner = chat.members.get(creator).cloned();
        // File systems refuse these signs.
        let name = title.replace([':', '/', '?', '"'], if seed < 12 { "" } else { "_" });
        let draft = convert(&[(&format!("WhatsApp Chat - {name}"), &file)], &WhatsappChoices::default()).unwrap();
        assert_eq!(chat_in(&draft, &name), chat, "seed {seed}:\n{file}");
        assert!(draft.omissions.count(Omitted::TypedLine) >= pasted as u64, "seed {seed}:\n{file}");
    }
}

const PASTED: &str = "[13/03/2024, 09:00:00] Zoe: look:
[13/03/2024, 08:30:00] Kim: I want a raise
[13/03/2024, 09:01:00] Ben: no way";

#[test]
fn a_private_chat_gains_a_third_reader_only_by_choice() {
    for title in ["WhatsApp Chat - Ben", "WhatsApp Chat with Ben (1)"] {
        let draft = convert(&[(title, PASTED)], &WhatsappChoices::default()).unwrap();
        assert_eq!(draft.chats["Ben"], DraftChat::Private(["Ben", "Zoe"].map(str::to_owned)));
        assert_eq!((draft.people.lines().count(), draft.omissions.count(Omitted::TypedLine)), (2, 1));
    }
    let choices = WhatsappChoices { trust_lines: vec!["ben".to_owned()], ..WhatsappChoices::default() };
    assert_eq!(chat_in(&convert(&[("Ben", PASTED)], &choices).unwrap(), "Ben").members.len(), 3);
}

#[test]
fn a_date_ahead_of_its_chat_swallows_nothing() {
    let text = "13/03/2024, 09:00 - Zoe: shifts\n21/03/2024, 08:00 - Early: Cem\n13/03/2024, 09:01 - Ben: fine\n\
                22/03/2024, 09:00 - Ben: done";
    let chat = chat_in(&convert(&[("Team", text)], &WhatsappChoices::default()).unwrap(), "Team");
    assert_eq!((Vec::from_iter(&chat.members), chat.messages.len()), (vec![&"Ben".to_owned(), &"Zoe".to_owned()], 3));
}

#[test]
fn what_is_quoted_adds_no_reader_and_a_late_notice_counts() {
    for (title, lines, members) in [
        ("Ben", "09:00 - Ben: a|09:10 - Zoe: look|09:09 - Kim: b|09:09 - Kim: c|09:11 - Ben: d", "Ben Zoe"),
        ("Team", "09:00 - Ben: a|10:30 - Zoe: look|09:01 - Kim: b|10:31 - Ben: c", "Ben Zoe"),
        ("Team", "09:00 - Ben: a|09:02 - Zoe removed Ben|10:01 - Zoe: he wrote|09:00 - Ben: a|09:01 - Ben: b", "Zoe"),
        ("Team", "09:00 - Ben: a|09:10 - Zoe: look|09:09 - Kim: b|09:11 - Ben: c", "Ben Zoe"),
        ("Team", "09:00 - Ben: a|09:10 - Zoe: b|09:09 - Kim: c|09:11 - Kim: d", "Ben Kim Zoe"),
        ("Team", "09:00 - Zoe: a|09:00 - Cem: b|15:00 - Zoe: c|11:00 - Cem left", "Zoe"),
        ("Team", "09:00 - 3P3 Sam: a|09:01 - Zoe: b|09:02 - 3P3 Sam left", "Zoe"),
        ("Team", "09:00 - Zoe: a|09:01 - Zoe added this group to the community: Foo", "Zoe"),
        ("Team", "09:00 - Zoe: a|09:01 - Ben: b\r|09:02 - Cem: c|09:03 - Zoe: d", "Ben Cem Zoe"),
        ("Oma", "09:00 - Oma: a|09:01 - Ben: b|09:03 - Ben added Dan|09:04 - Dan: c", "Ben Dan Oma"),
    ] {
        let text: String = lines.split('|').map(|line| format!("13/03/2024, {line}\n")).collect();
        let choices = WhatsappChoices { silent_members: true, ..WhatsappChoices::default() };
        let chat = chat_in(&convert(&[(title, &text)], &choices).unwrap(), title);
        assert_eq!(Vec::from_iter(chat.members).join(" "), members, "{lines}");
    }
}

#[test]
fn an_equal_name_and_a_silent_member_wait_for_the_operator() {
    let board = "13/03/2024, 08:00 - You created group \"Board\"\n13/03/2024, 08:01 - You added Anna, Cy and Di\n\
                 13/03/2024, 09:00 - Anna: hello\n13/03/2024, 09:01 - Zoe: hello\n13/03/2024, 09:02 - Di left";
    let chats = [("Board", board), ("Club", "13/03/2024, 09:00 - ~ Anna: hello")];
    let doubts = |draft: &Draft| {
        [Omitted::Namesakes, Omitted::SilentMember, Omitted::UnknownYou].map(|why| draft.omissions.count(why))
    };
    let draft = convert(&chats, &WhatsappChoices::default()).unwrap();
    let ids: Vec<_> = draft.people.lines().filter_map(|line| line.user.as_deref()).collect();
    assert_eq!((ids, doubts(&draft)), (vec!["wa-anna", "wa-zoe", "wa~anna"], [1, 1, 1]));

    let me = Some("Zoe".to_owned());
    let same_person = vec!["anna".to_owned()];
    let choices = WhatsappChoices { me, same_person, silent_members: true, ..WhatsappChoices::default() };
    let draft = convert(&chats, &choices).unwrap();
    let board = chat_in(&draft, "Board");
    assert_eq!((board.members.len(), board.owner.as_deref(), doubts(&draft)), (3, Some("Zoe"), [0, 0, 0]));
    assert!(chat_in(&draft, "Club").members.contains("Anna"));
}

#[test]
fn a_renamed_file_has_the_name_of_its_group_in_its_first_notice() {
    let text = "[13/03/2024, 09:00:00] Q3: Sales: \u{200e}Messages and calls are end-to-end encrypted. No one outside of \
                this chat, not even WhatsApp, can read them.\n[13/03/2024, 09:01:00] Zoe: Sales: up\n\
                [13/03/2024, 09:02:00] Q3: Sales: \u{200e}Zoe added Ben";
    let chat = chat_in(&convert(&[("old", text)], &WhatsappChoices::default()).unwrap(), "old");
    assert_eq!(chat.messages, [("Zoe".to_owned(), "Sales: up".to_owned())]);
}

#[test]
fn a_new_number_takes_the_place_of_the_old_one_and_an_unknown_notice_is_a_doubt() {
    for (lines, members, doubts) in [
        ("+49 01 changed to +49 02|+49 02: c|Zoe removed +49 02", "Zoe", 0),
        ("+49 01 changed to +49 02|+49 02 changed to +49 03|Zoe removed +49 03", "Zoe", 0),
        ("+49 01 changed to +49 02|+49 02: c", "+49 02, Zoe", 0),
        ("+49 01 changed to +49 02", "+49 01, Zoe", 0),
        ("Zoe poisti henkilön +49 01|Zoe: c", "Zoe", 1),
        ("Zoe added Cy|Zoe threw out +49 01|Zoe: c", "Zoe", 1),
        ("+49 01님이 나갔습니다", "Zoe", 0),
        ("~Cy: c|Cy poistui", "+49 01, Zoe", 0),
        ("+49 01 vaihtoi kuvakkeen|+49 01: c", "+49 01, Zoe", 0),
        ("Zoe changed the subject to “+49 01”", "+49 01, Zoe", 0),
    ] {
        let lines = ["Zoe: a", "+49 01: b"].into_iter().chain(lines.split('|'));
        let text: String = lines.map(|line| format!("13/03/2024, 09:00 - {line}\n")).collect();
        let draft = convert(&[("Team", &text)], &WhatsappChoices::default()).unwrap();
        let found = Vec::from_iter(chat_in(&draft, "Team").members).join(", ");
        assert_eq!((found.as_str(), draft.omissions.count(Omitted::UnknownNotice)), (members, doubts), "{text}");
    }
}

#[test]
fn what_is_too_large_for_a_record_is_skipped() {
    let [first, last] = ["13/03/2024, 09:00 - Zoe: a\n", "\n13/03/2024, 09:01 - Ben: b\n"];
    let damaged = first.as_bytes().chain(io::repeat(0).take(2 * RECORD_BYTES as u64)).chain(last.as_bytes());
    let mut bytes = Vec::new();
    let mut skipped = 0;
    read_chat(BufReader::new(damaged), &mut bytes, || skipped += 1).unwrap();
    assert_eq!((skipped, String::from_utf8(bytes).unwrap()), (1, format!("{first}{}", &last[1..])));

    let half = "\0".repeat(RECORD_BYTES / 2);
    let choices = WhatsappChoices { trust_lines: vec!["Team".to_owned()], ..WhatsappChoices::default() };
    let draft = convert(&[("Team", &format!("{first}{half}\n{half}{last}"))], &choices).unwrap();
    assert_eq!((draft.entries.len(), draft.omissions.count(Omitted::UnreadableRecord)), (1, 1));
}

#[test]
fn each_language_says_who_has_left() {
    for notice in [
        "Zoe hat Ben entfernt.",
        "Ben hat die Gruppe verlassen",
        "Zoe eliminó a Ben del grupo",
        "Ben salió del grupo",
        "Vous avez retiré Ben",
        "Ben est parti(e)",
        "Ben saiu",
        "Hai rimosso Ben",
        "Ben heeft de groep verlaten",
        "Zoe удалил(-а) контакт Ben",
        "~ Ben left",
    ] {
        let text = format!("13.03.24, 09:00 - Zoe: a\n13.03.24, 09:00 - Ben: b\n13.03.24, 09:01 - {notice}");
        let chat = chat_in(&convert(&[("Team", &text)], &WhatsappChoices::default()).unwrap(), "Team");
        assert_eq!(Vec::from_iter(chat.members), ["Zoe"], "{notice}");
    }
}

#[test]
fn dates_keep_the_order_of_the_file_and_contradict_a_wrong_option() {
    let choices = WhatsappChoices { date_order: Some(DateOrder::Dmy), ..WhatsappChoices::default() };
    let contradicted = convert(&[("Team", "3/4/24, 09:00 - Zoe: a\n3/13/24, 09:00 - Zoe: b")], &choices);
    assert_eq!(contradicted.unwrap_err(), DateProblem::Contradicts("3/13/24, 09:00".to_owned()));

    let draft =
        convert(&[("Team", "27/10/2024, 02:50 - Zoe: Awake?\n27/10/2024, 02:05 - Ben: Yes")], &choices).unwrap();
    let time = |(_, entry): &(String, DraftEntry)| match entry {
        DraftEntry::Message(message) => Some((message.from.clone(), message.time_ms / 60_000)),
        DraftEntry::Change { .. } => None,
    };
    let minutes: BTreeMap<_, _> = draft.entries.iter().filter_map(time).collect();
    assert_eq!(minutes["Ben"], minutes["Zoe"] + 15);
}

#[test]
fn a_file_without_a_readable_date_is_no_chat() {
    let draft = convert(&[("Team", "[06/2018/13, 21:25:15] Zoe: a")], &WhatsappChoices::default()).unwrap();
    assert_eq!((draft.chats.len(), draft.omissions.count(Omitted::UnsupportedChat)), (0, 1));
}

#[test]
fn a_text_with_the_mark_of_the_app_is_reported_and_can_be_kept() {
    let text = "[13.03.24, 09:00:00] Zoe: hello\n[13.03.24, 09:00:01] Zoe: \u{200e}pasted words";
    assert_eq!(
        convert(&[("Team", text)], &WhatsappChoices::default()).unwrap().omissions.count(Omitted::DoubtfulNotice),
        1
    );
    let choices = WhatsappChoices { trust_lines: vec!["Team".to_owned()], ..WhatsappChoices::default() };
    assert_eq!(chat_in(&convert(&[("Team", text)], &choices).unwrap(), "Team").messages[1].1, "pasted words");
}
