//! Properties of the search for links and words, for every text that a user can send.

use std::hint::black_box;
use std::ops::Range;

use chat::limits;

use super::links::{AllowedHosts, find};
use super::texts::mask;
use super::words::WordSearch;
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
        let is_in_all = |link: &Range<usize>| all.iter().any(|it| it.start <= link.start && link.end <= it.end);
        assert!(foreign.iter().all(is_in_all), "{text:?}");
        assert_eq!(foreign.last().map(|range| &text[range.clone()]), Some("https://last.example"), "{text:?}");
        all.len() > 1
    });
}

#[test]
fn the_time_to_find_and_mask_links_grows_in_a_line_up_to_the_limit_of_a_text() {
    let allowed = AllowedHosts::new(&(0..2_000).map(|number| format!("h{number}.example")).collect::<Vec<_>>());
    for piece in ["a.co ", "a.", ".", "://", "@", ":", "a://b ", "．", "İ", "/", "a..", "a.co看", "a@"] {
        let text = |bytes: usize| format!("x://{}", piece.repeat((bytes - 4) / piece.len()));
        assert_linear(piece, limits::TEXT_BYTES, text, |text| {
            black_box(mask(text, &find(text, &allowed)));
        });
    }
}

#[test]
fn words_in_a_mangled_text_are_whole_characters_and_hide_no_other_word() {
    let search = WordSearch::new(&["spam", "*früh*", "赌博"].map(str::to_owned)).unwrap();
    mangled::each_text(
        &["SPAM, sp\u{200b}am ｓｐａｍ!", "zu Fru\u{308}h İ ﬁ", "这里可以赌博吗"],
        |text| {
            let text = format!("{} spam", &text[..text.floor_char_boundary(200)]);
            let found = search.find(&text);
            assert!(found.iter().all(|range| text.get(range.clone()).is_some_and(|word| !word.is_empty())), "{text:?}");
            assert!(mask(&text, &found).ends_with(" ****"), "{text:?}");
            found.len() > 1
        },
    );
}

#[test]
fn the_time_to_find_and_mask_words_grows_in_a_line_up_to_the_limit_of_a_text() {
    let search = WordSearch::new(&["*a*", "*aa*", "spam"].map(str::to_owned)).unwrap();
    // The last one is a single character for eighteen.
    for piece in ["a", "spam ", "\u{200b}", "\u{fdfa}"] {
        let text = |bytes: usize| piece.repeat(bytes / piece.len());
        assert_linear(piece, limits::TEXT_BYTES, text, |text| {
            black_box(mask(text, &search.find(text)));
        });
    }
}
