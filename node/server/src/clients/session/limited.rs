//! What a limited account may ask. It reaches the members of its groups, staff and bots, and those who have turned to it.
//! Everybody else is to it like an id without an account.

use chat::app::is_reserved;
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, GroupId, UserId};
use chat::limits;
use chat::state::query;
use chat::wire::{Request, Target};
use node_auth::Identity;

use super::reads::{SessionReader, await_barriers, internal, read_all};

/// The declaration of a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum LimitedAccess {
    /// It concerns the account's own data, or only shows what the account reaches.
    Free,
    Refused,
    /// The account has to be a member of the group, and to reach the users.
    Within(Option<GroupId>, Vec<UserId>),
}

/// Long because it has an arm for each type of request, so that a new one needs a decision.
pub(super) fn declare(caller: &UserId, request: &Request) -> LimitedAccess {
    use LimitedAccess::{Free, Refused, Within};
    use Request as R;
    let of_conversation = |conversation: &ConversationId| match conversation {
        ConversationId::Group(group) => Within(Some(*group), Vec::new()),
        private => Within(None, private.peer_of(caller).cloned().into_iter().collect()),
    };
    let of_target = |to: &Target| of_conversation(&to.conversation(caller));
    match request {
        R::CreateGroup { .. } | R::Join { .. } | R::FindGroups { .. } | R::WatchRoom { .. } => Refused,
        R::Invite { .. } | R::AddInvite { .. } | R::AnswerJoin { .. } | R::JoinRequests { .. } | R::Bans { .. } => {
            Refused
        }

        R::Send { to, .. } | R::Signal { to, .. } | R::Stream { to, .. } | R::GetPicture { of: to } => of_target(to),
        R::Schedule { message, .. } => of_target(&message.to),
        R::Search { query, .. } => query.conversation.as_ref().map_or(Free, of_conversation),
        R::Threads { conversation, .. } => conversation.as_ref().map_or(Free, of_conversation),
        R::Read { conversation, .. }
        | R::Delivered { conversation, .. }
        | R::History { conversation, .. }
        | R::MainHistory { conversation, .. }
        | R::Thread { conversation, .. }
        | R::FollowThread { conversation, .. }
        | R::ReadThread { conversation, .. }
        | R::Typing { conversation }
        | R::Edit { conversation, .. }
        | R::Recall { conversation, .. }
        | R::React { conversation, .. }
        | R::Pin { conversation, .. }
        | R::Pins { conversation, .. }
        | R::Readers { conversation, .. }
        | R::DeleteForMe { conversation, .. }
        | R::Report { conversation, .. }
        | R::Download { conversation, .. }
        | R::Remind { conversation, .. }
        | R::Save { conversation, .. }
        | R::Vote { conversation, .. }
        | R::GetPoll { conversation, .. }
        | R::ClosePoll { conversation, .. }
        | R::AnswerCall { conversation, .. }
        | R::DeclineCall { conversation, .. }
        | R::EndCall { conversation, .. }
        | R::RenewCall { conversation, .. }
        | R::CallSignal { conversation, .. }
        | R::CallServers { conversation, .. } => of_conversation(conversation),

        R::Leave { group }
        | R::Members { group, .. }
        | R::Group { group, .. }
        | R::ChangeGroup { group, .. }
        | R::SetNickname { group, .. }
        | R::SetGroupPicture { group, .. }
        | R::Invites { group, .. }
        | R::RevokeInvite { group, .. }
        | R::EndInvite { group, .. }
        | R::Dissolve { group }
        | R::CallRoom { group }
        | R::SetLive { group, .. }
        | R::EndLive { group } => Within(Some(*group), Vec::new()),
        R::Kick { group, user }
        | R::SetRole { group, user, .. }
        | R::Ban { group, user, .. }
        | R::Unban { group, user }
        | R::Mute { group, user, .. }
        | R::Unmute { group, user } => Within(Some(*group), vec![user.clone()]),

        R::AskContact { user, .. }
        | R::AnswerContact { user, .. }
        | R::RemoveContact { user }
        | R::DescribeContact { user, .. }
        | R::Block { user }
        | R::Unblock { user }
        | R::StartCall { user, .. } => Within(None, vec![user.clone()]),
        R::Profiles { users } | R::SubscribePresence { users } => Within(None, users.clone()),

        // It leaves out what it finds of others.
        R::FindPeople { .. } => Free,
        R::Login { .. } | R::Resume { .. } | R::Ping | R::Logout | R::Refresh { .. } => Free,
        R::Conversations { .. } | R::RecentConversations { .. } | R::Sync { .. } | R::Calls => Free,
        R::UnreadTotal | R::UnreadCounts | R::SetVisible { .. } => Free,
        R::Mark { .. } | R::Arrange { .. } | R::SetFolder { .. } | R::RemoveFolder { .. } => Free,
        R::Later { .. } | R::WithdrawLater { .. } | R::Saved { .. } | R::Upload { .. } | R::LinkPreview { .. } => Free,
        R::UnsubscribePresence { .. } | R::SetPresence { .. } | R::UnwatchRoom { .. } | R::LikeRoom { .. } => Free,
        R::SetProfile { .. } | R::SetPicture { .. } | R::SetSettings { .. } | R::SetPrivacy { .. } | R::GetPrivacy => {
            Free
        }
        R::SetPush { .. } | R::SetCallPush { .. } | R::Devices | R::RevokeLogins { .. } | R::AllowDevice { .. } => Free,
        R::GetAccount | R::SetMailAddress { .. } | R::ChangePassword { .. } => Free,
        R::GetFactors | R::PrepareFactor { .. } | R::ChangeFactors { .. } => Free,
        R::LoginQuestions | R::AnswerLoginQuestion { .. } => Free,
        R::GetConsent | R::Consent { .. } | R::WithdrawConsent { .. } | R::AskRight { .. } | R::Rights => Free,
    }
}

