// What a bot reports of the machine that it runs on: nothing of a person (docs/operate/consent.md).

/** As in package.json. */
export const VERSION = "0.10.0";

/** @type {Partial<Record<NodeJS.Platform, string>>} */
const SYSTEMS = { darwin: "macOS", linux: "Linux", win32: "Windows" };

export function describeDevice() {
  const os = SYSTEMS[process.platform] ?? process.platform;
  const name = `campanile-server ${VERSION} on ${os}`;
  return { name, features: { app_package: "campanile-server", app_version: VERSION, os } };
}
