//! `campanile push`.

pub(crate) mod args;

use chat::ids::AppId;
use chat::push::{AwayMail, PushCarrier};
use node_base::net::outbound::signing::make_secret;
use node_control::client::AdminError;
use node_control::push::{PushInfo, PushMail, PushTested, PushTexts, SwitchedOffPush};
use node_control::push_credentials::PushCredentials;
use serde_json::{Value, json};

use crate::shared::arguments::OnOff;
use crate::shared::at::AdminTarget;
use crate::shared::files::read_text_file;
use crate::shared::output::table;
use crate::shared::when;
use crate::{Code, CommandFailure, Exit};
use args::PushSubcommand;

const APNS: &str = "https://api.push.apple.com";
const APNS_SANDBOX: &str = "https://api.sandbox.push.apple.com";

pub(super) async fn run(command: PushSubcommand) -> Result<(), CommandFailure> {
    match command {
        PushSubcommand::Web { at, app, contact } => {
            show(&at, &app, at.client()?.set_push(&app, &PushCredentials::Web { contact, key: None }).await)
        }
        PushSubcommand::Apns { at, app, topic, team, key_id, key, sandbox } => {
            let server = if sandbox { APNS_SANDBOX } else { APNS }.to_owned();
            let credentials = PushCredentials::Apns { topic, team, key_id, key: read_text_file(&key)?, server };
            show(&at, &app, at.client()?.set_push(&app, &credentials).await)
        }
        PushSubcommand::Fcm { at, app, service_account } => {
            let credentials = fcm_credentials(&read_text_file(&service_account)?).ok_or_else(|| {
                let message = format!("{} is not the key of a service account", service_account.display());
                CommandFailure::new(Code::File, Exit::Configuration, message)
            })?;
            show(&at, &app, at.client()?.set_push(&app, &credentials).await)
        }
        PushSubcommand::Backend { at, app, url } => {
            let no_random_bytes =
                || CommandFailure::new(Code::File, Exit::Failed, "cannot get random bytes from the system");
            let secret = make_secret().ok_or_else(no_random_bytes)?;
            let credentials = PushCredentials::Backend { url, secret: secret.to_string() };
            at.client()?.set_push(&app, &credentials).await?;
            at.print(&json!({ "secret": *secret }), || {
                format!("{}\nthis secret signs the calls, and is shown only once", *secret)
            })
        }
        PushSubcommand::Show { at, app } => show(&at, &app, at.client()?.push(&app).await),
        PushSubcommand::On { at, app } => show(&at, &app, at.client()?.enable_push(&app).await),
        PushSubcommand::Texts { at, app, texts } => {
            show(&at, &app, at.client()?.set_push_texts(&app, &PushTexts { on: texts == OnOff::On }).await)
        }
        PushSubcommand::Mail { at, app, after, link, off: _ } => {
            let mail = after.map(|after_ms| AwayMail { after_ms, link });
            show(&at, &app, at.client()?.set_push_mail(&app, &PushMail { mail }).await)
        }
        PushSubcommand::Remove { at, app, carrier } => {
            show(&at, &app, at.client()?.remove_push(&app, &name(carrier.into())).await)
        }
        PushSubcommand::Test { at, app, user } => {
            let tested = at.client()?.test_push(&app, &user).await?;
            at.print(&tested, || match tested.is_empty() {
                true => format!("{user} has no device with notifications"),
                false => devices(&tested),
            })
        }
    }
}

fn fcm_credentials(text: &str) -> Option<PushCredentials> {
    let account: Value = serde_json::from_str(text).ok()?;
    let field = |name: &str| account[name].as_str().map(str::to_owned);
    Some(PushCredentials::Fcm {
        project_id: field("project_id")?,
        client_email: field("client_email")?,
        private_key: field("private_key")?,
        token_uri: field("token_uri")?,
        server: "https://fcm.googleapis.com".to_owned(),
    })
}

fn name(carrier: PushCarrier) -> &'static str {
    match carrier {
        PushCarrier::Web => "web",
        PushCarrier::Apns => "apns",
        PushCarrier::Fcm => "fcm",
        PushCarrier::Backend => "backend",
    }
}

fn switched_off(off: &SwitchedOffPush) -> String {
    let carriers = off.carriers.iter().map(|carrier| format!("notifications by {}", name(*carrier)));
    let mail = off.mail.iter().map(|mail| format!("mail to users who are away for {}", when::span(mail.after_ms)));
    let what: Vec<String> = carriers.chain(mail).collect();
    format!("off since the cluster was restored from a backup: {}", what.join(", "))
}

fn show(at: &AdminTarget, app: &AppId, push: Result<PushInfo, AdminError>) -> Result<(), CommandFailure> {
    let push = push?;
    at.print(&push, || describe(&push, app, &at.options()))
}

fn describe(push: &PushInfo, app: &AppId, options: &str) -> String {
    let mail = push.mail.iter().map(|mail| format!("mail to users who are away for {}", when::span(mail.after_ms)));
    let mut lines: Vec<String> = mail.collect();
    if !push.off.is_empty() {
        lines.push(format!("{}\nnext: campanile push on{options} {app}", switched_off(&push.off)));
    }
    if push.carriers.is_empty() {
        if push.off.is_empty() {
            lines.push("no notifications are sent to devices\nnext: campanile push --help".to_owned());
        }
        return lines.join("\n");
    }
    let carriers: Vec<&str> = push.carriers.iter().map(|carrier| name(*carrier)).collect();
    lines.push(format!("notifications: {}", carriers.join(", ")));
    let texts = match push.texts {
        true if push.carriers.contains(&PushCarrier::Backend) => {
            "they include the text of messages, encrypted for the device; your backend can read it if the device has no keys"
        }
        true => "they include the text of messages, encrypted for the device",
        false => "they do not include the text of messages",
    };
    lines.push(texts.to_owned());
    lines.extend(push.web_key.as_ref().map(|key| format!("key of the app for browsers: {key}")));
    lines.join("\n")
}

fn devices(tested: &[PushTested]) -> String {
    let mut rows = vec![["DEVICE", "CARRIER", "ANSWER"].map(str::to_owned).to_vec()];
    rows.extend(
        tested.iter().map(|one| vec![one.device.to_string(), name(one.carrier).to_owned(), one.answer.clone()]),
    );
    table(&rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_accounts_key_is_read_as_google_writes_it() {
        let file = r#"{"type": "service_account", "project_id": "p", "private_key_id": "1", "private_key": "PEM",
            "client_email": "a@p.iam.gserviceaccount.com", "client_id": "2", "token_uri": "https://oauth2.googleapis.com/token"}"#;
        let Some(PushCredentials::Fcm { project_id, token_uri, .. }) = fcm_credentials(file) else { panic!() };
        assert_eq!((project_id.as_str(), token_uri.as_str()), ("p", "https://oauth2.googleapis.com/token"));
        assert!(fcm_credentials("{}").is_none() && fcm_credentials("PEM").is_none());
    }
}
