// @ts-check
// What the first paint does not need, but most visits do. app.js asks for it right after the first paint, so it is there when the
// network goes away. Without it, texts can be read and written.

import "./refusals.js";
import { appNotice } from "./account.js";
import { makeAlerts } from "./alerts.js";
import { makeCalls } from "./calls/calls.js";
import { ask } from "./dialogs/asks.js";
import { details } from "./dialogs/details.js";
import { own, show } from "./dialogs/dialogs.js";
import { newConversation } from "./dialogs/new-conversation.js";
import pickers from "./dialogs/pickers.css";
import { iconButton, make } from "./dom.js";
import css from "./extras.css";
import { showUploaded } from "./faces/uploaded.js";
import { makeAttachments } from "./files/attachments.js";
import files from "./files/files.css";
import { makeRecorder } from "./files/recorder.js";
import { makeTray } from "./files/tray.js";
import { makeArranging } from "./folders/arrange.js";
import folders from "./folders/folders.css";
import { makeUnreadPlaces } from "./folders/marks.js";
import { makeTabs } from "./folders/tabs.js";
import forms from "./forms.css";
import { isFramed } from "./framing.js";
import { appsIn, makeGroupFacts } from "./group-facts.js";
import { makeGroupLinks } from "./group-links.js";
import { PATHS } from "./icons.js";
import { makeCards } from "./kinds.js";
import { t } from "./language.js";
import { later } from "./later.js";
import { makePresenceWatch } from "./list-presence.js";
import { makeMembers } from "./members.js";
import { makeMenu } from "./menu.js";
import { MENU_PATHS } from "./menu-icons.js";
import { showPause } from "./notifications/pause.js";
import { alertChoices } from "./notifications/settings.js";
import { makeOffers } from "./offers/bar.js";
import { makeMailOffer } from "./offers/mail.js";
import { notificationsOffer } from "./offers/notifications.js";
import offers from "./offers/offers.css";
import pending from "./pending/pending.css";
import { makeWaiting, showPending } from "./pending/pending.js";
import { returnToLanguage } from "./personal/appearance.js";
import { makeBlockedBar } from "./personal/blocking.js";
import personal from "./personal/personal.css";
import { listenForShortcuts } from "./personal/shortcuts.js";
import { makeStatusLine } from "./personal/status.js";
import { offerPolls } from "./polls/new-poll.js";
import polls from "./polls/polls.css";
import { makePolls } from "./polls/polls.js";
import { makePreviews } from "./previews.js";
import { makeCatchUp } from "./reading/catch-up.js";
import { makeReading } from "./reading/reading.js";
import { makeRelations } from "./relations/relations.js";
import { makeSchedule } from "./schedule/schedule.js";
import { makeSearch } from "./search/search.js";
import { makeSharing } from "./sharing/sharing.js";
import { makeStreams } from "./streams.js";
import { addStyles } from "./styles.js";
import { makeSuggestions } from "./suggestions.js";
import { makeAround } from "./team/around.js";
import { makeMeetingButton } from "./team/meeting.js";
import { makePreview } from "./team/preview.js";
import team from "./team/team.css";
import { makeThreads } from "./threads/threads.js";
import { makeUnnamedTitles } from "./unnamed.js";
import { leadTypingToField } from "./writing/typing.js";
import { makeWriting } from "./writing/writing.js";

/** @import { ChatClient, Message, Target } from "@campanile/client" */
/**
 * What the first paint has made of a chat. `account`, `stored` and `only` are those of `startChat`.
 * @typedef {object} Chat
 * @property {(name: string, message: Message, source?: HTMLElement) => void} act What the buttons of a message do.
 * @property {(id: string) => any} at The elements of views.js.
 * @property {{ chat: HTMLElement, parts: Record<string, HTMLElement> }} views
 * @property {any} account
 * @property {() => Promise<void>} learnAccount Renews what `accountOf` gives.
 * @property {ReturnType<typeof import("./memory.js").userMemory>} stored
 * @property {string | undefined} only
 * @property {(target: Target | undefined, seq?: number) => void} open
 * @property {{ id: () => string | undefined, thread: () => number | undefined }} opened The open conversation.
 * @property {ReturnType<typeof import("./list.js").makeList>} list
 * @property {ReturnType<typeof import("./compose.js").makeCompose>} compose
 * @property {ReturnType<typeof import("./conversation.js").makeConversation>} conversation
 * @property {Set<Promise<unknown>>} unanswered See `refusingOffline`.
 * @property {(event: Event) => boolean} isOurs Whether a key is meant for this chat.
 * @property {() => void} redraw
 * @property {AbortSignal} signal
 */

