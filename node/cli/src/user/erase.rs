//! `campanile user erase | erased | keep`.

use super::erase_args::{EraseArgs, ErasedArgs};
use crate::shared::named_user::UserTarget;
use crate::shared::output::{confirm, print};
use crate::shared::when;
use crate::{Code, CommandFailure, Exit};
use chat::containment::Contained;
use node_base::quoting::shell_quoted;
use node_control::client::AdminClient;
use node_control::privacy::{ErasureInfo, ErasureStage};

pub(crate) async fn erase(EraseArgs { target, yes, dry_run }: EraseArgs) -> Result<(), CommandFailure> {
    let target = target.find().await?;
    let UserTarget { at, app, user } = &target;
    let admin = at.client()?;
    if dry_run {
        let info = admin.erasure(app, user).await?;
        if info.stage == ErasureStage::None && !at.json {
            print(Box::pin(forecast(&admin, &target)).await?);
        }
        return show(&target, &info);
    }
    let question = format!("user {user} of app {app} will be erased; type the user's id to continue: ");
    if !yes && !confirm(&question, user.as_str()) {
        return Err(CommandFailure::new(Code::Argument, Exit::Usage, "nothing was changed")
            .next("--yes confirms without asking"));
    }
    show(&target, &admin.erase_user(app, user).await?)
}

/// Says what an erasure would do. Only staff who may list the holds learn of one.
async fn forecast(admin: &AdminClient, UserTarget { app, user, .. }: &UserTarget) -> Result<String, CommandFailure> {
    let may_list = admin.me().await?.may.iter().any(|route| route.path == "/v1/containments");
    let measures = if may_list { admin.list_containments().await? } else { Vec::new() };
    let kept = Contained::UserKept { app: app.clone(), user: user.clone() };
    let hold = match measures.iter().find(|measure| measure.what == kept) {
        Some(hold) => format!("but not before the legal hold on the user ends ({})", hold.containment.reason),
        None => "unless a legal hold on the user, a contact or a group keeps it".to_owned(),
    };
    let delay = match admin.app(app).await?.settings.cooling_off_ms {
        0 => "at once".to_owned(),
        ms => format!("after {}", when::span(ms)),
    };
    Ok(format!("{user} could no longer log in, and the user's data would be erased {delay}, {hold}"))
}

pub(crate) async fn keep(target: UserTarget) -> Result<(), CommandFailure> {
    let info = target.at.client()?.keep_user(&target.app, &target.user).await?;
    show(&target, &info)
}

pub(crate) async fn erased(ErasedArgs { target, certificate }: ErasedArgs) -> Result<(), CommandFailure> {
    let target = target.find().await?;
    let info = target.at.client()?.erasure(&target.app, &target.user).await?;
    if let Some(path) = certificate {
        let Some(certificate) = &info.certificate else {
            return Err(CommandFailure::new(
                Code::Argument,
                Exit::Unreachable,
                format!("there is no certificate of {} yet", target.user),
            )
            .next(format!(
                "campanile user erased{} {} shows the current state",
                target.at.options(),
                shell_quoted(&target.user)
            )));
        };
        std::fs::write(&path, certificate).map_err(|error| {
            CommandFailure::new(Code::File, Exit::Failed, format!("cannot write {}", path.display())).because(&error)
        })?;
        return target.at.print(&info, || {
            let UserTarget { app, user, .. } = &target;
            format!(
                "user {user} of app {app} is erased: {}\nwrote the certificate to {}",
                info.commitment,
                path.display()
            )
        });
    }
    show(&target, &info)
}

fn show(UserTarget { at, app, user }: &UserTarget, info: &ErasureInfo) -> Result<(), CommandFailure> {
    at.print(info, || {
        let keep_until = info.keep_until_ms.map_or_else(String::new, |ms| format!("{} UTC", when::time(ms)));
        let options = at.options();
        let user_argument = shell_quoted(user);
        let (state, next) = match info.stage {
            ErasureStage::None => (
                "is not marked for erasure".to_owned(),
                format!("campanile user erase{options} --app {app} {user_argument}"),
            ),
            ErasureStage::Waiting => (
                format!("can no longer log in, and will be erased after {keep_until}"),
                format!("campanile user keep{options} --app {app} {user_argument} cancels the erasure"),
            ),
            ErasureStage::Held => (
                "can no longer log in; a legal hold keeps the user's data until it ends".to_owned(),
                "ask staff with the role security or auditor, who can list the holds".to_owned(),
            ),
            ErasureStage::Begun => {
                ("is being erased".to_owned(), format!("campanile user erased{options} --app {app} {user_argument}"))
            }
            ErasureStage::Erased => (
                format!("is erased: {}", info.commitment),
                format!("campanile user erased{options} --app {app} {user_argument} --certificate FILE"),
            ),
        };
        format!("user {user} of app {app} {state}\nnext: {next}")
    })
}
