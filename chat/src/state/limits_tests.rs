//! Each limit is filled. One thing is removed and two are added: the second is refused, and all others can be read. The
//! journey `full_limits` has the limits whose things are also copied, exported and erased.

use crate::app::AppCommand;
use crate::command::{ClusterCommand, Command, ConversationCommand, Outcome};
use crate::errors::ErrorCode;
use crate::event::{Life, Relations};
use crate::feed::FeedCommand;
use crate::filter::{FilterAction, FilterCommand, FilterRule};
use crate::group::{GroupChange, JoinMode};
use crate::ids::{AppId, KeyId};
use crate::incident::Sealed;
use crate::limits;
use crate::permission::Permission;
use crate::state::memory::MemoryState;
use crate::state::record::{Burning, Record};
use crate::state::testing::{Shard, app, by, create, group, join, private, rejected, send, user};
use crate::state::{View, key, query};
use crate::webhook::{NewWebhook, WebhookCommand};

struct LimitRow {
    limit: usize,
    add: fn(usize) -> Command,
    /// Removes the thing with number 0, if things of this kind can be removed.
    remove: Option<Command>,
    count: fn(&MemoryState) -> usize,
}

fn id(number: usize) -> KeyId {
    KeyId::new(format!("k{number}")).unwrap()
}

fn of_app(command: AppCommand) -> Command {
    Command::Cluster(ClusterCommand::App { app: app(), command })
}

fn of_group(change: GroupChange) -> Command {
    by("ann", &group(1), ConversationCommand::ChangeGroup { change })
}

fn permit(number: usize, is_empty: bool) -> Command {
    let users = (!is_empty).then(|| user("bob")).into_iter().collect();
    of_group(GroupChange::Permissions { set: format!("set{number}"), may: [Permission::Speak].into(), users })
}

fn rows_of_apps() -> Vec<LimitRow> {
    vec![
        LimitRow {
            limit: limits::APPS - 1,
            add: |n| {
                let command = AppCommand::Create { name: "Shop".to_owned() };
                Command::Cluster(ClusterCommand::App { app: AppId::new(format!("app{n}")).unwrap(), command })
            },
            remove: None,
            count: |state| query::apps(state, limits::APPS).unwrap().len() - 1,
        },
        LimitRow {
            limit: limits::APP_CLIENTS,
            add: |n| of_app(AppCommand::AddClient { client: format!("org.example.a{n}").parse().unwrap() }),
            remove: Some(of_app(AppCommand::RemoveClient { client: "org.example.a0".parse().unwrap() })),
            count: |state| query::app(state, &app()).unwrap().unwrap().clients.len(),
        },
        LimitRow {
            limit: limits::WEBHOOKS,
            add: |n| {
                let url = "https://a.example".to_owned();
                let secret = Sealed::from_static(b"one");
                let webhook = Box::new(NewWebhook { url, events: Vec::new(), texts: true, secret });
                of_app(AppCommand::Webhook { id: id(n), command: WebhookCommand::Add { webhook } })
            },
            remove: Some(of_app(AppCommand::Webhook { id: id(0), command: WebhookCommand::Remove })),
            count: |state| query::webhooks(state, &app()).unwrap().len(),
        },
        LimitRow {
            limit: limits::FILTERS,
            add: |n| {
                let rule = Box::new(FilterRule::Words { words: vec!["spam".to_owned()] });
                of_app(AppCommand::Filter {
                    id: id(n),
                    command: FilterCommand::Set { rule, action: FilterAction::Mask },
                })
            },
            remove: Some(of_app(AppCommand::Filter { id: id(0), command: FilterCommand::Remove })),
            count: |state| query::filters(state, &app()).unwrap().len(),
        },
        LimitRow {
            limit: limits::CONSUMERS,
            add: |n| Command::Feed { app: app(), command: FeedCommand::Follow { consumer: id(n) } },
            remove: Some(Command::Feed { app: app(), command: FeedCommand::Unfollow { consumer: id(0) } }),
            count: |state| query::consumers(state, &app()).unwrap().len(),
        },
        LimitRow {
            limit: limits::JOIN_TOKENS,
            add: |n| {
                Command::Cluster(ClusterCommand::AddJoinToken {
                    secret: [n as u8; 32],
                    expires_ms: 86_400_000,
                    uses: 1,
                })
            },
            remove: None,
            count: |state| (0..=u8::MAX).filter(|n| query::has_join_token(state, &[*n; 32]).unwrap()).count(),
        },
    ]
}

fn rows_of_conversations() -> Vec<LimitRow> {
    vec![
        LimitRow {
            limit: limits::GROUP_REQUESTS,
            add: |n| by(&format!("u{n}"), &group(1), join()),
            remove: Some(by("ann", &group(1), ConversationCommand::AnswerJoin { user: user("u0"), accept: false })),
            count: |state| query::join_requests(state, &app(), &group(1), None, usize::MAX).unwrap().items.len(),
        },
        LimitRow {
            limit: limits::PERMISSION_SETS,
            add: |n| permit(n, false),
            remove: Some(permit(0, true)),
            count: |state| query::group_settings(state, &app(), &group(1)).unwrap().unwrap().permissions.len(),
        },
        LimitRow {
            limit: limits::DELETED_RANGES,
            add: |n| {
                let seq = 2 * n as u64 + 1;
                by("bob", &group(1), ConversationCommand::DeleteForMe { first: seq, last: seq })
            },
            // It joins the first two ranges.
            remove: Some(by("bob", &group(1), ConversationCommand::DeleteForMe { first: 2, last: 2 })),
            count: |state| query::deleted(state, &app(), &group(1), &user("bob")).unwrap().ranges.len(),
        },
        LimitRow {
            limit: limits::BURNING,
            add: |n| {
                let mut command = send(n as u128, "x");
                if let ConversationCommand::Send { relations, .. } = &mut command {
                    let life = Life { expires_in_ms: None, burn: true };
                    *relations = Some(Box::new(Relations { life, ..Relations::default() }));
                }
                by("ann", &private("ann", "bob"), command)
            },
            remove: Some(by("bob", &private("ann", "bob"), ConversationCommand::MarkRead { seq: 1 })),
            count: |state| {
                let stored = state.get(&key::burning(&app(), &private("ann", "bob"))).unwrap().unwrap();
                Burning::from_bytes(&stored).originals.len()
            },
        },
    ]
}

#[test]
fn a_full_limit_refuses_and_loses_nothing() {
    for (row, LimitRow { limit, add, remove, count }) in
        rows_of_apps().into_iter().chain(rows_of_conversations()).enumerate()
    {
        let mut shard = Shard::founded();
        shard.one(of_app(AppCommand::Create { name: "Main".to_owned() }));
        shard.act("ann", &group(1), create("All", &["bob"]));
        shard.one(of_group(GroupChange::Join(JoinMode::Approval)));
        shard.entry((0..2 * limits::DELETED_RANGES + 9).map(|n| by("ann", &group(1), send(n as u128, "x"))).collect());
        let replaced = remove.into_iter().flat_map(|remove| [remove, add(limit)]);
        for command in (0..limit).map(add).chain(replaced) {
            let outcome = shard.one(command.clone());
            assert!(matches!(outcome, Outcome::Applied { duplicate: false, .. }), "{command:?}: {outcome:?}");
        }
        assert_eq!(shard.one(add(limit + 1)), rejected(ErrorCode::LimitReached), "row {row}");
        assert_eq!(count(&shard.state), limit, "row {row}");
    }
}
