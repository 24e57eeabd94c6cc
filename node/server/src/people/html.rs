//! Self-contained HTML pages for download.

/// The beginning of a page, up to its text.
pub fn head(title: &str) -> String {
    format!(
        "<!doctype html>\n<html lang=\"en\"><meta charset=\"utf-8\"><title>{}</title>\
         <meta name=\"viewport\" content=\"width=device-width\"><style>{STYLE}</style>\n",
        escaped(title)
    )
}

const STYLE: &str = ":root{color-scheme:light dark}\
body{font:1rem/1.5 system-ui,sans-serif;max-width:44rem;margin:2rem auto;padding:0 1rem}body.wide{max-width:80rem}\
table{border-collapse:collapse}th,td{text-align:left;vertical-align:top;padding:.25rem 1rem .25rem 0;overflow-wrap:anywhere}\
tr+tr td{border-top:1px solid color-mix(in srgb,currentColor 15%,transparent)}b.false{color:#d33}\
@media(max-width:40rem){body.wide tr{display:block;padding:.5rem 0}body.wide td{display:block;border:0;padding:0}body.wide th{display:none}}";

/// Escapes text for a page.
pub fn escaped(text: &str) -> String {
    text.chars().fold(String::with_capacity(text.len()), |mut escaped, c| {
        match c {
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '&' => escaped.push_str("&amp;"),
            '"' => escaped.push_str("&quot;"),
            c => escaped.push(c),
        }
        escaped
    })
}
