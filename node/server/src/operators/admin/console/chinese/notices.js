// Chinese: notices, announcements and reports.

/** @type {Record<string, string>} */
export const ofNotices = {
  "Still to fill in:": "以下内容尚需补充：",
};
