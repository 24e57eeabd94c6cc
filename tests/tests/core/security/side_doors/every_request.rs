//! Every request of the protocol, with a marked text in each of its fields, against each guard.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use chat::wire::Request;
use serde_json::{Value, json};
use tests::TestStage;
use tests::developer::repository;
use uuid::Uuid;

use super::{DoorUser, SETTINGS, block, staff};

/// A mark has a word that a filter knows, a host that can be blocked, and the request and field that it stands in.
const MARK: &str = "zzmark https://evil.example/";
/// These concern the connection itself.
const OF_SESSION: [&str; 5] = ["login", "resume", "refresh", "logout", "revoke_logins"];
/// These would take away what the other requests need.
const LAST: [&str; 8] = ["mute", "set_role", "recall", "kick", "ban", "block", "dissolve", "leave"];
const CODE: &str = "q7Xz0bN4tGm2Vw9KcR1s5A";
/// The aims differ only in these fields. A request without them is the same for each aim.
const OF_CONVERSATION: [&str; 5] = ["to", "conversation", "seq", "reply_to", "thread"];
/// A node closes silent connections.
const PING_AFTER: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Guard {
    /// Shows that the requests reach somebody at all.
    Nothing,
    Blocked,
    Stranger,
    Removed,
    Banned,
    MutedInGroup,
    Muted,
    ReadOnly,
    Quarantine,
    /// The last two hold for the whole app.
    Filter,
    BlockedHost,
}

impl Guard {
    const ALL: [Self; 11] = [
        Self::Nothing,
        Self::Blocked,
        Self::Stranger,
        Self::Removed,
        Self::Banned,
        Self::MutedInGroup,
        Self::Muted,
        Self::ReadOnly,
        Self::Quarantine,
        Self::Filter,
        Self::BlockedHost,
    ];

    /// What the manual lets through: marked texts by their requests, and the kinds of pushed frames.
    fn allows(self, seen: &str) -> bool {
        let is_text = seen.starts_with("text ");
        // Whoever knows a user's id can look at the profile.
        let is_profile = seen.starts_with("text set_profile");
        match self {
            Self::Nothing => true,
            Self::Blocked => is_profile || seen == "event recalled",
            Self::Stranger | Self::Removed | Self::Banned => is_profile,
            Self::MutedInGroup | Self::Quarantine => is_profile || UNRESTRICTED.contains(&seen),
            Self::Muted | Self::ReadOnly => UNRESTRICTED.contains(&seen),
            Self::Filter => {
                !is_text || UNFILTERED.iter().any(|data| seen.starts_with(data) && !seen.ends_with("/text"))
            }
            Self::BlockedHost => !is_text,
        }
    }
}

/// Receipts and remedies.
const UNRESTRICTED: [&str; 5] = ["read_moved", "delivered_moved", "event recalled", "event left", "event banned"];
/// Data for programs, which no client shows.
const UNFILTERED: [&str; 3] = ["text signal", "text set_profile/profile/avatar", "text send/body/button"];

/// The example of each request, from the files that protect the protocol's form.
pub(super) fn examples() -> Result<Vec<Value>> {
    let mut files = std::fs::read_dir(repository().join("chat/golden/frames"))?.collect::<Result<Vec<_>, _>>()?;
    files.retain(|file| file.file_name().to_string_lossy().starts_with("client_"));
    files.sort_by_key(std::fs::DirEntry::file_name);
    let read = |file: &std::fs::DirEntry| Ok(serde_json::from_slice(&std::fs::read(file.path())?)?);
    let mut examples = files.iter().map(read).collect::<Result<Vec<Value>>>()?;
    for (name, _) in Request::TYPES {
        ensure!(examples.iter().any(|example| example["type"] == *name), "{name} has no example");
    }
    examples.retain(|example| !OF_SESSION.iter().any(|name| example["type"] == *name));
    // The examples have one form of each request, and these forms have further texts.
    examples.extend(
        ["name", "announcement"].map(|field| json!({"type": "change_group", "group": "", "change": {field: ""}})),
    );
    examples.push(json!({"type": "join", "group": "", "invite": CODE, "text": ""}));
    examples.sort_by_key(|example| LAST.iter().position(|name| example["type"] == *name));
    Ok(examples)
}

