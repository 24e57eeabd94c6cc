"use client";

import { useEffect, useMemo, useState } from "react";
import { useChat, useClientValue } from "./provider.js";

/** @import { Message, Poll, PollVotes } from "@campanile/client" */

const LONGEST_TIMER_MS = 2 ** 31 - 1;

/**
 * @typedef {object} Voting
 * @property {boolean} isOver It was closed, or its time has passed.
 * @property {(choices: number[]) => Promise<void>} vote Replaces the user's vote. An empty array takes it back.
 * @property {() => Promise<void>} close
 * @property {(page?: { after?: string, limit?: number }) => Promise<PollVotes>} loadVotes
 */

/**
 * The poll of a message, with counts that are loaded anew when it is first shown and after each lost connection.
 * `undefined` if the message has none, or is not sent yet.
 *
 * @param {Message} message
 * @returns {(Poll & Voting) | undefined}
 */
export function usePoll({ conversation, seq, poll }) {
  const client = useChat();
  const isOnline = useClientValue((client) => client.getConnection().status === "online", false);
  const isPoll = Boolean(poll);
  useEffect(() => {
    if (isPoll && seq && isOnline) client.loadPoll(conversation, seq, { limit: 1 }).catch(() => {});
  }, [client, conversation, seq, isPoll, isOnline]);
  const hasEnded = useHasPassed(poll?.endsAt);
  return useMemo(() => {
    if (!poll || !seq) return undefined;
    return {
      ...poll,
      isOver: poll.closed || hasEnded,
      vote: (choices) => client.vote(conversation, seq, choices),
      close: () => client.closePoll(conversation, seq),
      loadVotes: (page) => client.loadPoll(conversation, seq, page),
    };
  }, [client, conversation, seq, poll, hasEnded]);
}

/** By the service's clock. @param {number | undefined} time */
function useHasPassed(time) {
  const client = useChat();
  const [passed, setPassed] = useState(0);
  useEffect(() => {
    if (!time) return;
    const leftMs = time - client.getServiceTime();
    // An end that is further away is told by the service.
    if (leftMs > LONGEST_TIMER_MS) return;
    const timer = setTimeout(() => setPassed(time), leftMs);
    return () => clearTimeout(timer);
  }, [client, time]);
  return passed === time;
}
