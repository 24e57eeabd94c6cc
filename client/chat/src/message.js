// One message, or one change of a group, as elements.

import { icon, make } from "./dom.js";
import { fileLabel, frameOf, isFile } from "./files/about.js";
import { counted, number, parts, t } from "./language.js";
import { parse, plain } from "./markup.js";
import { authorName, face, isolated, mentioned, nameOf, personName, personText, sentenceNodes } from "./people.js";
import { isBigEmoji, textNodes, toneOf } from "./text.js";
import { clock, inFull, shortTime } from "./time.js";
import { changeParts, refusal } from "./words.js";

/** What a message says in one line: in answers and for screen readers. */
export function inShort(client, message) {
  if (!message) return t("Message");
  return message.body ? withoutMarks(client, message).slice(0, 200).replace(/\s+/g, " ").trim() : t("Message deleted");
}

/** A long text costs a long time to lay out, and one line shows its beginning alone. */
function withoutMarks(client, message) {
  if (message.call) return callLabel(client, message);
  const said = saidIn(message).slice(0, 400);
  // The name of a file or of a place has no formats.
  return message.body.text || message.poll ? plain(parse(said, mentioned(client, message))) : said;
}

export const isMissed = (client, message) =>
  message.from !== client.user && /missed|cancelled|busy/.test(message.call?.reason);

/** The service's own text of a call is English. */
export const callLabel = (client, message) =>
  t(isMissed(client, message) ? "Missed call" : message.call.video ? "Video call" : "Voice call");

/** Of a file that is its caption, else "Photo" and the like. */
export const saidIn = ({ body, text, poll }) =>
  poll ? `📊 ${poll.question}` : isFile(body) ? body.text || fileLabel(body) : (customText(body) ?? text);

/** Only the app knows what its data means. It may add a `text` for all other readers. */
function customText(body) {
  if (body?.kind !== "custom") return undefined;
  return (typeof body.data?.text === "string" && body.data.text) || t("This message cannot be shown here.");
}

const FILE_ICONS = { image: "photo", video: "film", audio: "microphone", file: "file" };
/** Stands before what `saidIn` says of a file. */
export const fileIcon = (message) => isFile(message.body) && icon(FILE_ICONS[message.body.kind]);

/** Stands for a message's file until the code that shows files is here. A picture has its size already, so that little moves then. */
export function fileToCome(message) {
  const { attachment } = message;
  if (!attachment) return undefined;
  const properties = { className: "file-to-come", type: "button", "data-act": "load" };
  const node = make("button", properties, fileIcon(message), isolated(fileLabel(attachment)));
  const { width, height } = frameOf(attachment);
  if (/image|video/.test(attachment.kind)) Object.assign(node.style, { width: `${width}px`, height: `${height}px` });
  return node;
}

export function changeContents(client, change) {
  const sentence = changeParts(change.event);
  return sentence && [make("span", { title: inFull(change.time) }, sentenceNodes(client, sentence))];
}

/**
 * The contents of a message's row. `grouped`: the one before is of the same author, a moment ago. `quoted`: the message that this one
 * answers, if it is here. `read`: the other one has read it. `file`: the element of its file, if there is one.
 * `replyTo`: the seq to quote. `unreadAnswers`: in the message's thread. `isInThread`: it is shown there. `pending`: its changes that wait.
 * `preview`, `poll`: the cards of its link and its poll. Buttons have a `data-act`, which conversation.js carries out.
 */
export function messageContents(client, message, { grouped, quoted, read, isGroup, file, preview, poll, ...more }) {
  const own = message.from === client.user;
  const name = nameOf(client, message.from);
  const time = make(
    "time",
    { dateTime: new Date(message.time).toISOString(), title: inFull(message.time) },
    clock(message.time),
  );
  const mark = client.site?.markOf(message.from);
  const bubble = make(
    "div",
    { className: "bubble" },
    !grouped &&
      (isGroup || mark) &&
      !own &&
      make("div", { className: `from tone-${toneOf(message.from)}` }, personName(client, message.from), mark),
    message.forwardedFrom &&
      make(
        "div",
        { className: "origin" },
        parts("Forwarded from {name}", { name: personName(client, message.forwardedFrom) }),
      ),
    audience(client, message),
    more.replyTo && quote(client, more.replyTo, quoted),
    file,
    // Beside the text if there is room, else below it.
    make("div", { className: "line" }, poll ?? body(client, message), preview, foot(message, { own, read, time })),
  );
  // Screen readers hear who speaks, also where it is only seen from the place.
  const speaker =
    (grouped || own || !(isGroup || mark)) &&
    make("span", { className: "unseen" }, `${own ? t("You") : personText(client, message.from)}: `);
  const nodes = [
    isGroup &&
      !own &&
      (grouped
        ? make("span", { className: "face none" })
        : face(message.from, name, client.getProfile(message.from)?.avatar)),
    make(
      "div",
      { className: "said" },
      speaker,
      bubble,
      buttons(message),
      reactions(client, message),
      more.pending,
      message.answers && !more.isInThread && threadButton(client, message.answers, more.unreadAnswers),
      message.status === "failed" && failure(message),
      message.status === "sending" && message.error && make("div", { className: "failure" }, refusal(message.error)),
    ),
    message.seq &&
      message.body &&
      make(
        "button",
        {
          className: "icon more",
          type: "button",
          tabIndex: -1,
          "data-act": "menu",
          "aria-label": t("Actions"),
          "aria-haspopup": "menu",
        },
        icon("more"),
      ),
  ].filter(Boolean);
  return client.layout?.message(message, nodes, grouped) ?? nodes;
}

