import assert from "node:assert/strict";
import { test } from "node:test";
import { deviceError } from "../../src/calls/media.js";

test("a device that the embedding page forbids is not blamed on the user's settings", () => {
  const refusal = (source) => deviceError(source, new DOMException("", "NotAllowedError")).name;
  assert.equal(refusal("camera"), "camera_refused");
  globalThis.document = { featurePolicy: { allowsFeature: (feature) => feature === "microphone" } };
  assert.deepEqual(["microphone", "camera"].map(refusal), ["microphone_refused", "forbidden_by_page"]);
});
