// @ts-check
// What a site has chosen for one chat. It travels with that chat's client, which every part has at hand.

/** @import { ChatClient } from "@campanile/client" */
/** @import { Feature } from "./index.js" */

/** Whether the chat offers this. @param {ChatClient & { site?: { off: Set<string> } }} client @param {Feature} feature */
export const isOn = (client, feature) => !client.site?.off.has(feature);
