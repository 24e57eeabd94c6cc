//! Reads a list of people as offices have it. It gets the bytes of a file, and finds people and problems.
//!
//! - `text`: the encoding. `table`: rows and cells of a text. `workbook`: those of a spreadsheet.
//! - `headers`: the columns, by their `titles`. `people`: the users. `ids`: user ids from mail addresses and names.
//! - `fold`: letters of all languages as ASCII.

mod fold;
mod headers;
mod ids;
#[cfg(test)]
mod mangled_tests;
mod people;
mod table;
mod text;
mod titles;
mod workbook;

pub(super) use people::{IdSource, Person, RowNote};
pub(crate) use text::decode;
pub(super) use text::quotable;
pub(super) use titles::Field;

/// A list that was read.
#[derive(Debug)]
pub(super) struct PeopleList {
    /// The encoding of a text, or the sheet of a spreadsheet.
    pub(super) form: ListForm,
    /// The title of each column that is used.
    pub(super) columns: Vec<(Field, String)>,
    /// The titles of the other columns.
    pub(super) unused: Vec<String>,
    pub(super) people: Vec<Person>,
    /// Rows that cannot be imported.
    pub(super) problems: Vec<RowNote>,
    /// Rows that are no people, and changes to values.
    pub(super) remarks: Vec<RowNote>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ListForm {
    Text { encoding: &'static str, separator: char },
    Sheet { name: String, others: Vec<String> },
}

/// The reason why a file has no list of people.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum ListError {
    #[error("the file is empty")]
    Empty,
    #[error("the file is protected with a password")]
    Protected,
    #[error("the file is {0}, not a table")]
    Kind(&'static str),
    #[error("the spreadsheet cannot be read: {0}")]
    Workbook(String),
    #[error("the file is larger than {mib} MiB")]
    TooLarge { mib: u64 },
    #[error("a sheet spans {cells} cells, empty ones included; the limit is {}", workbook::MAX_CELLS)]
    TooManyCells { cells: usize },
    #[error("the file needs more than {mib} MiB of memory: it unpacks to too much data, or has too many cells")]
    TooMuchMemory { mib: u64 },
    #[error("the file takes more than {seconds} s to read: it unpacks to too much data, or has too many rows")]
    TooSlow { seconds: u64 },
    #[error("the file is damaged: {0}")]
    Damaged(String),
    #[error("there is no sheet {wanted:?}: the file has {}", quoted_list(.names))]
    NoSheet { wanted: String, names: Vec<String> },
    #[error("the table has a header row, but no people")]
    NoPeople,
    #[error("row {row} has a quotation mark that is never closed")]
    OpenQuote { row: u64 },
    #[error("no column of user ids, names or mail addresses was found; the first row is {}", quoted_list(.first))]
    NoColumns { first: Vec<String> },
}

/// Reads a list. `sheet` is that of a spreadsheet, or `None` for the one with a list of people.
pub(super) fn read(bytes: &[u8], sheet: Option<&str>) -> Result<PeopleList, ListError> {
    if bytes.trim_ascii().is_empty() {
        return Err(ListError::Empty);
    }
    let (form, rows) = match text::kind(bytes) {
        text::FileKind::Workbook => workbook::read(bytes, sheet)?,
        text::FileKind::Text => {
            let decoded = text::decode(bytes);
            let (separator, rows) = table::read(&decoded.text)?;
            (ListForm::Text { encoding: decoded.encoding, separator }, rows)
        }
        text::FileKind::Other(kind) => return Err(ListError::Kind(kind)),
    };
    let Some(first) = rows.first() else { return Err(ListError::Empty) };
    let header = headers::find(&rows);
    if !header.has_people() {
        return Err(ListError::NoColumns { first: first.cells.iter().take(8).cloned().collect() });
    }
    let people::FoundPeople { people, problems, remarks } = people::read(&rows, &header);
    if people.is_empty() && problems.is_empty() {
        return Err(ListError::NoPeople);
    }
    Ok(PeopleList { form, columns: header.used(), unused: header.unused(), people, problems, remarks })
}

/// `"a", "b"`.
pub(super) fn quoted_list(names: &[String]) -> String {
    names.iter().map(|name| quotable(name)).collect::<Vec<_>>().join(", ")
}
