//! Names of the user's files in an archive: their own, changed only where a system could not store them.

use std::collections::{HashMap, HashSet};

use unicode_normalization::UnicodeNormalization;
use uuid::Uuid;

use super::writer::ArchiveFormat;

/// The maximum length of a name. A tar file has 100 bytes for it.
const NAME_BYTES: usize = 96;
const EXTENSION_BYTES: usize = 16;
/// Windows has devices with these names, with any extension.
const DEVICES: [&str; 6] = ["con", "prn", "aux", "nul", "conin$", "conout$"];
/// Extensions for files whose names have none, so that they open with a double click.
const EXTENSIONS: [(&str, &str); 15] = [
    ("application/pdf", ".pdf"),
    ("audio/mp4", ".m4a"),
    ("audio/mpeg", ".mp3"),
    ("audio/ogg", ".ogg"),
    ("audio/wav", ".wav"),
    ("audio/webm", ".webm"),
    ("image/gif", ".gif"),
    ("image/heic", ".heic"),
    ("image/jpeg", ".jpg"),
    ("image/png", ".png"),
    ("image/webp", ".webp"),
    ("text/plain", ".txt"),
    ("video/mp4", ".mp4"),
    ("video/quicktime", ".mov"),
    ("video/webm", ".webm"),
];

/// The names that are taken.
#[derive(Default)]
pub(super) struct FileNames {
    paths: HashMap<Uuid, String>,
    /// As systems compare them that do not distinguish capitals.
    taken: HashSet<String>,
    /// The last number that was given to a name. Without it, many files with one name would each try all numbers.
    numbers: HashMap<String, u32>,
}

impl FileNames {
    /// Returns the path of a file that the archive has already.
    pub(super) fn get(&self, file: Uuid) -> Option<&str> {
        self.paths.get(&file).map(String::as_str)
    }

    /// Gives a file its path. Different files with one name get numbers.
    pub(super) fn add(&mut self, format: ArchiveFormat, file: Uuid, name: &str, media_type: &str) -> String {
        let path = match format {
            ArchiveFormat::Tar => format!("files/{file}{}", short_extension(name)),
            ArchiveFormat::Zip => format!("files/{}", self.unique(&storable(name, media_type))),
        };
        self.paths.insert(file, path.clone());
        path
    }

    fn unique(&mut self, name: &str) -> String {
        let (stem, extension) = split(name);
        if self.taken.insert(name.to_lowercase()) {
            return name.to_owned();
        }
        let stem = cut(stem, NAME_BYTES - EXTENSION_BYTES - 8);
        let number = self.numbers.entry(format!("{stem}{extension}").to_lowercase()).or_insert(1);
        loop {
            *number += 1;
            let candidate = format!("{stem} ({number}){extension}");
            if self.taken.insert(candidate.to_lowercase()) {
                return candidate;
            }
        }
    }
}

/// Returns the extension of a file name, such as `.jpg`, as archives in tar files have it.
fn short_extension(name: &str) -> String {
    let end = name.rsplit_once('.').map(|(_, end)| end.to_ascii_lowercase());
    let end = end.filter(|end| (1..=8).contains(&end.len()) && end.bytes().all(|byte| byte.is_ascii_alphanumeric()));
    end.map(|end| format!(".{end}")).unwrap_or_default()
}

/// Returns the name and its extension with the dot.
fn split(name: &str) -> (&str, &str) {
    let at = name.rfind('.').filter(|at| *at > 0 && name.len() - at <= EXTENSION_BYTES);
    name.split_at(at.unwrap_or(name.len()))
}

/// Returns the beginning of a text with at most `bytes`.
fn cut(text: &str, bytes: usize) -> &str {
    &text[..text.floor_char_boundary(bytes)]
}

/// Returns a name that Windows, macOS, Linux and phones can store and show.
fn storable(name: &str, media_type: &str) -> String {
    let name = name.rsplit(['/', '\\']).next().unwrap_or_default();
    // Characters that change the direction of a text can hide its end: a program looks like a
    // picture then.
    let is_hidden =
        |c: char| matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}');
    let is_refused = |c: char| c.is_control() || matches!(c, '<' | '>' | ':' | '"' | '|' | '?' | '*');
    let name: String = name.nfc().filter(|c| !is_hidden(*c)).map(|c| if is_refused(c) { '_' } else { c }).collect();
    let name = name.trim().trim_matches('.').trim();
    let (stem, extension) = split(name);
    let stem = stem.trim_end_matches(['.', ' ']);
    let stem = if stem.is_empty() { "file" } else { cut(stem, NAME_BYTES - EXTENSION_BYTES).trim_end() };
    let known = || EXTENSIONS.iter().find(|(known, _)| media_type.starts_with(known)).map_or("", |(_, known)| known);
    let extension = if extension.is_empty() { known() } else { extension };
    let mark = if is_device(stem) { "_" } else { "" };
    format!("{mark}{stem}{extension}")
}

