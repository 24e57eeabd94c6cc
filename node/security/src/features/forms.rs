//! The formats of device fields. A value in another format is dropped: it may be a mistake, or contain what a user never
//! agreed to.

use chat::limits;
use storage::audit::Day;

use crate::bounded::bounded;

/// A name or version has at most this many characters and words.
const MAX_CHARS: usize = 64;
const MAX_WORDS: usize = 8;
/// Names of products have capitals or digits in nearly all words. Sentences do not.
const MAX_PLAIN_WORDS: usize = 3;

/// The format of a field's value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ValueForm {
    /// Any text, which is only stored as a keyed hash.
    Hashed,
    /// `true` or `false`.
    Flag,
    /// 0 to 100, with or without `%`.
    Percent,
    /// Six hexadecimal bytes with any separator.
    MacAddress,
    /// Letters, digits and punctuation without blanks: an id or a signature.
    Token,
    /// The name of a product.
    Name,
    /// A name with at least one digit.
    Version,
    /// A number with a unit of bytes.
    Size,
    /// Width and height, with the scale if it is known.
    Screen,
    /// The kind of network.
    Network,
    /// Whether there is a proxy, or its kind.
    Proxy,
    /// The path of a file, without the name of the user's folder.
    Path,
    /// A date, or Unix seconds or milliseconds.
    Date,
}

impl ValueForm {
    /// The value in its normal form. None if its format is wrong.
    pub(super) fn normalize(self, value: &str) -> Option<String> {
        let value = value.trim();
        match self {
            Self::Hashed => Some(bounded(value, limits::NAME_BYTES)).filter(|value| !value.is_empty()),
            Self::Flag => Some(value.to_ascii_lowercase()).filter(|value| matches!(value.as_str(), "true" | "false")),
            Self::Percent => {
                let number = decimal(value.trim_end_matches('%').trim_end())?;
                (0.0..=100.0).contains(&number).then(|| format!("{number}"))
            }
            Self::MacAddress => {
                let digits: String = value.chars().filter(|c| !matches!(c, ':' | '-' | '.')).collect();
                let is_valid = digits.len() == 12 && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
                is_valid.then(|| digits.to_ascii_lowercase())
            }
            Self::Token => is_token(value).then(|| bounded(value, limits::NAME_BYTES)),
            Self::Name => is_name(value).then(|| value.to_owned()),
            Self::Version => (is_name(value) && value.contains(|c: char| c.is_ascii_digit())).then(|| value.to_owned()),
            Self::Size => size(value),
            Self::Screen => screen(value),
            Self::Network => network(value).map(str::to_owned),
            Self::Proxy => proxy(value).map(str::to_owned),
            Self::Path => path(value),
            Self::Date => date(value),
        }
    }

    /// What the field accepts, for the developer of a client.
    pub(super) fn expected(self) -> &'static str {
        match self {
            Self::Hashed => "a text",
            Self::Flag => "true or false",
            Self::Percent => "a number from 0 to 100",
            Self::MacAddress => "six hexadecimal bytes, such as aa:bb:cc:00:11:22",
            Self::Token => "letters, digits and punctuation without blanks",
            Self::Name => "a short name, such as Pixel 9",
            Self::Version => "a version, such as 15.2",
            Self::Size => "a size, such as 8 GB",
            Self::Screen => "width and height, such as 1080x2400",
            Self::Network => "wifi, cellular, ethernet, vpn, bluetooth, none or other",
            Self::Proxy => "none, yes, http, https, socks or pac",
            Self::Path => "a path",
            Self::Date => "a date, such as 2026-12-24, or Unix milliseconds",
        }
    }
}

fn decimal(text: &str) -> Option<f64> {
    let text = text.replace(',', ".");
    let is_plain = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    is_plain.then(|| text.parse().ok())?
}

fn is_token(value: &str) -> bool {
    !value.is_empty() && value.chars().all(|c| c.is_alphanumeric() || "._-:+/=~,".contains(c))
}

fn is_name(value: &str) -> bool {
    let is_allowed = |c: char| c.is_alphanumeric() || " .,-_+()/:@#&'\"®™".contains(c);
    let words: Vec<&str> = value.split_whitespace().collect();
    let is_plain = |word: &&&str| !word.contains(|c: char| c.is_uppercase() || c.is_numeric());
    !value.is_empty()
        && value.chars().count() <= MAX_CHARS
        && value.chars().all(is_allowed)
        && words.len() <= MAX_WORDS
        && words.iter().filter(is_plain).count() <= MAX_PLAIN_WORDS
}

