//! Tests that every spreadsheet gets a list or a reason, at a cost that grows in a line.

use std::collections::BTreeSet;

use super::bounded;
use super::core::{ListError, PeopleList};
use crate::{growth, mangled};

/// An archive without compression, so that changes reach the parser behind its checksums.
fn zip(files: &[(&str, &[u8])]) -> Vec<u8> {
    let mut archive = Vec::new();
    let mut directory = Vec::new();
    let four = |number: usize| u32::try_from(number).unwrap().to_le_bytes();
    for (name, bytes) in files {
        let mut crc = flate2::Crc::new();
        crc.update(bytes);
        // Version, flags, method, time and date; checksum; both sizes; lengths of the name and of extra fields.
        let sizes = [crc.sum().to_le_bytes(), four(bytes.len()), four(bytes.len()), four(name.len())].concat();
        let header = [&[20_u8, 0, 0, 0, 0, 0, 0, 0, 33, 0][..], &sizes].concat();
        let offset = four(archive.len());
        directory.extend([&b"PK\x01\x02\x14\0"[..], &header, &[0; 10], &offset, name.as_bytes()].concat());
        archive.extend([&b"PK\x03\x04"[..], &header, name.as_bytes(), bytes].concat());
    }
    let count = u16::try_from(files.len()).unwrap().to_le_bytes();
    let end =
        [&b"PK\x05\x06\0\0\0\0"[..], &count, &count, &four(directory.len()), &four(archive.len()), &[0; 2]].concat();
    [archive, directory, end].concat()
}

fn xlsx(sheet: &[u8]) -> Vec<u8> {
    let link = |kind: &str, target: &str| {
        let kind = format!("http://schemas.openxmlformats.org/officeDocument/2006/relationships/{kind}");
        format!(r#"<Relationships><Relationship Id="r1" Type="{kind}" Target="{target}"/></Relationships>"#)
    };
    let workbook = r#"<workbook><sheets><sheet name="Team" sheetId="1" r:id="r1"/></sheets></workbook>"#;
    zip(&[
        ("_rels/.rels", link("officeDocument", "xl/workbook.xml").as_bytes()),
        ("xl/_rels/workbook.xml.rels", link("worksheet", "worksheets/sheet1.xml").as_bytes()),
        ("xl/workbook.xml", workbook.as_bytes()),
        ("xl/worksheets/sheet1.xml", sheet),
    ])
}

/// A sheet that claims all cells that Excel has. `rows` has the name of each cell and its text.
fn xlsx_sheet(rows: impl IntoIterator<Item = (String, String)>) -> Vec<u8> {
    let row = |(cell, text)| format!(r#"<row><c r="{cell}" t="inlineStr"><is><t>{text}</t></is></c></row>"#);
    let rows: String = rows.into_iter().map(row).collect();
    format!(r#"<worksheet><dimension ref="A1:XFD1048576"/><sheetData>{rows}</sheetData></worksheet>"#).into_bytes()
}

fn ods(content: &[u8]) -> Vec<u8> {
    let kind = b"application/vnd.oasis.opendocument.spreadsheet";
    zip(&[("mimetype", &kind[..]), ("META-INF/manifest.xml", &b"<manifest:manifest/>"[..]), ("content.xml", content)])
}

/// The same rows, with one cell each.
fn ods_content(rows: impl IntoIterator<Item = (String, String)>) -> Vec<u8> {
    let row = |(_, text)| {
        let cell =
            format!(r#"<table:table-cell office:value-type="string"><text:p>{text}</text:p></table:table-cell>"#);
        format!(r#"<table:table-row table:number-rows-repeated="1">{cell}</table:table-row>"#)
    };
    let rows: String = rows.into_iter().map(row).collect();
    format!(r#"<office:spreadsheet><table:table table:name="Team">{rows}</table:table></office:spreadsheet>"#)
        .into_bytes()
}

/// A title and so many users.
fn users(count: usize) -> impl Iterator<Item = (String, String)> {
    let texts = ["login".to_owned()].into_iter().chain((0..count).map(|number| format!("u{number:05}")));
    (1..).zip(texts).map(|(row, text): (u32, String)| (format!("A{row}"), text))
}

fn read(file: &[u8]) -> Result<PeopleList, ListError> {
    bounded::read_list(file.to_vec(), None).unwrap()
}

#[test]
fn a_mangled_spreadsheet_is_refused_or_has_each_user_once() {
    let check = |example: &[u8], pack: fn(&[u8]) -> Vec<u8>| {
        mangled::sample(32, &[example.to_vec()], |input| {
            let list = read(&pack(input));
            match &list {
                Ok(list) => {
                    let ids = list.people.iter().map(|person| person.user.as_str().to_lowercase());
                    assert_eq!(ids.collect::<BTreeSet<_>>().len(), list.people.len(), "{list:?}");
                }
                Err(error) => assert!(!matches!(error, ListError::TooSlow { .. }), "{error}"),
            }
            matches!(list, Ok(list) if list.people.len() == 2)
        });
    };
    check(include_bytes!("core/data/staff.xls"), <[u8]>::to_vec);
    check(include_bytes!("core/data/staff.xlsx"), <[u8]>::to_vec);
    check(&xlsx_sheet(users(2)), xlsx);
    check(&ods_content(users(2)), ods);
}

#[test]
fn the_cost_of_a_spreadsheet_grows_in_a_line() {
    const BYTES: usize = 64 * 1_024;
    const ROW_BYTES: usize = 128;
    let check = |(count, file): &(usize, Vec<u8>)| assert_eq!(read(file).unwrap().people.len(), *count);
    let excel = |bytes: usize| (bytes / ROW_BYTES, xlsx(&xlsx_sheet(users(bytes / ROW_BYTES))));
    growth::assert_linear("xlsx", BYTES, excel, check);
    let open_document = |bytes: usize| (bytes / ROW_BYTES, ods(&ods_content(users(bytes / ROW_BYTES))));
    growth::assert_linear("ods", BYTES, open_document, check);
}

#[test]
fn a_cell_far_outside_the_table_is_named_as_the_cause() {
    // The first is beyond our limit, the second beyond the library's.
    for (cell, cells) in [("E900000", 4_500_000), ("XFD1048576", 1 << 34)] {
        let sheet = xlsx_sheet(users(2).chain([(cell.to_owned(), "x".to_owned())]));
        assert_eq!(read(&xlsx(&sheet)).unwrap_err(), ListError::TooManyCells { cells });
    }
}
