//! The reactions to a message.

use super::load::load;
use crate::ids::{AppId, ConversationId, UserId};
use crate::state::key;
use crate::state::record::{Annotation, FurtherReactions, Reaction, ReactorPage};
use crate::state::view::View;
use crate::{limits, wire};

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
