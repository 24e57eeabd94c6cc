//! Reads text files from editors: UTF-8 with or without a byte order mark, or UTF-16 with one.

use std::io::{Error, ErrorKind, Result};
use std::path::Path;

use zeroize::Zeroizing;

/// The file's text without the byte order mark.
pub fn read_text(path: &Path) -> Result<String> {
    decode_text(&Zeroizing::new(std::fs::read(path)?))
}

/// Reads certificates or keys in PEM. Files that a program has joined often lack the line break between two of them,
/// which would hide the second one.
pub fn read_pem(path: &Path) -> Result<Zeroizing<String>> {
    let text = Zeroizing::new(read_text(path)?);
    Ok(Zeroizing::new(text.replace("----------BEGIN ", "-----\n-----BEGIN ")))
}

/// Makes `\n` the only line end. Some spreadsheets and editors end lines with `\r` alone.
pub fn with_line_feeds(text: &str) -> String {
    text.replace("\r\r\n", "\n").replace("\r\n", "\n").replace(['\r', '\u{85}', '\u{2028}', '\u{2029}'], "\n")
}

pub fn decode_text(bytes: &[u8]) -> Result<String> {
    let text = match bytes {
        [0xff, 0xfe, text @ ..] => decode_utf16(text, u16::from_le_bytes),
        [0xfe, 0xff, text @ ..] => decode_utf16(text, u16::from_be_bytes),
        _ => str::from_utf8(bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes)).ok().map(str::to_owned),
    };
    text.ok_or_else(|| Error::new(ErrorKind::InvalidData, "it is neither UTF-8 nor UTF-16 text: save it as UTF-8"))
}

fn decode_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Option<String> {
    let (units, rest) = bytes.as_chunks();
    let units: Vec<u16> = units.iter().map(|pair| unit(*pair)).collect();
    rest.is_empty().then(|| String::from_utf16(&units).ok()).flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_the_same_however_it_was_saved() {
        let saved: [&[u8]; 4] =
            [b"h\xc3\xa9", b"\xef\xbb\xbfh\xc3\xa9", &[0xff, 0xfe, b'h', 0, 0xe9, 0], &[0xfe, 0xff, 0, b'h', 0, 0xe9]];
        for bytes in saved {
            assert_eq!(decode_text(bytes).unwrap(), "h\u{e9}", "{bytes:?}");
        }
        for wrong in [b"h\xe9".as_slice(), &[0xff, 0xfe, b'h'], &[0xff, 0xfe, 0, 0xd8]] {
            assert!(decode_text(wrong).unwrap_err().to_string().contains("save it as UTF-8"), "{wrong:?}");
        }
    }
}
