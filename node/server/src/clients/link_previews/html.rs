//! Reads what a web page says about itself: Open Graph (<https://ogp.me>), and else its title and description.
//!
//! The page is read once, tag by tag, without building a tree. It may end anywhere.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use chat::limits;
use encoding_rs::{Encoding, UTF_8};
use htmlize::{unescape, unescape_attribute};

/// Names of `<meta>` tags for each part of a preview, the best first.
const TITLES: [&str; 2] = ["og:title", "twitter:title"];
const DESCRIPTIONS: [&str; 3] = ["og:description", "twitter:description", "description"];
const SITES: [&str; 2] = ["og:site_name", "application-name"];
const IMAGES: [&str; 5] = ["og:image:secure_url", "og:image", "og:image:url", "twitter:image", "twitter:image:src"];
/// A page may offer its picture in several sizes.
const TAGS_PER_NAME: usize = 2;
/// An encoding is guessed from this much of a page, counted from the first byte that is not ASCII.
const GUESSED_BYTES: usize = 16 * 1024;

/// Elements whose content has no tags of the page. A drawing has a title of its own.
const OPAQUE_ELEMENTS: [&str; 6] = ["title", "script", "style", "textarea", "template", "svg"];

/// Each text is one line, and not empty.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct PageSummary {
    pub(super) title: Option<String>,
    pub(super) description: Option<String>,
    pub(super) site: Option<String>,
    /// The addresses of pictures, the best first. They may be relative.
    pub(super) images: Vec<String>,
}

impl PageSummary {
    fn is_garbled(&self) -> bool {
        let texts = [&self.title, &self.description, &self.site];
        texts.into_iter().flatten().any(|text| text.contains(char::REPLACEMENT_CHARACTER))
    }
}

/// The encoding is that of a byte order mark, of the header `content_type`, or of a `<meta>` tag, and else it is
/// guessed, as in browsers.
pub(super) fn summarize(page: &[u8], content_type: &str) -> PageSummary {
    let page = &page[..page.len().min(limits::PREVIEW_PAGE_BYTES)];
    let named = charset(content_type);
    let (text, ..) = named.unwrap_or(UTF_8).decode(page);
    let tags = PageTags::read(&text);
    let summary = tags.summary();
    if named.is_some() {
        return summary;
    }
    match tags.encoding.or_else(|| summary.is_garbled().then(|| guess_encoding(page))) {
        Some(own) if own != UTF_8 => PageTags::read(&own.decode(page).0).summary(),
        _ => summary,
    }
}

fn guess_encoding(page: &[u8]) -> &'static Encoding {
    let end = page.len().min(Encoding::ascii_valid_up_to(page) + GUESSED_BYTES);
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(&page[..end], false);
    detector.guess(None, Utf8Detection::Allow)
}

fn charset(content_type: &str) -> Option<&'static Encoding> {
    let content_type = content_type.to_ascii_lowercase();
    let label = content_type.split_once("charset=")?.1.split(';').next()?;
    Encoding::for_label_no_replacement(label.trim_matches(['"', '\'', ' ']).as_bytes())
}

/// The first tags of each kind that matters.
#[derive(Default)]
struct PageTags<'a> {
    title: Option<&'a str>,
    meta: Vec<(&'static str, &'a str)>,
    encoding: Option<&'static Encoding>,
}

impl<'a> PageTags<'a> {
    fn read(page: &'a str) -> Self {
        let mut tags = Self::default();
        let mut rest = Some(page);
        while let Some(text) = rest {
            rest = tags.read_next(text);
        }
        tags
    }

