//! Files of nested boxes: MP4 and QuickTime (ISO/IEC 14496-12), HEIC and AVIF (ISO/IEC 23008-12).

use std::collections::BTreeSet;
use std::ops::Range;

use super::scan::{MediaScan, big_endian};

/// Other tracks have what the camera measured, such as its location.
const SHOWN_TRACKS: [&[u8]; 9] = [b"vide", b"auxv", b"pict", b"soun", b"text", b"sbtl", b"subt", b"clcp", b"tmcd"];
/// Some programs refuse a picture whose Exif item has no header.
const EMPTY_EXIF: &[u8] = b"\0\0\0\0MM\0*\0\0\0\x08";

struct MediaBox {
    name: [u8; 4],
    at: u64,
    content: Range<u64>,
}

fn box_at(scan: &mut MediaScan, at: u64, end: u64) -> Option<MediaBox> {
    let head = scan.read(at..end.min(at + 16))?;
    let name = head.get(4..8)?.try_into().ok()?;
    let (head_bytes, length) = match big_endian(&head, 0, 4)? {
        0 => (8, end - at),
        1 => (16, big_endian(&head, 8, 8)?),
        length => (8, length),
    };
    (length >= head_bytes).then(|| MediaBox { name, at, content: at + head_bytes..at + length.min(end - at) })
}

fn boxes_in(scan: &mut MediaScan, range: &Range<u64>) -> Vec<MediaBox> {
    let first = box_at(scan, range.start, range.end);
    std::iter::successors(first, |last| box_at(scan, last.content.end, range.end)).collect()
}

/// Returns where the content of the first such box is.
fn child(scan: &mut MediaScan, parent: &Range<u64>, name: &[u8; 4]) -> Option<Range<u64>> {
    Some(boxes_in(scan, parent).into_iter().find(|found| found.name == *name)?.content)
}

fn read_child(scan: &mut MediaScan, parent: &Range<u64>, name: &[u8; 4]) -> Option<Vec<u8>> {
    child(scan, parent, name).and_then(|content| scan.read(content))
}

/// Players skip a box with the name `free`.
fn free(scan: &mut MediaScan, unwanted: &MediaBox) -> Option<()> {
    scan.blank(unwanted.at + 4..unwanted.at + 8, b"free")?;
    scan.blank(unwanted.content.clone(), &[])
}

pub(super) fn clean_video(scan: &mut MediaScan) -> Option<()> {
    let file = 0..scan.size;
    let movie = child(scan, &file, b"moov")?;
    for track in boxes_in(scan, &movie).iter().filter(|found| &found.name == b"trak") {
        clean_samples(scan, &track.content);
        clean_notes(scan, &track.content);
    }
    clean_notes(scan, &movie)?;
    clean_notes(scan, &file)
}

fn clean_notes(scan: &mut MediaScan, parent: &Range<u64>) -> Option<()> {
    boxes_in(scan, parent).iter().try_for_each(|found| match &found.name {
        b"meta" | b"uuid" => free(scan, found),
        b"udta" => boxes_in(scan, &found.content).iter().try_for_each(|note| clean_user_data(scan, note)),
        _ => Some(()),
    })
}

/// Chapters, titles and the tags of songs stay, except for the tag with a location.
fn clean_user_data(scan: &mut MediaScan, note: &MediaBox) -> Option<()> {
    let Range { start, end } = note.content;
    match &note.name {
        b"chpl" | b"name" | b"titl" => Some(()),
        b"meta" if scan.read(start..end.min(start + 40))?.windows(4).any(|name| name == b"mdir") => {
            let tags = child(scan, &(start + 4..end), b"ilst").unwrap_or_default();
            boxes_in(scan, &tags).iter().filter(|tag| &tag.name == b"\xa9xyz").try_for_each(|tag| free(scan, tag))
        }
        _ => free(scan, note),
    }
}