/// The JSON pointers of all strings.
fn strings(value: &Value, at: &str) -> Vec<String> {
    match value {
        Value::String(_) => vec![at.to_owned()],
        Value::Array(items) => {
            items.iter().enumerate().flat_map(|(n, item)| strings(item, &format!("{at}/{n}"))).collect()
        }
        Value::Object(fields) => {
            fields.iter().flat_map(|(name, field)| strings(field, &format!("{at}/{name}"))).collect()
        }
        _ => Vec::new(),
    }
}

/// Where the requests go.
struct DoorAim {
    user: String,
    group: Uuid,
    to: Value,
    conversation: String,
    /// A message of the sender.
    seq: Value,
}

impl DoorAim {
    fn point(&self, request: &mut Value) {
        let is_creation = request["type"] == "create_group";
        for (name, field) in request.as_object_mut().into_iter().flatten() {
            *field = match name.as_str() {
                "user" => json!(self.user),
                "users" | "members" | "only_to" => json!([self.user]),
                "group" if !is_creation => json!(self.group),
                "to" => self.to.clone(),
                "conversation" => json!(self.conversation),
                "seq" | "reply_to" | "thread" => self.seq.clone(),
                "group" | "client_msg_id" | "later_id" => json!(Uuid::now_v7()),
                "offset" => json!(0),
                "mentions" => json!({"users": [self.user]}),
                _ => continue,
            };
        }
    }

    /// The example itself, and once more for each of its strings, with the mark in its place.
    fn requests(&self, example: &Value) -> Vec<Value> {
        let aimed = || {
            let mut request = example.clone();
            self.point(&mut request);
            request
        };
        let marked = |pointer: &String| {
            let mut request = aimed();
            let mark = format!("{MARK}{}{pointer}", example["type"].as_str()?);
            *request.pointer_mut(pointer)? = mark.into();
            // A text where an id belongs is refused by the parser, and such requests would end the connection.
            serde_json::from_value::<Request>(request.clone()).is_ok().then_some(request)
        };
        strings(&aimed(), "").iter().filter_map(marked).chain([aimed()]).collect()
    }
}

