// Mangled names of files, pictures and webhooks.
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { test } from "node:test";
import { eachMangled } from "../../js/test/mangled.js";
import { safeName } from "../src/file-names.js";
import { pictureSize } from "../src/picture-size.js";
import { verifyWebhook, WebhookError } from "../src/webhook.js";

test("a mangled name stays in its directory, and is neither hidden nor a device", () => {
  assert.equal(safeName("photo.jpg"), "photo.jpg");
  return eachMangled(
    ["photo.jpg", "../a\\con.txt", "\u00a0..\u3000", "\u00a0.bashrc", `${"猫".repeat(84)}.jpg`],
    (name) => {
      assert.doesNotMatch(safeName(name), /^$|^\.|^con(\.|$)|[/\\:\p{Cc}]/u);
      assert.ok(Buffer.byteLength(safeName(name)) <= 255);
    },
  );
});

test("a mangled picture has two sides or none", () => {
  const pictures = [
    "\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0P\0\0\0<",
    "GIF89aP\0<\0",
    "RIFF\0\0\0\0WEBPVP8X\n\0\0\0\0\0\0\0O\0\0;\0\0",
    "\xff\xd8\xff\xe1\0\x1cExif\0\0MM\0*\0\0\0\b\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\xff\xc0\0\b\b\0P\0<",
  ].map((picture) => Buffer.from(picture, "latin1"));
  for (const picture of pictures) assert.deepEqual(pictureSize(picture), { width: 80, height: 60 });
  return eachMangled(pictures, (picture) => {
    assert.match(JSON.stringify(pictureSize(picture)), /^{("width":[1-9]\d*,"height":[1-9]\d*)?}$/);
  });
});

test("a mangled webhook is refused or says the same", () => {
  const key = Buffer.alloc(24, 1);
  const intact = `a\n7\nv1,${createHmac("sha256", key).update("a.7.[1]").digest("base64")} v2,b\n[1]`;
  return eachMangled([intact], (request) => {
    const [id, time, signature, body = ""] = request.split("\n");
    const headers = { "webhook-id": id, "webhook-timestamp": time, "webhook-signature": signature };
    try {
      const verified = verifyWebhook(key.toString("base64"), headers, body, { now: 7_000 });
      assert.deepEqual(verified, { id: "a", timestamp: 7, payload: [1] });
    } catch (error) {
      if (request === intact || !(error instanceof WebhookError)) throw error;
    }
  });
});
