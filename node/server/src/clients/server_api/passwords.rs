//! Passwords of users: set by the app's backend, or reset by the office for a user who has forgotten it.

use actix_web::{post, put, web};
use chat::errors::ErrorCode;
use chat::ids::UserId;
use chat::limits;
use chat::sealed::SealedText;
use chat::state::query;
use node_auth::new_password::{self, NewPasswordError};
use node_auth::{PasswordError, generate_password};
use node_base::clock::unix_ms;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Done;
use super::call::ApiCall;
use super::input::JsonBody;
use super::problem::{ApiProblem, Refusals};
use super::users::{check_not_erased, existing_user};
use crate::people::access::Takeover;

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewPassword {
    /// 8 to 256 bytes of UTF-8. Without a password, the user logs in with the app's tokens only.
    #[schema(min_length = 2, max_length = 256)]
    password: Option<String>,
}

/// Sets or removes a user's password. The user's sessions end.
#[utoipa::path(tag = "users", params(("user" = UserId, Path)), request_body = NewPassword, responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["users:write"])))]
#[put("/users/{user}/password")]
pub(super) async fn set_password(
    call: ApiCall,
    user: web::Path<UserId>,
    body: JsonBody<NewPassword>,
) -> Result<web::Json<Done>, ApiProblem> {
    let user = user.into_inner();
    call.record_access_change("api.user.password", &format!("user={user}")).await?;
    check_not_erased(&call, &user)?;
    call.account(&user).await?;
    let password = match body.into_inner().password {
        Some(password) => Some(seal_password(&call, &user, &password, None).await?),
        None => None,
    };
    let identity = call.app.user(user.clone());
    let set = new_password::change_password(&call.services().cluster, &identity, password, None);
    let duplicate = call.change_way_in(&user, Takeover::Password, set).await?;
    call.on_password_set(user).await?;
    Ok(web::Json(Done { seq: None, duplicate }))
}

#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct PasswordReset {
    /// Send the link to the user's mail address.
    #[serde(default)]
    mail: bool,
}

/// A password that the user has to replace at the next login.
#[derive(Serialize, ToSchema)]
pub(crate) struct FirstPassword {
    #[schema(example = "kf8m-3qpz-x7ta")]
    password: String,
    /// The password is valid until this time.
    until_ms: u64,
    /// The address of the chat page, with the password behind `#`. The page asks for a new password.
    link: String,
    /// The user gets the link by mail.
    mailed: bool,
    /// The reason why the link was not sent, if it should have been.
    #[serde(skip_serializing_if = "Option::is_none")]
    mail_problem: Option<String>,
}

