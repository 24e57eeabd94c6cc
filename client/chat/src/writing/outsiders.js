// @ts-check
// Colleagues who are mentioned in a group that they are not in, and the offer to add them.

import { addMember } from "../dialogs/members.js";
import { make, tell } from "../dom.js";
import { isOn } from "../features.js";
import { findPeople } from "../finder.js";
import { allows } from "../group-facts.js";
import { t } from "../language.js";
import { findNamed, mentionedIn } from "../mentioning.js";
import { isLimited } from "../own-account.js";
import { labelOf } from "../person-row.js";
import { refusal } from "../words.js";

/** @import { ChatClient } from "@campanile/client" */
/** @import { Person } from "../person-row.js" */

const WORDS_MAX = 8;

/** @param {ChatClient} client @param {string} id */
export const mayAdd = (client, id) =>
  id.startsWith("g:") && isOn(client, "details") && !isLimited(client) && allows(client, id, "invite");

/** Guests and apps are added in the group's details, where that is a deliberate step. @param {ChatClient} client @param {string} text @returns {Promise<Person[]>} */
export const findColleagues = async (client, text) =>
  (await findPeople(client, text)).filter((/** @type {Person} */ { standing }) => !standing);

/** @param {ChatClient} client @param {string} id @param {string} text @param {string[]} unsure The words that mentioned nobody. */
async function outsidersIn(client, id, text, unsure) {
  const words = unsure.slice(0, WORDS_MAX);
  const searches = words.map((word) => findColleagues(client, word));
  const [members, ...found] = await Promise.all([findNamed(client, id, words), ...searches]);
  const people = new Map([...found.flat(), ...members].map((person) => [person.user, person]));
  const { mentions, notice } = mentionedIn(client, id, text, { people: [...people.values()], isWhole: true });
  const isOutside = (/** @type {string} */ user) => !members.some((member) => member.user === user);
  const outsiders = [...people.values()].filter(({ user }) => mentions?.users.includes(user) && isOutside(user));
  return { outsiders, explainsAll: !notice };
}

/** @param {ChatClient} client @param {string} id @param {Person} person @param {() => void} done */
function offerOf(client, id, person, done) {
  const name = labelOf(person);
  async function onclick() {
    button.disabled = true;
    try {
      await addMember(client, id, person.user);
      tell(t("{name} is in the group now.", { name }));
      offer.remove();
      done();
    } catch (error) {
      tell(refusal(error));
      button.disabled = false;
    }
  }
  const button = make("button", { className: "link", type: "button", onclick }, t("Add to the group"));
  const offer = make(
    "span",
    { className: "outsider" },
    t("{name} is not in this group, and was not notified.", { name }),
    " ",
    button,
  );
  return offer;
}

/**
 * Adds the offers to the line that says that a sent text mentioned nobody.
 * @param {ChatClient} client @param {HTMLTextAreaElement} field
 * @param {string} place @param {string} text @param {string[]} [unsure] As `mentionedIn` gives them.
 */
export async function offerToAdd(client, field, place, text, unsure = []) {
  const { conversation, id: own } = client.getConversation(place);
  const id = conversation ?? own;
  const line = /** @type {HTMLElement} */ (field.form?.querySelector(".problem"));
  const said = line.firstChild;
  if (!said || !unsure.length || !mayAdd(client, id)) return;
  const { outsiders = [], explainsAll } = (await outsidersIn(client, id, text, unsure).catch(() => {})) ?? {};
  // The user may have gone on.
  if (!outsiders.length || line.firstChild !== said) return;
  if (explainsAll) said.remove();
  line.append(...outsiders.map((person) => offerOf(client, id, person, () => field.focus())));
}
