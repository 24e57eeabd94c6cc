//! Properties of the search for links, for every text that a user can send.

use std::hint::black_box;

use chat::limits;

use super::links::{AllowedHosts, find};
use super::texts::mask;
use crate::growth::assert_linear;
use crate::mangled;

#[test]
fn links_in_a_mangled_text_are_separate_words_and_hide_no_other_link() {
    let examples = [
        "see https://Evil.example/x?y, www.bad.example or win.com!",
        "(shop.example/a) tg://join HTTPS://ann:secret@www.shop.example:80\\@b.example",
        "e.g. ann@mail.com, 1.5/2 「例子．cn/路径」。İ.com",
    ];
    let no_host = AllowedHosts::new(&[]);
    let shop = AllowedHosts::new(&["shop.example".to_owned()]);
    mangled::each_text(&examples, |text| {
        let text = format!("{} https://last.example", &text[..text.floor_char_boundary(limits::TEXT_BYTES)]);
        let all = find(&text, &no_host);
        let foreign = find(&text, &shop);
        assert!(all.windows(2).all(|pair| pair[0].end < pair[1].start), "{text:?}");
        for link in all.iter().map(|range| &text[range.clone()]) {
            assert!(!link.is_empty() && !link.contains(char::is_whitespace), "{text:?}");
        }
        assert!(foreign.iter().all(|link| all.contains(link)), "{text:?}");
        assert_eq!(foreign.last().map(|range| &text[range.clone()]), Some("https://last.example"), "{text:?}");
    });
}

#[test]
fn the_time_to_find_and_mask_links_grows_in_a_line_up_to_the_limit_of_a_text() {
    let allowed = AllowedHosts::new(&(0..2_000).map(|number| format!("h{number}.example")).collect::<Vec<_>>());
    for piece in ["a.co ", "a.", ".", "://", "@", ":", "a://b ", "．", "İ", "/"] {
        let text = |bytes: usize| format!("x://{}", piece.repeat((bytes - 4) / piece.len()));
        assert_linear(piece, limits::TEXT_BYTES, text, |text| {
            black_box(mask(text, &find(text, &allowed)));
        });
    }
}
