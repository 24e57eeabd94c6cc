// Chinese: notices, announcements and reports.

/** @type {Record<string, string>} */
export const ofNotices = {
  "Replace the placeholders in these lines:": "以下内容尚需补充：",
  "Opening, creating or saving a draft sends nothing.": "打开、生成或保存草稿都不会发送任何内容。",
  "{language} version": "{language}版",
};