fn clean_samples(scan: &mut MediaScan, track: &Range<u64>) -> Option<()> {
    let media = child(scan, track, b"mdia")?;
    if SHOWN_TRACKS.contains(&read_child(scan, &media, b"hdlr")?.get(8..12)?) {
        return Some(());
    }
    let tables = child(scan, &media, b"minf").and_then(|information| child(scan, &information, b"stbl"))?;
    let sizes = read_child(scan, &tables, b"stsz")?;
    let runs = read_child(scan, &tables, b"stsc")?;
    let (offsets, width) = match read_child(scan, &tables, b"stco") {
        Some(offsets) => (offsets, 4),
        None => (read_child(scan, &tables, b"co64")?, 8),
    };
    let mut sample = 0;
    let mut run = 0;
    for chunk in 0..big_endian(&offsets, 4, 4)? {
        // All chunks of a run have the same number of samples.
        while run + 1 < big_endian(&runs, 4, 4)? && big_endian(&runs, 20 + 12 * run, 4)? <= chunk + 1 {
            run += 1;
        }
        let count = big_endian(&runs, 12 + 12 * run, 4)?;
        let length = match big_endian(&sizes, 4, 4)? {
            0 => (sample..sample + count).map_while(|index| big_endian(&sizes, 12 + 4 * index, 4)).sum(),
            each => each * count,
        };
        sample += count;
        let start = big_endian(&offsets, 8 + width * chunk, width)?;
        scan.blank(start..start.checked_add(length)?, &[])?;
    }
    Some(())
}

pub(super) fn clean_heif(scan: &mut MediaScan) -> Option<()> {
    let file = 0..scan.size;
    // Some phones record a short video with each picture.
    boxes_in(scan, &file).iter().filter(|found| &found.name == b"mpvd").try_for_each(|video| free(scan, video))?;
    let meta = child(scan, &file, b"meta").map(|meta| meta.start + 4..meta.end)?;
    let list = child(scan, &meta, b"iinf")?;
    let first = list.start + if scan.read(list.start..list.start + 1)? == [0] { 6 } else { 8 };
    let entries = boxes_in(scan, &(first..list.end));
    let items = entries.into_iter().filter_map(|entry| metadata_item(&scan.read(entry.content)?)).collect();
    clean_items(scan, &meta, &items)
}

/// Returns the id in an `infe` box that stands for Exif or XMP.
fn metadata_item(entry: &[u8]) -> Option<u64> {
    let id_bytes = if *entry.first()? > 2 { 4 } else { 2 };
    let kind = entry.get(6 + id_bytes..10 + id_bytes)?;
    big_endian(entry, 4, id_bytes as u64).filter(|_| matches!(kind, b"Exif" | b"mime"))
}

/// `iloc` says where each item is: in the file, or in the box `idat`.
fn clean_items(scan: &mut MediaScan, meta: &Range<u64>, items: &BTreeSet<u64>) -> Option<()> {
    let data_start = child(scan, meta, b"idat").map_or(scan.size, |data| data.start);
    let table = read_child(scan, meta, b"iloc")?;
    let mut at = 0;
    let mut next = |bytes| {
        at += bytes;
        big_endian(&table, at - bytes, bytes)
    };
    let version = next(4)? >> 24;
    let widths = next(2)?;
    let [offset_bytes, length_bytes, base_bytes, index_bytes] = [12, 8, 4, 0].map(|bits| (widths >> bits) & 15);
    let id_bytes = if version < 2 { 2 } else { 4 };
    for _ in 0..next(id_bytes)? {
        let item = next(id_bytes)?;
        let origin = if version > 0 && next(2)? & 15 == 1 { data_start } else { 0 };
        let _data_reference = next(2)?;
        let base = origin.checked_add(next(base_bytes)?)?;
        for _ in 0..next(2).filter(|_| length_bytes > 0)? {
            let _index = next(if version > 0 { index_bytes } else { 0 })?;
            let start = base.checked_add(next(offset_bytes)?)?;
            let end = start.checked_add(next(length_bytes)?)?;
            if items.contains(&item) {
                scan.blank(start..end, EMPTY_EXIF)?;
            }
        }
    }
    Some(())
}
