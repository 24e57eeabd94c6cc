// What the fake client knows of polls, folders and groups that are found by name.

import { kindsOf } from "./fake-account.js";

const CHOIR = "01936f3e-7c00-7000-8000-00000000000b";
const GROUPS = [
  { group: CHOIR, name: "Bell choir", members: 12, join: "open" },
  { group: "01936f3e-7c00-7000-8000-00000000000c", name: "Bell founders", members: 1_204, join: "approval" },
];
const PUBLIC = { join: "open", findable: true };
/** With ?team the user is in these, too. */
export const OWN_GROUPS = [
  { name: "general", ...PUBLIC },
  { name: "concerts", unread: 3, ...PUBLIC },
  { name: "foundry", guests: 1 },
  { name: "finance" },
  { name: "tower-repairs", ...PUBLIC },
].map((facts, index) => ({ group: `01936f3e-7c00-7000-8000-00000000001${index}`, ...facts }));

/** Adds them to a client. `alter` changes a message, `update` a conversation. */
export function addPollsAndFolders(client, { wanted, alter, update, changed }) {
  const { send, request } = client;
  let folders = [];
  const alterPoll = (id, seq, act) => alter(id, seq, ({ poll }) => ({ poll: { ...poll, ...act(poll) } }));
  const answers = {
    find_groups: ({ text }) => ({
      groups: GROUPS.filter(({ name }) => name.toLowerCase().startsWith(text.toLowerCase())),
    }),
    join({ group }) {
      if (group === CHOIR) update(`g:${CHOIR}`, { title: "Bell choir", activeAt: Date.now() });
      return { seq: Number(group === CHOIR) };
    },
    group({ group }) {
      const { limited, apps } = kindsOf(wanted, ["bob", "carol"]);
      const attributes = wanted.has("pins") ? { "@pins": "member" } : {};
      const rights = { invite: "member" };
      const facts = { join: "approval", history: "all", rights, attributes, guests: limited.length, apps: apps.length };
      const announcement = wanted.has("team") ? "Practice is on Thursdays" : undefined;
      return { ...facts, announcement, ...OWN_GROUPS.find((one) => one.group === group) };
    },
    change_group: ({ type, change }) => ({ seq: window.service.requests.push({ type, change }) }),
    readers: () => ({ read: 2, readers: [{ user: "bob", read: 99 }] }),
    join_requests: () => ({ requests: wanted.has("requests") ? [{ user: "yuki", text: "I ring bells" }] : [] }),
    profiles: () => ({ profiles: [] }),
  };
  Object.assign(client, {
    supports: (feature) => feature !== "calls",
    getServiceTime: () => Date.now(),
    request: async (frame) => answers[frame.type]?.(frame) ?? request(frame),
    async send(id, body, options) {
      if (body.kind !== "poll") return send(id, body, options);
      const result = await send(id, body.question);
      const rules = { voteOnce: body.vote_once, endsAt: body.ends_in_ms && Date.now() + body.ends_in_ms };
      const poll = { ...body, ...rules, counts: body.options.map(() => 0), voters: 0, closed: false, mine: [] };
      await alter(id, result.seq, () => ({ poll }));
      return result;
    },
    vote: (id, seq, choices) =>
      alterPoll(id, seq, ({ counts, voters, mine }) => ({
        counts: counts.map((count, place) => count + choices.includes(place) - mine.includes(place)),
        voters: voters + Math.sign(choices.length) - Math.sign(mine.length),
        mine: choices,
      })),
    closePoll: (id, seq) => alterPoll(id, seq, () => ({ closed: true })),
    async loadPoll(id, seq) {
      const { poll } = client.getMessage(id, seq);
      return { poll, votes: [{ user: client.user, choices: poll.mine }], hasMore: false };
    },
    getFolders: () => folders,
    arrange: async (id, arrangement) => update(id, arrangement),
    async setFolder({ id = crypto.randomUUID(), ...more }) {
      const folder = { id, order: folders.length + 1, ...folders.find((one) => one.id === id), ...more };
      folders = [...folders.filter((one) => one.id !== id), folder].sort((a, b) => a.order - b.order);
      changed();
      return id;
    },
    async removeFolder(id) {
      folders = folders.filter((one) => one.id !== id);
      changed();
    },
  });
}
