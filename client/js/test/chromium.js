// A browser for tests, if this machine has one.
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { chromium } from "playwright-core";

/** The first is the same browser without its windows, at half the work. */
const NAMES = ["chromium-headless-shell", "chromium", "google-chrome"];
const folders = (process.env.PATH ?? "").split(delimiter);
const executablePath = NAMES.flatMap((name) => folders.map((folder) => join(folder, name))).find(existsSync);

/** For `node:test`: why tests are left out, or false. */
export const noBrowser = executablePath ? false : "no chromium on PATH";

const QUIET = [
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
];

const wholeChromium = NAMES.slice(1)
  .flatMap((name) => folders.map((folder) => join(folder, name)))
  .find(existsSync);
export const noWholeBrowser = wholeChromium ? false : "no chromium on PATH, other than its headless shell";

/** Only the whole browser with a profile on disk installs apps and shows notifications. It reaches only this machine. */
export const launchProfile = (options) =>
  chromium.launchPersistentContext("", {
    ...options,
    executablePath: wholeChromium,
    args: [...QUIET, "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
  });

export const launch = (more = []) => chromium.launch({ executablePath, args: [...QUIET, ...more] });
