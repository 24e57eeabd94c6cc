//! The users in the subject of an administrative operation, such as `app=main user=eve`. Pure.

use chat::ids::{AppId, UserId};

/// The fields that name users, unless their value is a count. `user` always names one, also by a number. The id
/// of a review encodes its conversation, and the author or the reporter.
const PERSONAL: [&str; 7] = ["into", "of", "review", "subjects", "targets", "wanted", "what"];

/// A field with its name. A value can have spaces.
#[derive(Clone, Copy)]
struct SubjectField<'a>(&'a str);

impl<'a> SubjectField<'a> {
    fn split(self) -> Option<(&'a str, &'a str)> {
        self.0.split_once('=').filter(|(name, _)| name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_'))
    }

    fn is_personal(self) -> bool {
        self.split().is_some_and(|(name, value)| match name {
            // The id of a private chat names both of its users.
            "conversation" => value.starts_with("p:"),
            _ => (PERSONAL.contains(&name) && value.parse::<u64>().is_err()) || !self.values("user").is_empty(),
        })
    }

    /// The value if the field has this name, and the texts of that name in its JSON.
    fn values(self, wanted: &str) -> Vec<&'a str> {
        let (name, value) = self.split().unwrap_or_default();
        let in_json = format!("\"{wanted}\":\"");
        let rests = (name == wanted).then_some(value).into_iter().chain(value.split(in_json.as_str()).skip(1));
        rests.filter_map(|rest| rest.split([' ', '"']).next()).collect()
    }
}

fn fields(subject: &str) -> Vec<SubjectField<'_>> {
    let mut fields = Vec::new();
    let mut start = 0;
    for (space, _) in subject.match_indices(' ') {
        if SubjectField(&subject[space + 1..]).split().is_some() {
            fields.push(SubjectField(&subject[start..space]));
            start = space + 1;
        }
    }
    fields.push(SubjectField(&subject[start..]));
    fields
}

/// The users whom a subject names.
pub(crate) fn people_in(subject: &str) -> Vec<(AppId, UserId)> {
    let all = fields(subject);
    let app = all.iter().flat_map(|field| field.values("app")).next();
    let values = |name| all.iter().filter(|field| field.is_personal()).flat_map(move |field| field.values(name));
    let in_chats = values("conversation").filter_map(|id| id.strip_prefix("p:")).flat_map(|pair| pair.split(':'));
    let of_app = values("user").chain(in_chats).filter_map(|user| Some((app?, user)));
    let listed = values("of").flat_map(|list| list.split(',')).filter_map(|person| person.split_once('/'));
    of_app.chain(listed).filter_map(|(app, user)| Some((app.parse().ok()?, user.parse().ok()?))).collect()
}

/// Removes the fields that name users: `app=main user=eve` becomes `app=main`. Counts of users stay.
pub(crate) fn without_people(subject: &str) -> String {
    let kept: Vec<_> = fields(subject).into_iter().filter(|field| !field.is_personal()).map(|field| field.0).collect();
    kept.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_a_reason_staff_sees_what_was_done_and_not_to_whom() {
        for (subject, expected) in [
            ("app=main user=u-7f3a91", "app=main"),
            ("app=main user=4711", "app=main"),
            ("app=main user=eve state=closed", "app=main state=closed"),
            ("records=9 people=2 of=main/eve,main/bob reason=ticket 77", "records=9 people=2 reason=ticket 77"),
            (r#"wanted={"user":"eve","reason":"She asked us"} for_ms=3600000"#, "for_ms=3600000"),
            ("category=leak subjects=1200", "category=leak subjects=1200"),
            ("node=3", "node=3"),
            ("app=main review=eyJSZXBvcnRlZCI6WyJwOmFteTpib2IiLCJhbXkiLDFdfQ", "app=main"),
            ("app=main user=eve into=ann", "app=main"),
            ("incident=2 into=1", "incident=2 into=1"),
            (r#"node=3 other={"app":"main","user":"eve"}"#, "node=3"),
            ("app=main conversation=p:bob:eve days=3", "app=main days=3"),
            (r#"what={"locked":{"app":"main","user":"eve"}} for_ms=5"#, "for_ms=5"),
        ] {
            assert_eq!(without_people(subject), expected);
            let names_eve = people_in(subject).iter().any(|(_, user)| user.as_str() == "eve");
            assert_eq!(names_eve, subject.contains("eve") && subject.contains("main"), "{subject}");
        }
    }
}
