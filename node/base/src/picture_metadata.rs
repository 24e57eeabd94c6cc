//! Removes what a picture says about its origin, such as the place where it was taken. The pixels stay as they are.

/// Returns the picture with only its pixels, colours and direction. What cannot be parsed is kept.
pub(crate) fn without_metadata(image: &[u8]) -> Vec<u8> {
    match image {
        [0x89, b'P', b'N', b'G', ..] => png(image),
        [0xff, 0xd8, segments @ ..] => jpeg(segments),
        _ => webp(image),
    }
}

/// Appends the chunks in `rest` whose names are `needed`. `measure` gives a chunk's name and its bytes.
fn keep_chunks(
    mut kept: Vec<u8>,
    mut rest: &[u8],
    needed: &[&[u8; 4]],
    measure: impl Fn([u8; 4], [u8; 4]) -> ([u8; 4], u64),
) -> Vec<u8> {
    while let ([first, second, ..], _) = rest.as_chunks() {
        let (name, bytes) = measure(*first, *second);
        let (chunk, behind) = rest.split_at(usize::try_from(bytes).unwrap_or(usize::MAX).min(rest.len()));
        if needed.contains(&&name) {
            kept.extend(chunk);
        }
        rest = behind;
    }
    kept.extend(rest);
    kept
}

fn png(image: &[u8]) -> Vec<u8> {
    let (signature, chunks) = image.split_at(image.len().min(8));
    let measure = |length, name| (name, u64::from(u32::from_be_bytes(length)) + 12);
    let pixels = [b"IHDR", b"PLTE", b"IDAT", b"IEND", b"tRNS", b"acTL", b"fcTL", b"fdAT"];
    let colours = [b"gAMA", b"cHRM", b"sRGB", b"iCCP", b"cICP", b"sBIT", b"bKGD", b"pHYs"];
    keep_chunks(signature.to_vec(), chunks, &[pixels, colours].concat(), measure)
}

fn webp(image: &[u8]) -> Vec<u8> {
    const HAS_EXIF_OR_XMP: u8 = 0b1100;
    // Only the extended form has metadata.
    if image.get(12..16) != Some(b"VP8X") || image.len() < 30 {
        return image.to_vec();
    }
    let measure = |name, length| (name, u64::from(u32::from_le_bytes(length)).next_multiple_of(2) + 8);
    let needed = [b"VP8X", b"VP8 ", b"VP8L", b"ALPH", b"ANIM", b"ANMF", b"ICCP"];
    let mut kept = keep_chunks(image[..12].to_vec(), &image[12..], &needed, measure);
    let bytes = kept.len() as u32 - 8;
    kept[4..8].copy_from_slice(&bytes.to_le_bytes());
    if let Some(flags) = kept.get_mut(20) {
        *flags &= !HAS_EXIF_OR_XMP;
    }
    kept
}

/// Phones append further pictures and films behind the end, so that part goes too.
fn jpeg(mut rest: &[u8]) -> Vec<u8> {
    let mut kept = vec![0xff, 0xd8];
    loop {
        let bytes = match *rest {
            [] => return kept,
            [0xff, 0xd9, ..] => return [&kept, &rest[..2]].concat(),
            [0xff, 0xc0..=0xcf | 0xda..=0xfe, high, low, ..] => 2 + usize::from(u16::from_be_bytes([high, low])),
            // Coded pixels, or a marker without data.
            _ => 1,
        };
        let (segment, behind) = rest.split_at(bytes.min(rest.len()));
        match segment {
            [0xff, 0xe1, _, _, data @ ..] => kept.extend(orientation(data).into_iter().flat_map(orientation_segment)),
            // JFIF, the colour profile, and Adobe's colour transform. All other application data and comments go.
            [0xff, 0xe0 | 0xee, ..] | [0xff, 0xe2, _, _, b'I', b'C', b'C', ..] => kept.extend(segment),
            [0xff, 0xe1..=0xef | 0xfe, ..] => {}
            _ => kept.extend(segment),
        }
        rest = behind;
    }
}