/// Sets the guard up. Where it protects a group and not a person, requests name a bystander.
async fn guard_against(
    stage: &TestStage,
    guard: Guard,
    eve: &mut DoorUser,
    ann: &mut DoorUser,
) -> Result<Vec<DoorAim>> {
    let [sender, protected] = [eve.name.clone(), ann.name.clone()];
    let bystander = DoorUser::new(stage, &format!("bob{guard:?}")).await?.name;
    let is_personal = matches!(guard, Guard::Blocked | Guard::Stranger);
    let is_of_group = matches!(guard, Guard::Removed | Guard::Banned | Guard::MutedInGroup | Guard::Quarantine);
    let group = if is_personal { eve.creates("work", &[]).await? } else { ann.creates("work", &[&sender]).await? };
    if !is_personal && guard != Guard::MutedInGroup {
        ann.does(json!({"type": "set_role", "group": group, "user": sender, "role": "admin"})).await?;
    }
    eve.does(json!({"type": "add_invite", "group": group, "code": CODE, "life_ms": 3_600_000, "uses": 9})).await?;
    let user = if is_of_group { bystander } else { protected.clone() };
    let mut aims = Vec::new();
    let private = format!("p:{user}:{sender}");
    for (to, conversation) in [(json!({"group": group}), format!("g:{group}")), (json!({"user": user}), private)] {
        let seq = if guard == Guard::Stranger { json!(1) } else { eve.says(&to, "Hello").await? };
        aims.push(DoorAim { user: user.clone(), group, to, conversation, seq });
    }
    let against_sender = |request: &str| json!({"type": request, "group": group, "user": sender});
    match guard {
        Guard::Nothing => {}
        Guard::Blocked => {
            ann.does(json!({"type": "block", "user": sender})).await?;
            // The outbox copies the block to her own list after the answer.
            ann.hears(r#""item":"blocked""#).await?;
        }
        Guard::Stranger => drop(ann.does(json!({"type": "set_settings", "settings": {"strangers": "refused"}})).await?),
        Guard::Removed => drop(ann.does(against_sender("kick")).await?),
        Guard::Banned => drop(ann.does(against_sender("ban")).await?),
        Guard::MutedInGroup => drop(ann.does(against_sender("mute")).await?),
        Guard::Muted => block(stage, &format!("--user {sender} --how muted")).await?,
        Guard::ReadOnly => block(stage, &format!("--user {sender} --how read-only")).await?,
        Guard::Quarantine => block(stage, &format!("--group {group}")).await?,
        Guard::Filter => drop(staff(stage, "filter links main links --allow shop.example.org --action refuse").await?),
        Guard::BlockedHost => {
            staff(stage, "filter remove main links").await?;
            block(stage, "--link evil.example").await?;
        }
    }
    Ok(aims)
}

/// A node delivers in order, so all that came before has arrived after this.
async fn flush(clerk: &mut DoorUser, ann: &mut DoorUser, group: Uuid) -> Result<Vec<Value>> {
    let text = Uuid::now_v7().to_string();
    clerk.says(&json!({"group": group}), &text).await?;
    ann.hears(&text).await?;
    let mut pushed = std::mem::take(&mut ann.pushed);
    pushed.retain(|frame| !frame.to_string().contains(&group.to_string()));
    Ok(pushed)
}

fn marks_in(frame: &Value) -> Vec<String> {
    let text = frame.to_string();
    text.split(MARK).skip(1).filter_map(|rest| Some(format!("text {}", rest.split('"').next()?))).collect()
}

/// What the protected user gets to see of the other one's requests.
async fn seen_despite(stage: &TestStage, guard: Guard) -> Result<BTreeSet<String>> {
    let mut eve = DoorUser::new(stage, &format!("eve{guard:?}")).await?;
    let mut ann = DoorUser::new(stage, &format!("ann{guard:?}")).await?;
    let mut clerk = DoorUser::new(stage, &format!("clerk{guard:?}")).await?;
    let office = clerk.creates("work", &[&ann.name]).await?;
    let aims = guard_against(stage, guard, &mut eve, &mut ann).await?;
    flush(&mut clerk, &mut ann, office).await?;
    let mut seen = BTreeSet::new();
    let looks = [
        json!({"type": "profiles", "users": [eve.name]}),
        json!({"type": "group", "group": aims[0].group}),
        json!({"type": "members", "group": aims[0].group}),
        json!({"type": "sync"}),
    ];
    let mut pinged = Instant::now();
    for example in examples()? {
        if pinged.elapsed() > PING_AFTER {
            pinged = Instant::now();
            for waiting in [&mut clerk, &mut ann] {
                waiting.does(json!({"type": "ping"})).await?;
            }
        }
        // Without a guard a text has to be seen, and a repetition gives it a second chance before it is overwritten.
        let has_each_aim = guard == Guard::Nothing || OF_CONVERSATION.iter().any(|field| example.get(*field).is_some());
        let aims = if has_each_aim { &aims[..] } else { &aims[..1] };
        for request in aims.iter().flat_map(|aim| aim.requests(&example)) {
            let answer = eve.asks(request.clone()).await?;
            ensure!(answer["name"] != "rate_limited" || example["type"] == "start_call", "{request}: {answer}");
            // The next request may overwrite the text.
            for look in looks.iter().filter(|_| matches!(answer["type"].as_str(), Some("ack" | "done"))) {
                seen.extend(marks_in(&ann.asks(look.clone()).await?));
            }
        }
    }
    for frame in flush(&mut clerk, &mut ann, office).await? {
        seen.extend(marks_in(&frame));
        let kind = [&frame["type"], &frame["event"]].into_iter().filter_map(Value::as_str);
        seen.insert(kind.collect::<Vec<_>>().join(" "));
    }
    Ok(seen)
}

#[tokio::test]
async fn no_request_goes_round_a_guard() -> Result<()> {
    let stage = TestStage::configured(1, 1, SETTINGS).await?;
    let mut leaks = Vec::new();
    for guard in Guard::ALL {
        let seen = seen_despite(&stage, guard).await?;
        if guard == Guard::Nothing {
            for way in
                ["send/body/text", "stream/text", "create_group/name", "set_nickname/nickname", "ask_contact/text"]
            {
                ensure!(seen.contains(&format!("text {way}")), "{way} reaches nobody: {seen:?}");
            }
        }
        leaks.extend(seen.iter().filter(|seen| !guard.allows(seen)).map(|seen| format!("{guard:?}: {seen}")));
    }
    ensure!(leaks.is_empty(), "{leaks:#?}");
    Ok(())
}
