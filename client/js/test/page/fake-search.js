// What the fake client finds in messages.

/** @param {import("../../src/types.js").Message} message */
export const eventOf = ({ conversation, seq, time, from, id, body }) => ({
  event: "message",
  conversation,
  seq,
  time_ms: time,
  from,
  client_msg_id: id,
  body,
});

/** Lets a client answer more types of requests. @param {any} client @param {Record<string, (frame: any) => object>} answers */
export function addAnswers(client, answers) {
  const { request } = client;
  client.request = async (frame) => {
    if (!answers[frame.type]) return request(frame);
    return answers[frame.type](frame);
  };
}

/** @param {any} client */
export function addSearch(client) {
  function search({ text, conversation, from, since_ms = 0, before_ms = Infinity, files, cursor, limit }) {
    // As a node does whose first 300 ms were not enough.
    if (!cursor) return { hits: [], cursor: "0" };
    const hits = client
      .search(text)
      .filter((one) => one.seq && one.body && one.time >= since_ms && one.time < before_ms)
      .filter((one) => (conversation ?? one.conversation) === one.conversation && (from ?? one.from) === one.from)
      .filter((one) => !files || one.attachment)
      .sort((a, b) => b.time - a.time)
      .map((one) => {
        const start = one.text.toLowerCase().indexOf(text.toLowerCase());
        const marks = text ? { [one.body.text ? "text" : "name"]: [[start, start + text.length]] } : {};
        return { message: eventOf(one), marks };
      });
    const end = Number(cursor) + limit;
    return { hits: hits.slice(Number(cursor), end), cursor: end < hits.length ? `${end}` : undefined };
  }
  addAnswers(client, { search });
}
