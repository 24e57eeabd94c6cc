// What stands above the messages and below them: with whom one chats, and who is typing.

import { set } from "./dom.js";
import { counted, t } from "./language.js";
import { face, isDeactivated, personName, personText, SYSTEM, titleIn } from "./people.js";
import { clock, dayName, dayOf } from "./time.js";
import { distinctTitle } from "./titles.js";

/** "last seen 5 minutes ago". @param {number} time @param {number} now */
export function lastSeen(time, now) {
  const minutes = Math.floor((now - time) / 60_000);
  if (minutes < 1) return t("last seen just now");
  if (minutes < 60) return counted(minutes, "last seen 1 minute ago", "last seen {count} minutes ago");
  if (dayOf(now) === dayOf(time)) return t("last seen at {time}", { time: clock(time) });
  return t("last seen on {day}", { day: dayName(time, now) });
}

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
    const drawn = [id, name, conversation.avatar, presence?.state, client.getStanding(peer)].join(" ");
    if (about.dataset.drawn === drawn) return;
    about.dataset.drawn = drawn;
    const picture = face(peer ?? id, name, conversation.avatar, presence?.state);
    about.firstElementChild.replaceWith(picture);
    state.previousSibling.remove();
    state.before(personName(client, peer, title));
  };
}
