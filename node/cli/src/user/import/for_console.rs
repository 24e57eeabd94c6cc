//! Reads a list for the console. A node runs this in a process of its own: the file comes on standard input, and the list
//! or a sentence about its error leaves as JSON.

use std::io::{self, Read};

use node_control::spreadsheets::{ListLayout, ReadList, ReadPerson};

use super::core::{ListForm, PeopleList};
use super::{advice, bounded};
use crate::shared::output::print_json_line;

/// The node and the browser hold all rows at once.
const ROWS: usize = 5_000;

pub(crate) fn print_list(sheet: Option<String>) {
    print_json_line(&read(sheet));
}

fn read(sheet: Option<String>) -> Result<ReadList, String> {
    let mut bytes = Vec::new();
    let read = io::stdin().read_to_end(&mut bytes).and_then(|_| bounded::read_list(bytes, sheet));
    let list = read.map_err(|error| error.to_string())?.map_err(|error| format!("{error}: {}", advice(&error)))?;
    let PeopleList { form, columns, unused, people, problems, remarks } = list;
    if (people.len() + problems.len()).max(remarks.len()) > ROWS {
        return Err(format!("the list has more than {ROWS} rows: split it, or use campanile user import"));
    }
    let (separator, sheets) = match form {
        ListForm::Text { separator, .. } => (separator, Vec::new()),
        ListForm::Sheet { name, others } => (',', [vec![name], others].concat()),
    };
    let columns = columns.into_iter().map(|(field, title)| (field.label().to_owned(), title)).collect();
    let layout = ListLayout { separator, sheets, columns, unused };
    Ok(ReadList { layout, people: people.iter().map(ReadPerson::from).collect(), problems, remarks })
}
