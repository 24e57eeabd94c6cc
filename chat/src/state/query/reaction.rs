//! The reactions to a message.

use super::load::load;
use crate::ids::{AppId, ConversationId, UserId};
use crate::state::key;
use crate::state::record::{Annotation, FurtherReactions, Reaction, ReactorPage, Record};
use crate::state::view::View;
use crate::{limits, wire};

/// The reactions to the message at `seq`, each with all its users.
pub fn reactors<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    seq: u64,
    annotation: &Annotation,
) -> Result<Vec<Reaction>, V::Error> {
    let mut all = annotation.reactions.clone();
    if annotation.is_full_of_reactions() {
        let further: FurtherReactions =
            load(view, &key::further_reactions(app, conversation, seq))?.unwrap_or_default();
        let pages = view.scan(&key::reactor_pages(app, conversation, seq), None, limits::REACTOR_PAGES.into())?;
        for (user, bits) in pages.iter().flat_map(|(_, page)| ReactorPage::from_bytes(page).users) {
            let own = all.iter_mut().filter(|known| further.is_among(&known.reaction, bits));
            own.for_each(|known| known.users.push(user.clone()));
        }
    }
    Ok(all)
}

/// The reactions to the message at `seq`, as `reader` sees them. The view is only read if the annotation is full.
pub fn reactions<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    (seq, annotation): (u64, &Annotation),
    reader: &UserId,
) -> Result<Vec<wire::Reaction>, V::Error> {
    let mut further = FurtherReactions::default();
    let mut bits = 0;
    if annotation.is_full_of_reactions() {
        // Both are read before the first failure is returned, so that missing data is requested at once.
        let page = load::<V, ReactorPage>(view, &key::reactor_page(app, conversation, seq, reader));
        further = load(view, &key::further_reactions(app, conversation, seq))?.unwrap_or_default();
        bits = page?.and_then(|page| page.users.get(reader).copied()).unwrap_or(0);
    }
    let summary = |Reaction { reaction, users }: &Reaction| wire::Reaction {
        reaction: reaction.clone(),
        count: users.len() as u64 + further.count(reaction),
        users: users.iter().take(limits::REACTION_USERS_SHOWN).cloned().collect(),
        mine: users.contains(reader) || further.is_among(reaction, bits),
    };
    Ok(annotation.reactions.iter().map(summary).collect())
}
