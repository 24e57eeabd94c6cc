// Plays the story through the driver that the arguments name. README.md says how.
import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { isFullSize } from "../../js/test/node.js";
import { makeCalls } from "./calls.js";
import { assertUnreadable, PATIENCE_MS, play } from "./checks.js";
import * as faults from "./faults.js";
import * as features from "./features.js";
import { Phone } from "./phone.js";
import * as removal from "./removal.js";
import { startService } from "./service.js";

const size = isFullSize
  ? { conversations: 50, events: 5_000, burst: 100, fileBytes: 20_000_000 }
  : { conversations: 5, events: 120, burst: 10, fileBytes: 300_000 };

function weighLibrary() {
  const bytes = statSync(process.env.CAMPANILE_LIBRARY).size;
  assert.ok(bytes < 3_000_000, `the library has ${bytes} bytes`);
  return `${bytes} bytes`;
}

/** Each step begins where the one before has ended. It may return a figure. */
const STORY = {
  "the list and its unread counts equal the web client's": features.logIn,
  "messages are sent, edited, reacted to and recalled": features.changeMessages,
  "receipts, typing and presence are shown": features.readAndType,
  "a thread has its own messages and unread count": features.answerInThread,
  "a file outlasts its original and a moved folder, and is downloaded": features.sendFile,
  "calls ring, carry signals and end": makeCalls,
  "equipment is reported only with consent": features.reportDevice,
  "a notification is decrypted without the store": features.decryptNotification,
  ...(process.env.ACCEPTANCE_ISOLATES && { "isolates share the client": features.replyInBackground }),
  "the example chats": features.runExample,
  "a wrong key or user, a damaged store and a full disk are named, and lose nothing": faults.refuseStores,
  "a message expires without a network": removal.expire,
  "retention reaches the store": removal.retain,
  "an author's erasure reaches the store": removal.eraseAuthor,
  "messages arrive once and in order when the node is killed": faults.killNode,
  "messages arrive once and in order when the app is killed": faults.killApp,
  "the list is shown without a network": faults.startOffline,
  "a refused message stays, as failed": faults.keepRefused,
  "no file has a readable word": ({ phone }) => assertUnreadable(phone),
  "logout empties the store": removal.logOut,
  // Swift's WebSocket on Linux loses the last frame and the close code, which confirm a logout and tell of an erasure.
  ...(!process.env.ACCEPTANCE_NO_CLOSE_CODES && {
    "a logout without a network is completed later": removal.logOutOffline,
    "the user's erasure empties the store": removal.eraseUser,
  }),
  "nothing keeps a closed app running": async ({ phone }) => assert.equal(await phone.end(), 0),
  ...(isFullSize && { "the library is under 3 MB": weighLibrary }),
};

const service = await startService();
const phone = await Phone.withApp(service, "alice");
// The first login makes her account.
const laptop = service.web("alice");
await laptop.request({ type: "devices" });
laptop.close();

const stage = { service, phone, size, bob: service.web("bob") };
await play(STORY, stage, (isFullSize ? 10 : 2) * PATIENCE_MS);
process.exit();
