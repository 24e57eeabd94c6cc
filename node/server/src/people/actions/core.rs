//! Translates a playbook's step into work for this product. Pure.

use chat::containment::{Contained, LogPart, LoginScope, NEW_DEVICES_ONLY, step_name};
use chat::ids::{AppId, DeviceId, KeyId, NodeId, UserId};
use chat::limits;
use node_auth::Identity;
use security::data::Millis;
use security::playbook::decide::STRANGER_LOGINS;
use security::playbook::{Context, EffectKey, PlaybookEffect, Verb};
use security::response::ActionError;

use super::target::{StepInput, api_key, app, client, conversation, group, key, link, net, node, staff, user};
use crate::people::access::Intrusion;
use crate::people::notify::parse_login;

/// Time for which a node leads nothing after its leadership was moved elsewhere, in milliseconds.
const REST_MS: u64 = 3_600_000;

/// Rules see an attack within this time, in milliseconds.
const BEFORE_ALERT_MS: u64 = 3_600_000;
/// A login has the time of its node, and a device that of its shard's leader. In milliseconds.
const CLOCKS_APART_MS: u64 = 1_000;

/// The work of a step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct StepPlan {
    pub(super) work: ActionWork,
    /// The reason for operators, as the cluster's state records it.
    pub(super) reason: String,
    pub(super) check: Check,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ActionWork {
    /// Containment measures that are in force on every node until they are released or expire.
    Contain { measures: Vec<Contained>, for_ms: u64 },
    /// The logins of devices that these users have got in the attack end. Only the cluster knows the devices.
    Evict(Vec<Intrusion>),
    /// These nodes get a new key and certificate.
    Renew(Vec<NodeId>),
    /// Checks that the app has another key for signing tokens than these.
    CheckReplaced(Vec<(AppId, KeyId)>),
    /// These nodes leave the cluster permanently.
    Remove(Vec<NodeId>),
}

/// An additional condition for the step to count as done. In any case every node must have applied it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Check {
    Nothing,
    /// No node has a session left that the step ends.
    NoOpenSockets,
    /// The nodes are voters of no shard.
    NotAMember,
}

/// The author that the cluster's state records for a step. It is the same for every attempt.
pub(super) fn author_of(key: &EffectKey) -> String {
    let (incident, playbook, step, _) = key.once();
    step_name(incident, playbook, step)
}

/// The reason why this module does not carry out the verb. `None` if it does.
pub fn unsupported_reason(verb: Verb) -> Option<&'static str> {
    Some(match verb {
        Verb::KeyDestroy | Verb::ReportSubmit => "only an operator does this, never a playbook",
        Verb::EvidenceSnapshot
        | Verb::SearchPivot
        | Verb::NotifyUser
        | Verb::NotifyAnnounce
        | Verb::NotifyController
        | Verb::Page
        | Verb::ReportDraft
        | Verb::TaskCreate => "other modules collect evidence, notify and report",
        _ => return None,
    })
}

pub(super) fn plan_step(effect: &PlaybookEffect, context: &Context) -> Result<StepPlan, ActionError> {
    let input = StepInput { action: &effect.action, context };
    let work = plan_work(&input, effect.ttl_ms)?;
    if let ActionWork::Contain { measures, .. } = &work
        && let Some(invalid) = measures.iter().find(|what| !what.is_valid())
    {
        let wrong = serde_json::to_string(invalid).unwrap_or_default();
        return Err(ActionError(format!("{wrong} is too wide, or cannot be contained")));
    }
    let case = input.argument("case").map(|case| format!(", case {case}")).unwrap_or_default();
    let devices = match input.argument("devices") {
        None | Some("all") => "",
        Some("new") => NEW_DEVICES_ONLY,
        Some(other) => return Err(ActionError(format!("devices {other:?}: expected new or all"))),
    };
    let reason =
        format!("{}{devices}{case}", effect.action.verb.name()).chars().take(limits::REASON_BYTES / 4).collect();
    Ok(StepPlan { work, reason, check: check(effect.action.verify.as_deref())? })
}

fn check(verify: Option<&str>) -> Result<Check, ActionError> {
    match verify {
        // The step itself checks that another key can sign.
        None | Some("new_key_signs") => Ok(Check::Nothing),
        Some("no_open_sockets") => Ok(Check::NoOpenSockets),
        Some("not_a_member") => Ok(Check::NotAMember),
        Some(other) => Err(ActionError(format!("{other:?} cannot be verified"))),
    }
}

