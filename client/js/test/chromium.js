// A browser for tests.
import { findProgram } from "./node.js";

/** Loading it costs more than a second, and many files start a browser only in the journeys. */
const loadChromium = async () => (await import("playwright-core")).chromium;

const NAMES = ["chromium", "google-chrome"];

const QUIET = [
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
];

/** For calls: a camera and a microphone that need no hardware, and routes within this machine. */
export const FALSE_DEVICES = [
  "--use-fake-device-for-media-stream=fps=2",
  "--use-fake-ui-for-media-stream",
  "--allow-loopback-in-peer-connection",
  "--disable-features=WebRtcHideLocalIpsWithMdns",
];

/** Only the whole browser with a profile on disk installs apps and shows notifications. It reaches only this machine. */
export const launchProfile = async (options) =>
  (await loadChromium()).launchPersistentContext("", {
    ...options,
    executablePath: findProgram(...NAMES),
    args: [...QUIET, "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
  });

/** The headless shell is the same browser without its windows, at half the work. */
export const launch = async (more = []) =>
  (await loadChromium()).launch({
    executablePath: findProgram("chromium-headless-shell", ...NAMES),
    args: [...QUIET, ...more],
  });
