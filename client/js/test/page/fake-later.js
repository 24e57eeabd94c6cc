// The fake client's scheduled messages, reminders and saved messages. With ?later in the address there are some of each.

import { addAnswers, eventOf } from "./fake-search.js";

const TEAM = "g:01936f3e-7c00-7000-8000-00000000000a";
const DUE = "01936f3e-7c00-7000-8000-0000000000d1";
const HOUR_MS = 3_600_000;

function samples() {
  const item = (later_id, hours, state, more) => ({
    later_id,
    when: { at_ms: Date.now() + hours * HOUR_MS },
    state,
    ...more,
  });
  const to = (user, text) => ({ to: { user }, body: { kind: "text", text } });
  return [
    item("1", 20, "waiting", { message: to("bob", "Happy birthday, Bob! May all your bells ring true.") }),
    item("2", -2, "failed", { message: to("dave", "Are you coming?"), error: "not_accepted" }),
    item(DUE, -1, "due", { reminder: { conversation: TEAM, seq: 11, note: "Fetch the key" } }),
    item("4", 50, "waiting", { reminder: { conversation: TEAM, seq: 10 } }),
  ];
}

/** @param {any} client */
export function addLater(client) {
  const hasSamples = new URLSearchParams(location.search).has("later");
  let items = hasSamples ? samples() : [];
  const saved = hasSamples ? [{ note_seq: 1, time_ms: Date.now(), conversation: TEAM, seq: 6, note: "plan" }] : [];
  if (hasSamples) {
    window.service.say("p:alice:system", "system", "⏰ Reminder", { id: `system/${DUE}` });
    window.service.say("p:alice:alice", "alice", "🔖 plan", { forwardedFrom: "alice" });
  }
  const withEvent = (place) => ({ ...place, event: eventOf(client.getMessage(place.conversation, place.seq)) });
  const withdraw = ({ later_id }) => {
    items = items.filter((one) => one.later_id !== later_id);
    return {};
  };
  function put({ later_id, when, message, conversation, seq, note }) {
    const what = message ? { message } : { reminder: { conversation, seq, note } };
    const item = { later_id, when: { at_ms: new Date(when.local).getTime(), ...when }, state: "waiting", ...what };
    withdraw(item);
    items.push(item);
    return { item };
  }
  addAnswers(client, {
    later: () => ({ items: items.map((one) => ({ ...one, reminder: one.reminder && withEvent(one.reminder) })) }),
    saved: () => ({ items: saved.map(withEvent) }),
    schedule: put,
    remind: put,
    withdraw_later: withdraw,
  });
}
