//! `campanile hooks`.

pub(crate) mod args;
mod listen;

use std::net::IpAddr;
use std::time::{SystemTime, UNIX_EPOCH};

use chat::webhook::WebhookOff;
use node_base::net::outbound::is_public_address;
use node_control::webhooks::{
    AddWebhook, CallResult, CreatedWebhook, Delivery, EventOutcome, MoveWebhook, NewIncomingHook, Replay, WebhookInfo,
};
use serde_json::json;

use crate::group::group_ids;
use crate::shared::at::AdminTarget;
use crate::shared::files::load_config;
use crate::shared::output::{eprint, table, warn_nothing_removed};
use crate::shared::when;
use crate::{Code, CommandFailure, Exit};
use args::{HookTarget, HooksSubcommand, IncomingSubcommand};

pub(super) async fn run(command: HooksSubcommand) -> Result<(), CommandFailure> {
    match command {
        HooksSubcommand::Add { hook: HookTarget { at, app, id }, url, events, texts, own_messages } => {
            let wanted = AddWebhook { id, url, events, texts, own_messages };
            let made = at.client()?.add_webhook(&app, &wanted).await?;
            show_secret(&at, &made, &format!("\nnext: campanile hooks test{} {app} {}", at.options(), made.id))?;
            if !at.json
                && let Some(ip) = private_address(&wanted.url).filter(|ip| !is_allowed_for_all_apps(&at, *ip))
            {
                eprint(format!("warning: {ip} is not public: nodes call it only if [outbound] private allows it"));
            }
            Ok(())
        }
        HooksSubcommand::List { at, app } => {
            let all = at.client()?.list_webhooks(&app).await?;
            at.print(&all, || {
                if all.is_empty() {
                    return format!("app {app} has no webhooks\nnext: campanile hooks add --help");
                }
                let is_restored =
                    |hook: &&WebhookInfo| hook.off.as_ref().is_some_and(|off| off.why == WebhookOff::Restored);
                let restored = all.iter().filter(is_restored);
                let next = restored.map(|hook| format!("\nnext: campanile hooks on{} {app} {}", at.options(), hook.id));
                list(&all) + &next.collect::<String>()
            })
        }
        HooksSubcommand::Test(hook) => {
            show_call(&hook, hook.at.client()?.patient().test_webhook(&hook.app, &hook.id).await?)
        }
        HooksSubcommand::Deliveries(hook) => {
            let all = hook.at.client()?.webhook_deliveries(&hook.app, &hook.id).await?;
            hook.at.print(&all, || deliveries(&all))
        }
        HooksSubcommand::Replay { hook, since, conversation, seq } => {
            let what = match (conversation, seq) {
                (Some(conversation), Some(seq)) => Replay::Event { conversation, seq },
                _ => Replay::SinceMs(now_ms().saturating_sub(since.unwrap_or_default())),
            };
            show_call(&hook, hook.at.client()?.patient().replay_webhook(&hook.app, &hook.id, &what).await?)
        }
        HooksSubcommand::Rotate(hook) => {
            let made = hook.at.client()?.rotate_webhook(&hook.app, &hook.id).await?;
            show_secret(&hook.at, &made, "")
        }
        HooksSubcommand::On(hook) => {
            hook.at.client()?.enable_webhook(&hook.app, &hook.id).await?;
            show_done(&hook, "is enabled, and continues where it stopped")
        }
        HooksSubcommand::Off(hook) => {
            hook.at.client()?.disable_webhook(&hook.app, &hook.id).await?;
            show_done(&hook, "is disabled; its events are kept for four days")
        }
        HooksSubcommand::Remove(hook) => {
            let admin = hook.at.client()?;
            // The role `security` may remove webhooks, but not list them.
            let before = admin.list_webhooks(&hook.app).await;
            admin.remove_webhook(&hook.app, &hook.id).await?;
            if before.is_ok_and(|all| all.iter().all(|known| known.id != hook.id)) {
                warn_nothing_removed(&hook.app, "webhook", &hook.id);
                return show_done(&hook, "did not exist");
            }
            show_done(&hook, "is removed")
        }
        HooksSubcommand::Move { hook, url } => {
            let admin = hook.at.client()?;
            admin.move_webhook(&hook.app, &hook.id, &MoveWebhook { url }).await?;
            let is_off = admin.list_webhooks(&hook.app).await?.iter().any(|it| it.id == hook.id && it.off.is_some());
            let (state, verb) = if is_off { (", but is disabled", "on") } else { ("", "test") };
            let next = format!("next: campanile hooks {verb}{} {} {}", hook.at.options(), hook.app, hook.id);
            show_done(&hook, &format!("has the new address{state}\n{next}"))
        }
        HooksSubcommand::Incoming(command) => incoming(command).await,
        HooksSubcommand::Listen(args) => listen::run(args).await,
    }
}

