"use client";

import { createSearch } from "@campanile/client";
import { useEffect, useMemo, useSyncExternalStore } from "react";
import { useChat } from "./provider.js";

/** @import { SearchQuery, SearchResults } from "@campanile/client" */

/**
 * The messages that match, newest first. Give it the field's text at every key: the service is asked after a short rest.
 *
 * @param {SearchQuery} query
 * @returns {SearchResults & { loadMore: () => void, refresh: () => void }}
 */
export function useSearch(query) {
  const client = useChat();
  const search = useMemo(() => createSearch(client), [client]);
  const results = useSyncExternalStore(search.subscribe, search.get, search.get);
  // After every drawing, since `query` is a new object each time. The same conditions change nothing.
  useEffect(() => search.find(query));
  return useMemo(() => ({ ...results, loadMore: search.loadMore, refresh: search.refresh }), [results, search]);
}
