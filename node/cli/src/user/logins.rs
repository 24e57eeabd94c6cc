//! `campanile user reset | devices | log-out | allow-device`: for users who have forgotten the password or lost a device.

use chat::ids::DeviceId;
use node_base::quoting::shell_quoted;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::CommandFailure;
use crate::shared::named_user::UserTarget;
use crate::shared::output::{eprint, table};
use crate::shared::when::{day, time};

/// A password that the user has to replace.
#[derive(Debug, Serialize, Deserialize)]
struct FirstPassword {
    password: String,
    until_ms: u64,
    link: String,
    mailed: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    mail_problem: Option<String>,
}

/// A device as the node describes it.
#[derive(Debug, Serialize, Deserialize)]
struct DeviceInfo {
    id: DeviceId,
    platform: String,
    name: String,
    first_seen_ms: u64,
    last_login_ms: u64,
    #[serde(default)]
    online: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    place: Option<String>,
    #[serde(default)]
    logged_out: bool,
}

#[derive(Debug, Serialize, Deserialize)]
struct DeviceList {
    devices: Vec<DeviceInfo>,
}

/// Gives a user a new password, which the user has to replace at the next login.
pub(crate) async fn reset(target: &UserTarget, mail: bool) -> Result<(), CommandFailure> {
    let UserTarget { at, app, user } = target;
    // The node may wait for a mail server, and the new password is in its response.
    let admin = at.client()?.patient();
    let first: FirstPassword = admin.reset_password(app, user, &json!({ "mail": mail })).read_as().await?;
    at.print(&first, || {
        let mut lines = vec![format!("user {user} has a new password, and is logged out everywhere")];
        match &first.mail_problem {
            _ if first.mailed => lines.push("the link was sent by email".to_owned()),
            Some(problem) => lines.push(format!("the link was not sent by email: {problem}")),
            None => {}
        }
        // The caller's role may not see it.
        if first.password.is_empty() {
            return lines.join("\n");
        }
        lines.push(format!("password: {}", first.password));
        lines.push(format!("link:     {}", first.link));
        lines.push(format!(
            "next: give {user} one of them. {user} can use it to choose a password until {}",
            day(first.until_ms)
        ));
        lines.join("\n")
    })
}

/// Lists a user's devices.
pub(crate) async fn devices(target: &UserTarget) -> Result<(), CommandFailure> {
    let UserTarget { at, app, user } = target;
    let list: DeviceList = at.client()?.user_devices(app, user).read_as().await?;
    at.print(&list, || {
        if list.devices.is_empty() {
            return format!("user {user} of app {app} has not logged in on any device");
        }
        let mut rows = vec![["DEVICE", "NAME", "PLATFORM", "PLACE", "LAST LOGIN", ""].map(str::to_owned).to_vec()];
        rows.extend(list.devices.iter().map(|device| {
            let state = match device {
                DeviceInfo { logged_out: true, .. } => "logged out",
                DeviceInfo { online: true, .. } => "online",
                _ => "",
            };
            let place = device.place.clone().unwrap_or_default();
            let last = time(device.last_login_ms);
            vec![device.id.to_string(), device.name.clone(), device.platform.clone(), place, last, state.to_owned()]
        }));
        let user = shell_quoted(user);
        let next = format!("next: campanile user log-out{} --app {app} {user} --device DEVICE", at.options());
        format!("{}\n{next} keeps a lost device out", table(&rows))
    })
}

/// Nodes accept any id. With a misspelt one, or with a device's name, a lost device would stay logged in unnoticed.
async fn warn_if_unknown(target: &UserTarget, device: &DeviceId) -> Result<(), CommandFailure> {
    let UserTarget { at, app, user } = target;
    let list: Result<DeviceList, _> = at.client()?.user_devices(app, user).read_as().await;
    if list.is_ok_and(|list| list.devices.iter().all(|known| known.id != *device)) {
        eprint(format!("warning: user {user} has no device {device}: campanile user devices lists the ids"));
    }
    Ok(())
}

/// Ends a user's sessions, or keeps one device out until it is allowed again.
pub(crate) async fn log_out(target: &UserTarget, device: Option<&DeviceId>) -> Result<(), CommandFailure> {
    let UserTarget { at, app, user } = target;
    if let Some(device) = device {
        warn_if_unknown(target, device).await?;
    }
    let body = json!({ "device": device, "keep_out": device.is_some() });
    at.client()?.revoke_logins(app, user, &body).await?;
    at.print(&json!({ "app": app, "user": user, "done": true }), || match device {
        Some(device) => {
            let allow = format!("campanile user allow-device{} --app {app}", at.options());
            let command = format!("{allow} {} {}", shell_quoted(user), shell_quoted(device));
            format!("device {device} of user {user} is logged out, and cannot log in\nnext: {command} lets it in again")
        }
        None => format!("user {user} of app {app} is logged out on all devices, and can log in again"),
    })
}

/// Lets a device log in again.
pub(crate) async fn allow_device(target: &UserTarget, device: &DeviceId) -> Result<(), CommandFailure> {
    let UserTarget { at, app, user } = target;
    warn_if_unknown(target, device).await?;
    at.client()?.allow_device(app, user, &json!({ "device": device })).await?;
    at.print(&json!({ "app": app, "user": user, "done": true }), || {
        format!("device {device} of user {user} can log in again")
    })
}
