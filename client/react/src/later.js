"use client";

import { createLater, createSaved } from "@campanile/client";
import { useMemo, useSyncExternalStore } from "react";
import { useChat } from "./provider.js";

/** @import { ChatClient, Later, LaterList, Saved, SavedList, Watched } from "@campanile/client" */

/** By what makes them. `initial` is what a server draws. @type {WeakMap<ChatClient, Map<unknown, { list: Watched<any>, initial: unknown }>>} */
const listsOf = new WeakMap();

/**
 * All components of a client share a list, so that it is read once.
 *
 * @param {(client: ChatClient) => Watched<any>} create
 */
function useSharedList(create) {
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

/**
 * The user's scheduled messages and reminders.
 *
 * @returns {LaterList & Omit<Later, "get" | "subscribe">}
 */
export function useLater() {
  return useSharedList(createLater);
}

/**
 * The messages that the user has saved.
 *
 * @returns {SavedList & Omit<Saved, "get" | "subscribe">}
 */
export function useSaved() {
  return useSharedList(createSaved);
}
