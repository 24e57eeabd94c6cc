import type { GuestOptions, LiveRoom } from "./live-types.js";
import type {
  AccountName,
  FactorProof,
  FirstFactorLogin,
  NewPasskey,
  PasskeyRequest,
  PasskeySetup,
  PasswordReset,
  Provider,
  ProviderLogin,
  ProviderLoginOptions,
  ProviderRequest,
  ProviderService,
} from "./login-types.js";
import type { Calls, Change, ChatClient, ClientOptions, Later, Pictures, Saved, Search, Streams } from "./types.js";

export * from "./types.js";

/** A client that waits for `connect()`. Throws a `TypeError` that names what is wrong with the options. */
export declare function createClient(options: ClientOptions): ChatClient;

/** An English sentence, such as "Alice added Bob". Users without a name appear by their id. Show it as text. */
export declare function describeChange(change: Change, nameOf?: (user: string) => string | undefined): string;

/** Voice and video calls. Make one for a page. It works while it has listeners, and hangs up after the last one. */
export declare function createCalls(client: ChatClient): Calls;

/** A live room, by its group's id, for a client's user or for a guest. It is watched while it has listeners. */
export declare function createLiveRoom(viewer: ChatClient | GuestOptions, group: string): LiveRoom;

/** A search in all messages that the user may read. It works while it has listeners. */
export declare function createSearch(client: ChatClient): Search;

/** The user's scheduled messages and reminders. The list is read while it has listeners. */
export declare function createLater(client: ChatClient): Later;

/** The messages that the user has saved. The list is read while it has listeners. */
export declare function createSaved(client: ChatClient): Saved;

/** Messages that are still being written, such as an assistant's answer. It works while it has listeners. */
export declare function createStreams(client: ChatClient): Streams;

/** Uploads and loads the pictures of users and groups. */
export declare function createPictures(client: ChatClient): Pictures;

/** The providers that users of an app can log in with. */
export declare function listProviders(service: ProviderService): Promise<Provider[]>;

/** Sends this tab to the provider, which sends it back to this page. Rejects with a `ServiceError`: `unavailable` if the provider is down. */
export declare function beginProviderLogin(options: ProviderLoginOptions): Promise<void>;

/**
 * Call it once when the page starts. Undefined unless the tab comes back from a provider; throws a `ServiceError` if the login was refused.
 * It takes the result out of the address, and puts back what stood behind `#`.
 */
export declare function finishProviderLogin(): ProviderLogin | undefined;

/** After `client.logout()`: sends this tab to the provider's logout, and from there back. Resolves to false if the provider has none. */
export declare function logOutOfProvider(request: ProviderRequest): Promise<boolean>;

/** Asks for a link by mail. It resolves whether or not the account exists, and rejects with `forbidden` if the app sends no links. */
export declare function requestPasswordReset(account: AccountName): Promise<void>;

/**
 * Sets a password with such a link. The result's `factor` is for `createClient`. Rejects with `bad_credentials` if the link has ended,
 * with `weak_password`, or with an error whose `factor` says what the user can prove.
 */
export declare function resetPassword(options: PasswordReset): Promise<{ factor?: FactorProof }>;

/** After `factor_setup_required`: what an authenticator app or `newPasskey` needs. */
export declare function prepareFirstFactor(
  login: FirstFactorLogin,
  kind: "code" | "passkey",
): Promise<{ code?: { secret: string; uri: string; qr: string }; passkey?: PasskeySetup }>;

/** Adds that factor. Show the recovery codes, and give `factor` to `createClient`. */
export declare function addFirstFactor(
  login: FirstFactorLogin,
  change: { add_code: { secret: string; code: string } } | { add_passkey: NewPasskey },
): Promise<{ recoveryCodes: string[]; factor?: FactorProof }>;

/** Lets the browser make a passkey. Rejects with the browser's error, such as `NotAllowedError` if the user cancels. */
export declare function newPasskey(setup: PasskeySetup, name: string): Promise<NewPasskey>;

/** Lets the browser answer `error.factor.passkey`. The result is the `factor` of `createClient` or of a request. */
export declare function passkeyProof(request: PasskeyRequest): Promise<FactorProof>;

// `InstanceType` because the array is generic only since TypeScript 5.7.
/** The pixels of an attachment's `preview`, as `ImageData` takes them: draw them large and smooth. Undefined if it is none. */
export declare function previewPixels(
  preview: string,
): { width: number; height: number; pixels: InstanceType<typeof Uint8ClampedArray> } | undefined;
