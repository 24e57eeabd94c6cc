"use client";

import { createStreams } from "@campanile/client";
import { useEffect, useMemo, useSyncExternalStore } from "react";
import { useChat } from "./provider.js";

/** @import { StreamedMessage, Target } from "@campanile/client" */

/**
 * The messages that are still being written. Show them below those of `useMessages`.
 *
 * @param {Target} target
 * @returns {{ items: StreamedMessage[], stop: (id: string) => Promise<void> }}
 */
export function useStreams(target) {
  const client = useChat();
  const streams = useMemo(() => createStreams(client), [client]);
  const list = useSyncExternalStore(streams.subscribe, streams.get, streams.get);
  useEffect(() => streams.select(target));
  return useMemo(() => ({ ...list, stop: streams.stop }), [list, streams]);
}
