//! Finds what cameras write into photos and videos: the location, the device, comments and embedded pictures.
//!
//! The rules are those of client/js/src/upload. Here metadata is overwritten instead of cut out, so that a file keeps its
//! size and an upload can continue at any offset. A parser returns `None` at damage; what it has found by then counts.

mod boxes;
mod pictures;
mod scan;

use std::io;

pub(crate) use scan::Blank;
use scan::{MediaScan, ReadAt};

pub(crate) fn find(size: u64, read: ReadAt) -> io::Result<Vec<Blank>> {
    let mut scan = MediaScan::new(size, read);
    clean(&mut scan);
    scan.finish()
}

/// Decides by the first bytes, because names and types may be wrong.
fn clean(scan: &mut MediaScan) -> Option<()> {
    let start = scan.read(0..12)?;
    match (start.get(..4)?, start.get(4..8)?, start.get(8..12)?) {
        ([0xff, 0xd8, 0xff, _], ..) => pictures::clean_jpeg(scan),
        (b"\x89PNG", ..) => pictures::clean_png(scan),
        (b"RIFF", _, b"WEBP") => pictures::clean_webp(scan),
        (_, b"ftyp", [b'h', b'e', b'i' | b'v', _] | b"mif1" | b"msf1" | b"avif" | b"avis") => boxes::clean_heif(scan),
        // Canon's raw photos look like videos, but cannot be developed without their metadata.
        (_, b"ftyp", b"crx ") => None,
        (_, b"ftyp" | b"moov" | b"wide" | b"mdat" | b"free" | b"skip", _) => boxes::clean_video(scan),
        _ => None,
    }
}
