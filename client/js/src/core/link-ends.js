/** @import { Refused } from "./link-types.js" */

/** Why a connection was ended for good, by its close code: name and sentence. @type {Record<number, [string, string]>} */
const ENDS = {
  4004: ["connected_again", "This device has connected again elsewhere."],
  4504: ["session_ended", "This session was ended."],
  4505: ["logged_in_elsewhere", "You logged in on another device."],
  4507: ["logged_out", "You logged out."],
};

/** @param {number} code @returns {Refused} */
export function refusalOf(code) {
  const [name, message] = ENDS[code] ?? ["connection_refused", `The service refused the connection (${code}).`];
  return { name, code, message };
}
