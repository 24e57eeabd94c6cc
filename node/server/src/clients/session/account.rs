//! Data of the user's account that no other user sees.

use bytestring::ByteString;
use chat::command::UserCommand;
use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::state::{apps, query};
use chat::wire::{Credentials, OwnedPart, ServerFrame};
use node_auth::directory::describe_link;
use node_auth::{Identity, LoginPurpose};
use node_base::fresh_read::read_fresh;
use node_base::net::frames::encode;
use storage::TextKind;

use super::login::submit_command;
use super::privacy::{account_task, confirm_identity};
use super::reads::{SessionReader, await_barriers, internal};
use super::work::{SessionTask, TaskInput};
use crate::people::notify::address;

pub(super) fn set_mail_address(address: Option<String>, auth: Credentials, proof: Option<String>) -> SessionTask {
    account_task(async move |task| {
        task.check_attempt(&auth, proof).await?;
        let TaskInput { reader, visitor, .. } = task;
        reader.check_not_owned(OwnedPart::MailAddress).await?;
        confirm_identity(&reader, &auth, visitor, LoginPurpose::Confirm(&reader.caller)).await?;
        reader.set_mail_address(address).await?;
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
            Ok(encode(&ServerFrame::Account { re, mail_address: sealed.map(open), may_change_mail_address, directory }))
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

    /// Sets or removes the user's mail address. The user has confirmed the request.
    async fn set_mail_address(&self, text: Option<String>) -> Result<(), ErrorCode> {
        if !self.may_change_mail_address()? {
            return Err(ErrorCode::Forbidden);
        }
        let Identity { app, user } = &*self.caller;
        let address =
            text.map(|text| node_base::mail_address::read(&text)).transpose().map_err(|_| ErrorCode::InvalidField)?;
        let seal = |address| address::seal(&self.services.texts, app, user, &address);
        let address = address.map(seal).transpose().map_err(|_| ErrorCode::UserErased)?;
        submit_command(self.services.clone(), self.caller.clone(), UserCommand::SetMailAddress { address }).await
    }
}
