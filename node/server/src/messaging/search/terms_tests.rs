//! What a search finds and marks in a text.

use chat::limits;

use super::signature::{SignatureBlock, SignatureKey, SignatureProbe};
use super::terms::SearchTerms;
use super::tests::message;

/// The text with brackets around its marks.
fn marked(query: &str, text: &str) -> Option<String> {
    let terms = SearchTerms::parse(query);
    let marks = terms.marks(&[("text".to_owned(), text)])?;
    let key = SignatureKey::default();
    let block = SignatureBlock::build(&key, &[message(1, 1, "bob", text)], |_| 0).unwrap();
    let probe = SignatureProbe { tokens: key.tokens_of_terms(&terms), ..SignatureProbe::default() };
    assert!(block.newest_candidate(1..=1, &probe, |_, _| true).is_some(), "the signature rules out {query}");
    let mut units: Vec<u16> = text.encode_utf16().collect();
    for [start, end] in marks.get("text").into_iter().flatten().rev() {
        units.insert(*end as usize, u16::from(b']'));
        units.insert(*start as usize, u16::from(b'['));
    }
    Some(String::from_utf16(&units).unwrap())
}

#[test]
fn words_are_found_as_people_type_them() {
    for (query, expected) in [
        ("list PRI", "The [pri]ce [list]"),
        ("cafe", "😀 [Cafe\u{301}] and [CAFÉ]"),
        ("strasse", "[Straße] 5"),
        ("ａｂｃ", "[abc]"),
        ("\"price list\"", "a [Price-List]!"),
        ("„price list“ mar", "[Mar]ch: [price list]"),
        ("\"price li", "the [price li]st"),
        ("a-47", "order [A 47]11"),
        ("4711", "ORD[4711]"),
        ("4711", "00[4711], RE-0[4711], A00[4711], 1004711"),
        ("1299", "[1.299],00, $[1,299].00, [1’299], 12.99, 1. 299, 1.2990"),
        ("1.299", "[1299] or [1,299]"),
        ("价格", "请看三月的[价格]表"),
        ("三月，价格", "请看[三月]的[价格]表"),
        ("a17", "订单[A17]已发货"),
        ("문서", "오늘 API[문서]를 보냈어요, 3[문서]"),
        ("api", "문서[API], наш[API], हमारा[API], rapid"),
        ("API문서", "[API문서]를"),
        ("файл", "PDF[файл], профайл"),
        ("ガイド", "この[ｶﾞｲﾄﾞ]です"),
        ("ราคา", "ขอดู[ราคา]หน่อย"),
        ("ขอด", "[ขอดู]ราคา"),
        ("C++", "Come to [C++], [c++]17, C# or C"),
        ("C#", "Call [C#], c #7 or C++"),
        ("tea?", "[tea] for the team"),
        ("€", "50 [€]"),
        ("50€", "[50 €], 50 $, 500 €"),
        ("#general", "in [general]"),
        ("🇪🇸", "🇩🇪🇸🇪[🇪🇸]"),
        ("ORD-4711", "[ORD4711], [ord #4711]"),
        ("shop3699", "[SHOP-3699], [shop 3699]"),
        ("55501234", "+49 30 [5550 1234], 030[55501234]"),
        ("+493055501234", "+[49 (30) 5550 1234]"),
        ("call +49 30 5550 1234", "[call] [4930 555 012 34]"),
        ("DE00 1234 5678 0000 0000 99", "[DE00123456780000000099]"),
        ("GB29 NWBK 6016", "[GB29NWBK6016]1331"),
        ("4711 2024", "[2024]: [4711]"),
        ("email", "[e-mail]"),
        ("e-mail", "[email]s, [e mail]"),
        ("obrien", "[O'Brien], [O´Brien]"),
        ("ecole", "l’[école]"),
        ("п'ять", "[п\u{2bc}ять]"),
        ("mueller koeln", "[Müller], [Ko\u{308}ln]"),
        ("schröder", "[Schroeder], [Schroder], [Schröder]"),
        ("rechnung", "Schluss[rechnung]"),
        (
            "\u{5d7}\u{5e9}\u{5d1}\u{5d5}\u{5e0}\u{5d9}\u{5ea}",
            "\u{5d4}[\u{5d7}\u{5e9}\u{5d1}\u{5d5}\u{5e0}\u{5d9}\u{5ea}]",
        ),
        ("\u{5d1}\u{5d9}\u{5ea}", "\u{5d5}\u{5d4}[\u{5d1}\u{5d9}\u{5ea}]"),
        ("\u{627}\u{62d}\u{645}\u{62f}", "\u{644}[\u{623}\u{62d}\u{645}\u{62f}]"),
        ("जरूरी", "[ज\u{93c}रूरी]"),
        ("500", "[५००]"),
        ("价格表", "😀请看**[价格**表]"),
        ("👍", "good[👍]"),
        ("\u{643}\u{62a}\u{627}\u{628}", "\u{648}\u{627}\u{644}[\u{643}\u{650}\u{62a}\u{627}\u{628}]"),
    ] {
        assert_eq!(marked(query, &expected.replace(['[', ']'], "")).as_deref(), Some(expected), "{query}");
    }
}

#[test]
fn other_words_and_a_broken_phrase_are_not_found() {
    for (query, text) in [
        ("rice", "price"),
        ("price march", "price list"),
        ("\"price list\"", "list price"),
        ("\"price list\"", "price lists"),
        ("\"4711\"", "ORD4711"),
        ("a-4711", "4711 a"),
        ("好世", "你好，世界"),
        ("15", "1.5"),
        ("1.5", "15"),
        ("I'm", "image"),
        ("notable", "no table"),
        ("\"email\"", "e-mail"),
        ("\"rechnung\"", "Schlussrechnung"),
        ("pot", "poet"),
        ("カ", "ガイド"),
    ] {
        assert_eq!(marked(query, text), None, "{query}");
    }
}

#[test]
fn terms_may_be_in_different_texts_and_marks_are_limited() {
    let many = "tea ".repeat(2 * limits::SEARCH_MARKS);
    let texts = [("name".to_owned(), "prices.pdf"), ("text".to_owned(), many.as_str())];
    let marks = SearchTerms::parse("tea pdf").marks(&texts).unwrap();
    assert_eq!(marks["name"], [[7, 10]]);
    assert_eq!(marks["text"].len(), limits::SEARCH_MARKS - 1);
}

#[test]
fn marks_count_in_the_written_text_also_behind_a_hidden_address() {
    let link = "[😀 shop](https://example.org/offers/7)";
    assert_eq!(marked("价格表", &format!("{link} 看**价格**表")), Some(format!("{link} 看**[价格**表]")));
}
