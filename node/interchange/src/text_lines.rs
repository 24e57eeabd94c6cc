//! Reads a text line by line with bounded memory, as editors and shells save it: UTF-8 or UTF-16, with or without a byte
//! order mark, with either line end.

use std::io::{self, BufRead, BufReader, Read};

use chat::limits;
use encoding_rs::{Decoder, UTF_16BE, UTF_16LE};

const BUFFER_BYTES: usize = 64 * 1024;

pub(crate) enum TextLine<'a> {
    /// Without blanks around it. It may be empty.
    Text(&'a str),
    TooLong,
    NotUtf8,
}

pub(crate) struct TextLines {
    input: BufReader<Box<dyn Read + Send>>,
    /// Present for UTF-16.
    decoder: Option<Decoder>,
    /// UTF-8, of which the first `taken` bytes were given out.
    decoded: Vec<u8>,
    taken: usize,
    line: Vec<u8>,
    /// Bytes of the input so far.
    pub(crate) position: u64,
}

impl TextLines {
    pub(crate) fn new(input: Box<dyn Read + Send>) -> io::Result<Self> {
        let mut input = BufReader::with_capacity(BUFFER_BYTES, input);
        // Lines begin with an ASCII character, so a zero byte shows UTF-16 without a mark.
        let encoding = match input.fill_buf()? {
            [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => Some(UTF_16LE),
            [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => Some(UTF_16BE),
            _ => None,
        };
        let decoder = encoding.map(|encoding| encoding.new_decoder_without_bom_handling());
        Ok(Self { input, decoder, decoded: Vec::new(), taken: 0, line: Vec::new(), position: 0 })
    }

    /// Returns none at the end.
    pub(crate) fn read(&mut self) -> io::Result<Option<TextLine<'_>>> {
        self.line.clear();
        let mut length = 0;
        while self.taken < self.decoded.len() || self.fill()? {
            let rest = &self.decoded[self.taken..];
            let mut searched = rest;
            let part = &rest[..searched.skip_until(b'\n')?];
            self.taken += part.len();
            length += part.len();
            if length <= limits::IMPORT_LINE_BYTES {
                self.line.extend_from_slice(part);
            }
            if part.ends_with(b"\n") {
                break;
            }
        }
        Ok(match str::from_utf8(&self.line) {
            _ if length == 0 => None,
            _ if length > limits::IMPORT_LINE_BYTES => Some(TextLine::TooLong),
            // Files that were joined have a mark in the middle, too.
            Ok(text) => Some(TextLine::Text(text.trim_start_matches('\u{feff}').trim())),
            Err(_) => Some(TextLine::NotUtf8),
        })
    }

    /// Decodes the next part. Returns false at the end.
    fn fill(&mut self) -> io::Result<bool> {
        let bytes = self.input.fill_buf()?;
        let length = bytes.len();
        self.decoded.clear();
        self.taken = 0;
        match &mut self.decoder {
            None => self.decoded.extend_from_slice(bytes),
            Some(decoder) => {
                // Two bytes become at most three, and the decoder may hold some from before.
                self.decoded.resize(2 * length + 16, 0);
                let (_, _, written, _) = decoder.decode_to_utf8(bytes, &mut self.decoded, false);
                self.decoded.truncate(written);
            }
        }
        self.input.consume(length);
        self.position += length as u64;
        Ok(length > 0)
    }
}
