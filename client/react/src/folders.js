"use client";

import { useEffect, useMemo } from "react";
import { useConversations } from "./chat.js";
import { useChat, useClientValue } from "./provider.js";

/** @import { Folder, ListFilter } from "@campanile/client" */

/** @type {Folder[]} */
const NO_FOLDERS = [];

/** The user's folders, in their order. */
export function useFolders() {
  return useClientValue((client) => client.getFolders(), NO_FOLDERS);
}

/**
 * As `useConversations`, for a part of the list: `{ shelf: "main" }`, `{ shelf: "archive" }`, `{ folder: id }` or `{ unread: true }`.
 * A folder alone has its archived conversations too, but no hidden ones.
 *
 * @param {ListFilter} filter
 * @returns {ReturnType<typeof useConversations>}
 */
export function useConversationsIn({ shelf, folder, unread }) {
  const client = useChat();
  const list = useConversations();
  // The main list may be long, so it comes in pages.
  const isWhole = Boolean(folder || unread || (shelf && shelf !== "main"));
  const isMissing = isWhole && list.hasMore;
  useEffect(() => {
    if (isMissing) client.loadConversations({ shelf, folder, ...(unread && { unread }) }).catch(() => {});
  }, [client, shelf, folder, unread, isMissing]);
  return useMemo(() => {
    const items = list.items.filter(
      (one) =>
        (shelf ? one.shelf === shelf : one.shelf !== "hidden") &&
        (!folder || one.folders.includes(folder)) &&
        (!unread || one.unread > 0),
    );
    return { ...list, items, hasMore: list.hasMore && !isWhole };
  }, [list, shelf, folder, unread, isWhole]);
}
