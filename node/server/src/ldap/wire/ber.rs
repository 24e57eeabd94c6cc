//! The Basic Encoding Rules as LDAP restricts them (RFC 4511, 5.1): tags of one byte, and definite lengths.

pub(super) const BOOLEAN: u8 = 0x01;
pub(super) const INTEGER: u8 = 0x02;
pub(super) const OCTET_STRING: u8 = 0x04;
pub(super) const ENUMERATED: u8 = 0x0a;
pub(super) const SEQUENCE: u8 = 0x30;
pub(super) const SET: u8 = 0x31;

/// Set in the first byte of a length if its other bits count the bytes that follow.
const LONG_LENGTH: u8 = 0x80;
/// The most bytes that follow.
pub(super) const LENGTH_BYTES: usize = 4;

pub(super) fn element(tag: u8, content: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(2 + LENGTH_BYTES + content.len());
    bytes.push(tag);
    match u8::try_from(content.len()) {
        Ok(length) if length < LONG_LENGTH => bytes.push(length),
        _ => {
            let length = u32::try_from(content.len()).expect("requests are made of short settings and names");
            bytes.push(LONG_LENGTH | 4);
            bytes.extend(length.to_be_bytes());
        }
    }
    bytes.extend_from_slice(content);
    bytes
}

pub(super) fn text(text: &str) -> Vec<u8> {
    element(OCTET_STRING, text.as_bytes())
}

/// A number that is not negative, in as few bytes as possible.
pub(super) fn number(tag: u8, value: u32) -> Vec<u8> {
    let bytes = u64::from(value).to_be_bytes();
    // One more bit than the value has, for the sign.
    let needed = (u32::BITS - value.leading_zeros()) as usize / 8 + 1;
    element(tag, &bytes[bytes.len() - needed..])
}

/// The number of bytes that belong to a length after its first one. `None` if LDAP has no such length.
pub(super) fn further_length_bytes(first: u8) -> Option<usize> {
    match first.checked_sub(LONG_LENGTH) {
        None => Some(0),
        Some(count) => Some(usize::from(count)).filter(|count| (1..=LENGTH_BYTES).contains(count)),
    }
}

pub(super) fn length(first: u8, further: &[u8]) -> usize {
    match further {
        [] => usize::from(first),
        _ => further.iter().fold(0, |length, byte| (length << 8) | usize::from(*byte)),
    }
}

/// Reads elements one after the other. Every method returns `None` for bytes that are not what it expects.
pub(super) struct BerReader<'a>(pub(super) &'a [u8]);

impl<'a> BerReader<'a> {
    pub(super) fn is_at_end(&self) -> bool {
        self.0.is_empty()
    }

    /// The tag and the content of the next element.
    pub(super) fn any(&mut self) -> Option<(u8, &'a [u8])> {
        let (&[tag, first], rest) = self.0.split_first_chunk::<2>()?;
        let (further, rest) = rest.split_at_checked(further_length_bytes(first)?)?;
        let (content, rest) = rest.split_at_checked(length(first, further))?;
        self.0 = rest;
        Some((tag, content))
    }

    pub(super) fn content(&mut self, tag: u8) -> Option<&'a [u8]> {
        self.any().filter(|(found, _)| *found == tag).map(|(_, content)| content)
    }

    /// A number that is not negative.
    pub(super) fn number(&mut self, tag: u8) -> Option<u32> {
        let bytes = self.content(tag).filter(|bytes| bytes.first().is_some_and(|first| *first < 0x80))?;
        bytes.iter().try_fold(0_u32, |value, byte| value.checked_mul(256)?.checked_add(u32::from(*byte)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_lengths_are_read_back() {
        assert_eq!(number(INTEGER, 0), [2, 1, 0]);
        assert_eq!(number(INTEGER, 128), [2, 2, 0, 128]);
        for value in [0, 127, 128, 256, 65_535, u32::MAX] {
            assert_eq!(BerReader(&number(INTEGER, value)).number(INTEGER), Some(value));
        }
        for size in [0, 127, 128, 70_000] {
            let content = vec![7; size];
            assert_eq!(BerReader(&element(SET, &content)).content(SET), Some(&content[..]));
        }
    }

    #[test]
    fn wrong_lengths_and_numbers_are_refused() {
        let wrong: [&[u8]; 6] =
            [&[2], &[2, 2, 1], &[2, 0x80, 1, 0, 0], &[2, 0x85, 0, 0, 0, 0, 1, 1], &[2, 0], &[2, 1, 0xff]];
        for bytes in wrong {
            assert_eq!(BerReader(bytes).number(INTEGER), None, "{bytes:?}");
        }
    }
}