Object.assign(PATHS, MENU_PATHS);
addStyles(forms + files + css + personal + polls + folders + pending);
addStyles(team + offers + pickers);

/** Adds all of this to a chat. Returns what its buttons call. @param {ChatClient} client @param {Chat} chat */
export function makeExtras(client, chat) {
  const { at, account, only, open, opened, list, compose, conversation, signal } = chat;
  const dialog = at("dialog");
  const menu = make("div", { id: "menu", popover: "auto", role: "menu", "aria-label": t("Message") });
  const viewerDialog = make("dialog", { id: "viewer", "aria-label": t("Photos and videos") });
  const emojiDialog = make("dialog", { id: "emoji", "aria-label": t("Emoji") });
  const said = make("p", { className: "unseen", "aria-live": "polite" });
  dialog.after(menu, viewerDialog, emojiDialog, said);

  const isOpen = (/** @type {string} */ id) =>
    !dialog.closest("[inert]") && (id === opened.id() || id === threads.openId());
  const members = makeMembers(client, chat);
  const group = makeGroupFacts(client, chat, members.all);
  /** @type {ReturnType<typeof makeSearch>} */
  let searcher;
  list.extend({
    makePresenceWatch,
    makeSearch(/** @type {unknown} */ _, /** @type {any} */ { answered }) {
      searcher = makeSearch(client, { at, only, open, opened, answered, signal });
      return searcher;
    },
  });
  const linkGroups = makeGroupLinks(client, { open, visit: (found) => searcher.chooseGroup(found), signal });
  const { makeSendLater, makeReferences, actions, reminderIn } = makeSchedule(client, chat, (target, seq) =>
    catchUp.mentions.replying(target, seq),
  );
  const renewTitles = makeUnnamedTitles(client, chat);
  const alerts = makeAlerts(client, { ...chat, said, isOpen, reminderIn, renewTitles });
  const calls = makeCalls(client, chat, alerts);
  // Without the list there is no other way to these choices.
  if (only && account.element.worker) {
    const onclick = () => show(dialog, t("New messages"), alertChoices(alerts));
    at("details").before(iconButton("bell", t("Show notifications"), { id: "alerts", onclick }));
  }
  const relations = makeRelations(client, chat, group.hasGuests);
  const catchUp = makeCatchUp(client, chat);
  /** For the open conversation, and for the open thread. @param {Pick<Chat, "at" | "opened" | "compose" | "conversation">} parts */
  function extend({ at, opened, compose, conversation }) {
    compose.extend({ makeTray, makeSendLater, makeWriting, members });
    const field = at("compose").elements.text;
    makeSuggestions(client, { field, box: at("suggestions"), opened, members, picked: compose.picked, signal });
    conversation.extend({
      makeAttachments,
      makeCards: () => makeCards(client, calls),
      makePreviews,
      makeReferences,
      makeStreams,
      makeWaiting,
      makeReading: (/** @type {any} */ log) => makeReading(client, log, { ...chat, catchUp }),
      makePolls: () => makePolls(client, { dialog, signal }),
    });
    // This ends a recording: the microphone must not stay on in a closed box.
    const box = /** @type {any} */ (client).site?.element;
    box?.addEventListener("campanile-toggle", () => compose.show(opened.id()), { signal });
    relations.extend({ at, opened, compose });
    if (!only) linkGroups(at("messages"));
    offerPolls(client, { at, opened, conversation, signal }, members);
  }
  extend(chat);
  leadTypingToField(chat);
  showPending(client, chat);
  const pictures = showUploaded(client, [chat.views.chat, ...Object.values(chat.views.parts)], signal);
  const drawers = [renewTitles, makeBlockedBar(client, chat), makeStatusLine(client, chat)];
  drawers.push(showPause(client, chat));
  if (calls) drawers.push(calls.draw);
  drawers.push(group.draw, relations.draw, catchUp.draw);
  if (!only) drawers.push(members.keepRecent);
  if (!only) drawers.push(makeTabs(client, { ...chat, catchUp }));
  if (!only) listenForShortcuts(client, { ...chat, catchUp });
  if (!only) drawers.push(makeAround(client, chat));
  const mail = makeMailOffer(client, chat);
  drawers.push(makeMeetingButton(client, chat), mail.draw);
  const sharing = makeSharing(client, chat);
  const unreadPlaces = makeUnreadPlaces(client, { ...chat, catchUp });
  const moreActions = (/** @type {Message} */ message) => [
    ...(only ? [] : unreadPlaces.actions(message)),
    ...sharing.actions(message),
    ...actions(message),
    ...relations.actions(message),
  ];
  const arranging = only ? undefined : makeArranging(client, { ...chat, catchUp });
  const threads = makeThreads(client, { ...chat, catchUp, extend, withExtras: (use) => use(extras) });

  const withApp = () => ({ ...account, app: /** @type {any} */ (client.getConnection()).app ?? account.app ?? "main" });
  /** @param {boolean} [beginsWithApp] */
  const showFactors = (beginsWithApp) =>
    later(import("./login/index.js"), ({ factorSettings }) => {
      if (signal.aborted) return;
      show(dialog, t("Second factor"), factorSettings(client, beginsWithApp));
      // A slip of the hand would lose codes that are shown once.
      dialog.onclick = null;
      dialog.querySelector(".factors").focus();
    });
  if (!only) whenOnline(client, signal, () => ask(client, withApp(), { box: at("asks"), dialog, showFactors }));

  /** @param {HTMLElement} source @param {(sign: string) => void} take */
  const pickEmoji = (source, take) => later(import("./emoji/picker.js"), ({ pick }) => pick(emojiDialog, source, take));
  /** @type {ReturnType<typeof import("./files/viewer.js").makeViewer> | undefined} */
  let viewer;
  const messageMenu = makeMenu(client, { menu, dialog, compose, pickEmoji, threads, moreActions });
  const detailTools = {
    open: only ? undefined : open,
    jumpTo: conversation.jumpTo,
    pictures,
    pickEmoji,
    arranging,
    showInvitations: sharing.showInvitations,
  };
  if (!only) drawers.push(makePreview(client, chat));
  /** What the team layout adds. If it does not arrive, the dialog shows the details. */
  const teamTools =
    "layout" in client &&
    import("./team/tools.js").then(
      ({ makeTools }) => makeTools(client, { ...chat, threads, detailTools, drawers, replies: messageMenu.replies }),
      () => {},
    );
  const extras = {
    threads,
    catchUp,
    members,
    appsIn: (/** @type {string} */ id) => appsIn(client, id),
    takeUnreadPlace: unreadPlaces.take,
    pickEmoji,
    makeRecorder,
    wrote: makeOffers(chat, [mail.offer, () => notificationsOffer(alerts, account.element)]),
    drawPersonal() {
      for (const draw of drawers) draw();
    },
    openMenu: messageMenu.open,
    /** @param {Message} message @param {HTMLElement} source */
    view: (message, source) =>
      later(import("./files/viewer.js"), ({ makeViewer }) => {
        if (signal.aborted) return;
        viewer ??= makeViewer(client, viewerDialog, { ownsHistory: account.isWholePage && !isFramed(), signal });
        viewer.open(message, source, threads.composeAt(source) && threads.openId());
      }),
    showNew: () => newConversation(client, dialog, open),
    /** @param {Element} [source] What was pressed. */
    async showDetails(source) {
      const tools = teamTools && (await teamTools);
      const id = opened.id();
      if (tools) tools.showDetails(source);
      else if (id) details(client, dialog, id, { ...detailTools, showDetails: extras.showDetails });
    },
    async showOwn() {
      const policy = account.service && (await appNotice(withApp().app, account.service)).policy;
      if (!signal.aborted) own(client, dialog, { alerts, pictures, showFactors, account: { ...withApp(), policy } });
    },
  };
  whenOnline(client, signal, sharing.followAddress);
  returnToLanguage(dialog, extras.showOwn);
  return extras;
}

/** Calls `act` once, now or later. @param {ChatClient} client @param {AbortSignal} signal @param {() => void} act */
function whenOnline(client, signal, act) {
  const check = () => {
    if (client.getConnection().status !== "online") return;
    unsubscribe();
    act();
  };
  const unsubscribe = client.subscribe(check);
  signal.addEventListener("abort", unsubscribe);
  check();
}
