//! The first page of an archive: whose data it has, and where it is.

use node_base::clock::{display_utc, unix_ms};
use node_control::disclosures::ArchivePart;
use node_control::register;
use storage::audit::copies::LogGap;

use super::reading::Chapter;
use super::tables::{TableEntry, facts};
use super::writer::ArchivedFile;
use super::{CopyOrder, Recipient};
use crate::people::html::escaped;
use crate::people::language::Language;

const STYLE: &str = ":root{color-scheme:light dark}*{box-sizing:border-box}\
body{font:1rem/1.5 system-ui,sans-serif;max-width:48rem;margin:0 auto;padding:1rem;overflow-wrap:anywhere}\
h1{line-height:1.2}h2,details{margin-top:2rem}summary{font-weight:bold}a{color:light-dark(#0b57d0,#8ab4f8)}\
.said{white-space:pre-wrap;margin:.5rem 0;padding:.5rem .75rem;border-radius:.75rem;\
background:color-mix(in srgb,currentColor 8%,transparent)}\
time,.note{display:block;font-size:.85rem;opacity:.75}\
img,video{display:block;max-width:100%;max-height:28rem;border-radius:.5rem;margin:.25rem 0}audio{width:100%;margin:.25rem 0}\
table{border-collapse:collapse;width:100%}th,td{text-align:left;vertical-align:top;padding:.375rem .75rem .375rem 0;white-space:pre-line}\
tr+tr td,ul.list li+li{border-top:1px solid color-mix(in srgb,currentColor 15%,transparent)}\
dl{display:grid;grid-template-columns:minmax(0,2fr) minmax(0,3fr);gap:.25rem 1rem}dt{opacity:.75}dd{margin:0;white-space:pre-line}\
ul.list{list-style:none;padding:0}ul.list li{display:flex;gap:.25rem 1rem;flex-wrap:wrap;justify-content:space-between;padding:.5rem 0}\
@media(max-width:40rem){thead{display:none}tr{display:block;padding:.5rem 0}\
tr+tr{border-top:1px solid color-mix(in srgb,currentColor 15%,transparent)}td,tr+tr td{display:flex;gap:1rem;border:0;padding:.125rem 0}\
td:empty{display:none}td::before{content:attr(data-name);flex:0 0 8rem;opacity:.75}}";

/// The beginning of a page, up to its text. Pages in a folder link back to the first one.
pub(super) fn begin(language: Language, title: &str, is_in_folder: bool) -> String {
    let title = escaped(title);
    let back = match is_in_folder {
        true => format!("<p><a href=\"../index.html\">{}</a>\n", language.text("Back")),
        false => String::new(),
    };
    // Texts of users are escaped. The policy makes sure that no script runs, whatever they wrote.
    format!(
        "<!doctype html>\n<html lang=\"{}\"><head><meta charset=\"utf-8\"><title>{title}</title>\
         <meta name=\"viewport\" content=\"width=device-width,initial-scale=1\">\
         <meta http-equiv=\"Content-Security-Policy\" content=\"script-src 'none'\"><style>{STYLE}</style></head>\n\
         <body>{back}<h1>{title}</h1>\n",
        language.tag()
    )
}

