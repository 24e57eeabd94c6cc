"use client";

import { createCalls } from "@campanile/client";
import { useShared } from "./shared.js";

/** @import { Calls, CallsState } from "@campanile/client" */

/**
 * The call of this tab. Calls ring while a component uses this hook, and end when the last one is removed.
 *
 * @returns {CallsState & Omit<Calls, "get" | "subscribe">}
 */
export function useCalls() {
  return useShared(createCalls);
}
