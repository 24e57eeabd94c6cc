// @ts-check
// A poll in a message. Its elements stay while the counts change, and so does the focus.

import { twoSteps } from "../dialogs/members.js";
import { focused, icon, make, set, tell } from "../dom.js";
import { counted, locale, number, t } from "../language.js";
import { parse } from "../markup.js";
import { mentioned } from "../people.js";
import { textNodes } from "../text.js";
import { refusal } from "../words.js";
import { isOver, shareOf, takesVote, toggled } from "./rules.js";

/** @import { ChatClient, Message, Poll } from "@campanile/client" */

/** The chat is drawn again at least this often. */
const MINUTE_MS = 60_000;
/** @type {Intl.DateTimeFormatOptions} */
const END_FORMAT = { month: "short", day: "numeric", hour: "numeric", minute: "2-digit" };

/** @param {number} count */
export const votesText = (count) => counted(count, "1 vote", "{count} votes");

/** @param {ChatClient} client @param {Message} first @param {{ showVotes: (message: Message) => void, signal: AbortSignal }} chat */
export function makeCard(client, first, { showVotes, signal }) {
  let message = first;
  let poll = /** @type {Poll} */ (first.poll);
  /** What the user has chosen, until the service has counted it. @type {number[] | undefined} */
  let wanted;
  let isSending = false;
  /** @type {unknown[]} */
  let drawn = [];
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let endTimer;

  const options = poll.options.map((text, place) => optionButton(text, () => choose(place)));
  const rules = make("small");
  const total = make("span");
  const confirm = make("button", { className: "main", type: "button", onclick: send }, t("Vote"));
  const who = make("button", { className: "link", type: "button", onclick: () => showVotes(message) }, t("Show votes"));
  const end = twoSteps(t("Close the poll"), t("Close it for good?"), () =>
    client.closePoll(message.conversation, message.seq ?? 0).catch((error) => tell(refusal(error))),
  );
  const node = make(
    "div",
    { className: `poll${poll.multiple ? " multiple" : ""}`, role: "group", "aria-label": poll.question },
    make(
      "div",
      { className: "text", dir: "auto" },
      textNodes(parse(poll.question, mentioned(client, { mentions: message.mentions }))),
    ),
    rules,
    options.map(({ button }) => button),
    confirm,
    make("div", { className: "outcome" }, total, who, end),
  );

  const canVote = () => Boolean(message.seq) && takesVote(poll, client.getServiceTime());

  /** A vote that cannot be changed takes a second press. @param {number} option */
  function choose(option) {
    if (!canVote() || (poll.voteOnce && isSending)) return;
    wanted = toggled(poll, wanted ?? poll.mine, option);
    if (!poll.voteOnce) send();
    draw();
  }

  /** The client keeps each press, and sends them in their order. */
  async function send() {
    const sent = wanted;
    if (!sent || (poll.voteOnce && isSending)) return;
    isSending = true;
    await client.vote(message.conversation, message.seq ?? 0, sent).catch((error) => tell(refusal(error)));
    if (wanted !== sent) return;
    isSending = false;
    wanted = undefined;
    draw(client.getMessage(message.conversation, message.seq ?? 0));
  }

  function draw(next = message) {
    message = next;
    poll = next.poll ?? poll;
    const now = client.getServiceTime();
    const over = isOver(poll, now);
    const leftMs = (poll.endsAt ?? Infinity) - now;
    clearTimeout(endTimer);
    if (!over && leftMs < 2 * MINUTE_MS) endTimer = setTimeout(() => signal.aborted || draw(), leftMs);
    const mayClose = message.from === client.user || client.getConversation(message.conversation).role !== "member";
    const shown = [poll, wanted, over, mayClose, message.seq];
    if (shown.every((value, place) => value === drawn[place])) return;
    drawn = shown;
    const held = node.contains(focused()) && focused();
    const choices = (canVote() && wanted) || poll.mine;
    for (const [place, option] of options.entries()) option.draw(poll, place, choices.includes(place), canVote());
    set(rules, "textContent", rulesText(poll, over));
    set(total, "textContent", poll.voters ? votesText(poll.voters) : t("No votes"));
    set(confirm, "hidden", !poll.voteOnce || !canVote());
    set(confirm, "disabled", !wanted?.length);
    set(who, "hidden", poll.secret || !poll.voters);
    set(end, "hidden", over || !mayClose || !message.seq);
    if (held?.hidden) node.closest(".message")?.focus({ preventScroll: true });
  }

  return { node, draw };
}

/** @param {string} text @param {() => void} onclick */
function optionButton(text, onclick) {
  const count = make("span", { className: "count", "aria-hidden": "true" });
  const spoken = make("span", { className: "unseen" });
  const bar = make("span");
  const button = make(
    "button",
    { className: "option", type: "button", onclick },
    make("span", { className: "tick" }, icon("sent")),
    make("bdi", {}, text),
    spoken,
    count,
    make("span", { className: "bar" }, bar),
  );
  return {
    button,
    /** @param {Poll} poll @param {number} place @param {boolean} isChosen @param {boolean} isOpen */
    draw(poll, place, isChosen, isOpen) {
      count.textContent = number(poll.counts[place]);
      bar.style.width = `${100 * shareOf(poll, place)}%`;
      button.tabIndex = isOpen ? 0 : -1;
      spoken.textContent = ` ${votesText(poll.counts[place])}`;
      button.setAttribute("aria-pressed", `${isChosen}`);
      button.setAttribute("aria-disabled", `${!isOpen}`);
    },
  };
}

/** @param {Poll} poll @param {boolean} over */
function rulesText({ secret, multiple, voteOnce, endsAt }, over) {
  const kind = t(secret ? "Anonymous poll" : "Poll");
  if (over) return `${kind} · ${t("Final result")}`;
  const time = endsAt && new Date(endsAt).toLocaleString(locale, END_FORMAT);
  const rules = [
    multiple && t("Several answers"),
    voteOnce && t("Votes cannot be changed"),
    time && t("Ends {time}", { time }),
  ];
  return [kind, ...rules].filter(Boolean).join(" · ");
}
