//! `/mail/CODE`: the page that ends mails about missed messages. Mail programs send the same request when their own
//! button is pressed (RFC 8058), so it needs neither a login nor a page of ours.

use std::sync::Arc;

use actix_web::http::StatusCode;
use actix_web::{HttpRequest, HttpResponse, web};
use node_base::net::http::get_or_head;
use serde::Deserialize;

use super::mail_page::{is_chinese, mail_page};
use crate::clients::services::Services;
use crate::people::notify::{UNSUBSCRIBE_PATH, UnsubscribeError};

#[derive(Deserialize)]
struct Choice {
    /// Mails are wanted again.
    #[serde(default)]
    again: Option<String>,
}

pub(super) fn routes(services: &Arc<Services>) -> impl FnOnce(&mut web::ServiceConfig) + use<> {
    let services = services.clone();
    move |config| {
        let asking = services.clone();
        let ask = move |request: HttpRequest, code: web::Path<String>| {
            let is_known = asking.notifier.is_mail_link(&code);
            async move {
                if is_known { page(&request, UnsubscribePage::Ask) } else { page(&request, UnsubscribePage::Unknown) }
            }
        };
        let change = move |request: HttpRequest, code: web::Path<String>, choice: Option<web::Form<Choice>>| {
            let services = services.clone();
            async move {
                let on = choice.is_some_and(|choice| choice.again.is_some());
                match services.notifier.switch_away_mail(&code, on).await {
                    Ok(()) => page(&request, if on { UnsubscribePage::On } else { UnsubscribePage::Off }),
                    Err(UnsubscribeError::UnknownLink) => page(&request, UnsubscribePage::Unknown),
                    Err(UnsubscribeError::Unavailable) => page(&request, UnsubscribePage::Later),
                }
            }
        };
        let resource = web::resource(format!("{UNSUBSCRIBE_PATH}/{{code}}"));
        config.service(resource.route(get_or_head().to(ask)).route(web::post().to(change)));
    }
}

/// What the page says.
#[derive(Clone, Copy)]
enum UnsubscribePage {
    Ask,
    Off,
    On,
    Unknown,
    Later,
}

fn page(request: &HttpRequest, step: UnsubscribePage) -> HttpResponse {
    let words = match (step, is_chinese(request)) {
        (UnsubscribePage::Ask, false) => {
            ["Emails about missed messages", "Do you want to stop these emails?", "Unsubscribe"]
        }
        (UnsubscribePage::Off, false) => {
            ["Unsubscribed", "You will get no more emails about missed messages.", "Subscribe again"]
        }
        (UnsubscribePage::On, false) => {
            ["Emails about missed messages", "You will get these emails again.", "Unsubscribe"]
        }
        (UnsubscribePage::Unknown, false) => {
            ["Unknown link", "This link is not complete. Copy it from the email again.", ""]
        }
        (UnsubscribePage::Later, false) => ["Not done", "This does not work at the moment.", "Try again"],
        (UnsubscribePage::Ask, true) => ["未读消息邮件", "不想再收到此类邮件?", "不再接收"],
        (UnsubscribePage::Off, true) => ["不再接收", "您不会再收到未读消息邮件。", "重新接收"],
        (UnsubscribePage::On, true) => ["未读消息邮件", "您会重新收到此类邮件。", "不再接收"],
        (UnsubscribePage::Unknown, true) => ["链接无效", "链接不完整,请从邮件中重新复制。", ""],
        (UnsubscribePage::Later, true) => ["未完成", "暂时无法处理。", "重试"],
    };
    let status = match step {
        UnsubscribePage::Ask | UnsubscribePage::Off | UnsubscribePage::On => StatusCode::OK,
        UnsubscribePage::Unknown => StatusCode::NOT_FOUND,
        UnsubscribePage::Later => StatusCode::SERVICE_UNAVAILABLE,
    };
    let again =
        if matches!(step, UnsubscribePage::Off) { r#"<input type="hidden" name="again" value="yes">"# } else { "" };
    mail_page(request, status, words, again)
}
