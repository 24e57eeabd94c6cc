//! A field that no converter knows is put into each object of each sample. The report has to count it, unless the object
//! is left out as a whole, or only repeats what stands elsewhere.

use serde_json::Value;

use super::discord::{self, DiscordExport};
use super::draft::Draft;
use super::mangled_tests::each_piece;
use super::mattermost::MattermostExport;
use super::omissions::Omitted;
use super::slack::{SlackExport, SlackFile};
use super::telegram::{self, TelegramExport};

fn pointers(value: &Value, pointer: &str, found: &mut Vec<String>) {
    found.extend(value.is_object().then(|| pointer.to_owned()));
    let of_list = value.as_array().into_iter().flatten().enumerate().map(|(at, part)| (at.to_string(), part));
    let of_object = value.as_object().into_iter().flatten().map(|(key, part)| (key.replace('/', "~1"), part));
    of_list.chain(of_object).for_each(|(key, part)| pointers(part, &format!("{pointer}/{key}"), found));
}

/// The objects in which an unknown field is not counted.
fn unnoticed(sample: &Value, convert: impl Fn(&Value, &mut Draft)) -> Vec<String> {
    let lost = |sample: &Value| {
        let mut draft = Draft::default();
        convert(sample, &mut draft);
        draft.omissions.count(Omitted::LostPart)
    };
    let mut objects = Vec::new();
    pointers(sample, "", &mut objects);
    objects.retain(|pointer| {
        let mut changed = sample.clone();
        changed.pointer_mut(pointer).unwrap()["novelty"] = "words".into();
        lost(&changed) == lost(sample)
    });
    objects
}

#[test]
fn an_unknown_field_is_counted_at_every_depth() {
    let read = |text: &str| serde_json::from_str::<Value>(text).unwrap();
    let slack = unnoticed(&read(include_str!("data/slack.json")), |files, draft| {
        let mut export = SlackExport::default();
        let files = files.as_object().unwrap().iter();
        let mut files: Vec<_> = files.filter_map(|(path, list)| Some((SlackFile::of(path)?, path, list))).collect();
        files.sort_by_key(|(kind, ..)| *kind);
        for (kind, path, list) in files {
            list.as_array().into_iter().flatten().for_each(|record| export.add(kind, path, record, draft));
        }
    });
    let lines = include_str!("data/mattermost.jsonl").lines().map(read).collect();
    let mattermost = unnoticed(&lines, |lines, draft| {
        let mut export = MattermostExport::default();
        lines.as_array().unwrap().iter().for_each(|line| _ = export.add(line, draft));
    });
    let telegram = unnoticed(&read(include_str!("data/telegram.json")), |sample, draft| {
        let mut export = TelegramExport::new("result.json", Some(jiff::tz::TimeZone::UTC));
        each_piece(sample.to_string().as_bytes(), telegram::enters, |keys, piece| {
            export.add(keys, piece, draft).unwrap()
        });
    });
    let discord = unnoticed(&read(include_str!("data/discord.json")), |sample, draft| {
        let mut export = DiscordExport::default();
        each_piece(sample.to_string().as_bytes(), discord::enters, |keys, piece| {
            export.add("a.json", keys, piece, draft)
        });
    });
    // Notices, records of changes, a preview of a link, a folder without a channel, and a copy of a profile.
    let of_day = ["2", "4/attachments/0", "4/user_profile", "5", "7"].map(|at| format!("/büro~12023-11-14.json/{at}"));
    assert_eq!(slack[1..], [&of_day[..], &["/unlisted~12023-11-14.json/0".to_owned()]].concat());
    assert_eq!(mattermost, ["/7/post"], "a notice");
    let notices = [0, 3, 4, 5].map(|at| format!("/chats/list/2/messages/{at}"));
    assert_eq!(telegram, [&notices[..], &["/contacts", "/contacts/list/0"].map(str::to_owned)].concat());
    assert_eq!(discord, ["/messages/0", "/messages/1/author/roles/0", "/messages/2/components/0"], "counted whole");
}
