// A push service for one browser: takes calls as RFC 8030 says, and hands them on as Firefox wants it.
import { createServer } from "node:http";
import { WebSocketServer } from "ws";

/** `deliver(body, channel)` hands them to another browser. */
export async function startPushService(deliver) {
  const calls = [];
  let browser;
  const http = createServer(async (request, response) => {
    const data = Buffer.concat(await request.toArray());
    const channelID = (request.url ?? "").slice(1);
    calls.push({ headers: request.headers, channelID });
    const headers = { encoding: request.headers["content-encoding"] };
    const message = { messageType: "notification", channelID, version: `${calls.length}`, headers };
    browser?.send(JSON.stringify({ ...message, data: data.toString("base64url") }));
    deliver?.(data, channelID);
    response.writeHead(browser || deliver ? 201 : 404).end();
  });
  await new Promise((resolve) => http.listen(0, "127.0.0.1", () => resolve(undefined)));
  const { port } = /** @type {import("node:net").AddressInfo} */ (http.address());
  const answers = {
    hello: () => ({ uaid: "0123456789abcdef0123456789abcdef", use_webpush: true, broadcasts: {} }),
    register: ({ channelID }) => ({ channelID, pushEndpoint: `http://127.0.0.1:${port}/${channelID}` }),
    unregister: ({ channelID }) => ({ channelID }),
  };
  new WebSocketServer({ server: http }).on("connection", (socket) => {
    browser = socket;
    socket.on("message", (text) => {
      const asked = JSON.parse(String(text));
      const answer = answers[asked.messageType]?.(asked);
      if (answer) socket.send(JSON.stringify({ messageType: asked.messageType, status: 200, ...answer }));
    });
  });
  return {
    calls,
    host: `127.0.0.1:${port}`,
    /** For Firefox. */
    preferences: {
      // There may be no desktop that shows them.
      "alerts.useSystemBackend": false,
      "dom.push.enabled": true,
      "dom.push.connection.enabled": true,
      "dom.push.serverURL": `ws://127.0.0.1:${port}/`,
      "dom.push.testing.allowInsecureServerURL": true,
      "dom.serviceWorkers.enabled": true,
      "permissions.default.desktop-notification": 1,
    },
    close() {
      browser?.terminate();
      http.close();
    },
  };
}
