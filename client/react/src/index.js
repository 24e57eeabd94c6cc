"use client";

export {
  useConnection,
  useConversation,
  useConversations,
  useMessage,
  useMessages,
  useSend,
  useTyping,
  useUnread,
} from "./chat.js";
export { MessageImage, useFileUrl, useUpload } from "./files.js";
export { usePresence, useProfile } from "./people.js";
export { ChatProvider, useChat } from "./provider.js";
