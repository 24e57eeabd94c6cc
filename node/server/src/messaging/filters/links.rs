//! Finds links in texts.

use std::collections::HashSet;
use std::ops::Range;

/// Top-level domains by which a host is recognized without a scheme: `example.com`, but not `e.g.` or `notes.txt`.
const KNOWN_TLDS: [&str; 28] = [
    "app", "biz", "cn", "co", "com", "de", "dev", "eu", "fr", "gg", "info", "io", "link", "live", "ly", "me", "net",
    "online", "org", "ru", "shop", "site", "store", "to", "top", "tv", "uk", "xyz",
];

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

/// Returns links to hosts other than `allowed`, in the order of the text.
pub(super) fn find(text: &str, allowed: &AllowedHosts) -> Vec<Range<usize>> {
    let start = |word: &str| word.as_ptr() as usize - text.as_ptr() as usize;
    let words = text.split(|c: char| c.is_whitespace() || "<>()[]{}\"'`|，。、！？「」《》（）".contains(c));
    let words = words.map(|word| word.trim_end_matches(['.', ',', ';', '!', '?', ':']));
    let foreign = words.filter(|word| host(word).is_some_and(|host| !allowed.includes(&host)));
    foreign.map(|word| start(word)..start(word) + word.len()).collect()
}

/// The same for data of programs, in which only links with a scheme count: `order.info` is a name there.
pub(super) fn find_in_data(text: &str, allowed: &AllowedHosts) -> Vec<Range<usize>> {
    let mut found = find(text, allowed);
    found.retain(|range| text[range.clone()].contains("://"));
    found
}

/// Returns the host of a word that is a link.
fn host(word: &str) -> Option<String> {
    let (scheme, rest) = word.split_once("://").map_or((None, word), |(scheme, rest)| (Some(scheme), rest));
    let end = rest.find(['/', '?', '#', '\\']).unwrap_or(rest.len());
    let (authority, path) = rest.split_at(end);
    // A mail address is not a link.
    if scheme.is_none() && authority.contains('@') {
        return None;
    }
    let host = authority.rsplit('@').next()?;
    let host = host.split(':').next()?.replace(['。', '．', '｡'], ".").to_lowercase();
    let host = host.trim_matches('.').to_owned();
    if scheme.is_some() {
        return (!host.is_empty()).then_some(host);
    }
    let (name, ending) = host.rsplit_once('.')?;
    let is_host = !name.is_empty() && host.chars().all(|c| c.is_alphanumeric() || matches!(c, '.' | '-'));
    let is_ending = ending.len() >= 2 && !ending.starts_with(|c: char| c.is_ascii_digit());
    let looks_like_host = host.starts_with("www.") || path.len() > 1 || KNOWN_TLDS.contains(&ending);
    (is_host && is_ending && looks_like_host).then_some(host)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_are_found_with_and_without_a_scheme_and_other_words_with_dots_are_none() {
        let found = |text: &str, allowed: &[&str]| -> Vec<String> {
            let allowed: Vec<String> = allowed.iter().map(|host| (*host).to_owned()).collect();
            find(text, &AllowedHosts::new(&allowed)).into_iter().map(|range| text[range].to_owned()).collect()
        };
        assert_eq!(
            found("see https://Evil.example/x?y, www.bad.example or win.com!", &[]),
            ["https://Evil.example/x?y", "www.bad.example", "win.com"]
        );
        assert_eq!(
            found("(shop.example/a) tg://join HTTPS://1.2.3.4:80", &[]),
            ["shop.example/a", "tg://join", "HTTPS://1.2.3.4:80"]
        );
        assert!(found("e.g. notes.txt, 3.14, ann@mail.com, node.js; 1.5/2. Fine.", &[]).is_empty());
        assert!(found("https://shop.example/1 https://www.Shop.example", &["shop.example"]).is_empty());
        assert_eq!(found("https://notshop.example", &["*.shop.example"]).len(), 1);
    }
}
