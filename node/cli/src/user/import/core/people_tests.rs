//! Lists as offices have them.

use super::super::{PeopleList, read};
use super::*;

fn list(text: &str) -> PeopleList {
    read(text.as_bytes(), None).unwrap()
}

/// `row user|name|mail address`.
fn people(text: &str) -> Vec<String> {
    let show = |person: Person| {
        let Person { row, user, name, mail_address, .. } = person;
        format!("{row} {user}|{}|{}", name.unwrap_or_default(), mail_address.unwrap_or_default())
    };
    let list = list(text);
    assert_eq!(list.problems, [], "{text}");
    list.people.into_iter().map(show).collect()
}

fn notes(notes: &[RowNote]) -> Vec<String> {
    notes.iter().map(|note| format!("{}: {}", note.row, note.text)).collect()
}

#[test]
fn the_same_people_come_out_of_lists_of_all_kinds() {
    let anna = "anna.schmidt|Anna Schmidt|anna.schmidt@example.org";
    for (row, text) in [
        (2, "Name;E-Mail\nAnna Schmidt;anna.schmidt@example.org"),
        (2, "Name;E-Mail\nSchmidt, Anna;Anna Schmidt <anna.schmidt@example.org>"),
        (2, "Vorname\tName\tMail\nAnna\tSchmidt\tmailto:anna.schmidt@example.org\n"),
        (2, "user name,first name,last name\nanna.schmidt@example.org,Anna,Schmidt"),
        (5, "\"Staff\nBerlin\",,\n,,\n,,\n,Full  name,E-mail\n,Anna\u{a0}Schmidt ,anna.schmidt@example.org,\n"),
        (1, "Anna Schmidt|anna.schmidt@example.org"),
    ] {
        assert_eq!(people(text), [format!("{row} {anna}")], "{text}");
    }
}

#[test]
fn an_id_of_the_list_is_kept_if_it_can_be_one() {
    let text = "login,name\nASchmidt,Anna\nj.müller,Jo\nBob Ray,\n";
    assert_eq!(people(text), ["2 ASchmidt|Anna|", "3 j.mueller|Jo|", "4 bob.ray|Bob Ray|"]);
    let sources: Vec<IdSource> = list(text).people.into_iter().map(|person| person.id_from).collect();
    assert_eq!(sources, [IdSource::List, IdSource::Adjusted, IdSource::Adjusted]);
}

#[test]
fn names_without_addresses_become_ids_in_any_script() {
    assert_eq!(people("姓,名\n张,伟\n"), ["2 zhang.wei|张伟|"]);
    assert_eq!(people("Nom;Prénom\nLefèvre;Zoë\n"), ["2 zoe.lefevre|Zoë Lefèvre|"]);
}

#[test]
fn totals_notes_and_repeated_titles_are_no_people() {
    let found = list(
        "Name,E-Mail,Phone\nAnna,anna@example.org,1\nName,E-Mail,Phone\nBob,bob@example.org,\n,,\nTotal,,2\nas of 24.12.2026,,\n",
    );
    assert_eq!((found.people.len(), found.problems.len()), (2, 0));
    assert_eq!(notes(&found.remarks), ["6: \"Total\" is not a person", "7: \"as of 24.12.2026\" is not a person"]);
    assert_eq!(notes(&list("user,name\nanna,Anna\n----,----\n").remarks), ["3: \"----\" is not a person"]);
    // This is a person with such a name.
    assert_eq!(people("login,name\nsum,Sum Ting\n"), ["2 sum|Sum Ting|"]);
}

#[test]
fn a_bad_row_says_why_and_stops_no_other() {
    let text = "user,name,mail,password\n\
                anna,Anna,anna.example.org,\n\
                bob,Bob,bob@example.org,short\n\
                eve,Eve,eve@example.org,password1\n\
                4.71E+10,Dan,,\n\
                system,Sam,,\n\
                ,,,longenough-1\n\
                flo,Flo,flo@example.org,correct horse\n";
    let found = list(text);
    assert_eq!(found.people.iter().map(|person| person.user.as_str()).collect::<Vec<_>>(), ["flo"]);
    let problems = notes(&found.problems);
    for (problem, wanted) in problems.iter().zip([
        "2: \"anna.example.org\" is not an email address",
        "3: the password is too short",
        "4: this password is too common",
        "5: the spreadsheet has rounded",
        "6: the user id system has a special meaning",
        "7: has no user id",
    ]) {
        assert!(problem.starts_with(wanted), "{problem}");
    }
    assert_eq!(problems.len(), 6);
}

#[test]
fn two_people_are_never_one() {
    let text = "Name,E-Mail\n\
                Anna Schmidt,anna@example.org\n\
                Anna Schmidt,anna@example.org\n\
                Anna Ray,anna@example.com\n\
                Li Wei,\n\
                Li Wei,\n";
    let found = list(&text.replace("Li Wei,", "Li Wei,-"));
    assert_eq!((found.people.len(), found.problems.len()), (2, 2), "{found:?}");
    assert_eq!(notes(&found.remarks), ["3: is the same as row 2"]);
    assert!(notes(&found.problems)[0].starts_with("4: has the same user id as row 2, anna: if these are two people"));

    let names = list("Name,Office\nLi Wei,Berlin\nLi Wei,Paris\n");
    assert_eq!((names.people.len(), names.problems.len()), (1, 1));
    let ids = list("user,name\nanna,Anna\nAnna,Another\n");
    assert_eq!(notes(&ids.problems), ["3: has the same user id as row 2, Anna: each person needs an id of their own"]);
}

#[test]
fn a_file_without_people_says_what_it_is() {
    let error = |text: &str| read(text.as_bytes(), None).unwrap_err().to_string();
    assert_eq!(error(" \n"), "the file is empty");
    assert_eq!(error("%PDF-1.7"), "the file is a PDF document, not a table");
    assert_eq!(error("Name;E-Mail\n"), "the table has a header row, but no people");
    assert!(error("Department,Phone\nSales,12\n").ends_with("the first row is \"Department\", \"Phone\""));
}

#[test]
fn a_single_column_keeps_names_with_commas_whole() {
    for text in ["Name\n\"Berg, Ann\"", "Name\nBerg, Ann"] {
        assert_eq!(people(text), ["2 ann.berg|Ann Berg|"], "{text}");
    }
}
