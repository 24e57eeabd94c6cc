//! The users of a list. A row with a problem does not affect the others.

use std::collections::HashMap;

use chat::app::is_forbidden_for_new;
use chat::ids::{IdError, UserId};
use chat::limits;
use node_auth::password;
use node_base::mail_address;
use node_base::names::{NamedBy, profile_name};
pub(crate) use node_control::spreadsheets::RowNote;
use zeroize::Zeroizing;

use super::headers::Header;
use super::table::TableRow;
use super::text::quotable;
use super::titles::Field;
use super::{fold, ids};

/// The source of a user id.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum IdSource {
    List,
    /// The list's id has characters that ids cannot have.
    Adjusted,
    MailAddress,
    Name,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Person {
    pub(crate) row: u64,
    pub(crate) user: UserId,
    pub(crate) id_from: IdSource,
    pub(crate) name: Option<String>,
    pub(crate) mail_address: Option<String>,
    pub(crate) password: Option<Zeroizing<String>>,
}

#[derive(Debug, Default)]
pub(super) struct FoundPeople {
    pub(super) people: Vec<Person>,
    pub(super) problems: Vec<RowNote>,
    pub(super) remarks: Vec<RowNote>,
}

/// The reason why a row is no person.
enum NoPerson {
    /// It has to be corrected.
    Problem(String),
    /// It never was one, such as a total.
    Other(String),
}

/// First words of rows with totals, as [`fold::letters`] writes them.
const TOTALS: &[&str] = &[
    "total",
    "totals",
    "totale",
    "sum",
    "summe",
    "gesamt",
    "gesamtzahl",
    "insgesamt",
    "anzahl",
    "count",
    "somme",
    "suma",
];
const CHINESE_TOTALS: &[&str] = &["总计", "合计", "小计", "共"];

pub(super) fn read(rows: &[TableRow], header: &Header) -> FoundPeople {
    let titles = header.place.map(|place| rows[place].cells.as_slice());
    let below = &rows[header.place.map_or(0, |place| place + 1)..];
    let reader = PersonReader { header, last_name_first: has_last_names_first(below, header) };
    let mut found = FoundPeople::default();
    let mut by_id = HashMap::new();
    // Exports repeat the titles on each page.
    for row in below.iter().filter(|row| titles != Some(row.cells.as_slice())) {
        match reader.read(row) {
            Ok(person) => found.add(person, &mut by_id),
            Err(NoPerson::Problem(text)) => found.problems.push(RowNote { row: row.number, text }),
            Err(NoPerson::Other(text)) => found.remarks.push(RowNote { row: row.number, text }),
        }
    }
    found
}

impl FoundPeople {
    /// `by_id` has the positions of all people by their ids, without capitals.
    fn add(&mut self, person: Person, by_id: &mut HashMap<String, usize>) {
        let row = person.row;
        let Some(known) = by_id.get(&person.user.as_str().to_lowercase()).map(|place| &self.people[*place]) else {
            by_id.insert(person.user.as_str().to_lowercase(), self.people.len());
            self.people.push(person);
            return;
        };
        let is_same = person.name == known.name && person.mail_address == known.mail_address;
        if is_same && person.id_from != IdSource::Name {
            let text = format!("is the same as row {}", known.row);
            self.remarks.push(RowNote { row, text });
            return;
        }
        let advice = match person.id_from {
            IdSource::List => "each person needs an id of their own",
            _ => "if these are two people, give them different ids in a column \"user\"",
        };
        let text = format!("has the same user id as row {}, {}: {advice}", known.row, person.user);
        self.problems.push(RowNote { row, text });
    }
}

/// "Schmidt, Anna": nearly all names have one comma.
fn has_last_names_first(rows: &[TableRow], header: &Header) -> bool {
    let names: Vec<&str> = rows.iter().filter_map(|row| header.cell(row, Field::Name)).collect();
    let with_comma = names.iter().filter(|name| name.matches(',').count() == 1).count();
    with_comma * 2 > names.len()
}

