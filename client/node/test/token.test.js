import assert from "node:assert/strict";
import { generateKeyPairSync, verify } from "node:crypto";
import { test } from "node:test";
import { signGuestToken, signToken } from "@campanile/server";

const { publicKey, privateKey } = generateKeyPairSync("ed25519");
const pem = privateKey.export({ format: "pem", type: "pkcs8" }).toString();

/** What the token says, if this key signed it. */
function read(token, key = publicKey) {
  const [header, claims, signature] = token.split(".");
  assert.ok(verify(null, Buffer.from(`${header}.${claims}`), key, Buffer.from(signature, "base64url")));
  return [header, claims].map((part) => JSON.parse(Buffer.from(part, "base64url").toString()));
}

test("a token names its user, app and time", () => {
  const before = Math.floor(Date.now() / 1_000);
  const [header, claims] = read(signToken({ key: pem, app: "main", user: "alice" }));
  assert.deepEqual(header, { alg: "EdDSA", typ: "JWT" });
  assert.deepEqual(Object.keys(claims), ["sub", "aud", "iat", "exp"]);
  assert.deepEqual([claims.sub, claims.aud, claims.exp - claims.iat], ["alice", "main", 3_600]);
  assert.ok(claims.iat >= before);
});

test("a token can name its key and its device", () => {
  const options = { key: pem, app: "main", user: "..", kid: "2026", validForSeconds: 60, deviceJti: "phone" };
  const [header, claims] = read(signToken(options));
  assert.deepEqual([header.kid, claims.device_jti, claims.exp - claims.iat], ["2026", "phone", 60]);
});

test("a guest's token names rooms and no user", () => {
  const room = "01936f3e-7c00-7000-8000-00000000000a";
  const [, claims] = read(signGuestToken({ key: pem, app: "main", watch: [room] }));
  assert.deepEqual([Object.keys(claims), claims.watch], [["watch", "aud", "iat", "exp"], [room]]);
  for (const watch of [undefined, room, [], ["sale"], Array(17).fill(room)]) {
    assert.throws(() => signGuestToken({ key: pem, app: "main", watch }), /watch: expected a list/);
  }
});

test("a token can be a companion's", () => {
  assert.equal(read(signToken({ key: pem, app: "main", user: "alice", companion: true }))[1].companion, true);
});

test("a key is read however its text was kept", () => {
  const crlf = pem.replaceAll("\n", "\r\n");
  const oneLine = pem.replaceAll("\n", "\\n");
  for (const key of [crlf, `\ufeff${pem}`, oneLine, Buffer.from(pem), `\n  ${pem}\n\n`]) {
    read(signToken({ key, app: "main", user: "alice" }));
  }
});

test("a key with the public key behind it is read, which OpenSSL refuses", () => {
  const { d, x } = privateKey.export({ format: "jwk" });
  const beginning = Buffer.from("3053020101300506032b657004220420", "hex");
  const key = [beginning, Buffer.from(d, "base64url"), Buffer.from("a123032100", "hex"), Buffer.from(x, "base64url")];
  const text = `-----BEGIN PRIVATE KEY-----\n${Buffer.concat(key).toString("base64")}\n-----END PRIVATE KEY-----\n`;
  read(signToken({ key: text, app: "main", user: "alice" }));
});

test("a whole number as the user stands for its digits, and another one is refused with the rule for ids", () => {
  assert.equal(read(signToken({ key: pem, app: "main", user: 1001 }))[1].sub, "1001");
  for (const user of [10.01, 2 ** 53])
    assert.throws(() => signToken({ key: pem, app: "main", user }), /a whole number/);
});

test("what is no key of an app is told", () => {
  const signed = (key) => () => signToken({ key, app: "main", user: "alice" });
  assert.throws(signed(publicKey.export({ format: "pem", type: "spki" })), /the public key/);
  assert.throws(signed("apps/main.key"), /text of a PEM file, not its name/);
  const other = generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey;
  assert.throws(signed(other.export({ format: "pem", type: "pkcs8" })), /no Ed25519 key/);
  assert.throws(signed(other.export({ format: "pem", type: "sec1" })), /expected -----BEGIN PRIVATE KEY-----/);
});

test("what no login can succeed with is not signed", () => {
  const wrong = [{ user: "a:b" }, { user: "" }, { user: "ä" }, { user: undefined }, { app: "Main" }];
  for (const one of wrong) assert.throws(() => signToken({ key: pem, app: "main", user: "alice", ...one }), TypeError);
  for (const validForSeconds of [0, 86_401, Number.NaN]) {
    assert.throws(() => signToken({ key: pem, app: "main", user: "alice", validForSeconds }), RangeError);
  }
});
