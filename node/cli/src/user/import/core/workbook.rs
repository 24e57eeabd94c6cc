//! Rows of a spreadsheet: `.xlsx`, `.xls`, `.xlsb` and `.ods`.

use std::io::Cursor;

use calamine::{
    Data, Error, Ods, OdsError, Range, Reader, SheetVisible, Sheets, Xls, XlsError, XlsOptions, XlsbError, XlsxError,
    open_workbook_auto_from_rs,
};

use super::table::{TableRow, unfold};
use super::{ListError, ListForm, headers};

/// Cells of a sheet from its first filled one to its last. The library takes memory for the empty ones, too.
pub(super) const MAX_CELLS: usize = 4_000_000;

/// Reads the named sheet, or the one that looks most like a list of people.
pub(super) fn read(bytes: &[u8], wanted: Option<&str>) -> Result<(ListForm, Vec<TableRow>), ListError> {
    let mut workbook = open(bytes)?;
    let visible = workbook.sheets_metadata().iter().filter(|sheet| sheet.visible == SheetVisible::Visible);
    let names: Vec<String> = visible.map(|sheet| sheet.name.clone()).collect();
    let mut sheets = Vec::new();
    for name in &names {
        if wanted.is_none_or(|wanted| wanted.trim().eq_ignore_ascii_case(name.trim())) {
            let range = workbook.worksheet_range(name).map_err(list_error)?;
            let cells = range.height().saturating_mul(range.width());
            if cells > MAX_CELLS {
                return Err(ListError::TooManyCells { cells });
            }
            sheets.push((name.clone(), unfold(rows(&range))));
        }
    }
    if let Some(wanted) = wanted.filter(|_| sheets.is_empty()) {
        return Err(ListError::NoSheet { wanted: wanted.to_owned(), names });
    }
    // Of several equal ones, the last is returned: the first sheet has priority.
    let best = sheets.into_iter().rev().max_by_key(|(_, rows)| headers::score(rows));
    let Some((name, rows)) = best else { return Err(ListError::Empty) };
    let others = names.into_iter().filter(|other| *other != name).collect();
    Ok((ListForm::Sheet { name, others }, rows))
}

fn open(bytes: &[u8]) -> Result<Sheets<Cursor<&[u8]>>, ListError> {
    // Excel encrypts a workbook within a file of the older format, and names its parts in UTF-16.
    let encrypted: Vec<u8> = "EncryptedPackage".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let is_older_format = bytes.starts_with(&[0xd0, 0xcf]);
    if is_older_format && bytes.windows(encrypted.len()).any(|part| part == encrypted) {
        return Err(ListError::Protected);
    }
    // These two formats are read when they are opened, and the library's detection would hide why that failed.
    let opened = if is_older_format {
        let mut options = XlsOptions::default();
        options.max_cells = MAX_CELLS;
        Xls::new_with_options(Cursor::new(bytes), options).map(Sheets::Xls).map_err(Error::Xls)
    } else {
        match Ods::new(Cursor::new(bytes)) {
            Err(OdsError::FileNotFound("mimetype")) => open_workbook_auto_from_rs(Cursor::new(bytes)),
            opened => opened.map(Sheets::Ods).map_err(Error::Ods),
        }
    };
    opened.map_err(list_error)
}

fn list_error(error: Error) -> ListError {
    match error {
        Error::Ods(OdsError::CellLimitExceeded { requested, .. })
        | Error::Xls(XlsError::CellLimitExceeded { requested, .. })
        | Error::Xlsb(XlsbError::CellLimitExceeded { requested, .. })
        | Error::Xlsx(XlsxError::CellLimitExceeded { requested, .. }) => ListError::TooManyCells { cells: requested },
        Error::Ods(OdsError::Password) | Error::Xls(XlsError::Password) => ListError::Protected,
        other => ListError::Workbook(other.to_string()),
    }
}

fn rows(range: &Range<Data>) -> Vec<TableRow> {
    let first = range.start().map_or(0, |(row, _)| u64::from(row)) + 1;
    let row = |(at, cells): (usize, &[Data])| TableRow::new(first + at as u64, cells.iter().map(text));
    range.rows().enumerate().filter_map(row).collect()
}

/// Large numbers keep their digits, and errors such as `#N/A` count as empty.
fn text(cell: &Data) -> String {
    match cell {
        Data::Error(_) => String::new(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Field, PeopleList, read};
    use super::*;

    const FILES: [&[u8]; 3] =
        [include_bytes!("data/staff.xlsx"), include_bytes!("data/staff.xls"), include_bytes!("data/staff.ods")];

    #[test]
    fn the_sheet_with_people_is_read_from_every_kind_of_spreadsheet() {
        for file in FILES {
            let PeopleList { form, columns, people, problems, .. } = read(file, None).unwrap();
            assert_eq!(form, ListForm::Sheet { name: "Team".to_owned(), others: vec!["Notes".to_owned()] });
            assert_eq!(columns.len(), 4, "{columns:?}");
            assert_eq!((columns[0].0, problems), (Field::User, Vec::new()));
            let found = people.iter().map(|person| {
                (
                    person.row,
                    person.user.as_str(),
                    person.name.as_deref(),
                    person.password.as_deref().map(String::as_str),
                )
            });
            assert_eq!(
                found.collect::<Vec<_>>(),
                [
                    (4, "10423", Some("Jörg Müller"), Some("20261224")),
                    (5, "10077", Some("Zoë Ray"), Some("correct horse"))
                ]
            );
        }
    }

    #[test]
    fn a_sheet_may_be_named() {
        let missing = read(FILES[0], Some("Paris")).unwrap_err();
        assert_eq!(missing.to_string(), "there is no sheet \"Paris\": the file has \"Notes\", \"Team\"");
        assert!(matches!(read(FILES[0], Some("notes")), Err(ListError::NoColumns { .. })));
    }

    #[test]
    fn a_file_that_is_no_spreadsheet_or_is_encrypted_says_so() {
        assert!(matches!(read(b"PK\x03\x04 something else", None), Err(ListError::Workbook(_))));
        let mut encrypted = vec![0xd0, 0xcf, 0x11, 0xe0];
        encrypted.extend("EncryptedPackage".encode_utf16().flat_map(u16::to_le_bytes));
        assert_eq!(read(&encrypted, None).unwrap_err(), ListError::Protected);
    }
}