/// Returns the address of a file in the archive, for a link (RFC 3986, 2.1).
pub(super) fn address(path: &str) -> String {
    let is_plain = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_./".contains(byte);
    path.bytes()
        .map(|byte| if is_plain(&byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") })
        .collect()
}

/// What the first page lists.
pub(super) struct Contents<'a> {
    /// The user's account and profile, as a list of facts.
    pub(super) profile: &'a str,
    pub(super) chapters: &'a [Chapter],
    pub(super) tables: &'a [TableEntry],
    pub(super) files: &'a [ArchivedFile],
}

pub(super) fn index(order: &CopyOrder, contents: &Contents<'_>) -> String {
    let Contents { profile, chapters, tables, files } = contents;
    let language = order.language;
    let mut text = introduction(order);
    if !profile.is_empty() {
        text += &format!("<h2>{}</h2>\n{profile}", language.text("Account and profile"));
    }
    if !chapters.is_empty() {
        let row = |Chapter { title, pages, messages }: &Chapter| {
            entry(title, pages, &language.count("{n} message", "{n} messages", *messages))
        };
        text += &list(language.text("Messages"), chapters.iter().map(row));
    }
    if !tables.is_empty() {
        let row = |TableEntry { title, pages, records }: &TableEntry| {
            entry(language.text(title), pages, &language.count("{n} record", "{n} records", *records))
        };
        text += &list(language.text("More"), tables.iter().map(row));
    }
    let left_out = register::left_out_of_copies();
    text += &list(
        language.text("Not in this copy"),
        left_out.iter().map(|kind| format!("<li>{}\n", escaped(language.text(&kind.what)))),
    );
    let row = |ArchivedFile { path, lines, .. }: &ArchivedFile| {
        let count = language.count("{n} record", "{n} records", *lines);
        format!("<li><a href=\"{}\">{}</a><span>{count}</span>\n", address(path), escaped(path))
    };
    let data = files.iter().filter(|file| file.path.ends_with(".ndjson")).map(row);
    let note = language.text("The same data as JSON, one record a line, to take it to another service:");
    text += &format!("<details><summary>{}</summary>\n<p>{note}\n", language.text("For programs"));
    text += &format!("<ul class=\"list\">\n{}</ul></details>\n", data.collect::<String>());
    text + &format!(
        "<p class=\"note\">{}\n",
        language.text("Made on {time}.").replace("{time}", &display_utc(unix_ms()))
    )
}

/// Names the periods of which the audit logs are not whole, if there are any.
pub(super) fn gaps_note(language: Language, gaps: &[LogGap]) -> String {
    if gaps.is_empty() {
        return String::new();
    }
    let note =
        language.text("Some records of logins, of use and of who looked at the data may be missing from these times:");
    let mut text = format!("<p>{note}\n<ul>\n");
    for gap in gaps {
        let since = if gap.since_ms == 0 { "…".to_owned() } else { display_utc(gap.since_ms) };
        text += &format!("<li>{since} – {}\n", display_utc(gap.until_ms.unwrap_or_else(unix_ms)));
    }
    text + "</ul>\n"
}

fn list(title: &str, rows: impl Iterator<Item = String>) -> String {
    format!("<h2>{title}</h2>\n<ul class=\"list\">\n{}</ul>\n", rows.collect::<String>())
}

/// Returns a line with a link, and with links to further pages.
fn entry(title: &str, pages: &[String], count: &str) -> String {
    let link = |(number, page): (usize, &String)| match number {
        1 => format!("<a href=\"{page}\">{}</a>", escaped(title)),
        number => format!(" <a href=\"{page}\">{number}</a>"),
    };
    let links = match pages.is_empty() {
        true => escaped(title),
        false => (1..).zip(pages).map(link).collect::<String>(),
    };
    format!("<li><span>{links}</span><span>{count}</span>\n")
}

/// Says whose data this is and who gets it, so that no reader takes a part for everything.
fn introduction(order: &CopyOrder) -> String {
    let CopyOrder { identity, parts, recipient, language, .. } = order;
    let fill = |phrase: &str| phrase.replace("{app}", identity.app.as_str()).replace("{user}", identity.user.as_str());
    let is_all = ArchivePart::ALL.iter().all(|part| parts.contains(part));
    let what = if is_all {
        language.text("Everything that the app {app} keeps of {user}, except what is listed at the end.")
    } else {
        language.text("Data that the app {app} keeps of {user}.")
    };
    let others = language.text("What others wrote is theirs, and is not in it.");
    let sentences = format!("<p>{} {others}\n", escaped(&fill(what)));
    let title = match recipient {
        Recipient::User | Recipient::Person { .. } => language.text("Your data").to_owned(),
        Recipient::Staff { .. } | Recipient::Authority { .. } => fill(language.text("Data of {user}")),
    };
    let named = |name: &str, text: &str| (language.text(name).to_owned(), text.to_owned());
    let mut rows = match recipient {
        Recipient::User => return begin(*language, &title, false) + &sentences,
        Recipient::Person { case } => {
            vec![named("For", language.text("the user, at the user's request")), named("Case", case)]
        }
        Recipient::Staff { case } => vec![named("For", language.text("staff of the service")), named("Case", case)],
        Recipient::Authority { name, law, case } => {
            vec![named("For", name), named("Legal basis", law), named("Case", case)]
        }
    };
    let contents: Vec<&str> = parts.iter().map(|part| language.text(part.title())).collect();
    rows.push(named("Contains", &contents.join("\n")));
    let note = if is_all { "" } else { language.text("Nothing else was copied.") };
    format!("{}{sentences}{}<p>{note}\n", begin(*language, &title, false), facts(&rows))
}

#[cfg(test)]
mod tests {
    use chat::ids::{AppId, UserId};
    use uuid::Uuid;

    use super::*;
    use node_auth::Identity;

    fn page(parts: &[ArchivePart], recipient: Recipient, language: Language) -> String {
        let identity = Identity { app: AppId::new("main").unwrap(), user: UserId::new("alice").unwrap() };
        let order = CopyOrder { identity, id: Uuid::nil(), parts: parts.to_vec(), recipient, language };
        let chapter = Chapter {
            title: "The <choir>".to_owned(),
            pages: vec!["conversations/0001.html".to_owned(), "conversations/0002.html".to_owned()],
            messages: 1,
        };
        index(&order, &Contents { profile: "", chapters: &[chapter], tables: &[], files: &[] })
    }

    #[test]
    fn a_copy_says_for_whom_it_is_and_what_is_in_it() {
        let court = || Recipient::Authority {
            name: "District Court <1>".to_owned(),
            law: "StPO 100j".to_owned(),
            case: "12 Js 34/26".to_owned(),
        };
        let of_court = page(&[ArchivePart::Messages], court(), Language::English);
        for part in [
            "<h1>Data of alice</h1>",
            "District Court &lt;1&gt;",
            "StPO 100j",
            "12 Js 34/26",
            "Nothing else was copied.",
        ] {
            assert!(of_court.contains(part), "{part} in {of_court}");
        }
        assert!(!of_court.contains("Everything"), "{of_court}");
        let own = page(&ArchivePart::ALL, Recipient::User, Language::English);
        assert!(own.contains("<h1>Your data</h1>") && own.contains("Everything that the app main keeps of alice"));
        assert!(own.contains("0001.html\">The &lt;choir&gt;</a> <a href=\"conversations/0002.html\">2</a>"), "{own}");
        let letter = page(&ArchivePart::ALL, Recipient::Person { case: "letter 7".to_owned() }, Language::Chinese);
        assert!(letter.contains("用户本人") && !letter.contains("Your data"), "{letter}");
    }

    #[test]
    fn a_link_leads_to_a_file_with_any_name() {
        assert_eq!(address("files/50% #1 é.jpg"), "files/50%25%20%231%20%C3%A9.jpg");
    }
}
