//! Finds the columns of a list by their titles, or by their contents if there are none.

use std::collections::BTreeMap;

use super::table::TableRow;
use super::titles::{Field, field};

/// A title or an address stands above the header of some lists.
const ROWS_ABOVE: usize = 30;
/// Rows that are looked at to compare separators and sheets.
const SAMPLE: usize = 200;
/// A column "ID" with smaller numbers only numbers the rows. The next list gives these numbers to other people.
const SMALLEST_ID: u64 = 100;

/// The columns of a table.
#[derive(Debug)]
pub(super) struct Header {
    /// The position of the header in the rows. `None` if the first row is a person.
    pub(super) place: Option<usize>,
    titles: Vec<String>,
    columns: BTreeMap<Field, usize>,
}

impl Header {
    pub(super) fn has(&self, field: Field) -> bool {
        self.columns.contains_key(&field)
    }

    /// The value of a row. `None` if it is empty.
    pub(super) fn cell<'a>(&self, row: &'a TableRow, field: Field) -> Option<&'a str> {
        let cell = row.cells.get(*self.columns.get(&field)?)?;
        Some(cell.as_str()).filter(|cell| !is_placeholder(cell))
    }

    /// The list identifies people. Passwords alone do not.
    pub(super) fn has_people(&self) -> bool {
        self.columns.keys().any(|field| *field != Field::Password)
    }

    pub(super) fn used(&self) -> Vec<(Field, String)> {
        self.columns.iter().map(|(field, column)| (*field, self.titles[*column].clone())).collect()
    }

    pub(super) fn unused(&self) -> Vec<String> {
        let is_unused =
            |(column, title): &(usize, &String)| !title.is_empty() && !self.columns.values().any(|used| used == column);
        self.titles.iter().enumerate().filter(is_unused).map(|(_, title)| title.clone()).collect()
    }
}

/// Cells in which people write that there is nothing.
fn is_placeholder(cell: &str) -> bool {
    ["", "-", "--", "–", "—", "/", "n/a", "#n/a"].contains(&cell.to_lowercase().as_str())
}

/// The fields of a row that may be the header, with the first column of each.
fn claimed_fields(row: &TableRow) -> BTreeMap<Field, usize> {
    let mut columns = BTreeMap::new();
    if row.filled().any(|cell| cell.contains('@')) {
        return columns;
    }
    for (column, title) in row.cells.iter().enumerate() {
        if let Some(field) = field(title) {
            columns.entry(field).or_insert(column);
        }
    }
    columns
}

fn header_row(rows: &[TableRow]) -> Option<(usize, BTreeMap<Field, usize>)> {
    let claimed = rows.iter().take(ROWS_ABOVE).map(claimed_fields).enumerate();
    // Of several equal ones, the last is returned: the first row has priority.
    claimed.rev().max_by_key(|(_, columns)| columns.len()).filter(|(_, columns)| !columns.is_empty())
}

/// Tells how much a table looks like a list of people: known titles, then mail addresses, then rows with several cells.
pub(super) fn score(rows: &[TableRow]) -> (usize, usize, usize) {
    let header = header_row(rows);
    let titles = header.as_ref().map_or(0, |(_, columns)| columns.len());
    let sample = &rows[..rows.len().min(SAMPLE)];
    let addresses = sample.iter().flat_map(TableRow::filled).filter(|cell| is_address(cell)).count();
    let divided = sample.iter().filter(|row| row.filled().count() > 1).count();
    // Under a single title, "Berg, Ann" is one cell. A separator that divides the titles too still scores higher.
    let has_one_column = header.is_some_and(|(place, _)| rows[place].cells.len() == 1);
    (titles, addresses, if has_one_column { usize::from(divided == 0) } else { divided + 1 })
}

/// Two to four words of letters, or a single one if that is enough.
fn is_name(cell: &str, may_be_one_word: bool) -> bool {
    let words = cell.split_whitespace().count();
    let is_letter = |c: char| c.is_alphanumeric() || matches!(c, ' ' | '.' | '-' | '_' | '\'' | '’' | ',');
    (if may_be_one_word { 1 } else { 2 }..=4).contains(&words) && cell.chars().all(is_letter)
}

fn is_address(cell: &str) -> bool {
    node_base::mail_address::is_valid(cell)
}

fn has_address(row: &TableRow) -> bool {
    row.filled().any(is_address)
}

/// Finds the columns.
pub(super) fn find(rows: &[TableRow]) -> Header {
    let (place, mut columns) = match header_row(rows) {
        Some((place, columns)) => (Some(place), columns),
        // Unknown titles have no mail address below them.
        None => (rows.iter().position(has_address).and_then(|first| first.checked_sub(1)), BTreeMap::new()),
    };
    let is_untitled = columns.is_empty();
    let people = &rows[place.map_or(0, |place| place + 1)..];
    let width = rows.iter().map(|row| row.cells.len()).max().unwrap_or(0);
    if !columns.contains_key(&Field::MailAddress)
        && let Some(column) = column_of(people, width, &columns, is_address)
    {
        columns.insert(Field::MailAddress, column);
    }
    // Without titles, only a column of mail addresses or a single column of names shows that these are people.
    if is_untitled && (width == 1 || !columns.is_empty()) {
        let field = if width == 1 { Field::User } else { Field::Name };
        if let Some(column) = column_of(people, width, &columns, |cell| is_name(cell, width == 1)) {
            columns.insert(field, column);
        }
    }
    settle_names(&mut columns);
    settle_ids(&mut columns, people);
    let letter = |column: usize| char::from(b'A' + u8::try_from(column % 26).unwrap_or_default());
    let titles = match place {
        Some(place) => {
            let mut titles = rows[place].cells.clone();
            titles.resize(width, String::new());
            titles
        }
        None => (0..width).map(|column| format!("column {}", letter(column))).collect(),
    };
    Header { place, titles, columns }
}

