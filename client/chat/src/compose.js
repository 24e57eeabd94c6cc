// The field. Each conversation has a desk of its own, with its text and what the text is for, and the field shows the one that is open:
// both change in one step, so nothing typed to one person ever stands in front of another.

import { replyReaders } from "../../js/src/core/recipients.js";
import { make, set } from "./dom.js";
import { emoji, loadEmoji, mayHaveShortcode, withEmoji } from "./emoji/shortcodes.js";
import { isOn } from "./features.js";
import { isFile } from "./files/about.js";
import { t } from "./language.js";
import { accountName } from "./memory.js";
import { AT } from "./mentions.js";
import { isOnline, OFFLINE } from "./offline.js";
import { draftOf, setDraft } from "./own-account.js";
import { titleIn } from "./people.js";
import { refusal } from "./words.js";

/** As the service has it: docs/reference/limits.md. */
export const TEXT_BYTES_MAX = 16_384;
/** Its keyboard has no Shift+Enter: there Enter is a new line, and the button sends. */
export const isPhone = () => matchMedia("(pointer: coarse)").matches;

/** Another device's draft that comes so soon after a key was typed at the same time, and does not replace this one. */
const TYPING_MS = 2_000;

const canRecord = () => Boolean(globalThis.MediaRecorder && navigator.mediaDevices?.getUserMedia);

