//! One rule for the names that people see: those of users, groups and apps, and nicknames.
//!
//! Invisible characters are removed, because people paste them without knowing it. Letters that imitate another script
//! are refused (UTS #39) if a user gives the name.
//!
//! Names are not unique: only its id identifies a user.
//!
//! The rule applies before a command is proposed. The state machine cannot apply it: names of users are sealed there,
//! and the tables of Unicode differ between releases.

use chat::app::{DELETED_USER, SYSTEM};
use chat::text::{self, TextError, is_emoji};
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;
use unicode_security::mixed_script::AugmentedScriptSet;
use unicode_security::skeleton;

const NON_JOINER: char = '\u{200c}';
const JOINER: char = '\u{200d}';
const KEYCAP: char = '\u{20e3}';
const WIDE_SPACE: char = '\u{3000}';
/// England, Scotland and Wales: the only emoji with tag characters.
const TAGGED_FLAGS: [&str; 3] = [
    "\u{1f3f4}\u{e0067}\u{e0062}\u{e0065}\u{e006e}\u{e0067}\u{e007f}",
    "\u{1f3f4}\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}",
    "\u{1f3f4}\u{e0067}\u{e0062}\u{e0077}\u{e006c}\u{e0073}\u{e007f}",
];
/// Ukrainian, Chechen and Ossetian are often typed with these Latin letters.
const TYPED_IN_CYRILLIC: &str = "iIæÆ";
/// Other Latin letters that look like Cyrillic ones.
const LIKE_CYRILLIC: &str = "aceopxyABCEHKMOPTX";
/// Latin letters that look like Greek ones.
const LIKE_GREEK: &str = "oABEHKMNOPTXYZ";
/// Science writes these beside Latin letters, as in `TNFα`, and readers can tell them apart.
const GREEK_SYMBOLS: &str = "αγρσ";

/// The source of a name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NamedBy {
    User,
    /// The app's backend, or staff. They speak for the system, so their names are only cleaned.
    App,
}

/// The reason why a name is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DisplayNameError {
    #[error(transparent)]
    Text(#[from] TextError),
    #[error("a word has look-alike letters of another alphabet: write each word in one alphabet")]
    LookAlike,
    #[error("it looks like a name that is reserved for the system")]
    Reserved,
}

/// Returns the name as it is stored.
pub fn display_name(name: &str, by: NamedBy) -> Result<String, DisplayNameError> {
    text::check_name(name)?;
    let name = visible(name);
    text::check_name(&name)?;
    if by == NamedBy::User && has_look_alike_word(&name) {
        return Err(DisplayNameError::LookAlike);
    }
    if by == NamedBy::User && [SYSTEM, DELETED_USER].map(appearance).contains(&appearance(&name)) {
        return Err(DisplayNameError::Reserved);
    }
    Ok(name)
}

/// The same for the name in a profile, which may be empty.
pub fn profile_name(name: &str, by: NamedBy) -> Result<String, DisplayNameError> {
    if name.is_empty() { Ok(String::new()) } else { display_name(name, by) }
}

/// Removes what has no effect on the look of the letters, and leaves one space between words.
fn visible(name: &str) -> String {
    let mut kept = String::with_capacity(name.len());
    let mut rest = name;
    while let Some(sign) = rest.chars().next() {
        if let Some(flag) = TAGGED_FLAGS.iter().find(|flag| rest.starts_with(**flag)) {
            kept.push_str(flag);
            rest = &rest[flag.len()..];
            continue;
        }
        rest = &rest[sign.len_utf8()..];
        let before = kept.chars().next_back();
        if is_blank(sign) {
            if before.is_some_and(|before| !is_blank(before)) {
                kept.push(if sign == WIDE_SPACE { sign } else { ' ' });
            }
        } else if !is_invisible(sign) || before.is_some_and(|before| shapes(before, sign, rest.chars().next())) {
            kept.push(sign);
        }
    }
    kept.truncate(kept.trim_end().len());
    kept
}

/// Spaces of all widths, the empty Braille pattern, and the fillers of Hangul.
fn is_blank(sign: char) -> bool {
    sign.is_whitespace() || matches!(sign, '\u{2800}' | '\u{3164}' | '\u{ffa0}')
}

/// A skeleton has no default-ignorable characters: marks of direction, joiners, selectors and tags.
fn is_invisible(sign: char) -> bool {
    let is_ignorable = skeleton(sign.encode_utf8(&mut [0; 4])).next().is_none();
    is_ignorable || sign.is_control() || matches!(sign, '\u{fff9}'..='\u{fffc}')
}

