// @ts-check
// Who voted for what.

import { show } from "../dialogs/dialogs.js";
import { make } from "../dom.js";
import { answerLine, run } from "../forms.js";
import { t } from "../language.js";
import { isOnline, OFFLINE } from "../offline.js";
import { isolated } from "../people.js";
import { personOf, personRow, toldApart } from "../person-row.js";
import { votesText } from "./card.js";

/** @import { ChatClient, Message, Poll, PollVotes } from "@campanile/client" */

const PAGE = 100;

/** @param {ChatClient} client @param {HTMLDialogElement} dialog @param {Message} message */
export function showVotes(client, dialog, message) {
  let poll = /** @type {Poll} */ (message.poll);
  /** @type {PollVotes["votes"]} */
  const votes = [];
  let drawn = "";
  const box = make("div", { className: "votes", role: "group", "aria-label": t("Votes"), tabIndex: 0 });
  const line = answerLine();
  const more = make("button", { className: "link", type: "button" }, t("Show more"));
  more.onclick = () => run(more, line, load);

  async function load() {
    if (!isOnline(client)) throw OFFLINE;
    const after = votes.at(-1)?.user;
    const page = await client.loadPoll(message.conversation, message.seq ?? 0, { after, limit: PAGE });
    poll = page.poll;
    votes.push(...page.votes);
    more.hidden = !page.hasMore;
    client.loadProfiles(page.votes.map(({ user }) => user));
    draw();
  }

  /** Names arrive later than the votes. */
  function draw() {
    const named = votes.map((vote) => ({ ...vote, ...personOf(client, vote.user) }));
    const shown = JSON.stringify([named, poll.counts]);
    if (shown === drawn) return;
    drawn = shown;
    const people = toldApart(named.sort((a, b) => a.name.localeCompare(b.name)));
    const sections = poll.options.map((text, place) => {
      const rows = people
        .filter(({ choices }) => choices.includes(place))
        .map((voter) => personRow(voter, { tag: "li" }));
      const head = make("h3", {}, isolated(text), make("small", {}, votesText(poll.counts[place])));
      return make("div", {}, head, rows.length > 0 && make("ul", {}, rows));
    });
    box.replaceChildren(...sections);
  }

  draw();
  show(dialog, t("Votes"), make("p", { className: "question", dir: "auto" }, poll.question), box, line.nodes, more);
  run(more, line, load);
  const unsubscribe = client.subscribe(() => (box.isConnected && dialog.open ? draw() : unsubscribe()));
}