struct PersonReader<'a> {
    header: &'a Header,
    last_name_first: bool,
}

impl PersonReader<'_> {
    fn read(&self, row: &TableRow) -> Result<Person, NoPerson> {
        self.check_is_person(row)?;
        let problem = NoPerson::Problem;
        let listed_id = self.header.cell(row, Field::User);
        let mut name = self.name(row);
        let mail_address = match self.header.cell(row, Field::MailAddress).or(listed_id.filter(|id| id.contains('@'))) {
            Some(cell) => Some(mail_address(cell).map_err(problem)?),
            None => None,
        };
        let (user, id_from) = match listed_id {
            Some(id) => {
                if id.contains(' ') && !id.contains('@') {
                    name = name.or_else(|| Some(id.to_owned()));
                }
                listed_user(id).map_err(problem)?
            }
            None => derived_user(mail_address.as_deref(), name.as_deref()).map_err(problem)?,
        };
        if let Some(name) = &mut name {
            let cleaned = profile_name(name, NamedBy::App);
            *name = cleaned.map_err(|error| problem(format!("the name {} is not valid: {error}", quotable(name))))?;
        }
        let password = self.header.cell(row, Field::Password);
        if let Some(password) = password {
            check_password(password).map_err(problem)?;
        }
        let password = password.map(|password| Zeroizing::new(password.to_owned()));
        Ok(Person { row: row.number, user, id_from, name, mail_address, password })
    }

    /// Lists have totals, dates and notes below and between the people.
    fn check_is_person(&self, row: &TableRow) -> Result<(), NoPerson> {
        if row.filled().any(|cell| cell.contains(char::REPLACEMENT_CHARACTER)) {
            return Err(NoPerson::Problem("has a character that cannot be read".to_owned()));
        }
        let left_out = |cell: &str| NoPerson::Other(format!("{} is not a person", quotable(cell)));
        let mut filled = row.filled();
        let first = filled.next().unwrap_or_default();
        let other_cells: Vec<&str> = filled.collect();
        if row.filled().any(|cell| cell.contains('@')) || self.header.cell(row, Field::Password).is_some() {
            return Ok(());
        }
        let is_line = !row.filled().any(|cell| cell.contains(char::is_alphanumeric));
        if is_line || is_total(first) && !other_cells.iter().any(|cell| cell.contains(char::is_alphabetic)) {
            return Err(left_out(first));
        }
        let has_id = self.header.cell(row, Field::User).is_some_and(|id| UserId::new(id).is_ok());
        let is_list_of_names = !self.header.has(Field::User) && !self.header.has(Field::MailAddress);
        if !other_cells.is_empty() || has_id && first.contains(char::is_alphabetic) {
            return Ok(());
        }
        if first.contains(|c: char| c.is_numeric() || c == ':') && self.header.used().len() > 1 {
            return Err(left_out(first));
        }
        if self.header.has(Field::User) || is_list_of_names {
            return Ok(());
        }
        Err(NoPerson::Problem(format!("has only {}: if this is a person, add a mail address", quotable(first))))
    }

    fn name(&self, row: &TableRow) -> Option<String> {
        let cell = |field| self.header.cell(row, field).map(one_line);
        let name = match cell(Field::Name) {
            Some(name) if self.last_name_first => match name.split_once(',') {
                Some((last, first)) => full_name(Some(first.trim().to_owned()), Some(last.trim().to_owned())),
                None => Some(name),
            },
            Some(name) => Some(name),
            None => full_name(cell(Field::FirstName), cell(Field::LastName)),
        };
        name.filter(|name| !name.is_empty())
    }
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// In Chinese, Japanese and Korean, the family name comes first.
fn full_name(first: Option<String>, last: Option<String>) -> Option<String> {
    let (Some(first), Some(last)) = (first.clone(), last.clone()) else { return first.or(last) };
    let is_east_asian =
        |name: &str| name.chars().any(|c| matches!(c, '\u{2e80}'..='\u{9fff}' | '\u{ac00}'..='\u{d7af}'));
    // Some lists have the whole name in the column of the last name.
    if last.starts_with(&format!("{first} ")) {
        return Some(last);
    }
    if is_east_asian(&first) && is_east_asian(&last) { Some(last + &first) } else { Some(format!("{first} {last}")) }
}