fn is_device(stem: &str) -> bool {
    let first = stem.split('.').next().unwrap_or_default().trim_end().to_lowercase();
    let port = first.strip_prefix("com").or_else(|| first.strip_prefix("lpt"));
    let is_port = port.is_some_and(|number| {
        matches!(number, "¹" | "²" | "³") || number.len() == 1 && number != "0" && number.as_bytes()[0].is_ascii_digit()
    });
    is_port || DEVICES.contains(&first.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn paths(names: &[(&str, &str)]) -> Vec<String> {
        let mut all = FileNames::default();
        let add = |(number, (name, media_type)): (u128, &(&str, &str))| {
            let path = all.add(ArchiveFormat::Zip, Uuid::from_u128(number), name, media_type);
            path.strip_prefix("files/").unwrap().to_owned()
        };
        (0..).zip(names).map(add).collect()
    }

    #[test]
    fn files_keep_their_names_and_none_is_lost() {
        let given = ["beach.jpg", "beach.jpg", "Beach.JPG", "照片 1.png", "Zoe\u{308}.pdf", "Zo\u{eb}.PDF", "no end"];
        let expected =
            ["beach.jpg", "beach (2).jpg", "Beach (3).JPG", "照片 1.png", "Zoë.pdf", "Zoë (2).PDF", "no end.jpg"];
        assert_eq!(paths(&given.map(|name| (name, "image/jpeg"))), expected);
    }

    #[test]
    fn every_system_can_store_a_name() {
        let cases = [
            ("a/b\\c?.txt", "c_.txt"),
            ("..", "file.pdf"),
            ("", "file.pdf"),
            ("CON.txt", "_CON.txt"),
            ("com1", "_com1.pdf"),
            ("company.txt", "company.txt"),
            ("photo\u{202e}gpj.exe", "photogpj.exe"),
            ("report. ", "report.pdf"),
            ("a\u{0}\nb.txt", "a__b.txt"),
            (".htaccess", "htaccess.pdf"),
        ];
        for (name, expected) in cases {
            assert_eq!(storable(name, "application/pdf"), expected, "{name:?}");
        }
        let long = storable(&format!("{}.jpeg", "照".repeat(200)), "");
        assert!(long.len() <= NAME_BYTES && long.ends_with("照.jpeg"), "{long}");
    }

    #[test]
    fn programs_find_files_by_their_ids_as_before() {
        let mut all = FileNames::default();
        let path = all.add(ArchiveFormat::Tar, Uuid::from_u128(1), "Beach.JPG", "image/jpeg");
        assert_eq!(path, "files/00000000-0000-0000-0000-000000000001.jpg");
        assert_eq!(all.get(Uuid::from_u128(1)), Some(&*path));
    }

    #[test]
    fn a_mangled_name_stays_in_its_folder_and_replaces_no_other_file() {
        crate::mangled::each_text(&["../a/b\\c.txt", "CON.txt", "照片 (2).png", " .Zoe\u{308}. "], |text| {
            let name = cut(text, chat::limits::FILE_NAME_BYTES);
            let both = paths(&[(name, "image/png"); 2]);
            assert_ne!(both[0].to_lowercase(), both[1].to_lowercase());
            for path in both {
                assert!(!path.contains(['/', '\\', ':', '\0', '\u{202e}']), "{path:?}");
                assert!(!path.trim_matches('.').is_empty() && path.len() <= NAME_BYTES + 1, "{path:?}");
            }
            true
        });
    }

    #[test]
    fn the_cost_of_files_with_one_name_grows_in_a_line() {
        let names = |bytes: usize| vec![("image.jpg", ""); bytes / 16];
        crate::growth::assert_linear("files", 128 * 1_024, names, |names| assert_eq!(paths(names).len(), names.len()));
    }
}
