// The details of a conversation: pin, mute, pinned messages; of a group also its name, picture and members.

import { make, tell } from "../dom.js";
import { pictureButtons } from "../faces/buttons.js";
import { muteField } from "../folders/marks.js";
import { choice, form } from "../forms.js";
import { mayPin } from "../group-facts.js";
import { t } from "../language.js";
import { isLimited } from "../own-account.js";
import { authorName, titleIn } from "../people.js";
import { asPerson, personRow } from "../person-row.js";
import { blocking } from "../personal/blocking.js";
import { statusOf } from "../personal/status.js";
import { pinText } from "../reading/pin-bar.js";
import { contactChoice } from "../relations/contacts.js";
import { isUnnamed } from "../unnamed.js";
import { refusal } from "../words.js";
import { access } from "./access.js";
import { withAnswer } from "./answers.js";
import { show } from "./dialogs.js";
import { peopleField } from "./find-people.js";
import { groupInfo } from "./group-info.js";
import { addMember, memberList, twoSteps } from "./members.js";

/** `open` shows another conversation, if the page has others. `jumpTo` is called with the seq of a pinned message. */
export function details(client, dialog, id, tools) {
  const { peer } = client.getConversation(id);
  const about = heading(client, id);
  const contents = [ownSettings(client, id, tools), !peer && access(client, id)].flat();
  const pins = make("div", { hidden: true });
  const jump = (seq) => {
    dialog.close();
    tools.jumpTo(seq);
  };
  pinRows(client, id, jump).then(
    (rows) => {
      pins.replaceChildren(make("h3", {}, t("Pinned messages")), ...rows);
      pins.hidden = !rows.length;
    },
    () => {},
  );
  if (peer) {
    const relation = [contactChoice(client, peer), ...blocking(client, dialog, peer)];
    return show(dialog, t("Details"), about.node, peerStatus(client, peer), contents, pins, relation);
  }

  const { description, ways } = groupInfo(client, id, { dialog, ...tools });
  const { settings, owned, members, invite, leave } = groupParts(client, dialog, id, tools);
  const people = [make("h3", {}, t("Members")), owned, members.node, ...invite];
  show(dialog, t("Details"), about.node, description, settings, ways, contents, pins, people, leave);
  members.load();
  const unsubscribe = client.subscribe(() => {
    if (!about.node.isConnected || !dialog.open) return unsubscribe();
    about.draw();
    members.draw();
  });
}

/** Picture and name. */
export function heading(client, id) {
  const node = make("div", { className: "person large" });
  function draw() {
    const conversation = client.getConversation(id);
    const person = asPerson(client, conversation, titleIn(conversation));
    if (node.dataset.drawn === JSON.stringify(person)) return;
    node.dataset.drawn = JSON.stringify(person);
    node.classList.toggle("pictured", Boolean(person.avatar));
    node.replaceChildren(...personRow(person, { note: conversation.peer ? person.address : t("Group") }).children);
  }
  draw();
  return { node, draw };
}

export const peerStatus = (client, peer) =>
  make("p", { className: "description", dir: "auto" }, peer !== client.user && statusOf(client, peer));

/** What holds for this user alone. */
export const ownSettings = (client, id, { open, arranging }) => [
  open &&
    choice(t("Keep at the top of the list"), client.getConversation(id).pinned, (on) =>
      client.mark(id, { pinned: on }),
    ),
  muteField(client, id),
  arranging?.(id),
];

/** The controls that are hidden if a directory manages the group. */
export function groupParts(client, dialog, id, { open, pickEmoji, pictures }) {
  const group = id.slice(2);
  const members = memberList(client, id, open && ((user) => open({ user })));
  const add = async ({ user, name, standing }) => {
    try {
      await addMember(client, id, user);
      tell(t("{name} is in the group now.", { name }));
      invite.clear();
      await members.load();
    } catch (error) {
      tell(standing === "limited" && error.name === "forbidden" ? t("Only admins can add guests.") : refusal(error));
    }
  };
  const invite = peopleField(client, { label: t("Add a member"), choose: add, atFirst: false });
  const leave = twoSteps(t("Leave the group"), t("Leave for good?"), () =>
    client.leave(group).then(
      () => (open ? open(undefined) : dialog.close()),
      (error) => tell(refusal(error)),
    ),
  );
  const settings = client.getConversation(id).role !== "member" && groupSettings(client, id, pickEmoji, pictures);
  const owned = make("small", { hidden: true }, t("Your organization manages the name and the members of this group."));
  withAnswer(client, { type: "group", group }, ({ directory }) => {
    if (!directory) return;
    owned.hidden = false;
    for (const node of [settings?.[0], ...invite.nodes, leave]) if (node) node.hidden = true;
    members.fix();
  });
  return { settings, owned, members, invite: isLimited(client) ? [] : invite.nodes, leave };
}

/** A group's picture is an address of at most 512 bytes: enough for a drawing of one emoji. */
function emojiPicture(sign) {
  const text = `<text x='16' y='22' font-size='17' text-anchor='middle'>${encodeURIComponent(sign)}</text>`;
  return `data:image/svg+xml,<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 32 32'>${text}</svg>`;
}

function groupSettings(client, id, pickEmoji, pictures) {
  const change = (what) => client.request({ type: "change_group", group: id.slice(2), change: what });
  const conversation = client.getConversation(id);
  const name = make("input", {
    required: true,
    maxLength: 100,
    value: isUnnamed(conversation) ? "" : conversation.title,
    dir: "auto",
    "aria-label": t("Name of the group"),
  });
  const rename = form(() => change({ name: name.value.trim() }), t("Rename"), name);
  rename.className = "row";
  const setPicture = (address) =>
    change({ attribute: { key: "avatar", value: address } }).catch((error) => tell(refusal(error)));
  const onclick = () => pickEmoji(emoji, (sign) => setPicture(emojiPicture(sign)));
  const emoji = make("button", { className: "quiet", type: "button", onclick }, t("Choose an emoji"));
  return [rename, pictureButtons(pictures, id.slice(2), emoji)];
}

/** The message of an erased author has no menu, but its pin still takes one of few places. */
function emptyPin(client, id, seq) {
  const onclick = () =>
    client.pin(id, seq, false).then(
      () => row.remove(),
      (error) => tell(refusal(error)),
    );
  const unpin = make("button", { className: "quiet", type: "button", onclick }, t("Unpin"));
  const row = make("div", {}, t("Message deleted"), " ", unpin);
  return row;
}

export async function pinRows(client, id, jumpTo) {
  const { events } = await client.request({ type: "pins", conversation: id });
  const shown = events.filter((event) => event.body || mayPin(client, id));
  return shown.map((event) => {
    if (!event.body) return emptyPin(client, id, event.seq);
    const said = make("span", { dir: "auto" }, pinText(client, event));
    return make(
      "button",
      { className: "quote", type: "button", onclick: () => jumpTo(event.seq) },
      make("b", {}, authorName(client, event.from)),
      said,
    );
  });
}
