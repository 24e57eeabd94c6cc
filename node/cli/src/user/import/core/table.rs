//! Divides a text into rows and cells.

use csv::{ReaderBuilder, StringRecord};

use super::ListError;
use super::headers;

/// Spreadsheets write the first three, depending on the language of the system. Of several that fit equally well, the
/// last is used.
const SEPARATORS: [char; 4] = ['|', '\t', ';', ','];

/// A row that is not empty.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct TableRow {
    /// The number that a spreadsheet shows beside the row. It counts empty rows, and a cell may have several lines.
    pub(super) number: u64,
    pub(super) cells: Vec<String>,
}

impl TableRow {
    /// `None` if all cells are empty.
    pub(super) fn new(number: u64, cells: impl Iterator<Item = String>) -> Option<Self> {
        let cells: Vec<String> = cells.map(|cell| tidy_cell(&cell)).collect();
        cells.iter().any(|cell| !cell.is_empty()).then_some(Self { number, cells })
    }

    pub(super) fn filled(&self) -> impl Iterator<Item = &str> {
        self.cells.iter().map(String::as_str).filter(|cell| !cell.is_empty())
    }
}

/// The rows of a text, as one separator divides it.
struct DividedText {
    rows: Vec<TableRow>,
    /// In this row begins a quotation mark that never ends: the rest of the text is in one cell.
    open_quote: Option<u64>,
}

/// Returns the rows, and the separator of their cells.
pub(super) fn read(text: &str) -> Result<(char, Vec<TableRow>), ListError> {
    let (separator, divided) = match declared_separator(text) {
        Some((separator, table)) => (separator, divide(table, separator)),
        None => {
            let all = SEPARATORS.map(|separator| (separator, divide(text, separator)));
            all.into_iter().max_by_key(|(_, divided)| headers::score(&divided.rows)).expect("there are separators")
        }
    };
    match divided.open_quote {
        Some(row) => Err(ListError::OpenQuote { row }),
        None => Ok((separator, unfold(divided.rows))),
    }
}

/// Excel's hint in the first line, such as `sep=;`, and the text after it. Excel does not count this line.
fn declared_separator(text: &str) -> Option<(char, &str)> {
    let (first, table) = text.split_once('\n')?;
    let first = first.trim_matches(['"', ' ']).to_lowercase();
    let separator = first.strip_prefix("sep=")?.chars().next()?;
    separator.is_ascii().then_some((separator, table))
}

fn divide(text: &str, separator: char) -> DividedText {
    // Each row ends with a line end, so that the reader's count of lines is that behind the row.
    let text = if text.ends_with('\n') { text.to_owned() } else { format!("{text}\n") };
    let separator = u8::try_from(separator).unwrap_or(b',');
    let mut reader =
        ReaderBuilder::new().delimiter(separator).has_headers(false).flexible(true).from_reader(text.as_bytes());
    let mut rows = Vec::new();
    let mut record = StringRecord::new();
    let mut number = 0;
    let mut line = 1;
    let mut ends_in_cell = false;
    // Reading from memory has no errors: the text is Unicode, and rows may have any length.
    while reader.read_record(&mut record).unwrap_or(false) {
        let next_line = reader.position().line();
        let breaks: usize = record.iter().map(|cell| cell.matches('\n').count()).sum();
        let empty_lines = next_line.saturating_sub(line + 1 + breaks as u64);
        number += 1 + empty_lines;
        line = next_line;
        ends_in_cell = record.iter().next_back().is_some_and(|cell| cell.ends_with('\n'));
        rows.extend(TableRow::new(number, record.iter().map(str::to_owned)));
    }
    let is_open = ends_in_cell && text.matches('"').count() % 2 == 1;
    DividedText { rows, open_quote: is_open.then_some(number) }
}