/// Returns true if an invisible `sign` changes the shape of its neighbours.
fn shapes(before: char, sign: char, after: Option<char>) -> bool {
    // Arabic, Syriac, N'Ko and Mongolian.
    let is_cursive = |c: char| matches!(c, '\u{620}'..='\u{8ff}' | '\u{1820}'..='\u{18aa}');
    // The scripts of India and Sri Lanka, Myanmar and Khmer. Their words may end with a joiner.
    let is_indic = |c: char| matches!(c, '\u{900}'..='\u{dff}' | '\u{1000}'..='\u{109f}' | '\u{1780}'..='\u{17d3}');
    let is_han = |c: char| matches!(c, '\u{3400}'..='\u{9fff}' | '\u{f900}'..='\u{faff}' | '\u{20000}'..='\u{3ffff}');
    match sign {
        JOINER if is_emoji(before) || before == '\u{fe0f}' => after.is_some_and(is_emoji),
        JOINER | NON_JOINER => is_indic(before) || is_cursive(before) && after.is_some_and(is_cursive),
        '\u{fe0e}' | '\u{fe0f}' => is_emoji(before) || after == Some(KEYCAP),
        // Japanese family names choose among the forms of a character.
        '\u{fe00}'..='\u{fe02}' | '\u{e0100}'..='\u{e01ef}' => is_han(before),
        '\u{180b}'..='\u{180f}' => matches!(before, '\u{1820}'..='\u{18aa}'),
        _ => false,
    }
}

fn has_look_alike_word(name: &str) -> bool {
    let is_in_word = |c: char| c.is_lowercase() || c.is_uppercase() || is_of_alphabet(c) || is_combining_mark(c);
    let is_cyrillic = |c: char| is_in_script_of(c, 'я');
    let shows_cyrillic = name.chars().any(|c| is_cyrillic(c) && !seems_latin(&c));
    // Russian adds its endings to Latin words, such as the names of products.
    let is_inflected = |word: &str| shows_cyrillic && word.trim_end_matches(is_cyrillic).is_ascii();
    let runs = name.split(|c: char| !is_in_word(c) && !c.is_ascii_digit()).map(without_code);
    let mut words = runs.flat_map(|run| run.split(|c: char| c.is_ascii_digit()));
    words.any(|word| has_look_alikes(word) && !(is_inflected(word) && has_latin_stem(word)))
}

/// One or two Latin letters before Cyrillic ones are no word of their own.
fn has_latin_stem(word: &str) -> bool {
    word.chars().take_while(char::is_ascii_alphabetic).count() > 2
}

/// Removes a code such as `1C` or `3D` from the start of a word.
fn without_code(word: &str) -> &str {
    if word.starts_with(|c: char| c.is_ascii_digit()) {
        word.trim_start_matches(|c: char| c.is_ascii_digit() || c.is_ascii_uppercase())
    } else {
        word
    }
}

/// Returns true if the word seems to be of one alphabet, but is not. A mix that readers can see is harmless.
fn has_look_alikes(word: &str) -> bool {
    let letters = word.chars().filter(|letter| is_of_alphabet(*letter));
    let (latin, others): (Vec<char>, Vec<char>) = letters.partition(|letter| is_in_script_of(*letter, 'a'));
    if others.is_empty() || latin.iter().all(|letter| TYPED_IN_CYRILLIC.contains(*letter)) {
        return false;
    }
    let seems_like = |example: char, look_alikes: &str| {
        others.len() >= 2
            && others.iter().all(|letter| is_in_script_of(*letter, example))
            && latin.iter().all(|letter| look_alikes.contains(*letter))
    };
    let are_symbols = others.iter().all(|letter| GREEK_SYMBOLS.contains(*letter));
    !are_symbols && (others.iter().all(seems_latin) || seems_like('я', LIKE_CYRILLIC) || seems_like('ω', LIKE_GREEK))
}

/// Returns true for letters of scripts with capitals, of Lisu, and of the plainest mathematical font. Only these can
/// pass for each other. Arabic, Hebrew or Chinese stand beside Latin letters without a space, and look different.
fn is_of_alphabet(letter: char) -> bool {
    let has_case = letter.is_lowercase() || letter.is_uppercase();
    has_case && !AugmentedScriptSet::for_char(letter).is_all()
        || matches!(letter, '\u{a4d0}'..='\u{a4f7}' | '\u{1d5a0}'..='\u{1d5d3}')
}

fn is_in_script_of(letter: char, example: char) -> bool {
    let mut scripts = AugmentedScriptSet::for_char(letter);
    let is_of_any = scripts.is_all();
    scripts.intersect_with(AugmentedScriptSet::for_char(example));
    !is_of_any && !scripts.is_empty()
}

fn seems_latin(letter: &char) -> bool {
    skeleton(letter.encode_utf8(&mut [0; 4])).next().is_some_and(|base| base.is_ascii_alphabetic())
}

/// The letters and digits of a name in a form that is equal for names that look alike, with or without capitals.
fn appearance(name: &str) -> String {
    let letters: String = name.chars().filter(|c| !is_emoji(*c)).nfkc().filter(|c| c.is_alphanumeric()).collect();
    // Capitals have other look-alikes than small letters have.
    let small = skeleton(&letters).collect::<String>().to_lowercase();
    skeleton(&small).filter(|c| c.is_alphanumeric()).collect()
}