/// Gigabytes or megabytes. A small number without a unit means gigabytes, as in a browser's `deviceMemory`.
fn size(value: &str) -> Option<String> {
    const MB: f64 = 1_048_576.0;
    const GB: f64 = 1_024.0 * MB;
    let end = value.find(|c: char| !c.is_ascii_digit() && !matches!(c, '.' | ',')).unwrap_or(value.len());
    let (number, unit) = value.split_at(end);
    let number = decimal(number)?;
    let factor = match unit.trim().to_ascii_lowercase().as_str() {
        "" if number <= 1_024.0 => GB,
        "" | "b" | "byte" | "bytes" => 1.0,
        "k" | "kb" | "kib" => 1_024.0,
        "m" | "mb" | "mib" => MB,
        "g" | "gb" | "gib" => GB,
        "t" | "tb" | "tib" => 1_024.0 * GB,
        _ => return None,
    };
    let bytes = number * factor;
    if !(MB..=1_048_576.0 * GB).contains(&bytes) {
        return None;
    }
    let (rounded, unit) =
        if bytes < GB { ((bytes / MB).round(), "MB") } else { ((bytes / GB * 10.0).round() / 10.0, "GB") };
    Some(format!("{rounded} {unit}"))
}

fn screen(value: &str) -> Option<String> {
    let value = value.to_lowercase().replace(['×', '*'], "x");
    let (pixels, scale) = value.split_once('@').map_or((value.as_str(), None), |(pixels, scale)| (pixels, Some(scale)));
    let (width, height) = pixels.split_once('x')?;
    let pixels = |text: &str| text.trim().parse::<u32>().ok().filter(|pixels| (1..=20_000).contains(pixels));
    let size = format!("{}x{}", pixels(width)?, pixels(height)?);
    match scale {
        None => Some(size),
        Some(scale) => {
            let scale = decimal(scale.trim().trim_end_matches('x'))?;
            (0.1..=10.0).contains(&scale).then(|| format!("{size}@{scale}"))
        }
    }
}

fn network(value: &str) -> Option<&'static str> {
    Some(match folded(value).as_str() {
        "wifi" | "wlan" | "wireless" => "wifi",
        "cellular" | "mobile" | "wwan" => "cellular",
        "slow2g" | "2g" | "edge" | "gprs" | "gsm" => "2g",
        "3g" | "umts" | "hspa" => "3g",
        "4g" | "lte" => "4g",
        "5g" | "nr" => "5g",
        "ethernet" | "wired" | "lan" | "cable" => "ethernet",
        "vpn" => "vpn",
        "bluetooth" => "bluetooth",
        "wimax" | "satellite" | "other" | "mixed" => "other",
        "none" | "offline" => "none",
        "unknown" => "unknown",
        _ => return None,
    })
}

fn proxy(value: &str) -> Option<&'static str> {
    Some(match folded(value).as_str() {
        "none" | "no" | "false" | "off" | "direct" => "none",
        "yes" | "true" | "on" | "system" | "manual" => "yes",
        "http" => "http",
        "https" => "https",
        "socks" | "socks4" | "socks5" | "socks5h" => "socks",
        "pac" | "auto" | "automatic" => "pac",
        _ => return None,
    })
}

/// Without separators and capitals.
fn folded(value: &str) -> String {
    value.chars().filter(|c| !matches!(c, ' ' | '-' | '_')).flat_map(char::to_lowercase).collect()
}

/// The user's folder has the user's name, so it becomes `~`.
fn path(value: &str) -> Option<String> {
    let has_root = value.starts_with(['/', '~'])
        || value.get(1..3).is_some_and(|drive| matches!(drive, ":\\" | ":/"))
        || value.starts_with("\\\\");
    let is_legible = !value.contains(|c: char| c.is_control() || matches!(c, '<' | '>' | '|' | '"' | '*' | '?'));
    if !has_root || !is_legible {
        return None;
    }
    let parts: Vec<&str> = value.split(['/', '\\']).collect();
    let is_home = |part: &&str| matches!(part.to_lowercase().as_str(), "home" | "users" | "documents and settings");
    let without_user = match parts.iter().position(is_home) {
        Some(at) if at <= 1 && parts.len() > at + 1 => format!("~/{}", parts[at + 2..].join("/")),
        _ => value.to_owned(),
    };
    Some(bounded(&without_user, limits::NAME_BYTES))
}

