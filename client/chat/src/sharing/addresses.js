// @ts-check
// Links to messages, and invitation links. All that they say stands behind `#`, which browsers send to no server.

/** The page that opens a link, and the app whose users it is for. @typedef {{ page: string, app?: string }} LinkBase */
/** @typedef {{ conversation: string, thread?: number, seq: number }} MessagePlace */
/** `name` is only what the link claims: the service tells a group's name to members alone. @typedef {{ group: string, code: string, name: string }} Invitation */

const INVITE = /^([\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})\.([\w-]{22,64})(?![\w-])/;
const NAME_LENGTH = 128;

/** @param {LinkBase} base @param {Record<string, string | number | undefined>} fields */
function address({ page, app }, fields) {
  const given = Object.entries({ app: app !== "main" && app, ...fields }).filter(([, value]) => value);
  const hash = new URLSearchParams(given.map(([name, value]) => [name, `${value}`]));
  // In a message, asterisks could become a format.
  return `${page}#${`${hash}`.replaceAll("%3A", ":").replaceAll("*", "%2A")}`;
}

/** @param {LinkBase} base @param {MessagePlace} message */
export const messageLink = (base, { conversation, thread, seq }) =>
  address(base, { chat: conversation, thread, at: seq });

/** The code comes last: a name may end in a sign that mail programs cut off. @param {LinkBase} base @param {Invitation} invitation */
export const invitationLink = (base, { group, code, name }) => address(base, { name, invite: `${group}.${code}` });

/** @param {string} link */
export const fieldsOf = (link) => new URLSearchParams(link.split("#")[1]);

/** @param {string} link @returns {Invitation | undefined} */
export function invitationIn(link) {
  const fields = fieldsOf(link);
  const [, group, code] = INVITE.exec(fields.get("invite") ?? "") ?? [];
  return code ? { group, code, name: (fields.get("name") ?? "").slice(0, NAME_LENGTH) } : undefined;
}

/** @param {string} link @returns {MessagePlace | undefined} */
export function messageIn(link) {
  const fields = fieldsOf(link);
  const conversation = fields.get("chat") ?? "";
  const [thread, seq] = [fields.get("thread"), fields.get("at")].map((text) =>
    /^[1-9]\d{0,14}$/.test(text ?? "") ? Number(text) : undefined,
  );
  return seq && /^(g:[\da-f-]{36}|p:[^:]+:[^:]+)$/.test(conversation) ? { conversation, thread, seq } : undefined;
}
