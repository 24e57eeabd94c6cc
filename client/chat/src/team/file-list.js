// @ts-check
// The files of a conversation by their names, the newest first.

import { createSearch } from "@campanile/client";
import { iconButton, make, set } from "../dom.js";
import { isVoice, plainName } from "../files/about.js";
import { sizeText } from "../files/labels.js";
import { save } from "../files/save.js";
import { t } from "../language.js";
import { fileIcon } from "../message.js";
import { isolated, personText } from "../people.js";
import { shortTime } from "../time.js";
import { refusal } from "../words.js";

/** @import { ChatClient, Message, SearchResults } from "@campanile/client" */

/** @param {SearchResults} results */
function stateOf({ hits, loading, onlyLoaded, error }) {
  if (error) return refusal(error);
  if (loading) return t("Loading…");
  if (onlyLoaded) return t("Only messages that are loaded on this page are searched.");
  return hits.length ? "" : t("No files yet.");
}

/** @param {ChatClient} client @param {Message} message @param {(seq: number) => void} jumpTo */
function row(client, message, jumpTo) {
  const { attachment, from, time, seq = 0 } = message;
  if (!attachment) return "";
  const name = isVoice(attachment) ? t("Voice message") : plainName(attachment.name);
  const facts = [personText(client, from), shortTime(time, Date.now()), sizeText(attachment.size)];
  const about = make("small", {}, facts.flatMap((fact) => [" · ", isolated(fact)]).slice(1));
  const properties = { className: "person", type: "button", onclick: () => jumpTo(seq) };
  return make(
    "li",
    {},
    make("button", properties, fileIcon(message), make("div", {}, isolated(name), about)),
    iconButton("download", `${t("Download")}: ${name}`, { onclick: () => save(client, message) }),
  );
}

/** @param {ChatClient} client @param {string} id @param {import("./tabs.js").Chat} chat */
export function fileList(client, id, { jumpTo, signal }) {
  const search = createSearch(client);
  const list = make("ul", { className: "file-list", "aria-label": t("Files") });
  const state = make("p", { className: "hint", role: "status" });
  const more = make("button", { className: "quiet", type: "button", onclick: search.loadMore });
  const newestFile = () =>
    client.getMessages(id).items.findLast((item) => item.seq && "attachment" in item && item.attachment)?.seq ?? 0;
  let newest = newestFile();
  let drawn = "";

  function draw() {
    const results = search.get();
    // A conversation that has not begun is refused.
    const error = client.getConversation(id).head ? results.error : undefined;
    const messages = results.hits.map(({ message }) => message);
    set(state, "textContent", stateOf({ ...results, error }));
    set(more, "textContent", t(error ? "Try again" : "Show more"));
    set(more, "hidden", !results.hasMore && !error);
    const now = JSON.stringify(messages.map(({ seq, from }) => [seq, personText(client, from)]));
    if (now !== drawn) {
      drawn = now;
      list.replaceChildren(...messages.map((message) => row(client, message, jumpTo)));
      client.loadProfiles(messages.map(({ from }) => from));
    }
    if (results.loading || newestFile() <= newest) return;
    newest = newestFile();
    search.refresh();
  }

  search.find({ target: id, files: true });
  signal.addEventListener("abort", search.subscribe(draw));
  return { nodes: [list, state, more], draw };
}