async fn incoming(command: IncomingSubcommand) -> Result<(), CommandFailure> {
    match command {
        IncomingSubcommand::Add { at, app, group, name } => {
            let group = group_ids(&at, &app, &[group]).await?[0];
            let made = at.client()?.add_incoming_hook(&app, &NewIncomingHook { group, name }).await?;
            at.print(&made, || {
                format!(
                    "{}\nincoming webhook {}: the address is shown only once, and anyone who has it can post\n\
                     next: paste it where a tool asks for a Slack webhook URL",
                    *made.url, made.id
                )
            })
        }
        IncomingSubcommand::List { at, app } => {
            let mut keys = at.client()?.app(&app).await?.api_keys;
            keys.retain(|key| key.posts_to.is_some());
            at.print(&keys, || {
                if keys.is_empty() {
                    return format!("app {app} has no incoming webhooks\nnext: campanile hooks incoming add --help");
                }
                let mut rows = vec![["ID", "NAME", "ENDS IN", "GROUP", "MADE BY"].map(str::to_owned).to_vec()];
                for key in &keys {
                    let group = key.posts_to.map(|group| group.0.to_string()).unwrap_or_default();
                    let stopped = if key.is_stopped { " (STOPPED: its creator no longer has permission)" } else { "" };
                    let maker = format!("{}{stopped}", key.made_by.as_deref().unwrap_or("unknown"));
                    rows.push(vec![key.id.to_string(), key.name.clone(), key.last4.clone(), group, maker]);
                }
                table(&rows)
            })
        }
        IncomingSubcommand::Remove { at, app, id } => {
            at.client()?.remove_incoming_hook(&app, &id).await?;
            at.print(&json!({ "done": true }), || format!("incoming webhook {id} of app {app} is removed"))
        }
    }
}

/// A name is not looked up, because the nodes may get another answer.
fn private_address(url: &str) -> Option<IpAddr> {
    let url = reqwest::Url::parse(url).ok()?;
    let ip: IpAddr = url.host_str()?.trim_matches(['[', ']']).parse().ok()?;
    (!is_public_address(ip)).then_some(ip)
}

fn is_allowed_for_all_apps(at: &AdminTarget, ip: IpAddr) -> bool {
    let Some(config) = at.config.as_deref().and_then(|file| load_config(file).ok()) else { return false };
    config.outbound.private.as_ref().unwrap_or(&config.notify.private).iter().any(|network| network.contains(&ip))
}

fn show_done(HookTarget { at, app, id }: &HookTarget, what: &str) -> Result<(), CommandFailure> {
    at.print(&json!({ "done": true }), || format!("webhook {id} of app {app} {what}"))
}

/// Prints all in one write, so that `| head -1`, which takes the secret, cannot make a later one fail.
fn show_secret(at: &AdminTarget, made: &CreatedWebhook, notes: &str) -> Result<(), CommandFailure> {
    at.print(&json!({ "id": made.id, "secret": *made.secret, "own_messages": made.own_messages }), || {
        format!("{}\nthis secret signs the calls of webhook {}, and is shown only once{notes}", *made.secret, made.id)
    })
}