/// The first free column in which nearly all cells are of a kind.
fn column_of(
    people: &[TableRow],
    width: usize,
    taken: &BTreeMap<Field, usize>,
    is_kind: impl Fn(&str) -> bool,
) -> Option<usize> {
    (0..width).filter(|column| !taken.values().any(|taken| taken == column)).find(|column| {
        let cells = people.iter().take(SAMPLE).filter_map(|row| row.cells.get(*column));
        let filled: Vec<&String> = cells.filter(|cell| !is_placeholder(cell)).collect();
        let of_kind = filled.iter().filter(|cell| is_kind(cell)).count();
        of_kind > 0 && of_kind * 5 >= filled.len() * 4
    })
}

/// "Name" is the last name beside a first name, and the first name beside a last name.
fn settle_names(columns: &mut BTreeMap<Field, usize>) {
    let missing = match (columns.contains_key(&Field::FirstName), columns.contains_key(&Field::LastName)) {
        (true, false) => Field::LastName,
        (false, true) => Field::FirstName,
        _ => return,
    };
    if let Some(column) = columns.remove(&Field::Name) {
        columns.insert(missing, column);
    }
}

/// Numbers identify people only if nothing else does, or if they are not those of the rows.
fn settle_ids(columns: &mut BTreeMap<Field, usize>, people: &[TableRow]) {
    let Some(column) = columns.remove(&Field::Number) else { return };
    let cells = people.iter().filter_map(|row| row.cells.get(column)).filter(|cell| !cell.is_empty());
    let numbers: Result<Vec<u64>, _> = cells.map(|cell| cell.parse::<u64>()).collect();
    let is_numbering = numbers.is_ok_and(|numbers| numbers.into_iter().min().is_none_or(|first| first < SMALLEST_ID));
    let has_others = columns.keys().any(|field| *field != Field::Password);
    if !(columns.contains_key(&Field::User) || is_numbering && has_others) {
        columns.insert(Field::User, column);
    }
}

#[cfg(test)]
mod tests {
    use super::super::table;
    use super::*;

    fn used(list: &str) -> Vec<(Field, String)> {
        find(&table::read(list).unwrap().1).used()
    }

    fn fields(list: &str) -> Vec<Field> {
        used(list).into_iter().map(|(field, _)| field).collect()
    }

    #[test]
    fn titles_are_found_in_five_languages_in_any_case_and_order() {
        use Field::{FirstName, LastName, MailAddress, Name, Password, User};
        for (list, found) in [
            ("PASSWORD,E-mail,User ID,Full Name\n", vec![User, Name, MailAddress, Password]),
            (
                "Benutzername;Vorname;Nachname;E-Mail-Adresse;Kennwort\n",
                vec![User, FirstName, LastName, MailAddress, Password],
            ),
            ("Name;Vorname;Telefon;E-Mail\n", vec![FirstName, LastName, MailAddress]),
            ("Identifiant;Nom;Prénom;Courriel;Mot de passe\n", vec![User, FirstName, LastName, MailAddress, Password]),
            (
                "Usuario;Nombre;Apellidos;Correo electrónico;Contraseña\n",
                vec![User, FirstName, LastName, MailAddress, Password],
            ),
            ("用户名,姓名,邮箱,密码\n", vec![User, Name, MailAddress, Password]),
            (
                "First Name [Required],Last Name [Required],Email Address [Required]\n",
                vec![FirstName, LastName, MailAddress],
            ),
        ] {
            assert_eq!(fields(list), found, "{list}");
        }
    }

    #[test]
    fn a_header_may_stand_below_a_title() {
        let list = "Staff of the Berlin office;;\n\nas of 24.12.2026;;\nName;E-Mail;Phone\nAnna;anna@example.org;1\n";
        let rows = table::read(list).unwrap().1;
        let header = find(&rows);
        assert_eq!((header.place, header.unused()), (Some(2), vec!["Phone".to_owned()]));
    }

    #[test]
    fn a_list_without_titles_is_known_by_its_contents() {
        assert_eq!(fields("anna@example.org\nbob@example.org\n"), [Field::MailAddress]);
        assert_eq!(fields("anna\nbob\n"), [Field::User]);
        assert_eq!(fields("Phone numbers change in March\n"), []);
        assert_eq!(fields("{\"level\":\"INFO\",\"text\":\"a b\"}\n"), []);
        let found = used("4711;Anna Schmidt;anna@example.org\n4712;Bob Ray;bob@example.org\n");
        assert_eq!(found, [(Field::Name, "column B".to_owned()), (Field::MailAddress, "column C".to_owned())]);
        let found = used("Kolega;Adres\nAnna Schmidt;anna@example.org\n");
        assert_eq!(found, [(Field::Name, "Kolega".to_owned()), (Field::MailAddress, "Adres".to_owned())]);
    }

    #[test]
    fn numbers_of_rows_are_no_user_ids() {
        assert_eq!(fields("ID,Name\n1,Anna\n2,Bob\n"), [Field::Name]);
        assert_eq!(fields("ID,Name\n10423,Anna\n10077,Bob\n"), [Field::User, Field::Name]);
        assert_eq!(fields("ID,Name\nanna,Anna\nbob,Bob\n"), [Field::User, Field::Name]);
        assert_eq!(fields("ID\n1\n2\n"), [Field::User]);
    }
}
