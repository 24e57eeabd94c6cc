//! Data of the user's account that no other user sees.

use bytestring::ByteString;
use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::state::{apps, query, team};
use chat::user::AccountKind;
use chat::wire::{Credentials, OwnedPart, ServerFrame};
use node_auth::directory::describe_link;
use node_auth::{Identity, LoginPurpose};
use node_base::fresh_read::read_fresh;
use node_base::mail_address;
use node_base::net::frames::encode;
use serde_json::json;
use storage::TextKind;

use super::privacy::{account_task, confirm_identity};
use super::reads::{SessionReader, await_barriers, internal};
use super::work::{SessionTask, TaskInput};

pub(super) fn set_mail_address(address: Option<String>, auth: Credentials, proof: Option<String>) -> SessionTask {
    account_task(async move |task| {
        task.check_attempt(&auth, proof).await?;
        let TaskInput { reader, visitor, .. } = task;
        reader.check_not_owned(OwnedPart::MailAddress).await?;
        confirm_identity(&reader, &auth, visitor.clone(), LoginPurpose::Confirm(&reader.caller)).await?;
        let address = address.map(|text| mail_address::read(&text)).transpose().map_err(|_| ErrorCode::InvalidField)?;
        let address = address.map(|address| address.to_string());
        Box::pin(reader.services.access.ask_for_address(&reader.caller, &visitor, address)).await?;
        Ok(None)
    })
}

impl SessionReader {
    pub(super) async fn account(self, re: u64) -> Result<ByteString, ErrorCode> {
        let home = self.cluster.home_shard(&self.caller.app, &self.caller.user);
        await_barriers(&self.cluster, [home].into()).await?;
        self.gather(move |reader| {
            let Identity { app, user } = &*reader.caller;
            let sealed = query::mail_address(&reader.view(home)?, app, user).map_err(internal)?;
            let open = |sealed| reader.services.texts.open(app, user, TextKind::MailAddress, &sealed);
            let link = query::linked_account(&reader.view(home)?, app, user).map_err(internal)?;
            let is_owned = link.as_ref().is_some_and(|link| link.owns_mail_address);
            let may_change_mail_address = !is_owned && reader.may_change_mail_address()?;
            let directory = link.as_ref().map(describe_link);
            let kind = Some(reader.kind_of(user)?).filter(|kind| *kind != AccountKind::Person);
            let kind = kind.and_then(|kind| Some(json!(kind).as_str()?.to_owned()));
            let meeting_url = team::settings(&reader.view(ShardId::META)?, app).map_err(internal)?.meeting_url;
            let meeting_url = Some(meeting_url).filter(|url| !url.is_empty());
            let mail_address = sealed.map(open);
            Ok(encode(&ServerFrame::Account {
                re,
                mail_address,
                may_change_mail_address,
                directory,
                kind,
                meeting_url,
            }))
        })
        .await
    }

    /// Refuses a change of a part that a directory owns. It comes before the user is asked to confirm the change.
    pub(super) async fn check_not_owned(&self, part: OwnedPart) -> Result<(), ErrorCode> {
        let Identity { app, user } = &*self.caller;
        let home = self.cluster.home_shard(app, user);
        let link = read_fresh(&self.cluster, home, |view| query::linked_account(view, app, user)).await?;
        if link.is_some_and(|link| describe_link(&link).owns.contains(&part)) {
            return Err(ErrorCode::ManagedByDirectory);
        }
        Ok(())
    }

    fn may_change_mail_address(&self) -> Result<bool, ErrorCode> {
        apps::users_set_mail_address(&self.view(ShardId::META)?, &self.caller.app).map_err(internal)
    }
}
