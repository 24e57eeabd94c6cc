//! JPEG (ITU-T T.81), PNG (ISO/IEC 15948) and WebP (RFC 9649). Colour profiles and the orientation stay.

use std::ops::Range;

use super::scan::{MediaScan, big_endian, little_endian};

const WINDOW_BYTES: u64 = 16 << 10;
const JPEG_END: u8 = 0xd9;
/// APP15, which decoders skip.
const JPEG_UNUSED: u8 = 0xef;
const JPEG_EXIF: &[u8] = b"Exif\0\0";
const ORIENTATION_TAG: u64 = 0x0112;
const WEBP_XMP_FLAG: u8 = 4;
const WEBP_EXIF_FLAG: u8 = 8;

pub(super) fn clean_jpeg(scan: &mut MediaScan) -> Option<()> {
    let mut at = 2;
    loop {
        at = next_marker(scan, at)?;
        let head = scan.read(at..at + 4)?;
        if head[1] == JPEG_END {
            // Phones append videos and more pictures, each with metadata of its own.
            return scan.blank(at + 2..scan.size, &[]);
        }
        let end = at + 2 + big_endian(&head, 2, 2)?.max(2);
        // These are the segments of applications, and comments.
        if matches!(head[1], 0xe0..=0xef | 0xfe) {
            clean_segment(scan, &head, at..end)?;
        }
        at = end;
    }
}

/// Skips the picture's data, in which only a zero or a restart marker follows 0xff.
fn next_marker(scan: &mut MediaScan, mut at: u64) -> Option<u64> {
    loop {
        let bytes = scan.read(at..at + WINDOW_BYTES)?;
        if let Some(place) = bytes.windows(2).position(|pair| matches!(pair, [0xff, 0xc0..=0xcf | 0xd9..=0xfe])) {
            return Some(at + place as u64);
        }
        at += WINDOW_BYTES - 1;
    }
}

fn clean_segment(scan: &mut MediaScan, head: &[u8], segment: Range<u64>) -> Option<()> {
    let inside = segment.start + 4..segment.end;
    let content = scan.read(inside.clone())?;
    if let Some(exif) = content.strip_prefix(JPEG_EXIF).and_then(only_orientation) {
        return scan.blank(inside, &[JPEG_EXIF, &exif].concat());
    }
    match head[1] {
        // A thumbnail may follow the resolution.
        0xe0 if content.starts_with(b"JFIF\0") => scan.blank(inside.start + 12..inside.end, &[]),
        0xe2 if content.starts_with(b"ICC_PROFILE\0") => Some(()),
        0xee if content.starts_with(b"Adobe") => Some(()),
        _ => scan.blank(segment, &[0xff, JPEG_UNUSED, head[2], head[3]]),
    }
}

/// Returns Exif data (TIFF 6.0) whose one entry is the orientation in `exif`.
fn only_orientation(exif: &[u8]) -> Option<Vec<u8>> {
    let number = if exif.starts_with(b"II") { little_endian } else { big_endian };
    let directory = number(exif, 4, 4)?;
    let count = number(exif, directory, 2)?.min(exif.len() as u64 / 12);
    let mut entries = (0..count).map(|index| directory + 2 + 12 * index);
    let entry = entries.find(|entry| number(exif, *entry, 2) == Some(ORIENTATION_TAG))?;
    let orientation = number(exif, entry + 8, 2)? as u8;
    Some([b"MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0", &[orientation][..]].concat())
}

pub(super) fn clean_png(scan: &mut MediaScan) -> Option<()> {
    let mut at = 8;
    loop {
        let head = scan.read(at..at + 8)?;
        let end = at + 12 + big_endian(&head, 0, 4)?;
        match head.get(4..8)? {
            b"IEND" => return scan.blank(end..scan.size, &[]),
            b"eXIf" | b"tEXt" | b"iTXt" | b"zTXt" | b"tIME" | b"caBX" => clean_chunk(scan, at + 4..end - 4)?,
            _ => {}
        }
        at = end;
    }
}

/// `range` has the name and the content. Their checksum follows.
fn clean_chunk(scan: &mut MediaScan, range: Range<u64>) -> Option<()> {
    let chunk = scan.read(range.clone())?;
    let start = match chunk.strip_prefix(b"eXIf").and_then(only_orientation) {
        Some(exif) => [b"eXIf", &exif[..]].concat(),
        // The case of its letters makes this a private chunk that decoders skip.
        None => b"frEe".to_vec(),
    };
    let checksum = crc32(start.iter().copied().chain(std::iter::repeat(0)).take(chunk.len()));
    scan.blank(range.end..range.end + 4, &checksum.to_be_bytes())?;
    scan.blank(range, &start)
}

fn crc32(bytes: impl Iterator<Item = u8>) -> u32 {
    let shift = |rest: u32, _| (rest >> 1) ^ ((rest & 1) * 0xedb8_8320);
    !bytes.fold(u32::MAX, |rest, byte| (0..8).fold(rest ^ u32::from(byte), shift))
}

/// Here the orientation goes too, because browsers ignore it.
pub(super) fn clean_webp(scan: &mut MediaScan) -> Option<()> {
    let end = 8 + little_endian(&scan.read(4..8)?, 0, 4)?;
    let mut at = 12;
    while at < end {
        let head = scan.read(at..at + 9)?;
        let next = at + 8 + little_endian(&head, 4, 4)?.next_multiple_of(2);
        match &head[..4] {
            b"VP8X" => scan.blank(at + 8..at + 9, &[head.get(8)? & !(WEBP_EXIF_FLAG | WEBP_XMP_FLAG)])?,
            b"EXIF" | b"XMP " => scan.blank(at..next, &[b"JUNK", &head[4..8]].concat())?,
            _ => {}
        }
        at = next;
    }
    scan.blank(at..scan.size, &[])
}
