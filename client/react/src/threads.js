"use client";

import { useMemo } from "react";
import { useConversation } from "./chat.js";
import { useChat, useClientValue } from "./provider.js";

/** @import { Target, Thread, ThreadList } from "@campanile/client" */

/** @type {ThreadList} */
const NO_THREADS = { items: [], hasMore: false, loading: true, unread: 0 };

/**
 * The threads that the user follows. `available` is false until the client is online, and if the service or the client has no threads.
 *
 * @returns {ThreadList & { available: boolean, loadMore: () => Promise<void> }}
 */
export function useThreads() {
  const client = useChat();
  const list = useClientValue((client) => client.getThreads(), NO_THREADS);
  const available = useClientValue((client) => client.hasThreads(), false);
  return useMemo(() => ({ ...list, available, loadMore: () => client.loadMoreThreads() }), [client, list, available]);
}

/**
 * One thread. It is known if it is in `useThreads`, or while `useMessages` has it open.
 *
 * @param {Target & { thread: number }} target
 * @returns {Thread & { follow: (on?: boolean) => Promise<void> }}
 */
export function useThread(target) {
  const client = useChat();
  const thread = /** @type {Thread} */ (useConversation(target));
  return useMemo(() => ({ ...thread, follow: (on) => client.followThread(thread.id, on) }), [client, thread]);
}
