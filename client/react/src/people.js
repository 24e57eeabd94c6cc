"use client";

import { useEffect } from "react";
import { hold } from "./hold.js";
import { useChat, useClientValue } from "./provider.js";

/** @import { Presence, Profile } from "@campanile/client" */

/**
 * Whether somebody is online. `undefined` until it is known.
 *
 * @param {string | number} user
 * @returns {Presence | undefined}
 */
export function usePresence(user) {
  const client = useChat();
  useEffect(() => hold(client, `presence ${user}`, () => client.watchPresence([user])), [client, user]);
  return useClientValue((client) => client.getPresence(user), undefined);
}

/**
 * Somebody's name and picture. `undefined` until they are known.
 *
 * @param {string | number} user
 * @returns {Profile | undefined}
 */
export function useProfile(user) {
  const client = useChat();
  useEffect(() => {
    if (!client.getProfile(user)) client.loadProfiles([user]);
  }, [client, user]);
  return useClientValue((client) => client.getProfile(user), undefined);
}
