"use client";

import { createLater, createSaved } from "@campanile/client";
import { useShared } from "./shared.js";

/** @import { Later, LaterList, Saved, SavedList } from "@campanile/client" */

/**
 * The user's scheduled messages and reminders.
 *
 * @returns {LaterList & Omit<Later, "get" | "subscribe">}
 */
export function useLater() {
  return useShared(createLater);
}

/**
 * The messages that the user has saved.
 *
 * @returns {SavedList & Omit<Saved, "get" | "subscribe">}
 */
export function useSaved() {
  return useShared(createSaved);
}
