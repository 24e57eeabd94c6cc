//! Finds other users by name, id or mail address.

use std::collections::BTreeSet;

use chat::errors::ErrorCode;
use chat::ids::{ConversationId, GroupId, ShardId, UserId};
use chat::limits;
use chat::state::{apps, query};
use chat::user::{AccountKind, Contact, ContactState, Item, ItemKey, ItemValue};
use chat::wire::{Person, ServerFrame};
use node_auth::{AccountStatus, Identity, account_status};
use node_base::net::frames::encode;

use super::reads::{SessionReader, await_barriers, internal, read_all};
use super::standings::UserStandings;
use super::work::{Checked, PageRead, page_limit};
use crate::people::search::{FoundUser, FoundUsers, Match, SearchQuery, SearchScope};

/// Members that are read of each group. Further matches are checked against a larger group one by one.
const MEMBERS_READ: usize = 500;
/// The best matches of the whole app that are checked in this way, and the most checks for all groups together.
const CHECKED_MATCHES: usize = 2_000;
const MEMBER_CHECKS: usize = 50_000;

/// The people among whom a user searches.
#[derive(Default)]
struct SearchedPeople {
    users: BTreeSet<UserId>,
    /// Groups that have further members.
    large_groups: Vec<ConversationId>,
}

pub(super) fn find(text: String, group: Option<GroupId>, limit: Option<usize>) -> Checked<PageRead> {
    let limit = page_limit(limit, limits::FIND_PEOPLE)?;
    Ok(PageRead::new(async move |reader, re| {
        let (found, more) = match group {
            Some(group) => reader.find_members(group.into(), text.clone(), limit).await?,
            None => reader.find_people(text.clone(), limit).await?,
        };
        let read = move |reader: &SessionReader| {
            let people: Vec<Person> = read_all(&found, |user| reader.person(user))?.into_iter().flatten().collect();
            let users: Vec<UserId> = people.iter().map(|person| person.user.clone()).collect();
            // Everybody is found by a complete id, also a stranger.
            let by_id: Vec<UserId> =
                users.iter().filter(|user| user.as_str().eq_ignore_ascii_case(text.trim())).cloned().collect();
            let (strangers, unchecked) = reader.strangers_and_unchecked(&by_id)?;
            let UserStandings { limited, apps, addresses } = reader.standings(&users, &strangers, &unchecked)?;
            Ok(encode(&ServerFrame::People { re, people, more, limited, apps, addresses }))
        };
        reader.gather(read).await
    }))
}

impl SessionReader {
    async fn find_people(&self, text: String, limit: usize) -> Result<(Vec<UserId>, bool), ErrorCode> {
        let app = &self.caller.app;
        let is_limited = self.gather(|reader| reader.kind_of(&reader.caller.user)).await? == AccountKind::Limited;
        if apps::has_directory(&self.view(ShardId::META)?, app).map_err(internal)? && !is_limited {
            let found = self.search(&text, SearchScope::Directory, limit).await?;
            return Ok((found.users.into_iter().map(|found| found.user).collect(), found.more));
        }
        let (mut found, more) = self.find_among(self.gather(Self::known_people).await?, &text, limit).await?;
        if is_limited {
            let hidden = self.hidden_users(found.clone()).await?;
            found.retain(|user| !hidden.contains(user));
        }
        Ok((found, more))
    }

    async fn find_members(
        &self,
        group: ConversationId,
        text: String,
        limit: usize,
    ) -> Result<(Vec<UserId>, bool), ErrorCode> {
        await_barriers(&self.cluster, [self.shard(&group)].into()).await?;
        let of_group = group.clone();
        let members = self.gather(move |reader| {
            let mut members = SearchedPeople::default();
            let read = reader.add_members(&mut members, &of_group);
            if reader.is_in(&of_group, &reader.caller.user)? {
                read.map(|()| members)
            } else {
                Err(ErrorCode::NotAMember)
            }
        });
        let (found, more) = self.find_among(members.await?, &text, limit).await?;
        // The search finds everybody by a complete id.
        let members =
            self.gather(move |reader| read_all(&found, |user| Ok(reader.is_in(&group, user)?.then(|| user.clone()))));
        Ok((members.await?.into_iter().flatten().collect(), more))
    }

    /// The best matches, and whether there may be more.
    async fn find_among(
        &self,
        among: SearchedPeople,
        text: &str,
        limit: usize,
    ) -> Result<(Vec<UserId>, bool), ErrorCode> {
        let SearchedPeople { users, large_groups } = among;
        let FoundUsers { users: mut found, mut more } = self.search(text, SearchScope::Known(users), limit).await?;
        if text.is_empty() {
            more |= !large_groups.is_empty();
        } else if !large_groups.is_empty() {
            let checked = MEMBER_CHECKS.div_ceil(large_groups.len()).min(CHECKED_MATCHES);
            let matches = self.search(text, SearchScope::Directory, checked).await?;
            // With a small number, `matches.more` would count people whom the user does not reach.
            more |= matches.more || checked < CHECKED_MATCHES;
            let members = self.gather(move |reader| {
                let is_member = |user: &UserId| read_all(&large_groups, |group| reader.is_in(group, user));
                read_all(&matches.users, |found| Ok(is_member(&found.user)?.contains(&true).then(|| found.clone())))
            });
            found.extend(members.await?.into_iter().flatten());
            found.sort_unstable();
            found.dedup();
            more |= found.len() > limit;
        }
        Ok((found.into_iter().take(limit).map(|found| found.user).collect(), more))
    }

    async fn search(&self, text: &str, scope: SearchScope, limit: usize) -> Result<FoundUsers, ErrorCode> {
        let query = SearchQuery { text: text.to_owned(), scope, limit };
        match self.services.user_search.find(&self.caller.app, query).await {
            // The app has too many users to find them by name.
            Err(ErrorCode::LimitReached) => {
                let by_id = UserId::new(text).map(|user| FoundUser { fit: Match::Whole, name: String::new(), user });
                Ok(FoundUsers { users: by_id.into_iter().collect(), more: true })
            }
            found => found,
        }
    }

    pub(super) fn kind_of(&self, user: &UserId) -> Result<AccountKind, ErrorCode> {
        let app = &self.caller.app;
        query::account_kind(&self.view(self.cluster.home_shard(app, user))?, app, user).map_err(internal)
    }

    /// Contacts of the user, and users with whom the user has a conversation.
    fn known_people(&self) -> Result<SearchedPeople, ErrorCode> {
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
        let peers = listed.items.iter().filter_map(|conversation| conversation.peer_of(user).cloned());
        let users = items.map_err(internal)?.filter_map(contact).chain(peers).collect();
        let mut known = SearchedPeople { users, large_groups: Vec::new() };
        let groups = listed.items.iter().filter(|conversation| matches!(conversation, ConversationId::Group(_)));
        read_all(groups, |group| self.add_members(&mut known, group))?;
        Ok(known)
    }

    fn add_members(&self, people: &mut SearchedPeople, group: &ConversationId) -> Result<(), ErrorCode> {
        let limit = limits::FIND_KNOWN.saturating_sub(people.users.len()).min(MEMBERS_READ);
        let page =
            query::members(&self.view(self.shard(group))?, &self.caller.app, group, None, limit).map_err(internal)?;
        people.users.extend(page.items.into_iter().map(|(member, _)| member));
        people.large_groups.extend(page.more.then(|| group.clone()));
        Ok(())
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
