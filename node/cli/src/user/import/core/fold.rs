//! Letters of all languages as ASCII, for user ids and to compare titles of columns.

use node_base::fold::ascii;

/// The same without spaces and punctuation.
pub(super) fn letters(text: &str) -> String {
    ascii(text).chars().filter(char::is_ascii_alphanumeric).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn letters_of_any_language_are_ascii() {
        for (text, folded) in [
            ("Jörg Müller-Weiß", "joerg mueller-weiss"),
            ("Zoë Françoise Łukasz", "zoe francoise lukasz"),
            ("张伟", "zhang wei"),
            ("Иван", "ivan"),
        ] {
            assert_eq!(ascii(text), folded);
        }
        assert_eq!(letters("Nom d'utilisateur *"), "nomdutilisateur");
    }
}
