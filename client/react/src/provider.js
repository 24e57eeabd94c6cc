"use client";

import { createContext, createElement, useCallback, useContext, useEffect, useSyncExternalStore } from "react";
import { hold } from "./hold.js";

/** @import { ReactNode } from "react" */
/** @import { ChatClient } from "@campanile/client" */

export const ChatContext = createContext(/** @type {ChatClient | undefined} */ (undefined));

/**
 * Connects the client, and closes it once the last provider of this client has gone.
 *
 * @param {{ client: ChatClient, children?: ReactNode }} props
 */
export function ChatProvider({ client, children }) {
  useEffect(
    () =>
      hold(client, "connection", () => {
        client.connect();
        return () => client.close();
      }),
    [client],
  );
  return createElement(ChatContext.Provider, { value: client }, children);
}

/**
 * The client, for all that has no hook: `useChat().createGroup(…)`.
 *
 * @returns {ChatClient}
 */
export function useChat() {
  const client = useContext(ChatContext);
  if (!client) throw new Error("No chat here: put <ChatProvider client={client}> around this component.");
  return client;
}

/**
 * Something of the client, drawn again when it is another value. A server and the first drawing of its page in a browser
 * know nothing yet: both show `initial`, which must be the same object each time.
 *
 * @template Value
 * @param {(client: ChatClient) => Value} read
 * @param {Value} initial
 * @returns {Value}
 */
export function useClientValue(read, initial) {
  const client = useChat();
  const subscribe = useCallback((/** @type {() => void} */ listener) => client.subscribe(listener), [client]);
  return useSyncExternalStore(
    subscribe,
    () => read(client),
    () => initial,
  );
}
