//! Reads who has created, joined or left a group. A notice counts only as a whole sentence, because names and the subjects
//! of groups can have any words.

use std::collections::BTreeSet;

use chat::limits;

use super::phrases::{QUOTES, spelled};

/// Stands for the user of the phone, whom notices do not name.
pub(super) const YOU: &str = "";
/// `@` is the one who acts, `#` are those whom it concerns, and `*` is anything. Without `#` it concerns [`YOU`].
const SLOTS: [char; 3] = ['@', '#', '*'];
const SENTENCES: [(NoticeAct, &str); 6] = [
    (NoticeAct::ChangesNumber, "@ changed to #|@ hat zu # gewechselt"),
    (
        NoticeAct::Creates,
        "# created group *|# created this group|# created the group *|Du hast die Gruppe * erstellt|\
         # hat die Gruppe * erstellt|# hat diese Gruppe erstellt|Creaste el grupo *|# creó el grupo *|# creó este grupo|\
         Vous avez créé le groupe *|# a créé le groupe *|# a créé ce groupe|# criou o grupo *|# criou este grupo|\
         Hai creato il gruppo *|# ha creato il gruppo *|# ha creato questo gruppo|Je hebt de groep * gemaakt|\
         # heeft de groep * gemaakt|# heeft de groep * aangemaakt|# создал* группу *",
    ),
    (
        NoticeAct::Joins,
        "@ added #|Du hast # hinzugefügt|@ hat # hinzugefügt|Añadiste a #|Se añadió a #|@ añadió a #|Vous avez ajouté #|\
         @ a ajouté #|@ adicionou #|Hai aggiunto #|@ ha aggiunto #|Je hebt # toegevoegd|@ heeft # toegevoegd|\
         @ добавил(-а) #|@ добавил #|@ добавила #|@ добавили #",
    ),
    (
        NoticeAct::Leaves,
        "@ removed #|Du hast # entfernt|@ hat # entfernt|Eliminaste a #|Se eliminó a #|@ eliminó a #|Vous avez retiré #|\
         @ a retiré #|@ removeu #|Hai rimosso #|@ ha rimosso #|Je hebt # verwijderd|@ heeft # verwijderd|\
         @ удалил(-а) #|@ удалил #|@ удалила #|@ удалили #",
    ),
    (
        NoticeAct::Joins,
        "# joined|# joined *|# was added|# were added|# ist * beigetreten|# wurde hinzugefügt|# se unió*|# a rejoint *|\
         # a intégré *|# a été ajouté*|# entrou *|# foi adicionad*|# si è unit*|# neemt deel *|# присоединил*",
    ),
    (
        NoticeAct::Leaves,
        "# left|# left *|# was removed|# were removed|# hat * verlassen|# hast * verlassen|# wurde entfernt|# salió*|\
         # est parti*|# a quitté*|# a été retiré*|# saiu*|# foi removid*|# ha abbandonato*|# è stat* rimoss*|\
         # heeft * verlaten|# is verwijderd|# вышел*|# вышла*|# покинул*",
    ),
];
const YOUS: [&str; 10] = ["you", "du", "dich", "tú", "vous", "você", "tu", "jou", "вы", "вас"];
const BETWEEN_NAMES: [&str; 9] = [", and ", ", ", " and ", " und ", " y ", " et ", " e ", " en ", " и "];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NoticeAct {
    Creates,
    Joins,
    Leaves,
    /// The one who acts goes on under the other number.
    ChangesNumber,
}

pub(super) struct GroupNotice {
    pub(super) act: NoticeAct,
    pub(super) by: Option<String>,
    pub(super) people: Vec<String>,
}

impl GroupNotice {
    /// `known` are the names that the chat has shown. They may contain the words of a sentence.
    pub(super) fn read(text: &str, known: &BTreeSet<String>) -> Option<Self> {
        let text = spelled(text);
        let text = text.strip_suffix('.').unwrap_or(&text);
        let first_name = known_start(text, known, |rest| rest.starts_with(' ')).unwrap_or(0);
        let sentences = SENTENCES.iter().flat_map(|(act, all)| all.split('|').map(move |sentence| (*act, sentence)));
        let readings = sentences.filter_map(|(act, sentence)| {
            let [by, people] = fill(sentence, text, first_name)?;
            let first_verb = by.or(people).filter(|_| sentence.starts_with(SLOTS)).map_or(0, str::len);
            let by = by.map(|by| person(by, known));
            let people = people.map_or_else(|| vec![YOU.to_owned()], |people| list(people, known));
            let is_name = |name: &String| known.contains(name) || !name.contains(QUOTES) && !name.contains(": ");
            by.iter().chain(&people).all(is_name).then_some((first_verb, Self { act, by, people }))
        });
        // Later verbs are parts of names.
        readings.min_by_key(|(first_verb, _)| *first_verb).map(|(_, notice)| notice)
    }
}

