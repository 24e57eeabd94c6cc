// @ts-check
// The parts of the store that only a connection needs. They are loaded with its code, beside the first paint.
import { Delivery } from "./delivery.js";
import { endTyping, PUSHED } from "./pushed.js";
import { Uploads } from "./uploads.js";

/** @import { Profile } from "../types.js" */
/** @import { Done } from "./requests.js" */
/** @import { Store } from "./store.js" */

/** @param {Store} store */
export function addConnectionCode(store) {
  store.connected = { up, receive, sendProfile, refuseStale };
  store.delivery ??= new Delivery(store);
  store.uploads ??= new Uploads(store);
}

/** Takes the answers to `login` and `resume`. @param {Store} store @param {any} session @param {any} resumed */
export function up(store, session, resumed) {
  store.getPositions(session.epoch);
  store.threads.connected(Boolean(session.threads));
  store.online = true;
  const { conversations } = resumed;
  const here = new Set();
  store.list.connected();
  for (const { conversation: id, live_after, head, gone, item } of conversations) {
    const conversation = store.conversation(id);
    // The new session would not end what the last one has told.
    for (const user of conversation.view.typing) endTyping(store, conversation, user);
    if (gone) store.removed(conversation);
    else {
      here.add(conversation);
      if (item) store.list.take(item);
      conversation.asOf = head;
      store.delivery.startAt(conversation, live_after);
    }
  }
  // Conversations that begin here and now are in no answer yet.
  const gone = store.list.order.filter((one) => !here.has(one) && one.held !== undefined);
  for (const one of gone) store.list.update(one, {}, false);
  store.list.resumed(conversations);
  store.requests.pump();
  for (const conversation of store.timelines.all) store.timelines.begin(conversation);
  store.threads.up();
  store.drafts.up();
  store.acts.next();
  store.outbox.up();
  store.people.up();
  store.extended(({ sync }) => sync(store));
  store.calls = session.calls;
  if (store.calls) store.tellCalls(session);
}

/** @param {Store} store @param {any} frame */
export function receive(store, frame) {
  if (frame.re !== undefined && frame.re !== null) return store.requests.answered(frame);
  // Those that this version does not know are passed over.
  if (Object.hasOwn(PUSHED, frame.type)) PUSHED[frame.type](store, frame, store.conversation(frame.conversation ?? ""));
  else if (frame.group) store.out.push({ emit: "room", value: frame });
}

/**
 * The service replaces the whole, so what is to stay is read first.
 * @param {Store} store @param {Partial<Profile>} changes @param {(frame: any, done: Done) => void} ask @param {Done} done
 */
export function sendProfile(store, changes, ask, done) {
  ask({ type: "profiles", users: [store.user] }, (answer, error, refusal) => {
    if (error) return done(answer, error, refusal);
    const { name = "", avatar = "", fields = {} } = answer.profiles[0] ?? {};
    const profile = { name, avatar, fields, ...changes };
    ask({ type: "set_profile", profile }, (answer, error, refusal) => {
      if (!error) store.people.know(store.user, profile);
      done(answer, error, refusal);
    });
  });
}

/**
 * Fails queued messages that name a seq from before a restore.
 * The last two are handed in, because bundlers would make another file of the first paint for an import.
 * @param {Store} store @param {typeof import("./requests.js").isStale} isStale @param {import("../types.js").ServiceError} error
 */
export function refuseStale({ outbox, epoch }, isStale, error) {
  const stale = [...outbox.all.values()].filter(({ stored }) => isStale(stored, epoch));
  // All at once, because a refusal lets the next one leave. They stand in their conversation then, where `resend` sends them plainly.
  for (const pending of stale) {
    pending.stored.frame = { ...pending.stored.frame, reply_to: undefined, thread: undefined };
    delete pending.stored.frame.forwarded?.seq;
    outbox.show(pending, { status: "failed" });
  }
  for (const pending of stale) outbox.refuse(pending, error);
}
