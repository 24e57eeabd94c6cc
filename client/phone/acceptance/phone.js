// A language's driver, as a process that can be killed. README.md has the protocol.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, renameSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";

const withoutNull = (_, value) => value ?? undefined;

export class Phone {
  /** The newest value of each view. */
  views = {};
  /** Called with the name of each view that changes. */
  onView = (_name) => {};
  #command;
  #child;
  #calls = new Map();
  #lastId = 0;

  /** `options` are those of `open`. */
  constructor(command, options) {
    this.#command = command;
    this.options = options;
    process.on("exit", () => this.#child?.kill("SIGKILL"));
  }

  /** Starts the driver that the program's arguments name. */
  static async withApp(service, user) {
    assert.ok(process.argv.length > 2, "name a driver and its arguments");
    const phone = new Phone(process.argv.slice(2));
    await phone.install(service, user);
    phone.start();
    return phone;
  }

  /** The next `open` finds an empty folder and a new key. */
  async install(service, user) {
    this.options = {
      urls: service.gateways.map(({ url }) => url),
      user,
      token: await service.token(user),
      directory: mkdtempSync(join(service.dir, "phone ü-")),
      key: randomBytes(32).toString("base64"),
      ca: service.ca,
    };
  }

  /** As iOS does at each update of an app. */
  moveFolder() {
    const { directory } = this.options;
    this.options.directory = `${directory} moved`;
    renameSync(directory, this.options.directory);
  }

  start() {
    // With the signal ignored, a write beyond the limit of `setDiskFull` fails as it does on a full disk.
    const words = ["-c", 'trap "" XFSZ; exec "$@"', "sh", ...this.#command];
    this.#child = spawn("sh", words, { stdio: ["pipe", "pipe", "inherit"] });
    this.#child.on("exit", (code, signal) => {
      throw new Error(`the driver ended with ${code ?? signal}`);
    });
    createInterface({ input: this.#child.stdout }).on("line", (line) => this.#take(JSON.parse(line, withoutNull)));
  }

  #take({ view, value, re, ok, error, message }) {
    if (view) {
      this.views[view] = value;
      return this.onView(view);
    }
    const { resolve, reject } = this.#calls.get(re);
    this.#calls.delete(re);
    if (error) reject(Object.assign(new Error(message), { name: error }));
    else resolve(ok);
  }

  do(action, fields) {
    const id = ++this.#lastId;
    this.#child.stdin.write(`${JSON.stringify({ id, do: action, ...fields })}\n`);
    return new Promise((resolve, reject) => this.#calls.set(id, { resolve, reject }));
  }

  open(changes) {
    this.views = {};
    return this.do("open", { ...this.options, ...changes });
  }

  /** The messages of a watched view. */
  items = (view) => this.views[view]?.items ?? [];
  texts = (view) => this.items(view).map(({ text }) => text);
  row = (conversation) => this.views.list?.find(({ id }) => id === conversation);

  setDiskFull(isFull) {
    execFileSync("prlimit", ["--pid", `${this.#child.pid}`, `--fsize=${isFull ? 0 : "unlimited"}:`]);
  }

  setSuspended(isSuspended) {
    this.#child.kill(isSuspended ? "SIGSTOP" : "SIGCONT");
  }

  async kill() {
    this.#child.removeAllListeners("exit").kill("SIGKILL");
    await once(this.#child, "close");
  }

  /** Ends its input, and returns its exit code. */
  async end() {
    this.#child.removeAllListeners("exit").stdin.end();
    return (await once(this.#child, "close"))[0];
  }
}
