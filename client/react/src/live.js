"use client";

import { createLiveRoom } from "@campanile/client";
import { useContext, useEffect, useMemo, useRef, useSyncExternalStore } from "react";
import { ChatContext } from "./provider.js";

/** @import { GuestOptions, LiveRoom, LiveRoomState } from "@campanile/client" */

/**
 * Watches a live room as the provider's user. With `guest` it needs no provider, and each use has a connection of its own.
 *
 * @param {string} group
 * @param {Pick<GuestOptions, "url" | "getToken">} [guest]
 * @returns {LiveRoomState & Omit<LiveRoom, "get" | "subscribe">}
 */
export function useLiveRoom(group, guest) {
  const client = useContext(ChatContext);
  // The options are new objects at every drawing, which must not end the connection.
  const urls = guest && [guest.url].flat().join(" ");
  const latest = useRef(guest);
  useEffect(() => {
    latest.current = guest;
  });
  const room = useMemo(() => {
    const viewer = urls ? { url: urls.split(" "), getToken: () => latest.current?.getToken() ?? "" } : client;
    if (!viewer) throw new Error("useLiveRoom needs a guest's url and getToken, or a <ChatProvider> around it.");
    return createLiveRoom(viewer, group);
  }, [client, group, urls]);
  const state = useSyncExternalStore(room.subscribe, room.get, room.get);
  return useMemo(() => {
    const { get, subscribe, ...actions } = room;
    return { ...state, ...actions };
  }, [room, state]);
}