/// Divides rows whose cells are all in the first column: the file was opened with the wrong separator, and saved again.
pub(super) fn unfold(rows: Vec<TableRow>) -> Vec<TableRow> {
    if rows.iter().any(|row| row.filled().count() > 1) {
        return rows;
    }
    let mut best = rows.clone();
    for separator in SEPARATORS {
        let divided = rows.iter().filter_map(|row| {
            let text = row.filled().next().unwrap_or_default().replace('\n', " ");
            // A reader takes long to make, and only quotation marks need one.
            if !text.contains('"') {
                return TableRow::new(row.number, text.split(separator).map(str::to_owned));
            }
            let cells = divide(&text, separator).rows.into_iter().next()?.cells;
            Some(TableRow { number: row.number, cells })
        });
        let divided: Vec<TableRow> = divided.collect();
        if headers::score(&divided) > headers::score(&best) {
            best = divided;
        }
    }
    best
}

/// Removes what is invisible, and the formula that some programs write around numbers: `="0123"`.
fn tidy_cell(cell: &str) -> String {
    let is_visible = |c: &char| !matches!(c, '\0' | '\u{ad}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}');
    let space = |c: char| if c.is_whitespace() && c != '\n' { ' ' } else { c };
    let visible: String = cell.chars().filter(is_visible).map(space).collect();
    let trimmed = visible.trim();
    let value = trimmed.strip_prefix("=\"").and_then(|value| value.strip_suffix('"')).unwrap_or(trimmed);
    value.trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(text: &str) -> Vec<(u64, Vec<String>)> {
        read(text).unwrap().1.into_iter().map(|row| (row.number, row.cells)).collect()
    }

    fn row(number: u64, cells: &[&str]) -> (u64, Vec<String>) {
        (number, cells.iter().map(|cell| (*cell).to_owned()).collect())
    }

    #[test]
    fn every_separator_gives_the_same_table() {
        let list = "login;name;mail\nanna;Anna Schmidt;anna@example.org\n";
        let table = [row(1, &["login", "name", "mail"]), row(2, &["anna", "Anna Schmidt", "anna@example.org"])];
        for separator in [",", ";", "\t", "|"] {
            assert_eq!(rows(&list.replace(';', separator)), table, "{separator:?}");
        }
        assert_eq!(rows(&format!("sep=;\n{list}")), table);
        assert_eq!(rows(&format!("\"SEP=,\"\n{}", list.replace(';', ","))), table);
        // The separator that divides the names is not that of the cells.
        assert_eq!(
            rows("name;mail\nSchmidt, Anna;anna@example.org")[1],
            row(2, &["Schmidt, Anna", "anna@example.org"])
        );
    }

    #[test]
    fn rows_have_the_numbers_of_a_spreadsheet() {
        let list = "Staff,,\n\n,,\nname,mail,note\nAnna,anna@example.org,\"two\nlines\"\n\n\nBob,bob@example.org,\"a \"\"b\"\"\"";
        assert_eq!(
            rows(list),
            [
                row(1, &["Staff", "", ""]),
                row(4, &["name", "mail", "note"]),
                row(5, &["Anna", "anna@example.org", "two\nlines"]),
                row(8, &["Bob", "bob@example.org", "a \"b\""]),
            ]
        );
    }

    #[test]
    fn a_quote_that_stays_open_is_found_and_an_inch_is_none() {
        let open = "name,mail\nAnna,a@example.org\n\"Bob,b@example.org\nEve,e@example.org\n";
        assert_eq!(read(open), Err(ListError::OpenQuote { row: 3 }));
        assert_eq!(rows("name,mail,screen\nAnna,a@example.org,24\"\n")[1], row(2, &["Anna", "a@example.org", "24\""]));
    }

    #[test]
    fn a_table_in_one_column_is_divided() {
        let list = "\"login;name\"\n\"anna;\"\"Schmidt; Anna\"\"\"\n\"bob;Bob\"";
        assert_eq!(
            rows(list),
            [row(1, &["login", "name"]), row(2, &["anna", "Schmidt; Anna"]), row(3, &["bob", "Bob"])]
        );
    }

    #[test]
    fn invisible_characters_are_no_part_of_a_cell() {
        assert_eq!(tidy_cell("\u{feff} Anna\u{a0}Schmidt\u{200b} "), "Anna Schmidt");
        assert_eq!(tidy_cell("=\"0042\""), "0042");
    }
}
