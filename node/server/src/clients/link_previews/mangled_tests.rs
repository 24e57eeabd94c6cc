//! Properties of the parsers of pages and pictures, for everything that a site can send.

use std::hint::black_box;

use chat::limits;

use super::html::summarize;
use super::image::data_url;
use super::image::tests::headers;
use crate::growth::assert_linear;
use crate::mangled;

#[test]
fn a_mangled_page_gives_short_plain_lines() {
    let examples = [
        "<!doctype html><meta charset=gbk><!-- a --><title>椅子 &amp;&#10;&#x202e; chairs</title><script>'</'</script>",
        "<meta property='og:title' content=\"Oak\n&ouml;\"/><meta name=description content=a><svg><title>b</title></svg>",
        "<meta http-equiv=content-type content='a; charset=latin1'><meta property=og:site_name content='a&#150;&#0;'>",
    ];
    mangled::each(&examples.map(|page| page.as_bytes().to_vec()), |page| {
        let summary = summarize(page, "text/html");
        let texts = [
            (summary.title, limits::PREVIEW_TITLE_CHARS),
            (summary.site, limits::PREVIEW_TITLE_CHARS),
            (summary.description, limits::PREVIEW_DESCRIPTION_CHARS),
        ];
        let has_text = texts.iter().any(|(text, _)| text.is_some());
        for (text, max_chars) in texts {
            let Some(text) = text else { continue };
            assert!((1..=max_chars).contains(&text.chars().count()) && text.trim() == text, "{text:?}");
            assert!(!text.contains(|c: char| c.is_control() || c == '\u{202e}'), "{text:?}");
        }
        has_text
    });
}

#[test]
fn a_mangled_picture_is_refused_or_keeps_a_raster_type() {
    mangled::each(&headers(300).map(|(_, image)| image), |image| {
        let Some(url) = data_url(image) else { return false };
        let types = ["data:image/png;base64,", "data:image/jpeg;base64,", "data:image/webp;base64,"];
        assert!(types.iter().any(|start| url.starts_with(start)) && image.len() <= limits::PREVIEW_IMAGE_BYTES);
        true
    });
}

#[test]
fn the_time_to_read_a_page_grows_in_a_line() {
    let pieces =
        [("", "<"), ("", "<!--"), ("", "<svg>"), ("<a", " b"), ("<a", "="), ("<title>", "</"), ("<title>", "&a")];
    for (start, piece) in pieces {
        let page = |bytes: usize| format!("{start}{}</title>", piece.repeat(bytes / piece.len() - 16));
        assert_linear(piece, limits::PREVIEW_PAGE_BYTES / 4, page, |page| {
            black_box(summarize(page.as_bytes(), "text/html"));
        });
    }
}
