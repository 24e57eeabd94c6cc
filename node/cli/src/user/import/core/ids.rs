//! User ids from mail addresses and names. The same text always gives the same id, so that an import can be repeated.

/// "Anna Schmidt" and the address "Anna.Schmidt@example.org" both become "anna.schmidt". `None` if no letter and no digit is
/// left.
pub(super) fn from_text(text: &str) -> Option<String> {
    let before_at = text.split_once('@').map_or(text, |(local, _)| local);
    let mut id = String::new();
    for c in node_base::fold::ascii(before_at).chars() {
        match c {
            'a'..='z' | '0'..='9' | '-' | '_' | '+' => id.push(c),
            // O'Brien is obrien.
            '\'' | '`' => {}
            _ if id.is_empty() || id.ends_with('.') => {}
            _ => id.push('.'),
        }
    }
    let id = id.trim_end_matches('.');
    id.contains(|c: char| c.is_ascii_alphanumeric()).then(|| id.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_made_of_a_name_or_an_address() {
        for (text, id) in [
            ("Anna Schmidt", "anna.schmidt"),
            ("Anna.Schmidt@Example.org", "anna.schmidt"),
            ("Jörg Müller", "joerg.mueller"),
            ("Siobhán O’Brien", "siobhan.obrien"),
            ("Jean-Pierre  de la Tour", "jean-pierre.de.la.tour"),
            ("张伟", "zhang.wei"),
            ("j.müller", "j.mueller"),
        ] {
            assert_eq!(from_text(text).as_deref(), Some(id), "{text}");
        }
        assert_eq!(from_text("– ."), None);
    }
}
