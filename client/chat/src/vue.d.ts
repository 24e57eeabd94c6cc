import type { DefineSetupFnComponent } from "vue";
import type { ChatEvents, ChatOptions } from "./index.js";

/** A named slot replaces that part. */
export const Chat: DefineSetupFnComponent<
  ChatOptions,
  { [Name in keyof ChatEvents]: (detail: ChatEvents[Name]) => void }
>;
