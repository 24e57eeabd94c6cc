// Chinese: requests of people about their data, copies, and who looked at them.

/** @type {Record<string, string>} */
export const ofRequests = {
  "waits for the user to fetch it": "等待用户下载",
  "waits until copies are no longer paused": "等待副本解除暂停",
};