/** Names all who can read a restricted message, or a reply to it. */
export function audience(client, message) {
  const { from, onlyTo } = message;
  if (!onlyTo) return undefined;
  const names = [...new Set([from, ...onlyTo])].flatMap((user) => [t(", "), authorName(client, user)]).slice(1);
  return make("p", { className: "audience" }, icon("lock"), make("span", {}, t("Visible only to:"), " ", names));
}

function body(client, message) {
  const { body } = message;
  const text = isFile(body) ? (body.text ?? "") : message.text;
  if (message.notStored) return make("div", { className: "text gone" }, t("This message needs a connection."));
  if (!body) {
    const words = t(message.recalledBy === client.user ? "You deleted this message" : "This message was deleted");
    return make("div", { className: "text gone" }, words);
  }
  if (body.kind === "text" && isBigEmoji(text)) return make("div", { className: "text big" }, text);
  const pieces = parse(text, mentioned(client, message));
  if (/^(text|buttons|pressed)$/.test(body.kind) || (isFile(body) && text))
    return make("div", { className: "text", dir: "auto" }, textNodes(pieces));
  if (isFile(body)) return undefined;
  if (body.kind === "action")
    return make(
      "div",
      { className: "text action", dir: "auto" },
      personName(client, message.from),
      " ",
      textNodes(pieces),
    );
  return make(
    "div",
    { className: "text other", dir: "auto" },
    saidIn(message) || t("A newer version of this page can show this message"),
  );
}

function quote(client, seq, quoted) {
  return make(
    "button",
    { className: "quote", type: "button", "data-act": "quote", "data-seq": seq },
    quoted && make("b", {}, authorName(client, quoted.from)),
    make("span", { dir: "auto" }, quoted ? [fileIcon(quoted), inShort(client, quoted)] : t("An earlier message")),
  );
}

function foot(message, { own, read, time }) {
  const state = message.status === "sent" ? (read ? "read" : "sent") : message.status;
  return make(
    "span",
    { className: "foot" },
    message.pinned && icon("pin", t("pinned")),
    message.imported && make("span", { className: "imported" }, t("imported")),
    message.edited && message.body && make("span", {}, t("edited")),
    time,
    own && !isInReview(message) && icon(state, t(state === "failed" ? "not sent" : state)),
  );
}

function reactions(client, message) {
  if (!message.reactions.length) return undefined;
  const chips = message.reactions.map(({ reaction, count, users, mine }) => {
    const names = users.map((user) => (user === client.user ? t("You") : personText(client, user))).join(", ");
    const more = count > users.length ? ` ${t("and {count} others", { count: count - users.length })}` : "";
    const about = {
      "aria-pressed": `${mine}`,
      title: `${names}${more}`,
      "aria-label": `${reaction} ${count}: ${names}${more}`,
    };
    return make(
      "button",
      { className: "chip", type: "button", "data-act": "react", "data-reaction": reaction, ...about },
      reaction,
      make("span", {}, number(count)),
    );
  });
  return make("div", { className: "chips" }, chips);
}

export const answersIn = ({ count }) => counted(count, "1 answer", "{count} answers");

/** Under a thread's first message. */
function threadButton(client, answers, unread) {
  const { lastFrom, lastTime } = answers;
  return make(
    "button",
    { className: "to-thread", type: "button", "data-act": "thread", title: t("Open the thread") },
    icon("thread"),
    make("b", {}, answersIn(answers)),
    make("span", { className: "unseen" }, ` ${t("Last answer:")} `),
    lastFrom && authorName(client, lastFrom),
    make("time", {}, shortTime(lastTime, Date.now())),
    unread > 0 &&
      make("span", { className: "badge" }, number(unread), make("span", { className: "unseen" }, ` ${t("unread")}`)),
  );
}

/** What a bot offers. A press sends it as the user's answer. */
function buttons({ seq, body }) {
  if (body?.kind !== "buttons" || !seq) return undefined;
  const all = body.buttons.map(({ id, text }) =>
    make("button", { className: "choice", type: "button", "data-act": "press", "data-button": id, dir: "auto" }, text),
  );
  return make("div", { className: "chips" }, all);
}

/** The service has such a message, and delivers it once a moderator approves. */
export const isInReview = ({ status, error }) => status === "failed" && error?.name === "held_for_review";

function failure(message) {
  const waits = isInReview(message);
  const isOrphan = message.error?.name === "event_not_found";
  const why = isOrphan ? t("The message that this answers is no longer kept.") : refusal(message.error);
  return make(
    "div",
    { className: waits ? "failure hint" : "failure" },
    make("span", {}, !waits && `${t("Not sent.")} `, why),
    !waits && make("button", { className: "link", type: "button", "data-act": "resend" }, t("Try again")),
    make("button", { className: "link", type: "button", "data-act": "discard" }, waits ? t("Hide") : t("Remove")),
  );
}