fn plan_work(input: &StepInput<'_>, ttl_ms: Option<u64>) -> Result<ActionWork, ActionError> {
    let contain = |measures, default_ms| {
        let for_ms = ttl_ms.unwrap_or(default_ms).clamp(1, limits::CONTAINMENT_MS_MAX);
        ActionWork::Contain { measures, for_ms }
    };
    match input.action.verb {
        Verb::SessionKill if input.argument("scope") == Some("intruder") => {
            // Nobody has looked at it, so an older device is left alone, even if it was at the attacker's address.
            let from_ms = shortly_before_alerts_ms(input.context);
            let recent = |(app, user)| {
                let found = intrusion(Identity { app, user }, input.context);
                Intrusion { since_ms: found.since_ms.max(from_ms), ..found }
            };
            Ok(ActionWork::Evict(input.read_targets(user, recent)?))
        }
        Verb::KeyRotate => rotate(input),
        Verb::NodeRemove => Ok(ActionWork::Remove(input.read_targets(node, |node| node)?)),
        Verb::LeaderTransfer => Ok(contain(input.read_targets(node, |node| Contained::NodeResting { node })?, REST_MS)),
        _ => Ok(contain(measures(input)?, limits::CONTAINMENT_MS_MAX)),
    }
}

fn shortly_before_alerts_ms(context: &Context) -> u64 {
    context.alerts.iter().map(|alert| alert.at_ms).min().unwrap_or_default().saturating_sub(BEFORE_ALERT_MS)
}

/// The stranger's stay in an account, from the first login that a search has found.
pub(super) fn intrusion(identity: Identity, context: &Context) -> Intrusion {
    let results = context.values.iter().filter(|(name, _)| name.rsplit('.').next() == Some(STRANGER_LOGINS));
    let logins: Vec<_> = results.flat_map(|(_, logins)| logins).filter_map(|login| parse_login(login)).collect();
    let own = logins.iter().filter(|(user, _)| user == identity.user.as_str()).map(|(_, login)| login.time_ms).min();
    // A long list of logins was cut, and a rule may know of a login that no search finds.
    let earliest = || logins.iter().map(|(_, login)| login.time_ms).fold(shortly_before_alerts_ms(context), u64::min);
    Intrusion { identity, since_ms: own.unwrap_or_else(earliest).saturating_sub(CLOCKS_APART_MS), own_device: None }
}

/// One line for each verb.
fn measures(input: &StepInput<'_>) -> Result<Vec<Contained>, ActionError> {
    match input.action.verb {
        Verb::SessionKill => session_measures(input),
        Verb::AccountLock => input.read_targets(user, |(app, user)| Contained::AccountLocked { app, user }),
        Verb::AccountMute => input.read_targets(user, |(app, user)| Contained::AccountMuted { app, user }),
        Verb::AccountReadOnly => input.read_targets(user, |(app, user)| Contained::AccountReadOnly { app, user }),
        Verb::AccountChallenge => input.read_targets(user, |(app, user)| Contained::AccountChallenged { app, user }),
        Verb::AccountThrottle => input.read_targets(user, |(app, user)| Contained::AccountThrottled { app, user }),
        Verb::PasswordForceReset => input.read_targets(user, |(app, user)| Contained::PasswordReset { app, user }),
        Verb::TokenRevokeBefore => token_measures(input),
        Verb::NetBlock => input.read_targets(net, |net| Contained::NetBlocked { net }),
        Verb::NetThrottle => input.read_targets(net, |net| Contained::NetThrottled { net }),
        Verb::NetChallenge => input.read_targets(net, |net| Contained::NetChallenged { net }),
        Verb::GroupQuarantine => {
            input.read_targets(group, |(app, conversation)| Contained::GroupQuarantined { app, conversation })
        }
        Verb::GroupSlowMode => {
            let Millis(interval_ms) =
                Millis::parse(input.argument("interval").unwrap_or("10s")).map_err(ActionError)?;
            input.read_targets(group, |(app, conversation)| Contained::GroupSlowed { app, conversation, interval_ms })
        }
        Verb::AppDeny => {
            input.read_targets(client, |(package, signature)| Contained::ClientDenied { package, signature })
        }
        Verb::TenantFreeze => match input.argument("what").unwrap_or("all") {
            "all" => input.read_targets(app, |app| Contained::AppFrozen { app }),
            "writes" => input.read_targets(app, |app| Contained::AppReadOnly { app }),
            "logins" => input.read_targets(app, |app| Contained::AppClosed { app }),
            other => Err(ActionError(format!("what {other:?}: expected writes, logins or all"))),
        },
        Verb::ApikeyDisable => input.read_targets(api_key, |(app, key)| Contained::ApiKeyDisabled { app, key }),
        Verb::NodeIsolate => input.read_targets(node, |node| Contained::NodeIsolated { node }),
        Verb::StaffSuspend => input.read_targets(staff, |name| Contained::StaffSuspended { name }),
        Verb::LogRaiseLevel => log_measures(input),
        Verb::LegalHold => input.read_targets(conversation, |(app, held)| match held {
            Ok(conversation) => Contained::ConversationKept { app, conversation },
            Err(user) => Contained::UserKept { app, user },
        }),
        Verb::LinkBlock => input.read_targets(link, |(app, host)| Contained::LinkBlocked { app, host }),
        Verb::ActHold => input.read_targets(user, |(app, user)| Contained::ExportsPaused { app, user: Some(user) }),
        Verb::ExportPause => input.read_targets(app, |app| Contained::ExportsPaused { app, user: None }),
        verb => {
            let reason = unsupported_reason(verb).unwrap_or("not supported");
            Err(ActionError(format!("{}: {reason}", verb.name())))
        }
    }
}

