// The globals of React Native 0.74 with Hermes, by the files of its repository that are named here. It has no document, indexedDB,
// crypto, TextDecoder, structuredClone, BroadcastChannel or addEventListener.
import { requestBy, socketFrom } from "./app.js";

/** Libraries/Blob/Blob.js and BlobManager.js: the bytes are in native code, and there is no `arrayBuffer`. */
export class NativeBlob {
  /** @param {unknown[]} parts */
  constructor(parts) {
    if (parts.some((part) => ArrayBuffer.isView(part))) throw new Error("Blobs of bytes are not supported");
    this.bytes = Buffer.concat(parts.map((part) => part.bytes));
  }

  /** As `fetch(uri).blob()` gives it. @param {Buffer} bytes */
  static of(bytes, type = "") {
    return Object.assign(new NativeBlob([]), { bytes, type });
  }

  get size() {
    return this.bytes.length;
  }

  /** @param {number} from @param {number} to */
  slice(from, to) {
    return NativeBlob.of(this.bytes.subarray(from, to));
  }

  toJSON() {
    return { _data: { blobId: "1", offset: 0, size: this.size } };
  }
}

/** Libraries/Blob/FileReader.js */
class NativeReader {
  onload = () => {};

  /** @param {NativeBlob} blob */
  readAsDataURL({ bytes }) {
    this.result = `data:application/octet-stream;base64,${bytes.toString("base64")}`;
    setImmediate(() => this.onload());
  }
}

/** Libraries/Blob/URL.js: it has no parts. Android makes no address of a blob unless the app declares a provider (BlobModule). */
function NativeUrl() {
  const lacking = (/** @type {unknown} */ _, /** @type {string} */ part) => {
    throw new Error(`URL.${part} is not implemented`);
  };
  return new Proxy({}, { get: lacking });
}
NativeUrl.createObjectURL = () => {
  throw new Error("Cannot create URL for blob!");
};
NativeUrl.revokeObjectURL = () => {};

/** The package abort-controller (Libraries/Core/setUpXHR.js): its signals have neither `reason` nor `throwIfAborted`. */
class NativeAbort {
  signal = Object.assign(new EventTarget(), { aborted: false });

  abort() {
    this.signal.aborted = true;
    this.signal.dispatchEvent(new Event("abort"));
  }
}

export const REACT_NATIVE = {
  navigator: { product: "ReactNative" },
  URL: NativeUrl,
  Blob: NativeBlob,
  FileReader: NativeReader,
  AbortController: NativeAbort,
  fetch,
  // Libraries/Network/convertRequestBody.js takes blobs and bytes. There is no CORS.
  XMLHttpRequest: requestBy((url, { body, ...more } = {}) => fetch(url, { ...more, body: body?.bytes ?? body })),
  // getDefaultOrigin in Android's WebSocketModule, SRURLOrigin in SocketRocket: the address that it connects to.
  WebSocket: socketFrom((url) => new URL(url.replace("ws", "http")).origin),
};

/** Texts alone, as @react-native-async-storage/async-storage keeps them. */
export function asyncStorage() {
  /** @type {Map<string, string>} */
  const texts = new Map();
  return {
    getItem: async (/** @type {string} */ key) => texts.get(key) ?? null,
    setItem: async (/** @type {string} */ key, /** @type {string} */ text) => void texts.set(key, String(text)),
    removeItem: async (/** @type {string} */ key) => void texts.delete(key),
    getAllKeys: async () => [...texts.keys()],
  };
}