fn date(value: &str) -> Option<String> {
    let day = match value.parse::<u64>() {
        Ok(seconds @ 1_000_000_000..10_000_000_000) => Day::of(seconds * 1_000),
        Ok(ms @ 1_000_000_000_000..10_000_000_000_000) => Day::of(ms),
        Ok(_) => return None,
        Err(_) => Day::named(value.get(..10)?)?,
    };
    // Whatever follows the date is a time.
    let rest = value.get(10..).filter(|_| value.contains('-')).unwrap_or_default();
    let is_time = rest.is_empty() || rest.starts_with(['T', 't', ' ']) && rest.contains(':');
    is_time.then(|| day.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What becomes of each value. Empty: it is dropped.
    fn check(form: ValueForm, values: &[(&str, &str)]) {
        for (value, expected) in values {
            let normal = form.normalize(value).unwrap_or_default();
            assert_eq!(normal, *expected, "{form:?} {value:?}, expected {}", form.expected());
        }
    }

    #[test]
    fn a_value_is_what_its_field_is_for_however_it_is_written() {
        check(ValueForm::Flag, &[("True", "true"), ("bash, vim", "")]);
        check(
            ValueForm::Percent,
            &[(" 12,5 % ", "12.5"), ("100", "100"), ("banana", ""), ("101", ""), ("nan", ""), ("-1", "")],
        );
        check(ValueForm::MacAddress, &[("AA-BB-CC-00-11-22", "aabbcc001122"), ("home", "")]);
        let sizes = [
            ("8 GB", "8 GB"),
            ("8", "8 GB"),
            ("0.5", "512 MB"),
            ("8589934592", "8 GB"),
            ("7,8GiB", "7.8 GB"),
            ("512 mb", "512 MB"),
            ("-7 parsecs", ""),
            ("7 parsecs", ""),
            ("", ""),
            ("0", ""),
        ];
        check(ValueForm::Size, &sizes);
        let screens = [
            ("1080x2400", "1080x2400"),
            ("1080 × 2400 @ 2.75x", "1080x2400@2.75"),
            ("1920*1080", "1920x1080"),
            ("0x5", ""),
            ("big", ""),
        ];
        check(ValueForm::Screen, &screens);
    }

    #[test]
    fn sentences_and_markup_are_no_names() {
        let names = [
            ("Pixel 9 Pro XL", "Pixel 9 Pro XL"),
            ("moto g power (2024)", "moto g power (2024)"),
            ("iPhone17,2", "iPhone17,2"),
            ("小米 15 Ultra", "小米 15 Ultra"),
            ("AMD Ryzen 7 PRO 5850U with Radeon Graphics", "AMD Ryzen 7 PRO 5850U with Radeon Graphics"),
            ("11th Gen Intel(R) Core(TM) i7-1185G7 @ 3.00GHz", "11th Gen Intel(R) Core(TM) i7-1185G7 @ 3.00GHz"),
            ("my home address is 5 Elm St", ""),
            ("<script>alert(1)</script>", ""),
            ("", ""),
        ];
        check(ValueForm::Name, &names);
        let versions = [
            ("15.2 (24C101)", "15.2 (24C101)"),
            ("10.0.22631", "10.0.22631"),
            ("6.1.75-android14-11-gabc", "6.1.75-android14-11-gabc"),
            ("<script>1", ""),
            ("newest", ""),
        ];
        check(ValueForm::Version, &versions);
        check(ValueForm::Token, &[("com.example.chat", "com.example.chat"), ("AB:12=", "AB:12="), ("two words", "")]);
    }

    #[test]
    fn a_network_is_a_kind_and_no_address() {
        let networks = [
            ("Wi-Fi", "wifi"),
            ("WLAN", "wifi"),
            ("LTE", "4g"),
            ("slow-2g", "2g"),
            ("my home address is 5 Elm St", ""),
        ];
        check(ValueForm::Network, &networks);
        check(ValueForm::Proxy, &[("SOCKS5", "socks"), ("false", "none"), ("proxy.example.org:8080", "")]);
    }

    #[test]
    fn a_path_does_not_name_the_user_and_an_installation_has_a_date() {
        let paths = [
            ("/data/app/com.example-1/base.apk", "/data/app/com.example-1/base.apk"),
            ("/Users/jane/apps/chat", "~/apps/chat"),
            ("C:\\Users\\Jane Doe\\AppData\\chat.exe", "~/AppData/chat.exe"),
            ("/Users/jane", "~/"),
            ("jane", ""),
            ("/a<b>", ""),
        ];
        check(ValueForm::Path, &paths);
        let dates = [
            ("2026-12-24", "2026-12-24"),
            ("2026-12-24T10:00:00Z", "2026-12-24"),
            ("1766570400", "2025-12-24"),
            ("1766570400000", "2025-12-24"),
            ("2026-12-24, at Elm St", ""),
            ("12", ""),
            ("2026-13-41", ""),
        ];
        check(ValueForm::Date, &dates);
    }

    #[test]
    fn a_mangled_value_is_dropped_or_is_one_plain_line() {
        use ValueForm::{Date, MacAddress, Path, Percent, Screen, Size, Token, Version};
        let examples =
            ["2026-12-24T10:00", "1798761599", "aa:bb:cc:00:11:22", "C:\\Users\\é\\a", "7,5 %", "1080×2400@2x", "8 GB"];
        crate::mangled::each_text(&examples, |text| {
            let text = &text[..text.floor_char_boundary(100)];
            let mut is_accepted = false;
            for form in [Date, MacAddress, Path, Percent, Screen, Size, Token, Version] {
                let Some(value) = form.normalize(text) else { continue };
                is_accepted = true;
                assert!(!value.is_empty() && !value.contains(|c: char| c.is_control() || c == '\u{202e}'), "{form:?}");
            }
            is_accepted
        });
    }
}
