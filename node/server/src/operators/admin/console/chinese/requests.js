// Chinese: requests of people about their data, copies, and who looked at them.

/** @type {Record<string, string>} */
export const ofRequests = {
  "ready for the user to download": "等待用户下载",
  "on hold while data exports are paused": "等待副本解除暂停",
};
