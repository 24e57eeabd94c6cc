// The details of a conversation: pin, mute, pinned messages; members, invite and leave.

import { show } from "./dialogs.js";
import { make, tell } from "./dom.js";
import { peopleField, withIds } from "./find-people.js";
import { choice } from "./forms.js";
import { t } from "./language.js";
import { saidIn } from "./message.js";
import { face, isolated, nameOf } from "./people.js";
import { refusal } from "./words.js";

const MEMBERS_SHOWN = 200;
/** Until the user unmutes it: the year 2100. */
const FOREVER_MS = 4_102_444_800_000;

/** `left` is called once the user is out of the group, `jumpTo` with the seq of a pinned message. */
export async function details(client, dialog, id, { left, jumpTo }) {
  const { kind, peer, title, avatar, pinned, mutedUntil, role } = client.getConversation(id);
  const group = kind === "group" ? id.slice(2) : undefined;
  const about = make(
    "div",
    { className: "person large" },
    face(peer ?? id, title, avatar),
    make("div", {}, isolated(title), make("small", {}, peer ?? t("Group"))),
  );
  const list = make("ul", { className: "people", tabIndex: 0, "aria-label": t("Members") });
  const contents = [
    about,
    choice(t("Keep at the top of the list"), pinned, (on) => client.mark(id, { pinned: on })),
    choice(t("Mute: no sound, no notifications"), mutedUntil > Date.now(), (on) =>
      client.mark(id, { mutedUntil: on ? FOREVER_MS : 0 }),
    ),
  ];
  const pins = make("div", { hidden: true });
  fillPins(client, pins, id, (seq) => {
    dialog.close();
    jumpTo(seq);
  });
  if (!group) return show(dialog, t("Details"), contents, pins);

  const add = async ({ user, name }) => {
    try {
      await client.invite(group, [user]);
      tell(t("{name} is in the group now.", { name }));
      invite.clear();
      await fill();
    } catch (error) {
      tell(refusal(error));
    }
  };
  const invite = peopleField(client, { label: t("Add a member"), choose: add, atFirst: false });
  const leave = make("button", { className: "danger", type: "button" }, t("Leave the group"));
  leave.addEventListener("click", async () => {
    if (!leave.classList.contains("sure")) {
      leave.classList.add("sure");
      leave.textContent = t("Leave for good?");
      return;
    }
    try {
      await client.leave(group);
      dialog.close();
      left();
    } catch (error) {
      tell(refusal(error));
    }
  });
  async function fill() {
    const answer = await client.request({ type: "members", group, limit: MEMBERS_SHOWN });
    client.loadProfiles(answer.members.slice(0, 100).map((member) => member.user));
    const order = { owner: 0, admin: 1 };
    const sorted = answer.members.toSorted((a, b) => (order[a.role] ?? 2) - (order[b.role] ?? 2));
    const members = withIds(
      sorted.map((member) => ({ ...member, name: member.nickname ?? nameOf(client, member.user) })),
    );
    list.replaceChildren(
      ...members.map((member) => memberRow(client, member)),
      answer.more ? make("li", {}, t("and more")) : "",
    );
  }
  show(dialog, t("Details"), contents, pins, make("h3", {}, t("Members")), list, invite.nodes, role && leave);
  await fill().catch((error) => list.replaceChildren(make("li", {}, refusal(error))));
}

async function fillPins(client, pins, id, jumpTo) {
  const { events } = await client.request({ type: "pins", conversation: id }).catch(() => ({ events: [] }));
  const texts = events.filter((event) => event.body);
  if (!texts.length) return;
  const rows = texts.map((event) => {
    const name = event.from === client.user ? t("You") : nameOf(client, event.from);
    const { text: own, label, name: called, title, kind } = event.body;
    const text = saidIn({ body: event.body, text: own ?? label ?? called ?? title ?? kind });
    const said = make("span", { dir: "auto" }, text.slice(0, 200));
    return make(
      "button",
      { className: "quote", type: "button", onclick: () => jumpTo(event.seq) },
      make("b", {}, isolated(name)),
      said,
    );
  });
  pins.replaceChildren(make("h3", {}, t("Pinned messages")), ...rows);
  pins.hidden = false;
}

function memberRow(client, { user, role, name, about: id }) {
  const about = [id, role !== "member" && t(role), user === client.user && t("you")].filter(Boolean).join(" · ");
  return make(
    "li",
    { className: "person" },
    face(user, name, client.getProfile(user)?.avatar, client.getPresence(user)?.state),
    make("div", {}, isolated(name), make("small", {}, about)),
  );
}