fn session_measures(input: &StepInput<'_>) -> Result<Vec<Contained>, ActionError> {
    let end_logins = |(app, whose)| Contained::LoginsEnded { app, whose };
    match input.argument("scope").unwrap_or("user") {
        "user" => input.read_targets(user, |(app, user)| end_logins((app, LoginScope::User(user)))),
        "app" => input.read_targets(app, |app| end_logins((app, LoginScope::Everybody))),
        "session" => input.read_targets(session, end_logins),
        // Tokens name no device, but each login does: the logins of a session's device are one family.
        "device" | "token_family" => input.read_targets(device, end_logins),
        other => {
            Err(ActionError(format!("scope {other:?}: expected session, device, token_family, intruder, user or app")))
        }
    }
}

fn session(text: &str, input: &StepInput<'_>) -> Result<(AppId, LoginScope), String> {
    let (app, name) = input.split_app(text)?;
    Ok((app, LoginScope::Session(name.to_owned())))
}

/// Reads `app/user/device`, or a session whose user and device are in the alert. If the alert has no device, or
/// several, all devices of the user are meant.
fn device(text: &str, input: &StepInput<'_>) -> Result<(AppId, LoginScope), String> {
    let parts: Vec<&str> = text.split('/').collect();
    // The alerts of one attack may name sessions of several users.
    let alert = input.alert_with("alert.sessions", text);
    let value = |name: &str| {
        let first = alert.get(name).and_then(|values| values.first());
        first.map(String::as_str).ok_or_else(|| format!("the alert has no {name}: write app/user/device"))
    };
    let (app, user, device) = match parts[..] {
        [app, user, device] => (app, user, Some(device)),
        _ => {
            let devices = alert.get("alert.devices").map(Vec::as_slice).unwrap_or_default();
            let device = if let [device] = devices { Some(device.as_str()) } else { None };
            (value("alert.app")?, value("alert.subjects")?, device)
        }
    };
    let to_text = |error: chat::ids::IdError| error.to_string();
    let app = AppId::new(app).map_err(to_text)?;
    let user = UserId::new(user).map_err(to_text)?;
    Ok(match device {
        Some(device) => (app, LoginScope::Device(user, DeviceId::new(device).map_err(to_text)?)),
        None => (app, LoginScope::User(user)),
    })
}

fn keys(input: &StepInput<'_>, argument: &str) -> Result<Vec<KeyId>, ActionError> {
    let keys = input.action.args.get(argument).map(Vec::as_slice).unwrap_or_default();
    keys.iter().map(|text| key(text)).collect::<Result<_, _>>().map_err(ActionError)
}

/// Tokens that one of the keys signed, or all tokens if no key is named.
fn token_measures(input: &StepInput<'_>) -> Result<Vec<Contained>, ActionError> {
    let before_ms = match input.argument("before") {
        None | Some("now") => None,
        Some(text) => Some(
            text.parse().map_err(|_| ActionError(format!("before {text:?}: expected Unix milliseconds, or now")))?,
        ),
    };
    let keys: Vec<Option<KeyId>> = keys(input, "kid")?.into_iter().map(Some).collect();
    let keys = if keys.is_empty() { vec![None] } else { keys };
    let of_app = |app: AppId| {
        let whose = |key: &Option<KeyId>| LoginScope::Tokens { key: key.clone(), before_ms };
        keys.iter().map(|key| Contained::LoginsEnded { app: app.clone(), whose: whose(key) }).collect::<Vec<_>>()
    };
    Ok(input.read_targets(app, of_app)?.into_iter().flatten().collect())
}

fn log_measures(input: &StepInput<'_>) -> Result<Vec<Contained>, ActionError> {
    let parts = match input.argument("part") {
        None => vec![LogPart::Clients, LogPart::Cluster, LogPart::Security],
        Some("clients") => vec![LogPart::Clients],
        Some("cluster") => vec![LogPart::Cluster],
        Some("security") => vec![LogPart::Security],
        Some(other) => return Err(ActionError(format!("part {other:?}: expected clients, cluster or security"))),
    };
    Ok(parts.into_iter().map(|part| Contained::LogRaised { part }).collect())
}

fn rotate(input: &StepInput<'_>) -> Result<ActionWork, ActionError> {
    match input.argument("kind").unwrap_or("node") {
        "node" => Ok(ActionWork::Renew(input.read_targets(node, |node| node)?)),
        // Private keys belong to the app's backend. The cluster can only check that there is another key.
        "token" | "app" => Ok(ActionWork::CheckReplaced(input.read_targets(api_key, |key| key)?)),
        other => Err(ActionError(format!("kind {other:?}: expected node, token or app"))),
    }
}
