"use client";

export { useCalls } from "./calls.js";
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
export { useConversationsIn, useFolders } from "./folders.js";
export { useLater, useSaved } from "./later.js";
export { useLiveRoom } from "./live.js";
export { usePresence, useProfile } from "./people.js";
export { usePoll } from "./polls.js";
export { ChatProvider, useChat } from "./provider.js";
export { useSearch } from "./search.js";
export { useStreams } from "./streams.js";
export { useThread, useThreads } from "./threads.js";
