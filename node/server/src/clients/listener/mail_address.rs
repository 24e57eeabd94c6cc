//! `/mail/address/CODE`: the page that confirms a new mail address, or undoes the change.

use std::sync::Arc;

use actix_web::http::StatusCode;
use actix_web::{HttpRequest, HttpResponse, web};
use chat::errors::ErrorCode;
use node_base::net::http::get_or_head;

use super::mail_page::{is_chinese, mail_page};
use crate::clients::services::Services;
use crate::people::access::{ADDRESS_PATH, AddressLinkKind};
use crate::providers::visitor_of;

/// What the page says.
#[derive(Clone, Copy)]
enum AddressPage {
    Ask(AddressLinkKind),
    Done(AddressLinkKind),
    Ended,
    Taken,
    Later,
}

pub(super) fn routes(services: &Arc<Services>) -> impl FnOnce(&mut web::ServiceConfig) + use<> {
    let services = services.clone();
    move |config| {
        let asking = services.clone();
        let ask = move |request: HttpRequest, code: web::Path<String>| {
            let kind = asking.access.link_kind(&code);
            async move { page(&request, kind.map_or(AddressPage::Ended, AddressPage::Ask)) }
        };
        let act = move |request: HttpRequest, code: web::Path<String>| {
            let services = services.clone();
            async move { page(&request, Box::pin(use_link(&services, &request, &code)).await) }
        };
        let resource = web::resource(format!("{ADDRESS_PATH}/{{code}}"));
        config.service(resource.route(get_or_head().to(ask)).route(web::post().to(act)));
    }
}

async fn use_link(services: &Services, request: &HttpRequest, code: &str) -> AddressPage {
    let Some(kind) = services.access.link_kind(code) else { return AddressPage::Ended };
    let visitor = visitor_of(request);
    // A block of the address is no reason to refuse: the stranger may sit in the owner's office.
    if services.rate_limits.login(visitor.ip, true).is_err() {
        return AddressPage::Later;
    }
    match services.access.use_link(code, &visitor).await {
        Ok(()) => AddressPage::Done(kind),
        Err(ErrorCode::AccountExists) => AddressPage::Taken,
        Err(ErrorCode::NoSuchResource | ErrorCode::Forbidden | ErrorCode::UserErased | ErrorCode::UserNotFound) => {
            AddressPage::Ended
        }
        Err(_) => AddressPage::Later,
    }
}

fn page(request: &HttpRequest, step: AddressPage) -> HttpResponse {
    use AddressLinkKind::{Confirm, Undo};
    use AddressPage::{Ask, Done, Ended, Later, Taken};
    let words = match (step, is_chinese(request)) {
        (Ask(Confirm), false) => {
            ["Confirm your email address", "Should notifications about the account go to this address?", "Confirm"]
        }
        (Done(Confirm), false) => ["Confirmed", "Notifications about your account now go to this address.", ""],
        (Ask(Undo), false) => [
            "Not you?",
            "Undoing the change restores this email address, logs out all devices, and disables the password.",
            "Undo the change",
        ],
        (Done(Undo), false) => ["Undone", "All devices are logged out. We have emailed you how to log in again.", ""],
        (Ended, false) => {
            ["This link does not work", "It is incomplete or too old, or the account has changed since.", ""]
        }
        (Taken, false) => ["Not done", "Another account has this address. Contact your administrator.", ""],
        (Later, false) => ["Not done", "This does not work at the moment.", "Try again"],
        (Ask(Confirm), true) => ["您的邮箱地址", "是否将账号通知发送到此邮箱?", "确认"],
        (Done(Confirm), true) => ["已确认", "账号通知现在会发送到此邮箱。", ""],
        (Ask(Undo), true) => ["不是您本人?", "原邮箱地址将被恢复,所有设备将退出登录,原密码将失效。", "撤销更改"],
        (Done(Undo), true) => ["已撤销", "所有设备均已退出登录。我们会通过邮件告知您如何重新登录。", ""],
        (Ended, true) => ["链接无效", "链接不完整、已过期,或账号此后已有变动。", ""],
        (Taken, true) => ["未完成", "另一个账号已使用此邮箱。请联系聊天服务的管理方。", ""],
        (Later, true) => ["未完成", "暂时无法处理。", "重试"],
    };
    let status = match step {
        Ask(_) | Done(_) => StatusCode::OK,
        Ended => StatusCode::NOT_FOUND,
        Taken => StatusCode::CONFLICT,
        Later => StatusCode::SERVICE_UNAVAILABLE,
    };
    mail_page(request, status, words, "")
}
