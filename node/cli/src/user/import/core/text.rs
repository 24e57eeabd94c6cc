//! Decodes the text of a file. Systems and spreadsheets save text in Unicode or in encodings of their own, and do not say
//! which.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, GB18030, GBK, MACINTOSH, UTF_16BE, UTF_16LE, WINDOWS_1252};
use unicode_normalization::UnicodeNormalization;

/// The kind of a file, by its first bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FileKind {
    Text,
    /// Excel or OpenDocument.
    Workbook,
    Other(&'static str),
}

/// The name of a file says little: many a spreadsheet is called `.csv`.
pub(super) fn kind(bytes: &[u8]) -> FileKind {
    let start = bytes.trim_ascii_start();
    let begins = |text: &[u8]| start.get(..text.len()).is_some_and(|start| start.eq_ignore_ascii_case(text));
    match bytes {
        [b'P', b'K', 3, 4, ..] | [0xd0, 0xcf, 0x11, 0xe0, ..] => FileKind::Workbook,
        [0x1f, 0x8b, ..] => FileKind::Other("compressed"),
        _ if begins(b"%PDF") => FileKind::Other("a PDF document"),
        _ if begins(b"{\\rtf") => FileKind::Other("a text document"),
        _ if begins(b"<html") || begins(b"<!doctype") || begins(b"<table") => FileKind::Other("a web page"),
        _ if begins(b"<?xml") => FileKind::Other("an XML document"),
        _ if start.contains(&0) && encoding_of_unicode(bytes).is_none() => FileKind::Other("binary data"),
        _ => FileKind::Text,
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct DecodedText {
    /// With `\n` as the only line end.
    pub(crate) text: String,
    pub(crate) encoding: &'static str,
}

pub(crate) fn decode(bytes: &[u8]) -> DecodedText {
    let (text, encoding) = match encoding_of_unicode(bytes) {
        Some((encoding, mark)) => {
            (encoding.decode_without_bom_handling(&bytes[mark..]).0.into_owned(), encoding.name())
        }
        None => match std::str::from_utf8(bytes) {
            Ok(text) => (text.to_owned(), "UTF-8"),
            Err(_) => damaged_utf_8(bytes).unwrap_or_else(|| decode_legacy(bytes)),
        },
    };
    DecodedText { text: tidy(&text), encoding }
}

/// The encoding that a byte order mark names, and the length of the mark. Some files have none.
fn encoding_of_unicode(bytes: &[u8]) -> Option<(&'static Encoding, usize)> {
    Encoding::for_bom(bytes).or_else(|| utf_16(bytes).map(|encoding| (encoding, 0)))
}

/// UTF-16 without a byte order mark: in tables, most characters are ASCII, and every other byte is zero.
fn utf_16(bytes: &[u8]) -> Option<&'static Encoding> {
    let start = &bytes[..bytes.len().min(4_096)];
    let zeros = |offset: usize| start.iter().skip(offset).step_by(2).filter(|byte| **byte == 0).count();
    let most = start.len() / 4;
    match (zeros(0), zeros(1)) {
        (even, odd) if odd > most && even < odd / 4 => Some(UTF_16LE),
        (even, odd) if even > most && odd < even / 4 => Some(UTF_16BE),
        _ => None,
    }
}

/// UTF-8 in which few characters are broken, for example after a row was pasted from another file, or a text was
/// cut. Other encodings hardly ever look like UTF-8 in all places but one.
fn damaged_utf_8(bytes: &[u8]) -> Option<(String, &'static str)> {
    let text = String::from_utf8_lossy(bytes);
    let broken = text.chars().filter(|c| *c == char::REPLACEMENT_CHARACTER).count();
    let others = text.chars().filter(|c| !c.is_ascii()).count() - broken;
    (others > 4 * broken || broken == 1 && others > 0).then(|| (text.into_owned(), "UTF-8"))
}

fn decode_legacy(bytes: &[u8]) -> (String, &'static str) {
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(bytes, true);
    let guess = match detector.guess(country(bytes).as_deref(), Utf8Detection::Deny) {
        // The larger one has all characters of the other.
        encoding if encoding == GBK => GB18030,
        encoding => encoding,
    };
    let of =
        |encoding: &'static Encoding| (encoding.decode_without_bom_handling(bytes).0.into_owned(), encoding.name());
    // The detector knows encodings of the Web. Excel also saves those of old Macs and of MS-DOS.
    let mut candidates = [of(guess), of(WINDOWS_1252), of(MACINTOSH), (decode_dos(bytes), "MS-DOS")];
    if bytes.contains(&b'\r') && !bytes.contains(&b'\n') {
        // Only old Macs end lines like this.
        candidates.swap(0, 2);
    }
    // Of several equal ones, the first is returned.
    candidates.into_iter().min_by_key(|(text, _)| strange_characters(text)).expect("there are four")
}

/// The top-level domain of the first mail address, which says where the file may come from.
fn country(bytes: &[u8]) -> Option<Vec<u8>> {
    let after_at = bytes.split(|byte| *byte == b'@').nth(1)?;
    let is_domain = |byte: &&u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-');
    let domain: Vec<u8> = after_at.iter().take_while(is_domain).map(u8::to_ascii_lowercase).collect();
    domain.rsplit(|byte| *byte == b'.').find(|label| !label.is_empty()).map(<[u8]>::to_vec)
}

/// Counts characters that hardly stand where they are: signs within words, capitals behind small letters, scripts that
/// mix within a word. A text that is decoded in the wrong way has many of them.
fn strange_characters(text: &str) -> usize {
    // Letters that no language writes within a word of Latin letters.
    let is_other_script = |c: char| matches!(c, '\u{2b0}'..='\u{2ff}' | '\u{370}'..='\u{1dff}' | '\u{2e80}'..);
    let mut previous = ' ';
    let mut count = 0;
    let mut characters = text.chars().peekable();
    while let Some(c) = characters.next() {
        let next = characters.peek().copied().unwrap_or(' ');
        let in_word = previous.is_alphabetic() && next.is_alphabetic();
        let is_strange = match c {
            _ if c.is_ascii() => false,
            '\u{80}'..='\u{9f}' | char::REPLACEMENT_CHARACTER => true,
            '’' | '·' => false,
            _ if c.is_whitespace() => false,
            _ if !c.is_alphabetic() => previous.is_alphabetic() || next.is_alphabetic(),
            _ if is_other_script(c) => previous.is_ascii_alphabetic() || next.is_ascii_alphabetic(),
            _ => c.is_uppercase() && (previous.is_lowercase() || in_word && next.is_lowercase()),
        };
        count += usize::from(is_strange);
        previous = c;
    }
    count
}

/// Code page 850, which Excel calls "CSV (MS-DOS)".
fn decode_dos(bytes: &[u8]) -> String {
    const HIGH: &str = "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜø£Ø×ƒáíóúñÑªº¿®¬½¼¡«»░▒▓│┤ÁÂÀ©╣║╗╝¢¥┐\
                        └┴┬├─┼ãÃ╚╔╩╦╠═╬¤ðÐÊËÈıÍÎÏ┘┌█▄¦Ì▀ÓßÔÒõÕµþÞÚÛÙýÝ¯´\u{ad}±‗¾¶§÷¸°¨·¹³²■\u{a0}";
    let high: Vec<char> = HIGH.chars().collect();
    let character = |byte: &u8| match byte.checked_sub(0x80) {
        Some(place) => high[usize::from(place)],
        None => char::from(*byte),
    };
    bytes.iter().map(character).collect()
}

/// Makes all line ends `\n`, and composes letters and their accents, which Macs write one after the other.
fn tidy(text: &str) -> String {
    // The last character is an end of file of MS-DOS.
    let text = text.trim_end_matches(['\u{1a}', '\0']);
    let text = text.replace("\r\r\n", "\n").replace("\r\n", "\n");
    text.replace(['\r', '\u{85}', '\u{2028}', '\u{2029}'], "\n").nfc().collect()
}

/// A text of the file for a message: one line, short, in quotes.
pub(crate) fn quotable(text: &str) -> String {
    const LONGEST: usize = 60;
    let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let short: String = line.chars().take(LONGEST).collect();
    let rest = if short.len() < line.len() { "…" } else { "" };
    format!("\"{short}{rest}\"")
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIST: &str =
        "Name;E-Mail\nJörg Müller;joerg@example.de\nZoë Weiß;zoe@example.de\nAndré d’Œuvre;andre@example.de\n";

    fn utf_16_bytes(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn a_list_reads_the_same_in_every_encoding() {
        let marked = |text: &str| format!("\u{feff}{text}");
        let crlf = LIST.replace('\n', "\r\n");
        let files = [
            ("UTF-8", LIST.as_bytes().to_vec()),
            ("UTF-8", marked(&crlf).into_bytes()),
            ("UTF-16LE", utf_16_bytes(&marked(&crlf), u16::to_le_bytes)),
            ("UTF-16BE", utf_16_bytes(&marked(LIST), u16::to_be_bytes)),
            ("UTF-16LE", utf_16_bytes(LIST, u16::to_le_bytes)),
            ("windows-1252", WINDOWS_1252.encode(&crlf).0.into_owned()),
            ("macintosh", MACINTOSH.encode(&LIST.replace('\n', "\r")).0.into_owned()),
            ("UTF-8", LIST.replace('ö', "o\u{308}").into_bytes()),
        ];
        for (encoding, bytes) in files {
            assert_eq!(decode(&bytes), DecodedText { text: LIST.to_owned(), encoding });
        }
    }

    #[test]
    fn a_list_from_ms_dos_has_its_umlauts() {
        let decoded = decode(b"Name;E-Mail\r\nJ\x94rg M\x81ller;joerg@example.de\r\n\x1a");
        assert_eq!(decoded.text, "Name;E-Mail\nJörg Müller;joerg@example.de\n");
        assert_eq!(decoded.encoding, "MS-DOS");
    }

    #[test]
    fn a_list_in_chinese_or_cyrillic_is_recognised() {
        for (name, text) in [
            ("GBK", "姓名,邮箱\n张伟,zhangwei@example.cn\n王芳,wangfang@example.cn\n"),
            ("windows-1251", "Имя;Почта\nИван Петров;ivan@example.ru\nАнна Смирнова;anna@example.ru\n"),
        ] {
            let encoding = Encoding::for_label(name.as_bytes()).unwrap();
            assert_eq!(decode(&encoding.encode(text).0).text, text, "{name}");
        }
    }

    #[test]
    fn a_broken_character_breaks_no_other() {
        let mut bytes = LIST.as_bytes().to_vec();
        bytes.extend(b"J\xfcrgen;j@example.de");
        assert!(decode(&bytes).text.ends_with("J\u{fffd}rgen;j@example.de"));
        assert_eq!(decode(b"Gr\xc3\xbc\xc3\x9fe \xe2\x82").text, "Grüße \u{fffd}");
    }

    #[test]
    fn what_is_no_table_has_a_name() {
        assert_eq!(kind(b"PK\x03\x04..."), FileKind::Workbook);
        assert_eq!(kind(b"%PDF-1.7"), FileKind::Other("a PDF document"));
        assert_eq!(kind(b"\r\n<HTML>"), FileKind::Other("a web page"));
        assert_eq!(kind(b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0"), FileKind::Other("binary data"));
        assert_eq!(kind(b"P,K"), FileKind::Text);
        assert_eq!(kind(&utf_16_bytes("name,mail\n", u16::to_le_bytes)), FileKind::Text);
    }
}
