// @ts-check
// Addresses of a service, which may live under a path.

/** `https://example.org/chat/`, from that or from its WebSocket address. @param {string} address */
export function serviceAddress(address) {
  const url = new URL(address.replace(/^ws(?=s?:)/, "http"), globalThis.document?.baseURI);
  return `${url.origin}${url.pathname.replace(/\/v1\/connect$|\/$/, "")}/`;
}

/** @param {string} service as `serviceAddress` gives it */
export const socketAddress = (service) => `${service.replace(/^http/, "ws")}v1/connect`;
