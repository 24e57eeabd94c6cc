//! The languages of the product, and which one a reader prefers.

use actix_web::http::header::{ACCEPT_LANGUAGE, HeaderMap};

/// The language of an archive's pages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Language {
    #[default]
    English,
    Chinese,
}

impl Language {
    /// Returns the first language that the reader's browser prefers and that there are pages in.
    pub(crate) fn requested(headers: &HeaderMap) -> Option<Self> {
        let tags = headers.get(ACCEPT_LANGUAGE)?.to_str().ok()?;
        tags.split(',').find_map(Self::of_tag)
    }

    /// `zh-Hans` and `zh-CN;q=0.9` are Chinese.
    pub(crate) fn of_tag(tag: &str) -> Option<Self> {
        match tag.trim().split(['-', '_', ';']).next()?.to_ascii_lowercase().as_str() {
            "en" => Some(Self::English),
            "zh" => Some(Self::Chinese),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_browser_says_which_language_the_pages_are_in() {
        let language = |tags: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(ACCEPT_LANGUAGE, tags.parse().unwrap());
            Language::requested(&headers)
        };
        assert_eq!(language("zh-CN,zh;q=0.9,en;q=0.8"), Some(Language::Chinese));
        assert_eq!(language("de-DE, EN-gb;q=0.8, zh;q=0.5"), Some(Language::English));
        assert_eq!(language("fr"), None);
    }
}
