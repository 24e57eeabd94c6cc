//! Properties of the search, for every text that a user can send or type.

use std::hint::black_box;

use chat::limits;

use super::page::HitPosition;
use super::signature::{SignatureBlock, SignatureKey, SignatureProbe};
use super::terms::SearchTerms;
use super::tests::message;
use crate::growth::assert_linear;
use crate::mangled;

const EXAMPLES: [&str; 5] = [
    "C++ 50 € +49 30 5550-1234 e-mail Schlussrechnung 🇩🇪🇸🇪 请看**价格**表 [a](https://example.org/b)",
    "The \"price list\" for März: ORD4711, a-17 \u{fdfa}",
    "„Cafe\u{301}“ STRAßE İ ﬁn so\u{ad}ft 👍\u{fe0f}",
    "请看「三月」的价格表，订单A17 ｶﾞｲﾄﾞ ขอดูราคา 한국어",
    "\u{648}\u{627}\u{644}\u{643}\u{650}\u{62a}\u{627}\u{628} \u{627}\u{644}\u{627}\u{644}\u{639}\u{627}\u{628} \u{664}",
];

fn block_of(key: &SignatureKey, text: &str) -> SignatureBlock {
    SignatureBlock::build(key, &[message(1, 1, "bob", text)], |_| 0).unwrap()
}

#[test]
fn a_mangled_text_finds_itself_and_no_signature_rules_out_a_match() {
    let key = SignatureKey::default();
    mangled::each_text(&EXAMPLES, |text| {
        let text = &text[..text.floor_char_boundary(limits::SEARCH_TEXT_BYTES)];
        let texts = [("text".to_owned(), text)];
        let block = block_of(&key, text);
        let phrase = format!("\"{}\"", text.replace(['"', '“', '”', '„', '«', '»', '「', '」', '＂'], " "));
        assert!(SearchTerms::parse(&phrase).marks(&texts).is_some(), "{text:?}");
        // Pieces of the text begin and end anywhere in its words.
        let pieces =
            (0..text.len()).step_by(23).map(|at| &text[text.floor_char_boundary(at)..text.floor_char_boundary(at + 9)]);
        for query in pieces.chain([text, phrase.as_str()]) {
            let terms = SearchTerms::parse(query);
            let Some(marks) = terms.marks(&texts) else { continue };
            let probe = SignatureProbe { tokens: key.tokens_of_terms(&terms), ..SignatureProbe::default() };
            assert!(block.newest_candidate(1..=1, &probe, |_, _| true).is_some(), "{query:?} in {text:?}");
            let units: Vec<u16> = text.encode_utf16().collect();
            let ranges = marks.get("text").map_or(&[][..], Vec::as_slice);
            assert!(ranges.windows(2).all(|pair| pair[0][1] < pair[1][0]), "{query:?} in {text:?}");
            for [start, end] in ranges {
                let marked = String::from_utf16(&units[*start as usize..*end as usize]);
                assert!(marked.is_ok_and(|marked| !marked.is_empty()), "{query:?} in {text:?}");
            }
        }
        true
    });
}

#[test]
fn a_mangled_cursor_is_refused_or_written_again() {
    mangled::each_text(&["1732400000000.42.g:01936f3e-7c00-7000-8000-00000000000a", "7.1.p:a.b:c"], |text| {
        let Some(position) = HitPosition::of_cursor(text) else { return false };
        assert_eq!(HitPosition::of_cursor(&position.cursor()), Some(position));
        true
    });
}

#[test]
fn the_time_to_fold_and_compare_grows_in_a_line_up_to_the_limit_of_a_text() {
    let key = SignatureKey::default();
    // The last one is a single character for eighteen.
    for piece in ["a", "a ", "a1", "1 ", "+", "ü-", "\"", "\u{301}", "价", "\u{e39}", "\u{627}\u{644}", "\u{fdfa}"] {
        let text = |bytes: usize| piece.repeat(bytes / piece.len());
        let terms = SearchTerms::parse(&text(16));
        assert_linear(piece, limits::TEXT_BYTES, text, |text| {
            black_box(SearchTerms::parse(text));
            black_box(terms.marks(&[("text".to_owned(), text.as_str())]));
            black_box(block_of(&key, text));
        });
    }
}

#[test]
fn a_mangled_block_of_signatures_is_refused_or_means_the_same_again() {
    mangled::each(&[block_of(&SignatureKey::default(), "price list").to_bytes().to_vec()], |input| {
        let Some(bytes) = SignatureBlock::from_bytes(input).map(|block| block.to_bytes()) else { return false };
        assert_eq!(SignatureBlock::from_bytes(&bytes).unwrap().to_bytes(), bytes);
        true
    });
}
