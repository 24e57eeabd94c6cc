//! Checks raster pictures. The node reads their headers only, and never decodes them.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use chat::limits;

/// The reason why a text is no picture for a user or a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PictureError {
    #[error("expected a JPEG, PNG or WebP as a data: URL of that type, in base64")]
    Form,
    #[error("it may have at most {} bytes and {} pixels", limits::PICTURE_BYTES, limits::PICTURE_PIXELS)]
    TooLarge,
}

/// Returns the media type and the bytes in the `data:` URL of a user's or a group's picture.
pub fn read(url: &str) -> Result<(&'static str, Vec<u8>), PictureError> {
    let (claimed, data) =
        url.strip_prefix("data:").and_then(|rest| rest.split_once(";base64,")).ok_or(PictureError::Form)?;
    let bytes = STANDARD.decode(data).map_err(|_| PictureError::Form)?;
    let header = type_and_pixels(&bytes).filter(|(found, pixels)| *found == claimed && *pixels > 0);
    let (media_type, pixels) = header.ok_or(PictureError::Form)?;
    if bytes.len() > limits::PICTURE_BYTES || pixels > limits::PICTURE_PIXELS {
        return Err(PictureError::TooLarge);
    }
    Ok((media_type, bytes))
}

/// Checks a picture, and returns it without what it says about its origin.
pub fn cleaned(url: &str) -> Result<String, PictureError> {
    let (media_type, bytes) = read(url)?;
    Ok(format!("data:{media_type};base64,{}", STANDARD.encode(crate::picture_metadata::without_metadata(&bytes))))
}

/// True if the `avatar` of an import is to be stored as an uploaded picture. One that fits stays an address.
pub fn is_imported(avatar: &str) -> bool {
    avatar.len() > limits::PROFILE_AVATAR_BYTES && read(avatar).is_ok()
}

/// The media type of a PNG, JPEG or WebP, and its width times its height.
pub fn type_and_pixels(image: &[u8]) -> Option<(&'static str, u64)> {
    Some(match image {
        [0x89, b'P', b'N', b'G', ..] => ("image/png", png_pixels(image)?),
        [0xff, 0xd8, segments @ ..] => ("image/jpeg", jpeg_pixels(segments)?),
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', chunk @ ..] => ("image/webp", webp_pixels(chunk)?),
        _ => return None,
    })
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
mod tests {
    use super::*;

    fn png(side: u32, length: usize) -> String {
        let mut bytes = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR".to_vec();
        bytes.extend(side.to_be_bytes().repeat(2));
        bytes.resize(length, 0);
        format!("data:image/png;base64,{}", STANDARD.encode(bytes))
    }

    #[test]
    fn only_small_raster_pictures_of_the_claimed_type_pass() {
        let largest = png(512, limits::PICTURE_BYTES);
        assert!(is_imported(&largest) && largest.len() < limits::PICTURE_URL_BYTES);
        for url in [png(513, 100), png(1, limits::PICTURE_BYTES + 1)] {
            assert_eq!(read(&url), Err(PictureError::TooLarge));
        }
        let drawing = format!("data:image/png;base64,{}", STANDARD.encode("<svg/>"));
        for url in [drawing, largest.replace("image/png", "image/svg+xml"), png(0, 100), png(1, 20), String::new()] {
            assert_eq!(read(&url), Err(PictureError::Form));
        }
    }
}
