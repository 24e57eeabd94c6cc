//! Decides whether a picture is passed on to clients. The node reads its header only, and never decodes it.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use chat::limits;

/// Returns a small PNG, JPEG or WebP picture as a `data:` URL. Its bytes decide the type, not what the site claims.
pub(super) fn data_url(image: &[u8]) -> Option<String> {
    let (media_type, pixels) = match image {
        [0x89, b'P', b'N', b'G', ..] => ("image/png", png_pixels(image)?),
        [0xff, 0xd8, segments @ ..] => ("image/jpeg", jpeg_pixels(segments)?),
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', chunk @ ..] => ("image/webp", webp_pixels(chunk)?),
        _ => return None,
    };
    let is_small = image.len() <= limits::PREVIEW_IMAGE_BYTES && (1..=limits::PREVIEW_IMAGE_PIXELS).contains(&pixels);
    is_small.then(|| format!("data:{media_type};base64,{}", STANDARD.encode(image)))
}

fn big_endian(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0, |number, byte| (number << 8) | u64::from(*byte))
}

fn little_endian(bytes: &[u8]) -> u64 {
    bytes.iter().rev().fold(0, |number, byte| (number << 8) | u64::from(*byte))
}

/// The first chunk has the width and the height (RFC 2083, section 4.1.1).
fn png_pixels(image: &[u8]) -> Option<u64> {
    let size = image.get(12..24)?.strip_prefix(b"IHDR")?;
    Some(big_endian(&size[..4]) * big_endian(&size[4..]))
}

/// Skips segments up to the header of the frame (ITU T.81, annex B).
fn jpeg_pixels(mut segments: &[u8]) -> Option<u64> {
    loop {
        segments = match segments {
            [0xff, 0xff, ..] => &segments[1..],
            [0xff, 0xc0..=0xc2, frame @ ..] => {
                return Some(big_endian(frame.get(3..5)?) * big_endian(frame.get(5..7)?));
            }
            // Tables, data of applications, and comments.
            [0xff, 0xc4 | 0xdb | 0xdd | 0xe0..=0xef | 0xfe, segment @ ..] => {
                segment.get(usize::try_from(big_endian(segment.get(..2)?)).ok()?..)?
            }
            _ => return None,
        };
    }
}

/// The first chunk has the size, in another form for each of the three kinds (RFC 9649).
fn webp_pixels(chunk: &[u8]) -> Option<u64> {
    const FOURTEEN_BITS: u64 = 0x3fff;
    let number = |at: usize, bytes: usize| chunk.get(at..at + bytes).map(little_endian);
    match chunk.get(..4)? {
        b"VP8 " => Some((number(14, 2)? & FOURTEEN_BITS) * (number(16, 2)? & FOURTEEN_BITS)),
        b"VP8L" => number(9, 4).map(|bits| ((bits & FOURTEEN_BITS) + 1) * (((bits >> 14) & FOURTEEN_BITS) + 1)),
        b"VP8X" => Some((number(12, 3)? + 1) * (number(15, 3)? + 1)),
        _ => None,
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// The beginnings of square pictures of each kind, with their types.
    pub(in crate::clients::link_previews) fn headers(side: u16) -> [(&'static str, Vec<u8>); 5] {
        let [high, low] = side.to_be_bytes();
        let less = u32::from(side - 1);
        let webp = |chunk: &[u8], size: &[u8]| [b"RIFF\0\0\0\0WEBP", chunk, size].concat();
        let png: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR";
        let jpeg: &[u8] = b"\xff\xd8\xff\xe0\0\x04ab\xff\xff\xc2\0\x11\x08";
        [
            ("image/png", [png, &[0, 0, high, low].repeat(2)].concat()),
            ("image/jpeg", [jpeg, &[high, low].repeat(2)].concat()),
            ("image/webp", webp(b"VP8 \0\0\0\0\0\0\0\x9d\x01\x2a", &[low, high].repeat(2))),
            ("image/webp", webp(b"VP8L\0\0\0\0\x2f", &((less << 14) | less).to_le_bytes())),
            ("image/webp", webp(b"VP8X\0\0\0\0\0\0\0\0", &less.to_le_bytes()[..3].repeat(2))),
        ]
    }

    #[test]
    fn only_small_pictures_of_known_types_are_passed_on() {
        for (media_type, mut image) in headers(2_000) {
            assert_eq!(data_url(&image), Some(format!("data:{media_type};base64,{}", STANDARD.encode(&image))));
            image.resize(limits::PREVIEW_IMAGE_BYTES + 1, 0);
            assert_eq!(data_url(&image), None, "{media_type} with too many bytes");
        }
        for (media_type, image) in headers(2_001) {
            assert_eq!(data_url(&image), None, "{media_type} with too many pixels");
        }
        assert_eq!(data_url(b"<svg xmlns='http://www.w3.org/2000/svg'/>"), None);
    }
}
