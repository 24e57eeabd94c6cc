import type { DefineSetupFnComponent, VNodeChild } from "vue";
import type { ChatEvents, ChatOptions, CustomMessage } from "./index.js";

/** A named slot replaces that part. */
export const Chat: DefineSetupFnComponent<
  Omit<ChatOptions, "renderCustom"> & { renderCustom?: (message: CustomMessage) => VNodeChild },
  { [Name in keyof ChatEvents]: (detail: ChatEvents[Name]) => void }
>;
