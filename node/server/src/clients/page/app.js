// The chat page: puts the client, the list, the open conversation and the field together. How the client is used: docs/build.

import { appNotice, setStaying, stays } from "./account.js";
import { makeAlerts } from "./alerts.js";
import { ask } from "./asks.js";
import { makeCompose } from "./compose.js";
import { ending, makeConnectionLine } from "./connection.js";
import { makeConversation } from "./conversation.js";
import { details } from "./details.js";
import { newConversation, own } from "./dialogs.js";
import { at, icon, onceAFrame, set, tell } from "./dom.js";
import { enterWith } from "./entry.js";
import { makeIntake } from "./files/intake.js";
import { makeViewer } from "./files/viewer.js";
import { makeHead } from "./head.js";
import { t, translate } from "./language.js";
import { makeList } from "./list.js";
import { askForLogin, beginAnew, memory } from "./login.js";
import { makeMenu } from "./menu.js";
import { face, isolated, nameOf } from "./people.js";
import { makeSuggestions } from "./suggestions.js";
import { refusal } from "./words.js";

const MINUTE_MS = 60_000;
/** Another session has ended this one. */
const ELSEWHERE = ["connected_again", "logged_in_elsewhere"];

/** The page of a user who is logged in. `account`: {app, hasPassword}. */
function chat(client, account) {
  const stored = memory(client.user);
  let id;
  let closeConversation = () => {};
  let endPresence = () => {};
  /** Of the open group: who can be mentioned. */
  let members = [];
  let memberCount;
  /** The open conversation was in the list. */
  let wasHere = false;

  const alerts = makeAlerts(client, { memory: stored, said: at("said"), openId: () => id, open });
  /** Of the bots here: docs/build/bots.md. */
  const commands = () => {
    const { peer } = id ? client.getConversation(id) : {};
    const fields = [peer, ...members].flatMap((user) => Object.entries(client.getProfile(user)?.fields ?? {}));
    return fields.filter(([name]) => name.startsWith("/"));
  };
  makeSuggestions(client, {
    field: at("compose").elements.text,
    box: at("suggestions"),
    members: () => members,
    commands,
  });
  const compose = makeCompose(client, {
    form: at("compose"),
    about: at("about-message"),
    memory: stored,
    members: () => members,
    wrote: () => conversation.wrote(),
  });
  const head = { title: at("title"), state: at("state"), about: at("about"), typing: at("typing") };
  const drawHead = makeHead(client, head);
  const menu = makeMenu(client, { menu: at("menu"), dialog: at("dialog"), compose });
  const viewer = makeViewer(client, at("viewer"));
  const isOpen = () => Boolean(id);
  makeIntake({ button: at("attach"), pane: at("conversation"), cover: at("drop"), isOpen, take: compose.attach });
  const acts = {
    menu: (message, source, point) => message.seq && message.body && menu.open(message, source, point),
    react(message, { dataset: { reaction } }) {
      const mine = message.reactions.find((one) => one.reaction === reaction)?.mine;
      client.react(message.conversation, message.seq, reaction, !mine).catch((error) => tell(refusal(error)));
    },
    press(message, { dataset: { button }, textContent: text }) {
      client.send(message.conversation, { kind: "pressed", button, text }, { replyTo: message.seq });
    },
    resend: (message) => client.resend(message.id),
    discard: (message) => client.discard(message.id),
    pause: (message) => client.pauseUpload(message.id),
    continue: (message) => client.continueUpload(message.id),
    view: (message, source) => viewer.open(message, source),
  };
  const conversation = makeConversation(client, {
    scroller: at("scroller"),
    list: at("messages"),
    newest: at("newest"),
    act: (name, message, source, point) => acts[name](message, source, point),
  });
  const list = makeList(client, { box: at("conversations"), search: at("search"), open, drawn: drawBeginning });

  /** Everything that belongs to a conversation changes in this one step. */
  function open(target, seq) {
    const next = target && client.conversationId(target);
    if (next !== id) {
      // The browser's way back leads to the list.
      history[id ? "replaceState" : "pushState"](next ? { open: next, user: client.user } : null, "");
      turnTo(next);
    }
    if (seq) conversation.jumpTo(seq);
    else if (!next) at("search").focus();
    // On a phone the field would bring the keyboard.
    else if (matchMedia("(hover: none)").matches) at("pane").focus();
    else compose.focus();
  }

  /** What the browser remembers may be another user's, who was here before. */
  const opened = (state) => (state?.user === client.user ? state.open : undefined);

  function turnTo(next) {
    compose.show(next);
    id = next;
    closeConversation();
    endPresence();
    members = [];
    memberCount = undefined;
    wasHere = false;
    at("dialog").close();
    closeConversation = next ? client.open(next) : () => {};
    const peer = next && client.getConversation(next).peer;
    endPresence = peer ? client.watchPresence([peer]) : () => {};
    at("chat").classList.toggle("open", Boolean(next));
    at("conversation").hidden = !next;
    at("begin").hidden = Boolean(next);
    conversation.show(next);
    list.select(next);
    draw();
  }

  async function learnMembers(group, count) {
    memberCount = count;
    const answer = await client.request({ type: "members", group: group.slice(2), limit: 500 }).catch(() => undefined);
    if (!answer || group !== id) return;
    members = answer.members.map((member) => member.user);
    client.loadProfiles(members.slice(0, 100));
  }

  function draw() {
    alerts.drawTitle();
    list.draw();
    drawOwn();
    if (!id) return;
    const { kind, members: count, title } = client.getConversation(id);
    const isHere = kind === "private" || client.getConversations().items.some((one) => one.id === id);
    if (wasHere && !isHere) {
      tell(t("You are no longer in “{title}”.", { title }));
      return open(undefined);
    }
    wasHere = isHere;
    if (kind === "group" && count !== memberCount) learnMembers(id, count);
    drawHead(id);
    conversation.draw();
    compose.draw();
  }

  function drawBeginning() {
    const { items, loading } = client.getConversations();
    const empty = !items.length && !loading;
    const isSearch = at("search").value.trim() !== "";
    set(at("none"), "hidden", !list.isEmpty());
    set(
      at("none"),
      "textContent",
      t(
        loading || list.isSearching()
          ? "Loading…"
          : isSearch
            ? "No people or conversations found."
            : "Your conversations will stand here.",
      ),
    );
    const [head, text] = at("begin").querySelectorAll("h2, p");
    set(head, "textContent", t(empty ? "No conversations yet?" : "Choose a conversation"));
    set(
      text,
      "textContent",
      empty
        ? t(
            "Begin a conversation with a person who has an account here. Others find you by your name, or as “{user}”.",
            client,
          )
        : t("Or begin a new one. Ctrl+K finds people, groups and messages."),
    );
  }

  function drawOwn() {
    const name = nameOf(client, client.user);
    const picture = client.getProfile(client.user)?.avatar;
    const drawn = `${name} ${picture}`;
    if (at("me").dataset.drawn === drawn) return;
    at("me").dataset.drawn = drawn;
    at("me").replaceChildren(face(client.user, name, picture), isolated(name));
  }

  // ---- what the user does ----

  async function logout() {
    unsubscribe();
    setStaying({ user: client.user, app: account.app }, false);
    await client.logout().catch(() => {});
    stored.clear();
    end("");
  }

  /** A page that is loaded anew keeps nothing of the user before. */
  function end(reason, paused = false) {
    unsubscribe();
    client.close();
    if (!stays({ user: client.user, app: account.app })) history.replaceState(null, "");
    beginAnew(reason, paused);
  }

  const on = (target, name, act) => target.addEventListener(name, act);
  on(at("me"), "click", async () => {
    const { policy } = await appNotice(account.app);
    own(client, at("dialog"), { alerts, account: { ...account, policy }, logout });
  });
  on(at("new"), "click", () => newConversation(client, at("dialog"), open));
  on(at("begin").querySelector("button"), "click", () => newConversation(client, at("dialog"), open));
  const showDetails = () =>
    details(client, at("dialog"), id, { left: () => open(undefined), jumpTo: conversation.jumpTo });
  on(at("about"), "click", showDetails);
  on(at("details"), "click", showDetails);
  on(at("back"), "click", () => history.back());
  on(window, "popstate", ({ state }) => {
    turnTo(opened(state));
    if (!id) at("conversations").focus({ preventScroll: true });
  });
  on(window, "focus", draw);
  on(document, "visibilitychange", () => {
    // After a sleep the client does not wait for the heartbeat: it finds out now whether the connection lives.
    if (!document.hidden) client.connect();
    draw();
  });
  on(document, "keydown", (event) => {
    if (event.key.toLowerCase() !== "k" || !(event.ctrlKey || event.metaKey) || event.shiftKey || event.altKey) return;
    event.preventDefault();
    at("dialog").close();
    at("search").focus();
    at("search").select();
  });
  on(at("search"), "keydown", (event) => {
    if (event.key !== "Escape") return;
    at("search").value = "";
    draw();
    if (id) compose.focus();
  });

  const drawConnection = makeConnectionLine(client, at("connection"));
  const drawSoon = onceAFrame(draw);
  setInterval(drawSoon, MINUTE_MS);
  const unsubscribe = client.subscribe(() => {
    const connection = client.getConnection();
    if (connection.status === "closed") return end(ending(connection), ELSEWHERE.includes(connection.error?.name));
    drawConnection();
    drawSoon();
  });
  if (/Mac|iPhone|iPad/.test(navigator.platform)) document.querySelector("kbd").textContent = "⌘ K";
  // Password managers would find its fields.
  at("welcome").remove();
  at("chat").hidden = false;
  turnTo(opened(history.state));
  ask(client, account, { box: at("asks"), dialog: at("dialog") });
}

for (const root of [document.body, at("screens").content]) translate(root);
for (const [name, drawing] of Object.entries({ new: "plus", back: "back", details: "more", attach: "attach" }))
  at(name).replaceChildren(icon(drawing));
askForLogin(enterWith(chat));