#[cfg(test)]
mod tests {
    use chat::limits;

    use super::*;
    use crate::mangled;

    const REAL: [&str; 31] = [
        "Zoë O'Brien-Łukasz",
        "Nguye\u{302}\u{303}n Văn An",
        "علی\u{200c}رضا حسن\u{200c}زاده",
        "محمد بن عبد الله",
        "שרה כהן וGoogle",
        "张伟Alex丨产品",
        "山田\u{3000}太郎",
        "葛\u{e0100}城さくら",
        "김민수Kim",
        "ශ්\u{200d}රී",
        "മോഹന്\u{200d} Nair",
        "Сара Орехова",
        "Марiя",
        "Ivan Петров",
        "ITотдел",
        "Iгор",
        "Iра",
        "Æхсар",
        "чат в Zoomе",
        "Aチームβ版",
        "山田(TдT)",
        "1Cбухгалтерия",
        "Νίκος Παππάς",
        "TNFα lab",
        "Mum \u{1f469}\u{1f3fd}\u{200d}\u{1f4bb}",
        "\u{1f3f3}\u{fe0f}\u{200d}\u{1f308} \u{2764}\u{fe0f} 1\u{fe0f}\u{20e3}",
        TAGGED_FLAGS[1],
        "𝓐nna",
        "#ubuntu",
        "System Design",
        "Systems",
    ];

    fn of_user(name: &str) -> Result<String, DisplayNameError> {
        display_name(name, NamedBy::User)
    }

    #[test]
    fn real_names_of_all_scripts_stay_as_they_are() {
        for name in REAL {
            assert_eq!(of_user(name).as_deref(), Ok(name));
        }
        assert_eq!(profile_name("", NamedBy::User), Ok(String::new()));
    }

    #[test]
    fn invisible_characters_are_removed() {
        let cases = [
            ("\u{feff}\u{202a}Anna\u{a0} Schmidt\u{202c} ", "Anna Schmidt"),
            ("\u{202e}ecilA", "ecilA"),
            ("A\u{200b}l\u{200c}i\u{200d}c\u{ad}e\u{fe0f}\u{e0041}\u{9b}", "Alice"),
            ("Alice\u{2028}\u{3164}\u{2800}(staff)", "Alice (staff)"),
            ("\u{200f}שרה\u{200e}", "שרה"),
            ("\u{200c}علی\u{200c}", "علی"),
        ];
        for (given, stored) in cases {
            assert_eq!(of_user(given).as_deref(), Ok(stored), "{given:?}");
        }
        for nothing in ["\u{200b}", "\u{3164}\u{2800}", "\u{202e} \u{115f}"] {
            assert_eq!(profile_name(nothing, NamedBy::App), Err(TextError::Empty.into()), "{nothing:?}");
        }
        assert_eq!(of_user("a\nb"), Err(TextError::Control { found: '\n' }.into()));
    }

    #[test]
    fn letters_that_imitate_another_alphabet_are_refused() {
        let names = ["\u{410}lice", "B\u{3bf}b Ray", "Ив\u{61}н", "Νίκ\u{6f}ς", "\u{a4ee}nna", "\u{1d5a0}nna"];
        for name in names.into_iter().chain(["Al\u{200b}\u{456}\u{200b}ce", "Ali\u{307}се", "Alic\u{435}"]) {
            assert_eq!(of_user(name), Err(DisplayNameError::LookAlike), "{name:?}");
            assert!(display_name(name, NamedBy::App).is_ok(), "{name:?}");
        }
    }

    #[test]
    fn only_the_app_uses_the_name_of_the_system() {
        let cyrillic = "\u{405}\u{423}\u{405}\u{422}\u{415}\u{41c}";
        for name in
            ["System", "[SYSTEM] \u{2705}", "Sys\u{200b}tem", "Systern", "Ｓｙｓｔｅｍ", cyrillic, "DeIeted user"]
        {
            assert_eq!(of_user(name), Err(DisplayNameError::Reserved), "{name:?}");
            assert!(display_name(name, NamedBy::App).is_ok(), "{name:?}");
        }
    }

    #[test]
    fn a_mangled_name_is_refused_or_is_clean_and_stays_so() {
        mangled::each_text(&REAL, |text| {
            let Ok(name) = of_user(text) else { return false };
            assert!(name.len() <= text.len().min(limits::NAME_BYTES), "{text:?}");
            assert!(!name.contains(['\u{202e}', '\u{200b}', '\u{200f}']) && !name.contains("  "), "{text:?}");
            assert_eq!(of_user(&name).as_ref(), Ok(&name), "{text:?}");
            true
        });
    }
}
