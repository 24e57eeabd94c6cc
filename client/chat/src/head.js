// What stands above the messages and below them: with whom one chats, and who is typing.

import { set } from "./dom.js";
import { counted, t } from "./language.js";
import { face, isDeactivated, personName, personText, SYSTEM, titleIn } from "./people.js";
import { lastSeen } from "./time.js";
import { distinctTitle } from "./titles.js";

export function makeHead(client, { title, state, about, typing }) {
  function stateOf({ kind, members, peer }, presence, apps) {
    if (kind === "group") return members > apps ? counted(members - apps, "1 member", "{count} members") : "";
    if (peer === client.user || peer === SYSTEM || !presence) return "";
    return presence.lastSeen && presence.state === "offline"
      ? lastSeen(presence.lastSeen, Date.now())
      : t(presence.state);
  }

  function writing(users) {
    if (!users.length) return "";
    if (users.length > 2) return t("Several people are typing…");
    const [name, other] = users.map((user) => personText(client, user));
    return other ? t("{name} and {other} are typing…", { name, other }) : t("{name} is typing…", { name });
  }

  /** Of a group, `apps` are among its members, but are not counted. */
  return function draw(id, apps = 0) {
    const conversation = client.getConversation(id);
    const { peer } = conversation;
    const name = client.site?.words.title ?? titleIn(conversation);
    const presence = peer && !isDeactivated(client, peer) && client.getPresence(peer);
    set(title, "textContent", client.site?.words.title ?? distinctTitle(client, conversation));
    set(state, "textContent", client.site?.words.subtitle ?? stateOf(conversation, presence, apps));
    set(typing, "textContent", writing(conversation.typing));
    const drawn = [id, name, conversation.avatar, presence?.state, client.getStanding?.(peer)].join(" ");
    if (about.dataset.drawn === drawn) return;
    about.dataset.drawn = drawn;
    const picture = face(peer ?? id, name, conversation.avatar, presence?.state);
    about.firstElementChild.replaceWith(picture);
    state.previousSibling.remove();
    state.before(personName(client, peer, title));
  };
}
