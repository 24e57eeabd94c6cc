//! Common passwords, which attackers try first: rows of keys and letters, and the words at the top of most lists of
//! stolen passwords, with any digits at the end.

/// Words that remain when digits and punctuation at the end of a password are removed.
const WORDS: &[&str] = &[
    "abcabc",
    "access",
    "admin",
    "administrator",
    "asdasd",
    "asdfasdf",
    "baseball",
    "basketball",
    "batman",
    "campanile",
    "changeme",
    "charlie",
    "cheese",
    "chocolate",
    "computer",
    "dragon",
    "family",
    "flower",
    "football",
    "freedom",
    "hello",
    "hellohello",
    "internet",
    "iloveyou",
    "jennifer",
    "jordan",
    "killer",
    "letmein",
    "liverpool",
    "login",
    "lovely",
    "loveme",
    "lovelove",
    "mario",
    "master",
    "michael",
    "michelle",
    "monkey",
    "mustang",
    "naruto",
    "ncc1701",
    "nicole",
    "passport",
    "password",
    "passwort",
    "passw0rd",
    "p@ssw0rd",
    "p@ssword",
    "pokemon",
    "princess",
    "qazwsx",
    "qazwsxedc",
    "qweasd",
    "qweasdzxc",
    "qweqwe",
    "samsung",
    "secret",
    "shadow",
    "soccer",
    "spiderman",
    "starwars",
    "summer",
    "sunshine",
    "superman",
    "test",
    "testtest",
    "thomas",
    "trustno",
    "user",
    "welcome",
    "whatever",
    "winter",
    "woaini",
    "a1b2c3d4",
    "1q2w3e4r",
    "zaq12wsx",
];

/// A password that is part of one of these rows, in either direction, is common.
const ROWS: &[&str] = &[
    "01234567890123456789",
    "abcdefghijklmnopqrstuvwxyz",
    "qwertyuiop[]",
    "qwertzuiop",
    "azertyuiop",
    "asdfghjkl;",
    "zxcvbnm,./",
    "1qaz2wsx3edc4rfv5tgb",
    "1q2w3e4r5t6y7u8i9o0p",
];

pub(crate) fn is_common(password: &str) -> bool {
    let lower = password.to_lowercase();
    let in_a_row = |text: &str| {
        let backwards: String = text.chars().rev().collect();
        ROWS.iter().any(|row| row.contains(text) || row.contains(&backwards))
    };
    let word = lower.trim_end_matches(|c: char| c.is_ascii_digit() || c.is_ascii_punctuation());
    is_repeated(&lower)
        || in_a_row(&lower)
        || WORDS.contains(&word)
        || WORDS.contains(&&*lower)
        || (word.len() >= 4 && in_a_row(word))
}

/// True for a short sequence that repeats: `11111111`, `12341234`, `abcabcabc`.
fn is_repeated(text: &str) -> bool {
    let letters: Vec<char> = text.chars().collect();
    (1..=4).any(|length| letters.len() > length && letters.iter().zip(&letters[length..]).all(|(a, b)| a == b))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_tried_first_is_known_and_what_people_make_up_is_not() {
        for common in [
            "12345678",
            "87654321",
            "1234567890",
            "11111111",
            "password",
            "Password1",
            "password123!",
            "qwertyuiop",
            "qwerty123",
            "1q2w3e4r",
            "iloveyou",
            "abcd1234",
            "12341234",
            "abcabcabc",
            "Welcome2026",
            "letmein!!",
            "1qaz2wsx",
        ] {
            assert!(is_common(common), "{common}");
        }
        for uncommon in
            ["correct horse", "battery staple", "kf8-3mQ.pz", "sommerregen am see", "19840713", "mypasswordishere"]
        {
            assert!(!is_common(uncommon), "{uncommon}");
        }
    }
}
