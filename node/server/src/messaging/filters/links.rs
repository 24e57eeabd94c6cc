//! Finds links in texts: those that the chat page shows (`tests/link-cases.json` has the cases for both), and those that
//! a browser would make of a whole word.

use std::collections::HashSet;
use std::ops::Range;

use unicode_normalization::char::is_combining_mark;

/// Top-level domains by which a host is recognized without a scheme: `example.com`, but not `e.g.` or `notes.txt`.
const KNOWN_TLDS: [&str; 28] = [
    "app", "biz", "cn", "co", "com", "de", "dev", "eu", "fr", "gg", "info", "io", "link", "live", "ly", "me", "net",
    "online", "org", "ru", "shop", "site", "store", "to", "top", "tv", "uk", "xyz",
];

/// Characters that end a word, besides white space.
const SEPARATORS: &str = "<>()[]{}\"'`|，。、！？「」《》（）";
/// Punctuation of the sentence, if it ends a link.
const STOPS: [char; 6] = ['.', ',', ';', '!', '?', ':'];
const AUTHORITY_ENDS: [char; 4] = ['/', '?', '#', '\\'];

/// The hosts to which links may lead, with their subdomains.
pub(super) struct AllowedHosts {
    hosts: HashSet<String>,
    longest_bytes: usize,
}

impl AllowedHosts {
    pub(super) fn new(hosts: &[String]) -> Self {
        let hosts: HashSet<_> = hosts.iter().map(|host| host.trim().trim_start_matches("*.").to_lowercase()).collect();
        Self { longest_bytes: hosts.iter().map(String::len).max().unwrap_or(0), hosts }
    }

    /// The time does not depend on the number of hosts: long lists meet texts that consist of links.
    fn includes(&self, host: &str) -> bool {
        let parents = host.rmatch_indices('.').map(|(dot, _)| &host[dot + 1..]);
        let mut names = parents.chain([host]).take_while(|name| name.len() <= self.longest_bytes);
        names.any(|name| self.hosts.contains(name))
    }
}

/// A part of the text, and the host to which it leads, in lower case.
struct TextLink<'a> {
    text: &'a str,
    host: String,
}

/// Returns links to hosts other than `allowed`, in the order of the text. Links that touch each other are one range.
pub(super) fn find(text: &str, allowed: &AllowedHosts) -> Vec<Range<usize>> {
    let links = words(text).flat_map(links_in_word).chain(links_with_users(text));
    let range = |link: TextLink<'_>| {
        let start = link.text.as_ptr() as usize - text.as_ptr() as usize;
        start..start + link.text.len()
    };
    let mut found: Vec<_> = links.filter(|link| !allowed.includes(&link.host)).map(range).collect();
    found.sort_by_key(|range| range.start);
    found.dedup_by(|next, before| {
        let touches = next.start <= before.end;
        if touches {
            before.end = before.end.max(next.end);
        }
        touches
    });
    found
}

/// The same for data of programs, in which only links with a scheme count: `order.info` is a name there.
pub(super) fn find_in_data(text: &str, allowed: &AllowedHosts) -> Vec<Range<usize>> {
    let mut found = find(text, allowed);
    found.retain(|range| text[range.clone()].contains("://"));
    found
}

/// A comma or a semicolon belongs to its word, unless another link follows it.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let mut end = 0;
    text.split(move |c: char| {
        end += c.len_utf8();
        let follows =
            |start: &str| text.get(end..end + start.len()).is_some_and(|next| next.eq_ignore_ascii_case(start));
        let joins_links = matches!(c, ',' | ';') && ["http://", "https://", "www."].into_iter().any(follows);
        joins_links || c.is_whitespace() || SEPARATORS.contains(c)
    })
}

/// Many scripts have no spaces, so a word may be a sentence with several links.
fn links_in_word(word: &str) -> Vec<TextLink<'_>> {
    if !word.contains(['.', ':', '．', '｡']) {
        return Vec::new();
    }
    let word = word.trim_end_matches(STOPS);
    let ends_link =
        |c: char| matches!(c, '*' | '\\' | '^') || !(c.is_ascii() || c.is_alphanumeric() || is_combining_mark(c));
    let mut links: Vec<_> = word.split(ends_link).flat_map(links_in_piece).collect();
    // Another client may link the whole word: `https://shop.example.org看.evil.example` leads to evil.example.
    if let Some(host) = host(word) {
        let own_part = without_text_before(without_text_after(&host));
        if links.iter().all(|link| link.host != own_part) {
            links.push(TextLink { text: word, host });
        }
    }
    links
}

/// Finds the links in a text without punctuation that ends a path.
fn links_in_piece(piece: &str) -> Vec<TextLink<'_>> {
    // Otherwise each mention in the piece would read this punctuation again.
    let piece = piece.trim_end_matches(STOPS);
    let mut links = Vec::new();
    let mut at = 0;
    while let Some(skipped) = piece[at..].find(is_latin) {
        let (before, rest) = piece.split_at(at + skipped);
        let is_mention = before.strip_suffix('@').is_some_and(|before| !before.ends_with(|c: char| c.is_ascii()));
        let link = link_at(rest).filter(|link| !is_mention || link.text.contains('/'));
        at = before.len() + link.as_ref().map_or_else(|| name_at(rest, is_latin), |link| link.text).len();
        links.extend(link.filter(|link| !is_mail_address(link.text)));
    }
    links
}

