// Files that are chosen and not sent yet. They belong to one conversation, as the text in its field does, and outlive a reload.

import { icon, make, set } from "../dom.js";
import { t } from "../language.js";
import { plainName } from "./about.js";
import { shortName, sizeText } from "./labels.js";

/**
 * `changed` is called when there are more or fewer. `refuse(sentence)` says why one is not taken.
 * Files of a restricted reply are stored with its `readers`, which another tab's composer gets in its `desks`.
 */
export function makeTray(client, { box, desks, changed, refuse, signal }) {
  /** conversation → entries */
  const trays = new Map();
  let id;

  const entries = (conversation = id) => trays.get(conversation) ?? [];

  function put(conversation, next) {
    if (next.length) trays.set(conversation, next);
    else trays.delete(conversation);
    const { from, onlyTo } = desks.get(conversation)?.answers ?? {};
    client.setDraftFiles(
      conversation,
      next.map(({ content }) => ({ ...content, ...(onlyTo && { readers: { from, onlyTo } }) })),
    );
    draw();
    changed();
    restore(conversation);
  }

  /** Other tabs add, send and take out files too. One that the storage has never had stays: it may be full. */
  async function restore(conversation = id) {
    if (!conversation) return;
    const before = entries(conversation);
    const kept = await client.loadDraftFiles(conversation);
    const now = entries(conversation);
    const among = (list, { file }) => list.find(({ content }) => content.file === file);
    const stored = kept
      .filter((content) => among(now, content) || !among(before, content))
      .map(({ readers, ...content }) => {
        const desk = desks.get(conversation);
        if (readers && !desk?.answers?.onlyTo) {
          desks.set(conversation, { ...desk, answers: { type: "message", ...readers } });
          changed();
        }
        return among(now, content) ?? entryOf(content);
      });
    const gone = now.filter((entry) => entry.wasStored && !stored.includes(entry));
    for (const entry of stored) entry.wasStored = true;
    for (const { end } of gone) end();
    if (!gone.length && stored.every((entry) => now.includes(entry))) return;
    put(conversation, [...stored, ...now.filter((entry) => !entry.wasStored)]);
  }
  addEventListener("focus", () => restore(), { signal });

  /** `more` is what the recorder knows of its own files. */
  function add(files, conversation = id, more = {}) {
    const limit = client.getFileLimit() ?? Infinity;
    const large = [...files].find((file) => file.size > limit);
    if (large) {
      const facts = { name: shortName(large.name), size: sizeText(large.size), limit: sizeText(limit) };
      refuse(t("“{name}” has {size}. A file may have {limit} at most.", facts));
    }
    const taken = [...files].filter((file) => file.size <= limit);
    const added = taken.map((file) => entryOf({ file, name: file.name, ...more }));
    if (added.length) put(conversation, [...entries(conversation), ...added]);
  }

  /** With its element, and what to call when that has gone. */
  function entryOf(content) {
    const { file, name } = content;
    const url = URL.createObjectURL(file);
    const card = () => [
      icon("file"),
      make("span", {}, make("bdi", {}, shortName(name)), make("small", {}, sizeText(file.size))),
    ];
    const visual = { image: "img", video: "video" }[file.type.split("/")[0]];
    const node = make("li", { title: plainName(name) });
    if (visual) {
      const picture = make(visual, { src: url, alt: "", muted: true, preload: "metadata" });
      picture.onerror = () => picture.replaceWith(...card());
      node.append(picture);
    } else node.append(...card());
    const label = t("Take out {name}", { name: plainName(name) });
    const end = () => {
      const picture = node.querySelector("img, video");
      // What still loads would complain that its address is gone.
      if (picture) picture.onerror = null;
      picture?.removeAttribute("src");
      picture?.load?.();
      URL.revokeObjectURL(url);
    };
    const remove = make("button", { className: "stop", type: "button", "aria-label": label }, icon("close"));
    remove.onclick = () => {
      const at = entries().findIndex((entry) => entry.node === node);
      end();
      put(
        id,
        entries().filter((entry) => entry.node !== node),
      );
      (box.querySelectorAll("button")[at] ?? box.closest("form").elements.text).focus();
    };
    node.append(remove);
    return { content, node, end };
  }

  function draw() {
    const nodes = entries().map((entry) => entry.node);
    set(box, "hidden", !nodes.length);
    if (nodes.length !== box.children.length || nodes.some((node, at) => node !== box.children[at])) {
      box.replaceChildren(...nodes);
      nodes.at(-1)?.scrollIntoView({ block: "nearest", inline: "nearest" });
    }
  }

  return {
    add,
    restore,
    save: () => entries().length && put(id, entries()),
    show(next) {
      id = next;
      restore();
      draw();
    },
    count: () => entries().length,
    /** The open conversation's files, which are not here any more. */
    take() {
      const taken = entries();
      for (const { end } of taken) end();
      if (taken.length) put(id, []);
      return taken.map(({ content }) => content);
    },
  };
}
