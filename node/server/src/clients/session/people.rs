//! Finds other users by name, id or mail address.

use std::collections::BTreeSet;

use bytestring::ByteString;
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, ShardId, UserId};
use chat::limits;
use chat::state::{apps, query};
use chat::user::{AccountKind, Contact, ContactState, Item, ItemKey, ItemValue};
use chat::wire::{Person, ServerFrame};
use node_auth::{AccountStatus, Identity, account_status};
use node_base::net::frames::encode;

use super::reads::{SessionReader, internal, read_all};
use super::work::{Checked, PageRead, page_limit};
use crate::people::search::{SearchQuery, SearchScope};

pub(super) fn find(text: String, limit: Option<usize>) -> Checked<PageRead> {
    let limit = page_limit(limit, limits::FIND_PEOPLE)?;
    Ok(PageRead::new(async move |reader, re| reader.find_people(re, text, limit).await))
}

impl SessionReader {
    async fn find_people(self, re: u64, text: String, limit: usize) -> Result<ByteString, ErrorCode> {
        let app = self.caller.app.clone();
        let is_limited = self.gather(|reader| reader.kind_of(&reader.caller.user)).await? == AccountKind::Limited;
        let scope = match apps::has_directory(&self.view(ShardId::META)?, &app).map_err(internal)? && !is_limited {
            true => SearchScope::Directory,
            false => SearchScope::Known(self.gather(Self::known_people).await?),
        };
        let query = SearchQuery { text: text.clone(), scope, limit };
        let mut found: Vec<UserId> = match self.services.user_search.find(&app, query).await {
            // The app has too many users to find them by name.
            Err(ErrorCode::LimitReached) => UserId::new(text).into_iter().collect(),
            found => found?.users.into_iter().map(|found| found.user).collect(),
        };
        if is_limited {
            let hidden = self.hidden_users(found.clone()).await?;
            found.retain(|user| !hidden.contains(user));
        }
        let read = move |reader: &Self| read_all(&found, |user| reader.person(user));
        let people = self.gather(read).await?.into_iter().flatten().collect();
        Ok(encode(&ServerFrame::People { re, people }))
    }

    pub(super) fn kind_of(&self, user: &UserId) -> Result<AccountKind, ErrorCode> {
        let app = &self.caller.app;
        query::account_kind(&self.view(self.cluster.home_shard(app, user))?, app, user).map_err(internal)
    }

    /// Contacts of the user, and users with whom the user has a conversation.
    fn known_people(&self) -> Result<BTreeSet<UserId>, ErrorCode> {
        let Identity { app, user } = &*self.caller;
        let home = self.view(self.cluster.home_shard(app, user))?;
        let items = query::all_items(&home, app, user);
        let listed = query::conversations(&home, app, user, None, limits::LISTED_AT_ONCE).map_err(internal)?;
        let contact = |item: Item<_>| match (item.key, item.value) {
            (ItemKey::Contact(peer), Some(ItemValue::Contact(Contact { state: ContactState::Contact, .. }))) => {
                Some(peer)
            }
            _ => None,
        };
        let mut known: BTreeSet<UserId> = items.map_err(internal)?.filter_map(contact).collect();
        known.extend(listed.items.iter().filter_map(|conversation| conversation.peer_of(user).cloned()));
        let groups = listed.items.iter().filter(|conversation| matches!(conversation, ConversationId::Group(_)));
        let mut missing = None;
        for group in groups {
            let Some(left) = limits::FIND_KNOWN.checked_sub(known.len()).filter(|left| *left > 0) else { break };
            // The reading continues after missing data, so that all of it is requested at once.
            match query::members(&self.view(self.shard(group))?, app, group, None, left) {
                Ok(members) => known.extend(members.items.into_iter().map(|(member, _)| member)),
                Err(error) => missing = Some(internal(error)),
            }
        }
        missing.map_or(Ok(known), Err)
    }

    /// None for users who cannot log in, and for the user who asks.
    fn person(&self, user: &UserId) -> Result<Option<Person>, ErrorCode> {
        let Identity { app, user: asking } = &*self.caller;
        let view = self.view(self.cluster.home_shard(app, user))?;
        let account = query::account(&view, app, user);
        let status = account_status(&view, app, user);
        let profile = self.profile(user)?;
        let is_found = account.map_err(internal)?.is_some() && status.map_err(internal)? == AccountStatus::Active;
        let profile = profile.map(|known| known.profile).unwrap_or_default();
        Ok((is_found && user != asking).then(|| Person { user: user.clone(), profile }))
    }
}
