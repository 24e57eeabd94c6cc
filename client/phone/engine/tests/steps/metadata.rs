//! Photos and videos leave without what their camera wrote. In the samples, that is "WHERE", and the picture is "pixels".

// A new phone for each mangled file would take too long.
#[path = "../../src/metadata/mod.rs"]
mod parser;

use serde_json::json;

use crate::files::{body_of, give_address, respond};
use crate::phone::Phone;

/// Little-endian, and turned by 90 degrees.
const EXIF: &[u8] = b"II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0\x06\0\0\0\0\0\0\0WHERE";
const TURNED: &[u8] = b"\x01\x12\0\x03\0\0\0\x01\0\x06";

fn words(numbers: &[usize]) -> Vec<u8> {
    numbers.iter().flat_map(|number| (*number as u32).to_be_bytes()).collect()
}

fn boxed(name: &[u8], content: &[&[u8]]) -> Vec<u8> {
    [&words(&[content.concat().len() + 8]), name, &content.concat()].concat()
}

fn jpeg() -> Vec<u8> {
    let rest = b"stray\xff\xff\xe1\0\x07WHERE\xff\xe2\0\x0eICC_PROFILE\0\xff\xda\0\x02\xff\0\xff\xd0pixels";
    [b"\xff\xd8\xff\xe1\0\x27Exif\0\0", EXIF, rest, b"\xff\xfe\0\x07WHERE\xff\xd9WHERE"].concat()
}

fn png() -> Vec<u8> {
    let rest = b"sum.\0\0\0\x06IDATpixelssum.\0\0\0\x05iTXtWHEREsum.\0\0\0\0IENDsum.WHERE";
    [b"\x89PNG\r\n\x1a\n\0\0\0\x1feXIf", EXIF, rest].concat()
}

fn webp() -> Vec<u8> {
    b"RIFF\x2a\0\0\0WEBPVP8X\x02\0\0\0\x1c\0EXIF\x05\0\0\0WHERE\0VP8 \x06\0\0\0pixelsWHERE".to_vec()
}

fn heic() -> Vec<u8> {
    let entry = |id, kind: &[u8]| boxed(b"infe", &[&[2, 0, 0, 0, 0, id, 0, 0], kind]);
    let list = boxed(b"iinf", &[&[0, 0, 0, 0, 0, 3], &entry(1, b"hvc1"), &entry(2, b"Exif"), &entry(3, b"mime")]);
    let item = |id, method, at, length| [vec![0, id, 0, method, 0, 0, 0, 1], words(&[at, length])].concat();
    let items = [item(1, 0, 20, 6), item(2, 0, 26, 5), item(3, 1, 0, 5)].concat();
    let places = boxed(b"iloc", &[&[1, 0, 0, 0, 0x44, 0, 0, 3], &items]);
    let meta = boxed(b"meta", &[&[0; 4], &list, &places, &boxed(b"idat", &[b"WHERE"])]);
    [boxed(b"ftyp", &[b"heic"]), boxed(b"mdat", &[b"pixelsWHERE"]), meta, boxed(b"mpvd", &[b"WHERE"])].concat()
}

fn video() -> Vec<u8> {
    let track = |kind: &[u8], at, length| {
        let table = |name, numbers: &[usize]| boxed(name, &[&words(numbers)]);
        let tables =
            [table(b"stsz", &[0, 0, 1, length]), table(b"stsc", &[0, 1, 1, 1, 1]), table(b"stco", &[0, 1, at])];
        let information = boxed(b"minf", &[&boxed(b"stbl", &[&tables.concat()])]);
        boxed(b"trak", &[&boxed(b"mdia", &[&boxed(b"hdlr", &[&[0; 8], kind]), &information])])
    };
    let location = boxed(b"\xa9xyz", &[b"WHERE"]);
    let tags = boxed(b"ilst", &[&location, &boxed(b"\xa9nam", &[b"Song"])]);
    let notes = boxed(b"udta", &[&location, &boxed(b"meta", &[&[0; 4], &boxed(b"hdlr", &[b"mdir"]), &tags])]);
    let movie = boxed(b"moov", &[&track(b"vide", 20, 6), &track(b"meta", 26, 5), &notes, &boxed(b"meta", &[b"WHERE"])]);
    [boxed(b"ftyp", &[b"qt  "]), boxed(b"mdat", &[b"pixelsWHERE"]), movie, boxed(b"uuid", &[b"WHERE"])].concat()
}

/// Sends the bytes as a thumbnail too, under a name and a type that say nothing.
fn sending(bytes: &[u8]) -> Phone {
    let mut phone = Phone::online([].into());
    phone.files.write("/it", bytes);
    let thumbnail = json!({"path": "/it", "size": bytes.len()});
    let file = json!({"path": "/it", "size": bytes.len(), "name": "it", "type": "", "thumbnail": thumbnail});
    phone.call(json!({"type": "send_file", "conversation": "u:bob", "file": file}));
    give_address(&mut phone, "/A");
    phone
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}

#[test]
fn the_location_goes_and_the_picture_stays() {
    let cases: [(_, &[&[u8]]); 5] = [
        (jpeg(), &[TURNED, b"ICC_PROFILE"]),
        (png(), &[TURNED, b"frEe\0\0\0\0\0\x69\x0f\xbe\x5a"]),
        (webp(), &[b"\x10\0JUNK\x05"]),
        (heic(), &[b"iloc"]),
        (video(), &[b"Song"]),
    ];
    for (file, kept) in cases {
        let mut phone = sending(&file);
        let sent = body_of(&respond(&mut phone, 204, 27));
        assert!(!contains(&sent, b"WHERE") && contains(&sent, b"pixels"), "{}", sent.escape_ascii());
        assert!(kept.iter().all(|part| contains(&sent, part)), "{}", sent.escape_ascii());
        assert_eq!(sent.len(), file.len());
        // The next piece begins within the metadata.
        assert_eq!(body_of(&respond(&mut phone, 204, file.len() as u64)), sent[27..]);
        give_address(&mut phone, "/thumbnail");
        assert_eq!(body_of(&phone.take("http")), sent);
    }
}

#[test]
fn other_files_stay_as_they_are() {
    for file in [&b""[..], b"\xff\xd8", b"The free text says WHERE", b"%PDF-1.7 \xff\xd8\xff\xe1\0\x07WHERE"] {
        assert_eq!(body_of(&sending(file).take("http")), file);
    }
}

#[test]
fn a_damaged_file_is_still_sent() {
    for file in [jpeg(), png(), webp(), heic(), video()] {
        for at in 0..file.len() {
            let changed = [&file[..at], &[0xff], &file[at + 1..]].concat();
            let damaged = if at % 3 == 0 { &file[..at] } else { &changed };
            assert_eq!(body_of(&sending(damaged).take("http")).len(), damaged.len());
        }
    }
}

#[test]
fn a_mangled_file_is_read_within_its_size_and_cleaned_alike_in_pieces() {
    crate::mangled::each(&[jpeg(), png(), webp(), heic(), video()], |file| {
        let read = |at: u64, into: &mut [u8]| {
            into.copy_from_slice(&file[at as usize..][..into.len()]);
            Ok(())
        };
        let mut whole = file.to_vec();
        let half = file.len() / 2;
        let mut piece = file[half..].to_vec();
        let blanks = parser::find(file.len() as u64, &read).unwrap_or_default();
        for blank in &blanks {
            blank.apply(0, &mut whole);
            blank.apply(half as u64, &mut piece);
        }
        assert_eq!(piece, whole[half..]);
        !blanks.is_empty()
    });
}
