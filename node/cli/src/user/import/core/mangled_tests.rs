//! Tests that every text gets a list or a reason, at a cost that grows in a line.

use std::collections::BTreeSet;

use super::read;
use crate::{growth, mangled};

#[test]
fn a_mangled_list_is_refused_or_has_each_user_once() {
    let lists: [&[u8]; 4] = [
        b"login;name;mail\nanna;\"Schmidt; Anna\";anna@example.org\nbob;Bob Ray;bob@example.org\n",
        b"sep=,\r\nVorname,Nachname,Passwort\r\nJ\xf6rg,M\xfcller,correct horse\r\nSumme,1,\r\n",
        "姓名\t邮箱\n张伟\twei@example.cn\n".as_bytes(),
        b"\xff\xfen\0a\0m\0e\0\n\0Z\0o\0\xeb\0 \0R\0a\0y\0",
    ];
    mangled::sample(16, &lists.map(<[u8]>::to_vec), |input| {
        // A list takes far longer to read than other input, because each separator is tried.
        if input.len() > 1_000 {
            return false;
        }
        let Ok(list) = read(input, None) else { return false };
        let users: BTreeSet<String> = list.people.iter().map(|person| person.user.as_str().to_lowercase()).collect();
        assert_eq!(users.len(), list.people.len(), "{list:?}");
        assert!(!users.is_empty() || !list.problems.is_empty(), "{list:?}");
        !users.is_empty()
    });
}

#[test]
fn the_cost_of_a_long_list_grows_in_a_line() {
    const BYTES: usize = 64 * 1_024;
    let people = |bytes: usize| {
        let rows = (0..bytes / 40).map(|number| format!("u{number:05};Anna Ray;u{number:05}@example.org\n"));
        (bytes / 40, format!("login;name;mail\n{}", rows.collect::<String>()))
    };
    growth::assert_linear("people", BYTES, people, |(count, list)| {
        assert_eq!(read(list.as_bytes(), None).unwrap().people.len(), *count);
    });
    for (what, part) in [("one person", "anna;Anna Ray;anna@example.org\n"), ("quotes", "\""), ("empty rows", ";;\n")] {
        let list = |bytes: usize| format!("login;name;mail\n{}", part.repeat(bytes / part.len()));
        growth::assert_linear(what, BYTES, list, |list| drop(read(list.as_bytes(), None)));
    }
}
