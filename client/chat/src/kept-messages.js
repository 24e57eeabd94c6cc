// @ts-check

/** In such an app no user may delete a message, not even an admin. @param {Partial<import("@campanile/client").ChatClient>} client */
export const keepsMessages = (client) => client.getEditWindow?.() === 0 && client.getRecallWindow?.() === 0;
