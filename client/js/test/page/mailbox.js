// A mail server on this machine, which keeps what it gets.

import { createServer } from "node:net";
import { createInterface } from "node:readline";

/** Undoes the encodings that mails use for long lines and other scripts. @param {string} raw */
function textOf(raw) {
  if (/^content-transfer-encoding: base64/im.test(raw))
    return Buffer.from(raw.slice(raw.indexOf("\n\n")), "base64").toString();
  if (!/^content-transfer-encoding: quoted-printable/im.test(raw)) return raw;
  return raw
    .replaceAll("=\n", "")
    .replace(/=([\dA-F]{2})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 16)));
}

export async function startMailbox() {
  /** @type {{ to: string, text: string }[]} */
  const mails = [];
  const server = createServer((socket) => {
    const reply = (/** @type {string} */ line) => socket.write(`${line}\r\n`);
    let to = "";
    /** While a mail's text arrives. @type {string[] | undefined} */
    let lines;
    reply("220 mailbox");
    createInterface({ input: socket, crlfDelay: Infinity })
      .on("error", () => socket.destroy())
      .on("line", (line) => {
        if (lines && line !== ".") return lines.push(line);
        if (lines) mails.push({ to, text: textOf(lines.join("\n")) });
        to = /^RCPT TO:<(.*)>/.exec(line)?.[1] ?? to;
        lines = line === "DATA" ? [] : undefined;
        reply(lines ? "354 go on" : line === "QUIT" ? "221 bye" : "250 ok");
      });
  });
  await new Promise((done) => server.listen(0, "127.0.0.1", () => done(undefined)));
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  return { mails, address: `127.0.0.1:${port}`, close: () => server.close() };
}
