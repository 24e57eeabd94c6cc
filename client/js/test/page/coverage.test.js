// The page shows every state that the service has. The rows come from the service's own lists, so a new state fails here until it has a
// view, or a reason for none.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

const read = (path) => readFileSync(new URL(`../../../../${path}`, import.meta.url), "utf8");
const protocol = JSON.parse(read("docs/asyncapi.json"));
const variantsOf = (schema, tag) => protocol.components.schemas[schema].oneOf.map((one) => one.properties[tag].const);

/** The file that shows it, and words by which it does. */
const view = (file, words) => ({ file: `client/chat/src/${file}`, words });
const inMyData = (file, words) => ({ file: `node/server/src/clients/page/my-data/${file}`, words });
const none = (reason) => ({ reason });
const line = (event) => view("words.js", `case "${event}"`);

const FRAMES = {
  event: view("conversation.js", "getMessages"),
  join_asked: view("relations/joins.js", '"joinAsked"'),
  poll_changed: view("polls/card.js", "counts"),
  read_moved: view("conversation.js", "peerRead"),
  thread_moved: view("threads/panel.js", "following"),
  delivered_moved: none(
    "A message has one mark for sent and one for read. A device that has it says nothing of its user.",
  ),
  stream: view("streams.js", "createStreams"),
  deleted_for_me: view("conversation.js", "getMessages"),
  items_changed: view("list.js", "mutedUntil"),
  later_changed: view("schedule/schedule.js", "createLater"),
  conversation_added: view("list.js", "getConversations"),
  conversation_removed: view("app.js", "You are no longer in"),
  must_resync: view("conversation.js", "Loading messages…"),
  goaway: view("connection.js", "Connecting…"),
  presence: view("head.js", "getPresence"),
  typing: view("head.js", "is typing…"),
  signal: none("Its body belongs to the app. The client acts on the service's own two: an erasure, and a new picture."),
  call_signal: view("calls/calls.js", "createCalls"),
  live: view("live/room.js", "makeFeed"),
  live_counts: view("live/room.js", "{count} viewers"),
  unwatched: view("live/room.js", "This room is not live now."),
  error: view("connection.js", "refusal(error)"),
};

const EVENTS = {
  message: view("message.js", "messageContents"),
  hidden: none("It stands for a message to other members, of which this one is to see nothing."),
  expired: view("conversation.js", "getMessages"),
  edited: view("message.js", "message.edited"),
  recalled: view("message.js", "This message was deleted"),
  reacted: view("message.js", "message.reactions"),
  pinned: view("reading/pin-bar.js", "Pinned message"),
  unpinned: view("reading/pin-bar.js", "Pinned message"),
  poll_closed: view("polls/rules.js", "closed"),
  call_changed: view("calls/card.js", "stateText"),
  ...Object.fromEntries(
    `group_created joined left kicked role_changed group_changed banned unbanned muted unmuted nickname_changed dissolved
     findable_changed`
      .split(/\s+/)
      .map((event) => [event, line(event)]),
  ),
};

const ITEMS = {
  profile: view("app.js", "drawOwn"),
  settings: none(
    "Only another client makes a user's own rule for strangers. The page shows its effects: refusals and requests.",
  ),
  contact: view("relations/contacts.js", "getContacts"),
  blocked: view("personal/blocking.js", "You have blocked"),
  marks: view("list.js", "mutedUntil"),
  folder: view("folders/tabs.js", "getFolders"),
  arrangement: view("folders/parts.js", "shelf"),
};

const SETTINGS = {
  Name: none("It is what staff call the app. Users see the team's title."),
  RecallWindowMs: view("refusals.js", "too_late"),
  EditWindowMs: view("writing/writing.js", "getEditWindow"),
  KeepMessages: view("menu.js", "keepsMessages"),
  ContactsByApp: view("refusals.js", "not_accepted"),
  TeamLayout: view("../page/brand.js", "layout"),
  ReadBeforeJoining: view("team/preview.js", "preview: true"),
  Registration: none("It decides whether a backend's token makes an account, before there is a page to show."),
  LoginPolicy: view("refusals.js", "logged_in_elsewhere"),
  UsersMax: view("refusals.js", "limit_reached"),
  GroupsMax: view("refusals.js", "limit_reached"),
  GroupMembersMax: view("refusals.js", "limit_reached"),
  Strangers: view("relations/relations.js", "from contacts only"),
  MessagesPerSecond: view("refusals.js", "rate_limited"),
  CoolingOffMs: inMyData("deletion.js", "cooling_off_ms"),
  GroupMessages: view("people.js", "Deleted user"),
  ProfilesBy: view("forms.js", "Names are set by"),
  Files: view("files/tray.js", "getFileLimit"),
  Inbox: view("people.js", "Notices"),
  Directory: view("dialogs/find-people.js", "only by their complete user id"),
  ReadReceipts: view("message.js", '"read" : "sent"'),
  OwnMailAddress: inMyData("profile.js", "may_change_mail_address"),
  CaseSensitiveIds: view("../page/entry.js", "wrong_user"),
  PasswordReset: view("../page/index.html", "Forgot your password?"),
  RequireFactor: view("refusals.js", "factor_setup_required"),
  Team: view("team/meeting.js", "Start a meeting"),
};

const TABLES = {
  "pushed frame": [FRAMES, protocol.operations.push.messages.map(({ $ref }) => $ref.split("/tell_")[1])],
  "kind of event": [EVENTS, variantsOf("WireEvent", "event")],
  "item of a user": [ITEMS, variantsOf("UserItem", "item")],
  "setting of an app": [
    SETTINGS,
    /pub enum AppChange \{(.*?)^\}/ms.exec(read("chat/src/app.rs"))[1].match(/(?<=^ {4})[A-Z]\w*/gm),
  ],
};

for (const [kind, [rows, names]] of Object.entries(TABLES))
  test(`each ${kind} has a view in the page, or a reason for none`, () => {
    assert.ok(names.length > 5);
    const isCovered = ({ file, words, reason } = {}) => reason || (file && read(file).includes(words));
    assert.deepEqual(
      names.filter((name) => !isCovered(rows[name])),
      [],
    );
  });
