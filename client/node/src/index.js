export { Bot } from "./bot.js";
export { ServiceError } from "./errors.js";
export { Message } from "./message.js";
export { Server } from "./server.js";
export { fileStore } from "./store.js";
export { signGuestToken, signToken } from "./token.js";
export { verifyWebhook, WebhookError } from "./webhook.js";
