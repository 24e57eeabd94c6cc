import { readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { conversationOf } from "./conversation.js";

/** @type {string} */
export const VERSION = JSON.parse(readFileSync(new URL("../package.json", import.meta.url), "utf8")).version;

const USAGE = `Usage: campanile-mcp [login | logout] --url URL --user USER [OPTIONS]

Without a command, it serves the user's chats to an MCP client over standard input and output.

  login                    Ask for the password, and stay logged in on this machine
  logout                   End that login

  --url URL                The service, such as https://chat.example.org. Repeat it for several nodes
  --user USER              The user's id
  --app APP                The app of a login with a password [default: main]
  --token-command COMMAND  A shell command that prints a token of the user, instead of a password
  --allow-send ID          Allow sending to this user or conversation. Repeat it for several
  --dir DIR                Keeps the login [default: campanile/mcp in $XDG_DATA_HOME, or in ~/.local/share]
  -h, --help               Print this help
  -V, --version            Print the version`;

/** @typedef {Exclude<ReturnType<typeof readOptions>, string>} Options */

/** The result is a text if the user only wants that printed. @param {string[]} args */
export function readOptions(args) {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      url: { type: "string", multiple: true },
      user: { type: "string" },
      app: { type: "string" },
      "token-command": { type: "string" },
      "allow-send": { type: "string", multiple: true },
      dir: { type: "string" },
      help: { type: "boolean", short: "h" },
      version: { type: "boolean", short: "V" },
    },
  });
  if (values.help) return USAGE;
  if (values.version) return VERSION;
  const { url, user, app = "main", "token-command": tokenCommand, "allow-send": allowed = [] } = values;
  const command = positionals.join(" ");
  if (!["", "login", "logout"].includes(command)) throw new Error(`There is no command "${command}". See --help.`);
  if (!url || !user) throw new Error("--url and --user are required. See --help.");
  if (command && tokenCommand) throw new Error(`--token-command needs no ${command}.`);
  const urls = url.map(socketUrl);
  const dataHome = process.env.XDG_DATA_HOME || join(homedir(), ".local", "share");
  const directory = values.dir ?? join(dataHome, "campanile", "mcp");
  const writable = allowed.map((id) => conversationOf(id, user));
  return { command, urls, user, app, tokenCommand, directory, writable };
}

/** @param {string} url */
function socketUrl(url) {
  if (!/^(http|ws)s?:\/\//.test(url) || !URL.canParse(url)) {
    throw new Error(`--url: expected an address such as https://chat.example.org, not "${url}".`);
  }
  const { protocol, host, pathname } = new URL(url);
  return `${protocol.replace("http", "ws")}//${host}${pathname.replace(/(\/v1(\/connect)?)?\/?$/, "")}/v1/connect`;
}
