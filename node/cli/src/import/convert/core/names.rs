//! Names of the files in an export, after it was unpacked and packed again on other systems.

use unicode_normalization::UnicodeNormalization;

use crate::user::import::decode;

/// The upper half of code page 437. Programs assume it for the names in a ZIP file that is not marked as UTF-8, and
/// Slack's are not.
const CODE_PAGE_437: &str = "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜ¢£¥₧ƒáíóúñÑªº¿⌐¬½¼¡«»░▒▓│┤╡╢╖╕╣║╗╝╜╛┐\
                             └┴┬├─┼╞╟╚╔╩╦╠═╬╧╨╤╥╙╘╒╓╫╪┘┌█▄▌▐▀αßΓπΣσµτΦΘΩδ∞φε∩≡±≥≤⌠⌡÷≈°∙·√ⁿ²■\u{a0}";

/// Decodes the names of one export. They are decoded together, because one name is too short to show its encoding.
pub(crate) fn decode_all(names: &[Vec<u8>]) -> Vec<String> {
    let is_foreign = |name: &[u8]| std::str::from_utf8(name).is_err() && !name.iter().any(u8::is_ascii_control);
    let foreign: Vec<&[u8]> = names.iter().map(Vec::as_slice).filter(|name| is_foreign(name)).collect();
    let decoded = decode(&foreign.join(&b'\t')).text;
    let mut decoded = decoded.split('\t');
    let name = |name: &Vec<u8>| match is_foreign(name).then(|| decoded.next()).flatten() {
        Some(decoded) => normalize(decoded),
        None => normalize(&String::from_utf8_lossy(name)),
    };
    names.iter().map(name).collect()
}

/// The form in which paths are compared: with slashes, composed letters, and without empty parts.
pub(crate) fn normalize(path: &str) -> String {
    let parts = path.split(['/', '\\']).filter(|part| !part.is_empty() && *part != ".");
    let parts: Vec<String> = parts.map(|part| restored(part).unwrap_or_else(|| part.to_owned())).collect();
    parts.join("/").nfc().collect()
}

/// The name that was meant, if its UTF-8 was taken for code page 437.
fn restored(name: &str) -> Option<String> {
    let byte = |c: char| match c.is_ascii() {
        true => u8::try_from(c).ok(),
        false => u8::try_from(0x80 + CODE_PAGE_437.chars().position(|known| known == c)?).ok(),
    };
    String::from_utf8(name.chars().map(byte).collect::<Option<Vec<u8>>>()?).ok()
}

/// Returns true for the files that macOS adds.
pub(crate) fn is_added_by_system(path: &str) -> bool {
    path.split('/').any(|part| part == "__MACOSX" || part.starts_with("._"))
}

/// The folder, which is empty at the root, and the name.
pub(crate) fn split(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or(("", path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_the_same_from_every_system() {
        assert_eq!(CODE_PAGE_437.chars().count(), 128);
        let names: [&[u8]; 5] = [
            "büro/1.json".as_bytes(),
            "./bu\u{308}ro/1.json".as_bytes(),
            "büro\\1.json".as_bytes(),
            "b├╝ro/1.json".as_bytes(),
            b"b\xfcro/1.json",
        ];
        assert_eq!(decode_all(&names.map(<[u8]>::to_vec)), ["büro/1.json"; 5]);
    }
}
