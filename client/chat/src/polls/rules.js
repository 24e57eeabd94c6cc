// @ts-check
// What a press on an option means, and what a poll's bars show.

/** @import { Poll } from "@campanile/client" */

/** The choices after a press. A press on a chosen option takes it back. @param {Poll} poll @param {number[]} choices @param {number} option */
export function toggled({ multiple }, choices, option) {
  if (choices.includes(option)) return choices.filter((one) => one !== option);
  return multiple ? [...choices, option].sort((a, b) => a - b) : [option];
}

/** The service closes a poll up to a minute after its end. @param {Poll} poll @param {number} now */
export const isOver = ({ closed, endsAt = Infinity }, now) => closed || endsAt <= now;

/** @param {Poll} poll @param {number} now */
export const takesVote = (poll, now) => !isOver(poll, now) && !(poll.voteOnce && poll.mine.length > 0);

/** Of the voters, from 0 to 1. With several choices each, the shares add up to more. @param {Poll} poll @param {number} option */
export const shareOf = ({ counts, voters }, option) => (voters ? counts[option] / voters : 0);
