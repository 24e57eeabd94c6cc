//! One way to fold text, so that the searches for messages, people and groups find it however people write it. Names are
//! then also brought into Latin letters.

mod letters;

use deunicode::deunicode_with_tofu;
use unicode_normalization::UnicodeNormalization;

use self::letters::{APOSTROPHES, written};
pub use self::letters::{FoldedLetter, LetterGap, LetterKind, MatchStart, spellings};

/// Lower-case ASCII: "Jörg Müller" becomes "joerg mueller", "李伟" becomes "li wei".
pub fn ascii(text: &str) -> String {
    let mut german = String::with_capacity(text.len());
    for c in text.nfc().flat_map(char::to_lowercase) {
        match c {
            'ä' => german.push_str("ae"),
            'ö' => german.push_str("oe"),
            'ü' => german.push_str("ue"),
            other => german.push(other),
        }
    }
    deunicode_with_tofu(&german, "").trim().to_lowercase()
}

/// The words of each of the [`spellings`], each once: "Jörg Weiß" becomes `jorg`, `weiss` and `joerg`, `weiss`.
pub fn words(text: &str) -> Vec<Vec<String>> {
    let latin = |letters: &Vec<FoldedLetter>| split(&deunicode_with_tofu(&written(letters), "").to_lowercase());
    spellings(&text.replace(APOSTROPHES, "")).iter().map(latin).filter(|words| !words.is_empty()).collect()
}

/// All words by which a name is found, with a blank before each.
pub fn indexed(name: &str, id: &str) -> String {
    let mut found_by = words(name);
    if name.contains('-') {
        found_by.extend(words(&name.replace('-', "")));
    }
    // Accents can change how a letter is written in Latin, as in "Пётр".
    found_by.extend([split(&ascii(name)), split(&id.to_ascii_lowercase())]);
    let mut all = Vec::new();
    for word in found_by.into_iter().flatten() {
        if !all.contains(&word) {
            all.push(word);
        }
    }
    all.iter().flat_map(|word| [" ", word]).collect()
}

/// Apostrophes belong to a word, and all other punctuation ends it.
fn split(ascii: &str) -> Vec<String> {
    let letters: String = ascii.chars().filter(|c| !matches!(c, '\'' | '`')).collect();
    let mut words: Vec<String> = Vec::new();
    for word in letters.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty()) {
        if !words.iter().any(|known| known == word) {
            words.push(word.to_owned());
        }
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_has_the_words_that_people_type() {
        for (name, indexed_words) in [
            ("Jürgen Müller", " jurgen muller juergen mueller u 7f3a91"),
            ("Ju\u{308}rgen", " jurgen juergen u 7f3a91"),
            ("Anne-Marie O’Brien", " anne marie obrien annemarie u 7f3a91"),
            ("Łukasz Groß", " lukasz gross u 7f3a91"),
            ("张伟", " zhang wei u 7f3a91"),
            ("", " u 7f3a91"),
        ] {
            assert_eq!(indexed(name, "u-7F3a91"), indexed_words, "{name}");
        }
        assert_eq!(words(" JÜRGEN  mü"), [["jurgen", "mu"], ["juergen", "mue"]]);
        assert_eq!(words("Пётр ज\u{93c}ोया"), words("Петр जोया"));
        assert_eq!(ascii("Jörg Müller-Weiß"), "joerg mueller-weiss");
    }
}