const EXIF: &[u8] = b"Exif\0\0";
const ORIENTATION: u16 = 0x0112;

/// Without this field of Exif, a portrait would lie on its side.
fn orientation(segment: &[u8]) -> Option<u8> {
    let tiff = segment.strip_prefix(EXIF)?;
    let is_little = tiff.starts_with(b"II");
    let number = |at: usize, bytes: usize| {
        let digits = tiff.get(at..at.checked_add(bytes)?)?.iter();
        let add = |number: usize, byte: &u8| (number << 8) | usize::from(*byte);
        Some(if is_little { digits.rev().fold(0, add) } else { digits.fold(0, add) })
    };
    let directory = number(4, 4)?;
    let mut fields = (0..number(directory, 2)?).map(|field| directory + 2 + 12 * field);
    let field = fields.find(|field| number(*field, 2) == Some(ORIENTATION.into()))?;
    u8::try_from(number(field + 8, 2)?).ok().filter(|turn| (2..=8).contains(turn))
}

fn orientation_segment(turn: u8) -> Vec<u8> {
    let field = [&ORIENTATION.to_be_bytes()[..], &[0, 3, 0, 0, 0, 1, 0, turn, 0, 0]].concat();
    let data = [EXIF, b"MM\0*\0\0\0\x08\0\x01", &field, &[0; 4]].concat();
    [&[0xff, 0xe1, 0, 2 + data.len() as u8], &data[..]].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLACE: &[u8] = b"GPS 48.1 N 11.5 E!";

    fn samples() -> [(Vec<u8>, Vec<u8>); 3] {
        let segment = |marker: u8, data: &[u8]| [&[0xff, marker, 0, 2 + data.len() as u8], data].concat();
        let exif = [EXIF, b"II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0\x06\0\0\0", PLACE].concat();
        let pixels = [segment(0xda, b"scan"), vec![1, 0xff, 0, 2, 0xff, 0xd0, 3, 0xff, 0xd9]].concat();
        let jpeg = [vec![0xff, 0xd8], segment(0xe1, &exif), segment(0xeb, PLACE), pixels.clone(), PLACE.to_vec()];
        let png = |name: &[u8], data: &[u8]| [&(data.len() as u32).to_be_bytes(), name, data, b"sum!"].concat();
        let [start, end] = [b"\x89PNG\r\n\x1a\n".to_vec(), png(b"IDAT", b"pixels")];
        let riff = |name: &[u8], data: &[u8]| [name, &(data.len() as u32).to_le_bytes(), data].concat();
        let webp = |flags: u8, more: &[u8]| {
            let head = riff(b"VP8X", &[flags, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
            riff(b"RIFF", &[b"WEBP", &head[..], &riff(b"VP8 ", b"pixels"), more].concat())
        };
        [
            (jpeg.concat(), [vec![0xff, 0xd8], orientation_segment(6), pixels].concat()),
            ([start.clone(), png(b"eXIf", PLACE), end.clone(), png(b"caBX", PLACE)].concat(), [start, end].concat()),
            (webp(0x18, &riff(b"EXIF", PLACE)), webp(0x10, b"")),
        ]
    }

    #[test]
    fn the_place_goes_and_the_pixels_and_their_direction_stay() {
        for (image, expected) in samples() {
            assert_eq!((without_metadata(&image), without_metadata(&expected)), (expected.clone(), expected));
        }
    }

    #[test]
    fn a_mangled_picture_is_cleaned_without_a_panic() {
        crate::mangled::each(&samples().map(|(image, _)| image), |image| without_metadata(image).len() < image.len());
    }

    #[test]
    fn a_webp_with_an_empty_header_loses_its_place_too() {
        let image = [&b"RIFF\x26\0\0\0WEBPVP8X\0\0\0\0EXIF\x12\0\0\0"[..], PLACE].concat();
        assert_eq!(without_metadata(&image), b"RIFF\x0c\0\0\0WEBPVP8X\0\0\0\0");
    }
}
