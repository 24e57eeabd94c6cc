//! Reads a text of any size as UTF-8. Editors and shells of Windows save exports again in other encodings.

use std::io::{self, BufRead, BufReader, Cursor, Read};

use encoding_rs::{Decoder, Encoding, UTF_8, UTF_16BE, UTF_16LE};

use crate::user::import::decode;

/// The encoding is recognized by this much of the text.
const SAMPLE_BYTES: u64 = 64 * 1024;
const DECODED_BYTES: usize = 8 * 1024;

pub(crate) fn as_utf_8<'a>(mut input: impl Read + 'a) -> io::Result<Box<dyn BufRead + 'a>> {
    let mut start = Vec::new();
    input.by_ref().take(SAMPLE_BYTES).read_to_end(&mut start)?;
    let (encoding, mark_bytes) = Encoding::for_bom(&start).unwrap_or_else(|| (recognize(&start), 0));
    let input = BufReader::new(Cursor::new(start.split_off(mark_bytes)).chain(input));
    if encoding == UTF_8 {
        return Ok(Box::new(input));
    }
    let decoder = Some(encoding.new_decoder_without_bom_handling());
    Ok(Box::new(BufReader::new(Transcoder { input, decoder, decoded: Cursor::default() })))
}

/// JSON begins with an ASCII character.
fn recognize(start: &[u8]) -> &'static Encoding {
    match start {
        [1..=0x7f, 0, ..] => UTF_16LE,
        [0, 1..=0x7f, ..] => UTF_16BE,
        _ if std::str::from_utf8(start).is_err_and(|error| error.error_len().is_some()) => {
            Encoding::for_label(decode(start).encoding.as_bytes()).unwrap_or(UTF_8)
        }
        _ => UTF_8,
    }
}

/// Decodes into a buffer of its own, because a caller's may be too small for a character.
struct Transcoder<R> {
    input: R,
    /// None after the end.
    decoder: Option<Decoder>,
    decoded: Cursor<Vec<u8>>,
}

impl<R: BufRead> Read for Transcoder<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let taken = self.decoded.read(buffer)?;
            let Some(decoder) = self.decoder.as_mut().filter(|_| taken == 0 && !buffer.is_empty()) else {
                return Ok(taken);
            };
            let bytes = self.input.fill_buf()?;
            let is_last = bytes.is_empty();
            let mut decoded = vec![0; DECODED_BYTES];
            let (_, read, written, _) = decoder.decode_to_utf8(bytes, &mut decoded, is_last);
            self.input.consume(read);
            decoded.truncate(written);
            self.decoded = Cursor::new(decoded);
            if is_last {
                self.decoder = None;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_reads_the_same_in_every_encoding() {
        let text = r#"{"text": "Grüße aus Köln"}"#.repeat(3_000);
        let marked = format!("\u{feff}{text}");
        let files = [
            marked.as_bytes().to_vec(),
            marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            encoding_rs::WINDOWS_1252.encode(&text).0.into_owned(),
        ];
        for (number, file) in files.iter().enumerate() {
            assert!(io::read_to_string(as_utf_8(file.as_slice()).unwrap()).unwrap() == text, "file {number}");
        }
    }
}
