// A file comes into the folder where this browser puts downloads.

import { make, tell } from "../dom.js";
import { isOnline, OFFLINE } from "../offline.js";
import { refusal } from "../words.js";
import { plainName } from "./about.js";

export async function save(client, message) {
  if (message.seq && !isOnline(client)) return tell(refusal(OFFLINE));
  try {
    const href = await client.getFileUrl(message, { download: true });
    make("a", { href, download: plainName(message.attachment.name) }).click();
  } catch (error) {
    tell(refusal(error));
  }
}
