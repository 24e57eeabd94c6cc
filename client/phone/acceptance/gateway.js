// The phone's network on the way to one node. It ends TLS, so that a test sees what leaves the phone.
import { once } from "node:events";
import net from "node:net";
import tls from "node:tls";
import { Receiver } from "ws";

/**
 * While its `state` is `down`, it refuses connections. While it is `deaf`, requests arrive and their answers are lost.
 * Without `identity`, a certificate and its key, it takes plain connections. The phone's frames are added to `frames`.
 */
export async function startGateway({ port, ca, identity, frames = [] }) {
  const phones = new Set();
  let state = "up";

  function forward(phone) {
    const node = tls.connect({ host: "127.0.0.1", port, ca });
    phones.add(phone);
    phone.on("error", () => {}).on("close", () => phones.delete(phone) && node.end());
    node.on("error", () => {}).on("close", () => phone.end());
    node.on("data", (bytes) => state === "up" && phone.write(bytes));
    phone.setNoDelay().pipe(node.setNoDelay());
    node.once("data", (answer) => {
      if (!String(answer).startsWith("HTTP/1.1 101")) return;
      const receiver = new Receiver({ isServer: true }).on("message", (text) => frames.push(JSON.parse(text)));
      // It unmasks in place, while the same bytes may wait to be written to the node.
      phone.on("data", (bytes) => receiver.write(Buffer.from(bytes)));
    });
  }

  const accept = (phone) => (state === "down" ? phone.destroy() : forward(phone));
  const server = identity ? tls.createServer(identity, accept) : net.createServer(accept);
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return {
    url: `${identity ? "wss" : "ws"}://127.0.0.1:${server.address().port}/v1/connect`,
    set(next) {
      state = next;
      if (state === "down") for (const phone of phones) phone.destroy();
    },
  };
}