/// A mail address opens no page, and customers have to be able to name theirs.
fn is_mail_address(link: &str) -> bool {
    link.contains('@') && !link.contains(AUTHORITY_ENDS)
}

/// Returns the web address or mail address with which `text` begins.
fn link_at(text: &str) -> Option<TextLink<'_>> {
    let first = name_at(text, is_latin);
    let rest = &text[first.len()..];
    if let Some(after) = rest.strip_prefix('@') {
        let domain = name_at(after, is_latin);
        let text = &text[..first.len() + 1 + domain.len()];
        return top_level_domain(domain).map(|_| TextLink { text, host: domain.to_lowercase() });
    }
    let Some(after) = rest.strip_prefix("://") else {
        let host = first.to_lowercase();
        return is_known_host(&host).then(|| TextLink { text: with_path(text, first.len()), host });
    };
    let host = match after.starts_with(is_latin) {
        true => name_at(after, is_latin),
        false => without_text_after(name_at(after, char::is_alphanumeric)),
    };
    let host_end = text.len() - after.len() + host.len();
    host.contains('.').then(|| TextLink { text: with_path(text, host_end), host: host.to_lowercase() })
}

fn is_latin(c: char) -> bool {
    c.is_alphanumeric() && matches!(c, '0'..='z' | '\u{c0}'..='\u{24f}' | '\u{1e00}'..='\u{1eff}')
}

/// Returns the name of a host, a scheme or a mailbox with which `text` begins.
fn name_at(text: &str, is_letter: fn(char) -> bool) -> &str {
    const JOINERS: [char; 3] = ['.', '-', '_'];
    let ends = |(at, c): &(usize, char)| !(is_letter(*c) || JOINERS.contains(c)) || text[*at..].starts_with("..");
    let end = text.char_indices().find(ends).map_or(text.len(), |(at, _)| at);
    text[..end].trim_end_matches(JOINERS)
}

/// Returns `text` up to the end of its host, with the port and the path that follow.
fn with_path(text: &str, host_end: usize) -> &str {
    let rest = &text[host_end..];
    let rest = rest.strip_prefix(':').map_or(rest, |port| port.trim_start_matches(|c: char| c.is_ascii_digit()));
    let end = if rest.starts_with(AUTHORITY_ENDS) { text.len() } else { text.len() - rest.len() };
    text[..end].trim_end_matches(STOPS)
}

/// Browsers take everything before `@` for a user, even separators: `https://shop.example.org(@evil.example`.
fn links_with_users(text: &str) -> impl Iterator<Item = TextLink<'_>> {
    text.match_indices("://").filter_map(move |(at, mark)| {
        let mut parts = text[at + mark.len()..].split(|c: char| c.is_whitespace() || AUTHORITY_ENDS.contains(&c));
        let (user, rest) = parts.next()?.rsplit_once('@')?;
        let host = without_text_after(name_at(rest, char::is_alphanumeric));
        let end = at + mark.len() + user.len() + 1 + host.len();
        host.contains('.').then(|| TextLink { text: &text[at..end], host: host.to_lowercase() })
    })
}

/// True for scripts and marks that follow a link without a space. A browser neither ignores them in a host, nor reads
/// them as Latin letters or as a dot, as it does with wide letters.
fn is_other_text(c: char) -> bool {
    let is_script = matches!(
        c,
        '\u{5d0}'..='\u{6ff}' // Hebrew, Arabic
            | '\u{e01}'..='\u{eff}' // Thai, Lao
            | '\u{3003}'..='\u{30ff}' // punctuation of East Asia, kana
            | '\u{3400}'..='\u{9fff}' // Han
            | '\u{ac00}'..='\u{d7a3}' // Hangul
            | '\u{1f300}'..='\u{1faff}' // emoji
    );
    is_script || "*_~：；～…—“”‘’«»".contains(c)
}

/// Removes the text that follows a host without a space. No top-level domain mixes ASCII with such text.
fn without_text_after(host: &str) -> &str {
    let Some((_, ending)) = host.rsplit_once('.') else { return host };
    let after = ending.trim_start_matches(|c: char| c.is_ascii_alphanumeric());
    let may_have_dot = after.contains(['%', '\u{2024}', '\u{fe52}']);
    let is_text = after.len() < ending.len() && after.starts_with(is_other_text) && !may_have_dot;
    if is_text { &host[..host.len() - after.len()] } else { host }
}

/// Removes the text before a subdomain, which has the same owner with it. `看example.org` and `看example.com.cn` are
/// domains that anyone can register.
fn without_text_before(host: &str) -> &str {
    let rest = host.trim_start_matches(is_other_text);
    let mut labels = rest.rsplit('.');
    let is_subdomain = labels.nth(1).is_some_and(|domain| domain.len() > 3) && labels.next().is_some();
    if is_subdomain { rest } else { host }
}