fn is_total(cell: &str) -> bool {
    let first_word = cell.split(|c: char| !c.is_alphabetic()).next().unwrap_or_default();
    TOTALS.contains(&fold::letters(first_word).as_str()) || CHINESE_TOTALS.iter().any(|total| cell.starts_with(total))
}

/// The first address of a cell such as `Anna Schmidt <anna@example.org>`.
fn mail_address(cell: &str) -> Result<String, String> {
    let is_between = |c: char| c.is_whitespace() || matches!(c, ';' | ',' | '<' | '>' | '(' | ')' | '[' | ']' | '"');
    let words = cell.split(is_between).map(|word| word.strip_prefix("mailto:").unwrap_or(word));
    let mut addresses = words.filter(|word| word.contains('@'));
    let found = addresses.find(|word| mail_address::is_valid(word));
    found.map(str::to_owned).ok_or_else(|| format!("{} is not an email address", quotable(cell)))
}

fn listed_user(id: &str) -> Result<(UserId, IdSource), String> {
    if is_rounded(id) {
        return Err(format!("the spreadsheet has rounded the user id {}: format the column as text", quotable(id)));
    }
    if let Ok(user) = UserId::new(id) {
        check_user(&user)?;
        return Ok((user, IdSource::List));
    }
    let source = if id.contains('@') { IdSource::MailAddress } else { IdSource::Adjusted };
    Ok((made_user(id)?, source))
}

fn derived_user(mail_address: Option<&str>, name: Option<&str>) -> Result<(UserId, IdSource), String> {
    match (mail_address, name) {
        (Some(address), _) => Ok((made_user(address)?, IdSource::MailAddress)),
        (None, Some(name)) => Ok((made_user(name)?, IdSource::Name)),
        (None, None) => Err("has no user id, mail address or name".to_owned()),
    }
}

fn made_user(text: &str) -> Result<UserId, String> {
    let no_id = || format!("no user id can be derived from {}: add one in a column \"user\"", quotable(text));
    let user = UserId::new(ids::from_text(text).ok_or_else(no_id)?).map_err(|error| match error {
        IdError::TooLong { max, .. } => {
            format!("the user id derived from {} is longer than {max} characters", quotable(text))
        }
        _ => no_id(),
    })?;
    check_user(&user)?;
    Ok(user)
}

fn check_user(user: &UserId) -> Result<(), String> {
    if is_forbidden_for_new(user) {
        return Err(format!("the user id {user} has a special meaning: choose another one in a column \"user\""));
    }
    Ok(())
}

/// `4.71E+10`: spreadsheets write long numbers like this, and their last digits are lost.
fn is_rounded(cell: &str) -> bool {
    let Some((digits, exponent)) = cell.split_once("E+") else { return false };
    let is_number =
        |text: &str, more: &[char]| !text.is_empty() && text.chars().all(|c| c.is_ascii_digit() || more.contains(&c));
    is_number(digits, &['.', ',']) && is_number(exponent, &[])
}

fn check_password(password: &str) -> Result<(), String> {
    if is_rounded(password) {
        return Err("the spreadsheet has rounded the password: format the column as text".to_owned());
    }
    password::check_new(password).map_err(|error| match error {
        password::PasswordError::Length => {
            format!(
                "the password is too short or too long: from {} to {} characters",
                limits::PASSWORD_BYTES_MIN,
                limits::PASSWORD_BYTES_MAX
            )
        }
        error => error.to_string(),
    })
}

#[cfg(test)]
#[path = "people_tests.rs"]
mod tests;
