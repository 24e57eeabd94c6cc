"use client";

import { useMemo, useSyncExternalStore } from "react";
import { useChat } from "./provider.js";

/** @import { ChatClient, Watched } from "@campanile/client" */

/** By what makes them. `initial` is what a server draws. @type {WeakMap<ChatClient, Map<unknown, { list: Watched<any>, initial: unknown }>>} */
const listsOf = new WeakMap();

/**
 * All components of a client share what `create` makes, so that a list is read once and a call rings once.
 *
 * @param {(client: ChatClient) => Watched<any>} create
 */
export function useShared(create) {
  const client = useChat();
  const { list, initial } = useMemo(() => {
    const lists = listsOf.get(client) ?? new Map();
    listsOf.set(client, lists);
    if (!lists.has(create)) {
      const made = create(client);
      lists.set(create, { list: made, initial: made.get() });
    }
    return lists.get(create);
  }, [client, create]);
  const value = useSyncExternalStore(list.subscribe, list.get, () => initial);
  return useMemo(() => {
    const { get, subscribe, ...actions } = list;
    return { ...value, ...actions };
  }, [list, value]);
}