/// Gives a user a new random password, for example because the user has forgotten the old one. The user's sessions end. The user replaces it at the next login, within a week.
#[utoipa::path(tag = "users", params(("user" = UserId, Path)), request_body = PasswordReset, responses((status = 200, description = "The new password. It is shown only once", body = FirstPassword), Refusals), security(("api_key" = ["users:write"])))]
#[post("/users/{user}/password/reset")]
pub(super) async fn reset_password(
    call: ApiCall,
    user: web::Path<UserId>,
    body: JsonBody<PasswordReset>,
) -> Result<web::Json<FirstPassword>, ApiProblem> {
    let user = existing_user(&call, user.into_inner()).await;
    let PasswordReset { mail } = body.into_inner();
    check_not_erased(&call, &user)?;
    call.account(&user).await?;
    // Checked before the old password ends.
    if call.is_guarded_against() && !(mail && call.services().notifier.sends_mail()) {
        let message = format!(
            "your role may only send {user} the link by mail. Without mail, ask somebody with the role app_admin for app {}",
            call.app.as_str()
        );
        return Err(ApiProblem::new(ErrorCode::Forbidden, message));
    }
    if call.is_guarded_against() && !call.services().access.has_settled_address(&call.app.user(user.clone())).await? {
        let message = format!(
            "the mail address of {user} was changed in the last seven days, or that cannot be checked now, so it may be a \
             stranger's: ask somebody with the role app_admin for app {}",
            call.app.as_str()
        );
        return Err(ApiProblem::new(ErrorCode::Forbidden, message));
    }
    if mail && call.read_home(&user, |home| query::mail_address(home, &call.app, &user)).await?.is_none() {
        return Err(ApiProblem::new(ErrorCode::InvalidField, format!("mail: {user} has no mail address")));
    }
    call.record_access_change("api.user.password_reset", &format!("user={user}")).await?;
    let password = generate_password().map_err(|_| ErrorCode::Internal)?;
    let until_ms = unix_ms() + limits::FIRST_PASSWORD_MS;
    let sealed = seal_password(&call, &user, &password, None).await?;
    let identity = call.app.user(user.clone());
    let set = new_password::set_first_password(&call.services().cluster, &identity, sealed, until_ms);
    let is_mailed = mail && call.services().notifier.sends_mail();
    call.change_way_in(&user, if is_mailed { Takeover::MailedPassword } else { Takeover::Password }, set).await?;
    call.on_password_set(user.clone()).await?;
    let link = page_link(&call.services().page_url, call.app.as_str(), &user, "password", &password);
    let mut answer =
        FirstPassword { password: password.to_string(), until_ms, link, mailed: false, mail_problem: None };
    if mail {
        match call.services().notifier.mail_password_link("first_password", &identity, &answer.link, until_ms).await {
            Ok(Some(state)) => {
                answer.mail_problem = state.reason_to_wait().map(|why| format!("the node keeps trying: {why}"));
                answer.mailed = answer.mail_problem.is_none();
            }
            Ok(None) => answer.mail_problem = Some("the service sends no mail".to_owned()),
            Err(reason) => answer.mail_problem = Some(reason),
        }
    }
    if call.is_guarded_against() {
        answer.password.clear();
        answer.link.clear();
    }
    Ok(web::Json(answer))
}

/// Browsers do not send what is behind `#` to the server, so it is in no log.
pub(super) fn page_link(page_url: &str, app: &str, user: &UserId, field: &str, secret: &str) -> String {
    let mut values = form_urlencoded::Serializer::new(String::new());
    values.append_pair("user", user.as_str()).append_pair(field, secret);
    if app != "main" {
        values.append_pair("app", app);
    }
    format!("{page_url}#{}", values.finish())
}

/// The hash of a new password, as it is stored.
pub(super) async fn seal_password(
    call: &ApiCall,
    user: &UserId,
    password: &str,
    address: Option<&str>,
) -> Result<SealedText, ApiProblem> {
    let services = call.services();
    let identity = call.app.user(user.clone());
    let sealed = async {
        services.access.check_not_personal(&identity, password, address).await?;
        new_password::seal_password(&services.authenticator, &services.texts, &identity, password).await
    };
    sealed.await.map_err(|error| match error {
        NewPasswordError::Password(
            error @ (PasswordError::Length | PasswordError::Common | PasswordError::Personal),
        ) => ApiProblem::new(ErrorCode::InvalidField, error.to_string()),
        NewPasswordError::Password(PasswordError::Overloaded) => ErrorCode::Overloaded.into(),
        NewPasswordError::Password(PasswordError::Internal) => ErrorCode::Internal.into(),
        NewPasswordError::Erased => ErrorCode::UserErased.into(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_link_brings_the_password_to_the_page_alone() {
        let link = |app, user| {
            page_link("https://chat.example.org/", app, &UserId::new(user).unwrap(), "password", "kf8m-3qpz-x7ta")
        };
        assert_eq!(link("main", "dora"), "https://chat.example.org/#user=dora&password=kf8m-3qpz-x7ta");
        assert_eq!(link("shop", "a=b"), "https://chat.example.org/#user=a%3Db&password=kf8m-3qpz-x7ta&app=shop");
    }
}