    /// Reads the next tag or comment, and returns the text after it.
    fn read_next(&mut self, text: &'a str) -> Option<&'a str> {
        let (_, text) = text.split_once('<')?;
        if text.starts_with("!--") {
            return Some(text.split_once("-->")?.1);
        }
        if !text.starts_with(|c: char| c.is_ascii_alphabetic()) {
            return Some(text);
        }
        let (name, text) = text.split_at(text.find(ends_name)?);
        let (attributes, text) = TagAttributes::read(text)?;
        if name.eq_ignore_ascii_case("meta") {
            self.add_meta(&attributes);
        }
        if attributes.closes_itself || !OPAQUE_ELEMENTS.iter().any(|opaque| opaque.eq_ignore_ascii_case(name)) {
            return Some(text);
        }
        let (content, text) = text.split_at(find_end_tag(text, name)?);
        if name.eq_ignore_ascii_case("title") {
            self.title = self.title.or(Some(content));
        }
        Some(text)
    }

    fn add_meta(&mut self, attributes: &TagAttributes<'a>) {
        let is_content_type = attributes.http_equiv.eq_ignore_ascii_case("content-type");
        let declared = match is_content_type {
            true => charset(attributes.content),
            false => Encoding::for_label_no_replacement(attributes.charset.as_bytes()),
        };
        // A page whose tags can be read as ASCII is not in UTF-16, whatever it says.
        self.encoding = self.encoding.or(declared.map(Encoding::output_encoding));
        for name in TITLES.into_iter().chain(DESCRIPTIONS).chain(SITES).chain(IMAGES) {
            let is_named = name.eq_ignore_ascii_case(attributes.property) || name.eq_ignore_ascii_case(attributes.name);
            if is_named && self.meta.iter().filter(|(known, _)| *known == name).count() < TAGS_PER_NAME {
                self.meta.push((name, attributes.content));
            }
        }
    }

    fn summary(&self) -> PageSummary {
        let title = self.best(&TITLES, limits::PREVIEW_TITLE_CHARS);
        PageSummary {
            title: title.or_else(|| plain_line(&unescape(self.title?), limits::PREVIEW_TITLE_CHARS)),
            description: self.best(&DESCRIPTIONS, limits::PREVIEW_DESCRIPTION_CHARS),
            site: self.best(&SITES, limits::PREVIEW_TITLE_CHARS),
            // An address that is cut here is too long to be called.
            images: self.all(&IMAGES, limits::PREVIEW_URL_BYTES),
        }
    }

    fn best(&self, names: &[&str], max_chars: usize) -> Option<String> {
        self.all(names, max_chars).into_iter().next()
    }

    /// The different contents of the tags with these names, in the order of the names.
    fn all(&self, names: &[&str], max_chars: usize) -> Vec<String> {
        let mut lines = Vec::new();
        for name in names {
            for (_, content) in self.meta.iter().filter(|(known, _)| known == name) {
                let line = plain_line(&unescape_attribute(*content), max_chars).filter(|line| !lines.contains(line));
                lines.extend(line);
            }
        }
        lines
    }
}

/// The attributes that `<meta>` has. A missing one is empty.
#[derive(Default)]
struct TagAttributes<'a> {
    property: &'a str,
    name: &'a str,
    content: &'a str,
    charset: &'a str,
    http_equiv: &'a str,
    /// The tag ends with `/>`.
    closes_itself: bool,
}

impl<'a> TagAttributes<'a> {
    /// Reads from behind a tag's name. Also returns the text after the tag.
    fn read(mut text: &'a str) -> Option<(Self, &'a str)> {
        let mut attributes = Self::default();
        loop {
            let (gap, rest) = text.split_at(text.find(|c: char| !c.is_ascii_whitespace() && c != '/')?);
            if let Some(after) = rest.strip_prefix('>') {
                attributes.closes_itself = gap.ends_with('/');
                return Some((attributes, after));
            }
            let (name, rest) = rest.split_at(rest.find(|c| ends_name(c) || c == '=')?);
            let (value, rest) = match rest.trim_ascii_start().strip_prefix('=') {
                Some(value) => read_value(value.trim_ascii_start())?,
                None => ("", rest),
            };
            attributes.set(name, value);
            text = rest;
        }
    }

    fn set(&mut self, name: &str, value: &'a str) {
        let fields = [
            ("property", &mut self.property),
            ("name", &mut self.name),
            ("content", &mut self.content),
            ("charset", &mut self.charset),
            ("http-equiv", &mut self.http_equiv),
        ];
        if let Some((_, field)) = fields.into_iter().find(|(known, _)| known.eq_ignore_ascii_case(name)) {
            *field = value;
        }
    }
}

fn ends_name(c: char) -> bool {
    c.is_ascii_whitespace() || c == '/' || c == '>'
}

/// Returns an attribute's value and the text after it.
fn read_value(text: &str) -> Option<(&str, &str)> {
    match text.chars().next()? {
        quote @ ('"' | '\'') => text[1..].split_once(quote),
        _ => Some(text.split_at(text.find(|c: char| c.is_ascii_whitespace() || c == '>')?)),
    }
}

fn find_end_tag(text: &str, name: &str) -> Option<usize> {
    let has_name = |at: &usize| text.get(at + 2..at + 2 + name.len()).is_some_and(|it| it.eq_ignore_ascii_case(name));
    text.match_indices("</").map(|(at, _)| at).find(has_name)
}

