// @ts-check
// A person without an account. The site's backend makes one when the chat is first shown, and the token tells its id.

import { deviceMemory } from "../memory.js";
import { claimsOf, isStranger } from "./tokens.js";

/** @param {{ ask: (create: boolean) => Promise<unknown>, failed: (found: unknown) => void, changed: () => void }} site */
export function makeVisitor({ ask, failed, changed }) {
  // Only a browser that has chatted before asks for a token while the box is closed: answers may wait for it.
  const kept = deviceMemory("visitor");
  /** @type {"new" | "asking" | "unknown" | "failed" | "known"} */
  let state = "new";
  /** @type {string | undefined} */
  let user;

  /** @param {boolean} create */
  async function identify(create) {
    state = "asking";
    const found = await ask(create);
    user = claimsOf(found)?.sub?.toString();
    state = user ? "known" : create ? "failed" : "unknown";
    if (user) kept.set("known", true);
    else if (create) failed(found);
    else if (isStranger(found)) kept.clear();
    changed();
  }

  return {
    /** The visitor's id, once it is known. @param {boolean} isShown */
    user(isShown) {
      if (state === "failed" && !isShown) state = "unknown";
      if (isShown ? state === "new" || state === "unknown" : state === "new" && kept.get("known")) identify(isShown);
      return user;
    },
    hasFailed: () => state === "failed",
    /** The cookie may be gone, or the visitor erased. */
    forget() {
      if (state === "asking") return;
      state = "unknown";
      user = undefined;
      changed();
    },
  };
}