/// Fails if the receiver did not accept the call, so that scripts notice.
fn show_call(hook: &HookTarget, CallResult { taken, answer }: CallResult) -> Result<(), CommandFailure> {
    if !taken {
        return Err(CommandFailure::new(Code::Webhook, Exit::Failed, answer));
    }
    hook.at.print(&json!({ "taken": taken, "answer": answer }), || format!("accepted: {answer}"))
}

fn list(all: &[WebhookInfo]) -> String {
    let titles = ["WEBHOOK", "EVENTS", "TEXTS", "STATE", "ADDRESS", "OWN MESSAGES"];
    let mut rows = vec![titles.map(str::to_owned).to_vec()];
    rows.extend(all.iter().map(|hook| {
        let events = if hook.events.is_empty() { "all".to_owned() } else { hook.events.join(" ") };
        let yes_or_no = |included: bool| if included { "yes" } else { "no" }.to_owned();
        let texts = yes_or_no(hook.texts);
        vec![hook.id.to_string(), events, texts, state(hook), hook.url.clone(), yes_or_no(hook.own_messages)]
    }));
    table(&rows)
}

fn state(hook: &WebhookInfo) -> String {
    match (&hook.off, hook.failing_since_ms, hook.waiting) {
        (Some(off), ..) => {
            let why = match off.why {
                WebhookOff::ByHand => "by hand",
                WebhookOff::Failing => "deliveries failed for three days",
                WebhookOff::Gone => "it answered 410 Gone",
                WebhookOff::Restored => "the cluster was restored",
            };
            format!("off since {} {}: {why}", when::day(off.since_ms), when::clock(off.since_ms))
        }
        (None, Some(since_ms), waiting) => {
            format!("failing for {}, {waiting} waiting", when::span(now_ms().saturating_sub(since_ms)))
        }
        (None, None, 0) => "up to date".to_owned(),
        (None, None, waiting) => format!("{waiting} waiting"),
    }
}

fn deliveries(all: &[Delivery]) -> String {
    if all.is_empty() {
        return "there are no events for this webhook yet".to_owned();
    }
    let mut rows =
        vec![["UTC", "EVENT", "STATE", "CONVERSATION OR USER", "SEQ", "WEBHOOK-ID"].map(str::to_owned).to_vec()];
    rows.extend(all.iter().map(|delivery| {
        let state = match delivery.state {
            EventOutcome::Taken => "taken",
            EventOutcome::Waiting => "waiting",
            EventOutcome::Failing => "failing",
        };
        let time = format!("{} {}", when::day(delivery.time_ms), when::clock(delivery.time_ms));
        let conversation =
            delivery.user.as_ref().map_or_else(|| delivery.conversation.to_string(), ToString::to_string);
        vec![time, delivery.kind.clone(), state.to_owned(), conversation, delivery.seq.to_string(), delivery.id.clone()]
    }));
    table(&rows)
}

fn now_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_millis().try_into().unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use chat::ids::KeyId;
    use node_control::webhooks::OffInfo;

    use super::*;

    #[test]
    fn a_private_address_is_recognized_without_a_lookup() {
        assert!(private_address("http://127.0.0.1:3000/x").is_some() && private_address("https://[::1]/").is_some());
        assert_eq!(private_address("https://a.example/x"), None);
    }

    #[test]
    fn a_list_says_how_each_webhook_does() {
        let id = KeyId::new("orders").unwrap();
        let hook = WebhookInfo {
            id,
            url: "https://a.example/x".to_owned(),
            events: Vec::new(),
            texts: false,
            own_messages: false,
            created_ms: 0,
            off: None,
            waiting: 0,
            failing_since_ms: None,
        };
        let off = Some(OffInfo { since_ms: 1_798_761_599_000, why: WebhookOff::Gone });
        assert_eq!(state(&hook), "up to date");
        assert_eq!(state(&WebhookInfo { waiting: 3, ..hook.clone() }), "3 waiting");
        assert_eq!(state(&WebhookInfo { off, ..hook.clone() }), "off since 2026-12-31 23:59:59: it answered 410 Gone");
        assert!(list(&[hook]).contains("orders   all     no     up to date  https://a.example/x  no"));
    }
}