/// A list goes on without the hidden users. Every other request that names one is refused.
pub(super) fn without_hidden(mut request: Request, hidden: &[UserId]) -> Result<Request, ErrorCode> {
    match &mut request {
        Request::Profiles { users } | Request::SubscribePresence { users } => {
            users.retain(|user| !hidden.contains(user))
        }
        _ if !hidden.is_empty() => return Err(ErrorCode::UserNotFound),
        _ => {}
    }
    Ok(request)
}

impl SessionReader {
    /// Checks a declaration, and returns the users that are hidden.
    pub(super) async fn check_reach(
        self,
        group: Option<GroupId>,
        users: Vec<UserId>,
    ) -> Result<Vec<UserId>, ErrorCode> {
        if let Some(group) = group.map(ConversationId::from) {
            await_barriers(&self.cluster, [self.shard(&group)].into()).await?;
            if !self.gather(move |reader| reader.is_in(&group, &reader.caller.user)).await? {
                return Err(ErrorCode::NotAMember);
            }
        }
        self.hidden_users(users).await
    }

    /// Those of the users whom a limited account does not reach.
    pub(super) async fn hidden_users(&self, mut users: Vec<UserId>) -> Result<Vec<UserId>, ErrorCode> {
        let Identity { app, user: own } = &*self.caller;
        users.retain(|user| user != own && !is_reserved(user));
        if users.is_empty() {
            return Ok(users);
        }
        let home = self.cluster.home_shard(app, own);
        await_barriers(&self.cluster, [home].into()).await?;
        let list = move |reader: &Self| {
            let Identity { app, user } = &*reader.caller;
            query::conversations(&reader.view(home)?, app, user, None, limits::LISTED_AT_ONCE).map_err(internal)
        };
        let mut groups = self.gather(list).await?.items;
        groups.retain(|conversation| matches!(conversation, ConversationId::Group(_)));
        let of_user = |user: &UserId| {
            [self.cluster.home_shard(app, user), self.shard(&ConversationId::private(own.clone(), user.clone()))]
        };
        let shards = groups.iter().map(|group| self.shard(group)).chain(users.iter().flat_map(of_user));
        await_barriers(&self.cluster, shards.collect()).await?;
        self.gather(move |reader| {
            // The list is late after a removal.
            let joined = read_all(&groups, |group| Ok(reader.is_in(group, &reader.caller.user)?.then_some(group)))?;
            let joined: Vec<_> = joined.into_iter().flatten().collect();
            let hidden = read_all(&users, |user| Ok((!reader.reaches(user, &joined)?).then(|| user.clone())))?;
            Ok(hidden.into_iter().flatten().collect())
        })
        .await
    }

    fn reaches(&self, user: &UserId, groups: &[&ConversationId]) -> Result<bool, ErrorCode> {
        let Identity { app, user: own } = &*self.caller;
        let private = ConversationId::private(own.clone(), user.clone());
        let view = self.view(self.shard(&private))?;
        // All is read before the first failure is returned, so that missing data is requested at once.
        let kind = query::account_kind(&self.view(self.cluster.home_shard(app, user))?, app, user);
        let conversation = query::conversation(&view, app, &private);
        let pair = query::pair(&view, app, &private);
        let shares_group = read_all(groups, |group| self.is_in(group, user))?.contains(&true);
        let pair = pair.map_err(internal)?;
        let is_related =
            pair.asked_by.is_some() || pair.since_ms.is_some() || pair.blocked_by.iter().any(|(by, _)| by == own);
        let has_written = conversation.map_err(internal)?.is_some();
        Ok(shares_group || is_related || has_written || kind.map_err(internal)?.works_for_app())
    }

    pub(super) fn is_in(&self, group: &ConversationId, user: &UserId) -> Result<bool, ErrorCode> {
        Ok(query::member(&self.view(self.shard(group))?, &self.caller.app, group, user).map_err(internal)?.is_some())
    }
}