/// True if a notice names two of the `known` people. The subjects that it quotes do not count.
pub(super) fn names_two(text: &str, known: &BTreeSet<String>) -> bool {
    let text = spelled(&text[..text.floor_char_boundary(4 * limits::NAME_BYTES)]);
    let mut rest = text.split(QUOTES).next().unwrap_or_default();
    let mut named = BTreeSet::new();
    while !rest.is_empty() {
        let name = known_start(rest, known, |after| !after.starts_with(char::is_alphanumeric));
        named.extend(name.map(|end| &rest[..end]));
        rest = rest[name.unwrap_or(0)..].split_once(' ').map_or("", |(_, after)| after);
    }
    named.len() > 1
}

/// The `known` names in a notice of any language. Some put a name in quotes, or no blank beside it.
pub(super) fn names_in(text: &str, known: &BTreeSet<String>) -> BTreeSet<String> {
    let is_in_word = |c: char| c.is_ascii_alphanumeric();
    let text = spelled(&text[..text.floor_char_boundary(64 * limits::NAME_BYTES)]);
    let mut rest = text.as_str();
    let mut named = BTreeSet::new();
    while let Some(first) = rest.chars().next() {
        let name = known_start(rest, known, |after| !after.starts_with(is_in_word));
        named.extend(name.map(|end| rest[..end].to_owned()));
        let word = rest.len() - rest.trim_start_matches(is_in_word).len();
        rest = &rest[name.unwrap_or(word.max(first.len_utf8()))..];
    }
    named
}

/// The length of the longest known name with which the text begins.
fn known_start(text: &str, known: &BTreeSet<String>, may_follow: impl Fn(&str) -> bool) -> Option<usize> {
    let ends = (1..=text.len().min(limits::NAME_BYTES)).rev().filter(|end| text.is_char_boundary(*end));
    ends.into_iter().find(|end| may_follow(&text[*end..]) && known.contains(&text[..*end]))
}

/// What stands for `@` and for `#`, if the text is this sentence. Its first `name_bytes` are one name.
fn fill<'t>(sentence: &str, text: &'t str, name_bytes: usize) -> Option<[Option<&'t str>; 2]> {
    let mut words = sentence.split(SLOTS).peekable();
    let mut rest = text.strip_prefix(words.next()?)?;
    let mut filled = [None; 2];
    for slot in sentence.matches(SLOTS) {
        let after = words.next()?;
        let least = if rest.len() == text.len() { name_bytes } else { 0 };
        let tail = &rest[least..];
        let end = least + if words.peek().is_some() { tail.find(after)? } else { tail.strip_suffix(after)?.len() };
        if let Some(at) = "@#".find(slot) {
            filled[at] = Some(&rest[..end]);
        }
        rest = &rest[end + after.len()..];
    }
    Some(filled)
}

fn list(mut text: &str, known: &BTreeSet<String>) -> Vec<String> {
    let between = |rest: &str| BETWEEN_NAMES.into_iter().find(|words| rest.starts_with(words));
    let ends_name = |rest: &str| rest.is_empty() || between(rest).is_some();
    let mut people = Vec::new();
    while !text.is_empty() {
        let first_end = || text.char_indices().skip(1).map(|(at, _)| at).find(|at| ends_name(&text[*at..]));
        let (name, rest) = text.split_at(known_start(text, known, ends_name).or_else(first_end).unwrap_or(text.len()));
        people.push(person(name, known));
        text = &rest[between(rest).map_or(0, str::len)..];
    }
    people
}

/// A name may have lost its full stop to the sentence, or stand among words such as "from the group".
fn person(name: &str, known: &BTreeSet<String>) -> String {
    let is_small = |word: &&str| word.starts_with(char::is_lowercase);
    let core: Vec<&str> = name.split(' ').skip_while(is_small).collect();
    let core = core[..core.len() - core.iter().copied().rev().take_while(is_small).count()].join(" ");
    let found = [name.to_owned(), format!("{name}."), core].into_iter().find(|it| it != YOU && known.contains(it));
    found.unwrap_or_else(|| if YOUS.contains(&&*name.to_lowercase()) { YOU } else { name }.to_owned())
}
