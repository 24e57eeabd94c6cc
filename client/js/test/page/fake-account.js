// What the fake client answers about the user's own account: devices, privacy, requests, and who can be found.

import { factorAnswers, factorRefusal } from "./fake-factors.js";

const DAY_MS = 86_400_000;
const now = Date.now();
const error = (name, message = name) => Object.assign(new Error(message), { name, code: 1 });

const POLICY = {
  version: 3,
  sha256: "9f".repeat(32),
  url: "https://example.org/privacy/3",
  material: true,
  children: false,
};
const DEVICES = [
  {
    id: "here",
    name: "Chrome on Linux",
    platform: "web",
    place: "London, United Kingdom",
    this: true,
    online: true,
    last_login_ms: now,
  },
  { id: "phone", name: "Safari on iPhone", platform: "ios", place: "Munich, Germany", last_login_ms: now - 3 * DAY_MS },
  { id: "old", name: "", platform: "desktop", last_login_ms: now - 90 * DAY_MS },
];

/** By user. */
export const standingsOf = (wanted) =>
  Object.fromEntries(
    wanted
      .get("standings")
      ?.split(",")
      .map((pair) => pair.split(":")) ?? [],
  );

export const addressesOf = (wanted, users) =>
  Object.fromEntries(wanted.has("addresses") ? users.map((user) => [user, `mail${user.at(-1)}@example.org`]) : []);

/** What the answers with people say beside them. */
export function kindsOf(wanted, users) {
  const having = (standing) => users.filter((user) => standingsOf(wanted)[user] === standing);
  return { limited: having("limited"), apps: having("app"), addresses: addressesOf(wanted, users) };
}

/** `wanted` says what is there, as for the client: ?questions, ?policy, ?factors, ?kind=staff, ?meetings. `people`: id → name. */
export function makeAccount(wanted, people) {
  let devices = DEVICES.map((one) => ({ ...one, first_seen_ms: one.last_login_ms }));
  let privacy = { last_seen: "everyone", online: "everyone", read: "everyone" };
  let consent = { collected: ["C0", "C1"], policy: wanted.has("policy") ? POLICY : undefined };
  let questions = wanted.has("questions")
    ? [{ id: "q1", kind: "login", time_ms: now - 3_600_000, device: "phone", place: "Munich, Germany" }]
    : [];
  const rights = [];
  const change = (id, more) => {
    devices = devices.map((one) => (one.id === id ? { ...one, ...more } : one));
  };

  const answers = {
    devices: () => ({ devices }),
    revoke_logins({ which }) {
      for (const { id } of devices)
        if (which.device === id || (which.others && which.others !== id)) change(id, { online: false });
      change(which.device, { logged_out: true });
    },
    allow_device: ({ device }) => change(device, { logged_out: false }),
    get_privacy: () => privacy,
    set_privacy({ last_seen, online, read }) {
      privacy = { last_seen, online, read };
      return privacy;
    },
    get_consent: () => consent,
    consent({ version, groups }) {
      consent = { ...consent, agreed: { version, groups }, collected: ["C0", "C1", ...groups] };
      return consent;
    },
    login_questions: () => ({ questions }),
    answer_login_question({ question }) {
      questions = questions.filter(({ id }) => id !== question);
    },
    rights: () => ({ rights: rights.map((one) => ({ ...one })) }),
    ask_right({ request, right, auth }) {
      if (auth.password.password === "wrong") throw error("bad_credentials");
      const one = {
        request,
        right,
        state: "verified",
        due_ms: now + 30 * DAY_MS,
        steps: [{ state: "received", time_ms: now }],
      };
      rights.push(one);
      // It is ready by the time of the second look.
      if (right === "access")
        setTimeout(() => Object.assign(one, { archive: "/v1/archives/x", archive_until_ms: now + 3 * DAY_MS }), 1_500);
      return { ...one, keep_until_ms: right === "deletion" ? now + 7 * DAY_MS : undefined };
    },
    get_account: () => ({
      mail_address: "alice@example.org",
      may_change_mail_address: true,
      kind: wanted.get("kind") ?? undefined,
      meeting_url: wanted.has("meetings") ? "https://meet.example.org/{room}#lobby" : undefined,
    }),
    ...(wanted.has("factors") && factorAnswers()),
    set_mail_address() {},
    change_password({ password, new: next }) {
      if (password === "wrong") throw error("bad_credentials");
      if (next.length < 8) throw error("weak_password");
    },
    find_people({ text, browse }) {
      if (!text && !browse) throw error("invalid_field");
      const fold = (/** @type {string} */ word) => word.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();
      const words = (id, name) => [id, ...fold(name).split(/\s+/), fold(name)];
      const found = Object.entries(people).filter(([id, name]) =>
        words(id, name).some((word) => word.startsWith(fold(text))),
      );
      const active = found.filter(([id]) => standingsOf(wanted)[id] !== "deactivated");
      const profiles = active.map(([id, name]) => ({ user: id, profile: { name, avatar: "", fields: {} } }));
      return { people: profiles, ...kindsOf(wanted, Object.keys(people)) };
    },
  };
  return async ({ type, ...frame }) => answers[type] && { type, ...answers[type](frame) };
}

/** Why a login does not succeed, by what is typed. Undefined if it does. A login that lasts is one line in the browser's storage. */
export function refusalOf({ user, password, newPassword, factor, ticket, stay, getToken }) {
  if (getToken || ticket) return undefined;
  const key = `fake/stay/${user}`;
  if (!password) return localStorage.getItem(key) ? undefined : error("password_needed");
  if (/[A-Z]/.test(user)) return Object.assign(error("wrong_user"), { user: user.toLowerCase() });
  if (password === "wrong") return error("bad_credentials");
  if (password === "out") return error("device_logged_out");
  if (password === "first" && !newPassword) return error("password_change_required");
  if (newPassword && newPassword.length < 8) return error("weak_password");
  if (password === "guarded" && factorRefusal(factor)) return factorRefusal(factor);
  if (stay) localStorage.setItem(key, "yes");
  return undefined;
}
