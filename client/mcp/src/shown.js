/** @import { Body, WireEvent } from "@campanile/client" */

/** The messages among these events, with the fields that a model can use. @param {WireEvent[]} events */
export function shownMessages(events) {
  return events.flatMap((event) => {
    // A message that burns is for one reading by a person, and an assistant would keep it.
    if (event.event !== "message" || !event.body || event.burn) return [];
    const { conversation, seq, from, reply_to, thread, only_to, poll, call } = event;
    return {
      conversation,
      seq,
      from,
      time: new Date(event.time_ms).toISOString(),
      ...shownBody(event.body),
      reply_to,
      thread,
      only_to,
      poll,
      call: call ? { state: call.state, reason: call.reason, duration_ms: call.duration_ms } : undefined,
      thread_answers: event.answers?.count,
      forwarded_from: event.forwarded?.from,
      edited: event.edited_seq ? true : undefined,
      reactions: event.reactions?.map(({ reaction, count }) => ({ reaction, count })),
    };
  });
}

/** Senders choose the fields of a body, so these never stand beside `from`. @param {Body} body */
function shownBody(body) {
  if (body.kind === "text") return { text: body.text };
  if ("file" in body) return { text: body.text, file: { name: body.name, type: body.type, size: body.size } };
  return { body };
}
