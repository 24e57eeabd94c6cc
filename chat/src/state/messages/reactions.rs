//! Stores who has reacted to a message: the first users in its annotation, further ones in pages (ADR 114).
//!
//! **Invariant:** a message has further reactions only while its annotation is full, and the annotation lists every
//! reaction that any user has.

use crate::errors::ErrorCode;
use crate::ids::{AppId, ConversationId, UserId};
use crate::level::since;
use crate::limits;
use crate::state::key;
use crate::state::overlay::{ApplyResult, CommandScope, Overlay, require};
use crate::state::record::{Annotation, FurtherReactions, Reaction, ReactorPage, Record};
use crate::state::view::View;

/// Sets or removes the actor's reaction to the message at `seq`. Returns false if that changes nothing. The caller
/// stores the annotation.
pub(crate) fn change<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    seq: u64,
    annotation: &mut Annotation,
    reaction: &str,
    on: bool,
) -> ApplyResult<bool, V> {
    let user = scope.actor;
    let is_full = annotation.is_full_of_reactions();
    let mut further = FurtherUsers { scope, seq, counts: FurtherReactions::default() };
    if is_full {
        further.counts = overlay.load(&key::further_reactions(scope.app, scope.conversation, seq))?.unwrap_or_default();
    }
    let known = annotation.reactions.iter().find(|known| known.reaction == reaction);
    let listed = known.map_or(&[][..], |known| &known.users);
    let is_listed = listed.contains(user);
    if (is_listed || further.has(overlay, user, reaction)?) == on {
        return Ok(false);
    }
    if on {
        require(!is_full || overlay.level >= since::MORE_REACTIONS, ErrorCode::LimitReached)?;
        require(known.is_some() || annotation.reactions.len() < limits::REACTION_KINDS, ErrorCode::LimitReached)?;
        // Each reaction has some users to show, also one that comes late.
        match is_full && listed.len() >= limits::REACTION_USERS_SHOWN {
            true => further.add(overlay, user, reaction)?,
            false => add_listed(annotation, user, reaction),
        }
        return Ok(true);
    }
    if is_listed {
        for known in annotation.reactions.iter_mut().filter(|known| known.reaction == reaction) {
            known.users.retain(|other| other != user);
        }
    } else {
        further.remove(overlay, user, reaction)?;
    }
    if !annotation.is_full_of_reactions()
        && let Some((next, its_reaction)) = further.any(overlay)?
    {
        further.remove(overlay, &next, &its_reaction)?;
        add_listed(annotation, &next, &its_reaction);
    }
    annotation.reactions.retain(|known| !known.users.is_empty() || further.counts.count(&known.reaction) > 0);
    Ok(true)
}

fn add_listed(annotation: &mut Annotation, user: &UserId, reaction: &str) {
    match annotation.reactions.iter_mut().find(|known| known.reaction == reaction) {
        Some(known) => known.users.push(user.clone()),
        None => annotation.reactions.push(Reaction { reaction: reaction.to_owned(), users: vec![user.clone()] }),
    }
}

/// Removes the further reactions to a message that is removed.
pub(super) fn remove_further<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    conversation: &ConversationId,
    seq: u64,
    annotation: &Annotation,
) -> ApplyResult<(), V> {
    let counts_key = key::further_reactions(app, conversation, seq);
    if !annotation.is_full_of_reactions() || overlay.load::<FurtherReactions>(&counts_key)?.is_none() {
        return Ok(());
    }
    overlay.remove(counts_key);
    for (page_key, _) in overlay.scan(&key::reactor_pages(app, conversation, seq), limits::REACTOR_PAGES.into())? {
        overlay.remove(page_key);
    }
    Ok(())
}

/// The users with further reactions to one message.
struct FurtherUsers<'a> {
    scope: &'a CommandScope<'a>,
    seq: u64,
    counts: FurtherReactions,
}

impl FurtherUsers<'_> {
    fn page<V: View>(&self, overlay: &Overlay<'_, V>, user: &UserId) -> ApplyResult<ReactorPage, V> {
        let key = key::reactor_page(self.scope.app, self.scope.conversation, self.seq, user);
        Ok(overlay.load(&key)?.unwrap_or_default())
    }

    fn has<V: View>(&self, overlay: &Overlay<'_, V>, user: &UserId, reaction: &str) -> ApplyResult<bool, V> {
        if self.counts.count(reaction) == 0 {
            return Ok(false);
        }
        Ok(self.page(overlay, user)?.users.get(user).is_some_and(|bits| self.counts.is_among(reaction, *bits)))
    }

    /// One of the users with one of their reactions, the same on every replica.
    fn any<V: View>(&self, overlay: &Overlay<'_, V>) -> ApplyResult<Option<(UserId, String)>, V> {
        if self.counts.counts.is_empty() {
            return Ok(None);
        }
        let pages = overlay.scan(&key::reactor_pages(self.scope.app, self.scope.conversation, self.seq), 1)?;
        let first = pages.first().and_then(|(_, page)| ReactorPage::from_bytes(page).users.pop_first());
        Ok(first.and_then(|(user, bits)| {
            let (reaction, _) = self.counts.counts.get(bits.trailing_zeros() as usize)?;
            Some((user, reaction.clone()))
        }))
    }

    fn add<V: View>(&mut self, overlay: &mut Overlay<'_, V>, user: &UserId, reaction: &str) -> ApplyResult<(), V> {
        let mut page = self.page(overlay, user)?;
        let has_room = page.users.len() < limits::REACTOR_PAGE_USERS || page.users.contains_key(user);
        require(has_room, ErrorCode::LimitReached)?;
        let count = self.counts.count(reaction) + 1;
        let known = self.counts.place(reaction);
        let counts = &mut self.counts.counts;
        let place = known.or_else(|| counts.iter().position(|(_, count)| *count == 0)).unwrap_or(counts.len());
        counts.resize(counts.len().max(place + 1), (String::new(), 0));
        counts[place] = (reaction.to_owned(), count);
        *page.users.entry(user.clone()).or_default() |= 1 << place;
        self.store(overlay, user, &page);
        Ok(())
    }

    /// The user must have the reaction.
    fn remove<V: View>(&mut self, overlay: &mut Overlay<'_, V>, user: &UserId, reaction: &str) -> ApplyResult<(), V> {
        let Some(place) = self.counts.place(reaction) else { return Ok(()) };
        let mut page = self.page(overlay, user)?;
        let bits = page.users.remove(user).unwrap_or(0) & !(1 << place);
        if bits != 0 {
            page.users.insert(user.clone(), bits);
        }
        self.counts.counts[place].1 -= 1;
        self.store(overlay, user, &page);
        Ok(())
    }

    /// Stores the counts and the user's page, or removes them if they are empty.
    fn store<V: View>(&self, overlay: &mut Overlay<'_, V>, user: &UserId, page: &ReactorPage) {
        let CommandScope { app, conversation, .. } = self.scope;
        let page_key = key::reactor_page(app, conversation, self.seq, user);
        match page.users.is_empty() {
            true => overlay.remove(page_key),
            false => overlay.store(page_key, page),
        }
        let counts_key = key::further_reactions(app, conversation, self.seq);
        match self.counts.counts.iter().all(|(_, count)| *count == 0) {
            true => overlay.remove(counts_key),
            false => overlay.store(counts_key, &self.counts),
        }
    }
}

#[cfg(test)]
#[path = "reactions_tests.rs"]
mod tests;