/// The last label of a host, if it can be a top-level domain.
fn top_level_domain(host: &str) -> Option<&str> {
    let (name, ending) = host.rsplit_once('.')?;
    (!name.is_empty() && ending.len() >= 2 && !ending.starts_with(|c: char| c.is_ascii_digit())).then_some(ending)
}

/// True if a name is a host even without a scheme and a path.
fn is_known_host(name: &str) -> bool {
    top_level_domain(name).is_some_and(|ending| name.starts_with("www.") || KNOWN_TLDS.contains(&ending))
}

/// Returns the host of a word that is a link as a whole.
fn host(word: &str) -> Option<String> {
    let (scheme, rest) = word.split_once("://").map_or((None, word), |(scheme, rest)| (Some(scheme), rest));
    let end = rest.find(AUTHORITY_ENDS).unwrap_or(rest.len());
    let (authority, path) = rest.split_at(end);
    // Browsers do not open a mail address as a page.
    if scheme.is_none() && authority.contains('@') {
        return None;
    }
    let host = authority.rsplit('@').next()?;
    let host = host.split(':').next()?.replace(['。', '．', '｡'], ".").to_lowercase();
    let host = host.trim_matches('.').to_owned();
    if scheme.is_some() {
        return (!host.is_empty()).then_some(host);
    }
    let is_name = host.chars().all(|c| c.is_alphanumeric() || matches!(c, '.' | '-'));
    let has_path = path.len() > 1 && top_level_domain(&host).is_some();
    (is_name && (has_path || is_known_host(&host))).then_some(host)
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::*;

    fn found<'a>(text: &'a str, allowed: &[&str]) -> Vec<&'a str> {
        let allowed: Vec<String> = allowed.iter().map(|host| (*host).to_owned()).collect();
        find(text, &AllowedHosts::new(&allowed)).into_iter().map(|range| &text[range]).collect()
    }

    #[derive(Deserialize)]
    struct LinkCase {
        text: String,
        links: Vec<String>,
    }

    fn host_of(link: &str) -> &str {
        let rest = link.split_once("://").map_or(link, |(_, rest)| rest);
        rest.split(['/', ':']).next().unwrap().rsplit('@').next().unwrap()
    }

    #[test]
    fn every_link_of_the_page_is_found_unless_its_host_is_allowed() {
        let cases: Vec<LinkCase> = serde_json::from_str(include_str!("../../../../../tests/link-cases.json")).unwrap();
        assert!(cases.len() > 50);
        for LinkCase { text, links } in &cases {
            let links: Vec<_> = links.iter().filter(|link| !is_mail_address(link)).collect();
            let hosts: Vec<&str> = links.iter().map(|link| host_of(link)).collect();
            let all = found(text, &[]);
            assert_eq!(all.len(), links.len(), "{text}: {all:?}");
            for (link, host) in all.iter().zip(&hosts) {
                assert_eq!(host_of(link), *host, "{text}");
            }
            assert_eq!(found(text, &hosts), [""; 0], "{text}");
        }
    }

    #[test]
    fn an_allowed_host_hides_no_other_one() {
        let texts = [
            "https://shop.example.org看.evil.example",
            "https://shop.example.org看．evil．example",
            "https://shop.example.org看%2eevil%2eexample",
            "https://shop.example.org看@evil.example",
            "https://shop.example.org(@evil.example",
            "https://evil.example看ann@shop.example.org",
            "https://shop.example.org/a؟https://evil.example",
            "https://shop.example.org看evil.com",
            "https://shop.example.org/a,https://evil.example",
            "https://shop.example.org,www.example.co@evil.example",
            "evil.com/?https://shop.example.org",
            "https://example.coｍ",
            "https://example.co\u{ad}m",
            "https://example.co\u{3164}m",
            "https://看example.co",
            "看example.co",
        ];
        for text in texts {
            assert_ne!(found(text, &["shop.example.org", "example.co"]), [""; 0], "{text}");
        }
    }

    #[test]
    fn links_are_found_with_and_without_a_scheme_and_other_words_with_dots_are_none() {
        assert_eq!(
            found("see https://Evil.example/x?y, www.bad.example or win.com!", &[]),
            ["https://Evil.example/x?y", "www.bad.example", "win.com"]
        );
        assert_eq!(
            found("(shop.example/a) tg://join HTTPS://1.2.3.4:80", &[]),
            ["shop.example/a", "tg://join", "HTTPS://1.2.3.4:80"]
        );
        assert!(
            found("e.g. notes.txt, 3.14, ann@mail.com, @ann.de, react@18.2.0, node.js; 1.5/2. Fine.", &[]).is_empty()
        );
        assert!(found("https://shop.example/1 https://www.Shop.example", &["shop.example"]).is_empty());
        assert_eq!(found("https://notshop.example", &["*.shop.example"]).len(), 1);
    }
}