/** `memory` keeps drafts over a reload; the service keeps their texts for the user's other devices. */
export function makeCompose(client, { form, about, memory, wrote, withExtras, signal }) {
  const field = form.elements.text;
  const problem = form.querySelector(".problem");
  const [clip, smile, speak, send] = form.querySelectorAll(".field button");
  clip.hidden = !isOn(client, "files");
  smile.hidden = !isOn(client, "emoji");
  if (isPhone()) field.enterKeyHint = "enter";
  /**
   * conversation → {text, typed: here, not elsewhere; isShared: the client has this text; answers, edits: message; before: the text that
   * an edit put aside; picked: users}. After a reload `answers` has no `type` until its message is loaded.
   */
  const desks = new Map();
  /** conversation → the draft as it was last typed here, which another device may have replaced since. */
  const lastTyped = new Map();
  let isRestored = false;
  let id;
  let typedAt = 0;
  /** These come with extras.js. */
  let tray;
  let sendLater;
  let recorder;
  let writing;
  let members;
  /** Sends the text that waits in the field for the search of its names. */
  let sendWaiting;
  const recording = {
    box: form.querySelector(".recording"),
    changed(on) {
      set(form.querySelector(".field"), "hidden", on);
      if (!on) focusUnlessPhone();
    },
    done(where, file, duration, now) {
      if (!now) return tray.add([file], where, { duration });
      client.send(where, { file, duration }, replying(answered(where)));
      wrote();
    },
  };

  const desk = () => desks.get(id) ?? {};
  /** The message that is answered, if it is restricted. */
  const restricted = () => desk().answers?.onlyTo && desk().answers;

  /** Reads the memory once the account is known. What was typed before that stays. */
  function restore() {
    if (isRestored || !accountName(client)) return;
    isRestored = true;
    handedOver.clear();
    for (const [where, purpose] of Object.entries(memory.get("purposes") ?? {}))
      desks.set(where, { ...desks.get(where), ...purpose });
    for (const [where, text] of Object.entries(memory.get("drafts") ?? {})) {
      const early = desks.get(where);
      desks.set(where, { ...early, text: early?.text ? `${text}\n${early.text}` : text, typed: true, isShared: false });
      lastTyped.set(where, text);
    }
    for (const where of desks.keys()) keep(where);
    set(field, "value", desk().text ?? "");
    loadAnswered();
  }

  /** On a phone the keyboard would come, though the user does not want to write. */
  function focusUnlessPhone() {
    if (!isPhone()) field.focus();
  }

  /** The options of a reply. It names its recipients: the original may not be loaded, and of several files only one quotes it. */
  function replying(original) {
    const only_to = replyReaders(original, client.user);
    return { replyTo: original?.seq, more: only_to && { only_to } };
  }

  /** Which message the next one of this conversation answers. Asked once: then it is answered. */
  function answered(where) {
    const { answers, ...rest } = desks.get(where) ?? {};
    if (answers) desks.set(where, rest);
    keep(where);
    draw();
    return answers;
  }

  function change(what) {
    desks.set(id, { ...desk(), isShared: false, ...what });
    keep();
    draw();
  }

  /** The client saves these drafts after a pause, so their copies stay until the next write. */
  const handedOver = new Set();

  /** Only this one is written: another tab may share the memory. */
  function keep(where = id) {
    if (!isRestored) return;
    const { edits, before, text, answers, picked } = desks.get(where) ?? {};
    const purpose = {
      answers: answers && { seq: answers.seq, id: answers.id, from: answers.from, onlyTo: answers.onlyTo },
      picked,
    };
    const parts = { drafts: edits ? before : text, purposes: (answers || picked?.length) && purpose };
    for (const [name, part] of Object.entries(parts)) {
      const others = { ...memory.get(name) };
      for (const key of handedOver) delete others[key];
      memory.set(name, { ...others, [where]: part || undefined });
    }
    handedOver.clear();
  }

  /** The message that has the seq of the answered one now. After a restore from a backup that may be another one, or none. */
  function found(message) {
    const isSame = message?.id === desk().answers.id;
    if (!isSame) problem.textContent = t("The message that this answers is no longer kept.");
    // The typed text stays restricted, also if its original is gone or has lost its recipients.
    const { from, onlyTo } = desk().answers;
    change({ answers: isSame ? { onlyTo, ...message } : onlyTo && { type: "message", from, onlyTo } });
  }

  async function loadAnswered() {
    const { answers } = desk();
    if (!answers || answers.type) return;
    const message = await client.loadMessage(id, answers.seq).catch(() => answers);
    if (desk().answers === answers) found(message);
  }

  /** A text that the client has is the same draft on all devices: it changes, or goes, with theirs. */
  function followDraft(draft) {
    const here = desk();
    const { text = "", isShared, answers } = here;
    here.isShared = text === draft;
    if (!isShared || text === draft || !isOnline(client) || Date.now() - typedAt < TYPING_MS) return;
    field.value = draft;
    change({ text: draft, answers: draft ? answers : undefined });
    if (!lastTyped.get(id) || lastTyped.get(id) === draft) return;
    const button = make("button", { className: "link", type: "button", onclick: undo }, t("Undo"));
    problem.replaceChildren(t("The draft was changed or sent elsewhere."), " ", button);
  }

  function show(next) {
    sendWaiting?.();
    if (id && id !== next) leave();
    recorder?.finish("keep");
    id = next;
    tray?.show(id);
    if (!id) return;
    set(problem, "textContent", "");
    field.value = desk().text ?? "";
    draw();
    loadAnswered();
  }

  /** From now on the service's copy counts, which another device may change. */
  function leave() {
    const { text = "", edits, answers, typed } = desk();
    if (edits || answers || !typed) return;
    if (draftOf(client, id) !== text) setDraft(client, id, text);
    if (draftOf(client, id) !== text) return;
    desks.delete(id);
    handedOver.add(id);
  }

  function draw() {
    if (!id) return;
    restore();
    const { edits, typed, answers } = desk();
    const message = answers?.seq && client.getMessage(id, answers.seq);
    if (message && (!answers.type || message.id !== answers.id)) return found(message);
    const conversation = client.getConversation(id);
    const draft = draftOf(client, id);
    const hadText = field.value;
    // Begun on another device.
    if (!typed && !edits) set(field, "value", draft);
    else if (!edits) followDraft(draft);
    // Another tab may have sent the files with it.
    if (hadText && !field.value) tray?.restore();
    const files = !edits && tray?.count();
    form.classList.toggle("editing", Boolean(edits));
    const prompt = isPhone() ? t("Message") : t("Message to {title}", { title: titleIn(conversation) });
    const usual = conversation.thread ? t("Answer in the thread") : (client.site?.words.placeholder ?? prompt);
    set(field, "placeholder", files || isFile(edits?.body) ? t("Add a caption") : usual);
    const nothing = !field.value.trim() && !files && !isFile(edits?.body);
    set(send, "disabled", nothing);
    set(speak, "hidden", !nothing || Boolean(edits) || !canRecord() || !isOn(client, "voice"));
    set(send, "hidden", !speak.hidden);
    sendLater?.draw(id, !nothing && !edits && !files);
    writing?.draw(id);
  }

  function stop() {
    const { edits, before } = desk();
    if (edits) field.value = before ?? "";
    change({ edits: undefined, answers: edits && restricted(), before: undefined, text: field.value });
    tray?.save();
    field.focus();
  }

  function edit(message, text = writing.latestText(message)) {
    const { edits, before } = desk();
    const aside = edits ? before : field.value;
    field.value = text;
    // The text that is put aside keeps its recipients.
    change({ edits: message, answers: restricted(), before: aside, text: field.value, typed: true });
    field.focus();
    field.setSelectionRange(field.value.length, field.value.length);
  }

  function answer(message) {
    sendWaiting?.();
    if (desk().edits) stop();
    if (message.onlyTo) setDraft(client, id, "");
    change({ answers: message, text: field.value, typed: true });
    tray?.save();
    field.focus();
  }

  /** Of two with one name it is the one that was picked from the suggestions, or that the edited message has. */
  function mentionedIn(typed) {
    const { picked = [], edits } = desk();
    return members?.mentionedIn(typed.trim(), [...picked, ...(edits?.mentions?.users ?? [])]);
  }

  async function submit() {
    const here = id;
    if (!emoji && mayHaveShortcode(field.value)) await loadEmoji();
    if (here !== id || sendWaiting) return;
    const typed = field.value;
    // Mentions are resolved by extras.js, so a text with an @ waits until that is loaded.
    if (!members && !client.getConversation(id).peer && typed.search(AT) >= 0)
      return withExtras(() => here === id && field.value === typed && submit());
    const named = mentionedIn(typed);
    if (!named?.search) return sendField(named);
    // The text stays in the field meanwhile, so a reload does not lose it and no later message overtakes it.
    const finish = () => {
      if (sendWaiting !== finish) return;
      sendWaiting = undefined;
      if (field.value === typed && !signal.aborted) sendField(named);
    };
    sendWaiting = finish;
    named.search.then(finish);
  }

  async function sendField({ mentions, unsure, notice = "" } = {}) {
    const here = id;
    const text = withEmoji(field.value.trim());
    const bytes = new TextEncoder().encode(text).length;
    if (send.disabled) return;
    if (bytes > TEXT_BYTES_MAX) {
      problem.textContent = t("This text is too long: {long} bytes, and {most} are allowed.", {
        long: bytes,
        most: TEXT_BYTES_MAX,
      });
      return;
    }
    const { edits, answers, before } = desk();
    // A caption goes with a new address of its file, which only the service has.
    if (isFile(edits?.body) && !isOnline(client)) return set(problem, "textContent", refusal(OFFLINE));
    field.value = edits ? (before ?? "") : "";
    problem.textContent = notice;
    writing?.sent(here, text, unsure);
    change({
      text: field.value,
      typed: true,
      edits: undefined,
      answers: edits && restricted(),
      before: undefined,
      picked: [],
    });
    if (!edits) {
      lastTyped.delete(here);
      setDraft(client, here, "");
      sendAll(here, text, replying(answers), mentions);
      wrote();
    } else if ((await writing.saveEdit(here, edits, text, mentions)) && here === id && !desk().edits) edit(edits, text);
  }

  /** What `submit` would send, for sending it later. The text stays in the field until the service has it. */
  async function written() {
    const target = id;
    const typed = field.value;
    if (!emoji && mayHaveShortcode(typed)) await loadEmoji();
    const named = mentionedIn(typed);
    await named?.search;
    if (target !== id) return undefined;
    const text = withEmoji(typed.trim());
    function done() {
      if (target === id && field.value !== typed) return;
      desks.set(target, { text: "", typed: true });
      lastTyped.delete(target);
      setDraft(client, target, "");
      keep(target);
      if (target !== id) return;
      field.value = "";
      problem.textContent = named?.notice ?? "";
      draw();
      focusUnlessPhone();
    }
    return { target, text, options: { ...replying(desk().answers), mentions: named?.mentions }, done };
  }

  /** The text stands below the last of the files, so it is read after all of them. */
  function sendAll(where, text, reply, mentions) {
    const files = tray?.take() ?? [];
    if (!files.length) client.send(where, text, { ...reply, mentions });
    for (const [place, file] of files.entries()) {
      const options = { ...reply, replyTo: place ? undefined : reply.replyTo };
      if (place === files.length - 1 && text) client.send(where, { ...file, text }, { ...options, mentions });
      else client.send(where, file, options);
    }
  }

  /** The browser cannot undo what another device did to the field. */
  function undo(event) {
    const text = lastTyped.get(id);
    if (!text || text === field.value || desk().edits) return;
    event.preventDefault();
    field.value = text;
    field.dispatchEvent(new Event("input"));
    field.focus();
  }

  function pressed(event) {
    // Safari ends a composition before the key event: only the key code tells that Enter was for the input method.
    if (event.isComposing || event.keyCode === 229) return;
    if (event.key === "z" && (event.ctrlKey || event.metaKey)) undo(event);
    if (writing?.pressed(event, id) || event.key !== "Enter" || event.shiftKey || event.altKey || isPhone()) return;
    event.preventDefault();
    submit();
  }

  field.addEventListener("keydown", pressed);
  // What is typed next belongs to the next message.
  field.addEventListener("beforeinput", () => sendWaiting?.());
  field.addEventListener("input", () => {
    problem.textContent = "";
    typedAt = Date.now();
    change({ text: field.value, typed: true });
    if (desk().edits) return;
    lastTyped.set(id, field.value);
    // Another tab or device would show the text without its recipients.
    setDraft(client, id, restricted() ? "" : field.value);
    if (field.value && !restricted()) client.typing(id);
  });
  function insert(sign) {
    focusUnlessPhone();
    writing.insert(sign);
  }
  smile.addEventListener("click", () => withExtras(({ pickEmoji }) => pickEmoji(smile, insert)));
  // The microphone must not stay on when the chat leaves the page.
  signal.addEventListener("abort", () => recorder?.finish("drop"));
  speak.addEventListener("click", () =>
    withExtras(({ makeRecorder }) => {
      recorder ??= makeRecorder(recording);
      if (id) recorder.start(id);
    }),
  );
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    submit();
    field.focus();
  });

  function attach(files) {
    if (clip.hidden) return;
    if (desk().edits) stop();
    const where = id;
    withExtras(() => tray.add(files, where));
    focusUnlessPhone();
  }

  function extend({ makeTray, makeSendLater, makeWriting, members: known }) {
    members = known;
    writing = makeWriting(client, { field, about, desk, edit, stop, attach, change });
    sendLater = makeSendLater({ form, written });
    const refuse = (sentence) => set(problem, "textContent", sentence);
    tray = makeTray(client, { box: form.querySelector(".tray"), desks, changed: draw, refuse, signal });
    tray.show(id);
  }

  const picked = (user) => change({ picked: [user, ...(desk().picked ?? [])] });
  return { show, draw, edit, answer, attach, extend, picked, focus: () => field.focus() };
}
