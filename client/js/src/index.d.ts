import type { Change, ChatClient, ClientOptions, Later, Saved, Search } from "./types.js";

export * from "./types.js";

/** A client that waits for `connect()`. Throws a `TypeError` that names what is wrong with the options. */
export declare function createClient(options: ClientOptions): ChatClient;

/** An English sentence, such as "Alice added Bob". Users without a name appear by their id. Show it as text. */
export declare function describeChange(change: Change, nameOf?: (user: string) => string | undefined): string;

/** A search in all messages that the user may read. It works while it has listeners. */
export declare function createSearch(client: ChatClient): Search;

/** The user's scheduled messages and reminders. The list is read while it has listeners. */
export declare function createLater(client: ChatClient): Later;

/** The messages that the user has saved. The list is read while it has listeners. */
export declare function createSaved(client: ChatClient): Saved;

// `InstanceType` because the array is generic only since TypeScript 5.7.
/** The pixels of an attachment's `preview`, as `ImageData` takes them: draw them large and smooth. Undefined if it is none. */
export declare function previewPixels(
  preview: string,
): { width: number; height: number; pixels: InstanceType<typeof Uint8ClampedArray> } | undefined;