/// Removes line ends, control characters, and the marks that reverse the direction of the text around them.
fn plain_line(text: &str, max_chars: usize) -> Option<String> {
    let mut text = text.to_owned();
    let is_direction_mark = |c: char| matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    text.retain(|c| c.is_whitespace() || !(c.is_control() || is_direction_mark(c)));
    let words = text.split_whitespace().flat_map(|word| [' '].into_iter().chain(word.chars()));
    let mut line: Vec<char> = words.skip(1).take(max_chars + 1).collect();
    if line.len() > max_chars {
        line.truncate(max_chars - 1);
        line.push('…');
    }
    (!line.is_empty()).then(|| line.into_iter().collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn title(page: &[u8], content_type: &str) -> Option<String> {
        summarize(page, content_type).title
    }

    #[test]
    fn open_graph_comes_before_the_title_and_the_description() {
        let page = r#"<!doctype html><TITLE>Shop</TITLE><meta name=description content=Chairs>
            <meta content='Oak &amp; "ash" > pine' property="og:title"/><meta property="og:title" content="Second">
            <meta property = "og:description" content=" "><META PROPERTY="OG:SITE_NAME" CONTENT="M&ouml;bel">
            <meta property="og:image" content="/a.png?w=1&amp;h=2&copy=3">"#;
        let expected = PageSummary {
            title: Some(r#"Oak & "ash" > pine"#.to_owned()),
            description: Some("Chairs".to_owned()),
            site: Some("Möbel".to_owned()),
            images: vec!["/a.png?w=1&h=2&copy=3".to_owned()],
        };
        assert_eq!(summarize(page.as_bytes(), "text/html"), expected);
    }

    #[test]
    fn comments_scripts_and_drawings_have_no_title_of_the_page() {
        let page = "<!-- <title>a</title> --><script>'<title>b</title>'</script><svg><title>c</title></svg><svg/>\
                    <a title='<title>d</title>'>1 < 2<title>\n The \u{202e}real\u{7} <b>one\t</title>";
        assert_eq!(title(page.as_bytes(), "text/html").as_deref(), Some("The real <b>one"));
        for cut in ["<title>Oak", "<meta property=og:title content='Oak", "<title> </title>", ""] {
            assert_eq!(summarize(cut.as_bytes(), "text/html"), PageSummary::default(), "{cut}");
        }
        let long = title(format!("<title>{}</title>", "椅".repeat(999)).as_bytes(), "text/html").unwrap();
        assert!(long.chars().count() == limits::PREVIEW_TITLE_CHARS && long.ends_with("椅…"));
    }

    #[test]
    fn references_are_read_as_in_a_browser() {
        let page = b"<title>&Scaron;koda &minus;5&deg; &copy 2027 &#x6905;&#150; &amp;lt; R&D;</title>";
        assert_eq!(title(page, "text/html").as_deref(), Some("Škoda −5° © 2027 椅– &lt; R&D;"));
    }

    #[test]
    fn an_encoding_that_is_not_named_is_guessed() {
        for (encoding, text) in [
            (encoding_rs::WINDOWS_1252, "Möbel"),
            (encoding_rs::WINDOWS_1251, "Мебель для дома"),
            (encoding_rs::GBK, "我们的椅子和桌子"),
            (UTF_8, "Möbel"),
        ] {
            let page = format!("<title>{text}</title>");
            assert_eq!(title(&encoding.encode(&page).0, "text/html").as_deref(), Some(text));
        }
        assert_eq!(title(b"<title>M\xc3\xb6bel</title>\xff", "text/html").as_deref(), Some("Möbel"));
    }

    #[test]
    fn a_page_is_read_in_its_own_encoding() {
        let encoded = |encoding: &'static Encoding, page: &str| encoding.encode(page).0.into_owned();
        let pages = [
            (encoded(encoding_rs::GBK, "<title>椅子</title><meta charset=gb2312>"), "text/html"),
            (encoded(encoding_rs::BIG5, "<meta charset=utf-8><title>椅子</title>"), "text/html; Charset=\"Big5\""),
            (
                encoded(
                    encoding_rs::SHIFT_JIS,
                    "<meta http-equiv=Content-Type content='text/html; charset=Shift_JIS'><title>椅子</title>",
                ),
                "text/html",
            ),
            ("\u{feff}<title>椅子</title>".encode_utf16().flat_map(u16::to_le_bytes).collect(), "text/html"),
            ("<meta charset=utf-16><title>椅子</title>".as_bytes().to_vec(), "text/html; charset=unknown"),
        ];
        for (page, content_type) in pages {
            assert_eq!(title(&page, content_type).as_deref(), Some("椅子"), "{page:?}");
        }
    }
}
