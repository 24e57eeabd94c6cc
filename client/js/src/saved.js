// The messages that the user has saved. Each is a reference in the notes to oneself.

import { savedMessage } from "./core/later-items.js";
import { stable } from "./core/stable.js";
import { makeId } from "./uuid.js";
import { ask, covers, isOnline, onChange, rereading, watched, withoutGone } from "./watched.js";

/** @import { ChatClient, Saved, SavedList, SavedMessage } from "./types.js" */

const PAGE = 50;

/** @type {SavedList} */
const NOTHING = { items: [], loading: true, hasMore: false, available: false, error: undefined };

/** A page can be empty: only a missing `before` is the end. @param {ChatClient} client @param {SavedMessage[]} known @param {number | undefined} from goes on behind the `known` */
async function readOn(client, known, from) {
  const items = from ? [...known] : [];
  const wanted = from ? known.length + PAGE : Math.max(known.length, PAGE);
  const byNote = new Map(known.map((item) => [item.noteSeq, item]));
  let before = from;
  do {
    const page = await ask(client, { type: "saved", before, limit: PAGE });
    for (const item of page.items) items.push(stable(byNote.get(item.note_seq), savedMessage(item, client.user)));
    before = page.before;
  } while (before && items.length < wanted);
  return { items, before };
}

/** @param {ChatClient} client @returns {Saved} */
export function createSaved(client) {
  const notes = { user: client.user };
  /** Where the items that are shown end, while they are up to date. @type {number | undefined} */
  let next;
  const list = watched(NOTHING, () => {
    reread();
    return [
      onChange(client, () => client.getConversation(notes).head, reread),
      client.on("outdated", (range) => {
        const { items, loading } = list.get();
        if (items.some((item) => covers(range, item))) list.set({ items: withoutGone(items, range) });
        else if (!loading && range.conversation !== client.conversationId(notes)) return;
        reread();
      }),
      onChange(client, client.getConnection, ({ status }) => (status === "closed" ? list.set(NOTHING) : reread())),
    ];
  });
  const read = rereading(
    () => readOn(client, list.get().items, next),
    ({ items, before }) => {
      next = before;
      list.set({ items, loading: false, hasMore: Boolean(before), available: true, error: undefined });
    },
    (error) => list.set({ loading: false, error }),
  );
  function load() {
    if (!list.isWatched() || !isOnline(client)) return;
    read();
    list.set({ loading: true });
  }
  function reread() {
    next = undefined;
    load();
  }

  return {
    get: list.get,
    subscribe: list.subscribe,
    loadMore() {
      const { loading, hasMore, error } = list.get();
      if (!loading && (hasMore || error)) load();
    },
    async save({ conversation, seq }, note) {
      await ask(client, { type: "save", client_msg_id: makeId(), conversation, seq, note: note || undefined });
    },
    // By the sign the service tells a saved message from other notes.
    setNote: ({ noteSeq }, note) => client.edit(notes, noteSeq, `🔖 ${note}`.trim()),
    remove: ({ noteSeq }) => client.recall(notes, noteSeq),
  };
}
